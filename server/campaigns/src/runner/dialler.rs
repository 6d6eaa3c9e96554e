//! The [`Dialler`] of a tenant: follows the store and the log, gives each campaign its turn and collects results.
//!
//! It holds nothing that cannot be read again. After any error it is dropped, and a new one is loaded as after a failover.

use super::launch::end;
use super::results::{Finished, RowKey, needs_closing};
use super::run::{Ledger, Run};
use super::status::Reason;
use super::tenant::{Tenant, Thread, busy, number};
use crate::data::{Campaign, Data};
use crate::error::{Error, Result};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_model::campaign::{Attempt, AttemptResult, AttemptStage, CampaignAct, CampaignView, Mode, Pacing};
use tidegate_model::output::{Outcome, Refusal};
use tidegate_services::{no_leader, wall_ms};
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// Between two looks at the pacer while rows are due or attempts are in progress, and otherwise.
const BUSY_PAUSE: Duration = Duration::from_millis(20);
const QUIET_PAUSE: Duration = Duration::from_millis(250);
/// The least time between two writes of results.
const STORE_EVERY: Duration = Duration::from_millis(250);
/// Attempts that a campaign begins in one turn, unless it must share agents.
const BEGINS_MAX: usize = 16;

pub(super) struct Dialler {
    tenant: Tenant,
    term: u64,
    /// What the agendas and the history have seen.
    pub(super) data: Arc<Data>,
    pub(super) runs: BTreeMap<u32, Run>,
    pub(super) ledger: Ledger,
    storing: Option<JoinHandle<Result<Vec<RowKey>>>>,
    store_at: Instant,
    turn: u64,
}

impl Dialler {
    pub(super) async fn load(tenant: &Tenant) -> Result<Self> {
        // In this order: an attempt that the log no longer shows is in the store, and a confirmed leader has the whole store.
        tenant.catch_up().await?;
        let views = tenant.views().await?;
        let term = tenant.confirmed_term().await?;
        let (data, mut ledger) = (tenant.data().await?, Ledger::default());
        ledger.serials.extend(views.iter().map(|view| (number(view.id), view.serial)));
        for attempt in views.iter().flat_map(|view| &view.attempts) {
            let key = attempt.key;
            let row = data.campaign(number(key.campaign)).ok().and_then(|campaign| campaign.row(key.row));
            ledger.take(key, attempt.conversation, row.and_then(|row| row.addresses.get(usize::from(key.address)).cloned()));
            let was_cut_off = tenant.node().cluster().is_none() && attempt.changed_at <= tenant.process.started_at;
            if was_cut_off && attempt.stage == AttemptStage::Dialling {
                tokio::spawn(end(tenant.clone(), Thread::of(attempt), AttemptResult::Lost));
            }
        }
        let (data, runs) = Default::default();
        Ok(Self { tenant: tenant.clone(), term, data, runs, ledger, storing: None, store_at: Instant::now(), turn: 0 })
    }

    /// Does what can be done now. Gives the pause before the next turn, or none if there is no work until the store changes.
    pub(super) async fn turn(&mut self) -> Result<Option<Duration>> {
        self.follow_store().await?;
        let mut views = self.tenant.views().await?;
        let is_behind = views.iter().any(|view| view.serial < self.serial(view));
        if self.put_pacing(&views).await? || is_behind {
            self.tenant.catch_up().await?;
            views = self.tenant.views().await?;
        }
        self.collect(&views)?;
        let has_more = self.dial(&mut views).await?;
        self.store();
        let is_storing = self.storing.is_some() || !self.ledger.batch.is_empty();
        let is_due = |run: &Run| run.idle.as_ref().is_some_and(|idle| matches!(idle.reason, Reason::NoAgents | Reason::RateLimit));
        Ok(if has_more {
            Some(Duration::ZERO)
        } else if is_storing || !self.ledger.in_use.is_empty() || self.runs.values().any(is_due) {
            Some(BUSY_PAUSE)
        } else {
            (!self.runs.is_empty()).then_some(QUIET_PAUSE)
        })
    }

    fn serial(&self, view: &CampaignView) -> u64 {
        self.ledger.serials.get(&number(view.id)).copied().unwrap_or(0)
    }

    async fn follow_store(&mut self) -> Result<()> {
        let freed = match self.storing.take_if(|task| task.is_finished()) {
            Some(task) => task.await.map_err(Error::internal)??,
            None => Vec::new(),
        };
        let data = self.tenant.data().await?;
        if self.tenant.parts.store.term(self.tenant.id)? != self.term {
            return Err(no_leader());
        }
        if !Arc::ptr_eq(&data, &self.data) {
            self.learn(&data);
            self.data = data;
        }
        for (id, row) in freed {
            self.ledger.free((id, row));
            if let Some((run, row)) = self.runs.get_mut(&id).zip(self.data.campaign(id).ok().and_then(|own| own.row(row))) {
                run.agenda.put(row);
            }
        }
        Ok(())
    }

    fn learn(&mut self, data: &Data) {
        let (had_runs, unseen) = (!self.runs.is_empty(), Campaign::default());
        self.runs.retain(|id, run| data.campaign(*id).is_ok_and(|now| self.tenant.runs(now) && now.revision == run.revision));
        if !data.campaigns().any(|campaign| self.tenant.runs(campaign)) {
            return;
        }
        self.ledger.history.forget_old(wall_ms());
        for campaign in data.campaigns() {
            let before = self.data.campaign(campaign.id).ok().filter(|_| had_runs).unwrap_or(&unseen);
            for row in campaign.changed_since(before) {
                self.ledger.history.learn(row);
                self.runs.get_mut(&campaign.id).into_iter().for_each(|run| run.agenda.put(row));
            }
            if self.tenant.runs(campaign) {
                self.runs.entry(campaign.id).or_insert_with(|| Run::new(campaign));
            }
        }
    }

    /// Makes the tenant's pacing agree with the store, and says whether that changed anything.
    async fn put_pacing(&mut self, views: &[CampaignView]) -> Result<bool> {
        let mut has_changed = false;
        for view in views {
            let act = match number(view.id) {
                id if self.data.campaign(id).is_err() => CampaignAct::Remove,
                id if view.pacing.is_running && !self.runs.contains_key(&id) => {
                    CampaignAct::Put(Pacing { is_running: false, ..view.pacing })
                }
                _ => continue,
            };
            self.tenant.change(number(view.id), act).await?;
            has_changed = true;
        }
        for (id, run) in &mut self.runs {
            let is_current = views.iter().any(|view| number(view.id) == *id && view.pacing == run.pacing);
            if is_current || run.idle.as_ref().is_some_and(|idle| idle.until_ms > Some(wall_ms())) {
                continue;
            }
            let again = wall_ms() + 5_000;
            match self.tenant.change(*id, CampaignAct::Put(run.pacing)).await? {
                Outcome::Refused(Refusal::UnknownQueue) => run.idle = Some(Reason::NoQueue.until(again)),
                Outcome::Refused(why) => run.idle = Some(Reason::Unavailable.until(again).because(why.slug())),
                _ => has_changed = true,
            }
        }
        Ok(has_changed)
    }

    /// Moves finished attempts into the next batch. It fails if the log shows the work of another runner.
    fn collect(&mut self, views: &[CampaignView]) -> Result<()> {
        let mut missing = self.ledger.in_use.values().filter(|used| used.awaited.is_some()).count();
        for attempt in views.iter().flat_map(|view| &view.attempts) {
            let id = number(attempt.key.campaign);
            let used = self.ledger.in_use.get_mut(&(id, attempt.key.row));
            let Some(used) = used.filter(|used| used.awaited == Some(attempt.conversation)) else { continue };
            missing -= 1;
            let is_in_outage = self.runs.get(&id).is_some_and(|run| observe(&self.tenant, run, attempt));
            if attempt.stage == AttemptStage::Finished {
                used.awaited = None;
                if let Some(run) = self.runs.get(&id) {
                    let excused = observe_refusal(&self.tenant, run, attempt, used.detail.get());
                    self.ledger.batch.excused.extend(excused.into_iter().map(|(row, attempt)| ((id, row), attempt)));
                }
                self.ledger.batch.finished.push(Finished { attempt: *attempt, detail: used.detail.get().cloned(), is_in_outage });
            }
        }
        let agrees = missing == 0 && views.iter().all(|view| view.serial == self.serial(view));
        if agrees { Ok(()) } else { Err(busy("its attempts are being read again")) }
    }

    /// The campaign that dialled longest ago goes first. Says whether there is more to do at once.
    async fn dial(&mut self, views: &mut [CampaignView]) -> Result<bool> {
        let has_agents = |pacing: &Pacing| !matches!(pacing.mode, Mode::Agentless | Mode::Message);
        let are_agents_shared = self.runs.values().filter(|run| has_agents(&run.pacing)).count() > 1;
        views.sort_by_key(|view| self.runs.get(&number(view.id)).map(|run| run.turn));
        let mut has_more = false;
        for view in views {
            let Some(run) = self.runs.get_mut(&number(view.id)).filter(|run| run.pacing == view.pacing) else { continue };
            let most = if are_agents_shared && has_agents(&view.pacing) { 1 } else { BEGINS_MAX };
            if self.tenant.process.is_draining.load(Ordering::Acquire) {
                run.idle = Some(Reason::Unavailable.idle().because("The node is shutting down."));
            } else if self.tenant.awaits_opt_outs(self.term) {
                run.idle = Some(Reason::Unavailable.idle().because("Opt-outs from a time without a leader are being stored."));
            } else if self.tenant.parts.store.uploads(self.tenant.id).is_importing() {
                run.idle = Some(Reason::Unavailable.idle().because("A do-not-call file is being imported."));
            } else if !view.has_queue {
                run.idle = Some(Reason::NoQueue.idle());
            } else if run.dial(&self.tenant, &mut self.ledger, &self.data, view, most).await? {
                self.turn += 1;
                run.turn = self.turn;
                return Ok(true);
            }
            has_more |= run.idle.is_none();
        }
        Ok(has_more)
    }

    /// One batch is written at a time, while dialling goes on.
    fn store(&mut self) {
        if self.storing.is_some() {
            return;
        }
        let ledger = &self.ledger;
        let closing = self.data.campaigns().filter(|own| needs_closing(&self.tenant, own, ledger.rows_in_use(own.id).count()));
        self.ledger.batch.closing = closing.map(|own| (own.id, ledger.rows_in_use(own.id).collect())).collect();
        let batch = &mut self.ledger.batch;
        if !batch.is_empty() && (Instant::now() >= self.store_at || !batch.closing.is_empty()) {
            self.store_at = Instant::now() + STORE_EVERY;
            self.storing = Some(tokio::spawn(std::mem::take(batch).store(self.tenant.clone())));
        }
    }

    /// Waits for the batch that is being written. A successor must not pick a row that it is about to change.
    pub(super) async fn close(self) {
        if let Some(storing) = self.storing {
            let _read_again = storing.await;
        }
    }
}

/// Tells the circuit breaker what an attempt says of its channel, and returns whether there is an outage.
fn observe(tenant: &Tenant, run: &Run, attempt: &Attempt) -> bool {
    let (mut throttle, at) = (run.throttle.lock(), tenant.real_ms(attempt.changed_at));
    match (attempt.answered_at, attempt.result) {
        (Some(answered_at), _) => throttle.worked(tenant.real_ms(answered_at)),
        (_, Some(AttemptResult::Failed)) => throttle.failed(attempt.key.serial, at),
        (_, Some(AttemptResult::Lost)) if attempt.mode == Mode::Message => throttle.failed(attempt.key.serial, at),
        (_, None | Some(AttemptResult::Lost | AttemptResult::Skipped | AttemptResult::Cancelled)) => {}
        (_, Some(result)) if refusal(result).is_some() => {}
        _ => throttle.worked(at),
    }
    throttle.has_outage()
}

/// How an attempt with this result was refused, if it was.
const fn refusal(result: AttemptResult) -> Option<&'static str> {
    match result {
        AttemptResult::Invalid => Some("the number or address is unknown or not allowed"),
        AttemptResult::Rejected => Some("the call was declined"),
        _ => None,
    }
}

/// The same for a run of refusals, once for each finished attempt. Gives the rows and attempts to excuse.
fn observe_refusal(tenant: &Tenant, run: &Run, attempt: &Attempt, detail: Option<&String>) -> Vec<(u32, u32)> {
    let mut throttle = run.throttle.lock();
    let key = attempt.key;
    let result = attempt.result.filter(|_| attempt.answered_at.is_none());
    if let Some(usual) = result.and_then(refusal) {
        let cause = format!("Many attempts in a row were refused: {}", detail.map_or(usual, String::as_str));
        return throttle.refused(key.serial, (key.row, key.attempt.into()), &cause, tenant.real_ms(attempt.changed_at));
    }
    if matches!(result, Some(AttemptResult::Failed | AttemptResult::Lost | AttemptResult::Skipped | AttemptResult::Cancelled)) {
        throttle.skipped(key.serial);
    }
    Vec::new()
}
