"""The return value of once()."""

from dataclasses import dataclass
from typing import Literal, cast

Status = Literal["done", "done_before", "busy", "unknown", "halted", "conflict", "not_sent"]


@dataclass(frozen=True)
class Result[T]:
    """What once() did, and what is known about the item. `status` (also named `word`) is one of:

    done         the action ran now and its success is stored; `value` is its return value
    done_before  the item already has an `outcome`: succeeded, failed or not_sent; `value` is the stored JSON result
    busy         another caller has the item
    unknown      the action may have run; check the external system
    halted       dispatch is halted until an operator resumes it
    conflict     the item is recorded with another action or other arguments
    not_sent     this call did not run the action; retrying is safe

    `omitted` is set if a repeat cannot return the result: too_large, not_json, truncated or unavailable.
    """

    word: str
    outcome: str | None = None
    detail: str | None = None
    value: T | None = None
    omitted: str | None = None

    @property
    def status(self) -> Status:
        return cast(Status, self.word)

    @property
    def succeeded(self) -> bool:
        """Whether the action succeeded, now or before."""
        return self.outcome == "succeeded"
