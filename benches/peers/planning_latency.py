#!/usr/bin/env python3
"""Measures how much a running schedule calculation slows agents down.

Usage: planning_latency.py BINARY [SECONDS]

It starts a node of its own on loopback, with 200 agents. One agent pauses and resumes 200 times a second; each command is
answered once it is in the log. Idle phases alternate with phases in which the node solves a week for all 200.
"""

import datetime
import http.client
import json
import pathlib
import secrets
import subprocess
import sys
import tempfile
import time
from typing import Any

AGENTS = 200
PER_SECOND = 200
PHASE_S = 2.5
MONDAY = datetime.date(2040, 1, 2)
POLICY = "name = 'shop'\ndefault_queue = 'help'\ndefault_class = 'all'\nqueue = [{ name = 'help' }]\nclass = [{ name = 'all' }]\n"


class Client:
    def __init__(self, address: str, token: str) -> None:
        self.connection = http.client.HTTPConnection(address.removeprefix("http://"), timeout=30)
        self.token = token

    def call(self, method: str, path: str, body: Any = None) -> Any:
        is_file = isinstance(body, bytes)
        headers = {
            "authorization": f"Bearer {self.token}",
            "content-type": "application/octet-stream" if is_file else "application/json",
            "idempotency-key": secrets.token_hex(8),
        }
        content = body if is_file or body is None else json.dumps(body).encode()
        self.connection.request(method, f"/v1/tenants/1/{path}", content, headers)
        response = self.connection.getresponse()
        answer = json.load(response)
        if response.status >= 300:
            sys.exit(f"{method} {path}: {answer}")
        return answer

    def finish(self, job: Any) -> Any:
        while job["state"] in ("queued", "running"):
            time.sleep(0.1)
            job = self.call("GET", f"workforce/jobs/{job['id']}")
        if job["state"] != "done":
            sys.exit(f"a job failed: {job}")
        return job["result"]

    def running_jobs(self) -> int:
        self.connection.request("GET", "/metrics", headers={"authorization": f"Bearer {self.token}"})
        lines = self.connection.getresponse().read().decode().splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith("tidegate_workforce_jobs_running "))


def volumes() -> bytes:
    """Three weeks with about 7,700 contacts a day."""
    rows = ["start,queue,offered,aht_s"]
    for back in range(21, 0, -1):
        day = MONDAY - datetime.timedelta(days=back)
        rows += [f"{day}T{8 + half // 2:02}:{half % 2 * 30:02}:00,help,{250 + 13 * min(half, 23 - half)},300" for half in range(24)]
    return "\n".join(rows).encode()


def phase(agent: Client) -> list[float]:
    """The latencies in milliseconds."""
    latencies = []
    began = time.perf_counter()
    for number in range(int(PHASE_S * PER_SECOND) // 2 * 2):
        time.sleep(max(0.0, began + number / PER_SECOND - time.perf_counter()))
        sent = time.perf_counter()
        agent.call("POST", "seats/1/commands", {"act": "pause", "reason": "break"} if number % 2 else {"act": "ready"})
        latencies.append((time.perf_counter() - sent) * 1_000)
    return latencies


def percentile(values: list[float], share: float) -> float:
    return sorted(values)[int(share * len(values))]


def measure(admin: Client, agent: Client, seconds: float) -> None:
    data = admin.finish(admin.call("POST", "workforce/data?name=calls.csv&zone=UTC", volumes()))
    forecast = admin.finish(admin.call("POST", "workforce/forecasts", {"data": data["id"], "days": 7}))
    agent.call("POST", "seats/1/commands", {"act": "sign_in"})
    idle: list[list[float]] = []
    solving: list[float] = []
    until = time.monotonic() + seconds
    while len(idle) < 2 or time.monotonic() < until:
        idle.append(phase(agent))
        job = admin.call("POST", "workforce/schedules", {"forecast": forecast["id"]})
        solving += phase(agent)
        if admin.running_jobs() != 1:
            sys.exit(f"the calculation did not last for the phase: {admin.call('GET', 'workforce/jobs/' + job['id'])}")
        admin.call("DELETE", f"workforce/jobs/{job['id']}")
        while admin.running_jobs() > 0:
            time.sleep(0.05)
    all_idle, even, odd = ([value for part in parts for value in part] for parts in (idle, idle[::2], idle[1::2]))
    for name, values in (("idle", all_idle), ("solving", solving)):
        print(f"{name:8} {len(values):6} commands  p50 {percentile(values, 0.5):.2f} ms  p99 {percentile(values, 0.99):.2f} ms")
    print(f"p99 while solving: {percentile(solving, 0.99) / percentile(all_idle, 0.99) - 1:+.0%}")
    print(f"noise, between alternate idle phases: {percentile(odd, 0.99) / percentile(even, 0.99) - 1:+.0%}")


def main() -> None:
    with tempfile.TemporaryDirectory() as name:
        directory, token = pathlib.Path(name), secrets.token_hex(16)
        agents = ", ".join(f"{{ seat = {seat}, name = 'Agent {seat}' }}" for seat in range(1, AGENTS + 1))
        admin = "admin = [{ name = 'bench', scope = 'admin', token_file = 'admin.token' }]"
        tenant = f"[[tenant]]\nid = 1\npolicy = 'policy.toml'\ninbox = [{{ name = 'shop', account = 1 }}]\nagent = [{agents}]"
        (directory / "tidegate.toml").write_text(f"data_dir = 'data'\n{admin}\n{tenant}\n")
        (directory / "policy.toml").write_text(POLICY)
        (directory / "admin.token").write_text(token)
        command = [sys.argv[1], "serve", "--json", "--listen", "127.0.0.1:0", "-c", str(directory / "tidegate.toml")]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as node:
            try:
                assert node.stdout is not None
                started = json.loads(node.stdout.readline() or sys.exit("the node did not start"))
                clients = Client(started["address"], token), Client(started["address"], started["agents"][0]["token"])
                measure(*clients, float(sys.argv[2]) if len(sys.argv) > 2 else 70)
            finally:
                node.terminate()


if __name__ == "__main__":
    main()
