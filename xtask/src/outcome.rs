//! Judges a part by its exit status and its log: how many checks passed, failed and were skipped.
//!
//! A test or a part that cannot run prints a line that starts with `SKIPPED: `. Test runners count such a test as passed;
//! here it is counted as skipped, and under CI as failed unless [`Rules::allows`] it.

use std::ops::AddAssign;

/// What the environment decides about skips.
#[derive(Clone, Copy)]
pub struct Rules {
    pub ci: bool,
    /// Whether `TIDEGATE_DATA` is set.
    pub has_data: bool,
}

impl Rules {
    /// The list of allowed skips.
    fn allows(self, reason: &str) -> bool {
        // Outside data may not be committed, so a clone can lack it. A directory that is named must be complete.
        (reason.contains("TIDEGATE_DATA") && !self.has_data)
            // Miri exists for nightly compilers only, and the toolchain is pinned to a stable one.
            || reason.contains("no miri component")
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    pub passed: u32,
    pub failed: u32,
    pub skipped: u32,
}

impl AddAssign for Counts {
    fn add_assign(&mut self, other: Self) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.skipped += other.skipped;
    }
}

impl std::fmt::Display for Counts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} passed, {} failed, {} skipped", self.passed, self.failed, self.skipped)
    }
}

/// The result of one part.
pub struct Outcome {
    pub counts: Counts,
    /// A line for each skip, and for each failure that the log itself does not show.
    pub notes: Vec<String>,
}

impl Outcome {
    /// A part that `runs_tests` counts them and must find some; any other part counts as one check.
    pub fn judge(log: &str, succeeded: bool, runs_tests: bool, rules: Rules) -> Self {
        let (mut counts, skips) = read(log);
        let mut notes = Vec::new();
        if !runs_tests {
            counts = Counts { passed: succeeded.into(), ..Counts::default() };
        } else if succeeded && counts.passed == 0 && skips.is_empty() {
            counts.failed += 1;
            notes.push("ran no test".to_owned());
        }
        if !succeeded {
            counts.failed = counts.failed.max(1);
        }
        for skip in skips {
            counts.passed = counts.passed.saturating_sub(skip.counted_as_passed.into());
            if rules.ci && !skip.reasons.iter().all(|reason| rules.allows(reason)) {
                counts.failed += 1;
                notes.push(format!("skip not allowed in CI: {}{}", skip.test, skip.reasons.join("; ")));
            } else {
                counts.skipped += 1;
                notes.push(format!("skipped: {}{}", skip.test, skip.reasons.join("; ")));
            }
        }
        Self { counts, notes }
    }

    pub fn word(&self) -> &'static str {
        match self.counts {
            Counts { failed: 1.., .. } => "FAILED",
            Counts { passed: 0, .. } => "SKIPPED",
            _ => "ok",
        }
    }
}

struct Skip {
    /// `name: ` when the log tells which test it was.
    test: String,
    reasons: Vec<String>,
    counted_as_passed: bool,
}

/// Sums the closing lines of nextest, libtest and pytest. Nextest indents what a test prints, libtest's lines included.
fn read(log: &str) -> (Counts, Vec<Skip>) {
    let mut counts = Counts::default();
    let mut skips: Vec<Skip> = Vec::new();
    let mut test = String::new();
    // Ignored tests that another part runs.
    let mut assigned = 0;
    for line in log.lines() {
        let trimmed = line.trim_start();
        if let Some(reason) = trimmed.strip_prefix("SKIPPED: ") {
            match skips.last_mut().filter(|skip| !test.is_empty() && skip.test == test) {
                Some(skip) => skip.reasons.push(reason.to_owned()),
                None => skips.push(Skip { test: test.clone(), reasons: vec![reason.to_owned()], counted_as_passed: true }),
            }
        } else if let Some(reason) = line.strip_prefix("SKIPPED ") {
            // One of pytest's own skips.
            skips.push(Skip { test: String::new(), reasons: vec![reason.to_owned()], counted_as_passed: false });
        } else if ["... ignored, long tier", "... ignored, needs a peer"].iter().any(|end| line.ends_with(end)) {
            assigned += 1;
        } else if let Some(name) = line.strip_prefix("---- ").and_then(|rest| rest.strip_suffix(" stdout ----")) {
            test = format!("{name}: ");
        } else if ["PASS [", "LEAK [", "FAIL ["].iter().any(|status| trimmed.starts_with(status)) {
            test = format!("{}: ", trimmed.rsplit(' ').next().unwrap_or_default());
        } else if trimmed.starts_with("Summary [")
            || line.starts_with("test result: ")
            || (line.starts_with("==") && line.contains(" in "))
        {
            test.clear();
            counts.passed += number_before(line, "passed");
            counts.failed += number_before(line, "failed") + number_before(line, "timed");
            let unassigned = number_before(line, "ignored").saturating_sub(std::mem::take(&mut assigned));
            let ignored = (0..unassigned).map(|_| vec!["an ignored test".to_owned()]);
            skips.extend(ignored.map(|reasons| Skip { test: String::new(), reasons, counted_as_passed: false }));
        }
    }
    (counts, skips)
}

/// Whether cargo reports with this line that a build or a test binary failed. A binary that crashes prints no counts.
pub(crate) fn is_cargo_error(line: &str) -> bool {
    line.starts_with("error: could not compile") || (line.starts_with("error: ") && line.contains("test failed, to rerun"))
}

fn number_before(line: &str, word: &str) -> u32 {
    let words: Vec<_> = line.split([' ', ',', ';']).collect();
    words.windows(2).find(|pair| pair[1] == word).and_then(|pair| pair[0].parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOCAL: Rules = Rules { ci: false, has_data: false };
    const CI: Rules = Rules { ci: true, has_data: false };

    fn counts(log: &str, succeeded: bool, runs_tests: bool, rules: Rules) -> (u32, u32, u32) {
        let Counts { passed, failed, skipped } = Outcome::judge(log, succeeded, runs_tests, rules).counts;
        (passed, failed, skipped)
    }

    #[test]
    fn a_skip_in_pytest_is_counted_and_fails_ci() {
        let log = "SKIPPED test_a.py::test_b - Skipped: no helm\n=== 2 passed, 1 skipped in 1.00s ===\n";
        assert_eq!(counts(log, true, true, LOCAL), (2, 0, 1));
        assert_eq!(counts(log, true, true, CI).1, 1);
    }

    fn nextest(printed: &str) -> String {
        format!(
            "        PASS [   0.004s] (1/2) a::integration one\n  stdout ───\n{printed}    test result: ok. 1 passed; 0 failed;\n\
             \x20       PASS [   0.004s] (2/2) a::integration two\n     Summary [   0.1s] 2 tests run: 2 passed (1 slow), 7 skipped\n"
        )
    }

    #[test]
    fn closing_lines_are_summed_once() {
        let log = nextest("") + "test result: ok. 3 passed; 0 failed; 0 ignored;\n";
        assert_eq!(counts(&log, true, true, CI), (5, 0, 0));
        assert_eq!(counts("  Summary [ 9s] 9 tests run: 6 passed, 2 failed, 1 timed out, 0 skipped", false, true, CI), (6, 3, 0));
    }

    #[test]
    fn a_part_that_fails_or_finds_no_test_is_a_failure() {
        assert_eq!(counts(&nextest(""), false, true, LOCAL), (2, 1, 0));
        assert_eq!(counts("test result: ok. 0 passed; 0 failed;", true, true, LOCAL), (0, 1, 0));
        assert_eq!(counts("", false, false, LOCAL), (0, 1, 0));
        assert_eq!(counts("", true, false, LOCAL), (1, 0, 0));
    }

    #[test]
    fn a_skip_is_no_pass_and_fails_ci() {
        let log = nextest("    SKIPPED: no tmpfs\n    SKIPPED: no TIDEGATE_DATA\n");
        assert_eq!(counts(&log, true, true, LOCAL), (1, 0, 1));
        assert_eq!(counts(&log, true, true, CI), (1, 1, 0));
        assert_eq!(Outcome::judge(&log, true, true, CI).notes, ["skip not allowed in CI: one: no tmpfs; no TIDEGATE_DATA"]);
        assert_eq!(counts("SKIPPED: no time left", true, false, LOCAL), (0, 0, 1));
        assert_eq!(counts("SKIPPED: no time left", true, true, CI), (0, 1, 0));
        assert_eq!(counts("test result: ok. 3 passed; 0 failed; 1 ignored;", true, true, CI), (3, 1, 0));
    }

    #[test]
    fn cargo_test_may_ignore_only_what_another_part_runs() {
        let log = |reason| format!("test a ... ignored, {reason}\ntest result: ok. 3 passed; 0 failed; 1 ignored;\n");
        assert_eq!(counts(&(log("long tier") + &log("needs a peer")), true, true, CI), (6, 0, 0));
        assert_eq!(counts(&(log("long tier") + &log("flaky")), true, true, CI), (6, 1, 0));
        assert!(is_cargo_error("error: test failed, to rerun pass `-p tidegate-sim --lib`"));
        assert!(!is_cargo_error("error: a message that a test printed"));
    }

    #[test]
    fn missing_data_is_allowed_only_when_none_is_named() {
        let log = nextest("    SKIPPED: TIDEGATE_DATA has no wechat/\n");
        assert_eq!(counts(&log, true, true, CI), (1, 0, 1));
        assert_eq!(counts(&log, true, true, Rules { has_data: true, ..CI }), (1, 1, 0));
    }
}
