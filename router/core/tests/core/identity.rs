//! One customer on several channels: by proofs only, never more than was proved, and undone without a trace.
//!
//! Source: DESIGN §6 ("a merge is a reversible link event; conversations never move"). Who may read whose past is asked of the machine itself
//! ([`Tenant::linked_for`]), which is what ports ask.

use crate::scenario::{Floor, PLAIN, PUSH, WEB};
use crate::support::{apply, guard};
use tidegate_core::Tenant;
use tidegate_model::identity::{Evidence, LINKED_MAX, PROOFS_MAX, Witness};
use tidegate_model::input::{ContactRequest, FirstOwner, Inbound, InboundAct, Input, SeatAct};
use tidegate_model::limits::Limits;
use tidegate_model::output::{Item, LimitKind, Outcome, Output, Refusal};
use tidegate_model::{ConversationId, CustomerId, EventId, IdentityId, SeatId, TenantId};

const LIMIT: Outcome = Outcome::Refused(Refusal::Limit(LimitKind::Links));

fn says(floor: &mut Floor, conversation: u128, identity: u128, by: Evidence, witness: Witness) -> Outcome {
    let account = if conversation.is_multiple_of(2) { PUSH } else { WEB };
    floor.customer(account, conversation, InboundAct::Prove { identity: IdentityId(identity), by, witness })
}

fn prove(floor: &mut Floor, conversation: u128, identity: u128) {
    let outcome = says(floor, conversation, identity, Evidence::UnionId, Witness::Channel);
    assert!(matches!(outcome, Outcome::Done { .. }), "{outcome:?}");
}

fn disprove(floor: &mut Floor, conversation: u128, identity: u128) {
    let outcome = floor.customer(WEB, conversation, InboundAct::Disprove { identity: IdentityId(identity) });
    assert!(matches!(outcome, Outcome::Done { .. }), "{outcome:?}");
}

fn linked(tenant: &Tenant, conversation: u128) -> Vec<u128> {
    tenant.linked(ConversationId(conversation)).iter().map(|other| other.conversation.0).collect()
}

/// Items about identities that the last input gave, by conversation.
fn told(floor: &Floor) -> Vec<(u128, bool)> {
    let told = |output: &Output| match output {
        Output::Transcript { conversation, item: Item::Identity { stands, .. }, .. } => Some((conversation.0, *stands)),
        _ => None,
    };
    floor.outputs.iter().filter_map(told).collect()
}

#[test]
fn whoever_proves_the_same_is_one_customer_and_nobody_else() {
    let mut floor = Floor::new(PLAIN, 0);
    prove(&mut floor, 1, 100);
    prove(&mut floor, 2, 100);
    prove(&mut floor, 3, 101);
    assert_eq!((linked(&floor.tenant, 1), linked(&floor.tenant, 2), linked(&floor.tenant, 3)), (vec![2], vec![1], vec![]));
    let other = &floor.tenant.linked(ConversationId(1))[0];
    assert_eq!((other.account, &*other.by), (PUSH, &[Evidence::UnionId][..]));
    assert_eq!(linked(&floor.tenant, 4), [], "nobody knows this one");
    assert_eq!(says(&mut floor, 4, 0, Evidence::Phone, Witness::Platform), Outcome::Refused(Refusal::Malformed), "no identity");
}

/// What somebody only says of himself (a name, a number, even the id by which the last agent is found again) links nothing.
#[test]
fn claims_link_nothing() {
    let mut floor = Floor::new(PLAIN, 0);
    prove(&mut floor, 1, 7);
    for (conversation, body) in [(1, "I am 7"), (2, "I am 7"), (3, "+8613800138000")] {
        let act = InboundAct::Message { body: body.as_bytes() };
        let event = EventId(conversation << 90);
        let conversation = ConversationId(conversation);
        floor.send(&Input::Inbound(Inbound { account: WEB, conversation, event, customer: CustomerId(7), known_n: 0, act }));
    }
    for conversation in 1..4 {
        assert_eq!(linked(&floor.tenant, conversation), []);
    }
}

#[test]
fn a_chain_holds_as_long_as_every_link_of_it() {
    let mut floor = Floor::new(PLAIN, 0);
    // 1 – 2 – 3 – 4, by three identities.
    for (conversation, identity) in [(1, 10), (2, 10), (2, 11), (3, 11), (3, 12), (4, 12)] {
        prove(&mut floor, conversation, identity);
    }
    assert_eq!(linked(&floor.tenant, 1), [2, 3, 4]);
    disprove(&mut floor, 3, 11);
    assert_eq!((linked(&floor.tenant, 1), linked(&floor.tenant, 4)), (vec![2], vec![3]));
    // A second way round keeps a customer together when the first is cut.
    prove(&mut floor, 1, 13);
    prove(&mut floor, 4, 13);
    assert_eq!(linked(&floor.tenant, 2), [1, 3, 4]);
    disprove(&mut floor, 1, 10);
    assert_eq!((linked(&floor.tenant, 1), linked(&floor.tenant, 2)), (vec![3, 4], vec![]));
}

#[test]
fn what_was_taken_back_comes_back_by_the_platforms_word_alone() {
    let mut floor = Floor::new(PLAIN, 0);
    prove(&mut floor, 1, 5);
    prove(&mut floor, 2, 5);
    for _ in 0..3 {
        disprove(&mut floor, 2, 5);
        assert_eq!(linked(&floor.tenant, 1), []);
        // His channel says at every visit what it knows.
        prove(&mut floor, 2, 5);
        assert_eq!((linked(&floor.tenant, 1), floor.tenant.proofs(ConversationId(2))[0].stands), (vec![], false));
        assert!(matches!(says(&mut floor, 2, 5, Evidence::Phone, Witness::Platform), Outcome::Done { .. }));
        assert_eq!(linked(&floor.tenant, 1), [2]);
    }
    assert_eq!(floor.tenant.proofs(ConversationId(2)).len(), 1, "one identity, one proof");
    disprove(&mut floor, 9, 5);
    assert_eq!(linked(&floor.tenant, 1), [2], "what was never proved cannot be taken back, and harms nobody");
}

#[test]
fn his_agent_reads_his_past_for_as_long_as_he_serves_him() {
    let mut floor = Floor::new(PLAIN, 2);
    prove(&mut floor, 1, 5);
    prove(&mut floor, 2, 5);
    let reads = |floor: &Floor, seat| floor.tenant.linked_for(SeatId(seat), ConversationId(1)).map(|linked| linked.len());
    floor.begin(1);
    let seat = if floor.open_offers(1).is_empty() { 2 } else { 1 };
    assert_eq!((reads(&floor, 1), reads(&floor, 2)), (None, None), "an offer opens nothing");
    let claim = floor.accept(seat);
    assert_eq!((reads(&floor, seat), reads(&floor, 3 - seat)), (Some(1), None));
    disprove(&mut floor, 2, 5);
    assert_eq!((reads(&floor, seat), told(&floor)), (Some(0), vec![(1, false)]), "and is told when it is over");
    says(&mut floor, 2, 5, Evidence::UnionId, Witness::Platform);
    assert_eq!((reads(&floor, seat), told(&floor)), (Some(1), vec![(1, true)]));
    prove(&mut floor, 2, 5);
    assert_eq!(told(&floor), [], "the same once more is no news");
    floor.seat(seat, SeatAct::End { claim });
    assert_eq!(reads(&floor, seat), None);
}

/// Two seats with room for two; the one that did not serve him is idle for longer and would have his next contact.
fn second_contact(floor: &mut Floor, before: impl FnOnce(&mut Floor)) -> (u64, u64) {
    for seat in [1, 2] {
        floor.agent(seat, &[], 2);
    }
    floor.begin(1);
    let first = if floor.open_offers(1).is_empty() { 2 } else { 1 };
    floor.accept(first);
    before(floor);
    floor.at_push(2);
    (first, if floor.open_offers(1).is_empty() { 2 } else { 1 })
}

#[test]
fn his_second_contact_meets_the_agent_who_has_the_first() {
    let (first, second) = second_contact(&mut Floor::new(PLAIN, 2), |_| {});
    assert_ne!(first, second, "a stranger goes to whoever is idle");
    let link = |floor: &mut Floor| {
        prove(floor, 1, 5);
        prove(floor, 2, 5);
    };
    let (first, second) = second_contact(&mut Floor::new(PLAIN, 2), link);
    assert_eq!(first, second);
    let (first, second) = second_contact(&mut Floor::new(PLAIN, 2), |floor| {
        link(floor);
        disprove(floor, 1, 5);
    });
    assert_ne!(first, second, "nothing is left of a link that was taken back");
}

/// The provider told late who he is: he waits for his agent as if it had been known, and for anybody again when it was wrong.
#[test]
fn a_link_that_comes_while_he_waits_counts_from_when_he_came() {
    let mut floor = Floor::new(PLAIN, 2);
    for conversation in [1, 3] {
        floor.begin(conversation);
        let seat = if floor.open_offers(1).is_empty() { 2 } else { 1 };
        floor.accept(seat);
    }
    let snapshot = floor.tenant.seat_snapshot(SeatId(1)).expect("a seat");
    let (his, other) = if snapshot.claims[0].conversation == ConversationId(1) { (1, 2) } else { (2, 1) };
    floor.at_push(2);
    prove(&mut floor, 1, 5);
    prove(&mut floor, 2, 5);
    let frees = |floor: &mut Floor, seat: u64| {
        let claim = floor.tenant.seat_snapshot(SeatId(seat)).expect("a seat").claims[0].claim;
        floor.seat(seat, SeatAct::End { claim });
        floor.open_offers(seat).len()
    };
    assert_eq!(frees(&mut floor, other), 0, "he waits for the agent whom he has");
    disprove(&mut floor, 2, 5);
    assert_eq!((floor.open_offers(other).len(), floor.open_offers(his).len()), (1, 0), "and at once for anybody");
}

#[test]
fn more_conversations_than_a_person_has_are_no_person() {
    let mut floor = Floor::new(PLAIN, 0);
    for conversation in 1..=LINKED_MAX as u128 {
        prove(&mut floor, conversation, 5);
    }
    assert_eq!(linked(&floor.tenant, 1).len(), LINKED_MAX - 1);
    for conversation in [LINKED_MAX as u128 + 1, 10 * LINKED_MAX as u128] {
        assert_eq!(says(&mut floor, conversation, 5, Evidence::Phone, Witness::Platform), LIMIT);
    }
    // Nor by a bridge between two who are within it.
    prove(&mut floor, 1_001, 6);
    prove(&mut floor, 1_002, 6);
    assert_eq!(says(&mut floor, 1_002, 5, Evidence::Phone, Witness::Platform), LIMIT);
    assert_eq!(says(&mut floor, 1, 6, Evidence::Phone, Witness::Platform), LIMIT);
    disprove(&mut floor, 7, 5);
    disprove(&mut floor, 8, 5);
    prove(&mut floor, 1_002, 5);
    assert_eq!(linked(&floor.tenant, 1_001).len(), LINKED_MAX - 1);
}

#[test]
fn one_conversation_proves_so_many_identities() {
    let mut floor = Floor::new(PLAIN, 0);
    for identity in 1..=PROOFS_MAX as u128 {
        prove(&mut floor, 1, identity);
    }
    for identity in [PROOFS_MAX as u128 + 1, 10 * PROOFS_MAX as u128] {
        assert_eq!(says(&mut floor, 1, identity, Evidence::Phone, Witness::Platform), LIMIT);
    }
    disprove(&mut floor, 1, 3);
    assert_eq!(says(&mut floor, 1, 99, Evidence::Phone, Witness::Platform), LIMIT, "what was taken back is still remembered");
}

#[test]
fn a_full_table_forgets_who_is_alone_and_never_a_proof_taken_back() {
    let mut floor = Floor::with(PLAIN, 0, Limits { conversations: 64, customers: 4, ..Limits::SMALL });
    prove(&mut floor, 1, 5);
    prove(&mut floor, 2, 5);
    prove(&mut floor, 3, 6);
    disprove(&mut floor, 3, 6);
    for stranger in 10..60 {
        prove(&mut floor, stranger, 100 + stranger);
    }
    assert_eq!((linked(&floor.tenant, 1), floor.tenant.proofs(ConversationId(3)).len()), (vec![2], 1));
    let known = (10..60).filter(|stranger| !floor.tenant.proofs(ConversationId(*stranger)).is_empty());
    assert_eq!(known.collect::<Vec<_>>(), [59]);
    // One that is full of those that must stay takes nobody else.
    for (conversation, identity) in [(59, 159), (1, 5), (2, 5)] {
        disprove(&mut floor, conversation, identity);
    }
    let full = Outcome::Refused(Refusal::Limit(LimitKind::Customers));
    assert_eq!(says(&mut floor, 70, 70, Evidence::Phone, Witness::Platform), full);
    assert!(
        matches!(says(&mut floor, 1, 70, Evidence::Phone, Witness::Platform), Outcome::Done { .. }),
        "who has a place keeps it"
    );
}

fn story() -> Floor {
    let mut floor = Floor::new(PLAIN, 2);
    for (conversation, identity) in [(1, 5), (2, 5), (2, 6), (3, 6), (4, 7)] {
        prove(&mut floor, conversation, identity);
    }
    floor.begin(1);
    disprove(&mut floor, 2, 6);
    floor
}

#[test]
fn a_replayed_log_knows_the_same_customers() {
    let mut floor = story();
    floor.send(&Input::Hash);
    let mut twin = Tenant::new(TenantId(1), Limits { conversations: 64, ..Limits::SMALL }, guard());
    for entry in &floor.log {
        apply(&mut twin, entry, |_| {});
    }
    assert_eq!((twin.digests(), twin.full_digest()), (floor.tenant.digests(), floor.tenant.full_digest()));
    assert_eq!(linked(&twin, 1), [2]);
}

#[test]
fn a_restored_machine_goes_on_as_the_first_would_have() {
    let mut floor = story();
    let mut bytes = Vec::new();
    floor.tenant.snapshot(&mut bytes);
    let mut restored = Tenant::restore(&bytes, guard()).expect("its own snapshot");
    let from = floor.log.len();
    prove(&mut floor, 2, 6);
    says(&mut floor, 2, 6, Evidence::UnionId, Witness::Platform);
    prove(&mut floor, 4, 5);
    floor.begin(3);
    floor.send(&Input::Hash);
    for entry in &floor.log[from..] {
        apply(&mut restored, entry, |_| {});
    }
    assert_eq!((restored.digests(), restored.full_digest()), (floor.tenant.digests(), floor.tenant.full_digest()));
    assert_eq!(linked(&restored, 1), [2, 3, 4]);
}

/// Snapshots of version 3 end before what customers proved, those of version 4 behind it. Without a policy all the rest is written as it
/// was then, and what came later is a zero for each empty table and field.
#[test]
fn snapshots_from_before_and_after_the_first_proofs_are_read() {
    let floor = Floor::new(PLAIN, 0);
    let mut tenant = Tenant::new(TenantId(1), Limits { conversations: 64, ..Limits::SMALL }, guard());
    let mut again = |version: u8, later: usize, entries: &[Vec<u8>]| {
        entries.iter().for_each(|entry| apply(&mut tenant, entry, |_| {}));
        let mut current = Vec::new();
        tenant.snapshot(&mut current);
        // After the format byte, the first two sections: a tag, a length and the bytes.
        let length = |section: &[u8]| u64::from_le_bytes(section[1..9].try_into().expect("eight bytes")) as usize;
        let (records, rest) = current[10..].split_at(length(&current[1..]));
        let (records, dropped) = records.split_at(records.len() - later);
        assert_eq!(dropped, vec![0; later]);
        let bytes = [&[version], &(records.len() as u64).to_le_bytes()[..], records, &rest[9..9 + length(rest)]].concat();
        let restored = Tenant::restore(&bytes, guard()).expect("an older snapshot");
        assert_eq!(restored.full_digest(), tenant.full_digest());
        restored
    };
    // The accounts alone.
    again(3, 5, &floor.log[..2]);
    let mut proved = Floor::new(PLAIN, 0);
    let from = proved.log.len();
    prove(&mut proved, 1, 5);
    prove(&mut proved, 2, 5);
    assert_eq!(linked(&again(4, 2, &proved.log[from..]), 1), [2]);
}

impl Floor {
    /// A contact begins on the other channel.
    fn at_push(&mut self, conversation: u128) {
        let act = InboundAct::Begin { with: FirstOwner::Queue, request: ContactRequest::default() };
        let outcome = self.customer(PUSH, conversation, act);
        assert!(matches!(outcome, Outcome::Done { .. }), "{outcome:?}");
    }
}
