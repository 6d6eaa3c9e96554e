//! Whether a contact solved anything: a judgement, made later, by rules that have a number.
//!
//! An exit says how a contact left and is certain at once. Whether it helped is known from two things only: what the customer says, and
//! whether he comes again. So there are four answers, and no other way to "resolved": a hang-up, a time-out, an agent's own tick in a
//! box and a machine that was left alone say nothing.

use serde::Serialize;
use tidegate_model::Millis;
use tidegate_model::record::{ContactRecord, Exit};

/// Number of the rules in [`Resolution::of`]; figures of two numbers are not to be compared.
pub const JUDGEMENT: u32 = 1;
/// The shorter span in which a customer may come again.
pub const DAY: Millis = Millis(86_400_000);
/// The longer one.
pub const WEEK: Millis = Millis(7 * DAY.0);

/// What became of the matter of a served contact.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Resolution {
    /// The customer said that it is solved.
    Confirmed,
    /// He said nothing, and has not come again for seven days.
    #[serde(rename = "no_repeat_7d")]
    NoRepeat7d,
    /// He says that it is not solved, or the seven days are not over.
    Unconfirmed,
    /// He came again within seven days, without having said that it was solved.
    Repeated,
}

/// What is known of a contact at the moment of the judgement.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Known {
    /// How it left.
    pub exit: Exit,
    /// The customer's last word on whether it is solved.
    pub solved: Option<bool>,
    /// How long after its end he came again.
    pub again_after: Option<Millis>,
    /// How long ago it ended.
    pub age: Millis,
}

/// What a bot or an AI agent did with a contact.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Automation {
    /// Neither had it.
    None,
    /// It ended without a human agent, and was not waiting for one.
    Contained,
    /// A human agent had it too.
    HandedOver,
    /// It was waiting for a human agent when it ended, or it was missed, refused, cancelled or failed.
    Unserved,
}

impl Automation {
    /// Classifies an ended contact, given whether an AI agent and a human one had it, and whether it ended in a queue.
    /// Outbound and internal contacts are [`Self::None`].
    pub fn of(record: &ContactRecord, by_ai: bool, by_human: bool, was_waiting: bool) -> Self {
        let with_bot = match record.requested_at {
            Some(requested_at) => requested_at > record.began_at,
            None => record.ended_at > record.began_at || record.exit == Exit::AbandonedWithBot,
        };
        if !is_inbound(record, was_waiting) || record.exit == Exit::AbandonedInMenu || (!by_ai && !with_bot) {
            Self::None
        } else if by_human {
            Self::HandedOver
        } else if was_waiting || matches!(record.exit, Exit::Refused(_) | Exit::Cancelled(_) | Exit::Failed | Exit::Missed) {
            Self::Unserved
        } else {
            Self::Contained
        }
    }

    /// The same for a contact that began as a call. Its time before a queue was in a keypad menu, which is not automation.
    pub fn of_call(record: &ContactRecord, by_ai: bool, by_human: bool, was_waiting: bool) -> Self {
        if by_ai { Self::of(record, by_ai, by_human, was_waiting) } else { Self::None }
    }
}

/// An inbound contact reaches a queue or an agent only by asking for one; no other contact ever asks.
pub(crate) fn is_inbound(record: &ContactRecord, was_waiting: bool) -> bool {
    record.requested_at.is_some() || (record.assigned_at.is_none() && !was_waiting)
}

impl Resolution {
    /// The judgement; `None` for whatever no agent served to its end.
    ///
    /// ```
    /// use tidegate_model::{Millis, record::Exit};
    /// use tidegate_outcomes::{Known, Resolution, WEEK};
    /// let known = Known { exit: Exit::CustomerLeft, solved: None, again_after: None, age: Millis(WEEK.0 * 9) };
    /// assert_eq!(Resolution::of(&known), None);
    /// assert_eq!(Resolution::of(&Known { exit: Exit::Served, ..known }), Some(Resolution::NoRepeat7d));
    /// ```
    pub fn of(known: &Known) -> Option<Self> {
        if known.exit != Exit::Served {
            return None;
        }
        Some(match (known.solved, known.again_after) {
            (Some(true), _) => Self::Confirmed,
            (_, Some(after)) if after <= WEEK => Self::Repeated,
            (None, _) if known.age > WEEK => Self::NoRepeat7d,
            _ => Self::Unconfirmed,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::{AccountId, ClassName, ContactId, ConversationId, CustomerId, QueueName, ReasonName, SeatId, Timestamp};

    /// A contact that began at 0 and ended at 100.
    fn record(requested_ms: Option<u64>, assigned_ms: Option<u64>, exit: Exit) -> ContactRecord {
        ContactRecord {
            contact: ContactId(1),
            conversation: ConversationId(1),
            account: AccountId(1),
            customer: CustomerId::NONE,
            queue: QueueName::NONE,
            class: ClassName::NONE,
            began_at: Timestamp(0),
            requested_at: requested_ms.map(Timestamp),
            offered_at: None,
            assigned_at: assigned_ms.map(Timestamp),
            ended_at: Timestamp(100),
            exit,
            seat: SeatId::NONE,
            offers: 0,
            segments: 0,
        }
    }

    #[test]
    fn menus_and_contacts_that_no_customer_began_are_not_automation() {
        assert_eq!(Automation::of(&record(None, None, Exit::AbandonedWithBot), false, false, false), Automation::Contained);
        assert_eq!(Automation::of(&record(None, None, Exit::AbandonedInMenu), false, false, false), Automation::None);
        let after_menu = record(Some(10), Some(20), Exit::Served);
        assert_eq!(Automation::of_call(&after_menu, false, true, false), Automation::None);
        assert_eq!(Automation::of_call(&after_menu, true, false, false), Automation::Contained);
        let busy = record(None, Some(0), Exit::NotConnected(ReasonName::of("busy")));
        assert_eq!(Automation::of(&busy, false, true, false), Automation::None);
        assert_eq!(Automation::of(&record(None, None, Exit::TimedOut), false, false, true), Automation::None);
    }

    #[test]
    fn a_contact_that_an_ai_agent_missed_is_not_contained() {
        assert_eq!(Automation::of(&record(Some(0), Some(0), Exit::Missed), true, false, false), Automation::Unserved);
    }
}
