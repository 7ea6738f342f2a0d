"""Programs for the private server of ql3 watch, with an initdb that copies a cached cluster."""

import functools
import os
import shlex
import subprocess
import tempfile
from pathlib import Path

from tap import ROOT
from wrapped import SCRATCH

OPTIONS = "--no-sync --no-locale --encoding=UTF8 --wal-segsize=1 --username=postgres --auth=trust --pgdata"
# If ql3 passes other options, the template does not fit.
INITDB = """#!/bin/sh
for data; do :; done
[ "$*" = "{options} $data" ] || exec {real} "$@"
exec tar -x -f {archive} -C "$data"
"""


def template_archive(initdb):
    version = f"{initdb.stat().st_mtime:.0f} {initdb.stat().st_size}"
    archive = Path(subprocess.check_output([f"{ROOT}/test/tools/cache", "private-cluster", version, OPTIONS], text=True).strip())
    if not archive.exists():
        with tempfile.TemporaryDirectory(dir=SCRATCH) as folder:
            os.chmod(folder, 0o777)
            subprocess.run([initdb, *OPTIONS.split(), "data"], cwd=folder, env={"TZ": "GMT"}, stdout=subprocess.DEVNULL, check=True,
                           user="nobody" if os.geteuid() == 0 else None)
            partial = Path(f"{archive}.{Path(folder).name}")
            subprocess.run(["tar", "-c", "-f", partial, "-C", f"{folder}/data", "."], check=True)
        partial.chmod(0o644)
        partial.rename(archive)
    return archive


@functools.cache
def private_programs(programs):
    """The value for QL3_POSTGRES_BIN. Benchmarks and tests without QL3_TEMPLATE get the real initdb."""
    if not os.environ.get("QL3_TEMPLATE"):
        return programs
    folder, real = Path(tempfile.mkdtemp(dir=SCRATCH)), programs / "initdb"
    (folder / "postgres").symlink_to(programs / "postgres")
    script = INITDB.format(options=OPTIONS, real=shlex.quote(str(real)), archive=shlex.quote(str(template_archive(real))))
    (folder / "initdb").write_text(script)
    for path in (folder, folder / "initdb"):
        path.chmod(0o755)
    return folder
