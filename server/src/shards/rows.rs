//! A tenant's [`Row`] in the directory, and the rules by which a [`Change`] may alter it. There is no I/O here.

use crate::config::{Layout, Placed, PublicName};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_model::{CellId, ShardId, TenantId};

/// Where a tenant is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Entry {
    /// While it moves, the shard that it leaves.
    pub(crate) shard: ShardId,
    /// How many moves between shards it has begun.
    pub(crate) move_number: u32,
    pub(crate) region: Option<String>,
    pub(crate) state: State,
    /// Whether its move can no longer be aborted.
    pub(crate) is_committed: bool,
    /// The cell that still has copies to remove after a move.
    pub(crate) leftover: Option<(ShardId, CellId)>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum State {
    #[default]
    Active,
    Moving {
        to: ShardId,
        cell: CellId,
    },
    /// For ever, so that the id is not used again.
    Deleted,
}

/// What is stored of a tenant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Row {
    pub(super) tenant: TenantId,
    pub(super) entry: Entry,
    pub(super) names: BTreeSet<PublicName>,
}

/// A change of one row. Each can be repeated after a lost answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Change {
    Create {
        shard: ShardId,
        region: Option<String>,
    },
    /// Gives a region to a tenant that has none. Its shard must be in it.
    Pin {
        region: String,
    },
    Names {
        add: Vec<PublicName>,
        remove: Vec<PublicName>,
    },
    /// `move_number` is the row's before the move.
    BeginMove {
        move_number: u32,
        to: ShardId,
        cell: CellId,
    },
    CommitMove {
        move_number: u32,
    },
    /// `home` is the cell of the old shard that has the tenant's keys and files.
    FinishMove {
        move_number: u32,
        home: CellId,
    },
    AbortMove {
        move_number: u32,
    },
    /// The leftover copies are gone.
    EndMove {
        move_number: u32,
    },
    Delete,
    /// A restored shard has copies of a tenant that had left it, in the cell `home`.
    AddLeftover {
        shard: ShardId,
        home: CellId,
    },
}

/// Why a change was not made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub(crate) enum ChangeError {
    /// The change may have been made all the same.
    #[error("shard 1, which keeps the directory of tenants, has no leader that this node can reach")]
    Unavailable,
    #[error("a tenant with this id exists in shard {}, or was deleted", .0.shard)]
    Exists(Entry),
    #[error("the tenant is moving, has moved or was deleted")]
    Conflict(Entry),
    #[error("the {} {} belongs to another tenant", .name.sort, .name.value)]
    Taken { name: PublicName, by: TenantId },
    #[error("there is no such tenant")]
    UnknownTenant,
    #[error("shard {0} is not listed in the configuration of shard 1's leader")]
    UnknownShard(ShardId),
    #[error("the shard is not in the tenant's region")]
    WrongRegion,
    #[error("the tenant has too many inboxes, addresses and numbers; remove some first")]
    TooManyNames,
}

/// The owners of names.
pub(super) type Owners = BTreeMap<PublicName, TenantId>;

/// The owners of a name and of the patterns that cover it, the closest first.
pub(super) fn owners_of<'a>(owners: &'a Owners, name: &'a PublicName) -> impl Iterator<Item = TenantId> + 'a {
    let stem = name.value.trim_end_matches('*');
    let ends = std::iter::once(stem.len()).chain(stem.char_indices().rev().map(|(at, _)| at));
    // Only numbers have patterns, and they are short. A request may bring a name of any length.
    let ends = ends.filter(move |end| *end <= 64 && name.sort.starts_with("number"));
    let wider = ends.filter_map(move |end| owners.get(&PublicName::new(&name.sort, &format!("{}*", &stem[..end]))));
    owners.get(name).into_iter().chain(wider).copied()
}

/// The owners of all names that overlap this one.
pub(super) fn rivals_of<'a>(owners: &'a Owners, name: &'a PublicName) -> impl Iterator<Item = TenantId> + 'a {
    let stem = name.value.strip_suffix('*').filter(|_| name.sort.starts_with("number"));
    let narrower = stem.into_iter().flat_map(move |stem| {
        let from = owners.range(PublicName::new(&name.sort, stem)..);
        from.take_while(move |(other, _)| other.sort == name.sort && other.value.starts_with(stem)).map(|(_, tenant)| *tenant)
    });
    owners_of(owners, name).chain(narrower)
}

impl Row {
    pub(super) fn new(tenant: TenantId, entry: Entry) -> Self {
        Self { tenant, entry, names: BTreeSet::new() }
    }
}

impl Change {
    /// The row after the change. `rival` finds another tenant that has a name.
    pub(super) fn apply(
        self,
        tenant: TenantId,
        before: Option<Row>,
        layout: &Layout,
        rival: impl Fn(&PublicName) -> Option<TenantId>,
    ) -> Result<Row, ChangeError> {
        let check_place = |id: ShardId, region: &Option<String>| {
            let shard = layout.shard(id).ok_or(ChangeError::UnknownShard(id))?;
            if region.is_some() && shard.region != *region { Err(ChangeError::WrongRegion) } else { Ok(()) }
        };
        let Some(Row { mut entry, mut names, .. }) = before else {
            let Self::Create { shard, region } = self else { return Err(ChangeError::UnknownTenant) };
            // A request over the API must not place a configured tenant elsewhere because it came first.
            let Placed { shard, region } = layout.tenants.get(&tenant).cloned().unwrap_or(Placed { shard, region });
            check_place(shard, &region)?;
            return Ok(Row::new(tenant, Entry { shard, region, ..Entry::default() }));
        };
        let number = entry.move_number;
        match (self, entry.state) {
            (Self::Create { shard, region }, _) => {
                if entry != (Entry { shard, region, ..Entry::default() }) {
                    return Err(ChangeError::Exists(entry));
                }
            }
            (Self::Pin { region }, State::Active) if entry.region.as_ref().is_none_or(|own| *own == region) => {
                entry.region = Some(region);
                check_place(entry.shard, &entry.region)?;
            }
            (Self::Names { add, remove }, State::Active | State::Moving { .. }) => {
                names.retain(|name| !remove.contains(name));
                for name in add {
                    if let Some(by) = rival(&name).filter(|_| !names.contains(&name)) {
                        return Err(ChangeError::Taken { name, by });
                    }
                    names.insert(name);
                }
            }
            (Self::BeginMove { move_number, to, cell }, State::Active)
                if move_number == number && to != entry.shard && entry.leftover.is_none() =>
            {
                check_place(to, &entry.region)?;
                (entry.state, entry.move_number) = (State::Moving { to, cell }, number + 1);
            }
            (Self::BeginMove { move_number, to, cell }, state)
                if state == (State::Moving { to, cell }) && Some(number) == move_number.checked_add(1) => {}
            (Self::CommitMove { move_number }, State::Moving { .. }) if move_number == number => entry.is_committed = true,
            (Self::FinishMove { move_number, home }, State::Moving { to, .. }) if move_number == number && entry.is_committed => {
                entry =
                    Entry { shard: to, state: State::Active, is_committed: false, leftover: Some((entry.shard, home)), ..entry };
            }
            (Self::AbortMove { move_number }, State::Moving { to, cell }) if move_number == number && !entry.is_committed => {
                (entry.state, entry.leftover) = (State::Active, Some((to, cell)));
            }
            // A repeat. The entry's shard says how the move has ended.
            (Self::FinishMove { move_number, .. } | Self::AbortMove { move_number }, State::Active) if move_number == number => {}
            (Self::EndMove { move_number }, State::Active | State::Deleted) if move_number == number => entry.leftover = None,
            (Self::AddLeftover { shard, home }, State::Active) if shard != entry.shard && entry.leftover.is_none() => {
                entry.leftover = Some((shard, home));
            }
            (Self::Delete, State::Active | State::Deleted) => (entry.state, names) = (State::Deleted, BTreeSet::new()),
            _ => return Err(ChangeError::Conflict(entry)),
        }
        Ok(Row { tenant, entry, names })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Shard;

    const TENANT: TenantId = TenantId(7);
    const FINISH: Change = Change::FinishMove { move_number: 1, home: CellId(1) };

    /// Shards 2 and 3 are in one region.
    fn apply(change: &Change, before: Option<&Row>) -> Result<Row, ChangeError> {
        let shard =
            |id| Shard { id: ShardId(id), cells: 1, region: (id > 1).then(|| "eu".into()), public_url: None, nodes: vec![] };
        let layout = Layout { shards: (1..=3).map(shard).collect(), ..Layout::default() };
        change.clone().apply(TENANT, before.cloned(), &layout, |name| (name.value == "taken").then_some(TenantId(8)))
    }

    fn create(shard: u32) -> Change {
        Change::Create { shard: ShardId(shard), region: Some("eu".into()) }
    }

    fn begin(move_number: u32, to: u32) -> Change {
        Change::BeginMove { move_number, to: ShardId(to), cell: CellId(1) }
    }

    fn add(name: &str) -> Change {
        Change::Names { add: vec![PublicName::inbox(name)], remove: Vec::new() }
    }

    #[test]
    fn every_change_can_be_repeated() {
        let mut row = None;
        for change in [
            create(2),
            add("shop"),
            begin(0, 3),
            Change::CommitMove { move_number: 1 },
            FINISH,
            Change::EndMove { move_number: 1 },
            begin(1, 2),
            Change::AbortMove { move_number: 2 },
            Change::Delete,
            Change::EndMove { move_number: 2 },
        ] {
            let next = apply(&change, row.as_ref()).expect("allowed");
            assert_ne!(row.as_ref(), Some(&next), "{change:?}");
            assert_eq!(apply(&change, Some(&next)).as_ref(), Ok(&next), "{change:?}");
            row = Some(next);
        }
        let entry =
            Entry { shard: ShardId(3), move_number: 2, region: Some("eu".into()), state: State::Deleted, ..Entry::default() };
        assert_eq!(row, Some(Row::new(TENANT, entry)));
    }

    #[test]
    fn a_change_is_refused_unless_its_condition_holds() {
        let active = apply(&create(2), None).expect("created");
        let moving = apply(&begin(0, 3), Some(&active)).expect("begun");
        let committed = apply(&Change::CommitMove { move_number: 1 }, Some(&moving)).expect("committed");
        let moved = apply(&FINISH, Some(&committed)).expect("finished");
        let deleted = apply(&Change::Delete, Some(&active)).expect("deleted");
        assert_eq!(apply(&create(1), None), Err(ChangeError::WrongRegion));
        assert_eq!(apply(&create(4), None), Err(ChangeError::UnknownShard(ShardId(4))));
        assert_eq!(apply(&add("shop"), None), Err(ChangeError::UnknownTenant));
        assert_eq!(apply(&begin(0, 1), Some(&active)), Err(ChangeError::WrongRegion));
        assert!(matches!(apply(&add("taken"), Some(&active)), Err(ChangeError::Taken { by: TenantId(8), .. })));
        for (change, row) in [(create(3), &active), (create(2), &deleted)] {
            assert_eq!(apply(&change, Some(row)), Err(ChangeError::Exists(row.entry.clone())));
        }
        for (change, row) in [
            (begin(1, 3), &active),
            (begin(1, 3), &moving),
            (Change::CommitMove { move_number: 0 }, &moving),
            (FINISH, &moving),
            (Change::AbortMove { move_number: 1 }, &committed),
            (begin(1, 2), &moved),
            (Change::Delete, &moving),
            (Change::Pin { region: "us".into() }, &active),
            (add("shop"), &deleted),
            (begin(0, 3), &deleted),
        ] {
            assert_eq!(apply(&change, Some(row)), Err(ChangeError::Conflict(row.entry.clone())), "{change:?}");
        }
    }

    #[test]
    fn a_number_belongs_to_its_longest_pattern_and_overlaps_all_that_it_covers() {
        let owners = [("44*", 1), ("4420*", 2), ("44201", 3)].map(|(number, id)| (PublicName::number(number), TenantId(id))).into();
        let owner = |number| owners_of(&owners, &PublicName::number(number)).next().map(|tenant| tenant.0);
        assert_eq!(["+44201", "44202", "4416", "45"].map(owner), [Some(3), Some(2), Some(1), None]);
        let rivals: BTreeSet<_> = rivals_of(&owners, &PublicName::number("442*")).map(|tenant| tenant.0).collect();
        assert_eq!(rivals, [1, 2, 3].into());
        assert_eq!(rivals_of(&owners, &PublicName::inbox("44201")).count(), 0);
    }

    #[test]
    fn a_stored_row_is_read() {
        let text = r#"{"tenant":7,"entry":{"shard":2,"move_number":1,"region":"eu","state":{"moving":{"to":3,"cell":1}},"is_committed":false,"leftover":null},"names":[{"sort":"inbox or line name","value":"shop"}]}"#;
        let row = [create(2), add("shop"), begin(0, 3)].iter().fold(None, |row, change| apply(change, row.as_ref()).ok());
        assert_eq!(serde_json::from_str(text).ok(), row);
    }
}
