//! [`Admitted`] remembers for a moment what admission control said of a conversation.
//!
//! A session and the `begin` that follows it are one customer, and count once. A page that stays open longer counts again when it
//! opens a contact. Otherwise pages could gather in a quiet hour and all begin at once, at the cost of other tenants.

use parking_lot::Mutex;
use serde::Deserialize;
use std::collections::HashMap;
use tidegate_model::port::{CustomerGrant, Ingress};
use tidegate_model::{ConversationId, Millis, TenantId, Timestamp};

/// How long an admission lasts. It also covers the time until the node sees the new contact as open.
const ADMITTED_FOR: Millis = Millis(5_000);
/// How long a refusal lasts, so that messages already on their way do not overtake the refused one.
const REFUSED_FOR: Millis = Millis(250);

#[derive(Default)]
pub(crate) struct Admitted(Mutex<Table>);

#[derive(Default)]
struct Table {
    decisions: HashMap<(TenantId, ConversationId), Decision>,
    sweep_at: Timestamp,
}

#[derive(Clone, Copy)]
struct Decision {
    until: Timestamp,
    result: Result<(), Millis>,
}

impl Admitted {
    /// Asks admission control, unless it has just answered. The error is the delay before a retry.
    pub(crate) fn check(&self, ingress: &dyn Ingress, grant: &CustomerGrant, now: Timestamp) -> Result<(), Millis> {
        let known = self.0.lock().decisions.get(&(grant.tenant, grant.conversation)).copied();
        if let Some(decision) = known.filter(|decision| now < decision.until) {
            return decision.result;
        }
        let result = ingress.admit(grant.tenant, grant.account, grant.conversation);
        let life = result.map_or_else(|retry_after| retry_after.min(REFUSED_FOR), |()| ADMITTED_FOR);
        self.keep(grant, now, Decision { until: now + life, result });
        result
    }

    /// A session was admitted just now.
    pub(crate) fn note(&self, grant: &CustomerGrant, now: Timestamp) {
        self.keep(grant, now, Decision { until: now + ADMITTED_FOR, result: Ok(()) });
    }

    /// A verified token shows when another node admitted its session. One issued now would expire at `fresh_expiry_s`.
    pub(crate) fn note_token(&self, grant: &CustomerGrant, token: &str, fresh_expiry_s: u64, now: Timestamp) {
        #[derive(Deserialize)]
        struct Expiry {
            exp: u64,
        }
        let Ok(token) = jsonwebtoken::dangerous::insecure_decode::<Expiry>(token) else { return };
        // The other node's clock may be a little ahead.
        let left_ms = ADMITTED_FOR.0.saturating_sub(fresh_expiry_s.abs_diff(token.claims.exp).saturating_mul(1_000));
        if left_ms > 0 {
            self.keep(grant, now, Decision { until: now + Millis(left_ms), result: Ok(()) });
        }
    }

    fn keep(&self, grant: &CustomerGrant, now: Timestamp, decision: Decision) {
        let mut table = self.0.lock();
        if now >= table.sweep_at {
            table.sweep_at = now + ADMITTED_FOR;
            table.decisions.retain(|_, decision| now < decision.until);
            let room = table.decisions.len() * 4;
            table.decisions.shrink_to(room);
        }
        let kept = table.decisions.entry((grant.tenant, grant.conversation)).or_insert(decision);
        if kept.result.is_err() || kept.until < decision.until {
            *kept = decision;
        }
    }
}
