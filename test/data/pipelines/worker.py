"""A worker that runs $JOB, and dies at a stop signal. A file named exit or crash ends it too."""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

if "deaf" in sys.argv:
    signal.signal(signal.SIGTERM, lambda *_: None)
job = subprocess.Popen(["bash", "-c", os.environ["JOB"]], start_new_session="detached" in sys.argv,
                       stdin=subprocess.PIPE if "feeds" in sys.argv else None)
if job.stdin:
    job.stdin.write(b"row\n" * 10000)
    job.stdin.flush()
    Path("fed").touch()
try:
    while not Path("exit").exists():
        if Path("crash").exists():
            os.kill(os.getpid(), signal.SIGKILL)
        time.sleep(0.1)
except KeyboardInterrupt:
    job.kill()  # as subprocess.run() does
os._exit(1)
