//! Runs a comparison over the node's own history, on a thread of the lowest priority.

use super::{Case, CaseReader, Comparison};
use std::time::Duration;
use tidegate_history::Found;
use tidegate_router::internal::ai_replay::{ReplayChange, ReplayJob, ReplayProgress};
use tokio::time::timeout;

const NICE: i32 = 19;
const MINUTES_MAX: u64 = 30;
const PAGE_CONTACTS: usize = 50;
/// Ends the search in a history with few messages, such as one of calls.
const PAGES_MAX: usize = 400;
/// How long the last event waits for a caller who does not read.
const END_WITHIN: Duration = Duration::from_secs(30);

pub(crate) fn start(comparison: Comparison, job: ReplayJob) -> std::io::Result<()> {
    let work = move || {
        // On Linux this affects the calling thread, and those that it starts.
        let _unchanged = rustix::process::setpriority_process(None, NICE);
        // Dropping the runtime waits for a FAQ that is being learnt, so the job keeps its turn until then.
        match tokio::runtime::Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => runtime.block_on(run(comparison, &job)),
            Err(error) => tracing::error!(%error, "a replay did not start"),
        }
    };
    std::thread::Builder::new().name("ai-replay".to_owned()).spawn(work).map(drop)
}

async fn run(mut comparison: Comparison, job: &ReplayJob) {
    let mut planned = 0;
    let result = tokio::select! {
        () = job.events.closed() => return,
        result = timeout(Duration::from_secs(60 * MINUTES_MAX), compare_all(&mut comparison, job, &mut planned)) => result,
    };
    let error = result.unwrap_or_else(|_| Err(format!("stopped after {MINUTES_MAX} minutes; compare fewer messages"))).err();
    let last = ReplayProgress { planned, totals: comparison.totals(), ended: true, error, ..ReplayProgress::default() };
    let _caller_gone = job.events.send_timeout(last, END_WITHIN).await;
}

async fn compare_all(comparison: &mut Comparison, job: &ReplayJob, planned: &mut usize) -> Result<(), String> {
    let contacts = plan(job).await?;
    *planned = contacts.iter().map(|(_, count)| count).sum();
    if *planned > 0 {
        comparison.prepare().await?;
    }
    for (contact, count) in contacts {
        for (at, case) in read(job, contact, count).await?.iter().enumerate() {
            let row = Some(comparison.compare(case).await?).filter(|row| row.change != ReplayChange::Same);
            let event = job.events.reserve().await.map_err(|error| error.to_string())?;
            // The customer may have been erased while a model or the caller was waited for.
            if read(job, contact, at + 1).await?.get(at) != Some(case) {
                break;
            }
            let contact = row.as_ref().map(|_| contact.to_string());
            event.send(ReplayProgress { planned: *planned, totals: comparison.totals(), row, contact, ended: false, error: None });
        }
    }
    Ok(())
}

/// The newest contacts, each with how many of its messages to compare. No text is kept.
async fn plan(job: &ReplayJob) -> Result<Vec<(u64, usize)>, String> {
    let (mut contacts, mut left, mut ids) = (Vec::new(), job.messages, None);
    for _ in 0..PAGES_MAX {
        let (page, next) = job.contacts(ids, PAGE_CONTACTS).await?;
        for found in &page {
            let count = cases(found).take(left).count();
            contacts.extend((count > 0).then_some((found.contact.id.0, count)));
            left -= count;
        }
        let Some(next) = next.filter(|_| left > 0) else { break };
        ids = Some(0..next);
    }
    Ok(contacts)
}

async fn read(job: &ReplayJob, contact: u64, count: usize) -> Result<Vec<Case>, String> {
    let (found, _) = job.contacts(Some(contact..contact.saturating_add(1)), 1).await?;
    Ok(found.iter().flat_map(cases).take(count).collect())
}

fn cases(found: &Found) -> impl Iterator<Item = Case> {
    let mut reader = CaseReader::default();
    found
        .items
        .iter()
        .filter_map(move |item| reader.read(&item.item, std::str::from_utf8(&item.body).ok().filter(|_| !item.is_erased())))
}
