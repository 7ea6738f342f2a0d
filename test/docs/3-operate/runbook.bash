# shellcheck shell=bash source=/dev/null disable=SC2154
. "$SCENES/pg-boss.bash"

# The wrapper dies with its worker, and no other one is running.
lost_host() {
  protected_shop "$first_job" && wrapped 1 && active 1 || return
  local child processes
  child=$(cat worker.pid)
  processes=("$worker" "$(awk '/^PPid:/ { print $2 }' "/proc/$child/status")" "$child")
  kill -STOP "${processes[@]}" && kill -KILL "${processes[@]}" && eventually prints no_witness ql3 status
}

# The page names the host as the samples do.
ql3() { command ql3 "${@/#web-1/$HOSTNAME}"; }

bad_deploy() {
  ask "DELETE FROM pgboss.job WHERE name = 'invoice'" && node shop.mjs send "$second_job" || return
  for _ in 1 2; do wrapped 1 && active 1 && crash && recovered || return; done
}
