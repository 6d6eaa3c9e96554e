#!/usr/bin/env python3
"""Compares costs with a release's, in counts, which vary far less between hosts and runs than times do.

    counts.py [PATH_OF_TIDEGATE] [--release COMMIT] [--parts instructions,calls] [--record]

`instructions` builds `benches/counts` in the release profile, and needs Valgrind.
`calls` runs the binary, and needs `perf` with access to tracepoints, which usually means root.
"""

import argparse
import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path

from contacts import NO_REFUSALS, ROOT, Run, build_programs, checked, table

Counts = dict[str, float]

RECORDS = ROOT / "benches/counts/released"
TARGET = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")
WORKLOADS = {
    "simulate": "a simulated contact",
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


def unpack_release(commit: str, source: Path) -> None:
    """Writes a release's tree, with today's workloads in it."""
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, check=True, stdout=subprocess.PIPE).stdout
    # With their commit's times, Cargo would take the files for those of an earlier build.
    subprocess.run(["tar", "--extract", "--touch"], cwd=source, check=True, input=archive)
    shutil.copytree(ROOT / "benches/counts", source / "benches/counts", dirs_exist_ok=True)
    manifest = source / "Cargo.toml"
    manifest.write_text(manifest.read_text().replace("members = [", 'members = ["benches/counts",', 1))


def run_workload(workload: str, rounds: int) -> tuple[int, int]:
    """Returns the instructions and the units of work."""
    with tempfile.NamedTemporaryFile("r") as profile:
        valgrind = ["valgrind", "--tool=cachegrind", "--cache-sim=no", f"--cachegrind-out-file={profile.name}"]
        command = [*valgrind, str(TARGET / "release/tidegate-counts"), workload, str(rounds)]
        ran = subprocess.run(command, cwd=ROOT, check=False, capture_output=True, text=True)
        if ran.returncode:
            raise RuntimeError(f"{workload} failed:\n{ran.stderr}")
        return int(profile.read().rpartition("summary:")[2]), int(ran.stdout)


def instructions(commit: str | None) -> Counts:
    """Of a commit, or else of the working tree."""
    with tempfile.TemporaryDirectory() as source:
        if commit:
            unpack_release(commit, Path(source))
        build = ["cargo", "build", "--release", "--package=tidegate-counts", f"--target-dir={TARGET}"]
        subprocess.run(build, cwd=source if commit else ROOT, check=True)
    counts = {}
    for workload, unit in WORKLOADS.items():
        few, few_units = run_workload(workload, 1)
        many, many_units = run_workload(workload, 3)
        counts[f"instructions for {unit}"] = float(round((many - few) / (many_units - few_units)))
    if commit:
        # Or a working tree of the same version would reuse the release's libraries.
        for fingerprint in TARGET.glob("release/.fingerprint/tidegate*"):
            shutil.rmtree(fingerprint)
    return counts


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
    parser.add_argument("--release", default="d714a788", metavar="COMMIT")
    parser.add_argument("--parts", default="instructions,calls", choices=["instructions,calls", "instructions", "calls"])
    parser.add_argument("--record", action="store_true", help="measure the release itself; name its binary")
    options = parser.parse_args()
    record = RECORDS / f"{options.release}.json"
    if not (record.exists() or options.record):
        parser.error(f"{options.release} has no recorded counts")
    if "calls" in options.parts and not shutil.which(options.binary):
        parser.error(f"{options.binary} is not a program; run `cargo build` first")
    released: Counts = json.loads(record.read_text()) if record.exists() else {}
    counts: Counts = {}
    if "instructions" in options.parts:
        counts |= instructions(options.release if options.record else None)
    if "calls" in options.parts:
        build_programs()
        counts |= calls(options.binary, 1) | calls(options.binary, 3)
    if options.record:
        released |= counts
        record.write_text(json.dumps(released, indent=2) + "\n")
    rows = []
    for name, count in counts.items():
        before = released.get(name)
        change = f"{count / before - 1:+.1%}" if before else ""
        rows.append([name, "not recorded" if before is None else f"{before:,g}", f"{count:,g}", change])
    table(["Count", options.release, "Now", "Change"], rows)


if __name__ == "__main__":
    main()
