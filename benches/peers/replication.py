#!/usr/bin/env python3
"""What forwarding and the rounds of keys add to a contact on three nodes, from runs that need neither.

    replication.py PATH_OF_TIDEGATE [--rounds 3] [--seconds 10]

Clients that all connect to the leader forward nothing, and a returning customer needs no new key. No change of the protocol can
save more on either than leaving it out does. Contacts and cores are those of contacts.py, with every installation at its capacity.
"""

import argparse
from collections import defaultdict

from contacts import CUSTOMERS_AT_CAPACITY, NO_REFUSALS, Run, checked, run_parts, spread, table
from edges import ATTEMPTS, leadership

# The number of nodes, and whether all clients connect to the leader.
LAYOUTS = {"One node": (1, False), "Three nodes": (3, False), "Three nodes, all clients at the leader": (3, True)}
CUSTOMERS = {"new": 0.0, "returning": 1.0}


def cpu_us(run: Run, seconds: float, returning: float) -> float:
    """For a contact, until the history has caught up."""
    run.catch_up()
    before = run.cpu_seconds()
    report = checked(run.do("saturate", customers=CUSTOMERS_AT_CAPACITY, seconds=seconds, hello=True, returning=returning))
    served: int = report["shop"]["served"]
    if report["shop"]["returned"] < 0.98 * returning * served:
        raise RuntimeError(f"too few customers have returned; raise --seconds: {report}")
    run.catch_up()
    return 1e6 * (run.cpu_seconds() - before) / served


def measure(options: argparse.Namespace, nodes: int, at_leader: bool) -> dict[str, float]:
    """A run with an election is repeated."""
    for _ in range(ATTEMPTS):
        with Run() as run:
            run.start_nodes(options.binary, nodes, NO_REFUSALS)
            addresses = run.addresses
            leader, term = leadership(run) if nodes > 1 else (0, 0)
            run.addresses = [addresses[leader]] if at_leader else addresses
            run.start_load()
            run.addresses = addresses
            cpu_us(run, options.seconds / 2, returning=0)
            costs = {name: cpu_us(run, options.seconds, returning) for name, returning in CUSTOMERS.items()}
            if nodes == 1 or leadership(run) == (leader, term):
                return costs
    raise RuntimeError("the leader keeps changing; use a quieter machine")


def cost(options: argparse.Namespace) -> None:
    results: defaultdict[tuple[str, str], list[float]] = defaultdict(list)
    for _ in range(options.rounds):
        for layout, (nodes, at_leader) in LAYOUTS.items():
            for customers, value in measure(options, nodes, at_leader).items():
                results[layout, customers].append(value)
    rows = []
    for layout in LAYOUTS:
        row = [layout]
        for customers in CUSTOMERS:
            costs = results[layout, customers]
            ratios = [own / alone for own, alone in zip(costs, results["One node", customers], strict=True)]
            row += [spread(costs), spread(ratios, 2)]
        rows.append(row)
    table(["CPU for a contact", *(head for name in CUSTOMERS for head in [f"{name}, µs", "relative to one node"])], rows)


if __name__ == "__main__":
    run_parts(argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter), [cost])
