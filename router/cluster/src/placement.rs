//! Which tenant is at home in which cell: said by the configuration, written once on a majority, and never another one afterwards.
//!
//! A tenant that a node took for another cell's would be created there anew, beside all its conversations. So a node that starts with a
//! place that it has not recorded asks a majority, and then has a majority record it; any two majorities meet, and whoever is contradicted does
//! not start. A start with nothing new asks nobody. It refuses to know what a tenant has, and where it has moved since (`routing_table`).

use super::messages::{read, write};
use super::{AGAIN, TELL_EVERY, Transport};
use futures_util::future::join_all;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use tidegate_model::wire::{Refused, Request, ServiceId};
use tidegate_model::{CellId, Millis, NodeId, TenantId};
use tidegate_store::files::{PRIVATE, locate};
use tidegate_store::notes;
use tokio::time::{Instant, sleep};

/// Cells of a cluster at most: each has four threads on every node.
pub const CELLS_MAX: u32 = 64;
/// How long an answer may take.
const PATIENCE: Millis = Millis(1_000);

/// So many cells, and the cell of each tenant.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placement {
    cells: u32,
    tenants: BTreeMap<u32, u32>,
}

/// Why a node may not start with its tenants where they are.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PlacementError {
    /// None, or too many.
    #[error("{found} cells; expected 1 to {CELLS_MAX}")]
    Count {
        /// How many were asked for.
        found: usize,
    },
    /// A tenant lives elsewhere.
    #[error("tenant {} is in cell {} according to {by}, but is configured for cell {}: write `cell = {}`; use `tidegate cluster \
         move` to move it", tenant.0, lives.0, wanted.0, lives.0)]
    Tenant {
        /// Which.
        tenant: TenantId,
        /// Where it lives.
        lives: CellId,
        /// Where it was to.
        wanted: CellId,
        /// Who says so.
        by: String,
    },
    /// Cells would be left behind.
    #[error("this node had {had} cells and is configured for {wanted}: cells cannot be removed, write `cells = {had}`")]
    Fewer {
        /// So many there are.
        had: u32,
        /// So many were asked for.
        wanted: u32,
    },
    /// Another node runs with another number.
    #[error(
        "node {node} runs with {theirs} cell(s) and this one is configured for {ours}: write the same `cells` everywhere; to \
         add cells, stop all nodes and start them again"
    )]
    Others {
        /// Which.
        node: NodeId,
        /// Its number.
        theirs: u32,
        /// This node's.
        ours: u32,
    },
    /// The record.
    #[error("the tenant placement record cannot be used")]
    Disk(#[from] io::Error),
}

impl Placement {
    /// From the tenants of each cell.
    pub fn of(cells: &[Vec<TenantId>]) -> Result<Self, PlacementError> {
        let count = u32::try_from(cells.len()).ok().filter(|count| (1..=CELLS_MAX).contains(count));
        let mut all = Self { cells: count.ok_or(PlacementError::Count { found: cells.len() })?, tenants: BTreeMap::new() };
        for (cell, tenants) in (1..).zip(cells) {
            let more = Self { cells: all.cells, tenants: tenants.iter().map(|tenant| (tenant.0, cell)).collect() };
            all.allows(&more, "the same configuration")?;
            all.tenants.extend(more.tenants);
        }
        Ok(all)
    }

    /// Each tenant's configured cell.
    pub fn homes(&self) -> impl Iterator<Item = (TenantId, CellId)> {
        self.tenants.iter().map(|(tenant, cell)| (TenantId(*tenant), CellId(*cell)))
    }

    /// Whether no tenant of `wanted` lives elsewhere by this.
    fn allows(&self, wanted: &Self, by: &str) -> Result<(), PlacementError> {
        let differs =
            |(tenant, wanted): (&u32, &u32)| Some((*tenant, *self.tenants.get(tenant).filter(|lives| *lives != wanted)?, *wanted));
        wanted.tenants.iter().find_map(differs).map_or(Ok(()), |(tenant, lives, wanted)| {
            Err(PlacementError::Tenant {
                tenant: TenantId(tenant),
                lives: CellId(lives),
                wanted: CellId(wanted),
                by: by.to_owned(),
            })
        })
    }

    fn has(&self, other: &Self) -> bool {
        self.cells == other.cells && other.tenants.iter().all(|(tenant, cell)| self.tenants.get(tenant) == Some(cell))
    }
}

/// What is asked; the answer is the other one's placement.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Asked {
    Placement,
    /// Record this, unless you know better.
    Place(Placement),
}

/// What a node has recorded.
pub(super) struct Register {
    /// Without one nothing is recorded and nobody is asked.
    file: Option<PathBuf>,
    /// So many cells it runs with.
    cells: u32,
    recorded: Mutex<Placement>,
}

impl Register {
    /// Reads the record, and holds what is wanted against it.
    pub fn open(file: Option<PathBuf>, wanted: &Placement) -> Result<Self, PlacementError> {
        let recorded = match file
            .as_deref()
            .map(|file| locate(file, PRIVATE).and_then(|(dir, name)| notes::read(&dir, name)))
            .transpose()?
            .flatten()
        {
            Some(bytes) => serde_json::from_slice(&bytes).map_err(io::Error::from)?,
            None => Placement::default(),
        };
        if recorded.cells > wanted.cells {
            return Err(PlacementError::Fewer { had: recorded.cells, wanted: wanted.cells });
        }
        recorded.allows(wanted, "this node")?;
        Ok(Self { file, cells: wanted.cells, recorded: Mutex::new(recorded) })
    }

    /// Returns once a majority, this node among them, has recorded what is wanted.
    pub async fn agree(
        self: &Arc<Self>,
        wanted: &Placement,
        transport: &dyn Transport,
        me: NodeId,
        nodes: &[NodeId],
    ) -> Result<(), PlacementError> {
        if self.file.is_none() || self.recorded.lock().has(wanted) {
            return Ok(());
        }
        // Asked first: a mistake that one of them knows of is recorded by none.
        for asked in [Asked::Placement, Asked::Place(wanted.clone())] {
            ask_majority(&asked, wanted, transport, me, nodes).await?;
        }
        let (register, own) = (Arc::clone(self), wanted.clone());
        let recorded = tokio::task::spawn_blocking(move || register.record(&own)).await.map_err(io::Error::other)??;
        recorded.allows(wanted, "this node")
    }

    /// Records all of it or nothing, and gives what is recorded then. Blocks for the disk.
    fn record(&self, more: &Placement) -> io::Result<Placement> {
        let mut recorded = self.recorded.lock();
        if more.cells == self.cells && !recorded.has(more) && recorded.allows(more, "").is_ok() {
            let both = Placement {
                cells: self.cells,
                tenants: recorded.tenants.iter().chain(&more.tenants).map(|(t, c)| (*t, *c)).collect(),
            };
            self.file
                .as_deref()
                .map_or(Ok(()), |file| locate(file, PRIVATE).and_then(|(dir, name)| notes::write(&dir, name, &write(&both))))?;
            *recorded = both;
        }
        Ok(recorded.clone())
    }

    /// What another node is answered.
    pub async fn answer(self: Arc<Self>, body: Vec<u8>) -> Result<Vec<u8>, Refused> {
        let (asked, cells) = (read(&body)?, self.cells);
        let known = tokio::task::spawn_blocking(move || match asked {
            Asked::Placement => Ok(self.recorded.lock().clone()),
            Asked::Place(more) => self.record(&more),
        });
        match known.await.map_err(|_| Refused::Closing)? {
            Ok(known) => Ok(write(&Placement { cells, ..known })),
            Err(error) => {
                tracing::error!(%error, "tenant placement cannot be recorded on this node");
                Err(Refused::Busy)
            }
        }
    }
}

/// Compares the tenants of each cell with the record in `file`, as a start does. True if the start need ask no other node.
///
/// # Errors
/// Why the node would not start.
pub fn check_placement(file: PathBuf, cells: &[Vec<TenantId>]) -> Result<bool, PlacementError> {
    let wanted = Placement::of(cells)?;
    Ok(Register::open(file.try_exists()?.then_some(file), &wanted)?.recorded.into_inner().has(&wanted))
}

async fn ask_majority(
    asked: &Asked,
    wanted: &Placement,
    transport: &dyn Transport,
    me: NodeId,
    nodes: &[NodeId],
) -> Result<(), PlacementError> {
    let mut silent: BTreeSet<NodeId> = nodes.iter().copied().filter(|node| *node != me).collect();
    let mut told = Instant::now();
    loop {
        let ask = |node: &NodeId| {
            let (node, request) = (*node, Request { service: ServiceId::Control, cell: CellId::NONE, body: write(asked) });
            async move { (node, transport.request(node, request, PATIENCE).await) }
        };
        for (node, answer) in join_all(silent.iter().map(ask)).await {
            let Ok(Ok(theirs)) = answer.map(|answer| read::<Placement>(&answer)) else { continue };
            if theirs.cells != wanted.cells {
                return Err(PlacementError::Others { node, theirs: theirs.cells, ours: wanted.cells });
            }
            theirs.allows(wanted, &format!("node {node}"))?;
            silent.remove(&node);
        }
        if 2 * silent.len() < nodes.len() {
            return Ok(());
        }
        if told.elapsed() > TELL_EVERY {
            told = Instant::now();
            tracing::warn!(?silent, "waiting for a majority of the nodes: this node is new, or has new tenants");
        }
        sleep(AGAIN).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn placed(cells: &[&[u32]]) -> Result<Placement, PlacementError> {
        Placement::of(&cells.iter().map(|tenants| tenants.iter().copied().map(TenantId).collect()).collect::<Vec<_>>())
    }

    #[test]
    fn cells_are_counted_at_their_limit_and_above_and_a_tenant_has_one() {
        let count = |cells: u32| Placement::of(&vec![Vec::new(); cells as usize]);
        assert!(count(1).is_ok() && count(CELLS_MAX).is_ok());
        for cells in [0, CELLS_MAX + 1, CELLS_MAX * 10] {
            assert!(matches!(count(cells), Err(PlacementError::Count { .. })), "{cells}");
        }
        assert!(matches!(placed(&[&[1, 2], &[2]]), Err(PlacementError::Tenant { tenant: TenantId(2), .. })));
    }

    #[test]
    fn a_place_is_recorded_once_and_outlives_its_tenants_absence() {
        let dir = tempfile::tempdir().expect("a directory");
        let open = |cells: &[&[u32]]| Register::open(Some(dir.path().join("placement")), &placed(cells)?);
        let register = open(&[&[1], &[2]]).expect("new");
        let record = |cells: &[&[u32]]| register.record(&placed(cells).expect("sound")).expect("written");
        let both = record(&[&[1], &[2]]);
        assert_eq!(record(&[&[2, 3], &[]]), both, "nothing of what contradicts it");
        assert_eq!(record(&[&[3], &[], &[]]), both, "nothing of another number of cells");
        assert_eq!(record(&[&[3], &[]]), placed(&[&[1, 3], &[2]]).expect("sound"));

        assert!(open(&[&[1], &[], &[4]]).is_ok(), "more cells, and a tenant that is left out for now");
        let moved = open(&[&[1, 2], &[]]).err().expect("refused").to_string();
        assert_eq!(
            moved,
            "tenant 2 is in cell 2 according to this node, but is configured for cell 1: write `cell = 2`; \
             use `tidegate cluster move` to move it"
        );
        assert!(matches!(open(&[&[1]]), Err(PlacementError::Fewer { had: 2, wanted: 1 })));
        std::fs::write(dir.path().join("placement"), [7; 64]).expect("damaged");
        assert!(matches!(open(&[&[1], &[2]]), Err(PlacementError::Disk(_))));
    }

    proptest! {
        #[test]
        fn whatever_comes_is_read_or_refused(bytes in proptest::collection::vec(any::<u8>(), 0..100), cut in 0_usize..100) {
            let _ = (read::<Asked>(&bytes), read::<Placement>(&bytes));
            let whole = write(&Asked::Place(placed(&[&[1], &[u32::MAX]]).expect("sound")));
            prop_assert_eq!(read::<Asked>(&whole[..cut.min(whole.len())]).is_ok(), cut >= whole.len());
        }
    }
}
