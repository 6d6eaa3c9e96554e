//! Help for people: drafts from their tenant's AI agents, alerts, and a record of what they made of the drafts.

use super::minds::Current;
use super::verdicts::Verdicts;
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_ai::mind::{BEFORE_MAX, Line, Question, Speaker};
use tidegate_ai::{Answering, Audience, Finding, Modes};
use tidegate_answers::dialogue::{Found, LABELS, Mode};
use tidegate_answers::signals::{Mood, Signals};
use tidegate_channels::desk::{Assistant, Draft, Hint, Judged, Said};
use tidegate_channels::{Markup, render_markdown};
use tidegate_model::TenantId;
use tidegate_model::port::BoxFuture;

/// How long a draft may take beside an alert, and without one.
const ALERT_WITHIN: Duration = Duration::from_millis(300);
const DRAFT_WITHIN: Duration = Duration::from_secs(20);
/// How a citation begins. The desk takes a draft's last paragraphs that begin so for citations.
pub(super) const CITATION_LEADS: [&str; 2] = ["Source: ", "来源："];

/// What answers for an AI agent, and what it may answer.
pub(super) struct Helper {
    /// None for the documents of a tenant without AI agents.
    pub(super) name: Option<String>,
    pub(super) mind: Current,
    pub(super) modes: Modes,
}

/// The desks' assistant.
pub(super) struct DeskAssistant {
    pub(super) beside: Arc<Beside>,
    pub(super) verdicts: Arc<Verdicts>,
}

/// What answers for each tenant.
#[derive(Default)]
pub(super) struct Beside {
    /// All AI agents of a tenant, in the order of the configuration.
    tenants: RwLock<BTreeMap<TenantId, Arc<[Helper]>>>,
}

impl Beside {
    pub(super) fn helpers(&self, tenant: TenantId) -> Option<Arc<[Helper]>> {
        self.tenants.read().get(&tenant).cloned()
    }

    pub(super) fn set(&self, tenant: TenantId, helpers: Vec<Helper>) {
        if helpers.is_empty() {
            self.tenants.write().remove(&tenant);
            return;
        }
        self.tenants.write().insert(tenant, helpers.into());
    }
}

impl Assistant for DeskAssistant {
    fn hint(&self, tenant: TenantId, question: &str, before: Vec<Said>) -> BoxFuture<Option<Hint>> {
        let Some(minds) = self.beside.helpers(tenant) else { return Box::pin(std::future::ready(None)) };
        let signals = Signals::of(question);
        let mood = match signals.mood {
            Mood::Angry => Some("angry"),
            Mood::Unhappy => Some("unhappy"),
            _ => None,
        };
        let alert = signals.topics.iter().next().map(|topic| topic.name()).or(mood).map(str::to_owned);
        let before = lines(before);
        let question = Question { text: question.to_owned(), before: before[before.len().saturating_sub(BEFORE_MAX)..].to_vec() };
        Box::pin(async move {
            // An alert is for now: it waits for no model.
            let within = if alert.is_some() { ALERT_WITHIN } else { DRAFT_WITHIN };
            // Without an answer the agent writes one, as ever.
            let found = tokio::time::timeout(within, drafted(&minds, question)).await.ok().flatten();
            Some(Hint { draft: found.map(|found| Draft { text: found.text, source: found.source }), alert })
        })
    }

    fn summary(&self, tenant: TenantId, said: Vec<Said>) -> BoxFuture<Option<String>> {
        let Some(minds) = self.beside.helpers(tenant) else { return Box::pin(std::future::ready(None)) };
        Box::pin(async move {
            let summed = async {
                for Helper { mind, .. } in &*minds {
                    if let Some(summary) = mind.summary(lines(said.clone())).await {
                        return Some(summary);
                    }
                }
                None
            };
            tokio::time::timeout(DRAFT_WITHIN, summed).await.ok().flatten()
        })
    }

    fn judged(&self, judged: Judged) {
        self.verdicts.record(judged);
    }
}

/// What one of them is sure of, or else the first answer that one finds, or else a passage; what is people's alone is drafted by nobody.
async fn drafted(minds: &[Helper], question: Question) -> Option<Found> {
    let may = |found: &Found, modes: &Modes| modes.of(found) != Mode::Person;
    for Helper { mind, modes, .. } in minds {
        if let Some(found) = mind.faqs().await.and_then(|faqs| faqs.find(&question.text)) {
            return may(&found, modes).then(|| Found { text: plain(&found.text, 0), ..found });
        }
    }
    let mut passage = None;
    for Helper { mind, modes, .. } in minds {
        let answer = mind.answer(question.clone(), Audience::Agent).await.unwrap_or_default();
        let is_passage = matches!(answer.finding, Finding::Passage(..));
        let citations = if let Finding::Written(_, cited) = &answer.finding { cited.len() } else { 0 };
        match answer.into_found().filter(|found| may(found, modes)) {
            Some(found) if !is_passage => return Some(Found { text: plain(&found.text, citations), ..found }),
            found => passage = passage.or(found),
        }
    }
    passage
}

/// A draft without Markdown, which is not rendered in a person's message. Its citations stay as they are.
fn plain(text: &str, citations_max: usize) -> String {
    let is_citation = |part: &&str| CITATION_LEADS.iter().any(|lead| part.starts_with(*lead));
    let cited_bytes: usize = text.rsplit("\n\n").take(citations_max).take_while(is_citation).map(|part| part.len() + 2).sum();
    let (body, citations) = text.split_at(text.len().saturating_sub(cited_bytes));
    let mut plain = render_markdown(body, Markup::Plain);
    // An answer's own line about a source names no document.
    for lead in CITATION_LEADS {
        plain = plain.replace(&format!("\n\n{lead}"), &format!("\n{lead}"));
    }
    plain + citations
}

/// What was said, without the label that customers read.
fn lines(said: Vec<Said>) -> Vec<Line> {
    let line = |Said { by_customer, text }| {
        let text = LABELS.iter().find_map(|label| text.strip_prefix(label)).map_or(text.clone(), str::to_owned);
        Line { by: if by_customer { Speaker::Customer } else { Speaker::Agent }, text }
    };
    said.into_iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::plain;

    #[test]
    fn a_draft_loses_its_markdown_and_keeps_its_citations() {
        assert_eq!(plain("## Reset\nHold **power**.\n\nSource: *A*", 1), "Reset\nHold power.\n\nSource: *A*");
        assert_eq!(plain("Rest.\n\nSource: our nurses", 0), "Rest.\nSource: our nurses");
    }
}
