//! Rounds of repair: where a roster misses its targets the requirement is raised, and the cover solved again.
//!
//! A requirement is made for agents who stay an interval; shifts bring breaks, absence and whole people, so their level must be seen. Which group is
//! raised is tried on the floor with the same customers: the one that wins back most contacts for its price. Each round is judged on customers
//! of its own. Where they hold at once, less than the requirement is tried. The result says whether the targets hold, whatever became of the rounds.

use super::Roster;
use super::play::{Checks, LOOKS_TIMES, Looked, RosterError, Scored, look};
use crate::shifts::{Cover, Why, cover};
use crate::solve::Options;
use crate::{Planner, Staffing};
use serde::Serialize;

/// Rounds of repair at most.
pub const ROUNDS_MAX: usize = 12;
/// Shares of the requirement that are tried once it holds.
const SHARES: usize = 5;

/// A roster that was covered, played and repaired.
#[derive(Clone, Debug, Serialize)]
pub struct Repaired {
    /// The shifts.
    pub cover: Cover,
    /// What the floor made of them, on customers that no round has seen.
    pub scored: Scored,
    /// Rounds of repair that it took.
    pub rounds: usize,
    /// The requirement as it was covered in the end, by group and interval.
    pub need: Vec<Vec<f64>>,
    /// The shifts as people have them.
    #[serde(skip)]
    pub roster: Roster,
}

/// Covers a requirement with shifts, plays them, and raises what is missed until the targets hold or rounds are used up.
///
/// # Errors
/// [`RosterError`].
pub fn repair(planner: &Planner<'_>, need: &Staffing<f64>, options: &Options) -> Result<(Repaired, Checks), RosterError> {
    let task = Task { required: need, options };
    // Customers of its own for each round: those of a search have chosen what it found.
    let fresh = |round: usize| Planner {
        seed: planner.seed.wrapping_add((round as u64 + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15)),
        ..*planner
    };
    let mut best = task.attempt(&fresh(0), need.clone(), LOOKS_TIMES, 1)?;
    let mut rounds = 0;
    while !best.looked.holds && rounds < ROUNDS_MAX && !planner.crew.stopped() {
        rounds += 1;
        let Some(better) = raised(planner, task, &best)? else { break };
        best = task.attempt(&fresh(rounds), better, LOOKS_TIMES, rounds as u32 + 1)?;
    }
    // Whole shifts are there before and after they are needed, so a part of the requirement may do: the least that still holds, by halving.
    let (mut low, mut high, whole) = (0.5, 1.0, best.need.clone());
    let (mut missed, mut cheaper) = (Vec::new(), 0);
    for step in 1..=if best.looked.holds { SHARES } else { 0 } {
        let share = 0.5 * (low + high);
        let agents = whole.agents.iter().map(|of| of.iter().map(|agents| agents * share).collect()).collect();
        let part = Staffing { interval: whole.interval, agents };
        let covered = task.cover(planner, part)?;
        // Shifts that have been judged already, or save nothing, are not played.
        if missed.contains(&covered.1.shifts) {
            low = share;
        } else if covered.1.cost >= best.cover.cost {
            high = share;
        } else {
            let tried = task.play(&fresh(rounds + step), covered, LOOKS_TIMES, (rounds + missed.len() + cheaper) as u32 + 2)?;
            if tried.looked.holds {
                (high, best, cheaper) = (share, tried, cheaper + 1);
            } else {
                low = share;
                missed.push(tried.cover.shifts);
            }
        }
    }
    let Tried { need, cover, roster, looked, seed } = best;
    let (scored, checks) = looked.scored(&Planner { seed, ..*planner });
    Ok((Repaired { cover, scored, rounds, need: need.agents, roster }, checks))
}

struct Tried {
    need: Staffing<f64>,
    cover: Cover,
    roster: Roster,
    looked: Looked,
    seed: u64,
}

/// What stays the same in every round.
#[derive(Clone, Copy)]
struct Task<'a> {
    required: &'a Staffing<f64>,
    options: &'a Options,
}

/// An adjusted requirement, its shifts and their people.
type Covered = (Staffing<f64>, Cover, Roster);

impl Task<'_> {
    fn cover(self, planner: &Planner<'_>, need: Staffing<f64>) -> Result<Covered, RosterError> {
        let (cover, roster) =
            cover(planner.scenario, planner.policy, &need, self.required, self.options).map_err(RosterError::Shifts)?;
        Ok((need, cover, roster))
    }

    fn play(self, planner: &Planner<'_>, (need, cover, roster): Covered, times: u64, nth: u32) -> Result<Tried, RosterError> {
        let looked = look(planner, self.options, &roster, times, nth)?;
        Ok(Tried { need, cover, roster, looked, seed: planner.seed })
    }

    fn attempt(self, planner: &Planner<'_>, need: Staffing<f64>, times: u64, nth: u32) -> Result<Tried, RosterError> {
        self.play(planner, self.cover(planner, need)?, times, nth)
    }
}

/// The requirement with more of the group that helps most for its price; none when no group helps.
fn raised(planner: &Planner<'_>, task: Task<'_>, from: &Tried) -> Result<Option<Staffing<f64>>, RosterError> {
    let lost = &from.looked.lost;
    let minutes = from.need.interval.whole_ms() / 60_000;
    // Asking for more where no further shift can be had would only inflate the gap.
    let stuck = |group: usize, at: u64| {
        let mut gaps = from.cover.gaps.iter().filter(|gap| gap.group == from.cover.groups[group].name && gap.why != Why::Dearer);
        gaps.any(|gap| gap.from_min < (at + 1) * minutes && at * minutes < gap.until_min)
    };
    let more = |group: usize| {
        let open = || (0..lost.len()).filter(|at| lost[*at] < 0.0 && !stuck(group, *at as u64));
        let worst = open().map(|at| lost[at]).fold(0.0, f64::min);
        let places: Vec<usize> = open().filter(|at| lost[*at] <= 0.25 * worst).collect();
        let mut need = from.need.clone();
        for at in &places {
            let there = from.cover.groups[group].there.get(*at).copied().unwrap_or(0.0);
            // Above what is there already: shifts cover some intervals with more than was asked for.
            let level = &mut need.agents[group][*at];
            *level = level.max(there) + (0.05 * there).max(1.0);
        }
        (!places.is_empty()).then_some(need)
    };
    let groups = 0..from.need.agents.len();
    if groups.len() == 1 {
        return Ok(more(0));
    }
    let same = Planner { seed: from.seed, ..*planner };
    let before = look(&same, task.options, &from.roster, 1, 1)?.missing();
    let mut best: Option<(f64, Staffing<f64>)> = None;
    for need in groups.filter_map(more) {
        let tried = task.attempt(&same, need, 1, 1)?;
        let won = (before - tried.looked.missing()) / (tried.cover.cost - from.cover.cost).max(1e-3);
        if won > best.as_ref().map_or(0.0, |(best, _)| *best) {
            best = Some((won, tried.need));
        }
    }
    Ok(best.map(|(_, need)| need))
}
