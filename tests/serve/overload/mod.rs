//! Admission control. The tests here keep an embedded server's runtime late with a task that hogs it, so they depend on no speed.
//! `nightly` overloads real processes.

mod load;
mod nightly;

use crate::serve::configured::Site;
use crate::serve::proxy::TLS;
use crate::serve::talk::soon;
use crate::serve::webhooks;
use crate::support::nginx::{EXAMPLE, Nginx, certify};
use crate::support::node::{Answer, PATIENCE};
use crate::support::run::tidegate;
use crate::support::sip::until;
use crate::voice::{line, metric, phone::Phone};
use serde_json::json;
use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use tidegate_channels::client::{Begin, NewVisitor, WebClient, open_session};
use tidegate_harness::http::Request;
use tidegate_router::auth::Role;
use tidegate_server::Server;
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinHandle;
use tokio_tungstenite::tungstenite::{self, Message};

const MORE: &str = "[[tenant.inbox]]\nname = 'vip'\naccount = 2\n\
                    [[tenant.email]]\nname = 'support'\naccount = 25\naddress = 'support@shop.example'\n\
                    smtp.listen = '127.0.0.1:0'\nsend.directory = 'sent'\n\
                    [[tenant]]\nid = 2\npolicy = 'policy.toml'\n[[tenant.inbox]]\nname = 'quiet'\naccount = 3\n\
                    [admission]\nruntime_delay_ms = 14\ninput_delay_ms = 10000\nmin_per_second = 1\n";

/// A server with all four channels and a second tenant, on a runtime with one thread.
struct Shop {
    server: Server,
    runtime: Runtime,
    dir: tempfile::TempDir,
}

impl Shop {
    fn start() -> Self {
        Self::with("")
    }

    fn with(sections: &str) -> Self {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime");
        let dir = tempfile::tempdir().expect("a temporary directory");
        webhooks::configured(dir.path(), &runtime.block_on(webhooks::provider()).0);
        let file = dir.path().join("tidegate.toml");
        let text = std::fs::read_to_string(&file).expect("read").replacen("id = 1", "id = 1\npriority_accounts = ['vip']", 1);
        std::fs::write(&file, format!("segment_mib = 1\n{text}{}{MORE}{sections}", line("", ""))).expect("written");
        certify(dir.path());
        let builder = Server::builder().config_file(file).listen("127.0.0.1:0").admin_token("ops", Role::Admin, Site::ADMIN);
        Self { server: runtime.block_on(builder.start()).expect("it starts"), runtime, dir }
    }

    fn address(&self) -> String {
        self.server.base().trim_start_matches("http://").to_owned()
    }

    fn metric(&self, name: &str) -> u64 {
        let text = curl(self.dir.path(), &format!("{}/metrics", self.server.base()), &["--oauth2-bearer", Site::ADMIN]);
        metric(&text, &format!("tidegate_admission_{name}"))
    }

    /// Keeps the runtime late until the task is aborted. Each turn is just over the configured limit, which must itself be well above
    /// the few milliseconds that a busy machine adds; otherwise the node never recovers.
    fn hog(&self) -> JoinHandle<()> {
        let hog = self.runtime.spawn(async {
            loop {
                std::thread::park_timeout(Duration::from_millis(15));
                tokio::task::yield_now().await;
            }
        });
        until("the node to limit", || (self.metric("limiting") == 1).then_some(()));
        hog
    }

    fn session(&self, body: &serde_json::Value) -> Answer {
        Answer::of(&self.address(), "POST", "/v1/web/sessions", "", "application/json", &body.to_string())
    }

    /// Asks for more sessions than the tenant's bucket holds. Those of `vip` leave it in debt, so that ordinary customers are
    /// refused for some seconds. Returns how many were refused.
    fn exhaust(&self, inbox: &str) -> u64 {
        let request = || Request::new("a", "POST", "/v1/web/sessions");
        let body = &json!({"inbox": inbox}).to_string();
        let mut stream = TcpStream::connect(self.address()).expect("it listens");
        stream
            .write_all(&[request().body(body).to_bytes().repeat(119), request().close().body(body).to_bytes()].concat())
            .expect("sent");
        let mut answers = String::new();
        stream.read_to_string(&mut answers).expect("answers");
        let [admitted, refused] = ["HTTP/1.1 201", "HTTP/1.1 503"].map(|status| answers.matches(status).count());
        assert!(refused > 0 && admitted + refused == 120, "a refusal leaves the connection open: {admitted}, {refused}");
        refused as u64
    }

    /// Opens a socket, as a new connection's first request or after another. Returns the delay with which it is refused unread.
    fn socket(&self, query: &str, is_first: bool) -> Option<u64> {
        let mut stream = TcpStream::connect(self.address()).expect("it listens");
        stream.set_read_timeout(Some(PATIENCE)).expect("a time limit");
        if !is_first {
            stream.write_all(&Request::new("a", "HEAD", "/healthz").to_bytes()).expect("sent");
            assert!(BufReader::new(&stream).lines().any(|line| line.expect("text").is_empty()));
        }
        let (mut socket, _) = tungstenite::client(format!("ws://a/v1/web/ws{query}"), stream).expect("an upgrade");
        socket.send(Message::Ping(Vec::new().into())).expect("sent");
        let Message::Text(text) = socket.read().expect("a frame") else { return None };
        let frame: serde_json::Value = serde_json::from_str(&text).expect("JSON");
        assert_eq!((&frame["type"], &frame["problem"]["type"]), (&json!("error"), &json!("/problems/busy")));
        assert!(matches!(socket.read(), Ok(Message::Close(Some(close))) if u16::from(close.code) == 1013));
        Some(frame["problem"]["retry_after_ms"].as_u64().expect("a delay"))
    }

    /// The reply to RCPT.
    fn recipient(&self) -> String {
        let mut stream = TcpStream::connect(self.server.listener("smtp").expect("a listener")).expect("it listens");
        stream.write_all(b"HELO a\r\nMAIL FROM:<wei@example.com>\r\nRCPT TO:<support@shop.example>\r\n").expect("sent");
        BufReader::new(stream).lines().nth(3).expect("four replies").expect("text")
    }
}

/// What curl prints. It trusts the certificate in `dir`.
fn curl(dir: &Path, url: &str, options: &[&str]) -> String {
    let mut curl = Command::new("curl");
    curl.args(["-s", "--noproxy", "*", "--max-time", &PATIENCE.as_secs().to_string(), "--cacert"]).arg(dir.join("certificate.pem"));
    String::from_utf8_lossy(&curl.args(options).arg(url).output().expect("curl runs").stdout).into_owned()
}

/// Checks that sessions are refused on one connection that stays open, and a socket by its frames. Returns the number of refusals.
fn refusals_over_tls(dir: &Path, base: &str) -> u64 {
    let options = ["-Z", "--parallel-max", "8", "-d", r#"{"inbox":"vip"}"#, "-w", "\n=%{http_code} %{num_connects}\n"];
    let sessions = curl(dir, &format!("{base}/v1/web/sessions?[1-100]"), &options);
    assert!(sessions.matches("=503 0").count() > 8, "{sessions}");
    let upgrade = ["-Hconnection: upgrade", "-Hupgrade: websocket", "-Hsec-websocket-version: 13", "-Hsec-websocket-key: a", "-D-"];
    let socket = curl(dir, &format!("{base}/v1/web/ws?inbox=shop"), &upgrade);
    assert!(socket.starts_with("HTTP/1.1 101") && socket.contains(r#"{"type":"error","problem":{"#), "{socket}");
    sessions.matches("=503").count() as u64 + 1
}

#[test]
fn a_late_node_refuses_the_floods_newcomers_and_nobody_else() {
    let shop = Shop::start();
    let base = shop.server.base();
    let (known, open, mut page) = shop.runtime.block_on(async {
        let session = open_session(&base, &NewVisitor { inbox: "shop".into(), ..NewVisitor::default() }).await.expect("a session");
        let mut page = WebClient::connect(&base, &session.token, 0).await.expect("a page");
        soon("begin", page.begin(&Begin::default())).await;
        (session.visitor, session.conversation, page)
    });
    let hog = shop.hog();

    let (mut delays, mut refused) = (BTreeSet::new(), shop.exhaust("shop"));
    for _ in 0..5 {
        assert_eq!(shop.session(&json!({"inbox": "vip"})).status, 201);
    }
    refused += shop.exhaust("vip");
    for body in [json!({"inbox": "shop"}), json!({"inbox": "shop", "visitor": "0123456789abcdef"})] {
        let answer = shop.session(&body);
        let delay = answer.problem(503, "busy")["retry_after_ms"].as_u64().expect("a delay");
        assert!(answer.headers.contains(&format!("retry-after: {}\r", delay.div_ceil(1_000))), "{}", answer.headers);
        delays.insert(delay);
        refused += 1;
    }
    for is_first in [true, false] {
        refused += shop.exhaust("vip");
        for query in ["?inbox=shop", "?inbox=shop&resume=0000000000000000000000000000002a"] {
            delays.insert(shop.socket(query, is_first).expect("a refusal"));
            refused += 1;
        }
        for query in ["", "?inbox=quiet", "?inbox=shop&resume=any", &format!("?inbox=shop&resume={open}")] {
            assert_eq!(shop.socket(query, is_first), None, "{query}");
        }
    }
    assert!(delays.len() > 3 && delays.iter().all(|delay| (1_000..=30_000).contains(delay)), "{delays:?}");
    for _ in 0..5 {
        for body in [json!({"inbox": "quiet"}), json!({"inbox": "shop", "visitor": known})] {
            assert_eq!(shop.session(&body).status, 201, "{body}");
        }
    }
    shop.runtime.block_on(soon("an admitted customer's message", page.send_text("still here")));
    assert_eq!(shop.metric("refused_total{tenant=\"1\"}"), refused);
    assert_eq!([shop.metric("refused_total{tenant=\"2\"}"), shop.metric("admitted_total{tenant=\"2\"}")], [0, 5]);

    hog.abort();
    until("the node to recover", || (shop.metric("limiting") == 0).then_some(()));
    assert_eq!(shop.session(&json!({"inbox": "shop"})).status, 201);
}

#[test]
fn each_channel_refuses_in_its_own_terms() {
    let shop = Shop::start();
    let write = |customer: u32, id: u32| {
        let body = json!({"event": "message", "id": id.to_string(), "user": {"phone": customer.to_string()}, "body": "hello"});
        shop.runtime.block_on(webhooks::call(&shop.address(), "the-new-key", &body.to_string())).0
    };
    assert_eq!(write(0, 0), 200);
    let _hog = shop.hog();
    let mut refused = shop.exhaust("vip");
    assert_eq!([write(1, 1), write(0, 2)], [503, 200], "a new customer, and one with an open contact");
    refused += shop.exhaust("vip");
    assert_eq!(shop.recipient(), "451 4.3.2 The server is overloaded; try again later");
    refused += shop.exhaust("vip");
    let mut phone = Phone { peer: shop.server.listener("sip").expect("a listener"), ..Phone::new(0.0) };
    assert_eq!(phone.invite("", "sendrecv").status(), 503);
    assert_eq!(shop.metric("refused_total"), refused + 3);
}

#[test]
fn a_refusal_before_the_http_server_ends_the_connection_cleanly() {
    let shop = Shop::start();
    let _hog = shop.hog();
    shop.exhaust("vip");
    let request =
        Request::new("a", "POST", "/v1/web/sessions").header("origin", "https://shop.example").body(r#"{"inbox":"shop"}"#);
    let mut stream = until("an early refusal", || {
        let stream = request.open(&shop.address()).expect("sent").into_inner();
        let mut head = [0; 1_024];
        let length = stream.peek(&mut head).expect("an answer");
        String::from_utf8_lossy(&head[..length]).contains("connection: close").then_some(stream)
    });
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("closed, not reset");
    assert!(
        answer.starts_with("HTTP/1.1 503 ") && answer.contains("access-control-allow-origin: *") && answer.ends_with('}'),
        "{answer}"
    );
}

#[test]
fn a_request_that_comes_late_is_still_refused_before_the_http_server() {
    let shop = Shop::start();
    let _hog = shop.hog();
    let request = Request::new("a", "POST", "/v1/web/sessions").body(r#"{"inbox":"shop"}"#).to_bytes();
    until("an early refusal", || {
        let mut stream = TcpStream::connect(shop.address()).expect("it listens");
        // Connections are accepted in order, so the first was silent when the node took it.
        shop.exhaust("vip");
        stream.write_all(&request).expect("sent");
        let mut head = [0; 1_024];
        let length = stream.read(&mut head).expect("an answer");
        String::from_utf8_lossy(&head[..length]).contains("connection: close").then_some(())
    });
}

#[test]
fn a_node_refuses_under_its_own_tls() {
    let shop = Shop::with(TLS);
    let _hog = shop.hog();
    assert_eq!(refusals_over_tls(shop.dir.path(), &shop.server.base()), shop.metric("refused_total"));
}

#[test]
fn nginx_passes_refusals_on_and_serves_the_chat_page_by_itself() {
    let (shop, mut nginx) = (Shop::start(), Nginx::under("/support"));
    nginx.start(EXAMPLE, &shop.address());
    let hog = shop.hog();
    assert_eq!(refusals_over_tls(nginx.dir.path(), &nginx.base), shop.metric("refused_total"));
    hog.abort();

    let statuses = || {
        ["/widget.js", "/chat/?inbox=shop", "/v1/web/inbox?inbox=shop", "/healthz"]
            .map(|path| curl(nginx.dir.path(), &format!("{}{path}", nginx.base), &["-o/dev/null", "-w%{http_code}"]))
    };
    assert_eq!(statuses(), ["200"; 4]);
    shop.runtime.block_on(shop.server.drain()).expect("it stops");
    assert_eq!(statuses(), ["200", "200", "200", "502"]);
}

#[test]
fn an_overloaded_inbox_has_a_waiting_line_which_nginx_answers_for() {
    let (shop, mut nginx) = (Shop::start(), Nginx::under(""));
    nginx.start(EXAMPLE, &shop.address());
    let line_at = |base: &str, inbox: &str| {
        let text = curl(nginx.dir.path(), &format!("{base}/v1/web/waiting_line?inbox={inbox}"), &[]);
        serde_json::from_str::<serde_json::Value>(&text).expect("JSON")
    };
    let node = shop.server.base();
    assert_eq!(line_at(&node, "shop"), json!({}));
    assert_eq!(line_at(&node, "nobody")["type"], "/problems/unknown-inbox");

    let hog = shop.hog();
    let line = until("a line", || {
        shop.exhaust("vip");
        line_at(&nginx.base, "shop").get("line").cloned()
    });
    let time = |name: &str| line[name].as_u64().expect(name);
    assert!(time("turn_ms") <= time("now_ms") && time("head_start_ms") > 0, "{line}");
    assert_eq!([line_at(&node, "vip"), line_at(&node, "quiet")], [json!({}), json!({})]);
    until("two answers with one time, from nginx's cache", || {
        shop.exhaust("vip");
        let first = line_at(&nginx.base, "shop");
        (first.get("line").is_some() && first == line_at(&nginx.base, "shop")).then_some(())
    });
    shop.exhaust("vip");
    assert!(shop.socket("?inbox=shop&called=1", true).is_some(), "the node's limit still decides");

    hog.abort();
    until("the line to end", || (line_at(&nginx.base, "shop") == json!({})).then_some(()));
}

#[test]
fn one_tenants_session_rate_is_not_anothers() {
    let site = Site::new();
    site.edit("tidegate.toml", "data_dir = \"data\"", "data_dir = 'data'\nweb.sessions_per_second = 3");
    site.edit(
        "tidegate.toml",
        "[[tenant]]",
        "[[tenant]]\nid = 2\npolicy = 'policy.toml'\n[[tenant.inbox]]\nname = 'quiet'\naccount = 3\n[[tenant]]",
    );
    let node = site.start();
    let open = |inbox: &str| node.admin_request("POST", "/v1/web/sessions", "", "", &json!({"inbox": inbox}).to_string()).status;
    assert!((0..500).any(|_| open("shop") == 429));
    assert_eq!([open("quiet"), open("quiet"), open("quiet")], [201; 3]);
    assert_eq!(metric(&node.admin_request("GET", "/metrics", Site::ADMIN, "", "").text, "tidegate_web_sessions_limited_total"), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_spent_session_rate_lets_in_only_customers_with_an_open_contact() {
    let site = Site::new();
    let node = site.start();
    let quotas = json!({ "settings": { "web_sessions_per_second": 1 } }).to_string();
    let new = NewVisitor { inbox: "shop".into(), ..NewVisitor::default() };
    let mut page = soon("a page", WebClient::open(&node.base(), &new, None)).await;
    soon("begin", page.begin(&Begin::default())).await;
    assert!(
        node.admin_request("PUT", "/v1/tenants/1/resources/quotas/default", Site::ADMIN, "application/json", &quotas).status < 300
    );
    let open = |visitor: &str| {
        node.admin_request("POST", "/v1/web/sessions", "", "", &json!({ "inbox": "shop", "visitor": visitor }).to_string()).status
    };
    for _ in 0..5 {
        assert!((0..100).any(|_| open(&"a".repeat(32)) == 429));
        assert_eq!(open(page.visitor()), 201);
    }
}

#[test]
fn wrong_settings_are_named() {
    let site = Site::new();
    site.edit("tidegate.toml", "data_dir = \"data\"", "data_dir = 'data'\nadmission.input_delay_ms = 0");
    site.edit("tidegate.toml", "id = 1", "id = 1\nadmission_weight = 1001\npriority_accounts = ['shpo']");
    let faults = [
        "admission.input_delay_ms: must be 1 to 10000, found 0",
        "tenant.admission_weight: must be 1 to 1000, found 1001",
        "tenant.priority_accounts: unknown name \"shpo\"",
    ];
    tidegate(["config", "check", site.path("tidegate.toml").to_str().expect("UTF-8")]).ends(3, &faults);
}
