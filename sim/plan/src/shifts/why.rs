//! Why an interval is not covered, in words with a remedy: no allowed shift reaches it, a limit is used up, or a shift costs more than the gap.

use super::kinds::{Beginning, Slots};
use super::people::{Team, stints};
use super::program::{Found, Program};
use crate::roster::Contract;
use crate::roster::rules::{Obstacle, Rules, Stint, WEEK_MIN};
use crate::solve::Options;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use tidegate_sim::scenario::{Scenario, ShiftRule};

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
    /// No named person can take a shift then; the text counts them by cause.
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

/// A solved cover, to be explained.
pub(super) struct Solved<'a> {
    pub scenario: &'a Scenario,
    pub kinds: &'a [ShiftRule],
    pub program: &'a Program<'a>,
    pub found: &'a Found,
    pub rules: &'a Rules,
    /// By group, where its people are named.
    pub teams: &'a [Option<Team<'a>>],
}

/// How many people each obstacle keeps from a gap.
type Obstacles = BTreeMap<Obstacle, usize>;

impl Solved<'_> {
    /// The gaps of `missing`: agents too few, by group and slot.
    pub(super) fn gaps(&self, missing: &[Vec<f64>]) -> Vec<Gap> {
        let slots = self.program.slots;
        let mut gaps: Vec<(Gap, Obstacles)> = Vec::new();
        for (g, missing) in missing.iter().enumerate() {
            for (slot, agents) in missing.iter().enumerate().filter(|(_, agents)| **agents > AGENTS_LEAST) {
                let (why, obstacles) = self.why(g, slot);
                let (from_min, until_min) = (slots.minute(slot), slots.minute(slot + 1));
                let group = self.scenario.group[g].name.clone();
                match gaps.last_mut() {
                    Some((last, same))
                        if (&last.group, last.until_min, &last.why, &*same) == (&group, from_min, &why, &obstacles) =>
                    {
                        last.until_min = until_min;
                        last.agents = last.agents.max(*agents);
                    }
                    _ => gaps.push((Gap { group, from_min, until_min, agents: *agents, why, text: String::new() }, obstacles)),
                }
            }
        }
        let rules = self.rules;
        let overnight = |kind: &ShiftRule| (kind.latest.unwrap_or(kind.earliest).ms() + kind.lasts.ms()) > 86_400_000.0;
        let unwrapped = !rules.repeats && self.kinds.iter().any(overnight);
        gaps.into_iter().map(|(gap, obstacles)| Gap { text: words(self.scenario, &gap, &obstacles, unwrapped), ..gap }).collect()
    }

    fn why(&self, g: usize, slot: usize) -> (Why, Obstacles) {
        let Program { slots, rows, limits, .. } = self.program;
        let plain = |why| (why, Obstacles::new());
        let helpers = || (0..rows.len()).filter(|h| *h == g || rows[*h].stands_in.contains(&g));
        let reach =
            |b: &&Beginning| slots.after(b.from, slot).is_some_and(|at| at < b.lasts) && helpers().any(|h| rows[h].kinds[b.kind]);
        let reaching: Vec<&Beginning> = slots.beginnings.iter().filter(reach).collect();
        let names = |of: &[&Beginning]| {
            let kinds: BTreeSet<usize> = of.iter().map(|b| b.kind).collect();
            kinds.into_iter().map(|kind| self.kinds[kind].name.clone()).collect::<Vec<_>>()
        };
        if reaching.is_empty() {
            return plain(Why::NoShift);
        }
        let there: Vec<&Beginning> = reaching.iter().copied().filter(|b| slots.at_work(b).any(|at| at == slot)).collect();
        if there.is_empty() {
            return plain(Why::Break(names(&reaching)));
        }
        let begun = |kind: usize, day: usize| {
            let of = |b: &Beginning| b.kind == kind && b.day == day;
            self.found.taken.iter().filter(|taken| of(&slots.beginnings[taken.beginning])).map(|taken| taken.agents).sum::<u32>()
        };
        let open: Vec<&Beginning> =
            there.iter().copied().filter(|b| limits.agents_max[b.kind].is_none_or(|most| begun(b.kind, b.day) < most)).collect();
        if open.is_empty() {
            return plain(Why::Full(names(&there)));
        }
        let mut obstacles = Obstacles::new();
        for h in helpers().filter(|h| open.iter().any(|b| rows[*h].kinds[b.kind])) {
            let Some(team) = &self.teams[h] else { return plain(Why::Dearer) };
            for (person, jobs) in team.people.iter().zip(&team.shifts) {
                let (mine, theirs) = (stints(jobs), open.iter().filter(|b| rows[h].kinds[b.kind]));
                let each: Option<Vec<Obstacle>> = theirs.map(|b| self.rules.obstacle(person, &mine, &slots.stint(b))).collect();
                // A person counts under what keeps them from the shift that they come closest to taking.
                let Some(closest) = each.and_then(|each| each.into_iter().max()) else { return plain(Why::Dearer) };
                *obstacles.entry(closest).or_default() += 1;
            }
        }
        (Why::People, obstacles)
    }
}

/// A gap in words, where nobody has counted what keeps people from it.
pub(crate) fn gap_words(scenario: &Scenario, gap: &Gap) -> String {
    words(scenario, gap, &Obstacles::new(), false)
}

fn words(scenario: &Scenario, gap: &Gap, obstacles: &Obstacles, unwrapped: bool) -> String {
    let clock = |min: u64| clock(scenario, min);
    let Gap { group, from_min, until_min, agents, why, .. } = gap;
    let what = format!("{group}, {} to {}: {agents:.2} agents too few", clock(*from_min), clock(*until_min));
    let list = |kinds: &[String]| kinds.iter().map(|kind| format!("\"{kind}\"")).collect::<Vec<_>>().join(", ");
    let (because, remedy) = match why {
        Why::NoShift if unwrapped => (
            "no shift for this group covers that time".into(),
            "plan exactly 24h or whole weeks, so that the night shift wraps around the end, or add a [[plan.shift]]",
        ),
        Why::NoShift => {
            ("no shift for this group covers that time".into(), "add a [[plan.shift]], or widen earliest and latest of one")
        }
        Why::Break(kinds) => {
            (format!("{} is always on break then", list(kinds)), "widen the break window, or add another shift type")
        }
        Why::Full(kinds) => (format!("{} has reached agents_max", list(kinds)), "raise agents_max, or add another shift type"),
        Why::People => {
            let each: Vec<String> = obstacles.iter().map(|(obstacle, people)| format!("{people} {}", obstacle.words())).collect();
            let remedy = "add agents to plan.people.names or the people table, or relax their rules";
            (format!("no agent is free{}{}", if each.is_empty() { "" } else { ": " }, each.join(", ")), remedy)
        }
        Why::Dearer => ("one more shift costs more than this gap".into(), "add a shorter shift, or raise plan.cover.under"),
    };
    format!("{what}: {because} ({remedy})")
}

/// Why a person below their minimum hours gets no further shift in a week, as the end of a sentence; empty if they could take one.
pub(crate) fn no_further_shift(
    scenario: &Scenario,
    options: &Options,
    rules: &Rules,
    person: &Contract,
    mine: &[Stint],
    week: u64,
) -> String {
    let interval = scenario.plan.as_ref().map_or(scenario.grid, |plan| plan.interval(scenario));
    let Ok(slots) = Slots::new(scenario, options, interval) else { return String::new() };
    let kinds = super::kinds::kinds(scenario, options);
    let allowed = slots.beginnings.iter().filter(|b| kinds[b.kind].group.is_empty() || kinds[b.kind].group.contains(&person.group));
    let stints = allowed.map(|b| slots.stint(b)).filter(|stint| stint.from / WEEK_MIN == week);
    let Some(obstacles) = stints.map(|stint| rules.obstacle(person, mine, &stint)).collect::<Option<BTreeSet<_>>>() else {
        return String::new();
    };
    let words: Vec<&str> = obstacles.into_iter().map(Obstacle::words).collect();
    let cause = if words.is_empty() {
        "their group has no shift".into()
    } else {
        format!("for every other shift they are {}", words.join(" or "))
    };
    format!(": {cause} (lower min_hours, relax their rules, or add a shift type that fits)")
}

/// What the clock shows so many minutes after the scenario's start; with the day where there are several.
pub(crate) fn clock(scenario: &Scenario, min: u64) -> String {
    let at = u64::from(scenario.start.seconds()) / 60 + min;
    let clock = format!("{:02}:{:02}", at / 60 % 24, at % 60);
    let several = u64::from(scenario.start.seconds()) * 1_000 + scenario.length.whole_ms() > 24 * 3_600_000;
    match scenario.plan.as_ref().and_then(|plan| plan.begins) {
        _ if !several => clock,
        Some(begins) => format!("{} {clock}", tidegate_sim::calibrate::DayNumber(begins.local_day() + (at / 1_440) as i64).date()),
        None => format!("day {} {clock}", at / 1_440 + 1),
    }
}
