//! A customer's talk with the AI agent. It acts by itself, so each turn waits until it has done what the manual promises.

use super::failure::Checked;
use super::setup::QUESTIONS;
use super::site::AI_QUEUE;
use super::tenant::Tenant;
use super::wait::wait_for;
use serde_json::Value;

#[derive(Clone, Copy)]
pub(crate) enum Turn {
    /// With its place in the FAQ.
    Question(usize),
    AskForPerson,
    Solved,
}

impl Turn {
    /// What the customer says next. They begin with a question, and ask none twice.
    pub(crate) fn next(tenant: &Tenant, conversation: Option<&str>, choice: u32) -> Self {
        let open = tenant.ledger.open().find(|contact| Some(&*contact.conversation) == conversation);
        match (open.filter(|contact| contact.queue == AI_QUEUE).map_or(0, |contact| contact.ai_answers), choice % 3) {
            (0, _) => Self::Question(0),
            (1, 2) => Self::Question(1),
            (_, 1) => Self::Solved,
            _ => Self::AskForPerson,
        }
    }

    /// Only a customer who says no more than that it is solved ends the contact.
    pub(crate) fn text(self, word: &str) -> String {
        match self {
            Self::Question(place) => format!("{} {word}", QUESTIONS[place]),
            Self::AskForPerson => format!("I want to talk to a person. {word}"),
            Self::Solved => "That solved it, thanks".to_owned(),
        }
    }

    /// Waits for the AI agent, and records what it did. It does nothing in a contact that people have.
    pub(crate) fn complete(self, tenant: &mut Tenant, conversation: &str, word: &str) -> Checked {
        let Some(id) = tenant.ledger.open_in(conversation) else { return Ok(()) };
        let is_with_ai = || tenant.open_contacts().map(|rows| rows.get(&id).is_some_and(|row| row["queue"] == AI_QUEUE));
        match self {
            Self::Question(_) if !is_with_ai()? => return Ok(()),
            Self::Question(place) => wait_for("the AI agent's answer", || {
                let items = tenant.transcript(conversation)?;
                Ok(items.split_once(word).filter(|(_, later)| later.contains(&tenant.setup.answer(place))).map(drop))
            })?,
            _ => wait_for("the AI agent to let go", || Ok((!is_with_ai()?).then_some(())))?,
        }
        let (now_ms, contact) = (tenant.site.now_ms(), tenant.ledger.contact(id));
        match self {
            Self::Question(_) => {
                (contact.ai_answers, contact.replies, contact.is_owed) = (contact.ai_answers + 1, contact.replies + 1, false);
            }
            // What an AI agent said before it gave up is no answer.
            Self::AskForPerson => (contact.transfers, contact.replies) = (contact.transfers + 1, 0),
            Self::Solved => contact.end("served", now_ms),
        }
        Ok(())
    }
}

/// It signs in by itself after a start.
pub(crate) fn await_ready(tenant: &Tenant) -> Checked {
    wait_for("the AI agent", || {
        let seat = tenant.admin("GET", &format!("seats/{}", tenant.setup.ai_seat), Value::Null)?;
        Ok((seat["presence"] == "ready" && seat["linked"] == true).then_some(()))
    })
}
