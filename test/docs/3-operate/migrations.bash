# shellcheck shell=bash

table() {
  as_app && export QL3_DSN=$DATABASE_URL && ask 'CREATE TABLE jobs (id int PRIMARY KEY, status text)' &&
    ql3 setup --yes --table jobs --running "status = 'running'" --requeue "status = 'queued'"
}
