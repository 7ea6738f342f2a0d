"""Connections with the settings of a Django database. The thread's own connection may be in atomic(), and is never used."""

import asyncio
import importlib
import re
import sys
from collections.abc import Callable
from typing import Any

from .._background import spawn
from .loan import Loan
from .pools import Pool, PsycopgPool
from .routing import Pooled, Unpooled

_TEST_DATABASE = re.compile(r"(?<![a-z])(test|tests|testing|testdb|regression)(?![a-z])", re.I)  # as for ql3_test_reset()


def _is_in_event_loop() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def _obey_test_guard(connections: Any, alias: str) -> None:
    """Raises the test runner's error in a test that has no test database, where the alias names the real one."""
    def check() -> None:
        stand_in = connections.create_connection(alias)
        stand_in.connect = lambda: None
        stand_in.ensure_connection()  # Django and pytest-django replace this method.

    if _is_in_event_loop():  # Django forbids the method there. Skipping it would also skip the guard.
        spawn(check).result()
    else:
        check()


class _DjangoPool(PsycopgPool):
    def __init__(self, connections: Any, alias: str):
        super().__init__(connections[alias].pool)
        self._connections, self._alias = connections, alias

    def borrow(self, timeout: float) -> Loan | None:
        _obey_test_guard(self._connections, self._alias)
        if self.pool.closed:  # Django opens its pool at first use.
            self.pool.open()
        return super().borrow(timeout)

    def open_spare(self) -> Loan:
        _obey_test_guard(self._connections, self._alias)
        return super().open_spare()


def refuse_real_database_in_test(database_name: Callable[[], str]) -> None:
    """Django's tests move each alias to a test database. A URL, pool or engine still names the real one, which would keep a mock's result."""
    if not hasattr(getattr(sys.modules.get("django.test.utils"), "_TestState", None), "saved_data"):  # set by setup_test_environment()
        return
    name = database_name()
    aliases = importlib.import_module("django.db").connections.settings.values()
    if not _TEST_DATABASE.search(name) and all(name != each["TEST"]["NAME"] for each in aliases):
        raise ValueError("this is a Django test, but connect does not lead to a test database, so a mock's result could be stored "
                         'for a real key; pass an alias such as "default", or the URL of a database with the word test in its name')


def guard_loan(loan: Loan) -> Loan:
    """Only a connection tells for certain where a function, an engine or a pool leads."""
    try:
        refuse_real_database_in_test(lambda: loan.connection.info.dbname)
    except ValueError:
        loan.release(False)
        raise
    return loan


class GuardedPool:
    def __init__(self, adapter: Pool):
        self.pool, self._adapter = adapter.pool, adapter

    def borrow(self, timeout: float) -> Loan | None:
        loan = self._adapter.borrow(timeout)
        return guard_loan(loan) if loan else None

    def open_spare(self) -> Loan:
        return guard_loan(self._adapter.open_spare())


def from_alias(alias: str) -> Pooled | Unpooled:
    connections: Any = importlib.import_module("django.db").connections if alias and "django.conf" in sys.modules else ()
    if alias not in connections:  # The text is not shown: it may be a mistyped URL with a password.
        raise ValueError("connect is neither a URL, a keyword=value connection string, nor an alias in Django's DATABASES")
    wrapper = connections[alias]
    if wrapper.vendor != "postgresql":
        raise ValueError(f"the Django database {alias!r} is not PostgreSQL")
    if type(wrapper.connect).__name__ == "_DatabaseFailure":  # Before 5.1, Django guards only the test's own connection.
        wrapper.connect()
    if getattr(wrapper, "pool", None):
        return Pooled(_DjangoPool(connections, alias))

    # When its tests end, Django points the alias back at the real database. A call that is still running must not follow it.
    name = connections.create_connection(alias).settings_dict["NAME"]

    def connect() -> Loan:
        _obey_test_guard(connections, alias)
        separate = connections.create_connection(alias)
        separate.settings_dict = {**separate.settings_dict, "NAME": name}
        separate.connect()
        connection = separate.connection
        connection.commit()  # With AUTOCOMMIT off, a connection_created receiver may have begun a transaction.
        return Loan(connection, lambda _: connection.close())

    return Unpooled(connect)
