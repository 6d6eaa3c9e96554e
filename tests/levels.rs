//! Agents' levels, learned from generated call logs whose truth is known, and the tuning of unlike teams.

use crate::support::run::tidegate;
use serde_json::Value;
use std::collections::BinaryHeap;
use std::fmt::Write;
use tidegate_journal::rng::SplitMix64;
use tidegate_plan::levels::{AiContact, Options, Proposal, Verdict, propose};
use tidegate_sim::calibrate::read::Sink;
use tidegate_sim::calibrate::{At, Ended, History, Observed, Service, Standing};
use tidegate_sim::run::Alone;

const QUEUES: [&str; 2] = ["sales", "support"];
const AGENTS: usize = 8;
const DAYS: i64 = 15;
const DAY_S: i64 = 86_400;
/// Monday, 1 March 2021.
const FIRST_S: i64 = 18_687 * DAY_S;

struct Call {
    asked_s: i64,
    waited_s: i64,
    handle_s: i64,
    queue: usize,
    /// Their seat.
    agent: usize,
    customer: u64,
}

/// Eight hours a day of first come, first served by the longest idle agent. `habits` gives an agent's mean handle time in a queue,
/// and the percentage of their customers who come back.
fn calls(seed: u64, habits: impl Fn(usize, usize) -> (f64, u64)) -> Vec<Call> {
    let mut random = SplitMix64::new(seed);
    let exponential = |random: &mut SplitMix64, mean: f64| -((random.below(1 << 24) + 1) as f64 / f64::from(1 << 24)).ln() * mean;
    let mut calls = Vec::new();
    for opens_s in (0..DAYS).map(|day| FIRST_S + day * DAY_S + 9 * 3_600) {
        let mut arrivals = BinaryHeap::new();
        let mut after_s = 0.0;
        while after_s < 8.0 * 3_600.0 {
            arrivals.push((-(opens_s + after_s as i64), random.below(2) as usize, random.below(1 << 40)));
            after_s += exponential(&mut random, 32.0);
        }
        let mut free_s = [opens_s; AGENTS];
        while let Some((earliness, queue, customer)) = arrivals.pop() {
            let asked_s = -earliness;
            let agent = (0..AGENTS).min_by_key(|agent| free_s[*agent]).expect("agents");
            let (mean_s, returning) = habits(agent + 1, queue);
            let waited_s = (free_s[agent] - asked_s).max(0);
            let handle_s = 1 + exponential(&mut random, mean_s) as i64;
            free_s[agent] = asked_s + waited_s + handle_s;
            if random.below(100) < returning {
                arrivals.push((-(free_s[agent] + 300), queue, customer));
            }
            calls.push(Call { asked_s, waited_s, handle_s, queue, agent: agent + 1, customer });
        }
    }
    calls
}

fn proposal(calls: &[Call], ai: &[AiContact]) -> Proposal {
    let mut log = History::default();
    for call in calls {
        let asked = At(call.asked_s * 1_000);
        let waited_ms = call.waited_s as u64 * 1_000;
        let service = Service { from: asked.later(waited_ms), until: asked.later(waited_ms + call.handle_s as u64 * 1_000) };
        let class = log.names().class(QUEUES[call.queue]).expect("a queue");
        let agent = log.names().agent(&call.agent.to_string()).ok();
        let ended = Ended::Served { waited_ms, service: Some(service) };
        log.take(Observed { class, asked, ended, agent, customer: Some(call.customer), standing: Standing::Unknown });
    }
    propose(&log, ai, &Options::default(), &Alone).expect("a proposal")
}

/// Odd seats are faster at sales, and even ones at support.
fn two_teams(seat: usize, queue: usize) -> (f64, u64) {
    (if (seat + queue) % 2 == 1 { 140.0 } else { 220.0 }, 10)
}

#[test]
fn equal_agents_get_no_levels() {
    let proposed = (1..=100).filter(|seed| proposal(&calls(*seed, |_, _| (180.0, 10)), &[]).levels.is_some()).count();
    assert!(proposed <= 5, "{proposed} of 100");
}

#[test]
fn an_agent_who_ends_calls_early_is_not_ranked_higher() {
    for habits in [(90.0, 50), (15.0, 70)] {
        let found = proposal(&calls(1, |seat, queue| if seat == 3 { habits } else { two_teams(seat, queue) }), &[]);
        assert!(found.levels.is_some(), "{:?}", found.verdict);
        for row in found.agents.iter().filter(|row| row.agent == "3") {
            assert!(row.level <= 0 && row.handle_s < 100.0 && row.resolution < Some(0.6), "{row:?}");
        }
    }
}

#[test]
fn an_ai_agent_goes_first_only_where_it_resolves() {
    let contact = |number: u64| AiContact {
        agent: "bot".to_owned(),
        queue: QUEUES[number as usize % 2].to_owned(),
        asked: At(FIRST_S * 1_000).later(number * 600_000),
        handle_ms: 60_000,
        customer: Some(u64::MAX - number),
        // It resolves two in three of sales, and one in ten of support.
        is_unresolved: if number.is_multiple_of(2) { number.is_multiple_of(3) } else { number % 20 != 1 },
    };
    let found = proposal(&calls(1, |_, _| (180.0, 10)), &Vec::from_iter((0..1_000).map(contact)));
    assert_eq!(found.verdict, Verdict::NoDifferences);
    assert_eq!(Vec::from_iter(found.ai.iter().map(|row| (&*row.queue, row.goes_first))), [("sales", true), ("support", false)]);
}

#[test]
fn the_command_finds_two_teams_and_writes_their_levels_into_a_policy() {
    let dir = tempfile::tempdir().expect("a directory");
    let [log, given, written] = ["calls.csv", "given.toml", "written.toml"].map(|name| dir.path().join(name).display().to_string());
    let mut csv = "start,queue,wait,handle,agent,customer,outcome\n".to_owned();
    for Call { asked_s, waited_s, handle_s, queue, agent, customer } in calls(2, two_teams) {
        let day = 1 + (asked_s - FIRST_S) / DAY_S;
        let time = format!("{:02}:{:02}:{:02}", asked_s / 3_600 % 24, asked_s / 60 % 60, asked_s % 60);
        let agent = if agent == 8 { "Lin".to_owned() } else { agent.to_string() };
        writeln!(csv, "2021-03-{day:02} {time},{},{waited_s},{handle_s},{agent},c{customer},answered", QUEUES[queue])
            .expect("a string");
    }
    std::fs::write(&log, csv).expect("written");
    let policy = "# Ours.\nname = 'shop'\ndefault_queue = 'sales'\ndefault_class = 'all'\n\
                  [[class]]\nname = 'all'\n[[queue]]\nname = 'sales'\n[[queue]]\nname = 'support'\n";
    std::fs::write(&given, policy).expect("written");
    let words = ["levels", &log, "--policy", &given, "-o", &written];
    tidegate(words).ends(3, &["Lin", "--seat"]);
    let found: Value =
        serde_json::from_str(&tidegate([&words[..], &["--seat", "Lin=8", "--json"]].concat()).ends(0, &[]).out).expect("JSON");
    assert!(found["verdict"] == "recommended" && found["evaluation"]["gain_ci95"][0].as_f64() > Some(0.01), "{found}");
    let text = std::fs::read_to_string(&written).expect("a policy");
    let table: toml_edit::DocumentMut = text.parse().expect("TOML");
    for (queue, seat) in (0..2).flat_map(|queue| (1..=AGENTS).map(move |seat| (queue, seat))) {
        let level = table["agent_levels"]["queue"][QUEUES[queue]].get(seat.to_string()).and_then(toml_edit::Item::as_integer);
        assert_eq!(level.is_some_and(|level| level < 0), two_teams(seat, queue).0 > 180.0, "{text}");
    }
    assert!(text.starts_with(policy), "{text}");
}

/// The exact optimum of this model is 5.67 %.
#[test]
fn tuning_sends_each_queue_to_the_team_that_is_faster_at_it() {
    let dir = tempfile::tempdir().expect("a directory");
    let scenario = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cases/tuning/x.toml");
    let tuned = dir.path().join("tuned.toml").display().to_string();
    let words =
        ["tune", scenario, "-o", &tuned, "--weigh", "abandonment=1", "--looks", "30", "--reps", "10", "--finals", "60", "--json"];
    let found: Value = serde_json::from_str(&tidegate(words).ends(0, &[]).out).expect("JSON");
    let policies = found["finals"]["policies"].as_array().expect("policies");
    let lost =
        policies.iter().find(|policy| policy["name"] == "tuned").expect("a tuned policy")["all"]["abandonment"]["mean"].as_f64();
    assert!(lost.is_some_and(|lost| lost <= 0.065), "{found}");
    assert!((found["bound"]["occupancy"].as_f64().expect("a bound") - 0.8).abs() < 0.02, "{}", found["bound"]);
    assert!(std::fs::read_to_string(tuned).expect("a policy").contains("prefers = [{ who = "));
}
