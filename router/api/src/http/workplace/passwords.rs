//! Sign-in with a password or an invitation, sign-out, and who a token's holder is.

use super::{BODY_BYTES_MAX, port};
use crate::http::audit::{self, Security};
use crate::http::checks::{self, Query};
use crate::http::errors::to_problem;
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, TOKEN_SCHEME, get, post};
use crate::http::{Api, shape};
use axum::Json;
use axum::extract::{ConnectInfo, FromRequest, RawQuery, Request, State};
use axum::http::HeaderMap;
use futures_util::future::BoxFuture;
use serde::Serialize;
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_people::internal::{Attempt, Credentials, Error, LOGIN_PATTERN, LOGIN_RULE, RefusalLog, Session, login_of};
use tidegate_store::audit::Actor;
use tidegate_store::auth::{Role, TABLE};
use utoipa::ToSchema;

const PASSWORD_BYTES: RangeInclusive<usize> = 10..=128;
/// Longest login, password or code that is looked at.
const GIVEN_BYTES_MAX: usize = 256;
const AUDITED_ITSELF: &str = "the handler records it, because the person is known only then";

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
struct Anonymous {
    api: Api,
    refusals: Refusals,
    address: Option<IpAddr>,
    headers: HeaderMap,
    body: axum::body::Bytes,
}

impl FromRequest<Api> for Anonymous {
    type Rejection = Problem;

    async fn from_request(request: Request, api: &Api) -> Result<Self, Problem> {
        api.check_knows_grants()?;
        let (parts, body) = request.into_parts();
        Query::read(parts.uri.query(), &[])?;
        checks::content_type(&parts.headers, &["application/json"])?;
        let body = checks::body(&parts.headers, body, BODY_BYTES_MAX).await?;
        let address = parts.extensions.get::<ConnectInfo<SocketAddr>>().map(|from| from.0.ip());
        Ok(Self { api: api.clone(), refusals: Refusals(api.secured()?), address, headers: parts.headers, body })
    }
}

impl Anonymous {
    fn attempt(&self) -> Attempt<'_> {
        Attempt::new(self.api.people(), self.api.rates(), &self.refusals, self.address)
    }
}

struct Refusals(Arc<Security>);

impl RefusalLog for Refusals {
    fn record(&self, actor: Actor, cause: &'static str) -> BoxFuture<'_, ()> {
        Box::pin(audit::refused_sign_in(&self.0, actor, cause.to_owned()))
    }
}

impl From<Session> for UserSession {
    fn from(Session { token, user, expires_in_s, .. }: Session) -> Self {
        Self { token, role: user.role().word(), tenant: user.tenant, seat: user.seat.map(|seat| seat.to_string()), expires_in_s }
    }
}

async fn sign_in(request: Anonymous) -> Result<Json<UserSession>, Problem> {
    let credentials = read_credentials(&request.body)?;
    match request.attempt().sign_in(credentials).await {
        Ok(session) => Ok(Json(session.into())),
        Err(error @ Error::WeakPassword) => Err(to_problem(error).at("/new_password")),
        Err(error) => Err(to_problem(error)),
    }
}

fn read_credentials(body: &[u8]) -> Result<Credentials, Problem> {
    let fields = Fields::read(body)?;
    let credentials = Credentials {
        login: fields.prose("login", 1..=GIVEN_BYTES_MAX)?,
        password: fields.prose("password", 1..=GIVEN_BYTES_MAX)?,
        new_password: fields.optional_prose("new_password", PASSWORD_BYTES)?,
        code: fields.optional_prose("code", 1..=GIVEN_BYTES_MAX)?,
        wants_totp: fields.flag("set_up_totp")? == Some(true),
    };
    fields.end().map(|()| credentials)
}

async fn accept(request: Anonymous) -> Result<Json<UserSession>, Problem> {
    let (code, password, chosen) = {
        let fields = Fields::read(&request.body)?;
        let (code, password) = (fields.prose("invitation", 1..=GIVEN_BYTES_MAX)?, fields.prose("password", PASSWORD_BYTES)?);
        let chosen = fields.optional_text("login", 1..=GIVEN_BYTES_MAX)?;
        let chosen = chosen.map(|login| login_of(&login).ok_or_else(|| Problem::field("/login", LOGIN_RULE))).transpose()?;
        fields.end().map(|()| (code, password, chosen))?
    };
    let session = request.attempt().accept_invitation(&code, password, chosen).await.map_err(to_problem)?;
    Ok(Json(session.into()))
}

async fn me(State(api): State<Api>, RawQuery(query): RawQuery, headers: HeaderMap) -> Result<Json<Me>, Problem> {
    let mut person = None;
    let (name, user, role, tenant, seat) = match api.who(&headers) {
        Ok(grant) => (grant.name.clone(), api.people().user_of(&grant), grant.role, grant.tenant, grant.seat),
        Err(_) => {
            let agent = api.desk_agent(&headers).await?;
            let (access, _) = api.seat_access(agent.tenant, agent.seat).await?;
            person = Some(format!("{}-{}-{}", agent.tenant.0, agent.seat.0, access.removals));
            let name = api.node(agent.tenant).query(agent.tenant, move |machine| machine.agent_name(agent.seat).map(str::to_owned));
            (name.await.map_err(port)?.unwrap_or_default(), None, Role::Agent, Some(agent.tenant), Some(agent.seat))
        }
    };
    Query::read(query.as_deref(), &[])?;
    let seat = match &user {
        Some(user) => api.people().seat_of(user).await.map_err(to_problem)?,
        None => seat,
    };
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
        seat: seat.map(|seat| seat.0.to_string()),
        person,
        at_ms: tenant.map_or(api.cells().first(), |tenant| api.node(tenant)).cell().log_time().0,
    }))
}

async fn sign_out(request: Anonymous) -> Result<Json<SignedOut>, Problem> {
    let holder = match request.api.who(&request.headers) {
        Ok(grant) => Ok(grant),
        Err(_) => Err(request.api.desk_agent(&request.headers).await?),
    };
    Fields::read(&request.body)?.end()?;
    let ended = match holder {
        Ok(grant) => request.attempt().sign_out(grant).await,
        Err(agent) => request.attempt().sign_out_agent(agent).await.map(|()| true),
    };
    Ok(Json(SignedOut { ended: ended.map_err(to_problem)? }))
}
