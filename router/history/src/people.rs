//! Tells the agents apart who have had one seat, by when each was removed from it.

use crate::sql::{Db, Row, params};
use crate::{Error, History, Labels, store};
use std::collections::BTreeMap;
use std::ops::Range;
use tidegate_model::{SeatId, TenantId, Timestamp};

/// An agent who was removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FormerAgent {
    pub name: String,
    pub is_ai: bool,
    pub removed_at: Timestamp,
}

/// A tenant's former agents by seat, the earliest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FormerAgents(BTreeMap<SeatId, Vec<FormerAgent>>);

impl FormerAgents {
    pub fn read(db: &mut Db, tenant: TenantId) -> Result<Self, Error> {
        let (mut all, sql) =
            (Self::default(), "SELECT seat, name, is_ai, removed_ms FROM former_agent WHERE tenant = ?1 ORDER BY seat, removals");
        db.scan(sql, params![tenant.0], |row| {
            let agent = FormerAgent { name: row.text(1).to_owned(), is_ai: row.int(2) > 0, removed_at: Timestamp(row.int(3)) };
            all.0.entry(SeatId(row.int(0))).or_default().push(agent);
        })?;
        Ok(all)
    }

    fn of(&self, seat: SeatId) -> &[FormerAgent] {
        self.0.get(&seat).map_or(&[], Vec::as_slice)
    }

    /// How many agents had been removed from the seat before the one who had it then; none if that one still has it.
    pub fn removals_at(&self, seat: SeatId, at: Timestamp) -> Option<u32> {
        self.of(seat).iter().position(|agent| at <= agent.removed_at).map(|count| count as u32)
    }

    /// Who had the seat at that time, unless they still have it.
    pub fn at(&self, seat: SeatId, at: Timestamp) -> Option<&FormerAgent> {
        self.of(seat).iter().find(|agent| at <= agent.removed_at)
    }
}

impl Labels {
    /// The name of the agent who had a seat at some time, and whether it is an AI agent.
    pub fn agent_at(&self, seat: SeatId, at: Timestamp) -> Option<(&str, bool)> {
        let former = self.former.at(seat, at).map(|agent| (agent.name.as_str(), agent.is_ai));
        former.or_else(|| self.agents.get(&seat).map(|(name, is_ai)| (name.as_str(), *is_ai)))
    }

    /// When the agent had the seat who had it `at`. By default that is its latest agent, even if they have been removed.
    pub fn tenure(&self, seat: SeatId, at: Option<Timestamp>) -> Range<Timestamp> {
        let former = self.former.of(seat);
        let is_vacant = self.agents.get(&seat).is_none_or(|(name, _)| name.is_empty());
        let latest = former.len().saturating_sub(is_vacant.into());
        let place = at.map_or(latest, |at| former.partition_point(|agent| agent.removed_at < at));
        let end = |agent: &FormerAgent| Timestamp(agent.removed_at.0 + 1);
        former[..place].last().map_or(Timestamp(0), end)..former.get(place).map_or(END_OF_TIME, end)
    }
}

/// The latest time that SQL compares rightly.
pub(crate) const END_OF_TIME: Timestamp = Timestamp(i64::MAX.cast_unsigned());

impl History {
    /// The seat, name and time of removal of each agent who was removed from one of these seats, the earliest first. Blocking.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn former_agents(&self, tenant: TenantId, seats: &[SeatId]) -> Result<Vec<(SeatId, String, Timestamp)>, Error> {
        self.catch_up();
        self.read(|db| {
            let (mut all, sql) =
                (Vec::new(), "SELECT name, removed_ms FROM former_agent WHERE tenant = ?1 AND seat = ?2 ORDER BY removals");
            for seat in seats {
                db.scan(sql, params![tenant.0, seat.0], |row| all.push((*seat, row.text(0).to_owned(), Timestamp(row.int(1)))))?;
            }
            Ok(all)
        })
    }

    /// The time that surely belongs to the agent who has a seat after so many `removals`. Blocking.
    ///
    /// If the last removal was not recorded, everything up to the latest time at which it can have been is left out.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn own_tenure(&self, tenant: TenantId, seat: SeatId, removals: u32) -> Result<Range<Timestamp>, Error> {
        let Some(before) = removals.checked_sub(1) else { return Ok(Timestamp(0)..END_OF_TIME) };
        let is_current = self.catch_up();
        self.read(|db| {
            let sql = "SELECT removed_ms FROM former_agent WHERE tenant = ?1 AND seat = ?2 AND removals = ?3";
            let removed = match db.int(sql, params![tenant.0, seat.0, before])? {
                Some(at) => at,
                None if is_current => {
                    let gap = db.all("SELECT since_ms FROM log_cursor", params![], |row: &dyn Row| row.int(0))?.into_iter().max();
                    store::progress(db, TenantId(0), "former_agent")?.0.0.max(gap.unwrap_or(0))
                }
                None => return Ok(END_OF_TIME..END_OF_TIME),
            };
            Ok(Timestamp(removed + 1)..END_OF_TIME)
        })
    }
}
