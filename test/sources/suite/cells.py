"""Finds the scenarios, selects cells and runs them. A cell is one scenario with one source in one mode."""

import argparse
import concurrent.futures
import contextlib
import functools
import importlib
import os
import random
import re
import time
import traceback
from dataclasses import dataclass
from pathlib import Path

import sql_coverage
import tap
from history import lacks_cli

from suite.release_cells import release_cells
from suite.site import MissingPrivilege, Server, Site
from suite.sources import SOURCES, Source

MODES = ("supervise", "watch", "no_watcher")
SCENARIOS = []
CELLS_PER_PART, TIMED_CELLS_PER_PART = 8, 3


@dataclass(frozen=True, eq=False)
class Scenario:
    name: str
    play: object
    unless: tuple
    ci: object
    extended: bool
    timed: bool


@dataclass(frozen=True)
class Cell:
    scenario: Scenario
    source: Source
    mode: str

    def __str__(self):
        return f"{self.scenario.name} {self.source.name} {self.mode}"

    @property
    def word(self):
        return f"{self.source.name}:{self.scenario.name}:{self.mode}"

    def obstacle(self):
        return next(filter(None, (rule(self.source, self.mode) for rule in self.scenario.unless)), None)


def needs_supervisor(_, mode):
    return "the scenario needs a supervisor, or does not depend on who recovers" if mode == "no_watcher" else None


def scenario(*unless, ci=None, no_watcher=False, extended=False, timed=False):
    """Declares a scenario, a function of a Site.

    Each of `unless` takes a source and a mode, and returns why that cell does not apply, if it does not.
    CI runs one cell of the scenario, with one of the kinds `ci` if that is given. With "all", it runs one for every source with a trigger.
    With `no_watcher`, it also runs in the mode in which the wrappers recover the queue, and CI prefers that mode.
    `extended` and `timed` have the meanings of those flags in test/README.md.
    """
    unless += () if no_watcher else (needs_supervisor,)

    def declare(play):
        SCENARIOS.append(Scenario(f"{play.__module__.rpartition('.')[2]}.{play.__name__}", play, unless, ci, extended, timed))
        return play
    return declare


def only(*names, because):
    """Limits a scenario to these kinds, or to this mode."""
    return lambda source, mode: None if source.name in names or mode in names else because


def only_tables(source, _):
    return None if source.is_table and source.has_trigger else "the preset does not use the options and holders of --table"


def needs_trigger(source, _):
    return None if source.has_trigger else "only a trigger sees the session that takes a job"


def needs_slots(source, _):
    return None if source.has_slots else "a worker runs one job at a time"


def in_old_releases(source, _):
    return "its preset is newer than the release that this starts from" if source.kind == "symfony_messenger" else None


def needs_cli(commit):
    return lambda _source, _mode: lacks_cli(commit)


def needs_failed_state(source, _):
    return None if source.can_fail else "ql3 cannot fail this source's jobs"


def cells_of(each):
    return [Cell(each, source, mode) for source in SOURCES for mode in MODES]


def choose(subject, cells):
    """Each choice has its own seed, so that a new scenario changes no other's cell."""
    if not tap.EXTENDED:
        cells = [cell for cell in cells if cell.mode == "no_watcher"] or cells
    return max(cells, key=lambda cell: random.Random(f"{tap.SAMPLE} {subject} {cell}").random())


def cells_of_mutants():
    tests = {words for path in Path(tap.ROOT, "test/mutants").glob("*.txt") for words in re.findall(r"^\S+: sources (.*)", path.read_text(), re.M)}
    return {cell for words in tests for cell in select(words.split())}


def sample_of(cells):
    """At least one of these cells for every scenario and for every source, and each one that a mutant names."""
    cells = [cell for cell in cells if not cell.obstacle() and (tap.EXTENDED or not cell.scenario.extended)]
    required = cells_of_mutants()
    chosen = [cell for cell in cells if cell in required]
    for each in dict.fromkeys(cell.scenario for cell in cells):
        own = [cell for cell in cells if cell.scenario is each]
        with_trigger = [cell for cell in own if cell.source.has_trigger] or own
        if each.ci == "all":
            groups = by_source(with_trigger)
        else:
            groups = [[cell for cell in own if cell.source.name in (each.ci or ())] or with_trigger]
        chosen += [choose("scenario", group) for group in groups if required.isdisjoint(group)]
    covered = {cell.source for cell in chosen}
    return chosen + [choose("source", group) for group in by_source(cells) if group[0].source not in covered]


def cells_to_compare():
    """The comparison with the truth takes half of a cell's time, so CI makes it once for each file of scenarios, and for the mutants."""
    by_file = {}
    for cell in sample_of(select([])):
        by_file.setdefault(cell.scenario.play.__module__, []).append(cell)
    return cells_of_mutants() | {choose("truth", group) for group in by_file.values()}


def by_source(cells):
    return [group for source in SOURCES if (group := [cell for cell in cells if cell.source is source])]


def names_of(cell):
    return ({cell.scenario.name, *cell.scenario.name.split(".")}, {cell.source.name, cell.source.name.replace("_", "-")}, {cell.mode}, {cell.word})


@functools.cache
def catalog():
    """Every cell with its names, and all names of each of the four sorts."""
    cells = [(cell, names_of(cell)) for each in SCENARIOS for cell in cells_of(each)]
    return cells, [set().union(*sort) for sort in zip(*(names for _, names in cells), strict=True)]


def select(words):
    """Words name scenarios, their files, sources and modes. A part that no word names is unrestricted."""
    cells, known = catalog()
    if unknown := set(words).difference(*known):
        raise SystemExit(f"no scenario, source, mode or cell is named {', '.join(sorted(unknown))}")
    for index, names in enumerate(known):
        if wanted := names & set(words):
            cells = [(cell, own) for cell, own in cells if own[index] & wanted]
    return [cell for cell, _ in cells]


def print_parts(cells, is_brief):
    """The cells of a part share a server, in which their queue is installed once."""
    for is_timed, size in (True, TIMED_CELLS_PER_PART), (False, CELLS_PER_PART):
        groups = by_source([cell for cell in cells if cell.scenario.timed == is_timed])
        parts = [group[start:start + size] for group in groups for start in range(0, len(group), size)]
        for part in sorted(parts, key=len, reverse=True):
            print(*(cell.word for cell in part), *["--brief"] * is_brief, *["--timed"] * is_timed)


def run(server, cell, compares):
    """Returns the cell's checks and its duration."""
    if not cell.source.is_installed():
        return [(True, "# SKIP not installed; run make tools", "")], 0
    started = time.monotonic()
    try:
        site = Site(server, cell.source, cell.mode)
    except Exception:
        return [(False, "the database is created", traceback.format_exc())], 0
    with contextlib.closing(site):
        try:
            cell.scenario.play(site)
            assert site.checks, "the scenario checks nothing"
            if compares:
                site.checks += site.outcome.compare()
        except MissingPrivilege as error:
            site.ok(True, f"# SKIP {error}")
        except Exception:
            logs = (f"--- {' '.join(map(str, each.args))[:150]}\n{each.output()[-900:]}" for each in site.processes[-12:])
            site.ok(False, "the scenario reaches its end", "\n".join([traceback.format_exc(), *logs]))
    sql_coverage.collect(server, site.database)
    server.execute(f"DROP DATABASE {site.database} WITH (FORCE)")
    return site.checks, time.monotonic() - started


def main():
    parser = argparse.ArgumentParser(description="Without arguments, runs the cells of CI.")
    parser.add_argument("words", nargs="*", default=os.environ.get("CELLS", "").split(),
                        help="run every cell of these scenarios, scenario files, sources and modes, or those of a \"release\" (default: $CELLS)")
    parser.add_argument("--all", action="store_true", help="run every cell")
    parser.add_argument("--list", action="store_true", help="print the cells instead of running them")
    parser.add_argument("--jobs", type=int, default=1, help="cells at a time")
    parser.add_argument("--parts", action="store_true", help="print the cells in groups, for test/tools/run-tap")
    parser.add_argument("--brief", action="store_true", help="compare with the truth only in the cells in which CI does")
    parser.add_argument("--timed", action="store_true", help="no effect here; it marks a part for test/tools/run-tap")
    arguments = parser.parse_args()
    for path in sorted(Path(__file__).parents[1].glob("scenarios/*.py")):
        importlib.import_module(f"scenarios.{path.stem}")

    is_release = arguments.words == ["release"]
    cells = select([] if is_release else arguments.words)
    if is_release and not arguments.all:
        cells = release_cells([cell for cell in cells if not cell.obstacle()], tap.SAMPLE)
    elif not (arguments.all or arguments.words or tap.SAMPLE == "all"):
        cells = sample_of(cells)
        arguments.brief |= not tap.EXTENDED
    applicable = [cell for cell in cells if not cell.obstacle()]
    if arguments.parts:
        print_parts(applicable, arguments.brief)
        return
    for cell in cells if arguments.list or not applicable else ():
        if cell.obstacle():
            tap.note(f"{cell} does not apply: {cell.obstacle()}")
        else:
            print(cell)
    tap.note(f"{len(applicable)} cells of {len({cell.scenario for cell in cells})} scenarios; {len(cells) - len(applicable)} do not apply")
    if arguments.list:
        return

    compared = cells_to_compare() if arguments.brief else set(applicable)
    server = Server()
    for source in {cell.source for cell in applicable if cell.source.is_installed()}:
        source.worker(1)  # builds it, which two cells must not do at once
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        for cell, (checks, seconds) in zip(applicable, pool.map(lambda cell: run(server, cell, cell in compared), applicable), strict=True):
            for good, name, detail in checks:
                tap.ok(good, f"{cell}: {name}", detail)
            if not all(good for good, _, _ in checks):
                tap.note(f"to repeat this cell: test/run 'sources {cell.word}'")
            tap.note(f"{cell} took {seconds:.0f} s")
    tap.done()
