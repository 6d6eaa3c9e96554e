//! What the server provides so that invitations and password resets can be sent.

use futures_util::future::BoxFuture;
use tidegate_model::TenantId;

/// Sends e-mail through the node's mailboxes.
pub trait Mailer: Send + Sync {
    /// `http.public_url`, without a slash at its end.
    fn public_url(&self) -> Option<String>;
    /// The name that a tenant shows to its customers.
    fn brand_name(&self, tenant: TenantId) -> Option<String>;
    /// Those of all tenants.
    fn mailboxes(&self) -> Vec<Mailbox>;
    /// Fails with what the mail server said, or else why the message may not have left.
    fn send(&self, mailbox: &Mailbox, mail: Mail) -> BoxFuture<'static, Result<(), String>>;
}

/// A mailbox that can send.
pub struct Mailbox {
    /// Whose it is.
    pub tenant: TenantId,
    /// Unique on the node.
    pub name: String,
    /// The sender that recipients see.
    pub address: String,
    /// Whether the configuration file declares it, so that no tenant can change it.
    pub is_from_file: bool,
}

/// A message with one secret link.
#[derive(Clone)]
pub struct Mail {
    /// The recipient's address.
    pub to: String,
    /// One line.
    pub subject: String,
    /// What stands above the link.
    pub lead: String,
    /// The link's label.
    pub action: String,
    /// It ends in a fragment.
    pub link: String,
    /// What stands below it.
    pub footer: String,
}
