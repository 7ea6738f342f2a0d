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
from collections.abc import Callable
from typing import Any, Union

from ._encoding import as_json
from ._models import is_pydantic_model
from ._returned import is_stored_response
from ._signature import signature_of

_JSON_SCALARS = (type(None), bool, int, float, str)


class AmbiguousUnion(TypeError):
    """Several members of a union have this JSON form, so the one that the action returned is not known."""


def return_type(action: Any) -> Any:
    """The action's return annotation, or Any if it has none that can be evaluated."""
    while isinstance(action, functools.partial):
        action = action.func
    try:
        # Only this annotation is evaluated. Those of the parameters may name types that only a type checker imports.
        annotation = signature_of(action).return_annotation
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
    if kind is Union:
        return _restore_union(stored, parameters)
    if hasattr(hint, "__supertype__"):  # NewType
        return restore(stored, hint.__supertype__)
    if not isinstance(kind, type):
        return stored
    if is_pydantic_model(kind):
        return _restore_model(stored, kind)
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
    if is_stored_response(stored) and kind not in (Any, object):
        raise TypeError(f"a {kind.__name__} cannot be rebuilt from its status and body")
    return stored


def _expect(stored: Any, kind: type) -> Any:
    if not isinstance(stored, kind):
        raise TypeError(f"expected {kind.__name__}, found {type(stored).__name__}")
    return stored


def _restore_union(stored: Any, members: tuple[Any, ...]) -> Any:
    """The only member that can have produced `stored`. A guess could turn a decline into an approval."""
    members = tuple(member for member in members if member is not type(None))
    if len(members) == 1 and members[0] not in _JSON_SCALARS:
        return restore(stored, members[0])
    fitting = []
    for member in members:
        try:
            fitting.append(_restore_member(stored, member))
        except AmbiguousUnion:
            raise
        except Exception:
            continue
    # A member can accept what it would never have written, as Decimal accepts a number.
    values = [value for value in fitting if _encodes_as(value, stored)] or fitting
    if not values:
        raise TypeError(f"{type(stored).__name__} fits no member of the union")
    if any(value != values[0] or repr(value) != repr(values[0]) for value in values[1:]):
        raise AmbiguousUnion(f"the stored value fits several members of a union: {', '.join(type(value).__name__ for value in values)}")
    return values[0]


def _restore_member(stored: Any, member: Any) -> Any:
    """Unlike restore(), this raises where the value would only keep its JSON form, or contradicts a Literal."""
    if member in _JSON_SCALARS:
        return stored if member is float and isinstance(stored, int) else _expect(stored, member)
    kind = typing.get_origin(member) or member
    if kind is typing.Annotated:
        return _restore_member(stored, typing.get_args(member)[0])
    if hasattr(member, "__supertype__"):
        return _restore_member(stored, member.__supertype__)
    if kind is typing.Literal:
        return next(choice for choice in typing.get_args(member) if _encodes_as(choice, stored))
    value = restore(stored, member)
    if not isinstance(kind, type) or kind is Any or getattr(kind, "_is_protocol", False):
        return value
    if dataclasses.is_dataclass(kind) or hasattr(kind, "__total__"):
        for name, hint in _field_types(kind).items():
            if typing.get_origin(hint) is typing.Literal and name in stored:
                _restore_member(stored[name], hint)
    # A mapping of any class is restored as a dict.
    return value if issubclass(kind, collections.abc.Mapping) else _expect(value, kind)


def _encodes_as(value: Any, stored: Any) -> bool:
    try:
        return json.dumps(json.loads(as_json(value)), sort_keys=True) == json.dumps(stored, sort_keys=True)
    except Exception:
        return False


def _restore_model(stored: Any, kind: Any) -> Any:
    """pydantic picks one of the members that fit a field's union, so the fields are checked first."""
    model = kind.model_validate_json(json.dumps(stored))
    is_root = getattr(kind, "__pydantic_root_model__", False)
    for name, field in kind.model_fields.items():
        try:
            if field.discriminator is None:
                restore(stored if is_root else stored[field.serialization_alias or name], field.annotation)
        except AmbiguousUnion:
            raise
        except Exception:  # Only pydantic knows some of its types.
            continue
    return model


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
    return tuple(map(restore, stored, parameters, strict=True))
