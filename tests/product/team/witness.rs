//! The [`Witness`] knows no rule of the product, only what people saw.
//!
//! Whoever wrote, or was promised something, has received an answer, or is in a list, or was closed by a person. A success in the
//! report has a delivered answer behind it. Each text is one word that occurs nowhere else, so a screen shows what it is about.

use super::office::Office;
use crate::product::failure::Checked;
use crate::product::site::{ADMIN, list, words};
use std::collections::{BTreeMap, BTreeSet};

/// Why a word must stay in somebody's sight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Debt {
    /// The customer wrote it, and has had no answer.
    Question,
    /// An agent wrote it, and neither side has ended the conversation.
    OpenReply,
    /// The same, and the agent has put the conversation off until a time.
    Promise,
    /// It is the note of a ticket that nobody has ended.
    Ticket,
}

#[derive(Default)]
pub(super) struct Witness {
    debts: BTreeMap<String, Debt>,
    /// Whom each word is from, for or about.
    customers: BTreeMap<String, u32>,
    delivered: BTreeSet<String>,
    losses: Vec<String>,
}

impl Witness {
    pub(super) fn note(&mut self, word: &str, customer: u32, debt: Debt) {
        self.customers.insert(word.to_owned(), customer);
        self.debts.insert(word.to_owned(), debt);
    }

    pub(super) fn customer_on(&self, screen: &str) -> Option<u32> {
        words(screen).find_map(|word| self.customers.get(word).copied())
    }

    /// An agent's reply to what was on their screen was acknowledged.
    pub(super) fn replied(&mut self, office: &Office, screen: &str, word: &str, was_refused: bool) -> Checked {
        let Some(customer) = self.customer_on(screen) else { return Ok(()) };
        if office.has_reached(customer, word)? {
            self.debts.retain(|earlier, debt| *debt == Debt::Ticket || !screen.contains(earlier));
            self.delivered.insert(word.to_owned());
            self.note(word, customer, Debt::OpenReply);
        } else if !was_refused {
            self.losses.push(format!("the reply {word} did not reach customer {customer}"));
        }
        Ok(())
    }

    /// A person has ended what was on their screen.
    pub(super) fn closed(&mut self, screen: &str) {
        self.debts.retain(|word, _| !screen.contains(word));
    }

    /// An agent has put off what was on their screen until a time, or has it before them again.
    pub(super) fn set_promised(&mut self, screen: &str, is_promised: bool) {
        for (_, debt) in self.debts.iter_mut().filter(|(word, _)| screen.contains(*word)) {
            if matches!(debt, Debt::OpenReply | Debt::Promise) {
                *debt = if is_promised { Debt::Promise } else { Debt::OpenReply };
            }
        }
    }

    pub(super) fn check_lists(&mut self, office: &Office) -> Checked {
        let shown = office.listed(1, "all")?.iter().map(|row| office.screen(row)).collect::<Checked<String>>()?;
        for (word, debt) in self.debts.extract_if(.., |word, _| !shown.contains(word)) {
            self.losses.push(format!("{debt:?} {word} of customer {} is in no list", self.customers[&word]));
        }
        Ok(())
    }

    pub(super) fn check_report(&mut self, office: &Office) -> Checked {
        let report =
            office.site.get_current(ADMIN, "/v1/tenants/1/reports/contacts?from=2035-01-01T00:00:00Z&to=2035-02-01T00:00:00Z")?;
        for row in list(&report["rows"]).iter().filter(|row| row["outcome"] == "served" || row["outcome"] == "customer_left") {
            if !words(&office.screen(row)?).any(|word| self.delivered.contains(word)) {
                self.losses.push(format!("no answer was delivered for {row}"));
            }
        }
        Ok(())
    }

    pub(super) fn take_losses(&mut self) -> Vec<String> {
        std::mem::take(&mut self.losses)
    }
}
