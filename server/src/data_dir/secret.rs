//! `token.key`: the secret of a standalone node, which signs its tokens and keys its audit log.

use crate::data_dir::inventory::{self, Inventory};
use crate::system::{random, wall_ms};
use anyhow::{Context, ensure};
use std::fs::{self, File};
use std::io;
use std::path::Path;
use tidegate_router::files;

/// Its name in the data directory.
pub const FILE: &str = "token.key";
const BYTES_MIN: usize = 32;

/// Reads the secret. Creates it only in a directory that never had one, or whose operator accepts its loss.
pub fn open(dir: &Path) -> anyhow::Result<Vec<u8>> {
    if let Some(secret) = read(dir)? {
        return Ok(secret);
    }
    let secret = random()?.to_vec();
    create(dir, &secret).with_context(|| format!("{} cannot be written", dir.join(FILE).display()))?;
    Ok(secret)
}

/// None where [`open`] would create it.
pub(crate) fn read(dir: &Path) -> anyhow::Result<Option<Vec<u8>>> {
    let path = dir.join(FILE);
    let (shown, remedy) = (path.display(), inventory::remedy_without(dir, "token.key tokens.json audit/"));
    let is_accepted = inventory::accepts_loss(dir);
    let expected = Inventory::read(dir).and_then(|inventory| inventory.token_key);
    match fs::read(&path) {
        Ok(secret) => {
            ensure!(secret.len() >= BYTES_MIN, "{shown} is damaged: it is too short; {remedy}");
            let is_known = is_accepted || expected.is_none_or(|expected| expected == fingerprint(&secret));
            ensure!(is_known, "{shown} is damaged or was replaced: no token can be verified without it; {remedy}");
            Ok(Some(secret))
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            // Both are created after the secret.
            let had_one = expected.is_some() || ["keys", "tokens.json"].iter().any(|name| dir.join(name).exists());
            ensure!(is_accepted || !had_one, "{shown} is missing: no token can be verified without it; {remedy}");
            Ok(None)
        }
        Err(error) => Err(error).with_context(|| format!("{shown} cannot be read")),
    }
}

/// After a crash the file is there in full or not at all.
fn create(dir: &Path, secret: &[u8]) -> io::Result<()> {
    // Two nodes that start at once must not replace each other's secret.
    let _lock = tidegate_journal::RealDisk::open(dir)?;
    if dir.join(FILE).try_exists()? {
        return Err(io::ErrorKind::AlreadyExists.into());
    }
    files::replace(&dir.join(FILE), files::PRIVATE, secret)?;
    // The data directory may be new too. Its parent need not be readable.
    File::open(dir.join("..")).map_or(Ok(()), |parent| parent.sync_all())
}

/// The key behind one-time codes, switch tokens and the first administrator's invitation.
pub(crate) fn users_key(secret: &[u8]) -> [u8; 32] {
    blake3::derive_key("tidegate one-time codes 1", secret)
}

/// A code that creates the first administrator once a node runs on this directory, and its expiry. Creates the secret if need be.
pub fn invite_first_administrator(dir: &Path) -> anyhow::Result<(String, u64)> {
    Ok(tidegate_people::first_administrator_code(&users_key(&open(dir)?), wall_ms()))
}

/// Identifies a secret without revealing it.
pub fn fingerprint(secret: &[u8]) -> String {
    blake3::Hash::from(blake3::derive_key("tidegate token.key fingerprint", secret)).to_string()
}
