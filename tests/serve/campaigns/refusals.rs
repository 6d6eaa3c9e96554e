//! A carrier that refuses every call, rows that are reopened, and a customer who calls back.

use super::trunk::{BUSY, BUSY_AT_ONCE, Trunk, centre, idles, notice, number, results, rows, sign_in, start};
use super::{Client, site_with};
use crate::voice::phone::Phone;
use crate::voice::{dial, phones};
use serde_json::{Value, json};

#[test]
fn a_run_of_refusals_holds_the_campaign_and_uses_up_no_row() {
    let (trunk, _site, _node, api) = centre();
    for (status, cause) in [(404, "unknown"), (603, "declined")] {
        trunk.answers("+", status);
        let campaign = start(&api, notice(cause, json!({ "attempts_max": 1, "attempts_per_minute": 3_000 })), rows(200));
        let held = idles(&api, &campaign, "channel_unavailable");
        assert!(held["live"]["idle"]["detail"].as_str().is_some_and(|detail| detail.contains(cause)), "{held}");
        api.until(&campaign, |it| {
            it["counts"]["pending"] == 200 && it["counts"]["attempt_results"]["unavailable"].as_u64() >= Some(10)
        });
        trunk.answers("+", BUSY);
        api.until(&campaign, |it| it["counts"]["results"]["busy"].as_u64() > Some(10));
        api.act(&campaign, "stop");
        results(&api, &campaign);
    }
}

#[test]
fn a_carrier_that_rings_nobody_holds_the_campaign() {
    for (status, result) in [(480, "no_answer"), (BUSY_AT_ONCE, "busy")] {
        let (trunk, _site, _node, api) = centre();
        trunk.answers("+", status);
        let campaign = start(&api, notice("May", json!({ "attempts_max": 1, "attempts_per_minute": 3_000 })), rows(200));
        let held = idles(&api, &campaign, "channel_unavailable");
        assert!(held["counts"]["results"][result].as_u64() <= Some(10), "{held}");
    }
}

#[test]
fn refused_rows_are_reopened_by_result() {
    let (trunk, _site, _node, api) = centre();
    trunk.answers(&number(1), 404);
    trunk.answers(&number(2), 603);
    let campaign = start(&api, notice("May", json!({ "attempts_max": 1 })), rows(3));
    assert_eq!(results(&api, &campaign), ["invalid", "rejected", "busy"]);
    let reopen = |result: &str| api.ask("POST", &format!("{campaign}/reopen"), json!({ "result": result }));
    assert_eq!(reopen("opted_out").problem(422, "bad-field")["field"], "/result");
    assert_eq!([reopen("invalid").json(), reopen("invalid").json()], [json!({ "reopened": 1 }), json!({ "reopened": 0 })]);
    assert_eq!(api.get(&campaign)["state"], "paused");
    trunk.answers("+", BUSY);
    api.act(&campaign, "start");
    assert_eq!(results(&api, &campaign), ["busy", "rejected", "busy"]);
    assert_eq!([1, 2, 3].map(|row| trunk.calls_to(row)), [2, 1, 1]);
    api.act(&campaign, "stop");
    assert_eq!(reopen("rejected").status, 409);
}

#[test]
fn the_agent_of_a_customer_who_calls_back_closes_a_row_and_records_the_opt_out() {
    let trunk = Trunk::new();
    let mut phone = Phone::new(0.0);
    let site = site_with(&(trunk.line() + &phones(&[phone.uri()])));
    let node = site.start();
    let api = Client::of(&node);
    let [may, june] = ["May", "June"].map(|name| {
        let mut settings = notice(name, json!({ "retry_after_s": { "busy": 3_600 } }));
        settings["script"] = json!("Hello {name}");
        let mut all = rows(2);
        all[0]["attributes"] = json!({ "name": "Wei" });
        let campaign = start(&api, settings, all);
        api.until(&campaign, |it| it["counts"]["attempts"] == 2);
        campaign
    });
    sign_in(&api);
    let mut caller = Phone::new(0.0);
    caller.local = "<sip:2125551001@127.0.0.1>;tag=caller".to_owned();
    caller.remote = "<sip:+12125550100@127.0.0.1>".to_owned();
    let (_caller, response) = dial(&node, caller, "");
    assert_eq!(response.status(), 200);
    phone.answers();
    let conversation = api.until("seats/1", |it| it["claims"][0].is_object())["claims"][0]["conversation"].take();
    let conversation = conversation.as_str().expect("an id");
    let [own, other] =
        [0, 1].map(|at| Client { token: node.line["agents"][at]["token"].as_str().expect("a token").into(), ..Client::of(&node) });
    let path = |action: &str| format!("campaign-replies/{conversation}/{action}");
    let open =
        |id, name| json!({ "campaign_id": id, "campaign": name, "row": 1, "name": "Wei", "script": "Hello Wei", "attempts": 1 });
    let customer = json!({ "addresses": [number(1)], "opted_out": false, "open_rows": [open(1, "May"), open(2, "June")] });
    assert_eq!(own.get(&path("customer")), customer);
    assert_eq!(other.ask("GET", &path("customer"), Value::Null).status, 404);
    let close = |client: &Client, row| client.ask("POST", &path("close-row"), json!({ "campaign_id": 1, "row": row })).status;
    assert_eq!([close(&other, 1), close(&own, 2), close(&own, 1)], [404, 404, 204]);
    assert!(!api.is_listed(&number(1)));
    own.act(&format!("campaign-calls/{conversation}"), "opt-out");
    assert_eq!(own.get(&path("customer")), json!({ "addresses": [number(1)], "opted_out": true, "open_rows": [] }));
    assert_eq!(
        [may, june].map(|campaign| api.get(&campaign)["counts"]["results"].take()),
        [json!({ "cancelled": 1 }), json!({ "opted_out": 1 })]
    );
}
