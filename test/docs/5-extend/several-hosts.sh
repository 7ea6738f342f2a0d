# shellcheck shell=sh
sed -n '/^CREATE EXTENSION ql3;$/,/^SELECT ql3.ql3_attach_source/p' "$(dirname "$(readlink -f examples)")/README.md" | psql -Xq -v ON_ERROR_STOP=1
