//! A simulated disk on which a test intercepts the calls that it cares about.

use std::io;
use tidegate_journal::{Disk, DiskFile, FaultyDisk};

pub trait Hooks: Clone + Send + Sync + 'static {
    fn before_create(&self) -> io::Result<()> {
        Ok(())
    }
    fn before_read(&self) -> io::Result<()> {
        Ok(())
    }
    fn sync(&self, file: &impl DiskFile) -> io::Result<()> {
        file.sync_data()
    }
}

#[derive(Clone)]
pub struct Hooked<H>(pub FaultyDisk, pub H);
pub struct HookedFile<H>(<FaultyDisk as Disk>::File, H);

impl<H: Hooks> Disk for Hooked<H> {
    type File = HookedFile<H>;
    fn create(&self, name: &str) -> io::Result<HookedFile<H>> {
        self.1.before_create()?;
        self.0.create(name).map(|file| HookedFile(file, self.1.clone()))
    }
    fn open(&self, name: &str) -> io::Result<HookedFile<H>> {
        self.0.open(name).map(|file| HookedFile(file, self.1.clone()))
    }
    fn list(&self) -> io::Result<Vec<String>> {
        self.0.list()
    }
    fn remove(&self, name: &str) -> io::Result<()> {
        self.0.remove(name)
    }
    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.0.rename(from, to)
    }
    fn sync_dir(&self) -> io::Result<()> {
        self.0.sync_dir()
    }
}

impl<H: Hooks> DiskFile for HookedFile<H> {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        self.1.before_read()?;
        self.0.read_at(buffer, offset)
    }
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize> {
        self.0.write_at(bytes, offset)
    }
    fn sync_data(&self) -> io::Result<()> {
        self.1.sync(&self.0)
    }
    fn set_len(&self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }
    fn preallocate(&self, len: u64) -> io::Result<()> {
        self.0.preallocate(len)
    }
    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }
}
