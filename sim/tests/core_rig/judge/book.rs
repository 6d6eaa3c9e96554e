//! A naive floor: who has what, as the outputs say it. The judges read it; it judges nothing itself.
//!
//! Plain maps and no cleverness, and no line of the deciding code: where the machine and this book differ, one of them is wrong.

use std::collections::BTreeMap;
use tidegate_model::input::{Admin, Input};
use tidegate_model::output::{Item, Outcome, Output, Presence, SeatNotice};
use tidegate_model::{ContactId, ConversationId, SeatId, Seq};

/// How far an engagement is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stage {
    Offered,
    Served,
    WrapUp,
}

/// An offer, or the claim that it became.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Engaged {
    pub seat: SeatId,
    pub stage: Stage,
    pub conversation: ConversationId,
    /// Somebody who takes part beside the agent.
    pub is_guest: bool,
}

#[derive(Clone, Debug, Default)]
pub struct Book {
    presence: BTreeMap<SeatId, Presence>,
    pub engaged: BTreeMap<u64, Engaged>,
    pub open: BTreeMap<ConversationId, ContactId>,
    /// Newest number of each thread, resident or not.
    pub heads: BTreeMap<ConversationId, u32>,
    /// The version of the deciding code. A new one holds from its answer on: what was due before that is decided by the old one.
    pub version: u32,
    /// Versions that were ordered and are not answered yet.
    ordered: BTreeMap<Seq, u32>,
}

impl Book {
    pub fn input(&mut self, seq: Seq, input: &Input<'_>) {
        if let Input::Admin(Admin::Version(version)) = input {
            self.ordered.insert(seq, *version);
        }
    }

    pub fn presence(&self, seat: SeatId) -> Presence {
        self.presence.get(&seat).copied().unwrap_or_default()
    }

    /// Whether this offer or claim is the seat's and so far.
    pub fn has(&self, seat: SeatId, number: u64, stage: Stage) -> bool {
        self.engaged.get(&number).is_some_and(|engaged| (engaged.seat, engaged.stage) == (seat, stage))
    }

    pub fn hear(&mut self, output: &Output) {
        match output {
            Output::Transcript { conversation, n, item, .. } => {
                self.heads.insert(*conversation, *n);
                match item {
                    Item::Began { contact } => _ = self.open.insert(*conversation, *contact),
                    Item::Ended { .. } => _ = self.open.remove(conversation),
                    _ => {}
                }
            }
            Output::Seat { seat, notice } => self.notice(*seat, *notice),
            Output::Reply { seq, outcome } => {
                if let (Some(version), Outcome::Done { .. }) = (self.ordered.remove(seq), outcome) {
                    self.version = version;
                }
            }
            _ => {}
        }
    }

    fn notice(&mut self, seat: SeatId, notice: SeatNotice) {
        match notice {
            SeatNotice::Presence { presence } => _ = self.presence.insert(seat, presence),
            SeatNotice::Invited { offer, .. } => {
                let conversation = ConversationId::NONE;
                self.engaged.insert(offer.0, Engaged { seat, stage: Stage::Offered, conversation, is_guest: true });
            }
            SeatNotice::Offered { offer, conversation, .. } => {
                let offered = Engaged { seat, stage: Stage::Offered, conversation, is_guest: false };
                self.engaged.entry(offer.0).or_insert(offered).conversation = conversation;
            }
            SeatNotice::Assigned { claim, conversation, .. } => {
                if let Some(engaged) = self.engaged.get_mut(&claim.0) {
                    (engaged.stage, engaged.conversation) = (Stage::Served, conversation);
                }
            }
            SeatNotice::WrapUp { claim, .. } => {
                if let Some(engaged) = self.engaged.get_mut(&claim.0) {
                    engaged.stage = Stage::WrapUp;
                }
            }
            SeatNotice::Rescinded { offer, .. } => _ = self.engaged.remove(&offer.0),
            SeatNotice::Released { claim } => _ = self.engaged.remove(&claim.0),
            _ => {}
        }
    }
}
