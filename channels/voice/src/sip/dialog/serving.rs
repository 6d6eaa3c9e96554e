//! Requests that a dialog answers: INVITE with its reliable responses (RFC 3262), UPDATE (RFC 3311), INFO and BYE.

use super::leg::{End, Event, Leg};
use super::path::Peers;
use super::{Dialog, SESSION_S, State};
use crate::sip::check::{ALLOW, Refusal};
use crate::sip::digest::Login;
use crate::sip::message::{self, Message};
use crate::sip::request::Route;
use crate::sip::transaction::{Server, T1, T2, TIMEOUT};
use crate::sip::{Invite, Stack};
use std::net::IpAddr;
use std::time::Duration;
use tidegate_media::sdp::{Agreement, Session};
use tokio::time::Instant;

/// A call whose offer we can answer.
pub(crate) struct Incoming {
    invite: Invite,
    session: Session,
    answer: Option<(String, Agreement)>,
    is_pinned: bool,
    login: Option<Login>,
}

/// An INVITE that we answer, until its ACK.
pub(super) struct Served {
    pub transaction: Server,
    number: u32,
    /// Header lines of each response, and those of the 200 alone.
    lines: String,
    timer_lines: String,
    /// Our description. It is empty once the peer has acknowledged it.
    sdp: String,
    /// Our description is the offer.
    awaits_answer: bool,
    has_sent_sdp: bool,
    /// The last RSeq, if the peer requires reliable provisional responses.
    rseq: Option<u32>,
    /// While the last response waits for its PRACK or ACK.
    repeat: Option<Repeat>,
    /// The status to send after that PRACK.
    deferred: Option<u16>,
}

struct Repeat {
    at: Instant,
    pause: Duration,
    until: Instant,
}

impl Served {
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.repeat.as_ref().map(|repeat| repeat.at)
    }

    /// Sends 180, 183 or 200.
    fn send(&mut self, status: u16) {
        let extra = match &mut self.rseq {
            _ if status == 200 => self.timer_lines.clone(),
            // It would have to carry our offer, which waits for the 200.
            Some(_) if self.awaits_answer => return,
            Some(rseq) => {
                *rseq += 1;
                format!("Require: 100rel\r\nRSeq: {rseq}\r\n")
            }
            None => String::new(),
        };
        let status = if status == 183 && self.awaits_answer { 180 } else { status };
        self.has_sent_sdp |= status != 180;
        self.transaction.respond(status, &(extra + &self.lines), if status == 180 { "" } else { &self.sdp });
        let now = Instant::now();
        self.repeat = (status == 200 || self.rseq.is_some()).then(|| Repeat { at: now + T1, pause: T1, until: now + TIMEOUT });
    }
}

impl Invite {
    /// Takes the call, or refuses it for its offer or its timer.
    pub(crate) fn take(self, mut session: Session) -> Option<Incoming> {
        let answer =
            negotiate(&self.message, &self.stack, &mut session).map_err(|(status, extra)| self.refuse(status, &extra)).ok()?;
        Some(Incoming { invite: self, session, answer, is_pinned: false, login: None })
    }
}

/// Checks a request's session interval, and answers its offer if it has one.
fn negotiate(request: &Message, stack: &Stack, session: &mut Session) -> Result<Option<(String, Agreement)>, Refusal> {
    if request.number("Session-Expires").is_some_and(|asked| asked < stack.session_min_s) && has_timers(request) {
        return Err((422, format!("Min-SE: {}\r\n", stack.session_min_s)));
    }
    let unfit = || (488, "Warning: 305 tidegate \"No common codec or encryption\"\r\n".to_owned());
    request.sdp().map(|offer| session.read_offer(offer).ok_or_else(unfit)).transpose()
}

fn has_timers(request: &Message) -> bool {
    request.lists("Supported", "timer") || request.lists("Require", "timer")
}

impl Incoming {
    pub(crate) fn host(&self) -> IpAddr {
        self.invite.flow.host()
    }

    /// Every request will go to where the INVITE came from, whatever the peer names.
    pub(crate) fn pinned(self) -> Self {
        Self { is_pinned: true, ..self }
    }

    /// For a peer that challenges our requests in the call (RFC 3261, section 22.2).
    pub(crate) fn with_login(self, login: Option<Login>) -> Self {
        Self { login, ..self }
    }

    /// Says 100 Trying, and waits for [`Leg::answer`].
    pub(crate) fn start(self, peers: Peers, events: impl Fn(Event) + Send + Sync + 'static) -> Leg {
        let Self { invite: Invite { stack, message, transaction, .. }, session, answer, is_pinned, login } = self;
        let uri = |name| message.address(name).map_or("", |address| address.uri);
        let mut route = Route::new(transaction.flow.clone(), uri("To"), &transaction.tag, uri("From"));
        route.remote += &format!(";tag={}", message.tag("From").unwrap_or_default());
        (route.call_id, route.proxies) = (message.header("Call-ID").to_owned(), message.uris("Record-Route"));
        route.follow_contact(&message);
        let is_secure = route.next_hop().into_iter().chain([message.uri()]).any(|uri| uri.starts_with("sips:"));
        let (mut dialog, inbox) = Dialog::new(stack, transaction.tag.clone(), route, peers, session, Box::new(events));
        (dialog.is_pinned, dialog.is_secure) = (is_pinned, is_secure);
        dialog.login = login;
        transaction.respond(100, "", "");
        // A CANCEL that came before this had no dialog to go to.
        let is_cancelled = transaction.is_cancelled();
        dialog.serve(transaction, &message, answer);
        if is_cancelled {
            dialog.refuse(487);
            dialog.end(End::HungUp);
        }
        dialog.run(inbox)
    }
}

impl Dialog {
    fn serve(&mut self, transaction: Server, invite: &Message, answer: Option<(String, Agreement)>) -> &mut Served {
        let recorded: String = invite.lines("Record-Route").flat_map(|line| ["Record-Route: ", line, "\r\n"]).collect();
        let served = Served {
            transaction,
            number: invite.number("CSeq").unwrap_or(0),
            lines: recorded + &self.capabilities(),
            timer_lines: self.restart_timer(invite),
            awaits_answer: answer.is_none(),
            sdp: self.adopt(answer).unwrap_or_else(|| self.session.full_offer()),
            has_sent_sdp: false,
            rseq: invite.lists("Require", "100rel").then(|| getrandom::u32().unwrap_or(0) >> 2),
            repeat: None,
            deferred: None,
        };
        self.served.insert(served)
    }

    /// Tells the call what an answer of ours agrees to, and gives its text.
    fn adopt(&mut self, answer: Option<(String, Agreement)>) -> Option<String> {
        let (sdp, agreement) = answer?;
        self.report_media(agreement);
        Some(sdp)
    }

    /// Starts the session timer anew, and gives the header lines that say so.
    fn restart_timer(&mut self, request: &Message) -> String {
        let (asked_s, refresher) =
            (request.number("Session-Expires"), message::parameter(request.header("Session-Expires"), "refresher"));
        let peer_refreshes = has_timers(request) && asked_s.is_some() && refresher != Some("uas");
        self.takes_update |= request.lists("Allow", "UPDATE");
        self.remote_number = request.number("CSeq").unwrap_or(0);
        self.raise_interval(request);
        self.set_timer(asked_s.or(self.interval_min_s.max(Some(SESSION_S))), peer_refreshes);
        let required = if has_timers(request) { "Require: timer\r\n" } else { "" };
        format!("{required}Session-Expires: {};refresher={}\r\n", self.interval_s, if peer_refreshes { "uac" } else { "uas" })
    }

    /// Responds to the first INVITE.
    pub(super) fn respond(&mut self, status: u16) {
        let Some(served) = self.served.as_mut().filter(|_| self.state == State::Ringing) else { return };
        if status >= 300 {
            // The call knows, so it gets no event.
            self.ending = Some(Instant::now());
            self.refuse(status);
        } else if served.repeat.is_some() {
            served.deferred = served.deferred.max(Some(status));
        } else {
            served.send(status);
            if status == 200 {
                (self.state, self.summary.lock().status) = (State::Up, Some(status));
                self.report_path();
            }
        }
    }

    pub(super) fn refuse(&mut self, status: u16) {
        (self.state, self.summary.lock().status) = (State::Over, Some(status));
        self.served.take().into_iter().for_each(|served| served.transaction.refuse_invite(status, ""));
    }

    pub(super) async fn repeat_response(&mut self) {
        let now = Instant::now();
        let Some(repeat) = self.served.as_mut().and_then(|served| served.repeat.as_mut()).filter(|repeat| repeat.at <= now) else {
            return;
        };
        if repeat.until <= now {
            if self.state == State::Ringing {
                self.refuse(504);
            }
            self.served = None;
            return self.end(End::Failed);
        }
        repeat.pause = (repeat.pause * 2).min(T2);
        repeat.at = (now + repeat.pause).min(repeat.until);
        self.reconnect().await;
        self.served.iter().for_each(|served| served.transaction.repeat());
    }

    pub(super) fn on_ack(&mut self, ack: &Message) {
        let served = self.served.take_if(|served| self.state != State::Ringing && Some(served.number) == ack.number("CSeq"));
        if served.is_some_and(|served| served.awaits_answer) {
            match self.session.read_answer(&ack.body) {
                Some(agreement) => self.report_media(agreement),
                // A peer that only refreshes may leave the answer out.
                None if ack.body.is_empty() && self.agreement.is_some() => {}
                None => self.end(End::Failed),
            }
        }
    }

    /// By BYE or CANCEL.
    pub(super) fn on_hung_up(&mut self, request: &Message) {
        self.note_reason(request);
        if self.state == State::Ringing {
            self.refuse(487);
        }
        self.end(End::HungUp);
        // Our INVITE still needs its final response, which this BYE may have overtaken.
        if !self.is_calling() {
            self.refer_progress(487);
            self.state = State::Over;
        }
    }

    pub(super) fn on_request(&mut self, transaction: Server, request: &Message) {
        let (number, method) = request.sequence().unwrap_or_default();
        if self.route.remote_tag().is_some_and(|tag| Some(tag) != request.tag("From").as_deref()) {
            return transaction.respond(481, "", "");
        }
        if self.route.flow.is_closed() && self.route.flow.transport == transaction.flow.transport {
            self.route.flow = transaction.flow.clone();
        }
        let is_late = number < self.remote_number;
        // Before the answer, each fork has numbers of its own.
        if !is_late && !self.is_calling() {
            self.remote_number = number;
        }
        match method {
            "BYE" => {
                self.on_hung_up(request);
                transaction.respond(200, "", "");
            }
            _ if is_late => transaction.respond(500, "", ""),
            "INVITE" | "UPDATE" => match self.may_change(request).and_then(|()| negotiate(request, &self.stack, &mut self.session))
            {
                Ok(answer) => self.on_change(transaction, request, answer),
                // No provisional response was sent, so the peer repeats its request if this is lost.
                Err((status, extra)) => transaction.respond(status, &extra, ""),
            },
            "PRACK" => self.on_prack(&transaction, request),
            "REFER" => self.on_refer(transaction, request),
            "NOTIFY" => self.on_notify(&transaction, request),
            "INFO" => {
                key(request).into_iter().for_each(|key| self.report(Event::Key(key)));
                transaction.respond(200, "", "");
            }
            _ => transaction.respond(200, ALLOW, ""),
        }
    }

    /// Only one offer may be open at a time (RFC 3261, section 14.2; RFC 3311, section 5.2).
    fn may_change(&self, request: &Message) -> Result<(), Refusal> {
        let (is_invite, served) = (request.method() == "INVITE", self.served.as_ref());
        let has_answered = || request.tag("From").and_then(|tag| self.attempt.forks.get(&tag)?.agreement).is_some();
        match self.state {
            _ if self.ending.is_some() => Err((481, String::new())),
            _ if !is_invite && request.sdp().is_none() => Ok(()),
            State::Ringing if is_invite || served.is_some_and(|served| !served.has_sent_sdp) => {
                Err((500, "Retry-After: 1\r\n".to_owned()))
            }
            State::Calling if is_invite || !has_answered() => Err((491, String::new())),
            _ if self.is_refreshing && !self.takes_update || served.is_some_and(|served| served.awaits_answer) => {
                Err((491, String::new()))
            }
            _ => Ok(()),
        }
    }

    /// Accepts a re-INVITE or an UPDATE.
    fn on_change(&mut self, transaction: Server, request: &Message, answer: Option<(String, Agreement)>) {
        if !self.is_calling() {
            self.route.flow = transaction.flow.clone();
            self.route.follow_contact(request);
            self.report_path();
        }
        if request.method() == "INVITE" {
            return self.serve(transaction, request, answer).send(200);
        }
        let mut extra = self.capabilities();
        if self.state == State::Up {
            // A new request shows that our last 200 arrived, even if its ACK did not.
            self.served.take_if(|served| !served.awaits_answer);
            extra += &self.restart_timer(request);
        } else if let Some((sdp, agreement)) = &answer {
            if let Some(fork) = request.tag("From").and_then(|tag| self.attempt.forks.get_mut(&tag)) {
                fork.agreement = Some(*agreement);
            }
            self.served.iter_mut().filter(|served| !served.sdp.is_empty()).for_each(|served| served.sdp.clone_from(sdp));
        }
        transaction.respond(200, &extra, &self.adopt(answer).unwrap_or_default());
    }

    fn on_prack(&mut self, transaction: &Server, prack: &Message) {
        let mut numbers = prack.header("RAck").split_ascii_whitespace().map_while(message::decimal::<u32>);
        let named = (numbers.next(), numbers.next());
        let waiting = self.served.as_mut().filter(|served| self.state == State::Ringing && served.repeat.is_some());
        let Some(served) = waiting.filter(|served| named == (served.rseq, Some(served.number))) else {
            return transaction.respond(481, "", "");
        };
        served.repeat = None;
        if served.has_sent_sdp {
            served.sdp.clear();
        }
        let deferred = served.deferred.take();
        match negotiate(prack, &self.stack, &mut self.session) {
            Ok(answer) => transaction.respond(200, "", &self.adopt(answer).unwrap_or_default()),
            Err((status, extra)) => transaction.respond(status, &extra, ""),
        }
        deferred.into_iter().for_each(|status| self.respond(status));
    }
}

/// The key of an INFO request, in either of the two forms in use.
fn key(request: &Message) -> Option<char> {
    let body = String::from_utf8_lossy(&request.body).to_uppercase();
    let signal = match request.media_type().as_str() {
        "application/dtmf-relay" => body.lines().find_map(|line| line.trim().strip_prefix("SIGNAL")?.trim().strip_prefix('='))?,
        "application/dtmf" => &body,
        _ => return None,
    };
    let mut keys = tidegate_media::sound::KEYS.chars();
    match signal.trim().parse() {
        Ok(event) => keys.nth(event),
        Err(_) => keys.find(|key| signal.trim() == key.to_string()),
    }
}
