//! A scenario's policy as a drill plays it: always open, and with its waits divided by the speed, since the node's clock is real.

use crate::Error;
use tidegate_model::Millis;
use toml::{Table, Value};

/// Durations that order or end waits. Timeouts for agents and idle conversations stay, because they guard against real delays.
const WAITS: &str = "affinity exclude_for gives_up_after head_start lasts last_seat_within lender_waits_under level_weight \
                     overdue_after overflow_wait_over preferred_for promise share_weight takes wait_over weight";

/// The policy's text, and whether it had opening hours.
pub fn compressed(text: &str, speed: f64) -> Result<(String, bool), Error> {
    let mut policy: Table = toml::from_str(text).map_err(|error| Error::Input(error.to_string()))?;
    let had_hours = policy.remove("hours").is_some();
    if policy.get("selection").and_then(Value::as_str) != Some("random") {
        policy.entry("level_weight").or_insert_with(|| "60s".into());
    }
    let queues = policy.get_mut("queue").and_then(Value::as_array_mut);
    for queue in queues.into_iter().flatten().filter_map(Value::as_table_mut) {
        queue.retain(|key, _| !["hours", "closed", "deadlines_in_opening_hours"].contains(&key));
        // Agents end wrap-up themselves. Until then the claim stays, so a desk that was disconnected still learns of it.
        queue.insert("wrap_up".into(), "10min".into());
    }
    divide(&mut policy, speed);
    Ok((toml::to_string(&policy).map_err(|error| Error::Input(error.to_string()))?, had_hours))
}

fn divide(table: &mut Table, speed: f64) {
    for (key, value) in table.iter_mut() {
        match value {
            Value::String(text) if WAITS.split_whitespace().any(|wait| wait == key) => {
                let (sign, magnitude) = text.strip_prefix('-').map_or(("", text.as_str()), |magnitude| ("-", magnitude));
                if let Some(Millis(ms)) = Millis::parse(magnitude) {
                    *text = format!("{sign}{}ms", (ms as f64 / speed).ceil());
                }
            }
            Value::Array(items) => items.iter_mut().filter_map(Value::as_table_mut).for_each(|table| divide(table, speed)),
            Value::Table(levels) if key == "agent_levels" => divide(levels, speed),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_shrink_while_names_and_timeouts_stay() {
        let text = "name = '5min'\n[[hours]]\nname = 'day'\n[[queue]]\nhours = 'day'\noffer_timeout = '20s'\n\
                    [[queue.step]]\nlasts = '2min'\nweight = '-1s'\n";
        let (played, had_hours) = compressed(text, 60.0).expect("a policy");
        let expected = "name = '5min'\nlevel_weight = '1000ms'\n[[queue]]\noffer_timeout = '20s'\nwrap_up = '10min'\n\
                        [[queue.step]]\nlasts = '2000ms'\nweight = '-17ms'\n";
        assert_eq!(toml::from_str::<Table>(&played), toml::from_str(expected));
        assert!(had_hours);
    }
}
