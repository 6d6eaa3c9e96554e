"""Functions from one table to another: Erlang formulas, staffing by interval, forecasts, and the long-range plan."""

from __future__ import annotations

import datetime
import json
import math
import os
from collections.abc import Mapping, Sequence
from typing import Any, Literal

from ._frames import Frame, Library, Row, call, call_on_table, choose, read_table, to_frame, to_rows
from ._native import InputError

_METRICS = ("agents", "scheduled", "service_level", "occupancy", "abandonment")


def erlang(
    table: Frame = None,
    *,
    offered: float | None = None,
    aht_s: float | None = None,
    interval_s: float = 1800,
    target: float = 0.8,
    within_s: float = 20,
    patience_s: float | None = None,
    shrinkage: float = 0,
    max_occupancy: float | None = None,
    agents: float | None = None,
    frames: Library | None = None,
) -> Frame:
    """Erlang C, or Erlang A with a patience, for one queue or for each row of a frame.

    A column named like an argument replaces that argument. Without ``agents`` it finds the fewest that answer ``target`` of the
    contacts within ``within_s``. The result has the frame's columns, then agents, scheduled, service_level, occupancy,
    abandonment, asa_s and wait_probability.
    """
    library = choose(frames, table)
    given = {
        "offered": offered,
        "aht_s": aht_s,
        "interval_s": interval_s,
        "target": target,
        "within_s": within_s,
        "patience_s": patience_s,
        "shrinkage": shrinkage,
        "max_occupancy": max_occupancy,
        "agents": agents,
    }
    rows = [{"offered": offered, "aht_s": aht_s}] if table is None else to_rows(table)
    queues = [given | {name: row[name] for name in given if not _is_missing(row.get(name))} for row in rows]
    for number, queue in enumerate(queues):
        if queue["offered"] == 0 and queue["aht_s"] is None:
            queue["aht_s"] = 0
        if missing := [name for name in ("offered", "aht_s") if queue[name] is None]:
            raise InputError(f"row {number}: {missing[0]} is missing; give it as a column or as an argument")
    results = json.loads(call("erlang", queues=queues))
    for result in results:
        result["agents"] = int(result["agents"]) if result["agents"].is_integer() else result["agents"]
        # JSON has no infinity.
        result["asa_s"] = math.inf if result["asa_s"] is None else result["asa_s"]
    names = [*(rows[0] if table is None else table.columns), *_METRICS, "asa_s", "wait_probability"]
    frame = to_frame([row | result for row, result in zip(rows, results, strict=True)], names, library)
    if library == "pandas" and hasattr(table, "index"):
        frame.index = table.index
    return frame


def _is_missing(value: Any) -> bool:
    return value is None or (isinstance(value, float) and math.isnan(value))


def staff(
    table: Frame | str | os.PathLike[str],
    *,
    target: float | None = 0.8,
    within_s: float = 20,
    max_asa_s: float | None = None,
    max_abandonment: float | None = None,
    deferred: bool = False,
    open: str | None = None,
    backlog: float = 0,
    backlog_days: int | None = None,
    turns: float | None = None,
    reply_after_s: float | None = None,
    assignee_wait_s: float | None = None,
    aht_s: float | None = None,
    patience_s: float | None = None,
    shrinkage: float | None = None,
    max_occupancy: float | None = None,
    concurrency: int | None = None,
    slow_down: Sequence[float] = (),
    chat: bool = False,
    pool: bool = False,
    fte_hours: float = 40,
    hourly_cost: float | None = None,
    method: Literal["erlang_c", "erlang_a", "simulated"] | None = None,
    simulate: bool = True,
    replications: int | None = None,
    seed: int = 1,
    interval_s: int | None = None,
    dates: Literal["dmy", "mdy", "ymd"] | None = None,
    columns: Mapping[str, str] | None = None,
    unit: Literal["ms", "s", "min", "h"] | None = None,
    threads: int | None = None,
    frames: Library | None = None,
) -> Frame:
    """Agents by interval, as ``tidegate staff`` finds them, from volumes and AHT by interval or from a call log.

    The columns erlang_c, erlang_a and simulated hold each method's agents. The columns fte and cost add up to the period's.
    ``columns`` names what the reader does not recognise, such as ``{"offered": "NCO"}``, or a value, such as
    ``{"Direction:Inc": "inbound"}``. With ``chat``, the contacts of a log without a channel column are chats.
    With ``target=None`` only ``max_asa_s`` and ``max_abandonment`` are targets. With ``deferred`` the contacts can wait, as e-mail
    can, for opening hours such as ``open="Mon-Fri 09:00-18:00"``, and a ``backlog`` is cleared in ``backlog_days`` open days.
    A conversation may have several ``turns`` of one AHT each, which come ``reply_after_s`` after an answer and wait for its agent
    for ``assignee_wait_s``.
    """
    _check_targets(target, max_asa_s, max_abandonment)
    if not deferred and (open or backlog):
        raise InputError("open and backlog need deferred=True")
    later = {"turns": turns, "reply_after_s": reply_after_s, "assignee_wait_s": assignee_wait_s}
    if not deferred and any(value is not None for value in later.values()):
        raise InputError("turns, reply_after_s and assignee_wait_s need deferred=True")
    library = choose(frames, table)
    data, hints = read_table(table, interval_s, dates, columns, unit)
    options = {
        "service_level": 0.8 if target is None else target,
        "ignore_service_level": target is None,
        "max_asa_s": max_asa_s,
        "max_abandonment": max_abandonment,
        "deferred": {"open": open, "backlog": backlog, "backlog_days": backlog_days, **later} if deferred else None,
        "within_s": within_s,
        "aht_s": aht_s,
        "patience_s": patience_s,
        "shrinkage": shrinkage,
        "max_occupancy": max_occupancy,
        "concurrency": concurrency,
        "slow_down": list(slow_down),
        "pool": pool,
        "fte_hours": fte_hours,
        "hourly_cost": hourly_cost,
        "method": method,
        "simulate": simulate,
        "replications": replications,
        "seed": seed,
    }
    result = call_on_table("staff", data, threads, table=hints, options=options, chat=chat)
    methods = [name for name, total in result["totals"].items() if total]
    rows: list[Row] = result["intervals"]
    for row in rows:
        hours = row["scheduled"] * row["interval_s"] / 3600
        row |= {name: row[name]["agents"] for name in methods}
        row |= {"start": _local(row["start"]), "fte": hours / result["weeks"] / fte_hours, "cost": hours * (hourly_cost or 0)}
    names = ["queue", "start", "interval_s", "offered", "aht_s", *_METRICS, "mean_wait_s", *methods, "fte"]
    names += ["cost"] * (hourly_cost is not None) + ["asa_s"] * (max_asa_s is not None or deferred)
    return to_frame(rows, names, library)


def _check_targets(*targets: float | None) -> None:
    if all(target is None for target in targets):
        raise InputError("there is no target; give target, max_asa_s or max_abandonment")


def _past(begin: datetime.date | str | None, events: Mapping[Any, str] | None, holidays: str | None, sparse: bool) -> Row:
    named = {str(day)[:10]: name for day, name in (events or {}).items()}
    return {"begin": None if begin is None else str(begin)[:10], "events": named, "holidays": holidays, "sparse": sparse}


def _local(start: str) -> datetime.datetime:
    """The local time without its offset: a column of several offsets would be no datetime column."""
    return datetime.datetime.fromisoformat(start[:19])


def forecast(
    history: Frame | str | os.PathLike[str],
    *,
    days: int = 7,
    begin: datetime.date | str | None = None,
    events: Mapping[Any, str] | None = None,
    holidays: Literal["cn", "us", "uk"] | None = None,
    sparse: bool = False,
    seed: int = 1,
    interval_s: int | None = None,
    dates: Literal["dmy", "mdy", "ymd"] | None = None,
    columns: Mapping[str, str] | None = None,
    unit: Literal["ms", "s", "min", "h"] | None = None,
    frames: Library | None = None,
) -> Frame:
    """Volume and AHT by interval for the days after a history, with the volume's quantiles. ``staff`` takes the result.

    ``events`` maps past and future dates to names, and ``holidays`` adds a country's.
    With ``sparse``, a missing row means no contacts.
    """
    library = choose(frames, history)
    data, hints = read_table(history, interval_s, dates, columns, unit)
    request = {"past": _past(begin, events, holidays, sparse), "days": days, "seed": seed}
    rows: list[Row] = call_on_table("forecast", data, table=hints, request=request)
    aht = ["aht_s"] if any(row["aht_s"] is not None for row in rows) else []
    names = ["queue", "start", "interval_s", "offered", *aht, "q05", "q25", "q50", "q75", "q95", "day_cv", "interval_cv"]
    work = list(dict.fromkeys(name for row in rows for name in row["work"]))
    rows = [row | dict.fromkeys(work) | row["work"] | {"start": _local(row["start"])} for row in rows]
    return to_frame(rows, names + work, library)


def capacity(
    history: Frame | str | os.PathLike[str],
    *,
    weeks: int = 52,
    begin: datetime.date | str | None = None,
    target: float | None = 0.8,
    within_s: float = 20,
    max_asa_s: float | None = None,
    max_abandonment: float | None = None,
    max_occupancy: float | None = None,
    aht_s: float | None = None,
    patience_s: float | None = None,
    open_hours: float | None = None,
    deferred: bool = False,
    open: str | None = None,
    backlog: float = 0,
    backlog_weeks: int = 1,
    events: Mapping[Any, str] | None = None,
    event_factors: Mapping[str, float] | None = None,
    holidays: Literal["cn", "us", "uk"] | None = None,
    growth: float | None = None,
    season: Sequence[float] | None = None,
    fte: float | None = None,
    fte_hours: float = 40,
    shrinkage: float = 0,
    attrition: float = 0,
    training_weeks: int = 0,
    class_every: int = 1,
    class_size: int | None = None,
    temporary_for_events: bool = False,
    sparse: bool = False,
    interval_s: int | None = None,
    dates: Literal["dmy", "mdy", "ymd"] | None = None,
    columns: Mapping[str, str] | None = None,
    unit: Literal["ms", "s", "min", "h"] | None = None,
    frames: Library | None = None,
) -> Frame:
    """FTE needed, available and to hire in each week, as ``tidegate capacity`` plans them. The arguments are its flags."""
    _check_targets(target, max_asa_s, max_abandonment)
    if deferred != (open is not None) or (backlog and not deferred):
        raise InputError("deferred=True and open go together, and a backlog needs both")
    library = choose(frames, history)
    data, hints = read_table(history, interval_s, dates, columns, unit)
    assumptions = {
        "service_level": None if target is None else (target, within_s),
        "max_asa_s": max_asa_s,
        "max_abandonment": max_abandonment,
        "max_occupancy": max_occupancy,
        "aht_s": aht_s,
        "patience_s": patience_s,
        "open_hours": open_hours,
        "open": open,
        "growth": growth,
        "season": season,
        "event_factors": dict(event_factors or {}),
    }
    workforce = {
        "fte": fte,
        "hours_per_week": fte_hours,
        "shrinkage": shrinkage,
        "attrition_per_month": attrition,
        "training_weeks": training_weeks,
        "class_every_weeks": class_every,
        "temporary_for_events": temporary_for_events,
    } | ({} if class_size is None else {"class_size_max": class_size})
    request = {"past": _past(begin, events, holidays, sparse), "assumptions": assumptions, "workforce": workforce}
    counts = {"weeks": weeks, "backlog": backlog, "backlog_weeks": backlog_weeks}
    rows: list[Row] = call_on_table("capacity", data, table=hints, request=request | counts)
    rows = [row | {"start": _local(row["start"]), "events": ", ".join(row["events"])} for row in rows]
    fte_names = ("required_fte", "available_fte", "temporary_fte", "shortfall_fte")
    return to_frame(rows, ["start", "contacts", "agent_hours", *fte_names, "hires", "in_training", "leavers", "events"], library)
