//! Requests that we send: built from a dialog's [`Route`], repeated until answered, and sent again with a login when challenged.

use super::Stack;
use super::digest::{Credentials, Login};
use super::flow::{Flow, Target, Transport};
use super::message::{self, Message};
use super::random_text;
use super::transaction::{T1, T2, TIMEOUT};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use tokio::time::{Instant, sleep_until, timeout};

const CHALLENGES_MAX: usize = 3;
/// From a provisional response to an INVITE until the next response.
const PROCEEDING_MAX: Duration = Duration::from_secs(300);

/// What the requests of one dialog have in common.
#[derive(Clone)]
pub(super) struct Route {
    pub flow: Flow,
    pub call_id: String,
    /// The values of From and To.
    pub local: String,
    pub remote: String,
    /// The request URI until the peer names a contact.
    pub target: String,
    pub contact: Option<String>,
    pub proxies: Vec<String>,
    sequence: Arc<AtomicU32>,
}

#[derive(Clone)]
pub(super) struct Request {
    pub route: Route,
    pub method: &'static str,
    pub number: u32,
    branch: String,
    /// Whole header lines.
    pub extra: String,
    pub credentials: String,
    pub body: String,
    /// How long it is repeated. A response is still taken after that.
    pub repeat_for: Duration,
}

fn new_branch() -> String {
    format!("z9hG4bK{}", random_text(16))
}

impl Route {
    pub(super) fn new(flow: Flow, from: &str, tag: &str, to: &str) -> Self {
        let (local, remote, target) = (format!("<{from}>;tag={tag}"), format!("<{to}>"), to.to_owned());
        Self { flow, call_id: random_text(24), local, remote, target, contact: None, proxies: Vec::new(), sequence: Arc::default() }
    }

    /// Its next request follows this CSeq.
    pub(super) fn after(self, number: u32) -> Self {
        Self { sequence: Arc::new(number.into()), ..self }
    }

    pub(super) fn follow_contact(&mut self, message: &Message) {
        if let Some(contact) = message.address("Contact").filter(|contact| message::host(contact.uri).is_some()) {
            self.contact = Some(contact.uri.to_owned());
        }
    }

    pub(super) fn remote_tag(&self) -> Option<&str> {
        message::parameter(&self.remote, "tag")
    }

    /// The URI at which the peer wants the requests of a dialog.
    pub(super) fn next_hop(&self) -> Option<&str> {
        self.remote_tag().and(self.proxies.first().or(self.contact.as_ref())).map(String::as_str)
    }

    /// The request URI and the values of Route. A strict router wants its own URI first (RFC 3261, section 12.2.1.1).
    fn uris(&self) -> (&String, Vec<&String>) {
        let target = self.contact.as_ref().unwrap_or(&self.target);
        match self.proxies.split_first() {
            Some((first, rest)) if !message::has_parameter(first, "lr") && self.contact.is_some() => {
                (first, rest.iter().chain([target]).collect())
            }
            _ => (target, self.proxies.iter().collect()),
        }
    }

    fn next_number(&self) -> u32 {
        self.sequence.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// The next request.
    pub(super) fn request(self, method: &'static str, extra: String, body: String) -> Request {
        let number = self.next_number();
        Request { extra, body, ..self.numbered(number, method) }
    }

    pub(super) fn numbered(self, number: u32, method: &'static str) -> Request {
        let (extra, credentials, body) = Default::default();
        Request { route: self, method, number, branch: new_branch(), extra, credentials, body, repeat_for: TIMEOUT }
    }
}

impl Request {
    /// An INVITE's CANCEL, or the ACK of its refusal.
    pub(super) fn companion(&self, method: &'static str) -> Self {
        Self { branch: self.branch.clone(), ..self.route.clone().numbered(self.number, method) }
    }

    pub(super) fn to_bytes(&self, stack: &Stack) -> Vec<u8> {
        let Self { route: Route { flow, call_id, local, remote, .. }, method, number, branch, credentials, .. } = self;
        let via = format!("{} {}", flow.transport.name().to_uppercase(), stack.local_to(flow));
        // The peer may send its own requests on this connection (RFC 5923).
        let alias = if flow.transport == Transport::Tls { ";alias" } else { "" };
        let (uri, proxies) = self.route.uris();
        let proxies: String = proxies.into_iter().flat_map(|proxy| ["Route: <", proxy, ">\r\n"]).collect();
        let text = format!(
            "{method} {uri} SIP/2.0\r\nVia: SIP/2.0/{via};branch={branch};rport{alias}\r\n{proxies}Max-Forwards: 70\r\nFrom: {local}\r\n\
             To: {remote}\r\nCall-ID: {call_id}\r\nCSeq: {number} {method}\r\nUser-Agent: Tidegate\r\n{credentials}{}",
            message::ending(&self.extra, &self.body)
        );
        text.into_bytes()
    }
}

impl Stack {
    /// The final response to a request; none if none came. `proceeding` gets the others, with the request that they answer.
    pub(super) async fn ask(
        &self,
        request: &mut Request,
        login: Option<&Login>,
        proceeding: impl Fn(Message, &Request),
    ) -> Option<Message> {
        let mut credentials = Credentials::default();
        for _ in 0..CHALLENGES_MAX {
            let response = self.transact(request, &proceeding).await?;
            let Some(login) = login.filter(|_| matches!(response.status(), Some(401 | 407)) && credentials.learn(&response)) else {
                return Some(response);
            };
            request.credentials = credentials.lines(login, request.method, request.route.uris().0);
            (request.number, request.branch) = (request.route.next_number(), new_branch());
        }
        self.transact(request, &proceeding).await
    }

    async fn transact(&self, request: &Request, proceeding: &impl Fn(Message, &Request)) -> Option<Message> {
        let (flow, bytes, is_invite) = (&request.route.flow, request.to_bytes(self), request.method == "INVITE");
        let (mut client, began) = (self.transactions.client(request.method, &request.branch), Instant::now());
        let (mut pause, mut again, mut until, mut is_proceeding) = (T1, began + T1, began + TIMEOUT, false);
        flow.write(&bytes);
        loop {
            let repeats = flow.transport == Transport::Udp && !is_proceeding && again < began + request.repeat_for;
            let response = tokio::select! {
                biased;
                response = client.responses.recv() => response?,
                () = sleep_until(until) => return None,
                // A peer that has the INVITE can answer it on another connection.
                () = flow.closed(), if !is_proceeding => return client.responses.try_recv().ok().filter(|last| last.status() >= Some(200)),
                () = sleep_until(again), if repeats => {
                    flow.write(&bytes);
                    pause = if is_invite { pause * 2 } else { (pause * 2).min(T2) };
                    again += pause;
                    continue;
                }
            };
            match response.status()? {
                ..200 if is_invite => {
                    (is_proceeding, until) = (true, Instant::now() + PROCEEDING_MAX);
                    proceeding(response, request);
                }
                ..200 => pause = T2,
                300.. if is_invite => {
                    let mut ack = request.companion("ACK");
                    ack.route.remote = response.header("To").to_owned();
                    client.acknowledge(&ack.to_bytes(self), flow);
                    return Some(response);
                }
                _ => return Some(response),
            }
        }
    }

    /// The status of the final response to a request outside any dialog. A REGISTER has no contact.
    pub(crate) async fn probe(
        &self,
        flow: Flow,
        (method, uri): (&'static str, &str),
        (from, to): (&str, &str),
        login: Option<&Login>,
    ) -> Option<u16> {
        let contact = if method == "REGISTER" {
            String::new()
        } else {
            super::contact("sip", "tidegate", self.local_to(&flow), flow.transport, "")
        };
        let route = Route { target: uri.to_owned(), ..Route::new(flow, from, &random_text(12), to) };
        self.ask(&mut route.request(method, contact, String::new()), login, |_, _| {}).await?.status()
    }

    /// Sends OPTIONS to a server's addresses until one is in service. Gives the last status; none if no address responds.
    pub(crate) async fn ping(self: &Arc<Self>, server: &Target, user: &str, patience: Duration) -> Option<u16> {
        let (uri, from, mut last) = (server.request_uri(), server.address_of(user), None);
        for peer in self.resolve(server).await.ok()? {
            let Ok(flow) = self.connect_to(server, peer).await else { continue };
            let status = timeout(patience, self.probe(flow, ("OPTIONS", &uri), (&from, &uri), None)).await.ok().flatten();
            self.locator.note(peer, server.transport, status.is_some());
            last = status.or(last);
            if status.is_some_and(|status| status != 503) {
                break;
            }
        }
        last
    }
}
