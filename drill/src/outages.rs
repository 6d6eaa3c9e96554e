//! [`Outages`]: when a node's SIP listener was last seen down. A call dies with its node, and SIP does not tell the caller.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

const EVERY: Duration = Duration::from_millis(200);
const PATIENCE: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(crate) struct Outages(Mutex<HashMap<SocketAddr, watch::Receiver<Option<Instant>>>>);

impl Outages {
    /// Probes a listener from now on, until this is dropped.
    pub(crate) fn watch(&self, server: SocketAddr) {
        self.0.lock().entry(server).or_insert_with(|| {
            let (last_down, receiver) = watch::channel(None);
            tokio::spawn(async move {
                while !last_down.is_closed() {
                    if is_down(server).await {
                        last_down.send_replace(Some(Instant::now()));
                    }
                    sleep(EVERY).await;
                }
            });
            receiver
        });
    }

    pub(crate) async fn was_down_since(&self, server: SocketAddr, since: Instant) -> bool {
        let last_down = self.0.lock().get(&server).and_then(|last| *last.borrow());
        last_down >= Some(since) || is_down(server).await
    }
}

/// A node that is only slow is not down.
async fn is_down(server: SocketAddr) -> bool {
    matches!(timeout(PATIENCE, TcpStream::connect(server)).await, Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused)
}
