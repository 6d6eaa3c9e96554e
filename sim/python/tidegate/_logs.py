"""Functions of a call log: fit it, and check the simulator on it."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from ._frames import Frame, Library, Row, call_on_table, choose, read_table, to_frame

_METRICS = ("service_level", "abandonment", "mean_wait_s")
_MODELS = ("actual", "simulated", "erlang_c", "erlang_a")


@dataclass(frozen=True)
class Calibration:
    """The result of :func:`calibrate`."""

    queues: Frame
    """Contacts, AHT, abandonment and median patience by queue. A value that the log cannot give is missing."""
    scenario: Row | None = field(repr=False)
    """A typical day of the busiest weekday, ready for :func:`simulate`; ``None`` if the log has no handle times."""
    result: Row = field(repr=False)
    """Every estimate with its interval, as ``tidegate calibrate --json`` prints it."""


@dataclass(frozen=True)
class Backtest:
    """The result of :func:`backtest`."""

    summary: Frame
    """One row for each metric: what happened, each method's prediction, and the simulator's 95 % interval as low and high."""
    days: Frame
    """The same without intervals, for each predicted day."""
    result: Row = field(repr=False)
    """Everything that ``tidegate backtest --json`` prints."""


def _with_states(
    data: bytes, states: Frame | str | os.PathLike[str] | None, available: Sequence[str], dates: str | None
) -> tuple[bytes, Row | None]:
    """Both tables' bytes in one, and how to read the second."""
    if states is None:
        return data, None
    more, hints = read_table(states, None, dates, None)
    return data + more, {"table": hints, "bytes": len(more), "available": list(available)}


def _value(row: Row | None, *keys: str) -> Any:
    for key in keys:
        row = (row or {}).get(key)
    return row


def calibrate(
    log: Frame | str | os.PathLike[str],
    *,
    agent_states: Frame | str | os.PathLike[str] | None = None,
    available: Sequence[str] = (),
    seed: int = 1,
    interval_s: int | None = None,
    dates: Literal["dmy", "mdy", "ymd"] | None = None,
    columns: Mapping[str, str] | None = None,
    unit: Literal["ms", "s", "min", "h"] | None = None,
    frames: Library | None = None,
) -> Calibration:
    """Estimates arrivals, handle times, patience and staffing from a log with one row per contact.

    ``agent_states`` is a log of agents' states, and ``available`` names further states in which they take contacts.
    """
    library = choose(frames, log)
    data, hints = read_table(log, interval_s, dates, columns, unit)
    data, states = _with_states(data, agent_states, available, dates)
    answer = call_on_table("calibrate", data, table=hints, states=states, seed=seed)
    rows = [
        {
            "queue": fitted["name"],
            "offered": fitted["asked"],
            "aht_s": _value(fitted, "handle", "mean_s", "value"),
            "abandonment": _value(fitted, "patience", "abandoned", "value"),
            "median_patience_s": _value(fitted, "patience", "median_s"),
        }
        for fitted in answer["fitted"]["classes"]
    ]
    return Calibration(to_frame(rows, list(rows[0]), library), answer["scenario"], answer["fitted"])


def backtest(
    log: Frame | str | os.PathLike[str],
    *,
    fit_weeks: int | None = None,
    rolling: bool = False,
    within_s: float = 20,
    agent_states: Frame | str | os.PathLike[str] | None = None,
    available: Sequence[str] = (),
    replications: int = 10,
    seed: int = 1,
    interval_s: int | None = None,
    dates: Literal["dmy", "mdy", "ymd"] | None = None,
    columns: Mapping[str, str] | None = None,
    unit: Literal["ms", "s", "min", "h"] | None = None,
    threads: int | None = None,
    frames: Library | None = None,
) -> Backtest:
    """Fits the first weeks of a call log, by default its first half, and predicts the rest by simulation, Erlang C and Erlang A.

    With ``rolling``, each week is predicted from the two before it, and ``result`` has the weeks, months and bands of load.
    """
    library = choose(frames, log)
    data, hints = read_table(log, interval_s, dates, columns, unit)
    data, states = _with_states(data, agent_states, available, dates)
    options = {"fit_weeks": fit_weeks, "within_s": within_s, "replications": replications, "seed": seed}
    result = call_on_table("backtest", data, threads, table=hints, states=states, rolling=rolling, **options)

    def rows(of: Row) -> list[Row]:
        return [{"metric": metric} | {model: _value(of, model, metric) for model in _MODELS} for metric in _METRICS]

    ends = ("low", "high")
    summary = [row | {end: _value(result, "interval", end, row["metric"]) for end in ends} for row in rows(result["total"])]
    days = [{"date": day["date"], "offered": day["offered"]} | row for day in result["days"] for row in rows(day)]
    return Backtest(to_frame(summary, list(summary[0]), library), to_frame(days, list(days[0]), library), result)
