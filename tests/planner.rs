//! `tidegate planner` as a process: its page, what it refuses, and that work survives `kill -9`.

use crate::support::node::{PATIENCE, signal};
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use tidegate_harness::http::{Request, Response};

pub(crate) struct Planner {
    child: Child,
    /// `HOST:PORT`.
    pub(crate) address: String,
}

impl Planner {
    pub(crate) fn start(dir: &Path) -> Self {
        let mut command = Command::new(env!("CARGO_BIN_EXE_tidegate"));
        command.args(["planner", "--json", "--listen", "127.0.0.1:0", "--dir"]).arg(dir);
        let child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().expect("the binary runs");
        let (mut planner, mut line) = (Self { child, address: String::new() }, String::new());
        BufReader::new(planner.child.stdout.take().expect("piped")).read_line(&mut line).expect("it prints UTF-8");
        let line: Value = serde_json::from_str(&line).expect("one line of JSON");
        planner.address = line["address"].as_str().expect("an address").trim_start_matches("http://").to_owned();
        planner
    }

    /// Calls an operation at a path below `workforce/`.
    pub(crate) fn request(&self, method: &str, path: &str, body: impl AsRef<[u8]>) -> Response {
        self.send(self.prepare(method, path).body(body))
    }

    fn prepare(&self, method: &str, path: &str) -> Request {
        Request::new(&self.address, method, &format!("/v1/tenants/1/workforce/{path}"))
    }

    fn send(&self, request: Request) -> Response {
        request.close().timeout(PATIENCE).send(&self.address).expect("a response")
    }
}

impl Drop for Planner {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
fn the_planner_serves_only_its_own_page_and_keeps_work_through_a_crash() {
    let dir = tempfile::tempdir().expect("a directory");
    let planner = Planner::start(dir.path());
    assert!(planner.send(Request::new(&planner.address, "GET", "/")).body.contains(r#"data-page="planner""#));
    assert_eq!(planner.request("GET", "about", "").json()["node"], false);
    assert_eq!(planner.request("GET", "adherence", "").status, 404);

    let mut targets = planner.request("GET", "targets", "").json()["targets"].take();
    targets["within_s"] = json!(45.0);
    let change = json!({ "revision": 0, "targets": targets }).to_string();
    assert_eq!(planner.send(planner.prepare("PUT", "targets").header("origin", "http://other.example").body(&change)).status, 403);
    assert_eq!(planner.send(Request::new("rebound.example", "GET", "/v1/tenants/1/workforce/targets")).status, 403);
    assert_eq!(planner.request("PUT", "targets", &change).status, 200);
    let stale = planner.send(planner.prepare("PUT", "targets").header("accept-language", "zh-CN").body(&change));
    assert!(stale.status == 409 && stale.body.contains("刷新"), "{stale:?}");
    let path = dir.path().to_str().expect("UTF-8");
    tidegate(["planner", "--json", "--listen", "127.0.0.1:0", "--dir", path]).ends(1, &["Another planner is using"]);

    drop(planner);
    let mut planner = Planner::start(dir.path());
    assert_eq!(planner.request("GET", "targets", "").json()["targets"], targets);
    signal("TERM", &planner.child.id().to_string());
    assert!(planner.child.wait().expect("it ends").success());
}
