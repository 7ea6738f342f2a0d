"""The external system of the recipes in docs/4-at-most-once/jobs.md: a mail service that counts its deliveries."""

import collections
import json
import socketserver
import sys
import threading


class MailServer(socketserver.ThreadingTCPServer):
    """Refuses connections until open() is called.

    `hooks[address, moment]` is called once, at the moment "addressed" (nothing is delivered yet), "delivered" (the sender
    has no reply yet) or "acknowledged". If it returns true, the connection is dropped.
    At the moments "recipient" (SMTP only) and "message", true gives a temporary rejection instead.
    """

    daemon_threads = True
    request_queue_size = 64

    def __init__(self, handler):
        super().__init__(("127.0.0.1", 0), handler, bind_and_activate=False)
        self.server_bind()
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.hooks, self.delivered = {}, []

    def open(self):
        self.server_activate()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address):
        if not isinstance(sys.exception(), ConnectionError):  # a killed sender
            super().handle_error(request, client_address)

    def drops(self, address, moment):
        return self.hooks.pop((address, moment), lambda: False)()

    def deliveries(self):
        return collections.Counter(self.delivered)


class Smtp(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(b"220 ready\r\n")
        address = None
        for line in self.rfile:
            verb = line[:4].upper()
            if verb == b"RCPT":
                address = line.partition(b"<")[2].partition(b">")[0].decode()
                if self.server.drops(address, "addressed"):
                    return
                if self.server.drops(address, "recipient"):
                    self.wfile.write(b"450 greylisted\r\n")
                    continue
            if verb == b"DATA":
                self.wfile.write(b"354 continue\r\n")
                if b".\r\n" not in self.rfile:
                    return
                if self.server.drops(address, "message"):
                    self.wfile.write(b"451 try later\r\n")
                    continue
                self.server.delivered.append(address)
                if self.server.drops(address, "delivered"):
                    return
            self.wfile.write(b"221 bye\r\n" if verb == b"QUIT" else b"250 ok\r\n")
            if verb == b"DATA" and self.server.drops(address, "acknowledged"):
                return


class Http(socketserver.StreamRequestHandler):
    def handle(self):
        headers = dict(line.lower().partition(b":")[::2] for line in iter(lambda: self.rfile.readline().strip(), b""))
        if not headers:
            return
        address = json.loads(self.rfile.read(int(headers[b"content-length"])))["item"]
        if self.server.drops(address, "addressed"):
            return
        if self.server.drops(address, "message"):
            self.wfile.write(b"HTTP/1.1 429 Too Many Requests\r\nConnection: close\r\n\r\n")
            return
        self.server.delivered.append(address)
        if not self.server.drops(address, "delivered"):
            self.wfile.write(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
