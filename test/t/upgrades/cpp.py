"""Compiles programs against an installed libql3."""

import os
import shlex
import shutil
import subprocess

CXX = shlex.split(os.environ.get("CXX", "g++"))


def compile_object(source, target, *flags):
    """ccache does not cache a command that also links. Relative paths let it reuse the object in another scratch directory."""
    folder = os.path.dirname(target)
    subprocess.run([*filter(None, [shutil.which("ccache")]), *CXX, "-std=c++23", "-Wall", "-Wextra", "-Werror", *flags,
                    "-c", source, "-o", target], cwd=folder, env=os.environ | {"CCACHE_BASEDIR": folder}, check=True)
    return target
