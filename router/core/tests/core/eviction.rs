//! A full table of conversations: idle ones make room, open ones never do.

use crate::scenario::{Floor, PLAIN, WEB};
use crate::support::replay;
use tidegate_model::ConversationId;
use tidegate_model::input::{Admin, ContactRequest, FirstOwner, InboundAct, Input};
use tidegate_model::limits::Limits;
use tidegate_model::output::{LimitKind, Outcome, Refusal};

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
fn an_older_log_still_refuses() {
    let mut floor = full(6);
    floor.pass(11 * MINUTE);
    assert_eq!(begin(&mut floor, 5), FULL);
}
