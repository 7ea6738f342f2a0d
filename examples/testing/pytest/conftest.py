"""Fixtures for pytest with pytest-xdist. PGHOST and the like name the test server."""
from collections.abc import Iterator
from pathlib import Path

import psycopg
import pytest


@pytest.fixture(scope="session")
def url(worker_id: str) -> str:
    """Each process of xdist has a database of its own, which is kept for the next run."""
    name = f"test_shop_{worker_id}"
    with psycopg.connect(dbname="postgres", autocommit=True) as server:
        if not server.execute("SELECT 1 FROM pg_database WHERE datname = %s", [name]).fetchone():
            server.execute(f"CREATE DATABASE {name} TEMPLATE shop_template")
            with psycopg.connect(dbname=name) as created:
                created.execute((Path(__file__).parent.parent / "schema.sql").read_text())
    return f"dbname={name}"


@pytest.fixture(autouse=True)
def db(url: str) -> Iterator[psycopg.Connection]:
    with psycopg.connect(url, autocommit=True) as connection:
        connection.execute("SELECT ql3.ql3_test_reset()")
        connection.execute("TRUNCATE jobs")
        yield connection
