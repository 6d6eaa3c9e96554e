//! Which conversations are a customer's: those under their identities, their providers' threads, and those of former identities.
//!
//! A provider names a thread after the sender's address, so the threads of a number or an e-mail address can be derived. That also
//! finds those that were stored before their channel gave a customer id.

use super::index::Handle;
use super::tenure::{Period, Share, Tenure};
use super::{Customer, Directory};
use crate::error::Error;
use tidegate_identity::{Identity, channel_thread, customer_id, proof_id, provider_thread};
use tidegate_model::annotation::Annotation;
use tidegate_model::identity::Evidence;
use tidegate_model::output::Item;
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::{ConversationId, CustomerId};
use tidegate_store::keys::{Keys, customer_of};

/// The newest conversations of each identity whose verified links are followed.
const FOLLOWED_MAX: usize = 32;
/// The newest conversations of an identity that has changed hands whose times are read.
const DIVIDED_MAX: usize = 256;
const PAGE_ITEMS: usize = 256;

/// What an erasure reaches.
#[derive(Clone, Default)]
pub(super) struct Reach {
    /// They are the customer's alone.
    pub(super) handles: Vec<Handle>,
    /// These may be somebody else's, wholly or in part.
    pub(super) uncertain: Vec<ConversationId>,
    /// The handles that were theirs for a time.
    pub(super) divided: Vec<Handle>,
    /// Those of them by which senders of e-mail count as this customer, and campaigns' rows unless they are `shared`.
    addresses: Vec<Handle>,
    /// The numbers and addresses that are theirs only in a period.
    pub(super) shared: Vec<(CustomerId, Period)>,
    /// The conversations of those handles that are wholly somebody else's.
    pub(super) foreign: Vec<ConversationId>,
    /// Of those handles' conversations, the ones that are wholly theirs, and when the uncertain ones were.
    pub(super) conversations: Vec<ConversationId>,
    periods: Vec<(ConversationId, Vec<Period>)>,
    /// Where they have verified one of their numbers or addresses.
    pub(super) verified: Vec<ConversationId>,
}

impl Reach {
    /// Adds the handles that it does not account for.
    pub(super) fn complete(&mut self, handles: Vec<Handle>) {
        for handle in handles {
            if !self.handles.contains(&handle) && !self.divided.contains(&handle) {
                self.handles.push(handle);
            }
        }
    }
}

/// Where a customer's contacts are.
#[derive(Default)]
pub struct Sources {
    customers: Vec<CustomerId>,
    conversations: Vec<ConversationId>,
    periods: Vec<(ConversationId, Vec<Period>)>,
    has_doubtful_links: bool,
}

impl Sources {
    /// Whether links were left out, because they may lead to another holder of an address.
    pub fn has_doubtful_links(&self) -> bool {
        self.has_doubtful_links
    }

    /// The customer ids and the conversations to search.
    pub fn ids(&self) -> (Vec<CustomerId>, Vec<ConversationId>) {
        (self.customers.clone(), self.conversations.clone())
    }

    /// Whether a contact or an item that such a search has found is the customer's. An open contact has no end.
    pub fn includes(&self, conversation: ConversationId, began_ms: u64, ended_ms: Option<u64>) -> bool {
        let overlaps = |period: &Period| began_ms <= *period.end() && ended_ms.is_none_or(|ended_ms| ended_ms >= *period.start());
        let mut shared = self.periods.iter().filter(|(own, _)| *own == conversation).peekable();
        shared.peek().is_none() || shared.any(|(_, periods)| periods.iter().any(overlaps))
    }
}

/// The channel that has vouched for a conversation's customer.
fn verifier(item: &TranscriptItem) -> Option<String> {
    let body = (item.item == Item::Annotated { kind: Annotation::Verified }).then_some(&item.body)?;
    Some(serde_json::from_slice::<serde_json::Value>(body).ok()?["channel"].as_str()?.to_owned())
}

impl Directory<'_> {
    /// Reads a conversation to its end.
    pub(super) async fn each_item(&self, conversation: ConversationId, mut see: impl FnMut(&TranscriptItem)) -> Result<(), Error> {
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
        let literal = customer_id(self.tenant, own_id);
        let parsed = Identity::parse(own_id).map(|identity| identity.customer_id(self.tenant));
        let Some(parsed) = parsed.filter(|parsed| *parsed != literal) else { return Ok(literal) };
        let handle = Handle::Customer(literal);
        let is_known = self.index.record_of(handle)?.is_some()
            || self.index.has_block(&self.index.hash(handle))?
            || !self.conversations(handle).await?.is_empty();
        Ok(if is_known { literal } else { parsed })
    }

    /// The other customer ids that have a conversation, and were derived from the same number or address.
    async fn ids_of_other_spellings(&self, identity: &Identity) -> Result<Vec<CustomerId>, Error> {
        let parsed = if let Identity::External(id) = identity { Identity::parse(id) } else { Some(identity.clone()) };
        let Some(parsed @ (Identity::Phone(_) | Identity::Email(_))) = parsed else { return Ok(Vec::new()) };
        let own = identity.customer_id(self.tenant);
        let look_up = move |keys: &Keys, tenant| {
            let mut texts = parsed.spellings();
            texts.extend(Some(parsed.subject()).filter(|subject| !texts.contains(subject)));
            let mut found = Vec::new();
            for id in texts.iter().map(|text| customer_id(tenant, text)).filter(|id| *id != own) {
                let threads = keys.newest_threads_of(tenant, id).map_err(|_| Error::Internal("the keys cannot be read"))?;
                found.extend((!threads.is_empty()).then_some(id));
            }
            Ok(found)
        };
        self.with_keys(move |keys, tenant| Ok(look_up(keys, tenant))).await?
    }

    /// An identity's own handle, and its threads that have another or none.
    pub(super) async fn reach_of(&self, identity: &Identity) -> Result<Reach, Error> {
        let own = self.handle(identity);
        let mut reach = Reach { handles: vec![own], ..Reach::default() };
        // A platform's own id may be a number or an address, and then names the same person.
        for other in self.ids_of_other_spellings(identity).await?.into_iter().map(Handle::Customer) {
            reach.handles.extend(self.index.record_of(other)?.is_none().then_some(other));
        }
        // Each spelling, and the channel that must have vouched for it if it could be somebody else's id at another.
        let spellings = match (identity, identity.at_channel()) {
            (Identity::Phone(number), _) => {
                let digits = number.trim_start_matches('+').to_owned();
                vec![(number.clone(), None), (format!("whatsapp:{number}"), None), (digits, Some("whatsapp".to_owned()))]
            }
            (Identity::Email(address), _) => vec![(address.clone(), None)],
            (_, Some(("union_id", union_id))) => {
                let proof = proof_id(self.tenant, Evidence::UnionId, union_id);
                reach.handles.extend(self.holders_of(proof).await?.into_iter().map(Handle::Conversation));
                Vec::new()
            }
            (_, Some(("wechat", open_id))) => vec![(open_id.to_owned(), None)],
            (_, Some((channel, id))) => vec![(id.to_owned(), Some(channel.to_owned()))],
            _ => Vec::new(),
        };
        if spellings.is_empty() {
            return Ok(reach);
        }
        let accounts = self.node().query(self.tenant, |machine| machine.accounts()).await?;
        let is_number = matches!(identity, Identity::Phone(_));
        let found = self.with_keys(move |keys, tenant| {
            let mut found = Vec::new();
            for (account, (spelling, channel)) in
                accounts.iter().flat_map(|one| spellings.iter().map(|spelling| (one.account, spelling)))
            {
                for thread in [provider_thread(account, spelling), channel_thread(account, spelling)] {
                    // A number's thread that has a customer id is found by that.
                    let is_found = customer_of(keys, tenant, thread)?.is_some_and(|id| id.is_none() || !is_number);
                    found.extend(is_found.then(|| (thread, channel.clone())));
                }
            }
            Ok(found)
        });
        for (thread, wanted) in found.await? {
            let mut channel = None;
            if wanted.is_some() {
                self.each_item(thread, |item| channel = verifier(item).or(channel.take())).await?;
            }
            match channel {
                _ if channel == wanted => reach.handles.push(Handle::Conversation(thread)),
                None => reach.uncertain.push(thread),
                Some(_) => {}
            }
        }
        Ok(reach)
    }

    /// What is a customer's under all the identities that they have or had.
    pub(super) async fn reach(&self, customer: &Customer) -> Result<Reach, Error> {
        let mut reach = Reach::default();
        let present = customer.records.iter().flat_map(|record| &record.details.identities);
        let former = customer.records.iter().flat_map(|record| record.details.former()).map(|(identity, _)| identity);
        for identity in present.chain(former).collect::<Vec<_>>() {
            let own = self.handle(identity);
            if reach.divided.contains(&own) {
                continue;
            }
            let found = self.reach_of(identity).await?;
            reach.uncertain.extend(found.uncertain);
            let tenure = self.tenure(customer, own).await?;
            match &tenure {
                Some(tenure) => self.divide(customer, &found.handles, tenure, &mut reach).await?,
                None => reach.handles.extend(found.handles),
            }
            for period in self.ended_periods(customer, own) {
                reach.verified.extend(self.verified_in(identity, Some(*period.end())).await?);
            }
            for conversation in self.verified_in(identity, None).await? {
                let share = if let Some(tenure) = &tenure { self.share_of(conversation, tenure).await? } else { Share::Whole };
                match share {
                    Share::Whole => reach.verified.push(conversation),
                    Share::Uncertain => reach.uncertain.push(conversation),
                    Share::Nothing => reach.foreign.push(conversation),
                }
            }
        }
        reach.complete(self.handles(customer));
        Ok(reach)
    }

    /// Adds the customer's share of an identity's handles, of which its own is the first. Only the newest conversations are read.
    async fn divide(&self, customer: &Customer, handles: &[Handle], tenure: &Tenure, reach: &mut Reach) -> Result<(), Error> {
        let mut is_all_theirs = self.index.record_of(handles[0])?.is_none();
        for handle in handles {
            for (at, conversation) in self.conversations(*handle).await?.into_iter().enumerate() {
                let share = if at < DIVIDED_MAX { self.share_of(conversation, tenure).await? } else { Share::Uncertain };
                is_all_theirs &= share == Share::Whole;
                match share {
                    Share::Whole => reach.conversations.push(conversation),
                    Share::Uncertain => {
                        reach.uncertain.push(conversation);
                        reach.periods.push((conversation, tenure.periods.clone()));
                    }
                    Share::Nothing => reach.foreign.push(conversation),
                }
            }
        }
        if is_all_theirs || self.handles(customer).contains(&handles[0]) {
            reach.addresses.extend(handles);
        }
        if let Handle::Customer(id) = handles[0]
            && (!is_all_theirs || tenure.has_other_holder)
        {
            reach.shared.extend(tenure.periods.iter().map(|period| (id, period.clone())));
        }
        reach.divided.extend(handles);
        Ok(())
    }

    /// Whose contacts are a customer's, with those that a verified identity links to them.
    pub async fn sources(&self, customer: &Customer) -> Result<Sources, Error> {
        let Reach { handles, conversations: mut own, periods, shared, verified, .. } = self.reach(customer).await?;
        own.extend(verified);
        let mut customers = Vec::new();
        for handle in handles {
            match handle {
                Handle::Customer(id) => customers.push(id),
                Handle::Conversation(id) => own.push(id),
            }
            own.extend(self.conversations(handle).await?.into_iter().take(FOLLOWED_MAX));
        }
        // The proof of an address that has changed hands links its holders to each other.
        let has_doubtful_links = !shared.is_empty() || self.links_join_holders(own.clone()).await?;
        let linked = if has_doubtful_links { Vec::new() } else { self.linked_to(own.clone()).await? };
        let mut conversations = [linked, own].concat();
        conversations.extend(periods.iter().map(|(conversation, _)| *conversation));
        conversations.sort_unstable();
        conversations.dedup();
        Ok(Sources { customers, conversations, periods, has_doubtful_links })
    }

    /// The conversations that a verified identity links to these.
    pub(super) async fn linked_to(&self, conversations: Vec<ConversationId>) -> Result<Vec<ConversationId>, Error> {
        let linked = self.node().query(self.tenant, move |machine| {
            conversations.iter().flat_map(|id| machine.linked(*id)).map(|other| other.conversation).collect()
        });
        Ok(linked.await?)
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
        let reach = self.reach(customer).await?;
        let mut ids: Vec<_> = reach.handles.iter().chain(&reach.addresses).copied().filter_map(of_customer).collect();
        let mut conversations = if with_linked { self.sources(customer).await?.conversations } else { Vec::new() };
        conversations.retain(|id| !reach.conversations.contains(id) && !reach.uncertain.contains(id));
        let threads =
            reach.handles.iter().filter_map(|handle| if let Handle::Conversation(id) = handle { Some(*id) } else { None });
        conversations.extend(threads);
        let linked = self.with_keys(move |keys, tenant| {
            conversations.into_iter().map(|id| customer_of(keys, tenant, id)).collect::<Result<Vec<_>, _>>()
        });
        ids.extend(linked.await?.into_iter().flatten().filter(|id| !id.is_none()));
        Ok(ids)
    }
}
