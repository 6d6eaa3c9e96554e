//! One INVITE dialog as a task: offer and answer, keys by INFO, session timers (RFC 4028), and a clean end from every state.
//!
//! Its call holds a [`Leg`]. Dropping that ends the dialog, so a call that crashes hangs up.

use super::check::ALLOW;
use super::message::{self, Message};
use super::request::{self, KEEP_ALIVE, Login, Route};
use super::transport::{Flow, PING, Target, Transport};
use super::{Invite, Stack};
use ipnet::IpNet;
use rsipstack::sip::headers::make_header;
use rsipstack::sip::prelude::HeadersExt;
use rsipstack::sip::{Header, Method, Request, Response, SipMessage};
use rsipstack::transaction::key::{TransactionKey, TransactionRole};
use rsipstack::transaction::transaction::{TransactionEvent, TransactionEventSender};
use rsipstack::transaction::{Transaction, random_text};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::Egress;
use tidegate_media::sdp::{Remote, Session};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

const SESSION_S: u32 = 1_800;
const INBOX_MAX: usize = 32;
/// Longer than any transaction takes to time out.
const ENDING_MAX: Duration = Duration::from_secs(70);

/// What a dialog tells its call.
#[derive(Debug)]
pub enum Event {
    /// The peer has described its audio, for the first time or anew.
    Media(Remote),
    /// The peer has answered our call.
    Answered,
    Key(char),
    Ended(End),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    HungUp,
    /// With this status.
    Refused(u16),
    Failed,
}

pub(super) enum Input {
    Answer,
    Key(char),
    Request(Box<Transaction>, Message, Flow),
    /// What came of the INVITE with this number that we answer: its ACK, its CANCEL, or nothing in time.
    Served(u32, Option<Request>),
    Proceeding(Message, Box<Request>),
    /// To a request of ours.
    Response(Method, Option<Message>),
    AcceptedAgain(Message),
}

/// A call's hold on a dialog.
pub struct Leg {
    inbox: mpsc::Sender<Input>,
    _held: oneshot::Sender<()>,
}

impl Leg {
    /// Answers an incoming call. One that is dropped unanswered gets 503.
    pub async fn answer(&self) {
        let _ended_already = self.inbox.send(Input::Answer).await;
    }

    /// Sends a key by INFO.
    pub async fn press(&self, key: char) {
        let _ended_already = self.inbox.send(Input::Key(key)).await;
    }
}

/// A call whose offer we can answer.
pub struct Incoming {
    invite: (Arc<Stack>, Message, Flow),
    transaction: Transaction,
    session: Session,
    answer: Option<(String, Remote)>,
}

/// Limits the addresses that a peer can make a dialog send to.
#[derive(Clone, Default)]
pub(crate) struct Peers {
    pub egress: Egress,
    /// The address lists of the line's trunks.
    pub networks: Vec<IpNet>,
}

/// A call to make.
pub struct Outgoing {
    pub flow: Flow,
    /// URIs.
    pub from: String,
    pub to: String,
    pub login: Option<Login>,
    pub call_id: Option<String>,
    pub peers: Peers,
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

/// An INVITE that we answer.
struct Served {
    number: u32,
    request: Request,
    transaction: TransactionEventSender,
    /// Our response made the offer.
    awaits_answer: bool,
}

struct Dialog {
    stack: Arc<Stack>,
    tag: String,
    route: Route,
    login: Option<Login>,
    peers: Peers,
    state: State,
    session: Session,
    events: Box<dyn Fn(Event) + Send + Sync>,
    inbox: mpsc::Sender<Input>,
    asking: JoinSet<()>,
    served: Option<Served>,
    /// The 200 of an incoming call, until its call says to send it.
    prepared: Option<Response>,
    /// Our first INVITE, once a response allows cancelling it.
    cancellable: Option<Request>,
    remote_number: u32,
    takes_update: bool,
    is_refreshing: bool,
    interval_s: u32,
    refresh: Instant,
    /// Set once the dialog is to end: when to give up ending it properly.
    ending: Option<Instant>,
}

/// The session interval that a message asks for.
fn interval_s(message: &Message) -> Option<u32> {
    message::decimal(message::trim(message.header("Session-Expires").split(';').next()?))
}

impl Invite {
    /// Takes the call with our audio at `media`, or refuses it for its offer or its timer.
    pub fn take(self, media: SocketAddr) -> Option<Incoming> {
        let mut session = Session::new(media);
        let answer = self.message.sdp().map(|offer| session.answer(offer));
        if let Some(extra) = too_brief(&self.message, &self.stack) {
            self.refuse(422, &extra);
        } else if matches!(answer, Some(None)) {
            self.refuse(488, "Warning: 305 tidegate \"Offer G.711 over RTP/AVP\"\r\n");
        } else {
            let transaction = self.stack.take(self.request.0, self.request.1, &self.flow);
            return Some(Incoming {
                invite: (self.stack, self.message, self.flow),
                transaction,
                session,
                answer: answer.flatten(),
            });
        }
        None
    }
}

fn too_brief(request: &Message, stack: &Stack) -> Option<String> {
    let is_brief = interval_s(request).is_some_and(|asked| asked < stack.session_min_s) && request.lists("Supported", "timer");
    is_brief.then(|| format!("Min-SE: {}\r\n", stack.session_min_s))
}

impl Incoming {
    pub fn host(&self) -> IpAddr {
        self.invite.2.host()
    }

    /// Says 100 Trying, and waits for [`Leg::answer`].
    pub fn start(self, peers: Peers, events: impl Fn(Event) + Send + Sync + 'static) -> Leg {
        let Self { invite: (stack, message, flow), mut transaction, session, answer } = self;
        let uri = |name| message.address(name).map_or("", |address| address.uri);
        let tag = random_text(20);
        let mut route = Route::new(flow, uri("To"), &tag, uri("From"));
        route.remote += &format!(";tag={}", message.tag("From").unwrap_or_default());
        (route.call_id, route.proxies) = (message.header("Call-ID").to_owned(), request::proxies(&message));
        route.follow_contact(&message);
        transaction.original.headers.unique_push(make_header("To", route.local.clone()));
        let (mut dialog, inbox) = Dialog::new(stack, tag, route, peers, session, Box::new(events));
        let recorded: String = message.lines("Record-Route").map(|line| format!("Record-Route: {line}\r\n")).collect();
        let accepted = dialog.accept(&transaction.original, &message, answer, &recorded);
        dialog.prepared = Some(accepted);
        let trying = dialog.response(&transaction.original, 100, "", "");
        dialog.serve(transaction, &message, trying);
        dialog.run(inbox)
    }
}

impl Stack {
    /// Makes a call with our audio at `media`.
    pub fn dial(self: &Arc<Self>, call: Outgoing, media: SocketAddr, events: impl Fn(Event) + Send + Sync + 'static) -> Leg {
        let tag = random_text(20);
        let mut route = Route::new(call.flow, &call.from, &tag, &call.to);
        route.call_id = call.call_id.unwrap_or(route.call_id);
        let (mut dialog, inbox) = Dialog::new(Arc::clone(self), tag, route, call.peers, Session::new(media), Box::new(events));
        (dialog.state, dialog.login) = (State::Calling, call.login);
        let offer = dialog.session.offer();
        dialog.ask(Method::Invite, &dialog.capabilities(), &offer);
        dialog.run(inbox)
    }
}

impl Dialog {
    fn new(
        stack: Arc<Stack>,
        tag: String,
        route: Route,
        peers: Peers,
        session: Session,
        events: Box<dyn Fn(Event) + Send + Sync>,
    ) -> (Self, mpsc::Receiver<Input>) {
        let (inbox, receiver) = mpsc::channel(INBOX_MAX);
        stack.dialogs.lock().insert(tag.clone(), (route.call_id.clone(), inbox.clone()));
        let dialog = Self {
            stack,
            tag,
            route,
            login: None,
            peers,
            state: State::Ringing,
            session,
            events,
            inbox,
            asking: JoinSet::new(),
            served: None,
            prepared: None,
            cancellable: None,
            remote_number: 0,
            takes_update: false,
            is_refreshing: false,
            interval_s: SESSION_S,
            refresh: Instant::now() + Duration::from_secs(SESSION_S.into()),
            ending: None,
        };
        (dialog, receiver)
    }

    fn run(mut self, mut inbox: mpsc::Receiver<Input>) -> Leg {
        let (held, mut dropped) = oneshot::channel();
        let leg = Leg { inbox: self.inbox.clone(), _held: held };
        Arc::clone(&self.stack).spawn(async move {
            let mut ping = Instant::now() + KEEP_ALIVE;
            while self.state != State::Over {
                tokio::select! {
                    biased;
                    Some(input) = inbox.recv() => self.take(input).await,
                    _ = &mut dropped, if self.ending.is_none() => self.ending = Some(Instant::now() + ENDING_MAX),
                    () = sleep_until(self.ending.unwrap_or(self.refresh)) => self.on_time().await,
                    () = sleep_until(ping) => {
                        self.route.flow.write(PING);
                        ping += KEEP_ALIVE;
                    }
                }
                if self.ending.is_some() {
                    self.step_towards_end().await;
                }
            }
        });
        leg
    }

    /// Audio never goes to a forbidden address. A peer behind a NAT names one, so the host of its SIP messages is used instead.
    fn report_media(&self, mut remote: Remote) {
        if !remote.address.ip().is_unspecified() && !self.peers.egress.allows(remote.address.ip()) {
            remote.address.set_ip(self.route.flow.host());
        }
        (self.events)(Event::Media(remote));
    }

    /// Tells the call, once, and ends the dialog as its state requires.
    fn end(&mut self, end: End) {
        if self.ending.is_none() {
            self.ending = Some(Instant::now() + ENDING_MAX);
            (self.events)(Event::Ended(end));
        }
    }

    async fn step_towards_end(&mut self) {
        match self.state {
            State::Ringing => self.refuse(503),
            State::Calling => {
                let Some(mut cancel) = self.cancellable.take() else { return };
                (cancel.method, cancel.body, self.state) = (Method::Cancel, Vec::new(), State::Cancelled);
                cancel.headers.retain(|header| {
                    matches!(
                        header,
                        Header::Via(_)
                            | Header::From(_)
                            | Header::To(_)
                            | Header::CallId(_)
                            | Header::CSeq(_)
                            | Header::MaxForwards(_)
                    )
                });
                let _written_by_us = cancel.cseq_header_mut().and_then(|sequence| sequence.mut_method(Method::Cancel).map(drop));
                let (stack, flow) = (Arc::clone(&self.stack), self.route.flow.clone());
                self.stack.spawn(async move { stack.ask(cancel, &flow, None, |_, _| {}).await });
            }
            // BYE must not overtake the ACK.
            State::Up if self.served.is_none() => {
                self.reconnect().await;
                self.state = State::Closing;
                self.ask(Method::Bye, "", "");
            }
            _ => {}
        }
    }

    fn refuse(&mut self, status: u16) {
        if let Some(served) = self.served.take() {
            let _timed_out = served.transaction.send(TransactionEvent::Respond(self.response(&served.request, status, "", "")));
        }
        self.state = State::Over;
    }

    /// A closed TCP connection is opened again, to the same host.
    async fn reconnect(&mut self) {
        if self.route.flow.is_closed() && self.route.flow.transport == Transport::Tcp {
            let port = message::host(self.route.proxies.first().unwrap_or(&self.route.target)).and_then(|(_, port)| port);
            let peer = SocketAddr::new(self.route.flow.host(), port.unwrap_or(5_060));
            let Some(target) = Target::parse(&format!("sip:{peer};transport=tcp"), &self.peers.egress) else { return };
            self.route.flow = self.stack.connect(&target).await.unwrap_or_else(|_| self.route.flow.clone());
        }
    }

    /// The flow of a request within the dialog. It leaves the first one only for another host of an address list.
    fn flow(&self, route: &Route) -> Flow {
        let named = message::host(route.proxies.first().unwrap_or(&route.target));
        let next = named.and_then(|(host, port)| Some(SocketAddr::new(host.parse().ok()?, port.unwrap_or(5_060))));
        let is_direct = |next: &SocketAddr| {
            let is_elsewhere =
                route.flow.transport == Transport::Udp && self.state != State::Calling && next.ip() != route.flow.host();
            is_elsewhere && self.peers.egress.allows(next.ip()) && self.peers.networks.iter().any(|own| own.contains(&next.ip()))
        };
        next.filter(is_direct).map_or_else(|| route.flow.clone(), |next| self.stack.datagrams(next))
    }

    fn capabilities(&self) -> String {
        format!("{}{ALLOW}Supported: timer\r\n", self.stack.contact("tidegate", self.route.flow.transport, ""))
    }

    fn ask(&mut self, method: Method, extra: &str, sdp: &str) {
        let (request, flow) = (self.route.next(&self.stack, &method.to_string(), extra, sdp), self.flow(&self.route));
        let (stack, login, inbox) = (Arc::clone(&self.stack), self.login.clone(), self.inbox.clone());
        while self.asking.try_join_next().is_some() {}
        self.asking.spawn(async move {
            let proceeding =
                |response, request: &Request| drop(inbox.try_send(Input::Proceeding(response, Box::new(request.clone()))));
            let response = match request {
                Some(request) => stack.ask(request, &flow, login.as_ref(), proceeding).await,
                None => None,
            };
            let _dialog_is_over = inbox.send(Input::Response(method, response)).await;
        });
    }

    fn response(&self, request: &Request, status: u16, extra: &str, sdp: &str) -> Response {
        let mut response = self.stack.endpoint.make_response(request, status.into(), Some(sdp.as_bytes().to_vec()));
        let lines = extra.lines().chain((!sdp.is_empty()).then_some("Content-Type: application/sdp"));
        response.headers.extend(
            lines.filter_map(|line| line.split_once(": ")).map(|(name, value)| make_header(name, value.to_owned())).collect(),
        );
        response
    }

    /// Sends a response to an INVITE, and follows its transaction, which repeats a final one until the ACK.
    fn serve(&mut self, mut transaction: Transaction, request: &Message, response: Response) {
        let (number, inbox) = (request.sequence().map_or(0, |(number, _)| number), self.inbox.clone());
        if response.status_code.code() < 300 {
            let (request, awaits_answer) = (transaction.original.clone(), request.sdp().is_none());
            self.served = Some(Served { number, request, transaction: transaction.tu_sender.clone(), awaits_answer });
        }
        self.stack.spawn(async move {
            let _closed_like_any_loss = transaction.respond(response).await;
            while let Some(SipMessage::Request(request)) = transaction.receive().await {
                let _dialog_is_over = inbox.send(Input::Served(number, Some(request))).await;
            }
            let _dialog_is_over = inbox.send(Input::Served(number, None)).await;
        });
    }

    /// The 200 to an INVITE or UPDATE. It starts the session timer anew.
    fn accept(&mut self, request: &Request, message: &Message, answer: Option<(String, Remote)>, extra: &str) -> Response {
        let sdp = match answer {
            Some((sdp, remote)) => {
                self.report_media(remote);
                sdp
            }
            None if message.method() == "INVITE" => self.session.offer(),
            None => String::new(),
        };
        let has_timers = message.lists("Supported", "timer");
        let peer_refreshes = has_timers && message::parameter(message.header("Session-Expires"), "refresher") != Some("uas");
        let peer_refreshes = peer_refreshes && interval_s(message).is_some();
        self.takes_update |= message.lists("Allow", "UPDATE");
        self.remote_number = message.sequence().map_or(0, |(number, _)| number);
        self.set_timer(interval_s(message).or(message::decimal(message.header("Min-SE")).max(Some(SESSION_S))), peer_refreshes);
        let required = if has_timers { "Require: timer\r\n" } else { "" };
        let timer = format!("Session-Expires: {};refresher={}\r\n", self.interval_s, if peer_refreshes { "uac" } else { "uas" });
        self.response(request, 200, &format!("{extra}{}{required}{timer}", self.capabilities()), &sdp)
    }

    /// A refresh that the peer owes and does not send may have been lost on the way, so we send one before the session expires.
    fn set_timer(&mut self, interval_s: Option<u32>, peer_refreshes: bool) {
        self.interval_s = interval_s.unwrap_or(SESSION_S).clamp(self.stack.session_min_s, 86_400);
        let interval = Duration::from_secs(self.interval_s.into());
        let early = if peer_refreshes { (interval / 3).min(Duration::from_secs(32)) } else { interval / 2 };
        self.refresh = Instant::now() + interval - early;
    }

    async fn on_time(&mut self) {
        self.refresh = Instant::now() + Duration::from_secs(3);
        if self.ending.is_some() {
            self.state = State::Over;
        } else if self.state == State::Up && self.served.is_none() && !std::mem::replace(&mut self.is_refreshing, true) {
            self.reconnect().await;
            let extra = format!("{}Session-Expires: {};refresher=uac\r\n", self.capabilities(), self.interval_s);
            let (method, sdp) =
                if self.takes_update { (Method::Update, String::new()) } else { (Method::Invite, self.session.offer()) };
            self.ask(method, &extra, &sdp);
        }
    }

    async fn take(&mut self, input: Input) {
        match input {
            Input::Answer => {
                if let Some((served, response)) = self.served.as_ref().zip(self.prepared.take()).filter(|_| self.ending.is_none()) {
                    let _timed_out = served.transaction.send(TransactionEvent::Respond(response));
                    self.state = State::Up;
                }
            }
            Input::Key(key) => self.ask(Method::Info, "Content-Type: application/dtmf-relay\r\n", &format!("Signal={key}\r\n")),
            Input::Request(_, _, flow) if !self.peers.egress.allows(flow.host()) => {}
            Input::Request(transaction, request, flow) => self.on_request(*transaction, &request, flow).await,
            Input::Served(number, request) if self.served.as_ref().is_some_and(|served| served.number == number) => {
                self.on_served(request)
            }
            Input::Proceeding(response, request) if self.state == State::Calling => {
                self.cancellable = Some(*request);
                response.sdp().and_then(Session::answered).into_iter().for_each(|remote| self.report_media(remote));
            }
            Input::Response(Method::Bye, _) => self.state = State::Over,
            Input::Response(Method::Info, _) => {}
            Input::Response(method, response) => self.on_response(method, response.as_ref()),
            Input::AcceptedAgain(response) => self.acknowledge(&response),
            Input::Served(..) | Input::Proceeding(..) => {}
        }
    }

    fn on_served(&mut self, request: Option<Request>) {
        match request {
            Some(cancel) if cancel.method == Method::Cancel && self.state == State::Ringing => {
                self.end(End::HungUp);
                self.refuse(487);
            }
            // It crossed our 200, so the caller follows it with ACK and BYE.
            Some(cancel) if cancel.method == Method::Cancel => {}
            Some(ack) if self.served.take().is_some_and(|served| served.awaits_answer) => match Session::answered(&ack.body) {
                Some(remote) => self.report_media(remote),
                None => self.end(End::Failed),
            },
            Some(_) => {}
            None => {
                self.served = None;
                self.end(End::Failed);
            }
        }
    }

    async fn on_request(&mut self, mut transaction: Transaction, request: &Message, flow: Flow) {
        let (number, method) = request.sequence().unwrap_or_default();
        let is_busy = self.state != State::Up || self.is_refreshing && !self.takes_update;
        let reply = |dialog: &Self, status, extra: &str| dialog.response(&transaction.original, status, extra, "");
        let response = match (method, too_brief(request, &self.stack)) {
            ("BYE", _) => {
                self.end(End::HungUp);
                if self.state == State::Ringing {
                    self.refuse(487);
                }
                self.state = State::Over;
                reply(self, 200, "")
            }
            _ if number < self.remote_number => reply(self, 500, ""),
            ("INVITE" | "UPDATE", _) if self.ending.is_some() => reply(self, 481, ""),
            ("INVITE" | "UPDATE", _) if is_busy || self.served.as_ref().is_some_and(|served| served.awaits_answer) => {
                reply(self, 491, "")
            }
            ("INVITE" | "UPDATE", Some(extra)) => reply(self, 422, &extra),
            ("INVITE" | "UPDATE", None) => match request.sdp().map(|offer| self.session.answer(offer)) {
                Some(None) => reply(self, 488, ""),
                answer => {
                    // A new request shows that our last 200 arrived, even if its ACK did not.
                    self.stop_serving();
                    self.route.flow = flow;
                    self.route.follow_contact(request);
                    self.accept(&transaction.original, request, answer.flatten(), "")
                }
            },
            ("INFO", _) => {
                key(request).into_iter().for_each(|key| (self.events)(Event::Key(key)));
                reply(self, 200, "")
            }
            _ => reply(self, 200, ALLOW),
        };
        if method == "INVITE" {
            self.serve(transaction, request, response);
        } else {
            let _closed_like_any_loss = transaction.respond(response).await;
        }
    }

    fn stop_serving(&mut self) {
        if let Some(served) = self.served.take() {
            let key = TransactionKey::from_request(&served.request, TransactionRole::Server);
            let _ended_already = key.map(|key| served.transaction.send(TransactionEvent::Terminate(key)).is_err());
        }
    }

    fn on_response(&mut self, method: Method, response: Option<&Message>) {
        let (status, is_first) =
            (response.and_then(Message::status).unwrap_or(503), matches!(self.state, State::Calling | State::Cancelled));
        self.is_refreshing = false;
        match response {
            Some(response) if status < 300 => {
                if is_first {
                    (self.route, self.state) = (self.answered_by(response), State::Up);
                    self.takes_update = response.lists("Allow", "UPDATE");
                }
                self.route.follow_contact(response);
                self.set_timer(
                    interval_s(response),
                    message::parameter(response.header("Session-Expires"), "refresher") == Some("uas"),
                );
                if method == Method::Invite {
                    self.acknowledge(response);
                    match response.sdp().and_then(Session::answered) {
                        Some(remote) => self.report_media(remote),
                        None if is_first => self.end(End::Failed),
                        None => {}
                    }
                }
                if is_first && self.ending.is_none() {
                    (self.events)(Event::Answered);
                }
            }
            _ if is_first => {
                self.end(End::Refused(status));
                self.state = State::Over;
            }
            None => self.end(End::Failed),
            _ if matches!(status, 408 | 481) => self.end(End::Failed),
            // Both sides sent an offer. The timer tries again in a moment.
            _ if status == 491 => {}
            // Whoever answers is still there.
            _ => self.set_timer(Some(self.interval_s), false),
        }
    }

    /// The dialog that a 200 to our first INVITE makes.
    fn answered_by(&self, response: &Message) -> Route {
        let mut route = self.route.clone();
        route.remote = response.header("To").to_owned();
        route.proxies = request::proxies(response).into_iter().rev().collect();
        route.follow_contact(response);
        route
    }

    /// A proxy may have rung several phones. Those that answer after the first are hung up.
    fn acknowledge(&mut self, response: &Message) {
        let is_fork = response.tag("To").as_deref() != message::parameter(&self.route.remote, "tag");
        let mut route = if is_fork { self.answered_by(response) } else { self.route.clone() };
        let (flow, number) = (self.flow(&route), response.sequence().map_or(0, |(number, _)| number));
        if matches!(self.state, State::Calling | State::Cancelled) {
            return;
        }
        route.request(&self.stack, (number, "ACK"), "", "").into_iter().for_each(|ack| flow.write(&ack.to_bytes()));
        if let Some(bye) = route.next(&self.stack, "BYE", "", "").filter(|_| is_fork && self.asking.len() < INBOX_MAX) {
            let stack = Arc::clone(&self.stack);
            self.asking.spawn(async move { drop(stack.ask(bye, &flow, None, |_, _| {}).await) });
        }
    }
}

impl Drop for Dialog {
    fn drop(&mut self) {
        self.end(End::Failed);
        self.stop_serving();
        self.stack.dialogs.lock().remove(&self.tag);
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
