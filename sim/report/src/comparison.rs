//! The page of a what-if: policies or scenarios side by side, which of them is best, and the numbers that a search has changed.
//!
//! Figures, differences and the selection are a [`Comparison`]'s; the page puts the answer first and computes none of it.

use crate::blocks::{Table, cell, facts, paragraph, section};
use crate::campaigns::campaigns_section;
use crate::html::{Html, visible_name};
use crate::number::{Unit, difference, value, whole};
use crate::page::{Page, VERSION};
use crate::words::{Language, Words};
use tidegate_plan::compare::{Comparison, Figures, Selection};
use tidegate_plan::merit::Goal;
use tidegate_plan::tune::Change;
use tidegate_sim::run::CampaignReport;

/// A comparison's page.
#[derive(Clone, Copy, Debug)]
pub struct ComparisonPage<'a> {
    /// What was played, in the planner's words.
    pub title: &'a str,
    /// The runs; the first is the one that the others are held against.
    pub comparison: &'a Comparison,
    /// The campaigns of all that were compared.
    pub campaigns: &'a [CampaignReport],
    /// What a search has changed of a policy's numbers, possibly nothing; none where nobody searched.
    pub changes: Option<&'a [Change]>,
    /// The language.
    pub language: Language,
}

/// A table's row: one figure of all runs, each with its difference to the first.
type Row<'a> = (Html, Unit, Vec<(&'a Figures, Option<&'a Figures>)>, Goal);

impl ComparisonPage<'_> {
    /// The file.
    ///
    /// # Panics
    /// When nothing is compared.
    pub fn to_html(&self) -> String {
        let campaigns = self.campaigns;
        let words = Words::new(self.language);
        let mut header = Html::tag("p", &[("class", "brand")], words.say("brand", &[]));
        header.push(Html::tag("h1", &[], Html::name(self.title)));
        let reps = Html::text(&whole(self.comparison.replications));
        header.push(Html::tag("p", &[("class", "soft")], words.say("comparison-reps", &[("reps", &reps)])));
        let has_inbound = campaigns.is_empty() || self.comparison.policies.iter().any(|of| !of.demands.is_empty());
        let inbound = has_inbound.then(|| [self.ranking(&words), self.side_by_side(&words)]).into_iter().flatten();
        Page {
            title: &words.text("comparison-title", &[("scenario", &visible_name(self.title))]),
            header,
            main: inbound.chain([campaigns_section(campaigns, &words), self.changed(&words), self.run(&words)]).collect(),
            footer: words.say("footer", &[("version", &Html::text(VERSION))]),
            data: None,
        }
        .to_html(&words)
    }

    fn ranking(&self, words: &Words) -> Html {
        // A weighted sum of goals is told in points.
        let (by, unit, scale) = match self.comparison.by.goal() {
            Some(goal) => (name(goal, words), unit(goal), 1.0),
            None => (words.say("weighted-goals", &[]), Unit::Number, 100.0),
        };
        let Some(selection) = &self.comparison.selection else {
            let stopped = paragraph(words.say("ranking-stopped", &[]));
            return section("ranking", &words.text("ranking", &[]), stopped);
        };
        let Selection { confidence, indifference, decided, places } = selection;
        let (sure, near) = (value(*confidence, Unit::Share, words), value(*indifference * scale, unit, words));
        let (sure, near) = (Html::text(&sure), Html::text(&near));
        let mut html = if *decided {
            let best = Html::tag("strong", &[], Html::name(places.first().map_or("", |place| &place.name)));
            paragraph(words.say("ranking-decided", &[("best", &best), ("by", &by), ("sure", &sure), ("near", &near)]))
        } else {
            let mut names = Html::new();
            for (i, place) in places.iter().filter(|place| place.left).enumerate() {
                names.push_text(if i > 0 { words.language().comma() } else { "" });
                names.push(Html::tag("strong", &[], Html::name(&place.name)));
            }
            paragraph(words.say("ranking-undecided", &[("names", &names), ("by", &by)]))
        };
        let rows = places.iter().enumerate().map(|(i, place)| {
            let mut name = Html::text(&format!("{}. ", i + 1));
            name.push(Html::name(&place.name));
            (name, vec![Html::text(&value(place.figure * scale, unit, words)), Html::text(&whole(place.replications))])
        });
        let heads = vec![words.say("run", &[]), by.clone(), words.say("replications", &[])];
        html.push(Table { heads, rows: rows.collect(), ..Table::default() }.html(&words.text("ranking", &[])));
        section("ranking", &words.text("ranking", &[]), html)
    }

    fn side_by_side(&self, words: &Words) -> Html {
        let policies = &self.comparison.policies;
        let all = Goal::ALL.map(|goal| {
            let figures = policies.iter().map(|of| (&of.all, of.less_first.as_ref())).collect();
            (name(goal, words), unit(goal), figures, goal)
        });
        let mut html = self.table(words.say("all-demands", &[]), all.into(), words);
        let demands = &policies[0].demands;
        for demand in demands.iter().filter(|_| demands.len() > 1) {
            let same = |of: &'_ tidegate_plan::compare::Compared| of.demands.iter().position(|other| other.name == demand.name);
            // A scenario without this demand has no figure for it.
            if policies.iter().any(|of| same(of).is_none()) {
                continue;
            }
            let rows = [Goal::ServiceLevel, Goal::Abandonment, Goal::MeanWait].map(|goal| {
                let figures = policies.iter().filter_map(|of| same(of).map(|place| &of.demands[place]));
                let figures = figures.map(|of| (&of.figures, of.less_first.as_ref())).collect();
                (name(goal, words), unit(goal), figures, goal)
            });
            html.push(self.table(Html::name(&demand.name), rows.into(), words));
        }
        let first = Html::name(&policies[0].name);
        html.push(paragraph(Html::tag("small", &[], words.say("comparison-reading", &[("first", &first)]))));
        html.push(paragraph(Html::tag("small", &[], words.say("comparison-paired", &[]))));
        section("comparison", &words.text("comparison", &[]), html)
    }

    fn table(&self, caption: Html, rows: Vec<Row<'_>>, words: &Words) -> Html {
        let mut heads = vec![words.say("measure", &[])];
        heads.extend(self.comparison.policies.iter().map(|of| Html::name(&of.name)));
        let known = rows.into_iter().filter(|(.., figures, goal)| figures.iter().any(|(of, _)| of.of(*goal).mean.is_some()));
        let rows = known.map(|(name, unit, figures, goal)| {
            let cells = figures.into_iter().map(|(figures, less)| {
                let mut html = cell(figures.of(goal), unit, words);
                let apart = less.map(|less| less.of(goal)).and_then(|figure| Some((figure, difference(figure, unit, words)?)));
                if let Some((figure, apart)) = apart {
                    html.push(Html::open("br", &[]));
                    // An interval without 0 in it is a difference that is shown, not supposed.
                    let shown = figure.ci95.is_some_and(|[low, high]| low > 0.0 || high < 0.0);
                    html.push(Html::element(if shown { "strong" } else { "small" }, &apart));
                }
                html
            });
            (name, cells.collect())
        });
        Table { caption, heads, rows: rows.collect(), ..Table::default() }.html(&words.text("comparison", &[]))
    }

    fn changed(&self, words: &Words) -> Html {
        let Some(changes) = self.changes else { return Html::new() };
        let title = words.text("changes", &[]);
        if changes.is_empty() {
            return section("changes", &title, paragraph(words.say("changes-none", &[])));
        }
        let or_none = |text: &str| Html::name(if text.is_empty() { "–" } else { text });
        let rows = changes.iter().map(|change| (Html::name(&change.field), vec![or_none(&change.from), or_none(&change.to)]));
        let heads = ["field", "before", "after"].map(|key| words.say(key, &[])).into();
        section("changes", &title, Table { heads, rows: rows.collect(), words: true, ..Table::default() }.html(&title))
    }

    /// What a run with the same question must give again.
    fn run(&self, words: &Words) -> Html {
        let mut known = vec![(words.say("seed", &[]), self.comparison.seed.to_string())];
        for of in &self.comparison.policies {
            for (key, hash) in [("config_sha256", &of.config_sha256), ("digest", &of.digest)] {
                let mut name = words.say(key, &[]);
                name.push_text(" · ");
                name.push(Html::name(&of.name));
                known.push((name, hash.clone()));
            }
        }
        section(
            "run",
            &words.text("again-heading", &[]),
            [paragraph(words.say("again-same", &[])), facts(known)].into_iter().collect(),
        )
    }
}

fn name(goal: Goal, words: &Words) -> Html {
    let key = match goal {
        Goal::ServiceLevel => "served-in-time",
        Goal::Abandonment => "hung-up",
        Goal::MeanWait => "mean-wait",
        Goal::Fairness => "best-less-worst",
        Goal::Cost => "pay-for-served",
    };
    words.say(key, &[])
}

fn unit(goal: Goal) -> Unit {
    match goal {
        Goal::ServiceLevel | Goal::Abandonment | Goal::Fairness => Unit::Share,
        Goal::MeanWait => Unit::Seconds,
        Goal::Cost => Unit::Number,
    }
}
