//! A form's danger phrases still count while its customer waits for a person, when no AI agent reads the conversation.

use super::replies::{Services, answer_id};
use super::submit;
use serde::Deserialize;
use serde_json::json;
use std::time::Duration;
use tidegate_ai::essence;
use tidegate_ai::explain::{Has, LOOK_BACK};
use tidegate_answers::dialogue::LABELS;
use tidegate_answers::form::{Context, Ending, Form, Outcome, Step as FormStep};
use tidegate_core::tenant::ConversationView;
use tidegate_model::annotation::Annotation;
use tidegate_model::input::InboundAct;
use tidegate_model::output::{About, Item};
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::task::{Task, TaskAction};
use tidegate_model::{ClassName, QueueName, Timestamp};
use tidegate_router::behaviour::{Step, StepError};

/// How many pauses a hand-over that is under way may take.
const HAND_OVER_PAUSES: u32 = 5;
const PAUSE: Duration = Duration::from_millis(200);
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

/// Raises the contact and advises the customer if the step's message reports danger. Returns whether it did.
pub(super) async fn on_message(services: &Services, step: &mut Step, text: &str) -> Result<bool, StepError> {
    let tenant = step.tenant();
    let n = step.cursor();
    let at = step.at();
    let forms = services.forms.of(tenant);
    // Every form knows the built-in topics.
    if forms.alarmed_by(text).is_none() && forms.iter().next().and_then(|form| alarm(form, text, at)).is_none() {
        return Ok(false);
    }
    let Some(view) = waiting(services, step).await? else { return Ok(false) };
    let items = services.transcript(tenant, step.conversation(), n.saturating_sub(LOOK_BACK + 1), 2 * LOOK_BACK).await?;
    let (mut own, mut last_ending) = (None, None);
    for item in &items {
        match (item.item, ended(item)) {
            (Item::Began { .. }, _) if item.n > n => return Ok(false),
            (Item::FromSeat { seat }, _) if item.n > n && !services.names.is_ai(tenant, seat) => return Ok(false),
            (Item::Began { .. }, _) => (own, last_ending) = (None, None),
            (Item::Assigned { .. }, _) => last_ending = None,
            (_, Some(Ended { ending: Ending::Danger | Ending::SelfHarm, .. })) if item.n > n => return Ok(false),
            (_, Some(Ended { form, ending })) => (own, last_ending) = (forms.get(&form), Some(ending)),
            _ => {}
        }
    }
    let Some(own) = own else { return Ok(false) };
    // A reply may quote the form's own question about danger.
    let text = text.split_once(QUOTE).map_or(text, |(words, _)| words);
    let is_mail = items.iter().any(|item| item.n + 1 == n && matches!(item.item, Item::Mail { .. }));
    let text = if is_mail { essence(text) } else { text.to_owned() };
    let found = alarm(own, &text, at).or_else(|| alarm(forms.alarmed_by(&text)?, &text, at));
    let Some(Alarm { form, outcome, is_chinese }) = found.filter(|found| Some(found.outcome.ending) != last_ending) else {
        return Ok(false);
    };

    let id = answer_id(step);
    raise(services, step, &view, &outcome).await?;
    let advice = format!("{}{}", LABELS[usize::from(is_chinese)], outcome.say);
    submit(step, id, InboundAct::Explain { of: n, about: About::Answer, body: advice.as_bytes() })?;
    // It quotes nothing, so it cannot outlive an erasure.
    let [en, zh] = [false, true].map(|is_chinese| form.title().get(is_chinese));
    let summary =
        json!({ "en": format!("{en}: POSSIBLE DANGER reported while waiting"), "zh": format!("{zh}：排队期间报告可能有危险") });
    let body = json!({ "form": form.name(), "ending": outcome.ending, "summary": summary }).to_string();
    submit(step, id ^ 3, InboundAct::Annotate { kind: Annotation::Form, body: body.as_bytes() })?;
    Ok(true)
}

fn alarm<'a>(form: &'a Form, text: &str, at: Timestamp) -> Option<Alarm<'a>> {
    let (state, step) = form.start(text, false, Context { now_ms: at.0, is_spoken: false, has_files: false });
    let FormStep::End(outcome) = step else { return None };
    let is_chinese = state.is_chinese();
    matches!(outcome.ending, Ending::Danger | Ending::SelfHarm).then_some(Alarm { form, outcome, is_chinese })
}

fn ended(item: &TranscriptItem) -> Option<Ended> {
    let Item::Annotated { kind: Annotation::Form } = item.item else { return None };
    serde_json::from_slice(&item.body).ok()
}

/// The conversation, if its contact waits. An AI agent that is already handing over reads no further message.
async fn waiting(services: &Services, step: &Step) -> Result<Option<ConversationView>, PortError> {
    for _ in 0..HAND_OVER_PAUSES {
        let Some(view) = services.view(step).await? else { break };
        match services.has(step.tenant(), &view) {
            Some(Has::Machine) => tokio::time::sleep(PAUSE).await,
            has => return Ok(has.map(|_| view)),
        }
    }
    Ok(None)
}

/// The contact keeps the time that it has waited, and a class with a longer head start.
async fn raise(services: &Services, step: &mut Step, view: &ConversationView, outcome: &Outcome) -> Result<(), StepError> {
    let Some(contact) = view.contact else { return Ok(()) };
    let (queue, class) = (outcome.queue.as_deref().map(QueueName::of), outcome.class.as_deref().map(ClassName::of));
    let is_lower = services.node.query(step.tenant(), move |machine| {
        let policy = machine.policy()?;
        let find = |name: ClassName| policy.classes.iter().find(|one| ClassName::of(&one.name) == name);
        Some(find(class?)?.head_start < find(contact.class)?.head_start)
    });
    let is_lower = is_lower.await? == Some(true);
    // Two inputs, so that a full or closed queue does not cost the class.
    for (number, queue, class) in [(1_u128, None, class.filter(|_| !is_lower)), (2, queue, None)] {
        if queue.is_some() || class.is_some() {
            let update = TaskAction::Update { contact: contact.contact, queue, class, skills: None };
            submit(step, answer_id(step) ^ number, InboundAct::Task(Task::new(update, 0)))?;
        }
    }
    Ok(())
}
