"""Which releases a run tests."""

import functools
import os
import random
import subprocess
import sys
from pathlib import Path

from tap import EXTENDED, ROOT, SAMPLE, note

HERE = Path(__file__).parent


def exists(name):
    return not subprocess.run(["git", "-C", ROOT, "cat-file", "-e", name], capture_output=True, check=False).returncode


def listed_commits():
    return [line for line in (HERE / "commits").read_text().splitlines() if line and not line.startswith("#")]


def released_commits():
    """The latest release, or all in an extended run. QL3_RELEASES selects others."""
    listed = listed_commits()
    for commit in listed:
        if not exists(commit):
            print(f"1..0 # SKIP release {commit} is not in this checkout's history: run git fetch --unshallow --tags")
            sys.exit(0)
    return os.environ.get("QL3_RELEASES", "").split() or (listed if EXTENDED else listed[-1:])


@functools.cache
def releases_with_cli():
    """A CLI takes minutes to build, so a run has only the latest release's, and in its extended form that of a sampled one.

    QL3_STRESS=full selects all, and QL3_RELEASES any.
    """
    commits = [commit for commit in released_commits() if has_fleet(commit)]
    if os.environ.get("QL3_STRESS") == "full" or os.environ.get("QL3_RELEASES") or not EXTENDED:
        return commits
    return [random.Random(SAMPLE).choice(commits[:-1]), commits[-1]]


def lacks_cli(commit):
    """Why a case that needs this release's CLI does not apply to this run, or None."""
    return None if commit in releases_with_cli() else f"it needs the CLI of {commit}, which QL3_RELEASES={commit} selects"


def with_cli(commit, *cases):
    """These cases, unless they do not apply."""
    if obstacle := lacks_cli(commit):
        note(f"{', '.join(case.__name__ for case in cases)} does not apply: {obstacle}")
    return () if obstacle else cases


def has_fleet(commit):
    """Whether the release has ql3 run and ql3 watch, which keep state outside the extension."""
    return exists(f"{commit}:src/cli/run")
