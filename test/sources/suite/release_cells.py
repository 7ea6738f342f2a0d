"""The cells of a release: each scenario once, and those of PER_SOURCE with every source."""

import collections
import random

# These files test that a preset recovers its own queue, and that its stored objects upgrade.
PER_SOURCE = {"recovery", "functions", "upgrade"}


def group_of(cell):
    return cell.scenario, cell.source if cell.scenario.name.partition(".")[0] in PER_SOURCE else None


def release_cells(applicable, seed):
    """Each group gets the pair of source and mode that has the fewest cells. The seed breaks ties, so that releases differ."""
    groups, uses, chosen = collections.defaultdict(list), collections.Counter(), set()
    for cell in random.Random(seed).sample(applicable, len(applicable)):
        groups[group_of(cell)].append(cell)
    for cells in groups.values():
        best = min(cells, key=lambda cell: uses[cell.source, cell.mode])
        uses[best.source, best.mode] += 1
        chosen.add(best)
    assert set(uses) == {(cell.source, cell.mode) for cell in applicable}, "a pair of source and mode has no cell"
    return [cell for cell in applicable if cell in chosen]
