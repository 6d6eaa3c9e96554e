//! The threads and UDP ports of all calls of a node.

use crate::room::{Event, Room};
use std::cell::Cell;
use std::collections::VecDeque;
use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::runtime::{Handle, Runtime};

/// Ports that other programs may have, before a call gives up.
const ATTEMPTS_MAX: usize = 64;
/// Expedited forwarding (RFC 4594).
const DSCP_TELEPHONY: u8 = 46;
/// The least time between two rounds of a busy thread.
const ROUND: Duration = Duration::from_millis(1);

/// Watched for reading only: a socket that is also watched for writing wakes its thread after every packet sent.
pub(crate) type Socket = AsyncFd<UdpSocket>;

/// Free even ports. A port goes to the back, so that late packets of one call do not reach the next.
type Free = Arc<Mutex<VecDeque<u16>>>;

/// Audio has threads of its own, so that a busy listener causes no jitter.
pub struct Engine {
    runtime: Option<Runtime>,
    /// Where the rooms run.
    handle: Handle,
    bind: IpAddr,
    advertised: IpAddr,
    inner: Option<IpAddr>,
    free: Free,
    total: usize,
    silence: Duration,
}

/// A bound pair of ports, for RTP and RTCP. Dropping it frees them.
pub struct Port {
    rtp: Option<UdpSocket>,
    pub(crate) rtcp: UdpSocket,
    address: SocketAddr,
    inner: Option<IpAddr>,
    is_ipv6: bool,
    free: Free,
}

fn lock(free: &Free) -> MutexGuard<'_, VecDeque<u16>> {
    free.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Waking a thread costs more than relaying a packet, so a busy thread lets packets gather.
#[expect(clippy::disallowed_methods, reason = "the thread has no task to run, and must not be woken by a packet")]
fn finish_round() {
    thread_local!(static BEGAN: Cell<Instant> = Cell::new(Instant::now()));
    if let Some(rest) = ROUND.checked_sub(BEGAN.get().elapsed()) {
        std::thread::sleep(rest);
    }
    BEGAN.set(Instant::now());
}

/// An IPv4 peer of a dual-stack socket, as IPv4.
pub(crate) fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

impl Engine {
    /// Peers are told `advertised`. A peer that sends nothing for `silence` is reported as lost.
    pub fn start(bind: IpAddr, advertised: IpAddr, ports: RangeInclusive<u16>, silence: Duration) -> io::Result<Self> {
        let threads = std::thread::available_parallelism().map_or(1, |cores| cores.get().div_ceil(2));
        let mut builder = tokio::runtime::Builder::new_multi_thread();
        let runtime =
            builder.worker_threads(threads).thread_name("media").on_thread_park(finish_round).enable_io().enable_time().build()?;
        let mut free: VecDeque<_> = ports.clone().filter(|port| port % 2 == 0 && port < ports.end()).collect();
        let total = free.len();
        // Nodes on one machine start in different places.
        free.rotate_left(crate::random() as usize % total.max(1));
        let free = Arc::new(Mutex::new(free));
        let handle = runtime.handle().clone();
        Ok(Self { runtime: Some(runtime), handle, bind, advertised, inner: None, free, total, silence })
    }

    /// Runs the rooms on the caller's runtime and by its clock, without threads of their own.
    ///
    /// # Panics
    ///
    /// Outside a Tokio runtime.
    #[must_use]
    pub fn on_current_runtime(mut self) -> Self {
        self.runtime.take().into_iter().for_each(Runtime::shutdown_background);
        self.handle = Handle::current();
        self
    }

    /// Sets the address at which peers on our side of a NAT reach the ports.
    #[must_use]
    pub fn with_inner(mut self, inner: Option<IpAddr>) -> Self {
        self.inner = inner;
        self
    }

    fn bind(&self, port: u16) -> io::Result<UdpSocket> {
        let socket = UdpSocket::bind((self.bind, port))?;
        socket.set_nonblocking(true)?;
        let (options, class) = (socket2::SockRef::from(&socket), u32::from(DSCP_TELEPHONY << 2));
        // A dual-stack socket needs both.
        let _unmarked_audio_still_flows = (options.set_tos_v4(class), self.bind.is_ipv6().then(|| options.set_tclass_v6(class)));
        Ok(socket)
    }

    /// Pairs of ports in use, and their limit.
    pub fn ports(&self) -> (usize, usize) {
        (self.total - lock(&self.free).len(), self.total)
    }

    /// Binds the next free pair.
    pub fn port(&self) -> io::Result<Port> {
        let mut last = io::Error::other("every port of rtp_ports is in use");
        for _ in 0..ATTEMPTS_MAX {
            let Some(port) = lock(&self.free).pop_front() else { break };
            match self.bind(port).and_then(|rtp| Ok((rtp, self.bind(port + 1)?))) {
                Ok((rtp, rtcp)) => {
                    let (address, free) = (SocketAddr::new(self.advertised, port), Arc::clone(&self.free));
                    return Ok(Port { rtp: Some(rtp), rtcp, address, inner: self.inner, is_ipv6: self.bind.is_ipv6(), free });
                }
                Err(error) => last = error,
            }
            // Another node on this machine has long runs of ports, so the next attempt is elsewhere.
            let mut free = lock(&self.free);
            let skipped = crate::random() as usize % free.len().div_ceil(2).max(1);
            free.push_back(port);
            free.rotate_left(skipped);
        }
        Err(last)
    }

    /// An empty room. `events` is called on an audio thread, and must not block.
    pub fn room(&self, events: impl Fn(Event) + Send + 'static) -> Room {
        let (room, task) = Room::open(self.silence, Box::new(events));
        self.handle.spawn(task);
        room
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        self.runtime.take().into_iter().for_each(Runtime::shutdown_background);
    }
}

impl Port {
    /// Where peers send RTP.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Where peers on our side of a NAT send RTP.
    pub fn inner_address(&self) -> SocketAddr {
        SocketAddr::new(self.inner.unwrap_or(self.address.ip()), self.address.port())
    }

    /// Hands the RTP socket to the current thread's runtime.
    #[expect(deprecated, reason = "its successor is unsafe; this is sound, because the socket is owned and never replaced")]
    pub(crate) fn register(&mut self) -> io::Result<Socket> {
        AsyncFd::with_interest(self.rtp.take().ok_or(io::ErrorKind::NotFound)?, Interest::READABLE)
    }

    /// An address as this port's sockets need it.
    fn mapped(&self, to: SocketAddr) -> SocketAddr {
        match to.ip() {
            IpAddr::V4(host) if self.is_ipv6 => (host.to_ipv6_mapped(), to.port()).into(),
            _ => to,
        }
    }

    pub(crate) fn send(&self, socket: &UdpSocket, bytes: &[u8], to: SocketAddr) {
        let _lost_like_any_datagram = socket.send_to(bytes, self.mapped(to));
    }
}

impl Drop for Port {
    fn drop(&mut self) {
        lock(&self.free).push_back(self.address.port());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_is_found_past_a_long_run_that_another_node_has() {
        let host = IpAddr::from([127, 0, 0, 1]);
        let [busy, own] = [(); 2].map(|()| Engine::start(host, host, 61_000..=65_000, Duration::MAX).expect("threads"));
        lock(&own.free).clone_from(&lock(&busy.free));
        let _taken: Vec<_> = (0..2 * ATTEMPTS_MAX).map(|_| busy.port().expect("a port")).collect();
        assert!(own.port().is_ok());
    }

    #[test]
    fn both_sockets_mark_their_packets() {
        let host = IpAddr::from([127, 0, 0, 1]);
        let classes = |engine: &Engine| {
            let port = engine.port().expect("a port");
            [port.rtp.as_ref().expect("not in use"), &port.rtcp]
                .map(|socket| socket2::SockRef::from(socket).tos_v4().expect("read"))
        };
        let engine = Engine::start(host, host, 61_000..=65_000, Duration::MAX).expect("threads");
        assert_eq!(classes(&engine), [0xb8; 2]);
    }
}
