//! Reads the end of a journal without writing to it.

use std::path::Path;
use tidegate_journal::{Journal, OnDamage, Options, Position, RealDisk, Recovery, ScanStep, Verify};
use tidegate_model::{Seq, Timestamp, codec};

/// Gives the index and payload of each record from the newest segment that has any. None if there is no journal.
pub(super) fn read(dir: &Path, mut see: impl FnMut(u64, &[u8])) -> anyhow::Result<Option<Recovery>> {
    if crate::data_dir::log::log_directory(dir).is_err() {
        // One that cannot be listed is not an empty one.
        if dir.try_exists()? {
            dir.read_dir()?;
        }
        return Ok(None);
    }
    let options = Options { on_damage: OnDamage::ReadOnly, verify: Verify::Tail, ..Options::default() };
    let (journal, recovery) = Journal::open(RealDisk::beside(dir)?, options)?;
    for segment in (recovery.first.segment..=recovery.end.segment).rev() {
        let (mut scan, mut has_any) = (journal.scan(Position { segment, offset: 0 }), false);
        while let Some(step) = scan.step()? {
            if let ScanStep::Entry(entry) = step {
                see(entry.index, entry.payload);
                has_any = true;
            }
        }
        if has_any {
            break;
        }
    }
    Ok(Some(recovery))
}

/// The same for a standalone node's entries. Returns the last: zero without a log, and none if the log holds no entry.
pub(super) fn last(dir: &Path, mut see: impl FnMut(Seq, Timestamp)) -> anyhow::Result<Option<(Seq, Timestamp)>> {
    let mut last = None;
    let found = read(dir, |_, payload| last = codec::stamped(payload).inspect(|(seq, at)| see(*seq, *at)).or(last))?;
    Ok(if found.is_some() { last } else { Some((Seq(0), Timestamp(0))) })
}
