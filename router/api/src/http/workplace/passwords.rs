//! Sign-in with a password or an invitation, password resets, switching between tenants and roles, sign-out, and who a token's holder is.

use super::users::{LANGUAGES, OwnSeat, read_base_url, read_email};
use super::{BODY_BYTES_MAX, port};
use crate::http::audit::Refusals;
use crate::http::checks::{self, Query};
use crate::http::errors::to_problem;
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, TOKEN_SCHEME, get, post};
use crate::http::{Api, shape};
use crate::oidc::Provider;
use axum::Json;
use axum::extract::{ConnectInfo, FromRequest, RawQuery, Request, State};
use axum::http::{HeaderMap, StatusCode};
use serde::Serialize;
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use tidegate_http::Problem;
use tidegate_identity::EMAIL_BYTES_MAX;
use tidegate_people::{Attempt, BASE_URL_PATTERN, Choice, Credentials, Error, FirstAdministrator, LOGIN_PATTERN, LOGIN_RULE};
use tidegate_people::{Language, Session, Wanted, login_of};
use tidegate_store::auth::{AdminGrant, Role, TABLE, given_token_name};
use utoipa::ToSchema;

const PASSWORD_BYTES: RangeInclusive<usize> = 10..=128;
/// Longest login, password or code that is looked at.
const GIVEN_BYTES_MAX: usize = 256;
const SWITCH_TOKEN_BYTES: RangeInclusive<usize> = 1..=16 * 1_024;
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
    /// Every tenant and role that this sign-in opens.
    memberships: Vec<Membership>,
    /// For `POST /v1/auth/switch`. Null if there is nothing else to choose. Keep it as secret as the token.
    switch_token: Option<String>,
}

/// A role in a tenant.
#[derive(Serialize, ToSchema)]
struct Membership {
    /// Null for all tenants.
    tenant: Option<u32>,
    tenant_name: Option<String>,
    role: &'static str,
}

/// What a sign-in opens now.
#[derive(Serialize, ToSchema)]
struct MembershipList {
    memberships: Vec<Membership>,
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
    /// The name of that tenant, or of the only one that the token reaches.
    tenant_name: Option<String>,
    /// The tenants that it reaches.
    tenants: Vec<u32>,
    /// The holder's own seat, as a decimal string.
    seat: Option<String>,
    /// The own seats of a user of all tenants.
    seats: Vec<OwnSeat>,
    /// For a desk token: an opaque id that stays the same for this agent, and differs for the seat's next one.
    person: Option<String>,
    /// An opaque id that all nodes of an installation share. Other ids are unique only within it.
    installation: Option<String>,
    /// Log time, in milliseconds since the Unix epoch.
    at_ms: u64,
}

/// The same for every login, whether it exists or not.
#[derive(Serialize, ToSchema)]
struct ResetRequested {
    /// False if the node has no mailbox at all, so that only an administrator can reset a password.
    can_send_mail: bool,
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
    let tenant = || ("tenant", false, shape::integer(1, u32::MAX.into()));
    let role = || ("role", false, shape::words(&Role::ALL.map(Role::word)));
    let switch_token = || ("switch_token", true, shape::line(*SWITCH_TOKEN_BYTES.start(), *SWITCH_TOKEN_BYTES.end()));
    let password = [
        ("login", true, given()),
        ("password", true, given()),
        ("new_password", false, new()),
        ("code", false, given()),
        ("set_up_totp", false, shape::switch()),
        tenant(),
        role(),
    ];
    let invitation = [
        ("invitation", true, given()),
        ("password", true, new()),
        ("login", false, shape::pattern(LOGIN_PATTERN)),
        ("email", false, shape::line(0, EMAIL_BYTES_MAX)),
        ("base_url", false, shape::pattern(BASE_URL_PATTERN)),
    ];
    let reset = [("login", true, given()), ("language", false, shape::words(&LANGUAGES.map(|(word, _)| word)))];
    vec![
        signing_in(post("/v1/auth/password", sign_in))
            .named("access", "signIn", "Sign in with a password")
            .says(
                "With `new_password`, the password is changed and the user's other sessions end. `code` is the one-time code of an \
                 authenticator app. `set_up_totp` asks for an app's secret where codes are optional. `tenant` and `role` choose \
                 among several; without them, the session is the first of `memberships`.",
            )
            .reads("SignIn", shape::object(&password)),
        signing_in(post("/v1/auth/invitation", accept))
            .named("access", "acceptInvitation", "Choose a password with an invitation, and sign in")
            .says(
                "It also takes the code of a password reset. Only the first administrator gives a `login`, an `email` and the \
                 `base_url` of later links. A password that the login has in another tenant joins the two.",
            )
            .reads("AcceptInvitation", shape::object(&invitation)),
        post("/v1/auth/password-reset", request_reset)
            .unaudited(AUDITED_ITSELF)
            .named("access", "requestPasswordReset", "Ask for a password reset by e-mail")
            .says(
                "`login` is a login or a user's e-mail address. The link works once, for an hour, and the password works until it \
                 is used. The response does not show whether the user exists.",
            )
            .reads("RequestPasswordReset", shape::object(&reset))
            .answers::<ResetRequested>(202, "The request was taken."),
        any_token(signing_in(post("/v1/auth/switch", switch)))
            .named("access", "switchSession", "Open a session in another tenant or role")
            .says("It needs the `switch_token` of a sign-in, and a session of that sign-in as the bearer token. That session stays open.")
            .reads("SwitchSession", shape::object(&[switch_token(), tenant(), role()])),
        any_token(post("/v1/auth/memberships", memberships))
            .unaudited("it changes nothing; it is a POST because it carries a secret")
            .named("access", "listMemberships", "List the tenants and roles that a sign-in can switch to")
            .reads("ListMemberships", shape::object(&[switch_token()]))
            .answers::<MembershipList>(200, "The memberships."),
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

    fn provider(&self) -> Option<&Provider> {
        self.refusals.0.oidc.as_ref().map(|sign_in| &sign_in.provider)
    }

    /// The holder of the request's API token or desk token.
    async fn holder(&self) -> Result<AdminGrant, Problem> {
        if let Ok(grant) = self.api.who(&self.headers) {
            return Ok(grant);
        }
        let agent = self.api.desk_agent(&self.headers).await?;
        Ok(AdminGrant { tenant: Some(agent.tenant), seat: Some(agent.seat), ..AdminGrant::of_node("", Role::Agent) })
    }
}

impl From<Choice> for Membership {
    fn from(Choice { tenant, tenant_name, role, .. }: Choice) -> Self {
        Self { tenant, tenant_name, role: role.word() }
    }
}

impl From<Session> for UserSession {
    fn from(Session { token, chosen, seat, expires_in_s, choices, switch_token, .. }: Session) -> Self {
        let (seat, memberships) = (seat.map(|seat| seat.to_string()), choices.into_iter().map(Membership::from).collect());
        Self { token, role: chosen.role.word(), tenant: chosen.tenant, seat, expires_in_s, memberships, switch_token }
    }
}

fn read_wanted(fields: &Fields) -> Result<Wanted, Problem> {
    let tenant = u32::try_from(fields.integer("tenant", 1..=u32::MAX.into(), Some(0))?).ok().filter(|tenant| *tenant > 0);
    Ok(Wanted { tenant, role: fields.word("role", &Role::ALL.map(|role| (role.word(), Some(role))), Some(None))? })
}

async fn switch(request: Anonymous) -> Result<Json<UserSession>, Problem> {
    let holder = request.holder().await?;
    let (token, wanted) = {
        let fields = Fields::read(&request.body)?;
        let read = (fields.text("switch_token", SWITCH_TOKEN_BYTES)?, read_wanted(&fields)?);
        fields.end().map(|()| read)?
    };
    let session = request.attempt().switch(&holder, &token, request.provider(), wanted).await.map_err(to_problem)?;
    Ok(Json(session.into()))
}

async fn memberships(request: Anonymous) -> Result<Json<MembershipList>, Problem> {
    let holder = request.holder().await?;
    let token = {
        let fields = Fields::read(&request.body)?;
        let token = fields.text("switch_token", SWITCH_TOKEN_BYTES)?;
        fields.end().map(|()| token)?
    };
    let choices = request.attempt().choices(&holder, &token, request.provider()).await.map_err(to_problem)?;
    Ok(Json(MembershipList { memberships: choices.into_iter().map(Membership::from).collect() }))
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
        wanted: read_wanted(&fields)?,
    };
    fields.end().map(|()| credentials)
}

async fn accept(request: Anonymous) -> Result<Json<UserSession>, Problem> {
    let (code, password, first) = {
        let fields = Fields::read(&request.body)?;
        let (code, password) = (fields.prose("invitation", 1..=GIVEN_BYTES_MAX)?, fields.prose("password", PASSWORD_BYTES)?);
        let chosen = fields.optional_text("login", 1..=GIVEN_BYTES_MAX)?;
        let chosen = chosen.map(|login| login_of(&login).ok_or_else(|| Problem::field("/login", LOGIN_RULE))).transpose()?;
        let email = read_email(&fields)?.filter(|email| !email.is_empty());
        let first = FirstAdministrator { login: chosen, email, base_url: read_base_url(&fields)? };
        fields.end().map(|()| (code, password, first))?
    };
    let session = request.attempt().accept_invitation(&code, password, first).await.map_err(to_problem)?;
    Ok(Json(session.into()))
}

async fn request_reset(request: Anonymous) -> Result<(StatusCode, Json<ResetRequested>), Problem> {
    let (name, language) = {
        let fields = Fields::read(&request.body)?;
        let name = fields.prose("login", 1..=GIVEN_BYTES_MAX)?.trim().to_lowercase();
        let language = fields.word("language", &LANGUAGES, Some(Language::English))?;
        fields.end().map(|()| (name, language))?
    };
    request.api.rates().reset(&name, request.address).map_err(to_problem)?;
    let can_send_mail = request.api.people().can_send_mail();
    if can_send_mail {
        tokio::spawn(async move { request.attempt().request_reset(&name, language).await });
    }
    Ok((StatusCode::ACCEPTED, Json(ResetRequested { can_send_mail })))
}

fn installation_id(key: &[u8; 32]) -> String {
    blake3::Hash::from(blake3::derive_key("tidegate installation id", key)).to_hex()[..16].to_owned()
}

async fn me(State(api): State<Api>, RawQuery(query): RawQuery, headers: HeaderMap) -> Result<Json<Me>, Problem> {
    let mut person = None;
    let (name, user, role, tenant, seat) = match api.who(&headers) {
        Ok(grant) => (given_token_name(&grant.name).to_owned(), api.people().user_of(&grant), grant.role, grant.tenant, grant.seat),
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
    let reached = api.people().tenant_ids().into_iter().filter(|id| tenant.is_none_or(|only| only == *id));
    let tenants: Vec<u32> = reached.map(|id| id.0).collect();
    let seats = match &user {
        Some(user) => api.people().seats_of(user).await.into_iter().map(OwnSeat::from).collect(),
        None => Vec::new(),
    };
    let tenant_name = if let [only] = tenants[..] { api.people().tenant_name(tidegate_model::TenantId(only)) } else { None };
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
        tenant_name,
        tenants,
        seat: seat.map(|seat| seat.0.to_string()),
        seats,
        person,
        installation: api.workplace().ok().map(|workplace| installation_id(&workplace.totp_key)),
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
