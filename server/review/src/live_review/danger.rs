//! A form's danger phrases still count while its customer waits for a person, when no AI agent reads the conversation.

use super::{EXPLAINED, Ear, OLD, PAUSE};
use serde::Deserialize;
use serde_json::json;
use tidegate_ai::explain::{Has, LOOK_BACK};
use tidegate_ai::internal::essence;
use tidegate_answers::dialogue::LABELS;
use tidegate_answers::internal::form::{Context, Ending, Form, Outcome, Step};
use tidegate_core::tenant::ConversationView;
use tidegate_model::annotation::Annotation;
use tidegate_model::input::InboundAct;
use tidegate_model::output::{About, Item};
use tidegate_model::port::TranscriptItem;
use tidegate_model::task::{Task, TaskAction};
use tidegate_model::{ClassName, ConversationId, QueueName, Timestamp};

/// How many pauses a hand-over that is under way may take.
const HAND_OVER_PAUSES: u32 = 5;
/// What a provider's channel puts before a quoted message.
const QUOTE: &str = "\n[引用 quote] ";

/// The annotation with which a form ended.
#[derive(Deserialize)]
struct Ended {
    form: String,
    ending: Ending,
}

/// What a form makes of a dangerous message.
struct Alarm<'a> {
    form: &'a Form,
    outcome: Outcome,
    is_chinese: bool,
}

/// Raises the contact and advises the customer if message `n` reports danger. Returns whether it did.
pub(super) async fn on_message(ear: &Ear, conversation: ConversationId, n: u32, at: Timestamp, text: &str) -> bool {
    let forms = ear.forms.of(ear.tenant);
    // Every form knows the built-in topics.
    if forms.alarmed_by(text).is_none() && forms.iter().next().and_then(|form| alarm(form, text, at)).is_none() {
        return false;
    }
    let Some(view) = waiting(ear, conversation, at).await else { return false };
    let items = ear.transcript(conversation, n.saturating_sub(LOOK_BACK + 1), 2 * LOOK_BACK).await;
    let (mut own, mut last_ending) = (None, None);
    for item in &items {
        match (item.item, ended(item)) {
            (Item::Began { .. }, _) if item.n > n => return false,
            (Item::FromSeat { seat }, _) if item.n > n && !ear.names.is_ai(ear.tenant, seat) => return false,
            (Item::Began { .. }, _) => (own, last_ending) = (None, None),
            (Item::Assigned { .. }, _) => last_ending = None,
            (_, Some(Ended { ending: Ending::Danger | Ending::SelfHarm, .. })) if item.n > n => return false,
            (_, Some(Ended { form, ending })) => (own, last_ending) = (forms.get(&form), Some(ending)),
            _ => {}
        }
    }
    let Some(own) = own else { return false };
    // A reply may quote the form's own question about danger.
    let text = text.split_once(QUOTE).map_or(text, |(words, _)| words);
    let is_mail = items.iter().any(|item| item.n + 1 == n && matches!(item.item, Item::Mail { .. }));
    let text = if is_mail { essence(text) } else { text.to_owned() };
    let found = alarm(own, &text, at).or_else(|| alarm(forms.alarmed_by(&text)?, &text, at));
    let Some(Alarm { form, outcome, is_chinese }) = found.filter(|found| Some(found.outcome.ending) != last_ending) else {
        return false;
    };

    let id = (u128::from(at.0) << 64) ^ (u128::from(n) << 8) ^ EXPLAINED;
    raise(ear, &view, id, &outcome).await;
    let advice = format!("{}{}", LABELS[usize::from(is_chinese)], outcome.say);
    ear.note(&view, id, InboundAct::Explain { of: n, about: About::Answer, body: advice.as_bytes() }).await;
    // Last, because it marks the message as handled. It quotes nothing, so it cannot outlive an erasure.
    let [en, zh] = [false, true].map(|is_chinese| form.title().get(is_chinese));
    let summary =
        json!({ "en": format!("{en}: POSSIBLE DANGER reported while waiting"), "zh": format!("{zh}：排队期间报告可能有危险") });
    let body = json!({ "form": form.name(), "ending": outcome.ending, "summary": summary }).to_string();
    ear.note(&view, id ^ 3, InboundAct::Annotate { kind: Annotation::Form, body: body.as_bytes() }).await;
    true
}

fn alarm<'a>(form: &'a Form, text: &str, at: Timestamp) -> Option<Alarm<'a>> {
    let (state, step) = form.start(text, false, Context { now_ms: at.0, is_spoken: false, has_files: false });
    let Step::End(outcome) = step else { return None };
    let is_chinese = state.is_chinese();
    matches!(outcome.ending, Ending::Danger | Ending::SelfHarm).then_some(Alarm { form, outcome, is_chinese })
}

fn ended(item: &TranscriptItem) -> Option<Ended> {
    let Item::Annotated { kind: Annotation::Form } = item.item else { return None };
    serde_json::from_slice(&item.body).ok()
}

/// The conversation, if its contact waits. An AI agent that is already handing over reads no further message.
async fn waiting(ear: &Ear, conversation: ConversationId, at: Timestamp) -> Option<ConversationView> {
    for _ in 0..HAND_OVER_PAUSES {
        let (view, _) = ear.view(conversation).await.filter(|(_, now)| now.since(at) < OLD)?;
        if ear.has(&view)? != Has::Machine {
            return Some(view);
        }
        tokio::time::sleep(PAUSE).await;
    }
    None
}

/// The contact keeps the time that it has waited, and a class with a longer head start.
async fn raise(ear: &Ear, view: &ConversationView, id: u128, outcome: &Outcome) {
    let Some(contact) = view.contact else { return };
    let (queue, class) = (outcome.queue.as_deref().map(QueueName::of), outcome.class.as_deref().map(ClassName::of));
    let is_lower = ear.node.query(ear.tenant, move |machine| {
        let policy = machine.base_policy()?;
        let find = |name: ClassName| policy.classes.iter().find(|one| ClassName::of(&one.name) == name);
        Some(find(class?)?.head_start < find(contact.class)?.head_start)
    });
    let is_lower = matches!(is_lower.await, Ok(Some(true)));
    // Two commands, so that a full or closed queue does not cost the class.
    for (step, queue, class) in [(1_u128, None, class.filter(|_| !is_lower)), (2, queue, None)] {
        if queue.is_some() || class.is_some() {
            let update = TaskAction::Update { contact: contact.contact, queue, class, skills: None };
            ear.note(view, id ^ step, InboundAct::Task(Task::new(update, 0))).await;
        }
    }
}
