//! Choices in an AI agent's message: how they are written, and which one a customer's message picks.
//!
//! [`Choices`] is logged as an annotation before the message that ends with their list. [`OpenChoices`] follows the transcript, so a
//! message can only answer a question that stands before it, and a button or a key only its own.

use serde_json::{Value, json};
use tidegate_model::annotation::Annotation;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;

/// How the numbers from 1 are written or spoken.
const NUMBERS: [&str; 10] = [
    "one first 1st 一 ①",
    "two second 2nd 二 ②",
    "three third 3rd 三 ③",
    "four fourth 4th 四 ④",
    "five fifth 5th 五 ⑤",
    "six sixth 6th 六 ⑥",
    "seven seventh 7th 七 ⑦",
    "eight eighth 8th 八 ⑧",
    "nine ninth 9th 九 ⑨",
    "ten tenth 10th 十 ⑩",
];
const BEFORE_NUMBER: [&str; 10] = ["the ", "option", "number", "#", "(", "我选", "选择", "选项", "选", "第"];
const AFTER_NUMBER: [&str; 8] = ["please", ",", " one", " option", ")", "个", "项", "条"];
/// The shortest part of a label that stands for it: four letters, or two Chinese characters.
const PART_BYTES_MIN: usize = 4;

/// What a message offers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Choices {
    /// The labels, as plain text on one line each.
    pub options: Vec<String>,
    /// What they stand for. Neither customers nor staff get it.
    pub context: Value,
}

/// What a customer's message does with choices. Indexes count from 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Chosen {
    /// It picks one by its button, key, number or whole label.
    Exactly(Choices, usize),
    /// It is a part of one label only. That is too little to confirm a write.
    Probably(Choices, usize),
    /// It is the first message after the question, and says something else.
    Other(Choices),
    /// It comes from the button of a question that is no longer open. Its text must answer nothing.
    Stale,
}

/// The question that the customer's next message may answer.
#[derive(Debug, Default)]
pub struct OpenChoices {
    announced: Option<Choices>,
    /// With the number of its message.
    open: Option<(u32, Choices)>,
    reply_to: Option<u32>,
}

impl Choices {
    /// The labels must differ and must not be empty.
    pub fn new(labels: impl IntoIterator<Item = impl AsRef<str>>, context: Value) -> Self {
        Self { options: labels.into_iter().map(|label| one_line(label.as_ref())).collect(), context }
    }

    /// The body of their annotation.
    pub fn body(&self) -> String {
        json!({ "options": self.options, "context": self.context }).to_string()
    }

    /// What the message must end with. It begins with a line break.
    pub fn list(&self) -> String {
        (1_usize..)
            .zip(&self.options)
            .fold(String::new(), |list, (number, label)| format!("{list}\n{number}. {}", escape_markdown(label)))
    }

    fn read(body: &[u8]) -> Option<Self> {
        let body: Value = serde_json::from_slice(body).ok()?;
        Some(Self::new(body["options"].as_array()?.iter().filter_map(Value::as_str), body["context"].clone()))
    }

    /// A label goes before a number, where labels are numbers themselves.
    fn pick(self, text: &str) -> Chosen {
        let (said, labels) = (folded(text), self.options.iter().map(|label| folded(label)).collect::<Vec<_>>());
        let only = |fits: &dyn Fn(usize) -> bool| {
            let mut found = (0..labels.len()).filter(|index| fits(*index));
            found.next().filter(|_| found.next().is_none())
        };
        let exact = only(&|index| self.options[index] == text)
            .or_else(|| only(&|index| labels[index] == said || format!("{}. {}", index + 1, labels[index]) == said))
            .or_else(|| index_of(&said).filter(|index| *index < labels.len()));
        let partial = only(&|index| said.len() >= PART_BYTES_MIN && labels[index].contains(&said));
        match (exact, partial) {
            (Some(index), _) => Chosen::Exactly(self, index),
            (None, Some(index)) => Chosen::Probably(self, index),
            (None, None) => Chosen::Other(self),
        }
    }
}

impl OpenChoices {
    /// Takes each item of a transcript, in order. Returns something only for a customer's text that follows or names a question.
    pub fn read(&mut self, item: &TranscriptItem) -> Option<Chosen> {
        match item.item {
            Item::Annotated { kind: Annotation::Choices } => self.announced = Choices::read(&item.body),
            // After a crash between the two, another message may follow the annotation.
            Item::FromSeat { .. } => {
                let listed = self.announced.take().filter(|choices| item.body.ends_with(choices.list().as_bytes()));
                self.open = listed.map(|choices| (item.n, choices));
            }
            // A tool's question, whose answer the node reads itself.
            Item::Explained { .. }
                if self.announced.as_ref().is_some_and(|choices| item.body.ends_with(choices.list().as_bytes())) =>
            {
                self.open = self.announced.take().map(|choices| (item.n, choices));
            }
            Item::InReplyTo { n } => self.reply_to = Some(n),
            Item::FromCustomer => {
                return match (self.open.take(), self.reply_to.take()) {
                    (Some((n, choices)), to) if to.is_none_or(|to| to == n) => {
                        Some(choices.pick(&String::from_utf8_lossy(&item.body)))
                    }
                    (_, to) => to.map(|_| Chosen::Stale),
                };
            }
            Item::FileFromCustomer => self.open = None,
            Item::Transferred | Item::Ended { .. } => *self = Self::default(),
            _ => {}
        }
        None
    }
}

/// Makes a value from a customer or a tool show as typed within a line of an AI agent's message.
pub fn escape_markdown(text: &str) -> String {
    let (has_link, has_strike) = (text.contains("]("), text.contains("~~"));
    let mut escaped = String::new();
    for sign in text.chars() {
        let is_mark = match sign {
            '*' | '`' => true,
            '_' => !escaped.ends_with(char::is_alphanumeric),
            '~' => has_strike || escaped.ends_with('\\'),
            '[' | ']' => has_link || escaped.ends_with('\\'),
            _ => false,
        };
        escaped.extend(is_mark.then_some('\\').into_iter().chain([sign]));
    }
    escaped
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// In lower case and half width, without a full stop. A question mark stays, because "Confirm?" confirms nothing.
fn folded(text: &str) -> String {
    let narrow =
        |sign: char| if ('！'..='～').contains(&sign) { char::from_u32(u32::from(sign) - 0xfee0).unwrap_or(sign) } else { sign };
    one_line(text).chars().map(narrow).collect::<String>().trim_end_matches(['.', '!', '。', '、', ' ']).to_lowercase()
}

fn index_of(said: &str) -> Option<usize> {
    let bare = BEFORE_NUMBER.iter().fold(said, |rest, word| rest.strip_prefix(word).unwrap_or(rest).trim());
    let bare = AFTER_NUMBER.iter().fold(bare, |rest, word| rest.strip_suffix(word).unwrap_or(rest).trim());
    NUMBERS
        .iter()
        .position(|words| words.split(' ').any(|word| word == bare))
        .or_else(|| bare.parse::<usize>().ok()?.checked_sub(1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::{SeatId, Timestamp};

    fn choices() -> Choices {
        Choices::new(["Confirm", "Keep my\norder"], json!({ "call": 7 }))
    }

    #[test]
    fn a_choice_is_picked_by_number_or_words() {
        for text in ["2", " ２。", "Two.", "the second one, please", "我选第二个", "(2)", "keep my order!", "2. Keep my order"]
        {
            assert_eq!(choices().pick(text), Chosen::Exactly(choices(), 1), "{text}");
        }
        assert_eq!(choices().pick("keep"), Chosen::Probably(choices(), 1));
        for text in ["0", "3", "-1", "1.5", "1 or 2", "do not confirm", "Confirm?", "one moment", "."] {
            assert_eq!(choices().pick(text), Chosen::Other(choices()), "{text}");
        }
    }

    #[test]
    fn a_message_answers_only_the_question_that_the_customer_saw() {
        let (body, text) = (choices().body(), format!("Refund?{}", choices().list()));
        let note = (Item::Annotated { kind: Annotation::Choices }, body.as_str());
        let (question, yes) = ((Item::FromSeat { seat: SeatId(1) }, text.as_str()), (Item::FromCustomer, "Confirm"));
        let button = |n| (Item::InReplyTo { n }, "");
        let read = |items: &[(Item, &str)]| {
            let (mut open, mut chosen) = (OpenChoices::default(), Vec::new());
            for (n, (item, body)) in (1..).zip(items) {
                chosen.extend(open.read(&TranscriptItem { n, at: Timestamp(0), item: *item, body: body.as_bytes().into() }));
            }
            chosen
        };
        assert_eq!(read(&[note, question, button(2), yes, button(2), yes]), [Chosen::Exactly(choices(), 0), Chosen::Stale]);
        assert_eq!(read(&[note, question, note, question, button(2), yes]), [Chosen::Stale]);
        assert_eq!(read(&[note, yes, question, yes, yes]), [Chosen::Exactly(choices(), 0)]);
        assert!(read(&[note, (question.0, "Hello"), yes]).is_empty());
        assert!(read(&[note, question, (Item::Transferred, ""), yes]).is_empty());
    }

    #[test]
    fn values_are_escaped_only_where_they_could_be_marks() {
        assert_eq!(escape_markdown("order_7 [new] 3~5"), "order_7 [new] 3~5");
        assert_eq!(escape_markdown("*a* _b_ [c](d)"), r"\*a\* \_b_ \[c\](d)");
    }
}
