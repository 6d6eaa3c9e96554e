//! The limits of this process against an estimate of what the node needs: open files, file size, mappings, address space, memory
//! and socket buffers.

use super::finding::{Finding, Topic};
use super::installation::Installation;
use crate::listener::{open_file_limit, reserved_files};
use rustix::process::{Resource, getrlimit};
use std::fs::read_to_string;
use std::path::Path;

/// Descriptors of an idle node, with its spare ones and those for surplus connections.
const FILES_BASE: u64 = 58;
const FILES_PER_CELL: u64 = 16;
/// RTP and RTCP, of the caller and of the agent.
const FILES_PER_CALL: u64 = 4;
/// What there should be room for without `http.max_connections`.
const CONNECTIONS_WANTED: u64 = 4_000;
/// For threads and the allocator. A tenant adds up to one for each copy of its state.
const MAPPINGS_BASE: u64 = 4_000;
const MAPPINGS_PER_TENANT: u64 = 3;
const CONVERSATION_RESERVED_BYTES: u64 = 1_024;
/// What a node maps beside its tables (code, stacks and the allocator's arenas), and the writable part of that.
const MAPPED_BASE_BYTES: u64 = 1_536 << 20;
const WRITABLE_BASE_BYTES: u64 = 256 << 20;
const MEMORY_BASE_BYTES: u64 = 128 << 20;
const TENANT_BYTES: u64 = 225_000;
const CONNECTION_BYTES: u64 = 12_000;
/// What the transport asks for its UDP socket, in each direction.
const SOCKET_BUFFER_BYTES: u64 = 4 << 20;

pub(super) fn check(node: &Installation) -> Vec<Finding> {
    let always = [open_files(node), mappings(node), memory(node)];
    always.into_iter().chain(address_space(node)).chain(file_size(node)).chain(socket_buffers(node)).collect()
}

/// Linux silently caps a socket's buffers, and drops the datagrams that do not fit.
fn socket_buffers(node: &Installation) -> Option<Finding> {
    node.checked.cluster.as_ref()?;
    let topic = Topic::new("limits", "socket-buffers");
    let remedy = format!("set net.core.rmem_max and net.core.wmem_max to {SOCKET_BUFFER_BYTES} or more with sysctl");
    let Some((receive, send)) = number("/proc/sys/net/core/rmem_max", "").zip(number("/proc/sys/net/core/wmem_max", "")) else {
        return Some(topic.not_checked("the system does not show this limit", &remedy));
    };
    let detail = format!("the cluster port may buffer {receive} bytes for receiving and {send} for sending");
    Some(if receive.min(send) < SOCKET_BUFFER_BYTES { topic.warning(detail, &remedy) } else { topic.ok(detail) })
}

fn open_files(node: &Installation) -> Finding {
    let (topic, limit, http) = (Topic::new("limits", "open-files"), open_file_limit(), &node.checked.http);
    let own = FILES_BASE + FILES_PER_CELL * node.cells() + node.segments().count() as u64;
    let calls: u64 =
        node.sip().iter().filter(|sip| node.has_line_at(sip.listen)).map(|sip| u64::from(sip.calls_max) * FILES_PER_CALL).sum();
    let wanted = if http.max_connections == 0 { CONNECTIONS_WANTED } else { http.max_connections };
    let idle_room = limit.saturating_sub(own + reserved_files(http, limit));
    let (room, enough) = (idle_room.saturating_sub(calls), own + calls + wanted + reserved_files(http, u64::MAX));
    let detail = format!("a limit of {limit} open files leaves room for about {idle_room} connections");
    let detail = if calls == 0 { detail } else { format!("{detail}: calls may take {calls} of these files") };
    let remedy = format!("raise `ulimit -Hn` or LimitNOFILE to {enough} or more");
    match idle_room {
        0 => topic.failed(detail, &remedy),
        _ if room < wanted => topic.warning(detail, &remedy),
        _ => topic.ok(detail),
    }
}

/// The system kills a process that writes beyond this limit, and the history has no largest size.
fn file_size(node: &Installation) -> Option<Finding> {
    let limit = getrlimit(Resource::Fsize).current.filter(|_| !node.is_edge())?;
    let (topic, remedy) = (Topic::new("limits", "file-size"), "lift `ulimit -f` or LimitFSIZE");
    let detail = format!("the node is killed when a file exceeds {limit} bytes");
    let segment = node.event_segment_bytes().max(node.checked.segment_bytes.into());
    Some(if limit < segment { topic.failed(detail, remedy) } else { topic.warning(detail, remedy) })
}

fn mappings(node: &Installation) -> Finding {
    let (topic, needed) = (Topic::new("limits", "mappings"), MAPPINGS_BASE + MAPPINGS_PER_TENANT * node.tenants);
    let remedy = format!("set vm.max_map_count to {} or more with sysctl", (needed * 2).max(65_530));
    let Some(limit) = number("/proc/sys/vm/max_map_count", "") else {
        return topic.not_checked("the system does not show this limit", &remedy);
    };
    let detail = format!("{limit} memory mappings are allowed, and up to {needed} are expected");
    if limit < needed { topic.warning(detail, &remedy) } else { topic.ok(detail) }
}

/// Only the log knows the sizes of tenants from the API.
fn address_space(node: &Installation) -> Option<Finding> {
    let topic = Topic::new("limits", "address-space");
    let own = node.checked.tenants.iter().filter(|tenant| node.is_home_of(tenant.id));
    let conversations = own.map(|tenant| tenant.limits.conversations as usize).reduce(usize::saturating_add)?;
    let remedy = "lift `ulimit -v` and `-d` or LimitAS and LimitDATA, set vm.overcommit_memory to 0, or make the tenants smaller";
    let tables = conversations as u64 * CONVERSATION_RESERVED_BYTES;
    let exceeds = |resource, base: u64| getrlimit(resource).current.is_some_and(|limit| limit < base + tables);
    Some(if exceeds(Resource::As, MAPPED_BASE_BYTES) || exceeds(Resource::Data, WRITABLE_BASE_BYTES) {
        topic.failed("the tables of the file's tenants do not fit", remedy)
    } else if tidegate_router::node::can_reserve_conversations(conversations) {
        topic.ok("the tables of the file's tenants can be reserved")
    } else {
        // Snapshots and the history take copies.
        topic.warning("the tables of the file's tenants do not fit three times, so the node may run out of memory", remedy)
    })
}

fn memory(node: &Installation) -> Finding {
    let (topic, remedy) =
        (Topic::new("limits", "memory"), "give the node more memory, or lower prefault_mib and http.max_connections");
    // A running node has already taken its share of what was available.
    let Some(machine_kib) = number("/proc/meminfo", if node.is_running { "MemTotal:" } else { "MemAvailable:" }) else {
        return topic.not_checked("the system does not show this limit", "watch the running node's memory");
    };
    let usable = (machine_kib << 10).min(control_group_limit().unwrap_or(u64::MAX));
    let prefault = if node.tenants == 0 { 0 } else { node.checked.prefault_bytes };
    let needed = MEMORY_BASE_BYTES + prefault + TENANT_BYTES * node.tenants + CONNECTION_BYTES * node.checked.http.max_connections;
    let detail = format!("{} MiB of memory are available, and about {} MiB are needed", usable >> 20, needed >> 20);
    if usable < needed { topic.warning(detail, remedy) } else { topic.ok(detail) }
}

/// The lowest memory limit of this process's control group and those above it, in version 2 or 1.
fn control_group_limit() -> Option<u64> {
    let limit = |line: &str| {
        let (root, file, group) = match line.split_once(':')?.1.split_once(":/")? {
            ("", group) => ("/sys/fs/cgroup", "memory.max", group),
            ("memory", group) => ("/sys/fs/cgroup/memory", "memory.limit_in_bytes", group),
            _ => return None,
        };
        Path::new(group).ancestors().filter_map(|group| number(Path::new(root).join(group).join(file), "")).min()
    };
    read_to_string("/proc/self/cgroup").ok()?.lines().filter_map(limit).min()
}

/// The number after a label.
fn number(file: impl AsRef<Path>, label: &str) -> Option<u64> {
    read_to_string(file).ok()?.split_once(label)?.1.split_whitespace().next()?.parse().ok()
}
