"""Rebuilds an action's value from its stored JSON form. The type comes from the program, never from the database."""

import collections.abc
import dataclasses
import datetime
import decimal
import enum
import functools
import inspect
import json
import pathlib
import types
import typing
import uuid
from typing import Any, Callable, Union

from ._models import is_pydantic_model

_UNIONS = (Union, getattr(types, "UnionType", Union))  # X | Y requires Python 3.10
_JSON_SCALARS = (type(None), bool, int, float, str)


def return_type(action: Any) -> Any:
    """The action's return annotation, or Any if it has none that can be evaluated."""
    while isinstance(action, functools.partial):
        action = action.func
    try:
        # Only this annotation is evaluated. Those of the parameters may name types that only a type checker imports.
        annotation = inspect.signature(action).return_annotation
        function = inspect.unwrap(action if inspect.isroutine(action) else type(action).__call__)
        holder = types.SimpleNamespace(__annotations__={"return": annotation})
        hint = typing.get_type_hints(holder, getattr(function, "__globals__", {}))["return"]
    except Exception:
        return Any
    return Any if hint is inspect.Signature.empty else hint


def restore(stored: Any, hint: Any) -> Any:
    """The inverse of the encoding of results. Other types keep their JSON form. Raises if `stored` does not fit the type."""
    kind, parameters = typing.get_origin(hint) or hint, typing.get_args(hint)
    if stored is None:
        return None
    if kind is typing.Annotated:
        return restore(stored, parameters[0])
    if kind in _UNIONS:
        return _restore_union(stored, parameters)
    if hasattr(hint, "__supertype__"):  # NewType
        return restore(stored, hint.__supertype__)
    if not isinstance(kind, type):
        return stored
    if is_pydantic_model(kind):
        return typing.cast(Any, kind).model_validate_json(json.dumps(stored))
    if dataclasses.is_dataclass(kind):
        return _restore_dataclass(stored, kind)
    if issubclass(kind, (enum.Enum, decimal.Decimal, uuid.UUID, pathlib.PurePath)):
        return kind(stored)
    if issubclass(kind, (datetime.date, datetime.time)):
        return kind.fromisoformat(stored)
    if issubclass(kind, datetime.timedelta):
        return kind(seconds=stored)
    if issubclass(kind, collections.abc.Mapping):
        return _restore_mapping(_expect(stored, dict), kind, parameters)
    if issubclass(kind, tuple):
        return _restore_tuple(_expect(stored, list), kind, parameters)
    if kind in (list, set, frozenset, collections.abc.Sequence, collections.abc.Set):
        build: Callable[[Any], Any] = {collections.abc.Sequence: list, collections.abc.Set: set}.get(kind, kind)
        return build(restore(each, parameters[0] if parameters else Any) for each in _expect(stored, list))
    return stored


def _expect(stored: Any, kind: type) -> Any:
    if not isinstance(stored, kind):
        raise TypeError(f"expected {kind.__name__}, found {type(stored).__name__}")
    return stored


def _restore_union(stored: Any, members: tuple[Any, ...]) -> Any:
    """The first member that fits."""
    for member in members:
        try:
            if member in _JSON_SCALARS:
                return _expect(stored, member)
            return restore(stored, member)
        except Exception:
            continue
    if isinstance(stored, int) and float in members:
        return stored
    raise TypeError(f"{type(stored).__name__} fits no member of the union")


def _field_types(kind: type) -> dict[str, Any]:
    try:
        return typing.get_type_hints(kind)
    except NameError:  # A field's type is imported only for type checkers.
        return {}


def _restore_dataclass(stored: Any, kind: Any) -> Any:
    hints = _field_types(kind)
    values = {name: restore(each, hints.get(name, Any)) for name, each in _expect(stored, dict).items()}
    later = {field.name: values.pop(field.name) for field in dataclasses.fields(kind) if not field.init and field.name in values}
    instance = kind(**values)
    for name, each in later.items():
        object.__setattr__(instance, name, each)
    return instance


def _restore_mapping(stored: dict[str, Any], kind: type, parameters: tuple[Any, ...]) -> Any:
    if hasattr(kind, "__total__"):  # TypedDict
        hints = _field_types(kind)
        return {name: restore(each, hints.get(name, Any)) for name, each in stored.items()}
    key_type, value_type = parameters if len(parameters) == 2 else (Any, Any)
    is_quoted = isinstance(key_type, type) and issubclass(key_type, (int, float))  # JSON has only strings as keys.
    return {restore(json.loads(key) if is_quoted else key, key_type): restore(each, value_type) for key, each in stored.items()}


def _restore_tuple(stored: list[Any], kind: Any, parameters: tuple[Any, ...]) -> Any:
    if hasattr(kind, "_fields"):  # NamedTuple
        hints = _field_types(kind)
        return kind(*_restore_tuple(stored, tuple, tuple(hints.get(name, Any) for name in kind._fields)))
    if not parameters or parameters[-1] is Ellipsis:
        parameters = (parameters[0] if parameters else Any,) * len(stored)
    if len(parameters) != len(stored):
        raise TypeError(f"expected {len(parameters)} elements, found {len(stored)}")
    return tuple(map(restore, stored, parameters))
