"""A network link with latency and unlimited bandwidth, in front of a server's Unix socket."""

import collections
import contextlib
import queue
import socket
import threading
import time

from relay import Relay


class SlowLink(Relay):
    """Every byte arrives half a round trip after it was sent, however many are in transit.

    `round_trips` counts, for each connection, how often the server replied after the client had sent something.
    """

    def __init__(self, server, round_trip):
        self.latency = round_trip / 2
        self.round_trips, self.waiting = collections.Counter(), set()
        super().__init__(server)

    def serve(self, client):
        with contextlib.suppress(OSError):
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            server = socket.socket(socket.AF_UNIX)
            server.connect(self.server)
            for source, target in ((client, server), (server, client)):
                in_transit = queue.SimpleQueue()
                threading.Thread(target=self.receive, args=(source, in_transit, client), daemon=True).start()
                threading.Thread(target=self.deliver, args=(target, in_transit), daemon=True).start()

    def receive(self, source, in_transit, client):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 20):
                if source is client:
                    self.waiting.add(client)
                elif client in self.waiting:
                    self.waiting.remove(client)
                    self.round_trips[client] += 1
                in_transit.put((time.monotonic() + self.latency, data))
        in_transit.put(None)

    @staticmethod
    def deliver(target, in_transit):
        with contextlib.suppress(OSError):
            for arrival, data in iter(in_transit.get, None):
                time.sleep(max(0, arrival - time.monotonic()))
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)
