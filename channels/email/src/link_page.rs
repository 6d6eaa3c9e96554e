//! The small pages that links in e-mails lead to, and the encrypted tokens in those links.

use crate::html::escape;
use crate::mailbox::Mailbox;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use data_encoding::BASE64URL_NOPAD;
use tidegate_cipher::{Secret, TAG};

/// The cipher tolerates a repeated nonce, and each link's content differs.
const NONCE: [u8; 12] = [0; 12];
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'";
const STYLE: &str = "body{font:1rem/1.5 system-ui;max-width:30rem;margin:15vh auto;padding:1rem}\
    button{font:inherit;padding:.6rem 1.5rem}fieldset{border:0;margin:0 0 1.5rem;padding:0}label{display:inline-block;padding:.5rem}";

/// One kind of link.
pub(crate) struct Link {
    /// The start of its query.
    pub(crate) parameter: &'static str,
    /// What its key is derived with.
    pub(crate) purpose: &'static str,
}

impl Link {
    pub(crate) fn token<'a>(&self, uri: &'a Uri) -> Option<&'a str> {
        uri.query()?.split('&').find_map(|pair| pair.strip_prefix(self.parameter))
    }

    fn key(&self, mailbox: &Mailbox) -> Secret {
        Secret(blake3::derive_key(self.purpose, &mailbox.host.signing_key))
    }

    pub(crate) fn url(&self, mailbox: &Mailbox, base: &str, mut content: Vec<u8>) -> String {
        let tag = self.key(mailbox).lock(NONCE, &mailbox.account.tenant.0.to_le_bytes(), &mut content);
        content.extend(tag);
        let token = BASE64URL_NOPAD.encode(&content);
        format!("{}/v1/callbacks/{}?{}{token}", base.trim_end_matches('/'), mailbox.public_id(), self.parameter)
    }

    /// None unless the mailbox's tenant made the link.
    pub(crate) fn content(&self, mailbox: &Mailbox, uri: &Uri) -> Option<Vec<u8>> {
        let mut bytes = BASE64URL_NOPAD.decode(self.token(uri)?.as_bytes()).ok()?;
        let (content, tag) = bytes.split_last_chunk_mut::<TAG>()?;
        self.key(mailbox).unlock(NONCE, &mailbox.account.tenant.0.to_le_bytes(), content, *tag).then(|| content.to_vec())
    }
}

pub(crate) fn prefers_chinese(headers: &HeaderMap) -> bool {
    headers.get(header::ACCEPT_LANGUAGE).is_some_and(|value| value.as_bytes().starts_with(b"zh"))
}

pub(crate) fn wrong_method() -> Response {
    (StatusCode::METHOD_NOT_ALLOWED, [(header::ALLOW, "GET, HEAD, POST")]).into_response()
}

/// A page under the mailbox's name. `title` and `content` are HTML.
pub(crate) fn page(mailbox: &Mailbox, status: StatusCode, is_chinese: bool, title: &str, content: &str) -> Response {
    let settings = &mailbox.settings;
    let sender = escape(if settings.display_name.is_empty() { &settings.address } else { &settings.display_name });
    let language = if is_chinese { "zh-CN" } else { "en" };
    let page = format!(
        "<!doctype html><html lang={language}><meta name=viewport content=\"width=device-width\">\
         <meta name=robots content=noindex><title>{title}</title><style>{STYLE}</style>\
         <main><h1>{sender}</h1>{content}</main></html>"
    );
    let headers = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::CACHE_CONTROL, "no-store"),
    ];
    (status, headers, page).into_response()
}
