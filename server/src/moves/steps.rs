//! What a node does next in a move, from the directory, its own replicas and what it remembers of its term. There is no I/O here.

use super::coming_to;
use crate::shards::Entry;
use tidegate_model::{CellId, ShardId};

/// In the order of a move. Each can be repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Copies keys, files, documents and policies while the source serves.
    Copy,
    /// From here on the move cannot be cancelled.
    Commit,
    /// Has the source pause the tenant, and waits until its history is stored.
    Export,
    /// Copies what has changed, and the notes and webhooks.
    CopyRest,
    Import,
    /// The directory names the new shard.
    Finish,
    /// The old shard drops the routing state.
    Release,
    /// The old shard, or the target of a cancelled move, overwrites its copies.
    Remove,
    End,
}

/// What a node sees of a tenant in its own shard.
#[derive(Clone, Copy, Debug)]
pub(super) struct Seen {
    /// Whether it leads the cell that [`home`] gives.
    pub(super) leads_home: bool,
    /// Whether that cell decides for the tenant.
    pub(super) has_arrived: bool,
    /// Whether any cell has the tenant, exported or not.
    pub(super) is_resident: bool,
    /// If a cell has it exported: whether the node leads that cell.
    pub(super) leads_export: Option<bool>,
    /// The last step that succeeded for this move in this term, with none failing since.
    pub(super) done: Option<Step>,
}

/// The cell of a shard whose leader must act; none if the shard has nothing to do.
pub(super) fn home(shard: ShardId, entry: &Entry) -> Option<CellId> {
    coming_to(shard, entry).or(entry.leftover.filter(|(other, _)| *other == shard).map(|(_, cell)| cell))
}

/// None while it is another node's turn.
pub(super) fn next(shard: ShardId, entry: &Entry, seen: Seen) -> Option<Step> {
    home(shard, entry)?;
    if coming_to(shard, entry).is_none() {
        return match seen.leads_export {
            Some(leads) => leads.then_some(Step::Release),
            None if seen.is_resident || !seen.leads_home => None,
            None => Some(if seen.done == Some(Step::Remove) { Step::End } else { Step::Remove }),
        };
    }
    if !seen.leads_home {
        return None;
    }
    if seen.has_arrived {
        return entry.is_committed.then_some(Step::Finish);
    }
    Some(match seen.done {
        Some(Step::Copy | Step::Commit) if entry.is_committed => Step::Export,
        Some(Step::Copy | Step::Commit) => Step::Commit,
        Some(Step::Export) => Step::CopyRest,
        Some(Step::CopyRest) => Step::Import,
        _ => Step::Copy,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shards::State;
    use tidegate_model::name::mix;

    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    enum Machine {
        #[default]
        Away,
        Here(u32),
        Exported(u32),
    }

    /// The numbers count the tenant's writes.
    #[derive(Clone, Debug, Default)]
    struct Shard {
        machine: Machine,
        copies: Option<u32>,
        /// Its leader's copy of the row, and what the leader remembers.
        row: Entry,
        done: Option<Step>,
    }

    #[derive(Clone, Copy, Debug)]
    enum Event {
        Write,
        Begin,
        Cancel,
        Refresh(usize),
        /// A step; with `true`, the leader dies before it learns the result.
        Act(usize, bool),
    }

    #[derive(Debug)]
    struct World {
        row: Entry,
        shards: [Shard; 2],
        writes: u32,
    }

    const fn id(at: usize) -> ShardId {
        ShardId(at as u32 + 1)
    }

    impl World {
        fn new() -> Self {
            let first = Shard { machine: Machine::Here(0), copies: Some(0), ..Shard::default() };
            Self { row: Entry::default(), shards: [first, Shard::default()], writes: 0 }
        }

        fn owner(&self) -> usize {
            self.row.shard.0 as usize - 1
        }

        fn happen(&mut self, event: Event) {
            let (owner, is_moving) = (self.owner(), self.row.state != State::Active);
            match event {
                Event::Write if matches!(self.shards[owner].machine, Machine::Here(_)) => {
                    self.writes += 1;
                    (self.shards[owner].machine, self.shards[owner].copies) = (Machine::Here(self.writes), Some(self.writes));
                }
                Event::Begin if !is_moving && self.row.leftover.is_none() => {
                    self.row.state = State::Moving { to: id(1 - owner), cell: CellId(1) };
                    self.row.move_number += 1;
                }
                Event::Cancel if is_moving && !self.row.is_committed => {
                    (self.row.state, self.row.leftover) = (State::Active, Some((id(1 - owner), CellId(1))));
                }
                Event::Refresh(at) => {
                    let shard = &mut self.shards[at];
                    if (shard.row.move_number, shard.row.leftover) != (self.row.move_number, self.row.leftover) {
                        shard.done = None;
                    }
                    shard.row = self.row.clone();
                }
                Event::Act(at, dies) => self.act(at, dies),
                Event::Write | Event::Begin | Event::Cancel => {}
            }
        }

        fn act(&mut self, at: usize, dies: bool) {
            let Shard { machine, row, done, .. } = self.shards[at].clone();
            let seen = Seen {
                leads_home: true,
                has_arrived: matches!(machine, Machine::Here(_)),
                is_resident: machine != Machine::Away,
                leads_export: matches!(machine, Machine::Exported(_)).then_some(true),
                done,
            };
            let Some(step) = next(id(at), &row, seen) else { return };
            let is_done = self.carry_out(at, step, row.move_number).is_some();
            self.shards[at].done = (is_done && !dies).then_some(step);
        }

        /// With the conditions that the directory and the other shard check, and no others.
        fn carry_out(&mut self, at: usize, step: Step, number: u32) -> Option<()> {
            let is_moving = number == self.row.move_number && self.row.state != State::Active;
            let [first, second] = &mut self.shards;
            let (own, other) = if at == 0 { (first, second) } else { (second, first) };
            match (step, other.machine) {
                (Step::Copy | Step::CopyRest, _) if is_moving => own.copies = other.copies,
                (Step::Commit, _) if is_moving => self.row.is_committed = true,
                (Step::Export, Machine::Here(writes) | Machine::Exported(writes)) if is_moving && self.row.is_committed => {
                    other.machine = Machine::Exported(writes);
                }
                (Step::Import, Machine::Exported(writes)) if is_moving => own.machine = Machine::Here(writes),
                (Step::Finish, _) if is_moving && self.row.is_committed => {
                    let leftover = Some((self.row.shard, CellId(1)));
                    self.row = Entry { shard: id(at), move_number: number, leftover, ..Entry::default() };
                }
                (Step::Release, Machine::Here(_)) => own.machine = Machine::Away,
                (Step::Remove, _) => own.copies = None,
                (Step::End, _) if number == self.row.move_number && !is_moving => self.row.leftover = None,
                _ => return None,
            }
            Some(())
        }

        /// At most one shard serves the tenant, with all its writes, and they are never lost.
        fn check(&self) {
            let serving: Vec<_> = self.shards.iter().filter(|shard| matches!(shard.machine, Machine::Here(_))).collect();
            let has_all = |shard: &Shard| {
                [Machine::Here(self.writes), Machine::Exported(self.writes)].contains(&shard.machine)
                    && shard.copies == Some(self.writes)
            };
            assert!(serving.len() <= 1 && serving.into_iter().all(has_all) && self.shards.iter().any(has_all), "{self:?}");
        }

        /// Without more faults the move ends, and leaves nothing behind.
        fn settle(&mut self) {
            for at in (0..32).map(|turn| turn % 2) {
                self.happen(Event::Refresh(at));
                self.happen(Event::Act(at, false));
                self.check();
            }
            let (owner, other) = (&self.shards[self.owner()], &self.shards[1 - self.owner()]);
            assert!(self.row.state == State::Active && self.row.leftover.is_none(), "{self:?}");
            assert_eq!((owner.machine, other.machine, other.copies), (Machine::Here(self.writes), Machine::Away, None));
        }
    }

    #[test]
    fn a_move_ends_in_the_target_whichever_step_its_leader_dies_after() {
        let steps =
            [Step::Copy, Step::Commit, Step::Export, Step::CopyRest, Step::Import, Step::Finish, Step::Release, Step::Remove];
        for (last, step) in steps.into_iter().enumerate() {
            let mut world = World::new();
            world.happen(Event::Begin);
            let at = |turn: usize| usize::from(turn < 6);
            for turn in 0..=last {
                [Event::Write, Event::Refresh(at(turn)), Event::Act(at(turn), false)]
                    .into_iter()
                    .for_each(|event| world.happen(event));
            }
            assert_eq!(world.shards[at(last)].done.take(), Some(step));
            world.settle();
            assert_eq!(world.row.shard, id(1));
        }
    }

    #[test]
    fn crashes_cancellations_and_stale_rows_never_split_or_lose_a_tenant() {
        let mut returns = 0;
        for seed in 0..500_u64 {
            let mut world = World::new();
            for random in (0..300).map(|turn| mix(seed << 32 | turn)) {
                let (at, owner) = ((random >> 32) as usize % 2, world.owner());
                world.happen(match random % 34 {
                    0..3 => Event::Write,
                    3..5 => Event::Begin,
                    5 => Event::Cancel,
                    6..14 => Event::Refresh(at),
                    other => Event::Act(at, other < 17),
                });
                world.check();
                returns += usize::from(world.owner() < owner);
            }
            world.settle();
        }
        assert!(returns > 20, "only {returns} tenants came back to their first shard");
    }
}
