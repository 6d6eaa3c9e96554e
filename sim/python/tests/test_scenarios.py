"""simulate, sweep and plan; the GIL, Ctrl-C and Dask."""

import copy
import datetime
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
import tidegate
from dask.distributed import Client, LocalCluster


@pytest.mark.parametrize("name", ["two-desks", "night"])
def test_simulate_has_the_commands_digest(cli, root, name):
    file = root / f"examples/scenarios/{name}.toml"
    run, expected = tidegate.simulate(file, replications=2), cli("simulate", file, "--reps", 2)
    assert run.digest == expected["digest"]
    assert run.summary["abandonment"].iloc[-1] == expected["report"]["all"]["abandoned_share"]["mean"]


def test_campaigns_are_the_commands_also_in_shards(cli, root):
    file = root / "examples/scenarios/reminders.toml"
    with ThreadPoolExecutor(1) as client:
        run, (expected,) = tidegate.simulate(file, replications=2, client=client), cli("simulate", file, "--reps", 2)["campaigns"]
    assert list(run.campaigns["campaign"]) == ["reminders"]
    assert run.campaigns["attempts"][0] == expected["attempts"]["mean"] > 2000


def test_volumes_replace_arrivals_and_handle_times(library, one_queue):
    starts = [datetime.datetime(2026, 3, 2, hour) for hour in (13, 14, 15)]
    volumes = library.DataFrame({"start": starts, "offered": [200, 0, 600], "aht_s": [30, 30, 12]})
    one_queue["group"][0]["staffing"]["agents"] = 20
    run = tidegate.simulate(one_queue, volumes, replications=40)
    assert isinstance(run.intervals, library.DataFrame)
    assert list(run.intervals["offered"]) == pytest.approx([200, 0, 600], rel=0.05)
    assert run.intervals["occupancy"][0] * 20 == pytest.approx(200 * 30 / 3600, rel=0.07)
    assert run.intervals["occupancy"][2] * 20 == pytest.approx(600 * 12 / 3600, rel=0.07)


def test_a_plan_meets_its_target_when_simulated(one_queue):
    one_queue["plan"] = {"interval": "1h", "target": [{"served_within": 0.8}]}
    planned = tidegate.plan(one_queue, shrinkage=0.5, frames="polars")
    assert planned.holds
    assert list(planned.intervals["scheduled"]) == [2 * agents for agents in planned.intervals["agents"]]
    assert tidegate.simulate(planned.scenario, seed=99, replications=200).summary["service_level"][0] >= 0.8


def test_a_bad_scenario_names_the_field(one_queue):
    one_queue["demand"][0]["queue"] = "sails"
    with pytest.raises(tidegate.InputError, match="sails"):
        tidegate.simulate(one_queue)
    with pytest.raises(tidegate.InputError, match="lenght"):
        tidegate.simulate(one_queue | {"lenght": "1h"})


def test_dask_gives_the_digests_of_local_runs(one_queue):
    scenarios = {agents: copy.deepcopy(one_queue) for agents in (3, 4, 5)}
    for agents, scenario in scenarios.items():
        scenario["group"][0]["staffing"]["agents"] = agents
    with (
        LocalCluster(n_workers=2, threads_per_worker=1, host="127.0.0.1", dashboard_address=None) as cluster,
        Client(cluster) as client,
    ):
        sharded = tidegate.simulate(one_queue, client=client, shards=5)
        swept = tidegate.sweep(scenarios, client=client, shards=2)
    assert sharded.result == tidegate.simulate(one_queue).result
    assert swept.equals(tidegate.sweep(scenarios))
    assert swept["digest"].nunique() == 3
    assert swept["service_level"].is_monotonic_increasing


# The second thread can send the signal only if the GIL is free, and it waits until the simulation's threads exist.
INTERRUPTED = """
import os, signal, sys, threading, time
import tidegate

def tasks():
    return len(os.listdir("/proc/self/task"))

def interrupt():
    while tasks() < idle + 1 + 1 + 3:
        time.sleep(0.01)
    os.kill(os.getpid(), signal.SIGINT)

signal.signal(signal.SIGINT, signal.default_int_handler)
idle = tasks()
threading.Thread(target=interrupt).start()
try:
    tidegate.simulate(sys.argv[1], replications=1_000_000, threads=3)
except KeyboardInterrupt:
    while tasks() > idle:
        time.sleep(0.01)
    print("interrupted, and the work has ended")
"""


def test_the_gil_is_released_and_ctrl_c_ends_the_work(root):
    command = [sys.executable, "-c", INTERRUPTED, root / "examples/scenarios/two-desks.toml"]
    assert subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=120).stdout == "interrupted, and the work has ended\n"


def test_the_manuals_examples_run(root, tmp_path):
    blocks = (root / "docs/guides/planning/python.md").read_text().split("```python\n")[1:]
    assert len(blocks) == 2
    for block, expected in zip(blocks, (" FTE\n", "abandonment"), strict=True):
        code = (
            block.split("```")[0].replace('"examples/', f'"{root}/examples/').replace("Client()", "Client(dashboard_address=None)")
        )
        assert expected in subprocess.run([sys.executable, "-c", code], check=True, stdout=subprocess.PIPE, text=True).stdout
