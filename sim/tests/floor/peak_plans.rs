//! A scenario switches the policy's peak plans on, and the results show what they do.

use super::kit;
use tidegate_sim::floor::{DemandOutcome, Setup};
use tidegate_sim::scenario::parse;

/// Twice the load that ten agents can serve.
const SCENARIO: &str = r#"
name = "overload"
length = "2h"
[[demand]]
name = "sales"
arrivals = { rate = "10/min" }
handle = { kind = "exponential", mean = "2min" }
patience = { kind = "exponential", mean = "5min" }
[[group]]
name = "sales"
skills = { sales = 1 }
staffing = { agents = 10 }
"#;
const POOL: &str =
    "[[ai]]\nname = 'bot'\nslots = 50\ncontainment = { sales = 0.9 }\nlatency = { kind = 'exponential', mean = '30s' }\n";
const ON: &str = "[[peak_plan]]\nname = 'rush'\nfrom = '0s'\nlasts = '2h'\n";

fn policy(action: &str) -> String {
    let queues = kit::policy(&[("sales", 0), ("spare", 0)]);
    format!("{queues}[[peak_plan]]\nname = \"rush\"\nrule = [{{ queue = \"sales\", wait_over = \"1min\", action = {action} }}]\n")
}

fn play(action: &str, more: &str) -> DemandOutcome {
    kit::run(&kit::setup(&format!("{SCENARIO}{more}"), &policy(action)), 1, 1)[0].demands[0]
}

#[test]
fn a_plan_that_is_off_changes_nothing() {
    let digest = |policy: &str| kit::run(&kit::setup(SCENARIO, policy), 1, 1).remove(0).digest;
    assert_eq!(digest(&policy("\"callback\"")), digest(&kit::policy(&[("sales", 0), ("spare", 0)])));
}

#[test]
fn those_who_accept_an_offer_do_not_abandon() {
    let share = |accepts: f64| play("\"callback\"", &format!("{ON}accepts = {accepts}\n"));
    let (none, all) = (share(0.0), share(1.0));
    assert!(none.callbacks == 0 && none.counts.served < 700, "{none:?}");
    assert!(all.callbacks > 1_000 && all.counts.served > 1_100, "{all:?}");
}

#[test]
fn a_pool_behind_ai_first_works_only_while_the_rule_applies() {
    let ai_first = "\"ai-first\", to = \"spare\"";
    let (off, on) = (play(ai_first, POOL), play(ai_first, &format!("{POOL}{ON}")));
    assert_eq!(off.contained, 0);
    // The agents stay busy: the pool takes the surplus, and not nine in ten.
    assert!((400..800).contains(&on.contained) && on.counts.abandoned * 4 < off.counts.abandoned, "{on:?}");
}

#[test]
fn mistakes_in_a_period_are_named_with_their_line() {
    let policy = policy("\"overflow\", to = \"spare\"");
    for (period, says) in [
        (ON.replace("rush", "rsh"), "s.toml:15:8: peak_plan[0].name: unknown name \"rsh\" (valid names: rush)"),
        (ON.to_owned(), "no group can serve demand \"sales\" in queue \"spare\""),
        (format!("{ON}accepts = 2"), "peak_plan[0].accepts: 2 is not a share"),
        (ON.replace("'2h'", "'0s'"), "peak_plan[0].lasts"),
        (ON.replace("from", "form"), "s.toml:16:1: scenario: unknown field `form`"),
    ] {
        let text = format!("policy = 'p.toml'{SCENARIO}\n{period}");
        let setup = parse("s.toml", &text).map(|scenario| Setup::new(scenario, "s.toml", &text, "p.toml", &policy));
        let error = setup.map_or_else(|faults| faults.to_string(), |setup| setup.expect_err(says).to_string());
        assert!(error.contains(says), "{error}");
    }
}
