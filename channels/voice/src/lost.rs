//! The records of calls whose node died, and the BYEs that their peers are owed.
//!
//! The transcript says which legs were open. A [`Saver`] keeps their details in a draft, which is replicated, encrypted and erased
//! like a recording's.

use crate::line::Line;
use crate::log::Log;
use crate::recording;
use crate::sip::SavedDialog;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::annotation::Annotation;
use tidegate_model::call::{CallEvent, party};
use tidegate_model::file::FileHash;
use tidegate_model::output::Item;
use tidegate_model::port::{PortError, TranscriptItem};
use tidegate_model::{CallDirection, CallRecord, Timestamp};
use tokio::sync::watch;

const RETRY_AFTER: Duration = Duration::from_secs(5);

/// A leg's record so far, and which of its times are running.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct OpenLeg {
    pub record: CallRecord,
    pub is_talking: bool,
    pub is_held: bool,
}

/// An answered SIP dialog, with the name of its trunk.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct OpenDialog {
    pub dialog: SavedDialog,
    pub trunk: Option<String>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Draft {
    /// The item that started its call.
    start: u32,
    at_ms: u64,
    legs: Vec<OpenLeg>,
    #[serde(default)]
    dialogs: Vec<OpenDialog>,
}

/// Saves in the background, so that the call never waits for a disk. Dropping it leaves the draft for the sweep.
pub(crate) struct Saver(watch::Sender<Draft>);

impl Saver {
    pub(crate) fn start(log: Log) -> Self {
        let (sender, mut drafts) = watch::channel(Draft::default());
        tokio::spawn(async move {
            let mut saved = None;
            while drafts.changed().await.is_ok() {
                let draft = drafts.borrow_and_update().clone();
                if draft.legs.is_empty() || log.is_erased().await {
                    return recording::discard(&log, Vec::from_iter(saved));
                } else if let Some(hash) = draft.write(&log).await {
                    recording::discard(&log, Vec::from_iter(saved.replace(hash).filter(|old| *old != hash)));
                } else if !matches!(tokio::time::timeout(RETRY_AFTER, drafts.changed()).await, Ok(Err(_))) {
                    drafts.mark_changed();
                }
            }
        });
        Self(sender)
    }

    /// Saves the legs, unless only time has passed.
    pub(crate) async fn update(&self, log: &Log, legs: Vec<OpenLeg>, dialogs: Vec<OpenDialog>) {
        let state = |leg: &OpenLeg| (leg.record.call_id.clone(), leg.record.sip_status, leg.is_talking, leg.is_held);
        let has_changed = self.0.borrow().legs.iter().map(state).ne(legs.iter().map(state));
        let has_changed = has_changed || self.0.borrow().dialogs != dialogs;
        if has_changed && let Ok(clock) = log.host.seats.clock(log.tenant).await {
            self.0.send_replace(Draft { start: log.start, at_ms: clock.0.0, legs, dialogs });
        }
    }

    pub(crate) fn discard(&self) {
        self.0.send_replace(Draft::default());
    }
}

impl Draft {
    async fn write(&self, log: &Log) -> Option<FileHash> {
        let bytes = serde_json::to_vec(self).ok()?;
        recording::write_draft(log, bytes).await.ok()
    }

    /// The newest draft of the call with these items; an empty one if none can be read.
    pub(crate) async fn read(log: &Log, items: &[TranscriptItem]) -> Self {
        let (_, files) = recording::draft_files(&log.host, log.tenant, log.conversation).await.unwrap_or_default();
        let drafts = files.iter().filter_map(|file| serde_json::from_slice::<Self>(file).ok());
        let own = drafts.filter(|draft| items.first().is_some_and(|start| start.n == draft.start));
        own.max_by_key(|draft| draft.at_ms).unwrap_or_default()
    }

    /// Whether anybody is known to have talked in the call.
    pub(crate) fn has_talk(&self) -> bool {
        self.legs.iter().any(|leg| leg.is_talking || leg.record.talk_ms > Some(0))
    }

    /// Sends BYE to the carrier and the phones, which would otherwise keep the call until their own timeouts.
    pub(crate) fn hang_up(&self, line: &Arc<Line>) {
        let stack = &line.listener.stack;
        for OpenDialog { dialog, trunk } in &self.dialogs {
            let trunk = line.config.trunks.iter().find(|own| Some(&own.name) == trunk.as_ref());
            stack.spawn(Arc::clone(stack).hang_up(dialog.clone(), line.peers(), trunk.and_then(|trunk| trunk.login.clone())));
        }
    }

    /// The saved record of the leg that began at this time, with its times continued until `end`.
    fn complete(&self, known: CallRecord, began: Timestamp, end: Timestamp) -> CallRecord {
        let is_same = |own: &CallRecord| own.direction == known.direction && (known.to.is_none() || own.to == known.to);
        let Some(leg) = self.legs.iter().find(|leg| began.0 <= self.at_ms && is_same(&leg.record)) else { return known };
        let (record, since) = (leg.record.clone(), end.0.saturating_sub(self.at_ms));
        let continued = |ms: Option<u64>, runs: bool| ms.map(|ms| if runs { ms + since } else { ms });
        CallRecord {
            duration_ms: record.duration_ms + since,
            ring_ms: continued(record.ring_ms, record.ring_ms == Some(record.duration_ms)),
            talk_ms: continued(record.talk_ms, leg.is_talking),
            hold_ms: continued(record.hold_ms, leg.is_held),
            ..record
        }
    }
}

/// The items that began the legs which have no record yet.
fn open_legs(items: &[TranscriptItem]) -> Vec<&TranscriptItem> {
    let (mut customer, mut outside) = (items.first(), Vec::new());
    for item in items {
        match item.item {
            Item::Call { event: CallEvent::OutsideDialled, .. } => outside.push(item),
            Item::Annotated { kind: Annotation::CallRecord } => match serde_json::from_slice::<CallRecord>(&item.body).ok() {
                Some(record) if record.direction != CallDirection::Transfer => customer = None,
                record => {
                    let to = record.and_then(|record| record.to).unwrap_or_default();
                    let at = outside.iter().rposition(|dialled| *dialled.body == *to.as_bytes());
                    if let Some(at) = at.or(outside.len().checked_sub(1)) {
                        outside.remove(at);
                    }
                }
            },
            _ => {}
        }
    }
    outside.into_iter().chain(customer).collect()
}

/// Logs a record for each leg that a call's actor has left without one. `is_own` if the call was on this node.
pub(crate) async fn record(
    log: &Log,
    line: Option<&Line>,
    items: &[TranscriptItem],
    draft: &Draft,
    is_own: bool,
    is_campaigns: bool,
) -> Result<(), PortError> {
    let Some((start, last)) = items.first().zip(items.last()) else { return Ok(()) };
    // Another node's death is noticed within seconds. This node may have been down for long.
    let end = if is_own { last.at.max(Timestamp(draft.at_ms)) } else { log.host.seats.clock(log.tenant).await?.0 };
    for began in open_legs(items) {
        let text = std::str::from_utf8(&began.body).unwrap_or_default();
        let number = Some(party(text).0.to_owned()).filter(|number| !number.is_empty() && !began.is_erased());
        let caller_id = line.map(|line| line.config.caller_id().to_owned());
        let (direction, from, to) = match began.item {
            Item::Call { event: CallEvent::OutsideDialled, .. } => (CallDirection::Transfer, caller_id, number),
            Item::Call { seat, .. } if is_campaigns || !seat.is_none() => (CallDirection::Outbound, caller_id, number),
            _ if line.is_none() && number.is_none() => (CallDirection::Web, None, None),
            _ => (CallDirection::Inbound, number, None),
        };
        let duration_ms = end.since(began.at).0;
        let known = CallRecord { direction, account: log.account.0, from, to, duration_ms, ..CallRecord::default() };
        log.record(CallRecord { cause: "lost".into(), ..draft.complete(known, began.at, end) }, start.is_erased()).await?;
    }
    Ok(())
}
