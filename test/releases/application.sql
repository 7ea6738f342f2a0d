-- Runs after a release's examples/own_table.sql. Uses only what every release has.
CREATE EXTENSION ql3_ledger;
CREATE ROLE app;
CREATE ROLE supervisor LOGIN;
CREATE ROLE "On Call" LOGIN;
CREATE ROLE watcher LOGIN;
CREATE ROLE worker LOGIN;
CREATE ROLE other_admin LOGIN SUPERUSER;
SELECT ql3.ql3_grant('supervisor', 'runtime'), ql3.ql3_grant('"On Call"', 'operator'), ql3.ql3_grant('watcher', 'observer');
SELECT ql3_ledger.grant_worker('worker');
GRANT USAGE ON SCHEMA ql3_ledger TO watcher;
GRANT SELECT ON ql3_ledger.lost_runs, ql3_ledger.runs TO watcher;
GRANT SELECT (id) ON ql3_ledger.lost_runs TO worker;

ALTER TABLE jobs OWNER TO app;
ALTER VIEW lost_jobs OWNER TO app;
ALTER FUNCTION job_lost OWNER TO app;
SELECT ql3.ql3_detach_source('job');
SELECT ql3.ql3_attach_source('job', 'lost_jobs', 'job_lost'::regproc::oid, max_failures => 7);

CREATE VIEW my_history AS SELECT * FROM ql3.history;
CREATE VIEW my_parked AS SELECT * FROM ql3.parked;
CREATE VIEW my_judgements WITH (security_barrier) AS SELECT kind, id, result FROM ql3.judgements;
CREATE VIEW my_lost_runs AS SELECT id, worker FROM ql3_ledger.lost_runs;
