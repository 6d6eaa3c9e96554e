//! Facts about a public interface, and their comparison with those recorded from each release.
//!
//! A baseline has one line per subject: the subject, then its facts, separated by tabs. A plain fact is a promise and must
//! stay. A fact that starts with `!` is a burden on the caller, such as a required field: it may go, but a released subject
//! may not gain one. Everything else that is new passes. The binary's unit tests include this file too.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The releases that have a directory of baselines, oldest first. The Python package's test reads this line too.
const RELEASES: [&str; 2] = ["101e0dad", "d714a788"];
/// The baselines of release `bff9ba36`, which lie beside those directories.
const FIRST_BASELINES: [&str; 8] = ["cli", "config", "http", "json", "metrics", "pages", "problems", "scenario"];

/// Facts by subject, both sorted.
#[derive(Debug, Default, PartialEq)]
pub struct Facts(BTreeMap<String, BTreeSet<String>>);

/// The binary to record new baselines from, when `TIDEGATE_RECORD_RELEASE` names one.
pub fn recording() -> Option<PathBuf> {
    std::env::var_os("TIDEGATE_RECORD_RELEASE").map(PathBuf::from)
}

impl Facts {
    /// Notes that `subject` exists.
    pub fn subject(&mut self, subject: &str) -> &mut BTreeSet<String> {
        self.0.entry(subject.to_owned()).or_default()
    }

    /// Notes a fact about `subject`.
    pub fn add(&mut self, subject: &str, fact: impl Into<String>) {
        self.subject(subject).insert(fact.into());
    }

    /// What a user of `released` would find broken, one line each.
    pub fn breaks(&self, released: &Self) -> Vec<String> {
        let mut breaks = Vec::new();
        for (subject, before) in &released.0 {
            let Some(now) = self.0.get(subject) else {
                breaks.push(format!("{subject}: gone"));
                continue;
            };
            let lost = before.difference(now).filter(|fact| !fact.starts_with('!'));
            breaks.extend(lost.map(|fact| format!("{subject}: lost `{fact}`")));
            let imposed = now.difference(before).filter_map(|fact| fact.strip_prefix('!'));
            breaks.extend(imposed.map(|fact| format!("{subject}: now {fact}")));
        }
        breaks
    }

    /// Fails on any break of a release's baseline `name`. While [`recording`], first writes the newest release's if it is missing.
    #[track_caller]
    pub fn assert_compatible(&self, name: &str) {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compat/released");
        let first = FIRST_BASELINES.contains(&name).then(|| root.clone());
        let directories = first.into_iter().chain(RELEASES.map(|release| root.join(release)));
        let paths: Vec<_> = directories.map(|directory| directory.join(format!("{name}.tsv"))).collect();
        if let Some(newest) = paths.last().filter(|newest| recording().is_some() && !newest.exists()) {
            std::fs::write(newest, self.to_text()).expect("the release's directory exists");
        }
        for path in paths {
            let text = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
            let released = Self::parse(&text);
            assert!(!released.0.is_empty(), "{} is empty", path.display());
            let breaks = self.breaks(&released);
            assert!(
                breaks.is_empty(),
                "{}: this breaks users of the release. Keep the old form beside the new one \
                 (docs/contributing/compatibility.md):\n  {}",
                path.display(),
                breaks.join("\n  ")
            );
        }
    }

    fn to_text(&self) -> String {
        let line = |(subject, facts): (&String, &BTreeSet<String>)| facts.iter().fold(subject.clone(), |l, f| l + "\t" + f) + "\n";
        self.0.iter().map(line).collect()
    }

    fn parse(text: &str) -> Self {
        let row = |line: &str| {
            let mut cells = line.split('\t').map(str::to_owned);
            Some((cells.next()?, cells.collect()))
        };
        Self(text.lines().filter_map(row).collect())
    }
}
