//! Connections are made here: by dialling, again and again, and by answering.
//!
//! One task a peer dials whenever a connection is wanted. The node with the greater id lets the other one go first, so that two
//! connections at once are rare; and an attempt ends as soon as the peer's own succeeds. Pauses double and are spread. A stranger
//! costs one handshake, of which there are only so many at once.

use crate::core::Core;
use crate::greet::greet;
use crate::parting::{Cause, Parting};
use crate::peer::Peer;
use crate::probe;
use crate::trust::NAME;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

/// The pauses between attempts.
#[derive(Clone, Copy, Debug)]
struct Pauses {
    random: u64,
    least: Duration,
    most: Duration,
    next: Duration,
}

impl Pauses {
    /// After a failure: double the last one, and of that between half and all.
    fn pause(&mut self) -> Duration {
        // SplitMix64 (Steele, Lea, Flood 2014).
        self.random = self.random.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut mixed = self.random;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        let share = u32::try_from((mixed ^ (mixed >> 31)) >> 54).unwrap_or_default();
        let span = self.next;
        self.next = (span * 2).min(self.most);
        span / 2 + span / 2 * share / 1_024
    }

    /// After a connection that lasted.
    fn reset(&mut self) -> Duration {
        self.next = self.least;
        Duration::ZERO
    }
}

/// Keeps a peer connected.
pub(crate) async fn keep_connected(core: Arc<Core>, peer: Arc<Peer>) {
    let pace = *core.pace();
    let random = core.config().seed ^ peer.node.0;
    let mut pauses = Pauses { random, least: pace.pause_least, most: pace.pause_most, next: pace.pause_least };
    let courtesy = if core.node() < peer.node { Duration::ZERO } else { pace.pause_least * 2 };
    let mut rest = Duration::ZERO;
    loop {
        peer.wanted().await;
        // A connection that comes from the other side ends the pause, and an attempt too.
        let connected = timeout(courtesy + rest, peer.satisfied()).await.is_ok()
            || tokio::select! {
                biased;
                () = peer.satisfied() => true,
                outcome = dial(&core, &peer) => outcome.is_ok(),
            };
        let began = Instant::now();
        if connected {
            peer.wanted().await;
        }
        // One that is refused as soon as it stands is a failure too.
        rest = if began.elapsed() >= pace.pause_most { pauses.reset() } else { pauses.pause() };
    }
}

async fn dial(core: &Arc<Core>, peer: &Arc<Peer>) -> Result<(), ()> {
    let Some(address) = peer.address() else { return Err(()) };
    let attempt = async {
        let connecting = core.endpoint.connect_with(core.client.clone(), address, NAME);
        let connecting = connecting.map_err(|error| Parting::new(Cause::Transport, error.to_string()))?;
        let quic = connecting.await.map_err(|error| Parting::from(&error))?;
        let greeted = greet(core, &quic, Some(peer.node)).await;
        greeted.inspect_err(|why| {
            if !why.by_peer {
                why.close(&quic)
            }
        })
    };
    let outcome = timeout(core.pace().dial, attempt).await;
    let outcome = outcome.unwrap_or_else(|_| Err(Parting::new(Cause::NoAnswer, "no response from that address")));
    outcome.map_err(|why| core.note(address, Some(peer.node), &why))
}

/// Answers whoever dials.
pub(crate) async fn answer(core: Arc<Core>) {
    let places = Arc::new(Semaphore::new(core.limits().handshakes));
    while let Some(incoming) = core.endpoint.accept().await {
        let Ok(place) = places.clone().try_acquire_owned() else {
            incoming.refuse();
            continue;
        };
        let core = core.clone();
        tokio::spawn(async move {
            let address = incoming.remote_address();
            if let Err(why) = meet(&core, incoming).await {
                core.note(address, None, &why);
            }
            drop(place);
        });
    }
}

async fn meet(core: &Arc<Core>, incoming: quinn::Incoming) -> Result<(), Parting> {
    let limit = core.pace().dial;
    let late = |_| Parting::new(Cause::NoGreeting, "the handshake timed out");
    let quic = timeout(limit, incoming.into_future()).await.map_err(late)?.map_err(|error| Parting::from(&error))?;
    if probe::is_probe(&quic) {
        // A probe that breaks off is no fault of the cluster.
        drop(timeout(probe::PATIENCE, probe::answer(core, &quic)).await);
        return Ok(());
    }
    let greeted = timeout(limit, greet(core, &quic, None)).await;
    let greeted = greeted.unwrap_or_else(|_| Err(Parting::new(Cause::NoGreeting, "the greeting timed out")));
    greeted.inspect_err(|why| {
        if !why.by_peer {
            why.close(&quic)
        }
    })
}
