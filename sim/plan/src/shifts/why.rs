//! Why an interval is not covered, in words with a remedy: no allowed shift reaches it, a limit is used up, or a shift costs more than the gap.

use super::kinds::{Beginning, Slots};
use super::program::{Found, Limits, Row};
use serde::Serialize;
use std::collections::BTreeSet;
use std::fmt;
use tidegate_sim::scenario::{Plan, Scenario};

/// Less than so many agents too few is rounding.
const AGENTS_LEAST: f64 = 1e-6;

/// The reason of a gap.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case", tag = "kind", content = "shifts")]
#[non_exhaustive]
pub enum Why {
    /// No kind of shift that the group, or one that can stand in for it, may work has anybody there.
    NoShift,
    /// These do, and always have their break then.
    Break(Vec<String>),
    /// These do, and as many as may begin them do.
    Full(Vec<String>),
    /// Every named person works, rests or has had a week's shifts.
    People,
    /// One more shift costs more than the gap.
    Dearer,
}

/// A span in which agents are too few.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Gap {
    /// The group.
    pub group: String,
    /// Its beginning, in minutes after the scenario's start,
    pub from_min: u64,
    /// and its end.
    pub until_min: u64,
    /// Agents too few, at most.
    pub agents: f64,
    /// Why.
    pub why: Why,
    /// The same in words, with the clock of the scenario.
    pub text: String,
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

pub(super) fn gaps(scenario: &Scenario, plan: &Plan, slots: &Slots, rows: &[Row], limits: &Limits<'_>, found: &Found) -> Vec<Gap> {
    let mut gaps: Vec<Gap> = Vec::new();
    for (g, missing) in found.missing.iter().enumerate() {
        for (slot, agents) in missing.iter().enumerate().filter(|(_, agents)| **agents > AGENTS_LEAST) {
            let why = why(plan, slots, rows, limits, found, (g, slot));
            let (from_min, until_min) = (slots.minute(slot), slots.minute(slot + 1));
            let group = &scenario.group[g].name;
            match gaps.last_mut().filter(|last| last.group == *group && last.until_min == from_min && last.why == why) {
                Some(last) => {
                    last.until_min = until_min;
                    last.agents = last.agents.max(*agents);
                }
                None => gaps.push(Gap { group: group.clone(), from_min, until_min, agents: *agents, why, text: String::new() }),
            }
        }
    }
    for gap in &mut gaps {
        gap.text = words(scenario, gap);
    }
    gaps
}

fn why(plan: &Plan, slots: &Slots, rows: &[Row], limits: &Limits<'_>, found: &Found, (g, slot): (usize, usize)) -> Why {
    let helpers = || (0..rows.len()).filter(|h| *h == g || rows[*h].stands_in.contains(&g));
    let reach = |b: &Beginning| (b.from..b.from + b.lasts).contains(&slot) && helpers().any(|h| rows[h].kinds[b.kind]);
    let reaching: Vec<&Beginning> = slots.beginnings.iter().filter(|b| reach(b)).collect();
    let names = |of: &mut dyn Iterator<Item = &&Beginning>| {
        let kinds: BTreeSet<usize> = of.map(|b| b.kind).collect();
        kinds.into_iter().map(|kind| plan.shift[kind].name.clone()).collect::<Vec<_>>()
    };
    if reaching.is_empty() {
        return Why::NoShift;
    }
    let there: Vec<&Beginning> = reaching.iter().copied().filter(|b| b.can_cover(slot)).collect();
    if there.is_empty() {
        return Why::Break(names(&mut reaching.iter()));
    }
    let begun = |kind: usize, day: usize| {
        let of = |b: &Beginning| b.kind == kind && b.day == day;
        found.taken.iter().filter(|taken| of(&slots.beginnings[taken.beginning])).map(|taken| taken.agents).sum::<u32>()
    };
    let open: Vec<&&Beginning> =
        there.iter().filter(|b| limits.agents_max[b.kind].is_none_or(|most| begun(b.kind, b.day) < most)).collect();
    if open.is_empty() {
        return Why::Full(names(&mut there.iter()));
    }
    // Somebody can be had for one of the shifts when neither those about him nor his week are used up.
    let free = |h: usize, b: &Beginning| {
        let Some(people) = rows[h].people else { return true };
        let count = |of: &dyn Fn(&Beginning) -> bool| {
            let mine = found.taken.iter().filter(|taken| taken.group == h && of(&slots.beginnings[taken.beginning]));
            mine.map(|taken| u64::from(taken.agents)).sum::<u64>()
        };
        let overlaps = |o: &Beginning| o.from < b.from + b.lasts + limits.rest && b.from < o.from + o.lasts + limits.rest;
        let near = |o: &Beginning| o.from.abs_diff(b.from) < limits.week;
        count(&overlaps) < u64::from(people)
            && limits.shifts_a_week.is_none_or(|shifts| count(&near) < u64::from(people) * u64::from(shifts))
    };
    if open.iter().any(|b| helpers().any(|h| rows[h].kinds[b.kind] && free(h, b))) { Why::Dearer } else { Why::People }
}

fn words(scenario: &Scenario, gap: &Gap) -> String {
    let clock = |min: u64| clock(scenario, min);
    let Gap { group, from_min, until_min, agents, why, .. } = gap;
    let what = format!("{group}, {} to {}: {agents:.2} agents too few", clock(*from_min), clock(*until_min));
    let list = |kinds: &[String]| kinds.iter().map(|kind| format!("\"{kind}\"")).collect::<Vec<_>>().join(", ");
    let (because, remedy) = match why {
        Why::NoShift => {
            ("no shift for this group covers that time".into(), "add a [[plan.shift]], or widen earliest and latest of one")
        }
        Why::Break(kinds) => {
            (format!("{} is always on break then", list(kinds)), "widen the break window, or add another shift type")
        }
        Why::Full(kinds) => (format!("{} has reached agents_max", list(kinds)), "raise agents_max, or add another shift type"),
        Why::People => (
            "every agent is working, resting or at the weekly limit".into(),
            "add agents to plan.people.names, or relax the rules in plan.people",
        ),
        Why::Dearer => ("one more shift costs more than this gap".into(), "add a shorter shift, or raise plan.cover.under"),
    };
    format!("{what}: {because} ({remedy})")
}

/// What the clock shows so many minutes after the scenario's start; with the day where there are several.
pub(crate) fn clock(scenario: &Scenario, min: u64) -> String {
    let at = u64::from(scenario.start.seconds()) / 60 + min;
    let clock = format!("{:02}:{:02}", at / 60 % 24, at % 60);
    let several = u64::from(scenario.start.seconds()) * 1_000 + scenario.length.whole_ms() > 24 * 3_600_000;
    if several { format!("day {} {clock}", at / 1_440 + 1) } else { clock }
}
