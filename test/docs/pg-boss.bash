# shellcheck shell=bash disable=SC2034
# A shop with a pg-boss queue, whose jobs run until their worker ends.

first_job=7c1d4e52-9b0a-4f63-8d27-5e1a0c3b9f41
second_job=e48b20f7-31c6-4a9d-b5f0-86d2c7a41e93

install_pg_boss() { ln -s "$ROOT/build/queues/pg_boss/node_modules" node_modules; }

# shop JOB...: the queue and its jobs, without ql3
shop() {
  as_app && install_pg_boss && cp "$SCENES/shop.mjs" . && node shop.mjs send "$@"
}

# work SLOTS [WRAPPER...]
work() {
  rm -f worker.pid
  "${@:2}" node shop.mjs work "$1" >>worker.log 2>&1 &
  worker=$!
  eventually test -s worker.pid
}

wrapped() { work "$1" env ql3 run --presume-dead 60s --tag-url DATABASE_URL --; }

active() { eventually holds "count(*) = $1 FROM pgboss.job WHERE name = 'invoice' AND state = 'active'"; }

crash() {
  kill -9 "$(cat worker.pid)"
  wait "$worker"
  true
}

# On a slow machine, a wrapper leaves its worker's jobs to the next wrapper.
recovered() {
  eventually no_job_is_active
}

no_job_is_active() {
  holds "NOT EXISTS (SELECT FROM pgboss.job WHERE name = 'invoice' AND state = 'active')" && return
  ql3 run --presume-dead 60s -- sleep 3
  false
}

# protected_shop JOB...
protected_shop() { shop "$@" && export QL3_DSN=$DATABASE_URL && ql3 setup --yes; }

worker_is_protected() { eventually prints 'protected; a killed container' ql3 doctor; }
