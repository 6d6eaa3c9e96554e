//! A customer's browser: the files that the widget loads, the HTTP cache, and the visitor id that it keeps between visits.
//!
//! The cache follows the node's `Cache-Control` and `ETag` headers, so each version of a node gets the requests that it causes.

use crate::api::{ATTEMPT_MAX, Attempt, Setback};
use crate::meter::WebLoad;
use crate::site::DOMAIN;
use crate::{Channel, Error, Target};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::time::Duration;
use tidegate_channels::provider::http::{Answered, Caller, get};
use tokio::time::Instant;

/// How long ago a returning visitor was last on the site, in scenario time.
const ABSENCE: Duration = Duration::from_secs(86_400);
/// Far above the largest file of the chat page.
pub(crate) const BYTES_MAX: usize = 16 << 20;

/// What the widget loads for one inbox.
#[derive(Default)]
pub(crate) struct Page {
    /// The script, the chat page and its files, in order.
    files: Vec<String>,
    /// The inbox's settings. The page works without them.
    settings: String,
    /// The cache of a returning visitor.
    known: HashMap<String, Cached>,
}

#[derive(Clone)]
struct Cached {
    etag: Option<HeaderValue>,
    stored: Instant,
    /// In scenario time.
    lifetime: Duration,
}

/// An anonymous visitor as their browser remembers them.
#[derive(Clone, Debug)]
pub(crate) struct Visitor {
    pub(crate) id: String,
    pub(crate) conversation: String,
    /// The last item of their earlier contacts.
    pub(crate) seen: u32,
}

#[derive(Default)]
pub(crate) struct Browser {
    cache: Mutex<HashMap<String, Cached>>,
    pub(crate) visitor: Mutex<Option<Visitor>>,
}

impl Page {
    /// Loads a demand's page once, from the first node that serves it.
    pub(crate) async fn discover(target: &Target, demand: usize) -> Result<Self, Error> {
        let inbox = target.site.account(Channel::Web, demand).name;
        for node in &target.nodes {
            if let Ok(page) = Self::read(&node.base, &inbox).await {
                return Ok(page);
            }
        }
        Err(Error::Input("no node serves the widget's files; check the proxy, or use --widget none".into()))
    }

    async fn read(base: &str, inbox: &str) -> Attempt<Self> {
        let (http, browser) = (Caller::new(ATTEMPT_MAX), Browser::default());
        let document = format!("/chat/?inbox={inbox}&embed=https%3A%2F%2F{DOMAIN}");
        let html = fetch(&http, &format!("{base}{document}"), HeaderMap::new()).await?.body;
        let mut files = vec!["/widget.js".to_owned(), document];
        files.extend(linked_files(&String::from_utf8_lossy(&html)));
        let mut page = Self { files, settings: format!("/v1/web/inbox?inbox={inbox}"), ..Self::default() };
        browser.load(&page, &http, base, 1.0, &mut WebLoad::default()).await?;
        page.known = browser.cache.into_inner();
        page.known.values_mut().for_each(|cached| cached.lifetime = cached.lifetime.saturating_sub(ABSENCE));
        Ok(page)
    }
}

impl Browser {
    /// Becomes the browser of somebody who was here the day before.
    pub(crate) fn remember(&self, page: &Page) {
        self.cache.lock().clone_from(&page.known);
    }

    /// Loads a page over the connections of `http`. The cache ages `speed` times as fast as real time.
    pub(crate) async fn load(&self, page: &Page, http: &Caller, base: &str, speed: f64, counts: &mut WebLoad) -> Attempt<()> {
        for path in page.files.iter().chain([&page.settings]) {
            let cached = self.cache.lock().get(path).cloned();
            if cached.as_ref().is_some_and(|cached| cached.stored.elapsed().mul_f64(speed) < cached.lifetime) {
                counts.cached += 1;
                continue;
            }
            let (known_etag, mut headers) = (cached.and_then(|cached| cached.etag), HeaderMap::new());
            headers.insert("accept-encoding", HeaderValue::from_static("gzip"));
            if let Some(etag) = &known_etag {
                headers.insert("if-none-match", etag.clone());
            }
            let answer = match fetch(http, &format!("{base}{path}"), headers).await {
                Ok(answer) => answer,
                Err(setback) => {
                    counts.failed += 1;
                    return if *path == page.settings { Ok(()) } else { Err(setback) };
                }
            };
            counts.not_modified += u64::from(answer.status == StatusCode::NOT_MODIFIED);
            counts.downloaded += u64::from(answer.status.is_success());
            let etag = answer.headers.get("etag").cloned().or(known_etag);
            self.cache.lock().insert(path.clone(), Cached { etag, stored: Instant::now(), lifetime: lifetime(&answer.headers) });
        }
        Ok(())
    }
}

/// A GET that was answered with a success or 304.
pub(crate) async fn fetch(http: &Caller, url: &str, headers: HeaderMap) -> Attempt<Answered> {
    let mut request = get(url).map_err(|error| Setback::Failed(error.to_string()))?;
    request.headers_mut().extend(headers);
    // Lets the connection of the previous request return to the pool.
    tokio::task::yield_now().await;
    let answer = http.call(request, BYTES_MAX).await.map_err(|_| Setback::Unanswered)?;
    if answer.status.is_success() || answer.status == StatusCode::NOT_MODIFIED {
        Ok(answer)
    } else {
        Err(Setback::of_response(&answer).before_contact())
    }
}

/// The paths of the scripts and styles that the page at `/chat/` names.
fn linked_files(html: &str) -> Vec<String> {
    let is_file = |link: &&str| {
        link.split('?').next().and_then(|path| path.rsplit('.').next()).is_some_and(|end| ["js", "css"].contains(&end))
    };
    let resolve = |link: &str| link.strip_prefix("..").map_or_else(|| format!("/chat/{link}"), str::to_owned);
    html.split('"').skip(1).step_by(2).filter(is_file).map(resolve).collect()
}

/// How long a response may be used without asking again.
fn lifetime(headers: &HeaderMap) -> Duration {
    let control = headers.get("cache-control").and_then(|value| value.to_str().ok()).unwrap_or_default();
    Duration::from_secs(control.split(',').find_map(|part| part.trim().strip_prefix("max-age=")?.parse().ok()).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_names_its_scripts_and_styles() {
        let html =
            r#"<link rel="icon" href="../console/icon.svg"><link href="../console/chat.css?v=1a"><script src="own.js"></script>"#;
        assert_eq!(linked_files(html), ["/console/chat.css?v=1a", "/chat/own.js"]);
    }
}
