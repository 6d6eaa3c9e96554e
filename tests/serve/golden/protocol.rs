//! Golden messages of the binary formats between nodes: transport frames, Raft messages and log entries.
//!
//! Each sample value must encode to the bytes in `tests/golden/protocol-1`, and those bytes must decode and encode to themselves.
//! The decoders are also probed with every kind number, so a new kind fails here until it has a sample.
//! The serde messages are checked in the router crate, where their types are visible.

use axum::body::Bytes;
use std::collections::BTreeMap;
use std::path::Path;
use tidegate_email::AccountMail;
use tidegate_model::behaviour::{BehaviourId, Step};
use tidegate_model::call::{Call, CallEvent};
use tidegate_model::campaign::{AttemptAct, AttemptKey, AttemptResult, CampaignAct, CampaignId, Mode, Pacing};
use tidegate_model::codec::{self, CodecError};
use tidegate_model::file::{FileHash, FileRef};
use tidegate_model::identity::{Evidence, Witness};
use tidegate_model::input::{
    Admin, Closing, ContactRequest, EffectOutcome, EffectResult, EffectResults, FirstOwner, Inbound, InboundAct, Input, MoveAct,
    SeatAct, SeatInput, TransferTo,
};
use tidegate_model::limits::Limits;
use tidegate_model::mail::{Mail, Origin};
use tidegate_model::output::{About, CustomerChange, Gravity, HandOver, HandOverReason, Role};
use tidegate_model::provider::Undelivered;
use tidegate_model::survey::{Question, Word};
use tidegate_model::task::{PreferredAgents, Task, TaskAction};
use tidegate_model::wire::ServiceId;
use tidegate_model::*;
use tidegate_replica::formats;
use tidegate_wire::frame::{self, Frame, FrameError, Frames};

type Samples = Vec<(String, Vec<u8>)>;

/// Compares samples with the file `NAME.tsv`, whose lines are a sample's name, a tab and its bytes in hexadecimal.
fn assert_recorded(name: &str, samples: &Samples) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/golden/protocol-1/{name}.tsv"));
    let text = std::fs::read_to_string(path).expect("the golden messages");
    let mut recorded: BTreeMap<_, _> = text.lines().map(|line| line.split_once('\t').expect("a tab in every line")).collect();
    let mut faults = Vec::new();
    for (sample, bytes) in samples {
        let hex = data_encoding::HEXLOWER.encode(bytes);
        match recorded.remove(sample.as_str()) {
            Some(golden) if golden == hex => {}
            Some(golden) => faults.push(format!("{sample} changed from {golden} to {hex}")),
            None => faults.push(format!("not recorded: {sample}\t{hex}")),
        }
    }
    faults.extend(recorded.keys().map(|sample| format!("{sample} has lost its sample")));
    assert!(faults.is_empty(), "{name}.tsv (see docs/contributing/golden-data.md):\n{}\n", faults.join("\n"));
}

/// Asserts that the samples have exactly the kinds that the decoder knows.
#[track_caller]
fn assert_kinds(what: &str, sampled: impl Iterator<Item = u8>, is_known: impl Fn(u8) -> bool) {
    let mut sampled: Vec<u8> = sampled.collect();
    sampled.sort_unstable();
    sampled.dedup();
    let known: Vec<u8> = (0..=u8::MAX).filter(|kind| is_known(*kind)).collect();
    assert_eq!(sampled, known, "every kind of {what} needs a sample");
}

#[test]
fn transport_frames() {
    let (number, link, term, cell, body) = (101, 102, 103, 104, Bytes::from_static(b"body"));
    let hello = frame::Hello {
        version_oldest: 1,
        version_newest: 2,
        cluster: 3,
        node: 4,
        incarnation: 5,
        release: "0.1.0".into(),
        requests_max: 7,
        body_max_bytes: 8,
        link_messages: 9,
        link_bytes: 10,
        streams: 11,
    };
    let ask = |service: ServiceId| {
        let ask = frame::Ask { number, service: service as u32, cell, deadline_ms: 500, body: body.clone() };
        (format!("ask {service:?}"), Frame::Ask(ask))
    };
    let others = [
        ("hello", Frame::Hello(hello)),
        ("answer", Frame::Answer(frame::Answer { number, refusal: 4, body: body.clone() })),
        ("give up", Frame::GiveUp(frame::GiveUp { number })),
        ("beat", Frame::Beat(frame::Beat { said: vec![frame::Said { cell, body: body.clone() }] })),
        ("open", Frame::Open(frame::Open { link, cell, term })),
        ("item", Frame::Item(frame::Item { link, term, number, body: body.clone() })),
        ("done", Frame::Done(frame::Done { link, term, received: 2, done: 1 })),
        ("end", Frame::End(frame::End { link, reason: 2, term })),
        ("prefer", Frame::Prefer(frame::Prefer {})),
        ("leave", Frame::Leave(frame::Leave {})),
    ];
    let asks = (0..=u8::MAX).filter_map(ServiceId::from_number).map(ask);
    let mut samples = Samples::new();
    for (name, frame) in asks.chain(others.map(|(name, frame)| (name.to_owned(), frame))) {
        let mut stream = Frames::new(1 << 10);
        frame.clone().write(stream.buffer());
        samples.push((name, stream.buffer().to_vec()));
        assert_eq!(stream.next_frame(), Ok(Some(frame)));
    }
    assert_recorded("frames", &samples);

    // A frame is its length, then a protobuf key: a varint of the tag and three bits of wire type.
    let tag = |bytes: &[u8]| (bytes[1] & 0x7f) >> 3 | if bytes[1] < 0x80 { 0 } else { bytes[2] << 4 };
    let empty = |tag: u8| Frame::read(vec![0x80 | tag << 3 | 2, tag >> 4, 0].into());
    assert_kinds("frame", samples.iter().map(|(_, bytes)| tag(bytes)), |tag| tag > 0 && empty(tag) != Err(FrameError::Unknown));
}

/// The bodies of a forwarded callback with the method `SEND MAIL`, and of its response.
#[test]
fn forwarded_account_mail() {
    let [to, subject, lead, action, link, footer] = ["1", "2", "3", "4", "5", "6"].map(str::to_owned);
    let request = serde_json::to_vec(&AccountMail { to, subject, lead, action, link, footer }).expect("JSON");
    let response = |outcome: Result<(), &str>| serde_json::to_vec(&outcome).expect("JSON");
    let samples = [("request", request), ("sent", response(Ok(()))), ("not sent", response(Err("why")))];
    assert_recorded("account-mail", &samples.map(|(name, bytes)| (name.to_owned(), bytes)).into());
}

#[test]
fn raft_messages_and_records() {
    type Recode = fn(&[u8]) -> Result<Vec<u8>, formats::Malformed>;
    let mut samples = formats::samples();

    // The crate's samples append only an entry with data. These append the other two kinds, as the first entry of a log.
    let heartbeat = samples.iter().find(|(name, _)| name == "question-01").expect("an append without entries").1.clone();
    let numbers = |numbers: &[u64]| numbers.iter().flat_map(|number| number.to_le_bytes()).collect::<Vec<u8>>();
    let one = 1_u32.to_le_bytes();
    let append = |body: &[u8]| [&heartbeat[..heartbeat.len() - one.len()], &one, &numbers(&[1, 3, 1, 11]), body].concat();
    let member_set = [&one[..], &numbers(&[1, 11])].concat();
    samples.push(("question-blank".into(), append(&[0])));
    samples.push(("question-members".into(), append(&[&[1, 1][..], &member_set, &member_set].concat())));
    assert_recorded("raft", &samples);
    assert_kinds("Raft entry", 0..=2, |kind| formats::question(&append(&[kind])) != formats::question(&append(&[u8::MAX])));

    let named = |prefix: &'static str| samples.iter().filter(move |(name, _)| name.starts_with(prefix)).map(|(_, bytes)| bytes);
    let single: [(&str, Recode); 3] =
        [("question-", formats::question), ("answer-", formats::answer), ("record-", formats::record)];
    let bundles: [(&str, Recode); 2] = [("questions-", formats::questions), ("answers-", formats::answers)];
    for (prefix, recode) in single.into_iter().chain(bundles) {
        named(prefix).for_each(|bytes| assert_eq!(recode(bytes).as_ref(), Ok(bytes), "{prefix}"));
    }
    for (prefix, recode) in single {
        let probe = |kind: u8| recode(&[&[1, kind][..], &[0; 24]].concat());
        assert_kinds(prefix, named(prefix).map(|bytes| bytes[1]), |kind| probe(kind) != probe(u8::MAX));
    }
}

const BODY: &[u8] = "text 文本".as_bytes();
const FILE: FileRef<'static> = FileRef { hash: FileHash([7; 32]), bytes: 900, media_type: "image/png", name: "发票.png" };

fn mail() -> Mail<'static> {
    let mut file = Vec::new();
    FILE.encode(&mut file);
    Mail::new(file.leak(), BODY)
}

fn customer_actions() -> Vec<InboundAct<'static>> {
    use InboundAct as A;
    let request = ContactRequest {
        queue: QueueName(21),
        class: ClassName(22),
        preferred: SeatId(23),
        tags: [24, 25, 26, 27].map(TagName),
        skills: [1, 2, 3, 4].map(|level| (SkillName(30 + u64::from(level)), Level(level))),
    };
    let identity = IdentityId(41);
    let mut actions = vec![
        A::Begin { with: FirstOwner::Bot, request },
        A::Begin { with: FirstOwner::Queue, request },
        A::RequestAgent { request },
        A::Message { body: BODY },
        A::Leave,
        A::EndChat,
        Step {
            behaviour: BehaviourId(64),
            revision: 65,
            cursor: 66,
            needs_newest: true,
            timers: b"\x09\0\0\0\x43\0\0\0\0\0\0\0t",
            entries: b"",
        }
        .act(),
        A::Fail,
        A::Reply { to: 63, body: BODY },
        A::File { file: FILE, late_s: 42 },
        A::CallBack { after: Millis(43) },
        A::Address { address: BODY },
        A::LateMessage { by: Millis(44), body: BODY },
        A::Prove { identity, by: Evidence::Token, witness: Witness::Platform },
        A::Disprove { identity },
    ];
    actions.extend(Question::ALL.map(|asked| A::Answer { contact: ContactId(45), word: Word::new(asked, 1).expect("in range") }));
    let origins = [Origin::Person, Origin::Program, Origin::Notice, Origin::Agent, Origin::ThirdParty, Origin::Bounce];
    actions.extend(origins.map(|origin| A::Mail { mail: mail(), origin, request, retry_minutes: 51 }));
    actions.extend(CallEvent::ALL.iter().map(|event| A::Call(Call::new(*event, tidegate_model::NodeId(52), SeatId(53), BODY))));
    actions.extend([false, true].map(|is_voicemail| A::Recording { file: FILE, is_voicemail }));
    actions.extend(tidegate_model::annotation::Annotation::ALL.iter().map(|&kind| A::Annotate { kind, body: BODY }));
    let (contact, preferred) = (ContactId(54), PreferredAgents::read(&[55, 0, 0, 0, 0, 0, 0, 0, 56]).expect("one agent"));
    let tasks = [
        TaskAction::Create { with: FirstOwner::Queue, request, preferred },
        TaskAction::Update { contact, queue: Some(request.queue), class: None, skills: Some(request.skills) },
        TaskAction::Cancel { contact, reason: ReasonName(57) },
    ];
    actions.extend(tasks.map(|action| A::Task(Task::new(action, 58).with_data(59, BODY))));
    actions.push(A::Task(Task::new(TaskAction::ForceCancel { contact, reason: ReasonName(57) }, 58).with_data(59, BODY)));
    let [mut timed, mut conditional, _] = tasks.map(|action| Task::new(action, 58).with_data(59, BODY));
    (timed.starts_at, timed.timeout, conditional.expected_n) = (Some(Timestamp(60)), Some(Millis(61)), Some(62));
    let mut unread = Task::new(tasks[0], 58);
    unread.lacks_recipient = true;
    actions.extend([timed, conditional, unread].map(A::Task));
    let (key, seat, node) =
        (AttemptKey { campaign: CampaignId(63), serial: 64, row: 65, attempt: 66, address: 67 }, SeatId(68), NodeId(69));
    let steps = [
        AttemptAct::Begin { key, node, reserves_agent: true },
        AttemptAct::Dial { seat, node },
        AttemptAct::Skip { seat },
        AttemptAct::Answered,
        AttemptAct::Late,
        AttemptAct::AnsweredFor { seat },
        AttemptAct::Unreachable { seat },
    ];
    actions.extend(steps.map(|step| step.with_data(BODY)));
    actions.extend(AttemptResult::ALL.iter().map(|&result| AttemptAct::End(result).with_data(b"")));
    actions.extend(Evidence::KNOWN.iter().map(|&by| A::Prove { identity, by, witness: Witness::Channel }));
    actions.extend(Undelivered::ALL.map(|why| A::Undelivered { n: 46, why }));
    actions.extend(About::ALL.map(|about| A::Explain { of: 47, about, body: BODY }));
    actions.extend(Gravity::ALL.map(|gravity| A::Flag { rule: ReasonName(48), gravity, shows: [49, 50] }));
    actions
}

fn agent_actions() -> Vec<SeatAct<'static>> {
    use SeatAct as A;
    let (offer, claim, reason, conversation) = (OfferId(21), ClaimId(22), ReasonName(23), ConversationId(24));
    let (queue, seat) = (QueueName(25), SeatId(26));
    let mut actions = vec![
        A::SignIn,
        A::SignInWithoutDesk,
        A::SignOut,
        A::Ready,
        A::Pause { reason },
        A::Accept { offer },
        A::Decline { offer, reason },
        A::Send { claim, body: BODY },
        A::End { claim },
        A::WrapUp { claim, code: reason },
        A::Transfer { claim, to: TransferTo::Queue(queue) },
        A::Transfer { claim, to: TransferTo::Seat(seat) },
        A::LinkDown,
        A::LinkUp,
        A::LeaseEnd,
        A::SendFile { claim, file: FILE },
        A::LeavesAt { at: Timestamp(27) },
        A::Pick { conversation },
        A::Assign { conversation },
        A::Join { conversation, role: Role::Monitor },
        A::Whisper { claim, body: BODY },
        A::CallbackMissed { claim },
        A::CallbackDeclined { claim },
        A::Order { claim, kind: reason, urgent: true, note: BODY },
        A::TimeOut { claim },
        A::SendMail { claim, mail: mail() },
        A::ForwardMail { claim, mail: mail() },
        A::Snooze { claim, until: None },
        A::Snooze { claim, until: Some(Timestamp(28)) },
        A::Take { conversation, contact: ContactId(29) },
        A::Away { is_away: true },
    ];
    actions.extend(
        [Closing::Cancelled(reason), Closing::NotConnected(reason), Closing::Unanswered, Closing::MergedInto(claim)]
            .map(|exit| A::Close { claim, exit }),
    );
    actions.extend(Role::ALL.map(|role| A::Invite { claim, seat, role }));
    actions.extend(HandOver::ALL.map(|why| A::HandOver { claim, queue, why }));
    actions.extend(HandOverReason::ALL.iter().map(|&why| A::HandOverAs { claim, queue, class: ClassName(30), why }));
    actions.push(A::HandOverWithMessage { claim, queue, class: ClassName(30), why: HandOverReason::Tool, body: BODY });
    actions
}

/// Entries travel twice: from the node that took an input to the leader, and from the leader to the replicas.
#[test]
fn log_entries() {
    let mut samples = Samples::new();
    let mut add = |name: String, input: Input<'_>| {
        let mut bytes = Vec::new();
        codec::encode(&mut bytes, TenantId(1), &input);
        codec::stamp(&mut bytes, Seq(2), Timestamp(3));
        assert_eq!(codec::decode(&bytes), Ok(codec::Entry { seq: Seq(2), at: Timestamp(3), tenant: TenantId(1), input }));
        samples.push((name, bytes));
    };
    let (account, conversation, event, customer) = (AccountId(11), ConversationId(12), EventId(13), CustomerId(14));
    for act in customer_actions() {
        // The first tasks were recorded before they had these fields.
        let name = format!("customer {act:?}")
            .replace(", lacks_recipient: false", "")
            .replace(", starts_at: None, timeout: None, expected_n: None", "");
        add(name, Input::Inbound(Inbound { account, conversation, event, customer, known_n: 15, act }));
    }
    for act in agent_actions() {
        add(format!("agent {act:?}"), Input::Seat(SeatInput { seat: SeatId(16), command: CommandId(17), act }));
    }
    for result in [EffectResult::Sent, EffectResult::InDoubt].into_iter().chain(Undelivered::ALL.map(EffectResult::Failed)) {
        let outcome = EffectOutcome { effect: EffectId(18), result };
        let packed = codec::pack_effect_results(&[outcome]);
        assert_eq!(codec::effect_results(&packed).collect::<Vec<_>>(), [Ok(outcome)]);
        add(format!("effect {result:?}"), Input::Effects(EffectResults { packed: &packed }));
    }
    let limits = Limits {
        conversations: 21,
        tickets: 22,
        seats: 23,
        lanes: 24,
        classes: 25,
        engagements: 26,
        effects: 27,
        customers: 28,
        dedup_events: 29,
        pending_inputs: 30,
        fuel: 31,
    };
    for (name, input) in [
        ("policy", Input::Admin(Admin::Policy { hash: [7; 32], plan: BODY })),
        ("agent profile", Input::Admin(Admin::Agent { seat: SeatId(21), profile: BODY })),
        ("account profile", Input::Admin(Admin::Account { account, profile: BODY })),
        ("limits", Input::Admin(Admin::Limits(limits))),
        ("version", Input::Admin(Admin::Version(6))),
        ("names", Input::Admin(Admin::Names { names: BODY })),
        ("clock", Input::Admin(Admin::Clock { offset_ms: -21 })),
        ("peak plan", Input::Admin(Admin::PeakPlan { name: ReasonName(21), lasts: Millis(22) })),
        ("delete", Input::Admin(Admin::Delete)),
        ("close account", Input::Admin(Admin::CloseAccount { account: AccountId(21) })),
        (
            "customer",
            Input::Admin(Admin::Customer {
                change: CustomerChange::Erased,
                customer: CustomerId(21),
                conversation: ConversationId(22),
            }),
        ),
        ("erase agent", Input::Admin(Admin::EraseAgent { seat: SeatId(21), removals: 22 })),
        ("skip ids", Input::Admin(Admin::SkipIds { contacts: 21 })),
        ("tick", Input::Tick),
        ("hash", Input::Hash),
        ("leader started", Input::LeaderStarted { term: Term(21), gap: Millis(22) }),
        ("move export", Input::Move(MoveAct::Export { number: 21, from: CellId(22), to: CellId(23) })),
        ("move import", Input::Move(MoveAct::Import { number: 21, offset: 22, part: BODY })),
        ("move arrive", Input::Move(MoveAct::Arrive { number: 21 })),
        ("move release", Input::Move(MoveAct::Release { number: 21 })),
    ] {
        add(name.to_owned(), input);
    }
    let put = |&mode: &Mode| {
        CampaignAct::Put(Pacing {
            mode,
            is_running: true,
            queue: QueueName(22),
            abandon_cap_ppm: 23,
            concurrent_max: 24,
            ring: Millis(25),
        })
    };
    for act in Mode::ALL.iter().map(put).chain([CampaignAct::Settle { serials: &[26; 8] }, CampaignAct::Remove]) {
        add(format!("campaign {act:?}"), act.input(CampaignId(21)));
    }
    assert_recorded("entries", &samples);

    let is_known = |kind: u8| codec::decode(&[&[codec::FORMAT, kind][..], &[0; 254]].concat()) != Err(CodecError::Kind(kind));
    assert_kinds("log entry", samples.iter().map(|(_, bytes)| bytes[1]), is_known);
}
