//! Takes connections from the kernel's queue fast enough for a surge, and hands on those that the [`Screen`] lets pass.
//!
//! A full queue drops the connections of admitted customers along with the newcomers'. So the queue is as long as the system allows,
//! and the acceptor may take half of a busy thread. A connection whose request is there is refused without being registered with
//! the runtime.

use super::connection::FirstRead;
use super::screen::{Screen, Screened};
use super::socket::accept;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use std::io;
use std::net::{self, SocketAddr};
use std::os::fd::OwnedFd;
use std::time::Duration;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::net::{TcpListener, TcpSocket, TcpStream, lookup_host};
use tokio::task::{unconstrained, yield_now};
use tokio::time::{Instant, sleep, timeout};

/// The kernel lowers it to `net.core.somaxconn`.
const BACKLOG: u32 = 65_535;
/// The acceptor's turn is as long as it has just waited for other tasks, within these limits. A shorter one would not keep up with a
/// surge while a round of all tasks is slow, and a longer one would delay agents.
const TURN_LEAST: Duration = Duration::from_millis(2);
const TURN_MOST: Duration = Duration::from_millis(20);
/// A connection that is silent for so long takes the usual way: browsers open connections before they need them.
const SILENCE_MAX: Duration = Duration::from_secs(1);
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
    has_waited: bool,
}

pub(super) struct Acceptor {
    listener: AsyncFd<net::TcpListener>,
    screen: Option<Screen>,
    /// Connections that wait for their first bytes.
    silent: FuturesUnordered<BoxFuture<'static, io::Result<Arrival>>>,
    turn_ends: Instant,
}

impl Acceptor {
    pub(super) fn new(listener: TcpListener, screen: Option<Screen>) -> io::Result<Self> {
        // Small frames both ways: waiting to fill a segment would cost tens of milliseconds. Connections inherit the option from
        // their listener, for which the standard library has no method.
        let socket = net::TcpStream::from(OwnedFd::from(listener.into_std()?));
        socket.set_nodelay(true)?;
        #[expect(deprecated, reason = "sound for a type that owns its descriptor; the replacement is unsafe")]
        let listener = AsyncFd::with_interest(net::TcpListener::from(OwnedFd::from(socket)), Interest::READABLE)?;
        Ok(Self { listener, screen, silent: FuturesUnordered::new(), turn_ends: Instant::now() })
    }

    pub(super) fn local_addr(&self) -> io::Result<SocketAddr> {
        self.listener.get_ref().local_addr()
    }

    /// The next connection to serve, with the bytes that were read from it. Meanwhile it holds at most `room` silent ones.
    pub(super) async fn next(&mut self, room: u64) -> (TcpStream, SocketAddr, FirstRead) {
        loop {
            let now = Instant::now();
            if now >= self.turn_ends {
                yield_now().await;
                self.turn_ends = Instant::now() + now.elapsed().clamp(TURN_LEAST, TURN_MOST);
            }
            let Arrival { stream, address, has_waited } = match unconstrained(self.arrival()).await {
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
                Screened::Silent(stream) if !has_waited && (self.silent.len() as u64) < room => {
                    self.silent.push(Box::pin(wait_for_request(stream, address)));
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

    /// A connection that is silent no more, or else a new one.
    async fn arrival(&mut self) -> io::Result<Arrival> {
        tokio::select! {
            biased;
            Some(arrival) = self.silent.next() => arrival,
            accepted = self.listener.async_io(Interest::READABLE, accept) => {
                accepted.map(|(stream, address)| Arrival { stream, address, has_waited: false })
            }
        }
    }
}

async fn wait_for_request(stream: net::TcpStream, address: SocketAddr) -> io::Result<Arrival> {
    #[expect(deprecated, reason = "sound for a type that owns its descriptor; the replacement is unsafe")]
    let stream = AsyncFd::with_interest(stream, Interest::READABLE)?;
    drop(timeout(SILENCE_MAX, stream.readable()).await);
    Ok(Arrival { stream: stream.into_inner(), address, has_waited: true })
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
