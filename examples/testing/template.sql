-- Run this once for each test server, as a superuser. The tests themselves run as the ordinary role shop.
CREATE ROLE shop LOGIN CREATEDB PASSWORD 'shop';
CREATE DATABASE shop_template IS_TEMPLATE true;
\connect shop_template
CREATE EXTENSION ql3;
SELECT ql3.ql3_grant('shop', 'runtime');
SELECT ql3.ql3_grant('shop', 'operator');  -- if your tests attach a source or halt dispatch
