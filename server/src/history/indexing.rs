//! Keeps the search index and the reports' sums up to date in the background, and reads stored e-mails for the index.

use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tidegate_channels::provider::media::whole;
use tidegate_channels::{ChatNote, ids};
use tidegate_email::{Message, Person};
use tidegate_feature::{Job, blocking};
use tidegate_history::{Database, History, chat_sender, index_backlog, is_under_pressure, sum_contacts, tenants_to_index};
use tidegate_model::file::FileHash;
use tidegate_model::port::{BlobError, Blobs, TranscriptItem};
use tidegate_model::{ConversationId, CustomerId, TenantId};
use tidegate_router::node::Cells;

const ROUND: Duration = Duration::from_secs(1);
/// While no log moves and nothing is overdue, only one of so many rounds looks, because a look reads a row of every tenant and
/// the queue of open contacts.
const QUIET_ROUNDS: u64 = 5;
/// Under pressure, a round begins no more work after this time.
const SHORT_ROUND: Duration = Duration::from_millis(10);
/// Indexing under pressure, and counting the backlog, pause this many times as long as they took, up to [`PAUSE_MAX`].
const PAUSE_FACTOR: u32 = 50;
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// Summing pauses this many times as long as it took, and at least [`SUM_PAUSE_MIN`], because recent contacts change often.
const SUM_PAUSE_FACTOR: u32 = 10;
const SUM_PAUSE_MIN: Duration = Duration::from_secs(5);

/// Works off the tenants' queues, and counts what is left.
struct Indexer {
    history: History,
    backlog: Arc<AtomicU64>,
    /// Under pressure, a round begins with the tenant after this one, so that each gets a turn.
    last: TenantId,
    paused_until: Instant,
    next_count: Instant,
    next_sum: Instant,
}

fn after_pause(began: Instant) -> Instant {
    Instant::now() + (PAUSE_FACTOR * began.elapsed()).min(PAUSE_MAX)
}

impl Indexer {
    fn sum(&mut self, tenants: &[TenantId]) {
        let began = Instant::now();
        if began >= self.next_sum && !tenants.is_empty() {
            // Reports read the rows of the contacts that are not summed.
            let _tried_again_later = sum_contacts(&self.history, tenants);
            self.next_sum = Instant::now() + (SUM_PAUSE_FACTOR * began.elapsed()).clamp(SUM_PAUSE_MIN, PAUSE_MAX);
        }
    }

    /// Says whether overdue contacts are left. A failure is the database's, which the projector reports; the contacts stay queued.
    fn round(&mut self, tenants: Vec<TenantId>) -> bool {
        self.sum(&tenants);
        let due = if tenants.is_empty() { Ok(tenants) } else { tenants_to_index(&self.history, tenants) };
        let Ok(mut due) = due else { return false };
        due.sort_unstable_by_key(|tenant| (*tenant <= self.last, *tenant));
        let (began, mut has_worked, mut finished) = (Instant::now(), false, 0);
        for tenant in &due {
            let is_pressed = is_under_pressure(&self.history);
            if is_pressed && (began < self.paused_until || (has_worked && began.elapsed() > SHORT_ROUND)) {
                break;
            }
            finished += usize::from(self.history.index_due(*tenant) == Ok(true));
            (self.last, has_worked) = (*tenant, true);
        }
        if has_worked {
            self.paused_until = after_pause(began);
        }
        let began = Instant::now();
        if finished == due.len() {
            self.backlog.store(0, Ordering::Relaxed);
            return false;
        }
        if began >= self.next_count
            && let Ok(count) = index_backlog(&self.history, &due)
        {
            self.backlog.store(count.max(1), Ordering::Relaxed);
            self.next_count = after_pause(began);
        }
        // The count is taken rarely and leaves out what is not overdue, but 0 means that the index is not behind.
        self.backlog.fetch_max(1, Ordering::Relaxed);
        true
    }
}

/// Exports the backlog, and returns the job that indexes.
pub(super) fn job(history: History, cells: Cells) -> Job {
    let backlog = Arc::new(AtomicU64::new(0));
    let counted = Arc::clone(&backlog);
    let help = "Contacts whose words are overdue for the search index";
    cells.first().gauges().export("tidegate_history_index_backlog_contacts", help, move || counted.load(Ordering::Relaxed));
    Job::new("search-index", (history, backlog, cells), |(history, backlog, cells)| {
        let now = Instant::now();
        run(Indexer { history, backlog, last: TenantId(0), paused_until: now, next_count: now, next_sum: now }, cells)
    })
}

async fn run(indexer: Indexer, cells: Cells) {
    let is_own = matches!(indexer.history.database(), Database::Sqlite(_));
    let indexer = Arc::new(Mutex::new(indexer));
    let (mut applied, mut quiet_rounds) = (Vec::new(), 0_u64);
    loop {
        let now: Vec<_> = cells.all().iter().map(|node| (node.is_ready(), node.cell().applied())).collect();
        quiet_rounds = if now == applied { quiet_rounds + 1 } else { 0 };
        applied = now;
        // The first quiet rounds look too, because the projector follows the log a moment later.
        if quiet_rounds > QUIET_ROUNDS && !quiet_rounds.is_multiple_of(QUIET_ROUNDS) {
            tokio::time::sleep(ROUND).await;
            continue;
        }
        // Nodes that share a database leave this to the leader.
        let nodes = cells.all().iter().filter(|node| node.is_ready() && (is_own || node.cell().leads()));
        let tenants: Vec<_> = nodes.flat_map(|node| node.residents()).collect();
        let indexer = Arc::clone(&indexer);
        if blocking(move || indexer.lock().round(tenants)).await {
            quiet_rounds = 0;
        }
        tokio::time::sleep(ROUND).await;
    }
}

/// A stored e-mail: empty if no node has it, and none if it cannot be read just now.
pub(super) async fn read_mail(blobs: &dyn Blobs, tenant: TenantId, hash: FileHash) -> Option<Vec<u8>> {
    match whole(blobs, tenant, hash, u64::MAX).await {
        Ok(raw) => Some(raw),
        Err(BlobError::Unknown | BlobError::Damaged) => Some(Vec::new()),
        Err(_) => None,
    }
}

/// A field of the line that the channel stores before an e-mail.
fn stamped(raw: &[u8], field: &str) -> Option<serde_json::Value> {
    let stamp = raw.split(|byte| *byte == b'\n').next()?.strip_prefix(b"X-Tidegate: ")?;
    Some(serde_json::from_slice::<serde_json::Value>(stamp).ok()?.get_mut(field)?.take())
}

/// The blind copies of an agent's e-mail, which are in no header.
fn blind_copies(raw: &[u8]) -> Option<Vec<String>> {
    serde_json::from_value(stamped(raw, "bcc")?).ok()
}

/// The chat whose e-mail a message answers.
fn answered_chat(raw: &[u8]) -> Option<ConversationId> {
    u128::from_str_radix(stamped(raw, "chat")?.as_str()?, 16).ok().map(ConversationId)
}

/// Whom a chat's note says that replies were e-mailed to. No other address can answer into the chat.
pub(super) fn chat_recipient(tenant: TenantId, item: &TranscriptItem) -> Option<CustomerId> {
    let ChatNote::Sending { to, .. } = ChatNote::read(item)? else { return None };
    Some(ids::customer(tenant, &to))
}

/// The other parties, the subject, the attachments' names and the text; and the customer ids of an incoming e-mail's senders. Our
/// own address would match every contact.
pub(super) fn searchable(tenant: TenantId, raw: &[u8], is_ours: bool) -> (String, Vec<CustomerId>) {
    let message = Message::parse(raw).unwrap_or_else(|_| Message::of_header(raw));
    let others: Vec<&Person> =
        if is_ours { message.to.iter().collect() } else { message.from.iter().chain(&message.reply_to).collect() };
    let senders = others.iter().filter(|_| !is_ours).map(|who| ids::customer(tenant, &who.address.to_lowercase()));
    let senders = senders.chain(answered_chat(raw).map(chat_sender)).collect();
    let mut lines: Vec<String> =
        others.into_iter().chain(&message.cc).map(|who| format!("{} <{}>", who.name, who.address)).collect();
    lines.extend(blind_copies(raw).into_iter().flatten());
    lines.push(message.subject);
    lines.extend(message.attachments.into_iter().map(|file| file.name));
    lines.push(message.text);
    (lines.join("\n"), senders)
}
