"""The shop of examples/tools, watched and held through the files of a directory. It prints its port.

    tool_shop.py http|mcp|mcp-session DIRECTORY

It appends each refund request to `requests` and each payment to `paid`. While `hold` exists, a refund is paid but not answered.
While `down` exists, every request fails. `mcp-session` refuses discovery, as a server of an earlier protocol does.
"""

import importlib
import json
import socket
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "examples" / "tools"))
example = importlib.import_module("shop")
transport, directory = sys.argv[1], Path(sys.argv[2])


def record(name, value):
    with (directory / name).open("a") as file:
        file.write(json.dumps(value) + "\n")


class Watched(example.Shop):
    def status(self, call, number):
        if number.startswith("X") and call["customer"]:
            call = call | {"customer": {"channel": "web", "id": "anybody"}}
        return super().status(call, number)

    def pay(self, number):
        # The order stays refundable, so that only Tidegate and the idempotency key prevent a second payment.
        record("paid", number)

    def refund(self, call, number):
        record("requests", call)
        result = super().refund(call, number)
        while (directory / "hold").exists():
            time.sleep(0.02)
        return result


is_signed = example.is_signed
example.is_signed = lambda *request: is_signed(*request) and not (directory / "down").exists()
shop, key = Watched(), example.read_key(directory / "tools.key")
shop.orders |= {f"W{n}": example.Order("wei", 9_000) for n in range(1000, 1010)}
# For customers of other channels than the web.
shop.orders["X1001"] = example.Order("anybody", 2_500)
if transport == "http":
    server = example.http_server(shop, key, 0)
    print(server.server_port, flush=True)
    server.serve_forever()
else:
    import uvicorn
    from starlette.responses import Response

    inner = importlib.import_module("shop_mcp").mcp_app(shop, key)

    async def app(scope, receive, send):
        is_refused = transport == "mcp-session" and (b"mcp-method", b"server/discover") in scope.get("headers", [])
        await (Response(status_code=400) if is_refused else inner)(scope, receive, send)

    listener = socket.create_server(("127.0.0.1", 0))
    print(listener.getsockname()[1], flush=True)
    uvicorn.Server(uvicorn.Config(app, log_level="warning")).run([listener])
