//! A call that we make, until it is answered: early dialogs, early media (RFC 3960, RFC 5009) and PRACK (RFC 3262).

use super::leg::{End, Event, Leg};
use super::path::Peers;
use super::{Dialog, State};
use crate::sip::digest::Login;
use crate::sip::flow::Flow;
use crate::sip::message::{self, Message};
use crate::sip::request::{Request, Route};
use crate::sip::{Stack, random_text};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_media::sdp::{Agreement, Options, Session};
use tokio::time::Instant;

const FORKS_MAX: usize = 16;

/// A call to make.
pub(crate) struct Outgoing {
    pub flow: Flow,
    /// URIs.
    pub from: String,
    pub to: String,
    /// Shown beside `from`, unless it is empty.
    pub display_name: String,
    pub login: Option<Login>,
    pub call_id: Option<String>,
    pub peers: Peers,
    /// The URIs of Route.
    pub route: Vec<String>,
    pub identity: Option<Identity>,
    /// How long the next hop may take to respond at all.
    pub patience: Option<Duration>,
    /// Every request takes `flow`, whatever the peer names.
    pub is_pinned: bool,
    /// What its session is to offer.
    pub media: Options,
    /// The phone is asked to pick up by itself.
    pub asks_auto_answer: bool,
}

/// The caller's URI for a carrier (RFC 3325).
pub(crate) enum Identity {
    Asserted(String),
    Preferred(String),
}

/// An INVITE of ours without a final response.
#[derive(Default)]
pub(super) struct Attempt {
    /// For its first response.
    pub deadline: Option<Instant>,
    /// The CSeq of the last provisional response.
    number: u32,
    /// Once a response allows cancelling it.
    cancellable: Option<Box<Request>>,
    /// By the peer's tag. A proxy may ring several phones, or play an announcement first.
    pub forks: HashMap<String, Fork>,
}

/// An early dialog.
#[derive(Default)]
pub(super) struct Fork {
    /// The CSeq and the RSeq of its last reliable response.
    acknowledged: Option<(u32, u32)>,
    answer: Vec<u8>,
    pub agreement: Option<Agreement>,
}

impl Outgoing {
    pub(crate) fn new(flow: Flow, from: String, to: String, peers: Peers) -> Self {
        let (display_name, login, call_id, route, identity, patience, is_pinned, media) = Default::default();
        Self {
            flow,
            from,
            to,
            display_name,
            login,
            call_id,
            peers,
            route,
            identity,
            patience,
            is_pinned,
            media,
            asks_auto_answer: false,
        }
    }
}

impl Stack {
    /// Makes a call.
    pub(crate) fn dial(self: &Arc<Self>, call: Outgoing, session: Session, events: impl Fn(Event) + Send + Sync + 'static) -> Leg {
        let tag = random_text(20);
        let mut route = Route::new(call.flow, &call.from, &tag, &call.to);
        if !call.display_name.is_empty() {
            // Some phones do not read escapes.
            let name = call.display_name.replace(|c: char| c.is_control() || "\"\\<>;".contains(c), " ");
            route.local = format!("\"{}\" {}", name.trim(), route.local);
        }
        (route.call_id, route.proxies) = (call.call_id.unwrap_or(route.call_id), call.route);
        let (mut dialog, inbox) = Dialog::new(Arc::clone(self), tag, route, call.peers, session, Box::new(events));
        // Carriers find the account by the contact's user. An IMS login is private, and its public identity is in From.
        if let Some(Login { username, .. }) = &call.login {
            dialog.contact_user = if username.contains('@') { message::user(&call.from) } else { username.clone() };
        }
        (dialog.state, dialog.login) = (State::Calling, call.login);
        (dialog.is_pinned, dialog.is_secure) = (call.is_pinned, call.to.starts_with("sips:"));
        let mut extra = dialog.capabilities() + "P-Early-Media: supported\r\n";
        extra.extend(call.identity.map(|identity| match identity {
            Identity::Asserted(uri) => format!("P-Asserted-Identity: <{uri}>\r\n"),
            Identity::Preferred(uri) => format!("P-Preferred-Identity: <{uri}>\r\n"),
        }));
        if call.asks_auto_answer {
            // Few phones know RFC 5373, and each maker reads one of the other two.
            let uri = &call.from;
            extra +=
                &format!("Answer-Mode: Auto\r\nCall-Info: <{uri}>;answer-after=0\r\nAlert-Info: <{uri}>;info=alert-autoanswer\r\n");
        }
        let mut invite = dialog.route.clone().request("INVITE", extra, dialog.session.offer());
        if let Some(patience) = call.patience {
            (invite.repeat_for, dialog.attempt.deadline) = (patience, Some(Instant::now() + patience));
        }
        dialog.ask(invite);
        dialog.run(inbox)
    }
}

impl Dialog {
    /// The task stays for the INVITE's transaction, to cancel or hang up if the peer responds late.
    pub(super) fn give_up(&mut self) {
        self.stack.locator.note(self.route.flow.peer, self.route.flow.transport, false);
        self.stack.dialogs.lock().remove(&self.tag);
        self.end(End::Unreachable);
    }

    pub(super) async fn cancel(&mut self) {
        let Some(invite) = self.attempt.cancellable.take() else { return };
        self.reconnect().await;
        let (mut cancel, stack) = (invite.companion("CANCEL"), Arc::clone(&self.stack));
        (cancel.route.flow, self.state) = (self.route.flow.clone(), State::Cancelled);
        self.stack.spawn(async move { stack.ask(&mut cancel, None, |_, _| {}).await });
    }

    pub(super) fn on_proceeding(&mut self, invite: Box<Request>, response: &Message) {
        let (number, tag) = (invite.number, response.tag("To").unwrap_or_default());
        // A CANCEL that met a challenge has not cancelled the INVITE that followed.
        if self.state == State::Cancelled && self.attempt.number != number {
            self.state = State::Calling;
        }
        (self.attempt.deadline, self.attempt.number, self.attempt.cancellable) = (None, number, Some(invite));
        let highest = self.summary.lock().provisional.max(response.status());
        self.summary.lock().provisional = highest;
        let forks = &mut self.attempt.forks;
        if response.status() == Some(100) || forks.len() >= FORKS_MAX && !forks.contains_key(&tag) {
            return;
        }
        let fork = forks.entry(tag).or_default();
        if let Some(rseq) = response.number("RSeq").filter(|_| response.lists("Require", "100rel")) {
            // A repeat, or one that overtook another and will come again.
            if fork.acknowledged.is_some_and(|(of, last)| of == number && rseq != last.wrapping_add(1)) {
                return;
            }
            fork.acknowledged = Some((number, rseq));
            let route = self.routed(&self.route_to(response));
            self.tell(route.request("PRACK", format!("RAck: {rseq} {number} INVITE\r\n"), String::new()));
        }
        let has_audio = ["sendrecv", "sendonly"].iter().any(|direction| response.lists("P-Early-Media", direction));
        let is_silent = ["inactive", "recvonly"].iter().any(|direction| response.lists("P-Early-Media", direction));
        let early = self.read_answer(response).filter(|_| has_audio || response.sdp().is_some());
        early.into_iter().for_each(|agreement| self.report_media(agreement));
        if self.is_calling() && response.status() == Some(180) && (is_silent || early.is_none_or(|early| !early.sends())) {
            self.report(Event::Ringing);
        }
    }

    /// What is agreed with the sender of a response. A repeated answer does not undo an UPDATE that came in between.
    fn read_answer(&mut self, response: &Message) -> Option<Agreement> {
        let fork = self.attempt.forks.entry(response.tag("To").unwrap_or_default()).or_default();
        if let Some(sdp) = response.sdp().filter(|sdp| *sdp != fork.answer) {
            (fork.answer, fork.agreement) = (sdp.to_vec(), self.session.read_answer(sdp));
        }
        fork.agreement
    }

    pub(super) fn on_first_response(&mut self, invite: Request, response: Option<Message>) {
        let Some((status, response)) = response.and_then(|response| Some((response.status()?, response))) else {
            self.state = State::Over;
            return if self.attempt.forks.is_empty() { self.give_up() } else { self.end(End::Refused(408)) };
        };
        if status == 422 && self.ending.is_none() && self.interval_min_s.is_none() && self.raise_interval(&response) {
            self.attempt = Attempt::default();
            return self.ask(self.route.clone().request("INVITE", invite.extra + &self.timer_lines(), invite.body));
        }
        self.summary.lock().status = Some(status);
        if status >= 300 {
            self.note_reason(&response);
            if let Some(pause_s) = response.number("Retry-After").filter(|_| status == 503)
                && let Some(observer) = self.peers.observer()
            {
                observer.unavailable(invite.route.flow.peer, Duration::from_secs(pause_s.into()));
            }
            self.state = State::Over;
            return self.end(End::Refused(status));
        }
        // Some gateways change their tag between early media and the answer.
        let agreement = self.read_answer(&response).or(self.agreement.filter(|_| response.sdp().is_none()));
        (self.route, self.state, self.takes_update) = (self.route_to(&response), State::Up, response.lists("Allow", "UPDATE"));
        self.on_accepted(invite, &response);
        match agreement {
            Some(agreement) => self.report_media(agreement),
            None => self.end(End::Failed),
        }
        self.report(Event::Answered);
    }

    fn is_fork(&self, response: &Message) -> bool {
        response.tag("To").as_deref() != self.route.remote_tag()
    }

    /// The dialog that a response to our INVITE belongs to.
    fn route_to(&self, response: &Message) -> Route {
        let mut route = self.route.clone();
        if self.is_calling() || self.is_fork(response) {
            route.remote = response.header("To").to_owned();
            route.proxies = response.uris("Record-Route").into_iter().rev().collect();
            route.follow_contact(response);
        }
        route
    }

    /// Phones that answer after the first are hung up.
    pub(super) fn acknowledge(&mut self, response: &Message) {
        let mut ack = self.routed(&self.route_to(response)).numbered(response.number("CSeq").unwrap_or(0), "ACK");
        ack.credentials.clone_from(&self.credentials);
        ack.route.flow.write(&ack.to_bytes(&self.stack));
        if self.is_fork(response) {
            self.tell(ack.route.request("BYE", String::new(), String::new()));
        }
    }
}
