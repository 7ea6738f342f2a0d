"""Presets that a release installed as plain scripts keep working. test/t/upgrades/release_fleets covers later ones."""

import ast
import os
import socket

from sightings import DEAD_PID, sighting_of_the_dead
from tap import ok, same

LIVE_PID = 1
PROBE = "process:" + ("" if os.readlink("/proc/self/ns/pid") == "pid:[4026531836]" else "container")


def fixtures(tree):
    """The queue tables and expected results of the release's own preset test."""
    if not (tree / "queues").exists() or (tree / "queues/common").exists():
        return {}
    for node in ast.parse((tree / "test/t/presets").read_text()).body:
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "QUEUES":
            return ast.literal_eval(node.value)
    raise LookupError("test/t/presets of this release does not define QUEUES")


def attach(server, tree):
    db = server.create_database("presets")
    db.rows("CREATE EXTENSION ql3; SELECT ql3.ql3_grant('supervisor', 'runtime');"
            "ALTER DATABASE presets OWNER TO app; ALTER SCHEMA public OWNER TO app")
    for name, (tables, take_job, *_) in fixtures(tree).items():
        db.rows(f"SET ROLE app; {tables}")
        db.script((tree / f"queues/{name}.sql").read_text())
        for job, pid in ((1, DEAD_PID), (2, LIVE_PID)):
            db.rows("SET ROLE app;" + take_job % {"id": job, "pid": pid, "host": f"'{socket.gethostname()}'"})
    return db


def check(db, tree):
    db.rows("ALTER EXTENSION ql3 UPDATE")
    db.rows(sighting_of_the_dead())
    for name, (_, _, first_job, requeued, *_) in fixtures(tree).items():
        kind = name.replace("-", "_")
        result = db.ql3("supervise", "--once", "--probe", f"{name}={PROBE}", user="supervisor")
        ok(db.rows(first_job % ()) == [requeued], f"{name}: the dead worker's job is requeued", result)
        same(db.column("SELECT count(*) FROM ql3.history WHERE kind = %s AND result = 'concluded'", kind), [1],
             f"{name}: the live worker's job is not")
