//! From a QUIC connection to one that is used: who is it, do we speak the same, and the tasks that read and write it.
//!
//! Both sides open their control stream with a [`Hello`] and judge the other's. Whoever refuses closes the connection with the
//! reason in words, so that it stands in both logs. After that each side writes its streams and reads the peer's; one task a
//! stream, until the connection ends.

use crate::config::Config;
use crate::conn::Conn;
use crate::core::Core;
use crate::frame::{FRAME_ROOM_BYTES, Frame, Frames, Hello, VERSION, VERSION_OLDEST};
use crate::keys::KeyId;
use crate::parting::{Cause, Parting};
use crate::trust::Trust;
use crate::view::count;
use bytes::BytesMut;
use quinn::rustls::pki_types::CertificateDer;
use quinn::{Connection, RecvStream, SendStream};
use std::sync::Arc;
use tidegate_model::{CellId, NodeId};
use tokio::io::AsyncReadExt;

/// Room for what a stream brings: made anew when less than the least is left, since frames keep their part of it.
const READ_BYTES: usize = 64 << 10;
const READ_BYTES_LEAST: usize = 4 << 10;

/// Greets a connection and takes it into use. `expected` is the node that was dialled.
pub(crate) async fn greet(core: &Arc<Core>, quic: &Connection, expected: Option<NodeId>) -> Result<(), Parting> {
    if core.is_leaving() {
        return Err(Parting::new(Cause::Left, format!("node {} is leaving", core.node())));
    }
    let control = send_hello(core.config(), quic).await?;
    let (theirs, stream, frames) = read_hello(core.config(), quic).await?;
    // Judged now and not before: a reason that is given while the other side still shakes hands does not reach it (RFC 9000, 10.2.3).
    let (node, key) = identify(&core.trust, quic, expected)?;
    if node == core.node() {
        return Err(Parting::new(Cause::WrongNode, format!("node {node} connected to a node with its own identity")));
    }
    let version = agree(core.config(), node, &theirs)?;
    let conn = Conn::new(core, quic.clone(), core.peer(node), key, theirs, version);
    conn.peer.adopt(core, &conn)?;
    run(core, &conn, control, stream, frames);
    Ok(())
}

/// Opens the control stream.
pub(crate) async fn send_hello(config: &Config, quic: &Connection) -> Result<SendStream, Parting> {
    let mut control = quic.open_uni().await.map_err(|error| Parting::from(&error))?;
    // Heartbeats do not wait behind logs and files. It fails only when the stream has ended, which the next write says better.
    let _ = control.set_priority(1);
    let mut hello = BytesMut::new();
    Frame::Hello(own(config)).write(&mut hello);
    control.write_all(&hello).await.map_err(|error| parted(quic, &error))?;
    Ok(control)
}

/// The peer's greeting, its control stream, and what was read beyond the greeting.
pub(crate) async fn read_hello(config: &Config, quic: &Connection) -> Result<(Hello, RecvStream, Frames), Parting> {
    let mut stream = quic.accept_uni().await.map_err(|error| Parting::from(&error))?;
    let mut frames = Frames::new(config.limits.body_bytes + FRAME_ROOM_BYTES);
    let first = loop {
        match frames.next_frame() {
            Ok(Some(frame)) => break frame,
            Ok(None) => {}
            Err(error) => return Err(Parting::new(Cause::BadFrame, error.to_string())),
        }
        match stream.read_buf(frames.buffer()).await {
            Ok(0) => return Err(Parting::new(Cause::BadFrame, "the stream ended before a greeting")),
            Ok(_) => {}
            Err(error) => return Err(parted(quic, &error)),
        }
    };
    let Frame::Hello(theirs) = first else { return Err(Parting::new(Cause::BadFrame, "the first frame is not a greeting")) };
    Ok((theirs, stream, frames))
}

/// Whose key it is. TLS has proved that the peer holds it, and that it was on the list a moment ago.
pub(crate) fn identify(trust: &Trust, quic: &Connection, expected: Option<NodeId>) -> Result<(NodeId, KeyId), Parting> {
    let certificates = quic.peer_identity().and_then(|identity| identity.downcast::<Vec<CertificateDer<'static>>>().ok());
    let key = certificates.and_then(|chain| KeyId::of(chain.first()?));
    let key = key.ok_or_else(|| Parting::new(Cause::Distrusted, "no readable certificate"))?;
    let node = trust.list().node_of(key).map_err(|why| Parting::new(Cause::Distrusted, why.to_string()))?;
    match expected {
        Some(expected) if expected != node => {
            Err(Parting::new(Cause::WrongNode, format!("node {node} answers where node {expected} was expected")))
        }
        _ => Ok((node, key)),
    }
}

fn own(config: &Config) -> Hello {
    let limits = &config.limits;
    let number = |value: usize| u32::try_from(value).unwrap_or(u32::MAX);
    Hello {
        version_oldest: VERSION_OLDEST,
        version_newest: VERSION,
        cluster: config.cluster,
        node: config.node.0,
        incarnation: config.incarnation,
        release: config.release.clone(),
        requests_max: number(limits.requests),
        body_max_bytes: number(limits.body_bytes),
        link_messages: limits.link.messages,
        link_bytes: limits.link.bytes,
        streams: number(limits.streams + 1),
    }
}

/// The version that both speak, when everything else fits.
pub(crate) fn agree(config: &Config, node: NodeId, theirs: &Hello) -> Result<u32, Parting> {
    let ours = own(config);
    if theirs.cluster != ours.cluster {
        let text =
            format!("node {node} belongs to cluster {:x}, node {} to cluster {:x}", theirs.cluster, config.node, ours.cluster);
        return Err(Parting::new(Cause::Cluster, text));
    }
    if theirs.node != node.0 {
        return Err(Parting::new(Cause::WrongNode, format!("node {node} calls itself node {}", NodeId(theirs.node))));
    }
    let version = theirs.version_newest.min(ours.version_newest);
    if version < theirs.version_oldest.max(ours.version_oldest) {
        let span = |hello: &Hello| format!("{} to {}", hello.version_oldest, hello.version_newest);
        let (theirs, ours) = (format!("{} (release {})", span(theirs), theirs.release), span(&ours));
        let text = format!(
            "node {node} supports protocol versions {theirs}, node {} supports {ours} (release {}): upgrade through an \
             intermediate release",
            config.node, config.release
        );
        return Err(Parting::new(Cause::Version, text));
    }
    Ok(version)
}

/// A stream's error as the connection's, which says why.
pub(crate) fn parted(quic: &Connection, error: &dyn std::fmt::Display) -> Parting {
    quic.close_reason().map_or_else(|| Parting::new(Cause::Transport, error.to_string()), |reason| Parting::from(&reason))
}

/// Starts the tasks of a connection.
fn run(core: &Arc<Core>, conn: &Arc<Conn>, control: SendStream, stream: RecvStream, frames: Frames) {
    tokio::spawn(read(core.clone(), conn.clone(), stream, frames));
    let outbox = conn.control().clone();
    tokio::spawn(async move { outbox.write(control).await });
    for outbox in conn.outboxes().iter().skip(1) {
        let (quic, outbox) = (conn.quic.clone(), outbox.clone());
        tokio::spawn(async move {
            match quic.open_uni().await {
                Ok(stream) => outbox.write(stream).await,
                Err(_) => outbox.close(),
            }
        });
    }
    tokio::spawn(accept(core.clone(), conn.clone()));
    tokio::spawn(crate::streams::accept(core.clone(), conn.clone()));
    let (core, conn) = (core.clone(), conn.clone());
    tokio::spawn(async move {
        let why = conn.parted().await;
        conn.close();
        core.note(conn.quic.remote_address(), Some(conn.peer.node), &why);
        conn.peer.lost(&core, &conn, why);
    });
}

/// Reads every further stream of the peer.
async fn accept(core: Arc<Core>, conn: Arc<Conn>) {
    while let Ok(stream) = conn.quic.accept_uni().await {
        let frames = Frames::new(core.limits().body_bytes + FRAME_ROOM_BYTES);
        tokio::spawn(read(core.clone(), conn.clone(), stream, frames));
    }
}

/// Reads one stream to its end.
async fn read(core: Arc<Core>, conn: Arc<Conn>, mut stream: RecvStream, mut frames: Frames) {
    loop {
        if let Err(text) = drain(&core, &conn, &mut frames) {
            conn.part(Parting::new(Cause::BadFrame, text));
            return;
        }
        let buffer = frames.buffer();
        if buffer.capacity() - buffer.len() < READ_BYTES_LEAST {
            buffer.reserve(READ_BYTES);
        }
        match stream.read_buf(frames.buffer()).await {
            Ok(0) if frames.pending_bytes() > 0 => {
                conn.part(Parting::new(Cause::BadFrame, "a stream ended within a frame"));
                return;
            }
            Ok(0) => return conn.stream_ended(),
            Ok(_) => conn.hear(core.now()),
            // The connection is gone, and its own task tells why; or the peer gave the stream up, which none of ours does.
            Err(error) => {
                if conn.quic.close_reason().is_none() {
                    conn.part(Parting::new(Cause::BadFrame, format!("a stream was aborted: {error}")));
                }
                return;
            }
        }
        // A stream that always has something leaves others their turn.
        tokio::task::consume_budget().await;
    }
}

/// Handles every whole frame.
fn drain(core: &Arc<Core>, conn: &Arc<Conn>, frames: &mut Frames) -> Result<(), String> {
    let mut read = 0;
    while let Some(frame) = frames.next_frame().map_err(|error| error.to_string())? {
        read += 1;
        handle(core, conn, frame)?;
    }
    count(&core.tally.frames, read);
    Ok(())
}

fn handle(core: &Arc<Core>, conn: &Arc<Conn>, frame: Frame) -> Result<(), String> {
    let links = &conn.peer.links;
    match frame {
        Frame::Hello(_) => return Err("a second greeting".into()),
        Frame::Ask(ask) => return conn.serve(core, ask),
        Frame::Answer(answer) => conn.answered(answer),
        Frame::GiveUp(ask) => conn.given_up(ask.number),
        Frame::Beat(beat) => {
            if let Some(listener) = core.listener() {
                beat.said.iter().for_each(|said| listener.heard(conn.peer.node, CellId(said.cell), &said.body));
            }
        }
        Frame::Open(open) => links.handle(core, conn, open.link, frame),
        Frame::Done(done) => links.handle(core, conn, done.link, frame),
        Frame::End(end) => links.handle(core, conn, end.link, frame),
        Frame::Item(ref item) => links.handle(core, conn, item.link, frame),
        Frame::Prefer(_) => conn.peer.prefer(core, conn),
        Frame::Leave(_) => conn.peer.leaving(core),
    }
    Ok(())
}
