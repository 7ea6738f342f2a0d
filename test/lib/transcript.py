"""Replays a console block of the manual: commands after "$ ", each followed by what it prints.

A line "..." stands for any number of lines. A command may fail only in a block that is marked `error`.
The machine's own names are replaced with those that the manual uses, so the samples are the same everywhere. Log lines lose their times.
"""

import difflib
import os
import re
import select
import signal
import socket
import subprocess
import time

from tap import DEADLINE

ELISION = "..."
VOLATILE = (
    (re.compile(r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d(:\d\d(\.\d+)?)?( ?UTC|[+-]\d\d(:\d\d)?|Z)?"), "<time>"),
    (re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}"), "<uuid>"),
    (re.compile(r"\b[0-9a-f]{16}\b"), "<random>"),
    (re.compile(r"(\bPID |\bweb-1:|\bpgboss:)[\w:.-]*\w"), r"\1<pid>"),
    (re.compile(r"-?\d\d:\d\d(:\d\d(\.\d+)?)?( UTC)?"), "<length>"),
    # A time that ql3 doctor promises is no measurement, so it is compared.
    (re.compile(r"(?<=recovered within about )[^;]*"), lambda promise: promise[0].replace(" ", "_")),
    (re.compile(r"\b(\d+(\.\d+)? (ms|s|min|h|d)\b ?)+"), "<about> "),
    (re.compile(r"\b(\d{16,}|\d{10}(\.\d+)?)\b"), "<number>"),
    (re.compile(r"-{2,}"), "--"),
    (re.compile(r"[ \t]+"), " "),
)
# These commands change nothing, so they are repeated while the workers are still on their way to the state that is shown.
LOOKS = re.compile(r"(ql3 (status|doctor|explain)|cat|grep)\b[^>]*$")
SECONDS_TO_SETTLE = 30
# Left out: what ql3 says only on a slow machine, a log line that races with the dispatched program's output, and the shell's own reports.
NOISE = re.compile(r"^(.* info (.*; retrying|index(:| on ).*|the program runs as process .*)|bash: line \d+: +\d+ (Killed|Terminated).*)\n", re.M)


class TranscriptError(Exception):
    pass


def compared(text):
    lines = []
    for line in text.splitlines():
        for pattern, word in VOLATILE:
            line = pattern.sub(word, line)
        line = line.strip()
        if line:
            lines.append(line)
    return lines


class Shell:
    """The reader's terminal. Variables and background jobs last from block to block."""

    END = "--end of command--"

    def __init__(self, directory, environment):
        self.process = subprocess.Popen(["bash", "--noprofile", "--norc"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.DEVNULL, cwd=directory, env=environment, start_new_session=True)
        host, port = re.escape(environment["PGHOST"]), environment["PGPORT"]
        self.names = ((r"(?m)^\d{4}-\S+ (?=info|warning|error)", ""), (rf"{host} port {port}", "db port 5432"), (host, "db"),
                      (rf"\b{environment['PGDATABASE']}\b", "shop"), (re.escape(directory), "/srv/shop"),
                      (rf"(?<![\w-]){re.escape(socket.gethostname())}(?![\w-])", "web-1"))
        self.status = 0
        self.is_stale = False

    def type(self, command):
        """Returns the lines that the command prints."""
        script = f"(exit {self.status}); {{ {command}\n}} </dev/null 2>&1; printf -- '{self.END} %s\\n' $?\n"
        self.process.stdin.write(script.encode())
        self.process.stdin.flush()
        said = b""
        while not (end := re.search(rf"{self.END} (\d+)\n".encode(), said)):
            if not select.select([self.process.stdout], [], [], DEADLINE)[0] or not (more := os.read(self.process.stdout.fileno(), 65536)):
                raise TranscriptError(f"this command did not end: {command}\n{said.decode()}")
            said += more
        self.status = int(end[1])
        text = NOISE.sub("", said[:end.start()].decode())
        for pattern, name in self.names:
            text = re.sub(pattern, name, text)
        return [line.rstrip() for line in text.rstrip().splitlines()]

    def arrange(self, command):
        said = self.type(command)
        if self.status:
            raise TranscriptError("\n".join([f"the scene failed: {command}", *said]))

    def end(self):
        # A wrapper takes its worker with it.
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.communicate(timeout=DEADLINE)


def passages(shown):
    return [list(filter(None, part.split("\n"))) for part in re.split(rf"(?m)^{re.escape(ELISION)}$", "\n".join(shown))]


def agrees(shown, said):
    pattern = r"(?:.*\n)*".join("".join(re.escape(line) + "\n" for line in compared("\n".join(part))) for part in passages(shown))
    return re.fullmatch(pattern, "".join(line + "\n" for line in compared("\n".join(said))))


def refreshed(shown, said):
    """The output, with the same parts left out. Each passage runs between the lines that most resemble its former first and last."""
    def nearest(line, start):
        return max(range(start, len(said)), default=len(said),
                   key=lambda at: difflib.SequenceMatcher(None, compared(line), compared(said[at])).ratio()
                   + difflib.SequenceMatcher(None, line, said[at]).ratio())

    parts, lines, end = passages(shown), [], 0
    for number, part in enumerate(parts):
        if number:
            lines.append(ELISION)
        if part or len(parts) == 1:
            start = nearest(part[0], end) if number else 0
            end = len(said) if number == len(parts) - 1 else nearest(part[-1], start) + 1
            lines += said[start:end]
    return lines


def replay(shell, body, may_fail):
    """Returns the block as it should be. That is `body` itself if only volatile parts differ."""
    lines = []
    for step in re.split(r"(?m)^\$ ", body)[1:]:
        command, output = re.fullmatch(r"((?:.*\\\n)*.*)\n((?s:.*))", step).groups()
        shown, said = output.splitlines(), shell.type(command)
        # After one stale sample, the others of its page get less time, so that a changed message is reported soon.
        limit = time.monotonic() + (2 if shell.is_stale else SECONDS_TO_SETTLE)
        while not agrees(shown, said) and shown and LOOKS.match(command) and time.monotonic() < limit:
            time.sleep(1)
            said = shell.type(command)
        if shell.status and not may_fail:
            raise TranscriptError("\n".join([f"this command exited with status {shell.status}: {command}", *said]))
        is_current = agrees(shown, said)
        shell.is_stale |= not is_current
        lines += [f"$ {command}", *(shown if is_current else refreshed(shown, said))]
    return "".join(line + "\n" for line in lines)
