//! The desk channel, by which agents work, and the keys of `[desk]`.

use super::sockets::Sockets;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::{Channel, Check, Host, Started};
use tidegate_channels::desk::DeskService;
use tidegate_channels::provider::Account;
use tidegate_channels::{Config, DeskLimits};
use tidegate_model::policy::Delivery;

/// Agents' desks. It serves every tenant, and has no accounts.
pub(super) struct Desk(pub(super) Arc<Sockets>);

impl Channel for Desk {
    const SECTION: &'static str = "desk";
    const DELIVERY: Delivery = Delivery::View;
    type Settings = ();
    type Config = Infallible;

    fn check(&self, (): &(), _: &mut Check<'_>) -> Option<Infallible> {
        None
    }

    async fn start(&self, _: Vec<(Account, Infallible)>, _: Host) -> Started {
        Ok(Box::new(Arc::clone(self.0.desk.get_or_init(|| DeskService::new(Arc::clone(&self.0.shared))))))
    }
}

/// Limits of agents' desks, for each node.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct DeskSettings {
    /// Frames per second of one desk.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub frames_per_second: u32,
    /// Frames that may come at once.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub frames_burst: u32,
    /// How long a disconnected agent keeps their contacts, in seconds: 1 to 3600.
    #[schemars(range(min = 1, max = 3_600))]
    pub lease_s: u32,
    /// Most desks at once.
    #[schemars(range(min = 1, max = 100_000))]
    pub connections: u32,
    /// Origins of your own pages that may open a desk's WebSocket, as `https://HOST:PORT`. The bundled desk needs none.
    pub origins: Vec<String>,
}

impl Default for DeskSettings {
    fn default() -> Self {
        let DeskLimits { frames_per_second, frames_burst, lease, connections, .. } = DeskLimits::default();
        let (lease_s, connections) = (lease.as_secs() as u32, connections as u32);
        Self { frames_per_second, frames_burst, lease_s, connections, origins: Vec::new() }
    }
}

impl DeskSettings {
    /// Sets the limits of desks.
    pub fn apply(&self, config: &mut Config) {
        let desk = &mut config.desk;
        (desk.frames_per_second, desk.frames_burst) = (self.frames_per_second, self.frames_burst);
        desk.lease = Duration::from_secs(self.lease_s.into());
        desk.connections = self.connections as usize;
        desk.seats = desk.seats.max(desk.connections);
        config.desk_origins.clone_from(&self.origins);
    }
}
