//! Recognises a spoken wish not to be called again, in English and Chinese.

use std::sync::LazyLock;
use tidegate_answers::text::phrases::Phrases;
use tidegate_answers::text::plain;

/// These count anywhere in an utterance.
const PHRASES: &str = "stop calling|quit calling|stop ringing me|stop phoning|stop contacting|stop these calls|stop the calls|\
    no more calls|do not call|don't call|dont call|don't ever call|never call me|never call again|never call this|\
    don't ring me|don't contact me|do not contact me|opt out|opt-out|opt me out|unsubscribe|remove me|remove my number|\
    delete my number|take me off|take my number off|don't want these calls|don't want any more calls|don't want to be called|\
    退订|别再打|别打了|别打来|别打电话|不要再打|不要打了|不要打来|不要打电话|别给我打|别再给我打|不要给我打|不要再给我打|\
    别再联系|不要再联系|不要联系我|别联系我|请勿来电|不要再来电|别骚扰|别再骚扰|不要骚扰|不要再骚扰|不想再接|删除我的号码|把我的号码删";
/// These look like one of them, and say something else.
const EXCEPTIONS: &str = "don't stop calling|don't want to opt out|don't want to unsubscribe|don't remove me|don't take me off|\
    they don't call|不退订|不要退订|不想退订|不用退订";
/// These count only alone: "the bus stop" may be an answer.
const WORDS: [&str; 3] = ["stop", "停止", "拒收"];

static ALL: LazyLock<Option<Phrases>> = LazyLock::new(|| {
    let lists = (0..).zip([PHRASES, EXCEPTIONS]);
    Phrases::new(lists.flat_map(|(group, list)| list.split('|').map(move |phrase| (group, phrase)))).ok()
});

pub(crate) fn opts_out(utterance: &str) -> bool {
    let text = plain(utterance);
    let mut words = text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !matches!(*word, "" | "please")).peekable();
    (words.peek().is_some() && words.all(|word| WORDS.contains(&word))) || ALL.as_ref().is_some_and(|all| all.groups(&text) == [0])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wish_to_be_left_alone_is_told_from_an_answer() {
        for text in ["Stop.", "Stop, stop, please!", "Don’t call me again.", "Take me off your list", "以后別再打了。", "我要退订"]
        {
            assert!(opts_out(text), "{text}");
        }
        for text in
            ["", "No.", "At the bus stop.", "You never called back.", "I don't want to opt out", "不要", "我不想退订", "打五分"]
        {
            assert!(!opts_out(text), "{text}");
        }
    }
}
