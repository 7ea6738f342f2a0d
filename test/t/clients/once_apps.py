"""A server, and the connection objects of real libraries, for tests that call the Python client in-process."""

import contextlib
import itertools
import logging.handlers
import os
import sys

from pip_packages import use_application_libraries
from program import Stage, main

use_application_libraries()
import psycopg
import psycopg_pool
from ql3 import once
from sqlalchemy import URL, create_engine
from sqlalchemy.ext.asyncio import create_async_engine

stage = Stage(os.path.basename(sys.argv[0]))
DSN = stage.dsn()
ASYNC_KINDS = ("pool", "async pool", "psycopg engine", "asyncpg engine")
warnings = logging.handlers.BufferingHandler(100_000)
logging.getLogger("ql3").addHandler(warnings)
logging.getLogger("psycopg.pool").setLevel(logging.ERROR)
_numbers = itertools.count()


def new_request():
    return f"request-{next(_numbers)}"


def charge(connect, request, run=lambda: "ch_1", **options):
    return once(connect, request=request, item="card", run=run, **{"action": "charge", "raises": False, **options})


def stored(request):
    """The outcome that the caller stored, for each attempt that was not released."""
    return [outcome for outcome, in stage.ask("SELECT writer_outcome FROM ql3.dispatches WHERE request_uid = %s "
                                              "AND state <> 'released'", request)]


def raised(function, *arguments, **options):
    try:
        function(*arguments, **options)
    except BaseException as error:
        return error
    return None


def raising(error):
    def action():
        raise error
    return action


def engine_url(driver, dsn=DSN):
    parts = psycopg.conninfo.conninfo_to_dict(dsn)
    return URL.create(f"postgresql+{driver}", parts["user"], database=parts["dbname"], query={key: parts[key] for key in ("host", "port")})


@contextlib.asynccontextmanager
async def open_for_async(kind, size, dsn=DSN):
    if kind == "pool":
        with psycopg_pool.ConnectionPool(dsn, min_size=size) as pool:
            yield pool
    elif kind == "async pool":
        async with psycopg_pool.AsyncConnectionPool(dsn, min_size=size, open=False) as pool:
            yield pool
    elif kind == "psycopg2 engine":
        engine = create_engine(engine_url("psycopg2", dsn), pool_size=size, max_overflow=0)
        yield engine
        engine.dispose()
    else:
        driver = kind.split()[0]
        # The test proxies recognize a statement by its text, which a cached statement does not send.
        options = {"statement_cache_size": 0} if driver == "asyncpg" and dsn != DSN else {}
        engine = create_async_engine(engine_url(driver, dsn), pool_size=size, max_overflow=0, connect_args=options)
        try:
            yield engine
        finally:
            await engine.dispose()


def run_cases(*cases):
    """Runs the cases named on the command line, or all."""
    main(*(case for case in cases if case.__name__ in sys.argv[1:] or not sys.argv[1:]))
