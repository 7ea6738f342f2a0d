"""Chooses the connection for each statement of one call.

A pool can be unusable just when an outcome must be stored: its connections are all held by the callers of once(), they
died in a failover, it was closed at shutdown, or it belongs to a parent process. Statements then take turns on one spare
connection outside the pool.
"""

import asyncio
import concurrent.futures
import contextlib
import math
import os
import threading
import time
import weakref
from collections.abc import Callable
from typing import Any

from .._background import after_fork, clock
from .async_pools import AsyncPool, acquire_within_async
from .loan import Loan, acquire_within, use, use_async
from .pools import Pool, is_unavailable, keeps_connections, warn_of_fork
from .query import Query, Row, Unconfirmed, is_transient

STALL = 1.0  # seconds without any checkout after which a pool counts as stalled
POLL = 0.02


def _patience(query: Query) -> float:
    return min(STALL, query.timeout / 3)


def _required(loan: Loan | None, query: Query) -> Loan:
    if loan is None:
        raise Unconfirmed(f"no connection within {query.timeout:g} s")
    return loan


class Session:
    """A new connection for the statements that follow each other without a pause, because a login costs more than they do."""

    def __init__(self, connect: Callable[[], Loan]):
        self._connect = connect
        self._loan: Loan | None = None

    def execute(self, query: Query) -> Row:
        until = clock() + query.timeout
        self._loan = self._loan or _required(acquire_within(self._connect, query.timeout), query)
        return use(Loan(self._loan.connection, self._after_statement), query, until)

    def _after_statement(self, discarded: bool) -> None:
        if discarded:
            self.close(discarded)

    def pause(self, seconds: float) -> None:
        self.close()
        time.sleep(seconds)

    def close(self, discarded: bool = False) -> None:
        loan, self._loan = self._loan, None
        if loan:
            loan.release(discarded)


class Unpooled:
    """Keeps no connection between sessions. Idle ones in many processes would lock the application out of its database."""

    def __init__(self, connect: Callable[[], Loan]):
        self._connect = connect

    def session(self) -> contextlib.closing[Session]:
        return contextlib.closing(Session(self._connect))

    def execute(self, query: Query) -> Row:
        with self.session() as session:
            return session.execute(query)


class _PoolState:
    """Shared by all calls that use one pool."""

    def __init__(self) -> None:
        self.spare = threading.Lock()
        self.detached = threading.Lock()  # for threads beside an event loop, which may stop while it holds `spare`
        self.last_checkout = self.last_spare = -math.inf


_states: weakref.WeakKeyDictionary[Any, _PoolState] = weakref.WeakKeyDictionary()
after_fork(_states.clear)
_owners: weakref.WeakKeyDictionary[Any, int] = weakref.WeakKeyDictionary()


def is_inherited(pool: Any) -> bool:
    """Whether the pool was open before a fork. If a child shared its sockets, it could read another caller's permit."""
    if hasattr(pool, "recreate") or getattr(pool, "closed", False):  # SQLAlchemy's adapter checks each connection instead.
        return False
    # A fork ends the threads of psycopg's pool. Of other pools, only the process in which once() first saw them is known.
    scheduler = getattr(pool, "_sched_runner", None)
    has_lost_threads = isinstance(scheduler, threading.Thread) and not scheduler.is_alive()
    return (_owners.setdefault(pool, os.getpid()) != os.getpid() or has_lost_threads) and keeps_connections(pool)


class _Route:
    def __init__(self, pool: Any):
        self._state = _states.get(pool) or _states.setdefault(pool, _PoolState())
        self._prefer_spare = False

    def _may_borrow(self, pool: Any, query: Query) -> bool:
        if not is_inherited(pool):
            return not self._is_queued_for_spare(query)
        warn_of_fork(pool)
        return False

    def _take_spare(self) -> bool:
        taken = self._prefer_spare and self._state.spare.acquire(blocking=False)
        if taken:
            self._state.last_spare = clock()
        return taken

    def _is_queued_for_spare(self, query: Query) -> bool:
        """While the spare connection serves others, waiting for it is quicker than waiting for a stalled pool."""
        return self._prefer_spare and clock() - self._state.last_spare < _patience(query)

    def _note_checkout(self, loan: Loan | None, query: Query) -> None:
        if loan:
            self._state.last_checkout = clock()
        self._prefer_spare = clock() - self._state.last_checkout >= _patience(query)

    def _note_error(self, error: Exception, on_spare: bool) -> None:
        self._prefer_spare = is_transient(error) and not on_spare


class Pooled(_Route):
    def __init__(self, pool: Pool):
        super().__init__(pool.pool)
        self._pool = pool

    def execute(self, query: Query) -> Row:
        until, loan, on_spare = clock() + query.timeout, None, False
        try:
            while loan is None and clock() < until:
                if on_spare := self._take_spare():
                    loan = _required(acquire_within(self._pool.open_spare, until - clock()), query)
                else:
                    loan = self._borrow(query)
            return use(_required(loan, query), query, until)
        except Exception as error:
            self._note_error(error, on_spare)
            raise
        finally:
            if on_spare:
                self._state.spare.release()

    def _borrow(self, query: Query) -> Loan | None:
        loan = None
        try:
            if self._may_borrow(self._pool.pool, query):
                loan = self._pool.borrow(_patience(query))
        except Exception as error:
            if not is_unavailable(error):
                raise
        self._note_checkout(loan, query)
        if loan is None:
            time.sleep(POLL)
        return loan


class AsyncPooled(_Route):
    def __init__(self, pool: AsyncPool):
        super().__init__(pool.pool)
        self._pool = pool
        self._loop: asyncio.AbstractEventLoop | None = None

    async def execute_async(self, query: Query) -> Row:
        self._loop = asyncio.get_running_loop()
        until, loan, on_spare = clock() + query.timeout, None, False
        try:
            while loan is None and clock() < until:
                if on_spare := self._take_spare():
                    return await self._use_spare(query, until)
                loan = await self._borrow(query)
            return await use_async(_required(loan, query), query, until)
        except Exception as error:
            self._note_error(error, on_spare)
            raise
        finally:
            if on_spare:
                self._state.spare.release()

    async def _borrow(self, query: Query) -> Loan | None:
        loan = None
        try:
            if self._may_borrow(self._pool.pool, query):
                loan = await self._pool.borrow(_patience(query))
        except Exception as error:
            if not is_unavailable(error):
                raise
        self._note_checkout(loan, query)
        if loan is None:
            await asyncio.sleep(POLL)
        return loan

    async def _use_spare(self, query: Query, until: float) -> Row:
        loan = await acquire_within_async(self._pool.open_spare, until - clock())
        return await use_async(_required(loan, query), query, until)

    def execute(self, query: Query) -> Row:
        """For heartbeats and cleanups, which run in threads and are idempotent. The event loop may be blocked or gone."""
        if self._loop and self._loop.is_running():
            work = self.execute_async(query)
            try:
                return asyncio.run_coroutine_threadsafe(work, self._loop).result(_patience(query))
            except (concurrent.futures.TimeoutError, concurrent.futures.CancelledError):
                pass
            except RuntimeError:  # The loop has just closed.
                work.close()
        with self._state.detached:
            return asyncio.run(self._use_spare_detached(query))

    async def _use_spare_detached(self, query: Query) -> Row:
        asyncio.get_running_loop().set_default_executor(_InlineExecutor())
        return await self._use_spare(query, clock() + query.timeout)


class _InlineExecutor(concurrent.futures.ThreadPoolExecutor):
    """Resolves host names during interpreter shutdown, when a real executor rejects work."""

    def submit(self, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> concurrent.futures.Future[Any]:
        future: concurrent.futures.Future[Any] = concurrent.futures.Future()
        future.set_result(function(*args, **kwargs))
        return future
