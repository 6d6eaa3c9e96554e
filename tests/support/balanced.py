#!/usr/bin/env python3
"""Takes the place of the `tidegate` binary, and turns one `serve` into three nodes behind a load balancer.

Each HTTP request goes to a random node, so a test that was written for one node shows where nodes answer differently.
`TIDEGATE_BALANCED_BINARY` names the real binary. A node that cannot be multiplied runs alone.
"""

import asyncio
import contextlib
import ctypes
import json
import os
import random
import re
import signal
import socket
import subprocess
import sys
from pathlib import Path

BINARY = os.environ["TIDEGATE_BALANCED_BINARY"]
PR_SET_PDEATHSIG = 1
# These add a channel to the demo tenant, which a cluster does not have.
DEMO_ONLY = {"--wechat-sim", "--smtp", "--sip", "--ai"}


def take(arguments, *names):
    """Removes an option and returns its value."""
    for at, argument in enumerate(arguments):
        if argument in names:
            return arguments.pop(at) and arguments.pop(at)
    return None


def lease_ports():
    """A lock and three ports, by the rule of `tests/harness/src/ports.rs`."""
    for first in random.sample(range(10_000, 16_384, 16), 100):
        lock = socket.socket(type=socket.SOCK_DGRAM)
        with contextlib.suppress(OSError):
            lock.bind(("127.0.0.1", first))
            return lock, [first + 1, first + 2, first + 3]
    raise SystemExit("no free block of ports")


def write_configurations(home, original, ports):
    """One file for each node: the test's own, or the demo tenant, with a `[cluster]` table."""
    files = []
    for number in (1, 2, 3):
        demo, table, rest = (home / f"node{number}.toml").read_text().partition("[cluster]\n")
        demo = re.sub(r"(?s)\[tenant\.inbox\.allow].*?(?=\[tenant\.inbox\.face])", "", demo)
        cluster = re.sub(r'= "(node\d\.(crt|key)|cluster\.secret)"', lambda found: f'= "{home / found[1]}"', table + rest)
        cluster = re.sub(r"127\.0\.0\.1:900(\d)", lambda found: f"127.0.0.1:{ports[int(found[1])]}", cluster)
        file = (original.parent if original else home) / f"balanced{number}.toml"
        text = original.read_text() if original else demo
        if not re.search(r"(?m)^\[\[admin", text):
            # Each node would generate a token of its own.
            text += f'\n[[admin]]\nname = "operations"\nscope = "admin"\ntoken_file = "{home / "admin.token"}"\n'
        file.write_text(f"{text}\n{cluster}")
        files.append(file)
    return files


async def copy(reader, writer):
    with contextlib.suppress(OSError):
        while data := await reader.read(65_536):
            writer.write(data)
            await writer.drain()


async def forward(reader, writer, ports):
    """Passes one request on. The node closes the connection after it, so that the next one is balanced again."""
    with contextlib.suppress(OSError, asyncio.IncompleteReadError, asyncio.LimitOverrunError), contextlib.closing(writer):
        head = await reader.readuntil(b"\r\n\r\n")
        if not re.search(rb"(?im)^upgrade:", head):
            head = re.sub(rb"(?im)^connection:.*\n", b"", head[:-2]) + b"connection: close\r\n\r\n"
        node_reader, node_writer = await asyncio.open_connection("127.0.0.1", random.choice(ports))
        with contextlib.closing(node_writer):
            node_writer.write(head)
            copies = [asyncio.create_task(copy(reader, node_writer)), asyncio.create_task(copy(node_reader, writer))]
            await asyncio.wait(copies, return_when=asyncio.FIRST_COMPLETED)


async def wait_until_ready(port, directory):
    """A single node has applied its configuration when it prints its line. A cluster's does so later."""
    while True:
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        writer.write(b"GET /readyz HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n")
        if (await reader.read()).startswith(b"HTTP/1.1 200") and (directory / "configuration.json").exists():
            return
        await asyncio.sleep(0.05)


async def serve(arguments, listen, directory, original):
    home = directory / "cluster"
    if not home.exists():
        subprocess.run([BINARY, "cluster", "init", home, "--port", "9000"], check=True, stdout=subprocess.DEVNULL)
    _lock, ports = lease_ports()
    nodes = [
        await asyncio.create_subprocess_exec(
            *[BINARY, *arguments, "--listen", f"127.0.0.1:{port}", "--dir", directory / file.stem, "-c", file],
            stdout=subprocess.PIPE,
            preexec_fn=lambda: ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL),
        )
        for port, file in zip(ports, write_configurations(home, original, ports), strict=True)
    ]

    def pass_on(number):
        write_configurations(home, original, ports)
        for node in nodes:
            node.send_signal(number)

    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(number, pass_on, number)
    lines = [(await node.stdout.readline()).decode() for node in nodes]
    if not all(lines):
        return 1
    for number, port in enumerate(ports, 1):
        await wait_until_ready(port, directory / f"balanced{number}")
    # A new cluster is ready a moment before its AI agents have signed in.
    await asyncio.sleep(2)
    host, port = listen.rsplit(":", 1)
    server = await asyncio.start_server(lambda reader, writer: forward(reader, writer, ports), host, int(port), limit=1 << 20)
    line = json.loads(lines[0].replace(f"127.0.0.1:{ports[0]}", f"{host}:{server.sockets[0].getsockname()[1]}"))
    if not original or "admin.token" in (original.parent / "balanced1.toml").read_text().removeprefix(original.read_text()):
        line["admin_token"] = (home / "admin.token").read_text().strip()
    print(json.dumps(line), flush=True)
    return max([await node.wait() for node in nodes])


def main():
    arguments = sys.argv[1:]
    listen, directory, file = take(arguments, "--listen"), take(arguments, "--dir"), take(arguments, "-c", "--config")
    original = file and Path(file).resolve()
    is_single = arguments[:2] == ["serve", "--json"] and not (original and "[cluster]" in original.read_text())
    if not (is_single and listen and directory) or DEMO_ONLY & set(arguments):
        os.execv(BINARY, [BINARY, *sys.argv[1:]])
    sys.exit(asyncio.run(serve(arguments, listen, Path(directory).resolve(), original)))


main()
