//! The routes of a mailbox's OAuth sign-in: one gives the provider's URL, and the provider sends the browser back to the other.
//!
//! The server does the work behind [`MailSignIn`]. The callback takes no token: its sealed state shows who began the sign-in.

use super::op::{Declare, Op, get, post};
use super::request::Sent;
use super::{Api, audit, shape};
use axum::Json;
use axum::extract::{ConnectInfo, Path, Query, Request, State};
use axum::http::{StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::sync::Arc;
use tidegate_http::{Elsewhere, Problem};
use tidegate_model::TenantId;
use tidegate_model::port::BoxFuture;
use tidegate_store::audit::Actor;
use tidegate_store::auth::Permission;
use utoipa::ToSchema;

/// Where providers send the browser back to.
pub const MAIL_CALLBACK: &str = "/v1/auth/email/callback";
/// Microsoft's codes alone are longer than the other routes' queries may be.
const QUERY_BYTES_MAX: usize = 8 << 10;

/// The sign-in of mailboxes at their providers.
pub trait MailSignIn: Send + Sync {
    /// Begins one. Nothing is stored.
    ///
    /// # Errors
    /// The mailbox does not exist, or cannot sign in.
    fn begin(&self, tenant: TenantId, name: &str, by: Actor) -> Result<MailAuthorization, Problem>;

    /// The tenant whose mailbox a valid state is for.
    fn tenant_of(&self, state: &str) -> Option<TenantId>;

    /// Ends one with the provider's code or its error, and gives the mailbox's address. `from` is the browser's address.
    fn finish(self: Arc<Self>, state: String, answer: Result<String, String>, from: String) -> BoxFuture<Result<String, Problem>>;
}

/// A sign-in that has begun.
#[derive(Serialize, ToSchema)]
pub struct MailAuthorization {
    /// The provider's page, for the mailbox's owner to open.
    url: String,
    /// The provider must know this as a redirect URI of the OAuth client.
    redirect_uri: String,
    /// Seconds within which the sign-in must be finished.
    expires_in_s: u64,
}

/// What a provider adds to the redirect URI. Each has further parameters of its own.
#[derive(Deserialize)]
struct Returned {
    state: String,
    code: Option<String>,
    error: Option<String>,
    error_description: Option<String>,
}

impl MailAuthorization {
    /// See its fields.
    pub fn new(url: String, redirect_uri: String, expires_in_s: u64) -> Self {
        Self { url, redirect_uri, expires_in_s }
    }
}

/// Only the first call counts.
pub fn attach_mail_sign_in(api: &Api, sign_in: Arc<dyn MailSignIn>) {
    api.inner.mail_sign_in.get_or_init(|| sign_in);
}

pub(super) fn operations() -> Vec<Op> {
    vec![
        post("/v1/tenants/{tenant}/resources/email/{name}/authorize", authorize)
            .audited("mailbox.authorize")
            .named("resources", "authorizeMailbox", "Begin a mailbox's sign-in at Google, Microsoft or another OAuth provider")
            .says("Open `url` in a browser. When the sign-in ends, the secret that `oauth.refresh_token_file` names is stored.")
            .needs(Permission::WriteAccounts)
            .answers::<MailAuthorization>(200, "The URL to open.")
            .problems(&["unknown-resource", "invalid-resource", "declared-in-file"]),
        get(MAIL_CALLBACK, callback)
            .named("resources", "finishMailboxSignIn", "Handle a mail provider's callback")
            .says("A request that accepts `text/html` gets its errors as a page too.")
            .query("code", shape::any_text(), "The authorization code.")
            .query("state", shape::any_text(), "The state value issued when the sign-in began.")
            .query("error", shape::any_text(), "Why the provider gives no code.")
            .answer(200, "The refresh token is stored.", Some(("text/html", shape::any_text())))
            .problems(&[
                "bad-parameter",
                "unknown-resource",
                "invalid-resource",
                "sign-in-refused",
                "audit-failed",
                "busy",
                "internal",
            ]),
    ]
}

fn attached(api: &Api) -> Result<Arc<dyn MailSignIn>, Problem> {
    api.inner.mail_sign_in.get().cloned().ok_or_else(|| Problem::of("unknown-resource", "this node has no mailboxes"))
}

async fn authorize(Path((tenant, name)): Path<(String, String)>, sent: Sent) -> Result<Json<MailAuthorization>, Problem> {
    let (grant, tenant) = sent.api.allow_at(&sent.headers, sent.need, &tenant)?;
    attached(&sent.api)?.begin(tenant, &name, audit::actor(Some(&grant), "")).map(Json)
}

async fn callback(State(api): State<Api>, request: Request) -> Response {
    let (parts, _) = request.into_parts();
    let from = parts.extensions.get::<ConnectInfo<SocketAddr>>().map(|from| from.0.ip().to_string()).unwrap_or_default();
    let mut tenant = None;
    let finished = async {
        let is_short = parts.uri.query().is_some_and(|query| query.len() <= QUERY_BYTES_MAX);
        let returned = is_short.then(|| Query::<Returned>::try_from_uri(&parts.uri).ok()).flatten();
        let Query(Returned { state, code, error, error_description }) =
            returned.ok_or_else(|| Problem::parameter("state", "expected the provider's answer to a mailbox's sign-in"))?;
        let answer = code.ok_or_else(|| [error, error_description].into_iter().flatten().collect::<Vec<_>>().join(": "));
        tenant = attached(&api)?.tenant_of(&state);
        // A task of its own: the code works once, so a browser that hangs up must not lose the token.
        let finished = tokio::spawn(attached(&api)?.finish(state, answer, from)).await;
        finished.unwrap_or_else(|_| Err(Problem::internal("the sign-in panicked; see the node's log")))
    };
    let is_browser =
        parts.headers.get(header::ACCEPT).and_then(|kinds| kinds.to_str().ok()).is_some_and(|all| all.contains("text/html"));
    let mut response = match finished.await {
        Ok(address) => page(StatusCode::OK, &address),
        Err(problem) if is_browser => page(problem.status, problem.body()["detail"].as_str().unwrap_or_default()),
        Err(problem) => problem.into_response(),
    };
    // The mailbox is not in force here, so the code is unused.
    let is_unknown = |tenant: &TenantId| response.status() == StatusCode::NOT_FOUND && !api.node(*tenant).has_tenant(*tenant);
    if let Some(tenant) = tenant.filter(is_unknown) {
        response.extensions_mut().insert(Elsewhere(tenant));
    }
    response
}

fn page(status: StatusCode, detail: &str) -> Response {
    let [title, advice, title_zh, advice_zh] = if status.is_success() {
        ["The mailbox is connected", "You can close this page.", "邮箱已连接", "您可以关闭此页面。"]
    } else {
        [
            "The mailbox is not connected",
            "Nothing was changed. Start the sign-in again.",
            "邮箱未连接",
            "未做任何更改，请重新发起登录。",
        ]
    };
    let detail = detail.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    // The link is relative, to work under a proxy's sub-path.
    let html = format!(
        "<!doctype html><html lang=\"en\"><head><meta charset=\"utf-8\"><meta name=\"viewport\" content=\"width=device-width\">\
         <title>{title} · {title_zh}</title><link rel=\"stylesheet\" href=\"../../../docs/api.css\"></head><body>\
         <h1>{title}</h1><p>{advice}</p><div lang=\"zh-Hans\"><h2>{title_zh}</h2><p>{advice_zh}</p></div>\
         <p><code>{detail}</code></p></body></html>"
    );
    (status, Html(html)).into_response()
}
