//! The host of `tidegate planner`: the workforce pages and operations for one tenant, without a node or an account.
//!
//! With no sign-in, the browser must keep other sites out. So a request must come from the planner's own page, and on loopback it must
//! name a loopback host, which defeats DNS rebinding. On any other address it needs the key from the printed link.

use crate::config::HttpSettings;
use crate::listener::{self, Admission};
use crate::system::{random_token, wall_ms};
use axum::Router;
use axum::body::to_bytes;
use axum::extract::{Path, Query, Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_workforce::{Caller, Context, Error, Jobs, Language, LocalStore, Records};
use tokio::net::TcpListener;

const API: &str = "/v1/tenants/1/workforce/";

/// A planner that listens, and does not answer yet.
pub struct Planner {
    listener: TcpListener,
    guard: Guard,
    host: Host,
}

#[derive(Clone)]
struct Host {
    store: Records,
    jobs: Jobs,
}

#[derive(Clone)]
struct Guard {
    address: SocketAddr,
    /// Present unless the address is loopback.
    key: Option<String>,
}

impl Planner {
    /// A planner on this listener, with these records.
    pub fn new(listener: TcpListener, store: LocalStore) -> anyhow::Result<Self> {
        let address = listener.local_addr()?;
        let key = (!address.ip().to_canonical().is_loopback()).then(random_token).transpose()?;
        let jobs = Jobs::new(std::thread::available_parallelism().map_or(1, usize::from), || {});
        Ok(Self { listener, guard: Guard { address, key }, host: Host { store: Records::new(Arc::new(store)), jobs } })
    }

    /// Its origin, as this machine reaches it.
    pub fn address(&self) -> String {
        let address = self.guard.address;
        if address.ip().is_unspecified() { format!("http://localhost:{}", address.port()) } else { format!("http://{address}") }
    }

    /// The link that opens the page.
    pub fn link(&self) -> String {
        format!("{}/{}", self.address(), self.guard.key.as_ref().map(|key| format!("?key={key}")).unwrap_or_default())
    }

    /// Answers until `shutdown` resolves, and then cancels the calculations.
    pub async fn serve(self, shutdown: impl Future<Output = ()> + Send + 'static) -> anyhow::Result<()> {
        let jobs = self.host.jobs.clone();
        let routes = Router::new().route(&format!("{API}{{*path}}"), any(operate)).with_state(self.host);
        let routes = routes.merge(tidegate_console::planner_routes());
        let routes = routes.layer(middleware::from_fn_with_state(self.guard, guard));
        let served = listener::serve(self.listener, Admission::start(HttpSettings::default())?, None, routes, shutdown).await;
        jobs.cancel_all();
        Ok(served?)
    }
}

impl Guard {
    /// The response to a request that must not reach its route.
    fn intercept(&self, request: &Request) -> Option<Response> {
        let (headers, uri) = (request.headers(), request.uri());
        let host = text(headers, header::HOST).or_else(|| Some(uri.authority()?.as_str())).unwrap_or_default();
        let is_own = |origin: &HeaderValue| {
            origin.to_str().ok().and_then(|origin| origin.split_once("://")).is_some_and(|(_, rest)| rest == host)
        };
        let site = text(headers, HeaderName::from_static("sec-fetch-site"));
        // A link on another site may open the page, which does nothing by itself.
        let is_foreign = headers.get(header::ORIGIN).is_some_and(|origin| !is_own(origin))
            || uri.path() != "/" && site.is_some_and(|site| !matches!(site, "same-origin" | "none"));
        if is_foreign || self.key.is_none() && !is_loopback(host) {
            return Some(Problem::of("foreign-origin", "open the address that `tidegate planner` printed").into_response());
        }
        let key = self.key.as_deref()?;
        // Hashes compare in constant time.
        let is_key = |given: &str| blake3::hash(given.as_bytes()) == blake3::hash(key.as_bytes());
        // Browsers share cookies between the ports of a host.
        let name = format!("tidegate-planner-{}=", self.address.port());
        if uri.query().and_then(|query| query.strip_prefix("key=")).is_some_and(is_key) {
            let cookie = format!("{name}{key}; Path=/; HttpOnly; SameSite=Lax");
            return Some((StatusCode::SEE_OTHER, [(header::LOCATION, "/"), (header::SET_COOKIE, cookie.as_str())]).into_response());
        }
        let lines = headers.get_all(header::COOKIE).into_iter().filter_map(|line| line.to_str().ok());
        let has_key = lines.flat_map(|line| line.split(';')).filter_map(|cookie| cookie.trim().strip_prefix(&name)).any(is_key);
        (!has_key).then(|| Problem::of("forbidden", "open the link that `tidegate planner` printed, with its key").into_response())
    }
}

fn text(headers: &HeaderMap, name: HeaderName) -> Option<&str> {
    headers.get(name)?.to_str().ok()
}

/// Any port will do, so that the planner works through an SSH tunnel.
fn is_loopback(host: &str) -> bool {
    let name = host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(host, |(name, _)| name);
    let ip = name.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    name.eq_ignore_ascii_case("localhost") || ip.is_ok_and(|ip| ip.to_canonical().is_loopback())
}

async fn guard(State(guard): State<Guard>, request: Request, next: Next) -> Response {
    if let Some(response) = guard.intercept(&request) {
        return response;
    }
    next.run(request).await
}

async fn operate(
    State(Host { store, jobs }): State<Host>,
    Path(path): Path<String>,
    Query(query): Query<Vec<(String, String)>>,
    request: Request,
) -> Response {
    let language = tidegate_workforce::language_of(text(request.headers(), header::ACCEPT_LANGUAGE).unwrap_or_default());
    let Some((operation, params)) = tidegate_workforce::find(request.method().as_str(), &path) else {
        return Problem::of("no-such-route", "the planner has no such operation").into_response();
    };
    let Ok(body) = to_bytes(request.into_body(), operation.body_bytes_max()).await else {
        return problem(&operation.too_large(), language);
    };
    let caller = Caller { id: "planner".to_owned(), plans: true, approves: true, ..Caller::default() };
    let cx = Context { tenant: 1, caller, language, now_ms: wall_ms() as i64, store, centre: None, jobs };
    let call = move || operation.call(&cx, &tidegate_workforce::Request { params, query }, body.into());
    let mut response = match tokio::task::spawn_blocking(call).await.unwrap_or_else(|error| Err(Error::internal(error))) {
        Ok(tidegate_workforce::Response::Json(bytes)) => ([(header::CONTENT_TYPE, "application/json")], bytes).into_response(),
        Ok(tidegate_workforce::Response::File(file)) => {
            let headers = [(header::CONTENT_TYPE, file.media_type.to_owned()), (header::CONTENT_DISPOSITION, file.disposition())];
            (headers, file.bytes).into_response()
        }
        Ok(tidegate_workforce::Response::Empty) => StatusCode::NO_CONTENT.into_response(),
        Err(error) => problem(&error, language),
    };
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response.headers_mut().insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    response
}

/// Unlike a node's problems it masks no numbers: it quotes the planner's own file back to them.
fn problem(error: &Error, language: Language) -> Response {
    let problem = Problem::of(error.kind.slug(), "");
    let mut body = problem.body();
    body["detail"] = error.text.get(language).into();
    if let Some(field) = &error.field {
        body["field"] = field.as_str().into();
    }
    (problem.status, [(header::CONTENT_TYPE, "application/problem+json")], body.to_string()).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::Body;

    /// The status with which the guard answers, or 200 if it lets the request through.
    fn status(key: Option<&str>, target: &str, headers: &[(&str, &str)]) -> u16 {
        let guard = Guard { address: ([127, 0, 0, 1], 8070).into(), key: key.map(str::to_owned) };
        let request = headers.iter().fold(Request::builder().uri(target), |request, (name, value)| request.header(*name, *value));
        guard.intercept(&request.body(Body::empty()).unwrap()).map_or(200, |response| response.status().as_u16())
    }

    #[test]
    fn on_loopback_only_its_own_page_gets_through() {
        for host in ["127.0.0.1:8070", "localhost:9000", "LOCALHOST", "[::1]:8070", "[::1]"] {
            assert_eq!(status(None, API, &[("host", host), ("origin", &format!("http://{host}"))]), 200, "{host}");
        }
        for host in ["rebound.example:8070", "localhost.example", "127.0.0.1.example:8070", ""] {
            assert_eq!(status(None, "/", &[("host", host)]), 403, "{host}");
        }
        let host = ("host", "127.0.0.1:8070");
        for origin in ["http://other.example", "http://127.0.0.1:9000", "null"] {
            assert_eq!(status(None, API, &[host, ("origin", origin)]), 403, "{origin}");
        }
        assert_eq!(status(None, API, &[host, ("sec-fetch-site", "same-site")]), 403);
        assert_eq!(status(None, "/", &[host, ("sec-fetch-site", "cross-site")]), 200);
    }

    #[test]
    fn elsewhere_the_key_is_needed() {
        let (key, host, cookie) = (Some("abc"), ("host", "office.example:8070"), ("cookie", "a=b; tidegate-planner-8070=abc"));
        assert_eq!(
            [status(key, "/", &[host]), status(key, "/?key=abd", &[host]), status(key, "/?key=abc", &[host])],
            [403, 403, 303]
        );
        assert_eq!(status(key, API, &[host, cookie]), 200);
        assert_eq!(status(key, API, &[host, ("cookie", "tidegate-planner-8070=")]), 403);
        assert_eq!(status(key, API, &[host, cookie, ("origin", "http://other.example")]), 403);
    }
}
