//! Tells a restored copy whether its original still runs. The node that writes a shard's rows in PostgreSQL says so regularly.
//!
//! Times are the database's. A lock would not do, because a connection pooler gives each transaction another session.

use crate::shards::task_of;
use crate::sql::{Pool, params};
use crate::{Database, Error, Settings, Shared};
use std::time::Duration;
use tidegate_model::{CellId, ShardId};

/// The task in `progress`.
const ALIVE: &str = "alive";
const NOW_MS: &str = "(extract(epoch FROM clock_timestamp()) * 1000)::bigint";
pub(crate) const EVERY: Duration = Duration::from_secs(1);
/// A writer that has been silent for so long is taken to be gone. It outlasts an election.
const SILENCE_MS: u64 = 6_000;
const LOOK: Duration = Duration::from_millis(200);

impl Shared {
    /// Says that this node writes its shard's rows, or that it has stopped.
    pub(crate) fn beat(&self, is_running: bool) -> Result<(), Error> {
        let time = if is_running { NOW_MS } else { "0" };
        let sql = format!(
            "INSERT INTO progress VALUES (0, ?1, {time}, 0) ON CONFLICT (tenant, task) DO UPDATE SET at_ms = excluded.at_ms"
        );
        self.pool.write(CellId(1), |db| db.run(&sql, params![task_of(self.shard(), ALIVE)]))
    }
}

/// Whether this shard's writer has ever said that it runs.
pub(crate) fn has_beaten(pool: &Pool, shard: ShardId) -> Result<bool, Error> {
    let sql = "SELECT tenant FROM progress WHERE tenant = 0 AND task = ?1";
    Ok(pool.read(|db| db.int(sql, params![task_of(shard, ALIVE)]))?.is_some())
}

/// Whether a running node writes this shard's rows; never with SQLite. It blocks for up to six seconds after a writer was killed.
///
/// # Errors
/// The database cannot be read.
pub fn has_live_writer(settings: &Settings, shard: ShardId) -> Result<bool, Error> {
    let Some(database @ Database::Postgres { .. }) = settings.database.clone() else { return Ok(false) };
    let pool = Pool::new(database, settings.schema.clone());
    let sql = format!("SELECT at_ms, {NOW_MS} FROM progress WHERE tenant = 0 AND task = ?1");
    let mut first = None;
    for _ in 0..=SILENCE_MS / LOOK.as_millis() as u64 {
        let row = pool.read(|db| db.all(&sql, params![task_of(shard, ALIVE)], |row| (row.int(0), row.int(1))))?.pop();
        let Some((beat_ms, _)) = row.filter(|(beat_ms, now_ms)| now_ms.saturating_sub(*beat_ms) < SILENCE_MS) else { break };
        if *first.get_or_insert(beat_ms) != beat_ms {
            return Ok(true);
        }
        #[expect(clippy::disallowed_methods, reason = "the other writer is another process, and silence is the answer")]
        std::thread::sleep(LOOK);
    }
    Ok(false)
}
