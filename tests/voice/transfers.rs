//! Transfers to outside numbers, from the desk and by REFER, and calls that agents dial on their phones.

use super::phone::{Phone, Sip};
use super::{Centre, append, carrier, phones, site};
use crate::support::node::Answer;
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, SUPERVISOR, frames_with, until};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

const NUMBER: &str = "+15550177";
const OUTSIDE: f32 = SUPERVISOR;
const PASSWORD: &str = "a long enough password";

/// A call that seat 1 has answered on a registered phone. Seat 2 has the extension 202.
struct Scene {
    centre: Centre,
    caller: Phone,
    agent: Phone,
    colleague: Phone,
    outside: Phone,
}

impl Scene {
    /// Before the call.
    fn idle(keys: &str, trunk_keys: &str) -> Self {
        let [caller, mut agent, colleague, outside] = [CALLER, AGENT, COLLEAGUE, OUTSIDE].map(Phone::new);
        let keys = format!("dial = ['+1555*', '+4420*']\nextensions.700 = 'billing'\n{keys}");
        let site = site(&keys, &format!("{}{trunk_keys}\n", carrier(&outside)));
        let fixed = phones(&[colleague.uri().replace("phone@", "202@")]).replace("seat = 1", "seat = 2");
        append(
            &site,
            "tidegate.toml",
            &format!("{fixed}[[tenant.voice.phone]]\nseat = 1\nusername = '201'\npassword_file = 'phone'\n"),
        );
        std::fs::write(site.path("phone"), PASSWORD).expect("written");
        let centre = Centre::of(site);
        let proof = log_in(&centre, &mut agent, "REGISTER", "201");
        assert_eq!(agent.ask("REGISTER", &proof, "").status(), 200);
        Self { centre, caller, agent, colleague, outside }
    }

    fn new(keys: &str, trunk_keys: &str) -> Self {
        let mut scene = Self::idle(keys, trunk_keys);
        scene.centre.ready(1);
        scene.caller = scene.centre.call();
        scene.agent.answers();
        scene.caller.hears(&[AGENT]);
        scene
    }
}

/// Has a request of extension 201 challenged, and returns the header that proves its login.
fn log_in(centre: &Centre, phone: &mut Phone, method: &str, user: &str) -> String {
    phone.peer = centre.node.line["sip"].as_str().and_then(|address| address.parse().ok()).expect("a SIP listener");
    (phone.local, phone.remote) = ("<sip:201@shop.example>;tag=own".to_owned(), format!("<sip:{user}@shop.example>"));
    let challenge = phone.ask(method, "", "");
    let (nonce, uri) =
        (challenge.header("WWW-Authenticate").split('"').nth(3).expect("a nonce"), format!("sip:{user}@shop.example"));
    let hash = |text: String| Sha256::digest(text).iter().flat_map(|byte| [format!("{byte:02x}")]).collect::<String>();
    let response = hash(format!("{}:{nonce}:{}", hash(format!("201:tidegate:{PASSWORD}")), hash(format!("{method}:{uri}"))));
    format!(
        "Authorization: Digest username=\"201\", realm=\"tidegate\", nonce=\"{nonce}\", uri=\"{uri}\", \
             algorithm=SHA-256, response=\"{response}\"\r\n"
    )
}

/// A call that extension 201 dials.
fn dials(centre: &Centre, user: &str) -> Phone {
    let mut phone = Phone::new(AGENT);
    let proof = log_in(centre, &mut phone, "INVITE", user);
    phone.number += 1;
    phone.send(&phone.text("INVITE", &proof, &phone.sdp("sendrecv")));
    phone
}

#[track_caller]
fn is_answered(phone: &mut Phone) {
    let response = phone.expect("SIP/2.0 200");
    phone.remote = response.header("To").to_owned();
    phone.send(&phone.text("ACK", "", ""));
    phone.audio.send_to(&response.0);
}

fn ask(centre: &Centre, action: &str, number: &str) -> Answer {
    centre.desk(1, &format!("calls/{}", centre.conversation()), &json!({ "action": action, "number": number }))
}

#[track_caller]
fn refuses(phone: &mut Phone, status: &str) {
    let invite = phone.expect("INVITE");
    phone.reply(&invite, status, "");
    phone.expect("ACK");
}

#[track_caller]
pub(crate) fn refer(phone: &mut Phone, user: &str, replaced: Option<&Phone>) -> u16 {
    let tag = |address: &str| address.split("tag=").nth(1).expect("a tag").to_owned();
    let replaces = replaced.map_or_else(String::new, |call| {
        format!("?Replaces={}%3Bto-tag%3D{}%3Bfrom-tag%3D{}", call.call_id.replace('@', "%40"), tag(&call.remote), tag(&call.local))
    });
    phone.ask("REFER", &format!("Refer-To: <sip:{user}@shop.example{replaces}>\r\n"), "").status()
}

/// The status in the last NOTIFY of a transfer.
#[track_caller]
pub(crate) fn result(phone: &mut Phone) -> u16 {
    loop {
        let notify = phone.expect("NOTIFY");
        phone.reply(&notify, "200 OK", "");
        if notify.header("Subscription-State").starts_with("terminated") {
            return Sip(notify.0.split_once("\r\n\r\n").expect("a body").1.to_owned()).status();
        }
    }
}

/// The direction and the cause of each call record, sorted.
#[track_caller]
fn records(centre: &Centre, count: usize) -> Vec<String> {
    let all =
        until("call records", || centre.get("/v1/tenants/1/calls")["calls"].as_array().filter(|all| all.len() >= count).cloned());
    let short = |call: &Value| ["direction", "cause"].map(|key| call[key].as_str().expect("a word")).join(" ");
    let mut all: Vec<_> = all.iter().map(short).collect();
    all.sort();
    all
}

#[test]
fn a_blind_transfer_returns_the_caller_when_it_fails_and_frees_the_agent_when_it_works() {
    let Scene { centre, caller: mut first, mut agent, mut outside, .. } = Scene::new("record = true", "");
    for number in ["+19005550177", "+1 555 0100", "+1555\r\nX: y"] {
        ask(&centre, "transfer_outside", number).problem(403, "refused-by-rule");
    }
    assert_eq!(ask(&centre, "transfer_outside", "+1 555 0177").json()["outside"]["number"], NUMBER);
    ask(&centre, "consult_outside", NUMBER).problem(409, "already-open");
    first.hears_music();
    refuses(&mut outside, "486 Busy Here");
    first.hears(&[AGENT]);
    centre.told("outside_ended busy");
    assert_eq!(ask(&centre, "transfer_outside", NUMBER).status, 200);
    assert!(outside.answers().0.starts_with("INVITE sip:+15550177@"));
    agent.is_hung_up_on();
    let story = centre.told("ended served");
    assert!(story.ends_with(&["recording", "forwarded +15550177", "ended served"].map(str::to_owned)), "{story:?}");
    let second = centre.call();
    agent.answers();
    second.hears(&[AGENT]);
    first.hears(&[OUTSIDE]);
    outside.hears(&[CALLER]);
    first.presses("42");
    until("two keys", || (outside.keys() == [4, 2]).then_some(()));
    outside.hangs_up();
    first.is_hung_up_on();
    assert_eq!(records(&centre, 3), ["inbound outside", "transfer busy", "transfer outside"]);
}

#[test]
fn an_outside_consultation_is_cancelled_swapped_merged_and_completed_and_has_a_time_limit() {
    let Scene { centre, mut caller, mut agent, mut outside, .. } = Scene::new("forward_s = 1", "");
    ask(&centre, "consult_outside", NUMBER);
    outside.answers();
    agent.hears(&[OUTSIDE]);
    centre.control(1, "cancel_outside");
    outside.is_hung_up_on();
    agent.hears(&[CALLER]);
    assert_eq!(records(&centre, 1), ["transfer agent"]);
    ask(&centre, "consult_outside", NUMBER);
    outside.answers();
    outside.hears(&[AGENT]);
    caller.hears_music();
    agent.presses("7");
    until("a key", || (outside.keys() == [7]).then_some(()));
    centre.control(1, "swap");
    outside.hears_music();
    agent.hears(&[CALLER]);
    centre.control(1, "swap");
    agent.hears(&[OUTSIDE]);
    assert!(!frames_with(&caller.samples(), OUTSIDE).contains(&true) && !frames_with(&outside.samples(), CALLER).contains(&true));
    centre.control(1, "merge");
    caller.hears(&[AGENT, OUTSIDE]);
    outside.hears(&[AGENT, CALLER]);
    caller.presses("5");
    until("the customer's key", || (outside.keys() == [7, 5]).then_some(()));
    centre.control(1, "transfer");
    [&mut agent, &mut caller, &mut outside].into_iter().for_each(Phone::is_hung_up_on);
    assert!(centre.told("ended time_limit").contains(&"ended served".to_owned()));
    centre.is_clean();
}

#[test]
fn a_phone_that_hangs_up_on_its_blind_transfer_rings_again_if_that_fails() {
    let Scene { centre, mut caller, mut agent, mut outside, .. } = Scene::new("", "");
    assert_eq!((refer(&mut agent, "+19005550177", None), refer(&mut caller, NUMBER, None)), (403, 403));
    assert_eq!(refer(&mut agent, NUMBER, None), 202);
    refuses(&mut outside, "404 Not Found");
    assert_eq!(result(&mut agent), 404);
    assert_eq!(refer(&mut agent, NUMBER, None), 202);
    agent.hangs_up();
    caller.hears_music();
    refuses(&mut outside, "486 Busy Here");
    agent.answers();
    caller.hears(&[AGENT]);
    agent.skipped.clear();
    assert_eq!(refer(&mut agent, NUMBER, None), 202);
    outside.answers();
    assert_eq!(result(&mut agent), 200);
    agent.is_hung_up_on();
    caller.hears(&[OUTSIDE]);
    caller.hangs_up();
    outside.is_hung_up_on();
    centre.is_clean();
}

#[test]
fn a_phone_transfers_to_a_colleague_and_to_a_queue() {
    let Scene { centre, caller, mut agent, mut colleague, .. } = Scene::new("", "");
    assert_eq!(refer(&mut agent, "202", None), 480, "the colleague is signed out");
    centre.ready(2);
    centre.act(2, &json!({ "act": "pause", "reason": "break" }));
    assert_eq!(refer(&mut agent, "202", None), 480, "the colleague is paused");
    centre.ready(2);
    assert_eq!(refer(&mut agent, "201", None), 403, "its own extension");
    assert_eq!((refer(&mut agent, "202", None), result(&mut agent)), (202, 200));
    agent.is_hung_up_on();
    colleague.answers();
    caller.hears(&[COLLEAGUE]);
    assert_eq!((refer(&mut colleague, "700", None), result(&mut colleague)), (202, 200));
    caller.hears_music();
    assert_eq!(centre.contacts()[0]["queue"], "billing");
}

#[test]
fn an_outside_legs_record_names_the_agent_who_dialled_it() {
    let Scene { centre, mut caller, mut agent, mut colleague, mut outside } = Scene::new("", "");
    ask(&centre, "consult_outside", NUMBER);
    refuses(&mut outside, "486 Busy Here");
    centre.told("outside_ended busy");
    centre.ready(2);
    assert_eq!((refer(&mut agent, "202", None), result(&mut agent)), (202, 200));
    colleague.answers();
    caller.hears(&[COLLEAGUE]);
    caller.hangs_up();
    let agent_of = |direction: &str| centre.get(&format!("/v1/tenants/1/calls?direction={direction}"))["calls"][0]["agent"].clone();
    until("the caller's record", || (agent_of("inbound") == "2").then_some(()));
    assert_eq!(agent_of("transfer"), "1");
}

#[test]
fn a_phone_cannot_transfer_to_a_colleague_who_is_on_a_call() {
    let Scene { centre, caller, mut agent, mut colleague, .. } = Scene::new("", "");
    centre.ready(2);
    let other = centre.call();
    colleague.answers();
    other.hears(&[COLLEAGUE]);
    assert_eq!(refer(&mut agent, "202", None), 486);
    caller.hears(&[AGENT]);
}

#[test]
fn a_transfer_does_not_wait_for_a_busy_colleague() {
    let Scene { centre, caller, mut agent, mut colleague, .. } = Scene::new("", "");
    centre.ready(2);
    assert_eq!((refer(&mut agent, "202", None), result(&mut agent)), (202, 200));
    agent.is_hung_up_on();
    refuses(&mut colleague, "486 Busy Here");
    agent.answers();
    caller.hears(&[AGENT]);
    assert_eq!(centre.seat(2)["presence"], "ready", "a decline, which ends the reservation");
    assert!(!colleague.has("INVITE"), "the busy phone rang again");
}

#[test]
fn a_phone_consults_on_a_second_call_and_joins_the_two() {
    for (user, hertz) in [(NUMBER, OUTSIDE), ("202", COLLEAGUE)] {
        let Scene { centre, mut caller, mut agent, colleague, outside } = Scene::new("", "");
        let mut target = if user == NUMBER { outside } else { colleague };
        centre.ready(2);
        agent.invite("", "sendonly");
        let mut consult = || {
            let mut second = dials(&centre, user);
            target.answers();
            is_answered(&mut second);
            second.hears(&[hertz]);
            second
        };
        consult().hangs_up();
        caller.hears_music();
        let mut second = consult();
        target.is_hung_up_on();
        target.hears(&[AGENT]);
        assert_eq!((refer(&mut agent, user, Some(&second)), result(&mut agent)), (202, 200));
        [&mut agent, &mut second].into_iter().for_each(Phone::is_hung_up_on);
        caller.hears(&[hertz]);
        target.hears(&[CALLER]);
        caller.hangs_up();
        target.is_hung_up_on();
        centre.told("ended served");
        centre.is_clean();
    }
}

#[test]
fn a_trunk_that_takes_refer_is_asked_first_and_a_refusal_falls_back_to_dialling() {
    let Scene { centre, mut caller, mut agent, mut outside, .. } = Scene::new("", "send_refer = true\ndomain = 'ims.test'");
    ask(&centre, "transfer_outside", NUMBER);
    let request = caller.expect("REFER");
    assert!(request.header("Refer-To").starts_with("<sip:+15550177@ims.test>"), "{}", request.0);
    caller.reply(&request, "405 Method Not Allowed", "");
    refuses(&mut outside, "486 Busy Here");
    for status in ["486 Busy Here", "200 OK"] {
        caller.hears(&[AGENT]);
        ask(&centre, "transfer_outside", NUMBER);
        let request = caller.expect("REFER");
        caller.reply(&request, "202 Accepted", "");
        let head = "Event: refer\r\nSubscription-State: terminated\r\nContent-Type: message/sipfrag\r\n";
        assert_eq!(caller.ask("NOTIFY", head, &format!("SIP/2.0 {status}\r\n")).status(), 200);
    }
    [&mut agent, &mut caller].into_iter().for_each(Phone::is_hung_up_on);
    assert!(centre.told("ended forwarded").contains(&"ended served".to_owned()) && !outside.has("INVITE"));
    assert_eq!(records(&centre, 4), ["inbound forwarded", "transfer busy", "transfer busy", "transfer forwarded"]);
    for call in centre.get("/v1/tenants/1/calls")["calls"].as_array().expect("a list") {
        let status = if call["cause"] == "busy" { 486 } else { 200 };
        assert!(call["trunk"].is_string() && call["sip_status"] == status, "{call}");
    }
    centre.is_clean();
}

#[test]
fn a_trunk_that_hangs_up_before_the_result_of_a_refer_leaves_the_transfer_unconfirmed() {
    let Scene { centre, mut caller, mut agent, .. } = Scene::new("", "send_refer = true");
    assert_eq!(ask(&centre, "transfer_outside", NUMBER).status, 200);
    let request = caller.expect("REFER");
    caller.reply(&request, "202 Accepted", "");
    caller.hangs_up();
    agent.is_hung_up_on();
    let story = centre.told("ended unconfirmed");
    assert!(story.contains(&"ended served".to_owned()) && !story.iter().any(|line| line.contains("forwarded")), "{story:?}");
    assert_eq!(records(&centre, 2), ["inbound unconfirmed", "transfer unconfirmed"]);
    centre.is_clean();
}

#[test]
fn a_trunk_that_may_refer_puts_another_number_in_the_callers_place() {
    let Scene { centre, mut caller, mut agent, mut outside, .. } = Scene::new("country = 'GB'", "accept_refer = true");
    assert_eq!((refer(&mut caller, "+19005550177", None), refer(&mut caller, "02070000001", None)), (403, 202));
    assert!(outside.answers().0.starts_with("INVITE sip:+442070000001@"));
    assert_eq!(result(&mut caller), 200);
    caller.is_hung_up_on();
    agent.hears(&[OUTSIDE]);
    outside.hears(&[AGENT]);
    outside.hangs_up();
    agent.is_hung_up_on();
    centre.told("ended served");
    assert_eq!(records(&centre, 2), ["inbound forwarded", "transfer customer"]);
    centre.is_clean();
}

#[test]
fn a_phone_dials_without_a_desk_and_is_told_why_a_call_fails() {
    let Scene { centre, mut outside, .. } = Scene::idle("", "");
    dials(&centre, "+19005550177").expect("SIP/2.0 403");
    let mut phone = dials(&centre, NUMBER);
    refuses(&mut outside, "486 Busy Here");
    phone.expect("SIP/2.0 486");
    centre.told("ended not_connected");
    let mut phone = dials(&centre, NUMBER);
    outside.answers();
    is_answered(&mut phone);
    phone.hears(&[OUTSIDE]);
    outside.hears(&[AGENT]);
    phone.hangs_up();
    outside.is_hung_up_on();
    assert_eq!(records(&centre, 2), ["outbound agent", "outbound busy"]);
    assert_ne!(centre.seat(1)["presence"], "ready");
}

#[test]
fn an_agent_who_accepts_first_cancels_the_overflow_and_a_call_that_came_back_is_not_forwarded() {
    let Scene { centre, mut agent, mut outside, .. } = Scene::idle("overflow = { number = '+15550177', after_s = 1 }", "");
    let mut looped = Phone::new(COLLEAGUE);
    "<sip:+15550100@carrier.example>;tag=loop".clone_into(&mut looped.local);
    let mut looped = centre.call_from(looped);
    looped.hears_music();
    let caller = centre.call();
    centre.told("outside_dialled +15550177");
    outside.rings();
    looped.hangs_up();
    until("one waiting caller", || (centre.contacts().len() == 1).then_some(()));
    centre.ready(1);
    agent.answers();
    outside.expect("CANCEL");
    caller.hears(&[AGENT]);
    assert_eq!(records(&centre, 2), ["inbound customer", "transfer cancelled"]);
    assert!(!outside.has("INVITE"));
}
