"""Runs the blocks of a page of docs/, in a database of its own, and compares what they print with what the page shows.

A block's info string says how:

  sql, sh          Must run without an error. A `text` block directly under it is its output.
  console          Commands after "$ ", each followed by its output; see transcript.py.
  error            An sql block must fail with the message shown. The commands of a console block may fail.
  given=NAME       Before a console block, the function NAME of the page's scene brings its situation about, and waits for it.
  elsewhere=NAME   The block is run by the integration test NAME.

test/docs/PAGE.sql and PAGE.sh come first: what the page says that the reader has. PAGE.bash is the scene of its console blocks.
With --write, what is printed now is put into the page. Times, UUIDs, PIDs and the widths of columns are not compared.
"""

import os
import re
import shlex
import shutil
import subprocess
import sys

from stress import ROOT, ok, run
from tap import DEADLINE, path_of
from transcript import Shell, TranscriptError, compared, replay

DOCS = os.path.join(ROOT, "docs")
SETUP = os.path.join(ROOT, "test/docs")
PROGRAM = os.environ.get("QL3_BIN", os.path.join(ROOT, "build/bin/ql3"))
WORK = os.path.join(os.environ.get("QL3_TMP", "/tmp"), "docs")
WRITE = "--write" in sys.argv

FENCE = re.compile(r"^(?P<indent> *)```(?P<info>[^`\n]*)\n(?P<body>.*?)^ *```$", re.M | re.S)


class Page:
    """One psql for the whole page, so that \\gset and settings live from block to block; sh blocks share a directory."""

    def __init__(self, server, name):
        self.name, self.shell = name, None
        database = "docs_" + re.sub(r"\W", "_", name)
        run(server.connect(), f"CREATE DATABASE {database}")
        self.directory = os.path.join(WORK, name)
        shutil.rmtree(self.directory, ignore_errors=True)
        os.makedirs(os.path.join(self.directory, "bin"))
        os.symlink(PROGRAM, os.path.join(self.directory, "bin/ql3"))
        os.symlink(os.path.join(ROOT, "examples"), os.path.join(self.directory, "examples"))
        address = server.address
        self.environment = dict(
            os.environ, PATH=f"{self.directory}/bin:{os.environ['PATH']}", PGDATABASE=database, PGHOST=address["host"],
            PGPORT=str(address["port"]), PGUSER=address["user"], PGTZ="UTC", PGOPTIONS="-c client_min_messages=warning")
        # The pages' commands must not reach the database of whoever runs them.
        for variable in ("QL3_DSN", "DATABASE_URL"):
            self.environment.pop(variable, None)
        self.psql = subprocess.Popen(["psql", "-X", "-q", "-P", "null=(null)"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                     stderr=subprocess.STDOUT, text=True, env=self.environment, cwd=self.directory)

    def sql(self, body):
        self.psql.stdin.write(body + "\n\\echo --end of block--\n")
        self.psql.stdin.flush()
        lines = []
        for line in self.psql.stdout:
            if line.rstrip("\n") == "--end of block--":
                break
            lines.append(re.sub(r"^psql:<stdin>:\d+: ", "", line))
        text = "".join(lines)
        return not re.search(r"^(ERROR|FATAL|invalid command|no rows returned)", text, re.M), text

    def sh(self, body):
        ended = subprocess.run(["sh", "-eu", "-c", body], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, env=self.environment, cwd=self.directory,
                               timeout=DEADLINE, check=False)
        return ended.returncode == 0, ended.stdout

    def console(self, body, words):
        if self.shell is None:
            self.shell = Shell(self.directory, dict(self.environment, SCENES=SETUP, ROOT=ROOT))
            for scene in (f"{SETUP}/common.bash", f"{SETUP}/{self.name}.bash"):
                if os.path.exists(scene):
                    self.shell.arrange(f". {shlex.quote(scene)}")
        for function in values_of("given", words):
            self.shell.arrange(function)
        return replay(self.shell, body, "error" in words)

    def end(self):
        if self.shell:
            self.shell.end()
        self.psql.stdin.close()
        self.psql.wait(DEADLINE)


def setup(page, name):
    for language, act in (("sql", page.sql), ("sh", page.sh)):
        path = os.path.join(SETUP, f"{name}.{language}")
        if os.path.exists(path):
            with open(path, encoding="utf-8") as file:
                good, said = act(file.read())
            ok(good, f"{name}: what the reader has ({language})", said)


def output_under(text, block):
    """The text block directly under `block`: nothing but blank lines in between."""
    under = FENCE.search(text, block.end())
    if under and under["info"].strip() == "text" and not text[block.end():under.start()].strip():
        return under
    return None


def check_block(page, text, block, title):
    """Runs a block. Returns the block that shows its output, and what that should show, if the two differ."""
    language, *words = block["info"].split()
    if language == "console":
        current = page.console(block["body"], words)
        under, is_current = block, current == block["body"]
    else:
        good, said = (page.sql if language == "sql" else page.sh)(block["body"])
        ok(good != ("error" in words), title, said)
        under = output_under(text, block)
        if under is None:
            if "error" in words:
                ok(False, f"{title}: an error is shown", "there is no text block under it")
            return None
        current = "".join(line.rstrip() + "\n" for line in said.strip("\n").splitlines())
        is_current = compared(said) == compared(under["body"])
    ok(is_current or WRITE, f"{title}: prints what is shown (make pages updates it)", current)
    return None if is_current else (under, current)


def values_of(key, words):
    return [word.partition("=")[2] for word in words if word.startswith(key + "=")]


def run_page(server, name):
    path = os.path.join(DOCS, name + ".md")
    with open(path, encoding="utf-8") as file:
        text = file.read()
    blocks = [b for b in FENCE.finditer(text) if b["info"].split()[:1] in (["sql"], ["sh"], ["console"])]
    page = None
    changes = []
    try:
        for number, block in enumerate(blocks, 1):
            title = f"{name} {number}: {block['body'].strip().splitlines()[0][:70]}"
            if elsewhere := values_of("elsewhere", block["info"].split()):
                ok(mentions(elsewhere[0], name), f"{title} (by t/{elsewhere[0]})", "that test does not name the page")
                continue
            if page is None:
                page = Page(server, name)
                setup(page, name)
            if change := check_block(page, text, block, title):
                changes.append(change)
    except TranscriptError as error:
        ok(False, title, error)
    finally:
        if page:
            page.end()
    if WRITE and changes:
        for under, current in reversed(changes):
            text = text[:under.start("body")] + current + text[under.end("body"):]
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)


def needs_queue(name):
    """The samples of parts 1 to 3 come from a real pg-boss, which `make check` does not install."""
    return name[0] in "123" and os.path.exists(os.path.join(SETUP, name + ".bash"))


def mentions(test, name):
    path = path_of(test)
    if not path:
        return False
    with open(path, encoding="utf-8", errors="replace") as file:
        return f"docs/{name}" in file.read()


def pages():
    wanted = [w for w in sys.argv[1:] if not w.startswith("-")]
    found = []
    for directory, _, files in os.walk(DOCS):
        found += [os.path.relpath(os.path.join(directory, f), DOCS)[:-3] for f in files if f.endswith(".md")]
    return wanted or sorted(found)
