//! Intervals of mirrored replications rest on the pairs, not on their halves.
//!
//! M/M/s+M, of which Erlang's formula knows who hangs up, the queue and the occupancy: the 95 % intervals of as many seeds must cover these at their rate, neither
//! less nor more often (halves taken for independent cover nearly always), and be narrower than those of as many replications
//! without pairs. Seeds are fixed; each bound would fail once in a million of them.

use crate::floor::kit::{erlang, nightly};
use tidegate_sim::erlang::{Agents, Demand, Patience, Waiting};
use tidegate_sim::output::student::binomial_distribution;
use tidegate_sim::run::{Alone, Figure, Outcome, RunConfig, simulate};

/// What a run says of a queue, and what is exact.
type Reading = (&'static str, fn(&Outcome) -> Figure, f64);

#[test]
#[ignore = "long tier"]
fn intervals_of_mirrored_pairs_cover_at_their_rate_and_are_narrower() {
    let (load, agents, patience) = (10.0, 10, 2.0);
    let demand = Demand::new(load, 1.0).expect("a demand");
    let exact = Waiting::new(Agents::new(f64::from(agents)).expect("agents"), demand, Patience::Exponential { mean: patience });
    let exact = exact.expect("a floor");
    let setup = erlang("2h", "warm_up = \"30min\"\nat_end = \"stop\"", load * 60.0, 60.0, agents, Some(60.0 * patience));
    let readings: [Reading; 3] = [
        ("hung up", |outcome| outcome.report.all.abandoned_share, exact.p_abandon()),
        ("waiting", |outcome| outcome.report.all.waiting, exact.mean_queue()),
        ("occupancy", |outcome| outcome.report.groups[0].occupancy, exact.occupancy()),
    ];
    let seeds: u64 = if nightly() { 1_000 } else { 250 };
    let runs = |seeds: u64, antithetic| -> Vec<Outcome> {
        let config = |seed| RunConfig { seed, replications: 20, antithetic, precision: None, shard: (1, 1) };
        let run = |seed| Outcome::new(&setup, "none".into(), seed, antithetic, simulate(&setup, &config(seed), &Alone));
        (0..seeds).map(run).collect()
    };
    let (mirrored, apart) = (runs(seeds, true), runs(seeds / 5, false));
    for (name, of, exact) in readings {
        let covering = mirrored.iter().filter(|run| of(run).ci95.is_some_and(|[low, high]| (low..=high).contains(&exact))).count();
        let width = |runs: &[Outcome]| runs.iter().filter_map(|run| of(run).half_width()).sum::<f64>() / runs.len() as f64;
        let (pairs, halves) = (width(&mirrored), width(&apart));
        println!("{name}: exact {exact:.6}, {covering} of {seeds} cover; half-width {pairs:.6} in pairs, {halves:.6} without");
        let (low, high) =
            (binomial_distribution(covering as u64, seeds, 0.94), binomial_distribution(covering as u64 - 1, seeds, 0.955));
        assert!(low > 1e-6 && high < 1.0 - 1e-6, "{name}: {covering} of {seeds} at 95 %");
        assert!(pairs < 0.9 * halves, "{name}: half-width {pairs} in pairs, {halves} without");
    }
}
