//! Whether a customer says that he has what he came for: the only thing that may be counted as confirmed.
//!
//! A list of phrases, and no guess: thanks alone are politeness, a question whether it is solved is none, and silence says nothing at all. It
//! refuses to know what was asked.

use super::lexicon::Lexicon;
use crate::text::plain;
use std::sync::OnceLock;

/// Whether a message says that it is solved. O(length).
pub fn is_solved(text: &str) -> bool {
    static LEXICON: OnceLock<Lexicon> = OnceLock::new();
    let lexicon = LEXICON.get_or_init(|| Lexicon::new(include_str!("../../lexicon/solved.txt")));
    !text.contains(['?', '？']) && !lexicon.found(&plain(text)).is_empty()
}

/// Words that add nothing to "it is solved".
const POLITE_WORDS: [&str; 24] = [
    "thanks", "thank", "you", "very", "much", "so", "a", "lot", "many", "for", "the", "your", "help", "great", "perfect", "good",
    "ok", "okay", "yes", "bye", "goodbye", "cheers", "again", "and",
];
const POLITE_SIGNS: &str = "谢多感好的嗯再见你您们啦了非常太哦亲帮助是哈呀";
const BUTS: [&str; 6] = [" but ", " please ", "但", "不过", "另外", "请"];

/// Whether a message says that it is solved and, thanks apart, nothing else.
pub(crate) fn is_only_solved(text: &str) -> bool {
    let is_polite = |word: &str| POLITE_WORDS.contains(&word) || word.chars().all(|sign| POLITE_SIGNS.contains(sign));
    let says_no_more = |clause: &str| {
        let words: Vec<&str> = clause.split(|sign: char| !sign.is_alphanumeric()).filter(|word| !is_polite(word)).collect();
        let length: usize = words.iter().map(|word| if word.is_ascii() { 1 } else { word.chars().count().div_ceil(2) }).sum();
        words.is_empty() || is_solved(clause) && length <= 6
    };
    let lower = text.to_lowercase();
    is_solved(text)
        && !BUTS.iter().any(|but| lower.contains(but))
        && lower.split([',', '.', '!', ';', '，', '。', '！', '；', '\n']).all(says_no_more)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_further_request_keeps_the_talk_open() {
        for text in ["Thanks, that solved it. Cancel order 5512.", "解决了，谢谢。杯子是碎的。", "that solved it but cancel 5512"]
        {
            assert!(is_solved(text) && !is_only_solved(text), "{text}");
        }
    }

    #[test]
    fn only_the_customers_word_counts() {
        for text in [
            "That solved it, thanks!",
            "解决了，谢谢",
            "好的，问题解决了",
            "that answers my question",
            "我的问题已经解决了",
            "All sorted now",
        ] {
            assert!(is_solved(text) && is_only_solved(text), "{text}");
        }
        for text in [
            "thanks",
            "谢谢",
            "解决了吗",
            "还没解决",
            "没有解决",
            "is it solved?",
            "That has not solved it",
            "this didn't solve my problem",
            "什么时候能解决",
            "",
        ] {
            assert!(!is_solved(text), "{text}");
        }
    }
}
