"""Every statement of a source's functions fits the tables, including those statements that no other scenario reaches."""

from scenarios.locks import CACHE
from suite import only, scenario

# A trigger function is checked once for each of its triggers.
FUNCTIONS = """
SELECT DISTINCT p.oid::regprocedure::text, coalesce(t.tgrelid, 0)::regclass::text, t.tgnewtable, t.tgoldtable,
       p.proargnames
  FROM pg_proc AS p JOIN pg_language AS l ON l.oid = p.prolang LEFT JOIN pg_trigger AS t ON t.tgfoid = p.oid
 WHERE l.lanname = 'plpgsql' AND p.proname ~ '^ql3' AND (p.prorettype <> 'trigger'::regtype OR t.tgparentid = 0)"""
# The checker cannot know the fields of an argument of type record, the catalog of Citus, or a session's variables.
ERRORS = """
SELECT format('%%s, line %%s: %%s', functionid, lineno, message)
  FROM checker.plpgsql_check_function_tb(%s::regprocedure, %s::regclass, fatal_errors => false, newtable => %s, oldtable => %s,
                                         anyelememttype => %s::regtype, anycompatibletype => %s::regtype)
  JOIN pg_proc ON oid = functionid
 WHERE level = 'error'
   AND NOT (message ~ 'is not assigned yet' AND split_part(message, '"', 2) = ANY (coalesce(proargnames, '{}')))
   AND message !~ '"pg_dist_partition" does not exist|configuration parameter "ql3_preset'"""
# A function with one of these arguments takes rows of the job table as anyelement.
ROWS = {"job", "new_job", "new", "ql3_keys"}

in_one_mode = only("no_watcher", because="every mode installs the same functions")


def check_functions(site):
    if site.kind == "laravel":  # The preset reads this table only if it exists.
        site.sql(CACHE)
    site.set_up()
    site.admin.rows("CREATE SCHEMA checker; CREATE EXTENSION plpgsql_check SCHEMA checker")
    functions = site.admin.rows(FUNCTIONS)
    id_type = site.admin.value(f"SELECT pg_typeof((NULL::{site.own('source')}).id)::text")
    site.ok(len(functions) > 50, "the source's functions are found")
    errors = []
    for function, *trigger, arguments in functions:
        # Solid Queue's job table is that of its claims, but seek_slot takes the job itself.
        table = "solid_queue_jobs" if "seek_slot" in function else site.source.table
        kind = site.own("source") if "few_jobs" in function else table if ROWS & set(arguments or ()) else id_type
        errors += [error for error, in site.admin.rows(ERRORS, function, *trigger, kind, id_type)]
    site.same(errors, [], "plpgsql_check finds no error")


@scenario(in_one_mode, lambda source, _: None if source.has_trigger else "the next scenario covers it", ci=["river", "laravel"], no_watcher=True)
def statements_with_a_trigger(site):
    check_functions(site)


@scenario(in_one_mode, lambda source, _: "the previous scenario covers it" if source.has_trigger else None, ci=["tasks_no_trigger"], no_watcher=True)
def statements_without_a_trigger(site):
    check_functions(site)
