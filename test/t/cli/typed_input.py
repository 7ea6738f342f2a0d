"""Shared by the input_* tests: runs the CLI in an environment that selects no outside database."""

import subprocess
import sys
from pathlib import Path

from program import PROGRAM, Stage
from tap import DEADLINE, main, ok

PASSWORD = "hunter2"


class InputStage(Stage):
    def cli(self, *words, prefix=(), **variables):
        """PGHOST is a directory without a socket. A variable given as None is unset."""
        environment = {name: value for name, value in self.environment.items() if name not in ("QL3_DSN", "DATABASE_URL")}
        environment.update({"HOME": self.files, "PGHOST": self.files, **variables})
        return subprocess.run([*prefix, PROGRAM, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              env={name: value for name, value in environment.items() if value is not None},
                              check=False, timeout=DEADLINE)

    def script(self, name, text):
        path = Path(self.file(name))
        path.write_bytes(text.encode())
        path.chmod(0o755)
        return str(path)


def expect(run, code, text, name):
    """Checks the exit code and a part of the output, which must not contain the password."""
    output = run.stdout + run.stderr
    ok(run.returncode == code and text in output and PASSWORD not in output, name,
       f"wanted exit {code} and {text!r}, got exit {run.returncode}:\n{output}")


def run_selected(*cases):
    """Runs the cases named on the command line, or all of them."""
    by_name = {case.__name__: case for case in cases}
    main(*(by_name[name] for name in sys.argv[1:] or by_name))
