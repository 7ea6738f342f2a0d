"""A faulty network in front of a test server."""

import contextlib
import subprocess

from tap import HERE, note


@contextlib.contextmanager
def faulty_network(stage, seed):
    """Yields a connection string whose statements are cut, delayed and duplicated at random."""
    with subprocess.Popen([f"{HERE}/mischief_proxy.py", f"{stage.host}/.s.PGSQL.{stage.port}", str(seed)],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as proxy:
        try:
            yield f"host=127.0.0.1 port={int(proxy.stdout.readline())} user=supervisor dbname=postgres"
        finally:
            proxy.terminate()
            note(f"seed {seed}, network: {proxy.stdout.read().strip()}")
