//! Keeps on disk the entries that the projector has no time for yet, so that it need not replay the log.
//!
//! The files have no name, so they go when they are read or the process ends. Bodies stay encrypted as they are in the log.

use crate::change::Queue;
use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::path::PathBuf;
use std::thread::{self, JoinHandle};
use tidegate_model::{Seq, Timestamp};

/// Each is an open file. Beyond that, the log is read again.
const PARTS_MAX: usize = 128;

/// Parts of one cell's queue, oldest first, with no entry missing between them.
pub(crate) struct Spill {
    dir: PathBuf,
    parts: VecDeque<Part>,
}

/// The entries after `after`, up to `last`.
pub(crate) struct Part {
    after: Seq,
    last: Seq,
    last_at: Timestamp,
    file: io::Result<JoinHandle<io::Result<File>>>,
}

impl Spill {
    pub(crate) fn new(dir: PathBuf) -> Self {
        Self { dir, parts: VecDeque::new() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// The entry after which the first part begins.
    pub(crate) fn after(&self) -> Option<Seq> {
        self.parts.front().map(|part| part.after)
    }

    /// Whether no entry is missing between the parts and `queue`.
    pub(crate) fn leads_to(&self, queue: &Queue) -> bool {
        self.parts.back().is_none_or(|part| part.last == queue.after)
    }

    /// Empties `queue` into a file, without waiting for the disk. It does nothing while the part before is still being written.
    pub(crate) fn push(&mut self, queue: &mut Queue) {
        let is_writing = self.parts.back().is_some_and(|part| part.file.as_ref().is_ok_and(|thread| !thread.is_finished()));
        if is_writing || self.parts.len() == PARTS_MAX || !self.leads_to(queue) {
            return;
        }
        let Queue { after, last, last_at, .. } = *queue;
        let dir = self.dir.clone();
        let queue = queue.take();
        let file = thread::Builder::new().name("history-spill".into()).spawn(move || {
            std::fs::create_dir_all(&dir)?;
            let mut file = tempfile::tempfile_in(dir)?;
            file.write_all(&postcard::to_vec(&queue).map_err(io::Error::other)?)?;
            Ok(file)
        });
        self.parts.push_back(Part { after, last, last_at, file });
    }

    pub(crate) fn pop(&mut self) -> Option<Part> {
        self.parts.pop_front()
    }

    pub(crate) fn take_all(&mut self) -> VecDeque<Part> {
        std::mem::take(&mut self.parts)
    }
}

impl Part {
    /// Its entries. If the disk has failed, the queue begins after them, so they are read from the log.
    pub(crate) fn read(self) -> Queue {
        let read = self.file.and_then(|thread| {
            let mut file = thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
            let mut bytes = Vec::new();
            file.rewind()?;
            file.read_to_end(&mut bytes)?;
            postcard::from_bytes(&bytes).map_err(io::Error::other)
        });
        read.unwrap_or_else(|error| {
            tracing::warn!(%error, "the history's backlog could not be kept in a file, and is read from the log; check the disk");
            Queue::at(self.last, self.last_at)
        })
    }
}

#[cfg(test)]
impl Spill {
    pub(crate) fn is_written(&self) -> bool {
        self.parts.iter().flat_map(|part| &part.file).all(JoinHandle::is_finished)
    }
}
