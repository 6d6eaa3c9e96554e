//! A leg to an outside number: consultations, transfers and forwarding. A call has at most one.
//!
//! The contact ends only when the number has answered, so after a failure the caller is where they were.

use super::agents::Kind;
use super::audio::{Background, Plan};
use super::caller::Stage;
use super::connection::{Connection, Failure, Progress};
use super::{CUSTOMER, Call, Cause, Step};
use crate::dialler::Dialler;
use crate::line::Line;
use crate::sip;
use std::sync::Arc;
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_media::LegId;
use tidegate_model::call::{CallAgent, CallEvent};
use tidegate_model::output::Role;
use tidegate_model::port::PortError;
use tidegate_model::{CallDirection, SeatId};
use tokio::time::Instant;

const RINGING_MAX: Duration = Duration::from_secs(45);
/// Its contact is a chat, which the customer may go on with.
pub(super) const WEB_CALLS_STAY: &str =
    "a call from a web page cannot be transferred to an outside number; make it a three-way call";

pub(super) struct Outside {
    pub leg: LegId,
    pub connection: Connection,
    pub purpose: Purpose,
    /// The agent who asked for it.
    agent: Option<CallAgent>,
    /// The agent talks to the customer meanwhile.
    pub is_held: bool,
    /// The customer's trunk was asked to make the call, and has not said how that went.
    pub is_referred: bool,
    /// The leg whose REFER waits for the result.
    pub referrer: Option<LegId>,
    /// The end of the ringing, or of a forwarded call.
    deadline: Option<Instant>,
}

/// What happens when the number answers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// It talks to the agent.
    Consult,
    /// It takes the customer from the agent.
    Transfer,
    /// It takes the customer from a menu or a queue.
    Forward,
    /// It takes the customer's place, as their trunk has asked.
    Replace,
}

/// Why an outside leg ends before the call does.
#[derive(Clone, Copy)]
pub(super) enum Ending {
    Failed(Failure),
    Cancelled,
    HungUp,
}

fn is_same_number(line: &Line, one: &str, other: &str) -> bool {
    let [first, second] = [one, other].map(|number| line.config.settings.forms(number));
    first.iter().any(|form| second.contains(form)) || one.trim_start_matches('+') == other.trim_start_matches('+')
}

/// Whether a call to this number would come back to the line. A line that takes every number cannot tell.
fn is_own_number(line: &Line, number: &str) -> bool {
    let international = line.config.settings.standard_forms(number).map(|[international, _]| international);
    line.config.settings.numbers.iter().any(|own| match own.trim_start_matches('+').strip_suffix('*') {
        Some(prefix) => {
            !prefix.is_empty()
                && international.as_deref().into_iter().chain([number]).any(|form| form.trim_start_matches('+').starts_with(prefix))
        }
        None => is_same_number(line, own, number),
    })
}

impl Call {
    pub(super) fn is_outside(&self, leg: LegId) -> bool {
        self.outside.as_ref().is_some_and(|outside| outside.leg == leg)
    }

    pub(super) fn outside_purpose(&self) -> Option<Purpose> {
        self.outside.as_ref().filter(|_| self.stage != Stage::Forwarded).map(|outside| outside.purpose)
    }

    pub(super) fn is_forwarding(&self) -> bool {
        self.outside_purpose() == Some(Purpose::Forward)
    }

    /// Rings a number for a caller who has no agent. False if it may not be called; `on_forward_failed` follows if it does not answer.
    pub(super) async fn forward(&mut self, number: &str) -> Result<bool, PortError> {
        // A forwarded call that finds its way back shows the caller ID of the line that sent it.
        let is_sender = |line: &Arc<Line>| is_same_number(line, line.config.caller_id(), &self.number);
        if is_same_number(&self.line, number, &self.number) || self.slot.exchange.lines_of(self.log.tenant).iter().any(is_sender) {
            return Ok(false);
        }
        Ok(self.call_outside(number, Purpose::Forward).await?.is_ok())
    }

    pub(super) async fn call_outside(&mut self, number: &str, purpose: Purpose) -> Result<Result<(), Problem>, PortError> {
        let (line, is_agents) = (self.newest_line(), matches!(purpose, Purpose::Consult | Purpose::Transfer));
        let allowed = line.config.allowed_form(number);
        let number = allowed.as_deref().unwrap_or(number);
        let refusal = if self.outside.is_some() || self.second_call.is_some() {
            Some(("already-open", "this call already has a consultation or a transfer; end it first"))
        } else if allowed.is_none() {
            Some(("refused-by-rule", "this line may not dial this number; its dial list says which it may"))
        } else if is_own_number(&line, number) {
            Some(("refused-by-rule", "this is the line's own number; transfer the call to a queue instead"))
        } else if is_agents && self.stage != Stage::Queue {
            Some(("unfit", "the customer is not connected yet"))
        } else if self.is_web && purpose != Purpose::Consult {
            Some(("unfit", WEB_CALLS_STAY))
        } else {
            None
        };
        if let Some((kind, detail)) = refusal {
            return Ok(Err(Problem::of(kind, detail)));
        }
        if let Err(error) = self.log.host.ports.ingress.check_active(self.log.tenant) {
            return Ok(Err(Problem::of_port(&error)));
        }
        let agent = self.view.owner().copied().filter(|_| is_agents);
        let seat = agent.map_or(SeatId::NONE, |agent| agent.seat);
        if is_agents {
            self.audio.is_merged = false;
            self.hold(seat, true).await?;
        }
        self.log.event(CallEvent::OutsideDialled, seat, number).await?;
        let leg = self.next_leg();
        let mut connection = Connection::new(&line, CallDirection::Transfer, line.config.caller_id(), number);
        // A REFER cannot be taken back, and an agent may still accept a caller who waits.
        let may_refer = purpose == Purpose::Transfer || (purpose == Purpose::Forward && self.stage != Stage::Queue);
        let is_referred = may_refer && self.refer_customer(number).await;
        if is_referred {
            connection.progress = Progress::Ringing;
            // The customer's line may be an older version, with its trunks in another order.
            let trunk = self.customer.as_ref().and_then(Connection::trunk);
            connection.trunk = trunk.and_then(|trunk| line.config.trunks.iter().position(|own| own.name == trunk.name));
        } else {
            self.find_route(leg, Dialler::number(&self.slot.exchange, &line, number));
        }
        // The dialog has its own limit for a REFER.
        let deadline = (!is_referred).then(|| Instant::now() + RINGING_MAX);
        self.outside = Some(Outside { leg, connection, purpose, agent, is_held: false, is_referred, referrer: None, deadline });
        Ok(Ok(()))
    }

    /// False unless the customer's trunk takes REFER.
    async fn refer_customer(&mut self, number: &str) -> bool {
        let Some(customer) = self.customer.as_ref().filter(|customer| customer.is_answered()) else { return false };
        let Some((trunk, dialog)) = customer.trunk().filter(|trunk| trunk.settings.send_refer).zip(customer.dialog.as_ref()) else {
            return false;
        };
        let Some(number) = trunk.settings.rewrite.called_out.to_dial(number) else { return false };
        dialog.refer(&number, trunk.settings.domain.clone()).await;
        true
    }

    pub(super) async fn on_referred(&mut self, status: u16) -> Step {
        let Some(outside) = self.outside.as_mut().filter(|outside| outside.is_referred) else { return Ok(()) };
        match status {
            200..300 => {
                outside.connection.last_attempt.status = Some(status);
                outside.connection.progress = Progress::Answered(Instant::now());
                self.hand_outside().await?;
                self.end(Cause::Forwarded).await
            }
            // The number itself has responded, so calling it again would not help.
            480 | 486 | 487 | 600 => {
                outside.connection.last_attempt.status = Some(status);
                self.end_outside(Ending::Failed(Failure::of(sip::End::Refused(status)))).await
            }
            _ => {
                (outside.is_referred, outside.deadline) = (false, Some(Instant::now() + RINGING_MAX));
                (outside.connection.progress, outside.connection.trunk) = (Progress::Trying, None);
                let (leg, dialler) =
                    (outside.leg, Dialler::number(&self.slot.exchange, &outside.connection.line, &outside.connection.to));
                self.find_route(leg, dialler);
                Ok(())
            }
        }
    }

    /// Either side of a REFER may hang up without waiting for its result.
    pub(super) async fn on_customer_hung_up(&mut self) -> Step {
        match &self.outside {
            Some(outside) if outside.is_referred => self.end(Cause::Unconfirmed).await,
            Some(Outside { purpose: Purpose::Replace, .. }) => self.release_customer(Cause::Forwarded).await,
            _ if self.takes_words() => self.await_last_words().await,
            _ => self.end(Cause::Customer).await,
        }
    }

    pub(super) async fn release_customer(&mut self, cause: Cause) -> Step {
        let Some(customer) = self.customer.take() else { return Ok(()) };
        let record = self.close(CUSTOMER, customer, cause.slug()).await;
        self.log_record(&record).await
    }

    pub(super) async fn on_outside(&mut self, event: sip::Event) -> Step {
        let Some(outside) = &mut self.outside else { return Ok(()) };
        let (purpose, is_answered) = (outside.purpose, outside.connection.is_answered());
        match event {
            sip::Event::Answered => {
                outside.deadline = None;
                // An agent may have accepted the caller in this moment.
                self.look(0).await?;
                self.follow_outside().await?;
                if self.outside.is_none() {
                    return Ok(());
                }
                self.log.event(CallEvent::OutsideAnswered, SeatId::NONE, "").await?;
                match purpose {
                    Purpose::Consult => Ok(()),
                    Purpose::Transfer | Purpose::Forward => self.hand_outside().await,
                    Purpose::Replace => self.replace_customer().await,
                }
            }
            sip::Event::Ended(sip::End::HungUp) if self.stage == Stage::Forwarded => self.end(Cause::Outside).await,
            sip::Event::Ended(_) if self.stage == Stage::Forwarded => self.end(Cause::Silence).await,
            sip::Event::Ended(sip::End::HungUp) if is_answered => self.end_outside(Ending::HungUp).await,
            sip::Event::Ended(end) => self.end_outside(Ending::Failed(Failure::of(end))).await,
            _ => Ok(()),
        }
    }

    /// Makes a transfer of a consultation. If the number still rings, the transfer is completed when it answers.
    pub(super) async fn complete_outside(&mut self) -> Step {
        let Some(outside) = &mut self.outside else { return Ok(()) };
        (outside.purpose, outside.is_held) = (Purpose::Transfer, false);
        if outside.connection.is_answered() { self.hand_outside().await } else { self.hold(SeatId::NONE, true).await }
    }

    /// Ends the contact, and leaves the customer with the outside party.
    async fn hand_outside(&mut self) -> Step {
        let Some(outside) = &mut self.outside else { return Ok(()) };
        outside.deadline = Some(Instant::now() + Duration::from_secs(outside.connection.line.config.settings.forward_s().into()));
        let (number, seat) = (outside.connection.to.clone(), outside.agent.map_or(SeatId::NONE, |agent| agent.seat));
        self.report_result(200).await;
        self.drop_second_call(487).await;
        self.hush().await;
        (self.stage, self.due, self.owns_contact) = (Stage::Forwarded, None, false);
        (self.audio.is_held, self.audio.is_paused) = (false, false);
        self.follow_agents().await?;
        self.route().await?;
        self.finish_recording().await?;
        self.log.event(CallEvent::Forwarded, seat, &number).await.map(drop)
    }

    async fn replace_customer(&mut self) -> Step {
        self.report_result(200).await;
        let Some(Outside { leg, connection, .. }) = self.outside.take() else { return Ok(()) };
        self.release_customer(Cause::Forwarded).await?;
        (self.customer, self.customer_dialog) = (Some(connection), leg);
        self.room.replace(CUSTOMER, leg).await;
        // They have not heard that the call is recorded.
        self.introduce("").await;
        Ok(())
    }

    async fn report_result(&mut self, status: u16) {
        if let Some(referrer) = self.outside.as_mut().and_then(|outside| outside.referrer.take()) {
            self.report(referrer, status).await;
        }
    }

    /// Hangs up on the outside party, and returns the customer to where they were.
    pub(super) async fn end_outside(&mut self, ending: Ending) -> Step {
        let (cause, status) = match ending {
            Ending::Failed(failure) => (failure.slug(), failure.status()),
            Ending::Cancelled => ("cancelled", 487),
            Ending::HungUp => ("hung_up", 487),
        };
        self.report_result(status).await;
        let Some(Outside { leg, connection, purpose, .. }) = self.outside.take() else { return Ok(()) };
        self.drop_second_call(status).await;
        let is_by_agent = matches!(ending, Ending::Cancelled) && purpose == Purpose::Consult && connection.is_answered();
        let record = self.close(leg, connection, if is_by_agent { Cause::Agent.slug() } else { cause }).await;
        self.room.remove(leg).await;
        self.log.event(CallEvent::OutsideEnded, SeatId::NONE, cause).await?;
        self.log_record(&record).await?;
        match purpose {
            Purpose::Forward if matches!(ending, Ending::Failed(_)) => Box::pin(self.on_forward_failed()).await,
            Purpose::Replace if self.customer.is_none() => self.end(Cause::Customer).await,
            Purpose::Forward | Purpose::Replace => Ok(()),
            Purpose::Consult | Purpose::Transfer => {
                // A phone that has hung up rings again, and a browser has its full time to connect.
                self.parties.retain(|party| !matches!(party.kind, Kind::Phone { connection: None }));
                self.parties.iter_mut().filter(|party| matches!(party.kind, Kind::Browser)).for_each(|party| party.deadline = None);
                self.audio.is_merged = false;
                self.add_agents().await?;
                self.hold(SeatId::NONE, self.audio.is_held_by_phone).await
            }
        }
    }

    /// Ends an outside leg whose time is up, or whose reason has gone.
    pub(super) async fn follow_outside(&mut self) -> Step {
        let Some(outside) = self.outside.as_ref().filter(|_| !self.is_over) else { return Ok(()) };
        let is_late = outside.deadline.is_some_and(|deadline| deadline <= Instant::now());
        let has_same_owner = self.view.owner().map(|owner| owner.offer) == outside.agent.map(|agent| agent.offer);
        match self.stage {
            Stage::Forwarded if is_late => self.end(Cause::TimeLimit).await,
            Stage::Forwarded => Ok(()),
            Stage::Voicemail(_) | Stage::Leaving(_) => self.end_outside(Ending::Cancelled).await,
            _ if !has_same_owner && outside.purpose != Purpose::Replace => self.end_outside(Ending::Cancelled).await,
            _ if is_late => self.end_outside(Ending::Failed(Failure::NoAnswer)).await,
            _ => Ok(()),
        }
    }

    /// Whether the agent's voice and keys reach the outside party.
    pub(super) fn is_talking_outside(&self) -> bool {
        let is_consulted = self.outside.as_ref().is_some_and(|outside| outside.purpose == Purpose::Consult && !outside.is_held);
        is_consulted && self.second_call.is_none()
    }

    /// Adds the outside leg and a phone's second call to a plan.
    pub(super) fn route_outside(&self, plan: &mut Plan) {
        if let Some(outside) = &self.outside {
            let (leg, is_live) = (outside.leg, self.audio.is_bridged && !self.audio.is_held);
            let has_audio = matches!(outside.connection.progress, Progress::EarlyMedia | Progress::Answered(_));
            let agents = || self.parties.iter().filter(|party| party.is_connected && party.agent.has_accepted);
            let (mut listeners, mut talkers) = (Vec::new(), Vec::new());
            match outside.purpose {
                _ if self.stage == Stage::Forwarded => (listeners, talkers) = (vec![CUSTOMER], vec![CUSTOMER]),
                Purpose::Forward if self.stage == Stage::Queue => {}
                Purpose::Forward => listeners.push(CUSTOMER),
                Purpose::Transfer | Purpose::Replace => listeners.extend(agents().map(|party| party.leg)),
                Purpose::Consult if self.is_talking_outside() => {
                    let heard = agents()
                        .filter(|party| !party.is_muted && !matches!(party.agent.role, Some(Role::Monitor | Role::Whisper)));
                    listeners.extend(agents().map(|party| party.leg).chain(is_live.then_some(CUSTOMER)));
                    talkers.extend(heard.map(|party| party.leg).chain(is_live.then_some(CUSTOMER)));
                    if !plan.recorded.is_empty() {
                        plan.recorded.push(leg);
                    }
                }
                Purpose::Consult => {}
            }
            for (_, hears, background) in plan.routes.iter_mut().filter(|(listener, ..)| listeners.contains(listener)) {
                hears.extend(has_audio.then_some(leg));
                *background = (!has_audio).then_some(Background::Ringing);
            }
            plan.routes.extend(has_audio.then_some((leg, talkers, outside.is_held.then_some(Background::Music))));
        }
        self.route_second_call(plan);
    }
}
