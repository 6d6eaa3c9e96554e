//! The loop: three sources of time (the clock's changes, the agenda, arrivals), the earliest first; at one moment in that order.
//! The policy's deadlines go before all three, as they do in a tenant.
//!
//! So a seat that is freed at the moment of an arrival is free for it, and a shift that begins then answers it. After each act
//! whoever may now be matched is looked for, before the next act; the distributor decides.

use super::away::Desk;
use super::contact::{Coming, Contact, Draws, State};
use super::dialler::{CAMPAIGNS, Dialler};
use super::fair::Windows;
use super::outbound::Outbound;
use super::outcome::{Area, DemandOutcome, GroupOutcome, IntervalOutcome, Replication};
use super::pauses::{PAUSES, Pausing};
use super::people::{Agent, Areas};
use super::pools::Pool;
use super::roster::Change;
use super::setup::Setup;
use super::turns::Conversations;
use super::waits::WaitCounts;
use crate::kernel::sample::{Uniform, pick};
use crate::kernel::{Agenda, EntryId, Mrg32k3a, Purpose, Stream, Streams};
use crate::report::{Counts, Tally};
use crate::scenario::AtEnd;
use crate::workload::{ArrivalStream, BusyDay, Intensity};
use std::collections::BTreeSet;
use tidegate_core::Distributor;
use tidegate_model::Timestamp;
use tidegate_model::output::Chain;

/// What happened on the floor, in the order in which it did; times in milliseconds. Contacts are numbered from 1 in the order of
/// coming, agents from 0 group by group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Happened {
    /// A contact asks for an agent.
    Asks {
        /// When.
        at_ms: u64,
        /// Who.
        contact: u64,
        /// Its demand's place in the scenario.
        demand: u32,
    },
    /// A contact and an agent meet: the distributor's decision.
    Meets {
        /// When.
        at_ms: u64,
        /// Who.
        contact: u64,
        /// With whom.
        agent: u32,
    },
    /// A waiting contact hangs up.
    HangsUp {
        /// When.
        at_ms: u64,
        /// Who.
        contact: u64,
    },
    /// A segment ends.
    Ends {
        /// When.
        at_ms: u64,
        /// Whose.
        contact: u64,
        /// The agent's.
        agent: u32,
    },
    /// The agent's wrap-up, and what followed unseen, is over.
    Releases {
        /// When.
        at_ms: u64,
        /// After whom.
        contact: u64,
        /// The agent.
        agent: u32,
    },
    /// An agent is there for contacts.
    Opens {
        /// When.
        at_ms: u64,
        /// Who.
        agent: u32,
    },
    /// An agent takes no further contacts.
    Shuts {
        /// When.
        at_ms: u64,
        /// Who.
        agent: u32,
    },
    /// A peak plan is switched on.
    SwitchesPlan {
        /// When.
        at_ms: u64,
        /// The place of its period in [`Scenario::peak_periods`](crate::scenario::Scenario::peak_periods).
        period: u32,
    },
    /// A waiting customer accepts a peak plan's offer.
    AcceptsOffer {
        /// When.
        at_ms: u64,
        /// Who.
        contact: u64,
    },
    /// The contact that asks next has this preferred agent.
    Prefers {
        /// Who.
        contact: u64,
        /// Whom.
        agent: u32,
        /// The agent's score.
        score: u8,
    },
    /// An offer goes out that is not accepted in the same act.
    Offers {
        /// When.
        at_ms: u64,
        /// Of whom.
        contact: u64,
        /// To whom.
        agent: u32,
    },
    /// An agent has answered in an asynchronous queue, and is free until the customer writes again.
    Snoozes {
        /// When.
        at_ms: u64,
        /// Whose conversation.
        contact: u64,
        /// Its assignee.
        agent: u32,
    },
    /// The customer of a snoozed conversation writes again.
    Wakes {
        /// When.
        at_ms: u64,
        /// Who.
        contact: u64,
    },
    /// An agent has finished their last contact and signs out. Only a scenario with turns reports it.
    SignsOut {
        /// When.
        at_ms: u64,
        /// Who.
        agent: u32,
    },
    /// A campaign begins an attempt. If it gets an agent, it meets, ends and releases like a contact.
    Dials {
        /// When.
        at_ms: u64,
        /// Its number among the contacts.
        contact: u64,
        /// The campaign's place in the scenario.
        campaign: u32,
    },
    /// A campaign's call is answered, or fails.
    StopsRinging {
        /// When.
        at_ms: u64,
        /// Which.
        contact: u64,
        /// Whether a person answered.
        by_person: bool,
    },
}

/// Kinds of entries in the agenda.
pub(super) mod kind {
    pub(in crate::floor) const PATIENCE: u8 = 0;
    pub(in crate::floor) const DUE: u8 = 1;
    pub(in crate::floor) const ACCEPT: u8 = 2;
    pub(in crate::floor) const END: u8 = 3;
    pub(in crate::floor) const WRAP_UP: u8 = 4;
    pub(in crate::floor) const RELEASE: u8 = 5;
    pub(in crate::floor) const COMES: u8 = 6;
    pub(in crate::floor) const BOT: u8 = 7;
    pub(in crate::floor) const CALLBACK: u8 = 8;
    pub(in crate::floor) const REPLY: u8 = 11;
    pub(in crate::floor) const ASIDE: u8 = 12;
    /// Of an agent,
    pub(in crate::floor) const AT_DESK: u8 = 9;
    /// of a campaign,
    pub(in crate::floor) const PACE: u8 = 13;
    /// of its call,
    pub(in crate::floor) const CALL: u8 = 14;
    /// of an AI pool; all others are of a contact.
    pub(in crate::floor) const TURN: u8 = 10;
}

/// One replication. The code is compiled twice: `PLAIN` leaves out the checks for rarer features, and assigns contacts directly.
/// [`Setup`] chooses, and both give the same results.
pub(super) struct Floor<'s, const PLAIN: bool> {
    pub setup: &'s Setup,
    pub tallies: &'s mut [Tally],
    pub observer: Option<&'s mut dyn FnMut(Happened)>,
    pub distributor: Distributor,
    /// Whether an agent's search covers more than the lanes: routing settings, or turns of their own.
    pub searches_in_full: bool,
    pub conversations: Conversations,
    pub diallers: Vec<Dialler<'s>>,
    pub outbound: Outbound,
    pub agenda: Agenda,
    pub contacts: Vec<Contact>,
    pub free: Vec<u32>,
    /// Contact of each ticket.
    pub owner: Vec<u32>,
    pub agents: Vec<Agent>,
    pub areas: Vec<Areas>,
    /// Agents who may be away from their desk.
    pub left: BTreeSet<u32>,
    /// By agent; empty without pauses.
    pub pausing: Vec<Pausing>,
    /// Decides which contacts never join their queue.
    pub unqueued: Stream,
    pub coming: Vec<Coming>,
    pub pools: Vec<Pool>,
    /// Free lines by channel.
    pub free_trunks: Vec<u32>,
    /// One each for delays of those who come again, accepting, unseen idle time, AI agents.
    pub redial: Stream,
    pub reaction: Stream,
    pub hidden: Stream,
    pub latency: Stream,
    /// Decides who accepts a peak plan's offer, and the share who do.
    pub offers: Stream,
    pub accepts_offer: f64,
    /// Draws preferred agents.
    pub preferences: Stream,
    pub queues: Vec<Area>,
    pub demands: Vec<DemandOutcome>,
    pub waits: Vec<WaitCounts>,
    pub series: Vec<IntervalOutcome>,
    pub by_demand: Vec<Vec<IntervalOutcome>>,
    pub interval: usize,
    pub windows: Windows,
    pub chain: Chain,
    pub next_number: u64,
    pub events: u64,
    arrivals: Vec<ArrivalStream>,
    /// Next moment of each; `u64::MAX` for none.
    next: Vec<u64>,
    changes: Vec<(u64, Change)>,
    changed: usize,
    number: u64,
    counted_at_start: Vec<Counts>,
    /// Areas at the beginning and the end of the counted part: queues, then three a group.
    from: Vec<u64>,
    until: Option<(u64, Vec<u64>)>,
    /// Areas at the last tick: all queues, busy, staffed.
    ticked: [u64; 3],
}

/// Factors in the order in which agents get them: shuffled (Fisher and Yates), so that nobody is there twice before all are there.
fn dealt(factors: &[f64], stream: impl Fn() -> Stream) -> Vec<f64> {
    let mut dealt = factors.to_vec();
    if !dealt.is_empty() {
        let mut stream = stream();
        (1..dealt.len()).rev().for_each(|last| dealt.swap(last, pick(stream.next_u01(), last + 1)));
    }
    dealt
}

impl<'s, const PLAIN: bool> Floor<'s, PLAIN> {
    pub(super) fn new(
        setup: &'s Setup,
        mut distributor: Distributor,
        seed: u64,
        number: u64,
        antithetic: bool,
        tallies: &'s mut [Tally],
        observer: Option<&'s mut dyn FnMut(Happened)>,
    ) -> Self {
        assert_eq!(tallies.len(), setup.demands.len(), "a tally for each demand");
        let (set, mirrored) = if antithetic { (number / 2, number % 2 == 1) } else { (number, false) };
        let streams = Streams::new(Mrg32k3a::from_seed(seed), set);
        let stream = |purpose, entity: usize| Stream::new(streams.for_(purpose, entity as u64), mirrored);
        let coming: Vec<Coming> = setup
            .demands
            .iter()
            .enumerate()
            .map(|(d, demand)| Coming {
                kind: distributor
                    .kind(demand.queue, demand.class, demand.weight, &demand.extra)
                    .expect("the scenario was checked against its policy, and lanes are counted"),
                first: Draws::new(&streams, d, false, mirrored),
                again: Draws::new(&streams, d, true, mirrored),
            })
            .collect();
        let length_ms = setup.length_ms as f64;
        let day = |source: usize, busyness| BusyDay::draw(busyness, length_ms, &mut stream(Purpose::Busyness, source));
        let mut arrivals: Vec<ArrivalStream> = setup
            .scenario
            .demand
            .iter()
            .enumerate()
            .map(|(d, demand)| {
                let day = setup.demands[d].busyness.as_ref().map_or_else(BusyDay::usual, |(s, b)| day(*s, b));
                let named = demand.arrivals.as_ref();
                let intensity = named.map(|a| Intensity::new(a, length_ms, &day)).unwrap_or_default();
                let recorded = named.and_then(|a| a.recorded.as_ref());
                let recorded = recorded.map(|r| r.iter().map(|at| at.whole_ms()).collect()).unwrap_or_default();
                ArrivalStream::new(intensity, recorded, stream(Purpose::Arrivals, d))
            })
            .collect();
        let next = arrivals.iter_mut().map(|a| a.next_ms().unwrap_or(u64::MAX)).collect();
        let mut agents = Vec::with_capacity(setup.roster.agents());
        for (g, group) in setup.groups.iter().enumerate() {
            let first = setup.roster.first[g];
            let dealt = dealt(&group.factors, || stream(Purpose::AgentFactor, first as usize));
            for agent in first..setup.roster.first[g + 1] {
                let differ = group.agents_differ.as_ref();
                let drawn = differ.map_or(1.0, |d| d.sample(&mut stream(Purpose::AgentFactor, agent as usize)) / 1_000.0);
                let factor = if dealt.is_empty() { drawn } else { dealt[(agent - first) as usize % dealt.len()] };
                let steps = group.steps_away.as_ref().map(|_| Box::new(stream(Purpose::SteppingAway, agent as usize)));
                agents.push(Agent::new(g as u16, factor, steps));
            }
        }
        Self {
            counted_at_start: tallies.iter().map(|tally| *tally.counts()).collect(),
            changes: setup.roster.changes(&streams, mirrored),
            areas: vec![Areas::default(); setup.groups.len()],
            left: BTreeSet::new(),
            pausing: (1..=agents.len())
                .filter(|_| setup.scenario.pauses.is_some())
                .map(|agent| Pausing::new(stream(Purpose::HiddenIdle, PAUSES + agent)))
                .collect(),
            unqueued: stream(Purpose::HiddenIdle, PAUSES),
            pools: setup.pools.iter().map(|pool| Pool::new(pool.allowed)).collect(),
            free_trunks: setup.scenario.channel.iter().map(|channel| channel.trunks.unwrap_or(0)).collect(),
            redial: stream(Purpose::Redial, 0),
            reaction: stream(Purpose::OfferReaction, 0),
            hidden: stream(Purpose::HiddenIdle, 0),
            latency: stream(Purpose::Latency, 0),
            offers: stream(Purpose::Fate, super::peak::OFFERS),
            accepts_offer: 0.0,
            preferences: stream(Purpose::Fate, super::routing::PREFERENCES),
            queues: vec![Area::default(); setup.demands.len()],
            demands: vec![DemandOutcome::default(); setup.demands.len()],
            waits: vec![WaitCounts::default(); setup.demands.len()],
            series: vec![IntervalOutcome::default(); setup.intervals],
            by_demand: if setup.by_demand {
                vec![vec![IntervalOutcome::default(); setup.intervals]; setup.demands.len()]
            } else {
                Vec::new()
            },
            interval: 0,
            windows: Windows::new(setup.groups.len()),
            chain: Chain::default(),
            next_number: 1,
            events: 0,
            changed: 0,
            from: vec![0; setup.demands.len() + 3 * setup.groups.len()],
            until: None,
            ticked: [0; 3],
            diallers: (0..setup.campaigns.len()).map(|at| Dialler::new(setup, at, stream(Purpose::Fate, CAMPAIGNS + at))).collect(),
            outbound: Outbound::default(),
            agenda: Agenda::new(),
            contacts: Vec::new(),
            free: Vec::new(),
            owner: Vec::new(),
            setup,
            tallies,
            observer,
            searches_in_full: distributor.has_routing() || setup.has_turns,
            conversations: Conversations::new(setup, |entity| stream(Purpose::Fate, entity)),
            distributor,
            agents,
            coming,
            arrivals,
            next,
            number,
        }
    }

    pub(super) fn run(mut self) -> Replication {
        let stop = if self.setup.scenario.at_end == AtEnd::Stop { self.setup.length_ms } else { u64::MAX };
        for d in 0..self.setup.demands.len() {
            let backlog = self.setup.scenario.demand[d].arrivals.as_ref().map_or(0, |arrivals| arrivals.backlog);
            // Those who waited overnight stand before anybody answers: staff comes with the first changes, behind them.
            (0..backlog).for_each(|_| self.arrives(d, 0));
        }
        let now = self.play_until(stop);
        self.finish(now)
    }

    /// Plays on to `stop`, and gives the time of the last event.
    pub(super) fn play_until(&mut self, stop: u64) -> u64 {
        let mut now = 0;
        let (mut coming, mut at_coming) = self.next_arrival();
        let mut at_change = self.next_change();
        loop {
            let contacts = &self.contacts;
            self.agenda.settle(Timestamp(at_change.min(at_coming)), |entry| contacts[entry.place as usize].awaits(entry.id));
            let at_entry = self.agenda.next_ms();
            let is_deadline_first = || at_change == at_entry && at_entry < stop && self.agenda.is_deadline_next();
            if at_change <= at_entry && at_change <= at_coming && !is_deadline_first() {
                // Ticks alone do not keep a day going.
                if at_change == u64::MAX || at_change > stop {
                    break;
                }
                now = at_change;
                self.change(now);
                at_change = self.next_change();
            } else if at_entry <= at_coming {
                if at_entry >= stop {
                    break;
                }
                // What was left over is no moment of the day.
                if !self.entry() {
                    self.others_look(now);
                    continue;
                }
                now = at_entry;
            } else {
                if at_coming >= stop {
                    break;
                }
                now = at_coming;
                self.events += 1;
                self.arrives(coming, now);
                self.next[coming] = self.arrivals[coming].next_ms().unwrap_or(u64::MAX);
                (coming, at_coming) = self.next_arrival();
            }
            self.others_look(now);
            // Agents who come or go together all do so before anybody dials.
            if !PLAIN && !self.diallers.is_empty() && at_change > now {
                self.pace(now);
            }
        }
        now
    }

    fn next_change(&self) -> u64 {
        self.changes.get(self.changed).map_or(u64::MAX, |(at, _)| *at)
    }

    /// The demand that comes next, and when. Few demands: a scan beats any structure.
    #[inline]
    fn next_arrival(&self) -> (usize, u64) {
        let mut best = (0, u64::MAX);
        for (d, at) in self.next.iter().enumerate() {
            if *at < best.1 {
                best = (d, *at);
            }
        }
        best
    }

    #[inline(always)]
    fn entry(&mut self) -> bool {
        let Some(entry) = self.agenda.pop() else { return false };
        let (now, slot) = (entry.at.0, entry.place);
        match entry.kind {
            kind::AT_DESK if !PLAIN => return self.is_back(slot, entry.id, now),
            kind::TURN => return self.turn_comes(slot as usize, entry.id, now),
            kind::PACE if !PLAIN => return self.wakes_dialler(slot, entry.id),
            kind::CALL if !PLAIN => return self.call_goes_on(slot, entry.id, now),
            _ => {}
        }
        let contact = &mut self.contacts[slot as usize];
        let counts = match entry.kind {
            kind::DUE | kind::ACCEPT => &mut contact.due,
            kind::CALLBACK => &mut contact.call,
            _ => &mut contact.entry,
        };
        if *counts != entry.id {
            return false;
        }
        *counts = EntryId::NONE;
        self.events += 1;
        match entry.kind {
            kind::END => self.ends(slot, now),
            kind::RELEASE => self.releases(slot, now),
            kind::PATIENCE => self.hangs_up(slot, now),
            kind::WRAP_UP => self.rests(slot, now),
            kind::DUE => self.due(slot, now),
            kind::ACCEPT => self.accepts(slot, now),
            kind::COMES => self.comes_again(slot, now),
            kind::BOT => self.bot_ends(slot, now),
            kind::REPLY => self.replies(slot, now),
            kind::ASIDE => self.searches_for_turn(slot, now),
            _ => self.is_offered_callback(slot, now),
        }
        if self.agenda.len() > 4_096 {
            self.shed();
        }
        true
    }

    /// Sheds entries that no longer count when they outnumber the contacts.
    #[inline(never)]
    fn shed(&mut self) {
        let live = self.contacts.len() - self.free.len() + self.outbound.calls.len();
        if self.agenda.len() > 4 * live {
            let (contacts, agents, pools) = (&self.contacts, &self.agents, &self.pools);
            self.agenda.retain(|entry| {
                if entry.kind == kind::AT_DESK {
                    return agents[entry.place as usize].desk == Desk::Called(entry.id);
                }
                if entry.kind == kind::TURN {
                    return pools[entry.place as usize].turn == entry.id;
                }
                if entry.kind == kind::PACE {
                    return self.diallers[entry.place as usize].wake.0 == entry.id;
                }
                if entry.kind == kind::CALL {
                    return self.outbound.calls[entry.place as usize].entry == entry.id;
                }
                contacts[entry.place as usize].awaits(entry.id)
            });
        }
    }

    #[inline(never)]
    fn change(&mut self, now: u64) {
        let (_, change) = self.changes[self.changed];
        self.changed += 1;
        self.events += 1;
        match change {
            Change::Staff { group, agents } => self.staff(group as usize, agents, now),
            Change::Comes { agent } => {
                self.agents[agent as usize].there = true;
                self.settle(agent, now);
            }
            Change::Goes { agent } => {
                self.agents[agent as usize].there = false;
                self.settle(agent, now);
            }
            Change::Away { agent } => {
                self.agents[agent as usize].away += 1;
                self.settle(agent, now);
            }
            Change::Back { agent } => {
                self.agents[agent as usize].away -= 1;
                self.settle(agent, now);
            }
            Change::Fails { pool } => self.pool_fails(pool as usize, now),
            Change::Works { pool } => self.pools[pool as usize].away -= 1,
            Change::Peak { period } => self.switches_plan(period, now),
            Change::Count => {
                self.from = self.sums(now);
                self.windows.begin(&mut self.agents, now);
            }
            Change::Tick => self.tick(now),
            Change::CountEnds => self.until = Some((now, self.sums(now))),
        }
    }

    fn sums(&mut self, now: u64) -> Vec<u64> {
        let queues = self.queues.iter_mut().map(|queue| queue.sum_at(now));
        let groups = self.areas.iter_mut().flat_map(|a| [a.staffed.sum_at(now), a.busy.sum_at(now), a.engaged.sum_at(now)]);
        queues.chain(groups).collect()
    }

    fn tick(&mut self, now: u64) {
        let all = [
            self.queues.iter_mut().map(|queue| queue.sum_at(now)).sum(),
            self.areas.iter_mut().map(|areas| areas.busy.sum_at(now)).sum(),
            self.areas.iter_mut().map(|areas| areas.staffed.sum_at(now)).sum::<u64>(),
        ];
        if let Some(interval) = self.series.get_mut(self.interval) {
            interval.queue_ms += all[0] - self.ticked[0];
            interval.busy_ms += all[1] - self.ticked[1];
            interval.staffed_ms += all[2] - self.ticked[2];
        }
        self.ticked = all;
        self.interval = (self.interval + 1).min(self.series.len());
        let is_last = self.interval == self.series.len();
        self.windows.tick(&mut self.agents, now, is_last);
    }

    fn finish(mut self, now: u64) -> Replication {
        let campaigns = self.campaign_outcomes(now);
        let open: Vec<usize> = self
            .contacts
            .iter()
            .filter(|contact| !matches!(contact.state, State::Free | State::After | State::Coming))
            .filter(|contact| self.is_counted(contact.arrived))
            .map(|contact| usize::from(contact.came_as))
            .collect();
        for demand in open {
            self.demands[demand].open += 1;
        }
        let (ended, until) = match self.until.take() {
            Some(until) => until,
            None => (now, self.sums(now)),
        };
        let areas: Vec<u64> = until.iter().zip(&self.from).map(|(until, from)| until - from).collect();
        let (queues, groups) = areas.split_at(self.demands.len());
        for (d, demand) in self.demands.iter_mut().enumerate() {
            demand.counts = self.tallies[d].counts().since(&self.counted_at_start[d]);
            demand.queue_ms = queues[d];
        }
        let groups = groups.as_chunks::<3>().0.iter().map(|a| GroupOutcome { staffed_ms: a[0], busy_ms: a[1], engaged_ms: a[2] });
        Replication {
            number: self.number,
            digest: format!("{:016x}", self.chain.0),
            counted_ms: ended.saturating_sub(self.setup.count_from_ms),
            events: self.events,
            demands: self.demands,
            groups: groups.collect(),
            series: self.series,
            by_demand: self.by_demand,
            fairness: self.windows.groups,
            waits: self.waits,
            campaigns,
        }
    }

    /// Whether the policy parks contacts.
    #[inline(always)]
    pub(super) fn parks(&self) -> bool {
        !PLAIN && self.distributor.parks()
    }

    /// Tells whoever looks on.
    #[inline]
    pub(super) fn tell(&mut self, happened: Happened) {
        if let Some(observer) = &mut self.observer {
            observer(happened);
        }
    }

    /// Whether a contact that came then is counted.
    #[inline]
    pub(super) fn is_counted(&self, arrived: u64) -> bool {
        (self.setup.count_from_ms..self.setup.count_until_ms).contains(&arrived)
    }
}
