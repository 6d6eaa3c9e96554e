//! Registers at a carrier (RFC 3261, section 10), and learns the route for outgoing calls (RFC 3608).

use super::digest::Login;
use super::flow::{Flow, KEEP_ALIVE, Target, Transport};
use super::message::{self, Message};
use super::random_text;
use super::request::Route;
use super::transaction::{T2, TIMEOUT};
use super::{Stack, check};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout, timeout_at};

const REGISTRATION_S: u32 = 600;

/// A registration's flow, and the URIs of its Service-Route.
pub(crate) type ServicePath = (Flow, Vec<String>);

/// What a registrar stores: a public address, and the parts of our contact for it.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Binding {
    address: String,
    user: String,
    listener: (SocketAddr, Transport),
    parameters: String,
}

/// Makes, renews and removes one [`Binding`].
pub(crate) struct Registrant {
    stack: Arc<Stack>,
    binding: Binding,
    server: Target,
    login: Login,
    route: Option<Route>,
    /// The address that last accepted it.
    registrar: Option<SocketAddr>,
    asked_s: u32,
    /// Before the next attempt, if this one fails.
    pause_s: u32,
}

impl Stack {
    /// What registering a user from here makes. `parameters` go into the contact's URI.
    pub(crate) fn binding(&self, server: &Target, user: &str, parameters: &str) -> Binding {
        let listener = (SocketAddr::new(self.advertised, self.port(server.transport)), server.transport);
        Binding { address: server.address_of(user), user: user.to_owned(), listener, parameters: parameters.to_owned() }
    }
}

impl Registrant {
    pub(crate) fn new(stack: Arc<Stack>, binding: Binding, server: Target, login: Login) -> Self {
        Self { stack, binding, server, login, route: None, registrar: None, asked_s: REGISTRATION_S, pause_s: 1 }
    }

    async fn ask_at(&mut self, peer: SocketAddr, expires_s: u32, patience: Duration) -> Result<(Flow, Message), String> {
        let Self { stack, binding: Binding { address, user, parameters, .. }, server, login, route, .. } = self;
        let flow = stack.connect_to(server, peer).await.map_err(|error| error.to_string())?;
        let route = route.get_or_insert_with(|| Route::new(flow.clone(), address, &random_text(12), address));
        (route.flow, route.target) = (flow.clone(), server.request_uri().replace(";user=phone", ""));
        let contact = super::contact("sip", user, stack.local_to(&flow), flow.transport, parameters);
        let extra = format!("{contact}Expires: {expires_s}\r\nSupported: path\r\n{}", check::ALLOW);
        let mut request = route.clone().request("REGISTER", extra, String::new());
        let response = timeout(patience, stack.ask(&mut request, Some(&*login), |_, _| {})).await.ok().flatten();
        stack.locator.note(peer, flow.transport, response.is_some());
        Ok((flow, response.ok_or("the server does not answer")?))
    }

    /// Stays with one of the server's addresses for as long as it works, because calls come from there.
    async fn ask(&mut self, expires_s: u32) -> Result<(Flow, Message), String> {
        let found = self.stack.resolve(&self.server).await;
        let mut peers = found.or_else(|error| self.registrar.map(|known| vec![known]).ok_or_else(|| error.to_string()))?;
        peers.sort_by_key(|peer| Some(*peer) != self.registrar);
        let mut result = Err("the server has no address".to_owned());
        for (tried, peer) in (1..).zip(&peers) {
            result = self.ask_at(*peer, expires_s, if tried < peers.len() { T2 } else { TIMEOUT }).await;
            if result.as_ref().is_ok_and(|(_, response)| !matches!(response.status(), Some(408 | 500..600))) {
                self.registrar = Some(*peer);
                break;
            }
        }
        result
    }

    /// Registers once, and gives the seconds that were granted.
    async fn register(&mut self) -> Result<(ServicePath, u32), String> {
        let (mut flow, mut response) = self.ask(self.asked_s).await?;
        if let Some(least_s) = response.number("Min-Expires").filter(|_| response.status() == Some(423)) {
            self.asked_s = least_s.clamp(self.asked_s, 7 * 86_400);
            (flow, response) = self.ask(self.asked_s).await?;
        }
        self.pause_s = response.number("Retry-After").unwrap_or(0).min(1_800).max(self.pause_s);
        match response.status().unwrap_or_default() {
            200..300 => {
                let (local, contacts) = (self.stack.local_to(&flow), response.contacts());
                let is_ours = |uri: &str| {
                    message::host(uri).is_some_and(|(host, port)| {
                        host.parse() == Ok(local.ip()) && port.unwrap_or(flow.transport.default_port()) == local.port()
                    })
                };
                // A border controller may have rewritten our contact. The shortest lifetime is safe then.
                let granted = contacts.iter().filter_map(|(uri, lifetime_s)| Some((!is_ours(uri), (*lifetime_s)?))).min();
                let granted_s = granted.map(|(_, lifetime_s)| lifetime_s).or(response.number("Expires"));
                Ok(((flow, response.uris("Service-Route")), granted_s.unwrap_or(self.asked_s).clamp(2, self.asked_s)))
            }
            401 | 403 | 407 => Err("the server refused the login; check username and password_file".to_owned()),
            status => Err(format!("the server answered with status {status}")),
        }
    }

    /// Keeps the binding alive for ever. `report` is told every result.
    pub(crate) async fn keep(&mut self, report: impl Fn(Result<ServicePath, String>)) {
        loop {
            let result = self.register().await;
            report(result.clone().map(|(path, _)| path));
            let Ok(((flow, _), granted_s)) = result else {
                sleep(Duration::from_secs(self.pause_s.into())).await;
                self.pause_s = (self.pause_s * 2).min(60);
                continue;
            };
            self.pause_s = 1;
            let renewal = Instant::now() + Duration::from_secs(granted_s.into()) / 2;
            let while_open = async {
                // A server that closes every connection must not be flooded.
                sleep(T2).await;
                while timeout(KEEP_ALIVE - T2, flow.closed()).await.is_err() {
                    flow.keep_alive();
                }
            };
            let _due_either_way = timeout_at(renewal, while_open).await;
        }
    }

    /// Removes the binding, if it was ever asked for. Those of other nodes stay.
    pub(crate) async fn unregister(&mut self) {
        if self.route.is_some() {
            let _expires_otherwise = self.ask(0).await;
        }
    }
}
