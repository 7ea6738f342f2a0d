# shellcheck shell=bash source=/dev/null disable=SC2154
. "$SCENES/pg-boss.bash"

protected_worker() { protected_shop "$first_job" && wrapped 1 && active 1 && worker_is_protected; }
unprotected_worker() { protected_worker && node shop.mjs send "$second_job" && work 1 && active 2; }
