//! Several replicas of one cell over a log that the test holds, and people who do not know which of them leads.
//!
//! Each replica is the real cell with a disk of its own. Its sink keeps what it was told, in order, and in which role; an input is
//! asked again under the same id until it is answered, as a gateway does. [`Floor::judge`] is what every story ends with: all
//! replicas stand where a replay of the log stands, and each has told everything once.

use super::truth::Truth;
use crate::cell::support::{self, Hand};
use std::sync::{Arc, Mutex};
use tidegate_harness::audit::{Rig, RigConfig};
use tidegate_journal::FaultyDisk;
use tidegate_model::input::Input;
use tidegate_model::limits::Limits;
use tidegate_model::output::{Outcome, Output};
use tidegate_model::port::PortError;
use tidegate_model::{TenantId, codec};
use tidegate_router::cell::{Cell, CellConfig, CellHandle, CellSink, Submitted, TenantSeed};

pub const TENANTS: [TenantId; 2] = [TenantId(1), TenantId(2)];

/// What a replica's sink was told.
#[derive(Default)]
pub struct Told {
    /// Everything that the cell said, as a leader or not.
    pub all: Vec<(TenantId, Output)>,
    /// For each of them whether it came as the leader's.
    pub led: Vec<bool>,
    /// Open effects that came with the lead: tenant, row.
    pub inherited: Vec<(TenantId, u64)>,
    pub yielded: u64,
}

#[derive(Clone, Default)]
pub struct Ear(pub Arc<Mutex<Told>>);

impl Ear {
    fn hear(&self, tenant: TenantId, outputs: &[Output], led: bool) {
        let mut told = self.0.lock().unwrap();
        told.all.extend(outputs.iter().map(|output| (tenant, output.clone())));
        told.led.extend(outputs.iter().map(|_| led));
    }
}

impl CellSink for Ear {
    fn outputs(&mut self, tenant: TenantId, outputs: &[Output]) {
        self.hear(tenant, outputs, true);
    }

    fn shown(&mut self, tenant: TenantId, outputs: &[Output]) {
        self.hear(tenant, outputs, false);
    }

    fn inherited(&mut self, tenant: TenantId, effects: &[Output]) {
        let rows = effects.iter().filter_map(|output| match output {
            Output::EffectOpened { id, .. } => Some((tenant, id.0)),
            _ => None,
        });
        self.0.lock().unwrap().inherited.extend(rows);
    }

    fn yielded(&mut self) {
        self.0.lock().unwrap().yielded += 1;
    }
}

pub struct Replica {
    pub cell: CellHandle,
    pub ear: Ear,
    pub disk: FaultyDisk,
}

pub struct Floor {
    pub truth: Truth,
    pub replicas: Vec<Replica>,
    pub hand: Arc<Hand>,
    pub rigs: Vec<Rig>,
    observed: usize,
    /// Answers that were given: the encoded input, the outcome.
    pub answered: Vec<(Vec<u8>, Outcome)>,
    pub asked_again: u64,
}

impl Floor {
    pub fn new(count: usize, seed: u64) -> Self {
        let hand = Arc::new(Hand::default());
        let disks: Vec<FaultyDisk> = (0..count).map(|i| FaultyDisk::new(seed * 31 + i as u64)).collect();
        let truth = Truth::new(&disks);
        let rigs = TENANTS.iter().map(|tenant| Rig::new(RigConfig { tenant: *tenant, ..RigConfig::small(seed) })).collect();
        let mut floor = Self { truth, replicas: Vec::new(), hand, rigs, observed: 0, answered: Vec::new(), asked_again: 0 };
        for (i, disk) in disks.into_iter().enumerate() {
            let replica = floor.start(i, disk);
            floor.replicas.push(replica);
        }
        floor
    }

    pub fn start(&self, i: usize, disk: FaultyDisk) -> Replica {
        let config = CellConfig {
            tenants: TENANTS.iter().map(|id| TenantSeed { id: *id, limits: Limits::SMALL }).collect(),
            hash_every: 64,
            snapshot_entries: 1 << 30,
            keep_decisions: false,
            ..support::config(&self.hand)
        };
        let (ear, truth) = (Ear::default(), self.truth.clone());
        let sink = Box::new(ear.clone());
        let started =
            Cell::start_replica(config, Truth::node(i), disk.clone(), sink, truth.files(i), |after| Ok(truth.seat(i, after)));
        Replica { cell: started.unwrap().0, ear, disk }
    }

    /// Stops a replica and starts it again: on its disk, or on an empty one.
    pub fn restart(&mut self, i: usize, empty: bool) {
        let old = self.replicas.remove(i);
        old.cell.drain().unwrap();
        let disk = if empty { FaultyDisk::new(77) } else { old.disk };
        self.truth.replace(i, &disk);
        let replica = self.start(i, disk);
        self.replicas.insert(i, replica);
    }

    /// Gives the lead to a replica and waits until it takes inputs.
    pub fn lead(&self, i: usize) {
        self.truth.elect(i, usize::MAX);
        self.await_lead(i);
    }

    pub fn await_lead(&self, i: usize) {
        while self.replicas[i].cell.intake() != tidegate_router::cell::Intake::Open {
            std::thread::yield_now();
        }
    }

    /// Brings both tenants up.
    pub fn bootstrap(&mut self) {
        let entries: Vec<Vec<u8>> = self.rigs.iter().flat_map(Rig::bootstrap).collect();
        for entry in entries {
            self.ask(&entry);
        }
    }

    /// Submits to whoever leads, without waiting.
    pub fn submit(&self, entry: &[u8]) -> Submitted {
        let decoded = codec::decode(entry).unwrap();
        self.replicas[self.truth.leader()].cell.submit(decoded.tenant, &decoded.input)
    }

    /// Asks until there is an answer, always under the same id.
    pub fn ask(&mut self, entry: &[u8]) -> Outcome {
        loop {
            let answer = self.submit(entry).wait();
            if let Some(outcome) = self.note(entry, answer) {
                return outcome;
            }
        }
    }

    /// Keeps an answer; nothing when the input must be asked again.
    pub fn note(&mut self, entry: &[u8], answer: Result<Outcome, PortError>) -> Option<Outcome> {
        match answer {
            Ok(outcome) => {
                self.answered.push((entry.to_vec(), outcome));
                Some(outcome)
            }
            Err(PortError::AskAgain { .. } | PortError::Busy { .. } | PortError::Unknown) => {
                self.asked_again += 1;
                std::thread::yield_now();
                None
            }
            Err(other) => panic!("{other:?}"),
        }
    }

    /// The next input of the populations, which have seen what replica `eyes` was told.
    pub fn next(&mut self, eyes: usize, turn: usize) -> Vec<u8> {
        let news: Vec<_> = self.replicas[eyes].ear.0.lock().unwrap().all[self.observed..].to_vec();
        self.observed += news.len();
        for (tenant, output) in news {
            self.rigs[tenant.0 as usize - 1].observe(&output);
        }
        loop {
            let (at, entry) = self.rigs[turn % TENANTS.len()].next();
            self.hand.mono_ns.fetch_max(at.0.saturating_sub(1_000) * 1_000_000, std::sync::atomic::Ordering::SeqCst);
            let input = codec::decode(&entry).unwrap().input;
            if !matches!(input, Input::Tick | Input::Hash | Input::LeaderStarted { .. }) {
                return entry;
            }
        }
    }

    /// All replicas but one make a snapshot, and the log before those goes.
    pub fn let_go_but(&self, late: usize) {
        for (_, replica) in self.replicas.iter().enumerate().filter(|(i, _)| *i != late) {
            let reached = replica.cell.status().applied;
            replica.cell.request_snapshot();
            while replica.cell.status().snapshot < reached {
                let status = replica.cell.status();
                assert_eq!(status.snapshot_failures, 0, "{:?}", status.snapshot_failure);
                std::thread::yield_now();
            }
        }
        self.truth.purge_but(late);
    }

    /// Waits until every replica has told everything that is committed.
    pub fn settle(&self) {
        for replica in &self.replicas {
            while replica.cell.status().emitted < self.truth.last() {
                assert_eq!(replica.cell.status().broken, None);
                std::thread::yield_now();
            }
        }
    }

    /// All replicas stand where a replay of the log stands, and those named told everything once and in order.
    pub fn judge(&self, told_all: &[usize]) {
        loop {
            self.settle();
            let last = self.truth.last();
            let log = self.truth.entries();
            let replayed = support::replay(&log);
            let digest = |replica: &Replica, tenant| replica.cell.query_wait(tenant, |machine| machine.full_digest()).unwrap();
            let found: Vec<Vec<u64>> = TENANTS.iter().map(|t| self.replicas.iter().map(|r| digest(r, *t)).collect()).collect();
            if self.truth.last() != last {
                // A tick came in between.
                continue;
            }
            for (tenant, found) in TENANTS.iter().zip(found) {
                let expected = replayed.get(*tenant).unwrap().full_digest();
                assert!(found.iter().all(|digest| *digest == expected), "tenant {tenant}: {found:x?}, replayed {expected:x}");
            }
            let mut machines = tidegate_router::cell::Machines::new();
            let mut expected = Vec::new();
            for entry in &log {
                let mut outputs = Vec::new();
                let tenant = machines.replay(entry, &mut outputs).unwrap().tenant;
                expected.extend(outputs.into_iter().map(|output| (tenant, output)));
            }
            for i in told_all {
                let told = self.replicas[*i].ear.0.lock().unwrap();
                let same = told.all.iter().zip(&expected).take_while(|(a, b)| a == b).count();
                assert!(same == expected.len() && same <= told.all.len(), "replica {i} told {same} of {} right", expected.len());
            }
            return;
        }
    }
}
