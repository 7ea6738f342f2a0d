"""What the proxies in front of a test server share."""

import contextlib
import socket
import threading


class Relay:
    """Accepts connections on a Unix socket if `path` is given, and otherwise on a free port. A subclass supplies serve(client)."""

    def __init__(self, server, path=None):
        self.move(server)
        self.listener = self.listen_at(path)
        if not path:
            self.host, self.port = self.listener.getsockname()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.listener.close()

    def move(self, server):
        """New connections reach this server."""
        self.server = f"{server.host}/.s.PGSQL.{server.port}"

    def listen_at(self, path):
        listener = socket.create_server(path or ("127.0.0.1", 0), family=socket.AF_UNIX if path else socket.AF_INET, backlog=200)
        threading.Thread(target=self.accept, args=(listener,), daemon=True).start()
        return listener

    def accept(self, listener):
        with contextlib.suppress(OSError):
            while True:
                self.admit(listener.accept()[0])

    def admit(self, client):
        threading.Thread(target=self.serve, args=(client,), daemon=True).start()
