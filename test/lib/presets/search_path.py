"""Finds the names that ql3's triggers would resolve with a worker's search path."""

import re

FUNCTIONS = """
SELECT proname::text, prosrc, prorettype = 'trigger'::regtype FROM pg_proc
 WHERE proname ~ '^ql3_' AND pronamespace::regnamespace::text ~ '^ql3_queue_' AND coalesce(proconfig::text, '') !~ 'search_path'"""
HARMLESS = r"--.*|'[^']*'|OPERATOR\(pg_catalog\.\S+\)|:=|\w+ = (excluded\.|NULL)|(pg_catalog|ql3_queue_\w+)\.\w+"
# The grammar resolves the type names among these in pg_catalog.
KEYWORDS = {"if", "and", "conflict", "coalesce", "integer", "boolean"}


def unqualified_names(ask):
    """In the trigger functions without a SET clause, and in the functions without one that they call."""
    bodies = {name: (body, is_trigger) for name, body, is_trigger in ask(FUNCTIONS)}
    reached = [name for name, (_, is_trigger) in bodies.items() if is_trigger]
    assert reached, "no trigger function was found"
    found = []
    for name in reached:
        body = bodies[name][0]
        reached += sorted(set(re.findall(r"\.(ql3_\w+)\(", body)) & set(bodies) - set(reached))
        words = re.findall(r"[-+*/<>=~|!%]|::\s*\w+|\w+\(|\b(?:LIKE|DISTINCT|NULLIF|BETWEEN|IN)\b", re.sub(HARMLESS, " @ ", body))
        found += [f"{name}: {word}" for word in words if word.strip(":( ").lower() not in KEYWORDS]
    return found
