//! A [`Proxy`] between the users and the server, in which a test plants a [`Fault`].

use super::failure::Check;
use serde_json::{Value, json};
use std::collections::HashMap;

const TOKEN_LIFE_MS: u64 = 86_400_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    NoteIsSent,
    SnoozeCloses,
    SpamIsAnOrdinaryEnd,
    ErasureIsDropped,
    PageTokenExpires,
}

impl Fault {
    /// The check that must find it.
    pub(crate) fn check(self) -> Check {
        match self {
            Self::NoteIsSent => Check::Delivery,
            Self::SnoozeCloses => Check::Visibility,
            Self::SpamIsAnOrdinaryEnd => Check::Reports,
            Self::ErasureIsDropped => Check::Removal,
            Self::PageTokenExpires => Check::Lifetime,
        }
    }
}

pub(crate) struct Proxy {
    fault: Option<Fault>,
    first_used_ms: HashMap<String, u64>,
}

impl Proxy {
    pub(crate) fn new(fault: Option<Fault>) -> Self {
        Self { fault, first_used_ms: HashMap::new() }
    }

    /// May change a request's body, or answer it with a status instead of passing it on.
    pub(crate) fn intercept(&mut self, path: &str, token: &str, body: &mut Value, now_ms: u64) -> Option<u16> {
        match self.fault? {
            Fault::NoteIsSent if body["act"] == "whisper" => body["act"] = json!("send"),
            Fault::SnoozeCloses if body["act"] == "snooze" && !body["for_ms"].is_null() => {
                *body = json!({ "act": "close", "claim": body["claim"], "reason": "no_reply_needed" });
            }
            Fault::SpamIsAnOrdinaryEnd if body["act"] == "close" => *body = json!({ "act": "end", "claim": body["claim"] }),
            Fault::ErasureIsDropped if path.ends_with("/erase") => return Some(200),
            Fault::PageTokenExpires if path == "/v1/web/messages" => {
                let age_ms = now_ms - *self.first_used_ms.entry(token.to_owned()).or_insert(now_ms);
                return (age_ms > TOKEN_LIFE_MS).then_some(401);
            }
            _ => {}
        }
        None
    }
}
