"""Installs the files of `make packages`, without asking any registry."""

import os
import subprocess
import sys
from pathlib import Path

from tap import ROOT

PACKAGES = Path(ROOT, "build/packages")
MACHINE = os.uname().machine


def run(*command, **options):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def only(pattern):
    found = list(PACKAGES.glob(pattern))
    assert len(found) == 1, f"{len(found)} files match {PACKAGES}/{pattern}; run \"make packages\""
    return found[0]


def unpack_tarball(folder):
    run("tar", "-xf", only(f"ql3-*-linux-{MACHINE}.tar.gz"), "-C", folder)
    return folder / "ql3"


def install_wheel(folder, wheel):
    run(sys.executable, "-m", "venv", "--without-pip", folder)
    run(sys.executable, "-m", "pip", "--python", folder / "bin/python", "install", "--quiet", "--no-index", wheel)
    return folder / "bin/ql3"


def install_npm(folder):
    folder.mkdir()
    (folder / "package.json").write_text("{}")
    cpu = {"x86_64": "x64", "aarch64": "arm64"}[MACHINE]
    run("npm", "install", "--offline", "--ignore-scripts", "--no-audit", "--cache", folder / "cache",
        only("ql3-[0-9]*.tgz"), only(f"ql3-linux-{cpu}-*.tgz"), cwd=folder)
    return folder / "node_modules/.bin/ql3"
