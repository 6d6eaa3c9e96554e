//! The files channel, by which customers and agents upload and download attachments.

use super::sockets::Sockets;
use std::convert::Infallible;
use std::sync::Arc;
use tidegate_channels::channel::{Channel, Check, Host, Started};
use tidegate_channels::files::FileService;
use tidegate_channels::provider::Account;
use tidegate_model::policy::Delivery;

/// File transfers. It serves every tenant, and has no accounts.
pub(super) struct Files(pub(super) Arc<Sockets>);

impl Channel for Files {
    const SECTION: &'static str = "files";
    const DELIVERY: Delivery = Delivery::View;
    type Settings = ();
    type Config = Infallible;

    fn check(&self, (): &(), _: &mut Check<'_>) -> Option<Infallible> {
        None
    }

    async fn start(&self, _: Vec<(Account, Infallible)>, _: Host) -> Started {
        Ok(Box::new(Arc::clone(self.0.files.get_or_init(|| FileService::new(Arc::clone(&self.0.shared))))))
    }
}
