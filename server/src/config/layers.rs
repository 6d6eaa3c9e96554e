//! The layers of a configuration: the file, read strictly, and the environment laid over it.
//!
//! The file is first read alone, so that a fault in it is told with line and column and nothing is bent to fit (a quoted
//! number is a fault). Then the environment is laid over it, where everything is text: `TIDEGATE__LISTEN`,
//! `TIDEGATE__LOG__LEVEL`. The environment reaches single settings and not the lists of tenants, inboxes and agents: whoever
//! needs those writes a file. [`Places`] finds a setting again: its line, or the variable that gave it.

use super::file::{File, Tenant};
use super::redact;
use crate::channels::{Common, Registry, Table};
use crate::settings::{Fault, Setting, Source, Typing};
use serde::de::Error as _;
use std::collections::BTreeMap;
use std::fmt;
use toml::de::{DeTable, DeValue};

/// The prefix of variables that are settings; levels are separated by two underscores.
pub const ENVIRONMENT: &str = "TIDEGATE__";

/// Variables of the environment, by name. Passed in: only `main` reads the process's own.
pub type Environment = BTreeMap<String, String>;

/// Where something stands.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    /// In the file, from 1.
    Line {
        /// Line.
        line: usize,
        /// Column, in characters.
        column: usize,
    },
    /// In the environment.
    Variable(String),
    /// Nowhere: a default.
    Default,
}

/// A part of a path to a setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Part {
    /// A key of a table.
    Key(String),
    /// An element of a list, from 0.
    Index(usize),
}

/// A path to a setting, such as `tenant[0].inbox[1].weight`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Path(pub Vec<Part>);

/// A file that was read with what lies over it.
pub struct Layers {
    /// The settings.
    pub file: File,
    /// The channels' tables, by tenant.
    pub tables: Vec<Vec<Table>>,
    /// Where they come from.
    pub places: Places,
}

/// Finds settings again.
pub struct Places {
    shown: String,
    text: String,
    variables: BTreeMap<String, String>,
}

impl Path {
    /// The path of a top-level key.
    pub fn key(name: &str) -> Self {
        Self::default().then(name)
    }

    /// A key below this.
    pub fn then(&self, name: &str) -> Self {
        self.part(Part::Key(name.to_owned()))
    }

    /// An element below this.
    pub fn at(&self, index: usize) -> Self {
        self.part(Part::Index(index))
    }

    fn part(&self, part: Part) -> Self {
        let mut parts = self.0.clone();
        parts.push(part);
        Self(parts)
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, part) in self.0.iter().enumerate() {
            match part {
                Part::Key(key) if i == 0 => write!(f, "{key}")?,
                Part::Key(key) => write!(f, ".{key}")?,
                Part::Index(index) => write!(f, "[{index}]")?,
            }
        }
        Ok(())
    }
}

impl Places {
    /// Where a setting stands; for one that stands nowhere, its nearest table in the file.
    pub fn find(&self, path: &Path) -> Place {
        if let Some(variable) = self.variables.get(&path.to_string()) {
            return Place::Variable(variable.clone());
        }
        self.offset(path).map_or(Place::Default, |(offset, whole)| if whole { self.line(offset) } else { Place::Default })
    }

    /// As [`Self::find`], for a message: a default is told at the table that lacks it.
    pub fn place(&self, path: &Path) -> String {
        match self.find(path) {
            Place::Variable(variable) => variable,
            Place::Line { line, column } => format!("{}:{line}:{column}", self.shown),
            Place::Default => match self.offset(path).map(|(offset, _)| self.line(offset)) {
                Some(Place::Line { line, column }) => format!("{}:{line}:{column}", self.shown),
                _ => self.shown.clone(),
            },
        }
    }

    /// A place by offset in bytes.
    pub fn place_at(&self, offset: usize) -> String {
        match self.line(offset) {
            Place::Line { line, column } => format!("{}:{line}:{column}", self.shown),
            _ => self.shown.clone(),
        }
    }

    /// Sorts messages as a reader meets them.
    pub fn order(&self, path: &Path) -> usize {
        self.offset(path).map_or(usize::MAX, |(offset, _)| offset)
    }

    fn line(&self, offset: usize) -> Place {
        let before = self.text.get(..offset).unwrap_or("");
        let line = before.matches('\n').count() + 1;
        let column = before.rsplit('\n').next().unwrap_or("").chars().count() + 1;
        Place::Line { line, column }
    }

    /// Offset of the value at the path, or of the deepest table on the way; and whether it is the value itself.
    fn offset(&self, path: &Path) -> Option<(usize, bool)> {
        let table = DeTable::parse(&self.text).ok()?;
        let mut at = None;
        let mut here: Option<&DeValue<'_>> = None;
        for (i, part) in path.0.iter().enumerate() {
            let next = match (part, here) {
                (Part::Key(key), None) if i == 0 => table.get_ref().iter().find(|(k, _)| k.get_ref() == key).map(|(_, v)| v),
                (Part::Key(key), Some(DeValue::Table(table))) => table.iter().find(|(k, _)| k.get_ref() == key).map(|(_, v)| v),
                (Part::Index(index), Some(DeValue::Array(array))) => array.get(*index),
                _ => None,
            };
            let Some(next) = next else { return at.map(|at| (at, false)) };
            at = Some(next.span().start);
            here = Some(next.get_ref());
        }
        at.map(|at| (at, true))
    }
}

/// Reads the layers.
///
/// # Errors
/// One message a fault of form: those of the file with line and column, those of the environment with the variable.
pub fn layers(shown: &str, text: &str, environment: &Environment, registry: &Registry) -> Result<Layers, String> {
    let mut places = Places { shown: shown.to_owned(), text: text.to_owned(), variables: BTreeMap::new() };
    let variables = environment.iter().filter_map(|(name, value)| {
        let path = name.strip_prefix(ENVIRONMENT)?.to_ascii_lowercase().replace("__", ".");
        Some((path, name, value))
    });
    places.variables.extend(variables.clone().map(|(path, name, _)| (path, name.clone())));
    let explain = |fault: Fault| describe(&fault, &places, registry);
    let alone = Setting::parse_toml(text, Typing::Strict).map_err(explain)?;
    let tables = channel_tables(&alone, registry).map_err(explain)?;
    // The environment may give what the file lacks, so a file alone need not be whole: only what stands in it is judged.
    if let Err(fault) = alone.read::<File>()
        && !fault.to_string().starts_with("missing field")
    {
        return Err(explain(fault));
    }
    // The strict reading ends at a table that a variable completes. Files in use may have a quoted number after that.
    let mut merged = Setting::parse_toml(text, Typing::Loose).map_err(explain)?;
    variables.for_each(|(path, name, value)| merged.set(&path, name, value));
    let mut file = merged.read::<File>().map_err(explain)?;
    for (tenant, tables) in file.tenant.iter_mut().zip(&tables) {
        let of =
            |section| tables.iter().filter(|table| table.kind.section() == section).map(|table| table.settings.clone()).collect();
        tenant.channels = registry.0.iter().map(|kind| (kind.section().to_owned(), of(kind.section()))).collect();
    }
    Ok(Layers { file, tables, places })
}

/// Whether any table has this key.
fn is_setting(key: &str, registry: &Registry) -> bool {
    let mut generator = schemars::SchemaGenerator::default();
    generator.subschema_for::<File>();
    registry.0.iter().for_each(|kind| drop(kind.schema(&mut generator)));
    generator.definitions().values().any(|table| table["properties"].get(key).is_some())
}

/// Each tenant's channel tables, in the order of the registry.
fn channel_tables(document: &Setting, registry: &Registry) -> Result<Vec<Vec<Table>>, Fault> {
    let schema = schemars::schema_for!(Tenant).to_value();
    let own = schema["properties"].as_object().into_iter().flat_map(|keys| keys.keys().map(String::as_str));
    let known: Vec<&str> = own.chain(registry.0.iter().map(|kind| kind.section())).collect();
    let read = |tenant: &Setting| {
        if let Some((key, _)) = tenant.entries().iter().find(|(key, _)| !known.contains(&key.text())) {
            return Err(Fault::custom(format!("unknown field `{}`, expected one of `{}`", key.text(), known.join("`, `"))).of(key));
        }
        let mut tables = Vec::new();
        for (kind, section) in registry.0.iter().filter_map(|kind| Some((kind, tenant.get(kind.section())?))) {
            let settings = kind.parse(section)?;
            let common = section.read::<Vec<Common>>()?;
            let each = common.into_iter().zip(settings).enumerate();
            tables.extend(each.map(|(index, (common, settings))| Table { kind: kind.clone(), index, common, settings }));
        }
        Ok(tables)
    };
    document.get("tenant").into_iter().flat_map(Setting::items).map(read).collect()
}

/// What to do about a fault of form.
fn remedy(message: &str) -> String {
    let near = crate::suggest::did_you_mean(message);
    if !near.is_empty() {
        return near;
    }
    match () {
        () if message.starts_with("missing field") => "; add it (`tidegate config example` shows where)".to_owned(),
        () if message.starts_with("invalid type") || message.starts_with("invalid value") => {
            "; `tidegate config schema` lists the types".to_owned()
        }
        () if message.starts_with("unknown") => String::new(),
        () => "; put strings in double quotes and lists in [ ], and start each tenant with `[[tenant]]`".to_owned(),
    }
}

/// A fault with its variable, or with its line of the file.
fn describe(fault: &Fault, places: &Places, registry: &Registry) -> String {
    let message = fault.to_string();
    let at = match fault.given_at() {
        Some(Source::Variable(variable)) => {
            let message = redact::variable(fault.path(), &message);
            return format!("{variable}: {}: {message}{}", fault.path(), crate::suggest::did_you_mean(&message));
        }
        Some(Source::File(at)) => *at,
        Some(Source::Json) | None => 0,
    };
    let text = &places.text;
    let end = text.get(at..).and_then(|rest| rest.lines().next()).unwrap_or("").len() + at;
    let line = text.get(..end).and_then(|before| before.lines().last()).unwrap_or("").trim();
    let (message, line) = redact::fault(&message, line, |key| is_setting(key, registry));
    format!("{}: {message} in `{line}`{}", places.place_at(at), remedy(&message))
}
