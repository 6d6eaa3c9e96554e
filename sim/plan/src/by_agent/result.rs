//! A roster by agent as a [`Solution`]: its shifts, the requirement that they cover, the gaps, and each person's share.

use super::model::Model;
use super::need::{Need, Needs};
use super::period::Period;
use super::problem::{Job, Member};
use super::terms::{Assignment, OffQueue, roster_of};
use crate::roster::play::Looked;
use crate::roster::{Repaired, Share};
use crate::shifts::{self, Cover, Gap, Taking, Why, Worked, gap_words, hour, presence};
use crate::solve::Solution;
use crate::{GroupPlan, Planned, Planner, Standing};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use tidegate_sim::scenario::ShrinkageCode;

/// A roster by agent.
#[derive(Clone, Debug)]
pub struct Rostered {
    /// The plan, as for any roster.
    pub solution: Solution,
    /// The shifts that start in the period, kept ones included.
    pub shifts: Vec<Assignment>,
    /// Agents needed on the queues by interval, all groups together, absence not added.
    pub required: Vec<f64>,
    /// The same for each set of groups that shares no work with the others.
    pub pools: Vec<(Vec<usize>, Vec<f64>)>,
    /// What the search covered.
    pub requirements: Vec<Requirement>,
    /// Shifts that meet all their person's preferences, and the shifts of those who have any.
    pub wishes: (usize, usize),
}

/// Agents that some groups must have on the queues together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Requirement {
    /// The groups.
    pub groups: Vec<String>,
    /// By interval, absence added.
    pub agents: Vec<i32>,
}

/// A roster with its simulation.
pub(super) struct Outcome {
    pub(super) members: Vec<Member>,
    pub(super) needs: Needs,
    pub(super) looked: Looked,
    pub(super) seed: u64,
    pub(super) rounds: usize,
    /// Whether it was not judged, or a later round was cut short.
    pub(super) is_stopped: bool,
}

/// The members' shifts and the kept ones that reach into the period or start in it. Unnamed people are numbered.
pub(super) fn assignments(period: &Period<'_>, model: &Model<'_>, members: &[Member]) -> Vec<Assignment> {
    let (problem, slot_min) = (&model.problem, model.slot_min as u64);
    let taken: BTreeSet<&String> = model.agents.iter().map(|agent| &agent.contract.name).collect();
    let (mut shifts, mut numbers) = (Vec::new(), vec![0; period.scenario.group.len()]);
    for member in members {
        let (agent, is_unnamed) = (&model.agents[member.terms], problem.people[member.terms].is_unnamed);
        let mut person = agent.contract.name.clone();
        while is_unnamed && !member.is_idle() && taken.contains(&person) {
            numbers[agent.group] += 1;
            person = format!("{} {}", agent.contract.group, numbers[agent.group]);
        }
        let shift = |job: &Job| {
            let start = &problem.starts[job.start];
            let away = job.breaks.iter().zip(&start.breaks).map(|(at, window)| OffQueue {
                after_min: (at - start.from) as u64 * slot_min,
                lasts_min: problem.shapes[window.shape].lasts as u64 * slot_min,
                code: ShrinkageCode::Break,
            });
            Assignment {
                person: person.clone(),
                group: agent.group,
                kind: Some(period.kinds[start.kind].name.clone()),
                from_min: start.from as i64 * model.slot_min,
                lasts_min: (start.until - start.from) as u64 * slot_min,
                away: away.collect(),
            }
        };
        let kept = agent.shifts.iter().filter(|shift| shift.until_min() > 0 && shift.from_min < period.length);
        let first = shifts.len();
        shifts.extend(member.days.iter().flatten().map(shift).chain(kept.map(|shift| (*shift).clone())));
        shifts[first..].sort_by_key(|shift| shift.from_min);
    }
    shifts
}

impl Outcome {
    pub(super) fn rostered(self, planner: &Planner<'_>, period: &Period<'_>, model: &Model<'_>, played: u64) -> Rostered {
        let (scenario, needs) = (period.scenario, &self.needs);
        let at_work = assignments(period, model, &self.members);
        let shifts: Vec<Assignment> = at_work.iter().filter(|shift| period.has(shift)).cloned().collect();
        let neighbours = period.rostering.kept.iter().filter(|shift| !period.has(shift));
        let broken = period.violations(&shifts.iter().chain(neighbours).cloned().collect::<Vec<_>>());
        let on_queue: Vec<Vec<i32>> = (0..scenario.group.len()).map(|g| model.on_queue(&at_work, &[g])).collect();
        let need = by_group(needs, &on_queue);
        let cover = cover(period, model, needs, &at_work, &on_queue);
        let (scored, checks) = self.looked.scored(&Planner { seed: self.seed, ..*planner });
        let standing = match (self.is_stopped, scored.holds && broken.is_empty()) {
            (true, _) => Standing::Stopped,
            (false, true) => Standing::Shown,
            (false, false) => Standing::NotShown,
        };
        let interval_s = period.plan.interval(scenario).seconds();
        let groups = scenario.group.iter().zip(&need).map(|(group, fractional)| {
            let agents: Vec<u32> = fractional.iter().map(|agents| (agents - 1e-9).ceil() as u32).collect();
            let hours = agents.iter().copied().map(f64::from).sum::<f64>() * interval_s / 3_600.0;
            GroupPlan {
                name: group.name.clone(),
                agents,
                fractional: fractional.clone(),
                hours,
                cost: hours * hour(period.plan, group),
            }
        });
        let groups: Vec<GroupPlan> = groups.collect();
        let plan = Planned {
            scenario: scenario.name.clone(),
            seed: planner.seed,
            standing,
            confidence: period.plan.confidence,
            interval_s,
            cost: groups.iter().map(|group| group.cost).sum(),
            groups,
            pools: Vec::new(),
            targets: scored.targets.clone(),
            compared: Vec::new(),
            replications: played,
            digest: String::new(),
        };
        let intervals = 0..needs.slots.div_ceil(needs.of_interval);
        let pool = |row: &Need| {
            let in_slot = |slot: usize| row.groups.iter().filter_map(|g| on_queue[*g].get(slot)).sum::<i32>();
            let fewest = |at: usize| (at * needs.of_interval..(at + 1) * needs.of_interval).map(in_slot).min().unwrap_or(0);
            (row.groups.clone(), intervals.clone().map(|at| row.required(at, needs, fewest(at).into())).collect::<Vec<_>>())
        };
        let pools: Vec<_> = needs.rows.iter().filter(|row| row.is_whole).map(pool).collect();
        let required = intervals.clone().map(|at| pools.iter().map(|(_, agents)| agents[at]).sum()).collect();
        let requirements = needs.rows.iter().map(|row| Requirement {
            groups: row.groups.iter().map(|g| scenario.group[*g].name.clone()).collect(),
            agents: intervals.clone().map(|at| row.rostered(at, needs)).collect(),
        });
        let staffed = roster_of(&at_work).on(scenario);
        let mut solution = Solution::new(scenario, plan.sealed(), staffed, checks, period.options);
        solution.shifts = Some(Repaired { cover, scored, rounds: self.rounds, need, roster: roster_of(&shifts) });
        solution.breaches = broken.iter().map(|violation| violation.sentence(scenario)).collect();
        let wishes;
        (solution.people, wishes) = shares(period, &shifts);
        Rostered { solution, shifts, required, pools, requirements: requirements.collect(), wishes }
    }
}

/// The requirement by group and interval: that of each whole row, divided as its agents on the queues are.
fn by_group(needs: &Needs, on_queue: &[Vec<i32>]) -> Vec<Vec<f64>> {
    let intervals = needs.slots.div_ceil(needs.of_interval);
    let mut need = vec![vec![0.0; intervals]; on_queue.len()];
    for (row, at) in needs.rows.iter().filter(|row| row.is_whole).flat_map(|row| (0..intervals).map(move |at| (row, at))) {
        let there = |g: &usize| f64::from(on_queue[*g].iter().skip(at * needs.of_interval).take(needs.of_interval).sum::<i32>());
        let all = row.groups.iter().map(there).sum::<f64>();
        let agents = f64::from(row.rostered(at, needs)) * row.presence;
        for g in &row.groups {
            need[*g][at] = agents * if all > 0.0 { there(g) / all } else { f64::from(*g == row.groups[0]) };
        }
    }
    need
}

fn cover(period: &Period<'_>, model: &Model<'_>, needs: &Needs, at_work: &[Assignment], on_queue: &[Vec<i32>]) -> Cover {
    let inside = || at_work.iter().filter(|shift| period.has(shift));
    let mut alike = BTreeMap::<_, u32>::new();
    for shift in inside() {
        let from_min = shift.from_min as u64;
        let breaks: Vec<_> =
            shift.breaks().map(|away| Taking { from_min: from_min + away.after_min, lasts_min: away.lasts_min }).collect();
        let kind = period.kinds_of(shift).first().map_or("kept", |kind| &period.kinds[*kind].name);
        *alike.entry((shift.group, from_min, shift.lasts_min, kind, breaks)).or_default() += 1;
    }
    let worked = alike.into_iter().map(|((group, from_min, lasts_min, kind, breaks), agents)| Worked {
        group,
        kind: kind.to_owned(),
        from_min,
        lasts_min,
        breaks,
        agents,
    });
    let fewest = |agents: &[i32]| -> Vec<u32> {
        agents[..needs.slots].chunks(needs.of_interval).map(|slots| slots.iter().min().map_or(0, |least| *least as u32)).collect()
    };
    let without_breaks: Vec<Assignment> = at_work.iter().map(|shift| Assignment { away: Vec::new(), ..shift.clone() }).collect();
    let groups = period.scenario.group.iter().enumerate().map(|(g, group)| {
        let mine = || inside().filter(move |shift| shift.group == g);
        let hours = mine().map(|shift| period.paid_min(shift)).sum::<u64>() as f64 / 60.0;
        shifts::Rostered {
            name: group.name.clone(),
            shifts: mine().count() as u64,
            hours,
            cost: hours * hour(period.plan, group),
            rostered: fewest(&model.on_queue(&without_breaks, &[g])),
            there: fewest(&on_queue[g]).into_iter().map(|agents| f64::from(agents) * presence(group)).collect(),
        }
    });
    let groups: Vec<shifts::Rostered> = groups.collect();
    let (gaps, short_hours) = gaps(period, model, needs, at_work, on_queue);
    let cost: f64 = groups.iter().map(|group| group.cost).sum();
    let dearest = period.scenario.group.iter().map(|group| hour(period.plan, group)).fold(0.0, f64::max);
    // The search proves no bound.
    let price = cost + period.plan.cover.under * dearest * short_hours;
    Cover { shifts: worked.collect(), groups, gaps, cost, price, price_at_least: 0.0 }
}

/// The gaps, and their agent hours. Where rows overlap, a slot's gap is that of the shortest.
fn gaps(period: &Period<'_>, model: &Model<'_>, needs: &Needs, at_work: &[Assignment], on_queue: &[Vec<i32>]) -> (Vec<Gap>, f64) {
    let (scenario, slot_min) = (period.scenario, model.slot_min as u64);
    let mut room = model.problem.room.clone();
    for shift in at_work.iter().filter(|shift| period.has(shift) && !period.rostering.kept.contains(shift)) {
        period.kinds_of(shift).into_iter().take(1).for_each(|kind| room[kind][period.day(shift) as usize] -= 1);
    }
    let (mut gaps, mut short_hours): (Vec<Gap>, f64) = (Vec::new(), 0.0);
    for (whole, slot) in needs.rows.iter().filter(|row| row.is_whole).flat_map(|row| (0..needs.slots).map(move |slot| (row, slot)))
    {
        let rows = needs.rows.iter().filter(|row| whole.groups.contains(&row.groups[0]));
        let short = rows
            .map(|row| (row.in_slot(slot, needs.of_interval) - row.groups.iter().map(|g| on_queue[*g][slot]).sum::<i32>(), row));
        let Some((short, row)) =
            short.filter(|(short, _)| *short > 0).max_by_key(|(short, row)| (*short, usize::MAX - row.groups.len()))
        else {
            continue;
        };
        let names: Vec<&str> = row.groups.iter().map(|g| scenario.group[*g].name.as_str()).collect();
        let reaching = || {
            model.problem.starts.iter().filter(|start| {
                (start.from..start.until).contains(&slot) && row.groups.iter().any(|g| period.is_for(start.kind, *g))
            })
        };
        let why = if !row.reached[slot] {
            Why::NoShift
        } else if reaching().all(|start| room[start.kind][start.day] <= 0) {
            Why::Full(reaching().map(|start| period.kinds[start.kind].name.clone()).collect::<BTreeSet<_>>().into_iter().collect())
        } else if names.iter().all(|name| period.plan.people.names.contains_key(*name)) {
            Why::People
        } else {
            Why::Dearer
        };
        let (group, from_min, agents) = (names.join(" + "), slot as u64 * slot_min, f64::from(short));
        short_hours += agents * slot_min as f64 / 60.0;
        match gaps.last_mut() {
            Some(last) if (&last.group, last.until_min, &last.why) == (&group, from_min, &why) => {
                (last.until_min, last.agents) = (from_min + slot_min, last.agents.max(agents));
            }
            _ => gaps.push(Gap { group, from_min, until_min: from_min + slot_min, agents, why, text: String::new() }),
        }
    }
    (gaps.into_iter().map(|gap| Gap { text: gap_words(scenario, &gap), ..gap }).collect(), short_hours)
}

/// Each person's share, and how many shifts meet their person's preferences of how many.
fn shares(period: &Period<'_>, shifts: &[Assignment]) -> (Vec<Share>, (usize, usize)) {
    let (mut shares, mut wishes) = (Vec::new(), (0, 0));
    for agent in period.agents(shifts) {
        let stints: Vec<_> =
            agent.shifts.iter().map(|shift| period.stint(shift.from_min, shift.lasts_min, period.counted_min(shift))).collect();
        for (shift, stint) in agent.shifts.iter().zip(&stints).filter(|_| agent.pattern.has_preferences()) {
            wishes = (wishes.0 + usize::from(period.misses(agent.pattern, &period.kinds_of(shift), stint) == 0), wishes.1 + 1);
        }
        shares.push(Share {
            name: agent.contract.name,
            group: agent.contract.group,
            shifts: stints.len(),
            hours: stints.iter().map(|stint| stint.worked).sum::<u64>() as f64 / 60.0,
            nights: stints.iter().filter(|stint| period.rules.is_night(stint)).count(),
            weekends: stints.iter().filter(|stint| period.rules.is_weekend(stint)).count(),
            times_min: agent.shifts.iter().map(|shift| (shift.from_min as u64, shift.until_min() as u64)).collect(),
        });
    }
    (shares, wishes)
}
