//! The database's password as a file, which may change while the node runs.

use crate::{Database, Error, Settings};
use std::path::{Path, PathBuf};

/// Has each new connection read its password from this file.
pub fn follow_password_file(settings: &mut Settings, path: PathBuf) {
    settings.password_file = Some(path);
}

/// The password in a file's text.
pub fn password_in(text: &str) -> &str {
    text.trim_start_matches('\u{feff}').lines().next().unwrap_or("")
}

/// Whether a running history can go on with the `new` settings' database. What a password file holds may differ.
pub fn is_same_database(old: &Settings, new: &Settings) -> bool {
    let fixed = |settings: &Settings| match settings.database.clone() {
        Some(Database::Postgres { url, ca_file, .. }) if settings.password_file.is_some() => {
            Some(Database::Postgres { url, password: None, ca_file })
        }
        database => database,
    };
    fixed(old) == fixed(new) && old.schema == new.schema && old.password_file == new.password_file
}

pub(crate) fn read(path: &Path) -> Result<String, Error> {
    let text = std::fs::read_to_string(path).map_err(|error| Error::Unavailable(format!("{}: {error}", path.display())))?;
    Ok(password_in(&text).to_owned())
}
