//! The threads and UDP ports of all calls of a node.

use crate::room::{Event, Room};
use std::collections::VecDeque;
use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::runtime::Runtime;

/// Ports that other programs may have, before a call gives up.
const ATTEMPTS_MAX: usize = 64;

/// Free even ports. A port goes to the back, so that late packets of one call do not reach the next.
type Free = Arc<Mutex<VecDeque<u16>>>;

/// Audio has threads of its own, so that a busy listener causes no jitter.
pub struct Engine {
    runtime: Option<Runtime>,
    bind: IpAddr,
    advertised: IpAddr,
    free: Free,
    total: usize,
    silence: Duration,
}

/// A bound pair of ports, for RTP and RTCP. Dropping it frees them.
pub struct Port {
    rtp: Option<UdpSocket>,
    pub(crate) rtcp: UdpSocket,
    address: SocketAddr,
    is_ipv6: bool,
    free: Free,
}

fn lock(free: &Free) -> MutexGuard<'_, VecDeque<u16>> {
    free.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Engine {
    /// Peers are told `advertised`. A peer that sends nothing for `silence` is reported as lost.
    pub fn start(bind: IpAddr, advertised: IpAddr, ports: RangeInclusive<u16>, silence: Duration) -> io::Result<Self> {
        let threads = std::thread::available_parallelism().map_or(1, |cores| cores.get().div_ceil(2));
        let mut builder = tokio::runtime::Builder::new_multi_thread();
        let runtime = builder.worker_threads(threads).thread_name("media").enable_io().enable_time().build()?;
        let mut free: VecDeque<_> = ports.clone().filter(|port| port % 2 == 0 && port < ports.end()).collect();
        let total = free.len();
        // Nodes on one machine start in different places.
        free.rotate_left(crate::random() as usize % total.max(1));
        Ok(Self { runtime: Some(runtime), bind, advertised, free: Arc::new(Mutex::new(free)), total, silence })
    }

    /// Pairs of ports in use, and their limit.
    pub fn ports(&self) -> (usize, usize) {
        (self.total - lock(&self.free).len(), self.total)
    }

    /// Binds the next free pair.
    pub fn port(&self) -> io::Result<Port> {
        let bind = |port: u16| UdpSocket::bind((self.bind, port)).and_then(|socket| socket.set_nonblocking(true).map(|()| socket));
        let mut last = io::Error::other("every port of rtp_ports is in use");
        for _ in 0..ATTEMPTS_MAX {
            let Some(port) = lock(&self.free).pop_front() else { break };
            match bind(port).and_then(|rtp| Ok((rtp, bind(port + 1)?))) {
                Ok((rtp, rtcp)) => {
                    let (address, free) = (SocketAddr::new(self.advertised, port), Arc::clone(&self.free));
                    return Ok(Port { rtp: Some(rtp), rtcp, address, is_ipv6: self.bind.is_ipv6(), free });
                }
                Err(error) => last = error,
            }
            lock(&self.free).push_back(port);
        }
        Err(last)
    }

    /// An empty room. `events` is called on an audio thread, and must not block.
    pub fn room(&self, events: impl Fn(Event) + Send + 'static) -> Room {
        let (room, task) = Room::open(self.silence, Box::new(events));
        self.runtime.as_ref().map(|runtime| runtime.spawn(task));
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

    /// Hands the RTP socket to the current thread's runtime.
    pub(crate) fn register(&mut self) -> io::Result<tokio::net::UdpSocket> {
        tokio::net::UdpSocket::from_std(self.rtp.take().ok_or(io::ErrorKind::NotFound)?)
    }

    /// An address as this port's sockets need it.
    pub(crate) fn mapped(&self, to: SocketAddr) -> SocketAddr {
        match to.ip() {
            IpAddr::V4(host) if self.is_ipv6 => (host.to_ipv6_mapped(), to.port()).into(),
            _ => to,
        }
    }

    pub(crate) fn send(&self, socket: &tokio::net::UdpSocket, bytes: &[u8], to: SocketAddr) {
        let _lost_like_any_datagram = socket.try_send_to(bytes, self.mapped(to));
    }
}

impl Drop for Port {
    fn drop(&mut self) {
        lock(&self.free).push_back(self.address.port());
    }
}
