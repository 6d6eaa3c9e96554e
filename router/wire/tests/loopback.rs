//! Two nodes over real sockets: keys from files, a request, a link, a farewell from another thread, and a port without plaintext.
//!
//! The rig in `src/tests` does the rest on a net in memory. Here only what it cannot show: UDP, threads, files. Waits are for events.

use bytes::Bytes;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId, Wire, WireError};
use tidegate_model::{CellId, Millis, NodeId, Term, Timestamp};
use tidegate_wire::keys::KeyError;
use tidegate_wire::link::LinkId;
use tidegate_wire::parting::Cause;
use tidegate_wire::{AllowList, Config, Identity, KeyFiles, KeyId, LinkHandle, LinkHost, NodeWire, Standing, connection_to};
use tidegate_wire::{host_streams, open_stream};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const CELL: CellId = CellId(2);

fn anywhere() -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, 0))
}

fn now() -> Timestamp {
    Timestamp(std::time::UNIX_EPOCH.elapsed().expect("after 1970").as_millis() as u64)
}

/// Two nodes whose keys went through files.
fn pair() -> [NodeWire; 2] {
    let directory = tempfile::tempdir().expect("a directory");
    let keys = ["one", "two"].map(|name| {
        let (certificate, key) = KeyFiles::make(now(), 30).expect("a key").write(directory.path(), name).expect("files");
        Identity::read(&certificate, &key).expect("what was written is read")
    });
    let nodes = keys.clone().map(|identity| identity.key().founded_node());
    let list = AllowList::new().allow(keys[0].key(), nodes[0]).allow(keys[1].key(), nodes[1]);
    [0, 1].map(|at| {
        let config = Config::new(1, nodes[at], now().0, keys[at].clone(), list.clone());
        NodeWire::start(config, anywhere()).expect("a node")
    })
}

async fn until(what: &str, mut done: impl FnMut() -> bool) {
    let waiting = async {
        while !done() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(30), waiting).await.unwrap_or_else(|_| panic!("waited in vain for {what}"));
}

fn is_up(wire: &NodeWire) -> bool {
    wire.peers().iter().any(|peer| peer.standing.is_up())
}

struct Echo;

impl Service for Echo {
    fn serve(&self, _: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        Box::pin(std::future::ready(Ok(request.body)))
    }
}

impl LinkHost for Echo {
    fn open(&self, _: NodeId, _: LinkId, link: LinkHandle) -> Result<(), Refused> {
        tokio::spawn(async move {
            while let Some((number, body)) = link.receive().await {
                if link.send(body).await.is_err() {
                    return;
                }
                link.finish(number);
            }
        });
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_meet_ask_and_part() {
    let [one, two] = pair();
    let echo = Arc::new(Echo);
    two.serve(ServiceId::Blob, echo.clone());
    two.host_links(echo);
    one.meet(two.node(), two.address());
    until("a connection", || is_up(&one) && is_up(&two)).await;
    let body: Vec<u8> = (0..1_000_000_u32).map(|at| (at % 251) as u8).collect();
    let request = Request { service: ServiceId::Blob, cell: CELL, body: body.clone() };
    assert_eq!(one.request(two.node(), request, Millis(30_000)).await, Ok(body));
    let link = one.link(two.node(), CELL, Term(1)).expect("a link");
    for number in 1..=1_000_u64 {
        link.send(Bytes::copy_from_slice(&number.to_le_bytes())).await.expect("it is taken");
    }
    for number in 1..=1_000_u64 {
        assert_eq!(link.receive().await, Some((number, Bytes::copy_from_slice(&number.to_le_bytes()))));
        link.finish(number);
    }
    link.finished(1_000).await.expect("it is finished");
    let farewell = two.farewell();
    let failing = std::thread::spawn(move || farewell.say("out of luck"));
    until("the farewell", || matches!(&one.peers()[0].standing, Standing::Down { why, .. } if why.cause == Cause::Failed)).await;
    failing.join().expect("it returns");
    let request = Request { service: ServiceId::Blob, cell: CELL, body: Vec::new() };
    assert!(matches!(two.request(one.node(), request, Millis(100)).await, Err(WireError::Unreachable | WireError::Refused(_))));
}

#[tokio::test]
async fn a_stream_is_taken_only_while_it_has_a_host_and_ends_with_its_connection() {
    let [one, two] = pair();
    assert_eq!(open_stream(&one, two.node()).await.err(), Some(WireError::Unreachable));
    one.meet(two.node(), two.address());
    until("a connection", || is_up(&one) && is_up(&two)).await;
    let refused = Some(WireError::Refused(Refused::Unknown));
    // More than may be open at once: a refused stream must give its place back.
    for _ in 0..40 {
        assert_eq!(open_stream(&one, two.node()).await.err(), refused);
    }
    let mut streams = host_streams(&two);
    let (mut near, connection) = open_stream(&one, two.node()).await.expect("a stream");
    assert_eq!(connection_to(&one, two.node()), Ok(connection));
    let mut far = streams.recv().await.expect("its other end");
    near.write_u64(7).await.expect("it is sent");
    assert_eq!(far.read_u64().await.ok(), Some(7));
    far.write_u64(8).await.expect("it is sent");
    assert_eq!(near.read_u64().await.ok(), Some(8));
    drop(streams);
    assert_eq!(open_stream(&one, two.node()).await.err(), refused);
    drop(two);
    assert!(near.read_u8().await.is_err());
}

#[tokio::test]
async fn the_port_answers_no_plaintext() {
    let [one, _two] = pair();
    let stranger = UdpSocket::bind(anywhere()).expect("a port");
    stranger.set_nonblocking(true).expect("a socket");
    for text in [&b"GET / HTTP/1.1\r\n\r\n"[..], &[0; 1_200], &[0xC0; 1_200]] {
        stranger.send_to(text, one.address()).expect("it is sent");
    }
    // A proper handshake behind them shows that they were read.
    let [three, _] = pair();
    three.meet(one.node(), one.address());
    until("a refusal", || three.faults().iter().any(|fault| fault.why.cause == Cause::Distrusted)).await;
    let mut answer = [0; 2_000];
    while let Ok(length) = stranger.recv(&mut answer) {
        // QUIC names its versions to whoever speaks an unknown one (RFC 9000, 6), and says nothing else.
        assert_eq!(answer[1..5], [0; 4], "{length} bytes of something else than a list of versions");
    }
}

#[test]
fn keys_are_files_that_are_never_written_over() {
    let directory = tempfile::tempdir().expect("a directory");
    let files = KeyFiles::make(now(), 30).expect("a key");
    let (certificate, key) = files.write(directory.path(), "node").expect("files");
    assert!(matches!(files.write(directory.path(), "node"), Err(KeyError::File { .. })));
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        assert_eq!(std::fs::metadata(&key).expect("a file").permissions().mode() & 0o777, 0o600);
    }
    let text = std::fs::read_to_string(&key).expect("a key");
    let secret = text.lines().nth(1).expect("a line of the key");
    for shown in [format!("{files:?}"), format!("{:?}", files.identity().expect("a key"))] {
        assert!(!shown.contains(secret) && shown.contains(&files.id.to_string()), "{shown}");
    }
    assert_eq!(files.id.to_string().parse::<KeyId>().ok(), Some(files.id));
    assert!(files.id.to_string().starts_with(&format!("{:016x}", files.id.founded_node().0)));
    for wrong in ["", "12", &"g".repeat(64), &"é".repeat(32)] {
        assert!(wrong.parse::<KeyId>().is_err(), "{wrong:?}");
    }
    let swapped = Identity::read(&key, &certificate).expect_err("a key is no certificate");
    assert!(swapped.to_string().contains("no certificate in PEM"), "{swapped}");
    let other = KeyFiles::make(now(), 30).expect("a key");
    assert!(matches!(Identity::from_pem(&other.certificate, &files.private_key), Err(KeyError::Mismatch(_))));
    let gone = Identity::read(&directory.path().join("no.crt"), &key).expect_err("no such file");
    assert!(gone.to_string().contains("no.crt"), "{gone}");
}
