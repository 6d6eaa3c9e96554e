//! How far AI agents are trusted with what they answer, as a file: worked out from a log by `tidegate outcomes --learn`, read by a node.
//!
//! A row is an intent (or an entry without one) with who answers it. The node reads names and modes, at its start and at each reload; the rest is for people,
//! and for whoever works it out next. A row takes something from an AI agent and never gives it what its configuration does not. What became of its
//! contacts, and by how much trust may move, is `tidegate-outcomes`'s.

use crate::AiConfig;
use anyhow::Context;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use tidegate_answers::dialogue::{Mode, left_to_people};
use tidegate_model::{ReasonName, Timestamp};
use tidegate_outcomes::{Machines, Share, Trust};
use tidegate_router::files;
use tidegate_sim::calibrate::Estimate;

/// From which trust on an AI agent answers alone, and from which on it drafts.
const ALONE_MIN: u16 = 600;
const ASSISTED_MIN: u16 = 300;

const HEAD: &str = "# Which intents the AI agent may answer, learned from outcomes. Written by: tidegate outcomes LOG --learn \
     CONFIGURATION\n# A node that names this file as an AI agent's `trust` reads it at startup and on reload. To retry an \
     intent, delete its rows.\n\n";

/// Who answers a type of question.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AiMode {
    /// The AI agent alone.
    #[default]
    Alone,
    /// The AI agent drafts; a human agent approves or corrects the reply before it is sent.
    Assisted,
    /// Human agents only.
    Person,
}

impl From<AiMode> for Mode {
    fn from(mode: AiMode) -> Self {
        match mode {
            AiMode::Alone => Self::Alone,
            AiMode::Assisted => Self::Assisted,
            AiMode::Person => Self::Person,
        }
    }
}

/// The file.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct TrustFile {
    /// By name.
    #[serde(default)]
    intent: Vec<Row>,
}

#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Row {
    name: String,
    mode: AiMode,
    /// Of a thousand, and log time until which it has moved.
    trust: u16,
    at: u64,
    /// In how many contacts the machine was enough, of how many, and the interval of that share.
    helped: u64,
    of: u64,
    ci95: [f64; 2],
}

const fn mode(trust: Trust) -> AiMode {
    match trust.permille {
        ALONE_MIN.. => AiMode::Alone,
        ASSISTED_MIN.. => AiMode::Assisted,
        _ => AiMode::Person,
    }
}

impl TrustFile {
    /// Reads a file; one that is not there yet says nothing.
    ///
    /// # Errors
    /// What is wrong with it, with its name.
    pub fn read(path: &Path) -> anyhow::Result<Self> {
        let shown = path.display();
        match std::fs::read_to_string(path) {
            Ok(text) => {
                toml::from_str(&text).with_context(|| format!("{shown} is not a valid trust file; delete it to start afresh"))
            }
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Self::default()),
            Err(error) => Err(error).with_context(|| format!("{shown} cannot be read")),
        }
    }

    /// Writes it, whole or not at all: a node may read it at any moment.
    ///
    /// # Errors
    /// What the system says.
    pub fn write(&self, path: &Path) -> anyhow::Result<()> {
        let shown = path.display();
        let text = toml::to_string(self).context("trust cannot be written as TOML")?;
        files::replace(path, files::SHARED, [HEAD, &text].concat().as_bytes()).with_context(|| format!("{shown} cannot be written"))
    }

    /// Who answers what.
    pub fn modes(&self) -> BTreeMap<String, Mode> {
        self.intent.iter().map(|row| (row.name.clone(), row.mode.into())).collect()
    }

    /// The file after these outcomes, for an AI agent that answers about `names`. What nobody ever asked for has no row.
    pub fn renewed(&self, names: &BTreeSet<&str>, outcomes: &Machines, now: Timestamp) -> Self {
        let row = |name: &&str| {
            let before = self.intent.iter().find(|row| row.name == *name);
            let helped = outcomes.intents.get(&ReasonName::of(name)).map_or(Share::default(), |work| work.helped);
            if before.is_none() && helped.of == 0 {
                return None;
            }
            let trust = Trust::after(before.map(|row| Trust { permille: row.trust, at: Timestamp(row.at) }), helped, now);
            let Share { n, of } = helped;
            let ci95 = Estimate::share(n, of).ci95.map(|bound| (bound * 1_000.0).round() / 1_000.0);
            let name = (*name).to_owned();
            Some(Row { name, mode: mode(trust), trust: trust.permille, at: trust.at.0, helped: n, of, ci95 })
        };
        Self { intent: names.iter().filter_map(row).collect() }
    }
}

/// What an AI agent answers about.
pub fn names(ai: &AiConfig) -> BTreeSet<&str> {
    ai.faqs.iter().flat_map(|faq| faq.entries()).map(|entry| entry.intent.as_deref().unwrap_or(&entry.id)).collect()
}

/// Names of intents as a log has them, of all AI agents.
pub fn by_symbol(agents: &[AiConfig]) -> BTreeMap<ReasonName, String> {
    let names = agents.iter().flat_map(names).flat_map(|name| [name.to_owned(), left_to_people(name)]);
    names.map(|name| (ReasonName::of(&name), name)).collect()
}

/// The name of an intent, or its symbol where no configuration names it.
pub fn named(names: &BTreeMap<ReasonName, String>, intent: ReasonName) -> String {
    match names.get(&intent) {
        Some(name) => name.clone(),
        None if intent.is_none() => "(no intent recorded)".to_owned(),
        None => format!("#{:016x}", intent.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_outcomes::Work;

    const DAY_MS: u64 = 86_400_000;

    fn outcomes(n: u64, of: u64) -> Machines {
        let work = Work { helped: Share { n, of }, ..Work::default() };
        Machines { intents: [(ReasonName::of("refund"), work)].into(), ..Machines::default() }
    }

    #[test]
    fn what_goes_badly_is_taken_away_by_steps_and_tried_again() {
        let (names, mut file) = (BTreeSet::from(["refund", "vat"]), TrustFile::default());
        let mut modes = Vec::new();
        for day in 0..8 {
            file = file.renewed(&names, &outcomes(1, 60), Timestamp(day * DAY_MS));
            modes.push(file.modes()["refund"]);
        }
        use Mode::{Alone, Assisted, Person};
        assert_eq!(modes, [Alone, Alone, Assisted, Assisted, Assisted, Person, Person, Person]);
        assert!(!file.modes().contains_key("vat"), "nobody asked for it");
        // Nothing speaks against it any more.
        file = file.renewed(&names, &Machines::default(), Timestamp(10 * DAY_MS));
        assert_eq!(file.modes()["refund"], Assisted);
        file = file.renewed(&names, &Machines::default(), Timestamp(15 * DAY_MS));
        assert_eq!(file.modes()["refund"], Alone);
    }

    #[test]
    fn a_file_is_read_as_it_was_written() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("trust.toml");
        assert_eq!(TrustFile::read(&path).expect("none yet"), TrustFile::default());
        let file = TrustFile::default().renewed(&BTreeSet::from(["refund"]), &outcomes(7, 9), Timestamp(5));
        file.write(&path).expect("written");
        assert_eq!(TrustFile::read(&path).expect("there"), file);
        std::fs::write(&path, "[[intent]]\nname = 3").expect("a fault");
        assert!(format!("{:#}", TrustFile::read(&path).unwrap_err()).contains("trust.toml"));
    }
}
