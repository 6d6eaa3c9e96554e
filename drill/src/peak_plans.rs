//! Peak plans in a drill: which of the scenario's periods it can play, and when it switches them over the API.

use crate::Script;
use crate::run::Run;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tidegate_sim::floor::Setup;
use tidegate_sim::scenario::{PeakPeriod, Scenario};
use tokio::time::sleep_until;

/// At this time the plan is switched on for so long, or off for zero.
type Switch<'a> = (Duration, &'a str, Duration);

/// The scenario without what a drill's customers cannot do. The keys of what was removed are added to `not_played`.
///
/// They accept no offers. They also play their AI agent themselves, so the node cannot send them to one: a pool behind an `ai-first`
/// rule stays idle, and that rule's plan stays off.
pub(crate) fn playable(setup: &Setup, not_played: &mut BTreeSet<&'static str>) -> Scenario {
    let mut scenario = setup.scenario().clone();
    let given = setup.scenario();
    let mut periods = given.peak_periods.clone();
    for plan in &setup.policy().peak_plans {
        let is_diverted = |queue| plan.rules.iter().any(|rule| rule.action.slug() == "ai-first" && rule.queue == queue);
        let has_pool = |demand| given.ai.iter().any(|pool| pool.containment.contains_key(demand));
        for demand in given.demand.iter().filter(|demand| is_diverted(demand.queue_name()) && has_pool(&demand.name)) {
            not_played.extend(periods.iter().any(|period| period.name == plan.name).then_some("peak_plan"));
            periods.retain(|period| period.name != plan.name);
            for pool in &mut scenario.ai {
                pool.containment.remove(&demand.name);
                pool.confidence.remove(&demand.name);
                if pool.confidence.is_empty() {
                    pool.threshold = 0.0;
                }
            }
        }
        for period in periods.iter_mut().filter(|period| period.name == plan.name) {
            let accepts = std::mem::take(&mut period.accepts);
            not_played
                .extend((accepts > 0.0 && plan.rules.iter().any(|rule| !rule.action.diverts())).then_some("peak_plan.accepts"));
        }
    }
    scenario.peak_periods = periods;
    scenario
}

/// The script's switches in order. As in the simulator, a period replaces an earlier one of its plan.
pub(crate) fn switches(script: &Script) -> Vec<Switch<'_>> {
    let mut periods: Vec<&PeakPeriod> =
        script.scenario().peak_periods.iter().filter(|period| period.from < script.scenario().length).collect();
    periods.sort_by_key(|period| period.from.whole_ms());
    let mut switches: Vec<Switch<'_>> = Vec::new();
    for period in periods {
        let (from, lasts) = (script.real(period.from.ms()), script.real(period.lasts.ms()));
        switches.retain(|(at, plan, _)| *plan != period.name || *at < from);
        // The API takes whole seconds, so the end is a switch too.
        switches.extend([(from, period.name.as_str(), lasts), (from + lasts, &period.name, Duration::ZERO)]);
    }
    switches.sort_by_key(|(at, ..)| *at);
    switches
}

/// Switches each plan when it is due.
pub(crate) async fn play(run: Arc<Run>) {
    for (at, plan, lasts) in switches(&run.script) {
        sleep_until(run.start() + at).await;
        if let Err(error) = run.target.switch_peak_plan(plan, lasts).await {
            run.error("peak plan", error);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Options;
    use tidegate_sim::scenario::parse;

    fn script(action: &str) -> Script {
        let policy = format!(
            "name = 'p'\ndefault_queue = 'sales'\ndefault_class = 'all'\nclass = [{{ name = 'all' }}]\n\
             queue = [{{ name = 'sales', overflow = 'spare', overflow_wait_over = '2min' }}, {{ name = 'spare' }}]\n\
             peak_plan = [{{ name = 'rush', rule = [{{ queue = 'sales', wait_over = '1min', action = {action} }}] }}]"
        );
        let text = "name = 's'\npolicy = 'p'\nlength = '1h'\n\
             demand = [{ name = 'sales', channel = 'c', arrivals = { rate = '1/min' }, handle = { kind = 'constant', value = '1min' } }]\n\
             group = [{ name = 'g', staffing = { agents = 2 } }]\n\
             ai = [{ name = 'bot', slots = 1000000, containment = { sales = 0.5 }, latency = { kind = 'constant', value = '5s' } }]\n\
             channel = [{ name = 'c', preferred_agents = [{ group = 'g', score = 1 }] }]\n\
             peak_plan = [{ name = 'rush', from = '20min', lasts = '20min' }, { name = 'rush', from = '10min', lasts = '45min' }]";
        let scenario = parse("s", text).expect("a scenario");
        Script::new(scenario, &policy, Options::new(1.0, 60.0, "web".parse().expect("a mix"))).expect("a script")
    }

    #[test]
    fn periods_are_switched_on_the_drill_s_clock() {
        let (script, s) = (script("'overflow', to = 'spare'"), Duration::from_secs);
        assert_eq!(switches(&script), [(s(10), "rush", s(45)), (s(20), "rush", s(20)), (s(40), "rush", s(0))]);
        assert!(script.policy.contains("\nwait_over = \"1000ms\"") && script.policy.contains("overflow_wait_over = \"2000ms\""));
        assert_eq!(script.not_played, ["channel.preferred_agents"].into());
    }

    #[test]
    fn what_customers_cannot_play_is_named_and_left_out_of_the_prediction() {
        let offers = script("'callback'");
        assert!(offers.not_played.contains("peak_plan.accepts"));
        assert!(offers.setup.scenario().peak_periods.iter().all(|period| period.accepts <= 0.0));
        let ai_first = script("'ai-first', to = 'spare'");
        assert!(ai_first.not_played.contains("peak_plan") && switches(&ai_first).is_empty());
        assert!(ai_first.scenario().ai[0].containment.is_empty());
    }
}
