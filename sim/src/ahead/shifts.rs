//! Who starts and stops work during the hour, going by the same weekday of an earlier week.
//!
//! Arrivals that follow the day's shape need a head count that follows it too, or every morning would look like an overload.

use super::stored::{SHIFT_TIMES, Shift};
use super::{HORIZON_MS, STEP_MS};
use std::collections::BTreeMap;
use std::ops::Range;
use tidegate_model::policy::AgentProfile;

/// One agent's period of work. A break divides a shift into two.
#[derive(Clone, Debug, PartialEq)]
pub struct Member {
    /// Their skills and capacity.
    pub agent: AgentProfile,
    /// Their index in the snapshot, if they are ready now.
    pub index: Option<usize>,
    /// When they take contacts, from now.
    pub works_ms: Range<u64>,
}

impl Member {
    pub(super) fn added(agent: AgentProfile, from_ms: u64) -> Self {
        Self { agent, index: None, works_ms: from_ms..u64::MAX }
    }
}

/// Equal for agents whom routing cannot tell apart.
pub(super) fn likeness(agent: &AgentProfile) -> String {
    format!("{:?}", (&agent.skills, agent.units, agent.cost_ms))
}

/// The agents who are ready now, with the changes of an earlier day.
pub(super) fn staff(ready: &[AgentProfile], day: &[Shift]) -> Vec<Member> {
    let member =
        |(agent, index): (&AgentProfile, usize)| Member { agent: agent.clone(), index: Some(index), works_ms: 0..u64::MAX };
    let mut staff: Vec<Member> = ready.iter().zip(0..).map(member).collect();
    let (mut likenesses, then): (Vec<String>, Vec<String>) =
        (ready.iter().map(likeness).collect(), day.iter().map(|shift| likeness(&shift.agent)).collect());
    let count = |time: usize| day.iter().filter(|shift| shift.is_ready[time]).count() as i64;
    for (time, at_ms) in (1..SHIFT_TIMES).zip((0..HORIZON_MS).step_by(STEP_MS as usize)) {
        let present: Vec<usize> = (0..staff.len()).filter(|at| staff[*at].works_ms.end > at_ms).collect();
        let usual: Vec<usize> = (0..day.len()).filter(|at| day[*at].is_ready[time]).collect();
        let change = head_count(ready.len() as i64, count(0), count(time)) - present.len() as i64;
        let wanted = wanted(&likenesses[..ready.len()], day, &then, time);
        // Where no kind of agent is wanted but the total grows, the earlier day says who comes.
        let usual = if wanted.is_empty() { usual } else { wanted };
        let (ours, theirs) = ((&present[..], &likenesses[..]), (&usual[..], &then[..]));
        if change > 0 {
            for at in surplus_first(theirs, ours).into_iter().cycle().take(change as usize) {
                staff.push(Member::added(day[at].agent.clone(), at_ms));
                likenesses.push(then[at].clone());
            }
        } else if change < 0 {
            // Those who are ready now count as such, however soon they stop.
            let leaving = surplus_first(ours, theirs).into_iter().take(change.unsigned_abs() as usize);
            leaving.for_each(|at| staff[at].works_ms.end = at_ms.max(1));
        }
    }
    staff
}

/// Today's head count when the earlier day's went from `before` to `after`.
///
/// It moves by at most as much. A small difference between the days lasts; a large one may be a shift that has already changed.
fn head_count(now: i64, before: i64, after: i64) -> i64 {
    let (moved, lasting) = (now + after - before, (after + 5) / 10);
    (after + (now - before).clamp(-lasting, lasting)).clamp(now.min(moved), now.max(moved))
}

/// The earlier day's agents at one of its times, with as many of each kind as today should then have. So a team that is short today
/// stays short, and another does not make up for it.
fn wanted(ready: &[String], day: &[Shift], likenesses: &[String], time: usize) -> Vec<usize> {
    let mut kinds: BTreeMap<&str, (i64, i64, Vec<usize>)> = BTreeMap::new();
    for (at, shift) in day.iter().enumerate() {
        let (_, before, after) = kinds.entry(&likenesses[at]).or_default();
        *before += i64::from(shift.is_ready[0]);
        after.extend(shift.is_ready[time].then_some(at));
    }
    ready.iter().for_each(|kind| kinds.entry(kind).or_default().0 += 1);
    let scaled = |(now, before, after): (i64, i64, Vec<usize>)| {
        let count = head_count(now, before, after.len() as i64);
        after.into_iter().cycle().take(count as usize)
    };
    kinds.into_values().flat_map(scaled).collect()
}

/// Some agents, as places in a list of likenesses.
type Team<'a> = (&'a [usize], &'a [String]);

/// A team's members. Those of a kind that the other team has fewer of come first, with the kinds in proportion.
fn surplus_first((team, likenesses): Team<'_>, (other, others): Team<'_>) -> Vec<usize> {
    let mut kinds: BTreeMap<&str, (Vec<usize>, usize)> = BTreeMap::new();
    team.iter().for_each(|at| kinds.entry(&likenesses[*at]).or_default().0.push(*at));
    other.iter().for_each(|at| kinds.entry(&others[*at]).or_default().1 += 1);
    let mut ranked = Vec::new();
    for (members, matched) in kinds.into_values() {
        let (kept, surplus) = members.split_at(matched.min(members.len()));
        for (part, first) in [(surplus, 0.0), (kept, 1.0)] {
            ranked.extend(part.iter().rev().zip(0..).map(|(at, n)| (first + (f64::from(n) + 0.5) / part.len() as f64, *at)));
        }
    }
    ranked.sort_by(|one, other| one.0.total_cmp(&other.0));
    ranked.into_iter().map(|(_, at)| at).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shift_is_added_once_and_with_its_own_skills() {
        let agent = |units| AgentProfile { name: String::new(), skills: Vec::new(), units, cost_ms: 0 };
        let shift =
            |units, times: Range<usize>| Shift { agent: agent(units), is_ready: std::array::from_fn(|at| times.contains(&at)) };
        // Six start after ten minutes, and two of the first four stop after half an hour.
        let day = [vec![shift(1, 0..13); 2], vec![shift(1, 0..7); 2], vec![shift(2, 3..13); 6]].concat();
        let present = |ready: &[AgentProfile], minute: u64| {
            let staff = staff(ready, &day);
            [1, 2].map(|units| {
                staff.iter().filter(|one| one.agent.units == units && one.works_ms.contains(&(minute * 60_000))).count()
            })
        };
        assert_eq!([0, 10, 30].map(|minute| present(&vec![agent(1); 4], minute)), [[4, 0], [4, 6], [2, 6]]);
        let early = [vec![agent(1); 4], vec![agent(2); 6]].concat();
        assert_eq!([0, 10].map(|minute| present(&early, minute).iter().sum::<usize>()), [10, 11]);
        assert_eq!(present(&[], 10).iter().sum::<usize>(), 6);
    }

    #[test]
    fn a_team_that_is_short_today_gets_only_its_own_shift() {
        let agent = |units| AgentProfile { name: String::new(), skills: Vec::new(), units, cost_ms: 0 };
        let shift = |units, from: usize| Shift { agent: agent(units), is_ready: std::array::from_fn(|at| at >= from) };
        let day = [vec![shift(1, 0); 20], vec![shift(2, 0); 20], vec![shift(2, 3); 4]].concat();
        let staff = staff(&[vec![agent(1); 18], vec![agent(2); 22]].concat(), &day);
        assert_eq!([1, 2].map(|units| staff.iter().filter(|one| one.agent.units == units).count()), [18, 26]);
    }
}
