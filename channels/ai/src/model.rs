//! A language model that words answers where the FAQ is not sure, from the FAQ's nearest entries and nothing else.
//!
//! What the FAQ is sure of it answers itself: at once, offline, for nothing. For the rest the model gets the nearest entries as its sources, and an
//! answer that names none of them is none. An answer is as much people's as the strictest of its sources, and a draft for an agent unless
//! [`Worded::least`] says that the machine may speak alone. It refuses to know which model that is.

use crate::mind::{Faqs, Fault, Line, Mind, Question, Reply, Speaker};
use std::sync::Arc;
use tidegate_answers::dialogue::{Found, Mode};
use tidegate_answers::faq::Entry;
use tidegate_model::port::BoxFuture;
use tidegate_model_client::assist::{Line as Spoken, SOURCES_MAX, Source, suggest, summary};
use tidegate_model_client::client::{Client, NoAnswer};
use tidegate_model_client::written::Outward;

/// See the module head.
pub struct Worded {
    /// What the house knows.
    pub faqs: Arc<Faqs>,
    /// Who words it.
    pub client: Arc<Client>,
    /// What may reach a customer.
    pub outward: Outward,
    /// The mode of an answer in the model's words, where its sources are not stricter.
    pub least: Mode,
}

impl Worded {
    /// A mind whose words a person reads first.
    pub fn new(faqs: Arc<Faqs>, client: Arc<Client>) -> Self {
        Self { faqs, client, outward: Outward::default(), least: Mode::Assisted }
    }
}

impl Mind for Worded {
    fn ask(&self, question: Question) -> BoxFuture<Result<Reply, Fault>> {
        let near: Vec<Entry> = self.faqs.near(&question.text, SOURCES_MAX).into_iter().cloned().collect();
        let found = self.faqs.find(&question.text);
        if found.is_some() || near.is_empty() {
            return Box::pin(std::future::ready(Ok(Reply { found, tokens: 0 })));
        }
        let (client, outward, least) = (Arc::clone(&self.client), self.outward.clone(), self.least);
        Box::pin(async move { worded(&client, &outward, least, &near, &question).await })
    }

    /// A little longer than the client's own limit, so that the client's error is the one reported.
    fn timeout(&self) -> std::time::Duration {
        self.client.timeout() + std::time::Duration::from_secs(5)
    }

    fn sure(&self, text: &str) -> Option<Found> {
        self.faqs.find(text)
    }

    fn summary(&self, lines: Vec<Line>) -> BoxFuture<Option<String>> {
        let client = Arc::clone(&self.client);
        Box::pin(async move {
            let summed = summary(&client, &lines.iter().map(spoken).collect::<Vec<_>>()).await;
            summed.ok()?.value.ok().map(|written| written.draft().to_owned())
        })
    }
}

fn spoken(line: &Line) -> Spoken<'_> {
    match line.by {
        Speaker::Customer => Spoken::Customer(&line.text),
        Speaker::Agent => Spoken::House(&line.text),
    }
}

async fn worded(client: &Client, outward: &Outward, least: Mode, near: &[Entry], question: &Question) -> Result<Reply, Fault> {
    // Entries of two FAQs may have one name: the model's answer comes back with their places.
    let places: Vec<String> = (0..near.len()).map(|place| place.to_string()).collect();
    let sources = places.iter().zip(near).map(|(id, entry)| {
        let title = entry.questions.first().map_or("", String::as_str);
        Source { id, title, text: &entry.answer }
    });
    let sources: Vec<Source<'_>> = sources.collect();
    let lines: Vec<Spoken<'_>> = question.before.iter().map(spoken).chain([Spoken::Customer(&question.text)]).collect();
    let drafted = suggest(client, &sources, &lines, outward).await.map_err(|error| match error {
        NoAnswer::Busy { again } => Fault::Busy(again),
        NoAnswer::Late => Fault::Slow,
        error => Fault::Failed(error.to_string()),
    })?;
    let found = drafted.value.map(|draft| {
        let used: Vec<&Entry> = draft.sources.iter().filter_map(|place| near.get(place.parse::<usize>().ok()?)).collect();
        let mode = used.iter().map(|entry| Found::of(entry).mode).fold(least, Mode::max);
        let first = used.first().map(|entry| Found::of(entry));
        let (source, intent) = first.map_or((None, None), |first| (first.source, first.intent));
        Found { text: draft.text.draft().to_owned(), source, intent, mode }
    });
    Ok(Reply { found, tokens: u32::try_from(drafted.usage.total).unwrap_or(u32::MAX) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use tidegate_answers::answer::Answers;
    use tidegate_answers::faq::{Faq, Format};
    use tidegate_model_client::client::{Provider, Setup};
    use tidegate_model_client::standin::{Play, Standin};

    const FAQ: &str = r#"
[[entry]]
id = "refund-time"
intent = "refund"
questions = ["How long does a refund take?", "Where is my refund?", "When do I get my money back?"]
answer = "Seven days."
[[entry]]
id = "complaint"
person = true
questions = ["I want to complain about a refund", "Where can I complain?", "This is a complaint"]
answer = "A colleague sees to it."
"#;

    fn mind(standin: &Standin) -> Worded {
        let (faq, _) = Faq::read(FAQ.as_bytes(), Format::Toml).expect("a FAQ");
        let setup = Setup::new(vec![Provider::new("standin", &standin.address(), "any")]);
        Worded::new(Arc::new(Faqs::new([Answers::new(faq)])), Arc::new(Client::in_memory(setup, standin).expect("a client")))
    }

    fn question(text: &str) -> Question {
        Question { text: text.to_owned(), before: Vec::new() }
    }

    /// A question that shares a word with both entries, and is neither's.
    const UNSURE: &str =
        "my sister wants to complain, she paid for the shoes by card, does the refund go to her bank or would it be mine";

    /// The number by which the model knows an entry, in marks.
    fn mark(mind: &Worded, id: &str) -> String {
        let near = mind.faqs.near(UNSURE, SOURCES_MAX);
        format!("[{}]", 1 + near.iter().position(|entry| entry.id == id).expect("near"))
    }

    #[tokio::test(start_paused = true)]
    async fn the_model_is_asked_where_the_faq_is_not_sure() {
        let standin = Standin::in_memory();
        let mind = mind(&standin);
        let sure = mind.ask(question("How long does a refund take?")).await.expect("an answer");
        assert_eq!(sure.found.map(|found| found.text), Some("Seven days.".to_owned()));
        assert_eq!(mind.ask(question("0")).await, Ok(Reply::default()));
        assert_eq!(standin.seen().len(), 0, "neither costs a question");

        let (refund, complaint) = (mark(&mind, "refund-time"), mark(&mind, "complaint"));
        standin.play([Play::saying(&format!("It goes back within seven days {refund}."), Duration::ZERO)]);
        let found = mind.ask(question(UNSURE)).await.expect("an answer").found.expect("a draft");
        assert_eq!((found.text.as_str(), found.mode), ("It goes back within seven days.", Mode::Assisted));
        assert_eq!((found.source.as_deref(), found.intent.as_deref()), (Some("refund-time"), Some("refund")));
        // Whatever also stands on a source that is people's is theirs.
        standin.play([Play::saying(&format!("Seven days {refund}, or complain {complaint}."), Duration::ZERO)]);
        assert_eq!(mind.ask(question(UNSURE)).await.expect("an answer").found.expect("a draft").mode, Mode::Person);
        standin.play([Play::saying("I think so.", Duration::ZERO)]);
        assert_eq!(mind.ask(question(UNSURE)).await.expect("an answer").found, None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_fault_says_when_to_come_again() {
        let standin = Standin::in_memory();
        let mind = mind(&standin);
        standin.play([Play::Error { status: 429, pause: Some(("retry-after", "90".to_owned())) }]);
        assert!(matches!(mind.ask(question(UNSURE)).await, Err(Fault::Busy(pause)) if pause > Duration::from_secs(80)));
        let mind = self::mind(&standin);
        standin.play((0..3).map(|_| Play::Error { status: 500, pause: None }));
        assert_eq!(mind.ask(question(UNSURE)).await, Err(Fault::Failed("the provider failed with code 500".to_owned())));
    }
}
