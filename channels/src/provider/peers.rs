//! Customers of one account: by what the provider reaches each, and how many answers it still lets through.
//!
//! Providers of chat let an account answer, not write: so many messages within so long of the customer's last word
//! ([`Allowance`]). They are counted here before anything is sent, so that one too many is refused on our side, by name. Addresses
//! stand in the log ([`InboundAct::Address`]) and are found again in the transcript, and so is what was used of an allowance: the
//! table is a memory of those who wrote lately, and forgetting harms nobody. It refuses to know a provider's protocol and the
//! time: seconds come in.
//!
//! [`InboundAct::Address`]: tidegate_model::input::InboundAct::Address

use super::BUSY_PAUSE;
use super::choices::Tap;
use super::survey::Survey;
use crate::verified::{UNION_ID, VerifiedCustomer};
use parking_lot::Mutex;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use tidegate_model::annotation::{Annotation, Profile};
use tidegate_model::output::Item;
use tidegate_model::port::{Delivery, Ingress, PortError, Promise, PushAnswer, Replies, TranscriptItem, Undelivered};
use tidegate_model::unavailable::{TRY_LATER, is_placeholder};
use tidegate_model::{ConversationId, EventId, Fact, Millis, Timestamp};

/// Customers remembered at most.
pub const PEERS_MAX: usize = 65_536;
/// Transcript items read at once, and at most, when somebody is looked up.
const PAGE: u32 = 64;
const LOOK_BACK: u32 = 4_096;
/// A detail is logged again after this long, because retention removes the earlier item.
const DETAIL_FOR_S: u64 = 12 * 3_600;
/// Longest name or attribute of a profile; WeChat's longest is a mini-program's `SessionFrom`.
const DETAIL_BYTES_MAX: usize = 1_024;
/// Taps of one customer that are remembered until their events are logged.
const TAPS_MAX: usize = 8;
/// A refused callback leaves its fact behind.
const FACTS_MAX: usize = 16;

/// So many answers within so long of something that the customer did.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Allowance {
    /// Messages.
    pub messages: u16,
    /// Seconds.
    pub within_s: u64,
}

impl Allowance {
    /// As many messages as one likes, within the time.
    pub const ANY: u16 = u16::MAX;
    /// A provider that sets no limit.
    pub const ENDLESS: Self = Self { messages: Self::ANY, within_s: u64::MAX };
    /// What an act earns that may not be answered.
    pub(crate) const NONE: Self = Self { messages: 0, within_s: 0 };
}

/// What a customer did.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Did {
    /// He wrote.
    Spoke,
    /// He came, followed, pressed a menu: worth fewer answers, for a shorter time.
    Came,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct Grant {
    since_s: u64,
    until_s: u64,
    left: u16,
}

impl Grant {
    fn is_open(&self, now_s: u64) -> bool {
        self.left > 0 && now_s < self.until_s
    }
}

/// The body of an annotation about a customer, and the second from which it is to be logged.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Detail {
    body: Option<Arc<str>>,
    due_s: u64,
}

impl Detail {
    fn set(&mut self, body: String) {
        if self.body.as_deref() != Some(&*body) {
            *self = Self { body: Some(Arc::from(body)), due_s: 0 };
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Peer {
    address: Arc<str>,
    /// The address stands in the log.
    is_logged: bool,
    /// The provider was asked who he is.
    is_known: bool,
    /// When his newest logged word was said, by the provider's clock.
    newest_s: u64,
    /// What his last word left is known: he wrote since this table began, or the transcript was read.
    is_recalled: bool,
    spoke: Grant,
    came: Grant,
    survey: Survey,
    union_id: Option<Arc<str>>,
    verified: Detail,
    profile: Detail,
    /// Their latest messages that came from buttons.
    taps: VecDeque<(EventId, Tap)>,
    /// Of their events that are on their way to the log.
    facts: VecDeque<(EventId, Fact)>,
}

impl Peer {
    fn detail(&mut self, kind: Annotation) -> &mut Detail {
        if kind == Annotation::Verified { &mut self.verified } else { &mut self.profile }
    }

    fn verify(&mut self, customer: VerifiedCustomer) {
        self.verified.set(VerifiedCustomer { union_id: self.union_id.as_deref().map(str::to_owned), ..customer }.body());
    }

    fn describe(&mut self, name: Option<&str>, attributes: &[(&str, &str)]) {
        let line = |text: &str| text[..text.floor_char_boundary(DETAIL_BYTES_MAX)].replace(char::is_control, " ").trim().to_owned();
        let known = self.profile.body.as_deref().map(Profile::read).unwrap_or_default();
        let mut profile = known.clone();
        if let Some(name) = name {
            profile.name = line(name);
        }
        profile.attributes.extend(attributes.iter().map(|(key, value)| ((*key).to_owned(), line(value))));
        profile.attributes.retain(|_, value| !value.is_empty());
        if profile != known {
            self.profile.set(profile.text());
        }
    }

    fn replies(&self, now_s: u64) -> Replies {
        let open = [self.spoke, self.came].into_iter().filter(|grant| grant.is_open(now_s));
        let (left, until_s) = open.fold((0, 0), |(left, until), grant| (grant.left.saturating_add(left), grant.until_s.max(until)));
        Replies { left, until_ms: until_s.saturating_mul(1_000) }
    }
}

#[derive(Default)]
struct Table {
    peers: HashMap<ConversationId, Peer>,
    order: VecDeque<ConversationId>,
}

impl Table {
    fn insert(&mut self, conversation: ConversationId, peer: Peer) {
        if self.peers.insert(conversation, peer).is_none() {
            self.order.push_back(conversation);
        }
        if self.order.len() > PEERS_MAX
            && let Some(oldest) = self.order.pop_front()
        {
            self.peers.remove(&oldest);
        }
    }
}

/// See the module head.
#[derive(Default)]
pub struct Peers {
    table: Mutex<Table>,
}

impl Peers {
    /// A customer did something at `at_s`, by the provider's clock. What is older than his last word changes nothing: a repeated
    /// callback gives no new allowance.
    pub fn heard(&self, conversation: ConversationId, address: &str, did: Did, allowance: Allowance, at_s: u64) {
        let mut table = self.table.lock();
        let known = table.peers.get(&conversation).cloned();
        let mut peer = known.unwrap_or_else(|| Peer { address: Arc::from(address), ..Peer::default() });
        if *peer.address != *address {
            (peer.address, peer.is_logged, peer.is_known) = (Arc::from(address), false, false);
        }
        peer.is_recalled |= did == Did::Spoke;
        let grant = if did == Did::Spoke { &mut peer.spoke } else { &mut peer.came };
        if at_s > grant.since_s {
            *grant = Grant { since_s: at_s, until_s: at_s.saturating_add(allowance.within_s), left: allowance.messages };
        }
        table.insert(conversation, peer);
    }

    /// Forgets the customers of conversations whose keys are destroyed. The address of one who returns is logged again.
    pub(crate) fn forget(&self, conversations: &[ConversationId]) {
        let Table { peers, order } = &mut *self.table.lock();
        conversations.iter().for_each(|conversation| drop(peers.remove(conversation)));
        if order.len() > peers.len() {
            order.retain(|conversation| peers.contains_key(conversation));
        }
    }

    /// Changes the customer of a conversation, if the table has one.
    fn change<T>(&self, conversation: ConversationId, change: impl FnOnce(&mut Peer) -> T) -> Option<T> {
        self.table.lock().peers.get_mut(&conversation).map(change)
    }

    /// The provider vouches for the id of a customer who was just heard.
    pub(crate) fn verify(&self, conversation: ConversationId, customer: &VerifiedCustomer) {
        self.change(conversation, |peer| peer.verify(customer.clone()));
    }

    /// The provider has given a customer's UnionID.
    pub(super) fn set_union_id(&self, conversation: ConversationId, union_id: &str) {
        self.change(conversation, |peer| {
            peer.union_id = Some(Arc::from(union_id));
            peer.describe(None, &[(UNION_ID, union_id)]);
            if let Some(customer) = peer.verified.body.as_deref().and_then(|body| serde_json::from_str(body).ok()) {
                peer.verify(customer);
            }
        });
    }

    /// Changes a customer's profile, which is logged with their next message. An empty value removes its attribute.
    pub(crate) fn describe(&self, conversation: ConversationId, name: Option<&str>, attributes: &[(&str, &str)]) {
        self.change(conversation, |peer| peer.describe(name, attributes));
    }

    /// The body of a `Verified` or `Profile` annotation that is due.
    pub(super) fn detail_due(&self, conversation: ConversationId, kind: Annotation, now_s: u64) -> Option<Arc<str>> {
        self.change(conversation, |peer| {
            let detail = peer.detail(kind);
            detail.body.clone().filter(|_| detail.due_s <= now_s)
        })?
    }

    pub(super) fn detail_logged(&self, conversation: ConversationId, kind: Annotation, body: &str, now_s: u64) {
        self.change(conversation, |peer| {
            let detail = peer.detail(kind);
            if detail.body.as_deref() == Some(body) {
                detail.due_s = now_s.saturating_add(DETAIL_FOR_S);
            }
        });
    }

    /// The text of this event, from a customer who was just heard, comes from a button.
    pub(crate) fn tapped(&self, conversation: ConversationId, event: EventId, tap: Tap) {
        self.change(conversation, |peer| {
            peer.taps.truncate(TAPS_MAX - 1);
            peer.taps.push_front((event, tap));
        });
    }

    pub(super) fn tap(&self, conversation: ConversationId, event: EventId) -> Option<Tap> {
        self.change(conversation, |peer| peer.taps.iter().find(|(own, _)| *own == event).map(|(_, tap)| *tap))?
    }

    /// Says what an event of a customer who was just heard is.
    pub(crate) fn set_fact(&self, conversation: ConversationId, event: EventId, fact: Fact) {
        self.change(conversation, |peer| {
            peer.facts.truncate(FACTS_MAX - 1);
            peer.facts.push_front((event, fact));
        });
    }

    pub(super) fn take_fact(&self, conversation: ConversationId, event: EventId) -> Option<Fact> {
        let take = |peer: &mut Peer| peer.facts.remove(peer.facts.iter().position(|(known, _)| *known == event)?);
        self.change(conversation, take)?.map(|(_, fact)| fact)
    }

    /// The address of a conversation that the log may not have yet.
    pub fn unlogged(&self, conversation: ConversationId) -> Option<Arc<str>> {
        let table = self.table.lock();
        table.peers.get(&conversation).filter(|peer| !peer.is_logged).map(|peer| Arc::clone(&peer.address))
    }

    /// This address of the conversation stands in the log; one that came meanwhile does not.
    pub fn logged(&self, conversation: ConversationId, address: &str) {
        self.change(conversation, |peer| peer.is_logged |= *peer.address == *address);
    }

    /// The address of a customer of whom the provider was not asked yet who he is.
    pub fn unknown(&self, conversation: ConversationId) -> Option<Arc<str>> {
        let table = self.table.lock();
        table.peers.get(&conversation).filter(|peer| !peer.is_known).map(|peer| Arc::clone(&peer.address))
    }

    /// The provider has said who he is, or that it does not say.
    pub fn known(&self, conversation: ConversationId) {
        self.change(conversation, |peer| peer.is_known = true);
    }

    /// By how many seconds a word of `at_s` was overtaken by those that stand in the log.
    pub fn overtaken_s(&self, conversation: ConversationId, at_s: u64) -> u64 {
        self.table.lock().peers.get(&conversation).map_or(0, |peer| peer.newest_s.saturating_sub(at_s))
    }

    /// A word of `at_s` stands in the log.
    pub fn said(&self, conversation: ConversationId, at_s: u64) {
        self.change(conversation, |peer| peer.newest_s = peer.newest_s.max(at_s));
    }

    /// By what a delivery's customer is reached. Somebody who has not written since this table began is looked up in the transcript, with
    /// what was used of `allowance` since his last word: a click on a menu says nothing of that.
    ///
    /// # Errors
    /// What becomes of the delivery: it comes again when the transcript cannot be read now, and is refused when no address was ever
    /// logged.
    pub async fn find(
        &self,
        ingress: &dyn Ingress,
        delivery: &Delivery,
        allowance: Allowance,
        now_s: u64,
    ) -> Result<Arc<str>, PushAnswer> {
        let known = self.table.lock().peers.get(&delivery.conversation).map(|peer| (Arc::clone(&peer.address), peer.is_recalled));
        if let Some((address, true)) = known {
            return Ok(address);
        }
        match self.recall(ingress, delivery, allowance, now_s).await {
            Ok(address) => Ok(address),
            Err(PortError::Unknown) => known.map(|(address, _)| address).ok_or(PushAnswer::Refused(Undelivered::Recipient)),
            Err(_) => Err(PushAnswer::Later { after: BUSY_PAUSE }),
        }
    }

    async fn recall(
        &self,
        ingress: &dyn Ingress,
        delivery: &Delivery,
        allowance: Allowance,
        now_s: u64,
    ) -> Result<Arc<str>, PortError> {
        let mut found = Recalled::default();
        let mut before = delivery.n;
        while (found.address.is_none() || found.spoke_at.is_none()) && before > 1 && delivery.n - before < LOOK_BACK {
            let after = before.saturating_sub(PAGE + 1);
            let items = ingress.transcript(delivery.tenant, delivery.conversation, after, (before - 1 - after) as usize).await?;
            items.iter().rev().for_each(|item| found.note(item));
            if (found.address.is_none() || found.spoke_at.is_none()) && items.iter().any(is_placeholder) {
                return Err(TRY_LATER);
            }
            before = after + 1;
        }
        let address = found.address.clone().ok_or(PortError::Unknown)?;
        // The message was written a little before its row ends: seconds are counted against ourselves.
        let spoke = found.grant(allowance, delivery.valid_until, now_s);
        let mut table = self.table.lock();
        if let Some(peer) = table.peers.get_mut(&delivery.conversation) {
            // Whoever wrote while the transcript was read is known better by that.
            if !peer.is_recalled {
                (peer.spoke, peer.is_recalled) = (spoke, true);
            }
            return Ok(Arc::clone(&peer.address));
        }
        let peer = Peer { address: Arc::clone(&address), is_logged: true, is_recalled: true, spoke, ..Peer::default() };
        table.insert(delivery.conversation, peer);
        Ok(address)
    }

    /// By what a conversation's customer is reached, if he is remembered.
    pub fn address(&self, conversation: ConversationId) -> Option<Arc<str>> {
        self.table.lock().peers.get(&conversation).map(|peer| Arc::clone(&peer.address))
    }

    /// Sends a message in its parts, one after the other, each an answer out of the conversation's allowance; `send` tries one of
    /// them once. What the provider did not take is given back.
    pub async fn send<T, F>(
        &self,
        conversation: ConversationId,
        parts: Vec<T>,
        promise: Promise,
        now_s: u64,
        send: impl Fn(usize, T) -> F,
    ) -> PushAnswer
    where
        F: Future<Output = PushAnswer>,
    {
        let count = parts.len();
        if let Err(why) = self.take(conversation, count, now_s) {
            return PushAnswer::Refused(why);
        }
        for (at, part) in parts.into_iter().enumerate() {
            let answer = send(at, part).await;
            match answer {
                PushAnswer::Sent => continue,
                PushAnswer::Refused(Undelivered::Spent) => self.spent(conversation),
                // All of it may be told again and is counted then; the provider knows what it has by its id.
                _ if promise == Promise::AtLeastOnce => {
                    self.give_back(conversation, count);
                    return answer;
                }
                PushAnswer::Unknown => {}
                _ => self.give_back(conversation, count - at),
            }
            // Half of it is there: to send it again would say that half twice.
            return if at > 0 { PushAnswer::Unknown } else { answer };
        }
        PushAnswer::Sent
    }

    /// Takes so many answers out of a conversation's allowance: out of what ends first, first.
    ///
    /// # Errors
    /// [`Undelivered::Spent`] or [`Undelivered::TooLate`]; nothing was taken.
    pub fn take(&self, conversation: ConversationId, count: usize, now_s: u64) -> Result<(), Undelivered> {
        let mut table = self.table.lock();
        let Some(peer) = table.peers.get_mut(&conversation) else { return Err(Undelivered::TooLate) };
        let is_late = now_s >= peer.spoke.until_s && now_s >= peer.came.until_s;
        if usize::from(peer.replies(now_s).left) < count {
            return Err(if is_late { Undelivered::TooLate } else { Undelivered::Spent });
        }
        for _ in 0..count {
            let open = [&mut peer.came, &mut peer.spoke].into_iter().filter(|grant| grant.is_open(now_s));
            if let Some(first) = open.min_by_key(|grant| grant.until_s) {
                first.left -= u16::from(first.left != Allowance::ANY);
            }
        }
        Ok(())
    }

    /// The provider did not take so many answers: they may be given again. What ended meanwhile stays ended.
    pub fn give_back(&self, conversation: ConversationId, count: usize) {
        if let Some(peer) = self.table.lock().peers.get_mut(&conversation) {
            let grant = if peer.spoke.until_s > 0 { &mut peer.spoke } else { &mut peer.came };
            grant.left = grant.left.saturating_add(u16::try_from(count).unwrap_or(u16::MAX));
        }
    }

    /// The provider says that the conversation has no answer left, whatever was counted here.
    pub fn spent(&self, conversation: ConversationId) {
        self.change(conversation, |peer| (peer.spoke.left, peer.came.left) = (0, 0));
    }

    /// What is left, for the desk; nothing where nobody counts.
    pub fn replies(&self, conversation: ConversationId, now_s: u64) -> Option<Replies> {
        let replies = self.table.lock().peers.get(&conversation).map(|peer| peer.replies(now_s));
        replies.filter(|replies| replies.left != Allowance::ANY)
    }

    /// Works on a customer's survey; nothing when the customer is not remembered.
    pub(super) fn survey<T>(&self, conversation: ConversationId, work: impl FnOnce(&mut Survey) -> T) -> Option<T> {
        self.change(conversation, |peer| work(&mut peer.survey))
    }

    /// Customers remembered.
    pub fn len(&self) -> usize {
        self.table.lock().peers.len()
    }

    /// Whether nobody is remembered.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// What a transcript says of a customer, read from its end.
#[derive(Default)]
struct Recalled {
    address: Option<Arc<str>>,
    spoke_at: Option<Timestamp>,
    answers: u16,
    lost: Vec<u32>,
}

impl Recalled {
    fn note(&mut self, item: &TranscriptItem) {
        match item.item {
            Item::Address if self.address.is_none() => self.address = std::str::from_utf8(&item.body).ok().map(Arc::from),
            Item::FromCustomer | Item::FileFromCustomer => self.spoke_at = self.spoke_at.or(Some(item.at)),
            // What did not arrive was not counted by the provider.
            Item::Undelivered { n, .. } => self.lost.push(n),
            said if said.is_for_customer() && self.spoke_at.is_none() && !self.lost.contains(&item.n) => {
                self.answers = self.answers.saturating_add(1);
            }
            _ => {}
        }
    }

    /// Log time and the wall clock agree in spans only, so the customer's last word is placed by how long ago it was.
    fn grant(&self, allowance: Allowance, sent_at: Timestamp, now_s: u64) -> Grant {
        if allowance == Allowance::ENDLESS {
            return Grant { since_s: 0, until_s: u64::MAX, left: Allowance::ANY };
        }
        let Some(spoke_at) = self.spoke_at else { return Grant::default() };
        let Millis(ago) = sent_at.since(spoke_at);
        let since_s = now_s.saturating_sub(ago / 1_000);
        let used = if allowance.messages == Allowance::ANY { 0 } else { self.answers };
        let left = allowance.messages.saturating_sub(used);
        Grant { since_s, until_s: since_s.saturating_add(allowance.within_s), left }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SPOKE: Allowance = Allowance { messages: 5, within_s: 172_800 };
    const CAME: Allowance = Allowance { messages: 2, within_s: 60 };
    const WHO: ConversationId = ConversationId(7);

    #[test]
    fn the_sixth_answer_is_refused_and_a_new_word_allows_five_more() {
        let peers = Peers::default();
        assert_eq!(peers.take(WHO, 1, 0), Err(Undelivered::TooLate), "nobody wrote");
        peers.heard(WHO, "oWang", Did::Spoke, SPOKE, 100);
        for left in (0..5).rev() {
            assert_eq!(peers.take(WHO, 1, 100), Ok(()));
            assert_eq!(peers.replies(WHO, 100).map(|replies| replies.left), Some(left));
        }
        assert_eq!(peers.take(WHO, 1, 100), Err(Undelivered::Spent));
        peers.heard(WHO, "oWang", Did::Spoke, SPOKE, 100);
        assert_eq!(peers.take(WHO, 1, 100), Err(Undelivered::Spent), "the same callback once more is no new word");
        peers.heard(WHO, "oWang", Did::Spoke, SPOKE, 101);
        assert_eq!(peers.replies(WHO, 101), Some(Replies { left: 5, until_ms: 172_901_000 }));
        assert_eq!(peers.take(WHO, 1, 172_900), Ok(()));
        assert_eq!(peers.take(WHO, 1, 172_901), Err(Undelivered::TooLate));
    }

    #[test]
    fn what_ends_first_is_used_first() {
        let peers = Peers::default();
        peers.heard(WHO, "oWang", Did::Spoke, SPOKE, 100);
        peers.heard(WHO, "oWang", Did::Came, CAME, 110);
        assert_eq!(peers.replies(WHO, 110).map(|replies| replies.left), Some(7));
        assert_eq!((peers.take(WHO, 1, 110), peers.take(WHO, 1, 110)), (Ok(()), Ok(())));
        assert_eq!(peers.replies(WHO, 170), Some(Replies { left: 5, until_ms: 172_900_000 }));
        peers.give_back(WHO, 1);
        assert_eq!(peers.replies(WHO, 170).map(|replies| replies.left), Some(6));
        assert_eq!(peers.take(WHO, 7, 170), Err(Undelivered::Spent), "a long text goes whole or not at all");
        assert_eq!((peers.take(WHO, 2, 170), peers.replies(WHO, 170).map(|replies| replies.left)), (Ok(()), Some(4)));
        peers.spent(WHO);
        assert_eq!(peers.take(WHO, 1, 170), Err(Undelivered::Spent));
    }

    #[test]
    fn where_nobody_counts_the_time_alone_ends_it() {
        let peers = Peers::default();
        peers.heard(WHO, "wang", Did::Spoke, Allowance { messages: Allowance::ANY, within_s: 60 }, 100);
        assert_eq!(peers.take(WHO, 70_000, 159), Err(Undelivered::Spent), "more than anybody sends at once");
        for _ in 0..3 {
            assert_eq!((peers.take(WHO, 60_000, 159), peers.replies(WHO, 159)), (Ok(()), None));
        }
        assert_eq!(peers.take(WHO, 1, 160), Err(Undelivered::TooLate));
        peers.heard(WHO, "wang", Did::Spoke, Allowance::ENDLESS, 200);
        assert_eq!(peers.take(WHO, 1, u64::MAX - 1), Ok(()));
    }

    #[test]
    fn an_address_is_logged_once_and_again_when_it_changes() {
        let peers = Peers::default();
        peers.heard(WHO, "oWang", Did::Spoke, SPOKE, 1);
        assert_eq!(peers.unlogged(WHO).as_deref(), Some("oWang"));
        peers.logged(WHO, "oWang");
        peers.heard(WHO, "oWang", Did::Spoke, SPOKE, 2);
        assert_eq!(peers.unlogged(WHO), None);
        peers.heard(WHO, "oLi", Did::Spoke, SPOKE, 3);
        peers.logged(WHO, "oWang");
        assert_eq!(peers.unlogged(WHO).as_deref(), Some("oLi"));
        for other in 0..2 * PEERS_MAX as u128 {
            peers.heard(ConversationId(1_000 + other), "o", Did::Came, CAME, 1);
        }
        assert_eq!((peers.len(), peers.unlogged(WHO)), (PEERS_MAX, None));
    }
}
