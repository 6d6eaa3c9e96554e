//! AI agents of a node: learnt, started, started again after a fault, and stopped before the node is.
//!
//! What an agent is stands in `tidegate-ai`; here it meets the node's ports. A seat whose run ends by a fault gives its contacts back to their
//! queues, with their seniority, before it is tried again. Among several nodes the seats are served where the cell is led: a new leader reads
//! their conversations and goes on. People have the same FAQs beside them: [`Beside`] drafts, and keeps what they made of it.

mod added;
pub mod judged;
pub mod learning;
pub mod model;
pub mod outcomes;
pub mod trust;

use crate::system::random;
use anyhow::{Context, anyhow};
use judged::Kept;
use model::ModelConfig;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tidegate_ai::internal::serve_within;
use tidegate_ai::mind::{BEFORE_MAX, Line, Question, Speaker};
use tidegate_ai::rim::give_back;
use tidegate_ai::{AiAgent, AiError, Learnt as LearntModes, Mind, Modes, Ports};
use tidegate_answers::dialogue::{Found, LABELS, Mode};
use tidegate_answers::faq::{Faq, FaqError, Finding, Format};
use tidegate_answers::signals::{Mood, Signals};
use tidegate_channels::desk::{Assistant, Draft, Hint, Judged, Said};
use tidegate_model::policy::AgentProfile;
use tidegate_model::port::BoxFuture;
use tidegate_model::{ClassName, Millis, SeatId, TenantId};
use tidegate_router::documents::Documents;
use tidegate_router::node::Cells;
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

/// Before a seat whose run ended by a fault is tried again.
const PAUSE: Duration = Duration::from_secs(1);
/// How long a draft may take beside an alert, and without one.
const ALERT_WITHIN: Duration = Duration::from_millis(300);
const DRAFT_WITHIN: Duration = Duration::from_secs(20);

/// An AI agent as configured.
#[derive(Clone, Debug, PartialEq)]
pub struct AiConfig {
    /// The tenant.
    pub tenant: TenantId,
    /// Its seat.
    pub seat: SeatId,
    /// The seat's profile in the roster.
    pub profile: AgentProfile,
    /// What it may do.
    pub agent: AiAgent,
    /// What it answers from.
    pub faqs: Vec<Faq>,
    /// A language model for what the FAQs have no sure answer to.
    pub model: Option<ModelConfig>,
    /// Where trust stands that follows from outcomes, and what it says.
    pub trust: Option<PathBuf>,
    /// Whether the node writes that file itself.
    pub learns: bool,
    pub trusted: BTreeMap<String, Mode>,
}

impl AiConfig {
    /// As the roster takes it.
    pub fn profile(&self) -> (SeatId, AgentProfile) {
        (self.seat, self.profile.clone())
    }
}

/// Reads a FAQ's file.
///
/// # Errors
/// What is wrong with it, with its name.
pub fn read_faq(path: &Path) -> anyhow::Result<(Faq, Vec<Finding>)> {
    let shown = path.display();
    let format = Format::of(&shown.to_string());
    let format = format.ok_or_else(|| anyhow!("{shown} is not a FAQ file; use .toml or .csv"))?;
    let bytes = std::fs::read(path).with_context(|| format!("{shown} cannot be read"))?;
    Faq::read(&bytes, format).map_err(|error| {
        let findings: String = match &error {
            FaqError::Empty { findings } => findings.iter().take(20).map(|finding| format!("\n  {finding}")).collect(),
            _ => String::new(),
        };
        anyhow!("{shown}: {error}{findings}")
    })
}

/// An AI agent that has learnt its FAQs.
pub struct Learnt {
    config: AiConfig,
    mind: Arc<dyn Mind>,
}

/// Learns the FAQs of all AI agents: some milliseconds each, half a minute for one with thousands of phrasings.
pub async fn learn(configs: Vec<AiConfig>, documents: &Arc<Documents>) -> anyhow::Result<Vec<Learnt>> {
    let mut learnt = Vec::new();
    for mut config in configs {
        let faqs = std::mem::take(&mut config.faqs);
        // A table of the running seat's own: the configuration that it came from is compared with later ones.
        config.agent.modes.learnt = LearntModes::new(std::mem::take(&mut config.trusted));
        let sources = added::Sources { tenant: config.tenant, faqs, model: config.model.clone(), documents: Arc::clone(documents) };
        let mind = added::Current::start(sources).await?;
        learnt.push(Learnt { config, mind });
    }
    Ok(learnt)
}

/// What answers for an AI agent, and what it may answer.
#[derive(Clone)]
struct Helper {
    mind: Arc<dyn Mind>,
    modes: Modes,
}

/// Help for people: drafts of what answers for their tenant's AI agents, and alerts.
pub struct Beside {
    /// All AI agents of a tenant, in the order of the configuration.
    tenants: BTreeMap<TenantId, Vec<Helper>>,
    kept: Kept,
}

impl Beside {
    /// Help where there are AI agents; judgements are kept below `dir`.
    pub fn of(learnt: &[Learnt], dir: &Path) -> anyhow::Result<Option<Arc<dyn Assistant>>> {
        if learnt.is_empty() {
            return Ok(None);
        }
        let mut tenants: BTreeMap<TenantId, Vec<Helper>> = BTreeMap::new();
        for Learnt { config, mind } in learnt {
            tenants.entry(config.tenant).or_default().push(Helper { mind: Arc::clone(mind), modes: config.agent.modes.clone() });
        }
        Ok(Some(Arc::new(Self { tenants, kept: Kept::open(&dir.join("drafts"))? })))
    }
}

impl Assistant for Beside {
    fn hint(&self, tenant: TenantId, question: &str, before: Vec<Said>) -> BoxFuture<Option<Hint>> {
        let Some(minds) = self.tenants.get(&tenant).cloned() else { return Box::pin(std::future::ready(None)) };
        let signals = Signals::of(question);
        let mood = match signals.mood {
            Mood::Angry => Some("angry"),
            Mood::Unhappy => Some("unhappy"),
            _ => None,
        };
        let alert = signals.topics.iter().next().map(|topic| topic.name()).or(mood).map(str::to_owned);
        let before = lines(before);
        let question = Question { text: question.to_owned(), before: before[before.len().saturating_sub(BEFORE_MAX)..].to_vec() };
        Box::pin(async move {
            // An alert is for now: it waits for no model.
            let within = if alert.is_some() { ALERT_WITHIN } else { DRAFT_WITHIN };
            // Without an answer the agent writes one, as ever.
            let found = tokio::time::timeout(within, drafted(&minds, question)).await.ok().flatten();
            Some(Hint { draft: found.map(|found| Draft { text: found.text, source: found.source }), alert })
        })
    }

    fn summary(&self, tenant: TenantId, said: Vec<Said>) -> BoxFuture<Option<String>> {
        let minds = self.tenants.get(&tenant).cloned().unwrap_or_default();
        Box::pin(async move {
            let summed = async {
                for Helper { mind, .. } in &minds {
                    if let Some(summary) = mind.summary(lines(said.clone())).await {
                        return Some(summary);
                    }
                }
                None
            };
            tokio::time::timeout(DRAFT_WITHIN, summed).await.ok().flatten()
        })
    }

    fn judged(&self, judged: Judged) {
        self.kept.keep(&judged);
    }
}

/// What one of them is sure of, or else the first answer that one finds; what is people's alone is drafted by nobody.
async fn drafted(minds: &[Helper], question: Question) -> Option<Found> {
    let may = |found: &Found, modes: &Modes| modes.of(found) != Mode::Person;
    if let Some((found, modes)) = minds.iter().find_map(|one| Some((one.mind.sure(&question.text)?, &one.modes))) {
        return may(&found, modes).then_some(found);
    }
    for Helper { mind, modes } in minds {
        let found = mind.ask(question.clone()).await.ok().and_then(|reply| reply.found);
        if let Some(found) = found.filter(|found| may(found, modes)) {
            return Some(found);
        }
    }
    None
}

/// What was said, without the label that customers read.
fn lines(said: Vec<Said>) -> Vec<Line> {
    let line = |Said { by_customer, text }| {
        let text = LABELS.iter().find_map(|label| text.strip_prefix(label)).map_or(text.clone(), str::to_owned);
        Line { by: if by_customer { Speaker::Customer } else { Speaker::Agent }, text }
    };
    said.into_iter().map(line).collect()
}

/// AI agents that serve.
#[derive(Debug)]
pub struct AiSeats {
    stop: watch::Sender<bool>,
    seats: Vec<JoinHandle<()>>,
    trusted: BTreeMap<(TenantId, SeatId), LearntModes>,
}

impl AiSeats {
    /// Signs the seats in.
    pub fn start(learnt: Vec<Learnt>, cells: &Cells) -> Self {
        let (stop, stopped) = watch::channel(false);
        let of = |one: &Learnt| ((one.config.tenant, one.config.seat), one.config.agent.modes.learnt.clone());
        let trusted = learnt.iter().map(of).collect();
        let seated = |Learnt { config: AiConfig { tenant, seat, agent, .. }, mind }| {
            let ports = Ports { tenant, seat, run: 0, seats: Arc::new(cells.clone()), ingress: Arc::new(cells.clone()) };
            Seated { ports, agent, mind, cells: cells.clone() }
        };
        let serve = |seated: Seated| match cells.of(seated.ports.tenant).cluster() {
            None => tokio::spawn(keep(seated, stopped.clone())),
            Some(_) => tokio::spawn(follow(cells.clone(), seated, stopped.clone())),
        };
        let seats = learnt.into_iter().map(seated).map(serve).collect();
        Self { stop, seats, trusted }
    }

    /// What each seat is trusted with: the tables that it reads.
    pub fn trusted(&self) -> BTreeMap<(TenantId, SeatId), LearntModes> {
        self.trusted.clone()
    }

    /// A seat is trusted with other things from its next answer on.
    pub fn trust(&self, tenant: TenantId, seat: SeatId, modes: BTreeMap<String, Mode>) {
        if let Some(trusted) = self.trusted.get(&(tenant, seat)) {
            trusted.set(modes);
        }
    }

    /// The seats take no more; their contacts wait for the next start.
    pub async fn stop(self) {
        let _ = self.stop.send(true);
        for seat in self.seats {
            if let Err(error) = seat.await {
                tracing::error!(%error, "an AI agent's supervisor panicked");
            }
        }
    }
}

/// How long a stopping node waits for an AI agent to sign off.
const SIGN_OFF_MAX: Duration = Duration::from_secs(3);

/// An AI agent and its seat.
#[derive(Clone)]
struct Seated {
    ports: Ports,
    agent: AiAgent,
    mind: Arc<dyn Mind>,
    cells: Cells,
}

/// A class's `idle_close_after` in the active policy.
fn idle_limit(cells: &Cells, tenant: TenantId, name: ClassName) -> BoxFuture<Option<Millis>> {
    let limit = cells.of(tenant).query(tenant, move |machine| {
        let policy = machine.base_policy()?;
        let class = policy.classes.iter().find(|class| ClassName::of(&class.name) == name);
        Some(class.and_then(|class| class.idle_close_after).unwrap_or(policy.idle_close_after))
    });
    Box::pin(async move { limit.await.ok().flatten() })
}

/// Serves on a seat for as long as this node leads the cell that decides for it.
async fn follow(cells: Cells, seated: Seated, stopped: watch::Receiver<bool>) {
    let (tenant, mut reign) = (seated.ports.tenant, None);
    loop {
        let node = cells.of(tenant);
        let Some(cluster) = node.cluster() else { return };
        let left = async {
            let mut residents = node.residents();
            while residents.contains(&tenant) {
                residents = node.residents_after(&residents).await;
            }
        };
        let mut told = stopped.clone();
        let over = async move {
            let _ = told.wait_for(|stopped| *stopped).await;
        };
        let mut served = JoinSet::new();
        if reign.is_some() {
            served.spawn(keep(seated.clone(), stopped.clone()));
        }
        tokio::select! {
            // Dropped without a farewell: whoever leads now has signed the seat in, and would hear that it is gone.
            next = cluster.reign_after(reign) => reign = next,
            () = left => reign = None,
            () = over => {
                // Without a majority its last command is never answered. The next leader signs the seat in again anyway.
                let _unanswered = tokio::time::timeout(SIGN_OFF_MAX, served.join_next()).await;
                return;
            }
        }
    }
}

/// Serves on a seat until it is told to stop, over faults and panics.
async fn keep(Seated { mut ports, agent, mind, cells }: Seated, mut stopped: watch::Receiver<bool>) {
    let run = || random().map(|bytes| u128::from_be_bytes(std::array::from_fn(|at| bytes[at]))).unwrap_or_default();
    while !*stopped.borrow_and_update() {
        ports.run = run();
        let mut told = stopped.clone();
        let until = async move {
            let _ = told.wait_for(|stopped| *stopped).await;
        };
        // A task of its own for its panics, which ends with this one.
        let mut run_of_seat = JoinSet::new();
        let (cells, tenant) = (cells.clone(), ports.tenant);
        let limit = move |class| idle_limit(&cells, tenant, class);
        run_of_seat.spawn(serve_within(ports.clone(), agent.clone(), Arc::clone(&mind), limit, until));
        let Some(served) = run_of_seat.join_next().await else { return };
        match served {
            Ok(Ok(())) | Ok(Err(AiError::Closed(_))) => return,
            Ok(Err(error @ AiError::Replaced)) => {
                tracing::error!(tenant = ports.tenant.0, seat = %ports.seat, %error, "an AI agent has stopped");
                return;
            }
            Ok(Err(error)) => tracing::error!(tenant = ports.tenant.0, seat = %ports.seat, %error, "an AI agent is restarting"),
            Err(error) => tracing::error!(tenant = ports.tenant.0, seat = %ports.seat, %error, "an AI agent is restarting"),
        }
        ports.run = run();
        if let Err(error) = give_back(&ports).await {
            tracing::error!(tenant = ports.tenant.0, seat = %ports.seat, %error, "an AI agent's contacts could not be returned to the queue");
            return;
        }
        tokio::select! {
            () = tokio::time::sleep(PAUSE) => {}
            _ = stopped.changed() => {}
        }
    }
}
