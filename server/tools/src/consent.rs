//! [`Reading`]: whether a whole message says yes or no.
//!
//! Every word of a yes must be a known one. So a complaint, a condition or a question can never confirm, whatever its words are.

use super::settings::ToolSettings;
use tidegate_answers::Formula;
use tidegate_answers::signals::{Mood, Signals};
use tidegate_answers::text::{is_han, plain};

/// A longer message says more than yes or no.
const CHARS_MAX: usize = 100;
/// These say nothing about the matter, so the question is asked again.
const HESITATIONS: &str = "hm|hmm|um|wait|hold on|let me think|let me check|one moment|just a moment|\
    哦|啊|稍等|稍等一下|等等|等一下|先别|确认一下|确认下|我确认一下|我想想|我想一下|让我想想";
const SEPARATORS: [char; 5] = [' ', ',', '.', '!', '~'];
const CONFIRM: &str = "confirm|确认";
/// In a tool's title, these do not say what it does.
const GENERIC: &str = "confirm|order|request|a|an|the|my|确认|订单|申请|办理";
const WORDS: [(Word, &str); 6] = [
    (
        Word::No,
        "no|n|nope|nah|not now|decline|cancel|never mind|don't|do not|don't confirm|do not confirm|don't do it|\
         否|不|不是|不对|不行|不了|不要|不要了|不用|不用了|不需要|不需要了|不确认|不同意|算了|取消",
    ),
    (Word::Courtesy, "ok|okay|thanks|thank you|好|好的|嗯|谢谢|麻烦了|亲"),
    (Word::Trailing, "please|请"),
    (Word::Object, "the|my|this|it|me|order|request|订单|申请|办理|这个|要|我要|吧"),
    (
        Word::Yes,
        "yes|y|yeah|yep|yup|sure|confirmed|i confirm|go ahead|proceed|do it|\
         是|是的|对|对的|没错|确定|我确定|我确认|确认吧|确认了|确认无误|同意|我同意",
    ),
    (Word::Confirm, CONFIRM),
];

/// What a reply to a write's question says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reading {
    /// A yes in the button's own word, which cannot be meant for another question.
    Confirm,
    Yes,
    No,
    /// It is worth asking again.
    Unclear,
    /// A question, a correction, a complaint or a wish for a person, which needs a reply of its own.
    Matter,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Word {
    Confirm,
    Yes,
    No,
    /// It only acknowledges or thanks.
    Courtesy,
    /// It counts only after a yes or a no: "please confirm" asks us to.
    Trailing,
    /// The action's name.
    Action,
    /// A yes with it counts only beside the action's name: "confirm the order" does not agree to cancel it.
    Object,
}

/// What a customer may call a tool's action: "Cancel order" is also "cancel".
pub(super) fn action_names(settings: &ToolSettings) -> Vec<String> {
    let mut names = Vec::new();
    for title in [&settings.title.en, &settings.title.zh, &settings.name.replace(['_', '-'], " ")] {
        let whole = spaced(title);
        let words: Vec<_> = whole.split(' ').filter(|word| GENERIC.split('|').all(|generic| generic != *word)).collect();
        let chinese = GENERIC.split('|').filter(|generic| !generic.is_ascii());
        names.push(chinese.fold(words.join(" "), |name, generic| name.replace(generic, "")));
        names.extend(Some(whole).filter(|whole| !has_phrase(whole, CONFIRM)));
    }
    names.retain(|name| !name.is_empty());
    names.sort_unstable();
    names.dedup();
    names
}

/// `names` are those of the action, which the message may repeat.
pub(super) fn read(message: &str, names: &[String]) -> Reading {
    if message.chars().count() > CHARS_MAX {
        return Reading::Matter;
    }
    let text = spaced(message);
    // The button's number, alone or before its label.
    let unnumbered = text.strip_prefix(['1', '2']).map(|rest| rest.trim_matches(SEPARATORS));
    match (text.chars().next(), unnumbered) {
        (Some('1'), Some("")) => return Reading::Yes,
        (Some('1'), Some("confirm" | "确认")) => return Reading::Confirm,
        (Some('2'), Some("" | "no" | "不用了")) => return Reading::No,
        _ => {}
    }
    if let Some(words) = words(&text, names) {
        return meaning(&words, text.contains(','));
    }
    let signals = Signals::of(message);
    // A correction or a condition must close the question, or the next "yes" would confirm what the customer no longer wants.
    let bare = text.replace(|sign: char| !sign.is_alphanumeric() && sign != '\'', " ");
    let bare = bare.trim_end_matches(['吗', ' ']).trim_start();
    let says_more = words(bare, names).is_none()
        && HESITATIONS.split('|').all(|hesitation| hesitation != bare)
        && Formula::of(message).is_none();
    let needs_person = signals.wants_person || signals.mood == Mood::Angry || signals.topics.iter().next().is_some();
    if needs_person || says_more { Reading::Matter } else { Reading::Unclear }
}

/// The answer to any question of yes or no. "OK" and "好的" only acknowledge, so they are neither.
pub(super) fn yes_or_no(message: &str) -> Option<bool> {
    match meaning(&words(&spaced(message), &[])?, false) {
        Reading::Confirm | Reading::Yes => Some(true),
        Reading::No => Some(false),
        Reading::Unclear | Reading::Matter => None,
    }
}

/// Whether a text in lower case has one of the phrases that `|` separates. English ones must be whole words.
pub(super) fn has_phrase(text: &str, phrases: &str) -> bool {
    let is_inside = |letter: char| letter.is_ascii_alphanumeric();
    phrases.split('|').any(|phrase| {
        let is_whole = |at: usize| !text[..at].ends_with(is_inside) && !text[at + phrase.len()..].starts_with(is_inside);
        text.match_indices(phrase).any(|(at, _)| !phrase.is_ascii() || is_whole(at))
    })
}

/// In lower case, half width and simplified characters, with single spaces.
pub(super) fn spaced(text: &str) -> String {
    text.split_whitespace().map(plain).collect::<Vec<_>>().join(" ")
}

/// None if any part of the text is not a known word.
fn words(text: &str, names: &[String]) -> Option<Vec<Word>> {
    let mut words = Vec::new();
    let mut rest = text.trim_start_matches(SEPARATORS);
    while !rest.is_empty() {
        let (word, after) = first_word(rest, names)?;
        words.push(word);
        rest = after.trim_start_matches(SEPARATORS);
    }
    Some(words)
}

/// The longest known word at the start, and what follows it. "Cancel" is no refusal if it is the action's name.
fn first_word<'a>(text: &'a str, names: &[String]) -> Option<(Word, &'a str)> {
    let known = WORDS.iter().flat_map(|(word, phrases)| phrases.split('|').map(move |phrase| (*word, phrase)));
    let found = known.chain(names.iter().map(|name| (Word::Action, name.as_str()))).filter_map(|(word, phrase)| {
        let rest = text.strip_prefix(phrase)?;
        let is_cut = if phrase.is_ascii() {
            rest.starts_with(|letter: char| letter.is_ascii_alphanumeric())
        } else {
            // 是 and 对 also begin ordinary sentences.
            word == Word::Yes && phrase.chars().count() == 1 && rest.starts_with(is_han)
        };
        (!is_cut).then_some((word, rest))
    });
    found.min_by_key(|(word, rest)| (rest.len(), *word == Word::No))
}

fn meaning(words: &[Word], has_comma: bool) -> Reading {
    let has = |word| words.contains(&word);
    let mut opening = words.iter().take_while(|word| !matches!(word, Word::Confirm | Word::Yes | Word::No));
    let is_vague = opening.any(|word| *word == Word::Trailing) || has(Word::Object) && !has(Word::Action);
    match (has(Word::Confirm) || has(Word::Yes), has(Word::No)) {
        (true, false) if is_vague => Reading::Unclear,
        (true, false) if words.iter().all(|word| matches!(word, Word::Confirm | Word::Action)) => Reading::Confirm,
        (true, false) => Reading::Yes,
        // "No, refund it" is not "no refund".
        (false, true) if !(has(Word::Action) && has_comma) => Reading::No,
        _ => Reading::Unclear,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[track_caller]
    fn assert_read([name, en, zh]: [&str; 3], messages: &str, expected: &[Reading]) {
        let title = json!({ "en": en, "zh": zh });
        let settings = json!({ "name": name, "title": title, "url": "", "signing_key_file": "", "reply": title });
        let names = action_names(&serde_json::from_value(settings).expect("settings"));
        let readings = messages.split('|').map(|message| (message, read(message, &names)));
        let wrong: Vec<_> = readings.filter(|(_, reading)| !expected.contains(reading)).collect();
        assert!(wrong.is_empty(), "{wrong:?}");
    }

    const REFUND: [&str; 3] = ["refund", "Refund", "退款"];
    const CANCEL: [&str; 3] = ["cancel_order", "Cancellation", "取消订单"];

    #[test]
    fn a_plain_yes_may_repeat_the_actions_name() {
        assert_read(REFUND, "Confirm|确认。|確認|确认退款|confirm refund|1. 确认", &[Reading::Confirm]);
        let yes = "1|ＹＥＳ| Yes, please! |是的|是|对，退款|好的，确认|好 确认|我确认退款，谢谢|确定要退款|yes, refund it|\
                   OK, go ahead|I confirm the refund";
        assert_read(REFUND, yes, &[Reading::Yes]);
        assert_read(CANCEL, "确认取消|确认取消订单|是的，取消吧|yes, cancel my order", &[Reading::Confirm, Reading::Yes]);
        assert_read(["receipt", "Confirm delivery", "确认收货"], "确认|确认收货|confirm delivery", &[Reading::Confirm]);
    }

    #[test]
    fn no_complaint_denial_question_or_condition_confirms() {
        let messages = "确认个屁|yes but not this order|don't confirm|不确认|确认不退款|确认取消|先别确认|我没确认|确认一下|\
            请确认|please confirm|确认吗|确认？|是吧|对吧|没错吧|对了|是退款|yes?|yes if it is free|包邮的话就确认|yes, A1002|\
            yeah right|not sure|I never said yes|> yes|\"yes\"|「确认」|yes\nno|no, confirm|yesterday|11|1 more|确认退货|退款|ok|";
        assert_read(REFUND, messages, &[Reading::No, Reading::Unclear, Reading::Matter]);
        assert_read(CANCEL, "确认订单|confirm the order|取消|cancel|no, cancel it|yes, don't cancel", &[Reading::Unclear]);
    }

    #[test]
    fn a_plain_no_declines_and_only_a_matter_of_its_own_is_not_asked_again() {
        assert_read(REFUND, "2|No, thanks|不用了|算了|取消|不退款|不确认|don't confirm|no refund", &[Reading::No]);
        assert_read(REFUND, "不是这个订单|不要这个|算了吧|不用了吧|取消申请|cancel it|please cancel the request", &[Reading::No]);
        let unclear = "好的|可以|确认一下|OK|嗯嗯|👍|稍等|等一下|hmm|wait|let me think|?|确认？";
        assert_read(REFUND, unclear, &[Reading::Unclear]);
        let matters = "错了|换货吧|just one|只退一件|just the mug|\
                       Where is my order?|多久到账|运费退吗|yes, but what about the postage|can I get a voucher|转人工|\
                       I want to speak to a real person|你们就是骗子|this is ridiculous|我要找律师起诉你们|你们太让人失望了|let me talk to support|\
                       yes but not this order|A1001|打错了是T10063|我只退其中一罐|不用了，给我换货";
        assert_read(REFUND, matters, &[Reading::Matter]);
    }
}
