//! What the platform's codes mean for a message that was to be sent.
//!
//! One table for official accounts, mini-programs and WeCom: only 45009, 48002 and 48007 differ. A code that is not here is a refusal
//! without a better word; the log names it. Source: the platform's lists of return codes.

use tidegate_model::port::Undelivered;

/// What a code means.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Meaning {
    /// Taken.
    Done,
    /// The platform is busy: nothing was done, try again.
    Busy,
    /// The access token is not good (any more): fetch another and try once again.
    Token,
    /// The session is not in a state in which this account may send (WeCom).
    State,
    /// It will not be done, whatever is tried.
    Never(Undelivered),
}

/// The meaning of a code.
pub const fn meaning(code: i64) -> Meaning {
    match code {
        0 => Meaning::Done,
        // Busy; asked too often in a minute; too many calls at once.
        -1 | 45011 | 45033 => Meaning::Busy,
        // Not the newest, invalid, missing, expired.
        40001 | 40014 | 41001 | 42001 | 42007 => Meaning::Token,
        45015 | 95002 => Meaning::Never(Undelivered::TooLate),
        45047 | 95001 => Meaning::Never(Undelivered::Spent),
        // No such customer; does not follow; refuses messages.
        40003 | 43004 | 43019 | 48002 => Meaning::Never(Undelivered::Recipient),
        // Media type, id, message type, sizes; empty, too long, with forbidden words.
        40004..=40011 | 44001 | 44004 | 45001 | 45002 | 45007 | 45008 | 87014 => Meaning::Never(Undelivered::Content),
        // Daily limit; no right; frozen; id, secret, address of the node; no such account of WeCom's customer service, or its API is off.
        45009 | 48001 | 50001 | 50002 | 40013 | 40125 | 40164 | 60020 | 95000 | 95004 | 95012 | 95017 => {
            Meaning::Never(Undelivered::Account)
        }
        95013 | 95016 | 95018 => Meaning::State,
        _ => Meaning::Never(Undelivered::Refused),
    }
}

/// The meaning of a code at WeCom, where 45009 is a rate limit that soon ends and not a daily quota, and 48002 and 48007 are
/// missing permissions.
pub(super) const fn wecom_meaning(code: i64) -> Meaning {
    match code {
        45009 => Meaning::Busy,
        48002 | 48007 => Meaning::Never(Undelivered::Account),
        _ => meaning(code),
    }
}

/// The token of a doorbell is too old, or none: pull without one.
pub const BAD_DOORBELL: i64 = 95007;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_of_wecoms_customer_service() {
        use Undelivered::{Account, Refused, Spent, TooLate};
        let never = [(95000, Account), (95001, Spent), (95002, TooLate), (95004, Account), (95012, Account), (95999, Refused)];
        never.iter().for_each(|(code, why)| assert_eq!(meaning(*code), Meaning::Never(*why), "{code}"));
        assert_eq!([95013, 95016, 95018].map(meaning), [Meaning::State; 3]);
    }

    /// Source: the names that WxJava's `WxMpErrorMsgEnum` gives to the platform's codes.
    #[test]
    fn codes_mean_what_another_client_takes_them_for() {
        let known: [(Meaning, &[i64]); 8] = [
            (Meaning::Busy, &[-1]),
            (Meaning::Token, &[40001, 40014, 41001, 42001]),
            (Meaning::Never(Undelivered::TooLate), &[45015]),
            (Meaning::Never(Undelivered::Spent), &[45047]),
            (Meaning::Never(Undelivered::Content), &[45002, 40007]),
            (Meaning::Never(Undelivered::Recipient), &[40003, 43004, 48002]),
            (Meaning::Never(Undelivered::Account), &[45009, 48001, 50002, 40164]),
            // Of another endpoint: no message has to do with it.
            (Meaning::Never(Undelivered::Refused), &[46001]),
        ];
        for (expected, codes) in known {
            codes.iter().for_each(|code| assert_eq!(meaning(*code), expected, "{code}"));
        }
    }
}
