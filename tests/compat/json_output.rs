//! The `--json` output of the main commands keeps its released keys.

use super::facts::Facts;
use super::schema::{elements, entries};
use crate::serve::talk::{meet, soon};
use serde_json::{Value, json};

/// Each command's name in the baseline, and its arguments. `data` is the directory of a stopped node.
const COMMANDS: &[(&str, &str)] = &[
    ("simulate", "scenario.toml --reps 4"),
    ("plan", "scenario.toml"),
    ("compare", "scenario.toml scenario.toml --reps 4"),
    ("forecast", "desks.csv --queue sales --days 1"),
    ("staff", "morning.csv --aht 5min"),
    ("capacity", "daily.csv --aht 5min --open-hours 12 --weeks 4 --fte 85"),
    ("calibrate", "generated-week.csv.gz"),
    ("backtest", "generated-week.csv.gz --reps 2"),
    ("example", "list"),
    ("intervals convert", "night.csv converted.csv --zone Europe/Berlin"),
    ("erlang a", "--arrivals 4/min --aht 5min --patience 2min --target 80/20s"),
    ("erlang b", "--arrivals 10/h --aht 1h --max-block 2%"),
    ("erlang c", "--arrivals 4/min --aht 5min --target 80/20s"),
    ("answers check", "shop.en.toml"),
    ("answers ask", "shop.en.toml where is my parcel"),
    ("answers compare", "shop.en.toml shop.en.toml --log data"),
    ("forms check", "return.toml"),
    ("init", "new"),
    ("config check", "tidegate.toml"),
    ("config explain", "tidegate.toml"),
    ("cluster init", "cluster"),
    ("journal verify", "data"),
    ("replay", "data"),
    ("outcomes", "data"),
    ("review", "data --rules rules.toml"),
    ("audit verify", "data"),
    ("backup", "data copy"),
    ("restore", "copy restored"),
];

fn keys(facts: &mut Facts, subject: &str, value: &Value) {
    // A numeric key is data, such as a histogram's bucket.
    for (key, value) in entries(value).filter(|(key, _)| key.parse::<u64>().is_err()) {
        facts.add(subject, key);
        keys(facts, &format!("{subject}.{key}"), value);
    }
    for element in elements(value) {
        keys(facts, &format!("{subject}[]"), element);
    }
}

#[tokio::test]
async fn released_json_keys_are_still_printed() {
    let dir = super::samples();
    std::fs::write(dir.path().join("return.toml"), include_str!("../../examples/forms/return.toml")).expect("written");
    let mut facts = Facts::default();
    let node = super::serve(dir.path(), "--dir data");
    keys(&mut facts, "serve", &node.line);
    let (mut page, mut desk) = (node.customer().await, node.desk("Lin").await);
    let claim = meet(&mut page, &mut desk).await;
    soon("a message", page.send_text("hello")).await;
    soon("an answer", desk.send_text(&claim.claim, "hello")).await;
    soon("the end", desk.end(&claim.claim)).await;
    drop((page, desk));
    assert!(node.terminate().0.success());

    let explain = format!("{} --dir data", claim.contact);
    for (name, arguments) in COMMANDS.iter().copied().chain([("explain", explain.as_str())]) {
        let mut output = super::json(dir.path(), &format!("{name} --json {arguments}"));
        // Its keys are data: the kinds of entry that this run happened to log.
        if let Some(kinds) = output.get_mut("kinds") {
            kinds.take();
        }
        keys(&mut facts, name, &output);
    }
    // Its exit code depends on the machine.
    let doctor =
        super::binary(dir.path(), "doctor --json -c tidegate.toml --listen 127.0.0.1:0").output().expect("the binary runs");
    keys(&mut facts, "doctor", &serde_json::from_slice(&doctor.stdout).expect("JSON"));
    facts.assert_compatible("json");
}

#[test]
fn a_planted_key_rename_fails_and_additions_pass() {
    let of = |output: Value| {
        let mut facts = Facts::default();
        keys(&mut facts, "plan", &output);
        facts
    };
    let released = of(json!({"rows": [{"agents": 1}]}));
    assert_eq!(of(json!({"rows": [{"seats": 1}]})).breaks(&released), ["plan.rows[]: lost `agents`"]);
    assert_eq!(of(json!({"rows": [{"agents": 2, "seats": 1}], "cost": 3})).breaks(&released), [""; 0]);
}
