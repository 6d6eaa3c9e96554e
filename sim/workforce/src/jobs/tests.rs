//! Jobs: results, cancellation, who sees them, and the bounds between tenants.

use super::*;
use crate::context::Context;
use crate::testing::{self, call};
use serde_json::json;
use std::sync::mpsc::{SyncSender, sync_channel};

/// A job that reports its topic when it starts, and ends when the returned sender is dropped.
fn held(cx: &Context, topic: &str, started: &SyncSender<String>) -> Result<(Job, SyncSender<()>)> {
    let ((release, released), started, name) = (sync_channel::<()>(0), started.clone(), topic.to_owned());
    let job = cx.spawn(topic, move |_, progress| {
        progress.stage(text!("Solving", "正在求解"));
        progress.set(1, 4);
        let _nobody_listens = started.send(name);
        let _dropped = released.recv();
        Ok(7)
    })?;
    Ok((job, release))
}

fn read(cx: &Context, job: &Job) -> Result<Value> {
    call(cx, "GET", &format!("jobs/{}", job.id), Value::Null)
}

#[test]
fn a_job_shows_its_progress_and_then_its_result_to_those_who_may_see_it() {
    let (cx, (started, starts)) = (testing::context(), sync_channel(64));
    let (job, release) = held(&cx, "week", &started).unwrap();
    starts.recv().unwrap();
    let shown = read(&Context { language: Language::Chinese, ..cx.clone() }, &job).unwrap();
    assert_eq!([&shown["state"], &shown["stage"], &shown["total"]], [&json!("running"), &json!("正在求解"), &json!(4)]);
    drop(release);
    assert_eq!(cx.jobs.wait(&cx.owner(), &job.id), Ok(json!(7)));
    assert_eq!(read(&cx, &job).unwrap()["result"], 7);
    assert_eq!(call(&cx, "GET", "jobs?topic=week", Value::Null).unwrap()["jobs"][0]["id"], job.id);
    for other in [testing::agent(&cx, "1-0"), Context { tenant: 2, ..cx.clone() }] {
        assert_eq!(read(&other, &job).unwrap_err().kind, ErrorKind::NotFound);
        assert_eq!(call(&other, "GET", "jobs", Value::Null).unwrap()["jobs"], json!([]));
    }
    cx.jobs.forget(cx.tenant);
    assert_eq!(read(&cx, &job).unwrap_err().kind, ErrorKind::NotFound);
}

#[test]
fn a_job_ends_when_it_is_cancelled_replaced_or_too_old() {
    let (cx, (started, starts)) = (testing::context(), sync_channel(64));
    let state = |job: &Job| read(&cx, job).unwrap()["state"].clone();
    let (first, release) = held(&cx, "week", &started).unwrap();
    starts.recv().unwrap();
    let (colleagues, _held) = held(&testing::agent(&cx, "1-0"), "week", &started).unwrap();
    starts.recv().unwrap();
    let (second, _held) = held(&cx, "week", &started).unwrap();
    assert_eq!([state(&first), state(&colleagues), state(&second)], ["cancelled", "running", "queued"]);
    assert_eq!(call(&cx, "DELETE", &format!("jobs/{}", second.id), Value::Null).unwrap()["state"], "cancelled");
    drop(release);
    assert_eq!(cx.jobs.wait(&cx.owner(), &first.id), Err(Error::cancelled()), "a partial result is never shown");
    assert_eq!(cx.jobs.counts(), (1, 0));
    held(&Context { now_ms: cx.now_ms + AGE_MS_MAX + 1, ..cx.clone() }, "later", &started).unwrap();
    assert_eq!(state(&colleagues), "failed");
}

#[test]
fn a_tenant_with_a_full_queue_does_not_hold_up_another() {
    let (cx, (started, starts)) = (testing::context(), sync_channel(64));
    let tenant = |tenant| Context { tenant, ..cx.clone() };
    let mut first: Vec<_> = (0..UNFINISHED_PER_TENANT_MAX).map(|at| held(&cx, &format!("1.{at}"), &started).unwrap()).collect();
    assert_eq!(held(&cx, "more", &started).unwrap_err().kind, ErrorKind::Busy);
    let _second = ["2.0", "2.1"].map(|topic| held(&tenant(2), topic, &started).unwrap());
    let mut running: Vec<_> = starts.iter().take(RUNNING_MAX).collect();
    running.sort();
    assert_eq!(running, ["1.0", "1.1", "2.0", "2.1"]);
    let _third = held(&tenant(3), "3.0", &started).unwrap();
    first.remove(0);
    assert_eq!(starts.recv().unwrap(), "3.0");
    first.remove(0);
    assert_eq!(starts.recv().unwrap(), "1.2");
}

#[test]
fn a_panic_fails_only_its_own_calculation_and_old_results_make_room() {
    let cx = testing::context();
    for _ in 0..=KEPT_PER_TENANT_MAX {
        let job = cx.spawn("week", |_, _| -> Result<()> { resume_unwind(Box::new(())) }).unwrap();
        assert_eq!(cx.jobs.wait(&cx.owner(), &job.id), Err(panicked()));
        assert_eq!(cx.jobs.run_now(1, || -> Result<()> { resume_unwind(Box::new(())) }), Err(panicked()));
    }
    assert_eq!(cx.jobs.list(&cx.owner(), None).len(), KEPT_PER_TENANT_MAX);
}

#[test]
fn calculations_within_requests_are_bounded_for_each_tenant() {
    fn depth(jobs: &Jobs) -> usize {
        assert_eq!(jobs.run_now(2, || Ok(())), Ok(()));
        jobs.run_now(1, || Ok(1 + depth(jobs))).unwrap_or(0)
    }
    let jobs = testing::context().jobs;
    assert_eq!([depth(&jobs), depth(&jobs)], [REQUESTS_PER_TENANT_MAX; 2]);
}
