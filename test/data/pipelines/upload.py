"""upload.py [MODE [FILE]]: a mock uploader, which renames the file "part" to "stored" at the end of its input."""

import os
import signal
import sys
import time

mode = "".join(sys.argv[1:2])


def store(*_):
    time.sleep(0.1 if mode == "slow" else 0)  # the network
    os.rename("part", "stored")
    os._exit(0)


signal.signal(signal.SIGTERM, {"handles": lambda *_: None, "ignores": signal.SIG_IGN, "stores": store}.get(mode, signal.SIG_DFL))
source = os.open(sys.argv[2], os.O_RDONLY) if sys.argv[2:] else 0
with open("part", "wb", 0) as part:
    while part.write(os.read(source, 65536)):
        pass
store()
