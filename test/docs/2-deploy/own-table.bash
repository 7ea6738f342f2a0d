# shellcheck shell=bash

table() {
  as_app && ask "CREATE TABLE jobs (id int PRIMARY KEY, status text CHECK (status IN ('queued', 'running', 'done', 'failed')),
                                    finished_at timestamptz, retry_of int REFERENCES jobs);
                 INSERT INTO jobs VALUES (1, 'queued', NULL), (2, 'done', now())"
}

set_up() { ql3 setup --yes --table jobs --running "status = 'running'" --requeue "status = 'queued'"; }

# On a slow machine, a wrapper leaves its worker's jobs to the next wrapper.
is_queued() { holds "status = 'queued' FROM jobs WHERE id = 1" || ! ql3 run --presume-dead 60s -- sleep 3; }

requeued() {
  set_up || return
  ql3 run --presume-dead 60s -- sh -c "psql -Xc \"UPDATE jobs SET status = 'running' WHERE id = 1\"; kill -9 \$\$"
  eventually is_queued
}

swept_table() {
  ql3 detach jobs --yes && ask "DROP TABLE jobs;
    CREATE TABLE jobs (id int PRIMARY KEY, status text, attempts int DEFAULT 0, started_at timestamptz);
    INSERT INTO jobs VALUES (1, 'queued', 0), (2, 'queued', 2), (3, 'queued', 0)"
}

take() { echo "UPDATE jobs SET status = 'running', attempts = attempts + 1, started_at = now() WHERE $1"; }

are_lost() { holds "count(*) = 2 FROM jobs WHERE status = 'lost'" || ! ql3 run --presume-dead 60s -- sleep 3; }

# The sweep must leave job 3 alone, whose worker is not known to be dead.
marked() {
  ask "$(take 'id = 3')" || return
  ql3 run --presume-dead 60s -- sh -c "psql -Xc \"$(take 'id < 3')\"; kill -9 \$\$"
  eventually are_lost
}
