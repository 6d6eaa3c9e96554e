//! Sends a follower's inputs to the leader in batches, and answers such batches at the leader.
//!
//! Each answer says how far apart the leader's own batches are, and the follower sends no more often than that. An idle leader says zero,
//! so a lone input leaves at once. A request is answered as a whole. Inputs therefore share one only if they are in the same [`Lane`].
//! Retries are the caller's (`gateway`).

use super::Cluster;
use super::messages::{Said, packed, read, unpacked};
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::time::Duration;
use tidegate_cell::gauge::Gauges;
use tidegate_matcher::ring::mpsc;
use tidegate_model::codec::{self, Precedence};
use tidegate_model::wire::{Refused, Request, ServiceId, WireError};
use tidegate_model::{Millis, NodeId, TenantId};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until, timeout};

/// The first byte of a batch and of its response. It starts no entry and no JSON text.
pub(super) const MARK: u8 = 0xfe;
/// How long a leader may take to answer before it is asked again.
const ANSWER: Millis = Millis(3_000);
/// The most inputs in one request, and the size at which a request takes no more.
const BATCH_INPUTS: usize = 256;
const BATCH_BYTES: usize = 1 << 20;
/// The most bytes and inputs that wait to be sent. Further callers pause and try again.
const QUEUE_BYTES: usize = 16 << 20;
const QUEUE_INPUTS: usize = 1 << 13;
/// How often an idle sender looks whether the node has ended.
const LOOK_FOR_END: Duration = Duration::from_secs(1);
/// The longest pause between two sends, whatever a leader says.
const SPACING_MAX: Duration = Duration::from_millis(20);

/// Encoded inputs, in the order in which the leader submits them.
pub(super) type Batch = Vec<Vec<u8>>;

/// The leader's response to a [`Batch`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Answers {
    /// The time between the leader's batches.
    spacing_us: u32,
    /// One for each input.
    answers: Vec<Said>,
}

/// Inputs that may wait for each other. The leader queues tenants and classes apart, and a new key takes longer than a commit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Lane {
    leader: NodeId,
    class: Precedence,
    tenant: TenantId,
    needs_key: bool,
}

struct Waiting {
    leader: NodeId,
    entry: Vec<u8>,
    answer: oneshot::Sender<Result<Said, WireError>>,
}

/// A cell's inputs that wait to be sent. Callers take no lock.
#[derive(Default)]
pub(super) struct Forwarder {
    /// Set when the cell is attached.
    queue: OnceLock<mpsc::Producer<Waiting>>,
    bytes: AtomicUsize,
    spacing_us: AtomicU32,
}

impl Cluster {
    /// Gives an encoded input to the leader, once.
    pub(super) async fn forward(&self, leader: NodeId, entry: &[u8]) -> Result<Said, WireError> {
        let forwarder = &self.inner.forwarder;
        // A conditional entry waits for others of its kind, so it travels alone, as does a very long one.
        let is_alone = entry.first() == Some(&super::conditional::MARK) || entry.len() > BATCH_BYTES;
        let Some(queue) = forwarder.queue.get().filter(|_| !is_alone) else {
            return read(&self.ask_leader(leader, entry.to_vec()).await?).map_err(|_| WireError::Lost);
        };
        let (answer, answered) = oneshot::channel();
        let is_full = forwarder.bytes.fetch_add(entry.len(), Ordering::Relaxed) >= QUEUE_BYTES;
        if is_full || queue.push(Waiting { leader, entry: entry.to_vec(), answer }).is_err() {
            forwarder.bytes.fetch_sub(entry.len(), Ordering::Relaxed);
            return Err(WireError::Refused(Refused::Busy));
        }
        timeout(Duration::from_millis(ANSWER.0), answered).await.map_err(|_| WireError::TimedOut)?.map_err(|_| WireError::Lost)?
    }

    /// Starts the task that sends what waits, until the node ends.
    pub(super) fn start_forwarding(&self, gauges: &Gauges) {
        self.inner.forwarder.queue.get_or_init(|| {
            let (queue, queue_end) = gauges.mpsc("forwarded_inputs", QUEUE_INPUTS);
            self.inner.runtime.spawn(self.clone().keep_forwarding(queue_end));
            queue
        });
    }

    async fn keep_forwarding(self, mut queue: mpsc::Consumer<Waiting>) {
        let forwarder = &self.inner.forwarder;
        let mut sent = Instant::now();
        while !self.has_ended() {
            let Ok(Some(first)) = timeout(LOOK_FOR_END, std::future::poll_fn(|cx| queue.poll_pop(cx))).await else { continue };
            let due = sent + Duration::from_micros(forwarder.spacing_us.load(Ordering::Relaxed).into()).min(SPACING_MAX);
            if due > Instant::now() {
                sleep_until(due).await;
            }
            sent = Instant::now();
            let mut waiting = vec![first];
            queue.pop_batch(&mut waiting, QUEUE_INPUTS);
            forwarder.bytes.fetch_sub(waiting.iter().map(|input| input.entry.len()).sum(), Ordering::Relaxed);
            let all = batches(waiting.into_iter().map(|input| (self.lane(&input), input)));
            let cluster = self.clone();
            self.inner.runtime.spawn(async move { join_all(all.into_iter().map(|batch| cluster.send_batch(batch))).await });
        }
    }

    fn lane(&self, Waiting { leader, entry, .. }: &Waiting) -> Lane {
        let tenant = codec::tenant(entry).unwrap_or_default();
        let needs_key = self
            .home(tenant)
            .inner
            .depot
            .keys()
            .is_some_and(|keys| codec::decode(entry).is_ok_and(|entry| keys.may_need_key(tenant, &entry.input)));
        Lane { leader: *leader, class: codec::precedence(entry), tenant, needs_key }
    }

    async fn send_batch(&self, batch: Vec<Waiting>) {
        let Some(leader) = batch.first().map(|waiting| waiting.leader) else { return };
        let (entries, callers): (Batch, Vec<_>) = batch.into_iter().map(|waiting| (waiting.entry, waiting.answer)).unzip();
        let response = self.ask_leader(leader, marked(&entries)).await;
        let answers = match response.and_then(|response| read_answers(&response, callers.len()).ok_or(WireError::Lost)) {
            Ok(Answers { spacing_us, answers }) => {
                self.inner.forwarder.spacing_us.store(spacing_us, Ordering::Relaxed);
                answers.into_iter().map(Ok).collect()
            }
            Err(error) => vec![Err(error); callers.len()],
        };
        for (caller, answer) in callers.into_iter().zip(answers) {
            let _gone = caller.send(answer);
        }
    }

    /// Asks the leader, for as long as it is one.
    async fn ask_leader(&self, leader: NodeId, body: Vec<u8>) -> Result<Vec<u8>, WireError> {
        let request = Request { service: ServiceId::Cell, cell: self.cell(), body };
        tokio::select! {
            biased;
            answer = self.inner.transport.request(leader, request, ANSWER) => answer,
            // Nobody need wait for a silence to be noticed.
            () = self.replaced(leader) => Err(WireError::Lost),
        }
    }

    /// Takes what follows [`MARK`] in another node's request, and returns the response.
    pub(super) async fn take_batch(&self, message: &[u8]) -> Result<Vec<u8>, Refused> {
        let entries: Batch = unpacked(message)?;
        if entries.len() > BATCH_INPUTS {
            return Err(Refused::Invalid(format!("inputs: {}; expected at most {BATCH_INPUTS}", entries.len())));
        }
        let answers = join_all(entries.iter().map(|entry| self.take(entry))).await;
        let spacing_us = u32::try_from(self.inner.group.spacing().as_micros()).unwrap_or(u32::MAX);
        Ok(marked(&Answers { spacing_us, answers }))
    }
}

/// Splits inputs into requests, and keeps their order within each lane. Those whose callers have gone are left out.
fn batches(waiting: impl Iterator<Item = (Lane, Waiting)>) -> Vec<Vec<Waiting>> {
    let mut batches: Vec<Vec<Waiting>> = Vec::new();
    // Each lane's newest batch, and its bytes.
    let mut open = BTreeMap::new();
    for (lane, input) in waiting.filter(|(_, input)| !input.answer.is_closed()) {
        let (index, bytes) = open.entry(lane).or_insert((batches.len(), 0));
        if batches.get(*index).is_none_or(|batch| batch.len() >= BATCH_INPUTS || *bytes >= BATCH_BYTES) {
            (*index, *bytes) = (batches.len(), 0);
            batches.push(Vec::new());
        }
        *bytes += input.entry.len();
        batches[*index].push(input);
    }
    batches
}

fn marked(message: &impl Serialize) -> Vec<u8> {
    [vec![MARK], packed(message)].concat()
}

/// Nothing unless it answers `count` inputs.
fn read_answers(response: &[u8], count: usize) -> Option<Answers> {
    unpacked::<Answers>(response.strip_prefix(&[MARK])?).ok().filter(|read| read.answers.len() == count)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LANE: Lane = Lane { leader: NodeId(1), class: Precedence::Second, tenant: TenantId(1), needs_key: false };

    /// The positions of the inputs in each request. An input is its lane and its length; the caller of an empty one has gone.
    fn split(inputs: impl IntoIterator<Item = (Lane, usize)>) -> Vec<Vec<u8>> {
        let mut callers = Vec::new();
        let waiting = inputs.into_iter().enumerate().map(|(position, (lane, bytes))| {
            let (answer, answered) = oneshot::channel();
            callers.extend((bytes > 0).then_some(answered));
            (lane, Waiting { leader: lane.leader, entry: vec![position as u8; bytes], answer })
        });
        batches(waiting).iter().map(|batch| batch.iter().map(|input| input.entry[0]).collect()).collect()
    }

    #[test]
    fn only_inputs_of_one_lane_share_a_request() {
        for other in [
            Lane { leader: NodeId(2), ..LANE },
            Lane { class: Precedence::First, ..LANE },
            Lane { tenant: TenantId(2), ..LANE },
            Lane { needs_key: true, ..LANE },
        ] {
            assert_eq!(split([(LANE, 1), (other, 1), (LANE, 0), (LANE, 1), (other, 1)]), [[0, 3], [1, 4]]);
        }
    }

    #[test]
    fn a_request_is_bounded_by_count_and_by_size() {
        let lengths: Vec<usize> = split(vec![(LANE, 1); 2 * BATCH_INPUTS + 1]).iter().map(Vec::len).collect();
        assert_eq!(lengths, [BATCH_INPUTS, BATCH_INPUTS, 1]);
        assert_eq!(split([(LANE, BATCH_BYTES / 2); 3]), [vec![0, 1], vec![2]]);
    }

    #[test]
    fn a_response_must_answer_every_input() {
        let response = marked(&Answers { spacing_us: 5_000, answers: vec![Said::Unknown; 2] });
        assert!(read_answers(&response, 2).is_some() && read_answers(&response, 3).is_none());
        assert!((0..response.len()).all(|cut| read_answers(&response[..cut], 2).is_none()));
    }
}
