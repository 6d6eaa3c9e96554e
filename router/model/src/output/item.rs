//! Items of a transcript: what was said in a conversation and what became of it, numbered from 1.
//!
//! Bodies are not here: the log has them. It refuses to know who may read what; the channels leave out what is not for customers.

use super::{About, Gravity, HandOver, HandOverReason, Role, Wake, Words};
use crate::call::CallEvent;
use crate::identity::Evidence;
use crate::ids::{ContactId, ConversationId, SeatId};
use crate::name::{QueueName, ReasonName};
use crate::provider::Undelivered;
use crate::record::Exit;
use crate::survey::{Questions, Word};
use crate::time::{Millis, Timestamp};
use serde::{Deserialize, Serialize};

/// What stands in a transcript.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Item {
    /// A contact began.
    Began {
        /// The contact.
        contact: ContactId,
    },
    /// It waits in a queue.
    Queued {
        /// The queue.
        queue: QueueName,
    },
    /// The customer wrote.
    FromCustomer,
    /// The agent wrote.
    FromSeat {
        /// Which.
        seat: SeatId,
    },
    /// An agent has it.
    Assigned {
        /// Which.
        seat: SeatId,
    },
    /// The agent handed it on.
    Transferred,
    /// Why a machine hands it on, with the transfer that follows: for agents alone.
    HandedOver {
        /// Why.
        why: HandOver,
    },
    /// The contact left.
    Ended {
        /// How.
        exit: Exit,
    },
    /// The customer sent a file.
    FileFromCustomer,
    /// The agent sent a file.
    FileFromSeat {
        /// Which.
        seat: SeatId,
    },
    /// The customer wants to be called back.
    CallbackAsked {
        /// Not before this log time.
        due: Timestamp,
    },
    /// The customer was not reached, and is called again.
    CallbackMissed {
        /// Not before this log time.
        due: Timestamp,
    },
    /// Somebody takes part beside the agent.
    Joined {
        /// Who.
        seat: SeatId,
        /// As what.
        role: Role,
    },
    /// He takes part no more.
    Left {
        /// Who.
        seat: SeatId,
        /// As what he did.
        role: Role,
    },
    /// Said among agents: never told to the customer.
    Whispered {
        /// By whom.
        seat: SeatId,
    },
    /// By what the provider reaches the customer: for the way out alone.
    Address,
    /// A message to the customer will never arrive.
    Undelivered {
        /// Its number.
        n: u32,
        /// Why.
        why: Undelivered,
    },
    /// Nobody knows whether a message reached the customer.
    InDoubt {
        /// Its number.
        n: u32,
    },
    /// The message that follows was written before what stands above it: for agents alone.
    Late {
        /// So long before the newest word above it.
        by: Millis,
    },
    /// What is known of who the customer is changed, and with it which of his other conversations his agent may read: for agents alone.
    Identity {
        /// By what it is known, or was.
        by: Evidence,
        /// Whether it is; otherwise a proof was taken back.
        stands: bool,
    },
    /// The house answered a customer who asked about his own contact.
    Explained {
        /// Number of his question.
        of: u32,
        /// What he wanted to know.
        about: About,
    },
    /// A review found something wrong in what was said: for supervisors alone.
    Flagged {
        /// The rule that was broken.
        rule: ReasonName,
        /// How bad that is.
        gravity: Gravity,
        /// Numbers of the messages that show it; 0 for none.
        shows: [u32; 2],
    },
    /// The customer is asked about a contact that has ended.
    Surveyed {
        /// The contact.
        contact: ContactId,
        /// What is asked.
        questions: Questions,
    },
    /// An order was made of the customer's matter; it has a thread of its own.
    OrderMade {
        /// That thread.
        order: ConversationId,
        /// By when it is to be done.
        due: Timestamp,
    },
    /// An order begins, or begins again: the first item of its own thread.
    Order {
        /// The customer's thread.
        from: ConversationId,
        /// Which kind of the policy's.
        kind: ReasonName,
        /// By when it is to be done.
        due: Timestamp,
    },
    /// An order that is still open will soon be late.
    OrderWarned {
        /// By when it is to be done.
        due: Timestamp,
    },
    /// An order is late.
    OrderLate {
        /// By when it was to be done.
        due: Timestamp,
    },
    /// The customer answered.
    Answered {
        /// The contact that he was asked about.
        contact: ContactId,
        /// What he says.
        word: Word,
    },
    /// A whole e-mail as a file. Its text follows as an ordinary message, unless it is an absence notice or a delivery report.
    Mail {
        /// The agent who sent it; none when it came in.
        seat: SeatId,
        /// Whether a program sent it. No program answers it.
        automatic: bool,
    },
    /// The mail server has accepted a reply.
    Sent {
        /// The reply's number.
        n: u32,
    },
    /// An event of a call. Its body is the event's text.
    Call {
        /// What happened.
        event: CallEvent,
        /// The agent concerned, if any.
        seat: SeatId,
    },
    /// Recorded audio of a call, as a file: for agents alone.
    Recording {
        /// Whether it is a message that the caller left.
        is_voicemail: bool,
    },
    /// The wait is long, and a peak plan offers the customer something else. It follows [`Self::Queued`].
    PeakOffer {
        /// Whether a callback is offered.
        callback: bool,
        /// Whether the customer is invited to leave a message.
        message: bool,
    },
    /// Something was noted about the conversation.
    Annotated {
        /// What.
        kind: crate::annotation::Annotation,
    },
    /// The open contact's reference and attributes from here on: never shown to the customer.
    TaskData {
        /// A short hash of the reference; 0 for none.
        reference: u32,
    },
    /// The contact waits for the customer or is snoozed, and uses no capacity: for agents alone. It repeats when the assignee changes.
    Pending {
        /// The assignee.
        seat: SeatId,
        /// The log time at which it wakes in any case.
        until: Option<Timestamp>,
    },
    /// The contact needs an agent again, and [`Self::Queued`] follows: for agents alone.
    Woken {
        /// Why.
        why: Wake,
        /// Its seniority: the time of its oldest unanswered message, or of this item.
        since: Timestamp,
    },
    /// The text of an e-mail that somebody other than the customer wrote. It follows its [`Self::Mail`].
    FromThirdParty,
    /// The text of an e-mail that went to third parties only. It follows its [`Self::Mail`].
    ToThirdParty {
        /// The agent who sent it.
        seat: SeatId,
    },
    /// Another conversation was merged into this one: for agents alone.
    Merged {
        /// Since when its customer has waited for an answer, which this contact now owes.
        unanswered_since: Option<Timestamp>,
    },
    /// As [`Self::HandedOver`], for a reason that [`HandOver`] lacks. [`Self::hand_over_reason`] reads both.
    HandedOverFor {
        /// Why.
        why: HandOverReason,
    },
    /// The customer's message that follows answers an earlier one, and no other.
    InReplyTo {
        /// Its number, as the customer's channel gave it.
        n: u32,
    },
    /// The customer ended the chat. The contact stays open, because they are owed an answer.
    CustomerEndedChat,
    /// The customer was answered and wrote no more, and [`Self::Ended`] follows: for agents alone.
    ClosedAutomatically,
}

impl Item {
    /// The item of a hand-over.
    pub const fn handed_over(why: HandOverReason) -> Self {
        match why {
            HandOverReason::General(why) => Self::HandedOver { why },
            why => Self::HandedOverFor { why },
        }
    }

    /// Reads [`Self::handed_over`].
    pub const fn hand_over_reason(self) -> Option<HandOverReason> {
        match self {
            Self::HandedOver { why } => Some(HandOverReason::General(why)),
            Self::HandedOverFor { why } => Some(why),
            _ => None,
        }
    }

    /// Whether its entry holds a body: text, or what is said of a file.
    pub const fn has_body(self) -> bool {
        matches!(self, Self::FromCustomer | Self::FromSeat { .. } | Self::Whispered { .. } | Self::Explained { .. } | Self::Address)
            || matches!(self, Self::Call { .. } | Self::Annotated { .. } | Self::TaskData { .. })
            || matches!(self, Self::FromThirdParty | Self::ToThirdParty { .. })
            || self.is_file()
    }

    /// Whether its body goes to the customer.
    pub const fn is_for_customer(self) -> bool {
        matches!(self, Self::FromSeat { .. } | Self::FileFromSeat { .. } | Self::Explained { .. })
            || matches!(self, Self::Mail { seat, .. } if seat.0 != 0)
    }

    /// Whether it is a file.
    pub const fn is_file(self) -> bool {
        matches!(self, Self::FileFromCustomer | Self::FileFromSeat { .. } | Self::Mail { .. } | Self::Recording { .. })
    }

    /// The names of what a [`Self::PeakOffer`] offers; none for any other item.
    pub fn offers(self) -> impl Iterator<Item = &'static str> {
        let callback = matches!(self, Self::PeakOffer { callback: true, .. }).then_some("callback");
        callback.into_iter().chain(matches!(self, Self::PeakOffer { message: true, .. }).then_some("message"))
    }

    pub(super) fn fold<W: Words>(self, chain: &mut W) {
        match self {
            Self::Began { contact } => {
                chain.word(1);
                chain.word(contact.0);
            }
            Self::Queued { queue } => {
                chain.word(2);
                chain.word(queue.0);
            }
            Self::FromCustomer => chain.word(3),
            Self::FromSeat { seat } => {
                chain.word(4);
                chain.word(seat.0);
            }
            Self::Assigned { seat } => {
                chain.word(5);
                chain.word(seat.0);
            }
            Self::Transferred => chain.word(6),
            Self::Ended { exit } => {
                chain.word(7);
                chain.word(exit.code());
            }
            Self::FileFromCustomer => chain.word(8),
            Self::FileFromSeat { seat } => {
                chain.word(9);
                chain.word(seat.0);
            }
            Self::CallbackAsked { due } => {
                chain.word(10);
                chain.word(due.0);
            }
            Self::CallbackMissed { due } => {
                chain.word(11);
                chain.word(due.0);
            }
            Self::Joined { seat, role } => {
                chain.word(12);
                chain.word(seat.0);
                chain.word(role as u64);
            }
            Self::Left { seat, role } => {
                chain.word(13);
                chain.word(seat.0);
                chain.word(role as u64);
            }
            Self::Whispered { seat } => {
                chain.word(14);
                chain.word(seat.0);
            }
            Self::Undelivered { n, why } => {
                chain.word(15);
                chain.word(u64::from(n));
                chain.word(why as u64);
            }
            Self::InDoubt { n } => {
                chain.word(16);
                chain.word(u64::from(n));
            }
            Self::Address => chain.word(17),
            Self::Mail { seat, automatic } => {
                chain.word(35 + u64::from(automatic));
                chain.word(seat.0);
            }
            Self::Call { event, seat } => {
                chain.word(38 | (event as u64) << 8);
                chain.word(seat.0);
            }
            Self::Recording { is_voicemail } => chain.word(39 + u64::from(is_voicemail)),
            Self::PeakOffer { callback, message } => chain.word(41 | u64::from(callback) << 8 | u64::from(message) << 9),
            Self::Annotated { kind } => chain.word(42 | (kind as u64) << 8),
            Self::TaskData { reference } => chain.word(43 | u64::from(reference) << 8),
            Self::Pending { seat, until } => {
                chain.word(44);
                chain.word(seat.0);
                chain.word(until.unwrap_or(Timestamp::NEVER).0);
            }
            Self::Woken { why, since } => {
                chain.word(45 | (why as u64) << 8);
                chain.word(since.0);
            }
            Self::Merged { unanswered_since } => {
                chain.word(48);
                chain.word(unanswered_since.unwrap_or(Timestamp::NEVER).0);
            }
            Self::HandedOverFor { why } => chain.word(49 | u64::from(why.code()) << 8),
            Self::InReplyTo { n } => chain.word(50 | u64::from(n) << 8),
            Self::CustomerEndedChat => chain.word(51),
            Self::ClosedAutomatically => chain.word(52),
            Self::FromThirdParty => chain.word(46),
            Self::ToThirdParty { seat } => {
                chain.word(47);
                chain.word(seat.0);
            }
            Self::Sent { n } => {
                chain.word(37);
                chain.word(u64::from(n));
            }
            Self::Surveyed { contact, questions } => {
                chain.word(18);
                chain.word(contact.0);
                chain.word(u64::from(questions.code()));
            }
            Self::OrderMade { order, due } => {
                chain.word(20);
                chain.wide(order.0);
                chain.word(due.0);
            }
            Self::Order { from, kind, due } => {
                chain.word(21);
                chain.wide(from.0);
                chain.word(kind.0);
                chain.word(due.0);
            }
            Self::OrderWarned { due } => {
                chain.word(22);
                chain.word(due.0);
            }
            Self::OrderLate { due } => {
                chain.word(23);
                chain.word(due.0);
            }
            Self::Answered { contact, word } => {
                chain.word(19);
                chain.word(contact.0);
                chain.word(u64::from(word.code()));
            }
            Self::Late { by } => {
                chain.word(31);
                chain.word(by.0);
            }
            Self::HandedOver { why } => {
                chain.word(32);
                chain.word(why as u64);
            }
            Self::Flagged { rule, gravity, shows: [first, second] } => {
                chain.word(34);
                chain.word(rule.0);
                chain.word(gravity as u64);
                chain.word(u64::from(first) << 32 | u64::from(second));
            }
            Self::Explained { of, about } => {
                chain.word(33);
                chain.word(u64::from(of));
                chain.word(about as u64);
            }
            Self::Identity { by, stands } => {
                chain.word(30);
                chain.word((by as u64) << 1 | u64::from(stands));
            }
        }
    }
}
