//! Help beside a conversation: drafts that the agent sends, changes or dismisses, and alerts.
//!
//! An [`Assistant`] is asked about the newest message that nobody has answered, once a message. What the agent made of a draft is told to it as a
//! [`Judged`], which names messages by their numbers: what was said stays in the log, under its keys. Nothing here is logged or promised, and no
//! decision reads it. It refuses to know who drafts.

use crate::names::NameTable;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_model::{ConversationId, SeatId, TenantId};

pub use crate::assistant::{Assistant, Draft, Hint, Judged, Said, Verdict};

#[derive(Debug)]
struct Open {
    n: u32,
    question: String,
    asked: bool,
    draft: Option<Draft>,
}

/// The newest unanswered messages of a desk's conversations.
#[derive(Debug, Default)]
pub(crate) struct Hints {
    open: BTreeMap<ConversationId, Open>,
    /// The newest lines of each contact.
    said: BTreeMap<ConversationId, VecDeque<Said>>,
    /// Contacts that the agent wraps up, and that nobody has summed up.
    ended: BTreeSet<ConversationId>,
}

/// Lines that are kept of a contact, and letters of each.
const LINES_MAX: usize = 40;
const LINE_CHARS_MAX: usize = 400;

impl Hints {
    /// An item went to the desk: a customer's message opens a question, an agent's answer closes it. An AI agent's does not.
    pub(crate) fn item(&mut self, tenant: TenantId, conversation: ConversationId, item: &TranscriptItem, names: &NameTable) {
        match item.item {
            Item::Began { .. } => drop(self.said.remove(&conversation)),
            Item::FromCustomer | Item::FromSeat { .. } if !item.is_erased() => {
                let text = String::from_utf8_lossy(&item.body).chars().take(LINE_CHARS_MAX).collect();
                let said = self.said.entry(conversation).or_default();
                said.push_back(Said { by_customer: item.item == Item::FromCustomer, text });
                if said.len() > LINES_MAX {
                    said.pop_front();
                }
            }
            _ => {}
        }
        match item.item {
            Item::FromCustomer => {
                let question = String::from_utf8_lossy(&item.body).into_owned();
                self.open.insert(conversation, Open { n: item.n, question, asked: false, draft: None });
            }
            Item::FromSeat { seat } if names.was_ai(tenant, seat, item.at) => {}
            Item::FromSeat { .. } | Item::FileFromSeat { .. } | Item::Began { .. } | Item::Ended { .. } => {
                self.forget(conversation)
            }
            _ => {}
        }
    }

    pub(crate) fn forget(&mut self, conversation: ConversationId) {
        self.open.remove(&conversation);
    }

    /// The agent wraps a contact up.
    pub(crate) fn ended(&mut self, conversation: ConversationId) {
        self.ended.insert(conversation);
    }

    /// Only these conversations are the desk's.
    pub(crate) fn keep(&mut self, served: impl Fn(&ConversationId) -> bool) {
        self.said.retain(|conversation, _| served(conversation));
        self.ended.retain(served);
    }

    /// A contact to sum up, once: one in which the customer said something.
    pub(crate) fn next_summary(&mut self) -> Option<(ConversationId, Vec<Said>)> {
        while let Some(conversation) = self.ended.pop_first() {
            let said: Vec<Said> = self.said.get(&conversation).into_iter().flatten().cloned().collect();
            if said.iter().any(|said| said.by_customer) {
                return Some((conversation, said));
            }
        }
        None
    }

    /// A question to ask about, once, with what was said before it.
    pub(crate) fn next(&mut self) -> Option<(ConversationId, u32, String, Vec<Said>)> {
        let (conversation, open) = self.open.iter_mut().find(|(_, open)| !open.asked)?;
        open.asked = true;
        let said = self.said.get(conversation);
        let before = said.into_iter().flat_map(|said| said.iter().take(said.len().saturating_sub(1))).cloned().collect();
        Some((*conversation, open.n, open.question.clone(), before))
    }

    /// What came of it; whether the message is still the newest.
    pub(crate) fn told(&mut self, conversation: ConversationId, n: u32, draft: Option<&Draft>) -> bool {
        let open = self.open.get_mut(&conversation).filter(|open| open.n == n);
        open.map(|open| open.draft = draft.cloned()).is_some()
    }

    /// The agent's judgement, where there is a draft to judge.
    pub(crate) fn judge(
        &self,
        (tenant, seat): (TenantId, SeatId),
        conversation: ConversationId,
        n: u32,
        sent: Option<&str>,
    ) -> Option<Judged> {
        let open = self.open.get(&conversation).filter(|open| open.n == n)?;
        let draft = open.draft.clone()?;
        let verdict = match sent {
            Some(text) if text.trim() == draft.text.trim() => Verdict::Sent,
            Some(_) => Verdict::Changed,
            None => Verdict::Dismissed,
        };
        Some(Judged { tenant, seat, conversation, n, draft, verdict, sent: None })
    }
}
