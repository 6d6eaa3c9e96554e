//! What a browser is told beside the file: the type, the tag, what a page may do; and packed only for those who can unpack.
//!
//! Requests go to the routes themselves, without a socket.

use axum::body::{Body, to_bytes};
use axum::http::{Request, Response, StatusCode};
use flate2::read::GzDecoder;
use std::io::Read;
use tidegate_console::{FILES, routes, routes_framed};
use tower::ServiceExt;

async fn ask(path: &str, headers: &[(&str, &str)]) -> Response<Body> {
    let mut request = Request::get(path);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    routes().oneshot(request.body(Body::empty()).expect("a request")).await.expect("it answers")
}

async fn bytes(answer: Response<Body>) -> Vec<u8> {
    to_bytes(answer.into_body(), usize::MAX).await.expect("a body").to_vec()
}

fn header<'a>(answer: &'a Response<Body>, name: &str) -> &'a str {
    answer.headers().get(name).map_or("", |value| value.to_str().expect("text"))
}

fn path_of(name: &str) -> String {
    match name {
        "start.html" => "/".into(),
        "widget.js" => "/widget.js".into(),
        page if page.ends_with(".html") => format!("/{}/", page.trim_end_matches(".html")),
        name => format!("/console/{name}"),
    }
}

#[tokio::test]
async fn every_file_has_its_headers() {
    for file in FILES {
        let answer = ask(&path_of(file.name), &[]).await;
        assert_eq!(answer.status(), StatusCode::OK, "{}", file.name);
        assert_eq!(header(&answer, "content-type"), file.kind.media_type());
        assert_eq!(header(&answer, "x-content-type-options"), "nosniff");
        assert_eq!(header(&answer, "referrer-policy"), "no-referrer");
        let kept = match file.name {
            "widget.js" => "max-age=600",
            "chat.html" => "max-age=60",
            _ => "no-cache",
        };
        assert_eq!(header(&answer, "cache-control"), kept);
        let policy = header(&answer, "content-security-policy").to_owned();
        for rule in [
            "default-src 'none'",
            "script-src 'self'",
            if file.name == "practice.html" { "connect-src 'none'" } else { "connect-src 'self'" },
            "base-uri 'none'",
            "require-trusted-types-for 'script'",
        ] {
            assert!(policy.contains(rule), "{}: {rule} is not in {policy}", file.name);
        }
        let decodes_audio = matches!(file.name, "console.html" | "desk.html");
        assert_eq!(policy.contains("script-src 'self' 'wasm-unsafe-eval';"), decodes_audio, "{}: {policy}", file.name);
        assert_eq!(policy.matches("unsafe").count(), usize::from(decodes_audio), "{}: {policy}", file.name);
        assert!(!policy.contains("http") && !policy.contains('*'), "{policy}");
        let is_framed = matches!(file.name, "chat.html" | "practice.html");
        let framed = if is_framed { "frame-ancestors 'self'" } else { "frame-ancestors 'none'" };
        assert!(policy.ends_with(framed), "{}: {policy}", file.name);
        assert_eq!(header(&answer, "content-encoding"), "");
        assert_eq!(bytes(answer).await, file.served());
    }
}

#[tokio::test]
async fn packed_for_those_who_ask() {
    let answer = ask("/console/chat.js", &[("accept-encoding", "br, gzip;q=0.5")]).await;
    assert_eq!(header(&answer, "content-encoding"), "gzip");
    assert_eq!(header(&answer, "vary"), "accept-encoding");
    let mut plain = Vec::new();
    GzDecoder::new(&bytes(answer).await[..]).read_to_end(&mut plain).expect("gzip");
    assert_eq!(plain, FILES.iter().find(|file| file.name == "chat.js").expect("it").served());
    for refused in ["gzip;q=0", "br", "xgzip"] {
        assert_eq!(header(&ask("/console/chat.js", &[("accept-encoding", refused)]).await, "content-encoding"), "", "{refused}");
    }
}

#[tokio::test]
async fn what_is_known_is_not_sent_again() {
    let tag = header(&ask("/chat/", &[]).await, "etag").to_owned();
    assert!(tag.len() > 10 && tag.starts_with('"'));
    for known in [tag.clone(), format!("W/{tag}"), format!("\"other\", {tag}"), "*".into()] {
        let answer = ask("/chat/", &[("if-none-match", &known)]).await;
        assert_eq!(answer.status(), StatusCode::NOT_MODIFIED, "{known}");
        assert!(header(&answer, "content-security-policy").contains("'none'"));
        assert_eq!(bytes(answer).await, b"");
    }
    assert_eq!(ask("/chat/", &[("if-none-match", "\"other\"")]).await.status(), StatusCode::OK);
    assert_ne!(tag, header(&ask("/desk/", &[]).await, "etag"));
}

#[tokio::test]
async fn the_chats_files_are_kept_only_under_their_own_version() {
    let page = String::from_utf8(bytes(ask("/chat/", &[]).await).await).expect("text");
    let paths: Vec<_> = page.split('"').filter_map(|value| value.strip_prefix("..")).collect();
    assert_eq!(paths.len(), 3);
    for path in paths {
        assert_eq!(header(&ask(path, &[]).await, "cache-control"), "max-age=31536000, immutable", "{path}");
        assert_eq!(header(&ask(&format!("{path}0"), &[]).await, "cache-control"), "no-cache", "another release's {path}");
    }
}

#[tokio::test]
async fn paths_that_are_nobodys_are_not_ours() {
    for path in ["/console/x", "/console/../Cargo.toml", "/console/app.js/", "/chat/x", "/console/app/main.tsx", "/%2e%2e/", "//"] {
        assert_eq!(ask(path, &[]).await.status(), StatusCode::NOT_FOUND, "{path}");
    }
    let answer = ask("/desk", &[]).await;
    assert_eq!((answer.status(), header(&answer, "location")), (StatusCode::PERMANENT_REDIRECT, "desk/"));
}

#[tokio::test]
async fn the_planner_serves_its_page_and_no_other() {
    let get = |path| tidegate_console::planner_routes().oneshot(Request::get(path).body(Body::empty()).expect("a request"));
    let page = get("/").await.expect("it answers");
    assert_eq!(header(&page, "content-security-policy"), tidegate_console::CSP_PAGE);
    assert!(String::from_utf8(bytes(page).await).expect("text").contains("data-page=\"planner\""));
    for (path, status) in [("/console/workforce.js", 200), ("/console/", 404), ("/sign-in/", 404)] {
        assert_eq!(get(path).await.expect("it answers").status(), status, "{path}");
    }
}

#[tokio::test]
async fn only_an_inboxs_own_origins_may_frame_its_chat() {
    let inboxes = [("shop", "https://shop.example"), ("银行", "https://bank.example"), ("odd", "https://a.example;script-src")];
    let routes = routes_framed(inboxes.map(|(inbox, origin)| (inbox.to_owned(), vec![origin.to_owned()])));
    for (path, framed_by) in [
        ("/chat/?lang=en&inbox=shop&inbox=%E9%93%B6%E8%A1%8C", "'self' https://shop.example"),
        ("/chat/?inbox=%E9%93%B6%E8%A1%8C", "'self' https://bank.example"),
        ("/chat/?inbox=odd", "'self'"),
        ("/chat/?inbox=other", "'self'"),
        ("/desk/?inbox=shop", "'none'"),
        ("/console/?inbox=shop", "'none'"),
    ] {
        let answer = routes.clone().oneshot(Request::get(path).body(Body::empty()).expect("a request")).await.expect("it answers");
        assert!(header(&answer, "content-security-policy").ends_with(&format!("frame-ancestors {framed_by}")), "{path}");
    }
    assert_eq!(header(&ask("/widget.js", &[]).await, "cross-origin-resource-policy"), "cross-origin");
}

#[tokio::test]
async fn only_pages_that_make_calls_may_capture_sound_and_pictures() {
    for (path, allowed) in [("/chat/", true), ("/desk/", true), ("/console/", true), ("/wall/", false), ("/sign-in/", false)] {
        for feature in ["microphone=(self)", "camera=(self)", "display-capture=(self)"] {
            assert_eq!(header(&ask(path, &[]).await, "permissions-policy").contains(feature), allowed, "{path}");
        }
    }
}
