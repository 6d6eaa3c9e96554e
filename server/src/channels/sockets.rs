//! [`Sockets`] is what the web, desk and files channels of a node have in common.

use super::Accounts;
use super::web::Web;
use std::sync::{Arc, OnceLock};
use tidegate_channels::channel::{Channel, Host};
use tidegate_channels::config::ConfigError;
use tidegate_channels::internal::{self, DeskService, FileService, Shared, WebService};
use tidegate_channels::{Config, Handle, NameTable};

/// Their shared state, and the service of each once it has started.
pub(crate) struct Sockets {
    pub(super) shared: Arc<Shared>,
    pub(super) web: OnceLock<Arc<WebService>>,
    pub(super) desk: OnceLock<Arc<DeskService>>,
    pub(super) files: OnceLock<Arc<FileService>>,
}

impl Sockets {
    /// `adjust` sets the node's limits, and what desks need from the rest of the server.
    pub(crate) fn new(
        accounts: &Accounts,
        host: &Host,
        names: Arc<NameTable>,
        adjust: impl FnOnce(&mut Config),
    ) -> Result<Arc<Self>, ConfigError> {
        let inboxes = accounts.of::<Web>();
        let mut config = Config::new(inboxes.iter().map(|(id, inbox)| inbox.inbox(id)).collect(), host.authority.clone(), names);
        config.files.by_inbox = inboxes.into_iter().filter_map(|(id, inbox)| Some((id.name, inbox.media_types?))).collect();
        config.blobs = host.ports.blobs.clone();
        let others = accounts.0.iter().filter(|one| one.section != Web::SECTION).map(|one| &one.account);
        config.channels = others.map(|one| ((one.tenant, one.account), one.name.clone())).collect();
        adjust(&mut config);
        let shared = Shared::new(config, host.ports.ingress.clone(), host.seats.clone(), host.authority.clone())?;
        Ok(Arc::new(Self { shared, web: OnceLock::new(), desk: OnceLock::new(), files: OnceLock::new() }))
    }

    /// None until all three have started.
    pub(crate) fn handle(&self) -> Option<Handle> {
        Some(internal::handle(self.shared.clone(), self.web.get()?.clone(), self.desk.get()?.clone(), self.files.get()?.clone()))
    }
}
