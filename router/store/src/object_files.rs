//! Small [replicated](crate::replicated) objects on one node: all in memory, and each in a file of its own.

use crate::files::{self, Directory};
use crate::notes;
use crate::replicated::{Digests, Name, Object, Shelf, bucket_of, tenant_of_file};
use parking_lot::{Mutex, RwLock};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use tidegate_model::ids::TenantId;

/// A directory of objects.
pub struct ObjectFiles {
    dir: Arc<dyn Directory>,
    /// Every input is checked against it. Such reads use `read_recursive`, which passes a waiting writer, so that a reader who is
    /// stopped holds up no other.
    inner: RwLock<Inner>,
    /// Held while files are written, so that readers do not wait for the disk.
    writing: Mutex<()>,
    /// Held until the watchers know of a new object. A node whose digests equal another's takes itself to have caught up.
    announcing: Mutex<()>,
    watchers: RwLock<Vec<Watcher>>,
}

type Watcher = Box<dyn Fn(Name) + Send + Sync>;

#[derive(Default)]
struct Inner {
    held: BTreeMap<Name, Object>,
    /// Tenants whose objects are no longer kept.
    deleted: BTreeSet<TenantId>,
    /// Which objects are kept elsewhere now, and are refused here.
    has_left: Option<fn(&Name) -> bool>,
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

/// The object that a file holds, by the file's name.
pub(crate) fn name_of_file(file: &str) -> Option<Name> {
    let (tenant, of) = file.strip_suffix(".note")?.split_once('-')?;
    Some(Name { tenant: TenantId(tenant.parse().ok()?), of: of.parse().ok()? })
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
        Ok(Self {
            dir,
            inner: RwLock::new(inner),
            writing: Mutex::new(()),
            announcing: Mutex::new(()),
            watchers: RwLock::default(),
        })
    }

    /// Refuses these objects from now on and forgets them. With `removes_files`, for good.
    pub(crate) fn give_up(&self, has_left: fn(&Name) -> bool, removes_files: bool) -> io::Result<()> {
        let _writing = self.writing.lock();
        let mut inner = self.inner.write();
        inner.has_left = Some(has_left);
        let Inner { held, digests, .. } = &mut *inner;
        held.extract_if(.., |name, _| has_left(name)).for_each(|(name, old)| digests.turn(&name, &old.version));
        drop(inner);
        if removes_files { self.dir.remove_where(&|file| name_of_file(file).is_some_and(|name| has_left(&name))) } else { Ok(()) }
    }

    /// Calls `changed` after each object that is written here or arrives from another node.
    pub(crate) fn watch(&self, changed: impl Fn(Name) + Send + Sync + 'static) {
        self.watchers.write().push(Box::new(changed));
    }

    /// The bodies of the objects in a range of names.
    pub(crate) fn bodies(&self, names: RangeInclusive<Name>) -> Vec<Vec<u8>> {
        self.inner.read_recursive().held.range(names).map(|(_, object)| object.body.clone()).collect()
    }

    /// How many objects in a range of names have a body.
    pub(crate) fn count(&self, names: RangeInclusive<Name>) -> usize {
        self.inner.read_recursive().held.range(names).filter(|(_, object)| !object.body.is_empty()).count()
    }

    /// The tenant of each object whose name matches, in order.
    pub(crate) fn tenants_with(&self, matches: impl Fn(&Name) -> bool) -> Vec<TenantId> {
        self.inner.read().held.keys().filter(|name| matches(name)).map(|name| name.tenant).collect()
    }

    /// Every tenant's objects in some ranges of names. O(tenants × ranges + objects found).
    pub(crate) fn of_all_tenants(&self, ranges: &[RangeInclusive<u128>]) -> Vec<Object> {
        let (inner, mut found) = (self.inner.read(), Vec::new());
        let first_from = |id: u32| inner.held.range(Name { tenant: TenantId(id), of: 0 }..).next().map(|(name, _)| name.tenant);
        for tenant in std::iter::successors(first_from(0), |tenant| first_from(tenant.0.checked_add(1)?)) {
            for range in ranges {
                let names = Name { tenant, of: *range.start() }..=Name { tenant, of: *range.end() };
                found.extend(inner.held.range(names).map(|(_, object)| object.clone()));
            }
        }
        found
    }

    /// Whether a range of names has any object.
    pub(crate) fn has_any(&self, names: RangeInclusive<Name>) -> bool {
        self.inner.read_recursive().held.range(names).next().is_some()
    }
}

impl Shelf for ObjectFiles {
    fn read(&self, names: &[Name]) -> Vec<Object> {
        let inner = self.inner.read_recursive();
        names.iter().filter_map(|name| inner.held.get(name).cloned()).collect()
    }

    fn owned(&self, tenant: TenantId, owner: u64) -> Vec<Object> {
        let (inner, names) = (self.inner.read(), Name { tenant, of: 0 }..=Name { tenant, of: u128::MAX });
        inner.held.range(names).map(|(_, object)| object).filter(|object| object.owner == owner).cloned().collect()
    }

    fn keep(&self, objects: &[Object]) -> io::Result<()> {
        let _writing = self.writing.lock();
        let has_left = self.inner.read().has_left.unwrap_or(|_| false);
        for object in objects.iter().filter(|object| !has_left(&object.name)) {
            if self.inner.read().held.get(&object.name).is_some_and(|held| held.version >= object.version) {
                continue;
            }
            if self.inner.read().deleted.contains(&object.name.tenant) {
                continue;
            }
            let bytes = postcard::to_vec(object).map_err(io::Error::other)?;
            notes::write(&*self.dir, &format!("{}-{}.note", object.name.tenant.0, object.name.of), &bytes)?;
            let _announcing = self.announcing.lock();
            // Only now: nobody is told of an object that is not durable.
            self.inner.write().put(object.clone());
            self.watchers.read().iter().for_each(|changed| changed(object.name));
        }
        if objects.iter().any(|object| has_left(&object.name)) {
            return Err(io::Error::other("this kind of document is in the record store now"));
        }
        Ok(())
    }

    fn remove_tenants(&self, tenants: &BTreeSet<TenantId>) -> io::Result<()> {
        let _writing = self.writing.lock();
        self.inner.write().deleted.extend(tenants);
        self.dir.remove_where(&|file| tenant_of_file(file).is_some_and(|tenant| tenants.contains(&tenant)))?;
        let names: Vec<Name> = self.inner.read().held.keys().filter(|name| tenants.contains(&name.tenant)).copied().collect();
        for name in names {
            let mut inner = self.inner.write();
            if let Some(old) = inner.held.remove(&name) {
                inner.digests.turn(&name, &old.version);
            }
            drop(inner);
            self.watchers.read().iter().for_each(|changed| changed(name));
        }
        Ok(())
    }

    fn digests(&self) -> Vec<u64> {
        let _announced = self.announcing.lock();
        self.inner.read().digests.all()
    }

    fn buckets(&self, wanted: &[usize]) -> Vec<Object> {
        let inner = self.inner.read();
        inner.held.values().filter(|object| wanted.binary_search(&bucket_of(&object.name)).is_ok()).cloned().collect()
    }
}
