//! Clients: they ask whoever leads to record operations, one after the other, and write down what they are told.
//!
//! A client knows the nodes that run and nothing else. It never repeats an operation, so that each attempt has one end: committed, absent
//! (refused, or a later term began without it), or nothing that anybody could say.

use crate::judge::{Attempt, Told};
use crate::owner::{Fate, Owner, operation};
use crate::runtime::{Life, Rig};
use openraft_rt::{AsyncRuntime, Oneshot, OneshotSender};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tidegate_journal::rng::SplitMix64;
use tidegate_model::NodeId;
use tidegate_replica::{Group, Role};

/// What clients share: the way to the nodes, and the book of attempts.
#[derive(Default)]
pub struct Desk {
    nodes: Mutex<BTreeMap<NodeId, Door>>,
    book: Mutex<Vec<Attempt>>,
    next: AtomicU64,
    /// Set when clients are to end.
    pub closed: AtomicBool,
}

/// The way into a running process.
#[derive(Clone)]
pub struct Door {
    /// The process.
    pub life: Arc<Life>,
    /// Its replica.
    pub group: Group,
    /// Its machine.
    pub owner: Owner,
}

impl Desk {
    /// A process can be reached, or not any more.
    pub fn set(&self, node: NodeId, door: Option<Door>) {
        match door {
            Some(door) => self.nodes().insert(node, door),
            None => self.nodes().remove(&node),
        };
    }

    /// Everything that was attempted.
    #[must_use]
    pub fn attempts(&self) -> Vec<Attempt> {
        self.book().clone()
    }

    /// Operations acknowledged so far.
    #[must_use]
    pub fn acknowledged(&self) -> usize {
        self.book().iter().filter(|attempt| attempt.told == Told::Committed).count()
    }

    /// Everybody who would say now that nobody else can lead; whoever is paused too, for it may go on at any moment.
    #[must_use]
    pub fn leaseholders(&self) -> Vec<NodeId> {
        self.nodes().iter().filter(|(_, door)| door.group.has_lease()).map(|(node, _)| *node).collect()
    }

    /// A node that says that it leads; there may be several for a while.
    fn leader(&self, random: &mut SplitMix64) -> Option<Door> {
        let leading: Vec<Door> =
            self.nodes().values().filter(|door| door.life.runs() && door.group.status().role == Role::Leader).cloned().collect();
        let chosen = random.below(leading.len() as u64) as usize;
        leading.into_iter().nth(chosen)
    }

    fn nodes(&self) -> MutexGuard<'_, BTreeMap<NodeId, Door>> {
        self.nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn book(&self) -> MutexGuard<'_, Vec<Attempt>> {
        self.book.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn tell(&self, operations: &[u64], told: Told) {
        let now = Rig::nanos();
        let mut book = self.book();
        for operation in operations {
            // Operations are numbered from 1 in the order in which they were written down.
            if let Some(attempt) = book.get_mut(*operation as usize - 1) {
                debug_assert_eq!(attempt.operation, *operation);
                (attempt.told, attempt.ended) = (told, now);
            }
        }
    }
}

/// A client, until the desk is closed.
pub async fn client(desk: Arc<Desk>, seed: u64) {
    paced_client(desk, seed, Duration::ZERO).await;
}

/// A client that announces its next record within `spacing`, truly or not, so that the leader delays its commit index.
pub(crate) async fn paced_client(desk: Arc<Desk>, seed: u64, spacing: Duration) {
    let mut random = SplitMix64::new(seed);
    while !desk.closed.load(Ordering::Relaxed) {
        Rig::sleep(Duration::from_micros(500 + random.below(50_000))).await;
        let Some(door) = desk.leader(&mut random) else { continue };
        let count = 1 + random.below(4);
        let operations: Vec<u64> = (0..count).map(|_| desk.next.fetch_add(1, Ordering::Relaxed) + 1).collect();
        let began = Rig::nanos();
        let attempts =
            operations.iter().map(|operation| Attempt { operation: *operation, began, ended: began, told: Told::Nothing });
        desk.book().extend(attempts);
        let (sender, answer) = <<Rig as AsyncRuntime>::Oneshot as Oneshot>::channel();
        let (told, asked) = (Arc::clone(&desk), operations.clone());
        let tell = move |fate| {
            match fate {
                Fate::Committed => told.tell(&asked, Told::Committed),
                Fate::Never => told.tell(&asked, Told::Absent),
                Fate::Unknown => {}
            }
            // The client may have stopped waiting.
            let _heard = sender.send(());
        };
        let bytes = operations.iter().map(|number| operation(*number)).collect();
        door.group.set_spacing(spacing);
        match door.owner.propose(&door.group, bytes, tell) {
            // Most wait for the end; some go on at once, so that several are under way.
            Some(_) if random.chance(70) => drop(Rig::timeout(Duration::from_secs(1), answer).await),
            Some(_) => {}
            None => desk.tell(&operations, Told::Absent),
        }
    }
}
