//! Runs a comparison over the node's own history, on a thread of the lowest priority.

use super::{Case, CaseReader, Comparison};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tidegate_history::Found;
use tidegate_router::http::workplace::ai_replay::{ReplayChange, ReplayJob, ReplayProgress};
use tokio::time::timeout;

const NICE: i32 = 19;
const MINUTES_MAX: u64 = 30;
const PAGE_CONTACTS: usize = 50;
/// Bounds the search. Any contact may hold the newest message, however long ago it began.
const PAGES_MAX: usize = 400;
/// How long the last event waits for a caller who does not read.
const END_WITHIN: Duration = Duration::from_secs(30);

/// Runs a comparison on a thread of its own.
pub fn start(comparison: Comparison, job: ReplayJob) -> std::io::Result<()> {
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
    *planned = contacts.values().map(BTreeSet::len).sum();
    if *planned > 0 {
        comparison.prepare().await?;
    }
    for (contact, numbers) in contacts.into_iter().rev() {
        for (number, case) in &read(job, contact, &numbers).await? {
            let row = Some(comparison.compare(case).await?).filter(|row| row.change != ReplayChange::Same);
            let event = job.events.reserve().await.map_err(|error| error.to_string())?;
            // The customer may have been erased while a model or the caller was waited for.
            if read(job, contact, &numbers).await?.get(number) != Some(case) {
                break;
            }
            let contact = row.as_ref().map(|_| contact.to_string());
            event.send(ReplayProgress { planned: *planned, totals: comparison.totals(), row, contact, ended: false, error: None });
        }
    }
    Ok(())
}

/// The numbers of the newest messages, by contact. No text is kept.
async fn plan(job: &ReplayJob) -> Result<BTreeMap<u64, BTreeSet<u32>>, String> {
    let (mut newest, mut ids) = (BTreeSet::new(), None);
    for _ in 0..PAGES_MAX {
        let (page, next) = job.contacts(ids, PAGE_CONTACTS).await?;
        for found in &page {
            newest.extend(cases(found).map(|(at_ms, number, _)| (at_ms, found.contact.id.0, number)));
        }
        while newest.len() > job.messages {
            newest.pop_first();
        }
        let Some(next) = next else { break };
        ids = Some(0..next);
    }
    let mut contacts = BTreeMap::<u64, BTreeSet<u32>>::new();
    for (_, contact, number) in newest {
        contacts.entry(contact).or_default().insert(number);
    }
    Ok(contacts)
}

async fn read(job: &ReplayJob, contact: u64, numbers: &BTreeSet<u32>) -> Result<BTreeMap<u32, Case>, String> {
    let (found, _) = job.contacts(Some(contact..contact.saturating_add(1)), 1).await?;
    Ok(found.iter().flat_map(cases).filter_map(|(_, number, case)| numbers.contains(&number).then_some((number, case))).collect())
}

/// Each with its time and number.
fn cases(found: &Found) -> impl Iterator<Item = (u64, u32, Case)> {
    let mut reader = CaseReader::default();
    found.items.iter().filter_map(move |item| {
        let case = reader.read(&item.item, std::str::from_utf8(&item.body).ok().filter(|_| !item.is_erased()))?;
        Some((item.at.0, item.n, case))
    })
}
