//! The TypeScript application in `console/`: types, lints, unit tests, and that the committed bundle is what the sources build.
//!
//! It all runs on a copy below the target directory, so the packages stay installed and the checkout is not written to.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};

use crate::process::{Run, command, root, target};
use crate::{system, tools};

pub(crate) fn run() -> Result<()> {
    system::require("nodejs npm")?;
    let lock = fs::read_to_string(root().join("console/package-lock.json"))?;
    let copy = tools::once("pages", &lock, |copy| {
        copy_sources(copy)?;
        let mut install = command("npm", "ci --silent --no-audit --no-fund --ignore-scripts --cache");
        install.arg(target("verify/npm-cache")).current_dir(copy.join("console")).run()
    })?;
    copy_sources(&copy)?;
    let script = |name: &str| command("npm", "run --silent").arg(name).current_dir(copy.join("console")).run();
    script("schema")?;
    let mut failed: Vec<_> = ["test", "build"].into_iter().filter(|name| script(name).is_err()).collect();
    // As with clippy, sources that have passed are not analysed again.
    let analysed = tools::once("pages-analysed", &sources_hash()?, |passed| {
        let (types, lint) = (script("types"), script("lint"));
        types.and(lint)?;
        Ok(fs::create_dir_all(passed)?)
    });
    failed.extend(analysed.is_err().then_some("types or lint"));
    if contents(&copy.join("console/dist"))? != contents(&root().join("console/dist"))? {
        failed.push("console/dist is out of date; run `npm run build` in console/");
    }
    ensure!(failed.is_empty(), "failed: {}", failed.join(", "));
    Ok(())
}

fn sources() -> Result<Vec<String>> {
    let listed = command(
        "git",
        "ls-files -z --cached --others --exclude-standard console docs/api/openapi.json channels/tests/markdown.json",
    )
    .read()?;
    Ok(listed.split_terminator('\0').filter(|path| root().join(path).is_file()).map(str::to_owned).collect())
}

fn sources_hash() -> Result<String> {
    let sources = sources()?;
    Ok(command("git", "hash-object --").args(&sources).read()? + &sources.join("\n"))
}

fn copy_sources(to: &Path) -> Result<()> {
    for directory in ["app", "l10n", "static"].map(|name| to.join("console").join(name)) {
        if directory.exists() {
            fs::remove_dir_all(directory)?;
        }
    }
    for path in &sources()? {
        fs::create_dir_all(to.join(path).parent().unwrap_or(to))?;
        fs::copy(root().join(path), to.join(path))?;
    }
    Ok(())
}

fn contents(directory: &Path) -> Result<BTreeMap<OsString, Vec<u8>>> {
    let read = |entry: fs::DirEntry| Ok((entry.file_name(), fs::read(entry.path())?));
    fs::read_dir(directory)?.map(|entry| read(entry?)).collect()
}
