//! What nodes can tell each other: messages a second over a link, and the time of a request's round trip, on loopback.
//!
//! Two nodes in one process, each with one thread and a runtime of its own, as on a pair of cores; TLS, acknowledgements and
//! credits are on. Beside each figure stands its limit in the same run: bare quinn over the same loopback, which counts or echoes
//! bytes and does nothing else. Every row says wall time and the processor time of both sides. Results are checked before a speed is
//! printed. It refuses to judge more than one connection.
//!
//! `cargo bench -p tidegate-benches --bench wire [-- --quick]`.

use bytes::Bytes;
use hdrhistogram::Histogram;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::time::{Duration, Instant};
use tidegate_benches::load;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId, Wire};
use tidegate_model::{CellId, Millis, NodeId, Term, Timestamp};
use tidegate_wire::link::LinkId;
use tidegate_wire::{AllowList, Config, Identity, KeyFiles, LinkHandle, LinkHost, NodeWire};
use tokio::sync::mpsc;
use tokio::time::sleep;

const CLIENT: NodeId = NodeId(1);
const SERVER: NodeId = NodeId(2);
const CELL: CellId = CellId(1);
const BODY: usize = 100;

#[derive(Clone, Copy)]
struct Effort {
    rounds: usize,
    messages: u64,
    requests: u64,
}

fn main() {
    let quick = std::env::args().any(|argument| argument == "--quick");
    let effort = if quick {
        Effort { rounds: 3, messages: 300_000, requests: 5_000 }
    } else {
        Effort { rounds: 9, messages: 3_000_000, requests: 100_000 }
    };
    println!("two nodes, one thread each, 127.0.0.1; load {}", load());
    println!("\n{:<58} {:>11} {:>11} {:>8}", "messages of 100 B a second", "median", "best", "CPU µs");
    // With one message a chunk, bare quinn slows down so much that a full run takes many minutes.
    for batch in [16, 64, 256] {
        raw(async |connection, mut counts| {
            let frames = Bytes::from(vec![7; BODY * batch as usize]);
            row(&format!("limit: bare quinn, one stream, {batch} at once"), effort.rounds, effort.messages, async || {
                let mut stream = connection.open_uni().await.expect("a stream");
                for _ in 0..effort.messages / batch {
                    stream.write_chunk(frames.clone()).await.expect("the server reads");
                }
                stream.finish().expect("an open stream");
                assert_eq!(counts.recv().await, Some(effort.messages / batch * batch * BODY as u64));
            })
            .await;
        });
    }
    ours(async |wire, mut counts| {
        row("a link: in order, once, acknowledged, with credits", effort.rounds, effort.messages, async || {
            let link = wire.link(SERVER, CELL, Term(1)).expect("a connection");
            let body = Bytes::from(vec![7; BODY]);
            for _ in 0..effort.messages {
                link.send(body.clone()).await.expect("the server takes it");
            }
            link.finished(effort.messages).await.expect("the server finishes");
            link.close();
            assert_eq!(counts.recv().await, Some(effort.messages * BODY as u64));
        })
        .await;
        let each = effort.messages / 8 / 256;
        row("requests of 100 B and their answers, 256 at once", effort.rounds, each * 256, async || {
            let mut asking = tokio::task::JoinSet::new();
            for _ in 0..256 {
                let wire = wire.clone();
                asking.spawn(async move {
                    for _ in 0..each {
                        ask(&wire).await;
                    }
                });
            }
            asking.join_all().await;
        })
        .await;
    });
    println!("\n{:<58} {:>7} {:>7} {:>7} {:>7}", "a round trip of 100 B, µs", "p50", "p95", "p99", "p99.9");
    raw(async |connection, _| {
        let (mut to, mut from) = connection.open_bi().await.expect("a stream");
        trips("limit: bare quinn, one bidirectional stream", effort, async || {
            to.write_all(&[7; BODY]).await.expect("the server reads");
            from.read_exact(&mut [0; BODY]).await.expect("the server answers");
        })
        .await;
    });
    ours(async |wire, _| trips("a request and its answer", effort, async || ask(&wire).await).await);
    println!("\nload {}", load());
}

fn process_cpu_us() -> f64 {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    time.tv_sec as f64 * 1e6 + time.tv_nsec as f64 / 1e3
}

async fn row(name: &str, rounds: usize, messages: u64, mut round: impl AsyncFnMut()) {
    let messages = messages as f64;
    let mut speeds = Vec::new();
    for _ in 0..rounds {
        let (cpu, wall) = (process_cpu_us(), Instant::now());
        round().await;
        speeds.push((messages / wall.elapsed().as_secs_f64(), (process_cpu_us() - cpu) / messages));
    }
    speeds.sort_by(|one, other| one.0.total_cmp(&other.0));
    let (median, best) = (speeds[speeds.len() / 2], speeds[speeds.len() - 1]);
    println!("{name:<58} {:>11.0} {:>11.0} {:>8.2}", median.0, best.0, median.1);
}

async fn trips(name: &str, effort: Effort, mut trip: impl AsyncFnMut()) {
    // Up to a minute.
    let mut times = Histogram::<u64>::new_with_bounds(1, 60_000_000_000, 3).expect("three digits");
    for at in 0..effort.requests + 1_000 {
        let began = Instant::now();
        trip().await;
        // The first thousand warm caches and QUIC's idea of the path.
        if at >= 1_000 {
            times.saturating_record(began.elapsed().as_nanos() as u64);
        }
    }
    let us = |quantile| times.value_at_quantile(quantile) as f64 / 1e3;
    println!("{name:<58} {:>7.1} {:>7.1} {:>7.1} {:>7.1}", us(0.5), us(0.95), us(0.99), us(0.999));
}

/// Runs `server` on a thread and `client` on this one, each in a runtime of its own.
fn two<S: Future<Output = ()>, A: Send + 'static>(
    server: impl FnOnce(SyncSender<A>) -> S + Send + 'static,
    client: impl AsyncFnOnce(A),
) {
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let (ready, started) = sync_channel(1);
    let thread = std::thread::spawn(move || runtime().block_on(server(ready)));
    let started = started.recv().expect("the server starts");
    runtime().block_on(client(started));
    thread.join().expect("the server ends well");
}

const ANYWHERE: ([u8; 4], u16) = ([127, 0, 0, 1], 0);

/// Bare quinn: the server counts the bytes of each stream, and echoes bidirectional ones.
fn raw(client: impl AsyncFnOnce(quinn::Connection, mpsc::Receiver<u64>)) {
    let made = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()]).expect("a certificate");
    let certificate = made.cert.der().clone();
    let key = rustls::pki_types::PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
    let config = quinn::ServerConfig::with_single_cert(vec![certificate.clone()], key.into()).expect("a server");
    let serve = |ready: SyncSender<_>| async move {
        let endpoint = quinn::Endpoint::server(config, SocketAddr::from(ANYWHERE)).expect("a port");
        let (counted, counts) = mpsc::channel(1);
        ready.send((endpoint.local_addr().expect("an address"), counts)).expect("the client waits");
        let connection = endpoint.accept().await.expect("a client").await.expect("a connection");
        loop {
            tokio::select! {
                stream = connection.accept_uni() => {
                    let Ok(mut stream) = stream else { return };
                    let mut bytes = 0;
                    while let Ok(Some(chunk)) = stream.read_chunk(1 << 20, true).await {
                        bytes += chunk.bytes.len() as u64;
                    }
                    counted.send(bytes).await.expect("the client waits");
                }
                stream = connection.accept_bi() => {
                    let Ok((mut back, mut stream)) = stream else { return };
                    let mut buffer = [0; BODY];
                    while stream.read_exact(&mut buffer).await.is_ok() {
                        back.write_all(&buffer).await.expect("the client reads");
                    }
                }
            }
        }
    };
    two(serve, async |(address, counts)| {
        let mut roots = rustls::RootCertStore::empty();
        roots.add(certificate).expect("a root");
        let config = quinn::ClientConfig::with_root_certificates(Arc::new(roots)).expect("a client");
        let endpoint = quinn::Endpoint::client(SocketAddr::from(ANYWHERE)).expect("a port");
        let connection = endpoint.connect_with(config, address, "localhost").expect("an attempt").await.expect("a connection");
        client(connection.clone(), counts).await;
        connection.close(0_u32.into(), b"");
        endpoint.wait_idle().await;
    });
}

/// Finishes whatever comes over links, and echoes requests.
struct Sink {
    finished: mpsc::Sender<u64>,
}

impl LinkHost for Sink {
    fn open(&self, _: NodeId, _: LinkId, link: LinkHandle) -> Result<(), Refused> {
        let finished = self.finished.clone();
        tokio::spawn(async move {
            let (mut batch, mut bytes) = (Vec::new(), 0);
            while link.receive_many(&mut batch, 1_024).await > 0 {
                let last = batch.last().map_or(0, |(number, _)| *number);
                bytes += batch.drain(..).map(|(_, body): (u64, Bytes)| body.len() as u64).sum::<u64>();
                link.finish(last);
            }
            finished.send(bytes).await.expect("the client waits");
        });
        Ok(())
    }
}

impl Service for Sink {
    fn serve(&self, _: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        Box::pin(std::future::ready(Ok(request.body)))
    }
}

async fn ask(wire: &NodeWire) {
    let request = Request { service: ServiceId::Control, cell: CELL, body: vec![7; BODY] };
    let answer = wire.request(SERVER, request, Millis(10_000)).await.expect("an answer");
    assert_eq!(answer.len(), BODY);
}

/// Two nodes of ours, connected.
fn ours(client: impl AsyncFnOnce(NodeWire, mpsc::Receiver<u64>)) {
    let now = std::time::SystemTime::UNIX_EPOCH.elapsed().expect("after 1970").as_millis() as u64;
    let draw = || KeyFiles::make(Timestamp(now), 1).and_then(|files| files.identity()).expect("a key");
    let keys = [draw(), draw()];
    let list = AllowList::new().allow(keys[0].key(), CLIENT).allow(keys[1].key(), SERVER);
    let [own, servers] = keys;
    let start = move |node: NodeId, identity: Identity, list: AllowList| {
        NodeWire::start(Config::new(1, node, now, identity, list), SocketAddr::from(ANYWHERE)).expect("a node")
    };
    let theirs = list.clone();
    let serve = move |ready: SyncSender<_>| async move {
        let wire = start(SERVER, servers, theirs);
        let (finished, counts) = mpsc::channel(1);
        let sink = Arc::new(Sink { finished });
        wire.serve(ServiceId::Control, sink.clone());
        wire.host_links(sink);
        ready.send((wire.address(), counts)).expect("the client waits");
        let is_up = || wire.peers().iter().any(|peer| peer.standing.is_up());
        while !is_up() {
            sleep(Duration::from_millis(1)).await;
        }
        while is_up() {
            sleep(Duration::from_millis(10)).await;
        }
    };
    two(serve, async |(address, counts)| {
        let wire = start(CLIENT, own, list);
        wire.meet(SERVER, address);
        while !wire.peers().iter().any(|peer| peer.standing.is_up()) {
            sleep(Duration::from_millis(1)).await;
        }
        client(wire.clone(), counts).await;
        wire.leave().await;
    });
}
