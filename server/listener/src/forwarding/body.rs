//! Bodies between nodes: [`Content`] keeps a small request for another attempt, and [`relay`] streams any body on.

use super::drain_begins;
use axum::body::{Body, Bytes, HttpBody};
use axum::http::{HeaderMap, header};
use axum::response::Response;
use futures_util::future::BoxFuture;
use futures_util::{StreamExt, stream};
use hyper::body::{Frame, SizeHint};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::sync::{OwnedSemaphorePermit, watch};

/// A longer body is streamed, and so sent only once.
pub(super) const KEPT_BYTES_MAX: usize = 64 << 10;

/// A request's body.
pub(super) enum Content {
    Kept(Bytes),
    /// None once it is sent.
    Streamed(Option<Body>),
}

impl Content {
    /// Reads a small body to its end, and of a large one as little as shows that it is large.
    pub(super) async fn read(headers: &HeaderMap, body: Body) -> Result<Self, axum::Error> {
        if body.is_end_stream() {
            return Ok(Self::Kept(Bytes::new()));
        }
        let announced = headers.get(header::CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse::<u64>().ok());
        if announced.is_some_and(|bytes| bytes > KEPT_BYTES_MAX as u64) {
            return Ok(Self::Streamed(Some(body)));
        }
        let (mut rest, mut start) = (body.into_data_stream(), Vec::new());
        while let Some(chunk) = rest.next().await {
            start.extend_from_slice(&chunk?);
            if start.len() > KEPT_BYTES_MAX {
                return Ok(Self::Streamed(Some(Body::from_stream(stream::iter([Ok(Bytes::from(start))]).chain(rest)))));
            }
        }
        Ok(Self::Kept(start.into()))
    }

    pub(super) const fn is_spent(&self) -> bool {
        matches!(self, Self::Streamed(None))
    }

    /// The body for one more attempt.
    pub(super) fn take(&mut self) -> Option<Body> {
        match self {
            Self::Kept(bytes) => Some(Body::from(bytes.clone())),
            Self::Streamed(body) => body.take(),
        }
    }
}

/// What a request holds until its response has ended.
pub(super) struct Held {
    pub draining: watch::Receiver<bool>,
    /// Among all requests to the node, and among its files.
    pub _places: [Option<OwnedSemaphorePermit>; 2],
}

struct Relayed {
    body: Body,
    /// Ends the body early.
    end: Option<BoxFuture<'static, ()>>,
    _held: Option<Held>,
}

/// A request's body for the connection to another node.
pub(super) fn relay(body: Body) -> Body {
    Body::new(Relayed { body, end: None, _held: None })
}

/// A response that is passed between nodes. An event stream never ends by itself, so a drain ends it.
pub(super) fn relay_response(response: Response, held: Held) -> Response {
    let media_type = response.headers().get(header::CONTENT_TYPE);
    let end = media_type.is_some_and(|value| value.as_bytes().starts_with(b"text/event-stream")).then(|| {
        let mut draining = held.draining.clone();
        Box::pin(async move { drain_begins(&mut draining).await }) as BoxFuture<'static, ()>
    });
    response.map(|body| Body::new(Relayed { body, end, _held: Some(held) }))
}

impl HttpBody for Relayed {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        if self.end.as_mut().is_some_and(|end| end.as_mut().poll(cx).is_ready()) {
            (self.body, self.end) = (Body::empty(), None);
        }
        loop {
            match ready!(Pin::new(&mut self.body).poll_frame(cx)) {
                // HTTP/2 ends a connection after a hundred empty frames, and all clients share this one.
                Some(Ok(frame)) if frame.data_ref().is_some_and(Bytes::is_empty) => {}
                next => return Poll::Ready(next),
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
