# shellcheck shell=bash source=/dev/null disable=SC2154
. "$SCENES/pg-boss.bash"

recovery_event() {
  protected_shop "$first_job" && printf '#!/bin/sh\ncat >>events.log\n' >receiver && chmod +x receiver || return
  ql3 watch --report-only --yes --on-recovery exec:./receiver >reporter.log 2>&1 &
  eventually grep 'is reporting' reporter.log && wrapped 1 && active 1 && crash && recovered && eventually test -s events.log
}
