//! [`Comparison`]: asks past messages of two set-ups of an AI agent, for the command line and the API.
//!
//! It holds only the code that looks answers up, so it can neither call a tool nor send a message.

mod actions;
mod cases;
mod job;
mod setup;

pub use cases::{Case, CaseReader};
pub use job::start;
pub use setup::Setup;

use std::collections::BTreeSet;
use tidegate_router::http::workplace::ai_replay::{ReplayAnswer, ReplayChange, ReplayOutcome, ReplayRow, ReplayTotals};

/// A comparison ends after so many failures without an answer from the same side's models between them.
const FAILURES_MAX: u32 = 5;

/// Two set-ups, and what came of the messages so far.
pub struct Comparison {
    before: Setup,
    after: Setup,
    totals: ReplayTotals,
}

impl Comparison {
    /// Nothing is learnt or sent yet.
    ///
    /// # Errors
    /// The hosts that would get the messages, unless `may_send`.
    pub fn new(before: Setup, after: Setup, may_send: bool) -> Result<Self, String> {
        let hosts: BTreeSet<_> = before.hosts().chain(after.hosts()).collect();
        if !may_send && !hosts.is_empty() {
            return Err(format!("the messages would be sent to {}", Vec::from_iter(hosts).join(", ")));
        }
        Ok(Self { before, after, totals: ReplayTotals::default() })
    }

    /// Learns and embeds the FAQs of both.
    ///
    /// # Errors
    /// Which side failed, and why.
    pub async fn prepare(&mut self) -> Result<(), String> {
        self.before.prepare().await.map_err(|cause| format!("the present set-up failed: {cause}"))?;
        self.after.prepare().await.map_err(|cause| format!("the changed set-up failed: {cause}"))
    }

    /// Asks both, after [`Self::prepare`], and counts the result.
    ///
    /// # Errors
    /// A model has failed too often to go on.
    pub async fn compare(&mut self, case: &Case) -> Result<ReplayRow, String> {
        if self.before.failures.max(self.after.failures) >= FAILURES_MAX {
            return Err(format!("stopped after {FAILURES_MAX} failed requests in a row"));
        }
        let (before, after) = (self.before.ask(case).await, self.after.ask(case).await);
        let change = match change_of(&before, &after) {
            ReplayChange::Reworded if self.before.sources != self.after.sources => ReplayChange::Changed,
            change => change,
        };
        let totals = &mut self.totals;
        totals.messages += 1;
        totals.tokens_before += u64::from(before.tokens);
        totals.tokens_after += u64::from(after.tokens);
        match change {
            ReplayChange::Gained => totals.gained += 1,
            ReplayChange::Lost => totals.lost += 1,
            ReplayChange::Changed => totals.changed += 1,
            ReplayChange::Reworded => totals.reworded += 1,
            ReplayChange::Choices => totals.choices += 1,
            ReplayChange::Failed => totals.failed += 1,
            ReplayChange::Same => totals.same += 1,
        }
        Ok(ReplayRow { question: case.question.text.clone(), change, before, after })
    }

    /// The counts so far.
    pub const fn totals(&self) -> ReplayTotals {
        self.totals
    }
}

/// A text file in whichever encoding it was saved.
///
/// # Errors
/// Why it is not text.
pub fn decode_text(bytes: &[u8]) -> Result<String, String> {
    super::documents::decode(bytes, None)
}

/// In their order. A lone 一 is usually part of a word.
fn numbers(answer: &ReplayAnswer) -> Vec<&str> {
    let is_part = |letter: char| letter.is_numeric() || ".,零一二两三四五六七八九十百千万亿半".contains(letter);
    let parts = answer.text.as_deref().unwrap_or_default().split(|letter| !is_part(letter));
    parts.map(|part| part.trim_matches(['.', ','])).filter(|part| !matches!(*part, "" | "一")).collect()
}

fn change_of(before: &ReplayAnswer, after: &ReplayAnswer) -> ReplayChange {
    use ReplayOutcome::{Answer, Choices, Failed, Nothing};
    match (before.outcome, after.outcome) {
        (Failed, _) | (_, Failed) => ReplayChange::Failed,
        (Answer, other) if other != Answer => ReplayChange::Lost,
        (other, Answer) if other != Answer => ReplayChange::Gained,
        (Choices | Nothing, Choices | Nothing) if BTreeSet::from_iter(&before.choices) != BTreeSet::from_iter(&after.choices) => {
            ReplayChange::Choices
        }
        (one, other) if one != other || before.tool != after.tool || before.form != after.form => ReplayChange::Changed,
        // The intent chooses the queue of a hand-over.
        (one, _) if one != Answer && before.intent != after.intent => ReplayChange::Changed,
        _ if before.text == after.text => ReplayChange::Same,
        _ if numbers(before) != numbers(after) => ReplayChange::Changed,
        _ if before.by_model && after.by_model && before.source == after.source => ReplayChange::Reworded,
        _ => ReplayChange::Changed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_no_loss_and_a_renamed_entry_is_no_change() {
        let of = |outcome, text: &str| ReplayAnswer { outcome, text: Some(text.into()), ..ReplayAnswer::default() };
        let (free, nothing) = (of(ReplayOutcome::Answer, "Free"), ReplayAnswer::default());
        let written = |text| ReplayAnswer { by_model: true, ..of(ReplayOutcome::Answer, text) };
        assert_eq!(change_of(&free, &of(ReplayOutcome::Failed, "")), ReplayChange::Failed);
        assert_eq!(change_of(&free, &of(ReplayOutcome::Draft, "Free")), ReplayChange::Lost);
        assert_eq!(change_of(&nothing, &free), ReplayChange::Gained);
        assert_eq!(change_of(&free, &ReplayAnswer { source: Some("fee".into()), ..free.clone() }), ReplayChange::Same);
        assert_eq!(change_of(&free, &ReplayAnswer { tool: Some("fee".into()), ..free.clone() }), ReplayChange::Changed);
        assert_eq!(change_of(&written("Free"), &written("No charge")), ReplayChange::Reworded);
        for (before, after) in [("From 30", "From 40"), ("1.5 kg", "5.1 kg"), ("七天", "十天")] {
            assert_eq!(change_of(&written(before), &written(after)), ReplayChange::Changed);
        }
        let choices = ReplayAnswer { outcome: ReplayOutcome::Choices, choices: vec!["Fee?".into()], ..nothing.clone() };
        assert_eq!(change_of(&nothing, &choices), ReplayChange::Choices);
    }
}
