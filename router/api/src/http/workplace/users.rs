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
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_people::internal::{LOGIN_RULE, User, login_of};
use tidegate_store::auth::{AdminGrant, Permission, Role};
use utoipa::ToSchema;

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
    has_password: bool,
    /// When the open invitation expires, in milliseconds since the Unix epoch.
    invited_until_ms: Option<u64>,
    /// Whether they have set up an authenticator app.
    has_totp: bool,
    /// For `If-Match`. It changes with the roles, the tenant, the seat and `has_password`.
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
            has_password: user.has_password(),
            invited_until_ms: user.invited_until_ms(),
            has_totp: user.has_totp(),
            etag: Etag(user.revision()).text(),
        }
    }
}

pub(super) fn operations() -> Vec<Op> {
    let role = || shape::words(&Role::ALL.map(Role::word));
    let fields = [
        ("role", true, role()),
        ("other_roles", false, shape::list(role(), Role::ALL.len())),
        ("seat", false, shape::pattern(shape::decimal(u64::MAX))),
        ("tenant", false, shape::integer(1, u32::MAX.into())),
    ];
    let listing = |path| get(path, list).needs(Permission::ManageTokens).answers::<UserList>(200, "The users.");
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
            .reads("InviteUser", shape::object(&[]))
            .answers::<Invitation>(201, "The invitation.")
            .problems(&["unknown-item"])
    };
    let reset = "This is also the reset: the password, the authenticator app, earlier invitations and the sessions of this one \
                 membership end. It is valid for seven days.";
    vec![
        listing("/v1/users").named("access", "listUsers", "List the people who sign in with a password"),
        writing("/v1/users/{login}")
            .audited("user.write")
            .named("access", "putUser", "Create a user, or change their role")
            .says(
                "An agent needs a tenant and a seat. Other roles may have them. A change ends the user's sessions. The user of a removed \
                 agent loses their password and authenticator app, and needs a new invitation. With a node-wide token, another `tenant` \
                 moves the user, who keeps their password only with `If-Match`; `putTenantUser` adds a tenant instead.",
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
            .reads("PutTenantUser", shape::object(&fields[..3])),
        removing("/v1/tenants/{tenant}/users/{login}")
            .audited("membership.remove")
            .named("access", "removeTenantUser", "Remove a login from a tenant, and end its sessions there"),
        inviting("/v1/tenants/{tenant}/users/{login}/invitation")
            .audited("membership.invite")
            .named("access", "inviteTenantUser", "Invite a login to a tenant")
            .says(reset),
    ]
}

async fn list(Path(named): Path<Named>, asked: Asked) -> Result<Json<UserList>, Problem> {
    let (_, within) = named.admit(&asked.api, &asked.headers, asked.need)?;
    asked.query(&[])?;
    let users = asked.api.people().users(within).await.map_err(to_problem)?;
    Ok(Json(UserList {
        users: users.iter().map(|(user, seat)| UserRow { seat: seat.map(|seat| seat.0.to_string()), ..user.into() }).collect(),
    }))
}

async fn write(Path(named): Path<Named>, sent: Sent) -> Result<(Extension<Details>, Json<UserRow>), Problem> {
    let (grant, within) = named.admit(&sent.api, &sent.headers, sent.need)?;
    let ready = sent.json(grant, BODY_BYTES_MAX).await?;
    let user = read(named.login()?, within.filter(|_| named.tenant.is_some()), &ready.body)?;
    let condition = Condition::read(&ready.headers)?;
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
    let seat = fields.opt_id("seat")?;
    fields.end()?;
    User::new(login, role, &others, tenant, seat).map_err(to_problem)
}

async fn remove(Path(named): Path<Named>, asked: Asked) -> Result<Json<UserRow>, Problem> {
    let (grant, within) = named.admit(&asked.api, &asked.headers, asked.need)?;
    asked.query(&[])?;
    let (login, condition) = (named.login()?, Condition::read(&asked.headers)?);
    let user = asked.api.people().remove_user(&grant, within, &login, condition.0).await.map_err(to_problem)?;
    Ok(Json(UserRow::from(&user)))
}

async fn invite(Path(named): Path<Named>, sent: Sent) -> Result<(StatusCode, Json<Invitation>), Problem> {
    let (grant, within) = named.admit(&sent.api, &sent.headers, sent.need)?;
    let ready = sent.json(grant, BODY_BYTES_MAX).await?;
    Fields::read(&ready.body)?.end()?;
    let (login, condition) = (named.login()?, Condition::read(&ready.headers)?);
    let invited = ready.api.people().invite_user(&ready.grant, within, &login, condition.0).await;
    let (invitation, expires_ms) = invited.map_err(to_problem)?;
    Ok((StatusCode::CREATED, Json(Invitation { invitation, expires_ms })))
}
