//! Transfers that a phone or a trunk asks for with REFER (RFC 3515, RFC 5589).
//!
//! For an attended transfer, the phone makes a [`SecondCall`]. That joins the first call's actor, so no dialog ever moves.

use super::audio::{Background, Plan};
use super::caller::Stage;
use super::connection::{Connection, Progress};
use super::outside::{Ending, Purpose};
use super::{CUSTOMER, Call, PhoneCall, Step};
use crate::config::without_separators;
use crate::log::number;
use crate::sip;
use tidegate_media::LegId;
use tidegate_model::call::CallAgent;
use tidegate_model::input::{SeatAct, TransferTo};
use tidegate_model::output::{Presence, Role};
use tidegate_model::port::PortError;
use tidegate_model::{OfferId, QueueName, SeatId};

/// A consultation that the agent has dialled on their phone. The phone itself swaps between its two calls, or mixes them.
pub(super) struct SecondCall {
    pub leg: LegId,
    pub connection: Connection,
    claim: OfferId,
    target: Target,
    is_held: bool,
}

#[derive(Clone, Copy)]
enum Target {
    Outside,
    Colleague(SeatId),
    Queue(QueueName),
}

/// The SIP status that tells the peer how its request went. 100 means that the result follows.
type Status = Result<u16, PortError>;

impl Call {
    fn target(&self, user: &str) -> Target {
        let line = self.newest_line();
        let queue = line.config.settings.extensions.get(user).map(|queue| Target::Queue(QueueName::of(queue)));
        queue.or_else(|| line.config.seat_of(user).map(Target::Colleague)).unwrap_or(Target::Outside)
    }

    /// The agent who has the contact and talks to the customer, with their leg.
    fn serving(&self) -> Option<(CallAgent, LegId)> {
        let owner = self.parties.iter().find(|party| party.is_connected && party.agent.has_accepted && party.agent.role.is_none());
        owner.filter(|_| self.stage == Stage::Queue).map(|party| (party.agent, party.leg))
    }

    pub(super) fn is_second_call(&self, leg: LegId) -> bool {
        self.second_call.as_ref().is_some_and(|second| second.leg == leg)
    }

    pub(super) async fn report(&mut self, referrer: LegId, status: u16) {
        if let Some(dialog) = self.connection(referrer).and_then(|connection| connection.dialog.as_ref()) {
            dialog.refer_progress(status).await;
        }
    }

    pub(super) async fn on_refer(&mut self, leg: LegId, refer: sip::Refer) -> Step {
        let user = without_separators(&refer.user);
        let serving = self.serving().filter(|(_, own)| *own == leg || self.is_second_call(leg));
        let status = match (serving, refer.replaces) {
            (Some((agent, first)), Some(call_id)) => return self.transfer_attended(agent, first, leg, &call_id).await,
            (Some((agent, first)), None) if first == leg => match self.target(&user) {
                Target::Outside => self.refer_outside(leg, &user, Purpose::Transfer).await?,
                Target::Colleague(seat) if seat == agent.seat => 403,
                Target::Colleague(seat) => self.transfer_blind(agent, seat).await?,
                Target::Queue(queue) => self.transfer_inside(agent, TransferTo::Queue(queue)).await?,
            },
            (_, None) if leg == CUSTOMER && self.stage == Stage::Queue => {
                let trunk = self.customer.as_ref().and_then(Connection::trunk).filter(|trunk| trunk.settings.accept_refer);
                match trunk.map(|trunk| trunk.settings.rewrite.called_in.apply(&user)) {
                    Some(number) => self.refer_outside(leg, &number, Purpose::Replace).await?,
                    None => 403,
                }
            }
            _ => 403,
        };
        self.report(leg, status).await;
        self.look(0).await
    }

    async fn refer_outside(&mut self, referrer: LegId, number: &str, purpose: Purpose) -> Status {
        let (Ok(()), Some(outside)) = (self.call_outside(number, purpose).await?, &mut self.outside) else { return Ok(403) };
        outside.referrer = Some(referrer);
        Ok(100)
    }

    /// The router would keep the caller waiting for a colleague who cannot take a call now.
    async fn transfer_blind(&mut self, agent: CallAgent, to: SeatId) -> Status {
        if self.view.agents.iter().all(|guest| guest.seat != to) {
            let seats = &self.log.host.seats;
            if !seats.snapshot(self.log.tenant, to).await.is_ok_and(|desk| desk.presence == Presence::Ready) {
                return Ok(480);
            } else if seats.status(self.log.tenant, to).await.is_ok_and(|status| status.is_in_call) {
                return Ok(486);
            }
        }
        self.transfer_inside(agent, TransferTo::Seat(to)).await
    }

    pub(super) async fn transfer_inside(&mut self, agent: CallAgent, to: TransferTo) -> Status {
        let outcome = self.log.command(agent.seat, SeatAct::Transfer { claim: agent.offer.claim(), to }).await?;
        let Some(n) = number(outcome) else { return Ok(480) };
        // The phone's BYE comes next, and must find that the contact is no longer its agent's.
        self.log.view(n).await.map(|_| 200)
    }

    /// A phone may send the REFER in either of its two calls, and names the other.
    async fn transfer_attended(&mut self, agent: CallAgent, first: LegId, referrer: LegId, call_id: &str) -> Step {
        let second = self.second_call.as_ref().map(|second| (if referrer == first { second.leg } else { first }, second.target));
        let named = second.filter(|(other, _)| self.connection(*other).is_some_and(|own| own.summary().call_id == call_id));
        let status = match named.map(|(_, target)| target) {
            Some(Target::Outside) if !self.is_web => {
                self.report(referrer, 100).await;
                self.outside.iter_mut().for_each(|outside| outside.referrer = Some(referrer));
                return self.complete_outside().await;
            }
            Some(Target::Colleague(seat)) if self.consulted_leg().is_some() => {
                self.transfer(agent, seat).await?.map_or(480, |()| 200)
            }
            Some(Target::Colleague(seat)) => self.transfer_inside(agent, TransferTo::Seat(seat)).await?,
            Some(Target::Queue(queue)) => self.transfer_inside(agent, TransferTo::Queue(queue)).await?,
            _ => 403,
        };
        self.report(referrer, status).await;
        self.look(0).await
    }

    pub(super) async fn on_second_call(&mut self, call: PhoneCall) -> Step {
        let is_free = self.second_call.is_none() && self.outside.is_none();
        let (agent, target) = (self.serving().filter(|(agent, _)| agent.seat == call.seat && is_free), self.target(&call.number));
        let (leg, mut connection) = self.take_phone_call(call).await;
        let started = match (agent, target) {
            (None, _) => Err(486),
            (Some((agent, _)), Target::Outside) => {
                self.call_outside(&connection.to, Purpose::Consult).await?.map(|()| agent).or(Err(403))
            }
            (Some((agent, _)), Target::Colleague(seat)) => {
                let invitation = SeatAct::Invite { claim: agent.offer.claim(), seat, role: Role::Consult };
                number(self.log.command(agent.seat, invitation).await?).map(|_| agent).ok_or(480)
            }
            (Some((agent, _)), Target::Queue(_)) => Ok(agent),
        };
        match started {
            Ok(agent) => {
                if let Some(dialog) = &connection.dialog {
                    dialog.early_media().await;
                }
                self.second_call = Some(SecondCall { leg, connection, claim: agent.offer, target, is_held: false });
                // An invitation makes no item that could be waited for.
                self.log.host.ports.ingress.catch_up(self.log.tenant).await.ok();
            }
            Err(status) => {
                connection.refuse(status).await;
                self.room.remove(leg).await;
            }
        }
        self.look(0).await
    }

    pub(super) async fn on_second_call_event(&mut self, event: sip::Event) -> Step {
        let Some(second) = &mut self.second_call else { return Ok(()) };
        match (event, second.target) {
            (sip::Event::Media(agreement), _) => {
                second.is_held = !agreement.receives();
                self.outside.iter_mut().for_each(|outside| outside.is_held = second.is_held);
            }
            (sip::Event::Ended(_), Target::Outside) if self.outside.as_ref().is_some_and(|own| own.purpose == Purpose::Consult) => {
                self.end_outside(Ending::Cancelled).await?;
            }
            (sip::Event::Ended(_), Target::Colleague(seat)) => {
                if let Some(guest) = self.view.agents.iter().find(|agent| agent.seat == seat && agent.role.is_some()) {
                    self.dismiss(*guest).await?;
                }
                self.drop_second_call(487).await;
                self.look(0).await?;
            }
            (sip::Event::Ended(_), _) => self.drop_second_call(487).await,
            _ => {}
        }
        Ok(())
    }

    /// `status` is for a phone that still waits for an answer.
    pub(super) async fn drop_second_call(&mut self, status: u16) {
        if let Some(mut second) = self.second_call.take() {
            second.connection.refuse(status).await;
            self.room.remove(second.leg).await;
        }
    }

    /// The leg of whoever the second call is for, once they have answered.
    pub(super) fn consulted_leg(&self) -> Option<LegId> {
        match self.second_call.as_ref()?.target {
            Target::Outside => self.outside.as_ref().filter(|outside| outside.connection.is_answered()).map(|outside| outside.leg),
            Target::Colleague(seat) => {
                let colleague = self.parties.iter().find(|party| party.agent.seat == seat);
                colleague.filter(|party| party.is_connected && party.agent.has_accepted).map(|party| party.leg)
            }
            Target::Queue(_) => None,
        }
    }

    /// Answers the second call when its target does, and ends it when the target or the contact has gone.
    pub(super) async fn follow_second_call(&mut self) {
        let has_answered = self.consulted_leg().is_some();
        let Some(second) = &mut self.second_call else { return };
        let has_left = matches!(second.target, Target::Colleague(seat) if self.view.agents.iter().all(|agent| agent.seat != seat));
        if has_left || self.view.owner().is_none_or(|owner| owner.offer != second.claim) {
            self.drop_second_call(480).await;
        } else if has_answered || matches!(second.target, Target::Queue(_)) {
            second.connection.answer().await;
        }
    }

    /// The second call and its target hear only each other.
    pub(super) fn route_second_call(&self, plan: &mut Plan) {
        let Some(second) = &self.second_call else { return };
        let early = self.outside.as_ref().filter(|outside| outside.connection.progress == Progress::EarlyMedia);
        let Some(target) = self.consulted_leg().or(early.map(|outside| outside.leg)) else {
            let is_queue = matches!(second.target, Target::Queue(_));
            return plan.routes.push((
                second.leg,
                Vec::new(),
                Some(if is_queue { Background::Music } else { Background::Ringing }),
            ));
        };
        plan.routes.retain_mut(|(leg, hears, _)| {
            hears.retain(|heard| *heard != target);
            *leg != target
        });
        let is_muted = self.parties.iter().any(|party| party.leg == target && party.is_muted);
        plan.routes.push((second.leg, Vec::from_iter((!is_muted).then_some(target)), None));
        plan.routes.push((
            target,
            Vec::from_iter((!second.is_held).then_some(second.leg)),
            second.is_held.then_some(Background::Music),
        ));
    }
}
