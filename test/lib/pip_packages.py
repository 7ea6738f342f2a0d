"""Installs packages that a test needs into build/tools, once."""

import os
import pathlib
import subprocess
import sys

from tap import DEADLINE, ROOT

# A directory of libraries that test/t/clients/once_versions has installed in place of the pinned ones.
OTHER_VERSIONS = os.environ.get("ONCE_LIBRARIES")


def install(name, *requirements):
    """Returns the directory to put on the path. A failed installation fails the test."""
    target = pathlib.Path(ROOT, "build/tools", name)
    # pip compiles the modules. Tests write no bytecode, and would otherwise compile them at every import.
    subprocess.run([f"{ROOT}/test/tools/cached", target, " ".join((sys.implementation.cache_tag, *requirements)),
                    sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check",
                    "--root-user-action", "ignore", "--target", target, *requirements],
                   check=True, stdout=sys.stderr, timeout=2 * DEADLINE)
    return str(target)


def application_libraries():
    """The directory of the libraries that the Python client supports."""
    return OTHER_VERSIONS or install(
        "once-libraries", "psycopg[binary]==3.3.11", "psycopg-pool==3.3.4", "sqlalchemy[asyncio]==2.1.11", "asyncpg==0.32.0",
        "django==6.1.4", "starlette==1.11.2", "pydantic==2.14.4")


def use_application_libraries():
    sys.path[:0] = [f"{ROOT}/clients/python", application_libraries()]
