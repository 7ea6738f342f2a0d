"""Tests of a supervisor and of a payment."""
from collections.abc import Callable

import psycopg
import pytest
import ql3

CLAIM = "SELECT id, token, version FROM ql3.ql3_claim('me', 16, '5 min', kinds => '{job}')"
SETTLE = "SELECT ql3.ql3_settle('job', %s, 'me', %s, %s, %s, '5 min')"


def check_jobs(db: psycopg.Connection, probe: Callable[[str], str]) -> list[str]:
    """The supervisor under test. Returns the result for each job."""
    batch = db.execute(CLAIM).fetchall()
    return [db.execute(SETTLE, [job, token, version, probe(job)]).fetchall()[0][0] for job, token, version in batch]


def charge(url: str) -> str:
    """The payment under test."""
    return ql3.once(url, request="order-17", item="payment", action="charge", run=lambda: "ch_71").status


def test_dead_worker(db: psycopg.Connection) -> None:
    db.execute("INSERT INTO jobs VALUES ('1')")
    assert check_jobs(db, lambda _: "not_running") == ["concluded"]


def test_live_worker_is_checked_again(db: psycopg.Connection) -> None:
    db.execute("INSERT INTO jobs VALUES ('1')")
    assert check_jobs(db, lambda _: "running") == ["settled"]
    assert check_jobs(db, lambda _: "running") == []
    db.execute("SELECT ql3.ql3_test_advance('5 min')")
    assert check_jobs(db, lambda _: "running") == ["settled"]


def test_slow_probe(db: psycopg.Connection) -> None:
    def slow_probe(_: str) -> str:
        db.execute("SELECT ql3.ql3_test_advance('5 min')")
        return "not_running"

    db.execute("INSERT INTO jobs VALUES ('1')")
    assert check_jobs(db, slow_probe) == ["fenced"]


@pytest.mark.parametrize("retries", [1, 3])
def test_retries_charge_once(url: str, retries: int) -> None:
    assert charge(url) == "done"
    assert [charge(url) for _ in range(retries)] == ["done_before"] * retries


def test_dead_caller(db: psycopg.Connection, url: str) -> None:
    assert charge(url) == "done"
    db.execute("SELECT ql3.ql3_test_lose_outcome('order-17', 'payment')")
    with pytest.raises(ql3.Busy):  # the caller could still be alive
        charge(url)
    db.execute("SELECT ql3.ql3_test_advance('5 min')")
    with pytest.raises(ql3.OutcomeUnknown):
        charge(url)
