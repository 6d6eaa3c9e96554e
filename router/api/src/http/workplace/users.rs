//! The routes that list, write, remove and invite users.

use super::BODY_BYTES_MAX;
use crate::http::audit::Details;
use crate::http::conditions::{Condition, Etag, conditional};
use crate::http::errors::to_problem;
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, delete, get, post, put};
use crate::http::request::{Asked, Sent};
use crate::http::shape;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::{Extension, Json};
use serde::Serialize;
use tidegate_http::Problem;
use tidegate_people::internal::{LOGIN_RULE, User, login_of};
use tidegate_store::auth::{Permission, Role};
use utoipa::ToSchema;

/// A person who signs in with a password.
#[derive(Serialize, ToSchema)]
struct UserRow {
    login: String,
    role: String,
    /// Null for a user of all tenants.
    tenant: Option<u32>,
    /// Decimal string. Null once their agent has been removed.
    seat: Option<String>,
    has_password: bool,
    /// When the open invitation expires, in milliseconds since the Unix epoch.
    invited_until_ms: Option<u64>,
    /// Whether they have set up an authenticator app.
    has_totp: bool,
    /// For `If-Match`. It changes with the role, the tenant, the seat and `has_password`.
    etag: String,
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
}

impl From<&User> for UserRow {
    fn from(user: &User) -> Self {
        Self {
            login: user.login.clone(),
            role: user.role.clone(),
            tenant: user.tenant,
            seat: user.seat.map(|seat| seat.to_string()),
            has_password: user.has_password(),
            invited_until_ms: user.invited_until_ms(),
            has_totp: user.has_totp(),
            etag: Etag(user.revision()).text(),
        }
    }
}

pub(super) fn operations() -> Vec<Op> {
    let user = shape::object(&[
        ("role", true, shape::words(&Role::ALL.map(Role::word))),
        ("tenant", false, shape::integer(1, u32::MAX.into())),
        ("seat", false, shape::pattern(shape::decimal(u64::MAX))),
    ]);
    vec![
        get("/v1/users", list)
            .named("access", "listUsers", "List the people who sign in with a password")
            .needs(Permission::ManageTokens)
            .answers::<UserList>(200, "The users."),
        conditional(put("/v1/users/{login}", write))
            .audited("user.write")
            .named("access", "putUser", "Create a user, or change their role")
            .says("An agent needs a tenant and a seat. Other roles may have them. A change ends the user's sessions. The user of a removed agent \
                 loses their password and authenticator app, and needs a new invitation.")
            .needs(Permission::ManageTokens)
            .reads("PutUser", user)
            .answers::<UserRow>(200, "The user.")
            .problems(&["bad-parameter", "unknown-tenant", "unknown-seat", "limit-reached"]),
        conditional(delete("/v1/users/{login}", remove))
            .audited("user.remove")
            .named("access", "removeUser", "Remove a user, and end their sessions")
            .needs(Permission::ManageTokens)
            .answers::<UserRow>(200, "The user who was removed.")
            .problems(&["bad-parameter", "unknown-item"]),
        conditional(post("/v1/users/{login}/invitation", invite))
            .audited("user.invite")
            .named("access", "inviteUser", "Invite a user to choose a password")
            .says("This is also the reset: the password, the authenticator app, earlier invitations and the user's sessions end. It is \
                 valid for seven days.")
            .needs(Permission::ManageTokens)
            .reads("InviteUser", shape::object(&[]))
            .answers::<Invitation>(201, "The invitation.")
            .problems(&["bad-parameter", "unknown-item"]),
    ]
}

async fn list(asked: Asked) -> Result<Json<UserList>, Problem> {
    let grant = asked.api.grant(&asked.headers, asked.need)?;
    asked.query(&[])?;
    let users = asked.api.people().users(&grant).await.map_err(to_problem)?;
    Ok(Json(UserList {
        users: users.iter().map(|(user, seat)| UserRow { seat: seat.map(|seat| seat.0.to_string()), ..user.into() }).collect(),
    }))
}

fn path_login(text: &str) -> Result<String, Problem> {
    login_of(text).ok_or_else(|| Problem::parameter("login", LOGIN_RULE))
}

async fn write(Path(login): Path<String>, sent: Sent) -> Result<(Extension<Details>, Json<UserRow>), Problem> {
    let grant = sent.api.grant(&sent.headers, sent.need)?;
    let ready = sent.json(grant, BODY_BYTES_MAX).await?;
    let (user, condition) = (read(path_login(&login)?, &ready.body)?, Condition::read(&ready.headers)?);
    let written = ready.api.people().put_user(&ready.grant, user, condition.0).await.map_err(to_problem)?;
    Ok((Extension(Details(vec![("role", written.role.clone())])), Json(UserRow::from(&written))))
}

fn read(login: String, body: &[u8]) -> Result<User, Problem> {
    let fields = Fields::read(body)?;
    let role = fields.word("role", &Role::ALL.map(|role| (role.word(), role)), None)?;
    let tenant = u32::try_from(fields.integer("tenant", 1..=u32::MAX.into(), Some(0))?).ok().filter(|tenant| *tenant > 0);
    let seat = fields.opt_id("seat")?;
    fields.end()?;
    User::new(login, role, tenant, seat).map_err(to_problem)
}

async fn remove(Path(login): Path<String>, asked: Asked) -> Result<Json<UserRow>, Problem> {
    let grant = asked.api.grant(&asked.headers, asked.need)?;
    asked.query(&[])?;
    let (login, condition) = (path_login(&login)?, Condition::read(&asked.headers)?);
    let user = asked.api.people().remove_user(&grant, &login, condition.0).await.map_err(to_problem)?;
    Ok(Json(UserRow::from(&user)))
}

async fn invite(Path(login): Path<String>, sent: Sent) -> Result<(StatusCode, Json<Invitation>), Problem> {
    let grant = sent.api.grant(&sent.headers, sent.need)?;
    let ready = sent.json(grant, BODY_BYTES_MAX).await?;
    Fields::read(&ready.body)?.end()?;
    let (login, condition) = (path_login(&login)?, Condition::read(&ready.headers)?);
    let (invitation, expires_ms) = ready.api.people().invite_user(&ready.grant, &login, condition.0).await.map_err(to_problem)?;
    Ok((StatusCode::CREATED, Json(Invitation { invitation, expires_ms })))
}
