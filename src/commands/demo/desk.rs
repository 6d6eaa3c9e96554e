//! Agents: each a desk of its own, there from its first to its last recorded service, one contact at a time.
//!
//! A desk accepts after [`ACCEPT`] of wall time, serves each contact and wraps it up for the contact's own times, finishes
//! what it has before a break or going home, and says Ready again after a missed offer.

use super::clock::Scaled;
use super::history::{Claim, Histories, Offer};
use super::{Plan, TENANT};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::TokenAuthority;
use tidegate_channels::client::ClientError;
use tidegate_channels::client::desk::{ClaimSeen, DeskClient, DeskEvent, OfferSeen, Snapshot};
use tidegate_core::payload;
use tidegate_model::input::{Admin, Input};
use tidegate_model::port::AgentGrant;
use tidegate_router::node::NodeHandle;
use tidegate_sim::bank::{Course, DeskHabits};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

/// From an offer to its acceptance, in wall time.
const ACCEPT: Duration = Duration::from_millis(2);

/// The desks' habits as the twin takes them, in log time.
pub fn habits(speed: u32) -> DeskHabits {
    DeskHabits::at_speed(ACCEPT, speed)
}

/// What a contact needs of its agent: the contact's own, whoever serves it.
#[derive(Clone, Copy, Debug, Default)]
struct Needs {
    handle_ms: u64,
    /// How long the agent is away after it.
    pause_ms: u64,
}

/// One agent's day at one desk.
struct Shift {
    /// Whom it tells of a new day's profile; a cluster knows one day's from its configuration.
    node: Option<NodeHandle>,
    token: String,
    clock: Scaled,
    shift: tidegate_sim::bank::Shift,
    day_ms: u64,
    habits: DeskHabits,
    needs: Arc<HashMap<String, Needs>>,
}

/// What a desk does at a time of its own.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Act {
    Accept(String, usize),
    End(String),
    WrapUp(String),
    Pause,
    Resume,
    GoHome,
}

#[derive(Default)]
struct Duty {
    due: BTreeMap<(Instant, u64), Act>,
    order: u64,
    /// Claims in service, with their place in the histories and the pause after them.
    claims: HashMap<String, (usize, u64)>,
    /// Claims in wrap-up.
    wrapping: usize,
    paused: bool,
    going_home: bool,
}

impl Duty {
    fn at(&mut self, at: Instant, act: Act) {
        self.order += 1;
        self.due.insert((at, self.order), act);
    }

    fn idle(&self) -> bool {
        self.claims.is_empty() && self.wrapping == 0 && !self.due.values().any(|act| matches!(act, Act::Accept(..) | Act::GoHome))
    }

    /// What a desk that was cut off would have heard: the seat as it stands, against what it believes.
    fn missed(&self, event: DeskEvent) -> Vec<DeskEvent> {
        let DeskEvent::Snapshot(seat) = event else { return vec![event] };
        let due = |wanted: &dyn Fn(&Act) -> bool| self.due.values().any(wanted);
        let wraps = |claim: &str| due(&|act| matches!(act, Act::WrapUp(known) if known == claim));
        let rings = |offer: &str| due(&|act| matches!(act, Act::Accept(known, _) if known == offer));
        let mut missed = Vec::new();
        let wrapping = self.due.values().filter_map(|act| if let Act::WrapUp(claim) = act { Some(claim) } else { None });
        for claim in self.claims.keys().chain(wrapping).filter(|known| seat.claims.iter().all(|claim| claim.claim != **known)) {
            missed.push(DeskEvent::Released { claim: claim.clone() });
        }
        for act in self.due.values() {
            if let Act::Accept(offer, _) = act
                && seat.offers.iter().all(|open| open.offer != *offer)
            {
                missed.push(DeskEvent::Rescinded { offer: offer.clone(), why: String::new() });
            }
        }
        for claim in seat.claims {
            match claim.wrap_up_until {
                None if !self.claims.contains_key(&claim.claim) => missed.push(DeskEvent::Assigned(claim)),
                Some(until) if !wraps(&claim.claim) => missed.push(DeskEvent::WrapUp { claim: claim.claim, until }),
                _ => {}
            }
        }
        missed.extend(seat.offers.into_iter().filter(|offer| !rings(&offer.offer)).map(DeskEvent::Offered));
        missed.push(DeskEvent::Presence(seat.presence));
        missed
    }
}

/// Starts every agent of the plan. `bases` gives the addresses that the agent with some number connects to.
pub(super) fn start(
    authority: &TokenAuthority,
    node: Option<&NodeHandle>,
    plan: &Plan,
    clock: Scaled,
    bases: impl Fn(usize) -> Vec<String>,
    histories: &Arc<Histories>,
) -> anyhow::Result<JoinSet<()>> {
    let mut agents = BTreeMap::<_, Vec<_>>::new();
    for (place, shift) in plan.script.shifts.iter().enumerate() {
        agents.entry(shift.seat).or_default().push(Shift::new(authority, node, plan, place, clock)?);
    }
    let mut players = JoinSet::new();
    for (number, shifts) in agents.into_values().enumerate() {
        let (bases, histories) = (bases(number), histories.clone());
        // One after another: a shift that runs past midnight would lose its desk to the next day's.
        players.spawn(async move {
            for shift in shifts {
                if let Err(error) = shift.work(&bases, &histories).await {
                    histories.fault(format!("agent {:x}: {error}", shift.shift.seat.0));
                }
            }
        });
    }
    Ok(players)
}

impl Shift {
    /// One shift of the plan.
    fn new(
        authority: &TokenAuthority,
        node: Option<&NodeHandle>,
        plan: &Plan,
        place: usize,
        clock: Scaled,
    ) -> anyhow::Result<Self> {
        let shift = plan.script.shifts[place].clone();
        let token = authority.mint_agent(&AgentGrant { tenant: TENANT, seat: shift.seat }, 86_400);
        let token = token.map_err(|error| anyhow::anyhow!("cannot sign an agent's token: {error:?}"))?;
        let day_ms = plan.script.days[shift.day].1;
        Ok(Self { node: node.cloned(), token, clock, day_ms, shift, habits: habits(plan.speed), needs: plan.needs() })
    }

    async fn work(&self, bases: &[String], histories: &Histories) -> Result<(), ClientError> {
        super::until(self.clock.wall(self.day_ms)).await;
        if let Some(node) = &self.node {
            let profile = payload::agent(&self.shift.profile);
            let roster = node.submit(TENANT, &Input::Admin(Admin::Agent { seat: self.shift.seat, profile: &profile })).await;
            roster.map_err(|error| ClientError::Protocol { what: format!("cannot update the roster: {error:?}") })?;
        }

        super::until(self.clock.wall(self.shift.sign_in_ms)).await;
        let mut desk = DeskClient::among(bases, &self.token).await?;
        desk.ready().await?;
        let mut duty = Duty::default();
        for pause in &self.shift.breaks {
            duty.at(self.clock.wall(pause.from_ms), Act::Pause);
            duty.at(self.clock.wall(pause.until_ms), Act::Resume);
        }
        duty.at(self.clock.wall(self.shift.sign_out_ms), Act::GoHome);
        let mut awaits_snapshot = false;
        loop {
            // An offer made just before the pause may be unread, and a SIP phone accepts it without the desk. Signing out
            // then would strand the customer, so the agent leaves only when a fresh snapshot shows an empty seat.
            if duty.going_home && duty.idle() && !awaits_snapshot {
                awaits_snapshot = true;
                match desk.resume().await {
                    Err(error) if bases.len() == 1 => return Err(error),
                    // In a cluster, the client tries the other nodes by itself.
                    _ => {}
                }
            }
            let next = duty.due.first_key_value().map(|((at, _), _)| *at);
            tokio::select! {
                biased;
                event = desk.next_event() => {
                    let event = event?;
                    if let DeskEvent::Snapshot(seat) = &event && std::mem::take(&mut awaits_snapshot) && can_leave(seat) {
                        break;
                    }
                    for event in duty.missed(event) {
                        self.take(event, &mut duty, histories, &mut desk).await?;
                    }
                }
                () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => {
                    if let Some((_, act)) = duty.due.pop_first() {
                        self.act(act, &mut duty, histories, &mut desk).await?;
                    }
                }
            }
        }
        desk.sign_out().await?;
        Ok(())
    }

    async fn take(
        &self,
        event: DeskEvent,
        duty: &mut Duty,
        histories: &Histories,
        desk: &mut DeskClient,
    ) -> Result<(), ClientError> {
        match event {
            DeskEvent::Offered(OfferSeen { offer, contact, .. }) => {
                let place = histories.offered(Offer { contact, at: Instant::now(), accepted: None });
                duty.at(Instant::now() + ACCEPT, Act::Accept(offer, place));
            }
            DeskEvent::Rescinded { offer, .. } => duty.due.retain(|_, act| !matches!(act, Act::Accept(o, _) if *o == offer)),
            DeskEvent::Assigned(ClaimSeen { claim, contact, conversation, .. }) => {
                let needs = self.needs.get(&conversation).copied().unwrap_or_default();
                let seat = desk.session().seat.clone();
                let held = duty.claims.len() + 1;
                let place = histories.claimed(Claim { seat, conversation, contact, from: Instant::now(), until: None }, held);
                duty.claims.insert(claim.clone(), (place, needs.pause_ms));
                duty.at(Instant::now() + self.clock.span(needs.handle_ms), Act::End(claim));
            }
            DeskEvent::WrapUp { claim, .. } => {
                let (place, pause_ms) = duty.claims.remove(&claim).unzip();
                if let Some(place) = place {
                    histories.ended(place);
                }
                let wrap_up = self.clock.span(self.habits.wrap_up_ms(pause_ms.unwrap_or(0)));
                duty.due.retain(|_, act| !matches!(act, Act::End(c) if *c == claim));
                duty.wrapping += 1;
                duty.at(Instant::now() + wrap_up, Act::WrapUp(claim));
            }
            DeskEvent::Released { claim } => {
                match duty.claims.remove(&claim) {
                    Some((place, _)) => histories.ended(place),
                    None => duty.wrapping = duty.wrapping.saturating_sub(1),
                }
                duty.due.retain(|_, act| !matches!(act, Act::End(c) | Act::WrapUp(c) if *c == claim));
            }
            DeskEvent::Presence(presence) if presence == "not_responding" && !duty.paused && !duty.going_home => {
                desk.ready().await?;
            }
            _ => {}
        }
        Ok(())
    }

    async fn act(&self, act: Act, duty: &mut Duty, histories: &Histories, desk: &mut DeskClient) -> Result<(), ClientError> {
        let done = match &act {
            Act::Accept(offer, place) => {
                let sent = Instant::now();
                let done = desk.accept(offer).await;
                if done.is_ok() {
                    histories.accepted(*place, sent, Instant::now());
                }
                done
            }
            Act::End(claim) => desk.end(claim).await,
            Act::WrapUp(claim) => desk.wrap_up(claim, "done").await,
            Act::Pause => {
                duty.paused = true;
                desk.pause("break").await
            }
            Act::Resume if duty.going_home => return Ok(()),
            Act::Resume => {
                duty.paused = false;
                desk.ready().await
            }
            Act::GoHome => {
                duty.going_home = true;
                desk.pause("going home").await
            }
        };
        match done {
            // Gone meanwhile: the customer left, or it ended by itself; the notice is on its way.
            Ok(_) | Err(ClientError::Refused { .. }) => Ok(()),
            Err(ClientError::Busy { retry_after }) => {
                duty.at(Instant::now() + retry_after, act);
                Ok(())
            }
            Err(error) => Err(error),
        }
    }
}

/// Whether the seat holds no work and can be offered none.
fn can_leave(seat: &Snapshot) -> bool {
    seat.presence != "ready" && seat.offers.is_empty() && seat.claims.is_empty()
}

impl Plan {
    /// What each conversation's contact needs.
    fn needs(&self) -> Arc<HashMap<String, Needs>> {
        let mut needs = HashMap::new();
        for visit in &self.script.visits {
            if let Course::Asks { handle_ms, pause_ms, .. } = visit.course {
                let conversations = [super::customer::conversation(visit), super::voice::conversation(visit)];
                needs.extend(conversations.map(|conversation| (format!("{:032x}", conversation.0), Needs { handle_ms, pause_ms })));
            }
        }
        Arc::new(needs)
    }
}
