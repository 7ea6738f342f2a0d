"""A connection that is borrowed, and its use for one statement."""

import concurrent.futures
import contextlib
import inspect
from collections.abc import Callable
from typing import Any, NamedTuple

from .._background import spawn
from . import driver_asyncpg, driver_psycopg, driver_psycopg2
from .query import Query, Row, is_bad_text, require_idle

_BUSY = (1, 2, 3)  # PQTRANS_ACTIVE, PQTRANS_INTRANS, PQTRANS_INERROR


class Loan(NamedTuple):
    connection: Any  # the driver's own object
    release: Callable[[bool], Any]  # takes whether the connection was discarded; awaitable for an async connection


def _discard(connection: Any) -> None:
    """Closes the connection at once, so that a late reply reaches neither once() nor the application."""
    if hasattr(connection, "pgconn"):
        connection.pgconn.finish()  # close() might return it to its pool instead
    elif hasattr(connection, "terminate"):
        connection.terminate()
    else:
        connection.close()


def _in_transaction(connection: Any) -> bool:
    if hasattr(connection, "pgconn"):
        return connection.pgconn.transaction_status in _BUSY
    if hasattr(connection, "is_in_transaction"):
        return bool(connection.is_in_transaction())
    return connection.get_transaction_status() in _BUSY


def use(loan: Loan, query: Query, until: float) -> Row:
    connection, discarded = loan.connection, False
    try:
        require_idle(not _in_transaction(connection))
        execute = driver_psycopg.execute if hasattr(connection, "pgconn") else driver_psycopg2.execute
        try:
            return execute(connection, query, until)
        except BaseException as error:
            if discarded := not is_bad_text(error):
                _discard(connection)
            raise
    finally:
        loan.release(discarded)


async def use_async(loan: Loan, query: Query, until: float) -> Row:
    connection, discarded = loan.connection, False
    try:
        require_idle(not _in_transaction(connection))
        execute = driver_psycopg.execute_async if hasattr(connection, "pgconn") else driver_asyncpg.execute_async
        try:
            return await execute(connection, query, until)
        except BaseException as error:
            if discarded := not is_bad_text(error):
                _discard(connection)
            raise
    finally:
        await loan.release(discarded)


def from_sqlalchemy(proxy: Any) -> Loan:
    return Loan(proxy.driver_connection, lambda discarded: proxy.invalidate() if discarded else proxy.close())


def from_function(connect: Callable[[], Any]) -> Loan:
    connection = connect()
    if hasattr(type(connection), "driver_connection"):
        loan = from_sqlalchemy(connection)
    elif hasattr(connection, "pgconn") and (pool := getattr(connection, "_pool", None)):
        loan = Loan(connection, lambda _: pool.putconn(connection))
    else:
        loan = Loan(connection, lambda _: connection.close())
    if not hasattr(loan.connection, "pgconn") and not hasattr(loan.connection, "get_transaction_status"):
        if inspect.iscoroutine(connection):
            connection.close()
        raise TypeError(f"connect returned {type(connection).__name__}, not a psycopg or psycopg2 connection; "
                        "pass the URL, the pool, the SQLAlchemy engine or the Django alias itself")
    require_idle(not _in_transaction(loan.connection))  # It is the caller's own connection: leave it open.
    return loan


def acquire_within(acquire: Callable[[], Loan], timeout: float) -> Loan | None:
    """Puts a timeout on a call that has none. A connection that arrives too late is released unused."""
    def release_late(late: concurrent.futures.Future[Loan]) -> None:
        with contextlib.suppress(Exception):
            late.result().release(False)

    future, loan = spawn(acquire, or_inline=True), None
    try:
        if concurrent.futures.wait([future], max(0, timeout)).done:
            loan = future.result()
        return loan
    finally:
        if loan is None:
            future.add_done_callback(release_late)
