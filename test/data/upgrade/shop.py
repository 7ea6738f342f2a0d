"""A long-lived caller for test/t/upgrades/upgrade_load, which says what it takes and prints. With a third argument, it uses ql3 dispatch."""
import os
import subprocess
import sys
import threading

from ql3 import once

if sys.argv[1] == "--without-psycopg":
    sys.modules["psycopg"] = None
    del sys.argv[1]
url, provider, *program = sys.argv[1:]


def by_client(order):
    try:
        return once(url, request=order, item="card", action="charge", run=lambda: subprocess.check_output([provider, order], text=True),
                    raises=False).status
    except Exception as error:
        return type(error).__name__


def by_program(order):
    status = subprocess.call([*program, "--log-level", "warning", "dispatch", "--dsn", url, "--request", order, "--item", "card", "--action", "charge", "--", provider, order],
                             stdin=subprocess.DEVNULL)
    return f"exit_{status}" if status else "done"


def pay(order):
    os.write(1, f"{order} {(by_program if program else by_client)(order)}\n".encode())


for line in sys.stdin:
    threading.Thread(target=pay, args=(line.strip(),), daemon=True).start()
