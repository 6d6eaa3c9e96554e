//! A contact explained from the log: replayed by its own tenant's code from the nearest state that did not know it yet.
//!
//! On a running node the keeper does it, between two snapshots: the one thread that reads the log and lets its segments go, so
//! that nothing is read that is going away. The deciding thread never hears of it. Price: one tenant's machine more in memory
//! and up to a core for at most [`TIME_MAX`]; one question at a time. A stopped node's directory is read by the same lines
//! ([`explain_log`]). It refuses to know how a story is told.

use super::LogFiles;
use super::config::Retain;
use super::machines::Machines;
use super::shared::Shared;
use super::single::Files;
use super::snapshots::{NAME, read_tenant};
use super::snapshotter::{DiskVault, Vault};
use crate::ports::{PastError, Read};
use crate::primitive::{Arc, Instant};
use std::collections::BTreeSet;
use std::time::Duration;
use tidegate_core::Tenant;
use tidegate_core::explain::{Explainer, Found, Onlooker, Story};
use tidegate_core::tenant::{OpenStage, ledger_with_campaigns};
use tidegate_journal::{Disk, Journal, OnDamage, OpenError, Options, SnapshotError, SnapshotStore, Verify};
use tidegate_model::codec::{self, CodecError};
use tidegate_model::output::{Moved, Output};
use tidegate_model::{ContactId, NodeId, Seq, TenantId};
use tokio::sync::oneshot;

/// Longest time that a running node spends on one explanation.
pub const TIME_MAX: Duration = Duration::from_secs(20);
/// Entries between two looks at whether to go on.
const SLICE: u64 = 2_048;

/// Which contact, and how much of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ask {
    /// Its tenant.
    pub tenant: TenantId,
    /// The contact.
    pub contact: ContactId,
    /// Most seats, and most contacts, that a list names.
    pub rows: usize,
}

/// An answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Explained {
    /// What happened to the contact.
    pub story: Story,
    /// Whether the contact began in the log that is kept: without, its first decisions may be missing.
    pub is_whole: bool,
    /// The levels that the policy gave its agents.
    pub levels: tidegate_core::explain::LevelsSeen,
}

/// Why there is no explanation.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ExplainError {
    /// No such contact.
    #[error("tenant {} has no contact {}: contacts are numbered from 1, and the newest is {newest}", tenant.0, contact.0)]
    UnknownContact {
        /// Whose.
        tenant: TenantId,
        /// What was asked for.
        contact: ContactId,
        /// The newest one.
        newest: u64,
    },
    /// No such tenant.
    #[error("the log has no tenant {}", tenant.0)]
    UnknownTenant {
        /// What was asked for.
        tenant: TenantId,
    },
    /// The log that is kept begins behind it.
    #[error("contact {} ended before the start of the retained log", contact.0)]
    Forgotten {
        /// What was asked for.
        contact: ContactId,
    },
    /// There is no log on a disk.
    #[error("this node keeps no log on disk")]
    NoLog,
    /// Somebody else's question is being answered.
    #[error("another explanation is in progress; try again shortly")]
    Busy,
    /// The node goes down, or nobody waits any more.
    #[error("the node is shutting down")]
    Stopped,
    /// It lies too far back.
    #[error("reading this much log exceeds the time limit of a running node ({TIME_MAX:?}); run `tidegate explain` on a copy")]
    TooLong,
    /// The disk, or a snapshot of a later version.
    #[error("snapshots cannot be read")]
    Snapshot(#[from] SnapshotError),
    /// It holds no log that this release reads.
    #[error("the log cannot be opened")]
    Open(#[from] OpenError),
    /// The log cannot be read on.
    #[error("the log cannot be read after entry {after}; if it is damaged, restore it from a backup")]
    Past {
        /// The last entry before.
        after: Seq,
        /// What was met there.
        #[source]
        source: PastError,
    },
    /// Bytes that are no entry.
    #[error("an entry after {after} cannot be decoded: {error}")]
    Codec {
        /// The last entry before.
        after: Seq,
        /// Why.
        error: CodecError,
    },
}

/// A question to the keeper.
pub(crate) struct Question {
    pub ask: Ask,
    pub answer: oneshot::Sender<Result<Explained, ExplainError>>,
}

/// Answers one; called by the keeper.
pub(crate) fn answer(question: Question, vault: &dyn Vault, files: &dyn LogFiles, shared: &Shared) {
    let Question { ask, answer } = question;
    let began = Instant::now();
    let mut is_late = false;
    let explained = vault.explain(&ask, &mut || {
        super::snapshotter::prepare(files);
        is_late = began.elapsed() > TIME_MAX;
        !(is_late || shared.released() || answer.is_closed())
    });
    let explained = match explained {
        Err(ExplainError::Stopped) if is_late => Err(ExplainError::TooLong),
        other => other,
    };
    // Whoever asked may have gone.
    let _gone = answer.send(explained);
}

/// Explains a contact from a stopped node's disk.
///
/// # Errors
/// [`ExplainError`], by cause.
pub fn explain_log<D: Disk + Clone>(disk: D, ask: &Ask) -> Result<Explained, ExplainError> {
    vault_of(disk)?.tell(ask, &mut || true)
}

/// The tenants of a stopped node's log.
///
/// # Errors
/// As [`explain_log`].
pub fn tenants_of_log<D: Disk + Clone>(disk: D) -> Result<BTreeSet<TenantId>, ExplainError> {
    let vault = vault_of(disk)?;
    let mut tenants = BTreeSet::new();
    let mut after = Seq(0);
    let unreadable = |after| move |source| ExplainError::Past { after, source };
    let mut past = vault.log.past(0).map_err(unreadable(after))?;
    loop {
        match past.read().map_err(unreadable(after))? {
            Read::End => return Ok(tenants),
            Read::Other => {}
            Read::Entry(old) => {
                tenants.extend(codec::tenant(old.entry));
                after = old.seq;
            }
        }
    }
}

fn vault_of<D: Disk + Clone>(disk: D) -> Result<DiskVault<D>, ExplainError> {
    let options = Options { on_damage: OnDamage::ReadOnly, verify: Verify::Tail, ..Options::default() };
    let (journal, _) = Journal::open(disk.clone(), options)?;
    let log = Arc::new(Files::new(journal, Retain::All));
    Ok(DiskVault { log, store: SnapshotStore::new(disk), guard: Machines::guard(), node: NodeId::NONE })
}

/// Where a replay begins.
struct Start {
    machine: Option<Tenant>,
    seq: Seq,
    resume: u64,
    is_whole: bool,
}

impl<D: Disk> DiskVault<D> {
    /// Explains a contact. `go_on` is asked now and then.
    pub(super) fn tell(&self, ask: &Ask, go_on: &mut dyn FnMut() -> bool) -> Result<Explained, ExplainError> {
        let Start { mut machine, seq: mut after, resume, mut is_whole } = self.start(ask)?;
        let mut explainer = Explainer::new(ask.contact, ask.rows);
        let mut entries = 0_u64;
        let unreadable = |after| move |source| ExplainError::Past { after, source };
        let mut past = self.log.past(resume).map_err(unreadable(after))?;
        loop {
            let old = match past.read().map_err(unreadable(after))? {
                Read::End => break,
                Read::Other => continue,
                Read::Entry(old) if old.seq <= after => continue,
                Read::Entry(old) => old,
            };
            entries += 1;
            if entries.is_multiple_of(SLICE) && !go_on() {
                return Err(ExplainError::Stopped);
            }
            // Machines share nothing: the others' entries are passed over unread.
            if codec::tenant(old.entry).is_none_or(|tenant| tenant == ask.tenant) {
                let entry = codec::decode(old.entry).map_err(|error| ExplainError::Codec { after, error })?;
                machine = machine.or_else(|| Tenant::created_by(ask.tenant, &entry.input, self.guard));
                let Some(machine) = &mut machine else { return Err(ExplainError::UnknownTenant { tenant: ask.tenant }) };
                let had_begun = ledger_with_campaigns(machine).offered >= ask.contact.0;
                machine.handle_before(entry.at, entry.seq, entry.input, &mut explainer);
                let mut has_come = false;
                while let Some(output) = machine.poll_output() {
                    has_come |= output == Output::Moved(Moved::Came) && ledger_with_campaigns(machine).offered >= ask.contact.0;
                    explainer.output(entry.at, &output);
                }
                // It may have begun in another cell's log, and ended there.
                is_whole &= had_begun || !has_come;
                let is_open = || machine.open_contacts(0, u32::MAX).0.iter().any(|open| open.contact == ask.contact);
                if explainer.is_over() || has_come && !is_open() {
                    break;
                }
            }
            after = old.seq;
        }
        let machine = machine.ok_or(ExplainError::UnknownTenant { tenant: ask.tenant })?;
        let (newest, open) = (ledger_with_campaigns(&machine).offered, machine.open_contacts(0, u32::MAX).0);
        let open = open.iter().find(|open| open.contact == ask.contact);
        // Its searches may lie before the oldest snapshot. Then the present one says why it waits.
        if let Some(waiting) = open.filter(|open| !is_whole && open.stage == OpenStage::Waiting) {
            explainer.sees(&machine, Found::Nobody { contact: ask.contact, conversation: waiting.conversation });
        }
        let levels = explainer.levels_seen();
        let story = explainer.finish();
        if ask.contact.0 > newest || ask.contact.is_none() {
            return Err(ExplainError::UnknownContact { tenant: ask.tenant, contact: ask.contact, newest });
        }
        if !is_whole && story.looks.is_empty() && story.left.is_none() && open.is_none() {
            return Err(ExplainError::Forgotten { contact: ask.contact });
        }
        Ok(Explained { story, is_whole, levels })
    }

    /// The newest state before the contact began: a snapshot, or the log's beginning; else the oldest that there is.
    fn start(&self, ask: &Ask) -> Result<Start, ExplainError> {
        let mut oldest = None;
        for id in self.store.list()?.into_iter().filter(|id| id.name == NAME) {
            // One that does not hold is passed over: an older one, or the log, says the same.
            let Ok((_, bytes)) = self.store.load(&id) else { continue };
            let Ok((last, machine)) = read_tenant(&bytes, ask.tenant, self.guard) else { continue };
            let is_whole = machine.as_ref().is_none_or(|machine| ledger_with_campaigns(machine).offered < ask.contact.0);
            let start = Start { machine, seq: last.seq, resume: last.resume, is_whole };
            if is_whole {
                return Ok(start);
            }
            oldest = Some(start);
        }
        let beginning = Start { machine: None, seq: Seq(0), resume: 0, is_whole: true };
        // What cannot be read is met again by whoever reads on from here, and told with its place.
        let Ok(mut past) = self.log.past(0) else { return Ok(beginning) };
        loop {
            match past.read() {
                Ok(Read::Other) => {}
                // Segments were given back: the log goes on behind a snapshot.
                Ok(Read::Entry(old)) if old.seq > Seq(1) => return Ok(oldest.unwrap_or(beginning)),
                _ => return Ok(beginning),
            }
        }
    }
}
