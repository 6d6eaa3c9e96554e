//! A customer who leaves during or after a form: the answers are summarised, and priority answers become a follow-up task.

use super::replies::{EXPLAINED, Services};
use serde_json::{Map, Value, json};
use tidegate_answers::form::{Context, Ending, Event, State, Step as FormStep};
use tidegate_core::tenant::{ConversationView, ended_contact};
use tidegate_model::annotation::Annotation;
use tidegate_model::call::CallEvent;
use tidegate_model::input::{ContactRequest, FirstOwner, Inbound, InboundAct};
use tidegate_model::output::{Item, Outcome};
use tidegate_model::port::{Ingress, PortError, TranscriptItem};
use tidegate_model::record::Exit;
use tidegate_model::task::{PreferredAgents, Task, TaskAction};
use tidegate_model::{ClassName, ContactId, ConversationId, EventId, QueueName, SeatId, TenantId};
use tidegate_router::behaviour::{Step, StepError};
use tidegate_router::node::TaskData;

const PAGE_ITEMS: u32 = 256;

/// What a contact's form has gathered that no person has taken over.
#[derive(Default)]
struct Gathered {
    running: Option<State>,
    /// The annotation with the newest summary.
    ending: Option<Value>,
    queue: Option<QueueName>,
    class: Option<ClassName>,
    is_danger: bool,
}

impl Gathered {
    fn read(&mut self, is_ai: impl Fn(SeatId) -> bool, item: &TranscriptItem) {
        match item.item {
            Item::Began { .. } => *self = Self::default(),
            Item::Assigned { seat } if !is_ai(seat) => *self = Self::default(),
            Item::Annotated { kind: Annotation::Form } => {
                let body: Value = serde_json::from_slice(&item.body).unwrap_or_default();
                if let Some(progress) = body.get("progress") {
                    self.running = serde_json::from_value(progress["form"].clone()).ok();
                    self.queue = progress["route"]["queue"].as_str().map(QueueName::of);
                    self.class = progress["route"]["class"].as_str().map(ClassName::of);
                } else if body.get("ending").is_some() && body.get("left").is_none() {
                    self.is_danger |= body["ending"] == Ending::Danger.name() || body["ending"] == Ending::SelfHarm.name();
                    self.ending = Some(body);
                }
            }
            _ => {}
        }
    }
}

/// The contact that has ended.
struct Left {
    tenant: TenantId,
    view: ConversationView,
    contact: ContactId,
    caller: Option<String>,
}

/// A contact ends with the step's item.
pub(super) async fn on_ended(services: &Services, step: &mut Step, exit: Exit) -> Result<(), StepError> {
    let tenant = step.tenant();
    let conversation = step.conversation();
    let forms = services.forms.of(tenant);
    if !matches!(exit, Exit::CustomerLeft | Exit::AbandonedWaiting | Exit::Missed) || forms.iter().next().is_none() {
        return Ok(());
    }
    let asked = services
        .node
        .query(tenant, move |machine| Some((machine.conversation(conversation)?, ended_contact(machine, conversation))));
    let Some((view, ended)) = asked.await? else { return Ok(()) };
    let mut left = Left { tenant, view, contact: ContactId::NONE, caller: None };
    let mut gathered = Gathered::default();
    let mut last_queue = QueueName::NONE;
    let mut after = 0;
    loop {
        let page = services.transcript(tenant, conversation, after, PAGE_ITEMS).await?;
        let Some(last) = page.last().filter(|item| item.n > after) else { break };
        after = last.n;
        for item in &page {
            let is_over = item.n >= step.cursor();
            match item.item {
                // An old log may have the summary without this behaviour's progress.
                Item::Annotated { kind: Annotation::Form } if is_over && is_summary_of(item, &left.contact.0.to_string()) => {
                    return Ok(());
                }
                _ if is_over => continue,
                Item::Began { contact } => left.contact = contact,
                Item::Queued { queue } => last_queue = queue,
                Item::Call { event: CallEvent::Started, .. } => {
                    left.caller = Some(String::from_utf8_lossy(&item.body).into_owned())
                }
                _ => {}
            }
            gathered.read(|seat| services.names.is_ai(tenant, seat), item);
        }
    }
    if let Some(mut state) = gathered.running.take().filter(|_| !gathered.is_danger) {
        let context = Context { now_ms: step.at().0, is_spoken: false, has_files: false };
        let outcome = match forms.resume(&mut state, Event::Silence, context) {
            FormStep::End(outcome) => outcome,
            _ => state.unfinished(Ending::Silence, ""),
        };
        gathered.queue = outcome.queue.as_deref().map(QueueName::of);
        gathered.class = outcome.rule.and(outcome.class.as_deref()).map(ClassName::of);
        let body = json!({ "form": state.form(), "ending": outcome.ending, "summary": outcome.summary, "left": left.contact.0.to_string() });
        step.submit(left.event(1), InboundAct::Annotate { kind: Annotation::Form, body: body.to_string().as_bytes() })?;
        gathered.ending = Some(body);
    } else if exit == Exit::AbandonedWaiting && (gathered.is_danger || gathered.class.is_some()) {
        // The contact may have been raised while it waited. Its class is forgotten once the customer has come back.
        gathered.queue = Some(last_queue);
        gathered.class = ended.map(|ended| ended.class).or(gathered.class).or(Some(ClassName::NONE));
    }
    if let Some((class, ending)) = gathered.class.zip(gathered.ending) {
        let request = ContactRequest { queue: gathered.queue.unwrap_or(last_queue), class, ..ContactRequest::default() };
        follow_up(services, &left, request, &ending).await?;
    }
    Ok(())
}

fn is_summary_of(item: &TranscriptItem, contact: &str) -> bool {
    serde_json::from_slice::<Value>(&item.body).is_ok_and(|body| body["left"] == contact)
}

/// The task has a conversation of its own, so the customer can come back meanwhile. It is not part of the step, and may be repeated.
async fn follow_up(services: &Services, left: &Left, request: ContactRequest, ending: &Value) -> Result<(), PortError> {
    let items = services.transcript(left.tenant, left.task(), 0, PAGE_ITEMS).await?;
    if items.is_empty() {
        let reference = format!("form-follow-up-{}", left.contact.0);
        let mut attributes = Map::new();
        attributes.insert("form".to_owned(), ending["form"].clone());
        attributes.insert("conversation".to_owned(), json!(format!("{:032x}", left.view.conversation.0)));
        attributes.extend(left.caller.as_ref().map(|caller| ("call".to_owned(), json!(caller))));
        let body = TaskData::body(Some(&reference), &attributes);
        let create = TaskAction::Create { with: FirstOwner::Queue, request, preferred: PreferredAgents::default() };
        let mut task = Task::new(create, 0).with_data(TaskData::hash(&reference), body.as_bytes());
        task.lacks_recipient = true;
        left.give_task(services, 2, InboundAct::Task(task)).await?;
    }
    if !items.iter().any(|item| matches!(item.item, Item::Annotated { kind: Annotation::Form })) {
        // `left` keeps the task's own end from being followed up.
        let body = json!({ "form": ending["form"], "ending": ending["ending"], "summary": ending["summary"], "left": left.contact.0.to_string() });
        left.give_task(services, 3, InboundAct::Annotate { kind: Annotation::Form, body: body.to_string().as_bytes() }).await?;
    }
    Ok(())
}

impl Left {
    /// The same on every node.
    fn task(&self) -> ConversationId {
        ConversationId(self.view.conversation.0 ^ EXPLAINED ^ (u128::from(self.contact.0) << 8))
    }

    fn event(&self, number: u128) -> EventId {
        EventId(self.task().0 ^ number)
    }

    async fn give_task(&self, services: &Services, number: u128, act: InboundAct<'_>) -> Result<(), PortError> {
        let ConversationView { account, customer, .. } = self.view;
        let inbound = Inbound { account, conversation: self.task(), event: self.event(number), customer, known_n: 0, act };
        if let Outcome::Refused(refusal) = services.node.accept(self.tenant, inbound).await? {
            tracing::warn!(tenant = self.tenant.0, ?refusal, "the follow-up of an abandoned form was refused");
        }
        Ok(())
    }
}
