//! Durable writes of small files. Every small store goes through [`Directory`], so tests can give it a faulty disk.

use std::io::{self, ErrorKind, Read};
use std::path::Path;
use std::sync::Arc;
use tidegate_journal::{Disk, DiskFile, RealDisk};

/// Permissions of a file that only its owner may read.
pub const PRIVATE: u32 = 0o600;
/// Permissions of a file that the umask alone restricts.
pub const SHARED: u32 = 0o666;

/// A [`Disk`] as small stores use it. All calls block, and every write is durable when it returns.
pub trait Directory: Send + Sync + 'static {
    /// The names of its files, sorted.
    fn names(&self) -> io::Result<Vec<String>>;

    /// A file's length, and a reader that starts at `offset`.
    fn reader(&self, name: &str, offset: u64) -> io::Result<(u64, Box<dyn Read>)>;

    /// Replaces a file. A crash leaves the old content or the new. One writer at a time may replace a name.
    fn replace(&self, name: &str, bytes: &[u8]) -> io::Result<()>;

    /// Cuts an existing file at `offset` and writes `bytes` there.
    fn write_tail(&self, name: &str, offset: u64, bytes: &[u8]) -> io::Result<()>;

    /// Removes the files whose names `is_unwanted`.
    fn remove_where(&self, is_unwanted: &dyn Fn(&str) -> bool) -> io::Result<()> {
        if self.names()?.iter().any(|name| is_unwanted(name)) { Err(ErrorKind::Unsupported.into()) } else { Ok(()) }
    }

    /// A file's bytes; none when it does not exist.
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        let mut bytes = Vec::new();
        match self.reader(name, 0) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            reader => reader?.1.read_to_end(&mut bytes).map(|_| Some(bytes)),
        }
    }
}

impl<D: Disk> Directory for D {
    fn names(&self) -> io::Result<Vec<String>> {
        self.list()
    }

    fn reader(&self, name: &str, offset: u64) -> io::Result<(u64, Box<dyn Read>)> {
        let file = self.open(name)?;
        Ok((file.len()?, Box::new(Reader { file, offset })))
    }

    fn replace(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let next = format!("{name}.new");
        self.remove(&next).or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })?;
        let file = self.create(&next)?;
        file.write_all_at(bytes, 0)?;
        file.sync_data()?;
        self.rename(&next, name)?;
        self.sync_dir()
    }

    fn write_tail(&self, name: &str, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let file = self.open(name)?;
        file.set_len(offset)?;
        file.write_all_at(bytes, offset)?;
        file.sync_data()
    }

    fn remove_where(&self, is_unwanted: &dyn Fn(&str) -> bool) -> io::Result<()> {
        for name in self.list()?.iter().filter(|name| is_unwanted(name)) {
            self.remove(name).or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })?;
        }
        self.sync_dir()
    }
}

impl std::fmt::Debug for dyn Directory {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Directory")
    }
}

struct Reader<F> {
    file: F,
    offset: u64,
}

impl<F: DiskFile> Read for Reader<F> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.file.read_at(buffer, self.offset).inspect(|count| self.offset += *count as u64)
    }
}

/// A directory of private files, created durably if it does not exist.
pub fn open(path: &Path) -> io::Result<Arc<dyn Directory>> {
    if !path.is_dir() {
        std::fs::create_dir_all(path)?;
        // The parent need not be readable.
        RealDisk::beside(path.join("..")).map_or(Ok(()), |parent| parent.sync_dir())?;
    }
    Ok(Arc::new(RealDisk::unlocked(path, PRIVATE)?))
}

/// The directory of a file, and its name there. A new file gets the permissions `mode`.
pub fn locate(path: &Path, mode: u32) -> io::Result<(RealDisk, &str)> {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let name = path.file_name().and_then(|name| name.to_str()).ok_or(ErrorKind::InvalidFilename)?;
    Ok((RealDisk::unlocked(directory, mode)?, name))
}

/// [`Directory::replace`] by path.
pub fn replace(path: &Path, mode: u32, bytes: &[u8]) -> io::Result<()> {
    locate(path, mode).and_then(|(directory, name)| directory.replace(name, bytes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::{Actor, Audit};
    use crate::auth::{NewToken, Role, Tokens};
    use crate::notes;
    use tidegate_journal::FaultyDisk;

    /// Runs `story` with the power cut at each disk operation in turn. It calls `cut` around its last write, and reopens.
    fn at_each_step(story: impl Fn(Arc<FaultyDisk>, &dyn Fn(&dyn Fn() -> bool) -> bool)) {
        let outcomes = std::cell::RefCell::new(std::collections::BTreeSet::new());
        for (step, seed) in (0..12).flat_map(|step| (0..8).map(move |seed| (step, seed))) {
            let disk = FaultyDisk::new(seed);
            story(Arc::new(disk.clone()), &|write| {
                disk.halt_after(step);
                let is_acknowledged = write();
                disk.power_cut(seed);
                outcomes.borrow_mut().insert(is_acknowledged);
                is_acknowledged
            });
        }
        assert_eq!(outcomes.borrow().len(), 2, "some writes were cut off, and some were not");
    }

    #[test]
    fn a_revoked_token_stays_revoked_and_the_others_stay_valid() {
        at_each_step(|disk, cut| {
            let open = || Tokens::in_directory(disk.clone(), Path::new("tokens.json"), b"secret", || 1).expect("it opens");
            let (tokens, new) =
                (open(), NewToken { name: "a".into(), role: Role::Viewer, tenant: None, seat: None, life_s: 3_600 });
            let [kept, gone] = [(); 2].map(|()| tokens.create(&new).expect("created"));
            let is_revoked = cut(&|| tokens.revoke(&gone.view.id).is_ok());
            assert!(open().check(&kept.text).is_some());
            assert!(!is_revoked || open().check(&gone.text).is_none());
        });
    }

    #[test]
    fn the_audit_log_keeps_what_it_acknowledged() {
        at_each_step(|disk, cut| {
            let open = || Audit::in_directory(disk.clone(), Path::new("audit"), [1; 32], || 1).expect("the chain verifies");
            let audit = open();
            audit.note("first", Actor::node(), None, "done", &[]).expect("written");
            let is_written = cut(&|| audit.note("second", Actor::node(), None, "done", &[]).is_ok());
            let actions: Vec<_> = open().read(0, 9).expect("read").into_iter().map(|record| record.action).collect();
            assert!(actions[0] == "first" && (!is_written || actions[1] == "second"), "{actions:?}");
        });
    }

    #[test]
    fn a_note_is_the_old_one_or_the_new_one() {
        at_each_step(|disk, cut| {
            notes::write(&*disk, "a.note", b"old").expect("written");
            let is_written = cut(&|| notes::write(&*disk, "a.note", b"new").is_ok());
            let found = notes::read(&*disk, "a.note").expect("whole").expect("there");
            assert!(found == b"new" || !is_written && found == b"old");
        });
    }
}
