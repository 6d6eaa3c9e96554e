//! The limit beside the demonstration's latencies: what a bare `fdatasync` takes on the log's disk in the same minutes.
//!
//! Ten times a second a thread writes 256 bytes into a file that was filled before, and syncs it: rare enough to be in nobody's way, and after a
//! pause, as the node's own writes are. The file has no name, so nothing is left of it.

use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

const EVERY: Duration = Duration::from_millis(100);
const PLACES: u64 = 256;
const BYTES: usize = 256;

/// The thread at work.
pub struct Flushes {
    goes_on: SyncSender<()>,
    thread: JoinHandle<io::Result<Vec<Duration>>>,
}

impl Flushes {
    /// Begins on the disk of this directory.
    pub fn begin(dir: &Path) -> io::Result<Self> {
        let file = tempfile::tempfile_in(dir)?;
        file.write_all_at(&vec![0; PLACES as usize * BYTES], 0)?;
        file.sync_all()?;
        let (goes_on, ends) = sync_channel(0);
        let thread = std::thread::Builder::new().name("bare-flush".into()).spawn(move || {
            let mut took = Vec::new();
            while ends.recv_timeout(EVERY) == Err(RecvTimeoutError::Timeout) {
                let began = Instant::now();
                file.write_all_at(&[1; BYTES], took.len() as u64 % PLACES * BYTES as u64)?;
                file.sync_data()?;
                took.push(began.elapsed());
            }
            Ok(took)
        })?;
        Ok(Self { goes_on, thread })
    }

    /// What each write with its sync took.
    pub fn end(self) -> io::Result<Vec<Duration>> {
        drop(self.goes_on);
        self.thread.join().unwrap_or_else(|_| Err(io::Error::other("the measuring thread panicked")))
    }
}
