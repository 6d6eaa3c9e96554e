"""What waiting customers cost an edge: edge_sockets.py PATH_OF_TIDEGATE [SOCKETS]

It starts one data node and two edges on loopback. 15,000 customers connect to the first edge, begin a contact and wait. It prints
each node's memory for a socket, and its CPU while they wait. The second edge has no clients.
"""

import asyncio
import base64
import contextlib
import json
import os
import resource
import socket
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from pathlib import Path

NODES = {"data": "", "edge": 'role = "edge"', "idle": 'role = "edge"'}
WATCH_SECONDS, AT_ONCE = 20, 32
POLICY = 'name = "shop"\ndefault_queue = "help"\ndefault_class = "all"\nclass = [{ name = "all" }]\nqueue = [{ name = "help" }]\n'


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


def write_files(binary: str, home: Path, ports: dict[str, int]) -> None:
    listed = ""
    for name, role in NODES.items():
        key = json.loads(subprocess.check_output([binary, "cluster", "keys", name, "--dir", home, "--json"]))["key"]
        listed += f'[[cluster.node]]\nname = "{name}"\naddress = "127.0.0.1:{ports[name]}"\nkeys = ["{key}"]\n{role}\n'
    (home / "policy.toml").write_text(POLICY)
    (home / "secret").write_text(os.urandom(32).hex())
    for name in NODES:
        (home / f"{name}.toml").write_text(
            f'listen = "127.0.0.1:{ports[name]}"\ndata_dir = "{name}"\nadmission = {{ enabled = false }}\n'
            f'web = {{ connections = 1000000 }}\n[cluster]\nname = "bench"\ncertificate = "{name}.crt"\n'
            f'private_key = "{name}.key"\nsecret_file = "secret"\n{listed}'
            '[[tenant]]\nid = 1\npolicy = "policy.toml"\ninbox = [{ name = "shop", account = 1 }]\n'
        )


def wait_until_ready(port: int) -> None:
    for _ in range(600):
        with contextlib.suppress(urllib.error.URLError):
            urllib.request.urlopen(f"http://127.0.0.1:{port}/v1/web/inbox?inbox=shop").close()
            urllib.request.urlopen(f"http://127.0.0.1:{port}/readyz").close()
            return
        time.sleep(0.1)
    sys.exit(f"the node on port {port} is not ready")


def frame(opcode: int, payload: bytes) -> bytes:
    """A short frame whose mask is zero."""
    return bytes([0x80 | opcode, 0x80 | len(payload), 0, 0, 0, 0]) + payload


async def customer(port: int, number: int, places: asyncio.Semaphore, waiting: list[int]) -> None:
    await places.acquire()
    # One source address has too few ports for 100,000.
    reader, writer = await asyncio.open_connection("127.0.0.1", port, local_addr=(f"127.0.0.{1 + number // 20_000}", 0))
    key = base64.b64encode(os.urandom(16)).decode()
    upgrade = f"host: edge\r\nconnection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\nsec-websocket-key: {key}"
    writer.write(f"GET /v1/web/ws?inbox=shop HTTP/1.1\r\n{upgrade}\r\n\r\n".encode())
    await reader.readuntil(b"\r\n\r\n")
    writer.write(frame(1, b'{"type":"hello","session":{}}'))
    while True:
        first, length = await reader.readexactly(2)
        payload = await reader.readexactly(int.from_bytes(await reader.readexactly(2), "big") if length == 126 else length)
        if first & 15 == 9:
            writer.write(frame(10, payload))
            continue
        said = json.loads(payload) if first & 15 == 1 else {"type": "error", "closed": payload}
        if said["type"] in ("welcome", "busy"):
            writer.write(frame(1, b'{"type":"begin","client_msg_id":"1"}'))
        elif said["type"] == "ack":
            waiting.append(number)
            places.release()
        elif said["type"] == "error":
            raise RuntimeError(f"customer {number}: {said}")


def usage(pid: int) -> tuple[int, float]:
    """Resident bytes that no file backs, and CPU seconds."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    kib = Path(f"/proc/{pid}/status").read_text().partition("RssAnon:")[2].split()[0]
    return int(kib) * 1024, (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


async def measure(pids: dict[str, int], port: int, count: int) -> None:
    empty = {name: usage(pid) for name, pid in pids.items()}
    waiting: list[int] = []
    places = asyncio.Semaphore(AT_ONCE)
    customers = asyncio.gather(*(customer(port, number, places, waiting) for number in range(count)))
    while len(waiting) < count and not customers.done():
        await asyncio.sleep(0.2)
    full = {name: usage(pid) for name, pid in pids.items()}
    await asyncio.wait([customers], timeout=WATCH_SECONDS)
    if customers.done():
        customers.result()
    for name, pid in pids.items():
        memory, cpu = usage(pid)
        print(
            f"{name}: {empty[name][0] / 1e6:.0f} MB empty, {memory / 1e6:.0f} MB with {count} sockets, "
            f"{(memory - empty[name][0]) / count / 1e3:.1f} kB each; "
            f"{(full[name][1] - empty[name][1]) / count * 1e3:.2f} ms of CPU "
            f"for each arrival; {(cpu - full[name][1]) / WATCH_SECONDS:.3f} core while they wait"
        )
    customers.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await customers


def main() -> None:
    binary, count = sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 15_000
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as running:
        home, ports, pids = Path(directory), {name: free_port() for name in NODES}, {}
        write_files(binary, home, ports)
        for name in NODES:
            command = [binary, "serve", "--json", "-c", str(home / f"{name}.toml")]
            node = running.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL))
            running.callback(node.kill)
            pids[name] = node.pid
        for port in ports.values():
            wait_until_ready(port)
        asyncio.run(measure(pids, ports["edge"], count))


if __name__ == "__main__":
    main()
