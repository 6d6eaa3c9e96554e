//! What a node needs to hold the sockets of another shard's tenant: a [`Placement`], an [`InboxCopy`] of each inbox, and a [`NamesCopy`].

use super::inboxes::LiveInbox;
use super::inboxes::brand::Brand;
use crate::allow::{AllowList, Names};
use crate::auth::{Key, KeyRing, TokenAuthority};
use crate::config::{Face, Inbox};
use crate::names::{NameTable, TenantNames};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::port::BoxFuture;
use tidegate_model::{AccountId, TenantId};

/// The paths below `/v1/web/` that need only the ports and an [`InboxCopy`].
const WEB_PATHS: [&str; 17] = [
    "ws",
    "events",
    "transcript",
    "sessions",
    "begin",
    "request_agent",
    "messages",
    "leave",
    "call_back",
    "answer",
    "profile",
    "seen",
    "typing",
    "agent",
    "conversations",
    "hours",
    "availability",
];

/// Knows where tenants live.
pub trait Placement: Send + Sync + 'static {
    /// Must not block.
    ///
    /// # Errors
    /// The tenant is in another region, or its shard has not told this node its settings yet.
    fn check(&self, tenant: TenantId) -> Result<(), Problem>;

    /// Waits a moment for an inbox that this node lacks, if another shard may have it.
    ///
    /// # Errors
    /// A shard that may have it has not answered yet.
    fn wait_for_inbox(&self, name: &str) -> BoxFuture<Result<(), Problem>>;
}

/// Whether any name is allowed, and the symbols of those that are listed.
type Allowed = (bool, BTreeSet<u64>);

/// An inbox as it travels between nodes. The welcome screen, the logo and the rules for uploads stay behind, with their routes.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct InboxCopy {
    name: String,
    account: u32,
    origins: Vec<String>,
    verified_only: bool,
    /// Secrets by key id.
    identity_keys: Vec<(String, String)>,
    has_sign_in: bool,
    /// Queues, classes and skills, and whether a visitor may name an agent.
    allow: Option<([Allowed; 3], bool)>,
    mails_replies: bool,
    hides_agents: bool,
    offers_calls: bool,
}

impl InboxCopy {
    /// A key ring does not give its secrets back, so `identity_keys` repeats them.
    pub fn new(live: &LiveInbox, identity_keys: Vec<(String, String)>, offers_calls: bool) -> Self {
        let names = |names: &Names| (names.any, names.symbols.clone());
        let allow = |list: &AllowList| ([&list.queues, &list.classes, &list.skills].map(names), list.preferred_agent);
        Self {
            name: live.inbox.name.clone(),
            account: live.inbox.account.0,
            origins: live.inbox.origins.clone(),
            verified_only: live.inbox.verified_only,
            identity_keys,
            has_sign_in: live.has_sign_in,
            allow: live.allow.read().as_ref().map(allow),
            mails_replies: live.mails_replies,
            hides_agents: live.brand.hides_agents,
            offers_calls,
        }
    }

    /// Enough to send a page to the inbox's region, and no secret.
    #[must_use]
    pub fn for_another_region(self) -> Self {
        Self { name: self.name, account: self.account, origins: self.origins, verified_only: true, ..Self::default() }
    }

    /// The inbox as it is served.
    pub fn live(&self, tenant: TenantId) -> LiveInbox {
        let copy = self.clone();
        let keys = copy.identity_keys.into_iter().map(|(id, secret)| Key::new(id, secret)).collect();
        let inbox = Inbox {
            face: Face::named(&copy.name),
            name: copy.name,
            tenant,
            account: AccountId(copy.account),
            origins: copy.origins,
            verified_only: copy.verified_only,
            site_keys: KeyRing::new(keys).ok(),
        };
        let allow = copy.allow.map(|(lists, preferred_agent)| {
            let [queues, classes, skills] = lists.map(|(any, symbols)| Names { any, symbols });
            AllowList { queues, classes, skills, preferred_agent }
        });
        let brand = Brand { hides_agents: copy.hides_agents, ..Brand::default() };
        let mut live = LiveInbox::new(inbox, allow, None, copy.mails_replies).with_brand(brand);
        (live.has_sign_in, live.offers_calls) = (copy.has_sign_in, copy.offers_calls);
        live
    }
}

/// A tenant's names and AI seats as they travel between nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamesCopy(TenantNames);

impl NamesCopy {
    /// Of one of this node's own tenants.
    pub fn new(table: &NameTable, tenant: TenantId) -> Self {
        Self(table.export(tenant))
    }

    /// Waits for changes to this node's own tenants. For one caller.
    pub async fn changed_tenants(table: &NameTable) -> BTreeSet<TenantId> {
        table.changed_tenants().await
    }

    /// Has a table show a copy, or with none forget it.
    pub fn set(table: &NameTable, tenant: TenantId, copy: Option<&Self>) {
        table.import(tenant, copy.map(|copy| &copy.0));
    }
}

/// Gives each tenant's desk tokens the epoch of its shard. A token whose epoch is not known passes, so [`Placement::check`] must
/// refuse its tenant.
pub fn with_tenant_epochs(
    authority: TokenAuthority,
    epoch: impl Fn(TenantId) -> Option<u64> + Send + Sync + 'static,
) -> TokenAuthority {
    authority.with_tenant_epochs(Arc::new(epoch))
}

/// Whether every node answers this path itself, for the tenants of all shards.
pub fn is_served_anywhere(path: &str) -> bool {
    matches!(path, "/v1/desk/ws" | "/v1/desk/history")
        || path.strip_prefix("/v1/web/").is_some_and(|rest| WEB_PATHS.contains(&rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_keeps_every_rule_and_another_region_gets_no_secret() {
        let (tenant, secret) = (TenantId(7), "s".repeat(32));
        let site_keys = KeyRing::new(vec![Key::new("k", secret.as_str())]).ok();
        let (name, origins, face) = ("shop".to_owned(), vec!["https://shop.example".to_owned()], Face::named("shop"));
        let inbox = Inbox { name, tenant, account: AccountId(3), origins, verified_only: true, site_keys, face };
        let allow = AllowList { queues: Names::new(["sales"]), skills: Names::new([Names::ANY]), ..AllowList::default() };
        let brand = Brand { hides_agents: true, ..Brand::default() };
        let original = LiveInbox::new(inbox, Some(allow.clone()), None, true).with_brand(brand);
        let text = serde_json::to_string(&InboxCopy::new(&original, vec![("k".to_owned(), secret.clone())], true)).expect("JSON");
        let copy: InboxCopy = serde_json::from_str(&text).expect("a copy");
        let live = copy.live(tenant);
        assert_eq!((live.inbox.account, live.allow.read().clone()), (AccountId(3), Some(allow)));
        assert!(live.inbox.verified_only && live.has_sign_in && live.mails_replies && live.brand.hides_agents && live.offers_calls);
        let identity =
            crate::auth::sign_identity(original.inbox.site_keys.as_ref().expect("keys"), "shop", "wei", 60).expect("signed");
        assert!(crate::auth::check_identity(live.inbox.site_keys.as_ref().expect("keys"), tenant, "shop", &identity, 0).is_ok());
        let abroad = serde_json::to_string(&copy.for_another_region()).expect("JSON");
        assert!(abroad.contains("shop.example") && !abroad.contains(&secret), "{abroad}");
    }
}
