//! Questions that AI agents could not answer, found in the history by the reply that says so, and grouped by likeness.

use super::FaqEntry;
use crate::http::history::{time, with_range, zone};
use crate::http::op::{Declare, Op, get};
use crate::http::request::Asked;
use crate::http::shape;
use axum::Json;
use axum::extract::Path;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_history::{Found, Search};
use tidegate_http::Problem;
use tidegate_model::output::{HandOver, Item};
use tidegate_model::port::TranscriptItem;
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

/// Contacts that are read, for each language.
const CONTACTS_MAX: usize = 500;
const EXAMPLES_MAX: usize = 5;
const GROUPS_MAX: usize = 100;
/// So much of a question is kept, which also fits into a FAQ entry.
const QUESTION_CHARS_MAX: usize = 128;

/// Questions without an answer, most frequent first.
#[derive(Serialize, ToSchema)]
struct UnansweredList {
    groups: Vec<QuestionGroup>,
}

/// Questions that are alike.
#[derive(Serialize, ToSchema)]
struct QuestionGroup {
    count: u32,
    /// Up to five of them.
    questions: Vec<String>,
    /// The newest contact with one, as a decimal string.
    contact: String,
    /// When it was asked there, in milliseconds since the Unix epoch.
    last_ms: u64,
}

/// By time, contact and item, a question.
type Questions = BTreeMap<(u64, u64, u32), String>;

pub(super) fn operation() -> Op {
    with_range(get("/v1/tenants/{tenant}/unanswered", list))
        .audited("history.unanswered")
        .named("library", "listUnanswered", "List questions that AI agents could not answer")
        .lists("groups")
        .says("It reads the newest 500 such ended contacts in each language, and leaves out questions of added FAQ entries.")
        .needs(Permission::ReadTranscripts)
        .query("zone", shape::any_text(), "An IANA time zone. The default is `UTC`.")
        .answers::<UnansweredList>(200, "Up to 100 groups.")
        .problems(&["bad-parameter", "history-unavailable"])
}

async fn list(Path(tenant): Path<String>, asked: Asked) -> Result<Json<UnansweredList>, Problem> {
    let (tenant, query) = asked.read_at(&tenant, &["from", "to", "from_ms", "to_ms", "zone"])?;
    let (mut wanted, zone, workplace) = (Search::default(), zone(&query)?, asked.api.workplace()?);
    (wanted.from, wanted.to, wanted.with_items, wanted.max) =
        (time(&query, "from", &zone)?, time(&query, "to", &zone)?, true, CONTACTS_MAX);
    let answered: BTreeSet<_> =
        workplace.documents.list::<FaqEntry>(tenant).into_iter().flat_map(|entry| entry.questions).collect();
    let replies = workplace.no_answer;
    let read = asked.api.read_history(tenant, move |history| {
        history.catch_up();
        let mut questions = Questions::new();
        for reply in replies {
            wanted.text = Some((*reply).to_owned());
            history.search(tenant, &wanted)?.0.iter().for_each(|found| collect(found, replies, &mut questions));
        }
        questions.retain(|_, question| !answered.contains(question));
        Ok(UnansweredList { groups: grouped(questions) })
    });
    read.await.map(Json)
}

/// The customer's last message before each reply that has no answer, and before a handoff for that reason.
fn collect(found: &Found, replies: &[&str], questions: &mut Questions) {
    let mut last: Option<&TranscriptItem> = None;
    // The list of the last reply's choices. Picking "None of these" asks no question.
    let mut choices = String::new();
    for item in &found.items {
        let text = String::from_utf8_lossy(&item.body);
        let is_miss = match item.item {
            Item::FromCustomer => {
                last = Some(item).filter(|item| !item.is_erased() && !choices.contains(&text.trim().to_lowercase()));
                false
            }
            Item::FromSeat { .. } => {
                let rest = replies.iter().find_map(|reply| text.split_once(*reply)).map(|(_, rest)| rest);
                choices = rest.unwrap_or_default().to_lowercase();
                rest.is_some()
            }
            other => other == Item::HandedOver { why: HandOver::Misses },
        };
        if let Some(question) = last.take_if(|_| is_miss) {
            let text = String::from_utf8_lossy(&question.body).split_whitespace().collect::<Vec<_>>().join(" ");
            questions.insert((question.at.0, found.contact.id.0, question.n), text.chars().take(QUESTION_CHARS_MAX).collect());
        }
    }
}

/// Pairs of neighbouring letters, which serve for English and Chinese alike.
fn pairs(text: &str) -> BTreeSet<(char, char)> {
    let letters: Vec<char> = text.to_lowercase().chars().filter(|letter| letter.is_alphanumeric()).collect();
    std::iter::once(' ').chain(letters.iter().copied()).zip(letters.iter().copied()).collect()
}

/// A question joins the first group whose newest question shares half of their pairs.
fn grouped(questions: Questions) -> Vec<QuestionGroup> {
    let mut groups: Vec<(BTreeSet<_>, QuestionGroup)> = Vec::new();
    for ((last_ms, contact, _), question) in questions.into_iter().rev() {
        let own = pairs(&question);
        match groups.iter_mut().find(|(first, _)| 4 * first.intersection(&own).count() >= first.len() + own.len()) {
            _ if own.is_empty() => {}
            Some((_, group)) => {
                group.count += 1;
                if group.questions.len() < EXAMPLES_MAX && !group.questions.contains(&question) {
                    group.questions.push(question);
                }
            }
            None => {
                groups.push((own, QuestionGroup { count: 1, questions: vec![question], contact: contact.to_string(), last_ms }))
            }
        }
    }
    groups.sort_by_key(|(_, group)| std::cmp::Reverse(group.count));
    groups.into_iter().take(GROUPS_MAX).map(|(_, group)| group).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn like_questions_form_one_group() {
        let asked = [
            "可以开发票吗",
            "Do you gift wrap?",
            "??",
            "能开发票吗？",
            "Where is your office?",
            "do you gift wrap it",
            "Do you gift wrap?",
        ];
        let groups = grouped((0..).zip(asked).map(|(at, text)| ((at, 1, 1), text.to_owned())).collect());
        let found: Vec<_> = groups.iter().map(|group| (group.count, group.questions.len(), group.last_ms)).collect();
        assert_eq!(found, [(3, 2, 6), (2, 2, 3), (1, 1, 4)]);
    }
}
