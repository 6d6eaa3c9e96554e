//! [`Step`]: what a transcript records of a call. Also what the customer is told, and which message answers a question.

use super::row::{ToolCallReason as Reason, ToolCallState as State};
use super::text::{Language, ToolText, Values, bare, yes_or_no};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use tidegate_channels::internal::{ChatNote, VerifiedCustomer, verified_customer};
use tidegate_model::Millis;
use tidegate_model::annotation::Annotation;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;

/// The body of an [`Annotation::ToolCall`]. Only a call's first step has its customer and its arguments.
#[derive(Clone, Default, Deserialize, Serialize)]
#[serde(default)]
pub(super) struct Step {
    pub(super) call: String,
    pub(super) tool: String,
    pub(super) state: State,
    pub(super) summary: ToolText,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) reason: Option<Reason>,
    /// The agent who started it, or the supervisor who decided.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) by: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) customer: Option<VerifiedCustomer>,
    #[serde(skip_serializing_if = "Map::is_empty")]
    pub(super) arguments: Map<String, Value>,
    /// Of the quote or the result.
    #[serde(skip_serializing_if = "Values::is_empty")]
    pub(super) fields: Values,
    /// The back end's sentence for the customer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) refusal: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) confirm_s: Option<u32>,
    /// Whether earlier replies went out by e-mail, so that a "yes" may be an answer to one of them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) follows_mail: bool,
}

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

impl Step {
    pub(super) fn of(item: &TranscriptItem) -> Option<Self> {
        matches!(item.item, Item::Annotated { kind: Annotation::ToolCall }).then(|| serde_json::from_slice(&item.body).ok())?
    }

    /// With the line that staff see.
    pub(super) fn summarised(self, title: &ToolText) -> Self {
        let (en, zh) = match (self.state, self.reason) {
            (State::Proposed, _) => ("proposed", "已发起"),
            (State::Confirmed, _) => ("confirmed by the customer", "客户已确认"),
            (State::AwaitingApproval, _) => ("confirmed by the customer, and waits for approval", "客户已确认，等待审批"),
            (State::Approved, _) => ("approved", "已批准"),
            (State::Sent, _) => ("sent", "已提交"),
            (State::InDoubt, _) => ("in doubt; a supervisor must check whether it was done", "结果不明，需主管核实是否已执行"),
            (State::Done, _) => ("done", "已完成"),
            (State::Failed, Some(Reason::Refused)) => ("refused by the back end", "业务系统已拒绝"),
            (State::Failed, _) => ("failed", "失败"),
            (State::Declined, _) => ("not confirmed by the customer", "客户未确认"),
            (State::Rejected, _) => ("rejected", "已驳回"),
            (State::Expired, _) => ("expired", "已过期"),
            (State::Cancelled, Some(Reason::Duplicate)) => {
                ("cancelled, because it was requested before", "此前已申请过，本次已取消")
            }
            (State::Cancelled, _) => ("cancelled", "已取消"),
        };
        let by = self.by.as_ref().map(|by| format!(" ({by})")).unwrap_or_default();
        Self { summary: ToolText { en: format!("{}: {en}{by}", title.en), zh: format!("{}：{zh}{by}", title.zh) }, ..self }
    }

    /// What the customer is told, where the tool has no text of its own.
    pub(super) fn notice(&self, title: &str, language: Language) -> Option<String> {
        let (en, zh) = match self.state {
            State::Proposed | State::Confirmed | State::Approved | State::Sent => return None,
            State::AwaitingApproval => {
                ("a colleague needs to approve this. We will tell you the result here.", "需要人工审批，结果会在这里通知您。")
            }
            State::InDoubt => (
                "we are checking whether this went through. You need not ask again; we will tell you here.",
                "我们正在核实是否办理成功，无需重复申请，结果会在这里通知您。",
            ),
            State::Done => ("this is done.", "已办理完成。"),
            State::Failed | State::Cancelled => {
                ("sorry, we could not do this. Nothing was changed.", "抱歉，未能办理，没有做任何更改。")
            }
            State::Declined => ("you did not confirm, so nothing was changed.", "您没有确认，因此没有做任何更改。"),
            State::Rejected => ("sorry, this was not approved. Nothing was changed.", "抱歉，审批未通过，没有做任何更改。"),
            State::Expired => (
                "the request has expired, and nothing was changed. You can ask again.",
                "申请已过期，没有做任何更改，您可以重新申请。",
            ),
        };
        let refusal = self.refusal.as_ref().map(|sentence| format!(" {sentence}")).unwrap_or_default();
        Some(format!("{title}{}{}{refusal}", language.pick(": ", "："), language.pick(en, zh)))
    }
}

/// The buttons of a question: yes, then no. "Cancel" would be ambiguous when an order is to be cancelled.
pub(super) fn buttons(language: Language) -> [&'static str; 2] {
    language.pick(["Confirm", "No"], ["确认", "不用了"])
}

/// Each step with the number of its item.
pub(super) fn steps(items: &[TranscriptItem]) -> impl DoubleEndedIterator<Item = (u32, Step)> {
    items.iter().filter_map(|item| Some((item.n, Step::of(item)?)))
}

/// The message that tells the customer of the step with this number.
pub(super) fn message_of(items: &[TranscriptItem], step_n: u32) -> Option<&TranscriptItem> {
    items.iter().find(|item| matches!(item.item, Item::Explained { of, .. } if of == step_n))
}

/// None until the proposal's question is asked and has ended. It reads only the transcript, so every node and every replay agree.
pub(super) fn answer(items: &[TranscriptItem], proposal_n: u32, proposal: &Step) -> Option<Answer> {
    let question = message_of(items, proposal_n)?;
    let deadline = question.at + Millis::from_secs(proposal.confirm_s?.into());
    let (mut is_late, mut is_interrupted) = (false, proposal.follows_mail);
    for item in items.iter().filter(|item| item.n > question.n) {
        match item.item {
            _ if item.at > deadline => return Some(Answer::Over),
            Item::Ended { .. } => return Some(Answer::Over),
            Item::Undelivered { n, .. } if n == question.n => return Some(Answer::Over),
            Item::Annotated { .. }
                if Step::of(item).is_some_and(|step| step.call == proposal.call && step.state != State::Proposed) =>
            {
                return Some(Answer::Over);
            }
            // Somebody else has joined the conversation.
            Item::Annotated { .. }
                if verified_customer(std::slice::from_ref(item))
                    .is_some_and(|new| proposal.customer.as_ref().is_none_or(|own| own.id != new.id)) =>
            {
                return Some(Answer::Over);
            }
            // The button of an earlier question has the same label.
            Item::InReplyTo { n } if n != question.n => return Some(Answer::Other),
            Item::InReplyTo { .. } => is_interrupted = false,
            Item::PeakOffer { .. } => is_interrupted = true,
            Item::Late { .. } => is_late = true,
            // It was written before something that stands above it.
            Item::FromCustomer | Item::FileFromCustomer if is_late => is_late = false,
            Item::FileFromCustomer => return Some(Answer::Other),
            Item::FromCustomer => return Some(read_answer(item, is_interrupted)),
            other => is_interrupted |= other.is_for_customer() || is_mailed(item),
        }
    }
    None
}

/// Whether an item says that a chat's replies go out by e-mail.
pub(super) fn is_mailed(item: &TranscriptItem) -> bool {
    matches!(ChatNote::read(item), Some(ChatNote::Sending { .. }))
}

/// After another message to the customer, a "yes" or a "1" may answer that one. Only the button's own word confirms then.
fn read_answer(message: &TranscriptItem, is_interrupted: bool) -> Answer {
    let text = bare(&String::from_utf8_lossy(&message.body));
    let is_button = [Language::En, Language::Zh].into_iter().any(|language| bare(buttons(language)[0]) == text);
    match (text.as_str(), yes_or_no(&text)) {
        _ if is_interrupted && !is_button => Answer::Other,
        ("1", _) | (_, Some(true)) => Answer::Yes(message.n),
        ("2", _) | (_, Some(false)) => Answer::No(message.n),
        _ => Answer::Other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::output::About;
    use tidegate_model::{SeatId, Timestamp};

    /// The proposal is item 1, and lasts three seconds. Items come a second apart.
    fn answer_to(after: &[(Item, &str)]) -> Option<Answer> {
        let item = |(n, (item, body)): (u32, &(Item, &str))| TranscriptItem {
            n,
            at: Timestamp(u64::from(n) * 1_000),
            item: *item,
            body: body.as_bytes().into(),
        };
        answer(&(2..).zip(after).map(item).collect::<Vec<_>>(), 1, &Step { confirm_s: Some(3), ..Step::default() })
    }

    #[test]
    fn only_a_plain_yes_in_the_next_message_confirms() {
        let (question, agent) =
            ((Item::Explained { of: 1, about: About::Answer }, ""), (Item::FromSeat { seat: SeatId(1) }, "Wei?"));
        let customer = |text: &'static str| (Item::FromCustomer, text);
        for text in ["Confirm", " Yes, please! ", "ＹＥＳ", "确认。", "1"] {
            assert_eq!(answer_to(&[question, customer(text)]), Some(Answer::Yes(3)), "{text}");
        }
        for text in ["yes?", "> yes", "\"yes\"", "「确认」", "yes but A2", "yes\nno", "不确认", "ok", ""] {
            assert_eq!(answer_to(&[question, customer(text), customer("yes")]), Some(Answer::Other), "{text}");
        }
        assert_eq!(answer_to(&[question, customer("不用了")]), Some(Answer::No(3)));
        assert_eq!(answer_to(&[question, (Item::InReplyTo { n: 2 }, ""), customer("Confirm")]), Some(Answer::Yes(4)));
        assert_eq!(answer_to(&[question, (Item::InReplyTo { n: 1 }, ""), customer("Confirm")]), Some(Answer::Other));
        assert_eq!(answer_to(&[customer("yes"), question]), None);
        assert_eq!(answer_to(&[question, (Item::Late { by: Millis(9) }, ""), customer("yes")]), None);
        assert_eq!(answer_to(&[question, (Item::FromThirdParty, "yes")]), None);
        assert_eq!(answer_to(&[question, (Item::FileFromCustomer, "yes")]), Some(Answer::Other));
        assert_eq!(answer_to(&[question, agent, customer("yes")]), Some(Answer::Other));
        let stranger = (Item::Annotated { kind: Annotation::Verified }, r#"{"channel":"sms","account":"shop","id":"ben"}"#);
        assert_eq!(answer_to(&[question, stranger, customer("yes")]), Some(Answer::Over));
        assert_eq!(answer_to(&[question, agent, customer("Confirm")]), Some(Answer::Yes(4)));
        assert_eq!(answer_to(&[question, agent, agent, agent, customer("Confirm")]), Some(Answer::Over));
    }
}
