//! The invitation with which somebody becomes an installation's first administrator.
//!
//! A running node keeps a random code in memory. A signed code works wherever the node's secret is known: at any node of a cluster,
//! and at a node that starts later. Both end for good once there is an administrator.

use crate::administration::Administration;
use crate::error::Error;
use crate::users::{INVITATION_LIFE_MS, NODE, User, hash_of, new_code};
use serde::{Deserialize, Serialize};
use tidegate_feature::kinds;
use tidegate_store::auth::Role;
use tidegate_store::documents::Document;

/// Keeps a code from working again when the administrator is reset or removed.
#[derive(Serialize, Deserialize)]
struct SpentCodes {
    /// Codes that expire by then were made before the last administrator joined.
    until_ms: u64,
}

impl Document for SpentCodes {
    const KIND: u8 = kinds::SPENT_CODES.number;
    const COUNT_MAX: usize = 1;
}

/// A signed code, and its expiry. `key` is the one that the node signs with.
pub fn first_administrator_code(key: &[u8; 32], now_ms: u64) -> (String, u64) {
    let until_ms = now_ms + INVITATION_LIFE_MS;
    (signed_code(key, until_ms), until_ms)
}

/// The expiry and a signature, 64 hexadecimal digits in all.
fn signed_code(key: &[u8; 32], until_ms: u64) -> String {
    let signature = blake3::keyed_hash(&blake3::derive_key("tidegate first administrator", key), &until_ms.to_le_bytes());
    format!("{until_ms:016x}{}", &signature.to_hex()[..48])
}

/// The expiry of a code that was signed with this key.
fn signed_until_ms(key: &[u8; 32], code: &str) -> Option<u64> {
    let until_ms = u64::from_str_radix(code.get(..16)?, 16).ok()?;
    (hash_of(&signed_code(key, until_ms)) == hash_of(code)).then_some(until_ms)
}

impl User {
    pub(crate) fn administers_node(&self) -> bool {
        self.has_role(Role::Admin) && self.tenant.is_none() && self.has_password()
    }
}

impl Administration {
    fn has_administrator(&self) -> bool {
        self.stored_users(Some(NODE)).iter().any(User::administers_node)
    }

    /// A code with which somebody becomes the first administrator; none if there is one. On a single node it replaces an earlier
    /// code of this method. In a cluster every node accepts it.
    pub fn invite_first_administrator(&self) -> Option<String> {
        let store = self.store().ok().filter(|_| !self.has_administrator())?;
        let (signed, until_ms) = first_administrator_code(self.signing_keys(store).first()?, store.documents.now_ms());
        let code = if self.cells.first().cluster().is_some() { signed } else { new_code("").ok()? };
        *store.first_invitation.lock() = Some((hash_of(&code), until_ms));
        Some(code)
    }

    /// Whether this code still creates the first administrator.
    pub(crate) fn is_first_invitation(&self, code: &str) -> bool {
        let Ok(store) = self.store() else { return false };
        let in_memory = store.first_invitation.lock().clone().filter(|(hash, _)| *hash == hash_of(code));
        let spent_ms = store.documents.get::<SpentCodes>(NODE, "").map_or(0, |spent| spent.until_ms);
        let signed =
            self.signing_keys(store).iter().find_map(|key| signed_until_ms(key, code)).filter(|until_ms| spent_ms < *until_ms);
        let until_ms = in_memory.map(|(_, until_ms)| until_ms).or(signed);
        until_ms.is_some_and(|until_ms| store.documents.now_ms() < until_ms) && !self.has_administrator()
    }

    /// Ends every code that was made so far.
    pub(crate) async fn end_first_invitations(&self) -> Result<(), Error> {
        let store = self.store()?;
        *store.first_invitation.lock() = None;
        let until_ms = store.documents.now_ms() + INVITATION_LIFE_MS;
        self.write_document(NODE, "", move |_| Ok(Some(SpentCodes { until_ms }))).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_holds_its_expiry_under_one_key() {
        let (code, until_ms) = first_administrator_code(&[1; 32], 5);
        assert_eq!((until_ms, signed_until_ms(&[1; 32], &code)), (5 + 7 * 86_400_000, Some(until_ms)));
        let extended = format!("1{}", &code[1..]);
        assert_eq!(
            [signed_until_ms(&[2; 32], &code), signed_until_ms(&[1; 32], &extended), signed_until_ms(&[1; 32], "é")],
            [None; 3]
        );
    }
}
