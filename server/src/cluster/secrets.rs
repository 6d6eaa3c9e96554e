//! [`Secrets`]: what a running node signs with and accepts, its data key, and whether they fit those of the other nodes.
//!
//! Each node publishes a [`Notice`] and reads those of the data nodes. A node with an empty directory takes the data key from one of
//! them. If all voters of shard 1 lack a key, the cluster is new and its secret becomes the key.
//!
//! A node that hears neither starts on the guess that the cluster is new, and stays isolated until it knows. If the guess was wrong it
//! stores the right key and stops, because its stores are open with the other one.

use super::data_key::{self, DataKey, Found, Wrapped};
use crate::config::{Membership, Node};
use crate::data_dir::secret::fingerprint;
use crate::system::wall_ms;
use axum::extract::{Request as HttpRequest, State as Extracted};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use futures_util::future::join_all;
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::port::BoxFuture;
use tidegate_model::wire::{Refused, Request, Service, WireError};
use tidegate_model::{NodeId, ShardId};
use tidegate_wire::{NodeWire, publish_notice, read_notice};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

/// The pause between two comparisons.
const COMPARE_EVERY: Duration = Duration::from_secs(1);
/// The same while the node lacks its data key.
const ASK_EVERY: Duration = Duration::from_millis(50);
const ANSWER_WITHIN: Duration = Duration::from_secs(1);
/// How long a start without a data key waits for silent nodes.
const WAIT_FOR_NODES: Duration = Duration::from_secs(2);
/// The same for the first listed node, which has the key if the cluster grows from it.
const WAIT_FOR_FIRST: Duration = Duration::from_secs(10);

/// Gives the secrets that are accepted now. The first one signs.
pub(crate) type Signing = Arc<dyn Fn() -> Vec<Vec<u8>> + Send + Sync>;

pub(crate) struct Secrets {
    wire: NodeWire,
    /// None on an edge.
    dir: Option<PathBuf>,
    state: RwLock<State>,
    /// Held while `state` and `data.key` change.
    changing: tokio::sync::Mutex<()>,
    /// Set while the node may have another data key than its cluster. It then exchanges nothing but notices.
    is_isolated: Arc<AtomicBool>,
    was_ready: AtomicBool,
    must_restart: watch::Sender<bool>,
}

struct State {
    membership: Membership,
    /// When the node started, or its secrets last changed.
    since_ms: u64,
    key: Option<DataKey>,
    /// The data key that the stores were opened with while `key` was unknown.
    guess: Option<Vec<u8>>,
    why_unready: Option<String>,
    /// The nodes that were last reported as too old.
    too_old: Vec<String>,
}

/// What a node tells the others, as JSON.
#[derive(Clone, Serialize, Deserialize)]
struct Notice {
    /// The fingerprints of its secrets. The first one signs.
    secrets: Vec<String>,
    since_ms: u64,
    key: Option<Wrapped>,
    /// Whether it has started without the key.
    has_guessed: bool,
}

/// The answers of the other data nodes.
#[derive(Default)]
struct Heard {
    notices: Vec<(Node, Notice)>,
    silent: Vec<Node>,
    /// The names of those among the silent that run a release without notices.
    too_old: Vec<String>,
}

impl Notice {
    /// Whether each accepts what the other signs.
    fn overlaps(&self, other: &Self) -> bool {
        let accepts = |one: &Self, signer: &Self| signer.secrets.first().is_some_and(|secret| one.secrets.contains(secret));
        accepts(self, other) && accepts(other, self)
    }

    fn has_other_key(&self, other: &Self) -> bool {
        self.key.as_ref().zip(other.key.as_ref()).is_some_and(|(one, other)| one.fingerprint != other.fingerprint)
    }

    fn fits(&self, other: &Self) -> bool {
        self.overlaps(other) && !self.has_other_key(other)
    }
}

impl State {
    fn notice(&self) -> Notice {
        let secrets = self.membership.secrets();
        Notice {
            secrets: secrets.iter().map(|secret| fingerprint(secret)).collect(),
            since_ms: self.since_ms,
            key: self.key.as_ref().map(|key| key.wrap(&secrets)),
            has_guessed: self.guess.is_some(),
        }
    }
}

impl Heard {
    fn keys(&self) -> impl Iterator<Item = (&Node, &Wrapped)> {
        self.notices.iter().filter_map(|(node, notice)| Some((node, notice.key.as_ref()?)))
    }

    /// The data key that most of them have, if these secrets unwrap it.
    fn key(&self, secrets: &[Vec<u8>]) -> Option<DataKey> {
        let holders = |key: &Wrapped| self.keys().filter(|(_, other)| other.fingerprint == key.fingerprint).count();
        let most = self.keys().map(|(_, key)| holders(key)).max()?;
        self.keys().filter(|(_, key)| holders(key) == most).find_map(|(_, key)| key.open(secrets))
    }

    /// The data key for an empty directory, or why it is not known yet.
    fn key_for_new_node(&self, own: &Membership) -> Result<DataKey, String> {
        if let Some((holder, _)) = self.keys().next() {
            return self.key(&own.secrets()).ok_or_else(|| other_secret(holder));
        }
        let is_founder = |node: &Node| node.shard == Some(ShardId::FIRST) && !node.is_gateway;
        let secret = fingerprint(&own.secret);
        if let Some((node, _)) =
            self.notices.iter().find(|(node, notice)| is_founder(node) && notice.secrets.first() != Some(&secret))
        {
            return Err(other_secret(node));
        }
        match self.silent.iter().find(|node| is_founder(node)) {
            Some(node) => Err(format!("this node has no data yet, and waits for node {}", node.name)),
            // Only they may decide, so that two new shards cannot begin with different keys.
            None if own.layout.node(own.me).is_some_and(is_founder) => Ok(DataKey::of_secret(&own.secret)),
            None => Err("this node has no data yet, and waits for shard 1".to_owned()),
        }
    }

    /// A data node that this one does not fit, and gives way to. Of two that do not fit, exactly one gives way: the one that fewer
    /// data nodes fit, or else an edge, or else the one that changed last.
    fn prevailing(&self, me: NodeId, own: &Notice, is_edge: bool) -> Option<&(Node, Notice)> {
        let joined = || self.notices.iter().filter(|(_, notice)| notice.key.is_some());
        let support =
            |notice: &Notice| joined().filter(|(_, other)| other.fits(notice)).count() + usize::from(!is_edge && own.fits(notice));
        let rank = |node: NodeId, notice: &Notice, is_edge: bool| (support(notice), !is_edge, Reverse(notice.since_ms), node);
        joined().find(|(node, notice)| !own.fits(notice) && rank(node.id, notice, false) > rank(me, own, is_edge))
    }
}

fn other_secret(node: &Node) -> String {
    let remedy = "each of the two needs the other's secret, as secret_file or in other_secret_files";
    format!("this node's cluster secret does not fit that of node {}; {remedy}", node.name)
}

impl Secrets {
    /// Publishes the first notice. `data` is a data node's directory, and what was found there.
    pub(super) fn new(wire: NodeWire, membership: &Membership, data: Option<(&Path, &Found)>) -> Arc<Self> {
        let key = match data {
            Some((_, Found::Key(key))) => Some(key.clone()),
            _ => None,
        };
        let state =
            State { membership: membership.clone(), since_ms: wall_ms(), key, guess: None, why_unready: None, too_old: Vec::new() };
        let secrets = Arc::new(Self {
            wire,
            dir: data.map(|(dir, _)| dir.to_owned()),
            state: RwLock::new(state),
            changing: tokio::sync::Mutex::default(),
            is_isolated: Arc::default(),
            was_ready: AtomicBool::new(false),
            must_restart: watch::Sender::new(false),
        });
        // A node that has data and does not know its key yet says nothing, or the others could take the cluster for a new one.
        if matches!(data, Some((_, Found::Locked(_) | Found::Unrecorded))) {
            publish_notice(&secrets.wire, Vec::new());
        } else {
            secrets.update(|_| {});
        }
        secrets
    }

    fn update(&self, change: impl FnOnce(&mut State)) {
        let mut state = self.state.write();
        change(&mut state);
        publish_notice(&self.wire, serde_json::to_vec(&state.notice()).unwrap_or_default());
    }

    fn membership(&self) -> Membership {
        self.state.read().membership.clone()
    }

    /// It holds the node weakly, and gives no secret once the node has stopped.
    pub(crate) fn signing(self: &Arc<Self>) -> Signing {
        let secrets = Arc::downgrade(self);
        Arc::new(move || secrets.upgrade().map(|secrets| secrets.accepted()).unwrap_or_default())
    }

    fn accepted(&self) -> Vec<Vec<u8>> {
        let state = self.state.read();
        let mut secrets = state.membership.secrets();
        secrets.extend(state.key.as_ref().filter(|key| wall_ms() < key.verifies_until_ms).map(|key| key.bytes.clone()));
        secrets
    }

    /// The key to open the directory's stores with.
    pub(super) async fn obtain_data_key(&self, dir: &Path, found: Found) -> anyhow::Result<Vec<u8>> {
        let own = self.membership();
        let secrets = own.secrets();
        let key = match found {
            Found::Key(key) => key,
            Found::Locked(stored) => {
                let heard = self.wait_for_answers(WAIT_FOR_NODES).await;
                let mut same = heard.keys().filter(|(_, key)| key.fingerprint == stored.fingerprint);
                same.find_map(|(_, key)| key.open(&secrets)).ok_or_else(|| data_key::locked(dir))?
            }
            Found::Unrecorded => {
                let heard = self.wait_for_answers(WAIT_FOR_NODES).await;
                let shared = heard.key(&secrets).filter(|key| data_key::fits_audit(dir, &key.bytes));
                if let Some((holder, _)) = heard.keys().next().filter(|_| heard.key(&secrets).is_none()) {
                    anyhow::bail!(other_secret(holder));
                }
                match shared.or_else(|| data_key::author(dir, &secrets).map(|secret| DataKey::of_secret(secret))) {
                    Some(key) => key,
                    // Opening the audit log then says what is wrong with it.
                    None => return Ok(own.secret),
                }
            }
            Found::Nothing => {
                data_key::store(dir, None)?;
                let key = self.wait_for_answers(WAIT_FOR_FIRST).await.key_for_new_node(&own);
                data_key::set_other_audit_aside(dir, key.as_ref().map_or(&own.secret, |key| &key.bytes))?;
                match key {
                    Ok(key) => key,
                    Err(why) => {
                        self.judge(Some(why), true);
                        self.update(|state| state.guess = Some(own.secret.clone()));
                        return Ok(own.secret);
                    }
                }
            }
        };
        data_key::store(dir, Some(&key.wrap(&secrets)))?;
        self.update(|state| state.key = Some(key.clone()));
        Ok(key.bytes)
    }

    /// Asks until the answers settle the matter, or the silent nodes have had their time.
    async fn wait_for_answers(&self, wait_for_first: Duration) -> Heard {
        let began = Instant::now();
        let first = self.membership().layout.shard(ShardId::FIRST).and_then(|shard| shard.nodes.first().copied());
        loop {
            let heard = self.ask().await;
            let is_first_silent = heard.silent.iter().any(|node| Some(node.id) == first);
            let has_first_waited = heard.notices.iter().any(|(node, notice)| Some(node.id) == first && notice.has_guessed);
            let is_settled = heard.keys().next().is_some() || heard.silent.is_empty();
            if is_settled || has_first_waited || began.elapsed() >= if is_first_silent { wait_for_first } else { WAIT_FOR_NODES } {
                return heard;
            }
            sleep(ASK_EVERY).await;
        }
    }

    async fn ask(&self) -> Heard {
        let mut nodes = self.state.read().membership.layout.nodes.clone();
        nodes.retain(|node| node.shard.is_some() && node.id != self.wire.node());
        let answers = join_all(nodes.iter().map(|node| read_notice(&self.wire, node.id, ANSWER_WITHIN))).await;
        let mut heard = Heard::default();
        for (node, answer) in nodes.into_iter().zip(answers) {
            match answer.map(|text| serde_json::from_slice(&text)) {
                Ok(Ok(notice)) => heard.notices.push((node, notice)),
                Err(WireError::Refused(Refused::Unknown)) => {
                    heard.too_old.push(node.name.clone());
                    heard.silent.push(node);
                }
                _ => heard.silent.push(node),
            }
        }
        heard
    }

    /// Runs for as long as the node does.
    pub(super) async fn keep_comparing(secrets: Weak<Self>) {
        while let Some(secrets) = secrets.upgrade() {
            secrets.compare().await;
            let is_waiting = secrets.dir.is_some() && secrets.state.read().key.is_none();
            drop(secrets);
            sleep(if is_waiting { ASK_EVERY } else { COMPARE_EVERY }).await;
        }
    }

    async fn compare(&self) {
        let heard = self.ask().await;
        let reported = std::mem::replace(&mut self.state.write().too_old, heard.too_old.clone());
        for node in heard.too_old.iter().filter(|node| !reported.contains(node)) {
            tracing::error!("{}", tidegate_router::cluster::too_old(node));
        }
        let _changing = self.changing.lock().await;
        if *self.must_restart.borrow() {
            return;
        }
        let guess = self.state.read().guess.clone();
        if let Some((dir, guess)) = self.dir.as_ref().zip(guess)
            && let Err(why) = self.settle_guess(dir, &guess, &heard).await
        {
            return self.judge(Some(why), true);
        }
        let is_edge = self.dir.is_none();
        if is_edge {
            // For the tokens of a standalone node that the cluster has grown from.
            self.update(|state| state.key = heard.key(&state.membership.secrets()).or(state.key.take()));
        }
        let own = self.state.read().notice();
        match heard.prevailing(self.wire.node(), &own, is_edge) {
            Some((node, notice)) if !is_edge && own.has_other_key(notice) => {
                let why = "empty this node's data directory, or restore it from a backup of this cluster";
                self.judge(
                    Some(format!("this node's data belongs to another cluster than that of node {}; {why}", node.name)),
                    true,
                );
            }
            prevailing => self.judge(prevailing.map(|(node, _)| other_secret(node)), false),
        }
    }

    /// Stores the data key if it is known now. The error says why the node stays isolated.
    async fn settle_guess(&self, dir: &Path, guess: &[u8], heard: &Heard) -> Result<(), String> {
        let own = self.membership();
        let key = heard.key_for_new_node(&own)?;
        data_key::set_other_audit_aside(dir, &key.bytes).map_err(|error| format!("{error:#}"))?;
        store(dir, key.wrap(&own.secrets())).await.map_err(|error| format!("{error:#}"))?;
        if key.bytes != guess {
            self.must_restart.send_replace(true);
            return Err(MustRestart.to_string());
        }
        self.update(|state| (state.key, state.guess) = (Some(key), None));
        Ok(())
    }

    fn judge(&self, why_unready: Option<String>, is_isolated: bool) {
        self.is_isolated.store(is_isolated, Relaxed);
        let mut state = self.state.write();
        if state.why_unready != why_unready {
            match &why_unready {
                Some(why) if state.key.is_none() && self.dir.is_some() => tracing::warn!("{why}"),
                Some(why) => tracing::error!("{why}"),
                None => tracing::info!("this node's secrets fit those of its cluster"),
            }
            state.why_unready = why_unready;
        }
    }

    /// Takes a configuration that was read again, and wraps the data key under its secrets.
    pub(super) async fn reload(&self, membership: &Membership) -> anyhow::Result<()> {
        let changing = self.changing.lock().await;
        let secrets = membership.secrets();
        if self.membership().secrets().iter().any(|former| !secrets.contains(former)) {
            self.state.write().key.iter_mut().for_each(DataKey::stop_verifying);
        }
        let wrapped = self.state.read().key.as_ref().map(|key| key.wrap(&secrets));
        if let Some((dir, wrapped)) = self.dir.as_ref().zip(wrapped) {
            store(dir, wrapped).await?;
        }
        let has_changed = self.membership().secrets() != secrets;
        self.update(|state| {
            state.membership = membership.clone();
            state.since_ms = if has_changed { wall_ms() } else { state.since_ms };
        });
        drop(changing);
        if has_changed {
            self.compare().await;
        }
        Ok(())
    }

    pub(super) fn is_isolated(&self) -> bool {
        self.is_isolated.load(Relaxed)
    }

    pub(super) fn unless_isolated(&self, service: Arc<dyn Service>) -> Arc<dyn Service> {
        Arc::new(UnlessIsolated { is_isolated: Arc::clone(&self.is_isolated), service })
    }

    pub(crate) fn why_unready(&self) -> Option<String> {
        self.state.read().why_unready.clone()
    }

    /// A layer for `/readyz`.
    pub(crate) async fn check_ready(Extracted(secrets): Extracted<Weak<Self>>, request: HttpRequest, next: Next) -> Response {
        let response = next.run(request).await;
        let Some(secrets) = secrets.upgrade() else { return response };
        // The last comparison may be from before the other nodes were connected.
        if response.status().is_success() && !secrets.was_ready.load(Relaxed) {
            secrets.compare().await;
            secrets.was_ready.store(true, Relaxed);
        }
        secrets.why_unready().map_or(response, |why| Problem::of("closed", why).into_response())
    }

    /// Resolves when the node has got its data key too late to use it.
    pub(crate) async fn restart_needed(&self) {
        let _never_closed = self.must_restart.subscribe().wait_for(|must| *must).await.is_ok();
    }

    /// The error that such a node ends with.
    pub(crate) fn check_restart(&self) -> Result<(), MustRestart> {
        if *self.must_restart.borrow() { Err(MustRestart) } else { Ok(()) }
    }
}

/// The node's stores are open with another key than its cluster's.
#[derive(Debug, thiserror::Error)]
#[error("this node got its cluster's data key only after it had started; start it again")]
pub(crate) struct MustRestart;

async fn store(dir: &Path, wrapped: Wrapped) -> anyhow::Result<()> {
    let dir = dir.to_owned();
    tokio::task::spawn_blocking(move || data_key::store(&dir, Some(&wrapped))).await?
}

struct UnlessIsolated {
    is_isolated: Arc<AtomicBool>,
    service: Arc<dyn Service>,
}

impl Service for UnlessIsolated {
    fn serve(&self, from: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        if self.is_isolated.load(Relaxed) {
            return Box::pin(std::future::ready(Err(Refused::Busy)));
        }
        self.service.serve(from, request)
    }
}
