//! Answers with a file: packed or plain, whole or "not modified", under headers that let a page do only what it must.
//!
//! Packing and hashing happen once, when a file is first requested. Nothing depends on a request but two of its headers, the
//! version that it names and the chat's inbox.

use crate::table::{FILES, File, Kind, PLANNER};
use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::RawQuery;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use flate2::Compression;
use flate2::write::GzEncoder;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::io::Write;
use std::sync::{Arc, LazyLock};

macro_rules! csp {
    ($frames:literal) => {
        csp!("", "connect-src 'self'", $frames)
    };
    ($scripts:literal, $reach:literal, $frames:literal) => {
        concat!(
            "default-src 'none'; script-src 'self'",
            $scripts,
            "; style-src 'self'; img-src 'self' blob:; ",
            $reach,
            "; base-uri 'none'; ",
            "media-src blob:; form-action 'none'; require-trusted-types-for 'script'; trusted-types 'none'; frame-ancestors ",
            $frames
        )
    };
}

/// What a page may do: load from its own origin, and nothing else; be framed by nobody.
pub const CSP_PAGE: &str = csp!("'none'");
/// As [`CSP_PAGE`], but pages of the same origin may frame it: the customer's page stands beside a shop's.
pub const CSP_CHAT: &str = csp!("'self'");
/// The workplace frames the practice page. Its own scripts may compile WebAssembly, which decodes voice messages; `eval` stays banned.
const CSP_WORKPLACE: &str = csp!(" 'wasm-unsafe-eval'", "connect-src 'self'; frame-src 'self'", "'none'");
/// The browser keeps the practice page's inbox from reaching any node.
const CSP_PRACTICE: &str = csp!("", "connect-src 'none'", "'self'");

/// Where pages stand.
const PAGES: &[(&str, &str)] = &[
    ("/", "start.html"),
    ("/chat/", "chat.html"),
    ("/desk/", "desk.html"),
    ("/practice/", "practice.html"),
    ("/wall/", "wall.html"),
    ("/sign-in/", "sign-in.html"),
    ("/console/", "console.html"),
];
/// The script that other sites load.
const WIDGET: &str = "widget.js";

/// The origins that may frame the chat page, by inbox.
type Origins = Arc<dyn Fn(&str) -> Vec<String> + Send + Sync>;

/// A file, ready to be answered.
struct Ready {
    file: File,
    plain: Bytes,
    packed: Option<Bytes>,
    tag: HeaderValue,
}

impl Ready {
    fn of(file: File) -> Self {
        let plain = Bytes::from_static(file.bytes);
        let hash = Sha256::digest(&plain);
        let tag = data_encoding::HEXLOWER.encode(&hash[..16]);
        let tag = HeaderValue::from_str(&format!("\"{tag}\"")).unwrap_or(HeaderValue::from_static("\"\""));
        Self { file, packed: pack(&plain), plain, tag }
    }

    /// How long a browser or a proxy may keep the file without asking.
    fn cache_control(&self, query: Option<&str>) -> &'static str {
        let version = query.and_then(|query| query.strip_prefix("v="));
        match self.file.name {
            WIDGET => "max-age=600",
            // Briefly, because its policy names the inbox's origins.
            "chat.html" => "max-age=60",
            _ if version.is_some() && version == self.tag.to_str().ok().map(|tag| tag.trim_matches('"')) => {
                "max-age=31536000, immutable"
            }
            // Asked again every time and answered by tag: modules of two versions must never meet in one page.
            _ => "no-cache",
        }
    }

    fn answer(&self, asked: &HeaderMap, query: Option<&str>) -> Response {
        let mut headers = HeaderMap::new();
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static(self.cache_control(query)));
        headers.insert(header::ETAG, self.tag.clone());
        headers.insert(header::VARY, HeaderValue::from_static("accept-encoding"));
        headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
        let readers = if self.file.name == WIDGET { "cross-origin" } else { "same-origin" };
        headers.insert("cross-origin-resource-policy", HeaderValue::from_static(readers));
        let policy = match self.file.name {
            "chat.html" => CSP_CHAT,
            "console.html" | "desk.html" => CSP_WORKPLACE,
            "practice.html" => CSP_PRACTICE,
            _ => CSP_PAGE,
        };
        headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(policy));
        if self.file.kind == Kind::Page {
            headers.insert("cross-origin-opener-policy", HeaderValue::from_static("same-origin"));
            let features = match self.file.name {
                "chat.html" | "console.html" | "desk.html" => {
                    "camera=(self), display-capture=(self), geolocation=(), microphone=(self)"
                }
                _ => "camera=(), display-capture=(), geolocation=(), microphone=()",
            };
            headers.insert("permissions-policy", HeaderValue::from_static(features));
        }
        let known = asked.get_all(header::IF_NONE_MATCH).iter().filter_map(|value| value.to_str().ok());
        let tag = self.tag.to_str().unwrap_or_default();
        if known.flat_map(|list| list.split(',')).any(|one| matches!(one.trim(), "*") || one.trim().trim_start_matches("W/") == tag)
        {
            return (StatusCode::NOT_MODIFIED, headers).into_response();
        }
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(self.file.kind.media_type()));
        let body = match &self.packed {
            Some(packed) if takes_gzip(asked) => {
                headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
                Body::from(packed.clone())
            }
            _ => Body::from(self.plain.clone()),
        };
        (headers, body).into_response()
    }
}

/// The bytes packed, if that makes them smaller.
fn pack(bytes: &[u8]) -> Option<Bytes> {
    let mut packer = GzEncoder::new(Vec::new(), Compression::best());
    packer.write_all(bytes).ok()?;
    let packed = packer.finish().ok()?;
    (packed.len() < bytes.len()).then(|| packed.into())
}

fn takes_gzip(asked: &HeaderMap) -> bool {
    let lists = asked.get_all(header::ACCEPT_ENCODING).iter().filter_map(|value| value.to_str().ok());
    lists.flat_map(|list| list.split(',')).any(|one| {
        let (name, quality) = one.split_once(';').unwrap_or((one, ""));
        name.trim().eq_ignore_ascii_case("gzip") && !matches!(quality.trim(), "q=0" | "q=0.0" | "q=0.00" | "q=0.000")
    })
}

/// The first `inbox` parameter, as the page itself reads it.
fn inbox_of(query: &str) -> Option<String> {
    form_urlencoded::parse(query.as_bytes()).find(|(name, _)| name == "inbox").map(|(_, inbox)| inbox.into_owned())
}

/// The routes of every page and file.
pub fn routes() -> Router {
    routes_framed([])
}

/// As [`routes`], where each inbox's chat page may also be framed by that inbox's origins; `*` is any.
pub fn routes_framed(inboxes: impl IntoIterator<Item = (String, Vec<String>)>) -> Router {
    let inboxes: BTreeMap<_, _> = inboxes.into_iter().collect();
    routes_framed_by(move |inbox| inboxes.get(inbox).cloned().unwrap_or_default())
}

/// The routes of `tidegate planner`: its page at `/`, and the scripts and styles.
pub fn planner_routes() -> Router {
    let assets = FILES.iter().filter(|file| file.kind != Kind::Page).map(|file| (format!("/console/{}", file.name), *file));
    assets.chain([("/".to_owned(), PLANNER)]).fold(Router::new(), |router, (path, file)| {
        let ready = Arc::new(LazyLock::new(move || Ready::of(file)));
        router.route(&path, get(move |asked: HeaderMap| async move { ready.answer(&asked, None) }))
    })
}

/// The chat page's policy for an inbox with these origins.
fn framed_by(origins: &[String]) -> Option<HeaderValue> {
    let sources = origins.iter().filter(|origin| !origin.contains([' ', '\t', ';', ',', '\'']));
    sources.fold(CSP_CHAT.to_owned(), |policy, origin| format!("{policy} {origin}")).parse().ok()
}

/// As [`routes_framed`], for inboxes that change: `origins` is asked with the inbox's name at each request.
pub fn routes_framed_by(origins: impl Fn(&str) -> Vec<String> + Send + Sync + 'static) -> Router {
    let origins: Origins = Arc::new(origins);
    let mut router = Router::new();
    for file in FILES {
        let ready = Arc::new(LazyLock::new(|| Ready::of(*file)));
        let origins = (file.name == "chat.html").then(|| Arc::clone(&origins));
        let answer = move |RawQuery(query): RawQuery, asked: HeaderMap| async move {
            let mut response = ready.answer(&asked, query.as_deref());
            if let Some(policy) = origins.and_then(|origins| framed_by(&origins(&inbox_of(&query?)?))) {
                response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, policy);
            }
            response
        };
        match PAGES.iter().find(|(_, name)| *name == file.name) {
            Some((path, _)) => {
                router = router.route(path, get(answer));
                if *path != "/" {
                    // Relative, so that it stays right behind a proxy's prefix.
                    let (short, target) = (path.trim_end_matches('/'), format!("{}/", path.trim_matches('/')));
                    let location = HeaderValue::from_str(&target).unwrap_or(HeaderValue::from_static("/"));
                    router = router
                        .route(short, get(move || async move { (StatusCode::PERMANENT_REDIRECT, [(header::LOCATION, location)]) }));
                }
            }
            None if file.name == WIDGET => router = router.route(&format!("/{WIDGET}"), get(answer)),
            None => router = router.route(&format!("/console/{}", file.name), get(answer)),
        }
    }
    router
}
