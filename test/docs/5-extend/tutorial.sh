# shellcheck shell=sh disable=SC2016
sed -n '/^```sql$/,/^```$/{/^```/!p}' "$(dirname "$(readlink -f examples)")/README.md" | psql -Xq -v ON_ERROR_STOP=1
