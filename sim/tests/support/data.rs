//! Traces for tests: the generated week in the repository, and the bank's real data from `TIDEGATE_DATA`.

use std::path::{Path, PathBuf};
use tidegate_sim::trace::{Limits, Mode, Report, read_file};

/// A file of the outside data. If it is missing, the test says that it is skipped.
pub fn outside(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("TIDEGATE_DATA").map(|root| Path::new(&root).join(name)).filter(|path| path.exists());
    if path.is_none() {
        println!("SKIPPED: TIDEGATE_DATA names no directory with {name}");
    }
    path
}

/// The bank's record of 16 to 23 May 1999, in twelve columns.
pub fn real_week() -> Option<PathBuf> {
    outside("anonymous-bank-week/anonymous_bank_1999-05-16_to_23.csv.gz")
}

pub fn generated_week() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/bank-1999/generated-week.csv.gz")
}

pub fn is_real(week: &Path) -> bool {
    week != generated_week()
}

/// Runs a test on the generated week, then on the real one.
pub fn on_both_weeks(test: impl Fn(&Path)) {
    for path in std::iter::once(generated_week()).chain(real_week()) {
        println!("on {}", path.display());
        test(&path);
    }
}

pub fn read(path: &Path) -> Report {
    read_file(path, Mode::Lenient, Limits::default()).expect("the trace is readable")
}
