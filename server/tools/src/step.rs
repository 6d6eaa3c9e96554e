//! [`Step`]: what a transcript records of a call. Also what the customer is told.

use super::row::{ToolCallReason as Reason, ToolCallState as State};
use super::text::{Language, ToolText, Values};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use tidegate_channels::VerifiedCustomer;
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
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "without_unverified")]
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
    /// What a yes may repeat: the names of the action.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) names: Vec<String>,
    /// Whether it asks the question of an earlier proposal once more.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_repeat: bool,
}

impl Step {
    pub(super) fn of(item: &TranscriptItem) -> Option<Self> {
        matches!(item.item, Item::Annotated { kind: Annotation::ToolCall }).then(|| serde_json::from_slice(&item.body).ok())?
    }

    /// With the line that staff see.
    pub(super) fn summarised(self, title: &ToolText) -> Self {
        let (en, zh) = match (self.state, self.reason) {
            (State::Proposed, _) if self.is_repeat => ("the customer is asked once more", "已再次请客户确认"),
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

/// What the customer can choose is not recorded: a step has no room for it, and a write must not depend on it.
#[expect(clippy::ref_option, reason = "serde passes the field by reference")]
fn without_unverified<S: Serializer>(customer: &Option<VerifiedCustomer>, serializer: S) -> Result<S::Ok, S::Error> {
    customer.clone().map(|customer| VerifiedCustomer { unverified: BTreeMap::new(), ..customer }).serialize(serializer)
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

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_step_keeps_the_union_id_and_nothing_unverified() {
        let vouched = json!({ "channel": "wecom", "account": "shop", "id": "wm1", "union_id": "u1" });
        let mut customer: VerifiedCustomer = serde_json::from_value(vouched.clone()).expect("a customer");
        customer.unverified.insert("scene_param".into(), "order=A1001".into());
        assert_eq!(json!(Step { customer: Some(customer), ..Step::default() })["customer"], vouched);
    }
}
