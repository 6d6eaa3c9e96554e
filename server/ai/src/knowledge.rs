//! Serves the API's routes that try a question and search documents.

use super::beside::{Beside, CITATION_LEADS};
use futures_util::future::BoxFuture;
use tidegate_ai::mind::Question;
use tidegate_ai::{Answer, Answerer, Answering, Audience, Finding, InternalExcerpt, Matching};
use tidegate_answers::dialogue::{Found, Mode};
use tidegate_answers::faq::Action;
use tidegate_answers::{Document, Excerpt};
use tidegate_http::Problem;
use tidegate_model::{Millis, TenantId};
use tidegate_router::http::workplace::knowledge::{
    KnowledgeAnswer, KnowledgePassage, KnowledgeQuestion, KnowledgeSearch, KnowledgeService,
};
use tidegate_services::unknown;

/// Less than the API gives a request.
const ANSWER_WITHIN: std::time::Duration = std::time::Duration::from_secs(25);

impl KnowledgeService for Beside {
    fn ask(&self, tenant: TenantId, asked: KnowledgeQuestion) -> BoxFuture<'_, Result<KnowledgeAnswer, Problem>> {
        Box::pin(async move {
            let helpers = self.helpers(tenant).unwrap_or_default();
            let Some(helper) = helpers.iter().find(|helper| asked.ai.is_none() || helper.name == asked.ai) else {
                let Some(name) = &asked.ai else { return Ok(shown(Answer::default(), |found| found.mode)) };
                let names: Vec<_> = helpers.iter().filter_map(|helper| helper.name.as_deref()).collect();
                return Err(Problem::of("unknown-resource", unknown(name, &names)).at("/ai"));
            };
            let learning = || Problem::of("busy", "the AI agent is still learning its FAQs").after(Millis(1_000));
            let answerer = helper.mind.answerer().await.ok_or_else(learning)?;
            let audience = if asked.is_for_agent { Audience::Agent } else { Audience::Customer };
            let answer = answerer.answer(Question { text: asked.text, before: Vec::new() }, audience);
            let (answer, error) = match tokio::time::timeout(ANSWER_WITHIN, answer).await {
                Ok(Ok(answer)) => (answer, None),
                Ok(Err(fault)) => (Answer::default(), Some(fault.to_string())),
                Err(_) => (Answer::default(), Some(format!("no answer within {} s", ANSWER_WITHIN.as_secs()))),
            };
            Ok(KnowledgeAnswer { error, ..shown(answer, |found| helper.modes.of(found)) })
        })
    }

    fn search(&self, tenant: TenantId, text: String) -> BoxFuture<'_, KnowledgeSearch> {
        Box::pin(async move {
            let helpers = self.helpers(tenant).unwrap_or_default();
            let best = helpers.iter().min_by_key(|helper| !helper.mind.has_embeddings());
            let Some(helper) = best.filter(|helper| helper.mind.library().passages() > 0) else {
                return KnowledgeSearch::default();
            };
            // The desk looks up a draft's citations before it uses the draft.
            if let Some(citation) = CITATION_LEADS.iter().find_map(|lead| text.strip_prefix(*lead)) {
                let library = helper.mind.library();
                let passage = library.public_documents().iter().find_map(|document| cited(document, citation));
                return KnowledgeSearch { has_documents: true, passages: passage.into_iter().collect() };
            }
            let answerer =
                helper.mind.answerer().await.unwrap_or_else(|| Answerer { library: helper.mind.library(), ..Answerer::default() });
            let (public, internal) = answerer.search(&text).await;
            KnowledgeSearch { has_documents: true, passages: passages(&public, &internal) }
        })
    }
}

fn shown(answer: Answer, mode_of: impl Fn(&Found) -> Mode) -> KnowledgeAnswer {
    let mut shown = KnowledgeAnswer::default();
    let (outcome, found, cited) = match answer.finding {
        Finding::Entry(entry) => {
            match entry.action {
                Some(Action::Tool(name)) => shown.tool = Some(name),
                Some(Action::Form(name)) => shown.form = Some(name),
                None => {}
            }
            ("entry", Some(entry.found), Vec::new())
        }
        Finding::Written(found, cited) => ("model", Some(found), cited),
        Finding::Passage(found, cited) => ("passage", Some(found), vec![cited]),
        Finding::Choices(choices) => {
            shown.choices = choices.into_iter().map(|choice| choice.title).collect();
            ("choices", None, Vec::new())
        }
        Finding::HandOver | Finding::Denied | Finding::Nothing => ("none", None, Vec::new()),
    };
    let mode = found.as_ref().map(|found| match mode_of(found) {
        Mode::Alone => "alone",
        Mode::Assisted => "assisted",
        Mode::Person => "person",
    });
    let matching = match answer.matching {
        Matching::Words => "words",
        Matching::Embeddings => "embeddings",
        Matching::Fallback => "fallback",
    };
    (shown.text, shown.source) = found.map_or((None, None), |found| (Some(found.text), found.source));
    (shown.similarity, shown.lead) = answer.similarity.unzip();
    KnowledgeAnswer { outcome, mode, matching, passages: passages(&cited, &answer.internal), ..shown }
}

/// The document's first passage, if the citation has its title and its address.
fn cited(document: &Document, citation: &str) -> Option<KnowledgePassage> {
    let rest = citation.strip_prefix(document.title.as_str())?;
    let page = document.url.as_deref().map_or(Some(rest), |url| Some(rest.split_once(url)?.0))?.trim();
    let is_cited = page.is_empty() || page.starts_with(", page ") || page.starts_with("，第 ");
    document.passages.first().filter(|_| is_cited).map(|passage| KnowledgePassage {
        document: document.name.clone(),
        title: document.title.clone(),
        internal: document.is_internal,
        heading: passage.heading.clone(),
        page: passage.page,
        link: document.url.clone(),
        text: passage.text.clone(),
    })
}

fn passages(public: &[Excerpt], internal: &[InternalExcerpt]) -> Vec<KnowledgePassage> {
    let shown = |excerpt: &Excerpt| KnowledgePassage {
        document: excerpt.document().name.clone(),
        title: excerpt.document().title.clone(),
        internal: excerpt.document().is_internal,
        heading: excerpt.passage().heading.clone(),
        page: excerpt.passage().page,
        link: excerpt.link(),
        text: excerpt.passage().text.clone(),
    };
    internal.iter().map(InternalExcerpt::for_staff).chain(public).map(shown).collect()
}
