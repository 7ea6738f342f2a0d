# shellcheck shell=bash

table() {
  as_app && ask "CREATE TABLE jobs (id int PRIMARY KEY, status text CHECK (status IN ('queued', 'running', 'done', 'failed')));
                 INSERT INTO jobs VALUES (1, 'queued'), (2, 'done')"
}

set_up() { ql3 setup --yes --table jobs --running "status = 'running'" --requeue "status = 'queued'"; }

# On a slow machine, a wrapper leaves its worker's jobs to the next wrapper.
is_queued() { holds "status = 'queued' FROM jobs WHERE id = 1" || ! ql3 run --presume-dead 60s -- sleep 3; }

requeued() {
  set_up || return
  ql3 run --presume-dead 60s -- sh -c "psql -Xc \"UPDATE jobs SET status = 'running' WHERE id = 1\"; kill -9 \$\$"
  eventually is_queued
}
