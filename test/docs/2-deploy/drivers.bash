# shellcheck shell=bash source=/dev/null disable=SC2154
. "$SCENES/pg-boss.bash"

untagged_worker() { protected_shop "$first_job" && work 1 ql3 run --presume-dead 60s -- && active 1; }
