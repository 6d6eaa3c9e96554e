"""A shop's back end for Tidegate's tools over plain HTTP. It needs only Python, and keeps its orders in memory.

    python3 shop.py tools.key
"""

import base64
import hmac
import json
import sys
import threading
import time
from collections.abc import Mapping
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Literal, TypedDict

Result = dict[str, str | int]


class Customer(TypedDict):
    channel: str
    account: str
    id: str


class Amount(TypedDict):
    minor: int
    currency: str
    decimals: int


class Call(TypedDict):
    """What Tidegate vouches for. The arguments, by contrast, come from a customer or a model."""

    language: Literal["en", "zh"]
    customer: Customer | None
    amount: Amount | None
    idempotency_key: str | None


@dataclass
class Order:
    owner: str
    total_cents: int
    is_refunded: bool = False


def is_signed(key: bytes, headers: Mapping[str, str], body: bytes) -> bool:
    """Checks a Standard Webhooks signature that is at most five minutes old. Header names are in lower case."""
    sent_at = headers.get("webhook-timestamp", "")
    signed = f"{headers.get('webhook-id')}.{sent_at}.".encode() + body
    expected = b"v1," + base64.b64encode(hmac.digest(key, signed, "sha256"))
    return hmac.compare_digest(expected, headers.get("webhook-signature", "").encode()) and abs(time.time() - int(sent_at)) < 300


def read_key(path: str | Path) -> bytes:
    return base64.b64decode(Path(path).read_text().strip().removeprefix("whsec_"))


def say(call: Call, english: str, chinese: str) -> str:
    return chinese if call["language"] == "zh" else english


class Shop:
    def __init__(self) -> None:
        self.orders = {"A1001": Order("wei", 2_500), "A1002": Order("wei", 48_000), "B2001": Order("ada", 1_800)}
        self.refunds: dict[str, Result] = {}
        self.lock = threading.Lock()

    def status(self, call: Call, number: str) -> Result:
        order, customer = self.orders.get(number.upper()), call["customer"]
        # Only the shop knows who owns an order. Somebody else's looks like none at all.
        if not order or not customer or (customer["channel"], customer["id"]) != ("web", order.owner):
            return {"refused": say(call, "We found no such order in your account.", "您的账户下没有这个订单。")}
        status = say(call, "refunded", "已退款") if order.is_refunded else say(call, "shipped", "已发货")
        # No tool lists the note among its fields, so nobody sees it.
        return {"order": number.upper(), "status": status, "total_cents": order.total_cents, "note": "margin 41 %"}

    def quote(self, call: Call, number: str) -> Result:
        found = self.status(call, number)
        if "refused" not in found and self.orders[number.upper()].is_refunded:
            return {"refused": say(call, "This order was already refunded.", "该订单已退款。")}
        return found

    def refund(self, call: Call, number: str) -> Result:
        key, amount = call["idempotency_key"], call["amount"]
        # A real shop stores the key and the refund in one transaction.
        with self.lock:
            if key and key in self.refunds:
                return self.refunds[key]
            quote = self.quote(call, number)
            if "refused" in quote:
                return quote
            if not key or not amount or amount["minor"] != quote["total_cents"]:
                return {"refused": say(call, "The amount has changed. Please ask again.", "金额有变动，请重新申请。")}
            self.pay(number.upper())
            self.refunds[key] = {"reference": f"R{len(self.refunds) + 1}"}
            return self.refunds[key]

    def pay(self, number: str) -> None:
        self.orders[number].is_refunded = True


def http_server(shop: Shop, key: bytes, port: int) -> ThreadingHTTPServer:
    routes = {"/order_status": shop.status, "/refund_quote": shop.quote, "/refund": shop.refund}

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers.get("content-length", 0)))
            if not is_signed(key, {name.lower(): value for name, value in self.headers.items()}, body):
                return self.send_error(401)
            if self.path not in routes:
                return self.send_error(404)
            call = json.loads(body)
            result = json.dumps({} if call["purpose"] == "test" else routes[self.path](call, call["arguments"]["order"])).encode()
            self.send_response(200)
            self.send_header("content-type", "application/json")
            self.send_header("content-length", str(len(result)))
            self.end_headers()
            self.wfile.write(result)

    return ThreadingHTTPServer(("127.0.0.1", port), Handler)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    http_server(Shop(), read_key(sys.argv[1]), 8700).serve_forever()
