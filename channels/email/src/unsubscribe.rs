//! The unsubscribe link of a campaign's e-mail (RFC 8058).
//!
//! The link holds the attempt and the address, encrypted, so it needs no stored state and outlives the campaign. Only a POST
//! unsubscribes, because mail filters open every link.

use crate::link_page::{Link, page, prefers_chinese, wrong_method};
use crate::mailbox::Mailbox;
use axum::http::request::Parts;
use axum::http::{Method, StatusCode, Uri};
use axum::response::Response;
use tidegate_channels::OptOutBy;
use tidegate_model::ConversationId;

pub(crate) const LINK: Link = Link { parameter: "unsubscribe=", purpose: "tidegate unsubscribe links 1" };

#[derive(Clone, Copy, PartialEq, Eq)]
enum Page {
    Confirm,
    Done,
    TryAgain,
    Invalid,
}

impl Mailbox {
    pub(crate) fn unsubscribe_url(&self, base: &str, attempt: ConversationId, address: &str) -> String {
        LINK.url(self, base, [&attempt.0.to_be_bytes(), address.as_bytes()].concat())
    }

    pub(crate) async fn unsubscribe(&self, request: Parts) -> Response {
        let page = match (self.read_link(&request.uri).zip(self.recipients().ok()), request.method) {
            (None, _) => Page::Invalid,
            (_, Method::GET | Method::HEAD) => Page::Confirm,
            (Some(((attempt, address), recipients)), Method::POST) => {
                recipients.opt_out(address, OptOutBy::Link, Some(attempt)).await.map_or(Page::TryAgain, |()| Page::Done)
            }
            _ => return wrong_method(),
        };
        page.render(self, prefers_chinese(&request.headers))
    }

    fn read_link(&self, uri: &Uri) -> Option<(ConversationId, String)> {
        let content = LINK.content(self, uri)?;
        let (attempt, address) = content.split_first_chunk()?;
        Some((ConversationId(u128::from_be_bytes(*attempt)), String::from_utf8(address.to_vec()).ok()?))
    }
}

impl Page {
    fn render(self, mailbox: &Mailbox, is_chinese: bool) -> Response {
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
        let (action, text) = if is_chinese { ("退订", zh) } else { ("Unsubscribe", en) };
        let form = match self {
            Self::Confirm | Self::TryAgain => {
                format!("<form method=post><button name=List-Unsubscribe value=One-Click>{action}</button></form>")
            }
            Self::Done | Self::Invalid => String::new(),
        };
        page(mailbox, status, is_chinese, action, &format!("<p>{text}</p>{form}"))
    }
}
