//! What a running node hears in its conversations: a customer who asks about his own contact is answered, and what a review finds wrong is an
//! alert ([`alerts`]).
//!
//! It reads the node's events at its own pace, behind everything that decides, and brings what it has to say back as an input, so that the log holds
//! question and answer and a replay gives both again. After a restart the newest entries are heard once more; what was answered stands in the
//! transcript. Among several nodes whoever leads the cell hears. What is said is `tidegate_ai::explain`'s.

mod alerts;
mod closed;
mod danger;
mod departed;
mod dispatch;
mod peak;
mod surveys;

use alerts::Alerts;
use dispatch::{Readers, Wake};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_ai::explain::{Contact, Has, LOOK_BACK, asked};
use tidegate_answers::review::Reviewer;
use tidegate_channels::NameTable;
use tidegate_core::tenant::{ConversationView, OwnerRole};
use tidegate_feature::internal::Job;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::output::Outcome;
use tidegate_model::port::{Ingress as _, PortError, TranscriptItem};
use tidegate_model::{ConversationId, EventId, Millis, Seq, TenantId, Timestamp};
use tidegate_router::events::{Cursor, EventNo, Events, Fact, Page};
use tidegate_router::node::NodeHandle;
use tidegate_services::internal::{Context, LiveForms, Senders};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

/// Entries of the log that are heard again after a restart.
const AGAIN_ENTRIES: u64 = 10_000;
/// A question that is older, in log time, has been overtaken.
const OLD: Millis = Millis(10 * 60_000);
/// Before something that was refused for now is tried again, and how often.
const PAUSE: Duration = Duration::from_millis(200);
const TRIES: u32 = 25;
/// How often is looked for what is overdue in conversations under review.
const LOOK: Duration = Duration::from_secs(1);
/// The pause after a read, so that what follows within a moment costs one read in all.
const MOMENT: Duration = Duration::from_millis(50);
/// Events of one read.
const PAGE_EVENTS: usize = 256;
const PAGE_BYTES: usize = 256 << 10;

/// Rules of the tenants whose conversations are reviewed.
pub(crate) type Reviews = BTreeMap<TenantId, Arc<str>>;

/// One tenant's.
#[derive(Clone)]
struct Ear {
    node: NodeHandle,
    events: Events,
    tenant: TenantId,
    /// Knows the AI agents, which leave to it what is asked about the contact itself.
    names: Arc<NameTable>,
    /// Rules of the tenant's review, if it has one.
    rules: Option<Arc<str>>,
    senders: Arc<dyn Senders>,
    forms: Arc<LiveForms>,
    api: tidegate_router::http::Api,
}

/// The jobs that listen to all tenants of a cell, where the node keeps events; `reviews` are the rules of those that have any. When a
/// tenant's change, what it said lately is read again by the new ones; nothing is told twice.
pub(crate) fn jobs(node: &NodeHandle, reviews: watch::Receiver<Reviews>, context: &Context) -> Vec<Job> {
    let Some(events) = node.events() else { return Vec::new() };
    let cell = node.cluster().map_or(1, |cluster| cluster.cell().0);
    let template = Ear {
        node: node.clone(),
        events: events.clone(),
        tenant: TenantId(0),
        names: Arc::clone(&context.names),
        rules: None,
        senders: Arc::clone(&context.senders),
        forms: Arc::clone(&context.forms),
        api: context.api.clone(),
    };
    let job = Job::fallible("live-review", (template, reviews.clone()), |(template, mut reviews)| async move {
        let ear = |tenant, rules| Ear { tenant, rules, ..template.clone() };
        listen(&template.node, &template.events, &mut reviews, ear).await;
        Err("a tenant's live quality review stopped")
    });
    let mut jobs = vec![job.instance(cell).on_leader(node.cluster())];
    if node.cluster().is_some() {
        let job = Job::new("review-rule-names", (node.clone(), reviews), |(node, reviews)| name_rules(node, reviews));
        jobs.push(job.instance(cell));
    }
    jobs
}

/// A node that follows reviews nothing, but shows the leader's findings under their rules' names.
async fn name_rules(node: NodeHandle, mut reviews: watch::Receiver<Reviews>) {
    let mut named = Reviews::new();
    loop {
        let (tenants, mut now) = (node.residents(), reviews.borrow_and_update().clone());
        now.retain(|tenant, _| tenants.binary_search(tenant).is_ok());
        for (tenant, rules) in now.iter().filter(|(tenant, rules)| named.get(tenant) != Some(rules)) {
            if let Ok(reviewer) = Reviewer::read(rules) {
                node.name_rules(*tenant, reviewer.rules().iter().map(|rule| rule.name.clone()));
            }
        }
        named = now;
        tokio::select! {
            _ = node.residents_after(&tenants) => {}
            Ok(()) = reviews.changed() => {}
        }
    }
}

/// Keeps a reader for each tenant of the cell; returns if one of them fails.
async fn listen(
    node: &NodeHandle,
    events: &Events,
    reviews: &mut watch::Receiver<Reviews>,
    ear: impl Fn(TenantId, Option<Arc<str>>) -> Ear,
) {
    let (mut readers, mut news, mut tenants) = (Readers::new(events.clone()), events.watch(), node.residents());
    readers.keep(&tenants, &reviews.borrow_and_update(), &ear);
    let mut has_more = true;
    loop {
        let residents = {
            let mut moved = std::pin::pin!(node.residents_after(&tenants));
            loop {
                tokio::select! {
                    biased;
                    residents = &mut moved => break residents,
                    Ok(()) = reviews.changed() => break node.residents(),
                    Some(ended) = readers.tasks.join_next() => if !ended.is_err_and(|error| error.is_cancelled()) {
                        return;
                    },
                    () = async {}, if has_more => {}
                    Ok(()) = news.changed() => {}
                }
                // Seen before the read, so that what comes during it wakes us.
                news.mark_unchanged();
                has_more = readers.dispatch().await;
            }
        };
        (tenants, has_more) = (residents, true);
        readers.keep(&tenants, &reviews.borrow_and_update(), &ear);
    }
}

/// Where reading begins after a restart.
fn recent(events: &Events) -> Cursor {
    let from = EventNo::after_entry(Seq(events.newest().seq.0.saturating_sub(AGAIN_ENTRIES)));
    Cursor::after(from.max(events.floor()))
}

impl Ear {
    async fn listen(self, wake: Arc<Wake>, mut cursor: Cursor) {
        let newest = self.events.newest().seq.0;
        let mut alerts = Alerts::of(&self);
        let mut notices = closed::Notices::default();
        let mut offers = peak::Offers::default();
        let (mut look_at, mut has_more) = (Instant::now() + LOOK, false);
        loop {
            if !has_more {
                tokio::select! {
                    next = wake.next(cursor) => cursor = next,
                    () = sleep_until(look_at), if alerts.as_ref().is_some_and(Alerts::needs_a_look) => {}
                }
            }
            let page = match self.page(cursor).await {
                Some((next, page)) => {
                    cursor = next;
                    page
                }
                None => return,
            };
            for event in &page.events {
                notices.on_event(&self, event).await;
                offers.on_event(&self, event).await;
                if let Fact::ContactEnded(record) = event.fact {
                    departed::on_ended(&self, record).await;
                }
                match event.fact {
                    Fact::MessageFromCustomer { conversation, n } => self.said(conversation, n, event.at).await,
                    // Not for entries that are read again: nothing records that a survey was sent.
                    Fact::ContactEnded(record) if event.no.seq.0 > newest => {
                        surveys::ask(&self, record);
                    }
                    _ => {}
                }
            }
            if let Some(alerts) = &mut alerts {
                alerts.heard(&self, &page.events).await;
                if Instant::now() >= look_at {
                    alerts.look(&self).await;
                    look_at = Instant::now() + LOOK;
                }
            }
            has_more = page.more;
        }
    }

    async fn page(&self, mut cursor: Cursor) -> Option<(Cursor, Page)> {
        loop {
            let (events, tenant) = (self.events.clone(), self.tenant);
            let read = tokio::task::spawn_blocking(move || {
                let page = events.read(&mut cursor, tenant, PAGE_EVENTS, PAGE_BYTES);
                (cursor, page)
            });
            match read.await.ok()? {
                (next, Ok(page)) => return Some((next, page)),
                (next, Err(error)) => {
                    tracing::error!(tenant = self.tenant.0, %error, "events cannot be read, so the live quality review is not running");
                    cursor = next;
                    sleep(PAUSE * TRIES).await;
                }
            }
        }
    }

    /// A customer wrote.
    async fn said(&self, conversation: ConversationId, n: u32, at: Timestamp) {
        // A person answers for himself. Most messages are to one, and nobody reads them a second time.
        let seat = self.node.live().served_by(self.tenant, conversation).await;
        if seat.is_some_and(|seat| !self.names.is_ai(self.tenant, seat)) {
            return;
        }
        // Most of the others ask for nothing of this kind, and cost the deciding thread nothing.
        let question = self.transcript(conversation, n - 1, 1).await;
        let Some(text) = question.first().filter(|item| item.at == at).and_then(|item| std::str::from_utf8(&item.body).ok()) else {
            return;
        };
        if danger::on_message(self, conversation, n, at, text).await || asked(text, Has::Nobody).is_none() {
            return;
        }
        let Some((view, now)) = self.view(conversation).await else { return };
        let Some(has) = self.has(&view).filter(|_| now.since(at) < OLD) else { return };
        let items = self.transcript(conversation, n.saturating_sub(LOOK_BACK + 1), 2 * LOOK_BACK).await;
        let standing = self.node.standing(self.tenant, conversation);
        let is_machine = |seat| self.names.is_ai(self.tenant, seat);
        let Some((about, text)) = (Contact { has, standing, items: &items }).explain(n, is_machine) else { return };
        let act = InboundAct::Explain { of: n, about, body: text.as_bytes() };
        self.note(&view, u128::from(at.0) << 64 ^ u128::from(n) << 8 ^ EXPLAINED, act).await;
    }

    /// Brings something to the log. The same thing has the same id, whoever brings it and how often.
    async fn note(&self, view: &ConversationView, id: u128, act: InboundAct<'_>) {
        let (conversation, event) = (view.conversation, EventId(view.conversation.0 ^ id));
        let inbound = Inbound { account: view.account, conversation, event, customer: view.customer, known_n: 0, act };
        self.submit(inbound).await;
    }

    async fn submit(&self, inbound: Inbound<'_>) {
        for _ in 0..TRIES {
            match self.node.accept(self.tenant, inbound).await {
                Ok(Outcome::Done { .. } | Outcome::Duplicate { .. } | Outcome::Conflict) | Err(PortError::Closed) => return,
                Err(PortError::Busy { .. } | PortError::AskAgain { .. }) => sleep(PAUSE).await,
                other => {
                    return tracing::warn!(tenant = self.tenant.0, ?other, "a live quality review result could not be recorded");
                }
            }
        }
    }

    async fn view(&self, conversation: ConversationId) -> Option<(ConversationView, Timestamp)> {
        let asked = self.node.query(self.tenant, move |machine| Some((machine.conversation(conversation)?, machine.now())));
        asked.await.ok()?
    }

    /// Who has the contact; nothing where a person does, or there is none.
    fn has(&self, view: &ConversationView) -> Option<Has> {
        let contact = view.contact.as_ref()?;
        match contact.role {
            OwnerRole::Waiting | OwnerRole::Offered | OwnerRole::Unanswerable => Some(Has::Nobody),
            OwnerRole::Callback => Some(Has::Later),
            OwnerRole::InService if self.names.is_ai(self.tenant, contact.seat) => Some(Has::Machine),
            _ => None,
        }
    }

    async fn transcript(&self, conversation: ConversationId, after: u32, max: u32) -> Vec<TranscriptItem> {
        for _ in 0..TRIES {
            match self.node.transcript(self.tenant, conversation, after, max as usize).await {
                Err(PortError::Busy { .. } | PortError::AskAgain { .. }) => sleep(PAUSE).await,
                read => return read.unwrap_or_default(),
            }
        }
        Vec::new()
    }
}

/// Tells these ids from those of channels.
const EXPLAINED: u128 = 0x7469_6465_6761_7465_2065_7870_6c61_696e;
