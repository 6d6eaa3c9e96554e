//! One INVITE dialog as a task: its requests in order, session timers (RFC 4028), and a clean end from every state.
//!
//! Its call holds a [`Leg`]. Dropping that ends the dialog, so a call that crashes hangs up.

mod calling;
mod leg;
mod orphan;
mod path;
mod refer;
mod serving;

pub(crate) use calling::{Identity, Outgoing};
pub(crate) use leg::{End, Event, Leg, Refer, Summary};
pub(crate) use orphan::SavedDialog;
pub(crate) use path::{Observer, Peers};
pub(crate) use serving::Incoming;

use super::Stack;
use super::check::{ALLOW, EXTENSIONS};
use super::digest::Login;
use super::flow::{KEEP_ALIVE, Transport};
use super::message::{self, Message};
use super::request::{Request, Route};
use super::transaction::Server;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use leg::Command;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_media::sdp::{Agreement, Session};
use tidegate_model::port::BoxFuture;
use tokio::sync::mpsc;
use tokio::task::coop::unconstrained;
use tokio::time::{Instant, sleep_until};

const SESSION_S: u32 = 1_800;
const SESSION_MAX_S: u32 = 86_400;
const INBOX_MAX: usize = 32;
const QUEUE_MAX: usize = 64;
const REASON_MAX: usize = 128;
/// Longer than any transaction takes to time out.
const ENDING_MAX: Duration = Duration::from_secs(70);
/// How long a request without a response holds up the next one.
const TURN_MAX: Duration = Duration::from_secs(2);
/// How often a refresh is repeated after a server's error, and the pause if the server names none.
const REFRESH_RETRIES_MAX: u8 = 4;
const REFRESH_PAUSE_S: u32 = 5;

/// How the stack finds a dialog.
pub(super) struct Handle {
    pub call_id: String,
    pub host: IpAddr,
    pub inbox: mpsc::Sender<Input>,
}

pub(super) enum Input {
    Request(Box<Server>, Message),
    Acknowledged(Message),
    Cancelled(Message),
    /// A provisional response to an INVITE of ours.
    Proceeding(Box<Request>, Message),
    Response(Box<Request>, Option<Message>),
    /// Our ACK was lost, or another phone has answered too.
    AcceptedAgain(Message),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Ringing,
    Calling,
    Cancelled,
    Up,
    Closing,
    Over,
}

struct Dialog {
    stack: Arc<Stack>,
    tag: String,
    route: Route,
    login: Option<Login>,
    peers: Peers,
    /// The peer is a registered phone, which only its flow reaches.
    is_pinned: bool,
    /// It began with a `sips` URI, so our contact must be one.
    is_secure: bool,
    contact_user: String,
    state: State,
    session: Session,
    agreement: Option<Agreement>,
    summary: Arc<Mutex<Summary>>,
    events: Box<dyn Fn(Event) + Send + Sync>,
    /// Our running transactions, and the responses that they have taken.
    asking: FuturesUnordered<BoxFuture<()>>,
    responses: (mpsc::Sender<Input>, mpsc::Receiver<Input>),
    /// The method, the header lines and the body of requests that must not overtake each other.
    queue: VecDeque<(&'static str, String, String)>,
    /// Until when the queue waits for a response.
    turn: Option<Instant>,
    /// Whether a closed connection was acted on since the last keep-alive.
    has_recovered: bool,
    served: Option<serving::Served>,
    attempt: calling::Attempt,
    transfers: refer::Transfers,
    /// Those of our last INVITE, which its ACK repeats.
    credentials: String,
    remote_number: u32,
    takes_update: bool,
    is_refreshing: bool,
    interval_s: u32,
    /// The highest Min-SE that the peer has named.
    interval_min_s: Option<u32>,
    refresh: Instant,
    /// When the session ends without a refresh.
    expires: Instant,
    refresh_retries: u8,
    keep_alive: Instant,
    /// Set once the dialog is to end: when to give up ending it properly.
    ending: Option<Instant>,
}

/// Clears a deadline that has passed.
fn has_passed(deadline: &mut Option<Instant>) -> bool {
    deadline.take_if(|at| *at <= Instant::now()).is_some()
}

impl Dialog {
    fn new(
        stack: Arc<Stack>,
        tag: String,
        route: Route,
        peers: Peers,
        session: Session,
        events: Box<dyn Fn(Event) + Send + Sync>,
    ) -> (Box<Self>, mpsc::Receiver<Input>) {
        let (inbox, receiver) = mpsc::channel(INBOX_MAX);
        stack.dialogs.lock().insert(tag.clone(), Handle { call_id: route.call_id.clone(), host: route.flow.host(), inbox });
        let dialog = Self {
            summary: Arc::new(Mutex::new(Summary { call_id: route.call_id.clone(), ..Summary::default() })),
            stack,
            tag,
            route,
            login: None,
            peers,
            is_pinned: false,
            is_secure: false,
            contact_user: "tidegate".to_owned(),
            state: State::Ringing,
            session,
            agreement: None,
            events,
            asking: FuturesUnordered::new(),
            responses: mpsc::channel(INBOX_MAX),
            queue: VecDeque::new(),
            turn: None,
            has_recovered: false,
            served: None,
            attempt: Default::default(),
            transfers: Default::default(),
            credentials: String::new(),
            remote_number: 0,
            takes_update: false,
            is_refreshing: false,
            interval_s: SESSION_S,
            interval_min_s: None,
            refresh: Instant::now() + Duration::from_secs(SESSION_S.into()),
            expires: Instant::now() + Duration::from_secs(SESSION_S.into()),
            refresh_retries: 0,
            keep_alive: Instant::now() + KEEP_ALIVE,
            ending: None,
        };
        (Box::new(dialog), receiver)
    }

    fn run(mut self: Box<Self>, mut inbox: mpsc::Receiver<Input>) -> Leg {
        let (sender, mut commands) = mpsc::channel(INBOX_MAX);
        let leg = Leg { commands: sender, summary: Arc::clone(&self.summary) };
        Arc::clone(&self.stack).spawn(async move {
            let mut is_held = true;
            while self.state != State::Over {
                let deadline = self.next_deadline();
                tokio::select! {
                    biased;
                    Some(()) = self.asking.next() => {}
                    Some(response) = self.responses.1.recv() => self.on_input(response).await,
                    Some(input) = inbox.recv() => {
                        self.take_responses().await;
                        self.on_input(input).await;
                    }
                    command = commands.recv(), if is_held => match command {
                        Some(command) => self.on_command(command).await,
                        None => (is_held, self.ending) = (false, self.ending.or(Some(Instant::now() + ENDING_MAX))),
                    },
                    () = sleep_until(deadline) => self.on_time().await,
                    () = self.route.flow.closed(), if self.must_stay_connected() => self.on_closed().await,
                }
                if self.ending.is_some() {
                    self.step_towards_end().await;
                }
                self.send_queued().await;
            }
            inbox.close();
            while let Ok(input) = inbox.try_recv() {
                if let Input::Request(late, _) = input {
                    late.respond(481, "", "");
                }
            }
        });
        leg
    }

    /// A request must not overtake the responses that came before it, such as the 183 that an UPDATE builds on.
    async fn take_responses(&mut self) {
        while unconstrained(self.asking.next()).now_or_never().flatten().is_some() {}
        while let Ok(response) = self.responses.1.try_recv() {
            self.on_input(response).await;
        }
    }

    /// Audio never goes to a forbidden address. A peer behind a NAT names one, so the host of its SIP messages is used instead.
    fn report_media(&mut self, mut agreement: Agreement) {
        let host = agreement.address().ip();
        if !host.is_unspecified() && !self.peers.egress.allows(host) {
            agreement.set_host(self.route.flow.host());
        }
        self.agreement = Some(agreement);
        self.report(Event::Media(agreement));
    }

    /// Nothing follows the end: the call may be trying another trunk by then.
    fn report(&self, event: Event) {
        if self.ending.is_none() {
            (self.events)(event);
        }
    }

    /// Tells the call, once, and ends the dialog as its state requires.
    fn end(&mut self, end: End) {
        self.report(Event::Ended(end));
        self.ending.get_or_insert_with(|| Instant::now() + ENDING_MAX);
    }

    fn note_reason(&self, message: &Message) {
        let reason = message.list("Reason").min_by_key(|reason| !reason.starts_with("Q.850")).unwrap_or_default();
        self.summary.lock().reason = reason.chars().filter(|c| matches!(c, ' '..='~')).take(REASON_MAX).collect();
    }

    async fn step_towards_end(&mut self) {
        match self.state {
            State::Ringing => self.refuse(503),
            State::Calling => self.cancel().await,
            // BYE must not overtake the ACK.
            State::Up if self.served.is_none() => {
                self.refer_progress(487);
                self.state = State::Closing;
                self.queue.retain(|(method, ..)| *method == "NOTIFY");
                self.queue.push_back(("BYE", String::new(), String::new()));
            }
            _ => {}
        }
    }

    fn contact(&self) -> String {
        let flow = &self.route.flow;
        let scheme = if self.is_secure && flow.transport == Transport::Tls { "sips" } else { "sip" };
        super::contact(scheme, &self.contact_user, self.stack.local_to(flow), flow.transport, "")
    }

    fn capabilities(&self) -> String {
        // Phones look for it before an attended transfer. A PBX would send INVITEs with Replaces, which we do not take.
        let replaces = if self.is_pinned { ", replaces" } else { "" };
        format!("{}{ALLOW}Supported: {EXTENSIONS}{replaces}\r\n", self.contact())
    }

    fn enqueue(&mut self, method: &'static str, extra: String, body: String) {
        if self.state == State::Up && self.queue.len() < QUEUE_MAX {
            self.queue.push_back((method, extra, body));
        }
    }

    async fn send_queued(&mut self) {
        if let Some((method, extra, body)) = self.queue.pop_front_if(|_| self.turn.is_none() && self.state != State::Over) {
            self.reconnect().await;
            self.turn = Some(Instant::now() + TURN_MAX);
            self.ask(self.routed(&self.route).request(method, extra, body));
        }
    }

    /// Sends a request whose responses the dialog acts on.
    fn ask(&mut self, request: Request) {
        let (stack, login, inbox, mut request) =
            (Arc::clone(&self.stack), self.login.clone(), self.responses.0.clone(), Box::new(request));
        self.asking.push(Box::pin(async move {
            let proceeding =
                |response, request: &Request| drop(inbox.try_send(Input::Proceeding(Box::new(request.clone()), response)));
            let response = stack.ask(&mut request, login.as_ref(), proceeding).await;
            let _dialog_is_over = inbox.send(Input::Response(request, response)).await;
        }));
    }

    /// Sends a request whose response changes nothing.
    fn tell(&mut self, mut request: Request) {
        let (stack, login) = (Arc::clone(&self.stack), self.login.clone());
        if self.asking.len() < INBOX_MAX {
            self.asking.push(Box::pin(async move { drop(stack.ask(&mut request, login.as_ref(), |_, _| {}).await) }));
        }
    }

    /// A refresh that the peer owes and does not send may have been lost on the way, so we send one before the session expires.
    fn set_timer(&mut self, interval_s: Option<u32>, peer_refreshes: bool) {
        self.interval_s = interval_s.unwrap_or(SESSION_S).clamp(self.stack.session_min_s, SESSION_MAX_S);
        let interval = Duration::from_secs(self.interval_s.into());
        let early = if peer_refreshes { (interval / 3).min(Duration::from_secs(32)) } else { interval / 2 };
        self.expires = Instant::now() + interval;
        self.refresh = self.expires - early;
        self.refresh_retries = 0;
    }

    /// Only a 2xx extends the session (RFC 4028, section 10), and the peer may hang up a third of the interval before its end.
    fn retry_refresh(&mut self, pause_s: Option<u32>) {
        let now = Instant::now();
        let pause = Duration::from_secs(pause_s.unwrap_or(REFRESH_PAUSE_S).into());
        self.refresh = now + pause.min(self.expires.saturating_duration_since(now) / 4).max(Duration::from_secs(1));
        self.refresh_retries += 1;
    }

    fn timer_lines(&self) -> String {
        let least = self.interval_min_s.map(|least_s| format!("Min-SE: {least_s}\r\n")).unwrap_or_default();
        format!("Session-Expires: {};refresher=uac\r\n{least}", self.interval_s.max(self.interval_min_s.unwrap_or(0)))
    }

    /// Takes a message's Min-SE. False if it asks for nothing new.
    fn raise_interval(&mut self, message: &Message) -> bool {
        let least_s = message.number("Min-SE").filter(|least_s| *least_s <= SESSION_MAX_S).max(self.interval_min_s);
        std::mem::replace(&mut self.interval_min_s, least_s) != least_s
    }

    fn next_deadline(&self) -> Instant {
        let repeat = self.served.as_ref().and_then(serving::Served::deadline);
        let all = [self.ending.or(Some(self.refresh)), self.turn, repeat, self.attempt.deadline, self.transfers.deadline];
        all.into_iter().flatten().fold(self.keep_alive, Instant::min)
    }

    async fn on_time(&mut self) {
        let now = Instant::now();
        if self.keep_alive <= now {
            self.route.flow.keep_alive();
            (self.keep_alive, self.has_recovered) = (now + KEEP_ALIVE, false);
        }
        self.turn = self.turn.filter(|until| *until > now);
        if has_passed(&mut self.attempt.deadline) {
            self.give_up();
        }
        if has_passed(&mut self.transfers.deadline) {
            self.report(Event::Referred(408));
        }
        self.repeat_response().await;
        match self.ending {
            Some(until) if until <= now => self.state = State::Over,
            None if self.refresh <= now => self.send_refresh().await,
            _ => {}
        }
    }

    async fn send_refresh(&mut self) {
        self.refresh = Instant::now() + Duration::from_secs(3);
        if self.state == State::Up && self.served.is_none() && !std::mem::replace(&mut self.is_refreshing, true) {
            self.reconnect().await;
            let (method, sdp) = if self.takes_update { ("UPDATE", String::new()) } else { ("INVITE", self.session.offer()) };
            self.ask(self.routed(&self.route).request(method, self.capabilities() + &self.timer_lines(), sdp));
        }
    }

    async fn on_command(&mut self, command: Command) {
        match command {
            _ if self.ending.is_some() => {}
            Command::Respond(status) => {
                self.reconnect().await;
                self.respond(status);
            }
            Command::Key(key) => {
                self.enqueue(
                    "INFO",
                    "Content-Type: application/dtmf-relay\r\n".to_owned(),
                    format!("Signal={key}\r\nDuration=160\r\n"),
                );
            }
            Command::Refer(user, domain) => self.refer(&user, domain.as_deref()),
            Command::ReferProgress(status) => self.refer_progress(status),
            Command::Probe => self.refresh = Instant::now(),
        }
    }

    fn is_calling(&self) -> bool {
        matches!(self.state, State::Calling | State::Cancelled)
    }

    async fn on_input(&mut self, input: Input) {
        if matches!(input, Input::Proceeding(..) | Input::AcceptedAgain(_))
            || matches!(&input, Input::Response(request, Some(response)) if request.method == "INVITE" && response.status() < Some(300))
        {
            // PRACK or ACK follows.
            self.reconnect().await;
        }
        match input {
            Input::Request(transaction, _) if !self.peers.egress.allows(transaction.flow.host()) => {}
            Input::Request(transaction, request) => self.on_request(*transaction, &request),
            Input::Acknowledged(ack) => self.on_ack(&ack),
            Input::Cancelled(cancel) if self.state == State::Ringing => self.on_hung_up(&cancel),
            // It crossed our 200, so the caller follows it with ACK and BYE.
            Input::Cancelled(_) => {}
            Input::Proceeding(request, response) => self.on_proceeding(request, &response),
            Input::Response(request, response) if self.is_calling() => self.on_first_response(*request, response),
            Input::Response(request, response) if matches!(request.method, "INVITE" | "UPDATE") => {
                self.on_refreshed(*request, response)
            }
            Input::Response(request, response) => self.on_response(*request, response.and_then(|response| response.status())),
            Input::AcceptedAgain(_) if self.is_calling() => {}
            Input::AcceptedAgain(response) => self.acknowledge(&response),
        }
    }

    /// To a request from the queue.
    fn on_response(&mut self, request: Request, status: Option<u16>) {
        self.turn = None;
        match (request.method, status) {
            // Often only a write shows that a connection is gone.
            ("BYE", None) if request.route.flow.is_closed() && !std::mem::replace(&mut self.has_recovered, true) => {
                self.queue.push_front((request.method, request.extra, request.body));
            }
            ("BYE", _) => self.state = State::Over,
            ("REFER", None | Some(300..)) => self.on_referred(status.unwrap_or(408)),
            _ => {}
        }
    }

    fn on_refreshed(&mut self, request: Request, response: Option<Message>) {
        self.is_refreshing = false;
        let Some(response) = response else {
            // Audio needs no connection, and its own timeout notices a peer that is gone. On hold, nothing else would.
            let is_talking = self.agreement.is_some_and(|agreement| agreement.sends() && agreement.receives());
            if request.route.flow.is_closed() && is_talking {
                self.refresh = Instant::now() + KEEP_ALIVE;
            } else {
                self.end(End::Failed);
            }
            return;
        };
        self.summary.lock().refreshes += 1;
        let pause_s = response.number("Retry-After");
        match response.status().unwrap_or_default() {
            ..300 => {
                let answer = response.sdp().filter(|_| request.method == "INVITE").and_then(|sdp| self.session.read_answer(sdp));
                self.on_accepted(request, &response);
                answer.into_iter().for_each(|agreement| self.report_media(agreement));
            }
            408 | 481 => self.end(End::Failed),
            // After these three, the timer tries again in a moment.
            491 => {}
            422 if self.raise_interval(&response) => {}
            405 | 501 if self.takes_update => self.takes_update = false,
            status if (matches!(status, 500 | 502..=504) || pause_s.is_some()) && self.refresh_retries < REFRESH_RETRIES_MAX => {
                self.retry_refresh(pause_s);
            }
            // Whoever answers is still there.
            _ => self.set_timer(Some(self.interval_s), false),
        }
    }

    /// A 2xx to our INVITE or UPDATE.
    fn on_accepted(&mut self, request: Request, response: &Message) {
        self.route.follow_contact(response);
        self.report_path();
        let peer_refreshes = message::parameter(response.header("Session-Expires"), "refresher") == Some("uas");
        self.set_timer(response.number("Session-Expires"), peer_refreshes);
        if request.method == "INVITE" {
            (self.credentials, self.attempt) = (request.credentials, Default::default());
            self.acknowledge(response);
        }
    }
}

impl Drop for Dialog {
    fn drop(&mut self) {
        self.end(End::Failed);
        self.stack.dialogs.lock().remove(&self.tag);
        if let Some(observer) = self.peers.observer() {
            observer.saved(&self.route.call_id, &self.tag, None);
        }
    }
}
