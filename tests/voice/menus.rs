//! Menus that collect digits, the back end, overflow and callbacks.

use super::path::{CALLBACK, closed};
use super::phone::Phone;
use super::speech::service;
use super::{Centre, MENU, append, carrier, phones, prompt, site};
use crate::serve::configured::Site;
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, SUPERVISOR, frames_with, until};
use axum::http::{HeaderMap, StatusCode};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use hmac::{Hmac, KeyInit, Mac};
use serde_json::{Value, json};
use std::sync::mpsc::{Receiver, sync_channel};

const KEY: &[u8] = b"a signing key of thirty-two bytes";
const PIN: &str = "90817263";
const MAIN: &str = "[tenant.voice.menu.main]\nprompt = 'menu.wav'\n";

/// Gives the line a back end that checks signatures, and answers by the digits named `account`. Returns its requests.
async fn back_end(site: &Site, timeout_s: u8) -> Receiver<Value> {
    let (listener, (asked, requests)) = (tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port"), sync_channel(64));
    let url = format!("http://{}/route", listener.local_addr().expect("bound"));
    append(
        site,
        "tidegate.toml",
        &format!("[tenant.voice.lookup]\nurl = '{url}'\nsigning_key_file = 'key'\ntimeout_s = {timeout_s}\n"),
    );
    std::fs::write(site.path("key"), BASE64_STANDARD.encode(KEY)).expect("written");
    let answer = async move |headers: HeaderMap, body: String| {
        let [id, time, signature] =
            ["id", "timestamp", "signature"].map(|name| headers[format!("webhook-{name}")].to_str().expect("text"));
        let mac = Hmac::<sha2::Sha256>::new_from_slice(KEY).expect("a key").chain_update(format!("{id}.{time}.{body}"));
        assert_eq!(signature, format!("v1,{}", BASE64_STANDARD.encode(mac.finalize().into_bytes())));
        let request: Value = serde_json::from_str(&body).expect("JSON");
        let _unread = asked.try_send(request.clone());
        Ok(axum::Json(match request["digits"]["account"].as_str().unwrap_or_default() {
            "" => json!({ "class": "gold" }),
            "4711" if request["menu"] == "main" => json!({ "menu": "pin" }),
            "4711" => json!({ "queue": "billing", "skills": { "english": 2 }, "attributes": { "echo": PIN, "name": "Wei\nLi" } }),
            "1" => json!({ "queue": "nowhere" }),
            "2" => json!({ "queue": "phone", "skills": { "latin": 1 } }),
            "3" => json!({ "forward": "+19005550100" }),
            "4" => json!({ "queue": "phone", "colour": "red" }),
            "5" => std::future::pending().await,
            "7" => json!({ "say": "You owe nothing.", "hang_up": true }),
            "8" => json!({ "forward": "+15550188" }),
            _ => return Err(StatusCode::INTERNAL_SERVER_ERROR),
        }))
    };
    tokio::spawn(axum::serve(listener, axum::Router::new().route("/route", axum::routing::post(answer))).into_future());
    requests
}

#[tokio::test(flavor = "multi_thread")]
async fn digits_typed_ahead_reach_the_back_end_whose_answer_routes_and_secret_ones_go_nowhere_else() {
    let menus = "collect = { name = 'account', max = 4, then.lookup = true }\n\
                 [tenant.voice.menu.pin]\nprompt = 'menu.wav'\ncollect = { name = 'pin', secret = true, then.lookup = true }";
    let site = site("route.'*'.lookup = true\nrecord = true", &format!("{MAIN}{menus}"));
    prompt(&site, "prompts/en/consent", 0.0, 20);
    let requests = back_end(&site, 10).await;
    let centre = Centre { node: site.serve().env("TIDEGATE_LOG", "debug").start(), site };
    let mut caller = centre.call();
    caller.presses(&format!("4711#{PIN}#"));
    let story = centre.told("queued");
    assert_eq!(story[2..], ["collected account: 4711", "collected pin: ••••", "collected echo: ••••\nname: Wei Li", "queued"]);
    let last = json!({
        "tenant": 1, "line": "hotline", "conversation": centre.conversation(), "from": "+15550123", "to": "15550100",
        "language": "en", "menu": "pin", "digits": { "account": "4711", "pin": PIN },
    });
    assert_eq!(Vec::from_iter(requests.try_iter())[2..], [last]);
    let contact = centre.get("/v1/tenants/1/contacts/1");
    assert_eq!(json!([contact["queue"], contact["class"], contact["skills"]]), json!(["billing", "gold", { "english": 2 }]));
    caller.hangs_up();
    assert!(!centre.told("ended customer").iter().any(|line| line.starts_with("recording")));
    assert!(!centre.node.terminate().1.contains(PIN));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bad_answer_or_none_falls_back() {
    let menu = "collect = { name = 'account', max = 1, then = { lookup = true, queue = 'billing' } }";
    let mut outside = Phone::new(0.0);
    let site = site("dial = ['+1555*']", &format!("{}{MAIN}{menu}", carrier(&outside)));
    let _requests = back_end(&site, 1).await;
    let centre = Centre::of(site);
    let callers = Vec::from_iter((1..=6).map(|_| centre.call()));
    callers.iter().zip(1..).for_each(|(caller, key): (_, u8)| caller.presses(&key.to_string()));
    let waits = |contact: &&Value| contact["state"] == "waiting" && contact["queue"] == "billing";
    until("the fallback", || (centre.contacts().iter().filter(waits).count() == 6).then_some(()));
    assert_eq!(centre.get("/v1/status")["accounts"][0]["inbound"]["lookups_failed"], 6);
    assert!(!outside.has("INVITE"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_back_end_has_a_text_said_or_names_an_outside_number() {
    let ((url, said), mut outside) = (service().await, Phone::new(SUPERVISOR));
    let keys = format!("dial = ['+1555*']\nspeech = {{ url = '{url}', transcribe_calls = false }}");
    let site = site(&keys, &format!("{}{MAIN}collect = {{ name = 'account', then.lookup = true }}", carrier(&outside)));
    let _requests = back_end(&site, 10).await;
    let centre = Centre::of(site);
    let (forwarded, mut informed) = (centre.call(), centre.call());
    informed.presses("7#");
    forwarded.presses("8#");
    assert!(outside.answers().0.starts_with("INVITE sip:+15550188@"));
    forwarded.hears(&[SUPERVISOR]);
    informed.is_hung_up_on();
    assert!(frames_with(&informed.samples(), COLLEAGUE).contains(&true));
    assert_eq!(*said.lock().expect("not poisoned"), ["You owe nothing."]);
}

#[test]
fn a_short_entry_is_asked_for_again_and_a_pause_ends_a_long_enough_one() {
    let menu = "timeout_s = 1\ntries = 2\notherwise.hang_up = true\ncollect = { name = 'order', min = 3 }";
    let site = site("", &format!("{MAIN}{menu}"));
    prompt(&site, "prompts/en/invalid", 0.0, 20);
    let centre = Centre::of(site);
    let mut wrong = centre.call();
    wrong.presses("12#1*");
    wrong.is_hung_up_on();
    assert!(!centre.told("ended menu").iter().any(|line| line.starts_with("collected") || line == "queued"));
    assert_eq!(centre.told("ended menu")[2..], ["ended cancelled", "ended menu"]);
    let caller = centre.call();
    caller.presses("12#");
    caller.hears(&[MENU]);
    caller.presses("007");
    assert_eq!(centre.told("queued")[2..], ["collected order: 007", "queued"]);
}

#[test]
fn a_key_forwards_and_a_caller_who_then_waits_overflows() {
    let mut outside = Phone::new(COLLEAGUE);
    let keys = "dial = ['+1555*']\noverflow = { number = '+15550199', after_s = 1 }";
    let centre = Centre::open(keys, &format!("{}{MAIN}keys.1.forward = '+15550188'", carrier(&outside)));
    let mut caller = centre.call();
    caller.presses("1");
    for number in ["+15550188", "+15550199"] {
        let invite = outside.rings();
        assert!(invite.0.starts_with(&format!("INVITE sip:{number}@")), "{}", invite.0);
        outside.reply(&invite, "486 Busy Here", "");
    }
    let invite = outside.rings();
    assert_eq!(centre.contacts()[0]["state"], "waiting");
    outside.picks_up(&invite);
    caller.hears(&[COLLEAGUE]);
    outside.hears(&[CALLER]);
    centre.told("ended cancelled");
    outside.hangs_up();
    caller.is_hung_up_on();
    centre.is_clean();
}

#[test]
fn a_queue_that_is_closed_or_gives_up_overflows_once() {
    let gives_up = "[[queue]]\nname = 'office'\ngives_up_after = '1s'\n".to_owned();
    for (when, policy, cause) in [("closed", closed("closed = 'refuse'"), "closed"), ("refused", gives_up, "busy")] {
        let mut outside = Phone::new(COLLEAGUE);
        let keys = format!("route.'*'.queue = 'office'\ndial = ['+1555*']\noverflow = {{ number = '+15550199', {when} = true }}");
        let site = site(&keys, &carrier(&outside));
        append(&site, "policy.toml", &policy);
        [cause, "goodbye"].iter().for_each(|name| prompt(&site, &format!("prompts/en/{name}"), 0.0, 20));
        let centre = Centre::of(site);
        let (mut unlucky, invite) = (centre.call(), outside.rings());
        outside.reply(&invite, "486 Busy Here", "");
        unlucky.is_hung_up_on();
        centre.told(&format!("ended {cause}"));
        let caller = centre.call();
        outside.answers();
        caller.hears(&[COLLEAGUE]);
    }
}

#[test]
fn a_number_has_one_callback_and_its_caller_is_told() {
    let site = site(CALLBACK, &carrier(&Phone::new(0.0)));
    let centre = Centre::of(site);
    let first = centre.call();
    first.presses("1");
    centre.told("ended callback");
    centre.node.kill();
    prompt(&centre.site, "prompts/en/callback-exists", 1_900.0, 1_000);
    let centre = Centre::of(centre.site);
    let second = centre.call();
    second.presses("1");
    second.hears(&[1_900.0]);
    assert_eq!(centre.contacts()[1]["state"], "waiting");
    // Nor does a crash make a second one.
    centre.node.kill();
    let centre = Centre::of(centre.site);
    assert!(!centre.told("ended failed").contains(&"callback_asked".to_owned()));
    assert_eq!(centre.contacts().len(), 1);
}

#[test]
fn the_callback_key_works_soon_after_an_entry_of_full_length() {
    let tables = format!("{}{MAIN}collect = {{ name = 'account', max = 2 }}", carrier(&Phone::new(0.0)));
    let centre = Centre::open(CALLBACK, &tables);
    let caller = centre.call();
    caller.presses("47");
    centre.told("queued");
    // The caller's pause is the input: longer than between digits, and shorter than the wait for an end key.
    let heard = caller.samples().len();
    until("a second of audio", || (caller.samples().len() >= heard + 8_000).then_some(()));
    caller.presses("1");
    centre.told("callback_asked");
}

#[test]
fn a_task_rings_no_phone() {
    let (mut idle, mut other) = (Phone::new(AGENT), Phone::new(COLLEAGUE));
    let centre = Centre::open(CALLBACK, &(carrier(&Phone::new(0.0)) + &phones(&[idle.uri(), other.uri()])));
    centre.ready(1);
    let created = centre.post("contacts", &json!({ "account": 50, "queue": "phone" }));
    assert!(created.status < 300, "{}", created.text);
    let offer = centre.first(1, "offers");
    // Phones ring for a later callback by the same sweep.
    let mut caller = centre.call();
    caller.presses("1");
    caller.is_hung_up_on();
    centre.ready(2);
    other.rings();
    assert!(!idle.has("INVITE"));
    assert_eq!(centre.first(1, "offers")["offer"], offer["offer"]);
}
