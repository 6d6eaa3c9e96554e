//! A call's SIP legs: dials each over one route after another, passes their events on, and follows the customer's dialog.

use super::agents::Kind;
use super::caller::{Dialling, Phase, Stage};
use super::connection::{Connection, Failure};
use super::{CUSTOMER, Call, Cause, Msg, PhoneCall, Step};
use crate::dialler::{Dialler, Route};
use crate::sip;
use std::time::Duration;
use tidegate_media::{LegId, Link, Port};
use tidegate_model::call::CallEvent;
use tidegate_model::campaign::AttemptAct;
use tidegate_model::{CallDirection, SeatId};
use tokio::time::Instant;

/// How long a customer's phone rings.
const RINGING_MAX: Duration = Duration::from_secs(45);

impl Call {
    pub(super) fn connection(&mut self, leg: LegId) -> Option<&mut Connection> {
        if leg == CUSTOMER {
            self.customer.as_mut()
        } else if let Some(outside) = self.outside.as_mut().filter(|outside| outside.leg == leg) {
            Some(&mut outside.connection)
        } else if let Some(second) = self.second_call.as_mut().filter(|second| second.leg == leg) {
            Some(&mut second.connection)
        } else if let Kind::Phone { connection } = &mut self.parties.iter_mut().find(|party| party.leg == leg)?.kind {
            connection.as_deref_mut()
        } else {
            None
        }
    }

    /// Finding a route may take seconds, so it comes back as a message.
    pub(super) fn find_route(&self, leg: LegId, mut dialler: Dialler) {
        let me = self.me.clone();
        tokio::spawn(async move {
            let route = dialler.next().await;
            let _ended = me.cast(Msg::Routed(leg, Box::new((dialler, route))));
        });
    }

    pub(super) async fn on_routed(&mut self, leg: LegId, (dialler, route): (Dialler, Option<Route>)) -> Step {
        let Some(last) = self.connection(leg).map(|connection| connection.last_attempt.status) else { return Ok(()) };
        let Some(route) = route else {
            return self.on_sip(leg, sip::Event::Ended(last.map_or(sip::End::Unreachable, sip::End::Refused))).await;
        };
        let Some(port) = self.line.port() else { return self.on_sip(leg, sip::Event::Ended(sip::End::Failed)).await };
        let events = self.sip_events(leg);
        if let Some(host) = self.connection(leg).map(|connection| connection.dial((dialler, route), &port, events)) {
            self.add_rtp(leg, port, host).await;
        }
        Ok(())
    }

    pub(super) async fn add_rtp(&mut self, leg: LegId, port: Port, host: std::net::IpAddr) {
        self.room.add(leg, Link::Rtp(port, host)).await;
        let room = self.room.clone();
        if let Some(connection) = self.connection(leg) {
            connection.allow_trunk_hosts(&room, leg).await;
        }
    }

    /// Takes a call from an agent's phone, and leaves it unanswered.
    pub(super) async fn take_phone_call(&mut self, call: PhoneCall) -> (LegId, Connection) {
        let (leg, mut connection) = (self.next_leg(), Connection::new(&self.line, CallDirection::Inbound, "", &call.number));
        self.add_rtp(leg, call.port, call.incoming.host()).await;
        connection.dialog = Some(call.incoming.pinned().start(self.line.peers(), self.sip_events(leg)));
        (leg, connection)
    }

    pub(super) async fn on_sip(&mut self, leg: LegId, event: sip::Event) -> Step {
        let Some(connection) = self.connection(leg) else { return Ok(()) };
        if let Some(dialler) = connection.follow(&event) {
            self.room.remove(leg).await;
            self.find_route(leg, dialler);
            return Ok(());
        }
        match event {
            sip::Event::Media(agreement) => self.room.set_media(leg, agreement).await,
            sip::Event::Answered => self.room.restart_media_timeout(leg).await,
            sip::Event::Key(key) => self.room.signalled_key(leg, key).await,
            sip::Event::Refer(refer) => return self.on_refer(leg, refer).await,
            _ => {}
        }
        if leg == CUSTOMER {
            self.on_customer(event).await
        } else if self.is_outside(leg) {
            self.on_outside(event).await
        } else if self.is_second_call(leg) {
            self.on_second_call_event(event).await
        } else {
            self.on_phone(leg, event).await
        }
    }

    pub(super) fn dial(&mut self) {
        let ring = self.campaign.as_ref().map_or(RINGING_MAX, |campaign| campaign.script.attempt.ring);
        (self.stage, self.due) = (Stage::Dialling(Dialling::Ringing), Some(Instant::now() + ring));
        self.customer = Some(Connection::new(&self.line, CallDirection::Outbound, self.line.config.caller_id(), &self.number));
        let dialler = Dialler::number(&self.slot.exchange, &self.line, &self.number);
        self.find_route(CUSTOMER, if self.campaign.is_some() { dialler.at_most_once() } else { dialler });
    }

    /// Whether the customer was called for an agent, and has not asked for one.
    pub(super) fn is_agents_call(&self) -> bool {
        self.customer.as_ref().is_some_and(|customer| customer.direction == CallDirection::Outbound)
            && self.campaign.as_ref().is_none_or(|campaign| !campaign.script.mode.is_agentless())
    }

    /// Whether the customer has yet to answer our call.
    pub(super) const fn is_dialling(&self) -> bool {
        matches!(self.stage, Stage::Dialling(_) | Stage::Campaign(Phase::Ringing))
    }

    async fn on_customer(&mut self, event: sip::Event) -> Step {
        let is_dialling = self.is_dialling();
        if is_dialling && matches!(event, sip::Event::Media(_) | sip::Event::Ringing) {
            self.start_ring_time();
        }
        match event {
            sip::Event::Media(_) | sip::Event::Ringing if self.stage == Stage::Campaign(Phase::Ringing) => {}
            sip::Event::Answered if self.stage == Stage::Campaign(Phase::Ringing) => self.on_picked_up().await?,
            sip::Event::Media(_) if is_dialling => self.stage = Stage::Dialling(Dialling::EarlyMedia),
            sip::Event::Ringing if is_dialling => self.stage = Stage::Dialling(Dialling::Ringing),
            sip::Event::Answered if is_dialling => {
                (self.stage, self.owns_contact) = (Stage::Queue, true);
                self.introduce("").await;
                self.say("").await;
                for leg in self.parties.iter().filter(|party| party.is_connected).map(|party| party.leg).collect::<Vec<_>>() {
                    if let Some(phone) = self.connection(leg) {
                        phone.answer().await;
                    }
                    self.share_intro(leg).await;
                }
                self.route().await?;
                self.log.event(CallEvent::Answered, SeatId::NONE, "").await?;
                if self.campaign.is_some() {
                    self.await_previewing_agent();
                    self.log.attempt(AttemptAct::Answered).await?;
                }
            }
            sip::Event::Referred(status) => self.on_referred(status).await?,
            sip::Event::Ended(end) if is_dialling => {
                let failure = Failure::of(end);
                let cause = match (failure, end) {
                    (Failure::Busy, _) | (_, sip::End::Refused(603)) => Cause::Busy,
                    (Failure::NoAnswer, _) => Cause::NoAnswer,
                    _ => Cause::Refused,
                };
                if let (Cause::Refused, sip::End::Refused(status)) = (cause, end) {
                    let trunk = self.customer.as_ref().and_then(Connection::trunk).map_or("", |trunk| &trunk.name);
                    self.line.health.note(format!(
                        "trunk {trunk} refused an outgoing call with status {status}; its call record has the number"
                    ));
                }
                self.end_with(cause, failure).await?;
            }
            sip::Event::Ended(sip::End::HungUp) => self.on_customer_hung_up().await?,
            sip::Event::Ended(_) => self.end(Cause::Silence).await?,
            _ => {}
        }
        Ok(())
    }
}
