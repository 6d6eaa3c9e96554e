//! The two ledgers, and their comparison conversation by conversation.
//!
//! The drill's holds what its customers and desks were told. The node's holds the tenant's events.

use crate::Channel;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// Differences that are listed; all are counted.
const LISTED_MAX: usize = 100;

/// What the drill knows of a conversation.
#[derive(Clone, Debug)]
pub struct Entry {
    pub channel: Channel,
    /// Contacts that were acknowledged.
    pub contacts: u64,
    /// The customer's messages that were acknowledged.
    pub messages: u64,
    /// Contacts that a desk was assigned.
    pub assigned: BTreeSet<u64>,
    /// The exits that the customer was shown. Only web chat shows them.
    pub exits: Vec<String>,
    /// An attempt may have been taken without an acknowledgement, so the transcript must say.
    pub is_in_doubt: bool,
    /// A call whose node the drill saw die before an agent took it.
    pub is_cut: bool,
}

impl Entry {
    pub fn new(channel: Channel) -> Self {
        Self { channel, contacts: 0, messages: 0, assigned: BTreeSet::new(), exits: Vec::new(), is_in_doubt: false, is_cut: false }
    }

    fn totals(&self) -> Totals {
        let shown = self.exits.iter().filter(|exit| is_served(exit)).count();
        let served = if self.channel == Channel::Web { shown } else { self.assigned.len() };
        Totals { contacts: self.contacts, served: served as u64, messages: self.messages }
    }
}

/// A contact that ended, in the node's words.
#[derive(Clone, Debug)]
pub struct Record {
    pub channel: Channel,
    pub demand: usize,
    pub exit: String,
    /// None if it never asked for an agent.
    pub wait_ms: Option<u64>,
}

#[derive(Clone, Debug, Default)]
pub struct NodeEntry {
    pub records: Vec<Record>,
    pub messages: u64,
}

impl NodeEntry {
    fn totals(&self) -> Totals {
        let served = self.records.iter().filter(|record| is_served(&record.exit)).count() as u64;
        Totals { contacts: self.records.len() as u64, served, messages: self.messages }
    }
}

#[derive(Clone, Debug, Default)]
pub struct NodeLedger {
    pub conversations: BTreeMap<String, NodeEntry>,
    /// Records in all.
    pub ended: u64,
}

/// Whether the contact reached an agent. A customer who gives up in that moment is missed.
pub fn is_served(exit: &str) -> bool {
    matches!(exit, "served" | "customer_left" | "missed")
}

/// Counts of one ledger.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Totals {
    /// Contacts that began.
    pub contacts: u64,
    /// Those that reached an agent.
    pub served: u64,
    /// Customers' messages.
    pub messages: u64,
}

impl Totals {
    fn add(&mut self, other: Self) {
        self.contacts += other.contacts;
        self.served += other.served;
        self.messages += other.messages;
    }
}

/// A conversation on which the ledgers disagree.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Difference {
    /// Its id.
    pub conversation: String,
    /// What the drill counted.
    pub drill: Totals,
    /// What the node counted.
    pub node: Totals,
    /// The exits that a web customer was shown.
    pub drill_exits: Vec<String>,
    /// The exits that the node recorded.
    pub node_exits: Vec<String>,
}

/// The two ledgers side by side.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Comparison {
    /// Whether no conversation differs, and the tenant's counter equals its events.
    pub agree: bool,
    /// The drill's counts.
    pub drill: BTreeMap<Channel, Totals>,
    /// The node's counts, without those of other shards.
    pub node: BTreeMap<Channel, Totals>,
    /// The node's contacts by exit, of all shards.
    pub exits: BTreeMap<String, u64>,
    /// How far the tenant's counter of contacts rose, by all shards.
    pub counter: u64,
    /// Contacts that began without an acknowledgement, and that the drill learned of from the transcript.
    pub unacknowledged: u64,
    /// Contacts that were acknowledged, but that the node has no record of, or ended as `failed` without being cut.
    pub lost: u64,
    /// Calls that ended as `failed`, and whose node the drill saw die.
    pub cut_calls: u64,
    /// Customers' messages that were acknowledged, but that the node has no record of.
    pub lost_messages: u64,
    /// Conversations that differ.
    pub differing: usize,
    /// The first hundred of them.
    pub differences: Vec<Difference>,
}

/// With `is_whole`, a conversation that only the node knows is a difference. Otherwise it is another shard's.
pub fn compare(own: &BTreeMap<String, Entry>, node: &NodeLedger, counter: u64, is_whole: bool) -> Comparison {
    let (mut result, nothing) = (Comparison { counter, ..Comparison::default() }, NodeEntry::default());
    for record in node.conversations.values().flat_map(|entry| &entry.records) {
        *result.exits.entry(record.exit.clone()).or_default() += 1;
    }
    let strangers = node.conversations.keys().filter(|id| is_whole && !own.contains_key(*id));
    for id in own.keys().chain(strangers) {
        let (ours, theirs) = (own.get(id), node.conversations.get(id).unwrap_or(&nothing));
        let channel = ours.map(|ours| ours.channel).or(theirs.records.first().map(|one| one.channel)).unwrap_or(Channel::Web);
        let (drill, node) = (ours.map(Entry::totals).unwrap_or_default(), theirs.totals());
        result.drill.entry(channel).or_default().add(drill);
        result.node.entry(channel).or_default().add(node);
        let drill_exits = ours.map(|ours| ours.exits.clone()).unwrap_or_default();
        let node_exits: Vec<_> = theirs.records.iter().map(|record| record.exit.clone()).collect();
        let failed = node_exits.iter().filter(|exit| *exit == "failed").count() as u64;
        let cut = u64::from(failed > 0 && ours.is_some_and(|ours| ours.is_cut));
        let failed = failed - cut;
        result.cut_calls += cut;
        result.lost += drill.contacts.saturating_sub(node.contacts) + failed;
        result.lost_messages += drill.messages.saturating_sub(node.messages);
        // A customer who was missed is shown an ordinary end.
        let is_shown_as = |(shown, exit): (&String, &String)| shown == exit || exit == "missed" && is_served(shown);
        let were_shown = drill_exits.len() == node_exits.len() && drill_exits.iter().zip(&node_exits).all(is_shown_as);
        if drill != node || channel == Channel::Web && !were_shown || failed > 0 {
            result.differing += 1;
            if result.differences.len() < LISTED_MAX {
                result.differences.push(Difference { conversation: id.clone(), drill, node, drill_exits, node_exits });
            }
        }
    }
    result.agree = result.differing == 0 && counter == node.ended;
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(channel: Channel, exit: &str) -> Record {
        Record { channel, demand: 0, exit: exit.to_owned(), wait_ms: Some(0) }
    }

    /// A served chat, a served call and an abandoned e-mail, in both ledgers.
    fn ledgers() -> (BTreeMap<String, Entry>, NodeLedger) {
        let own = [
            ("chat", Entry { contacts: 1, messages: 3, exits: vec!["served".into()], ..Entry::new(Channel::Web) }),
            ("call", Entry { contacts: 1, assigned: [7].into(), ..Entry::new(Channel::Voice) }),
            ("mail", Entry { contacts: 1, messages: 1, ..Entry::new(Channel::Email) }),
        ];
        let node = [
            ("chat", NodeEntry { records: vec![record(Channel::Web, "served")], messages: 3 }),
            ("call", NodeEntry { records: vec![record(Channel::Voice, "served")], messages: 0 }),
            ("mail", NodeEntry { records: vec![record(Channel::Email, "abandoned_waiting")], messages: 1 }),
        ];
        let conversations = node.map(|(id, entry)| (id.to_owned(), entry)).into();
        (own.map(|(id, entry)| (id.to_owned(), entry)).into(), NodeLedger { conversations, ended: 3 })
    }

    #[test]
    fn every_planted_difference_is_caught_and_named() {
        type Plant = fn(&mut NodeEntry);
        let planted: [(&str, Plant); 9] = [
            ("mail", |lost| lost.records.clear()),
            ("call", |doubled| doubled.records.push(record(Channel::Voice, "abandoned_waiting"))),
            ("chat", |message_lost| message_lost.messages -= 1),
            ("mail", |message_doubled| message_doubled.messages += 1),
            ("call", |dropped| dropped.records[0].exit = "abandoned_waiting".into()),
            ("mail", |served_by_nobody| served_by_nobody.records[0].exit = "served".into()),
            ("chat", |other_exit| other_exit.records[0].exit = "customer_left".into()),
            ("mail", |failed| failed.records[0].exit = "failed".into()),
            ("stranger", |invented| invented.records.push(record(Channel::Wechat, "served"))),
        ];
        let (own, sound) = ledgers();
        assert!(compare(&own, &sound, 3, true).agree);
        for (at, (id, plant)) in planted.into_iter().enumerate() {
            let mut node = sound.clone();
            plant(node.conversations.entry(id.to_owned()).or_default());
            let result = compare(&own, &node, 3, true);
            let named: Vec<_> = result.differences.iter().map(|one| one.conversation.as_str()).collect();
            assert_eq!((result.agree, named), (false, vec![id]), "fault {at}");
            assert_eq!((result.lost, result.lost_messages), (u64::from(at == 0 || at == 7), u64::from(at == 2)), "fault {at}");
        }
        assert!(!compare(&own, &sound, 4, true).agree, "a contact that was counted and never ended");
    }

    #[test]
    fn a_failed_call_is_lost_unless_the_drill_saw_its_node_die() {
        for (is_cut, records, expected) in [(true, 1, (true, 0, 1)), (false, 1, (false, 1, 0)), (true, 0, (false, 1, 0))] {
            let own = [("call".to_owned(), Entry { contacts: 1, is_cut, ..Entry::new(Channel::Voice) })].into();
            let entry = NodeEntry { records: vec![record(Channel::Voice, "failed"); records], messages: 0 };
            let result = compare(&own, &NodeLedger { conversations: [("call".to_owned(), entry)].into(), ended: 1 }, 1, true);
            assert_eq!((result.agree, result.lost, result.cut_calls), expected);
        }
    }

    #[test]
    fn a_shard_checks_only_its_own_conversations() {
        let (mut own, node) = ledgers();
        own.remove("call");
        assert!(compare(&own, &node, 3, false).agree);
        own.insert("lost".into(), Entry { contacts: 1, ..Entry::new(Channel::Web) });
        assert_eq!(compare(&own, &node, 3, false).differing, 1);
    }
}
