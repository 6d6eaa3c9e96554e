//! Reads a tenant's records of one [`Family`] from the documents in which they lay before the record store, for the import.
//!
//! ```text
//! root ─► pages of the index ─► records          a page or a record is a blob: compressed, and cut into numbered pieces
//! ```
//!
//! The root has the family's kind, and the pieces have the next one.

use crate::family::Family;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::io;
use tidegate_feature::inflate;
use tidegate_model::TenantId;
use tidegate_router::documents::{document_name, record_of};
use tidegate_router::replicated::{Name, Object};
use tidegate_store::records::{RecordDb, Row};

/// Bytes in pieces.
#[derive(Deserialize)]
struct Blob {
    pieces: Vec<u32>,
    /// BLAKE3 of the compressed bytes. It tells a piece that was used again, or has not arrived.
    hash: String,
}

#[derive(Deserialize)]
struct Root {
    pages: BTreeMap<u8, Blob>,
}

#[derive(Deserialize)]
struct Entry {
    revision: u64,
    blob: Blob,
}

/// Records by `kind/key`.
type Page = BTreeMap<String, Entry>;

/// A tenant's root and pieces.
struct Paged {
    family: Family,
    tenant: TenantId,
    objects: BTreeMap<Name, Object>,
}

impl Family {
    /// The rows of the record store that a tenant's root and pieces become. Those that cannot be read stay as they are.
    pub fn convert(self, tenant: TenantId, objects: Vec<Object>) -> Vec<Row> {
        let paged = Paged { family: self, tenant, objects: objects.into_iter().map(|object| (object.name, object)).collect() };
        paged.rows().unwrap_or_else(|error| {
            tracing::error!(%tenant, family = ?self, "stored records cannot be read, and are imported as they are: {error}");
            paged.objects.into_values().filter_map(Row::of_document).collect()
        })
    }

    /// Fails if the import could not read a tenant's records, which must not pass for having none.
    pub(crate) fn check_imported(self, records: &RecordDb, tenant: TenantId) -> io::Result<()> {
        let root = record_of(&self.root_name(tenant), None);
        match records.get(tenant, root.kind, &root.key)? {
            Some(_) => Err(io::Error::other("they were damaged before their import")),
            None => Ok(()),
        }
    }

    fn root_name(self, tenant: TenantId) -> Name {
        document_name(tenant, self.root_kind(), 0)
    }

    fn piece_name(self, tenant: TenantId, piece: u32) -> Name {
        document_name(tenant, self.root_kind() + 1, piece.into())
    }
}

impl Paged {
    fn rows(&self) -> io::Result<Vec<Row>> {
        let mut rows = Vec::new();
        // A tenant that has left this shard leaves an empty root.
        let root = self.objects.get(&self.family.root_name(self.tenant)).filter(|root| !root.body.is_empty());
        let Some(root) = root else { return Ok(rows) };
        for page in serde_json::from_slice::<Root>(&root.body)?.pages.values() {
            for (name, entry) in serde_json::from_slice::<Page>(&inflate(&self.packed(page)?)?)? {
                let row = Row::new(self.family.root_kind(), name.as_bytes(), Some(self.packed(&entry.blob)?));
                rows.push(Row { revision: entry.revision, ..row });
            }
        }
        Ok(rows)
    }

    fn packed(&self, blob: &Blob) -> io::Result<Vec<u8>> {
        let pieces = blob.pieces.iter().filter_map(|piece| self.objects.get(&self.family.piece_name(self.tenant, *piece)));
        let packed = pieces.map(|piece| piece.body.as_slice()).collect::<Vec<_>>().concat();
        if blake3::hash(&packed).to_hex().as_str() != blob.hash {
            return Err(io::Error::other(format!("the pieces {:?} are missing or damaged", blob.pieces)));
        }
        Ok(packed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tidegate_feature::{deflate, kinds};
    use tidegate_router::replicated::Version;

    const TENANT: TenantId = TenantId(7);
    const FAMILY: Family = Family::of(&kinds::WORKFORCE);

    /// The root, the page, and the two pieces of the record `note/a`.
    fn documents(record: &[u8]) -> Vec<Object> {
        let object = |name, body: &[u8]| Object { name, owner: 0, version: Version::default(), body: body.to_vec() };
        let blob = |pieces: &[u32], packed: &[u8]| json!({ "pieces": pieces, "bytes": packed.len(), "hash": blake3::hash(packed).to_string() });
        let page = json!({ "note/a": { "revision": 4, "blob": blob(&[2, 0], record) } });
        let page = deflate(page.to_string().as_bytes()).expect("compressed");
        let root = json!({ "revision": 4, "pages": { "9": blob(&[1], &page) } });
        vec![
            object(FAMILY.root_name(TENANT), root.to_string().as_bytes()),
            object(FAMILY.piece_name(TENANT, 1), &page),
            object(FAMILY.piece_name(TENANT, 2), &record[..3]),
            object(FAMILY.piece_name(TENANT, 0), &record[3..]),
        ]
    }

    #[test]
    fn a_record_is_joined_from_its_pieces_and_keeps_its_revision() {
        let rows = FAMILY.convert(TENANT, documents(b"compressed"));
        let [row] = &rows[..] else { panic!("{} rows", rows.len()) };
        assert_eq!((&row.key[..], row.revision, row.body.as_deref()), (&b"note/a"[..], 4, Some(&b"compressed"[..])));
    }

    #[test]
    fn after_a_lost_piece_the_root_and_the_other_pieces_are_kept() {
        let mut documents = documents(b"compressed");
        documents.pop();
        let rows = FAMILY.convert(TENANT, documents);
        assert_eq!(rows.len(), 3);
        assert_eq!(rows[0].key, record_of(&FAMILY.root_name(TENANT), None).key);
    }
}
