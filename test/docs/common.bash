# shellcheck shell=bash
# What the scenes of all pages share.

# A pause of a loaded machine must not make the setup give up.
export QL3_LOCK_LIMIT=30s

# The reader connects as app, an ordinary role that owns the page's database.
as_app() {
  psql -Xq -v ON_ERROR_STOP=1 <<END || return
SELECT 'CREATE ROLE app LOGIN' WHERE to_regrole('app') IS NULL \gexec
ALTER DATABASE $PGDATABASE OWNER TO app;
END
  superuser=$PGUSER
  export PGUSER=app DATABASE_URL="postgres://app@${PGHOST//\//%2F}:$PGPORT/$PGDATABASE"
}

# A scene moves stored times, so that the test need not wait.
as_superuser() { PGUSER=$superuser PGOPTIONS='-c session_replication_role=replica' "$@"; }

ask() { psql -XAtq -v ON_ERROR_STOP=1 -c "$1"; }

holds() { [ "$(ask "SELECT $1")" = t ]; }

eventually() {
  local limit=$((SECONDS + ${QL3_DEADLINE:-300} * 4 / 5))
  until "$@" >last-try.log 2>&1; do
    if ((SECONDS > limit)); then
      echo "waited in vain for: $*"
      tail ./*.log
      return 1
    fi
    sleep 0.3
  done
}

# prints PATTERN COMMAND...
prints() { "${@:2}" 2>&1 | grep -E "$1"; }
