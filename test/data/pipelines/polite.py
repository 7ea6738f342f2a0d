"""Writes half of its rows, and reports a success at SIGTERM."""

import signal
import sys
from pathlib import Path

signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
print("row\n" * 10000, end="", flush=True)
Path("fed").touch()
signal.pause()
