//! Takes connections from the kernel's queue fast enough for a surge, and hands on those that the [`Screen`] lets pass.
//!
//! A full queue drops the connections of admitted customers along with the newcomers'. So the queue is as long as the system allows,
//! and is emptied in long turns. A refused connection is never registered with the runtime.

use super::connection::FirstRead;
use super::screen::{Screen, Screened};
use std::collections::VecDeque;
use std::io;
use std::net::{self, SocketAddr};
use std::os::fd::OwnedFd;
use std::time::Duration;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::net::{TcpListener, TcpSocket, TcpStream, lookup_host};
use tokio::task::{unconstrained, yield_now};
use tokio::time::{Instant, sleep, timeout_at};

/// The kernel lowers it to `net.core.somaxconn`.
const BACKLOG: u32 = 65_535;
/// Connections taken before other tasks get their turn. Tokio's own 128 do not keep up while a round of all tasks takes 20 ms.
const TURN: u32 = 1_024;
/// How long a silent connection is held before it is screened again.
const SCREEN_AGAIN: Duration = Duration::from_millis(10);
/// After so many tries it takes the usual way: browsers open connections before they need them. A busy proxy may take tens
/// of milliseconds to send its request.
const TRIES_MAX: u32 = 12;
/// The pause after an error such as a lack of descriptors.
const PAUSE: Duration = Duration::from_millis(100);

/// Listens on the first of the name's addresses that can be bound.
pub async fn bind(address: &str) -> io::Result<TcpListener> {
    let listen = |address: SocketAddr| {
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        socket.listen(BACKLOG)
    };
    let none = Err(io::Error::new(io::ErrorKind::InvalidInput, "the name has no address"));
    lookup_host(address).await?.fold(none, |bound, address| bound.or_else(|_| listen(address)))
}

struct Arrival {
    stream: net::TcpStream,
    address: SocketAddr,
    tries: u32,
}

pub(super) struct Acceptor {
    listener: AsyncFd<net::TcpListener>,
    screen: Option<Screen>,
    /// Silent connections, each with the time of its next screening.
    silent: VecDeque<(Instant, Arrival)>,
    taken: u32,
}

impl Acceptor {
    pub(super) fn new(listener: TcpListener, screen: Option<Screen>) -> io::Result<Self> {
        // Small frames both ways: waiting to fill a segment would cost tens of milliseconds. Connections inherit the option from
        // their listener, for which the standard library has no method.
        let socket = net::TcpStream::from(OwnedFd::from(listener.into_std()?));
        socket.set_nodelay(true)?;
        #[expect(deprecated, reason = "sound for a type that owns its descriptor; the replacement is unsafe")]
        let listener = AsyncFd::with_interest(net::TcpListener::from(OwnedFd::from(socket)), Interest::READABLE)?;
        Ok(Self { listener, screen, silent: VecDeque::new(), taken: 0 })
    }

    pub(super) fn local_addr(&self) -> io::Result<SocketAddr> {
        self.listener.get_ref().local_addr()
    }

    /// The next connection to serve, with the bytes that were read from it. Meanwhile it holds at most `room` silent ones.
    pub(super) async fn next(&mut self, room: u64) -> (TcpStream, SocketAddr, FirstRead) {
        loop {
            self.taken = (self.taken + 1) % TURN;
            if self.taken == 0 {
                yield_now().await;
            }
            let Arrival { stream, address, tries } = match unconstrained(self.arrival()).await {
                Ok(arrival) => arrival,
                Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => continue,
                Err(error) => {
                    tracing::debug!(%error, "a connection could not be accepted");
                    sleep(PAUSE).await;
                    continue;
                }
            };
            let screened = match &self.screen {
                Some(screen) => screen.pass(stream),
                None => Screened::Passed(stream, FirstRead::default()),
            };
            let (stream, read) = match screened {
                Screened::Silent(stream) if tries < TRIES_MAX && (self.silent.len() as u64) < room => {
                    self.silent.push_back((Instant::now() + SCREEN_AGAIN, Arrival { stream, address, tries: tries + 1 }));
                    continue;
                }
                Screened::Silent(stream) => (stream, FirstRead::default()),
                Screened::Passed(stream, read) => (stream, read),
                Screened::Closed => continue,
            };
            if let Ok(stream) = TcpStream::from_std(stream) {
                return (stream, address, read);
            }
        }
    }

    /// A silent connection that is due, or else a new one.
    async fn arrival(&mut self) -> io::Result<Arrival> {
        let accept = |listener: &net::TcpListener| {
            let (stream, address) = listener.accept()?;
            stream.set_nonblocking(true)?;
            Ok(Arrival { stream, address, tries: 1 })
        };
        loop {
            if let Some((_, arrival)) = self.silent.pop_front_if(|(due, _)| *due <= Instant::now()) {
                return Ok(arrival);
            }
            let accepted = self.listener.async_io(Interest::READABLE, accept);
            let Some((due, _)) = self.silent.front() else { return accepted.await };
            if let Ok(accepted) = timeout_at(*due, accepted).await {
                return accepted;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Acceptor, bind};
    use std::net::TcpStream;
    use std::time::Duration;

    #[tokio::test]
    async fn a_burst_of_connections_waits_in_the_queue_and_is_all_accepted() {
        let listener = bind("127.0.0.1:0").await.expect("bound");
        let mut acceptor = Acceptor::new(listener, None).expect("an acceptor");
        let address = acceptor.local_addr().expect("an address");
        // Nobody accepts meanwhile, so a connection beyond the queue's length would time out.
        let connect = |_| TcpStream::connect_timeout(&address, Duration::from_secs(10)).expect("room in the queue");
        let clients: Vec<_> = (0..400).map(connect).collect();
        for client in clients {
            let (stream, peer, _) = acceptor.next(0).await;
            assert_eq!((peer, stream.nodelay().expect("an option")), (client.local_addr().expect("an address"), true));
        }
    }
}
