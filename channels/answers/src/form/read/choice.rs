//! Reads which of several choices a message picks, and whether it says yes or no.

use super::numerals::in_digits;
use super::{
    CLAUSE_ENDS, COURTESY_AFTER, COURTESY_BEFORE, UNSURE, after_any, bare, before_any, has_any, is_any, normal, only, stated,
};
use crate::text::CHARS_MAX;

const BEFORE_POSITION: &str =
    "i choose|i pick|i'll take|i want|i mean|i think|it's|it is|the|number|option|choice|no.|#|我|选择|选项|选|要|是|第";
const AFTER_POSITION: &str = "th 1|st 1|nd 1|rd 1|th|st|nd|rd|option|choice|个|项|条|种|号|\u{20e3}";
/// Words of a label that do not pick it.
const COMMON: &str = "what|when|where|which|have|does|with|this|that|your|from|about|something|hello|thanks|please|什么|怎么|如何|可以|没有|不是|问题";
const PLAIN_YES: &str = "yes|yeah|yep|yup|是的|对的|有的|没错";
const YES: &str = "y|ya|sure|ok|okay|correct|right|that's right|true|of course|definitely|i do|i am|i have|i did|it is|it was|it does|\
    it has|he does|she does|he has|she has|i think so|a little|a bit|是|对|有|嗯|嗯嗯|对对|对对对|好|好的|要|可以|行|会|能|当然|确定|有点|有一点|我有|👍";
const NO: &str = "no|n|nope|nah|none|neither|never|false|not really|not yet|not at all|none of these|none of them|none of those|\
    of course not|i don't|i do not|i'm not|i am not|i haven't|i have not|i didn't|it isn't|it's not|it is not|it wasn't|it doesn't|\
    he doesn't|she doesn't|i don't think so|否|不|不是|不是的|不对|没|没有|没有没有|没有的|无|都没有|都不是|还没|还没有|不要|不用|不了|不需要|不会|不能|不可以|我没有|👎";

/// The choice that a message picks, from 0: by its number, by one of its names, or by a part of one.
///
/// Each choice is a list of names, such as its label in each language.
pub fn read_choice(message: &str, choices: &[Vec<&str>]) -> Option<usize> {
    let owned: Vec<_> =
        choices.iter().enumerate().flat_map(|(at, names)| names.iter().map(move |name| (normal(name), at))).collect();
    let names = || owned.iter().map(|(name, at)| (bare(name), *at));
    let whole = normal(message);
    let text = bare(&whole);
    let digits = in_digits(text);
    let exact = only(owned.iter().filter(|(name, _)| *name == whole).map(|(_, at)| *at))
        .or_else(|| only(names().filter(|(name, _)| !name.is_empty() && [text, digits.as_str()].contains(name)).map(|(_, at)| at)));
    if exact.is_some() {
        return exact;
    }
    if is_any(text, "last|the last|last one|the last one|最后一个|最后一项") {
        return choices.len().checked_sub(1);
    }
    if has_any(text, UNSURE) || has_any(text, "don't think|do not think|whether|是不是|不觉得") {
        return None;
    }
    // A single letter, such as the size M, is too easily part of a sentence.
    let mut picked = stated(text, names().filter(|(name, _)| name.len() > 1));
    picked.extend(digits.split([';', ',']).filter_map(position).filter(|at| *at < choices.len()));
    if picked.is_empty() && text.len() >= 4 && !is_any(text, COMMON) {
        picked.extend(names().flat_map(|(name, at)| stated(name, std::iter::once((text, at)))));
    }
    only(picked)
}

/// A clause that is only a position, such as "the 2nd option", as an index.
pub(super) fn position(clause: &str) -> Option<usize> {
    let mut text = bare(clause);
    while let Some(rest) = after_any(text, BEFORE_POSITION).or_else(|| before_any(text, AFTER_POSITION)) {
        text = rest;
    }
    text.parse::<usize>().ok()?.checked_sub(1)
}

/// Whether a message says yes, if all of it is a plain yes or no. "No breathing" is neither.
pub fn read_yes_no(message: &str) -> Option<bool> {
    if message.chars().count() > CHARS_MAX {
        return None;
    }
    let text = normal(message);
    if let Some(at @ 0..=1) = position(&in_digits(&text)) {
        return Some(at == 0);
    }
    let says_something = |clause: &&str| !clause.is_empty() && !is_any(clause, COURTESY_BEFORE) && !is_any(clause, COURTESY_AFTER);
    only(text.split(CLAUSE_ENDS).map(bare).filter(says_something).map(clause_says_yes)).flatten()
}

/// Chinese answers "have you ever" by denying the question's own verb: 没用过 answers 是否使用过.
pub(super) fn denies_verb(message: &str, question: &str) -> bool {
    let text = normal(message);
    let asked = normal(question);
    let verb = after_any(bare(&text), "还没有|从来没|还没|没有|没|未").filter(|verb| verb.ends_with('过'));
    // To a question that is itself a denial, the same words say yes.
    let is_denial = asked.replace("有没有", "").replace("是不是", "").contains(['没', '不', '未', '无']);
    verb.is_some_and(|verb| asked.contains(verb)) && !is_denial
}

fn clause_says_yes(clause: &str) -> Option<bool> {
    let is_yes = |words: &str| is_any(words, PLAIN_YES) || is_any(words, YES);
    if is_any(clause, NO) || after_any(clause, "no|nope").is_some_and(|rest| is_any(rest, NO)) {
        Some(false)
    } else {
        (is_yes(clause) || after_any(clause, PLAIN_YES).is_some_and(is_yes)).then_some(true)
    }
}
