"""Released versions, taken from git history, and a server on which their extension can be installed."""

import atexit
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import psycopg2
from history import HERE, lacks_cli, listed_commits, released_commits, releases_with_cli, with_cli  # for the tests too  # noqa: F401
from tap import DEADLINE, ROOT, Throwaway, link_or_copy

PGROOT = Path(os.environ.get("QL3_PGROOT", f"{ROOT}/build/pgroot"))
PROGRAM = os.environ.get("QL3_BIN", f"{ROOT}/build/bin/ql3")
WORK = Path(os.environ.get("QL3_TMP", f"{ROOT}/build/t"))
PG_CONFIG = f"/{os.readlink(PGROOT / 'bin')}/pg_config"
NEXT = "99.0.0"


def attempt(*command, stdin="", timeout=3 * DEADLINE, **options):
    return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=timeout, check=False, **options)


def output(*command, **options):
    result = attempt(*command, **options)
    if result.returncode:
        raise RuntimeError(f"{command} exited with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout


def build(commit):
    """The release's source tree, with its ql3.so. Other tests can starve the compiler, so only the runner limits its time."""
    return Path(output(HERE / "build", commit, PG_CONFIG, timeout=None).strip())


def extension_version(tree):
    return re.search(r"^default_version *= *'(.*)'", Path(tree, "ql3.control").read_text(), re.M)[1]


def keeps_extension_of(tree):
    """Whether the current build keeps that release's version of the extension."""
    return extension_version(tree) == extension_version(ROOT)


def served_versions():
    """The earlier versions of the extension that the current library serves."""
    return re.findall(r"^ql3 (\S+)\textension ", Path(ROOT, "src/pg/earlier.contract").read_text(), re.M)


def serves_catalog_of(tree):
    return keeps_extension_of(tree) or extension_version(tree) in served_versions()


def serves_later_catalogs(tree):
    """Whether that release's library outlives an update."""
    return Path(tree, "src/pg/earlier.contract").exists()


def is_of_this_minor_release(tree):
    ours, theirs = (json.loads(Path(each, "META.json").read_text())["version"].rpartition(".")[0] for each in (ROOT, tree))
    return ours == theirs


def build_cli(commit):
    return Path(output(HERE / "build", commit, PG_CONFIG, "cli", timeout=None).strip(), "build/bin/ql3")


class Database:
    """Every call opens a new session, which loads the library that is installed at that time."""

    def __init__(self, server, name):
        self.server = server
        self.name = name

    def dsn(self, user="postgres"):
        return f"host={self.server.host} port={self.server.port} user={user} dbname={self.name}"

    def rows(self, statement, *values, user="postgres"):
        session = psycopg2.connect(self.dsn(user))
        session.autocommit = True
        try:
            cursor = session.cursor()
            cursor.execute(statement, values or None)
            return cursor.fetchall() if cursor.description else None
        finally:
            session.close()

    def column(self, statement, *values, **options):
        return [row[0] for row in self.rows(statement, *values, **options)]

    def error(self, statement, **options):
        """The error message, or an empty string."""
        try:
            self.rows(statement, **options)
        except psycopg2.Error as error:
            return str(error)
        return ""

    def script(self, text):
        return output(PGROOT / "bin/psql", "-Xq", "-v", "ON_ERROR_STOP=1", self.dsn(), stdin=text)

    def dump(self, *options):
        return output(PGROOT / "bin/pg_dump", *options, self.dsn())

    def ql3(self, command, *arguments, user="postgres", stdin=""):
        return attempt(PROGRAM, command, "--dsn", self.dsn(user), *arguments, stdin=stdin)


class Server(Throwaway):
    """Runs from a private copy of PostgreSQL, so that the test can replace ql3's files."""

    def __init__(self, name, *settings):
        self.files = WORK / f"{name}.files"
        shutil.rmtree(self.files, ignore_errors=True)
        self.files.mkdir(parents=True)
        atexit.register(shutil.rmtree, self.files)
        link_or_copy(PGROOT.resolve(), self.files / "pgroot")
        os.environ["QL3_PGROOT"] = str(self.files / "pgroot")
        super().__init__(name, *settings)
        started = dict(line.split("=", 1) for line in Path(self.dir, "throwaway").read_text().splitlines())
        self.root = Path(started["server_root"])
        self.library = next(PGROOT.rglob("ql3.so")).relative_to(PGROOT)
        self.scripts = next(PGROOT.rglob("ql3.control")).relative_to(PGROOT).parent

    def install(self, library, scripts):
        """Replaces files as a package manager does: each in one step, and without restarting the server."""
        files = {self.root / self.scripts / file.name: file for file in [*scripts.glob("ql3*.sql"), *scripts.glob("ql3*.control")]}
        for obsolete in set((self.root / self.scripts).glob("ql3*")) - set(files):
            obsolete.unlink()
        for target, file in (files | {self.root / self.library: library}).items():
            os.replace(shutil.copy(file, f"{target}.new"), target)

    def install_release(self, tree):
        self.install(tree / "ql3.so", tree)

    def install_current(self):
        self.install(PGROOT / self.library, PGROOT / self.scripts)

    def install_later(self, library, update):
        scripts = self.files / "next"
        shutil.copytree(PGROOT / self.scripts, scripts, ignore=lambda _, names: [each for each in names if not each.startswith("ql3")],
                        dirs_exist_ok=True)
        current = extension_version(scripts)
        (scripts / f"ql3--{current}--{NEXT}.sql").write_text("".join(Path(ROOT, part).read_text() for part in update))
        (scripts / "ql3.control").write_text((scripts / "ql3.control").read_text().replace(current, NEXT))
        self.install(library, scripts)

    def install_next(self):
        """The current code as a release of the next generation, whose catalog is that of test/data/upgrade."""
        self.install_later(Path(ROOT, "build/upgrade/ql3.so"), ["test/data/upgrade/next.sql"])

    def install_additive(self):
        """A later update that obeys the rules, with a new copy of the current library."""
        self.install_later(PGROOT / self.library, [f"src/sql/updates/ql3/{extension_version(ROOT)}/00-begin.sql", "src/sql/updates/common/update-tools.sql",
                                                   "src/sql/updates/common/replace-views.sql", "test/data/upgrade/additive.sql"])

    def dead_probe(self):
        """A value for --probe that finds every worker dead."""
        probe = self.files / "dead"
        probe.write_text("""#!/bin/sh\necho '{"verdict": "not_running"}'\n""")
        probe.chmod(0o755)
        return f"exec:{probe}"

    def create_database(self, name, template="template0"):
        Database(self, "postgres").rows(f'CREATE DATABASE "{name}" TEMPLATE "{template}"')
        return Database(self, name)
