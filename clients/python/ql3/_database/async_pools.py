"""Adapters for asynchronous pools, with the same methods as those in pools.py."""

import asyncio
import importlib
import inspect
from collections.abc import Awaitable, Callable
from typing import Any, Protocol

from .loan import Loan
from .pools import SqlAlchemyPool, current
from .query import Unconfirmed

_tasks: set[asyncio.Future[Any]] = set()  # The event loop keeps only weak references.


class AsyncPool(Protocol):
    pool: Any

    async def borrow(self, timeout: float) -> Loan | None: ...

    async def open_spare(self) -> Loan: ...


def _start_task[T](work: Awaitable[T]) -> asyncio.Future[T]:
    task = asyncio.ensure_future(work)
    _tasks.add(task)
    task.add_done_callback(_tasks.discard)
    return task


async def acquire_within_async(acquire: Callable[[], Awaitable[Loan]], timeout: float) -> Loan | None:
    """Never cancels the checkout, which could leak a connection. One that arrives too late is released unused."""
    async def checkout() -> Loan | Exception:
        try:
            return await acquire()
        except Exception as error:  # asyncio would log the exception of an abandoned task
            return error

    def release_late(late: asyncio.Future[Loan | Exception]) -> None:
        if not late.cancelled() and isinstance(unused := late.result(), Loan):
            _start_task(unused.release(False))

    task, result = _start_task(checkout()), None
    try:
        await asyncio.wait([task], timeout=max(0, timeout))
        result = task.result() if task.done() else None
    finally:
        if result is None:
            task.add_done_callback(release_late)
    if isinstance(result, Exception):
        raise result
    return result


async def _current(setting: Any) -> Any:
    value = current(setting)
    return await value if inspect.isawaitable(value) else value


class AsyncPsycopgPool:
    def __init__(self, pool: Any):
        self.pool = pool

    async def borrow(self, timeout: float) -> Loan | None:
        if self.pool.get_stats()["pool_available"] and not getattr(self.pool, "_check", None):
            return await self._get(timeout)  # An idle connection is ready.
        return await acquire_within_async(lambda: self._get(timeout), timeout)

    async def _get(self, timeout: float) -> Loan:
        connection = await self.pool.getconn(timeout)
        # putconn() can suspend, and loses the connection if it is cancelled there.
        return Loan(connection, lambda _: asyncio.shield(_start_task(self.pool.putconn(connection))))

    async def open_spare(self) -> Loan:
        conninfo, kwargs = await _current(self.pool.conninfo), await _current(self.pool.kwargs)
        connection = await self.pool.connection_class.connect(conninfo or "", **(kwargs or {}))
        try:
            if configure := getattr(self.pool, "_configure", None):
                await configure(connection)
        except BaseException:
            await connection.close()
            raise
        return Loan(connection, lambda _: connection.close())


class AsyncSqlAlchemyPool:
    """An async engine has a synchronous pool whose methods must run in SQLAlchemy's greenlets."""

    def __init__(self, pool: Any):
        self.pool = pool
        self._adapter = SqlAlchemyPool(pool)
        self._in_greenlet = importlib.import_module("sqlalchemy.util").greenlet_spawn

    async def _check_out[T](self, acquire: Callable[[], T]) -> T:
        try:
            return await self._in_greenlet(acquire)
        except OSError as error:  # asyncpg does not wrap network errors
            raise Unconfirmed(f"could not connect: {error}") from error

    def _shielded(self, loan: Loan) -> Loan:
        """Cancellation must not interrupt the return to the pool."""
        return Loan(loan.connection, lambda discarded: asyncio.shield(_start_task(self._in_greenlet(loan.release, discarded))))

    async def _acquire(self, acquire: Callable[[], Loan]) -> Loan:
        return self._shielded(await self._check_out(acquire))

    async def borrow(self, timeout: float) -> Loan | None:
        if not self._adapter.is_queue():
            return await acquire_within_async(self.open_spare, timeout)
        if self._adapter.is_ready() and (loan := await self._check_out(self._adapter.get_ready)):
            return self._shielded(loan)
        return await acquire_within_async(lambda: self._acquire(self._adapter.get), timeout)

    async def open_spare(self) -> Loan:
        return await self._acquire(self._adapter.open_spare)
