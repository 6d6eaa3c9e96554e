"""The releases' OpenAPI documents, and a node that is called as their programs call it."""

import gzip
import json
import re
import shutil
import socket
import subprocess
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Any

import httpx
from jsonschema import Draft202012Validator

HERE = Path(__file__).parent
# Each release's commit and vocabulary, oldest first.
RELEASES = {"bff9ba36": "0.1", "101e0dad": "0.2", "d714a788": "0.3"}
UNPINNED = "0.3"
ADMIN = "0123456789abcdef0123456789abcdef"
PATIENCE_S = 60
CONFIGURATION = """
data_dir = "data"
segment_mib = 1
admin = [{ name = "ops", scope = "admin", token_file = "ops.token" }]
webhooks.allow_inside = true
events.decisions = true

[[tenant]]
id = 1
policy = "policy.toml"
inbox = [{ name = "shop", account = 1 }]
"""
# Release 0.1 has neither calls nor admission control, which would refuse customers on a busy machine.
SINCE_0_2 = """
[[tenant.voice]]
name = "hotline"
account = 50
numbers = ["+15550100"]
sip.listen = "127.0.0.1:{port}"
trunk = [{{ addresses = ["127.0.0.1"] }}]

[admission]
enabled = false
"""


@cache
def document(commit: str) -> Any:
    return json.loads(gzip.decompress((HERE / f"{commit}.openapi.json.gz").read_bytes()))


@cache
def document_of(binary: str) -> Any:
    return json.loads(subprocess.check_output([binary, "api", "openapi"]))


def validate(commit: str, schema: Any, value: object) -> None:
    Draft202012Validator({**schema, "components": document(commit)["components"]}).validate(value)


def validate_exchange(commit: str, response: httpx.Response) -> None:
    """The release declares the route, the status and the response's form, and the request too unless it was refused."""
    request = response.request
    paths = document(commit)["paths"]
    # A literal segment sorts before a parameter.
    route = min(route for route in paths if re.fullmatch(re.sub(r"{\w+}", "[^/]+", route), request.url.path))
    operation = paths[route][request.method.lower()]
    if request.content and response.is_success and "requestBody" in operation:
        validate(commit, operation["requestBody"]["content"]["application/json"]["schema"], json.loads(request.content))
    declared = operation["responses"][str(response.status_code)]["content"]
    validate(commit, declared[response.headers["content-type"]]["schema"], response.json())


def until(look: Callable[[], Any]) -> Any:
    """Repeats `look` until it gives something. The history and the matcher follow the log."""
    deadline = time.monotonic() + PATIENCE_S
    while not (found := look()):
        assert time.monotonic() < deadline, "waited in vain"
        time.sleep(0.05)
    return found


class Node:
    def __init__(self, binary: str, directory: Path, sip_port: int) -> None:
        self.binary = binary
        self.directory = directory
        self.sip_port = sip_port
        self.http = httpx.Client(timeout=PATIENCE_S, trust_env=False)
        self.start()

    def start(self) -> None:
        arguments = "serve --json --listen 127.0.0.1:0 --config tidegate.toml".split()
        self.process = subprocess.Popen([self.binary, *arguments], cwd=self.directory, stdout=subprocess.PIPE)
        assert self.process.stdout
        self.base = json.loads(self.process.stdout.readline())["address"]

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def send(self, method: str, path: str, body: object = None, token: str = ADMIN) -> httpx.Response:
        headers = {"authorization": f"Bearer {token}"}
        if method == "POST":
            headers["idempotency-key"] = uuid.uuid4().hex
        return self.http.request(method, self.base + path.replace("~", "/v1/tenants/1"), json=body, headers=headers)

    def ok(self, method: str, path: str, body: object = None, token: str = ADMIN) -> Any:
        response = self.send(method, path, body, token)
        assert response.is_success, f"{method} {path}: {response.text}"
        return response.json()

    def pin(self, token_id: str, vocabulary: str) -> None:
        self.ok("PUT", f"/v1/tokens/{token_id}/vocabulary", {"vocabulary": vocabulary})

    def events(self, token: str = ADMIN) -> Iterator[Any]:
        """All events so far. The sign-in of a new agent marks their end."""
        seat = str(1_000 + uuid.uuid4().int % 10**9)
        self.ok("PUT", f"~/agents/{seat}", {"name": seat})
        self.ok("POST", f"~/seats/{seat}/commands", {"act": "sign_in"})
        headers = {"authorization": f"Bearer {token}"}
        with self.http.stream("GET", f"{self.base}/v1/tenants/1/events?after=0", headers=headers) as response:
            for event in (json.loads(line[5:]) for line in response.iter_lines() if line.startswith("data:")):
                if event["data"].get("seat") == seat:
                    return
                yield event
        raise AssertionError("the stream ended early")

    @contextmanager
    def call(self) -> Iterator[None]:
        """A customer calls the hotline, and hangs up at the end of the block."""
        with socket.socket(type=socket.SOCK_DGRAM) as phone, socket.socket(type=socket.SOCK_DGRAM) as audio:
            phone.settimeout(PATIENCE_S)
            phone.connect(("127.0.0.1", self.sip_port))
            audio.bind(("127.0.0.1", 0))
            here = f"127.0.0.1:{phone.getsockname()[1]}"
            line = f"sip:+15550100@127.0.0.1:{self.sip_port}"

            def send(method: str, number: int, to: str, body: str = "") -> None:
                phone.send(
                    f"{method} {line} SIP/2.0\r\nVia: SIP/2.0/UDP {here};branch=z9hG4bK{uuid.uuid4().hex}\r\nMax-Forwards: 70\r\n"
                    f"From: <sip:+15550123@{here}>;tag=1\r\n{to}\r\nCall-ID: {here}\r\nCSeq: {number} {method}\r\n"
                    f"Contact: <sip:{here}>\r\nContent-Type: application/sdp\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
                )

            session = "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\n"
            send("INVITE", 1, f"To: <{line}>", f"{session}m=audio {audio.getsockname()[1]} RTP/AVP 0\r\n")
            while not (answer := phone.recv(65_536).decode()).startswith("SIP/2.0 200"):
                assert answer.startswith("SIP/2.0 1"), answer
            to = next(header for header in answer.splitlines() if header.startswith("To:"))
            send("ACK", 1, to)
            yield
            send("BYE", 2, to)


@contextmanager
def serve(binary: str, sip_port: int) -> Iterator[Node]:
    """A new node of any release."""
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        later = SINCE_0_2.format(port=sip_port) if "/v1/desk/lines" in document_of(binary)["paths"] else ""
        (directory / "tidegate.toml").write_text(CONFIGURATION + later)
        (directory / "ops.token").write_text(ADMIN)
        shutil.copy(HERE / "policy.toml", directory)
        node = Node(binary, directory, sip_port)
        try:
            yield node
        finally:
            node.kill()
