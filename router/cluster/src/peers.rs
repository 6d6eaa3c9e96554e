//! The other nodes, as this one hears them: who is there, whose clock is off, whose state differs, where seats have their desks.
//!
//! Every node tells every other how it stands, a few times a second, and is told in turn. Log time comes with it, so that the next leader
//! goes on from the last one's, and digests, so that a replica that decides differently is found. Nothing here moves a leadership or
//! loses anything when it is late. It refuses to know what an input says.

use super::messages::{Answer, News, Question, Written, read, write};
use super::stores::webhooks;
use super::{Cluster, members, upgrade};
use crate::{FIRST, Transport};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_cell::cell::{CellHandle, Digested, Intake};
use tidegate_model::port::{BoxFuture, TranscriptItem};
use tidegate_model::wire::{Refused, Request, Service, ServiceId};
use tidegate_model::{ConversationId, Millis, NodeId, SeatId, TenantId, Timestamp};
use tidegate_replica::Role;
use tokio::time::Instant;

/// How often a node tells how it stands.
const EVERY: Duration = Duration::from_millis(250);
/// How long an answer may take.
const PATIENCE: Millis = Millis(1_000);
/// A later answer is no sign of health: the log gives up on a peer after so long.
const ANSWER_IN_TIME: Duration = Duration::from_millis(500);
/// Round trips of which the shortest counts as the network's.
const ROUND_TRIPS: usize = 8;
/// A node that was not heard for so long is gone, as far as its seats are concerned.
pub(super) const SILENCE: Duration = Duration::from_secs(2);
/// Less than a writer of a token or document waits for a node before it goes on without it.
const IN_TOUCH: Duration = Duration::from_millis(750);
/// Digests that wait to be told to one peer; whoever is further behind hears later ones.
const DIGESTS_MAX: usize = 4_096;

/// One of the others.
#[derive(Debug, Clone, Default)]
pub(super) struct Peer {
    heard: Option<Instant>,
    /// How often it has answered this node's news in time.
    pub answers: u64,
    /// The newest ones.
    round_trips: VecDeque<Duration>,
    pub news: News,
    /// How far its wall clock is ahead of this node's.
    pub skew_ms: i64,
    untold: Vec<Digested>,
}

/// A node of the cluster, as seen from here.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Standing {
    /// Which.
    pub node: NodeId,
    /// What it is to the group.
    pub role: String,
    /// Whether it takes people's inputs, and does not drain.
    pub ready: bool,
    /// The release that it runs, when it has said so.
    pub release: Option<String>,
    /// The newest version of the deciding code that it knows; 0 until it was heard.
    pub decides: u32,
    /// Its newest decided entry.
    pub applied: u64,
    /// Since when it has not been heard; `None` when it never was. 0 for this node itself.
    pub silent: Option<Duration>,
    /// How far its wall clock is ahead of this node's, in milliseconds.
    pub skew_ms: i64,
}

impl Peer {
    #[cfg(test)]
    pub fn heard_now(news: News) -> Self {
        Self { heard: Some(Instant::now()), news, ..Self::default() }
    }

    fn answered(&mut self, took: Duration, allowed: Duration) {
        self.answers += u64::from(took <= allowed);
        self.round_trips.truncate(ROUND_TRIPS - 1);
        self.round_trips.push_front(took);
    }

    /// Whether it has ever said how it stands.
    pub fn was_heard(&self) -> bool {
        self.heard.is_some()
    }

    /// Whether it was heard lately.
    pub fn is_there(&self) -> bool {
        self.heard.is_some_and(|at| at.elapsed() <= SILENCE)
    }

    fn is_in_touch(&self) -> bool {
        self.heard.is_some_and(|at| at.elapsed() <= IN_TOUCH)
    }
}

impl Cluster {
    /// Every node, this one included, in the order of the configuration.
    #[must_use]
    pub fn standings(&self) -> Vec<Standing> {
        let peers = self.inner.peers.lock().clone();
        let of = |node: &NodeId| {
            let (news, silent, skew_ms) = match peers.get(node) {
                _ if *node == self.inner.me => (self.news(Vec::new()), Some(Duration::ZERO), 0),
                Some(peer) => (peer.news.clone(), peer.heard.map(|at| at.elapsed()), peer.skew_ms),
                None => Default::default(),
            };
            let News { role, ready, leaves, release, decides, applied, .. } = news;
            let is_there = silent.is_some_and(|silent| silent <= SILENCE);
            Standing { node: *node, role, ready: ready && !leaves && is_there, release, decides, applied, silent, skew_ms }
        };
        self.inner.nodes.load().iter().map(of).collect()
    }

    /// Whether this node is a member and has once decided everything that a leader had when the two first spoke since this start. Whatever was
    /// acknowledged before the start is among it.
    pub(super) fn has_caught_up(&self, cell: &CellHandle) -> bool {
        // Whoever lost his vote is no member any more, or is given everything anew.
        let role = self.inner.group.status().role;
        if !(matches!(role, Role::Leader | Role::Follower) || role == Role::Learner && self.is_gateway(self.inner.me)) {
            return false;
        }
        if self.inner.caught_up.load(Ordering::Acquire) {
            return true;
        }
        let is_bootstrapped = leads(cell) && self.inner.bootstrapped.load(Ordering::Acquire);
        let done = is_bootstrapped || self.inner.goal.get().is_some_and(|goal| cell.applied().0 >= *goal);
        if done {
            self.inner.caught_up.store(true, Ordering::Release);
        }
        done
    }

    /// Nodes that were not heard lately.
    pub fn silent(&self) -> BTreeSet<NodeId> {
        let peers = self.inner.peers.lock();
        let is_silent = |node: &&NodeId| !peers.get(node).is_some_and(Peer::is_there);
        self.others().iter().filter(is_silent).copied().collect()
    }

    /// Voters that were not heard lately.
    pub fn silent_voters(&self) -> usize {
        self.silent().into_iter().filter(|node| !self.is_gateway(*node)).count()
    }

    /// The longest of the round trips that an input from here needs, without queueing: to the leader, and from there to a majority.
    pub fn round_trip(&self) -> Duration {
        let (status, peers) = (self.inner.group.status(), self.inner.peers.lock());
        let least = |node: &NodeId| peers.get(node).filter(|peer| peer.is_there())?.round_trips.iter().min().copied();
        if let Some(leader) = status.leader.filter(|leader| *leader != self.inner.me) {
            return least(&leader).max(peers.get(&leader).and_then(|leader| leader.news.round_trip)).unwrap_or_default();
        }
        let mut trips: Vec<Duration> = status.voters.iter().filter_map(least).collect();
        trips.sort_unstable();
        trips.into_iter().take(status.voters.len() / 2).next_back().unwrap_or_default()
    }

    pub(super) fn news(&self, digests: Vec<Digested>) -> News {
        let status = self.inner.group.status();
        let role = match status.role {
            Role::Leader => "leader",
            Role::Follower => "follower",
            Role::Learner if self.is_gateway(self.inner.me) => "gateway",
            Role::Learner => "learner",
            Role::Waiting => "waiting",
            _ => "failed",
        };
        let cell = self.inner.cell.get();
        let leads = cell.is_some_and(leads);
        News {
            role: role.to_owned(),
            ready: self.is_ready(),
            // Before `applied` is read, which then includes all of it.
            bootstraps: leads && !self.inner.bootstrapped.load(Ordering::Acquire),
            applied: cell.map_or(0, |cell| cell.applied().0),
            committed: cell.filter(|_| leads).map(|cell| cell.status().committed.0),
            log_time: cell.filter(|_| leads).map(|cell| cell.log_time().0),
            wall_ms: tidegate_store::wall_ms(),
            list: members::number_of(&self.voting()),
            current: self.inner.depot.is_current(),
            compared: self.inner.depot.compared(),
            decides: self.inner.decides,
            release: Some(env!("CARGO_PKG_VERSION").to_owned()),
            leaves: self.is_leaving(),
            vitals: self.inner.lookout.vitals(),
            round_trip: leads.then(|| self.round_trip()),
            takes_batches: true,
            digests: digests.into_iter().map(|d| (d.tenant, d.seq, d.state, d.outputs)).collect(),
        }
    }

    fn note(&self, from: NodeId, news: News) {
        // Log time is told by whoever leads; one that does not know yet that it was replaced is not this node's leader.
        if news.log_time.is_some() && !news.bootstraps && self.inner.group.status().leader == Some(from) {
            self.inner.goal.get_or_init(|| news.applied);
        }
        if let Some(cell) = self.inner.cell.get() {
            if let Some(at) = news.log_time {
                cell.hear_log_time(Timestamp(at));
            }
            let said: Vec<Digested> = news
                .digests
                .iter()
                .map(|(tenant, seq, state, outputs)| Digested { tenant: *tenant, seq: *seq, state: *state, outputs: *outputs })
                .collect();
            if !said.is_empty() {
                cell.hear_digests(from, &said);
            }
        }
        self.inner.clocks.note(from, Timestamp(news.wall_ms));
        let skew_ms =
            i64::try_from(news.wall_ms).unwrap_or(i64::MAX).saturating_sub(i64::try_from(tidegate_store::wall_ms()).unwrap_or(0));
        let mut peers = self.inner.peers.lock();
        let peer = peers.entry(from).or_default();
        self.inner.depot.gaps.fetch_add(u64::from(!peer.is_in_touch()), Ordering::AcqRel);
        if upgrade::is_too_old(&news) && !(peer.is_there() && upgrade::is_too_old(&peer.news)) {
            tracing::error!("{}", upgrade::too_old(&self.name_of(from).unwrap_or_else(|| from.to_string())));
        }
        (peer.heard, peer.skew_ms) = (Some(Instant::now()), skew_ms);
        peer.news = News { digests: Vec::new(), ..news };
    }

    /// Whether a peer was heard so lately that this node cannot have missed a write of its since.
    pub(super) fn is_in_touch(&self, peer: NodeId) -> bool {
        self.inner.peers.lock().get(&peer).is_some_and(Peer::is_in_touch)
    }

    /// Asks another node something small.
    pub(super) async fn ask(&self, peer: NodeId, question: &Question) -> Option<Answer> {
        let request = Request { service: ServiceId::Control, cell: self.cell(), body: write(question) };
        let answer = self.inner.transport.request(peer, request, PATIENCE).await.ok()?;
        read(&answer).ok()
    }

    /// Tells a peer how this node stands, again and again, for as long as it is listed.
    pub(super) async fn keep_telling(self, peer: NodeId) {
        let mut has_missed = false;
        while !self.inner.ended.load(Ordering::Acquire) && self.inner.nodes.load().contains(&peer) {
            let untold = std::mem::take(&mut self.inner.peers.lock().entry(peer).or_default().untold);
            let asked = Instant::now();
            match self.ask(peer, &Question::News(self.news(untold.clone()))).await {
                Some(Answer::News(news)) => {
                    self.note(peer, news);
                    self.inner.peers.lock().entry(peer).or_default().answered(asked.elapsed(), self.at_distance(ANSWER_IN_TIME));
                    has_missed = has_missed && !self.learn_desks(peer).await;
                }
                _ => {
                    has_missed = true;
                    let mut peers = self.inner.peers.lock();
                    let waiting = &mut peers.entry(peer).or_default().untold;
                    waiting.splice(0..0, untold);
                    let surplus = waiting.len().saturating_sub(DIGESTS_MAX);
                    waiting.drain(..surplus);
                }
            }
            self.inner.site.beat(EVERY).await;
        }
    }

    /// Desks that went to a peer while it was out of reach were announced in vain, and this node must not end their leases. False when it
    /// did not answer.
    async fn learn_desks(&self, peer: NodeId) -> bool {
        let Some(Answer::Desks(theirs)) = self.ask(peer, &Question::Desks).await else { return false };
        let own: BTreeSet<_> = self.inner.desks.get().map(|desks| desks.connected()).unwrap_or_default().into_iter().collect();
        self.inner.site.moved.lock().extend(theirs.into_iter().filter(|seat| !own.contains(seat)));
        true
    }

    /// Spreads this replica's digests, and has another one lead when this one is found to differ or has no state.
    pub(super) async fn keep_comparing(self) {
        let mut decides = true;
        while !self.inner.ended.load(Ordering::Acquire) {
            if let Some(cell) = self.inner.cell.get() {
                let said = cell.take_digests();
                self.spread(&said);
                if cell.why_void().is_none() != decides {
                    decides = !decides;
                    self.inner.group.set_eligible(decides);
                }
                if let Some(odd) = cell.odd_one_out()
                    && leads(cell)
                {
                    tracing::error!("this node is the leader, but its state differs from the other nodes': {odd}");
                    self.hand_over(None).await;
                }
            }
            self.inner.site.beat(EVERY).await;
        }
    }

    fn spread(&self, said: &[Digested]) {
        let mut peers = self.inner.peers.lock();
        for peer in self.others() {
            peers.entry(peer).or_default().untold.extend_from_slice(said);
        }
    }

    /// Seats that have a desk at a node that answers.
    pub async fn desks_elsewhere(&self) -> BTreeSet<(TenantId, SeatId)> {
        let (mut held, silent) = (BTreeSet::new(), self.silent());
        for peer in self.others().into_iter().filter(|peer| !silent.contains(peer)) {
            if let Some(Answer::Desks(desks)) = self.ask(peer, &Question::Desks).await {
                held.extend(desks);
            }
        }
        held
    }

    /// Whether a conversation's customer is connected to another node.
    pub async fn is_connected_elsewhere(&self, tenant: TenantId, conversation: ConversationId) -> bool {
        let question = Question::Connected(tenant, conversation);
        let answers = futures_util::future::join_all(self.others().into_iter().map(|peer| self.ask(peer, &question)));
        answers.await.contains(&Some(Answer::Connected(true)))
    }

    fn answer(&self, from: NodeId, question: Question) -> Answer {
        match question {
            Question::News(news) => {
                self.note(from, news);
                Answer::News(self.news(Vec::new()))
            }
            Question::Member => Answer::Member(!self.inner.group.status().voters.is_empty()),
            Question::Yield => {
                let cluster = self.clone();
                self.inner.runtime.spawn(async move { cluster.hand_over(Some(from)).await });
                Answer::Noted
            }
            Question::Desks => Answer::Desks(self.seats_held_here()),
            Question::Connected(tenant, conversation) => {
                Answer::Connected(self.inner.desks.get().is_some_and(|desks| desks.has_customer(tenant, conversation)))
            }
            Question::Hints(hints) => {
                if let Some(desks) = self.inner.desks.get() {
                    hints.into_iter().for_each(|(tenant, conversation, hint)| desks.show(tenant, conversation, hint));
                }
                Answer::Noted
            }
            Question::Response(response) => {
                if let Some(keep) = self.inner.responses.get() {
                    keep(&response);
                }
                Answer::Noted
            }
            Question::Moved(tenant, seat) => {
                self.inner.site.moved.lock().insert((tenant, seat));
                Answer::Noted
            }
            Question::Transcript(tenant, conversation, after, max) => {
                // Before this node has seen a move it has a part only.
                let read = self
                    .inner
                    .cell
                    .get()
                    .filter(|_| self.has(tenant))
                    .and_then(|cell| cell.transcript(tenant, conversation, after, max).ok());
                let said = |item: TranscriptItem| Written { n: item.n, at: item.at, item: item.item, body: item.body.to_vec() };
                Answer::Transcript(read.map(|items| items.into_iter().map(said).collect()))
            }
            Question::Events(tenant, after, upto) => match self.inner.events.get() {
                Some(events) => Answer::Events(webhooks::between(events, tenant, after, upto)),
                // It has only just started.
                None => Answer::Noted,
            },
            Question::Policy(hash) => Answer::Policy(self.inner.texts.get().and_then(|texts| texts.find(&hash))),
            Question::Text(text) if self.inner.texts.get().is_some_and(|texts| texts.keep(&text)) => Answer::Noted,
            Question::Text(_) => Answer::Policy(None),
        }
    }
}

/// Whether the cell takes inputs here, as the leader's.
pub(super) fn leads(cell: &CellHandle) -> bool {
    matches!(cell.intake(), Intake::Open | Intake::NoNewContacts)
}

/// What the others ask this node.
pub(super) struct Desk(pub Cluster);

impl Service for Desk {
    fn serve(&self, from: NodeId, request: Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        let cluster = self.0.clone();
        Box::pin(async move {
            let question = read(&request.body)?;
            if matches!(question, Question::News(_) | Question::Hints(_) | Question::Response(_)) {
                return Ok(write(&cluster.answer(from, question)));
            }
            // The text of a policy may have to come from the disk.
            let answer = tokio::task::spawn_blocking(move || cluster.answer(from, question)).await;
            answer.map(|answer| write(&answer)).map_err(|_| Refused::Closing)
        })
    }
}

pub(super) type Peers = BTreeMap<NodeId, Peer>;

/// Whether another node answers as a member of a group.
pub async fn is_member(transport: &dyn Transport, node: NodeId) -> bool {
    use crate::messages::{Answer, Question, read, write};
    use tidegate_model::wire::{Request, ServiceId};
    let request = Request { service: ServiceId::Control, cell: FIRST, body: write(&Question::Member) };
    let answer = transport.request(node, request, Millis(1_000)).await;
    matches!(answer.ok().and_then(|answer| read(&answer).ok()), Some(Answer::Member(true)))
}
