"""Stores outcomes for callers that were cancelled. Threads do this, because the event loop may be about to close."""

import asyncio
import atexit
import concurrent.futures
import threading
from collections.abc import Callable

from . import _steps
from ._background import after_fork, log, spawn
from ._database.query import Query, Row

GRACE = 5.0  # seconds that a cancelled caller, and then the exiting process, wait for the database


class Cleanups:
    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self._pending: set[concurrent.futures.Future[None]] = set()
        self._slots = threading.Semaphore(16)  # Cancelling a large batch must not exhaust the server's connections.

    def _start(self, steps: _steps.Steps[None], execute: Callable[[Query], Row]) -> concurrent.futures.Future[None]:
        def throttled(query: Query) -> Row:
            with self._slots:
                return execute(query)

        future = spawn(lambda: _steps.run(steps, throttled))
        self._pending.add(future)
        future.add_done_callback(self._pending.discard)
        return future

    def run(self, steps: _steps.Steps[None], execute: Callable[[Query], Row], wait: float = GRACE) -> None:
        concurrent.futures.wait([self._start(steps, execute)], wait)

    async def run_async(self, steps: _steps.Steps[None], execute: Callable[[Query], Row]) -> None:
        stored = asyncio.wrap_future(self._start(steps, execute))
        try:
            await asyncio.wait([stored], timeout=GRACE)
        finally:
            stored.cancel()  # This only detaches the event loop; the thread continues.

    def wait_at_exit(self) -> None:
        """Waits as long as outcomes keep being stored."""
        pending = self._pending.copy()
        while pending:
            done, pending = concurrent.futures.wait(pending, GRACE)
            if not done:
                log.warning("exiting with %d outcome(s) not stored; `ql3 status` will list them", len(pending))
                return


cleanups = Cleanups()
after_fork(cleanups.reset)
atexit.register(cleanups.wait_at_exit)
