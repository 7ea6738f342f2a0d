"""With QL3_COVERAGE=DIRECTORY, the tests' servers count the PL/pgSQL statements of the presets that they execute.

A database's counts are written there before it is dropped. As a script, this reports the statements that no test has reached.
"""

import collections
import json
import os
import re
import sys
import uuid
from pathlib import Path

DIRECTORY = os.environ.get("QL3_COVERAGE")
SETTINGS = ("shared_preload_libraries=plpgsql,plpgsql_check", "plpgsql_check.profiler=on",
            "plpgsql_check.profiler_max_shared_chunks=100000") if DIRECTORY else ()
# A function's name and its number of lines tell the adapters apart, and are the same for a common function in every source.
# With --kind, the prefix of the names differs from the name of their schema.
STATEMENTS = r"""
SELECT substr(proname, length(prefix) + 1), cardinality(lines), s.stmtid, s.lineno, btrim(lines[s.lineno]),
       coalesce(s.exec_stmts, 0) + coalesce(s.exec_stmts_err, 0)
  FROM (SELECT p.oid, proname, prefix, string_to_array(prosrc, E'\n') AS lines
          FROM pg_proc AS p JOIN pg_namespace AS n ON n.oid = pronamespace JOIN pg_language AS l ON l.oid = prolang
          JOIN (SELECT pronamespace, substring(proname FROM '^(.*_)incarnation_prune$') FROM pg_proc) AS own (home, prefix)
            ON home = n.oid AND starts_with(proname, prefix)
         WHERE lanname = 'plpgsql' AND starts_with(nspname, 'ql3_queue_') OFFSET 0) AS f,
       coverage.statements(f.oid) AS s
 WHERE s.lineno > 0"""
# The profiler compiles each function, which fails for one whose table a test has dropped.
READER = """
CREATE SCHEMA coverage; CREATE EXTENSION plpgsql_check SCHEMA coverage;
CREATE FUNCTION coverage.statements(wanted oid) RETURNS TABLE (stmtid int, lineno int, exec_stmts int8, exec_stmts_err int8)
LANGUAGE plpgsql AS $$ BEGIN
  RETURN QUERY SELECT s.stmtid, s.lineno, s.exec_stmts, s.exec_stmts_err FROM coverage.plpgsql_profiler_function_statements_tb(wanted::regprocedure) AS s;
EXCEPTION WHEN OTHERS THEN
  RETURN;
END $$"""


def collect(server, database=None):
    """From one database, or else from all. Counts that cannot be read are lost, so the report can only list too much."""
    if not DIRECTORY:
        return
    import psycopg2  # noqa: PLC0415 - some tests run without it

    try:
        connection = psycopg2.connect(host=server.host, port=server.port, user="postgres", dbname=database or "postgres", connect_timeout=5)
        try:
            cursor = connection.cursor()
            if database is None:
                cursor.execute("SELECT datname FROM pg_database WHERE datallowconn")
                for (name,) in cursor.fetchall():
                    collect(server, name)
                return
            cursor.execute(f"SET statement_timeout = '20s'; {READER}; {STATEMENTS}")
            Path(DIRECTORY, f"{uuid.uuid4()}.json").write_text(json.dumps(cursor.fetchall()))
        finally:
            connection.close()
    except psycopg2.Error as error:
        print(f"# no coverage from {database or server.host}: {str(error).splitlines()[0]}")


def report(directory):
    counts, texts = collections.Counter(), {}
    for path in Path(directory).glob("*.json"):
        for function, size, statement, line, text, count in json.loads(path.read_text()):
            counts[function, size, line, statement] += count
            texts[function, size, line, statement] = re.sub(r"ql3_queue_(\w+)\.ql3_\1_", "", text)
    if not counts:
        sys.exit(f"{directory} has no counts")
    missed = sorted(key for key, count in counts.items() if not count)
    for key in missed:
        print(f"{key[0]}, line {key[2]} of {key[1]}: {texts[key]}")
    print(f"no test has reached {len(missed)} of {len(counts)} statements")


if __name__ == "__main__":
    report(sys.argv[1])
