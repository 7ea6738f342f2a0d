"""One adapter for each source.

A real library runs through its programs in test/queues and test/data/run. Oban and Solid Queue cannot be installed here, so
sql_worker.py runs their statements on a copy of their tables, as it does for the plain table.

A program's command "add JOB..." enqueues jobs. For a declared preset, "install" creates the tables and "work" starts a worker
for $SLOTS jobs. A job appends $WORKER to the file JOB, and ends when JOB.finish exists.
"""

import sys
from dataclasses import dataclass, replace
from pathlib import Path

from presets.batches import BATCHES
from tap import ROOT
from wrapped_queue import INSTALLED, worker_command

PROGRAMS = Path(ROOT, "test/queues")
SQL_WORKER = Path(__file__).with_name("sql_worker.py")
# Lets the minutes of a preset's default wait pass at once, so that the scenarios can use the default setup. Those of locks.py drop it.
SKIP_WAIT = """
CREATE FUNCTION skip_wait() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF {is_default} THEN
    NEW.available_at := OLD.available_at;
  END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER skip_wait BEFORE UPDATE ON {table} FOR EACH ROW EXECUTE FUNCTION skip_wait()"""


@dataclass(frozen=True)
class Source:
    kind: str
    table: str  # that the trigger is on
    find: str  # the ID that ql3 shows for the job with the name %(name)s
    state: str  # of the job %(id)s: waiting, running, failed or done. No row means done.
    last_attempt: str = ""  # makes the next attempt of the waiting job %(id)s its last
    job_type: str = ""
    needs_tag_url: bool = False  # its driver ignores PGAPPNAME
    has_slots: bool = True  # a worker can run several jobs at once
    can_fail: bool = True  # ql3 can mark a job as failed
    is_table: bool = False  # it uses queues/common/table.sql
    signs_once: bool = False  # its jobs append to their file at the start, instead of ten times a second
    has_trigger: bool = True  # otherwise its workers put $QL3_WORKER in their names

    @property
    def name(self):
        return self.kind if self.has_trigger else f"{self.kind}_no_trigger"

    @property
    def preset(self):
        return self.kind.replace("_", "-")

    @property
    def attach_options(self):
        return ("--preset", self.preset, *(() if self.has_trigger else ("--no-trigger",)))

    @property
    def watch_options(self):
        """ql3 watch detects the queue."""
        return () if self.has_trigger else ("--no-trigger",)

    @property
    def program(self):
        return INSTALLED / self.kind / "worker"

    def is_installed(self):
        return self.program.exists()

    def install(self, site):
        site.execute(self.program, "add")

    def add(self, site, names):
        site.execute(self.program, "add", *names)

    def worker(self, slots):
        return [*worker_command(self.kind), str(slots)]


@dataclass(frozen=True)
class Declared(Source):
    is_table: bool = True
    signs_once: bool = True
    named_program: tuple = ()  # runs the program from its source, for a worker that names itself
    default_wait: str = ""  # whether the requeue from OLD to NEW has set the preset's own wait for locks

    def install(self, site):
        site.execute(self.program, "install")
        if self.default_wait:
            site.db.rows(SKIP_WAIT.format(table=self.table, is_default=self.default_wait))

    def worker(self, slots):
        return ["env", f"SLOTS={slots}", *(self.named_program or [self.program]), "work"]


@dataclass(frozen=True)
class Simulated(Source):
    schema: str = ""
    insert: str = ""  # %(name)s
    take: str = ""  # at most one job, for the worker %(name)s, %(host)s and %(pid)s; returns its ID
    name_of: str = ""  # %(id)s
    finish: str = ""  # %(ids)s

    def is_installed(self):
        return True

    def install(self, site):
        site.db.rows(self.schema)

    def add(self, site, names):
        for name in names:
            site.sql(self.insert, name=name)

    def worker(self, slots):
        return [sys.executable, SQL_WORKER, str(slots), self.take, self.name_of, self.finish]


@dataclass(frozen=True)
class Table(Simulated):
    is_table: bool = True

    @property
    def attach_options(self):
        return ("--table", self.table, "--running", "status = 'running'", "--requeue", "status = 'queued', run_at = now()",
                "--fail", "status = 'failed'", "--fail-when", "attempts >= max_attempts", "--type", "'hold'",
                *(() if self.has_trigger else ("--result-wait", "off", "--worker", "locked_by", "--started", "locked_at")))

    @property
    def watch_options(self):
        return self.attach_options


def copied_tables(name):
    return Path(ROOT, "test/data/presets", f"{name}.sql").read_text(encoding="ascii")


SOURCES = (
    Source(
        "graphile_worker", "graphile_worker._private_jobs",
        find="SELECT id FROM graphile_worker._private_jobs WHERE payload ->> 'job' = %(name)s",
        state="""SELECT CASE WHEN locked_at IS NOT NULL THEN 'running' WHEN is_available THEN 'waiting' ELSE 'failed' END
                   FROM graphile_worker._private_jobs WHERE id = %(id)s""",
        last_attempt="UPDATE graphile_worker._private_jobs SET max_attempts = attempts + 1 WHERE id = %(id)s",
        job_type="job"),
    Simulated(
        "oban", "oban_jobs",
        find="SELECT id FROM oban_jobs WHERE meta ->> 'job' = %(name)s",
        state="""SELECT CASE state WHEN 'executing' THEN 'running' WHEN 'discarded' THEN 'failed' WHEN 'completed' THEN 'done'
                                   ELSE 'waiting' END FROM oban_jobs WHERE id = %(id)s""",
        last_attempt="UPDATE oban_jobs SET max_attempts = attempt + 1 WHERE id = %(id)s",
        job_type="Mail",
        schema=copied_tables("oban"),
        insert="INSERT INTO oban_jobs (meta) VALUES (jsonb_build_object('job', %(name)s))",
        take="UPDATE oban_jobs SET state = 'available' WHERE state = 'retryable' AND scheduled_at <= timezone('UTC', now());"
             + BATCHES["oban"].fetch,
        name_of="SELECT meta ->> 'job' FROM oban_jobs WHERE id = %(id)s",
        finish=BATCHES["oban"].finish),
    Source(
        "pg_boss", "pgboss.job",
        find="SELECT id FROM pgboss.job WHERE data ->> 'job' = %(name)s",
        state="""SELECT CASE WHEN state < 'active' THEN 'waiting' WHEN state = 'active' THEN 'running'
                             WHEN state = 'completed' THEN 'done' ELSE 'failed' END FROM pgboss.job WHERE id = %(id)s""",
        last_attempt="UPDATE pgboss.job SET retry_limit = retry_count + (started_on IS NOT NULL)::int WHERE id = %(id)s",
        needs_tag_url=True),
    Source(
        "procrastinate", "procrastinate_jobs",
        find="SELECT id FROM procrastinate_jobs WHERE args ->> 'job' = %(name)s",
        state="""SELECT CASE status WHEN 'todo' THEN 'waiting' WHEN 'doing' THEN 'running' WHEN 'succeeded' THEN 'done'
                                    ELSE 'failed' END FROM procrastinate_jobs WHERE id = %(id)s"""),
    Source(
        "river", "river_job",
        find="SELECT id FROM river_job WHERE args ->> 'job' = %(name)s",
        state="""SELECT CASE WHEN state = 'running' THEN 'running' WHEN state = 'completed' THEN 'done'
                             WHEN finalized_at IS NULL THEN 'waiting' ELSE 'failed' END FROM river_job WHERE id = %(id)s""",
        last_attempt="UPDATE river_job SET max_attempts = attempt + 1 WHERE id = %(id)s",
        job_type="job"),
    Simulated(
        "solid_queue", "solid_queue_claimed_executions",
        find="SELECT id FROM solid_queue_jobs WHERE arguments = %(name)s",
        state="""SELECT 'running' FROM solid_queue_claimed_executions WHERE job_id = %(id)s
                 UNION ALL SELECT 'waiting' FROM solid_queue_ready_executions WHERE job_id = %(id)s
                 UNION ALL SELECT 'waiting' FROM solid_queue_scheduled_executions WHERE job_id = %(id)s
                 UNION ALL SELECT 'failed' FROM solid_queue_failed_executions WHERE job_id = %(id)s""",
        schema=copied_tables("solid-queue") + "ALTER TABLE solid_queue_jobs ADD arguments text",
        insert="""WITH added AS (INSERT INTO solid_queue_jobs (arguments) VALUES (%(name)s) RETURNING id)
                  INSERT INTO solid_queue_ready_executions (job_id, queue_name, created_at)
                  SELECT id, 'default', localtimestamp FROM added""",
        take="""WITH due AS (DELETE FROM solid_queue_scheduled_executions WHERE scheduled_at <= localtimestamp RETURNING job_id)
                INSERT INTO solid_queue_ready_executions (job_id, queue_name, created_at)
                SELECT job_id, 'default', localtimestamp FROM due;""" + BATCHES["solid_queue"].fetch,
        name_of="SELECT arguments FROM solid_queue_jobs WHERE id = %(id)s",
        finish=BATCHES["solid_queue"].finish),
    Declared(
        "db_scheduler", "scheduled_tasks",
        find="SELECT ROW(task_name, task_instance) FROM scheduled_tasks WHERE task_instance = %(name)s",
        state="""SELECT CASE WHEN picked THEN 'running' ELSE 'waiting' END FROM scheduled_tasks
                  WHERE ROW(task_name, task_instance)::text = %(id)s""",
        job_type="hold", needs_tag_url=True, can_fail=False),
    Declared(
        "delayed_job", "delayed_jobs",
        find="SELECT id FROM delayed_jobs WHERE strpos(handler, 'name: ' || %(name)s || E'\\n') > 0",
        state="""SELECT CASE WHEN failed_at IS NOT NULL AND locked_by IS NULL AND last_error ^@ 'worker died' THEN 'failed'
                             WHEN locked_at IS NOT NULL THEN 'running' ELSE 'waiting' END FROM delayed_jobs WHERE id = %(id)s""",
        job_type="Hold", has_slots=False),
    Declared(
        "django_tasks_db", "django_tasks_database_dbtaskresult",
        find="SELECT id FROM django_tasks_database_dbtaskresult WHERE args_kwargs #>> '{args, 0}' = %(name)s",
        state="""SELECT CASE WHEN status = 'READY' THEN 'waiting' WHEN status = 'RUNNING' THEN 'running'
                             WHEN status = 'SUCCESSFUL' THEN 'done'
                             WHEN finished_at IS NOT NULL AND traceback ~ 'worker died' THEN 'failed' ELSE status END
                   FROM django_tasks_database_dbtaskresult WHERE id = %(id)s""",
        job_type="__main__.hold", has_slots=False),
    Declared(
        "laravel", "jobs",
        find="""SELECT id FROM jobs WHERE strpos(payload COLLATE "C", '"' || %(name)s || chr(92) || '";') > 0""",
        state="SELECT CASE WHEN reserved_at IS NULL THEN 'waiting' ELSE 'running' END FROM jobs WHERE id = %(id)s",
        default_wait="NEW.reserved_at IS NULL AND NEW.available_at = OLD.reserved_at + 90",
        job_type="Hold", has_slots=False, can_fail=False),
    Declared(
        "pgqueuer", "pgqueuer",
        find="SELECT id FROM pgqueuer WHERE payload = convert_to(%(name)s, 'UTF8')",
        state="""SELECT CASE WHEN status = 'picked' THEN 'running' WHEN queue_manager_id IS NOT NULL THEN 'still owned'
                             WHEN status = 'queued' THEN 'waiting'
                             ELSE (SELECT status::text FROM pgqueuer_log WHERE job_id = %(id)s ORDER BY id DESC LIMIT 1) END
                   FROM pgqueuer WHERE id = %(id)s""",
        job_type="hold", needs_tag_url=True),
    Declared(
        "symfony_messenger", "messenger_messages",
        find="""SELECT id FROM messenger_messages WHERE strpos(body, '"' || %(name)s || chr(92) || '";}') > 0""",
        state="SELECT CASE WHEN delivered_at IS NULL THEN 'waiting' ELSE 'running' END FROM messenger_messages WHERE id = %(id)s",
        default_wait="""NEW.delivered_at IS NULL AND OLD.delivered_at IS NOT NULL
                        AND NEW.available_at - greatest(OLD.delivered_at, now() AT TIME ZONE 'UTC') BETWEEN '300 s' AND '302 s'""",
        job_type="Hold", has_slots=False, can_fail=False),
    Table(
        "tasks", "tasks",
        find="SELECT id FROM tasks WHERE name = %(name)s",
        state="""SELECT CASE WHEN status <> 'queued' THEN status WHEN attempts < max_attempts THEN 'waiting' ELSE 'stranded' END
                   FROM tasks WHERE id = %(id)s""",
        last_attempt="UPDATE tasks SET max_attempts = attempts + 1 WHERE id = %(id)s",
        job_type="hold",
        schema="""CREATE TABLE tasks (
                    id serial PRIMARY KEY, name text NOT NULL, status text NOT NULL DEFAULT 'queued', priority int NOT NULL DEFAULT 0,
                    attempts int NOT NULL DEFAULT 0, max_attempts int NOT NULL DEFAULT 20, run_at timestamp NOT NULL DEFAULT now())""",
        insert="INSERT INTO tasks (name) VALUES (%(name)s)",
        take="""UPDATE tasks SET status = 'running', attempts = attempts + 1
                 WHERE id = (SELECT id FROM tasks WHERE status = 'queued' AND attempts < max_attempts AND run_at <= now()
                              ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id""",
        name_of="SELECT name FROM tasks WHERE id = %(id)s",
        finish="UPDATE tasks SET status = 'done' WHERE id = ANY (%(ids)s)"),
)


def without_trigger(kind, **changes):
    return replace(next(source for source in SOURCES if source.kind == kind), has_trigger=False, **changes)


SOURCES += (
    without_trigger("db_scheduler", needs_tag_url=False, named_program=(
        "java", "-XX:TieredStopAtLevel=1", "-cp", INSTALLED / "db_scheduler/*", PROGRAMS / "db_scheduler/Worker.java")),
    without_trigger("delayed_job", named_program=("ruby", "-r", PROGRAMS / "delayed_job/named.rb", PROGRAMS / "delayed_job/worker.rb")),
    without_trigger("django_tasks_db", named_program=(
        f"PYTHONPATH={INSTALLED / 'django_tasks_db'}", "python3", PROGRAMS / "django_tasks_db/worker.py")),
    without_trigger("oban"),
    without_trigger("river"),
    without_trigger(
        "tasks",
        schema=f"{SOURCES[-1].schema}; ALTER TABLE tasks ADD locked_by text, ADD locked_at timestamptz",
        take=SOURCES[-1].take.replace("attempts + 1", "attempts + 1, locked_by = %(name)s, locked_at = now()")))
