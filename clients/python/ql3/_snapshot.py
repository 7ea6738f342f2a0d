"""Notices that the server was reverted to a disk snapshot. The server cannot tell that from a restart, but a caller that has outlived it can."""

import functools
import weakref
from typing import Any, NamedTuple

from ._database.query import Row, sqlstate
from ._steps import Steps, retry


class Success(NamedTuple):
    claimed: float
    key: tuple[str, str]
    place: Row


# For each start time of the server, this process's latest success.
type Successes = dict[str | None, Success]

# The database with its server, and a file whose name has the timeline. They are costly, so only the first success after a start asks for them.
_PLACE = """, pg_catalog.current_database() || ' of ' || (pg_catalog.pg_control_system()).system_identifier,
    pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_insert_lsn())"""

# The three clients have the same statements. The server itself halts after a promotion, which begins a later timeline.
# A test database may have been reset.
_IS_MISSING = """SELECT pg_catalog.current_database() || ' of ' || (pg_catalog.pg_control_system()).system_identifier = $1
    AND pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_insert_lsn()), 8) <= pg_catalog.left($2, 8) COLLATE "C"
    AND NOT (pg_catalog.current_setting('ql3.testing', true) IS NOT DISTINCT FROM 'on' AND pg_catalog.current_database() ~* 'test|regression')
    AND NOT EXISTS (SELECT FROM ql3.ql3_dispatch_observe($3, $4) WHERE 'succeeded' IN (state, writer_outcome))"""
# Only ql3_forget is audited under the request's name.
_IS_FORGOTTEN = "SELECT EXISTS (SELECT FROM ql3.ql3_explain('dispatch', $1) WHERE topic = 'operator')"

_of_objects: weakref.WeakKeyDictionary[Any, Successes] = weakref.WeakKeyDictionary()
_of_methods: weakref.WeakKeyDictionary[Any, dict[Any, Successes]] = weakref.WeakKeyDictionary()


@functools.lru_cache(maxsize=1024)
def _of_text(_url_or_alias: str) -> Successes:
    return {}


def successes_of(connect: Any) -> Successes:
    """Each URL, alias, pool, engine and function has its own, because each may lead to another server."""
    if hasattr(connect, "settings_dict"):
        connect = connect.alias
    elif hasattr(connect, "render_as_string"):
        connect = connect.render_as_string()
    elif hasattr(connect, "__func__"):  # Each mention of a method makes a new object.
        return _of_methods.setdefault(connect.__self__, {}).setdefault(connect.__func__, {}) if _can_be_key(connect.__self__) else {}
    if isinstance(connect, str):
        return _of_text(connect)
    return _of_objects.setdefault(connect, {}) if _can_be_key(connect) else {}


def _can_be_key(owner: object) -> bool:
    return type(owner).__hash__ is not None and type(owner).__weakrefoffset__ != 0


def with_place(sql: str, *values: str | None, until: float) -> Steps[Row]:
    """Adds the place to the row of `sql`. A role that may not read it gets an empty one, which no server has."""
    try:
        return (yield from retry(sql + _PLACE, *values, until=until))
    except Exception as error:
        if sqlstate(error) != "42501":
            raise
    return [*(yield from retry(sql, *values, until=until)), "", ""]


def _is_true(sql: str, *values: str | None, until: float) -> Steps[bool]:
    """A limited role is refused if an operator has recorded the item, and may not read the audit log."""
    try:
        return (yield from retry(sql, *values, until=until)) == ["t"]
    except Exception as error:
        if sqlstate(error) != "42501":
            raise
        return False


def find_loss(successes: Successes, started: str | None, until: float) -> Steps[str | None]:
    """Describes a success that the server has lost since its restart. Without a restart, it runs no statement."""
    for earlier, (_, (request, item), place) in successes.copy().items():
        if earlier == started:
            continue
        is_missing = yield from _is_true(_IS_MISSING, *place, request, item, until=until)
        if is_missing and not (yield from _is_true(_IS_FORGOTTEN, request, until=until)):
            return (f"the server has restarted without the success of item {item!r} of request {request!r}, as after a reverted disk snapshot. "
                    "Stop every caller with: ql3 halt-dispatch --reason 'reverted to a snapshot'. Then record the lost actions with ql3 record")
        successes.pop(earlier, None)
    return None
