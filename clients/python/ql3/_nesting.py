"""Keeps `failed_on` and NotSent from applying to exceptions that came out of a nested once().

Such an exception describes the inner action. The outer action may already have had an effect.
The mark is a time, not a flag, because programs reuse exception objects in unrelated calls.
"""

import time

_MARK = "_ql3_raised_at"


def _members(error: BaseException) -> tuple[BaseException, ...]:
    return error.exceptions if isinstance(error, BaseExceptionGroup) else ()


def leaves(error: BaseException) -> list[BaseException]:
    """The exceptions in a group, at any depth, or the exception itself."""
    return [leaf for member in _members(error) for leaf in leaves(member)] or [error]


def mark(error: BaseException) -> None:
    """Also marks the members of a group, because `except*` moves them into a new one."""
    vars(error)[_MARK] = time.perf_counter_ns()
    for member in _members(error):
        mark(member)


def left_once_since(error: BaseException, start_ns: int) -> bool:
    if _MARK in vars(error) and vars(error)[_MARK] >= start_ns:
        return True
    return any(left_once_since(each, start_ns) for each in _members(error))
