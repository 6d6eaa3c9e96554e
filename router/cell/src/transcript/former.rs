//! Transcripts of a tenant that has moved: each cell keeps the items that it gave, and whoever reads puts them together.
//!
//! So a move copies no text, and what was said goes when its own log lets it go. Every node has a replica of every cell of its
//! shard. What a tenant said in another shard, or before it was there, is read from the history.

use super::Transcripts;
use super::thread::{Found, Thread};
use crate::primitive::atomic::{AtomicBool, Ordering};
use crate::primitive::{Arc, PoisonError, RwLock, Weak};
use std::collections::HashMap;
use tidegate_core::{Abode, Move, Tenant};
use tidegate_model::output::{Moved, Output};
use tidegate_model::{ConversationId, ShardId, TenantId};

/// The other cells in which tenants have been.
#[derive(Default)]
pub(super) struct Former {
    /// Most cells never have one.
    any: AtomicBool,
    by_tenant: RwLock<HashMap<TenantId, Vec<Weak<Transcripts>>>>,
}

impl Transcripts {
    /// A tenant's items stand in these, too.
    pub fn share_with(&self, tenant: TenantId, others: Vec<Weak<Self>>) {
        self.former.by_tenant.write().unwrap_or_else(PoisonError::into_inner).insert(tenant, others);
        self.former.any.store(true, Ordering::Release);
    }

    /// Whether a tenant's items stand in other cells too.
    pub(crate) fn is_shared(&self, tenant: TenantId) -> bool {
        !self.others(tenant).is_empty()
    }

    pub(super) fn others(&self, tenant: TenantId) -> Vec<Arc<Self>> {
        if !self.former.any.load(Ordering::Acquire) {
            return Vec::new();
        }
        let by_tenant = self.former.by_tenant.read().unwrap_or_else(PoisonError::into_inner);
        by_tenant.get(&tenant).into_iter().flatten().filter_map(Weak::upgrade).collect()
    }

    /// Looks at a conversation here and in `others`, wherever it is known.
    pub(super) fn look<'t, R>(
        &'t self,
        others: &'t [Arc<Self>],
        (tenant, conversation): (TenantId, ConversationId),
        look: impl Fn(&Thread) -> R,
    ) -> impl Iterator<Item = (&'t Self, R)> {
        std::iter::once(self).chain(others.iter().map(|other| &**other)).filter_map(move |index| {
            let shard = index.shard(conversation).read().unwrap_or_else(PoisonError::into_inner);
            Some((index, look(shard.get(&(tenant.0, conversation.0))?)))
        })
    }
}

pub(crate) fn changes_shard(made: &Move) -> bool {
    ShardId::of_cell(made.from).0 != ShardId::of_cell(made.to).0
}

/// Whether no other cell of this shard has items that belong to the tenant's transcripts.
pub(crate) fn is_unshared(machine: &Tenant) -> bool {
    machine.moves().last().is_none_or(changes_shard)
}

/// Whether the tenant went from this cell to another shard, and was released.
pub(crate) fn has_left_shard(machine: &Tenant) -> bool {
    machine.abode() == Abode::Away && machine.moves().last().is_some_and(changes_shard)
}

/// Whether these outputs bring a tenant back that has been in another shard since it left this cell. Its conversations went on there, so
/// the items that this cell still has would pass for their ends.
pub(crate) fn returns_from_another_shard<'m>(outputs: &[Output], machine: impl FnOnce() -> Option<&'m Tenant>) -> bool {
    outputs.iter().any(|output| matches!(output, Output::Moved(Moved::Came)))
        && machine().is_some_and(|machine| ends_a_trip_to_another_shard(machine.moves()))
}

fn ends_a_trip_to_another_shard(moves: &[Move]) -> bool {
    let left = moves.last().and_then(|last| moves.iter().rposition(|made| made.from == last.to));
    left.is_some_and(|left| moves[left..].iter().any(changes_shard))
}

/// One transcript of all items that cells have of a conversation: the newest, and what leads up to it without a gap. One cell may remember
/// what came before something that another has let go, or before the conversation began anew. O(n log n).
pub(super) fn joined<T>(mut items: Vec<(T, Found)>) -> Vec<(T, Found)> {
    items.sort_by_key(|(_, found)| (found.at, found.n));
    let begins = items.windows(2).rposition(|pair| pair[0].1.n.checked_add(1) != Some(pair[1].1.n));
    items.split_off(begins.map_or(0, |before| before + 1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transcript::Added;
    use proptest::prelude::*;
    use tidegate_model::Timestamp;
    use tidegate_model::output::Item;

    const TENANT: TenantId = TenantId(1);
    const TALK: ConversationId = ConversationId(2);

    fn cells() -> [Arc<Transcripts>; 3] {
        let all = [(); 3].map(|()| Arc::new(Transcripts::detached()));
        for one in &all {
            one.share_with(TENANT, all.iter().filter(|other| !Arc::ptr_eq(one, other)).map(Arc::downgrade).collect());
        }
        all
    }

    fn add(cell: &Transcripts, n: u32, at: u64) {
        cell.add(TENANT, &Added { conversation: TALK, n, at: Timestamp(at), item: Item::Transferred, entry: at, body: None });
    }

    fn numbers(cell: &Transcripts, after: u32, max: usize) -> Vec<u32> {
        cell.read(TENANT, TALK, after, max).expect("no bodies").expect("known").iter().map(|item| item.n).collect()
    }

    proptest! {
        #[test]
        fn wherever_items_were_given_every_cell_reads_them_all(
            items in prop::collection::vec((0_usize..3, 0_u64..2), 1..40), after in 0_u32..42, max in 1_usize..42,
        ) {
            let (cells, mut at) = (cells(), 0);
            for (n, (cell, later)) in (1..).zip(&items) {
                at += later;
                add(&cells[*cell], n, at);
            }
            let head = items.len() as u32;
            for cell in &cells {
                prop_assert_eq!(cell.head(TENANT, TALK), head);
                prop_assert_eq!(numbers(cell, after, max), (after + 1..=head).take(max).collect::<Vec<_>>());
            }
        }
    }

    #[test]
    fn a_cell_drops_its_old_items_only_if_the_tenant_was_in_another_shard_meanwhile() {
        use tidegate_model::{CellId, Seq};
        let drops = |cells: &[u32]| {
            let made = |pair: &[u32]| Move { from: CellId(pair[0]), to: CellId(pair[1]), left: Seq(1), came: None };
            ends_a_trip_to_another_shard(&cells.windows(2).map(made).collect::<Vec<_>>())
        };
        assert!(drops(&[1, 65, 1]) && drops(&[1, 2, 65, 2, 1]) && drops(&[65, 64, 65]));
        assert!(!drops(&[1, 64, 1]) && !drops(&[1, 65]) && !drops(&[1, 65, 1, 2, 1]));
    }

    #[test]
    fn what_came_before_a_gap_or_a_new_beginning_is_not_shown() {
        let [one, two, three] = cells();
        for (cell, n) in [(&one, 1), (&one, 2), (&two, 3), (&one, 4), (&one, 5)] {
            add(cell, n, u64::from(n));
        }
        two.forget_before(4);
        assert_eq!(numbers(&three, 0, 9), [4, 5]);
        add(&three, 1, 9);
        assert_eq!((numbers(&one, 0, 9), one.head(TENANT, TALK)), (vec![1], 1));
    }
}
