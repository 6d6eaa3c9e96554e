//! A contact's reference and attributes, found in its transcript, and events that carry them.
//!
//! The transcript index says whether a contact has any, so a contact without costs no read. What has left the index comes from the history.

use super::NodeHandle;
use serde_json::{Map, Value, json};
use std::time::Duration;
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::name::symbol;
use tidegate_model::output::Item;
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::{ContactId, ConversationId, Millis, ReasonName, TenantId, Timestamp};
use tidegate_store::events::{Body, Event, Fact, Names, cloud_event};

/// How often, and after which pause, a busy or lagging transcript is asked again.
const TRIES_MAX: u32 = 100;
const PAUSE: Duration = Duration::from_millis(10);
/// A conversation that was active this recently, and that the index lacks, is still on its way there.
const JUST_NOW: Millis = Millis(10_000);

/// What a platform attached to a contact.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum TaskData {
    /// Nothing.
    #[default]
    None,
    /// Its reference and its attributes.
    Present(Option<String>, Map<String, Value>),
    /// Erased with its customer, or removed by the retention of messages.
    Removed,
    /// It cannot be read now.
    Unavailable,
}

impl TaskData {
    /// The body of an input or transcript item that holds this data.
    pub fn body(reference: Option<&str>, attributes: &Map<String, Value>) -> String {
        json!({ "reference": reference, "attributes": attributes }).to_string()
    }

    /// Reads an [`Item::TaskData`].
    pub fn of(item: &TranscriptItem) -> Self {
        let Ok(Value::Object(mut body)) = serde_json::from_slice(&item.body) else {
            return if item.is_erased() { Self::Removed } else { Self::Unavailable };
        };
        let Some(Value::Object(attributes)) = body.remove("attributes") else { return Self::Unavailable };
        Self::Present(body.get("reference").and_then(Value::as_str).map(str::to_owned), attributes)
    }

    /// The hash by which a reference is found in the index; never 0.
    pub fn hash(reference: &str) -> u32 {
        (symbol(reference) as u32).max(1)
    }

    /// Why there is no data although there may have been.
    pub fn missing(&self) -> Option<&'static str> {
        match self {
            Self::Removed => Some("removed"),
            Self::Unavailable => Some("unavailable"),
            Self::None | Self::Present(..) => None,
        }
    }
}

/// A contact's data, and its customer's id at the platform.
pub type WithOwnId = (TaskData, Option<String>);

/// As [`TaskData::body`], with the customer's id at the platform. Only the very largest attributes leave no room for it.
pub fn body_with_own_id(reference: Option<&str>, attributes: &Map<String, Value>, own_id: Option<&str>) -> String {
    let body = own_id.map(|id| json!({ "reference": reference, "attributes": attributes, "customer": id }).to_string());
    body.filter(|body| body.len() <= BODY_BYTES_MAX).unwrap_or_else(|| TaskData::body(reference, attributes))
}

/// The customer's id at the platform, if this is an [`Item::TaskData`] with one.
pub fn own_id_in(item: &TranscriptItem) -> Option<String> {
    let Item::TaskData { .. } = item.item else { return None };
    serde_json::from_slice::<Value>(&item.body).ok()?["customer"].as_str().map(str::to_owned)
}

/// Which contact of a conversation is meant.
#[derive(Clone, Copy)]
enum Which {
    Contact(ContactId),
    /// The one that was open at this transcript item.
    AtItem(u32),
}

/// A contact, and the number and reference hash of its data.
type Located = (ContactId, Option<(u32, u32)>);

/// `None` if the contact's beginning is not among the items.
fn locate(items: &[(u32, Timestamp, Item)], which: Which, until: Timestamp) -> Option<Located> {
    let (start, contact) = items.iter().enumerate().rev().find_map(|(place, (n, at, item))| match (*item, which) {
        (Item::Began { contact }, Which::Contact(wanted)) if contact == wanted => Some((place, contact)),
        (Item::Began { contact }, Which::AtItem(wanted)) if *n <= wanted && *at <= until => Some((place, contact)),
        _ => None,
    })?;
    let own = items[start + 1..].iter().take_while(|(_, at, item)| *at <= until && !matches!(item, Item::Began { .. }));
    let data = own.filter_map(|(n, _, item)| if let Item::TaskData { reference } = item { Some((*n, *reference)) } else { None });
    Some((contact, data.last()))
}

// For the router's other crates only.
impl NodeHandle {
    /// A contact's newest data. With `reference`, data that has another one counts as none.
    pub async fn task_data(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        contact: ContactId,
        reference: Option<&str>,
    ) -> TaskData {
        self.task_with_own_id(tenant, (conversation, contact), reference).await.0
    }

    /// A contact's newest data. With `reference`, data that has another one counts as none.
    pub async fn task_with_own_id(
        &self,
        tenant: TenantId,
        (conversation, contact): (ConversationId, ContactId),
        reference: Option<&str>,
    ) -> WithOwnId {
        let data = match self.locate_task(tenant, conversation, Which::Contact(contact), (0, Timestamp::NEVER)).await {
            Ok(Some((_, Some((n, hash))))) if reference.is_none_or(|wanted| TaskData::hash(wanted) == hash) => {
                self.read_task(tenant, conversation, n).await
            }
            Ok(_) => (TaskData::None, None),
            Err(_) => (TaskData::Unavailable, None),
        };
        match &data.0 {
            TaskData::Present(found, _) if reference.is_some() && found.as_deref() != reference => (TaskData::None, None),
            _ => data,
        }
    }

    /// A contact's data, no older than transcript item `n`: what a change may be based on.
    pub async fn task_data_from(&self, tenant: TenantId, conversation: ConversationId, contact: ContactId, n: u32) -> WithOwnId {
        match self.locate_task(tenant, conversation, Which::Contact(contact), (n, Timestamp::NEVER)).await {
            Ok(Some((_, Some((n, _))))) => self.read_task(tenant, conversation, n).await,
            Ok(_) => (TaskData::None, None),
            Err(_) => (TaskData::Unavailable, None),
        }
    }

    /// The [hash](TaskData::hash) of a contact's reference, if it has one.
    ///
    /// # Errors
    /// The transcript cannot be read now.
    pub async fn reference_hash(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        contact: ContactId,
    ) -> Result<Option<u32>, PortError> {
        let found = self.locate_task(tenant, conversation, Which::Contact(contact), (0, Timestamp::NEVER)).await?;
        Ok(found.and_then(|(_, data)| data).map(|(_, hash)| hash).filter(|hash| *hash != 0))
    }

    /// An event as streams and webhooks send it: with the text of its reason, and with its contact's data as of the event's time.
    pub async fn render_event(&self, event: &Event, names: &Names, body: &Body, with_attributes: bool) -> Value {
        let mut rendered = cloud_event(event, names, body);
        let (tenant, data) = (event.tenant, &mut rendered["data"]);
        let (field, reason) = match event.fact {
            Fact::OfferDeclined { reason, .. } => ("reason", reason),
            Fact::Disposition { code, .. } => ("code", code),
            Fact::ContactEnded(record) => ("reason", record.exit.reason()),
            _ => ("", ReasonName::NONE),
        };
        if !reason.is_none()
            && names.text(reason.0).is_none()
            && let Some(text) = self.reason_text(tenant, reason).await
        {
            data[field] = text.into();
        }
        let which = match event.fact {
            Fact::ContactQueued { n, .. }
            | Fact::ContactTransferred { n, .. }
            | Fact::ContactHandedOver { n, .. }
            | Fact::ContactHandedOverFor { n, .. } => Some(Which::AtItem(n)),
            Fact::ContactPending { n, .. } | Fact::ContactWoken { n, .. } => Some(Which::AtItem(n)),
            _ => data["contact"].as_str().and_then(|id| id.parse().ok()).map(|id| Which::Contact(ContactId(id))),
        };
        let (Some(which), Some(conversation)) = (which, event.fact.conversation()) else { return rendered };
        let (task, own_id) = match self.locate_task(tenant, conversation, which, (0, event.at)).await {
            Ok(Some((contact, Some((n, _))))) => {
                data["contact"] = contact.0.to_string().into();
                self.read_task(tenant, conversation, n).await
            }
            Ok(_) => (TaskData::None, None),
            Err(_) => (TaskData::Unavailable, None),
        };
        if let Some(why) = task.missing() {
            data["attributes_missing"] = why.into();
        }
        if let TaskData::Present(reference, attributes) = task {
            reference.into_iter().for_each(|reference| data["reference"] = reference.into());
            if with_attributes {
                own_id.into_iter().for_each(|id| data["external_id"] = id.into());
                data["attributes"] = attributes.into();
            }
        }
        rendered
    }

    /// From the names that the tenant keeps, or else from the desk's lists.
    async fn reason_text(&self, tenant: TenantId, reason: ReasonName) -> Option<String> {
        if let Some(kept) = self.ask(tenant, move |machine| machine.kept_name(reason.0).map(str::to_owned)).await? {
            return Some(kept);
        }
        let desk = &self.policy_extras(tenant).await?.desk;
        let own = desk.queues.iter().filter_map(|queue| queue.wrap_up.as_ref()).flatten();
        own.chain(&desk.wrap_up).chain(&desk.decline).map(|code| &code.code).find(|code| ReasonName::of(code) == reason).cloned()
    }

    /// Items up to `least_n` must have been seen, and those after `until` are left out.
    async fn locate_task(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        which: Which,
        (least_n, until): (u32, Timestamp),
    ) -> Result<Option<Located>, PortError> {
        let node = self.at(tenant);
        let index = node.cell().transcripts();
        for _ in 0..TRIES_MAX {
            let items = index.outline(tenant, conversation);
            // A contact's first items arrive one by one, and its data may be the next.
            let found = locate(&items, which, until);
            if found.is_some() && items.last().is_some_and(|(n, ..)| *n < least_n) {
                tokio::time::sleep(PAUSE).await;
                continue;
            }
            if found.is_some() && !matches!(items.last(), Some((.., Item::Began { .. }))) {
                return Ok(found);
            }
            let (head, now) = (items.last().map_or(0, |(n, ..)| *n), node.cell().log_time());
            let view = self.ask(tenant, move |machine| machine.conversation(conversation)).await.flatten();
            if view.is_some_and(|view| view.n > head && now.since(view.last_event_at) < JUST_NOW) {
                tokio::time::sleep(PAUSE).await;
            } else if found.is_some() {
                return Ok(found);
            } else {
                break;
            }
        }
        let mut items: Vec<(u32, Timestamp, Item)> = Vec::new();
        loop {
            let after = items.last().map_or(0, |(n, ..)| *n);
            match self.patient_transcript(tenant, conversation, after, tidegate_cell::transcript::READ_MAX).await {
                Ok(page) if !page.is_empty() => items.extend(page.iter().map(|item| (item.n, item.at, item.item))),
                Ok(_) if (1..least_n).contains(&after) => return Err(PortError::Busy { retry_after: Millis(1_000) }),
                Ok(_) | Err(PortError::Unknown) => return Ok(locate(&items, which, until)),
                Err(error) => return Err(error),
            }
        }
    }

    async fn read_task(&self, tenant: TenantId, conversation: ConversationId, n: u32) -> WithOwnId {
        let page = self.patient_transcript(tenant, conversation, n - 1, 1).await.unwrap_or_default();
        page.first()
            .filter(|item| item.n == n && matches!(item.item, Item::TaskData { .. }))
            .map_or((TaskData::Unavailable, None), |item| (TaskData::of(item), own_id_in(item)))
    }

    /// Waits for a turn among the node's reads, but not for a database that is down.
    async fn patient_transcript(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
    ) -> Result<Vec<TranscriptItem>, PortError> {
        let (node, mut tries) = (self.at(tenant), 0..3);
        loop {
            match node.any_transcript(tenant, conversation, after, max).await {
                Err(PortError::Busy { .. }) if tries.next().is_some() => drop(node.inner.reads.acquire().await),
                read => return read,
            }
        }
    }
}
