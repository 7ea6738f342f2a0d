"""Throw-away servers that `wire` speaks to, and their accidents: crash, promotion."""

import functools
import os
import signal
import threading

import tap
from wire import Connection, Lost, ServerError

until = functools.partial(tap.until, passing=(Lost, ServerError))


class Server(tap.Throwaway):
    """Settings by keyword."""

    def __init__(self, name, primary=None, **settings):
        super().__init__(name, *(f"{k}={v}" for k, v in settings.items()), primary=primary)
        self.lock = threading.Lock()
        self.crashes = 0

    def connect(self, **settings):
        return Connection(self.host, self.port, settings)

    def query(self, sql):
        """The rows of one statement over a connection of its own."""
        connection = self.connect()
        try:
            return connection.query(sql).rows
        finally:
            connection.cut()

    def postmaster(self):
        with open(f"{self.data}/postmaster.pid", encoding="ascii") as file:
            return int(file.readline())

    def kill(self):
        """What a power cut leaves: nothing that was not flushed by us, and no goodbye."""
        pid = self.postmaster()
        os.kill(pid, signal.SIGQUIT)
        until(lambda: not os.path.exists(f"{self.data}/postmaster.pid"), "the server to end")

    def crash(self):
        with self.lock:
            os.kill(self.postmaster(), signal.SIGQUIT)
            self.restart("immediate")
            self.crashes += 1

    def promote(self):
        self.query("SELECT pg_promote(true, 60)")
        until(lambda: self.query("SELECT pg_is_in_recovery()") == [("f",)], "the promotion")
