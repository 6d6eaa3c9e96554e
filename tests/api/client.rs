//! A few words of HTTP/1.1 with any headers: one connection a request, errors given back instead of panics.
//!
//! It refuses to know the API. Drive it: [`Ask::new`], the words, [`Ask::send`].

use serde_json::Value;
use std::io;
use tidegate_harness::http::Request;

/// A request.
pub struct Ask {
    method: String,
    path: String,
    headers: Vec<(String, String)>,
    body: Vec<u8>,
}

/// An answer.
#[derive(Clone, Debug)]
pub struct Told {
    /// Status.
    pub status: u16,
    /// Head, in lower case.
    pub head: String,
    /// Body.
    pub text: String,
}

impl Ask {
    /// A request without token.
    pub fn new(method: &str, path: &str) -> Self {
        Self { method: method.to_owned(), path: path.to_owned(), headers: Vec::new(), body: Vec::new() }
    }

    /// With a bearer token.
    pub fn by(self, token: &str) -> Self {
        self.with("authorization", &format!("Bearer {token}"))
    }

    /// With a header.
    pub fn with(mut self, name: &str, value: &str) -> Self {
        self.headers.push((name.to_owned(), value.to_owned()));
        self
    }

    /// With an Idempotency-Key.
    pub fn key(self, key: &str) -> Self {
        self.with("idempotency-key", key)
    }

    /// With a body of JSON.
    pub fn json(self, body: &Value) -> Self {
        self.body("application/json", body.to_string())
    }

    /// With a body.
    pub fn body(mut self, kind: &str, body: impl Into<Vec<u8>>) -> Self {
        self.body = body.into();
        self.with("content-type", kind)
    }

    /// Sends it; the answer, or how the connection broke.
    pub fn send(&self, address: &str) -> io::Result<Told> {
        let request = Request::new(address, &self.method, &self.path).close().timeout(crate::api::stand::PATIENCE);
        let request = self.headers.iter().fold(request, |request, (name, value)| request.header(name, value));
        let response = request.body(&self.body).send_allowing_reset(address)?;
        Ok(Told { status: response.status, head: response.head.to_lowercase(), text: response.body })
    }
}

impl Told {
    /// The body, as JSON.
    #[track_caller]
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|error| panic!("{error}: {} {}", self.status, self.text))
    }

    /// Asserts a good answer; its body.
    #[track_caller]
    pub fn good(&self, status: u16) -> Value {
        assert_eq!(self.status, status, "{}", self.text);
        self.json()
    }

    /// Asserts a problem.
    #[track_caller]
    pub fn problem(&self, status: u16, slug: &str) -> Value {
        assert_eq!(self.status, status, "{} {}", self.head, self.text);
        assert!(self.head.contains("content-type: application/problem+json"), "{}", self.head);
        let body = self.json();
        assert_eq!(body["type"], format!("/problems/{slug}"), "{body}");
        body
    }
}
