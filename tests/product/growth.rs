//! Measures the server's tables and memory, and finds what grows under a steady load.

use super::failure::{Check, Checked};
use super::site::{DAY_MS, RETENTION_DAYS, Site};
use super::wait::wait_for;
use std::collections::BTreeMap;

/// Sizes by name.
pub(crate) type Sample = BTreeMap<String, u64>;

/// Below this, a size is noise.
const SLACK: u64 = 16;

/// Waits for retention first, which runs once a second of real time.
pub(crate) fn measure(site: &Site, tenants: impl Iterator<Item = u32>) -> Checked<Sample> {
    let history = rusqlite::Connection::open(site.path("data/history/history.sqlite")).expect("the history");
    let count = |rows: &str| {
        let found = history.query_row(&format!("SELECT count(*) FROM {rows}"), [], |row| row.get::<_, i64>(0));
        found.map(i64::cast_unsigned).map_err(|error| Check::Server.failed(error))
    };
    let expired = format!("contact WHERE ended_ms < {}", site.now_ms() - (RETENTION_DAYS + 1) * DAY_MS);
    wait_for("retention", || Ok((count(&expired)? == 0).then_some(())))?;

    let mut sample = Sample::new();
    let mut tables = history.prepare("SELECT name FROM sqlite_schema WHERE type = 'table'").expect("a query");
    for table in tables.query_map([], |row| row.get::<_, String>(0)).expect("tables").flatten() {
        sample.insert(format!("rows of {table}"), count(&table)?);
    }
    for tenant in tenants {
        let sizes = site.inspect(tenant, |machine| {
            let used = machine.pressure().into_iter().map(|(name, used, _)| (name.to_owned(), used));
            let room = machine.room().into_iter().map(|(name, room)| (format!("room for {name}"), room as u64));
            let mut snapshot = Vec::new();
            machine.snapshot(&mut snapshot);
            used.chain(room).chain([("bytes of the tenants' snapshots".to_owned(), snapshot.len() as u64)]).collect::<Vec<_>>()
        })?;
        sizes.into_iter().for_each(|(name, size)| *sample.entry(name).or_default() += size);
    }
    let files = std::fs::read_dir(site.path("data")).expect("the data directory").flatten();
    let segments = files.filter(|file| file.file_name().to_string_lossy().starts_with("wal-"));
    sample.insert("bytes of the log".into(), segments.filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum());
    site.request_snapshot();
    let statm = std::fs::read_to_string("/proc/self/statm").expect("the process's sizes");
    sample.insert("resident pages".into(), statm.split(' ').nth(1).and_then(|pages| pages.parse().ok()).expect("a number"));
    sample.insert("open files".into(), std::fs::read_dir("/proc/self/fd").expect("the process's files").count() as u64);
    if std::env::var_os("TIDEGATE_TRACE").is_some() {
        eprintln!("sizes: {sample:?}");
    }
    Ok(sample)
}

/// Compares each size's peak in the second and the last quarter. What grows steadily has doubled between them.
pub(crate) fn nothing_grows(samples: &[Sample]) -> Checked {
    let quarter = samples.len() / 4;
    let peak = |name: &str, of: &[Sample]| of.iter().filter_map(|sample| sample.get(name).copied()).max().unwrap_or(0);
    let names = samples.last().into_iter().flat_map(Sample::keys).filter(|_| quarter > 0);
    let peaks =
        names.map(|name| (name, peak(name, &samples[quarter..2 * quarter]), peak(name, &samples[samples.len() - quarter..])));
    let growing: Vec<_> = peaks.filter(|(_, before, after)| *after > before + before / 2 + SLACK).collect();
    Check::Lifetime.require(growing.is_empty(), || format!("these grow with time: {growing:?}"))
}

#[test]
fn steady_growth_is_found_and_a_size_that_levels_off_is_not() {
    let year = |size: fn(u64) -> u64| (1..=52).map(|week| Sample::from([("rows".into(), size(week))])).collect::<Vec<_>>();
    assert!(nothing_grows(&year(|week| week.min(5) * 100 + week % 3 * 40)).is_ok());
    assert!(nothing_grows(&year(|week| 20 + week * 3)).is_err_and(|failure| failure.check == Check::Lifetime));
}
