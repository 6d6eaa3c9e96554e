//! Days that are unlike others: a planner's events, public holidays, and those that break the history's weekly pattern.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use tidegate_exchange::intake::ReadError;
use tidegate_exchange::problem::{Language, Problem};
use tidegate_exchange::table::Table;
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::forecast::core::Events;
use tidegate_sim::forecast::holidays::Calendar;
use tidegate_sim::forecast::series::Series;
use tidegate_sim::forecast::{disagreeing_days, hours_changed, leave_out_empty_days, level_changes, lone_days, one_off_openings};

/// Earlier incidents hardly bear on a forecast, so they are not named.
const INCIDENT_DAYS: i64 = 70;
const DATE: &[&str] = &["ds", "date", "day", "日期"];
const EVENT: &[&str] = &["event", "name", "holiday", "事件", "活动", "节日", "名称"];
/// The possible names of each column of a table of events.
pub const EVENT_COLUMNS: [&[&str]; 2] = [DATE, EVENT];

/// Reads a table of events, one a day.
pub fn events_of(table: &mut Table<'_>) -> Result<Events, ReadError> {
    let (date, event) = (table.require(DATE)?, table.require(EVENT)?);
    let mut events = Events::new();
    while let Some(row) = table.next_row()? {
        let day = row.date(date)?.and_then(|day| DayNumber::of_date(&day.to_string()));
        let day = day.ok_or_else(|| row.fault(date, Problem::Missing))?;
        let name = row.text(event)?.ok_or_else(|| row.fault(event, Problem::Missing))?;
        if events.insert(day, name.to_owned()).is_some() {
            return Err(row.fault(date, Problem::Overlap).into());
        }
    }
    Ok(events)
}

/// Adds a country's holidays to the events, and returns what had to be assumed.
pub fn add_holidays<'a>(
    calendar: Option<Calendar>,
    events: &mut Events,
    history: impl Iterator<Item = &'a Series>,
    ahead: RangeInclusive<DayNumber>,
    lang: impl Into<Language>,
) -> Vec<String> {
    let Some(calendar) = calendar else { return Vec::new() };
    let assumed = calendar.add_to(events, &history.flat_map(|series| series.days.keys().copied()).collect(), ahead);
    let unseen = Vec::from_iter(assumed.unseen).join(", ");
    let years = assumed.incomplete_years.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let notes = match lang.into() {
        Language::English => [
            format!("These holidays are not in the history, and are forecast like a Sunday: {unseen}."),
            format!("The days off and make-up days of {years} are not known in full; add them with --events."),
        ],
        Language::Chinese => [
            format!("以下节假日未在历史数据中出现，按周日预测：{unseen}。"),
            format!("{years} 年的放假和调休安排不完整；请用 --events 补充。"),
        ],
    };
    notes.into_iter().zip([unseen, years]).filter(|(_, list)| !list.is_empty()).map(|(note, _)| note).collect()
}

/// Leaves out the empty days of open weekdays before `first`, and names them and whatever else breaks the weekly pattern.
pub fn irregular_days<'a>(
    history: impl Iterator<Item = &'a mut Series>,
    events: &Events,
    first: DayNumber,
    has_seasons: bool,
    lang: impl Into<Language>,
) -> Vec<String> {
    let mut found: [BTreeSet<DayNumber>; 5] = Default::default();
    for series in history {
        found[0].extend(leave_out_empty_days(series, events, first, has_seasons));
        found[1].extend(one_off_openings(series, events, first).into_keys());
        found[2].extend(lone_days(series, events, first));
        // The long-range model does not follow new hours.
        if let Some(hours) = hours_changed(series, events, first) {
            found[if hours.are_followed && !has_seasons { 4 } else { 3 }].insert(hours.first);
        }
    }
    let [empty, one_off, lone, changed, followed] = found.each_ref().map(latest_dates);
    let notes = match lang.into() {
        Language::English => [
            format!(
                "Days without contacts on a weekday that is usually open are taken as closures or gaps in the export, and left out: {empty}. List those that will recur in --events."
            ),
            format!("Contacts outside the usual opening hours are taken as one-offs, and left out: {one_off}."),
            format!(
                "Only one day of its weekday had contacts: {lone}. The forecast for that weekday rests on it; if it was a one-off, remove its rows."
            ),
            format!(
                "The opening hours changed on {changed}. The forecast still mixes the old hours with the new: it is too low in added hours, and too high in others. If the change is to stay, give only the rows since."
            ),
            format!("The opening hours changed on {followed}. The forecast keeps to the new hours."),
        ],
        Language::Chinese => [
            format!("以下日期通常营业却没有来量，视为临时停业或导出缺失，不予计入：{empty}。会再次出现的日期请列入 --events。"),
            format!("以下日期在通常营业时间之外的来量视为偶发，不予计入：{one_off}。"),
            format!("同一星期几中只有这一天有来量：{lone}。该星期几的预测以它为依据；若属偶发，请删除这一天的行。"),
            format!(
                "营业时间自 {changed} 起有变化。预测仍混合了新旧营业时间：新增时段偏低，其他时段偏高。若变化将持续，请只提供此后的行。"
            ),
            format!("营业时间自 {followed} 起有变化。预测按新的营业时间计算。"),
        ],
    };
    notes.into_iter().zip(found).filter(|(_, days)| !days.is_empty()).map(|(note, _)| note).collect()
}

/// The incidents that a queue's forecast leaves out, and how its level moves.
pub fn level_notes(series: &Series, events: &Events, first: DayNumber, lang: impl Into<Language>) -> Vec<String> {
    let lang = lang.into();
    let (incidents, trend) = level_changes(series, events, first);
    let queue = &series.id;
    let incidents = incident_note(series, incidents.range(DayNumber(first.0 - INCIDENT_DAYS)..), lang);
    let pairs = disagreeing_days(series, events, first).into_iter().map(|days| days.map(DayNumber::date).join(" / "));
    let pairs = Some(pairs.collect::<Vec<_>>().join(", ")).filter(|pairs| !pairs.is_empty()).map(|pairs| match lang {
        Language::English => format!(
            "{queue}: these days are far apart, and their weekday is forecast between them: {pairs}. List an unusual one in --events."
        ),
        Language::Chinese => format!("{queue}：以下日期的来量相差很大，该星期的预测介于两者之间：{pairs}。反常的日期请列入 --events。"),
    });
    let growth = Some(100.0 * libm::expm1(trend.weekly)).filter(|percent| percent.abs() >= 0.05).map(|percent| match lang {
        Language::English => {
            format!("{queue}: the volume changes by {percent:+.1} % a week. The forecast goes on with that, and its band widens.")
        }
        Language::Chinese => format!("{queue}：来量每周变化 {percent:+.1} %。预测延续这一趋势，区间随之变宽。"),
    });
    let step = trend.step.map(|(day, size)| (day.date(), 100.0 * (size - 1.0))).map(|(day, percent)| match lang {
        Language::English => {
            format!("{queue}: the volume changed by {percent:+.0} % on {day}. The forecast stays at the new level; if that was a sale or a holiday, list its days in --events.")
        }
        Language::Chinese => format!("{queue}：来量自 {day} 起变化 {percent:+.0} %。预测保持在新的水平；若属促销或假期，请将这些日期列入 --events。"),
    });
    let unsettled = trend.unsettled.filter(|_| step.is_none()).map(|size| 100.0 * (size - 1.0)).map(|percent| match lang {
        Language::English => format!(
            "{queue}: the last week or two differ by {percent:+.0} % from the weeks before. The forecast may lie anywhere between, and \
             its band widens. If that was a holiday or a sale, list those days in --events."
        ),
        Language::Chinese => format!(
            "{queue}：最近一两周的来量与此前相差 {percent:+.0} %。预测可能介于两者之间，区间随之变宽。若属假期或促销，请将这些日期列入 --events。"
        ),
    });
    [incidents, pairs, growth, step, unsettled].into_iter().flatten().collect()
}

/// Names incidents, each with its usual contacts.
pub fn incident_note<'a>(
    series: &Series,
    incidents: impl Iterator<Item = (&'a DayNumber, &'a f64)>,
    lang: impl Into<Language>,
) -> Option<String> {
    let lang = lang.into();
    let queue = &series.id;
    let latest = incidents.map(|(day, usual)| {
        let came = series.total(*day).unwrap_or(0.0);
        format!("{} ({came:.0} / {usual:.0})", day.date())
    });
    let days = latest.collect::<Vec<_>>().join(", ");
    (!days.is_empty()).then(|| match lang {
        Language::English => format!(
            "{queue}: these days are taken as incidents, and left out (contacts / usual): {days}. List those that will recur in --events."
        ),
        Language::Chinese => format!("{queue}：以下日期视为突发事件，不予计入（实际 / 通常来量）：{days}。会再次出现的日期请列入 --events。"),
    })
}

fn latest_dates(days: &BTreeSet<DayNumber>) -> String {
    let dates = days.iter().skip(days.len().saturating_sub(8)).map(|day| day.date()).collect::<Vec<_>>().join(", ");
    if days.len() > 8 { format!("…, {dates}") } else { dates }
}
