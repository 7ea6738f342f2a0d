"""A database with one schema, and one job table, for each tenant."""
import re
from pathlib import Path

from copied import TABLE, Copied, numbers, tell
from tap import ROOT
from wrapped import PROGRAM

OPTIONS = TABLE[2:]
OWN = "CREATE TABLE jobs (id int PRIMARY KEY, status text, tries int DEFAULT 0, note text DEFAULT '')"
OBAN = Path(ROOT, "test/data/presets/oban.sql").read_text(encoding="ascii")
LARAVEL = """CREATE TABLE jobs (id bigserial PRIMARY KEY, queue text, payload text DEFAULT '{}', attempts int, reserved_at int,
                                available_at int, created_at int)"""


class Tenants(Copied):
    def add(self, *schemas, tables=OWN):
        for schema in schemas:
            self.db.rows(f"CREATE SCHEMA {schema}; SET LOCAL search_path = {schema}; {tables}")

    def set_up(self, schema, *options):
        return self.ql3("setup", "--yes", "--table", f"{schema}.jobs", *OPTIONS, *options)

    def clone(self, original, schema):
        """The clone has the original's rows, aliases and triggers."""
        dump = self.shell(f'pg_dump --schema {original} "$QL3_DSN"')
        script = self.folder / "clone.sql"
        script.write_text(re.sub(rf"\b{original}\b(?![\"'])", schema, dump))
        self.shell(f'psql -Xq -v ON_ERROR_STOP=1 -f {script} "$QL3_DSN"')

    def all_settings(self):
        return [note for (note,) in self.db.rows("SELECT obj_description(oid, 'pg_proc')::jsonb FROM pg_proc WHERE proname ~ '^ql3_.*_requeue$'") if note]

    def settings(self):
        """Those of the queue in each schema."""
        return {each["schema"]: each for each in self.all_settings()}

    def all_findings(self, check):
        return [each for each in self.json("doctor", codes=(0, 1))["findings"] if each["check"] == check]

    def wrapped(self, *options):
        """A worker of the tables' owner. It ends with its standard input."""
        worker = self.spawn([PROGRAM, "run", "--presume-dead", "60s", *options, "--", "psql", "-Xq", self.dsn], self.environment)
        worker.expect("is protected")
        return worker

    def take(self, worker, schema):
        job = next(numbers)
        self.db.rows(f"INSERT INTO {schema}.jobs (id, status) VALUES (%s, 'queued')", job)
        tell(worker, f"UPDATE {schema}.jobs SET status = 'running' WHERE id = {job} RETURNING 'taken {job}.';")
        worker.expect(f"taken {job}.")
        return job

    def statements(self, *words, codes=(0,)):
        """The output of a command, and the number of its statements."""
        admin, log = self.connect("postgres"), Path(self.server.log)
        admin.rows(f"ALTER DATABASE {self.database} SET log_statement = 'all'")
        start = log.stat().st_size
        output = self.ql3(*words, codes=codes)
        admin.rows(f"ALTER DATABASE {self.database} RESET log_statement")
        return output, len(re.findall(rb"LOG:  (?:statement|execute)", log.read_bytes()[start:]))


def kill(worker):
    """Kills the worker, and leaves its wrapper to record that."""
    tell(worker, r"\! kill -9 $PPID")
