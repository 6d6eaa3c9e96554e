//! [`Directory`]: this node's copy of where each tenant is, with the shards and nodes of its configuration. It asks nobody.
//!
//! A data node keeps the rows among its documents, so they are replicated in its shard and are in its backups. An edge keeps them in
//! memory.

use super::rows::{Entry, Owners, Row, State, owners_of, rivals_of};
use crate::config::{Layout, Membership, Node, PublicName, Shard};
use anyhow::{Context, bail, ensure};
use parking_lot::{Mutex, RwLock};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tidegate_feature::kinds;
use tidegate_model::{NodeId, ShardId, TenantId};
use tidegate_router::documents::{Document, DocumentError, Documents, document_name, of_kinds as documents_of_kinds};
use tidegate_router::replicated::{Name, Object, newest};
use tokio::sync::watch;

/// Rows belong to no tenant, because they outlive it.
const NODE: TenantId = TenantId(0);
/// The kind of document that a row is.
const ROW: u8 = kinds::DIRECTORY_ROW.number;

/// The shard whose data a directory holds. Shard 1 has no such document.
#[derive(Serialize, Deserialize)]
struct OwnShard(ShardId);

impl Document for OwnShard {
    const KIND: u8 = kinds::OWN_SHARD.number;
    const COUNT_MAX: usize = 1;
}

pub(crate) struct Directory {
    me: NodeId,
    own: Option<ShardId>,
    layout: RwLock<Arc<Layout>>,
    is_sharded: AtomicBool,
    store: Store,
    /// Read again when it is needed, so that copying many rows does not read them all many times.
    table: RwLock<Arc<Table>>,
    changes: watch::Sender<u64>,
}

enum Store {
    Documents(Arc<Documents>),
    Memory(Mutex<BTreeMap<Name, Object>>),
}

/// The rows, as of one count of changes.
#[derive(Default)]
pub(super) struct Table {
    changes: u64,
    pub(super) objects: Vec<Object>,
    pub(super) summary: u64,
    rows: BTreeMap<TenantId, Row>,
    owners: Owners,
}

pub(super) fn row_name(tenant: TenantId) -> Name {
    document_name(NODE, ROW, tenant.0.into())
}

impl Directory {
    /// The directory of a data node. It fails if `dir` holds another shard's data, or if a tenant's shard is not listed. Blocking.
    pub(crate) fn open(membership: &Membership, documents: &Arc<Documents>, dir: &Path) -> anyhow::Result<Arc<Self>> {
        let own = membership.shard.context("an edge has no data directory")?;
        let stored = documents.get::<OwnShard>(NODE, "").map(|stored| stored.0);
        match stored.or(dir.join("cluster").exists().then_some(ShardId::FIRST)) {
            Some(held) => ensure!(
                held == own,
                "{} holds the data of shard {held}, but this node is listed in shard {own}: write `shard = {held}`, or empty the directory",
                dir.display()
            ),
            None if own == ShardId::FIRST => {}
            None => drop(documents.update(NODE, "", |_| Ok::<_, DocumentError>(Some(OwnShard(own))))?),
        }
        let directory = Self::new(membership, Store::Documents(Arc::clone(documents)));
        let changes = directory.changes.clone();
        documents.watch(move |_, kind| {
            if kind == ROW {
                changes.send_modify(|count| *count += 1);
            }
        });
        directory.check_listed(&membership.layout)?;
        Ok(directory)
    }

    pub(super) fn in_memory(membership: &Membership) -> Arc<Self> {
        Self::new(membership, Store::Memory(Mutex::default()))
    }

    fn new(membership: &Membership, store: Store) -> Arc<Self> {
        Arc::new(Self {
            me: membership.me,
            own: membership.shard,
            layout: RwLock::new(Arc::new(membership.layout.clone())),
            is_sharded: AtomicBool::new(membership.layout.is_sharded()),
            store,
            table: RwLock::default(),
            changes: watch::Sender::new(1),
        })
    }

    /// This node.
    pub(crate) fn me(&self) -> NodeId {
        self.me
    }

    /// This node's shard; none on an edge.
    pub(crate) fn own(&self) -> Option<ShardId> {
        self.own
    }

    /// This node's region.
    pub(crate) fn region(&self) -> Option<String> {
        self.layout.read().node(self.me)?.region.clone()
    }

    /// Whether a second shard or an edge is listed. A reload can change that.
    pub(crate) fn is_sharded(&self) -> bool {
        self.is_sharded.load(Ordering::Acquire)
    }

    pub(crate) fn layout(&self) -> Arc<Layout> {
        Arc::clone(&self.layout.read())
    }

    /// All shards, by id.
    pub(crate) fn list(&self) -> Vec<Shard> {
        self.layout.read().shards.clone()
    }

    pub(crate) fn shard(&self, id: ShardId) -> Option<Shard> {
        self.layout.read().shard(id).cloned()
    }

    /// All listed nodes, edges too.
    pub(crate) fn nodes(&self) -> Vec<Node> {
        self.layout.read().nodes.clone()
    }

    pub(crate) fn node(&self, id: NodeId) -> Option<Node> {
        self.layout.read().node(id).cloned()
    }

    /// Where a tenant is: by its row, or else by the file, or else in shard 1.
    pub(crate) fn locate(&self, tenant: TenantId) -> Entry {
        let configured = || {
            let placed = self.layout.read().tenants.get(&tenant)?.clone();
            Some(Entry { shard: placed.shard, region: placed.region, ..Entry::default() })
        };
        self.find(tenant).or_else(configured).unwrap_or_default()
    }

    /// A tenant's entry, if it has a row.
    pub(crate) fn find(&self, tenant: TenantId) -> Option<Entry> {
        self.table().rows.get(&tenant).map(|row| row.entry.clone())
    }

    /// Whether a tenant belongs to this node's shard.
    pub(crate) fn is_local(&self, tenant: TenantId) -> bool {
        !self.is_sharded() || Some(self.locate(tenant).shard) == self.own
    }

    /// Whether this shard may change a tenant's documents. Once a move is committed, the target would miss the change.
    pub(crate) fn keeps_documents_of(&self, tenant: TenantId) -> bool {
        let is_paused = |entry: Entry| entry.is_committed && matches!(entry.state, State::Moving { .. });
        self.is_local(tenant) && !self.find(tenant).is_some_and(is_paused)
    }

    /// All rows by id, those of deleted tenants too.
    pub(crate) fn tenants(&self) -> Vec<(TenantId, Entry)> {
        self.table().rows.values().map(|row| (row.tenant, row.entry.clone())).collect()
    }

    /// The tenant that has a name. A row comes first, because the file cannot take a name from another shard's tenant.
    pub(crate) fn tenant_named(&self, name: &PublicName) -> Option<TenantId> {
        let (table, layout) = (self.table(), self.layout());
        owners_of(&table.owners, name).chain(owners_of(&layout.names, name)).find(|tenant| !table.is_deleted(*tenant))
    }

    /// The names in a tenant's row.
    pub(crate) fn names_of(&self, tenant: TenantId) -> BTreeSet<PublicName> {
        self.table().rows.get(&tenant).map(|row| row.names.clone()).unwrap_or_default()
    }

    /// Changes with every row, and with the configuration.
    pub(crate) fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    /// Another tenant that has this name or one that overlaps it.
    pub(crate) fn rival(&self, tenant: TenantId, name: &PublicName) -> Option<TenantId> {
        let (table, layout) = (self.table(), self.layout());
        let mut all = rivals_of(&table.owners, name).chain(rivals_of(&layout.names, name));
        all.find(|other| *other != tenant && !table.is_deleted(*other))
    }

    /// Fails if a configuration leaves out a shard that has tenants.
    fn check_listed(&self, layout: &Layout) -> anyhow::Result<()> {
        for (tenant, Entry { shard, state, leftover, .. }) in self.tenants() {
            let needed = match state {
                State::Active => vec![shard, leftover.map_or(shard, |(other, _)| other)],
                State::Moving { to, .. } => vec![shard, to],
                State::Deleted => Vec::new(),
            };
            if let Some(missing) = needed.into_iter().find(|shard| layout.shard(*shard).is_none()) {
                bail!(
                    "tenant {} is in shard {missing}, which is not listed: move or delete its tenants before you remove a shard",
                    tenant.0
                );
            }
        }
        Ok(())
    }

    /// Fails if a new configuration contradicts where the tenants are, or what they have.
    pub(crate) fn check_reload(&self, next: &Layout) -> anyhow::Result<()> {
        self.check_listed(next)?;
        let (now, table) = (self.layout(), self.table());
        for (tenant, placed) in next.tenants.iter().filter(|(tenant, placed)| now.tenants.get(tenant) != Some(placed)) {
            let Some(entry) = self.find(*tenant).filter(|entry| entry.state != State::Deleted) else { continue };
            let (id, shard) = (tenant.0, entry.shard);
            ensure!(
                placed.shard == shard,
                "tenant {id} is in shard {shard}: write `shard = {shard}`, or use `tidegate cluster move`"
            );
            if let Some(region) = entry.region.filter(|region| placed.region.as_ref().is_some_and(|new| new != region)) {
                bail!("tenant {id} is in the region \"{region}\", which cannot be changed");
            }
        }
        for (name, tenant) in next.names.iter().filter(|(name, _)| !now.names.contains_key(name)) {
            if let Some(other) = table.owners.get(name).filter(|other| *other != tenant) {
                bail!("tenant {}: the {} {} belongs to tenant {}", tenant.0, name.sort, name.value, other.0);
            }
        }
        Ok(())
    }

    pub(super) fn set_layout(&self, layout: &Layout) {
        *self.layout.write() = Arc::new(layout.clone());
        self.is_sharded.store(layout.is_sharded(), Ordering::Release);
        self.changes.send_modify(|count| *count += 1);
    }

    /// Keeps those of another node's rows that are newer. Blocking.
    pub(super) fn keep(&self, mut objects: Vec<Object>) -> io::Result<()> {
        objects.retain(|object| row_name(TenantId(object.name.of as u32)) == object.name);
        match &self.store {
            Store::Documents(documents) => documents.shelf().keep(&objects),
            Store::Memory(held) => {
                let mut held = held.lock();
                objects.retain(|new| held.get(&new.name).is_none_or(|old| old.version < new.version));
                let is_changed = !objects.is_empty();
                held.extend(newest(objects));
                drop(held);
                if is_changed {
                    self.changes.send_modify(|count| *count += 1);
                }
                Ok(())
            }
        }
    }

    pub(super) fn table(&self) -> Arc<Table> {
        let changes = *self.changes.borrow();
        let known = Arc::clone(&self.table.read());
        if known.changes >= changes {
            return known;
        }
        let mut table = self.table.write();
        if table.changes < changes {
            let objects = match &self.store {
                Store::Documents(documents) => documents_of_kinds(documents, &[ROW]),
                Store::Memory(held) => held.lock().values().cloned().collect(),
            };
            *table = Arc::new(Table::of(objects, changes));
        }
        Arc::clone(&table)
    }
}

/// The shard of a stopped node.
pub(crate) fn stored_shard(documents: &Documents) -> ShardId {
    documents.get::<OwnShard>(NODE, "").map_or(ShardId::FIRST, |stored| stored.0)
}

/// The tenants that a stopped node's rows place in other shards. One that is moving may be arriving here.
pub(crate) fn tenants_elsewhere(documents: &Documents) -> BTreeSet<TenantId> {
    let own = stored_shard(documents);
    let rows = Table::of(documents_of_kinds(documents, &[ROW]), 0).rows.into_values();
    rows.filter(|row| row.entry.shard != own && !matches!(row.entry.state, State::Moving { .. })).map(|row| row.tenant).collect()
}

impl Table {
    fn of(objects: Vec<Object>, changes: u64) -> Self {
        let rows = objects.iter().filter_map(|object| serde_json::from_slice::<Row>(&object.body).ok());
        let rows: BTreeMap<_, _> = rows.map(|row| (row.tenant, row)).collect();
        let owners = rows.values().flat_map(|row| row.names.iter().map(|name| (name.clone(), row.tenant))).collect();
        Self { changes, summary: super::sets::summary(&super::sets::digests(&objects)), objects, rows, owners }
    }

    fn is_deleted(&self, tenant: TenantId) -> bool {
        self.rows.get(&tenant).is_some_and(|row| row.entry.state == State::Deleted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_and_the_shards_mark_keep_their_stored_form() {
        assert_eq!(row_name(TenantId(7)), Name { tenant: TenantId(0), of: 70 << 120 | 7 });
        assert_eq!((OwnShard::KIND, serde_json::to_string(&OwnShard(ShardId(2))).expect("JSON").as_str()), (71, "2"));
    }
}
