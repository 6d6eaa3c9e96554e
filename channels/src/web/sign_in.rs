//! A visitor who signs in during a chat keeps it.
//!
//! The anonymous conversation gets an [`Annotation::SignIn`] item with the inbox and the verified id. From then on it is that
//! customer's: their sessions may open it, and its visitor id and anonymous tokens no longer do. The transcript is the only record,
//! so every node agrees, and the record lasts as long as what it protects. [`SignIns`] remembers how far this node has read.

use crate::channel::Host;
use crate::config::Inbox;
use crate::ids;
use crate::item::conversation_text;
use crate::problem;
use crate::shared::Shared;
use crate::verified::{VerifiedCustomer, verified_customer};
use axum::http::HeaderMap;
use parking_lot::Mutex;
use serde::Serialize;
use std::collections::HashMap;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::annotation::Annotation;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::output::{Item, Outcome};
use tidegate_model::port::{CustomerGrant, ERASED, Ingress, PortError, TranscriptItem};
use tidegate_model::unavailable::{TRY_LATER, is_placeholder};
use tidegate_model::{ConversationId, CustomerId, EventId, Millis, TenantId, Timestamp};

/// Conversations whose summaries a node keeps.
const REMEMBERED_MAX: usize = 65_536;
/// A customer's newest conversations, among which a session looks for those that they signed in to.
const LOOKED_AT_MAX: usize = 32;
const PAGE: usize = 256;

/// What a transcript says, up to item `n`.
#[derive(Clone, Debug, Default)]
struct Summary {
    n: u32,
    at: Timestamp,
    has_begun: bool,
    is_open: bool,
    /// The number of the last reply.
    reply_n: u32,
    /// The body of its first sign-in.
    owner: Option<Arc<[u8]>>,
    /// The number of the last item that has the verified id.
    verified_n: u32,
    /// Some items were unavailable, so a sign-in may be among them.
    is_partial: bool,
}

/// Another conversation of a verified customer on the same inbox.
#[derive(Serialize)]
pub(crate) struct Other {
    pub(crate) conversation: String,
    pub(crate) open: bool,
    pub(crate) at: u64,
    pub(crate) reply_n: u32,
}

/// The conversation of a verified session.
pub(super) enum Choice {
    /// One that is the customer's already.
    Own(ConversationId),
    /// The visitor's anonymous one, which [`SignIns::claim`] must make theirs.
    Anonymous(ConversationId),
}

#[derive(Default)]
pub(crate) struct SignIns {
    summaries: Mutex<HashMap<(TenantId, ConversationId), Summary>>,
}

fn body(inbox: &Inbox, subject: &str) -> String {
    format!("{}\t{subject}", inbox.name)
}

impl Summary {
    /// Whether anybody has signed in to it.
    fn has_owner(&self) -> Result<bool, PortError> {
        if self.owner.is_none() && self.is_partial { Err(TRY_LATER) } else { Ok(self.owner.is_some()) }
    }

    /// The verified id of whoever signed in to it on this inbox.
    fn subject(&self, inbox: &Inbox) -> Option<&str> {
        std::str::from_utf8(self.owner.as_deref()?).ok()?.strip_prefix(inbox.name.as_str())?.strip_prefix('\t')
    }
}

impl SignIns {
    /// Reads what is new in a transcript.
    async fn summary(&self, ingress: &dyn Ingress, tenant: TenantId, conversation: ConversationId) -> Result<Summary, PortError> {
        let mut summary = self.summaries.lock().get(&(tenant, conversation)).cloned().unwrap_or_default();
        let mut is_whole = true;
        loop {
            // The last known item is read again, because a forgotten conversation's numbers begin anew.
            let items = match ingress.transcript(tenant, conversation, summary.n.saturating_sub(1), PAGE).await {
                Err(PortError::Unknown) => Vec::new(),
                read => read?,
            };
            let known = summary.n;
            let is_known = |item: &TranscriptItem| item.n == known && (item.at == summary.at || is_placeholder(item));
            if known > 0 && !items.first().is_some_and(is_known) {
                summary = Summary::default();
                continue;
            }
            for item in items.iter().filter(|item| item.n > known) {
                is_whole &= item.n == summary.n + 1;
                summary.is_partial |= is_placeholder(item);
                (summary.n, summary.at) = (item.n, item.at);
                match item.item {
                    Item::Began { .. } => (summary.has_begun, summary.is_open) = (true, true),
                    Item::Ended { .. } => summary.is_open = false,
                    Item::FromSeat { .. } | Item::FileFromSeat { .. } => summary.reply_n = item.n,
                    Item::Annotated { kind: Annotation::SignIn } => {
                        summary.owner.get_or_insert_with(|| Arc::clone(&item.body));
                        summary.verified_n = item.n;
                    }
                    Item::Annotated { kind: Annotation::Verified } => summary.verified_n = item.n,
                    _ => {}
                }
            }
            if summary.n == known {
                break;
            }
        }
        if is_whole && !summary.is_partial && summary.n > 0 && summary.owner.as_ref().is_none_or(|owner| !owner.is_empty()) {
            let mut summaries = self.summaries.lock();
            if summaries.len() >= REMEMBERED_MAX {
                summaries.clear();
            }
            summaries.insert((tenant, conversation), summary.clone());
        }
        Ok(summary)
    }

    /// Whether the conversation has an open contact.
    pub(super) async fn is_open(&self, shared: &Shared, tenant: TenantId, conversation: ConversationId) -> Result<bool, PortError> {
        Ok(self.summary(&*shared.ingress, tenant, conversation).await?.is_open)
    }

    /// Whether the grant is an anonymous one for a conversation in which somebody has signed in.
    pub(super) async fn is_superseded(&self, shared: &Shared, grant: &CustomerGrant) -> Result<bool, PortError> {
        let has_sign_in = shared.inboxes.of(grant.tenant, grant.account).is_none_or(|live| live.has_sign_in);
        Ok(has_sign_in
            && grant.customer.is_none()
            && self.summary(&*shared.ingress, grant.tenant, grant.conversation).await?.has_owner()?)
    }

    /// Refuses such a grant. Call it before a write, and after a read, so that it has seen all that was read.
    pub(crate) async fn check(&self, shared: &Shared, grant: &CustomerGrant) -> Result<(), Problem> {
        if self.is_superseded(shared, grant).await.map_err(|error| problem::of_port(&error))? { Err(superseded()) } else { Ok(()) }
    }

    /// The conversations that a customer signed in to on this inbox, and whether some of theirs could not be read.
    async fn signed_in_to(
        &self,
        shared: &Shared,
        inbox: &Inbox,
        customer: CustomerId,
    ) -> Result<(Vec<(ConversationId, Summary)>, bool), PortError> {
        let mut found = Vec::new();
        let mut is_partial = false;
        for conversation in shared.ingress.conversations_of(inbox.tenant, customer).await?.into_iter().take(LOOKED_AT_MAX) {
            let summary = match self.summary(&*shared.ingress, inbox.tenant, conversation).await {
                Err(PortError::Busy { .. }) => {
                    is_partial = true;
                    continue;
                }
                summary => summary?,
            };
            let is_theirs = summary.subject(inbox).is_some_and(|subject| ids::customer(inbox.tenant, subject) == customer);
            // Retention may have removed the body. The conversation's key still names this customer.
            if is_theirs || summary.owner.as_deref() == Some(ERASED) {
                found.push((conversation, summary));
            }
        }
        Ok((found, is_partial))
    }

    /// A customer's conversations on this inbox: those with an open contact first, and then the one that was active last.
    /// Without `subject`, their sign-ins say who they are.
    async fn own(
        &self,
        shared: &Shared,
        inbox: &Inbox,
        customer: CustomerId,
        subject: Option<&str>,
    ) -> Result<Vec<(ConversationId, Summary)>, PortError> {
        let (mut own, is_partial) = self.signed_in_to(shared, inbox, customer).await?;
        let subject = subject.or_else(|| own.iter().find_map(|(_, summary)| summary.subject(inbox)));
        if let Some(usual) = subject.map(|subject| ids::conversation(inbox.account, subject, true)) {
            own.retain(|(conversation, _)| *conversation != usual);
            own.push((usual, self.summary(&*shared.ingress, inbox.tenant, usual).await?));
        }
        // An open chat goes on. Otherwise the one that could not be read may be the newest.
        if is_partial && !own.iter().any(|(_, summary)| summary.is_open) {
            return Err(TRY_LATER);
        }
        own.sort_by_key(|(_, summary)| std::cmp::Reverse((summary.is_open, summary.at)));
        Ok(own)
    }

    /// The customer's conversations beside that of the grant; none for an anonymous visitor.
    pub(super) async fn others(
        &self,
        shared: &Shared,
        grant: &CustomerGrant,
        subject: Option<&str>,
    ) -> Result<Vec<Other>, PortError> {
        let Some(live) = shared.inboxes.of(grant.tenant, grant.account).filter(|_| !grant.customer.is_none()) else {
            return Ok(Vec::new());
        };
        let mut own = self.own(shared, &live.inbox, grant.customer, subject).await?;
        own.retain(|(conversation, summary)| *conversation != grant.conversation && summary.has_begun);
        let other = |(conversation, summary): (ConversationId, Summary)| Other {
            conversation: conversation_text(conversation),
            open: summary.is_open,
            at: summary.at.0,
            reply_n: summary.reply_n,
        };
        Ok(own.into_iter().map(other).collect())
    }

    /// The conversation for a verified customer: the open chat of the `visitor` that they were until now, if there is one. Otherwise
    /// `wanted`, if it is theirs, or else the first of [`Self::own`].
    pub(super) async fn choose(
        &self,
        shared: &Shared,
        inbox: &Inbox,
        subject: &str,
        visitor: Option<&str>,
        wanted: Option<ConversationId>,
    ) -> Result<Choice, PortError> {
        let (tenant, usual) = (inbox.tenant, ids::conversation(inbox.account, subject, true));
        if let Some(visitor) = visitor.filter(|_| !subject.contains(char::is_control)) {
            let anonymous = ids::conversation(inbox.account, visitor, false);
            let summary = self.summary(&*shared.ingress, tenant, anonymous).await?;
            if summary.is_open && summary.subject(inbox) == Some(subject) {
                return Ok(Choice::Own(anonymous));
            }
            if summary.is_open && summary.has_owner() == Ok(false) {
                return Ok(Choice::Anonymous(anonymous));
            }
        }
        let own = self.own(shared, inbox, ids::customer(tenant, subject), Some(subject)).await?;
        let chosen = own.iter().find(|(conversation, _)| Some(*conversation) == wanted).or(own.first());
        Ok(Choice::Own(chosen.map_or(usual, |(conversation, _)| *conversation)))
    }

    /// Logs a verified session's id, unless the transcript has it. It may have expired or been erased since it was summarised.
    pub(super) async fn log_verified(
        &self,
        shared: &Shared,
        inbox: &Inbox,
        subject: &str,
        grant: &CustomerGrant,
    ) -> Result<(), PortError> {
        let (CustomerGrant { tenant, account, conversation, customer }, ingress) = (grant.clone(), &*shared.ingress);
        let n = self.summary(ingress, tenant, conversation).await?.verified_n;
        let is_logged = n > 0 && verified_customer(&ingress.transcript(tenant, conversation, n - 1, 1).await?).is_some();
        if is_logged {
            return Ok(());
        }
        let (body, now_s) = (VerifiedCustomer::web(&inbox.name, subject).body(), (shared.config.clock)());
        let event = EventId(ids::derive(
            "tidegate/web/verified/1",
            &[&conversation.0.to_le_bytes(), &n.to_le_bytes(), &now_s.to_le_bytes()],
        ));
        let act = InboundAct::Annotate { kind: Annotation::Verified, body: body.as_bytes() };
        ingress.accept(tenant, Inbound { account, conversation, event, customer, known_n: 0, act }).await.map(drop)
    }

    /// Logs the sign-in, and says whether the conversation is now this customer's. Of two at once, only the first is logged.
    pub(super) async fn claim(
        &self,
        shared: &Shared,
        inbox: &Inbox,
        subject: &str,
        grant: &CustomerGrant,
    ) -> Result<bool, PortError> {
        let CustomerGrant { tenant, account, conversation, customer } = *grant;
        let (owner, event) =
            (body(inbox, subject), EventId(ids::derive("tidegate/web/sign-in/1", &[&conversation.0.to_le_bytes()])));
        let act = InboundAct::Annotate { kind: Annotation::SignIn, body: owner.as_bytes() };
        let sign_in = Inbound { account, conversation, event, customer, known_n: 0, act };
        if let Outcome::Refused(_) = shared.ingress.accept(tenant, sign_in).await? {
            return Ok(false);
        }
        shared.ingress.catch_up(tenant).await?;
        match self.summary(&*shared.ingress, tenant, conversation).await?.owner {
            Some(found) => Ok(*found == *owner.as_bytes()),
            None => Err(PortError::Busy { retry_after: Millis(200) }),
        }
    }
}

/// As [`SignIns::check`], for a rare request: it reads the whole transcript.
pub(crate) async fn check_once(ingress: &dyn Ingress, grant: &CustomerGrant) -> Result<(), Problem> {
    if !grant.customer.is_none() {
        return Ok(());
    }
    let summary = SignIns::default().summary(ingress, grant.tenant, grant.conversation).await;
    if summary.and_then(|summary| summary.has_owner()).map_err(|error| problem::of_port(&error))? {
        Err(superseded())
    } else {
        Ok(())
    }
}

pub(super) fn superseded() -> Problem {
    Problem::of("unauthorised", "the visitor has signed in: open a session with their identity")
}

impl Host {
    /// As [`Host::customer`], and refuses an anonymous token once its visitor has signed in. Use it before acting for them.
    pub async fn current_customer(&self, headers: &HeaderMap) -> Result<CustomerGrant, Problem> {
        let grant = self.customer(headers)?;
        check_once(&*self.ports.ingress, &grant).await?;
        Ok(grant)
    }
}
