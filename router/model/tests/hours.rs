//! Opening hours: local midnight, weekdays, days that differ, clock changes.

use tidegate_model::Timestamp;
use tidegate_model::hours::Hours;

const HOUR: u64 = 3_600_000;
/// Monday, 14 December 2026, 00:00 UTC.
const MONDAY: u64 = 1_797_206_400_000;

fn office(offsets: Vec<(Timestamp, i32)>) -> Hours {
    let day = vec![(540, 1_080)];
    let week = [day.clone(), day.clone(), day.clone(), day.clone(), day, vec![], vec![]];
    // The Tuesday is a holiday, the Saturday is worked until midnight.
    let holiday = (MONDAY / (24 * HOUR)) as i32 + 1;
    Hours { name: "office".into(), offsets, week, days: vec![(holiday, vec![]), (holiday + 4, vec![(0, 1_440)])] }
}

#[test]
fn weekdays_and_days_that_differ_in_shanghai() {
    let hours = office(vec![(Timestamp(0), 8 * 3_600)]);
    // Local 09:00 is 01:00 UTC, the end is exclusive.
    for (ms, open) in [
        (MONDAY + HOUR - 1, false),
        (MONDAY + HOUR, true),
        (MONDAY + 10 * HOUR - 1, true),
        (MONDAY + 10 * HOUR, false),
        (MONDAY + 25 * HOUR, false),
        (MONDAY + 49 * HOUR, true),
        // Friday 16:00 UTC is Saturday 00:00 there.
        (MONDAY + 112 * HOUR - 1, false),
        (MONDAY + 112 * HOUR, true),
        (MONDAY + 136 * HOUR - 1, true),
        (MONDAY + 136 * HOUR, false),
    ] {
        assert_eq!(hours.is_open(Timestamp(ms)), open, "{} h after Monday", (ms as f64 - MONDAY as f64) / HOUR as f64);
    }
}

#[test]
fn a_clock_change_moves_the_hours() {
    // From Wednesday 00:00 UTC on the clock is an hour ahead.
    let hours = office(vec![(Timestamp(0), 0), (Timestamp(MONDAY + 48 * HOUR), 3_600)]);
    assert!(!hours.is_open(Timestamp(MONDAY + 8 * HOUR)));
    assert!(hours.is_open(Timestamp(MONDAY + 9 * HOUR)));
    assert!(hours.is_open(Timestamp(MONDAY + 56 * HOUR)), "08:00 UTC is 09:00 now");
    assert!(!hours.is_open(Timestamp(MONDAY + 65 * HOUR)));
}
