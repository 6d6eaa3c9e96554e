//! One run: sets the tenant up, starts each customer when due whatever became of the others, and closes both ledgers.

use crate::api::{Counters, PAUSE, RETRY_MAX};
use crate::browser::{Page, Visitor};
use crate::carriers::Carriers;
use crate::customer::{Customer, Habits};
use crate::ledger::{self, Entry, NodeLedger};
use crate::meter::Meter;
use crate::report::Played;
use crate::{Channel, Error, Report, Script, Target, Widget, agent, check_limits, events, peak_plans, random_hex};
use futures_util::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// Requests to the API at once.
const AT_ONCE: usize = 8;
/// How far the clocks of shards may differ.
const SKEW: Duration = Duration::from_secs(2);

/// How far a desk has come with a conversation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    Waiting,
    Assigned,
    Ended,
}

/// What the customers and agents of a run share.
pub(crate) struct Run {
    pub script: Script,
    pub target: Target,
    pub habits: Vec<Habits>,
    pub carriers: Arc<Carriers>,
    /// By demand: what the widget loads, and the visitors who have finished and may return.
    pub pages: Vec<Page>,
    pub visitors: Mutex<Vec<VecDeque<Visitor>>>,
    pub played: Mutex<Played>,
    /// Makes this run's customers differ from those of any other.
    pub id: String,
    start: OnceLock<Instant>,
    pub meter: Mutex<Meter>,
    ledger: Mutex<BTreeMap<String, Entry>>,
    /// Customers whose protocol does not show an assignment hear of it from the desks.
    pub stages: Mutex<HashMap<String, watch::Sender<Stage>>>,
}

impl Run {
    pub fn start(&self) -> Instant {
        *self.start.get_or_init(Instant::now)
    }

    /// Nobody arrives or retries after this.
    pub fn end(&self) -> Instant {
        self.start() + self.script.length()
    }

    /// Customers who still wait then leave, however patient they are.
    pub fn cut_off(&self) -> Instant {
        self.end() + (self.script.length() / 4).max(Duration::from_secs(30))
    }

    /// Enters a conversation in the ledger, unless an earlier visit has.
    pub fn register(&self, conversation: &str, channel: Channel) {
        self.ledger.lock().entry(conversation.to_owned()).or_insert_with(|| Entry::new(channel));
    }

    /// Changes a conversation's entry, if it is one of this run's.
    pub fn note(&self, conversation: &str, change: impl FnOnce(&mut Entry)) {
        if let Some(entry) = self.ledger.lock().get_mut(conversation) {
            change(entry);
        }
    }

    pub fn advance(&self, conversation: &str, stage: Stage) {
        if let Some(sender) = self.stages.lock().get(conversation) {
            sender.send_modify(|known| *known = stage.max(*known));
        }
    }

    pub fn error(&self, who: &str, error: impl std::fmt::Display) {
        self.meter.lock().error(format!("{who}: {error}"));
    }
}

/// A drill that is ready to start: the tenant is set up, and the agents are signed in.
pub struct Drill {
    run: Arc<Run>,
    desks: JoinSet<()>,
    is_running: watch::Sender<Option<bool>>,
}

impl Drill {
    /// Checks this machine and the tenant, then replaces the tenant's policy and roster with the script's. `before` is the drill
    /// before this one, if any, whose phones and WeChat mock go on.
    ///
    /// # Errors
    /// A limit is too low, the tenant is not set up for drills, or no node answers.
    pub async fn prepare(script: Script, target: &Target, before: Option<Self>) -> Result<Self, Error> {
        check_limits(&script, target)?;
        target.check(&script).await?;
        let carriers = match before {
            Some(before) => Arc::clone(&before.run.carriers),
            None => Arc::new(Carriers::start(&script, &target.site).await?),
        };
        let (demands, mut pages) = (script.scenario().demand.len(), Vec::new());
        if script.options.widget != Widget::None {
            for demand in 0..demands {
                pages.push(Page::discover(target, demand).await?);
            }
        }
        let run = Arc::new(Run {
            pages,
            visitors: Mutex::new(vec![VecDeque::new(); demands]),
            played: Mutex::new(Played::as_scripted(&script)),
            habits: Habits::of(script.scenario())?,
            meter: Mutex::new(Meter::new(script.length())),
            id: random_hex::<6>()?,
            target: target.clone(),
            start: OnceLock::new(),
            ledger: Mutex::default(),
            stages: Mutex::default(),
            carriers,
            script,
        });
        let (mut desks, is_running) = (JoinSet::new(), watch::Sender::new(None));
        if run.script.is_first_shard() {
            target.reset(&run.script).await?;
            let sign_in = |agent| agent::Agent::sign_in(Arc::clone(&run), agent);
            let mut agents = stream::iter(0..run.script.agents()).map(sign_in).buffer_unordered(AT_ONCE);
            while let Some(agent) = agents.try_next().await? {
                desks.spawn(agent.work(is_running.subscribe()));
            }
        }
        Ok(Self { run, desks, is_running })
    }

    /// What it plays.
    pub fn script(&self) -> &Script {
        &self.run.script
    }

    /// Plays the script from `start` on, and compares the ledgers. Shards must be given the same moment, at least
    /// [`Script::lead`] from now.
    ///
    /// # Errors
    /// No node answers. Ledgers that differ are a result, not an error.
    pub async fn play(&mut self, start: Instant) -> Result<Report, Error> {
        let (run, node, mut reader) = (&self.run, Arc::new(Mutex::new(NodeLedger::default())), JoinSet::new());
        run.start.get_or_init(|| start);
        let (mut customers, regular) = (JoinSet::new(), run.script.arrivals.len());
        // The pages of the rush may open before the start.
        for customer in (regular..run.script.customers()).filter_map(|number| Customer::new(run, number)) {
            customers.spawn(customer.play());
        }
        sleep_until(start.checked_sub(SKEW).unwrap_or(start)).await;
        let before = idle(&run.target, Instant::now() + RETRY_MAX, |_| true).await?;
        reader.spawn(events::follow(run.target.clone(), Arc::clone(&node)).await?);
        self.is_running.send_replace(Some(true));
        // Dropping the set ends the task.
        let mut switching = JoinSet::new();
        if run.script.is_first_shard() {
            switching.spawn(peak_plans::play(Arc::clone(run)));
        }

        for customer in (0..regular).filter_map(|number| Customer::new(run, number)) {
            sleep_until(customer.due).await;
            customers.spawn(customer.play());
            while let Some(ended) = customers.try_join_next() {
                ended.map_err(crashed)?;
            }
        }
        while let Some(ended) = customers.join_next().await {
            ended.map_err(crashed)?;
        }

        let is_whole = run.script.options.shard.1 == 1;
        if !is_whole {
            sleep_until(run.end() + SKEW).await;
        }
        let acknowledged: u64 = run.ledger.lock().values().map(|entry| entry.contacts).sum();
        let rise = |now: Counters| now.offered.saturating_sub(before.offered);
        let is_complete = |now| rise(now) >= acknowledged && node.lock().ended >= rise(now);
        let until = if is_whole { Instant::now() } else { run.cut_off().max(Instant::now()) } + RETRY_MAX;
        let after = idle(&run.target, until, is_complete).await?;
        self.is_running.send_replace(Some(false));
        while let Ok(Some(ended)) = timeout(RETRY_MAX, self.desks.join_next()).await {
            ended.map_err(crashed)?;
        }

        let (mut own, mut unacknowledged) = (std::mem::take(&mut *run.ledger.lock()), 0);
        let doubts = stream::iter(own.iter_mut().filter(|(_, entry)| entry.is_in_doubt));
        let mut found = doubts.map(|(id, entry)| async move { (run.target.look_up(id).await, entry) }).buffer_unordered(AT_ONCE);
        while let Some((transcript, entry)) = found.next().await {
            // A transcript can only add to what was acknowledged.
            let (contacts, messages) = transcript?;
            unacknowledged += contacts.saturating_sub(entry.contacts);
            (entry.contacts, entry.messages) = (entry.contacts.max(contacts), entry.messages.max(messages));
        }
        drop(found);
        let node = std::mem::take(&mut *node.lock());
        let ledger = crate::Comparison { unacknowledged, ..ledger::compare(&own, &node, rise(after), is_whole) };
        let (load, played) = (run.meter.lock().load(), std::mem::take(&mut *run.played.lock()));
        Report::new(&run.script, played, load, ledger, &node)
    }
}

fn crashed(error: tokio::task::JoinError) -> Error {
    Error::Failed(error.to_string())
}

/// The tenant's counters once no contact is open and `holds`, or as they are at `until`.
async fn idle(target: &Target, until: Instant, holds: impl Fn(Counters) -> bool) -> Result<Counters, Error> {
    loop {
        match target.counters().await? {
            Some(now) if now.open == 0 && holds(now) || Instant::now() > until => return Ok(now),
            None if Instant::now() > until => return Err(Error::Failed("the tenant does not answer".into())),
            _ => sleep(PAUSE).await,
        }
    }
}
