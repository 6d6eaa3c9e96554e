//! The run over the time of day: what came, who was there, who waited, who was served in time; and the same as a table.

use super::View;
use crate::blocks::{Table, cell, figure, folded, section};
use crate::html::Html;
use crate::number::{Unit, span};
use crate::picture::{Day, Extreme, Line, Look, Mark};
use tidegate_sim::run::{Figure, IntervalReport};

impl View<'_> {
    pub(crate) fn day(&self) -> Html {
        let (words, report) = (self.words, &self.outcome.report);
        let grid = span(report.interval_s, words);
        let within = self.within_text();
        let marks = self.outages();
        let values = |of: fn(&IntervalReport) -> Figure| report.intervals.iter().map(of).collect::<Vec<_>>();
        let line = |name: &str, look, values, named| Line { name: words.text(name, &[]), look, values, named };
        let panel = |key: &str, unit, lines: Vec<Line>| {
            let places = [("grid", grid.as_str()), ("within", within.as_str())];
            let (title, reading) = (words.text(key, &places), words.text(&format!("{key}-reading"), &places));
            let picture = Day {
                title: &title,
                description: &reading,
                clock: self.clock,
                interval_s: report.interval_s,
                unit,
                lines,
                marks: &marks,
            };
            figure(&title, Html::text(&reading), picture.draw(words))
        };
        let busy = |interval: &IntervalReport| Figure {
            // The ratio of two sums times the second is the first.
            mean: interval.staffed.mean.zip(interval.occupancy.mean).map(|(staffed, share)| staffed * share),
            ci95: None,
            n: interval.staffed.n,
        };
        let highest = Some(Extreme::Highest);
        let mut html = panel("day-asked", Unit::Number, vec![line("asked", Look::Main, values(|i| i.offered), highest)]);
        html.push(panel(
            "day-agents",
            Unit::Number,
            vec![
                line("at-work", Look::Area, values(|i| i.staffed), highest),
                Line {
                    name: words.text("busy", &[]),
                    look: Look::Main,
                    values: report.intervals.iter().map(busy).collect(),
                    named: None,
                },
            ],
        ));
        html.push(panel("day-waiting", Unit::Number, vec![line("waiting", Look::Main, values(|i| i.waiting), highest)]));
        let mut shares = vec![Line {
            name: words.text("served-within", &[("within", &within)]),
            look: Look::Main,
            values: values(|i| i.served_within_of_offered),
            named: Some(Extreme::Lowest),
        }];
        if report.all.abandoned.mean.is_some_and(|mean| mean > 0.0) {
            shares.push(line("hung-up", Look::Second, values(|i| i.abandoned_share), None));
        }
        let days = values(|i| Figure { ci95: i.band90.served_within_of_offered, ..Figure::default() });
        if days.iter().any(|day| day.ci95.is_some()) {
            shares.push(line("nine-days", Look::Band, days, None));
        }
        html.push(panel("day-level", Unit::Share, shares));
        html.push(folded(&words.text("day-table", &[]), self.intervals()));
        section("day", &words.text("day-heading", &[]), html)
    }

    fn intervals(&self) -> Html {
        let words = self.words;
        let levels = ["served_within_of_offered", "served_within_of_served", "left_within_of_offered"];
        let heads = ["time", "asked"].into_iter().chain(levels).chain(["hung-up", "mean-wait", "waiting", "at-work", "busy-share"]);
        let row = |interval: &IntervalReport| {
            let cells = [
                (&interval.offered, Unit::Number),
                (&interval.served_within_of_offered, Unit::Share),
                (&interval.served_within_of_served, Unit::Share),
                (&interval.left_within_of_offered, Unit::Share),
                (&interval.abandoned_share, Unit::Share),
                (&interval.wait_s, Unit::Seconds),
                (&interval.waiting, Unit::Number),
                (&interval.staffed, Unit::Number),
                (&interval.occupancy, Unit::Share),
            ];
            let cells = cells.into_iter().map(|(figure, unit)| cell(figure, unit, words)).collect();
            (Html::text(&self.clock.moment(interval.from_s, words)), cells)
        };
        Table {
            heads: heads.map(|key| words.say(key, &[])).collect(),
            rows: self.outcome.report.intervals.iter().map(row).collect(),
            ..Table::default()
        }
        .html(&words.text("day-table", &[]))
    }

    /// Spans in which AI agents are away: they explain what people see then.
    fn outages(&self) -> Vec<Mark> {
        let outages = self.scenario.ai.iter().flat_map(|pool| pool.outage.iter().map(move |outage| (pool, outage)));
        let mark = |(pool, outage): (&tidegate_sim::scenario::AiPool, &tidegate_sim::scenario::Outage)| Mark {
            from_s: outage.from.seconds(),
            until_s: outage.from.seconds() + outage.lasts.seconds(),
            name: self.words.text("away", &[("pool", &pool.name)]),
        };
        outages.map(mark).collect()
    }
}
