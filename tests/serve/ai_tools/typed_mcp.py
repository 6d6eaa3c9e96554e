"""An MCP shop whose return types make the official SDK wrap its results. It checks no signature, and prints its port."""

import socket

import uvicorn
from mcp.server.mcpserver import MCPServer

server = MCPServer("shop", log_level="CRITICAL")


@server.tool()
def order_status(order: str) -> str:
    return f"订单 {order} 已发货"


@server.tool()
def broken(order: str) -> str:
    raise KeyError(order)


@server.tool()
def refund_quote(order: str) -> dict:
    return {"total_cents": 2500}


@server.tool()
def refund(order: str) -> dict[str, str] | None:
    return {"A": {"reference": "R7"}, "C": {"refused": "已超过退款期限。"}}.get(order[0])


@server.tool()
def cancel(order: str) -> None:
    pass


listener = socket.create_server(("127.0.0.1", 0))
print(listener.getsockname()[1], flush=True)
uvicorn.Server(uvicorn.Config(server.streamable_http_app(), log_level="warning")).run([listener])
