//! Weeks of random chats and e-mails in asynchronous queues, with restores, policy swaps and full tables.
//!
//! The test keeps its own record of who wrote and who replied, from outputs alone.

use crate::help_desk::{DAY, HOUR, MINUTE, POLICY, file};
use crate::scenario::{Floor, PUSH, WEB};
use crate::support::{nightly, replay, seed};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_core::tenant::{AccessChange, ContactState};
use tidegate_harness::audit::liveness::Liveness;
use tidegate_model::input::{Closing, InboundAct, Input, SeatAct, TransferTo};
use tidegate_model::limits::Limits;
use tidegate_model::mail::{Mail, Origin};
use tidegate_model::name::mix;
use tidegate_model::output::{Item, Output, Progress};
use tidegate_model::provider::Undelivered;
use tidegate_model::{ClaimId, ContactId, ConversationId, Millis, QueueName, ReasonName, SeatId};

const AGENTS: u64 = 3;
const CUSTOMERS: u64 = 14;
const ASSIGNEE_WAIT: Millis = Millis(HOUR);

fn policy(variant: u64) -> String {
    let more = ["quiet_after = '10min'\nwrap_up = '30s'", "offer_to = 2\noverdue_after = '5min'", "interrupted_by = ['live']"];
    let workflow = ["", "auto_close_after = 'never'", "auto_close_after = '3h'", "assign_mail = true", "team_access = true"];
    let (more, workflow) = (more[variant as usize % more.len()], workflow[variant as usize % workflow.len()]);
    format!("{POLICY}assignee_wait = '1h'\n{more}\n{workflow}\n[[order_kind]]\nname = 'refund'\nqueue = 'inbox'\ndue = '2d'\n")
}

struct Week {
    floor: Floor,
    state: u64,
    liveness: Liveness,
    last_contact: BTreeMap<ConversationId, ContactId>,
    /// Conversations whose open contact has a customer's message and no reply.
    ignored: BTreeSet<ConversationId>,
    excused: BTreeSet<ConversationId>,
    seen: BTreeSet<&'static str>,
}

impl Week {
    fn below(&mut self, bound: u64) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        mix(self.state) % bound
    }

    fn is_ignored_in_inbox(&self, conversation: ConversationId) -> bool {
        let is_in_inbox = self.floor.tenant.contact_status(conversation).is_some_and(|of| of.queue() == QueueName::of("inbox"));
        is_in_inbox && self.ignored.contains(&conversation) && !self.excused.contains(&conversation)
    }

    fn customer(&mut self, id: u64, agent: u64) {
        let (conversation, account) = (u128::from(id), if id.is_multiple_of(2) { WEB } else { PUSH });
        let head = self.floor.tenant.transcript_head(ConversationId(conversation)).unwrap_or(0);
        let n = head.saturating_sub(self.below(4) as u32);
        _ = match self.below(12) {
            0 if account == WEB => {
                let was_ignored = self.is_ignored_in_inbox(ConversationId(conversation));
                let outcome = self.floor.customer(account, conversation, InboundAct::EndChat);
                assert!(!was_ignored || self.floor.exits().is_empty(), "End chat dropped a message");
                outcome
            }
            0 => self.floor.customer(account, conversation, InboundAct::Leave),
            1 => self.floor.customer(account, conversation, InboundAct::Undelivered { n, why: Undelivered::Refused }),
            2 if self.below(4) == 0 => self.floor.customer(account, conversation, InboundAct::CallBack { after: Millis(MINUTE) }),
            _ if account == WEB => self.floor.customer(WEB, conversation, InboundAct::Message { body: b"Hello" }),
            kind @ 3..=5 => {
                self.floor.mail(conversation, [Origin::Agent, Origin::Bounce, Origin::ThirdParty][kind as usize - 3], agent)
            }
            _ => self.floor.mail(conversation, Origin::Person, 0),
        };
    }

    fn agent(&mut self, seat: u64, conversation: ConversationId) {
        let Some(desk) = self.floor.tenant.seat_snapshot(SeatId(seat)) else {
            self.floor.agent(seat, &[], 2);
            return;
        };
        let place = self.below(desk.claims.len().max(1) as u64) as usize;
        let (claim, file) = (desk.claims.get(place).map_or(ClaimId(1), |open| open.claim), file());
        let act = match (self.below(40), desk.offers.first()) {
            (0, Some(open)) => SeatAct::Decline { offer: open.offer, reason: ReasonName::NONE },
            (1..30, Some(open)) => SeatAct::Accept { offer: open.offer },
            (0..4, _) => SeatAct::SignIn,
            (4..9, _) => SeatAct::Ready,
            (9, _) => SeatAct::Order { claim, kind: ReasonName::of("refund"), urgent: false, note: b"" },
            (10..17, _) => SeatAct::Send { claim, body: b"It ships today" },
            (17..22, _) => SeatAct::Snooze { claim, until: None },
            (22, _) => SeatAct::Snooze { claim, until: Some(self.floor.now() + Millis(1 + self.below(3 * DAY))) },
            (23..26, _) => SeatAct::End { claim },
            (26, _) => SeatAct::Close { claim, exit: Closing::Cancelled(ReasonName::of("spam")) },
            (27, _) => SeatAct::ForwardMail { claim, mail: Mail::new(&file, b"Can you check?") },
            (28, _) => SeatAct::Transfer { claim, to: TransferTo::Seat(SeatId(1 + self.below(AGENTS))) },
            (29, _) => SeatAct::Transfer { claim, to: TransferTo::Queue(QueueName::of(["live", "inbox"][self.below(2) as usize])) },
            (30..34, _) => {
                SeatAct::Take { conversation, contact: self.last_contact.get(&conversation).copied().unwrap_or_default() }
            }
            (34, _) => SeatAct::Pick { conversation },
            (35, _) => SeatAct::Assign { conversation },
            (36, _) => SeatAct::Away { is_away: self.below(2) == 0 },
            (37, _) => [SeatAct::LinkDown, SeatAct::LinkUp, SeatAct::Pause { reason: ReasonName::NONE }][self.below(3) as usize],
            _ => SeatAct::SignOut,
        };
        let before = self.floor.tenant.assigned_to(SeatId(seat));
        self.floor.seat(seat, act);
        if act == SeatAct::SignOut {
            for kept in before {
                let now = self.floor.tenant.contact_status(kept.conversation()).filter(|now| now.contact() == kept.contact());
                let now = now.expect("signing out ends nothing");
                // With `assign_mail`, a colleague gets an e-mail that is anyone's without accepting it.
                let is_passed_on =
                    kept.state() == ContactState::Waiting && kept.account() == PUSH && now.state() == ContactState::Active;
                assert!(now.assignee() == Some(SeatId(seat)) || is_passed_on, "signing out changed {kept:?} to {now:?}");
            }
        }
    }

    fn step(&mut self) {
        let (id, seat) = (1 + self.below(CUSTOMERS), 1 + self.below(AGENTS));
        let (kind, draw) = (self.below(200), self.below(3 * DAY));
        match kind {
            0 => self.floor.pass(draw),
            1..4 => self.floor.pass(draw % (2 * HOUR)),
            4..16 => self.floor.pass(draw % (2 * MINUTE)),
            16..19 => return self.floor.restart(),
            19 => _ = self.floor.activate(&policy(draw)),
            20 => _ = self.floor.change_access(seat, AccessChange::Disable),
            21..26 => _ = self.floor.change_access(seat, [AccessChange::Enable, AccessChange::Remove][draw as usize % 2]),
            26..55 => self.customer(id, seat),
            _ => self.agent(seat, ConversationId(id.into())),
        }
        self.check();
    }

    fn read_outputs(&mut self) {
        for output in std::mem::take(&mut self.floor.outputs) {
            match output {
                Output::Transcript { conversation, item, .. } => match item {
                    Item::Began { contact } => {
                        self.last_contact.insert(conversation, contact);
                        self.ignored.remove(&conversation);
                        self.excused.remove(&conversation);
                    }
                    Item::FromCustomer => _ = self.ignored.insert(conversation),
                    Item::FromSeat { .. } | Item::CallbackAsked { .. } => _ = self.excused.insert(conversation),
                    Item::Woken { why, .. } => _ = self.seen.insert(why.slug()),
                    _ => {}
                },
                Output::Progress { conversation, progress: Progress::Opened { reopens, .. }, .. } if !reopens.is_none() => {
                    self.excused.insert(conversation);
                }
                Output::Contact(record) => {
                    let was_ignored = self.ignored.contains(&record.conversation) && !self.excused.contains(&record.conversation);
                    assert!(!(was_ignored && record.exit.was_served()), "{record:?} got no reply");
                    self.seen.insert(record.exit.slug());
                }
                _ => {}
            }
        }
    }

    fn check(&mut self) {
        self.read_outputs();
        // Days of deadlines take more fuel than one entry has.
        while self.floor.tenant.next_deadline().is_some_and(|at| at <= self.floor.now()) {
            self.floor.send(&Input::Tick);
            self.read_outputs();
        }
        let tenant = &self.floor.tenant;
        assert_eq!((self.liveness.check(tenant), tenant.ledger().poisoned), (Ok(()), 0));
        for status in (1..=CUSTOMERS).filter_map(|id| tenant.contact_status(ConversationId(id.into()))) {
            let is_bounded = match status.state() {
                ContactState::Pending => !status.is_answer_owed(),
                ContactState::Reserved => status.until().is_some_and(|until| until <= tenant.now() + ASSIGNEE_WAIT),
                ContactState::Snoozed => status.until() > Some(tenant.now()),
                _ => true,
            };
            assert!(is_bounded, "{status:?} at {:?}", tenant.now());
        }
    }
}

#[test]
fn every_owed_answer_stays_in_reach_and_no_ignored_customer_counts_as_served() {
    let mut seen = BTreeSet::new();
    for seed in seed(1)..seed(1) + nightly(24, 1_000) as u64 {
        println!("TIDEGATE_SEED={seed}");
        let limits = Limits { conversations: 32, tickets: if seed % 3 == 0 { 3 } else { 32 }, ..Limits::SMALL };
        let floor = Floor::help_desk_with(&policy(seed / 3), 0, limits);
        let (liveness, last_contact, ignored, excused) = Default::default();
        let mut week = Week { floor, state: mix(seed), liveness, last_contact, ignored, excused, seen };
        (0..4_000).for_each(|_| week.step());
        assert_eq!(replay(&week.floor.log, limits).full_digest(), week.floor.tenant.full_digest(), "restores changed nothing");
        seen = week.seen;
    }
    for wanted in ["reply", "third_party", "bounce", "snooze", "signed_out", "resumed", "served", "missed", "cancelled"] {
        assert!(seen.contains(wanted), "no run had {wanted}");
    }
}
