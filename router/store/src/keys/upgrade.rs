//! Converts key files of the first format, which have no trailer, and zeroes in every free slot.

use super::slots::{self, DESTROYED, FILE_BYTES, ZEROES};
use std::io;
use tidegate_journal::DiskFile;

/// Marks a standalone node's free slots as erased, since zeroes count as damage once the file has its trailer. It may be cut and repeated.
pub(super) fn mark_erased_slots(file: &dyn DiskFile, is_shared: bool) -> io::Result<()> {
    let mut bytes = vec![0; FILE_BYTES as usize];
    slots::read_bytes(file, &mut bytes, 0)?;
    let zeroed = bytes.as_chunks_mut().0.iter_mut().filter(|slot| !is_shared && **slot == ZEROES);
    zeroed.for_each(|slot| *slot = DESTROYED);
    file.write_all_at(&bytes, 0)?;
    file.sync_data()
}
