//! Where accounts at providers work and webhooks are delivered: on the node that leads the cell, from the moment in which it does until it
//! does not.
//!
//! Whoever runs them waits for the next [`Reign`] and begins with nothing that he remembers of an earlier one. What a provider calls out to
//! another node is passed on as it came, so that every account has one place: one token, one puller, one count of answers. What an old
//! leader still does is fenced: his notes by their term, his messages by the log. It refuses to know providers.

use super::Cluster;
use super::messages::{packed, unpacked};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::OnceLock;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, ServiceId, WireError};
use tidegate_model::{Millis, NodeId};
use tokio::sync::Notify;
use tokio::time::Instant;

/// The term in which this node leads the cell.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reign(pub(super) u64);

/// A request over HTTP, or the answer to one, on its way between nodes.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Passed {
    /// The method and the path with its query; of an answer its status.
    pub line: (String, String),
    /// Headers.
    pub headers: Vec<(String, Vec<u8>)>,
    /// The whole body.
    pub body: Vec<u8>,
}

/// What is passed on.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum Errand {
    /// A provider's callback.
    Callback(Passed),
    /// Something that is wanted of webhooks, as whoever answers it writes it.
    Webhooks(Vec<u8>),
}

/// Nobody answered: what was asked may have been done.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lost;

type Answers<T> = OnceLock<Box<dyn Fn(T) -> BoxFuture<Option<T>> + Send + Sync>>;

/// Who answers here what came to others.
#[derive(Default)]
pub(super) struct Helm {
    /// Rung when a reign may have begun or ended.
    turned: Notify,
    callbacks: Answers<Passed>,
    webhooks: Answers<Vec<u8>>,
}

impl Cluster {
    /// The reign of this node, while it leads and takes inputs.
    #[must_use]
    pub fn reign(&self) -> Option<Reign> {
        let cell = self.inner.cell.get().filter(|cell| super::peers::leads(cell))?;
        Some(Reign(cell.term().0))
    }

    /// Resolves once this node's reign is another one than `known`: begun, or over. Never once the node has left.
    pub async fn reign_after(&self, known: Option<Reign>) -> Option<Reign> {
        loop {
            let turned = self.inner.helm.turned.notified();
            let reign = self.reign().filter(|_| !self.has_ended());
            if reign != known {
                return reign;
            }
            turned.await;
        }
    }

    /// Passes the cell's turns on to all who wait for a reign, until it is closed.
    pub(super) async fn keep_ringing(self) {
        let Some(cell) = self.inner.cell.get() else { return };
        let mut is_open = true;
        while is_open {
            let next = cell.next_turn();
            self.inner.helm.turned.notify_waiters();
            is_open = next.await;
        }
        self.inner.helm.turned.notify_waiters();
    }

    /// Who answers what came to other nodes, while this one leads; once. Nothing from him means: not here, not now.
    pub fn answer_passed_with(&self, answers: impl Fn(Passed) -> BoxFuture<Option<Passed>> + Send + Sync + 'static) {
        let _first = self.inner.helm.callbacks.set(Box::new(answers)).is_ok();
    }

    /// Who does here what other nodes are asked of webhooks, while this one leads; once. Nothing from him means that nothing was done.
    pub fn answer_webhooks_with(&self, answers: impl Fn(Vec<u8>) -> BoxFuture<Option<Vec<u8>>> + Send + Sync + 'static) {
        let _first = self.inner.helm.webhooks.set(Box::new(answers)).is_ok();
    }

    /// The node that leads, when it is another one.
    #[must_use]
    pub fn leader_elsewhere(&self) -> Option<NodeId> {
        self.inner.group.status().leader.filter(|leader| *leader != self.inner.me)
    }

    /// Passes a request on to a node that leads, and gives its answer; nothing when it did not answer, or leads no more. It may have acted.
    pub async fn pass_on(&self, leader: NodeId, passed: &Passed, until: Instant) -> Option<Passed> {
        self.entrust(leader, Errand::Callback(passed.clone()), until).await.ok()?
    }

    /// Has a node that leads do something with webhooks; nothing when it did nothing, since it leads no more or not yet.
    ///
    /// # Errors
    /// `Lost`.
    pub async fn pass_to_webhooks(&self, leader: NodeId, wish: Vec<u8>, until: Instant) -> Result<Option<Vec<u8>>, Lost> {
        self.entrust(leader, Errand::Webhooks(wish), until).await
    }

    async fn entrust<T: DeserializeOwned>(&self, leader: NodeId, errand: Errand, until: Instant) -> Result<Option<T>, Lost> {
        let patience = until.saturating_duration_since(Instant::now());
        let request = Request { service: ServiceId::Live, cell: self.cell(), body: packed(&errand) };
        let asked = self.inner.transport.request(leader, request, Millis(patience.as_millis() as u64));
        let answer = tokio::select! {
            answer = asked => answer,
            () = self.replaced(leader) => return Err(Lost),
        };
        match answer {
            Ok(answer) => unpacked(&answer).map_err(|_| Lost),
            Err(WireError::Unreachable | WireError::Refused(_)) => Ok(None),
            Err(_) => Err(Lost),
        }
    }
}

/// What other nodes pass on.
pub(super) struct Desk(pub Cluster);

impl Service for Desk {
    fn serve(&self, _: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        let cluster = self.0.clone();
        Box::pin(async move {
            let (errand, helm) = (unpacked(&request.body)?, &cluster.inner.helm);
            Ok(match errand {
                Errand::Callback(passed) => packed(&answered(&helm.callbacks, passed, &cluster).await),
                Errand::Webhooks(wish) => packed(&answered(&helm.webhooks, wish, &cluster).await),
            })
        })
    }
}

async fn answered<T>(answers: &Answers<T>, asked: T, cluster: &Cluster) -> Option<T> {
    let answers = answers.get().filter(|_| cluster.leads())?;
    answers(asked).await
}
