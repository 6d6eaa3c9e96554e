#!/usr/bin/env python3
"""Checks costs against their budgets, in counts, which vary far less between hosts and runs than times do.

    counts.py [PATH_OF_TIDEGATE] [--parts instructions,calls] [--record]

`instructions` builds `benches/counts` in the release profile, and needs Valgrind.
`calls` runs the binary, and needs an idle machine and `perf` with access to tracepoints, which usually means root.
A count that is well below its budget fails too, so that a gain is recorded and cannot be lost unnoticed.
"""

import argparse
import json
import os
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from contacts import NO_REFUSALS, ROOT, Run, build_programs, checked, table

Counts = dict[str, float]

BUDGETS = ROOT / "benches/counts/budgets.json"
# A count passes within these shares of its budget. Calls and page faults depend on how batches form, and on the allocator.
INSTRUCTIONS_RANGE = (0.95, 1.02)
OTHERS_RANGE = (0.75, 1.1)
TARGET = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")
WORKLOADS = {
    "simulate": "a simulated contact",
    "double11": "a simulated contact on Double 11",
    "replay": "a replayed input",
    "matcher": "a matcher cycle",
    "wechat": "a WeChat callback",
}
# QUIC sends with sendmsg, and TCP does not.
TRACEPOINTS = {
    "system calls": ["raw_syscalls:sys_enter"],
    "syncs": ["syscalls:sys_enter_fsync", "syscalls:sys_enter_fdatasync"],
    "UDP sends": ["syscalls:sys_enter_sendmsg", "syscalls:sys_enter_sendmmsg"],
}
# Batches grow with the load. At this rate, three nodes of either profile keep up on one slow core.
CONTACTS_PER_SECOND = 20
SECONDS = 20


def run_workload(workload: str, rounds: int) -> tuple[int, int]:
    """Returns the instructions and the units of work."""
    with tempfile.NamedTemporaryFile("r") as profile:
        valgrind = ["valgrind", "--tool=cachegrind", "--cache-sim=no", f"--cachegrind-out-file={profile.name}"]
        command = [*valgrind, str(TARGET / "release/tidegate-counts"), workload, str(rounds)]
        ran = subprocess.run(command, cwd=ROOT, check=False, capture_output=True, text=True)
        if ran.returncode:
            raise RuntimeError(f"{workload} failed:\n{ran.stderr}")
        return int(profile.read().rpartition("summary:")[2]), int(ran.stdout)


def page_faults(workload: str) -> float:
    """Of one round with its set-up, in small pages."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_minflt
    command = [str(TARGET / "release/tidegate-counts"), workload, "1"]
    subprocess.run(command, cwd=ROOT, check=True, capture_output=True, env=os.environ | {"MIMALLOC_ALLOW_THP": "0"})
    return resource.getrusage(resource.RUSAGE_CHILDREN).ru_minflt - before


def instructions() -> Counts:
    subprocess.run(["cargo", "build", "--locked", "--release", "--package=tidegate-counts"], cwd=ROOT, check=True)
    counts = {}
    for workload, unit in WORKLOADS.items():
        few, few_units = run_workload(workload, 1)
        many, many_units = run_workload(workload, 3)
        counts[f"instructions for {unit}"] = float(round((many - few) / (many_units - few_units)))
    return counts | {"page faults in a short replay": page_faults("replay")}


def calls(binary: str, nodes: int) -> Counts:
    """Of all nodes together, until the history has caught up."""
    with Run() as run:
        run.start_nodes(binary, nodes, NO_REFUSALS)
        run.start_load()
        checked(run.do("arrive", rate=CONTACTS_PER_SECOND, seconds=3, hello=True))
        run.catch_up()
        events = ",".join(event for group in TRACEPOINTS.values() for event in group)
        report = run.dir / "perf.csv"
        perf = subprocess.Popen(["perf", "stat", "-x,", "-o", report, "-e", events, "-p", ",".join(map(str, run.pids))])
        run.callback(perf.kill)
        # Time for perf to attach.
        time.sleep(1)
        if perf.poll() is not None:
            raise RuntimeError("perf cannot count tracepoints; run as root, or use --parts instructions")
        served = checked(run.do("arrive", rate=CONTACTS_PER_SECOND, seconds=SECONDS, hello=True))["shop"]["served"]
        run.catch_up()
        perf.send_signal(signal.SIGINT)
        perf.wait()
        rows = [line.split(",") for line in report.read_text().splitlines() if "," in line]
    totals = {row[2]: int(row[0]) for row in rows}
    place = "one node" if nodes == 1 else f"{nodes} nodes"
    return {
        f"{name} for a contact on {place}": round(sum(totals[event] for event in group) / served, 1)
        for name, group in TRACEPOINTS.items()
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary", nargs="?", default=str(TARGET / "debug/tidegate"), help="built with the default profile")
    parser.add_argument("--parts", default="instructions,calls", choices=["instructions,calls", "instructions", "calls"])
    parser.add_argument("--record", action="store_true", help="make these counts the budgets")
    options = parser.parse_args()
    if "calls" in options.parts and not shutil.which(options.binary):
        parser.error(f"{options.binary} is not a program; run `cargo build` first")
    budgets: Counts = json.loads(BUDGETS.read_text())
    counts: Counts = {}
    if "instructions" in options.parts:
        counts |= instructions()
    if "calls" in options.parts:
        build_programs()
        counts |= calls(options.binary, 1) | calls(options.binary, 3)
    rows = []
    for name, count in counts.items():
        budget = budgets.get(name, 0.0)
        least, most = INSTRUCTIONS_RANGE if name.startswith("instructions") else OTHERS_RANGE
        verdict = "over" if count > most * budget else "under" if count < least * budget else "ok"
        rows.append([name, f"{budget:,g}", f"{count:,g}", verdict])
    table(["Count", "Budget", "Now", "Result"], rows)
    if options.record:
        BUDGETS.write_text(json.dumps(budgets | counts, indent=2) + "\n")
    elif any(row[-1] != "ok" for row in rows):
        sys.exit("Some counts are outside their budgets. If that is intended, run this again with --record.")


if __name__ == "__main__":
    main()
