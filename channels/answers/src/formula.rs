//! [`Formula`]: a message that is nothing but set phrases, such as "ok, thanks" or 没有了.
//!
//! Every word and sign must be accounted for. So a complaint that contains a polite phrase is no formula, and a formula may end a contact.

use crate::text::{CHARS_MAX, is_han, plain};
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// What a whole message says. Where it has several phrases, the last variant here counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Formula {
    /// Only emoticons, stickers or particles.
    Wordless,
    /// Hello, or "are you there?".
    Greeting,
    /// Yes, or an acknowledgement.
    Yes,
    /// A bare no.
    No,
    /// Thanks.
    Thanks,
    /// Nothing else is needed. That does not say that anything was solved.
    Farewell,
    /// It is solved.
    Solved,
}

const SECTIONS: [(&str, Formula); 7] = [
    ("filler", Formula::Wordless),
    ("greeting", Formula::Greeting),
    ("yes", Formula::Yes),
    ("no", Formula::No),
    ("thanks", Formula::Thanks),
    ("farewell", Formula::Farewell),
    ("solved", Formula::Solved),
];
/// The only signs that may stand beside "solved". A quotation mark or an unknown emoji may be irony.
const PLAIN_SIGNS: &str = " ',.!~;👍🙏👌😊🙂😀😁❤🌹";
const DISPLEASED_SIGNS: &str = "👎😡😠🤬😤🙄😞😭💩🖕❓";
/// What WeChat sends in place of a sticker.
const STICKERS: [&str; 2] = ["【收到不支持的消息类型,暂无法显示】", "[unsupported message]"];
const EMOTICON_CHARS_MAX: usize = 3;

static PHRASES: LazyLock<BTreeMap<&str, Formula>> = LazyLock::new(|| {
    let mut phrases = BTreeMap::new();
    for section in include_str!("../lexicon/formulas.txt").split("\n@").skip(1) {
        let (name, lines) = section.split_once('\n').unwrap_or_default();
        let (_, formula) = SECTIONS.iter().find(|(known, _)| *known == name).expect("a section is a formula");
        phrases
            .extend(lines.split(['|', '\n']).map(str::trim).filter(|phrase| !phrase.is_empty()).map(|phrase| (phrase, *formula)));
    }
    phrases
});

impl Formula {
    /// None if the message says anything else.
    pub fn of(text: &str) -> Option<Self> {
        if text.chars().nth(CHARS_MAX).is_some() {
            return None;
        }
        // A line break parts two Chinese phrases, where a blank would be dropped.
        let whole = plain(&text.replace('\n', ","));
        let words = without_emoticons(&whole);
        if words.contains(|sign| DISPLEASED_SIGNS.contains(sign)) {
            return None;
        }
        let clauses = words.split(|sign: char| !sign.is_alphanumeric() && !matches!(sign, ' ' | '\''));
        let phrases = clauses.map(phrases_of).collect::<Option<Vec<_>>>()?.concat();
        let has = |formula| phrases.contains(&formula);
        let is_plain = whole.chars().all(|sign| sign.is_alphanumeric() || PLAIN_SIGNS.contains(sign));
        match phrases.iter().copied().max().unwrap_or(Self::Wordless) {
            Self::Greeting => Some(Self::Greeting),
            _ if whole.contains('?') => None,
            // 没 and 解决了 are both phrases, as 不 and 可以 are.
            _ if has(Self::No) && (has(Self::Solved) || has(Self::Yes)) => None,
            Self::Solved if !is_plain => Some(Self::Thanks),
            Self::Thanks if has(Self::No) => Some(Self::Farewell),
            formula => Some(formula),
        }
    }
}

/// The clause as phrases, longest first. None if something is left over.
fn phrases_of(clause: &str) -> Option<Vec<Formula>> {
    let mut rest = clause.trim();
    let mut found = Vec::new();
    while !rest.is_empty() {
        let ends_word =
            |phrase: &str| !phrase.is_ascii() || !rest[phrase.len()..].starts_with(|next: char| next.is_ascii_alphanumeric());
        let starting = PHRASES.iter().filter(|(phrase, _)| rest.starts_with(**phrase) && ends_word(phrase));
        let (phrase, formula) = starting.max_by_key(|(phrase, _)| phrase.len())?;
        found.push(*formula);
        rest = rest[phrase.len()..].trim_start();
    }
    Some(found)
}

/// WeChat writes an emoticon as `[微笑]`, `[Smile]`, `/:strong` or `/::)`.
fn without_emoticons(plain: &str) -> String {
    let text = STICKERS.iter().fold(plain.to_owned(), |text, sticker| text.replace(sticker, ","));
    let mut kept = String::new();
    let mut rest = text.as_str();
    while let Some(first) = rest.chars().next() {
        let is_name = |name: &str| {
            name.chars().all(|letter| letter.is_ascii_alphabetic())
                || name.chars().all(is_han) && name.chars().count() <= EMOTICON_CHARS_MAX
        };
        let named = rest.strip_prefix('[').and_then(|rest| rest.split_once(']')).filter(|(name, _)| is_name(name));
        let coded =
            rest.strip_prefix("/:").map(|code| code.trim_start_matches(|sign: char| sign.is_ascii_graphic() && sign != '/'));
        let after_emoticon = named.map(|(_, after)| after).or(coded);
        kept.push(if after_emoticon.is_some() { ',' } else { first });
        rest = after_emoticon.unwrap_or(&rest[first.len_utf8()..]);
    }
    kept
}

/// Whether the whole message plainly says that it is solved. Thanks alone do not. O(length).
pub fn is_solved(text: &str) -> bool {
    Formula::of(text) == Some(Formula::Solved)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn set_phrases_are_read_as_such() {
        for (formula, texts) in [
            (
                Formula::Solved,
                "That solved it, thanks!|解决了，谢谢|好的，问题解决了|that answers my question|我的问题已经解决了|All sorted now 👍",
            ),
            (Formula::Farewell, "没有了|不用了，谢谢|no thanks|No, that's all.|嗯 没有了 再见"),
            (Formula::Thanks, "好的，谢谢|ok thank you|Thanks so much!|\"解决了\"|解决了[发怒]"),
            (Formula::Yes, "可以|是的|嗯嗯|OK.|好的👌"),
            (Formula::No, "不是|no|还没"),
            (Formula::Greeting, "在吗|hi there|您好，在吗？|hello?"),
            (Formula::Wordless, "[微笑]|/:strong|/::)/::D|【收到不支持的消息类型，暂无法显示】|👍|亲"),
        ] {
            texts.split('|').for_each(|text| assert_eq!(Formula::of(text), Some(formula), "{text}"));
        }
    }

    #[test]
    fn anything_else_in_the_message_makes_it_no_formula() {
        let texts = "你们赶紧给我解决了|到底能不能解决了|you haven't answered my question|none of that helped|没解决了|还没解决|解决了吗|解决了？|\
            That has not solved it|that solved it but cancel 5512|解决了，谢谢。杯子是碎的。|thanks for nothing|Thanks, nothing arrived|\
            谢谢，还没到|不可以|???|👎|[A1001]|hip|thanks 12";
        texts.split('|').for_each(|text| assert_eq!(Formula::of(text), None, "{text}"));
        assert_eq!(Formula::of(&format!("solved{}but not the refund", " ".repeat(CHARS_MAX))), None);
    }
}
