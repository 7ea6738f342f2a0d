"""A worker that logs, and needs 2 s to finish after a stop signal. Marker files tell how it ended."""

import signal
import time
from pathlib import Path

stops = []
for number in (signal.SIGTERM, signal.SIGINT):
    signal.signal(number, lambda *_: stops.append(time.monotonic()))
Path("ready").touch()
try:
    while not stops or time.monotonic() < stops[0] + 2:
        print('{"msg":"working"}', flush=True)
        time.sleep(0.2)
    print('{"msg":"last line"}', flush=True)
    Path("done").touch()
except OSError:
    Path("failed").touch()
