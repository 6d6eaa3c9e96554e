//! A forecast as people read it: why it is as it is, how good it was, and the days ahead by interval.

use super::{Forecast, Forecasted, Judged, known_until};
use crate::commands::columns::{left, right};
use crate::say::Lang;
use std::io::{Result, Write};
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::calibrate::contact::WEEKDAYS;
use tidegate_sim::forecast::accuracy::{Accuracy, QUANTILES};
use tidegate_sim::forecast::core::Events;
use tidegate_sim::forecast::holidays::{DAY_OFF, WORKING_DAY, weekday_like};
use tidegate_sim::forecast::series::written;

const WEEKDAYS_ZH: [&str; 7] = ["周一", "周二", "周三", "周四", "周五", "周六", "周日"];

/// Prints one queue's forecast.
pub(super) fn print(of: &Forecasted<'_>, args: &Forecast, events: &Events, lang: Lang, out: &mut impl Write) -> Result<()> {
    let Forecasted { series, ahead, judged, aht } = of;
    let date = |day: Option<&DayNumber>| day.map_or_else(String::new, |day| day.date());
    let (from, until) = (date(series.days.keys().next()), date(series.days.keys().next_back()));
    let days = lang.say("days of history", "天历史数据");
    writeln!(out, "{}: {from} – {until}, {} {days}", series.id, series.days.len())?;
    why(of, lang, out)?;
    for name in of.unseen_events(events).into_iter().filter(|_| !ahead.answered) {
        let what =
            lang.say("never occurred in the history, so it is forecast as an ordinary day", "从未在历史数据中出现，按普通日预测");
        writeln!(out, "  “{name}” {what}")?;
    }
    match judged {
        Some(Judged { compared, four_week_mean, from }) => {
            let what = lang
                .say("(in brackets: the error that random arrivals alone would cause)", "起回测（括号内为仅由随机到达造成的误差）");
            writeln!(out, "  {} {} {what}", lang.say("backtest from", "自"), from.date())?;
            let head = lang.say(
                "WAPE %            bias %            MASE              pinball %",
                "WAPE %            偏差 %            MASE              分位损失 %",
            );
            writeln!(out, "    {:24}{head}", "")?;
            accuracy(out, lang.say("this forecast", "本预测"), &compared.model)?;
            accuracy(out, lang.say("four-week mean", "近四周均值"), four_week_mean)?;
            accuracy(out, lang.say("seasonal naive", "季节性朴素预测"), &compared.naive)?;
            if let (Some(answer), Some(path)) = (&compared.answer, &args.answer) {
                accuracy(out, &path.display().to_string(), answer)?;
            }
        }
        None if args.judge == 0 => {}
        None => {
            let what = lang.say("too little history for a backtest", "历史数据不足，无法回测");
            writeln!(out, "  {what}")?;
        }
    }
    if let (true, Some(path)) = (ahead.answered, &args.answer) {
        writeln!(out, "  {} {}", lang.say("forecast taken from", "预测来源"), path.display())?;
    }
    if let Some(until) = known_until(series, ahead.paths.days[0]).filter(|_| args.today) {
        writeln!(out, "  {} {}", lang.say("actuals until", "实际数据截至"), written(until))?;
    }
    let shares: String = QUANTILES.iter().map(|share| format!("{:>7.0} %", share * 100.0)).collect();
    let aht = if aht.is_some() { "    AHT s" } else { "" };
    writeln!(out, "\n  {:18}{}{shares}{aht}", "", right(lang.say("expected", "预计"), 10))?;
    for (at, day) in ahead.paths.days.iter().enumerate() {
        let (expected, quantiles) = ahead.day(at);
        let weekday = lang.say(WEEKDAYS[day.weekday()], WEEKDAYS_ZH[day.weekday()]);
        events.get(day).iter().try_for_each(|name| writeln!(out, "  {}:", tidegate_report::html::visible(name)))?;
        row(out, &format!("{} {weekday}", day.date()), expected, &quantiles, of.day_aht_s(at))?;
        for (interval, expected) in
            ahead.expected[at].iter().enumerate().filter(|_| ahead.model.weekday[weekday_like(*day, events)] > 0.0)
        {
            let begins = written(series.at(*day, interval));
            row(out, &format!("  {}", &begins[11..16]), *expected, &ahead.quantiles[at][interval], of.aht_s(at, interval))?;
        }
    }
    writeln!(out)
}

/// Each event with its factor, except those that stand for another weekday.
pub fn event_factors(events: &std::collections::BTreeMap<String, f64>) -> Vec<String> {
    let own = events
        .iter()
        .filter(|(name, _)| ![WORKING_DAY, DAY_OFF].contains(&name.as_str()) && !name.ends_with(&format!("({DAY_OFF})")));
    own.map(|(name, factor)| format!("{name} ×{factor:.2}")).collect()
}

/// What the model rests on.
fn why(of: &Forecasted<'_>, lang: Lang, out: &mut impl Write) -> Result<()> {
    let model = &of.ahead.model;
    let days = model.weekday.iter().enumerate().map(|(at, factor)| {
        let name = lang.say(WEEKDAYS[at], WEEKDAYS_ZH[at]);
        if *factor > 0.0 { format!("{name} ×{factor:.2}") } else { format!("{name} {}", lang.say("closed", "休息")) }
    });
    writeln!(out, "  {} {:.1}; {}", lang.say("base daily volume", "日基准量"), model.level, days.collect::<Vec<_>>().join(", "))?;
    let events = event_factors(&model.events);
    if !events.is_empty() {
        writeln!(out, "  {} {}", lang.say("events", "事件"), events.join(", "))?;
    }
    let percent = |variance: f64| 100.0 * variance.sqrt();
    writeln!(
        out,
        "  {} {:.1} %, {} {:.1} %",
        lang.say("variation beyond Poisson: per day", "泊松波动之外：每日波动"),
        percent(model.day_variance),
        lang.say("per interval", "每时段波动"),
        percent(model.interval_variance)
    )
}

fn accuracy(out: &mut impl Write, name: &str, of: &Accuracy) -> Result<()> {
    let beside = |figure: f64, floor: f64| format!("{figure:.2} ({floor:.2})");
    let wape = beside(of.wape * 100.0, of.wape_floor * 100.0);
    let bias = format!("{:+.2} (±{:.2})", of.bias * 100.0, of.bias_floor * 100.0);
    let pinball = of.pinball.map_or("-".to_owned(), |loss| beside(loss * 100.0, of.pinball_floor * 100.0));
    writeln!(out, "    {}{wape:18}{bias:18}{:18}{pinball}", left(name, 24), beside(of.mase, of.mase_floor))
}

fn row(out: &mut impl Write, name: &str, expected: f64, quantiles: &[f64; 5], aht_s: Option<f64>) -> Result<()> {
    let quantiles: String = quantiles.iter().chain(&aht_s).map(|value| format!("{value:>9.0}")).collect();
    writeln!(out, "  {}{expected:>10.1}{quantiles}", left(name, 18))
}
