//! The revision of a database's last batch, in a file beside it. SQLite drops the end of a damaged write-ahead log without a word.
//!
//! It is written after the commit and never synced, so it can be behind the database, and is ahead only of one that has lost something.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;

pub(super) struct Watermark(Option<File>);

impl Watermark {
    pub(super) fn open(database: &Path) -> io::Result<Self> {
        let path = database.with_extension("sqlite-mark");
        OpenOptions::new().read(true).write(true).create(true).truncate(false).mode(0o600).open(path).map(Some).map(Self)
    }

    /// For reading only. It may be missing.
    pub(super) fn inspect(database: &Path) -> Self {
        Self(File::open(database.with_extension("sqlite-mark")).ok())
    }

    /// 0 if it is empty or damaged.
    pub(super) fn read(&self) -> u64 {
        let mut bytes = [0; 16];
        let both =
            self.0.as_ref().and_then(|file| file.read_exact_at(&mut bytes, 0).ok()).map_or(0, |()| u128::from_le_bytes(bytes));
        if both as u64 == !((both >> 64) as u64) { both as u64 } else { 0 }
    }

    pub(super) fn write(&self, revision: u64) {
        if let Some(file) = &self.0 {
            let _only_a_check = file.write_all_at(&(u128::from(!revision) << 64 | u128::from(revision)).to_le_bytes(), 0);
        }
    }
}
