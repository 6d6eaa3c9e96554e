//! A [`Connection`]: one party's SIP dialog, the routes that are left to try for it, and what its call record needs.

use super::Cause;
use crate::config::Trunk;
use crate::dialler::{Dialler, Route};
use crate::line::Line;
use crate::sip;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_media::{LegId, Port, Room};
use tidegate_model::CallDirection;
use tokio::time::Instant;

/// A phone whose audio has stopped for this long is probed, and has twice as long to respond.
const SILENCE_MAX: Duration = Duration::from_secs(1);
/// Between two probes of a phone that is only muted.
const PROBE_EVERY: Duration = Duration::from_secs(5);

/// Dropping it hangs up.
pub(crate) struct Connection {
    /// The version of the line that `trunk` refers to.
    pub line: Arc<Line>,
    pub trunk: Option<usize>,
    /// None for a browser, and while a route is being found.
    pub dialog: Option<sip::Leg>,
    pub dialler: Option<Dialler>,
    /// Of the last route that failed, or of the call that a trunk made for a REFER.
    pub last_attempt: sip::Summary,
    pub direction: CallDirection,
    pub from: String,
    pub to: String,
    pub progress: Progress,
    pub began: Instant,
    /// Since when the node that relays its SIP messages has been silent.
    pub cut_off: Option<Instant>,
    /// While the peer has the call on hold: when it said so, or was last probed.
    pub held_unprobed_since: Option<Instant>,
    /// For a phone that stood by: when it joined the call, until its audio has come.
    pub unheard_since: Option<Instant>,
    /// When its silence was probed last, and its responses until then.
    probe: Option<(Instant, u32)>,
    pub talk: Stopwatch,
    pub hold: Stopwatch,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    Trying,
    Ringing,
    /// The network sends its own tones or announcements.
    EarlyMedia,
    Answered(Instant),
}

#[derive(Default)]
pub(crate) struct Stopwatch {
    total: Duration,
    since: Option<Instant>,
}

impl Connection {
    pub(crate) fn new(line: &Arc<Line>, direction: CallDirection, from: &str, to: &str) -> Self {
        Self {
            line: Arc::clone(line),
            trunk: None,
            dialog: None,
            dialler: None,
            last_attempt: sip::Summary::default(),
            direction,
            from: from.to_owned(),
            to: to.to_owned(),
            progress: Progress::Trying,
            began: Instant::now(),
            cut_off: None,
            held_unprobed_since: None,
            unheard_since: None,
            probe: None,
            talk: Stopwatch::default(),
            hold: Stopwatch::default(),
        }
    }

    pub(crate) const fn is_answered(&self) -> bool {
        matches!(self.progress, Progress::Answered(_))
    }

    pub(crate) fn trunk(&self) -> Option<&Trunk> {
        self.line.config.trunks.get(self.trunk?)
    }

    pub(crate) fn summary(&self) -> sip::Summary {
        self.dialog.as_ref().map_or_else(|| self.last_attempt.clone(), sip::Leg::summary)
    }

    /// Whether its audio has stopped and it does not respond. Ask about once a second.
    pub(super) async fn has_vanished(&mut self, room: &Room, leg: LegId) -> bool {
        let has_spoken = room.statistics(leg).await.is_some_and(|audio| audio.packets_received() > 0);
        if !has_spoken || room.silent_for(leg).await < Some(SILENCE_MAX) {
            return false;
        }
        let responses = self.summary().refreshes;
        match (self.probe, &self.dialog) {
            (Some((at, before)), _) if responses == before => return at.elapsed() >= SILENCE_MAX * 2,
            (last, Some(dialog)) if last.is_none_or(|(at, _)| at.elapsed() > PROBE_EVERY) => {
                dialog.probe().await;
                self.probe = Some((Instant::now(), responses));
            }
            _ => {}
        }
        false
    }

    /// Whether the carrier gave up on it without ringing. The customer's phone may be off or busy, or the trunk may be full.
    pub(super) fn is_unrung(&self) -> bool {
        let sip = self.summary();
        matches!(sip.status, Some(408 | 480 | 486 | 487 | 600)) && sip.provisional <= Some(100)
    }

    /// Whether the carrier was silent, or refused the call for a reason of its own. It may play an announcement first.
    pub(super) fn was_not_placed(&self, cause: Cause) -> bool {
        let sip = self.summary();
        let is_silent = sip.status.map_or(cause != Cause::Agent, |status| status == 408) && sip.provisional <= Some(100);
        is_silent || matches!(sip.status, Some(401..=403 | 407 | 500..600))
    }

    /// Makes the call over a route. Its audio comes from the host that is returned.
    pub(crate) fn dial(
        &mut self,
        (dialler, route): (Dialler, Route),
        port: &Port,
        events: impl Fn(sip::Event) + Send + Sync + 'static,
    ) -> IpAddr {
        let host = route.outgoing.flow.host();
        let stack = &self.line.listener.stack;
        let session = stack.session(host, port.address().port(), route.outgoing.media.clone());
        self.dialog = Some(stack.dial(route.outgoing, session, events));
        self.trunk = route.trunk;
        self.dialler = Some(dialler);
        host
    }

    /// Notes an event of its dialog. After a failure for which another route is worth trying, it gives its dialler back.
    pub(crate) fn follow(&mut self, event: &sip::Event) -> Option<Dialler> {
        if let sip::Event::Media(agreement) = event {
            self.held_unprobed_since = (!agreement.sends() || !agreement.receives()).then(Instant::now);
        }
        match event {
            _ if self.is_answered() || self.direction == CallDirection::Inbound => {}
            sip::Event::Ringing => self.progress = Progress::Ringing,
            sip::Event::Media(_) => self.progress = Progress::EarlyMedia,
            sip::Event::Answered => self.progress = Progress::Answered(Instant::now()),
            sip::Event::Ended(end) => {
                let has_rung = self.progress != Progress::Trying;
                let summary = self.summary();
                let dialler = self.dialler.take_if(|dialler| dialler.failed(*end, has_rung, summary.provisional))?;
                self.last_attempt = summary;
                self.dialog = None;
                self.progress = Progress::Trying;
                return Some(dialler);
            }
            _ => {}
        }
        None
    }

    /// Lets its leg of a room take audio from any of its trunk's hosts.
    pub(crate) async fn allow_trunk_hosts(&self, room: &Room, leg: LegId) {
        let Some(networks) = self.trunk().map(|trunk| trunk.networks.clone()) else { return };
        let egress = self.line.config.egress.clone();
        room.allow_hosts(leg, move |host| egress.allows(host) && networks.iter().any(|own| own.contains(&host))).await;
    }

    /// Answers an incoming call, unless it is answered.
    pub(crate) async fn answer(&mut self) {
        if !self.is_answered() {
            self.progress = Progress::Answered(Instant::now());
            if let Some(dialog) = &self.dialog {
                dialog.answer().await;
            }
        }
    }

    /// Refuses an incoming call, unless it is answered.
    pub(crate) async fn refuse(&mut self, status: u16) {
        if let (Some(dialog), CallDirection::Inbound, false) = (&self.dialog, self.direction, self.is_answered()) {
            dialog.refuse(status).await;
        }
    }
}

impl Stopwatch {
    pub(crate) fn set_running(&mut self, is_running: bool) {
        if is_running != self.since.is_some() {
            (self.total, self.since) = (self.elapsed(), is_running.then(Instant::now));
        }
    }

    pub(crate) const fn is_running(&self) -> bool {
        self.since.is_some()
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.total + self.since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}

/// Why a dialled party was not reached.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Failure {
    Busy,
    NoAnswer,
    Rejected,
    Invalid,
    Failed,
}

impl Failure {
    pub(crate) const fn of(end: sip::End) -> Self {
        match end {
            sip::End::Refused(486 | 600) => Self::Busy,
            sip::End::Refused(408 | 480 | 487) => Self::NoAnswer,
            sip::End::Refused(403 | 603 | 607 | 608) => Self::Rejected,
            sip::End::Refused(404 | 410 | 414 | 416 | 484 | 485 | 604) => Self::Invalid,
            _ => Self::Failed,
        }
    }

    pub(crate) const fn slug(self) -> &'static str {
        match self {
            Self::Busy => "busy",
            Self::NoAnswer => "no_answer",
            Self::Rejected => "rejected",
            Self::Invalid => "invalid",
            Self::Failed => "failed",
        }
    }

    /// What a phone that asked for the call is told.
    pub(crate) const fn status(self) -> u16 {
        match self {
            Self::Busy => 486,
            Self::NoAnswer => 480,
            Self::Rejected => 603,
            Self::Invalid => 404,
            Self::Failed => 502,
        }
    }
}
