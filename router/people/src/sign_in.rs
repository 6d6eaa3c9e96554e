//! Sign-in with a password, an invitation or single sign-on; switching between tenants and roles; sign-out.
//!
//! Passwords are hashed with Argon2id, one at a time, so that sign-ins take one core at most. A wrong login costs as much as a wrong
//! password and is answered alike. A password opens those memberships of its login that have it. A session is a desk token for an
//! agent, and an API token for anybody else.

use crate::account_mail::Language;
use crate::administration::{Administration, TotpRule};
use crate::error::Error;
use crate::oidc::{OidcError, Provider};
use crate::rates::Rates;
use crate::sessions::{actor, is_persons_session};
use crate::switching::{Access, Choice, Proof, Wanted, fingerprint};
use crate::totp::Totp;
use crate::users::{LOGIN_RULE, NODE, User, hash_of, login_in, login_of};
use futures_util::future::BoxFuture;
use std::net::IpAddr;
use tidegate_core::tenant::AccessChange;
use tidegate_model::port::AgentGrant;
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
    /// The tenant and role to begin with.
    pub wanted: Wanted,
}

/// What the first administrator says of themselves. Other users' invitations ignore it.
pub struct FirstAdministrator {
    /// From [`login_of`].
    pub login: Option<String>,
    /// For password resets.
    pub email: Option<String>,
    /// Where they reached the node.
    pub base_url: Option<String>,
}

/// What a sign-in gives.
#[non_exhaustive]
pub struct Session {
    /// A desk token for an agent, otherwise an API token.
    pub token: String,
    /// Its tenant and role.
    pub chosen: Choice,
    /// The holder's own seat.
    pub seat: Option<u64>,
    /// How long the token lasts unless it is renewed.
    pub expires_in_s: u64,
    /// All that the sign-in opens.
    pub choices: Vec<Choice>,
    /// For [`Attempt::switch`]; none if there is nothing else to choose.
    pub switch_token: Option<String>,
}

const WRONG: &str = "the login or the password is wrong";
const ENDED: &str = "this invitation was used, has expired or was replaced; ask an administrator for a new one";

impl<'a> Attempt<'a> {
    /// `address` is the caller's, if it is known.
    pub fn new(people: &'a Administration, rates: &'a Rates, refusals: &'a dyn RefusalLog, address: Option<IpAddr>) -> Self {
        Self { people, rates, refusals, address }
    }

    /// Signs in with a password.
    pub async fn sign_in(&self, credentials: Credentials) -> Result<Session, Error> {
        let Credentials { login, password, new_password, code, wants_totp, wanted } = credentials;
        let login = login_of(login.trim()).unwrap_or_default();
        let (people, store) = (self.people, self.people.store()?);
        self.rates.sign_in(&login, self.address)?;
        let all = people.memberships(&login);
        let hashes = store.hasher.matching(password, all.iter().filter_map(|user| user.password.clone()).collect()).await;
        // Read again: a user may have been reset or removed while the password waited for its turn.
        let users = self.with_password(&login, &hashes, wanted);
        let Some(first) = users.first() else { return Err(self.refuse(all.first(), WRONG).await) };
        let refund = || self.rates.refund(&login, self.address);
        // Before the code is checked, because that uses it up.
        let new_hash = match new_password {
            Some(new) => Some(self.new_password(new, first, &users).await.inspect_err(|_| refund())?),
            None => None,
        };
        let mut users = self.check_code(users, code.as_deref(), wants_totp).await.inspect_err(|_| {
            if code.is_none() {
                refund();
            }
        })?;
        refund();
        for user in users.iter_mut().filter(|_| new_hash.is_some()) {
            let before = user.clone();
            user.password.clone_from(&new_hash);
            user.reset = None;
            self.replace(&before, user, Error::SignInRefused(WRONG)).await?;
            self.people.note("user.change_password", self.actor(&user.session_name(), &user.role), user.tenant).await;
            people.end_sessions(user).await?;
        }
        self.open(&self.proof(&login, &users)?, None, wanted).await
    }

    /// Sets a membership's password with the code of an invitation or a reset, and signs in. A reset ends the membership's sessions,
    /// and keeps its authenticator app.
    pub async fn accept_invitation(&self, code: &str, password: String, first: FirstAdministrator) -> Result<Session, Error> {
        let (hash, now_ms) = (hash_of(code), self.people.documents()?.now_ms());
        let fits = |open: &(String, u64)| open.0 == hash && now_ms < open.1;
        let is_reset = |user: &User| user.has_password() && user.reset.as_ref().is_some_and(fits);
        let is_invited = |user: &User| user.invitation.as_ref().is_some_and(fits) || is_reset(user);
        let mut action = "user.accept_invitation";
        let user = match self.people.memberships(&login_in(code).unwrap_or_default()).into_iter().find(is_invited) {
            Some(before) => {
                let password = Some(self.new_password(password, &before, &[]).await?);
                let user = User { has_joined: true, password, invitation: None, reset: None, ..before.clone() };
                self.replace(&before, &user, Error::SignInRefused(ENDED)).await?;
                if is_reset(&before) {
                    action = "user.reset_password";
                    self.people.end_sessions(&user).await?;
                }
                user
            }
            None => self.create_first_administrator(code, password, first).await?,
        };
        if user.administers_node() {
            self.people.end_first_invitations().await?;
        }
        self.people.note(action, self.actor(&user.session_name(), &user.role), user.tenant).await;
        let wanted = Wanted { tenant: user.tenant, role: None };
        let users = self.check_code(self.with_password(&user.login, user.password.as_slice(), wanted), None, false).await?;
        self.open(&self.proof(&user.login, &users)?, None, wanted).await
    }

    /// Mails a reset link to each membership that has a password and this login or e-mail address, in lower case. Its caller checks
    /// `Rates::reset`, and answers without waiting for it: the time that it takes shows whether there is such a user.
    pub async fn request_reset(&self, name: &str, language: Language) {
        for user in self.people.resettable(name) {
            self.people.note("user.request_reset", self.actor(&user.session_name(), &user.role), user.tenant).await;
            if let Err(why) = self.people.mail(&user, None, language).await {
                tracing::warn!(tenant = user.tenant, "a password reset was not sent: {why}");
            }
        }
    }

    async fn create_first_administrator(&self, code: &str, password: String, first: FirstAdministrator) -> Result<User, Error> {
        // Of two people who use a link at once, the second finds an administrator.
        let _alone = self.people.editing(NODE).await;
        if !self.people.is_first_invitation(code) {
            return Err(self.refuse(None, ENDED).await);
        }
        let mut user = User::new(first.login.ok_or(Error::BadLogin(LOGIN_RULE))?, Role::Admin, &[], None, None)?;
        user.password = Some(self.new_password(password, &user, &[]).await?);
        let now_ms = self.people.documents()?.now_ms();
        (user.has_joined, user.email, user.base_url) = (true, first.email, first.base_url.map(|url| (url, now_ms)));
        let new = user.clone();
        let create = move |now: Option<User>| now.map_or(Ok(Some(new)), |_| Err(Error::BadLogin("another user has this login")));
        self.people.write_user(&user.login, None, create).await?;
        Ok(user)
    }

    /// Ends a single sign-on. Returns the session, or why the person has none, and the path that the sign-in was begun with.
    pub async fn single_sign_on(
        &self,
        provider: &Provider,
        state: &str,
        code: &str,
    ) -> Result<(Result<Session, Error>, String), OidcError> {
        let (identity, back) = provider.identify(state, code).await?;
        Ok((self.open(&Proof::SingleSignOn(identity), Some(provider), Wanted::default()).await, back))
    }

    /// What the holder of a session can switch to.
    pub async fn choices(
        &self,
        holder: &AdminGrant,
        switch_token: &str,
        provider: Option<&Provider>,
    ) -> Result<Vec<Choice>, Error> {
        let proof = self.proof_of(holder, switch_token, provider)?;
        let (usable, _) = self.usable(&proof, provider).await;
        Ok(usable.iter().map(|(access, _)| self.people.choice(&access.person)).collect())
    }

    /// Opens another session of the same sign-in. The holder's session stays, and the switch token is not extended.
    pub async fn switch(
        &self,
        holder: &AdminGrant,
        switch_token: &str,
        provider: Option<&Provider>,
        wanted: Wanted,
    ) -> Result<Session, Error> {
        let session = self.open(&self.proof_of(holder, switch_token, provider)?, provider, wanted).await?;
        Ok(Session { switch_token: Some(switch_token.to_owned()), ..session })
    }

    /// A switch token counts only beside a session that it opens, so it is of no use after a sign-out.
    fn proof_of(&self, holder: &AdminGrant, switch_token: &str, provider: Option<&Provider>) -> Result<Proof, Error> {
        let is_held = |proof: &Proof| self.people.accesses(proof, provider).iter().any(|access| access.is_held_by(holder));
        self.people.proof_in(switch_token).filter(is_held).ok_or(Error::SessionEnded)
    }

    /// Ends the session of an API token. Returns false for a token that is no person's session; it stays valid.
    pub async fn sign_out(&self, grant: AdminGrant) -> Result<bool, Error> {
        if !is_persons_session(&grant) {
            return Ok(false);
        }
        self.people.end_token(&grant.token).await?;
        let actor = Actor { token: grant.token, ..self.actor(&grant.name, grant.role.word()) };
        self.people.note("person.sign_out", actor, grant.tenant.map(|tenant| tenant.0)).await;
        Ok(true)
    }

    /// Signs an agent out, and ends all desk tokens of the seat.
    pub async fn sign_out_agent(&self, AgentGrant { tenant, seat }: AgentGrant) -> Result<(), Error> {
        let (access, _) = self.people.seat_access(tenant, seat).await?;
        self.people.change_access(tenant, seat, access.removals, AccessChange::Revoke).await.map_err(Error::Seat)?;
        self.people.note("person.sign_out", self.actor(&format!("seat:{}", seat.0), Role::Agent.word()), Some(tenant.0)).await;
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

    /// Stores `after`, unless the membership has changed since it was `before`.
    async fn replace(&self, before: &User, after: &User, changed: Error) -> Result<(), Error> {
        let (expected, new) = (Some(before.clone()), Some(after.clone()));
        let replace = move |now| if now == expected { Ok(new) } else { Err(Error::Overtaken) };
        let written = self.people.write_user(&before.login, before.tenant, replace).await;
        written.map_err(|error| if let Error::Overtaken = error { changed } else { error })
    }

    /// Hashes a password that `user` has chosen, for themselves and for `replaced`.
    async fn new_password(&self, password: String, user: &User, replaced: &[User]) -> Result<String, Error> {
        let store = self.people.store()?;
        if store.rules().rejects_common_passwords {
            store.hasher.check_strength(&password, &user.login).await?;
        }
        self.rates.new_password(&user.login, user.tenant)?;
        let others = self.people.memberships(&user.login).into_iter().filter(|other| !replaced.contains(other));
        store.hasher.hash(password, others.filter_map(|other| other.password).next()).await
    }

    /// The memberships that have one of these hashes, and no other authenticator app than the first of them.
    fn with_password(&self, login: &str, hashes: &[String], wanted: Wanted) -> Vec<User> {
        let mut users = self.people.memberships(login);
        users.retain(|user| user.password.as_ref().is_some_and(|hash| hashes.contains(hash)));
        users.sort_by_key(|user| (!user.has_totp(), user.tenant != wanted.tenant, user.tenant));
        if let Some(app) = users.first().and_then(User::app).filter(|_| self.people.sign_in_rules().totp != TotpRule::Off) {
            users.retain(|user| user.app().is_none_or(|own| own == app));
        }
        users
    }

    fn proof(&self, login: &str, users: &[User]) -> Result<Proof, Error> {
        let key = &self.people.store()?.key;
        let mut hashes: Vec<_> = users.iter().filter_map(|user| Some(fingerprint(key, user.password.as_ref()?))).collect();
        hashes.sort();
        hashes.dedup();
        let app = users.first().and_then(User::app).filter(|_| self.people.sign_in_rules().totp != TotpRule::Off);
        Ok(Proof::Password { login: login.to_owned(), hashes, app })
    }

    /// Checks the one-time code of somebody whose password is right, if they need one. Memberships that share a password come to
    /// share the app. Returns them as stored now.
    async fn check_code(&self, mut users: Vec<User>, code: Option<&str>, wants_totp: bool) -> Result<Vec<User>, Error> {
        let (store, first) = (self.people.store()?, users.first().cloned().ok_or(Error::UserChanged)?);
        let has_totp = first.has_totp();
        match store.rules().totp {
            TotpRule::Off => return Ok(users),
            TotpRule::Optional if !has_totp && !wants_totp => return Ok(users),
            TotpRule::Optional | TotpRule::Required => {}
        }
        // Each set-up has a secret of its own, shown once: whoever knew the password earlier must not know the secret.
        let stored = first.totp.clone().filter(|_| has_totp || code.is_some());
        let (is_new, totp, key) = (stored.is_none(), stored.map_or_else(Totp::new, Ok)?, &store.key);
        let accepted = code.and_then(|code| totp.accept(key, &first.login, code, store.documents.now_ms()));
        let next = Some(accepted.clone().unwrap_or_else(|| totp.clone()));
        for user in users.iter_mut().filter(|user| user.totp != next && (is_new || accepted.is_some())) {
            let before = user.clone();
            user.totp.clone_from(&next);
            self.replace(&before, user, Error::UserChanged).await?;
            if user.has_totp() && !before.has_totp() {
                self.people.note("user.set_up_totp", self.actor(&user.session_name(), &user.role), user.tenant).await;
            }
        }
        let detail = match (accepted, code) {
            (Some(_), _) => return Ok(users),
            (None, None) => "send the six digits of the authenticator app as `code`",
            (None, Some(_)) => {
                const WRONG_CODE: &str = "the one-time code is wrong or has been used";
                self.refuse(Some(&first), WRONG_CODE).await;
                WRONG_CODE
            }
        };
        Err(Error::CodeRequired(detail, is_new.then(|| totp.set_up(key, &first.login))))
    }

    /// What a proof opens now, each with the generation of its desk tokens, and what it does not, each with the reason.
    async fn usable(&self, proof: &Proof, provider: Option<&Provider>) -> (Vec<(Access, u32)>, Vec<(Access, Error)>) {
        let (mut usable, mut closed) = (Vec::<(Access, u32)>::new(), Vec::new());
        for access in self.people.accesses(proof, provider) {
            let place = (access.person.tenant, access.person.role);
            match self.people.admit(&access).await {
                Ok(_) if usable.iter().any(|(other, _)| (other.person.tenant, other.person.role) == place) => {}
                Ok(generation) => usable.push((access, generation)),
                Err(error) => closed.push((access, error)),
            }
        }
        (usable, closed)
    }

    /// Opens the first session of a proof that is wanted.
    async fn open(&self, proof: &Proof, provider: Option<&Provider>, wanted: Wanted) -> Result<Session, Error> {
        let (people, (usable, closed)) = (self.people, self.usable(proof, provider).await);
        let (name, nobody) = match proof {
            Proof::Password { login, .. } => (format!("user:{login}"), None),
            Proof::SingleSignOn(identity) => (identity.name.clone(), provider.map(|provider| provider.why_nobody(identity))),
        };
        let Some((Access { person, user, .. }, generation)) = usable.iter().find(|(access, _)| wanted.fits(&access.person)) else {
            let (role, why) = match closed.into_iter().find(|(access, _)| wanted.fits(&access.person)) {
                Some((access, Error::SignInRefused(why))) => (access.person.role.word(), why),
                Some((_, error)) => return Err(error),
                None => ("unknown", nobody.filter(|_| usable.is_empty()).unwrap_or("you do not have this role in this tenant")),
            };
            self.refusals.record(self.actor(&name, role), why).await;
            return Err(Error::SignInRefused(why));
        };
        if let Some(user) = user.as_ref().filter(|user| !user.has_joined) {
            // From now on, a removal has sessions to end.
            self.replace(user, &User { has_joined: true, ..user.clone() }, Error::SessionEnded).await?;
        }
        let actor = self.actor(&name, person.role.word());
        let token = people.open_session((person.clone(), user.clone()), *generation, actor).await?;
        Ok(Session {
            token,
            chosen: people.choice(person),
            seat: user.as_ref().map_or(person.seat.map(|seat| seat.0), |user| user.seat),
            expires_in_s: people.sign_in_rules().session_s,
            choices: usable.iter().map(|(access, _)| people.choice(&access.person)).collect(),
            switch_token: (usable.len() > 1).then(|| people.switch_token(proof)).flatten(),
        })
    }
}
