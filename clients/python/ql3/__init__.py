"""Runs an external action at most once, across retries, crashes and failovers: a payment, an email, a tool call."""

import functools
from collections.abc import Coroutine, Mapping
from typing import Any, Callable, ClassVar, Optional, Protocol, TypeVar, Union, overload

from . import _nesting
from ._attempt import Attempt
from ._call import Call, Errors
from ._database import AsyncPooled, Connect, resolve
from ._decorator import Decorator
from ._deferred import is_async_action
from ._encoding import MAX_RESULT_BYTES
from ._result import Result, Status

__all__ = ["MAX_RESULT_BYTES", "Result", "Status", "once"]
T = TypeVar("T")


class _Dataclass(Protocol):
    __dataclass_fields__: ClassVar[dict[str, Any]]


Arguments = Union[Mapping[str, Any], _Dataclass, None]


@overload
def once(  # type: ignore[overload-overlap]
    connect: Connect, *, request: str, item: str, action: str, arguments: Arguments = None,
    run: Callable[[], Coroutine[Any, Any, T]], failed_on: Errors = (), observe_after: float = 300, deadline: float = 30,
) -> Coroutine[Any, Any, Result[T]]: ...


@overload
def once(
    connect: Connect, *, request: str, item: str, action: str, arguments: Arguments = None,
    run: Callable[[], T], failed_on: Errors = (), observe_after: float = 300, deadline: float = 30,
) -> Result[T]: ...


@overload
def once(
    connect: Connect, *, request: str, item: str, action: str, arguments: Arguments = None,
    run: None = None, failed_on: Errors = (), observe_after: float = 300, deadline: float = 30,
) -> Decorator: ...


def once(
    connect: Connect, *, request: str, item: str, action: str, arguments: Arguments = None,
    run: Optional[Callable[[], Any]] = None, failed_on: Errors = (), observe_after: float = 300, deadline: float = 30,
) -> Any:
    """Calls `run` at most once for this request and item, and returns a Result.

    connect        a URL, a psycopg pool, a SQLAlchemy engine, a Django database alias, or a function that opens a connection
    request, item  the idempotency key; derive it from the operation, never from a random number or the current time
    action         the name of the action; a repeat with another action or other `arguments` is a conflict
    run            the action; an async function makes once() awaitable. Its return value is stored as JSON
    failed_on      the exceptions that prove that the action had no effect; any other leaves the outcome unknown
    observe_after  seconds without a heartbeat after which the outcome counts as unknown
    deadline       seconds allowed for obtaining the permit; does not limit the action

    An exception from `run` is raised again after the outcome is stored. Without `run`, once() returns a decorator:
    `request` and `item` are then format strings over the function's parameters, and `arguments` defaults to those parameters.
    """
    if run is None:
        configured = functools.partial(once, connect, action=action, failed_on=failed_on, observe_after=observe_after, deadline=deadline)
        return Decorator(configured, request, item, arguments)
    try:
        failed_on = _exception_classes(failed_on)
        is_async = is_async_action(run)
        database = resolve(connect)
        if isinstance(database, AsyncPooled) and not is_async:
            raise TypeError("an async pool or engine requires an async function as the action")
        call = Call(database, Attempt(request, item, action, arguments or {}, observe_after, deadline), failed_on)
    except Exception as error:
        _nesting.mark(error)
        raise
    return call.run_async(run) if is_async else call.run(run)


def _exception_classes(failed_on: Any) -> Errors:
    classes: Errors = tuple(failed_on) if isinstance(failed_on, (list, set, frozenset)) else failed_on or ()
    try:
        isinstance(None, classes)
    except TypeError:
        raise TypeError("failed_on must be a tuple of exception classes") from None
    return classes
