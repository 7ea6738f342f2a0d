# shellcheck shell=bash source=/dev/null disable=SC2154
. "$SCENES/pg-boss.bash"

deployed() {
  protected_shop "$first_job" && wrapped 1 && active 1 && kill "$worker" || return
  wait "$worker"
  recovered
}

table_with_attempts() { ask 'CREATE TABLE jobs (id int PRIMARY KEY, status text, attempts int, max_attempts int)'; }
