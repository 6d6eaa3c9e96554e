//! A staffing result as a self-contained HTML page: totals, a chart for each queue and day, and the intervals.

use crate::results;
use crate::say::Lang;
use tidegate_plan::staff::StaffedInterval;
use tidegate_report::blocks::{Table, figure, paragraph, section};
use tidegate_report::clock::Clock;
use tidegate_report::html::{Html, visible};
use tidegate_report::number::Unit;
use tidegate_report::page::{Page, VERSION};
use tidegate_report::picture::{Day, Extreme, Line, Look};
use tidegate_report::words::Words;
use tidegate_sim::run::Figure;
use tidegate_sim::scenario::ClockTime;
use tidegate_workforce::forecast::shared::{Cell, View};

/// With more days and queues than this, only the busiest have a chart.
const CHARTS_MAX: usize = 14;

pub fn html(view: &View<'_>, lang: Lang) -> String {
    let words = Words::new(results::language(lang));
    let title = lang.say("Staffing requirement", "人力需求");
    let [totals, days, intervals] = [lang.say("Totals", "合计"), lang.say("By day", "按天"), lang.say("By interval", "按时段")];
    let notes = view.notes.iter().map(|note| paragraph(Html::text(note)));
    let input = view.input.lines(lang).iter().map(|line| paragraph(Html::text(line))).collect();
    let main = [
        section("input", lang.say("Input", "输入"), input),
        section("totals", totals, std::iter::once(table(view.shown_totals(), totals)).chain(notes).collect()),
        section("days", days, charts(view, &words, lang)),
        section("intervals", intervals, table(view.shown_intervals(), intervals)),
    ];
    let footer = Html::text(&format!("tidegate {VERSION}"));
    Page { title, header: Html::element("h1", title), main: main.into_iter().collect(), footer, data: None }.to_html(&words)
}

/// The first row is the head.
fn table(rows: Vec<Vec<String>>, name: &str) -> Html {
    let mut rows = rows.into_iter().map(|row| row.iter().map(|cell| Html::text(cell)).collect::<Vec<_>>());
    let heads = rows.next().unwrap_or_default();
    Table { heads, rows: rows.map(|mut cells| (cells.remove(0), cells)).collect(), ..Table::default() }.html(name)
}

fn local_s(interval: &StaffedInterval) -> i64 {
    interval.start_s + i64::from(interval.utc_offset_s.unwrap_or(0))
}

fn charts(view: &View<'_>, words: &Words, lang: Lang) -> Html {
    let same_day = |a: &StaffedInterval, b: &StaffedInterval| {
        (&a.queue, a.interval_s, local_s(a).div_euclid(86_400)) == (&b.queue, b.interval_s, local_s(b).div_euclid(86_400))
    };
    let mut days: Vec<_> = view.staffed.intervals.chunk_by(same_day).enumerate().collect();
    let mut html = Html::new();
    if days.len() > CHARTS_MAX {
        days.sort_by_key(|(_, day)| std::cmp::Reverse(day.iter().map(|of| u64::from(of.agents)).sum::<u64>()));
        days.truncate(CHARTS_MAX);
        days.sort_by_key(|(place, _)| *place);
        html.push(paragraph(Html::text(lang.say("Only the busiest days are drawn.", "仅绘制最繁忙的几天。"))));
    }
    days.into_iter().for_each(|(_, day)| html.push(chart(view, day, words, lang)));
    html
}

fn chart(view: &View<'_>, day: &[StaffedInterval], words: &Words, lang: Lang) -> Html {
    let first = &day[0];
    let line = |name: &str, look, named, value: fn(&StaffedInterval) -> u32| {
        let mut values = Vec::new();
        let exactly = |agents: u32| Figure { mean: Some(agents.into()), ci95: None, n: 1 };
        for interval in day {
            // Intervals that the file leaves out have no agents.
            values.resize(((interval.start_s - first.start_s) / i64::from(first.interval_s)) as usize, exactly(0));
            values.push(exactly(value(interval)));
        }
        Line { name: name.to_owned(), look, values, named }
    };
    let mut lines = vec![
        line(lang.say("scheduled", "排班"), Look::Area, Some(Extreme::Highest), |of| of.scheduled),
        line(lang.say("agents at work", "在岗"), Look::Main, None, |of| of.agents),
    ];
    if day.iter().any(|of| of.agents != of.erlang_c.agents) {
        lines.push(line("Erlang C", Look::Second, None, |of| of.erlang_c.agents));
    }
    let start = Cell::Start(&first.start).shown();
    let queue = if view.columns[0].is_shown { visible(&first.queue) } else { String::new() };
    let title = format!("{queue} {}", start.rsplit_once(' ').map_or("", |(date, _)| date));
    let description = lang.say("Agents in each interval.", "各时段的坐席数。");
    let title = if title.trim().is_empty() { lang.say("Agents", "坐席") } else { title.trim() };
    let clock = Clock::starting(ClockTime::from_seconds(local_s(first).rem_euclid(86_400) as u32).unwrap_or_default());
    let panel = Day { title, description, clock, interval_s: first.interval_s.into(), unit: Unit::Number, lines, marks: &[] };
    figure(title, Html::text(description), panel.draw(words))
}
