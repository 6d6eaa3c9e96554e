//! A node's table as its part of the cluster's: a token is good at every node, and ended at every node, wherever that was done.
//!
//! Any node may change a token and none waits for a leader, so two changes may cross. Rows are joined, not replaced: whatever order they
//! come in, every node ends with the same one. A revoked token stays revoked, of two secrets the later counts, and the last use is the last
//! one anywhere. A version here is a digest of the row: it tells that two differ, not which is newer.

use super::{Before, DEAD_KEPT_MS, Row, Share, Tokens};
use crate::replicated::{Digests, Name, Object, Shelf, Version, bucket_of};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tidegate_model::ids::TenantId;

/// What a token is called among the cluster's objects; nothing for what is no token's id.
pub fn name_of(id: &str) -> Option<Name> {
    Some(Name { tenant: TenantId(0), of: u128::from_str_radix(id, 16).ok()? })
}

impl Row {
    /// What both together say. Whichever joins whichever, and however often, the result is one.
    fn joined(&self, other: &Self) -> Self {
        let (later, earlier) =
            if (self.changed_ms, &self.hash) >= (other.changed_ms, &other.hash) { (self, other) } else { (other, self) };
        let used = |row: &Self| row.last_used_ms.load(Ordering::Relaxed);
        let revoked_ms = [later.revoked_ms, earlier.revoked_ms].into_iter().flatten().min();
        let before = later.twin(earlier).or_else(|| later.before.clone()).filter(|_| revoked_ms.is_none());
        Self { revoked_ms, before, last_used_ms: AtomicU64::new(used(later).max(used(earlier))), ..later.copy() }
    }

    /// One request that reached two nodes at once has made one token with two secrets. Either may be the one that its sender kept.
    fn twin(&self, earlier: &Self) -> Option<Before> {
        let unrotated = [self, earlier].into_iter().filter(|row| row.changed_ms == row.created_ms);
        let hashes = unrotated.flat_map(|row| [Some(&row.hash), row.before.as_ref().map(|before| &before.hash)]).flatten();
        let hash = hashes.filter(|hash| **hash != self.hash && self.changed_ms == self.created_ms).max()?;
        Some(Before { hash: hash.clone(), until_ms: self.expires_ms })
    }

    fn object(&self) -> Option<Object> {
        let body = serde_json::to_vec(self).ok()?;
        let digest = blake3::hash(&body);
        let (term, rest) = digest.as_bytes().split_first_chunk()?;
        let version = Version {
            generation: 1,
            is_grave: false,
            term: u64::from_le_bytes(*term),
            revision: u32::from_le_bytes(*rest.first_chunk()?),
        };
        Some(Object { name: name_of(&self.id)?, owner: 0, version, body })
    }

    fn is_of(&self, tenants: &BTreeSet<TenantId>) -> bool {
        self.tenant.is_some_and(|tenant| tenants.contains(&TenantId(tenant)))
    }

    /// Ended for so long that no list has it any more.
    fn is_forgotten(&self, now: u64) -> bool {
        now >= self.ended_ms().saturating_add(DEAD_KEPT_MS)
    }
}

impl Tokens {
    fn objects(&self) -> Vec<Object> {
        let now = (self.now)();
        self.rows.load().values().filter(|row| !row.is_forgotten(now)).filter_map(|row| row.object()).collect()
    }

    /// The rows that others' rows change here, or add. A share that is full takes no more of the dead.
    fn news(&self, rows: &BTreeMap<String, Arc<Row>>, theirs: &[Row], now: u64) -> Vec<Row> {
        let (mut news, mut used) = (Vec::new(), HashMap::<_, usize>::new());
        rows.values().for_each(|row| *used.entry(Share::of(&row.name, row.tenant)).or_default() += 1);
        let limit = self.limit.load(std::sync::atomic::Ordering::Relaxed);
        let is_full = |share| used.get(&share).is_some_and(|used| *used >= Share::rows_max(share, limit));
        for row in theirs.iter().filter(|row| !row.is_of(&self.deleted.lock())) {
            let next = match rows.get(&row.id) {
                Some(own) => own.joined(row),
                None if row.is_forgotten(now) || is_full(Share::of(&row.name, row.tenant)) && !row.is_alive(now) => continue,
                None => row.copy(),
            };
            if rows.get(&row.id).is_none_or(|own| own.object() != next.object()) {
                news.push(next);
            }
        }
        news
    }
}

impl Shelf for Tokens {
    fn read(&self, names: &[Name]) -> Vec<Object> {
        let (rows, now) = (self.rows.load(), (self.now)());
        let named =
            rows.values().filter(|row| !row.is_forgotten(now) && name_of(&row.id).is_some_and(|name| names.contains(&name)));
        named.filter_map(|row| row.object()).collect()
    }

    fn owned(&self, _: TenantId, _: u64) -> Vec<Object> {
        Vec::new()
    }

    fn keep(&self, objects: &[Object]) -> io::Result<()> {
        let sound = |object: &Object| {
            serde_json::from_slice::<Row>(&object.body).ok().filter(|row| row.is_sound() && name_of(&row.id) == Some(object.name))
        };
        let theirs: Vec<Row> = objects.iter().filter_map(sound).collect();
        if self.news(&self.rows.load(), &theirs, (self.now)()).is_empty() {
            return Ok(());
        }
        let taken = self.change(|rows, now| {
            for row in self.news(rows, &theirs, now) {
                rows.insert(row.id.clone(), Arc::new(row));
            }
            Ok(())
        });
        taken.map_err(io::Error::other)
    }

    fn remove_tenants(&self, tenants: &BTreeSet<TenantId>) -> io::Result<()> {
        {
            // A change that is under way ends first, so that its rows are seen below.
            let _writing = self.writing.lock();
            self.deleted.lock().extend(tenants);
        }
        if !self.rows.load().values().any(|row| row.is_of(tenants)) {
            return Ok(());
        }
        let removed = self.change(|rows, _| {
            rows.retain(|_, row| !row.is_of(tenants));
            Ok(())
        });
        removed.map_err(io::Error::other)
    }

    fn digests(&self) -> Vec<u64> {
        let mut digests = Digests::default();
        self.objects().iter().for_each(|object| digests.turn(&object.name, &object.version));
        digests.all()
    }

    fn buckets(&self, wanted: &[usize]) -> Vec<Object> {
        self.objects().into_iter().filter(|object| wanted.binary_search(&bucket_of(&object.name)).is_ok()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::auth::{NewToken, Role};
    use proptest::prelude::*;

    fn now() -> u64 {
        1_800_000_000_000
    }

    struct Node {
        table: Tokens,
        _dir: tempfile::TempDir,
    }

    impl Node {
        fn new() -> Self {
            let dir = tempfile::tempdir().expect("a directory");
            Self { table: Tokens::open(&dir.path().join("tokens.json"), b"the cluster's secret", now).expect("opened"), _dir: dir }
        }

        /// Takes over what another one has that differs, as nodes do every two seconds.
        fn hears(&self, other: &Self) {
            let (ours, theirs) = (self.table.digests(), other.table.digests());
            let differ: Vec<usize> = (0..ours.len()).filter(|bucket| ours[*bucket] != theirs[*bucket]).collect();
            self.table.keep(&other.table.buckets(&differ)).expect("kept");
        }
    }

    fn new(name: &str) -> NewToken {
        NewToken { name: name.to_owned(), role: Role::Operator, tenant: None, seat: None, life_s: 3_600 }
    }

    #[test]
    fn what_one_node_made_the_other_one_honours_and_may_end() {
        let (one, other) = (Node::new(), Node::new());
        let made = one.table.create(&new("shop")).expect("made");
        assert!(other.table.check(&made.text).is_none());
        other.hears(&one);
        assert_eq!(other.table.check(&made.text), one.table.check(&made.text));
        let rotated = other.table.rotate(&made.view.id, 60).expect("rotated");
        one.hears(&other);
        assert!(one.table.check(&rotated.text).is_some() && one.table.check(&made.text).is_some(), "both for a while");
        one.table.revoke(&made.view.id).expect("revoked");
        // Its last word is an old one.
        one.hears(&other);
        other.hears(&one);
        assert!(
            [&one, &other]
                .iter()
                .all(|node| node.table.check(&rotated.text).is_none() && node.table.list()[0].revoked_ms.is_some())
        );
        assert_eq!(one.table.digests(), other.table.digests());
    }

    #[test]
    fn both_secrets_of_a_token_that_two_nodes_created_at_once_work_until_it_is_rotated() {
        let (one, other) = (Node::new(), Node::new());
        let id = one.table.id_of_request(&[7; 32], 1_000);
        let texts = [&one, &other].map(|node| node.table.create_as(&new("shop"), Some(id.clone())).expect("made").text);
        one.hears(&other);
        other.hears(&one);
        assert!([&one, &other].iter().all(|node| texts.iter().all(|text| node.table.check(text).is_some())));
        assert_eq!(one.table.digests(), other.table.digests());
        one.table.rotate(&id, 0).expect("rotated");
        other.hears(&one);
        assert!(texts.iter().all(|text| other.table.check(text).is_none()));
    }

    #[test]
    fn a_deleted_tenants_token_does_not_come_back_from_another_node() {
        let (one, other) = (Node::new(), Node::new());
        let [gone, kept] = [7, 8].map(|id| one.table.create(&NewToken { tenant: Some(TenantId(id)), ..new("t") }).expect("made"));
        other.hears(&one);
        other.table.remove_tenants(&[TenantId(7)].into()).expect("removed");
        other.hears(&one);
        assert!(other.table.check(&gone.text).is_none() && other.table.check(&kept.text).is_some());
        assert_eq!(other.table.list().len(), 1);
    }

    #[test]
    fn what_is_no_row_is_passed_over() {
        let (one, other) = (Node::new(), Node::new());
        one.table.create(&new("shop")).expect("made");
        let [sound] = one.table.objects().try_into().expect("one");
        let elsewhere = Object { name: name_of("ff").expect("a name"), ..sound.clone() };
        let torn = Object { body: sound.body[..sound.body.len() / 2].to_vec(), ..sound };
        other.table.keep(&[elsewhere, torn]).expect("passed over");
        assert!(other.table.list().is_empty());
    }

    proptest! {
        /// Nodes change tokens, use them and hear each other in any order: in the end all have the same, and nobody has lost a revocation.
        #[test]
        fn however_changes_cross_all_come_to_the_same(acts in proptest::collection::vec((0_usize..3, 0_usize..3, 0_u8..6), 0..40)) {
            let nodes = [Node::new(), Node::new(), Node::new()];
            let (mut texts, mut revoked) = (Vec::new(), Vec::new());
            for (at, from, act) in acts {
                let node = &nodes[at].table;
                let id = node.list().get(from).map(|row| row.id.clone());
                match (act, id) {
                    (0, _) => texts.push(node.create(&new("t")).expect("made").text),
                    (1, Some(id)) => texts.extend(node.rotate(&id, 9).ok().map(|minted| minted.text)),
                    (2, Some(id)) => {
                        node.revoke(&id).expect("revoked");
                        revoked.push(id);
                    }
                    (3, _) => drop(texts.iter().map(|text| node.check(text)).collect::<Vec<_>>()),
                    _ => nodes[at].hears(&nodes[from]),
                }
            }
            for _ in 0..2 {
                for (at, from) in [(0, 1), (0, 2), (1, 0), (2, 0)] {
                    nodes[at].hears(&nodes[from]);
                }
            }
            let lists = nodes.each_ref().map(|node| node.table.list());
            prop_assert!(lists[0] == lists[1] && lists[1] == lists[2], "{lists:?}");
            prop_assert!(revoked.iter().all(|id| lists[0].iter().any(|row| row.id == *id && row.revoked_ms.is_some())));
            for text in &texts {
                let good = nodes.each_ref().map(|node| node.table.check(text).is_some());
                prop_assert!(good == [good[0]; 3]);
            }
        }
    }
}
