//! What a seat can take beside what it has: contacts that want it alone, that give way to others, that fall quiet.
//!
//! Units are the common measure, and a policy may say more of a queue's contacts: `exclusive` ones want the whole agent,
//! `interrupted_by` names queues for whose contacts they are parked, `per_agent_max` bounds them, and a quiet one keeps a share
//! of its units for the customer who may come back. For each queue that gives the units that its contacts find free. To the
//! market it is one number and marks on the seat's profile, which a queue's lanes refuse, so no search knows of claims. Pure
//! functions, shared by the tenant machine and [`crate::Distributor`]; a policy without such rules has no [`Capacity`] and pays
//! nothing.

use super::WholePolicy;
use alloc::string::String;
use alloc::vec::Vec;
use tidegate_matcher::market::Skill;
use tidegate_model::name::mix;
use tidegate_model::policy::Queue;
use tidegate_model::{Level, Millis, QueueName, SkillName};

/// Most units a seat may have: bounds the work of its sign-out.
pub(crate) const UNITS_MAX: u16 = 64;
/// Most queues with rules of their own: each is asked about whenever a claim begins or ends.
pub(crate) const RULES_MAX: usize = 64;
/// Hundredths of a unit: a quiet contact keeps a share.
const WHOLE: u32 = 100;

/// Where a claim stands, as far as capacity is concerned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Doing {
    Offered,
    /// In service, parked or not.
    Served,
    /// In service, and the customer has been silent for long.
    Quiet,
    WrapUp,
}

/// An offer or a claim of a seat.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Held {
    pub(crate) queue: QueueName,
    pub(crate) units: u16,
    pub(crate) doing: Doing,
}

#[derive(Clone, Debug)]
struct Rule {
    queue: QueueName,
    exclusive: bool,
    /// Rules, by place, to whose contacts it gives way.
    gives_way: u64,
    most: u16,
    quiet_after: Option<Millis>,
    /// Of a hundred units, what a quiet contact keeps.
    keeps: u32,
}

/// The rules of a policy that has any.
#[derive(Clone, Debug, Default)]
pub(crate) struct Capacity {
    /// By queue: those with a rule, and those that interrupt others.
    rules: Vec<Rule>,
}

/// Claims that are parked, and whether the others fit the seat.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Stand {
    /// One bit a claim, in their order.
    pub(crate) parked: u64,
    /// Units of those that go on.
    pub(crate) taken: u16,
    /// Whether somebody wants the seat alone and does not have it.
    clash: bool,
}

impl Stand {
    /// Whether what goes on fits into so many units.
    pub(crate) fn fits(&self, units: u16) -> bool {
        !self.clash && self.taken <= units
    }
}

/// Queues of a policy that have rules, and those that interrupt others.
pub(crate) fn ruled(policy: &WholePolicy) -> impl Iterator<Item = &Queue> {
    let has_rule = |q: &Queue| q.exclusive || !q.interrupted_by.is_empty() || q.per_agent_max.is_some() || q.quiet_after.is_some();
    let interrupting: alloc::collections::BTreeSet<&String> = policy.queues.iter().flat_map(|q| &q.interrupted_by).collect();
    policy.queues.iter().filter(move |q| has_rule(q) || interrupting.contains(&q.name))
}

impl Capacity {
    /// The rules of a checked policy; none where it has none.
    pub(crate) fn of(policy: &WholePolicy) -> Option<Self> {
        let mut queues: Vec<(QueueName, &Queue)> = ruled(policy).map(|q| (QueueName::of(&q.name), q)).collect();
        queues.sort_unstable_by_key(|(name, _)| *name);
        let bits = |names: &[String]| {
            let places = names.iter().filter_map(|name| queues.iter().position(|(_, q)| q.name == *name));
            places.fold(0, |bits, place| bits | 1 << place)
        };
        let rule = |(queue, q): &(QueueName, &Queue)| Rule {
            queue: *queue,
            exclusive: q.exclusive,
            gives_way: bits(&q.interrupted_by),
            most: q.per_agent_max.unwrap_or(u16::MAX),
            quiet_after: q.quiet_after,
            keeps: u32::from(q.quiet_keeps_percent),
        };
        let rules: Vec<Rule> = queues.iter().map(rule).collect();
        (!rules.is_empty()).then_some(Self { rules })
    }

    fn place(&self, queue: QueueName) -> Option<usize> {
        self.rules.binary_search_by_key(&queue, |rule| rule.queue).ok()
    }

    fn rule(&self, queue: QueueName) -> Option<&Rule> {
        self.place(queue).map(|at| &self.rules[at])
    }

    /// The queue by whose mark the lanes of `queue` go: its own, or that of all queues without rules.
    pub(crate) fn marked_as(&self, queue: QueueName) -> QueueName {
        self.rule(queue).map_or(QueueName::NONE, |rule| rule.queue)
    }

    /// The mark of a seat that has too little room for contacts of the queue.
    pub(crate) fn mark_of(&self, queue: QueueName) -> SkillName {
        mark(self.marked_as(queue))
    }

    pub(crate) fn is_exclusive(&self, queue: QueueName) -> bool {
        self.rule(queue).is_some_and(|rule| rule.exclusive)
    }

    /// Whether contacts of `queue` are parked for those of `to`.
    pub(crate) fn gives_way(&self, queue: QueueName, to: QueueName) -> bool {
        self.rule(queue).zip(self.place(to)).is_some_and(|(rule, at)| rule.gives_way >> at & 1 == 1)
    }

    /// Whether these claims reach the queue's `per_agent_max`.
    pub(crate) fn is_at_limit(&self, held: &[Held], queue: QueueName) -> bool {
        let same = held.iter().filter(|h| h.queue == queue && h.doing != Doing::Quiet).count();
        self.rule(queue).is_some_and(|rule| same >= usize::from(rule.most))
    }

    /// After which silence a contact of the queue is quiet.
    pub(crate) fn quiet_after(&self, queue: QueueName) -> Option<Millis> {
        self.rule(queue)?.quiet_after
    }

    /// Units of a seat that a contact of `queue` finds free. O(claims · log rules).
    pub(crate) fn free(&self, units: u16, held: &[Held], queue: QueueName) -> u16 {
        let target = self.place(queue);
        let (wants_all, most) = target.map_or((false, u16::MAX), |at| (self.rules[at].exclusive, self.rules[at].most));
        let (mut taken, mut same, mut alone) = (0, 0, false);
        for h in held {
            let rule = self.rule(h.queue);
            same += u16::from(h.queue == queue && h.doing != Doing::Quiet);
            let yields = matches!(h.doing, Doing::Served | Doing::Quiet);
            if yields && target.is_some_and(|at| rule.is_some_and(|rule| rule.gives_way >> at & 1 == 1)) {
                continue;
            }
            if h.doing == Doing::Quiet {
                taken += u32::from(h.units) * rule.map_or(WHOLE, |rule| rule.keeps);
            } else {
                taken += u32::from(h.units) * WHOLE;
                alone |= wants_all || rule.is_some_and(|rule| rule.exclusive);
            }
        }
        if alone || held.len() >= usize::from(UNITS_MAX) || same >= most {
            return 0;
        }
        u32::from(units).saturating_sub(taken.div_ceil(WHOLE)) as u16
    }

    /// The free units of the queues that find most, and a mark for each that finds fewer. O(rules · claims · log rules).
    pub(crate) fn room(&self, units: u16, held: &[Held]) -> (u16, Vec<Skill>) {
        let queues = || core::iter::once(QueueName::NONE).chain(self.rules.iter().map(|rule| rule.queue));
        let free: Vec<u16> = queues().map(|queue| self.free(units, held, queue)).collect();
        let most = free.iter().copied().max().unwrap_or(0);
        let marks = queues()
            .zip(&free)
            .filter(|(_, free)| **free < most)
            .map(|(queue, free)| Skill { skill: mark(queue), level: Level((UNITS_MAX - free.min(&UNITS_MAX)) as u8) });
        (most, marks.collect())
    }

    /// Which claims are parked for the others: as few as it takes, those that give way to most first, then the newest. Quiet ones
    /// take nothing here: what they keep is kept from newcomers only. O(claims²) at most.
    pub(crate) fn stand(&self, units: u16, held: &[Held]) -> Stand {
        let rules: Vec<Option<usize>> = held.iter().map(|h| self.place(h.queue)).collect();
        let rule = |i: usize| rules[i].map(|at| &self.rules[at]);
        let mut parked = 0_u64;
        loop {
            let goes = |i: &usize| parked >> i & 1 == 0 && held[*i].doing != Doing::Quiet;
            let (mut taken, mut going, mut alone, mut present) = (0, 0, 0, 0_u64);
            for i in (0..held.len()).filter(goes) {
                taken += u32::from(held[i].units);
                going += 1;
                alone += u32::from(rule(i).is_some_and(|rule| rule.exclusive));
                present |= rules[i].map_or(0, |at| 1 << at);
            }
            let clash = alone > 0 && going > 1;
            let over = taken > u32::from(units);
            let yields = |i: &usize| held[*i].doing == Doing::Served && rule(*i).is_some_and(|rule| rule.gives_way & present != 0);
            let ready = |i: usize| rule(i).map_or(0, |rule| rule.gives_way.count_ones());
            let next = (0..held.len()).filter(goes).filter(yields).max_by_key(|i| (ready(*i), *i));
            match next.filter(|_| over || clash) {
                Some(next) => parked |= 1 << next,
                None => return Stand { parked, taken: taken.min(u32::from(u16::MAX)) as u16, clash },
            }
        }
    }
}

fn mark(queue: QueueName) -> SkillName {
    SkillName(mix(queue.0 ^ 0xca9a_c171_0f5e_a750))
}

/// What a lane of contacts of this weight refuses: the mark of fewer free units than they take.
pub(crate) fn refused(queue: QueueName, weight: u16) -> Skill {
    Skill { skill: mark(queue), level: Level((UNITS_MAX + 1 - weight.clamp(1, UNITS_MAX)) as u8) }
}

/// The units that a lane asks for which refuses this mark from this level on; none if it is not the mark of this queue.
pub(crate) fn asked(queue: QueueName, skill: SkillName, from: Level) -> Option<u16> {
    (skill == mark(queue)).then(|| (UNITS_MAX + 1).saturating_sub(u16::from(from.0)))
}

#[cfg(test)]
mod tests {
    use super::{Capacity, Doing, Held, Stand, UNITS_MAX, refused};
    use crate::policy::WholePolicy;
    use alloc::vec::Vec;
    use proptest::prelude::*;
    use tidegate_model::QueueName;

    const POLICY: &str = r#"
        name = "mixed"
        default_queue = "chat"
        default_class = "regular"
        [[class]]
        name = "regular"
        [[queue]]
        name = "phone"
        exclusive = true
        [[queue]]
        name = "chat"
        interrupted_by = ["phone"]
        quiet_after = "5min"
        quiet_keeps = 40
        [[queue]]
        name = "post"
        interrupted_by = ["phone", "chat"]
        per_agent_max = 2
        [[queue]]
        name = "other"
    "#;

    fn capacity() -> Capacity {
        Capacity::of(&WholePolicy::parse("mixed.toml", POLICY).expect("a policy")).expect("rules")
    }

    const QUEUES: [&str; 4] = ["phone", "chat", "post", "other"];

    fn held(queue: &str, units: u16, doing: Doing) -> Held {
        Held { queue: QueueName::of(queue), units, doing }
    }

    #[test]
    fn free_units_differ_by_queue() {
        let capacity = capacity();
        let free = |held: &[Held]| QUEUES.map(|queue| capacity.free(3, held, QueueName::of(queue)));
        assert_eq!(free(&[]), [3, 3, 3, 3]);
        let post = held("post", 1, Doing::Served);
        assert_eq!(free(&[post]), [3, 3, 2, 2], "a letter gives way to chats and calls");
        assert_eq!(free(&[post, post]), [3, 3, 0, 1], "two letters at most");
        assert_eq!(free(&[held("post", 1, Doing::Offered)]), [0, 2, 2, 2], "an offer gives way to nobody");
        assert_eq!(free(&[held("phone", 1, Doing::Served)]), [0, 0, 0, 0], "a call wants the agent alone");
        assert_eq!(free(&[held("other", 1, Doing::Served)]), [0, 2, 2, 2], "nothing gives way to a call that does not say so");
        let quiet = held("chat", 1, Doing::Quiet);
        assert_eq!(free(&[quiet]), [3, 2, 2, 2]);
        assert_eq!(free(&[quiet, quiet]), [3, 2, 2, 2], "two quiet chats keep eight tenths of a unit");
    }

    #[test]
    fn what_gives_way_most_is_parked_first() {
        let capacity = capacity();
        let (post, chat, phone) = (held("post", 1, Doing::Served), held("chat", 1, Doing::Served), held("phone", 1, Doing::Served));
        let parked = |units, held: &[Held]| capacity.stand(units, held).parked;
        assert_eq!(parked(2, &[post, chat]), 0, "there is room for both");
        assert_eq!(parked(1, &[post, chat]), 0b01);
        assert_eq!(parked(2, &[post, chat, chat]), 0b001);
        assert_eq!(parked(9, &[post, chat, phone]), 0b011, "a call silences all");
        assert_eq!(parked(1, &[post, held("chat", 1, Doing::Offered)]), 0b01, "an offer has its units");
        assert_eq!(parked(1, &[post, held("chat", 1, Doing::Quiet)]), 0, "nobody waits for who is silent");
        let other = held("other", 1, Doing::Served);
        assert!(!capacity.stand(2, &[other, phone]).fits(2), "nobody gives way here");
    }

    fn claims() -> impl Strategy<Value = (u16, Vec<(usize, u16, u8)>)> {
        (1_u16..8, prop::collection::vec((0_usize..4, 1_u16..3, 0_u8..4), 0..9))
    }

    proptest! {
        /// Whatever comes in by the free units of its queue can be served at once, others being parked for it if need be; and a
        /// lane refuses exactly the seats that have no room for its contacts.
        #[test]
        fn whoever_finds_room_has_it((units, coming) in claims()) {
            let capacity = capacity();
            let mut all: Vec<Held> = Vec::new();
            for (queue, weight, doing) in coming {
                let queue = QueueName::of(QUEUES[queue]);
                let free = capacity.free(units, &all, queue);
                let (most, marks) = capacity.room(units, &all);
                let refuses = refused(capacity.marked_as(queue), weight);
                let marked = marks.iter().any(|mark| mark.skill == refuses.skill && mark.level >= refuses.level);
                prop_assert_eq!(most >= weight && !marked, free >= weight, "{:?} has {:?}", all, marks);
                if free < weight {
                    continue;
                }
                all.push(Held { queue, units: weight, doing: Doing::Offered });
                prop_assert!(capacity.stand(units, &all).fits(units), "{:?}", all);
                let doing = [Doing::Offered, Doing::Served, Doing::Quiet, Doing::WrapUp][usize::from(doing)];
                let last = all.len() - 1;
                all[last].doing = doing;
                let stand: Stand = capacity.stand(units, &all);
                prop_assert!(stand.fits(units), "{:?}", all);
                prop_assert!(all.len() <= usize::from(UNITS_MAX));
            }
        }
    }
}
