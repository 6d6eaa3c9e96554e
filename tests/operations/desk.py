"""An agent's desk on a WebSocket, and a chat with a customer who has been here before."""

import json
import socket
from contextlib import closing

from client import Json
from installation import Node
from tenant import Tenant
from waiting import PATIENCE_S, Stuck, wait_for

REGULAR_CUSTOMER = "regular"
TEXT_FRAME = 1
CLOSE_FRAME = 8
HANDSHAKE = (
    "GET /v1/desk/ws HTTP/1.1\r\nhost: localhost\r\nconnection: Upgrade\r\nupgrade: websocket\r\n"
    "sec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
)


class SignedOut(Stuck):
    """The node says so on an open socket."""


class Desk:
    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_S / 2)
        self.stream = self.socket.makefile("rb")
        self.frames: list[Json] = []
        self.socket.sendall(HANDSHAKE.encode())
        while self.stream.readline().strip():
            pass

    def send(self, kind: str, **fields: object) -> None:
        # Padded to need a length of two bytes, and masked with zeros.
        payload = json.dumps({"type": kind, **fields}).encode().ljust(126)
        self.socket.sendall(b"\x81\xfe" + len(payload).to_bytes(2) + bytes(4) + payload)

    def expect(self, kind: str, **fields: object) -> Json:
        wanted = {"type": kind, **fields}
        while not (matches := [frame for frame in self.frames if wanted.items() <= frame.items()]):
            if any(frame.get("presence") == "signed_out" for frame in self.frames):
                raise SignedOut(f"the desk was signed out while it waited for {wanted}")
            try:
                self.read_frame()
            except OSError as error:
                raise Stuck(f"the desk waited for {wanted}: {error}; its last frames: {self.frames[-3:]}") from error
        return matches[0]

    def read_frame(self) -> None:
        head = self.stream.read(2)
        if len(head) < 2:
            raise ConnectionError("the connection ended")
        length = head[1] if head[1] < 126 else int.from_bytes(self.stream.read(2 if head[1] == 126 else 8))
        payload = self.stream.read(length)
        if head[0] & 15 == CLOSE_FRAME:
            raise ConnectionError(f"closed with {int.from_bytes(payload[:2])} {payload[2:].decode()}")
        if head[0] & 15 == TEXT_FRAME:
            self.frames.append(json.loads(payload))

    def close(self) -> None:
        self.stream.close()
        self.socket.close()


def sign_in(tenant: Tenant, node: Node) -> Desk | None:
    """A restore ends all desk tokens, and other shards learn of it a little later. An agent then signs in again."""
    token = tenant.installation.admin(node).insist("POST", f"{tenant.path}/seats/1/token", {})["token"]
    desk = Desk(node.port)
    desk.send("sign_in", token=token)
    desk.read_frame()
    if any(frame.get("problem", {}).get("type") == "/problems/token-expired" for frame in desk.frames):
        desk.close()
        return None
    return desk


def serve_regular_customer(tenant: Tenant, node: Node) -> None:
    """The lease of an earlier desk may end on another node just as this one signs in. The agent then signs in again, once."""
    try:
        serve_at_new_desk(tenant, node)
    except SignedOut as error:
        tenant.installation.log(str(error))
        serve_at_new_desk(tenant, node)


def serve_at_new_desk(tenant: Tenant, node: Node) -> None:
    """The agent accepts the chat, and sees what the customer writes next."""
    client = tenant.client(node)
    desk = wait_for("a desk token that works", lambda: sign_in(tenant, node))
    assert desk
    with closing(desk):
        desk.expect("welcome")
        conversation = tenant.begin(client, {"customer": REGULAR_CUSTOMER, "queue": "desk"}).conversation
        try:
            desk.send("presence", state="ready", command_id=tenant.unique("command"))
            offer = desk.expect("offered", conversation=conversation)["offer"]
            desk.send("accept", offer=offer, command_id=tenant.unique("command"))
            desk.expect("assigned", conversation=conversation)
            desk.expect("item", text=tenant.say(client, REGULAR_CUSTOMER, conversation).text)
        finally:
            tenant.leave(client, conversation)
        command = tenant.unique("command")
        desk.send("presence", state="paused", reason="break", command_id=command)
        desk.expect("ack", command_id=command)
