//! Whether a customer's reply to a campaign still waits. Whatever it says, it may be an opt-out, so no message follows it meanwhile.
//!
//! Nothing is stored for this: the conversations that hold the campaigns' messages tell.

use super::follow_ups::transcript_of;
use super::tenant::{Tenant, busy};
use crate::error::Result;
use crate::rules::{DAY_MS, HISTORY_DAYS};
use tidegate_model::annotation::Annotation;
use tidegate_model::output::Item;
use tidegate_model::port::{Ingress as _, TranscriptItem};
use tidegate_model::record::Exit;
use tidegate_model::{ConversationId, CustomerId, Millis, Timestamp};

/// How long a reply holds its address if its contact has ended without an agent.
const UNREAD_MAX: Millis = Millis(HISTORY_DAYS as u64 * DAY_MS);
/// How many of a customer's newest conversations are searched for such a reply. Open ones always are.
const ENDED_THREADS_MAX: usize = 3;

/// The state of the last reply in a conversation.
#[derive(Debug, PartialEq, Eq)]
enum Reply {
    None,
    Unread(Timestamp),
    DealtWith,
}

fn last_reply(items: &[TranscriptItem]) -> Reply {
    let mut reply = Reply::None;
    let mut is_answered = false;
    for item in items.iter().skip_while(|item| item.item != Item::Annotated { kind: Annotation::Campaign }) {
        match item.item {
            own if own.is_for_customer() => is_answered = true,
            Item::FromCustomer | Item::FileFromCustomer | Item::Mail { automatic: false, .. } => {
                reply = Reply::Unread(item.at);
                is_answered = false;
            }
            Item::Ended { exit } if reply != Reply::None && (is_answered || matches!(exit, Exit::Served | Exit::Cancelled(_))) => {
                reply = Reply::DealtWith;
            }
            _ => {}
        }
    }
    reply
}

/// Whether it has an open contact, or an agent who wraps one up and may yet record an opt-out.
async fn is_in_hand(tenant: &Tenant, thread: ConversationId, items: &[TranscriptItem]) -> Result<bool> {
    let contact = items.iter().rev().find_map(|item| if let Item::Began { contact } = item.item { Some(contact) } else { None });
    let asked = tenant.node().query(tenant.id, move |machine| {
        machine.contact_status(thread).is_some()
            || contact.is_some_and(|contact| machine.conversation_in_wrap_up(contact).is_some())
    });
    asked.await.map_err(busy)
}

pub(super) async fn has_waiting_reply(tenant: &Tenant, customer: CustomerId) -> Result<bool> {
    let mut threads = tenant.node().conversations_of(tenant.id, customer).await.map_err(busy)?;
    if threads.len() > ENDED_THREADS_MAX {
        let mut older = threads.split_off(ENDED_THREADS_MAX);
        let open = tenant.node().query(tenant.id, move |machine| {
            older.retain(|thread| machine.contact_status(*thread).is_some());
            older
        });
        threads.extend(open.await.map_err(busy)?);
    }
    for thread in threads {
        let items = transcript_of(tenant, thread, Timestamp(u64::MAX), |_| true).await?;
        let waits = match last_reply(&items) {
            Reply::None => false,
            Reply::Unread(at) if tenant.node().cell().log_time().since(at) < UNREAD_MAX => true,
            Reply::Unread(_) | Reply::DealtWith => is_in_hand(tenant, thread, &items).await?,
        };
        if waits {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::SeatId;

    #[test]
    fn a_reply_is_unread_until_its_contact_is_served_answered_or_closed() {
        let note = Item::Annotated { kind: Annotation::Campaign };
        let answer = Item::FromSeat { seat: SeatId(1) };
        let [served, timed_out] = [Exit::Served, Exit::TimedOut].map(|exit| Item::Ended { exit });
        for (items, expected) in [
            (&[Item::FromCustomer, note][..], Reply::None),
            (&[note, Item::Mail { seat: SeatId::NONE, automatic: true }], Reply::None),
            (&[note, Item::FromCustomer, timed_out], Reply::Unread(Timestamp(1))),
            (&[note, Item::FromCustomer, answer, timed_out], Reply::DealtWith),
            (&[note, Item::FromCustomer, served], Reply::DealtWith),
            (&[note, Item::FromCustomer, served, Item::FileFromCustomer], Reply::Unread(Timestamp(3))),
        ] {
            let item = |(item, n): (&Item, u32)| TranscriptItem { n, at: Timestamp(n.into()), item: *item, body: [].into() };
            assert_eq!(last_reply(&items.iter().zip(0..).map(item).collect::<Vec<_>>()), expected, "{items:?}");
        }
    }
}
