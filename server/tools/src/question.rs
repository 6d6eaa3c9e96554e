//! [`Question`]: how far a write's confirmation has come. An unclear reply is asked about once more.
//!
//! It reads only the transcript, so every node and every replay agree.

use super::consent::{self, Reading};
use super::row::ToolCallState as State;
use super::step::{Step, message_of, steps};
use tidegate_channels::{ChatNote, verified_customer};
use tidegate_model::Millis;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;

/// What ends a question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// With the number of the customer's message.
    Yes(u32),
    No(u32),
    /// The customer has sent something else.
    Other,
    /// No answer counts any more.
    Over,
}

/// A proposal that the customer has been asked about.
#[derive(Debug, Default)]
pub(super) struct Question {
    pub(super) call: String,
    pub(super) proposal_n: u32,
    /// The customer's messages to which the second asking is the reply.
    pub(super) unclear: Vec<u32>,
    /// The step of the second asking, whose message may still be missing.
    pub(super) repeat_n: Option<u32>,
    pub(super) is_asked_again: bool,
    pub(super) answer: Option<Answer>,
}

impl Question {
    /// None until it is asked.
    pub(super) fn of(items: &[TranscriptItem], proposal_n: u32, proposal: &Step) -> Option<Self> {
        let confirm_s = proposal.confirm_s.filter(|_| !proposal.is_repeat)?;
        let asked = message_of(items, proposal_n)?;
        let mut question = Self { call: proposal.call.clone(), proposal_n, ..Self::default() };
        question.answer = question.follow(items, proposal, asked, Millis::from_secs(confirm_s.into()));
        Some(question)
    }

    /// Those of a transcript, oldest first.
    pub(super) fn all(items: &[TranscriptItem]) -> impl DoubleEndedIterator<Item = Self> {
        steps(items).filter_map(|(n, step)| Self::of(items, n, &step))
    }

    pub(super) fn must_be_repeated(&self) -> bool {
        self.answer.is_none() && !self.unclear.is_empty() && !self.is_asked_again
    }

    /// Whether the customer's message `n` is a reply to it, and needs no other.
    pub(super) fn takes(&self, n: u32) -> bool {
        self.unclear.contains(&n) || matches!(self.answer, Some(Answer::Yes(by) | Answer::No(by)) if by == n)
    }

    fn follow(&mut self, items: &[TranscriptItem], proposal: &Step, asked: &TranscriptItem, within: Millis) -> Option<Answer> {
        let mut askings = vec![asked.n];
        let mut follows_mail = proposal.follows_mail;
        let mut is_interrupted = false;
        let mut is_button = false;
        let mut is_late = false;
        for item in items.iter().filter(|item| item.n > asked.n) {
            let step = Step::of(item).filter(|step| step.call == proposal.call);
            match item.item {
                _ if item.at > asked.at + within => return Some(Answer::Over),
                Item::Ended { .. } => return Some(Answer::Over),
                Item::Undelivered { n, .. } if askings.contains(&n) => return Some(Answer::Over),
                _ if step.as_ref().is_some_and(|step| step.state != State::Proposed) => return Some(Answer::Over),
                _ if step.as_ref().is_some_and(|step| step.is_repeat) => self.repeat_n = Some(item.n),
                Item::Explained { of, .. } if self.repeat_n == Some(of) => {
                    askings.push(item.n);
                    self.is_asked_again = true;
                    is_interrupted = false;
                }
                // Somebody else has joined the conversation.
                Item::Annotated { .. }
                    if verified_customer(std::slice::from_ref(item))
                        .is_some_and(|new| proposal.customer.as_ref().is_none_or(|own| own.id != new.id)) =>
                {
                    return Some(Answer::Over);
                }
                // The button of an earlier question has the same label.
                Item::InReplyTo { n } if !askings.contains(&n) => return Some(Answer::Other),
                Item::InReplyTo { .. } => is_button = true,
                Item::PeakOffer { .. } => is_interrupted = true,
                Item::Late { .. } => is_late = true,
                // It was written before something that stands above it.
                Item::FromCustomer | Item::FileFromCustomer if is_late => (is_late, is_button) = (false, false),
                Item::FileFromCustomer => return Some(Answer::Other),
                Item::FromCustomer => {
                    // After another message to the customer, a "yes" or a "1" may answer that one.
                    let is_ambiguous = !is_button && (is_interrupted || follows_mail);
                    // Before the second asking, a "确认" may be the end of "先别", "确认".
                    let may_confirm = is_button || !self.must_be_repeated();
                    match consent::read(&String::from_utf8_lossy(&item.body), &proposal.names) {
                        Reading::Confirm if may_confirm => return Some(Answer::Yes(item.n)),
                        Reading::Yes if may_confirm && !is_ambiguous => return Some(Answer::Yes(item.n)),
                        Reading::No if !is_ambiguous => return Some(Answer::No(item.n)),
                        Reading::No | Reading::Matter => return Some(Answer::Other),
                        _ if self.is_asked_again => return Some(Answer::Other),
                        _ => self.unclear.push(item.n),
                    }
                    is_button = false;
                }
                other => {
                    is_interrupted |= other.is_for_customer();
                    follows_mail |= is_mailed(item);
                }
            }
        }
        None
    }
}

/// Whether an item says that a chat's replies go out by e-mail.
pub(super) fn is_mailed(item: &TranscriptItem) -> bool {
    matches!(ChatNote::read(item), Some(ChatNote::Sending { .. }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::annotation::Annotation;
    use tidegate_model::output::About;
    use tidegate_model::{SeatId, Timestamp};

    type Line = (Item, &'static str);

    const QUESTION: Line = (Item::Explained { of: 1, about: About::Answer }, "");
    const AGENT: Line = (Item::FromSeat { seat: SeatId(1) }, "Wei?");
    const REPEAT: Line = (Item::Annotated { kind: Annotation::ToolCall }, r#"{"state":"proposed","is_repeat":true}"#);

    const fn customer(text: &'static str) -> Line {
        (Item::FromCustomer, text)
    }

    const fn again(of: u32) -> Line {
        (Item::Explained { of, about: About::Answer }, "")
    }

    /// The proposal is item 1, and lasts five seconds. Items come a second apart.
    fn question(after: &[Line]) -> Question {
        let item = |(n, (item, body)): (u32, &Line)| TranscriptItem {
            n,
            at: Timestamp(u64::from(n) * 1_000),
            item: *item,
            body: body.as_bytes().into(),
        };
        let items: Vec<_> = (2..).zip(after).map(item).collect();
        Question::of(&items, 1, &Step { confirm_s: Some(5), ..Step::default() }).expect("it is asked")
    }

    fn answer_to(after: &[Line]) -> Option<Answer> {
        question(after).answer
    }

    #[test]
    fn only_a_plain_yes_to_the_question_confirms() {
        for text in ["Confirm", " Yes, please! ", "ＹＥＳ", "确认。", "1"] {
            assert_eq!(answer_to(&[QUESTION, customer(text)]), Some(Answer::Yes(3)), "{text}");
        }
        assert_eq!(answer_to(&[QUESTION, customer("不用了")]), Some(Answer::No(3)));
        assert_eq!(answer_to(&[QUESTION, (Item::InReplyTo { n: 2 }, ""), customer("Confirm")]), Some(Answer::Yes(4)));
        assert_eq!(answer_to(&[QUESTION, (Item::InReplyTo { n: 1 }, ""), customer("Confirm")]), Some(Answer::Other));
        assert_eq!(answer_to(&[customer("yes"), QUESTION]), None);
        assert_eq!(answer_to(&[QUESTION, (Item::Late { by: Millis(9) }, ""), customer("yes")]), None);
        assert_eq!(answer_to(&[QUESTION, (Item::FromThirdParty, "yes")]), None);
        assert_eq!(answer_to(&[QUESTION, (Item::FileFromCustomer, "yes")]), Some(Answer::Other));
        let transcript = Item::Annotated { kind: tidegate_model::annotation::Annotation::VoiceTranscript };
        assert_eq!(answer_to(&[QUESTION, (transcript, "1\tyes")]), None);
        assert!(question(&[QUESTION, AGENT, customer("yes")]).must_be_repeated());
        let stranger = (Item::Annotated { kind: Annotation::Verified }, r#"{"channel":"sms","account":"shop","id":"ben"}"#);
        assert_eq!(answer_to(&[QUESTION, stranger, customer("yes")]), Some(Answer::Over));
        assert_eq!(answer_to(&[QUESTION, AGENT, customer("Confirm")]), Some(Answer::Yes(4)));
        assert_eq!(answer_to(&[QUESTION, AGENT, AGENT, AGENT, AGENT, AGENT, customer("Confirm")]), Some(Answer::Over));
    }

    #[test]
    fn an_unclear_reply_is_asked_about_once() {
        for text in ["yes?", "> yes", "\"yes\"", "「确认」", "yes\nno", "ok", "先别", ""] {
            let burst = question(&[QUESTION, customer(text), customer("确认")]);
            assert!(burst.must_be_repeated() && burst.takes(3) && burst.takes(4), "{text}");
        }
        let after_repeat = |text| answer_to(&[QUESTION, customer("好的"), REPEAT, again(4), customer(text)]);
        assert_eq!(["是的", "不用了", "好的"].map(after_repeat), [Answer::Yes(6), Answer::No(6), Answer::Other].map(Some));
        assert_eq!(answer_to(&[QUESTION, AGENT, customer("yes"), REPEAT, again(5), customer("yes")]), Some(Answer::Yes(7)));
        assert_eq!(
            answer_to(&[QUESTION, customer("ok"), (Item::InReplyTo { n: 2 }, ""), customer("Confirm")]),
            Some(Answer::Yes(5))
        );
        assert_eq!(answer_to(&[QUESTION, customer("Where is my order?")]), Some(Answer::Other));
        assert_eq!(answer_to(&[QUESTION, customer("yes but A2"), customer("Confirm")]), Some(Answer::Other));

        let after_crash = question(&[QUESTION, customer("ok"), REPEAT]);
        assert!(after_crash.must_be_repeated() && after_crash.repeat_n == Some(4));
    }
}
