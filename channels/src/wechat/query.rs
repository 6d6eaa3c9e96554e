//! The signed part of a callback's address: signature, second, and what else the platform puts there.

use crate::request::parameters;
use percent_encoding::percent_decode_str;

/// Clock difference that is forgiven, and age at which a push is no news: the platform gives up after 15 seconds.
pub const WINDOW_S: u64 = 300;

/// Parameters of a callback. A name that stands twice is as good as none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Query {
    /// `signature`: of an unencrypted push.
    pub signature: String,
    /// `msg_signature`: of an encrypted one.
    pub msg_signature: String,
    /// `timestamp`, as it was signed.
    pub timestamp: String,
    /// `nonce`.
    pub nonce: String,
    /// `echostr`: asks whether this address is ours.
    pub echostr: Option<String>,
    /// `encrypt_type` says `aes`.
    pub is_encrypted: bool,
}

impl Query {
    /// Reads a query; nothing when it holds something twice, or text that is no UTF-8.
    pub fn read(query: &str) -> Option<Self> {
        let mut found = Self::default();
        let mut seen = Vec::new();
        for (name, value) in parameters(Some(query)) {
            // Some proxies decode and encode again: a space was a plus of base64.
            let value = percent_decode_str(value).decode_utf8().ok()?.replace(' ', "+");
            if seen.contains(&name) {
                return None;
            }
            seen.push(name);
            match name {
                "signature" => found.signature = value,
                "msg_signature" => found.msg_signature = value,
                "timestamp" => found.timestamp = value,
                "nonce" => found.nonce = value,
                "echostr" => found.echostr = Some(value),
                "encrypt_type" => found.is_encrypted = value.eq_ignore_ascii_case("aes"),
                _ => {}
            }
        }
        Some(found)
    }

    /// Whether it was signed lately. A repeated push within the window is the same event, and answered like the first.
    pub fn is_fresh(&self, now_s: u64) -> bool {
        self.timestamp.parse::<u64>().is_ok_and(|at| at.abs_diff(now_s) <= WINDOW_S)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_are_decoded_and_stand_once() {
        let query =
            Query::read("signature=ab&timestamp=100&nonce=n&echostr=a%2Bb%3D%3D&openid=o&encrypt_type=AES").expect("a query");
        assert_eq!((query.signature.as_str(), query.echostr.as_deref(), query.is_encrypted), ("ab", Some("a+b=="), true));
        assert_eq!(Query::read("echostr=a b").and_then(|query| query.echostr).as_deref(), Some("a+b"));
        assert_eq!(Query::read("nonce=1&nonce=2"), None);
        assert_eq!(Query::read("nonce=%ff"), None);
        assert_eq!(Query::read(""), Some(Query::default()));
    }

    #[test]
    fn old_and_future_seconds_are_no_news() {
        let at = |timestamp: &str| Query { timestamp: timestamp.to_owned(), ..Query::default() };
        for (timestamp, fresh) in [
            ("1000", true),
            ("700", true),
            ("699", false),
            ("1300", true),
            ("1301", false),
            ("", false),
            ("-1", false),
            ("1000.5", false),
        ] {
            assert_eq!(at(timestamp).is_fresh(1_000), fresh, "{timestamp}");
        }
    }
}
