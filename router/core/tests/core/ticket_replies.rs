//! A reply in a ticket reaches its customer, and their answer reaches the ticket's agent.

use crate::help_desk::{DAY, HOUR, POLICY, refusal};
use crate::scenario::{Floor, PLAIN, PUSH, WEB};
use std::path::Path;
use tidegate_core::policy::WholePolicy;
use tidegate_core::tenant::ContactState::{Active, Pending, Snoozed};
use tidegate_core::{SEM_VERSION, Tenant};
use tidegate_model::call::{Call, CallEvent};
use tidegate_model::input::{Admin, InboundAct, Input, SeatAct};
use tidegate_model::mail::Origin;
use tidegate_model::output::{Effect, Item, Output, Refusal};
use tidegate_model::provider::Undelivered;
use tidegate_model::{ClaimId, ContactId, ConversationId, Millis, NodeId, ReasonName, SeatId};

const CUSTOMER: ConversationId = ConversationId(1);
const REPLY: Item = Item::FromSeat { seat: SeatId(2) };

fn policy() -> String {
    format!("{POLICY}[[order_kind]]\nname = 'refund'\nqueue = 'inbox'\ndue = '5d'\nwarn_before = '1d'\n")
}

/// Agent 1 makes a ticket of the customer's contact and ends that. Agent 2 accepts the ticket; its conversation and claim.
fn make_ticket(floor: &mut Floor) -> (u128, ClaimId) {
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::Order { claim, kind: ReasonName::of("refund"), urgent: false, note: b"38 back" });
    floor.agent(2, &[], 1);
    floor.come_back(2);
    let work = floor.accept(2);
    floor.reply(1, claim);
    floor.seat(1, SeatAct::End { claim });
    (floor.tenant.orders()[0].conversation.0, work)
}

fn chat_ticket() -> (Floor, u128, ClaimId) {
    let mut floor = Floor::help_desk(&policy(), 1);
    floor.write(1);
    let (ticket, claim) = make_ticket(&mut floor);
    (floor, ticket, claim)
}

/// The last input's items in one conversation.
fn items_in(floor: &Floor, wanted: u128) -> Vec<Item> {
    let item = |output: &Output| match output {
        Output::Transcript { conversation, item, .. } if conversation.0 == wanted => Some(*item),
        _ => None,
    };
    floor.outputs.iter().filter_map(item).collect()
}

#[test]
fn a_reply_reaches_the_customer_and_their_answer_wakes_the_ticket() {
    let (mut floor, ticket, claim) = chat_ticket();
    let others = floor.tenant.linked_for(SeatId(2), ConversationId(ticket)).expect("served");
    assert_eq!(others.iter().map(|other| other.conversation).collect::<Vec<_>>(), [CUSTOMER]);
    floor.seat(2, SeatAct::Whisper { claim, body: b"Second time this year" });
    assert_eq!(items_in(&floor, 1), []);
    floor.reply(2, claim);
    assert_eq!([items_in(&floor, 1), items_in(&floor, ticket)], [[REPLY], [REPLY]]);
    floor.seat(2, SeatAct::Snooze { claim, until: None });
    floor.pass(3 * DAY);
    assert_eq!(floor.state(ticket), (Pending, 2), "silence ends no ticket");
    floor.restart();
    assert_eq!(floor.write(1), ContactId::NONE);
    assert_eq!((items_in(&floor, ticket)[0], floor.state(ticket)), (Item::FromCustomer, (Active, 2)));
}

#[test]
fn a_mails_ticket_is_delivered_from_the_mails_thread_and_a_bounce_returns_to_it() {
    let bounces: [fn(&mut Floor); 2] = [
        |floor| _ = floor.mail(1, Origin::Bounce, 0),
        |floor| {
            let n = floor.tenant.transcript_head(CUSTOMER).expect("resident");
            floor.customer(PUSH, 1, InboundAct::Undelivered { n, why: Undelivered::Recipient });
        },
    ];
    for bounce in bounces {
        let mut floor = Floor::help_desk(&policy(), 1);
        floor.mail(1, Origin::Person, 0);
        let (ticket, claim) = make_ticket(&mut floor);
        floor.reply(2, claim);
        let delivered = floor.outputs.iter().filter_map(|output| match output {
            Output::EffectOpened { effect: Effect::Deliver { conversation, .. }, .. } => Some(*conversation),
            _ => None,
        });
        assert_eq!(delivered.collect::<Vec<_>>(), [CUSTOMER]);
        floor.seat(2, SeatAct::Snooze { claim, until: None });
        bounce(&mut floor);
        let status = floor.tenant.contact_status(ConversationId(ticket)).expect("open");
        assert_eq!((status.state(), status.is_answer_owed(), floor.tenant.contact_status(CUSTOMER)), (Active, true, None));
    }
}

#[test]
fn an_answer_after_the_tickets_end_returns_to_its_agent() {
    let (mut floor, ticket, claim) = chat_ticket();
    let contact = floor.tenant.orders()[0].contact;
    floor.reply(2, claim);
    floor.seat(2, SeatAct::End { claim });
    floor.pass(6 * DAY);
    floor.write(1);
    assert_eq!(floor.state(1), (Active, 2));
    floor.pass(DAY);
    let reopened = floor.seat(2, SeatAct::Take { conversation: ConversationId(ticket), contact });
    assert_eq!(refusal(reopened), Some(Refusal::NotOpen));
}

#[test]
fn a_message_is_for_a_ticket_only_while_that_has_the_last_word() {
    let (mut floor, ticket, claim) = chat_ticket();
    floor.write(1);
    assert_eq!((floor.state(1), items_in(&floor, ticket)), ((Active, 1), vec![]));
    floor.reply(2, claim);
    floor.write(1);
    assert_eq!([items_in(&floor, 1), items_in(&floor, ticket)], [[Item::FromCustomer]; 2]);
    floor.reply(1, floor.claim(1));
    floor.write(1);
    assert_eq!(items_in(&floor, ticket), []);
}

#[test]
fn a_snoozed_ticket_keeps_its_deadline_and_is_nobodys_alone_once_it_is_nearly_due() {
    let (mut floor, ticket, claim) = chat_ticket();
    let due = floor.tenant.orders()[0].due;
    floor.seat(2, SeatAct::Snooze { claim, until: Some(floor.now() + Millis(4 * DAY - HOUR)) });
    assert_eq!(floor.state(ticket), (Snoozed, 2));
    floor.seat(2, SeatAct::SignOut);
    floor.pass(4 * DAY - 1);
    assert_eq!(floor.open_offers(1), []);
    floor.pass(1);
    assert!(items_in(&floor, ticket).contains(&Item::OrderWarned { due }));
    assert_eq!(floor.open_offers(1).len(), 1);
}

#[test]
fn a_reply_that_could_reach_nobody_is_refused() {
    let mut called = Floor::help_desk(&policy(), 1);
    called.customer(WEB, 1, InboundAct::Call(Call::new(CallEvent::Started, NodeId(1), SeatId::NONE, b"+12125550100")));
    called.begin(1);
    let (_, of_call) = make_ticket(&mut called);
    let (mut removed, _, of_removed) = chat_ticket();
    removed.send(&Input::Admin(Admin::CloseAccount { account: WEB }));
    for (mut floor, claim) in [(called, of_call), (removed, of_removed)] {
        assert_eq!(refusal(floor.seat(2, SeatAct::Send { claim, body: b"Done" })), Some(Refusal::NoRecipient));
        assert_eq!(refusal(floor.seat(2, SeatAct::Whisper { claim, body: b"Done" })), None);
    }
}

#[test]
fn a_ticket_of_version_10_sends_only_what_is_written_after_the_upgrade() {
    let mut floor = Floor::new(PLAIN, 1);
    floor.send(&Input::Admin(Admin::Version(10)));
    let plan = WholePolicy::parse("desk.toml", &policy()).expect("a policy").encode(10);
    floor.send(&Input::Admin(Admin::Policy { hash: [2; 32], plan: &plan }));
    floor.write(1);
    let (_, claim) = make_ticket(&mut floor);
    let before = floor.tenant.transcript_head(CUSTOMER).expect("resident");
    floor.reply(2, claim);
    floor.send(&Input::Admin(Admin::Version(SEM_VERSION)));
    assert_eq!(floor.tenant.transcript_head(CUSTOMER), Some(before));
    floor.reply(2, claim);
    assert_eq!(items_in(&floor, 1), [REPLY]);
}

#[test]
fn a_golden_snapshot_knows_which_ticket_has_the_last_word() {
    if let Some(directory) = std::env::var_os("TIDEGATE_GOLDEN_TICKETS") {
        let (mut floor, _, claim) = chat_ticket();
        floor.activate(&policy().replace("async = true", "async = true\nauto_close_after = 'never'"));
        floor.reply(2, claim);
        let mut snapshot = Vec::new();
        floor.tenant.snapshot(&mut snapshot);
        std::fs::write(Path::new(&directory).join("tenant.bin"), snapshot).expect("written");
    }
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/golden/tickets-1/tenant.bin");
    let (mut floor, ticket, _) = chat_ticket();
    floor.tenant = Tenant::restore(&std::fs::read(golden).expect("golden data"), crate::support::guard()).expect("restored");
    assert_eq!(floor.tenant.policy().map(WholePolicy::required_version), Some(11));
    floor.write(1);
    assert_eq!(items_in(&floor, ticket), [Item::FromCustomer]);
}

#[test]
fn an_answered_ticket_stays_its_agents_and_returns_before_its_deadline() {
    let (mut floor, ticket, claim) = chat_ticket();
    floor.reply(2, claim);
    floor.seat(2, SeatAct::Snooze { claim, until: None });
    floor.pass(3 * DAY);
    assert_eq!((floor.state(ticket), floor.tenant.orders()[0].seat), ((Pending, 2), SeatId(2)));
    floor.pass(DAY + HOUR);
    assert_ne!(floor.state(ticket).0, Pending);
    assert!(floor.tenant.contact_status(ConversationId(ticket)).is_some_and(|status| status.needs_agent()));
}

#[test]
fn a_late_ticket_returns_every_day_unless_it_is_snoozed() {
    for (snoozed_ms, expected) in [(None, Active), (Some(9 * DAY), Snoozed)] {
        let (mut floor, ticket, claim) = chat_ticket();
        floor.pass(5 * DAY + HOUR);
        floor.reply(2, claim);
        floor.seat(2, SeatAct::Snooze { claim, until: snoozed_ms.map(|ms| floor.now() + Millis(ms)) });
        assert_ne!(floor.state(ticket).0, Active);
        floor.pass(DAY);
        assert_eq!(floor.state(ticket), (expected, 2));
    }
}

#[test]
fn a_ticket_without_an_agent_is_listed_as_unassigned_and_can_be_picked() {
    let mut floor = Floor::help_desk(&policy(), 1);
    floor.write(1);
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::Order { claim, kind: ReasonName::of("refund"), urgent: false, note: b"38 back" });
    let ticket = floor.tenant.orders()[0].conversation;
    let listed: Vec<_> = floor.tenant.unassigned_for(SeatId(1), 10).iter().map(|(_, status)| status.conversation()).collect();
    assert_eq!(listed, [ticket]);
    floor.seat(1, SeatAct::Pause { reason: ReasonName::NONE });
    floor.reply(1, claim);
    floor.seat(1, SeatAct::End { claim });
    floor.seat(1, SeatAct::Pick { conversation: ticket });
    assert_eq!(floor.state(ticket.0), (Active, 1));
}

#[test]
fn one_message_is_owed_one_answer() {
    let is_owed = |floor: &Floor, id| floor.tenant.contact_status(ConversationId(id)).is_some_and(|status| status.is_answer_owed());
    let (mut floor, ticket, claim) = chat_ticket();
    floor.reply(2, claim);
    floor.begin(1);
    floor.write(1);
    assert_eq!((is_owed(&floor, 1), is_owed(&floor, ticket)), (true, false), "a new chat is another matter");

    floor.reply(2, claim);
    assert!(is_owed(&floor, 1), "the ticket never had that message");
    floor.write(1);
    assert_eq!((is_owed(&floor, 1), is_owed(&floor, ticket)), (true, true));
    floor.reply(2, claim);
    assert_eq!((is_owed(&floor, 1), is_owed(&floor, ticket)), (false, false));
}
