//! Transcripts over HTTP: what was said and what happened in a conversation, item by item.
//!
//! A row has the fields that its kind needs and no others. It refuses to know where transcripts are kept, and who may read them.

use super::conversations::{PAGE_MAX, id_text};
use super::names::Names;
use super::paging::AFTER;
use super::request::Asked;
use super::{Api, checks};
use axum::Json;
use axum::extract::Path;
use serde::{Deserialize, Serialize};
use tidegate_history::History;
use tidegate_http::Problem;
use tidegate_model::annotation::{self, Annotation, Profile};
use tidegate_model::ids::{ConversationId, SeatId, TenantId};
use tidegate_model::output::Item;
use tidegate_model::port::{Ingress, PortError, TranscriptItem};
use tidegate_model::record::built_in_reasons;
use tidegate_model::survey::Question;
use tidegate_model::unavailable::is_placeholder;
use tidegate_model::{Millis, ReasonName, Timestamp, VoiceTranscript};
use utoipa::ToSchema;

/// What was overtaken by no more than this goes to its place, for whoever asks so.
const WINDOW: Millis = Millis(2_000);

/// An item of a transcript.
#[derive(Serialize, ToSchema)]
pub(super) struct TranscriptRow {
    /// Number, gap-free from 1.
    n: u32,
    /// Log time, in milliseconds since the Unix epoch.
    at_ms: u64,
    item: RowKind,
    /// With `began`: decimal string.
    #[serde(skip_serializing_if = "Option::is_none")]
    contact: Option<String>,
    /// With `queued`.
    #[serde(skip_serializing_if = "Option::is_none")]
    queue: Option<String>,
    /// With `from_customer`, `from_seat`, `from_third_party` and `to_third_party`.
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
    /// With `from_seat`, `to_third_party`, `assigned` and `pending`: decimal string.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat: Option<String>,
    /// With `from_customer` and `from_seat`, in place of `text`.
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<FileRow>,
    /// True in place of `text` and `file` when the customer was erased, or they have expired.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    erased: bool,
    /// True with `erased` when the item is older than the tenant's retention.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    expired: bool,
    /// True with `other` when the item cannot be read now, because the history is down. Then `at_ms` may be a later item's.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    unavailable: bool,
    /// With `peak_offer`: `callback`, `message` or both.
    #[serde(skip_serializing_if = "Option::is_none")]
    offers: Option<Vec<&'static str>>,
    /// With `ended`: how the contact ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    exit: Option<String>,
    /// With `ended`: why the contact was refused, cancelled or not connected.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// With `callback_asked` and `callback_missed`: not before this log time, in milliseconds. With tickets: the deadline. With
    /// `pending`: the end of the snooze. `merged`: since when the merged thread has waited for an answer, if it does.
    #[serde(skip_serializing_if = "Option::is_none")]
    due_ms: Option<u64>,
    /// With `joined` and `left`: `consult`, `conference`, `monitor`, `whisper` or `barge`.
    #[serde(skip_serializing_if = "Option::is_none")]
    role: Option<&'static str>,
    /// With `undelivered`, `in_doubt` and `sent`: the number of the message. With `explained` and `in_reply_to`: of the question.
    #[serde(skip_serializing_if = "Option::is_none")]
    of: Option<u32>,
    /// With `undelivered`: `refused`, `reply_budget_spent`, `reply_window_closed`, `recipient`, `content` or `account`. With `handed_over`: `asked`, `marked`, `topic`, `faq`, `approval`, `returned`,
    /// `mood`, `misses`, `long`, `failure`, `budget`, `form`, `picture` or `tool`. With `explained`: `machine`, `wait`, `hand_over` or `answer`.
    /// With `woken`: `reply`, `third_party`, `bounce`, `snooze`, `signed_out` or `resumed`.
    #[serde(skip_serializing_if = "Option::is_none")]
    why: Option<&'static str>,
    /// With `surveyed`: `solved`, `satisfied`, `recommends`.
    #[serde(skip_serializing_if = "Option::is_none")]
    asks: Option<Vec<&'static str>>,
    /// With `answered`.
    #[serde(skip_serializing_if = "Option::is_none")]
    question: Option<&'static str>,
    /// With `answered`: yes is 1 and no is 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<u8>,
    /// With `order_made`: the ticket's conversation. With `order`: the customer's.
    #[serde(skip_serializing_if = "Option::is_none")]
    conversation: Option<String>,
    /// With `order`.
    #[serde(skip_serializing_if = "Option::is_none")]
    kind: Option<String>,
    /// With `identity_proved` and `identity_taken_back`: `token`, `union_id`, `phone` or `email`.
    #[serde(skip_serializing_if = "Option::is_none")]
    by: Option<&'static str>,
    /// With `late`.
    #[serde(skip_serializing_if = "Option::is_none")]
    late_ms: Option<u64>,
    /// With `flagged`: the rule that was broken.
    #[serde(skip_serializing_if = "Option::is_none")]
    rule: Option<String>,
    /// With `flagged`: `notice`, `minor`, `major` or `critical`.
    #[serde(skip_serializing_if = "Option::is_none")]
    severity: Option<&'static str>,
    /// With `flagged`: numbers of the messages that are the evidence.
    #[serde(skip_serializing_if = "Option::is_none")]
    messages: Option<Vec<u32>>,
    /// With `call`: `started`, `dialled`, `answered`, `ended`, `unreachable`, `held`, `resumed`, `recording_started` or `recording_paused`.
    /// With `other`: `customer_ended_chat`, after which the contact stays open, `closed_automatically`, or `voice_transcript`,
    /// whose `text` is what a speech service heard in the voice message `of`. That text is empty after a failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    event: Option<&'static str>,
    /// With `profile`: `name`, `email` and `attributes`, as the customer's page gave them.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    profile: Option<Profile>,
    /// With `task`: the contact's `reference` and `attributes` from then on.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    task: Option<serde_json::Value>,
    /// With `tags`: all that the contact has from then on.
    #[serde(skip_serializing_if = "Option::is_none")]
    tags: Option<Vec<String>>,
    /// With `tool_call`, `form`, `picture` and `video`, unless the step has nothing to tell staff.
    #[serde(skip_serializing_if = "Option::is_none")]
    summary: Option<TranscriptSummary>,
    /// With `choices`: the labels.
    #[serde(skip_serializing_if = "Option::is_none")]
    options: Option<Vec<String>>,
    /// With `call_record`.
    #[serde(skip_serializing_if = "Option::is_none")]
    call: Option<TranscriptCall>,
    /// With `other`: the channel wrote the text of the next `from_customer`, if that begins with `start`. `kind` is `menu`, `product`,
    /// `order`, `link`, `location`, `mini_program`, `recall` or `transcript`, and `fields` has the provider's values.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    fact: Option<tidegate_model::Fact>,
}

/// A finished call in short. The list of calls has its whole record.
#[derive(Serialize, Deserialize, ToSchema)]
struct TranscriptCall {
    /// `inbound`, `outbound`, `web`, or `transfer` for a call to an outside party.
    direction: String,
    /// The calling number.
    from: Option<String>,
    /// The called number.
    to: Option<String>,
    /// Why it ended.
    cause: String,
    duration_ms: u64,
    talk_ms: Option<u64>,
    hold_ms: Option<u64>,
}

/// What happened in a step, in English and Chinese.
#[derive(Serialize, Deserialize, ToSchema)]
pub(super) struct TranscriptSummary {
    en: String,
    zh: String,
}

/// A file of a transcript.
#[derive(Serialize, ToSchema)]
pub(super) struct FileRow {
    /// The content hash, used to download the file.
    file: String,
    name: String,
    media_type: String,
    bytes: u64,
}

/// The type of a transcript item.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum RowKind {
    /// A contact began.
    Began,
    /// The contact entered a queue.
    Queued,
    /// The customer wrote.
    FromCustomer,
    /// An agent wrote.
    FromSeat,
    /// An agent accepted the contact.
    Assigned,
    /// The contact was transferred.
    Transferred,
    /// Why an AI agent handed over. A `transferred` item follows; the preceding `whispered` item is its note for the next agent.
    HandedOver,
    /// An automatic reply to a customer's question about their own contact; `of` is the question.
    Explained,
    /// A quality review finding: `rule`, `severity` and the `messages` that are the evidence.
    Flagged,
    /// The contact ended.
    Ended,
    /// The customer wants to be called back.
    CallbackAsked,
    /// The customer was not reached, and is called again.
    CallbackMissed,
    /// Another agent or a supervisor joined.
    Joined,
    /// That participant left.
    Left,
    /// An internal message, which the customer never sees.
    Whispered,
    /// A message to the customer will never arrive.
    Undelivered,
    /// It is unknown whether a message reached the customer.
    InDoubt,
    /// The customer was sent a survey about an ended contact.
    Surveyed,
    /// The customer answered a survey question.
    Answered,
    /// A ticket was created; it has its own conversation.
    OrderMade,
    /// The first item of a ticket's own conversation.
    Order,
    /// A ticket is close to its deadline.
    OrderWarned,
    /// A ticket is past its deadline.
    OrderLate,
    /// The next message was written `late_ms` before the preceding item.
    Late,
    /// An identity was verified, which links the customer's other conversations.
    IdentityProved,
    /// A verified identity was revoked.
    IdentityTakenBack,
    /// A whole e-mail as a `file`, with a `seat` if an agent sent it. Its text follows as a message, unless it is an absence notice
    /// or a delivery report.
    Mail,
    /// The mail server accepted the message `of`.
    Sent,
    /// An `event` of a call. At its start, `text` has the customer's number and display name on a line each; at its end, the cause.
    Call,
    /// A recording of a call, or a part of one, as a `file`.
    Recording,
    /// A message that a caller left, as a `file`.
    Voicemail,
    /// A peak plan made the customer the `offers`.
    PeakOffer,
    /// The customer's page said who they are.
    Profile,
    /// An agent set the conversation's `tags`.
    Tags,
    /// The visitor signed in during the chat. `text` is the site's verified id of them.
    SignedIn,
    /// The platform set the contact's reference and attributes.
    Task,
    /// The contact waits for the customer or is snoozed; `seat` keeps it. Not for customers.
    Pending,
    /// The contact needs an agent again; see `why`. Not for customers.
    Woken,
    /// Another e-mail thread was merged into this one; see `due_ms`. Not for customers.
    Merged,
    /// The text of an e-mail from somebody other than the customer. Not for customers.
    FromThirdParty,
    /// The text of an e-mail that an agent sent to third parties only. Not for customers.
    ToThirdParty,
    /// A step of a tool call; see `summary`. Not for customers.
    ToolCall,
    /// A step of a guided form; see `summary`. Not for customers.
    Form,
    /// What a customer's picture shows; see `summary`. Not for customers.
    Picture,
    /// What a campaign sent or recorded; see `summary`. Not for customers.
    Campaign,
    /// A step of video or screen sharing; see `summary`.
    Video,
    /// The record of a finished call; see `call`. Not for customers.
    CallRecord,
    /// The next `from_seat` message ends with these `options` as a numbered list.
    Choices,
    /// The next message answers the message `of`.
    InReplyTo,
    /// An item type from a later release.
    Other,
}

/// A page of a transcript.
#[derive(Serialize, ToSchema)]
pub(super) struct TranscriptPage {
    /// 32 hexadecimal digits.
    conversation: String,
    items: Vec<TranscriptRow>,
    /// Pass as `cursor` to get the next page; null at the end.
    next_cursor: Option<String>,
}

/// GET a page of a conversation's transcript.
pub(super) async fn messages(
    Path((tenant, conversation)): Path<(String, String)>,
    asked: Asked,
) -> Result<Json<TranscriptPage>, Problem> {
    let (tenant, query) = asked.read_at(&tenant, &["after", "cursor", "limit", "as_written"])?;
    let after = query.integer(query.cursor_or(AFTER)?, 0..=u64::from(u32::MAX), 0)? as u32;
    let max = query.integer("limit", 1..=PAGE_MAX, 100)? as usize;
    let is_as_written = query.switch("as_written")?;
    page(&asked.api, tenant, checks::conversation(&conversation)?, (after, max), is_as_written).await.map(Json)
}

/// Up to `max` items after number `after`.
pub(super) async fn page(
    api: &Api,
    tenant: TenantId,
    id: ConversationId,
    (after, max): (u32, usize),
    is_as_written: bool,
) -> Result<TranscriptPage, Problem> {
    let names = Names::read(api, tenant).await.unwrap_or_default();
    let read = match api.node(tenant).transcript(tenant, id, after, max).await {
        Err(PortError::Unknown) => api.node(tenant).any_transcript(tenant, id, after, max).await,
        read => read,
    };
    let items = match read {
        Ok(items) => items,
        Err(PortError::Unknown) => return Err(Problem::unknown_conversation()),
        Err(error) => return Err(Problem::of_port(&error)),
    };
    let next_cursor = if items.len() == max { items.last().map(|item| item.n.to_string()) } else { None };
    let items = if is_as_written { as_written(&items) } else { items.iter().collect() };
    let items = transcript_rows(api.history(), tenant, items.into_iter(), &names);
    Ok(TranscriptPage { conversation: id_text(id), items, next_cursor })
}

/// What was overtaken by no more than [`WINDOW`] goes before what its customer said since, without its mark.
fn as_written(items: &[TranscriptItem]) -> Vec<&TranscriptItem> {
    let is_customers = |item: &TranscriptItem| matches!(item.item, Item::FromCustomer | Item::FileFromCustomer);
    let (mut shown, mut behind, mut newest) = (Vec::with_capacity(items.len()), Millis(0), Timestamp(0));
    for (at, item) in items.iter().enumerate() {
        let mut place = shown.len();
        if let Item::Late { by } = item.item {
            behind = by;
            // At a page's end it is all that says so.
            if by <= WINDOW && at + 1 < items.len() {
                continue;
            }
        } else if is_customers(item) {
            match std::mem::take(&mut behind) {
                Millis(0) => newest = item.at,
                behind if behind <= WINDOW => {
                    let is_younger = |other: &&&TranscriptItem| {
                        matches!(other.item, Item::Late { .. }) || is_customers(other) && newest.since(other.at) < behind
                    };
                    place -= shown.iter().rev().take_while(is_younger).count();
                }
                _ => {}
            }
        }
        shown.insert(place, item);
    }
    shown
}

pub(super) fn transcript_rows<'a>(
    history: Option<&History>,
    tenant: TenantId,
    items: impl Iterator<Item = &'a TranscriptItem>,
    names: &Names,
) -> Vec<TranscriptRow> {
    let has_expired = |item: &TranscriptItem| history.is_some_and(|history| item.at < history.expired_before(tenant, &item.item));
    items.map(|item| TranscriptRow { expired: item.is_erased() && has_expired(item), ..transcript_row(item, names) }).collect()
}

/// One member of an annotation's JSON. The others stay private.
fn member<T: serde::de::DeserializeOwned>(item: &TranscriptItem, name: &str) -> Option<T> {
    let body: serde_json::Value = serde_json::from_slice(&item.body).ok()?;
    T::deserialize(body.get(name)?).ok()
}

fn transcript_row(item: &TranscriptItem, names: &Names) -> TranscriptRow {
    let text = || (!item.is_erased()).then_some(String::from_utf8_lossy(&item.body).into_owned());
    let seat = |seat: SeatId| Some(seat.0.to_string());
    let row = |kind| TranscriptRow {
        n: item.n,
        at_ms: item.at.0,
        item: kind,
        contact: None,
        queue: None,
        text: None,
        seat: None,
        file: None,
        erased: item.is_erased(),
        expired: false,
        unavailable: is_placeholder(item),
        offers: None,
        exit: None,
        reason: None,
        due_ms: None,
        role: None,
        of: None,
        why: None,
        asks: None,
        question: None,
        value: None,
        conversation: None,
        kind: None,
        by: None,
        late_ms: None,
        rule: None,
        severity: None,
        messages: None,
        event: None,
        profile: None,
        tags: None,
        task: None,
        summary: None,
        options: None,
        call: None,
        fact: None,
    };
    let step = |kind| TranscriptRow { summary: member(item, "summary"), ..row(kind) };
    let file = || {
        let row = |f: tidegate_model::file::FileRef<'_>| FileRow {
            file: f.hash.to_string(),
            name: f.name.to_string(),
            media_type: f.media_type.to_string(),
            bytes: f.bytes,
        };
        item.file().map(row)
    };
    match item.item {
        Item::Began { contact } => TranscriptRow { contact: Some(contact.0.to_string()), ..row(RowKind::Began) },
        Item::Queued { queue } => TranscriptRow { queue: names.text(queue.0), ..row(RowKind::Queued) },
        Item::FromCustomer => TranscriptRow { text: text(), ..row(RowKind::FromCustomer) },
        Item::FromSeat { seat: by } => TranscriptRow { seat: seat(by), text: text(), ..row(RowKind::FromSeat) },
        Item::FileFromCustomer => TranscriptRow { file: file(), ..row(RowKind::FromCustomer) },
        Item::FileFromSeat { seat: by } => TranscriptRow { seat: seat(by), file: file(), ..row(RowKind::FromSeat) },
        Item::Assigned { seat: to } => TranscriptRow { seat: seat(to), ..row(RowKind::Assigned) },
        Item::Transferred => row(RowKind::Transferred),
        Item::CustomerEndedChat => TranscriptRow { event: Some("customer_ended_chat"), ..row(RowKind::Other) },
        Item::ClosedAutomatically => TranscriptRow { event: Some("closed_automatically"), ..row(RowKind::Other) },
        Item::Ended { exit } => {
            let built_in = built_in_reasons().find(|text| ReasonName::of(text) == exit.reason());
            let reason = built_in.map(str::to_owned).or_else(|| names.text(exit.reason().0));
            TranscriptRow { exit: Some(exit.slug().to_owned()), reason, ..row(RowKind::Ended) }
        }
        Item::Pending { seat: keeper, until } => {
            TranscriptRow { seat: seat(keeper), due_ms: until.map(|until| until.0), ..row(RowKind::Pending) }
        }
        Item::Woken { why, .. } => TranscriptRow { why: Some(why.slug()), ..row(RowKind::Woken) },
        Item::Merged { unanswered_since } => TranscriptRow { due_ms: unanswered_since.map(|at| at.0), ..row(RowKind::Merged) },
        Item::FromThirdParty => TranscriptRow { text: text(), ..row(RowKind::FromThirdParty) },
        Item::ToThirdParty { seat: by } => TranscriptRow { seat: seat(by), text: text(), ..row(RowKind::ToThirdParty) },
        Item::CallbackAsked { due } => TranscriptRow { due_ms: Some(due.0), ..row(RowKind::CallbackAsked) },
        Item::CallbackMissed { due } => TranscriptRow { due_ms: Some(due.0), ..row(RowKind::CallbackMissed) },
        Item::Joined { seat: who, role } => TranscriptRow { seat: seat(who), role: Some(role.slug()), ..row(RowKind::Joined) },
        Item::Left { seat: who, role } => TranscriptRow { seat: seat(who), role: Some(role.slug()), ..row(RowKind::Left) },
        Item::Whispered { seat: by } => TranscriptRow { seat: seat(by), text: text(), ..row(RowKind::Whispered) },
        Item::Undelivered { n, why } => TranscriptRow { of: Some(n), why: Some(why.slug()), ..row(RowKind::Undelivered) },
        Item::Mail { seat: by, .. } => {
            TranscriptRow { seat: seat(by).filter(|_| !by.is_none()), file: file(), ..row(RowKind::Mail) }
        }
        Item::Call { event, seat: by } => {
            let (seat, text) = (seat(by).filter(|_| !by.is_none()), text().filter(|text| !text.is_empty()));
            TranscriptRow { event: Some(event.slug()), seat, text, ..row(RowKind::Call) }
        }
        Item::Recording { is_voicemail } => {
            TranscriptRow { file: file(), ..row(if is_voicemail { RowKind::Voicemail } else { RowKind::Recording }) }
        }
        Item::PeakOffer { .. } => TranscriptRow { offers: Some(item.item.offers().collect()), ..row(RowKind::PeakOffer) },
        Item::Annotated { kind: Annotation::Profile } => {
            TranscriptRow { profile: text().map(|text| Profile::read(&text)), ..row(RowKind::Profile) }
        }
        Item::Annotated { kind: Annotation::SignIn } => {
            TranscriptRow { text: text().and_then(|text| Some(text.split_once('\t')?.1.to_owned())), ..row(RowKind::SignedIn) }
        }
        Item::Annotated { kind: Annotation::Tags } => {
            TranscriptRow { tags: text().map(|text| annotation::tags(&text)), ..row(RowKind::Tags) }
        }
        Item::Annotated { kind: Annotation::ToolCall } => step(RowKind::ToolCall),
        Item::Annotated { kind: Annotation::Form } => step(RowKind::Form),
        Item::Annotated { kind: Annotation::Picture } => step(RowKind::Picture),
        Item::Annotated { kind: Annotation::VoiceTranscript } => {
            let transcript = VoiceTranscript::read(&item.body);
            TranscriptRow {
                event: Some("voice_transcript"),
                of: transcript.map(|transcript| transcript.of()),
                text: transcript.map(|transcript| transcript.text().to_owned()),
                ..row(RowKind::Other)
            }
        }
        Item::Annotated { kind: Annotation::Campaign } => step(RowKind::Campaign),
        Item::Annotated { kind: Annotation::Video | Annotation::VideoStarted } => step(RowKind::Video),
        Item::Annotated { kind: Annotation::CallRecord } => {
            TranscriptRow { call: serde_json::from_slice(&item.body).ok(), ..row(RowKind::CallRecord) }
        }
        Item::Annotated { kind: Annotation::Choices } => {
            TranscriptRow { options: member(item, "options"), ..row(RowKind::Choices) }
        }
        Item::Annotated { kind: Annotation::Fact } => {
            TranscriptRow { fact: serde_json::from_slice(&item.body).ok(), ..row(RowKind::Other) }
        }
        Item::InReplyTo { n } => TranscriptRow { of: Some(n), ..row(RowKind::InReplyTo) },
        Item::TaskData { .. } => {
            TranscriptRow { task: text().and_then(|text| serde_json::from_str(&text).ok()), ..row(RowKind::Task) }
        }
        Item::Sent { n } => TranscriptRow { of: Some(n), ..row(RowKind::Sent) },
        Item::InDoubt { n } => TranscriptRow { of: Some(n), ..row(RowKind::InDoubt) },
        Item::Surveyed { contact, questions } => {
            let asks = Some(questions.iter().map(Question::slug).collect());
            TranscriptRow { contact: Some(contact.0.to_string()), asks, ..row(RowKind::Surveyed) }
        }
        Item::Answered { contact, word } => TranscriptRow {
            contact: Some(contact.0.to_string()),
            question: Some(word.question().slug()),
            value: Some(word.value()),
            ..row(RowKind::Answered)
        },
        Item::OrderMade { order, due } => {
            TranscriptRow { conversation: Some(id_text(order)), due_ms: Some(due.0), ..row(RowKind::OrderMade) }
        }
        Item::Order { from, kind, due } => {
            let kind = names.text(kind.0);
            TranscriptRow { conversation: Some(id_text(from)), kind, due_ms: Some(due.0), ..row(RowKind::Order) }
        }
        Item::OrderWarned { due } => TranscriptRow { due_ms: Some(due.0), ..row(RowKind::OrderWarned) },
        Item::OrderLate { due } => TranscriptRow { due_ms: Some(due.0), ..row(RowKind::OrderLate) },
        Item::HandedOver { why } => TranscriptRow { why: Some(why.slug()), ..row(RowKind::HandedOver) },
        Item::HandedOverFor { why } => TranscriptRow { why: Some(why.slug()), ..row(RowKind::HandedOver) },
        Item::Flagged { rule, gravity, shows } => TranscriptRow {
            rule: names.text(rule.0),
            severity: Some(gravity.slug()),
            messages: Some(tidegate_store::events::shown(shows)),
            ..row(RowKind::Flagged)
        },
        Item::Explained { of, about } => {
            TranscriptRow { of: Some(of), why: Some(about.slug()), text: text(), ..row(RowKind::Explained) }
        }
        Item::Late { by } => TranscriptRow { late_ms: Some(by.0), ..row(RowKind::Late) },
        Item::Identity { by, stands } => {
            let kind = if stands { RowKind::IdentityProved } else { RowKind::IdentityTakenBack };
            TranscriptRow { by: Some(by.slug()), ..row(kind) }
        }
        _ => row(RowKind::Other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_summary_of_a_step_is_shown() {
        let body = r#"{"key":"private","summary":{"en":"Refunded","zh":"已退款"}}"#.as_bytes().into();
        let item = TranscriptItem { n: 1, at: Timestamp(2), item: Item::Annotated { kind: Annotation::ToolCall }, body };
        let row = serde_json::to_string(&transcript_row(&item, &Names::default())).expect("JSON");
        assert_eq!(row, r#"{"n":1,"at_ms":2,"item":"tool_call","summary":{"en":"Refunded","zh":"已退款"}}"#);
    }

    /// The items and the order of the desk's own test.
    #[test]
    fn what_was_overtaken_within_two_seconds_goes_to_its_place() {
        let (text, late) = (Item::FromCustomer, |ms| Item::Late { by: Millis(ms) });
        let came = [
            (1_000, text),
            (2_000, Item::FromSeat { seat: SeatId(1) }),
            (9_000, text),
            (10_500, text),
            (10_900, late(1_000)),
            (10_900, Item::FileFromCustomer),
            (11_000, text),
            (11_100, late(3_000)),
            (11_100, text),
            (11_200, late(2_000)),
            (11_200, text),
        ];
        let item = |(n, (at, item))| TranscriptItem { n, at: Timestamp(at), item, body: [].as_slice().into() };
        let items: Vec<_> = (1..).zip(came).map(item).collect();
        let numbers = |items| as_written(items).iter().map(|item| item.n).collect::<Vec<_>>();
        assert_eq!(numbers(&items), [1, 2, 3, 11, 6, 4, 7, 8, 9]);
        assert_eq!(numbers(&items[..5]), [1, 2, 3, 4, 5]);
    }
}
