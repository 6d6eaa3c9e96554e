"""What tenants cost to create and to keep, each with an inbox and an AI agent: tenants.py PATH_OF_TIDEGATE [TENANTS]

It starts a node on loopback and on the disk of TMPDIR, and creates 2,000 small tenants over the API, one after the other.
"""

import contextlib
import http.client
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

from node_setup import ONE_TENANT, TOKEN

ROOT = Path(__file__).resolve().parents[2]
# The node lists its files every ten seconds, so a watch covers three such rounds.
SETTLE_SECONDS, WATCH_SECONDS = 10, 30
POLICY = """name = "shop"
default_queue = "bot"
default_class = "regular"
skills = ["ai"]
class = [{ name = "regular" }]
queue = [{ name = "bot", step = [{ name = "bot", who = "ai" }] }, { name = "people", step = [{ name = "people", who = "not ai" }] }]
"""
INBOX = {"settings": {"origins": ["https://shop.example"]}}
AGENT = {
    "settings": {"faq": ["faq.toml"], "people": "people"},
    "files": {"faq.toml": {"text": (ROOT / "examples/faq/shop.en.toml").read_text()}},
}


class Node:
    def __init__(self, pid: int, address: str) -> None:
        self.pid = pid
        self.connection = http.client.HTTPConnection(address.removeprefix("http://").rstrip("/"))
        self.refusals = 0

    def call(self, method: str, path: str, body: object = None) -> Any:
        headers = {"authorization": f"Bearer {TOKEN}", "content-type": "application/json"}
        while True:
            self.connection.request(method, f"/v1/tenants/{path}", None if body is None else json.dumps(body), headers)
            response = self.connection.getresponse()
            answer = json.load(response)
            if response.status < 300:
                return answer
            assert response.status in (429, 503) and "retry_after_ms" in answer, (path, answer)
            self.refusals += 1
            time.sleep(answer["retry_after_ms"] / 1000)

    def create_ms(self, tenant: int) -> float:
        began = time.monotonic()
        self.call("PUT", str(tenant), {"size": "small", "copy_policy_from": 1})
        self.call("PUT", f"{tenant}/resources/inbox/shop-{tenant}", INBOX)
        self.call("PUT", f"{tenant}/resources/ai/bot", AGENT)
        return (time.monotonic() - began) * 1000

    def check(self, tenant: int) -> None:
        """Both resources are in force, and the AI agent is ready for a contact."""
        inbox, agent = (self.call("GET", f"{tenant}/resources/{name}") for name in [f"inbox/shop-{tenant}", "ai/bot"])
        seat = self.call("GET", f"{tenant}/seats/{agent['settings']['seat']}")
        assert not inbox.get("error") and not agent.get("error") and seat["presence"] == "ready", (inbox, agent, seat)

    def write(self) -> None:
        self.call("PUT", "1/agents/1", {"name": uuid.uuid4().hex})

    def kilobytes(self, field: str) -> float:
        return int(Path(f"/proc/{self.pid}/status").read_text().split(f"{field}:")[1].split()[0]) * 1.024

    def cpu_seconds(self) -> float:
        # Linux's id of another process's CPU clock, which includes threads that have ended.
        return time.clock_gettime(~self.pid << 3 | 2)

    def cpu_percent(self, each_second: Callable[[], None] = lambda: None) -> float:
        self.connection.close()
        time.sleep(SETTLE_SECONDS)
        began, before = time.monotonic(), self.cpu_seconds()
        for _ in range(WATCH_SECONDS):
            each_second()
            time.sleep(1)
        return (self.cpu_seconds() - before) / (time.monotonic() - began) * 100

    def costs(self) -> tuple[float, float, float, float]:
        return self.cpu_percent(), self.cpu_percent(self.write), self.kilobytes("VmRSS"), self.kilobytes("VmPTE")


def main(tidegate: str, count: int) -> None:
    with contextlib.ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        for name, text in [("tidegate.toml", ONE_TENANT), ("policy.toml", POLICY), ("token", TOKEN)]:
            (directory / name).write_text(text)
        command = [tidegate, "serve", "--json", "-c", str(directory / "tidegate.toml")]
        server = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE))
        stack.callback(server.terminate)
        assert server.stdout
        node = Node(server.pid, json.loads(server.stdout.readline())["address"])
        before = node.costs()
        tenants = range(2, count + 2)
        times = [node.create_ms(tenant) for tenant in tenants]
        after = node.costs()
        for tenant in tenants:
            node.check(tenant)
        some = max(count // 20, 1)
        first, last = statistics.median(times[:some]), statistics.median(times[-some:])
        print(f"{count} tenants; load {os.getloadavg()[0]:.2f}; {node.refusals} requests were repeated")
        print(f"Creating one, median of the first / last {some}: {first:.1f} / {last:.1f} ms, ratio {last / first:.2f}")
        print(f"Creating one, of all: p99 {sorted(times)[count * 99 // 100]:.1f} ms, most {max(times):.1f} ms")
        resident, tables = ((after[at] - before[at]) / count for at in (2, 3))
        print(f"Memory of one: {resident:.0f} kB resident, and {tables:.0f} kB of page tables in the kernel")
        for at, name in enumerate(["idle", "with one write a second to another tenant"]):
            each = (after[at] - before[at]) * 10_000 / count
            print(f"Share of a core, {name}: {before[at]:.2f}% before, {after[at]:.2f}% after; {each:.1f} µs a second for each")


main(sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 2000)
