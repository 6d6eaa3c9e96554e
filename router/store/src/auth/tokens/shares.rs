//! The shares of the token table. Each tenant has its own, and each person one for their sessions, so nobody fills it for another.

use super::{Row, TokensError};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Live sessions of one person. A further sign-in ends the oldest.
const SESSIONS_MAX: usize = 32;
/// See [`stored_token_name`].
const NOT_A_SESSION: &str = "token:";

/// Whether a token of this name is a person's session.
pub fn is_session(name: &str) -> bool {
    name.starts_with("user:") || name.starts_with("oidc:")
}

/// The name under which an API token is stored and audited. One that looks like a session's gets a prefix, so that no node of any
/// release takes the token for that person.
pub fn stored_token_name(given: &str) -> String {
    if needs_prefix(given) { format!("{NOT_A_SESSION}{given}") } else { given.to_owned() }
}

/// The reverse of [`stored_token_name`].
pub fn given_token_name(stored: &str) -> &str {
    stored.strip_prefix(NOT_A_SESSION).filter(|given| needs_prefix(given)).unwrap_or(stored)
}

fn needs_prefix(name: &str) -> bool {
    is_session(name.trim_start_matches(NOT_A_SESSION))
}

/// The rows that count towards one limit.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Share<'a> {
    tenant: Option<u32>,
    person: Option<&'a str>,
}

impl<'a> Share<'a> {
    pub(super) fn of(name: &'a str, tenant: Option<u32>) -> Self {
        Self { tenant, person: is_session(name).then_some(name) }
    }

    /// Its rows, dead ones included, if a tenant may have `limit` tokens.
    pub(super) fn rows_max(self, limit: usize) -> usize {
        if self.person.is_some() { 2 * SESSIONS_MAX } else { limit }
    }

    /// Makes room for one more token.
    pub(super) fn make_room(self, rows: &mut BTreeMap<String, Arc<Row>>, now: u64, limit: usize) -> Result<(), TokensError> {
        let own = rows.values().filter(|row| Share::of(&row.name, row.tenant) == self).cloned();
        let (mut live, mut dead): (Vec<_>, Vec<_>) = own.partition(|row| row.is_alive(now));
        if self.person.is_none() && live.len() >= limit {
            return Err(TokensError::TooMany);
        }
        // Expired rows go first: a revoked one still tells a node that was away of its revocation.
        dead.sort_by_key(|row| (row.expires_ms > now, row.ended_ms()));
        for row in dead.iter().take((live.len() + dead.len() + 1).saturating_sub(self.rows_max(limit))) {
            rows.remove(&row.id);
        }
        live.sort_by_key(|row| std::cmp::Reverse(row.changed_ms));
        for row in live.iter().skip(SESSIONS_MAX - 1).filter(|_| self.person.is_some()) {
            rows.insert(row.id.clone(), Arc::new(Row { revoked_ms: Some(now), before: None, ..row.copy() }));
        }
        Ok(())
    }
}
