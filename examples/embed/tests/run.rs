//! The examples are run, and stay short: an embedder reads them first.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tidegate_channels::client::{DeskClient, DeskEvent, http::send};

fn run(binary: &str, source: &str, lines_max: usize, words: &[&str]) {
    let output = Command::new(binary).output().expect("it runs");
    let out = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{out}\n{}", String::from_utf8_lossy(&output.stderr));
    for word in words {
        assert!(out.contains(word), "{word:?} is missing in {out}");
    }
    is_short(source, lines_max);
}

fn is_short(source: &str, lines_max: usize) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/bin").join(source);
    let lines = std::fs::read_to_string(path).expect("the source").lines().count();
    assert!(lines <= lines_max, "{source} has {lines} lines, at most {lines_max}");
}

#[test]
fn twenty_lines_route_a_contact_when_its_timer_fires() {
    run(env!("CARGO_BIN_EXE_minimal"), "minimal.rs", 20, &["contact 4711: Served after 30s"]);
    assert!(include_str!("../README.md").contains(include_str!("../src/bin/minimal.rs")), "the README shows another program");
}

#[test]
fn many_threads_share_a_router_and_each_contact_is_served_once() {
    run(env!("CARGO_BIN_EXE_threads"), "threads.rs", 60, &["8000 contacts served, 8000 distinct"]);
}

#[test]
fn the_router_in_a_thread_of_its_own() {
    run(env!("CARGO_BIN_EXE_router"), "router.rs", 60, &["the contact: Done", "accepted: Done"]);
}

#[test]
fn the_core_over_a_log_and_a_clock_of_ones_own() {
    run(env!("CARGO_BIN_EXE_own_log"), "own_log.rs", 60, &["seat 7 is offered contact", "entries replayed: the same digests"]);
}

struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

#[test]
fn a_customer_is_reminded_once_although_the_leader_is_killed() {
    is_short("reminder.rs", 60);
    let dir = tempfile::tempdir().expect("a directory");
    let command = |node: usize| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_reminder"));
        command.arg(dir.path().join(node.to_string()));
        command
    };
    let member = |node| {
        let fingerprint = String::from_utf8(command(node).output().expect("it runs").stdout).expect("text");
        format!("{}={}", tidegate_harness::lease_address(), fingerprint.trim())
    };
    let members = [1, 2, 3].map(member);
    let (print, printed) = std::sync::mpsc::sync_channel(64);
    let start = |node: usize| {
        let mut child = command(node).arg(node.to_string()).args(&members).stdout(Stdio::piped()).spawn().expect("it starts");
        let lines = BufReader::new(child.stdout.take().expect("its output")).lines().map_while(Result::ok);
        let print = print.clone();
        std::thread::spawn(move || lines.into_iter().try_for_each(|line| print.send((node, line))));
        Running(child)
    };
    let expect = |count: usize, text: &str| -> Vec<(usize, String)> {
        let lines: Vec<_> = (0..count).map(|_| printed.recv_timeout(Duration::from_secs(60)).expect(text)).collect();
        assert!(lines.iter().all(|(_, line)| line.ends_with(text)), "{lines:?}");
        lines
    };
    let mut nodes = [1, 2, 3].map(start);
    let (leader, _) = expect(3, "How can I help?").into_iter().find(|(_, line)| line.starts_with("leader")).expect("a leader");
    nodes[leader - 1].0.kill().expect("killed");
    expect(2, "Are you still there?");

    // The old leader comes back, reads the same conversation, and repeats nothing.
    nodes[leader - 1] = start(leader);
    expect(1, "How can I help?");
    expect(1, "Are you still there?");
    assert_eq!(printed.recv_timeout(Duration::from_secs(4)).ok(), None);
}

const TOKEN: &str = "0123456789abcdef0123456789abcdef";

fn configure(dir: &Path, listen: &str) -> Command {
    let config = format!(
        "listen = '127.0.0.1:0'\ndata_dir = 'data'\nsegment_mib = 1\n[[admin]]\nname = 'test'\nscope = 'admin'\ntoken_file = 'token'\n\
         [[tenant]]\nid = 1\npolicy = 'policy.toml'\n[[tenant.agent]]\nseat = 1\nname = 'Lin'\n\
         [[tenant.udp]]\nname = 'kiosk'\naccount = 7\nlisten = '{listen}'\n"
    );
    let policy = "name = 'p'\ndefault_queue = 'q'\ndefault_class = 'c'\n[[class]]\nname = 'c'\n[[queue]]\nname = 'q'\n";
    for (name, text) in [("tidegate.toml", config.as_str()), ("policy.toml", policy), ("token", TOKEN)] {
        std::fs::write(dir.join(name), text).expect("written");
    }
    let mut command = Command::new(env!("CARGO_BIN_EXE_server"));
    command.arg(dir.join("tidegate.toml"));
    command
}

#[tokio::test]
async fn a_contact_is_routed_through_a_custom_channel() {
    is_short("server.rs", 60);
    let dir = tempfile::tempdir().expect("a directory");
    let mut server = Running(configure(dir.path(), "127.0.0.1:0").stdout(Stdio::piped()).spawn().expect("it starts"));
    let mut lines = BufReader::new(server.0.stdout.take().expect("its output")).lines().map(|line| line.expect("a line"));
    let (udp, base) = (lines.next().expect("the channel's address"), lines.next().expect("the server's address"));
    let bearer = format!("Bearer {TOKEN}");
    let post = async |path: &str| send(&base, "POST", path, &[("authorization", &bearer)], b"{}".to_vec()).await.expect("sent");
    let conversation = async {
        let (_, token) = post("/v1/tenants/1/seats/1/token").await;
        let mut desk = DeskClient::sign_in(&base, token["token"].as_str().expect("a token")).await.expect("signed in");
        desk.ready().await.expect("ready");
        let customer = tokio::net::UdpSocket::bind("127.0.0.1:0").await.expect("a socket");
        customer.send_to("你好, anybody?".as_bytes(), &udp).await.expect("sent");
        let (mut claim, mut has_read) = (None, false);
        while claim.is_none() || !has_read {
            match desk.next_event().await.expect("an event") {
                DeskEvent::Offered(offer) => {
                    assert_eq!(offer.channel, "kiosk");
                    desk.accept(&offer.offer).await.expect("accepted");
                }
                DeskEvent::Assigned(assigned) => claim = Some(assigned.claim),
                DeskEvent::Item(item) => has_read |= item.text == "你好, anybody?",
                _ => {}
            }
        }
        desk.send_text(&claim.expect("a claim"), "Yes, Lin here").await.expect("sent");
        let mut reply = [0; 64];
        let length = customer.recv(&mut reply).await.expect("a reply");
        assert_eq!(&reply[..length], b"Yes, Lin here");
    };
    tokio::time::timeout(Duration::from_secs(60), conversation).await.expect("the conversation ends");
    assert_eq!(post("/v1/drain").await.0, 202);
    assert!(server.0.wait().expect("it ends").success());
}

#[test]
fn a_fault_in_a_custom_section_is_reported_with_its_line() {
    let dir = tempfile::tempdir().expect("a directory");
    let output = configure(dir.path(), "nowhere").output().expect("it runs");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && errors.contains("tidegate.toml:17:10: invalid socket address"), "{errors}");
}
