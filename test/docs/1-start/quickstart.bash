# shellcheck shell=bash source=/dev/null
. "$SCENES/pg-boss.bash"
as_app

# The tests have installed pg-boss already.
npm() { [ "$*" = 'install --silent pg-boss' ] && install_pg_boss; }

has_started() { [ "$(grep -c '^started' worker.log)" = "$1" ]; }
job_has_started() { eventually has_started 1; }
job_is_requeued() {
  wait
  recovered
}
job_has_started_again() { eventually has_started 2; }
