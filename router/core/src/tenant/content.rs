//! The hash that tells a repeated event or command from a conflicting one.

use tidegate_model::identity::Witness;
use tidegate_model::input::{Closing, ContactRequest, FirstOwner, Inbound, InboundAct, SeatAct, TransferTo};
use tidegate_model::output::Chain;

/// A hash of what the customer did, bodies included: a repeat has the same, a conflict another.
/// The thread is part of the content: an id that was used in one conversation is no repetition in another.
pub(super) fn content_of(inbound: &Inbound<'_>) -> u32 {
    let mut chain = Chain::default();
    chain.word(u64::from(inbound.account.0));
    chain.wide(inbound.conversation.0);
    let mut request = |tag: u64, r: &ContactRequest| {
        chain.word(tag);
        chain.word(r.queue.0);
        chain.word(r.class.0);
        chain.word(r.preferred.0);
        for t in r.tags {
            chain.word(t.0);
        }
        for (skill, level) in r.skills {
            chain.word(skill.0);
            chain.word(u64::from(level.0));
        }
    };
    match &inbound.act {
        InboundAct::Begin { with: FirstOwner::Bot, request: r } => request(1, r),
        InboundAct::Begin { with: FirstOwner::Queue, request: r } => request(2, r),
        InboundAct::RequestAgent { request: r } => request(3, r),
        // However late it is when it comes again, it is the same message.
        InboundAct::Message { body } | InboundAct::LateMessage { body, .. } | InboundAct::Reply { body, .. } => {
            chain.word(4);
            chain.bytes(body);
        }
        InboundAct::File { file, .. } => {
            chain.word(6);
            file.fold(&mut chain);
        }
        InboundAct::CallBack { after } => {
            chain.word(7);
            chain.word(after.0);
        }
        InboundAct::Address { address } => {
            chain.word(8);
            chain.bytes(address);
        }
        InboundAct::Answer { contact, word } => {
            chain.word(9);
            chain.word(contact.0);
            chain.word(u64::from(word.code()));
        }
        InboundAct::Prove { identity, by, witness } => {
            chain.word(20);
            chain.wide(identity.0);
            chain.word((*by as u64) << 1 | u64::from(*witness == Witness::Platform));
        }
        InboundAct::Undelivered { n, why } => {
            chain.word(22);
            chain.word(u64::from(*n) << 8 | *why as u64);
        }
        InboundAct::Flag { rule, gravity, shows: [first, second] } => {
            chain.word(24);
            chain.word(rule.0);
            chain.word(*gravity as u64);
            chain.word(u64::from(*first) << 32 | u64::from(*second));
        }
        InboundAct::Explain { of, about, body } => {
            chain.word(23);
            chain.word(u64::from(*of) << 8 | *about as u64);
            chain.bytes(body);
        }
        InboundAct::Disprove { identity } => {
            chain.word(21);
            chain.wide(identity.0);
        }
        // The event id covers the message. Its stored file and its request differ from one delivery to the next.
        InboundAct::Mail { .. } => chain.word(30),
        InboundAct::Call(call) => {
            chain.word(31 | (call.event as u64) << 8);
            chain.word(call.seat.0);
        }
        InboundAct::Recording { file, .. } => {
            chain.word(32);
            chain.bytes(&file.hash.0);
        }
        InboundAct::Annotate { kind, body } => {
            chain.word(33 | (*kind as u64) << 8);
            chain.bytes(body);
        }
        InboundAct::Task(task) => chain.word(34 | u64::from(task.fingerprint) << 8),
        InboundAct::Fail => chain.word(35),
        _ => chain.word(5),
    }
    (chain.0 >> 32) as u32
}

/// The same for a seat's command.
pub(super) fn command_content(act: &SeatAct<'_>) -> u32 {
    let mut chain = Chain::default();
    match *act {
        // A retry may come after an upgrade, which changes the one into the other.
        SeatAct::SignIn | SeatAct::SignInWithoutDesk => chain.word(1),
        SeatAct::SignOut => chain.word(2),
        SeatAct::Ready => chain.word(3),
        SeatAct::Pause { reason } => {
            chain.word(4);
            chain.word(reason.0);
        }
        SeatAct::Accept { offer } => {
            chain.word(5);
            chain.word(offer.0);
        }
        SeatAct::Decline { offer, reason } => {
            chain.word(6);
            chain.word(offer.0);
            chain.word(reason.0);
        }
        SeatAct::Send { claim, body } => {
            chain.word(7);
            chain.word(claim.0);
            chain.bytes(body);
        }
        SeatAct::End { claim } => {
            chain.word(8);
            chain.word(claim.0);
        }
        SeatAct::WrapUp { claim, code } => {
            chain.word(9);
            chain.word(claim.0);
            chain.word(code.0);
        }
        SeatAct::Transfer { claim, to } => {
            chain.word(10);
            chain.word(claim.0);
            match to {
                TransferTo::Queue(name) => chain.word(name.0),
                TransferTo::Seat(seat) => chain.word(!seat.0),
            }
        }
        SeatAct::SendFile { claim, file } => {
            chain.word(12);
            chain.word(claim.0);
            file.fold(&mut chain);
        }
        SeatAct::LeavesAt { at } => {
            chain.word(13);
            chain.word(at.0);
        }
        SeatAct::Pick { conversation } => {
            chain.word(14);
            chain.wide(conversation.0);
        }
        SeatAct::Assign { conversation } => {
            chain.word(15);
            chain.wide(conversation.0);
        }
        SeatAct::Invite { claim, seat, role } => {
            chain.word(18);
            chain.word(claim.0);
            chain.word(seat.0);
            chain.word(role as u64);
        }
        SeatAct::Join { conversation, role } => {
            chain.word(19);
            chain.wide(conversation.0);
            chain.word(role as u64);
        }
        SeatAct::Whisper { claim, body } => {
            chain.word(20);
            chain.word(claim.0);
            chain.bytes(body);
        }
        SeatAct::CallbackMissed { claim } => {
            chain.word(16);
            chain.word(claim.0);
        }
        SeatAct::CallbackDeclined { claim } => {
            chain.word(17);
            chain.word(claim.0);
        }
        SeatAct::Order { claim, kind, urgent, note } => {
            chain.word(21);
            chain.word(claim.0);
            chain.word(kind.0);
            chain.word(u64::from(urgent));
            chain.bytes(note);
        }
        SeatAct::TimeOut { claim } => {
            chain.word(22);
            chain.word(claim.0);
        }
        SeatAct::HandOver { claim, queue, why } => {
            chain.word(23);
            chain.word(claim.0);
            chain.word(queue.0);
            chain.word(why as u64);
        }
        SeatAct::HandOverAs { claim, queue, class, why } => {
            chain.word(33 | u64::from(why.code()) << 8);
            chain.word(claim.0);
            chain.word(queue.0);
            chain.word(class.0);
        }
        SeatAct::HandOverWithMessage { claim, queue, class, why, body } => {
            chain.word(34 | u64::from(why.code()) << 8);
            chain.word(claim.0);
            chain.word(queue.0);
            chain.word(class.0);
            chain.bytes(body);
        }
        SeatAct::SendMail { claim, mail } => {
            chain.word(24);
            chain.word(claim.0);
            chain.bytes(mail.text);
        }
        SeatAct::ForwardMail { claim, mail } => {
            chain.word(25);
            chain.word(claim.0);
            chain.bytes(mail.text);
        }
        SeatAct::Snooze { claim, until } => {
            chain.word(26);
            chain.word(claim.0);
            // The time itself is left out: a retry of "in an hour" names a later one.
            chain.word(until.is_some().into());
        }
        SeatAct::Take { conversation, contact } => {
            chain.word(27);
            chain.wide(conversation.0);
            chain.word(contact.0);
        }
        SeatAct::Close { claim, exit: Closing::Cancelled(reason) | Closing::NotConnected(reason) } => {
            chain.word(28);
            chain.word(claim.0);
            chain.word(reason.0);
        }
        SeatAct::Close { claim, exit: Closing::Unanswered } => {
            chain.word(31);
            chain.word(claim.0);
        }
        SeatAct::Close { claim, exit: Closing::MergedInto(into) } => {
            chain.word(32);
            chain.word(claim.0);
            chain.word(into.0);
        }
        SeatAct::Away { is_away } => chain.word(29 + u64::from(is_away)),
        _ => chain.word(11),
    }
    (chain.0 >> 32) as u32
}
