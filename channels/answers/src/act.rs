//! [`Act`]: what a customer does with a message that is more than a [`Formula`](crate::formula::Formula).
//!
//! A linear model guesses it from the examples in `lexicon/acts.txt`. A guess can bring a person sooner, or make the AI agent wait for the
//! rest of a turn. It never ends a contact or confirms anything.

use crate::linear::{Alike, Linear};
use crate::text::plain;
use std::sync::LazyLock;

/// The kinds of message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Act {
    /// It asks for information. Also whatever the model is unsure of.
    Question,
    /// It asks the company to do something.
    Request,
    /// It complains, or rejects an answer.
    Complaint,
    /// It asks for a person.
    Person,
    /// It reports a risk to somebody's safety.
    Danger,
    /// It gives background, and more will probably follow.
    Remark,
    /// It seems to say that the matter is settled. It may be irony, so the customer is asked.
    Satisfied,
}

const SECTIONS: [(&str, Act); 7] = [
    ("question", Act::Question),
    ("request", Act::Request),
    ("complaint", Act::Complaint),
    ("person", Act::Person),
    ("danger", Act::Danger),
    ("remark", Act::Remark),
    ("satisfied", Act::Satisfied),
];
const QUESTION_WORDS: [&str; 16] =
    ["who", "what", "when", "where", "why", "how", "which", "谁", "什么", "啥", "哪", "怎么", "怎样", "如何", "多少", "多久"];
/// What else makes a sentence a question or a wish: particles, verbs that are asked about, and openings.
const ASKING_SIGNS: [&str; 23] = [
    "?", "吗", "么", "嘛", "呢", "咋", "几", "是否", "能否", "可否", "还是", "请问", "想", "要", "帮", "麻烦", "申请", "可以",
    "能", "please", "want", "need", "like to",
];
const AUXILIARIES: [&str; 14] =
    ["am", "is", "are", "was", "do", "does", "did", "has", "have", "can", "could", "will", "would", "should"];
/// The best act's least lead over [`Act::Question`].
const LEAD_MIN: f32 = 0.25;
/// The largest share of a text that the examples may lack.
const UNSEEN_MAX: f32 = 0.85;

static MODEL: LazyLock<Linear> = LazyLock::new(|| {
    let mut examples = Vec::new();
    for section in include_str!("../lexicon/acts.txt").split("\n@").skip(1) {
        let (name, lines) = section.split_once('\n').unwrap_or_default();
        let class = SECTIONS.iter().position(|(known, _)| *known == name).expect("a section is an act");
        examples.extend(lines.split(['|', '\n']).map(plain).filter(|text| !text.is_empty()).map(|text| (text, class)));
    }
    let unrelated = include_str!("../lexicon/elsewhere.txt").lines().filter(|line| !line.starts_with('#'));
    examples.extend(unrelated.map(|text| (plain(text), 0)));
    let examples: Vec<_> = examples.iter().map(|(text, class)| (text.as_str(), *class)).collect();
    Linear::fitted(&examples, SECTIONS.len(), Alike::Texts)
});

impl Act {
    /// The likeliest act of a message.
    pub fn of(text: &str) -> Self {
        let mut scores = Vec::new();
        let unseen = MODEL.scores(&plain(text), &mut scores);
        let best = SECTIONS.iter().zip(&scores).max_by(|a, b| a.1.total_cmp(b.1));
        let sure = best.filter(|(_, score)| **score - scores[0] >= LEAD_MIN && unseen <= UNSEEN_MAX);
        match sure.map_or(Self::Question, |((_, act), _)| *act) {
            Self::Remark if text.contains(['?', '？', '吗']) || has_question_word(text) => Self::Question,
            act => act,
        }
    }
}

/// Whether a message asks who, what, when, where, why or how.
pub fn has_question_word(text: &str) -> bool {
    let plain = plain(text);
    let mut words = plain.split(|letter: char| !letter.is_ascii_alphabetic());
    words.any(|word| QUESTION_WORDS.contains(&word)) || QUESTION_WORDS.iter().any(|word| !word.is_ascii() && plain.contains(word))
}

/// Whether a message is worded as a question or a wish, and does not only state something.
pub fn asks(text: &str) -> bool {
    let plain = plain(text);
    let letters: Vec<char> = plain.chars().collect();
    has_question_word(text)
        || ASKING_SIGNS.iter().any(|sign| plain.contains(sign))
        || letters.windows(3).any(|three| three[0] == three[2] && matches!(three[1], '不' | '没'))
        // The same without the second verb, as in 寄出来没有 and 到了没.
        || ["没有", "没"].iter().any(|end| plain.strip_suffix(end).is_some_and(|verb| verb.ends_with(['了', '来', '到', '好', '过'])))
        || plain.split([',', '.', '!']).any(opens_question)
}

/// Whether an English clause in lower case begins as a question does.
pub(crate) fn opens_question(clause: &str) -> bool {
    clause.split(' ').next().is_some_and(|word| AUXILIARIES.contains(&word) || QUESTION_WORDS.contains(&word))
}
