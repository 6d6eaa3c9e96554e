//! Which conversations are a customer's: those under their identities, their providers' threads, and those of former identities.
//!
//! A provider names a thread after the sender's address, so the threads of a number or an e-mail address can be derived. That also
//! finds those that were stored before their channel gave a customer id.

use super::identity::{Handle, Identity};
use super::{Customer, Details, Directory};
use crate::error::Error;
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;
use tidegate_model::annotation::Annotation;
use tidegate_model::output::Item;
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::{ConversationId, CustomerId};
use tidegate_store::internal::customer_of;

/// The newest conversations of each identity whose verified links are followed, or whose times are read.
const FOLLOWED_MAX: usize = 32;
/// The latest identities that a record remembers having had.
const FORMER_MAX: usize = 32;
const PAGE_ITEMS: usize = 256;

/// When a record had an identity. Its serialised form is stored.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Held {
    identity: Identity,
    since_ms: u64,
    /// None while it has it.
    until_ms: Option<u64>,
}

/// What an erasure reaches.
#[derive(Default)]
pub(super) struct Reach {
    /// They are the customer's alone.
    pub(super) handles: Vec<Handle>,
    /// These may be somebody else's, wholly or in part.
    pub(super) uncertain: Vec<ConversationId>,
}

impl Details {
    /// Those of a new record. Earlier contacts under its identities are the customer's, so they have always had them.
    pub(super) fn found(self) -> Self {
        let held =
            self.identities.iter().map(|identity| Held { identity: identity.clone(), since_ms: 0, until_ms: None }).collect();
        Self { held, ..self }
    }

    /// Notes the time of each identity that an edit has added or taken away. Those without one are as old as the record.
    pub(super) fn follow(&mut self, before: &[Identity], saved_ms: u64, now_ms: u64, corrects: bool) {
        for identity in before.iter().filter(|identity| !self.identities.contains(identity)) {
            let was_held = |held: &mut Held| held.identity == *identity && held.until_ms.is_none();
            let since_ms = self.held.extract_if(.., was_held).last().map_or(saved_ms, |held| held.since_ms);
            self.held.extend((!corrects).then(|| Held { identity: identity.clone(), since_ms, until_ms: Some(now_ms) }));
        }
        let added = self.identities.iter().filter(|identity| !before.contains(identity));
        self.held.extend(added.map(|identity| Held { identity: identity.clone(), since_ms: now_ms, until_ms: None }));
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

/// The channel that has vouched for a conversation's customer.
fn verifier(item: &TranscriptItem) -> Option<String> {
    let body = (item.item == Item::Annotated { kind: Annotation::Verified }).then_some(&item.body)?;
    Some(serde_json::from_slice::<serde_json::Value>(body).ok()?["channel"].as_str()?.to_owned())
}

impl Directory<'_> {
    /// Reads a conversation to its end.
    async fn each_item(&self, conversation: ConversationId, mut see: impl FnMut(&TranscriptItem)) -> Result<(), Error> {
        let mut after = 0;
        loop {
            let page = match self.node().any_transcript(self.tenant, conversation, after, PAGE_ITEMS).await {
                Err(PortError::Unknown) => return Ok(()),
                page => page?,
            };
            page.iter().for_each(&mut see);
            let Some(last) = page.last().filter(|last| last.n > after) else { return Ok(()) };
            after = last.n;
        }
    }

    /// The customer id for a platform's own id. A number or an address gets the one that it has on other channels, unless the
    /// customer is already known by this very spelling.
    pub async fn customer_id_of(&self, own_id: &str) -> Result<CustomerId, Error> {
        let literal = (self.derive.customer)(self.tenant, own_id);
        let parsed = Identity::parse(own_id).map(|identity| (self.derive.customer)(self.tenant, &identity.subject()));
        let Some(parsed) = parsed.filter(|parsed| *parsed != literal) else { return Ok(literal) };
        let handle = Handle::Customer(literal);
        let is_known = self.index.record_of(handle)?.is_some()
            || self.index.has_block(&self.index.hash(handle))?
            || !self.conversations(handle).await?.is_empty();
        Ok(if is_known { literal } else { parsed })
    }

    /// An identity's own handle, and its threads that have another or none.
    pub(super) async fn reach_of(&self, identity: &Identity) -> Result<Reach, Error> {
        let own = self.handle(identity);
        let mut reach = Reach { handles: vec![own], uncertain: Vec::new() };
        // A platform's own id may be a number or an address, and then names the same person.
        let other = match identity {
            Identity::Phone(number) => Some(Identity::External(number.clone())),
            Identity::External(id) => Identity::parse(id),
            _ => None,
        };
        if let Some(other) = other.map(|other| self.handle(&other)).filter(|other| *other != own)
            && self.index.record_of(other)?.is_none()
            && !self.conversations(other).await?.is_empty()
        {
            reach.handles.push(other);
        }
        // Each spelling, and whether it could also be a chat's number at another provider.
        let spellings = match identity {
            Identity::Phone(number) => {
                vec![
                    (number.clone(), false),
                    (format!("whatsapp:{number}"), false),
                    (number.trim_start_matches('+').to_owned(), true),
                ]
            }
            Identity::Email(address) => vec![(address.clone(), false)],
            Identity::External(id) => Vec::from_iter(id.strip_prefix("wechat:").map(|open_id| (open_id.to_owned(), false))),
            Identity::Derived(_) | Identity::Conversation(_) => Vec::new(),
        };
        if spellings.is_empty() {
            return Ok(reach);
        }
        let accounts = self.node().query(self.tenant, |machine| machine.accounts()).await?;
        let derive = self.derive.threads;
        let found = self.with_keys(move |keys, tenant| {
            let mut found = Vec::new();
            for (account, (spelling, is_ambiguous)) in
                accounts.iter().flat_map(|one| spellings.iter().map(|spelling| (one.account, spelling)))
            {
                for thread in derive(account, spelling) {
                    // One with a customer id is found by that.
                    found.extend((customer_of(keys, tenant, thread)? == Some(CustomerId::NONE)).then_some((thread, *is_ambiguous)));
                }
            }
            Ok(found)
        });
        for (thread, is_ambiguous) in found.await? {
            let mut channel = None;
            if is_ambiguous {
                self.each_item(thread, |item| channel = verifier(item).or(channel.take())).await?;
            }
            match channel.as_deref() {
                None if is_ambiguous => reach.uncertain.push(thread),
                None | Some("whatsapp") => reach.handles.push(Handle::Conversation(thread)),
                Some(_) => {}
            }
        }
        Ok(reach)
    }

    /// What a customer's present identities reach.
    async fn present_reach(&self, customer: &Customer) -> Result<Reach, Error> {
        let mut reach = Reach { handles: self.handles(customer), uncertain: Vec::new() };
        for identity in customer.records.iter().flat_map(|record| &record.details.identities) {
            let more = self.reach_of(identity).await?;
            reach.handles.extend(more.handles.into_iter().skip(1));
            reach.uncertain.extend(more.uncertain);
        }
        Ok(reach)
    }

    /// Each handle of a former identity with its conversations, and for each whether it lies wholly in the record's time. Only the
    /// newest are read.
    async fn former(&self, customer: &Customer) -> Result<Vec<(Handle, Vec<(ConversationId, bool)>)>, Error> {
        let present = self.handles(customer);
        let mut former = Vec::new();
        for (identity, time) in customer.records.iter().flat_map(|record| record.details.former()).collect::<Vec<_>>() {
            if present.contains(&self.handle(identity)) {
                continue;
            }
            for handle in self.reach_of(identity).await?.handles {
                let mut conversations = Vec::new();
                for (at, conversation) in self.conversations(handle).await?.into_iter().enumerate() {
                    let mut is_within = at < 8 * FOLLOWED_MAX;
                    if is_within {
                        self.each_item(conversation, |item| is_within &= time.contains(&item.at.0)).await?;
                    }
                    conversations.push((conversation, is_within));
                }
                former.push((handle, conversations));
            }
        }
        Ok(former)
    }

    /// What an erasure reaches. It takes all of a handle's conversations, so a former one counts only if all are the customer's.
    pub(super) async fn reach(&self, customer: &Customer) -> Result<Reach, Error> {
        let mut reach = self.present_reach(customer).await?;
        for (handle, conversations) in self.former(customer).await? {
            if conversations.iter().all(|(_, is_within)| *is_within) && self.index.record_of(handle)?.is_none() {
                reach.handles.push(handle);
            } else {
                reach.uncertain.extend(conversations.into_iter().map(|(conversation, _)| conversation));
            }
        }
        Ok(reach)
    }

    /// The customer ids and conversations whose contacts are a customer's, with those that a verified identity links to them.
    pub async fn sources(&self, customer: &Customer) -> Result<(Vec<CustomerId>, Vec<ConversationId>), Error> {
        let mut customers = Vec::new();
        let mut own = Vec::new();
        for handle in self.present_reach(customer).await?.handles {
            match handle {
                Handle::Customer(id) => customers.push(id),
                Handle::Conversation(id) => own.push(id),
            }
            own.extend(self.conversations(handle).await?.into_iter().take(FOLLOWED_MAX));
        }
        let former = self.former(customer).await?.into_iter().flat_map(|(_, conversations)| conversations);
        own.extend(former.filter(|(_, is_within)| *is_within).map(|(conversation, _)| conversation));
        let with_links = self.node().query(self.tenant, move |machine| {
            let linked: Vec<_> = own.iter().flat_map(|id| machine.linked(*id)).map(|other| other.conversation).collect();
            [own, linked].concat()
        });
        let mut conversations = with_links.await?;
        conversations.sort_unstable();
        conversations.dedup();
        Ok((customers, conversations))
    }

    /// The same for one identity alone, without links.
    pub async fn sources_of(&self, identity: &Identity) -> Result<(Vec<CustomerId>, Vec<ConversationId>), Error> {
        let mut sources = (Vec::new(), Vec::new());
        for handle in self.reach_of(identity).await?.handles {
            match handle {
                Handle::Customer(id) => sources.0.push(id),
                Handle::Conversation(id) => sources.1.push(id),
            }
        }
        Ok(sources)
    }

    /// A customer's ids on all channels. `with_linked` adds those of the conversations that a verified identity links to theirs.
    pub async fn customer_ids(&self, customer: &Customer, with_linked: bool) -> Result<Vec<CustomerId>, Error> {
        let of_customer = |handle| if let Handle::Customer(id) = handle { Some(id) } else { None };
        let mut ids: Vec<_> = self.reach(customer).await?.handles.into_iter().filter_map(of_customer).collect();
        let conversations = if with_linked { self.sources(customer).await?.1 } else { Vec::new() };
        let linked = self.with_keys(move |keys, tenant| {
            conversations.into_iter().map(|id| customer_of(keys, tenant, id)).collect::<Result<Vec<_>, _>>()
        });
        ids.extend(linked.await?.into_iter().flatten().filter(|id| !id.is_none()));
        Ok(ids)
    }
}
