"""Recognizes the objects of pydantic and of ORMs, without depending on those libraries."""

import importlib
from collections.abc import Iterator
from typing import Any

from ._deferred import find_unfinished

_ORM_BASES = frozenset(("django.db.models.base.Model", "peewee.Model", "tortoise.models.Model"))


def is_orm_object(value: object) -> bool:
    kind = type(value)
    is_sqlalchemy = hasattr(kind, "_sa_class_manager")
    return is_sqlalchemy or any(f"{base.__module__}.{base.__name__}" in _ORM_BASES for base in kind.__mro__)


def is_pydantic_model(kind: type) -> bool:
    """Whether this class is a model of pydantic 2."""
    return hasattr(kind, "__pydantic_serializer__") and hasattr(kind, "model_dump")


def model_as_json(model: Any) -> Any:
    """The form from which the model's class can validate it again."""
    if find_unfinished(model.model_dump(warnings=False)):  # Serializing would consume the caller's iterator.
        raise TypeError(f"{type(model).__name__} contains unfinished work")
    return model.model_dump(mode="json", by_alias=True, round_trip=True, warnings=False)


def field_as_json(value: object) -> Any:
    """The JSON form of a field whose type only pydantic knows, such as a URL. Raises TypeError if it has none."""
    pydantic = importlib.import_module("pydantic")
    problem = f"a model's field of type {type(value).__name__} has no stable JSON encoding"
    if isinstance(value, Iterator):
        raise TypeError(problem)
    try:
        return pydantic.TypeAdapter(type(value)).dump_python(value, mode="json")
    except (pydantic.PydanticUserError, ValueError):
        raise TypeError(problem) from None
