//! Sends a campaign's e-mail: once, with an unsubscribe link, and within a share of the mailbox's rates.

use crate::compose::{self, Draft, is_address};
use crate::leader::{CAMPAIGN_CONNECTIONS, Leader};
use crate::server::Step;
use crate::submit::{NotSent, submit};
use crate::token::Token;
use std::time::Duration;
use tidegate_channels::provider::health::Operation;
use tidegate_channels::{Dispatched, MessageContent, MessageKind, NotStarted, OutboundAttempt, Recipients, campaign_share};
use tidegate_model::CustomerId;
use tidegate_model::port::Undelivered;

/// After a longer wait for a connection, the campaign's rules must be checked again.
const CONNECTION_WITHIN: Duration = Duration::from_secs(5);
const BUSY: NotStarted = NotStarted::Limited(Duration::from_millis(20));

impl Leader {
    pub(crate) fn admit_campaign(&self, attempt: &OutboundAttempt) -> Result<CustomerId, NotStarted> {
        public_url(attempt)?;
        if !is_address(&attempt.address) || self.mailbox.is_ours(&attempt.address) {
            return Err(NotStarted::Invalid("The mailbox cannot write to this address".to_owned()));
        }
        let customer = self.recipients()?.check(attempt, attempt.conversation)?;
        if self.campaign_connections.available_permits() == 0 {
            return Err(BUSY);
        }
        self.admit_in_minute(campaign_share(self.mailbox.settings.send.per_minute.into())).map_err(NotStarted::Limited)?;
        Ok(customer)
    }

    pub(crate) async fn send_campaign(&self, attempt: &OutboundAttempt) -> Result<Dispatched, NotStarted> {
        let (mailbox, recipients, content) = (&self.mailbox, self.recipients()?, MessageContent::of(attempt, MessageKind::Email)?);
        let draft = Draft {
            to: vec![attempt.address.clone()],
            subject: content.subject.clone(),
            text: content.text.clone(),
            unsubscribe: Some(mailbox.unsubscribe_url(public_url(attempt)?, attempt.conversation, &attempt.address)),
            ..Draft::default()
        };
        let token = mailbox.signer.sign(Token { conversation: attempt.conversation, message: Token::CAMPAIGN });
        let result = self.submit_campaign(attempt, &compose::write(draft, &mailbox.settings, &token, mailbox.now_s())).await?;
        if result != Dispatched::Failed {
            recipients.note(attempt.conversation, attempt, &content, None).await;
        }
        Ok(result)
    }

    async fn submit_campaign(&self, attempt: &OutboundAttempt, raw: &[u8]) -> Result<Dispatched, NotStarted> {
        let (settings, health) = (&self.mailbox.settings, &self.mailbox.shared.health);
        // A daily quota is exact only if messages go one at a time.
        let permits = if settings.send.per_day.is_some() { CAMPAIGN_CONNECTIONS as u32 } else { 1 };
        let connection = async { (self.campaign_connections.acquire_many(permits).await, self.connections.acquire().await) };
        let _connection = tokio::time::timeout(CONNECTION_WITHIN, connection).await.map_err(|_| BUSY)?;
        let pause = self.daily_pause(settings.send.per_day.map(campaign_share)).await;
        if let Some(pause) = pause.map_err(|error| NotStarted::Unavailable(error.failure.to_string()))? {
            return Err(NotStarted::Limited(pause));
        }
        let (name, to) = (format!("{:032x}-{}", attempt.conversation.0, Token::CAMPAIGN), [attempt.address.clone()]);
        let (error, is_at_recipient) =
            match submit(settings, &self.login, &self.state, &name, &to, raw).await.map(|mut all| all.pop()) {
                Ok(None) => {
                    self.count_recipients(1).await;
                    health.worked(Operation::Send);
                    return Ok(Dispatched::Sent);
                }
                Ok(Some((_, error))) => (error, true),
                Err(error) => (error, false),
            };
        let result = result_of(&error, is_at_recipient, Duration::from_secs(settings.send.retry_s.into()));
        match result {
            Err(NotStarted::Unavailable(_)) | Ok(Dispatched::Unknown) => health.stumbled(Operation::Send, &error.failure),
            _ => health.note(&error.failure),
        }
        result
    }

    fn recipients(&self) -> Result<Recipients, NotStarted> {
        self.mailbox.recipients().map_err(|_| NotStarted::Unavailable("This server has no campaigns".to_owned()))
    }
}

fn public_url(attempt: &OutboundAttempt) -> Result<&str, NotStarted> {
    let missing = || NotStarted::Unavailable("Unsubscribe links need the server's address; set http.public_url".to_owned());
    attempt.public_url.as_deref().ok_or_else(missing)
}

/// Tells a fault of this row from one that every row would meet.
fn result_of(error: &NotSent, is_at_recipient: bool, pause: Duration) -> Result<Dispatched, NotStarted> {
    let cause = error.failure.to_string();
    let says = |words: &[&str]| words.iter().any(|word| cause.to_lowercase().contains(word));
    let is_about_row = (is_at_recipient || error.is_after_data) && !says(&["relay access", "relaying", "sender address"]);
    match (error.permanent, error.code) {
        (_, None) if error.is_after_data => Ok(Dispatched::Unknown),
        (Some(Undelivered::Account), _) => Err(NotStarted::Unavailable(cause)),
        (Some(Undelivered::Recipient), _) if is_about_row => Err(NotStarted::Invalid(cause)),
        (Some(_), _) if is_about_row && is_at_recipient && !says(&["5.7."]) => Err(NotStarted::Invalid(cause)),
        (Some(_), _) if is_about_row => Ok(Dispatched::Failed),
        // One full mailbox or unknown domain must not hold up the list.
        (None, Some(_)) if is_about_row && says(&["4.1.", "4.2.0", "4.2.2", "recipient address"]) => Ok(Dispatched::Failed),
        (None, Some(_)) if error.failure.step == Step::Send => Err(NotStarted::Limited(pause)),
        _ => Err(NotStarted::Unavailable(cause)),
    }
}
