//! What holds as time passes, and between tenants: grants end, people are not seats, erasure finds its customer, limits are separate.

mod changes;
mod customers;
mod golden;
mod grants;
pub(crate) mod lifecycle;
mod limits;
pub(super) mod sign_in;

use super::configured::Site;
use super::workplace::{ok, text};
use crate::support::node::{Node, PATIENCE};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader};
use std::net::TcpStream;
use tidegate_harness::http::Request;

const ADMIN: &str = Site::ADMIN;

/// An open stream of server-sent events.
pub struct Stream {
    pub status: u16,
    lines: BufReader<TcpStream>,
}

impl Stream {
    pub fn open(node: &Node, token: &str, path: &str) -> Self {
        let request = Request::unchunked(&format!("/v1/{path}")).bearer(token).timeout(PATIENCE);
        let (mut lines, mut first) = (request.open(&node.address()).expect("sent"), String::new());
        lines.read_line(&mut first).expect("a status line");
        Self { status: first.split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a status"), lines }
    }

    /// The next events of an event stream.
    pub fn events(self, count: usize) -> Vec<Value> {
        assert_eq!(self.status, 200);
        let data = self
            .lines
            .lines()
            .filter_map(|line| serde_json::from_str::<Value>(line.expect("an event").strip_prefix("data:")?).ok());
        data.filter(|event| event["type"].is_string()).take(count).collect()
    }

    /// A whole download. Unlike an event stream it has no heartbeat, so the timeout of each read notices a hang.
    #[track_caller]
    pub fn download(self) -> String {
        assert_eq!(self.status, 200);
        self.lines.lines().map(|line| line.expect("the download ends")).collect::<Vec<_>>().join("\n")
    }

    /// Everything that an event stream sends until the node ends it.
    #[track_caller]
    pub fn rest(self) -> String {
        assert_eq!(self.status, 200);
        let began = std::time::Instant::now();
        let line = |line: std::io::Result<String>| {
            assert!(began.elapsed() < PATIENCE / 3, "the stream goes on");
            line.expect("the stream ends")
        };
        self.lines.lines().map(line).collect::<Vec<_>>().join("\n")
    }
}

/// Creates a small tenant, and returns a token of its administrator. All such tokens have the same name.
fn tenant(node: &Node, id: u32) -> String {
    ok(node, ADMIN, "PUT", &format!("tenants/{id}"), json!({ "size": "small" }));
    text(&ok(node, ADMIN, "POST", "tokens", json!({ "name": "owner", "role": "admin", "tenant": id }))["token"])
}

/// The example shop with one more setting of `sign_in`.
fn site_with(sign_in: &str) -> Site {
    let site = Site::new();
    site.edit("tidegate.toml", "# sign_in.totp", &format!("sign_in.{sign_in}\n#"));
    site
}

/// Creates a task in tenant 1 with these further fields.
#[track_caller]
fn task(node: &Node, mut fields: Value) -> Value {
    fields["account"] = json!(1);
    let answer = super::resources::post(node, ADMIN, "~/contacts", fields);
    assert_eq!(answer.status, 201, "{}", answer.text);
    answer.json()
}
