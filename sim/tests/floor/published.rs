//! The floor gives what ContactCenters publishes of its examples.
//!
//! Source: umontreal-simul/contactcenters, doc/examples/{MMCAb,MMC,SimpleMSK,Blend}.java with their result files: 95 % intervals of 1,000
//! days. Two intervals of one quantity must overlap. Days here: 1,000 with `TIDEGATE_NIGHTLY=1`, else 200, whose intervals are
//! wider by the root of five. Their service level is served within 20 s over all but those who hung up sooner.

use crate::floor::kit::{example, nightly, ratio, run};
use tidegate_sim::floor::Replication;

const NORMAL_975: f64 = 1.959_963_985;

fn days() -> u64 {
    if nightly() { 1_000 } else { 200 }
}

fn overlaps<Day>(name: &str, days: &[Day], of: impl Fn(&Day) -> (f64, f64), published: (f64, f64)) {
    let pairs: Vec<(f64, f64)> = days.iter().map(of).collect();
    let (mean, half) = ratio(&pairs, NORMAL_975);
    println!("{name:20} ours {mean:.4} ({:.4}, {:.4})  published ({}, {})", mean - half, mean + half, published.0, published.1);
    assert!(mean - half <= published.1 && mean + half >= published.0, "{name}: {mean} ± {half} does not meet {published:?}");
}

fn sum(day: &Replication, of: impl Fn(&tidegate_sim::report::Counts) -> u64) -> f64 {
    day.demands.iter().map(|demand| of(&demand.counts)).sum::<u64>() as f64
}

/// Hung up after the acceptable wait: all who hung up less those who left within it without service.
fn abandoned_late(day: &Replication) -> f64 {
    sum(day, |c| c.abandoned - (c.left_within - c.served_within))
}

#[test]
fn one_line_with_abandonment() {
    let days = run(&example("mmcab.toml", str::to_owned), 42, days());
    overlaps("abandoned", &days, |d| (sum(d, |c| c.abandoned), 1.0), (57.660, 59.558));
    overlaps("in target", &days, |d| (sum(d, |c| c.served_within), 1.0), (1_903.785, 1_908.231));
    overlaps("service level", &days, |d| (sum(d, |c| c.served_within), sum(d, |c| c.served) + abandoned_late(d)), (0.968, 0.969));
}

#[test]
fn one_line_without() {
    let days = run(&example("mmc.toml", str::to_owned), 42, days());
    overlaps("in target", &days, |d| (sum(d, |c| c.served_within), 1.0), (1_812.618, 1_819.698));
    overlaps("service level", &days, |d| (sum(d, |c| c.served_within), sum(d, |c| c.served)), (0.900, 0.904));
}

#[test]
fn three_types_and_two_groups() {
    let days = run(&example("simple-msk.toml", str::to_owned), 42, days());
    overlaps("served", &days, |d| (sum(d, |c| c.served), 1.0), (4_270.150, 4_324.460));
    overlaps("abandoned", &days, |d| (sum(d, |c| c.abandoned), 1.0), (876.133, 944.537));
    overlaps("service level", &days, |d| (sum(d, |c| c.served_within), sum(d, |c| c.served) + abandoned_late(d)), (0.494, 0.509));
    overlaps("occupancy", &days, |d| (d.groups[0].busy_ms as f64, d.groups[0].staffed_ms as f64), (0.877, 0.884));
}

/// The intervals of attempts and of the service level are computed from the published standard deviations.
#[test]
fn inbound_blended_with_a_dialler() {
    let setup = example("blend.toml", str::to_owned);
    let days: Vec<_> = (0..days()).map(|day| setup.replicate(42, day, false, &mut setup.tallies())).collect();
    overlaps("attempts", &days, |d| (d.campaigns[0].attempts as f64, 1.0), (1_093.0, 1_125.1));
    overlaps("outbound connected", &days, |d| (d.campaigns[0].connected as f64, 1.0), (294.637, 303.115));
    overlaps("outbound abandoned", &days, |d| (d.campaigns[0].abandoned as f64, 1.0), (22.548, 23.492));
    overlaps("served", &days, |d| (sum(d, |c| c.served), 1.0), (834.193, 852.761));
    overlaps("abandoned", &days, |d| (sum(d, |c| c.abandoned), 1.0), (4.495, 5.735));
    overlaps("service level", &days, |d| (sum(d, |c| c.left_within), sum(d, |c| c.offered)), (0.9493, 0.9578));
    for (group, published) in [(0.81135, 0.82058), (0.55237, 0.56092)].into_iter().enumerate() {
        overlaps("occupancy", &days, |d| (d.groups[group].busy_ms as f64, d.groups[group].staffed_ms as f64), published);
    }
}
