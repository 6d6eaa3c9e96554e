//! Keeps the search index up to date in the background, and reads stored e-mails for it.

use std::time::Duration;
use tidegate_channels::ids;
use tidegate_channels::internal::ChatNote;
use tidegate_channels::provider::media::whole;
use tidegate_email::{Message, Person};
use tidegate_history::internal::{chat_sender, tenants_to_index};
use tidegate_history::{Database, History};
use tidegate_model::file::FileHash;
use tidegate_model::port::{BlobError, Blobs, TranscriptItem};
use tidegate_model::{ConversationId, CustomerId, TenantId};
use tidegate_router::node::Cells;

const ROUND: Duration = Duration::from_secs(1);
/// While no log moves and nothing is queued, only one of so many rounds looks, because a look reads a row of every tenant.
const QUIET_ROUNDS: u64 = 5;

pub(super) async fn run(history: History, cells: Cells) {
    let is_own = matches!(history.database(), Database::Sqlite(_));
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
        let (all, reader) = (nodes.flat_map(|node| node.residents()).collect::<Vec<_>>(), history.clone());
        let due = tokio::task::spawn_blocking(move || if all.is_empty() { Ok(all) } else { tenants_to_index(&reader, all) }).await;
        for tenant in due.ok().and_then(Result::ok).unwrap_or_default() {
            quiet_rounds = 0;
            let history = history.clone();
            // A failure is the database's, which the projector reports. The contacts stay queued.
            let _tried_again = tokio::task::spawn_blocking(move || history.index_due(tenant)).await;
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
