"""once() and once_or_raise() as decorators."""

import functools
import json
from collections.abc import Callable, Coroutine, Mapping
from typing import Any, cast, overload

from ._deferred import is_async_action
from ._result import Result
from ._signature import signature_of


def _without_receiver(given: Mapping[str, Any]) -> Mapping[str, Any]:
    """Drops `self` or `cls`, unless it is plain JSON: dispatches stored by version 1.0.0 include it in that case."""
    first = next(iter(given), "")
    if first in ("self", "cls"):
        try:
            json.dumps(given[first])
        except (TypeError, ValueError):
            return {name: value for name, value in given.items() if name != first}
    return given


def _wrap(once: Callable[..., Any], request: str, item: str, arguments: object, check: Any, function: Any) -> Any:
    if isinstance(function, (staticmethod, classmethod)):
        return type(function)(_wrap(once, request, item, arguments, check, function.__func__))
    signature = signature_of(function)

    @functools.wraps(function)
    def call(*args: Any, **kwargs: Any) -> Any:
        bound = signature.bind(*args, **kwargs)
        bound.apply_defaults()
        given = bound.arguments
        return once(request=request.format_map(given), item=item.format_map(given),
                    arguments=_without_receiver(given) if arguments is None else arguments,
                    run=functools.partial(function, *args, **kwargs), check=None if check is None else functools.partial(check, *args, **kwargs))

    @functools.wraps(function)
    async def call_async(*args: Any, **kwargs: Any) -> Any:
        return await call(*args, **kwargs)

    return call_async if is_async_action(function) else call


class _Configured:
    def __init__(self, once: Callable[..., Any], request: str, item: str, arguments: object, check: Any):
        self._wrap = functools.partial(_wrap, once, request, item, arguments, check)


class Decorator(_Configured):
    @overload
    def __call__[**P, T](  # type: ignore[overload-overlap]
        self, function: Callable[P, Coroutine[Any, Any, T]]
    ) -> Callable[P, Coroutine[Any, Any, Result[T]]]: ...

    @overload
    def __call__[**P, T](self, function: Callable[P, T]) -> Callable[P, Result[T]]: ...

    def __call__(self, function: Any) -> Any:
        return self._wrap(function)


class RaisingDecorator(_Configured):
    def __call__[**P, T](self, function: Callable[P, T]) -> Callable[P, T]:
        return cast(Callable[P, T], self._wrap(function))
