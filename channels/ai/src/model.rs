//! A language model that words answers where the FAQ is not sure, from the FAQ's nearest entries and nothing else.
//!
//! What the FAQ is sure of it answers itself: at once, offline, for nothing. For the rest the model gets the nearest entries as its sources, and an
//! answer that names none of them is none. An answer is as much people's as the strictest of its sources, and a draft for an agent unless
//! [`Worded::least`] says that the machine may speak alone. It refuses to know which model that is.

use crate::answerer::Answerer;
use crate::mind::{Faqs, Fault, Line, Mind, Question, Reply};
use crate::writer::Writer;
use std::sync::Arc;
use tidegate_answers::dialogue::{Found, Mode};
use tidegate_model::port::BoxFuture;
use tidegate_model_client::client::Client;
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

    fn answerer(&self) -> Answerer {
        let writer =
            Writer { client: Arc::clone(&self.client), outward: self.outward.clone(), least: self.least, guidance: Arc::default() };
        Answerer { faqs: Arc::clone(&self.faqs), writer: Some(writer), ..Answerer::default() }
    }
}

impl Mind for Worded {
    fn ask(&self, question: Question) -> BoxFuture<Result<Reply, Fault>> {
        self.answerer().ask(question)
    }

    fn timeout(&self) -> std::time::Duration {
        self.answerer().timeout()
    }

    fn sure(&self, text: &str) -> Option<Found> {
        self.faqs.find(text)
    }

    fn summary(&self, lines: Vec<Line>) -> BoxFuture<Option<String>> {
        self.answerer().summary(lines)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use tidegate_answers::answer::Answers;
    use tidegate_answers::faq::{Faq, Format};
    use tidegate_model_client::assist::SOURCES_MAX;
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
