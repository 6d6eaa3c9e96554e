//! Just enough HTTP/1.1, WebSocket and JSON for a client that must cost less than the server that it measures.

use std::net::SocketAddr;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

/// What a browser sends with every request.
const BROWSER_HEADERS: &str = "User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36\r\n\
                               Accept: */*\r\nAccept-Language: en-US,en;q=0.9\r\n";
const UPGRADE_HEADERS: &str =
    "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGlkZWdhdGUgYmVuY2ggMQ==\r\n";
const MASK: [u8; 4] = [0x37, 0xfa, 0x21, 0x3d];
const TEXT: u8 = 1;
const CLOSE: u8 = 8;
const PING: u8 = 9;
const PONG: u8 = 10;

/// Says what went wrong.
pub(crate) type Result<T> = std::result::Result<T, String>;

pub(crate) struct Response {
    pub(crate) status: u16,
    /// In lower case.
    head: String,
    /// Empty if it is compressed.
    pub(crate) body: String,
}

/// One TCP connection: HTTP, and a WebSocket after an upgrade.
pub(crate) struct Connection {
    stream: TcpStream,
    address: SocketAddr,
    buffer: Vec<u8>,
    /// Where the unread part of the buffer starts.
    at: usize,
}

impl Response {
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.head.split("\r\n").find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }
}

impl Connection {
    pub(crate) async fn open(address: SocketAddr) -> Result<Self> {
        let stream = TcpStream::connect(address).await.map_err(|error| format!("connect: {error}"))?;
        stream.set_nodelay(true).map_err(|error| error.to_string())?;
        Ok(Self { stream, address, buffer: Vec::new(), at: 0 })
    }

    async fn read_more(&mut self, bytes: usize) -> Result<()> {
        self.buffer.drain(..self.at);
        self.at = 0;
        self.buffer.reserve(bytes);
        match self.stream.read_buf(&mut self.buffer).await {
            Ok(0) => Err("the connection was closed".into()),
            Ok(_) => Ok(()),
            Err(error) => Err(error.to_string()),
        }
    }

    /// `target` is the method and the path. `headers` are whole lines.
    pub(crate) async fn request(&mut self, target: &str, headers: &str, body: &str) -> Result<Response> {
        let mut request = format!("{target} HTTP/1.1\r\nHost: {}\r\n{BROWSER_HEADERS}{headers}", self.address);
        if !body.is_empty() {
            request +=
                &format!("Origin: http://{}\r\nContent-Type: application/json\r\nContent-Length: {}\r\n", self.address, body.len());
        }
        request.extend(["\r\n", body]);
        self.stream.write_all(request.as_bytes()).await.map_err(|error| error.to_string())?;
        let head = loop {
            if let Some(length) = self.buffer[self.at..].windows(4).position(|bytes| bytes == b"\r\n\r\n") {
                let head = String::from_utf8_lossy(&self.buffer[self.at..][..length]).to_ascii_lowercase();
                self.at += length + 4;
                break head;
            }
            self.read_more(2_048).await?;
        };
        let status = head.get(9..12).and_then(|status| status.parse().ok()).ok_or("the response is not HTTP")?;
        let mut response = Response { status, head, body: String::new() };
        if !matches!(status, 101 | 204 | 304) {
            let length = response.header("content-length").and_then(|length| length.parse().ok());
            let length: usize = length.ok_or_else(|| format!("status {status} without a length"))?;
            while self.buffer.len() - self.at < length {
                self.read_more(length).await?;
            }
            if response.header("content-encoding").is_none() {
                response.body = String::from_utf8_lossy(&self.buffer[self.at..][..length]).into_owned();
            }
            self.at += length;
        }
        Ok(response)
    }

    pub(crate) async fn upgrade(&mut self, path: &str) -> Result<Response> {
        self.request(&format!("GET {path}"), &format!("{UPGRADE_HEADERS}Origin: http://{}\r\n", self.address), "").await
    }

    async fn send_frame(&mut self, opcode: u8, payload: &[u8]) -> Result<()> {
        let mut frame = Vec::with_capacity(payload.len() + 8);
        match payload.len() {
            length @ ..126 => frame.extend([0x80 | opcode, 0x80 | length as u8]),
            length => frame.extend([0x80 | opcode, 0xfe, (length >> 8) as u8, length as u8]),
        }
        frame.extend(MASK);
        frame.extend(payload.iter().zip(MASK.iter().cycle()).map(|(byte, mask)| byte ^ mask));
        self.stream.write_all(&frame).await.map_err(|error| error.to_string())
    }

    pub(crate) async fn send(&mut self, text: &str) -> Result<()> {
        self.send_frame(TEXT, text.as_bytes()).await
    }

    /// The next text frame. Answers pings meanwhile, and loses nothing if it is cancelled.
    pub(crate) async fn receive(&mut self) -> Result<String> {
        loop {
            let unread = &self.buffer[self.at..];
            let payload = match *unread {
                [_, 127, ..] => return Err("a frame of 64 KiB or more".into()),
                [_, 126, high, low, ..] => Some(4..4 + usize::from(u16::from_be_bytes([high, low]))),
                [_, length @ ..=125, ..] => Some(2..2 + usize::from(length)),
                _ => None,
            };
            let Some(payload) = payload.filter(|payload| payload.end <= unread.len()) else {
                self.read_more(2_048).await?;
                continue;
            };
            self.at += payload.end;
            match (unread[0] & 0x0f, unread[payload].to_vec()) {
                (TEXT, payload) => return String::from_utf8(payload).map_err(|error| error.to_string()),
                (PING, payload) => self.send_frame(PONG, &payload).await?,
                (CLOSE, payload) => {
                    return Err(format!("closed with {}", payload.first_chunk().copied().map_or(0, u16::from_be_bytes)));
                }
                _ => {}
            }
        }
    }

    /// Leaves as a browser does whose tab is closed.
    pub(crate) async fn close(mut self) {
        if self.send_frame(CLOSE, &1_001_u16.to_be_bytes()).await.is_ok() {
            while self.receive().await.is_ok() {}
        }
    }
}

/// The first string or number of that name in compact JSON, at any depth; empty if there is none. Escapes are not decoded.
pub(crate) fn field<'a>(json: &'a str, name: &str) -> &'a str {
    let is_key = |at: &usize| json[*at..].strip_prefix(name).is_some_and(|rest| rest.starts_with("\":"));
    let Some(at) = json.bytes().zip(1..).filter_map(|(byte, next)| (byte == b'"').then_some(next)).find(is_key) else { return "" };
    let value = &json[at + name.len() + 2..];
    match value.strip_prefix('"') {
        Some(text) => text.split('"').next(),
        None => value.split([',', '}']).next(),
    }
    .unwrap_or_default()
}
