"""A page with the chat widget at http://127.0.0.1:8701, on which every visitor is signed in as the customer "wei".

    python3 storefront.py site.key
"""

import base64
import hmac
import json
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

PAGE = """<!doctype html><title>Shop</title><p>Your orders: A1001 and A1002.</p>
<script>window.tidegate = [["identify", { name: "Wei", identity: "IDENTITY" }], ["open"]];</script>
<script src="http://127.0.0.1:8080/widget.js" data-inbox="shop" async></script>"""


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def identity(key: bytes, user: str) -> str:
    parts = [{"alg": "HS256", "typ": "JWT", "kid": "k1"}, {"aud": "shop", "sub": user, "exp": int(time.time()) + 600}]
    signed = ".".join(encoded(json.dumps(part).encode()) for part in parts)
    return f"{signed}.{encoded(hmac.digest(key, signed.encode(), 'sha256'))}"


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("content-type", "text/html; charset=utf-8")
        self.end_headers()
        self.wfile.write(PAGE.replace("IDENTITY", identity(Path(sys.argv[1]).read_bytes().strip(), "wei")).encode())


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    ThreadingHTTPServer(("127.0.0.1", 8701), Handler).serve_forever()
