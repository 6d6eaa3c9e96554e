//! Simulated intervals cover exact values at their nominal rate.
//!
//! Sources: an N-model and a W-model solved as Markov chains by an independent program (truncation mass below 1e-12; the routing
//! of each stands in `examples/scenarios/`), and M/M/s and M/M/s+M by birth-death sums computed here. Fifty fixed seeds, 99 %
//! intervals of Student over 20 replications: at least 47 of 50 must cover, for every figure (by chance one figure fails in 600
//! runs of this test; the seeds are fixed, so it does not). `TIDEGATE_NIGHTLY=1` takes 1,000 seeds and asks for 98 to 100 %.

use crate::floor::kit::{erlang, example, figure, nightly, run};
use tidegate_sim::erlang::{Agents, Demand, Patience, ServiceLevelKind, Waiting};
use tidegate_sim::floor::{Replication, Setup};

/// Student's 99.5 % point at 19 degrees of freedom, as tabulated.
const T_995_19: f64 = 2.860_934_606;
const REPLICATIONS: u64 = 20;

type Reading = Box<dyn Fn(&Replication) -> (u64, u64)>;

fn abandoned(demand: usize) -> Reading {
    Box::new(move |r| (r.demands[demand].counts.abandoned, r.demands[demand].counts.offered))
}

fn queue(demand: usize) -> Reading {
    Box::new(move |r| (r.demands[demand].queue_ms, r.counted_ms))
}

fn occupancy(group: usize) -> Reading {
    Box::new(move |r| (r.groups[group].busy_ms, r.groups[group].staffed_ms))
}

fn check(name: &str, setup: &Setup, figures: &[(&str, Reading, f64)]) {
    let seeds = if nightly() { 1_000 } else { 50 };
    let mut covered = vec![0_u32; figures.len()];
    let mut sums = vec![0.0; figures.len()];
    for seed in 0..seeds {
        let replications = run(setup, 7_000 + seed, REPLICATIONS);
        for (i, (_, of, exact)) in figures.iter().enumerate() {
            let (mean, half) = figure(&replications, T_995_19, of);
            covered[i] += u32::from((mean - exact).abs() <= half);
            sums[i] += mean;
        }
    }
    for (i, (figure, _, exact)) in figures.iter().enumerate() {
        let (hit, mean) = (covered[i], sums[i] / seeds as f64);
        println!("{name:8} {figure:20} exact {exact:.8}  mean of {seeds} runs {mean:.8}  covered {hit}");
    }
    let least = if nightly() { 980 } else { 47 };
    for (hit, (figure, ..)) in covered.iter().zip(figures) {
        assert!(*hit >= least, "{name}, {figure}: {hit} of {seeds} intervals cover the exact value, expected {least}");
    }
}

#[test]
fn the_n_model_is_exact() {
    check(
        "N",
        &example("n-model.toml", str::to_owned),
        &[
            ("abandoned, first", abandoned(0), 0.113_496_579_8),
            ("abandoned, second", abandoned(1), 0.095_741_403_6),
            ("waiting, first", queue(0), 1.361_958_957_7),
            ("waiting, second", queue(1), 0.957_414_035_9),
            ("occupancy, one", occupancy(0), 0.882_880_703_9),
            ("occupancy, two", occupancy(1), 0.901_255_812_5),
        ],
    );
}

#[test]
#[ignore = "long tier"]
fn the_w_model_is_exact() {
    check(
        "W",
        &example("w-model.toml", str::to_owned),
        &[
            ("abandoned, left", abandoned(0), 0.259_953_878_8),
            ("abandoned, middle", abandoned(1), 0.208_401_677),
            ("abandoned, right", abandoned(2), 0.142_274_279_2),
            ("waiting, left", queue(0), 0.779_861_636_5),
            ("waiting, middle", queue(1), 1.042_008_385),
            ("waiting, right", queue(2), 0.426_822_837_6),
            ("occupancy, one", occupancy(0), 0.916_869_925_4),
            ("occupancy, two", occupancy(1), 0.847_304_573_2),
        ],
    );
}

/// (probability of hanging up, mean number waiting, occupancy) of M/M/s+M by its birth-death chain; `theta` 0 for M/M/s.
fn birth_death(load: f64, servers: u32, theta: f64) -> (f64, f64, f64) {
    let s = f64::from(servers);
    let (mut weight, mut total, mut busy, mut waiting) = (1.0, 0.0, 0.0, 0.0);
    for n in 0..20_000 {
        let n = f64::from(n);
        total += weight;
        busy += weight * n.min(s);
        waiting += weight * (n - s).max(0.0);
        weight *= load / ((n + 1.0).min(s) + theta * (n + 1.0 - s).max(0.0));
    }
    (theta * waiting / total / load, waiting / total, busy / total / s)
}

#[test]
fn one_queue_is_exact() {
    // Handle times of a minute, so that rates are in units of them. Loads that settle well within the warm-up.
    let ends = "warm_up = \"90min\"\ncool_down = \"30min\"\nat_end = \"stop\"";
    for (name, load, servers, theta) in [("M/M/8", 6.0, 8, 0.0), ("M/M/10+M", 10.0, 10, 0.5)] {
        let (hangs_up, waits, busy) = birth_death(load, servers, theta);
        let patience = (theta > 0.0).then(|| 60.0 / theta);
        let setup = erlang("6h", ends, load * 60.0, 60.0, servers, patience);
        let mut figures = vec![("waiting", queue(0), waits), ("occupancy", occupancy(0), busy)];
        // By the formulas, which a table of reference values judges.
        let (agents, demand) =
            (Agents::new(f64::from(servers)).expect("agents"), Demand::new(load / 60.0, 60.0).expect("a demand"));
        let solved = Waiting::new(agents, demand, patience.map_or(Patience::Endless, |mean| Patience::Exponential { mean }));
        let level = solved.expect("a floor").service_level(ServiceLevelKind::ServedWithinOfOffered, 20.0);
        figures.push(("served in 20 s", Box::new(|r| (r.demands[0].counts.served_within, r.demands[0].counts.offered)), level));
        if theta > 0.0 {
            figures.push(("abandoned", abandoned(0), hangs_up));
        }
        check(name, &setup, &figures);
    }
}

/// The formula itself, against the case of Garnett, Mandelbaum and Reiman: 48 a minute, 50 agents, patience of two minutes.
#[test]
fn the_formula_is_the_known_one() {
    let (hangs_up, waits, busy) = birth_death(48.0, 50, 0.5);
    assert!((hangs_up - 0.030_912_249_2).abs() < 1e-9 && (waits - 2.967_575_919).abs() < 1e-8 && (busy - 0.930_324).abs() < 1e-6);
}

/// The test can fail: with the classes of the second pool taken in the other order, nothing is covered.
#[test]
fn another_routing_would_be_seen() {
    let other = example("n-model.toml", |text| {
        text.replace("name = \"first\"\n  [[queue.step]]", "name = \"first\"\nweight = \"14d\"\n  [[queue.step]]")
    });
    let covered = (0..5).filter(|seed| {
        let (mean, half) = figure(&run(&other, *seed, REPLICATIONS), T_995_19, abandoned(1));
        (mean - 0.095_741_403_6).abs() <= half
    });
    assert_eq!(covered.count(), 0, "a queue's weight was changed and no figure moved");
}
