"""What the tests of ql3 web over HTTP and in a browser share: staged payments, and a walk along every link."""

import html
import re
import urllib.parse
import uuid


def pay(ask, request, item="card", outcome="unknown", observe_after="1 s", action="charge", permit=True):
    """One call through the three SQL functions. Without an outcome, it stays in flight. Returns the attempt."""
    token, its_permit = str(uuid.uuid4()), str(uuid.uuid4())
    ask("SELECT ql3.ql3_dispatch_claim(%s, %s, %s, '{}', 'billing', %s, %s)", request, item, action, token, observe_after)
    if permit:
        ask("SELECT ql3.ql3_dispatch_permit(%s, %s, 'billing', %s, %s)", request, item, token, its_permit)
    if outcome:
        ask("SELECT ql3.ql3_dispatch_settle(%s, %s, 'billing', %s, %s, NULL, %s)", request, item, token, outcome, its_permit if permit else None)
    return ask("SELECT attempt::text FROM ql3.ql3_dispatch_observe(%s, %s)", request, item)[0][0]


def links_in(page):
    """Without the leading dot, and without the style sheet."""
    return [html.unescape(link).removeprefix(".") for link in re.findall(r'<a [^>]*href="([^"#]+)"', page)]


def follow_every_link(fetch, examples=3):
    """`fetch` returns the status and the text of a path. Returns the faults, and the screens that were reached.

    Of the links that differ only in a job or an attempt, a few stand for all."""
    pending, seen, shapes, faults = [("/", "/")], {"/"}, {}, []
    while pending:
        source, path = pending.pop()
        status, page = fetch(path)
        is_filtered = "?" in path and "page=" not in path
        if status != 200:
            faults.append(f"{path}, from {source}: status {status}")
        elif is_filtered and re.search("No listed job matches|No open attempt matches", page):
            faults.append(f"{path}, from {source}: it lists nothing")
        for link in links_in(page):
            url = urllib.parse.urlsplit(link)
            shape = (url.path, tuple(sorted((name, value) for name, value in urllib.parse.parse_qsl(url.query) if name not in ("id", "attempt"))))
            if link not in seen and shapes.get(shape, 0) < examples:
                shapes[shape] = shapes.get(shape, 0) + 1
                seen.add(link)
                pending.append((path, link))
    return faults, {path for path, _ in shapes}
