"""The files that predate the project's lint checks. As a script, prints what is wrong with their list."""

import subprocess
from collections import Counter
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent.parent
COMMIT = "27dd514"


def entries():
    """Each file's path today, and its path in COMMIT."""
    lines = (ROOT / "test/checkers/exempt.txt").read_text().splitlines()
    return [(line.split()[0], line.split()[-1]) for line in lines if line and not line.startswith("#")]


def exempt_files():
    return {path for path, _ in entries()}


def released_files():
    """None in an archive or a shallow clone."""
    listing = subprocess.run(["git", "-C", ROOT, "ls-tree", "-r", "--name-only", COMMIT],
                             capture_output=True, text=True, check=False) if (ROOT / ".git").exists() else None
    return set(listing.stdout.splitlines()) if listing and listing.returncode == 0 else None


def problems():
    released = released_files()
    uses = Counter(origin for _, origin in entries())
    for path, origin in entries():
        if not (ROOT / path).is_file():
            yield f"{path} does not exist: remove its line, or write the new path before the original one"
        elif released is not None and origin not in released:
            yield f"{origin} is not a file of {COMMIT}"
        elif uses[origin] > 1 or (path != origin and (ROOT / origin).exists()):
            yield f"{path} is a copy of {origin}, not the same file"


if __name__ == "__main__":
    for problem in problems():
        print(problem)
