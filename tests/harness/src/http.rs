//! A raw HTTP/1 client. It sends exactly the headers that a test gives it, so they may be wrong.
//!
//! Build a [`Request`], then [`Request::send`] it for a whole [`Response`] or [`Request::open`] it to read a stream.
//! Async tests write [`Request::to_bytes`] to a socket of their own.

use std::io::{self, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

/// One request, for a connection of its own.
#[must_use]
pub struct Request {
    head: Vec<u8>,
    body: Vec<u8>,
    timeout: Option<Duration>,
}

/// A whole response.
#[derive(Debug)]
pub struct Response {
    /// The status code.
    pub status: u16,
    /// The status line and the headers, as they were sent.
    pub head: String,
    /// The body, with any chunk boundaries left in it.
    pub body: String,
}

impl Request {
    /// An HTTP/1.1 request with only a `host` header.
    pub fn new(host: &str, method: &str, path: &str) -> Self {
        Self::starting_with(&format!("{method} {path} HTTP/1.1")).header("host", host)
    }

    /// An HTTP/1.0 `GET` without headers. Its response is not chunked, so no boundary splits a line of an event stream.
    pub fn unchunked(path: &str) -> Self {
        Self::starting_with(&format!("GET {path} HTTP/1.0"))
    }

    fn starting_with(line: &str) -> Self {
        Self { head: Vec::new(), body: Vec::new(), timeout: None }.line(line)
    }

    /// Adds a header line of any bytes, given without its line ending.
    pub fn line(mut self, line: impl AsRef<[u8]>) -> Self {
        self.head.extend([line.as_ref(), b"\r\n"].concat());
        self
    }

    /// Adds a header.
    pub fn header(self, name: &str, value: &str) -> Self {
        self.line(format!("{name}: {value}"))
    }

    /// Adds a bearer token.
    pub fn bearer(self, token: &str) -> Self {
        self.line(format!("authorization: Bearer {token}"))
    }

    /// Asks the server to close the connection after its response.
    pub fn close(self) -> Self {
        self.line("connection: close")
    }

    /// Sets the body and announces its length.
    pub fn body(self, body: impl AsRef<[u8]>) -> Self {
        let body = body.as_ref().to_vec();
        let length = body.len().to_string();
        Self { body, ..self }.header("content-length", &length)
    }

    /// Limits each read. Without it, reads wait for ever.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout: Some(timeout), ..self }
    }

    /// The request as it goes on the wire.
    pub fn to_bytes(&self) -> Vec<u8> {
        [&self.head[..], b"\r\n", &self.body].concat()
    }

    /// Sends the request, and returns the connection before the status line.
    pub fn open(&self, address: &str) -> io::Result<BufReader<TcpStream>> {
        let mut stream = self.connect(address)?;
        stream.write_all(&self.to_bytes())?;
        Ok(BufReader::new(stream))
    }

    /// Sends the request and reads until the server closes. A reset, or a response that is not UTF-8, is an error.
    pub fn send(&self, address: &str) -> io::Result<Response> {
        Response::parse(&io::read_to_string(self.open(address)?)?)
    }

    /// Like [`Self::send`], for a server that may refuse and close before it has read everything. A broken connection is an
    /// error only if no response came.
    pub fn send_allowing_reset(&self, address: &str) -> io::Result<Response> {
        let (mut stream, mut bytes) = (self.connect(address)?, Vec::new());
        let sent = stream.write_all(&self.to_bytes());
        let read = stream.read_to_end(&mut bytes);
        Response::parse(&String::from_utf8_lossy(&bytes)).map_err(|error| sent.and(read).err().unwrap_or(error))
    }

    fn connect(&self, address: &str) -> io::Result<TcpStream> {
        let stream = TcpStream::connect(address)?;
        stream.set_read_timeout(self.timeout)?;
        Ok(stream)
    }
}

impl Response {
    fn parse(text: &str) -> io::Result<Self> {
        let parsed = text.split_once("\r\n\r\n").and_then(|(head, body)| {
            Some(Self { status: head.split(' ').nth(1)?.parse().ok()?, head: head.to_owned(), body: body.to_owned() })
        });
        parsed.ok_or_else(|| io::Error::new(io::ErrorKind::UnexpectedEof, format!("no HTTP response in {text:?}")))
    }

    /// The first header of this name, in any case.
    pub fn header(&self, name: &str) -> Option<&str> {
        let mut headers = self.head.lines().filter_map(|line| line.split_once(':'));
        headers.find(|(found, _)| found.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim())
    }

    /// The body as JSON. Panics if it is anything else.
    #[track_caller]
    pub fn json(&self) -> serde_json::Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {}", self.body))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    /// Serves one connection: checks the request's bytes, and answers with `response`.
    fn exchange<T>(expected: &str, response: &[u8], client: impl FnOnce(&str) -> T) -> T {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        std::thread::scope(|scope| {
            scope.spawn(|| {
                let (mut stream, mut request) = (listener.accept().unwrap().0, vec![0; expected.len()]);
                stream.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
                stream.read_exact(&mut request).unwrap();
                assert_eq!(String::from_utf8_lossy(&request), expected);
                stream.write_all(response).unwrap();
            });
            client(&listener.local_addr().unwrap().to_string())
        })
    }

    #[test]
    fn a_request_is_sent_as_written_and_its_response_is_split() {
        let request = Request::new("a", "POST", "/b").close().bearer("c").body("你");
        let expected = "POST /b HTTP/1.1\r\nhost: a\r\nconnection: close\r\nauthorization: Bearer c\r\ncontent-length: 3\r\n\r\n你";
        let response = exchange(expected, b"HTTP/1.1 201 Created\r\nETag: X\r\n\r\n7", |address| request.send(address)).unwrap();
        assert_eq!((response.status, response.header("etag"), response.json()), (201, Some("X"), 7.into()));
    }

    #[test]
    fn a_missing_response_is_an_error_and_only_the_strict_call_refuses_bad_text() {
        let (request, expected) = (Request::unchunked("/"), "GET / HTTP/1.0\r\n\r\n");
        assert!(exchange(expected, b"", |address| request.send_allowing_reset(address)).is_err());
        let not_text = b"HTTP/1.0 400 Bad Request\r\n\r\n\xff";
        assert!(exchange(expected, not_text, |address| request.send(address)).is_err());
        assert_eq!(exchange(expected, not_text, |address| request.send_allowing_reset(address)).unwrap().status, 400);
    }
}
