"""The exceptions of once() and once_or_raise(). An action raises NotSent or Failed to declare its outcome.

Each takes only a message, because task queues rebuild an exception from its `args`.
"""


class OnceError(Exception):
    """The call has no value to return. The subclass gives the reason."""


class NotSent(OnceError):
    """Nothing was sent, so a retry may call the action again.

    An action raises it to declare this, as when a connection was refused. It must be true of the whole action.
    """


class Busy(OnceError):
    """Another caller has the item, and may have died. Retry after `retry_after` seconds."""

    retry_after: float = 1.0


class Halted(OnceError):
    """Dispatch is halted until an operator resumes it. Retry after `retry_after` seconds."""

    retry_after: float = 60.0


class Failed(OnceError):
    """The action had no effect, and the item is closed. Another try needs a new request.

    An action raises it to declare this, as when a card was declined. It must be true of the whole action.
    """


class OutcomeUnknown(OnceError):
    """The action may have run, and is never called again. Check the external system.

    `response` is the error response that the action has returned in this call, or None.
    """

    response: object = None


class Conflict(OnceError):
    """The item is recorded with another action or other arguments."""


class ResultUnavailable(OnceError):
    """The action succeeded before, but its value cannot be returned.

    `reason` is too_large, not_json, truncated, unavailable or wrong_type.
    """

    reason: str = "unavailable"
