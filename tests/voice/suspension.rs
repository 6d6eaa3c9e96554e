//! Calls that are in progress when their tenant is suspended, calls that the node cuts, and text on a line.

use super::phone::Phone;
use super::{Centre, carrier, dial, phones, prompt, site, story};
use crate::serve::talk::soon;
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, until};
use serde_json::json;
use tidegate_channels::client::{ClientError, DeskClient};

const MENU: &str = "[tenant.voice.menu.main]\nprompt = 'menu.wav'\ntimeout_s = 60\nkeys.1.queue = 'billing'\n";

/// A line that takes messages of two seconds. Its prompts are short.
fn with_voicemail(keys: &str, tables: &str) -> Centre {
    let site = site(&format!("voicemail = {{ queue = 'billing', key = '2', length_s = 2 }}\n{keys}"), tables);
    for name in ["voicemail-start", "voicemail-done", "callback-done", "goodbye"] {
        prompt(&site, &format!("prompts/en/{name}"), 0.0, 20);
    }
    Centre::of(site)
}

/// Waits until a conversation's story ends so.
#[track_caller]
fn await_story(centre: &Centre, conversation: &str, end: &[&str]) {
    let end: Vec<String> = end.iter().map(|line| (*line).to_owned()).collect();
    until(&end.join(", "), || story(&centre.items(conversation)).ends_with(&end).then_some(()));
}

#[test]
fn callers_go_from_the_menu_to_a_queue_a_voicemail_and_a_callback_and_new_ones_are_refused() {
    let centre = with_voicemail("dial = ['+1555*']\ncallback_key = '3'", &(carrier(&Phone::new(0.0)) + MENU));
    let (mut writer, first) = (centre.call(), centre.conversation());
    let (mut waiter, second) = (centre.call(), centre.conversation());
    centre.switch("suspend");
    assert_eq!(dial(&centre.node, Phone::new(CALLER), "").1.status(), 480);
    for (caller, conversation, key) in [(&mut writer, &first, "2"), (&mut waiter, &second, "3")] {
        caller.presses("1");
        await_story(&centre, conversation, &["began", "queued"]);
        caller.presses(key);
        caller.is_hung_up_on();
    }
    await_story(&centre, &first, &["began", "voicemail", "queued", "ended voicemail"]);
    await_story(&centre, &second, &["queued", "callback_asked", "ended callback"]);
    centre.is_clean();
    assert_eq!(centre.get("/v1/status")["accounts"][0]["inbound"]["refused_suspended"], 1);
    centre.switch("resume");
    assert_eq!(centre.contacts().iter().filter(|contact| contact["state"] == "waiting").count(), 2);
    let (_, log) = centre.node.terminate();
    assert!(!log.contains("ERROR"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_keeps_their_desk_for_a_recorded_call_and_transfers_it() {
    let (mut agent, mut colleague) = (Phone::new(AGENT), Phone::new(COLLEAGUE));
    let site = site("record = true", &phones(&[agent.uri(), colleague.uri()]));
    prompt(&site, "prompts/en/consent", 0.0, 20);
    let centre = Centre::of(site);
    let mut desk = soon("a desk", DeskClient::sign_in(&centre.node.base(), centre.token(1))).await;
    soon("ready", desk.ready()).await;
    let mut caller = centre.call();
    agent.answers();
    caller.hears(&[AGENT]);
    centre.ready(2);
    let claim = centre.first(1, "claims");
    centre.switch("suspend");

    let lines = |seat| centre.node.admin_request("GET", "/v1/desk/lines", centre.token(seat), "", "").status;
    assert_eq!((lines(1), lines(2)), (200, 403));
    centre.control(1, "hold");
    centre.control(1, "resume");
    let transfer = json!({ "act": "transfer", "claim": claim["claim"], "to": { "seat": 2 } });
    for command in [transfer, json!({ "act": "end", "claim": claim["claim"] }), json!({ "act": "ready" })] {
        centre.post("seats/1/commands", &command).problem(403, "tenant-suspended");
    }
    let leave = format!("conversations/{}/leave", centre.conversation());
    centre.post(&leave, &json!({})).problem(403, "tenant-suspended");

    let id: u64 = claim["claim"].as_str().and_then(|id| id.parse().ok()).expect("a decimal id");
    let end = async {
        // The desk may be dismissed before the answer comes. It stays open unless the call has left it.
        let _either = desk.transfer_to_seat(&format!("{id:x}"), "2").await;
        loop {
            if let Err(end) = desk.next_raw().await {
                break Ok(end);
            }
        }
    };
    let end = soon("the desk's end", end).await;
    assert!(matches!(end, ClientError::Closed { code: 1013, .. }), "{end:?}");
    agent.is_hung_up_on();
    colleague.answers();
    caller.hears(&[COLLEAGUE]);
    caller.hangs_up();
    colleague.is_hung_up_on();
    await_story(&centre, &centre.conversation(), &["recording", "ended served", "ended customer"]);
    centre.is_clean();
}

#[test]
fn a_call_that_was_dialled_is_connected_and_no_other_is_made() {
    let (mut agent, mut customer) = (Phone::new(AGENT), Phone::new(COLLEAGUE));
    let centre = Centre::open("dial = ['+1555*']", &(carrier(&customer) + &phones(&[agent.uri()])));
    centre.act(1, &json!({ "act": "sign_in" }));
    let dial = |id: &str| centre.desk(1, "lines/hotline/calls", &json!({ "id": id, "number": "+15550142" }));
    assert_eq!(dial("first").status, 200);
    agent.answers();
    let invite = customer.rings();
    centre.switch("suspend");
    customer.picks_up(&invite);
    customer.hears(&[AGENT]);
    agent.hangs_up();
    await_story(&centre, &centre.conversation(), &["answered", "ended served", "ended agent"]);
    dial("second").problem(403, "tenant-suspended");
}

#[test]
fn a_caller_in_the_menu_of_a_node_that_dies_has_not_abandoned() {
    let centre = Centre::open("", MENU);
    let (_caller, conversation) = (centre.call(), centre.conversation());
    centre.node.kill();
    // The contact's end, and then the call's.
    await_story(&Centre::of(centre.site), &conversation, &["began", "ended failed", "ended failed"]);
}

#[test]
fn text_on_a_voicemail_is_marked_as_undelivered() {
    let centre = with_voicemail("route.'*'.voicemail = true", "");
    centre.call().is_hung_up_on();
    centre.told("ended voicemail");
    centre.ready(1);
    centre.act(1, &json!({ "act": "accept", "offer": centre.first(1, "offers")["offer"] }));
    centre.act(1, &json!({ "act": "send", "claim": centre.first(1, "claims")["claim"], "text": "Hello" }));
    await_story(&centre, &centre.conversation(), &["from_seat Hello", "undelivered"]);
}
