//! How much room each tenant has for files, and for how many days that will last.
//!
//! [`FileRoom`] knows the quotas, and measures their use from the store's records on the disk. It only reads, so `doctor` can use
//! it beside a running node.

use crate::data_dir;
use crate::system::wall_ms;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tidegate_model::TenantId;
use tidegate_router::blobs::store::decode_record;

const DAY_MS: u64 = 86_400_000;
/// The rate is the average of so many days.
const RATE_DAYS: u64 = 7;
const WARNING_DAYS: u64 = 14;
/// The store charges whole blocks, and one more for the record.
const BLOCK_BYTES: u64 = 4_096;
/// A minute of a recording. With less room than this, the storage is full at any rate.
const FULL_BYTES: u64 = 480_000;
/// The pause after a measurement, as a multiple of the time that it took.
const PAUSE_FACTOR: u32 = 200;
const PAUSE_MIN: Duration = Duration::from_secs(1);

/// Without `files.tenant_mib`, the tenants of the configuration file share half of the disk. Those from the API may be thousands.
#[derive(Default)]
pub(crate) struct DiskShare {
    tenants: BTreeSet<TenantId>,
    bytes: u64,
}

pub(crate) struct FileRoom {
    dir: PathBuf,
    /// `files.tenant_mib`.
    usual_bytes: u64,
    share: DiskShare,
    /// Files then leave the disk, so its free space is no limit.
    has_bucket: bool,
    quotas: Mutex<BTreeMap<TenantId, u64>>,
    latest: Mutex<Arc<Measurement>>,
    /// When to measure again; none while a measurement runs.
    due: Mutex<Option<Instant>>,
}

#[derive(Default)]
pub(crate) struct Measurement {
    at_ms: u64,
    disk_free_bytes: Option<u64>,
    tenants: BTreeMap<TenantId, Usage>,
}

#[derive(Clone, Copy, Default)]
struct Usage {
    bytes: u64,
    /// Of the last [`RATE_DAYS`].
    recent_bytes: u64,
    oldest_age_ms: u64,
}

/// One tenant's room.
pub(crate) struct Outlook {
    free_bytes: u64,
    quota_bytes: u64,
    /// None if no files have come lately.
    days: Option<u64>,
}

/// The data directory, or the nearest parent before the first start.
fn existing(dir: &Path) -> &Path {
    dir.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."))
}

fn entries(dir: &Path) -> impl Iterator<Item = std::fs::DirEntry> + use<> {
    dir.read_dir().into_iter().flatten().flatten()
}

/// The tenant in the name of a record, `<hash>.<tenant>.<conversation>.<seat>`. Drafts are not charged.
fn tenant_of_record(name: &str) -> Option<TenantId> {
    let [_, tenant, _, seat] = name.split('.').collect::<Vec<_>>()[..] else { return None };
    u32::from_str_radix(tenant, 16).ok().filter(|_| seat != "draft").map(TenantId)
}

impl DiskShare {
    pub(crate) fn among(tenants: BTreeSet<TenantId>, dir: &Path) -> Self {
        let half = rustix::fs::statvfs(existing(dir)).map_or(0, |disk| disk.f_blocks.saturating_mul(disk.f_frsize) / 2);
        Self { bytes: half.checked_div(tenants.len() as u64).unwrap_or(0), tenants }
    }
}

impl FileRoom {
    pub(crate) fn new(dir: &Path, usual_bytes: u64, share: DiskShare, has_bucket: bool) -> Self {
        let due = Mutex::new(Some(Instant::now()));
        Self { dir: dir.to_owned(), usual_bytes, share, has_bucket, quotas: Mutex::default(), latest: Mutex::default(), due }
    }

    /// The default quota of the configuration file's tenants.
    pub(crate) fn largest_default(&self) -> u64 {
        self.usual_bytes.max(self.share.bytes)
    }

    /// Takes a tenant's own quota, if it has one.
    pub(crate) fn set_quota(&self, tenant: TenantId, mib: Option<u32>) {
        let mut quotas = self.quotas.lock();
        quotas.remove(&tenant);
        quotas.extend(mib.map(|mib| (tenant, u64::from(mib) << 20)));
    }

    pub(crate) fn quota(&self, tenant: TenantId) -> u64 {
        let default = if self.share.tenants.contains(&tenant) { self.largest_default() } else { self.usual_bytes };
        self.quotas.lock().get(&tenant).copied().unwrap_or(default)
    }

    /// Reads every file's record. Blocking.
    pub(crate) fn measure(&self) -> Measurement {
        let disk_free_bytes = data_dir::free(existing(&self.dir)).ok().filter(|_| !self.has_bucket);
        let mut found = Measurement { at_ms: wall_ms(), disk_free_bytes, tenants: BTreeMap::new() };
        let stores = data_dir::all(&self.dir).into_iter().map(|cell| data_dir::of(&self.dir, cell).join("blobs"));
        for entry in stores.flat_map(|store| entries(&store)).flat_map(|folder| entries(&folder.path())) {
            if let Some(tenant) = entry.file_name().to_str().and_then(tenant_of_record)
                && let Some((file, at_ms)) = std::fs::read(entry.path()).ok().and_then(|record| decode_record(&record))
            {
                found.tenants.entry(tenant).or_default().add(file.bytes, found.at_ms.saturating_sub(at_ms));
            }
        }
        found
    }

    pub(crate) fn outlook(&self, tenant: TenantId, measurement: &Measurement) -> Outlook {
        let usage = measurement.tenants.get(&tenant).copied().unwrap_or_default();
        usage.outlook(self.quota(tenant), measurement.disk_free_bytes)
    }

    /// A warning with its Unix time in seconds, if the room will soon be used up. It starts the next measurement when that is due.
    pub(crate) fn warning(self: &Arc<Self>, tenant: TenantId) -> Option<(String, u64)> {
        if self.due.lock().take_if(|due| *due <= Instant::now()).is_some() {
            let room = Arc::clone(self);
            // Not on the runtime, whose shutdown would wait for it.
            if std::thread::Builder::new().name("file-room".to_owned()).spawn(move || room.refresh()).is_err() {
                *self.due.lock() = Some(Instant::now() + PAUSE_MIN);
            }
        }
        let latest = Arc::clone(&self.latest.lock());
        let outlook = self.outlook(tenant, &latest);
        outlook.is_short().then(|| (format!("{outlook}; {}", Outlook::REMEDY), latest.at_ms / 1_000))
    }

    fn refresh(&self) {
        let began = Instant::now();
        let measurement = Arc::new(self.measure());
        *self.latest.lock() = measurement;
        *self.due.lock() = Some(Instant::now() + PAUSE_MIN.max(began.elapsed() * PAUSE_FACTOR));
    }
}

impl Usage {
    fn add(&mut self, bytes: u64, age_ms: u64) {
        let charged = (bytes.div_ceil(BLOCK_BYTES) + 1) * BLOCK_BYTES;
        self.bytes += charged;
        self.recent_bytes += if age_ms < RATE_DAYS * DAY_MS { charged } else { 0 };
        self.oldest_age_ms = self.oldest_age_ms.max(age_ms);
    }

    fn outlook(self, quota_bytes: u64, disk_free_bytes: Option<u64>) -> Outlook {
        let free_bytes = quota_bytes.saturating_sub(self.bytes).min(disk_free_bytes.unwrap_or(u64::MAX));
        let daily_bytes = self.recent_bytes / self.oldest_age_ms.div_ceil(DAY_MS).clamp(1, RATE_DAYS);
        let days = if free_bytes < FULL_BYTES { Some(0) } else { free_bytes.checked_div(daily_bytes) };
        Outlook { free_bytes, quota_bytes, days }
    }
}

impl Outlook {
    pub(crate) const REMEDY: &str = "raise the tenant's file quota, add disk space, or keep recordings for less time";

    pub(crate) fn is_short(&self) -> bool {
        self.days.is_some_and(|days| days < WARNING_DAYS)
    }
}

impl fmt::Display for Outlook {
    /// The console finds the days by these words.
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.days {
            Some(1) => out.write_str("the room for recordings lasts about 1 more day")?,
            Some(days) => write!(out, "the room for recordings lasts about {days} more days")?,
            None => out.write_str("no files were stored lately")?,
        }
        write!(out, " ({} MiB free, with a quota of {} MiB)", self.free_bytes >> 20, self.quota_bytes >> 20)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GIB: u64 = 1 << 30;

    /// With a file of a GiB on each of these days ago.
    fn days_left(ages: std::ops::Range<u64>, quota_gib: u64, disk_free_gib: Option<u64>) -> Option<u64> {
        let mut usage = Usage::default();
        ages.for_each(|age| usage.add(GIB - BLOCK_BYTES, age * DAY_MS + 1));
        usage.outlook(quota_gib * GIB, disk_free_gib.map(|gib| gib * GIB)).days
    }

    #[test]
    fn the_days_left_follow_the_last_week_the_quota_and_the_disk() {
        assert_eq!(days_left(0..1, 10, None), Some(9));
        assert_eq!(days_left(0..3, 10, None), Some(7));
        assert_eq!(days_left(0..30, 50, None), Some(20));
        assert_eq!(days_left(0..30, 50, Some(4)), Some(4));
        assert_eq!(days_left(20..30, 50, None), None);
        assert_eq!(days_left(20..30, 10, None), Some(0));
    }

    #[test]
    fn only_the_tenants_of_the_file_share_the_disk() {
        let room = |bytes| FileRoom::new(Path::new(""), 10 * GIB, DiskShare { tenants: [TenantId(1)].into(), bytes }, false);
        assert_eq!([1, 2].map(|id| room(500 * GIB).quota(TenantId(id))), [500 * GIB, 10 * GIB]);
        let small = room(GIB);
        assert_eq!(small.quota(TenantId(1)), 10 * GIB);
        small.set_quota(TenantId(1), Some(3));
        assert_eq!(small.quota(TenantId(1)), 3 << 20);
    }
}
