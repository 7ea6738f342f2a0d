"""What every test in Python needs: TAP, waiting, and a throw-away server."""

import atexit
import functools
import itertools
import os
import re
import resource
import subprocess
import sys
import time
import traceback
from pathlib import Path

import sql_coverage

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
THROWAWAY = os.environ.get("QL3_THROWAWAY", f"{ROOT}/test/tools/throwaway")
# The seconds that every wait may take. It only ends a test that has already failed, so a slow machine must never reach it.
DEADLINE = int(os.environ.get("QL3_DEADLINE", "300"))
# Whether a test also runs the cases that CI leaves to "make check-extended".
EXTENDED = bool(os.environ.get("QL3_EXTENDED") or os.environ.get("QL3_STRESS"))
# Seeds the choice of the cells and of an earlier release. CI never changes it.
SAMPLE = os.environ.get("QL3_SAMPLE") or "0"

_count = {True: 0, False: 0}
# A test that moves data between servers needs different system identifiers, and each template has its own.
_templates = itertools.cycle("12345678")


def ok(good, name, detail=""):
    good = bool(good)
    _count[good] += 1
    print(f"{'ok' if good else 'not ok'} {sum(_count.values())} - {name}", flush=True)
    for line in [] if good else str(detail).splitlines():
        print(f"# {line}")
    return good


def same(got, wanted, name):
    return ok(got == wanted, name, f"got    {got!r}\nwanted {wanted!r}")


def vital(name):
    """The name of a check for a repeated action, a requeued live job or lost data. The runner never retries a test that fails one."""
    return f"{name} [vital]"


def has(text, part, name):
    return ok(part in text, name, f"{part!r} is not in:\n{text}")


def note(text):
    print(f"# {text}", flush=True)


def done():
    print(f"1..{sum(_count.values())}")
    sys.exit(1 if _count[False] else 0)


def main(*cases):
    """Runs the cases in order; one that raises fails and ends the run."""
    for case in cases:
        note(case.__name__)
        try:
            case()
        except Exception:  # pylint: disable=broad-except
            ok(False, case.__name__, traceback.format_exc())
            break
    done()


def until(condition, what, limit=DEADLINE, passing=(), pause=0.02):
    """Waits for a condition, and for `passing` errors to pass; the limit only ends a test that waits for what never comes."""
    start = time.monotonic()
    end = start + limit
    while True:
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        try:
            got = condition()
        except passing:
            got = None
        if got:
            return got
        if time.monotonic() > end:
            raise TimeoutError(f"waited {limit} s for: {what}")
        # A condition that runs a program would keep a core busy for the whole wait.
        ran_program = resource.getrusage(resource.RUSAGE_CHILDREN) != children
        time.sleep(max(pause, min((time.monotonic() - start) / 2, 1)) if ran_program else pause)


def path_of(test):
    """The file of an integration test, or None."""
    return next((path for path in Path(ROOT).glob(f"test/t/*/{test}") if path.is_file()), None)


def link_or_copy(source, target):
    """Copies a directory, with hard links if both are on one file system."""
    linkable = os.stat(source).st_dev == os.stat(os.path.dirname(target)).st_dev
    subprocess.run(["cp", "-al" if linkable else "-a", source, target], check=True)


class Throwaway:
    """A server in a folder of this name, both gone when the test ends; with `primary` a standby of that one."""

    def __init__(self, name, *settings, primary=None):
        self.dir = os.path.join(os.environ.get("QL3_TMP", f"{ROOT}/build/t"), name)
        os.makedirs(os.path.dirname(self.dir), exist_ok=True)
        owner = os.getpid()
        atexit.register(lambda: self.stop() if os.getpid() == owner else None)
        what = ["standby", self.dir, primary.dir] if primary else ["start", self.dir]
        said = subprocess.run([THROWAWAY, *what, *sql_coverage.SETTINGS, *settings], env={**os.environ, "QL3_TEMPLATE": next(_templates)},
                              check=True, stdout=subprocess.PIPE, text=True).stdout
        words = dict(re.findall(r"(PG[A-Z]+)=(\S+)", said))
        self.host, self.port, self.data = words["PGHOST"], words["PGPORT"], words["PGDATA"]
        # Elsewhere than `dir` where the server's user cannot come there.
        self.log = os.path.join(os.path.dirname(self.data), "log")

    @functools.cached_property
    def programs(self):
        """The server's user can reach this copy of the programs, wherever the source tree is."""
        return Path(Path(self.data, "postmaster.opts").read_text().partition(' "')[0]).parent

    def restart(self, how="fast"):
        subprocess.run([THROWAWAY, "restart", self.dir, how], check=True)

    def stop(self):
        if hasattr(self, "host"):
            sql_coverage.collect(self)
        subprocess.run([THROWAWAY, "stop", self.dir], check=False)
