"""erlang, staff and forecast, with both kinds of frame."""

import datetime
import math

import pandas
import pytest
import tidegate

NINE = datetime.datetime(2026, 3, 2, 9)
HALF_HOURS = [NINE + datetime.timedelta(minutes=30 * n) for n in range(3)]


def erlang_c_level(load, agents, within_over_aht):
    blocked = 1.0
    for n in range(1, agents + 1):
        blocked = load * blocked / (n + load * blocked)
    waits = blocked / (1 - load / agents * (1 - blocked))
    return 1 - waits * math.exp(-(agents - load) * within_over_aht)


def test_erlang_staffs_each_row_and_keeps_its_columns(library):
    frame = library.DataFrame({"site": ["a", "b", "c"], "offered": [100, 0, 120], "aht_s": [180, 180, 300]})
    result = tidegate.erlang(frame, shrinkage=0.3)
    assert isinstance(result, library.DataFrame)
    assert list(result["site"]) == ["a", "b", "c"]
    assert list(result["agents"]) == [14, 0, 25]
    assert list(result["scheduled"]) == [20, 0, 36]
    assert result["service_level"][0] == pytest.approx(erlang_c_level(10, 14, 20 / 180))


def test_erlang_evaluates_given_agents():
    assert tidegate.erlang(offered=120, aht_s=300, patience_s=120)["agents"][0] == 22
    assert tidegate.erlang(offered=100, aht_s=180, agents=12)["service_level"][0] == pytest.approx(erlang_c_level(10, 12, 1 / 9))
    overloaded = tidegate.erlang(offered=100, aht_s=180, agents=9)
    assert (overloaded["service_level"][0], overloaded["asa_s"][0]) == (0, math.inf)


def test_staff_equals_the_command(library, cli, tmp_path):
    columns = {
        "Start": HALF_HOURS,
        "Calls Offered": [100, 140, 60],
        "AHT": [datetime.timedelta(seconds=s) for s in (180, 200, 190)],
    }
    result = tidegate.staff(library.DataFrame(columns), patience_s=120, shrinkage=0.3, hourly_cost=20, replications=24)
    file = tmp_path / "volumes.csv"
    pandas.DataFrame(columns | {"AHT": [180, 200, 190]}).to_csv(file, index=False)
    expected = cli("staff", file, *"--target 80/20 --patience 120 --shrinkage 30% --hourly-cost 20 --reps 24".split())
    assert isinstance(result, library.DataFrame)
    assert list(result["start"]) == HALF_HOURS
    assert result["erlang_c"][0] == 14
    for name in ("agents", "scheduled", "service_level"):
        assert list(result[name]) == [interval[name] for interval in expected["intervals"]]
    for name in ("fte", "cost"):
        assert result[name].sum() == pytest.approx(expected["totals"]["simulated"][name])


def test_a_pandas_index_of_times_is_the_start():
    frame = pandas.DataFrame({"NCO_X": [100, 100, 100]}, index=pandas.DatetimeIndex(HALF_HOURS))
    assert list(tidegate.staff(frame, aht_s=180, simulate=False, columns={"offered": "NCO_X"})["agents"]) == [14, 14, 14]


def test_staff_fits_a_call_log(root):
    result = tidegate.staff(root / "tests/cases/planner/no-agent-column.csv", replications=12, frames="polars")
    assert result["offered"].sum() > 0
    assert result["simulated"].max() > 0


def test_a_forecast_equals_the_command_and_can_be_staffed(library, cli, root):
    file = root / "tests/cases/planner/history-aht-900.csv"
    result = tidegate.forecast(library.read_csv(file), days=2)
    days = [day for series in cli("forecast", file, "--days", 2)["series"] for day in series["days"]]
    assert list(result["offered"]) == pytest.approx([interval["expected"] for day in days for interval in day["intervals"]])
    assert list(result["aht_s"]) == pytest.approx([900] * len(result))
    staffed = tidegate.staff(result, simulate=False)
    assert list(staffed["agents"]) == list(tidegate.erlang(result)["agents"])


@pytest.mark.parametrize(
    ("columns", "cause"),
    [
        ({"start": HALF_HOURS, "offered": [1, -5, 1], "aht": [60] * 3}, "-5"),
        ({"start": HALF_HOURS, "offered": [1, 5, 1]}, "no handle time"),
        ({"start": ["03/04/2026 09:00", "03/04/2026 09:30"], "offered": [1, 5], "aht": [60] * 2}, "dates"),
    ],
)
def test_a_bad_frame_names_the_cause(library, columns, cause):
    with pytest.raises(tidegate.InputError, match=cause):
        tidegate.staff(library.DataFrame(columns), simulate=False)


def test_bad_arguments_are_refused():
    with pytest.raises(tidegate.InputError, match="aht_s is missing"):
        tidegate.erlang(offered=5)
    with pytest.raises(tidegate.InputError, match="shrinkage"):
        tidegate.erlang(offered=5, aht_s=60, shrinkage=30)
    with pytest.raises(TypeError, match="not list"):
        tidegate.staff([1, 2])


def test_capacity_equals_the_command(library, cli, root):
    history = root / "examples/intervals/daily.csv"
    frame = tidegate.capacity(history, weeks=8, aht_s=300, open_hours=12, attrition=0.03, fte=50, frames=library.__name__)
    weeks = cli("capacity", history, *"--weeks 8 --aht 300 --open-hours 12 --attrition 3% --fte 50".split())["weeks"]
    assert list(frame["hires"]) == [week["hires"] for week in weeks]
    assert list(frame["required_fte"]) == pytest.approx([week["required_fte"] for week in weeks])
    with pytest.raises(tidegate.InputError, match="shrinkage"):
        tidegate.capacity(history, aht_s=300, open_hours=12, shrinkage=30)


def test_calibrate_and_backtest_equal_the_commands(cli, root):
    log = root / "examples/bank-1999/generated-week.csv.gz"
    fitted = tidegate.calibrate(log)
    assert list(fitted.queues["offered"]) == [queue["asked"] for queue in cli("calibrate", log)["classes"]]
    assert tidegate.simulate(fitted.scenario, replications=2).summary["offered"].iloc[-1] > 500
    level = tidegate.backtest(log, replications=2).summary.set_index("metric").loc["service_level"]
    expected = cli("backtest", log, "--reps", "2")
    assert level["simulated"] == pytest.approx(expected["total"]["simulated"]["service_level"])
    assert level["low"] == pytest.approx(expected["interval"]["low"]["service_level"])


def test_rows_that_are_left_out_are_a_warning(root):
    with pytest.warns(tidegate.InputWarning, match="left out: 100 rows"):
        assert tidegate.calibrate(root / "tests/cases/plan/calls-direction.csv").queues["offered"].sum() == 100


def test_a_planned_roster_can_be_edited_and_checked(library, root):
    scenario = root / "tests/cases/planner/round-the-clock-24h.toml"
    roster = tidegate.plan(scenario, frames=library.__name__).roster
    checked = tidegate.check_roster(scenario, roster)
    assert (checked.holds, checked.hours, checked.breaches) == (True, 72, [])
    assert not tidegate.check_roster(scenario, roster.head(3)).holds
