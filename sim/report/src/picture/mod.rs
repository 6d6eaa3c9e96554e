//! Pictures of a page: each drawn twice, wide for a desk and paper, narrow for a telephone, so that its letters stay letters.
//!
//! All share the page's colours, which differ in lightness and in dashes, so that paper without colour says the same. A picture has a title and
//! says in a sentence what it shows; its figures stand in a table beside it. It knows figures and names, not where they come from.

mod bars;
mod day;
mod rates;
mod share;
mod waterfall;

pub use bars::{Bar, bars};
pub use day::{Day, Extreme, Line, Look, Mark};
pub use rates::rates;
pub use share::{Curve, Point, shares};
pub use waterfall::{Step, waterfall};

use crate::html::{Html, visible};
use tidegate_sim::report::svg::{Canvas, Stroke, Type};

const WIDE: f64 = 720.0;
const NARROW: f64 = 340.0;

const INK: &str = "var(--ink)";
const SOFT: &str = "var(--soft)";
const SEA: &str = "var(--sea)";
const SUN: &str = "var(--sun)";
const BAND: &str = "var(--band)";
const AREA: &str = "var(--area)";
const AWAY: &str = "var(--away)";

const BODY: Type = Type { size: 13.0, colour: INK, weight: 400 };
const STRONG: Type = Type { size: 13.0, colour: INK, weight: 600 };
const SMALL: Type = Type { size: 12.0, colour: SOFT, weight: 400 };
const GRID: Stroke = Stroke { colour: "var(--grid)", width: 1.0, dashes: "" };
const AXIS: Stroke = Stroke { colour: "var(--axis)", width: 1.0, dashes: "" };
const MAIN: Stroke = Stroke { colour: SEA, width: 2.2, dashes: "" };
const SECOND: Stroke = Stroke { colour: SUN, width: 2.0, dashes: "6 4" };

/// Draws in both widths; `draw` gets a canvas and its width, and gives the height that it took.
fn both(title: &str, description: &str, draw: impl Fn(&mut Canvas, f64) -> f64) -> Html {
    let one = |width, class| {
        let mut canvas = Canvas::new(&visible(title), width);
        canvas.describe(&visible(description));
        let height = draw(&mut canvas, width);
        Html::svg(canvas.finish_within(height, class))
    };
    [one(WIDE, "wide"), one(NARROW, "narrow")].into_iter().collect()
}

/// About how wide a text of the small face is: Chinese characters fill their square, others about half of it.
fn width_of(words: &str) -> f64 {
    words.chars().map(|c| if u32::from(c) >= 0x2e80 { 12.5 } else { 6.7 }).sum()
}

/// As much of a text as fits, with an ellipsis where it was cut.
fn fitting(words: &str, width: f64) -> String {
    if width_of(words) <= width {
        return words.to_owned();
    }
    let mut kept = String::new();
    for c in words.chars() {
        kept.push(c);
        if width_of(&kept) > width - 12.0 {
            kept.pop();
            break;
        }
    }
    kept + "…"
}
