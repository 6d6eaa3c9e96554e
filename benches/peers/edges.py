#!/usr/bin/env python3
"""What edges take off a shard of three nodes: the same contacts without edges, through one and through three, in alternating runs.

    edges.py PATH_OF_TIDEGATE [--rounds 3] [--seconds 10] [--rate 200] [--parts cost,idle,waiting]

Contacts are those of contacts.py, whose load generator is built first. The nodes use both cores, because six of them do not fit on
one. CPU includes what a node uses when idle, and the history's catching up. `waiting` runs edge_sockets.py.
"""

import argparse
import json
import subprocess
import sys
import time
from collections import defaultdict
from pathlib import Path
from statistics import mean

from contacts import LOAD_CORE, NO_REFUSALS, SERVER_CORE, Run, checked, run_parts, spread, table

NODES, CORES = 3, f"{SERVER_CORE},{LOAD_CORE}"
LAYOUTS = {0: "no edge", 1: "one edge", 3: "three edges"}
ATTEMPTS = 3


def leadership(run: Run) -> tuple[int, int]:
    """The leader's place among the nodes, and its term."""
    clusters = [json.loads(run.get(address, "/v1/status"))["cluster"] for address in run.addresses]
    return next(((at, it["term"]) for at, it in enumerate(clusters) if it["node"] == it["leader"]), (-1, 0))


def start_load(run: Run, options: argparse.Namespace) -> None:
    run.start_load()
    checked(run.do("arrive", rate=options.rate, seconds=2, hello=True))
    run.catch_up()


def play(run: Run, options: argparse.Namespace) -> tuple[list[float], int, float]:
    """The CPU seconds of each process, the contacts that were served, and the seconds that they took."""
    before, began = run.cpu_seconds_of_each(), time.monotonic()
    report = checked(run.do("arrive", rate=options.rate, seconds=options.seconds, hello=True))
    if report["shop"]["served"] < 0.98 * options.rate * options.seconds:
        raise RuntimeError(f"the rate is beyond this machine; lower --rate: {report}")
    run.catch_up()
    used = [after - was for after, was in zip(run.cpu_seconds_of_each(), before, strict=True)]
    return used, report["shop"]["served"], time.monotonic() - began


def cost_of(options: argparse.Namespace, edges: int) -> dict[str, float]:
    """Milliseconds of CPU for a contact, by role. A run with an election is repeated."""
    for _ in range(ATTEMPTS):
        with Run() as run:
            run.start_nodes(options.binary, NODES, NO_REFUSALS, edges, CORES)
            start_load(run, options)
            leader, term = leadership(run)
            seconds, served, _ = play(run, options)
            if leader < 0 or leadership(run) != (leader, term):
                continue
        each = [1e3 * used / served for used in seconds]
        data, of_edges = each[:NODES], each[NODES:]
        return {
            "the leader": data[leader],
            "each follower": mean(data[:leader] + data[leader + 1 :]),
            "all data nodes": sum(data),
            "each edge": mean(of_edges or [0.0]),
            "all edges": sum(of_edges),
        }
    raise RuntimeError("the leader keeps changing; use a quieter machine")


def cost(options: argparse.Namespace) -> None:
    figures: defaultdict[str, defaultdict[int, list[float]]] = defaultdict(lambda: defaultdict(list))
    for _ in range(options.rounds):
        for edges in LAYOUTS:
            for role, used in cost_of(options, edges).items():
                figures[role][edges].append(used)
    rows = [[role, *(spread(used[edges], 2) for edges in LAYOUTS)] for role, used in figures.items()]
    table([f"CPU for a contact at {options.rate:g} a second, in ms", *LAYOUTS.values()], rows)
    rows = []
    for role, edges, base, target in [("each edge", 3, 1, 0.45), ("the leader", 3, 1, 1.05), ("all data nodes", 1, 0, 0.8)]:
        ratios = [a / b for a, b in zip(figures[role][edges], figures[role][base], strict=True)]
        rows.append([f"{role}, with {LAYOUTS[edges]} against {LAYOUTS[base]}", spread(ratios, 2), f"at most {target}"])
    table(["CPU of", "Measured", "Target"], rows)


def idle(options: argparse.Namespace) -> None:
    """A node counts no bytes, so its CPU shows whether the other edge's contacts reach it."""
    with Run() as run:
        run.start_nodes(options.binary, NODES, NO_REFUSALS, 2, CORES)
        run.edges.pop()
        start_load(run, options)
        before = run.cpu_seconds_of_each()[-1]
        checked(run.do("hold", seconds=options.seconds))
        quiet = (run.cpu_seconds_of_each()[-1] - before) / options.seconds
        used, _, seconds = play(run, options)
    rows = [["no contacts", f"{quiet:.3f}"], [f"{options.rate:g} contacts a second", f"{used[-1] / seconds:.3f}"]]
    table(["An edge without clients, while another edge has", "Cores"], rows)


def waiting(options: argparse.Namespace) -> None:
    print(flush=True)
    subprocess.run([sys.executable, Path(__file__).with_name("edge_sockets.py"), options.binary], check=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rate", type=float, default=200, help="contacts a second")
    run_parts(parser, [cost, idle, waiting])


if __name__ == "__main__":
    main()
