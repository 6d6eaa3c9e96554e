//! People who sign in with a password: their roles, and the invitations by which they choose or reset it.

use super::{BODY_BYTES_MAX, is_name};
use crate::http::audit::Details;
use crate::http::conditions::{Condition, Etag, conditional};
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, delete, get, post, put};
use crate::http::request::{Asked, Sent};
use crate::http::{AccessError, Api, checks, shape};
use axum::extract::Path;
use axum::{Extension, Json};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_access::totp::Totp;
use tidegate_core::tenant::AccessChange;
use tidegate_http::Problem;
use tidegate_model::{Millis, SeatId, TenantId};
use tidegate_store::auth::{AdminGrant, Permission, Role};
use tidegate_store::documents::Document;
use utoipa::ToSchema;

/// Users belong to the node, and are kept under this tenant.
pub(super) const NODE: TenantId = TenantId(0);
/// Begins the name of the API token that a user's session is.
const SESSION: &str = "user:";
const LOGIN_BYTES_MAX: usize = 58;
pub(in crate::http) const LOGIN_PATTERN: &str = "^[A-Za-z0-9][A-Za-z0-9._@+-]{0,57}$";
/// Users of one tenant, and node-wide ones.
const USERS_MAX: usize = 20_000;
pub(super) const INVITATION_LIFE_MS: u64 = 7 * 86_400_000;

/// A user as stored.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct User {
    pub login: String,
    pub role: String,
    pub tenant: Option<u32>,
    pub seat: Option<u64>,
    /// How many agents had been removed from the seat: the user never gets the seat of a successor.
    pub removals: u32,
    /// Whether they ever chose a password. Until then, their seat's tokens are not their sessions.
    pub has_joined: bool,
    /// An Argon2 hash.
    pub password: Option<String>,
    /// The hash of an open invitation, and its expiry.
    pub invitation: Option<(String, u64)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub totp: Option<Totp>,
}

impl Document for User {
    const KIND: u8 = 1;
    /// All tenants' users are kept together; see [`Api::check_room_for`].
    const COUNT_MAX: usize = usize::MAX;
}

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

impl User {
    pub(super) fn role(&self) -> Role {
        self.role.parse().unwrap_or(Role::Viewer)
    }

    pub(super) fn session_name(&self) -> String {
        format!("{SESSION}{}", self.login)
    }

    fn etag(&self) -> Etag {
        Etag::of(&(&self.login, &self.role, self.tenant, self.seat, self.removals, self.password.is_some()))
    }

    fn row(self) -> UserRow {
        UserRow {
            etag: self.etag().text(),
            has_totp: self.totp.is_some_and(|totp| totp.used.is_some()),
            login: self.login,
            role: self.role,
            tenant: self.tenant,
            seat: self.seat.map(|seat| seat.to_string()),
            has_password: self.password.is_some(),
            invited_until_ms: self.invitation.map(|(_, until)| until),
        }
    }

    fn is_within(&self, grant: &AdminGrant) -> bool {
        grant.tenant.is_none_or(|only| self.tenant == Some(only.0))
    }
}

/// A login in its one spelling.
pub(super) fn login_of(text: &str) -> Option<String> {
    Some(text.to_ascii_lowercase()).filter(|login| is_name(login, LOGIN_BYTES_MAX, "._@+-"))
}

pub(super) const LOGIN_RULE: &str = "expected 1 to 58 letters, digits and ._@+- that begin with a letter or a digit";

/// A new code: 256 random bits, then the login in hexadecimal.
pub(super) fn new_code(login: &str) -> Result<String, Problem> {
    let mut secret = [0; 32];
    getrandom::fill(&mut secret).map_err(|_| Problem::internal("the system's random number generator failed"))?;
    Ok(data_encoding::HEXLOWER.encode(&[&secret, login.as_bytes()].concat()))
}

/// The login in a code; empty in that of the first administrator.
pub(super) fn login_in(code: &str) -> Option<String> {
    let byte = |at| u8::from_str_radix(code.get(at..at + 2)?, 16).ok().map(char::from);
    (64..code.len()).step_by(2).map(byte).collect()
}

pub(super) fn hash_of(code: &str) -> String {
    blake3::hash(code.as_bytes()).to_hex().to_string()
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
    let mut users = asked.api.workplace()?.documents.list::<User>(NODE);
    users.retain(|user| user.is_within(&grant));
    users.sort_by(|a, b| a.login.cmp(&b.login));
    let unseated = unseated(&asked.api, &users).await;
    let row = |(at, user): (usize, User)| {
        let row = user.row();
        if unseated.contains(&at) { UserRow { seat: None, ..row } } else { row }
    };
    Ok(Json(UserList { users: users.into_iter().enumerate().map(row).collect() }))
}

/// The places of the users whose agent has been removed. A tenant that cannot be asked has none.
async fn unseated(api: &Api, users: &[User]) -> BTreeSet<usize> {
    let mut seated = BTreeMap::<_, Vec<_>>::new();
    for (at, user) in users.iter().enumerate() {
        if let Some((tenant, seat)) = user.tenant.zip(user.seat) {
            seated.entry(TenantId(tenant)).or_default().push((at, SeatId(seat), user.removals));
        }
    }
    let mut found = BTreeSet::new();
    for (tenant, mut seats) in seated {
        let removed = api.node(tenant).query(tenant, move |machine| {
            seats.retain(|(_, seat, removals)| machine.seat_access(*seat).removals != *removals);
            seats
        });
        found.extend(removed.await.into_iter().flatten().map(|(at, ..)| at));
    }
    found
}

/// The login of a path. Nobody changes their own user, so that the last administrator cannot lock everybody out.
fn other_login(grant: &AdminGrant, text: &str) -> Result<String, Problem> {
    let login = login_of(text).ok_or_else(|| Problem::parameter("login", LOGIN_RULE))?;
    if grant.name.strip_prefix(SESSION) == Some(&login) {
        return Err(checks::forbidden("you cannot change your own user; ask another administrator"));
    }
    Ok(login)
}

fn known(api: &Api, grant: &AdminGrant, login: &str) -> Result<User, Problem> {
    let user = api.workplace()?.documents.get::<User>(NODE, &other_login(grant, login)?);
    user.filter(|user| user.is_within(grant)).ok_or_else(unknown)
}

fn unknown() -> Problem {
    Problem::not_found("unknown-item", "there is no user with this login").at("login")
}

async fn write(Path(login): Path<String>, sent: Sent) -> Result<(Extension<Details>, Json<UserRow>), Problem> {
    let grant = sent.api.grant(&sent.headers, sent.need)?;
    let ready = sent.json(grant.clone(), BODY_BYTES_MAX).await?;
    let (api, mut user) = (&ready.api, read(&ready.body, other_login(&grant, &login)?)?);
    let before = api.workplace()?.documents.get::<User>(NODE, &user.login);
    if !user.is_within(&grant) || before.as_ref().is_some_and(|before| !before.is_within(&grant)) {
        return Err(checks::forbidden("this token can manage only the users of its own tenant"));
    }
    if let Some(tenant) = user.tenant.map(TenantId) {
        if !api.node(tenant).has_tenant(tenant) {
            return Err(Problem::not_found("unknown-tenant", "no such tenant on this node").at("/tenant"));
        }
        if let Some(seat) = user.seat {
            let (access, true) = api.seat_access(tenant, SeatId(seat)).await? else {
                return Err(Problem::not_found("unknown-seat", "the tenant has no such seat: PUT the agent first").at("/seat"));
            };
            user.removals = access.removals;
        }
    }
    // The login of a removed agent goes to a new person.
    let keeps_secrets = match &before {
        Some(before) => !api.has_left(before).await?,
        None => api.check_login_is_free(&user).map(|()| true)?,
    };
    let with_secrets = move |user: User, of: Option<User>| {
        let User { has_joined, password, invitation, totp, .. } = of.filter(|_| keeps_secrets).unwrap_or_default();
        User { has_joined, password, invitation, totp, ..user }
    };
    let written = with_secrets(user.clone(), before.clone());
    if before.as_ref().is_none_or(|before| before.tenant != user.tenant) {
        api.check_room_for(&user)?;
    }
    let condition = Condition::read(&ready.headers)?;
    let change = move |now: Option<User>| condition.check(now.as_ref().map(User::etag)).map(|()| Some(with_secrets(user, now)));
    api.write_document(NODE, &written.login, change).await?;
    if let Some(before) = before.filter(|before| *before != written) {
        api.end_sessions(&before).await?;
    }
    Ok((Extension(Details(vec![("role", written.role.clone())])), Json(written.row())))
}

fn read(body: &[u8], login: String) -> Result<User, Problem> {
    let fields = Fields::read(body)?;
    let role = fields.word("role", &Role::ALL.map(|role| (role.word(), role)), None)?;
    let tenant = u32::try_from(fields.integer("tenant", 1..=u32::MAX.into(), Some(0))?).ok().filter(|tenant| *tenant > 0);
    let seat = fields.opt_id("seat")?;
    fields.end()?;
    if (role == Role::Agent && seat.is_none()) || (seat.is_some() && tenant.is_none()) {
        return Err(Problem::field("/seat", "an agent needs a seat, and a seat needs a tenant"));
    }
    Ok(User { login, role: role.word().to_owned(), tenant, seat, ..User::default() })
}

async fn remove(Path(login): Path<String>, asked: Asked) -> Result<Json<UserRow>, Problem> {
    let grant = asked.api.grant(&asked.headers, asked.need)?;
    asked.query(&[])?;
    let user = known(&asked.api, &grant, &login)?;
    Condition::read(&asked.headers)?.check(Some(user.etag()))?;
    asked.api.remove_user(&user).await?;
    Ok(Json(user.row()))
}

async fn invite(Path(login): Path<String>, sent: Sent) -> Result<(axum::http::StatusCode, Json<Invitation>), Problem> {
    let grant = sent.api.grant(&sent.headers, sent.need)?;
    let ready = sent.json(grant.clone(), BODY_BYTES_MAX).await?;
    Fields::read(&ready.body)?.end()?;
    let (api, user) = (&ready.api, known(&ready.api, &grant, &login)?);
    let (code, expires_ms) = (new_code(&user.login)?, api.workplace()?.documents.now_ms() + INVITATION_LIFE_MS);
    let invitation = Some((hash_of(&code), expires_ms));
    let condition = Condition::read(&ready.headers)?;
    api.write_document(NODE, &user.login, move |now: Option<User>| {
        condition.check(now.as_ref().map(User::etag))?;
        Ok(Some(User { password: None, invitation, totp: None, ..now.ok_or_else(unknown)? }))
    })
    .await?;
    api.end_sessions(&user).await?;
    Ok((axum::http::StatusCode::CREATED, Json(Invitation { invitation: code, expires_ms })))
}

impl Api {
    /// Refuses a new user of a tenant that has [`USERS_MAX`]. O(users).
    pub(super) fn check_room_for(&self, user: &User) -> Result<(), Problem> {
        if self.workplace()?.documents.list::<User>(NODE).iter().filter(|other| other.tenant == user.tenant).count() < USERS_MAX {
            return Ok(());
        }
        Err(Problem::of("limit-reached", format!("a tenant may have {USERS_MAX} users; remove one first")))
    }

    pub(super) async fn remove_user(&self, user: &User) -> Result<(), Problem> {
        // First, so that a removal that fails half-way can be repeated.
        self.write_document(NODE, &user.login, |now| Ok(now.map(|now| User { password: None, invitation: None, ..now }))).await?;
        self.end_sessions(user).await?;
        self.write_document::<User>(NODE, &user.login, |_| Ok(None)).await
    }

    /// The user whose session a grant is.
    pub(super) fn user_of(&self, grant: &AdminGrant) -> Option<User> {
        let user = self.workplace().ok()?.documents.get::<User>(NODE, grant.name.strip_prefix(SESSION)?)?;
        (user.role() == grant.role && user.tenant == grant.tenant.map(|tenant| tenant.0)).then_some(user)
    }

    /// Ends a user's API tokens, and the desk tokens of their seat.
    pub(super) async fn end_sessions(&self, user: &User) -> Result<(), Problem> {
        if !user.has_joined {
            return Ok(());
        }
        let tokens = self.security().map(|security| security.tokens.list()).unwrap_or_default();
        let (name, now) = (user.session_name(), self.workplace()?.documents.now_ms());
        for token in tokens.iter().filter(|token| token.name == name && token.revoked_ms.is_none() && now < token.expires_ms) {
            self.end_token(&token.id).await?;
        }
        let Some((tenant, seat)) = user.tenant.map(TenantId).zip(user.seat).filter(|(id, _)| self.node(*id).has_tenant(*id)) else {
            return Ok(());
        };
        match self.change_access(tenant, SeatId(seat), user.removals, AccessChange::Revoke).await {
            Ok(()) | Err(AccessError::UnknownAgent) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    pub(super) async fn end_token(&self, id: &str) -> Result<(), Problem> {
        let Some(tokens) = self.security().map(|security| security.tokens.clone()) else { return Ok(()) };
        let own = id.to_owned();
        if !matches!(tokio::task::spawn_blocking(move || tokens.revoke(&own)).await, Ok(Ok(_))) {
            return Err(Problem::internal("the session could not be ended; see the node's log"));
        }
        if self.tell_of_token(id).await {
            return Ok(());
        }
        Err(Problem::of("busy", "the session has ended on this node, and will on the others once they respond")
            .after(Millis(1_000)))
    }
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
