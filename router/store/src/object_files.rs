//! Small [replicated](crate::replicated) objects on one node: all in memory, and each in a file of its own.

use crate::files::{self, Directory};
use crate::notes;
use crate::replicated::{Digests, Name, Object, Shelf, bucket_of};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use tidegate_model::ids::TenantId;

/// A directory of objects.
pub struct ObjectFiles {
    dir: Arc<dyn Directory>,
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Inner {
    held: BTreeMap<Name, Object>,
    digests: Digests,
}

impl Inner {
    fn put(&mut self, object: Object) {
        self.digests.turn(&object.name, &object.version);
        if let Some(old) = self.held.insert(object.name, object) {
            self.digests.turn(&old.name, &old.version);
        }
    }
}

impl ObjectFiles {
    /// Reads the directory, and makes it where there is none. Blocking.
    pub fn open(path: &Path) -> io::Result<Self> {
        let (dir, mut inner) = (files::open(path)?, Inner::default());
        for name in dir.names()?.iter().filter(|name| name.ends_with(".note")) {
            match notes::read(&*dir, name)?.map(|bytes| postcard::from_bytes(&bytes)) {
                Some(Ok(object)) => inner.put(object),
                // A lone node's: it begins anew, which costs a pull.
                _ => tracing::warn!("{} is not a replicated record and is ignored", path.join(name).display()),
            }
        }
        Ok(Self { dir, inner: Mutex::new(inner) })
    }

    /// The bodies of the objects in a range of names.
    pub(crate) fn bodies(&self, names: RangeInclusive<Name>) -> Vec<Vec<u8>> {
        self.inner.lock().held.range(names).map(|(_, object)| object.body.clone()).collect()
    }
}

impl Shelf for ObjectFiles {
    fn read(&self, names: &[Name]) -> Vec<Object> {
        let inner = self.inner.lock();
        names.iter().filter_map(|name| inner.held.get(name).cloned()).collect()
    }

    fn owned(&self, _: TenantId, _: u64) -> Vec<Object> {
        Vec::new()
    }

    fn keep(&self, objects: &[Object]) -> io::Result<()> {
        // Held while it is written: nobody is told of a note that is not durable.
        let mut inner = self.inner.lock();
        for object in objects {
            if inner.held.get(&object.name).is_some_and(|held| held.version >= object.version) {
                continue;
            }
            let bytes = postcard::to_allocvec(object).map_err(io::Error::other)?;
            notes::write(&*self.dir, &format!("{}-{}.note", object.name.tenant.0, object.name.of), &bytes)?;
            inner.put(object.clone());
        }
        Ok(())
    }

    fn digests(&self) -> Vec<u64> {
        self.inner.lock().digests.all()
    }

    fn buckets(&self, wanted: &[usize]) -> Vec<Object> {
        let inner = self.inner.lock();
        inner.held.values().filter(|object| wanted.binary_search(&bucket_of(&object.name)).is_ok()).cloned().collect()
    }
}
