//! The frames that the server sends to chat pages and desks keep their released types, fields and values.
//!
//! Frames are encoded from fixed samples, so every value is a fact. Samples of one type are numbered: add a new one after them.

use super::facts::Facts;
use super::schema::{elements, entries};
use crate::serve::talk::take;
use crate::support::node::{Node, PATIENCE};
use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_channels::problem::Problem;
use tidegate_channels::{DeskLimits, NameTable, desk, item, web};
use tidegate_model::annotation::Annotation;
use tidegate_model::call::CallEvent;
use tidegate_model::file::{FileHash, FileRef};
use tidegate_model::identity::Evidence;
use tidegate_model::output::{About, HandOver, HandOverReason, Item, Outcome, Parked, Presence, Rescind, Role, SeatNotice, Wake};
use tidegate_model::port::{
    AgentGrant, ERASED, OfferContext, OpenClaim, OpenOffer, Replies, SeatSnapshot, Standing, TranscriptItem, Undelivered,
    WaitInterval,
};
use tidegate_model::record::Exit;
use tidegate_model::survey::{Question, Questions, Word};
use tidegate_model::{
    AccountId, ClaimId, ClassName, ContactId, ConversationId, Level, Millis, OfferId, QueueName, ReasonName, SeatId, SkillName,
    TenantId, Timestamp,
};

const TENANT: TenantId = TenantId(1);
const CONVERSATION: ConversationId = ConversationId(42);
const CONTACT: ContactId = ContactId(3);
const SEAT: SeatId = SeatId(31);
const AI_SEAT: SeatId = SeatId(9);
const DONE: Outcome = Outcome::Done { contact: CONTACT, n: 5 };
/// Fields of a problem that are written for people.
const PROSE: [&str; 2] = [".problem.title", ".problem.detail"];
const SUMMARY: &str = r#"{"summary":{"en":"Done","zh":"完成"}}"#;
/// Annotations with their stored bodies.
const ANNOTATIONS: &[(Annotation, &str)] = &[
    (Annotation::SignIn, "shop\twei"),
    (Annotation::Verified, r#"{"channel":"web","account":"shop","id":"wei"}"#),
    (Annotation::Choices, r#"{"options":["Yes","No"]}"#),
    (Annotation::Campaign, SUMMARY),
    (Annotation::Form, SUMMARY),
    (Annotation::Picture, SUMMARY),
    (Annotation::ToolCall, SUMMARY),
    (Annotation::Video, r#"{"event":"ended","by":"agent","video":2,"why":"stopped","summary":{"en":"Ended","zh":"结束"}}"#),
    (Annotation::VideoStarted, r#"{"event":"started","by":"customer","video":2}"#),
    (Annotation::Mail, concat!("chat\t", r#"{"sending":{"n":2,"to":"wei@customer.example"}}"#)),
    (Annotation::Mail, concat!("chat\t", r#"{"sent":{"n":2,"to":"wei@customer.example"}}"#)),
    (Annotation::Mail, concat!("chat\t", r#"{"not_sent":{"n":2,"why":"limit"}}"#)),
    (Annotation::Mail, concat!("chat\t", r#"{"answered":{"key":"k"}}"#)),
    (Annotation::Mail, concat!("chat\t", r#"{"transcript_sent":{"to":"wei@customer.example"}}"#)),
    (Annotation::Mail, concat!("chat\t", r#""stopped""#)),
];

fn names() -> Arc<NameTable> {
    let names = NameTable::new(["sales", "gold", "english", "lunch", "refund"]);
    names.mark_ai(TENANT, AI_SEAT);
    names
}

/// Every plain value below `value`, with its path.
fn leaves<'a>(path: &str, value: &'a Value) -> Vec<(String, &'a Value)> {
    match value {
        Value::Object(_) => entries(value).flat_map(|(key, value)| leaves(&format!("{path}.{key}"), value)).collect(),
        Value::Array(_) => elements(value).flat_map(|value| leaves(&format!("{path}[]"), value)).collect(),
        _ => vec![(path.to_owned(), value)],
    }
}

fn describe(facts: &mut Facts, client: &str, frames: impl IntoIterator<Item = String>) {
    let mut counts = BTreeMap::<String, u32>::new();
    for frame in frames {
        let frame: Value = serde_json::from_str(&frame).expect("JSON");
        // An item that this client may not see. Unit tests check that it stays hidden.
        if frame["kind"] == "other" {
            continue;
        }
        let name =
            [Some(client), frame["type"].as_str(), frame["kind"].as_str()].into_iter().flatten().collect::<Vec<_>>().join(" ");
        let count = counts.entry(name.clone()).or_default();
        *count += 1;
        for (path, value) in leaves("", &frame) {
            facts.add(&format!("{name} #{count}"), if PROSE.contains(&path.as_str()) { path } else { format!("{path} = {value}") });
        }
    }
}

fn items(conversation: Option<ConversationId>) -> Vec<String> {
    let (seat, contact, due, reason) = (SEAT, CONTACT, Timestamp(90_000), ReasonName::of("refund"));
    let mut plain = vec![
        Item::Began { contact },
        Item::Queued { queue: QueueName::of("sales") },
        Item::Assigned { seat },
        Item::Assigned { seat: AI_SEAT },
        Item::Transferred,
        Item::CallbackAsked { due },
        Item::CallbackMissed { due },
        Item::InDoubt { n: 2 },
        Item::Sent { n: 2 },
        Item::Late { by: Millis(700) },
        Item::Surveyed { contact, questions: Questions::of(&Question::ALL) },
        Item::OrderMade { order: ConversationId(43), due },
        Item::Order { from: ConversationId(41), kind: reason, due },
        Item::OrderWarned { due },
        Item::OrderLate { due },
        Item::PeakOffer { callback: true, message: true },
        Item::Identity { by: Evidence::Token, stands: false },
        Item::InReplyTo { n: 2 },
        Item::Pending { seat, until: Some(due) },
        Item::Merged { unanswered_since: Some(due) },
    ];
    plain.extend(Role::ALL.into_iter().flat_map(|role| [Item::Joined { seat, role }, Item::Left { seat, role }]));
    plain.extend(HandOver::ALL.map(|why| Item::HandedOver { why }));
    plain.extend([HandOverReason::Form, HandOverReason::Picture, HandOverReason::Tool].map(Item::handed_over));
    plain.extend(Wake::ALL.iter().map(|why| Item::Woken { why: *why, since: due }));
    plain.extend(Undelivered::ALL.map(|why| Item::Undelivered { n: 2, why }));
    plain.extend(
        [Evidence::Token, Evidence::UnionId, Evidence::Phone, Evidence::Email].map(|by| Item::Identity { by, stands: true }),
    );
    plain.extend(Question::ALL.map(|question| Item::Answered { contact, word: Word::new(question, 1).expect("in range") }));
    let exits = [
        Exit::Served,
        Exit::AbandonedWaiting,
        Exit::AbandonedWithBot,
        Exit::CustomerLeft,
        Exit::TimedOut,
        Exit::CallbackDeclined,
        Exit::CallbackNotReached,
        Exit::Refused(reason),
        Exit::Refused(ReasonName::of("closed")),
        Exit::Refused(ReasonName::of("queue full")),
        Exit::Failed,
        Exit::Cancelled(reason),
        Exit::Cancelled(ReasonName::of("spam")),
        Exit::Cancelled(ReasonName::of("erased")),
        Exit::Missed,
        Exit::NotConnected(ReasonName::of("busy")),
        Exit::AbandonedInMenu,
    ];
    plain.extend(exits.map(|exit| Item::Ended { exit }));

    let mut texts = vec![Item::FromCustomer, Item::FromSeat { seat }, Item::FromSeat { seat: AI_SEAT }, Item::Whispered { seat }];
    texts.extend([Item::FromThirdParty, Item::ToThirdParty { seat }]);
    texts.extend(About::ALL.map(|about| Item::Explained { of: 2, about }));
    texts.extend(CallEvent::ALL.iter().map(|event| Item::Call { event: *event, seat }));
    let files = [
        Item::FileFromCustomer,
        Item::FileFromSeat { seat },
        Item::Mail { seat, automatic: false },
        Item::Recording { is_voicemail: false },
        Item::Recording { is_voicemail: true },
    ];
    let mut file = Vec::new();
    FileRef { hash: FileHash([7; 32]), bytes: 1_234, media_type: "image/png", name: "图.png" }.encode(&mut file);
    let groups: [(&[Item], &[u8]); 7] = [
        (&plain, b""),
        (&texts, "您好".as_bytes()),
        (&files, &file),
        (&[Item::FromCustomer], ERASED),
        (&[Item::Annotated { kind: Annotation::Profile }], b"Wei\nwei@customer.example\nplan\tgold"),
        (&[Item::Annotated { kind: Annotation::Tags }], b"refund\n"),
        (&[Item::TaskData { reference: 1 }], br#"{"reference":"A-1","attributes":{"plan":"gold"}}"#),
    ];
    let names = names();
    let frame = |item: Item, body: &[u8]| {
        item::frame(TENANT, &TranscriptItem { n: 5, at: Timestamp(5_000), item, body: Arc::from(body) }, conversation, &names)
    };
    let annotations = ANNOTATIONS.iter().map(|(kind, body)| frame(Item::Annotated { kind: *kind }, body.as_bytes()));
    groups.iter().flat_map(|(items, body)| items.iter().map(|item| frame(*item, body))).chain(annotations).collect()
}

fn chat_frames() -> Vec<String> {
    use web::frame::{ServerFrame, StandingFrame, answer};
    let standing = |wait| {
        let standing = Standing { queue: QueueName::of("sales"), position: 2, waiting: 9, wait, at: Timestamp(5_000) };
        ServerFrame::Standing { standing: StandingFrame::new(&standing, &names()) }
    };
    let problem = Problem::field("text", "text is missing");
    let frames = [
        ServerFrame::Welcome { conversation: item::conversation_text(CONVERSATION), n: 4, at: 5_000 },
        answer("m", DONE, None).expect("an ack"),
        answer("m", Outcome::Duplicate { n: 5 }, None).expect("an ack"),
        ServerFrame::Error { client_msg_id: Some("m"), problem: &problem },
        ServerFrame::Busy { client_msg_id: Some("m"), retry_after_ms: 50 },
        standing(Some(WaitInterval { p50: Millis(30_000), p90: Millis(95_000) })),
        standing(None),
        ServerFrame::Typing { seat: SEAT.to_string() },
        ServerFrame::Bye { retry_after_ms: 1_000 },
        ServerFrame::Pong,
    ];
    frames.iter().map(ServerFrame::text).collect()
}

fn desk_frames() -> Vec<String> {
    use desk::frame::{ServerFrame, answer};
    let (conversation, problem) = (|| item::conversation_text(CONVERSATION), Problem::field("claim", "claim is missing"));
    let frames = [
        answer("c", DONE, None).expect("an ack"),
        answer("c", Outcome::Duplicate { n: 5 }, None).expect("an ack"),
        ServerFrame::Error { command_id: Some("c"), problem: &problem },
        ServerFrame::Busy { command_id: Some("c"), retry_after_ms: 50 },
        ServerFrame::Typing { conversation: conversation() },
        ServerFrame::Replies { conversation: conversation(), left: 4, until_ms: 90_000 },
        ServerFrame::Hint { conversation: conversation(), n: 3, text: Some("Yes."), source: Some("vat"), alert: Some("angry") },
        ServerFrame::Summary { conversation: conversation(), text: "Wants a refund." },
        ServerFrame::Assignment { conversation: conversation() },
        ServerFrame::Away { away: true },
        ServerFrame::ListChanged { list: "mine" },
        ServerFrame::Replaced,
        ServerFrame::Bye { retry_after_ms: 1_000 },
        ServerFrame::Pong,
    ];
    frames.iter().map(ServerFrame::text).collect()
}

/// The welcome, the snapshot and the notices, whose encoders are private to the desk's state machine.
fn desk_session() -> Vec<String> {
    let (names, claim, contact, conversation) = (names(), ClaimId(10), CONTACT, CONVERSATION);
    let (queue, waiting_since, deadline) = (QueueName::of("sales"), Timestamp(1_000), Timestamp(25_000));
    let paused = Presence::Paused { reason: ReasonName::of("lunch") };
    let context = OfferContext {
        account: AccountId(1),
        class: ClassName::of("gold"),
        skills: vec![(SkillName::of("english"), Level(5))],
        returned: true,
        customer: Some("Wei".into()),
        replies: Some(Replies { left: 4, until_ms: 90_000 }),
    };
    let card = desk::OfferCard::new(context, Some("shop"), &names);
    let (wrap_up_until, parked, role) = (Some(Timestamp(60_000)), Some(Parked::Quiet), Some(Role::Consult));
    let snapshot = SeatSnapshot {
        presence: paused,
        at: Timestamp(5_000),
        offers: vec![OpenOffer { offer: OfferId(30), contact, conversation, queue, waiting_since, deadline }],
        claims: vec![OpenClaim { claim: ClaimId(11), contact, conversation, wrap_up_until, parked, role, n: 12 }],
    };
    let offer = OfferId(31);
    let offered = SeatNotice::Offered { offer, contact, conversation, queue, waiting_since, deadline, timeout: Millis(20_000) };
    let mut notices = Vec::new();
    notices.extend(
        [Presence::SignedOut, Presence::Ready, paused, Presence::NotResponding].map(|presence| SeatNotice::Presence { presence }),
    );
    for why in [Rescind::CustomerLeft, Rescind::Expired, Rescind::TimedOut, Rescind::SeatGone, Rescind::Declined] {
        notices.extend([offered, SeatNotice::Rescinded { offer, why }]);
    }
    notices.extend(Role::ALL.map(|role| SeatNotice::Invited { offer, by: SEAT, role }));
    notices.extend([
        SeatNotice::Assigned { claim, contact, conversation },
        SeatNotice::Parked { claim, why: Parked::Interrupted },
        SeatNotice::Parked { claim, why: Parked::Quiet },
        SeatNotice::Resumed { claim },
        SeatNotice::WrapUp { claim, until: Timestamp(60_000) },
        SeatNotice::Released { claim },
    ]);

    let limits = DeskLimits { lease: std::time::Duration::from_secs(30), ..DeskLimits::default() };
    let (mut machine, mut frames) = (desk::Machine::new(limits, names, Timestamp(0)), Vec::new());
    machine.on_frame(Timestamp(0), br#"{"type":"sign_in","token":"t"}"#);
    while let Some(act) = machine.poll() {
        match act {
            desk::Act::Bind { .. } => {
                let grant = AgentGrant { tenant: TENANT, seat: SEAT };
                machine.on_bound(Ok(desk::Bound { grant, resume: "r".into(), resumed: true }));
            }
            desk::Act::Snapshot { .. } => {
                machine.on_card(conversation, card.clone());
                machine.on_snapshot(Ok(snapshot.clone()));
                machine.on_card(conversation, card.clone());
                notices.iter().for_each(|notice| machine.on_notice(notice));
            }
            desk::Act::Send(frame) => frames.push(frame),
            _ => {}
        }
    }
    frames
}

#[test]
fn released_server_frames_are_still_sent() {
    let mut facts = Facts::default();
    describe(&mut facts, "chat", [chat_frames(), items(None)].concat());
    describe(&mut facts, "desk", [desk_frames(), desk_session(), items(Some(CONVERSATION))].concat());
    facts.assert_compatible("server-frames");
}

fn describe_types(facts: &mut Facts, frame: &Value) {
    let name = frame["type"].as_str().expect("a type");
    for (field, _) in entries(frame) {
        facts.add(name, field);
    }
    for (path, value) in leaves(name, frame) {
        let kind = match value {
            Value::Bool(_) => "boolean",
            Value::Number(_) => "number",
            Value::String(_) => "string",
            _ => "!may be null",
        };
        facts.add(&path, kind);
    }
}

/// The `session`, `availability` and `agent` frames of a chat that opens its session in the `hello`.
async fn chat_updates(node: &Node) -> Vec<Value> {
    let mut desk = node.desk("Chen").await;
    let mut socket =
        tokio_tungstenite::connect_async(format!("ws://{}/v1/web/ws?inbox=shop", node.address())).await.expect("a socket").0;
    socket.send(json!({ "type": "hello", "session": {}, "queue": "support" }).to_string().into()).await.expect("sent");
    let mut frames = Vec::new();
    for wanted in ["session", "availability", "agent"] {
        if wanted == "agent" {
            socket
                .send(json!({ "type": "begin", "client_msg_id": "m", "queue": "support" }).to_string().into())
                .await
                .expect("sent");
            take(&mut desk).await;
        }
        let mut frame = Value::Null;
        while frame["type"] != wanted {
            let message = socket.next().await.expect("an open socket").expect("a frame");
            frame = serde_json::from_slice(&message.into_data()).unwrap_or_default();
        }
        frames.push(frame);
    }
    frames
}

/// Only a node makes the catalogue and a chat's updates. Their values come from its set-up, so their types are the facts.
#[tokio::test]
async fn the_released_frames_of_a_node_are_still_sent() {
    let dir = super::samples();
    let node = super::serve(dir.path(), "--config tidegate.toml");
    let read = async {
        let (mut socket, _) =
            tokio_tungstenite::connect_async(format!("ws://{}/v1/desk/ws", node.address())).await.expect("a socket");
        let sign_in = json!({ "type": "sign_in", "token": node.line["agents"][0]["token"] });
        socket.send(sign_in.to_string().into()).await.expect("sent");
        loop {
            let message = socket.next().await.expect("an open socket").expect("a frame");
            let frame: Value = serde_json::from_slice(&message.into_data()).unwrap_or_default();
            if frame["type"] == "catalogue" {
                break frame;
            }
        }
    };
    let frame = tokio::time::timeout(PATIENCE, read).await.expect("the catalogue");
    let mut facts = Facts::default();
    describe_types(&mut facts, &frame);
    for frame in tokio::time::timeout(PATIENCE, chat_updates(&node)).await.expect("the chat's frames") {
        describe_types(&mut facts, &frame);
    }
    facts.assert_compatible("catalogue-frame");
}
