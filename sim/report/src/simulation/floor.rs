//! Who asked, who answered, how everybody left: demands, groups of agents, AI agents, and the ledger.

use super::View;
use crate::blocks::{Table, cell, figure, paragraph, section};
use crate::html::Html;
use crate::number::{Unit, shown, value, whole};
use crate::picture::{Bar, bars};
use tidegate_sim::report::Tally;
use tidegate_sim::run::{DemandReport, Figure};

impl View<'_> {
    fn heads(&self, keys: &[&str]) -> Vec<Html> {
        keys.iter().map(|key| self.words.say(key, &[])).collect()
    }

    pub(super) fn demands(&self) -> Html {
        let words = self.words;
        let number = |figure: &Figure| cell(figure, Unit::Number, words);
        let rows = self.rows().map(|(name, demand)| {
            let again = demand.redials.mean.zip(demand.repeats.mean).map(|(redials, repeats)| redials + repeats);
            let cells = vec![
                number(&demand.contacts),
                Html::text(&again.map_or_else(|| "–".to_owned(), |again| value(again, Unit::Number, words))),
                number(&demand.offered),
                cell(&demand.abandoned_share, Unit::Share, words),
                number(&demand.load),
            ];
            (name, cells)
        });
        let table = Table {
            caption: words.say("demands", &[]),
            heads: self.heads(&["demand", "came", "again", "asked", "hung-up", "load"]),
            rows: rows.collect(),
            sum: self.outcome.report.demands.len() > 1,
            ..Table::default()
        };
        let mut html = table.html(&words.text("demands", &[]));
        html.push(paragraph(Html::tag("small", &[], words.say("demands-reading", &[]))));
        html.push(self.promises());
        section("demands", &words.text("demands-heading", &[]), html)
    }

    /// Deadlines that were missed and callbacks that were taken; nothing where the scenario has neither.
    fn promises(&self) -> Html {
        let words = self.words;
        // A peak plan offers callbacks too.
        let has_callbacks = self.outcome.report.demands.iter().any(|demand| demand.callbacks.mean.is_some_and(|mean| mean > 0.0));
        if !has_callbacks && self.scenario.demand.iter().all(|demand| demand.deadline.is_none() && demand.callback.is_none()) {
            return Html::new();
        }
        let cells = |demand: &DemandReport| {
            vec![cell(&demand.late_share, Unit::Share, words), cell(&demand.callbacks, Unit::Number, words)]
        };
        let table = Table {
            caption: words.say("promises", &[]),
            heads: self.heads(&["demand", "late", "callbacks"]),
            rows: self.rows().map(|(name, demand)| (name, cells(demand))).collect(),
            sum: self.outcome.report.demands.len() > 1,
            ..Table::default()
        };
        table.html(&words.text("promises", &[]))
    }

    pub(super) fn agents(&self) -> Html {
        let (words, groups) = (self.words, &self.outcome.report.groups);
        if groups.is_empty() {
            return section("agents", &words.text("agents-heading", &[]), paragraph(words.say("agents-none", &[])));
        }
        let short = |figure: &Figure, unit| shown(figure, unit, words).map_or_else(|| "–".to_owned(), |shown| shown.mean);
        let bar = |group: &tidegate_sim::run::GroupReport| {
            let staffed = group.staffed.mean.unwrap_or(0.0);
            let places = [("staffed", short(&group.staffed, Unit::Number)), ("busy", short(&group.occupancy, Unit::Share))];
            let places: Vec<(&str, &str)> = places.iter().map(|(name, value)| (*name, value.as_str())).collect();
            Bar {
                name: group.name.clone(),
                whole: staffed,
                part: staffed * group.occupancy.mean.unwrap_or(0.0),
                label: words.text("bar-group", &places),
            }
        };
        let (title, reading) = (words.text("agents", &[]), words.text("agents-reading", &[]));
        let picture = bars(&title, &reading, &groups.iter().map(bar).collect::<Vec<_>>());
        let mut html = figure(&title, Html::text(&reading), picture);
        let rows = groups.iter().map(|group| {
            let cells = vec![
                cell(&group.staffed, Unit::Number, words),
                cell(&group.occupancy, Unit::Share, words),
                cell(&group.concurrency, Unit::Number, words),
            ];
            (Html::name(&group.name), cells)
        });
        let heads = self.heads(&["group", "at-work", "busy-share", "at-once"]);
        html.push(Table { heads, rows: rows.collect(), ..Table::default() }.html(&title));
        section("agents", &words.text("agents-heading", &[]), html)
    }

    /// AI agents, where the scenario has some.
    pub(super) fn ai(&self) -> Html {
        let (words, report) = (self.words, &self.outcome.report);
        if self.scenario.ai.is_empty() {
            return Html::new();
        }
        let pools = self.scenario.ai.iter().map(|pool| {
            let mut item =
                words.say("pool", &[("pool", &Html::name(&pool.name)), ("slots", &Html::text(&whole(u64::from(pool.slots))))]);
            for outage in &pool.outage {
                let from = outage.from.seconds();
                let (from, until) = (self.clock.time(from), self.clock.time(from + outage.lasts.seconds()));
                item.push(words.say("pool-away", &[("from", &Html::text(&from)), ("until", &Html::text(&until))]));
            }
            Html::tag("li", &[], item)
        });
        let mut html = Html::tag("ul", &[], pools.collect());
        let rows = self.rows().enumerate().map(|(i, (name, demand))| {
            let one = (i < report.demands.len()).then_some(i);
            let cells = vec![
                cell(&demand.contacts, Unit::Number, words),
                cell(&demand.contained, Unit::Number, words),
                cell(&self.contained_share(one), Unit::Share, words),
                cell(&demand.offered, Unit::Number, words),
            ];
            (name, cells)
        });
        let table = Table {
            heads: self.heads(&["demand", "came", "ended-by-ai", "ended-share", "asked"]),
            rows: rows.collect(),
            sum: report.demands.len() > 1,
            ..Table::default()
        };
        html.push(table.html(&words.text("ai-heading", &[])));
        html.push(self.to_people());
        section("ai", &words.text("ai-heading", &[]), html)
    }

    /// Whom AI agents gave to people because of themselves: not sure, or at the limit of what they may ask; nothing where nobody was.
    fn to_people(&self) -> Html {
        let (words, all) = (self.words, &self.outcome.report.all);
        if [all.abstained, all.stood_in_line].iter().all(|figure| figure.mean.is_none_or(|mean| mean == 0.0)) {
            return Html::new();
        }
        let cells = |demand: &DemandReport| {
            [demand.abstained, demand.stood_in_line, demand.over_budget].iter().map(|n| cell(n, Unit::Number, words)).collect()
        };
        let table = Table {
            caption: words.say("to-people", &[]),
            heads: self.heads(&["demand", "not-sure", "in-line", "over-budget"]),
            rows: self.rows().map(|(name, demand)| (name, cells(demand))).collect(),
            sum: self.outcome.report.demands.len() > 1,
            ..Table::default()
        };
        table.html(&words.text("to-people", &[]))
    }

    /// The ledger: everybody who came left by exactly one exit, or is still there.
    pub(super) fn exits(&self) -> Html {
        let words = self.words;
        let mut together = Tally::new(0);
        self.outcome.tallies.iter().for_each(|record| together.merge(&Tally::restore(0, record)));
        let summary = together.summary();
        let over = |of: fn(&tidegate_sim::floor::DemandOutcome) -> u64| {
            self.outcome.replications.iter().flat_map(|row| &row.demands).map(of).sum::<u64>()
        };
        let (contained, open) = (over(|demand| demand.contained), over(|demand| demand.open));
        let came = summary.contacts + open;
        let mut exits: Vec<(String, u64)> = Vec::new();
        for (slug, n) in &summary.exits {
            if *slug == "served" {
                exits.push(("exit-served".into(), n.saturating_sub(contained)));
                exits.push(("exit-contained".into(), contained));
            } else if *slug == "refused" {
                let blocked = over(tidegate_sim::floor::DemandOutcome::blocked);
                exits.push(("exit-refused".into(), n.saturating_sub(blocked)));
                exits.push(("exit-blocked".into(), blocked));
            } else {
                exits.push((format!("exit-{slug}"), *n));
            }
        }
        exits.push(("exit-open".into(), open));
        exits.sort_by_key(|(_, n)| std::cmp::Reverse(*n));
        let share = |n: u64| Html::text(&if came == 0 { "–".into() } else { value(n as f64 / came as f64, Unit::Share, words) });
        let row = |(key, n): &(String, u64)| (words.say(key, &[]), vec![Html::text(&whole(*n)), share(*n)]);
        let mut rows: Vec<(Html, Vec<Html>)> = exits.iter().filter(|(_, n)| *n > 0).map(row).collect();
        rows.push((words.say("exit-sum", &[]), vec![Html::text(&whole(came)), share(came)]));
        let table = Table {
            caption: words.say("ledger", &[("reps", &Html::text(&whole(self.outcome.replications.len() as u64)))]),
            heads: self.heads(&["exit", "contacts", "share"]),
            rows,
            sum: true,
            ..Table::default()
        };
        section("exits", &words.text("exits-heading", &[]), table.html(&words.text("exits-heading", &[])))
    }
}
