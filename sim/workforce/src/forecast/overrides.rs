//! A planner's overrides of a forecast's volume and AHT.

use super::rounded;
use super::shared::Volumes;
use crate::error::{Error, Result, check_name, text};
use crate::time::Day;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

const OVERRIDES_MAX: usize = 100;
const NOTE_CHARS_MAX: usize = 200;
const CONTACTS_MAX: f64 = 1e8;
const DAY_MINUTES: u16 = 1_440;

/// Changes the intervals that start in a range of days and times. Overrides apply in their order.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceOverride)]
pub(super) struct Override {
    /// All queues if null.
    pub(super) queue: Option<String>,
    pub(super) first: Day,
    pub(super) last: Day,
    /// Minutes after midnight on each of the days; 0 by default.
    pub(super) from_minute: Option<u16>,
    /// 1440 by default.
    pub(super) until_minute: Option<u16>,
    /// Changes the volume: 20 adds a fifth, and -100 closes.
    pub(super) percent: Option<f64>,
    /// Sets the volume of the whole range, and keeps its shape.
    pub(super) contacts: Option<f64>,
    /// Sets the AHT.
    pub(super) aht_s: Option<f64>,
    /// The reason.
    pub(super) note: Option<String>,
}

/// `queues`, which begin on the day `first`, with the overrides. An error names the override.
pub(super) fn applied(queues: &[Volumes], first: Day, overrides: &[Override]) -> Result<Vec<Volumes>> {
    if overrides.len() > OVERRIDES_MAX {
        return Err(Error::invalid(
            "/overrides",
            text!("A version has at most {OVERRIDES_MAX} overrides", "每个版本最多 {OVERRIDES_MAX} 项人工调整"),
        ));
    }
    let mut queues = queues.to_vec();
    for (at, one) in overrides.iter().enumerate() {
        one.apply(&mut queues, first, &format!("/overrides/{at}"))?;
    }
    Ok(queues)
}

impl Override {
    fn check(&self, pointer: &str) -> Result<()> {
        let invalid = |field: &str, text| Err(Error::invalid(format!("{pointer}/{field}"), text));
        let is_outside = |value: Option<f64>, least: f64, most: f64| value.is_some_and(|value| !(least..=most).contains(&value));
        if self.percent.is_some() && self.contacts.is_some() || self.percent.or(self.contacts).or(self.aht_s).is_none() {
            invalid("percent", text!("Give a percentage or a number of contacts, or an AHT", "请填写百分比或来量，或填写 AHT"))
        } else if is_outside(self.percent, -100.0, 10_000.0) {
            invalid("percent", text!("Choose a change from -100 % to 10,000 %", "调整幅度应在 -100 % 到 10,000 % 之间"))
        } else if is_outside(self.contacts, 0.0, CONTACTS_MAX) {
            invalid("contacts", text!("Choose 0 to {CONTACTS_MAX} contacts", "来量应在 0 到 {CONTACTS_MAX} 之间"))
        } else if is_outside(self.aht_s, 20.0, 10_800.0) {
            invalid("aht_s", text!("Choose an AHT of 20 to 10,800 seconds", "AHT 应在 20 到 10,800 秒之间"))
        } else if self.last < self.first {
            invalid("last", text!("The last day is before the first", "结束日期早于开始日期"))
        } else if !(self.from_minute.unwrap_or(0).saturating_add(1)..=DAY_MINUTES)
            .contains(&self.until_minute.unwrap_or(DAY_MINUTES))
        {
            invalid(
                "until_minute",
                text!("Choose an end after the start, at the latest 24:00", "结束时间应晚于开始时间，且不晚于 24:00"),
            )
        } else {
            self.note.as_ref().map_or(Ok(()), |note| check_name(&format!("{pointer}/note"), note, NOTE_CHARS_MAX))
        }
    }

    fn apply(&self, queues: &mut [Volumes], first: Day, pointer: &str) -> Result<()> {
        self.check(pointer)?;
        let days = first.days_until(self.first)..=first.days_until(self.last);
        let times_s = u32::from(self.from_minute.unwrap_or(0)) * 60..u32::from(self.until_minute.unwrap_or(DAY_MINUTES)) * 60;
        let mut cells = Vec::new();
        for (index, queue) in
            queues.iter().enumerate().filter(|(_, queue)| self.queue.as_ref().is_none_or(|name| *name == queue.name))
        {
            for (day, offered) in queue.offered.iter().enumerate().filter(|(day, _)| days.contains(&(*day as i32))) {
                cells.extend((0..offered.len()).filter(|at| times_s.contains(&queue.start_s(*at))).map(|at| (index, day, at)));
            }
        }
        if cells.is_empty() {
            let text = text!(
                "The forecast has no interval of this queue in these days and times",
                "预测中没有该技能组在这些日期和时间的时段"
            );
            return Err(Error::invalid(pointer, text));
        }
        // A closed day that is opened takes the shape of the other days, or else an even one.
        let own = |&(queue, day, at): &(usize, usize, usize)| queues[queue].offered[day][at];
        if self.percent.is_some_and(|percent| percent > 0.0) && cells.iter().all(|cell| own(cell) <= 0.0) {
            let text = text!(
                "No contacts are forecast at these times; set a number of contacts instead",
                "这些时间没有预计来量；请改为设定来量"
            );
            return Err(Error::invalid(format!("{pointer}/percent"), text));
        }
        let usual = |&(queue, _, at): &(usize, usize, usize)| queues[queue].offered.iter().map(|day| day[at]).sum::<f64>();
        let has_any = |shape: &Vec<f64>| shape.iter().any(|contacts| *contacts > 0.0);
        let shape = Some(cells.iter().map(own).collect())
            .filter(has_any)
            .or_else(|| Some(cells.iter().map(usual).collect()).filter(has_any));
        let shape = shape.unwrap_or_else(|| vec![1.0; cells.len()]);
        let whole: f64 = shape.iter().sum();
        // Rounding errors are carried on, so that the intervals add up to the number that was set.
        let mut carried = 0.0;
        for ((queue, day, at), share) in cells.into_iter().zip(shape) {
            let queue = &mut queues[queue];
            let before = queue.offered[day][at];
            let wanted = self.contacts.map_or(before * (1.0 + self.percent.unwrap_or(0.0) / 100.0), |all| all * share / whole);
            if wanted > CONTACTS_MAX.max(before) {
                return Err(Error::invalid(
                    pointer,
                    text!("An interval would have over {CONTACTS_MAX} contacts", "某个时段的来量将超过 {CONTACTS_MAX}"),
                ));
            }
            let offered = if wanted > 0.0 { rounded(wanted + carried).abs() } else { 0.0 };
            carried += wanted - offered;
            queue.offered[day][at] = offered;
            queue.aht_s[day][at] = self.aht_s.map(|aht_s| (aht_s * 10.0).round() / 10.0).or(queue.aht_s[day][at]);
        }
        Ok(())
    }
}
