//! Campaign calls in a run: they ring, find an agent or are abandoned, and end. The core's pacer decides when to dial.
//!
//! They have a table of their own, so that no inbound metric can count one.

use super::dialler::{CampaignOutcome, Fate};
use super::play::{Floor, Happened, kind};
use crate::kernel::EntryId;
use crate::scenario::campaign::Mode;
use crate::workload::whole_ms;
use tidegate_core::PacedCalls;
use tidegate_core::distributor::Dialling;
use tidegate_model::campaign::AttemptResult;
use tidegate_model::{ContactId, Millis, SeatId, Timestamp};

/// The calls of all campaigns.
#[derive(Default)]
pub(super) struct Outbound {
    pub calls: Vec<Call>,
    free: Vec<u32>,
    /// Answered calls without an agent, oldest first.
    pub waiting: Vec<u32>,
    /// Whether an agent has finished a contact since the campaigns last looked.
    pub has_agent_finished: bool,
}

#[derive(Clone, Copy)]
pub(super) struct Call {
    number: u64,
    campaign: usize,
    attempt: u8,
    fate: Fate,
    stage: Stage,
    /// It ends the stage.
    pub entry: EntryId,
    agent: u32,
    /// When it got its agent; before that, when it began.
    since: u64,
}

#[derive(Clone, Copy)]
enum Stage {
    Ringing,
    Message,
    Waiting,
    Talking,
    WrapUp,
    HiddenIdle,
}

impl<const PLAIN: bool> Floor<'_, PLAIN> {
    /// Starts every call that is wanted now, one at a time. The campaign that dialled longest ago goes first.
    pub(super) fn pace(&mut self, now: u64) {
        let mut order: Vec<usize> = (0..self.diallers.len()).collect();
        order.iter().for_each(|at| self.follow_hours(*at, now));
        order.sort_by_key(|at| self.diallers[*at].latest);
        while !order.is_empty() {
            order.retain(|at| self.try_dial(*at, now));
        }
        self.outbound.has_agent_finished = false;
        for (at, dialler) in self.diallers.iter_mut().enumerate() {
            if let Some(next) = dialler.next_look(now).filter(|next| *next < dialler.wake.1) {
                dialler.wake = (self.agenda.schedule(Timestamp(next), kind::PACE, at as u32), next);
            }
        }
    }

    /// Each campaign's counts so far.
    pub(super) fn campaign_outcomes(&mut self, now: u64) -> Vec<CampaignOutcome> {
        (0..self.diallers.len()).map(|at| self.outcome_of(at, now)).collect()
    }

    fn outcome_of(&mut self, at: usize, now: u64) -> CampaignOutcome {
        let mut outcome = self.diallers[at].outcome;
        if let Some(from) = self.diallers[at].running_from {
            let until = self.agent_time(at, now);
            outcome.staffed_ms += until[0] - from[0];
            outcome.busy_ms += until[1] - from[1];
        }
        outcome
    }

    fn agent_time(&mut self, at: usize, now: u64) -> [u64; 2] {
        let own = self.areas.iter_mut().zip(&self.diallers[at].groups).filter(|(_, is_own)| **is_own);
        own.fold([0; 2], |[staffed, busy], (areas, _)| [staffed + areas.staffed.sum_at(now), busy + areas.busy.sum_at(now)])
    }

    fn follow_hours(&mut self, at: usize, now: u64) {
        let runs = self.diallers[at].window(now).is_some_and(|window| window.contains(&now));
        if runs != self.diallers[at].running_from.is_some() {
            self.diallers[at].outcome = self.outcome_of(at, now);
            self.diallers[at].running_from = runs.then(|| self.agent_time(at, now));
            if runs {
                self.calls_back_to_desks(|floor, group| floor.diallers[at].keeps_at_desk(group), now);
            }
        }
    }

    fn with_pacer<T>(&mut self, at: usize, act: impl FnOnce(&mut Dialling<'_>, &PacedCalls) -> T) -> T {
        let dialler = &mut self.diallers[at];
        act(&mut Dialling { distributor: &mut self.distributor, pacer: &mut dialler.pacer }, &dialler.calls)
    }

    fn review_holds(&mut self, at: usize) {
        if matches!(self.diallers[at].campaign.mode, Mode::Progressive | Mode::Predictive) {
            self.with_pacer(at, |pacer, calls| pacer.hold(calls));
        }
    }

    fn is_under_threshold(&self, at: usize) -> bool {
        let (dialler, free) = (&self.diallers[at], self.agents.iter().filter(|agent| agent.open && agent.held == 0));
        dialler.campaign.threshold.filter(|_| self.outbound.has_agent_finished).is_some_and(|rule| {
            let own = free.clone().filter(|agent| dialler.groups[usize::from(agent.group)]).count();
            free.count() >= rule.free_agents as usize
                && dialler.calls.ringing.len() < (rule.calls_per_agent * own as f64).round() as usize
        })
    }

    fn try_dial(&mut self, at: usize, now: u64) -> bool {
        let mut previewer = None;
        let is_wanted = match self.diallers[at].campaign.mode {
            _ if !self.diallers[at].may_dial(now) => false,
            Mode::Progressive | Mode::Predictive => self.with_pacer(at, |pacer, calls| pacer.wanted(calls, Timestamp(now))) > 0,
            Mode::Preview => {
                previewer = self.with_pacer(at, |pacer, calls| pacer.spare_agent(calls.queue));
                previewer.is_some()
            }
            Mode::Agentless => true,
            Mode::Threshold => self.is_under_threshold(at),
        };
        if is_wanted {
            self.dial(at, previewer, now);
        }
        is_wanted
    }

    fn dial(&mut self, at: usize, previewer: Option<SeatId>, now: u64) {
        let (dialler, number) = (&mut self.diallers[at], self.next_number);
        self.next_number += 1;
        dialler.latest = number;
        dialler.calls.ringing.push(Timestamp(now));
        let (attempt, fate) = (dialler.begin(now), dialler.draw(now));
        let call =
            Call { number, campaign: at, attempt, fate, stage: Stage::Ringing, entry: EntryId::NONE, agent: u32::MAX, since: now };
        let slot = self.outbound.free.pop().unwrap_or(self.outbound.calls.len() as u32);
        match self.outbound.calls.get_mut(slot as usize) {
            Some(place) => *place = call,
            None => self.outbound.calls.push(call),
        }
        self.chain.word(now << 24 ^ number);
        self.tell(Happened::Dials { at_ms: now, contact: number, campaign: at as u32 });
        if let Some(agent) = previewer {
            self.give_call(slot, agent, now);
        }
        self.enter(slot, Stage::Ringing, now + fate.preview_ms + fate.ring_ms);
        self.review_holds(at);
        self.others_look(now);
    }

    fn enter(&mut self, slot: u32, stage: Stage, until: u64) {
        // A tenant takes its deadlines before anything else of their millisecond.
        let entry = match stage {
            Stage::Waiting => self.agenda.schedule_first(Timestamp(until), kind::CALL, slot),
            _ => self.agenda.schedule(Timestamp(until), kind::CALL, slot),
        };
        let call = &mut self.outbound.calls[slot as usize];
        (call.stage, call.entry) = (stage, entry);
    }

    /// A campaign's time to look has come.
    pub(super) fn wakes_dialler(&mut self, at: u32, entry: EntryId) -> bool {
        let wake = &mut self.diallers[at as usize].wake;
        let counts = wake.0 == entry;
        if counts {
            *wake = (EntryId::NONE, u64::MAX);
        }
        counts
    }

    /// A call's stage is over, unless the entry is left over.
    pub(super) fn call_goes_on(&mut self, slot: u32, entry: EntryId, now: u64) -> bool {
        let call = self.outbound.calls[slot as usize];
        if call.entry != entry {
            return false;
        }
        self.events += 1;
        match call.stage {
            Stage::Ringing => self.stops_ringing(slot, now),
            Stage::Message if call.fate.transfers => self.awaits_agent(slot, now),
            Stage::Message => self.end_call(slot, None, now),
            Stage::Waiting => {
                self.stops_waiting(slot, true, now);
                self.end_call(slot, Some(AttemptResult::Abandoned), now);
            }
            Stage::Talking => {
                self.tell(Happened::Ends { at_ms: now, contact: call.number, agent: call.agent });
                if let Some(seat) = self.agents[call.agent as usize].seat {
                    self.distributor.wrap_up(seat, ContactId(call.number), Timestamp(now));
                }
                self.enter(slot, Stage::WrapUp, now + call.fate.wrap_up_ms);
            }
            Stage::WrapUp => {
                let group = usize::from(self.agents[call.agent as usize].group);
                self.agents[call.agent as usize].rests(&mut self.areas[group], now);
                self.diallers[call.campaign].outcome.handled_ms += now - call.since;
                match self.setup.groups[group].hidden_idle.as_ref().map(|idle| whole_ms(idle.sample(&mut self.hidden))) {
                    Some(idle_ms) => self.enter(slot, Stage::HiddenIdle, now + idle_ms),
                    None => self.release_agent(slot, now),
                }
            }
            Stage::HiddenIdle => self.release_agent(slot, now),
        }
        true
    }

    fn stops_ringing(&mut self, slot: u32, now: u64) {
        let Call { number, campaign: at, fate, since, .. } = self.outbound.calls[slot as usize];
        let by_person = fate.failure.is_none();
        self.tell(Happened::StopsRinging { at_ms: now, contact: number, by_person });
        let dialler = &mut self.diallers[at];
        remove_one(&mut dialler.calls.ringing, &Timestamp(since));
        dialler.pacer.rang(Millis(fate.ring_ms), by_person);
        dialler.outcome.answered += u64::from(by_person);
        let campaign = dialler.campaign;
        match (campaign.mode, by_person) {
            (Mode::Preview, true) => self.talks(slot, now),
            (Mode::Preview, false) => self.enter(slot, Stage::WrapUp, now),
            (_, false) => self.end_call(slot, fate.failure, now),
            (Mode::Agentless, true) => self.enter(slot, Stage::Message, now + fate.message_ms),
            (_, true) => {
                self.enter(
                    slot,
                    Stage::Waiting,
                    now + campaign.abandon_after.whole_ms().saturating_sub(campaign.detection.whole_ms()),
                );
                self.awaits_agent(slot, now);
            }
        }
    }

    fn awaits_agent(&mut self, slot: u32, now: u64) {
        self.diallers[self.outbound.calls[slot as usize].campaign].calls.waiting += 1;
        self.outbound.waiting.push(slot);
        self.connect_waiting(now);
    }

    fn stops_waiting(&mut self, slot: u32, is_abandoned: bool, now: u64) {
        remove_one(&mut self.outbound.waiting, &slot);
        let dialler = &mut self.diallers[self.outbound.calls[slot as usize].campaign];
        dialler.calls.waiting -= 1;
        dialler.pacer.answered(is_abandoned, Timestamp(now));
    }

    /// Gives free agents to the answered calls that have none.
    #[cold]
    pub(super) fn connect_waiting(&mut self, now: u64) {
        let mut without_agents = Vec::new();
        for slot in self.outbound.waiting.clone() {
            let at = self.outbound.calls[slot as usize].campaign;
            if without_agents.contains(&at) {
                continue;
            }
            let Some(agent) = self.with_pacer(at, |pacer, calls| pacer.agent_for(calls.queue)) else {
                without_agents.push(at);
                continue;
            };
            self.stops_waiting(slot, false, now);
            self.give_call(slot, agent, now);
            self.talks(slot, now);
            self.review_holds(at);
        }
    }

    fn give_call(&mut self, slot: u32, seat: SeatId, now: u64) {
        let call = &mut self.outbound.calls[slot as usize];
        (call.agent, call.since) = ((seat.0 - 1) as u32, now);
        let Call { number, campaign: at, agent: id, .. } = *call;
        self.with_pacer(at, |pacer, calls| pacer.connect(seat, ContactId(number), calls.queue, Timestamp(now)));
        self.diallers[at].calls.busy.push((seat, Timestamp(now)));
        let agent = &mut self.agents[id as usize];
        agent.takes(&mut self.areas[usize::from(agent.group)], now);
        self.chain.word(now << 24 ^ u64::from(id));
        self.tell(Happened::Meets { at_ms: now, contact: number, agent: id });
    }

    fn talks(&mut self, slot: u32, now: u64) {
        let Call { campaign, fate, agent, .. } = self.outbound.calls[slot as usize];
        self.diallers[campaign].outcome.connected += 1;
        self.enter(slot, Stage::Talking, now + whole_ms(fate.talk_ms * self.agents[agent as usize].factor));
    }

    fn release_agent(&mut self, slot: u32, now: u64) {
        let Call { number, campaign, attempt, fate, agent, since, .. } = self.outbound.calls[slot as usize];
        self.tell(Happened::Releases { at_ms: now, contact: number, agent });
        let dialler = &mut self.diallers[campaign];
        remove_one(&mut dialler.calls.busy, &(SeatId(u64::from(agent) + 1), Timestamp(since)));
        dialler.pacer.handled(Millis(now - since));
        dialler.end(attempt, fate.failure, now);
        self.outbound.free.push(slot);
        self.frees_units(agent, number, 1, now);
    }

    /// Ends a call that has no agent.
    fn end_call(&mut self, slot: u32, failure: Option<AttemptResult>, now: u64) {
        let Call { campaign, attempt, .. } = self.outbound.calls[slot as usize];
        self.diallers[campaign].end(attempt, failure, now);
        self.outbound.free.push(slot);
        self.review_holds(campaign);
    }
}

fn remove_one<T: PartialEq>(list: &mut Vec<T>, item: &T) {
    if let Some(at) = list.iter().position(|other| other == item) {
        list.remove(at);
    }
}
