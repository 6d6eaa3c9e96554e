//! One agent's [`Phone`] on standby: a task that rings it, watches it, and hands its dialog and its audio to a call.

use crate::call::agents::{ACCEPT_KEY, accept_prompt, must_confirm};
use crate::call::connection::Connection;
use crate::dialler::Dialler;
use crate::exchange::Exchange;
use crate::line::Line;
use crate::sip;
use std::sync::Arc;
use std::time::Duration;
use tidegate_media::{Event, LegId, Link, Room};
use tidegate_model::{CallDirection, SeatId};
use tokio::sync::{Notify, mpsc, oneshot, watch};
use tokio::time::{Instant, interval, timeout};

/// A phone stays connected for this long between two attempts.
pub(super) const LINGER: Duration = Duration::from_secs(5);
/// The attempt's deadline leaves no more time for a phone to answer.
pub(super) const CONNECT_MAX: Duration = Duration::from_secs(15);
/// The usual time from one attempt's end to the next one's start.
const BETWEEN_ATTEMPTS: Duration = Duration::from_millis(500);
const LOOK_EVERY: Duration = Duration::from_millis(500);
const EVENTS_MAX: usize = 256;
const LEG: LegId = LegId(0);

/// Dropping it hangs up.
pub(super) struct Phone {
    state: watch::Receiver<State>,
    /// Its task holds the receiver for as long as it has the phone.
    handover: mpsc::Sender<Option<Handover>>,
    pub(super) needed_at: Instant,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    Connecting,
    Connected,
    /// The agent has hung up, or pressed Hold.
    Left,
    Unreachable,
}

/// Where a phone goes.
pub(super) struct Handover {
    pub(super) room: Room,
    pub(super) leg: LegId,
    pub(super) events: Box<dyn Fn(sip::Event) + Send + Sync>,
    pub(super) reply: oneshot::Sender<Connection>,
}

impl Phone {
    /// An agent who hangs up while no call is dialled for them is not paused later.
    pub(super) fn is_worth_keeping(&self) -> bool {
        let has_ended = matches!(self.state(), State::Left | State::Unreachable);
        self.needed_at.elapsed() < if has_ended { BETWEEN_ATTEMPTS } else { LINGER }
    }

    pub(super) fn state(&self) -> State {
        *self.state.borrow()
    }

    /// Resolves once the phone has gone to a call, or has been hung up on.
    pub(super) async fn release(self, to: Option<Handover>) {
        if self.handover.send(to).await.is_ok() {
            self.handover.closed().await;
        }
    }

    pub(super) fn call(exchange: &Arc<Exchange>, line: &Arc<Line>, seat: SeatId, wake: Arc<Notify>) -> Self {
        let (report, state) = watch::channel(State::Connecting);
        let (handover, mut handovers) = mpsc::channel(1);
        let dialler = Dialler::phone(exchange, line, seat, line.config.caller_id()).with_auto_answer(true);
        let dialler = dialler.with_display_name(line.account.name.clone());
        let mut leg = Leg::new(line, seat);
        tokio::spawn(async move {
            let ended = tokio::select! {
                state = leg.keep(dialler, &report, &wake) => Err(state),
                to = handovers.recv() => Ok(to.flatten()),
            };
            match ended {
                Ok(Some(to)) if *report.borrow() == State::Connected => {
                    drop((report, handovers));
                    leg.hand_over(to).await;
                }
                Ok(_) => drop(leg),
                Err(state) => {
                    drop(leg);
                    report.send_replace(state);
                    handovers.recv().await;
                }
            }
        });
        Self { state, handover, needed_at: Instant::now() }
    }
}

/// A phone's dialog and audio, with their events.
struct Leg {
    seat: SeatId,
    connection: Connection,
    room: Room,
    sip: mpsc::Receiver<sip::Event>,
    media: mpsc::Receiver<Event>,
}

impl Leg {
    fn new(line: &Arc<Line>, seat: SeatId) -> Self {
        let (sender, media) = mpsc::channel(EVENTS_MAX);
        let room = line.listener.engine.room(move |event| drop(sender.try_send(event)));
        let connection = Connection::new(line, CallDirection::Outbound, line.config.caller_id(), "");
        Self { seat, connection, room, sip: mpsc::channel(1).1, media }
    }

    /// Connects the phone, and resolves when it has gone.
    async fn keep(&mut self, dialler: Dialler, report: &watch::Sender<State>, wake: &Notify) -> State {
        let patience = Duration::from_secs(self.connection.line.config.settings.connect_s.into()).min(CONNECT_MAX);
        if timeout(patience, self.connect(dialler)).await != Ok(true) {
            return State::Unreachable;
        }
        report.send_replace(State::Connected);
        wake.notify_one();
        let mut looks = interval(LOOK_EVERY);
        loop {
            tokio::select! {
                _ = looks.tick() => if self.connection.has_vanished(&self.room, LEG).await {
                    return State::Unreachable;
                },
                Some(event) = self.sip.recv() => match event {
                    sip::Event::Media(agreement) if agreement.sends() && agreement.receives() => self.room.set_media(LEG, agreement).await,
                    sip::Event::Media(_) | sip::Event::Ended(sip::End::HungUp) => return State::Left,
                    sip::Event::Ended(_) => return State::Unreachable,
                    sip::Event::Refer(_) => {
                        if let Some(dialog) = &self.connection.dialog {
                            dialog.refer_progress(603).await;
                        }
                    }
                    _ => {}
                },
                event = self.media.recv() => if matches!(event, None | Some(Event::Lost(_))) {
                    return State::Unreachable;
                },
            }
        }
    }

    async fn connect(&mut self, dialler: Dialler) -> bool {
        let line = Arc::clone(&self.connection.line);
        let mut next = Some(dialler);
        loop {
            if let Some(mut dialler) = next.take() {
                let Some((route, port)) = dialler.next().await.and_then(|route| Some((route, line.port()?))) else { return false };
                let (sender, events) = mpsc::channel(EVENTS_MAX);
                self.sip = events;
                let host = self.connection.dial((dialler, route), &port, move |event| drop(sender.try_send(event)));
                self.room.remove(LEG).await;
                self.room.add(LEG, Link::Rtp(port, host)).await;
                self.connection.allow_trunk_hosts(&self.room, LEG).await;
            }
            let event = tokio::select! {
                event = self.sip.recv() => event.unwrap_or(sip::Event::Ended(sip::End::Failed)),
                Some(Event::Key(_, key)) = self.media.recv() => sip::Event::Key(key),
            };
            next = self.connection.follow(&event);
            match event {
                sip::Event::Media(agreement) => self.room.set_media(LEG, agreement).await,
                sip::Event::Answered => {
                    self.room.restart_media_timeout(LEG).await;
                    if !must_confirm(&line, self.seat) {
                        return true;
                    }
                    self.room.play(LEG, accept_prompt(&line)).await;
                }
                sip::Event::Key(ACCEPT_KEY) if self.connection.is_answered() => {
                    self.room.clear(LEG).await;
                    return true;
                }
                sip::Event::Ended(_) if next.is_none() => return false,
                _ => {}
            }
        }
    }

    /// The dialog's events go on arriving here, so they are passed on until it ends.
    async fn hand_over(self, to: Handover) {
        let Self { mut connection, room, mut sip, .. } = self;
        room.move_leg(LEG, &to.room, to.leg).await;
        drop((room, to.room));
        connection.unheard_since = Some(Instant::now());
        drop(to.reply.send(connection));
        while let Some(event) = sip.recv().await {
            (to.events)(event);
        }
    }
}
