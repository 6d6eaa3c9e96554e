//! How far a long record is read, on stderr, with the time that is left; and that its figures are being fitted.
//!
//! Files count by their bytes, packed or not, so that the end is known from the beginning; a node's log by what it takes on disk. It refuses to
//! know what is read.

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How often a bar without news is drawn again.
const TICK: Duration = Duration::from_millis(200);

/// The progress over some records.
pub struct Readers {
    progress: ProgressBar,
}

impl Readers {
    /// Of these, in this order.
    pub fn of(records: &[PathBuf]) -> Self {
        Self::drawn(records, ProgressDrawTarget::stderr())
    }

    fn drawn(records: &[PathBuf], to: ProgressDrawTarget) -> Self {
        let progress = ProgressBar::with_draw_target(Some(records.iter().map(|path| bytes(path)).sum()), to);
        let style = ProgressStyle::with_template("{msg}: {bytes} of {total_bytes}, {eta} left {wide_bar}");
        progress.set_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
        progress.enable_steady_tick(TICK);
        Self { progress }
    }

    /// A file whose bytes count as they are read.
    pub fn file(&self, path: &Path, file: File) -> impl Read + Seek + Send + use<> {
        self.progress.set_message(path.display().to_string());
        Counted { file, progress: self.progress.clone(), before: self.progress.position() }
    }

    /// Says which record is read that does not tell how far it is.
    pub fn begins(&self, path: &Path) {
        self.progress.set_message(path.display().to_string());
    }

    /// Such a record is read.
    pub fn ended(&self, path: &Path) {
        self.progress.inc(bytes(path));
    }

    /// Everything is read; what follows takes time, and nobody knows how much.
    pub fn fits(&self) {
        let style = ProgressStyle::with_template("{spinner} fitting, {elapsed} so far");
        self.progress.set_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()));
    }

    /// Prints a line above the bar.
    pub fn says(&self, line: &str) {
        self.progress.suspend(|| eprintln!("{line}"));
    }
}

/// A file whose position is shown after the bytes of the files before it.
struct Counted {
    file: File,
    progress: ProgressBar,
    before: u64,
}

impl Read for Counted {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        self.file.read(to).inspect(|bytes| self.progress.inc(*bytes as u64))
    }
}

impl Seek for Counted {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(to).inspect(|position| self.progress.set_position(self.before + position))
    }
}

impl Drop for Readers {
    fn drop(&mut self) {
        self.progress.finish_and_clear();
    }
}

/// What a file takes, or the files of a directory; nothing where it cannot be looked at.
fn bytes(path: &Path) -> u64 {
    let of = |path: &Path| std::fs::metadata(path).ok().filter(std::fs::Metadata::is_file).map_or(0, |file| file.len());
    let Ok(inside) = std::fs::read_dir(path) else { return of(path) };
    inside.filter_map(|entry| Some(of(&entry.ok()?.path()))).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_that_was_read_is_all_of_it() {
        let dir = tempfile::tempdir().expect("a directory");
        let (file, log) = (dir.path().join("calls.csv"), dir.path().join("log"));
        std::fs::write(&file, [b'x'; 3_000]).expect("written");
        std::fs::create_dir(&log).expect("made");
        std::fs::write(log.join("wal-1.seg"), [0; 500]).expect("written");
        let readers = Readers::drawn(&[file.clone(), log.clone()], ProgressDrawTarget::hidden());
        assert_eq!((readers.progress.position(), readers.progress.length()), (0, Some(3_500)));
        let mut reader = readers.file(&file, File::open(&file).expect("there"));
        let mut half = [0; 1_500];
        reader.read_exact(&mut half).expect("read");
        assert_eq!(readers.progress.position(), 1_500);
        reader.read_to_end(&mut Vec::new()).expect("read");
        readers.begins(&log);
        readers.ended(&log);
        assert_eq!(readers.progress.position(), 3_500);
    }
}
