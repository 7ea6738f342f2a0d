"""JSON encoding of arguments and results.

Arguments are part of a stored item's identity: changing their encoding would turn repeats into conflicts.
"""

import dataclasses
import datetime
import decimal
import enum
import json
import pathlib
import uuid
from collections.abc import Mapping, Set
from typing import Any

from ._models import field_as_json, is_orm_object, is_pydantic_model, model_as_json
from ._returned import has_own_members, response_as_json, status_of

# See "Stored results" in docs/4-at-most-once/dispatch.md.
JSON_PREFIX = "ql3:json:"
OMITTED_PREFIX = "ql3:omitted:"
MAX_RESULT_BYTES = 256 * 1024
MAX_TEXT_BYTES = 2044  # The server cuts plain text at the last character boundary within 2,048 bytes.

_SCALARS = frozenset((type(None), str, int, float, bool))  # A call for each of these would double the cost of a large result.
_serialize = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode


def _canonical_decimal(number: decimal.Decimal) -> str:
    """Unlike Decimal.normalize(), this never rounds to the precision of the current context."""
    if number.is_zero():
        return "0"
    if abs(number.adjusted()) > 8192:
        raise ValueError("a Decimal argument has more than 8192 digits")
    text = format(number, "f")
    return text.rstrip("0").rstrip(".") if "." in text else text


def _convert(value: Any, canonical: bool, in_model: bool = False) -> Any:
    """Reduces a value to JSON's types. With `canonical`, equal decimals and equal instants get the same form."""
    if value is None or isinstance(value, (str, int, float)):
        return value
    if isinstance(value, (dict, Mapping)):
        converted = {key if type(key) is str else _convert(key, canonical, in_model):
                     each if type(each) in _SCALARS else _convert(each, canonical, in_model) for key, each in value.items()}
        if len(converted) != len(value):
            raise ValueError("two keys of a mapping have the same JSON encoding")
        return converted
    if isinstance(value, (list, tuple)):
        return [each if type(each) in _SCALARS else _convert(each, canonical, in_model) for each in value]
    if isinstance(value, Set):
        return sorted((_convert(each, canonical, in_model) for each in value), key=_serialize)
    if isinstance(value, enum.Enum):
        return _convert(value.value, canonical, in_model)
    if isinstance(value, decimal.Decimal):
        return _canonical_decimal(value) if canonical else str(value)
    if canonical and isinstance(value, datetime.datetime) and value.utcoffset() is not None:
        return value.astimezone(datetime.UTC).isoformat()
    if isinstance(value, (datetime.date, datetime.time)):
        return value.isoformat()
    if isinstance(value, datetime.timedelta):
        return value.total_seconds()
    if isinstance(value, (uuid.UUID, pathlib.PurePath)):
        return str(value)
    if not canonical and (status := status_of(value)):
        # A dataclass or a model is the application's own data, unless it has a request, whose headers may hold credentials.
        is_record = dataclasses.is_dataclass(type(value)) or is_pydantic_model(type(value))
        if not is_record or hasattr(value, "request"):
            if is_orm_object(value) or has_own_members(value, is_record):
                raise TypeError(f"{type(value).__name__} has a request or headers, which are not stored")
            return response_as_json(value, status)
    if dataclasses.is_dataclass(type(value)):
        return {field.name: _convert(getattr(value, field.name), canonical, in_model) for field in dataclasses.fields(value)}
    if is_orm_object(value):  # also a table of SQLModel, whose pydantic fields depend on what the session has loaded
        raise TypeError(f"{type(value).__name__} is an ORM object, which can change between retries; pass its primary key instead")
    if is_pydantic_model(type(value)):
        # pydantic's own JSON is not canonical: it keeps a set's order, a decimal's zeros and a time's offset.
        return _convert(value.model_dump(warnings=False), canonical, True) if canonical else model_as_json(value)
    if in_model:
        return field_as_json(value)
    raise TypeError(f"{type(value).__name__} has no stable JSON encoding; pass the values that identify the action in arguments=")


def encode_arguments(arguments: object) -> str:
    try:
        converted = _convert(arguments, canonical=True)
    except RecursionError:
        raise ValueError("the arguments are circular or nested too deeply") from None
    if not isinstance(converted, dict):
        raise TypeError(f"arguments must be a mapping, a dataclass or a pydantic model, not {type(arguments).__name__}")
    return _serialize(converted)


def as_json(value: object) -> str:
    return _serialize(_convert(value, canonical=False))


def encode_result(value: object, ascii_only: bool = False) -> str:
    """The detail to store. Never raises: a success must be stored whatever the action returned."""
    if isinstance(value, str) and not ascii_only and "\0" not in value and not value.startswith("ql3:"):
        if len(value.encode("utf-8", "replace")) <= MAX_TEXT_BYTES:
            return value
    try:
        text = as_json(value)
    except Exception:
        return OMITTED_PREFIX + "not_json"
    return JSON_PREFIX + text if len(text) <= MAX_RESULT_BYTES else OMITTED_PREFIX + "too_large"


def omission_reason(detail: str) -> str | None:
    return detail.removeprefix(OMITTED_PREFIX) if detail.startswith(OMITTED_PREFIX) else None


def decode_result(detail: str, stored_bytes: int) -> tuple[Any, str | None]:
    """The stored value, and the reason why it is missing or incomplete."""
    if reason := omission_reason(detail):
        return None, reason
    if not detail.startswith(JSON_PREFIX):
        return detail, "truncated" if stored_bytes > MAX_TEXT_BYTES else None
    try:
        return json.loads(detail.removeprefix(JSON_PREFIX)), None
    except ValueError:  # Version 1.0.0 of the extension cuts every detail.
        return None, "truncated"
