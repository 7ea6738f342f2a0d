# shellcheck shell=bash disable=SC2034
# Paths and helpers for the scripts of this folder. ARCH is x86_64 or aarch64.
set -euo pipefail

packaging=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
source_tree=$(dirname "$packaging")
export ARCH=${ARCH:-$(uname -m)}
# Downloads and third-party code. Nothing in it depends on ql3's sources.
cache=$(realpath -m "${QL3_PACKAGES_CACHE:-$source_tree/build/packages-cache}")
export ZIG=$cache/zig/ziglang/zig ZIG_GLOBAL_CACHE_DIR=$cache/zig-cache ZIG_LOCAL_CACHE_DIR=$cache/zig-cache
parts=$cache/$ARCH
staging=$source_tree/build/packaging/$ARCH
toolchain=$packaging/toolchain
export CC=$toolchain/cc CXX=$toolchain/c++ AR=$toolchain/ar RANLIB=$toolchain/ranlib LIBC=musl

die() {
  echo "${0##*/}: $*" >&2
  exit 1
}

case $ARCH in
x86_64 | aarch64) ;;
*) die "ARCH must be x86_64 or aarch64, not \"$ARCH\"" ;;
esac
GCC_HEADERS=$("$ARCH-linux-gnu-g++" -print-file-name=include) || die "install the compiler with: make deps-packages ARCH=$ARCH"
export GCC_HEADERS

# pin NAME: prints the version and the checksums of an input.
pin() {
  awk -v name="$1" '$1 == name { $1 = ""; print; found = 1 } END { exit !found }' "$packaging/inputs.txt" ||
    die "inputs.txt does not list $1"
}

# step NAME LOG COMMAND...: runs the command, and reports its CPU time or the end of its log.
step() {
  local name=$1 log=$2 TIMEFORMAT='%0U + %0S' seconds
  echo "packages: building $name ($ARCH)"
  if ! seconds=$({ time "${@:3}" >"$log" 2>&1; } 2>&1); then
    tail -n 40 "$log" >&2
    die "could not build $name; see $log"
  fi
  echo "packages: built $name in $((seconds)) CPU seconds"
}
