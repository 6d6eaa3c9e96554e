//! The Forecast step: a history file and the tenant's events become a stored version.

use super::data::{self, Data, Made, texts};
use super::events::{self, EVENTS_FILE};
use super::holidays::with_names;
use super::shared::{Forecasted, Queues, Volumes, add_holidays, describe_log, irregular_days, judged, level_notes};
use super::versions::{self, Backtest, Base, Spread};
use super::{backtest, day_of, number_of, option, own, rounded};
use crate::context::Context;
use crate::error::{Error, Result, Text, check_name, text};
use crate::jobs::{Job, Progress};
use crate::operation::{Operation, Request, post};
use crate::time::Day;
use serde::Deserialize;
use std::collections::BTreeSet;
use tidegate_handler::Versioned;
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::forecast::ahead::{Ahead, Question};
use tidegate_sim::forecast::aht::AhtModel;
use tidegate_sim::forecast::core::{Events, Model};
use tidegate_sim::forecast::holidays::Calendar;
use tidegate_sim::kernel::Streams;
use tidegate_sim::run::Crew;
use utoipa::ToSchema;

/// Whole weeks, so that FTE are not biased, and always with one from Monday to Sunday.
const USUAL_DAYS: u16 = 14;
pub(super) const DAYS_MAX: u16 = 92;
/// Queues × days × intervals a day.
pub(super) const INTERVALS_MAX: usize = 40_000;
/// How long after its history a forecast may begin.
const LEAD_DAYS_MAX: i32 = 366;
/// The command's defaults.
const SEED: u64 = 1;
const SAMPLES: usize = 1_000;
const BACKTEST_WEEKS: u16 = 4;
/// A queue with more intervals than this gets a fifth of the sample paths, which are all in memory.
const FULLY_SAMPLED_MAX: usize = 5_000;

pub(super) fn operations() -> Vec<Operation> {
    vec![
        post("forecasts", create)
            .named("createWorkforceForecast", "Make a forecast")
            .says("The job's result has the new version's `id`.")
            .audited("workforce.forecast.create"),
    ]
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceForecastRequest)]
struct Wanted {
    /// The id of a history file.
    data: String,
    name: Option<String>,
    /// By default the day after the history. Only earlier days are used.
    first: Option<Day>,
    /// 1 to 92; 14 by default.
    days: Option<u16>,
    /// By default all that have enough history.
    #[serde(default)]
    queues: Vec<String>,
    /// Whether the file is itself the forecast, to be taken as it is. `first`, `days` and `queues` then do not apply.
    #[serde(default)]
    is_own: bool,
}

fn create(cx: &Context, _: &Request, wanted: Wanted) -> Result<Job> {
    let data = data::require(cx, &wanted.data).map_err(|error| error.at("/data"))?;
    let last = data.value.found.last.ok_or_else(|| {
        Error::invalid(
            "/data",
            text!("The history file cannot be read; correct it in the Data step", "无法读取历史数据文件；请在“数据”步骤中更正"),
        )
    })?;
    let first = wanted.first.unwrap_or(last.plus(1));
    let days = wanted.days.unwrap_or(USUAL_DAYS);
    if !(1..=DAYS_MAX).contains(&days) {
        return Err(Error::invalid("/days", text!("Choose 1 to {DAYS_MAX} days", "请选择 1 到 {DAYS_MAX} 天")));
    }
    if last.days_until(first) > LEAD_DAYS_MAX {
        let text = text!(
            "Begin within {LEAD_DAYS_MAX} days of the history's end on {last}",
            "开始日期应在历史数据结束（{last}）后 {LEAD_DAYS_MAX} 天内"
        );
        return Err(Error::invalid("/first", text));
    }
    if let Some(name) = &wanted.name {
        check_name("/name", name, versions::NAME_CHARS_MAX)?;
    }
    cx.spawn("forecast", move |cx: &Context, progress: &Progress| {
        let mut base =
            if wanted.is_own { own::take(cx, progress, &data)? } else { make(cx, progress, &data, &wanted.queues, first, days)? };
        progress.check()?;
        let name = wanted.name.unwrap_or_else(|| format!("{} – {}", base.first, base.first.plus(i32::from(base.days) - 1)));
        let overrides = versions::inherited(cx, &mut base)?;
        Ok(Made { id: versions::add(cx, name, &base, overrides)? })
    })
}

/// A history with its events, as the command prepares it.
struct Prepared {
    queues: Queues,
    events: Events,
    notes: Vec<Text>,
}

impl Prepared {
    fn new(queues: &Queues, own: &Events, calendar: Option<Calendar>, first: DayNumber, days: u16) -> Self {
        let in_language = |language| {
            let (mut queues, mut events) = (queues.clone(), own.clone());
            let ahead = first..=DayNumber(first.0 + i64::from(days) - 1);
            let mut notes = add_holidays(calendar, &mut events, queues.iter().map(|(series, _)| series), ahead, language);
            notes.extend(irregular_days(queues.iter_mut().map(|(series, _)| series), &events, first, false, language));
            notes.extend(queues.iter().flat_map(|(series, _)| level_notes(series, &events, first, language)));
            (queues, events, notes)
        };
        // The notes name the command's option.
        let on_page = |note: String| {
            note.replace("with --events", "as events")
                .replace("in --events", "as events")
                .replace(" --events ", "事件")
                .replace(" --events", "事件")
        };
        let notes = texts(|language| in_language(language).2.into_iter().map(|note| with_names(on_page(note), language)).collect());
        let (queues, events, _) = in_language(crate::error::Language::English);
        Self { queues, events, notes }
    }
}

fn make(cx: &Context, progress: &Progress, data: &Versioned<Data>, names: &[String], first: Day, days: u16) -> Result<Base> {
    progress.stage(text!("Reading the history", "正在读取历史数据"));
    let mut read = data::history(cx, data, &|| progress.stopped())?;
    let all = read.queues.len();
    if let Some(at) = names.iter().position(|name| read.queues.iter().all(|(series, _)| series.id != *name)) {
        return Err(Error::invalid(format!("/queues/{at}"), text!("The history has no such queue", "历史数据中没有该技能组")));
    }
    read.queues.retain(|(series, _)| names.is_empty() || names.contains(&series.id));
    let special = events::saved(cx)?.days;
    let (own, calendar, begin) = (special.read()?, special.calendar()?, number_of(first));

    let mut short: Vec<String> = Vec::new();
    let Prepared { queues, events, mut notes } = loop {
        progress.check()?;
        let prepared = Prepared::new(&read.queues, &own, calendar, begin, days);
        let unfit = prepared.queues.iter().filter(|(series, _)| Model::fit(series, &prepared.events, begin).is_none());
        let before = short.len();
        short.extend(unfit.map(|(series, _)| series.id.clone()));
        if short.len() == before {
            break prepared;
        }
        read.queues.retain(|(series, _)| !short.contains(&series.id));
    };
    let Some(interval_s) = queues.first().map(|(series, _)| series.step_s) else {
        return Err(Error::refused(text!(
            "No queue has eight complete days with contacts before {first}. Add history, or count missing rows as no contacts in the Data step. If the file is a forecast already, use it as one",
            "{first} 之前没有技能组具备八个有来量的完整日。请补充历史数据，或在“数据”步骤中把缺少的行按无来量计。若该文件本身就是预测，请直接用作预测"
        )));
    };
    if !short.is_empty() {
        let short = short.join(", ");
        notes.push(text!(
            "Left out, because they have fewer than eight complete days with contacts: {short}.",
            "以下技能组有来量的完整日不足八天，未予预测：{short}。"
        ));
    }
    if queues.iter().any(|(series, _)| series.step_s != interval_s) {
        let text = text!(
            "The queues have intervals of different lengths; choose those of one length",
            "各技能组的时段长度不同；请选择时段长度相同的技能组"
        );
        return Err(Error::invalid("/queues", text));
    }
    let sizes = || queues.iter().map(|(series, _)| series.intervals() * usize::from(days));
    let size: usize = sizes().sum();
    if size > INTERVALS_MAX {
        let text = text!(
            "These are {size} intervals, more than {INTERVALS_MAX}; choose fewer days or queues",
            "共 {size} 个时段，超过 {INTERVALS_MAX} 个；请减少天数或技能组"
        );
        return Err(Error::invalid("/days", text));
    }
    let samples = if sizes().any(|size| size > FULLY_SAMPLED_MAX) { SAMPLES / 5 } else { SAMPLES };

    if let Some(log) = &read.log {
        progress.stage(text!("Fitting the agents", "正在拟合坐席行为"));
        read.descriptions = describe_log(log, &read.log_channels, data.value.reading.chat, progress).map_err(backtest::refused)?;
    }
    progress.stage(text!("Forecasting", "正在预测"));
    let streams = Streams::seeded(SEED);
    let (mut volumes, mut spreads, mut unseen) = (Vec::new(), Vec::new(), BTreeSet::new());
    for (series, handled) in &queues {
        progress.check()?;
        progress.set(volumes.len() as u64, queues.len() as u64);
        let question = Question {
            series,
            events: &events,
            first: begin,
            days: days.into(),
            begun: false,
            answer: None,
            paths: samples,
            streams: &streams,
        };
        let forecast = Forecasted {
            series,
            ahead: Ahead::of(&question).map_err(Error::internal)?,
            aht: AhtModel::fit_with_events(handled, series, &events, begin),
            judged: judged(series, |day| day < begin, BACKTEST_WEEKS, &events, None, &streams),
        };
        unseen.extend(forecast.unseen_events(&events));
        volumes.push(Volumes::of(&forecast, &read.descriptions, &events));
        spreads.push(spread(&forecast));
    }
    notes.extend(unseen.into_iter().map(|name| {
        text!(
            "“{name}” never occurred in the history, so it is forecast as an ordinary day. Add an override for its effect.",
            "“{name}”从未在历史数据中出现，按普通日预测。请为其影响添加人工调整。"
        )
    }));

    let mut args = data.value.args();
    args.extend(option("begin", first).into_iter().chain(option("days", days)));
    args.extend(queues.iter().filter(|_| queues.len() < all).flat_map(|(series, _)| option("queue", &series.id)));
    args.extend(special.events.iter().take(1).flat_map(|_| option("events", EVENTS_FILE)));
    args.extend(special.holidays.iter().flat_map(|country| option("holidays", country)));
    args.extend((samples != SAMPLES).then(|| option("samples", samples)).into_iter().flatten());
    args.extend(["-o", output_name(&data.value.name)].map(str::to_owned));
    let ahead = events.range(begin..DayNumber(begin.0 + i64::from(days)));
    Ok(Base {
        zone: data.value.reading.zone.clone(),
        first,
        days,
        data: data.key.clone(),
        data_name: data.value.name.clone(),
        is_from_node: data.value.is_from_node,
        events_ahead: ahead.map(|(day, name)| (day_of(*day), name.clone())).collect(),
        special,
        args,
        notes,
        volumes,
        spreads,
    })
}

/// The command refuses to overwrite its input.
fn output_name(input: &str) -> &'static str {
    if input.eq_ignore_ascii_case("forecast.csv") { "forecast-new.csv" } else { "forecast.csv" }
}

fn spread(forecast: &Forecasted<'_>) -> Spread {
    let quantile = |at: usize| forecast.ahead.quantiles.iter().map(|day| day.iter().map(|of| rounded(of[at])).collect()).collect();
    let backtest = forecast.judged.as_ref().map(|judged| Backtest {
        from: day_of(judged.from),
        wape: judged.compared.model.wape,
        wape_floor: judged.compared.model.wape_floor,
        bias: judged.compared.model.bias,
        four_week_mean_wape: judged.four_week_mean.wape,
    });
    // JSON has no NaN.
    let backtest = backtest.filter(|of| (of.wape + of.wape_floor + of.bias + of.four_week_mean_wape).is_finite());
    Spread { low: quantile(0), high: quantile(4), backtest }
}
