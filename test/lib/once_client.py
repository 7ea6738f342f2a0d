#!/usr/bin/env -S python3 -B
"""The small program around Python's once() that clients/README.md describes; DRIVER is psycopg or psycopg2."""

import functools
import importlib
import json
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../clients/python"))
from ql3 import Found, NotSent, Result, once  # noqa: E402


class Declared(Exception):
    pass


def decline():
    raise Declared("declined")


def act(connect, request, item, command):
    with open(os.environ["LEDGER"], "ab", buffering=0) as ledger:
        ledger.write(f"{request} {item}\n".encode())
    if os.environ.get("NESTED"):
        once(connect, request=f"{request}-receipt", item=item, action="test", run=decline, failed_on=(Declared,))
    code = subprocess.run(command, check=False).returncode
    if code:
        raise {3: Declared, 5: NotSent}.get(code, RuntimeError)(f"ended with {code}")
    return json.loads(os.environ.get("RESULT", '"ended with 0"'))


def check(request):
    code = subprocess.run([os.environ["CHECK"]], env=os.environ | {"QL3_REQUEST_UID": request}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                          check=False).returncode
    if code > 1:
        raise RuntimeError(f"the check ended with {code}")
    return Found("found") if code == 0 else None


def main(request, item, *command):
    if os.environ.get("POOL"):
        connect = importlib.import_module("psycopg2.pool").ThreadedConnectionPool(0, 2, os.environ["DATABASE"])
        connect.minconn = 1  # Keep a connection, but do not open it here, where the server may be down.
    else:
        connect = functools.partial(importlib.import_module(os.environ.get("DRIVER", "psycopg")).connect, os.environ["DATABASE"])
    for each in (line.strip() for line in sys.stdin) if request == "-" else [request]:
        call(connect, each, item, command)


def call(connect, request, item, command):
    limits = {name.lower(): float(os.environ[name]) for name in ("OBSERVE_AFTER", "DEADLINE") if name in os.environ}
    try:
        result = once(connect, request=request, item=item, action="test", run=lambda: act(connect, request, item, command),
                      failed_on=(Declared,), raises=False, check=functools.partial(check, request) if "CHECK" in os.environ else None, **limits)
    except Declared as error:
        outcome = "unknown" if hasattr(error, "__notes__") else "failed"
        result = Result(outcome, outcome, str(error))
    except NotSent as error:
        result = Result("not_sent", "not_sent", str(error))
    except RuntimeError as error:
        result = Result("unknown", "unknown", str(error))
    print(json.dumps({"result": result.word, "outcome": result.outcome, "detail": result.detail, "value": result.value}), flush=True)


main(*sys.argv[1:])
