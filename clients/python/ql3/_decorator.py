"""once() as a decorator."""

import functools
import inspect
import json
from collections.abc import Coroutine, Mapping
from typing import TYPE_CHECKING, Any, Callable, TypeVar, overload

from ._deferred import is_async_action
from ._result import Result

if TYPE_CHECKING:
    from typing_extensions import ParamSpec  # Type checkers bundle this module; Python 3.9 has no ParamSpec.

    P = ParamSpec("P")
T = TypeVar("T")


def _without_receiver(given: Mapping[str, Any]) -> Mapping[str, Any]:
    """Drops `self` or `cls`, unless it is plain JSON: dispatches stored by version 1.0.0 include it in that case."""
    first = next(iter(given), "")
    if first in ("self", "cls"):
        try:
            json.dumps(given[first])
        except (TypeError, ValueError):
            return {name: value for name, value in given.items() if name != first}
    return given


class Decorator:
    def __init__(self, once: Callable[..., Any], request: str, item: str, arguments: object):
        self._once, self._request, self._item, self._arguments = once, request, item, arguments

    @overload
    def __call__(  # type: ignore[overload-overlap]
        self, function: "Callable[P, Coroutine[Any, Any, T]]"
    ) -> "Callable[P, Coroutine[Any, Any, Result[T]]]": ...

    @overload
    def __call__(self, function: "Callable[P, T]") -> "Callable[P, Result[T]]": ...

    def __call__(self, function: Any) -> Any:
        if isinstance(function, (staticmethod, classmethod)):
            return type(function)(self(function.__func__))
        signature = inspect.signature(function)

        @functools.wraps(function)
        def call(*args: Any, **kwargs: Any) -> Any:
            bound = signature.bind(*args, **kwargs)
            bound.apply_defaults()
            given = bound.arguments
            return self._once(request=self._request.format_map(given), item=self._item.format_map(given),
                              arguments=_without_receiver(given) if self._arguments is None else self._arguments,
                              run=functools.partial(function, *args, **kwargs))

        @functools.wraps(function)
        async def call_async(*args: Any, **kwargs: Any) -> Any:
            return await call(*args, **kwargs)

        return call_async if is_async_action(function) else call
