//! Requests that we send: built from a dialog's [`Route`], repeated with a login when challenged. Also registration.

use super::message::{self, Address, Message};
use super::transport::{Flow, PING, Target};
use super::{Stack, check};
use rsipstack::dialog::authenticate::{AuthRetry, Credential, handle_client_authenticate};
use rsipstack::sip::prelude::HeadersExt;
use rsipstack::sip::{Request, SipMessage};
use rsipstack::transaction::key::{TransactionKey, TransactionRole};
use rsipstack::transaction::{Transaction, random_text};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::provider::Secret;

/// A NAT forgets a silent path after half a minute.
pub const KEEP_ALIVE: Duration = Duration::from_secs(25);
/// Numbers between two requests of a dialog: challenges use those in between.
const SEQUENCE_STEP: u32 = 4;
const REGISTRATION_S: u64 = 600;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Login {
    pub username: String,
    pub password: Secret,
}

/// What a registrar stores: a public address, and our Contact header for it.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Binding {
    address: String,
    contact: String,
}

/// Makes, renews and removes one [`Binding`].
pub(crate) struct Registrant {
    stack: Arc<Stack>,
    binding: Binding,
    server: Target,
    login: Login,
    route: Option<Route>,
}

/// What the requests of one dialog have in common.
#[derive(Clone)]
pub struct Route {
    pub flow: Flow,
    pub call_id: String,
    /// The values of From and To.
    pub local: String,
    pub remote: String,
    pub target: String,
    pub proxies: Vec<String>,
    pub sequence: u32,
}

impl Route {
    pub fn new(flow: Flow, from: &str, tag: &str, to: &str) -> Self {
        let (local, remote) = (format!("<{from}>;tag={tag}"), format!("<{to}>"));
        Self { flow, call_id: random_text(24), local, remote, target: to.to_owned(), proxies: Vec::new(), sequence: 1 }
    }

    pub fn follow_contact(&mut self, message: &Message) {
        let contact = message.address("Contact").filter(|contact| message::host(contact.uri).is_some());
        self.target = contact.map_or_else(|| self.target.clone(), |contact| contact.uri.to_owned());
    }

    /// The next request. `extra` are whole header lines.
    pub fn next(&mut self, stack: &Stack, method: &str, extra: &str, sdp: &str) -> Option<Request> {
        self.sequence += SEQUENCE_STEP;
        self.request(stack, (self.sequence, method), extra, sdp)
    }

    pub fn request(&self, stack: &Stack, (number, method): (u32, &str), extra: &str, sdp: &str) -> Option<Request> {
        let Self { flow, call_id, local, remote, target, .. } = self;
        let via = format!("{} {}", flow.transport.name().to_uppercase(), stack.local(flow.transport));
        let proxies: String = self.proxies.iter().map(|proxy| format!("Route: <{proxy}>\r\n")).collect();
        let kind = if sdp.is_empty() || extra.contains("Content-Type") { "" } else { "Content-Type: application/sdp\r\n" };
        let text = format!(
            "{method} {target} SIP/2.0\r\nVia: SIP/2.0/{via};branch=z9hG4bK{};rport\r\n{proxies}Max-Forwards: 70\r\nFrom: {local}\r\n\
             To: {remote}\r\nCall-ID: {call_id}\r\nCSeq: {number} {method}\r\n{extra}{kind}Content-Length: {}\r\n\r\n{sdp}",
            random_text(16),
            sdp.len()
        );
        Request::try_from(text).ok()
    }
}

/// The URIs of Record-Route, in their order.
pub fn proxies(message: &Message) -> Vec<String> {
    message.list("Record-Route").filter_map(Address::parse).map(|proxy| proxy.uri.to_owned()).collect()
}

impl Stack {
    /// The final response to a request; none if it could not be sent. `proceeding` gets the others, with the request that they answer.
    pub(super) async fn ask(
        &self,
        request: Request,
        flow: &Flow,
        login: Option<&Login>,
        proceeding: impl Fn(Message, &Request),
    ) -> Option<Message> {
        let key = TransactionKey::from_request(&request, TransactionRole::Client).ok()?;
        let mut transaction = Transaction::new_client(key, request, Arc::clone(&self.endpoint), Some(flow.connection.clone()));
        transaction.destination = Some(flow.destination());
        transaction.send().await.ok()?;
        let mut retry = AuthRetry::new();
        loop {
            let SipMessage::Response(response) = transaction.receive().await? else { continue };
            let message = Message::read(&response.to_bytes())?;
            match (response.status_code.code(), login) {
                (..200, _) => proceeding(message, &transaction.original),
                (401 | 407, Some(login)) if retry.should_answer(&response) => {
                    let (username, password) = (login.username.clone(), login.password.expose().to_owned());
                    let credential = Credential { username, password, ..Credential::default() };
                    let number = transaction.original.cseq_header().ok()?.seq().ok()? + 1;
                    let Ok(again) = handle_client_authenticate(number, &transaction, response, &credential).await else {
                        return Some(message);
                    };
                    transaction = again;
                    transaction.send().await.ok()?;
                }
                _ => return Some(message),
            }
        }
    }

    /// The status of the final response to a request outside any dialog. It has no contact.
    pub(crate) async fn probe(
        &self,
        flow: Flow,
        (method, uri): (&str, &str),
        (from, to): (&str, &str),
        login: Option<&Login>,
    ) -> Option<u16> {
        let mut route = Route { target: uri.to_owned(), ..Route::new(flow, from, &random_text(12), to) };
        let request = route.next(self, method, "", "")?;
        self.ask(request, &route.flow, login, |_, _| {}).await?.status()
    }

    /// What registering here with a login makes. `parameters` go into the contact's URI.
    pub(crate) fn binding(&self, server: &Target, login: &Login, parameters: &str) -> Binding {
        Binding {
            address: server.address_of(&login.username),
            contact: self.contact(&login.username, server.transport, parameters),
        }
    }
}

impl Registrant {
    pub(crate) fn new(stack: Arc<Stack>, binding: Binding, server: Target, login: Login) -> Self {
        Self { stack, binding, server, login, route: None }
    }

    async fn ask(&mut self, expires_s: u64) -> Result<(Flow, Message), String> {
        let Self { stack, binding: Binding { address, contact }, server, login, route } = self;
        let flow = stack.connect(server).await.map_err(|error| error.to_string())?;
        let route = route.get_or_insert_with(|| Route::new(flow.clone(), address, &random_text(12), address));
        (route.flow, route.target) = (flow.clone(), server.uri.clone());
        let request = route.next(stack, "REGISTER", &format!("{contact}Expires: {expires_s}\r\n{}", check::ALLOW), "");
        let response = stack.ask(request.ok_or("the server's URI is not valid")?, &flow, Some(&*login), |_, _| {}).await;
        Ok((flow, response.ok_or("the server cannot be reached")?))
    }

    /// Registers once, and gives the seconds that were granted. A server may raise `asked_s` for the next attempt.
    async fn register(&mut self, asked_s: &mut u64) -> Result<(Flow, u64), String> {
        let (flow, response) = self.ask(*asked_s).await?;
        match response.status() {
            Some(200) => {
                let ours = self.stack.local(flow.transport).to_string();
                let granted = response.list("Contact").find(|contact| contact.contains(&ours));
                let granted =
                    granted.and_then(|contact| message::parameter(contact, "expires")).unwrap_or(response.header("Expires"));
                return Ok((flow, granted.parse().unwrap_or(*asked_s).clamp(2, *asked_s)));
            }
            Some(423) => *asked_s = response.header("Min-Expires").parse().unwrap_or(*asked_s).clamp(*asked_s, 86_400),
            Some(401 | 403 | 407) => return Err("the server refused the login; check username and password_file".to_owned()),
            Some(408) => return Err("the server does not answer".to_owned()),
            _ => {}
        }
        Err(format!("the server answered with status {}", response.status().unwrap_or_default()))
    }

    /// Keeps the binding alive for ever. `report` is told every result.
    pub(crate) async fn keep(&mut self, report: impl Fn(Result<&Flow, String>)) {
        let (mut asked_s, mut pause_s) = (REGISTRATION_S, 1);
        loop {
            let result = self.register(&mut asked_s).await;
            report(result.as_ref().map(|(flow, _)| flow).map_err(String::clone));
            let Ok((flow, granted_s)) = result else {
                tokio::time::sleep(Duration::from_secs(pause_s)).await;
                pause_s = (pause_s * 2).min(60);
                continue;
            };
            let (mut left, step) = (Duration::from_secs(granted_s) / 2, KEEP_ALIVE);
            while !left.is_zero() && !flow.is_closed() {
                tokio::time::sleep(left.min(step)).await;
                left = left.saturating_sub(step);
                flow.write(PING);
            }
            pause_s = 1;
        }
    }

    /// Removes the binding, if it was ever asked for. Those of other nodes stay.
    pub(crate) async fn unregister(&mut self) {
        if self.route.is_some() {
            let _expires_otherwise = self.ask(0).await;
        }
    }
}
