//! The [`Runner`]: keeps a job for each tenant whose campaigns have work on this node, and none for the others.

use super::dialler::Dialler;
use super::follow_ups;
use super::metrics::Metrics;
use super::status::{Idle, Live, Reason};
use super::tenant::{Parts, Process, Tenant, number};
use crate::address::Channel;
use crate::data::{Campaign, Data, State};
use crate::error::{Error, Language, Result, text};
use crate::settings::Settings;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_feature::{Job, JobRunner};
use tidegate_model::TenantId;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

/// How soon a new leader takes over, and a failed turn is repeated.
const PAUSE: Duration = Duration::from_millis(500);
const DRAIN_MAX: Duration = Duration::from_secs(10);

pub(crate) struct Runner {
    pub(super) parts: Arc<Parts>,
    process: Arc<Process>,
    workers: Mutex<HashMap<TenantId, Arc<Worker>>>,
    wake: Notify,
}

pub(super) struct Worker {
    pub(super) tenant: Tenant,
    /// Whoever holds it runs in a task of its own: a turn must not be cancelled halfway.
    pub(super) dialler: tokio::sync::Mutex<Option<Dialler>>,
    /// Why each running campaign is idle, or why all are.
    idle: Mutex<Result<BTreeMap<u32, Option<Idle>>>>,
    /// The data in which the last turn found no work.
    rests_on: Mutex<Weak<Data>>,
}

impl Runner {
    pub(crate) fn new(parts: Parts) -> Arc<Self> {
        let node = parts.cells.first().clone();
        let (is_draining, starting, workers, wake) = Default::default();
        let handover = Mutex::new((0, Instant::now()));
        let process =
            Process { metrics: Metrics::export(&node), is_draining, starting, handover, started_at: node.cell().log_time() };
        let runner = Arc::new(Self { parts: parts.into(), process: process.into(), workers, wake });
        let gauge = |name, help, counts: fn(Option<Reason>) -> bool| {
            let runner = Arc::downgrade(&runner);
            node.gauges().export(name, help, move || runner.upgrade().map_or(0, |runner| runner.count(counts)));
        };
        gauge("tidegate_campaigns_running", "Campaigns that this node runs", |_| true);
        gauge("tidegate_campaigns_blocked", "Running campaigns whose line, provider or queue does not work", |reason| {
            matches!(reason, Some(Reason::ChannelUnavailable | Reason::NoQueue | Reason::Unavailable))
        });
        runner
    }

    fn count(&self, counts: fn(Option<Reason>) -> bool) -> u64 {
        let of = |worker: &Arc<Worker>| {
            worker.idle.lock().iter().flatten().filter(|(_, idle)| counts(idle.as_ref().map(|idle| idle.reason))).count()
        };
        self.workers.lock().values().map(of).sum::<usize>() as u64
    }

    pub(super) fn tenant(&self, id: TenantId) -> Tenant {
        Tenant { id, parts: Arc::clone(&self.parts), process: Arc::clone(&self.process) }
    }

    pub(super) fn worker(&self, id: TenantId) -> Arc<Worker> {
        let new = || Worker {
            tenant: self.tenant(id),
            dialler: None.into(),
            idle: Ok(BTreeMap::new()).into(),
            rests_on: Mutex::default(),
        };
        Arc::clone(self.workers.lock().entry(id).or_insert_with(|| Arc::new(new())))
    }

    /// Runs until it is dropped.
    pub(crate) async fn run(self: Arc<Self>, jobs: JobRunner) {
        let store = &self.parts.store;
        loop {
            for id in store.tenants().into_iter().filter(|id| store.term(*id).is_ok()) {
                let (worker, data) = (self.worker(id), store.cached(id));
                if data.as_ref().is_none_or(|data| Arc::as_ptr(data) != worker.rests_on.lock().as_ptr()) {
                    jobs.start(Job::new("campaign-dialler", worker, Worker::work).instance(id.0));
                }
                if data.is_some_and(|data| data.campaigns().any(follow_ups::listens)) {
                    jobs.start(Job::new("campaign-triggers", self.tenant(id), follow_ups::follow).instance(id.0));
                }
            }
            let _either_way = timeout(PAUSE, self.wake.notified()).await;
        }
    }

    /// Passes on the opt-outs that wait on this node. Runs until it is dropped.
    pub(crate) async fn deliver_opt_outs(&self) {
        Arc::clone(&self.parts.spool).run().await;
    }

    /// Acts on a change of state. Afterwards, a campaign that does not run begins no attempt.
    pub(crate) async fn sync(&self, tenant: TenantId) {
        let worker = self.worker(tenant);
        let _repeated_by_the_task = tokio::spawn(async move { worker.turn().await }).await;
        self.wake.notify_one();
    }

    /// Before a drain: begins no more attempts, and waits for the messages that are being sent.
    pub(crate) async fn finish(&self) {
        self.process.is_draining.store(true, Ordering::Release);
        let workers: Vec<_> = self.workers.lock().values().cloned().collect();
        let quiet = async {
            for worker in workers {
                drop(worker.dialler.lock().await);
            }
            drop(self.process.starting.write().await);
        };
        let _the_rest_is_lost = timeout(DRAIN_MAX, quiet).await;
    }

    /// Whether a campaign with these settings can start.
    pub(crate) async fn check(&self, tenant: TenantId, settings: &Settings) -> Result<()> {
        let node = self.parts.cells.of(tenant);
        if settings.channel == Channel::Email && self.parts.public_url.is_none() {
            return Err(Error::refused(text(
                "Unsubscribe links need the server's public address. Set http.public_url in its configuration, and restart it.",
                "退订链接需要服务器的公开地址。请在服务器配置中设置 http.public_url，然后重启。",
            )));
        }
        if !settings.triggers.is_empty() && node.events().is_none() {
            return Err(Error::refused(text("Triggers need a server that keeps events.", "触发规则需要服务器保存事件。")));
        }
        Ok(())
    }

    pub(crate) async fn live(&self, tenant: TenantId, campaign: &Campaign, language: Language) -> Live {
        let worker = self.worker(tenant);
        let idle = match (self.parts.store.term(tenant).as_ref(), worker.idle.lock().as_ref()) {
            _ if worker.tenant.is_restored(campaign) => Some(Reason::Restored.idle()),
            _ if campaign.state == State::Paused => {
                campaign.paused_for.as_ref().map(|cause| Reason::ChannelUnavailable.idle().because(cause))
            }
            _ if campaign.state != State::Running => None,
            (Err(error), _) | (_, Err(error)) => Some(Reason::Unavailable.idle().because(error.text.get(language))),
            (_, Ok(all)) => all.get(&campaign.id).cloned().flatten(),
        };
        let abandon_cap_percent = campaign.rules().abandon_cap_percent;
        let live = Live { idle: idle.map(|idle| idle.translated(language)), abandon_cap_percent, ..Live::default() };
        let views = worker.tenant.views().await.unwrap_or_default();
        let Some(view) = views.iter().find(|view| number(view.id) == campaign.id) else { return live };
        Live {
            in_progress: view.attempts.len() as u32,
            answered: view.answered,
            abandoned: view.abandoned,
            fallback: view.has_fallen_back,
            ..live
        }
    }
}

impl Worker {
    async fn work(self: Arc<Self>) {
        while let Some(pause) = self.turn().await {
            if pause.is_zero() { tokio::task::yield_now().await } else { sleep(pause).await }
        }
    }

    /// Gives the pause before the next turn, if there is to be one.
    async fn turn(&self) -> Option<Duration> {
        let mut slot = self.dialler.lock().await;
        let turn = async {
            let dialler = match slot.take() {
                Some(dialler) => slot.insert(dialler),
                None => slot.insert(Dialler::load(&self.tenant).await?),
            };
            let pause = dialler.turn().await?;
            *self.idle.lock() = Ok(dialler.runs.iter().map(|(id, run)| (*id, run.idle.clone())).collect());
            *self.rests_on.lock() = if pause.is_none() { Arc::downgrade(&dialler.data) } else { Weak::new() };
            Ok(pause)
        };
        let pause = turn.await.unwrap_or_else(|error: Error| {
            if self.idle.lock().is_ok() {
                tracing::info!(tenant = self.tenant.id.0, "campaigns are interrupted on this node: {}", error.text.en);
            }
            *self.idle.lock() = Err(error);
            None
        });
        if let Some(dialler) = slot.take_if(|_| pause.is_none()) {
            dialler.close().await;
        }
        pause
    }
}
