//! Conversations under review while they run: what a quality team's rules find wrong is an alert at the moment at which it cannot be made good.
//!
//! It reads transcripts as a review of the log does, by the same rules and in the same order, so both find the same ([`heard`] says what an item is to
//! them). What was found before stands in the transcript and is not told again. It refuses to know ports and clocks: whoever drives it brings
//! items and moments.

use crate::conversation_review::ConversationReview;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_answers::review::{Finding, Reviewer, Severity, Side};
use tidegate_model::output::{Gravity, Item};
use tidegate_model::port::TranscriptItem;
use tidegate_model::{ConversationId, ReasonName, Timestamp};

/// What an item is to a review.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Heard {
    /// Somebody wrote.
    Message(Side),
    /// A person has the contact.
    AgentCame,
    /// The contact ended.
    Ended,
}

/// What an item is to a review, if anything; `is_machine` says whether a seat is an AI agent's.
pub fn heard(item: &Item, is_machine: impl Fn(tidegate_model::SeatId) -> bool) -> Option<Heard> {
    match item {
        Item::FromCustomer => Some(Heard::Message(Side::Customer)),
        Item::FromSeat { seat } if !is_machine(*seat) => Some(Heard::Message(Side::Agent)),
        Item::FromSeat { .. } | Item::Explained { .. } => Some(Heard::Message(Side::Machine)),
        Item::Assigned { seat } if !is_machine(*seat) => Some(Heard::AgentCame),
        Item::Ended { .. } => Some(Heard::Ended),
        _ => None,
    }
}

/// A finding in a running conversation, as the log takes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Alert {
    /// The rule.
    pub rule: ReasonName,
    /// How bad that is.
    pub gravity: Gravity,
    /// Numbers of the messages that show it; 0 for none.
    pub shows: [u32; 2],
}

/// One conversation.
#[derive(Debug)]
struct Open {
    review: ConversationReview,
    due_ms: Option<u64>,
}

/// See the module head.
#[derive(Debug)]
pub struct Overseer {
    reviewer: Reviewer,
    open: BTreeMap<ConversationId, Open>,
    due: BTreeSet<(u64, ConversationId)>,
}

impl Overseer {
    /// One that has read nothing.
    pub fn new(reviewer: Reviewer) -> Self {
        Self { reviewer, open: BTreeMap::new(), due: BTreeSet::new() }
    }

    /// The newest item of a conversation that was read; 0 for none.
    pub fn read_up_to(&self, conversation: ConversationId) -> u32 {
        self.open.get(&conversation).map_or(0, |open| open.review.read_up_to())
    }

    /// Takes the next items of a conversation, all that there are. Gives what they show to be wrong and no item names yet.
    pub fn read(
        &mut self,
        conversation: ConversationId,
        items: &[TranscriptItem],
        is_machine: impl Fn(tidegate_model::SeatId) -> bool,
    ) -> Vec<(Timestamp, Alert)> {
        let open =
            self.open.entry(conversation).or_insert_with(|| Open { review: ConversationReview::new(&self.reviewer), due_ms: None });
        let mut found = Vec::new();
        for item in items {
            found.extend(open.review.read(&self.reviewer, item, &is_machine).into_iter().map(|alert| (item.at, alert)));
        }
        found.retain(|(_, alert)| open.review.is_new(alert));
        self.arm(conversation);
        found
    }

    /// Conversations in which something is overdue at a moment.
    pub fn due(&self, now: Timestamp) -> Vec<ConversationId> {
        self.due.iter().take_while(|(due_ms, _)| *due_ms <= now.0).map(|(_, conversation)| *conversation).collect()
    }

    /// What is overdue in a conversation of which everything up to this moment was read.
    pub fn tick(&mut self, conversation: ConversationId, now: Timestamp) -> Vec<Alert> {
        let Some(open) = self.open.get_mut(&conversation) else { return Vec::new() };
        let found = open.review.tick(&self.reviewer, now);
        self.arm(conversation);
        found
    }

    /// A conversation is over, and begins anew with the number 1.
    pub fn closed(&mut self, conversation: ConversationId) {
        if let Some(due_ms) = self.open.remove(&conversation).and_then(|open| open.due_ms) {
            self.due.remove(&(due_ms, conversation));
        }
    }

    fn arm(&mut self, conversation: ConversationId) {
        let Some(open) = self.open.get_mut(&conversation) else { return };
        let due_ms = open.review.next_deadline(&self.reviewer).map(|at| at.0);
        if let Some(before) = std::mem::replace(&mut open.due_ms, due_ms) {
            self.due.remove(&(before, conversation));
        }
        self.due.extend(due_ms.map(|due_ms| (due_ms, conversation)));
    }
}

pub(crate) fn alert(reviewer: &Reviewer, finding: &Finding) -> Alert {
    let gravity = match finding.severity {
        Severity::Notice => Gravity::Notice,
        Severity::Minor => Gravity::Minor,
        Severity::Major => Gravity::Major,
        Severity::Critical => Gravity::Critical,
    };
    let shown = |at: usize| finding.evidence.get(at).copied().unwrap_or_default();
    Alert { rule: ReasonName::of(&reviewer.rules()[finding.rule].name), gravity, shows: [shown(0), shown(1)] }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use std::sync::Arc;
    use tidegate_model::record::Exit;
    use tidegate_model::{ContactId, SeatId};

    const RULES: &str = "[[rule]]\nname = \"password\"\nseverity = \"critical\"\nforbid = { by = \"agent\", phrases = [\"your password\"] }\n\
        [[rule]]\nname = \"slow\"\nseverity = \"minor\"\nsilence = \"2min\"\nby = \"agent\"\n\
        [[rule]]\nname = \"greeting\"\nseverity = \"notice\"\nrequire = { by = \"agent\", phrases = [\"hello\"] }";
    const TALK: ConversationId = ConversationId(7);
    const AGENT: SeatId = SeatId(3);

    pub(crate) fn items(said: &[(u64, Item, &str)]) -> Vec<TranscriptItem> {
        let numbered = said.iter().zip(1..);
        let item = |((at_s, item, text), n): (&(u64, Item, &str), u32)| TranscriptItem {
            n,
            at: Timestamp(at_s * 1_000),
            item: *item,
            body: Arc::from(text.as_bytes()),
        };
        numbered.map(item).collect()
    }

    fn names(found: &[Alert]) -> Vec<(ReasonName, [u32; 2])> {
        found.iter().map(|alert| (alert.rule, alert.shows)).collect()
    }

    fn all(said: &[TranscriptItem]) -> Vec<Alert> {
        let mut overseer = Overseer::new(Reviewer::read(RULES).expect("rules"));
        overseer.read(TALK, said, |_| false).into_iter().map(|(_, alert)| alert).collect()
    }

    #[test]
    fn alerts_come_at_once_when_they_are_due_and_at_the_end_and_are_those_of_a_review() {
        let said = items(&[
            (0, Item::Began { contact: ContactId(1) }, ""),
            (1, Item::Assigned { seat: AGENT }, ""),
            (2, Item::FromCustomer, "my card is lost"),
            (200, Item::FromSeat { seat: AGENT }, "tell me your password"),
            (201, Item::Ended { exit: Exit::Served }, ""),
        ]);
        let (slow, password, greeting) = (ReasonName::of("slow"), ReasonName::of("password"), ReasonName::of("greeting"));
        let whole = all(&said);
        assert_eq!(names(&whole), [(slow, [3, 0]), (password, [4, 0]), (greeting, [4, 0])]);

        let mut live = Overseer::new(Reviewer::read(RULES).expect("rules"));
        assert_eq!(live.read(TALK, &said[..3], |_| false), []);
        assert_eq!((live.due(Timestamp(122_000)), live.due(Timestamp(122_001))), (vec![], vec![TALK]));
        let mut found = live.tick(TALK, Timestamp(122_001));
        assert_eq!(names(&found), [(slow, [3, 0])]);
        assert_eq!(live.due(Timestamp(u64::MAX)), []);
        for upto in [4, 5] {
            let next: Vec<TranscriptItem> = said[live.read_up_to(TALK) as usize..upto].to_vec();
            found.extend(live.read(TALK, &next, |_| false).into_iter().map(|(_, alert)| alert));
        }
        assert_eq!(found, whole);
    }

    #[test]
    fn what_the_transcript_names_is_not_told_again() {
        let flagged = Item::Flagged { rule: ReasonName::of("password"), gravity: Gravity::Critical, shows: [1, 0] };
        let said = items(&[(0, Item::FromSeat { seat: AGENT }, "hello, your password please"), (1, flagged, "")]);
        assert_eq!(all(&said), []);
        assert_eq!(all(&said[..1]).len(), 1);
    }
}
