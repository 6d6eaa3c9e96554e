//! Where a backup goes: room for it, and its name once it is whole.
//!
//! It is written beside its place, under a name that says so, and renamed when all of it is on the disk. What a killed backup left under
//! that name is cleared away by the next one. It refuses to know what is in a backup.

use super::taken::{directory, sync};
use anyhow::{Context, anyhow, bail, ensure};
use std::ffi::OsString;
use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Held while a backup is written.
const LOCK: &str = "lock";

/// A place for a backup.
pub struct Place {
    to: PathBuf,
    parent: PathBuf,
    may_hold: bool,
}

/// What a backup takes of a disk.
pub struct Room {
    /// Bytes that it needs.
    pub needed: u64,
    /// Bytes that it may take.
    pub free: u64,
}

impl Place {
    /// A place that is not there yet, or empty; `may_hold` one that is replaced. It must not lie in the data directory.
    pub fn new(to: &Path, data: &Path, may_hold: bool) -> anyhow::Result<Self> {
        let place = Self::anywhere(to, may_hold)?;
        let data = data.canonicalize().with_context(|| format!("{} cannot be read", data.display()))?;
        let outside = place.parent.canonicalize().with_context(|| format!("{} cannot be read", place.parent.display()))?;
        let shown = to.display();
        ensure!(
            !outside.starts_with(data),
            "{shown} is inside the data directory: put the backup elsewhere, preferably on another disk"
        );
        Ok(place)
    }

    /// The same where the data directory is not known.
    pub fn anywhere(to: &Path, may_hold: bool) -> anyhow::Result<Self> {
        let shown = to.display();
        let to = std::path::absolute(to).with_context(|| format!("{shown} is not a valid directory name"))?;
        let parent = to.parent().with_context(|| format!("{shown} is not a valid directory name"))?.to_owned();
        directory(&parent)?;
        ensure!(may_hold || is_empty(&to)?, "{shown} is not empty: choose a new or empty directory");
        Ok(Self { to, parent, may_hold })
    }

    /// What a backup of so many bytes takes here. On the disk of the node half of what is free is the node's: without room it acknowledges
    /// nothing.
    pub fn room(&self, needed: u64, data: &Path) -> anyhow::Result<Room> {
        let free = free(&self.parent)?;
        let device = |path: &Path| fs::metadata(path).map(|facts| facts.dev());
        let is_shared = device(&self.parent)? == device(data)?;
        Ok(Room { needed, free: if is_shared { free / 2 } else { free } })
    }

    /// The backup that the next one replaces, if any: the one in this place, or one that a killed backup had moved aside.
    pub fn replaced(&self) -> anyhow::Result<Option<PathBuf>> {
        for place in [self.to.clone(), self.named(".former")] {
            if self.may_hold && !is_empty(&place)? {
                return Ok(Some(place));
            }
        }
        Ok(None)
    }

    /// Has a backup made, and gives it its name.
    pub fn fill<T>(&self, make: impl FnOnce(&Path) -> anyhow::Result<T>) -> anyhow::Result<T> {
        let unfinished = self.named(".unfinished");
        directory(&unfinished)?;
        let lock = File::create(unfinished.join(LOCK)).with_context(|| format!("{} cannot be written", unfinished.display()))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => bail!("another backup is being written to {}", self.to.display()),
            Err(TryLockError::Error(error)) => return Err(error).context("the backup destination cannot be locked"),
        }
        clear(&unfinished)?;
        let made = match make(&unfinished) {
            Ok(made) => made,
            Err(error) => {
                // Best effort: the next one clears it away.
                let _left = fs::remove_dir_all(&unfinished);
                return Err(error);
            }
        };
        sync(&unfinished)?;
        fs::remove_file(unfinished.join(LOCK)).context("the backup lock")?;
        let former = self.named(".former");
        if !is_empty(&self.to)? {
            ensure!(self.may_hold, "{} is no longer empty", self.to.display());
            if former.exists() {
                destroy(&former)?;
            }
            fs::rename(&self.to, &former).with_context(|| format!("{} cannot be replaced", self.to.display()))?;
        }
        fs::rename(&unfinished, &self.to).map_err(|error| {
            anyhow!("the backup cannot be renamed to {} ({error}): choose a directory inside it", self.to.display())
        })?;
        sync(&self.parent)?;
        if former.exists() {
            destroy(&former)?;
        }
        Ok(made)
    }

    fn named(&self, end: &str) -> PathBuf {
        let mut name = self.to.file_name().map_or_else(OsString::new, OsString::from);
        name.push(end);
        self.parent.join(name)
    }
}

impl Room {
    /// Refuses a disk that is too small.
    pub fn check(&self, place: &Path) -> anyhow::Result<()> {
        let (needed, free) = (self.needed.div_ceil(1 << 20), self.free >> 20);
        ensure!(
            self.needed <= self.free,
            "{} has too little space: {needed} MiB are needed and {free} MiB may be used (on the node's own disk, half of the \
             free space); free some, or choose another disk",
            place.display()
        );
        Ok(())
    }
}

/// Bytes that are free on a directory's disk.
pub fn free(dir: &Path) -> anyhow::Result<u64> {
    crate::data_dir::free(dir)
}

/// Whether a directory is not there, or holds nothing.
pub fn is_empty(dir: &Path) -> anyhow::Result<bool> {
    match fs::read_dir(dir) {
        Ok(mut entries) => Ok(entries.next().is_none()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(true),
        Err(error) => Err(error).with_context(|| format!("{} cannot be read", dir.display())),
    }
}

fn clear(dir: &Path) -> anyhow::Result<()> {
    for entry in fs::read_dir(dir)?.flatten().filter(|entry| entry.file_name() != LOCK) {
        let path = entry.path();
        let removed = if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
        removed.with_context(|| format!("{} cannot be removed", path.display()))?;
    }
    Ok(())
}

/// Overwrites what is replaced before it goes: old keys must not be found on the disk.
pub(super) fn destroy(dir: &Path) -> anyhow::Result<()> {
    let mut open = vec![dir.to_owned()];
    while let Some(dir) = open.pop() {
        for entry in fs::read_dir(&dir)?.flatten() {
            let path = entry.path();
            if path.is_dir() {
                open.push(path);
                continue;
            }
            let overwritten = || {
                let mut file = fs::OpenOptions::new().write(true).open(&path)?;
                let length = file.metadata()?.len();
                io::copy(&mut io::Read::take(io::repeat(0), length), &mut file)?;
                file.flush()?;
                file.sync_all()
            };
            overwritten().with_context(|| format!("{} cannot be overwritten", path.display()))?;
        }
    }
    fs::remove_dir_all(dir).with_context(|| format!("{} cannot be removed", dir.display()))
}

#[cfg(test)]
mod tests {
    use super::super::taken::create;
    use super::*;

    #[test]
    fn a_backup_has_its_name_once_it_is_whole() {
        let home = tempfile::tempdir().expect("a directory");
        let (data, to) = (home.path().join("data"), home.path().join("a/b"));
        fs::create_dir(&data).expect("made");
        let place = Place::new(&to, &data, false).expect("a place");
        let failed = place.fill(|at| -> anyhow::Result<()> {
            create(&at.join("half"))?;
            bail!("no more")
        });
        assert!(failed.is_err() && is_empty(&home.path().join("a")).expect("read"), "nothing is left of it");
        // A killed one leaves its files.
        fs::create_dir_all(home.path().join("a/b.unfinished/old")).expect("made");
        place
            .fill(|at| {
                assert!(!to.exists() && !at.join("old").exists());
                assert!(place.fill(|_| Ok(())).is_err(), "one at a time");
                create(&at.join("new")).map(drop)
            })
            .expect("made");
        let names = |dir: &Path| fs::read_dir(dir).expect("read").flatten().map(|e| e.file_name()).collect::<Vec<_>>();
        assert_eq!((names(&home.path().join("a")), names(&to)), (vec!["b".into()], vec!["new".into()]));
        let refused = |to: &Path| format!("{:#}", Place::new(to, &data, false).err().expect("refused"));
        assert!(refused(&to).contains("not empty"));
        assert!(refused(&data.join("x")).contains("inside the data directory"));

        let again = Place::new(&to, &data, true).expect("a place");
        again.fill(|at| create(&at.join("newer")).map(drop)).expect("replaced");
        assert_eq!((names(&home.path().join("a")), names(&to)), (vec!["b".into()], vec!["newer".into()]));
    }

    #[test]
    fn a_disk_without_room_is_refused() {
        let check = |needed, free| Room { needed, free }.check(Path::new("x"));
        assert!(check(50, 50).is_ok());
        let told = check(51 << 20, 50 << 20).expect_err("refused").to_string();
        assert!(told.contains("51 MiB are needed") && told.contains("50 MiB"), "{told}");
        // Of the node's own disk half of what is free stays the node's.
        let home = tempfile::tempdir().expect("a directory");
        fs::create_dir(home.path().join("data")).expect("made");
        let data = home.path().join("data");
        let room = Place::new(&home.path().join("b"), &data, false).and_then(|place| place.room(7, &data)).expect("room");
        let all = free(home.path()).expect("free");
        assert!(room.needed == 7 && room.free > 0 && room.free < all - all / 4, "{} of {all}", room.free);
    }
}
