//! A visitor who signs in during a chat keeps it.
//!
//! The anonymous conversation gets an [`Annotation::SignIn`] item with the inbox and the verified id. From then on it is that
//! customer's: their sessions may open it, and its visitor id and anonymous tokens no longer do. The transcript is the only record,
//! so every node agrees, and the record lasts as long as what it protects. [`SignIns`] remembers how far this node has read.

use crate::config::Inbox;
use crate::ids;
use crate::problem::Problem;
use crate::shared::Shared;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use tidegate_model::annotation::Annotation;
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::output::{Item, Outcome};
use tidegate_model::port::{CustomerGrant, ERASED, PortError};
use tidegate_model::{ConversationId, EventId, Millis, TenantId, Timestamp};

/// Conversations whose summaries a node keeps.
const REMEMBERED_MAX: usize = 65_536;
/// A customer's newest conversations, among which a session looks for the one that they signed in to.
const LOOKED_AT_MAX: usize = 8;
const PAGE: usize = 256;

/// What a transcript says, up to item `n`.
#[derive(Clone, Debug, Default)]
struct Summary {
    n: u32,
    at: Timestamp,
    is_open: bool,
    /// The body of its first sign-in.
    owner: Option<Arc<[u8]>>,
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

impl SignIns {
    /// Reads what is new in a transcript.
    async fn summary(&self, shared: &Shared, tenant: TenantId, conversation: ConversationId) -> Result<Summary, PortError> {
        let mut summary = self.summaries.lock().get(&(tenant, conversation)).cloned().unwrap_or_default();
        let mut is_whole = true;
        loop {
            // The last known item is read again, because a forgotten conversation's numbers begin anew.
            let items = match shared.ingress.transcript(tenant, conversation, summary.n.saturating_sub(1), PAGE).await {
                Err(PortError::Unknown) => Vec::new(),
                read => read?,
            };
            let known = summary.n;
            if known > 0 && items.first().is_none_or(|item| (item.n, item.at) != (known, summary.at)) {
                summary = Summary::default();
                continue;
            }
            for item in items.iter().filter(|item| item.n > known) {
                is_whole &= item.n == summary.n + 1;
                (summary.n, summary.at) = (item.n, item.at);
                match item.item {
                    Item::Began { .. } => summary.is_open = true,
                    Item::Ended { .. } => summary.is_open = false,
                    Item::Annotated { kind: Annotation::SignIn } => _ = summary.owner.get_or_insert_with(|| Arc::clone(&item.body)),
                    _ => {}
                }
            }
            if summary.n == known {
                break;
            }
        }
        if is_whole && summary.n > 0 && summary.owner.as_ref().is_none_or(|owner| !owner.is_empty()) {
            let mut summaries = self.summaries.lock();
            if summaries.len() >= REMEMBERED_MAX {
                summaries.clear();
            }
            summaries.insert((tenant, conversation), summary.clone());
        }
        Ok(summary)
    }

    /// Whether the grant is an anonymous one for a conversation in which somebody has signed in.
    pub(super) async fn is_superseded(&self, shared: &Shared, grant: &CustomerGrant) -> Result<bool, PortError> {
        let has_sign_in = shared.inbox_of(grant.tenant, grant.account).is_some_and(|inbox| inbox.site_keys.is_some());
        Ok(has_sign_in && grant.customer.is_none() && self.summary(shared, grant.tenant, grant.conversation).await?.owner.is_some())
    }

    /// Refuses such a grant. Call it before a write, and after a read, so that it has seen all that was read.
    pub(crate) async fn check(&self, shared: &Shared, grant: &CustomerGrant) -> Result<(), Problem> {
        if self.is_superseded(shared, grant).await.map_err(|error| Problem::port(&error))? { Err(superseded()) } else { Ok(()) }
    }

    /// The conversation for a verified customer: the open chat of the `visitor` that they were until now, if there is one. Otherwise,
    /// of their own on this inbox, one with an open contact goes first, and then the one that was active last.
    pub(super) async fn choose(
        &self,
        shared: &Shared,
        inbox: &Inbox,
        subject: &str,
        visitor: Option<&str>,
    ) -> Result<Choice, PortError> {
        let (tenant, usual, owner) = (inbox.tenant, ids::conversation(inbox.account, subject, true), body(inbox, subject));
        if let Some(visitor) = visitor.filter(|_| !subject.contains(char::is_control)) {
            let anonymous = ids::conversation(inbox.account, visitor, false);
            let summary = self.summary(shared, tenant, anonymous).await?;
            if summary.is_open && summary.owner.as_deref() == Some(owner.as_bytes()) {
                return Ok(Choice::Own(anonymous));
            }
            if summary.is_open
                && summary.owner.is_none()
                && shared.ingress.logic_version(tenant).await? >= Annotation::SignIn.since()
            {
                return Ok(Choice::Anonymous(anonymous));
            }
        }
        let known = shared.ingress.conversations_of(tenant, ids::customer(tenant, subject)).await?;
        let mut best = None;
        for conversation in known.into_iter().filter(|conversation| *conversation != usual).take(LOOKED_AT_MAX) {
            let summary = self.summary(shared, tenant, conversation).await?;
            // Retention may have removed the body. The conversation's key still names this customer.
            if summary.owner.is_some_and(|found| *found == *owner.as_bytes() || *found == *ERASED) {
                best = best.max(Some(((summary.is_open, summary.at), conversation)));
            }
        }
        let Some((rank, conversation)) = best else { return Ok(Choice::Own(usual)) };
        let summary = self.summary(shared, tenant, usual).await?;
        Ok(Choice::Own(if rank >= (summary.is_open, summary.at) { conversation } else { usual }))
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
        match self.summary(shared, tenant, conversation).await?.owner {
            Some(found) => Ok(*found == *owner.as_bytes()),
            None => Err(PortError::Busy { retry_after: Millis(200) }),
        }
    }
}

pub(super) fn superseded() -> Problem {
    Problem::of("unauthorised", "the visitor has signed in: open a session with their identity")
}
