//! What a list shows of a conversation: the customer's name and the last message. [`read`] makes a [`Summary`] for each row.
//!
//! Nothing is cached, so erasure and retention apply at once. A row costs at most two short reads of its transcript.

use super::checks::Query;
use super::op::Op;
use super::{Api, shape};
use serde::Serialize;
use std::collections::HashMap;
use std::time::{Duration, Instant};
use tidegate_history::first_sender;
use tidegate_http::Problem;
use tidegate_identity::Identity;
use tidegate_model::annotation::{self, Annotation, Profile};
use tidegate_model::call::party;
use tidegate_model::output::Item;
use tidegate_model::port::{PortError, SeatPort, TranscriptItem};
use tidegate_model::{ConversationId, CustomerId, TenantId, Timestamp};
use utoipa::ToSchema;

/// The parameter that asks a list for summaries.
pub(super) const SINCE: &str = "summaries_since";
/// Rows of one request that get a summary.
pub(super) const ROWS_MAX: usize = 200;
/// Rows that are not reached in this time get none.
const TIME_MAX: Duration = Duration::from_secs(3);
/// The name is near the start of a transcript and the last message near its end, so the middle is left out.
const FIRST_ITEMS: u32 = 24;
const LAST_ITEMS: u32 = 40;
const PREVIEW_CHARACTERS: usize = 160;

/// The last message to or from the team. It is never an internal note, or an AI agent's last words before a handover.
#[derive(Serialize, ToSchema)]
pub(super) struct Preview {
    /// `customer`, `agent` or `third_party`.
    from: &'static str,
    /// Its first 160 characters on one line, or the name of its file.
    text: String,
    is_file: bool,
    /// The customer's messages since the last reply.
    unanswered: u32,
}

/// What a row shows. Erased and expired items add nothing.
#[derive(Default)]
pub(super) struct Summary {
    /// A name, or else an address or a number.
    pub(super) customer_name: Option<String>,
    pub(super) preview: Option<Preview>,
    pub(super) tags: Vec<String>,
    pub(super) reference: Option<String>,
}

impl Summary {
    /// `sender` is who sent the first e-mail among the items.
    pub(super) fn of(items: &[TranscriptItem], sender: Option<&str>) -> Self {
        let (mut summary, mut unanswered) = (Self::default(), 0);
        let (mut name, mut caller, mut email) = (None, None, None);
        let mut question = None;
        for item in items {
            let text = if item.is_erased() { "" } else { std::str::from_utf8(&item.body).unwrap_or_default() };
            match item.item {
                Item::Began { .. } => {
                    (unanswered, question, summary.reference) = (0, None, None);
                    summary.tags.clear();
                }
                Item::FromCustomer | Item::FileFromCustomer => {
                    unanswered += 1;
                    (summary.preview, question) = (Preview::of(item, "customer", unanswered), Some((item, unanswered)));
                }
                Item::HandedOver { .. } | Item::HandedOverFor { .. } => {
                    if let Some((asked, count)) = question {
                        (summary.preview, unanswered) = (Preview::of(asked, "customer", count), count);
                    }
                }
                Item::FromThirdParty => summary.preview = Preview::of(item, "third_party", unanswered),
                Item::FromSeat { .. } | Item::FileFromSeat { .. } => {
                    unanswered = 0;
                    summary.preview = Preview::of(item, "agent", 0);
                }
                Item::Annotated { kind: Annotation::Profile } => {
                    let profile = Profile::read(text);
                    (name, email) = (filled(&profile.name).or(name), filled(&profile.email).or(email));
                }
                Item::Annotated { kind: Annotation::Tags } if text.is_empty() => summary.tags.clear(),
                Item::Annotated { kind: Annotation::Tags } => summary.tags = annotation::tags(text),
                Item::TaskData { .. } => {
                    let data: serde_json::Value = serde_json::from_str(text).unwrap_or_default();
                    summary.reference = data["reference"].as_str().map(str::to_owned);
                }
                Item::Call { event, .. } if matches!(event.slug(), "started" | "dialled") => {
                    let (number, shown) = party(text);
                    caller = filled(shown).or_else(|| filled(number)).or(caller);
                }
                _ => {}
            }
        }
        summary.customer_name = name.or_else(|| sender.and_then(filled)).or(caller).or(email);
        summary
    }
}

impl Preview {
    fn of(item: &TranscriptItem, from: &'static str, unanswered: u32) -> Option<Self> {
        let is_file = item.item.is_file();
        let text = match item.file() {
            _ if item.is_erased() => return None,
            Some(file) => one_line(file.name),
            None if is_file => return None,
            None => one_line(&String::from_utf8_lossy(&item.body)),
        };
        Some(Self { from, text, is_file, unanswered })
    }
}

fn filled(text: &str) -> Option<String> {
    Some(text.trim()).filter(|text| !text.is_empty()).map(str::to_owned)
}

/// The beginning of a text, with single spaces between its words.
pub(super) fn one_line(text: &str) -> String {
    text.split_whitespace().flat_map(|word| std::iter::once(' ').chain(word.chars())).skip(1).take(PREVIEW_CHARACTERS).collect()
}

/// Declares the parameter [`SINCE`].
pub(super) fn declare(op: Op) -> Op {
    let says = "Adds the customer's name and the last message to up to 200 rows whose last event is at or after this time, in \
                milliseconds since the Unix epoch; 0 means every row. A staff token needs the permission to read transcripts.";
    op.query(SINCE, shape::integer(0, i64::MAX.cast_unsigned()), says)
}

/// The value of [`SINCE`].
pub(super) fn since(query: &Query<'_>) -> Result<Option<Timestamp>, Problem> {
    query.value(SINCE).map(|_| query.integer(SINCE, 0..=i64::MAX.cast_unsigned(), 0).map(Timestamp)).transpose()
}

/// The summaries of the first [`ROWS_MAX`] conversations. One that cannot be read just now has none.
pub(super) async fn read(api: &Api, tenant: TenantId, mut conversations: Vec<ConversationId>) -> HashMap<ConversationId, Summary> {
    conversations.truncate(ROWS_MAX);
    if conversations.is_empty() {
        return HashMap::new();
    }
    let (node, until) = (api.node(tenant), Instant::now() + TIME_MAX);
    let heads = node.query(tenant, move |machine| {
        let head = |id| machine.conversation(id).map_or((id, 0, CustomerId::NONE), |view| (id, view.n, view.customer));
        conversations.into_iter().map(head).collect::<Vec<_>>()
    });
    let mut found = HashMap::new();
    for (conversation, n, customer) in heads.await.unwrap_or_default() {
        if Instant::now() > until {
            break;
        }
        let Ok(mut items) = ends(api, tenant, conversation, n).await else { continue };
        let mut summary = Summary::of(&items, sender(api, tenant, &items).await.as_deref());
        // A ticket has the name of the conversation that it came from.
        let mut named = conversation;
        if let Some(from) = ticket_origin(&items) {
            let first = node.any_transcript(tenant, from, 0, FIRST_ITEMS as usize).await.unwrap_or_default();
            summary.customer_name = Summary::of(&first, sender(api, tenant, &first).await.as_deref()).customer_name;
            (named, items) = (from, first);
        }
        // A provider's name for the customer is only in memory, where erasure does not reach it.
        if summary.customer_name.is_none() && !items.iter().any(TranscriptItem::is_erased) {
            let context = SeatPort::context(node, tenant, named).await;
            summary.customer_name = context.and_then(|context| filled(&context.customer?));
        }
        summary.customer_name = saved_name(api, tenant, (named, customer), summary.customer_name.take()).await;
        found.insert(conversation, summary);
    }
    found
}

/// The customer's conversation, if these are the first items of a ticket.
pub(super) fn ticket_origin(items: &[TranscriptItem]) -> Option<ConversationId> {
    if let Item::Order { from, .. } = items.first()?.item { Some(from) } else { None }
}

/// The first and the last items of a transcript whose newest is `n`.
async fn ends(api: &Api, tenant: TenantId, conversation: ConversationId, n: u32) -> Result<Vec<TranscriptItem>, PortError> {
    let node = api.node(tenant);
    if n <= FIRST_ITEMS + LAST_ITEMS {
        return node.any_transcript(tenant, conversation, 0, (FIRST_ITEMS + LAST_ITEMS) as usize).await;
    }
    let mut items = node.any_transcript(tenant, conversation, 0, FIRST_ITEMS as usize).await?;
    items.extend(node.any_transcript(tenant, conversation, n - LAST_ITEMS, LAST_ITEMS as usize).await?);
    Ok(items)
}

async fn sender(api: &Api, tenant: TenantId, items: &[TranscriptItem]) -> Option<String> {
    let first = items.iter().position(|item| matches!(item.item, Item::Mail { .. }))?;
    let items = items[first..].to_vec();
    api.read_history(tenant, move |history| Ok(first_sender(history, tenant, &items))).await.ok().flatten()
}

/// The name in the customer directory; else the one that was `given`; else a saved address or number.
pub(super) async fn saved_name(
    api: &Api,
    tenant: TenantId,
    (conversation, customer): (ConversationId, CustomerId),
    given: Option<String>,
) -> Option<String> {
    // A node without keys has no directory.
    let Ok(directory) = api.directory(tenant) else { return given };
    let Ok(Some(saved)) = directory.saved(conversation, customer).await else { return given };
    let details = || saved.records().iter().map(|record| record.details());
    let is_readable = |identity: &&Identity| matches!(identity, Identity::Email(_) | Identity::Phone(_));
    let address = details().flat_map(|details| &details.identities).find(is_readable).map(Identity::text);
    details().find_map(|details| filled(&details.name)).or(given).or(address)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::SeatId;
    use tidegate_model::port::ERASED;

    fn summary(items: &[(Item, &[u8])]) -> Summary {
        let item =
            |(n, (item, body)): (u32, &(Item, &[u8]))| TranscriptItem { n, at: Timestamp(0), item: *item, body: (*body).into() };
        Summary::of(&(1..).zip(items).map(item).collect::<Vec<_>>(), None)
    }

    #[test]
    fn a_new_contact_begins_without_tags() {
        let tags = annotation::tags_text(&["damaged".to_owned()]);
        let mut items: Vec<(Item, &[u8])> = vec![(Item::Annotated { kind: Annotation::Tags }, tags.as_bytes())];
        assert_eq!(summary(&items).tags, ["damaged"]);
        items.push((Item::Began { contact: tidegate_model::ContactId(2) }, &[]));
        assert!(summary(&items).tags.is_empty());
    }

    #[test]
    fn a_preview_is_one_short_line_and_never_a_note_or_what_was_erased() {
        let (seat, long) = (SeatId(1), format!("  a\n\n{}", "字".repeat(500)));
        let mut items: Vec<(Item, &[u8])> = vec![
            (Item::Annotated { kind: Annotation::Profile }, "\nwei@example.com".as_bytes()),
            (Item::FromCustomer, "one".as_bytes()),
            (Item::FromSeat { seat }, "two".as_bytes()),
            (Item::FromCustomer, "three".as_bytes()),
            (Item::FromCustomer, long.as_bytes()),
            (Item::Whispered { seat }, "a note".as_bytes()),
        ];
        let Summary { customer_name, preview, .. } = summary(&items);
        assert_eq!(customer_name.as_deref(), Some("wei@example.com"));
        let preview = preview.expect("a preview");
        assert_eq!((preview.from, preview.unanswered, preview.text), ("customer", 2, format!("a {}", "字".repeat(158))));

        let last = |items: &[(Item, &[u8])]| summary(items).preview.map(|preview| (preview.from, preview.unanswered));
        items.push((Item::FromSeat { seat }, "I am transferring you".as_bytes()));
        assert_eq!(last(&items), Some(("agent", 0)));
        items.push((Item::HandedOver { why: tidegate_model::output::HandOver::Asked }, "".as_bytes()));
        assert_eq!(last(&items), Some(("customer", 2)));
        items.push((Item::FromThirdParty, "In stock".as_bytes()));
        assert_eq!(last(&items), Some(("third_party", 2)));

        items.iter_mut().for_each(|(_, body)| *body = ERASED);
        let erased = summary(&items);
        assert!(erased.customer_name.is_none() && erased.preview.is_none());
    }
}
