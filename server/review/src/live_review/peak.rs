//! A peak plan's offer on provider channels: it is sent as a message, and the customer's reply accepts it.
//!
//! The chat page and voice lines read the offer from the transcript themselves.

use super::closed::{Notice, send};
use super::{Ear, Has, LOOK_BACK, OLD};
use tidegate_core::Tenant;
use tidegate_model::input::InboundAct;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_model::{ConversationId, Millis, Timestamp};
use tidegate_router::events::{Event, Fact};
use tidegate_router::live::OutboxKey;

/// Tells the ids of these inputs from those of channels.
const ACCEPTED: u128 = 0x7469_6465_6761_7465_2070_6561_6b20_6f6b;

/// Sends one tenant's offers.
#[derive(Default)]
pub(super) struct Offers {
    /// Whether the active policy can make an offer, once that is known. Without any, no transcript is read.
    are_possible: Option<bool>,
}

impl Offers {
    pub(super) async fn on_event(&mut self, ear: &Ear, event: &Event) {
        match event.fact {
            Fact::PolicyActivated { .. } => self.are_possible = None,
            Fact::ContactQueued { conversation, n, .. } if self.are_possible(ear).await => {
                if let Some(Item::PeakOffer { message, .. }) =
                    ear.transcript(conversation, n, 1).await.first().map(|next| next.item)
                {
                    send(ear, conversation, event.at, if message { Notice::OffersMessage } else { Notice::OffersCallback }).await;
                }
            }
            Fact::MessageFromCustomer { conversation, n } if self.are_possible(ear).await => {
                on_message(ear, conversation, n, event.at).await;
            }
            _ => {}
        }
    }

    async fn are_possible(&mut self, ear: &Ear) -> bool {
        if self.are_possible.is_none() {
            let offers =
                |machine: &Tenant| machine.peak_plans().iter().flat_map(|plan| &plan.rules).any(|rule| !rule.action.diverts());
            self.are_possible = ear.node.query(ear.tenant, offers).await.ok();
        }
        self.are_possible == Some(true)
    }
}

async fn on_message(ear: &Ear, conversation: ConversationId, n: u32, at: Timestamp) {
    if ear.node.live().served_by(ear.tenant, conversation).await.is_some()
        || !accepts(&ear.transcript(conversation, n.saturating_sub(LOOK_BACK), n.min(LOOK_BACK)).await)
    {
        return;
    }
    let Some((view, now)) = ear.view(conversation).await else { return };
    let is_provider = ear.senders.get(OutboxKey { tenant: ear.tenant, account: view.account }).is_some();
    if is_provider && ear.has(&view) == Some(Has::Nobody) && now.since(at) < OLD {
        ear.note(&view, u128::from(at.0) << 64 ^ ACCEPTED, InboundAct::CallBack { after: Millis(0) }).await;
        send(ear, conversation, at, Notice::PlaceKept).await;
    }
}

/// Whether the last item accepts an open offer: it is "1", or a message that was asked for.
fn accepts(items: &[TranscriptItem]) -> bool {
    let Some((last, earlier)) = items.split_last() else { return false };
    let mut is_told = false;
    for item in earlier.iter().rev() {
        match item.item {
            Item::Explained { .. } => is_told = true,
            Item::PeakOffer { message, .. } => {
                return is_told && (message || matches!(String::from_utf8_lossy(&last.body).trim(), "1" | "１"));
            }
            Item::Queued { .. } | Item::Assigned { .. } | Item::CallbackAsked { .. } | Item::Ended { .. } => break,
            _ => {}
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::output::About;

    #[test]
    fn only_a_reply_to_an_open_offer_accepts_it() {
        let reply = |earlier: &[Item], text: &str| {
            let item = |item: &Item| TranscriptItem { n: 0, at: Timestamp(0), item: *item, body: text.as_bytes().into() };
            accepts(&earlier.iter().chain(&[Item::FromCustomer]).map(item).collect::<Vec<_>>())
        };
        let (offer, told) = (|message| Item::PeakOffer { callback: true, message }, Item::Explained { of: 1, about: About::Wait });
        assert!(reply(&[offer(false), told], " 1 ") && reply(&[offer(true), told], "My parcel is late"));
        assert!(!reply(&[offer(false), told], "1 parcel is late"));
        assert!(!reply(&[offer(true)], "Written before the offer was sent"));
        assert!(!reply(&[offer(true), told, Item::CallbackAsked { due: Timestamp(0) }], "1"));
    }
}
