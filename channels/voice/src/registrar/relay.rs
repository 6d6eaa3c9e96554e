//! Reaches a phone that registered, or dialled a consultation, at another node.
//!
//! Only that node can pass the phone's NAT or use its connection. So the node of the call opens a tunnel over the cluster's
//! transport, and the phone's node relays the SIP messages. Audio goes directly.

use super::party;
use crate::exchange::Exchange;
use crate::line::{Line, LineId};
use crate::sip::{Flow, Invite, Message, Outgoing, Transport, random_text};
use futures_util::future::join_all;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::{NodeId, SeatId};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

/// The first byte of these requests between nodes.
pub(crate) const REQUEST_MARK: u8 = b'R';
const LOCATE_MAX: Duration = Duration::from_secs(1);
/// A quiet tunnel is renewed or closed after this time.
const QUIET: Duration = Duration::from_secs(5);
/// A relay that is not renewed ends.
const LEASE: Duration = Duration::from_secs(60);
const QUEUE_MAX: usize = 64;
/// Calls that a phone makes through one tunnel; older ones are forgotten.
const CALLS_MAX: usize = 16;

/// Both maps are keyed by the tunnel's name. For a call to the phone, that is its Call-ID.
#[derive(Default)]
pub(super) struct Relays {
    /// For calls on this node.
    tunnels: Mutex<HashMap<String, Tunnel>>,
    /// For phones on this node.
    relays: Mutex<HashMap<String, Relay>>,
}

/// The phone's address and node, and where its messages go.
type Tunnel = (SocketAddr, NodeId, mpsc::Sender<Message>);

struct Relay {
    node: NodeId,
    flow: Flow,
    username: String,
    /// The Call-IDs of calls that the phone has made meanwhile.
    calls: Vec<String>,
    to_node: mpsc::Sender<Vec<u8>>,
    opened: Instant,
    renewed: Instant,
}

#[derive(Clone, Deserialize, Serialize)]
struct PhoneId {
    line: LineId,
    key: String,
}

/// Where a phone is reached.
#[derive(Deserialize, Serialize)]
pub(crate) struct Location {
    phone: PhoneId,
    node: NodeId,
    contact: String,
    peer: SocketAddr,
    transport: String,
    /// That node's address, as the phone knows it.
    local: SocketAddr,
    registered_ms: u64,
    /// Only on that node.
    #[serde(skip)]
    flow: Option<Flow>,
}

#[derive(Deserialize, Serialize)]
enum Request {
    Locate(PhoneId),
    Unregister {
        key: String,
        contact: String,
    },
    /// Opens a tunnel for a call that the phone makes.
    Open {
        tunnel: String,
        location: Location,
    },
    /// Opens or renews a relay.
    ToPhone {
        tunnel: String,
        node: NodeId,
        phone: PhoneId,
        message: Option<Vec<u8>>,
    },
    FromPhone {
        tunnel: String,
        message: Vec<u8>,
    },
    Close {
        tunnel: String,
    },
}

impl Relays {
    pub(super) fn has_tunnel_to(&self, peer: SocketAddr) -> bool {
        self.tunnels.lock().values().any(|(own, ..)| *own == peer)
    }
}

/// Whether a call to a phone goes through a node that is not heard.
pub(crate) fn is_cut_off(exchange: &Exchange, call_id: &str) -> bool {
    let node = exchange.registrar.relays.tunnels.lock().get(call_id).map(|(_, node, _)| *node);
    node.is_some_and(|node| !exchange.node.hears(node))
}

fn ask<T: DeserializeOwned>(exchange: &Exchange, node: NodeId, request: &Request) -> impl Future<Output = Option<T>> + use<T> {
    let asked = exchange.node.ask(node, [vec![REQUEST_MARK], serde_json::to_vec(request).unwrap_or_default()].concat());
    async move { serde_json::from_slice(&asked.await?).ok() }
}

/// The registrations of a seat's phone at all nodes, newest first.
pub(crate) async fn locate(exchange: &Exchange, line: &Line, seat: SeatId) -> Vec<Location> {
    let Some(phone) = line.phone_keys.get(&seat).map(|key| PhoneId { line: line.id(), key: key.clone() }) else {
        return Vec::new();
    };
    let request = Request::Locate(phone.clone());
    let asked: Vec<_> =
        exchange.node.others().into_iter().map(|node| timeout(LOCATE_MAX, ask::<Location>(exchange, node, &request))).collect();
    let mut all: Vec<_> = join_all(asked).await.into_iter().flatten().flatten().chain(locate_here(exchange, phone)).collect();
    all.sort_by_key(|location| Reverse(location.registered_ms));
    all
}

fn locate_here(exchange: &Exchange, phone: PhoneId) -> Option<Location> {
    let line = exchange.last_version(phone.line)?;
    let binding = exchange.registrar.bindings.get(&line, &phone.key)?;
    let flow = binding.flow(&line.listener.stack);
    Some(Location { contact: binding.contact, registered_ms: binding.registered_ms, ..Location::new(exchange, &line, phone, flow) })
}

/// Removes a binding at the other nodes. It expires at those that do not hear.
pub(super) fn unregister(exchange: &Exchange, key: &str, contact: &str) {
    let request = Request::Unregister { key: key.to_owned(), contact: contact.to_owned() };
    exchange.node.others().into_iter().for_each(|node| drop(tokio::spawn(ask::<()>(exchange, node, &request))));
}

impl Location {
    /// At this node, without a registration.
    fn new(exchange: &Exchange, line: &Line, phone: PhoneId, flow: Flow) -> Self {
        Self {
            phone,
            node: exchange.node.id(),
            contact: String::new(),
            peer: flow.peer,
            transport: flow.transport.name().to_owned(),
            local: line.listener.stack.local_to(&flow),
            registered_ms: 0,
            flow: Some(flow),
        }
    }

    /// A call to it, which shows the number `from`.
    pub(crate) fn outgoing(self, exchange: &Arc<Exchange>, line: &Arc<Line>, from: &str) -> Outgoing {
        let call_id = random_text(24);
        let flow = self.flow.clone().unwrap_or_else(|| self.open_tunnel(Arc::clone(exchange), line, call_id.clone()));
        let from = format!("sip:{from}@{}", line.config.settings.phone_domain.clone().unwrap_or_else(|| self.local.to_string()));
        Outgoing { call_id: Some(call_id), is_pinned: true, ..Outgoing::new(flow, from, self.contact, line.peers()) }
    }

    fn open_tunnel(&self, exchange: Arc<Exchange>, line: &Line, tunnel: String) -> Flow {
        let transport = [Transport::Tcp, Transport::Tls].into_iter().find(|own| own.name() == self.transport);
        let stack = Arc::clone(&line.listener.stack);
        let (flow, mut sent) = stack.tunnel(self.peer, transport.unwrap_or(Transport::Udp), self.local);
        let ((inbox, mut received), own, node, phone) = (mpsc::channel(QUEUE_MAX), flow.clone(), self.node, self.phone.clone());
        exchange.registrar.relays.tunnels.lock().insert(tunnel.clone(), (self.peer, node, inbox));
        tokio::spawn(async move {
            let mut renewed = Instant::now();
            loop {
                let message = tokio::select! {
                    message = sent.recv() => message,
                    Some(message) = received.recv() => {
                        stack.receive(message, &own);
                        continue;
                    }
                    () = tokio::time::sleep_until(renewed + QUIET) => None,
                };
                // No dialog or transaction holds the flow any more.
                if message.is_none() && sent.sender_strong_count() == 1 && sent.is_empty() {
                    break;
                }
                let request = Request::ToPhone { tunnel: tunnel.clone(), node: exchange.node.id(), phone: phone.clone(), message };
                ask::<()>(&exchange, node, &request).await;
                renewed = Instant::now();
            }
            exchange.registrar.relays.tunnels.lock().remove(&tunnel);
            ask::<()>(&exchange, node, &Request::Close { tunnel }).await;
        });
        flow
    }
}

/// Passes a phone's consultation to the node of its first call, which checks the login again. None if that node does not take it.
pub(crate) async fn pass_on(
    exchange: &Arc<Exchange>,
    line: &Line,
    seat: SeatId,
    node: Option<NodeId>,
    invite: &Invite,
) -> Option<()> {
    let (flow, tunnel) = (&invite.flow, random_text(24));
    let node = node.filter(|node| *node != exchange.node.id() && !flow.is_tunnel())?;
    let phone = PhoneId { line: line.id(), key: line.phone_keys.get(&seat)?.clone() };
    let location = Location::new(exchange, line, phone.clone(), flow.clone());
    ask::<bool>(exchange, node, &Request::Open { tunnel: tunnel.clone(), location }).await?;
    let mut relays = exchange.registrar.relays.relays.lock();
    let mut relay = open_relay(exchange, &tunnel, node, &phone, flow.clone())?;
    relay.calls.push(invite.message.header("Call-ID").to_owned());
    relay.to_node.try_send(invite.message.to_bytes()).ok()?;
    relays.insert(tunnel, relay);
    Some(())
}

fn open_relay(exchange: &Arc<Exchange>, tunnel: &str, node: NodeId, phone: &PhoneId, flow: Flow) -> Option<Relay> {
    let line = exchange.last_version(phone.line)?;
    let (username, _) = line.config.phone_logins.iter().find(|(_, (seat, _))| line.phone_keys[seat] == phone.key)?;
    let (to_node, mut messages) = mpsc::channel(QUEUE_MAX);
    let (exchange, tunnel) = (Arc::clone(exchange), tunnel.to_owned());
    tokio::spawn(async move {
        let relays = &exchange.registrar.relays.relays;
        loop {
            let is_open = tokio::select! {
                Some(message) = messages.recv() => {
                    ask(&exchange, node, &Request::FromPhone { tunnel: tunnel.clone(), message }).await != Some(false)
                }
                () = sleep(QUIET) => true,
            };
            if !is_open || relays.lock().get(&tunnel).is_none_or(|relay| relay.renewed.elapsed() > LEASE) {
                break;
            }
        }
        relays.lock().remove(&tunnel);
    });
    let now = Instant::now();
    Some(Relay { node, flow, username: username.clone(), calls: Vec::new(), to_node, opened: now, renewed: now })
}

/// Passes a phone's message to the node of its call, if that is another one.
pub(crate) fn relays(exchange: &Exchange, message: &Message, flow: &Flow) -> bool {
    let (mut all, call_id) = (exchange.registrar.relays.relays.lock(), message.header("Call-ID"));
    let mut own: Vec<_> = all.iter_mut().filter(|(_, relay)| relay.flow.host() == flow.host()).collect();
    if let Some((_, relay)) =
        own.iter_mut().find(|(tunnel, relay)| *tunnel == call_id || relay.calls.iter().any(|own| own == call_id))
    {
        if message.status().is_none() && relay.flow.transport == flow.transport {
            relay.flow = flow.clone();
        }
        drop(relay.to_node.try_send(message.to_bytes()));
        return true;
    }
    // A call that the phone makes during another is a consultation, which only the node of the first can connect.
    let is_consulting = |relay: &&mut Relay| {
        let is_new_call = relay.flow.peer == flow.peer && message.method() == "INVITE" && message.tag("To").is_none();
        is_new_call && party(message, "From").0 == relay.username && exchange.node.hears(relay.node)
    };
    let Some(relay) = own.into_iter().map(|(_, relay)| relay).filter(is_consulting).max_by_key(|relay| relay.opened) else {
        return false;
    };
    relay.calls.insert(0, call_id.to_owned());
    relay.calls.truncate(CALLS_MAX);
    drop(relay.to_node.try_send(message.to_bytes()));
    true
}

/// Answers another node's request, given without its mark.
pub(crate) fn answer_node(exchange: &Arc<Exchange>, request: &[u8]) -> Option<Vec<u8>> {
    let Relays { tunnels, relays } = &exchange.registrar.relays;
    match serde_json::from_slice(request).ok()? {
        Request::Locate(phone) => return serde_json::to_vec(&locate_here(exchange, phone)?).ok(),
        Request::Open { tunnel, location } => {
            let line = exchange.last_version(location.phone.line)?;
            location.open_tunnel(Arc::clone(exchange), &line, tunnel);
            return serde_json::to_vec(&true).ok();
        }
        Request::FromPhone { tunnel, message } => {
            let message = Message::read(&message)?;
            let is_open = tunnels.lock().get(&tunnel).map(|(.., inbox)| inbox.try_send(message).is_ok()).is_some();
            return serde_json::to_vec(&is_open).ok();
        }
        Request::ToPhone { tunnel, node, phone, message } => {
            let mut relays = relays.lock();
            let mut relay = relays
                .remove(&tunnel)
                .or_else(|| open_relay(exchange, &tunnel, node, &phone, locate_here(exchange, phone.clone())?.flow?))?;
            if relay.flow.is_closed() {
                relay.flow = locate_here(exchange, phone).and_then(|location| location.flow).unwrap_or(relay.flow);
            }
            message.iter().for_each(|message| relay.flow.write(message));
            relays.insert(tunnel, Relay { renewed: Instant::now(), ..relay });
        }
        Request::Unregister { key, contact } => exchange.registrar.bindings.remove(&key, &contact),
        Request::Close { tunnel } => drop(relays.lock().remove(&tunnel)),
    }
    None
}
