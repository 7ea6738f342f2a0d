#!/usr/bin/env python3
"""Posts to URL at most once for this item of this request, with the once() of clients/python.

    dispatch.py DSN REQUEST ITEM URL        exit codes as those of `ql3 dispatch`
"""
import json
import socket
import sys
import urllib.error
import urllib.request

import psycopg  # psycopg2 does as well
from ql3 import NotSent, once

EXITS = {"done": 0, "failed": 10, "busy": 11, "done_before": 12, "conflict": 13, "halted": 14, "unknown": 15, "not_sent": 16}
# See docs/4-at-most-once/dispatch.md#choosing-the-outcome.
TEMPORARY = {401, 403, 429}
REJECTED = {400, 402, 404, 405, 413, 415, 422}


class Refused(Exception):
    """The other side says that it did nothing."""


class NoRedirects(urllib.request.HTTPRedirectHandler):
    """The response to a second request says nothing about the first."""

    def redirect_request(self, *_):
        return None


def post(dsn, request, item, url):
    """Sends one request at most once. A second request needs its own item."""

    def send():
        body = json.dumps({"request": request, "item": item}).encode()
        try:
            with urllib.request.build_opener(NoRedirects).open(url, body, timeout=60) as answer:
                return f"HTTP {answer.status}"
        except urllib.error.HTTPError as error:
            if error.code in TEMPORARY:
                raise NotSent(f"HTTP {error.code}") from error
            if error.code in REJECTED:
                raise Refused(f"HTTP {error.code}") from error
            raise
        except urllib.error.URLError as error:
            if isinstance(error.reason, (ConnectionRefusedError, socket.gaierror)):
                raise NotSent(error.reason) from error
            raise

    return once(lambda: psycopg.connect(dsn), request=request, item=item, action="restart", arguments={"url": url},
                run=send, failed_on=(Refused,), raises=False)


def main(dsn, request, item, url):
    try:
        result = post(dsn, request, item, url)
        failed_before = result.status == "done_before" and not result.succeeded
        return "failed" if failed_before else result.status, result.detail
    except NotSent as error:
        return "not_sent", error
    except Refused as error:
        return "failed", error
    except OSError as error:
        return "unknown", error


if __name__ == "__main__":
    end, why = main(*sys.argv[1:])
    print(end, why or "")
    sys.exit(EXITS[end])
