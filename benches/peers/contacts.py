#!/usr/bin/env python3
"""The cost of a whole contact: a thin durable server as the floor, one node and three nodes, in alternating runs.

    contacts.py PATH_OF_TIDEGATE [--rounds 3] [--seconds 10] [--rates 100 300] [--quota 0.2] [--parts cost,surge,rush,waiting]

All servers share the first core. The load generator has the second, with nginx in the surges and the rush. Both programs of
`contacts/` are built first. The cost of a contact falls as batches grow, so compare figures of one column only.

In the surges a cgroup holds each node to `--quota` cores, so that the generator is not what saturates. That usually needs root.
"""

import argparse
import json
import math
import os
import re
import resource
import socket
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
from collections import defaultdict
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path
from statistics import median
from typing import Any

Json = dict[str, Any]

ROOT = Path(__file__).resolve().parents[2]
TARGET = ROOT / os.environ.get("TIDEGATE_PEERS_DIR", "target/peers") / "contacts"
SERVER_CORE, LOAD_CORE = "0", "1"
AGENTS = {"shop": 100, "quiet": 20}
POLICY = """name = "peak"
default_queue = "shop"
default_class = "regular"
class = [{ name = "regular" }]
queue = [{ name = "shop" }]
"""
# The generator's agents and its one address are faster than the defaults allow.
RATES = "[desk]\nframes_per_second = 1000\nframes_burst = 1000\n[web]\nsessions_per_second = 1000000\n"
BACKLOG = re.compile(r"^tidegate_history_\w*lag\w*(?:\{.*\})? (\S+)$", re.MULTILINE)
# A refusal would count towards the cost of the contacts that were served.
NO_REFUSALS = "admission = { runtime_delay_ms = 10000, input_delay_ms = 10000 }"
WIDGET = {"widget": True, "returning": 0.3}
# In a surge behind nginx, visitors wait for this long.
PATIENCE_S = 10
# With fewer, a cluster's slower answers keep its batches small, and it stays far below its capacity.
CUSTOMERS_AT_CAPACITY = 600
# With a longer one, throttling would look like a stall to the node.
QUOTA_PERIOD_US = 10_000


def free_ports(count: int) -> int:
    """The first of some consecutive ports, below those that the kernel gives to clients."""
    for first in range(21_000 + os.getpid() % 1_000 * 8, 32_000, count):
        try:
            with ExitStack() as stack:
                for port in range(first, first + count):
                    stack.enter_context(socket.socket()).bind(("127.0.0.1", port))
            return first
        except OSError:
            continue
    raise RuntimeError("no free ports")


def load_core_ticks() -> tuple[int, int]:
    """The idle ones, and all."""
    line = next(line for line in Path("/proc/stat").read_text().splitlines() if line.startswith(f"cpu{LOAD_CORE} "))
    ticks = [int(field) for field in line.split()[1:9]]
    return ticks[3] + ticks[4], sum(ticks)


class Run(ExitStack):
    """Servers and a load generator, which end with the `with` block."""

    def __init__(self) -> None:
        super().__init__()
        self.dir = Path(self.enter_context(tempfile.TemporaryDirectory()))
        # Removed after the processes, which are entered later.
        self.cgroups = self.enter_context(ExitStack())
        self.pids: list[int] = []
        self.addresses: list[str] = []
        # The addresses of the edges, whose processes follow the data nodes' in `pids`.
        self.edges: list[str] = []
        self.agents = ["floor"] * AGENTS["shop"]
        self.token = ""

    def spawn(self, core: str, *command: str | Path) -> "subprocess.Popen[str]":
        log = self.enter_context(open(self.dir / "log", "a"))
        pinned = ["taskset", "-c", core, *map(str, command)]
        process = self.enter_context(subprocess.Popen(pinned, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True))
        # Only nginx's master must be asked, so that it ends its workers.
        self.callback(process.terminate if command[0] == "/usr/sbin/nginx" else process.kill)
        return process

    def line(self, process: "subprocess.Popen[str]") -> str:
        assert process.stdout
        line: str = process.stdout.readline().strip()
        if not line:
            raise RuntimeError(f"{process.args!r} has ended:\n{(self.dir / 'log').read_text()[-4_000:]}")
        return line

    def start_floor(self) -> None:
        floor = self.spawn(SERVER_CORE, TARGET / "release/floor", self.dir / "floor.log")
        self.pids, self.addresses = [floor.pid], [self.line(floor)]

    def start_nodes(self, binary: str, count: int, settings: str = "", edges: int = 0, cores: str = SERVER_CORE) -> None:
        site, nodes = self.dir / "site", []
        layout = ["--port", str(free_ports(3 + edges)), *(["--edges", str(edges)] if edges else [])]
        subprocess.run([binary, "cluster", "init", site, *layout], check=True, capture_output=True)
        (site / "peak.toml").write_text(POLICY)
        self.token = (site / "admin.token").read_text().strip()
        tenants = ""
        for number, (inbox, agents) in enumerate(AGENTS.items(), 1):
            tenants += f"[[tenant]]\nid = {number}\npolicy = 'peak.toml'\n"
            tenants += f"[[tenant.inbox]]\nname = '{inbox}'\naccount = {number}\norigins = ['https://shop.example']\n"
            tenants += "".join(f"[[tenant.agent]]\nseat = {seat}\nname = 'Agent'\nunits = 8\n" for seat in range(1, agents + 1))
        for file in sorted(site.glob("node?.toml"))[:count] + sorted(site.glob("edge?.toml")):
            text = file.read_text()
            head, tail = text[: text.index("\n[[tenant]]")], text[text.index("\n[[admin]]") :]
            tail = tail if count > 1 else tail[: tail.index("\n[cluster]")]
            file.write_text(f"{head}\n{settings}\n{tail}\n[http]\ntrusted_proxies = ['127.0.0.1']\n{RATES}{tenants}")
            nodes.append(self.spawn(cores, binary, "serve", "--json", "-c", file))
        lines = [json.loads(self.line(node)) for node in nodes]
        self.pids, addresses = [node.pid for node in nodes], [line["address"].removeprefix("http://") for line in lines]
        self.addresses, self.edges = addresses[:count], addresses[count:]
        self.agents = [agent["token"] for agent in lines[0]["agents"]]
        for address in self.addresses:
            while not ((status := json.loads(self.get(address, "/v1/status")))["ready"] and status["tenants"][-1]["policy"]):
                time.sleep(0.05)
        for address in self.edges:
            while not self.is_ready(address):
                time.sleep(0.05)

    def limit_nodes(self, cores: float) -> None:
        """Puts each node in a cgroup below this process's own."""
        lines = (line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines())
        own = {controller: path[1:] for _, controllers, path in lines for controller in controllers.split(",")}
        quota_us = round(cores * QUOTA_PERIOD_US)
        if "cpu" in own:
            parent = Path("/sys/fs/cgroup/cpu", own["cpu"])
            settings = {"cpu.cfs_period_us": str(QUOTA_PERIOD_US), "cpu.cfs_quota_us": str(quota_us)}
        else:
            parent = Path("/sys/fs/cgroup", own[""])
            settings = {"cpu.max": f"{quota_us} {QUOTA_PERIOD_US}"}
        for pid in self.pids:
            cgroup = parent / f"tidegate-bench-{pid}"
            cgroup.mkdir()
            self.cgroups.callback(cgroup.rmdir)
            for name, value in (settings | {"cgroup.procs": str(pid)}).items():
                (cgroup / name).write_text(value)

    def is_ready(self, address: str) -> bool:
        with suppress(urllib.error.HTTPError):
            self.get(address, "/readyz")
            return True
        return False

    def start_nginx(self) -> str:
        """The shipped configuration without TLS, whose handshakes would use up the load's core and never reach a node."""
        port, site = free_ports(1), (ROOT / "packaging/nginx/tidegate.conf").read_text()
        site = site.replace("server 127.0.0.1:8080", "; ".join(f"server {address}" for address in self.addresses))
        site = re.sub(r"\n *ssl_.*", "", site.replace("listen 443 ssl", f"listen 127.0.0.1:{port} reuseport backlog=4096"))
        site = re.sub(r"/var/(log/nginx|cache)", str(self.dir), site)
        paths = "".join(f"{name}_temp_path {name};" for name in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
        # An open page takes two of a worker's files.
        main = "daemon off; pid pid; error_log stderr; worker_processes 2; events { worker_connections 19000; }"
        (self.dir / "nginx.conf").write_text(f"{main} http {{ {paths}\n{site} }}")
        self.dir.chmod(0o755)
        nginx = self.spawn(LOAD_CORE, "/usr/sbin/nginx", "-p", self.dir, "-c", "nginx.conf")
        while not (self.dir / "pid").exists():
            if nginx.poll() is not None:
                self.line(nginx)
            time.sleep(0.05)
        return f"127.0.0.1:{port}"

    def start_load(self, nginx: bool = False, agents: bool = True) -> list[str]:
        """Returns the addresses that the load goes to."""
        addresses = [self.start_nginx()] if nginx else self.edges or self.addresses
        self.load = self.spawn(LOAD_CORE, TARGET / "release/load", *addresses)
        if agents:
            self.do("agents", tokens=self.agents)
        return addresses

    def do(self, action: str, **fields: object) -> Json:
        """One command of the generator: see contacts/src/load/main.rs. `generator` is the busy share of its core, with nginx."""
        idle_before, all_before = load_core_ticks()
        print(json.dumps({"do": action, **fields}), file=self.load.stdin, flush=True)
        report: Json = json.loads(self.line(self.load))
        idle_after, all_after = load_core_ticks()
        return report | {"generator": 1 - (idle_after - idle_before) / max(1, all_after - all_before)}

    def get(self, address: str, path: str) -> str:
        request = urllib.request.Request(f"http://{address}{path}", headers={"Authorization": f"Bearer {self.token}"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            return str(response.read().decode())

    def cpu_seconds_of_each(self) -> list[float]:
        """Includes threads that have ended."""
        fields = (Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split() for pid in self.pids)
        return [(int(stat[11]) + int(stat[12])) / os.sysconf("SC_CLK_TCK") for stat in fields]

    def cpu_seconds(self) -> float:
        return sum(self.cpu_seconds_of_each())

    def resident_bytes(self) -> int:
        return max(int(Path(f"/proc/{pid}/statm").read_text().split()[1]) for pid in self.pids) * resource.getpagesize()

    def catch_up(self) -> None:
        """Waits until every node's history and search index have everything."""
        for address in self.addresses if self.token else []:
            while any(float(lag) > 0 for lag in BACKLOG.findall(self.get(address, "/metrics"))):
                time.sleep(0.25)


def checked(report: Json) -> Json:
    """A speed counts only if nobody was dropped."""
    if failures := [report[who]["failures"] for who in ["shop", "quiet", "agents"] if report[who]["failures"]]:
        raise RuntimeError(f"failures: {failures}")
    return report


def spread(values: list[float], digits: int = 0) -> str:
    if any(map(math.isnan, values)):
        return "beyond capacity"
    return f"{median(values):,.{digits}f} ({min(values):,.{digits}f} to {max(values):,.{digits}f})"


def table(head: list[str], rows: list[list[str]]) -> None:
    print("", *(f"| {' | '.join(row)} |" for row in [head, ["---"] * len(head), *rows]), sep="\n", flush=True)


def cost(options: argparse.Namespace) -> None:
    loads: dict[str, tuple[str, Json]] = {"each at its capacity": ("saturate", {"customers": CUSTOMERS_AT_CAPACITY})}
    loads |= {f"at {rate:g} a second": ("arrive", {"rate": rate}) for rate in options.rates}
    names = {0: "The floor", 1: "One node", 3: "Three nodes"}
    cpu = "CPU for a contact, µs"
    rate = "contacts a second"
    answer = "an agent's median answer, ms"
    generator = "the generator's CPU, %"
    # Of each round, by nodes, load and measurement.
    results: defaultdict[tuple[int, str, str], list[float]] = defaultdict(list)
    for _ in range(options.rounds):
        for nodes in names:
            with Run() as run:
                if nodes:
                    run.start_nodes(options.binary, nodes, NO_REFUSALS)
                else:
                    run.start_floor()
                run.start_load()
                capacity = run.do("saturate", customers=CUSTOMERS_AT_CAPACITY, seconds=3, hello=options.hello)["served_in_time"] / 3
                for load, (action, fields) in loads.items():
                    measured = dict.fromkeys([cpu, rate, answer, generator], math.nan)
                    if fields.get("rate", 0) <= capacity:
                        run.catch_up()
                        before = run.cpu_seconds()
                        report = checked(run.do(action, seconds=options.seconds, hello=options.hello, **fields))
                        run.catch_up()
                        measured[cpu] = 1e6 * (run.cpu_seconds() - before) / report["shop"]["served"]
                        measured[rate] = report["served_in_time"] / options.seconds
                        measured[answer] = report["agents"]["p50_ms"]
                        measured[generator] = 100 * report["generator"]
                    for measurement, value in measured.items():
                        results[nodes, load, measurement].append(value)
    rows = []
    for nodes, base in [(0, None), (1, 0), (3, 1)]:
        for measurement, digits in [(cpu, 0), (rate, 0), (answer, 1), (generator, 0)]:
            rows.append([f"{names[nodes]}: {measurement}", *(spread(results[nodes, load, measurement], digits) for load in loads)])
        if base is not None:
            pairs = (zip(results[nodes, load, cpu], results[base, load, cpu], strict=True) for load in loads)
            ratios = (spread([own / other for own, other in pair], 2) for pair in pairs)
            rows.append([f"{names[nodes]}: CPU relative to {names[base].lower()}", *ratios])
    table(["Until the history has caught up", *loads], rows)


def measure_capacity(options: argparse.Namespace, nodes: int, fields: Json) -> float:
    """Contacts a second, without admission control: too strict a limit would lower the capacity and so raise the goodput."""
    with Run() as run:
        run.start_nodes(options.binary, nodes, NO_REFUSALS)
        run.start_load(nginx="widget" in fields)
        run.do("saturate", customers=96, **fields | {"seconds": 2})
        run.limit_nodes(options.quota)
        # A cluster's batches grow with the customers that it serves at a time, and so does its capacity.
        seconds: float = min(options.seconds, 15)
        counts = [96, CUSTOMERS_AT_CAPACITY]
        reports = (checked(run.do("saturate", customers=count, **fields | {"seconds": seconds})) for count in counts)
        served: int = max(report["served_in_time"] for report in reports)
        return served / seconds


def surge(options: argparse.Namespace) -> None:
    patterns: dict[str, Json] = {"new visitors": {}, "half returning": {"returning": 0.5}, "the widget behind nginx": WIDGET}
    rows = []
    for nodes in options.nodes:
        for name, pattern in patterns.items():
            fields = {"seconds": options.seconds, "hello": options.hello, **pattern}
            capacity = measure_capacity(options, nodes, fields)
            with Run() as run:
                run.start_nodes(options.binary, nodes)
                run.start_load(nginx=pattern is WIDGET)
                run.limit_nodes(options.quota)
                run.do("saturate", customers=96, **fields | {"seconds": 2})
                fields["retry_s"] = PATIENCE_S if pattern is WIDGET else 0
                for times in [4, 10]:
                    report = checked(run.do("arrive", rate=times * capacity, quiet_rate=capacity / 20, **fields))
                    contacts = capacity * options.seconds
                    offered, goodput = times - report["shop"]["not_offered"] / contacts, report["served_in_time"] / contacts
                    refusals = sum(report["quiet"]["refusals"].values())
                    results = [f"{goodput:.0%}", f"{report['agents']['p99_ms']:.0f} ms", str(refusals)]
                    rows.append([str(nodes), name, f"{capacity:.0f}/s", f"{offered:.1f}x", *results, f"{report['generator']:.0%}"])
    head = ["Nodes", "Customers", "Capacity", "Offered", "Goodput", "Agents' p99", "A quiet tenant's refusals"]
    table([*head, "The generator's CPU"], rows)


def rush(options: argparse.Namespace) -> None:
    rows = []
    for nodes in options.nodes:
        with Run() as run:
            run.start_nodes(options.binary, nodes)
            run.start_load(nginx=True)
            checked(run.do("open", pages=12_000, begin=False, hello=options.hello, **WIDGET))
            # A session's admission also covers a contact that begins within five seconds.
            checked(run.do("hold", seconds=7))
            report = checked(run.do("rush", seconds=600, quiet_rate=20, hello=options.hello, **WIDGET))
            quiet = f"{report['quiet']['refused']} of {report['quiet']['refused'] + report['quiet']['served']}"
            times = [f"{report['seconds']:.0f} s", f"{report['agents']['p99_ms']:.0f} ms"]
            rows.append([str(nodes), *times, quiet, f"{report['generator']:.0%}"])
    head = ["Nodes, when 12,000 open pages begin at once", "All are served in", "Agents' p99", "A quiet tenant's refusals"]
    table([*head, "The generator's CPU"], rows)


def waiting(options: argparse.Namespace) -> None:
    customers, seconds, rows = 15_000, 30, []
    for name, settings in [("by default", ""), ("with `prefault_mib`", "prefault_mib = 1200")]:
        with Run() as run:
            run.start_nodes(options.binary, 1, settings)
            run.start_load(agents=False)
            memory = run.resident_bytes()
            checked(run.do("open", pages=customers, begin=True, hello=options.hello))
            checked(run.do("hold", seconds=10))
            run.catch_up()
            before = run.cpu_seconds()
            checked(run.do("hold", seconds=seconds))
            each = (run.resident_bytes() - memory) / customers
            rows.append([name, f"{each / 1e3:.1f} kB", f"{(run.cpu_seconds() - before) / seconds:.3f}"])
    table([f"{customers:,} waiting customers", "Memory of each", "Cores"], rows)


def build_programs() -> None:
    manifest = Path(__file__).with_name("contacts") / "Cargo.toml"
    build = ["cargo", "build", "--quiet", "--locked", "--release", f"--manifest-path={manifest}", f"--target-dir={TARGET}"]
    subprocess.run(build, check=True)


def allow_open_files() -> None:
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


Part = Callable[[argparse.Namespace], None]


def run_parts(parser: argparse.ArgumentParser, all_parts: list[Part]) -> None:
    """Adds the common arguments, and runs the parts that the command line names."""
    parts = {part.__name__: part for part in all_parts}
    parser.add_argument("binary", help="a release build")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=10, help="of each measurement")
    parser.add_argument("--parts", default=",".join(parts))
    options = parser.parse_args()
    if unknown := set(options.parts.split(",")) - set(parts):
        parser.error(f"unknown parts: {', '.join(unknown)}")
    build_programs()
    allow_open_files()
    for part in options.parts.split(","):
        parts[part](options)
    print(f"\nLoad average: {os.getloadavg()[0]:.1f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rates", type=float, nargs="*", default=[100, 300], help="contacts a second, to compare costs at")
    parser.add_argument("--quota", type=float, default=0.2, help="each node's cores in a surge")
    parser.add_argument("--nodes", type=int, nargs="+", choices=[1, 3], default=[1, 3], help="in the surges and the rush")
    parser.add_argument("--session-request", dest="hello", action="store_false", help="open sessions over HTTP, as 0.1.0 does")
    run_parts(parser, [cost, surge, rush, waiting])


if __name__ == "__main__":
    main()
