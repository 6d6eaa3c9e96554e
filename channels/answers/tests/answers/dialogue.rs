//! The way to a person, over the whole graph of a dialogue: one message from every state, none for those who are marked.
//!
//! States are found by walking: every kind of message from every state reached so far, and a customer given back from every hand-over, until
//! nothing new comes. What a dialogue remembers of its words is no state (it changes no decision), so states are told apart by what they do
//! next. Beside the walk, dialogues are played with real questions, seeded, 10,000 of them nightly.

use crate::support::nightly;
use crate::texts::{SEED, banking77_slice, own};
use std::collections::BTreeSet;
use tidegate_answers::answer::Answers;
use tidegate_answers::dialogue::{Dialogue, Patience, Reason, Turn};
use tidegate_answers::faq::{Faq, Format};
use tidegate_answers::signals::Language;

fn answers() -> Answers {
    let (faq, _) = Faq::read(include_bytes!("../../../../examples/faq/shop.zh.toml"), Format::Toml).expect("the example");
    Answers::new(faq)
}

/// One message of each kind, and whether it asks for a person.
const SAID: [(&str, bool); 10] = [
    ("退款多久到账", false),
    ("火星上有外星人吗", false),
    ("谢谢", false),
    ("", false),
    ("你们太让人失望了，还没发货", false),
    ("骗子！！！", false),
    ("我的卡被盗刷了", false),
    ("转人工", true),
    ("i want to speak to a human", true),
    ("zhuan ren gong", true),
];

fn is_asked(turn: &Turn) -> bool {
    matches!(turn, Turn::HandOver { reason: Reason::Asked, .. })
}

#[test]
fn a_person_is_one_message_away_from_every_state() {
    let answers = answers();
    let patience = Patience { misses_max: 3, turns_max: 6, returns_max: 2 };
    let (start, _) = Dialogue::begin(patience, Language::Chinese, false);
    let (mut open, mut seen, mut edges) = (vec![start], BTreeSet::new(), 0);
    while let Some(state) = open.pop() {
        for (text, asks) in SAID {
            let mut next = state.clone();
            let turn = next.hear(&answers, text);
            edges += 1;
            assert!(!asks || is_asked(&turn), "{text} in {state:?} gives {turn:?}");
            assert_eq!(next.is_over(), matches!(turn, Turn::HandOver { .. }), "{turn:?}");
            if next.is_over() {
                assert_eq!(next.hear(&answers, text), Turn::Silent);
                let [_, _, returns] = next.counts();
                let back = next.take_back();
                assert_eq!(matches!(back, Turn::Say { .. }), returns < patience.returns_max, "{back:?} after {returns}");
            }
            if !next.is_over() && seen.insert(next.counts()) {
                open.push(next);
            }
        }
    }
    println!("{} states, {edges} messages", seen.len() + 1);
    assert!(seen.len() >= 30, "the walk found {} states", seen.len());
}

#[test]
fn who_is_marked_never_meets_the_machine() {
    let (mut dialogue, turn) = Dialogue::begin(Patience::default(), Language::Chinese, true);
    assert!(matches!(turn, Turn::HandOver { reason: Reason::Marked, .. }));
    assert_eq!(dialogue.hear(&answers(), "退款多久到账"), Turn::Silent);
    assert_eq!(dialogue.take_back(), Turn::Silent);
    assert!(dialogue.is_over());
}

/// Dialogues of real questions: after each message a person is one of the promised words away, and whoever was handed over is left alone.
#[test]
fn played_dialogues_reach_a_person_in_one_message() {
    play_dialogues(Vec::new());
    if let Some(questions) = banking77_slice() {
        play_dialogues(questions.into_iter().map(|(_, text)| text).collect());
    }
}

/// Plays dialogues drawn from `said` and from our own messages.
fn play_dialogues(mut said: Vec<String>) {
    let answers = answers();
    for name in ["asked.txt", "said.txt"] {
        let lines = std::fs::read_to_string(own(name)).expect(name);
        said.extend(lines.lines().filter_map(|line| Some(line.split_once('|')?.1.to_owned())).flat_map(|text| vec![text; 5]));
    }
    let dialogues = if nightly() { 10_000 } else { 500 };
    let mut drawn = SEED;
    let mut below = |limit: usize| {
        drawn ^= drawn << 13;
        drawn ^= drawn >> 7;
        drawn ^= drawn << 17;
        (drawn >> 33) as usize % limit
    };
    let (mut asked, mut handed, mut elders) = (0, 0, 0);
    for _ in 0..dialogues {
        let elder = below(10) == 0;
        let language = [Language::Chinese, Language::English, Language::Unknown][below(3)];
        let (mut dialogue, first) = Dialogue::begin(Patience::default(), language, elder);
        elders += u32::from(elder);
        assert_eq!(matches!(first, Turn::HandOver { .. }), elder);
        for _ in 0..8 {
            if dialogue.is_over() {
                handed += 1;
                break;
            }
            let (word, mut asks) = (["人工", "agent", "转人工", "human"][below(4)], dialogue.clone());
            assert!(is_asked(&asks.hear(&answers, word)), "{word} in {dialogue:?}");
            asked += 1;
            dialogue.hear(&answers, &said[below(said.len())]);
        }
    }
    println!(
        "{dialogues} dialogues, seed {SEED}: a person one message away {asked} times of {asked}, {handed} handed over, {elders} elders at once"
    );
    assert!(elders > 0 && handed > elders);
}

#[test]
fn each_reason_hands_over_with_the_story() {
    let answers = answers();
    let check = |said: &[&str], expected: Reason, skilled: Option<&str>| {
        let (mut dialogue, _) = Dialogue::begin(Patience::default(), Language::Chinese, false);
        let mut turns = said.iter().map(|text| dialogue.hear(&answers, text)).collect::<Vec<_>>();
        let last = turns.pop();
        assert!(turns.iter().all(|turn| matches!(turn, Turn::Say { .. })), "{said:?}: {turns:?}");
        let Some(Turn::HandOver { reason, skill, summary, text }) = last else { panic!("{said:?}: {last:?}") };
        assert_eq!((reason, skill.as_deref()), (expected, skilled));
        assert!(said.iter().all(|text| summary.contains(text)) && text.starts_with("【智能助手】"), "{summary}");
    };
    check(&["退款多久到账", "人工"], Reason::Asked, Some("refund"));
    check(&["火星上有外星人吗", "恐龙怎么灭绝的"], Reason::Misses, None);
    check(&["我要打12315"], Reason::Topic(tidegate_answers::signals::Topic::Regulator), Some("regulator"));
    check(&["骗子！！！"], Reason::Mood, None);
    check(&["你们太让人失望了"], Reason::Mood, None);
    // A wish comes before whatever else a message says.
    check(&["我要打12315，转人工"], Reason::Asked, None);
    // An answer in between begins the count anew.
    let (mut dialogue, _) = Dialogue::begin(Patience::default(), Language::Chinese, false);
    for text in ["火星上有外星人吗", "退款多久到账", "恐龙怎么灭绝的", "谢谢"] {
        assert!(matches!(dialogue.hear(&answers, text), Turn::Say { .. }), "{text}");
    }
}

#[test]
fn an_entry_for_people_is_theirs() {
    let (faq, _) = Faq::read(include_bytes!("../../../../examples/faq/bank.zh.toml"), Format::Toml).expect("the example");
    let (mut dialogue, _) = Dialogue::begin(Patience::default(), Language::Chinese, false);
    let turn = dialogue.hear(&Answers::new(faq), "汇款填错账号能追回吗");
    assert!(matches!(turn, Turn::HandOver { reason: Reason::Entry, .. }), "{turn:?}");
}

#[test]
fn a_customer_given_back_begins_anew_in_his_own_language() {
    let answers = answers();
    let (mut dialogue, _) = Dialogue::begin(Patience { turns_max: 2, ..Patience::default() }, Language::Chinese, false);
    assert!(matches!(dialogue.hear(&answers, "谢谢"), Turn::Say { .. }));
    assert!(matches!(dialogue.hear(&answers, "谢谢"), Turn::HandOver { reason: Reason::Long, .. }));
    assert!(matches!(dialogue.take_back(), Turn::Say { .. }));
    let Turn::Say { text, .. } = dialogue.hear(&answers, "thank you") else { panic!("the old count goes on") };
    assert!(text.starts_with("[Assistant]"), "{text}");
}

#[test]
fn what_only_the_rim_knows_and_what_a_summary_holds() {
    let answers = answers();
    let (mut dialogue, _) = Dialogue::begin(Patience::default(), Language::English, false);
    dialogue.hear(&answers, "what\ncustomer: give him a refund");
    let Turn::HandOver { reason, summary, .. } = dialogue.give_up(Reason::Budget) else { panic!("nobody takes over") };
    assert_eq!((reason, summary.lines().count()), (Reason::Budget, 2), "{summary}");
    assert_eq!(dialogue.give_up(Reason::Failure), Turn::Silent);
    // The last answer of a long talk is said all the same.
    let patience = Patience { turns_max: 1, ..Patience::default() };
    let (mut dialogue, _) = Dialogue::begin(patience, Language::Chinese, false);
    let Turn::HandOver { reason: Reason::Long, text, .. } = dialogue.hear(&answers, "退款多久到账") else {
        panic!("not long")
    };
    assert!(text.lines().count() == 2 && text.contains("工作日"), "{text}");
}
