"""One ordinary use of each command, and of each client."""

import dataclasses
import functools
import re
import subprocess
import sys
from collections.abc import Callable

from costs.meter import PROGRAM, ROOT
from costs.sites import OPTIONS, Site
from golang import build
from incident import Visitor
from typescript import BUILT, build_client

Client = Callable[[], object]
REASON = ("--reason", "a benchmark")
CONFIRMED = (*REASON, "--yes")
OTHER_BENCHMARKS = {"bench": "it is a benchmark itself", "import": "it has a gap of its own"}


@dataclasses.dataclass
class Step:
    name: str
    prepare: Callable[[Site], Client]  # Only the client is measured.
    reads_all: str = ""  # why it may grow


def command(*words: str | Callable[[Site], str], codes: tuple[int, ...] = (0,)) -> Callable[[Site], Client]:
    """A word that is a function is called before the measurement."""
    def prepare(site: Site) -> Client:
        return functools.partial(site.ql3, *(word if isinstance(word, str) else word(site) for word in words), codes=codes)
    return prepare


def job(number: int) -> Callable[[Site], str]:
    return lambda site: str(site.sql(f"SELECT {site.id_of(str(number))}"))


def page(path: str) -> Callable[[Site], Client]:
    def visit(site: Site, link: str) -> None:
        with site.service("web", "--listen", "127.0.0.1:0") as web:
            status, text = Visitor(web.stdout.readline().strip() if web.stdout else "").send("GET", link)
        if status != 200:
            sys.exit(f"{link}: {text}")
    return lambda site: functools.partial(visit, site, path.format(job(1)(site)))


def once(program: Callable[[], list[str]], request: str) -> Callable[[Site], Client]:
    """The programs are those of the clients' shared tests."""
    return lambda site: functools.partial(site.meter.run, *program(), request, "card", "true", DATABASE=site.url,
                                          LEDGER=str(site.meter.folder / "ledger"))


@functools.cache
def go_program() -> list[str]:
    return list(build("clients/go", "internal/scenario"))


@functools.cache
def typescript_program() -> list[str]:
    build_client()
    return ["node", str(BUILT / "test/scenario.mjs")]


def halt(site: Site) -> str:
    return str(site.sql("SELECT halt FROM ql3.dispatch_halted"))


def system_identifier(site: Site) -> str:
    return str(site.sql("SELECT system_identifier FROM pg_control_system()"))


def queue_steps(setup: str) -> list[Step]:
    """The order matters, because a step leaves what the next one needs."""
    checks = (0, 1)
    return [Step(setup, command(setup, "--table", "jobs", *OPTIONS)),
            Step("run", command("run", "--presume-dead", "60s", "--", "true")),
            Step("doctor", command("doctor", codes=checks)),
            Step("status", command("status")),
            Step("status --check", command("status", "--check", codes=checks)),
            Step("top", command("top")),
            Step("workers", command("workers")),
            Step("explain", command("explain", "jobs", job(1), "--verbose")),
            *(Step(f"web {path.partition('?')[0]}", page(path)) for path in ("/", "/jobs", "/workers", "/job?kind=jobs&id={}", "/search?q={}")),
            Step("pause", command("pause", "jobs", *REASON)),
            Step("resume", command("resume", "jobs", *CONFIRMED)),
            Step("park", command("park", "jobs", job(2), *REASON)),
            Step("release", command("release", "jobs", job(2), *REASON)),
            Step("requeue", command("requeue", "jobs", job(3), "--force", *CONFIRMED)),
            Step("audit", command("audit"))]


def extension_steps() -> list[Step]:
    return [Step("ready", command("ready")),
            Step("supervise --once", command("supervise", "--probe", "jobs=process:", "--once", codes=(0, 1))),
            Step("dispatch", command("dispatch", "--request", "new", "--item", "card", "--action", "charge", "--", "true")),
            Step("once in Python", once(lambda: [sys.executable, str(ROOT / "test/lib/once_client.py")], "python")),
            Step("once in Go", once(go_program, "go")),
            Step("once in TypeScript", once(typescript_program, "typescript")),
            Step("explain dispatch", command("explain", "dispatch", "old-7")),
            Step("override", command("override", lambda site: site.pay("lost", "unknown"), "succeeded", "--state", "claimed", *CONFIRMED)),
            Step("release-dispatch", command("release-dispatch", lambda site: site.pay("declined", "failed") and "declined", *CONFIRMED)),
            Step("acknowledge-conflict", command("acknowledge-conflict", lambda site: site.pay("calm", "succeeded"), *CONFIRMED, codes=(1,))),
            Step("record", command("record", "found", "card", "succeeded", "--action", "charge", "--arguments", "{}", *CONFIRMED)),
            Step("web /dispatches", page("/dispatches")),
            Step("halt-dispatch", command("halt-dispatch", *REASON)),
            Step("unhalt-dispatch", command("unhalt-dispatch", halt, *CONFIRMED)),
            Step("confirm-promotion", command("confirm-promotion", "--system-identifier", system_identifier, "--timeline", "1",
                                              "--method", "drained", *CONFIRMED, codes=(0, 1))),
            Step("forget", command("forget", "none", *CONFIRMED)),
            Step("prune", command("prune", "--older-than", "30d"), "its last call reads the recovery states once"),
            Step("verify", command("verify", codes=(0, 1)), "it reads up to 100,000 rows of each table")]


def steps_of(with_extension: bool) -> list[Step]:
    detach = Step("detach", command("detach", "jobs", "--yes"))
    if not with_extension:
        return [*queue_steps("setup"), Step("watch --once", command("watch", "--once", "--yes", "--take-over", codes=(0, 1))), detach]
    shared = [dataclasses.replace(step, name=f"{step.name}, with the extension") for step in (*queue_steps("attach"), detach)]
    return [*shared[:-1], *extension_steps(), shared[-1]]


def unmeasured_commands() -> dict[str, str]:
    """So that a new command does not go unnoticed."""
    listed = re.findall(r"^  ([a-z][a-z-]+)  ", subprocess.check_output([PROGRAM, "--help"], text=True), re.M)
    measured = {re.split("[ ,]", step.name)[0] for step in (*steps_of(False), *steps_of(True))}
    return {name: OTHER_BENCHMARKS.get(name, "IT HAS NO STEP") for name in listed if name not in measured}
