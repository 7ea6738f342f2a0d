"""The cells of a release: each scenario with every adapter and in every mode, but not in every combination."""

import collections
import random

# These files test what a preset declares, so their scenarios run with every source.
PER_SOURCE = {"recovery", "detection", "functions", "operators", "upgrade", "follow_up", "given_up", "postponed"}


def group_of(cell):
    """A preset that only declares the options of --table shares the plain table's code."""
    source = cell.source
    shares_code = source.is_table and cell.scenario.name.partition(".")[0] not in PER_SOURCE
    return "tasks" if shares_code else source.kind, source.has_trigger


def cover(cells, uses):
    """Yields cells of one scenario until every group and every mode has one. `uses` counts the pairs of source and mode."""
    groups, modes = {group_of(cell) for cell in cells}, {cell.mode for cell in cells}
    while groups or modes:
        best = max(cells, key=lambda cell: ((group_of(cell) in groups) + (cell.mode in modes), -uses[cell.source, cell.mode]))
        groups.discard(group_of(best))
        modes.discard(best.mode)
        uses[best.source, best.mode] += 1
        yield best


def release_cells(applicable, seed):
    """The seed breaks ties, so that releases differ and a run can be repeated."""
    by_scenario, uses = collections.defaultdict(list), collections.Counter()
    for cell in random.Random(seed).sample(applicable, len(applicable)):
        by_scenario[cell.scenario].append(cell)
    chosen = {cell for cells in by_scenario.values() for cell in cover(cells, uses)}
    assert {cell.scenario for cell in chosen} == set(by_scenario), "a scenario has no cell"
    assert set(uses) == {(cell.source, cell.mode) for cell in applicable}, "a pair of source and mode has no cell"
    return [cell for cell in applicable if cell in chosen]
