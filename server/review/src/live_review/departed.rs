//! A customer who leaves during or after a form: the answers are summarised, and priority answers become a follow-up task.

use super::{EXPLAINED, Ear};
use serde_json::{Map, Value, json};
use tidegate_answers::internal::form::{Context, Ending, Event, State, Step};
use tidegate_model::annotation::Annotation;
use tidegate_model::call::CallEvent;
use tidegate_model::input::{ContactRequest, FirstOwner, Inbound, InboundAct};
use tidegate_model::internal::since;
use tidegate_model::output::Item;
use tidegate_model::port::{Ingress, TranscriptItem};
use tidegate_model::record::{ContactRecord, Exit};
use tidegate_model::task::{PreferredAgents, Task, TaskAction};
use tidegate_model::{ClassName, ConversationId, EventId, QueueName};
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
    fn read(&mut self, ear: &Ear, item: &TranscriptItem) {
        match item.item {
            Item::Began { .. } => *self = Self::default(),
            Item::Assigned { seat } if !ear.names.is_ai(ear.tenant, seat) => *self = Self::default(),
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

/// Each step checks the log first, so a new leader that hears the end again repeats nothing.
pub(super) async fn on_ended(ear: &Ear, record: ContactRecord) {
    let forms = ear.forms.of(ear.tenant);
    if !matches!(record.exit, Exit::CustomerLeft | Exit::AbandonedWaiting) || forms.iter().next().is_none() {
        return;
    }
    let contact = record.contact.0.to_string();
    let (mut gathered, mut caller, mut after, mut is_over) = (Gathered::default(), None, 0, false);
    loop {
        let page = ear.transcript(record.conversation, after, PAGE_ITEMS).await;
        let Some(last) = page.last().filter(|item| item.n > after) else { break };
        after = last.n;
        for item in &page {
            match item.item {
                Item::Annotated { kind: Annotation::Form } if is_over && is_summary_of(item, &contact) => return,
                _ if is_over => {}
                Item::Ended { .. } if item.at >= record.ended_at => is_over = true,
                Item::Call { event: CallEvent::Started, .. } => caller = Some(String::from_utf8_lossy(&item.body).into_owned()),
                _ => gathered.read(ear, item),
            }
        }
    }
    let mut summary = None;
    if let Some(mut state) = gathered.running.take().filter(|_| !gathered.is_danger) {
        let context = Context { now_ms: record.ended_at.0, is_spoken: false, has_files: false };
        let outcome = match forms.resume(&mut state, Event::Silence, context) {
            Step::End(outcome) => outcome,
            _ => state.unfinished(Ending::Silence, ""),
        };
        gathered.queue = outcome.queue.as_deref().map(QueueName::of);
        gathered.class = outcome.rule.and(outcome.class.as_deref()).map(ClassName::of);
        let body = json!({ "form": state.form(), "ending": outcome.ending, "summary": outcome.summary, "left": contact });
        summary = Some(body.to_string());
        gathered.ending = Some(body);
    } else if record.exit == Exit::AbandonedWaiting && (gathered.is_danger || gathered.class.is_some()) {
        // The contact may have been raised while it waited.
        (gathered.queue, gathered.class) = (Some(record.queue), Some(record.class));
    }
    if let Some((class, ending)) = gathered.class.zip(gathered.ending) {
        let request = ContactRequest { queue: gathered.queue.unwrap_or(record.queue), class, ..ContactRequest::default() };
        follow_up(ear, &record, request, &ending, caller).await;
    }
    // Last, because it marks the contact as handled.
    if let Some(body) = summary {
        let act = InboundAct::Annotate { kind: Annotation::Form, body: body.as_bytes() };
        ear.submit(Inbound { known_n: after, ..input(&record, record.conversation, 1, act) }).await;
    }
}

fn is_summary_of(item: &TranscriptItem, contact: &str) -> bool {
    serde_json::from_slice::<Value>(&item.body).is_ok_and(|body| body["left"] == contact)
}

/// The task has a conversation of its own, so the customer can come back meanwhile.
async fn follow_up(ear: &Ear, record: &ContactRecord, request: ContactRequest, ending: &Value, caller: Option<String>) {
    let conversation = ConversationId(task_id(record));
    let items = ear.transcript(conversation, 0, PAGE_ITEMS).await;
    if items.is_empty() {
        let reference = format!("form-follow-up-{}", record.contact.0);
        let mut attributes = Map::new();
        attributes.insert("form".to_owned(), ending["form"].clone());
        attributes.insert("conversation".to_owned(), json!(format!("{:032x}", record.conversation.0)));
        attributes.extend(caller.map(|caller| ("call".to_owned(), json!(caller))));
        let body = TaskData::body(Some(&reference), &attributes);
        let create = TaskAction::Create { with: FirstOwner::Queue, request, preferred: PreferredAgents::default() };
        let mut task = Task::new(create, 0).with_data(TaskData::hash(&reference), body.as_bytes());
        task.lacks_recipient = ear.node.logic_version(ear.tenant).await.is_ok_and(|version| version >= since::OWED_WORK);
        ear.submit(input(record, conversation, 2, InboundAct::Task(task))).await;
    }
    if !items.iter().any(|item| matches!(item.item, Item::Annotated { kind: Annotation::Form })) {
        // `left` keeps the task's own end from being followed up.
        let (form, left) = (&ending["form"], record.contact.0.to_string());
        let body = json!({ "form": form, "ending": ending["ending"], "summary": ending["summary"], "left": left }).to_string();
        ear.submit(input(record, conversation, 3, InboundAct::Annotate { kind: Annotation::Form, body: body.as_bytes() })).await;
    }
}

/// The same on every node.
fn task_id(record: &ContactRecord) -> u128 {
    record.conversation.0 ^ EXPLAINED ^ (u128::from(record.contact.0) << 8)
}

fn input<'a>(record: &ContactRecord, conversation: ConversationId, step: u128, act: InboundAct<'a>) -> Inbound<'a> {
    let event = EventId(task_id(record) ^ step);
    Inbound { account: record.account, conversation, event, customer: record.customer, known_n: 0, act }
}
