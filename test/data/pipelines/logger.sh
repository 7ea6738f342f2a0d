# shellcheck shell=sh
# The same as logger.py.
left=9999
trap 'left=10' TERM
trap ': >failed; exit' PIPE
: >ready
while [ $((left -= 1)) -gt 0 ]; do
  echo working
  sleep 0.2
done
echo last line
: >"done"
