//! A run that starts with open contacts and is counted where it stops, for the look-ahead.
//!
//! Open contacts are placed during the scenario's warm-up, each at its own time, while all agents are signed in but not yet ready.

use super::contact::{Contact, State};
use super::dialler::CampaignOutcome;
use super::play::Floor;
use super::setup::{Setup, SetupError};
use crate::report::Tally;
use crate::scenario::{Arrivals, Scenario, Spread};
use crate::workload::Sampler;
use tidegate_core::Pacer;
use tidegate_core::policy::WholePolicy;
use tidegate_matcher::market::Choice;
use tidegate_model::policy::{AgentProfile, SkipIf};
use tidegate_model::record::{Passed, Terms};
use tidegate_model::{ContactId, SeatId, Timestamp};

/// Virtual time between two checks whether to go on.
const SLICE_MS: u64 = 10_000;

/// A contact that is open at the start.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Resumed {
    pub demand: usize,
    /// When it began to wait, or came to its agent; above zero.
    pub at_ms: u64,
    pub agent: Option<u32>,
}

/// Counts of the contacts that asked for an agent, when the run stops.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Stopped {
    pub offered: u64,
    pub answered_within: u64,
    pub abandoned: u64,
    pub wait_ms: u64,
    pub waiting: u64,
    /// Waiting, and still within the threshold.
    pub undecided: u64,
    /// Waiting, but no longer on the line: they accepted a callback or left a message.
    pub deferred: u64,
    /// The part of `wait_ms` of those who are still waiting.
    pub open_wait_ms: u64,
}

impl Stopped {
    pub(crate) fn sum(parts: &[Self]) -> Self {
        let mut sum = Self::default();
        parts.iter().for_each(|part| sum.add(part));
        sum
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.offered += other.offered;
        self.answered_within += other.answered_within;
        self.abandoned += other.abandoned;
        self.wait_ms += other.wait_ms;
        self.waiting += other.waiting;
        self.undecided += other.undecided;
        self.deferred += other.deferred;
        self.open_wait_ms += other.open_wait_ms;
    }
}

impl Setup {
    /// A setup with these profiles for its groups. It is not checked as a file is: a live queue may have nobody to serve it.
    pub(crate) fn for_resuming(
        scenario: Scenario,
        mut policy: WholePolicy,
        profiles: impl Iterator<Item = AgentProfile>,
    ) -> Result<Self, SetupError> {
        count_signed_in_as_ready(&mut policy);
        let mut setup = Self::unchecked(scenario, policy)?.by_demand();
        setup.groups.iter_mut().zip(profiles).for_each(|(group, profile)| group.profile = profile);
        // A demand has lanes in every queue that it can overflow into.
        setup.limits.lanes = u32::from(u16::MAX);
        // Contacts that already have an agent get the arrival time zero, and are not counted.
        setup.count_from_ms = 1;
        Ok(setup)
    }

    /// Replaces a demand's arrivals, handle time and patience. Without patience nobody abandons.
    pub(crate) fn redraw(&mut self, demand: usize, arrivals: Arrivals, handle: &Spread, patience: Option<&Spread>) {
        let sampler = |table: &Spread| Sampler::new(table).expect("every table has a sampler");
        self.scenario.demand[demand].arrivals = Some(arrivals);
        (self.demands[demand].handle, self.demands[demand].patience) = (sampler(handle), patience.map(sampler));
    }

    /// Plays one run, and counts it by demand at each of `stops_ms`; none if `goes_on` said no. `open` is in order of time, each with its
    /// whole patience or handle time. The campaigns start with `pacers`, and are counted at the last stop.
    pub(crate) fn resume(
        &self,
        (seed, number): (u64, u64),
        tallies: &mut [Tally],
        pacers: &[Pacer],
        open: impl Iterator<Item = (Resumed, f64)>,
        stops_ms: impl Iterator<Item = u64>,
        goes_on: &dyn Fn() -> bool,
    ) -> Option<(Vec<Vec<Stopped>>, Vec<CampaignOutcome>)> {
        let mut floor = Floor::<false>::new(self, self.distributor(), seed, number, false, tallies, None);
        for (id, agent) in floor.agents.iter_mut().enumerate() {
            agent.seat = Some(floor.distributor.sign_in(SeatId(id as u64 + 1), &self.groups[usize::from(agent.group)].profile));
        }
        floor.diallers.iter_mut().zip(pacers).for_each(|(dialler, pacer)| dialler.pacer.clone_from(pacer));
        let mut now = 0;
        let mut advance = |floor: &mut Floor<'_, false>, until: u64| {
            while now < until {
                now = until.min(now + SLICE_MS);
                goes_on().then(|| floor.play_until(now))?;
            }
            Some(())
        };
        for (contact, lasts_ms) in open {
            advance(&mut floor, contact.at_ms)?;
            floor.place_open(contact, lasts_ms);
        }
        let stops = stops_ms.map(|at_ms| advance(&mut floor, at_ms).map(|()| floor.stopped(at_ms))).collect::<Option<_>>()?;
        Some((stops, floor.campaign_outcomes(now)))
    }
}

/// Every agent of such a run is ready from the present on, so no contact may skip a step because of the warm-up.
fn count_signed_in_as_ready(policy: &mut WholePolicy) {
    for step in policy.queues.iter_mut().flat_map(|queue| &mut queue.steps) {
        if step.skip_if == SkipIf::NoReadyAgent {
            step.skip_if = SkipIf::NoSeat;
        }
    }
}

impl Floor<'_, false> {
    fn place_open(&mut self, Resumed { demand, at_ms, agent }: Resumed, lasts_ms: f64) {
        let (slot, number) = (self.contacts.len() as u32, self.next_number);
        self.next_number += 1;
        let mut contact = Contact { number, came_as: demand as u16, demand: demand as u16, ..Contact::FREE };
        let Some(id) = agent else {
            self.coming[demand].again.draw_work(&mut contact, &self.setup.demands[demand], at_ms);
            self.contacts.push(Contact { arrived: at_ms, patience: lasts_ms, ..contact });
            return self.asks_as(slot, self.coming[demand].kind, None, at_ms);
        };
        let (now, Some(seat)) = (Timestamp(at_ms), self.agents[id as usize].seat) else { return };
        let Some(ticket) = self.distributor.enqueue(self.coming[demand].kind, ContactId(number), now, None, now) else { return };
        // Owners are kept by ticket, without gaps.
        self.owner.resize(self.owner.len().max(ticket.0 as usize + 1), slot);
        let choice = Choice {
            ticket,
            contact: ContactId(number),
            seat,
            seat_id: SeatId(u64::from(id) + 1),
            terms: Terms::default(),
            runner_up: None,
            candidates: 1,
            passed: Passed::default(),
        };
        self.distributor.assign(&choice, now);
        self.agents[id as usize].held += 1;
        self.contacts.push(Contact { agent: id, work: lasts_ms, ..contact });
        self.serves(slot, at_ms);
    }

    fn stopped(&self, at_ms: u64) -> Vec<Stopped> {
        let ended = self.by_demand.iter().map(|series| Stopped {
            offered: series[0].offered,
            answered_within: series[0].served_within,
            abandoned: series[0].abandoned,
            wait_ms: series[0].wait_ms,
            ..Stopped::default()
        });
        let mut counts: Vec<Stopped> = ended.collect();
        for contact in self.contacts.iter().filter(|contact| self.is_counted(contact.arrived)) {
            let waits = matches!(contact.state, State::Waiting | State::Offered);
            if !waits && contact.state != State::Served {
                continue;
            }
            let demand = usize::from(contact.came_as);
            let wait_ms = if waits { at_ms } else { contact.left_queue } - contact.asked;
            let within = wait_ms <= self.setup.demands[demand].within_ms;
            let [answered_within, waiting, undecided] = [!waits && within, waits, waits && within].map(u64::from);
            let (deferred, open_wait_ms) = (u64::from(waits && contact.called_back), wait_ms * waiting);
            counts[demand].add(&Stopped {
                offered: 1,
                answered_within,
                abandoned: 0,
                wait_ms,
                waiting,
                undecided,
                deferred,
                open_wait_ms,
            });
        }
        counts
    }
}
