//! Intervals cover what they say they cover: many seeds, known truths, nominal rates.
//!
//! Each test counts how often intervals cover, and holds the count against the binomial: at a true coverage of the level it fails once in a
//! million seeds, and seeds are fixed. The closed forms are the truth of the queue's tests; `pool` is not the simulator but a
//! loop that shares nothing with the formulas. Full counts nightly.

use crate::support::pool::{Met, Pool, contacts};
use std::convert::Infallible;
use tidegate_sim::erlang::{Agents, Demand, Patience, ServiceLevelKind, Waiting};
use tidegate_sim::kernel::sample::{normal_quantile, standard_exponential};
use tidegate_sim::kernel::{Mrg32k3a, Purpose, Streams};
use tidegate_sim::output::student::binomial_distribution;
use tidegate_sim::output::{Interval, Kn, Moments, OutputError, WarmUp, batch_means, control, mean_interval, mser5, select_kn};

fn seed() -> u64 {
    std::env::var("TIDEGATE_SEED").ok().and_then(|text| text.parse().ok()).unwrap_or(618)
}

fn runs(few: u64) -> u64 {
    if std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|value| value == "1") { 1_000.max(few) } else { few }
}

fn stream(run: u64) -> Mrg32k3a {
    Streams::new(Mrg32k3a::from_seed(seed()), run).for_(Purpose::Resampling, 0)
}

fn exponentials(stream: &mut Mrg32k3a, count: usize) -> Vec<f64> {
    (0..count).map(|_| standard_exponential(stream.next_u01_53())).collect()
}

fn normals(stream: &mut Mrg32k3a, count: usize) -> Vec<f64> {
    (0..count).map(|_| normal_quantile(stream.next_u01_53())).collect()
}

/// Holds a count of covering intervals against a range of true coverage: each side may be missed once in a million.
#[track_caller]
fn covered(name: &str, covering: u64, of: u64, least: f64, most: f64) {
    println!("{name}: {covering} of {of}");
    assert!(binomial_distribution(covering, of, least) > 1e-6, "{name}: {covering} of {of} is too few for {least}");
    let at_least = if covering == 0 { 1.0 } else { 1.0 - binomial_distribution(covering - 1, of, most) };
    assert!(at_least > 1e-6, "{name}: {covering} of {of} is too many for {most}");
}

fn count(of: u64, mut covers: impl FnMut(u64) -> bool) -> u64 {
    (0..of).filter(|run| covers(*run)).count() as u64
}

fn moments(values: impl IntoIterator<Item = f64>) -> Moments {
    Moments::of(values).expect("finite")
}

#[test]
fn means() {
    let of = runs(1_000);
    for (level, name) in [(0.9, "normal mean, 90 %"), (0.99, "normal mean, 99 %")] {
        let covering =
            count(of, |run| mean_interval(&moments(normals(&mut stream(run), 5)), level).expect("an interval").covers(0.0));
        covered(name, covering, of, level, level);
    }
    // Skewed: Student's interval is honest once there are many.
    let covering = count(of, |run| mean_interval(&moments(exponentials(&mut stream(run), 200)), 0.95).expect("one").covers(1.0));
    covered("exponential mean of 200", covering, of, 0.93, 0.96);
}

/// A wrong interval must be caught: a normal factor in place of Student's with five observations covers 88 % instead of 95 %.
#[test]
fn a_planted_mistake_is_caught() {
    let of = 1_000;
    let covering = count(of, |run| {
        let moments = moments(normals(&mut stream(run), 5));
        let half = 1.96 * (moments.variance().expect("five") / 5.0).sqrt();
        moments.mean().expect("five").abs() <= half
    });
    assert!(binomial_distribution(covering, of, 0.95) < 1e-6, "{covering} of {of} passes for 95 %");
}

#[test]
fn one_long_run() {
    // An autoregressive run of memory 5, from far away: MSER-5 cuts its beginning, batch means cover its mean of 0.
    let of = runs(300);
    let (mut cut_enough, mut cuts) = (0, 0);
    let covering = count(of, |run| {
        let mut value = 30.0;
        let noise = normals(&mut stream(run), 6_000);
        let observations: Vec<f64> = noise
            .into_iter()
            .map(|noise| {
                value = 0.8 * value + noise;
                value
            })
            .collect();
        let WarmUp::Ends(cut) = mser5(&observations).expect("long enough") else { return false };
        // 30 · 0.8^n is below one standard deviation from the 13th on.
        cut_enough += u64::from(cut >= 10);
        cuts += cut;
        batch_means(&observations[cut..], 20, 0.95).expect("an interval").covers(0.0)
    });
    covered("batch means after MSER-5", covering, of, 0.92, 0.96);
    assert!(cut_enough >= of * 98 / 100 && cuts / (of as usize) < 600, "{cut_enough} of {of}, {cuts} in all");
    let climbing: Vec<f64> = (0..1_000).map(f64::from).collect();
    assert_eq!(mser5(&climbing), Ok(WarmUp::NotSeen));
    assert!(matches!(mser5(&climbing[..24]), Err(OutputError::TooFew { found: 24, least: 25 })));
    assert!(batch_means(&climbing[..19], 20, 0.9).is_err() && batch_means(&climbing, 1, 0.9).is_err());
}

/// Two pools that see the same customers; what the second one's formula says of itself tells what the first one's luck was.
#[test]
fn erlang_controls_take_noise_away_and_stay_honest() {
    let of = runs(60);
    let (figure, known) =
        (Pool { agents: 12, load: 10.0, patience: Some(2.0) }, Pool { agents: 11, load: 10.0, patience: Some(2.0) });
    let (truth, known_mean) = (formula(figure).mean_wait(), formula(known).mean_wait());
    let (mut plain_width, mut controlled_width, mut explained) = (0.0, 0.0, 0.0);
    let covering = count(of, |run| {
        let mean = |pool, at| {
            let met = contacts(pool, seed(), run * 32 + at, 100, 400);
            met.iter().map(|met| met.wait).sum::<f64>() / met.len() as f64
        };
        let (figures, controls): (Vec<f64>, Vec<f64>) = (0..25).map(|at| (mean(figure, at), mean(known, at))).unzip();
        let plain = mean_interval(&moments(figures.iter().copied()), 0.95).expect("one");
        let controlled = control(&figures, &[(&controls, known_mean)], 0.95).expect("one");
        plain_width += plain.half_width();
        controlled_width += controlled.interval.half_width();
        explained += controlled.explained / of as f64;
        controlled.interval.covers(truth)
    });
    println!("half-width {:.5} with the control, {:.5} without; {explained:.3} explained", controlled_width, plain_width);
    assert!(controlled_width < 0.4 * plain_width && explained > 0.85);
    covered("control variate", covering, of, 0.90, 0.97);
    // One that explains nothing costs a little; one that repeats another is named.
    let (noise, twice) = (normals(&mut stream(1), 30), normals(&mut stream(2), 30));
    assert_eq!(control(&noise, &[(&twice, 0.0), (&twice, 0.0)], 0.9), Err(OutputError::Collinear { index: 1 }));
    assert!(control(&noise, &[(&twice, 0.0)], 0.9).expect("one").explained < 0.3);
    assert_eq!(control(&noise, &[(&twice[1..], 0.0)], 0.9), Err(OutputError::Unequal { found: 29, expected: 30 }));
    assert_eq!(control(&noise[..3], &[(&twice[..3], 0.0)], 0.9), Err(OutputError::TooFew { found: 3, least: 4 }));
}

fn formula(pool: Pool) -> Waiting {
    let patience = pool.patience.map_or(Patience::Endless, |mean| Patience::Exponential { mean });
    let agents = Agents::new(pool.agents as f64).expect("agents");
    Waiting::new(agents, Demand::new(pool.load, 1.0).expect("a demand"), patience).expect("stable")
}

#[test]
fn selection_finds_the_best() {
    let of = runs(100);
    let kn = Kn { alpha: 0.1, indifference: 0.5, first: 10, most: 10_000 };
    let mut used = 0;
    let right = count(of, |run| {
        // Five policies, the third best by just the indifference zone; a common part that common random numbers share.
        let streams = Streams::new(Mrg32k3a::from_seed(seed()), run);
        let selected = select_kn(kn, 5, |policy, replication| {
            let common = normal_quantile(streams.for_(Purpose::Arrivals, replication).next_u01_53());
            let own = normal_quantile(streams.for_(Purpose::Handle, replication * 5 + policy as u64).next_u01_53());
            Ok::<_, Infallible>(if policy == 2 { 0.5 } else { 0.0 } + common + own)
        });
        let selected = selected.expect("a selection");
        used += selected.replications.iter().sum::<u64>();
        assert_eq!(selected.left, [selected.best]);
        selected.best == 2
    });
    covered("Kim and Nelson", right, of, 0.9, 1.0);
    println!("{} replications a selection", used / of);
    // A clear case ends at once; a hopeless one at its limit, undecided.
    let clear = select_kn(kn, 3, |policy, at| Ok::<_, Infallible>(policy as f64 * 100.0 + (at % 3) as f64)).expect("one");
    assert_eq!((clear.best, &clear.replications[..]), (2, &[10, 10, 10][..]));
    let tied = select_kn(Kn { most: 40, ..kn }, 2, |_, at| Ok::<_, Infallible>((at % 3) as f64)).expect("one");
    assert_eq!((tied.left, tied.best), (vec![0, 1], 0));
    for (wrong, field) in [
        (Kn { alpha: 0.0, ..kn }, "alpha"),
        (Kn { indifference: 0.0, ..kn }, "indifference"),
        (Kn { first: 1, ..kn }, "first"),
        (Kn { most: 9, ..kn }, "first"),
    ] {
        let text = select_kn(wrong, 2, |_, _| Ok::<_, Infallible>(0.0)).expect_err(field).to_string();
        assert!(text.starts_with(field), "{text}");
    }
    select_kn(kn, 0, |_, _| Ok::<_, Infallible>(0.0)).expect_err("nobody to choose from");
    select_kn(kn, 2, |_, at| Ok::<_, Infallible>(if at > 9 { f64::NAN } else { at as f64 })).expect_err("no number");
}

/// 99 % intervals of independent runs against the closed forms: 98 to 100 % must cover. Printed as a table.
#[test]
fn closed_forms_are_covered() {
    let of = runs(50);
    let t = 0.1;
    for pool in [
        Pool { agents: 10, load: 8.0, patience: None },
        Pool { agents: 10, load: 10.0, patience: Some(2.0) },
        Pool { agents: 30, load: 33.0, patience: Some(0.5) },
    ] {
        let formula = formula(pool);
        let level = formula.service_level(ServiceLevelKind::ServedWithinOfOffered, t);
        let truths = [formula.p_wait(), formula.mean_wait(), level, formula.p_abandon()];
        let mut covering = [0_u64; 4];
        for run in 0..of {
            let met = contacts(pool, seed(), run, 2_000, 40_000);
            let share = |of: &dyn Fn(&Met) -> f64| -> Interval {
                batch_means(&met.iter().map(of).collect::<Vec<_>>(), 20, 0.99).expect("an interval")
            };
            let intervals = [
                share(&|met| f64::from(u8::from(met.wait > 0.0))),
                share(&|met| met.wait),
                share(&|met| f64::from(u8::from(met.served && met.wait <= t))),
                share(&|met| f64::from(u8::from(!met.served))),
            ];
            for ((count, interval), truth) in covering.iter_mut().zip(intervals).zip(truths) {
                *count += u64::from(interval.covers(truth));
            }
        }
        for (name, covering) in ["waits", "mean wait", "service level", "abandons"].iter().zip(covering) {
            println!("{pool:?} {name}: {covering} of {of}");
            // 98 % of a thousand; of a hundred as many as 98 % give but once in a million.
            assert!(if of >= 1_000 { covering * 100 >= of * 98 } else { binomial_distribution(covering, of, 0.98) > 1e-6 });
        }
    }
}
