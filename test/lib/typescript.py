"""Builds clients/typescript, and installs it for tests."""

import shutil
import subprocess
from pathlib import Path

from tap import ROOT

BUILT = Path(ROOT, "build/typescript")


def build_client():
    """Returns the path of the package."""
    subprocess.run([f"{ROOT}/packaging/build-typescript"], stdin=subprocess.DEVNULL, check=True)
    [tarball] = BUILT.glob("*.tgz")
    return tarball


def install_client(project, packages=BUILT / "node_modules"):
    """Creates the project's node_modules, with the client and links to the packages, which include pg."""
    build_client()
    modules = Path(project, "node_modules")
    shutil.copytree(BUILT / "dist", modules / "ql3-client/dist")
    shutil.copy(BUILT / "package.json", modules / "ql3-client")
    for package in packages.iterdir():
        (modules / package.name).symlink_to(package)
    return str(modules)
