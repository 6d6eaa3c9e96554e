//! Sign-in with a password or an invitation, and sign-out.
//!
//! Passwords are hashed with Argon2id, one at a time, so that sign-ins take one core at most. A wrong login costs as much as a wrong
//! password and is answered alike. A session is what single sign-on gives: a desk token for an agent, an API token for anybody else.

use crate::administration::{Administration, TotpRule};
use crate::error::Error;
use crate::oidc::Person;
use crate::rates::Rates;
use crate::sessions::{actor, is_persons_session};
use crate::totp::Totp;
use crate::users::{INVITATION_LIFE_MS, LOGIN_RULE, NODE, User, hash_of, login_in, login_of, new_code};
use futures_util::future::BoxFuture;
use std::net::IpAddr;
use tidegate_core::tenant::AccessChange;
use tidegate_model::port::AgentGrant;
use tidegate_model::{SeatId, TenantId};
use tidegate_store::audit::Actor;
use tidegate_store::auth::{AdminGrant, Role};

/// One attempt to sign in or out, from one address.
pub struct Attempt<'a> {
    people: &'a Administration,
    rates: &'a Rates,
    refusals: &'a dyn RefusalLog,
    address: Option<IpAddr>,
}

/// Records refused sign-ins. Its owner limits their rate together with that of other refusals.
pub trait RefusalLog: Sync {
    /// Records one.
    fn record(&self, actor: Actor, cause: &'static str) -> BoxFuture<'_, ()>;
}

/// What somebody enters to sign in.
pub struct Credentials {
    /// As typed.
    pub login: String,
    /// The current password.
    pub password: String,
    /// Replaces the password, and ends the user's other sessions.
    pub new_password: Option<String>,
    /// The one-time code of an authenticator app.
    pub code: Option<String>,
    /// Asks for an app's secret where codes are optional.
    pub wants_totp: bool,
}

/// What a sign-in gives.
#[non_exhaustive]
pub struct Session {
    /// A desk token for an agent, otherwise an API token.
    pub token: String,
    /// Who has signed in.
    pub user: User,
    /// How long the token lasts unless it is renewed.
    pub expires_in_s: u64,
}

impl<'a> Attempt<'a> {
    /// `address` is the caller's, if it is known.
    pub fn new(people: &'a Administration, rates: &'a Rates, refusals: &'a dyn RefusalLog, address: Option<IpAddr>) -> Self {
        Self { people, rates, refusals, address }
    }

    /// Signs in with a password.
    pub async fn sign_in(&self, credentials: Credentials) -> Result<Session, Error> {
        const WRONG: &str = "the login or the password is wrong";
        let Credentials { login, password, new_password, code, wants_totp } = credentials;
        let login = login_of(login.trim()).unwrap_or_default();
        let (people, store) = (self.people, self.people.store()?);
        self.rates.sign_in(&login, self.address)?;
        let user = store.documents.get::<User>(NODE, &login);
        let is_right = store.hasher.matches(password, user.as_ref().and_then(|user| user.password.clone())).await;
        // The user may have been reset or removed while the password waited for its turn.
        let Some(user) = user.clone().filter(|_| is_right && store.documents.get(NODE, &login) == user) else {
            return Err(self.refuse(user.as_ref(), WRONG).await);
        };
        // Before the code is checked, because that uses it up.
        let password = match new_password {
            Some(new) => self.new_password(new, &login).await.inspect_err(|_| self.rates.refund(&login, self.address))?,
            None => None,
        };
        let user = self.check_code(user, code.as_deref(), wants_totp).await.inspect_err(|_| {
            if code.is_none() {
                self.rates.refund(&login, self.address);
            }
        })?;
        self.rates.signed_in(&login, self.address);
        if password.is_some() {
            let before = user.clone();
            let change = move |now: Option<User>| match now {
                Some(now) if now == before => Ok(Some(User { password, ..now })),
                _ => Err(Error::SignInRefused(WRONG)),
            };
            people.write_document(NODE, &login, change).await?;
            self.note("user.change_password", self.actor(&user.session_name(), &user.role), user.tenant).await;
            people.end_sessions(&user).await?;
        }
        self.session(&user).await
    }

    /// Sets a password with an invitation's code, and signs in. Only the first administrator has `chosen` a login.
    pub async fn accept_invitation(&self, code: &str, password: String, chosen: Option<String>) -> Result<Session, Error> {
        const ENDED: &str = "this invitation was used, has expired or was replaced; ask an administrator for a new one";
        let (people, store) = (self.people, self.people.store()?);
        let (hash, now_ms) = (hash_of(code), store.documents.now_ms());
        let is_open =
            |invitation: &Option<(String, u64)>| invitation.as_ref().is_some_and(|(own, until)| *own == hash && now_ms < *until);
        let invited = login_in(code).and_then(|login| store.documents.get::<User>(NODE, &login));
        // Behind a load balancer the link reaches any node, not only the one that printed it.
        let until_ms = code.get(..16).and_then(|until| u64::from_str_radix(until, 16).ok());
        let signed = until_ms.map(|until| (hash_of(&first_code(&store.key, until)), until));
        let is_of_cluster = people.cells.first().cluster().is_some() && is_open(&signed);
        let is_first = (is_of_cluster || is_open(&store.first_invitation.lock())) && !people.has_administrator();
        let user = match invited.filter(|user| is_open(&user.invitation)) {
            Some(user) => user,
            None if is_first => {
                let login = chosen.ok_or(Error::BadLogin(LOGIN_RULE))?;
                User { login, role: Role::Admin.word().to_owned(), ..User::default() }
            }
            None => return Err(self.refuse(None, ENDED).await),
        };
        let (password, before) = (self.new_password(password, &user.login).await?, user.clone());
        let first = if is_first { store.first_invitation.lock().take() } else { None };
        let is_taken = first.is_some() || is_first && is_of_cluster;
        let change = move |now: Option<User>| match now {
            None if is_taken => Ok(Some(User { has_joined: true, password, ..before })),
            Some(_) if is_taken => Err(Error::BadLogin("another user has this login")),
            Some(now) if now == before => Ok(Some(User { has_joined: true, password, invitation: None, ..now })),
            _ => Err(Error::SignInRefused(ENDED)),
        };
        if let Err(error) = people.write_document(NODE, &user.login, change).await {
            if is_taken {
                *store.first_invitation.lock() = first;
            }
            return Err(error);
        }
        self.note("user.accept_invitation", self.actor(&user.session_name(), &user.role), user.tenant).await;
        let user = store.documents.get(NODE, &user.login).ok_or(Error::SignInRefused(ENDED))?;
        self.session(&self.check_code(user, None, false).await?).await
    }

    /// Ends the session of an API token. Returns false for a token that is no person's session; it stays valid.
    pub async fn sign_out(&self, grant: AdminGrant) -> Result<bool, Error> {
        if !is_persons_session(&grant) {
            return Ok(false);
        }
        self.people.end_token(&grant.token).await?;
        let actor = Actor { token: grant.token, ..self.actor(&grant.name, grant.role.word()) };
        self.note("person.sign_out", actor, grant.tenant.map(|tenant| tenant.0)).await;
        Ok(true)
    }

    /// Signs an agent out, and ends all desk tokens of the seat.
    pub async fn sign_out_agent(&self, AgentGrant { tenant, seat }: AgentGrant) -> Result<(), Error> {
        let (access, _) = self.people.seat_access(tenant, seat).await?;
        self.people.change_access(tenant, seat, access.removals, AccessChange::Revoke).await.map_err(Error::Seat)?;
        self.note("person.sign_out", self.actor(&format!("seat:{}", seat.0), Role::Agent.word()), Some(tenant.0)).await;
        Ok(())
    }

    fn actor(&self, name: &str, role: &str) -> Actor {
        actor(name, role, &self.address.map(|address| address.to_string()).unwrap_or_default())
    }

    /// Only a known user is named in the audit: what somebody types as a login may be a password.
    async fn refuse(&self, user: Option<&User>, why: &'static str) -> Error {
        let actor = user.map_or_else(|| self.actor("", "unknown"), |user| self.actor(&user.session_name(), &user.role));
        self.refusals.record(actor, why).await;
        Error::SignInRefused(why)
    }

    async fn note(&self, action: &'static str, actor: Actor, tenant: Option<u32>) {
        let audit = self.people.issuer().map(|issuer| issuer.audit.clone());
        let note = move || audit.is_ok_and(|audit| audit.note(action, actor, tenant, "done", &[]).is_ok());
        if !matches!(tokio::task::spawn_blocking(note).await, Ok(true)) {
            tracing::error!(action, "audit write failed");
        }
    }

    /// Hashes a password that a user has chosen.
    async fn new_password(&self, password: String, login: &str) -> Result<Option<String>, Error> {
        let store = self.people.store()?;
        if store.rules.rejects_common_passwords {
            store.hasher.check_strength(&password, login).await?;
        }
        store.hasher.hash(password).await.map(Some)
    }

    /// Checks the one-time code of a user whose password is right, if they need one. Returns the user as stored now.
    async fn check_code(&self, user: User, code: Option<&str>, wants_totp: bool) -> Result<User, Error> {
        let (store, has_totp) = (self.people.store()?, user.has_totp());
        match store.rules.totp {
            TotpRule::Off => return Ok(user),
            TotpRule::Optional if !has_totp && !wants_totp => return Ok(user),
            TotpRule::Optional | TotpRule::Required => {}
        }
        // Each set-up has a secret of its own, shown once: whoever knew the password earlier must not know the secret.
        let stored = user.totp.clone().filter(|_| has_totp || code.is_some());
        let (is_new, totp, key) = (stored.is_none(), stored.map_or_else(Totp::new, Ok)?, &store.key);
        let accepted = code.and_then(|code| totp.accept(key, &user.login, code, store.documents.now_ms()));
        let (before, user) = (user.clone(), User { totp: Some(accepted.clone().unwrap_or_else(|| totp.clone())), ..user });
        if user != before {
            let after = user.clone();
            let change = move |now: Option<User>| if now == Some(before) { Ok(Some(after)) } else { Err(Error::UserChanged) };
            self.people.write_document(NODE, &user.login, change).await?;
        }
        let detail = match (accepted, code) {
            (Some(_), _) if has_totp => return Ok(user),
            (Some(_), _) => {
                self.note("user.set_up_totp", self.actor(&user.session_name(), &user.role), user.tenant).await;
                return Ok(user);
            }
            (None, None) => "send the six digits of the authenticator app as `code`",
            (None, Some(_)) => {
                const WRONG: &str = "the one-time code is wrong or has been used";
                self.refuse(Some(&user), WRONG).await;
                WRONG
            }
        };
        Err(Error::CodeRequired(detail, is_new.then(|| totp.set_up(key, &user.login))))
    }

    async fn session(&self, user: &User) -> Result<Session, Error> {
        let (role, tenant) = (user.role(), user.tenant.map(TenantId));
        let (seat, mut generation) = (user.seat.map(SeatId).filter(|_| role == Role::Agent), 0);
        if tenant.is_some_and(|tenant| !self.people.has_tenant(tenant)) {
            return Err(self.refuse(Some(user), "this user's tenant is not on this node").await);
        }
        if let Some((tenant, seat)) = tenant.zip(seat) {
            let (access, exists) = self.people.seat_access(tenant, seat).await?;
            if !exists || access.disabled || access.removals != user.removals {
                return Err(self.refuse(Some(user), "this agent is disabled or not on the roster").await);
            }
            generation = access.generation;
        }
        let (person, actor) =
            (Person { name: user.session_name(), role, tenant, seat }, self.actor(&user.session_name(), role.word()));
        let token = self.people.open_session(person, generation, actor).await?;
        Ok(Session { token, user: user.clone(), expires_in_s: self.people.sign_in_rules().session_s })
    }
}

impl Administration {
    fn has_administrator(&self) -> bool {
        let is_one = |user: &User| user.role() == Role::Admin && user.tenant.is_none() && user.password.is_some();
        self.documents().is_ok_and(|documents| documents.list(NODE).iter().any(is_one))
    }

    /// A code with which somebody becomes the first administrator; none if there is one. On a single node it replaces an earlier
    /// code and works once. In a cluster every node accepts it until there is an administrator.
    pub fn invite_first_administrator(&self) -> Option<String> {
        let store = self.store().ok().filter(|_| !self.has_administrator())?;
        let until_ms = store.documents.now_ms() + INVITATION_LIFE_MS;
        let code = match self.cells.first().cluster() {
            Some(_) => first_code(&store.key, until_ms),
            None => new_code("").ok()?,
        };
        *store.first_invitation.lock() = Some((hash_of(&code), until_ms));
        Some(code)
    }
}

/// A cluster's code for the first administrator: its expiry and a signature, 64 hexadecimal digits in all.
fn first_code(secret: &[u8; 32], until_ms: u64) -> String {
    let signature = blake3::keyed_hash(&blake3::derive_key("tidegate first administrator", secret), &until_ms.to_le_bytes());
    format!("{until_ms:016x}{}", &signature.to_hex()[..48])
}
