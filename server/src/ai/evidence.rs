//! Reads what AI agents did from a copy of the running node's log, for their trust.

use super::outcomes::learnt;
use crate::backup::{copy_log, standing};
use crate::data_dir;
use std::path::Path;
use tidegate_ai_agents::Evidence;
use tidegate_model::{CellId, TenantId};

/// How names of copies begin.
const COPY: &str = "trust-copy-";
/// How often the log may let go of a part that is just being copied.
const TRIES: usize = 5;

/// The log is read once for each run of `tenants` in one cell.
pub(crate) fn read(log: &Path, tenants: &[(CellId, TenantId)]) -> anyhow::Result<Vec<Option<Evidence>>> {
    let copy = copied(log)?;
    let mut evidence = Vec::new();
    for alike in tenants.chunk_by(|one, next| one.0 == next.0) {
        let home = data_dir::of(copy.path(), alike[0].0);
        std::fs::create_dir_all(&home)?;
        evidence.extend(learnt(&home, alike.iter().map(|(_, tenant)| *tenant))?);
    }
    Ok(evidence)
}

/// A copy of a log that is written to, as a kill at this moment would have left it.
fn copied(log: &Path) -> anyhow::Result<tempfile::TempDir> {
    // Of a run that was killed: nobody else copies here, since a log is one node's.
    for left in std::fs::read_dir(log)?.flatten().filter(|entry| entry.file_name().to_string_lossy().starts_with(COPY)) {
        std::fs::remove_dir_all(left.path())?;
    }
    for _ in 0..TRIES {
        let disk = rustix::fs::statvfs(log)?;
        leaves_room(standing(log)?.pieces.iter().map(|piece| piece.bytes).sum(), disk.f_bavail.saturating_mul(disk.f_frsize))?;
        let copy = tempfile::Builder::new().prefix(COPY).tempdir_in(log)?;
        // By this name the log of a node among others is known.
        let into = if log.ends_with("cluster") { copy.path().join("cluster") } else { copy.path().to_owned() };
        std::fs::create_dir_all(&into)?;
        if copy_log(log, &into)? {
            return Ok(copy);
        }
    }
    anyhow::bail!("old log segments expire faster than they are copied: raise `retain_gib`")
}

/// A copy may take half of what is free: a node without room acknowledges nothing.
fn leaves_room(needed: u64, free: u64) -> anyhow::Result<()> {
    let needed_mib = needed >> 20;
    let free_mib = free >> 20;
    anyhow::ensure!(
        needed <= free / 2,
        "a copy of the log needs {needed_mib} MiB, more than half of the {free_mib} MiB that are free"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_journal::{Journal, OnDamage, Options, RealDisk, Record};

    #[test]
    fn a_copy_leaves_half_of_the_free_room() {
        assert!(leaves_room(50, 100).is_ok());
        assert!(leaves_room(51, 100).is_err());
        assert!(leaves_room(500, 100).is_err());
    }

    #[test]
    fn the_copy_of_a_running_log_is_whole_and_goes_with_its_round() {
        let log = tempfile::tempdir().expect("a directory");
        let disk = RealDisk::open(log.path()).expect("locked");
        let options = Options { segment_bytes: 64 << 10, max_payload_bytes: 8 << 10, ..Options::default() };
        let (journal, _) = Journal::open(disk, options).expect("a journal");
        let mut writer = journal.writer().expect("its writer");
        for index in 0..200 {
            writer.append_one(Record { group: 1, index, payload: &[7; 1_000] }).expect("appended");
            writer.sync().expect("synced");
        }
        std::fs::create_dir(log.path().join("trust-copy-old")).expect("made");
        let copy = copied(log.path()).expect("a copy");
        assert!(!log.path().join("trust-copy-old").exists(), "of a run that was killed");
        let options = Options { on_damage: OnDamage::ReadOnly, ..Options::default() };
        let (_, found) = Journal::open(RealDisk::beside(copy.path()).expect("there"), options).expect("a log");
        assert_eq!((found.records, found.is_whole()), (200, true));
        let kept = copy.path().to_owned();
        drop((copy, writer));
        assert!(!kept.exists());
    }
}
