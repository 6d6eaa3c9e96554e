//! How long people waited: the whole distribution, and by demand in the three definitions of a service level.

use super::View;
use crate::blocks::{Table, cell, figure, paragraph, ranged, section};
use crate::html::Html;
use crate::number::{Unit, span, value};
use crate::picture::{Curve, Point, shares};
use std::collections::BTreeMap;

/// Steps of a curve.
const STEPS: usize = 240;

impl View<'_> {
    pub(crate) fn waits(&self) -> Html {
        let (words, all) = (self.words, &self.outcome.report.all);
        let within = self.within();
        let mut html = Html::new();
        if all.wait_s.n > 0 {
            let until_s = all.wait_s.p99.max(2.0 * within.unwrap_or(10.0)).max(0.1);
            let [served, left] = self.curves(until_s);
            let point = |key: &str, share, at_s| Point {
                at_s,
                share,
                label: words.text(key, &[("wait", &value(at_s, Unit::Seconds, words))]),
            };
            let wait = &all.wait_s;
            let points = [point("p50", 0.5, wait.p50), point("p95", 0.95, wait.p95), point("p99", 0.99, wait.p99)];
            let points: Vec<Point> = points.into_iter().filter(|point| point.at_s > 0.0).collect();
            let label = words.text("acceptable", &[("within", &self.within_text())]);
            let (title, reading) = (words.text("waits", &[]), words.text("waits-reading", &[]));
            let mark = within.map(|within| (within, label.as_str()));
            let picture = shares((&title, &reading), until_s, &[served, left], mark, &points, words);
            html.push(figure(&title, Html::text(&reading), picture));
        }
        html.push(self.levels());
        html.push(self.percentiles());
        html.push(self.handed_on());
        section("waits", &words.text("waits-heading", &[]), html)
    }

    /// Shares of those who asked: served within, and left the queue within, each moment up to `until_s`.
    fn curves(&self, until_s: f64) -> [Curve; 2] {
        let mut ended: BTreeMap<u64, [u64; 2]> = BTreeMap::new();
        for record in &self.outcome.tallies {
            for (kind, buckets) in record.buckets.iter().enumerate() {
                for (waited, n) in buckets {
                    let counts = ended.entry(*waited).or_default();
                    counts[0] += if kind == 0 { *n } else { 0 };
                    counts[1] += n;
                }
            }
        }
        let asked = ended.values().map(|counts| counts[1]).sum::<u64>().max(1) as f64;
        let mut ended = ended.into_iter().peekable();
        let (mut sums, mut curves) = ([0, 0], [Vec::new(), Vec::new()]);
        for step in 0..=STEPS {
            let until_ms = (until_s * 1_000.0 * step as f64 / STEPS as f64) as u64;
            while let Some((_, counts)) = ended.next_if(|(waited, _)| *waited <= until_ms) {
                sums = [sums[0] + counts[0], sums[1] + counts[1]];
            }
            curves.iter_mut().zip(sums).for_each(|(curve, sum)| curve.push(sum as f64 / asked));
        }
        let [served, left] = curves;
        let name = |key| self.words.text(key, &[]);
        [Curve { name: name("curve-served"), shares: served }, Curve { name: name("curve-left"), shares: left }]
    }

    /// A table with a row for each demand; `key` is its caption's.
    fn by_demand(&self, key: &str, heads: &[&str], rows: Vec<(Html, Vec<Html>)>) -> Html {
        let words = self.words;
        let table = Table {
            caption: words.say(key, &[]),
            heads: heads.iter().map(|head| words.say(head, &[])).collect(),
            rows,
            sum: self.outcome.report.demands.len() > 1,
            ..Table::default()
        };
        table.html(&words.text(key, &[]))
    }

    fn levels(&self) -> Html {
        let words = self.words;
        let rows = self.rows().enumerate().map(|(i, (name, demand))| {
            let level = &demand.service_level;
            let figures = [level.served_within_of_offered, level.served_within_of_served, level.left_within_of_offered];
            let within = match self.outcome.within_ms.get(i) {
                Some(within) => span(*within as f64 / 1_000.0, words),
                None => self.within_text(),
            };
            let mut cells = vec![Html::text(&within)];
            cells.extend(figures.iter().map(|figure| cell(figure, Unit::Share, words)));
            (name, cells)
        });
        let heads = ["demand", "acceptable-wait", "served_within_of_offered", "served_within_of_served", "left_within_of_offered"];
        let mut html = self.by_demand("levels", &heads, rows.collect());
        html.push(paragraph(Html::tag("small", &[], words.say("levels-reading", &[]))));
        html
    }

    /// Waits for a further agent, which are in none of the others; nothing where nobody is handed on.
    fn handed_on(&self) -> Html {
        let words = self.words;
        if self.outcome.report.all.wait_again_s.mean.is_none() {
            return Html::new();
        }
        let rows = self.rows().map(|(name, demand)| {
            let cells = vec![
                cell(&demand.transfers, Unit::Number, words),
                cell(&demand.wait_again_s, Unit::Seconds, words),
                cell(&demand.left_again_share, Unit::Share, words),
            ];
            (name, cells)
        });
        let heads = ["demand", "handed-on", "mean-wait", "hung-up"];
        self.by_demand(if self.scenario.has_turns() { "later-waits" } else { "waits-again" }, &heads, rows.collect())
    }

    fn percentiles(&self) -> Html {
        let words = self.words;
        let seconds = |seconds: f64| Html::text(&value(seconds, Unit::Seconds, words));
        let rows = self.rows().map(|(name, demand)| {
            let (wait, ci95) = (&demand.wait_s, &demand.wait_s.ci95);
            let mut cells = vec![cell(&demand.answer_s.mean, Unit::Seconds, words), cell(&wait.mean, Unit::Seconds, words)];
            let percentiles = [(wait.p50, ci95.p50), (wait.p95, ci95.p95), (wait.p99, ci95.p99)];
            cells.extend(percentiles.map(|(at, interval)| ranged(at, interval, Unit::Seconds, words)));
            cells.push(seconds(wait.max));
            (name, cells)
        });
        let heads = ["demand", "answer", "mean-wait", "half", "ninety-five", "ninety-nine", "longest"];
        self.by_demand("percentiles", &heads, rows.collect())
    }
}
