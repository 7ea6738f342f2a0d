"""Adapters for synchronous pools. `borrow` returns None on timeout; `open_spare` connects outside the pool.

The private attributes that the adapters read have no public form.
"""

import contextlib
import importlib
import os
import time
import weakref
from pathlib import Path
from typing import Any, Protocol

from .._background import after_fork, clock, log
from .loan import Loan, acquire_within, from_function, from_sqlalchemy

_FORKED_WITHOUT_EXEC = 0x40  # Linux's PF_FORKNOEXEC


class _BeforeFork:
    """The time in which an ancestor can have opened this process's connections. An earlier one comes from a test's frozen clock."""

    def __init__(self) -> None:
        self.start = self.end = 0.0
        # A child may import ql3 only after its fork. Linux tells when that was, up to a clock tick early.
        with contextlib.suppress(OSError, AttributeError):
            fields = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()
            boot = time.time() - time.clock_gettime(time.CLOCK_BOOTTIME)
            self.end = boot + int(fields[19]) / os.sysconf("SC_CLK_TCK")
            self.start = boot if int(fields[6]) & _FORKED_WITHOUT_EXEC else self.end

    def note_fork(self) -> None:
        self.end = time.time()

    def includes(self, moment: float) -> bool:
        return self.start <= moment < self.end


_before_fork = _BeforeFork()
after_fork(_before_fork.note_fork)
_warned_pools: weakref.WeakSet[Any] = weakref.WeakSet()
after_fork(_warned_pools.clear)


def warn_of_fork(pool: Any) -> None:
    if pool not in _warned_pools:
        _warned_pools.add(pool)
        log.warning("the pool was opened before this process was forked, so statements need new connections; open it after the fork")


class Pool(Protocol):
    pool: Any

    def borrow(self, timeout: float) -> Loan | None: ...

    def open_spare(self) -> Loan: ...


def is_unavailable(error: Exception) -> bool:
    """Whether the pool is exhausted or closed, in the terms of psycopg_pool or SQLAlchemy."""
    kind = type(error)
    return (kind.__module__.startswith(("psycopg_pool", "sqlalchemy"))
            and kind.__name__ in ("PoolTimeout", "PoolClosed", "TooManyRequests", "TimeoutError"))


def keeps_connections(pool: Any) -> bool:
    """psycopg2's pool without a minimum and psycopg's null pools close each connection that is returned."""
    return getattr(pool, "minconn", None) != 0 and not any(kind.__name__.endswith("NullConnectionPool") for kind in pool.__class__.__mro__)


def current(setting: Any) -> Any:
    """psycopg_pool accepts functions for its connection settings, to rotate credentials."""
    return setting() if callable(setting) else setting


class PsycopgPool:
    def __init__(self, pool: Any):
        self.pool = pool

    def borrow(self, timeout: float) -> Loan | None:
        def get() -> Loan:
            connection = self.pool.getconn(timeout)
            return Loan(connection, lambda _: self.pool.putconn(connection))

        # The pool's timeout does not cover its health check.
        return acquire_within(get, timeout) if getattr(self.pool, "_check", None) else get()

    def open_spare(self) -> Loan:
        connection = self.pool.connection_class.connect(current(self.pool.conninfo) or "", **(current(self.pool.kwargs) or {}))
        try:
            if configure := getattr(self.pool, "_configure", None):
                configure(connection)
        except BaseException:
            connection.close()
            raise
        return Loan(connection, lambda _: connection.close())


class Psycopg2Pool:
    def __init__(self, pool: Any):
        self.pool = pool

    def borrow(self, timeout: float) -> Loan | None:
        until = clock() + timeout
        while not self.pool.closed and clock() < until:
            try:
                return self._get() if self.pool._pool else acquire_within(self._get, until - clock())
            except importlib.import_module("psycopg2.pool").PoolError:  # This pool has no wait queue.
                time.sleep(0.05)
        return None

    def _get(self) -> Loan:
        connection = self.pool.getconn()
        return Loan(connection, lambda _: self.pool.putconn(connection))

    def open_spare(self) -> Loan:
        return from_function(lambda: importlib.import_module("psycopg2").connect(*self.pool._args, **self.pool._kwargs))


class SqlAlchemyPool:
    def __init__(self, pool: Any):
        self.pool = pool

    def is_queue(self) -> bool:
        """The other kinds either keep no connection, or hand the caller's own connection out again."""
        return hasattr(self.pool, "checkedin")

    def is_ready(self) -> bool:
        """Whether a checkout is expected to need no network round trip."""
        return bool(self.pool.checkedin()) and not getattr(self.pool, "_pre_ping", False)

    def _is_inherited(self, proxy: Any) -> bool:
        record, pid = proxy._connection_record, os.getpid()
        # The mark needs no clock, but only connections that once() has borrowed have it. SQLAlchemy clears it when it reconnects.
        if inherited := record.info.setdefault("ql3_pid", pid) != pid or _before_fork.includes(record.starttime):
            warn_of_fork(self.pool)
        return inherited

    def get_ready(self) -> Loan | None:
        """Runs without a timeout, so it leaves the login for an inherited connection to get()."""
        proxy = self.pool.connect()
        if not self._is_inherited(proxy):
            return from_sqlalchemy(proxy)
        proxy.close()
        return None

    def get(self) -> Loan:
        proxy = self.pool.connect()
        return self._stand_in(proxy) if self._is_inherited(proxy) else from_sqlalchemy(proxy)

    def _stand_in(self, inherited: Any) -> Loan:
        """A new connection, while the inherited one stays checked out. So the pool's size bounds the connections that this process opens."""
        with contextlib.ExitStack() as unused:
            unused.callback(inherited.close)
            spare, held = self.open_spare(), unused.pop_all()

        def release(discarded: bool) -> None:
            with held:
                spare.release(discarded)

        return Loan(spare.connection, release)

    def borrow(self, timeout: float) -> Loan | None:
        if self.is_ready() and (loan := self.get_ready()):
            return loan
        return acquire_within(self.get, timeout)

    def open_spare(self) -> Loan:
        proxy = self.pool.recreate().connect()  # The copy has the engine's settings and event listeners.
        return Loan(proxy.driver_connection, lambda _: proxy.invalidate())
