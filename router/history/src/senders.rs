//! Finds the conversations in which somebody has written an e-mail or was sent a chat's replies, whoever their customer is.

use crate::index::{Pace, is_mail_note};
use crate::search::{Search, ids_within};
use crate::words::Term;
use crate::{Error, History};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use tidegate_model::output::Item;
use tidegate_model::{ConversationId, CustomerId, TenantId, Timestamp};

/// How long the index may take to catch up, and then the search.
const STEP_TIME_MAX: Duration = Duration::from_secs(4);
/// Candidates in one query.
const BATCH: usize = 64;

/// The id that stands for a chat among the senders of an e-mail which answers it.
pub fn chat_sender(chat: ConversationId) -> CustomerId {
    let hash = blake3::derive_key("tidegate chat as a sender 1", &chat.0.to_le_bytes());
    CustomerId(u64::from_le_bytes(std::array::from_fn(|i| hash[i])))
}

/// The conversations that hold a readable e-mail from one of `senders`, the chats whose replies were e-mailed to one of them, and
/// whether everything could be searched. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn conversations_with_mail_from(
    history: &History,
    tenant: TenantId,
    senders: &[CustomerId],
) -> Result<(BTreeSet<ConversationId>, bool), Error> {
    let mut found = BTreeSet::new();
    if senders.is_empty() {
        return Ok((found, true));
    }
    let is_current = history.catch_up();
    let is_indexed =
        history.index_until(tenant, Timestamp(i64::MAX.cast_unsigned()), Instant::now() + STEP_TIME_MAX, Pace::Full) == Ok(true);
    let (shared, until, mut is_complete) = (&history.shared, Instant::now() + STEP_TIME_MAX, is_current && is_indexed);
    let clauses = [senders.iter().map(|sender| vec![Term::sender(*sender)]).collect::<Vec<_>>()];
    let (search, mut ids) = (Search { max: BATCH, ..Search::default() }, history.read(|db| ids_within(db, tenant, None, None))?);
    while Instant::now() < until {
        let (places, items) = history.read(|db| {
            let candidates = shared.candidates(db, tenant, &search, &clauses, &ids)?;
            let places: Vec<_> = candidates.iter().map(|contact| (contact.id, contact.conversation)).collect();
            shared.items_of(db, tenant, &places, true).map(|items| (places, items))
        })?;
        for ((contact, conversation), items) in places.iter().zip(items) {
            ids.end = contact.0;
            // A hash may be somebody else's, so the e-mails themselves decide.
            for item in
                items.iter().filter(|item| is_mail_note(item) || matches!(item.item, Item::Mail { .. }) && item.file().is_some())
            {
                if found.contains(conversation) {
                    break;
                }
                match shared.mail_text(tenant, item) {
                    Some((_, from)) => found.extend(from.iter().any(|one| senders.contains(one)).then_some(*conversation)),
                    None => is_complete = false,
                }
            }
        }
        if places.len() < BATCH {
            return Ok((found, is_complete));
        }
    }
    Ok((found, false))
}
