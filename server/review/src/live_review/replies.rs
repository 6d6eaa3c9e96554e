//! [`Replies`]: the behaviour that speaks when no agent does. It answers a customer's question about their own contact, and calls the
//! modules for closed queues, peak offers, danger phrases, abandoned forms and surveys.

use super::{closed, danger, departed, peak, submit, surveys};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_ai::explain::{Contact, Has, LOOK_BACK, asked};
use tidegate_channels::NameTable;
use tidegate_core::Tenant;
use tidegate_core::policy::WholePolicy;
use tidegate_core::tenant::{ConversationView, OwnerRole};
use tidegate_model::input::InboundAct;
use tidegate_model::output::Item;
use tidegate_model::policy::Closed;
use tidegate_model::port::{Ingress as _, PortError, TranscriptItem};
use tidegate_model::{AccountId, ConversationId, TenantId};
use tidegate_router::actors::OutboxKey;
use tidegate_router::behaviour::{Behaviour, Step, StepError};
use tidegate_router::node::NodeHandle;
use tidegate_services::{Context, LiveForms, Senders};

/// Tells these ids from those of channels.
pub(super) const EXPLAINED: u128 = 0x7469_6465_6761_7465_2065_7870_6c61_696e;

#[derive(Clone)]
pub(super) struct Replies(Arc<Services>);

/// What all conversations of a cell share.
pub(super) struct Services {
    pub node: NodeHandle,
    /// Knows the AI agents, which leave to this behaviour what is asked about the contact itself.
    pub names: Arc<NameTable>,
    pub senders: Arc<dyn Senders>,
    pub forms: Arc<LiveForms>,
    pub api: tidegate_router::http::Api,
    /// Kept here so that most items cost the deciding thread no query.
    policies: Mutex<HashMap<TenantId, Arc<PolicyFacts>>>,
}

/// What a tenant's active policy makes necessary.
pub(super) struct PolicyFacts {
    hash: Option<[u8; 32]>,
    /// The policy, if it lets contacts wait while a queue is closed.
    pub waits_while_closed: Option<WholePolicy>,
    pub has_peak_offers: bool,
    pub has_surveys: bool,
}

impl Replies {
    pub(super) fn new(node: &NodeHandle, context: &Context) -> Self {
        Self(Arc::new(Services {
            node: node.clone(),
            names: Arc::clone(&context.names),
            senders: Arc::clone(&context.senders),
            forms: Arc::clone(&context.forms),
            api: context.api.clone(),
            policies: Mutex::default(),
        }))
    }
}

impl Behaviour for Replies {
    const NAME: &str = "automatic-replies";
    /// An older question has been overtaken.
    const MAX_ITEM_AGE: Duration = Duration::from_secs(600);

    fn wants(&self, _: TenantId, item: &Item) -> bool {
        matches!(
            item,
            Item::FromCustomer | Item::FileFromCustomer | Item::Queued { .. } | Item::PeakOffer { .. } | Item::Ended { .. }
        )
    }

    async fn on_item(&mut self, step: &mut Step, item: &TranscriptItem) -> Result<(), StepError> {
        let services = &self.0;
        match item.item {
            Item::Queued { queue } => closed::on_queued(services, step, queue).await,
            Item::PeakOffer { message, .. } => peak::on_offer(services, step, message).await,
            Item::Ended { exit } => {
                closed::on_ended(services, step, exit).await?;
                departed::on_ended(services, step, exit).await?;
                surveys::on_ended(services, step, exit).await
            }
            _ => services.on_message(step, item).await,
        }
    }
}

impl Services {
    async fn on_message(&self, step: &mut Step, message: &TranscriptItem) -> Result<(), StepError> {
        let tenant = step.tenant();
        let conversation = step.conversation();
        match self.node.live().served_by(tenant, conversation).await {
            // People answer for themselves.
            Some(seat) if !self.names.is_ai(tenant, seat) => return Ok(()),
            Some(_) => {}
            None => peak::on_message(self, step).await?,
        }
        let Ok(text) = std::str::from_utf8(&message.body) else { return Ok(()) };
        if danger::on_message(self, step, text).await? || asked(text, Has::Nobody).is_none() {
            return Ok(());
        }
        let Some(has) = self.view(step).await?.and_then(|view| self.has(tenant, &view)) else { return Ok(()) };
        let n = message.n;
        let items = self.transcript(tenant, conversation, n.saturating_sub(LOOK_BACK + 1), 2 * LOOK_BACK).await?;
        let standing = self.node.standing(tenant, conversation);
        let is_machine = |seat| self.names.is_ai(tenant, seat);
        let Some((about, text)) = (Contact { has, standing, items: &items }).explain(n, is_machine) else { return Ok(()) };
        submit(step, answer_id(step), InboundAct::Explain { of: n, about, body: text.as_bytes() })
    }

    pub(super) async fn policy(&self, tenant: TenantId) -> Result<Arc<PolicyFacts>, PortError> {
        // Unknown until a policy is activated while this process runs.
        let hash = self.node.live().policy(tenant);
        if let Some(known) = self.policies.lock().get(&tenant).filter(|known| known.hash == hash) {
            return Ok(Arc::clone(known));
        }
        let read = move |machine: &Tenant| {
            let waits =
                |policy: &&WholePolicy| policy.queues.iter().any(|queue| queue.hours.is_some() && queue.closed == Closed::Wait);
            PolicyFacts {
                hash,
                waits_while_closed: machine.policy().filter(waits).cloned(),
                has_peak_offers: machine.peak_plans().iter().flat_map(|plan| &plan.rules).any(|rule| !rule.action.diverts()),
                has_surveys: machine.policy().is_some_and(|policy| !policy.surveys.is_empty()),
            }
        };
        let facts = Arc::new(self.node.query(tenant, read).await?);
        self.policies.lock().insert(tenant, Arc::clone(&facts));
        Ok(facts)
    }

    pub(super) async fn view(&self, step: &Step) -> Result<Option<ConversationView>, PortError> {
        let conversation = step.conversation();
        self.node.query(step.tenant(), move |machine| machine.conversation(conversation)).await
    }

    /// Whether an account's customers see only what is sent to them, and not the transcript.
    pub(super) fn is_provider(&self, tenant: TenantId, account: AccountId) -> bool {
        self.senders.get(OutboxKey { tenant, account }).is_some()
    }

    /// Who has the contact; nothing where a person does, or there is none.
    pub(super) fn has(&self, tenant: TenantId, view: &ConversationView) -> Option<Has> {
        let contact = view.contact.as_ref()?;
        match contact.role {
            OwnerRole::Waiting | OwnerRole::Offered | OwnerRole::Unanswerable => Some(Has::Nobody),
            OwnerRole::Callback => Some(Has::Later),
            OwnerRole::InService if self.names.is_ai(tenant, contact.seat) => Some(Has::Machine),
            _ => None,
        }
    }

    pub(super) async fn transcript(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: u32,
    ) -> Result<Vec<TranscriptItem>, PortError> {
        match self.node.transcript(tenant, conversation, after, max as usize).await {
            Err(PortError::Unknown) => Ok(Vec::new()),
            read => read,
        }
    }
}

/// The id of the answer to the step's message.
pub(super) fn answer_id(step: &Step) -> u128 {
    u128::from(step.at().0) << 64 ^ u128::from(step.cursor()) << 8 ^ EXPLAINED
}
