//! [`Sockets`] is what the web, desk and files channels of a node have in common. It follows the tenants' inboxes and accounts.

use super::web::{Web, WebInbox};
use super::{Accounts, Configured};
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, OnceLock};
use tidegate_channels::channel::{Channel, Host};
use tidegate_channels::config::ConfigError;
use tidegate_channels::internal::{self, DeskService, FileService, Inboxes, Shared, WebService};
use tidegate_channels::provider::Account;
use tidegate_channels::{Config, Handle, NameTable};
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
    others: BTreeMap<AccountId, String>,
}

impl Sockets {
    /// `adjust` sets the node's limits, and what desks need from the rest of the server.
    pub(crate) fn new(
        accounts: &Accounts,
        host: &Host,
        names: Arc<NameTable>,
        adjust: impl FnOnce(&mut Config),
    ) -> Result<Arc<Self>, ConfigError> {
        let mut config = Config::new(Vec::new(), host.authority.clone(), names);
        config.blobs = host.ports.blobs.clone();
        adjust(&mut config);
        let shared = Shared::new(config, host.ports.ingress.clone(), host.seats.clone(), host.authority.clone())?;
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

    /// None until all three have started.
    pub(crate) fn handle(&self) -> Option<Handle> {
        Some(internal::handle(self.shared.clone(), self.web.get()?.clone(), self.desk.get()?.clone(), self.files.get()?.clone()))
    }
}

impl InboxFollower {
    fn serve(&self, tenant: TenantId, accounts: &Accounts) {
        let others = accounts.0.iter().filter(|one| one.section != Web::SECTION);
        let others = others.map(|Configured { account, .. }| (account.account, account.name.clone())).collect();
        let (now, mut served) = (Served { inboxes: accounts.of::<Web>(), others }, self.served.lock());
        if served.remove(&tenant).unwrap_or_default() != now {
            self.inboxes.set(tenant, now.inboxes.iter().map(|(account, inbox)| inbox.live(account)).collect(), now.others.clone());
        }
        if !accounts.0.is_empty() {
            served.insert(tenant, now);
        }
    }
}
