//! A seat's next agent inherits neither the transcripts nor the figures of the last.

use super::{ALWAYS, Centre, found, get, serve_new};
use crate::serve::configured::Site;
use crate::serve::resources::{column, post};
use crate::serve::talk::soon;
use crate::serve::workplace::{self, ok, text};
use crate::support::node::Node;
use serde_json::{Value, json};
use tidegate_channels::client::{DeskClient, DeskEvent};

on_both!(the_past_keeps_its_names, an_offer_does_not_make_a_contact_the_agents);

async fn an_offer_does_not_make_a_contact_the_agents(centre: Centre) {
    let node = centre.site.start();
    let token = text(&ok(&node, Site::ADMIN, "POST", "~/seats/1/token", json!({}))["token"]);
    let mut desk = soon("sign in", DeskClient::sign_in(&node.base(), &token)).await;
    soon("ready", desk.ready()).await;
    assert_eq!(post(&node, Site::ADMIN, "~/contacts", json!({ "account": 1 })).status, 201);
    while !matches!(soon("an offer", desk.next_event()).await, DeskEvent::Offered(_)) {}
    assert_eq!(post(&node, Site::ADMIN, "~/contacts/1/cancel", json!({ "reason": "duplicate" })).status, 200);
    assert_eq!(get(&node.base(), &format!("reports/queues?{ALWAYS}&agent=1"))["rows"], json!([]));
    assert_eq!(centre.query("SELECT count(*) FROM contacts WHERE ended_ms IS NOT NULL AND agent IS NULL"), "1");
}

/// Serves one customer at seat 1, and returns the desk's token.
async fn work(node: &Node, says: &str) -> String {
    let token = text(&ok(node, Site::ADMIN, "POST", "~/seats/1/token", json!({}))["token"]);
    let mut desk = soon("sign in", DeskClient::sign_in(&node.base(), &token)).await;
    soon("ready", desk.ready()).await;
    serve_new(node, &mut desk, says).await;
    soon("sign out", desk.sign_out()).await;
    token
}

async fn the_past_keeps_its_names(centre: Centre) {
    let node = centre.site.start();
    work(&node, "first").await;
    node.kill();
    centre.site.edit("tidegate.toml", "name = \"Lin\"", "name = \"Mia\"");
    let node = centre.site.start();
    let mia = work(&node, "second").await;
    assert_eq!(column(&workplace::get(&node, &mia, "desk/contacts")["contacts"], "contact"), json!(["2"]));
    ok(&node, Site::ADMIN, "DELETE", "~/agents/1", Value::Null);
    let base = node.base();
    assert_eq!(found(&base, "agent=1"), [2], "a vacant seat stands for its last agent");
    ok(&node, Site::ADMIN, "PUT", "~/agents/1", json!({ "name": "Ned", "skills": { "sales": 8 } }));
    let ned = work(&node, "third").await;

    let names = json!(["Lin", "Mia", "Ned"]);
    assert_eq!(column(&get(&base, "agents/1/tenures")["tenures"], "name"), names);
    assert_eq!(column(&workplace::get(&node, &ned, "desk/directory?seats=1,2")["former"], "name"), json!(["Lin", "Mia"]));
    let report = get(&base, &format!("reports/agents?{ALWAYS}"));
    assert_eq!([column(&report["rows"], "name"), column(&report["rows"], "handled")], [names, json!([1, 1, 1])]);
    assert!(report["rows"][1]["removed"].is_string() && report["rows"][2]["removed"].is_null(), "{report}");
    assert_eq!(column(&get(&base, "history")["contacts"], "agent_name"), json!(["Ned", "Mia", "Lin"]));
    assert_eq!([found(&base, "agent=1"), found(&base, "agent=1&agent_at=2020-01-01")], [[3], [1]]);
    assert_eq!(get(&base, &format!("reports/queues?{ALWAYS}&agent=1"))["total"]["answered"], 1);
    for view in ["contacts", "segments"] {
        assert_eq!(centre.query(&format!("SELECT agent_name FROM {view} ORDER BY contact")), "Lin\nMia\nNed");
    }
    assert_eq!(centre.query("SELECT DISTINCT agent_name FROM agent_states WHERE agent = 1 ORDER BY 1"), "Lin\nMia\nNed");
    let own = || column(&workplace::get(&node, &ned, "desk/contacts")["contacts"], "contact");
    assert_eq!(own(), json!(["3"]));

    // As after an upgrade from a release that did not record removals.
    centre.query("DELETE FROM former_agent");
    centre.query("UPDATE progress SET at_ms = (SELECT ended_ms FROM contact WHERE id = 2) WHERE task = 'former_agent'");
    assert_eq!(own(), json!(["3"]));
}
