//! A [`Connection`] with or without TLS.
//!
//! The handshake runs in the connection's own task and under its timeouts, so a slow client never holds up `accept`.

use super::PROBLEM_JSON;
use super::connection::{Client, Connection};
use futures_util::future::BoxFuture;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tidegate_http::Problem;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio_rustls::TlsAcceptor;

trait Io: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}

enum State {
    Handshake(BoxFuture<'static, io::Result<Box<dyn Io>>>),
    Open(Box<dyn Io>),
    Failed,
}

pub(super) struct Stream {
    pub(super) client: Client,
    state: State,
}

impl Stream {
    pub(super) fn new(connection: Connection, tls: Option<TlsAcceptor>) -> Self {
        let client = connection.client.clone();
        let state = match tls {
            Some(tls) => State::Handshake(Box::pin(handshake(connection, tls))),
            None => State::Open(Box::new(connection)),
        };
        Self { client, state }
    }

    /// Writes a response and the connection's closing frames in one segment, so that the client has both before it sends anything.
    fn poll_write_last(&mut self, cx: &mut Context<'_>, parts: &[IoSlice<'_>]) -> Poll<io::Result<usize>> {
        let length: usize = parts.iter().map(|part| part.len()).sum();
        let all = parts.iter().map(|part| &**part).chain(self.client.closing()).collect::<Vec<_>>().concat();
        ready!(self.poll_open(cx))?.poll_write(cx, &all).map_ok(|written| written.min(length))
    }

    fn poll_open(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<Pin<&mut Box<dyn Io>>>> {
        if let State::Handshake(handshake) = &mut self.state {
            let done = ready!(handshake.as_mut().poll(cx));
            let done = done.inspect_err(|error| tracing::debug!(%error, peer = %self.client.address, "a TLS handshake failed"));
            self.state = done.map_or(State::Failed, State::Open);
        }
        Poll::Ready(match &mut self.state {
            State::Open(io) => Ok(Pin::new(io)),
            _ => Err(io::ErrorKind::ConnectionAborted.into()),
        })
    }
}

async fn handshake(mut connection: Connection, tls: TlsAcceptor) -> io::Result<Box<dyn Io>> {
    // An HTTP method begins with a capital letter, and a TLS record never does.
    if !connection.first_byte().await?.is_ascii_uppercase() {
        return Ok(Box::new(tls.accept(connection).await?));
    }
    let body = Problem::malformed("this port uses TLS; connect with https://").body().to_string();
    let head = format!("HTTP/1.1 400 Bad Request\r\ncontent-type: {PROBLEM_JSON}\r\nconnection: close");
    connection.write_all(format!("{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).as_bytes()).await?;
    connection.shutdown().await?;
    // Closing a socket with unread bytes would reset it.
    tokio::io::copy(&mut connection.take(64 << 10), &mut tokio::io::sink()).await?;
    Err(io::Error::other("the client sent plain HTTP"))
}

impl AsyncRead for Stream {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        ready!(self.get_mut().poll_open(cx))?.poll_read(cx, buffer)
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if self.client.closing().is_some() {
            return self.get_mut().poll_write_last(cx, &[IoSlice::new(bytes)]);
        }
        ready!(self.get_mut().poll_open(cx))?.poll_write(cx, bytes)
    }

    fn poll_write_vectored(self: Pin<&mut Self>, cx: &mut Context<'_>, parts: &[IoSlice<'_>]) -> Poll<io::Result<usize>> {
        if self.client.closing().is_some() {
            return self.get_mut().poll_write_last(cx, parts);
        }
        ready!(self.get_mut().poll_open(cx))?.poll_write_vectored(cx, parts)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.get_mut().poll_open(cx))?.poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.get_mut().poll_open(cx))?.poll_shutdown(cx)
    }
}
