//! The agents' side: one party for each agent whom the log gives the contact, by browser, SIP phone, speech or outside bot.

use super::caller::{Dialling, INTRO, Stage};
use super::connection::Connection;
use super::outside::Purpose;
use super::talk::Speaker;
use super::{CUSTOMER, Call, Cause, Msg, Step};
use crate::config::is_number;
use crate::dialler::Dialler;
use crate::line::Line;
use crate::log::number;
use crate::{bot, recording, registrar, sip};
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;
use tidegate_media::{LegId, Link, Play};
use tidegate_model::call::{CallAgent, CallEvent};
use tidegate_model::input::SeatAct;
use tidegate_model::output::{HandOver, Item, Role};
use tidegate_model::{CallDirection, ClassName, QueueName, ReasonName, SeatId};
use tokio::sync::mpsc;
use tokio::time::Instant;

/// The mark after a bot's last audio.
const BOT_DONE: &str = "done";
/// The mark after a voicemail that an agent listens to.
const PLAYED: &str = "played";
pub(super) const ACCEPT_KEY: char = '1';
const ACCEPT_PROMPTS: usize = 4;
/// Longer than the time between the RTCP reports of a muted phone.
const CUT_OFF_SILENCE: Duration = Duration::from_secs(8);
/// Shorter than the router's pause after a second decline.
const REFUSAL_STANDS: Duration = Duration::from_secs(4);

pub enum Kind {
    Browser,
    /// Without a connection once it has hung up on a transfer that still rings.
    Phone {
        connection: Option<Box<Connection>>,
    },
    Assistant(Speaker),
    /// With what it asked for when its stream ended.
    Bot(mpsc::Sender<bot::Outgoing>, Option<bot::Event>),
}

pub struct Party {
    pub agent: CallAgent,
    pub leg: LegId,
    pub kind: Kind,
    pub is_connected: bool,
    pub is_muted: bool,
    /// When to give up on its audio.
    pub deadline: Option<Instant>,
}

/// Whether a mailbox might answer in the agent's place.
pub(super) fn must_confirm(line: &Line, seat: SeatId) -> bool {
    line.config.phone(seat).is_some_and(|phone| phone.confirm.unwrap_or_else(|| phone.has_public_number()))
}

pub(super) fn accept_prompt(line: &Line) -> Vec<Play> {
    line.config.prompts.play(line.config.settings.language, &". accept . . ".repeat(ACCEPT_PROMPTS))
}

impl Call {
    pub(super) fn party(&mut self, leg: LegId) -> Option<&mut Party> {
        self.parties.iter_mut().find(|party| party.leg == leg)
    }

    /// Whether a human agent has taken the call.
    pub(super) fn has_person(&self) -> bool {
        self.parties.iter().any(|party| self.faces_customer(party) && !party.agent.is_ai)
    }

    pub(super) const fn next_leg(&mut self) -> LegId {
        self.legs += 1;
        LegId(self.legs)
    }

    /// An agent in a chat must notice the call and answer it first.
    pub(super) fn connect_by(&self) -> Instant {
        let times = if self.is_web && !self.owns_contact { 2 } else { 1 };
        Instant::now() + Duration::from_secs(u64::from(self.line.config.settings.connect_s) * times)
    }

    fn wanted(&self) -> Vec<CallAgent> {
        if matches!(self.stage, Stage::Queue | Stage::Dialling(_)) && !self.is_over { self.view.agents.clone() } else { Vec::new() }
    }

    /// Makes the parties those of the contact.
    pub(super) async fn follow_agents(&mut self) -> Step {
        let (wanted, mut gone) = (self.wanted(), Vec::new());
        self.parties.retain_mut(|party| {
            // A colleague stays connected while a transfer gives them a new claim.
            // A phone accepts by picking up, so it must ring again when its agent's own transfer comes back.
            let must_ring =
                |agent: &CallAgent| matches!(party.kind, Kind::Phone { .. }) && party.agent.role.is_none() && !agent.has_accepted;
            let stays = |agent: &&CallAgent| agent.offer == party.agent.offer || (party.is_connected && !must_ring(agent));
            let same = wanted.iter().filter(|agent| agent.seat == party.agent.seat).find(stays);
            let is_speaking = matches!(&party.kind, Kind::Assistant(speaker) if speaker.is_speaking());
            match same {
                Some(agent) => party.agent = *agent,
                None if is_speaking => party.agent.has_accepted = false,
                None => gone.push(party.leg),
            }
            same.is_some() || is_speaking
        });
        for leg in gone {
            self.room.remove(leg).await;
        }
        let has_phone = matches!(self.stage, Stage::Dialling(_))
            && !matches!(self.line.first_with_phone(&self.log.host, &self.view.agents).await, Ok(None));
        let is_needed = match self.stage {
            Stage::Dialling(Dialling::Playback) => has_phone,
            Stage::Dialling(Dialling::AwaitsAgent) => self.view.owner().is_some() || has_phone,
            Stage::Dialling(_) => self.view.owner().is_some(),
            _ => true,
        };
        if !is_needed {
            return self.end(Cause::Agent).await;
        }
        self.add_agents().await?;
        self.reset_controls().await
    }

    pub(super) async fn add_agents(&mut self) -> Step {
        let (line, deadline) = (self.newest_line(), self.connect_by());
        for agent in self.wanted() {
            if let Some(party) = self.parties.iter_mut().find(|party| party.agent.seat == agent.seat) {
                party.deadline = party.deadline.or((agent.has_accepted && !party.is_connected).then_some(deadline));
                continue;
            }
            // After a first decline, the router may offer the same agent the contact again at once. A second one makes it pause.
            self.passed_over.take_if(|(seat, until)| *seat != agent.seat || agent.has_accepted || *until <= Instant::now());
            if self.passed_over.is_some() {
                self.log.command(agent.seat, SeatAct::Decline { offer: agent.offer, reason: ReasonName::of("technical") }).await?;
                self.ticks = 0;
                continue;
            }
            // The next look tries again.
            let Ok(has_phone) = line.has_phone(&self.log.host, agent.seat).await else { continue };
            let (leg, settings) = (self.next_leg(), &line.config.settings);
            let kind = if let Some(bot) = settings.bot.iter().find(|bot| bot.seat == agent.seat.0) {
                self.room.add(leg, Link::Virtual { listens: true }).await;
                Kind::Bot(self.open_bot(&line, leg, agent.seat, &bot.url), None)
            } else if has_phone {
                Kind::Phone { connection: Some(Box::new(self.connect_phone(&line, agent.seat, leg).await)) }
            } else if !agent.has_accepted || self.stage == Stage::Dialling(Dialling::Playback) {
                continue;
            } else if !agent.is_ai {
                Kind::Browser
            } else if self.line.speech.is_some() {
                self.room.add(leg, Link::Virtual { listens: false }).await;
                Kind::Assistant(Speaker::default())
            } else {
                line.health.note("an AI agent was given a call, but the line has no speech service");
                self.hand_over(agent, None, HandOver::Failure).await?;
                continue;
            };
            let is_connected = match &kind {
                Kind::Phone { connection } => connection.as_ref().is_some_and(|phone| phone.is_answered()),
                kind => matches!(kind, Kind::Assistant(_)),
            };
            let deadline = (agent.has_accepted && !is_connected).then_some(deadline);
            self.parties.push(Party { agent, leg, kind, is_connected, is_muted: false, deadline });
        }
        Ok(())
    }

    /// Takes over a phone that stands by for a campaign's call, or else rings it.
    async fn connect_phone(&mut self, line: &Arc<Line>, seat: SeatId, leg: LegId) -> Connection {
        let exchange = Arc::clone(&self.slot.exchange);
        let key = (self.log.tenant, seat);
        if !self.awaits_first_agent() {
            exchange.standby.hang_up(key).await;
        } else if let Some(connection) = exchange.standby.take(key, self.room.clone(), leg, self.sip_events(leg)).await {
            return connection;
        }
        let queue = exchange.node.queue_name(self.log.tenant, self.log.conversation).await;
        let caller = if self.name.is_empty() { &self.number } else { &self.name };
        let shown = queue.map_or_else(|| self.name.clone(), |queue| format!("{caller} ({queue})").trim_start().to_owned());
        let from = if is_number(&self.number) { &self.number } else { line.config.caller_id() };
        let dialler = Dialler::phone(&exchange, line, seat, from).with_auto_answer(self.wants_auto_answer());
        self.find_route(leg, dialler.with_display_name(shown));
        Connection::new(line, CallDirection::Outbound, from, "")
    }

    /// The phone on which the agent has dialled. It hears the ringing as early media, and is answered when the customer answers.
    pub(super) async fn add_dialling_phone(&mut self, leg: LegId, connection: Connection) -> Step {
        let Some(agent) = self.view.owner().copied() else { return self.end(Cause::Failed).await };
        if let Some(dialog) = &connection.dialog {
            dialog.early_media().await;
        }
        let kind = Kind::Phone { connection: Some(Box::new(connection)) };
        self.parties.push(Party { agent, leg, kind, is_connected: false, is_muted: false, deadline: None });
        self.on_connected(leg).await
    }

    async fn ask_to_accept(&mut self, leg: LegId) {
        let deadline = self.connect_by();
        self.room.play(leg, accept_prompt(&self.line)).await;
        self.party(leg).into_iter().for_each(|party| party.deadline = Some(deadline));
    }

    /// An agent who is there before the greeting has ended hears the rest of it, and so knows when to speak.
    pub(super) async fn share_intro(&mut self, leg: LegId) {
        if self.audio.is_in_intro && self.party(leg).is_some_and(|party| matches!(party.kind, Kind::Browser | Kind::Phone { .. })) {
            self.room.play_along(leg, CUSTOMER, INTRO).await;
        }
    }

    pub(super) async fn on_phone(&mut self, leg: LegId, event: sip::Event) -> Step {
        let Some((agent, is_connected)) = self.party(leg).map(|party| (party.agent, party.is_connected)) else { return Ok(()) };
        match event {
            // The phone's own hold key.
            sip::Event::Media(agreement) if is_connected && agent.role.is_none() => {
                let is_held = !agreement.receives();
                if std::mem::replace(&mut self.audio.is_held_by_phone, is_held) != is_held {
                    self.set_hold(agent.seat, is_held).await?;
                }
            }
            sip::Event::Answered if is_connected => {}
            sip::Event::Answered if must_confirm(&self.newest_line(), agent.seat) => self.ask_to_accept(leg).await,
            sip::Event::Answered => self.on_connected(leg).await?,
            // A caller who asked for an agent and has not heard one yet is owed another.
            sip::Event::Ended(sip::End::HungUp)
                if is_connected
                    && (self.audio.is_bridged || self.audio.is_held || self.stage != Stage::Queue || self.is_agents_call()) =>
            {
                self.hang_up(agent, leg).await?;
            }
            sip::Event::Ended(_) => self.give_up_on(leg).await?,
            _ => {}
        }
        Ok(())
    }

    /// A guest leaves. The agent who has the contact ends the call, or leaves the customer to a colleague or the outside number.
    pub(super) async fn hang_up(&mut self, agent: CallAgent, leg: LegId) -> Step {
        if agent.role.is_none() {
            let is_transfer = match self.outside_purpose() {
                // A phone with two calls has a transfer key.
                Some(Purpose::Consult) => !self.is_web && self.second_call.is_none(),
                purpose => purpose == Some(Purpose::Transfer),
            };
            if !is_transfer {
                let Some(colleague) = self.successor() else {
                    // A caller who has heard no agent yet is owed another.
                    let is_phone = self.connection(leg).is_some_and(|phone| phone.is_answered());
                    let is_owed = is_phone && self.stage == Stage::Queue && !self.was_live() && !self.is_agents_call();
                    return if is_owed { self.give_up_on(leg).await } else { self.end(Cause::Agent).await };
                };
                return if self.leave_to(agent, colleague).await? { Ok(()) } else { self.give_up_on(leg).await };
            }
            if let Some(Party { kind: Kind::Phone { connection }, is_connected, .. }) = self.party(leg) {
                (*connection, *is_connected) = (None, false);
                self.audio.is_held_by_phone = false;
                self.room.remove(leg).await;
            }
            return self.complete_outside().await;
        }
        self.dismiss(agent).await?;
        self.look(0).await
    }

    /// Audio flows. For a phone or a bot, that accepts the offer.
    pub(super) async fn on_connected(&mut self, leg: LegId) -> Step {
        let Some(party) = self.party(leg) else { return Ok(()) };
        (party.is_connected, party.deadline) = (true, None);
        let agent = party.agent;
        self.share_intro(leg).await;
        if !agent.has_accepted {
            self.log.command(agent.seat, SeatAct::Accept { offer: agent.offer }).await?;
            self.look(0).await?;
        }
        // The offer may have ended as they picked up.
        let has_contact =
            !self.is_over && self.party(leg).is_some_and(|party| party.agent.has_accepted && party.agent.role.is_none());
        if has_contact && self.stage == Stage::Dialling(Dialling::AwaitsAgent) {
            self.dial();
        } else if has_contact && self.stage == Stage::Dialling(Dialling::Playback) {
            let message = recording::last_voicemail(&self.log).await.map(Play::Clip);
            let pause = self.line.config.prompts.play(self.language, ". beep .");
            self.room.play(leg, pause.into_iter().chain(message).chain([Play::Mark(PLAYED.to_owned())]).collect()).await;
        } else if agent.role == Some(Role::Consult)
            && self.party(leg).is_some()
            && !self.audio.is_merged
            && self.second_call.is_none()
        {
            self.hold(SeatId::NONE, true).await?;
        }
        Ok(())
    }

    /// A browser may come back, after a reload or on another network.
    pub(super) async fn on_lost(&mut self, leg: LegId) -> Step {
        let deadline = self.connect_by();
        match self.party(leg) {
            Some(party @ Party { kind: Kind::Browser, .. }) => {
                (party.is_connected, party.deadline) = (false, party.deadline.or(Some(deadline)));
                self.room.remove(leg).await;
                Ok(())
            }
            Some(Party { is_connected: true, .. }) => self.give_up_on(leg).await,
            _ => Ok(()),
        }
    }

    /// A phone whose node has died cannot send its BYE, so the end of its audio stands for it. Nor can it end its hold.
    pub(super) async fn follow_cut_off_phones(&mut self) -> Step {
        let mut legs = Vec::new();
        for party in &mut self.parties {
            let Kind::Phone { connection: Some(phone) } = &mut party.kind else { continue };
            let is_cut_off = registrar::is_cut_off(&self.slot.exchange, &phone.summary().call_id);
            phone.cut_off = is_cut_off.then(|| phone.cut_off.unwrap_or_else(Instant::now));
            legs.extend(phone.cut_off.filter(|since| since.elapsed() > CUT_OFF_SILENCE).map(|_| party.leg));
        }
        for leg in legs {
            if !self.is_over && self.room.silent_for(leg).await > Some(CUT_OFF_SILENCE) {
                let end = if self.audio.is_held_by_phone { sip::End::Failed } else { sip::End::HungUp };
                self.on_phone(leg, sip::Event::Ended(end)).await?;
            }
        }
        Ok(())
    }

    pub(super) async fn give_up_on_agents(&mut self) -> Step {
        // The agent need not stay on the line for their transfer.
        if self.outside_purpose() == Some(Purpose::Transfer) {
            return Ok(());
        }
        let is_late = |party: &&Party| party.deadline.is_some_and(|deadline| deadline <= Instant::now());
        for leg in self.parties.iter().filter(is_late).map(|party| party.leg).collect::<Vec<_>>() {
            self.give_up_on(leg).await?;
        }
        Ok(())
    }

    /// The caller stays with a colleague in the call or goes back to their place, and no claim stays behind.
    pub(super) async fn give_up_on(&mut self, leg: LegId) -> Step {
        let Some(agent) = self.party(leg).map(|party| party.agent) else { return Ok(()) };
        let has_contact = agent.has_accepted && agent.role.is_none() && !agent.is_ai;
        if let Some(colleague) = self.connected_colleague().filter(|_| has_contact && self.owns_contact)
            && self.leave_to(agent, colleague).await?
        {
            return Ok(());
        }
        if has_contact && !self.owns_contact && !self.view.is_callback {
            // It is a chat, or the agent's own call: the agent keeps the contact.
            return self.end(Cause::NoAnswer).await;
        }
        // A phone that is off or set not to ring would be offered the same caller again at once.
        let is_unreachable = agent.role.is_none() && !agent.is_ai && self.connection(leg).is_some();
        self.parties.retain(|party| party.leg != leg);
        self.room.remove(leg).await;
        // A transfer stays reserved for a colleague who is unreachable, but not for one who declines.
        let is_transfer = agent.role.is_none() && std::mem::take(&mut self.is_new_transfer);
        if !agent.has_accepted && (is_transfer || !is_unreachable) {
            self.passed_over = is_unreachable.then(|| (agent.seat, Instant::now() + REFUSAL_STANDS));
            self.log.command(agent.seat, SeatAct::Decline { offer: agent.offer, reason: ReasonName::of("technical") }).await?;
        } else if agent.is_ai && agent.role.is_none() {
            self.hand_over(agent, None, HandOver::Failure).await?;
        } else {
            self.log.event(CallEvent::Unreachable, agent.seat, "").await?;
        }
        self.look(0).await
    }

    pub(super) async fn hand_over(&self, agent: CallAgent, queue: Option<&str>, why: HandOver) -> Step {
        let usual = self.line.config.settings.people_queue.as_deref();
        let own = self.log.host.transcript(self.log.tenant, self.log.conversation, 0).await?;
        let own = own.iter().rev().find_map(|item| if let Item::Queued { queue } = item.item { Some(queue) } else { None });
        let [form_queue, class] = self.leave_form(why).await;
        let (claim, class) = (agent.offer.claim(), class.as_deref().map(ClassName::of));
        for queue in queue.or(form_queue.as_deref()).into_iter().chain(usual).map(QueueName::of).chain(own) {
            let act = match class {
                Some(class) => SeatAct::HandOverAs { claim, queue, class, why: why.into() },
                None => SeatAct::HandOver { claim, queue, why },
            };
            if number(self.log.command(agent.seat, act).await?).is_some() {
                break;
            }
        }
        Ok(())
    }

    /// An agent's key accepts a call, or goes to whoever they talk to, who may have a menu.
    pub(super) async fn on_agent_key(&mut self, leg: LegId, key: char) -> Step {
        let has_picked_up = self.connection(leg).is_some_and(|connection| connection.is_answered());
        let to = match self.party(leg).map(|party| (party.is_connected, party.agent.role)) {
            Some((false, _)) if has_picked_up && key == ACCEPT_KEY => {
                self.room.clear(leg).await;
                return self.on_connected(leg).await;
            }
            Some((true, role)) if role.is_none_or(Role::is_open) => {
                Some(self.outside.as_ref().filter(|_| self.is_talking_outside()).map_or(CUSTOMER, |outside| outside.leg))
            }
            _ => self.consulted_leg().filter(|_| self.is_second_call(leg)),
        };
        if let Some(to) = to {
            self.room.press(to, key).await;
        }
        Ok(())
    }

    /// A bot gets every key. With our own AI agent, keys enter a number, pick a choice or ask for a person.
    pub(super) async fn key_for_agents(&mut self, key: char) -> Step {
        let Some(party) = self.parties.iter().find(|party| party.agent.has_accepted && party.agent.is_ai) else { return Ok(()) };
        self.tell_bot(party.leg, bot::Outgoing::Key(key));
        if matches!(party.kind, Kind::Assistant(_)) {
            let keyed = self.form.press(key, Instant::now());
            self.on_keyed(keyed).await?;
        }
        Ok(())
    }

    fn open_bot(&self, line: &Line, leg: LegId, seat: SeatId, url: &str) -> mpsc::Sender<bot::Outgoing> {
        let (me, call) = (self.me.clone(), format!("{:032x}", self.log.conversation.0));
        let parameters = json!({ "conversation": call, "from": self.number, "language": self.language });
        let (token, egress) = (line.config.bot_tokens.get(&seat).cloned(), line.config.egress.clone());
        let line = line.account.name.clone();
        let stream = bot::Stream { url: url.to_owned(), token, egress, call, line, parameters, room: self.room.clone(), leg };
        stream.start(move |event| drop(me.cast(Msg::Bot(leg, event))))
    }

    pub(super) fn tell_bot(&self, leg: LegId, message: bot::Outgoing) {
        if let Some(Party { kind: Kind::Bot(sender, _), .. }) =
            self.parties.iter().find(|party| party.leg == leg && party.is_connected)
        {
            let _dropped_when_the_bot_is_behind = sender.try_send(message);
        }
    }

    pub(super) async fn on_bot(&mut self, leg: LegId, event: bot::Event) -> Step {
        match (event, self.party(leg)) {
            (bot::Event::Connected, _) => self.on_connected(leg).await?,
            (bot::Event::Failed(error), Some(_)) => {
                self.line.health.note(error);
                self.give_up_on(leg).await?;
            }
            (last, Some(Party { kind: Kind::Bot(_, wish), .. })) => {
                *wish = Some(last);
                self.room.play(leg, vec![Play::Mark(BOT_DONE.to_owned())]).await;
            }
            _ => {}
        }
        Ok(())
    }

    /// A virtual party's audio has reached a mark.
    pub(super) async fn on_said(&mut self, leg: LegId, mark: &str) -> Step {
        match (self.party(leg), mark.strip_prefix(bot::MARK)) {
            (Some(Party { kind: Kind::Phone { .. }, .. }), None) if mark == PLAYED => self.end(Cause::Agent).await?,
            (_, Some(name)) => self.tell_bot(leg, bot::Outgoing::Mark(name.to_owned())),
            (Some(Party { kind: Kind::Bot(_, wish), agent, .. }), None) => match (wish.take(), *agent) {
                (Some(bot::Event::HandOver(queue)), agent) => self.hand_over(agent, queue.as_deref(), HandOver::Asked).await?,
                (_, agent) => drop(self.log.command(agent.seat, SeatAct::End { claim: agent.offer.claim() }).await?),
            },
            (Some(Party { kind: Kind::Assistant(speaker), .. }), None) => {
                speaker.has_said(mark);
                match self.stage {
                    Stage::Leaving(cause @ Cause::Agent) if !self.is_assistant_speaking() => self.end(cause).await?,
                    _ => self.follow_agents().await?,
                }
            }
            _ => {}
        }
        Ok(())
    }
}
