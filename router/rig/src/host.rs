//! One simulated machine: a disk that outlives its processes, and the process that runs on it now, if any.

use crate::bugs::{Bug, Liar};
use crate::net::Net;
use crate::owner::{Owner, until};
use crate::runtime::{Life, Rig};
use crate::trace::Trace;
use openraft_rt::AsyncRuntime;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tidegate_journal::disk::{Disk, DiskFile};
use tidegate_journal::rng::SplitMix64;
use tidegate_journal::{FaultyDisk, Options};
use tidegate_model::{CellId, NodeId};
use tidegate_replica::{Config, Group, Limits, Node, Otherwise, Retain, Role};

/// The cell that the rig replicates.
pub const CELL: CellId = CellId(1);

/// See the module head.
pub struct Host {
    /// Its number.
    pub id: NodeId,
    /// Its disk.
    pub disk: FaultyDisk,
    /// The process that runs, or ran last.
    pub life: Arc<Life>,
    /// What is there while one runs.
    pub up: Option<Up>,
    /// Whether its disk ever refused something: then its replica may end by itself.
    pub had_bad_disk: bool,
    /// How long a sync takes, in microseconds.
    pub sync_us: Arc<AtomicU64>,
    net: Net,
    trace: Trace,
    bug: Option<Bug>,
    random: SplitMix64,
    /// Whether it was ever a member: then an empty disk waits to be added again.
    founds: bool,
    /// The error of its clock's rate, in millionths, if that is worse than a quartz's.
    drift_ppm: Option<i64>,
}

/// A running process.
pub struct Up {
    /// Its replica.
    pub group: Group,
    /// Its machine.
    pub owner: Owner,
}

/// Records from one snapshot of an owner's to the next.
const SNAPSHOT_EVERY: u64 = 40;

impl Host {
    /// A machine with an empty disk. `founds`: it makes the group when there is none.
    #[must_use]
    pub fn new(id: NodeId, net: Net, trace: Trace, bug: Option<Bug>, seed: u64, founds: bool) -> Self {
        let mut random = SplitMix64::new(seed);
        let disk = FaultyDisk::new(random.next_u64());
        Self {
            id,
            disk,
            life: Life::new(0),
            up: None,
            had_bad_disk: false,
            sync_us: Arc::new(AtomicU64::new(100)),
            net,
            trace,
            bug,
            random,
            founds,
            drift_ppm: None,
        }
    }

    /// Gives the processes that start from now on a clock whose rate is wrong by so many millionths.
    pub(crate) fn set_drift(&mut self, drift_ppm: i64) {
        self.drift_ppm = Some(drift_ppm);
    }

    /// Starts a process on the disk as it is; says why not when it does not start.
    ///
    /// # Errors
    /// What the node said.
    pub async fn start(&mut self) -> Result<(), String> {
        // Quartz: within a hundred millionths.
        self.life = Life::new(self.drift_ppm.unwrap_or(self.random.below(200) as i64 - 100));
        let mut config = Config::new(self.id, self.random.next_u64());
        config.journal = Options { segment_bytes: 64 << 10, max_payload_bytes: 4 << 10, spares: 1, ..config.journal };
        // Nodes may differ in their limits: here in the length of a snapshot's pieces.
        let piece_bytes = (1 << 10) + 100 * self.id.0 as usize;
        config.limits = Limits { recent_bytes: 8 << 10, message_bytes: 4 << 10, piece_bytes, ..Limits::default() };
        config.retain = Retain::Bytes(64 << 10);
        let disk = Liar { disk: self.disk.clone(), bug: self.bug };
        let sync_us = Arc::clone(&self.sync_us);
        let sync = move |bytes: usize| Duration::from_micros(sync_us.load(Ordering::Relaxed) + bytes as u64 / 1_000);
        let wire = self.net.port(self.id);
        let opened = self.life.enter(|| Node::open_simulated::<Rig, _>(disk.clone(), wire, config, sync));
        let (node, opened) = opened.map_err(|error| format!("{error:?}"))?;
        for damage in &opened.damage {
            self.trace.say(self.id, || format!("forgot something: {}", damage.what));
        }
        let claims = self.bug == Some(Bug::PurgesPastSnapshot);
        let owner = Owner::open(disk, self.id, self.trace.clone(), SNAPSHOT_EVERY, claims).map_err(|error| error.to_string())?;
        let otherwise = if self.founds { Otherwise::Found } else { Otherwise::Wait };
        let snapshots = Arc::new(owner.clone());
        let starting = node.start(CELL, otherwise, snapshots);
        let group = self.life.enter(|| Rig::spawn(starting)).await.map_err(|error| error.to_string())?;
        let group = group.map_err(|error| error.to_string())?;
        // Founded once: an emptied disk must not found another group.
        self.founds = false;
        self.life.enter(|| Rig::spawn(owner.clone().follow(group.clone())));
        self.net.join(self.id, Arc::clone(&self.life), Arc::new(node));
        self.trace.say(self.id, || format!("starts with {} records", opened.records));
        self.up = Some(Up { group, owner });
        Ok(())
    }

    /// The process ends in the middle of whatever it does; what it had written stays in the system's cache.
    pub fn kill(&mut self) {
        self.life.kill();
        self.net.leave(self.id);
        if let Some(up) = self.up.take() {
            up.owner.doubt();
        }
    }

    /// The machine loses its power: what was not synced may be lost, torn or kept.
    pub fn power_cut(&mut self) {
        self.kill();
        self.disk.power_cut(self.random.next_u64());
    }

    /// The disk is another one, and empty.
    pub fn replace_disk(&mut self) {
        self.kill();
        self.disk = FaultyDisk::new(self.random.next_u64());
    }

    /// Flips one bit of the log's or a snapshot's used part while no process runs. False when there is nothing yet.
    pub fn flip(&mut self) -> bool {
        let names = self.disk.list().unwrap_or_default();
        let names: Vec<String> = names.into_iter().filter(|name| name.starts_with("wal-") || name.starts_with("snap-")).collect();
        if names.is_empty() {
            return false;
        }
        let name = names[self.random.below(names.len() as u64) as usize].clone();
        self.flip_in(&name, |used| 0..used)
    }

    /// Flips one bit of the newest records but for the last: those might as well have been torn off, these cannot.
    pub fn flip_of_late(&mut self) -> bool {
        let names = self.disk.list().unwrap_or_default();
        let newest = names.into_iter().filter(|name| name.starts_with("wal-")).max();
        newest.is_some_and(|name| self.flip_in(&name, |used| used.saturating_sub(10_000)..used.saturating_sub(2_000)))
    }

    fn flip_in(&mut self, name: &str, within: impl FnOnce(u64) -> Range<u64>) -> bool {
        let Ok(file) = self.disk.open(name) else { return false };
        let mut bytes = vec![0; file.len().unwrap_or(0) as usize];
        let read = file.read_full_at(&mut bytes, 0).unwrap_or(0);
        let used = bytes[..read].iter().rposition(|byte| *byte != 0).map_or(0, |last| last as u64 + 1);
        let within = within(used);
        if within.is_empty() {
            return false;
        }
        let at = within.start + self.random.below(within.end - within.start);
        self.trace.say(self.id, || format!("a bit of {name} flips at {at}"));
        self.disk.flip_bit(name, at, self.random.below(8) as u8)
    }

    /// Whether a process runs here and is not paused.
    #[must_use]
    pub fn runs(&self) -> bool {
        self.up.is_some() && self.life.runs()
    }

    /// Whether it runs, votes, and misses nothing.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        let votes = |up: &Up| {
            let status = up.group.status();
            matches!(status.role, Role::Leader | Role::Follower) && status.repair.is_none()
        };
        self.runs() && self.up.as_ref().is_some_and(votes)
    }

    /// Whether it leads, as far as it knows.
    #[must_use]
    pub fn leads(&self) -> bool {
        self.runs() && self.up.as_ref().is_some_and(|up| up.group.status().role == Role::Leader)
    }

    /// Waits until the replica here holds what another one does.
    pub async fn caught_up(&self, with: &Owner, limit: Duration) -> bool {
        let Some(up) = &self.up else { return false };
        until(limit, || up.owner.at() == with.at()).await
    }
}
