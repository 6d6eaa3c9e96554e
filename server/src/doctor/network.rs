//! The addresses that the node listens on, and its way to the other nodes.

use super::clock;
use super::finding::{Finding, Topic, Verdict};
use super::installation::Installation;
use crate::cluster::Description;
use crate::config::{Membership, Node};
use crate::{cluster, listener};
use std::io::{self, ErrorKind};
use std::net::{SocketAddr, UdpSocket};
use std::os::fd::OwnedFd;
use std::sync::Arc;
use tidegate_model::NodeId;
use tidegate_router::cluster::PlacementError;
use tidegate_wire::parting::{Cause, Parting};
use tidegate_wire::{Probed, probe};

#[derive(Clone, Copy, PartialEq)]
enum Transport {
    Tcp,
    Udp,
}

pub(super) async fn listeners(node: Arc<Installation>) -> Vec<Finding> {
    use Transport::{Tcp, Udp};
    let mut wanted = vec![("http", Tcp, node.checked.listen.clone(), true)];
    wanted.extend(node.checked.cluster.iter().map(|own| ("cluster", Udp, own.listen.clone(), true)));
    wanted.extend(node.smtp().iter().map(|smtp| ("smtp", Tcp, smtp.listen.to_string(), node.has_mailbox_at(smtp.listen))));
    for sip in node.sip() {
        let is_used = node.has_line_at(sip.listen);
        wanted.extend([("sip/udp", Udp, sip.listen.to_string(), is_used), ("sip/tcp", Tcp, sip.listen.to_string(), is_used)]);
        wanted.extend(sip.tls_listen.map(|address| ("sip/tls", Tcp, address.to_string(), is_used)));
    }
    wanted.sort_by_key(|(.., is_used)| !*is_used);
    let is_running = node.is_running || is_running_edge(&node).await;
    // All are held to the end, so that two settings with one port collide as they would at a start.
    let (mut held, mut findings) = (Vec::<(_, _, OwnedFd)>::new(), Vec::new());
    for (protocol, transport, address, is_used) in wanted {
        let topic = Topic::new("listen", format!("{protocol} {address}"));
        let port = (transport, address.rsplit(':').next().map(str::to_owned));
        let rival = held.iter().find(|(taken, ..)| *taken == port).map(|(_, protocol, _)| *protocol);
        let mut finding = match bind(transport, &address).await.map(|socket| held.push((port, protocol, socket))) {
            Ok(()) => topic.ok("the address is free"),
            Err(error) => match error.kind() {
                ErrorKind::AddrInUse if rival.is_some() => topic.failed(
                    format!("the port is taken by this node's {} listener", rival.unwrap_or_default()),
                    "give each listener its own port",
                ),
                ErrorKind::AddrInUse | ErrorKind::PermissionDenied if is_running => topic.not_checked(
                    "the running node probably has this address",
                    "if you changed it, check again with the node stopped",
                ),
                ErrorKind::AddrInUse => {
                    topic.failed("the address is taken", "stop the program that `ss -lntup` shows, or choose another port")
                }
                ErrorKind::PermissionDenied => topic.failed(error, "grant CAP_NET_BIND_SERVICE, or choose a port from 1024 on"),
                _ => topic.failed(error, "use an address of this machine"),
            },
        };
        if !is_used && finding.status == Verdict::Failed {
            finding.status = Verdict::Warning;
            finding.detail.insert_str(0, "the first line or mailbox on this address will not start: ");
        }
        findings.push(finding);
    }
    findings
}

async fn bind(transport: Transport, address: &str) -> io::Result<OwnedFd> {
    Ok(match transport {
        Transport::Tcp => listener::bind(address).await?.into_std()?.into(),
        Transport::Udp => UdpSocket::bind(cluster::resolve(address).await.map_err(io::Error::other)?)?.into(),
    })
}

/// An edge locks no directory, but it answers with its key.
async fn is_running_edge(node: &Installation) -> bool {
    let Some(own) = node.checked.cluster.as_ref().filter(|own| own.is_edge()) else { return false };
    let Some(listed) = own.layout.node(own.me) else { return false };
    bind(Transport::Udp, &own.listen).await.is_err() && matches!(call(own, own.me, &listed.address).await, Ok(Ok(_)))
}

/// From the node's own IP address, which a firewall may ask for, and a temporary port.
async fn call(own: &Membership, node: NodeId, address: &str) -> anyhow::Result<Result<Probed, Parting>> {
    let from = SocketAddr::new(cluster::resolve(&own.listen).await?.ip(), 0);
    Ok(probe(&cluster::wire_config(own)?, from, node, cluster::resolve(address).await?).await)
}

/// A silent peer is only a warning: some node has to start first.
pub(super) async fn peer(topic: Topic, own: Arc<Membership>, peer: Node) -> Vec<Finding> {
    let absent = "start that node, or check its address and that UDP passes the firewall";
    match call(&own, peer.id, &peer.address).await {
        Ok(Ok(found)) => vec![
            topic.ok(format!("it accepts this node, and runs release {}", found.release)),
            compare(&topic, &own, &peer, &found.description),
            clock::against_machine(&format!("peer/{}", peer.name), found.skew_ms),
        ],
        Ok(Err(why)) if matches!(why.cause, Cause::NoAnswer | Cause::Silent | Cause::Left | Cause::Transport) => {
            vec![topic.warning(format!("{}: {why}", peer.address), absent), not_compared(&topic)]
        }
        Ok(Err(why)) => vec![topic.failed(why, "give both nodes the same cluster name and node list, and valid certificates")],
        Err(error) => vec![topic.warning(error, absent), not_compared(&topic)],
    }
}

fn not_compared(topic: &Topic) -> Finding {
    topic.not_checked("its roles, cells and secret were not compared", "check again when that node runs this release")
}

fn compare(topic: &Topic, own: &Membership, peer: &Node, told: &[u8]) -> Finding {
    let Ok(theirs) = serde_json::from_slice::<Description>(told) else { return not_compared(topic) };
    let (ours, same_list) = (Description::of(own), "give all nodes the same [[cluster.node]] tables");
    let shard = |list: &Description, node: &Node| list.roles.get(&node.id.0).map(|(shard, _)| *shard);
    if let Some(node) =
        own.layout.nodes.iter().find(|node| shard(&theirs, node).is_some_and(|found| Some(found) != shard(&ours, node)))
    {
        topic.failed(format!("it lists {} with another role or shard", node.name), same_list)
    } else if peer.shard == own.shard && theirs.cells != ours.cells {
        topic.failed(PlacementError::Others { node: peer.id, theirs: theirs.cells, ours: ours.cells }, "correct this setting")
    } else if !(ours.accepts(&theirs) && theirs.accepts(&ours)) {
        topic.failed("it has another cluster secret", "copy its secret_file to this node")
    } else if theirs.roles != ours.roles {
        topic.warning("it lists other nodes or gateways", same_list)
    } else {
        topic.ok("it has the same roles, cells and secret")
    }
}
