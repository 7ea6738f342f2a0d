# shellcheck shell=bash source=/dev/null disable=SC2154
. "$SCENES/pg-boss.bash"

hung_job() {
  protected_shop "$first_job" && wrapped 1 && active 1 &&
    as_superuser ask "UPDATE pgboss.job SET started_on = started_on - interval '9 h', expire_seconds = 86000 WHERE name = 'invoice';
                      UPDATE ql3_queue_pg_boss.ql3_pg_boss_attempts SET started_on = started_on - interval '9 h'"
}
