"""Jobs that the latest release has handed to their hosts keep their reservation, and its supervisor still claims them."""
from host_fleet import SCHEMA
from release import attempt, build_cli
from tap import same

CLAIM = "SELECT id, version, token FROM ql3.ql3_claim(%s, 16, '5 min') ORDER BY 1"
TIMES = "SELECT next_claim_at, due_at FROM ql3.run_recovery_controls WHERE id = %s"


def write(server):
    db = server.create_database("handovers")
    db.rows(f"CREATE EXTENSION ql3; {SCHEMA}; INSERT INTO jobs (host) VALUES ('web2'), ('web2'), ('lost'), ('web2')")
    for job, version, token in db.rows(CLAIM, "web1:main"):
        db.rows("""SELECT ql3.ql3_settle_page('web1:main', %s, '{job}', ARRAY[id::text], %s::bigint[], '{unknown}', '{0}', NULL, ARRAY[host])
                     FROM jobs WHERE id = %s""", token, [version], job)
    db.rows("UPDATE ql3.run_recovery_controls SET (due_at, next_claim_at) = (due_at - '1 min'::interval, next_claim_at - '1 min'::interval)")
    # As in 1.8.0 after a repeated handover, and as on a subscriber whose publisher was updated first.
    db.rows("""UPDATE ql3.run_recovery_controls SET due_at = due_at - interval '2 min' WHERE id = '2' AND due_at = next_claim_at;
               UPDATE ql3.run_recovery_controls SET due_at = now() + interval '5 min' WHERE id = '4';
               CREATE PUBLICATION everything FOR ALL TABLES""")
    return db, db.dump()


def check(db, dump, commit):
    place, converted = min(db.rows(TIMES, "2")[0]), db.rows(TIMES, "4")
    db.rows("ALTER EXTENSION ql3 UPDATE")
    same(db.rows(TIMES, "2")[0][0], place, "the update keeps a job's place in its host's line")
    same(db.rows(TIMES, "4"), converted, "and converts no row twice")
    restored = db.server.create_database("restored_handovers")
    restored.script(dump)
    for each in db, restored:
        same(each.rows("SELECT rule FROM ql3.ql3_verify()"), [], f"{each.name}: the rows are valid")
        attempt(build_cli(commit), "supervise", "--dsn", each.dsn(), "--once", "--owner", "web2:main", "--probe", f"job={db.server.dead_probe()}")
        same(each.column("SELECT status FROM jobs"), ["queued"] * 4, f"{each.name}: the release's supervisor claims its own jobs and a lost host's")
