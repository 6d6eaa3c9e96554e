//! A tenant's live state and recent history, copied in short queries and then put into the simulator's terms.
//!
//! The tenant says what is open; the node's history says since when. AI agents and what they answer are left out, so that the
//! forecast is of the work that reaches people. So are campaigns' calls, which the simulator dials anew.

use super::diverted::{self, Period, Switches};
use super::scheduled::{self, Attendance};
use super::stored::{Cache, Past, Wanted};
use crate::workforce::person_id;
use std::collections::{HashMap, HashSet};
use std::time::Duration;
use tidegate_core::policy::WholePolicy;
use tidegate_core::tenant::{SeatView, campaigns, is_campaign_contact};
use tidegate_core::{AgentView, ConversationView, OwnerRole, Tenant};
use tidegate_history::StaySample;
use tidegate_model::output::Presence;
use tidegate_model::policy::{AI_SKILL, AgentProfile, Requirement};
use tidegate_model::{AccountId, ClassName, ContactId, Millis, QueueName, SeatId, SkillName, TenantId, Timestamp};
use tidegate_router::http::Problem;
use tidegate_router::node::NodeHandle;
use tidegate_router::statistics::WINDOW;
use tidegate_router::statistics::recent::{Recent, Spells};
use tidegate_sim::ahead::{CONTACTS_MAX, History, Kind, Member, Open, QueueState, Snapshot, Spell, Stored};
use tidegate_sim::scenario::Pauses;
use tidegate_workforce::WorkingPeriods;
use tidegate_workforce::centre::PersonId;

/// Conversation slots that one query looks at.
const SLOTS: u32 = 2_048;
/// With fewer recent contacts, stored ones add to a queue's mix of kinds: the latest, up to [`MIX_MAX`].
const MIX_MIN: usize = 32;
const MIX_MAX: usize = 256;
/// So many abandonments show that work is live, whatever its account or queue suggests.
const ABANDONED_MIN: usize = 5;

/// What was copied, as it was found.
pub(crate) struct Copied {
    now: Timestamp,
    /// When this process began to watch.
    started: Timestamp,
    setup: Setup,
    /// Conversations that wait or are in service.
    open: Vec<ConversationView>,
    recent: Recent,
    /// Service level thresholds, in the order of the policy's queues.
    within: Vec<Millis>,
    /// When peak plans were on.
    periods: Vec<Period>,
}

struct Setup {
    policy: WholePolicy,
    peak_plans_until: Vec<(String, Timestamp)>,
    agents: Vec<AgentView>,
    seats: Vec<SeatView>,
    /// Who has each seat in a schedule, unless they are disabled.
    ids: HashMap<SeatId, PersonId>,
    weights: HashMap<AccountId, u16>,
    /// Skills that the policy does not declare.
    names: Vec<String>,
    tickets: HashSet<ContactId>,
    /// The queues that accounts send their contacts to.
    entrances: HashSet<QueueName>,
    /// Real time minus log time.
    clock_offset_ms: i64,
    has_running_campaign: bool,
}

/// The accounts whose contacts cannot abandon, by queue.
type Patient = HashSet<(QueueName, AccountId)>;

impl Setup {
    fn of(tenant: &Tenant) -> Option<Self> {
        let (plans, agents) = (tenant.peak_plans(), tenant.agents());
        let access = agents.iter().map(|agent| (agent.seat, tenant.seat_access(agent.seat))).filter(|(_, access)| !access.disabled);
        let ids = access.map(|(seat, access)| (seat, person_id(seat, access.removals))).collect();
        Some(Self {
            policy: tenant.policy()?.clone(),
            peak_plans_until: plans
                .iter()
                .filter_map(|plan| Some((plan.name.clone(), tenant.peak_plan_until(&plan.name)?)))
                .collect(),
            agents,
            ids,
            seats: tenant.seats(),
            weights: tenant.accounts().iter().map(|account| (account.account, account.weight)).collect(),
            names: tenant.kept_names().map(|(_, name)| name.to_owned()).collect(),
            tickets: tenant.orders().iter().map(|ticket| ticket.contact).collect(),
            entrances: tenant.accounts().iter().map(|account| account.queue).collect(),
            clock_offset_ms: tenant.clock_offset_ms(),
            has_running_campaign: campaigns(tenant, Timestamp(0)).iter().any(|campaign| campaign.pacing.is_running),
        })
    }
}

impl Copied {
    pub(super) async fn take(node: &NodeHandle, tenant: TenantId, uptime: Duration, switches: &Switches) -> Result<Self, Problem> {
        let setup = node.query(tenant, Setup::of).await.map_err(|error| Problem::of_port(&error))?;
        let setup = setup.ok_or_else(|| Problem::of("no-policy", "a forecast needs an active policy"))?;
        let (mut open, mut next) = (Vec::new(), Some(0));
        while let Some(from) = next {
            let page = node.query(tenant, move |tenant| {
                let mut page = Vec::new();
                let next = tenant.browse(from, SLOTS, |view| {
                    let counts = |role| matches!(role, OwnerRole::Waiting | OwnerRole::Offered | OwnerRole::InService);
                    page.extend(
                        view.contact
                            .filter(|contact| counts(contact.role) && !is_campaign_contact(tenant, view.conversation))
                            .map(|_| view),
                    );
                    true
                });
                (page, next)
            });
            let (page, after) = page.await.map_err(|error| Problem::of_port(&error))?;
            open.extend(page);
            next = after;
            if open.len() > CONTACTS_MAX {
                return Err(Problem::of("limit-reached", format!("a forecast takes at most {CONTACTS_MAX} open contacts")));
            }
        }
        let queues = || setup.policy.queues.iter().map(|queue| QueueName::of(&queue.name));
        let history = node
            .live()
            .tallies()
            .read(tenant, |tally| (tally.recent().clone(), queues().map(|queue| tally.target(queue).within).collect()));
        let (recent, within) = history.unwrap_or_default();
        let now = node.cell().log_time();
        let periods = switches.observe(tenant, now, &setup.peak_plans_until);
        Ok(Self { now, started: now.before(Millis(uptime.as_millis() as u64)), setup, open, recent, within, periods })
    }

    pub(super) fn is_dialling(&self) -> bool {
        self.setup.has_running_campaign
    }

    pub(super) fn real_now(&self) -> Timestamp {
        self.real(self.now)
    }

    fn real(&self, at: Timestamp) -> Timestamp {
        at.shifted(self.setup.clock_offset_ms)
    }

    /// From when the node's memory is complete. For a tenant that had traffic before the node started, silence since then counts.
    fn since(&self, had_traffic: bool) -> Timestamp {
        let first = self.recent.since.unwrap_or(self.now);
        if had_traffic { first.min(self.started) } else { first }.max(self.now.before(WINDOW))
    }

    /// The stored history up to where the node's memory begins, or the database is still behind.
    pub(super) fn wanted(&self, cache: &Cache) -> Wanted {
        let until = self.since(true).min(self.now.before(cache.lag(self.now)));
        Wanted::new(&self.setup.policy, self.real(self.now), self.real(until))
    }

    pub(super) fn snapshot(self, past: &Past, schedule: Option<&WorkingPeriods>, pauses: Option<Pauses>) -> Snapshot {
        let Self { now, setup, recent, .. } = &self;
        let is_ai = |agent: &&AgentView| agent.skills.iter().any(|(skill, _)| *skill == SkillName::of(AI_SKILL));
        let ai: HashSet<SeatId> = setup.agents.iter().filter(is_ai).map(|agent| agent.seat).collect();
        let ready = setup.seats.iter().filter(|seat| seat.presence == Presence::Ready && seat.linked);
        let ready: HashSet<SeatId> = ready.map(|seat| seat.seat).collect();
        let people: Vec<&AgentView> = setup.agents.iter().filter(|agent| ready.contains(&agent.seat) && !is_ai(agent)).collect();
        let since =
            self.since(past.scope.as_ref().and_then(|scope| scope.since).is_some_and(|first| first < self.real(self.started)));
        let mut samples: HashMap<QueueName, Vec<&StaySample>> = HashMap::new();
        past.samples().for_each(|sample| samples.entry(sample.queue).or_default().push(sample));
        let sampled = |queue: &str| samples.get(&QueueName::of(queue)).map_or(&[][..], Vec::as_slice);
        let names = setup.policy.queues.iter().map(|queue| &queue.name);
        let patient: Patient = names.flat_map(|queue| self.patient(queue, sampled(queue), past)).collect();
        let queues = setup.policy.queues.iter().enumerate();
        let within_ms = |at: usize| self.within.get(at).copied().unwrap_or(tidegate_model::policy::Target::default().within).0;
        let mut queues: Vec<_> = queues.map(|(at, queue)| self.ended(&queue.name, within_ms(at), since, &ai, &patient)).collect();
        for queue in &mut queues {
            self.add_stored(queue, sampled(&queue.name), past, &patient);
        }
        self.add_open(&mut queues, &people, &ai, past, &patient);
        let is_entrance = |name: &str| name == setup.policy.default_queue || setup.entrances.contains(&QueueName::of(name));
        diverted::give_back(&mut queues, &setup.policy.peak_plans, &self.periods, *now, is_entrance);
        let roster: Vec<&AgentView> = setup.agents.iter().filter(|agent| !is_ai(agent)).collect();
        let roster: Vec<_> = roster.iter().map(|agent| agent.seat).zip(self.profiles(&roster)).collect();
        Snapshot {
            now: self.real(*now),
            shifts: past.shifts(&setup.policy, self.real(*now), &roster),
            scheduled: schedule.map(|schedule| self.scheduled(schedule, &roster, &people, pauses.is_some())),
            pauses: schedule.and(pauses),
            observed_ms: now.since(since).0,
            peak_plans_ms: setup.peak_plans_until.iter().map(|(name, until)| (name.clone(), until.since(*now).0)).collect(),
            agents: self.profiles(&people),
            accept_ms: recent.accepts.iter().filter(|(seat, _)| !ai.contains(seat)).map(|(_, after)| after.0).collect(),
            queues,
            campaigns: Vec::new(),
            policy: self.setup.policy,
        }
    }

    /// Everybody's working periods in the next hour. With `models_pauses`, the simulation pauses agents itself.
    fn scheduled(
        &self,
        schedule: &WorkingPeriods,
        roster: &[(SeatId, AgentProfile)],
        ready: &[&AgentView],
        models_pauses: bool,
    ) -> Vec<Member> {
        let now_ms = self.real(self.now).0.cast_signed();
        let ready: HashMap<SeatId, usize> = ready.iter().map(|agent| agent.seat).zip(0..).collect();
        let signed_in = self.setup.seats.iter().filter(|seat| seat.presence != Presence::SignedOut);
        let signed_in: HashSet<SeatId> = signed_in.map(|seat| seat.seat).collect();
        let mut members = Vec::new();
        for (seat, agent) in roster {
            let index = ready.get(seat).copied();
            let attendance = match index {
                Some(_) => Attendance::Ready,
                None if signed_in.contains(seat) && models_pauses => Attendance::Pausing,
                None if signed_in.contains(seat) => Attendance::Away,
                None => Attendance::SignedOut,
            };
            let periods = self.setup.ids.get(seat).and_then(|id| schedule.get(id)).into_iter().flatten();
            let periods: Vec<_> = periods.map(|(from_ms, until_ms)| (from_ms - now_ms, until_ms - now_ms)).collect();
            let works = scheduled::works_ms(attendance, &periods).into_iter();
            members.extend(works.map(|works_ms| Member { agent: agent.clone(), index, works_ms }));
        }
        members
    }

    fn kind(&self, queue: QueueName, class: ClassName, account: AccountId, patient: &Patient) -> Kind {
        let weight = self.setup.weights.get(&account).copied().unwrap_or(1).max(1);
        Kind { class, weight, can_abandon: !patient.contains(&(queue, account)) }
    }

    /// The accounts whose contacts nobody waits on the line for in this queue: e-mail, tasks, tickets and asynchronous conversations.
    fn patient(&self, name: &str, samples: &[&StaySample], past: &Past) -> Vec<(QueueName, AccountId)> {
        let queue = QueueName::of(name);
        let policy = &self.setup.policy;
        let (recent, channels) = (self.recent.queues.get(&queue), past.scope.as_ref().map(|scope| &scope.channels));
        // Tickets have no stays, so a queue with a sample has other work too.
        let is_entered = !samples.is_empty() || name == policy.default_queue || self.setup.entrances.contains(&queue);
        let has_only_tickets = !is_entered && policy.orders.iter().any(|kind| kind.queue == name);
        let open = self.open.iter().filter(|view| view.contact.is_some_and(|contact| contact.queue == queue));
        let accounts =
            recent.iter().flat_map(|recent| &recent.mix).map(|(_, account)| *account).chain(open.map(|view| view.account));
        let mut abandoned: HashMap<AccountId, usize> = accounts.map(|account| (account, 0)).collect();
        samples.iter().for_each(|sample| *abandoned.entry(sample.account).or_default() += usize::from(sample.has_abandoned));
        let lately = recent.map_or(0, |recent| recent.waits.ended.iter().filter(|wait| wait.is_complete).count());
        let is_patient = |account: &AccountId| match channels.map(|channels| channels.get(account).map(String::as_str)) {
            _ if has_only_tickets => true,
            // An account without a channel brings tasks through the API.
            Some(Some("email") | None) => true,
            Some(Some("voice")) => false,
            // A customer can also end an asynchronous chat.
            _ => {
                self.setup.policy.queue(name).is_some_and(|queue| queue.asynchronous.is_some())
                    && lately == 0
                    && abandoned.get(account).is_none_or(|count| *count == 0)
            }
        };
        if lately >= ABANDONED_MIN && abandoned.keys().all(is_patient) {
            return Vec::new();
        }
        let patient = abandoned.iter().filter(|(account, abandoned)| is_patient(account) && **abandoned < ABANDONED_MIN);
        patient.map(|(account, _)| (queue, *account)).collect()
    }

    fn add_stored(&self, queue: &mut QueueState, samples: &[&StaySample], past: &Past, patient: &Patient) {
        let now = self.real(self.now);
        let kind = |sample: &StaySample| self.kind(sample.queue, sample.class, sample.account, patient);
        let spell = |sample: &StaySample, lasted: Millis, is_complete| Spell {
            began_ago_ms: now.since(sample.entered_at).0,
            lasted_ms: lasted.0,
            is_complete,
        };
        let live = samples.iter().filter(|sample| kind(sample).can_abandon);
        queue.stored = Stored {
            days: past.days(&self.setup.policy, &queue.name, now),
            waits: live.filter_map(|sample| Some(spell(sample, sample.wait?, sample.has_abandoned))).collect(),
            work: samples.iter().filter_map(|sample| Some(spell(sample, sample.handle_time?, true))).collect(),
        };
        if queue.mix.len() < MIX_MIN {
            queue.mix.extend(samples.iter().rev().take(MIX_MAX).map(|sample| kind(sample)));
        }
    }

    fn profiles(&self, agents: &[&AgentView]) -> Vec<AgentProfile> {
        let names = self.setup.policy.skills.iter().chain(&self.setup.names);
        let names: HashMap<SkillName, &String> = names.map(|name| (SkillName::of(name), name)).collect();
        let profile = |agent: &&AgentView| {
            let skills = agent.skills.iter();
            let skills =
                skills.filter_map(|(skill, level)| Some(Requirement { skill: (*names.get(skill)?).clone(), level: *level }));
            AgentProfile { name: String::new(), skills: skills.collect(), units: agent.units, cost_ms: agent.cost_ms }
        };
        agents.iter().map(profile).collect()
    }

    /// A queue with what has ended in it.
    fn ended(&self, name: &str, within_ms: u64, since: Timestamp, ai: &HashSet<SeatId>, patient: &Patient) -> QueueState {
        let history = |spells: &Spells| {
            let since = since.max(spells.dropped_until);
            let kept = spells.ended.iter().filter(|spell| spell.ended >= since && !ai.contains(&spell.seat));
            let kept = kept.map(|spell| Spell {
                began_ago_ms: self.now.since(spell.began).0,
                lasted_ms: spell.ended.since(spell.began).0,
                is_complete: spell.is_complete,
            });
            History { observed_ms: self.now.since(since).0, spells: kept.collect() }
        };
        let empty = Default::default();
        let past = self.recent.queues.get(&QueueName::of(name)).unwrap_or(&empty);
        let mix = past.mix.iter().map(|(class, account)| self.kind(QueueName::of(name), *class, *account, patient)).collect();
        QueueState {
            name: name.to_owned(),
            within_ms,
            waits: history(&past.waits),
            work: history(&past.work),
            mix,
            ..QueueState::default()
        }
    }

    /// Adds the open contacts. Those whose start this node saw also enter the history, as censored durations.
    fn add_open(&self, queues: &mut [QueueState], people: &[&AgentView], ai: &HashSet<SeatId>, past: &Past, patient: &Patient) {
        let places: HashMap<QueueName, usize> = queues.iter().map(|queue| QueueName::of(&queue.name)).zip(0..).collect();
        let agents: HashMap<SeatId, usize> = people.iter().map(|agent| agent.seat).zip(0..).collect();
        let age_ms = |began: Timestamp| self.now.since(began).0;
        let censored = |began| Spell { began_ago_ms: age_ms(began), lasted_ms: age_ms(began), is_complete: false };
        let mut hold = |queue: QueueName, seat: SeatId, kind: Option<Kind>, began: Timestamp, is_seen: bool| {
            let Some(queue) = places.get(&queue).map(|at| &mut queues[*at]).filter(|_| !ai.contains(&seat)) else { return };
            let history = if seat.is_none() { &mut queue.waits } else { &mut queue.work };
            history.spells.extend(is_seen.then(|| censored(began)));
            let agent = agents.get(&seat).copied();
            if seat.is_none() || agent.is_some() {
                let kind =
                    kind.or(queue.mix.last().copied()).unwrap_or(Kind { class: ClassName::NONE, weight: 1, can_abandon: true });
                queue.open.push(Open { kind, age_ms: age_ms(began), agent });
            }
        };
        let serving = self.recent.claims.values().filter(|claim| claim.wrap_up_until.is_none());
        let serving: HashMap<_, _> = serving.map(|claim| ((claim.conversation, claim.seat), claim)).collect();
        for (view, contact) in self.open.iter().filter_map(|view| Some((view, view.contact?))) {
            let (seat, seen, recorded) = if contact.role == OwnerRole::InService {
                let claim = serving.get(&(view.conversation, contact.seat));
                // A pending contact has no claim, and takes nothing of its assignee.
                if contact.offer.is_none() || claim.is_some_and(|claim| claim.parked.is_some()) {
                    continue;
                }
                (contact.seat, claim.map(|claim| claim.began), contact.assigned_at)
            } else {
                (SeatId::NONE, self.recent.waiting.get(&view.conversation).map(|(_, began)| *began), contact.requested_at)
            };
            let mut kind = self.kind(contact.queue, contact.class, view.account, patient);
            let is_callback = past.scope.as_ref().is_some_and(|scope| scope.callbacks.contains(&contact.contact));
            kind.can_abandon &= !is_callback && !self.setup.tickets.contains(&contact.contact);
            hold(contact.queue, seat, Some(kind), seen.or(recorded).unwrap_or(self.now), seen.is_some());
        }
        for claim in self.recent.claims.values().filter(|claim| claim.wrap_up_until.is_some_and(|until| until > self.now)) {
            hold(claim.queue, claim.seat, None, claim.began, true);
        }
    }
}
