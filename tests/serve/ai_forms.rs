//! Guided forms in the configuration file, over the API, in the preview and on the command line.

use super::configured::{Site, reload};
use super::resources::column;
use super::workplace::{ask, get, ok, text};
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::fs;

const ADMIN: &str = Site::ADMIN;
const SMALL: &str =
    "title = 'Callback'\nquestion = [{ id = 'day', type = 'date', ask = 'When?' }]\nrule = [{ queue = 'returns' }]\n";

/// `examples/forms`, with an administrator.
pub(crate) fn example_site() -> Site {
    let site = Site::new();
    for name in ["tidegate.toml", "policy.toml", "faq.toml", "triage.toml", "return.toml"] {
        fs::copy(format!("{}/examples/forms/{name}", env!("CARGO_MANIFEST_DIR")), site.path(name)).expect("copied");
    }
    let admin = "segment_mib = 1\nadmin = [{ name = 'ops', scope = 'admin', token_file = 'ops.token' }]\n[[tenant]]";
    site.edit("tidegate.toml", "[[tenant]]", admin);
    site
}

fn draft(file: &str) -> Value {
    json!({ "settings": { "file": "form.toml" }, "files": { "form.toml": { "text": file } } })
}

#[test]
fn forms_belong_to_a_tenant_change_live_and_survive_a_restart() {
    let site = example_site();
    let node = site.start();
    let listed = get(&node, ADMIN, "~/resources?kind=form")["resources"].take();
    assert_eq!((column(&listed, "name"), column(&listed, "warnings")), (json!(["return", "triage"]), json!([[], []])));
    assert_eq!(get(&node, ADMIN, "~/form-templates")["templates"][0], get(&node, ADMIN, "~/forms/triage"));

    for (name, file, why) in [
        ("triage", SMALL.to_owned(), "declared-in-file"),
        ("a", SMALL.replace("returns", "nowhere"), "line 3: rule[0].queue: there is no queue"),
        ("a", SMALL.replace("queue =", "class ="), "there is no class"),
        ("a", SMALL.replace("returns", "assistant"), "to an AI agent again"),
        ("a", format!("{SMALL}start_in = ['triage']"), "already-taken"),
    ] {
        let answer = ask(&node, ADMIN, "PUT", &format!("~/resources/form/{name}"), draft(&file));
        assert!((400..500).contains(&answer.status) && answer.text.contains(why), "{why}: {}", answer.text);
    }
    let with_tool = format!("{SMALL}tool.name = 'diary'");
    ok(&node, ADMIN, "PUT", "~/resources/form/a", draft(SMALL));
    ok(&node, ADMIN, "PUT", "~/resources/form/b", draft(&with_tool));
    assert!(text(&get(&node, ADMIN, "~/resources/form/b")["warnings"][0]).contains("no tool \"diary\""));
    let export = get(&node, ADMIN, "~/configuration");
    for file in [SMALL, with_tool.as_str()] {
        assert!(export["files"].as_object().expect("files").values().any(|one| one["text"] == file), "{export}");
    }

    let events = json!([{ "type": "message", "text": "7 March 2025" }, { "type": "tool_result", "result": {} }]);
    let steps = ok(&node, ADMIN, "POST", "~/form-preview", json!({ "text": with_tool, "events": events }))["steps"].take();
    assert_eq!(json!([steps[1]["tool"]["name"], steps[2]["outcome"]["queue"]]), json!(["diary", "returns"]));
    assert_eq!(steps[2]["outcome"]["summary"]["en"], "Callback: completed\nWhen?: 2025-03-07");
    let broken = ok(&node, ADMIN, "POST", "~/form-preview", json!({ "text": "\ntitle =" }));
    assert_eq!(json!([broken["findings"][0]["line"], broken["steps"]]), json!([2, []]));

    ok(&node, ADMIN, "PUT", "tenants/2", json!({ "size": "small", "name": "Other" }));
    ask(&node, ADMIN, "GET", "tenants/2/forms/a", Value::Null).problem(404, "unknown-resource");
    let viewer = text(&ok(&node, ADMIN, "POST", "tokens", json!({ "name": "v", "role": "viewer", "tenant": 1 }))["token"]);
    ask(&node, &viewer, "POST", "~/form-preview", json!({ "text": SMALL })).problem(403, "forbidden");

    site.edit("return.toml", "Return request", "Send it back");
    reload(&node, "reloaded");
    assert_eq!(get(&node, ADMIN, "~/forms/return")["definition"]["title"]["en"], "Send it back");
    ok(&node, ADMIN, "DELETE", "~/resources/form/b", Value::Null);
    node.kill();
    let node = site.start();
    assert_eq!(get(&node, ADMIN, "~/forms/a")["definition"]["rule"], json!([{ "queue": "returns" }]));
    ask(&node, ADMIN, "GET", "~/forms/b", Value::Null).problem(404, "unknown-resource");
}

#[test]
fn the_commands_check_a_form_against_its_policy() {
    let site = example_site();
    let paths = ["triage.toml", "policy.toml", "tidegate.toml", "missing.toml"].map(|name| site.path(name).display().to_string());
    let [form, policy, config, missing] = paths.each_ref().map(String::as_str);
    assert!(tidegate(["forms", "check", form, "--policy", policy]).ends(0, &[]).out.starts_with("walked all"));
    site.edit("triage.toml", "class = \"emergency\"", "class = \"red\"");
    let found = tidegate(["forms", "check", form, "--policy", policy, "--json"]).ends(1, &["need attention"]).out;
    assert_eq!(serde_json::from_str::<Value>(&found).expect("JSON")["findings"][0]["field"], "danger.class");
    tidegate(["config", "check", config]).ends(3, &["form \"triage\".file", "there is no class \"red\""]);
    tidegate(["forms", "check", missing]).ends(3, &["cannot be read"]);
}
