//! Reads a tenant's workforce documents as they were at one time, while its node may change them.
//!
//! The pieces that a root names stay as they are until it is replaced. So the copy is consistent if the root is the same afterwards.

use crate::workforce::{piece_name, piece_number, root_name};
use anyhow::{Context, bail};
use std::path::Path;
use std::{fs, io};
use tidegate_model::TenantId;
use tidegate_router::documents::DIRECTORY;
use tidegate_router::replicated::Name;

/// How often the root may change during the reading.
const TRIES: usize = 100;

fn path_of(name: Name) -> String {
    format!("{DIRECTORY}/{}-{}.note", name.tenant.0, name.of)
}

/// The tenant of a workforce document's file, and its number if it is a piece.
pub(super) fn document(path: &str) -> Option<(TenantId, Option<u32>)> {
    let (tenant, of) = path.strip_prefix(DIRECTORY)?.strip_prefix('/')?.strip_suffix(".note")?.split_once('-')?;
    let name = Name { tenant: TenantId(tenant.parse().ok()?), of: of.parse().ok()? };
    if name == root_name(name.tenant) { Some((name.tenant, None)) } else { Some((name.tenant, Some(piece_number(name)?))) }
}

/// The files with their paths. Pieces after `last_listed` have been added since, so they follow it without a gap.
pub(super) fn read(dir: &Path, tenant: TenantId, last_listed: u32) -> anyhow::Result<Vec<(String, Vec<u8>)>> {
    let file = |name: Name| {
        let path = path_of(name);
        match fs::read(dir.join(&path)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            bytes => bytes.with_context(|| format!("{path} cannot be read")).map(|bytes| Some((path, bytes))),
        }
    };
    for _ in 0..TRIES {
        let (root, mut files) = (file(root_name(tenant))?, Vec::new());
        for piece in 0.. {
            match file(piece_name(tenant, piece))? {
                None if piece > last_listed => break,
                found => files.extend(found),
            }
        }
        if file(root_name(tenant))? == root {
            files.extend(root);
            return Ok(files);
        }
    }
    bail!("the workforce data of tenant {tenant} changes faster than it can be copied; try again")
}
