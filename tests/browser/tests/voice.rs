//! Calls in Chromium, whose fake microphone plays a tone: the desk's softphone, and click-to-call.

pub(crate) mod devices;
mod lines;
mod notices;
mod outside;
mod relay;
#[path = "../../support/sip.rs"]
pub(crate) mod sip;
mod supervisor;

use crate::support::{ALT, AWAKE, LIVE, chat, desk, pictures, says, write};
use serde_json::json;
use sip::{AGENT, Baresip, CALLER, COLLEAGUE, Listener, SippCaller, tone, wav};
use std::net::UdpSocket;
use tidegate_browser::{Browser, CONFIG, Node, PATIENCE, patient};

/// Sends what the page plays through an analyser, and keeps its speaker, its ringer, its last chime and its connection.
const TAP: &str = "const own = Object.getOwnPropertyDescriptor(HTMLMediaElement.prototype, 'srcObject');
    Object.defineProperty(HTMLMediaElement.prototype, 'srcObject', { ...own, set(stream) {
        own.set.call(this, stream);
        if (!stream) return;
        window.speaker = this;
        const context = new AudioContext({ sampleRate: 8000 }), analyser = new AnalyserNode(context, { fftSize: 512, smoothingTimeConstant: 0 });
        context.createMediaStreamSource(stream).connect(analyser);
        window.hears = (hertz) => {
            const levels = new Float32Array(256);
            analyser.getFloatFrequencyData(levels);
            return !this.paused && levels[Math.round(hertz * 512 / 8000)] > -55;
        };
    } });
    window.Audio = class extends Audio { play() { window[this.loop ? 'ringer' : 'chime'] = this; return super.play(); } };
    window.RTCPeerConnection = class extends RTCPeerConnection { constructor(...given) { super(...given); window.peer = this; } };";
const RINGS: &str = "window.ringer?.currentTime > 0 && !ringer.paused";
const IN_CALL: &str = "document.querySelector('.call[data-state=live]')";
const BREAK_MICROPHONE: &str =
    "navigator.mediaDevices.getUserMedia = () => Promise.reject(new DOMException('', 'NotReadableError'))";

async fn start(keys: &str, tables: &str) -> Node {
    let line = format!(
        "\n[[tenant.voice]]\nname = 'hotline'\naccount = 50\nweight = 3\nnumbers = ['+1 555 0100']\nsip.listen = '127.0.0.1:0'\n{keys}\n\
         [[tenant.voice.trunk]]\naddresses = ['127.0.0.1']\n{tables}\n"
    );
    Node::with("127.0.0.1:0", &format!("{CONFIG}{line}"), &patient(), &[]).await
}

pub(crate) async fn with_microphone(node: &Node, hertz: f32, width: u32) -> Browser {
    // The tone rises and falls, or Chromium would remove it as noise.
    let swell = |(at, sample): (usize, i16)| if at % 4_000 < 3_400 { sample } else { 0 };
    let samples: Vec<_> = tone(hertz, 0..8_000).into_iter().enumerate().map(swell).collect();
    let file = format!("--use-file-for-fake-audio-capture={}", node.file(&format!("{hertz}.wav"), &wav(&samples)));
    let flags =
        ["--use-fake-device-for-media-stream", "--use-fake-ui-for-media-stream", "--allow-loopback-in-peer-connection", &file];
    Browser::start(width, 860, &[AWAKE, &flags, &["--autoplay-policy=no-user-gesture-required"]].concat()).await
}

async fn ready_desk(node: &Node) -> Browser {
    let browser = with_microphone(node, AGENT, 1440).await;
    desk(&browser, node.base(), node.agent(0)).await;
    browser.run(TAP, vec![]).await;
    browser.press("#ready").await;
    browser
}

async fn accept(browser: &Browser) {
    browser.until("document.querySelector('.offer .accept:not(:disabled)')").await;
    browser.run("document.querySelector('.offer .accept').click()", vec![]).await;
}

async fn hears(browser: &Browser, hertz: f32) {
    browser.until(&format!("window.hears?.({hertz})")).await;
}

async fn act(node: &Node, seat: u64, command: serde_json::Value) {
    let answer = node.say("POST", &format!("/v1/tenants/1/seats/{seat}/commands"), &command.to_string()).await;
    assert!(answer.get("type").is_none(), "{command}: {answer}");
}

/// Accepts a voicemail and calls its customer, who does not answer.
async fn call_back(browser: &Browser, carrier: &UdpSocket) {
    accept(browser).await;
    browser.press("#call-dial").await;
    browser.until("document.querySelector('.call[data-state=ringing]')").await;
    let mut datagram = [0; 4_096];
    carrier.set_read_timeout(Some(PATIENCE)).expect("a time limit");
    let length = carrier.recv(&mut datagram).expect("an INVITE");
    let request = String::from_utf8_lossy(&datagram[..length]);
    assert!(request.starts_with("INVITE sip:+15550123@"), "{request}");
    browser.press("#call-hang-up").await;
    // The contact stays, so that the agent can try again.
    browser.until("document.querySelector('#call-dial')").await;
    browser.press("#end").await;
    browser.press(".wrapup button").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sipp_is_answered_in_the_browser_and_heard_before_and_after_hold_reload_and_transfer() {
    let (colleague, dir) = (Baresip::start(COLLEAGUE), tempfile::tempdir().expect("a directory"));
    let menu = dir.path().join("menu.wav");
    sip::write_wav(&menu, &tone(300.0, 0..8_000));
    let tables = format!(
        "[tenant.voice.menu.main]\nprompt = {menu:?}\ntimeout_s = 60\nkeys.1.queue = 'sales'\n\
         [[tenant.voice.phone]]\nseat = 2\naddress = 'sip:agent@127.0.0.1:{}'",
        colleague.port
    );
    let node = start("queue = 'support'\nrecord = true", &tables).await;
    let caller = SippCaller::call(node.sip(), '1');
    caller.audio.hears_music();
    let browser = ready_desk(&node).await;
    browser.until(&says(".offer", "Sales")).await;
    pictures(&browser, "desk-call-offer").await;
    accept(&browser).await;
    let both_hear = async || {
        browser.until("document.querySelector('.call[data-state=live]')").await;
        hears(&browser, CALLER).await;
        caller.audio.hears(&[AGENT]);
    };
    both_hear().await;
    browser.until(&says(".log", "+15550123 Wei")).await;
    browser.press("#call-keypad").await;
    pictures(&browser, "desk-call").await;
    browser.keys("#field", &format!("We will refund you{}", crate::support::ENTER)).await;
    browser.until(&says("body", "a caller cannot read text")).await;
    assert_eq!(browser.ask("document.querySelector('#field').value").await, "We will refund you");

    browser.run("location.hash = '#/reports'", vec![]).await;
    browser.until("document.querySelector('.phone-dock [data-state=live]')").await;
    hears(&browser, CALLER).await;
    caller.audio.hears(&[AGENT]);
    browser.press(".phone-dock [data-control=open]").await;
    both_hear().await;

    browser.press("#call-hold").await;
    browser.until(&format!("document.querySelector('.call[data-state=held]') && !window.hears({CALLER})")).await;
    caller.audio.hears_music();
    browser.press("#call-hold").await;
    both_hear().await;
    browser.press("#call-mute").await;
    caller.audio.hears(&[]);
    browser.reload().await;
    browser.until(&format!("{LIVE} && document.querySelector('.call[data-state=live]')")).await;
    assert_eq!(browser.ask("document.querySelector('#call-mute').ariaPressed").await, "true");
    caller.audio.hears(&[]);
    browser.press("#call-mute").await;
    caller.audio.hears(&[AGENT]);
    browser.run(TAP, vec![]).await;

    act(&node, 2, json!({ "act": "sign_in" })).await;
    act(&node, 2, json!({ "act": "ready" })).await;
    browser.keys("body", &format!("{ALT}t")).await;
    browser.press(".sheet .choices li:nth-child(2) button").await;
    caller.audio.hears(&[COLLEAGUE]);
    colleague.hears(&[CALLER]);
    // The call goes on with the colleague.
    browser.press(".log .play").await;
    browser.until("document.querySelector('.log audio')?.currentTime > 0").await;
    browser.press(".wrapup button").await;
    let claim = &node.ask("/v1/tenants/1/seats/2").await["claims"][0]["claim"];
    act(&node, 2, json!({ "act": "transfer", "claim": claim, "to": { "seat": "1" } })).await;
    accept(&browser).await;
    both_hear().await;

    browser.press("#call-hang-up").await;
    caller.ends_well();
    browser.until("document.querySelector('.wrapup')").await;
    browser.press(".log .play").await;
    browser.until("document.querySelector('.log audio')?.currentTime > 0").await;
    pictures(&browser, "desk-call-recording").await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_customer_calls_from_the_chat_in_the_same_conversation() {
    let node = start("click_to_call = ['shop']", "").await;
    let (agent, customer) = (ready_desk(&node).await, with_microphone(&node, CALLER, 390).await);
    chat(&customer, node.base()).await;
    customer.run(TAP, vec![]).await;
    write(&customer, "May I call?").await;
    accept(&agent).await;
    agent.until(&says(".log", "May I call?")).await;
    customer.press("#call").await;
    customer.until("document.querySelector('.calling[data-state=live]')").await;
    agent.until("document.querySelector('#call-answer')").await;
    assert_eq!(agent.ask("Boolean(window.hears)").await, false, "the agent's microphone stays closed until they answer");
    pictures(&agent, "desk-call-incoming").await;
    agent.until(RINGS).await;
    agent.press("#call-answer").await;
    agent.until("ringer.paused").await;
    hears(&agent, CALLER).await;
    hears(&customer, AGENT).await;
    pictures(&customer, "chat-call").await;
    customer.press("#hang-up").await;
    agent.until("document.querySelector('.log [data-event=ended]') && !document.querySelector('#call-hang-up')").await;
    write(&customer, "Thank you.").await;
    agent.until(&says(".log", "Thank you.")).await;
    assert_eq!(node.ask("/v1/tenants/1/conversations").await["conversations"].as_array().map(Vec::len), Some(1));
    agent.end().await;
    customer.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_desk_calls_a_voicemail_back_and_without_its_microphone_leaves_a_call_to_a_colleague() {
    let (colleague, dir) = (Baresip::start(COLLEAGUE), tempfile::tempdir().expect("a directory"));
    let carrier = UdpSocket::bind("127.0.0.1:0").expect("a port");
    let (prompts, menu) = (dir.path().join("prompts"), dir.path().join("menu.wav"));
    std::fs::create_dir_all(prompts.join("en")).expect("a directory");
    for name in ["greeting", "voicemail-start", "voicemail-done"] {
        sip::write_wav(&prompts.join(format!("en/{name}.wav")), &[0; 160]);
    }
    sip::write_wav(&menu, &[0; 8_000]);
    let tables = format!(
        "server = 'sip:{}'\n[tenant.voice.menu.main]\nprompt = {menu:?}\ntimeout_s = 60\nkeys.1.queue = 'sales'\n\
         keys.9.voicemail = true\n[[tenant.voice.phone]]\nseat = 2\naddress = 'sip:agent@127.0.0.1:{}'",
        carrier.local_addr().expect("an address"),
        colleague.port
    );
    let node = start(&format!("prompts = {prompts:?}\ndial = ['+1555*']\nvoicemail.length_s = 2"), &tables).await;
    // The message is spoken while the browser starts.
    let voicemail = SippCaller::call(node.sip(), '9');
    let browser = with_microphone(&node, AGENT, 1440).await;
    desk(&browser, node.base(), node.agent(0)).await;
    voicemail.ends_well();
    // A message is no call: it does not ring, and needs no microphone.
    browser.run(&format!("{TAP}{BREAK_MICROPHONE}"), vec![]).await;
    browser.press("#ready").await;
    let left = browser.until("Number(document.querySelector('.offer')?.dataset.left ?? 0)").await;
    browser.until(&format!("document.querySelector('.offer')?.dataset.left < {left} - 1000")).await;
    assert_eq!(browser.ask("Boolean(window.ringer)").await, false);
    browser.run("delete navigator.mediaDevices.getUserMedia", vec![]).await;
    call_back(&browser, &carrier).await;
    browser
        .until("document.querySelector('main').dataset.presence === 'ready' && !document.querySelector('[data-microphone]')")
        .await;
    browser.run(BREAK_MICROPHONE, vec![]).await;
    let caller = SippCaller::call(node.sip(), '1');
    browser.until("document.querySelector('.banner[data-microphone=broken]') && !document.querySelector('.offer')").await;
    pictures(&browser, "desk-no-microphone").await;
    act(&node, 2, json!({ "act": "sign_in" })).await;
    act(&node, 2, json!({ "act": "ready" })).await;
    caller.audio.hears(&[COLLEAGUE]);
    browser.run("delete navigator.mediaDevices.getUserMedia", vec![]).await;
    browser.press("#microphone").await;
    browser.until("!document.querySelector('[data-microphone]')").await;
    browser.end().await;
}
