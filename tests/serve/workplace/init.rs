//! `tidegate init`, and the notice that sets a demonstration apart from an installation.

use super::{PASSWORD, Site, ask, get, ok, text};
use crate::support::node::{Node, PATIENCE, Serve};
use crate::support::run::tidegate;
use serde_json::{Value, json};
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::Instant;

const PAGES: [&str; 7] = ["/", "/chat/", "/chat/?inbox=shop&embed=x", "/desk/", "/wall/", "/sign-in/", "/console/"];

fn page(node: &Node, path: &str) -> String {
    let answer = node.admin_request("GET", path, "", "", "");
    assert_eq!(answer.status, 200, "{path}");
    answer.text
}

fn path(dir: &Path) -> &str {
    dir.to_str().expect("UTF-8")
}

#[test]
fn a_new_installation_is_empty_and_closed_and_its_link_works_once() {
    let home = tempfile::tempdir().expect("a directory");
    let (dir, port) = (home.path().join("our team"), tidegate_harness::lease_ports(1).to_string());
    let printed = tidegate(["init", path(&dir), "--port", &port]).ends(0, &[]).out;
    let line = |start: &str| printed.lines().map(str::trim).find(|line| line.starts_with(start)).expect(start);
    let mode = |name: &str| fs::metadata(dir.join(name)).expect(name).permissions().mode() & 0o777;
    assert_eq!(["admin.token", "data/token.key", "data"].map(mode), [0o600, 0o600, 0o700]);
    let start = || {
        let mut command = std::process::Command::new("sh");
        let arguments = line("tidegate serve").trim_start_matches("tidegate");
        command.args(["-c", &format!("exec \"$0\"{arguments} --json"), env!("CARGO_BIN_EXE_tidegate")]);
        Serve { command }.start()
    };
    start().kill();

    let node = start();
    let code = line(&format!("{}/sign-in/#", node.base())).split(['=', '&']).nth(1).expect("a code");
    let first = |node: &Node, code: &str, login: &str| {
        ask(node, "", "POST", "auth/invitation", json!({ "invitation": code, "login": login, "password": PASSWORD }))
    };
    first(&node, &format!("1{}", &code[1..]), "eve").problem(401, "sign-in-refused");
    let mut answers = std::thread::scope(|scope| {
        let (node, first) = (&node, &first);
        ["ada", "bob"].map(|login| scope.spawn(move || (login, first(node, code, login)))).map(|one| one.join().expect("answered"))
    });
    answers.sort_by_key(|(_, answer)| answer.status);
    assert_eq!([answers[0].1.status, answers[1].1.status], [200, 401]);
    let (login, session) = (answers[0].0, text(&answers[0].1.json()["token"]));
    assert_eq!((&get(&node, &session, "~/agents")["agents"], &node.line["admin_token"]), (&json!([]), &Value::Null));
    assert!(ask(&node, &session, "GET", "~/policy", Value::Null).text.contains("async = true"));
    assert!(
        node.admin_request("GET", "/chat/?inbox=support", "", "", "")
            .headers
            .lines()
            .any(|line| line.ends_with("ancestors 'self'"))
    );
    assert!(!page(&node, "/v1/web/inbox?inbox=support").contains("Harbour"));
    assert_eq!(node.admin_request("GET", "/v1/web/inbox?inbox=shop", "", "", "").status, 404, "the start page relies on it");
    assert!(PAGES.iter().all(|path| !page(&node, path).contains("demonstration")));

    // Not even the loss of the only administrator brings the link back.
    let token = fs::read_to_string(dir.join("admin.token")).expect("read");
    ok(&node, token.trim(), "DELETE", &format!("users/{login}"), Value::Null);
    node.kill();
    first(&start(), code, "eve").problem(401, "sign-in-refused");
}

#[test]
fn the_first_request_that_a_new_installation_takes_finds_its_inbox() {
    let home = tempfile::tempdir().expect("a directory");
    let port = tidegate_harness::lease_ports(1);
    tidegate(["init", path(home.path()), "--port", &port.to_string()]).ends(0, &[]);
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_tidegate"));
    command.args(["serve", "--config"]).arg(home.path().join("tidegate.toml"));
    let _node = Serve { command }.spawn();
    // No pause between the attempts, so that the request is there as soon as the port is open.
    let began = Instant::now();
    let mut attempts = std::iter::from_fn(|| (began.elapsed() < PATIENCE).then(|| TcpStream::connect(("127.0.0.1", port))));
    let mut socket = attempts.find_map(Result::ok).expect("the port opens");
    socket.write_all(b"GET /v1/web/inbox?inbox=support HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").expect("sent");
    let mut response = String::new();
    socket.read_to_string(&mut response).expect("a response");
    assert!(response.starts_with("HTTP/1.1 200"), "{response}");
}

#[test]
fn the_first_inbox_a_line_and_a_private_mailbox_need_no_file_edit() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
    tidegate(["init", path(dirs[0].path()), "--allow-network", "intranet"]).ends(3, &["intranet", "10.1.0.0/16"]);
    tidegate(["init", path(dirs[0].path()), "--lang", "zh", "--allow-network", "intranet"]).ends(3, &["intranet", "不是 IP 地址"]);
    assert_eq!(fs::read_dir(&dirs[0]).expect("listed").count(), 0);
    tidegate(["init", path(dirs[1].path()), "--port", "8081"]).ends(0, &[]);
    assert!(fs::read_to_string(dirs[1].path().join("tidegate.toml")).expect("read").contains("\"0.0.0.0:5081\""));

    let (dir, port) = (dirs[0].path(), tidegate_harness::lease_ports(1).to_string());
    tidegate(["init", path(dir), "--port", &port, "--sip", "127.0.0.1:0", "--allow-network", "127.0.0.1"]).ends(0, &[]);
    let start = || {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_tidegate"));
        command.args(["serve", "--json", "--config"]).arg(dir.join("tidegate.toml"));
        Serve { command }.start()
    };
    let (node, token) = (start(), fs::read_to_string(dir.join("admin.token")).expect("read"));
    let (token, inbox) = (token.trim(), "~/resources/inbox/support");
    assert_eq!((&node.line["inboxes"], &node.line["sip"]), (&json!(["support"]), &Value::Null), "no SIP without a line");
    assert_eq!(get(&node, token, inbox)["source"], "api");
    ok(&node, token, "PUT", inbox, json!({ "settings": { "origins": ["https://shop.example"] } }));
    let line = |trunk: &str| json!({ "settings": { "numbers": ["+15550100"], "trunk": [{ "addresses": [trunk] }] } });
    ask(&node, token, "PUT", "~/resources/voice/hotline", line("127.0.0.2")).problem(422, "invalid-resource");
    assert_eq!(ok(&node, token, "PUT", "~/resources/voice/hotline", line("127.0.0.1"))["error"], Value::Null);
    let installation = text(&get(&node, token, "auth/me")["installation"]);
    node.kill();

    let node = start();
    assert_eq!(get(&node, token, "auth/me")["installation"], installation);
    let site = Site::new();
    assert_ne!(text(&get(&site.start(), Site::ADMIN, "auth/me")["installation"]), installation);
    assert!(node.line["sip"].is_string());
    assert_eq!(get(&node, token, inbox)["settings"]["origins"], json!(["https://shop.example"]));
    ok(&node, token, "DELETE", inbox, Value::Null);
    node.kill();
    assert_eq!(start().line["inboxes"], json!([]), "a deleted inbox stays deleted");
}

#[test]
fn init_overwrites_nothing_and_speaks_chinese() {
    for name in ["tidegate.toml", "policy.toml", "admin.token", "data"] {
        let dir = tempfile::tempdir().expect("a directory");
        fs::write(dir.path().join(name), "mine").expect("written");
        tidegate(["init", path(dir.path())]).ends(3, &[name, "already exists"]);
        assert_eq!(fs::read_dir(&dir).expect("listed").count(), 1);
        assert_eq!(fs::read_to_string(dir.path().join(name)).expect("read"), "mine");
    }
    let dirs = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
    assert!(tidegate(["init", path(dirs[0].path()), "--lang", "zh"]).ends(0, &[]).out.contains("创建第一位管理员"));
    tidegate(["init", path(dirs[0].path()), "--lang", "zh"]).ends(3, &["已存在"]);
    tidegate(["init", path(dirs[1].path()), "--port", "0"]).ends(2, &["--port"]);
    let made: Value = serde_json::from_str(&tidegate(["init", path(dirs[1].path()), "--json"]).ends(0, &[]).out).expect("JSON");
    assert!(text(&made["first_admin_link"]).starts_with("http://127.0.0.1:8080/sign-in/#invitation="));
    assert_eq!(tidegate(["config", "check", &text(&made["config"])]).ends(0, &[]).err, "", "no warnings");
    for name in ["tidegate.toml", "policy.toml"] {
        let [zh, en] = dirs.each_ref().map(|dir| fs::read_to_string(dir.path().join(name)).expect("read"));
        let zh = zh.replace("mail_language = \"zh\"", "mail_language = \"en\"");
        assert!(zh.lines().map(|line| line.split('#').next()).eq(en.lines().map(|line| line.split('#').next())), "{name}");
    }
}

#[test]
fn every_page_of_a_demonstration_says_so() {
    let dir = tempfile::tempdir().expect("a directory");
    let node = Serve::on(dir.path()).start();
    for path in PAGES {
        let page = page(&node, path);
        assert!(page.contains(">Demonstration: ") && page.contains(">演示环境"), "{path}: {page}");
    }
    assert!(page(&node, "/console/demonstration.css").contains("#demonstration"));
}
