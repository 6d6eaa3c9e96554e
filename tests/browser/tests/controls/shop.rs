//! A shop that uses every feature, in a network of its own. Every name and text in it carries markup.

use crate::support::{AWAKE, LIVE};
use crate::talk::post;
use crate::voice::sip::Audio;
use serde_json::{Value, json};
use std::process::Command;
use std::sync::Arc;
use std::time::Instant;
use tidegate_browser::{Browser, CONFIG, Node, PATIENCE, Site, patient};
use tidegate_channels::client::http::send;
use tokio::net::UdpSocket;

/// Set for the run of a test that is inside its network.
const INSIDE: &str = "TIDEGATE_IN_OWN_NETWORK";
const POST_TOKEN: &str = "mail-0123456789abcdef0123456789abcdef";
pub(crate) const PASSWORD: &str = "a long enough password";

const CHANNELS: &str = "
[[tenant.voice]]
name = 'hotline'
account = 50
numbers = ['+1 555 0100']
dial = ['+1555*']
record = true
sip.listen = '127.0.0.1:0'
trunk = [{ addresses = ['127.0.0.1'], server = 'sip:CARRIER' }]
[[tenant.email]]
name = 'support'
account = 25
queue = 'support'
address = 'support@shop.example'
post_token_file = 'post.token'
send.directory = 'sent'
[webhooks]
allow_inside = true
[resources]
public_addresses = false
networks = ['127.0.0.1/32']
sip.listen = '127.0.0.1:0'
";

const FEATURES: &str = "
[[survey]]
queue = 'sales'
asks = ['solved', 'satisfied']
[[order_kind]]
name = 'refund'
queue = 'support'
[[peak_plan]]
name = 'rush'
rule = [{ queue = 'sales', wait_over = '20s', action = 'callback' }]
";

/// A word behind markup that would end an attribute and add an element.
pub(crate) fn marked(word: &str) -> String {
    format!("\"><img src=x id=injected onerror=hacked=1>{word}")
}

/// Whether this is the run that has a network namespace with nothing but loopback. Any other run starts that one and fails with it.
///
/// Forms for providers default to real services, and their tests and sign-ins are pressed.
pub(crate) fn is_isolated() -> bool {
    if std::env::var_os(INSIDE).is_some() {
        return true;
    }
    let isolated = || {
        let mut command = Command::new("unshare");
        let path = format!("{}:/usr/sbin:/sbin", std::env::var("PATH").unwrap_or_default());
        // The sockets in /run could resolve names outside.
        let script = "mount -t tmpfs run /run; ip link set lo up; exec \"$@\"";
        command.args(["--map-root-user", "--net", "--mount", "sh", "-ec", script, "sh"]).env("PATH", path);
        command
    };
    if !isolated().arg("true").status().is_ok_and(|status| status.success()) {
        tidegate_harness::skip("no network namespace can be made");
    }
    let (program, thread) = (std::env::current_exe().expect("a path"), std::thread::current());
    let test = thread.name().expect("a test's thread has its name");
    let ran = isolated().arg(program).args(["--exact", test, "--nocapture"]).env(INSIDE, "1").output().expect("it runs");
    let [out, err] = [&ran.stdout, &ran.stderr].map(|text| String::from_utf8_lossy(text));
    assert!(ran.status.success() && (out.contains(" 1 passed") || out.contains("SKIPPED")), "{out}{err}");
    // Its count would be counted twice.
    out.lines().filter(|line| !line.starts_with("test result")).for_each(|line| println!("{line}"));
    false
}

/// A carrier whose subscribers answer at once, and say nothing unless the newest is given a `voice`.
pub(crate) async fn answer_calls(socket: UdpSocket, voice: Option<Arc<Audio>>) {
    let audio = UdpSocket::bind("127.0.0.1:0").await.expect("a socket");
    let (own, port) = (socket.local_addr().expect("an address"), audio.local_addr().expect("an address").port());
    let port = voice.as_ref().map_or(port, |voice| voice.port());
    let sdp = format!("v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\nm=audio {port} RTP/AVP 0\r\n");
    let mut buffer = [0; 4096];
    while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
        let request = String::from_utf8_lossy(&buffer[..length]);
        if request.starts_with("ACK") || request.starts_with("SIP/") {
            continue;
        }
        let mut response = format!("SIP/2.0 200 OK\r\nContact: <sip:{own}>\r\nContent-Type: application/sdp\r\n");
        for line in
            request.lines().filter(|line| ["Via:", "From:", "To:", "Call-ID:", "CSeq:"].iter().any(|name| line.starts_with(name)))
        {
            let tag = if line.starts_with("To:") && !line.contains("tag=") { ";tag=callee" } else { "" };
            response += &format!("{line}{tag}\r\n");
        }
        let body = if request.starts_with("INVITE") { sdp.as_str() } else { "" };
        if let Some(voice) = voice.as_ref().filter(|_| !body.is_empty()) {
            voice.send_to(&request);
        }
        let _lost = socket.send_to(format!("{response}Content-Length: {}\r\n\r\n{body}", body.len()).as_bytes(), from).await;
    }
}

pub(crate) struct Shop {
    pub(crate) node: Node,
    pub(crate) browser: Browser,
    mock: Site,
}

impl Shop {
    /// `None` for the run outside the network, once the run inside has passed.
    pub(crate) async fn open(has_microphone: bool) -> Option<Self> {
        Self::with(has_microphone, "", &[]).await
    }

    /// The same with further tables of the tenant, and their files.
    pub(crate) async fn with(has_microphone: bool, tables: &str, files: &[(&str, &str)]) -> Option<Self> {
        if !is_isolated() {
            return None;
        }
        let carrier = UdpSocket::bind("127.0.0.1:0").await.expect("a socket");
        let channels = CHANNELS.replace("CARRIER", &carrier.local_addr().expect("an address").to_string());
        tokio::spawn(answer_calls(carrier, None));
        let config = CONFIG
            .replace("units = 3", "units = 8")
            .replace("sales = 8", "sales = 8, support = 5")
            .replace("sales = 4", "sales = 6");
        let policy = patient().replace("[[queue]]\nname = \"support\"", "[[queue]]\nname = \"support\"\nasync = true");
        let mut texts = [config + tables + &channels, policy + FEATURES];
        for word in ["Harbour Shop", "Hello! How can we help?", "Lin", "Chen", "Sales", "Support", "Sold", "Lunch"] {
            texts = texts.map(|text| {
                text.replace(&format!("\"{word}\""), &format!("'{}'", marked(word.split([' ', '!']).next().unwrap_or(word))))
            });
        }
        let node = Node::with("127.0.0.1:0", &texts[0], &texts[1], &[&[("post.token", POST_TOKEN)], files].concat()).await;
        let microphone =
            ["--use-fake-device-for-media-stream", "--use-fake-ui-for-media-stream", "--allow-loopback-in-peer-connection"];
        let browser = Browser::start(1280, 800, &[AWAKE, if has_microphone { &microphone } else { &[] }].concat()).await;
        let shop = Self { node, browser, mock: Site::serve("").await };
        shop.call("PUT", "~/replies/hi", json!({ "title": marked("Title"), "text": marked("Reply") })).await;
        shop.call("PUT", "~/faq/gifts", json!({ "questions": [marked("Question")], "answer": marked("Answer") })).await;
        Some(shop)
    }

    /// The address of a server that accepts every request.
    pub(crate) fn mock(&self) -> String {
        self.mock.base().replace("localhost", "127.0.0.1")
    }

    /// An administrator's request, which must succeed. `~` is the tenant.
    pub(crate) async fn call(&self, method: &str, path: &str, body: Value) -> Value {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let answer = self.node.say(method, &path.replace('~', "/v1/tenants/1"), &body).await;
        assert!(!answer["type"].as_str().is_some_and(|kind| kind.starts_with("/problems/")), "{method} {path} {body}: {answer}");
        answer
    }

    /// Asks until `find` finds something in the answer.
    pub(crate) async fn until(&self, path: &str, find: impl Fn(&Value) -> Option<&Value>) -> Value {
        let begun = Instant::now();
        loop {
            let answer = self.call("GET", path, Value::Null).await;
            if let Some(found) = find(&answer) {
                return found.clone();
            }
            assert!(begun.elapsed() < PATIENCE, "{path}: {answer}");
            // Paces: asks again, and leaves the node the processor.
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    }

    pub(crate) async fn act(&self, seat: u64, command: Value) {
        self.call("POST", &format!("~/seats/{seat}/commands"), command).await;
    }

    async fn upload(&self, path: &str, token: &str, media_type: &str, body: Vec<u8>) -> Value {
        let bearer = format!("Bearer {token}");
        let headers = [("authorization", bearer.as_str()), ("content-type", media_type)];
        let (status, answer) = send(self.node.base(), "POST", path, &headers, body).await.expect("an answer");
        assert!(status < 300, "{path}: {answer}");
        answer
    }

    /// A visitor who waits, with a name, a message and a picture. Returns the conversation.
    pub(crate) async fn chat(&self, queue: &str) -> String {
        let headers = [("content-type", "application/json")];
        let inbox = json!({ "inbox": "shop" }).to_string().into_bytes();
        let (_, session) = send(self.node.base(), "POST", "/v1/web/sessions", &headers, inbox).await.expect("an answer");
        let token = session["token"].as_str().expect("a token");
        let file = self.upload("/v1/web/files", token, "image/png", include_bytes!("../pixel.png").to_vec()).await;
        let attributes = json!({ "order": marked("Attribute") });
        for (act, body) in [
            ("begin", json!({ "client_msg_id": "b", "queue": queue })),
            (
                "profile",
                json!({ "client_msg_id": "p", "name": marked("Visitor"), "email": "ann@customer.example", "attributes": attributes }),
            ),
            ("messages", json!({ "client_msg_id": "f", "file": file["file"], "name": marked("File.png") })),
            ("messages", json!({ "client_msg_id": "m", "text": marked("Message about tea") })),
        ] {
            let (status, answer) = post(&self.node, token, act, &body).await;
            assert_eq!(status, 200, "{act}: {answer}");
        }
        session["conversation"].as_str().expect("an id").to_owned()
    }

    /// A mail that waits, with HTML, a quote and an attachment. Returns the conversation.
    pub(crate) async fn mail(&self) -> String {
        let id = std::time::UNIX_EPOCH.elapsed().expect("a time").as_nanos();
        let [sender, file] = ["Sender", "Attachment.txt"].map(|word| marked(word).replace('"', "\\\""));
        let html = format!(
            "<p onclick=hacked=1><b>Bold</b> {}</p><script id=injected>hacked=1</script><svg id=injected onload=hacked=1></svg>\
             <iframe id=injected></iframe><a href='javascript:hacked=1'>Link</a>{}<blockquote>Earlier</blockquote>",
            marked("Body").replace('<', "&lt;"),
            marked("")
        );
        let mail = format!(
            "From: \"{sender}\" <wei{id}@customer.example>\nTo: support@shop.example\nCc: li@customer.example\nSubject: {}\n\
             Message-ID: <{id}@customer.example>\nMIME-Version: 1.0\nContent-Type: multipart/mixed; boundary=b\n\n\
             --b\nContent-Type: text/html\n\n{html}\n\
             --b\nContent-Type: text/plain\nContent-Disposition: attachment; filename=\"{file}\"\n\nTea\n--b--\n",
            marked("Subject")
        );
        let before = self.call("GET", "~/contacts", Value::Null).await.to_string();
        self.upload("/v1/mail/support", POST_TOKEN, "message/rfc822", mail.replace('\n', "\r\n").into_bytes()).await;
        let is_new = |one: &&Value| !before.contains(&one["conversation"].to_string());
        let contact = self.until("~/contacts", |page| page["contacts"].as_array()?.iter().find(is_new)).await;
        contact["conversation"].as_str().expect("an id").to_owned()
    }

    /// An agent takes a waiting conversation, answers and adds a note. Returns the claim.
    pub(crate) async fn serve(&self, seat: u64, conversation: &str) -> Value {
        self.act(seat, json!({ "act": "pick", "conversation": conversation })).await;
        let is_it = |claim: &&Value| claim["conversation"] == conversation;
        let claim =
            self.until(&format!("~/seats/{seat}"), |seat| seat["claims"].as_array()?.iter().find(is_it)).await["claim"].take();
        self.act(seat, json!({ "act": "send", "claim": claim, "text": marked("Response") })).await;
        self.act(seat, json!({ "act": "whisper", "claim": claim, "text": marked("Note") })).await;
        claim
    }

    /// Ends all that an agent has, and takes no offers.
    pub(crate) async fn clear(&self, seat: u64) {
        let path = format!("/v1/tenants/1/seats/{seat}");
        let try_to = async |command: Value| self.node.say("POST", &format!("{path}/commands"), &command.to_string()).await;
        for command in
            [json!({ "act": "sign_in" }), json!({ "act": "away", "away": false }), json!({ "act": "pause", "reason": "break" })]
        {
            try_to(command).await;
        }
        let work = self.node.ask(&path).await;
        for offer in work["offers"].as_array().expect("offers") {
            try_to(json!({ "act": "decline", "offer": offer["offer"], "reason": "busy" })).await;
        }
        for claim in work["claims"].as_array().expect("claims") {
            // Either may be done already.
            try_to(json!({ "act": "end", "claim": claim["claim"] })).await;
            try_to(json!({ "act": "wrap_up", "claim": claim["claim"], "code": "other" })).await;
        }
        self.until(&path, |seat| seat["claims"].as_array()?.is_empty().then_some(seat)).await;
    }

    pub(crate) async fn cancel_waiting(&self) {
        for contact in self.call("GET", "~/contacts?state=waiting", Value::Null).await["contacts"].as_array().expect("contacts") {
            let id = contact["contact"].as_str().expect("an id");
            self.call("POST", &format!("~/contacts/{id}/cancel"), json!({ "reason": "withdrawn" })).await;
        }
    }

    /// A customer's record, with a chat that Chen has finished. Returns the customer and the conversation.
    pub(crate) async fn past_customer(&self) -> (String, String) {
        let conversation = self.chat("sales").await;
        let phone = format!("+1555{:07}", std::time::UNIX_EPOCH.elapsed().expect("a time").subsec_micros());
        let record = json!({ "name": marked("Customer"), "phones": [phone], "note": marked("Remark"), "attributes": { "plan": marked("Plan") } });
        let customer = self.call("POST", "~/customers", record).await;
        self.call("POST", &format!("~/conversations/{conversation}/identities"), json!({ "by": "phone", "value": phone })).await;
        self.act(2, json!({ "act": "sign_in" })).await;
        let claim = self.serve(2, &conversation).await;
        let tags = json!({ "tags": [marked("Tag")] }).to_string().into_bytes();
        let bearer = format!("Bearer {}", self.node.agent(1));
        let headers = [("authorization", bearer.as_str()), ("content-type", "application/json")];
        let tagged = send(self.node.base(), "PUT", &format!("/v1/desk/conversations/{conversation}/tags"), &headers, tags).await;
        assert!(matches!(tagged, Ok((200, _))), "{tagged:?}");
        self.act(2, json!({ "act": "end", "claim": claim })).await;
        self.act(2, json!({ "act": "wrap_up", "claim": claim, "code": "sold" })).await;
        let has_ended = |one: &&Value| one["conversation"] == conversation.as_str() && !one["exit"].is_null();
        self.until("~/history", |page| page["contacts"].as_array()?.iter().find(has_ended)).await;
        (customer["id"].as_str().expect("an id").to_owned(), conversation)
    }

    /// An administrator who is also the agent Wang. Returns the session's token.
    pub(crate) async fn team_lead(&self) -> String {
        self.call("PUT", "/v1/users/wang", json!({ "role": "admin", "tenant": 1, "seat": "3" })).await;
        let invitation = self.call("POST", "/v1/users/wang/invitation", json!({})).await;
        let session =
            self.call("POST", "/v1/auth/invitation", json!({ "invitation": invitation["invitation"], "password": PASSWORD })).await;
        session["token"].as_str().expect("a token").to_owned()
    }

    /// Leaves the page, and clears what it has stored.
    pub(crate) async fn forget(&self) {
        self.browser.go(&format!("{}/healthz", self.node.base())).await;
        self.browser.run("localStorage.clear(); sessionStorage.clear()", vec![]).await;
    }

    /// Loads a page, such as `console`, with a token.
    pub(crate) async fn load(&self, page: &str, token: &str) {
        self.forget().await;
        self.browser.go(&format!("{}/{page}/?lang=en#token={token}", self.node.base())).await;
        self.browser.until(if page == "console" { "document.querySelector('[data-section]')" } else { LIVE }).await;
    }
}
