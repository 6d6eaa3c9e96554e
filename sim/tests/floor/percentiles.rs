//! Percentiles of waits have intervals that cover the true ones at their rate.
//!
//! M/M/s, of which the whole distribution of waits is known: nobody waits with the chance 1 − C, and who does waits an exponential time of rate sμ − λ (Erlang
//! 1917; C by `tidegate_sim::erlang`). Seeds are fixed; each bound would fail once in a million of them.

use crate::floor::kit::{erlang, nightly};
use tidegate_sim::erlang::{Agents, Demand, Patience, Waiting};
use tidegate_sim::output::student::binomial_distribution;
use tidegate_sim::run::{Alone, Outcome, Percentiles, RunConfig, simulate};

/// One percentile's interval.
type Reading = fn(&Percentiles) -> Option<[f64; 2]>;

#[test]
#[ignore = "long tier"]
fn intervals_of_percentiles_cover_at_their_rate() {
    cover(0.6, 1, "30h");
    cover(9.0, 10, "12h");
}

fn cover(load: f64, agents: u32, length: &str) {
    let demand = Demand::new(load, 1.0).expect("a demand");
    let exact = Waiting::new(Agents::new(f64::from(agents)).expect("agents"), demand, Patience::Endless).expect("a floor");
    let exact_s = |share: f64| (60.0 * libm::log(exact.p_wait() / (1.0 - share)) / (f64::from(agents) - load)).max(0.0);
    let setup = erlang(length, "warm_up = \"3h\"", load * 60.0, 60.0, agents, None);
    let seeds: u64 = if nightly() { 1_000 } else { 250 };
    let run = |seed| {
        let config = RunConfig { seed, replications: 20, antithetic: false, precision: None, shard: (1, 1) };
        Outcome::new(&setup, "none".into(), seed, false, simulate(&setup, &config, &Alone)).report.all
    };
    let runs: Vec<_> = (0..seeds).filter(|seed| tidegate_harness::tries_seed(*seed)).map(run).collect();
    let seeds = runs.len() as u64;
    let readings: [(f64, Reading); 3] = [(0.5, |ci95| ci95.p50), (0.95, |ci95| ci95.p95), (0.99, |ci95| ci95.p99)];
    for (share, of) in readings {
        let intervals: Vec<[f64; 2]> = runs.iter().filter_map(|run| of(&run.wait_s.ci95)).collect();
        assert_eq!(intervals.len() as u64, seeds);
        let exact_s = exact_s(share);
        let covering = intervals.iter().filter(|[low, high]| (low..=high).contains(&&exact_s)).count() as u64;
        let width = intervals.iter().map(|[low, high]| high - low).sum::<f64>() / seeds as f64;
        println!(
            "M/M/{agents}: {:.0} % wait at most {exact_s:.3} s: {covering} of {seeds} cover; {width:.3} s wide",
            100.0 * share
        );
        let (low, high) =
            (binomial_distribution(covering, seeds, 0.93), binomial_distribution(covering.saturating_sub(1), seeds, 0.965));
        assert!(low > 1e-6 && high < 1.0 - 1e-6, "{share}: {covering} of {seeds} at 95 %");
        assert!(width < exact_s, "{share}: {width} s wide");
        // Nobody hangs up: whoever asked was served.
        assert!(runs.iter().all(|run| run.answer_s.ci95 == run.wait_s.ci95));
    }
}

/// A single day says nothing of others, and three contacts nothing of the hundredth.
#[test]
fn too_little_gives_no_interval() {
    let ci95 = |length: &str, replications| {
        let setup = erlang(length, "", 60.0, 60.0, 1, Some(60.0));
        let config = RunConfig { seed: 1, replications, antithetic: false, precision: None, shard: (1, 1) };
        Outcome::new(&setup, "none".into(), 1, false, simulate(&setup, &config, &Alone)).report.all.wait_s.ci95
    };
    assert_eq!(ci95("8h", 1), Percentiles::default());
    let few = ci95("2min", 3);
    assert!(few.p99.is_none(), "{few:?}");
    let enough = ci95("8h", 30);
    assert!(enough.p50.is_some() && enough.p95.is_some() && enough.p99.is_some(), "{enough:?}");
}
