//! Conversations of several turns, on days whose results follow from arithmetic. `parity` compares them with the tenant.

use crate::floor::kit::{policy, run, setup};
use tidegate_sim::floor::{Happened, Setup};
use tidegate_sim::scenario::{parse, schema};

const TURNS: &str = "turns = 2\nreply_after = { kind = 'constant', value = '5min' }";

/// A day on which each turn takes a minute. `queue` and `demand` are further keys of those tables.
fn day(queue: &str, demand: &str, staffing: &str) -> Setup {
    let text = format!(
        "name = 'turns'\nlength = '12h'\n[[demand]]\nname = 'a'\nhandle = {{ kind = 'constant', value = '1min' }}\n{demand}\n\
         [[group]]\nname = 'g'\nskills = {{ a = 1 }}\nstaffing = {staffing}\n"
    );
    setup(&text, &policy(&[("a", 0)]).replace("length_max", &format!("{queue}\nlength_max")))
}

/// Contact, agent and second of each decision.
fn meetings(setup: &Setup) -> Vec<(u64, u32, u64)> {
    let mut met = Vec::new();
    setup.replicate_observed(1, 0, &mut setup.tallies(), &mut |happened| {
        if let Happened::Meets { at_ms, contact, agent } = happened {
            met.push((contact, agent, at_ms / 1_000));
        }
    });
    met
}

#[test]
fn an_agent_is_free_between_turns_only_in_an_asynchronous_queue() {
    let demand = format!("{TURNS}\narrivals = {{ recorded = ['0s', '10s'] }}\nwrap_up = {{ kind = 'constant', value = '30s' }}");
    let (asynchronous, live) = (day("async = true", &demand, "{ agents = 1 }"), day("", &demand, "{ agents = 1 }"));
    assert_eq!(meetings(&asynchronous), [(1, 0, 0), (2, 0, 60), (1, 0, 360), (2, 0, 450)]);
    let found = run(&asynchronous, 1, 1)[0].demands[0];
    assert_eq!((found.counts.served, found.counts.wait_ms, found.handled_ms), (2, 50_000, 300_000));
    assert_eq!((found.waits_again, found.wait_again_ms, found.queue_ms), (2, 30_000, 80_000));

    assert_eq!(meetings(&live), [(1, 0, 0), (2, 0, 450)]);
    let found = run(&live, 1, 1)[0].demands[0];
    assert_eq!((found.counts.served, found.handled_ms, found.waits_again), (2, 900_000, 0));
}

#[test]
fn a_turn_waits_for_an_assignee_who_has_left_and_then_for_anyone() {
    // The customer writes again at 360 s. The first agent has left by then, and the second is free.
    let shifts = "{ shift = [{ from = '0s', lasts = '2min', agents = 1 }, { from = '2min', lasts = '11h', agents = 1 }] }";
    let cases = [("", "", 480), ("", "email = true", 360 + 8 * 3_600), ("assignee_wait = '10min'", "email = true", 960)];
    for (queue, demand, at_s) in cases {
        let demand = format!("{TURNS}\n{demand}\narrivals = {{ recorded = ['0s'] }}");
        // No patience of the policy ends a later turn.
        let setup = day(&format!("async = true\ngives_up_after = '1min'\n{queue}"), &demand, shifts);
        assert_eq!(meetings(&setup), [(1, 0, 0), (1, 1, at_s)]);
    }
}

#[test]
fn an_assignee_who_returns_takes_their_turn_before_older_contacts() {
    let demand = format!("{TURNS}\nemail = true\narrivals = {{ recorded = ['0s', '3min'] }}");
    let setup = day("async = true", &demand, "{ grid = '2min', by_interval = [1, 0, 0, 0, 0, 1] }");
    assert_eq!(meetings(&setup), [(1, 0, 0), (1, 0, 600), (2, 0, 660), (2, 0, 1_020)]);
}

#[test]
fn the_load_is_the_mean_number_of_turns_times_the_handle_time() {
    let demand = "turns = 2.25\nreply_after = { kind = 'exponential', mean = '10s' }\narrivals = { rate = '10/min' }";
    let found = run(&day("async = true", demand, "{ agents = 40 }"), 1, 1)[0].demands[0];
    let turns = found.handled_ms as f64 / 60_000.0 / found.counts.served as f64;
    assert!((turns - 2.25).abs() < 0.025 && found.open == 0, "{turns}");
    assert_eq!(found.handled_ms, 60_000 * (found.counts.served + found.waits_again));
}

#[test]
fn bad_turns_are_reported_at_their_line() {
    let head = "name = 'a'\nlength = '1h'\npolicy = 'p'\n[[demand]]\nname = 'a'\narrivals = { rate = '1/min' }\n\
                handle = { kind = 'constant', value = '1s' }\n";
    let cases = [
        ("turns = 2".to_owned(), 8, "needs reply_after"),
        ("turns = 'two'".to_owned(), 8, "invalid type"),
        ("email = true".to_owned(), 8, "without turns"),
        (TURNS.replace('2', "0.5"), 8, "1 to 100"),
        (TURNS.replace('2', "101"), 8, "1 to 100"),
        (TURNS.replace('2', "nan"), 8, "1 to 100"),
        (TURNS.replace("turns", "#"), 9, "without turns"),
        (TURNS.replace("'constant', value = '5min'", "'exponential', mean = '0s'"), 9, "reply_after.mean"),
    ];
    for (keys, line, expected) in cases {
        let found = parse("s.toml", &format!("{head}{keys}")).expect_err(&keys).to_string();
        assert!(found.contains(&format!("s.toml:{line}:")) && found.contains(expected), "{keys}: {found}");
    }
    assert!(parse("s.toml", &format!("{head}{}", TURNS.replace('2', "100"))).is_ok());
    let schema = schema();
    for key in ["handle", "turns", "reply_after", "email"] {
        assert!(schema["$defs"]["Demand"]["properties"][key]["description"].is_string(), "{key}");
    }
}
