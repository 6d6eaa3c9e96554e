//! A campaign's calls, as the customer, the agent and the carrier see them. Each prompt that matters is a tone of its own.

mod standby;

use super::phone::{Phone, Sip};
use super::speech::{says, service};
use super::{Centre, append, carrier, phones, prompt, site};
use crate::serve::configured::Site;
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, SUPERVISOR, frames_with, tone, until};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

const NAME: f32 = 1_300.0;
const MESSAGE: f32 = 1_500.0;
const DIGIT: f32 = 1_900.0;
const IS_AI: f32 = 2_300.0;
const CONFIRMED: f32 = 2_700.0;
const NOTICE: f32 = 3_100.0;
const SURVEY: &str = "title = 'Survey'\nquestion = [{ id = 'solved', type = 'yes_no', ask = 'Solved?' }, \
                      { id = 'score', type = 'number', min = 1, max = 5, ask = 'Score?' }]\n\
                      [[rule]]\nself_service = true\nsay = 'Thanks.'\n";

fn number(row: usize) -> String {
    format!("+1212555{:04}", 100 + row)
}

fn dialling_site(keys: &str, tables: &str) -> Site {
    let site =
        site(&format!("dial = ['+1*']\ncountry = 'US'\nrecordings = {{ name = 'name.wav', bill = 'bill.wav' }}\n{keys}"), tables);
    for name in ["call-from", "no-agent", "call-us", "person-offer", "opt-out-offer", "consent", "goodbye", "0", "9"] {
        prompt(&site, &format!("prompts/en/{name}"), 0.0, 20);
    }
    for (name, hertz) in [("7", DIGIT), ("ai-call", IS_AI), ("opt-out-done", CONFIRMED)] {
        prompt(&site, &format!("prompts/en/{name}"), hertz, 200);
    }
    prompt(&site, "name", NAME, 200);
    prompt(&site, "bill", MESSAGE, 200);
    site
}

/// The centre, its carrier, and the phone of seat 1, who is ready.
fn centre(keys: &str) -> (Centre, Phone, Phone) {
    let (customer, agent) = (Phone::new(0.0), Phone::new(AGENT));
    let centre = Centre::of(dialling_site(keys, &(carrier(&customer) + &phones(&[agent.uri()]))));
    centre.ready(1);
    (centre, customer, agent)
}

/// A running AI campaign, and what its speech service was asked to say.
async fn survey(wrong_path: &str) -> (Centre, Phone, Phone, Arc<Mutex<Vec<String>>>) {
    survey_of(SURVEY, "connect", wrong_path).await
}

async fn survey_of(form: &str, on_machine: &str, wrong_path: &str) -> (Centre, Phone, Phone, Arc<Mutex<Vec<String>>>) {
    let ((url, said), customer, agent) = (service().await, Phone::new(0.0), Phone::new(AGENT));
    let speech = format!("[tenant.voice.speech]\nurl = '{url}{wrong_path}'\nkey_file = 'speech.key'\ntimeout_s = 60\n");
    let site = dialling_site("record = true", &(speech + &carrier(&customer) + &phones(&[agent.uri()])));
    std::fs::write(site.path("speech.key"), "a-key").expect("written");
    std::fs::write(site.path("survey.toml"), form).expect("written");
    append(&site, "tidegate.toml", "[[tenant.form]]\nname = 'survey'\nfile = 'survey.toml'\n");
    let centre = Centre::of(site);
    centre.ready(1);
    centre.run_campaign("ai", json!({ "form": "survey", "on_machine": on_machine }), 1);
    (centre, customer, agent, said)
}

fn has_heard(phone: &Phone, hertz: f32) -> bool {
    frames_with(&phone.samples(), hertz).windows(4).any(|frames| frames == [true; 4])
}

#[track_caller]
fn is_played(phone: &Phone, hertz: f32) {
    until(&format!("the tone {hertz}"), || has_heard(phone, hertz).then_some(()));
}

/// Waits until a question has begun: the service was asked for it, and its voice has come back after a pause.
#[track_caller]
fn is_asked(phone: &Phone, said: &Mutex<Vec<String>>, question: &str) {
    until(question, || said.lock().expect("not poisoned").iter().any(|text| text.contains(question)).then_some(()));
    until("its voice", || {
        frames_with(&phone.samples(), COLLEAGUE).windows(25).any(|frames| !frames[..10].contains(&true) && frames[24]).then_some(())
    });
    phone.audio.wire().heard.clear();
}

fn row_of(invite: &Sip) -> usize {
    (1..100).find(|row| invite.header("To").contains(&number(*row))).expect("a row's number")
}

impl Centre {
    #[track_caller]
    fn run_campaign(&self, mode: &str, mut call: Value, rows: usize) {
        (call["caller"], call["number"]) = (json!({ "recording": "name" }), json!("7"));
        let rules = json!({ "hours": { "mon-sun": "00:00-24:00" }, "attempts_max": 1, "ring_s": 15 });
        let settings = json!({ "name": "May", "account": "hotline", "queue": "phone", "mode": mode, "call": call, "rules": rules });
        let rows: Vec<_> = (1..=rows).map(|row| json!({ "addresses": [number(row)], "attributes": { "name": "Wei" } })).collect();
        for (path, body) in
            [("campaigns", settings), ("campaigns/1/rows", json!({ "rows": rows })), ("campaigns/1/start", json!({}))]
        {
            let answer = self.post(path, &body);
            assert!(answer.status < 300, "{path}: {}", answer.text);
        }
    }

    /// Waits for a row's only attempt.
    #[track_caller]
    fn has_result(&self, row: usize, result: &str) -> Value {
        let path = format!("/v1/tenants/1/campaigns/1/rows/{row}");
        let row = until(result, || Some(self.get(&path)).filter(|row| row["attempts"][0]["result"].is_string()));
        assert!(row["attempts"][0]["result"] == result && row["attempts"][1].is_null(), "not {result}: {row}");
        row
    }

    fn has_listed(&self, row: usize) -> bool {
        self.post("do-not-call/check", &json!({ "address": number(row) })).json()["listed"] == true
    }

    /// Waits until the reports have so many outbound calls.
    fn connect_rate(&self, dialled: u64) -> Value {
        let total = || self.get("/v1/tenants/1/reports/queues?from=2020-01-01&to=2099-12-31")["total"].take();
        until("the stored calls", || Some(total()).filter(|total| total["dialled"] == dialled))["connect_rate"].take()
    }

    fn last_record(&self) -> Value {
        until("a call record", || self.get("/v1/tenants/1/calls")["calls"].get(0).cloned())
    }
}

#[test]
fn a_person_is_connected_without_accept_and_early_media_is_no_answer() {
    let (centre, mut customer, mut agent) = centre("record = true");
    centre.run_campaign("progressive", json!({}), 1);
    assert!(agent.answers().header("Call-Info").ends_with(";answer-after=0"));
    let invite = customer.expect("INVITE");
    customer.reply(&invite, "183 Session Progress", &customer.sdp("sendrecv"));
    customer.audio.send_to(&invite.0);
    says(&customer, CALLER);
    until("more than a greeting and a pause", || (customer.samples().len() > 10_000).then_some(()));
    assert!(!has_heard(&agent, CALLER) && !has_heard(&customer, AGENT) && !invite.0.contains("answer-after"));
    customer.picks_up(&invite);
    says(&customer, CALLER);
    centre.first(1, "claims");
    customer.audio.wire().hertz = CALLER;
    customer.hears(&[AGENT]);
    agent.hears(&[CALLER]);
    centre.control(1, "hold");
    customer.hears_music();
    centre.control(1, "resume");
    customer.hangs_up();
    agent.is_hung_up_on();
    assert_eq!(centre.has_result(1, "connected")["attempts"][0]["agent"], 1);
    assert!(centre.told("ended customer").iter().any(|line| line == "recording_started"));
    let record = centre.last_record();
    assert!(record["direction"] == "outbound" && record["to"] == number(1) && record["hold_ms"].as_u64() > Some(0), "{record}");
    centre.is_clean();
}

#[test]
fn the_agent_is_heard_beside_the_announcement_and_nothing_is_recorded_before_its_end() {
    let [mut customer, mut agent] = [CALLER, AGENT].map(Phone::new);
    let site = dialling_site("record = true", &(carrier(&customer) + &phones(&[agent.uri()])));
    prompt(&site, "prompts/en/consent", NOTICE, 120_000);
    let centre = Centre::of(site);
    centre.ready(1);
    centre.run_campaign("progressive", json!({ "on_machine": "connect" }), 1);
    agent.answers();
    customer.answers();
    customer.hears(&[AGENT, NOTICE]);
    agent.hears(&[CALLER, NOTICE]);
    agent.hangs_up();
    customer.is_hung_up_on();
    centre.has_result(1, "connected");
    assert!(!centre.told("ended agent").iter().any(|line| line.starts_with("recording")));
    assert!(centre.last_record()["talk_ms"].as_u64() > Some(0));
    assert_eq!(centre.seat(1)["presence"], "ready");
}

#[test]
fn a_call_stops_ringing_when_the_last_agent_pauses() {
    let (centre, mut customer, mut agent) = centre("");
    centre.run_campaign("predictive", json!({}), 1);
    agent.answers();
    customer.rings();
    centre.act(1, &json!({ "act": "pause", "reason": "break" }));
    customer.expect("CANCEL");
    centre.has_result(1, "no_answer");
    assert_eq!(centre.last_record()["cause"], "agent");
}

#[test]
fn a_mailbox_that_starts_late_gets_the_message_after_its_greeting() {
    let (centre, mut customer, _agent) = centre("");
    customer.audio.wire().speech = [tone(0.0, 0..9_600), tone(CALLER, 0..24_000)].concat();
    centre.run_campaign("message", json!({ "message": { "recording": "bill" }, "on_machine": "leave_message" }), 1);
    customer.answers();
    centre.has_result(1, "message_left");
    until("the greeting's end", || customer.audio.wire().speech.is_empty().then_some(()));
    customer.audio.wire().heard.clear();
    customer.is_hung_up_on();
    assert!([NAME, MESSAGE].iter().all(|hertz| has_heard(&customer, *hertz)));
}

#[test]
fn an_abandoned_call_hears_who_called_and_can_opt_out_also_of_manual_calls() {
    let (centre, mut customer, _agent) = centre("");
    // Nothing connects the softphone of seat 2.
    centre.act(1, &json!({ "act": "pause", "reason": "break" }));
    centre.ready(2);
    centre.run_campaign("progressive", json!({ "on_machine": "connect" }), 1);
    customer.answers();
    is_played(&customer, NAME);
    is_played(&customer, DIGIT);
    customer.presses("9");
    is_played(&customer, CONFIRMED);
    assert!(centre.has_listed(1));
    customer.is_hung_up_on();
    centre.has_result(1, "abandoned");
    assert_eq!(centre.connect_rate(1), Value::Null);
    let seat = centre.seat(2);
    assert!(seat["presence"] == "not_responding" && seat["claims"] == json!([]), "{seat}");
    let refused = centre.desk(1, "lines/hotline/calls", &json!({ "id": "a", "number": "(212) 555-0101" }));
    assert!(refused.status >= 400 && refused.text.contains("do-not-call"), "{}", refused.text);
    assert_eq!(centre.desk(1, "lines/hotline/calls", &json!({ "id": "b", "number": number(2) })).status, 200);
}

#[test]
fn a_number_is_not_dialled_while_it_is_on_a_call() {
    let (centre, mut customer, mut agent) = centre("");
    assert_eq!(centre.desk(1, "lines/hotline/calls", &json!({ "id": "a", "number": "(212) 555-0101" })).status, 200);
    agent.answers();
    customer.answers();
    customer.hears(&[AGENT]);
    centre.run_campaign("message", json!({ "message": { "recording": "bill" } }), 2);
    let invite = customer.expect("INVITE");
    assert_eq!(row_of(&invite), 2);
    customer.reply(&invite, "486 Busy", "");
    until("the reason", || (centre.get("/v1/tenants/1/campaigns/1")["live"]["idle"]["reason"] == "address_busy").then_some(()));
    assert!(!customer.has("INVITE"));
    customer.hangs_up();
    let invite = customer.expect("INVITE");
    customer.reply(&invite, "486 Busy", "");
    centre.has_result(1, "busy");
}

#[test]
fn a_machine_is_hung_up_on_and_never_reaches_an_agent() {
    let (centre, mut customer, mut agent) = centre("");
    customer.audio.wire().hertz = CALLER;
    centre.run_campaign("progressive", json!({}), 1);
    agent.answers();
    customer.answers();
    customer.is_hung_up_on();
    centre.has_result(1, "machine");
    assert!(!has_heard(&agent, CALLER) && !has_heard(&customer, AGENT) && centre.contacts().is_empty());
}

#[test]
fn the_status_is_the_result_and_only_a_call_that_cannot_have_rung_fails_over() {
    let (mut first, mut second) = (Phone::new(0.0), Phone::new(0.0));
    let trunks =
        format!("{}options_s = 0\ntimeout_s = 32\ncalls_per_second = 5\n{}options_s = 0\n", carrier(&first), carrier(&second));
    let centre = Centre::of(dialling_site("", &trunks));
    let cases = [
        ("100", "503", "busy"),
        ("183", "503", "failed"),
        ("180", "486", "busy"),
        ("100", "504", "failed"),
        ("100", "408", "no_answer"),
        ("100", "404", "invalid"),
        ("180", "603", "rejected"),
    ];
    let began = Instant::now();
    centre.run_campaign("message", json!({ "message": { "recording": "bill" } }), cases.len());
    for _ in cases {
        let invite = first.expect("INVITE");
        let (provisional, last, _) = cases[row_of(&invite) - 1];
        first.reply(&invite, &format!("{provisional} Wait"), "");
        first.reply(&invite, &format!("{last} No"), "");
    }
    assert!(began.elapsed() >= Duration::from_millis(1_200), "more than five calls a second");
    let invite = second.expect("INVITE");
    assert_eq!(row_of(&invite), 1);
    second.reply(&invite, "486 Busy", "");
    for (row, (.., result)) in (1..).zip(cases) {
        centre.has_result(row, result);
    }
    assert!(!first.has("INVITE") && !second.has("INVITE"));
    centre.is_clean();
}

#[test]
fn a_key_leads_from_a_recorded_message_to_a_person() {
    let (centre, mut customer, mut agent) = centre("");
    centre.run_campaign("message", json!({ "message": { "recording": "bill" }, "on_machine": "connect" }), 1);
    customer.answers();
    is_played(&customer, MESSAGE);
    assert!(has_heard(&customer, NAME) && !agent.has("INVITE"));
    customer.presses("0");
    assert_eq!(agent.answers().header("Call-Info"), "");
    customer.hears(&[AGENT]);
    customer.hangs_up();
    centre.has_result(1, "connected");
}

#[test]
fn a_preview_calls_the_agent_first() {
    let (centre, mut customer, mut agent) = centre("");
    centre.run_campaign("preview", json!({}), 2);
    for (row, result) in [(1, "busy"), (2, "connected")] {
        let offer = centre.first(1, "offers");
        centre.act(1, &json!({ "act": "accept", "offer": offer["offer"] }));
        let path = format!("/v1/tenants/1/campaign-calls/{}/dial", offer["conversation"].as_str().expect("an id"));
        let answer = centre.node.admin_request("POST", &path, centre.token(1), "", "");
        assert_eq!(answer.status, 204, "{}", answer.text);
        let invite = agent.rings();
        assert!(!customer.has("INVITE"));
        agent.picks_up(&invite);
        let invite = customer.rings();
        if result == "busy" {
            customer.reply(&invite, "486 Busy", "");
        } else {
            customer.picks_up(&invite);
            customer.hears(&[AGENT]);
            customer.hangs_up();
        }
        agent.is_hung_up_on();
        centre.has_result(row, result);
    }
    assert_eq!(centre.connect_rate(2), 0.5);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_ai_call_says_so_keeps_a_partial_answer_and_hears_an_opt_out_before_a_hang_up() {
    let (centre, mut customer, _agent, said) = survey("").await;
    customer.answers();
    is_played(&customer, IS_AI);
    is_asked(&customer, &said, "go back");
    is_asked(&customer, &said, "Solved?");
    customer.presses("2");
    is_asked(&customer, &said, "Score?");
    says(&customer, 700.0);
    until("the last word", || customer.audio.wire().speech.is_empty().then_some(()));
    customer.hangs_up();
    assert_eq!(centre.has_result(1, "opted_out")["answers"], json!({ "solved": "no" }));
    assert!(centre.has_listed(1));
    centre.is_clean();
}

mod nightly {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn an_opt_out_is_heard_in_the_greeting_and_in_the_queue() {
        for (is_queued, hangs_up) in [(false, false), (false, true), (true, false), (true, true)] {
            let (centre, mut customer, mut agent, _) = survey_of(SURVEY, "hang_up", "").await;
            customer.answers();
            if is_queued {
                is_played(&customer, IS_AI);
                customer.presses("0");
                agent.rings();
            }
            says(&customer, 700.0);
            if hangs_up {
                until("the last word", || customer.audio.wire().speech.is_empty().then_some(()));
                customer.hangs_up();
            } else {
                is_played(&customer, CONFIRMED);
            }
            until("the entry", || centre.has_listed(1).then_some(()));
            assert_eq!(centre.get("/v1/tenants/1/campaigns/1/rows/1")["result"], "opted_out");
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_failed_transcription_is_tried_again_or_shown_in_the_row() {
        // The service always fails on the second tone.
        for (hertz, shown) in [(crate::voice::speech::THROTTLED, "opted_out"), (2_300.0, "could not be transcribed")] {
            let (centre, mut customer, _agent, _) = survey("").await;
            customer.answers();
            is_played(&customer, IS_AI);
            says(&customer, hertz);
            until("the last word", || customer.audio.wire().speech.is_empty().then_some(()));
            customer.hangs_up();
            until(shown, || centre.get("/v1/tenants/1/campaigns/1/rows/1").to_string().contains(shown).then_some(()));
            assert_eq!(centre.has_listed(1), shown == "opted_out");
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_answer_about_calls_or_agents_is_no_command() {
        let form = "title = 'Survey'\nquestion = [{ id = 'bad', type = 'text', ask = 'Bad?' }, \
                    { id = 'good', type = 'text', ask = 'Good?' }, { id = 'solved', type = 'yes_no', ask = '解决了吗' }]\n\
                    [[rule]]\nself_service = true\nsay = 'Thanks.'\n";
        let (centre, mut customer, _agent, said) = survey_of(form, "connect", "").await;
        customer.answers();
        is_played(&customer, IS_AI);
        is_asked(&customer, &said, "go back");
        for (question, hertz) in [("Bad?", 2_500.0), ("Good?", 1_300.0), ("解决了吗", 1_900.0)] {
            is_asked(&customer, &said, question);
            says(&customer, hertz);
        }
        customer.is_hung_up_on();
        let answers = json!({ "bad": "You never call me back. 退订流程很方便", "good": "人工客服态度很好", "solved": "yes" });
        assert_eq!(centre.has_result(1, "completed")["answers"], answers);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn no_ai_call_is_made_while_the_speech_service_fails() {
        let (centre, mut customer, ..) = survey("/gone").await;
        let campaign = until("the reason", || {
            assert!(!customer.has("INVITE"));
            Some(centre.get("/v1/tenants/1/campaigns/1")).filter(|campaign| campaign["live"].to_string().contains("speech service"))
        });
        assert_eq!(campaign["counts"]["pending"], 1);
    }

    #[test]
    fn a_machine_gets_its_message_after_the_greeting() {
        let (centre, mut customer, mut agent) = centre("");
        customer.audio.wire().hertz = CALLER;
        centre.run_campaign("progressive", json!({ "on_machine": "leave_message", "machine_message": { "recording": "bill" } }), 1);
        agent.answers();
        customer.answers();
        centre.has_result(1, "message_left");
        until("a long greeting", || (customer.samples().len() > 40_000).then_some(()));
        assert!(!has_heard(&customer, NAME));
        customer.audio.wire().hertz = 0.0;
        customer.is_hung_up_on();
        assert!([NAME, MESSAGE, DIGIT].iter().all(|hertz| has_heard(&customer, *hertz)));
    }

    #[test]
    fn a_message_starts_again_after_a_late_beep() {
        let mut customer = Phone::new(0.0);
        let site = dialling_site("", &carrier(&customer));
        prompt(&site, "bill", MESSAGE, 3_000);
        let centre = Centre::of(site);
        customer.audio.wire().speech = tone(CALLER, 0..20_000);
        centre.run_campaign("message", json!({ "message": { "recording": "bill" }, "on_machine": "leave_message" }), 1);
        customer.answers();
        is_played(&customer, MESSAGE);
        says(&customer, 1_000.0);
        customer.audio.wire().heard.clear();
        customer.is_hung_up_on();
        assert!(has_heard(&customer, NAME));
        centre.has_result(1, "message_left");
    }

    #[test]
    fn a_call_rings_for_its_ring_time() {
        let (centre, mut customer, mut agent) = centre("");
        centre.run_campaign("progressive", json!({}), 1);
        agent.answers();
        let (invite, began) = (customer.expect("INVITE"), Instant::now());
        customer.reply(&invite, "180 Ringing", "");
        customer.expect("CANCEL");
        assert!(began.elapsed() >= Duration::from_secs(15));
        centre.has_result(1, "no_answer");
    }

    #[test]
    fn a_silent_trunk_loses_its_attempt_to_no_other() {
        let (mut first, mut second) = (Phone::new(0.0), Phone::new(0.0));
        let trunks = format!("{}options_s = 0\ntimeout_s = 1\n{}options_s = 0\n", carrier(&first), carrier(&second));
        let centre = Centre::of(dialling_site("", &trunks));
        centre.ready(1);
        centre.run_campaign("progressive", json!({}), 2);
        assert_eq!([&mut first, &mut second].map(|trunk| row_of(&trunk.expect("INVITE"))), [1, 2]);
        centre.has_result(1, "failed");
    }

    #[test]
    fn silence_is_a_person_who_hears_the_whole_message() {
        let (centre, mut customer, _agent) = centre("");
        centre.run_campaign("message", json!({ "message": { "recording": "bill" } }), 1);
        customer.answers();
        customer.is_hung_up_on();
        assert!(has_heard(&customer, MESSAGE));
        centre.has_result(1, "completed");
    }

    #[test]
    fn a_message_that_is_cut_short_is_no_inbound_contact_for_calibrate() {
        let mut customer = Phone::new(0.0);
        let site = dialling_site("", &carrier(&customer));
        prompt(&site, "bill", MESSAGE, 30_000);
        let centre = Centre::of(site);
        centre.run_campaign("message", json!({ "message": { "recording": "bill" }, "on_machine": "connect" }), 1);
        customer.answers();
        is_played(&customer, MESSAGE);
        customer.hangs_up();
        centre.has_result(1, "partial");
        let chat = centre.post("conversations", &json!({ "account": 1, "customer": "wei", "queue": "sales" })).json();
        centre.post(&format!("conversations/{}/leave", chat["conversation"].as_str().expect("an id")), &json!({}));
        let (base, token) = (centre.node.base(), centre.site.path("ops.token"));
        let command = ["calibrate", "--at", &base, "--token-file", token.to_str().expect("UTF-8")];
        let printed =
            until("both contacts", || Some(crate::support::run::tidegate(command).out).filter(|out| out.contains("2 rows read")));
        assert!(printed.contains("0 left before the queue; 2 rows read, 0 rejected, 1 ignored"), "{printed}");
    }

    #[test]
    fn a_call_can_be_transferred_to_a_colleague() {
        let (mut customer, mut agent, mut colleague) = (Phone::new(CALLER), Phone::new(AGENT), Phone::new(COLLEAGUE));
        let centre = Centre::of(dialling_site("", &(carrier(&customer) + &phones(&[agent.uri(), colleague.uri()]))));
        centre.ready(1);
        centre.run_campaign("progressive", json!({ "on_machine": "connect" }), 1);
        agent.answers();
        customer.answers();
        customer.hears(&[AGENT]);
        centre.ready(2);
        centre.act(1, &json!({ "act": "transfer", "claim": centre.first(1, "claims")["claim"], "to": { "seat": "2" } }));
        assert_eq!(colleague.answers().header("Call-Info"), "");
        customer.hears(&[COLLEAGUE]);
        customer.hangs_up();
        assert_eq!(centre.has_result(1, "connected")["attempts"][0]["agent"], 2);
    }

    #[test]
    fn a_crash_makes_no_callback_and_no_second_call() {
        let (centre, mut customer, mut agent) = centre("callback_key = '1'");
        centre.run_campaign("message", json!({ "message": { "recording": "bill" }, "on_machine": "connect" }), 2);
        let [waiting, ringing] = [customer.answers(), customer.rings()].map(|invite| row_of(&invite));
        is_played(&customer, NAME);
        customer.presses("01");
        agent.rings();
        let Centre { node, site } = centre;
        drop(node);
        let centre = Centre::of(site);
        centre.has_result(waiting, "partial");
        centre.has_result(ringing, "lost");
        let records =
            until("both records", || centre.get("/v1/tenants/1/calls")["calls"].as_array().filter(|all| all.len() == 2).cloned());
        assert!(records.iter().all(|record| record["direction"] == "outbound" && record["cause"] == "lost"), "{records:?}");
        assert_eq!(centre.seat(1)["offers"], json!([]));
        assert!(!customer.has("INVITE"));
    }

    #[test]
    fn an_erasure_stops_the_ringing_and_leaves_no_number() {
        let (centre, mut customer, mut agent) = centre("");
        centre.run_campaign("progressive", json!({}), 1);
        agent.answers();
        customer.rings();
        let conversation = centre.conversation();
        let erased = centre.post("customers/tel%3A%2B12125550101/erase", &json!({}));
        assert_eq!(erased.status, 200, "{}", erased.text);
        customer.expect("CANCEL");
        let record = centre.last_record();
        assert!(record["cause"] == "erased" && record["to"].is_null(), "{record}");
        assert!(!json!(centre.items(&conversation)).to_string().contains(&number(1)));
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_survey_ends_by_its_last_answer_a_word_or_a_key() {
        for (result, score) in [("completed", json!("4")), ("connected", Value::Null), ("opted_out", Value::Null)] {
            let (centre, mut customer, mut agent, said) = survey("").await;
            customer.answers();
            is_asked(&customer, &said, "go back");
            is_asked(&customer, &said, "Solved?");
            says(&customer, 500.0);
            is_asked(&customer, &said, "Score?");
            if result == "connected" {
                says(&customer, SUPERVISOR);
                agent.answers();
                customer.hears(&[AGENT]);
                agent.hangs_up();
            } else {
                customer.presses(if result == "completed" { "4#" } else { "9" });
            }
            customer.is_hung_up_on();
            let row = centre.has_result(1, result);
            assert!(row["answers"]["solved"] == "yes" && row["answers"]["score"] == score, "{row}");
            assert!(centre.told("from_customer Yes.").iter().any(|line| line == "recording_started"));
        }
    }
}
