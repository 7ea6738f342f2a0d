# What the tests in bash begin with: the top of the tree, a folder of their own in $dir, and TAP.
# shellcheck shell=bash
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit 2
QL3_THROWAWAY=${QL3_THROWAWAY:-test/tools/throwaway}
dir=${QL3_TMP:-$PWD/build}/$(basename "$0")

number=0
check() { # NAME WANTED GOT [LOG]
  number=$((number + 1))
  if [ "$2" = "$3" ]; then
    echo "ok $number - $1"
  else
    echo "not ok $number - $1"
    printf '%s\n' "wanted: $2" "got:    $3" | sed 's/^/# /'
    [ $# -lt 4 ] || tail -n 40 "$4" | sed 's/^/# /'
  fi
}

# A server in $dir that ends with the test.
start_server() { # [NAME=VALUE...]
  local exports
  trap '"$QL3_THROWAWAY" stop "$dir"' EXIT
  exports=$("$QL3_THROWAWAY" start "$dir" "$@") || exit 1
  eval "$exports"
  export PATH=$PGBIN:$PATH
}
