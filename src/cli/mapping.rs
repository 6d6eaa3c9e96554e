//! `--mapping` and `--save-mapping`: the options that say how a file is read, kept in a TOML file under their flags' names.

use crate::failure::Failure;
use anyhow::{Context, anyhow};
use clap::ArgMatches;
use clap::parser::ValueSource;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use toml_edit::{Array, DocumentMut, Value};

/// Each option's flag and its id.
const OPTIONS: [(&str, &str); 12] = [
    ("map", "map"),
    ("columns", "columns"),
    ("where", "filters"),
    ("value", "values"),
    ("unit", "unit"),
    ("dates", "dates"),
    ("decimal", "decimal"),
    ("encoding", "encoding"),
    ("sheet", "sheet"),
    ("zone", "zone"),
    ("hour", "hour"),
    ("interval", "interval"),
];
/// The options that can be repeated.
const LISTS: [&str; 2] = ["where", "value"];
const FILE_BYTES_MAX: u64 = 1 << 20;

/// A mapping that is written once its command has worked.
pub struct Unsaved(PathBuf, DocumentMut);

fn innermost(matches: &ArgMatches) -> &ArgMatches {
    matches.subcommand().map_or(matches, |(_, inner)| innermost(inner))
}

fn path<'a>(matches: &'a ArgMatches, id: &str) -> Option<&'a PathBuf> {
    innermost(matches).try_get_one(id).ok().flatten()
}

/// An option's values, if it is on the command line.
fn given(matches: &ArgMatches, id: &str) -> Option<Vec<String>> {
    let matches = innermost(matches);
    let values = matches.try_get_raw(id).ok().flatten().filter(|_| matches.value_source(id) == Some(ValueSource::CommandLine))?;
    Some(values.map(|value| value.to_string_lossy().into_owned()).collect())
}

fn read(path: &Path) -> anyhow::Result<DocumentMut> {
    anyhow::ensure!(path.metadata()?.len() <= FILE_BYTES_MAX, "the file is too large");
    Ok(std::fs::read_to_string(path)?.trim_start_matches('\u{feff}').parse()?)
}

/// The arguments that `--mapping` adds. An option on the command line replaces the saved one, but conditions and values add up.
pub fn saved_arguments(matches: &ArgMatches) -> Result<Vec<OsString>, Failure> {
    let Some(path) = path(matches, "mapping") else { return Ok(Vec::new()) };
    let unreadable = || format!("{} is not a mapping; write one with --save-mapping", path.display());
    let mut arguments = Vec::new();
    for (flag, item) in read(path).with_context(unreadable).map_err(Failure::Input)?.iter() {
        let wrong = || Failure::Input(anyhow!("{flag}: unknown option, or not a text").context(unreadable()));
        let (_, id) = OPTIONS.iter().find(|(known, _)| *known == flag).ok_or_else(wrong)?;
        let values: Vec<&Value> = item.as_array().map_or_else(|| item.as_value().into_iter().collect(), |all| all.iter().collect());
        for value in values.into_iter().filter(|_| LISTS.contains(&flag) || given(matches, id).is_none()) {
            let text =
                value.as_str().map(str::to_owned).or(value.as_integer().map(|number| number.to_string())).ok_or_else(wrong)?;
            arguments.push(format!("--{flag}={text}").into());
        }
    }
    Ok(arguments)
}

impl Unsaved {
    /// What `--save-mapping` asks for. It replaces only an earlier mapping, never another file.
    pub fn of(matches: &ArgMatches) -> Result<Option<Self>, Failure> {
        let Some(path) = path(matches, "save_mapping") else { return Ok(None) };
        let is_mapping = |old: DocumentMut| old.iter().all(|(flag, _)| OPTIONS.iter().any(|(known, _)| *known == flag));
        if path.exists() && !read(path).is_ok_and(is_mapping) {
            return Err(Failure::Input(anyhow!("{} exists and is not a mapping; choose another name", path.display())));
        }
        let mut document = DocumentMut::new();
        for (flag, values) in OPTIONS.iter().filter_map(|(flag, id)| Some((*flag, given(matches, id)?))) {
            document[flag] =
                if LISTS.contains(&flag) { toml_edit::value(Array::from_iter(values)) } else { toml_edit::value(values.join(",")) };
        }
        Ok(Some(Self(path.clone(), document)))
    }

    pub fn save(self) -> Result<(), Failure> {
        Ok(std::fs::write(&self.0, self.1.to_string()).with_context(|| format!("{} cannot be written", self.0.display()))?)
    }
}
