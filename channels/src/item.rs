//! Transcript items as frames, the same for customers and desks.
//!
//! `{"type":"item","n":…,"at":…,"kind":…}` with the fields of the kind; desks also get the conversation. Bodies were UTF-8
//! when they came in; should one not be, it is shown with replacement characters rather than withheld. One whose customer was erased has
//! `erased` in place of its words. Linear in the body.

use crate::attachment::FileFrame;
use crate::chat_mail::ChatNote;
use crate::names::NameTable;
use crate::video_session::EventFrame;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::sync::Arc;
use tidegate_model::annotation::{self, Annotation, Profile};
use tidegate_model::call::CallEvent;
use tidegate_model::name::ReasonName;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_model::record::{CANCELLED_BY_AGENT, Exit, built_in_reasons};
use tidegate_model::survey::Question;
use tidegate_model::unavailable::{is_placeholder, placeholder};
use tidegate_model::{ConversationId, Fact, TenantId, VoiceTranscript};

#[derive(Serialize)]
struct Frame<'a> {
    r#type: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    conversation: Option<String>,
    n: u32,
    at: u64,
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    contact: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    queue: Option<Arc<str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    seat: Option<String>,
    /// Whether the seat is an AI agent's.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    ai: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    exit: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    due: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    role: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<Arc<str>>,
    /// Of which message an item speaks.
    #[serde(skip_serializing_if = "Option::is_none")]
    of: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    why: Option<&'static str>,
    /// What happened to a call.
    #[serde(skip_serializing_if = "Option::is_none")]
    event: Option<&'static str>,
    #[serde(flatten)]
    video: Option<EventFrame>,
    /// What a peak plan offers.
    #[serde(skip_serializing_if = "Option::is_none")]
    offers: Option<Vec<&'static str>>,
    /// What is asked after a contact.
    #[serde(skip_serializing_if = "Option::is_none")]
    asks: Option<Vec<&'static str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    question: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<u8>,
    /// The other thread of an order.
    #[serde(skip_serializing_if = "Option::is_none")]
    order: Option<String>,
    /// By what a customer's other conversations are known, or were.
    #[serde(skip_serializing_if = "Option::is_none")]
    by: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    late_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    profile: Option<Profile>,
    #[serde(skip_serializing_if = "Option::is_none")]
    task: Option<serde_json::Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tags: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    summary: Option<Summary>,
    #[serde(skip_serializing_if = "Option::is_none")]
    options: Option<Vec<String>>,
    /// What the customer's next message is.
    #[serde(skip_serializing_if = "Option::is_none")]
    fact: Option<Fact>,
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<Cow<'a, str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<FileFrame<'a>>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    erased: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    unavailable: bool,
}

/// What happened in an AI agent's step.
#[derive(Serialize, Deserialize)]
struct Summary {
    en: String,
    zh: String,
}

/// One member of an annotation's JSON. The others stay private.
pub(crate) fn member<T: serde::de::DeserializeOwned>(item: &TranscriptItem, name: &str) -> Option<T> {
    let body: serde_json::Value = serde_json::from_slice(&item.body).ok()?;
    T::deserialize(body.get(name)?).ok()
}

/// Takes the item after number `sent` from a page. Where the page skips that number, it is a placeholder.
pub(crate) fn next_after(sent: u32, page: &mut std::vec::IntoIter<TranscriptItem>) -> Option<TranscriptItem> {
    loop {
        let next = page.as_slice().first()?;
        match next.n.saturating_sub(sent) {
            0 => drop(page.next()),
            1 => return page.next(),
            _ => return Some(placeholder(sent + 1, next.at)),
        }
    }
}

/// A conversation id as clients see it: 32 hexadecimal digits.
pub fn conversation_text(conversation: ConversationId) -> String {
    format!("{:032x}", conversation.0)
}

/// The frame of an item of a tenant's; `conversation` is named for desks only.
pub fn frame(tenant: TenantId, item: &TranscriptItem, conversation: Option<ConversationId>, names: &NameTable) -> String {
    let mut frame = Frame {
        r#type: "item",
        conversation: conversation.map(conversation_text),
        n: item.n,
        at: item.at.0,
        kind: "other",
        contact: None,
        queue: None,
        seat: None,
        ai: false,
        exit: None,
        due: None,
        role: None,
        reason: None,
        of: None,
        why: None,
        event: None,
        video: None,
        offers: None,
        asks: None,
        question: None,
        value: None,
        order: None,
        by: None,
        late_ms: None,
        profile: None,
        task: None,
        tags: None,
        summary: None,
        options: None,
        fact: None,
        text: None,
        file: None,
        erased: item.is_erased(),
        unavailable: is_placeholder(item),
    };
    let text = || (!item.is_erased()).then_some(String::from_utf8_lossy(&item.body));
    if let Item::FromSeat { seat } | Item::Assigned { seat } | Item::Whispered { seat } = item.item {
        frame.ai = names.was_ai(tenant, seat, item.at) && (conversation.is_some() || !matches!(item.item, Item::Whispered { .. }));
    }
    match item.item {
        Item::Began { contact } => {
            frame.kind = "began";
            frame.contact = Some(contact.0);
        }
        Item::Queued { queue } => {
            frame.kind = "queued";
            frame.queue = names.text(queue.0);
        }
        Item::FromCustomer => {
            frame.kind = "customer";
            frame.text = text();
        }
        Item::FromSeat { seat } => {
            frame.kind = "agent";
            frame.seat = Some(seat.to_string());
            frame.text = text();
        }
        // Nobody's seat said it: the house did, by itself.
        Item::Explained { of, about } => {
            (frame.kind, frame.ai) = ("ai", true);
            (frame.of, frame.why, frame.text) = (Some(of), Some(about.slug()), text());
        }
        Item::FileFromCustomer => {
            frame.kind = "customer";
            frame.file = item.file().map(FileFrame::from);
        }
        Item::FileFromSeat { seat } => {
            frame.kind = "agent";
            frame.seat = Some(seat.to_string());
            frame.file = item.file().map(FileFrame::from);
        }
        Item::Assigned { seat } => {
            frame.kind = "assigned";
            frame.seat = Some(seat.to_string());
        }
        Item::Transferred => frame.kind = "transferred",
        Item::CustomerEndedChat => frame.kind = "customer_ended_chat",
        Item::ClosedAutomatically if conversation.is_some() => frame.kind = "closed_automatically",
        // Customers hear of those who speak to them, and of nothing that is said among agents.
        Item::Joined { seat, role } | Item::Left { seat, role } if role.is_open() || conversation.is_some() => {
            frame.kind = if matches!(item.item, Item::Joined { .. }) { "joined" } else { "gone" };
            frame.seat = Some(seat.to_string());
            frame.role = Some(role.slug());
        }
        Item::Whispered { seat } if conversation.is_some() => {
            frame.kind = "whisper";
            frame.seat = Some(seat.to_string());
            frame.text = text();
        }
        // How a message fares is the desk's matter.
        Item::Undelivered { n, why } if conversation.is_some() => {
            (frame.kind, frame.of, frame.why) = ("undelivered", Some(n), Some(why.slug()));
        }
        Item::HandedOver { why } if conversation.is_some() => (frame.kind, frame.why) = ("handed_over", Some(why.slug())),
        Item::HandedOverFor { why } if conversation.is_some() => (frame.kind, frame.why) = ("handed_over", Some(why.slug())),
        Item::InReplyTo { n } => (frame.kind, frame.of) = ("in_reply_to", Some(n)),
        Item::Late { by } if conversation.is_some() => (frame.kind, frame.late_ms) = ("late", Some(by.0)),
        Item::Identity { by, stands } if conversation.is_some() => {
            (frame.kind, frame.by) = (if stands { "linked" } else { "unlinked" }, Some(by.slug()));
        }
        Item::Mail { seat, .. } if conversation.is_some() => {
            (frame.kind, frame.file) = ("mail", item.file().map(FileFrame::from));
            frame.seat = (!seat.is_none()).then(|| seat.to_string());
        }
        Item::Call { event, seat } if conversation.is_some() => {
            (frame.kind, frame.event, frame.text) = ("call", Some(event.slug()), text().filter(|text| !text.is_empty()));
            frame.seat = (!seat.is_none()).then(|| seat.to_string());
        }
        Item::Call { event: event @ (CallEvent::Started | CallEvent::Ended), .. } => {
            (frame.kind, frame.event) = ("call", Some(event.slug()));
        }
        Item::Recording { is_voicemail } if conversation.is_some() => {
            (frame.kind, frame.file) = (if is_voicemail { "voicemail" } else { "recording" }, item.file().map(FileFrame::from));
        }
        Item::Annotated { kind: Annotation::Profile } if conversation.is_some() => {
            (frame.kind, frame.profile) = ("profile", text().map(|text| Profile::read(&text)));
        }
        Item::Annotated { kind: Annotation::SignIn } if conversation.is_some() => {
            (frame.kind, frame.text) = ("signed_in", text().and_then(|text| Some(text.split_once('\t')?.1.to_owned().into())));
        }
        Item::Annotated { kind: Annotation::Verified } if conversation.is_some() => {
            let customer = crate::verified::verified_customer(std::slice::from_ref(item));
            (frame.kind, frame.text) = ("verified", customer.map(|customer| customer.id.into()));
        }
        Item::Annotated { kind: Annotation::Tags } if conversation.is_some() => {
            (frame.kind, frame.tags) = ("tags", text().map(|text| annotation::tags(&text)));
        }
        Item::Annotated { kind: Annotation::Mail } if conversation.is_some() => match ChatNote::read(item) {
            Some(ChatNote::Sending { n, to }) => (frame.kind, frame.of, frame.text) = ("emailing", Some(n), Some(to.into())),
            Some(ChatNote::Sent { n, to }) => (frame.kind, frame.of, frame.text) = ("emailed", Some(n), Some(to.into())),
            Some(ChatNote::NotSent { n, why }) => (frame.kind, frame.of, frame.why) = ("not_emailed", Some(n), Some(why.slug())),
            Some(ChatNote::Answered { .. }) => frame.kind = "email_answered",
            Some(ChatNote::TranscriptSent { to }) => (frame.kind, frame.text) = ("transcript_emailed", Some(to.into())),
            Some(ChatNote::Stopped) => frame.kind = "email_stopped",
            _ => {}
        },
        Item::Annotated { kind: Annotation::VoiceTranscript } if conversation.is_some() => {
            let transcript = VoiceTranscript::read(&item.body);
            frame.kind = "voice_transcript";
            frame.of = transcript.map(|transcript| transcript.of());
            frame.text = transcript.map(|transcript| transcript.text().into());
        }
        Item::Annotated { kind: Annotation::Choices } => (frame.kind, frame.options) = ("choices", member(item, "options")),
        Item::Annotated { kind: Annotation::Fact } if conversation.is_some() => {
            frame.fact = serde_json::from_slice(&item.body).ok()
        }
        Item::Annotated { kind: Annotation::Video | Annotation::VideoStarted } => {
            (frame.kind, frame.video) = ("video", serde_json::from_slice(&item.body).ok());
            frame.summary = conversation.and_then(|_| member(item, "summary"));
        }
        Item::Annotated { kind } if kind.has_summary() && conversation.is_some() => {
            frame.kind = match kind {
                Annotation::Campaign => "campaign",
                Annotation::Form => "form",
                Annotation::Picture => "picture",
                _ => "tool_call",
            };
            frame.summary = member(item, "summary");
        }
        Item::TaskData { .. } if conversation.is_some() => {
            (frame.kind, frame.task) = ("task", text().and_then(|text| serde_json::from_str(&text).ok()));
        }
        Item::Sent { n } if conversation.is_some() => (frame.kind, frame.of) = ("sent", Some(n)),
        Item::InDoubt { n } if conversation.is_some() => (frame.kind, frame.of) = ("in_doubt", Some(n)),
        Item::Surveyed { contact, questions } => {
            (frame.kind, frame.contact) = ("survey", Some(contact.0));
            frame.asks = Some(questions.iter().map(Question::slug).collect());
        }
        Item::Answered { contact, word } => {
            (frame.kind, frame.contact) = ("answer", Some(contact.0));
            (frame.question, frame.value) = (Some(word.question().slug()), Some(word.value()));
        }
        Item::OrderMade { order, due } => {
            (frame.kind, frame.due) = ("order_made", Some(due.0));
            frame.order = conversation.map(|_| conversation_text(order));
        }
        Item::Order { from, kind, due } if conversation.is_some() => {
            (frame.kind, frame.due, frame.reason) = ("order", Some(due.0), names.text(kind.0));
            frame.order = Some(conversation_text(from));
        }
        Item::OrderWarned { due } if conversation.is_some() => (frame.kind, frame.due) = ("order_warned", Some(due.0)),
        Item::OrderLate { due } if conversation.is_some() => (frame.kind, frame.due) = ("order_late", Some(due.0)),
        Item::PeakOffer { .. } => (frame.kind, frame.offers) = ("peak_offer", Some(item.item.offers().collect())),
        Item::CallbackAsked { due } => (frame.kind, frame.due) = ("callback_asked", Some(due.0)),
        Item::CallbackMissed { due } => (frame.kind, frame.due) = ("callback_missed", Some(due.0)),
        Item::Pending { seat, until } if conversation.is_some() => {
            (frame.kind, frame.seat, frame.due) = ("pending", Some(seat.to_string()), until.map(|until| until.0));
        }
        Item::Woken { why, .. } if conversation.is_some() => (frame.kind, frame.why) = ("woken", Some(why.slug())),
        Item::Merged { unanswered_since } if conversation.is_some() => {
            (frame.kind, frame.due) = ("merged", unanswered_since.map(|since| since.0));
        }
        Item::FromThirdParty if conversation.is_some() => (frame.kind, frame.text) = ("from_third_party", text()),
        Item::ToThirdParty { seat } if conversation.is_some() => {
            (frame.kind, frame.seat, frame.text) = ("to_third_party", Some(seat.to_string()), text());
        }
        Item::Ended { exit } => {
            let exit = if conversation.is_some() { exit } else { exit_for_customer(exit) };
            (frame.kind, frame.exit) = ("ended", Some(exit.slug()));
            frame.reason = match exit {
                Exit::Refused(reason) => built_in_reason(reason).map(Arc::from).or_else(|| names.text(reason.0)),
                // By this a desk knows to take the conversation's text off its screen.
                Exit::Cancelled(reason) if conversation.is_some() && reason == ReasonName::of("erased") => {
                    Some(Arc::from("erased"))
                }
                _ if conversation.is_some() => built_in_reason(exit.reason()).map(Arc::from),
                _ => None,
            };
        }
        _ => {}
    }
    to_json(&frame)
}

/// How an end was judged is for the staff. The customer sees an ordinary one.
fn exit_for_customer(exit: Exit) -> Exit {
    match exit {
        Exit::Missed | Exit::NotConnected(_) => Exit::Served,
        Exit::Cancelled(reason) if CANCELLED_BY_AGENT.iter().any(|text| ReasonName::of(text) == reason) => Exit::Served,
        Exit::AbandonedInMenu => Exit::AbandonedWithBot,
        exit => exit,
    }
}

fn built_in_reason(reason: ReasonName) -> Option<&'static str> {
    built_in_reasons().find(|text| ReasonName::of(text) == reason)
}

/// Serialises a frame of ours. These types hold only strings, numbers and booleans, so serialisation cannot fail.
pub(crate) fn to_json<T: Serialize>(frame: &T) -> String {
    serde_json::to_string(frame).unwrap_or_else(|_| String::from("{}"))
}

/// The labels of a `Choices` annotation; none if it is erased.
pub fn choice_labels(item: &TranscriptItem) -> Vec<String> {
    member(item, "options").unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::identity::Evidence;
    use tidegate_model::output::{Role, Wake};
    use tidegate_model::{QueueName, SeatId, Timestamp};

    #[test]
    fn customers_see_no_assignment_no_third_party_and_no_judgement_of_the_end() {
        let (seat, reason, other) = (SeatId(26), ReasonName::of, r#""other"}"#);
        let (ended, served) = (|exit| Item::Ended { exit }, r#""ended","exit":"served"}"#);
        for (item, desk, customer) in [
            (Item::Pending { seat, until: Some(Timestamp(9)) }, r#""pending","seat":"1a","due":9}"#, other),
            (Item::Woken { why: Wake::Bounce, since: Timestamp(1) }, r#""woken","why":"bounce"}"#, other),
            (Item::CustomerEndedChat, r#""customer_ended_chat"}"#, r#""customer_ended_chat"}"#),
            (Item::ClosedAutomatically, r#""closed_automatically"}"#, other),
            (Item::FromThirdParty, r#""from_third_party","text":"cost"}"#, other),
            (Item::ToThirdParty { seat }, r#""to_third_party","seat":"1a","text":"cost"}"#, other),
            (ended(Exit::Missed), r#""ended","exit":"missed"}"#, served),
            (ended(Exit::Cancelled(reason("spam"))), r#""ended","exit":"cancelled","reason":"spam"}"#, served),
            (
                ended(Exit::Cancelled(reason("erased"))),
                r#""ended","exit":"cancelled","reason":"erased"}"#,
                r#""ended","exit":"cancelled"}"#,
            ),
            (ended(Exit::Cancelled(reason("paid"))), r#""ended","exit":"cancelled"}"#, r#""ended","exit":"cancelled"}"#),
            (ended(Exit::NotConnected(reason("busy"))), r#""ended","exit":"not_connected","reason":"busy"}"#, served),
            (ended(Exit::AbandonedInMenu), r#""ended","exit":"abandoned_in_menu"}"#, r#""ended","exit":"abandoned_with_bot"}"#),
        ] {
            let item = TranscriptItem { n: 1, at: Timestamp(5), item, body: Arc::from(&b"cost"[..]) };
            for (conversation, expected) in [(Some(ConversationId(1)), desk), (None, customer)] {
                let text = frame(TenantId(1), &item, conversation, &NameTable::default());
                assert_eq!(text.split_once(r#""kind":"#).map(|(_, rest)| rest), Some(expected));
            }
        }
    }

    #[test]
    fn of_an_ai_agents_steps_staff_get_the_summary_and_customers_only_the_choices() {
        let body = br#"{"key":"private","options":["Yes"],"summary":{"en":"a","zh":"b"}}"#;
        let (other, choices) = (r#""other"}"#, r#""choices","options":["Yes"]}"#);
        for (kind, desk, customer) in [
            (Annotation::ToolCall, r#""tool_call","summary":{"en":"a","zh":"b"}}"#, other),
            (Annotation::Form, r#""form","summary":{"en":"a","zh":"b"}}"#, other),
            (Annotation::Picture, r#""picture","summary":{"en":"a","zh":"b"}}"#, other),
            (Annotation::Choices, choices, choices),
            (Annotation::Verified, r#""verified"}"#, other),
        ] {
            let item = TranscriptItem { n: 1, at: Timestamp(5), item: Item::Annotated { kind }, body: Arc::from(&body[..]) };
            for (conversation, expected) in [(Some(ConversationId(1)), desk), (None, customer)] {
                let text = frame(TenantId(1), &item, conversation, &NameTable::default());
                assert_eq!(text.split_once(r#""kind":"#).map(|(_, rest)| rest), Some(expected));
            }
        }
    }

    #[test]
    fn only_staff_get_the_transcript_of_a_voice_message() {
        let item = Item::Annotated { kind: Annotation::VoiceTranscript };
        let item = TranscriptItem { n: 4, at: Timestamp(5), item, body: VoiceTranscript::body(3, "Hello").as_bytes().into() };
        let show = |conversation| frame(TenantId(1), &item, conversation, &NameTable::default());
        assert!(show(Some(ConversationId(1))).ends_with(r#""kind":"voice_transcript","of":3,"text":"Hello"}"#));
        assert!(show(None).ends_with(r#""kind":"other"}"#));
    }

    #[test]
    fn customers_learn_only_that_a_call_starts_and_ends_and_nobody_gets_records_or_signals() {
        let show = |item, conversation| {
            let item = TranscriptItem { n: 1, at: Timestamp(5), item, body: Arc::from(&b"private"[..]) };
            frame(TenantId(1), &item, conversation, &NameTable::default())
        };
        let (desk, other) = (Some(ConversationId(1)), r#""kind":"other"}"#);
        for &event in CallEvent::ALL {
            let (item, slug) = (Item::Call { event, seat: SeatId(26) }, event.slug());
            assert!(show(item, desk).ends_with(&format!(r#""kind":"call","seat":"1a","event":"{slug}","text":"private"}}"#)));
            let told = format!(r#""kind":"call","event":"{slug}"}}"#);
            assert!(show(item, None).ends_with(if ["started", "ended"].contains(&slug) { &told } else { other }), "{slug}");
        }
        for kind in [Annotation::CallRecord, Annotation::VideoSignal] {
            assert!([desk, None].into_iter().all(|reader| show(Item::Annotated { kind }, reader).ends_with(other)));
        }
    }

    #[test]
    fn shapes() {
        let names = NameTable::new(["retail"]);
        let item = |n, item, body: &str| TranscriptItem { n, at: Timestamp(5), item, body: Arc::from(body.as_bytes()) };
        assert_eq!(
            frame(TenantId(1), &item(1, Item::FromCustomer, "hi \"x\""), None, &names),
            r#"{"type":"item","n":1,"at":5,"kind":"customer","text":"hi \"x\""}"#
        );
        assert_eq!(
            frame(TenantId(1), &item(2, Item::Queued { queue: QueueName::of("retail") }, ""), Some(ConversationId(255)), &names),
            r#"{"type":"item","conversation":"000000000000000000000000000000ff","n":2,"at":5,"kind":"queued","queue":"retail"}"#
        );
        assert_eq!(
            frame(TenantId(1), &item(3, Item::Assigned { seat: SeatId(26) }, ""), None, &names),
            r#"{"type":"item","n":3,"at":5,"kind":"assigned","seat":"1a"}"#
        );
        assert_eq!(
            frame(TenantId(1), &item(4, Item::Ended { exit: Exit::Served }, ""), None, &names),
            r#"{"type":"item","n":4,"at":5,"kind":"ended","exit":"served"}"#
        );
        let erased = TranscriptItem { body: Arc::from(tidegate_model::port::ERASED), ..item(4, Item::FromCustomer, "") };
        assert_eq!(frame(TenantId(1), &erased, None, &names), r#"{"type":"item","n":4,"at":5,"kind":"customer","erased":true}"#);
        let whisper = item(5, Item::Whispered { seat: SeatId(26) }, "he is a regular");
        assert_eq!(
            frame(TenantId(1), &whisper, None, &names),
            r#"{"type":"item","n":5,"at":5,"kind":"other"}"#,
            "not for customers"
        );
        let desk = frame(TenantId(1), &whisper, Some(ConversationId(1)), &names);
        assert!(desk.contains(r#""kind":"whisper","seat":"1a","text":"he is a regular""#), "{desk}");
        let linked = item(6, Item::Identity { by: Evidence::Phone, stands: true }, "");
        assert_eq!(
            frame(TenantId(1), &linked, None, &names),
            r#"{"type":"item","n":6,"at":5,"kind":"other"}"#,
            "nor what is known of him"
        );
        let desk = frame(TenantId(1), &linked, Some(ConversationId(1)), &names);
        assert!(desk.ends_with(r#""kind":"linked","by":"phone"}"#), "{desk}");
        names.mark_ai(TenantId(1), SeatId(26));
        let said = item(6, Item::FromSeat { seat: SeatId(26) }, "hello");
        assert!(frame(TenantId(1), &said, None, &names).contains(r#""seat":"1a","ai":true"#));
        assert!(!frame(TenantId(2), &said, None, &names).contains("ai"), "another tenant's seat of the same number");
        assert_eq!(frame(TenantId(1), &whisper, None, &names), r#"{"type":"item","n":5,"at":5,"kind":"other"}"#);
        for role in Role::ALL {
            let joined = frame(TenantId(1), &item(6, Item::Joined { seat: SeatId(26), role }, ""), None, &names);
            assert_eq!(joined.contains("1a"), matches!(role, Role::Conference | Role::Barge), "{joined}");
        }
    }
}
