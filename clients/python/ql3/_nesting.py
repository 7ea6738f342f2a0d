"""Keeps `failed_on` from applying to exceptions that came out of a nested once().

Such an exception describes the inner action. The outer action may already have had an effect.
The mark is a time, not a flag, because programs reuse exception objects in unrelated calls.
"""

import builtins
import time

_MARK = "_ql3_raised_at"
_GROUP = getattr(builtins, "BaseExceptionGroup", ())  # Python 3.11 and later


def mark(error: BaseException) -> None:
    vars(error)[_MARK] = time.perf_counter_ns()


def left_once_since(error: BaseException, start_ns: int) -> bool:
    if _MARK in vars(error) and vars(error)[_MARK] >= start_ns:
        return True
    members = getattr(error, "exceptions", ()) if isinstance(error, _GROUP) else ()
    return any(left_once_since(each, start_ns) for each in members)
