# shellcheck shell=bash source=/dev/null disable=SC2154
. "$SCENES/pg-boss.bash"

unprotected_worker() { protected_shop "$first_job" && work 1 && active 1; }
