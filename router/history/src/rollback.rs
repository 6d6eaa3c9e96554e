//! Notices that a database server has lost what it had stored, as after a restore or a failover.
//!
//! Lost entries show in the cursors. An erasure moves no cursor, so erasures are counted, in the database and in a file of each node.
//! Each shard has its own count, because only its keys can tell what to erase again.

use crate::sql::{Db, params};
use crate::{Error, Shared, note_unknown_erasures, store};
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use tidegate_model::{CellId, Seq, ShardId, TenantId, Timestamp};

/// The name of the count in `progress`, and of its file.
const ERASURES: &str = "erasures";

impl Shared {
    fn erasures_task(&self) -> String {
        crate::shards::task_of(self.shard(), ERASURES)
    }

    /// Has the projectors start again whose cursors have gone back, and has lost erasures applied again.
    pub fn notice_rollback(&self) {
        if !self.is_server() || self.inboxes.iter().any(|inbox| inbox.is_failing()) {
            return;
        }
        let (believed, erasures): (Vec<_>, _) = (self.inboxes.iter().map(|inbox| inbox.cursor()).collect(), self.own_erasures());
        let read = |db: &mut Db| {
            self.note_other_shards(db)?;
            let cursors = db.all("SELECT cell, seq FROM log_cursor", params![], |row| (row.int(0), Seq(row.int(1))))?;
            Ok((cursors.into_iter().collect::<BTreeMap<_, _>>(), store::progress(db, TenantId(0), &self.erasures_task())?.1))
        };
        // The tables themselves may be gone.
        let (cursors, found) = self.pool.read(read).ok().unzip();
        let mut has_lost_erasures = found.is_some_and(|found| found < erasures);
        for ((cell, inbox), believed) in (1..).zip(&self.inboxes).zip(believed) {
            let seq = cursors.as_ref().and_then(|cursors| cursors.get(&u64::from(self.shard().global_cell(CellId(cell)).0)));
            if believed.is_some_and(|believed| seq.is_none_or(|seq| *seq < believed.seq)) {
                inbox.forget_stored();
                if seq.is_some() {
                    tracing::warn!("the history database has been rolled back, and is being filled again from the log");
                    // Another shard has counted the erasures of a tenant that came from there.
                    let is_other = |cell: &u64| ShardId::of_cell(CellId(*cell as u32)).0 != self.shard();
                    has_lost_erasures |= cursors.iter().flat_map(BTreeMap::keys).any(is_other);
                }
            }
        }
        if has_lost_erasures && let Err(error) = self.repeat_erasures() {
            tracing::error!(%error, "erasures that the history database has lost could not be noted; check the disk");
        }
    }

    fn own_erasures(&self) -> u64 {
        std::fs::read_to_string(self.dir.join(ERASURES)).ok().and_then(|text| text.parse().ok()).unwrap_or(0)
    }

    fn repeat_erasures(&self) -> std::io::Result<()> {
        if self.lacks_erasures.swap(true, Ordering::AcqRel) {
            return Ok(());
        }
        tracing::warn!("the history database has lost erasures, and they are being applied again");
        let _noting = self.noting.lock();
        note_unknown_erasures(&self.dir).inspect_err(|_| self.lacks_erasures.store(false, Ordering::Release))
    }

    /// Counts erasures that have just been applied. `is_complete` says that every contact was checked.
    pub fn count_erasures(&self, is_complete: bool) -> Result<(), Error> {
        if !self.is_server() {
            return Ok(());
        }
        let own = self.own_erasures();
        let count = self.write(TenantId(0), |db| {
            let found = store::progress(db, TenantId(0), &self.erasures_task())?.1;
            if found < own && !is_complete {
                return Ok(None);
            }
            // Other nodes count too, so it must only rise.
            let sql = "INSERT INTO progress VALUES (0, ?1, ?2, ?3)
                       ON CONFLICT (tenant, task) DO UPDATE SET id = greatest(progress.id + 1, excluded.id) RETURNING id";
            db.int(sql, params![self.erasures_task(), Timestamp(0), own + 1])
        })?;
        let Some(count) = count else { return Ok(self.repeat_erasures()?) };
        let new = self.dir.join("erasures.new");
        std::fs::write(&new, count.to_string())?;
        std::fs::rename(new, self.dir.join(ERASURES))?;
        self.lacks_erasures.store(false, Ordering::Release);
        Ok(())
    }
}
