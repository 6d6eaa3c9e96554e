//! Gives the contacts that a peak plan sent to another queue back to the queue that they asked for.
//!
//! The simulator diverts by itself, so they must be arrivals only there. A contact's record names just the queue that it entered, so
//! they are estimated: what a plan's target received while the plan was on, beyond its own traffic.

use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::ops::RangeInclusive;
use tidegate_core::policy::{PeakAction, PeakPlan};
use tidegate_model::{TenantId, Timestamp};
use tidegate_router::statistics::WINDOW;
use tidegate_sim::ahead::{QueueState, SLOT_MS, Spell};

/// The shortest time without a plan that a queue's own rate is read from.
const UNDIVERTED_MS_MIN: f64 = 300_000.0;
/// Own arrivals may run ahead of their rate by so many contacts, and by so much time.
const BURST: (f64, f64) = (4.0, 30_000.0);

/// A plan, and a time in which it may have been on.
pub(super) type Period = (String, RangeInclusive<Timestamp>);

/// When plans were on, as far as forecasts have seen it. A tenant itself keeps only when they expire.
#[derive(Default)]
pub(super) struct Switches(Mutex<HashMap<TenantId, Seen>>);

#[derive(Default)]
struct Seen {
    at: Timestamp,
    until: Vec<(String, Timestamp)>,
    periods: Vec<Period>,
}

impl Switches {
    /// The periods of the last hour. A plan that was switched since the previous call counts as on for all of that time.
    pub(super) fn observe(&self, tenant: TenantId, now: Timestamp, until: &[(String, Timestamp)]) -> Vec<Period> {
        let mut tenants = self.0.lock();
        tenants.retain(|_, seen| now.since(seen.at) < WINDOW);
        let seen = tenants.entry(tenant).or_default();
        let (last, before) = (seen.at, std::mem::replace(&mut seen.until, until.to_vec()));
        for (plan, ends) in before.iter().chain(until).filter(|(_, ends)| *ends > last) {
            let ends = now.min(*ends);
            match seen.periods.iter_mut().find(|(name, period)| name == plan && *period.end() >= last) {
                Some((_, period)) => *period = *period.start()..=ends.max(*period.end()),
                None => seen.periods.push((plan.clone(), last..=ends)),
            }
        }
        seen.periods.retain(|(_, period)| now.since(*period.end()) < WINDOW);
        seen.at = now;
        seen.periods.clone()
    }
}

/// Moves diverted arrivals to their first queues. `is_entrance` tells the queues that are known to have traffic of their own.
pub(super) fn give_back(
    queues: &mut [QueueState],
    plans: &[PeakPlan],
    periods: &[Period],
    now: Timestamp,
    is_entrance: impl Fn(&str) -> bool,
) {
    let place = |name: &str| queues.iter().position(|queue| queue.name == name);
    // By target: the sources, each with the ages of the arrivals that may be its own.
    let mut targets: BTreeMap<usize, Vec<(usize, RangeInclusive<u64>)>> = BTreeMap::new();
    for (name, period) in periods {
        let rules = plans.iter().filter(|plan| plan.name == *name).flat_map(|plan| &plan.rules);
        for rule in rules.filter(|rule| rule.action == PeakAction::Overflow) {
            if let (Some(source), Some(target)) = (place(&rule.queue), rule.to.as_deref().and_then(place)) {
                targets.entry(target).or_default().push((source, now.since(*period.end()).0..=now.since(*period.start()).0));
            }
        }
    }
    // Several sources share a target's surplus by their sizes.
    let sizes: Vec<f64> = queues.iter().map(|queue| queue.waits.spells.len() as f64 + 1.0).collect();
    let mut returned: Vec<Vec<Spell>> = vec![Vec::new(); queues.len()];
    for (target, sources) in targets {
        let queue = &mut queues[target];
        let is_on = |age_ms: u64| sources.iter().any(|(_, ages)| ages.contains(&age_ms));
        let own_per_ms = own_per_ms(queue, is_on).or_else(|| (!is_entrance(&queue.name)).then_some(0.0));
        let Some(own_per_ms) = own_per_ms else { continue };
        let (mut credit, mut last_ms) = (0.0_f64, queue.waits.observed_ms);
        queue.waits.spells.sort_by_key(|spell| std::cmp::Reverse(spell.began_ago_ms));
        queue.waits.spells.retain(|spell| {
            let age_ms = spell.began_ago_ms;
            credit = (credit + own_per_ms * last_ms.saturating_sub(age_ms) as f64).min(BURST.0 + own_per_ms * BURST.1);
            last_ms = last_ms.min(age_ms);
            let load = |source: &usize| (returned[*source].len() as f64 + 0.5) / sizes[*source];
            let diverting = sources.iter().filter(|(_, ages)| credit < 1.0 && ages.contains(&age_ms)).map(|(source, _)| *source);
            let Some(source) = diverting.min_by(|one, other| load(one).total_cmp(&load(other))) else {
                credit = (credit - 1.0).max(0.0);
                return true;
            };
            // It never waited there, so it says nothing of that queue's patience.
            returned[source].push(Spell { began_ago_ms: age_ms, lasted_ms: 0, is_complete: false });
            false
        });
    }
    for (queue, spells) in queues.iter_mut().zip(returned) {
        queue.waits.spells.extend(spells);
    }
}

/// A queue's rate while no plan diverted to it, or else in these hours of the earlier days.
fn own_per_ms(queue: &QueueState, is_on: impl Fn(u64) -> bool) -> Option<f64> {
    let observed_ms = queue.waits.observed_ms;
    let off_ms = 1_000.0 * (0..observed_ms).step_by(1_000).filter(|age_ms| !is_on(*age_ms)).count() as f64;
    if off_ms >= UNDIVERTED_MS_MIN {
        let own = queue.waits.spells.iter().filter(|spell| spell.began_ago_ms < observed_ms && !is_on(spell.began_ago_ms));
        return Some(own.count() as f64 / off_ms);
    }
    // A day's last two hours surround the present.
    let slots = || queue.stored.days.iter().skip(1).flat_map(|day| day.iter().rev().take((2 * WINDOW.0 / SLOT_MS) as usize));
    let stored_ms = slots().map(|slot| slot.share).sum::<f64>() * SLOT_MS as f64;
    (stored_ms > 0.0).then(|| slots().map(|slot| slot.contacts).sum::<f64>() / stored_ms)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_core::policy::WholePolicy;
    use tidegate_sim::ahead::{History, Slot};

    const NOW: Timestamp = Timestamp(36_000_000);
    const POLICY: &str = "name = 'shop'\ndefault_queue = 'orders'\ndefault_class = 'regular'\n[[class]]\nname = 'regular'\n\
        [[queue]]\nname = 'orders'\nstep = [{ name = 'any' }]\n[[queue]]\nname = 'backup'\nstep = [{ name = 'any' }]\n\
        [[peak_plan]]\nname = 'rush'\nrule = [{ queue = 'orders', wait_over = '10s', action = 'overflow', to = 'backup' }]";

    /// With an arrival every so many seconds, in each range of ages.
    fn queue(name: &str, streams: &[(usize, u64, u64)]) -> QueueState {
        let ages = streams.iter().flat_map(|(every, from, until)| (*from..*until).step_by(*every));
        let spells = ages.map(|age_s| Spell { began_ago_ms: age_s * 1_000 + 1, lasted_ms: 0, is_complete: false }).collect();
        QueueState { name: name.to_owned(), waits: History { observed_ms: WINDOW.0, spells }, ..QueueState::default() }
    }

    /// The arrivals of both queues. Orders has one every 10 s, but those of the last ten minutes went to backup.
    fn arrivals(backup: QueueState, periods: &[Period], is_entrance: bool) -> [usize; 2] {
        let policy = WholePolicy::parse("policy", POLICY).expect("a valid policy");
        let mut queues = [queue("orders", &[(10, 600, 3_600)]), backup];
        give_back(&mut queues, &policy.peak_plans, periods, NOW, |_| is_entrance);
        queues.map(|queue| queue.waits.spells.len())
    }

    #[test]
    fn a_diverted_contact_arrives_once_and_in_the_queue_that_it_asked_for() {
        let on_for = |ms: u64| [("rush".to_owned(), Timestamp(NOW.0 - ms)..=NOW)];
        let (diverted, own) = ((10, 0, 600), (30, 5, 3_600));
        assert_eq!(arrivals(queue("backup", &[diverted]), &on_for(600_000), false), [360, 0]);
        assert_eq!(arrivals(queue("backup", &[diverted]), &[], false), [300, 60], "no plan was on");
        let is_split = |[orders, backup]: [usize; 2]| orders + backup == 480 && backup.abs_diff(120) <= 3;
        assert!(is_split(arrivals(queue("backup", &[diverted, own]), &on_for(600_000), true)));

        // The plan has been on for the whole hour.
        assert_eq!(arrivals(queue("backup", &[diverted]), &on_for(WINDOW.0), false), [360, 0]);
        let mut backup = queue("backup", &[diverted, own]);
        assert_eq!(arrivals(backup.clone(), &on_for(WINDOW.0), true), [300, 180], "nothing tells its own contacts apart");
        backup.stored.days = vec![vec![Slot { contacts: 10.0, share: 1.0 }; 51]; 3];
        assert!(is_split(arrivals(backup, &on_for(WINDOW.0), true)));
    }

    #[test]
    fn a_plan_is_remembered_for_an_hour_after_it_is_switched_off() {
        let (switches, on) = (Switches::default(), [("rush".to_owned(), Timestamp(9_000_000))]);
        let see = |at: u64, until: &[(String, Timestamp)]| switches.observe(TenantId(1), Timestamp(at), until);
        let period = |until: u64| vec![("rush".to_owned(), Timestamp(1_000)..=Timestamp(until))];
        assert!(see(1_000, &[]).is_empty());
        assert_eq!(see(2_000, &on), period(2_000));
        assert_eq!(see(3_000, &on), period(3_000));
        assert_eq!(see(4_000, &[]), period(4_000));
        assert_eq!(see(3_000_000, &[]), period(4_000));
        assert!(see(4_000_000, &[]).is_empty());
    }
}
