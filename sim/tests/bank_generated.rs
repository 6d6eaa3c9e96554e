//! The generated week: the example file is what the generator produces, and it resembles the bank's record.

use crate::support::data;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use std::fs::File;
use std::io::{Write, read_to_string};
use std::path::Path;
use tidegate_sim::bank::{BankWeek, Between, STORM_DAY, fit_head_start, generated_week};
use tidegate_sim::kernel::Streams;
use tidegate_sim::trace::{Limits, Mode, read_file};

fn plan(path: &Path) -> BankWeek {
    BankWeek::plan(&data::read(path).rows, &Streams::seeded(1)).expect("the trace has rows")
}

#[test]
fn the_example_file_is_what_the_generator_produces() {
    let (path, text) = (data::generated_week(), generated_week().expect("the built-in policy is valid"));
    if std::env::var_os("TIDEGATE_BLESS").is_some_and(|value| value == "1") {
        let mut packer = GzEncoder::new(File::create(&path).expect("writable"), Compression::best());
        packer.write_all(text.as_bytes()).and_then(|()| packer.try_finish()).expect("written");
    }
    let committed = read_to_string(GzDecoder::new(File::open(&path).expect("the example file"))).expect("gzip");
    assert!(committed == text, "{} is out of date; run this test with TIDEGATE_BLESS=1", path.display());
}

#[test]
fn the_generated_week_has_no_defect_and_follows_its_policy() {
    let rows = read_file(&data::generated_week(), Mode::Strict, Limits::default()).expect("no finding").rows;
    let head_start = fit_head_start(&rows).expect("pairs that can be compared");
    assert!((85..=95).contains(&head_start.from_s), "the policy gives 90 s: {head_start:?}");
    let between = Between::of(&rows);
    let gaps = between.gaps(rows[0].day);
    let mean_s = gaps.iter().sum::<u64>() / gaps.len() as u64 / 1_000;
    assert!((25..65).contains(&mean_s), "wrap-up is drawn with a mean of 55 s, and {mean_s} s is read back");
}

#[test]
fn the_generated_storm_overloads_the_evening() {
    let week = plan(&data::generated_week());
    let hours = &week.day(STORM_DAY).expect("the storm day").hours;
    assert!(hours[22].offered > 7 * hours[19].offered, "{hours:?}");
    assert!(hours[22].abandoned * 4 > hours[22].offered * 3, "{:?}", hours[22]);
}

#[test]
fn each_generated_day_resembles_the_real_one() {
    let Some(path) = data::real_week() else { return };
    let (generated, real) = (plan(&data::generated_week()), plan(&path));
    assert_eq!(generated.days.len(), real.days.len());
    for (generated, real) in generated.days.iter().zip(&real.days) {
        let (ours, theirs) = (generated.counts, real.counts);
        println!("{}\n  generated {ours:?}\n  real      {theirs:?}", real.day);
        assert_eq!(generated.day, real.day);
        // Three standard deviations of a Poisson count.
        assert!(ours.asked.abs_diff(theirs.asked) <= 3 * theirs.asked.isqrt(), "{}: calls", real.day);
        let [ours, theirs] = [ours, theirs].map(|counts| counts.left_waiting as f64 / counts.asked.max(1) as f64);
        assert!((ours - theirs).abs() < 0.1, "{}: abandonment {ours:.3} against {theirs:.3}", real.day);
    }
}
