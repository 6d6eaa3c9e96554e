//! Rehearses a restore: starts the restored copy cut off from everything, and reads what it has.
//!
//! Only the cells run. There is no listener, channel, webhook, job or history, and a cluster node's transport reaches nobody.

use super::security;
use crate::config::Checked;
use crate::{cluster, data_dir};
use anyhow::Context;
use futures_util::future::BoxFuture;
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use tidegate_journal::RealDisk;
use tidegate_model::port::{ERASED, PortError};
use tidegate_model::wire::{Request, Service, ServiceId, Wire, WireError};
use tidegate_model::{Millis, NodeId, TenantId};
use tidegate_replica::Stopped;
use tidegate_router::actors::LiveConfig;
use tidegate_router::cell::{CellConfig, Retain, Sealer, logged_conversations};
use tidegate_router::cluster::{ClusterConfig, Transport};
use tidegate_router::keys::Keys;
use tidegate_router::node::{Cells, NodeConfig, NodeHandle};

/// What a restored copy has of one tenant, as far back as its log goes.
#[derive(Debug, Default, Serialize)]
pub struct Rehearsed {
    /// The tenant's id.
    pub tenant: u32,
    /// Its agents.
    pub agents: usize,
    /// Its conversations.
    pub conversations: u64,
    /// Messages that were decrypted.
    pub readable: u64,
    /// Messages whose key was destroyed.
    pub erased: u64,
    /// Messages whose key is missing or damaged.
    pub unreadable: u64,
}

struct Nowhere;

impl Wire for Nowhere {
    fn request(&self, _: NodeId, _: Request, _: Millis) -> BoxFuture<'static, Result<Vec<u8>, WireError>> {
        Box::pin(std::future::ready(Err(WireError::Unreachable)))
    }
}

impl Transport for Nowhere {
    fn serve(&self, _: ServiceId, _: Arc<dyn Service>) {}
}

/// Starts the copy in `dir`, which is of no other use afterwards. That of a cluster node needs a configuration, for the secret.
pub fn rehearse<'a>(dir: &'a Path, checked: Option<&'a Checked>) -> BoxFuture<'a, anyhow::Result<Vec<Rehearsed>>> {
    Box::pin(async move {
        let is_member = dir.join("cluster").is_dir();
        let secret = if is_member {
            let membership = checked.and_then(|checked| checked.cluster.as_ref());
            cluster::data_key::read(
                dir,
                membership.context("this is a cluster node's backup: give a node's configuration with --config")?,
            )?
        } else {
            data_dir::secret::open(dir)?
        };
        security(dir, &secret)?;
        crate::records::open(dir, !is_member)?;
        let homes: Vec<_> = data_dir::all(dir).into_iter().map(|cell| data_dir::of(dir, cell)).collect();
        let keys: Vec<Keys> =
            homes.iter().filter_map(|home| data_dir::keys::beside(home).transpose()).collect::<anyhow::Result<_>>()?;
        let cells = start(&homes, is_member).await.context("the node did not start")?;
        let mut found = BTreeMap::new();
        for node in cells.all() {
            for tenant in node.cell().tenants() {
                let agents = node.cell().query(tenant, |machine| machine.seats().len()).await?;
                found.insert(tenant, Rehearsed { tenant: tenant.0, agents, ..Rehearsed::default() });
            }
        }
        cells.all().iter().try_for_each(|node| read_messages(node, &keys, &mut found))?;
        cells.drain().await.context("the node could not drain")?;
        Ok(found.into_values().collect())
    })
}

/// Without keys, so that transcripts give messages as they are stored.
async fn start(homes: &[std::path::PathBuf], is_member: bool) -> anyhow::Result<Cells> {
    let cell = || CellConfig { retain: Retain::All, ..CellConfig::default() };
    let node = || NodeConfig {
        live: LiveConfig { withhold: Some(Arc::new(|_| true)), ..LiveConfig::default() },
        ..NodeConfig::new("rehearsal".to_owned(), cell(), Vec::new())
    };
    if !is_member {
        return Ok(tidegate_listener::start_cell(node(), RealDisk::open(&homes[0])?).await?.into());
    }
    let me = Stopped::open(RealDisk::beside(homes[0].join("cluster"))?)?.context("this is not the log of a cluster node")?.node();
    let cells = homes.iter().map(|home| Ok((node(), RealDisk::open(&cluster::log_directory(home, true)?)?)));
    let config = ClusterConfig::new(vec![me], me, cluster::entropy()?, &cell());
    let cells = tidegate_listener::join_cells(cells.collect::<anyhow::Result<_>>()?, config, Arc::new(Nowhere)).await?;
    // A replica leads once it has applied its whole log.
    for node in cells.all() {
        while !node.cell().leads() {
            let status = node.cell().status();
            if let Some(why) = status.log_failure.or(status.broken).or(status.void) {
                anyhow::bail!(why);
            }
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    }
    Ok(cells)
}

/// Those of tenants that have left the shard, or were deleted, do not count.
fn read_messages(node: &NodeHandle, keys: &[Keys], found: &mut BTreeMap<TenantId, Rehearsed>) -> anyhow::Result<()> {
    for (tenant, conversation) in logged_conversations(node.cell()) {
        let Some(found) = found.get_mut(&tenant) else { continue };
        found.conversations += 1;
        let items = match node.cell().transcript(tenant, conversation, 0, usize::MAX) {
            // The node had joined with a snapshot, and has these messages only in its history.
            Err(PortError::AskAgain { .. }) => continue,
            items => items.context("the log cannot be read")?,
        };
        for item in items.iter().filter(|item| !item.body.is_empty()) {
            let mut opened = keys.iter().map(|keys| Sealer::open(keys, tenant, &item.item, Arc::clone(&item.body)));
            match opened.find(|body| !body.is_empty()) {
                Some(body) if *body == *ERASED => found.erased += 1,
                Some(_) => found.readable += 1,
                None => found.unreadable += 1,
            }
        }
    }
    Ok(())
}
