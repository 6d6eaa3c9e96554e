//! The rules of a campaign, judged by the calls that reach its trunk.

use super::trunk::{BUSY, RINGS, Trunk, accept, centre, idles, notice, number, post, results, rows, sign_in, start};
use super::{Client, site_with};
use crate::voice::phone::Phone;
use crate::voice::phones;
use serde_json::{Value, json};
use std::time::UNIX_EPOCH;

/// A zone in which it is this hour now.
fn zone_at(hour: u64) -> String {
    let utc = UNIX_EPOCH.elapsed().expect("a time").as_secs() / 3_600;
    format!("Etc/GMT{:+}", ((utc + 36 - hour) % 24).cast_signed() - 12)
}

#[test]
fn only_permitted_rows_are_dialled_and_a_stop_ends_the_rest() {
    let (trunk, _site, _node, api) = centre();
    let row = |numbers: &[usize], hour| {
        let addresses: Vec<_> = numbers.iter().copied().map(number).collect();
        json!({ "addresses": addresses, "zone": zone_at(hour), "consent": { "source": "contract" } })
    };
    let mut all = json!([row(&[1], 12), row(&[2], 2), row(&[3], 12), row(&[4], 12), row(&[5, 3, 6], 12), row(&[7], 12)]);
    all[3]["consent"].take();
    all[5]["addresses"][0] = json!("+442079460000");
    trunk.answers(&number(5), 404);
    let rules = json!({ "preset": "us", "hours": { "mon-sun": "08:00-21:00" }, "retry_after_s": { "busy": 0 } });
    let campaign = api.create(notice("May", rules), all);
    api.ok("POST", "do-not-call", json!({ "addresses": [number(3)] }));
    api.act(&campaign, "start");
    api.until(&campaign, |it| it["counts"]["pending"] == 1);
    assert!(idles(&api, &campaign, "outside_hours")["live"]["idle"]["until_ms"].is_u64());
    api.act(&campaign, "stop");
    assert_eq!(results(&api, &campaign), ["busy", "cancelled", "do_not_call", "no_consent", "busy", "invalid"]);
    assert_eq!([1, 2, 3, 4, 5, 6].map(|row| trunk.calls_to(row)), [3, 0, 0, 0, 1, 2]);
    assert_eq!(trunk.calls().len(), 6);
}

#[test]
fn campaigns_share_an_address_and_its_limits_also_after_a_restart() {
    let (trunk, site, node, api) = centre();
    trunk.answers("+", RINGS);
    let first = start(&api, notice("First", json!({})), rows(1));
    trunk.has_calls(1);
    let rules = json!({ "address_limits": [{ "attempts": 2, "days": 7 }], "retry_after_s": { "busy": 0 } });
    let second = start(&api, notice("Second", rules), rows(1));
    idles(&api, &second, "address_busy");
    assert_eq!(api.act(&first, "stop")["counts"]["pending"], 1, "a call in progress keeps its row");
    node.kill();

    trunk.answers("+", BUSY);
    let node = site.start();
    let api = Client::of(&node);
    assert_eq!(results(&api, &first), ["lost"]);
    idles(&api, &second, "attempt_limit");
    assert_eq!(trunk.calls().len(), 2);
}

#[test]
fn a_dead_trunk_does_not_use_up_the_list() {
    let (trunk, _site, node, api) = centre();
    trunk.answers("+", 500);
    let campaign = start(&api, notice("May", json!({ "attempts_max": 1, "attempts_per_minute": 1_200 })), rows(500));
    let counts = idles(&api, &campaign, "channel_unavailable")["counts"].take();
    assert!(counts["done"].as_u64() < Some(20) && counts["attempt_results"]["unavailable"].is_u64(), "{counts}");
    assert!(node.admin_request("GET", "/metrics", &api.token, "", "").text.contains("\ntidegate_campaigns_blocked 1\n"));
    trunk.answers("+", BUSY);
    api.until(&campaign, |it| it["counts"]["results"]["busy"].as_u64() > Some(10));

    post(&api, "suspend", json!({}));
    api.until(&campaign, |it| it["live"]["idle"]["detail"] == "The tenant is suspended.");
    post(&api, "resume", json!({}));
    trunk.has_calls(trunk.calls().len() + 5);
    api.act(&campaign, "pause");
    let paused = api.until(&campaign, |it| it["live"]["in_progress"] == 0 && it["counts"]["attempts"] == trunk.calls().len());
    assert_ne!(paused["counts"]["pending"], 0);
}

#[test]
fn a_preview_is_checked_again_at_dial_and_belongs_to_its_agent() {
    let (trunk, mut phone) = (Trunk::new(), Phone::new(0.0));
    let site = site_with(&(trunk.line() + &phones(&[phone.uri()])));
    let node = site.start();
    let api = Client::of(&node);
    let (mut settings, mut all) = (notice("May", json!({})), rows(3));
    (settings["mode"], settings["queue"], settings["script"]) = (json!("preview"), json!("sales"), json!("{name} owes {amount}"));
    all[0]["attributes"] = json!({ "name": "Wei" });
    let campaign = start(&api, settings, all);
    idles(&api, &campaign, "no_agents");
    sign_in(&api);
    let [own, other] =
        [0, 1].map(|at| Client { token: node.line["agents"][at]["token"].as_str().expect("a token").into(), ..Client::of(&node) });
    let next = || format!("campaign-calls/{}", accept(&api)["conversation"].as_str().expect("an id"));

    let call = next();
    assert_eq!(own.get(&call)["script"], "Wei owes {amount}");
    for (method, action) in [("GET", ""), ("POST", "/dial"), ("POST", "/skip"), ("POST", "/opt-out")] {
        assert_eq!(other.ask(method, &format!("{call}{action}"), Value::Null).status, 404, "{action}");
    }
    own.act(&call, "skip");

    let call = next();
    api.ok("POST", "do-not-call", json!({ "addresses": [number(2)] }));
    let refused = own.ask("POST", &format!("{call}/dial"), Value::Null);
    assert!(refused.status >= 400 && refused.text.contains("do-not-call list"), "{}", refused.text);

    let call = next();
    trunk.answers("+", RINGS);
    own.act(&call, "dial");
    assert!(own.ask("POST", &format!("{call}/dial"), Value::Null).text.contains("already dialled"));
    phone.answers();
    trunk.has_calls(1);
    own.act(&call, "opt-out");
    assert!(api.is_listed(&number(3)));
    let counts = api.until(&campaign, |it| it["counts"]["pending"] == 0)["counts"].take();
    assert_eq!(counts["results"], json!({ "skipped": 1, "do_not_call": 1, "opted_out": 1 }));
    assert_eq!(trunk.calls(), [number(3)]);
}
