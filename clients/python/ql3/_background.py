"""Timers and background threads. A call that finishes quickly on a pool starts no thread."""

import asyncio
import contextvars
import logging
import math
import os
import threading
import time
import weakref
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor

log = logging.getLogger("ql3")
_workers: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, ThreadPoolExecutor] = weakref.WeakKeyDictionary()


def clock() -> float:
    """Monotonic seconds that include system suspend, where the platform counts it."""
    return time.clock_gettime(time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic()


def spawn[T](work: Callable[[], T], or_inline: bool = False) -> Future[T]:
    """Runs `work` in a daemon thread, so that a driver stuck on a dead server cannot block the exit."""
    future: Future[T] = Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(work())
        except BaseException as error:
            future.set_exception(error)

    try:
        threading.Thread(target=run, name="ql3", daemon=True).start()
    except RuntimeError:  # Python starts no thread during interpreter shutdown.
        if not or_inline:
            raise
        run()
    return future


def _end_workers_of_closed_loops() -> None:
    """An exception that leaves asyncio.run() keeps its loop in a reference cycle, which may not be collected for a long time."""
    # A copy, because other threads run loops too.
    loops = [reference() for reference in _workers.keyrefs()]
    for loop in loops:
        if loop is not None and loop.is_closed() and (executor := _workers.pop(loop, None)) is not None:
            executor.shutdown(wait=False)


async def in_worker[T](work: Callable[[], T]) -> T:
    """asyncio.to_thread() with threads of the client's own, which end after their event loop.

    Storing an outcome holds its thread for a whole outage, and the application needs the loop's default threads to resolve
    host names. The number of threads is limited as theirs is, because each may open a connection.
    """
    loop = asyncio.get_running_loop()
    if loop not in _workers:
        _end_workers_of_closed_loops()
        # An application may have chosen that number, which asyncio does not publish. None selects the default.
        threads = getattr(getattr(loop, "_default_executor", None), "_max_workers", None)
        _workers[loop] = ThreadPoolExecutor(threads, thread_name_prefix="ql3")
    return await loop.run_in_executor(_workers[loop], contextvars.copy_context().run, work)


class Timers:
    """One thread for all timers. Callbacks must not block. None runs after its cancel() has returned."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self._lock = threading.RLock()
        self._changed = threading.Condition(self._lock)
        self._due: dict[Callable[[], object], float] = {}
        self._wake_at = math.inf  # infinite while no thread runs

    def start(self, callback: Callable[[], object], delay: float) -> None:
        with self._lock:
            due = self._due[callback] = clock() + delay
            if self._wake_at == math.inf:
                spawn(self._serve)
            if due < self._wake_at:
                self._wake_at = due
                self._changed.notify()

    def cancel(self, callback: Callable[[], object]) -> None:
        with self._lock:
            self._due.pop(callback, None)

    def _serve(self) -> None:
        with self._lock:
            while self._wake_at < math.inf:
                while (remaining := self._wake_at - clock()) > 0:
                    self._changed.wait(min(remaining, 60))
                now = clock()
                for callback in [each for each, due in self._due.items() if due <= now]:
                    del self._due[callback]
                    try:
                        callback()
                    except Exception as error:
                        log.warning("a timer failed: %s", error)
                self._wake_at = min(self._due.values(), default=math.inf)


def after_fork(reset: Callable[[], object]) -> None:
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(after_in_child=reset)


timers = Timers()
after_fork(timers.reset)
after_fork(_workers.clear)
