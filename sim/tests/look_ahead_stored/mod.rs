//! The look-ahead with four weeks of stored history, against an independent world: coverage, width, and days unlike the others.

mod world;

use tidegate_sim::ahead::{Forecast, Open, Question, Range, Slot, Snapshot, Traffic, forecast};
use world::{DAY, HOUR, Line, MINUTE, Queue, forgetful, oracle, outcome, snapshot, world};

const SALES: Queue = Queue { name: "sales", peak: 600.0, handle_s: 180.0, patience_s: 150.0 };
const SUPPORT: Queue = Queue { name: "support", peak: 240.0, handle_s: 300.0, patience_s: 240.0 };
/// A Monday morning after four weeks, while traffic rises.
const NOW: u64 = 28 * DAY + 9 * HOUR + 10 * MINUTE;

fn ask(snapshot: &Snapshot, traffic: Traffic) -> Forecast {
    forecast(snapshot, &Question { traffic, seed: snapshot.now.0, ..Question::default() }, &|| true).expect("a forecast")
}

/// Service level, mean wait, abandonment and contacts.
fn ranges(forecast: &Forecast) -> [Range; 4] {
    let total = &forecast.current.total;
    [total.service_level, total.mean_wait_s, total.abandonment, total.contacts].map(|range| range.expect("there are contacts"))
}

/// One forecaster's intervals over many hours, by metric.
#[derive(Clone, Copy, Debug, Default)]
struct Score {
    covered: [u64; 4],
    mean_width: [f64; 4],
}

/// The scores with stored history, without it, and of the oracle. The history has a sale day and a day on which the node was down.
///
/// The hours do not overlap. They are ten a day from 08:00 on, and begin at any minute.
fn scores(queues: &[Queue], seed: u64, hours: &[u64]) -> [Score; 3] {
    let event = |at: u64| match at / DAY {
        17 => 3.0,
        22 => 0.0,
        _ => 1.0,
    };
    let (lines, mut scores) = (world(queues, 39, seed, event), [Score::default(); 3]);
    let mut compared = 0.0;
    for now in hours.iter().map(|hour| (28 + hour / 10) * DAY + 8 * HOUR + (hour % 10 * 71 + hour / 10) * MINUTE) {
        let bounds = |snapshot: &Snapshot| {
            let forecast = forecast(snapshot, &Question { seed: now, ..Question::default() }, &|| true);
            forecast.ok().map(|forecast| ranges(&forecast).map(|range| [range.low, range.high]))
        };
        let (known, found) = (snapshot(&lines, now, HOUR), outcome(&lines, now));
        let all = [bounds(&known), bounds(&forgetful(known)), Some(oracle(&lines, now))];
        // Without history there is no forecast after a quiet hour. Widths are compared where all have one.
        let counts = f64::from(all.iter().all(Option::is_some));
        compared += counts;
        for (score, bounds) in scores.iter_mut().zip(all) {
            for (metric, [low, high]) in bounds.into_iter().flatten().enumerate() {
                score.covered[metric] += u64::from((low - 5e-5..=high + 5e-5).contains(&found[metric]));
                score.mean_width[metric] += counts * (high - low);
            }
        }
    }
    scores.iter_mut().flat_map(|score| &mut score.mean_width).for_each(|width| *width /= compared);
    println!("{compared} hours compared\nwith history: {:.4?}\nwithout: {:.4?}\noracle: {:.4?}", scores[0], scores[1], scores[2]);
    scores
}

#[test]
fn intervals_cover_and_are_narrower_than_without_history() {
    let [with, without, _] = scores(&[Queue { peak: 240.0, ..SALES }], 1, &Vec::from_iter((0..100).step_by(7)));
    assert!(with.covered.iter().all(|hours| *hours >= 11), "{with:?}");
    assert!((0..4).all(|metric| with.mean_width[metric] < without.mean_width[metric]));
}

fn shop(event: impl Fn(u64) -> f64) -> Vec<Line> {
    world(&[Queue { peak: 300.0, ..SALES }], 29, 2, event)
}

fn is_near(found: f64, truth: f64, share: f64) -> bool {
    (found - truth).abs() <= share * truth
}

#[test]
fn after_a_calm_start_an_announced_surge_meets_the_stored_patience() {
    // Nobody has come since midnight but for a trickle, and at ten past nine the traffic is half as much again as planned.
    let event = |at: u64| {
        if at >= NOW {
            1.5
        } else if at >= 28 * DAY {
            0.4
        } else {
            1.0
        }
    };
    let lines = world(&[Queue { patience_s: 40.0, ..SALES }], 29, 3, event);
    let (known, found) = (snapshot(&lines, NOW, HOUR), outcome(&lines, NOW));
    let traffic = || Traffic { per_hour: [("sales".to_owned(), found[3])].into(), ..Traffic::default() };
    let (with, without) = (ask(&known, traffic()), ask(&forgetful(known), traffic()));
    assert_eq!(with.basis.queues[0].abandoned, 0);
    assert!(ranges(&without)[1].median > 5.0 * found[1]);
    let [level, wait, ..] = ranges(&with);
    assert!(is_near(wait.median, found[1], 0.35) && (wait.low..=wait.high).contains(&found[1]), "{wait:?}");
    assert!((level.low..=level.high).contains(&found[0]) && level.high - level.low < 0.5, "{level:?}");
}

#[test]
fn sales_outages_and_days_before_the_queue_existed_do_not_count() {
    let learnt = |event: &dyn Fn(u64) -> f64| {
        let mut known = snapshot(&shop(event), NOW, HOUR);
        known.agents.clear();
        let basis = ask(&known, Traffic { factor: 0.0, ..Traffic::default() }).basis;
        (basis.stored_days, basis.shift_days, basis.queues[0].usual_contacts.unwrap_or(0.0))
    };
    let (days, weeks, usual) = learnt(&|_| 1.0);
    assert!((days, weeks) == (28, 4) && is_near(usual, outcome(&shop(|_| 1.0), NOW)[3], 0.25), "{days}, {weeks}, {usual}");
    let on = |days: &'static [u64], factor: f64| move |at: u64| if days.contains(&(at / DAY)) { factor } else { 1.0 };
    let short_outage = |at: u64| f64::from(!(NOW - 7 * DAY..NOW - 7 * DAY + 40 * MINUTE).contains(&at));
    for (name, found, expected) in [
        ("a sale", learnt(&on(&[21], 3.0)), (27, 3)),
        ("two Mondays down", learnt(&on(&[7, 21], 0.0)), (26, 2)),
        ("a short outage", learnt(&short_outage), (27, 3)),
        ("a queue of two weeks", learnt(&|at| f64::from(at >= 14 * DAY)), (14, 2)),
    ] {
        assert!((found.0, found.1) == expected && is_near(found.2, usual, 0.2), "{name}: {found:?}, not {usual}");
    }
    assert_eq!(learnt(&|at| f64::from(at >= 23 * DAY)).0, 0, "no Monday is known");
}

#[test]
fn a_surge_and_its_end_are_followed_within_five_minutes() {
    for (from, until, factor) in
        [(NOW - 2 * MINUTE, NOW + HOUR, 4.0), (NOW - HOUR, NOW - 5 * MINUTE, 4.0), (28 * DAY, NOW + HOUR, 0.3)]
    {
        let lines = shop(|at| if (from..until).contains(&at) { factor } else { 1.0 });
        let (forecast, found) = (ask(&snapshot(&lines, NOW, HOUR), Traffic::default()), outcome(&lines, NOW)[3]);
        let contacts = ranges(&forecast)[3];
        assert!(forecast.basis.queues[0].unusual && is_near(contacts.median, found, 0.4), "{factor}: {contacts:?}, not {found}");
    }
}

#[test]
fn a_sale_that_dwarfs_the_usual_day_takes_neither_its_shape_nor_its_shifts() {
    let lines = world(&[Queue { peak: 6.0, ..SALES }], 29, 2, |at| if at >= NOW - HOUR { 100.0 } else { 1.0 });
    let mut known = snapshot(&lines, NOW, HOUR);
    known.agents = vec![known.agents; 4].concat();
    let forecast = ask(&known, Traffic::default());
    let basis = &forecast.basis.queues[0];
    assert!(basis.unusual && is_near(basis.expected_contacts, basis.per_hour, 0.1), "{basis:?}");
    assert_eq!((forecast.basis.shift_days, forecast.current.agents_at_end), (0, forecast.current.agents));
}

#[test]
fn a_restarted_node_forecasts_at_once_and_its_downtime_is_no_lull() {
    let lines = shop(|at| f64::from(!(NOW - 2 * HOUR..NOW).contains(&at)));
    let mut known = snapshot(&lines, NOW, 0);
    // A large tenant's slots are sampled.
    let sample = |slot: &mut Slot| *slot = Slot { contacts: slot.contacts / 2.0, share: slot.share / 2.0 };
    known.queues[0].stored.days.iter_mut().flatten().for_each(sample);
    let forecast = ask(&known, Traffic::default());
    let (basis, contacts) = (&forecast.basis.queues[0], ranges(&forecast)[3]);
    assert!((contacts.low..=contacts.high).contains(&outcome(&lines, NOW)[3]), "{contacts:?}");
    assert!(is_near(basis.expected_contacts, basis.usual_contacts.expect("a pattern"), 0.1), "{basis:?}");
    assert!(basis.handled == 0 && is_near(basis.handle_s, SALES.handle_s, 0.05), "{basis:?}");
    assert!(forecast.current.agents_at_end > forecast.current.agents, "the next shift comes");
}

#[test]
fn recent_handle_times_count_as_far_as_they_are_evidence() {
    let known = snapshot(&shop(|_| 1.0), NOW + 2 * HOUR, HOUR);
    let handle_s = |contacts: usize| {
        let mut known = known.clone();
        let work = &mut known.queues[0].work.spells;
        work.retain(|spell| spell.is_complete && spell.began_ago_ms < HOUR);
        work.truncate(contacts);
        work.iter_mut().for_each(|spell| spell.lasted_ms *= 2);
        let mean_s = work.iter().map(|spell| spell.lasted_ms as f64).sum::<f64>() / work.len() as f64 / 1_000.0;
        (ask(&known, Traffic { factor: 0.0, ..Traffic::default() }).basis.queues[0].handle_s, mean_s)
    };
    let ((few, _), (many, mean_s)) = (handle_s(5), handle_s(200));
    assert!(is_near(few, SALES.handle_s, 0.07) && is_near(many, mean_s, 0.07), "{few}; {many} for {mean_s}");
}

#[test]
fn work_that_cannot_abandon_stays_in_the_backlog() {
    let mut known = snapshot(&shop(|_| 1.0), NOW, HOUR);
    (known.agents, known.shifts) = (Vec::new(), Vec::new());
    let mut kind = known.queues[0].mix[0];
    kind.can_abandon = false;
    known.queues[0].open = vec![Open { kind, age_ms: 5 * HOUR, agent: None }; 40];
    known.queues[0].mix.push(kind);
    let mixed = ask(&known, Traffic::default());
    assert!(
        is_near(mixed.basis.queues[0].cannot_abandon, 0.5, 0.0) && is_near(ranges(&mixed)[2].median, 0.42, 0.1),
        "{:?}",
        ranges(&mixed)
    );
    known.queues[0].mix = vec![kind];
    let total = ask(&forgetful(known), Traffic::default()).current.total;
    assert_eq!((total.abandonment.map(|range| range.high), total.waiting_at_end), (Some(0.0), total.contacts));
}

mod nightly {
    use super::*;

    /// Its output is the table in the guide.
    #[test]
    #[ignore = "long tier"]
    fn intervals_cover_85_of_100_unseen_hours() {
        let [with, without, oracle] = scores(&[SALES, SUPPORT], 1, &Vec::from_iter(0..100));
        assert!(with.covered.iter().all(|hours| *hours >= 85), "{with:?}");
        assert!((1..4).all(|metric| with.mean_width[metric] <= 0.5 * without.mean_width[metric]));
        // The service level misses the aim of one half: chance alone, which is all that the oracle has, takes 0.48.
        assert!(with.mean_width[0] <= 0.55 * without.mean_width[0]);
        assert!((0..3).all(|metric| with.mean_width[metric] <= 1.15 * oracle.mean_width[metric]));
    }

    /// Chance weighs less in a larger centre, so more of an interval's width can be learnt away.
    #[test]
    #[ignore = "long tier"]
    fn intervals_of_a_larger_centre_are_at_most_half_as_wide() {
        let queues = [SALES, SUPPORT].map(|queue| Queue { peak: 4.0 * queue.peak, ..queue });
        let [with, without, _] = scores(&queues, 1, &Vec::from_iter(0..100));
        assert!(with.covered.iter().all(|hours| *hours >= 85), "{with:?}");
        assert!((0..4).all(|metric| with.mean_width[metric] <= 0.5 * without.mean_width[metric]));
    }
}
