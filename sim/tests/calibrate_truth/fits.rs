//! Parameters that were put in come back: generated records of known truth, intervals that hold it as often as they say.
//!
//! Each test makes records of a kind over fixed seeds and counts how often the 95 % intervals cover; fewer seeds by default, the
//! full count nightly. The bound that fails is one that honest intervals miss less than once in ten thousand runs.

use crate::calibrate_kit::{Coverage, MONDAY_MS, seeds};
use crate::calibrate_truth::made::{contact, served, tally};
use tidegate_sim::calibrate::read::{ReadReport, Sink};
use tidegate_sim::calibrate::{At, CalibrateError, Calibration, Ended, Observed, Standing, Tally, calibrate};
use tidegate_sim::kernel::sample::{Distribution, standard_exponential};
use tidegate_sim::kernel::{Mrg32k3a, Streams};

const DAY: i64 = 86_400_000;

fn fit(tally: Tally, interval_s: u32) -> Calibration {
    calibrate(tally, interval_s, ReadReport::default(), &Streams::seeded(7)).expect("contacts")
}

fn poisson(mean: f64, stream: &mut Mrg32k3a) -> u32 {
    let (mut count, mut left) = (0, mean);
    loop {
        left -= standard_exponential(stream.next_u01());
        if left < 0.0 {
            return count;
        }
        count += 1;
    }
}

/// Weeks of counts in six-hour intervals whose profile, day factor and interval factor are known.
#[test]
fn over_dispersion_of_days_and_intervals_is_told_apart() {
    let (mut day, mut interval, mut rate) = (Coverage::default(), Coverage::default(), Coverage::default());
    let (day_variance, interval_variance) = (0.04, 0.09);
    let day_factor = Distribution::gamma(1.0 / day_variance, day_variance).expect("parameters");
    let interval_factor = Distribution::gamma(1.0 / interval_variance, interval_variance).expect("parameters");
    let profile = [20.0, 80.0, 60.0, 30.0];
    for seed in seeds(200, 20) {
        let mut stream = Mrg32k3a::from_seed(seed);
        let mut tally = tally(21_600, &["all"], 0);
        for date in 0..40 * 7_i64 {
            let busy = day_factor.sample(&mut stream);
            for (at, mean) in profile.iter().enumerate() {
                let count = poisson(mean * busy * interval_factor.sample(&mut stream), &mut stream);
                for n in 0..count {
                    tally.take(contact(date * DAY + at as i64 * 21_600_000 + i64::from(n), Ended::Abandoned { waited_ms: 1_000 }));
                }
            }
        }
        let fitted = fit(tally, 21_600);
        let busyness = fitted.arrivals.busyness.expect("many days");
        day.see(&busyness.day_variance, day_variance);
        interval.see(&busyness.interval_variance, interval_variance);
        rate.see(&fitted.arrivals.per_day, 190.0);
    }
    // Percentile intervals of variances reach a little short of their name at 40 weeks: held to 90 %.
    for (what, coverage, least) in
        [("day variance", day, 0.9), ("interval variance", interval, 0.9), ("contacts a day", rate, 0.95)]
    {
        coverage.check_at(what, least);
    }
}

/// Arrivals that are nothing but Poisson show no busyness to speak of.
#[test]
fn poisson_arrivals_have_no_busyness() {
    let mut stream = Mrg32k3a::from_seed(3);
    let mut tally = tally(3_600, &["all"], 0);
    for date in 0..28_i64 {
        for hour in 0..24 {
            for n in 0..poisson(50.0, &mut stream) {
                tally.take(contact(date * DAY + hour * 3_600_000 + i64::from(n), Ended::Abandoned { waited_ms: 1_000 }));
            }
        }
    }
    let busyness = fit(tally, 3_600).arrivals.busyness.expect("many days");
    assert!((busyness.dispersion - 1.0).abs() < 0.15, "{busyness:?}");
    assert!(busyness.day_variance.value < 0.002 && busyness.interval_variance.value < 0.005, "{busyness:?}");
}

/// Weibull patience, exponential waits offered: survival at each reported wait is covered.
#[test]
fn patience_is_recovered_from_censored_waits() {
    let mut survival = Coverage::default();
    let patience = Distribution::weibull(0.8, 200.0).expect("parameters");
    for seed in seeds(400, 60) {
        let mut stream = Mrg32k3a::from_seed(seed);
        let mut tally = tally(86_400, &["all"], 0);
        for n in 0..2_000_i64 {
            let (stays, needed) = (patience.sample(&mut stream), 120.0 * standard_exponential(stream.next_u01()));
            let waited_ms = (stays.min(needed) * 1_000.0) as u64;
            let ended = if stays < needed { Ended::Abandoned { waited_ms } } else { Ended::Served { waited_ms, service: None } };
            tally.take(contact(n * 30_000, ended));
        }
        let fitted = fit(tally, 86_400).patience.expect("waits");
        for point in fitted.survival.iter().filter(|point| point.seconds <= 300) {
            let truth = libm::exp(-libm::pow(point.seconds as f64 / 200.0, 0.8));
            survival.see(&tidegate_sim::calibrate::Estimate { value: point.survival, ci95: point.ci95, n: 0 }, truth);
        }
    }
    survival.check("survival");
}

/// Both families come back with their parameters, and each is preferred for its own data.
#[test]
fn handle_times_come_back_in_their_own_family() {
    use tidegate_sim::calibrate::handle::Family;
    let (mut mu, mut sigma, mut shape, mut mean) =
        (Coverage::default(), Coverage::default(), Coverage::default(), Coverage::default());
    let (mut log_normals, mut gammas) = (0, 0);
    let seeds = seeds(200, 40);
    let runs = seeds.clone().count();
    for seed in seeds {
        for family in [Family::LogNormal, Family::Gamma] {
            let distribution = match family {
                Family::LogNormal => Distribution::log_normal(5.0, 0.9),
                _ => Distribution::gamma(1.7, 120.0),
            };
            let distribution = distribution.expect("parameters");
            let mut stream = Mrg32k3a::from_seed(seed);
            let mut tally = tally(86_400, &["all"], 1);
            for n in 0..5_000_i64 {
                let ms = (distribution.sample(&mut stream) * 1_000.0) as u64;
                // Nobody is named: several at once would be taken for concurrency.
                tally.take(Observed { agent: None, ..served(n % 20 * DAY + n * 1_000, 0, ms.max(1), 0) });
            }
            let handle = fit(tally, 86_400).classes.remove(0).handle.expect("services");
            match family {
                Family::LogNormal => {
                    mu.see(&handle.log_mean, 5.0);
                    sigma.see(&handle.log_deviation, 0.9);
                    log_normals += usize::from(handle.used == family);
                }
                _ => {
                    shape.see(&handle.gamma_shape, 1.7);
                    mean.see(&handle.mean_s, 204.0);
                    gammas += usize::from(handle.used == family);
                }
            }
        }
    }
    for (what, coverage) in [("mu", mu), ("sigma", sigma), ("shape", shape), ("mean", mean)] {
        coverage.check(what);
    }
    println!("own family used: log-normal {log_normals}, Gamma {gammas} of {runs}");
    assert!(log_normals * 10 >= runs * 9 && gammas * 10 >= runs * 9);
}

/// Agents of known factors: the spread between them and each one's own factor.
#[test]
fn agents_factors_are_recovered() {
    let (mut spread, mut factors) = (Coverage::default(), Coverage::default());
    let deviation = 0.25;
    let between = Distribution::normal(0.0, deviation).expect("parameters");
    for seed in seeds(200, 40) {
        let mut stream = Mrg32k3a::from_seed(seed);
        let mut tally = tally(86_400, &["all"], 40);
        let logs: Vec<f64> = (0..40).map(|_| between.sample(&mut stream)).collect();
        let mean = logs.iter().sum::<f64>() / 40.0;
        for (agent, log) in logs.iter().enumerate() {
            let work = Distribution::log_normal(5.0 + log, 0.8).expect("parameters");
            for n in 0..100_i64 {
                let ms = (work.sample(&mut stream) * 1_000.0) as u64;
                tally.take(served(n * 6_000_000, 0, ms.max(1), agent as u32));
            }
        }
        let fitted = fit(tally, 86_400).agents.expect("agents");
        spread.see(&fitted.factors.log_deviation, deviation);
        for (agent, log) in fitted.factors.agents.iter().zip(&logs) {
            factors.see(&agent.factor, libm::exp(log - mean));
        }
    }
    // A deviation's interval by the normal approximation of 40 agents is a little short: held to 92 %.
    spread.check_at("deviation between agents", 0.92);
    factors.check_at("agents' factors", 0.94);
}

/// Customers who gave up come again with a known probability and delay; those who were served come again too, at a lower rate.
#[test]
fn redials_are_recovered_with_their_time_constant() {
    let (mut probability, mut constant) = (Coverage::default(), Coverage::default());
    let (redials, tau_s, background) = (0.4, 600.0, 0.05);
    for seed in seeds(200, 40) {
        let mut stream = Mrg32k3a::from_seed(seed);
        let mut tally = tally(86_400, &["all"], 0);
        for customer in 1..=4_000_u64 {
            let first = (customer as i64 % 40) * DAY + (stream.next_u01() * 40_000_000.0) as i64;
            let gives_up = stream.next_u01() < 0.5;
            let ended =
                if gives_up { Ended::Abandoned { waited_ms: 60_000 } } else { Ended::Served { waited_ms: 60_000, service: None } };
            let customer = Some(customer);
            tally.take(Observed { customer, ..contact(first, ended) });
            let over = first + 60_000;
            let again = gives_up && stream.next_u01() < redials;
            let delay_s = tau_s * standard_exponential(stream.next_u01());
            let other = stream.next_u01() < background;
            let other_s = stream.next_u01() * 3_600.0;
            // Who comes again for both reasons comes at the earlier moment; what follows counts for nothing here.
            let next = match (again, other) {
                (true, true) => Some(delay_s.min(other_s)),
                (true, false) => Some(delay_s),
                (false, true) => Some(other_s),
                _ => None,
            };
            if let Some(next) = next {
                tally.take(Observed { customer, ..contact(over + (next * 1_000.0) as i64, Ended::BeforeAsking) });
            }
        }
        let fitted = fit(tally, 86_400).redial.expect("identified customers");
        probability.see(&fitted.probability.expect("an excess"), redials);
        constant.see(&fitted.time_constant_s.expect("a time constant"), tau_s);
    }
    probability.check_at("redial probability", 0.93);
    constant.check_at("redial time constant", 0.93);
}

/// A line that takes by virtual arrival, two servers, priority callers a known head start before; starts rounded to seconds.
#[test]
fn the_head_start_comes_back_with_an_interval_that_holds_it() {
    for head_start_s in [0, 30, 90, 240] {
        let (mut coverage, mut width) = (Coverage::default(), 0.0);
        let seeds = seeds(100, 10);
        let runs = seeds.clone().count() as f64;
        for seed in seeds {
            let mut stream = Mrg32k3a::from_seed(seed);
            let mut tally = tally(86_400, &["all"], 2);
            for day in 0..12_i64 {
                for contact in line(head_start_s, day, &mut stream) {
                    tally.take(contact);
                }
            }
            let found = fit(tally, 86_400).head_start.expect("pairs");
            assert!(found.best_s[0] <= found.best_s[1] && found.inversions <= found.inversions_without);
            let estimate = tidegate_sim::calibrate::Estimate { value: found.seconds, ci95: found.ci95, n: 0 };
            coverage.see(&estimate, f64::from(head_start_s));
            width += (found.ci95[1] - found.ci95[0]) / runs;
        }
        coverage.check(&format!("head start of {head_start_s} s"));
        println!("  mean width {width:.1} s");
        assert!(width < 12.0, "{width}");
    }
}

/// One day of a line in front of two servers; one in twenty is taken out of turn, as people do.
fn line(head_start_s: i32, day: i64, stream: &mut Mrg32k3a) -> Vec<Observed> {
    let mut waiting: Vec<(i64, bool)> = Vec::new();
    let mut free = [day * DAY + 8 * 3_600_000; 2];
    let mut next = free[0];
    let mut done = Vec::new();
    while done.len() < 250 {
        let server = usize::from(free[1] < free[0]);
        while next <= free[server] || waiting.is_empty() {
            waiting.push((next, stream.next_u01() < 0.3));
            next += (92_000.0 * standard_exponential(stream.next_u01())) as i64 / 1_000 * 1_000;
        }
        let now = free[server].max(waiting.iter().map(|(at, _)| *at).min().unwrap_or(next));
        let here = |(at, _): &&(i64, bool)| *at <= now;
        let key = |(at, high): &&(i64, bool)| at - if *high { i64::from(head_start_s) * 1_000 } else { 0 };
        let taken = if stream.next_u01() < 0.05 {
            *waiting.iter().rfind(here).expect("somebody waits")
        } else {
            *waiting.iter().filter(here).min_by_key(key).expect("somebody waits")
        };
        waiting.retain(|waiter| *waiter != taken);
        let handle = (180_000.0 * standard_exponential(stream.next_u01())) as i64 / 1_000 * 1_000 + 1_000;
        let standing = if taken.1 { Standing::High } else { Standing::Regular };
        done.push(Observed { standing, ..served(taken.0, (now - taken.0) as u64, handle as u64, server as u32) });
        free[server] = now + handle;
    }
    done
}

/// Agents who pause between two contacts although somebody waits: the pauses' mean, and presence from first to last service.
#[test]
fn hidden_idle_time_and_presence_are_inferred() {
    let mut coverage = Coverage::default();
    for seed in seeds(200, 40) {
        let mut stream = Mrg32k3a::from_seed(seed);
        let mut tally = tally(3_600, &["all"], 3);
        // An endless line: every gap is a pause. Nobody is ever without work.
        let begin = 9 * 3_600_000;
        for agent in 0..3 {
            let mut now = begin;
            for _ in 0..100 {
                let handle = (200_000.0 * standard_exponential(stream.next_u01())) as i64 + 1;
                let waited = now - (begin - 3_600_000);
                tally.take(served(now - waited, waited as u64, handle as u64, agent));
                now += handle + (20_000.0 * standard_exponential(stream.next_u01())) as i64;
            }
        }
        let presence = fit(tally, 3_600).presence.expect("agents");
        // The last agent to end has no one waiting beyond: a few gaps of 297 fall out.
        let idle = presence.hidden_idle.expect("pauses");
        assert!(idle.mean_s.n >= 150, "{}", idle.mean_s.n);
        coverage.see(&idle.mean_s, 20.0);
        assert_eq!((presence.agents, presence.staffing.len()), (3, 1));
        assert!((presence.staffing[0].mean[9] - 3.0).abs() < 0.01, "{:?}", presence.staffing[0].mean);
    }
    // Long pauses at the end of the day are seen a little less often than short ones.
    coverage.check_at("hidden idle", 0.90);
}

#[test]
fn what_cannot_be_identified_is_said() {
    let mut tally = tally(3_600, &["all"], 1);
    for n in 0..100 {
        tally.take(served(n * 600_000, 0, 60_000, 0));
    }
    let fitted = fit(tally, 3_600);
    let said: Vec<&str> = fitted.unidentified.iter().map(|unknown| unknown.what.as_str()).collect();
    for expected in [
        "patience",
        "patience of all",
        "busyness of days",
        "head start of priority customers",
        "redials",
        "sign-in and sign-out",
        "slow-down by concurrency",
    ] {
        assert!(said.contains(&expected), "{expected} is missing of {said:?}");
    }
    assert!(fitted.head_start.is_none() && fitted.redial.is_none() && fitted.slow_down.is_none());
}

#[test]
fn nobody_is_an_error_and_early_leavers_are_nobody() {
    let nobody = calibrate(Tally::new(1_800), 1_800, ReadReport::default(), &Streams::seeded(1));
    assert!(matches!(nobody, Err(CalibrateError::Nobody { .. })));
    let mut tally = tally(1_800, &["all"], 0);
    tally.take(contact(0, Ended::BeforeAsking));
    assert!(calibrate(tally, 1_800, ReadReport::default(), &Streams::seeded(1)).is_err());
}

/// The same contacts in any order give the same figures.
#[test]
fn order_of_rows_does_not_matter() {
    let contacts: Vec<Observed> = (0..2_000_i64)
        .map(|n| {
            let waited = (n * 7_919 % 300) as u64 * 1_000;
            let at = n * 7_919 % 20 * DAY + n * 40_009 % 40_000_000;
            match n % 4 {
                0 => Observed { customer: Some(n as u64 % 300), ..contact(at, Ended::Abandoned { waited_ms: waited }) },
                _ => Observed { customer: Some(n as u64 % 300), ..served(at, waited, 100_000 + waited, (n % 5) as u32) },
            }
        })
        .collect();
    let fitted = |contacts: &mut dyn Iterator<Item = &Observed>| {
        let mut tally = tally(3_600, &["all"], 5);
        contacts.for_each(|contact| tally.take(*contact));
        fit(tally, 3_600)
    };
    let (one, other) = (fitted(&mut contacts.iter()), fitted(&mut contacts.iter().rev()));
    assert!(one.arrivals == other.arrivals && one.patience == other.patience && one.redial == other.redial);
    assert!(one.presence == other.presence && one.unidentified == other.unidentified);
    // Sums of logarithms differ in the last bits.
    let mean = |of: &Calibration| of.classes[0].handle.as_ref().map_or(0.0, |handle| handle.mean_s.value);
    assert!((mean(&one) / mean(&other) - 1.0).abs() < 1e-12);
    assert_eq!(At(MONDAY_MS).day().weekday(), 0);
}
