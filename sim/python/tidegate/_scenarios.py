"""Functions of a scenario: simulate it, sweep over many, or plan its staffing. Runs can be sharded over a Dask cluster."""

from __future__ import annotations

import csv
import hashlib
import io
import json
import os
from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Protocol, TypeAlias

from ._frames import Frame, Library, Row, call, call_on_table, choose, read_table, to_frame, to_json
from ._native import InputError

Scenario: TypeAlias = Mapping[str, Any] | str | os.PathLike[str]

_FIGURES = ("service_level", "abandonment", "asa_s", "mean_wait_s")
_SUMMARY = ("demand", "offered", "answered", *(name + end for name in _FIGURES for end in ("", "_low", "_high")), "wait_p95_s")
_CAMPAIGN = ("attempts", "answered", "connected", "abandonment", "occupancy", "rows_done", "finished", "finish_s")


class Executor(Protocol):
    """A ``dask.distributed.Client``, or an executor of ``concurrent.futures``."""

    def submit(self, function: Callable[..., Any], /, *args: Any) -> Any: ...


@dataclass(frozen=True)
class Simulation:
    """The result of :func:`simulate`. Columns that end in _low and _high are 95 % confidence limits."""

    summary: Frame
    """One row for each demand, and one named "all"."""
    intervals: Frame
    groups: Frame
    digest: str
    """A hash of every replication: equal digests mean identical runs."""
    result: Row = field(repr=False)
    """Everything that ``tidegate simulate --json`` prints."""
    campaigns: Frame = field(default=None, repr=False)
    """One row for each outbound campaign. ``finished`` is the share of runs that finish its list, after ``finish_s`` on average."""


@dataclass(frozen=True)
class Plan:
    """The result of :func:`plan`."""

    holds: bool
    """Whether the plan meets every target, with its shifts if it has any."""
    cost: float
    fte: float
    intervals: Frame
    """Agents at work and scheduled, by group and interval."""
    shifts: Frame
    scenario: Row = field(repr=False)
    """The scenario with this staffing, ready for :func:`simulate`."""
    result: Row = field(repr=False)
    """Everything that ``tidegate plan --json`` prints."""
    roster: Frame = field(default=None, repr=False)
    """Who does what when, as :func:`check_roster` takes it. It needs shifts and ``plan.begins``, and is otherwise ``None``."""


@dataclass(frozen=True)
class RosterCheck:
    """The result of :func:`check_roster`."""

    holds: bool
    """Whether the roster meets every target and breaks no working-time rule."""
    hours: float
    """Hours at work, without breaks."""
    breaches: list[str]
    intervals: Frame
    """Agents at work and the service level, by interval."""
    result: Row = field(repr=False)
    """The targets with what was seen of them, and the simulation's report."""


def load_scenario(path: str | os.PathLike[str]) -> Row:
    """A scenario file (TOML) or planning workbook (.xlsx) as a dict that can be edited, with its policy inside."""
    path = Path(path)
    if path.suffix.lower() in (".xlsx", ".xlsm"):
        text = call("read_workbook", path.read_bytes(), file=str(path), name=path.stem)
    else:
        text = call("parse_scenario", file=str(path), text=path.read_text(encoding="utf-8-sig"))
    return _with_policy(json.loads(text), path.parent)


def _with_policy(scenario: Row, directory: Path) -> Row:
    if name := scenario.pop("policy", None):
        scenario["policy_text"] = (directory / name).read_text(encoding="utf-8-sig")
    return scenario


def _prepare(scenario: Scenario, volumes: Frame, **settings: int | None) -> Row:
    prepared = _with_policy(dict(scenario), Path()) if isinstance(scenario, Mapping) else load_scenario(scenario)
    prepared |= {name: value for name, value in settings.items() if value is not None}
    if volumes is not None:
        data, hints = read_table(volumes, None, None, None)
        prepared = json.loads(call("set_volumes", data, table=hints, scenario=prepared))
    # Checked here, so that a mistake does not wait for a worker.
    checked: Row = json.loads(call("check_scenario", scenario=prepared))
    return checked


def _shard(scenario: str, shard: int, shards: int, threads: int | None) -> str:
    sha256 = hashlib.sha256(scenario.encode()).hexdigest()
    return call("simulate", threads=threads, scenario=json.loads(scenario), sha256=sha256, shard=(shard, shards))


def _run(scenarios: list[Row], client: Executor | None, shards: int, threads: int | None) -> list[Row]:
    if shards < 1:
        raise InputError(f"shards is {shards}; expected at least 1")
    # As text, because Dask looks for tasks inside dicts and lists.
    texts = [to_json(scenario) for scenario in scenarios]
    if client is None:
        return [json.loads(_shard(text, 1, 1, threads)) for text in texts]
    counts = [min(shards, scenario["replications"]) for scenario in scenarios]
    runs = zip(texts, counts, strict=True)
    futures = [[client.submit(_shard, text, shard + 1, count, threads or 1) for shard in range(count)] for text, count in runs]
    try:
        return [json.loads(call("merge", shards=[future.result() for future in run])) for run in futures]
    except BaseException:
        for future in (future for run in futures for future in run):
            future.cancel()
        raise


def _with_limits(name: str, figure: Row) -> Row:
    low, high = figure["ci95"] or (None, None)
    return {name: figure["mean"], f"{name}_low": low, f"{name}_high": high}


def _campaigns(result: Row) -> list[Row]:
    return [
        {"campaign": row["name"]} | {key: value for name in _CAMPAIGN for key, value in _with_limits(name, row[name]).items()}
        for row in result.get("campaigns", [])
    ]


def _summary(result: Row) -> list[Row]:
    rows = []
    for demand in [*result["report"]["demands"], result["report"]["all"]]:
        level, waits = demand["service_level"]["served_within_of_offered"], demand["wait_s"]
        row = {"demand": demand["name"], "offered": demand["offered"]["mean"], "answered": demand["served"]["mean"]}
        for name, figure in zip(
            _FIGURES, (level, demand["abandoned_share"], demand["answer_s"]["mean"], waits["mean"]), strict=True
        ):
            row |= _with_limits(name, figure)
        rows.append(row | {"wait_p95_s": waits["p95"]})
    return rows


def simulate(
    scenario: Scenario,
    volumes: Frame = None,
    *,
    replications: int | None = None,
    seed: int | None = None,
    client: Executor | None = None,
    shards: int = 16,
    threads: int | None = None,
    frames: Library | None = None,
) -> Simulation:
    """Simulates a scenario: a file, a workbook, or a dict from :func:`load_scenario`.

    ``volumes`` is a frame or file of volume and AHT by interval. It replaces the scenario's period, and the arrivals of the demands
    named like its queues. With a ``client`` the replications run there in ``shards`` tasks, and the digest is that of a local run.
    """
    library = choose(frames, volumes)
    (result,) = _run([_prepare(scenario, volumes, replications=replications, seed=seed)], client, shards, threads)
    metrics = {
        "offered": "offered",
        "service_level": "served_within_of_offered",
        "abandonment": "abandoned_share",
        "mean_wait_s": "wait_s",
        "occupancy": "occupancy",
        "agents": "staffed",
    }
    report = result["report"]
    intervals = [
        {"from_s": row["from_s"]} | {name: row[key]["mean"] for name, key in metrics.items()} for row in report["intervals"]
    ]
    groups = [
        {"group": row["name"], "agents": row["staffed"]["mean"], "occupancy": row["occupancy"]["mean"]} for row in report["groups"]
    ]
    campaign_columns = ["campaign", *(name + end for name in _CAMPAIGN for end in ("", "_low", "_high"))]
    return Simulation(
        summary=to_frame(_summary(result), _SUMMARY, library),
        intervals=to_frame(intervals, ["from_s", *metrics], library),
        groups=to_frame(groups, ["group", "agents", "occupancy"], library),
        digest=result["digest"],
        result=result,
        campaigns=to_frame(_campaigns(result), campaign_columns, library),
    )


def sweep(
    scenarios: Mapping[Any, Scenario],
    *,
    replications: int | None = None,
    seed: int | None = None,
    client: Executor | None = None,
    shards: int = 1,
    threads: int | None = None,
    frames: Library | None = None,
) -> Frame:
    """Simulates many scenarios, on a ``client`` all at once. Returns their summaries with the columns scenario and digest."""
    library = choose(frames)
    labels: list[Hashable] = list(scenarios)
    prepared = [_prepare(scenario, None, replications=replications, seed=seed) for scenario in scenarios.values()]
    results = zip(labels, _run(prepared, client, shards, threads), strict=True)
    rows = [{"scenario": label, "digest": result["digest"]} | row for label, result in results for row in _summary(result)]
    return to_frame(rows, ["scenario", *_SUMMARY, "digest"], library)


def plan(
    scenario: Scenario,
    volumes: Frame = None,
    *,
    shrinkage: float | None = None,
    max_occupancy: float | None = None,
    fte_hours: float = 40,
    seed: int | None = None,
    threads: int | None = None,
    frames: Library | None = None,
) -> Plan:
    """Finds the cheapest staffing, and shifts if the scenario has shift rules, that meets the targets in its ``plan`` table."""
    library = choose(frames, volumes)
    options = {"shrinkage": shrinkage, "max_occupancy": max_occupancy, "fte_hours": fte_hours}
    answer = json.loads(call("plan", b"", threads, scenario=_prepare(scenario, volumes, seed=seed), **options))
    result = answer["result"]
    scheduled = {group["name"]: group["scheduled"] for group in result["workforce"]["groups"]}
    intervals = [
        {"group": group["name"], "from_s": at * result["interval_s"], "agents": agents, "scheduled": scheduled[group["name"]][at]}
        for group in result["groups"]
        for at, agents in enumerate(group["agents"])
    ]
    shifts = result["shifts"]["cover"]["shifts"] if result.get("shifts") else []
    spells = list(csv.DictReader(io.StringIO(answer["roster"] or "")))
    return Plan(
        holds=result["holds"],
        cost=result["cost"],
        fte=result["workforce"]["fte"],
        intervals=to_frame(intervals, ["group", "from_s", "agents", "scheduled"], library),
        shifts=to_frame(shifts, list(shifts[0]) if shifts else [], library),
        scenario=answer["staffed"],
        result=result,
        roster=to_frame(spells, list(spells[0]), library) if spells else None,
    )


def check_roster(
    scenario: Scenario,
    roster: Frame | str | os.PathLike[str],
    volumes: Frame = None,
    *,
    shrinkage: float | None = None,
    max_occupancy: float | None = None,
    replications: int | None = None,
    seed: int | None = None,
    threads: int | None = None,
    frames: Library | None = None,
) -> RosterCheck:
    """Simulates a roster against the scenario's targets and rules. A row is an activity, or a shift with its lunch and breaks."""
    library = choose(frames, roster)
    data, hints = read_table(roster, None, None, None)
    prepared = _prepare(scenario, volumes, replications=replications, seed=seed)
    options = {"shrinkage": shrinkage, "max_occupancy": max_occupancy}
    answer = call_on_table("check_roster", data, threads, table=hints, scenario=prepared, **options)
    result = answer["scored"] | answer["checks"]
    intervals = [
        {"from_s": row["from_s"], "agents": row["staffed"]["mean"], "service_level": row["served_within_of_offered"]["mean"]}
        for row in result["report"]["intervals"]
    ]
    return RosterCheck(
        holds=result["holds"] and not answer["breaches"],
        hours=sum(answer["hours"]),
        breaches=answer["breaches"],
        intervals=to_frame(intervals, ["from_s", "agents", "service_level"], library),
        result=result,
    )
