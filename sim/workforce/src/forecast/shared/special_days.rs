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
use tidegate_sim::internal::{hours_changed, leave_out_empty_days, lone_days, one_off_openings};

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
    let mut found: [BTreeSet<DayNumber>; 4] = Default::default();
    for series in history {
        found[0].extend(leave_out_empty_days(series, events, first, has_seasons));
        found[1].extend(one_off_openings(series, events, first).into_keys());
        found[2].extend(lone_days(series, events, first));
        found[3].extend(hours_changed(series, events, first));
    }
    let [empty, one_off, lone, changed] = found.each_ref().map(latest_dates);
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
                "The opening hours changed on {changed}. The forecast still mixes the old hours with the new: it is too low in added hours, and too high in others. Once the new hours have two weeks of history, give only those rows."
            ),
        ],
        Language::Chinese => [
            format!("以下日期通常营业却没有来量，视为临时停业或导出缺失，不予计入：{empty}。会再次出现的日期请列入 --events。"),
            format!("以下日期在通常营业时间之外的来量视为偶发，不予计入：{one_off}。"),
            format!("同一星期几中只有这一天有来量：{lone}。该星期几的预测以它为依据；若属偶发，请删除这一天的行。"),
            format!(
                "营业时间自 {changed} 起有变化。预测仍混合了新旧营业时间：新增时段偏低，其他时段偏高。新营业时间满两周后，请只提供这些行。"
            ),
        ],
    };
    notes.into_iter().zip(found).filter(|(_, days)| !days.is_empty()).map(|(note, _)| note).collect()
}

fn latest_dates(days: &BTreeSet<DayNumber>) -> String {
    let dates = days.iter().skip(days.len().saturating_sub(8)).map(|day| day.date()).collect::<Vec<_>>().join(", ");
    if days.len() > 8 { format!("…, {dates}") } else { dates }
}
