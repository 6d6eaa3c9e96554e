//! What a director reads: four figures and a few sentences, each with its interval.

use super::View;
use crate::blocks::{ends, in_brackets, interval, key, paragraph, strong};
use crate::html::Html;
use crate::number::{Unit, span, value};
use crate::picture::Extreme;
use tidegate_sim::run::Figure;

impl View<'_> {
    pub(crate) fn summary(&self) -> Html {
        let (words, all) = (self.words, &self.outcome.report.all);
        let within = Html::text(&self.within_text());
        let level = &all.service_level.served_within_of_offered;
        let busy = self.busy();
        let keys = [
            key(words.say("key-level", &[("within", &within)]), level, Unit::Share, words),
            key(words.say("key-hung-up", &[]), &all.abandoned_share, Unit::Share, words),
            key(words.say("key-wait", &[]), &all.wait_s.mean, Unit::Seconds, words),
            key(words.say("key-busy", &[]), &busy, Unit::Share, words),
        ];
        let mut html = Html::tag("dl", &[("class", "keys")], keys.into_iter().collect());
        html.push_text("\n");
        let mut said = Html::new();
        let mut sentence = |sentence: Html| {
            said.push(sentence);
            said.push_text(words.language().gap());
        };
        let figure = |figure, unit| (strong(figure, unit, words), interval(figure, unit, words));
        let (came, came_in) = figure(&all.contacts, Unit::Number);
        let (asked, asked_in) = figure(&all.offered, Unit::Number);
        let length = Html::text(&span(self.scenario.length.seconds(), words));
        sentence(words.say(
            "sum-came",
            &[("span", &length), ("came", &came), ("came-in", &came_in), ("asked", &asked), ("asked-in", &asked_in)],
        ));
        let (share, share_in) = figure(level, Unit::Share);
        sentence(words.say("sum-level", &[("share", &share), ("share-in", &share_in), ("within", &within)]));
        let (hung, hung_in) = figure(&all.abandoned_share, Unit::Share);
        let p95 = Html::element("strong", &value(all.wait_s.p95, Unit::Seconds, words));
        let p95_in = ends(all.wait_s.ci95.p95, Unit::Seconds, words).map_or_else(Html::new, |ends| in_brackets(ends, words));
        sentence(words.say("sum-wait", &[("hung", &hung), ("hung-in", &hung_in), ("p95", &p95), ("p95-in", &p95_in)]));
        if all.contained.mean.is_some_and(|mean| mean > 0.0) {
            let (ended, ended_in) = figure(&all.contained, Unit::Number);
            let (share, _) = figure(&self.contained_share(None), Unit::Share);
            sentence(words.say("sum-ai", &[("ended", &ended), ("ended-in", &ended_in), ("share", &share)]));
        }
        html.push(paragraph(said));
        if let Some(hardest) = self.hardest() {
            html.push(paragraph(hardest));
        }
        if self.outcome.replications.len() < 2 {
            html.push(paragraph(words.say("sum-one", &[])));
        }
        html
    }

    /// The interval in which the fewest were served in time, among those that are not nearly empty; none where chance alone may have made it.
    fn hardest(&self) -> Option<Html> {
        let (words, report) = (self.words, &self.outcome.report);
        let asked = |figure: &Figure| figure.mean.unwrap_or(0.0);
        let most = report.intervals.iter().map(|interval| asked(&interval.offered)).fold(0.0, f64::max);
        let levels: Vec<Figure> = report
            .intervals
            .iter()
            .map(|i| if asked(&i.offered) * 20.0 >= most { i.served_within_of_offered } else { Figure::default() })
            .collect();
        let (place, _) = Extreme::Lowest.of(&levels).filter(|_| report.intervals.len() > 1)?;
        let interval_at = &report.intervals[place];
        let until = interval_at.from_s + report.interval_s;
        let (from, until) = (self.clock.moment(interval_at.from_s, words), self.clock.time(until));
        let level = &levels[place];
        let whole = report.all.service_level.served_within_of_offered;
        if level.ci95.zip(whole.ci95).is_some_and(|([_, high], [low, _])| high >= low) {
            return None;
        }
        Some(words.say(
            "sum-hardest",
            &[
                ("from", &Html::element("strong", &from)),
                ("until", &Html::element("strong", &until)),
                ("share", &strong(level, Unit::Share, words)),
                ("share-in", &interval(level, Unit::Share, words)),
                ("within", &Html::text(&self.within_text())),
                ("waiting", &strong(&interval_at.waiting, Unit::Number, words)),
            ],
        ))
    }

    /// Agents' busy time of their time at work, all groups together.
    fn busy(&self) -> Figure {
        self.outcome.ratio(|row| {
            row.groups.iter().fold((0, 0), |(busy, staffed), group| (busy + group.busy_ms, staffed + group.staffed_ms))
        })
    }

    /// Ended by AI agents alone, of those who came: of one demand or of all.
    pub(super) fn contained_share(&self, demand: Option<usize>) -> Figure {
        self.outcome.ratio(|row| {
            let counted = row.demands.iter().enumerate().filter(|(d, _)| demand.is_none_or(|wanted| wanted == *d));
            counted.fold((0, 0), |(ended, came), (_, d)| (ended + d.contained, came + d.counts.contacts + d.open))
        })
    }
}
