//! Every estimate lies strictly inside its interval, unless it sits at a limit of its own range.

use serde_json::Value;
use std::path::Path;
use tidegate_sim::calibrate::read::{Limits, ReadReport, read_bank};
use tidegate_sim::calibrate::{DayNumber, Estimate, History, calibrate};
use tidegate_sim::kernel::Streams;

/// Appends every estimate that is outside its interval or at an end of it, and returns how many were checked.
fn check(value: &Value, path: &str, faults: &mut Vec<String>) -> usize {
    let mut checked = 0;
    let estimate = ["value", "survival", "seconds"].iter().find_map(|key| value[key].as_f64());
    if let (Some(estimate), Some(ends)) = (estimate, value["ci95"].as_array()) {
        let [low, high] = [0, 1].map(|end| ends[end].as_f64().unwrap_or(f64::NAN));
        let is_at = |limit: f64, end: f64| estimate.to_bits() == limit.to_bits() && end.to_bits() == limit.to_bits();
        if !((low < estimate || is_at(0.0, low)) && (estimate < high || is_at(1.0, high)) && low < high) {
            faults.push(format!("{path}: {estimate} [{low}, {high}]"));
        }
        checked += 1;
    }
    match value {
        Value::Object(fields) => fields.iter().for_each(|(key, field)| checked += check(field, &format!("{path}.{key}"), faults)),
        Value::Array(items) => items.iter().for_each(|item| checked += check(item, path, faults)),
        _ => {}
    }
    checked
}

#[test]
fn short_logs_give_estimates_inside_their_intervals() {
    let mut log = History::default();
    let week = Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/bank-1999/generated-week.csv.gz");
    read_bank(&week, Limits::default(), &mut log).expect("the example");
    let first = log.days().next().expect("days").0;
    let mut faults = Vec::new();
    // The eighth day is the first weekday to occur twice.
    for days in [1, 2, 8] {
        let tally = log.tally_before(DayNumber(first.0 + days), 1_800);
        let fitted = calibrate(tally, 1_800, ReadReport::default(), &Streams::seeded(1)).expect("contacts");
        assert_eq!(fitted.arrivals.busyness.is_some(), days == 8);
        assert!(check(&serde_json::to_value(&fitted).expect("JSON"), &format!("{days} days"), &mut faults) > 50);
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn none_and_all_are_inside_their_intervals() {
    for n in 1..2_000 {
        assert!(Estimate::share(0, n).covers(0.0) && Estimate::share(n, n).covers(1.0), "{n}");
    }
}
