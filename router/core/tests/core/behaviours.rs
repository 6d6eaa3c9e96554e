//! Steps of behaviours in the log: they apply whole or not at all, and their progress outlasts snapshots and idle conversations.

use crate::help_desk::DAY;
use crate::scenario::{Floor, PLAIN, PUSH};
use std::path::Path;
use tidegate_core::Tenant;
use tidegate_core::tenant::{Walk, behaviour_progress, unfinished_behaviours};
use tidegate_model::behaviour::{BehaviourId, Step, Timers, encode_input, pack, pack_timers};
use tidegate_model::input::{Inbound, InboundAct, Input};
use tidegate_model::limits::Limits;
use tidegate_model::output::{About, Effect, LimitKind, Outcome, Output, Refusal};
use tidegate_model::{ConversationId, CustomerId, EventId, Millis, TenantId, codec};

const REMINDER: BehaviourId = BehaviourId(7);
const CHAT: ConversationId = ConversationId(1);
const PLAIN_STEP: Step<'static> =
    Step { behaviour: REMINDER, revision: 0, cursor: 1, needs_newest: false, timers: &[], entries: &[] };

fn inbound(conversation: ConversationId, act: InboundAct<'_>) -> Inbound<'_> {
    Inbound { account: PUSH, conversation, event: EventId::NONE, customer: CustomerId::NONE, known_n: 0, act }
}

fn packed(conversation: ConversationId, acts: &[InboundAct<'_>]) -> Vec<u8> {
    let mut entries = Vec::new();
    acts.iter().for_each(|act| pack(&mut entries, &encode_input(TenantId(1), inbound(conversation, *act))));
    entries
}

const fn reminder(of: u32) -> InboundAct<'static> {
    InboundAct::Explain { of, about: About::Answer, body: b"Still there?" }
}

impl Floor {
    fn step(&mut self, conversation: ConversationId, step: Step<'_>) -> Outcome {
        self.send(&Input::Inbound(inbound(conversation, step.act())))
    }

    fn timer_in(&self, ms: u64) -> Vec<u8> {
        pack_timers(&Timers::from([("silence".to_owned(), self.now() + Millis(ms))]))
    }

    fn newest(&self) -> u32 {
        self.tenant.conversation(CHAT).expect("in memory").n
    }
}

fn chat() -> Floor {
    let mut floor = Floor::help_desk_with(PLAIN, 0, Limits { conversations: 2, ..Limits::SMALL });
    floor.customer(PUSH, CHAT.0, InboundAct::Message { body: b"Hello" });
    floor
}

fn unfinished(tenant: &Tenant) -> Vec<(u128, u32, usize)> {
    let mut found = Vec::new();
    let mut next = Some(Walk::InMemory(0));
    while let Some(from) = next {
        let (page, rest) = unfinished_behaviours(tenant, REMINDER, from, 1);
        found.extend(page.iter().map(|work| (work.conversation.0, work.progress.cursor, work.progress.timers.len())));
        next = rest;
    }
    found.dedup();
    found
}

#[test]
fn a_step_that_is_repeated_or_overtaken_does_nothing() {
    let mut floor = chat();
    let n = floor.newest();
    let step = Step { cursor: n, needs_newest: true, entries: &packed(CHAT, &[reminder(n)]), ..PLAIN_STEP };
    assert!(matches!(floor.step(CHAT, step), Outcome::Done { .. }));
    let is_delivery = |output: &&Output| matches!(output, Output::EffectOpened { effect: Effect::Deliver { .. }, .. });
    assert_eq!((floor.newest(), floor.outputs.iter().filter(is_delivery).count()), (n + 1, 1));

    assert_eq!(floor.step(CHAT, Step { cursor: n + 1, ..step }), Outcome::Conflict, "the same revision");
    assert_eq!(floor.step(CHAT, Step { revision: 1, ..step }), Outcome::Conflict, "it has not seen the newest item");
    assert_eq!((floor.newest(), unfinished(&floor.tenant)), (n + 1, vec![(1, n, 0)]));
}

#[test]
fn a_refused_input_does_not_hold_back_the_rest_of_its_step() {
    let mut floor = chat();
    let n = floor.newest();
    floor.step(CHAT, Step { entries: &packed(CHAT, &[reminder(n + 9), reminder(n)]), timers: &floor.timer_in(5), ..PLAIN_STEP });
    assert_eq!((floor.newest(), floor.tenant.ledger().refused_inputs), (n + 1, 1));
    assert_eq!(unfinished(&floor.tenant), [(1, 1, 1)]);
}

#[test]
fn a_step_cannot_speak_for_a_person_or_in_another_conversation() {
    let decodes =
        |entries: &[u8]| codec::decode(&encode_input(TenantId(1), inbound(CHAT, Step { entries, ..PLAIN_STEP }.act()))).is_ok();
    let allowed = packed(CHAT, &[reminder(1)]);
    assert!(decodes(&allowed) && (1..allowed.len()).all(|cut| !decodes(&allowed[..cut])));
    assert!(!decodes(&packed(CHAT, &[InboundAct::Message { body: b"I agree" }])));
    assert!(!decodes(&packed(CHAT, &[PLAIN_STEP.act()])));

    let elsewhere = Step { entries: &packed(ConversationId(2), &[reminder(1)]), ..PLAIN_STEP };
    assert_eq!(chat().step(CHAT, elsewhere), Outcome::Refused(Refusal::Malformed));
    assert_eq!(Floor::new(PLAIN, 0).step(CHAT, PLAIN_STEP), Outcome::Refused(Refusal::Malformed), "an older version");
}

#[test]
fn only_a_timer_outlasts_its_conversation_and_one_that_returns_is_not_read_again() {
    let mut floor = chat();
    let other = BehaviourId(8);
    floor.step(CHAT, Step { timers: &floor.timer_in(9 * DAY), ..PLAIN_STEP });
    floor.step(CHAT, Step { behaviour: other, ..PLAIN_STEP });
    floor.customer(PUSH, CHAT.0, InboundAct::Leave);
    let n = floor.newest();
    floor.pass(2 * DAY);
    assert_eq!((floor.tenant.conversation(CHAT), behaviour_progress(&floor.tenant, other, CHAT)), (None, None));
    assert_eq!(unfinished(&floor.tenant), [(1, 1, 1)]);

    floor.send(&Input::Inbound(Inbound { known_n: n, ..inbound(CHAT, InboundAct::Message { body: b"Back again" }) }));
    assert_eq!(behaviour_progress(&floor.tenant, other, CHAT).map(|progress| progress.cursor), Some(n));
}

#[test]
fn a_full_table_drops_only_timers_that_nobody_fires() {
    let mut floor = chat();
    let add = |floor: &mut Floor, id| floor.step(ConversationId(id), Step { timers: &floor.timer_in(DAY), ..PLAIN_STEP });
    assert!((11..19).all(|id| matches!(add(&mut floor, id), Outcome::Done { .. })));
    floor.pass(DAY + 1_000);
    assert_eq!(add(&mut floor, 19), Outcome::Refused(Refusal::Limit(LimitKind::Conversations)));
    floor.pass(DAY);
    assert!(matches!(add(&mut floor, 19), Outcome::Done { .. }));
    assert_eq!(unfinished(&floor.tenant).iter().filter(|(.., timers)| *timers == 1).count(), 8);
}

#[test]
fn a_golden_snapshot_and_entry_go_on_from_their_timer() {
    if let Some(directory) = std::env::var_os("TIDEGATE_GOLDEN_BEHAVIOURS") {
        let mut floor = chat();
        let n = floor.newest();
        floor.step(CHAT, Step { cursor: n, timers: &floor.timer_in(120_000), ..PLAIN_STEP });
        let mut snapshot = Vec::new();
        floor.tenant.snapshot(&mut snapshot);
        floor.step(CHAT, Step { revision: 1, cursor: n, needs_newest: true, entries: &packed(CHAT, &[reminder(n)]), ..PLAIN_STEP });
        std::fs::write(Path::new(&directory).join("tenant.bin"), snapshot).expect("written");
        std::fs::write(Path::new(&directory).join("step.bin"), floor.log.last().expect("an entry")).expect("written");
    }
    let golden = |name| std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/golden/behaviours-1").join(name));
    let mut floor = chat();
    floor.tenant = Tenant::restore(&golden("tenant.bin").expect("golden data"), crate::support::guard()).expect("restored");
    let n = floor.newest();
    assert_eq!(unfinished(&floor.tenant), [(1, n, 1)]);
    floor.again(golden("step.bin").expect("golden data"));
    assert_eq!((floor.newest(), unfinished(&floor.tenant)), (n + 1, vec![(1, n, 0)]));
}
