//! [`Row`]: one write from its proposal to its end, and the rules that compare it with a tenant's other rows.
//!
//! A row holds nothing that a customer or a back end wrote, so it may outlive an erasure. The arguments are in the transcript.

use super::settings::ToolWrite;
use super::text::{Language, ToolAmount, ToolText};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_feature::kinds;
use tidegate_model::{AccountId, ContactId, ConversationId};
use tidegate_router::documents::Document;
use utoipa::ToSchema;

const DAY_MS: u64 = 86_400_000;

/// A tenant's rows by their slots.
pub(super) type Rows = BTreeMap<u32, Row>;

/// Where a call stands. A read is only ever `done` or `failed`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ToolCallState {
    /// The customer is asked to confirm.
    #[default]
    Proposed,
    /// The customer has confirmed.
    Confirmed,
    /// It waits for a supervisor.
    AwaitingApproval,
    /// A supervisor has approved.
    Approved,
    /// The back end may have it.
    Sent,
    /// A supervisor must find out whether it was carried out.
    InDoubt,
    /// It was carried out.
    Done,
    /// It was not carried out.
    Failed,
    /// The customer said no.
    Declined,
    /// A supervisor said no.
    Rejected,
    /// Nobody answered in time.
    Expired,
    /// It was withdrawn before it was sent.
    Cancelled,
}

/// Why a call is in its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum ToolCallReason {
    NeedsApproval,
    CallLimit,
    CustomerDayLimit,
    TenantDayLimit,
    Refused,
    Unavailable,
    ToolChanged,
    Unreadable,
    Duplicate,
    QuestionOpen,
    Full,
}

/// What a supervisor can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum ToolCallAction {
    Approve,
    Reject,
    SettleDone,
    SettleFailed,
}

/// What a supervisor has done.
#[derive(Clone, Debug, Deserialize, Serialize, ToSchema)]
pub(super) struct ToolCallDecision {
    pub(super) action: ToolCallAction,
    /// Their name or login, or the name of their token.
    pub(super) by: String,
    /// Milliseconds since the Unix epoch.
    pub(super) at_ms: u64,
}

use ToolCallReason as Reason;
use ToolCallState as State;

/// It is stored and passed between nodes as JSON, so a new field needs a default.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(super) struct Row {
    /// Also the idempotency key.
    pub(super) id: String,
    /// Names its document. Slots are used again, because a removed document leaves an empty one for good.
    pub(super) slot: u32,
    pub(super) tool: String,
    pub(super) title: ToolText,
    pub(super) fingerprint: String,
    pub(super) account: AccountId,
    pub(super) conversation: ConversationId,
    pub(super) contact: ContactId,
    /// The number of the item that holds the arguments.
    pub(super) proposal_n: u32,
    pub(super) language: Language,
    /// A keyed hash of the verified customer.
    pub(super) customer: String,
    /// A keyed hash of the customer, the tool and the value of `once_per`.
    pub(super) target: String,
    pub(super) is_repeatable: bool,
    pub(super) amount: Option<ToolAmount>,
    pub(super) state: State,
    pub(super) reason: Option<Reason>,
    pub(super) decisions: Vec<ToolCallDecision>,
    pub(super) proposed_ms: u64,
    /// When it was cleared to be sent. From then on it counts against the daily limits.
    pub(super) cleared_ms: Option<u64>,
    pub(super) expires_ms: Option<u64>,
    /// Whether it has ended, and the customer has been told.
    pub(super) is_closed: bool,
}

impl Document for Row {
    const KIND: u8 = kinds::TOOL_CALL.number;
    const COUNT_MAX: usize = 100_000;
}

impl State {
    pub(super) const fn needs_person(self) -> bool {
        matches!(self, Self::AwaitingApproval | Self::InDoubt)
    }

    /// Whether it has ended without an effect.
    const fn is_void(self) -> bool {
        matches!(self, Self::Failed | Self::Declined | Self::Rejected | Self::Expired | Self::Cancelled)
    }
}

impl ToolCallAction {
    /// The state that it applies to, and the one that it leads to.
    pub(super) const fn states(self) -> (State, State) {
        match self {
            Self::Approve => (State::AwaitingApproval, State::Approved),
            Self::Reject => (State::AwaitingApproval, State::Rejected),
            Self::SettleDone => (State::InDoubt, State::Done),
            Self::SettleFailed => (State::InDoubt, State::Failed),
        }
    }
}

impl Row {
    pub(super) fn with_state(&self, state: State, reason: Option<Reason>) -> Self {
        Self { state, reason, expires_ms: None, ..self.clone() }
    }

    fn repeats(&self, other: &Self) -> bool {
        let is_over = other.state.is_void() || other.state == State::Done && self.is_repeatable;
        other.target == self.target && other.id != self.id && !is_over
    }

    fn counts_at(&self, now_ms: u64) -> bool {
        !self.state.is_void() && self.cleared_ms.is_some_and(|at| at + DAY_MS > now_ms)
    }

    /// The slot of a new row. Once there are `most`, it replaces the oldest that had no effect, or else the oldest that is done.
    pub(super) fn slot_among(&self, rows: &Rows, most: usize, now_ms: u64) -> Result<u32, Reason> {
        // The last word on one question must come before the next question.
        let is_asking = |row: &Self| !row.is_closed && matches!(row.state, State::Proposed | State::Declined);
        if rows.values().any(|row| row.conversation == self.conversation && is_asking(row)) {
            return Err(Reason::QuestionOpen);
        }
        if rows.values().any(|row| self.repeats(row)) {
            return Err(Reason::Duplicate);
        }
        if rows.len() < most {
            return Ok(rows.last_key_value().map_or(0, |(slot, _)| slot + 1));
        }
        let spare = rows.values().filter(|row| row.is_closed && !row.counts_at(now_ms));
        spare.min_by_key(|row| (!row.state.is_void(), row.proposed_ms)).map(|row| row.slot).ok_or(Reason::Full)
    }

    /// The row after the customer's yes.
    pub(super) fn confirmed(&self, rows: &Rows, write: &ToolWrite, now_ms: u64) -> Self {
        // A proposal that a dying leader stored on a minority can appear after its twin.
        if rows.values().any(|row| self.repeats(row) && row.state != State::Proposed) {
            return self.with_state(State::Cancelled, Some(Reason::Duplicate));
        }
        match self.exceeded(rows, write, now_ms).or(write.needs_approval.then_some(Reason::NeedsApproval)) {
            None => Self { cleared_ms: Some(now_ms), ..self.with_state(State::Confirmed, None) },
            reason => {
                let expires_ms = Some(now_ms + u64::from(write.approval_s) * 1_000);
                Self { expires_ms, ..self.with_state(State::AwaitingApproval, reason) }
            }
        }
    }

    fn exceeded(&self, rows: &Rows, write: &ToolWrite, now_ms: u64) -> Option<Reason> {
        let (own, limits) = self.amount.as_ref().zip(write.amount.as_ref())?;
        let total = |of_all: bool| {
            let today = rows.values().filter(|row| row.counts_at(now_ms) && (of_all || row.customer == self.customer));
            let amounts = today.filter_map(|row| row.amount.as_ref()).filter(|amount| amount.currency == own.currency);
            amounts.fold(own.minor, |sum, amount| sum.saturating_add(amount.minor))
        };
        let sums = [
            (Reason::CallLimit, own.minor, Some(limits.call_limit)),
            (Reason::CustomerDayLimit, total(false), limits.customer_day_limit),
            (Reason::TenantDayLimit, total(true), limits.tenant_day_limit),
        ];
        sums.into_iter().find(|(_, sum, limit)| limit.is_some_and(|limit| *sum > limit)).map(|(reason, ..)| reason)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn row(slot: u32, customer: &str, minor: u64, state: State) -> Row {
        Row {
            id: slot.to_string(),
            slot,
            target: slot.to_string(),
            customer: customer.into(),
            amount: Some(ToolAmount { minor, currency: "USD".into(), decimals: 2 }),
            state,
            cleared_ms: Some(0),
            is_closed: state.is_void() || state == State::Done,
            ..Row::default()
        }
    }

    fn rows<const N: usize>(all: [Row; N]) -> Rows {
        all.into_iter().map(|row| (row.slot, row)).collect()
    }

    #[test]
    fn limits_count_what_may_have_been_paid_in_the_last_day() {
        let amount =
            json!({ "field": "a", "currency": "USD", "call_limit": 50, "customer_day_limit": 60, "tenant_day_limit": 100 });
        let write: ToolWrite = serde_json::from_value(json!({ "confirm": ToolText::default(), "amount": amount })).expect("rules");
        let rows = rows([row(0, "wei", 40, State::Done), row(1, "ada", 30, State::InDoubt), row(2, "wei", 50, State::Failed)]);
        for (customer, minor, now_ms, reason) in [
            ("wei", 20, 1, None),
            ("wei", 21, 1, Some(Reason::CustomerDayLimit)),
            ("kim", 30, 1, None),
            ("kim", 31, 1, Some(Reason::TenantDayLimit)),
            ("wei", 50, DAY_MS, None),
            ("wei", u64::MAX, DAY_MS, Some(Reason::CallLimit)),
        ] {
            let next = row(9, customer, minor, State::Proposed).confirmed(&rows, &write, now_ms);
            assert_eq!((next.reason, next.state == State::Confirmed), (reason, reason.is_none()), "{customer} {minor}");
        }
    }

    #[test]
    fn a_full_list_gives_up_void_rows_first_and_open_ones_never() {
        let new = row(9, "wei", 1, State::Proposed);
        let mut rows = rows([row(0, "wei", 1, State::InDoubt), row(1, "wei", 1, State::Done), row(2, "wei", 1, State::Declined)]);
        assert_eq!((new.slot_among(&rows, 4, 1), new.slot_among(&rows, 3, DAY_MS)), (Ok(3), Ok(2)));
        let again = |target: &str, is_repeatable| {
            Row { target: target.into(), is_repeatable, ..new.clone() }.slot_among(&rows, 4, 1).is_ok()
        };
        assert_eq!([again("0", true), again("1", false), again("1", true), again("2", false)], [false, false, true, true]);
        rows.remove(&2);
        assert_eq!((new.slot_among(&rows, 2, 1), new.slot_among(&rows, 2, DAY_MS)), (Err(Reason::Full), Ok(1)));
    }

    #[test]
    fn a_stored_row_is_read() {
        let stored = r#"{"id":"ab","slot":3,"tool":"refund","title":{"en":"Refund","zh":"退款"},"fingerprint":"f","account":1,"conversation":340282366920938463463374607431768211455,"contact":2,"proposal_n":7,"language":"zh","customer":"c","target":"t","is_repeatable":false,"amount":{"minor":5,"currency":"CNY","decimals":2},"state":"in_doubt","reason":"unavailable","decisions":[{"action":"approve","by":"sam","at_ms":2}],"proposed_ms":1,"cleared_ms":2,"expires_ms":null,"is_closed":false}"#;
        assert_eq!(serde_json::to_string(&serde_json::from_str::<Row>(stored).expect("a row")).expect("JSON"), stored);
    }
}
