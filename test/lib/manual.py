"""Scripts that the manual tells its reader to write."""
from pathlib import Path

from tap import ROOT


def write_script(page, name, folder):
    """Writes the page's script of that name, unchanged, and returns its path."""
    path = Path(folder, name)
    path.write_text(Path(ROOT, page).read_text().split(f"cat >{name} <<'END'\n")[1].split("\nEND\n")[0] + "\n")
    path.chmod(0o755)
    return path


def blocks_of(page, test):
    """The page's shell blocks that are left to this test."""
    return [part.partition("```")[0] for part in Path(ROOT, page).read_text().split(f"```sh elsewhere={test}\n")[1:]]


def start_of(pid):
    """The column `started` of the manual's job probe."""
    return int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19])
