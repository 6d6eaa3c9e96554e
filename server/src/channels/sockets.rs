//! [`Sockets`] is what the web, desk and files channels of a node have in common. It follows the tenants' inboxes and accounts.

use super::web::{Web, WebInbox};
use super::{Accounts, Configured};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, OnceLock};
use tidegate_channels::channel::{Channel, Running};
use tidegate_channels::config::ConfigError;
use tidegate_channels::desk::DeskService;
use tidegate_channels::files::FileService;
use tidegate_channels::provider::Account;
use tidegate_channels::web::WebService;
use tidegate_channels::{Config, Handle, InboxCopy, Inboxes, NameTable, Placement, Shared, TokenAuthority};
use tidegate_model::port::{Ingress, SeatPort};
use tidegate_model::{AccountId, TenantId};

/// Their shared state, and the service of each once it has started.
pub(crate) struct Sockets {
    pub(super) shared: Arc<Shared>,
    pub(super) web: OnceLock<Arc<WebService>>,
    pub(super) desk: OnceLock<Arc<DeskService>>,
    pub(super) files: OnceLock<Arc<FileService>>,
    follower: InboxFollower,
}

/// Keeps the served inboxes up to date.
struct InboxFollower {
    inboxes: Arc<Inboxes>,
    served: Mutex<HashMap<TenantId, Served>>,
}

/// A tenant's inboxes, and the names of its other accounts.
#[derive(Default, PartialEq)]
struct Served {
    inboxes: Vec<(Account, WebInbox)>,
    /// In their place, for another shard's tenant.
    copies: Vec<InboxCopy>,
    others: BTreeMap<AccountId, String>,
}

/// The same as it travels to the nodes outside the tenant's shard.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AccountsCopy {
    pub(crate) inboxes: Vec<InboxCopy>,
    pub(crate) others: Vec<(AccountId, String)>,
}

/// The ports by which customers and desks reach their tenants.
pub(crate) type SocketPorts = (Arc<dyn Ingress>, Arc<dyn SeatPort>);

impl Sockets {
    /// `adjust` sets the node's limits, and what desks need from the rest of the server.
    pub(crate) fn new(
        accounts: &Accounts,
        (ingress, seats): SocketPorts,
        authority: Arc<TokenAuthority>,
        names: Arc<NameTable>,
        adjust: impl FnOnce(&mut Config),
    ) -> Result<Arc<Self>, ConfigError> {
        let mut config = Config::new(Vec::new(), authority.clone(), names);
        adjust(&mut config);
        let shared = Shared::new(config, ingress, seats, authority)?;
        let follower = InboxFollower { inboxes: shared.inboxes(), served: Mutex::default() };
        let mut tenants = BTreeMap::<TenantId, Accounts>::new();
        for one in &accounts.0 {
            tenants.entry(one.account.tenant).or_default().0.push(one.clone());
        }
        tenants.iter().for_each(|(tenant, own)| follower.serve(*tenant, own));
        Ok(Arc::new(Self { shared, web: OnceLock::new(), desk: OnceLock::new(), files: OnceLock::new(), follower }))
    }

    pub(crate) fn inboxes(&self) -> Arc<Inboxes> {
        self.shared.inboxes()
    }

    /// Makes these the inboxes of a tenant, and the accounts that its desks know.
    pub(crate) fn serve(&self, tenant: TenantId, accounts: &Accounts) {
        self.follower.serve(tenant, accounts);
    }

    /// The same for a tenant of another shard.
    pub(crate) fn serve_copy(&self, tenant: TenantId, copy: &AccountsCopy) {
        let (copies, others) = (copy.inboxes.clone(), copy.others.iter().cloned().collect());
        self.follower.set(tenant, Served { inboxes: Vec::new(), copies, others });
    }

    /// A copy of the accounts that [`Self::serve`] was just given.
    pub(crate) fn copy(&self, tenant: TenantId, accounts: &Accounts) -> AccountsCopy {
        let lines = accounts.0.iter().filter(|one| one.section == tidegate_voice::Voice::SECTION);
        let callers: Vec<_> = lines.filter_map(|line| line.settings["click_to_call"].as_array()).flatten().collect();
        let copy = |(account, inbox): (Account, WebInbox)| {
            let keys = inbox.identity_keys.iter().map(|(id, secret)| (id.clone(), secret.expose().to_owned())).collect();
            let offers_calls = callers.iter().any(|name| [Some("*"), Some(account.name.as_str())].contains(&name.as_str()));
            self.follower.inboxes.of(tenant, account.account).map(|live| InboxCopy::new(&live, keys, offers_calls))
        };
        AccountsCopy { inboxes: accounts.of::<Web>().into_iter().filter_map(copy).collect(), others: others(accounts).collect() }
    }

    pub(crate) fn place_with(&self, placement: Arc<dyn Placement>) {
        self.shared.place_with(placement);
    }

    /// For an edge, which runs no other channel: starts the three, and returns the routes of web chat and desks.
    pub(crate) fn start_alone(&self) -> (axum::Router, Handle) {
        let web = self.web.get_or_init(|| WebService::new(self.shared.clone()));
        let desk = self.desk.get_or_init(|| DeskService::new(self.shared.clone()));
        let files = self.files.get_or_init(|| FileService::new(self.shared.clone()));
        (
            web.routes().merge(desk.routes()),
            tidegate_channels::service::handle(self.shared.clone(), web.clone(), desk.clone(), files.clone()),
        )
    }

    /// None until all three have started.
    pub(crate) fn handle(&self) -> Option<Handle> {
        Some(tidegate_channels::service::handle(
            self.shared.clone(),
            self.web.get()?.clone(),
            self.desk.get()?.clone(),
            self.files.get()?.clone(),
        ))
    }
}

impl InboxFollower {
    fn serve(&self, tenant: TenantId, accounts: &Accounts) {
        self.set(tenant, Served { inboxes: accounts.of::<Web>(), copies: Vec::new(), others: others(accounts).collect() });
    }

    fn set(&self, tenant: TenantId, now: Served) {
        let mut served = self.served.lock();
        if served.remove(&tenant).unwrap_or_default() != now {
            let own = now.inboxes.iter().map(|(account, inbox)| inbox.live(account));
            self.inboxes.set(tenant, own.chain(now.copies.iter().map(|copy| copy.live(tenant))).collect(), now.others.clone());
        }
        if now != Served::default() {
            served.insert(tenant, now);
        }
    }
}

/// The names of the accounts that are not inboxes.
fn others(accounts: &Accounts) -> impl Iterator<Item = (AccountId, String)> {
    let others = accounts.0.iter().filter(|one| one.section != Web::SECTION);
    others.map(|Configured { account, .. }| (account.account, account.name.clone()))
}
