"""Plays ordered pairs of operating procedures on real nodes. See docs/contributing/testing.md.

TIDEGATE_BINARY names the binary under test, and TIDEGATE_OLD_RELEASE the one that `upgrade` starts from.
"""

import argparse
import itertools
import os
import random
import shlex
import shutil
import signal
import sys
import tempfile
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import ports
from checks import Fault
from database import Database
from pair import PROCEDURES, Pair, Tools, play
from waiting import cancelled


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"procedures: {', '.join(PROCEDURES)}")
    parser.add_argument("pairs", nargs="*", type=parse_pair, metavar="FIRST,SECOND,SEED", help="by default, all pairs")
    parser.add_argument("--seed", type=int, default=1, help="the seed of all pairs, or of the sample")
    parser.add_argument("--sample", type=int, metavar="N", help="only N of all pairs")
    parser.add_argument("--jobs", type=int, default=4, help="how many pairs run side by side")
    parser.add_argument("--keep", action="store_true", help="keep the files of failed pairs")
    options = parser.parse_args()
    pairs = options.pairs or [Pair(first, second, options.seed) for first, second in itertools.product(PROCEDURES, repeat=2)]
    if options.sample:
        pairs = random.Random(options.seed).sample(pairs, min(options.sample, len(pairs)))
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: cancelled.set())

    began = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="operations-") as directory, ports.lease() as leased:
        os.chmod(directory, 0o755)
        template = Database(Path(directory, "template"), next(leased))
        template.create()
        tools = Tools(
            binary("TIDEGATE_BINARY") or Path("target/debug/tidegate").resolve(), binary("TIDEGATE_OLD_RELEASE"), template
        )
        with ThreadPoolExecutor(options.jobs) as pool:
            passed = sum(pool.map(partial(passes, tools, options.keep), pairs))
    print(f"== {passed} passed, {len(pairs) - passed} failed in {time.monotonic() - began:.0f}s ==")
    return 0 if passed == len(pairs) else 1


def parse_pair(text: str) -> Pair:
    first, second, seed = text.split(",")
    if not {first, second} <= PROCEDURES.keys():
        raise ValueError(text)
    return Pair(first, second, int(seed))


def binary(variable: str) -> Path | None:
    return Path(os.environ[variable]).resolve() if os.environ.get(variable) else None


def passes(tools: Tools, keeps_files: bool, pair: Pair) -> bool:
    if cancelled.is_set():
        return False
    home = Path(tempfile.mkdtemp(prefix=f"{pair.first}-{pair.second}-"))
    # PostgreSQL may run as another user.
    home.chmod(0o755)
    began = time.monotonic()
    faults = play(pair, tools, home)
    lines = [f"{'FAILED' if faults else 'ok'} {pair} ({time.monotonic() - began:.0f} s)"]
    if faults:
        lines += describe(faults)
        lines.append(f"  repeat: {repeat_command(pair, tools)}")
    if faults and keeps_files:
        lines.append(f"  files: {home}")
    else:
        lines += last_lines(home) if faults else []
        shutil.rmtree(home)
    print("\n".join(lines), flush=True)
    return not faults


def describe(faults: dict[Fault, str]) -> list[str]:
    """One example of each kind."""
    kinds: dict[str, list[Fault]] = defaultdict(list)
    for fault in faults:
        kinds[fault.kind].append(fault)
    return [f"  [{faults[found[0]]}] {kind} ({len(found)}): {found[0].evidence.strip()}" for kind, found in kinds.items()]


def last_lines(home: Path) -> list[str]:
    logs = [home / "steps", *sorted(home.glob("*.log"))]
    return [f"    {log.name}: {line[:300]}" for log in logs for line in log.read_text(errors="replace").splitlines()[-12:]]


def repeat_command(pair: Pair, tools: Tools) -> str:
    variables = {"TIDEGATE_BINARY": tools.binary, "TIDEGATE_OLD_RELEASE": tools.old_release}
    settings = [f"{name}={shlex.quote(str(path))}" for name, path in variables.items() if path]
    return " ".join([*settings, f"python3 -B tests/operations/main.py --keep {pair}"])


if __name__ == "__main__":
    sys.exit(main())
