//! Joins the wallboard views of several shards into one.

use super::FINDINGS_SHOWN;
use serde_json::{Value, json};
use std::cmp::Reverse;
use tidegate_model::output::Gravity;

/// Adds another shard's view to `view`, which keeps its own clock.
pub(super) fn merge(view: &mut Value, other: &Value) {
    for list in ["queues", "wrap_ups", "classes", "findings"] {
        if let (Some(own), Some(theirs)) = (view[list].as_array_mut(), other[list].as_array()) {
            own.extend(theirs.iter().cloned());
            // Stable, so that each tenant's rows keep their order.
            own.sort_by_key(|row| row["tenant"].as_u64());
        }
    }
    if let Some(findings) = view["findings"].as_array_mut() {
        let rank = |row: &Value| Gravity::ALL.iter().position(|gravity| row["severity"] == gravity.slug());
        findings.sort_by_key(|row| Reverse((rank(row), row["last_ms"].as_u64())));
        findings.truncate(FINDINGS_SHOWN);
    }
    for counts in ["agents", "refused", "totals"] {
        for (name, theirs) in other[counts].as_object().into_iter().flatten() {
            join(&mut view[counts][name], theirs, u64::saturating_add);
        }
    }
    join(&mut view["missed"], &other["missed"], u64::saturating_add);
    join(&mut view["counted_since"], &other["counted_since"], u64::min);
    let (own, theirs) = (&mut view["evenness"], &other["evenness"]);
    join(&mut own["agents"], &theirs["agents"], u64::saturating_add);
    join(&mut own["idle_gap_ms"], &theirs["idle_gap_ms"], u64::max);
    own["jain"] = json!([own["jain"].as_f64(), theirs["jain"].as_f64()].into_iter().flatten().reduce(f64::min));
}

/// Null only if both are.
fn join(own: &mut Value, theirs: &Value, with: fn(u64, u64) -> u64) {
    *own = json!([own.as_u64(), theirs.as_u64()].into_iter().flatten().reduce(with));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_add_up_and_the_worst_findings_come_first() {
        let view = |tenant: u64, severity: &str, jain: Option<f64>, since: Option<u64>| {
            json!({
                "log_time": tenant, "queues": [{ "tenant": tenant }], "wrap_ups": [], "classes": [],
                "findings": vec![json!({ "tenant": tenant, "severity": severity, "last_ms": 9 - tenant }); FINDINGS_SHOWN - 1],
                "agents": { "ready": tenant }, "refused": { "busy": 1 }, "totals": { "waiting": 10 * tenant },
                "missed": 0, "counted_since": since, "evenness": { "agents": 2, "jain": jain, "idle_gap_ms": 100 * tenant },
            })
        };
        let mut joined = view(2, "critical", None, Some(5));
        merge(&mut joined, &view(1, "minor", Some(0.5), None));
        assert_eq!(joined["queues"], json!([{ "tenant": 1 }, { "tenant": 2 }]));
        assert_eq!(json!([joined["log_time"], joined["agents"]["ready"], joined["totals"]["waiting"]]), json!([2, 3, 30]));
        assert_eq!(json!([joined["refused"]["busy"], joined["counted_since"]]), json!([2, 5]));
        assert_eq!(joined["evenness"], json!({ "agents": 4, "jain": 0.5, "idle_gap_ms": 200 }));
        let findings = joined["findings"].as_array().expect("a list");
        assert_eq!(findings.len(), FINDINGS_SHOWN);
        assert_eq!(json!([findings[0]["severity"], findings[FINDINGS_SHOWN - 1]["severity"]]), json!(["critical", "minor"]));
    }
}
