//! Removes old files of the audit log. The chain records how far it has expired, so that no other missing file passes for that.

use super::record::{Line, Record, file};
use super::verify::{files, lines};
use super::{Actor, Audit, AuditError};
use std::io;
use std::path::Path;

/// The action that records an expiry; its detail `file` is the number of the last file that went.
pub(super) const EXPIRED: &str = "audit.expired";
/// Holds the same number, for whoever only lists the directory.
const MARK: &str = "expired";
/// Whole files expire, so a new one is begun once the current one spans this long.
const FILE_SPAN_MS: u64 = 7 * 86_400_000;

impl Audit {
    /// Removes the files whose records are all older than `before_ms`, and returns how many. Blocking.
    ///
    /// # Errors
    /// [`AuditError`]; it can be called again.
    pub fn expire(&self, before_ms: u64) -> Result<usize, AuditError> {
        let now = (self.now)();
        let mut writer = self.inner.lock();
        let (disk, directory) = (writer.disk.clone(), writer.directory.clone());
        let failed = |source| AuditError::Io { path: directory.clone(), what: "cleaned up", source };
        let first = lines(&*disk, &file(writer.number)).and_then(|mut lines| lines.next().transpose()).map_err(failed)?;
        if first.is_some_and(|first| first.at_ms < before_ms.max(now.saturating_sub(FILE_SPAN_MS))) {
            disk.replace(&file(writer.number + 1), &[]).map_err(failed)?;
            (writer.number, writer.bytes) = (writer.number + 1, 0);
        }
        let mut old = Vec::new();
        for (number, name) in files(&*disk).map_err(failed)?.into_iter().filter(|(number, _)| *number < writer.number) {
            let is_kept = |record: &io::Result<Record>| !record.as_ref().is_ok_and(|record| record.at_ms < before_ms);
            if lines(&*disk, &name).map_err(failed)?.find(is_kept).transpose().map_err(failed)?.is_some() {
                break;
            }
            old.push((number, name));
        }
        let Some((last, _)) = old.last() else { return Ok(0) };
        writer.append(Line::new(EXPIRED, Actor::node()).detail("file", last.to_string()).done(now, None, "done"))?;
        disk.replace(MARK, last.to_string().as_bytes()).map_err(failed)?;
        old.iter().try_for_each(|(_, name)| std::fs::remove_file(directory.join(name))).map_err(failed)?;
        Ok(old.len())
    }
}

/// Whether the file `name` of the audit in `directory` was removed by [`Audit::expire`].
#[must_use]
pub fn has_expired(directory: &Path, name: &str) -> bool {
    let last = std::fs::read_to_string(directory.join(MARK)).ok().and_then(|text| text.parse().ok());
    last.is_some_and(|last| name.ends_with(".ndjson") && *name <= *file(last))
}
