//! Mentions: an internal note names colleagues with `@`. Each of them finds it in a list, and may read its conversation.
//!
//! An agent's mentions are one replicated document, [`Stored`]. It holds only ids, and a note's text is read from the transcript, so
//! erasure and retention apply. A change of the document changes the version of the agent's list "mine", which wakes their desk.

use super::desk::{Desk, declare};
use super::live::{self, Person};
use super::{BODY_BYTES_MAX, port};
use crate::http::assignments::{self, ListedConversation};
use crate::http::conversations::{PAGE_MAX, id_text};
use crate::http::errors::to_problem;
use crate::http::json::Fields;
use crate::http::op::{Declare, Op, get, put};
use crate::http::paging::AFTER;
use crate::http::transcripts::{self, TranscriptPage};
use crate::http::{Api, checks, shape, summaries};
use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use axum::http::HeaderMap;
use serde::{Deserialize, Serialize};
use std::hash::{DefaultHasher, Hash, Hasher};
use tidegate_feature::kinds;
use tidegate_http::Problem;
use tidegate_model::output::Item;
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::{ConversationId, Millis, SeatId, TenantId, Timestamp};
use tidegate_store::documents::{Document, Documents};
use utoipa::ToSchema;

/// An agent's newest mentions that are kept, and for how long.
const KEPT_MAX: usize = 50;
const KEPT_FOR: Millis = Millis(30 * 86_400_000);
/// Colleagues that one note can mention.
const NAMED_MAX: usize = 10;
/// The `@` signs of a note that are looked at.
const SIGNS_MAX: usize = 32;
/// How long after writing a note its author can announce it.
const ANNOUNCED_WITHIN: Millis = Millis(600_000);
/// Of two writes on different nodes at the same time the later one wins, and the other is made again.
const WRITES_MAX: usize = 3;

/// One agent's mentions, newest first.
#[derive(Default, Hash, Serialize, Deserialize)]
struct Stored {
    /// How many agents were removed from the seat before this one.
    removals: u32,
    notes: Vec<Note>,
}

#[derive(Clone, Hash, Serialize, Deserialize)]
struct Note {
    /// 32 hexadecimal digits.
    conversation: String,
    n: u32,
    at_ms: u64,
    is_read: bool,
}

impl Document for Stored {
    const KIND: u8 = kinds::MENTIONS.number;
    const COUNT_MAX: usize = 1_000_000;
}

/// An agent's mentions.
#[derive(Serialize, ToSchema)]
struct MentionList {
    /// Pass as `known` to learn only of a change.
    version: String,
    /// Newest first. Absent if `known` is the current version.
    #[serde(skip_serializing_if = "Option::is_none")]
    mentions: Option<Vec<Mention>>,
}

/// An internal note that names the agent.
#[derive(Serialize, ToSchema)]
struct Mention {
    /// 32 hexadecimal digits.
    conversation: String,
    /// The number of the note's item.
    n: u32,
    at_ms: u64,
    /// The note's author: hexadecimal, as in frames.
    seat: String,
    /// The note's first 160 characters, on one line.
    text: String,
    read: bool,
    customer_name: Option<String>,
    /// The conversation's open contact, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    open: Option<ListedConversation>,
}

/// The colleagues whom a note mentions.
#[derive(Serialize, ToSchema)]
struct Mentioned {
    /// Hexadecimal, as in frames.
    seats: Vec<String>,
}

pub(super) fn operations() -> Vec<Op> {
    let item = || shape::object(&[("n", true, shape::integer(1, u32::MAX.into()))]);
    let all = [
        get("/v1/desk/mentions", list)
            .named("desk", "deskMentions", "List the notes that mention the agent")
            .says("It has the newest 50 of the last 30 days. A desk that watches its lists gets `list_changed` for `mine` when it changes.")
            .query("known", shape::any_text(), "`version` of an earlier response.")
            .answers::<MentionList>(200, "The mentions."),
        put("/v1/desk/conversations/{conversation}/mentions", announce)
            .unaudited("the note is an item of the transcript, and a colleague's read of the conversation is audited")
            .named("desk", "deskMention", "Notify the colleagues whom a note names")
            .says(
                "`n` is an internal note that the agent wrote in the last ten minutes. Up to 10 colleagues whose names follow an `@` \
                 in it get a mention, and may read the conversation. A repetition changes nothing.",
            )
            .reads("DeskMention", item())
            .answers::<Mentioned>(200, "The colleagues have the mention."),
        put("/v1/desk/conversations/{conversation}/mentions/read", mark_read)
            .unaudited("it changes only the agent's own list")
            .named("desk", "deskMarkMentionsRead", "Mark the agent's mentions in a conversation as read")
            .says("It applies to the notes up to item `n`.")
            .reads("DeskMentionsRead", item())
            .answers::<MentionList>(200, "The agent's mentions."),
        get("/v1/desk/conversations/{conversation}/messages", messages)
            .named("desk", "deskMessages", "Read a conversation without a claim")
            .says(
                "The agent may read one that they serve, keep or kept last, one in their unassigned list or their mentions, and \
                 one of their queues with `team_access`. A read of one that is not their own is in the audit log.",
            )
            .query("after", shape::integer(0, u32::MAX.into()), "An item number; 0 starts at the beginning.")
            .pages(PAGE_MAX, 100)
            .answers::<TranscriptPage>(200, "One page of the transcript.")
            .problems(&["unknown-conversation", "audit-failed"]),
    ];
    all.into_iter().map(declare).collect()
}

fn hash(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// A number that changes with an agent's mentions.
pub(super) fn version(documents: &Documents, tenant: TenantId, seat: SeatId) -> u64 {
    documents.get::<Stored>(tenant, &seat.0.to_string()).map_or(0, |stored| hash(&stored))
}

/// The mentions of the agent who has a seat now.
async fn notes_of(api: &Api, tenant: TenantId, seat: SeatId) -> Result<Stored, Problem> {
    let removals = api.seat_access(tenant, seat).await?.0.removals;
    let stored = api.workplace()?.documents.get::<Stored>(tenant, &seat.0.to_string());
    Ok(current(stored, removals, api.node(tenant).cell().log_time()))
}

/// The times of an agent's unread mentions.
pub(super) async fn unread(api: &Api, tenant: TenantId, seat: SeatId) -> Result<impl Iterator<Item = u64> + use<>, Problem> {
    Ok(notes_of(api, tenant, seat).await?.notes.into_iter().filter(|note| !note.is_read).map(|note| note.at_ms))
}

fn current(stored: Option<Stored>, removals: u32, now: Timestamp) -> Stored {
    let mut notes = stored.filter(|stored| stored.removals == removals).unwrap_or_default().notes;
    notes.retain(|note| note.at_ms >= now.before(KEPT_FOR).0);
    Stored { removals, notes }
}

/// Applies `edit` to an agent's mentions, unless that changes nothing.
async fn change(
    api: &Api,
    tenant: TenantId,
    seat: SeatId,
    edit: impl Fn(&mut Vec<Note>) + Clone + Send + Sync + 'static,
) -> Result<(), Problem> {
    for _ in 0..WRITES_MAX {
        let mut stored = notes_of(api, tenant, seat).await?;
        let before = hash(&stored);
        edit(&mut stored.notes);
        if hash(&stored) == before {
            break;
        }
        let (edit, removals, now) = (edit.clone(), stored.removals, api.node(tenant).cell().log_time());
        let key = seat.0.to_string();
        let written = api.people().write_document(tenant, &key, move |stored: Option<Stored>| {
            let mut stored = current(stored, removals, now);
            edit(&mut stored.notes);
            Ok(Some(stored))
        });
        written.await.map_err(to_problem)?;
    }
    Ok(())
}

/// Item `n` of a conversation and its author, if it is an internal note that can still be read.
async fn note_at(
    api: &Api,
    tenant: TenantId,
    conversation: ConversationId,
    n: u32,
) -> Result<Option<(SeatId, TranscriptItem)>, Problem> {
    let items = match api.node(tenant).any_transcript(tenant, conversation, n.saturating_sub(1), 1).await {
        Err(PortError::Unknown) => Vec::new(),
        items => items.map_err(port)?,
    };
    Ok(items.into_iter().find_map(|item| match item.item {
        Item::Whispered { seat } if item.n == n && !item.is_erased() => Some((seat, item)),
        _ => None,
    }))
}

/// As [`note_at`] for a mention. A conversation's numbers can begin anew, so the time must agree too.
async fn mentioning(api: &Api, tenant: TenantId, note: &Note) -> Result<Option<(SeatId, TranscriptItem)>, Problem> {
    let found = note_at(api, tenant, checks::conversation(&note.conversation)?, note.n).await?;
    Ok(found.filter(|(_, item)| item.at.0 == note.at_ms))
}

/// Whether a script puts spaces between its words.
fn is_spaced(letter: char) -> bool {
    letter.is_alphanumeric() && letter < '\u{2e80}'
}

/// The places of the `names` that follow an `@`, in any case. Of several names that begin alike, the longest counts.
fn named(text: &str, names: &[String]) -> Vec<usize> {
    let (text, mut found) = (text.to_lowercase(), Vec::new());
    let names: Vec<_> = names.iter().map(|name| name.trim().to_lowercase()).collect();
    // An e-mail address is no mention.
    for (at, _) in text.match_indices('@').filter(|(at, _)| !text[..*at].ends_with(is_spaced)).take(SIGNS_MAX) {
        let is_whole = |name: &&String| {
            text[at + 1..]
                .strip_prefix(name.as_str())
                .is_some_and(|rest| !(name.ends_with(is_spaced) && rest.starts_with(is_spaced)))
        };
        let longest = names.iter().filter(|name| !name.is_empty()).filter(is_whole).max_by_key(|name| name.len());
        let new: Vec<_> = (0..names.len()).filter(|place| Some(&names[*place]) == longest && !found.contains(place)).collect();
        found.extend(new);
    }
    found
}

async fn item_number(headers: &HeaderMap, body: Body) -> Result<u32, Problem> {
    checks::content_type(headers, &["application/json"])?;
    let body = checks::body(headers, body, BODY_BYTES_MAX).await?;
    let fields = Fields::read(&body)?;
    let n = fields.integer("n", 1..=i64::from(u32::MAX), None)?;
    fields.end()?;
    Ok(n as u32)
}

async fn announce(
    Path(conversation): Path<String>,
    desk: Desk,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<Mentioned>, Problem> {
    desk.query(&[])?;
    let (api, tenant, conversation) = (&desk.api, desk.tenant, checks::conversation(&conversation)?);
    let n = item_number(&headers, body).await?;
    // The note may have been written through another node a moment ago.
    let _or_behind = tidegate_model::port::Ingress::catch_up(api.cells(), tenant).await;
    let earliest = api.node(tenant).cell().log_time().before(ANNOUNCED_WITHIN);
    let found = note_at(api, tenant, conversation, n).await?.filter(|(by, item)| *by == desk.seat && item.at >= earliest);
    let Some((_, item)) = found else {
        return Err(Problem::of("foreign-conversation", "this item is not a note that the agent wrote in the last ten minutes"));
    };
    let people = live::people(api, tenant).await?;
    let names: Vec<_> = people.iter().map(|person| person.name.clone()).collect();
    let is_colleague = |person: &&Person| !person.is_ai && person.view.seat != desk.seat;
    let colleagues = named(&String::from_utf8_lossy(&item.body), &names).into_iter().map(|place| &people[place]);
    let seats: Vec<_> = colleagues.filter(is_colleague).map(|person| person.view.seat).take(NAMED_MAX).collect();
    for seat in seats.iter().copied() {
        let new = Note { conversation: id_text(conversation), n, at_ms: item.at.0, is_read: false };
        let add = move |notes: &mut Vec<Note>| {
            if !notes.iter().any(|note| (&note.conversation, note.n, note.at_ms) == (&new.conversation, new.n, new.at_ms)) {
                notes.insert(notes.partition_point(|note| note.at_ms > new.at_ms), new.clone());
                notes.truncate(KEPT_MAX);
            }
        };
        change(api, tenant, seat, add).await?;
    }
    Ok(Json(Mentioned { seats: seats.iter().map(|seat| format!("{:x}", seat.0)).collect() }))
}

async fn mark_read(
    Path(conversation): Path<String>,
    desk: Desk,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<MentionList>, Problem> {
    desk.query(&[])?;
    let conversation = id_text(checks::conversation(&conversation)?);
    let n = item_number(&headers, body).await?;
    let mark = move |notes: &mut Vec<Note>| {
        notes.iter_mut().filter(|note| note.conversation == conversation && note.n <= n).for_each(|note| note.is_read = true);
    };
    change(&desk.api, desk.tenant, desk.seat, mark).await?;
    listed(&desk, None).await.map(Json)
}

async fn list(desk: Desk) -> Result<Json<MentionList>, Problem> {
    let known = desk.query(&["known"])?.text("known")?;
    listed(&desk, known).await.map(Json)
}

async fn listed(desk: &Desk, known: Option<String>) -> Result<MentionList, Problem> {
    let (api, tenant) = (&desk.api, desk.tenant);
    let stored = notes_of(api, tenant, desk.seat).await?;
    let version = format!("{:016x}", hash(&stored));
    if known.as_ref() == Some(&version) {
        return Ok(MentionList { version, mentions: None });
    }
    if !stored.notes.is_empty() {
        // A mention can reach this node before its note does.
        let _or_behind = tidegate_model::port::Ingress::catch_up(api.cells(), tenant).await;
    }
    let (mut readable, mut ids) = (Vec::new(), Vec::new());
    for note in stored.notes {
        if let Some((author, item)) = mentioning(api, tenant, &note).await? {
            ids.push(checks::conversation(&note.conversation)?);
            readable.push((note, author, item));
        }
    }
    let open = assignments::open_rows(api, tenant, ids.clone()).await?;
    let summaries = summaries::read(api, tenant, ids.clone()).await;
    let mut mentions = Vec::new();
    for (((note, author, item), id), open) in readable.into_iter().zip(ids).zip(open) {
        mentions.push(Mention {
            conversation: note.conversation,
            n: note.n,
            at_ms: note.at_ms,
            seat: format!("{:x}", author.0),
            text: summaries::one_line(&String::from_utf8_lossy(&item.body)),
            read: note.is_read,
            customer_name: summaries.get(&id).and_then(|summary| summary.customer_name.clone()),
            open,
        });
    }
    Ok(MentionList { version, mentions: Some(mentions) })
}

async fn is_mentioned(desk: &Desk, conversation: ConversationId) -> Result<bool, Problem> {
    let (id, stored) = (id_text(conversation), notes_of(&desk.api, desk.tenant, desk.seat).await?);
    let newest = stored.notes.into_iter().find(|note| note.conversation == id);
    match newest {
        Some(note) => Ok(mentioning(&desk.api, desk.tenant, &note).await?.is_some()),
        None => Ok(false),
    }
}

async fn messages(Path(conversation): Path<String>, desk: Desk) -> Result<Json<TranscriptPage>, Problem> {
    let (query, id, seat) = (desk.query(&["after", "cursor", "limit"])?, checks::conversation(&conversation)?, desk.seat);
    let after = query.integer(query.cursor_or(AFTER)?, 0..=u32::MAX.into(), 0)? as u32;
    let max = query.integer("limit", 1..=PAGE_MAX, 100)? as usize;
    let rights = desk.api.node(desk.tenant).query(desk.tenant, move |machine| {
        let has_claim = machine.seat_snapshot(seat).is_some_and(|seen| seen.claims.iter().any(|claim| claim.conversation == id));
        let is_own = has_claim || machine.is_assignee(seat, id);
        (is_own, !is_own && (machine.has_team_access(seat, id) || assignments::may_pick(machine, seat, id)))
    });
    let (is_own, is_shared) = rights.await.map_err(port)?;
    if !is_own {
        if !is_shared && !is_mentioned(&desk, id).await? {
            let detail = "the agent does not serve this conversation, cannot pick it and is not mentioned in it";
            return Err(Problem::of("foreign-conversation", detail));
        }
        desk.audit("messages.read", vec![("conversation", id_text(id))]).await?;
    }
    transcripts::page(&desk.api, desk.tenant, id, (after, max), false).await.map(Json)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_names_are_mentioned_and_the_longest_counts() {
        let names = ["Lin", "Lin Wei", "王", "王伟", "Ana", "Ana", ""].map(str::to_owned);
        let cases: [(&str, &[usize]); 7] = [
            ("@lin, @Lin Wei and @Lin again", &[0, 1]),
            ("@Linda or bo@lin.example", &[]),
            ("@Lin Weiss", &[0]),
            ("请@王伟看一下", &[3]),
            ("@王ok @Lin请看", &[2, 0]),
            ("(@Ana)", &[4, 5]),
            ("@ @@", &[]),
        ];
        for (text, places) in cases {
            assert_eq!(named(text, &names), places, "{text}");
        }
    }
}
