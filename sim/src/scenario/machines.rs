//! Judging AI pools: whom they meet, how sure they are, what they may ask.
//!
//! Limits are stated here and tested at them, one above and ten times above.

use super::check::{Faults, spread};
use super::file::Scenario;
use super::groups::AiPool;

/// Most contacts of a trial.
const TRIAL_MAX: u64 = 100_000;
/// Most questions of a contact.
pub const QUESTIONS_MAX: u16 = 1_000;

pub(super) fn check(at: &str, pool: &AiPool, scenario: &Scenario, faults: &mut Faults<'_>) {
    let path = |field: &str| format!("{at}.{field}");
    faults.count(&path("slots"), pool.slots.into(), 1, 10_000_000);
    for (demand, share) in &pool.containment {
        let field = path(&format!("containment.{demand}"));
        faults.share(&field, *share);
        if !scenario.demand.iter().any(|d| d.name == *demand) {
            let names: Vec<String> = scenario.demand.iter().map(|d| d.name.clone()).collect();
            faults.unknown(&field, demand, &names);
        }
        if scenario.ai.iter().any(|other| other.name != pool.name && other.containment.contains_key(demand)) {
            faults.add(&field, format!("another pool already handles \"{demand}\""), "assign each demand to one pool");
        }
    }
    for (demand, confidence) in &pool.confidence {
        let field = path(&format!("confidence.{demand}"));
        faults.count(&field, confidence.len() as u64, 1, TRIAL_MAX);
        confidence.iter().for_each(|sure| faults.share(&field, *sure));
        if !pool.containment.contains_key(demand) {
            faults.add(&field, format!("the pool does not handle \"{demand}\""), "add it to containment");
        }
    }
    faults.share(&path("threshold"), pool.threshold);
    if pool.threshold > 0.0 && pool.confidence.is_empty() {
        faults.add(
            &path("threshold"),
            "a threshold has no effect without confidence values",
            "add them for each demand: confidence = { … }",
        );
    }
    faults.count(&path("questions"), pool.questions.into(), 1, QUESTIONS_MAX.into());
    if pool.tokens_per_minute > 0 && pool.tokens == 0 {
        faults.add(
            &path("tokens_per_minute"),
            "a token limit has no effect while answers cost no tokens",
            "set the tokens per answer: tokens = 900",
        );
    }
    spread(&path("latency"), &pool.latency, false, faults);
    for (field, one) in [("hand_over_after", &pool.hand_over_after), ("repeats_after", &pool.repeats_after)] {
        if let Some(one) = one {
            spread(&path(field), one, false, faults);
        }
    }
    faults.positive(&path("residual_handle"), pool.residual_handle);
    faults.share(&path("repeats"), pool.repeats);
    for (i, outage) in pool.outage.iter().enumerate() {
        faults.span_above_zero(&path(&format!("outage[{i}].lasts")), outage.lasts);
    }
}
