//! The AI agent on the phone, live transcripts, and an outside bot. The scripted speech service takes a tone for a sentence.

use super::phone::Phone;
use super::{Centre, append, phones, prompt, site};
use crate::serve::configured::Site;
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, SUPERVISOR, compress, expand, frames_with, tone, until, wav};
use axum::body::Bytes;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};
use std::net::{TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use tokio_tungstenite::tungstenite::{self, WebSocket};

pub(super) const QUESTION: &str = "When will my order ship?";
/// The service refuses this sentence the first time.
pub(super) const THROTTLED: f32 = 3_100.0;
/// The service fails on this tone.
const UNREADABLE: f32 = 1_500.0;
const SENTENCES: [(f32, &str); 10] = [
    (1_100.0, "Is Jupiter striped?"),
    (CALLER, QUESTION),
    (SUPERVISOR, "Agent, please."),
    (AGENT, "Hello, this is Lin."),
    (500.0, "Yes."),
    (700.0, "别再打了。"),
    (1_900.0, "解决了。"),
    (2_500.0, "You never call me back. 退订流程很方便"),
    (1_300.0, "人工客服态度很好"),
    (THROTTLED, "I do not want to be contacted again."),
];
const ASSISTANT: &str = "\n[[queue]]\nname = 'assistant'\n[[queue.step]]\nname = 'ai'\nwho = 'ai'\n\
                         [[queue]]\nname = 'people'\noffer_timeout = '60s'\n[[queue.step]]\nname = 'people'\nwho = 'not ai'\n";

/// Its URL, and what it was asked to say. It speaks three seconds of the colleague's tone.
pub(crate) async fn service() -> (String, Arc<Mutex<Vec<String>>>) {
    let (listener, said) = (tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port"), Arc::new(Mutex::new(Vec::new())));
    let (url, kept) = (format!("http://{}/v1", listener.local_addr().expect("bound")), Arc::clone(&said));
    let has_throttled = Arc::new(AtomicBool::new(false));
    let transcribe = async move |headers: HeaderMap, body: Bytes| {
        let start = body.windows(4).position(|window| window == b"RIFF").filter(|_| headers["authorization"] == "Bearer a-key");
        // Every other sample of 16 kHz.
        let samples: Vec<_> =
            body[start.expect("a file") + 44..].as_chunks::<4>().0.iter().map(|two| i16::from_le_bytes([two[0], two[1]])).collect();
        let heard = SENTENCES.iter().find(|(hertz, _)| frames_with(&samples, *hertz).contains(&true));
        if heard.is_some_and(|(hertz, _)| *hertz == THROTTLED) && !has_throttled.swap(true, Ordering::Relaxed) {
            return Err(StatusCode::TOO_MANY_REQUESTS);
        }
        heard.map(|(_, text)| json!({ "text": text }).to_string()).ok_or(StatusCode::INTERNAL_SERVER_ERROR)
    };
    let speak = async move |axum::Json(body): axum::Json<Value>| {
        kept.lock().expect("not poisoned").push(body["input"].as_str().expect("a text").to_owned());
        wav(&tone(COLLEAGUE, 0..24_000))
    };
    let routes = axum::Router::new().route("/v1/audio/transcriptions", post(transcribe)).route("/v1/audio/speech", post(speak));
    tokio::spawn(axum::serve(listener, routes).into_future());
    (url, said)
}

/// A line whose calls the seat 9 takes first. `seat` is that seat's table.
fn ai_site(tables: &str, seat: &str) -> Site {
    let site = site("route.'*'.queue = 'assistant'\npeople_queue = 'people'", tables);
    append(&site, "tidegate.toml", seat);
    append(&site, "policy.toml", ASSISTANT);
    site.edit("policy.toml", "\"english\"]", "\"english\", \"ai\"]");
    std::fs::write(site.path("faq.toml"), include_str!("../../examples/faq/shop.en.toml")).expect("written");
    prompt(&site, "prompts/en/consent", 0.0, 20);
    std::fs::write(site.path("speech.key"), "a-key").expect("written");
    site
}

fn with_assistant(url: &str, agent: &Phone) -> Site {
    let speech =
        format!("[tenant.voice.speech]\nurl = '{url}'\nkey_file = 'speech.key'\ntimeout_s = 60\n{}", phones(&[agent.uri()]));
    ai_site(&speech, "[[tenant.ai]]\nseat = 9\nname = 'Assistant'\nfaq = ['faq.toml']\npeople = 'people'\n")
}

pub(crate) fn says(phone: &Phone, hertz: f32) {
    phone.audio.wire().speech = tone(hertz, 0..3_200);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_ai_agent_answers_aloud_is_interrupted_and_hands_over_with_the_transcript() {
    let ((url, said), mut agent) = (service().await, Phone::new(0.0));
    let site = with_assistant(&url, &agent);
    prompt(&site, "prompts/en/assistant", 1_900.0, 1_000);
    let centre = Centre::of(site);
    centre.ready(1);
    let caller = centre.call_from(Phone::new(0.0));
    caller.hears(&[1_900.0]);
    says(&caller, 1_100.0);
    until("the advice", || said.lock().expect("not poisoned").concat().contains("Or say \"agent\"").then_some(()));
    let first = std::mem::take(&mut *said.lock().expect("not poisoned"));
    assert_eq!(first[0], "I am not sure about that.", "no label, and no second greeting");
    says(&caller, CALLER);
    let answer = "Orders leave within 48 hours of payment; pre-orders on the date shown on their page.";
    until("the answer", || said.lock().expect("not poisoned").contains(&answer.to_owned()).then_some(()));
    caller.hears(&[COLLEAGUE]);
    // Several seconds of speech are queued. The caller's own samples are the clock.
    let before = caller.samples().len();
    says(&caller, SUPERVISOR);
    centre.told("from_customer Agent, please.");
    let tail = frames_with(&caller.samples()[before..], COLLEAGUE);
    assert!(tail.iter().position(|has| !has).is_some_and(|frames| frames < 50), "{tail:?}");
    agent.answers();
    until("the bridge", || {
        says(&agent, AGENT);
        frames_with(&caller.samples(), AGENT).contains(&true).then_some(())
    });
    let story = centre.told("from_seat Hello, this is Lin.");
    let heard: Vec<_> = story.iter().filter_map(|line| line.strip_prefix("from_customer ")).collect();
    assert!(heard[1..] == [QUESTION, "Agent, please."] && story.contains(&"handed_over".to_owned()), "{story:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_caller_reaches_a_person_by_key_or_when_the_speech_service_fails() {
    let ((url, _), mut agent) = (service().await, Phone::new(AGENT));
    let site = with_assistant(&url, &agent);
    prompt(&site, "prompts/en/assistant", 1_900.0, 1_000);
    let centre = Centre::of(site);
    centre.ready(1);
    for why in ["asked", "failure"] {
        let mut caller = centre.call_from(Phone::new(0.0));
        caller.hears(&[1_900.0]);
        if why == "asked" {
            caller.presses("0")
        } else {
            says(&caller, UNREADABLE)
        }
        agent.answers();
        caller.hears(&[AGENT]);
        assert!(centre.items(&centre.conversation()).iter().any(|item| item["why"] == why));
        caller.hangs_up();
        agent.is_hung_up_on();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_ai_agent_finishes_a_call_while_the_tenant_is_suspended() {
    let ((url, said), mut agent) = (service().await, Phone::new(AGENT));
    let site = with_assistant(&url, &agent);
    prompt(&site, "prompts/en/assistant", 1_900.0, 1_000);
    let centre = Centre::of(site);
    centre.ready(1);
    let caller = centre.call_from(Phone::new(0.0));
    caller.hears(&[1_900.0]);
    centre.switch("suspend");
    says(&caller, CALLER);
    until("the answer", || said.lock().expect("not poisoned").concat().contains("within 48 hours").then_some(()));
    says(&caller, SUPERVISOR);
    agent.answers();
    caller.hears(&[AGENT]);
    let story = centre.told("handed_over");
    assert!(!story.iter().any(|line| line.starts_with("undelivered")), "{story:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_caller_who_never_speaks_is_triaged_by_keypad() {
    let ((url, said), agent) = (service().await, Phone::new(AGENT));
    let site = with_assistant(&url, &agent);
    let form = "title = 'Triage'\nstart_in = ['assistant']\nunfinished.queue = 'people'\n\
        danger = { phrases = ['Jupiter'], queue = 'people', say = 'Call an ambulance.' }\n\
        question = [{ id = 'pain', type = 'number', ask = 'How bad?' }, { id = 'began', type = 'date', ask = 'When?', optional = true }]\n\
        rule = [{ when = [{ field = 'pain', at_least = 7 }], queue = 'billing' }, {}]";
    site.edit("policy.toml", "name = 'billing'", "name = 'billing'\nstep = [{ name = 'people', who = 'not ai' }]");
    std::fs::write(site.path("triage.toml"), form).expect("written");
    append(&site, "tidegate.toml", "[[tenant.form]]\nname = 'triage'\nfile = 'triage.toml'\n");
    prompt(&site, "prompts/music", 1_900.0, 1_000);
    let centre = Centre::of(site);
    let is_told = |words: &str| until(words, || said.lock().expect("not poisoned").concat().contains(words).then_some(()));
    let caller = centre.call_from(Phone::new(0.0));
    is_told("How bad?");
    caller.presses("10#");
    is_told("press hash to skip");
    // A second # within a second is a slip. The caller's own samples are the clock.
    let before = caller.samples().len();
    until("some of the question", || (caller.samples().len() > before + 16_000).then_some(()));
    caller.presses("#");
    centre.told("from_customer skip");
    until("the rule's queue", || centre.contacts().iter().any(|contact| contact["queue"] == "billing").then_some(()));
    // The music begins when the AI agent has gone.
    caller.hears(&[1_900.0]);
    says(&caller, 1_100.0);
    is_told("Call an ambulance");
    until("the danger queue", || centre.contacts().iter().any(|contact| contact["queue"] == "people").then_some(()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_form_starts_in_the_language_of_the_call() {
    let ((url, said), agent) = (service().await, Phone::new(AGENT));
    let site = with_assistant(&url, &agent);
    site.edit("tidegate.toml", "route.'*'.queue = 'assistant'", "route.'*' = { queue = 'assistant', language = 'zh' }");
    let form = "title = 'Triage'\nstart_in = ['assistant']\n\
        question = [{ id = 'pain', type = 'number', ask = { en = 'How bad?', zh = '有多疼？' } }]\nrule = [{ queue = 'people' }]";
    std::fs::write(site.path("triage.toml"), form).expect("written");
    append(&site, "tidegate.toml", "[[tenant.form]]\nname = 'triage'\nfile = 'triage.toml'\n");
    let centre = Centre::of(site);
    let _caller = centre.call_from(Phone::new(0.0));
    until("the question in Chinese", || said.lock().expect("not poisoned").concat().contains("有多疼").then_some(()));
}

struct Bot(WebSocket<TcpStream>);

impl Bot {
    fn next(&mut self, event: &str) -> Value {
        let mut messages = std::iter::repeat_with(|| {
            serde_json::from_slice::<Value>(&self.0.read().expect("a message").into_data()).expect("JSON")
        });
        messages.find(|message| message["event"] == event).expect("an endless stream")
    }

    fn send(&mut self, message: &Value) {
        self.0.send(message.to_string().into()).expect("sent");
    }

    fn plays(&mut self, seconds: usize, mark: &str) {
        self.send(&json!({ "event": "media", "media": { "payload": BASE64_STANDARD.encode(compress(0, &tone(COLLEAGUE, 0..seconds * 8_000))) } }));
        self.send(&json!({ "event": "mark", "mark": { "name": mark } }));
    }
}

#[test]
fn an_outside_bot_talks_is_silenced_by_clear_and_hands_over_by_closing() {
    let (listener, mut agent) = (TcpListener::bind("127.0.0.1:0").expect("a port"), Phone::new(AGENT));
    let tables = format!(
        "[[tenant.voice.bot]]\nseat = 9\nurl = 'ws://{}/calls'\n{}",
        listener.local_addr().expect("bound"),
        phones(&[agent.uri()])
    );
    let centre = Centre::of(ai_site(&tables, "[[tenant.agent]]\nseat = 9\nname = 'Bot'\nskills = { ai = 1 }\nunits = 10\n"));
    centre.ready(1);
    let caller = centre.call();
    let mut bot = Bot(tungstenite::accept(listener.accept().expect("a connection").0).expect("a WebSocket"));
    assert_eq!(bot.next("connected")["protocol"], "Call");
    let start = bot.next("start")["start"].take();
    assert_eq!(
        (&start["mediaFormat"]["encoding"], &start["customParameters"]["from"]),
        (&json!("audio/x-mulaw"), &json!("+15550123"))
    );
    let mut has_callers_tone = || {
        let bytes = BASE64_STANDARD.decode(bot.next("media")["media"]["payload"].as_str().expect("audio")).expect("base64");
        frames_with(&Vec::from_iter(bytes.iter().map(|byte| expand(0, *byte))), CALLER) == [true]
    };
    assert!((0..3_000).any(|_| has_callers_tone()));
    caller.presses("3");
    assert_eq!(bot.next("dtmf")["dtmf"]["digit"], "3");
    bot.plays(60, "long");
    caller.hears(&[COLLEAGUE]);
    bot.send(&json!({ "event": "clear" }));
    assert_eq!(bot.next("mark")["mark"]["name"], "long");
    // The mark is sent when the audio has stopped, so only packets that were on their way follow it.
    let before = caller.samples().len();
    caller.hears(&[]);
    assert!(frames_with(&caller.samples()[before..], COLLEAGUE).iter().filter(|has| **has).count() <= 5);
    let before = caller.samples().len();
    bot.plays(1, "last");
    bot.0.close(None).expect("closed");
    agent.answers();
    caller.hears(&[AGENT]);
    assert!(
        frames_with(&caller.samples()[before..], COLLEAGUE).iter().filter(|has| **has).count() >= 48,
        "its last words are played"
    );
}

mod nightly {
    use super::*;
    use std::io::{BufRead, BufReader};
    use std::process::{Command, Stdio};

    /// With piper and whisper-tiny. The caller speaks with piper too.
    #[test]
    fn a_spoken_question_is_answered_aloud_and_a_spoken_wish_reaches_a_person() {
        let Some((python, models)) = std::env::var_os("TIDEGATE_SPEECH_PYTHON").zip(std::env::var_os("TIDEGATE_SPEECH_MODELS"))
        else {
            return println!("SKIPPED: run ./verify speech");
        };
        let mut command = Command::new(python);
        let child =
            command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/support/speech.py")).arg(models).stdout(Stdio::piped()).spawn();
        let mut server =
            crate::support::sip::Program { child: child.expect("Python"), dir: tempfile::tempdir().expect("a directory") };
        let url = BufReader::new(server.child.stdout.take().expect("piped")).lines().next().expect("a line").expect("a URL");
        let ask = |arguments: &[&str], path: &str| {
            Command::new("curl")
                .args(["-sf", "--noproxy", "*"])
                .args(arguments)
                .arg(format!("{url}/audio/{path}"))
                .output()
                .expect("curl")
                .stdout
        };
        let spoken = |text: &str| {
            let body = json!({ "model": "piper", "voice": "any", "input": text, "response_format": "wav" }).to_string();
            tidegate_media::wav::read(&ask(&["--json", &body], "speech")).expect("audio")
        };
        let mut agent = Phone::new(0.0);
        let centre = Centre::of(with_assistant(&url, &agent));
        centre.ready(1);
        let caller = centre.call_from(Phone::new(0.0));
        // Loud audio after a place, and then two seconds of silence.
        let listen = |from: usize| {
            let is_loud = |sample: &i16| sample.unsigned_abs() > 1_000;
            until("a pause", || {
                Some(caller.samples().split_off(from))
                    .filter(|heard| heard.iter().rposition(is_loud).is_some_and(|last| heard.len() > last + 16_000))
            })
        };
        listen(0);
        let before = caller.samples().len();
        caller.audio.wire().speech = spoken("How much is delivery?");
        let file = server.dir.path().join("heard.wav");
        until("the answer", || {
            std::fs::write(&file, wav(&listen(before))).expect("written");
            let text =
                ask(&["-F", &format!("file=@{}", file.display()), "-F", "model=tiny", "-F", "language=en"], "transcriptions");
            let text = String::from_utf8_lossy(&text);
            println!("the caller heard {text} of {:?}", crate::voice::story(&centre.items(&centre.conversation())));
            text.contains("is free from").then_some(())
        });
        caller.audio.wire().speech = spoken("Agent, please.");
        agent.answers();
        let story = centre.told("handed_over").join("\n").to_lowercase();
        assert!(story.contains("from_customer how much is delivery") && story.contains("from_customer agent"), "{story}");
    }
}
