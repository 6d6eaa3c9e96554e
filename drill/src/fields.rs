//! Which keys of a scenario file a drill plays.
//!
//! [`PLAYED`] is an allow-list. Any other key, including one that the format gains later, is removed and named in the result.

use crate::Error;
use serde_json::Value;
use std::collections::BTreeSet;
use tidegate_sim::scenario::Scenario;

/// Tables with their keys. A key without a row of its own, such as a distribution or a map of skills, is played whole.
const PLAYED: [(&str, &str); 17] = [
    ("", "name about policy policy_text length start grid within replications seed demand group ai channel peak_plan"),
    (
        "demand",
        "name queue class needs weight channel within arrivals patience patience_profile handle handle_profile wrap_up redial repeat",
    ),
    ("demand.arrivals", "rate contacts grid recorded phase backlog"),
    ("demand.arrivals.phase", "name from lasts factor contacts"),
    ("demand.patience_profile", "grid factors"),
    ("demand.handle_profile", "grid factors"),
    ("demand.redial", "share after times_max"),
    ("demand.repeat", "share after times_max"),
    ("group", "name skills units cost staffing shrinkage handle_factor"),
    ("group.staffing", "agents by_interval grid shift"),
    ("group.staffing.shift", "from lasts agents hand_over break"),
    ("group.staffing.shift.break", "after lasts stagger"),
    ("group.shrinkage", "code share spell"),
    ("ai", "name slots containment confidence threshold latency hand_over_after residual_handle repeats repeats_after outage"),
    ("ai.outage", "from lasts"),
    ("channel", "name slow_down"),
    // `peak_plans::playable` names the periods and offers that depend on the policy's rules.
    ("peak_plan", "name from lasts accepts"),
];
/// `ai.slots` is required, so it is raised to this instead of being removed.
const UNLIMITED_SLOTS: u32 = 1_000_000;

/// Removes what a drill does not play, so that the prediction is of the same traffic. Returns the keys that were set.
pub(crate) fn keep_played(scenario: &mut Scenario) -> Result<BTreeSet<&'static str>, Error> {
    let invalid = |error: serde_json::Error| Error::Input(error.to_string());
    // Keys at their defaults are not written.
    let (mut file, mut removed) = (serde_json::to_value(&*scenario).map_err(invalid)?, BTreeSet::new());
    prune("", &mut file, &mut removed);
    if !removed.is_empty() {
        *scenario = serde_json::from_value(file).map_err(invalid)?;
    }
    for pool in scenario.ai.iter_mut().filter(|pool| pool.slots < UNLIMITED_SLOTS) {
        pool.slots = UNLIMITED_SLOTS;
        removed.insert("ai.slots".to_owned());
    }
    // A report holds static names. These are a few bytes for each script.
    Ok(removed.into_iter().map(|key| &*key.leak()).collect())
}

fn played_keys(table: &str) -> Option<Vec<&'static str>> {
    PLAYED.iter().find(|(name, _)| *name == table).map(|(_, keys)| keys.split(' ').collect())
}

fn path(table: &str, key: &str) -> String {
    if table.is_empty() { key.to_owned() } else { format!("{table}.{key}") }
}

fn prune(table: &str, value: &mut Value, removed: &mut BTreeSet<String>) {
    let Some(played) = played_keys(table) else { return };
    match value {
        Value::Array(rows) => rows.iter_mut().for_each(|row| prune(table, row, removed)),
        Value::Object(fields) => fields.retain(|key, value| {
            let is_played = played.contains(&key.as_str());
            if is_played {
                prune(&path(table, key), value, removed);
            } else {
                removed.insert(path(table, key));
            }
            is_played
        }),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_sim::scenario::parse;

    /// As the guide lists them.
    const LEFT_OUT: &str = "ai.questions ai.requests_per_minute ai.tokens ai.tokens_per_minute at_end campaign channel.preferred_agents \
        channel.trunks cool_down demand.arrivals.busyness demand.callback demand.deadline demand.email demand.reply_after \
        demand.transfer demand.turns fairness group.accept group.handle_cv group.handle_factors \
        group.hidden_idle group.learning group.steps_away pauses plan warm_up";

    /// The keys of the table that a part of the schema describes, if it is one.
    fn properties<'a>(schema: &'a Value, part: &'a Value) -> Option<&'a serde_json::Map<String, Value>> {
        let target = part["$ref"].as_str().and_then(|target| schema.pointer(&target[1..]));
        let inner = target.or_else(|| part.get("items")).or_else(|| part["anyOf"].get(0));
        part["properties"].as_object().or_else(|| properties(schema, inner?))
    }

    #[test]
    fn every_key_of_the_format_is_played_or_known_to_be_left_out() {
        let (schema, mut left_out, mut visited) = (tidegate_sim::scenario::schema(), BTreeSet::new(), 0);
        let mut tables = vec![(String::new(), properties(&schema, &schema).expect("a table"))];
        while let Some((table, keys)) = tables.pop() {
            let played = played_keys(&table).unwrap_or_else(|| panic!("PLAYED needs a row for {table}"));
            assert!(played.iter().all(|key| keys.contains_key(*key)), "{table} has lost a key");
            visited += 1;
            for (key, part) in keys {
                if played.contains(&key.as_str()) {
                    tables.extend(properties(&schema, part).map(|inner| (path(&table, key), inner)));
                } else {
                    left_out.insert(path(&table, key));
                }
            }
        }
        assert_eq!(
            left_out,
            LEFT_OUT.split(' ').map(str::to_owned).collect(),
            "play the new key, or list it here and in the guide"
        );
        assert_eq!(visited, PLAYED.len());
    }

    #[test]
    fn what_is_left_out_is_named_and_the_rest_stays() {
        let scenario = |top: &str, demand: &str, group: &str| {
            let text = format!(
                "name = 's'\npolicy = 'p'\nlength = '1h'\n{top}\n[[demand]]\nname = 'a'\narrivals = {{ rate = '4.2/min' }}\n\
                 handle = {{ kind = 'exponential', mean = '1min' }}\n{demand}\n[[group]]\nname = 'g'\nstaffing = {{ agents = 2 }}\n{group}"
            );
            parse("s", &text).expect("a scenario")
        };
        let turns = "deadline = '5min'\nturns = 2\nreply_after = { kind = 'constant', value = '1min' }";
        let mut full = scenario("warm_up = '5min'\nat_end = 'stop'", turns, "handle_cv = 0.2");
        let named = ["at_end", "demand.deadline", "demand.reply_after", "demand.turns", "group.handle_cv", "warm_up"];
        assert_eq!(keep_played(&mut full).expect("valid"), named.into());
        assert_eq!(full, scenario("", "", ""));
        assert!(keep_played(&mut full).expect("valid").is_empty());
    }
}
