//! Limited trunks, uniform distributions and random choice of agent, against closed forms.

use super::kit;
use tidegate_sim::floor::{Happened, Replication, Setup};
use tidegate_sim::run::{Outcome, Part, RunConfig};
use tidegate_sim::scenario::{Span, Spread, parse};

const EXPONENTIAL: &str = r#"{ kind = "exponential", mean = "60s" }"#;
const UNIFORM: &str = r#"{ kind = "uniform", min = "20s", max = "100s" }"#;
const REPLICATIONS: u64 = 20;
/// Wide enough that no seed is lucky; each test also bounds the width.
const QUANTILE: f64 = 4.0;

/// A demand of queue "a" on the channel "phone".
fn demand(name: &str, per_minute: f64, handle: &str, more: &str) -> String {
    format!(
        "[[demand]]\nname = '{name}'\nqueue = 'a'\nchannel = 'phone'\narrivals = {{ rate = '{per_minute}/min' }}\nhandle = {handle}\n{more}\n"
    )
}

fn text(demands: &str, agents: u32, trunks: &str) -> String {
    format!(
        "name = 'peers'\nlength = '11h'\nwarm_up = '1h'\n{demands}[[group]]\nname = 'g'\nskills = {{ a = 1 }}\n\
         staffing = {{ agents = {agents} }}\n[[channel]]\nname = 'phone'\n{trunks}\n"
    )
}

fn centre(demands: &str, agents: u32, trunks: &str) -> Setup {
    kit::setup(&text(demands, agents, trunks), &kit::policy(&[("a", 0)]))
}

/// Probabilities of 0 to `trunks` calls in an M/M/c/K system.
fn states(erlangs: f64, agents: u32, trunks: u32) -> Vec<f64> {
    let mut weights = vec![1.0];
    for n in 1..=trunks {
        weights.push(weights[n as usize - 1] * erlangs / f64::from(n.min(agents)));
    }
    let sum: f64 = weights.iter().sum();
    weights.into_iter().map(|weight| weight / sum).collect()
}

#[track_caller]
fn assert_meets(rows: &[Replication], exact: f64, of: impl Fn(&Replication) -> (u64, u64)) {
    let (found, half) = kit::figure(rows, QUANTILE, of);
    assert!((found - exact).abs() <= half && half < 0.12 * exact, "{found} ± {half}, expected {exact}");
}

fn blocked_share(demand: usize) -> impl Fn(&Replication) -> (u64, u64) {
    move |row| (row.demands[demand].blocked(), row.demands[demand].counts.contacts)
}

#[test]
fn as_many_trunks_as_agents_block_by_erlang_b_whatever_the_distribution() {
    for handle in [EXPONENTIAL, UNIFORM] {
        let rows = kit::run(&centre(&demand("a", 4.0, handle, ""), 5, "trunks = 5"), 1, REPLICATIONS);
        assert_meets(&rows, states(4.0, 5, 5)[5], blocked_share(0));
        assert!(rows.iter().all(|row| row.demands[0].counts.wait_ms == 0), "nobody waits");
    }
}

#[test]
fn demands_that_share_trunks_block_and_wait_as_in_m_m_c_k() {
    let demands = demand("a", 3.0, EXPONENTIAL, "") + &demand("b", 2.0, EXPONENTIAL, "");
    let rows = kit::run(&centre(&demands, 5, "trunks = 8"), 2, REPLICATIONS);
    let states = states(5.0, 5, 8);
    let waiting: f64 = (6..=8).map(|n| (n - 5) as f64 * states[n]).sum();
    let wait_ms = waiting / (5.0 * (1.0 - states[8])) * 60_000.0;
    for demand in 0..2 {
        assert_meets(&rows, states[8], blocked_share(demand));
        assert_meets(&rows, wait_ms, |row| (row.demands[demand].counts.wait_ms, row.demands[demand].counts.offered));
    }
}

#[test]
fn a_transfer_keeps_its_trunk_and_wrap_up_needs_none() {
    // Half of the calls talk twice, so a line is held for 90 s on average. Agents are plentiful.
    let first =
        demand("a", 2.0, EXPONENTIAL, "wrap_up = { kind = 'constant', value = '2min' }\ntransfer = { share = 0.5, to = 'b' }");
    let demands = format!("{first}[[demand]]\nname = 'b'\nqueue = 'a'\nhandle = {EXPONENTIAL}\n");
    let rows = kit::run(&centre(&demands, 40, "trunks = 4"), 3, REPLICATIONS);
    assert_meets(&rows, states(3.0, 4, 4)[4], blocked_share(0));
}

#[test]
fn abandoning_and_taking_a_callback_free_the_trunk() {
    // The one agent never finishes the first call, so the other two lines are held for the 60 s that callers stay.
    let endless = "{ kind = 'constant', value = '12h' }";
    for leaves in ["patience = { kind = 'constant', value = '60s' }", "callback = { after = '60s', accepts = 1.0 }"] {
        let text = format!("at_end = 'stop'\n{}", text(&demand("a", 2.0, endless, leaves), 1, "trunks = 3"));
        let rows = kit::run(&kit::setup(&text, &kit::policy(&[("a", 0)])), 4, REPLICATIONS);
        let attempts = |row: &Replication| row.demands[0].counts.contacts + row.demands[0].open;
        assert_meets(&rows, states(2.0, 2, 2)[2], |row| (row.demands[0].blocked(), attempts(row)));
    }
}

#[test]
fn blocked_calls_redial_and_are_reported() {
    let redial = "redial = { share = 1.0, after = { kind = 'constant', value = '1s' }, times_max = 200 }";
    let setup = centre(&demand("a", 1.0, UNIFORM, redial), 3, "trunks = 3");
    let config = RunConfig { seed: 5, replications: 2, antithetic: false, precision: None, shard: (1, 1) };
    let mut part = Part::new(&setup);
    (0..2).for_each(|number| part.play(&setup, &config, number));
    let outcome = Outcome::new(&setup, String::new(), 5, false, part);
    let (blocking, all) = (outcome.blocking(), &outcome.report.all);
    assert_eq!(blocking.iter().map(|row| row.name.as_str()).collect::<Vec<_>>(), ["a", "all"]);
    let [blocked, contacts, offered, redials] =
        [blocking[1].blocked, all.contacts, all.offered, all.redials].map(|figure| figure.mean.expect("a mean"));
    assert!(blocked > 100.0 && (contacts - offered - blocked).abs() < 1e-6, "{blocked} of {contacts}, {offered} offered");
    assert!((redials - blocked).abs() <= 2.0, "every blocked caller redials, until the day ends: {redials}, {blocked}");
}

#[test]
fn uniform_handle_times_wait_by_pollaczek_khinchine() {
    let rows = kit::run(&centre(&demand("a", 0.5, UNIFORM, ""), 1, ""), 6, 10 * REPLICATIONS);
    let second_moment_s2 = 60.0 * 60.0 + 80.0 * 80.0 / 12.0;
    let wait_s = 0.5 / 60.0 * second_moment_s2 / (2.0 * (1.0 - 0.5));
    assert_meets(&rows, wait_s * 1_000.0, |row| (row.demands[0].counts.wait_ms, row.demands[0].counts.offered));
}

#[test]
fn trunks_and_uniform_distributions_are_written_back_and_checked() {
    let good = format!("policy = 'p.toml'\n{}", text(&demand("a", 1.0, UNIFORM, ""), 1, "trunks = 7"));
    let scenario = parse("s.toml", &good).expect("a scenario");
    let seconds = |n| Span::from_seconds(n).expect("a span");
    assert_eq!(scenario.demand[0].handle, Spread::Uniform { min: seconds(20.0), max: seconds(100.0) });
    assert_eq!((scenario.channel[0].trunks, scenario.channel.len()), (Some(7), 1));
    let written = scenario.to_toml().expect("written");
    assert!(written.contains("kind = \"uniform\"") && written.contains("trunks = 7"), "{written}");
    assert_eq!(parse("s.toml", &written), Ok(scenario));
    for (right, wrong, says) in [
        ("trunks = 7", "trunks = 0", "channel[0].trunks: 0; expected 1 to"),
        ("channel = 'phone'\n", "", "no demand uses this channel"),
        ("\"20s\"", "\"200s\"", "min is above max"),
    ] {
        let fault = parse("s.toml", &good.replace(right, wrong)).expect_err(wrong).to_string();
        assert!(fault.contains(says), "{fault}");
    }
}

#[test]
fn random_choice_is_even_and_has_no_memory() {
    // Each call ends before the next one comes, so all four agents are idle every time.
    let demands = demand("a", 10.0, "{ kind = 'constant', value = '0s' }", "");
    let agents_under = |selection: &str| {
        let setup = kit::setup(&text(&demands, 4, ""), &format!("selection = '{selection}'\n{}", kit::policy(&[("a", 0)])));
        let mut agents = Vec::new();
        let mut see =
            |happened| agents.extend(if let Happened::Meets { agent, .. } = happened { Some(agent as usize) } else { None });
        setup.replicate_observed(7, 0, &mut setup.tallies(), &mut see);
        agents
    };
    let chi_square = |agents: &[usize]| {
        let mut pairs = [0.0_f64; 16];
        agents.as_chunks::<2>().0.iter().for_each(|pair| pairs[4 * pair[0] + pair[1]] += 1.0);
        let expected = (agents.len() / 2) as f64 / 16.0;
        pairs.iter().map(|found| (found - expected) * (found - expected) / expected).sum::<f64>()
    };
    let random = agents_under("random");
    // 37.7 is the 99.9th percentile with 15 degrees of freedom.
    assert!(random.len() > 6_000 && chi_square(&random) < 37.7, "{}", chi_square(&random));
    assert!(chi_square(&agents_under("longest-idle")) > 1_000.0);
    assert_eq!(agents_under("random"), random, "the same seed chooses the same agents");
}

#[test]
fn random_choice_waits_by_erlang_c() {
    let policy = format!("selection = 'random'\n{}", kit::policy(&[("a", 0)]));
    let rows = kit::run(&kit::setup(&text(&demand("a", 3.0, EXPONENTIAL, ""), 5, ""), &policy), 8, 8 * REPLICATIONS);
    let delayed: f64 = states(3.0, 5, 200)[5..].iter().sum();
    assert_meets(&rows, delayed * 60_000.0 / 2.0, |row| (row.demands[0].counts.wait_ms, row.demands[0].counts.offered));
}
