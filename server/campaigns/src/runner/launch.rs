//! A [`Launch`]: one attempt on its way from a row to its channel.

use super::tenant::{Tenant, Thread};
use crate::address::Channel;
use crate::error::{Error, Result};
use crate::row::{Row, word};
use crate::rules::Effective;
use crate::settings::Settings;
use serde_json::json;
use std::time::Duration;
use tidegate_channels::{Dispatched, NotStarted, OutboundAttempt};
use tidegate_model::campaign::{AttemptAct, AttemptKey, AttemptResult};
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::{ConversationId, QueueName};
use tidegate_services::not_running;

/// A result is offered to the log for about as long as a change of leader or a move may take.
const END_TRIES: u32 = 80;
const END_PAUSE: Duration = Duration::from_millis(250);

pub(super) struct Launch {
    pub(super) key: AttemptKey,
    pub(super) thread: Thread,
    pub(super) attempt: OutboundAttempt,
}

impl Launch {
    /// Asks the channel whether it would take the attempt now.
    pub(super) async fn prepare(
        tenant: &Tenant,
        (settings, rules): (&Settings, &Effective),
        row: &Row,
        key: AttemptKey,
        conversation: ConversationId,
    ) -> Result<Self, NotStarted> {
        let (parts, is_call) = (&tenant.parts, settings.channel == Channel::Voice);
        let account = parts.accounts.find(tenant.id, &settings.account).filter(|account| account.channel == settings.channel);
        let account = account.ok_or_else(not_running)?.id;
        let unread = |_| NotStarted::Unavailable("The blocked customers cannot be read".to_owned());
        if !is_call
            && tidegate_router::node::is_any_blocked(tenant.node(), tenant.id, row.customer_ids(tenant.id)).map_err(unread)?
        {
            return Err(NotStarted::Invalid("The customer is blocked".to_owned()));
        }
        let attempt = OutboundAttempt {
            conversation,
            campaign: settings.name.clone(),
            mode: word(settings.mode),
            address: row.addresses.get(usize::from(key.address)).cloned().unwrap_or_default(),
            attributes: row.attributes.clone(),
            task_data: task_data(settings, row, key),
            ring: Duration::from_secs(rules.ring_s.into()),
            content: if is_call { json!(settings.call) } else { json!(settings.message) },
            queue: settings.queue.as_deref().map_or(QueueName::NONE, QueueName::of),
            form: settings.call.form.as_ref().and_then(|name| Some(parts.forms.of(tenant.id).get(name)?.clone() as _)),
            public_url: parts.public_url.clone(),
        };
        let route = Some(tenant.route(account)).filter(|route| !is_call || route.is_local()).ok_or_else(not_running)?;
        let customer = route.prepare(&attempt).await?;
        Ok(Self { key, thread: Thread { account, conversation, customer }, attempt })
    }

    /// Hands it to the channel. Only whoever got the log's fresh acceptance may call this. `refused` is told before the log is.
    pub(super) async fn start(self, tenant: Tenant, refused: impl FnOnce(&NotStarted)) {
        let _starting = tenant.process.starting.read().await;
        let result = match tenant.route(self.thread.account).start(self.attempt).await.inspect_err(refused) {
            Ok(Dispatched::Calling) => return,
            Ok(Dispatched::Sent) => AttemptResult::Sent,
            Ok(Dispatched::Failed) => AttemptResult::Failed,
            Ok(Dispatched::Unknown) => AttemptResult::Lost,
            Err(NotStarted::Invalid(_)) => AttemptResult::Invalid,
            Err(NotStarted::OptedOut) => AttemptResult::OptedOut,
            Err(NotStarted::Limited(_) | NotStarted::Unavailable(_) | NotStarted::AddressBusy) => AttemptResult::Cancelled,
        };
        end(tenant.clone(), self.thread, result).await;
    }
}

/// Logs a result. If that fails, the attempt's deadline ends it as lost.
pub(super) async fn end(tenant: Tenant, thread: Thread, result: AttemptResult) {
    for _ in 0..END_TRIES {
        match tenant.step(thread, "end", AttemptAct::End(result), "").await {
            Ok(_) | Err(tidegate_model::port::PortError::Closed) => return,
            Err(_) => tokio::time::sleep(END_PAUSE).await,
        }
    }
}

/// Attributes that do not fit into a transcript item are left out. The agent still reads them from the row.
fn task_data(settings: &Settings, row: &Row, key: AttemptKey) -> String {
    let campaign = json!({ "id": key.campaign, "name": settings.name, "row": key.row });
    let mut data = json!({ "reference": null, "campaign": campaign, "attributes": {} });
    let mut room = BODY_BYTES_MAX.saturating_sub(data.to_string().len());
    for (name, value) in &row.attributes {
        if let Some(left) = room.checked_sub(json!([name, value]).to_string().len()) {
            (room, data["attributes"][name]) = (left, json!(value));
        }
    }
    data.to_string()
}

/// Random, so that no two runners and no restored log choose the same one.
pub(super) fn new_conversation() -> Result<ConversationId> {
    getrandom::u64().map(conversation_of).map_err(Error::internal)
}

/// Whether [`new_conversation`] made it. This holds after its attempt, its row and its campaign are gone.
pub(super) fn is_attempt(conversation: ConversationId) -> bool {
    conversation == conversation_of((conversation.0 >> 64) as u64)
}

fn conversation_of(random: u64) -> ConversationId {
    let hash = blake3::derive_key("tidegate campaign attempt 1", &random.to_le_bytes());
    ConversationId(u128::from(random) << 64 | u128::from(u64::from_le_bytes(std::array::from_fn(|at| hash[at]))))
}

/// As rows store it.
pub(super) fn hex(conversation: ConversationId) -> String {
    format!("{:032x}", conversation.0)
}
