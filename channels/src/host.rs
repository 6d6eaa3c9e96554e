//! What channels with routes of their own ask of their [`Host`].

use crate::channel::Host;
use axum::http::{HeaderMap, header};
use tidegate_http::Problem;
use tidegate_model::port::{AgentGrant, Authenticator, CustomerGrant, PortError, TranscriptItem};
use tidegate_model::unavailable::whole;
use tidegate_model::{ConversationId, TenantId};

fn bearer(headers: &HeaderMap) -> &str {
    let value = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
    value.and_then(|value| value.strip_prefix("Bearer ")).unwrap_or_default()
}

impl Host {
    /// The agent whose token a request bears. A suspended tenant's agent is refused, unless they are in a call.
    pub async fn agent(&self, headers: &HeaderMap) -> Result<AgentGrant, Problem> {
        let refused = || Problem::of("unauthorised", "send Authorization: Bearer with a valid agent's token");
        let (grant, generation) = self.authority.agent_with_generation(bearer(headers)).map_err(|_| refused())?;
        let status = self.seats.status(grant.tenant, grant.seat).await.map_err(|error| Problem::of_port(&error))?;
        match self.ports.ingress.check_active(grant.tenant) {
            Err(PortError::Suspended) if status.is_in_call => {}
            checked => checked.map_err(|error| Problem::of_port(&error))?,
        }
        if generation.is_some_and(|own| own < status.generation) { Err(refused()) } else { Ok(grant) }
    }

    /// The web customer whose token a request bears.
    pub fn customer(&self, headers: &HeaderMap) -> Result<CustomerGrant, Problem> {
        let refused = |_| Problem::of("unauthorised", "send Authorization: Bearer with a session's token");
        self.authority.customer(bearer(headers)).map_err(refused)
    }

    /// Whether an agent has a claim in a conversation, or in one that is linked to it.
    pub async fn serves(&self, agent: &AgentGrant, conversation: ConversationId) -> Result<bool, PortError> {
        let claims = self.seats.snapshot(agent.tenant, agent.seat).await?.claims;
        let mut served: Vec<_> = claims.iter().map(|claim| claim.conversation).collect();
        let mut unread = Ok(false);
        for claim in claims {
            if !served.contains(&conversation) {
                match self.seats.history(agent.tenant, agent.seat, claim.conversation).await {
                    Ok(linked) => served.extend(linked.iter().map(|other| other.conversation)),
                    Err(PortError::Unknown) => {}
                    Err(error) => unread = Err(error),
                }
            }
        }
        if served.contains(&conversation) { Ok(true) } else { unread }
    }

    /// Every item after number `after`; none of an unknown conversation. It fails while any of them is unavailable.
    pub async fn transcript(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
    ) -> Result<Vec<TranscriptItem>, PortError> {
        const PAGE: usize = 64;
        let mut items: Vec<TranscriptItem> = Vec::new();
        loop {
            let after = items.last().map_or(after, |item| item.n);
            let page = match self.ports.ingress.transcript(tenant, conversation, after, PAGE).await {
                Err(PortError::Unknown) => Vec::new(),
                page => whole(page?)?,
            };
            let is_last = page.len() < PAGE;
            items.extend(page);
            if is_last {
                return Ok(items);
            }
        }
    }
}
