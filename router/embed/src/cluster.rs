//! The members of an embedded cluster, their keys, and the QUIC transport between them.

use crate::Error;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};
use tidegate_cell::cell::CellConfig;
use tidegate_cluster::ClusterConfig;
use tidegate_model::name::symbol;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Request, Service, ServiceId, Wire, WireError};
use tidegate_model::{Millis, NodeId, Timestamp};
use tidegate_wire::{AllowList, Config, Identity, KeyFiles, KeyId, NodeWire};

/// Nodes trust each other by key, so all embedded clusters can have one id. It keeps them apart from a server's.
const CLUSTER_ID: u64 = symbol("embedded cluster");
const KEY_DAYS: u32 = 36_500;

/// A node of a cluster.
#[derive(Clone, Debug)]
pub struct Member {
    id: NodeId,
    address: SocketAddr,
    fingerprint: String,
}

impl Member {
    /// A node with an id above 0, the UDP address at which it listens and is reached, and the fingerprint from its [`node_key`].
    pub fn new(id: u64, address: SocketAddr, fingerprint: &str) -> Self {
        Self { id: NodeId(id), address, fingerprint: fingerprint.trim().to_owned() }
    }
}

/// The fingerprint of the key in a router's directory. The key is made at the first call, and never leaves the directory.
///
/// # Errors
/// The directory or the key cannot be read or written.
pub fn node_key(directory: impl AsRef<Path>) -> Result<String, Error> {
    identity(directory.as_ref()).map(|identity| identity.key().to_string())
}

fn identity(directory: &Path) -> Result<Identity, Error> {
    let private_key = directory.join("node.key");
    if !private_key.exists() {
        std::fs::create_dir_all(directory).map_err(|error| Error::Setup(format!("{}: {error}", directory.display())))?;
        let made = KeyFiles::make(Timestamp(now_ms()), KEY_DAYS).and_then(|key| key.write(directory, "node"));
        made.map_err(Error::setup)?;
    }
    Identity::read(&directory.join("node.crt"), &private_key).map_err(Error::setup)
}

fn now_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as u64)
}

pub(crate) struct Membership {
    me: NodeId,
    /// By id.
    members: Vec<Member>,
}

impl Membership {
    pub(crate) fn new(me: u64, members: impl IntoIterator<Item = Member>) -> Self {
        let mut members = Vec::from_iter(members);
        members.sort_by_key(|member| member.id);
        Self { me: NodeId(me), members }
    }

    pub(crate) fn config(&self, entropy: u64, cell: &CellConfig) -> ClusterConfig {
        ClusterConfig::new(self.members.iter().map(|member| member.id).collect(), self.me, entropy, cell)
    }
}

pub(crate) struct Transport(pub(crate) NodeWire);

impl Transport {
    pub(crate) fn start(Membership { me, members }: &Membership, directory: &Path) -> Result<Self, Error> {
        let identity = identity(directory)?;
        let mut allowed = AllowList::new();
        let mut ids = BTreeSet::new();
        for Member { id, fingerprint, .. } in members {
            let key: KeyId = fingerprint.parse().map_err(|error| Error::Setup(format!("member {}: {error}", id.0)))?;
            if id.is_none() || !ids.insert(*id) {
                return Err(Error::Setup(format!("member {}: each member needs an id of its own, above 0", id.0)));
            }
            if (id == me) != (key == identity.key()) {
                return Err(Error::Setup(format!(
                    "member {}: only this node, {}, has the fingerprint {}",
                    id.0,
                    me.0,
                    identity.key()
                )));
            }
            allowed = allowed.allow(key, *id);
        }
        let own = members.iter().find(|member| member.id == *me);
        let own = own.ok_or_else(|| Error::Setup(format!("this node, {}, is not among the members", me.0)))?;
        let wire = NodeWire::start(Config::new(CLUSTER_ID, *me, now_ms(), identity, allowed), own.address).map_err(Error::setup)?;
        members.iter().filter(|member| member.id != *me).for_each(|member| wire.meet(member.id, member.address));
        Ok(Self(wire))
    }
}

impl Wire for Transport {
    fn request(&self, peer: NodeId, request: Request, deadline: Millis) -> BoxFuture<Result<Vec<u8>, WireError>> {
        self.0.request(peer, request, deadline)
    }
}

impl tidegate_cluster::Transport for Transport {
    fn serve(&self, id: ServiceId, service: Arc<dyn Service>) {
        self.0.serve(id, service);
    }
}
