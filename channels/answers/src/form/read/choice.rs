//! Reads which of several choices a message picks, and whether it says yes or no.

use super::numerals::in_digits;
use super::{
    CLAUSE_ENDS, CONTRASTS, HEDGES, NEGATIONS, UNSURE, after_any, bare, before_any, has_any, is_any, normal, only, places, stated,
};
use crate::text::is_han;

const BEFORE_POSITION: &str =
    "i choose|i pick|i'll take|i want|i mean|i think|it's|it is|the|number|option|choice|no.|#|我|选择|选项|选|要|是|第";
const AFTER_POSITION: &str = "th 1|st 1|nd 1|rd 1|th|st|nd|rd|option|choice|个|项|条|种|号|\u{20e3}";
/// Words of a label that do not pick it.
const COMMON: &str = "what|when|where|which|have|does|with|this|that|your|from|about|something|hello|thanks|please|什么|怎么|如何|可以|没有|不是|问题";
const STEM_BYTES: usize = 5;
/// These say yes whatever follows them.
const PLAIN_YES: &str = "yes|yeah|yep|yup|是的|对的|有的|没错";
const YES: &str = "y|ya|sure|ok|okay|correct|right|that's right|true|of course|definitely|i do|i am|i have|i did|it is|it was|it does|\
    it has|i think so|a little|a bit|是|对|有|嗯|嗯嗯|对对|对对对|好|好的|要|可以|行|会|能|当然|确定|有点|有一点|我有|👍";
const NO: &str = "no|n|nope|nah|none|neither|never|false|not really|not yet|not at all|none of these|none of them|none of those|\
    of course not|i don't|i do not|i'm not|i am not|i haven't|i have not|i didn't|it isn't|it's not|it is not|it wasn't|it doesn't|\
    i don't think so|否|不|不是|不是的|不对|没|没有|没有没有|没有的|无|都没有|都不是|还没|还没有|不要|不用|不了|不需要|不会|不能|不可以|我没有|👎";
const AFFIRMING: &str = "i have|i've|i am|i'm|it is|it's|there is|i|我有|我是|我|已经|已|有点|有|是|很";
const DENYING: &str = "i don't have|i do not have|i have no|i haven't|i have not|i'm not|i am not|it's not|it is not|it isn't|i didn't|\
    i don't|there is no|not|no|never|我没有|我没|我不是|我不|还没有|还没|没有|不是|没|不|未|无";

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
fn position(clause: &str) -> Option<usize> {
    let mut text = bare(clause);
    while let Some(rest) = after_any(text, BEFORE_POSITION).or_else(|| before_any(text, AFTER_POSITION)) {
        text = rest;
    }
    text.parse::<usize>().ok()?.checked_sub(1)
}

/// Whether a message answers this question with yes. It is lenient, so do not confirm an action with it.
pub fn read_yes_no(message: &str, question: &str) -> Option<bool> {
    let (text, question) = (normal(message), without_alternatives(&normal(question)));
    if has_any(&text, UNSURE) || has_any(&text, HEDGES) || has_any(&text, "yes and no|yes or no|yes no|no yes") {
        return None;
    }
    if let Some(at @ 0..=1) = position(&in_digits(&text)) {
        return Some(at == 0);
    }
    let says_yes = only(text.split(CLAUSE_ENDS).filter_map(|clause| clause_says_yes(bare(clause), &question)))?;
    // "No, but" may go on to say yes in other words.
    let is_taken_back = has_any(&text, CONTRASTS) || text.split(CLAUSE_ENDS).any(|clause| affirms_part(clause, &question));
    (says_yes || !is_taken_back).then_some(says_yes)
}

/// Whether a clause states one of the question's longer words, as "no he is confused" does for "confusion".
fn affirms_part(clause: &str, question: &str) -> bool {
    let clause =
        after_any(clause, "no i|no i'm|no he|no he's|no she|no she's|no it|no it's|no they|no just|no only").unwrap_or(clause);
    let mut stems = clause.split(' ').filter(|word| !is_any(word, COMMON)).filter_map(|word| word.get(..STEM_BYTES));
    !has_any(clause, NEGATIONS)
        && !has_any(clause, "never|none|nothing")
        && stems.any(|stem| question.split([' ', ';']).any(|word| word.starts_with(stem)))
}

fn clause_says_yes(clause: &str, question: &str) -> Option<bool> {
    // "No fever" and 不疼 answer a question that has these words; "no pulse" and 不舒服 do not.
    let echoes = |words: &str| {
        let words = after_any(words, "a|an|any|the").unwrap_or(words);
        let words = before_any(words, "it|yet|at all|了|过|的").unwrap_or(words);
        !is_any(words, "我|你|您|吗|请") && !is_any(words, COMMON) && !places(question, words).is_empty()
    };
    let is_plain_no = after_any(clause, "no|nope").is_some_and(|rest| {
        is_any(rest, NO) || after_any(rest, "i|i'm|it|it's|he|she|they|we|nothing|not|no|none|just|only").is_some()
    });
    let is_telling = clause.len() > 4 || clause.starts_with(is_han);
    if is_any(clause, NO) || is_plain_no {
        Some(false)
    } else if is_any(clause, YES) || after_any(clause, PLAIN_YES).is_some() || (is_telling && echoes(clause)) {
        Some(true)
    } else if let Some(rest) = after_any(clause, DENYING) {
        echoes(rest).then_some(false)
    } else {
        after_any(clause, AFFIRMING).is_some_and(echoes).then_some(true)
    }
}

/// Shortens 有没有 to 有 and 疼不疼 to 疼, so that a denial does not look like the question's own words.
fn without_alternatives(question: &str) -> String {
    let mut kept = String::new();
    for letter in question.chars() {
        if kept.strip_suffix(['不', '没']).is_some_and(|before| before.ends_with(letter)) {
            kept.pop();
        } else {
            kept.push(letter);
        }
    }
    kept
}
