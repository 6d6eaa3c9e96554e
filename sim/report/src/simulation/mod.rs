//! The page of a simulation: what came out, by interval, by demand, by group; and what it stands on.
//!
//! It is made of an [`Outcome`] and its scenario alone, so that the same run gives the same page. The outcome travels inside it.
//! Whoever merges shards or plays a page again needs the scenario beside it: an outcome names it by hash.

mod day;
mod floor;
mod summary;
mod validity;
mod waits;

use crate::campaigns::campaigns_section;
use crate::clock::Clock;
use crate::html::Html;
use crate::number::{span, whole};
use crate::page::{PAGE_VERSION, Page, PageError, VERSION, data_of};
use crate::words::{Language, Words};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use thiserror::Error;
use tidegate_sim::run::{self, DemandReport, Outcome};
use tidegate_sim::scenario::Scenario;

/// A simulation's page.
#[derive(Clone, Copy, Debug)]
pub struct SimulationPage<'a> {
    /// What the run left.
    pub outcome: &'a Outcome,
    /// What was run.
    pub scenario: &'a Scenario,
    /// The scenario's file, as the commands on the page name it.
    pub file: &'a str,
    /// The language.
    pub language: Language,
}

/// What a page says of itself to a program, before the outcome.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Head<'a> {
    #[serde(borrow)]
    version: Cow<'a, str>,
    #[serde(borrow)]
    language: Cow<'a, str>,
    #[serde(borrow)]
    file: Cow<'a, str>,
}

/// A page that was read.
#[derive(Clone, Debug, PartialEq)]
pub struct ReadSimulation {
    /// What the run left.
    pub outcome: Outcome,
    /// The scenario's file, as the page names it.
    pub file: String,
    /// The page's language.
    pub language: Language,
    /// The version that wrote it.
    pub version: String,
}

/// Why a text is no page of a simulation.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ReadError {
    /// No page, or a changed one.
    #[error(transparent)]
    Page(#[from] PageError),
    /// Data of something else.
    #[error("its data are not a simulation result: {0}")]
    Head(String),
    /// No outcome in it.
    #[error(transparent)]
    Outcome(#[from] run::ReadError),
}

/// The outcome in a page, whose seal and digest hold.
///
/// # Errors
/// [`ReadError`].
pub fn read_simulation(page: &str) -> Result<ReadSimulation, ReadError> {
    let data = data_of(page)?;
    let bad = |what: &dyn ToString| ReadError::Head(what.to_string());
    let (head, outcome) = data.split_once('\n').ok_or_else(|| bad(&"the result is missing"))?;
    let head: Head<'_> = serde_json::from_str(head).map_err(|error| bad(&error))?;
    let language = Language::of_tag(&head.language).ok_or_else(|| bad(&"its language is neither en nor zh-CN"))?;
    let outcome = Outcome::read(outcome)?;
    Ok(ReadSimulation { outcome, file: head.file.into_owned(), language, version: head.version.into_owned() })
}

/// What every section looks at.
pub(crate) struct View<'a> {
    pub(crate) outcome: &'a Outcome,
    pub(crate) scenario: &'a Scenario,
    pub(crate) file: &'a str,
    pub(crate) words: &'a Words,
    pub(crate) clock: Clock,
}

impl SimulationPage<'_> {
    /// The file.
    ///
    /// # Panics
    /// When the outcome is of another scenario: their demands or groups differ in number.
    pub fn to_html(&self) -> String {
        let Self { outcome, scenario, file, language } = *self;
        let (report, words) = (&outcome.report, Words::new(language));
        assert_eq!(report.demands.len(), scenario.demand.len(), "an outcome of another scenario");
        assert_eq!(report.groups.len(), scenario.group.len(), "an outcome of another scenario");
        let view = View { outcome, scenario, file, words: &words, clock: Clock::of(scenario) };
        let inbound = |section: &dyn Fn() -> Html| if report.demands.is_empty() { Html::new() } else { section() };
        let sections = [
            inbound(&|| [view.summary(), view.day(), view.waits(), view.demands()].into_iter().collect()),
            campaigns_section(&outcome.campaigns, &words),
            view.agents(),
            view.ai(),
            inbound(&|| view.exits()),
            view.validity(Some(view.commands())),
        ];
        let head = Head { version: PAGE_VERSION.into(), language: language.tag().into(), file: file.into() };
        let json = "integers, floats and names are JSON";
        let data = serde_json::to_string(&head).expect(json) + "\n" + &serde_json::to_string(outcome).expect(json);
        Page {
            title: &words.text("title", &[("scenario", &crate::html::visible_name(&scenario.name))]),
            header: view.header(),
            main: sections.into_iter().collect(),
            footer: words.say("footer", &[("version", &Html::text(VERSION))]),
            data: Some(&data),
        }
        .to_html(&words)
    }
}

impl View<'_> {
    pub(crate) fn header(&self) -> Html {
        let (words, length) = (self.words, self.scenario.length.seconds());
        let mut header = Html::tag("p", &[("class", "brand")], words.say("brand", &[]));
        header.push(Html::tag("h1", &[], Html::name(&self.scenario.name)));
        if !self.scenario.about.is_empty() {
            header.push(Html::tag("p", &[], Html::tag("bdi", &[], Html::text(&self.scenario.about))));
        }
        let times = words.text(
            "times",
            &[
                ("from", &self.clock.moment(0.0, words)),
                // Below a day the span says which day it is.
                ("until", &if length < 86_400.0 { self.clock.time(length) } else { self.clock.moment(length, words) }),
                ("span", &span(length, words)),
                ("reps", &whole(self.outcome.replications.len() as u64)),
            ],
        );
        header.push(Html::tag("p", &[("class", "soft")], Html::text(&times)));
        header
    }

    /// The acceptable wait that all demands share, in words; none when they differ.
    fn within(&self) -> Option<f64> {
        let mut waits = self.outcome.within_ms.iter();
        let first = waits.next()?;
        waits.all(|other| other == first).then_some(*first as f64 / 1_000.0)
    }

    /// "60 s", or "the wait promised to each".
    fn within_text(&self) -> String {
        self.within().map_or_else(|| self.words.text("within-own", &[]), |within| span(within, self.words))
    }

    /// The demands, and all together below them where there are several.
    fn rows(&self) -> impl Iterator<Item = (Html, &DemandReport)> {
        let report = &self.outcome.report;
        let together = (report.demands.len() > 1).then(|| (self.words.say("all-demands", &[]), &report.all));
        report.demands.iter().map(|demand| (Html::name(&demand.name), demand)).chain(together)
    }
}
