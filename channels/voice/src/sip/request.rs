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

    /// Keeps a registration alive for ever. `report` is told every result.
    pub async fn register(self: Arc<Self>, server: Target, login: Login, report: impl Fn(Result<&Flow, String>)) {
        let (mut known, mut asked_s, mut pause_s) = (None::<Route>, REGISTRATION_S, 1);
        let own = server.with_user(&login.username);
        let own = own.split(';').next().unwrap_or_default();
        loop {
            let attempt = async {
                let flow = self.connect(&server).await.map_err(|error| error.to_string())?;
                let route = known.get_or_insert_with(|| Route::new(flow.clone(), own, &random_text(12), own));
                (route.flow, route.target) = (flow.clone(), server.uri.clone());
                let contact = self.contact(&login.username, flow.transport);
                let request = route.next(&self, "REGISTER", &format!("{contact}Expires: {asked_s}\r\n{}", check::ALLOW), "");
                let response = self.ask(request.ok_or("the server's URI is not valid")?, &flow, Some(&login), |_, _| {}).await;
                let response = response.ok_or("the server cannot be reached")?;
                match response.status() {
                    Some(200) => {
                        let ours = self.local(flow.transport).to_string();
                        let granted = response.list("Contact").find(|contact| contact.contains(&ours));
                        let granted = granted
                            .and_then(|contact| message::parameter(contact, "expires"))
                            .unwrap_or(response.header("Expires"));
                        return Ok((flow, granted.parse().unwrap_or(asked_s).clamp(2, asked_s)));
                    }
                    Some(423) => asked_s = response.header("Min-Expires").parse().unwrap_or(asked_s).clamp(asked_s, 86_400),
                    Some(401 | 403 | 407) => {
                        return Err("the server refused the login; check username and password_file".to_owned());
                    }
                    Some(408) => return Err("the server does not answer".to_owned()),
                    _ => {}
                }
                Err(format!("the server answered with status {}", response.status().unwrap_or_default()))
            };
            let result: Result<(Flow, u64), String> = attempt.await;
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
}
