//! [`Visitor`]: whether a web visitor can be reached by e-mail, and what they have seen.

/// What the web chat's and the mailbox's notes say of a visitor. An AI agent's words are never e-mailed to one, so only a person
/// can answer a visitor who has left.
#[derive(Debug, Default)]
pub(super) struct Visitor {
    pub has_address: bool,
    /// Replies or answers have gone by e-mail, and the visitor has seen nothing in the chat since.
    pub is_away: bool,
    /// The newest item that the visitor has seen.
    pub seen: u32,
}

impl Visitor {
    /// A chat's note is `chat`, a tab, and JSON such as `{"seen":{"n":7}}`.
    pub(super) fn note(&mut self, body: &str) {
        let Some((kind, rest)) = body.strip_prefix("chat\t{\"").and_then(|note| note.split_once('"')) else { return };
        match kind {
            "reachable" => self.has_address = true,
            "sending" | "answered" => self.is_away = true,
            "seen" => {
                let n = rest.trim_matches(|sign: char| !sign.is_ascii_digit()).parse().unwrap_or(0);
                (self.seen, self.is_away) = (self.seen.max(n), false);
            }
            _ => {}
        }
    }
}
