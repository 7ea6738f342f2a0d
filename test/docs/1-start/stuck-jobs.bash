# shellcheck shell=bash source=/dev/null disable=SC2154
. "$SCENES/pg-boss.bash"

stuck_jobs() {
  shop "$first_job" "$second_job" && work 2 && active 2 && crash &&
    ask "UPDATE pgboss.job SET started_on = started_on - interval '11 min', heartbeat_on = NULL WHERE name = 'invoice'" &&
    export QL3_DSN=$DATABASE_URL && ql3 setup --yes
}
