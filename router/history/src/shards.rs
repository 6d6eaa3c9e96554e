//! One PostgreSQL database for several shards. Cells are numbered over all of them, and each shard changes only its own tenants' rows.

use crate::sql::{Db, params};
use crate::{Error, History, Shared};
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_model::{CellId, Seq, ShardId, TenantId, Timestamp};

/// Each shard's tasks in `progress` for the log time at which a tenant last came to one of its cells, and last left one.
pub(crate) const CAME: &str = "came";
pub(crate) const LEFT: &str = "left";

/// Whether this node's shard has a tenant, and so its keys; none while the node cannot tell.
pub type HoldsTenant = Box<dyn Fn(TenantId) -> Option<bool> + Send + Sync>;

/// Says which shard the history belongs to. Call it before [`History::start`]; otherwise it is the first, and has every tenant.
pub fn join_shard(history: &History, shard: ShardId, holds: HoldsTenant) {
    history.shared.shard.get_or_init(|| (shard, holds));
}

/// A text that is the same on all nodes that share a PostgreSQL database, and on no others; none for SQLite. Blocking.
///
/// # Errors
/// The database cannot be written.
pub fn database_id(history: &History) -> Result<Option<String>, Error> {
    if !history.shared.is_server() {
        return Ok(None);
    }
    // The table's own number tells a restored dump from its original.
    let select = "SELECT id || '-' || tableoid FROM progress WHERE tenant = 0 AND task = 'identity'";
    let read = |db: &mut Db| Ok(db.all(select, params![], |row| row.text(0).to_owned())?.pop());
    if let Some(id) = history.read(read)? {
        return Ok(Some(id));
    }
    history.shared.write(TenantId(0), |db| {
        db.script("INSERT INTO progress VALUES (0, 'identity', 0, (random() * 1e18)::bigint) ON CONFLICT DO NOTHING")?;
        read(db)
    })
}

/// Whether an entry of one of this node's cells is in the database. If not, it wakes the writer and waits a moment. Blocking.
pub fn has_stored(history: &History, cell: CellId, seq: Seq) -> bool {
    let Some(inbox) = history.shared.inboxes.get((cell.0 as usize).wrapping_sub(1)) else { return false };
    let is_stored = || inbox.cursor().is_some_and(|cursor| cursor.seq >= seq);
    if !is_stored() {
        inbox.catch_up(Duration::from_millis(20));
    }
    is_stored()
}

/// How many contacts of a tenant began after a time, in whichever shard. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn contacts_begun_since(history: &History, tenant: TenantId, since: Timestamp) -> Result<u64, Error> {
    let sql = "SELECT count(*) FROM contact WHERE tenant = ?1 AND began_ms > ?2";
    history.read(|db| Ok(db.int(sql, params![tenant.0, since])?.unwrap_or(0)))
}

/// The name in `progress` of something that each shard has once.
pub(crate) fn task_of(shard: ShardId, task: &str) -> String {
    if shard == ShardId::FIRST { task.to_owned() } else { format!("{task} {shard}") }
}

/// Other shards' rows lack nothing after this time. It matters for a tenant that has come from one of them.
pub fn others_whole_since(history: &History) -> Timestamp {
    Timestamp(history.shared.others_since_ms.load(Ordering::Acquire))
}

impl Shared {
    pub(crate) fn shard(&self) -> ShardId {
        self.shard.get().map_or(ShardId::FIRST, |(shard, _)| *shard)
    }

    /// Whether this shard may change a tenant's rows by what its keys say.
    pub(crate) fn holds(&self, tenant: TenantId) -> Result<bool, Error> {
        let answer = self.shard.get().filter(|_| self.is_server()).map_or(Some(true), |(_, holds)| holds(tenant));
        answer.ok_or_else(|| Error::Unavailable("the node is still catching up".into()))
    }

    pub(crate) fn note_other_shards(&self, db: &mut Db) -> Result<(), Error> {
        let [first, last] = [1, ShardId::CELLS].map(|cell| self.shard().global_cell(CellId(cell)).0);
        let since = db.int("SELECT max(since_ms) FROM log_cursor WHERE cell < ?1 OR cell > ?2", params![first, last])?;
        self.others_since_ms.store(since.unwrap_or(0), Ordering::Release);
        Ok(())
    }
}

/// Whether the history has stopped because its database is ahead of the log, or belongs to another.
pub fn is_foreign(history: &History) -> bool {
    history.shared.is_foreign.load(Ordering::Acquire)
}
