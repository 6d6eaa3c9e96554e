//! One accepted connection, which fails with a timeout when its client keeps the node waiting.
//!
//! | the node waits for | limit |
//! |---|---|
//! | the TLS handshake and the first request's headers, or the rest of a later one's | `client`, in all |
//! | the next request | `idle` |
//! | more of a request's body, or room to write a response | `client`, without progress |
//!
//! Nothing is timed while a handler works, so long polls are not cut. WebSockets and event streams have their own heartbeats and
//! are exempt. [`Connection`] sees the bytes, [`Client::exchange`] sees the requests, and they share an [`Activity`].

use super::Admission;
use axum::body::{Body, HttpBody};
use axum::extract::Request;
use axum::http::{HeaderValue, StatusCode, Version, header};
use axum::response::{IntoResponse, Response};
use futures_util::task::AtomicWaker;
use http_body_util::BodyExt;
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Instant, Sleep, sleep_until, timeout_at};
use tower_http::timeout::{TimeoutBody, TimeoutError};

/// How much of a connection is read at first, however little is asked for.
const FIRST_READ: usize = 2_048;

/// See the module head.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timeouts {
    pub(super) idle: Duration,
    pub(super) client: Duration,
}

/// What the screen has read of a new connection.
#[derive(Debug, Default)]
pub(super) struct FirstRead {
    pub(super) bytes: Vec<u8>,
    /// They are a request that it has let pass.
    pub(super) is_screened: bool,
}

/// What the requests of a connection tell its socket.
#[derive(Debug, Default)]
struct Activity {
    /// Requests whose response has not ended.
    requests: AtomicU32,
    /// Event streams among them.
    streams: AtomicU32,
    /// A response has ended since the socket last looked.
    has_answered: AtomicBool,
    is_websocket: AtomicBool,
    is_http2: AtomicBool,
    is_screened: AtomicBool,
    has_stalled_body: AtomicBool,
    /// The task that reads the socket: it must start the idle timer when a response ends.
    reader: AtomicWaker,
    /// What follows the next response, which is the last.
    closing: OnceLock<Box<[u8]>>,
}

/// A connection as its requests see it.
#[derive(Clone, Debug)]
pub(super) struct Client {
    pub(super) address: SocketAddr,
    /// It arrived beyond the connection limit.
    pub(super) is_surplus: bool,
    timeouts: Timeouts,
    activity: Arc<Activity>,
}

/// A request, from its headers to the end of its response.
struct Exchange {
    activity: Arc<Activity>,
    is_stream: bool,
}

impl Drop for Exchange {
    fn drop(&mut self) {
        self.activity.streams.fetch_sub(u32::from(self.is_stream), SeqCst);
        self.activity.has_answered.store(true, SeqCst);
        self.activity.requests.fetch_sub(1, SeqCst);
        // Also taken for a WebSocket, which would otherwise keep the memory of the finished HTTP task.
        if let Some(reader) = self.activity.reader.take().filter(|_| !self.activity.is_websocket.load(SeqCst)) {
            reader.wake();
        }
    }
}

impl Client {
    /// Has these bytes written together with the next response: a 101 whose socket nobody takes, and which so ends the connection.
    pub(super) fn close_with(&self, frames: Vec<u8>) {
        self.activity.closing.get_or_init(|| frames.into());
    }

    /// Whether the screen has already let this request pass, right after `accept`.
    pub(super) fn take_screened(&self) -> bool {
        self.activity.is_screened.swap(false, Relaxed)
    }

    pub(super) fn closing(&self) -> Option<&[u8]> {
        self.activity.closing.get().map(|frames| &**frames)
    }

    /// Runs a request. Its body must keep coming, and the connection is not idle until the response has ended.
    pub(super) async fn exchange<F: Future<Output = Response>>(
        &self,
        mut request: Request,
        run: impl FnOnce(Request) -> F,
    ) -> Response {
        let activity = &self.activity;
        activity.requests.fetch_add(1, SeqCst);
        activity.is_http2.store(request.version() == Version::HTTP_2, SeqCst);
        let mut exchange = Exchange { activity: Arc::clone(activity), is_stream: false };
        let has_stalled = (!request.body().is_end_stream()).then(|| Arc::new(AtomicBool::new(false)));
        if let Some(has_stalled) = has_stalled.clone() {
            let note = move |error: axum::BoxError| {
                has_stalled.store(error.is::<TimeoutError>(), SeqCst);
                error
            };
            request = request.map(|body| Body::new(TimeoutBody::new(self.timeouts.client, body).map_err(note)));
        }
        let mut response = run(request).await;
        if has_stalled.is_some_and(|has_stalled| has_stalled.load(SeqCst)) {
            // The handler only knows that it could not read the body.
            activity.has_stalled_body.store(true, SeqCst);
            return (StatusCode::REQUEST_TIMEOUT, [(header::CONNECTION, "close")]).into_response();
        }
        if response.status() == StatusCode::SWITCHING_PROTOCOLS {
            activity.is_websocket.store(true, SeqCst);
        }
        let media_type = response.headers().get(header::CONTENT_TYPE);
        exchange.is_stream = media_type.is_some_and(|value| value.as_bytes().starts_with(b"text/event-stream"));
        activity.streams.fetch_add(u32::from(exchange.is_stream), SeqCst);
        if exchange.is_stream {
            // Otherwise nginx holds events back until its buffer is full.
            response.headers_mut().insert("x-accel-buffering", HeaderValue::from_static("no"));
        }
        if response.body().is_end_stream() {
            return response;
        }
        // The closure ties the exchange to the body; unlike other adapters, `map_err` keeps the body's length.
        let hold = move |error| {
            let _held = &exchange;
            error
        };
        response.map(|body| Body::new(body.map_err(hold)))
    }
}

/// A deadline that costs nothing until it is waited for.
#[derive(Default)]
struct Timer(Option<Pin<Box<Sleep>>>);

impl Timer {
    fn poll_until(&mut self, deadline: Instant, cx: &mut Context<'_>) -> Poll<()> {
        let sleep = self.0.get_or_insert_with(|| Box::pin(sleep_until(deadline)));
        if sleep.deadline() != deadline {
            sleep.as_mut().reset(deadline);
        }
        sleep.as_mut().poll(cx)
    }
}

/// A socket that counts against the connection limit for as long as it is open, also as a WebSocket.
pub(super) struct Connection {
    stream: TcpStream,
    /// Bytes that were taken from the socket but not read yet; `None` before the first of them.
    unread: Option<Vec<u8>>,
    pub(super) client: Client,
    admission: Arc<Admission>,
    /// When it was opened, last ended a response or last wrote.
    idle_since: Instant,
    /// Since when headers are arriving.
    headers_since: Option<Instant>,
    write_blocked_since: Option<Instant>,
    read_timer: Timer,
    write_timer: Timer,
    has_timed_out: bool,
}

impl Connection {
    pub(super) fn new(
        stream: TcpStream,
        address: SocketAddr,
        admission: Arc<Admission>,
        is_surplus: bool,
        timeouts: Timeouts,
    ) -> Self {
        admission.count(is_surplus).fetch_add(1, Relaxed);
        let now = Instant::now();
        Self {
            stream,
            unread: None,
            client: Client { address, is_surplus, timeouts, activity: Arc::default() },
            admission,
            idle_since: now,
            headers_since: Some(now),
            write_blocked_since: None,
            read_timer: Timer::default(),
            write_timer: Timer::default(),
            has_timed_out: false,
        }
    }

    /// Puts back what the screen has read.
    pub(super) fn after_reading(mut self, FirstRead { bytes, is_screened }: FirstRead) -> Self {
        self.client.activity.is_screened.store(is_screened, Relaxed);
        self.unread = (!bytes.is_empty()).then_some(bytes);
        self
    }

    /// The HTTP server first reads a few bytes to tell the version, which would cost a system call of its own.
    fn poll_buffered(&mut self, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.unread.is_none() {
            let mut bytes = [std::mem::MaybeUninit::uninit(); FIRST_READ];
            let mut first = ReadBuf::uninit(&mut bytes);
            ready!(Pin::new(&mut self.stream).poll_read(cx, &mut first))?;
            self.unread = Some(first.filled().to_vec());
        }
        match &mut self.unread {
            Some(unread) if !unread.is_empty() => {
                let rest = unread.split_off(unread.len().min(buffer.remaining()));
                buffer.put_slice(&std::mem::replace(unread, rest));
                Poll::Ready(Ok(()))
            }
            _ => Pin::new(&mut self.stream).poll_read(cx, buffer),
        }
    }

    /// Waits for the client's first byte, and leaves it unread.
    pub(super) async fn first_byte(&mut self) -> io::Result<u8> {
        let mut byte = [0];
        let peeked = timeout_at(self.idle_since + self.client.timeouts.client, self.stream.peek(&mut byte)).await;
        self.has_timed_out = peeked.is_err();
        peeked?.map(|_| byte[0])
    }

    fn time_out<T>(&mut self) -> Poll<io::Result<T>> {
        self.has_timed_out = true;
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }

    /// Times a write that the client leaves no room for.
    fn wrote(&mut self, written: Poll<io::Result<usize>>, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        let activity = &self.client.activity;
        if activity.is_websocket.load(SeqCst) {
            return written;
        }
        if written.is_ready() {
            (self.idle_since, self.write_blocked_since) = (Instant::now(), None);
            return written;
        }
        if activity.streams.load(SeqCst) > 0 {
            return written;
        }
        let deadline = *self.write_blocked_since.get_or_insert_with(Instant::now) + self.client.timeouts.client;
        ready!(self.write_timer.poll_until(deadline, cx));
        self.time_out()
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let has_timed_out = self.has_timed_out || self.client.activity.has_stalled_body.load(SeqCst);
        self.admission.timed_out.fetch_add(u64::from(has_timed_out), Relaxed);
        self.admission.count(self.client.is_surplus).fetch_sub(1, Relaxed);
    }
}

impl AsyncRead for Connection {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let read = this.poll_buffered(cx, buffer);
        let Client { activity, timeouts, .. } = &this.client;
        if activity.is_websocket.load(SeqCst) {
            this.read_timer = Timer::default();
            return read;
        }
        activity.reader.register(cx.waker());
        if activity.requests.load(SeqCst) > 0 {
            return read;
        }
        if activity.has_answered.swap(false, SeqCst) {
            (this.idle_since, this.headers_since) = (Instant::now(), None);
        }
        if read.is_ready() {
            // HTTP/2 sends frames between requests too.
            if !activity.is_http2.load(SeqCst) {
                this.headers_since.get_or_insert_with(Instant::now);
            }
            return read;
        }
        let deadline = this.headers_since.map_or(this.idle_since + timeouts.idle, |since| since + timeouts.client);
        ready!(this.read_timer.poll_until(deadline, cx));
        this.time_out()
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(cx, bytes);
        self.wrote(written, cx)
    }

    fn poll_write_vectored(mut self: Pin<&mut Self>, cx: &mut Context<'_>, parts: &[IoSlice<'_>]) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(cx, parts);
        self.wrote(written, cx)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::task::{Wake, Waker};

    #[derive(Default)]
    struct Task(AtomicBool);

    impl Wake for Task {
        fn wake(self: Arc<Self>) {
            self.0.store(true, SeqCst);
        }
    }

    #[tokio::test]
    async fn a_response_wakes_the_reader_and_an_upgrade_only_releases_it() {
        for (status, is_woken) in [(StatusCode::NO_CONTENT, true), (StatusCode::SWITCHING_PROTOCOLS, false)] {
            let timeouts = Timeouts { idle: Duration::ZERO, client: Duration::ZERO };
            let address = SocketAddr::from(([127, 0, 0, 1], 1));
            let client = Client { address, is_surplus: false, timeouts, activity: Arc::default() };
            let task = Arc::new(Task::default());
            client.activity.reader.register(&Waker::from(Arc::clone(&task)));
            drop(client.exchange(Request::new(Body::empty()), |_| std::future::ready(status.into_response())).await);
            assert_eq!((task.0.load(SeqCst), Arc::strong_count(&task)), (is_woken, 1), "{status}");
        }
    }
}
