//! [`Leader`]: the one way to have the leader of the first cell do something, from any data node.
//!
//! A message names its topic in place of an HTTP method. Topics have a space, which no method has, so a provider's callback cannot
//! pose as one.

use crate::forwarded::{Operations, Topic};
use crate::routes::{Handler, Reply, Request};
use parking_lot::RwLock;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_cluster::{Cluster, Passed};
use tidegate_http::Problem;
use tidegate_model::port::BoxFuture;
use tokio::time::{Instant, sleep};

/// How long a leader is looked for.
const SEARCH_TIME: Duration = Duration::from_secs(8);
const SEARCH_PAUSE: Duration = Duration::from_millis(20);
/// The longest wait for a reply, which is within the API's own limit.
const REPLY_TIME: Duration = Duration::from_secs(28);

type Responder = Arc<dyn Fn(Passed) -> BoxFuture<Option<Passed>> + Send + Sync>;

/// A node's end of the calls to the leader. A node without a cluster always leads.
pub struct Leader {
    cluster: Option<Cluster>,
    responders: RwLock<HashMap<&'static str, Responder>>,
    operations: Operations,
}

/// What to do when the leader does not reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resend {
    /// Report it, because the leader may have acted.
    Never,
    /// Send the message again once the connection fails.
    OnFailure,
    /// Send it again also after this long.
    After(Duration),
}

/// Why a message got no reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoReply {
    /// No leader replied in time.
    NoLeader,
    /// The message was sent once, and may have been carried out.
    Lost,
}

impl Leader {
    /// `cluster` is that of the first cell.
    pub fn new(cluster: Option<&Cluster>) -> Arc<Self> {
        Arc::new(Self { cluster: cluster.cloned(), responders: RwLock::default(), operations: Operations::default() })
    }

    /// A message with only a body.
    pub fn message(topic: &str, body: Vec<u8>) -> Passed {
        Passed { line: (topic.to_owned(), String::new()), headers: Vec::new(), body }
    }

    /// Whether it has a topic, and so is no provider's callback.
    pub fn is_message(passed: &Passed) -> bool {
        passed.line.0.contains(' ')
    }

    /// Has `respond` take a topic's messages for as long as `state` lives. It returns nothing unless this node leads.
    pub fn respond_to<S, F>(&self, topic: &'static str, state: &Arc<S>, respond: fn(Arc<S>, Vec<u8>) -> F)
    where
        S: Send + Sync + 'static,
        F: Future<Output = Option<Vec<u8>>> + Send + 'static,
    {
        let state = Arc::downgrade(state);
        let responder: Responder = Arc::new(move |message| {
            let response = state.upgrade().map(|state| respond(state, message.body));
            Box::pin(async move { Some(Passed { body: response?.await?, ..Passed::default() }) })
        });
        self.responders.write().insert(topic, responder);
    }

    /// Replies to another node's message.
    pub async fn receive(&self, message: Passed) -> Option<Passed> {
        let responder = self.responders.read().get(message.line.0.as_str()).cloned();
        match responder {
            Some(responder) => responder(message).await,
            None => self.operations.receive(message).await,
        }
    }

    /// The leader's reply, or none if this node leads and must do the work itself.
    pub async fn send(&self, message: &Passed, resend: Resend) -> Result<Option<Passed>, NoReply> {
        let Some(cluster) = &self.cluster else { return Ok(None) };
        let began = Instant::now();
        while began.elapsed() < SEARCH_TIME {
            let deadline = match resend {
                Resend::After(wait) => Instant::now() + wait,
                Resend::Never | Resend::OnFailure => began + REPLY_TIME,
            };
            match cluster.leader_elsewhere() {
                Some(leader) => match cluster.pass_on(leader, message, deadline).await {
                    None if resend == Resend::Never => return Err(NoReply::Lost),
                    None => {}
                    reply => return Ok(reply),
                },
                None if cluster.reign().is_some() => return Ok(None),
                None => {}
            }
            sleep(SEARCH_PAUSE).await;
        }
        Err(NoReply::NoLeader)
    }

    /// Runs the route that the request names, on the leader.
    pub async fn call(&self, mut request: Request, resend: Resend) -> Result<Reply, Problem> {
        let (topic, handler) = self.operations.get(&request.operation).ok_or_else(|| request.no_leader())?;
        if self.cluster.is_none() {
            return handler(request).await;
        }
        let message = topic.message(&mut request)?;
        match self.send(&message, resend).await {
            Ok(Some(reply)) => topic.read_reply(reply).await,
            Ok(None) => {
                request.body = message.body;
                handler(request).await
            }
            Err(NoReply::NoLeader) => Err(request.no_leader()),
            Err(NoReply::Lost) => Err(request.problem(
                "timeout",
                "The cluster's leader did not answer. Reload to see whether the change was saved.",
                "集群主节点没有响应，请刷新查看修改是否已保存。",
            )),
        }
    }

    pub(crate) fn is_standalone(&self) -> bool {
        self.cluster.is_none()
    }

    pub(crate) fn add_operation(&self, name: &'static str, topic: Topic, handler: Handler) {
        self.operations.add(name, topic, handler);
    }
}
