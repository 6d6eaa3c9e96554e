//! Connections cannot take the descriptors that the log needs, and clients that keep the node waiting are closed.

use crate::serve::disk::configuration;
use crate::serve::talk::soon;
use crate::support::node::{Node, PATIENCE, Serve};
use futures_util::future::join_all;
use rustix::process::{Pid, Resource, Rlimit, prlimit};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};
use tidegate_channels::client::{Begin, WebClient};
use tidegate_harness::http::Request;

const READY: &str = "GET /readyz HTTP/1.1\r\nhost: node\r\n\r\n";

/// A node with log segments of 1 MiB.
pub fn serve(home: &Path) -> Serve {
    Serve::on(&home.join("data")).arg("-c").arg(configuration(home))
}

/// The same under open-file limits.
fn limited(home: &Path, soft: u32, hard: u32) -> Serve {
    let (serve, mut command) = (serve(home), Command::new("sh"));
    command.arg("-c").arg(format!("ulimit -Sn {soft} && ulimit -Hn {hard} && exec \"$0\" \"$@\""));
    command.arg(serve.command.get_program()).args(serve.command.get_args()).env_remove("TIDEGATE_LOG").env_remove("TIDEGATE_LANG");
    Serve { command }
}

fn send(node: &Node, request: &str) -> BufReader<TcpStream> {
    let mut stream = TcpStream::connect(node.address()).expect("it listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("a time limit");
    stream.write_all(request.as_bytes()).expect("sent");
    BufReader::new(stream)
}

fn line(connection: &mut impl BufRead) -> String {
    let mut line = String::new();
    assert!(connection.read_line(&mut line).expect("an answer") > 0, "the node closed the connection");
    line
}

fn until_closed(mut connection: impl Read) -> String {
    let mut text = String::new();
    connection.read_to_string(&mut text).expect("the node closes the connection");
    text
}

fn metric(node: &Node, name: &str) -> u64 {
    let scraped = node.get("/metrics").text;
    let value = scraped.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    value.and_then(|value| value.parse().ok()).unwrap_or_else(|| panic!("no {name} in\n{scraped}"))
}

fn eventually(what: &str, holds: impl Fn() -> bool) {
    let began = Instant::now();
    while !holds() {
        assert!(began.elapsed() < PATIENCE, "{what}");
        std::thread::park_timeout(Duration::from_millis(20));
    }
}

pub async fn customers(node: &Node) -> Vec<WebClient> {
    let mut pages = Vec::new();
    for _ in 0..24 {
        let mut page = node.customer().await;
        soon("begin", page.begin(&Begin::default())).await;
        pages.push(page);
    }
    pages
}

/// Writes more than three segments, within each page's burst limit.
pub async fn fill_segments(pages: &mut [WebClient], home: &Path) {
    let text = "x".repeat(4_000);
    let write = async |page: &mut WebClient| {
        for _ in 0..35 {
            soon("a message", page.send_text(&text)).await;
        }
    };
    join_all(pages.iter_mut().map(write)).await;
    assert!(home.join("data/wal-00000004.seg").exists(), "the log has grown");
}

#[tokio::test]
async fn surplus_connections_are_refused_and_the_log_goes_on() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let node = limited(home.path(), 64, 256).start();
    let mut pages = customers(&node).await;
    // A count during the burst below would take some connections for files, and give too low a limit.
    let limit = metric(&node, "tidegate_http_connections_limit");
    let mut held = Vec::new();
    let refusal = loop {
        assert!(held.len() < 256, "more connections than descriptors");
        let mut connection = send(&node, READY);
        match line(&mut connection) {
            status if status.contains(" 200 ") => held.push(connection),
            status => break status + &until_closed(connection),
        }
    };
    assert!(held.len() > 64, "the soft limit was not raised: {} connections", held.len());
    assert!(["HTTP/1.1 503", "retry-after: 1", "/problems/busy"].iter().all(|part| refusal.contains(part)), "{refusal}");
    node.says("connections are being refused");
    assert_eq!(node.get("/healthz").status, 200, "a full node is healthy");
    assert!(metric(&node, "tidegate_http_connections_refused_total") >= 1);
    assert!(metric(&node, "tidegate_http_connections") >= (pages.len() + held.len()) as u64, "WebSockets count too");

    // A flood of silent clients, more than there are descriptors left.
    let flood: Vec<_> = (0..200).map(|_| send(&node, "")).collect();
    fill_segments(&mut pages, home.path()).await;
    flood.into_iter().for_each(|connection| drop(until_closed(connection)));
    drop(held);
    eventually("connections are accepted again", || metric_if_served(&node).is_some_and(|open| open < 32));
    eventually("the new segments lower the limit", || metric(&node, "tidegate_http_connections_limit") < limit);
    soon("a new customer", node.customer().await.begin(&Begin::default())).await;
}

/// The number of open connections, once the node accepts another.
fn metric_if_served(node: &Node) -> Option<u64> {
    let mut status = String::new();
    send(node, READY).read_line(&mut status).ok()?;
    status.contains(" 200 ").then(|| metric(node, "tidegate_http_connections"))
}

#[tokio::test]
async fn the_log_creates_segments_when_the_process_has_no_descriptor_left() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let node = serve(home.path()).start();
    let mut pages = customers(&node).await;
    // Descriptors are given out lowest first, so a limit below the first free one leaves none.
    let is_free = |number: &u64| !Path::new(&format!("/proc/{}/fd/{number}", node.pid())).is_symlink();
    let spare =
        |number: &u64| std::fs::read_link(format!("/proc/{}/fd/{number}", node.pid())).is_ok_and(|to| to == Path::new("/dev/null"));
    let limit = (0..1_024).rfind(spare).and_then(|last| (last..1_024).find(is_free));
    let pid = Pid::from_raw(node.pid().parse().expect("a number"));
    prlimit(pid, Resource::Nofile, Rlimit { current: limit, maximum: limit }).expect("the limit is lowered");
    fill_segments(&mut pages, home.path()).await;
}

#[test]
fn a_limit_without_room_for_connections_is_refused_at_the_start() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let said = crate::serve::damage::refusal(limited(home.path(), 100, 100));
    assert!(said.contains("the open-file limit of 100 leaves no room"), "{said}");
}

#[tokio::test]
async fn idle_and_stalled_clients_are_closed_but_streams_are_not() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let node = serve(home.path()).env("TIDEGATE__HTTP__IDLE_TIMEOUT_S", "3").env("TIDEGATE__HTTP__CLIENT_TIMEOUT_S", "2").start();
    let mut page = node.customer().await;
    let get = |path: &str, token: &str| {
        Request::new("node", "GET", path).bearer(token).timeout(PATIENCE).open(&node.address()).expect("sent")
    };
    let events = get("/v1/tenants/1/events?types=message.from_customer", &node.admin());
    let items = get("/v1/web/events", page.token());
    let mut poll = get("/v1/web/transcript?wait_s=25", page.token());

    let half_body = "POST /v1/web/sessions HTTP/1.1\r\nhost: node\r\ncontent-type: application/json\r\ncontent-length: 99\r\n\r\n{";
    let stalled = ["", "GET /readyz HTTP/1.1\r\nhost", half_body, READY].map(|request| send(&node, request));
    let answers = stalled.map(|connection| until_closed(connection).chars().take(12).collect::<String>());
    assert_eq!(answers, ["", "", "HTTP/1.1 408", "HTTP/1.1 200"]);
    eventually("all four are counted", || metric(&node, "tidegate_http_timeouts_total") >= 4);

    soon("the WebSocket is open", page.begin(&Begin::default())).await;
    soon("a message", page.send_text("still here")).await;
    assert!(line(&mut poll).contains(" 200 "));
    for (mut stream, wanted) in [(events, "message.from_customer"), (items, "still here")] {
        while !line(&mut stream).contains(wanted) {}
    }
}

#[test]
fn max_connections_caps_the_limit() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let node = serve(home.path()).env("TIDEGATE__HTTP__MAX_CONNECTIONS", "2").start();
    let mut held = Vec::new();
    for expected in [" 200 ", " 200 ", " 503 "] {
        let mut connection = send(&node, READY);
        assert!(line(&mut connection).contains(expected), "connection {}", held.len() + 1);
        held.push(connection);
    }
}
