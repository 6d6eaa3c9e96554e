//! The runner on a paused clock.

use super::{Job, JobMonitor, JobRunner, JobStatus, Leadership, Place, TermEnd, blocking};
use parking_lot::Mutex;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::port::BoxFuture;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

/// When each attempt began.
#[derive(Clone, Default)]
struct Attempts(Arc<Mutex<Vec<Instant>>>);

impl Attempts {
    fn begin(&self) -> usize {
        self.0.lock().push(Instant::now());
        self.count()
    }

    fn count(&self) -> usize {
        self.0.lock().len()
    }

    fn endless_job(&self) -> Job {
        Job::new("work", self.clone(), |attempts| async move {
            attempts.begin();
            pending().await
        })
    }
}

/// The term in which this node leads.
impl Leadership for watch::Receiver<Option<u32>> {
    fn term(&self) -> BoxFuture<TermEnd> {
        let mut terms = self.clone();
        Box::pin(async move {
            let term = *terms.wait_for(Option::is_some).await.expect("a sender");
            TermEnd(Box::pin(async move { _ = terms.wait_for(|now| *now != term).await }))
        })
    }
}

fn runner() -> JobRunner {
    JobRunner::new(&JobMonitor::new(|| 42))
}

/// The paused clock moves only once every task waits.
async fn settled(runner: &JobRunner) -> JobStatus {
    sleep(Duration::from_millis(1)).await;
    runner.monitor().statuses()["work"]
}

#[tokio::test(start_paused = true)]
async fn pauses_double_up_to_a_limit_and_shrink_after_a_healthy_minute() {
    let runner = runner();
    let attempts = Attempts::default();
    runner.start(Job::fallible("work", attempts.clone(), |attempts| async move {
        match attempts.begin() {
            1..=5 => panic!("planted"),
            12 => sleep(Duration::from_secs(60)).await,
            13 => return Ok(()),
            _ => {}
        }
        Err("planted")
    }));
    runner.any_finished().await;
    let gaps_ms: Vec<_> = attempts.0.lock().windows(2).map(|pair| (pair[1] - pair[0]).as_millis()).collect();
    assert_eq!(gaps_ms, [100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000, 30_000, 60_100]);
    assert_eq!(settled(&runner).await, JobStatus { failures: 12, last_failure_at_ms: Some(42), ..JobStatus::default() });
}

#[tokio::test(start_paused = true)]
async fn a_panic_in_blocking_work_restarts_the_job() {
    let runner = runner();
    runner.start(Job::new("work", Attempts::default(), |attempts| blocking(move || assert!(attempts.begin() > 1, "planted"))));
    runner.any_finished().await;
    assert_eq!(settled(&runner).await.failures, 1);
}

#[tokio::test(start_paused = true)]
async fn an_instance_fails_alone_and_runs_once_at_a_time() {
    let runner = runner();
    let attempts = Attempts::default();
    runner.start(Job::new("work", (), |()| async {}).instance(1));
    runner.any_finished().await;
    for _ in 0..2 {
        runner.start(attempts.endless_job().instance(1));
        runner.start(Job::new("work", (), |()| async { panic!("planted") }).instance(2));
        let status = settled(&runner).await;
        assert_eq!((status.running, status.restarting, status.failures, attempts.count()), (1, 1, 1, 1));
    }
}

#[tokio::test(start_paused = true)]
async fn a_leaders_job_starts_afresh_in_each_term_and_stands_by_between_them() {
    let runner = runner();
    let attempts = Attempts::default();
    let terms = watch::Sender::new(None::<u32>);
    runner.start(Job { place: Place::Leader(Box::new(terms.subscribe())), ..attempts.endless_job() });
    for (term, started) in [(None, 0), (Some(1), 1), (Some(3), 2), (None, 2), (Some(5), 3)] {
        terms.send_replace(term);
        let expected = JobStatus { running: term.is_some().into(), standby: term.is_none().into(), ..JobStatus::default() };
        assert_eq!((settled(&runner).await, attempts.count()), (expected, started));
    }
}

#[tokio::test(start_paused = true)]
async fn a_stopped_or_dropped_runner_lets_go_of_its_jobs() {
    let attempts = Attempts::default();
    let stopped = runner();
    stopped.start(attempts.endless_job());
    stopped.start(Job::new("failing", attempts.clone(), |_| async { panic!("planted") }));
    assert_eq!(settled(&stopped).await.running, 1);
    stopped.stop().await;
    stopped.start(attempts.endless_job().instance("late"));
    assert_eq!(Arc::strong_count(&attempts.0), 1);

    let dropped = JobRunner::new(stopped.monitor());
    dropped.start(attempts.endless_job());
    assert_eq!(settled(&dropped).await.running, 1);
    drop(dropped);
    assert_eq!((settled(&stopped).await, Arc::strong_count(&attempts.0)), (JobStatus::default(), 1));
}
