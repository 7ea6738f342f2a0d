"""The recipes of docs/4-at-most-once/jobs.md, unchanged, in real queues. The role app owns each database and is no superuser."""

import collections
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

from once_mail import Http, MailServer, Smtp
from pip_packages import OTHER_VERSIONS, install
from tap import DEADLINE, ROOT, Throwaway, until
from typescript import install_client
from wrapped import ENVIRONMENT, PROGRAM, SCRATCH, Logged, Session, dsn_of

INSTALLED = Path(ROOT, "build/queues")
DATA = Path(ROOT, "test/data/once_jobs")
BLOCKS = re.findall(r"^```(\w+) (\S+)\n(.*?)^```$", Path(ROOT, "docs/4-at-most-once/jobs.md").read_text(), re.M | re.S)
SETUP = re.search(r"```sql.*?\n(.*?)```", Path(ROOT, "docs/4-at-most-once/dispatch.md").read_text(), re.S)[1]
FRAMEWORKS = ("celery==5.7.0", "django==6.1.4", "django-tasks-db==0.13.0", "sqlalchemy==2.1.11", "psycopg[binary]==3.3.11")

# `state` is succeeded, failed, waiting (it met a busy item) or open. `failures` are the attempts that count against a limit.
Job = collections.namedtuple("Job", "address state failures")


def start_server(name):
    server = Throwaway(name, "max_connections=200")
    Session(dsn_of(server)).rows("CREATE ROLE app LOGIN")
    return server


def request_of(address):
    return f"shipped-{address.partition('@')[0]}"


def arguments_of(address):
    return json.dumps({"request": request_of(address), "address": address})


class Queue:
    name = preset = jobs_statement = charge_module = None
    protocol = Smtp

    def __init__(self, server):
        self.server, self.processes = server, []
        self.folder = SCRATCH / self.name
        shutil.copytree(DATA, self.folder)
        (self.folder / "tasks").mkdir()
        for _, option, body in BLOCKS:
            if option.startswith("file="):
                (self.folder / option.removeprefix("file=")).write_text(body)
        Session(dsn_of(server)).rows(f"CREATE DATABASE {self.name} OWNER app")
        self.db = Session(dsn_of(server, database=self.name))
        self.db.rows(SETUP)
        self.mail = MailServer(self.protocol)
        self.url = f"postgresql://app@/{self.name}?host={server.host}&port={server.port}"
        self.environment = {
            "PGHOST": server.host, "PGPORT": server.port, "PGUSER": "app", "PGDATABASE": self.name, "DATABASE_URL": self.url,
            "QL3_DSN": self.url, "SMTP_SERVER": self.mail.address, "MAIL_URL": f"http://{self.mail.address}/",
            "PATH": f"{Path(PROGRAM).parent}:{ENVIRONMENT['PATH']}",
            "PYTHONDONTWRITEBYTECODE": "", "PYTHONPYCACHEPREFIX": str(SCRATCH / "bytecode")}

    def __enter__(self):
        self.prepare()
        if self.preset:
            self.operate("attach", "--preset", self.preset, "--yes")
            self.start(PROGRAM, "supervise")
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.end()

    def start(self, *command, **environment):
        self.processes.append(Logged(command, env=self.environment | environment, cwd=self.folder))
        return self.processes[-1]

    def execute(self, *command, **environment):
        result = subprocess.run(command, env=ENVIRONMENT | self.environment | environment, cwd=self.folder, stdin=subprocess.DEVNULL,
                                capture_output=True, text=True, timeout=3 * DEADLINE, check=False)
        if result.returncode:
            raise RuntimeError(f"{command}: {result.stdout}{result.stderr}")
        return result.stdout

    def operate(self, *words):
        return self.execute(PROGRAM, *words, QL3_DSN=dsn_of(self.server, database=self.name))

    def use_packages(self, directory):
        self.environment["PYTHONPATH"] = f"{self.folder}:{ROOT}/clients/python:{directory}"

    def jobs(self, address=None):
        return [job for job in map(Job._make, self.db.rows(self.jobs_statement)) if address in (None, job.address)]

    def logs(self):
        return "\n".join(f"{process.args}\n{process.output()[-1500:]}" for process in self.processes[-6:])


class Procrastinate(Queue):
    name = preset = "procrastinate"
    command = ("python3", "-m", "procrastinate")
    jobs_statement = """
        SELECT args ->> 'address', CASE WHEN status IN ('succeeded', 'failed') THEN status::text
                                        WHEN attempts > 0 THEN 'waiting' ELSE 'open' END, (status = 'failed')::integer
          FROM procrastinate_jobs ORDER BY id"""

    def prepare(self):
        self.use_packages(INSTALLED / "procrastinate")
        self.environment["PROCRASTINATE_APP"] = "procrastinate_tasks.app"
        self.execute(*self.command, "schema", "--apply")

    def add(self, address, queue="default"):
        self.db.rows("INSERT INTO procrastinate_jobs (queue_name, task_name, args) VALUES (%s, 'ship', %s)", queue, arguments_of(address))

    def move(self, address, queue):
        self.db.rows("UPDATE procrastinate_jobs SET queue_name = %s WHERE args ->> 'address' = %s", queue, address)

    def work(self, slots, queue="default", **environment):
        return self.start(PROGRAM, "run", "--", *self.command, "worker", f"--concurrency={slots}", f"--queues={queue}",
                          "--fetch-job-polling-interval=1", **environment)


class River(Queue):
    name = preset = "river"
    jobs_statement = """
        SELECT args ->> 'address', CASE WHEN state = 'completed' THEN 'succeeded' WHEN state IN ('cancelled', 'discarded') THEN 'failed'
                                        WHEN metadata ? 'snoozes' THEN 'waiting' ELSE 'open' END,
               attempt - (state IN ('completed', 'running'))::integer
          FROM river_job ORDER BY id"""

    def prepare(self):
        for source in Path(ROOT, "test/queues/river").glob("go.*"):
            shutil.copy(source, self.folder)
        self.execute("go", "mod", "edit", "-require=ql3.invalid/ql3@v0.0.0", f"-replace=ql3.invalid/ql3={ROOT}/clients/go", GOTOOLCHAIN="local")
        self.execute("go", "build", "-mod=mod", "-o", "worker", ".", GOTOOLCHAIN="local")
        self.execute(INSTALLED / "river/worker", "add")

    def add(self, address, queue="default"):
        self.db.rows("INSERT INTO river_job (queue, kind, args, max_attempts) VALUES (%s, 'ship', %s, 25)", queue, arguments_of(address))

    def move(self, address, queue):
        self.db.rows("UPDATE river_job SET queue = %s WHERE args ->> 'address' = %s", queue, address)

    def work(self, slots, queue="default", **environment):
        return self.start(PROGRAM, "run", "--", "./worker", str(slots), queue, **environment)


class GraphileWorker(Queue):
    name, preset, protocol = "graphile_worker", "graphile-worker", Http
    command = ("node", "node_modules/.bin/graphile-worker")
    # The copy that a waiting job adds has a later run_at.
    jobs_statement = """
        SELECT payload ->> 'address', CASE WHEN last_error ~ 'fetch failed|may have run' THEN 'failed'
                                           WHEN run_at > created_at THEN 'waiting' ELSE 'open' END,
               25 - max_attempts + attempts - (locked_at IS NOT NULL)::integer
          FROM graphile_worker._private_jobs"""

    def prepare(self):
        install_client(self.folder, INSTALLED / "graphile_worker/node_modules")
        shutil.copy(f"{ROOT}/examples/node/dispatch.js", self.folder / "dispatch.cjs")
        self.execute(*self.command, "--schema-only")
        self.added = []

    def jobs(self, address):
        """A job that succeeded has no row."""
        present = super().jobs(address)
        return [Job(address, "succeeded", 0)] * (self.added.count(address) - len(present)) + present

    def add(self, address):
        self.db.rows("SELECT graphile_worker.add_job('ship', %s)", arguments_of(address))
        self.added.append(address)

    def work(self, slots):
        return self.start(PROGRAM, "run", "--", *self.command, f"--jobs={slots}")


class PgBoss(Queue):
    name, protocol = "pg_boss", Http
    # A job that added a later copy of itself is represented by that copy.
    jobs_statement = """
        SELECT data ->> 'address', CASE WHEN state = 'completed' THEN 'succeeded' WHEN output ->> 'name' = 'OutcomeUnknown' THEN 'failed'
                                        WHEN start_after > created_on THEN 'waiting' ELSE 'open' END, 15 - retry_limit + retry_count
          FROM pgboss.job WHERE name = 'ship' AND output -> 'postponedTo' IS NULL"""

    def prepare(self):
        install_client(self.folder, INSTALLED / "pg_boss/node_modules")
        shutil.copy(f"{ROOT}/examples/node/dispatch.js", self.folder / "dispatch.cjs")
        self.execute(INSTALLED / "pg_boss/worker", "add")

    def add(self, address):
        self.db.rows("INSERT INTO pgboss.job (name, data, retry_limit, retry_delay) SELECT name, %s, retry_limit, retry_delay "
                     "FROM pgboss.queue WHERE name = 'ship'", arguments_of(address))

    def work(self, slots):
        for _ in range(slots):
            self.start(GraphileWorker.command[0], "boss.mjs")
        until(lambda: self.db.rows("SELECT 1 FROM pgboss.queue WHERE name = 'ship'"), "the recipe's queue")


class Celery(Queue):
    name, charge_module = "celery", "celery_charge"
    command = (sys.executable, "-m", "celery", "-A", "celery_tasks")
    jobs_statement = """
        SELECT convert_from(args, 'UTF8')::json ->> 1,
               CASE status WHEN 'SUCCESS' THEN 'succeeded' WHEN 'FAILURE' THEN 'failed' WHEN 'RETRY' THEN 'waiting' ELSE 'open' END, retries
          FROM celery_taskmeta ORDER BY id"""

    def prepare(self):
        self.use_packages(install("once-frameworks", *FRAMEWORKS))
        (self.folder / "celeryconfig.py").write_text("result_extended = task_track_started = True\nimports = ['celery_charge']\n")
        url = self.url.replace("postgresql:", "postgresql+psycopg:")
        self.environment |= {"CELERY_BROKER_URL": f"sqla+{url}", "CELERY_RESULT_BACKEND": f"db+{url}", "CELERY_CONFIG_MODULE": "celeryconfig"}
        # Celery creates its tables at first use, which fails if a worker and a caller do so at once.
        self.execute(sys.executable, "-c", "from celery_tasks import app; app.AsyncResult('none').state; "
                                           "app.connection().channel().queue_declare('celery')")

    def add(self, address):
        self.execute(*self.command, "call", "ship", "--args", json.dumps([request_of(address), address]))

    def work(self, slots):
        return self.start(*self.command, "worker", f"--concurrency={slots}")


class DjangoTasks(Queue):
    name, charge_module = "django_tasks", "django_charge"
    command = (sys.executable, "-m", "django")
    # A task that enqueued a later copy of itself is represented by that copy.
    jobs_statement = """
        SELECT args_kwargs #>> '{args,1}', CASE WHEN status = 'SUCCESSFUL' THEN 'succeeded' WHEN status = 'FAILED' THEN 'failed'
                                                WHEN run_after < now() + interval '1 day' THEN 'waiting' ELSE 'open' END, 0
          FROM django_tasks_database_dbtaskresult WHERE exception_class_path !~ 'Busy|NotSent' ORDER BY enqueued_at"""

    def prepare(self):
        self.use_packages(OTHER_VERSIONS or install("once-frameworks", *FRAMEWORKS))
        mail = self.folder / "mail.py"
        mail.write_text(mail.read_text().replace('os.environ["DATABASE_URL"]', '"default"'))
        self.environment["DJANGO_SETTINGS_MODULE"] = "django_settings"
        self.execute(*self.command, "migrate")

    def add(self, address):
        self.execute(*self.command, "shell", "-c", f"from django_jobs import ship; ship.enqueue({request_of(address)!r}, {address!r})")

    def work(self, slots):
        for _ in range(slots):
            self.start(*self.command, "db_worker", "--no-reload")
