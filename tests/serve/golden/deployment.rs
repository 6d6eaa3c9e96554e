//! One node or a cluster in a temporary directory, with mocks of everything that it calls.
//!
//! Addresses in the configuration are rewritten before every start, so a node only ever contacts ports that the test holds.

use crate::serve::talk::soon;
use crate::support::node::{Node, PATIENCE, Serve};
use axum::http::{HeaderMap, StatusCode};
use serde_json::Value;
use std::io::BufRead;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tidegate_channels::auth::system_clock;
use tidegate_channels::client::http::exchange;
use tidegate_channels::client::{NewVisitor, WebClient, open_session};
use tidegate_channels::wechat::crypto::Key;
use tidegate_channels::wechat::standin::{self, Standin};
use tidegate_harness::http::Request;
use tidegate_harness::{lease_address, lease_ports};
use tokio::time::sleep;

pub const ADMIN_TOKEN: &str = "golden-data-admin-token-for-tests-only";
pub const WECOM_SECRET: &str = "golden-secret";
/// The key of webhook signatures and of WeCom callbacks.
pub const KEY: &[u8] = b"golden data: a key for tests....";
/// [`KEY`] in base64, without padding.
pub const KEY_BASE64: &str = "Z29sZGVuIGRhdGE6IGEga2V5IGZvciB0ZXN0cy4uLi4";

/// Nodes `node1` to `nodeN`, each with a configuration file and a data directory of that name.
pub struct Deployment {
    pub nodes: Vec<Node>,
    pub names: Vec<String>,
    pub wecom: Arc<Standin>,
    pub receiver: Arc<Receiver>,
    pub receiver_url: String,
    wecom_url: String,
    program: PathBuf,
    /// The library that shifts the clock of `program`, once [`Self::set_clock`] has built it.
    clock_library: Option<tempfile::TempPath>,
    clock_shift_s: Arc<AtomicI64>,
    requests: AtomicU32,
    dir: tempfile::TempDir,
}

/// A mock of a webhook's endpoint.
#[derive(Default)]
pub struct Receiver {
    pub is_failing: AtomicBool,
    /// Headers and body of each delivery that it accepted.
    pub deliveries: Mutex<Vec<(HeaderMap, String)>>,
}

/// Polls until `attempt` succeeds; its last error is the failure message.
pub async fn eventually<T>(attempt: impl AsyncFn() -> Result<T, String>) -> T {
    let began = Instant::now();
    let mut result = attempt().await;
    while result.is_err() && began.elapsed() < PATIENCE {
        sleep(Duration::from_millis(50)).await;
        result = attempt().await;
    }
    result.unwrap_or_else(|error| panic!("{error}"))
}

/// Runs a program to a successful end and returns what it printed.
pub fn output(command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// Compiles a C file beside this one into a library for `LD_PRELOAD`.
pub(super) fn build_library(name: &str) -> tempfile::TempPath {
    let library = tempfile::NamedTempFile::new().expect("a temporary file").into_temp_path();
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/serve/golden").join(name);
    output(Command::new("cc").args(["-shared", "-fPIC"]).arg(source).arg("-o").arg(&library));
    library
}

/// Serves a mock on a free port, and returns its URL.
pub(super) async fn listen(routes: axum::Router) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    tokio::spawn(async move { axum::serve(listener, routes).await });
    url
}

impl Deployment {
    pub async fn new(program: PathBuf, size: usize) -> Self {
        let clock_shift_s = Arc::new(AtomicI64::new(0));
        let (shift, now_s) = (Arc::clone(&clock_shift_s), system_clock());
        let config = standin::Config {
            kind: standin::Kind::Kefu,
            mode: standin::Mode::Safe,
            json: false,
            callback: String::new(),
            key: Key::new("golden", KEY_BASE64, "wwgolden").expect("a key"),
            secret: WECOM_SECRET.into(),
            open_kfid: "wkgolden".into(),
            duplicates: 0,
            reorder: 0,
            tries_apart: Duration::from_millis(200),
            seed: 1,
        };
        let wecom = Standin::new(config, Arc::new(move || now_s().saturating_add_signed(shift.load(Ordering::Relaxed))));
        let receiver = Arc::new(Receiver::default());
        let shared = Arc::clone(&receiver);
        let receive = axum::routing::post(async move |headers: HeaderMap, body: String| {
            if shared.is_failing.load(Ordering::Relaxed) {
                return StatusCode::INTERNAL_SERVER_ERROR;
            }
            shared.deliveries.lock().expect("no panic").push((headers, body));
            StatusCode::NO_CONTENT
        });
        Self {
            nodes: Vec::new(),
            names: (1..=size).map(|number| format!("node{number}")).collect(),
            wecom_url: listen(standin::http::routes(Arc::clone(&wecom))).await,
            receiver_url: listen(axum::Router::new().route("/", receive)).await,
            wecom,
            receiver,
            program,
            clock_library: None,
            clock_shift_s,
            requests: AtomicU32::new(0),
            dir: tempfile::tempdir().expect("a temporary directory"),
        }
    }

    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Sets the wall clock of the WeCom mock and of processes that start from now on.
    pub fn set_clock(&mut self, unix_s: i64) {
        self.clock_shift_s.store(unix_s - system_clock()().cast_signed(), Ordering::Relaxed);
        self.clock_library.get_or_insert_with(|| build_library("clock.c"));
    }

    fn command(&self) -> Command {
        let mut command = Command::new(&self.program);
        command.current_dir(self.dir()).env_remove("TIDEGATE_LANG").env_remove("TIDEGATE_LOG");
        if let Some(library) = &self.clock_library {
            command.env("LD_PRELOAD", library).env("CLOCK_SHIFT_S", self.clock_shift_s.load(Ordering::Relaxed).to_string());
        }
        command
    }

    /// Runs `tidegate ARGUMENTS` in the directory, to a successful end.
    pub fn run(&self, arguments: &str) -> String {
        output(self.command().args(arguments.split(' ')))
    }

    /// As [`Self::run`], for a command that prints any number of JSON values.
    pub fn run_json(&self, arguments: &str) -> Value {
        serde_json::Deserializer::from_str(&self.run(arguments)).into_iter::<Value>().map(|value| value.expect("JSON")).collect()
    }

    /// The command that serves as the node `name`, with its API at `listen`. The cluster's nodes have the ports from `first_port` on.
    pub(super) fn serve(&self, name: &str, listen: &str, first_port: u16) -> Command {
        let file = self.dir().join(format!("{name}.toml"));
        let mut ports = first_port..;
        let readdress = |line: &str| match line.split_once(" = ") {
            Some(("api", _)) => format!("api = \"{}\"\n", self.wecom_url),
            Some(("address", _)) => format!("address = \"127.0.0.1:{}\"\n", ports.next().expect("a port")),
            _ => format!("{line}\n"),
        };
        let text: String = std::fs::read_to_string(&file).expect("a configuration").lines().map(readdress).collect();
        std::fs::write(&file, text).expect("written");
        let mut command = self.command();
        command.args(Serve::at(Path::new(name), listen).arg("-c").arg(file).command.get_args());
        command
    }

    /// Starts all nodes on fresh ports and waits until each of them serves.
    pub async fn start(&mut self) {
        let first_port = lease_ports(3);
        let start = |name: &String| {
            let command = self.serve(name, &lease_address(), first_port);
            // The first start of a cluster's node waits for the others.
            std::thread::spawn(move || Serve { command }.start())
        };
        let starting: Vec<_> = self.names.iter().map(start).collect();
        self.nodes = starting.into_iter().map(|node| node.join().expect("it starts")).collect();
        self.wecom.call_back_at(format!("{}/v1/callbacks/service", self.nodes[0].base()));
        let has_policy = |tenant: &Value| tenant["policy"].is_string();
        let serves =
            |status: &Value| status["ready"] == true && status["tenants"].as_array().is_some_and(|all| all.iter().all(has_policy));
        for at in 0..self.nodes.len() {
            self.until(at, "/v1/status", serves).await;
        }
    }

    /// Stops all nodes gracefully, which writes their snapshots.
    pub fn stop(&mut self) {
        let stopping: Vec<_> = self.nodes.drain(..).map(|node| std::thread::spawn(move || node.terminate())).collect();
        for node in stopping {
            let (status, log) = node.join().expect("it stops");
            assert!(status.success(), "{log}");
        }
    }

    /// `kill -9` for all nodes.
    pub fn kill(&mut self) {
        self.nodes.drain(..).for_each(Node::kill);
    }

    /// The status and body of an API request. A body that is not JSON becomes a string.
    pub async fn request(&self, at: usize, token: &str, method: &str, path: &str, body: &Value) -> (u16, Value) {
        let bearer = format!("Bearer {token}");
        let key = format!("{}-{}", self.nodes[at].pid(), self.requests.fetch_add(1, Ordering::Relaxed));
        let headers = [("authorization", &*bearer), ("content-type", "application/json"), ("idempotency-key", &key)];
        let body = if body.is_null() { Vec::new() } else { body.to_string().into_bytes() };
        let (head, bytes) = soon(path, exchange(&self.nodes[at].base(), method, path, &headers, body)).await;
        (head.status.as_u16(), serde_json::from_slice(&bytes).unwrap_or_else(|_| String::from_utf8_lossy(&bytes).into()))
    }

    /// An administrator's request to the first node, which must succeed.
    pub async fn write(&self, method: &str, path: &str, body: Value) -> Value {
        let (status, response) = self.request(0, ADMIN_TOKEN, method, path, &body).await;
        assert!((200..300).contains(&status), "{method} {path}: {status} {response}");
        response
    }

    /// Reads a path until `check` accepts the response.
    pub async fn read(&self, at: usize, path: &str, check: impl Fn(&Value) -> Result<(), String>) -> Value {
        eventually(async || {
            let (status, response) = self.request(at, ADMIN_TOKEN, "GET", path, &Value::Null).await;
            let checked = if status == 200 { check(&response) } else { Err(format!("{status} {response}")) };
            checked.map(|()| response).map_err(|error| format!("{}: GET {path}: {error}", self.names[at]))
        })
        .await
    }

    /// Reads a path until `holds` is true of the response.
    pub async fn until(&self, at: usize, path: &str, holds: impl Fn(&Value) -> bool) -> Value {
        self.read(at, path, |response| if holds(response) { Ok(()) } else { Err(format!("unexpected {response}")) }).await
    }

    /// The event stream of tenant 1, from its beginning to the event that `is_last` accepts.
    pub fn events(&self, at: usize, is_last: impl Fn(&Value) -> bool) -> Vec<Value> {
        let address = self.nodes[at].address();
        let request = Request::unchunked("/v1/tenants/1/events?after=0").header("host", &address).bearer(ADMIN_TOKEN);
        let stream = request.timeout(PATIENCE).open(&address).expect("sent");
        let (began, mut lines, mut events) = (Instant::now(), stream.lines(), Vec::new());
        while !events.last().is_some_and(&is_last) {
            assert!(began.elapsed() < PATIENCE, "{}: the last event is missing from {events:?}", self.names[at]);
            let line = lines.next().expect("the stream goes on").expect("a line");
            events.extend(line.strip_prefix("data:").map(|data| serde_json::from_str::<Value>(data).expect("JSON")));
        }
        events
    }

    /// A customer's page. The same name leads to the same conversation, however long ago its last session expired.
    pub async fn customer(&self, at: usize, inbox: &str, name: &str) -> WebClient {
        let visitor = NewVisitor { inbox: inbox.into(), visitor: Some(format!("{name:-<32}")), ..NewVisitor::default() };
        let base = self.nodes[at].base();
        let session = soon("a session", open_session(&base, &visitor)).await;
        soon("a page", WebClient::connect(&base, &session.token, 0)).await
    }
}
