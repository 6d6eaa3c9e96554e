//! The routes that list, write, remove and invite users.
//!
//! Each exists twice. Below a tenant it means the login's membership there. Under `/v1/users` it means the same for a token that is
//! bound to a tenant, and any membership for a node-wide one.

use super::BODY_BYTES_MAX;
use crate::http::audit::Details;
use crate::http::conditions::{Condition, Etag, conditional};
use crate::http::errors::to_problem;
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, delete, get, post, put};
use crate::http::request::{Asked, Sent};
use crate::http::{Api, shape};
use axum::extract::Path;
use axum::http::{HeaderMap, StatusCode};
use axum::{Extension, Json};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tidegate_cluster::RecordLock;
use tidegate_http::Problem;
use tidegate_identity::{EMAIL_BYTES_MAX, Identity};
use tidegate_model::{SeatId, TenantId};
use tidegate_people::{BASE_URL_PATTERN, LOGIN_RULE, Language, Mailer, NotMailed, User, base_url_of, login_of};
use tidegate_store::auth::{AdminGrant, Permission, Role};
use utoipa::ToSchema;

/// How long an invitation waits for the mailboxes; less than a request may take.
const MAIL_WITHIN: Duration = Duration::from_secs(20);
pub(super) const LANGUAGES: [(&str, Language); 2] = [("en", Language::English), ("zh", Language::Chinese)];

/// The seat at which a user takes conversations in one tenant.
#[derive(Serialize, ToSchema)]
pub(super) struct OwnSeat {
    tenant: u32,
    /// Decimal string.
    seat: String,
}

/// A person's membership in one tenant, or in all of them.
#[derive(Serialize, ToSchema)]
struct UserRow {
    login: String,
    role: String,
    /// Further roles to choose from when signing in.
    other_roles: Vec<String>,
    /// Null for a user of all tenants.
    tenant: Option<u32>,
    /// Decimal string. Null once their agent has been removed.
    seat: Option<String>,
    /// The seats of a user of all tenants. Only lists fill it.
    seats: Vec<OwnSeat>,
    /// Where invitations and password resets go. If it is null, they go to a login that is an e-mail address.
    email: Option<String>,
    has_password: bool,
    /// When the open invitation expires, in milliseconds since the Unix epoch.
    invited_until_ms: Option<u64>,
    /// Whether they have set up an authenticator app.
    has_totp: bool,
    /// For `If-Match`. It changes with the roles, the tenant, the seat, `email` and `has_password`.
    etag: String,
    /// Only when the user is removed: the ids of the API tokens that they have made or rotated, which stay valid until they are revoked.
    #[serde(skip_serializing_if = "Option::is_none")]
    api_tokens: Option<Vec<String>>,
}

/// The users whom the caller may manage, by login.
#[derive(Serialize, ToSchema)]
struct UserList {
    users: Vec<UserRow>,
}

/// An invitation. Its link is `/sign-in/#invitation=` and the code.
#[derive(Serialize, ToSchema)]
struct Invitation {
    /// It is shown only here, and works once.
    invitation: String,
    /// Milliseconds since the Unix epoch.
    expires_ms: u64,
    /// Null unless the request asked for an e-mail.
    mail: Option<InvitationMail>,
}

/// What became of an invitation's e-mail. The invitation is valid in any case.
#[derive(Serialize, ToSchema)]
struct InvitationMail {
    outcome: InvitationMailOutcome,
    /// The user's address.
    to: Option<String>,
    /// The address of the mailbox that sent it.
    from: Option<String>,
    /// Why it was not sent.
    detail: Option<String>,
}

/// `sent` means that the mail server has taken it.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum InvitationMailOutcome {
    Sent,
    NoAddress,
    NoMailbox,
    NoBaseUrl,
    Failed,
}

impl From<(TenantId, SeatId)> for OwnSeat {
    fn from((tenant, seat): (TenantId, SeatId)) -> Self {
        Self { tenant: tenant.0, seat: seat.0.to_string() }
    }
}

impl Api {
    /// Sends invitations and password resets with `mailer`. Only the first call counts.
    pub fn attach_mailer(&self, mailer: Arc<dyn Mailer>) {
        self.people().attach_mailer(mailer);
    }

    /// Where a tenant's people reach the node, if that is known.
    pub fn base_url(&self, tenant: TenantId) -> Option<String> {
        self.people().base_url(tenant)
    }
}

/// The parameters of a path.
#[derive(Deserialize)]
struct Named {
    tenant: Option<String>,
    login: Option<String>,
}

impl Named {
    /// Admits a request. Returns the one tenant that it is about, if any.
    fn admit(&self, api: &Api, headers: &HeaderMap, need: Permission) -> Result<(AdminGrant, Option<TenantId>), Problem> {
        match &self.tenant {
            Some(tenant) => api.allow_at(headers, need, tenant).map(|(grant, tenant)| (grant, Some(tenant))),
            None => api.grant(headers, need).map(|grant| (grant.clone(), grant.tenant)),
        }
    }

    fn login(&self) -> Result<String, Problem> {
        self.login.as_deref().and_then(login_of).ok_or_else(|| Problem::parameter("login", LOGIN_RULE))
    }
}

impl From<&User> for UserRow {
    fn from(user: &User) -> Self {
        Self {
            login: user.login.clone(),
            role: user.role.clone(),
            other_roles: user.other_roles.clone(),
            tenant: user.tenant,
            seat: user.seat.map(|seat| seat.to_string()),
            seats: Vec::new(),
            email: user.email.clone(),
            has_password: user.has_password(),
            invited_until_ms: user.invited_until_ms(),
            has_totp: user.has_totp(),
            etag: Etag(user.revision()).text(),
            api_tokens: None,
        }
    }
}

pub(super) fn operations() -> Vec<Op> {
    let role = || shape::words(&Role::ALL.map(Role::word));
    let fields = [
        ("role", true, role()),
        ("other_roles", false, shape::list(role(), Role::ALL.len())),
        ("seat", false, shape::pattern(shape::decimal(u64::MAX))),
        ("email", false, shape::line(0, EMAIL_BYTES_MAX)),
        ("tenant", false, shape::integer(1, u32::MAX.into())),
    ];
    let invitation = [
        ("send_mail", false, shape::switch()),
        ("language", false, shape::words(&LANGUAGES.map(|(word, _)| word))),
        ("base_url", false, shape::pattern(BASE_URL_PATTERN)),
    ];
    let listing = |path| get(path, list).lists("users").needs(Permission::ManageTokens).answers::<UserList>(200, "The users.");
    let changing = |op: Op| conditional(op).needs(Permission::ManageTokens).problems(&["bad-parameter", "contradictory"]);
    let writing = |path| {
        changing(put(path, write)).answers::<UserRow>(200, "The user.").problems(&[
            "unknown-tenant",
            "unknown-seat",
            "limit-reached",
        ])
    };
    let removing =
        |path| changing(delete(path, remove)).answers::<UserRow>(200, "The user who was removed.").problems(&["unknown-item"]);
    let inviting = |path| {
        changing(post(path, invite))
            .reads("InviteUser", shape::object(&invitation))
            .answers::<Invitation>(201, "The invitation.")
            .problems(&["unknown-item"])
    };
    let reset = "This is also the reset: the password, the authenticator app, earlier invitations and the sessions of this one \
                 membership end. It is valid for seven days. With `send_mail`, a mailbox of the tenant sends the link in `language`. \
                 Links begin with `http.public_url`, or else with the newest `base_url` that an invitation to the tenant gave.";
    vec![
        listing("/v1/users").named("access", "listUsers", "List the people who sign in with a password"),
        writing("/v1/users/{login}")
            .audited("user.write")
            .named("access", "putUser", "Create a user, or change their role")
            .says(
                "An agent needs a tenant and a seat. Other roles may have them. A change ends the user's sessions. The user of a removed \
                 agent loses their password and authenticator app, and needs a new invitation. With a node-wide token, another `tenant` \
                 moves the user, who keeps their password only with `If-Match`; `putTenantUser` adds a tenant instead. Without \
                 `email` the address stays, and an empty one removes it.",
            )
            .reads("PutUser", shape::object(&fields)),
        removing("/v1/users/{login}").audited("user.remove").named("access", "removeUser", "Remove a user, and end their sessions"),
        inviting("/v1/users/{login}/invitation")
            .audited("user.invite")
            .named("access", "inviteUser", "Invite a user to choose a password")
            .says(reset),
        listing("/v1/tenants/{tenant}/users").named("access", "listTenantUsers", "List a tenant's users"),
        writing("/v1/tenants/{tenant}/users/{login}")
            .audited("membership.write")
            .named("access", "putTenantUser", "Add a login to a tenant, or change its roles there")
            .says("The login's other tenants are neither shown nor changed. A new member needs an invitation, or single sign-on.")
            .reads("PutTenantUser", shape::object(&fields[..4])),
        removing("/v1/tenants/{tenant}/users/{login}")
            .audited("membership.remove")
            .named("access", "removeTenantUser", "Remove a login from a tenant, and end its sessions there"),
        inviting("/v1/tenants/{tenant}/users/{login}/invitation")
            .audited("membership.invite")
            .named("access", "inviteTenantUser", "Invite a login to a tenant")
            .says(reset),
        put("/v1/tenants/{tenant}/own-seat", take_seat)
            .needs(Permission::IssueSeatTokens)
            .audited("user.take_seat")
            .named("access", "takeOwnSeat", "Make a seat the signed-in user's own")
            .says("The seat must be nobody else's. The user's sessions stay open, and `drawSeatToken` opens its desk.")
            .reads("TakeOwnSeat", shape::object(&[("seat", true, shape::pattern(shape::decimal(u64::MAX)))]))
            .answers::<OwnSeat>(200, "The seat.")
            .problems(&["unknown-item", "unknown-seat"]),
    ]
}

async fn list(Path(named): Path<Named>, asked: Asked) -> Result<Json<UserList>, Problem> {
    let (_, within) = named.admit(&asked.api, &asked.headers, asked.need)?;
    asked.query(&[])?;
    let users = asked.api.people().users(within).await.map_err(to_problem)?;
    let mut rows = Vec::with_capacity(users.len());
    for (user, seat) in &users {
        let seats = asked.api.people().seats_of(user).await.into_iter().map(OwnSeat::from).collect();
        rows.push(UserRow { seat: seat.map(|seat| seat.0.to_string()), seats, ..user.into() });
    }
    Ok(Json(UserList { users: rows }))
}

async fn write(Path(named): Path<Named>, sent: Sent) -> Result<(Extension<Details>, Json<UserRow>), Problem> {
    let (grant, within) = named.admit(&sent.api, &sent.headers, sent.need)?;
    let ready = sent.json(grant, BODY_BYTES_MAX).await?;
    let user = read(named.login()?, within.filter(|_| named.tenant.is_some()), &ready.body)?;
    let condition = Condition::read(&ready.headers)?;
    let _lock = lock(&ready.api, &user.login, condition).await?;
    let written = ready.api.people().put_user(&ready.grant, within, user, condition.0).await.map_err(to_problem)?;
    let mut details = vec![("role", written.role.clone())];
    details.extend((!written.other_roles.is_empty()).then(|| ("other_roles", written.other_roles.join(","))));
    Ok((Extension(Details(details)), Json(UserRow::from(&written))))
}

fn read(login: String, in_path: Option<TenantId>, body: &[u8]) -> Result<User, Problem> {
    let fields = Fields::read(body)?;
    let role = fields.word("role", &Role::ALL.map(|role| (role.word(), role)), None)?;
    let other = |(at, word): (usize, &String)| {
        word.parse::<Role>().map_err(|why| Problem::field(format!("/other_roles/{at}"), why.to_string()))
    };
    let others = fields.texts("other_roles", Role::ALL.len(), 1..=64)?.unwrap_or_default();
    let others: Vec<_> = others.iter().enumerate().map(other).collect::<Result<_, _>>()?;
    let tenant = match in_path {
        Some(tenant) => Some(tenant.0),
        None => u32::try_from(fields.integer("tenant", 1..=u32::MAX.into(), Some(0))?).ok().filter(|tenant| *tenant > 0),
    };
    let (seat, email) = (fields.opt_id("seat")?, read_email(&fields)?);
    fields.end()?;
    let mut user = User::new(login, role, &others, tenant, seat).map_err(to_problem)?;
    user.email = email;
    Ok(user)
}

/// In lower case, or empty.
pub(super) fn read_email(fields: &Fields) -> Result<Option<String>, Problem> {
    match fields.optional_text("email", 0..=EMAIL_BYTES_MAX)? {
        Some(text) if !text.is_empty() => {
            Identity::email(&text).map(|email| Some(email.text())).map_err(|why| Problem::field("/email", why))
        }
        other => Ok(other),
    }
}

pub(super) fn read_base_url(fields: &Fields) -> Result<Option<String>, Problem> {
    let read =
        |text: String| base_url_of(&text).ok_or_else(|| Problem::field("/base_url", "expected http(s)://HOST[:PORT][/PATH]"));
    fields.optional_text("base_url", 1..=256)?.map(read).transpose()
}

/// Users' documents merge, so a conditional write keeps the other nodes from one.
async fn lock(api: &Api, login: &str, condition: Condition) -> Result<Option<RecordLock>, Problem> {
    if condition.is_given() { api.people().lock_resource(&format!("user {login}")).await.map_err(to_problem) } else { Ok(None) }
}

async fn remove(Path(named): Path<Named>, asked: Asked) -> Result<Json<UserRow>, Problem> {
    let (grant, within) = named.admit(&asked.api, &asked.headers, asked.need)?;
    asked.query(&[])?;
    let (login, condition) = (named.login()?, Condition::read(&asked.headers)?);
    let _lock = lock(&asked.api, &login, condition).await?;
    let user = asked.api.people().remove_user(&grant, within, &login, condition.0).await.map_err(to_problem)?;
    Ok(Json(UserRow { api_tokens: Some(asked.api.people().tokens_made_by(&user)), ..UserRow::from(&user) }))
}

async fn invite(Path(named): Path<Named>, sent: Sent) -> Result<(StatusCode, Json<Invitation>), Problem> {
    let (grant, within) = named.admit(&sent.api, &sent.headers, sent.need)?;
    let ready = sent.json(grant, BODY_BYTES_MAX).await?;
    let (sends_mail, language, base_url) = {
        let fields = Fields::read(&ready.body)?;
        let language = fields.word("language", &LANGUAGES, Some(Language::English))?;
        let read = (fields.flag("send_mail")? == Some(true), language, read_base_url(&fields)?);
        fields.end().map(|()| read)?
    };
    let (login, condition) = (named.login()?, Condition::read(&ready.headers)?);
    let invited = ready.api.people().invite_user(&ready.grant, within, &login, condition.0, base_url).await;
    let (user, invitation, expires_ms) = invited.map_err(to_problem)?;
    let mail = if sends_mail { Some(mail_invitation(&ready.api, &user, &invitation, language).await) } else { None };
    Ok((StatusCode::CREATED, Json(Invitation { invitation, expires_ms, mail })))
}

async fn mail_invitation(api: &Api, user: &User, code: &str, language: Language) -> InvitationMail {
    let sent = tokio::time::timeout(MAIL_WITHIN, api.people().mail_invitation(user, code, language)).await;
    let sent = sent.unwrap_or_else(|_| Err(NotMailed::Failed("the mail server did not answer in time".to_owned())));
    let outcome = match &sent {
        Ok(_) => InvitationMailOutcome::Sent,
        Err(NotMailed::NoAddress) => InvitationMailOutcome::NoAddress,
        Err(NotMailed::NoMailbox) => InvitationMailOutcome::NoMailbox,
        Err(NotMailed::NoBaseUrl) => InvitationMailOutcome::NoBaseUrl,
        Err(NotMailed::Failed(_)) => InvitationMailOutcome::Failed,
    };
    let detail = sent.as_ref().err().map(ToString::to_string);
    InvitationMail { outcome, to: user.address().map(str::to_owned), from: sent.ok(), detail }
}

async fn take_seat(Path(tenant): Path<String>, sent: Sent) -> Result<(Extension<Details>, Json<OwnSeat>), Problem> {
    let (tenant, ready) = sent.json_at(&tenant, BODY_BYTES_MAX).await?;
    let seat = {
        let fields = Fields::read(&ready.body)?;
        let seat = SeatId(fields.id("seat")?);
        fields.end().map(|()| seat)?
    };
    ready.api.people().take_seat(&ready.grant, tenant, seat).await.map_err(to_problem)?;
    Ok((Extension(Details(vec![("seat", seat.0.to_string())])), Json((tenant, seat).into())))
}
