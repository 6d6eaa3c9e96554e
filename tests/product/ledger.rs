//! The driver's own account of one tenant: each [`Customer`], [`Contact`] and [`Text`].
//!
//! Routing is the server's choice, so a contact's queue, status and agent are copied from it. Everything else follows from what the
//! users did, by the rules in the manual.

use super::site::{AI_QUEUE, DAY_MS, FOLLOW_UP_MS, PHONE_QUEUE, Policy, RETENTION_DAYS};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Nothing this young has expired, so it is checked in full.
pub(crate) const HORIZON_MS: u64 = (RETENTION_DAYS - 1) * DAY_MS;

/// A bounce, or a letter to a merged thread, comes no later than this. Retention may have removed what a later one refers to.
pub(crate) const LATE_MS: u64 = 14 * DAY_MS;

/// The customers of an account's successor have numbers that are so much larger. It keeps their channel.
const GENERATION: u32 = 1_000 * Channel::OF_CUSTOMERS.len() as u32;

/// The values are the numbers of the first accounts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Channel {
    Chat = 1,
    LiveChat = 2,
    Mail = 3,
    Provider = 4,
    Task = 5,
    /// A web chat that begins with the AI agent.
    Assistant = 6,
    WeChat = 7,
    Phone = 8,
}

impl Channel {
    /// E-mail has the most actions, and so twice the customers.
    pub(crate) const OF_CUSTOMERS: [Self; 9] = [
        Self::Chat,
        Self::LiveChat,
        Self::Mail,
        Self::Provider,
        Self::Task,
        Self::Assistant,
        Self::WeChat,
        Self::Mail,
        Self::Phone,
    ];

    /// A customer's number decides their channel.
    pub(crate) fn of(customer: u32) -> Self {
        Self::OF_CUSTOMERS[customer as usize % Self::OF_CUSTOMERS.len()]
    }

    /// The number of one of its customers.
    pub(crate) fn customer(self, choice: u32) -> u32 {
        (0..).filter(|number| Self::of(*number) == self).nth(choice as usize).expect("a customer")
    }

    pub(crate) fn is_web(self) -> bool {
        matches!(self, Self::Chat | Self::LiveChat | Self::Assistant)
    }

    pub(crate) fn queue(self) -> &'static str {
        match self {
            Self::Chat | Self::Provider | Self::WeChat => "chat",
            Self::LiveChat => "live",
            Self::Mail => "mail",
            Self::Task => "office",
            Self::Assistant => AI_QUEUE,
            Self::Phone => PHONE_QUEUE,
        }
    }
}

/// A customer's number, address or id. Both tenants have the same ones. The last two have no digits, which a search would also find in others.
pub(crate) fn name_of(customer: u32) -> String {
    if Channel::of(customer) == Channel::Phone {
        return format!("+1555123{customer:04}");
    }
    let domain = if Channel::of(customer) == Channel::Mail { "@customer.example" } else { "" };
    let letters: String = customer.to_string().bytes().map(|digit| char::from(digit - b'0' + b'a')).collect();
    format!("buyer{letters}x{domain}")
}

#[derive(Clone, Default)]
pub(crate) struct Customer {
    /// Where their next message belongs.
    pub conversation: Option<String>,
    /// Their page's token, or the message that their next e-mail answers.
    pub key: String,
    /// The conversation and the message of the last forward to the supplier.
    pub forward: Option<(String, String)>,
    /// The customer whom they are merged into.
    pub merged_into: Option<u32>,
    /// Whether they were merged alone, and not again since.
    pub can_be_unmerged: bool,
    pub is_blocked: bool,
    /// Whether a block has saved them. That record stays until they are erased.
    pub is_saved_by_block: bool,
    /// Whether their record is older than their sign-in, and so has their conversation and not the site's id.
    pub is_saved_as_visitor: bool,
    /// An anonymous visitor's secret id, until they sign in.
    pub visitor: Option<String>,
    /// Replies since their last message.
    pub replies: u32,
    /// Those that they had sent by e-mail.
    pub transcripts: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Direction {
    #[default]
    Inbound,
    Outbound,
    Internal,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Contact {
    pub id: usize,
    pub conversation: String,
    pub customer: u32,
    pub direction: Direction,
    pub began_ms: u64,
    /// A caller's time in the keypad menu, which is no wait.
    pub menu_ms: u64,
    pub accepted_ms: Option<u64>,
    pub first_reply_ms: Option<u64>,
    pub ended_ms: Option<u64>,
    pub outcome: Option<&'static str>,
    pub transfers: u64,
    pub is_owed: bool,
    /// Whether an agent has yet to act on a transfer or on the end of a snooze.
    pub needs_agent: bool,
    pub is_follow_up: bool,
    pub has_written: bool,
    /// Those that have not bounced.
    pub replies: u32,
    pub ai_answers: u32,
    /// The time and the id of the last reply, if it is an e-mail that can still bounce.
    pub last_mail: Option<(u64, String)>,
    /// Why a dialled call reached nobody.
    pub not_connected: Option<&'static str>,
    /// Whether an agent has kept it without a claim.
    pub was_kept: bool,
    pub has_entered_queue: bool,
    pub queue: String,
    pub status: String,
    /// The agent who has it, or had it last.
    pub seat: u32,
    /// A task's start, unless it has reached that.
    pub starts_ms: Option<u64>,
    /// When a task ends if no agent has accepted it.
    pub times_out_ms: Option<u64>,
    pub attributes: Option<Value>,
}

impl Contact {
    pub(crate) fn is_pending(&self) -> bool {
        ["pending", "snoozed"].contains(&&*self.status)
    }

    /// Whether it waits for an agent, even if no reply is owed.
    pub(crate) fn is_waiting(&self) -> bool {
        self.status != "active" && !self.is_pending() && self.starts_ms.is_none()
    }

    pub(crate) fn is_past_timeout(&self, now_ms: u64) -> bool {
        self.accepted_ms.is_none() && self.times_out_ms.is_some_and(|at| at <= now_ms)
    }

    pub(crate) fn reply(&mut self, now_ms: u64) {
        (self.is_owed, self.replies) = (false, self.replies + 1);
        self.needs_agent = false;
        self.first_reply_ms.get_or_insert(now_ms);
    }

    pub(crate) fn end(&mut self, outcome: &'static str, now_ms: u64) {
        // A task that ends before its start has not waited.
        if self.starts_ms.is_some() {
            self.began_ms = now_ms;
        }
        (self.outcome, self.ended_ms) = (Some(outcome), Some(now_ms));
    }

    /// Ends it while an agent has it. Unless it is a follow-up, a customer who wrote and got no reply was missed.
    pub(crate) fn end_with_agent(&mut self, outcome: &'static str, now_ms: u64) {
        let is_missed = self.has_written && self.replies == 0 && !self.is_follow_up;
        self.end(if is_missed { "missed" } else { outcome }, now_ms);
    }
}

/// Something that somebody wrote. A party is an address, a customer's id, or a conversation for those who read its transcript.
pub(crate) struct Text {
    pub word: String,
    pub conversation: String,
    pub customer: u32,
    pub at_ms: u64,
    pub is_from_customer: bool,
    pub must_reach: BTreeSet<String>,
    /// Who may have it in a quote.
    pub may_reach: BTreeSet<String>,
    pub erased_ms: Option<u64>,
    /// Retention may remove it from then on.
    pub kept_until_ms: u64,
    /// Whether the last search for it had to find it.
    pub was_found: Option<bool>,
}

impl Text {
    pub(crate) fn is_kept(&self, now_ms: u64) -> bool {
        self.erased_ms.is_none() && now_ms < self.kept_until_ms
    }
}

#[derive(Default)]
pub(crate) struct Ledger {
    pub policy: Policy,
    pub customers: BTreeMap<u32, Customer>,
    /// By id, from 1.
    pub contacts: Vec<Contact>,
    /// In the order of their words.
    pub texts: Vec<Text>,
    /// The thread that an e-mail thread was merged into, and when.
    pub merged_threads: BTreeMap<String, (String, u64)>,
    /// The numbers of the accounts that have replaced a channel's first one, in order.
    pub later_accounts: BTreeMap<Channel, Vec<u64>>,
}

impl Ledger {
    /// The customer who has this one's place at their channel's current account.
    pub(crate) fn current(&self, customer: u32) -> u32 {
        customer % GENERATION + GENERATION * self.later_accounts.get(&Channel::of(customer)).map_or(0, Vec::len) as u32
    }

    /// Whether their account was deleted.
    pub(crate) fn is_gone(&self, customer: u32) -> bool {
        self.current(customer) != customer
    }

    pub(crate) fn account(&self, customer: u32) -> u64 {
        let (channel, later) = (Channel::of(customer), (customer / GENERATION).checked_sub(1));
        later.map_or(channel as u64, |place| self.later_accounts[&channel][place as usize])
    }

    pub(crate) fn customer(&mut self, number: u32) -> &mut Customer {
        self.customers.entry(number).or_default()
    }

    /// A customer and all who are merged with them; the one whom the others are merged into is first.
    pub(crate) fn group(&self, number: u32) -> Vec<u32> {
        let root = self.customers.get(&number).and_then(|customer| customer.merged_into).unwrap_or(number);
        let merged = self.customers.iter().filter(|(_, customer)| customer.merged_into == Some(root));
        std::iter::once(root).chain(merged.map(|(number, _)| *number)).collect()
    }

    /// All who are merged with the customer go with them.
    pub(crate) fn merge(&mut self, number: u32, into: u32) {
        let (group, root) = (self.group(number), self.group(into)[0]);
        for one in &group {
            let customer = self.customer(*one);
            (customer.merged_into, customer.can_be_unmerged) = (Some(root), group.len() == 1);
        }
    }

    /// A record that was saved only for the merge goes with it.
    pub(crate) fn unmerge(&mut self, number: u32) {
        let root = self.customer(number).merged_into.take();
        for one in root.into_iter().chain([number]) {
            self.customer(one).is_saved_as_visitor &= self.is_saved(one);
        }
    }

    /// Whether they have a record in the directory, which retention never removes.
    pub(crate) fn is_saved(&self, number: u32) -> bool {
        self.group(number).len() > 1 || self.customers.get(&number).is_some_and(|customer| customer.is_saved_by_block)
    }

    pub(crate) fn is_blocked(&self, number: u32) -> bool {
        self.group(number).iter().any(|one| self.customers.get(one).is_some_and(|customer| customer.is_blocked))
    }

    pub(crate) fn contact(&mut self, id: usize) -> &mut Contact {
        &mut self.contacts[id - 1]
    }

    pub(crate) fn open(&self) -> impl Iterator<Item = &Contact> {
        self.contacts.iter().filter(|contact| contact.outcome.is_none())
    }

    pub(crate) fn open_in(&self, conversation: &str) -> Option<usize> {
        self.open().find(|contact| contact.conversation == conversation).map(|contact| contact.id)
    }

    pub(crate) fn last_in(&self, conversation: &str) -> Option<&Contact> {
        self.contacts.iter().rfind(|contact| contact.conversation == conversation)
    }

    pub(crate) fn text(&self, word: &str) -> Option<&Text> {
        self.texts.binary_search_by(|text| text.word.as_str().cmp(word)).ok().map(|place| &self.texts[place])
    }

    /// Where a letter to a thread arrives, unless its merge is too old. A merged thread keeps its letters while it is reopened.
    pub(crate) fn thread_for(&self, conversation: &str, now_ms: u64) -> Option<String> {
        match self.merged_threads.get(conversation).filter(|_| self.open_in(conversation).is_none()) {
            Some((into, at_ms)) => self.thread_for(into, now_ms).filter(|_| now_ms < at_ms + LATE_MS),
            None => Some(conversation.to_owned()),
        }
    }

    pub(crate) fn begin(&mut self, conversation: &str, customer: u32, direction: Direction, now_ms: u64) -> &mut Contact {
        let (id, conversation) = (self.contacts.len() + 1, conversation.to_owned());
        self.contacts.push(Contact { id, conversation, customer, direction, began_ms: now_ms, ..Contact::default() });
        self.contact(id)
    }

    /// A customer's message or task joins the open contact, or begins one.
    pub(crate) fn customer_wrote(&mut self, conversation: &str, customer: u32, now_ms: u64) {
        let channel = Channel::of(customer);
        let id = self.open_in(conversation).unwrap_or_else(|| {
            let is_recent = |last: &Contact| last.ended_ms.is_some_and(|at| now_ms < at + FOLLOW_UP_MS);
            let is_follow_up = self
                .last_in(conversation)
                .is_some_and(|last| last.outcome == Some("served") && is_recent(last) && !Policy::refuses(&last.queue, now_ms));
            let contact = self.begin(conversation, customer, Direction::Inbound, now_ms);
            contact.is_follow_up = is_follow_up;
            if !is_follow_up && Policy::refuses(channel.queue(), now_ms) {
                contact.queue = channel.queue().to_owned();
                contact.end("refused", now_ms);
            }
            contact.id
        });
        self.customer(customer).replies = 0;
        let contact = self.contact(id);
        (contact.is_owed, contact.has_written) = (true, channel != Channel::Task);
    }

    /// Records a text, which so far must reach only its conversation.
    pub(crate) fn add_text(&mut self, word: String, conversation: &str, customer: u32, at_ms: u64) -> &mut Text {
        self.texts.push(Text {
            word,
            conversation: conversation.to_owned(),
            customer,
            at_ms,
            is_from_customer: false,
            must_reach: BTreeSet::from([conversation.to_owned()]),
            may_reach: BTreeSet::new(),
            erased_ms: None,
            kept_until_ms: at_ms + HORIZON_MS,
            was_found: None,
        });
        self.texts.last_mut().expect("it was just added")
    }

    /// In asynchronous queues, an agent keeps their conversations when they sign out.
    pub(crate) fn sign_out(&mut self, seat: u32) {
        for contact in self.contacts.iter_mut().filter(|contact| contact.seat == seat && contact.status == "active") {
            contact.was_kept |= self.policy.is_async(&contact.queue);
        }
    }
}
