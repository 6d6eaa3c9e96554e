//! A run: machines, clients, and whatever can go wrong, all drawn from one seed.
//!
//! First a group is founded and grown. Then clients propose while things go wrong: processes die, stop and come back, power fails, bits
//! flip, disks are slow, full or new, the net loses, doubles and delays messages and is cut one way or both, members are changed and the
//! leadership is handed over. Each run draws which of these it has, so that rare mixes come up. Then all is repaired: the group must
//! serve again, every replica must hold the same, and a node that was paused must not disturb a leader that is well. At no moment may two
//! nodes have the leader's lease. At last the checker judges what clients were told. It refuses to know how a replica works inside.

mod degraded;

pub use degraded::run_degraded;

use crate::bugs::{Bug, OnTheWire};
use crate::client::{Desk, Door, paced_client};
use crate::host::Host;
use crate::judge::{Told, Violation, judge};
use crate::net::{Net, Tamper, Weather};
use crate::owner::until;
use crate::runtime::Rig;
use crate::trace::Trace;
use openraft_rt::AsyncRuntime;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_journal::rng::SplitMix64;
use tidegate_model::NodeId;
use tidegate_replica::plant;

/// What can go wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// A process dies and is started again.
    Kill,
    /// A machine loses its power.
    PowerCut,
    /// All machines lose their power at once.
    Blackout,
    /// A process is stopped for a while.
    Pause,
    /// Some nodes cannot reach the others, either way.
    Partition,
    /// One node's messages do not arrive, but it hears the others.
    OneWay,
    /// Messages are lost, doubled and late.
    Storm,
    /// Syncs take a hundred times as long.
    SlowDisk,
    /// The disk takes nothing more for a while.
    FullDisk,
    /// A sync fails.
    FailingSync,
    /// A bit flips on a disk.
    Flip,
    /// A bit flips where only two nodes have something, and the other one of them is away.
    Amnesia,
    /// A machine comes back with an empty disk.
    NewDisk,
    /// The voters are changed.
    Members,
    /// The leader hands over.
    Transfer,
    /// A replica may not lead for a while.
    Unfit,
}

/// Every kind, in the order in which they are drawn.
pub const FAULTS: [Fault; 16] = [
    Fault::Kill,
    Fault::PowerCut,
    Fault::Blackout,
    Fault::Pause,
    Fault::Partition,
    Fault::OneWay,
    Fault::Storm,
    Fault::SlowDisk,
    Fault::FullDisk,
    Fault::FailingSync,
    Fault::Flip,
    Fault::Amnesia,
    Fault::NewDisk,
    Fault::Members,
    Fault::Transfer,
    Fault::Unfit,
];

/// A run to be made.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// Everything that is drawn follows it.
    pub seed: u64,
    /// What may go wrong; `None` draws that too.
    pub faults: Option<Vec<Fault>>,
    /// What is planted.
    pub bug: Option<Bug>,
    /// Machines; `None` draws three to five.
    pub hosts: Option<u64>,
    /// How long things go wrong, in virtual seconds.
    pub trouble_s: u64,
}

impl Plan {
    /// An ordinary run.
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        Self { seed, faults: None, bug: None, hosts: None, trouble_s: 8 }
    }
}

/// What a run did.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Sums {
    /// How often each fault struck.
    pub faults: BTreeMap<Fault, u64>,
    /// Operations that clients were told are committed.
    pub acknowledged: u64,
    /// Operations of which nobody could tell them.
    pub in_doubt: u64,
    /// Operations declared dead.
    pub dead: u64,
    /// Replicas that began anew.
    pub repairs: u64,
    /// Snapshots taken over from a leader.
    pub installed: u64,
    /// The last term.
    pub terms: u64,
    /// Messages that set out.
    pub messages: u64,
}

/// How a run ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome {
    /// What must not be; empty for a good run.
    pub violations: Vec<Violation>,
    /// What happened, with virtual time.
    pub trace: String,
    /// What it came to.
    pub sums: Sums,
}

/// Makes a run. The same plan gives the same outcome, byte for byte.
#[must_use]
pub fn run(plan: &Plan) -> Outcome {
    let inside = match plan.bug {
        Some(Bug::Inside(plant)) => Some(plant),
        _ => None,
    };
    plant::with(inside, || Rig::with_seed(plan.seed).block_on(World::new(plan).run()))
}

/// Looks for two leases at once until the desk is closed.
async fn rivals(desk: Arc<Desk>, trace: Trace) -> Option<Violation> {
    while !desk.closed.load(Ordering::Relaxed) {
        let holders = desk.leaseholders();
        if holders.len() > 1 {
            trace.say(WORLD, || format!("BROKEN: {holders:?} have the lease"));
            return Some(Violation::Rivals(holders.iter().map(|node| node.0).collect()));
        }
        Rig::sleep(MS * 2).await;
    }
    None
}

struct World {
    hosts: Vec<Host>,
    net: Net,
    trace: Trace,
    random: SplitMix64,
    faults: Vec<Fault>,
    trouble: Duration,
    /// The spacing of records that the clients announce.
    spacing: Duration,
    desk: Arc<Desk>,
    sums: Sums,
    violations: Vec<Violation>,
}

const WORLD: NodeId = NodeId::NONE;
const MS: Duration = Duration::from_millis(1);

/// How long a group that nothing troubles may take to serve, or a replica to hold everything.
const SETTLES: Duration = Duration::from_secs(60);

/// How long a node that was away is given to disturb a leader that is well.
const CALM: Duration = Duration::from_secs(2);

impl World {
    fn new(plan: &Plan) -> Self {
        let mut random = SplitMix64::new(plan.seed);
        let drawn = || FAULTS.to_vec();
        let mut faults = plan.faults.clone().unwrap_or_else(drawn);
        if plan.faults.is_none() {
            faults.retain(|_| random.chance(50));
        }
        let tamper = plan.bug.and_then(OnTheWire::of).map(|tamper| Arc::new(tamper) as Arc<dyn Tamper>);
        let trace = Trace::default();
        let net = Net::new(random.next_u64(), tamper);
        let drawn = 3 + random.below(3);
        let count = plan.hosts.unwrap_or(drawn);
        let host = |number| Host::new(NodeId(number), net.clone(), trace.clone(), plan.bug, random.next_u64(), number == 1);
        let hosts = (1..=count).map(host).collect();
        let trouble = Duration::from_secs(plan.trouble_s);
        let spacing = Duration::from_millis(if plan.seed % 4 == 3 { 10 } else { 0 });
        let desk = Arc::default();
        Self { hosts, net, trace, random, faults, trouble, spacing, desk, sums: Sums::default(), violations: Vec::new() }
    }

    async fn run(mut self) -> Outcome {
        let served = self.found().await;
        if served {
            for _ in 0..3 {
                Rig::spawn(paced_client(Arc::clone(&self.desk), self.random.next_u64(), self.spacing));
            }
            let rivals = Rig::spawn(rivals(Arc::clone(&self.desk), self.trace.clone()));
            self.trouble().await;
            self.heal().await;
            self.desk.closed.store(true, Ordering::Relaxed);
            self.violations.extend(rivals.await.ok().flatten());
        }
        self.end()
    }

    fn broken(&mut self, what: impl Into<String>) {
        let what = what.into();
        self.trace.say(WORLD, || format!("BROKEN: {what}"));
        self.violations.push(Violation::Other(what));
    }

    fn below(&mut self, bound: usize) -> usize {
        self.random.below(bound as u64) as usize
    }

    async fn start(&mut self, at: usize) {
        let host = &mut self.hosts[at];
        match host.start().await {
            Ok(()) => {
                let door = host.up.as_ref().map(|up| Door {
                    life: Arc::clone(&host.life),
                    group: up.group.clone(),
                    owner: up.owner.clone(),
                });
                self.desk.set(host.id, door);
            }
            Err(what) => {
                self.trace.say(host.id, || format!("does not start: {what}"));
                host.kill();
            }
        }
    }

    fn stop(&mut self, at: usize, how: impl FnOnce(&mut Host)) {
        let failure = self.hosts[at].up.as_ref().and_then(|up| up.group.status().failure);
        if let Some(what) = failure.filter(|_| !self.hosts[at].had_bad_disk) {
            let what = format!("node {} ended by itself: {what}", self.hosts[at].id);
            self.broken(what);
        }
        if let Some(up) = &self.hosts[at].up {
            let counts = up.group.counts();
            self.sums.repairs += counts.repairs;
            self.sums.installed += counts.snapshots_installed;
        }
        how(&mut self.hosts[at]);
        self.desk.set(self.hosts[at].id, None);
    }

    /// The first node founds the group, and the others are added.
    async fn found(&mut self) -> bool {
        for at in 0..self.hosts.len() {
            self.start(at).await;
        }
        let all: BTreeSet<NodeId> = self.hosts.iter().map(|host| host.id).collect();
        if self.change(all, SETTLES).await {
            return true;
        }
        self.broken("the group was not founded");
        false
    }

    fn leader(&self) -> Option<usize> {
        self.hosts.iter().position(Host::leads)
    }

    /// Makes these nodes the voters, asking whoever leads until it is done.
    async fn change(&mut self, voters: BTreeSet<NodeId>, limit: Duration) -> bool {
        let until = Rig::nanos() + limit.as_nanos();
        while Rig::nanos() < until {
            if let Some(up) = self.leader().and_then(|at| self.hosts[at].up.as_ref()) {
                let changed = Rig::timeout(limit, up.group.change_members(voters.clone())).await;
                match changed {
                    Ok(Ok(())) => {
                        self.trace.say(WORLD, || format!("voters are {voters:?}"));
                        return true;
                    }
                    Ok(Err(error)) => self.trace.say(WORLD, || format!("voters are not changed: {error}")),
                    Err(_) => return false,
                }
            }
            Rig::sleep(MS * 100).await;
        }
        false
    }

    async fn trouble(&mut self) {
        let until = Rig::nanos() + self.trouble.as_nanos();
        while Rig::nanos() < until && !self.faults.is_empty() {
            let pause = 100 + self.random.below(1_200) as u32;
            Rig::sleep(MS * pause).await;
            let fault = self.faults[self.random.below(self.faults.len() as u64) as usize];
            if self.strike(fault).await {
                *self.sums.faults.entry(fault).or_default() += 1;
            }
        }
    }

    /// Lets one thing go wrong, mostly for a while; false when it could not now.
    async fn strike(&mut self, fault: Fault) -> bool {
        let at = match self.leader() {
            // Leaders have it worse.
            Some(leader) if self.random.chance(50) => leader,
            _ => self.below(self.hosts.len()),
        };
        let span = MS * (50 + self.random.below(2_500) as u32);
        let id = self.hosts[at].id;
        // Each disk that lost something is made good before the next one loses anything: two of three are too many for any protocol.
        let may_lose = self.hosts.iter().all(Host::is_whole);
        let needs_whole = matches!(fault, Fault::Flip | Fault::Amnesia | Fault::NewDisk);
        if needs_whole && (!may_lose || self.voters() < 3) {
            return false;
        }
        self.trace.say(id, || format!("{fault:?} for {span:?}"));
        match fault {
            Fault::Kill => self.down(&[at], Host::kill, span).await,
            Fault::PowerCut => self.down(&[at], Host::power_cut, span).await,
            Fault::Blackout => {
                let all: Vec<usize> = (0..self.hosts.len()).collect();
                self.down(&all, Host::power_cut, span).await;
            }
            Fault::Pause => {
                self.hosts[at].life.pause();
                Rig::sleep(span).await;
                self.hosts[at].life.go_on();
            }
            Fault::Partition => {
                let apart = 1 + self.below(self.hosts.len() / 2);
                let ids: Vec<NodeId> = self.hosts.iter().map(|host| host.id).collect();
                for one in (0..apart).map(|step| ids[(at + step) % ids.len()]) {
                    for other in (apart..ids.len()).map(|step| ids[(at + step) % ids.len()]) {
                        self.net.cut(one, other);
                        self.net.cut(other, one);
                    }
                }
                Rig::sleep(span).await;
                self.net.heal();
            }
            Fault::OneWay => {
                self.hosts.iter().for_each(|other| self.net.cut(id, other.id));
                Rig::sleep(span).await;
                self.net.heal();
            }
            Fault::Storm => {
                self.net.set(Weather { delay_us: 100, jitter_us: 4_000, lost: 50, doubled: 100 });
                Rig::sleep(span * 2).await;
                self.net.set(Weather::CALM);
            }
            Fault::SlowDisk => {
                self.hosts[at].sync_us.store(10_000, Ordering::Relaxed);
                Rig::sleep(span * 2).await;
                self.hosts[at].sync_us.store(100, Ordering::Relaxed);
            }
            Fault::FullDisk => {
                self.hosts[at].had_bad_disk = true;
                let used = self.hosts[at].disk.used_bytes();
                self.hosts[at].disk.limit_bytes(Some(used));
                Rig::sleep(span * 2).await;
                self.hosts[at].disk.limit_bytes(None);
                // Whatever did not fit ended the log; a restart goes on.
                self.down(&[at], Host::kill, MS * 50).await;
            }
            Fault::FailingSync => {
                self.hosts[at].had_bad_disk = true;
                self.hosts[at].disk.fail_sync(1 + self.random.below(5));
                Rig::sleep(span).await;
                self.down(&[at], Host::power_cut, MS * 50).await;
            }
            Fault::Flip => {
                self.stop(at, Host::kill);
                self.hosts[at].flip();
                Rig::sleep(span).await;
                self.start(at).await;
            }
            Fault::Amnesia => return self.amnesia(span).await,
            Fault::NewDisk => self.down(&[at], Host::replace_disk, span).await,
            Fault::Members => return self.other_voters().await,
            Fault::Transfer => {
                let Some(up) = self.leader().and_then(|leader| self.hosts[leader].up.as_ref()) else { return false };
                // Refused when the other one has no vote, or the leader has just been deposed.
                return up.group.transfer(id).await.is_ok();
            }
            Fault::Unfit => return self.unfit(at, span).await,
        }
        true
    }

    /// What the leader and a second node alone have acknowledged is damaged on the second, while the leader is away and the third has come
    /// back. The two that are there are a majority, and must not go on without it.
    async fn amnesia(&mut self, span: Duration) -> bool {
        let (3, Some(leader)) = (self.hosts.len(), self.leader()) else { return false };
        let (second, third) = ((leader + 1) % 3, (leader + 2) % 3);
        for other in [leader, second] {
            self.net.cut(self.hosts[third].id, self.hosts[other].id);
            self.net.cut(self.hosts[other].id, self.hosts[third].id);
        }
        Rig::sleep(MS * 1_000).await;
        self.stop(leader, Host::kill);
        self.stop(second, Host::kill);
        let is_hurt = self.hosts[second].flip_of_late();
        self.net.heal();
        self.start(second).await;
        Rig::sleep(span).await;
        self.start(leader).await;
        is_hurt
    }

    /// One replica may not lead for a while: if it does, and the others are well, one of them must take over.
    async fn unfit(&mut self, at: usize, span: Duration) -> bool {
        let Some(group) = self.hosts[at].up.as_ref().map(|up| up.group.clone()) else { return false };
        let must_hand_over = self.leader() == Some(at) && self.hosts.iter().all(Host::is_whole);
        group.set_eligible(false);
        Rig::sleep(span).await;
        let another_leads = || self.leader().is_some_and(|leader| leader != at);
        let stuck = must_hand_over && !until(SETTLES, another_leads).await;
        if stuck || self.hosts[at].leads() {
            self.broken("a replica leads that may not");
        }
        group.set_eligible(true);
        true
    }

    fn voters(&self) -> usize {
        let up = self.leader().and_then(|at| self.hosts[at].up.as_ref());
        up.map_or(0, |up| up.group.status().voters.len())
    }

    async fn other_voters(&mut self) -> bool {
        let count = self.hosts.len();
        let leave = self.below(count);
        let voters = self.hosts.iter().enumerate().filter(|(at, _)| count == 3 || *at != leave).map(|(_, host)| host.id);
        let voters = voters.collect();
        self.change(voters, Duration::from_secs(3)).await
    }

    /// Ends processes, waits, and starts them again.
    async fn down(&mut self, which: &[usize], how: fn(&mut Host), span: Duration) {
        for at in which {
            self.stop(*at, how);
        }
        Rig::sleep(span).await;
        for at in which {
            self.start(*at).await;
        }
    }

    /// All is repaired: the group must serve, hold the same everywhere, and stay calm.
    async fn heal(&mut self) {
        self.trace.say(WORLD, || "all is repaired".into());
        self.net.heal();
        self.net.set(Weather::CALM);
        for at in 0..self.hosts.len() {
            let failed = self.hosts[at].up.as_ref().is_none_or(|up| up.group.status().failure.is_some());
            if failed {
                self.stop(at, Host::kill);
                self.start(at).await;
            }
        }
        let all: BTreeSet<NodeId> = self.hosts.iter().map(|host| host.id).collect();
        if !self.change(all, SETTLES).await {
            let roles: Vec<_> = self.hosts.iter().map(|host| host.up.as_ref().map(|up| up.group.status())).collect();
            return self.broken(format!("the group does not serve again: {roles:?}"));
        }
        let before = self.desk.acknowledged();
        if !until(SETTLES, || self.desk.acknowledged() >= before + 5).await {
            return self.broken("nothing is acknowledged any more");
        }
        if !until(SETTLES, || self.hosts.iter().all(Host::is_whole)).await {
            return self.broken("a replica that forgot something is not repaired");
        }
        self.calm().await;
        self.desk.closed.store(true, Ordering::Relaxed);
        self.catch_up_all().await;
    }

    /// Once the clients have ended, every replica gets all that the leader has.
    async fn catch_up_all(&mut self) {
        // Whatever is still under way ends.
        Rig::sleep(MS * 1_500).await;
        let Some(leader) = self.leader() else { return self.broken("nobody leads") };
        let with = self.hosts[leader].up.as_ref().map(|up| up.owner.clone());
        for at in 0..self.hosts.len() {
            if let Some(with) = &with
                && !self.hosts[at].caught_up(with, SETTLES).await
            {
                let what = format!("node {} does not catch up", self.hosts[at].id);
                self.broken(what);
            }
        }
    }

    /// A node that was paused or cut off comes back to a leader that is well, and leaves it alone.
    async fn calm(&mut self) {
        let Some(leader) = self.leader() else { return self.broken("nobody leads") };
        let term = |world: &Self| world.hosts[leader].up.as_ref().map(|up| up.group.status().term);
        let before = term(self);
        let other = (leader + 1) % self.hosts.len();
        if self.random.chance(50) {
            self.hosts[other].life.pause();
        } else {
            let ids: Vec<NodeId> = self.hosts.iter().map(|host| host.id).filter(|id| *id != self.hosts[other].id).collect();
            for id in ids {
                self.net.cut(id, self.hosts[other].id);
                self.net.cut(self.hosts[other].id, id);
            }
        }
        Rig::sleep(CALM).await;
        self.hosts[other].life.go_on();
        self.net.heal();
        Rig::sleep(CALM).await;
        if term(self) != before || !self.hosts[leader].leads() {
            self.broken("a node that was away deposed a leader that was well");
        }
    }

    fn end(mut self) -> Outcome {
        let histories: Vec<_> =
            self.hosts.iter().filter_map(|host| host.up.as_ref().map(|up| (host.id.0, up.owner.seen()))).collect();
        for at in 0..self.hosts.len() {
            let faults = self.hosts[at].up.as_ref().map(|up| up.owner.faults()).unwrap_or_default();
            let id = self.hosts[at].id;
            self.violations.extend(faults.into_iter().map(|fault| Violation::Other(format!("node {id}: {fault}"))));
            let term = self.hosts[at].up.as_ref().map_or(0, |up| up.group.status().term.0);
            self.sums.terms = self.sums.terms.max(term);
            self.stop(at, Host::kill);
        }
        let attempts = self.desk.attempts();
        self.violations.extend(judge(&attempts, &histories));
        let told = |told| attempts.iter().filter(|attempt| attempt.told == told).count() as u64;
        self.sums.acknowledged = told(Told::Committed);
        self.sums.in_doubt = told(Told::Nothing);
        self.sums.dead = told(Told::Absent);
        self.sums.messages = self.net.messages();
        for (node, history) in &histories {
            let last = history.last();
            self.trace.say(NodeId(*node), || format!("ends with {} operations, the last {last:?}", history.len()));
        }
        Outcome { violations: self.violations, trace: self.trace.text(), sums: self.sums }
    }
}
