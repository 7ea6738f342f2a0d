"""The SQL calls and result columns that a release offers, read from its catalog."""

import itertools

from tap import same

FUNCTIONS = """
SELECT pronamespace::regnamespace || '.' || proname, coalesce(proargnames[:pronargs], '{}'),
       ARRAY(SELECT format_type(unnest(proargtypes), NULL)), pronargdefaults
  FROM pg_proc WHERE pronamespace IN ('ql3'::regnamespace, 'ql3_ledger'::regnamespace)
   AND prorettype NOT IN ('trigger'::regtype, 'internal'::regtype)
   AND oid::regprocedure::text !~ '^ql3_ledger[.][a-z]+_lost[(](text,)+jsonb'  -- changed; see docs/3-operate/upgrade.md
"""
COLUMNS = """
SELECT format('%s.%s %s', c.oid::regclass, attname, atttypid::regtype) FROM pg_class AS c JOIN pg_attribute ON attrelid = c.oid
 WHERE relnamespace IN ('ql3'::regnamespace, 'ql3_ledger'::regnamespace) AND relkind IN ('v', 'c')
"""
DOCUMENTED_CHANGES = {"ql3_ledger.lost_runs.run_id text"}


def argument_lists(names, values, defaults):
    """Positional, named and mixed notation, with every subset of the optional arguments."""
    required = len(values) - defaults
    for positional in {0, *range(required, len(values) + 1)}:
        optional = range(max(positional, required), len(values))
        for count in range(len(optional) + 1):
            for chosen in itertools.combinations(optional, count):
                named = [f'"{names[at]}" => {values[at]}' for at in (*range(positional, required), *chosen)]
                yield ", ".join(values[:positional] + named)


def read(db):
    calls = set()
    for function, names, types, defaults in db.rows(FUNCTIONS):
        typed = [f"NULL::{each}" for each in types]
        # JDBC sends strings as varchar, and most other drivers send them without a type.
        spellings = (typed, ["NULL"] * len(types), [each.replace("text", "varchar") for each in typed],
                     [each.replace("::text[]", "").replace("::text", "") for each in typed])
        for values in spellings:
            calls.update(f"{function}({arguments})" for arguments in argument_lists(names, values, defaults))
    return calls, set(db.column(COLUMNS))


def check(db, calls, columns):
    problem = db.error("".join(f"PREPARE p AS SELECT {call}; DEALLOCATE p;\n" for call in sorted(calls)))
    same(problem, "", f"all {len(calls)} ways to call the release's functions resolve")
    same(columns - set(db.column(COLUMNS)) - DOCUMENTED_CHANGES, set(), "views and results keep their columns and types")
