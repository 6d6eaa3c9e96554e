//! The notice at the top of every page of a demonstration. Other nodes serve none of it.

use axum::Router;
use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};

const PAGES: [&str; 6] = ["/", "/chat/", "/desk/", "/wall/", "/sign-in/", "/console/"];
/// Each language's tag and Fluent file. The style sheet shows the one that the page speaks.
const WORDS: [(&str, &str); 2] =
    [("en", include_str!("../l10n/en/demonstration.ftl")), ("zh-CN", include_str!("../l10n/zh/demonstration.ftl"))];

/// Makes the pages among `routes` say that they are a demonstration.
pub fn mark_as_demonstration(routes: Router) -> Router {
    routes.layer(from_fn(add_notice))
}

async fn add_notice(mut request: Request, next: Next) -> Response {
    let Some(path) = PAGES.into_iter().find(|path| *path == request.uri().path()) else { return next.run(request).await };
    // The whole page as text, whatever copy the browser has.
    request.headers_mut().remove(header::ACCEPT_ENCODING);
    request.headers_mut().remove(header::IF_NONE_MATCH);
    let (mut parts, body) = next.run(request).await.into_parts();
    let Ok(page) = axum::body::to_bytes(body, usize::MAX).await else { return StatusCode::INTERNAL_SERVER_ERROR.into_response() };
    parts.headers.remove(header::ETAG);
    parts.headers.remove(header::CONTENT_LENGTH);
    Response::from_parts(parts, String::from_utf8_lossy(&page).replacen("<body>", &notice(path), 1).into())
}

fn notice(path: &str) -> String {
    let texts = WORDS.map(|(language, file)| {
        let text = file.lines().find_map(|line| line.strip_prefix("notice = ")).unwrap_or_default();
        format!("<span lang=\"{language}\">{text}</span>")
    });
    let (up, page) = (if path == "/" { "" } else { "../" }, path.trim_matches('/'));
    let style = format!("<link rel=\"stylesheet\" href=\"{up}console/demonstration.css\">");
    format!("{style}<body data-page=\"{page}\"><aside id=\"demonstration\">{}</aside>", texts.concat())
}
