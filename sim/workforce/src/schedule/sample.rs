//! A published week for unit tests, made without the solver.

use super::clock::TimeOfDay;
use super::records::{self, Published};
use super::solve::blank;
use super::types::{Activity, ActivityKind, Member, Schedule, Shift};
use crate::centre::PersonId;
use crate::context::Context;
use crate::forecast;
use crate::time::{Day, HOUR_MS};

/// Stores a published week with these shifts: person, day of the week from 0, start and hours. A shift of six hours or more has a
/// meal of 30 minutes after four hours. The first queue gets 10 contacts every half hour from 08:00 to 18:00.
pub(crate) fn sample(cx: &Context, zone: &str, week: &str, shifts: &[(&str, i32, &str, i32)]) -> Schedule {
    let week: Day = week.parse().unwrap();
    let queue = cx.centre.as_ref().map_or_else(|| "support".to_owned(), |centre| centre.policy().unwrap().queues[0].name.clone());
    let mut schedule = blank(cx, &forecast::sample(cx, zone, week, 7, &[(queue.as_str(), 10.0)]), week).unwrap();
    records::complete(cx, &mut schedule, false).unwrap();
    schedule.required = schedule.demand.queues[0].offered.iter().map(|offered| if *offered > 0.0 { 3.0 } else { 0.0 }).collect();
    for &(person, day, start, hours) in shifts {
        let person = PersonId(person.to_owned());
        if schedule.member(&person).is_none() {
            let kind = schedule.numbered.first().expect("the contact centre has this person").clone();
            schedule.people.push(Member { id: person.clone(), name: person.0.clone(), ..kind });
        }
        let start_ms = TimeOfDay::try_from(start.to_owned()).unwrap().on(week.plus(day), &schedule.time_zone());
        let meal_ms = start_ms + 4 * HOUR_MS;
        let meal = Activity { kind: ActivityKind::Meal, start_ms: meal_ms, end_ms: meal_ms + HOUR_MS / 2, is_paid: false };
        let (shift_type, activities) =
            (schedule.settings.shift_types[0].name.clone(), (hours >= 6).then_some(meal).into_iter().collect());
        let end_ms = start_ms + i64::from(hours) * HOUR_MS;
        schedule.add(Shift { id: 0, person, shift_type, start_ms, end_ms, activities, is_locked: false });
    }
    let published =
        Published(Schedule { version: 1, published_ms: Some(cx.now_ms), first_published_ms: Some(cx.now_ms), ..schedule });
    cx.store.put(&week.to_string(), 0, &published).unwrap();
    records::published(cx, week).unwrap().unwrap()
}
