"""Go programs for tests."""

import os
import subprocess

from tap import ROOT

PLACE = f"{ROOT}/build/go"
CACHE = subprocess.check_output([f"{ROOT}/test/tools/cache", "go-build"], text=True).strip()
# As in test/tools/install-queues, so that the standard library and pgx are compiled only once.
ENVIRONMENT = {**os.environ, "GOCACHE": CACHE, "GOFLAGS": "-p=1 -trimpath", "GOTOOLCHAIN": "local", "CGO_ENABLED": "0"}


def go(module, *words, **environment):
    """The ended command in that folder of the tree."""
    return subprocess.run(["go", *words], cwd=f"{ROOT}/{module}", env={**ENVIRONMENT, **environment}, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)


def build(module, *programs):
    """The paths of the module's programs, named by their folders. go vet must like the whole module."""
    for words in (("vet", "./..."), ("build", "-o", f"{PLACE}/", *(f"./{program}" for program in programs))):
        done = go(module, *words)
        if done.returncode:
            raise RuntimeError(f"go {words}: {done.stdout}")
    return [f"{PLACE}/{os.path.basename(program)}" for program in programs]
