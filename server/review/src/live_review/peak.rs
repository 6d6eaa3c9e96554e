//! A peak plan's offer on provider channels: it is sent as a message, and the customer's reply accepts it.
//!
//! The chat page and voice lines read the offer from the transcript themselves.

use super::closed::{Notice, send};
use super::replies::Services;
use tidegate_ai::explain::{Has, LOOK_BACK};
use tidegate_model::Millis;
use tidegate_model::input::InboundAct;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_router::behaviour::{Step, StepError};

/// Tells the ids of these inputs from those of channels.
const ACCEPTED: u128 = 0x7469_6465_6761_7465_2070_6561_6b20_6f6b;

/// The tenant has made an offer, of leaving a message or else of a callback.
pub(super) async fn on_offer(services: &Services, step: &mut Step, is_message: bool) -> Result<(), StepError> {
    send(services, step, if is_message { Notice::OffersMessage } else { Notice::OffersCallback }).await
}

/// A customer without an agent has written.
pub(super) async fn on_message(services: &Services, step: &mut Step) -> Result<(), StepError> {
    let tenant = step.tenant();
    let n = step.cursor();
    if !services.policy(tenant).await?.has_peak_offers
        || !accepts(&services.transcript(tenant, step.conversation(), n.saturating_sub(LOOK_BACK), n.min(LOOK_BACK)).await?)
    {
        return Ok(());
    }
    let Some(view) = services.view(step).await? else { return Ok(()) };
    if services.is_provider(tenant, view.account) && services.has(tenant, &view) == Some(Has::Nobody) {
        super::submit(step, u128::from(step.at().0) << 64 ^ ACCEPTED, InboundAct::CallBack { after: Millis(0) })?;
        send(services, step, Notice::PlaceKept).await?;
    }
    Ok(())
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
    use tidegate_model::Timestamp;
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
