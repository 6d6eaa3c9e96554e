//! One cell's thread: moves entries from the log into the database, exactly once.
//!
//! Each transaction first moves the cell's cursor from where this projector believes it to be. If another node, or a commit whose
//! answer was lost, has moved it already, nothing is written and the projector starts again from what the database says.

use crate::backfill::{self, Gap};
use crate::change::{Change, Queue, What};
use crate::fold::{Changed, Open};
use crate::inbox::Inbox;
use crate::keys::of_conversation;
use crate::rows::{CONTACT, Contact, conversation_text};
use crate::shards::{CAME, LEFT, task_of};
use crate::sql::{Db, params};
use crate::{Database, Error, PeerCopy, Shared, heartbeat, store};
use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use tidegate_cell::cell::{CellHandle, Machines, Reread, Step};
use tidegate_model::record::Direction;
use tidegate_model::{CellId, ContactId, Seq, TenantId, Timestamp};

/// The time between two transactions, unless somebody waits for one.
const ROUND: Duration = Duration::from_millis(500);
/// The same after a large round on SQLite, where each transaction writes every page that it touched. Nodes that share a database
/// keep the short round, because a reader on one cannot wake the writer on another.
const LONG_ROUND: Duration = Duration::from_secs(2);
/// A round with no more changes, about twenty chats, costs too little to put anything off.
const SMALL: usize = 512;
/// How often an idle projector checks that the database still has what it stored.
const ROLLBACK_CHECK: Duration = Duration::from_secs(10);
/// Changes in one transaction, give or take an entry. A history that is behind writes an index page once for all of them.
const BATCH: usize = 131_072;
/// How long it waits for another node's copy, or for the cell that a tenant comes from.
const PATIENCE: Duration = Duration::from_secs(60);

/// How far a cell's log is in a database.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[non_exhaustive]
pub struct Cursor {
    /// The last entry that is stored.
    pub seq: Seq,
    /// No stored entry is later than this log time, and no other is earlier.
    pub at: Timestamp,
    /// Nothing is missing after this log time; 0 if the history is whole.
    pub since: Timestamp,
}

impl Cursor {
    /// Log time never goes back, so a stored entry cannot be later than the cursor.
    pub(crate) fn check(self, seq: Seq, at: Timestamp) -> Result<(), Error> {
        if seq <= self.seq && at > self.at { Err(Error::Foreign) } else { Ok(()) }
    }

    /// A restored log may have passed the cursor by the time that it is read, so the last entry alone proves nothing.
    fn check_queue(self, queue: &Queue) -> Result<(), Error> {
        self.check(queue.last, queue.last_at)?;
        let mut stored = queue.changes.iter().take_while(|change| change.seq <= self.seq);
        stored.try_for_each(|change| self.check(change.seq, change.logged_at))
    }
}

pub(crate) struct Projector {
    pub shared: Arc<Shared>,
    pub cell: CellId,
    /// The same cell, numbered over all shards as in the database.
    number: CellId,
    pub handle: CellHandle,
    pub inbox: Arc<Inbox>,
    backlog: Queue,
    /// None when it must be read from the database.
    cursor: Option<Cursor>,
    /// How often the database had been replaced when the cursor was read.
    copies: u64,
    checked: Instant,
    /// When it last told the database that it runs.
    last_beat: Option<Instant>,
    /// Changes written in this round.
    written: usize,
    tenants: HashMap<TenantId, Open>,
}

impl Projector {
    pub fn new(shared: Arc<Shared>, cell: CellId, handle: CellHandle, inbox: Arc<Inbox>) -> Self {
        Self {
            number: shared.shard().global_cell(cell),
            shared,
            cell,
            handle,
            inbox,
            backlog: Queue::default(),
            cursor: None,
            copies: 0,
            checked: Instant::now(),
            last_beat: None,
            written: 0,
            tenants: HashMap::new(),
        }
    }

    pub fn run(mut self) {
        let (mut is_open, mut is_last) = (true, false);
        while !is_last {
            // After the history is closed, one more round stores what the cell decided last.
            is_last = !is_open;
            let mut done = self.round();
            if done == Err(Error::Overtaken) {
                // That is normal after a change of leader.
                self.cursor = None;
                done = self.round();
            }
            done = done.and_then(|()| self.beat(!is_last));
            let (database, was_failing) = (self.shared.pool.database(), self.inbox.set_failing(done.is_err()));
            let is_busy = std::mem::take(&mut self.written) > SMALL && done.is_ok() && matches!(database, Database::Sqlite(_));
            match done {
                Ok(()) if was_failing => tracing::info!("the history in {database} is being written again"),
                Ok(()) => {}
                Err(error) => {
                    self.cursor = None;
                    self.shared.errors.fetch_add(1, Ordering::Relaxed);
                    if !was_failing || error == Error::Foreign {
                        tracing::error!("the history in {database} cannot be written, and the log is kept until it can: {error}");
                    }
                    if error == Error::Foreign {
                        self.shared.is_foreign.store(true, Ordering::Release);
                        return;
                    }
                    is_last |= self.inbox.is_closed();
                }
            }
            is_open = self.inbox.pause(if is_busy { LONG_ROUND } else { ROUND });
        }
    }

    fn beat(&mut self, is_running: bool) -> Result<(), Error> {
        let is_due = self.last_beat.is_none_or(|last| !is_running || last.elapsed() >= heartbeat::EVERY);
        let is_writer =
            self.handle.leads() || (!is_running && self.last_beat.is_some_and(|last| last.elapsed() < 2 * heartbeat::EVERY));
        if is_due && is_writer && self.cell == CellId(1) && self.shared.is_server() {
            self.shared.beat(is_running)?;
            self.last_beat = Some(Instant::now());
        }
        Ok(())
    }

    fn round(&mut self) -> Result<(), Error> {
        self.inbox.take_into(&mut self.backlog);
        if self.checked.elapsed() > ROLLBACK_CHECK {
            self.shared.notice_rollback();
            self.checked = Instant::now();
        }
        if self.shared.copies.load(Ordering::Acquire) != self.copies || self.inbox.cursor().is_none() {
            self.cursor = None;
        }
        if self.cursor.is_some_and(|stored| self.backlog.last == stored.seq && self.backlog.last_at <= stored.at) {
            return Ok(());
        }
        // Nodes that share a database leave the writing to the leader, and keep their backlog in case they become it.
        let writes = matches!(self.shared.pool.database(), Database::Sqlite(_)) || self.handle.leads();
        let cursor = self.cursor.filter(|_| writes).map_or_else(|| self.load(), Ok)?;
        cursor.check_queue(&self.backlog)?;
        self.inbox.set_stored(cursor);
        self.backlog.trim(cursor.seq);
        if !writes || !self.shared.host.has_keys() {
            return Ok(());
        }
        if cursor.seq < self.backlog.after {
            self.reread()?;
        }
        let mut backlog = std::mem::take(&mut self.backlog);
        let done = self.store(&mut backlog);
        self.backlog = backlog;
        done
    }

    fn load(&mut self) -> Result<Cursor, Error> {
        self.tenants.clear();
        self.copies = self.shared.copies.load(Ordering::Acquire);
        // Followers do this in every round, and need no connection for each cell.
        let cursor = self.shared.pool.write(CellId(1), |db| {
            self.shared.note_other_shards(db)?;
            db.run("INSERT INTO log_cursor VALUES (?1, 0, 0, 0) ON CONFLICT DO NOTHING", params![self.number.0])?;
            let read = |row: &dyn crate::sql::Row| Cursor {
                seq: Seq(row.int(0)),
                at: Timestamp(row.int(1)),
                since: Timestamp(row.int(2)),
            };
            db.all("SELECT seq, at_ms, since_ms FROM log_cursor WHERE cell = ?1", params![self.number.0], read)
        })?;
        Ok(*self.cursor.insert(cursor.first().copied().unwrap_or_default()))
    }

    fn cursor(&self) -> Cursor {
        self.cursor.unwrap_or_default()
    }

    /// Stores a queue, if it goes on from the cursor.
    fn store(&mut self, queue: &mut Queue) -> Result<(), Error> {
        loop {
            let cursor = self.cursor();
            queue.trim(cursor.seq);
            if queue.after != cursor.seq || queue.last <= cursor.seq {
                return Ok(());
            }
            let changes = &*queue.changes.make_contiguous();
            let first = changes.first().map_or(Seq(0), |change| change.seq);
            // A tenant's arrival begins a batch, so that everything before it is stored while it waits.
            let is_cut =
                |(place, change): &(usize, &Change)| change.seq > first && (*place >= BATCH || matches!(change.what, What::Came));
            let cut = changes.iter().enumerate().find(is_cut).map(|(_, change)| (Seq(change.seq.0 - 1), change.logged_at));
            let (seq, at) = cut.unwrap_or((queue.last, queue.last_at));
            let changes = &changes[..changes.partition_point(|change| change.seq <= seq)];
            if let Some(came) = changes.iter().find(|change| matches!(change.what, What::Came)) {
                let (tenant, cell) = (came.tenant, self.number);
                self.patiently(|this| Ok(!this.shared.pool.read(|db| store::is_written_elsewhere(db, tenant, cell))?))?;
                self.tenants.remove(&tenant);
            }
            self.commit(Cursor { seq, at: at.max(cursor.at), ..cursor }, |this, db| this.apply(db, changes))?;
        }
    }

    /// Tries until it succeeds or [`PATIENCE`] is over.
    fn patiently(&self, mut attempt: impl FnMut(&Self) -> Result<bool, Error>) -> Result<(), Error> {
        let began = Instant::now();
        while !attempt(self)? && began.elapsed() < PATIENCE {
            if !self.inbox.pause(ROUND) {
                return Err(Error::stopping());
            }
        }
        Ok(())
    }

    /// Runs `write` in a transaction that moves the cursor to `to`.
    pub fn commit(&mut self, to: Cursor, write: impl FnOnce(&mut Self, &mut Db) -> Result<(), Error>) -> Result<(), Error> {
        let (shared, from) = (Arc::clone(&self.shared), self.cursor());
        shared.pool.write(self.cell, |db| {
            let sql = "UPDATE log_cursor SET seq = ?3, at_ms = ?4, since_ms = ?5 WHERE cell = ?1 AND seq = ?2 RETURNING seq";
            match db.int(sql, params![self.number.0, from.seq.0, to.seq.0, to.at, to.since])? {
                Some(_) => write(self, db),
                None => Err(Error::Overtaken),
            }
        })?;
        self.cursor = Some(to);
        self.inbox.set_stored(to);
        Ok(())
    }

    pub fn apply(&mut self, db: &mut Db, changes: &[Change]) -> Result<(), Error> {
        let mut by_tenant = BTreeMap::<TenantId, Changed<'_>>::new();
        let changes = changes.iter().filter(|change| !matches!(change.what, What::Nothing));
        let count = changes.clone().count();
        for change in changes {
            // A restored shard gives up a tenant whose rows another shard writes by now.
            if matches!(change.what, What::Left) && store::is_written_elsewhere(db, change.tenant, self.number)? {
                continue;
            }
            // A cell also logs its starts for the tenants that have left it, and must not take their rows back.
            if matches!(change.what, What::Jump(_))
                && store::progress(db, change.tenant, store::WRITER)?.1 != u64::from(self.number.0)
                && !self.tenants.contains_key(&change.tenant)
            {
                continue;
            }
            let open = match self.tenants.entry(change.tenant) {
                Entry::Occupied(open) => open.into_mut(),
                Entry::Vacant(place) => {
                    self.shared.writing_cells.lock().insert(change.tenant, self.cell);
                    place.insert(store::load(db, change.tenant, self.number)?)
                }
            };
            open.apply(change, by_tenant.entry(change.tenant).or_default());
            if matches!(change.what, What::Came | What::Left) {
                let task = task_of(self.shared.shard(), if matches!(change.what, What::Came) { CAME } else { LEFT });
                store::set_progress(db, change.tenant, &task, (change.logged_at, 0))?;
            }
            if let What::Progress(id, _) = change.what {
                find_reopened(db, change.tenant, open, id)?;
                inherit(db, change.tenant, open, id)?;
            }
        }
        self.written += count;
        let defers_indexing = count > SMALL && self.shared.is_under_pressure();
        for (tenant, changed) in by_tenant {
            let changed = Changed { defers_indexing, ..changed };
            let Some(mut open) = self.tenants.remove(&tenant) else { continue };
            store::write(&self.shared, db, tenant, &open, &changed)?;
            open.settle(&changed);
            self.tenants.extend((!changed.has_left).then_some((tenant, open)));
        }
        Ok(())
    }

    /// Reads from the log what the backlog lacks.
    fn reread(&mut self) -> Result<(), Error> {
        let (log, cursor) = (self.handle.rereader(), self.cursor());
        let mut reader = Reader { projector: self, queue: Queue::at(cursor.seq, cursor.at), gap: None, done: Ok(()) };
        let read = log.reread(cursor.seq, &mut reader);
        let Reader { mut queue, gap, done, .. } = reader;
        done?;
        self.store(&mut queue)?;
        read.map_err(Error::Unavailable)?;
        let Some(gap) = gap else { return Ok(()) };
        let mut copy = PeerCopy::Nowhere;
        if let Database::Sqlite(_) = self.shared.pool.database() {
            self.patiently(|this| {
                copy = this.shared.copy_from_peer(this.cell, this.copies, cursor, gap.seq)?;
                if copy == PeerCopy::Failed {
                    return Err(Error::Unavailable("it must be copied from another node, which has not succeeded yet".into()));
                }
                Ok(copy != PeerCopy::Later)
            })?;
        }
        if copy == PeerCopy::Later {
            tracing::warn!(
                "no other node has offered its history in time, so this node lacks the messages from before its log; once the others \
                 run, stop it, move its history/ away and start it again"
            );
        }
        if copy == PeerCopy::Done {
            let copied = self.load()?;
            self.inbox.set_stored(copied);
        } else {
            self.tenants.clear();
            backfill::fill(self, cursor, gap)?;
        }
        if self.cursor().seq > cursor.seq && self.cursor().seq < self.backlog.after { self.reread() } else { Ok(()) }
    }
}

struct Reader<'a> {
    projector: &'a mut Projector,
    queue: Queue,
    /// Set if the log begins after the cursor.
    gap: Option<Gap>,
    done: Result<(), Error>,
}

impl Reread for Reader<'_> {
    fn begin(&mut self, seq: Seq, at: Timestamp, machines: &Machines) -> bool {
        let cursor = self.projector.cursor();
        self.done = cursor.check(seq, at);
        self.gap = (seq > cursor.seq).then(|| Gap::new(seq, at, machines));
        self.gap.is_none() && self.done.is_ok()
    }

    fn step(&mut self, step: &Step<'_>) -> bool {
        let projector = &mut *self.projector;
        if step.seq <= projector.cursor().seq {
            self.done = projector.cursor().check(step.seq, step.at);
            return self.done.is_ok();
        }
        self.queue.push(step);
        if self.queue.changes.len() >= BATCH || self.queue.bytes > crate::change::QUEUE_BYTES_MAX / 2 {
            self.done = projector.store(&mut self.queue);
            // The replay ends where the backlog begins, unless the inbox has lost entries after that.
            if !projector.inbox.has_all_after(projector.backlog.last) {
                projector.inbox.take_into(&mut projector.backlog);
            }
            if projector.inbox.is_closed() {
                return false;
            }
        }
        self.done.is_ok() && step.seq < projector.backlog.after
    }
}

/// Routing forgets an idle conversation, so it cannot say which contact a late bounce or a third party's letter reopens.
fn find_reopened(db: &mut Db, tenant: TenantId, open: &mut Open, id: ContactId) -> Result<(), Error> {
    let unlinked =
        open.contacts.get(&id).filter(|(contact, _)| contact.direction == Direction::Internal && contact.reopens.is_none());
    let Some(conversation) = unlinked.map(|(contact, _)| contact.conversation) else { return Ok(()) };
    let sql = format!("SELECT max(id) FROM {} c WHERE id < ?3", of_conversation(db.dialect()));
    let stored = db.int(&sql, params![tenant.0, conversation_text(conversation), id.0])?.map(ContactId);
    let unstored = open.contacts.iter().filter(|(other, (contact, _))| **other < id && contact.conversation == conversation);
    let earlier = unstored.map(|(other, _)| *other).chain(stored).max();
    if let Some(((contact, _), earlier)) = open.contacts.get_mut(&id).zip(earlier) {
        contact.reopens = earlier;
    }
    Ok(())
}

/// An entry that reopens a contact may name no account and no customer, so they are those of the contact before.
fn inherit(db: &mut Db, tenant: TenantId, open: &mut Open, id: ContactId) -> Result<(), Error> {
    let unnamed = open.contacts.get(&id).filter(|(contact, _)| contact.account.is_none());
    let Some(reopens) = unnamed.map(|(contact, _)| contact.reopens) else { return Ok(()) };
    let mut earlier = open.contacts.get(&reopens).map(|(contact, _)| (contact.account, contact.customer));
    if earlier.is_none() {
        let sql = format!("SELECT {} FROM contact WHERE tenant = ?1 AND id = ?2", *CONTACT);
        earlier =
            db.all(&sql, params![tenant.0, reopens.0], Contact::read)?.pop().map(|contact| (contact.account, contact.customer));
    }
    if let Some(((contact, _), earlier)) = open.contacts.get_mut(&id).zip(earlier) {
        (contact.account, contact.customer) = earlier;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Entries 11 and up, without outputs.
    fn silent_entries(times: &[u64]) -> Queue {
        let mut queue = Queue::at(Seq(10), Timestamp(1_000));
        for (seq, at) in (11..).zip(times) {
            queue.push(&Step { tenant: TenantId(1), seq: Seq(seq), at: Timestamp(*at), outputs: &[], entry: &|_| None });
        }
        queue
    }

    #[test]
    fn a_restored_log_is_noticed_although_it_has_passed_the_cursor_with_entries_that_change_no_row() {
        let cursor = Cursor { seq: Seq(12), at: Timestamp(2_000), ..Cursor::default() };
        for own in [&[1_500][..], &[1_500, 2_000], &[1_500, 2_000, 9_000], &[2_000, 2_000, 2_000, 9_000]] {
            assert_eq!(cursor.check_queue(&silent_entries(own)), Ok(()), "{own:?}");
        }
        for restored in [&[9_000][..], &[9_000, 9_000], &[9_000, 9_000, 9_000], &[1_500, 9_000, 9_001, 9_002]] {
            assert_eq!(cursor.check_queue(&silent_entries(restored)), Err(Error::Foreign), "{restored:?}");
        }
    }
}
