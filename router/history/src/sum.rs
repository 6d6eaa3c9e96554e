//! What the reports by queue and channel know of contacts: a [`Sum`] of those that are of one [`Kind`].
//!
//! A report counts sums only. A contact that it reads from its row is a sum of one. Sums are also stored, so a change to these types or
//! to [`Sum::read`] needs a migration that empties `contact_sum.sums`.

use crate::responses::OpeningHours;
use crate::rows::{answers_of, automation_of, direction_of, exit_of};
use crate::sql::Row;
use serde::{Deserialize, Serialize};
use tidegate_model::record::{Direction, Exit};
use tidegate_model::survey::Word;
use tidegate_model::{AccountId, Millis, QueueName, ReasonName, Timestamp};
use tidegate_outcomes::{Automation, DAY, WEEK, counted_exit};

/// Whether a contact is an outbound call that was answered although its exit does not say so: it was transferred, has the answer in
/// its transcript, or has a campaign's row. A campaign's unanswered calls have exits of their own.
pub(crate) const WAS_ANSWERED: &str = r#"CASE
    WHEN direction <> 'outbound' OR is_call = 0 OR outcome IN ('', 'served', 'customer_left', 'not_connected') THEN 0
    WHEN transfers > 0 THEN transfers
    WHEN outcome = 'cancelled' THEN 0
    ELSE (SELECT count(*) FROM item i WHERE i.tenant = ?1 AND i.contact = contact.id
          AND (i.item LIKE '%"Answered"%' OR i.item LIKE '%"TaskData"%')) END"#;
/// Whether a contact is a campaign's call that began only with its answer. A preview has its row as its second item, before any call.
pub(crate) const BEGAN_ANSWERED: &str = r#"CASE
    WHEN direction <> 'outbound' OR is_call = 0 THEN 0
    ELSE (SELECT count(*) FROM item i WHERE i.tenant = ?1 AND i.contact = contact.id AND i.n > 2 AND i.item LIKE '%"TaskData"%') END"#;
/// The last columns of [`columns`] for a whole contact.
pub(crate) const WHOLE: &str = "talk_ms, wrap_up_ms, transfers, id, id";

/// Contacts that a report counts alike, apart from their times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sum {
    pub kind: Kind,
    /// The earliest and the latest.
    pub began: [Timestamp; 2],
    pub ended: [Timestamp; 2],
    pub talk: Millis,
    pub wrap_up: Millis,
    pub transfers: u64,
    /// One for each contact, because a report chooses the acceptable wait.
    pub waits: Vec<Millis>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Kind {
    pub queue: QueueName,
    pub account: AccountId,
    pub stage: Stage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Stage {
    Ticket,
    Open { has_left_ai: bool },
    Ended(Ending),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Ending {
    pub direction: Direction,
    pub exit: Exit,
    /// The exit by which it counts towards rates.
    pub counted: Exit,
    pub has_asked: bool,
    /// In a report on one agent: whether they ended the wait, and whether they had the contact last.
    pub has_wait: bool,
    pub has_rest: bool,
    pub is_handled: bool,
    pub call: Option<Call>,
    /// Its place in [`AUTOMATIONS`].
    automation: usize,
    /// Whether the customer said that it is solved, or ended a chat with an AI agent.
    pub is_confirmed: bool,
    pub answers: [Option<Word>; 3],
    pub again_after: Option<Millis>,
    pub disposition: ReasonName,
}

/// See [`WAS_ANSWERED`] and [`BEGAN_ANSWERED`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Call {
    pub was_answered: bool,
    pub began_answered: bool,
}

const AUTOMATIONS: [Automation; 4] = [Automation::None, Automation::Contained, Automation::HandedOver, Automation::Unserved];

/// What [`Sum::read`] reads. `part` has the talk time, wrap-up time and transfers, and columns that are null unless the wait and the
/// rest count. `answered` is when the wait ended. The triggers on `contact` must name every column that is read.
pub(crate) fn columns(part: &str, answered: &str) -> String {
    format!(
        "id, began_ms, ticket_due_ms, ended_ms, outcome, requested_ms, {answered}, queue, automation, returned_ms,
         solved, satisfied, recommends, disposition, reason, direction, is_call, is_waiting,
         {WAS_ANSWERED}, {BEGAN_ANSWERED}, account, {part}, closed_by_timer, by_ai, by_human"
    )
}

/// The shortest of the limits for repeats and resolution that a duration is within. Durations with the same one are judged alike.
pub(crate) fn judged_as(duration: Millis) -> Option<Millis> {
    [DAY, WEEK].into_iter().find(|limit| duration <= *limit)
}

impl Ending {
    pub(crate) fn automation(&self) -> Automation {
        AUTOMATIONS.get(self.automation).copied().unwrap_or(Automation::None)
    }

    fn read(row: &dyn Row, ended: Timestamp, is_handled: bool) -> Option<Self> {
        let exit = exit_of(row.text(4), row.int(14))?;
        let direction = direction_of(row.text(15));
        let answers = answers_of(row, 10);
        let automation = automation_of(row.text(8));
        let is_dialled = (direction == Direction::Outbound && row.int(16) > 0) || matches!(exit, Exit::NotConnected(_));
        Some(Self {
            direction,
            exit,
            counted: counted_exit(exit, row.optional(6).is_some() && row.int(17) == 0),
            has_asked: row.optional(5).is_some(),
            has_wait: row.optional(24).is_some(),
            has_rest: row.optional(25).is_some(),
            is_handled,
            call: is_dialled.then(|| Call { was_answered: row.int(18) > 0, began_answered: row.int(19) > 0 }),
            automation: AUTOMATIONS.iter().position(|one| *one == automation).unwrap_or(0),
            is_confirmed: answers[0].map_or(exit == Exit::Served && row.int(26) == 0 && row.int(27) > 0, |word| word.value() == 1),
            answers,
            again_after: row.time(9).map(|at| at.since(ended)),
            disposition: ReasonName(row.int(13)),
        })
    }
}

impl Sum {
    /// One contact, unless no report counts it. An AI agent's time is no handle time.
    pub(crate) fn read(row: &dyn Row, hours: &OpeningHours, is_for_ai: bool) -> Option<Self> {
        let queue = QueueName(row.int(7));
        let ended = row.time(3);
        let has_rest = row.optional(25).is_some();
        let [talk, wrap_up] = [21, 22].map(|column| Millis(if is_for_ai { 0 } else { row.int(column) }));
        let stage = if row.optional(2).is_some() {
            has_rest.then_some(Stage::Ticket)?
        } else if let Some(ended) = ended {
            Stage::Ended(Ending::read(row, ended, talk.0 + wrap_up.0 > 0)?)
        } else {
            let is_inbound = direction_of(row.text(15)) == Direction::Inbound;
            let is_scheduled = is_inbound && !queue.is_none() && row.optional(5).or(row.optional(6)).is_none();
            let has_left_ai = is_inbound && row.int(27) > 0 && row.int(28) + row.int(17) > 0;
            (has_rest && !is_scheduled).then_some(Stage::Open { has_left_ai })?
        };
        let waited = row.time(5).zip(ended).map(|(asked, ended)| asked..row.time(6).unwrap_or(ended));
        Some(Self {
            kind: Kind { queue, account: AccountId(row.int(20) as u32), stage },
            began: [Timestamp(row.int(1)); 2],
            ended: [ended.unwrap_or_default(); 2],
            talk,
            wrap_up,
            transfers: row.int(23),
            waits: vec![hours.measure(queue, &waited)[1]],
        })
    }

    /// Forgets what tells kinds apart and changes no count.
    pub(crate) fn coarsen(&mut self) {
        if let Stage::Ended(ending) = &mut self.kind.stage {
            ending.again_after = ending.again_after.and_then(judged_as);
        }
    }

    /// Adds contacts of the same kind.
    pub(crate) fn add(&mut self, other: Self) {
        let around = |[first, last]: [Timestamp; 2], other: [Timestamp; 2]| [first.min(other[0]), last.max(other[1])];
        self.began = around(self.began, other.began);
        self.ended = around(self.ended, other.ended);
        self.talk.0 += other.talk.0;
        self.wrap_up.0 += other.wrap_up.0;
        self.transfers += other.transfers;
        self.waits.extend(other.waits);
    }
}
