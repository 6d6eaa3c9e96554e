//! Standing seats by idle place, for a market in which nearly every seat is a class of its own.
//!
//! Seats of equal cost and equal free units are one *rank*: whatever the policy, levels apart, the one that stands there
//! longest goes first. So a contact whose lane many classes may serve need not compare them all: it walks each rank from its
//! head until it has met the first two that can take it.
//!
//! A rank is a row of blocks of up to 512 seats. A block has a cache line for each skill, with a bit for each seat: joining
//! three lines passes 512 seats that lack one of three skills. Seats join at the tail and leave anywhere; each knows its spot, so
//! neither searches. The last to join stands apart until another comes: a seat that is freed and takes a contact at once has
//! then written nothing. How the seats lie in the blocks depends on who came and went; nothing that leaves this file does:
//! positions are counted in seats.

use super::REQUIRES_MAX;
use super::eligible::Mask;
use crate::pages;
use crate::primitive::{prefetch_read, prefetch_slice};
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;

/// Words of a line of bits.
const WORDS: usize = 8;
/// Seats of a block: a bit of a cache line each.
const BLOCK: usize = 64 * WORDS;
/// Two neighbours that hold no more than this together become one block.
const SPARSE: u32 = 384;
/// A block looks at its neighbours at least once for so many that leave it.
const LOOK: u32 = 64;

/// A seat in its rank.
#[derive(Clone, Copy, Debug)]
pub(super) struct Standing {
    /// Idle place: the order.
    pub place: i64,
    /// Idle since, signed milliseconds: falls with the place, never rises.
    pub since: i64,
    pub skills: Mask,
    pub seat: u32,
    pub class: u32,
}

/// A seat as a search finds it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Found {
    pub place: i64,
    pub since: i64,
    pub seat: u32,
    pub class: u32,
}

impl Standing {
    const fn found(&self) -> Found {
        Found { place: self.place, since: self.since, seat: self.seat, class: self.class }
    }
}

/// A bit for each seat of a block.
#[derive(Clone, Copy, Debug)]
#[repr(align(64))]
struct Line([u64; WORDS]);

impl Line {
    const NONE: Self = Self([0; WORDS]);

    const fn has(&self, at: usize) -> bool {
        self.0[at / 64] >> (at % 64) & 1 == 1
    }

    const fn set(&mut self, at: usize, on: bool) {
        self.0[at / 64] = self.0[at / 64] & !(1 << (at % 64)) | (on as u64) << (at % 64);
    }

    fn each(self) -> impl Iterator<Item = usize> {
        self.0.into_iter().enumerate().flat_map(|(word, mut bits)| {
            core::iter::from_fn(move || {
                let at = bits.trailing_zeros() as usize;
                bits &= bits.wrapping_sub(1);
                (at < 64).then_some(word * 64 + at)
            })
        })
    }
}

#[derive(Clone, Debug)]
#[repr(C)]
struct Block {
    /// Which entries still stand.
    live: Line,
    /// How many do.
    count: u32,
    /// Entries in use, left ones included: ascending by place. Bits behind them are zero.
    len: u32,
    skills: [Line; Mask::BITS as usize],
    entries: [Found; BLOCK],
}

impl Block {
    const NOBODY: Found = Found { place: 0, since: 0, seat: 0, class: 0 };

    fn new() -> Box<Self> {
        let (skills, entries) = ([Line::NONE; Mask::BITS as usize], [Self::NOBODY; BLOCK]);
        Box::new(Self { live: Line::NONE, count: 0, len: 0, skills, entries })
    }

    fn clear(&mut self) {
        (self.live, self.count, self.len) = (Line::NONE, 0, 0);
        self.skills.fill(Line::NONE);
    }

    /// At the end, which has room: where.
    #[inline]
    fn push(&mut self, seat: &Standing) -> usize {
        let at = self.len as usize;
        seat.skills.each(|skill| self.skills[skill].0[at / 64] |= 1 << (at % 64));
        self.entries[at] = seat.found();
        self.live.set(at, true);
        self.count += 1;
        self.len += 1;
        at
    }

    /// Where one stood and left: of what it had then nothing counts.
    fn revive(&mut self, at: usize, seat: &Standing) {
        self.skills.iter_mut().enumerate().for_each(|(skill, line)| line.set(at, seat.skills.has(skill)));
        self.entries[at] = seat.found();
        self.live.set(at, true);
        self.count += 1;
    }

    /// Who stands here, in order.
    fn read(&self, all: &mut Vec<Standing>) {
        let mut order = [0; BLOCK];
        for at in self.live.each() {
            order[at] = all.len();
            let Found { place, since, seat, class } = self.entries[at];
            all.push(Standing { place, since, skills: Mask::default(), seat, class });
        }
        for (skill, line) in self.skills.iter().enumerate() {
            let standing = Line(core::array::from_fn(|word| line.0[word] & self.live.0[word]));
            standing.each().for_each(|at| all[order[at]].skills.add(skill));
        }
    }
}

/// Seats of one cost and one number of free units.
#[derive(Clone, Debug)]
struct Rank {
    cost_ms: i64,
    free: u16,
    /// Its blocks, by place.
    row: VecDeque<u32>,
    /// The last to join: in no block yet, and behind all of them.
    late: Option<Standing>,
    count: u32,
    /// The highest place that ever stood here.
    last: i64,
}

/// All ranks of a market.
#[derive(Clone, Debug, Default)]
pub(super) struct Ranks {
    /// By cost and free units.
    ranks: Vec<Rank>,
    /// Ranks in which a seat stands.
    standing: usize,
    blocks: Vec<Box<Block>>,
    freed: Vec<u32>,
    /// By seat: its block, times the seats of a block, and its entry there.
    spots: Vec<u32>,
}

impl Ranks {
    pub(super) fn reserve(&mut self, seats: usize) {
        pages::reserve(&mut self.spots, seats);
    }

    /// How many ranks have a seat.
    pub(super) const fn standing(&self) -> usize {
        self.standing
    }

    /// Ranks in which a seat stands, by cost and free units.
    pub(super) fn iter(&self) -> impl Iterator<Item = (i64, u16, Row<'_>)> {
        let standing = self.ranks.iter().filter(|rank| rank.count > 0);
        standing.map(|rank| (rank.cost_ms, rank.free, Row { rank, blocks: &self.blocks }))
    }

    #[inline]
    fn find(&self, cost_ms: i64, free: u16) -> Result<usize, usize> {
        self.ranks.binary_search_by_key(&(cost_ms, free), |rank| (rank.cost_ms, rank.free))
    }

    #[inline]
    pub(super) fn insert(&mut self, cost_ms: i64, free: u16, seat: Standing) {
        let r = match self.find(cost_ms, free) {
            Ok(r) => r,
            Err(_) => self.add(cost_ms, free),
        };
        let rank = &mut self.ranks[r];
        self.standing += usize::from(rank.count == 0);
        rank.count += 1;
        if seat.place > rank.last {
            rank.last = seat.place;
            if let Some(before) = rank.late.replace(seat) {
                self.push(r, &before);
            }
        } else {
            self.insert_inside(r, seat);
        }
    }

    fn add(&mut self, cost_ms: i64, free: u16) -> usize {
        if self.ranks.len() > 2 * self.standing + 64 {
            let freed = &mut self.freed;
            self.ranks.retain_mut(|rank| {
                if rank.count == 0 {
                    freed.extend(rank.row.drain(..));
                }
                rank.count > 0
            });
        }
        let r = self.find(cost_ms, free).unwrap_or_else(|r| r);
        self.ranks.insert(r, Rank { cost_ms, free, row: VecDeque::new(), late: None, count: 0, last: 0 });
        r
    }

    fn new_block(&mut self) -> u32 {
        match self.freed.pop() {
            Some(b) => {
                self.blocks[b as usize].clear();
                b
            }
            None => {
                self.blocks.push(Block::new());
                self.blocks.len() as u32 - 1
            }
        }
    }

    /// Behind everybody who stands in a block of the rank.
    fn push(&mut self, r: usize, seat: &Standing) {
        let last = self.ranks[r].row.back().copied().map(|b| (b, &mut self.blocks[b as usize]));
        let b = match last {
            Some((b, last)) if (last.len as usize) < BLOCK => b,
            Some((b, last)) if last.count == 0 => {
                last.clear();
                b
            }
            _ => {
                let b = self.new_block();
                self.ranks[r].row.push_back(b);
                b
            }
        };
        self.put(b, seat);
    }

    fn put(&mut self, b: u32, seat: &Standing) {
        let at = self.blocks[b as usize].push(seat);
        self.note(b, at, seat.seat);
    }

    fn note(&mut self, b: u32, at: usize, seat: u32) {
        if self.spots.len() <= seat as usize {
            self.spots.resize(seat as usize + 1, 0);
        }
        self.spots[seat as usize] = b * BLOCK as u32 + at as u32;
    }

    /// A seat that keeps its place, or one that stood before there were ranks.
    fn insert_inside(&mut self, r: usize, seat: Standing) {
        let row = &self.ranks[r].row;
        let first = |b: &u32| self.blocks[*b as usize].entries[0].place;
        let n = row.partition_point(|b| first(b) <= seat.place).saturating_sub(1);
        let Some(&b) = row.get(n) else { return self.push(r, &seat) };
        let block = &mut self.blocks[b as usize];
        match block.entries[..block.len as usize].binary_search_by_key(&seat.place, |entry| entry.place) {
            Ok(at) => {
                block.revive(at, &seat);
                self.note(b, at, seat.seat);
            }
            Err(at) if at == block.len as usize && at < BLOCK => self.put(b, &seat),
            Err(_) => self.write_anew(r, n, 1, Some(seat)),
        }
    }

    /// Writes `many` neighbours anew, without those who have left; and one seat more, where it belongs.
    fn write_anew(&mut self, r: usize, n: usize, many: usize, more: Option<Standing>) {
        let mut all = Vec::with_capacity(BLOCK + 1);
        for b in self.ranks[r].row.drain(n..n + many) {
            self.blocks[b as usize].read(&mut all);
            self.freed.push(b);
        }
        if let Some(seat) = more {
            all.insert(all.partition_point(|other| other.place < seat.place), seat);
        }
        // A full one is cut in the middle: others may belong there too.
        let share = if all.len() > BLOCK { all.len().div_ceil(2) } else { BLOCK };
        for (i, seats) in all.chunks(share).enumerate() {
            let b = self.new_block();
            self.ranks[r].row.insert(n + i, b);
            seats.iter().for_each(|seat| self.put(b, seat));
        }
    }

    #[inline]
    pub(super) fn remove(&mut self, cost_ms: i64, free: u16, seat: u32) {
        let r = self.find(cost_ms, free).expect("a standing seat has a rank");
        let rank = &mut self.ranks[r];
        rank.count -= 1;
        self.standing -= usize::from(rank.count == 0);
        if rank.late.as_ref().is_some_and(|late| late.seat == seat) {
            rank.late = None;
            return;
        }
        let spot = self.spots[seat as usize];
        let (b, at) = (spot / BLOCK as u32, spot as usize % BLOCK);
        let block = &mut self.blocks[b as usize];
        assert!(block.live.has(at), "a standing seat is in its rank");
        block.live.set(at, false);
        block.count -= 1;
        // At every sixty-fourth, and more often when few are left: so neighbours are never sparse for long.
        if block.count.is_multiple_of(LOOK) || block.count & (block.count - 1) == 0 {
            self.thin(r, b);
        }
    }

    /// A block of which many have left goes, or joins a neighbour. The last one stays: seats come and go there.
    fn thin(&mut self, r: usize, b: u32) {
        let row = &self.ranks[r].row;
        let n = row.iter().position(|other| *other == b).expect("a seat's block is in the row of its rank");
        if n + 1 == row.len() {
            return;
        }
        let count = |n: usize| self.blocks[row[n] as usize].count;
        if count(n) == 0 {
            self.ranks[r].row.remove(n);
            self.freed.push(b);
        } else if n + 2 < row.len() && count(n) + count(n + 1) <= SPARSE {
            self.write_anew(r, n, 2, None);
        } else if n > 0 && count(n - 1) + count(n) <= SPARSE {
            self.write_anew(r, n - 1, 2, None);
        }
    }
}

/// The seats of one rank.
#[derive(Clone, Copy)]
pub(super) struct Row<'a> {
    rank: &'a Rank,
    blocks: &'a [Box<Block>],
}

impl<'a> Row<'a> {
    pub(super) const fn len(&self) -> u32 {
        self.rank.count
    }

    /// The seat that stands here longest.
    pub(super) fn first(&self) -> Option<Found> {
        let mut blocks = self.rank.row.iter().map(|b| &self.blocks[*b as usize]);
        let first = blocks.find_map(|block| Some(block.entries[block.live.each().next()?]));
        first.or_else(|| self.rank.late.as_ref().map(Standing::found))
    }

    /// The first two seats that lack nothing of `needs`, and how many stand up to the second, or in all when there is none: what
    /// [`Self::covering`] would give, for the search that most contacts make.
    #[inline]
    pub(super) fn first_two(&self, needs: &Mask) -> ([Option<Found>; 2], u32) {
        let (mut first, mut before) = (None, 0);
        for b in &self.rank.row {
            let block = &*self.blocks[*b as usize];
            let mut found = block.live;
            needs.each(|skill| found.0.iter_mut().zip(&block.skills[skill].0).for_each(|(found, has)| *found &= has));
            for (word, mut bits) in found.0.into_iter().enumerate() {
                while bits != 0 {
                    let seat = block.entries[word * 64 + bits.trailing_zeros() as usize];
                    let Some(first) = first else {
                        first = Some(seat);
                        bits &= bits - 1;
                        continue;
                    };
                    let until = bits.isolate_lowest_one() << 1;
                    let whole: u32 = block.live.0[..word].iter().map(|bits| bits.count_ones()).sum();
                    return ([Some(first), Some(seat)], before + whole + (block.live.0[word] & until.wrapping_sub(1)).count_ones());
                }
            }
            before += block.count;
        }
        let late = self.rank.late.as_ref().filter(|late| late.skills.covers(needs)).map(Standing::found);
        (if first.is_none() { [late, None] } else { [first, late] }, self.rank.count)
    }

    /// Seats that lack nothing of `needs`, by place.
    pub(super) fn covering(self, needs: Mask) -> Covering<'a> {
        let (mut lines, mut many) = ([0; REQUIRES_MAX], 0);
        needs.each(|skill| {
            lines[many] = skill as u8;
            many += 1;
        });
        Covering {
            row: self,
            needs,
            lines,
            many,
            next: 0,
            block: None,
            found: Line::NONE,
            word: WORDS,
            at: 0,
            before: 0,
            ended: false,
        }
    }
}

/// See [`Row::covering`].
pub(super) struct Covering<'a> {
    row: Row<'a>,
    needs: Mask,
    /// The lines of a block that are joined.
    lines: [u8; REQUIRES_MAX],
    many: usize,
    /// The next block of the row.
    next: usize,
    block: Option<&'a Block>,
    /// Entries of the block that are still to be handed over, and the first word that may have one.
    found: Line,
    word: usize,
    /// The entry that was handed over last.
    at: usize,
    /// Seats of the blocks before it.
    before: u32,
    /// Nobody is left but the last to join, who was looked at.
    ended: bool,
}

impl<'a> Covering<'a> {
    /// Seats that stand before the one that was handed over last.
    pub(super) fn passed(&self) -> u32 {
        let Some(block) = self.block else { return self.before };
        let (word, bit) = (self.at / 64, self.at % 64);
        let whole: u32 = block.live.0[..word].iter().map(|bits| bits.count_ones()).sum();
        self.before + whole + (block.live.0[word] & ((1 << bit) - 1)).count_ones()
    }

    #[inline]
    pub(super) fn next(&mut self) -> Option<Found> {
        loop {
            while let Some(bits) = self.found.0.get_mut(self.word) {
                if *bits != 0 {
                    self.at = self.word * 64 + bits.trailing_zeros() as usize;
                    *bits &= *bits - 1;
                    return self.block.map(|block| block.entries[self.at]);
                }
                self.word += 1;
            }
            self.before += self.block.map_or(0, |block| block.count);
            self.block = self.row.rank.row.get(self.next).map(|b| &*self.row.blocks[*b as usize]);
            let Some(block) = self.block else {
                let late = self.row.rank.late.as_ref().filter(|late| !self.ended && late.skills.covers(&self.needs));
                self.ended = true;
                return late.map(Standing::found);
            };
            self.next += 1;
            if self.next > 1 {
                self.hint();
            }
            self.found = block.live;
            for line in &self.lines[..self.many] {
                let has = &block.skills[usize::from(*line)].0;
                self.found.0.iter_mut().zip(has).for_each(|(found, has)| *found &= has);
            }
            self.word = 0;
        }
    }

    /// Most searches end in the first block; one that does not asks for the next before it reads this one.
    fn hint(&self) {
        let Some(block) = self.row.rank.row.get(self.next).map(|b| &self.row.blocks[*b as usize]) else { return };
        prefetch_read(&block.live);
        self.lines[..self.many].iter().for_each(|line| prefetch_slice(&block.skills, usize::from(*line)));
    }
}

#[cfg(test)]
mod tests {
    use super::{BLOCK, Mask, Ranks, Standing};
    use alloc::collections::BTreeMap;
    use alloc::vec::Vec;
    use proptest::prelude::*;

    /// Bits in three words, the first of them alone in the first.
    fn mask(bits: u32) -> Mask {
        Mask([bits & 1, 0, bits & 0x7e, 0, 0, 0, 0, bits & 0x80])
    }

    fn skills(place: i64) -> u32 {
        (place as u32).wrapping_mul(0x9e37_79b9) >> 24
    }

    fn check(ranks: &Ranks, model: &BTreeMap<i64, u32>, needs: u32) -> Result<(), TestCaseError> {
        let Some((.., row)) = ranks.iter().find(|(_, free, _)| *free == 1) else {
            prop_assert!(model.is_empty());
            return Ok(());
        };
        let mut covering = row.covering(mask(needs));
        for (n, (place, _)) in model.iter().enumerate().filter(|(_, (_, skills))| **skills & needs == needs) {
            let found = covering.next().map(|seat| (seat.place, seat.seat, seat.class));
            prop_assert_eq!(found, Some((*place, *place as u32, *place as u32 + 1)));
            prop_assert_eq!(covering.passed(), n as u32);
        }
        prop_assert!(covering.next().is_none());
        let (two, until) = row.first_two(&mask(needs));
        let mut able =
            model.iter().enumerate().filter(|(_, (_, skills))| **skills & needs == needs).map(|(n, (place, _))| (n, *place));
        let wanted = [able.next(), able.next()];
        prop_assert_eq!(two.map(|seat| seat.map(|seat| seat.place)), wanted.map(|seat| seat.map(|seat| seat.1)));
        prop_assert_eq!(until as usize, wanted[1].map_or(model.len(), |second| second.0 + 1));
        prop_assert_eq!(row.first().map(|seat| seat.place), model.keys().next().copied());
        prop_assert_eq!(row.len() as usize, model.len());
        // Not many more blocks than the seats need.
        prop_assert!(row.rank.row.len() <= 3 + model.len() / 64);
        Ok(())
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(96))]
        /// Seats join at the tail, come back to a place they had, and leave from the front, the back and anywhere; those of
        /// another rank lie among the same blocks.
        #[test]
        fn a_rank_reads_like_a_sorted_map(rounds in prop::collection::vec((0_u8..6, 1_usize..3 * BLOCK / 2, any::<prop::sample::Index>()), 1..30)) {
            let (mut ranks, mut model, mut next, mut left) = (Ranks::default(), BTreeMap::new(), 0_i64, Vec::new());
            let seat = |place: i64| {
                let (seat, class) = (place as u32, place as u32 + 1);
                Standing { place, since: 0, skills: mask(skills(place)), seat, class }
            };
            for (what, count, which) in rounds {
                for n in 0..count {
                    let place = match what {
                        0..2 => {
                            next += 2;
                            ranks.insert(0, 2, seat(next - 1));
                            next
                        }
                        2 if !left.is_empty() => left.swap_remove(which.index(left.len())),
                        3.. if !model.is_empty() => {
                            let at = match what {
                                3 => 0,
                                4 => model.len() - 1,
                                _ => (which.index(model.len()) + 7 * n) % model.len(),
                            };
                            let place = *model.keys().nth(at).expect("in range");
                            model.remove(&place);
                            ranks.remove(0, 1, place as u32);
                            left.push(place);
                            continue;
                        }
                        _ => break,
                    };
                    model.insert(place, skills(place));
                    ranks.insert(0, 1, seat(place));
                }
                for needs in [0, 1, 0b110, 0b1001_1001] {
                    check(&ranks, &model, needs)?;
                }
            }
            prop_assert_eq!(ranks.iter().map(|(.., row)| i64::from(row.len())).sum::<i64>(), next / 2 + model.len() as i64);
        }
    }

    /// Somebody else's skills do not linger where a seat stood before it changed.
    #[test]
    fn who_comes_back_changed_is_found_by_what_he_has_now() {
        let mut ranks = Ranks::default();
        let seat = |place, bits| Standing { place, since: 0, skills: mask(bits), seat: place as u32, class: 0 };
        (1..=3).for_each(|place| ranks.insert(0, 1, seat(place, 0b10)));
        ranks.remove(0, 1, 1);
        ranks.insert(0, 1, seat(1, 0b100));
        let found = |needs| {
            let (.., row) = ranks.iter().next().expect("a rank");
            row.covering(mask(needs)).next().map(|seat| seat.place)
        };
        assert_eq!((found(0b10), found(0b100), found(0b110)), (Some(2), Some(1), None));
    }
}
