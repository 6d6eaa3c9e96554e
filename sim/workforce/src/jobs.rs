//! Long calculations, on threads of low priority, with progress and cancellation.
//!
//! Jobs live in memory, so a job stores what must outlast it. Tenants take turns, and none can occupy every thread.

use crate::error::{Error, ErrorKind, Language, Result, Text, text};
use crate::time::{HOUR_MS, MINUTE_MS};
use parking_lot::{Condvar, Mutex};
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use tidegate_sim::run::{Crew, Part};
use utoipa::ToSchema;

const RUNNING_MAX: usize = 4;
const RUNNING_PER_TENANT_MAX: usize = 2;
const UNFINISHED_PER_TENANT_MAX: usize = 8;
const KEPT_PER_TENANT_MAX: usize = 32;
const KEPT_MS: i64 = 24 * HOUR_MS;
/// An older job is stopped when anybody starts another.
const AGE_MS_MAX: i64 = 30 * MINUTE_MS;
/// Calculations within a request.
const REQUESTS_MAX: usize = 32;
const REQUESTS_PER_TENANT_MAX: usize = 8;
const STACK_BYTES: usize = 8 << 20;

type Work = Box<dyn FnOnce(&Progress) -> Result<Value> + Send>;

/// The jobs of a process.
#[derive(Clone)]
pub struct Jobs(Arc<Shared>);

struct Shared {
    threads_per_job: usize,
    lower_priority: fn(),
    state: Mutex<State>,
    /// Notified when a job's work returns.
    returned: Condvar,
}

#[derive(Default)]
struct State {
    /// The oldest first.
    entries: Vec<Entry>,
    /// Counts jobs and their starts.
    sequence: u64,
    workers: usize,
    /// Calculations within requests, by tenant.
    requests: BTreeMap<u32, usize>,
}

/// How a job stands to its caller's other jobs on the same topic.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Succession {
    /// Only the latest is wanted.
    Replaces,
    /// It holds input that would be lost, so it cancels none and none cancels it.
    Adds,
}

struct Entry {
    id: String,
    tenant: u32,
    topic: String,
    succession: Succession,
    caller_id: String,
    caller_name: String,
    created_ms: i64,
    progress: Arc<Progress>,
    /// Present while it is queued.
    work: Option<Work>,
    /// Its place among all starts, or 0.
    turn: u64,
    /// A cancelled job still has its thread until its work returns.
    has_thread: bool,
    outcome: Option<Result<Value>>,
}

/// Who starts a job or asks for one.
pub(crate) struct Owner<'a> {
    pub tenant: u32,
    pub id: &'a str,
    pub name: &'a str,
    pub sees_all: bool,
    pub language: Language,
}

/// A calculation that runs in the background.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = WorkforceJob)]
pub(crate) struct Job {
    pub id: String,
    /// What it calculates.
    pub topic: String,
    pub state: JobState,
    /// What it is doing, in the caller's language.
    pub stage: Option<String>,
    /// The steps that are done.
    pub done: u64,
    /// The number of steps; 0 while it is unknown.
    pub total: u64,
    pub started_by: String,
    pub created_ms: i64,
    /// Present once it is done. The operation that started it says what it holds.
    pub result: Option<Value>,
    /// Present if it failed.
    pub error: Option<JobError>,
}

/// How far a job is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = WorkforceJobState)]
pub(crate) enum JobState {
    Queued,
    Running,
    Done,
    Failed,
    Cancelled,
}

/// Why a job failed, with the members of a problem.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = WorkforceJobError)]
pub(crate) struct JobError {
    #[serde(rename = "type")]
    pub kind: String,
    pub detail: String,
    pub field: Option<String>,
}

/// A job's side of progress and cancellation, and the threads that play its replications.
pub(crate) struct Progress {
    threads: usize,
    stop: AtomicBool,
    stage: Mutex<Option<Text>>,
    steps: Mutex<(u64, u64)>,
}

impl Progress {
    pub(crate) fn stage(&self, stage: Text) {
        *self.stage.lock() = Some(stage);
    }

    pub(crate) fn set(&self, done: u64, total: u64) {
        *self.steps.lock() = (done.min(total), total);
    }

    /// Fails once the job is cancelled. A stopped simulation returns a partial result, so call this before storing one.
    pub(crate) fn check(&self) -> Result<()> {
        if self.stopped() { Err(Error::cancelled()) } else { Ok(()) }
    }
}

impl Crew for Progress {
    fn play(&self, numbers: &[u64], new_part: &(dyn Fn() -> Part + Sync), play: &(dyn Fn(&mut Part, u64) + Sync)) -> Vec<Part> {
        let next = AtomicUsize::new(0);
        let work = || {
            let mut part = new_part();
            while let Some(number) = numbers.get(next.fetch_add(1, Ordering::Relaxed)) {
                play(&mut part, *number);
                if self.stopped() {
                    break;
                }
            }
            part
        };
        // New threads inherit this thread's priority. If one cannot be started, the others do its share.
        thread::scope(|scope| {
            let helpers = (1..self.threads.min(numbers.len())).filter_map(|_| builder().spawn_scoped(scope, work).ok());
            let helpers: Vec<_> = helpers.collect();
            let mut parts = vec![work()];
            parts.extend(helpers.into_iter().map(|helper| helper.join().unwrap_or_else(|panic| resume_unwind(panic))));
            parts
        })
    }

    fn stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }
}

impl Jobs {
    /// Each job simulates on `threads_per_job` threads. `lower_priority` is called on every thread that starts to calculate.
    pub fn new(threads_per_job: usize, lower_priority: fn()) -> Self {
        Self(Arc::new(Shared { threads_per_job, lower_priority, state: Mutex::default(), returned: Condvar::new() }))
    }

    /// Cancels a tenant's jobs and drops their results.
    pub fn forget(&self, tenant: u32) {
        let mut state = self.0.state.lock();
        for entry in state.entries.iter_mut().filter(|entry| entry.tenant == tenant) {
            entry.stop(Error::cancelled());
        }
        state.entries.retain(|entry| entry.tenant != tenant || entry.has_thread);
    }

    /// Cancels every job. It does not wait for their threads.
    pub fn cancel_all(&self) {
        self.0.state.lock().entries.iter_mut().for_each(|entry| entry.stop(Error::cancelled()));
    }

    /// The numbers of running and of queued jobs.
    pub fn counts(&self) -> (usize, usize) {
        let state = self.0.state.lock();
        let count = |test: fn(&&Entry) -> bool| state.entries.iter().filter(test).count();
        (count(|entry| entry.has_thread), count(|entry| entry.work.is_some()))
    }

    pub(crate) fn progress(&self) -> Progress {
        Progress { threads: self.0.threads_per_job, stop: AtomicBool::new(false), stage: Mutex::default(), steps: Mutex::default() }
    }

    pub(crate) fn spawn(&self, owner: &Owner<'_>, topic: String, succession: Succession, now_ms: i64, work: Work) -> Result<Job> {
        let mut state = self.0.state.lock();
        for entry in &mut state.entries {
            let is_same = entry.tenant == owner.tenant && entry.caller_id == owner.id && entry.topic == topic;
            if is_same && [entry.succession, succession] == [Succession::Replaces; 2] {
                entry.stop(Error::cancelled());
            } else if now_ms - entry.created_ms > AGE_MS_MAX {
                let most = AGE_MS_MAX / MINUTE_MS;
                entry.stop(Error::limit(text!(
                    "The calculation was stopped after {most} minutes.",
                    "计算超过 {most} 分钟，已停止。"
                )));
            }
        }
        if state.of(owner.tenant).filter(|entry| entry.outcome.is_none()).count() >= UNFINISHED_PER_TENANT_MAX {
            return Err(busy(UNFINISHED_PER_TENANT_MAX));
        }
        state.prune(owner.tenant, now_ms);
        if state.workers < RUNNING_MAX {
            let shared = Arc::clone(&self.0);
            builder().spawn(move || shared.work()).map_err(Error::internal)?;
            state.workers += 1;
        }
        state.sequence += 1;
        let entry = Entry {
            // With the time, an id from before a restart does not name another job.
            id: format!("{now_ms:x}-{}", state.sequence),
            tenant: owner.tenant,
            topic,
            succession,
            caller_id: owner.id.to_owned(),
            caller_name: owner.name.to_owned(),
            created_ms: now_ms,
            progress: Arc::new(self.progress()),
            work: Some(work),
            turn: 0,
            has_thread: false,
            outcome: None,
        };
        let job = entry.summary(owner.language);
        state.entries.push(entry);
        Ok(job)
    }

    pub(crate) fn list(&self, owner: &Owner<'_>, topic: Option<&str>) -> Vec<Job> {
        let state = self.0.state.lock();
        let wanted = |entry: &&Entry| entry.is_visible_to(owner) && topic.is_none_or(|topic| entry.topic == topic);
        state.entries.iter().rev().filter(wanted).map(|entry| entry.summary(owner.language)).collect()
    }

    pub(crate) fn get(&self, owner: &Owner<'_>, id: &str) -> Result<Job> {
        let mut state = self.0.state.lock();
        let entry = state.find(owner, id)?;
        let result = entry.outcome.as_ref().and_then(|outcome| outcome.as_ref().ok()).cloned();
        Ok(Job { result, ..entry.summary(owner.language) })
    }

    pub(crate) fn cancel(&self, owner: &Owner<'_>, id: &str) -> Result<Job> {
        self.0.state.lock().find(owner, id)?.stop(Error::cancelled());
        self.get(owner, id)
    }

    /// Runs a short calculation on a thread of low priority, and waits for it. It does not queue behind jobs.
    pub(crate) fn run_now<T: Send>(&self, tenant: u32, work: impl FnOnce() -> Result<T> + Send) -> Result<T> {
        let mut state = self.0.state.lock();
        if state.requests.values().sum::<usize>() >= REQUESTS_MAX {
            return Err(busy(REQUESTS_MAX));
        }
        let own = state.requests.entry(tenant).or_default();
        if *own >= REQUESTS_PER_TENANT_MAX {
            return Err(busy(REQUESTS_PER_TENANT_MAX));
        }
        *own += 1;
        drop(state);
        let result = thread::scope(|scope| {
            let lowered = || {
                (self.0.lower_priority)();
                work()
            };
            builder().spawn_scoped(scope, lowered).map_err(Error::internal)?.join().unwrap_or_else(|_| Err(panicked()))
        });
        let mut state = self.0.state.lock();
        state.requests.entry(tenant).and_modify(|own| *own -= 1);
        state.requests.retain(|_, own| *own > 0);
        result
    }

    /// Waits until a job has ended and given up its thread.
    #[cfg(test)]
    pub(crate) fn wait(&self, owner: &Owner<'_>, id: &str) -> Result<Value> {
        let mut state = self.0.state.lock();
        loop {
            if let Entry { outcome: Some(outcome), has_thread: false, .. } = state.find(owner, id)? {
                return outcome.clone();
            }
            self.0.returned.wait(&mut state);
        }
    }
}

impl Shared {
    /// Runs jobs until none may start.
    fn work(&self) {
        (self.lower_priority)();
        let mut state = self.state.lock();
        while let Some((id, work, progress)) = state.start_next() {
            drop(state);
            let outcome = catch_unwind(AssertUnwindSafe(|| work(&progress))).unwrap_or_else(|_| Err(panicked()));
            state = self.state.lock();
            if let Some(entry) = state.entries.iter_mut().find(|entry| entry.id == id) {
                entry.has_thread = false;
                entry.outcome.get_or_insert(outcome);
            }
            self.returned.notify_all();
        }
        state.workers -= 1;
    }
}

impl State {
    fn of(&self, tenant: u32) -> impl Iterator<Item = &Entry> {
        self.entries.iter().filter(move |entry| entry.tenant == tenant)
    }

    fn find(&mut self, owner: &Owner<'_>, id: &str) -> Result<&mut Entry> {
        let text = || text!("The calculation is no longer known. Start it again.", "找不到该计算任务，请重新开始。");
        self.entries.iter_mut().find(|entry| entry.id == id && entry.is_visible_to(owner)).ok_or_else(|| Error::not_found(text()))
    }

    /// Takes the oldest queued job of the tenant that has the fewest threads and has waited longest for its turn.
    fn start_next(&mut self) -> Option<(String, Work, Arc<Progress>)> {
        let mut served = BTreeMap::<u32, (usize, u64)>::new();
        for entry in &self.entries {
            let (threads, turn) = served.entry(entry.tenant).or_default();
            (*threads, *turn) = (*threads + usize::from(entry.has_thread), entry.turn.max(*turn));
        }
        let may_start = |entry: &&mut Entry| entry.work.is_some() && served[&entry.tenant].0 < RUNNING_PER_TENANT_MAX;
        let entry = self.entries.iter_mut().filter(may_start).min_by_key(|entry| served[&entry.tenant])?;
        self.sequence += 1;
        (entry.turn, entry.has_thread) = (self.sequence, true);
        Some((entry.id.clone(), entry.work.take()?, Arc::clone(&entry.progress)))
    }

    /// Drops old results, and makes room for one more job of a tenant.
    fn prune(&mut self, tenant: u32, now_ms: i64) {
        let mut surplus = (self.of(tenant).count() + 1).saturating_sub(KEPT_PER_TENANT_MAX);
        self.entries.retain(|entry| {
            if entry.outcome.is_none() || entry.has_thread {
                return true;
            }
            let makes_room = entry.tenant == tenant && surplus > 0;
            surplus -= usize::from(makes_room);
            !makes_room && now_ms - entry.created_ms <= KEPT_MS
        });
    }
}

impl Entry {
    fn is_visible_to(&self, owner: &Owner<'_>) -> bool {
        self.tenant == owner.tenant && (owner.sees_all || self.caller_id == owner.id)
    }

    /// Ends it with an error, unless it has ended.
    fn stop(&mut self, why: Error) {
        self.progress.stop.store(true, Ordering::Relaxed);
        self.work = None;
        self.outcome.get_or_insert(Err(why));
    }

    fn summary(&self, language: Language) -> Job {
        let (state, error) = match &self.outcome {
            None if self.has_thread => (JobState::Running, None),
            None => (JobState::Queued, None),
            Some(Ok(_)) => (JobState::Done, None),
            Some(Err(error)) if error.kind == ErrorKind::Cancelled => (JobState::Cancelled, None),
            Some(Err(error)) => (JobState::Failed, Some(error)),
        };
        let (done, total) = *self.progress.steps.lock();
        Job {
            id: self.id.clone(),
            topic: self.topic.clone(),
            state,
            stage: self.progress.stage.lock().as_ref().map(|stage| stage.get(language).to_owned()),
            done,
            total,
            started_by: self.caller_name.clone(),
            created_ms: self.created_ms,
            result: None,
            error: error.map(|error| JobError {
                kind: format!("{}{}", tidegate_model::problem::URI, error.kind.slug()),
                detail: error.text.get(language).to_owned(),
                field: error.field.clone(),
            }),
        }
    }
}

fn builder() -> thread::Builder {
    thread::Builder::new().name("workforce".to_owned()).stack_size(STACK_BYTES)
}

fn busy(most: usize) -> Error {
    Error::busy(text!(
        "{most} calculations are already under way. Try again when one has ended.",
        "已有 {most} 项计算正在进行，请稍后重试。"
    ))
}

fn panicked() -> Error {
    Error::internal("the calculation panicked")
}

#[cfg(test)]
mod tests;
