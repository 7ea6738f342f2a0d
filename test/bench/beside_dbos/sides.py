"""The sides of test/bench/standalone/once_beside_dbos in Python. Concurrent callers are threads."""

import json
import os
import sys
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from dbos import DBOS, SetWorkflowID
from psycopg_pool import ConnectionPool
from ql3 import once

DATABASE, RESULTS = os.environ["DATABASE"], json.loads(os.environ["RESULTS"])
pool = ConnectionPool(DATABASE, min_size=0, max_size=8, kwargs={"autocommit": True}, open=True)  # It grows on demand, as DBOS's does.


def charge(order: str, result: str) -> Any:
    return RESULTS[result]


step = DBOS.step()(charge)


@DBOS.workflow()
def workflow(order: str, result: str) -> Any:
    return step(order, result)


def with_dbos(order: str, result: str) -> None:
    with SetWorkflowID(order):
        workflow(order, result)


def with_statements(order: str, result: str) -> None:
    with pool.connection() as connection:
        is_new = connection.execute("INSERT INTO payments VALUES (%s, 'payment') ON CONFLICT DO NOTHING", [order]).rowcount
    if is_new:
        receipt = json.dumps(charge(order, result), separators=(",", ":"))
        with pool.connection() as connection:
            connection.execute("UPDATE payments SET result = %s WHERE request = %s AND item = 'payment'", [receipt, order])


SIDES: dict[str, Callable[[str, str], object]] = {
    "dbos": with_dbos,
    "once": once(pool, request="{order}", item="payment", action="once")(charge),
    "url": once(DATABASE, request="{order}", item="payment", action="url")(charge),
    "plain": with_statements,
}


def call(side: str, result: str, calls: int) -> None:
    for _ in range(calls):
        SIDES[side](str(uuid.uuid4()), result)


def main() -> None:
    DBOS(config={"name": "shop", "system_database_url": DATABASE, "log_level": "ERROR"})
    DBOS.launch()
    with pool, ThreadPoolExecutor(8) as threads:
        print(flush=True)
        for side, result, callers, calls in map(str.split, sys.stdin):
            for caller in [threads.submit(call, side, result, int(calls)) for _ in range(int(callers))]:
                caller.result()
            print(flush=True)
    DBOS.destroy()


if __name__ == "__main__":
    main()
