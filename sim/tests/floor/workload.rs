//! Each thing that customers and agents do has its effect: days with fixed times, with model-labelled results.

use crate::floor::kit::{policy, run, setup};
use tidegate_sim::floor::DemandOutcome;

const ALWAYS: &str = "staffing = { agents = 1 }";

/// One demand that takes a minute, one group, one hour.
fn day(arrivals: &str, demand: &str, group: &str) -> DemandOutcome {
    let text = format!(
        "name = 'hand'\nlength = '1h'\n[[demand]]\nname = 'a'\narrivals = {{ {arrivals} }}\nhandle = {{ kind = 'constant', value = '1min' }}\n\
         {demand}\n[[group]]\nname = 'g'\nskills = {{ a = 1 }}\n{group}\n"
    );
    run(&setup(&text, &policy(&[("a", 0)])), 1, 1).remove(0).demands[0]
}

#[test]
fn a_new_agent_takes_longer_at_first() {
    // 60 s times 1 + 1, 1 + 1/e and 1 + 1/e².
    let found = day("recorded = ['0s', '10min', '20min']", "", &format!("{ALWAYS}\nlearning = {{ extra = 1.0, over = 1.0 }}"));
    assert_eq!(found.handled_ms, 120_000 + 82_073 + 68_120);
}

#[test]
fn who_hung_up_dials_again_so_often_and_no_more() {
    // The second waits from 1 s to 11 s, from 31 s to 41 s, and finds the agent free at 61 s.
    let redials = |times_max: u8| {
        let again = format!("redial = {{ share = 1.0, after = {{ kind = 'constant', value = '20s' }}, times_max = {times_max} }}");
        let found = day("recorded = ['0s', '1s']", &format!("patience = {{ kind = 'constant', value = '10s' }}\n{again}"), ALWAYS);
        (found.redials, found.counts.abandoned, found.counts.served, found.counts.wait_ms)
    };
    assert_eq!([redials(5), redials(1)], [(2, 2, 2, 20_000), (1, 2, 1, 20_000)]);
}

#[test]
fn who_was_served_comes_again_but_not_after_the_end() {
    let repeats = |after: &str| {
        let again = format!("repeat = {{ share = 1.0, after = {{ kind = 'constant', value = '{after}' }}, times_max = 3 }}");
        let found = day("recorded = ['0s']", &again, ALWAYS);
        (found.repeats, found.counts.served)
    };
    assert_eq!([repeats("1min"), repeats("25min")], [(3, 4), (2, 3)]);
}

#[test]
fn who_takes_a_callback_keeps_his_place_and_may_not_be_reached() {
    let called = |accepts: f64, not_reached: f64| {
        let callback =
            format!("callback = {{ after = '5s', accepts = {accepts:?}, not_reached = {not_reached:?}, attempt = '15s' }}");
        let found =
            day("recorded = ['0s', '1s', '2s']", &format!("patience = {{ kind = 'constant', value = '10s' }}\n{callback}"), ALWAYS);
        (found.callbacks, found.counts.abandoned, found.counts.wait_ms, found.handled_ms)
    };
    assert_eq!(called(0.0, 0.0), (0, 2, 20_000, 60_000));
    assert_eq!(called(1.0, 0.0), (2, 0, 59_000 + 118_000, 180_000));
    assert_eq!(called(1.0, 1.0), (2, 0, 59_000 + 73_000, 90_000));
}

#[test]
fn a_backlog_waits_at_the_start_and_its_end_is_late() {
    // They wait 0, 1, 2, 3 and 4 minutes.
    let found = day("recorded = ['30min'], backlog = 5", "deadline = '2min'", ALWAYS);
    assert_eq!((found.counts.served, found.counts.wait_ms, found.late), (6, 600_000, 2));
}

#[test]
fn who_hands_over_finishes_what_he_has_and_takes_nothing_new() {
    // The first is served into the hand-over; the second waits for the next shift, or for the first to end.
    let waited = |hand_over: &str| {
        let shifts = format!(
            "[[group.staffing.shift]]\nfrom = '0s'\nlasts = '30min'\nagents = 1\nhand_over = '{hand_over}'\n\
             [[group.staffing.shift]]\nfrom = '30min'\nlasts = '30min'\nagents = 1"
        );
        let found = day("recorded = ['1170s', '1210s']", "", &shifts);
        (found.counts.served, found.handled_ms, found.counts.wait_ms)
    };
    assert_eq!([waited("10min"), waited("0s")], [(2, 120_000, 590_000), (2, 120_000, 20_000)]);
}
