//! What holds back a campaign's messages: a run of refusals, a reply that waits, and a STOP that found no leader.

use super::mock::{Mock, callback, site, sms};
use crate::serve::campaigns::Client;
use crate::serve::campaigns::trunk::{accept, agent, idles, number, results, rows, sign_in, start};
use crate::serve::configured::Site;
use serde_json::{Value, json};

fn texts(name: &str) -> Value {
    let rules = json!({ "hours": { "mon-sun": "00:00-24:00" }, "attempts_max": 1 });
    json!({ "name": name, "account": "twilio", "message": { "text": "Hello" }, "rules": rules })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_provider_that_refuses_every_message_uses_up_no_row() {
    let mock = Mock::start(|_, _| (400, json!({ "code": 21408 }))).await;
    let site = site(&mock.account("twilio", 30));
    let node = site.start();
    let api = Client::of(&node);
    let campaign = start(&api, texts("May"), rows(50));
    let held = api.until(&campaign, |it| it["live"]["idle"]["reason"] == "channel_unavailable" && it["counts"]["pending"] == 50);
    assert!(held["live"]["idle"]["detail"].to_string().contains("21408"), "{held}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_run_of_failure_reports_pauses_the_campaign_and_returns_its_rows() {
    let mock = Mock::start(|_, earlier| (201, json!({ "sid": format!("SM{}", earlier.len()) }))).await;
    let site = site(&mock.account("twilio", 30));
    let node = site.start();
    let api = Client::of(&node);
    let campaign = start(&api, texts("May"), rows(12));
    assert_eq!(results(&api, &campaign), ["sent"; 12]);
    let report = |row| {
        let to = &number(row)[1..];
        let url = mock.calls(to)[0].field("StatusCallback");
        let body = format!("MessageSid=R{row}&From=42&To=%2B{to}&MessageStatus=undelivered&ErrorCode=30034");
        callback(&node, "twilio", url.split_once('?').expect("a receipt").1, &body);
    };
    (1..=9).for_each(report);
    assert_eq!(api.get(&campaign)["counts"]["results"], json!({ "failed": 9, "sent": 3 }));
    assert!(api.rows(&campaign)[0]["attempts"][0]["detail"].to_string().contains("30034"));
    (10..=11).for_each(report);
    let held = idles(&api, &campaign, "channel_unavailable");
    assert_eq!([&held["state"], &held["counts"]["results"]], [&json!("paused"), &json!({ "sent": 1 })]);
    assert!(held["live"]["idle"]["detail"].to_string().contains("30034"), "{held}");
    assert!(node.admin_request("GET", "/v1/status", Site::ADMIN, "", "").text.contains("code 30034"));
    api.act(&campaign, "start");
    api.until(&campaign, |it| it["live"]["idle"]["reason"] == "waiting_for_retry");
    assert_eq!(api.act(&campaign, "pause")["live"]["idle"], Value::Null);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn any_reply_holds_its_address_until_an_agent_has_dealt_with_it() {
    let mock = Mock::start(|_, earlier| (201, json!({ "sid": format!("SM{}", earlier.len()) }))).await;
    let site = site(&mock.account("twilio", 30));
    let node = site.start();
    let api = Client::of(&node);
    results(&api, &start(&api, texts("May"), rows(2)));
    sms(&node, &number(1), "Leave me alone");
    node.kill();

    let node = site.start();
    let api = Client::of(&node);
    let june = start(&api, texts("June"), rows(2));
    api.until(&june, |it| it["counts"]["results"]["sent"] == 1);
    idles(&api, &june, "address_busy");
    sign_in(&api);
    let claim = accept(&api);
    assert_eq!([1, 2].map(|row| mock.calls(&number(row)[1..]).len()), [1, 2]);
    agent(&api, json!({ "act": "send", "claim": claim["claim"], "text": "Sorry" }));
    agent(&api, json!({ "act": "end", "claim": claim["claim"] }));
    agent(&api, json!({ "act": "wrap_up", "claim": claim["claim"], "code": "sold" }));
    assert_eq!(results(&api, &june), ["sent", "sent"]);
}

mod nightly {
    use super::super::mock::{SECRET, callback_status};
    use super::*;
    use crate::serve::cluster::stand::Stand;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_stop_without_a_leader_outlives_its_node_and_comes_before_the_next_attempt() {
        let mock = Mock::start(|_, _| (201, json!({ "sid": "SM1" }))).await;
        let mut stand = Stand::with(&mock.account("twilio", 30), &[("provider.secret", SECRET)]);
        let leader = stand.leader();
        let [other, left] = [1, 2].map(|step| (leader + step) % 3);
        let token = std::fs::read_to_string(stand.token_file()).expect("a token");
        let client = |stand: &Stand| Client { address: stand.node(left).address(), token: token.trim().into() };
        client(&stand).until("campaign-options", |it| it["accounts"][0]["name"] == "twilio");
        let mut all = rows(2);
        let due_ms = super::super::mock::now_s() * 1_000 + 8_000;
        all[0]["not_before_ms"] = json!(due_ms);
        all[1]["not_before_ms"] = json!(due_ms);
        let campaign = start(&client(&stand), texts("May"), all);
        stand.kill(leader);
        stand.kill(other);
        let unsigned = format!("MessageSid=2&From=%2B{}&To=42&Body=STOP", &number(2)[1..]);
        let node = stand.node(left);
        std::thread::scope(|scope| {
            scope.spawn(|| node.admin_request("POST", "/v1/callbacks/twilio", "", "application/x-www-form-urlencoded", &unsigned));
            assert_eq!(
                callback_status(node, "twilio", "", &format!("MessageSid=1&From=%2B{}&To=42&Body=Stop", &number(1)[1..])),
                503
            );
        });
        stand.kill(left);
        stand.restart_all();
        assert_eq!(results(&client(&stand), &campaign), ["do_not_call", "sent"]);
        assert!(mock.calls(&number(1)[1..]).is_empty());
    }
}
