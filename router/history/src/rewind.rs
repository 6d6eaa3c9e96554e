//! Cuts one shard's rows in a shared PostgreSQL database back to a restored backup. Other shards' rows stay.
//!
//! A restore records where each cell's log ends. What is dated later is deleted, and what was open then is opened again from its own
//! times, so that the projector can go on from there. The cursor moves last, and every step before that can be repeated.

use crate::fold::STATES;
use crate::index::enqueue;
use crate::rows::{CONTACT, Contact, HOUR_MS, reason_of};
use crate::shards::{CAME, LEFT, task_of};
use crate::sql::{Db, Pool, Row, params};
use crate::{Database, Error, Settings, store};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;
use tidegate_model::output::Presence;
use tidegate_model::record::Direction;
use tidegate_model::{CellId, Millis, ReasonName, Seq, ShardId, TenantId, Timestamp};
use tidegate_outcomes::WEEK;

/// In the history's directory.
const FILE: &str = "restored.json";
/// Tasks in `progress` for a tenant whose move was undone by the restore of its target, and by that of its source. The second has the
/// time up to which the source's log is whole. With both, the tenant runs in the source again.
const LOST_BY_TARGET: &str = "lost by target";
const BACK_IN_SOURCE: &str = "back in source";
/// Contacts in one transaction.
const BATCH: u64 = 1_024;
/// Log time may be so far behind the clock that dates a backup.
const CLOCK_SLACK: Millis = Millis(60_000);
/// Stands for the contacts in `?2`.
const LISTED: &str = "ANY (string_to_array(?2, ' ')::bigint[])";

/// In order. `?1` is the tenant, `@` the contacts, and `?3` the time.
const UNDO: [&str; 12] = [
    "DELETE FROM item WHERE tenant = ?1 AND contact = @ AND at_ms > ?3",
    "DELETE FROM finding WHERE tenant = ?1 AND contact = @ AND at_ms > ?3",
    "DELETE FROM segment WHERE tenant = ?1 AND contact = @ AND offered_ms > ?3",
    "DELETE FROM stay WHERE tenant = ?1 AND contact = @ AND entered_ms > ?3",
    // A scheduled task begins later than its first item.
    "DELETE FROM contact c WHERE tenant = ?1 AND id = @ AND began_ms > ?3
     AND NOT EXISTS (SELECT 1 FROM item i WHERE i.tenant = ?1 AND i.contact = c.id OFFSET 0)",
    "UPDATE segment SET released_ms = NULL, disposition = 0,
       accepted_ms = CASE WHEN accepted_ms <= ?3 THEN accepted_ms END, ended_ms = CASE WHEN ended_ms <= ?3 THEN ended_ms END,
       active_ms = CASE WHEN accepted_ms <= ?3 AND (ended_ms IS NULL OR ended_ms > ?3) THEN accepted_ms END,
       talk_ms = CASE WHEN ended_ms <= ?3 THEN talk_ms ELSE 0 END,
       outcome = CASE WHEN ended_ms <= ?3 AND outcome = 'transferred' THEN outcome ELSE '' END
     WHERE tenant = ?1 AND contact = @ AND (released_ms IS NULL OR released_ms + 0 > ?3)",
    "UPDATE stay SET accepted_ms = NULL, agent = 0, is_ai = 0, segment = 0 WHERE tenant = ?1 AND contact = @ AND accepted_ms > ?3",
    "UPDATE stay SET ended_ms = NULL, result = '' WHERE tenant = ?1 AND contact = @ AND ended_ms + 0 > ?3",
    "UPDATE contact SET assigned_ms = NULL, agent = 0, by_ai = 0, by_human = 0 WHERE tenant = ?1 AND id = @ AND assigned_ms > ?3",
    "UPDATE contact SET returned_ms = NULL WHERE tenant = ?1 AND id = @ AND returned_ms > ?3",
    // The open stay says where the contact was, and the segments that are left say what it has cost.
    "UPDATE contact c SET ended_ms = NULL, outcome = '', reason = 0, automation = '', closed_by_timer = 0, no_reply_needed = 0,
       solved = NULL, satisfied = NULL, recommends = NULL,
       requested_ms = CASE WHEN requested_ms <= ?3 THEN requested_ms END, offered_ms = CASE WHEN offered_ms <= ?3 THEN offered_ms END,
       (queue, is_waiting) = (SELECT COALESCE(max(t.queue), c.queue), count(*) - count(t.accepted_ms) FROM stay t
                              WHERE t.tenant = ?1 AND t.contact = c.id AND t.result = ''),
       (last_segment, transfers) = (SELECT COALESCE(max(s.id), 0), count(*) FILTER (WHERE s.outcome = 'transferred') FROM segment s
                                    WHERE s.tenant = ?1 AND s.contact = c.id AND s.role = '' AND s.accepted_ms IS NOT NULL)
     WHERE tenant = ?1 AND id = @ AND (ended_ms + 0 IS NULL OR ended_ms + 0 > ?3)",
    "UPDATE contact c SET (talk_ms, wrap_up_ms, disposition) =
       (SELECT COALESCE(sum(s.talk_ms), 0), COALESCE(sum(s.released_ms - s.ended_ms), 0), COALESCE(max(NULLIF(s.disposition, 0)), 0)
        FROM segment s JOIN agent a ON a.tenant = ?1 AND a.id = s.agent AND a.is_ai = 0
        WHERE s.tenant = ?1 AND s.contact = c.id AND s.role = '' AND s.released_ms + 0 <= ?3)
     WHERE tenant = ?1 AND id = @ AND (ended_ms + 0 IS NULL OR EXISTS
       (SELECT 1 FROM segment s WHERE s.tenant = ?1 AND s.contact = c.id AND s.released_ms + 0 IS NULL OFFSET 0))",
];

#[derive(Serialize, Deserialize)]
struct Restored {
    /// When it was restored, or first started.
    restored_ms: Timestamp,
    #[serde(default)]
    awaits_start: bool,
    /// Each cell's last entry, and the time up to which its log is whole.
    cells: BTreeMap<u32, (Seq, Timestamp)>,
}

/// Notes in a restored history directory where each cell's log ends. `began_at` is the backup's time.
///
/// # Errors
/// The disk's.
pub fn note_restore(
    dir: &Path,
    ends: &BTreeMap<CellId, (Seq, Timestamp)>,
    began_at: Timestamp,
    now: Timestamp,
) -> std::io::Result<()> {
    // An idle cell's last entry is old, but the backup lacks nothing from before it began.
    let cells = ends.iter().map(|(cell, (seq, at))| (cell.0, (*seq, began_at.before(CLOCK_SLACK).max(*at)))).collect();
    std::fs::write(dir.join(FILE), serde_json::to_vec(&Restored { restored_ms: now, awaits_start: true, cells })?)
}

/// Notes the first start of a restored directory. Whatever its shard wrote before is the original's.
///
/// # Errors
/// The disk's.
pub fn note_start(dir: &Path, now: Timestamp) -> std::io::Result<()> {
    let Some(restored) = read(dir)?.filter(|restored| restored.awaits_start) else { return Ok(()) };
    std::fs::write(dir.join(FILE), serde_json::to_vec(&Restored { restored_ms: now, awaits_start: false, ..restored })?)
}

fn read(dir: &Path) -> std::io::Result<Option<Restored>> {
    match std::fs::read(dir.join(FILE)) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        read => Ok(Some(serde_json::from_slice(&read?)?)),
    }
}

/// Rewinds the cells that are ahead of the restored log, and returns their tenants; none if no restore is noted in `dir`. Blocking.
///
/// The caller has made sure that no [live writer](crate::heartbeat::has_live_writer) is left. A cell that has written since the
/// directory's first start is left alone, because its rows fit its log. So is one that an earlier release, which has no heartbeat, has
/// written since the restore.
///
/// # Errors
/// The database cannot be written. A second run goes on.
pub fn rewind(dir: &Path, settings: &Settings, shard: ShardId) -> Result<Option<Vec<TenantId>>, Error> {
    let Some(database @ Database::Postgres { .. }) = settings.database.clone() else {
        return Err(Error::Misconfigured("set history.url".into()));
    };
    let Some(restored) = read(dir)? else { return Ok(None) };
    let (pool, mut rewound) = (Pool::new(database, settings.schema.clone()), Vec::new());
    let is_all_former = restored.awaits_start && crate::heartbeat::has_beaten(&pool, shard)?;
    let former_until = if is_all_former { Timestamp(i64::MAX.cast_unsigned()) } else { restored.restored_ms };
    let whole_until = restored.cells.values().map(|(_, at)| *at).max().unwrap_or_default();
    for (cell, (seq, at)) in restored.cells {
        let cell = shard.global_cell(CellId(cell)).0;
        let ahead = "SELECT seq FROM log_cursor WHERE cell = ?1 AND seq > ?2 AND at_ms < ?3";
        let Some(from) = pool.read(|db| db.int(ahead, params![cell, seq.0, former_until]))? else { continue };
        // Rows are dated by the real time.
        let written = "SELECT p.tenant, ?2 + COALESCE(k.behind_ms - k.ahead_ms, 0) FROM progress p LEFT JOIN clock k USING (tenant)
                       WHERE p.task = 'writer' AND p.id = ?1 ORDER BY 1";
        let tenants =
            pool.read(|db| db.all(written, params![cell, at], |row| (TenantId(row.int(0) as u32), Timestamp(row.int(1)))))?;
        for (tenant, until) in tenants {
            // One that came from another shard after the backup is not in the restored log, which therefore reuses none of its numbers.
            let is_later = |task| pool.read(|db| Ok(store::progress(db, tenant, &task_of(shard, task))?.0 > at));
            if !is_later(CAME)? || is_later(LEFT)? {
                rewind_tenant(&pool, tenant, until)?;
                rewound.push(tenant);
            } else {
                pool.write(CellId(1), |db| store::set_progress(db, tenant, LOST_BY_TARGET, (Timestamp(0), 0)))?;
            }
        }
        let departed = "SELECT tenant FROM progress p WHERE task = ?1 AND at_ms > ?3
                        AND NOT EXISTS (SELECT 1 FROM progress c WHERE c.tenant = p.tenant AND c.task = ?2 AND c.at_ms > ?3)";
        pool.write(CellId(1), |db| {
            let tenants = db.all(departed, params![task_of(shard, LEFT), task_of(shard, CAME), whole_until], |row| row.int(0))?;
            tenants
                .into_iter()
                .try_for_each(|tenant| store::set_progress(db, TenantId(tenant as u32), BACK_IN_SOURCE, (whole_until, 0)))
        })?;
        let back = "UPDATE log_cursor SET seq = ?3, at_ms = ?4 WHERE cell = ?1 AND seq = ?2 RETURNING seq";
        pool.write(CellId(1), |db| db.int(back, params![cell, from, seq.0, at]))?.ok_or(Error::Overtaken)?;
    }
    let undone = "SELECT tenant, at_ms FROM progress p WHERE task = ?1
                  AND EXISTS (SELECT 1 FROM progress l WHERE l.tenant = p.tenant AND l.task = ?2)";
    let row = |row: &dyn Row| (TenantId(row.int(0) as u32), Timestamp(row.int(1)));
    for (tenant, at) in pool.read(|db| db.all(undone, params![BACK_IN_SOURCE, LOST_BY_TARGET], row))? {
        release(&pool, tenant, at)?;
        rewound.push(tenant);
    }
    Ok(Some(rewound))
}

/// A cell runs the tenant, so no restore of another shard may cut its rows.
pub(crate) fn forget_undone_move(db: &mut Db, tenant: TenantId) -> Result<(), Error> {
    db.run("DELETE FROM progress WHERE tenant = ?1 AND task IN (?2, ?3)", params![tenant.0, LOST_BY_TARGET, BACK_IN_SOURCE])
}

/// Cuts the rows of a tenant that runs nowhere back to a log time, and leaves them to the cell that imports it. Blocking.
///
/// # Errors
/// The database cannot be written. A second run goes on.
pub fn rewind_for_import(history: &crate::History, tenant: TenantId, at: Timestamp) -> Result<(), Error> {
    release(&history.shared.pool, tenant, at)
}

fn release(pool: &Pool, tenant: TenantId, at: Timestamp) -> Result<(), Error> {
    let real_time = "SELECT ?2 + behind_ms - ahead_ms FROM clock WHERE tenant = ?1";
    let until = pool.read(|db| db.int(real_time, params![tenant.0, at]))?.map_or(at, Timestamp);
    rewind_tenant(pool, tenant, until)?;
    pool.write(CellId(1), |db| {
        store::set_progress(db, tenant, store::WRITER, (Timestamp(0), 0))?;
        forget_undone_move(db, tenant)
    })
}

fn rewind_tenant(pool: &Pool, tenant: TenantId, until: Timestamp) -> Result<(), Error> {
    // An ended contact still gains a wrap-up, a survey's answers and its customer's return. Open ones come second: the first pass adds to them.
    let ended = "SELECT ended_ms, id FROM contact WHERE tenant = ?1 AND (ended_ms, id) > (?2, ?3) ORDER BY ended_ms, id LIMIT ?4";
    let open = "SELECT ?2, id FROM contact WHERE tenant = ?1 AND ended_ms IS NULL AND id > ?3 ORDER BY ended_ms, id LIMIT ?4";
    for sql in [ended, open] {
        let mut after = Some((until.before(WEEK).0, 0));
        while let Some((at, id)) = after {
            after = pool.write(CellId(1), |db| {
                let found = db.all(sql, params![tenant.0, at, id, BATCH], |row| (row.int(0), row.int(1)))?;
                let ids: Vec<_> = found.iter().map(|(_, id)| id.to_string()).collect();
                rewind_contacts(db, tenant, &ids.join(" "), until).map(|()| found.last().copied())
            })?;
        }
    }
    pool.write(CellId(1), |db| {
        db.run("DELETE FROM item WHERE tenant = ?1 AND contact = 0 AND at_ms > ?2", params![tenant.0, until])?;
        db.run("DELETE FROM segment WHERE tenant = ?1 AND contact = 0 AND offered_ms + 0 > ?2", params![tenant.0, until])?;
        db.run("DELETE FROM call_record WHERE tenant = ?1 AND ended_ms > ?2", params![tenant.0, until])?;
        db.run("DELETE FROM hourly WHERE tenant = ?1 AND total <= 0", params![tenant.0])?;
        rewind_agents(db, tenant, until)
    })
}

fn rewind_contacts(db: &mut Db, tenant: TenantId, ids: &str, until: Timestamp) -> Result<(), Error> {
    let (sql, given) = (|sql: &str| sql.replace('@', LISTED), || params![tenant.0, ids, until]);
    let hour = |at: Timestamp| at.0 / HOUR_MS * HOUR_MS;
    let ended = sql(&format!("SELECT {} FROM contact WHERE tenant = ?1 AND id = @ AND ended_ms + 0 > ?3", *CONTACT));
    let ended = db.all(&ended, given(), Contact::read)?;
    let codes = sql("SELECT released_ms, disposition FROM segment WHERE tenant = ?1 AND contact = @ AND released_ms + 0 > ?3");
    let mut counted =
        db.all(&codes, given(), |row| params![tenant.0, hour(Timestamp(row.int(0))), "disposition", row.int(1), 0_u64])?;
    counted.extend(ended.iter().filter(|contact| contact.direction != Direction::Outbound).filter_map(|contact| {
        let exit = contact.counted_exit()?;
        Some(params![tenant.0, hour(contact.ended_at?), exit.slug(), contact.queue.0, reason_of(Some(exit))])
    }));
    let uncount =
        "UPDATE hourly SET total = total - 1 WHERE tenant = ?1 AND hour_ms = ?2 AND kind = ?3 AND id = ?4 AND reason = ?5";
    db.run_all(uncount, &counted)?;
    // The words of a contact that loses items are indexed anew.
    let changed = sql("SELECT DISTINCT contact FROM item WHERE tenant = ?1 AND contact = @ AND at_ms > ?3 ORDER BY 1");
    let changed = db.all(&changed, given(), |row| row.int(0))?;
    enqueue(db, tenant, changed.iter().copied(), Timestamp(0))?;
    let entries: Vec<_> = changed.iter().map(|id| params![crate::index::row_id(tenant, *id)]).collect();
    db.run_all("DELETE FROM search WHERE rowid = ?1", &entries)?;
    UNDO.into_iter().try_for_each(|undo| db.run(&sql(undo), given()))
}

/// Gives each agent the state that they had, and each seat the agent.
fn rewind_agents(db: &mut Db, tenant: TenantId, until: Timestamp) -> Result<(), Error> {
    let sql = "SELECT a.id, s.state, s.reason, COALESCE(s.since_ms, ?2) FROM agent a LEFT JOIN agent_state s
                 ON s.tenant = ?1 AND s.since_ms BETWEEN ?3 AND ?2 AND s.agent = a.id AND s.until_ms > ?2
               WHERE a.tenant = ?1 AND a.since_ms > ?2";
    let earliest = until.before(Millis(HOUR_MS));
    let agents = db.all(sql, params![tenant.0, until, earliest], |row| {
        let presence = match row.text(1) {
            "" => Presence::SignedOut,
            state if state == STATES[3] => Presence::Paused { reason: ReasonName(row.int(2)) },
            state if state == STATES[4] => Presence::NotResponding,
            _ => Presence::Ready,
        };
        params![tenant.0, row.int(0), serde_json::to_string(&presence).unwrap_or_default(), row.text(1), row.int(2), row.int(3)]
    })?;
    db.run_all("UPDATE agent SET presence = ?3, state = ?4, reason = ?5, since_ms = ?6 WHERE tenant = ?1 AND id = ?2", &agents)?;
    db.run("DELETE FROM agent_state WHERE tenant = ?1 AND since_ms >= ?3 AND until_ms > ?2", params![tenant.0, until, earliest])?;
    let sql = "UPDATE agent a SET name = f.name, is_ai = f.is_ai
               FROM (SELECT DISTINCT ON (seat) * FROM former_agent WHERE tenant = ?1 AND removed_ms > ?2 ORDER BY seat, removals) f
               WHERE a.tenant = ?1 AND a.id = f.seat";
    db.run(sql, params![tenant.0, until])?;
    db.run("DELETE FROM former_agent WHERE tenant = ?1 AND removed_ms > ?2", params![tenant.0, until])
}
