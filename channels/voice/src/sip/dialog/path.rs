//! Where a dialog's requests go. The peer chooses the port, but only among hosts that the line trusts.

use super::{Dialog, SavedDialog, State};
use crate::sip::Stack;
use crate::sip::flow::{Flow, Target, Transport, Writer};
use crate::sip::message;
use crate::sip::request::Route;
use futures_util::future::select_ok;
use ipnet::IpNet;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_channels::channel::Egress;
use tokio::time::Instant;

/// Limits the addresses that a peer can make a dialog send to.
#[derive(Clone, Default)]
pub(crate) struct Peers {
    pub egress: Egress,
    /// The address lists of the line's trunks.
    pub networks: Vec<IpNet>,
    /// Their servers, whose names and authorities a certificate may match.
    pub servers: Vec<Target>,
    pub observer: Option<Weak<dyn Observer>>,
}

/// Learns from dialogs what outlasts their calls. It must not block.
pub(crate) trait Observer: Send + Sync {
    /// A server wants no calls for so long (RFC 3261, section 21.5.4).
    fn unavailable(&self, server: SocketAddr, pause: Duration);

    /// A peer wants a call's requests at a host that is not trusted.
    fn unlisted(&self, peer: IpAddr, named: IpAddr);

    /// The dialog with this tag of ours is answered, has moved, or has ended.
    fn saved(&self, call_id: &str, tag: &str, dialog: Option<SavedDialog>);
}

impl Peers {
    pub(super) fn observer(&self) -> Option<Arc<dyn Observer>> {
        self.observer.as_ref()?.upgrade()
    }
}

fn is_private(host: IpAddr) -> bool {
    match host {
        IpAddr::V4(host) => host.is_private() || host.is_link_local() || matches!(host.octets(), [100, 64..128, ..]),
        IpAddr::V6(host) => host.is_unique_local() || host.is_unicast_link_local(),
    }
}

impl Dialog {
    /// After the answer, and when the peer may have moved.
    pub(super) fn report_path(&self) {
        let source = self.route.flow.host();
        let named = self.route.next_hop().and_then(|uri| message::host(uri)?.0.parse::<IpAddr>().ok());
        let is_ignored =
            !self.is_pinned && self.route.flow.transport == Transport::Udp && self.named_address(&self.route).is_none();
        // A peer behind a NAT names its private address, and is rightly reached at its source.
        if let Some(named) = named.filter(|named| is_ignored && (is_private(source) || !is_private(*named)))
            && let Some(observer) = self.peers.observer().filter(|_| self.peers.egress.allows(named))
        {
            observer.unlisted(source, named);
        }
        self.save();
    }

    /// Where the peer takes a new connection.
    pub(super) fn listening_address(&self) -> Option<SocketAddr> {
        let flow = &self.route.flow;
        let port = message::host(self.route.next_hop()?)?.1.unwrap_or(flow.transport.default_port());
        Some(self.named_address(&self.route).unwrap_or(SocketAddr::new(flow.host(), port)))
    }

    /// The address of the first Route or of Contact. Nothing if it is not trusted, like the private address of a peer behind a NAT.
    fn named_address(&self, route: &Route) -> Option<SocketAddr> {
        let (uri, flow) = (route.next_hop()?, &route.flow);
        let (host, port) = message::host(uri)?;
        // A name is not looked up. It stands for the host that sent it.
        let Ok(host) = host.parse::<IpAddr>() else { return Some(SocketAddr::new(flow.host(), port?)) };
        let is_listed = || self.peers.egress.allows(host) && self.peers.networks.iter().any(|own| own.contains(&host));
        (host == flow.host() || is_listed()).then(|| SocketAddr::new(host, port.unwrap_or(flow.transport.default_port())))
    }

    /// A route with the flow for its next request.
    pub(super) fn routed(&self, route: &Route) -> Route {
        let mut route = route.clone();
        let is_udp = |uri| message::parameter(uri, "transport").is_none_or(|named| named.eq_ignore_ascii_case("udp"));
        let may_move = matches!(route.flow.writer, Writer::Datagrams(_)) && !self.is_pinned && route.next_hop().is_some_and(is_udp);
        if let Some(address) = self.named_address(&route).filter(|_| may_move) {
            route.flow = self.stack.datagrams(address);
        }
        route
    }

    /// Without a TLS listener, the peer can reach us only over a connection of ours.
    pub(super) fn must_stay_connected(&self) -> bool {
        self.route.flow.transport == Transport::Tls
            && self.stack.bound_tls.is_none()
            && !self.has_recovered
            && self.ending.is_none()
    }

    /// A refresh shows the peer which connection now carries the dialog.
    pub(super) async fn on_closed(&mut self) {
        self.has_recovered = true;
        self.reconnect().await;
        if self.state == State::Up && !self.route.flow.is_closed() {
            self.refresh = Instant::now();
        }
    }

    /// Replaces a closed connection, if the peer takes a new one.
    pub(super) async fn reconnect(&mut self) {
        if self.route.flow.is_closed()
            && let Some(flow) = Box::pin(self.connect_again()).await
        {
            self.route.flow = flow;
        }
        if let Some(served) = self.served.as_mut().filter(|served| served.transaction.flow.is_closed()) {
            served.transaction.flow = self.route.flow.clone();
        }
    }

    async fn connect_again(&mut self) -> Option<Flow> {
        let (flow, egress) = (&self.route.flow, &self.peers.egress);
        let Writer::Stream(_, opened) = &flow.writer else { return None };
        if let Some(target) = opened
            && let Ok(flow) = self.stack.connect_to(&Target { egress: egress.clone(), ..Target::clone(target) }, flow.peer).await
        {
            return Some(flow);
        }
        self.stack.connect_again(&self.peers, self.route.next_hop()?, flow.transport, self.listening_address()?).await
    }
}

impl Stack {
    /// A new flow to a dialog's next hop. Its certificate may be for the host in `uri`, or for a trunk's server.
    pub(super) async fn connect_again(
        self: &Arc<Self>,
        peers: &Peers,
        uri: &str,
        transport: Transport,
        address: SocketAddr,
    ) -> Option<Flow> {
        let named = Target { transport, ..Target::parse(uri, &peers.egress)? };
        let servers = peers.servers.iter().filter(|server| [server.transport, transport] == [Transport::Tls; 2]);
        let mut identities: Vec<_> = servers
            .flat_map(|server| [server.clone(), Target { authorities: server.authorities.clone(), ..named.clone() }])
            .collect();
        if identities.is_empty() {
            identities.push(named);
        }
        identities.dedup_by(|one, other| (&one.host, &one.authorities) == (&other.host, &other.authorities));
        let (flow, _) = select_ok(identities.iter().map(|target| Box::pin(self.connect_to(target, address)))).await.ok()?;
        Some(flow)
    }
}
