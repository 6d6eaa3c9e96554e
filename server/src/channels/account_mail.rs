//! Sends users' invitations and password resets through the tenants' mailboxes.

use super::{Channels, Configured};
use futures_util::future::BoxFuture;
use std::sync::{Arc, Weak};
use tidegate_email::AccountMail;
use tidegate_email::settings::Settings;
use tidegate_people::{Mail, Mailbox, Mailer};

/// The node's mailboxes, as the API sees them.
pub(crate) struct Mailboxes {
    /// Weak, because the API must not keep the channels alive.
    channels: Weak<Channels>,
    public_url: Option<String>,
}

impl Mailboxes {
    pub(crate) fn new(channels: &Arc<Channels>, public_url: Option<&str>) -> Self {
        Self { channels: Arc::downgrade(channels), public_url: public_url.map(str::to_owned) }
    }
}

impl Mailer for Mailboxes {
    fn public_url(&self) -> Option<String> {
        self.public_url.clone()
    }

    fn brand_name(&self, tenant: tidegate_model::TenantId) -> Option<String> {
        self.channels.upgrade()?.brand_name(tenant)
    }

    fn mailboxes(&self) -> Vec<Mailbox> {
        let describe = |one: Configured| {
            let address = one.config.downcast_ref::<Settings>()?.address.clone();
            Some(Mailbox { tenant: one.account.tenant, name: one.account.name, address, is_from_file: !one.is_confined })
        };
        self.channels.upgrade().map(|channels| channels.mailboxes()).unwrap_or_default().into_iter().filter_map(describe).collect()
    }

    fn send(&self, mailbox: &Mailbox, mail: Mail) -> BoxFuture<'static, Result<(), String>> {
        let Mail { to, subject, lead, action, link, footer } = mail;
        match (self.channels.upgrade(), serde_json::to_vec(&AccountMail { to, subject, lead, action, link, footer })) {
            (Some(channels), Ok(body)) => channels.send_account_mail(mailbox.tenant, &mailbox.name, body),
            _ => Box::pin(std::future::ready(Err("the node is stopping".to_owned()))),
        }
    }
}
