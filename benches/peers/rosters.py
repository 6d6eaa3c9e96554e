"""Rostering by agent beside CP-SAT: paid hours for the same requirement and rules.

For each generated week, `tidegate plan` makes a roster. This script checks it against the rules and the requirement that the plan
reports. CP-SAT then covers that requirement under the same rules. People with equal terms are counted, not named, and so are
breaks; that loses nothing, and lets CP-SAT prove optima for 200 agents.

rosters.py TIDEGATE [--seconds 120] [INSTANCE ...]        (needs `pip install ortools`)
"""

import argparse
import csv
import itertools
import json
import math
import subprocess
import tempfile
import time
from collections import Counter, defaultdict
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any

from ortools.sat.python import cp_model  # type: ignore[import-not-found, unused-ignore]

DAY = 96
"""Quarter hours, the unit of all times here."""
BEGINS = "2026-03-02T00:00+00:00"
WEEKDAYS = [1.2, 1.1, 1.05, 1.0, 1.0, 0.75, 0.65]


@dataclass(frozen=True)
class Kind:
    """A shift type. Breaks are unpaid: earliest start, latest start and length."""

    name: str
    lasts: int
    breaks: tuple[tuple[int, int, int], ...]

    @property
    def paid(self) -> int:
        return self.lasts - sum(length for _, _, length in self.breaks)


@dataclass(frozen=True)
class Team:
    """People with equal terms."""

    group: str
    people: int
    kind: Kind
    min_days: int = 0


@dataclass(frozen=True)
class Instance:
    """Calls in the mean open hour, by queue, and the teams."""

    calls: dict[str, int]
    teams: tuple[Team, ...]


FULL = Kind("full", 34, ((14, 20, 2),))
RESTED = Kind("rested", 34, ((6, 10, 1), (14, 20, 2), (25, 29, 1)))
PART = Kind("part", 20, ((8, 12, 1),))
OPEN = range(7 * 4, 22 * 4)
SKILLS = {"a": "a = 1", "b": "b = 1", "ab": "a = 1, b = 1"}
INSTANCES = {
    "small": Instance({"a": 60}, (Team("a", 18, FULL), Team("a", 8, PART))),
    "medium": Instance({"a": 210}, (Team("a", 52, FULL), Team("a", 18, PART))),
    "full-time": Instance({"a": 600}, (Team("a", 200, FULL),)),
    "mixed": Instance({"a": 680}, (Team("a", 100, RESTED, 5), Team("a", 50, RESTED), Team("a", 50, PART))),
    "skills": Instance(
        {"a": 400, "b": 220}, (Team("a", 95, FULL), Team("b", 50, FULL), Team("ab", 25, FULL), Team("ab", 30, PART))
    ),
}


def starts(kind: Kind) -> range:
    return range(OPEN.start, OPEN.stop - kind.lasts + 1, 2)


def weeks(team: Team) -> list[tuple[int, ...]]:
    """The allowed sets of working days: at most five, and two days off together."""
    sets = (days for count in range(max(team.min_days, 1), 6) for days in itertools.combinations(range(7), count))
    return [days for days in sets if any(day not in days and day + 1 not in days for day in range(6))]


def volumes(calls: int, late: int) -> list[float]:
    """A morning and an afternoon peak; each queue has them a little later."""
    peaks = ((42 + late, 0.9), (62 + late, 0.7))
    shape = [
        0.35 + sum(size * math.exp(-(((at - peak) / 9) ** 2)) for peak, size in peaks) if at in OPEN else 0 for at in range(DAY)
    ]
    return [round(calls / 4 * weekday * part * len(OPEN) / sum(shape), 2) for weekday in WEEKDAYS for part in shape]


def scenario(instance: Instance) -> str:
    lines = ['name = "week"', 'length = "168h"', 'grid = "15min"', "policy_text = '''", 'name = "p"', 'default_queue = "a"']
    lines += ['default_class = "all"', 'skills = ["a", "b"]', "[[class]]", 'name = "all"']
    for queue in instance.calls:
        lines += ["[[queue]]", f'name = "{queue}"', "[[queue.step]]", 'name = "own"', f"requires = {{ {queue} = 1 }}"]
    lines += ["'''"]
    for number, (queue, calls) in enumerate(instance.calls.items()):
        lines += ["[[demand]]", f'name = "{queue}"', f'arrivals = {{ grid = "15min", contacts = {volumes(calls, 6 * number)} }}']
        lines += ['handle = { kind = "log-normal", mean = "5min", cv = 0.8 }', 'patience = { kind = "exponential", mean = "3min" }']
    for group in dict.fromkeys(team.group for team in instance.teams):
        lines += ["[[group]]", f'name = "{group}"', f"skills = {{ {SKILLS[group]} }}", "staffing = { agents = 1 }"]
    lines += ["[plan]", f'begins = "{BEGINS}"', "[plan.people]", 'rest = "11h"']
    for queue in instance.calls:
        lines += ["[[plan.target]]", f'demand = "{queue}"', "served_within = 0.8"]
    for kind in dict.fromkeys(team.kind for team in instance.teams):
        breaks = [f'{{ earliest = "{15 * a}min", latest = "{15 * b}min", lasts = "{15 * n}min" }}' for a, b, n in kind.breaks]
        lines += ["[[plan.shift]]", f'name = "{kind.name}"', f'lasts = "{15 * kind.lasts}min"', 'every = "30min"']
        lines += [
            f'earliest = "{15 * starts(kind)[0]}min"',
            f'latest = "{15 * starts(kind)[-1]}min"',
            f"break = [{', '.join(breaks)}]",
        ]
    return "\n".join(lines) + "\n"


def people(instance: Instance) -> dict[str, Team]:
    teams = [team for team in instance.teams for _ in range(team.people)]
    return {f"agent-{number + 1}": team for number, team in enumerate(teams)}


def ours(tidegate: str, instance: Instance, folder: Path) -> tuple[dict[str, Any], float]:
    """The plan, and the seconds that it took."""
    (folder / "week.toml").write_text(scenario(instance))
    rows = [f"{name},{team.group},{team.min_days * team.kind.paid / 4},{team.kind.name}" for name, team in people(instance).items()]
    (folder / "people.csv").write_text("\n".join(["agent,group,min_hours,shift_types", *rows]) + "\n")
    rules = ["--same-start", "--days-off-together", "--max-days=5"]
    command = [tidegate, "plan", "week.toml", "--people", "people.csv", *rules, "--write-roster", "roster.csv", "--json"]
    began = time.monotonic()
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SystemExit(f"tidegate plan failed: {done.stderr}")
    return json.loads(done.stdout), time.monotonic() - began


def checked_hours(instance: Instance, roster: Path, requirements: list[dict[str, Any]]) -> float:
    """The roster's paid hours, if it keeps the rules and covers the requirement."""
    work: dict[str, dict[int, set[int]]] = defaultdict(lambda: defaultdict(set))
    for row in csv.DictReader(roster.read_text().splitlines()):
        since = [datetime.fromisoformat(row[column]) - datetime.fromisoformat(BEGINS) for column in ("start", "end")]
        start, end = (int(span.total_seconds()) // 900 for span in since)
        if row["activity"] == "work":
            work[row["agent"]][start // DAY].update(range(start % DAY, start % DAY + end - start))
    there: Counter[tuple[str, int]] = Counter()
    for name, team in people(instance).items():
        days, kind = work[name], team.kind
        assert tuple(sorted(days)) in weeks(team) or not (days or team.min_days), f"{name}: days"
        assert len({min(slots) for slots in days.values()}) <= 1, f"{name}: start times"
        for day, slots in days.items():
            first = min(slots)
            places = itertools.product(*([range(at, at + n) for at in range(a, b + 1)] for a, b, n in kind.breaks))
            allowed = (set(range(kind.lasts)).difference(*breaks) for breaks in places)
            assert first in starts(kind) and {slot - first for slot in slots} in allowed, f"{name}: shift"
            there.update((team.group, day * DAY + slot) for slot in slots)
    for row in requirements:
        assert all(sum(there[group, at] for group in row["groups"]) >= need for at, need in enumerate(row["agents"])), "a gap"
    return there.total() / 4


def peer(instance: Instance, requirements: list[dict[str, Any]], seconds: float) -> tuple[float, float]:
    """CP-SAT's paid hours and its lower bound."""
    model, there, paid = cp_model.CpModel(), defaultdict(list), []
    begun: dict[tuple[str, Kind, int], list[Any]] = defaultdict(list)
    for team in instance.teams:
        tours = {(start, days): model.new_int_var(0, team.people, "") for start in starts(team.kind) for days in weeks(team)}
        model.add_linear_constraint(sum(tours.values()), team.people if team.min_days else 0, team.people)
        for (start, days), agents in tours.items():
            for day in days:
                begun[team.group, team.kind, day * DAY + start].append(agents)
    everybody = len(people(instance))
    for (group, kind, start), tours_then in begun.items():
        agents = model.new_int_var(0, everybody, "")
        model.add(agents == sum(tours_then))
        paid.append(kind.paid * agents)
        for at in range(start, start + kind.lasts):
            there[group, at].append(agents)
        for earliest, latest, length in kind.breaks:
            places = {start + after: model.new_int_var(0, everybody, "") for after in range(earliest, latest + 1)}
            model.add(sum(places.values()) == agents)
            for (place, away), later in itertools.product(places.items(), range(length)):
                there[group, place + later].append(-away)
    for row in requirements:
        for at, need in enumerate(row["agents"]):
            if need > 0:
                model.add(sum(term for group in row["groups"] for term in there[group, at]) >= need)
    model.minimize(sum(paid))
    solver = cp_model.CpSolver()
    solver.parameters.max_time_in_seconds = seconds
    solver.parameters.num_workers = 8
    is_found = solver.solve(model) in (cp_model.OPTIMAL, cp_model.FEASIBLE)
    return solver.objective_value / 4 if is_found else math.inf, solver.best_objective_bound / 4


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tidegate", type=Path)
    parser.add_argument("--seconds", type=float, default=120, help="CP-SAT's time for each instance")
    parser.add_argument("instances", nargs="*", default=list(INSTANCES))
    args = parser.parse_intermixed_args()
    print("| instance | agents | seconds | paid hours | CP-SAT | its bound | above the bound |\n|---|---|---|---|---|---|---|")
    for name in args.instances:
        instance = INSTANCES[name]
        with tempfile.TemporaryDirectory() as folder:
            plan, took = ours(str(args.tidegate.resolve()), instance, Path(folder))
            hours = checked_hours(instance, Path(folder) / "roster.csv", plan["requirements"])
        best, bound = peer(instance, plan["requirements"], args.seconds)
        cells = [
            name,
            len(people(instance)),
            f"{took:.1f}",
            hours,
            best,
            "proven" if best == bound else bound,
            f"{hours / bound - 1:.1%}",
        ]
        print("| " + " | ".join(map(str, cells)) + " |", flush=True)


if __name__ == "__main__":
    main()
