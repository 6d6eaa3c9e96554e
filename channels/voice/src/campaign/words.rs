//! Recognises a spoken wish not to be called again, in English and Chinese.

use std::sync::LazyLock;
use tidegate_answers::text::phrases::Phrases;
use tidegate_answers::text::plain;

/// These count anywhere in a clause.
static PHRASES: List = List::new(|| {
    list(
        "stop calling|quit calling|stop ringing me|stop phoning|stop contacting|stop these calls|stop the calls|\
    no more calls|do not call list|opt me out|unsubscribe me|remove me|remove my number|\
    delete my number|take me off|take my number off|take my name off|take this number off|remove this number|\
    stop texting|quit texting|stop messaging|stop emailing|stop bothering me|stop harassing me|leave me alone|\
    no more texts|no more messages|no more phone calls|no further contact|no further calls|no longer consent|\
    别再发|不要再发|别给我发短信|不要给我发短信|别再给我发|不要再给我发|别再打扰|不要打扰我|请勿打扰|请勿再联系|\
    别再打|别打了|别打来|别打电话|不要再打|不要打了|不要打来|不要打电话|别给我打|别再给我打|不要给我打|不要再给我打|\
    别再联系|不要再联系|不要联系我|别联系我|请勿来电|不要再来电|别骚扰|别再骚扰|不要骚扰|不要再骚扰|不想再接|删除我的号码|把我的号码删",
    )
});
/// These are complaints if they have a subject: "you never call me back".
static ORDERS: List = List::new(|| {
    list(
        "do not call|don't call|dont call|don't ever call|never call me|never call again|never call this|\
    don't ring me|don't contact me|do not contact me|never contact me|don't ever contact|do not ever call|do not ever contact|\
    do not ring me|don't phone me|do not phone me|don't text me|do not text me|never text me|don't message me|do not message me",
    )
});
/// These count directly before one of [`CONTACTS`].
static REFUSALS: List = List::new(|| {
    list(
        "not want|don't want|dont want|don't wanna|don't ever want|never want|no longer want|not wish|don't wish|no longer wish|\
    rather not|prefer not|not consent|don't consent|stop sending|withdraw|withdrawing|revoke|revoking|take back|\
    不想|不希望|不愿意|撤回|撤销",
    )
});
static CONTACTS: List = List::new(|| {
    list(
        "contacted|called|phoned|texted|messaged|calls|texts|messages|call me|calling me|contact me|contacting me|text me|\
    texting me|further contact|any contact|hear from you|consent|permission|被联系|被打扰|联系我|给我打|接到|收到短信|同意|授权",
    )
});
/// What may stand between the two.
const FILLERS: &str =
    "to|be|being|get|receive|you|your|anyone|me|my|any|anymore|more|further|these|those|phone|text|marketing|ever";
const CHINESE_FILLERS: &str = "再你们我的";
const SUBJECTS: &str = "i|we|you|they|who|people|staff|team|support|company";
const ADVERBS: &str = "just|still|often|usually|even|really|also|simply";
const NOT_PLURALS: &str = "yes|thanks|this|is|us|calls|times|business|goodness|jesus|ridiculous|serious";
/// These can be talked about: "it was easy to unsubscribe".
static TOPICS: List = List::new(|| list("opt out|opt-out|unsubscribe|退订"));
static WISHES: List = List::new(|| list("want|wanna|like|wish|need|please|let|can i|do i|我要|想|请|帮我|给我|麻烦"));
static REMARKS: List = List::new(|| {
    list("is|was|were|easy|hard|difficult|process|link|page|button|流程|过程|手续|功能|页面|按钮|方便|容易|简单|很|太|挺|难")
});
/// These look like one of them, and say something else.
static EXCEPTIONS: List = List::new(|| {
    list(
        "don't stop calling|don't want to opt out|don't want to unsubscribe|don't remove me|don't take me off|\
    they don't call|don't stop texting|not withdraw|don't withdraw|not withdrawing|not want to withdraw|don't want to withdraw|\
    不撤回|不想撤回|不退订|不要退订|不想退订|不用退订",
    )
});
/// These count only alone: "the bus stop" may be an answer.
const WORDS: [&str; 3] = ["stop", "停止", "拒收"];

type List = LazyLock<Option<Phrases>>;

fn list(phrases: &str) -> Option<Phrases> {
    Phrases::new(phrases.split('|').map(|phrase| (0, phrase))).ok()
}

/// Whether one of the phrases is there, with fitting text before and after it.
fn has_where(list: &List, clause: &str, fits: impl Fn(&str, &str) -> bool) -> bool {
    let mut has = false;
    list.iter().for_each(|list| list.each(clause, |found| has |= fits(&clause[..found.start], &clause[found.end..])));
    has
}

fn has(list: &List, clause: &str) -> bool {
    has_where(list, clause, |_, _| true)
}

fn is_among(words: &str, word: &str) -> bool {
    words.split('|').any(|known| known == word)
}

/// A transcript may lack punctuation, so in doubt it is an order.
fn is_order(before: &str, after: &str) -> bool {
    let last = before.split_whitespace().rfind(|word| !is_among(ADVERBS, word)).unwrap_or_default();
    let is_plural = last.ends_with('s') && !is_among(NOT_PLURALS, last) && !matches!(after.trim(), "" | "me");
    let is_told = ["told you", "telling you", "thank you", "that you", "rather you", "prefer you"]
        .iter()
        .any(|end| before.trim_end().ends_with(end));
    let follows = |words| after.split_whitespace().any(|word| is_among(words, word));
    follows("again|anymore|more|number") || is_told && !follows("back|before") || !(is_plural || is_among(SUBJECTS, last))
}

fn begins_with_contact(text: &str) -> bool {
    let is_filler = |word: &str| is_among(FILLERS, word) || word.chars().all(|letter| CHINESE_FILLERS.contains(letter));
    has_where(&CONTACTS, text, |before, _| before.split_whitespace().all(is_filler))
}

pub(crate) fn opts_out(utterance: &str) -> bool {
    let text = plain(utterance);
    let mut words = text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !matches!(*word, "" | "please")).peekable();
    let is_wish = |clause: &str| {
        has(&PHRASES, clause)
            || has_where(&REFUSALS, clause, |_, after| begins_with_contact(after))
            || has_where(&ORDERS, clause, is_order)
            || has_where(&TOPICS, clause, |before, _| has(&WISHES, before) || !has(&REMARKS, clause))
    };
    let mut clauses = text.split([',', '.', ';', '!', '?', '。']);
    (words.peek().is_some() && words.all(|word| WORDS.contains(&word)))
        || clauses.any(|clause| is_wish(clause) && !has(&EXCEPTIONS, clause))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wish_to_be_left_alone_is_told_from_an_answer() {
        for text in [
            "Stop.",
            "Stop, stop, please!",
            "Don’t call me again.",
            "Take me off your list",
            "以后別再打了。",
            "我要退订",
            "退订",
            "Unsubscribe",
            "no thanks don't call me",
            "I told you don't call me",
            "You guys don't call me again",
            "They don't call back. Stop calling me.",
            "太烦了我要退订",
            "I do not want to be contacted again",
            "I withdraw my consent",
            "stop texting me",
            "I don't want any more calls",
            "I don't want these calls",
            "I don't want to be called",
            "I no longer wish to receive your messages",
            "我撤回我的同意",
            "我不希望你们再联系我",
        ] {
            assert!(opts_out(text), "{text}");
        }
        for text in [
            "",
            "No.",
            "At the bus stop.",
            "You never called back.",
            "I don't want to opt out",
            "不要",
            "我不想退订",
            "打五分",
            "I do not want to miss your calls",
            "I could not withdraw my money",
            "I don't want to withdraw my consent",
            "You never text me back",
            "You never call me back",
            "Your technicians don't call before they arrive",
            "退订流程很方便",
            "It was easy to unsubscribe",
        ] {
            assert!(!opts_out(text), "{text}");
        }
    }
}
