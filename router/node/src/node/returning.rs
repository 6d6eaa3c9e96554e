//! A customer who writes in a conversation that has left memory goes on with its item numbers, which the history knows.
//!
//! Only a conversation that has a key and is not in the transcript index can be such a one, so a new customer waits for no database.
//! While one input waits for its number, later ones of that conversation wait behind it.

use super::NodeHandle;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::codec;
use tidegate_model::ids::{ConversationId, TenantId};
use tidegate_model::input::{Inbound, Input};
use tidegate_model::output::Outcome;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::time::Millis;
use tidegate_store::keys::Whom;
use tokio::sync::oneshot;

/// After this, the conversation's numbers begin anew rather than its customer waiting for the database.
const LOOKUP_TIME_MAX: Duration = Duration::from_secs(1);

/// How an input is given to the cell.
pub(super) type Give = fn(&NodeHandle, TenantId, &Input<'_>) -> BoxFuture<Result<Outcome, PortError>>;

/// For each conversation with waiting inputs: how many they are, and what resolves to the number once the last of them is answered.
#[derive(Default)]
pub(super) struct Returning(Mutex<HashMap<(TenantId, ConversationId), Lookup>>);

/// How many inputs wait, and where the newest item's number arrives.
type Lookup = (usize, oneshot::Receiver<u32>);

impl NodeHandle {
    /// Whether the history may know a conversation that the transcript index does not.
    pub(super) fn is_archived(&self, tenant: TenantId, conversation: ConversationId) -> bool {
        self.archive().is_some() && self.at(tenant).cell().transcript_head(tenant, conversation) == 0 && {
            let home = self.beside(self.atlas().and_then(|atlas| atlas.home(tenant)));
            home.keys().is_some_and(|keys| !keys.threads_of(tenant, Whom::Conversation(conversation)).is_empty())
        }
    }

    /// The number of a conversation's newest item in the history; 0 if it has none, or does not answer in time.
    pub(super) async fn archived_head(&self, tenant: TenantId, conversation: ConversationId) -> u32 {
        let Some(archive) = self.archive().cloned() else { return 0 };
        let lookup = self.inner.runtime.spawn_blocking(move || archive.head(tenant, conversation).unwrap_or(0));
        tokio::time::timeout(LOOKUP_TIME_MAX, lookup).await.ok().and_then(Result::ok).unwrap_or(0)
    }

    /// Gives an input to the cell: at once, unless it is a returning customer's.
    pub(super) fn numbered(&self, tenant: TenantId, input: &Input<'_>, give: Give) -> BoxFuture<Result<Outcome, PortError>> {
        let Input::Inbound(Inbound { conversation, known_n: 0, .. }) = *input else { return give(self, tenant, input) };
        let key = (tenant, conversation);
        let has_waiting = self.inner.returning.0.lock().contains_key(&key);
        if !has_waiting && !self.is_archived(tenant, conversation) {
            return give(self, tenant, input);
        }
        let Ok(permit) = Arc::clone(&self.inner.reads).try_acquire_owned() else {
            return Box::pin(std::future::ready(Err(PortError::Busy { retry_after: Millis(1_000) })));
        };
        let (node, mut entry, (done, next)) = (self.clone(), Vec::new(), oneshot::channel());
        codec::encode(&mut entry, tenant, input);
        let before = {
            let mut waiting = self.inner.returning.0.lock();
            let before = waiting.remove(&key);
            waiting.insert(key, (before.as_ref().map_or(0, |(count, _)| *count) + 1, next));
            before
        };
        let answer = self.inner.runtime.spawn(async move {
            let archived = match before {
                Some((_, before)) => before.await.unwrap_or(0),
                None => node.archived_head(tenant, conversation).await,
            };
            // Once the index has the conversation again, the cell knows better.
            let known_n = if node.at(tenant).cell().transcript_head(tenant, conversation) == 0 { archived } else { 0 };
            let answer = match codec::decode(&entry).map(|entry| entry.input) {
                Ok(Input::Inbound(inbound)) => give(&node, tenant, &Input::Inbound(Inbound { known_n, ..inbound })).await,
                _ => Err(PortError::Invalid { what: "the input cannot be encoded".into() }),
            };
            let mut waiting = node.inner.returning.0.lock();
            if waiting.get_mut(&key).is_some_and(|(count, _)| std::mem::replace(count, *count - 1) == 1) {
                waiting.remove(&key);
            }
            let _last = (done.send(archived), permit);
            answer
        });
        Box::pin(async move { answer.await.unwrap_or(Err(PortError::Closed)) })
    }
}
