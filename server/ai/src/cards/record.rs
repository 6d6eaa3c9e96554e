//! What became of cards: a bounded sample of contacts in replicated [`Slot`]s, and the [`CardCounts`] that order cards.
//!
//! A contact's number chooses its slot, and a slot takes one new contact a day. That bounds both the size and the writes.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_feature::kinds;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_model::record::Exit;
use tidegate_model::survey::Question;
use tidegate_model::{ConversationId, Timestamp};
use tidegate_outcomes::DAY;
use tidegate_router::documents::Document;
use utoipa::ToSchema;

const SLOTS: u64 = 1_024;
const CONTACTS_PER_SLOT: usize = 4;
const CARDS_PER_CONTACT: usize = 24;

/// By card.
pub(super) type Tally = BTreeMap<String, CardCounts>;

#[derive(Clone, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(super) struct Slot {
    /// Newest first.
    pub(super) contacts: Vec<Sample>,
}

/// One contact. It holds no text.
#[derive(Clone, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(super) struct Sample {
    pub(super) contact: u64,
    pub(super) first_shown_ms: u64,
    /// Its conversation and the item to read on from, until the outcome is final.
    pub(super) follow: Option<(ConversationId, u32)>,
    /// The agent who last saw its cards, for as long.
    pub(super) seat: Option<u64>,
    pub(super) cards: BTreeMap<String, Verdict>,
    pub(super) solved: Option<bool>,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Verdict {
    Shown,
    Used,
    Dismissed,
}

/// Numbers of sampled contacts.
#[derive(Clone, Copy, Default, Serialize, ToSchema)]
pub(super) struct CardCounts {
    shown: u32,
    used: u32,
    dismissed: u32,
    /// Of those in which it was used.
    solved: u32,
    /// The others have no known outcome.
    unsolved: u32,
}

impl Document for Slot {
    const KIND: u8 = kinds::CARD_SAMPLE.number;
    const COUNT_MAX: usize = SLOTS as usize;
}

impl Slot {
    pub(super) fn key(contact: u64) -> String {
        (contact % SLOTS).to_string()
    }

    pub(super) fn sample(&mut self, contact: u64) -> Option<&mut Sample> {
        self.contacts.iter_mut().find(|sample| sample.contact == contact)
    }

    /// Notes that cards were shown in a contact, if it is in the sample or there is room for it.
    pub(super) fn show(&mut self, new: &Sample, cards: &[String]) {
        let has_room = self.contacts.first().is_none_or(|last| last.first_shown_ms.abs_diff(new.first_shown_ms) >= DAY.0);
        if has_room && !cards.is_empty() && self.sample(new.contact).is_none() {
            self.contacts.insert(0, new.clone());
            self.contacts.truncate(CONTACTS_PER_SLOT);
        }
        let Some(sample) = self.sample(new.contact) else { return };
        (sample.seat, sample.follow) = (new.seat, sample.follow.or(new.follow));
        for card in cards {
            if sample.cards.len() < CARDS_PER_CONTACT {
                sample.cards.entry(card.clone()).or_insert(Verdict::Shown);
            }
        }
    }
}

impl CardCounts {
    /// Leaves out the open contact, so that showing a card does not change its place there.
    pub(super) fn without(self, is_shown_now: bool) -> Self {
        Self { shown: self.shown.saturating_sub(u32::from(is_shown_now)), ..self }
    }

    /// The estimated chance that it is used and the matter is then solved. A new card starts at a quarter, so it gets tried.
    pub(super) fn score(self) -> f64 {
        let share = |part: u32, whole: u32| f64::from(part + 2) / f64::from(whole + 4);
        share(self.used, self.shown + self.dismissed) * share(self.solved, self.solved + self.unsolved)
    }
}

pub(super) fn tally(slots: &[Slot]) -> Tally {
    let mut tally = Tally::new();
    for sample in slots.iter().flat_map(|slot| &slot.contacts) {
        for (card, verdict) in &sample.cards {
            let (counts, is_used) = (tally.entry(card.clone()).or_default(), *verdict == Verdict::Used);
            counts.shown += 1;
            counts.used += u32::from(is_used);
            counts.dismissed += u32::from(*verdict == Verdict::Dismissed);
            counts.solved += u32::from(is_used && sample.solved == Some(true));
            counts.unsolved += u32::from(is_used && sample.solved == Some(false));
        }
    }
    tally
}

/// Whether a contact solved the matter, and whether that is final. `items` start while it is open.
pub(super) fn outcome(items: &[TranscriptItem], of: u64, now: Timestamp) -> (Option<bool>, bool) {
    let Some(at) = items.iter().position(|item| matches!(item.item, Item::Ended { .. })) else { return (None, false) };
    let (end, later) = (&items[at], &items[at..]);
    let answer = later.iter().rev().find_map(|item| match item.item {
        Item::Answered { contact, word } if contact.0 == of && word.question() == Question::Solved => Some(word.value() == 1),
        _ => None,
    });
    let mut next_contacts = later.iter().skip_while(|item| !matches!(item.item, Item::Began { .. }));
    let has_returned =
        next_contacts.any(|item| matches!(item.item, Item::FromCustomer | Item::Queued { .. }) && item.at.since(end.at) <= DAY);
    let is_final = now.since(end.at) > DAY;
    let is_quiet = is_final && matches!(end.item, Item::Ended { exit: Exit::Served });
    (answer.or(has_returned.then_some(false)).or(is_quiet.then_some(true)), is_final)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::ContactId;
    use tidegate_model::survey::Word;

    #[test]
    fn a_slot_takes_one_contact_a_day_and_forgets_the_oldest() {
        let (mut slot, cards) = (Slot::default(), (0..99).map(|card| card.to_string()).collect::<Vec<_>>());
        for contact in 0..12 {
            slot.show(&Sample { contact, first_shown_ms: contact * DAY.0 / 2, ..Sample::default() }, &cards);
        }
        assert_eq!(slot.contacts.iter().map(|sample| sample.contact).collect::<Vec<_>>(), [10, 8, 6, 4]);
        assert_eq!(tally(&[slot]).len(), CARDS_PER_CONTACT);
        assert_eq!(Slot::key(SLOTS + 5), Slot::key(5));
    }

    #[test]
    fn the_survey_decides_and_then_whether_the_customer_returns() {
        let served = || Item::Ended { exit: Exit::Served };
        let began = || Item::Began { contact: ContactId(2) };
        let says = |contact, value| Item::Answered {
            contact: ContactId(contact),
            word: Word::new(Question::Solved, value).expect("valid"),
        };
        for (items, days, expected) in [
            (vec![Item::FromCustomer], 2, (None, false)),
            (vec![served()], 0, (None, false)),
            (vec![served()], 2, (Some(true), true)),
            (vec![Item::Ended { exit: Exit::CustomerLeft }], 2, (None, true)),
            (vec![served(), says(1, 0)], 2, (Some(false), true)),
            (vec![served(), began(), Item::FromCustomer, says(2, 1)], 0, (Some(false), false)),
            (vec![served(), says(1, 1), began(), Item::FromCustomer], 0, (Some(true), false)),
        ] {
            let items: Vec<_> =
                items.into_iter().map(|item| TranscriptItem { n: 1, at: Timestamp(0), item, body: Vec::new().into() }).collect();
            assert_eq!(outcome(&items, 1, Timestamp(days * DAY.0)), expected, "{items:?}");
        }
    }

    #[test]
    fn a_popular_card_that_solves_nothing_falls_behind_a_new_one() {
        let popular = CardCounts { shown: 20, used: 20, ..CardCounts::default() };
        let order = [CardCounts { unsolved: 20, ..popular }, CardCounts::default(), popular, CardCounts { solved: 20, ..popular }];
        assert!(order.windows(2).all(|pair| pair[0].score() < pair[1].score()));
    }
}
