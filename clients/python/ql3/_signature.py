"""Reads a function's signature, whatever its annotations name."""

import inspect
import sys
from typing import Any, Callable

if sys.version_info >= (3, 14):
    import annotationlib

    def signature_of(function: Callable[..., Any]) -> inspect.Signature:
        """By default, this would evaluate every annotation, and fail for a type that only a type checker imports."""
        return inspect.signature(function, annotation_format=annotationlib.Format.FORWARDREF)
else:
    def signature_of(function: Callable[..., Any]) -> inspect.Signature:
        return inspect.signature(function)
