//! [`Agents`]: the AI agents of all tenants. Every node knows them, and the node that leads a tenant's cell serves their seats.
//!
//! The seats of an agent share its settings, its FAQs and its model. An idle seat is two parked tasks: nothing polls for it.

use super::AiConfig;
use super::beside::{Beside, DeskAssistant, Helper};
use super::built_in::BuiltInModel;
use super::learning::{self, Pupil, ReadEvidence};
use super::minds::{Counts, Current};
use super::seats::{Order, Seat};
use super::services::NodeServices;
use super::verdicts::Verdicts;
use futures_util::FutureExt as _;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use tidegate_ai::{AiAgent, Learnt, Library, Modes};
use tidegate_channels::NameTable;
use tidegate_channels::desk::Assistant;
use tidegate_feature::{Job, JobRunner};
use tidegate_model::{ClassName, SeatId, TenantId};
use tidegate_router::cluster::Reign;
use tidegate_router::documents::{Document, Documents};
use tidegate_router::http::FaqEntry;
use tidegate_router::http::workplace::knowledge::KnowledgeService;
use tidegate_router::node::{Cells, NodeHandle};
use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;

/// Where a seat is served: the cell's place and this node's term as its leader. None on a standalone node.
type Term = Option<(usize, Reign)>;

/// The AI agents of a node. Their seats stop when it is dropped.
pub struct Agents {
    documents: Arc<Documents>,
    names: Arc<NameTable>,
    pub(super) beside: Arc<Beside>,
    counts: Arc<Counts>,
    built_in: BuiltInModel,
    /// Whether the live review answers questions about the contact itself.
    leaves_asides: bool,
    pupils: watch::Sender<Vec<Pupil>>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    tenants: BTreeMap<TenantId, Vec<Agent>>,
    /// Of the tenants that have documents.
    libraries: BTreeMap<TenantId, Library>,
    /// None before the start and after the stop.
    cells: Option<Cells>,
    /// The cells that this node leads, by place, each with its tenants in order.
    led: BTreeMap<usize, (Reign, Vec<TenantId>)>,
    /// The tasks of deleted seats, which hand over their contacts.
    retiring: BTreeMap<(TenantId, SeatId), JoinHandle<()>>,
    services: watch::Sender<Option<NodeServices>>,
}

struct Agent {
    config: AiConfig,
    mind: Current,
    settings: watch::Sender<AiAgent>,
    trust: Learnt,
    runs: BTreeMap<SeatId, Run>,
}

struct Run {
    term: Term,
    orders: watch::Sender<Order>,
    task: JoinHandle<()>,
}

impl Run {
    fn end(self, order: Order) -> JoinHandle<()> {
        self.orders.send_replace(order);
        self.task
    }
}

/// Tenants whose added FAQ entries have changed.
#[derive(Default)]
struct Added {
    tenants: Mutex<BTreeSet<TenantId>>,
    bell: Notify,
}

impl Agents {
    /// Agents that do not serve yet. Returns once those of `configs` can answer, which takes half a minute for the largest FAQs.
    /// `for_people` gives the classes of a tenant's customers whom only people serve.
    pub async fn new(
        configs: &[AiConfig],
        for_people: &(dyn Fn(TenantId) -> BTreeSet<ClassName> + Sync),
        documents: &Arc<Documents>,
        names: &Arc<NameTable>,
        built_in: BuiltInModel,
        leaves_asides: bool,
        jobs: &JobRunner,
    ) -> Arc<Self> {
        let this = Arc::new(Self {
            documents: Arc::clone(documents),
            names: Arc::clone(names),
            beside: Arc::default(),
            counts: Arc::default(),
            built_in,
            leaves_asides,
            pupils: watch::Sender::default(),
            state: Mutex::default(),
        });
        let added = Arc::<Added>::default();
        jobs.start(Job::new("faq-entries", (Arc::downgrade(&this), Arc::clone(&added)), |(agents, added)| {
            follow_entries(agents, added)
        }));
        documents.watch(move |tenant, kind| {
            if kind == FaqEntry::KIND {
                added.tenants.lock().insert(tenant);
                added.bell.notify_one();
            }
        });
        for tenant in configs.iter().map(|ai| ai.tenant).collect::<BTreeSet<_>>() {
            let own: Vec<_> = configs.iter().filter(|ai| ai.tenant == tenant).cloned().collect();
            this.set(tenant, &own, &for_people(tenant));
        }
        let minds: Vec<_> = this.state.lock().tenants.values().flatten().map(|agent| agent.mind.clone()).collect();
        for mind in minds {
            mind.ready().await;
        }
        this
    }

    /// What drafts replies at the desks.
    pub fn assistant(&self, verdicts: Arc<Verdicts>) -> Arc<dyn Assistant> {
        Arc::new(DeskAssistant { beside: Arc::clone(&self.beside), verdicts })
    }

    /// What tries questions and searches documents for the API.
    pub fn knowledge(&self) -> Arc<dyn KnowledgeService> {
        self.beside.clone()
    }

    /// The node's own embedding model.
    pub const fn built_in_model(&self) -> &BuiltInModel {
        &self.built_in
    }

    fn export_metrics(&self, cells: &Cells) {
        let export = |name: &'static str, help: &'static str, counter: fn(&Counts) -> &AtomicU64| {
            let counts = Arc::clone(&self.counts);
            cells.first().gauges().export(name, help, move || counter(&counts).load(Ordering::Relaxed));
        };
        export("tidegate_ai_lookups_total", "Questions looked up in FAQs and documents", |all| &all.questions);
        export("tidegate_ai_lookup_choices_total", "Look-ups that found only entries to choose from", |all| &all.choices);
        export("tidegate_ai_document_answers_total", "Answers and drafts that cite a document", |all| &all.from_documents);
        export("tidegate_ai_embedding_fallbacks_total", "Look-ups that had to do without embeddings", |all| &all.fallbacks);
    }

    /// Signs the seats in, once the node has caught up.
    pub fn start(self: &Arc<Self>, cells: &Cells, evidence: ReadEvidence, caught_up: &watch::Receiver<bool>, jobs: &JobRunner) {
        self.export_metrics(cells);
        let mut state = self.state.lock();
        state.cells = Some(cells.clone());
        let learners = (self.pupils.subscribe(), cells.clone(), evidence);
        jobs.start(Job::new("ai-trust", learners, |(pupils, cells, evidence)| learning::keep(pupils, cells, evidence)));
        for (place, node) in cells.all().iter().enumerate() {
            let cell = (Arc::downgrade(self), place, node.clone(), caught_up.clone());
            let job = Job::new("ai-placement", cell, |(agents, place, node, caught_up)| {
                follow_leadership(agents, place, node, caught_up)
            });
            jobs.start(job.instance(place + 1));
        }
        state.place_all();
    }

    /// Lets the seats serve. Call it once the tools are in force, or a conversation that resumes would miss its tool.
    pub fn provide(&self, services: NodeServices) {
        self.state.lock().services.send_replace(Some(services));
    }

    pub(super) fn seats(&self, tenant: TenantId) -> Vec<SeatId> {
        self.state.lock().tenants.get(&tenant).into_iter().flatten().flat_map(|agent| agent.config.seats()).collect()
    }

    /// What this node has found wrong with the embeddings of the agent on this seat.
    pub fn embeddings_warning(&self, tenant: TenantId, seat: SeatId) -> Option<String> {
        let state = self.state.lock();
        let agent = state.tenants.get(&tenant)?.iter().find(|agent| agent.config.seat == seat)?;
        if agent.config.embeddings.is_none() {
            return self.built_in.warning();
        }
        let refused = agent.mind.refused_texts();
        let example = refused.first()?;
        Some(format!("the model refuses {} text(s), which are shortened or skipped; one begins with \"{example}\"", refused.len()))
    }

    /// The seats take no more; their contacts wait for the next start.
    pub async fn stop(&self) {
        let State { tenants, retiring, .. } = std::mem::take(&mut *self.state.lock());
        let runs = tenants.into_values().flatten().flat_map(|agent| agent.runs.into_values());
        let tasks: Vec<_> = runs.map(|run| run.end(Order::Stop)).chain(retiring.into_values()).collect();
        for task in tasks {
            if let Err(error) = task.await {
                tracing::error!(%error, "an AI agent's supervisor panicked");
            }
        }
    }

    /// Makes these the tenant's documents from the next [`Self::set`] on.
    pub fn set_documents(&self, tenant: TenantId, documents: &[Arc<tidegate_answers::Document>]) {
        let mut state = self.state.lock();
        let before = state.libraries.remove(&tenant);
        if !documents.is_empty() {
            state.libraries.insert(tenant, before.unwrap_or_default().with(documents));
        }
    }

    /// Makes these the tenant's AI agents. They leave the classes `for_people` to people. Never waits.
    pub fn set(&self, tenant: TenantId, configs: &[AiConfig], for_people: &BTreeSet<ClassName>) {
        let mut state = self.state.lock();
        let mut before = state.tenants.remove(&tenant).unwrap_or_default();
        let library = state.libraries.get(&tenant).cloned();
        if before.is_empty() && configs.is_empty() && library.is_none() {
            self.beside.set(tenant, Vec::new());
            return;
        }
        let old_seats: BTreeSet<_> = before.iter().flat_map(|agent| agent.config.seats()).collect();
        let (added, mut now) = (self.documents.list(tenant).into(), Vec::new());
        for config in configs {
            let known = before.iter().position(|agent| agent.config.seat == config.seat).map(|at| before.swap_remove(at));
            let mut agent = known.unwrap_or_else(|| Agent::new(config, Current::new(&self.counts, &self.built_in)));
            let mut settings =
                AiAgent { for_people: for_people.clone(), leaves_asides: self.leaves_asides, ..config.agent.clone() };
            settings.modes.learnt = agent.trust.clone();
            settings.limits.requests_per_minute /= config.seats;
            // The table may be newer than a configuration whose trust has not changed.
            if agent.config.trusted != config.trusted {
                agent.trust.set(config.trusted.clone());
            }
            agent.mind.set(config, &added, &library.clone().unwrap_or_default());
            let is_changed = agent.config != *config;
            agent.settings.send_if_modified(|known| {
                let is_other = is_changed || *known != settings;
                *known = settings;
                is_other
            });
            if is_changed {
                agent.config = config.clone();
            }
            now.push(agent);
        }
        state.retiring.retain(|_, task| !task.is_finished());
        let seats: BTreeSet<_> = configs.iter().flat_map(AiConfig::seats).collect();
        seats.iter().for_each(|seat| self.names.mark_ai(tenant, *seat));
        old_seats.difference(&seats).for_each(|seat| self.names.unmark_ai(tenant, *seat));
        let given_up = now.iter_mut().flat_map(Agent::take_spare_runs);
        for (seat, run) in before.into_iter().flat_map(|agent| agent.runs).chain(given_up) {
            state.retiring.insert((tenant, seat), run.end(Order::Retire));
        }
        let helper = |agent: &Agent| Helper {
            name: Some(agent.config.profile.name.clone()),
            mind: agent.mind.clone(),
            modes: agent.settings.borrow().modes.clone(),
        };
        let documents_only =
            library.filter(|_| now.is_empty()).map(|library| Current::of_documents(library, &self.counts, &self.built_in));
        let documents_only = documents_only.map(|mind| Helper { name: None, mind, modes: Modes::default() });
        self.beside.set(tenant, now.iter().map(helper).chain(documents_only).collect());
        self.pupils.send_if_modified(|pupils| {
            pupils.retain(|pupil| pupil.tenant != tenant);
            let others = pupils.len();
            pupils.extend(now.iter().filter_map(|agent| Pupil::of(&agent.config, &agent.trust)));
            pupils.len() > others
        });
        if !now.is_empty() {
            state.tenants.insert(tenant, now);
            state.place(tenant);
        }
    }
}

impl Agent {
    fn new(config: &AiConfig, mind: Current) -> Self {
        let (settings, trust) = (watch::Sender::new(config.agent.clone()), Learnt::new(config.trusted.clone()));
        Self { config: config.clone(), mind, settings, trust, runs: BTreeMap::new() }
    }

    /// The runs of the seats that the agent no longer has.
    fn take_spare_runs(&mut self) -> BTreeMap<SeatId, Run> {
        let last = self.config.seats().last().unwrap_or(self.config.seat);
        last.0.checked_add(1).map(|next| self.runs.split_off(&SeatId(next))).unwrap_or_default()
    }
}

impl State {
    fn place_all(&mut self) {
        for tenant in self.tenants.keys().copied().collect::<Vec<_>>() {
            self.place(tenant);
        }
    }

    /// Starts and ends a tenant's seats, so that they run exactly while this node decides for it.
    fn place(&mut self, tenant: TenantId) {
        let (Some(cells), Some(agents)) = (&self.cells, self.tenants.get_mut(&tenant)) else { return };
        let home = self.led.iter().find(|(_, (_, tenants))| tenants.binary_search(&tenant).is_ok());
        let wanted =
            if cells.first().cluster().is_none() { Some(None) } else { home.map(|(place, (reign, _))| Some((*place, *reign))) };
        for agent in agents {
            for seat in agent.config.seats() {
                if agent.runs.get(&seat).map(|run| run.term) == wanted {
                    continue;
                }
                // Without a last command: whoever leads now has signed the seat in, and would hear that it is gone.
                if let Some(run) = agent.runs.remove(&seat) {
                    run.task.abort();
                }
                let Some(term) = wanted else { continue };
                let (settings, mind) = (agent.settings.subscribe(), agent.mind.clone());
                let (orders, ordered) = watch::channel(Order::Serve);
                let serve =
                    Seat { cells: cells.clone(), tenant, seat, settings, mind, services: self.services.subscribe() }.serve(ordered);
                // An earlier agent on this seat must have signed out first.
                let earlier = futures_util::future::OptionFuture::from(self.retiring.remove(&(tenant, seat)));
                agent.runs.insert(seat, Run { term, orders, task: tokio::spawn(earlier.then(move |_| serve)) });
            }
        }
    }
}

async fn follow_leadership(agents: Weak<Agents>, place: usize, node: NodeHandle, mut caught_up: watch::Receiver<bool>) {
    let Some(cluster) = node.cluster() else { return };
    // A node may lead at once after its start, with agents that were deleted while it was down.
    if caught_up.wait_for(|is_so| *is_so).await.is_err() {
        return;
    }
    let mut reign = None;
    loop {
        let tenants = node.residents();
        {
            let Some(agents) = agents.upgrade() else { return };
            let mut state = agents.state.lock();
            state.led.remove(&place);
            state.led.extend(reign.map(|reign| (place, (reign, tenants.clone()))));
            state.place_all();
        }
        tokio::select! {
            next = cluster.reign_after(reign) => reign = next,
            _ = node.residents_after(&tenants), if reign.is_some() => {}
        }
    }
}

async fn follow_entries(agents: Weak<Agents>, added: Arc<Added>) {
    loop {
        let next = added.tenants.lock().pop_first();
        let Some(tenant) = next else {
            added.bell.notified().await;
            continue;
        };
        let Some(agents) = agents.upgrade() else { return };
        let state = agents.state.lock();
        let Some(own) = state.tenants.get(&tenant) else { continue };
        let entries = agents.documents.list(tenant).into();
        own.iter().for_each(|agent| agent.mind.set(&agent.config, &entries, &agent.mind.library()));
    }
}
