//! What a planner should know about a history that the reader accepted: stray dates, names that are nearly equal, a repeated hour.

use super::day_of;
use super::shared::Queues;
use crate::error::{Text, text};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_sim::calibrate::DayNumber;

/// A longer time without contacts is named.
const GAP_DAYS_MAX: i64 = 31;
/// So few last days after so long a gap are a mistyped date, which would move the whole forecast.
const STRAY_DAYS_MAX: usize = 2;
const STRAY_GAP_DAYS_MIN: i64 = 180;
const LISTED_MAX: usize = 5;

fn days_with_contacts(queues: &Queues) -> Vec<DayNumber> {
    let days = queues.iter().flat_map(|(series, _)| &series.days).filter(|(_, counts)| counts.iter().any(|count| *count > 0.0));
    days.map(|(day, _)| *day).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Why the history's last days cannot be believed.
pub(super) fn stray_end(queues: &Queues) -> Option<Text> {
    let days: BTreeSet<DayNumber> = queues.iter().flat_map(|(series, _)| series.days.keys().copied()).collect();
    let last: Vec<DayNumber> = days.into_iter().rev().take(STRAY_DAYS_MAX + 1).collect();
    let pair = last.windows(2).rfind(|pair| pair[0].0 - pair[1].0 >= STRAY_GAP_DAYS_MIN)?;
    let (stray, before) = (day_of(pair[0]), day_of(pair[1]));
    Some(text!(
        "The rows of {stray} come long after all others, which end on {before}. Correct their date, or delete them.",
        "{stray} 的行远晚于其他各行（截至 {before}）。请更正其日期，或删除这些行。"
    ))
}

/// Long gaps, and queues whose names differ only in case or punctuation.
pub(super) fn doubts(queues: &Queues) -> Vec<Text> {
    let days = days_with_contacts(queues);
    let gaps = days.windows(2).filter(|pair| pair[1].0 - pair[0].0 > GAP_DAYS_MAX).take(LISTED_MAX).map(|pair| {
        let (before, after) = (day_of(pair[0]), day_of(pair[1]));
        text!(
            "There are no contacts between {before} and {after}; check these dates.",
            "{before} 与 {after} 之间没有会话；请检查这些日期。"
        )
    });
    let mut by_letters: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (series, _) in queues {
        let letters = series.id.to_lowercase().chars().filter(|letter| letter.is_alphanumeric()).collect();
        by_letters.entry(letters).or_default().push(&series.id);
    }
    let alike = by_letters.values().filter(|names| names.len() > 1).take(LISTED_MAX).map(|names| {
        let (one, other) = (names[0], names[1]);
        text!(
            "“{one}” and “{other}” are two queues. If they are the same, spell them alike in the file.",
            "“{one}”与“{other}”被视为两个技能组。如为同一个，请在文件中统一写法。"
        )
    });
    gaps.chain(alike).collect()
}

pub(super) fn repeated_hour(day: DayNumber) -> Text {
    let day = day_of(day);
    text!(
        "The clocks went back on {day}. The repeated hour counts once, with the mean of its two volumes, so that day's total is lower than the sum of its rows.",
        "{day} 夏令时结束。重复的一小时只计一次，取两次来量的平均值，因此当天的合计低于各行之和。"
    )
}

/// Some reporting tools save a web page or XML under the name .xls.
pub(super) fn markup(bytes: &[u8]) -> Option<Text> {
    let first = bytes.iter().take(1_024).find(|byte| byte.is_ascii_graphic());
    (first == Some(&b'<')).then(|| {
        text!(
            "This is a web page or XML, whatever its name says. Open it in a spreadsheet, and save it as .xlsx or .csv.",
            "该文件实际上是网页或 XML。请用电子表格软件打开，另存为 .xlsx 或 .csv。"
        )
    })
}
