//! Who had an identity, and when. A number or an address may pass from one customer to another, and each keeps their own conversations.

use super::index::Handle;
use super::{Customer, Details, Directory, Record};
use crate::error::Error;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use tidegate_identity::Identity;
use tidegate_model::output::Item;
use tidegate_model::{ConversationId, CustomerId};
use tidegate_store::keys::customer_of;

/// The latest identities that a record remembers having had.
const FORMER_MAX: usize = 32;

/// In milliseconds since the Unix epoch.
pub(super) type Period = RangeInclusive<u64>;

/// When a record had an identity. Its serialised form is stored.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Held {
    pub(super) identity: Identity,
    since_ms: u64,
    /// None while it has it.
    pub(super) until_ms: Option<u64>,
    /// Until when somebody else had it before. It outlasts their record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    taken_over_ms: Option<u64>,
}

impl Held {
    fn since(identity: &Identity, since_ms: u64) -> Self {
        Self { identity: identity.clone(), since_ms, until_ms: None, taken_over_ms: None }
    }
}

/// When a handle was one customer's, if that is not always.
pub(super) struct Tenure {
    pub(super) periods: Vec<Period>,
    pub(super) has_other_holder: bool,
    /// What was written before this time may be theirs too.
    doubtful_before_ms: u64,
}

/// How much of a conversation is a customer's.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Share {
    Whole,
    /// A part, or it is not known.
    Uncertain,
    Nothing,
}

impl Details {
    /// Those of a new record. Earlier contacts under its identities are the customer's, so they have always had them.
    pub(super) fn found(self) -> Self {
        let held = self.identities.iter().map(|identity| Held::since(identity, 0)).collect();
        Self { held, ..self }
    }

    /// Notes the time of each identity that an edit has added or taken away. Those without one are as old as the record.
    pub(super) fn follow(&mut self, before: &[Identity], saved_ms: u64, now_ms: u64, corrects: bool) {
        for identity in before.iter().filter(|identity| !self.identities.contains(identity)) {
            let was_held = |held: &mut Held| held.identity == *identity && held.until_ms.is_none();
            let held = self.held.extract_if(.., was_held).last().unwrap_or_else(|| Held::since(identity, saved_ms));
            self.held.extend((!corrects).then_some(Held { until_ms: Some(now_ms), ..held }));
        }
        let added = self.identities.iter().filter(|identity| !before.contains(identity));
        self.held.extend(added.map(|identity| Held::since(identity, now_ms)));
        let mut surplus = self.former().count().saturating_sub(FORMER_MAX);
        self.held.retain(|held| {
            let goes = surplus > 0 && held.until_ms.is_some();
            surplus -= usize::from(goes);
            !goes
        });
    }

    /// The identities that it had and has no more, each with that time in milliseconds.
    pub fn former(&self) -> impl Iterator<Item = (&Identity, RangeInclusive<u64>)> {
        let former = self.held.iter().filter(|held| !self.identities.contains(&held.identity));
        former.filter_map(|held| Some((&held.identity, held.since_ms..=held.until_ms?)))
    }
}

impl Directory<'_> {
    /// The periods in which a customer had a handle, and that have ended.
    pub(super) fn ended_periods(&self, customer: &Customer, handle: Handle) -> Vec<Period> {
        let held = customer.records.iter().flat_map(|record| &record.details.held);
        held.filter(|held| self.handle(&held.identity) == handle).filter_map(|held| Some(held.since_ms..=held.until_ms?)).collect()
    }

    async fn former_holders(&self, handle: Handle) -> Result<Vec<Customer>, Error> {
        let mut holders = Vec::new();
        for id in self.index.former_holders(&self.index.hash(handle))? {
            if let Some(record) = self.index.record(id)? {
                holders.push(self.open(record, None).await?);
            }
        }
        Ok(holders)
    }

    /// Notes until when others had the identities that a record has.
    pub(super) async fn note_predecessors(&self, id: u64, details: &mut Details) -> Result<(), Error> {
        for held in details.held.iter_mut().filter(|held| held.until_ms.is_none()) {
            let handle = self.handle(&held.identity);
            for other in self.former_holders(handle).await?.iter().filter(|other| !other.record_ids().contains(&id)) {
                let ends = self.ended_periods(other, handle).into_iter().map(|period| *period.end());
                held.taken_over_ms = ends.chain(held.taken_over_ms).max();
            }
        }
        Ok(())
    }

    /// Whether somebody else has had one of a customer's identities.
    pub fn has_predecessor(&self, customer: &Customer) -> Result<bool, Error> {
        let own = customer.record_ids();
        self.handles(customer).into_iter().try_fold(false, |found, handle| {
            Ok(found || self.index.former_holders(&self.index.hash(handle))?.iter().any(|id| !own.contains(id)))
        })
    }

    /// None if the customer has the handle, and nobody else has had it.
    pub(super) async fn tenure(&self, customer: &Customer, handle: Handle) -> Result<Option<Tenure>, Error> {
        let mut others = self.former_holders(handle).await?;
        others.retain(|other| other.records[0].stored.id != customer.records[0].stored.id);
        let mut ends: Vec<u64> =
            others.iter().flat_map(|other| self.ended_periods(other, handle)).map(|period| *period.end()).collect();
        // A former holder may have been merged in since, and is then nobody else.
        let own = self.ended_periods(customer, handle);
        let held = customer.records.iter().flat_map(|record| &record.details.held);
        let noted = held.filter(|held| self.handle(&held.identity) == handle).filter_map(|held| held.taken_over_ms);
        ends.extend(noted.filter(|end| own.iter().all(|period| period.end() != end)));
        let is_present = self.handles(customer).contains(&handle);
        if is_present && ends.is_empty() {
            return Ok(None);
        }
        let after_others = |period: Period| {
            let start = ends.iter().filter(|end| *end < period.end()).map(|end| end + 1).fold(*period.start(), u64::max);
            start..=*period.end()
        };
        let own = own.into_iter().chain(is_present.then_some(0..=u64::MAX));
        let periods: Vec<Period> = own.map(after_others).collect();
        // Whoever is named only by the identity may be its former holder, and a record may have been told of it late.
        let is_doubtful = !customer.is_saved() || ends.is_empty();
        let first_ms = periods.iter().map(|period| *period.start()).min().unwrap_or(0);
        Ok(Some(Tenure { periods, has_other_holder: !ends.is_empty(), doubtful_before_ms: if is_doubtful { first_ms } else { 0 } }))
    }

    /// It goes by when the customer wrote or called, because an answer or the end may come after a number has changed hands.
    pub(super) async fn share_of(&self, conversation: ConversationId, tenure: &Tenure) -> Result<Share, Error> {
        let mut times = Vec::new();
        let note = |item: &tidegate_model::port::TranscriptItem| {
            let is_theirs =
                matches!(item.item, Item::Began { .. } | Item::FromCustomer | Item::FileFromCustomer | Item::Mail { .. });
            times.extend((is_theirs || item.n == 1).then_some(item.at.0));
        };
        self.each_item(conversation, note).await?;
        let own = times.iter().filter(|at_ms| tenure.periods.iter().any(|period| period.contains(at_ms))).count();
        Ok(match own {
            _ if times.is_empty() => Share::Uncertain,
            _ if own == times.len() => Share::Whole,
            0 if times.iter().all(|at_ms| *at_ms >= tenure.doubtful_before_ms) => Share::Nothing,
            _ => Share::Uncertain,
        })
    }

    /// Whether an erased conversation may lead to this customer only because they have taken its number or address since. An erased
    /// holder leaves no record, so only records that were already as they are now vouch for it, as after an erasure that was cut short.
    pub(super) async fn may_have_come_after(&self, customer: &Customer, conversation: ConversationId) -> Result<bool, Error> {
        if self.handles(customer).contains(&Handle::Conversation(conversation)) {
            return Ok(false);
        }
        let mut last_erased_ms = None;
        self.each_item(conversation, |item| last_erased_ms = last_erased_ms.max(item.is_erased().then_some(item.at.0))).await?;
        let Some(last_ms) = last_erased_ms else { return Ok(false) };
        if !customer.is_saved() {
            return Ok(self.newest_conversation(customer).await?.is_some());
        }
        let is_later = |record: &Record| {
            record.saved_at_ms() > Some(last_ms) || record.details.held.iter().any(|held| held.since_ms > last_ms)
        };
        Ok(customer.records.iter().any(is_later))
    }

    /// When a customer id left its holders, in milliseconds.
    pub async fn holder_changes(&self, id: CustomerId) -> Result<Vec<u64>, Error> {
        let handle = Handle::Customer(id);
        let mut ends = Vec::new();
        for holder in self.former_holders(handle).await? {
            ends.extend(self.ended_periods(&holder, handle).iter().map(|period| *period.end()));
        }
        if let Some(record) = self.index.record_of(handle)? {
            let holder = self.open(record, None).await?;
            let held = holder.records.iter().flat_map(|record| &record.details.held);
            ends.extend(held.filter(|held| self.handle(&held.identity) == handle).filter_map(|held| held.taken_over_ms));
        }
        Ok(ends)
    }

    /// Whether the links of these conversations reach across a time at which one of the linked addresses changed hands. The proof of
    /// an address is the same for all its holders.
    pub(super) async fn links_join_holders(&self, conversations: Vec<ConversationId>) -> Result<bool, Error> {
        let linked = self.linked_to(conversations).await?;
        if linked.is_empty() {
            return Ok(false);
        }
        let all: BTreeSet<_> = self.linked_to(linked.clone()).await?.into_iter().chain(linked).collect();
        let threads = all.clone();
        let ids = self.with_keys(move |keys, tenant| {
            threads.into_iter().map(|thread| customer_of(keys, tenant, thread)).collect::<Result<BTreeSet<_>, _>>()
        });
        let mut ends = BTreeSet::new();
        for id in ids.await?.into_iter().flatten().filter(|id| !id.is_none()) {
            ends.extend(self.holder_changes(id).await?);
        }
        for end in ends {
            let before = Tenure { periods: std::iter::once(0..=end).collect(), has_other_holder: true, doubtful_before_ms: 0 };
            let mut shares = Vec::new();
            for conversation in &all {
                shares.push(self.share_of(*conversation, &before).await?);
            }
            if ![Share::Whole, Share::Nothing].iter().any(|side| shares.iter().all(|share| share == side)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The customer who had this customer id for all of a conversation, and has it no more.
    pub(super) async fn former_holder_in(&self, conversation: ConversationId, id: CustomerId) -> Result<Option<Customer>, Error> {
        let handle = Handle::Customer(id);
        for holder in self.former_holders(handle).await? {
            if let Some(tenure) = self.tenure(&holder, handle).await?
                && self.share_of(conversation, &tenure).await? == Share::Whole
            {
                return Ok(Some(holder));
            }
        }
        Ok(None)
    }
}
