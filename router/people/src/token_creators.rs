//! Who has made a token. Removing a user ends the desk tokens that they drew, and names the API tokens that they leave behind.
//!
//! It is stored apart from the tokens, because earlier releases refuse a token with an unknown field, and desk tokens are not stored.

use crate::administration::{Administration, AgentKey};
use crate::error::Error;
use crate::sessions::is_persons_session;
use crate::users::{NODE, User};
use serde::{Deserialize, Serialize};
use tidegate_feature::kinds;
use tidegate_model::{SeatId, TenantId};
use tidegate_store::auth::{AdminGrant, TokenView};
use tidegate_store::documents::Document;

/// The drawers that a seat remembers, and the rotators that a token does. Beyond it, the earliest are forgotten.
const CALLERS_MAX: usize = 64;
/// After so many new tokens of a tenant, the creators of those that are gone are forgotten.
const SWEEP_EVERY: usize = 64;

/// The name of the session or the token that asked, and the tenant that it was bound to.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Caller {
    name: String,
    tenant: Option<u32>,
}

/// Under the token's id, in the token's tenant.
#[derive(Clone, Serialize, Deserialize)]
struct Creator {
    token: String,
    /// None for a token of an earlier release.
    caller: Option<Caller>,
    /// Whoever has had a secret of it could have drawn each later one. The latest come first.
    rotators: Vec<Caller>,
}

/// Under the seat's number.
#[derive(Clone, Serialize, Deserialize)]
struct Drawers {
    seat: u64,
    removals: u32,
    /// Each with the end of their latest token, in milliseconds since the Unix epoch.
    callers: Vec<(Caller, u64)>,
}

impl Document for Creator {
    const KIND: u8 = kinds::TOKEN_CREATOR.number;
    /// One for each token, and tokens have their own limit.
    const COUNT_MAX: usize = usize::MAX;
}

impl Document for Drawers {
    const KIND: u8 = kinds::DESK_TOKEN_DRAWERS.number;
    const COUNT_MAX: usize = 1_000_000;
}

impl Caller {
    fn of(grant: &AdminGrant) -> Self {
        Self { name: grant.name.clone(), tenant: grant.tenant.map(|tenant| tenant.0) }
    }

    fn is(&self, user: &User) -> bool {
        self.tenant == user.tenant && user.session_names().contains(&self.name)
    }
}

fn home(token: &TokenView) -> TenantId {
    token.tenant.map_or(NODE, TenantId)
}

impl Administration {
    /// Notes who has made or rotated a token, and at times forgets the creators of those that are gone. The token is valid even if this fails.
    pub async fn note_holder(&self, token: &TokenView, grant: &AdminGrant, is_new: bool) {
        let Ok(documents) = self.documents() else { return };
        let Ok(issuer) = self.issuer() else { return };
        let tenant = home(token);
        let id = token.id.clone();
        let holder = Caller::of(grant);
        let note = move |before: Option<Creator>| {
            let mut made = before.filter(|_| !is_new).unwrap_or(Creator { token: id, caller: None, rotators: Vec::new() });
            if is_new {
                made.caller = Some(holder);
            } else if !made.rotators.contains(&holder) {
                made.rotators.insert(0, holder);
                made.rotators.truncate(CALLERS_MAX);
            }
            Ok(Some(made))
        };
        if let Err(error) = self.write_document(tenant, &token.id, note).await {
            return tracing::warn!(token = token.id, "the creator of a token is only in the audit log: {error}");
        }
        if documents.count::<Creator>(tenant).is_multiple_of(SWEEP_EVERY) {
            for gone in documents.list::<Creator>(tenant).into_iter().filter(|old| issuer.tokens.view(&old.token).is_none()) {
                let _or_next_time = self.write_document(tenant, &gone.token, |_: Option<Creator>| Ok(None)).await;
            }
        }
    }

    fn creator(&self, token: &TokenView) -> Option<Creator> {
        self.documents().ok()?.get(home(token), &token.id)
    }

    /// The name of the session or the token that made a token, if this shard knows it.
    pub fn creator_of(&self, token: &TokenView) -> Option<String> {
        Some(self.creator(token)?.caller?.name)
    }

    /// The ids of the valid API tokens that a user has made or rotated, in person or with such a token.
    pub fn tokens_made_by(&self, user: &User) -> Vec<String> {
        let Ok(documents) = self.documents() else { return Vec::new() };
        let Ok(issuer) = self.issuer() else { return Vec::new() };
        let mut others: Vec<_> =
            issuer.tokens.list().into_iter().filter_map(|token| Some((self.creator(&token)?, token))).collect();
        let mut theirs: Vec<TokenView> = Vec::new();
        loop {
            let is_theirs = |caller: &Caller| {
                caller.is(user) || theirs.iter().any(|own| own.name == caller.name && own.tenant == caller.tenant)
            };
            let found = others.extract_if(.., |(made, _)| made.caller.iter().chain(&made.rotators).any(is_theirs));
            let found: Vec<_> = found.map(|(_, token)| token).collect();
            if found.is_empty() {
                break;
            }
            theirs.extend(found);
        }
        theirs.retain(|token| token.revoked_ms.is_none() && documents.now_ms() < token.expires_ms);
        theirs.into_iter().map(|token| token.id).collect()
    }

    /// Call it before a desk token is handed out. Only a person's are noted: a program draws them for the agents themselves.
    pub async fn note_drawer(&self, agent: AgentKey, grant: &AdminGrant, life_s: u64) -> Result<(), Error> {
        let Some(documents) = self.documents().ok().filter(|_| is_persons_session(grant)) else { return Ok(()) };
        let now_ms = documents.now_ms();
        let caller = Caller::of(grant);
        let add = move |before: Option<Drawers>| {
            let mut callers =
                before.filter(|before| before.removals == agent.removals).map(|before| before.callers).unwrap_or_default();
            let earlier = callers.extract_if(.., |(other, _)| *other == caller).map(|(_, until_ms)| until_ms);
            let until_ms = earlier.fold(now_ms + life_s * 1_000, u64::max);
            callers.push((caller, until_ms));
            callers.retain(|(_, until_ms)| *until_ms > now_ms);
            callers.sort_by_key(|(_, until_ms)| std::cmp::Reverse(*until_ms));
            callers.truncate(CALLERS_MAX);
            Ok(Some(Drawers { seat: agent.seat.0, removals: agent.removals, callers }))
        };
        self.write_document(agent.tenant, &agent.seat.0.to_string(), add).await
    }

    /// Ends the desk tokens of the seats for which a user has drawn one that is still valid.
    pub(crate) async fn end_drawn_tokens(&self, user: &User) -> Result<(), Error> {
        let documents = self.documents()?;
        let tenants = user.tenant.map_or_else(|| documents.tenants_with::<Drawers>(), |tenant| vec![TenantId(tenant)]);
        for tenant in tenants.into_iter().filter(|tenant| self.knows_tenant(*tenant)) {
            for Drawers { seat, removals, callers } in documents.list::<Drawers>(tenant) {
                if callers.iter().any(|(caller, until_ms)| caller.is(user) && documents.now_ms() < *until_ms) {
                    self.revoke_seat(AgentKey { tenant, seat: SeatId(seat), removals }).await?;
                    self.write_document(tenant, &seat.to_string(), |_: Option<Drawers>| Ok(None)).await?;
                }
            }
        }
        Ok(())
    }
}
