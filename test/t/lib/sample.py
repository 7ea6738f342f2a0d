"""SAMPLE seeds the choice of the cells that CI runs. As a script, this prints it."""

import os
import subprocess

from tap import ROOT


def sample_of_commit():
    """The commit's Test-sample trailer, or else its author's time, which a rebase and an amendment keep."""
    if not os.path.exists(f"{ROOT}/.git"):
        return "0"
    shown = subprocess.run(["git", "-C", ROOT, "log", "-1", "--no-merges", "--format=%(trailers:key=Test-sample,valueonly) %at"],
                           capture_output=True, text=True, check=False).stdout
    return (shown.split() or ["0"])[0]


SAMPLE = os.environ.get("QL3_SAMPLE") or sample_of_commit()

if __name__ == "__main__":
    print(SAMPLE)
