//! The ids under which readers see events. They jump at each restore, so that no id of a lost event is used again.
//!
//! The event journal keeps the log's own numbers. A jump is added on the way out, and taken off a reader's position on the way in.

use super::NodeHandle;
use crate::actors::EventJump;
use tidegate_cluster::Residence;
use tidegate_model::{Seq, TenantId};
use tidegate_store::events::EventNo;

/// One tenant's jumps, each with the number of moves that it had made in that cell.
#[derive(Default)]
pub(super) struct EventIds(Vec<(usize, EventJump)>);

impl EventIds {
    fn jumps_of(&self, no: EventNo) -> impl Iterator<Item = EventJump> {
        self.0.iter().filter(move |(moves, _)| *moves == no.parted().0).map(|(_, jump)| *jump)
    }

    /// The id of a number.
    pub(super) fn id(&self, no: EventNo) -> EventNo {
        let by = self.jumps_of(no).filter(|jump| jump.after < no.parted().1.seq).map(|jump| jump.by).max().unwrap_or(0);
        EventNo { seq: Seq(no.seq.0 + by), ..no }
    }

    /// The number of an id. That of a lost event gives the end of the restored log, so its reader misses nothing new.
    pub(super) fn number(&self, id: EventNo) -> EventNo {
        let (moves, own) = id.parted();
        let shifts = self.jumps_of(id).map(|jump| jump.by).chain([0]);
        let shifted = shifts.filter_map(|by| Some(EventNo { seq: Seq(own.seq.0.checked_sub(by)?), ..own }));
        let ends = self.jumps_of(id).map(|jump| EventNo::after_entry(jump.after));
        shifted.chain(ends).map(|no| no.behind_moves(moves)).filter(|no| self.id(*no) <= id).max().unwrap_or(id)
    }
}

impl NodeHandle {
    pub(super) fn event_ids(&self, tenant: TenantId) -> EventIds {
        let jumps = self.inner.event_jumps.as_ref().map(|(_, list)| list()).unwrap_or_default();
        if jumps.is_empty() {
            return EventIds::default();
        }
        let residence = self.cluster().map(|cluster| Residence::new(cluster, tenant));
        let former = (0..).map_while(|moves| residence.as_ref()?.cell_after(moves));
        let present = self.at(tenant).inner.event_jumps.as_ref().map(|(cell, _)| *cell);
        let stays = former.chain(present).enumerate();
        EventIds(
            stays
                .flat_map(|(moves, cell)| jumps.iter().filter(move |jump| jump.cell == cell).map(move |jump| (moves, *jump)))
                .collect(),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn no(seq: u64, index: u32) -> EventNo {
        EventNo { seq: Seq(seq), index }
    }

    #[test]
    fn ids_rise_over_restores_and_a_lost_one_leads_to_the_end_of_the_restored_log() {
        let jump = |after, by| (0, EventJump { cell: tidegate_model::CellId(1), after: Seq(after), by });
        // The third restore is of a backup from before the second.
        let ids = EventIds(vec![jump(10, 1_000), jump(30, 2_000), jump(20, 3_000)]);
        for (seq, id) in [(10, 10), (11, 1_011), (20, 1_020), (21, 3_021), (31, 3_031)] {
            assert_eq!(ids.id(no(seq, 2)), no(id, 2));
            assert_eq!(ids.number(no(id, 2)), no(seq, 2));
        }
        for (lost, end) in [(11, 10), (999, 10), (1_021, 20), (2_035, 20), (3_020, 20)] {
            assert_eq!(ids.number(no(lost, 0)), EventNo::after_entry(Seq(end)), "{lost}");
        }
        assert_eq!(ids.id(no(15, 0).behind_moves(1)), no(15, 0).behind_moves(1));
    }
}
