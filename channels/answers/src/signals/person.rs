//! Whether a message asks for a person: 转人工 in its spellings, pinyin and slips, English likewise.
//!
//! A list of phrases finds most; a short message whose only word of weight is one slip away from "agent" and its like asks too. A
//! question whether one talks to a person is none. It refuses to know whether there is a person.

use super::lexicon::Lexicon;
use std::sync::OnceLock;

fn lexicon() -> &'static Lexicon {
    static LEXICON: OnceLock<Lexicon> = OnceLock::new();
    LEXICON.get_or_init(|| Lexicon::new(include_str!("../../lexicon/person.txt")))
}

/// Words that ask by themselves, and are long enough to be known in spite of a slip.
const WORDS: [&str; 5] = ["agent", "human", "operator", "representative", "person"];
/// Words around them that change nothing.
const POLITE: &str = " a an the please pls now i want need get me to talk speak with hi hello hey real live just ";

/// Whether plain text asks for a person.
pub(crate) fn wanted(plain: &str) -> bool {
    let lexicon = lexicon();
    let (asks, whole) = (lexicon.section("asks"), lexicon.section("whole"));
    let bare = plain.trim_matches(|letter: char| !letter.is_alphanumeric());
    let offset = plain.find(bare).unwrap_or_default();
    let found = lexicon.found(plain);
    let asked = |one: &crate::text::phrases::Found| {
        Some(one.group) == asks || Some(one.group) == whole && one.start == offset && one.end == offset + bare.len()
    };
    found.iter().any(asked) || slipped(bare)
}

/// Like [`wanted`], but a remark such as "I had to wait to talk to an agent" does not count.
pub(crate) fn requested(plain: &str) -> bool {
    const WISHES: &str = "i want |i need |i'd like|i would like|can i |please|get me|let me|我要|我想|请转|帮我转|给我转";
    const REMARKS: &str = " was | were | is | had | took | takes | waited | tried | wanted | asked | couldn't | hard | easy |\
        态度|很|太|挺|非常|不错|满意|专业|耐心|一般|还行|还可以|不好|差|慢|难|等了|解决了";
    let has = |clause: &str, list: &str| {
        let padded = format!(" {clause} ");
        list.split('|').any(|part| padded.contains(part))
    };
    let is_request = |clause: &str| wanted(clause) && (has(clause, WISHES) || !has(clause, REMARKS));
    wanted(plain) && plain.split([',', '.', ';', '!', '?', '。']).any(is_request)
}

/// A short message of polite words and one that is a slip away from asking.
fn slipped(bare: &str) -> bool {
    let mut words = bare
        .split(|letter: char| !letter.is_alphanumeric())
        .filter(|word| !word.is_empty() && !POLITE.contains(&format!(" {word} ")));
    match (words.next(), words.next()) {
        (Some(word), None) => WORDS.iter().any(|known| one_slip(word, known)),
        _ => false,
    }
}

/// Whether two words differ by at most one letter changed, missing, added, or swapped with its neighbour.
fn one_slip(word: &str, known: &str) -> bool {
    let (a, b): (Vec<char>, Vec<char>) = (word.chars().collect(), known.chars().collect());
    let front = a.iter().zip(&b).take_while(|(a, b)| a == b).count();
    let back = a[front..].iter().rev().zip(b[front..].iter().rev()).take_while(|(a, b)| a == b).count();
    let (a, b) = (&a[front..a.len() - back], &b[front..b.len() - back]);
    a.len().max(b.len()) <= 1 || (a.len() == 2 && b.len() == 2 && a[0] == b[1] && a[1] == b[0])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::plain;

    #[test]
    fn slips_are_known() {
        for (word, same) in
            [("agnet", true), ("agen", true), ("aggent", true), ("agent", true), ("urgent", false), ("gent", true), ("", false)]
        {
            assert_eq!(one_slip(word, "agent"), same, "{word}");
        }
    }

    #[test]
    fn a_person_is_asked_for() {
        for text in [
            "人工",
            "转人工",
            "轉人工！",
            "转 人 工",
            "zhuan ren gong",
            "我要真人",
            "HUMAN!!",
            "agnet please",
            "I want to speak to a real person",
            "不要机器人，叫你们经理来",
        ] {
            assert!(wanted(&plain(text)), "{text}");
        }
        for text in [
            "不用转人工",
            "人工智能是什么",
            "are you a real person?",
            "人工费多少",
            "my travel agent booked it",
            "don't transfer me",
            "",
            "?",
        ] {
            assert!(!wanted(&plain(text)), "{text}");
        }
    }
}
