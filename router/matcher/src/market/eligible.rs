//! Who may serve what: the classes of each lane and the lanes of each class, kept in step without a pause.
//!
//! A class that appears is compared with what each lane asks for. A lane that appears is not compared with each class: it
//! finds its classes in rows of bits, one for each skill at each level. What then remains is its place in the lists of its
//! classes, of which there may be tens of thousands. They are written some at a time, with later changes of the market;
//! until the last one is, the lane is *loose*: its place in the lists means nothing, and every freed seat asks the lane's own
//! set. So an answer, and the work that it counts, never depends on how far the writing has come.
//!
//! Lanes that ask for nothing are in no list: all classes share one list of them.

use super::lanes::LaneTerms;
use super::need::Need;
use super::set::Set;
use super::{Market, REQUIRES_MAX, Skill};
use crate::pages;
use crate::primitive::prefetch_slice;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use tidegate_model::{Level, SkillName};

/// Lists that a new lane enters at once.
const STEP: u32 = 256;
/// It enters one in this many of the others that are still to be written: so the backlog is bounded by what comes in.
const SHARE: u32 = 16;
/// Lists that are written when a seat moves.
const TRICKLE: u32 = 16;

/// Lists that are asked for before the first of them is written.
const AHEAD: usize = 16;

/// Skills as bits: one each for the first 256 that a market meets, shared ones from then on.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Mask(pub [u32; 8]);

impl Mask {
    pub(super) const BITS: u32 = 256;

    pub(super) const fn has(&self, bit: usize) -> bool {
        self.0[bit / 32] >> (bit % 32) & 1 == 1
    }

    pub(super) const fn add(&mut self, bit: usize) {
        self.0[bit / 32] |= 1 << (bit % 32);
    }

    pub(super) fn covers(&self, needs: &Self) -> bool {
        self.0.iter().zip(&needs.0).all(|(has, needs)| has & needs == *needs)
    }

    /// Hands over its bits, ascending.
    #[inline]
    pub(super) fn each(&self, mut visit: impl FnMut(usize)) {
        for (n, pair) in self.0.as_chunks::<2>().0.iter().enumerate() {
            let mut bits = u64::from(pair[0]) | u64::from(pair[1]) << 32;
            while bits != 0 {
                visit(n * 64 + bits.trailing_zeros() as usize);
                bits &= bits - 1;
            }
        }
    }
}

/// Classes by level, for each skill that a lane asks for.
pub(super) struct Levels<'a>([Option<&'a BTreeMap<Level, Set>>; REQUIRES_MAX]);

impl Levels<'_> {
    /// The sum of a class's levels. In a wide market this is read from sets that a search has at hand after a few classes; the
    /// record of each class would have to be fetched.
    pub(super) fn of(&self, class: u32) -> i64 {
        let level =
            |levels: &BTreeMap<Level, Set>| levels.iter().rev().find(|(_, set)| set.has(class)).map_or(0, |l| i64::from(l.0.0));
        self.0.iter().map_while(|levels| *levels).map(level).sum()
    }
}

/// The lane's side.
#[derive(Clone, Debug, Default)]
struct Admitted {
    classes: Set,
    /// It asks for nothing: in no list.
    open: bool,
    /// What no eligible class lacks.
    needs: Mask,
    /// The highest level that it asks for; `None` where a class of these skills may not be eligible at any.
    level: Option<Level>,
}

/// A lane whose place in the lists is being written.
#[derive(Clone, Debug)]
struct Loose {
    lane: u16,
    /// Lists of lower classes are done.
    from: u32,
    /// Classes whose lists may still name the lane by what it asked for before.
    was: Set,
}

/// Both sides.
#[derive(Clone, Debug, Default)]
pub(super) struct Eligible {
    lanes: Vec<Admitted>,
    /// What each lane cannot do without, as a signature: dense, because a class that appears passes them all.
    signatures: Vec<u128>,
    /// Lanes by class, ascending.
    lists: Vec<Vec<u16>>,
    /// Lanes that ask for nothing.
    open: Vec<u16>,
    loose: Vec<Loose>,
    /// Classes that exist, and those of each skill at each level; no set is empty.
    existing: Set,
    skills: BTreeMap<SkillName, BTreeMap<Level, Set>>,
    /// The bits of the first skills that were met; who got them decides nothing but speed.
    bits: BTreeMap<SkillName, u32>,
    /// Others share them.
    is_folded: bool,
    /// No class ever had a skill at a lower level.
    lowest: Option<Level>,
}

impl Eligible {
    pub(super) fn reserve(&mut self, lanes: usize, classes: usize) {
        pages::reserve(&mut self.lanes, lanes);
        pages::reserve(&mut self.signatures, lanes);
        pages::reserve(&mut self.lists, classes);
    }

    /// Classes whose lists have room reserved.
    pub(super) fn room(&self) -> usize {
        self.lists.capacity()
    }

    /// The classes that a lane admits.
    #[inline]
    pub(super) fn classes(&self, lane: usize) -> &Set {
        &self.lanes[lane].classes
    }

    /// The lanes that a class may serve, but for loose ones, in two lists: its own, and the one that all share. They may name
    /// loose lanes, which means nothing.
    #[inline]
    pub(super) fn lists(&self, class: u32) -> [&[u16]; 2] {
        [&self.lists[class as usize], &self.open]
    }

    /// The list of a class, for a hint.
    pub(super) fn list_of(&self, class: u32) -> Option<&Vec<u16>> {
        self.lists.get(class as usize)
    }

    /// Loose lanes that a class may serve.
    pub(super) fn loose(&self, class: u32) -> impl Iterator<Item = u32> {
        self.loose.iter().map(|l| l.lane).filter(move |l| self.lanes[usize::from(*l)].classes.has(class)).map(u32::from)
    }

    pub(super) fn is_settled(&self) -> bool {
        self.loose.is_empty()
    }

    /// Levels at which classes have the skill, ascending; all of them classes that exist.
    pub(super) fn levels(&self, skill: SkillName) -> impl DoubleEndedIterator<Item = Level> {
        self.skills.get(&skill).into_iter().flat_map(|levels| levels.keys().copied())
    }

    /// Who has each of these skills, by level: for [`Levels::of`].
    pub(super) fn who_has(&self, requires: &[Skill]) -> Levels<'_> {
        let mut levels = Levels([None; REQUIRES_MAX]);
        for (place, skill) in levels.0.iter_mut().zip(requires) {
            *place = self.skills.get(&skill.skill);
        }
        levels
    }

    /// What no class lacks that may serve the lane, and whether every class that lacks nothing of it may.
    #[inline]
    pub(super) fn needs(&self, lane: usize) -> (Mask, bool) {
        let Admitted { needs, level, .. } = &self.lanes[lane];
        (*needs, !self.is_folded && level.is_some() && *level <= self.lowest)
    }

    fn mask(&mut self, skills: &[Skill]) -> Mask {
        let mut mask = Mask::default();
        for SkillName(name) in skills.iter().map(|s| s.skill) {
            let next = self.bits.len() as u32;
            let bit = match self.bits.get(&SkillName(name)) {
                Some(bit) => *bit,
                None if next < Mask::BITS => *self.bits.entry(SkillName(name)).or_insert(next),
                None => {
                    self.is_folded = true;
                    name as u32 % Mask::BITS
                }
            };
            mask.add(bit as usize);
        }
        mask
    }

    /// Classes that have a skill at its level or above.
    fn having(&self, skill: &Skill) -> Vec<u64> {
        let mut row = Vec::new();
        for set in self.skills.get(&skill.skill).into_iter().flat_map(|levels| levels.range(skill.level..)) {
            set.1.add_to(&mut row);
        }
        row
    }

    /// Classes that fit: clause by clause, those that have all of its skills and none that it rules out.
    fn able(&self, need: &Need) -> Set {
        let mut able: Vec<u64> = Vec::new();
        for clause in need.clauses() {
            let mut all = match clause.has().split_first() {
                Some((first, _)) => self.having(first),
                None => {
                    let mut all = Vec::new();
                    self.existing.add_to(&mut all);
                    all
                }
            };
            for skill in clause.has().iter().skip(1) {
                let other = self.having(skill);
                all.truncate(other.len());
                all.iter_mut().zip(other).for_each(|(mine, word)| *mine &= word);
            }
            for skill in clause.lacks() {
                all.iter_mut().zip(self.having(skill)).for_each(|(mine, word)| *mine &= !word);
            }
            able.resize(able.len().max(all.len()), 0);
            able.iter_mut().zip(all).for_each(|(mine, word)| *mine |= word);
        }
        Set::of(able)
    }

    /// The lane `at`, a new one or an empty one under another specification, finds its classes. Whether it is loose.
    pub(super) fn lane_put(&mut self, at: usize, terms: &LaneTerms) -> bool {
        if at == self.lanes.len() {
            self.lanes.push(Admitted::default());
            self.signatures.push(0);
        }
        let lane = at as u16;
        let requires = &terms.spec.requires;
        let plain = requires.plain();
        let now = Admitted {
            classes: self.able(requires),
            open: requires.is_anybody(),
            needs: self.mask(plain.unwrap_or_default()),
            level: plain.map(|plain| plain.iter().map(|r| r.level).max().unwrap_or(Level(0))),
        };
        let before = core::mem::replace(&mut self.lanes[at], now);
        self.signatures[at] = terms.signature;
        let mut was = Vec::new();
        if let Some(n) = self.loose.iter().position(|l| l.lane == lane) {
            self.loose.remove(n).was.add_to(&mut was);
        }
        if before.open {
            self.open.retain(|l| *l != lane);
        } else {
            before.classes.add_to(&mut was);
        }
        let now = &self.lanes[at];
        if now.open {
            self.open.push(lane);
        }
        let is_loose = !was.is_empty() || !now.open && now.classes.len() > 0;
        if is_loose {
            self.loose.push(Loose { lane, from: 0, was: Set::of(was) });
        }
        is_loose
    }

    /// How many lists a new lane is to see written.
    fn share(&self) -> u32 {
        let left: u32 = self.loose.iter().map(|l| l.was.len() + self.lanes[usize::from(l.lane)].classes.len()).sum();
        STEP + left / SHARE
    }

    /// Writes lists of loose lanes, as many as `budget` says; gives the next lane that is no longer loose.
    fn settle(&mut self, budget: &mut u32) -> Option<u16> {
        loop {
            let loose = self.loose.first_mut()?;
            let Admitted { classes, open, .. } = &self.lanes[usize::from(loose.lane)];
            // Some at a time, so that their lists are under way together.
            let (mut some, mut n) = ([(0, false); AHEAD], 0);
            while n < AHEAD.min(*budget as usize) {
                let new = if *open { None } else { classes.next(loose.from) };
                let Some(class) = new.into_iter().chain(loose.was.next(loose.from)).min() else { break };
                prefetch_slice(&self.lists, class as usize);
                loose.from = class + 1;
                some[n] = (class, new == Some(class));
                n += 1;
            }
            if n == 0 {
                return if *budget > 0 { Some(self.loose.remove(0).lane) } else { None };
            }
            *budget -= n as u32;
            some[..n].iter().for_each(|(class, _)| prefetch_slice(&self.lists[*class as usize], 0));
            for &(class, belongs) in &some[..n] {
                let list = &mut self.lists[class as usize];
                let place = list.partition_point(|l| *l < loose.lane);
                match (belongs, list.get(place) == Some(&loose.lane)) {
                    (true, false) => list.insert(place, loose.lane),
                    (false, true) => {
                        list.remove(place);
                    }
                    _ => {}
                }
            }
        }
    }

    /// The class `at`, which is new or was free, finds its lanes. O(lanes).
    pub(super) fn class_put(&mut self, at: u32, skills: &[Skill], signature: u128, terms: &[LaneTerms]) -> Mask {
        let mask = self.mask(skills);
        self.lowest = self.lowest.into_iter().chain(skills.iter().map(|s| s.level)).min();
        self.existing.insert(at);
        for skill in skills {
            self.skills.entry(skill.skill).or_default().entry(skill.level).or_default().insert(at);
        }
        let mut list = Vec::new();
        for (l, asked) in self.signatures.iter().enumerate() {
            if asked & !signature == 0 && terms[l].admits(skills, signature) {
                let lane = &mut self.lanes[l];
                lane.classes.insert(at);
                if !lane.open {
                    list.push(l as u16);
                }
            }
        }
        list.shrink_to_fit();
        if at as usize == self.lists.len() {
            self.lists.push(list);
        } else {
            self.lists[at as usize] = list;
        }
        mask
    }

    /// A free class id, when a snapshot is read.
    pub(super) fn class_put_vacant(&mut self) {
        self.lists.push(Vec::new());
    }

    /// The class is no more.
    pub(super) fn class_quit(&mut self, at: u32, skills: &[Skill]) {
        self.existing.remove(at);
        for skill in skills {
            let levels = self.skills.get_mut(&skill.skill).expect("a skill that a class has");
            let set = levels.get_mut(&skill.level).expect("a level that a class has");
            set.remove(at);
            if set.len() == 0 {
                levels.remove(&skill.level);
            }
            if levels.is_empty() {
                self.skills.remove(&skill.skill);
            }
        }
        let list = core::mem::take(&mut self.lists[at as usize]);
        let loose = self.loose.iter().map(|l| l.lane);
        for l in list.into_iter().chain(self.open.iter().copied()).chain(loose) {
            self.lanes[usize::from(l)].classes.remove(at);
        }
    }
}

/// Planted faults: see [`super::faults`].
#[cfg(test)]
impl Eligible {
    pub(super) fn believe_loose(&mut self) {
        self.loose.clear();
    }

    pub(super) fn believe_levels(&mut self) {
        self.lowest = Some(Level(u8::MAX));
    }
}

impl Market {
    /// Whether a class may serve a lane.
    #[inline(always)]
    pub(super) fn may_serve(&self, class: u32, lane: u32) -> bool {
        self.eligible.classes(lane as usize).has(class)
    }

    /// Writes on for the lanes that are loose because one was added.
    pub(super) fn settle_share(&mut self) {
        self.settle(self.eligible.share());
    }

    /// Writes on with a seat that moves.
    #[inline]
    pub(super) fn settle_some(&mut self) {
        if !self.eligible.is_settled() {
            self.settle(TRICKLE);
        }
    }

    fn settle(&mut self, mut budget: u32) {
        while let Some(lane) = self.eligible.settle(&mut budget) {
            self.lane_heads[usize::from(lane)].loose = false;
            self.lane_refresh_flags(usize::from(lane));
        }
    }
}
