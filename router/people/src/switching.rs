//! What a sign-in opens: the tenants and roles to choose from, and the token with which somebody switches between them.
//!
//! A session has one role in one tenant, and never leads to another: that tenant's administrator can obtain its token. A switch token
//! is a signed [`Proof`] of the sign-in itself. Each switch works out anew what the proof opens, so removals and resets count at once.

use crate::administration::{Administration, TotpRule};
use crate::error::Error;
use crate::oidc::{Identity, Person, Provider};
use crate::users::User;
use data_encoding::BASE64URL_NOPAD;
use serde::{Deserialize, Serialize};
use tidegate_model::{SeatId, TenantId};
use tidegate_store::auth::{AdminGrant, Role, is_session};

/// A role in a tenant that somebody may choose.
#[non_exhaustive]
pub struct Choice {
    /// None for all tenants.
    pub tenant: Option<u32>,
    /// The tenant's name, if it has one.
    pub tenant_name: Option<String>,
    /// The role there.
    pub role: Role,
}

/// Narrows the choices. The first one that is left is taken.
#[derive(Clone, Copy, Default)]
pub struct Wanted {
    /// Any, if none.
    pub tenant: Option<u32>,
    /// Any, if none.
    pub role: Option<Role>,
}

/// How somebody proved who they are.
#[derive(Serialize, Deserialize)]
pub(crate) enum Proof {
    Password {
        login: String,
        /// A [`fingerprint`] of each stored hash that the password matched.
        hashes: Vec<String>,
        /// The authenticator app whose code was given.
        app: Option<u64>,
    },
    SingleSignOn(Identity),
}

/// A session that a proof may open.
pub(crate) struct Access {
    /// Named as the session's token.
    pub(crate) person: Person,
    /// The count of removals that an agent's seat must have.
    removals: Option<u32>,
    /// The stored membership, unless the configuration gives the access.
    pub(crate) user: Option<User>,
}

impl Wanted {
    pub(crate) fn fits(self, person: &Person) -> bool {
        self.tenant.is_none_or(|tenant| person.tenant == Some(TenantId(tenant))) && self.role.is_none_or(|role| role == person.role)
    }
}

impl Access {
    fn of_user(user: &User, name: &str) -> Vec<Self> {
        let access = |role| {
            let seat = user.seat.map(SeatId).filter(|_| role == Role::Agent);
            let person = Person { name: name.to_owned(), role, tenant: user.tenant.map(TenantId), seat };
            Self { person, removals: Some(user.removals), user: Some(user.clone()) }
        };
        user.roles().map(access).collect()
    }

    /// Whether `grant` is a session that this access opens.
    pub(crate) fn is_held_by(&self, grant: &AdminGrant) -> bool {
        let Person { name, role, tenant, seat } = &self.person;
        // A long name is cut in the token.
        let is_named = seat.is_some() || is_session(&grant.name) && name.starts_with(&grant.name);
        is_named && (*role, *tenant, *seat) == (grant.role, grant.tenant, grant.seat)
    }
}

/// Identifies a password's hash without revealing it.
pub(crate) fn fingerprint(key: &[u8; 32], hash: &str) -> String {
    blake3::keyed_hash(&blake3::derive_key("tidegate password fingerprint", key), hash.as_bytes()).to_hex()[..32].to_owned()
}

fn signature(key: &[u8; 32], text: &str) -> blake3::Hash {
    blake3::keyed_hash(&blake3::derive_key("tidegate switch token", key), text.as_bytes())
}

fn sign(key: &[u8; 32], proof: &Proof, until_ms: u64) -> Option<String> {
    let text = BASE64URL_NOPAD.encode(&serde_json::to_vec(&(until_ms, proof)).ok()?);
    Some(format!("{text}.{}", signature(key, &text).to_hex()))
}

fn verify(key: &[u8; 32], token: &str, now_ms: u64) -> Option<Proof> {
    let (text, given) = token.split_once('.')?;
    // Hashes are compared in constant time.
    blake3::Hash::from_hex(given).ok().filter(|given| *given == signature(key, text))?;
    let (until_ms, proof): (u64, Proof) = serde_json::from_slice(&BASE64URL_NOPAD.decode(text.as_bytes()).ok()?).ok()?;
    (now_ms < until_ms).then_some(proof)
}

impl Administration {
    /// It lasts as long as a session that is not renewed. None on a node without users.
    pub(crate) fn switch_token(&self, proof: &Proof) -> Option<String> {
        let store = self.store().ok()?;
        sign(self.signing_keys(store).first()?, proof, store.documents.now_ms() + store.rules().session_s * 1_000)
    }

    pub(crate) fn proof_in(&self, switch_token: &str) -> Option<Proof> {
        let store = self.store().ok()?;
        self.signing_keys(store).iter().find_map(|key| verify(key, switch_token, store.documents.now_ms()))
    }

    /// All that a proof stands for now, the default first.
    pub(crate) fn accesses(&self, proof: &Proof, provider: Option<&Provider>) -> Vec<Access> {
        match (proof, provider, self.store()) {
            (Proof::Password { login, hashes, app }, _, Ok(store)) => {
                let mut users = self.memberships(login);
                users.retain(|user| user.password.as_ref().is_some_and(|hash| hashes.contains(&fingerprint(&store.key, hash))));
                users.retain(|user| store.rules().totp == TotpRule::Off || user.app().is_none_or(|own| Some(own) == *app));
                users.sort_by_key(|user| user.tenant);
                users.iter().flat_map(|user| Access::of_user(user, &user.session_name())).collect()
            }
            (Proof::SingleSignOn(identity), Some(provider), _) => {
                let configured = provider.persons(identity).into_iter().map(|person| Access {
                    removals: provider.removals_of(&person),
                    person: Person { name: format!("oidc:{}", person.name), ..person },
                    user: None,
                });
                let mut users = provider.stored_login(identity).map(|login| self.memberships(&login)).unwrap_or_default();
                // A tenant that adds somebody does not become their default before they have chosen it.
                users.sort_by_key(|user| !user.has_joined);
                let stored = users.iter().flat_map(|user| Access::of_user(user, &format!("oidc:{}", user.login)));
                configured.chain(stored.filter(|access| provider.allows_stored(identity, &access.person))).collect()
            }
            _ => Vec::new(),
        }
    }

    /// The generation of desk tokens if the access can be used now, or else why not.
    pub(crate) async fn admit(&self, access: &Access) -> Result<u32, Error> {
        let Person { tenant, seat, .. } = access.person;
        if tenant.is_some_and(|tenant| !self.knows_tenant(tenant)) {
            return Err(Error::SignInRefused("this user's tenant is not on this node"));
        }
        tenant.map_or(Ok(()), |tenant| self.check_active(tenant))?;
        if let Some(shard) = tenant.and_then(|tenant| self.other_home(tenant))
            && self.other_shards().iter().any(|other| other.id == shard && !other.is_reachable)
        {
            // So that the sign-in goes on to a tenant whose shard is up.
            return Err(Error::SilentShard(shard));
        }
        let Some((tenant, seat)) = tenant.zip(seat) else { return Ok(0) };
        const NO_AGENT: Error = Error::SignInRefused("this agent is disabled or not on the roster");
        let mut removals = access.removals;
        if let Some(shard) = self.other_home(tenant).filter(|_| access.user.is_none())
            && let Some((login, _)) = self.configured_agent(tenant, seat)
        {
            // Only the tenant's shard knows which of the seat's agents the configuration means.
            let theirs = self.configured_agent_at(shard, tenant, seat).await?.filter(|(theirs, _)| *theirs == login);
            removals = Some(theirs.ok_or(NO_AGENT)?.1);
        }
        let (now, exists) = self.seat_access(tenant, seat).await?;
        if !exists || now.disabled || removals.is_some_and(|then| then != now.removals) {
            return Err(NO_AGENT);
        }
        Ok(now.generation)
    }

    pub(crate) fn choice(&self, person: &Person) -> Choice {
        let tenant_name = person.tenant.and_then(|tenant| self.tenant_name(tenant));
        Choice { tenant: person.tenant.map(|tenant| tenant.0), tenant_name, role: person.role }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_switch_token_needs_its_key_and_expires() {
        let proof = Proof::Password { login: "ada".into(), hashes: Vec::new(), app: None };
        let token = sign(&[1; 32], &proof, 1_000).expect("signed");
        assert!(matches!(verify(&[1; 32], &token, 999), Some(Proof::Password { login, .. }) if login == "ada"));
        let later = sign(&[2; 32], &proof, 2_000).expect("signed");
        for (token, now_ms) in [(token.as_str(), 1_000), (&later, 999), (&token[1..], 999), ("", 0), (".", 0)] {
            assert!(verify(&[1; 32], token, now_ms).is_none(), "{token}");
        }
    }
}
