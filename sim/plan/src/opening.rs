//! Weekly opening hours, written as `Mon-Fri 09:00-18:00, Sat 10:00-14:00`.

use serde::{Deserialize, Serialize};
use std::str::FromStr;
use tidegate_sim::calibrate::DayNumber;

const DAY_S: i64 = 86_400;
/// Opening and closing times are multiples of this.
pub(crate) const STEP_S: i64 = 900;
const WEEKDAYS: [(&str, &str); 7] = [
    ("monday", "一"),
    ("tuesday", "二"),
    ("wednesday", "三"),
    ("thursday", "四"),
    ("friday", "五"),
    ("saturday", "六"),
    ("sunday", "日"),
];
const EXPECTED: &str = "write days and times on quarter hours, such as \"Mon-Fri 09:00-18:00, Sat 10:00-14:00\"";
const AMBIGUOUS: &str = "these times could be on a 12-hour clock; write 09:00-17:00 for 9 to 5 in the afternoon, or 09:00-05:00 for \
    hours that end at 5 the next morning";

/// When agents work in a week. Times without days apply to every day, and an end before its start is on the next day.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct OpeningHours {
    text: String,
    /// By quarter hour from Monday at midnight.
    is_open: Vec<bool>,
}

impl OpeningHours {
    /// Whether it is open at a local time in seconds since 1970.
    pub(crate) fn contains(&self, local_s: i64) -> bool {
        let weekday = DayNumber(local_s.div_euclid(DAY_S)).weekday() as i64;
        self.is_open[((weekday * DAY_S + local_s.rem_euclid(DAY_S)) / STEP_S) as usize]
    }

    /// The open seconds of a weekday, from 0 for Monday.
    pub(crate) fn seconds(&self, weekday: usize) -> f64 {
        let day = self.is_open.chunks((DAY_S / STEP_S) as usize).nth(weekday).unwrap_or_default();
        (day.iter().filter(|is_open| **is_open).count() as i64 * STEP_S) as f64
    }

    /// Whether it opens and closes only at multiples of `step_s`.
    pub(crate) fn fits(&self, step_s: i64) -> bool {
        self.is_open.chunks((step_s / STEP_S).max(1) as usize).all(|part| part.iter().all(|is_open| *is_open == part[0]))
    }
}

fn weekday(word: &str) -> Option<usize> {
    WEEKDAYS
        .iter()
        .position(|(english, chinese)| word.len() >= 3 && english.starts_with(word) || word.strip_prefix('周') == Some(chinese))
}

/// A time such as `9`, `09:30` or `24:00`, in steps.
fn step(text: &str) -> Option<usize> {
    let (hours, minutes) = text.trim().split_once(':').unwrap_or((text.trim(), "0"));
    let (hours, minutes) = (usize::from(hours.parse::<u8>().ok()?), minutes.parse::<usize>().ok()?);
    Some(hours * 4 + minutes / 15).filter(|step| minutes < 60 && minutes % 15 == 0 && *step <= 96)
}

impl FromStr for OpeningHours {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut is_open = vec![false; 7 * 96];
        // `Sat, Sun 10-14` names two days for one time, and `Mon 9-12, 13-17` two times for one day.
        let (mut days, mut has_times) = (Vec::new(), false);
        for part in text.to_lowercase().replace(['–', '至', '~'], "-").replace('：', ":").split([',', ';', '，', '；']) {
            let (named, times) = part.split_at(part.find(|letter: char| letter.is_ascii_digit()).unwrap_or(part.len()));
            if !named.trim().is_empty() {
                let (first, last) = named.split_once('-').unwrap_or((named, named));
                let (first, last) = weekday(first.trim()).zip(weekday(last.trim())).ok_or(EXPECTED)?;
                if std::mem::take(&mut has_times) {
                    days.clear();
                }
                days.extend(first..=first + (last + 7 - first) % 7);
            }
            if !times.is_empty() {
                let is_padded = times.split_once('-').is_some_and(|(_, until)| until.trim().starts_with('0'));
                let times = times.split_once('-').and_then(|(from, until)| step(from).zip(step(until)));
                let (from, until) = times.filter(|(from, until)| from != until && *from < 96).ok_or(EXPECTED)?;
                // `9-5` and `1-5`: a start from 1 to 12, and an end that is earlier or has a single digit.
                if !is_padded && (4..52).contains(&from) && until < from.max(40) {
                    return Err(AMBIGUOUS);
                }
                for day in if days.is_empty() { (0..7).collect() } else { days.clone() } {
                    let steps = from..if until < from { until + 96 } else { until };
                    steps.for_each(|step| is_open[(day * 96 + step) % (7 * 96)] = true);
                }
                has_times = true;
            }
        }
        if has_times { Ok(Self { text: text.trim().to_owned(), is_open }) } else { Err(EXPECTED) }
    }
}

impl TryFrom<String> for OpeningHours {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<OpeningHours> for String {
    fn from(hours: OpeningHours) -> Self {
        hours.text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hours(text: &str) -> Option<[f64; 7]> {
        text.parse::<OpeningHours>().ok().map(|open| std::array::from_fn(|weekday| open.seconds(weekday) / 3_600.0))
    }

    #[test]
    fn days_and_times_are_read_as_people_write_them() {
        assert_eq!(hours("Mon-Fri 09:00-17:30, Sat 10-14"), Some([8.5, 8.5, 8.5, 8.5, 8.5, 4.0, 0.0]));
        assert_eq!(hours("Sat, Sunday 9-12, 13-15"), Some([0.0, 0.0, 0.0, 0.0, 0.0, 5.0, 5.0]));
        assert_eq!(hours("周日至周一 22:00-06:00"), Some([8.0, 6.0, 0.0, 0.0, 0.0, 0.0, 2.0]));
        assert_eq!(hours("0-24"), Some([24.0; 7]));
        for wrong in ["", "Mon-Fri", "9-9", "Mon 9-17, Tue", "Mo 9-17", "9:10-17", "9-25", "9"] {
            assert_eq!(hours(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn times_that_could_be_on_a_twelve_hour_clock_are_refused() {
        for text in ["Mon-Fri 9-5", "8:30-5:30", "09:00-5:00", "9-12, 1-5", "12-10"] {
            assert_eq!(text.parse::<OpeningHours>(), Err(AMBIGUOUS), "{text}");
        }
        for (text, open) in [("09:00-05:00", 20.0), ("22-6", 8.0), ("0-8", 8.0), ("9-0", 15.0), ("01:00-05:00", 4.0)] {
            assert_eq!(hours(text), Some([open; 7]), "{text}");
        }
    }
}
