"""A webhook receiver that writes each delivery to its tenant's ledger."""

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from ledger import Event, Ledger


class Server(ThreadingHTTPServer):
    request_queue_size = 128

    def handle_error(self, request: object, client_address: object) -> None:
        """Nodes are killed in the middle of deliveries. A delivery that fails here is sent again, or is found missing."""


@contextmanager
def receive(ledgers: dict[int, Ledger]) -> Iterator[str]:
    """Yields the receiver's URL."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self) -> None:
            body = json.loads(self.rfile.read(int(self.headers["content-length"])))
            ledgers[int(body["tenant"])].events.append(Event.parse(self.headers["webhook-id"], body))
            self.send_response_only(204)
            self.end_headers()

    with Server(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/"
        finally:
            server.shutdown()
