//! Two rates over one axis that starts at zero: what a node took, and what it was offered.

use super::{AXIS, GRID, MAIN, SEA, SECOND, SMALL, both, fitting};
use crate::html::Html;
use tidegate_sim::report::svg::{Anchor, tick_step};

const LEFT: f64 = 52.0;
const RIGHT: f64 = 22.0;
const TOP: f64 = 52.0;
const BOTTOM: f64 = 262.0;

/// `points` are positions on the axis, in order, each with a value for the two `names`. The first is drawn solid and with marks.
pub fn rates((title, description): (&str, &str), axis: &str, names: [&str; 2], points: &[(f64, [f64; 2])]) -> Html {
    let scale = |values: &mut dyn Iterator<Item = f64>| {
        let most = values.filter(|value| value.is_finite()).fold(1.0, f64::max);
        (tick_step(most), (most / tick_step(most)).ceil())
    };
    let (x_step, x_ticks) = scale(&mut points.iter().map(|point| point.0));
    let (y_step, y_ticks) = scale(&mut points.iter().flat_map(|point| point.1));
    both(title, description, |canvas, width| {
        let x = |value: f64| LEFT + value / (x_step * x_ticks) * (width - LEFT - RIGHT);
        let y = |value: f64| BOTTOM - value / (y_step * y_ticks) * (BOTTOM - TOP);
        for value in (0..=y_ticks as u32).map(|tick| f64::from(tick) * y_step) {
            canvas.line((LEFT, y(value)), (width - RIGHT, y(value)), if value > 0.0 { GRID } else { AXIS });
            canvas.write((LEFT - 8.0, y(value) + 4.0), Anchor::End, SMALL, &value.to_string());
        }
        for value in (0..=x_ticks as u32).map(|tick| f64::from(tick) * x_step) {
            canvas.line((x(value), BOTTOM), (x(value), BOTTOM + 4.0), AXIS);
            canvas.write((x(value), BOTTOM + 18.0), Anchor::Middle, SMALL, &value.to_string());
        }
        canvas.write((width - RIGHT, BOTTOM + 36.0), Anchor::End, SMALL, axis);
        for (at, stroke) in [(1, SECOND), (0, MAIN)] {
            let row = 12.0 + 20.0 * at as f64;
            canvas.line((LEFT, row), (LEFT + 26.0, row), stroke);
            canvas.write((LEFT + 33.0, row + 4.0), Anchor::Start, SMALL, &fitting(names[at], width - LEFT - RIGHT - 34.0));
            canvas.polyline(&points.iter().map(|point| (x(point.0), y(point.1[at]))).collect::<Vec<_>>(), stroke);
        }
        points.iter().for_each(|point| canvas.rectangle((x(point.0) - 2.5, y(point.1[0]) - 2.5), (5.0, 5.0), SEA));
        BOTTOM + 44.0
    })
}
