//! Imports tenants' documents into the record store. Releases before 0.4 kept each in a file, and so did 0.4 with `decide_by = 10`.

use super::ordered::{Ordered, is_ordered, record_of};
use crate::object_files::name_of_file;
use crate::records::{Imported, REVISIONS_PER_MS, Row};
use crate::replicated::{Object, Shelf};
use std::io;
use tidegate_model::TenantId;

/// Makes the records that a tenant's documents become. It must lose nothing, not even of a document that it cannot read.
pub type Convert = fn(TenantId, Vec<Object>) -> Vec<Row>;

impl Ordered {
    /// Moves this node's objects into the record store, unless they are there, and removes their files. It can be killed and
    /// repeated. Blocking.
    ///
    /// # Errors
    /// Of the disk; the files stay then.
    pub fn import(&self, convert: Convert) -> io::Result<()> {
        let db = self.database()?;
        if !db.is_imported() {
            let mut tenants = self.objects.tenants_with(is_ordered);
            tenants.dedup();
            let rows = tenants.into_iter().flat_map(|tenant| {
                let mut objects = self.objects.owned(tenant, 0);
                objects.retain(|object| is_ordered(&object.name));
                convert(tenant, objects).into_iter().map(move |row| (tenant, row))
            });
            let Imported { records, digest } = db.import(rows)?;
            if records > 0 {
                tracing::info!(records, digest = %format_args!("{digest:032x}"), "the documents are in the record store now");
            }
        }
        self.remove_objects()
    }

    /// Removes the files of the objects, once the record store has them. Blocking.
    ///
    /// # Errors
    /// Of the disk.
    pub fn remove_objects(&self) -> io::Result<()> {
        self.records().map_or(Ok(()), |_| self.objects.give_up(is_ordered, true))
    }

    /// Whether the import has removed the file with this name.
    pub fn has_imported_file(&self, file: &str) -> bool {
        self.records().is_some() && name_of_file(file).is_some_and(|name| is_ordered(&name))
    }
}

impl Row {
    /// A document as a record whose revision is the time of its last write; none if it is removed.
    pub fn of_document(object: Object) -> Option<Self> {
        let revision = object.version.term.saturating_mul(REVISIONS_PER_MS);
        (!object.body.is_empty()).then(|| Self { revision, ..record_of(&object.name, Some(object.body)) })
    }
}
