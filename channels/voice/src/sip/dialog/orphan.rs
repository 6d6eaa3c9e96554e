//! What is saved of an answered dialog, so that its peer still gets a BYE after the node has died.

use super::path::Peers;
use super::{Dialog, State};
use crate::sip::Stack;
use crate::sip::digest::Login;
use crate::sip::flow::{Transport, Writer};
use crate::sip::request::Route;
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::sync::Arc;

/// The BYE follows this CSeq, which is above any that the dialog has used. The numbers may have gaps (RFC 3261, section 12.2.2).
const BYE_NUMBER: u32 = 1_000_000;

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct SavedDialog {
    call_id: String,
    /// Where a new flow reaches the peer.
    peer: SocketAddr,
    transport: String,
    local: String,
    remote: String,
    target: String,
    proxies: Vec<String>,
}

impl Dialog {
    /// Tells the observer where the dialog's requests go now.
    pub(super) fn save(&self) {
        let Some(observer) = self.peers.observer().filter(|_| self.state == State::Up) else { return };
        let route = self.routed(&self.route);
        let peer = match route.flow.writer {
            Writer::Datagrams(_) | Writer::Stream(_, Some(_)) => Some(route.flow.peer),
            // The port of an accepted connection does not listen.
            Writer::Stream(_, None) => self.listening_address(),
            Writer::Tunnel(..) => None,
        };
        let Route { flow, call_id, local, remote, target, contact, proxies, .. } = route;
        let transport = flow.transport.name().to_owned();
        let target = contact.unwrap_or(target);
        observer.saved(
            &self.route.call_id,
            &self.tag,
            peer.map(|peer| SavedDialog { call_id, peer, transport, local, remote, target, proxies }),
        );
    }
}

impl Stack {
    /// Ends a dialog that no node holds any more.
    pub(crate) async fn hang_up(self: Arc<Self>, saved: SavedDialog, peers: Peers, login: Option<Login>) {
        let SavedDialog { call_id, peer, transport, local, remote, target, proxies } = saved;
        let Some(transport) = [Transport::Udp, Transport::Tcp, Transport::Tls].into_iter().find(|own| own.name() == transport)
        else {
            return;
        };
        let Some(flow) = self.connect_again(&peers, proxies.first().unwrap_or(&target), transport, peer).await else { return };
        let mut route = Route::new(flow, "", "", &target).after(BYE_NUMBER);
        route.call_id = call_id;
        route.local = local;
        route.remote = remote;
        route.contact = Some(target);
        route.proxies = proxies;
        let mut bye = route.request("BYE", String::new(), String::new());
        self.ask(&mut bye, login.as_ref(), |_, _| {}).await;
    }
}
