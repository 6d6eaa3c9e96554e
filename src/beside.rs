//! [`Beside`]: an output file that replaces an earlier one only when it is complete.

use crate::failure::Failure;
use anyhow::{Context, anyhow};
use std::fs::File;
use std::path::{Path, PathBuf};

/// A file that is written beside another, and takes its place when it is whole.
pub(crate) struct Beside {
    place: PathBuf,
    part: PathBuf,
}

impl Beside {
    pub(crate) fn new(place: &Path) -> Result<Self, Failure> {
        let name = place.file_name().ok_or_else(|| Failure::Input(anyhow!("{} is not a file name", place.display())))?;
        let mut part = std::ffi::OsString::from(".");
        part.push(name);
        part.push(format!(".{}.part", std::process::id()));
        Ok(Self { place: place.to_owned(), part: place.with_file_name(part) })
    }

    pub(crate) fn create(&self) -> Result<File, Failure> {
        let file = File::create(&self.part);
        Ok(file.with_context(|| format!("{} cannot be written; check that its directory exists", self.place.display()))?)
    }

    /// Where it is written until then.
    pub(crate) fn part(&self) -> &Path {
        &self.part
    }

    pub(crate) fn take_place(&self) -> Result<(), Failure> {
        let moved = std::fs::rename(&self.part, &self.place);
        Ok(moved.with_context(|| format!("{} cannot be replaced; close it in other programs", self.place.display()))?)
    }
}

impl Drop for Beside {
    fn drop(&mut self) {
        // After it took its place there is nothing left to remove.
        let _gone = std::fs::remove_file(&self.part);
    }
}
