//! Reads a tenant's documents of one [`Family`] as they were at one time, while its node may change them.
//!
//! The pieces that a root names stay as they are until it is replaced. So the copy is consistent if the root is the same afterwards.

use anyhow::{Context, bail};
use std::path::Path;
use std::{fs, io};
use tidegate_model::TenantId;
use tidegate_router::documents::DIRECTORY;
use tidegate_router::replicated::Name;
use tidegate_services::internal::Family;

/// How often the root may change during the reading.
const TRIES: usize = 100;

fn document_path(name: Name) -> String {
    format!("{DIRECTORY}/{}-{}.note", name.tenant.0, name.of)
}

/// The family and tenant of such a document's file, and its number if it is a piece.
pub(super) fn document(path: &str) -> Option<(Family, TenantId, Option<u32>)> {
    let (tenant, of) = path.strip_prefix(DIRECTORY)?.strip_prefix('/')?.strip_suffix(".note")?.split_once('-')?;
    let name = Name { tenant: TenantId(tenant.parse().ok()?), of: of.parse().ok()? };
    Family::all().find_map(|family| {
        let piece = if name == family.root_name(name.tenant) { None } else { Some(family.piece_number(name)?) };
        Some((family, name.tenant, piece))
    })
}

/// The files with their paths. Pieces after `last_listed` have been added since, so they follow it without a gap.
pub(super) fn read(dir: &Path, family: Family, tenant: TenantId, last_listed: u32) -> anyhow::Result<Vec<(String, Vec<u8>)>> {
    let file = |name: Name| {
        let path = document_path(name);
        match fs::read(dir.join(&path)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            bytes => bytes.with_context(|| format!("{path} cannot be read")).map(|bytes| Some((path, bytes))),
        }
    };
    for _ in 0..TRIES {
        let (root, mut files) = (file(family.root_name(tenant))?, Vec::new());
        for piece in 0.. {
            match file(family.piece_name(tenant, piece))? {
                None if piece > last_listed => break,
                found => files.extend(found),
            }
        }
        if file(family.root_name(tenant))? == root {
            files.extend(root);
            return Ok(files);
        }
    }
    bail!("the workforce data or campaigns of tenant {tenant} change faster than they can be copied; try again")
}
