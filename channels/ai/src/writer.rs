//! [`Writer`]: a language model that writes an answer from the sources that it is given.

use crate::answering::Finding;
use crate::grounding::doubt;
use crate::mind::{Fault, Line, Question, Speaker};
use std::sync::Arc;
use tidegate_answers::Excerpt;
use tidegate_answers::dialogue::{Found, Mode};
use tidegate_answers::text::is_han;
use tidegate_model_client::assist::{Line as Spoken, Source};
use tidegate_model_client::client::{Client, NoAnswer};
use tidegate_model_client::written::Outward;
use tidegate_model_client::{Composed, Outcome, Request, compose};

/// Citations below one answer.
const CITATIONS_MAX: usize = 3;

/// A language model that writes answers from sources.
#[derive(Clone)]
pub struct Writer {
    /// The model.
    pub client: Arc<Client>,
    /// What may reach a customer.
    pub outward: Outward,
    /// The mode of its answers, where their sources are not stricter.
    pub least: Mode,
    /// The team's tone and instructions; may be empty.
    pub guidance: Arc<str>,
}

/// One source of a prompt.
pub(crate) struct Evidence {
    pub(crate) title: String,
    pub(crate) found: Found,
    pub(crate) excerpt: Option<Excerpt>,
}

/// The node writes the citations, so a model chooses no link.
pub(crate) fn with_citations(text: &str, cited: &[Excerpt]) -> String {
    let mut lines = vec![text.to_owned()];
    for citation in cited.iter().map(|excerpt| excerpt.citation(text.contains(is_han))) {
        if lines.len() <= CITATIONS_MAX && !lines.contains(&citation) {
            lines.push(citation);
        }
    }
    lines.join("\n\n")
}

pub(crate) fn spoken(line: &Line) -> Spoken<'_> {
    match line.by {
        Speaker::Customer => Spoken::Customer(&line.text),
        Speaker::Agent => Spoken::House(&line.text),
    }
}

impl Writer {
    /// An answer or [`Finding::HandOver`], and its tokens. None if the sources do not answer the question.
    pub(crate) async fn write(&self, evidence: &[Evidence], question: &Question) -> Result<(Option<Finding>, u32), Fault> {
        // Without sources the model can only ask for a person, and that takes words.
        if evidence.is_empty() && !question.text.contains(char::is_alphabetic) {
            return Ok((None, 0));
        }
        let sources: Vec<_> = evidence.iter().map(|one| Source { id: "", title: &one.title, text: &one.found.text }).collect();
        let lines: Vec<_> = question.before.iter().map(spoken).chain([Spoken::Customer(&question.text)]).collect();
        let request = Request { sources: &sources, lines: &lines, outward: &self.outward, guidance: &self.guidance };
        let composed = compose(&self.client, request).await.map_err(|error| match error {
            NoAnswer::Busy { again } => Fault::Busy(again),
            NoAnswer::Late => Fault::Slow,
            error => Fault::Failed(error.to_string()),
        })?;
        let finding = match composed.value {
            Outcome::Answer(answer) => self.finding(&answer, evidence),
            Outcome::HandOver => Some(Finding::HandOver),
            Outcome::NoAnswer | Outcome::Discarded(_) => None,
        };
        Ok((finding, u32::try_from(composed.usage.total).unwrap_or(u32::MAX)))
    }

    fn finding(&self, answer: &Composed, evidence: &[Evidence]) -> Option<Finding> {
        let used: Vec<_> = answer.sources.iter().map(|place| &evidence[*place]).collect();
        let cited: Vec<_> = used.iter().filter_map(|one| one.excerpt.clone()).collect();
        let mut mode = used.iter().map(|one| one.found.mode).fold(self.least, Mode::max);
        let texts: Vec<_> = used.iter().flat_map(|one| [one.title.as_str(), one.found.text.as_str()]).collect();
        if mode == Mode::Alone
            && let Some(reason) = doubt(&answer.parts, &texts)
        {
            tracing::warn!(%reason, "a language model's answer is held as a draft");
            mode = Mode::Assisted;
        }
        // An entry names the answer before a document does, so that the mode of its intent applies.
        let named = used.iter().min_by_key(|one| one.excerpt.is_some())?.found.clone();
        Some(Finding::Written(Found { text: with_citations(answer.text.draft(), &cited), mode, ..named }, cited))
    }
}

#[cfg(test)]
mod tests;
