"""One statement on an asyncpg connection, as SQLAlchemy's async engines provide it."""

from typing import Any

from .._background import clock
from .query import UNCONFIRMED_COMMIT, Query, Row, Unconfirmed, as_text

# A prepared statement is missing, or its name is taken. asyncpg has no public way to keep one statement out of its cache.
_PREPARED_ELSEWHERE = ("26000", "42P05")
_POOLER_ADVICE = "behind PgBouncer, create the engine with connect_args=dict(statement_cache_size=0)"


async def execute_async(connection: Any, query: Query, until: float) -> Row:
    warnings = []

    def on_notice(_: Any, notice: Any) -> None:
        if notice.sqlstate in UNCONFIRMED_COMMIT:
            warnings.append(notice.message)

    connection.add_log_listener(on_notice)
    try:
        # Text parameters bypass the application's codecs. fetchrow() would set a row limit, which the permit rejects.
        rows = await connection.fetch(query.sql.replace("::", "::text::"), *query.values, timeout=max(0.001, until - clock()))
    except OSError as error:
        raise Unconfirmed(str(error) or f"no reply within {query.timeout:g} s") from error
    except Exception as error:
        if getattr(error, "sqlstate", None) in _PREPARED_ELSEWHERE:
            raise type(error)(f"{error.args[0]}; {_POOLER_ADVICE}") from error
        raise
    finally:
        connection.remove_log_listener(on_notice)
    # asyncpg schedules listeners before it wakes this task, so they have run.
    if warnings:
        raise Unconfirmed(warnings[0])
    return query.own_reply(query.label, [as_text(value) for value in rows[0]] if rows else [])
