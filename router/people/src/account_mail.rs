//! Invitations and password resets by e-mail: which mailbox may send them, where their links lead, and what they say.
//!
//! Whoever controls a mailbox can read the links that it sends, and whoever chooses a link's address gets its code. So both come
//! only from people who could reset that user anyway, and never from the request for a reset.

use crate::administration::Administration;
use crate::error::Error;
use crate::mailer::{Mail, Mailbox, Mailer};
use crate::users::{NODE, User, hash_of, new_code};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tidegate_identity::Identity;
use tidegate_model::TenantId;
use tidegate_store::auth::Role;

const PRODUCT: &str = "Tidegate";
const RESET_LIFE_MS: u64 = 3_600_000;
/// What [`base_url_of`] accepts, as a regular expression.
pub const BASE_URL_PATTERN: &str = r"^https?://[A-Za-z0-9\[][A-Za-z0-9._~:/\[\]-]{0,199}$";

/// The language of a message.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Language {
    /// English.
    English,
    /// Simplified Chinese.
    Chinese,
}

/// Why a link was not sent.
#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum NotMailed {
    /// There is nowhere to send it.
    #[error("the user has no e-mail address")]
    NoAddress,
    /// There is nothing to send it through.
    #[error("no mailbox is connected that may send it")]
    NoMailbox,
    /// It would lead nowhere.
    #[error("the node does not know its own address; set http.public_url")]
    NoBaseUrl,
    /// Every mailbox failed; this is the last one's cause.
    #[error("{0}")]
    Failed(String),
}

/// The address of a node's pages, without a slash at its end.
pub fn base_url_of(text: &str) -> Option<String> {
    let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"))?;
    let is_plain = rest.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._~:/[]-".contains(&byte));
    let has_host = rest.starts_with(|first: char| first.is_ascii_alphanumeric() || first == '[');
    (is_plain && has_host && rest.len() <= 200).then(|| text.trim_end_matches('/').to_owned())
}

impl User {
    /// Where their invitations and resets go.
    pub fn address(&self) -> Option<&str> {
        self.email.as_deref().or_else(|| Identity::email(&self.login).is_ok().then_some(self.login.as_str()))
    }
}

#[derive(Clone, Copy)]
enum Purpose {
    Invitation,
    Reset,
}

/// The way from the node to one user.
struct Route {
    mailer: Arc<dyn Mailer>,
    to: String,
    mailboxes: Vec<Mailbox>,
    base_url: String,
}

impl Administration {
    /// Sends invitations and resets with `mailer`. Only the first call counts.
    pub fn attach_mailer(&self, mailer: Arc<dyn Mailer>) {
        self.mailer.get_or_init(|| mailer);
    }

    /// Whether the node has any mailbox, or another shard may. This says nothing about a user.
    pub fn can_send_mail(&self) -> bool {
        self.mailer.get().is_some_and(|mailer| !mailer.mailboxes().is_empty()) || !self.other_shards().is_empty()
    }

    /// Mails the link of an invitation. Returns the sender's address.
    pub async fn mail_invitation(&self, user: &User, code: &str, language: Language) -> Result<String, NotMailed> {
        self.mail(user, Some(code), language).await
    }

    /// Mails an invitation, or else a reset, from the shard that has a mailbox for it.
    pub(crate) async fn mail(&self, user: &User, invitation: Option<&str>, language: Language) -> Result<String, NotMailed> {
        if let Some((shard, _)) = self.other_home_of(user.tenant) {
            return self.mail_at(shard, user, invitation, language).await;
        }
        let mut sent = self.mail_from_here(user, invitation, language).await;
        for shard in self.other_shards() {
            if user.tenant.is_none() && shard.is_reachable && matches!(sent, Err(NotMailed::NoMailbox)) {
                sent = self.mail_at(shard.id, user, invitation, language).await;
            }
        }
        sent
    }

    /// A reset replaces the user's open one. The password works until its link is used.
    pub(crate) async fn mail_from_here(
        &self,
        user: &User,
        invitation: Option<&str>,
        language: Language,
    ) -> Result<String, NotMailed> {
        let route = self.route(user)?;
        if let Some(code) = invitation {
            return self.send(route, user, Purpose::Invitation, code, language).await;
        }
        let code = self.open_reset(user).await.map_err(|error| NotMailed::Failed(error.to_string()))?;
        self.send(route, user, Purpose::Reset, &code, language).await
    }

    /// The memberships with a password that have this login or e-mail address. O(users).
    pub(crate) fn resettable(&self, name: &str) -> Vec<User> {
        let mut users = self.stored_users(None);
        users.retain(|user| user.has_password() && (user.login == name || user.email.as_deref() == Some(name)));
        users.retain(|user| user.tenant.is_none_or(|tenant| self.check_active(TenantId(tenant)).is_ok()));
        users
    }

    async fn open_reset(&self, user: &User) -> Result<String, Error> {
        let code = new_code(&user.login)?;
        let (reset, before) = (Some((hash_of(&code), self.documents()?.now_ms() + RESET_LIFE_MS)), user.clone());
        let change = move |now: Option<User>| match now {
            Some(now) if now.email == before.email && now.password == before.password => Ok(Some(User { reset, ..now })),
            _ => Err(Error::UserChanged),
        };
        self.write_user(&user.login, user.tenant, change).await.map(|()| code)
    }

    fn route(&self, user: &User) -> Result<Route, NotMailed> {
        let to = user.address().ok_or(NotMailed::NoAddress)?.to_owned();
        let mailer = Arc::clone(self.mailer.get().ok_or(NotMailed::NoMailbox)?);
        let (mut mailboxes, sole) = (mailer.mailboxes(), if user.tenant.is_none() { self.sole_tenant() } else { None });
        mailboxes.retain(|mailbox| match user.tenant {
            Some(tenant) => mailbox.tenant.0 == tenant,
            None => mailbox.is_from_file || Some(mailbox.tenant) == sole,
        });
        mailboxes.retain(|mailbox| self.check_active(mailbox.tenant).is_ok());
        if mailboxes.is_empty() {
            return Err(NotMailed::NoMailbox);
        }
        let recorded = || self.recorded_base_url(user.tenant.map_or(NODE, TenantId));
        let base_url = mailer.public_url().or_else(recorded).ok_or(NotMailed::NoBaseUrl)?;
        Ok(Route { mailer, to, mailboxes, base_url })
    }

    /// Where an administrator of these users last reached the node.
    fn recorded_base_url(&self, home: TenantId) -> Option<String> {
        self.stored_users(Some(home))
            .into_iter()
            .filter_map(|user| user.base_url)
            .max_by_key(|(_, at_ms)| *at_ms)
            .map(|(url, _)| url)
    }

    /// Where a tenant's links lead, if they hold no secret of a user.
    pub fn base_url(&self, tenant: TenantId) -> Option<String> {
        self.mailer.get()?.public_url().or_else(|| self.recorded_base_url(tenant)).or_else(|| self.recorded_base_url(NODE))
    }

    /// What a tenant's people call it.
    pub(crate) fn team_name(&self, tenant: TenantId) -> String {
        self.tenant_name(tenant).or_else(|| self.mailer.get()?.brand_name(tenant)).unwrap_or_else(|| PRODUCT.to_owned())
    }

    /// The node's only tenant, unless it has an administrator of its own, who must not read the links of users of all tenants.
    fn sole_tenant(&self) -> Option<TenantId> {
        let tenants: Vec<_> = self.tenant_ids().into_iter().collect();
        let [tenant] = tenants[..] else { return None };
        let tokens = self.issuer().ok()?.tokens.list();
        let has_token = tokens.iter().any(|token| token.tenant == Some(tenant.0) && token.role == Role::Admin.word());
        (!has_token && !self.stored_users(Some(tenant)).iter().any(|user| user.has_role(Role::Admin))).then_some(tenant)
    }

    async fn send(&self, route: Route, user: &User, purpose: Purpose, code: &str, language: Language) -> Result<String, NotMailed> {
        let Route { mailer, to, mailboxes, base_url } = route;
        let team = user.tenant.map(TenantId).or_else(|| self.sole_tenant()).map(|tenant| self.team_name(tenant));
        let [subject, lead, action, footer] = texts(purpose, language, team.as_deref().unwrap_or(PRODUCT), &user.login);
        let tag = if language == Language::Chinese { "zh" } else { "en" };
        let mark = if matches!(purpose, Purpose::Reset) { "&reset=1" } else { "" };
        let link = format!("{base_url}/sign-in/?lang={tag}#invitation={code}{mark}");
        send_through(&*mailer, mailboxes, Mail { to, subject, lead, action, link, footer }).await
    }
}

/// Tries one mailbox after the other. Returns the sender's address.
pub(crate) async fn send_through(mailer: &dyn Mailer, mailboxes: Vec<Mailbox>, mail: Mail) -> Result<String, NotMailed> {
    let mut failure = NotMailed::NoMailbox;
    for mailbox in mailboxes {
        match mailer.send(&mailbox, mail.clone()).await {
            Ok(()) => return Ok(mailbox.address),
            Err(cause) => failure = NotMailed::Failed(cause),
        }
    }
    Err(failure)
}

/// The subject, the lead, the link's label and the footer.
fn texts(purpose: Purpose, language: Language, team: &str, login: &str) -> [String; 4] {
    match (purpose, language) {
        (Purpose::Invitation, Language::English) => [
            format!("You are invited to {team}"),
            format!("An administrator has invited you to the support team of {team}. Your login is {login}."),
            "Choose your password".to_owned(),
            "The link works once, for seven days. Do not pass it on. Replies to this e-mail are not read.".to_owned(),
        ],
        (Purpose::Invitation, Language::Chinese) => [
            format!("邀请您加入 {team}"),
            format!("管理员邀请您加入 {team} 的客服团队。您的登录名是 {login}。"),
            "设置密码".to_owned(),
            "链接七天内有效，仅可使用一次，请勿转发。请勿回复本邮件。".to_owned(),
        ],
        (Purpose::Reset, Language::English) => [
            format!("Reset your password for {team}"),
            format!("Somebody asked to reset the password of {login} at {team}."),
            "Choose a new password".to_owned(),
            "The link works once, for one hour. If you did not ask for it, ignore this e-mail: your password stays as it is. \
             Replies to this e-mail are not read."
                .to_owned(),
        ],
        (Purpose::Reset, Language::Chinese) => [
            format!("重置您在 {team} 的密码"),
            format!("有人申请重置 {login} 在 {team} 的密码。"),
            "设置新密码".to_owned(),
            "链接一小时内有效，仅可使用一次。如果不是您本人申请，请忽略本邮件，密码不会改变。请勿回复本邮件。".to_owned(),
        ],
    }
}
