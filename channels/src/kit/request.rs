//! A callback as its signature sees it: raw bytes first, and readings of them that never guess.
//!
//! The body stays as it came. A header, a parameter or a form's field that stands twice has no value here: two readers could
//! take different ones. Percent-encoding that gives no UTF-8 gives no value either.

use super::json::Json;
use axum::http::HeaderMap;
use percent_encoding::percent_decode;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// A callback.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// The method, in capitals.
    pub method: &'a str,
    /// The query as it came, without its question mark; empty without one.
    pub query: &'a str,
    /// The headers.
    pub headers: &'a HeaderMap,
    /// The body as it came.
    pub body: &'a [u8],
    /// Wall time, in seconds since the Unix epoch.
    pub now_s: u64,
}

impl<'a> Request<'a> {
    /// The value of a header that stands once.
    pub(super) fn header(&self, name: &str) -> Option<&'a [u8]> {
        one(self.headers.get_all(name).iter()).map(|value| value.as_bytes())
    }

    /// The value of a parameter that stands once.
    pub(super) fn parameter(&self, name: &str) -> Option<Cow<'a, str>> {
        one(pairs(self.query.as_bytes()).flatten().filter(|(known, _)| known == name)).map(|(_, value)| value)
    }

    /// The value of a form's field that stands once.
    pub(super) fn field(&self, name: &str) -> Option<Cow<'a, str>> {
        one(pairs(self.body).flatten().filter(|(known, _)| known == name)).map(|(_, value)| value)
    }

    /// A form's numbered fields as one object for each number, in order: `MediaUrl0` is `MediaUrl` of the first.
    pub(super) fn numbered_fields(&self) -> Vec<Json<'a>> {
        let mut groups = BTreeMap::<u32, Vec<_>>::new();
        for (name, value) in pairs(self.body).flatten() {
            let stem = name.trim_end_matches(|c: char| c.is_ascii_digit());
            if let Ok(number) = name[stem.len()..].parse() {
                groups.entry(number).or_default().push((Cow::Owned(stem.to_owned()), Json::Text(value)));
            }
        }
        groups.into_values().map(Json::Object).collect()
    }

    /// All fields of a form as Twilio signs them: sorted by name, each name with its value, a pair that repeats counted once.
    pub(super) fn fields_joined(&self) -> Option<String> {
        let mut fields = pairs(self.body).collect::<Option<Vec<_>>>()?;
        fields.sort_unstable();
        fields.dedup();
        Some(fields.iter().flat_map(|(name, value)| [&**name, &**value]).collect())
    }
}

fn one<T>(mut values: impl Iterator<Item = T>) -> Option<T> {
    values.next().filter(|_| values.next().is_none())
}

/// Name and value of each part of a form or query; nothing for one that is no UTF-8.
fn pairs(text: &[u8]) -> impl Iterator<Item = Option<(Cow<'_, str>, Cow<'_, str>)>> {
    text.split(|byte| *byte == b'&').filter(|part| !part.is_empty()).map(|part| {
        let (name, value) = match part.iter().position(|byte| *byte == b'=') {
            Some(at) => (&part[..at], &part[at + 1..]),
            None => (part, &part[part.len()..]),
        };
        Some((decoded(name)?, decoded(value)?))
    })
}

fn decoded(part: &[u8]) -> Option<Cow<'_, str>> {
    if !part.contains(&b'+') {
        return percent_decode(part).decode_utf8().ok();
    }
    let spaced: Vec<u8> = part.iter().map(|byte| if *byte == b'+' { b' ' } else { *byte }).collect();
    percent_decode(&spaced).decode_utf8().ok().map(|text| Cow::Owned(text.into_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::HeaderValue;

    #[test]
    fn what_stands_twice_has_no_value() {
        let mut headers = HeaderMap::new();
        headers.append("x-one", HeaderValue::from_static("1"));
        headers.append("x-two", HeaderValue::from_static("1"));
        headers.append("x-two", HeaderValue::from_static("1"));
        let request = Request {
            method: "POST",
            query: "a=1&b=2&b=2&c=%E4%BD%A0+%2B&d=%ff&e",
            headers: &headers,
            body: b"a=1&a=2&b=x",
            now_s: 0,
        };
        assert_eq!((request.header("X-One"), request.header("x-two")), (Some(b"1".as_slice()), None));
        assert_eq!(request.parameter("a").as_deref(), Some("1"));
        assert_eq!(request.parameter("c").as_deref(), Some("你 +"));
        assert_eq!(request.parameter("e").as_deref(), Some(""));
        assert_eq!((request.parameter("b"), request.parameter("d"), request.parameter("f")), (None, None, None));
        assert_eq!((request.field("a"), request.field("b").as_deref()), (None, Some("x")));
        assert_eq!(request.fields_joined().as_deref(), Some("a1a2bx"));
    }
}
