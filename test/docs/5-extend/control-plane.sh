# shellcheck shell=sh
# The page's commands connect as its ordinary role.
for name in ql3 psql; do
  program=$(command -v "$name")
  [ "$name" = psql ] || program=$(readlink -f "$program")
  rm -f "bin/$name"
  printf '#!/bin/sh\nPGUSER=plane exec "%s" "$@"\n' "$program" >"bin/$name"
  chmod +x "bin/$name"
done
