"""A server whose clock is set from outside: libfaketime reads it from a file at every look."""

import atexit
import contextlib
import glob
import os
import shutil
import sys
import tempfile

# libfaketime shares its state among processes of any user there.
if not os.path.isdir("/dev/shm") or not os.stat("/dev/shm").st_mode & 0o002:
    print("1..0 # SKIP /dev/shm is not writable for everybody here: clocks cannot be faked")
    sys.exit(0)

LIBRARY = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0]
# The server's user reads it too: a tree under the home of root is closed to it.
_place = tempfile.mkdtemp(prefix="ql3.", dir="/tmp")
os.chmod(_place, 0o755)
atexit.register(lambda owner: shutil.rmtree(_place, ignore_errors=True) if os.getpid() == owner else None, os.getpid())


def set_clock(text):
    """Such as "-6h"; "+0" is the real time."""
    with open(f"{_place}/new", "w", encoding="ascii") as file:
        file.write(text + "\n")
    os.chmod(f"{_place}/new", 0o644)
    os.rename(f"{_place}/new", f"{_place}/offset")


@contextlib.contextmanager
def settable_clock():
    """A server that is started meanwhile has such a clock."""
    set_clock("+0")
    before = dict(os.environ)
    os.environ.update(LD_PRELOAD=LIBRARY, FAKETIME_TIMESTAMP_FILE=f"{_place}/offset", FAKETIME_NO_CACHE="1", FAKETIME_DONT_FAKE_MONOTONIC="1")
    yield
    os.environ.clear()
    os.environ.update(before)
