//! The unsubscribe link of a campaign's e-mail (RFC 8058).
//!
//! The link holds the attempt and the address, encrypted, so it needs no stored state and outlives the campaign. Only a POST
//! unsubscribes, because mail filters open every link.

use crate::html::escape;
use crate::mailbox::Mailbox;
use axum::http::request::Parts;
use axum::http::{Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use data_encoding::BASE64URL_NOPAD;
use tidegate_channels::internal::OptOutBy;
use tidegate_cipher::{Secret, TAG};
use tidegate_model::ConversationId;

const PARAMETER: &str = "unsubscribe=";
/// The cipher tolerates a repeated nonce, and each attempt's content differs.
const NONCE: [u8; 12] = [0; 12];
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'";
const STYLE: &str =
    "body{font:1rem/1.5 system-ui;max-width:30rem;margin:15vh auto;padding:1rem}button{font:inherit;padding:.6rem 1.5rem}";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Page {
    Confirm,
    Done,
    TryAgain,
    Invalid,
}

/// The token in an unsubscribe link.
pub(crate) fn token(uri: &Uri) -> Option<&str> {
    uri.query()?.split('&').find_map(|pair| pair.strip_prefix(PARAMETER))
}

impl Mailbox {
    pub(crate) fn unsubscribe_url(&self, base: &str, attempt: ConversationId, address: &str) -> String {
        let mut content = [&attempt.0.to_be_bytes(), address.as_bytes()].concat();
        let tag = self.link_key().lock(NONCE, &self.account.tenant.0.to_le_bytes(), &mut content);
        content.extend(tag);
        format!("{}/v1/callbacks/{}?{PARAMETER}{}", base.trim_end_matches('/'), self.account.name, BASE64URL_NOPAD.encode(&content))
    }

    pub(crate) async fn unsubscribe(&self, request: Parts) -> Response {
        let page = match (self.read_link(&request.uri).zip(self.recipients().ok()), request.method) {
            (None, _) => Page::Invalid,
            (_, Method::GET | Method::HEAD) => Page::Confirm,
            (Some(((attempt, address), recipients)), Method::POST) => {
                recipients.opt_out(address, OptOutBy::Link, Some(attempt)).await.map_or(Page::TryAgain, |()| Page::Done)
            }
            _ => return (StatusCode::METHOD_NOT_ALLOWED, [(header::ALLOW, "GET, HEAD, POST")]).into_response(),
        };
        let is_chinese = request.headers.get(header::ACCEPT_LANGUAGE).is_some_and(|value| value.as_bytes().starts_with(b"zh"));
        let settings = &self.settings;
        page.render(if settings.display_name.is_empty() { &settings.address } else { &settings.display_name }, is_chinese)
    }

    fn link_key(&self) -> Secret {
        Secret(blake3::derive_key("tidegate unsubscribe links 1", &self.host.signing_key))
    }

    fn read_link(&self, uri: &Uri) -> Option<(ConversationId, String)> {
        let mut bytes = BASE64URL_NOPAD.decode(token(uri)?.as_bytes()).ok()?;
        let (content, tag) = bytes.split_last_chunk_mut::<TAG>()?;
        let is_ours = self.link_key().unlock(NONCE, &self.account.tenant.0.to_le_bytes(), content, *tag);
        let (attempt, address) = content.split_first_chunk().filter(|_| is_ours)?;
        Some((ConversationId(u128::from_be_bytes(*attempt)), String::from_utf8(address.to_vec()).ok()?))
    }
}

impl Page {
    fn render(self, sender: &str, is_chinese: bool) -> Response {
        let (status, en, zh) = match self {
            Self::Confirm => (StatusCode::OK, "Do you want to stop receiving these e-mails?", "确定不再接收此类邮件吗？"),
            Self::Done => (StatusCode::OK, "You have been unsubscribed.", "您已成功退订。"),
            Self::TryAgain => {
                (StatusCode::SERVICE_UNAVAILABLE, "We could not unsubscribe you. Please try again.", "退订未成功，请重试。")
            }
            Self::Invalid => (
                StatusCode::NOT_FOUND,
                "This link is not valid. Reply to the e-mail with “unsubscribe” instead.",
                "链接无效。请直接回复邮件“退订”。",
            ),
        };
        let (language, action, text) = if is_chinese { ("zh-CN", "退订", zh) } else { ("en", "Unsubscribe", en) };
        let form = match self {
            Self::Confirm | Self::TryAgain => {
                format!("<form method=post><button name=List-Unsubscribe value=One-Click>{action}</button></form>")
            }
            Self::Done | Self::Invalid => String::new(),
        };
        let page = format!(
            "<!doctype html><html lang={language}><meta name=viewport content=\"width=device-width\">\
             <meta name=robots content=noindex><title>{action}</title><style>{STYLE}</style>\
             <main><h1>{}</h1><p>{text}</p>{form}</main></html>",
            escape(sender)
        );
        let headers = [
            (header::CONTENT_TYPE, "text/html; charset=utf-8"),
            (header::CONTENT_SECURITY_POLICY, POLICY),
            (header::CACHE_CONTROL, "no-store"),
        ];
        (status, headers, page).into_response()
    }
}
