//! `backtest` on generated logs whose agents pause, with and without their states, and on the bank's months.

mod centre;
mod desk;

use centre::Centre;
use desk::{Desk, Habit};
use std::path::Path;
use tidegate_plan::backtest::{Backtest, Metrics, Options, backtest, rolling};
use tidegate_sim::calibrate::History;
use tidegate_sim::calibrate::read::{Limits, read_bank};
use tidegate_sim::run::Alone;

fn run(log: &History, fit_weeks: u32) -> Backtest {
    let mut options = Options::default();
    (options.fit_weeks, options.replications) = (Some(fit_weeks), 3);
    backtest(log, &options, &Alone).expect("a backtest")
}

#[track_caller]
fn assert_covered(found: &Backtest) {
    let interval = found.interval.expect("an interval");
    let values = |of: Metrics| [of.service_level, of.abandonment, of.mean_wait_s.expect("waits")];
    println!(
        "{:.3?} in {:.3?} to {:.3?}; error {:.3?}",
        values(found.total.actual),
        values(interval.low),
        values(interval.high),
        values(found.error.simulated)
    );
    for ((actual, low), high) in values(found.total.actual).into_iter().zip(values(interval.low)).zip(values(interval.high)) {
        assert!((low..=high).contains(&actual), "{actual} is not within {low} to {high}");
    }
}

#[test]
fn unlogged_pauses_cost_at_most_one_and_a_half_points() {
    let plain = Centre { size: 1, pauses: (0.0, 0.0), lunch_s: 0, logs_states: false };
    let pausing = Centre { pauses: (0.08, 300.0), ..plain };
    // The predicted days' pauses are unknown, and by chance alone they move six weeks' service level by 0.8 points.
    for (centre, weeks) in
        [(plain, 6), (pausing, 14), (Centre { lunch_s: 900, ..pausing }, 14), (Centre { size: 4, lunch_s: 1_800, ..pausing }, 6)]
    {
        let found = run(&centre.log(i64::from(weeks) * 14, 3), weeks);
        assert_covered(&found);
        assert_eq!(found.breaks_follow_queue, (centre.pauses.0 > 0.0).then_some(false), "{centre:?}");
        assert!(found.error.simulated.service_level.abs() <= 0.015, "{centre:?}: {:?}", found.error.simulated);
        let interval = found.interval.expect("an interval");
        assert!(interval.high.service_level - interval.low.service_level < 0.12, "{interval:?}");
    }
}

#[test]
fn logged_states_give_the_true_share_of_breaks() {
    let log = Centre { size: 1, pauses: (0.08, 300.0), lunch_s: 0, logs_states: true }.log(84, 3);
    let found = run(&log, 6);
    assert_covered(&found);
    assert!(found.inferred_shifts < 1e-9 && found.error.simulated.service_level.abs() <= 0.015, "{:?}", found.error.simulated);
    let mut tally = log.tally(1_800);
    tally.close();
    let presence = tally.presence.fit().expect("agents");
    // A call of 190 s is followed by 24 s of pause on average, and by no time that the states do not show.
    let paused_s = 190.0 * presence.break_share / (1.0 - presence.break_share) / presence.serving_share;
    assert!((22.5..25.5).contains(&paused_s), "{paused_s}");
    assert!(presence.hidden_idle.expect("waits").mean_s.value < 1.0);
}

#[test]
fn the_intervals_cover_the_banks_june_and_july() {
    let Ok(data) = std::env::var("TIDEGATE_DATA") else {
        return println!("SKIPPED: TIDEGATE_DATA names no directory with anonymous-bank/");
    };
    let mut log = History::default();
    for month in ["january", "february", "march", "april", "may", "june", "july"] {
        read_bank(&Path::new(&data).join(format!("anonymous-bank/{month}.txt.gz")), Limits::default(), &mut log).expect("a month");
        // The log begins on 1 January, so these weeks end on 27 May and 1 July.
        if let Some((_, weeks)) = [("june", 21), ("july", 26)].into_iter().find(|(name, _)| *name == month) {
            let found = run(&log, weeks);
            assert_covered(&found);
            assert_eq!(found.breaks_follow_queue, Some(true));
        }
    }
}

/// Fits six weeks with so many agents, and predicts four weeks with one fewer, and four with two more.
fn with_other_staffing(desk: Desk, agents: usize) -> [Backtest; 2] {
    [agents - 1, agents + 2].map(|other| run(&desk.log(&[vec![agents; 42], vec![other; 28]].concat(), 1), 6))
}

#[test]
fn a_fit_at_one_staffing_predicts_one_agent_fewer_and_two_more() {
    let small = Desk { calls_an_hour: 110.0, habit: Habit::AfterCalls { if_quiet: 0.3, if_busy: 0.05, mean_s: 240.0 } };
    let large = Desk { calls_an_hour: 210.0, habit: Habit::AfterCalls { if_quiet: 0.5, if_busy: 0.15, mean_s: 100.0 } };
    for [fewer, more] in [with_other_staffing(small, 7), with_other_staffing(large, 14)] {
        assert!(more.total.actual.service_level > fewer.total.actual.service_level + 0.25);
        for found in [fewer, more] {
            assert!(found.error.simulated.service_level.abs() <= 0.03, "{:?}", found.total);
        }
    }
}

#[test]
fn the_interval_covers_another_staffing_of_agents_with_a_fixed_allowance() {
    for found in with_other_staffing(Desk { calls_an_hour: 110.0, habit: Habit::Allowance { hourly_s: 420.0 } }, 8) {
        assert!(found.interval.expect("an interval").covers(&found.total.actual), "{:?} {:?}", found.total, found.interval);
    }
}

#[test]
fn week_by_week_the_banks_march_to_july_are_within_three_points() {
    let Ok(data) = std::env::var("TIDEGATE_DATA") else {
        return println!("SKIPPED: TIDEGATE_DATA names no directory with anonymous-bank/");
    };
    let mut log = History::default();
    for month in ["january", "february", "march", "april", "may", "june", "july"] {
        read_bank(&Path::new(&data).join(format!("anonymous-bank/{month}.txt.gz")), Limits::default(), &mut log).expect("a month");
    }
    let mut options = Options::default();
    (options.fit_weeks, options.replications) = (Some(8), 3);
    let found = rolling(&log, &options, &Alone).expect("a backtest");
    // The first predicted week begins in February.
    let errors: Vec<f64> = found.months[1..].iter().map(|month| month.error().simulated.service_level.abs()).collect();
    assert!(errors.len() == 5 && errors.iter().sum::<f64>() / 5.0 <= 0.03, "{errors:?}");
    assert!(found.loads.len() == 5 && found.loads.iter().all(|load| load.compared.error().simulated.service_level.abs() <= 0.03));
    assert!(found.coverage.expect("intervals") >= 0.8 && found.mean_width.expect("intervals") <= 0.16, "{:?}", found.coverage);
}
