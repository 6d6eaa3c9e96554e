//! A full table of conversations: idle ones make room, open ones never do.

use crate::scenario::{Floor, PLAIN, WEB};
use crate::support::{guard, replay};
use tidegate_core::Tenant;
use tidegate_core::tenant::ACCOUNT_REMOVAL;
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, InboundAct, Input};
use tidegate_model::limits::Limits;
use tidegate_model::output::{LimitKind, Outcome, Refusal};
use tidegate_model::{ContactId, ConversationId};

const MINUTE: u64 = 60_000;
const FULL: Outcome = Outcome::Refused(Refusal::Limit(LimitKind::Conversations));

fn begin(floor: &mut Floor, conversation: u128) -> Outcome {
    floor.customer(WEB, conversation, InboundAct::Begin { with: FirstOwner::Queue, request: ContactRequest::default() })
}

/// Conversations 1 to 4 fill the table. 3 and then 2 have ended, a minute apart; 1 and 4 wait.
fn full(version: u32) -> Floor {
    let mut floor = Floor::with(PLAIN, 0, Limits { conversations: 4, ..Limits::SMALL });
    floor.send(&Input::Admin(Admin::Version(version)));
    for conversation in 1..=4 {
        floor.begin(conversation);
    }
    floor.leave(3);
    floor.pass(MINUTE);
    floor.leave(2);
    floor
}

fn resident(floor: &Floor) -> Vec<u128> {
    (1..=9).filter(|id| floor.tenant.transcript_head(ConversationId(*id)).is_some()).collect()
}

#[test]
fn the_longest_idle_conversation_makes_room_and_an_open_one_never_does() {
    let mut floor = full(7);
    floor.pass(8 * MINUTE);
    assert_eq!(begin(&mut floor, 5), FULL, "none has been idle for ten minutes");
    floor.pass(3 * MINUTE);
    floor.begin(5);
    assert_eq!(resident(&floor), [1, 2, 4, 5]);
    floor.begin(6);
    assert_eq!(resident(&floor), [1, 4, 5, 6]);
    floor.pass(11 * MINUTE);
    assert_eq!(begin(&mut floor, 7), FULL);
    assert_eq!(floor.tenant.ledger().waiting, 4);
}

#[test]
fn the_deadline_of_an_evicted_conversation_does_not_close_its_successor() {
    let mut floor = full(7);
    floor.pass(11 * MINUTE);
    floor.begin(5);
    floor.pass(100 * 60 * MINUTE);
    assert_eq!(resident(&floor), [1, 4, 5]);
}

#[test]
fn any_number_of_customers_pass_through_a_small_table() {
    let mut floor = full(7);
    for conversation in 10..1_000 {
        floor.pass(11 * MINUTE);
        floor.begin(conversation);
        floor.leave(conversation);
    }
    assert_eq!((floor.tenant.conversations(), floor.tenant.ledger().offered), (4, 994));
    assert_eq!(replay(&floor.log, Limits { conversations: 4, ..Limits::SMALL }).full_digest(), floor.tenant.full_digest());
}

#[test]
fn from_version_9_a_customer_is_not_refused_beside_conversations_that_have_just_ended() {
    for (version, is_refused) in [(8, true), (9, false)] {
        let mut floor = full(version);
        assert_eq!(begin(&mut floor, 5) == FULL, is_refused);
        assert_eq!(begin(&mut floor, 6), FULL, "the other ended this moment");
        floor.pass(3_000);
        assert_eq!(begin(&mut floor, 6) == FULL, is_refused);
        assert_eq!(begin(&mut floor, 7), FULL, "all are open");
    }
}

#[test]
fn from_version_10_an_input_with_an_outdated_number_repeats_no_item_number() {
    let closes_soon = PLAIN.replace("1h", "2s");
    for (version, policy, expected) in [(9, PLAIN, 2), (10, PLAIN, 5), (9, &closes_soon, 2), (10, &closes_soon, 5)] {
        let mut floor = Floor::with(policy, 0, Limits { conversations: 1, ..Limits::SMALL });
        floor.send(&Input::Admin(Admin::Version(version)));
        for conversation in [1, 2] {
            floor.begin(conversation);
            floor.leave(conversation);
            floor.pass(3_000);
        }
        assert!(!resident(&floor).contains(&1));
        let mut bytes = Vec::new();
        floor.tenant.snapshot(&mut bytes);
        floor.tenant = Tenant::restore(&bytes, guard()).expect("its own snapshot");
        // This input knows none of the first contact's three items.
        floor.begin(1);
        assert_eq!(floor.tenant.transcript_head(ConversationId(1)), Some(expected), "version {version}: {policy}");
    }
}

#[test]
fn the_last_number_of_an_evicted_conversation_is_kept_for_ten_minutes_and_forgotten_later() {
    for (minutes, expected) in [(10, 5), (22, 2)] {
        let mut floor = Floor::with(PLAIN, 0, Limits { conversations: 1, ..Limits::SMALL });
        floor.send(&Input::Admin(Admin::Version(10)));
        for conversation in 1..=minutes {
            floor.begin(conversation);
            floor.leave(conversation);
            floor.pass(MINUTE);
        }
        floor.begin(1);
        assert_eq!(floor.tenant.transcript_head(ConversationId(1)), Some(expected), "after {minutes} minutes");
    }
}

#[test]
fn from_version_9_an_account_without_open_contacts_can_be_removed() {
    let remove = Input::Admin(Admin::Account { account: WEB, profile: ACCOUNT_REMOVAL });
    assert_eq!(full(8).send(&remove), Outcome::Refused(Refusal::Malformed));
    let mut floor = full(9);
    assert_eq!(floor.send(&remove), Outcome::Refused(Refusal::Unfit));
    floor.leave(1);
    floor.leave(4);
    assert!(matches!(floor.send(&remove), Outcome::Done { .. }));
    assert_eq!(begin(&mut floor, 1), Outcome::Refused(Refusal::UnknownAccount));
}

#[test]
fn exactly_the_open_contacts_are_found_by_id_also_after_a_restore() {
    let mut floor = full(9);
    floor.begin(5);
    let mut bytes = Vec::new();
    floor.tenant.snapshot(&mut bytes);
    for tenant in [&floor.tenant, &Tenant::restore(&bytes, guard()).expect("its own snapshot")] {
        let found = (0..=6).map(|id| tenant.find_contact(ContactId(id)).map_or(0, |(_, view)| view.conversation.0));
        assert_eq!(found.collect::<Vec<_>>(), [0, 1, 0, 0, 4, 5, 0]);
    }
}

#[test]
fn an_older_log_still_refuses() {
    let mut floor = full(6);
    floor.pass(11 * MINUTE);
    assert_eq!(begin(&mut floor, 5), FULL);
}
