//! Video and screen sharing in Chromium, with its fake camera, microphone and screen.

use crate::support::{AWAKE, ESCAPE, LIVE, chat, desk, pictures, says, write};
use crate::voice::devices::{PLUG_IN, TRACK, UNPLUG, choose};
use fantoccini::wd::WindowHandle;
use serde_json::json;
use std::process::Stdio;
use tidegate_browser::{Browser, CONFIG, Node, Site, patient};
use tidegate_channels::client::{NewVisitor, WebClient};
use tidegate_harness::{lease_ports, require};

const WIDGET: &str = "document.querySelector('tidegate-widget')?.shadowRoot";
const SECRET: &str = "the-secret-of-the-relay";
/// Keeps every track and connection that the page opens, with small pictures to save processor time.
/// Setting `failure` makes the camera fail with that name.
const TAP: &str = "Object.assign(window, { tracks: [], peers: [] });
    for (const name of ['getUserMedia', 'getDisplayMedia']) {
        const open = navigator.mediaDevices[name].bind(navigator.mediaDevices);
        navigator.mediaDevices[name] = async (wanted) => {
            if (window.failure && wanted.video) throw new DOMException('', window.failure);
            const stream = await open(wanted.video ? { ...wanted, video: { width: 320, height: 180, frameRate: 5 } } : wanted);
            tracks.push(...stream.getTracks());
            return stream;
        };
    }
    window.RTCPeerConnection = class extends RTCPeerConnection { constructor(config) { super(config); peers.push(window.peer = this); } };
    window.stats = async (type) => [...(await peers.at(-1).getStats()).values()].filter((one) => one.type === type);";
const ALL_OFF: &str = "tracks.length && tracks.every((track) => track.readyState === 'ended')
    && peers.every((peer) => peer.signalingState === 'closed') && !document.querySelector('[data-video]')";
const HEARS: &str = "stats('inbound-rtp').then((all) => all.some((one) => one.totalAudioEnergy > 0))";

/// A browser with a desk's window and a customer's.
struct Pair {
    browser: Browser,
    desk: WindowHandle,
    customer: WindowHandle,
}

impl Pair {
    /// Ends in the customer's empty window.
    async fn start(node: &Node) -> Self {
        let flags =
            ["--use-fake-device-for-media-stream=fps=5", "--use-fake-ui-for-media-stream", "--allow-loopback-in-peer-connection"];
        let browser = Browser::start(1440, 900, &[AWAKE, &flags].concat()).await;
        desk(&browser, node.base(), node.agent(0)).await;
        browser.run(TAP, vec![]).await;
        browser.press("#ready").await;
        Self { desk: browser.window().await, customer: browser.another(false).await, browser }
    }

    async fn at_desk(&self) -> &Browser {
        self.browser.switch(&self.desk).await;
        &self.browser
    }

    async fn at_customer(&self) -> &Browser {
        self.browser.switch(&self.customer).await;
        if self.browser.ask(&format!("!!{WIDGET}")).await == true {
            self.browser.enter_frame(&format!("{WIDGET}.querySelector('iframe')")).await;
        }
        &self.browser
    }

    async fn begin_chat(&self) {
        self.at_customer().await.until(LIVE).await;
        self.browser.run(TAP, vec![]).await;
        write(&self.browser, "I cannot find the button for a transfer.").await;
        self.accept_offer().await;
    }

    async fn accept_offer(&self) {
        self.at_desk().await.until("document.querySelector('.offer .accept:not(:disabled)')").await;
        self.browser.ask("document.querySelector('.offer .accept').click()").await;
    }

    /// The agent asks, and the customer shares `source`. Ends at the desk, which shows it.
    async fn connect(&self, source: &str) {
        invite(self.at_desk().await, "camera").await;
        self.at_customer().await.press_when_ready(&format!("#video-with-{source}")).await;
        plays(self.at_desk().await, source).await;
    }
}

async fn node(ice: &str, tables: &str) -> Node {
    let config = CONFIG.replace("[\"https://shop.example\"]", &format!("['*']\nvideo = {{ enabled = true, ice = {{ {ice} }} }}"));
    Node::with("127.0.0.1:0", &(config + tables), &patient(), &[("turn.secret", SECRET)]).await
}

async fn invite(browser: &Browser, source: &str) {
    browser.press_when_ready("#video").await;
    browser.press_when_ready(&format!("#video-with-{source}")).await;
    shows(browser, "[data-video=requested]").await;
}

async fn shows(browser: &Browser, selector: &str) {
    browser.until(&format!("document.querySelector({selector:?})?.checkVisibility()")).await;
}

/// Waits until a picture has shown three different frames.
async fn plays(browser: &Browser, picture: &str) {
    browser.ask("void (window.seenFrames = new Set())").await;
    let sample = "(video) => {
        const canvas = document.createElement('canvas');
        if (!video?.videoWidth) return false;
        canvas.getContext('2d').drawImage(video, 0, 0, canvas.width, canvas.height);
        return seenFrames.add(canvas.toDataURL()).size >= 3;
    }";
    browser.until(&format!("({sample})(document.querySelector('[data-picture={picture}]'))")).await;
}

/// The video follows the choice of a microphone, its loss and its return, and warns when none is left.
async fn changes_microphone(browser: &Browser) {
    browser.press("#devices").await;
    let chosen = choose(browser, "microphone", 3).await;
    let sends = |is| format!("{TRACK}?.readyState === 'live' && {TRACK}.getSettings().deviceId {is} {chosen}");
    browser.keys("[name=volume]", ESCAPE).await;
    browser.until(&sends("===")).await;
    browser.run(&format!("window.tapped = navigator.mediaDevices.getUserMedia; {UNPLUG}"), vec![]).await;
    browser.until(&sends("!==")).await;
    let plug_in = format!("{PLUG_IN} all.getUserMedia = tapped;");
    browser.run(&plug_in, vec![]).await;
    browser.until(&sends("===")).await;
    browser.run(&format!("navigator.mediaDevices.getUserMedia = () => Promise.reject(); {UNPLUG}"), vec![]).await;
    browser.until(&says("[data-problem]", "Your microphone is off")).await;
    browser.run(&plug_in, vec![]).await;
    browser.press("#video-microphone").await;
    browser.until(&sends("===")).await;
}

async fn look(browser: &Browser, name: &str) {
    browser.assert_accessible().await;
    pictures(browser, name).await;
}

#[tokio::test]
async fn a_customer_shares_camera_and_screen_from_the_widget_and_a_transfer_ends_both() {
    let node = node("", "").await;
    let base = node.base();
    let site = Site::serve(&format!(
        "<!doctype html><meta http-equiv=content-security-policy content=\"default-src 'none'; script-src {base}; frame-src {base}\">
        <h1>Harbour Bank</h1><script src='{base}/widget.js' data-inbox=shop></script>"
    ))
    .await;
    let pair = Pair::start(&node).await;
    let browser = &pair.browser;
    browser.go(site.base()).await;
    browser.ask("tidegate.open()").await;
    pair.begin_chat().await;
    pair.at_customer().await.press("#close").await;
    invite(pair.at_desk().await, "camera").await;
    browser.switch(&pair.customer).await;
    browser.until(&format!("{WIDGET}.textContent.includes('invites you to a video call')")).await;
    browser.ask("tidegate.open()").await;
    shows(pair.at_customer().await, "[data-video=consent]").await;
    look(browser, "video-consent").await;
    assert_eq!(browser.ask("[tracks.length, peers.length]").await, json!([0, 0]), "nothing opens before consent");
    browser.press("#video-with-camera").await;
    plays(browser, "camera").await;
    browser.until(HEARS).await;
    browser.press("#video-screen").await;
    browser.until(&says("[data-video]", "Sharing your screen")).await;
    look(browser, "video-widget").await;

    plays(pair.at_desk().await, "camera").await;
    plays(browser, "screen").await;
    browser.until("stats('inbound-rtp').then((all) => all.filter((one) => one.framesDecoded > 2).length === 2)").await;
    browser.until(HEARS).await;
    browser.until(&says(".thread", "The customer consented")).await;
    look(browser, "video-desk").await;
    changes_microphone(browser).await;
    browser.press("#video-size").await;
    browser.until("document.fullscreenElement?.offsetWidth === innerWidth").await;
    browser.press_when_ready("#video-size").await;
    browser.until("!document.fullscreenElement && !document.querySelector('[data-large]')").await;
    browser.press_when_ready("#video-microphone").await;
    browser.press("#video-camera").await;
    browser.until("tracks.every((track) => track.readyState === 'ended')").await;
    pair.at_customer().await.until("document.querySelector('[data-video=muted]:not(:has([data-picture=camera]))')").await;

    pair.at_desk().await.press("#video-camera").await;
    browser.press_when_ready("#transfer").await;
    browser.press("[data-to-queue=support]").await;
    browser.until(ALL_OFF).await;
    pair.at_customer().await.until(ALL_OFF).await;
    browser.until(&says("main", "Video and screen sharing have ended.")).await;
    pair.browser.end().await;
}

mod nightly {
    use super::*;

    #[tokio::test]
    async fn video_goes_through_coturn_without_a_camera_and_is_held_while_the_agent_reads_another_chat() {
        require(&["turnserver"]);
        let (port, home) = (lease_ports(2), tempfile::tempdir().expect("a directory"));
        let arguments = format!(
            "-n -L 127.0.0.1 -E 127.0.0.1 -p {port} -r test --use-auth-secret --static-auth-secret {SECRET} --allow-loopback-peers \
         --no-cli --no-tls --no-dtls -l stdout --pidfile pid --db db"
        );
        let mut coturn = tokio::process::Command::new("turnserver");
        let _coturn =
            coturn.args(arguments.split(' ')).current_dir(&home).stdout(Stdio::null()).kill_on_drop(true).spawn().expect("coturn");
        let node =
            node(&format!("urls = ['turn:127.0.0.1:{port}?transport=tcp'], secret_file = 'turn.secret', relay_only = true"), "")
                .await;
        let pair = Pair::start(&node).await;
        let browser = &pair.browser;
        chat(browser, node.base()).await;
        pair.begin_chat().await;
        let visitor = NewVisitor { inbox: "shop".into(), ..NewVisitor::default() };
        let mut other = WebClient::open(node.base(), &visitor, None).await.expect("another customer");
        shows(browser, "#video").await;
        other.send_text("Hello").await.expect("sent");
        pair.accept_offer().await;
        other.wait_assigned().await.expect("an agent");
        let open_other = format!("void (location.hash = '#/inbox/{}')", other.conversation());
        browser.ask(&open_other).await;

        pair.at_customer().await.ask("window.failure = 'NotFoundError'").await;
        invite(browser, "camera").await;
        browser.until(&says("[data-problem]", "Your camera is off")).await;
        browser.press("#video-dismiss").await;
        pair.at_desk().await.press_when_ready("[data-reminder=invited] #video-return").await;
        shows(browser, "[data-video=consent]").await;
        look(browser, "video-desk-request").await;
        browser.press("#video-with-camera").await;
        shows(browser, "[data-video=live]").await;
        browser.until(HEARS).await;
        let kinds = "[...new Set(peers[0].remoteDescription.sdp.match(/typ \\w+/g))]";
        assert_eq!(browser.ask(kinds).await, json!(["typ relay"]));
        browser.press("#video-screen").await;
        plays(pair.at_customer().await, "screen").await;

        pair.at_desk().await.ask("void (location.hash = '#/reports')").await;
        browser.until(&says("[data-reminder]", "Sharing your screen")).await;
        browser.press("#video-dock-microphone").await;
        shows(pair.at_customer().await, "[data-video=muted]").await;
        pair.at_desk().await.press("#video-dock-microphone").await;
        shows(browser, "#video-dock-microphone[data-on=true]").await;
        browser.ask(&open_other).await;
        shows(browser, "[data-reminder=holding]").await;
        browser.until("peers[0].getSenders().every((sender) => !sender.track) && !document.querySelector('video')").await;
        look(browser, "video-desk-held").await;
        shows(pair.at_customer().await, "[data-video=held]:not(:has(video))").await;
        pair.at_desk().await.press_when_ready("#video-return").await;
        plays(pair.at_customer().await, "camera").await;
        shows(browser, "[data-video=live]:not(:has([data-picture=screen]))").await;
        browser.press("#video-end").await;
        browser.until(ALL_OFF).await;
        pair.at_desk().await.until(ALL_OFF).await;
        browser.until(&says(".thread", "The customer ended the video")).await;

        invite(browser, "camera").await;
        pair.at_customer().await.press_when_ready("#video-with-microphone").await;
        shows(pair.at_desk().await, "[data-video=live]").await;
        browser.ask("void (location.hash = '#/reports')").await;
        browser.press_when_ready("[data-reminder]:not([data-selected]) #video-dock-end").await;
        browser.until(ALL_OFF).await;
        pair.at_customer().await.until(ALL_OFF).await;
        pair.browser.end().await;
    }

    #[tokio::test]
    async fn another_customers_voice_call_holds_the_video_once_answered_and_signing_out_ends_it() {
        let line = "[[tenant.voice]]\nname = 'hotline'\naccount = 50\nclick_to_call = ['shop']\nnumbers = ['+1 555 0100']\n\
        sip.listen = '127.0.0.1:0'\ntrunk = [{ addresses = ['127.0.0.1'] }]";
        let node = node("", line).await;
        let pair = Pair::start(&node).await;
        let browser = &pair.browser;
        chat(browser, node.base()).await;
        pair.begin_chat().await;
        shows(browser, "#video").await;
        let open_first = format!(
            "void (location.hash = {})",
            browser.ask("'#/inbox/' + document.querySelector('.thread').dataset.conversation").await
        );
        // Another origin has another visitor.
        let caller = browser.another(false).await;
        chat(browser, &node.base().replace("127.0.0.1", "localhost")).await;
        write(browser, "May I call?").await;
        pair.accept_offer().await;
        browser.until(&says(".desk-list", "May I call?")).await;
        browser.ask(&open_first).await;
        browser.until(&says(".thread", "I cannot find")).await;
        pair.connect("camera").await;
        changes_microphone(browser).await;

        browser.switch(&caller).await;
        browser.press("#call").await;
        shows(pair.at_desk().await, "[data-control=answer]").await;
        let sent = "peers[0].getSenders().filter((sender) => sender.track).length";
        assert_eq!(browser.ask(sent).await, 2, "ringing interrupts nobody");
        browser.press_when_ready("[data-control=answer]").await;
        browser.ask(&open_first).await;
        browser.until("peers[1]?.connectionState === 'connected'").await;
        shows(browser, "[data-reminder=holding]").await;
        browser.until(&says("[data-video]", "is on hold")).await;
        assert_eq!(browser.ask(sent).await, 0);
        browser.switch(&caller).await;
        browser.press("#hang-up").await;
        plays(pair.at_customer().await, "camera").await;

        pair.at_desk().await.press("#sign-out").await;
        browser.press_when_ready("#leave").await;
        pair.at_customer().await.until(ALL_OFF).await;
        pair.browser.end().await;
    }

    #[tokio::test]
    async fn a_refusal_a_second_tab_a_reload_a_lost_peer_and_revoked_access_turn_the_cameras_off() {
        let node = node("", "").await;
        let pair = Pair::start(&node).await;
        let browser = &pair.browser;
        chat(browser, node.base()).await;
        pair.begin_chat().await;
        invite(browser, "microphone").await;
        pair.at_customer().await.ask("window.failure = 'NotAllowedError'").await;
        browser.press("#video-with-screen").await;
        browser.until(&says("[data-problem]", "Your screen was not shared")).await;
        browser.ask("delete window.failure").await;
        browser.press("#video-decline").await;
        pair.at_desk().await.until(ALL_OFF).await;
        browser.until(&says(".thread", "The customer declined")).await;

        pair.connect("screen").await;
        browser.another(false).await;
        chat(browser, node.base()).await;
        browser.press_when_ready("[data-video=elsewhere] #video-end").await;
        pair.at_customer().await.until(ALL_OFF).await;
        pair.at_desk().await.until(ALL_OFF).await;

        for (leaves, stays) in [(&pair.customer, &pair.desk), (&pair.desk, &pair.customer)] {
            pair.connect("camera").await;
            browser.switch(leaves).await;
            browser.reload().await;
            browser.run(TAP, vec![]).await;
            browser.switch(stays).await;
            browser.until(ALL_OFF).await;
        }

        pair.connect("camera").await;
        browser.ask("peers.at(-1).close()").await;
        browser.until(ALL_OFF).await;
        pair.at_customer().await.until(ALL_OFF).await;

        pair.connect("camera").await;
        node.say("PUT", "/v1/tenants/1/agents/1", r#"{"name":"Lin","disabled":true}"#).await;
        // The desk may already have left the page, which ends its tracks too.
        browser.until(&format!("typeof tracks === 'undefined' ? !document.querySelector('[data-video]') : {ALL_OFF}")).await;
        pair.at_customer().await.until(ALL_OFF).await;
        pair.browser.end().await;
    }
}
