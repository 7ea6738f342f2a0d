"""Connections with the settings of a Django database. The thread's own connection may be in atomic(), and is never used."""

import importlib
import sys
from typing import Any, Union

from .loan import Loan
from .pools import PsycopgPool
from .routing import Pooled, Unpooled


def from_alias(alias: str) -> Union[Pooled, Unpooled]:
    connections: Any = importlib.import_module("django.db").connections if alias and "django.conf" in sys.modules else ()
    if alias not in connections:  # The text is not shown: it may be a mistyped URL with a password.
        raise ValueError("connect is neither a URL, a keyword=value connection string, nor an alias in Django's DATABASES")
    wrapper = connections[alias]
    if wrapper.vendor != "postgresql":
        raise ValueError(f"the Django database {alias!r} is not PostgreSQL")
    if pool := getattr(wrapper, "pool", None):
        if pool.closed:  # Django opens its pool at first use.
            pool.open()
        return Pooled(PsycopgPool(pool))

    def connect() -> Loan:
        separate = connections.create_connection(alias)
        separate.connect()
        connection = separate.connection
        connection.commit()  # With AUTOCOMMIT off, a connection_created receiver may have begun a transaction.
        return Loan(connection, lambda _: connection.close())

    return Unpooled(connect)
