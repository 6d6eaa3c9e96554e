//! Writes the log of a new group from records that were committed elsewhere, with this node as its only voter.

use crate::codec::disk::{Head, HeadBody, State, heads, parts_of};
use crate::log::entry::{Member, Members, Membership, Reign, Stamp, Vote};
use crate::{Config, Index, Place, RefoundError};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_journal::rng::SplitMix64;
use tidegate_journal::{Disk, Journal, Position, Record, Writer};
use tidegate_model::{CellId, Term};

/// The term of every imported record.
const TERM: u64 = 1;
const SYNC_BYTES: usize = 8 << 20;

/// A log that is being written. It is of no use until [`Self::finish`] has returned.
pub struct Import<D: Disk> {
    writer: Writer<D>,
    /// How many records each of the journal's groups has.
    counts: BTreeMap<u32, u64>,
    cell: CellId,
    last: Stamp,
}

impl<D: Disk> Import<D> {
    /// Begins on an empty disk. Unless the records will be `whole`, a snapshot must stand for those before [`Self::last`].
    pub fn begin(disk: D, config: &Config, cell: CellId, whole: bool) -> Result<Self, RefoundError> {
        let (journal, _) = Journal::open(disk, config.journal.clone())?;
        let mut random = SplitMix64::new(config.entropy);
        let member = Member { node: config.node, life: random.next_u64().max(1) };
        let first = Stamp { reign: Reign { term: TERM, leader: member }, index: 1 };
        let members = Members { voters: vec![BTreeSet::from([member])], all: BTreeSet::from([member]) };
        let mut state = State { life: member.life, origin: random.next_u64().max(1), ..State::default() };
        if !whole {
            state.base = Some(first);
            state.members = Membership { stamp: Some(first), members: members.clone() };
        }
        let mut import = Self { writer: journal.writer()?, counts: BTreeMap::new(), cell, last: first };
        import.write_head(CellId::NONE, &Head::Node(config.node))?;
        import.write_head(cell, &Head::State { fresh: true, state })?;
        if whole {
            import.write_head(cell, &Head::Entry { stamp: first, again: false, body: HeadBody::Members(members) })?;
        }
        Ok(import)
    }

    /// The last record so far.
    pub fn last(&self) -> Index {
        Index(self.last.index)
    }

    /// Adds one record, and gives the places of its parts.
    pub fn append(&mut self, parts: &[Vec<u8>]) -> Result<Vec<Place>, RefoundError> {
        let group = parts_of(self.cell);
        let first_part = self.counts.get(&group).copied().unwrap_or(0) + 1;
        let places = parts.iter().map(|part| Ok(Place(self.write(group, part)?.to_bits()))).collect::<Result<_, RefoundError>>()?;
        let body = HeadBody::Packet { term: TERM, number: self.last.index, parts: parts.len() as u32, first_part };
        self.last.index += 1;
        self.write_head(self.cell, &Head::Entry { stamp: self.last, again: false, body })?;
        if self.writer.pending_bytes() >= SYNC_BYTES {
            self.writer.sync()?;
        }
        Ok(places)
    }

    /// Commits all records. The group's first election is for a term later than `after`.
    pub fn finish(mut self, after: Term) -> Result<(), RefoundError> {
        let reign = Reign { term: after.0.max(TERM) + 1, ..self.last.reign };
        self.write_head(self.cell, &Head::Vote(Vote { reign, granted: false }))?;
        self.write_head(self.cell, &Head::Committed(self.last))?;
        self.writer.close()?;
        Ok(())
    }

    fn write_head(&mut self, cell: CellId, head: &Head) -> Result<(), RefoundError> {
        let mut payload = Vec::new();
        head.put(&mut payload);
        self.write(heads(cell), &payload).map(drop)
    }

    fn write(&mut self, group: u32, payload: &[u8]) -> Result<Position, RefoundError> {
        let count = self.counts.entry(group).or_default();
        *count += 1;
        Ok(self.writer.append_one(Record { group, index: *count, payload })?)
    }
}
