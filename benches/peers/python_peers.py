"""M/M/s+M in SimPy or Ciw: customers a second of CPU, with the share that hung up and the peak memory of this process.

The same floor as bench `kernel`: load 1, handle times of mean 1, patience of mean 2, from empty. SimPy is written as its own
examples write reneging (a request or a timeout, whichever comes first); Ciw has reneging of its own. A speed is printed only when
the share that hung up is the exact one of Erlang A within four standard errors: a speed without its result means nothing.

`tidegate` is the Python package, timed from the call to the returned frames.

python_peers.py simpy|ciw|tidegate SERVERS CUSTOMERS
"""

import importlib
import math
import random
import resource
import sys
import time

# By servers: Erlang A at load 1 and patience of two handle times, summed with 60 digits.
EXACT = {100: 0.0330301525, 1_000: 0.0104505429}


def by_simpy(simpy, servers, customers):
    rng = random.Random(1)
    env = simpy.Environment()
    desk = simpy.Resource(env, capacity=servers)
    hung_up = 0

    def customer():
        nonlocal hung_up
        with desk.request() as request:
            result = yield request | env.timeout(rng.expovariate(0.5))
            if request in result:
                yield env.timeout(rng.expovariate(1.0))
            else:
                hung_up += 1

    def arrivals():
        for _ in range(customers):
            yield env.timeout(rng.expovariate(servers))
            env.process(customer())

    env.process(arrivals())
    env.run()
    return hung_up / customers


def by_ciw(ciw, servers, customers):
    ciw.seed(1)
    network = ciw.create_network(
        arrival_distributions=[ciw.dists.Exponential(rate=servers)],
        service_distributions=[ciw.dists.Exponential(rate=1.0)],
        reneging_time_distributions=[ciw.dists.Exponential(rate=0.5)],
        number_of_servers=[servers],
    )
    simulation = ciw.Simulation(network)
    simulation.simulate_until_max_customers(customers, method="Arrive")
    records = simulation.get_all_records()
    return sum(record.record_type == "renege" for record in records) / customers


def by_tidegate(tidegate, servers, customers):
    # A time unit is a minute, so that the simulator's millisecond is negligible.
    scenario = {
        "name": "M/M/s+M",
        "length": f"{customers / servers}min",
        "grid": "1h",
        "policy_text": 'name = "one"\ndefault_queue = "q"\ndefault_class = "c"\n[[class]]\nname = "c"\n[[queue]]\nname = "q"\n',
        "demand": [
            {
                "name": "q",
                "arrivals": {"rate": f"{servers}/min"},
                "handle": {"kind": "exponential", "mean": "1min"},
                "patience": {"kind": "exponential", "mean": "2min"},
            }
        ],
        "group": [{"name": "agents", "skills": {}, "staffing": {"agents": servers}}],
    }
    return tidegate.simulate(scenario, replications=1, threads=1).result["report"]["all"]["abandoned_share"]["mean"]


def main():
    peer, servers, customers = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    name, run = {"simpy": ("SimPy", by_simpy), "ciw": ("Ciw", by_ciw), "tidegate": ("Tidegate", by_tidegate)}[peer]
    library = importlib.import_module(peer)
    name = f"{name} {library.__version__}"
    start = time.process_time()
    share = run(library, servers, customers)
    cpu = time.process_time() - start
    # Neighbours share a queue: the deviation is that of a run of ten million (0.0003), scaled.
    off = 4 * 0.0003 * math.sqrt(1e7 / customers)
    if abs(share - EXACT[servers]) > off:
        sys.exit(f"{name}: {share:.4f} hung up, and exactly {EXACT[servers]:.4f} should, give or take {off:.4f}")
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1_024
    rate = f"{customers / cpu / 1e6:8.4f} M customers/s of CPU"
    print(f"  M/M/{servers}+M  {name:13} {rate}  ({customers} customers, {share:.4f} hung up, {peak} MiB)", flush=True)


if __name__ == "__main__":
    main()
