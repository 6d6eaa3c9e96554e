//! Pipes under the machines: a WebSocket, or one direction of server-sent events.
//!
//! The upgrade's response is computed by tungstenite and the stream stays ours, so that a close frame still reaches a client
//! that is in the middle of a giant message: what it sends further is read and thrown away, within bounds, before the socket
//! is dropped. Every write has a deadline; a pipe never buffers more than one frame beyond its small write buffer,
//! and has no write buffer at all while it is idle.

use axum::body::Body;
use axum::extract::Request;
use axum::response::sse::Event;
use axum::response::{IntoResponse, Response};
use futures_util::{FutureExt, SinkExt, StreamExt};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use std::future::{Future, pending, poll_fn};
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::Millis;
use tidegate_model::port::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Utf8Bytes;
use tokio_tungstenite::tungstenite::error::{Error, ProtocolError};
use tokio_tungstenite::tungstenite::handshake::server::create_response;
use tokio_tungstenite::tungstenite::protocol::frame::FrameHeader;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{CloseCode, Control, Data, OpCode};
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Message, Role, WebSocketConfig};

use crate::config::FRAME_BYTES_MAX;
use crate::connection::close;
use crate::gauges::{Counters, bump};
use crate::wakeup::Gate;

/// Read buffer of a connection, in bytes: idle connections should be cheap.
const READ_BUFFER: usize = 512;
/// Written at once at the latest when so much is waiting, in bytes.
const WRITE_BUFFER: usize = 8 * 1_024;
/// Room for the frames of a usual write, in bytes.
const WRITE_BUFFER_FIRST: usize = 1_024;
/// A connection never holds more bytes of unsent pongs than this.
const WRITE_BUFFER_MAX: usize = 128 * 1_024;
/// A connection's loop writes when it has nothing else to do, and after so many rounds at the latest. An acknowledgement, its items
/// and its notices take a round each, and one write is cheaper than three.
pub(crate) const ROUNDS_MAX: u32 = 32;
/// Bytes that are read and thrown away after a close.
const DISCARD_MAX: usize = 16 * 1_024 * 1_024;
/// How long the end of a connection may take.
const FINISH: Duration = Duration::from_secs(2);

/// What came.
#[derive(Debug)]
pub(crate) enum Heard {
    /// A text message.
    Text(Utf8Bytes),
    /// A ping or pong.
    Control,
    /// The peer is gone.
    Closed,
    /// The peer broke a rule of the transport.
    Fault { code: u16, reason: &'static str },
}

/// Why a write ended the connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Cut {
    /// It stalled.
    Slow,
    /// The peer is gone.
    Gone,
}

/// The close code and reason that a machine chose, or why the transport ended first.
pub(crate) type Ending = Result<(u16, &'static str), Cut>;

/// What goes out.
#[derive(Debug)]
pub(crate) enum Out {
    /// A text frame.
    Text(String),
    /// Item `n`.
    Item { n: u32, text: String },
    /// Are you there?
    Ping,
}

/// A transport of one connection.
pub(crate) trait Pipe: Send + Sized {
    /// Whether nothing can come back: a ping that went out is then all the life that is seen.
    const ONE_WAY: bool;
    /// The next thing that comes; may be cancelled.
    fn recv(&mut self) -> impl Future<Output = Heard> + Send;
    /// Queues one frame, waiting for room.
    fn feed(&mut self, out: Out, stall: Millis) -> impl Future<Output = Result<(), Cut>> + Send;
    /// Writes what is queued.
    fn flush(&mut self, stall: Millis) -> impl Future<Output = Result<(), Cut>> + Send;
    /// Says why and ends.
    fn finish(self, code: u16, reason: &'static str) -> impl Future<Output = ()> + Send;
}

/// A server's end of a WebSocket.
pub(crate) struct Ws {
    /// It reads, answers pings and closes. Its write buffer would never shrink, so other frames bypass it.
    stream: Box<WebSocketStream<TokioIo<Upgraded>>>,
    readable: Gate,
    /// Encoded frames, of which the first `written` bytes have left.
    out: Vec<u8>,
    written: usize,
    /// The stream may hold a part of a pong, which must leave before anything else.
    may_owe_pong: bool,
}

impl Ws {
    async fn new(upgraded: Upgraded) -> Self {
        let config = WebSocketConfig::default()
            .read_buffer_size(READ_BUFFER)
            .write_buffer_size(WRITE_BUFFER)
            .max_write_buffer_size(WRITE_BUFFER_MAX)
            .max_message_size(Some(FRAME_BYTES_MAX))
            .max_frame_size(Some(FRAME_BYTES_MAX));
        let stream = Box::new(WebSocketStream::from_raw_socket(TokioIo::new(upgraded), Role::Server, Some(config)).await);
        Self { stream, readable: Gate::new(), out: Vec::new(), written: 0, may_owe_pong: false }
    }

    /// Writes what is queued. Safe to cancel: the next call goes on where this one stopped.
    async fn write(&mut self) -> Result<(), Cut> {
        if self.may_owe_pong {
            self.stream.flush().await.map_err(|_| Cut::Gone)?;
            self.may_owe_pong = false;
        }
        let io = WebSocketStream::get_mut(&mut self.stream);
        while self.written < self.out.len() {
            self.written += io.write(&self.out[self.written..]).await.ok().filter(|bytes| *bytes > 0).ok_or(Cut::Gone)?;
        }
        (self.out, self.written) = (Vec::new(), 0);
        io.flush().await.map_err(|_| Cut::Gone)
    }

    async fn close(mut self, frame: CloseFrame) {
        let say = async {
            self.write().await?;
            self.stream.send(Message::Close(Some(frame))).await.map_err(|_| Cut::Gone)
        };
        // A reader that had stalled gets the rest of its write buffer, then this, if it wakes up in time.
        if timeout(FINISH, say).await != Ok(Ok(())) {
            return;
        }
        let goodbye = async {
            while let Some(Ok(_)) = self.stream.next().await {}
            let io = WebSocketStream::get_mut(&mut self.stream);
            let _ = io.shutdown().await;
            // Dropping a socket with unread bytes resets it, and the reset may overtake the close frame.
            let (mut sink, mut thrown) = (vec![0_u8; 4_096], 0);
            while let Ok(read) = io.read(&mut sink).await {
                thrown += read;
                if read == 0 || thrown > DISCARD_MAX {
                    break;
                }
            }
        };
        let _ = timeout(FINISH, goodbye).await;
    }
}

/// Answers an upgrade and runs `then` on the socket.
pub(crate) fn upgrade<F, R>(mut request: Request, then: F) -> Response
where
    F: FnOnce(Ws) -> R + Send + 'static,
    R: Future<Output = ()> + Send + 'static,
{
    let on_upgrade = hyper::upgrade::on(&mut request);
    let (parts, _) = request.into_parts();
    let probe = axum::http::Request::from_parts(parts, ());
    match create_response(&probe) {
        Ok(response) => {
            tokio::spawn(async move {
                let Ok(upgraded) = on_upgrade.await else { return };
                let ws = Ws::new(upgraded).await;
                then(ws).await;
            });
            response.map(|()| Body::empty())
        }
        Err(_) => Problem::of(
            "not-an-upgrade",
            "send GET with Connection: Upgrade, Upgrade: websocket, Sec-WebSocket-Version: 13 and a key",
        )
        .into_response(),
    }
}

fn classify(message: Option<Result<Message, Error>>) -> Heard {
    match message {
        Some(Ok(Message::Text(text))) => Heard::Text(text),
        Some(Ok(Message::Binary(_))) => Heard::Fault { code: 1003, reason: "text expected" },
        Some(Ok(Message::Ping(_) | Message::Pong(_) | Message::Frame(_))) => Heard::Control,
        Some(Err(Error::Utf8(_))) => Heard::Fault { code: close::NOT_UTF8, reason: "not UTF-8" },
        Some(Err(Error::Capacity(_))) => Heard::Fault { code: close::TOO_BIG, reason: "message too big" },
        Some(Err(Error::Protocol(ProtocolError::ResetWithoutClosingHandshake))) => Heard::Closed,
        Some(Err(Error::Protocol(_))) => Heard::Fault { code: 1002, reason: "WebSocket protocol error" },
        Some(Ok(Message::Close(_)) | Err(_)) | None => Heard::Closed,
    }
}

impl Pipe for Ws {
    const ONE_WAY: bool = false;

    async fn recv(&mut self) -> Heard {
        let message = poll_fn(|cx| self.readable.poll(cx, |cx| self.stream.poll_next_unpin(cx))).await;
        self.may_owe_pong |= matches!(message, Some(Ok(Message::Ping(_))));
        classify(message)
    }

    async fn feed(&mut self, out: Out, stall: Millis) -> Result<(), Cut> {
        let (opcode, payload) = match out {
            Out::Text(text) | Out::Item { text, .. } => (OpCode::Data(Data::Text), text),
            Out::Ping => (OpCode::Control(Control::Ping), String::new()),
        };
        if self.out.is_empty() {
            self.out.reserve(WRITE_BUFFER_FIRST);
        }
        FrameHeader { opcode, ..FrameHeader::default() }.format(payload.len() as u64, &mut self.out).map_err(|_| Cut::Gone)?;
        self.out.append(&mut payload.into_bytes());
        if self.out.len() < WRITE_BUFFER { Ok(()) } else { self.flush(stall).await }
    }

    async fn flush(&mut self, stall: Millis) -> Result<(), Cut> {
        if let Some(written) = self.write().now_or_never() {
            return written;
        }
        // Boxed, as all that is rare: it would otherwise lie in the future of every connection, idle ones too.
        Box::pin(timeout(Duration::from_millis(stall.0), self.write())).await.unwrap_or(Err(Cut::Slow))
    }

    fn finish(self, code: u16, reason: &'static str) -> impl Future<Output = ()> + Send {
        Box::pin(self.close(CloseFrame { code: CloseCode::from(code), reason: Utf8Bytes::from_static(reason) }))
    }
}

/// The writing end of an event stream.
pub(crate) struct Sse {
    events: mpsc::Sender<Event>,
}

impl Sse {
    /// A pipe, and the end that the HTTP body reads.
    pub(crate) fn new() -> (Self, mpsc::Receiver<Event>) {
        let (events, body) = mpsc::channel(1);
        (Self { events }, body)
    }
}

impl Pipe for Sse {
    const ONE_WAY: bool = true;

    async fn recv(&mut self) -> Heard {
        self.events.closed().await;
        Heard::Closed
    }

    async fn feed(&mut self, out: Out, stall: Millis) -> Result<(), Cut> {
        let event = match out {
            Out::Text(text) => Event::default().event("frame").data(text),
            Out::Item { n, text } => Event::default().event("item").id(n.to_string()).data(text),
            Out::Ping => Event::default().comment("ping"),
        };
        match timeout(Duration::from_millis(stall.0), self.events.send(event)).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) => Err(Cut::Gone),
            Err(_) => Err(Cut::Slow),
        }
    }

    async fn flush(&mut self, _: Millis) -> Result<(), Cut> {
        Ok(())
    }

    async fn finish(self, code: u16, reason: &'static str) {
        let text = format!(r#"{{"type":"close","code":{code},"reason":"{reason}"}}"#);
        let _ = timeout(FINISH, self.events.send(Event::default().event("close").data(text))).await;
    }
}

/// Awaits a future that may not be there.
pub(crate) async fn maybe<T>(future: &mut Option<BoxFuture<T>>) -> T {
    match future {
        Some(running) => {
            let value = running.await;
            *future = None;
            value
        }
        None => pending().await,
    }
}

/// Counts how a connection ended; the code to close with, or 0 when the peer is gone.
pub(crate) fn close_code(counters: &Counters, ending: Ending) -> (u16, &'static str) {
    match ending {
        Ok((close::NOT_UTF8, _)) => bump(&counters.closed_utf8),
        Ok((close::TOO_BIG, _)) => bump(&counters.closed_giant),
        Err(Cut::Slow) => bump(&counters.closed_slow),
        _ => {}
    }
    ending.unwrap_or_else(|cut| if cut == Cut::Slow { (close::TRY_LATER, "too slow") } else { (0, "") })
}
