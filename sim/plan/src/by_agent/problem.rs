//! The rostering problem as numbers: possible shifts, and each person's terms.
//!
//! Time is counted in slots. Costs are in paid slots of the dearest group.

/// Marks a shift that a person may not work, in [`Terms::misses`].
pub(super) const BARRED: u8 = u8::MAX;
/// A set of days has a bit for each, and the first day has this one, so that the week before fits.
pub(super) const FIRST_DAY: usize = 7;

/// Paid hours that are worth spending to meet one preference on one shift.
const WISH_HOURS: f64 = 0.1;
/// Paid hours that are worth spending to do with one unnamed person less.
const HIRE_HOURS: f64 = 8.0;

/// A break that starts `earliest` slots into its shift, or later as its shape allows.
#[derive(Clone, Copy, Debug)]
pub(super) struct Window {
    pub(super) earliest: usize,
    /// Its place in [`Problem::shapes`].
    pub(super) shape: usize,
}

/// A break's length, and by how many slots it may be put off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Shape {
    pub(super) lasts: usize,
    pub(super) leeway: usize,
}

/// A shift type at one start time on one day.
#[derive(Clone, Debug)]
pub(super) struct Start {
    pub(super) kind: usize,
    pub(super) day: usize,
    /// Its place in [`Problem::clocks`].
    pub(super) clock: usize,
    pub(super) from: usize,
    pub(super) until: usize,
    pub(super) paid: usize,
    /// Its place in [`Problem::lengths`].
    pub(super) length: usize,
    pub(super) breaks: Vec<Window>,
    pub(super) is_night: bool,
    pub(super) is_weekend: bool,
}

/// What a person may work, beside their kept shifts.
#[derive(Clone, Debug)]
pub(super) struct Terms {
    pub(super) group: usize,
    /// Stands for as many people as the group needs.
    pub(super) is_unnamed: bool,
    /// Minutes by which the starts of a week may differ.
    pub(super) same_start: Option<u32>,
    pub(super) days_off_together: bool,
    pub(super) max_days: u32,
    /// Part of a full-time contract.
    pub(super) size: f64,
    /// Days with a kept shift.
    pub(super) kept_days: u64,
    /// By week: the fewest and the most minutes.
    pub(super) minutes: Vec<(u32, u32)>,
    /// By start: how many preferences it misses, or [`BARRED`].
    pub(super) misses: Vec<u8>,
}

/// See the module.
#[derive(Clone, Debug)]
pub(super) struct Problem {
    pub(super) slots: usize,
    pub(super) slots_an_hour: f64,
    pub(super) days: usize,
    /// In order of their days.
    pub(super) starts: Vec<Start>,
    /// Start times in minutes of the day, in order.
    pub(super) clocks: Vec<u32>,
    /// Minutes that a shift may add to a person's hours.
    pub(super) lengths: Vec<u32>,
    pub(super) shapes: Vec<Shape>,
    /// By shift type and day: how many may start it.
    pub(super) room: Vec<Vec<i64>>,
    pub(super) rest: usize,
    /// Most working days in any seven.
    pub(super) in_seven_days: u32,
    /// Cost of a paid slot, by group.
    pub(super) costs: Vec<f64>,
    /// Price of one agent too few, and too many, for a slot.
    pub(super) under: f64,
    pub(super) over: f64,
    pub(super) people: Vec<Terms>,
    /// Most people, unnamed ones included.
    pub(super) people_max: usize,
}

/// A shift that somebody works, and the slots in which its breaks start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Job {
    pub(super) start: usize,
    pub(super) breaks: Vec<usize>,
}

/// A person and their shifts.
#[derive(Clone, Debug)]
pub(super) struct Member {
    /// Their place in [`Problem::people`].
    pub(super) terms: usize,
    pub(super) days: Vec<Option<Job>>,
}

impl Member {
    pub(super) fn is_idle(&self) -> bool {
        self.days.iter().all(Option::is_none)
    }

    /// The days with a shift, kept ones aside.
    pub(super) fn working_days(&self) -> u64 {
        self.days.iter().enumerate().fold(0, |set, (day, job)| set | (u64::from(job.is_some()) << (FIRST_DAY + day)))
    }
}

impl Problem {
    pub(super) fn weeks(&self) -> usize {
        self.days.div_ceil(7)
    }

    pub(super) fn days_of(&self, week: usize) -> std::ops::Range<usize> {
        7 * week..self.days.min(7 * week + 7)
    }

    /// Price of one missed preference.
    pub(super) fn wish(&self) -> f64 {
        WISH_HOURS * self.slots_an_hour
    }

    /// Price of giving this person any shift at all.
    pub(super) fn hire(&self, terms: &Terms) -> f64 {
        if terms.is_unnamed { HIRE_HOURS * self.slots_an_hour * self.costs[terms.group] } else { 0.0 }
    }

    /// Price of a minute below a contract's minimum. It outweighs whatever coverage can gain.
    pub(super) fn below_minimum(&self) -> f64 {
        100.0 * (self.under + self.over) * self.slots_an_hour
    }

    /// Whether a person who works on the days `others` may also work on the days `more` of a week, whose first day is bit 0.
    pub(super) fn allows_days(&self, terms: &Terms, week: usize, others: u64, more: u64) -> bool {
        let first = FIRST_DAY + 7 * week;
        let (new, all) = (more << first, others | terms.kept_days | (more << first));
        let off = !(all >> first) & 0x7f;
        let split = terms.days_off_together && self.days_of(week).len() == 7 && off & (off >> 1) == 0;
        let crowded = |from: usize| (new >> from) & 0x7f != 0 && ((all >> from) & 0x7f).count_ones() > self.in_seven_days;
        more == 0 || !(split || 7 - off.count_ones() > terms.max_days || (first - 6..first + 7).any(crowded))
    }

    /// A person's pay, with the prices of missed preferences and of hours below their minimum.
    pub(super) fn price(&self, member: &Member) -> f64 {
        let terms = &self.people[member.terms];
        let shift = |job: &Job| {
            self.costs[terms.group] * self.starts[job.start].paid as f64 + self.wish() * f64::from(terms.misses[job.start])
        };
        let short: u32 = (0..self.weeks()).map(|week| terms.minutes[week].0.saturating_sub(self.minutes(member, week))).sum();
        let hired = if member.is_idle() { 0.0 } else { self.hire(terms) };
        member.days.iter().flatten().map(shift).sum::<f64>() + self.below_minimum() * f64::from(short) + hired
    }

    /// What a person works in a week, kept shifts aside.
    pub(super) fn minutes(&self, member: &Member, week: usize) -> u32 {
        member.days[self.days_of(week)].iter().flatten().map(|job| self.lengths[self.starts[job.start].length]).sum()
    }
}

/// Knuth's 64-bit congruential generator. Its seed is fixed, so every machine gets the same roster.
#[derive(Clone, Debug, Default)]
pub(super) struct Random(u64);

impl Random {
    /// A number below `end`.
    pub(super) fn below(&mut self, end: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (((self.0 >> 32) * end as u64) >> 32) as usize
    }
}
