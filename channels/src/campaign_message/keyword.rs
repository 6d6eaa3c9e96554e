//! The replies by which a customer opts out of campaigns, or in again.

use super::content::MessageKind;

const STOP: [&str; 16] = [
    "stop",
    "stopall",
    "pleasestop",
    "stopplease",
    "stoppromotions",
    "unsubscribe",
    "unsubscribeme",
    "optout",
    "arret",
    "arrêt",
    "td",
    "退订",
    "退訂",
    "取消订阅",
    "取消訂閱",
    "停止推广",
];
/// Carriers take these as an opt-out, but the customer may mean an order or an appointment.
const AMBIGUOUS_STOP: [&str; 5] = ["cancel", "end", "quit", "revoke", "拒收"];
const START: [&str; 4] = ["start", "unstop", "resumepromotions", "恢复订阅"];
const KEYWORD_CHARS_MAX: usize = 64;

/// A reply that is nothing but a keyword.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keyword {
    /// An opt-out.
    Stop,
    /// An opt-out that an agent should read too.
    AmbiguousStop,
    /// The customer withdraws their opt-out.
    Start,
}

impl Keyword {
    /// Reads a whole reply. Case, spaces, punctuation and full-width letters make no difference.
    pub fn of(text: &str, kind: MessageKind) -> Option<Self> {
        let narrow = |c: char| if ('Ａ'..='ｚ').contains(&c) { char::from((c as u32 - 0xfee0) as u8) } else { c };
        let letters = text.chars().filter(|c| c.is_alphanumeric()).take(KEYWORD_CHARS_MAX);
        match letters.map(narrow).collect::<String>().to_lowercase().as_str() {
            word if STOP.contains(&word) => Some(Self::Stop),
            word if AMBIGUOUS_STOP.contains(&word) && kind == MessageKind::Sms => Some(Self::AmbiguousStop),
            word if START.contains(&word) => Some(Self::Start),
            _ => None,
        }
    }
}
