//! Prepares submissions for the log, on the proposer's thread: it numbers a customer's input, and encrypts its text.
//!
//! These steps take locks and may read a disk, so they are not the submitter's. One that needs a database or other nodes is started
//! as a future. Its submission then waits, with all later ones of the same conversation or agent, so each connection keeps its order.

use super::config::CellConfig;
use super::ingress::Submission;
use crate::ports::Sealer;
use crate::primitive::Arc;
use crate::transcript::Transcripts;
use std::collections::{BTreeMap, VecDeque};
use std::task::{Context, Poll};
use tidegate_model::behaviour::Step;
use tidegate_model::codec::known_n_of;
use tidegate_model::input::{Inbound, Input};
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::{ConversationId, TenantId, behaviour, codec};

/// Work that has been started elsewhere. It is polled without a runtime.
pub type Lookup<T> = BoxFuture<Result<T, PortError>>;
/// Finds the newest item number of a conversation that the transcript index lacks. `None` if the conversation is new.
pub type FindNumber = Arc<dyn Fn(TenantId, ConversationId) -> Option<Lookup<u32>> + Send + Sync>;
/// Gets the key that an input will be encrypted with. `None` if the sealer has it.
pub type FetchKey = Arc<dyn Fn(TenantId, &Input<'_>) -> Option<Lookup<()>> + Send + Sync>;

/// A tenant, and one of its conversations or agents.
type Sender = (TenantId, u128);

/// A sender's submissions that are not ready, oldest first.
#[derive(Default)]
struct Line {
    submissions: VecDeque<Submission>,
    /// What the oldest waits for.
    awaited: Option<Awaited>,
    /// The conversation's number outside the index, once that is known.
    archived_n: Option<u32>,
}

enum Awaited {
    Number(Lookup<u32>),
    Key(Lookup<()>),
}

pub(super) struct Preparer {
    transcripts: Arc<Transcripts>,
    sealer: Option<Arc<dyn Sealer>>,
    find_number: Option<FindNumber>,
    fetch_key: Option<FetchKey>,
    /// Their credits bound them.
    lines: BTreeMap<Sender, Line>,
    plain: Vec<u8>,
}

impl Preparer {
    pub(super) fn new(config: &CellConfig, transcripts: Arc<Transcripts>) -> Self {
        Self {
            transcripts,
            sealer: config.sealer.clone(),
            find_number: config.find_number.clone(),
            fetch_key: config.fetch_key.clone(),
            lines: BTreeMap::new(),
            plain: Vec::new(),
        }
    }

    /// Whether submissions may have to wait for other nodes.
    pub(super) fn fetches_keys(&self) -> bool {
        self.sealer.is_some() && self.fetch_key.is_some()
    }

    /// Returns the submission if it is ready. Otherwise it waits for [`Self::poll`], or has been refused.
    pub(super) fn add(&mut self, mut submission: Submission) -> Option<Submission> {
        let sender = (codec::tenant(&submission.bytes).unwrap_or_default(), codec::key(&submission.bytes));
        if let Some(line) = self.lines.get_mut(&sender) {
            line.submissions.push_back(submission);
            return None;
        }
        let mut archived_n = None;
        let Some(awaited) = self.begin(sender, &mut submission, &mut archived_n) else { return self.finish(submission, Ok(())) };
        self.lines.insert(sender, Line { submissions: [submission].into(), awaited: Some(awaited), archived_n });
        None
    }

    /// Hands on what has become ready. `cx` is woken when there may be more. O(senders that wait).
    pub(super) fn poll(&mut self, cx: &mut Context<'_>, mut ready: impl FnMut(Submission)) {
        let mut lines = std::mem::take(&mut self.lines);
        lines.retain(|sender, line| {
            while let Some(oldest) = line.submissions.front_mut() {
                let result = match &mut line.awaited {
                    Some(Awaited::Number(lookup)) => lookup.as_mut().poll(cx).map_ok(|n| line.archived_n = Some(n)),
                    Some(Awaited::Key(lookup)) => lookup.as_mut().poll(cx),
                    None => Poll::Ready(Ok(())),
                };
                let Poll::Ready(result) = result else { return true };
                let has_key = matches!(line.awaited.take(), Some(Awaited::Key(_)));
                if result.is_ok() && !has_key {
                    line.awaited = self.begin(*sender, oldest, &mut line.archived_n);
                }
                if line.awaited.is_none() {
                    line.submissions.pop_front().and_then(|oldest| self.finish(oldest, result)).into_iter().for_each(&mut ready);
                }
            }
            false
        });
        self.lines = lines;
    }

    /// Gives up all that wait.
    pub(super) fn drain(&mut self) -> impl Iterator<Item = Submission> + use<> {
        std::mem::take(&mut self.lines).into_values().flat_map(|line| line.submissions)
    }

    /// Starts what a submission must wait for, if anything.
    fn begin(&self, (tenant, key): Sender, submission: &mut Submission, archived_n: &mut Option<u32>) -> Option<Awaited> {
        if let Some(known_n) = known_n_of(&mut submission.bytes).filter(|known_n| **known_n == [0; 4]) {
            let mut n = self.transcripts.head(tenant, ConversationId(key));
            if n == 0 {
                let find = self.find_number.as_ref().filter(|_| archived_n.is_none());
                if let Some(lookup) = find.and_then(|find| find(tenant, ConversationId(key))) {
                    return Some(Awaited::Number(lookup));
                }
                n = *archived_n.get_or_insert(0);
            }
            *known_n = n.to_le_bytes();
        }
        let fetch = self.fetch_key.as_ref().filter(|_| self.sealer.is_some())?;
        let input = codec::decode(&submission.bytes).ok()?.input;
        let lookup = match Step::of(&input) {
            Some(step) => step.inputs().find_map(|inbound| fetch(tenant, &Input::Inbound(inbound))),
            None => fetch(tenant, &input),
        };
        lookup.map(Awaited::Key)
    }

    fn finish(&mut self, mut submission: Submission, waited: Result<(), PortError>) -> Option<Submission> {
        let Err(error) = waited.and_then(|()| self.seal(&mut submission.bytes)) else { return Some(submission) };
        match submission.reply {
            Some(reply) => reply.answer(Err(error)),
            None => tracing::warn!(%error, "an input that nobody waits for could not be logged"),
        }
        None
    }

    fn seal(&mut self, entry: &mut Vec<u8>) -> Result<(), PortError> {
        let Some(sealer) = &self.sealer else { return Ok(()) };
        self.plain.clone_from(entry);
        let codec::Entry { tenant, input, .. } =
            codec::decode(&self.plain).map_err(|error| PortError::Invalid { what: format!("input: {error}") })?;
        let (Input::Inbound(outer), Some(step)) = (input, Step::of(&input)) else { return sealer.seal(tenant, &input, entry) };
        let mut entries = Vec::new();
        for (inbound, encoded) in step.inputs().zip(step.encoded_inputs()) {
            let mut sealed = encoded.to_vec();
            sealer.seal(tenant, &Input::Inbound(inbound), &mut sealed)?;
            behaviour::pack(&mut entries, &sealed);
        }
        *entry = behaviour::encode_input(tenant, Inbound { act: Step { entries: &entries, ..step }.act(), ..outer });
        Ok(())
    }
}
