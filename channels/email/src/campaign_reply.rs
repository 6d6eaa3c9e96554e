//! What comes back for a campaign's e-mail. Bounces, automatic replies and opt-outs need no agent; anything else begins a thread.

use crate::mailbox::Mailbox;
use crate::message::{Automatic, Message};
use crate::report::failures;
use crate::thread::{Thread, bare_subject};
use crate::token::Token;
use std::sync::Arc;
use tidegate_channels::{Keyword, MessageKind, OptOutBy, Recipients, SentNote};
use tidegate_model::port::{PortError, Undelivered};

impl Thread {
    /// Whether the message that led here answers a campaign's.
    pub(crate) fn answers_campaign(&self) -> bool {
        self.token.is_some_and(|token| token.message == Token::CAMPAIGN)
    }

    /// As [`Self::answers_campaign`], unless the campaign is known to have written to somebody else.
    pub(crate) fn is_campaign_to(&self, address: &str) -> bool {
        self.answers_campaign() && self.campaign_recipient().is_none_or(|to| to == address)
    }

    fn campaign_recipient(&self) -> Option<String> {
        self.items.iter().find_map(SentNote::read).map(|note| note.to.to_lowercase())
    }
}

/// The status code in a delivery report (RFC 3464, 2.3.4).
fn status(report: &str) -> Option<&str> {
    let (_, value) =
        report.lines().filter_map(|line| line.split_once(':')).find(|(name, _)| name.eq_ignore_ascii_case("status"))?;
    value.trim_start().split(|c: char| !c.is_ascii_digit() && c != '.').next().filter(|code| (5..=9).contains(&code.len()))
}

impl Mailbox {
    pub(crate) fn recipients(&self) -> Result<Recipients, PortError> {
        let (ingress, node) = (Arc::clone(&self.host.ports.ingress), self.host.node.clone().ok_or(PortError::Unknown)?);
        Ok(Recipients { tenant: self.account.tenant, account: self.account.account, kind: MessageKind::Email, ingress, node })
    }

    /// Records a bounce or an opt-out. Whether nothing of the message is left to store.
    pub(crate) async fn settles_campaign_mail(
        &self,
        message: &Message,
        thread: &Thread,
        has_null_sender: bool,
        new_text: impl FnOnce() -> String,
    ) -> Result<bool, PortError> {
        if !thread.answers_campaign() {
            return Ok(false);
        }
        if let Some((_, why)) = failures(message).first() {
            let cause = format!("The message bounced with status {}", status(&message.text).unwrap_or("unknown"));
            self.recipients()?.undelivered(thread.conversation, *why == Undelivered::Recipient, cause).await?;
            self.count_inbound("bounced");
        }
        if has_null_sender || matches!(message.automatic, Some(Automatic::Reply | Automatic::Report)) {
            return Ok(true);
        }
        let (text, is_stop) = (new_text(), |text: &str| Keyword::of(text, MessageKind::Email) == Some(Keyword::Stop));
        if !is_stop(text.trim().lines().next().unwrap_or_default()) && !is_stop(bare_subject(&message.subject)) {
            return Ok(false);
        }
        // The customer may answer from another address than the list has.
        let Some(address) = thread.campaign_recipient().or_else(|| Some(self.author(message)?.address.to_lowercase())) else {
            return Ok(false);
        };
        self.recipients()?.opt_out(address, OptOutBy::Word, Some(thread.conversation)).await?;
        Ok(message.attachments.is_empty() && (is_stop(&text) || text.trim().is_empty()))
    }
}
