//! [`JobRunner`]: a supervisor with one worker actor for each job, and the one policy by which jobs restart.

use super::{Job, JobId, JobMonitor, Place};
use parking_lot::Mutex;
use ractor::{Actor, ActorId, ActorProcessingErr, ActorRef, ActorRuntime, SupervisionEvent};
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};
use tracing::Instrument;

/// The pause before a restart doubles between these bounds.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// After so long without a failure, the next pause is the shortest again.
const HEALTHY_AFTER: Duration = Duration::from_secs(60);

/// Jobs that stop together: at [`Self::stop`], or soon after this is dropped.
pub struct JobRunner {
    supervisor: ActorRef<Job>,
    shared: Arc<Shared>,
}

struct Shared {
    monitor: JobMonitor,
    /// This also bounds the supervisor's mailbox.
    unfinished: Mutex<HashSet<JobId>>,
    finished: Notify,
}

struct Supervisor(Arc<Shared>);

/// Makes one attempt at a job.
#[derive(Clone)]
struct Worker {
    shared: Arc<Shared>,
    job: Arc<Job>,
    pause: Duration,
}

struct Child {
    worker: Worker,
    spawned_at: Instant,
    actor: ActorRef<()>,
    task: JoinHandle<()>,
}

type Children = HashMap<ActorId, Child>;
type Handled = Result<(), ActorProcessingErr>;

impl JobRunner {
    /// Its jobs run on the current Tokio runtime, and pause by that runtime's clock.
    ///
    /// # Panics
    /// Outside a runtime.
    pub fn new(monitor: &JobMonitor) -> Self {
        let shared = Arc::new(Shared { monitor: monitor.clone(), unfinished: Mutex::default(), finished: Notify::new() });
        let spawned = ActorRuntime::spawn_instant(None, Supervisor(Arc::clone(&shared)), ());
        Self { supervisor: spawned.expect("only an actor's name can be refused").0, shared }
    }

    /// Where it reports.
    pub fn monitor(&self) -> &JobMonitor {
        &self.shared.monitor
    }

    /// Starts a job, unless this runner has an unfinished one of that name and instance.
    pub fn start(&self, job: Job) {
        if self.shared.unfinished.lock().insert(job.id.clone()) {
            let _unless_stopped = self.supervisor.cast(job);
        }
    }

    /// Resolves if any job has finished since it last resolved.
    pub async fn any_finished(&self) {
        self.shared.finished.notified().await;
    }

    /// Returns once every job is dropped. None starts afterwards.
    pub async fn stop(&self) {
        let _or_stopped_before = self.supervisor.stop_and_wait(None, None).await;
    }
}

impl Drop for JobRunner {
    fn drop(&mut self) {
        self.supervisor.kill();
    }
}

impl Actor for Supervisor {
    type Msg = Job;
    type State = Children;
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<Job>, (): ()) -> Result<Children, ActorProcessingErr> {
        Ok(Children::new())
    }

    async fn handle(&self, myself: ActorRef<Job>, job: Job, children: &mut Children) -> Handled {
        Worker { shared: Arc::clone(&self.0), job: Arc::new(job), pause: Duration::ZERO }.start(&myself, children).await
    }

    async fn handle_supervisor_evt(&self, myself: ActorRef<Job>, event: SupervisionEvent, children: &mut Children) -> Handled {
        let failed = match event {
            // A panic's message may hold a customer's words, so only the panic hook prints it.
            SupervisionEvent::ActorFailed(actor, _) => children.remove(&actor.get_id()),
            SupervisionEvent::ActorTerminated(actor, ..) => {
                children.remove(&actor.get_id());
                None
            }
            _ => None,
        };
        let Some(Child { mut worker, spawned_at, .. }) = failed else { return Ok(()) };
        let was_healthy = spawned_at.elapsed() >= worker.pause + HEALTHY_AFTER;
        worker.pause = if was_healthy { PAUSE_MIN } else { (worker.pause * 2).clamp(PAUSE_MIN, PAUSE_MAX) };
        let JobId { name, instance } = &worker.job.id;
        self.0.monitor.record_failure(name);
        tracing::error!(job = name, instance, "a background job failed, and restarts in {:?}", worker.pause);
        worker.start(&myself, children).await
    }

    async fn post_stop(&self, _: ActorRef<Job>, children: &mut Children) -> Handled {
        children.values().for_each(|child| child.actor.kill());
        for (_, child) in children.drain() {
            let _ended = child.task.await;
        }
        Ok(())
    }
}

impl Worker {
    async fn start(self, supervisor: &ActorRef<Job>, children: &mut Children) -> Handled {
        let (actor, task) = Actor::spawn_linked(None, self.clone(), (), supervisor.get_cell()).await?;
        children.insert(actor.get_id(), Child { worker: self, spawned_at: Instant::now(), actor, task });
        Ok(())
    }

    async fn run_in_place(&self) -> Result<(), String> {
        let Place::Leader(leadership) = &self.job.place else { return self.run().await };
        loop {
            let standby = self.shared.monitor.enter(self.job.id.name, |status| &mut status.standby);
            let term_end = leadership.term().await;
            drop(standby);
            tokio::select! {
                biased;
                () = term_end.0 => {}
                result = self.run() => return result,
            }
        }
    }

    async fn run(&self) -> Result<(), String> {
        let JobId { name, instance } = &self.job.id;
        let _running = self.shared.monitor.enter(name, |status| &mut status.running);
        let result = (self.job.attempt)().instrument(tracing::info_span!(parent: None, "job", name, instance)).await;
        result.inspect_err(|error| tracing::error!(job = name, instance, "{error}"))
    }
}

impl Actor for Worker {
    type Msg = ();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<()>, (): ()) -> Handled {
        Ok(())
    }

    async fn post_start(&self, myself: ActorRef<()>, (): &mut ()) -> Handled {
        if !self.pause.is_zero() {
            let _restarting = self.shared.monitor.enter(self.job.id.name, |status| &mut status.restarting);
            sleep(self.pause).await;
        }
        self.run_in_place().await?;
        self.shared.unfinished.lock().remove(&self.job.id);
        self.shared.finished.notify_one();
        myself.stop(None);
        Ok(())
    }
}
