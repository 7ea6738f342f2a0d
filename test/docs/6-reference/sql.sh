# shellcheck shell=sh
sed -n '/^CREATE EXTENSION ql3;$/,/^INSERT INTO jobs/p' "$(dirname "$(readlink -f examples)")/README.md" | psql -Xq -v ON_ERROR_STOP=1
