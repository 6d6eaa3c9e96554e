"""The same shop as an MCP server, on the official Python SDK.

    pip install mcp==2.4.1
    python3 shop_mcp.py tools.key
"""

# mypy: disable-error-code="import-not-found"

import sys
from typing import cast

import uvicorn
from mcp.server.mcpserver import Context, MCPServer
from shop import Call, Result, Shop, is_signed, read_key
from starlette.applications import Starlette
from starlette.middleware.base import BaseHTTPMiddleware, RequestResponseEndpoint
from starlette.requests import Request
from starlette.responses import Response


def call_of(context: Context) -> Call:
    return cast(Call, context.request_context.meta["tidegate/call"])


def mcp_app(shop: Shop, key: bytes) -> Starlette:
    def order_status(order: str, context: Context) -> Result:
        """Says where one of the customer's orders is."""
        return shop.status(call_of(context), order)

    def refund_quote(order: str, context: Context) -> Result:
        """Says what a refund would pay. Changes nothing."""
        return shop.quote(call_of(context), order)

    def refund(order: str, context: Context) -> Result:
        """Refunds an order, once for each idempotency key."""
        return shop.refund(call_of(context), order)

    async def check_signature(request: Request, call_next: RequestResponseEndpoint) -> Response:
        return await call_next(request) if is_signed(key, request.headers, await request.body()) else Response(status_code=401)

    server = MCPServer("shop", log_level="WARNING")
    for tool in (order_status, refund_quote, refund):
        server.add_tool(tool)
    app = server.streamable_http_app()
    app.add_middleware(BaseHTTPMiddleware, dispatch=check_signature)
    return app


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    uvicorn.run(mcp_app(Shop(), read_key(sys.argv[1])), host="127.0.0.1", port=8700)
