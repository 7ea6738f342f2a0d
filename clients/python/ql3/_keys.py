"""Checks of the idempotency key, before anything is claimed."""

import re
import unicodedata

from ._background import log

# Python's default for objects, functions, methods and generators. Each retry has another address, and addresses are reused.
_ADDRESS = re.compile(r" at 0x[0-9a-f]{6,}>", re.IGNORECASE)
# Django's default is the same for all unsaved rows. "Order object (17)" is stable, and stored keys may contain it.
_UNSAVED_ROW = re.compile(r"\w object \(None\)")


def check_id(name: str, text: object) -> None:
    if not isinstance(text, str):
        raise TypeError(f"{name} must be a str, not {type(text).__name__}")
    if "\0" in text:  # libpq would cut the id there
        raise ValueError(f"{name} contains a NUL character")
    for character in text[:1] + text[-1:]:
        if unicodedata.category(character) in ("Cc", "Cf", "Zs", "Zl", "Zp"):
            log.warning("%s %a starts or ends with an invisible character, so it differs from the same id without it", name, text)
            return


def check_key(name: str, text: str) -> None:
    check_id(name, text)
    if _ADDRESS.search(text):
        raise ValueError(f"{name} contains an object's default representation, whose memory address differs on every retry; "
                         "use a value that identifies the object: for an ORM object, its primary key, as in {order.id}")
    if _UNSAVED_ROW.search(text):
        raise ValueError(f"{name} contains the default representation of an unsaved ORM object; "
                         "save the object and use its primary key, as in {order.pk}")
