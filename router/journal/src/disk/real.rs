//! A directory of the file system as a [`Disk`], locked so that one process at a time uses it.
//!
//! Files are preallocated by writing zeroes, not by unwritten extents: a later overwrite then changes no metadata and
//! `fdatasync` commits data alone. The lock is an advisory lock on the file `lock`; it goes with the process, however it
//! ends. Drive it with [`RealDisk::open`]; the handle is cheap to clone and the last clone releases the lock.
//! [`RealDisk::beside`] reads what another process may be working on, and changes nothing.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use super::{Disk, DiskFile};

/// The name of the lock file; it never shows in [`Disk::list`].
const LOCK_FILE: &str = "lock";

/// Descriptors that are held only to be closed when the process has no other; see [`RealDisk::keep_spare_descriptors`].
static SPARES: Mutex<Vec<File>> = Mutex::new(Vec::new());

/// Opens something, and gives up spare descriptors for as long as it fails for want of one.
fn with_spares<T>(open: impl Fn() -> io::Result<T>) -> io::Result<T> {
    use rustix::io::Errno;
    let free_one = || SPARES.lock().unwrap_or_else(PoisonError::into_inner).pop().is_some();
    loop {
        match open() {
            Err(error) if matches!(Errno::from_io_error(&error), Some(Errno::MFILE | Errno::NFILE)) && free_one() => {}
            opened => return opened,
        }
    }
}

/// A locked directory.
#[derive(Debug, Clone)]
pub struct RealDisk {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    directory: PathBuf,
    handle: File,
    _lock: Option<File>,
    /// Permissions of new files; none for whoever only reads.
    mode: Option<u32>,
}

impl RealDisk {
    /// Opens a directory, creating it (and its parents) when it is not there, and locks it.
    ///
    /// # Errors
    /// `ResourceBusy` when another process (or another handle of this one) holds the lock; otherwise what the file system says.
    pub fn open(directory: impl AsRef<Path>) -> io::Result<Self> {
        let directory = directory.as_ref().to_path_buf();
        fs::create_dir_all(&directory)?;
        let lock = OpenOptions::new().create(true).truncate(false).write(true).open(directory.join(LOCK_FILE))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(fs::TryLockError::WouldBlock) => {
                return Err(io::Error::new(
                    io::ErrorKind::ResourceBusy,
                    format!("{} is in use by another process: stop it, or name another directory", directory.display()),
                ));
            }
            Err(fs::TryLockError::Error(error)) => return Err(error),
        }
        let handle = File::open(&directory)?;
        Ok(Self { inner: Arc::new(Inner { directory, handle, _lock: Some(lock), mode: Some(0o666) }) })
    }

    /// Opens a directory for reading alone, whoever works on it: nothing is locked, made or changed, and what would change something
    /// fails.
    ///
    /// # Errors
    /// What the file system says.
    pub fn beside(directory: impl AsRef<Path>) -> io::Result<Self> {
        Self::without_lock(directory.as_ref(), None)
    }

    /// Opens a directory for writing without locking it, for files beside a log that is locked. New files get these permissions.
    ///
    /// # Errors
    /// What the file system says.
    pub fn unlocked(directory: impl AsRef<Path>, mode: u32) -> io::Result<Self> {
        Self::without_lock(directory.as_ref(), Some(mode))
    }

    fn without_lock(directory: &Path, mode: Option<u32>) -> io::Result<Self> {
        let handle = with_spares(|| File::open(directory))?;
        Ok(Self { inner: Arc::new(Inner { directory: directory.to_owned(), handle, _lock: None, mode }) })
    }

    /// Holds up to `count` file descriptors for all disks of this process, so that a new segment or key file can be created when
    /// sockets have taken all others. Call it regularly, to replace those that were used.
    pub fn keep_spare_descriptors(count: usize) {
        let mut spares = SPARES.lock().unwrap_or_else(PoisonError::into_inner);
        let lacking = count.saturating_sub(spares.len());
        spares.extend((0..lacking).map_while(|_| File::open("/dev/null").ok()));
    }

    /// The directory.
    #[must_use]
    pub fn directory(&self) -> &Path {
        &self.inner.directory
    }

    fn path(&self, name: &str) -> PathBuf {
        self.inner.directory.join(name)
    }

    /// The permissions of new files, if this handle may change any.
    fn changes(&self) -> io::Result<u32> {
        self.inner.mode.ok_or_else(|| io::ErrorKind::ReadOnlyFilesystem.into())
    }
}

impl Disk for RealDisk {
    type File = File;

    fn create(&self, name: &str) -> io::Result<File> {
        let mode = self.changes()?;
        with_spares(|| OpenOptions::new().read(true).write(true).create_new(true).mode(mode).open(self.path(name)))
    }

    fn open(&self, name: &str) -> io::Result<File> {
        with_spares(|| OpenOptions::new().read(true).write(self.inner.mode.is_some()).open(self.path(name)))
    }

    fn list(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in with_spares(|| fs::read_dir(&self.inner.directory))? {
            let entry = entry?;
            if !entry.file_type()?.is_file() {
                continue;
            }
            if let Ok(name) = entry.file_name().into_string()
                && name != LOCK_FILE
            {
                names.push(name);
            }
        }
        names.sort();
        Ok(names)
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.changes()?;
        fs::remove_file(self.path(name))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.changes()?;
        fs::rename(self.path(from), self.path(to))
    }

    fn sync_dir(&self) -> io::Result<()> {
        self.inner.handle.sync_all()
    }
}

impl DiskFile for File {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        FileExt::read_at(self, buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize> {
        FileExt::write_at(self, bytes, offset)
    }

    fn sync_data(&self) -> io::Result<()> {
        File::sync_data(self)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        File::set_len(self, len)
    }

    fn preallocate(&self, len: u64) -> io::Result<()> {
        // Asked for first, so that a full disk says so before a long write, and so that the blocks lie together.
        fallocate(self, len)?;
        let zeroes = vec![0_u8; 1 << 20];
        let mut offset = 0;
        while offset < len {
            let count = usize::try_from(len - offset).map_or(zeroes.len(), |left| left.min(zeroes.len()));
            FileExt::write_all_at(self, &zeroes[..count], offset)?;
            offset += count as u64;
        }
        File::sync_all(self)
    }

    fn allocate(&self, len: u64) -> io::Result<()> {
        if fallocate(self, len)? { File::sync_all(self) } else { self.preallocate(len) }
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }
}

/// False where the file system cannot.
fn fallocate(file: &File, len: u64) -> io::Result<bool> {
    match rustix::fs::fallocate(file, rustix::fs::FallocateFlags::empty(), 0, len) {
        Ok(()) => Ok(true),
        Err(rustix::io::Errno::OPNOTSUPP | rustix::io::Errno::NOSYS) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::{Disk, DiskFile, RealDisk};
    use std::os::unix::fs::MetadataExt;

    #[test]
    fn allocated_room_is_the_files_own_and_reads_as_zeroes() {
        let directory = tempfile::tempdir().expect("a directory");
        let file = RealDisk::open(directory.path()).expect("opened").create("spare").expect("made");
        file.allocate(1 << 20).expect("room");
        assert!(
            file.metadata().expect("there").blocks() * 512 >= 1 << 20,
            "a hole would meet a full disk in the middle of a batch"
        );
        assert!(std::fs::read(directory.path().join("spare")).expect("read") == vec![0; 1 << 20]);
    }
}
