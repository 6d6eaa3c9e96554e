//! [`Admitted`] remembers for a moment what admission control said of a conversation.
//!
//! A session and the `begin` that follows it are one customer, and count once. But pages could gather in a quiet hour and all begin at
//! once, at the cost of other tenants. So each session leaves its tenant a credit, of which only a few are kept. A customer who takes
//! some time to write uses one, and counts again if there is none.

use parking_lot::Mutex;
use serde::Deserialize;
use std::collections::HashMap;
use tidegate_model::port::{CustomerGrant, Ingress};
use tidegate_model::{ConversationId, Millis, TenantId, Timestamp};

/// How long an admission lasts. It also covers the time until the node sees the new contact as open.
const ADMITTED_FOR: Millis = Millis(5_000);
/// How long a session's customer may use a credit.
const CREDITED_FOR: Millis = Millis(120_000);
/// The credits that a tenant keeps: enough for the chance variation between the rates of sessions and of first messages.
const CREDITS_MAX: u32 = 50;
/// How long a refusal lasts, so that messages already on their way do not overtake the refused one.
const REFUSED_FOR: Millis = Millis(250);

#[derive(Default)]
pub(crate) struct Admitted(Mutex<Table>);

#[derive(Default)]
struct Table {
    decisions: HashMap<(TenantId, ConversationId), Decision>,
    /// The sessions that have not opened a contact yet, each with the end of its [`CREDITED_FOR`].
    sessions: HashMap<(TenantId, ConversationId), Timestamp>,
    credits: HashMap<TenantId, u32>,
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
        self.decide(grant, now, || ingress.admit(grant.tenant, grant.account, grant.conversation))
    }

    fn decide(&self, grant: &CustomerGrant, now: Timestamp, ask: impl FnOnce() -> Result<(), Millis>) -> Result<(), Millis> {
        let key = (grant.tenant, grant.conversation);
        let (known, has_credit) = {
            let mut table = self.0.lock();
            (table.decisions.get(&key).copied(), table.take_credit(key, now))
        };
        if let Some(decision) = known.filter(|decision| now < decision.until) {
            return decision.result;
        }
        let result = if has_credit { Ok(()) } else { ask() };
        let life = result.map_or_else(|retry_after| retry_after.min(REFUSED_FOR), |()| ADMITTED_FOR);
        self.0.lock().keep(grant, now, Decision { until: now + life, result });
        result
    }

    /// A session was admitted just now.
    pub(crate) fn note(&self, grant: &CustomerGrant, now: Timestamp) {
        let mut table = self.0.lock();
        table.keep(grant, now, Decision { until: now + ADMITTED_FOR, result: Ok(()) });
        table.sessions.insert((grant.tenant, grant.conversation), now + CREDITED_FOR);
        let credits = table.credits.entry(grant.tenant).or_default();
        *credits = CREDITS_MAX.min(*credits + 1);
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
            self.0.lock().keep(grant, now, Decision { until: now + Millis(left_ms), result: Ok(()) });
        }
    }
}

impl Table {
    /// Each session can take one, once.
    fn take_credit(&mut self, key: (TenantId, ConversationId), now: Timestamp) -> bool {
        self.sessions.remove(&key).is_some_and(|until| now < until)
            && self.credits.get_mut(&key.0).filter(|credits| **credits > 0).map(|credits| *credits -= 1).is_some()
    }

    fn keep(&mut self, grant: &CustomerGrant, now: Timestamp, decision: Decision) {
        if now >= self.sweep_at {
            self.sweep_at = now + ADMITTED_FOR;
            self.decisions.retain(|_, decision| now < decision.until);
            self.decisions.shrink_to(self.decisions.len() * 4);
            self.sessions.retain(|_, until| now < *until);
            self.sessions.shrink_to(self.sessions.len() * 4);
        }
        let kept = self.decisions.entry((grant.tenant, grant.conversation)).or_insert(decision);
        if kept.result.is_err() || kept.until < decision.until {
            *kept = decision;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::{AccountId, CustomerId};

    fn grant(tenant: u32, conversation: u64) -> CustomerGrant {
        let conversation = ConversationId(conversation.into());
        CustomerGrant { tenant: TenantId(tenant), account: AccountId(1), conversation, customer: CustomerId::NONE }
    }

    /// Whether the customer may begin on a node that admits nobody.
    fn begins(admitted: &Admitted, grant: &CustomerGrant, at_ms: u64) -> bool {
        admitted.decide(grant, Timestamp(at_ms), || Err(Millis(1_000))).is_ok()
    }

    #[test]
    fn a_stream_of_customers_who_write_for_half_a_minute_counts_once() {
        let admitted = Admitted::default();
        for n in 0..1_000 {
            admitted.note(&grant(1, n), Timestamp(n * 100));
            assert!(n < 300 || begins(&admitted, &grant(1, n - 300), n * 100), "{n}");
        }
        assert!(!begins(&admitted, &grant(1, 0), 100_000), "a second contact counts");
        assert!(!begins(&admitted, &grant(1, 999), 300_000), "and so does a page that was left open");
    }

    #[test]
    fn pages_that_gather_count_again_and_take_no_other_tenants_credit() {
        let admitted = Admitted::default();
        admitted.note(&grant(2, 1), Timestamp(0));
        (0..1_000).for_each(|n| admitted.note(&grant(1, n), Timestamp(n)));
        assert_eq!((0..1_000).filter(|n| begins(&admitted, &grant(1, *n), 10_000)).count(), 50);
        assert!(begins(&admitted, &grant(2, 1), 10_000));
    }
}
