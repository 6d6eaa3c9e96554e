//! What the desk's routes share: which mailboxes and threads an agent may use.

use crate::mailbox::{Mailbox, Mailboxes};
use crate::merge::THREADS_MAX;
use crate::post::{busy, too_large};
use crate::stored::Stored;
use crate::thread::Thread;
use std::sync::Arc;
use tidegate_channels::channel::Host;
use tidegate_http::Problem;
use tidegate_model::ConversationId;
use tidegate_model::output::{Item, Outcome};
use tidegate_model::port::{AgentGrant, BlobError, OpenClaim, PortError};

#[derive(Clone)]
pub(crate) struct Desk {
    pub host: Host,
    pub mailboxes: Arc<Mailboxes>,
}

pub(crate) fn port(error: PortError) -> Problem {
    Problem::of_port(&error)
}

/// Nobody learns whether it exists for somebody else.
pub(crate) fn unknown() -> Problem {
    Problem::of("unknown", "no such mailbox or message for this agent")
}

pub(crate) fn files(error: BlobError) -> Problem {
    match error {
        BlobError::Unknown => unknown(),
        BlobError::TooBig { limit } => too_large(limit as usize),
        BlobError::TenantFull { .. } | BlobError::DiskFull | BlobError::TooMuch { .. } => {
            Problem::of("no-room", "the file quota or the disk is full")
        }
        BlobError::Damaged => Problem::of("damaged-file", "the stored message is corrupt"),
        _ => busy(),
    }
}

/// The conversation's last item after an input that was taken.
pub(crate) fn done(outcome: Result<Outcome, PortError>) -> Result<u32, Problem> {
    match outcome.map_err(port)? {
        Outcome::Done { n, .. } | Outcome::Duplicate { n } => Ok(n),
        refused => Err(Problem::of_outcome(refused).unwrap_or_else(busy)),
    }
}

pub(crate) fn hex(conversation: ConversationId) -> String {
    format!("{:032x}", conversation.0)
}

impl Desk {
    pub(crate) fn mailbox(&self, agent: &AgentGrant, name: &str) -> Option<Arc<Mailbox>> {
        self.mailboxes.get(agent.tenant, name)
    }

    /// The thread with this id, whoever may read it.
    pub(crate) async fn thread(&self, agent: &AgentGrant, id: &str) -> Result<Thread, Problem> {
        let id = u128::from_str_radix(id, 16).map_err(|_| unknown())?;
        Thread::read(&self.host, agent.tenant, ConversationId(id)).await.map_err(port)
    }

    /// The mailbox that a thread belongs to.
    pub(crate) async fn mailbox_of(&self, agent: &AgentGrant, thread: &Thread) -> Result<Arc<Mailbox>, Problem> {
        let name = Stored::mailbox_of(&self.host, agent.tenant, &thread.items).await.map_err(files)?;
        name.and_then(|name| self.mailbox(agent, &name)).ok_or_else(unknown)
    }

    /// The agent's claims that are not in wrap-up.
    pub(crate) async fn claims(&self, agent: &AgentGrant) -> Result<Vec<OpenClaim>, Problem> {
        let mut claims = self.host.seats.snapshot(agent.tenant, agent.seat).await.map_err(port)?.claims;
        claims.retain(|claim| claim.wrap_up_until.is_none());
        Ok(claims)
    }

    /// Whether the agent serves, keeps or has team access to this thread, a linked one, or one that it was merged into.
    pub(crate) async fn may_read(&self, agent: &AgentGrant, thread: &Thread) -> Result<bool, Problem> {
        let (host, mut id, mut next) = (&self.host, thread.conversation, thread.merged_into());
        for _ in 0..THREADS_MAX {
            if host.serves(agent, id).await.map_err(port)?
                || host.seats.is_assignee(agent.tenant, agent.seat, id).await.map_err(port)?
                || host.seats.has_team_access(agent.tenant, agent.seat, id).await.map_err(port)?
            {
                return Ok(true);
            }
            let Some(into) = next else { break };
            (id, next) = (into, Thread::read(host, agent.tenant, into).await.map_err(port)?.merged_into());
        }
        Ok(false)
    }

    /// The place and content of one message, if the agent sent it, or may read its thread or its contact.
    pub(crate) async fn open(&self, agent: &AgentGrant, thread: &Thread, n: &str) -> Result<(usize, Stored), Problem> {
        let at = thread.items.iter().position(|item| Ok(item.n) == n.parse()).ok_or_else(unknown)?;
        let Item::Mail { seat, .. } = thread.items[at].item else { return Err(unknown()) };
        let may_read = self.may_read(agent, thread).await?
            || self
                .host
                .seats
                .may_read_past(agent.tenant, agent.seat, thread.conversation, Some(thread.items[at].at))
                .await
                .map_err(port)?;
        if !may_read && seat != agent.seat {
            return Err(unknown());
        }
        let stored = Stored::read(&self.host, agent.tenant, &thread.items[at]).await.map_err(files)?;
        // The seat may have had another agent then.
        if !may_read && self.host.seats.status(agent.tenant, seat).await.map_err(port)?.removals != stored.stamp.removals {
            return Err(unknown());
        }
        Ok((at, stored))
    }
}
