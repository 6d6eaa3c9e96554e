//! The e-mail that tells a signed-out agent of new work.

use crate::account_mail::{Language, NotMailed};
use crate::administration::Administration;
use crate::error::Error;
use crate::mailer::Mail;
use crate::users::{NODE, User};
use std::collections::BTreeSet;
use tidegate_model::{SeatId, TenantId};

/// What an agent has not been told yet.
#[derive(Clone, Copy, Default)]
pub struct NewWork {
    /// Conversations that wait for them.
    pub assigned: usize,
    /// Replies that are overdue.
    pub overdue: usize,
    /// Notes that mention them.
    pub mentions: usize,
}

impl NewWork {
    fn lines(self, language: Language) -> String {
        let rows = [
            (self.assigned, "Conversations that wait for you: ", "等待您处理的会话："),
            (self.overdue, "Overdue replies: ", "已超时的回复："),
            (self.mentions, "Notes that mention you: ", "提到您的内部消息："),
        ];
        let line = |(count, en, zh): (usize, &str, &str)| format!("{}{count}", if language == Language::Chinese { zh } else { en });
        rows.into_iter().filter(|(count, ..)| *count > 0).map(line).collect::<Vec<_>>().join("\n")
    }
}

impl Administration {
    /// This node's active tenants that can send e-mail.
    pub fn tenants_with_mailbox(&self) -> BTreeSet<TenantId> {
        let mailboxes = self.mailer.get().map(|mailer| mailer.mailboxes()).unwrap_or_default();
        mailboxes.into_iter().map(|mailbox| mailbox.tenant).filter(|tenant| self.check_active(*tenant).is_ok()).collect()
    }

    /// The users with an e-mail address who are enabled agents of a tenant, with their seats.
    pub async fn agents_with_address(&self, tenant: TenantId) -> Result<Vec<(User, SeatId)>, Error> {
        let mut agents = Vec::new();
        for user in [tenant, NODE].into_iter().flat_map(|home| self.stored_users(Some(home))) {
            let own = user.agents().into_iter().find(|agent| agent.tenant == tenant && user.address().is_some());
            let Some(agent) = own else { continue };
            let (access, is_listed) = self.seat_access(tenant, agent.seat).await?;
            if is_listed && access.removals == agent.removals && !access.disabled {
                agents.push((user, agent.seat));
            }
        }
        Ok(agents)
    }

    /// Its link is no secret, so any of the tenant's mailboxes may send it.
    pub async fn mail_new_work(&self, tenant: TenantId, user: &User, work: NewWork, language: Language) -> Result<(), NotMailed> {
        let to = user.address().ok_or(NotMailed::NoAddress)?.to_owned();
        let mailer = self.mailer.get().ok_or(NotMailed::NoMailbox)?;
        let base_url = self.base_url(tenant).ok_or(NotMailed::NoBaseUrl)?;
        let team = self.team_name(tenant);
        let (subject, action, footer) = match language {
            Language::English => (
                format!("New work for you at {team}"),
                "Open your inbox",
                "You get this e-mail because you are signed out. Replies to it are not read.",
            ),
            Language::Chinese => (format!("您在 {team} 有新的待办"), "打开工作台", "您当前未登录，因此收到本邮件。请勿回复。"),
        };
        // The message's id follows from its link, and mail programs hide a message whose id they know.
        let now_ms = self.documents().map_or(0, |documents| documents.now_ms());
        let link = format!("{base_url}/desk/#/inbox?sent={now_ms}");
        let mail = Mail { to, subject, lead: work.lines(language), action: action.to_owned(), link, footer: footer.to_owned() };
        let mailboxes = mailer.mailboxes().into_iter().filter(|mailbox| mailbox.tenant == tenant).collect();
        crate::account_mail::send_through(&**mailer, mailboxes, mail).await.map(drop)
    }
}
