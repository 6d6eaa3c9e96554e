//! What `simulate --steady` and `--precision` print covers the truth at its rate.
//!
//! M/G/1, which no formula of Erlang's knows: its mean wait is ρ S (1 + cv²) / 2 (1 − ρ) (Pollaczek 1930, Khinchine 1932). Seeds are fixed.

use crate::floor::kit::{nightly, policy, setup};
use tidegate_sim::floor::Setup;
use tidegate_sim::output::student::binomial_distribution;
use tidegate_sim::run::{Alone, Figure, Outcome, RunConfig, Steady, simulate};

/// Load 0.6, a minute each, cv 0.8.
const WAIT_S: f64 = 0.6 * 60.0 * 1.64 / (2.0 * 0.4);

fn one_agent(top: &str, backlog: u32) -> Setup {
    let text = format!(
        "name = 'one'\n{top}\n[[demand]]\nname = 'a'\narrivals = {{ rate = '36/h', backlog = {backlog} }}\n\
         handle = {{ kind = 'log-normal', mean = '1min', cv = 0.8 }}\n[[group]]\nname = 'g'\nskills = {{ a = 1 }}\nstaffing = {{ agents = 1 }}\n"
    );
    setup(&text, &policy(&[("a", 0)]))
}

fn played(setup: &Setup, seed: u64, replications: u64, precision: Option<f64>) -> (Outcome, RunConfig) {
    let config = RunConfig { seed, replications, antithetic: false, precision, shard: (1, 1) };
    (Outcome::new(setup, "none".into(), seed, false, simulate(setup, &config, &Alone)), config)
}

fn steady(setup: &Setup, seed: u64, replications: u64) -> (Outcome, Steady) {
    let (outcome, config) = played(setup, seed, replications, None);
    let steady = Steady::of(setup, &outcome, |pools| simulate(pools, &config, &Alone));
    (outcome, steady)
}

fn seeds() -> std::ops::Range<u64> {
    0..if nightly() { 1_000 } else { 100 }
}

/// Mean half-width. The bound would fail once in a thousand times if 93 of 100 covered.
#[track_caller]
fn cover(what: &str, figures: &[Figure], truth: f64) -> f64 {
    let all = figures.len() as u64;
    let covering = figures.iter().filter(|one| one.ci95.is_some_and(|[low, high]| (low..=high).contains(&truth))).count() as u64;
    let half = figures.iter().filter_map(Figure::half_width).sum::<f64>() / all as f64;
    println!("{what}: {covering} of {all} cover {truth:.3}, ± {half:.3}");
    assert!(binomial_distribution(covering, all, 0.93) > 1e-3, "{what}: {covering} of {all}");
    half
}

#[test]
#[ignore = "long tier"]
fn erlangs_controls_narrow_the_interval_and_it_still_covers() {
    let setup = one_agent("length = '24h'\nwarm_up = '6h'", 0);
    let runs = seeds().map(|seed| steady(&setup, seed, 30));
    let (plain, controlled): (Vec<_>, Vec<_>) =
        runs.map(|(outcome, steady)| (outcome.report.all.wait_s.mean, steady.controlled.expect("steady").wait_s)).unzip();
    assert!(cover("controlled", &controlled, WAIT_S) < 0.75 * cover("plain", &plain, WAIT_S));
}

/// A backlog of 240 is worked off at 24 an hour: in ten hours.
#[test]
fn a_backlog_is_cut_off_and_one_long_replication_has_an_interval() {
    let setup = one_agent("length = '14d'\ngrid = '30min'", 240);
    let settled: Vec<_> = seeds().filter_map(|seed| steady(&setup, seed, 1).1.settled.ok()).collect();
    let cut_within = |hours: f64| settled.iter().filter(|one| one.warm_up_s < hours * 3_600.0).count();
    // A run whose last days happen to be calm looks as if it were still settling.
    assert!(settled.len() * 100 >= seeds().count() * 95, "{} settle", settled.len());
    // Too late a cut costs observations only; too early a one keeps the backlog in.
    println!(
        "{} of {} settle; cut within 6 h {}, within 15 h {}",
        settled.len(),
        seeds().count(),
        cut_within(6.0),
        cut_within(15.0)
    );
    assert!(cut_within(6.0) == 0 && cut_within(15.0) > settled.len() / 2);
    cover("batch means", &settled.iter().map(|one| one.waiting).collect::<Vec<_>>(), WAIT_S * 0.01);
    assert!(steady(&setup, 1, 1).1.controlled.expect_err("a backlog").contains("constant rate"));
}

#[test]
fn a_run_to_a_precision_has_it_and_covers() {
    let setup = one_agent("length = '24h'\nwarm_up = '6h'", 0);
    let waits: Vec<Figure> = seeds().map(|seed| played(&setup, seed, 10_000, Some(0.07)).0.report.all.wait_s.mean).collect();
    assert!(waits.iter().all(|wait| wait.half_width() <= wait.mean.map(|mean| 0.07 * mean)));
    assert!(waits.iter().any(|wait| wait.n > 20), "some took more than the first round");
    cover("to a precision", &waits, WAIT_S);
}
