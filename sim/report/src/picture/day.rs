//! Lines over the time of day, with their 95 % bands: one panel a quantity.
//!
//! A value holds for its whole interval, so a line has steps. Intervals without a value leave a gap. The highest or lowest point is
//! named, because that is what a reader looks for.

use super::{AREA, AWAY, AXIS, BAND, BODY, GRID, MAIN, SECOND, SMALL, both, fitting, width_of};
use crate::clock::Clock;
use crate::html::{Html, visible_name};
use crate::number::{Unit, value};
use crate::words::Words;
use tidegate_sim::report::svg::{Anchor, Canvas, Stroke, tick_step};
use tidegate_sim::run::Figure;

/// A panel over the time of day.
#[derive(Clone, Debug)]
pub struct Day<'a> {
    /// What a screen reader calls it.
    pub title: &'a str,
    /// What it shows, in a sentence.
    pub description: &'a str,
    /// The run's clock.
    pub clock: Clock,
    /// Length of an interval.
    pub interval_s: f64,
    /// What the values are.
    pub unit: Unit,
    /// In drawing order.
    pub lines: Vec<Line>,
    /// Spans that explain something.
    pub marks: &'a [Mark],
}

/// A line of a panel.
#[derive(Clone, Debug)]
pub struct Line {
    /// Its name; a panel of one line needs none.
    pub name: String,
    /// How it looks.
    pub look: Look,
    /// Its values by interval.
    pub values: Vec<Figure>,
    /// Which of its points is named.
    pub named: Option<Extreme>,
}

/// How a line looks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Look {
    /// A solid line with its band.
    Main,
    /// A dashed line.
    Second,
    /// A filled area behind the others.
    Area,
    /// The same between the ends of its intervals, without a line.
    Band,
}

/// A point that is worth naming.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extreme {
    /// The highest.
    Highest,
    /// The lowest.
    Lowest,
}

/// A span that explains something, shaded in every panel.
#[derive(Clone, Debug, PartialEq)]
pub struct Mark {
    /// Its beginning, in seconds after the start.
    pub from_s: f64,
    /// Its end.
    pub until_s: f64,
    /// What happened.
    pub name: String,
}

const LEFT: f64 = 46.0;
const RIGHT: f64 = 22.0;
const HEIGHT: f64 = 136.0;
const LEGEND: f64 = 20.0;

struct Frame {
    top: f64,
    bottom: f64,
    width: f64,
    most: f64,
    until_s: f64,
}

impl Frame {
    fn x(&self, at_s: f64) -> f64 {
        LEFT + (at_s / self.until_s).clamp(0.0, 1.0) * (self.width - LEFT - RIGHT)
    }

    fn y(&self, value: f64) -> f64 {
        self.bottom - (value / self.most).clamp(0.0, 1.0) * (self.bottom - self.top)
    }
}

impl Day<'_> {
    /// The panel.
    pub fn draw(&self, words: &Words) -> Html {
        both(self.title, self.description, |canvas, width| self.panel(canvas, width, words))
    }

    fn panel(&self, canvas: &mut Canvas, width: f64, words: &Words) -> f64 {
        let legend = self.legend(canvas, width);
        // Room for a named point above the highest value.
        let top = legend + 20.0;
        let intervals = self.lines.iter().map(|line| line.values.len()).max().unwrap_or(0).max(1);
        let highest = |line: &Line| line.values.iter().filter_map(|figure| line.top(figure)).fold(0.0, f64::max);
        let most = self.lines.iter().map(highest).fold(0.0, f64::max);
        let step = match self.unit {
            Unit::Share => 0.25,
            // Counts below one are averages, and have steps of tenths.
            _ if most > 0.0 && most < 1.0 => tick_step(10.0 * most) / 10.0,
            _ => tick_step(most),
        };
        let ticks = if self.unit == Unit::Share { 4.0 } else { (most / step).ceil().max(1.0) };
        let until_s = intervals as f64 * self.interval_s;
        let frame = Frame { top, bottom: top + HEIGHT, width, most: ticks * step, until_s };
        for mark in self.marks.iter().filter(|mark| mark.from_s < until_s) {
            let (from, until) = (frame.x(mark.from_s), frame.x(mark.until_s));
            canvas.rectangle((from, top), ((until - from).max(1.0), HEIGHT), AWAY);
        }
        for line in self.lines.iter().filter(|line| line.look == Look::Area) {
            self.filled(canvas, &frame, line, |figure| figure.mean.map(|mean| [0.0, mean]), AREA);
        }
        for line in self.lines.iter().filter(|line| line.look == Look::Band) {
            self.filled(canvas, &frame, line, |figure| figure.ci95, AREA);
        }
        // At most a handful of ticks, so the count is exact.
        for tick in 0..=ticks as u32 {
            let height = f64::from(tick) * step;
            canvas.line((LEFT, frame.y(height)), (width - RIGHT, frame.y(height)), if tick == 0 { AXIS } else { GRID });
            let label = if tick == 0 { "0".to_owned() } else { tick_label(height, self.unit) };
            canvas.write((LEFT - 8.0, frame.y(height) + 4.0), Anchor::End, SMALL, &label);
        }
        for line in &self.lines {
            let stroke = match line.look {
                Look::Main => MAIN,
                Look::Second => SECOND,
                Look::Area => Stroke { width: 1.5, ..AXIS },
                Look::Band => continue,
            };
            if line.look == Look::Main {
                self.filled(canvas, &frame, line, |figure| figure.ci95, BAND);
            }
            self.steps(canvas, &frame, line, stroke);
        }
        self.lines.iter().for_each(|line| self.named(canvas, &frame, line, words));
        self.times(canvas, &frame, words)
    }

    /// Names of the lines and marks, each beside a sample; gives the height that they take.
    fn legend(&self, canvas: &mut Canvas, width: f64) -> f64 {
        let (mut x, mut y) = (LEFT, 0.0);
        let mut samples: Vec<(String, Option<Look>)> = Vec::new();
        if self.lines.len() > 1 {
            samples.extend(self.lines.iter().map(|line| (line.name.clone(), Some(line.look))));
        }
        for mark in self.marks {
            let name = visible_name(&mark.name);
            if !samples.iter().any(|(known, _)| *known == name) {
                samples.push((name, None));
            }
        }
        for (name, look) in samples {
            let name = fitting(&name, width - LEFT - RIGHT - 34.0);
            let needs = 34.0 + width_of(&name) + 18.0;
            if y == 0.0 || x + needs - 18.0 > width - RIGHT {
                (x, y) = (LEFT, y + LEGEND);
            }
            let middle = y - 8.0;
            match look {
                Some(Look::Main) => canvas.line((x, middle), (x + 26.0, middle), MAIN),
                Some(Look::Second) => canvas.line((x, middle), (x + 26.0, middle), SECOND),
                Some(Look::Area | Look::Band) => canvas.rectangle((x, middle - 6.0), (26.0, 12.0), AREA),
                None => canvas.rectangle((x, middle - 6.0), (26.0, 12.0), AWAY),
            }
            canvas.write((x + 33.0, y - 4.0), Anchor::Start, SMALL, &name);
            x += needs;
        }
        y
    }

    /// An area between two ends, interval by interval; gaps stay open.
    fn filled(
        &self,
        canvas: &mut Canvas,
        frame: &Frame,
        line: &Line,
        ends: impl Fn(&Figure) -> Option<[f64; 2]>,
        colour: &'static str,
    ) {
        let ends: Vec<Option<[f64; 2]>> = line.values.iter().map(ends).collect();
        for (from, run) in runs(&ends) {
            let corners = |end: usize| {
                run.iter().enumerate().flat_map(move |(i, ends)| {
                    let at = (from + i) as f64 * self.interval_s;
                    [(frame.x(at), frame.y(ends[end])), (frame.x(at + self.interval_s), frame.y(ends[end]))]
                })
            };
            let back: Vec<(f64, f64)> = corners(0).collect();
            let around: Vec<(f64, f64)> = corners(1).chain(back.into_iter().rev()).collect();
            canvas.polygon(&around, colour);
        }
    }

    fn steps(&self, canvas: &mut Canvas, frame: &Frame, line: &Line, stroke: Stroke) {
        let means: Vec<Option<f64>> = line.values.iter().map(|figure| figure.mean).collect();
        for (from, run) in runs(&means) {
            let corners = run.iter().enumerate().flat_map(|(i, mean)| {
                let at = (from + i) as f64 * self.interval_s;
                [(frame.x(at), frame.y(*mean)), (frame.x(at + self.interval_s), frame.y(*mean))]
            });
            canvas.polyline(&corners.collect::<Vec<_>>(), stroke);
        }
    }

    fn named(&self, canvas: &mut Canvas, frame: &Frame, line: &Line, words: &Words) {
        let Some(extreme) = line.named else { return };
        let Some((i, mean)) = extreme.of(&line.values) else { return };
        let middle = frame.x((i as f64 + 0.5) * self.interval_s);
        let at = self.clock.time(i as f64 * self.interval_s);
        let key = if extreme == Extreme::Highest { "named-point" } else { "named-lowest" };
        let label = words.text(key, &[("value", &value(mean, self.unit, words)), ("at", &at)]);
        let half = width_of(&label) / 2.0;
        let x = middle.clamp(LEFT + half, (frame.width - RIGHT - half).max(LEFT + half));
        let y = match extreme {
            Extreme::Highest => frame.y(line.top(&line.values[i]).unwrap_or(mean)) - 7.0,
            // Above the frame, where no line runs.
            Extreme::Lowest => frame.top - 7.0,
        };
        canvas.write((x, y), Anchor::Middle, BODY, &label);
    }

    /// The axis of time; gives the picture's height.
    fn times(&self, canvas: &mut Canvas, frame: &Frame, words: &Words) -> f64 {
        let marks = self.clock.marks(frame.until_s, ((frame.width - LEFT) / 62.0) as usize);
        let several = self.clock.day(frame.until_s - 1.0) > 1;
        for at in marks {
            let x = frame.x(at);
            canvas.line((x, frame.bottom), (x, frame.bottom + 4.0), AXIS);
            canvas.write((x, frame.bottom + 18.0), Anchor::Middle, SMALL, &self.clock.time(at));
            if several && self.clock.time(at) == "00:00" {
                let numbered = || words.text("day", &[("n", &self.clock.day(at).to_string())]);
                let day = self.clock.date(at).map_or_else(numbered, |date| date["2026-".len()..].to_owned());
                canvas.write((x, frame.bottom + 33.0), Anchor::Middle, SMALL, &day);
            }
        }
        frame.bottom + if several { 38.0 } else { 24.0 }
    }
}

impl Line {
    /// The upper end of what is drawn of a value.
    fn top(&self, figure: &Figure) -> Option<f64> {
        let band = figure.ci95.filter(|_| self.look == Look::Main).map(|[_, high]| high);
        band.or(figure.mean)
    }
}

impl Extreme {
    /// The place and the value; the first of equals.
    pub fn of(self, values: &[Figure]) -> Option<(usize, f64)> {
        let means = values.iter().enumerate().filter_map(|(i, figure)| Some((i, figure.mean?)));
        means.reduce(|best, next| {
            let better = match self {
                Self::Highest => next.1 > best.1,
                Self::Lowest => next.1 < best.1,
            };
            if better { next } else { best }
        })
    }
}

fn tick_label(value: f64, unit: Unit) -> String {
    match unit {
        Unit::Share => format!("{:.0}\u{a0}%", value * 100.0),
        _ if value >= 1_000.0 => crate::number::whole(value as u64),
        _ if value.fract() > 0.0 => format!("{value:.1}"),
        _ => value.to_string(),
    }
}

/// Runs of values without a gap, each with the place of its first.
fn runs<T: Copy>(values: &[Option<T>]) -> Vec<(usize, Vec<T>)> {
    let mut runs: Vec<(usize, Vec<T>)> = Vec::new();
    for (i, value) in values.iter().enumerate() {
        let Some(value) = value else { continue };
        match runs.last_mut() {
            Some((from, run)) if *from + run.len() == i => run.push(*value),
            _ => runs.push((i, vec![*value])),
        }
    }
    runs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_end_a_run() {
        assert_eq!(runs(&[None, Some(1), Some(2), None, Some(3)]), [(1, vec![1, 2]), (4, vec![3])]);
    }

    #[test]
    fn extremes_are_the_first_of_equals() {
        let figure = |mean| Figure { mean, ci95: None, n: 1 };
        let values = [None, Some(2.0), Some(5.0), Some(5.0), Some(2.0)].map(figure);
        assert_eq!((Extreme::Highest.of(&values), Extreme::Lowest.of(&values)), (Some((2, 5.0)), Some((1, 2.0))));
        assert_eq!(Extreme::Lowest.of(&values[..1]), None);
    }
}
