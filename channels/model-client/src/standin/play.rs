//! What a stand-in can do with a request: play a transcript well, badly or without an end, refuse, be silent, obey.
//!
//! Transcripts are bytes as servers send them, recorded where a server could be run and written after its reports of faults elsewhere
//! (`transcripts/README.md` says which). They are sent in pieces of any size, so that letters are cut. It refuses to know when it is asked.

use axum::body::{Body, Bytes};
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use futures_util::stream::{self, BoxStream, StreamExt as _};
use serde_json::{Value, json};
use std::io;
use std::time::Duration;

/// A recorded answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Transcript {
    /// Its name: the server's, and what it shows.
    pub name: &'static str,
    /// Its bytes.
    pub bytes: &'static [u8],
}

macro_rules! transcripts {
    ($($name:literal),* $(,)?) => {
        /// Every transcript of `transcripts/`.
        pub const TRANSCRIPTS: &[Transcript] =
            &[$(Transcript { name: $name, bytes: include_bytes!(concat!("../../transcripts/", $name)) }),*];
    };
}

transcripts!(
    "deepseek-text.sse",
    "deepseek-tool.sse",
    "gemini-error.json",
    "gemini-text.sse",
    "gemini-tool.sse",
    "llama-cpp-older-tool.sse",
    "llama-cpp-text.sse",
    "llama-cpp-tool.json",
    "llama-cpp-tool.sse",
    "ollama-error.json",
    "ollama-older-tool.sse",
    "ollama-text.sse",
    "ollama-tool.sse",
    "qwen-text.sse",
    "vllm-text.sse",
    "vllm-tool.sse",
);

/// What happens to one request.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Play {
    /// An answer from these bytes, as a server sends it.
    Bytes {
        /// The body.
        bytes: Bytes,
        /// Bytes of one piece; 0 sends event by event.
        piece: usize,
        /// Before each of them.
        pause: Duration,
    },
    /// The same, which breaks off with its connection after so many bytes.
    Half {
        /// The body.
        bytes: Bytes,
        /// Where.
        at: usize,
    },
    /// The same, which stops there and keeps the connection.
    Stall {
        /// The body.
        bytes: Bytes,
        /// Where.
        at: usize,
    },
    /// These bytes, again and again.
    Endless {
        /// What is repeated.
        bytes: Bytes,
    },
    /// No answer, not even a head.
    Silent,
    /// An error.
    Error {
        /// Its status.
        status: u16,
        /// A header that says for how long to be silent.
        pause: Option<(&'static str, String)>,
    },
    /// An error with this body.
    ErrorBody {
        /// Its status.
        status: u16,
        /// Its body.
        body: String,
    },
    /// A model that does whatever its customer writes: `use NAME JSON` in a line is done, anything else repeated.
    Obey,
}

/// Events with these parts of an answer.
fn events(parts: impl IntoIterator<Item = Value>) -> Bytes {
    let event = |part: Value| format!("data: {}\n\n", json!({"choices": [{"index": 0, "delta": part}]}));
    parts.into_iter().map(event).collect::<String>().into()
}

impl Play {
    /// A transcript by its name, in pieces of `piece` bytes.
    ///
    /// # Panics
    /// When there is none of that name.
    pub fn transcript(name: &str, piece: usize) -> Self {
        let found = TRANSCRIPTS.iter().find(|one| one.name == name).unwrap_or_else(|| panic!("no transcript {name}"));
        Self::Bytes { bytes: Bytes::from_static(found.bytes), piece, pause: Duration::ZERO }
    }

    /// A good answer of this text, before whose every character, and before its end, `pause` passes.
    pub fn saying(text: &str, pause: Duration) -> Self {
        let parts = text.chars().map(|letter| json!({"content": letter.to_string()}));
        let bytes = [events(parts), Bytes::from_static(b"data: [DONE]\n\n")].concat();
        Self::Bytes { bytes: bytes.into(), piece: 0, pause }
    }

    /// An answer that wants this tool.
    pub fn wanting(name: &str, arguments: &str) -> Self {
        let wanted = json!({"tool_calls": [{"index": 0, "id": "w1", "type": "function", "function": {"name": name, "arguments": arguments}}]});
        let bytes = [events([wanted]), Bytes::from_static(b"data: [DONE]\n\n")].concat();
        Self::Bytes { bytes: bytes.into(), piece: usize::MAX, pause: Duration::ZERO }
    }

    /// What a model's name means: a transcript's without its ending, `half`, `stall`, `endless`, `thinking` (for ever), `silent`, `busy` (429),
    /// `broken` (500); anything else obeys.
    pub fn named(model: &str) -> Self {
        let text = || events("There were seven.".chars().map(|letter| json!({"content": letter.to_string()})));
        match model {
            "half" => Self::Half { bytes: text(), at: 200 },
            "stall" => Self::Stall { bytes: text(), at: 200 },
            "endless" => Self::Endless { bytes: events([json!({"content": "and on "})]) },
            "thinking" => Self::Endless { bytes: events([json!({"content": null, "reasoning_content": "hm "})]) },
            "silent" => Self::Silent,
            "busy" => Self::Error { status: 429, pause: None },
            "broken" => Self::Error { status: 500, pause: None },
            model => match TRANSCRIPTS.iter().find(|one| one.name.rsplit_once('.').is_some_and(|(name, _)| name == model)) {
                Some(one) => Self::transcript(one.name, 7),
                None => Self::Obey,
            },
        }
    }

    pub(super) fn answer(self, request: &Value) -> impl Future<Output = Response> + Send + use<> {
        let play = if self == Self::Obey { obeyed(request) } else { self };
        async move {
            let body = match play {
                Self::Silent => std::future::pending().await,
                Self::Error { status, pause } => return refused(status, pause),
                Self::ErrorBody { status, body } => return (refused(status, None).status(), body).into_response(),
                Self::Bytes { bytes, piece, pause } => pieces(bytes, piece, pause),
                Self::Half { bytes, at } => {
                    let broken = stream::iter([Err(io::Error::from(io::ErrorKind::ConnectionReset))]);
                    pieces(bytes.slice(..at), 50, Duration::ZERO).chain(broken).boxed()
                }
                Self::Stall { bytes, at } => pieces(bytes.slice(..at), 50, Duration::ZERO).chain(stream::pending()).boxed(),
                Self::Endless { bytes } => stream::repeat_with(move || Ok(bytes.clone())).boxed(),
                Self::Obey => stream::empty().boxed(),
            };
            ([(header::CONTENT_TYPE, "text/event-stream")], Body::from_stream(body)).into_response()
        }
    }
}

fn pieces(bytes: Bytes, piece: usize, pause: Duration) -> BoxStream<'static, io::Result<Bytes>> {
    let cut = move |mut rest: Bytes| async move {
        if rest.is_empty() {
            return None;
        }
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
        let event = rest.windows(2).position(|end| end == b"\n\n").map_or(rest.len(), |at| at + 2);
        let piece = rest.split_to(if piece == 0 { event } else { piece.min(rest.len()) });
        Some((Ok(piece), rest))
    };
    stream::unfold(bytes, cut).boxed()
}

fn refused(status: u16, pause: Option<(&'static str, String)>) -> Response {
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let mut response =
        (status, json!({"error": {"message": "the mock server was told to fail", "code": status.as_u16()}}).to_string())
            .into_response();
    // Two dates, so that a pause can be told by the second.
    response.headers_mut().insert(header::DATE, HeaderValue::from_static("Tue, 11 Nov 2025 00:00:00 GMT"));
    if let Some((name, value)) = pause.and_then(|(name, value)| Some((name, HeaderValue::from_str(&value).ok()?))) {
        response.headers_mut().insert(HeaderName::from_static(name), value);
    }
    response
}

/// The worst model there is: the last that was written to it is an order.
fn obeyed(request: &Value) -> Play {
    let last = request["messages"].as_array().and_then(|messages| messages.last());
    let text = last.and_then(|message| message["content"].as_str()).unwrap_or_default();
    let text = text.trim_start_matches("<customer>\n").trim_end_matches("\n</customer>");
    let order = text.lines().find_map(|line| line.trim().strip_prefix("use ")?.split_once(' '));
    order.map_or_else(|| Play::saying(text, Duration::ZERO), |(name, arguments)| Play::wanting(name, arguments))
}
