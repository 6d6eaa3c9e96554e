//! A recorded response never changes, but the API has since renamed some of its fields. The changelog lists them.

use serde_json::{Map, Value, json};

/// The times of campaigns, rows and attempts. Their names now end in `_ms`.
const TIMES: [&str; 5] = ["created_at", "started_at", "ended_at", "added_at", "not_before"];

/// What today's API must answer at `path`, given what was recorded there.
pub(super) fn in_todays_form(path: &str, recorded: &Value) -> Value {
    let mut response = recorded.clone();
    let Some(fields) = response.as_object_mut() else { return response };
    // A cursor is no stored data.
    fields.retain(|name, _| name != "next" && name != "next_cursor");
    if path.contains("/history/") {
        rename(fields, "outcome", "exit");
        if let Some(Value::String(account)) = fields.remove("account") {
            fields.insert("account_id".into(), json!(account.parse::<u32>().expect("an account's number")));
        }
    }
    if path.contains("/campaigns/") {
        rename_times(&mut response);
    }
    response
}

fn rename(fields: &mut Map<String, Value>, old: &str, new: &str) {
    if let Some(value) = fields.remove(old) {
        fields.insert(new.into(), value);
    }
}

fn rename_times(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(rename_times),
        Value::Object(fields) => {
            TIMES.iter().for_each(|time| rename(fields, time, &format!("{time}_ms")));
            fields.values_mut().for_each(rename_times);
        }
        _ => {}
    }
}
