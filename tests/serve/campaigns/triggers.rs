//! Rows that are added when a contact or a ticket ends.

use super::Client;
use super::trunk::{accept, agent, centre, idles, notice, number, post, rows, sign_in, start};
use serde_json::{Value, json};

fn listening(api: &Client, name: &str, trigger: Value) -> String {
    let mut settings = notice(name, json!({}));
    settings["triggers"] = json!([trigger]);
    start(api, settings, json!([]))
}

/// Seat 1 takes a task whose customer has this number. Gives the claim.
fn take_task(api: &Client, row: usize) -> Value {
    post(api, "contacts", json!({ "account": 1, "customer": format!("user-{row}"), "attributes": { "phone": number(row) } }));
    accept(api)["claim"].take()
}

fn finish(api: &Client, claim: &Value, code: &str) {
    agent(api, json!({ "act": "end", "claim": claim }));
    agent(api, json!({ "act": "wrap_up", "claim": claim, "code": code }));
}

/// Waits for the last of these rows.
#[track_caller]
fn has_rows(api: &Client, campaign: &str, expected: &[usize]) {
    let expected: Vec<_> = expected.iter().copied().map(number).collect();
    api.until(&format!("{campaign}/rows"), |it| it.to_string().contains(&expected[expected.len() - 1]));
    assert_eq!(api.rows(campaign).iter().map(|row| row["addresses"][0].clone()).collect::<Vec<_>>(), expected);
}

#[test]
fn each_matching_ending_adds_one_row_also_across_a_kill() {
    let (trunk, site, node, api) = centre();
    sign_in(&api);
    let earlier = listening(&api, "Earlier", json!({ "on": "contact_ended", "dispositions": ["sold"], "delay_s": 3_600 }));
    finish(&api, &take_task(&api, 9), "sold");
    has_rows(&api, &earlier, &[9]);
    api.act(&earlier, "stop");
    let daily = listening(&api, "Daily", json!({ "on": "contact_ended", "delay_s": 3_600 }));
    let sold =
        listening(&api, "Sold", json!({ "on": "contact_ended", "dispositions": ["sold"], "once_per_days": 0, "delay_s": 3_600 }));
    let tickets = listening(&api, "Tickets", json!({ "on": "ticket_closed" }));
    let support = listening(&api, "Support", json!({ "on": "contact_ended", "queues": ["support"] }));
    for (row, code) in [(1, "sold"), (1, "sold"), (2, "no-sale")] {
        finish(&api, &take_task(&api, row), code);
    }
    let claim = take_task(&api, 3);
    agent(&api, json!({ "act": "end", "claim": claim }));
    has_rows(&api, &daily, &[1, 2, 3]);
    node.kill();

    let node = site.start();
    let api = Client::of(&node);
    agent(&api, json!({ "act": "wrap_up", "claim": claim, "code": "sold" }));
    let claim = take_task(&api, 4);
    agent(&api, json!({ "act": "order", "claim": claim, "kind": "refund" }));
    finish(&api, &claim, "no-sale");
    finish(&api, &accept(&api)["claim"], "sold");
    has_rows(&api, &tickets, &[4]);
    has_rows(&api, &sold, &[1, 1, 3]);
    has_rows(&api, &daily, &[1, 2, 3, 4]);
    assert_eq!(idles(&api, &support, "waiting_for_rows")["counts"]["rows"], 0);
    idles(&api, &daily, "waiting_for_retry");
    trunk.has_calls(1);
    assert_eq!(trunk.calls(), [number(4)]);
    assert_eq!(api.ok("POST", "customers/user-1/erase", json!({}))["campaign_rows"], 3);
}

#[test]
fn a_disposition_before_a_transferred_contact_ends_adds_its_row_at_the_end_also_across_a_kill() {
    let (_trunk, site, node, api) = centre();
    sign_in(&api);
    let sold = listening(&api, "Sold", json!({ "on": "contact_ended", "dispositions": ["sold"], "delay_s": 3_600 }));
    let claim = take_task(&api, 1);
    let colleague = |api: &Client, command| post(api, "seats/2/commands", command);
    colleague(&api, json!({ "act": "sign_in" }));
    colleague(&api, json!({ "act": "ready" }));
    agent(&api, json!({ "act": "transfer", "claim": claim, "to": { "seat": "2" } }));
    let desk = api.until("seats/2", |it| it["offers"][0].is_object());
    colleague(&api, json!({ "act": "accept", "offer": desk["offers"][0]["offer"] }));
    colleague(&api, json!({ "act": "pause", "reason": "break" }));
    agent(&api, json!({ "act": "wrap_up", "claim": claim, "code": "sold" }));
    finish(&api, &take_task(&api, 2), "sold");
    has_rows(&api, &sold, &[2]);
    node.kill();

    let node = site.start();
    let api = Client::of(&node);
    colleague(&api, json!({ "act": "end", "claim": api.get("seats/2")["claims"][0]["claim"] }));
    finish(&api, &take_task(&api, 3), "sold");
    has_rows(&api, &sold, &[2, 1, 3]);
}

#[test]
fn a_campaigns_own_contact_adds_no_row() {
    let (_trunk, _site, _node, api) = centre();
    let all = listening(&api, "All", json!({ "on": "contact_ended", "exits": [], "address_attribute": "phone" }));
    let (mut settings, mut list) = (notice("Preview", json!({})), rows(1));
    (settings["mode"], settings["queue"], list[0]["attributes"]) =
        (json!("preview"), json!("sales"), json!({ "phone": number(1) }));
    let preview = start(&api, settings, list);
    sign_in(&api);
    finish(&api, &accept(&api)["claim"], "sold");
    api.until(&preview, |it| it["state"] == "finished");
    assert_eq!(api.rows(&preview)[0]["attempts"][0]["disposition"], "sold");
    finish(&api, &take_task(&api, 2), "sold");
    has_rows(&api, &all, &[2]);
}
