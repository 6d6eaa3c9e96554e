//! Keeps the channels' table of names up to date, so that desks and transcripts show what a policy adds while the node runs.
//!
//! A name is learned from its log entry, before the entry is answered. A task then has the table hold on to all names of that
//! tenant; it does the same for tenants that come from a snapshot or from another cell. It also tells the table when each seat was an
//! AI agent's, and when the agents' names that it has cached are out of date.

use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::NameTable;
use tidegate_core::Tenant;
use tidegate_core::policy::WholePolicy;
use tidegate_core::tenant::ai_timelines;
use tidegate_feature::{Job, JobRunner, blocking};
use tidegate_history::History;
use tidegate_model::codec::{self, Precedence};
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::{Moved, Outcome, Output};
use tidegate_model::{Seq, TenantId, Timestamp};
use tidegate_router::cell::{Follower, Step};
use tidegate_router::node::{Cells, NodeHandle};
use tokio::sync::Notify;

/// The pause before a tenant that could not be read is tried again.
const RETRY: Duration = Duration::from_secs(1);

/// How long a start waits for the names. The rest is read while the node serves.
const START_DELAY_MAX: Duration = Duration::from_secs(2);

/// The table, and what is left to do for it.
pub(crate) struct Names {
    table: Arc<NameTable>,
    stale: Mutex<Stale>,
    wanted: Notify,
}

/// The tenants whose names are to be read again.
#[derive(Default)]
struct Stale {
    all: bool,
    /// A refresh took the list and has not finished it.
    is_unfinished: bool,
    tenants: BTreeSet<TenantId>,
    /// Those that were not here when they were read. The routing table learns of one that comes back only after its cell does.
    absent: BTreeSet<TenantId>,
}

/// A cell has one follower, so this one passes everything on to the history's.
struct Listener {
    names: Arc<Names>,
    next: Arc<dyn Follower>,
}

impl Names {
    pub(crate) fn new(table: Arc<NameTable>) -> Arc<Self> {
        Arc::new(Self { table, stale: Mutex::default(), wanted: Notify::new() })
    }

    /// The follower to start a cell with, in place of `next`.
    pub(crate) fn before(self: &Arc<Self>, next: Arc<dyn Follower>) -> Arc<dyn Follower> {
        Arc::new(Listener { names: Arc::clone(self), next })
    }

    /// Reads every tenant's names, and then keeps them current.
    pub(crate) async fn start(self: Arc<Self>, cells: &Cells, history: &History, jobs: &JobRunner) {
        self.stale.lock().all = true;
        let _or_by_the_job = tokio::time::timeout(START_DELAY_MAX, self.refresh(cells)).await;
        // Old transcripts name queues that no policy has any more.
        let state = (Arc::clone(&self.table), history.clone(), residents(cells));
        jobs.start(Job::new("former-names", state, |(table, history, tenants)| async move {
            for tenant in tenants {
                let history = history.clone();
                let Ok(labels) = blocking(move || history.labels(tenant)).await else { return };
                labels.symbols.values().for_each(|name| table.learn(name));
            }
        }));
        jobs.start(Job::new("names", (self, cells.clone()), |(names, cells)| names.keep_current(cells)));
    }

    async fn keep_current(self: Arc<Self>, cells: Cells) {
        let mut routes = cells.first().cluster().map(|cluster| cluster.atlas().watch());
        loop {
            if self.refresh(&cells).await {
                tokio::select! {
                    () = self.wanted.notified() => {}
                    Some(()) = async { routes.as_mut()?.changed().await.ok() } => {}
                }
            } else {
                tokio::time::sleep(RETRY).await;
            }
        }
    }

    /// False if a tenant could not be read, and stays stale.
    async fn refresh(&self, cells: &Cells) -> bool {
        let taken = Stale { is_unfinished: true, ..Stale::default() };
        let Stale { all, is_unfinished, mut tenants, mut absent } = std::mem::replace(&mut *self.stale.lock(), taken);
        tenants.extend(absent.extract_if(.., |tenant| cells.of(*tenant).has_tenant(*tenant)));
        self.stale.lock().absent = absent;
        if all || is_unfinished {
            tenants.extend(residents(cells));
        }
        let mut is_done = true;
        for tenant in tenants {
            self.table.reset_agent_names(tenant);
            if !cells.of(tenant).has_tenant(tenant) {
                self.stale.lock().absent.extend((!cells.is_deleted(tenant)).then_some(tenant));
                self.table.declare(tenant, &[]);
                self.table.set_ai_timelines(tenant, BTreeMap::new());
            } else if self.read(cells.of(tenant), tenant).await.is_none() {
                self.stale.lock().tenants.insert(tenant);
                is_done = false;
            }
        }
        self.stale.lock().is_unfinished = false;
        is_done
    }

    async fn read(&self, node: &NodeHandle, tenant: TenantId) -> Option<()> {
        let question = |machine: &Tenant| -> Vec<String> {
            let undeclared = machine.kept_names().map(|(_, text)| text.to_owned());
            machine.policy().into_iter().flat_map(declared_in).cloned().chain(undeclared).collect()
        };
        let (mut names, timelines) = node.query(tenant, move |machine| (question(machine), ai_timelines(machine))).await.ok()?;
        self.table.set_ai_timelines(tenant, timelines);
        // A deleted tenant has no names, and no desk.
        if !names.is_empty() {
            let desk = node.desk(tenant).await?;
            names.extend(desk.pause.iter().chain(&desk.decline).map(|reason| reason.code.clone()));
        }
        self.table.declare(tenant, &names);
        Some(())
    }

    fn read_again(&self, tenant: TenantId) {
        self.table.reset_agent_names(tenant);
        self.stale.lock().tenants.insert(tenant);
        self.wanted.notify_one();
    }

    fn learn_from(&self, tenant: TenantId, entry: &[u8]) {
        match codec::decode(entry).map(|entry| entry.input) {
            Ok(Input::Admin(Admin::Policy { plan, .. })) => {
                WholePolicy::decode(plan).iter().flat_map(declared_in).for_each(|name| self.table.learn(name));
            }
            Ok(Input::Admin(Admin::Names { names })) => {
                names.split(|byte| *byte == 0xff).for_each(|name| self.table.learn(&String::from_utf8_lossy(name)));
            }
            Ok(Input::Admin(Admin::Agent { .. } | Admin::Delete)) => self.read_again(tenant),
            _ => {}
        }
    }
}

impl Follower for Listener {
    fn begin(&self, seq: Seq) {
        self.names.stale.lock().all = true;
        self.names.wanted.notify_one();
        self.next.begin(seq);
    }

    fn step(&self, step: &Step<'_>) {
        for output in step.outputs {
            match *output {
                Output::Reply { seq, outcome: Outcome::Done { .. } } => {
                    if let Some(entry) = (step.entry)(seq).filter(|entry| codec::precedence(entry) == Precedence::First) {
                        self.names.learn_from(step.tenant, entry);
                    }
                }
                Output::PolicyActive { .. } | Output::Moved(Moved::Came | Moved::Left) => self.names.read_again(step.tenant),
                _ => {}
            }
        }
        self.next.step(step);
    }

    fn stored(&self) -> Seq {
        self.next.stored()
    }

    fn stored_before(&self) -> Timestamp {
        self.next.stored_before()
    }
}

fn residents(cells: &Cells) -> Vec<TenantId> {
    cells.all().iter().flat_map(NodeHandle::residents).collect()
}

/// The names of a policy that people read in offers and transcripts.
fn declared_in(policy: &WholePolicy) -> impl Iterator<Item = &String> {
    let (queues, classes) = (policy.queues.iter().map(|queue| &queue.name), policy.classes.iter().map(|class| &class.name));
    let (tickets, refusals) = (policy.orders.iter().map(|kind| &kind.name), policy.refusals.iter().map(|rule| &rule.reason));
    queues.chain(classes).chain(&policy.skills).chain(tickets).chain(refusals)
}
