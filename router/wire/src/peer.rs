//! A peer: which of its connections is used, and what outlives them.
//!
//! Both nodes may dial, so there can be two connections between them for a while. The node with the smaller id decides: it uses the
//! newest, says so on it ([`Frame::Prefer`]), and closes the older one after a pause in which what was on its way still arrives.
//! The other node follows, and until it is told uses what there is. A later process of the same node replaces an earlier one at
//! once, and an earlier one is refused from then on: two processes with one identity cannot both stay.

use crate::conn::Conn;
use crate::core::Core;
use crate::frame::{Beat, Frame, Prefer, Said};
use crate::link::{Ended, LinkId};
use crate::links::{LinkCore, LinkHandle, Links};
use crate::outbox::wait_for;
use crate::parting::{Cause, Parting};
use crate::view::{PeerView, Standing, count};
use bytes::Bytes;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tidegate_model::{CellId, Millis, NodeId, Term, Timestamp};
use tokio::sync::Notify;
use tokio::task::AbortHandle;

/// What a peer's beat weighs beside its bodies.
const SAID_BYTES: usize = 16;

/// One peer, connected or not.
#[derive(Debug)]
pub(crate) struct Peer {
    pub node: NodeId,
    pub links: Links,
    state: Mutex<State>,
    unsaid: Mutex<Unsaid>,
    /// A connection came or went, or another one is wanted.
    changed: Notify,
    /// The task that dials.
    keeper: Mutex<Option<AbortHandle>>,
}

#[derive(Debug)]
struct State {
    address: Option<SocketAddr>,
    incarnation: u64,
    release: String,
    current: Option<Arc<Conn>>,
    /// Connected too, not used: replaced, or not preferred yet.
    others: Vec<Arc<Conn>>,
    standing: Standing,
    connections: u64,
    /// A new connection is wanted though there is one: keys have changed.
    renew: bool,
}

/// What cells say at the next tick.
#[derive(Debug, Default)]
struct Unsaid {
    said: Vec<Said>,
    bytes: usize,
}

impl Peer {
    pub fn new(node: NodeId) -> Arc<Self> {
        let state = State {
            address: None,
            incarnation: 0,
            release: String::new(),
            current: None,
            others: Vec::new(),
            standing: Standing::Strange,
            connections: 0,
            renew: false,
        };
        let (links, unsaid, changed) = (Links::default(), Mutex::default(), Notify::new());
        Arc::new(Self { node, links, state: Mutex::new(state), unsaid, changed, keeper: Mutex::default() })
    }

    /// Starts the task that dials, once.
    pub fn keep(&self, start: impl FnOnce() -> AbortHandle) {
        self.keeper.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert_with(start);
    }

    /// Dials no more.
    pub fn stop(&self) {
        if let Some(keeper) = self.keeper.lock().unwrap_or_else(PoisonError::into_inner).take() {
            keeper.abort();
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn address(&self) -> Option<SocketAddr> {
        self.state().address
    }

    pub fn set_address(&self, address: SocketAddr) {
        self.state().address = Some(address);
        self.changed.notify_waiters();
    }

    /// The connection that is used.
    pub fn current(&self) -> Option<Arc<Conn>> {
        self.state().current.clone()
    }

    /// Every connection that stands.
    pub fn connections(&self) -> Vec<Arc<Conn>> {
        let state = self.state();
        state.current.iter().chain(&state.others).cloned().collect()
    }

    /// Waits until a connection is wanted: there is none and an address is known, or keys have changed.
    pub async fn wanted(&self) {
        wait_for(&self.changed, || {
            let state = self.state();
            (state.address.is_some() && (state.current.is_none() || state.renew)).then_some(())
        })
        .await;
    }

    /// Waits until none is wanted any more.
    pub async fn satisfied(&self) {
        wait_for(&self.changed, || {
            let state = self.state();
            (state.current.is_some() && !state.renew).then_some(())
        })
        .await;
    }

    /// A new connection should take the place of the one that there is.
    pub fn renew(&self) {
        let mut state = self.state();
        state.renew = state.current.is_some();
        drop(state);
        self.changed.notify_waiters();
    }

    /// Takes a connection that was greeted into use.
    pub fn adopt(&self, core: &Arc<Core>, conn: &Arc<Conn>) -> Result<(), Parting> {
        let mut state = self.state();
        let (theirs, known) = (conn.incarnation(), state.incarnation);
        // An address holds one process, so a smaller number there is a restart after the node's clock was set back.
        let is_restart = theirs < known && state.current.is_none() && state.address == Some(conn.quic.remote_address());
        if theirs < known && !is_restart && !planted!(EarlierProcessTaken) {
            let text =
                format!("two processes use the identity of node {}: {theirs} connected after its successor {known}", self.node);
            return Err(Parting::new(Cause::Superseded, text));
        }
        let mut older = Vec::new();
        if theirs > known || is_restart {
            older.extend(state.current.take());
            older.append(&mut state.others);
            state.incarnation = theirs;
            self.links.begin(theirs, core.now());
        }
        state.address = Some(conn.quic.remote_address());
        state.release.clone_from(&conn.hello.release);
        state.connections += 1;
        state.renew = false;
        if core.node() < self.node || state.current.is_none() {
            self.switch(core, &mut state, conn);
        } else {
            state.others.push(conn.clone());
        }
        drop(state);
        for old in older {
            let text = format!("a newer process of node {} connected from {}", self.node, conn.quic.remote_address());
            old.part(Parting::new(Cause::Superseded, text));
        }
        self.told(core);
        Ok(())
    }

    /// The peer prefers this connection.
    pub fn prefer(&self, core: &Arc<Core>, conn: &Arc<Conn>) {
        let mut state = self.state();
        let Some(at) = state.others.iter().position(|other| Arc::ptr_eq(other, conn)) else { return };
        state.others.remove(at);
        self.switch(core, &mut state, conn);
    }

    /// Uses `conn` from now on.
    fn switch(&self, core: &Arc<Core>, state: &mut State, conn: &Arc<Conn>) {
        let old = state.current.replace(conn.clone());
        state.standing = Standing::Up { since: old.as_ref().map_or(core.now(), |_| state.standing.since()) };
        self.links.attach(conn);
        if core.node() > self.node {
            state.others.extend(old);
            return;
        }
        // It is the first frame behind the greeting, so there is room.
        let _ = conn.control().push(Frame::Prefer(Prefer {}), 0);
        if let Some(old) = old {
            state.others.push(old.clone());
            let pause = core.pace().retire;
            tokio::spawn(async move {
                let stands = tokio::time::timeout(pause, old.quic.closed()).await.is_err();
                // It is in use again when the newer one was lost meanwhile.
                if stands && !old.peer.current().is_some_and(|current| Arc::ptr_eq(&current, &old)) {
                    old.part(Parting::new(Cause::Replaced, "a newer connection replaced this one"));
                }
            });
        }
    }

    /// A connection has ended.
    pub fn lost(&self, core: &Arc<Core>, conn: &Arc<Conn>, why: Parting) {
        let mut state = self.state();
        state.others.retain(|other| !Arc::ptr_eq(other, conn));
        if !state.current.as_ref().is_some_and(|current| Arc::ptr_eq(current, conn)) {
            return;
        }
        state.current = None;
        if let Some(next) = state.others.pop() {
            self.switch(core, &mut state, &next);
            return;
        }
        state.standing = Standing::Down { since: core.now(), why };
        self.links.detach(core.now());
        drop(state);
        self.told(core);
    }

    /// The peer said goodbye.
    pub fn leaving(&self, core: &Core) {
        let mut state = self.state();
        if state.current.is_some() {
            state.standing = Standing::Leaving { since: core.now() };
        }
        drop(state);
        self.told(core);
    }

    pub fn is_leaving(&self) -> bool {
        matches!(self.state().standing, Standing::Leaving { .. })
    }

    /// Tells whoever waits or listens that the peer stands otherwise.
    fn told(&self, core: &Core) {
        self.changed.notify_waiters();
        if let Some(listener) = core.listener() {
            listener.changed(&self.view(core.now()));
        }
    }

    /// Opens a link over the connection that is used; nothing when there is none.
    pub fn open_link(&self, core: &Core, cell: CellId, term: Term) -> Option<LinkHandle> {
        // The lock holds the connection in place until the link stands in the table.
        let state = self.state();
        state.current.as_deref().map(|current| self.links.open(core, current, cell, term))
    }

    /// Takes a link that the peer opened by a frame on `conn`.
    pub fn accept_link(&self, core: &Core, conn: &Conn, id: LinkId) -> Result<Arc<LinkCore>, Ended> {
        let state = self.state();
        self.links.accept(core, conn, state.current.as_deref(), id)
    }

    /// Something for the next beat; whether there was room for it.
    pub fn say(&self, core: &Core, cell: CellId, body: Bytes) -> bool {
        let mut unsaid = self.unsaid.lock().unwrap_or_else(PoisonError::into_inner);
        let bytes = unsaid.bytes + body.len() + SAID_BYTES;
        if bytes > core.limits().beat_bytes {
            count(&core.tally.unsaid, 1);
            return false;
        }
        unsaid.bytes = bytes;
        unsaid.said.push(Said { cell: cell.0, body });
        true
    }

    /// Sends what the cells have to say. Without a connection it is forgotten: by the next tick they will say something newer.
    pub fn beat(&self, core: &Core) {
        let Unsaid { said, bytes } = std::mem::take(&mut *self.unsaid.lock().unwrap_or_else(PoisonError::into_inner));
        let lost = said.len() as u64;
        let sent = self.current().is_some_and(|conn| {
            // Any frame is a sign of life.
            let is_needless = conn.take_used() && said.is_empty();
            is_needless || conn.control().push(Frame::Beat(Beat { said }), bytes).is_ok()
        });
        if !sent {
            count(&core.tally.unsaid, lost);
        }
    }

    /// Bytes said and not sent.
    pub fn unsaid_bytes(&self) -> usize {
        self.unsaid.lock().unwrap_or_else(PoisonError::into_inner).bytes
    }

    pub fn view(&self, now: Timestamp) -> PeerView {
        let state = self.state();
        let current = state.current.as_ref();
        PeerView {
            node: self.node,
            address: state.address,
            standing: state.standing.clone(),
            incarnation: state.incarnation,
            release: state.release.clone(),
            version: current.map_or(0, |conn| conn.version),
            silent: current.map_or(Millis(0), |conn| now.since(conn.heard_at())),
            round_trip: current.map_or_else(Default::default, |conn| conn.quic.rtt()),
            connections: state.connections,
        }
    }
}
