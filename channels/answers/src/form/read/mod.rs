//! Reads answers as people give them, in English and Chinese. What could mean two things is not read: the form asks again.
//!
//! This file has commands, references and negation. Word lists are strings whose entries are parted by `|`.

mod choice;
mod danger;
mod date;
mod number;
mod numerals;

pub use choice::{read_choice, read_yes_no};
pub(super) use danger::has_danger;
pub use numerals::in_digits;

use super::condition::Value;
use super::definition::{Choice, Kind, Question};
use crate::text::phrases::{PHRASE_CHARS_MAX, Phrases};
use crate::text::{CHARS_MAX, is_han, plain};
use jiff::civil::Date;

const REFERENCE_BYTES_MAX: usize = 40;
/// Lines of a letter that are searched for the answer.
const LINES_MAX: usize = 12;
const COURTESY_BEFORE: &str = "please|sorry|um|uh|er|oh|well|hi|hello|请|麻烦|你好|您好|呃";
/// Words that only introduce an answer.
const LEAD_INS: &str = "it is|it's|it was|that is|that's|the|my|order|number|is|我的|订单号|订单|单号|是";
const COURTESY_AFTER: &str = "please|pls|thanks|thank you|谢谢|吧|啊|呀|哦|啦";
const UNSURE: &str = "not sure|unsure|don't know|dont know|do not know|no idea|dunno|idk|can't remember|don't remember|不知道|不清楚|不确定|\
    不记得|记不清|忘了|说不准";
const HEDGES: &str = "maybe|perhaps|probably|possibly|might|whether|hard to say|can't tell|可能|也许|好像|似乎|应该|不一定|说不清";
const CONTRASTS: &str = "but|except|although|though|但|不过|可是";
/// These make a number or a date one end of a range.
const BOUNDS: &str = "under|over|below|above|than|more|less|higher|lower|least|at most|up to|between|<|>|不到|不满|未满|不足|不止|\
    超过|至少|最多|以上|以下|以内";
const CLAUSE_ENDS: [char; 4] = [';', ',', '.', '!'];
const NEGATIONS: &str =
    "no|not|without|neither|nor|don't|dont|doesn't|didn't|haven't|hasn't|isn't|wasn't|没有|没|无|不是|不|未|不想|不要|不用";
/// Words that may stand between a negation and what it denies.
const FILLERS: &str = "a|an|any|the|have|having|got|feel|want|need|to|really|感到|感觉|觉得|出现|什么|任何";
/// Words that belong to a number or a date.
const UNITS: &str = "c|f|degrees|point|year|years|old|month|months|week|weeks|day|days|ago|today|yesterday|度|点|半|岁|分|个|年|月|日|号|\
    周|天|前|今天|昨天|明天|上周|下周|星期|tomorrow|last|next|monday|tuesday|wednesday|thursday|friday|saturday|sunday|\
    january|february|march|april|may|june|july|august|september|october|november|december";
/// How channels mark a message that replaces or withdraws an earlier one.
const EDIT_MARKERS: [&str; 2] = ["[已编辑 edited]", "[客户撤回了一条消息 "];

/// What a customer may say instead of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Command {
    Back,
    Skip,
    Cancel,
    Repeat,
}

pub(super) fn command(text: &str, question: Option<&Question>) -> Option<Command> {
    if question.is_some_and(|question| is_choice_name(question, text)) {
        return None;
    }
    let (normal, kind) = (normal(text), question.map(|question| question.kind));
    let text = bare(&normal);
    let text = after_any(text, "i want to|i'd like to|can i|can you|could you|let's|i'm|i am|i|我要|我想|我").unwrap_or(text);
    // "Back" and "no idea" can answer an open question.
    let is = |always: &str, unless_open: &str| is_any(text, always) || (kind != Some(Kind::Text) && is_any(text, unless_open));
    let has_nothing = matches!(kind, Some(Kind::File | Kind::Reference | Kind::Number | Kind::Date))
        && is_any(text, "no|don't have one|don't have it|do not have one|have none|can't|没有|没|无|没量|没测|没拍");
    if is("go back|previous question|undo|上一题|上一步|上一个问题|返回|返回上一题|返回上一步|填错了|说错了", "back|previous")
    {
        Some(Command::Back)
    } else if has_nothing || is("skip|skip it|skip this|skip this one|skip this question|next question|跳过|下一题|略过", UNSURE)
    {
        Some(Command::Skip)
    } else if is("cancel|cancel this|stop|quit|never mind|nevermind|forget it|取消|退出|算了|不填了", "exit") {
        Some(Command::Cancel)
    } else {
        is("repeat|repeat that|repeat the question|say that again|pardon|再说一遍|重复一遍|没听清", "again")
            .then_some(Command::Repeat)
    }
}

/// Whether a message is exactly one of the choices, which may be called "Cancel" or "Manager".
pub(super) fn is_choice_name(question: &Question, text: &str) -> bool {
    let text = normal(text);
    question.choices.iter().flat_map(Choice::names).any(|name| bare(&normal(name)) == bare(&text))
}

/// What follows a channel's marker in two languages, such as `[位置 location]`.
pub fn after_marker(text: &str) -> Option<&str> {
    let (marker, rest) = text.trim_start().strip_prefix('[')?.split_once(']')?;
    let (chinese, english) = marker.split_once(' ')?;
    (chinese.starts_with(is_han) && english.is_ascii()).then_some(rest.trim_start())
}

pub(super) fn is_edit(text: &str) -> bool {
    EDIT_MARKERS.iter().any(|marker| text.trim_start().starts_with(marker))
}

pub(super) fn is_greeting(text: &str) -> bool {
    is_any(bare(&normal(text)), "hi|hello|hey|你好|您好|喂|在吗")
}

/// Whether a message that was read as an answer says nothing else. In doubt it does say more.
pub(super) fn is_only_answer(question: &Question, text: &str) -> bool {
    let whole = normal(text);
    let digits = numerals::in_digits(bare(&whole));
    let mut core = bare(&whole);
    while let Some(rest) = after_any(core, LEAD_INS) {
        core = bare(rest);
    }
    match question.kind {
        Kind::YesNo | Kind::Text => true,
        Kind::File => false,
        Kind::Reference => core.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-'),
        Kind::Choice => {
            let mut labels = question.choices.iter().flat_map(|choice| [&choice.label.en, &choice.label.zh]);
            choice::position(&digits).is_some() || labels.any(|label| [bare(&whole), core].contains(&bare(&normal(label))))
        }
        Kind::Number | Kind::Date => digits.split(|letter: char| !letter.is_alphabetic()).all(|mut word| {
            while let Some(rest) = after_any(word, UNITS) {
                word = rest;
            }
            word.is_empty()
        }),
    }
}

/// The answer in a message, or else in one of its lines.
pub(super) fn answer(question: &Question, text: &str, today: Date) -> Option<Value> {
    // The numbers of a location are no choice and no score.
    if question.kind != Kind::Text && after_marker(text).is_some() {
        return None;
    }
    let read = |text: &str| match question.kind {
        Kind::Choice => {
            let names: Vec<_> = question.choices.iter().map(Choice::names).collect();
            read_choice(text, &names).map(|at| Value::Choice(question.choices[at].id.clone()))
        }
        Kind::YesNo => read_yes_no(text).or_else(|| choice::denies_verb(text, &question.ask.zh).then_some(false)).map(Value::YesNo),
        Kind::Number => number::read(text, question).map(Value::Number),
        Kind::Date => date::read(text, question, today).map(|date| Value::Date(date.to_string())),
        Kind::Text => text.contains(char::is_alphanumeric).then(|| Value::Text(text.to_owned())),
        Kind::Reference => reference(text).map(Value::Reference),
        Kind::File => None,
    };
    // One line may take back what another says.
    let whole = normal(text);
    let is_qualified = question.kind == Kind::YesNo || [UNSURE, HEDGES, CONTRASTS, BOUNDS].iter().any(|list| has_any(&whole, list));
    let lines = text.lines().filter(|line| !is_qualified && !line.trim().is_empty());
    read(text).or_else(|| only(lines.take(LINES_MAX).filter_map(read)))
}

/// The one word with a digit in it, or letters and digits that were spelt out.
fn reference(text: &str) -> Option<String> {
    let narrow = |letter: char| match u32::from(letter) {
        code @ 0xff01..=0xff5e => char::from_u32(code - 0xfee0).unwrap_or(letter),
        _ => letter,
    };
    let has_digit = |word: &str| word.contains(|letter: char| letter.is_ascii_digit());
    let mut text: String = text.chars().take(CHARS_MAX).map(narrow).collect();
    let is_spelt = !has_digit(&text);
    if is_spelt {
        text = numerals::in_digits(&normal(&text)).to_uppercase();
    }
    let is_capital = |word: &str| word.len() == 1 && word != "I" && word.starts_with(|letter: char| letter.is_ascii_uppercase());
    let mut found: Vec<String> = Vec::new();
    for clause in text.split(|letter: char| !letter.is_ascii_alphanumeric() && !" -_/'".contains(letter)) {
        let words: Vec<_> = clause.split(' ').map(|word| word.trim_matches(['-', '_', '/', '\''])).collect();
        for run in words.split(|word| !has_digit(word) && !is_capital(word)) {
            // Groups as in "A 1001" or "1234 5678" belong together; longer words are references of their own.
            if run.iter().filter(|word| has_digit(word)).count() == 1 || run.iter().all(|word| word.len() <= 4) {
                found.push(run.concat());
            } else {
                found.extend(run.iter().map(|word| (*word).to_owned()));
            }
        }
    }
    // In a sentence, a short number is more likely a count.
    let shortest = if is_spelt || text.trim().chars().count() > 3 { 3 } else { 1 };
    only(found.into_iter().filter(|word| has_digit(word) && (shortest..=REFERENCE_BYTES_MAX).contains(&word.len())))
}

/// Marks the end of each line and clause with `;`, because [`plain`] drops the blanks that tell "2, 3" from "2,3".
pub(super) fn with_breaks(text: &str) -> String {
    text.trim().replace(['\n', '、'], ";").replace(", ", ";").replace(". ", ";").replace(" - ", ";")
}

pub(super) fn normal(text: &str) -> String {
    plain(&with_breaks(text))
}

/// All of a message in overlapping normal parts: danger may stand at the end of a long letter.
pub(super) fn parts(text: &str) -> Vec<String> {
    let letters: Vec<char> = text.chars().collect();
    let part = |from: usize| {
        let part: String = letters[from..].iter().take(CHARS_MAX).collect();
        // In Chinese a blank can stand for a comma: 没有 胸口疼 denies nothing.
        let mark = |part: String, word: &str| part.replace(&format!("{word} "), &format!("{word};"));
        normal(&["没有", "不是", "没", "不", "无"].into_iter().fold(part.replace('\u{3000}', " "), mark))
    };
    (0..letters.len()).step_by(CHARS_MAX - PHRASE_CHARS_MAX).map(part).collect()
}

/// The length of the longest phrase that is there and not denied.
pub(super) fn longest_stated(phrases: &Phrases, parts: &[String]) -> Option<usize> {
    longest_unless(phrases, parts, |_, _| true)
}

/// A denial counts only if `is_plain` holds for the texts before and after the phrase.
fn longest_unless(phrases: &Phrases, parts: &[String], is_plain: fn(&str, &str) -> bool) -> Option<usize> {
    let mut longest: Option<usize> = None;
    for part in parts {
        let mut denied_ends: Vec<usize> = Vec::new();
        phrases.each(part, |found| {
            let (before, phrase) = (&part[..found.start], &part[found.start..found.end]);
            let continues_denial = before_any(before, "or|或|或者|和").is_some_and(|list| denied_ends.contains(&list.len()));
            // Speech has no commas: "no can't breathe" is not a double negation.
            let is_negative = after_any(phrase, "no|not|can't|cant|cannot|won't|i|不|没|无").is_some();
            if !is_negative && (continues_denial || denies(before)) && is_plain(before, &part[found.end..]) {
                denied_ends.push(found.end);
            } else {
                longest = longest.max(Some(phrase.len()));
            }
        });
    }
    longest
}

/// Whether a text denies what follows it. In doubt it does not, so that no danger is missed.
fn denies(before: &str) -> bool {
    // As in "no fever or".
    let mut before = before_any(before, "or").map_or(before, |list| list.trim_end_matches(is_word_letter)).trim_end();
    let is_direct = before_any(before, FILLERS).is_none();
    while let Some(rest) = before_any(before, FILLERS) {
        before = rest;
    }
    // "No" denies only the next word: "no got chest pain" lacks a comma.
    before_any(before, NEGATIONS).is_some()
        && before_any(before, "有没有|是不是|要不要|要不|有无|动不动|时不时").is_none()
        && (is_direct || before_any(before, "no").is_none())
}

/// A normal text without courtesies and outer punctuation.
fn bare(mut text: &str) -> &str {
    loop {
        text = text.trim_matches(|letter: char| " .,;:!?~\"'()[]#*【】…".contains(letter));
        let shorter = after_any(text, COURTESY_BEFORE).or_else(|| before_any(text, COURTESY_AFTER));
        match shorter.filter(|rest| rest.contains(char::is_alphanumeric)) {
            Some(rest) => text = rest,
            None => return text,
        }
    }
}

fn is_word_letter(letter: char) -> bool {
    (letter.is_alphabetic() && !is_han(letter)) || letter == '\''
}

/// Whether two adjacent texts meet inside a word or a number.
fn joins(left: &str, right: &str) -> bool {
    let is_digit = |letter: char| letter.is_ascii_digit();
    (left.ends_with(is_word_letter) && right.starts_with(is_word_letter))
        || (left.ends_with(is_digit) && right.starts_with(is_digit))
}

fn is_any(text: &str, list: &str) -> bool {
    list.split('|').any(|entry| entry == text)
}

/// What follows the longest entry that the text begins with.
fn after_any<'a>(text: &'a str, list: &str) -> Option<&'a str> {
    let rests = list.split('|').filter_map(|entry| text.trim_start().strip_prefix(entry).filter(|rest| !joins(entry, rest)));
    rests.min_by_key(|rest| rest.len()).map(str::trim_start)
}

/// What precedes the longest entry that the text ends with.
fn before_any<'a>(text: &'a str, list: &str) -> Option<&'a str> {
    let rests = list.split('|').filter_map(|entry| text.trim_end().strip_suffix(entry).filter(|rest| !joins(rest, entry)));
    rests.min_by_key(|rest| rest.len()).map(str::trim_end)
}

/// Where a phrase stands in a text as whole words.
fn places(text: &str, phrase: &str) -> Vec<usize> {
    let is_whole = |at: &usize| !phrase.is_empty() && !joins(&text[..*at], phrase) && !joins(phrase, &text[at + phrase.len()..]);
    text.match_indices(phrase).map(|(at, _)| at).filter(is_whole).collect()
}

fn has_any(text: &str, list: &str) -> bool {
    list.split('|').any(|entry| !places(text, entry).is_empty())
}

/// The meanings of the phrases that a text states. One that is denied, or part of a longer one, does not count.
fn stated<'a, T: Copy>(text: &str, phrases: impl Iterator<Item = (&'a str, T)>) -> Vec<T> {
    let mut found: Vec<(usize, usize, T)> = Vec::new();
    for (phrase, meaning) in phrases {
        found.extend(places(text, phrase).into_iter().map(|at| (at, at + phrase.len(), meaning)));
    }
    found.sort_by_key(|(start, end, _)| (*start, std::cmp::Reverse(*end)));
    let (mut outer, mut meanings) = ((0, 0), Vec::new());
    for (start, end, meaning) in found {
        if end > outer.1 || (start, end) == outer {
            outer = (start, end);
            meanings.extend((!denies(&text[..start])).then_some(meaning));
        }
    }
    meanings
}

/// The reading on which all agree.
fn only<T: PartialEq>(readings: impl IntoIterator<Item = T>) -> Option<T> {
    let mut readings = readings.into_iter();
    let first = readings.next()?;
    readings.all(|other| other == first).then_some(first)
}
