"""The sources' suite: each guarantee is one scenario, and runs with every source under both supervisors and without one."""

from wrapped import PROGRAM, send, until

from suite.cells import in_old_releases, needs_cli, needs_failed_state, needs_slots, needs_trigger, only, only_tables, scenario

__all__ = ["PROGRAM", "in_old_releases", "needs_cli", "needs_failed_state", "needs_slots", "needs_trigger", "only", "only_tables", "scenario", "send", "until"]
