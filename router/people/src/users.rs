//! People who sign in with a password: their roles, and the invitations by which they choose or reset it.

use crate::administration::Administration;
use crate::error::Error;
use crate::revision::{Precondition, Revision};
use crate::totp::Totp;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_feature::kinds;
use tidegate_model::{SeatId, TenantId};
use tidegate_store::auth::{AdminGrant, Role};
use tidegate_store::documents::Document;

/// The node's own documents are kept under this tenant.
pub(crate) const NODE: TenantId = TenantId(0);
/// Begins the name of the API token that a user's session is.
const SESSION: &str = "user:";
const LOGIN_BYTES_MAX: usize = 58;
/// What [`login_of`] accepts, as a regular expression.
pub const LOGIN_PATTERN: &str = "^[A-Za-z0-9][A-Za-z0-9._@+-]{0,57}$";
/// Users of one tenant, and node-wide ones.
const USERS_MAX: usize = 20_000;
pub(crate) const INVITATION_LIFE_MS: u64 = 7 * 86_400_000;

/// One login in one tenant, or in all of them, as stored.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    /// In lower case.
    pub login: String,
    /// The role's word.
    pub role: String,
    /// Further roles. A session has one role.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_roles: Vec<String>,
    /// None for a user of all tenants.
    pub tenant: Option<u32>,
    /// Their own seat, if they have one.
    pub seat: Option<u64>,
    /// How many agents had been removed from the seat: the user never gets the seat of a successor.
    pub(crate) removals: u32,
    /// Whether they ever chose a password or used single sign-on. Until then, their seat's tokens are not their sessions.
    pub(crate) has_joined: bool,
    /// An Argon2 hash.
    pub(crate) password: Option<String>,
    /// The hash of an open invitation, and its expiry.
    pub(crate) invitation: Option<(String, u64)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) totp: Option<Totp>,
    /// Where their invitations and resets go, if not to the login.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// The hash of an open password reset, and its expiry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) reset: Option<(String, u64)>,
    /// Where the administrator who invited them reached the node, and when.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) base_url: Option<(String, u64)>,
    /// The seats of a user of all tenants, each with its tenant before it and its count of removals after it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) seats: Vec<(u32, u64, u32)>,
    /// Tells them from an earlier user with the same login. An old record lacks it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) created_ms: Option<u64>,
}

impl Document for User {
    const KIND: u8 = kinds::USER.number;
    /// All tenants' users are kept together; see `Administration::check_room_for`.
    const COUNT_MAX: usize = usize::MAX;
}

impl User {
    /// A user without a password. `login` comes from [`login_of`].
    pub fn new(login: String, role: Role, others: &[Role], tenant: Option<u32>, seat: Option<u64>) -> Result<Self, Error> {
        let others = Role::ALL.into_iter().filter(|other| *other != role && others.contains(other));
        let other_roles = others.map(|other| other.word().to_owned()).collect();
        let user = Self { login, role: role.word().to_owned(), other_roles, tenant, seat, ..Self::default() };
        if (user.has_role(Role::Agent) && seat.is_none()) || (seat.is_some() && tenant.is_none()) {
            return Err(Error::SeatRequired);
        }
        Ok(user)
    }

    /// Whether they can sign in with a password.
    pub fn has_password(&self) -> bool {
        self.password.is_some()
    }

    /// Whether they have set up an authenticator app.
    pub fn has_totp(&self) -> bool {
        self.app().is_some()
    }

    /// Identifies the authenticator app that they have set up.
    pub(crate) fn app(&self) -> Option<u64> {
        self.totp.as_ref().filter(|totp| totp.used.is_some()).map(|totp| totp.salt)
    }

    /// When their open invitation expires.
    pub fn invited_until_ms(&self) -> Option<u64> {
        self.invitation.as_ref().map(|(_, until)| *until)
    }

    /// It changes with the roles, the tenant, the seat, the e-mail address and [`Self::has_password`].
    pub fn revision(&self) -> Revision {
        let roles = [std::slice::from_ref(&self.role), self.other_roles.as_slice()].concat().join(",");
        let state = (&self.login, roles, self.tenant, self.seat, self.removals, self.has_password());
        self.email.as_ref().map_or_else(|| Revision::of(&state), |email| Revision::of(&(&state, email)))
    }

    /// A stored role that this version does not know counts as a viewer.
    pub fn role(&self) -> Role {
        self.role.parse().unwrap_or(Role::Viewer)
    }

    /// The main role first.
    pub(crate) fn roles(&self) -> impl Iterator<Item = Role> {
        std::iter::once(self.role()).chain(self.other_roles.iter().filter_map(|word| word.parse().ok()))
    }

    pub(crate) fn has_role(&self, role: Role) -> bool {
        self.roles().any(|own| own == role)
    }

    pub(crate) fn is_only_agent(&self) -> bool {
        self.roles().all(|role| role == Role::Agent)
    }

    pub(crate) fn session_name(&self) -> String {
        format!("{SESSION}{}", self.login)
    }

    /// With that of a session by single sign-on.
    pub(crate) fn session_names(&self) -> [String; 2] {
        [self.session_name(), format!("oidc:{}", self.login)]
    }
}

impl Administration {
    /// The users of one tenant, or all, by login. Each comes with their seat, unless their agent has been removed.
    pub async fn users(&self, within: Option<TenantId>) -> Result<Vec<(User, Option<SeatId>)>, Error> {
        self.documents()?;
        let users = self.stored_users(within);
        let unseated = self.unseated(&users).await;
        let with_seat = |(at, user): (usize, User)| {
            let seat = user.seat.map(SeatId).filter(|_| !unseated.contains(&at));
            (user, seat)
        };
        Ok(users.into_iter().enumerate().map(with_seat).collect())
    }

    /// A user's seat, unless their agent has been removed.
    pub async fn seat_of(&self, user: &User) -> Result<Option<SeatId>, Error> {
        let Some((tenant, seat)) = user.tenant.map(TenantId).zip(user.seat.map(SeatId)) else { return Ok(None) };
        let (access, exists) = self.seat_access(tenant, seat).await?;
        Ok((exists && access.removals == user.removals).then_some(seat))
    }

    /// Creates a user, or changes their roles, tenant and seat. A change ends their sessions. Returns the user as stored.
    ///
    /// A user without an `email` keeps the stored one, and an empty one removes it. Neither ends a session.
    ///
    /// Here and below, `within` is the one tenant that the request is about. It sees nothing of the login's other memberships.
    pub async fn put_user(
        &self,
        grant: &AdminGrant,
        within: Option<TenantId>,
        mut user: User,
        expected: Precondition,
    ) -> Result<User, Error> {
        if within.is_some_and(|only| user.tenant != Some(only.0)) {
            return Err(Error::Forbidden("this token can manage only the users of its own tenant"));
        }
        let before = self.managed_user(grant, within, &user.login, user.tenant)?;
        expected.check(before.as_ref().map(User::revision))?;
        if let Some(tenant) = user.tenant.map(TenantId) {
            if !self.tenant_exists(tenant).await {
                return Err(Error::UnknownTenant);
            }
            if let Some(seat) = user.seat {
                let (access, true) = self.seat_access(tenant, SeatId(seat)).await? else { return Err(Error::UnknownSeat) };
                user.removals = access.removals;
            }
        }
        let moved = before.as_ref().filter(|before| before.tenant != user.tenant);
        // The login of a removed agent goes to a new person. So does one that is taken from another tenant unseen: that tenant's
        // administrator may have created it, and may know its password.
        let keeps_secrets = match &before {
            Some(before) => (moved.is_none() || expected.is_given()) && !self.has_left(before).await?,
            None => true,
        };
        let with_secrets = move |user: User, of: Option<User>| {
            let old = of.filter(|_| keeps_secrets).unwrap_or_default();
            let email = user.email.clone().or_else(|| old.email.clone()).filter(|email| !email.is_empty());
            let User { has_joined, password, invitation, totp, reset, base_url, seats, .. } = old;
            let reset = reset.filter(|_| email == old.email);
            let seats = if user.tenant.is_none() { seats } else { Vec::new() };
            // The tenant that they leave may have chosen where links lead.
            let is_moved = old.tenant != user.tenant;
            let (reset, base_url) = (reset.filter(|_| !is_moved), base_url.filter(|_| !is_moved));
            User { has_joined, password, invitation, totp, email, reset, base_url, seats, ..user }
        };
        let written = with_secrets(user.clone(), before.clone());
        if before.as_ref().is_none_or(|before| before.tenant != user.tenant) {
            self.check_room_for(&user)?;
        }
        if let Some(moved) = moved.filter(|moved| !self.moves_in_place(moved)) {
            self.write_user(&user.login, user.tenant, {
                let written = written.clone();
                |_| Ok(Some(written))
            })
            .await?;
            self.delete_user(moved).await?;
            return Ok(written);
        }
        self.write_user(&written.login, moved.map_or(user.tenant, |moved| moved.tenant), move |now| {
            expected.check(now.as_ref().map(User::revision))?;
            Ok(Some(with_secrets(user, now)))
        })
        .await?;
        if let Some(before) =
            before.filter(|before| User { email: written.email.clone(), reset: written.reset.clone(), ..before.clone() } != written)
        {
            self.end_sessions(&before).await?;
        }
        Ok(written)
    }

    /// Removes a user and ends their sessions. Returns the user as they were.
    pub async fn remove_user(
        &self,
        grant: &AdminGrant,
        within: Option<TenantId>,
        login: &str,
        expected: Precondition,
    ) -> Result<User, Error> {
        let user = self.managed_user(grant, within, login, None)?.ok_or(Error::UnknownUser)?;
        expected.check(Some(user.revision()))?;
        self.delete_user(&user).await?;
        Ok(user)
    }

    /// Ends a user's password, authenticator app and sessions. Returns the user, the code with which they choose a new password,
    /// and its expiry. `base_url` is where the administrator reached the node.
    pub async fn invite_user(
        &self,
        grant: &AdminGrant,
        within: Option<TenantId>,
        login: &str,
        expected: Precondition,
        base_url: Option<String>,
    ) -> Result<(User, String, u64), Error> {
        let user = self.managed_user(grant, within, login, None)?.ok_or(Error::UnknownUser)?;
        let (code, expires_ms) = (new_code(&user.login)?, self.documents()?.now_ms() + INVITATION_LIFE_MS);
        let invitation = Some((hash_of(&code), expires_ms));
        let base_url = base_url.map(|url| (url, expires_ms - INVITATION_LIFE_MS));
        self.write_user(&user.login, user.tenant, move |now| {
            expected.check(now.as_ref().map(User::revision))?;
            let now = now.ok_or(Error::UnknownUser)?;
            let base_url = base_url.or_else(|| now.base_url.clone());
            Ok(Some(User { password: None, invitation, totp: None, reset: None, base_url, ..now }))
        })
        .await?;
        self.end_sessions(&user).await?;
        Ok((user, code, expires_ms))
    }

    /// The membership that a request means. Without `within`, that is the login's one in `named`, or else its only one.
    fn managed_user(
        &self,
        grant: &AdminGrant,
        within: Option<TenantId>,
        login: &str,
        named: Option<u32>,
    ) -> Result<Option<User>, Error> {
        self.documents()?;
        let mut found = self.membership(login, within.map_or(named, |tenant| Some(tenant.0)));
        if found.is_none() && within.is_none() {
            let mut all = self.memberships(login);
            found = all.pop();
            if !all.is_empty() {
                return Err(Error::SeveralMemberships);
            }
        }
        // Nobody changes their own user, so that the last administrator cannot lock everybody out.
        if found.as_ref().is_some_and(|user| user.session_name() == grant.name && user.tenant == grant.tenant.map(|own| own.0)) {
            return Err(Error::Forbidden("you cannot change your own user; ask another administrator"));
        }
        Ok(found)
    }

    /// The places of the users whose agent has been removed. A tenant that cannot be asked has none.
    async fn unseated(&self, users: &[User]) -> BTreeSet<usize> {
        let mut seated = BTreeMap::<_, Vec<_>>::new();
        for (at, user) in users.iter().enumerate() {
            if let Some((tenant, seat)) = user.tenant.zip(user.seat) {
                seated.entry(TenantId(tenant)).or_default().push((at, SeatId(seat), user.removals));
            }
        }
        let mut found = BTreeSet::new();
        for (tenant, seats) in seated {
            let now = self.seats_access(tenant, seats.iter().map(|(_, seat, _)| *seat).collect()).await.unwrap_or_default();
            let removed = seats.into_iter().zip(now).filter(|((.., removals), (access, _))| access.removals != *removals);
            found.extend(removed.map(|((at, ..), _)| at));
        }
        found
    }

    /// Refuses a new user of a tenant that has [`USERS_MAX`]. O(users).
    pub(crate) fn check_room_for(&self, user: &User) -> Result<(), Error> {
        if self.stored_users(Some(user.tenant.map_or(NODE, TenantId))).len() < USERS_MAX {
            return Ok(());
        }
        Err(Error::LimitReached(format!("a tenant may have {USERS_MAX} users; remove one first")))
    }

    pub(crate) async fn delete_user(&self, user: &User) -> Result<(), Error> {
        // First, so that a removal that fails half-way can be repeated.
        self.write_user(&user.login, user.tenant, |now| Ok(now.map(|now| User { password: None, invitation: None, ..now })))
            .await?;
        self.end_sessions(user).await?;
        self.erase_user(&user.login, user.tenant).await?;
        self.note_removed_user(user).await;
        Ok(())
    }

    /// The user whose session a grant is.
    pub fn user_of(&self, grant: &AdminGrant) -> Option<User> {
        let user = self.membership(grant.name.strip_prefix(SESSION)?, grant.tenant.map(|tenant| tenant.0))?;
        user.has_role(grant.role).then_some(user)
    }
}

/// A login in its one spelling.
pub fn login_of(text: &str) -> Option<String> {
    Some(text.to_ascii_lowercase()).filter(|login| is_name(login, LOGIN_BYTES_MAX, "._@+-"))
}

/// What [`login_of`] accepts, in words.
pub const LOGIN_RULE: &str = "expected 1 to 58 letters, digits and ._@+- that begin with a letter or a digit";

/// A new code: 256 random bits, then the login in hexadecimal.
pub(crate) fn new_code(login: &str) -> Result<String, Error> {
    let mut secret = [0; 32];
    getrandom::fill(&mut secret).map_err(|_| Error::Internal("the system's random number generator failed"))?;
    Ok(data_encoding::HEXLOWER.encode(&[&secret, login.as_bytes()].concat()))
}

/// The login in a code; empty in that of the first administrator.
pub(crate) fn login_in(code: &str) -> Option<String> {
    let byte = |at| u8::from_str_radix(code.get(at..at + 2)?, 16).ok().map(char::from);
    (64..code.len()).step_by(2).map(byte).collect()
}

pub(crate) fn hash_of(code: &str) -> String {
    blake3::hash(code.as_bytes()).to_hex().to_string()
}

/// A name of 1 to `bytes_max` lower-case letters, digits and `signs`, which begins with a letter or a digit.
pub fn is_name(text: &str, bytes_max: usize, signs: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    text.len() <= bytes_max && text.starts_with(is_plain) && text.chars().all(|letter| is_plain(letter) || signs.contains(letter))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The stored form.
    #[test]
    fn a_stored_user_is_read() {
        let text = r#"{"login":"lin","role":"agent","tenant":1,"seat":7,"removals":2,"has_joined":true,"password":"$","invitation":["a",9]}"#;
        let user: User = serde_json::from_str(text).expect("a user");
        assert_eq!((user.role(), user.seat, User::KIND), (Role::Agent, Some(7), 1));
        assert_eq!(serde_json::to_string(&user).expect("JSON"), text);
    }
}
