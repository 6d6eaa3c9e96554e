//! The encoding of seats' acts.

use super::{CodecError, Reader, Writer, kind, narrow};
use crate::ids::{ClaimId, CommandId, ContactId, ConversationId, OfferId, SeatId, TenantId};
use crate::input::{Closing, SeatAct, SeatInput, TransferTo};
use crate::name::{ClassName, QueueName, ReasonName};
use crate::output::{HandOver, HandOverReason};
use crate::time::Timestamp;

#[inline]
pub(super) fn encode(w: &mut Writer<'_>, tenant: TenantId, s: &SeatInput<'_>) {
    let (kind, argument) = match s.act {
        SeatAct::SignIn => (kind::SIGN_IN, 0),
        SeatAct::SignInWithoutDesk => (kind::SIGN_IN_WITHOUT_DESK, 0),
        SeatAct::SignOut => (kind::SIGN_OUT, 0),
        SeatAct::Ready => (kind::READY, 0),
        SeatAct::Pause { reason } => (kind::PAUSE, reason.0),
        SeatAct::Accept { offer } => (kind::ACCEPT, offer.0),
        SeatAct::Decline { offer, .. } => (kind::DECLINE, offer.0),
        SeatAct::Send { claim, .. } => (kind::SEND, claim.0),
        SeatAct::End { claim } => (kind::END, claim.0),
        SeatAct::WrapUp { claim, .. } => (kind::WRAP_UP, claim.0),
        SeatAct::Transfer { claim, to: TransferTo::Queue(_) } => (kind::TRANSFER_QUEUE, claim.0),
        SeatAct::Transfer { claim, to: TransferTo::Seat(_) } => (kind::TRANSFER_SEAT, claim.0),
        SeatAct::LinkDown => (kind::LINK_DOWN, 0),
        SeatAct::LinkUp => (kind::LINK_UP, 0),
        SeatAct::LeaseEnd => (kind::LEASE_END, 0),
        SeatAct::SendFile { claim, .. } => (kind::SEND_FILE, claim.0),
        SeatAct::LeavesAt { at } => (kind::LEAVES_AT, at.0),
        SeatAct::Pick { .. } => (kind::PICK, 0),
        SeatAct::Assign { .. } => (kind::ASSIGN, 0),
        SeatAct::CallbackMissed { claim } => (kind::CALLBACK_MISSED, claim.0),
        SeatAct::CallbackDeclined { claim } => (kind::CALLBACK_DECLINED, claim.0),
        SeatAct::Invite { claim, .. } => (kind::INVITE, claim.0),
        SeatAct::Join { .. } => (kind::JOIN, 0),
        SeatAct::Whisper { claim, .. } => (kind::WHISPER, claim.0),
        SeatAct::Order { claim, .. } => (kind::ORDER, claim.0),
        SeatAct::TimeOut { claim } => (kind::TIME_OUT, claim.0),
        SeatAct::HandOver { claim, .. } => (kind::HAND_OVER, claim.0),
        SeatAct::HandOverAs { claim, .. } => (kind::HAND_OVER_AS, claim.0),
        SeatAct::HandOverWithMessage { claim, .. } => (kind::HAND_OVER_WITH_MESSAGE, claim.0),
        SeatAct::SendMail { claim, .. } => (kind::SEND_MAIL, claim.0),
        SeatAct::ForwardMail { claim, .. } => (kind::FORWARD_MAIL, claim.0),
        SeatAct::Snooze { claim, .. } => (kind::SNOOZE, claim.0),
        SeatAct::Take { contact, .. } => (kind::TAKE, contact.0),
        SeatAct::Close { claim, exit: Closing::Cancelled(_) } => (kind::CANCEL, claim.0),
        SeatAct::Close { claim, exit: Closing::NotConnected(_) } => (kind::NOT_CONNECTED, claim.0),
        SeatAct::Close { claim, exit: Closing::Unanswered } => (kind::UNANSWERED, claim.0),
        SeatAct::Close { claim, exit: Closing::MergedInto(_) } => (kind::MERGE, claim.0),
        SeatAct::Away { is_away } => (kind::AWAY, is_away.into()),
    };
    w.head(tenant, kind, 0, u128::from(s.seat.0), s.command.0, argument);
    match &s.act {
        SeatAct::Decline { reason, .. } | SeatAct::WrapUp { code: reason, .. } => w.u64(reason.0),
        SeatAct::Transfer { to: TransferTo::Queue(queue), .. } => w.u64(queue.0),
        SeatAct::Transfer { to: TransferTo::Seat(seat), .. } => w.u64(seat.0),
        SeatAct::Invite { seat, role, .. } => {
            w.u64(seat.0);
            w.out.push(*role as u8);
        }
        SeatAct::Join { conversation, role } => {
            w.out.extend_from_slice(&conversation.0.to_le_bytes());
            w.out.push(*role as u8);
        }
        SeatAct::Send { body, .. } | SeatAct::Whisper { body, .. } => w.out.extend_from_slice(body),
        SeatAct::SendFile { file, .. } => file.encode(w.out),
        SeatAct::SendMail { mail, .. } | SeatAct::ForwardMail { mail, .. } => mail.encode(w.out),
        SeatAct::Snooze { until, .. } => w.u64(until.unwrap_or(Timestamp::NEVER).0),
        SeatAct::Close { exit: Closing::Cancelled(reason) | Closing::NotConnected(reason), .. } => w.u64(reason.0),
        SeatAct::Close { exit: Closing::MergedInto(into), .. } => w.u64(into.0),
        SeatAct::HandOver { queue, why, .. } => {
            w.u64(queue.0);
            w.out.push(*why as u8);
        }
        SeatAct::HandOverAs { queue, class, why, .. } | SeatAct::HandOverWithMessage { queue, class, why, .. } => {
            w.u64(queue.0);
            w.u64(class.0);
            w.out.push(why.code());
            if let SeatAct::HandOverWithMessage { body, .. } = s.act {
                w.out.extend_from_slice(body);
            }
        }
        SeatAct::Order { kind, urgent, note, .. } => {
            w.u64(kind.0);
            w.out.push(u8::from(*urgent));
            w.out.extend_from_slice(note);
        }
        SeatAct::Pick { conversation } | SeatAct::Assign { conversation } | SeatAct::Take { conversation, .. } => {
            w.out.extend_from_slice(&conversation.0.to_le_bytes())
        }
        _ => {}
    }
}

#[inline]
pub(super) fn decode<'a>(r: &mut Reader<'a>, kind: u8, key: u128, id: u128, argument: u64) -> Result<SeatInput<'a>, CodecError> {
    let offer = OfferId(argument);
    let claim = ClaimId(argument);
    let act = match kind {
        kind::SIGN_IN => SeatAct::SignIn,
        kind::SIGN_IN_WITHOUT_DESK => SeatAct::SignInWithoutDesk,
        kind::SIGN_OUT => SeatAct::SignOut,
        kind::READY => SeatAct::Ready,
        kind::PAUSE => SeatAct::Pause { reason: ReasonName(argument) },
        kind::ACCEPT => SeatAct::Accept { offer },
        kind::DECLINE => SeatAct::Decline { offer, reason: ReasonName(r.u64()?) },
        kind::SEND => SeatAct::Send { claim, body: r.rest() },
        kind::END => SeatAct::End { claim },
        kind::WRAP_UP => SeatAct::WrapUp { claim, code: ReasonName(r.u64()?) },
        kind::TRANSFER_QUEUE => SeatAct::Transfer { claim, to: TransferTo::Queue(QueueName(r.u64()?)) },
        kind::TRANSFER_SEAT => SeatAct::Transfer { claim, to: TransferTo::Seat(SeatId(r.u64()?)) },
        kind::LINK_DOWN => SeatAct::LinkDown,
        kind::LINK_UP => SeatAct::LinkUp,
        kind::LEASE_END => SeatAct::LeaseEnd,
        kind::SEND_FILE => SeatAct::SendFile { claim, file: r.file()? },
        kind::LEAVES_AT => SeatAct::LeavesAt { at: Timestamp(argument) },
        kind::PICK => SeatAct::Pick { conversation: ConversationId(r.u128()?) },
        kind::ASSIGN => SeatAct::Assign { conversation: ConversationId(r.u128()?) },
        kind::CALLBACK_MISSED => SeatAct::CallbackMissed { claim },
        kind::CALLBACK_DECLINED => SeatAct::CallbackDeclined { claim },
        kind::INVITE => SeatAct::Invite { claim, seat: SeatId(r.u64()?), role: r.role()? },
        kind::JOIN => SeatAct::Join { conversation: ConversationId(r.u128()?), role: r.role()? },
        kind::WHISPER => SeatAct::Whisper { claim, body: r.rest() },
        kind::ORDER => {
            let kind = ReasonName(r.u64()?);
            let offset = r.at;
            let urgent = match r.u8()? {
                0 => false,
                1 => true,
                _ => return Err(CodecError::Field { offset }),
            };
            SeatAct::Order { claim, kind, urgent, note: r.rest() }
        }
        kind::SEND_MAIL => SeatAct::SendMail { claim, mail: r.mail()? },
        kind::FORWARD_MAIL => SeatAct::ForwardMail { claim, mail: r.mail()? },
        kind::SNOOZE => SeatAct::Snooze { claim, until: Some(Timestamp(r.u64()?)).filter(|until| *until != Timestamp::NEVER) },
        kind::TAKE => SeatAct::Take { conversation: ConversationId(r.u128()?), contact: ContactId(argument) },
        kind::CANCEL => SeatAct::Close { claim, exit: Closing::Cancelled(ReasonName(r.u64()?)) },
        kind::NOT_CONNECTED => SeatAct::Close { claim, exit: Closing::NotConnected(ReasonName(r.u64()?)) },
        kind::UNANSWERED => SeatAct::Close { claim, exit: Closing::Unanswered },
        kind::MERGE => SeatAct::Close { claim, exit: Closing::MergedInto(ClaimId(r.u64()?)) },
        kind::AWAY if argument > 1 => return Err(CodecError::Field { offset: 56 }),
        kind::AWAY => SeatAct::Away { is_away: argument == 1 },
        kind::TIME_OUT => SeatAct::TimeOut { claim },
        kind::HAND_OVER => {
            let queue = QueueName(r.u64()?);
            let offset = r.at;
            let why = HandOver::ALL.get(usize::from(r.u8()?)).copied().ok_or(CodecError::Field { offset })?;
            SeatAct::HandOver { claim, queue, why }
        }
        kind::HAND_OVER_AS | kind::HAND_OVER_WITH_MESSAGE => {
            let (queue, class) = (QueueName(r.u64()?), ClassName(r.u64()?));
            let offset = r.at;
            let why = HandOverReason::ALL.get(usize::from(r.u8()?)).copied().ok_or(CodecError::Field { offset })?;
            if kind == kind::HAND_OVER_AS {
                SeatAct::HandOverAs { claim, queue, class, why }
            } else {
                SeatAct::HandOverWithMessage { claim, queue, class, why, body: r.rest() }
            }
        }
        other => return Err(CodecError::Kind(other)),
    };
    Ok(SeatInput { seat: SeatId(narrow(key)?), command: CommandId(id), act })
}
