//! A live caller always has somebody who can reach them. Every tick checks that, and an agent who leaves checks it too.
//!
//! Otherwise the caller goes to a colleague in the call, back to the queue, or to voicemail.

use super::agents::{Kind, Party};
use super::caller::Stage;
use super::{Call, Cause, Step};
use std::time::Duration;
use tidegate_model::call::CallAgent;
use tidegate_model::campaign::AttemptAct;
use tidegate_model::input::{InboundAct, SeatAct, TransferTo};
use tidegate_model::output::Role;
use tidegate_model::port::PortError;
use tidegate_model::{ReasonName, SeatId};
use tokio::time::Instant;

/// A phone on hold that has sent neither RTP nor RTCP for this long is asked whether it still has the call.
const PROBE_AFTER: Duration = Duration::from_secs(6);
/// A packet that comes this soon after a phone has joined proves nothing.
const IN_FLIGHT: Duration = Duration::from_millis(200);
/// How long a closed queue may be without agents before its callers are told.
const UNSTAFFED_MAX: Duration = Duration::from_secs(2);
/// A transfer may be waiting for a colleague who does not serve the queue.
const UNSTAFFED_TRANSFER_MAX: Duration = Duration::from_secs(60);

pub(super) const fn is_colleague(agent: &CallAgent) -> bool {
    matches!(agent.role, Some(Role::Consult | Role::Conference))
}

impl Call {
    pub(super) async fn keep_caller_reachable(&mut self) -> Step {
        self.probe_held_phones().await;
        self.replace_vanished_phone().await?;
        self.follow_cut_off_phones().await?;
        self.give_up_on_agents().await?;
        self.leave_deserted_queue().await?;
        self.overflow_if_due().await
    }

    /// No media timeout runs during a hold, so only a request shows that a phone has lost its call.
    async fn probe_held_phones(&mut self) {
        for party in &mut self.parties {
            let Kind::Phone { connection: Some(phone) } = &mut party.kind else { continue };
            let is_due = phone.is_answered() && phone.held_unprobed_since.is_some_and(|since| since.elapsed() >= PROBE_AFTER);
            if let Some(dialog) = phone.dialog.as_ref().filter(|_| is_due)
                && self.room.silent_for(party.leg).await >= Some(PROBE_AFTER)
            {
                dialog.probe().await;
                phone.held_unprobed_since = Some(Instant::now());
            }
        }
    }

    /// A phone may die on standby just before it gets a campaign's call, which then counts as abandoned and goes to a colleague.
    async fn replace_vanished_phone(&mut self) -> Step {
        let mut vanished = None;
        for party in &mut self.parties {
            let Kind::Phone { connection: Some(phone) } = &mut party.kind else { continue };
            let Some(since) = phone.unheard_since else { continue };
            if self.room.silent_for(party.leg).await < Some(since.elapsed().saturating_sub(IN_FLIGHT)) {
                phone.unheard_since = None;
            } else if phone.has_vanished(&self.room, party.leg).await {
                vanished = Some(party.leg);
            }
        }
        let Some(leg) = vanished else { return Ok(()) };
        self.log.attempt(AttemptAct::Late).await?;
        self.give_up_on(leg).await
    }

    /// Whether the caller waits in a queue that is closed and has no ready agent. In doubt, they may go on waiting.
    async fn is_queue_deserted(&self) -> bool {
        let is_waiting = self.stage == Stage::Queue && self.view.is_waiting && self.view.agents.is_empty();
        if !is_waiting || self.is_over || self.is_forwarding() || self.awaits_first_agent() {
            return false;
        }
        let ingress = &self.log.host.ports.ingress;
        let account = self.line.account.account;
        let Some(standing) = ingress.standing(self.log.tenant, self.log.conversation) else { return false };
        matches!(ingress.closure(self.log.tenant, account, standing.queue).await, Ok(Some(_)))
            && matches!(ingress.is_staffed(self.log.tenant, account, standing.queue).await, Ok(false))
    }

    async fn leave_deserted_queue(&mut self) -> Step {
        let is_deserted = self.is_queue_deserted().await;
        self.deserted_since = is_deserted.then(|| self.deserted_since.unwrap_or_else(Instant::now));
        let patience = if self.is_new_transfer { UNSTAFFED_TRANSFER_MAX } else { UNSTAFFED_MAX };
        if self.deserted_since.take_if(|since| since.elapsed() >= patience).is_none() {
            return Ok(());
        }
        // A chat that the call has joined keeps its place.
        if self.owns_contact {
            self.ask(InboundAct::Leave).await?;
        }
        self.hush().await;
        self.turn_away(Cause::Closed).await
    }

    /// The consulted or added colleague whose audio is in the call.
    pub(super) fn connected_colleague(&self) -> Option<CallAgent> {
        let is_there = |party: &&Party| party.is_connected && party.agent.has_accepted && is_colleague(&party.agent);
        self.parties.iter().rfind(is_there).map(|party| party.agent)
    }

    /// Who keeps the customer if the agent hangs up. In a chat, an invited colleague may have nothing to do with the call.
    pub(super) fn successor(&self) -> Option<CallAgent> {
        let invited = self.view.agents.iter().copied().rfind(is_colleague).filter(|_| !self.is_web);
        self.connected_colleague().or(invited).filter(|_| self.stage == Stage::Queue)
    }

    /// Transfers the contact of an agent who is leaving. False if the router refuses that.
    pub(super) async fn leave_to(&mut self, agent: CallAgent, colleague: CallAgent) -> Result<bool, PortError> {
        let is_done = if colleague.has_accepted {
            self.transfer(agent, colleague.seat).await?.is_ok()
        } else {
            self.transfer_inside(agent, TransferTo::Seat(colleague.seat)).await? == 200
        };
        self.look(0).await?;
        Ok(is_done)
    }

    /// Ends a guest's part in the call, or withdraws their invitation.
    pub(super) async fn dismiss(&self, guest: CallAgent) -> Step {
        let act = if guest.has_accepted {
            SeatAct::End { claim: guest.offer.claim() }
        } else {
            SeatAct::Decline { offer: guest.offer, reason: ReasonName::NONE }
        };
        self.log.command(guest.seat, act).await.map(drop)
    }

    /// Returns the agent to the customer, without the colleagues. False if there are none.
    pub(super) async fn end_consultation(&mut self, seat: SeatId) -> Result<bool, PortError> {
        let colleagues: Vec<_> = self.view.agents.iter().copied().filter(is_colleague).collect();
        if colleagues.is_empty() {
            return Ok(false);
        }
        for colleague in colleagues {
            self.dismiss(colleague).await?;
        }
        // A withdrawn invitation makes no item that could be waited for.
        self.log.host.ports.ingress.catch_up(self.log.tenant).await.ok();
        self.look(0).await?;
        if !self.is_over {
            self.hold(seat, self.audio.is_held_by_phone).await?;
        }
        Ok(true)
    }
}
