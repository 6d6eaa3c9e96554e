//! Sign-in with a password or an invitation, sign-out, and who a token's holder is.
//!
//! Passwords are hashed with Argon2id, one at a time, so that sign-ins take one core at most. A wrong login costs as much as a wrong
//! password and is answered alike. A session is what single sign-on gives: a desk token for an agent, an API token for anybody else.

use super::users::{self, INVITATION_LIFE_MS, LOGIN_PATTERN, LOGIN_RULE, NODE, User, hash_of, login_of};
use super::{BODY_BYTES_MAX, TotpRule, port};
use crate::http::audit::{self, Security};
use crate::http::checks::{self, Query};
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, TOKEN_SCHEME, get, post};
use crate::http::signin;
use crate::http::{Api, shape};
use crate::oidc::Person;
use axum::Json;
use axum::extract::{ConnectInfo, FromRequest, RawQuery, Request, State};
use axum::http::HeaderMap;
use parking_lot::Mutex;
use serde::Serialize;
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::sync::Arc;
use tidegate_access::passwords::Hasher;
use tidegate_access::totp::Totp;
use tidegate_core::tenant::AccessChange;
use tidegate_http::Problem;
use tidegate_model::{SeatId, TenantId};
use tidegate_store::audit::Actor;
use tidegate_store::auth::{Role, TABLE, is_session};
use utoipa::ToSchema;

const PASSWORD_BYTES: RangeInclusive<usize> = 10..=128;
/// Longest login, password or code that is looked at.
const GIVEN_BYTES_MAX: usize = 256;
const AUDITED_ITSELF: &str = "the handler records it, because the person is known only then";

#[derive(Default)]
pub(super) struct Passwords {
    hasher: Hasher,
    /// The hash and expiry of the first administrator's invitation.
    first: Mutex<Option<(String, u64)>>,
}

/// What a sign-in gives.
#[derive(Serialize, ToSchema)]
struct UserSession {
    /// A desk token for an agent, otherwise an API token.
    token: String,
    role: &'static str,
    tenant: Option<u32>,
    /// Decimal string.
    seat: Option<String>,
    expires_in_s: u64,
}

/// A token's holder.
#[derive(Serialize, ToSchema)]
struct Me {
    name: String,
    /// Null unless the token is a user's session.
    login: Option<String>,
    role: &'static str,
    permissions: Vec<String>,
    /// The one tenant that the token is bound to.
    tenant: Option<u32>,
    /// The tenants that it reaches.
    tenants: Vec<u32>,
    /// The holder's own seat, as a decimal string.
    seat: Option<String>,
    /// For a desk token: an opaque id that stays the same for this agent, and differs for the seat's next one.
    person: Option<String>,
    /// Log time, in milliseconds since the Unix epoch.
    at_ms: u64,
}

/// The result of a sign-out.
#[derive(Serialize, ToSchema)]
struct SignedOut {
    /// False for a token that is no person's session; it stays valid.
    ended: bool,
}

pub(super) fn operations() -> Vec<Op> {
    let (given, new) = (|| shape::prose(1, GIVEN_BYTES_MAX), || shape::prose(*PASSWORD_BYTES.start(), *PASSWORD_BYTES.end()));
    let signing_in = |op: Op| {
        op.unaudited(AUDITED_ITSELF).answers::<UserSession>(200, "The session.").problems(&[
            "sign-in-refused",
            "audit-failed",
            "code-required",
            "weak-password",
        ])
    };
    let any_token = |op: Op| op.secured(TOKEN_SCHEME, "Takes any API token or desk token.".into()).problems(&["unauthorised"]);
    let password = [
        ("login", true, given()),
        ("password", true, given()),
        ("new_password", false, new()),
        ("code", false, given()),
        ("set_up_totp", false, shape::switch()),
    ];
    let invitation = [("invitation", true, given()), ("password", true, new()), ("login", false, shape::pattern(LOGIN_PATTERN))];
    vec![
        signing_in(post("/v1/auth/password", sign_in))
            .named("access", "signIn", "Sign in with a password")
            .says(
                "With `new_password`, the password is changed and the user's other sessions end. `code` is the one-time code of an \
                 authenticator app. `set_up_totp` asks for an app's secret where codes are optional.",
            )
            .reads("SignIn", shape::object(&password)),
        signing_in(post("/v1/auth/invitation", accept))
            .named("access", "acceptInvitation", "Choose a password with an invitation, and sign in")
            .says("Only the first administrator chooses a `login`.")
            .reads("AcceptInvitation", shape::object(&invitation)),
        any_token(get("/v1/auth/me", me))
            .named("access", "readMe", "Describe the token's holder")
            .answers::<Me>(200, "The holder."),
        any_token(post("/v1/auth/sign-out", sign_out))
            .unaudited(AUDITED_ITSELF)
            .named("access", "signOut", "End a session")
            .says("For a desk token, the agent is signed out and all tokens of the seat end.")
            .reads("SignOut", shape::object(&[]))
            .answers::<SignedOut>(200, "The result."),
    ]
}

/// A request of somebody who is not known yet.
struct Attempt {
    api: Api,
    security: Arc<Security>,
    address: Option<IpAddr>,
    headers: HeaderMap,
    body: axum::body::Bytes,
}

impl FromRequest<Api> for Attempt {
    type Rejection = Problem;

    async fn from_request(request: Request, api: &Api) -> Result<Self, Problem> {
        api.check_knows_grants()?;
        let (parts, body) = request.into_parts();
        Query::read(parts.uri.query(), &[])?;
        checks::content_type(&parts.headers, &["application/json"])?;
        let body = checks::body(&parts.headers, body, BODY_BYTES_MAX).await?;
        let address = parts.extensions.get::<ConnectInfo<SocketAddr>>().map(|from| from.0.ip());
        Ok(Self { api: api.clone(), security: api.secured()?, address, headers: parts.headers, body })
    }
}

impl Attempt {
    fn actor(&self, name: &str, role: &str) -> Actor {
        signin::actor(name, role, &self.address.map(|address| address.to_string()).unwrap_or_default())
    }

    /// Only a known user is named in the audit: what somebody types as a login may be a password.
    async fn refuse(&self, user: Option<&User>, why: &'static str) -> Problem {
        let actor = user.map_or_else(|| self.actor("", "unknown"), |user| self.actor(&user.session_name(), &user.role));
        audit::refused_sign_in(&self.security, actor, why.to_owned()).await;
        Problem::of("sign-in-refused", why)
    }

    async fn note(&self, action: &'static str, actor: Actor, tenant: Option<u32>) {
        let audit = self.security.audit.clone();
        if !matches!(tokio::task::spawn_blocking(move || audit.note(action, actor, tenant, "done", &[])).await, Ok(Ok(()))) {
            tracing::error!(action, "audit write failed");
        }
    }

    /// Hashes a password that a user has chosen.
    async fn new_password(&self, password: String, login: &str, field: &'static str) -> Result<Option<String>, Problem> {
        let attached = self.api.attached()?;
        if attached.parts.sign_in.rejects_common_passwords {
            attached.passwords.hasher.check_strength(&password, login, field).await?;
        }
        attached.passwords.hasher.hash(password).await.map(Some)
    }

    /// Checks the one-time code of a user whose password is right, if they need one. Returns the user as stored now.
    async fn check_code(&self, user: User, code: Option<&str>, wants_totp: bool) -> Result<User, Problem> {
        let (workplace, has_totp) = (self.api.workplace()?, user.totp.as_ref().is_some_and(|totp| totp.used.is_some()));
        match workplace.sign_in.totp {
            TotpRule::Off => return Ok(user),
            TotpRule::Optional if !has_totp && !wants_totp => return Ok(user),
            TotpRule::Optional | TotpRule::Required => {}
        }
        // Each set-up has a secret of its own, shown once: whoever knew the password earlier must not know the secret.
        let stored = user.totp.clone().filter(|_| has_totp || code.is_some());
        let (is_new, totp, key) = (stored.is_none(), stored.map_or_else(Totp::new, Ok)?, &workplace.totp_key);
        let accepted = code.and_then(|code| totp.accept(key, &user.login, code, workplace.documents.now_ms()));
        let (before, user) = (user.clone(), User { totp: Some(accepted.clone().unwrap_or_else(|| totp.clone())), ..user });
        if user != before {
            let (after, raced) = (user.clone(), Problem::of("code-required", "the user has just changed; try again"));
            let change = move |now: Option<User>| if now == Some(before) { Ok(Some(after)) } else { Err(raced) };
            self.api.write_document(NODE, &user.login, change).await?;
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
        let problem = Problem::of("code-required", detail).at("/code");
        Err(if is_new { problem.with("totp", totp.set_up(key, &user.login)) } else { problem })
    }

    async fn session(&self, user: &User) -> Result<Json<UserSession>, Problem> {
        let (role, tenant) = (user.role(), user.tenant.map(TenantId));
        let (seat, mut generation) = (user.seat.map(SeatId).filter(|_| role == Role::Agent), 0);
        if tenant.is_some_and(|tenant| !self.api.node(tenant).has_tenant(tenant)) {
            return Err(self.refuse(Some(user), "this user's tenant is not on this node").await);
        }
        if let Some((tenant, seat)) = tenant.zip(seat) {
            let (access, exists) = self.api.seat_access(tenant, seat).await?;
            if !exists || access.disabled || access.removals != user.removals {
                return Err(self.refuse(Some(user), "this agent is disabled or not on the roster").await);
            }
            generation = access.generation;
        }
        let (person, actor) =
            (Person { name: user.session_name(), role, tenant, seat }, self.actor(&user.session_name(), role.word()));
        let token = signin::session(&self.api, &self.security, person, generation, actor).await?;
        let seat = user.seat.map(|seat| seat.to_string());
        Ok(Json(UserSession {
            token,
            role: role.word(),
            tenant: user.tenant,
            seat,
            expires_in_s: self.api.sign_in_rules().session_s,
        }))
    }
}

async fn sign_in(attempt: Attempt) -> Result<Json<UserSession>, Problem> {
    const WRONG: &str = "the login or the password is wrong";
    let (login, password, new_password, code, wants_totp) = {
        let fields = Fields::read(&attempt.body)?;
        let (login, password) = (fields.prose("login", 1..=GIVEN_BYTES_MAX)?, fields.prose("password", 1..=GIVEN_BYTES_MAX)?);
        let new_password = fields.optional_prose("new_password", PASSWORD_BYTES)?;
        let (code, wants_totp) = (fields.optional_prose("code", 1..=GIVEN_BYTES_MAX)?, fields.flag("set_up_totp")? == Some(true));
        fields.end().map(|()| (login_of(login.trim()).unwrap_or_default(), password, new_password, code, wants_totp))?
    };
    let (api, attached) = (&attempt.api, attempt.api.attached()?);
    api.rates().sign_in(&login, attempt.address)?;
    let user = attached.parts.documents.get::<User>(NODE, &login);
    let is_right = attached.passwords.hasher.matches(password, user.as_ref().and_then(|user| user.password.clone())).await;
    // The user may have been reset or removed while the password waited for its turn.
    let Some(user) = user.clone().filter(|_| is_right && attached.parts.documents.get(NODE, &login) == user) else {
        return Err(attempt.refuse(user.as_ref(), WRONG).await);
    };
    // Before the code is checked, because that uses it up.
    let password = match new_password {
        Some(new) => {
            attempt.new_password(new, &login, "/new_password").await.inspect_err(|_| api.rates().refund(&login, attempt.address))?
        }
        None => None,
    };
    let user = attempt.check_code(user, code.as_deref(), wants_totp).await.inspect_err(|_| {
        if code.is_none() {
            api.rates().refund(&login, attempt.address);
        }
    })?;
    api.rates().signed_in(&login, attempt.address);
    if password.is_some() {
        let before = user.clone();
        let change = move |now: Option<User>| match now {
            Some(now) if now == before => Ok(Some(User { password, ..now })),
            _ => Err(Problem::of("sign-in-refused", WRONG)),
        };
        api.write_document(NODE, &login, change).await?;
        attempt.note("user.change_password", attempt.actor(&user.session_name(), &user.role), user.tenant).await;
        api.end_sessions(&user).await?;
    }
    attempt.session(&user).await
}

async fn accept(attempt: Attempt) -> Result<Json<UserSession>, Problem> {
    const ENDED: &str = "this invitation was used, has expired or was replaced; ask an administrator for a new one";
    let (code, password, chosen) = {
        let fields = Fields::read(&attempt.body)?;
        let (code, password) = (fields.prose("invitation", 1..=GIVEN_BYTES_MAX)?, fields.prose("password", PASSWORD_BYTES)?);
        let chosen = fields.optional_text("login", 1..=GIVEN_BYTES_MAX)?;
        let chosen = chosen.map(|login| login_of(&login).ok_or_else(|| Problem::field("/login", LOGIN_RULE))).transpose()?;
        fields.end().map(|()| (code, password, chosen))?
    };
    let (api, attached) = (&attempt.api, attempt.api.attached()?);
    let (hash, now_ms) = (hash_of(&code), attached.parts.documents.now_ms());
    let is_open =
        |invitation: &Option<(String, u64)>| invitation.as_ref().is_some_and(|(own, until)| *own == hash && now_ms < *until);
    let invited = users::login_in(&code).and_then(|login| attached.parts.documents.get::<User>(NODE, &login));
    // Behind a load balancer the link reaches any node, not only the one that printed it.
    let until_ms = code.get(..16).and_then(|until| u64::from_str_radix(until, 16).ok());
    let signed = until_ms.map(|until| (hash_of(&first_code(&attached.parts.totp_key, until)), until));
    let is_of_cluster = api.cells().first().cluster().is_some() && is_open(&signed);
    let is_first = (is_of_cluster || is_open(&attached.passwords.first.lock())) && !api.has_administrator();
    let user = match invited.filter(|user| is_open(&user.invitation)) {
        Some(user) => user,
        None if is_first => {
            let login = chosen.ok_or_else(|| Problem::field("/login", LOGIN_RULE))?;
            User { login, role: Role::Admin.word().to_owned(), ..User::default() }
        }
        None => return Err(attempt.refuse(None, ENDED).await),
    };
    let (password, before) = (attempt.new_password(password, &user.login, "/password").await?, user.clone());
    let first = if is_first { attached.passwords.first.lock().take() } else { None };
    let is_taken = first.is_some() || is_first && is_of_cluster;
    let change = move |now: Option<User>| match now {
        None if is_taken => Ok(Some(User { has_joined: true, password, ..before })),
        Some(_) if is_taken => Err(Problem::field("/login", "another user has this login")),
        Some(now) if now == before => Ok(Some(User { has_joined: true, password, invitation: None, ..now })),
        _ => Err(Problem::of("sign-in-refused", ENDED)),
    };
    if let Err(problem) = api.write_document(NODE, &user.login, change).await {
        if is_taken {
            *attached.passwords.first.lock() = first;
        }
        return Err(problem);
    }
    attempt.note("user.accept_invitation", attempt.actor(&user.session_name(), &user.role), user.tenant).await;
    let user = attached.parts.documents.get(NODE, &user.login).ok_or_else(|| Problem::of("sign-in-refused", ENDED))?;
    attempt.session(&attempt.check_code(user, None, false).await?).await
}

async fn me(State(api): State<Api>, RawQuery(query): RawQuery, headers: HeaderMap) -> Result<Json<Me>, Problem> {
    let mut person = None;
    let (name, user, role, tenant, seat) = match api.who(&headers) {
        Ok(grant) => (grant.name.clone(), api.user_of(&grant), grant.role, grant.tenant, grant.seat),
        Err(_) => {
            let agent = api.desk_agent(&headers).await?;
            let (access, _) = api.seat_access(agent.tenant, agent.seat).await?;
            person = Some(format!("{}-{}-{}", agent.tenant.0, agent.seat.0, access.removals));
            let name = api.node(agent.tenant).query(agent.tenant, move |machine| machine.agent_name(agent.seat).map(str::to_owned));
            (name.await.map_err(port)?.unwrap_or_default(), None, Role::Agent, Some(agent.tenant), Some(agent.seat))
        }
    };
    Query::read(query.as_deref(), &[])?;
    let mut seat = seat.map(|seat| seat.0);
    if let Some((user, (tenant, own))) = user.as_ref().and_then(|user| Some((user, tenant.zip(user.seat)?))) {
        let (access, exists) = api.seat_access(tenant, SeatId(own)).await?;
        seat = (exists && access.removals == user.removals).then_some(own);
    }
    let residents = api.cells().all().iter().flat_map(|node| node.residents());
    let mut tenants: Vec<u32> = residents.filter(|id| tenant.is_none_or(|only| only == *id)).map(|id| id.0).collect();
    tenants.sort_unstable();
    let login = user.map(|user| user.login);
    Ok(Json(Me {
        name: login.clone().unwrap_or(name),
        login,
        role: role.word(),
        permissions: TABLE
            .iter()
            .filter(|(_, roles)| roles.contains(&role))
            .map(|(permission, _)| permission.to_string())
            .collect(),
        tenant: tenant.map(|tenant| tenant.0),
        tenants,
        seat: seat.map(|seat| seat.to_string()),
        person,
        at_ms: tenant.map_or(api.cells().first(), |tenant| api.node(tenant)).cell().log_time().0,
    }))
}

async fn sign_out(attempt: Attempt) -> Result<Json<SignedOut>, Problem> {
    let api = &attempt.api;
    let holder = match api.who(&attempt.headers) {
        Ok(grant) => Ok(grant),
        Err(_) => Err(api.desk_agent(&attempt.headers).await?),
    };
    Fields::read(&attempt.body)?.end()?;
    let (actor, tenant) = match holder {
        Ok(grant) if grant.token.is_empty() || !is_session(&grant.name) => {
            return Ok(Json(SignedOut { ended: false }));
        }
        Ok(grant) => {
            api.end_token(&grant.token).await?;
            (Actor { token: grant.token, ..attempt.actor(&grant.name, grant.role.word()) }, grant.tenant)
        }
        Err(agent) => {
            let (access, _) = api.seat_access(agent.tenant, agent.seat).await?;
            api.change_access(agent.tenant, agent.seat, access.removals, AccessChange::Revoke).await?;
            (attempt.actor(&format!("seat:{}", agent.seat.0), Role::Agent.word()), Some(agent.tenant))
        }
    };
    attempt.note("person.sign_out", actor, tenant.map(|tenant| tenant.0)).await;
    Ok(Json(SignedOut { ended: true }))
}

impl Api {
    fn has_administrator(&self) -> bool {
        let is_one = |user: &User| user.role() == Role::Admin && user.tenant.is_none() && user.password.is_some();
        self.workplace().is_ok_and(|workplace| workplace.documents.list(NODE).iter().any(is_one))
    }

    /// A code with which somebody becomes the first administrator; none if there is one. On a single node it replaces an earlier
    /// code and works once. In a cluster every node accepts it until there is an administrator.
    #[doc(hidden)]
    pub fn invite_first_administrator(&self) -> Option<String> {
        let attached = self.attached().ok().filter(|_| !self.has_administrator())?;
        let until_ms = attached.parts.documents.now_ms() + INVITATION_LIFE_MS;
        let code = match self.cells().first().cluster() {
            Some(_) => first_code(&attached.parts.totp_key, until_ms),
            None => users::new_code("").ok()?,
        };
        *attached.passwords.first.lock() = Some((hash_of(&code), until_ms));
        Some(code)
    }
}

/// A cluster's code for the first administrator: its expiry and a signature, 64 hexadecimal digits in all.
fn first_code(secret: &[u8; 32], until_ms: u64) -> String {
    let signature = blake3::keyed_hash(&blake3::derive_key("tidegate first administrator", secret), &until_ms.to_le_bytes());
    format!("{until_ms:016x}{}", &signature.to_hex()[..48])
}
