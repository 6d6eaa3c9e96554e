//! What the figures stand on: where each input comes from, what the model leaves out, and how to get the same page again.
//!
//! A scenario says in which form a number is given, and the form says where it comes from: recorded moments and values were
//! observed, survival curves estimated; parameters were stated, and by whom only the scenario's own text can say.

use super::View;
use crate::blocks::{Table, facts, paragraph, section};
use crate::html::Html;
use crate::number::{span, whole};
use tidegate_sim::scenario::{Arrivals, AtEnd, Demand, Group, Spread};

/// Where an input comes from, the best known first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    Observed,
    Estimated,
    Stated,
}

const SOURCES: [Source; 3] = [Source::Observed, Source::Estimated, Source::Stated];

fn spread(spread: &Spread) -> Source {
    match spread {
        Spread::Uniform { .. } => Source::Stated,
        Spread::Empirical { .. } => Source::Observed,
        Spread::Table { .. } => Source::Estimated,
        Spread::Mixture { part } => part.iter().map(|part| self::spread(&part.spread)).max().unwrap_or(Source::Stated),
        Spread::Constant { .. } | Spread::Exponential { .. } | Spread::LogNormal { .. } => Source::Stated,
        Spread::Gamma { .. } | Spread::Weibull { .. } => Source::Stated,
    }
}

fn arrivals(arrivals: &Arrivals) -> Source {
    if arrivals.recorded.is_some() { Source::Observed } else { Source::Stated }
}

impl View<'_> {
    /// What the figures stand on, and how to get them again where a command gives them.
    pub(crate) fn validity(&self, again: Option<Html>) -> Html {
        let words = self.words;
        let mut html = paragraph(words.say("validity-model", &[]));
        html.push(self.inputs());
        html.push(Html::element("h3", &words.text("left-out", &[])));
        html.push(Html::tag("ul", &[], self.left_out().into_iter().map(|item| Html::tag("li", &[], item)).collect()));
        if let Some(again) = again {
            html.push(Html::element("h3", &words.text("again-heading", &[])));
            html.push(again);
        }
        html.push(self.facts());
        section("validity", &words.text("validity-heading", &[]), html)
    }

    fn inputs(&self) -> Html {
        let (words, scenario) = (self.words, self.scenario);
        type Of = fn(&Demand) -> Option<Source>;
        let kinds: [(&str, Of); 4] = [
            ("input-arrivals", |demand| demand.arrivals.as_ref().map(arrivals)),
            ("input-handle", |demand| Some(spread(&demand.handle))),
            ("input-wrap-up", |demand| demand.wrap_up.as_ref().map(spread)),
            ("input-patience", |demand| demand.patience.as_ref().map(spread)),
        ];
        let rows = kinds.into_iter().filter_map(|(key, of)| {
            let known: Vec<(&str, Source)> =
                scenario.demand.iter().filter_map(|demand| Some((demand.name.as_str(), of(demand)?))).collect();
            let cell = |source| {
                let names: Vec<&str> = known.iter().filter(|(_, of)| *of == source).map(|(name, _)| *name).collect();
                if names.len() == scenario.demand.len() && names.len() > 1 {
                    words.say("every-demand", &[])
                } else {
                    self.names(&names)
                }
            };
            (!known.is_empty()).then(|| (words.say(key, &[]), SOURCES.map(cell).into()))
        });
        let mut rows: Vec<(Html, Vec<Html>)> = rows.collect();
        if !scenario.group.is_empty() {
            let names: Vec<&str> = scenario.group.iter().map(|group| group.name.as_str()).collect();
            rows.push((words.say("input-staffing", &[]), vec![self.names(&[]), self.names(&[]), self.names(&names)]));
        }
        if !scenario.ai.is_empty() {
            let names: Vec<&str> = scenario.ai.iter().map(|pool| pool.name.as_str()).collect();
            rows.push((words.say("input-ai", &[]), vec![self.names(&[]), self.names(&[]), self.names(&names)]));
        }
        let heads = ["input", "observed", "estimated", "stated"];
        let table = Table {
            caption: words.say("inputs", &[]),
            heads: heads.into_iter().map(|key| words.say(key, &[])).collect(),
            rows,
            words: true,
            ..Table::default()
        };
        let mut html = table.html(&words.text("inputs", &[]));
        html.push(paragraph(Html::tag("small", &[], words.say("inputs-reading", &[]))));
        html
    }

    fn names(&self, names: &[&str]) -> Html {
        let mut html = Html::text(if names.is_empty() { "–" } else { "" });
        for (i, name) in names.iter().enumerate() {
            if i > 0 {
                html.push_text(self.words.language().comma());
            }
            html.push(Html::name(name));
        }
        html
    }

    fn left_out(&self) -> Vec<Html> {
        let (words, scenario) = (self.words, self.scenario);
        let lines = match self.scenario.campaigns.as_slice() {
            [] if self.scenario.has_trunks() => "out-blocked",
            [] => "out-lines",
            _ => "out-campaigns",
        };
        let mut items: Vec<Html> =
            ["out-offers", "out-affinity", "out-policy", lines].into_iter().map(|key| words.say(key, &[])).collect();
        let steady = |demand: &Demand| demand.arrivals.as_ref().is_some_and(|a| a.busyness.is_none() && a.recorded.is_none());
        let same = |demand: &Demand| demand.arrivals.as_ref().is_some_and(|a| a.recorded.is_some());
        let mut without = |key: &str, lacks: &dyn Fn(&Demand) -> bool| {
            let names: Vec<&str> = scenario.demand.iter().filter(|demand| lacks(demand)).map(|d| d.name.as_str()).collect();
            if !names.is_empty() {
                items.push(words.say(key, &[("names", &self.names(&names))]));
            }
        };
        without("out-patience", &|demand| demand.patience.is_none());
        without("out-redial", &|demand| demand.patience.is_some() && demand.redial.is_none());
        without("out-busyness", &steady);
        without("out-recorded", &same);
        let present = |group: &&Group| group.shrinkage.is_empty();
        let names: Vec<&str> = scenario.group.iter().filter(present).map(|group| group.name.as_str()).collect();
        if !names.is_empty() {
            items.push(words.say("out-absence", &[("names", &self.names(&names))]));
        }
        let quiet = scenario.warm_up.seconds() + scenario.cool_down.seconds();
        if quiet > 0.0 {
            let [first, last] = [scenario.warm_up, scenario.cool_down].map(|part| Html::text(&span(part.seconds(), words)));
            items.push(words.say("out-warm-up", &[("first", &first), ("last", &last)]));
        }
        items.push(words.say(if scenario.at_end == AtEnd::Finish { "out-finish" } else { "out-stop" }, &[]));
        items
    }

    pub(super) fn commands(&self) -> Html {
        let (outcome, file) = (self.outcome, shell_word(self.file));
        let rows = &outcome.replications;
        let mut lines = String::new();
        // Numbers with gaps come from shards that are missing: no single command gives these.
        if rows.last().is_none_or(|last| last.number + 1 == rows.len() as u64) {
            let antithetic = if outcome.antithetic { " --antithetic" } else { "" };
            lines = format!("tidegate simulate {file} --seed {} --reps {}{antithetic}\n", outcome.seed, rows.len());
        }
        lines.push_str(&format!("tidegate simulate {file} --verify {}", self.words.text("this-page", &[])));
        let mut html = paragraph(self.words.say("again-how", &[]));
        html.push(Html::tag("pre", &[], Html::element("code", &lines)));
        html
    }

    fn facts(&self) -> Html {
        let outcome = self.outcome;
        let known = [
            ("seed", outcome.seed.to_string()),
            ("replications", whole(outcome.replications.len() as u64)),
            ("config_sha256", outcome.config_sha256.clone()),
            ("digest", outcome.digest.clone()),
        ];
        facts(known.map(|(key, value)| (self.words.say(key, &[]), value)))
    }
}

/// A file's name as a shell takes it: whoever copies the command runs nothing else.
fn shell_word(name: &str) -> String {
    let plain = |c: char| c.is_alphanumeric() || "._/-+@%".contains(c);
    let name = if name.starts_with('-') { format!("./{name}") } else { name.to_owned() };
    if !name.is_empty() && name.chars().all(plain) { name } else { format!("'{}'", name.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_files_name_is_one_word_of_a_shell() {
        for (name, word) in
            [("a.toml", "a.toml"), ("双十一.toml", "双十一.toml"), ("-x", "./-x"), ("a b", "'a b'"), ("a'; rm", r"'a'\''; rm'")]
        {
            assert_eq!(shell_word(name), word);
        }
    }
}
