//! What `tidegate-server` and the fuzz targets need beside the channel. It may change in any release.

use crate::Email;
use crate::chat::Chats;
use crate::html::Parser;
use crate::sanitise::{Picture, sanitise};
use std::sync::Arc;

pub use crate::account_mail::{AccountMail, send_account_mail};
pub use crate::chat::{ChatInbox, ChatInboxes, ReplyFeed};
pub use crate::oauth::SignIn;

/// The channel, which also sends the unseen replies of these inboxes.
pub fn with_chats(inboxes: ChatInboxes, feed: Arc<dyn ReplyFeed>) -> Email {
    Email { chats: Chats { inboxes, feed: Some(feed) }, ..Email::default() }
}

/// A web page as safe HTML, with the text that it hides until a click. None if it would cost too much to read.
pub fn sanitised(html: &str) -> Option<String> {
    with_logo(Parser::for_page(), html)
}

/// HTML as a reply would carry it, with one picture of its own that has the id `logo`. None if it would cost too much to read.
pub fn sanitised_mail(html: &str) -> Option<String> {
    with_logo(Parser::default(), html)
}

fn with_logo(mut parser: Parser, html: &str) -> Option<String> {
    let logo = Picture { content_id: "logo".into(), attribute: "src=\"cid:logo\"".into() };
    Some(sanitise(&parser.parse(html)?, &[Some(logo)]).html)
}
