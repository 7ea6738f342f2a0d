# shellcheck shell=sh
sed -n '/^CREATE EXTENSION ql3;$/,/^SELECT ql3.ql3_attach_source/p' "$(dirname "$(readlink -f examples)")/README.md" | psql -Xq -v ON_ERROR_STOP=1
psql -Xqc "INSERT INTO jobs (id, host, pid) SELECT n, 'web' || (n % 3 / 2 + 1), 4711 + n % 3 / 2 FROM generate_series(1, 300) AS n"
