//! The long tier's two sizes, and its record of passes.
//!
//! `--nightly` runs every part at the counts of [`smaller_counts`], and `--full` at the tests' own full counts. [`Passes`] lets a run
//! resume: it skips a part whose inputs have not changed, and starts with the part that has gone longest without a pass.

use std::fs;
use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Result;

use crate::parts::Part;
use crate::process::{env_or, is_set};

/// How the runner tells a part's process about `--full`.
pub(crate) const FULL: &str = "TIDEGATE_FULL";

/// A directory with a file for each part and size, which holds the fingerprint of its last pass.
pub(crate) struct Passes {
    directory: PathBuf,
    is_full: bool,
}

impl Passes {
    pub(crate) fn open(directory: PathBuf, is_full: bool) -> Result<Self> {
        fs::create_dir_all(&directory)?;
        Ok(Self { directory, is_full })
    }

    pub(crate) fn has(&self, part: &Part, fingerprint: &str) -> bool {
        self.files(part).iter().any(|file| fs::read_to_string(file).is_ok_and(|passed| passed == fingerprint))
    }

    pub(crate) fn record(&self, part: &Part, fingerprint: &str) -> Result<()> {
        Ok(fs::write(self.file(part, self.is_full), fingerprint)?)
    }

    /// A failure outweighs earlier passes at either size.
    pub(crate) fn forget(&self, part: &Part) {
        for is_full in [false, true] {
            let _ = fs::remove_file(self.file(part, is_full));
        }
    }

    /// Parts that never passed come first, the shortest of them in front.
    pub(crate) fn sort_stalest_first(&self, parts: &mut [&Part]) {
        let last_pass = |part: &Part| self.files(part).iter().filter_map(|file| file.metadata().ok()?.modified().ok()).max();
        parts.sort_by_cached_key(|part| (last_pass(part), part.minutes));
    }

    /// A pass at full count also stands for the smaller one.
    fn files(&self, part: &Part) -> [PathBuf; 2] {
        [self.file(part, self.is_full), self.file(part, true)]
    }

    fn file(&self, part: &Part, is_full: bool) -> PathBuf {
        self.directory.join(format!("{}.{}", part.name, if is_full { "full" } else { "nightly" }))
    }
}

pub(crate) fn is_full() -> bool {
    is_set(FULL)
}

/// The variables that size a part without `--full`. The caller's own take precedence.
pub(crate) fn smaller_counts(part: &Part) -> &'static [(&'static str, &'static str)] {
    const SCALE: (&str, &str) = ("TIDEGATE_SCALE", "4");
    match part.name {
        "product" => &[("TIDEGATE_SEEDS", "1..11")],
        "fuzz-timed" => &[("TIDEGATE_FUZZ_SECONDS", "3"), ("TIDEGATE_AUDITED_INPUTS", "1000000")],
        "fuzz-asan" => &[("TIDEGATE_FUZZ_ASAN_SECONDS", "3")],
        "shuttle-deep" => &[("TIDEGATE_SCALE", "10")],
        "seeds-transport" => &[("TIDEGATE_SEEDS", "0..500")],
        "seeds-store" => &[("TIDEGATE_CUSTOMERS", "2000000")],
        "seeds-node" => &[("TIDEGATE_CUSTOMERS", "2000000"), ("TIDEGATE_DIRECTORY_SIZE", "100000"), ("TIDEGATE_SURGE_S", "20")],
        "operations-deep" => &[("TIDEGATE_PAIRS", "16")],
        "stale-leader" => &[("TIDEGATE_ROUNDS", "20")],
        "contract-deep" => &[("TIDEGATE_CONTRACT_EXAMPLES", "25")],
        _ => &[SCALE],
    }
}

/// A new seed in each run, unless the caller has set `variable`. It is printed, so that a failure can be repeated.
pub(crate) fn fresh_seed(variable: &'static str) -> (&'static str, String) {
    let seed = env_or(variable, &now_s().to_string());
    println!("{variable}={seed}");
    (variable, seed)
}

/// Without `--full`, nextest's argument for an eighth of the selected tests. Each day has the next eighth.
pub(crate) fn sample() -> Option<String> {
    (!is_full()).then(|| format!("--partition=hash:{}/8", now_s() / 86_400 % 8 + 1))
}

fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parts::find;

    #[test]
    fn a_pass_holds_for_its_inputs_and_size_until_a_failure() {
        let directory = tempfile::tempdir().unwrap();
        let [nightly, full] = [false, true].map(|is_full| Passes::open(directory.path().into(), is_full).unwrap());
        let part = find("asan").unwrap();
        nightly.record(part, "old").unwrap();
        assert!(nightly.has(part, "old") && !nightly.has(part, "new") && !full.has(part, "old"));
        full.record(part, "new").unwrap();
        assert!(nightly.has(part, "new") && full.has(part, "new"));
        nightly.forget(part);
        assert!(!nightly.has(part, "old") && !full.has(part, "new"));
    }

    #[test]
    fn the_stalest_part_runs_first() {
        let directory = tempfile::tempdir().unwrap();
        let passes = Passes::open(directory.path().into(), false).unwrap();
        let mut parts = ["asan", "product", "seeds-node", "jieba"].map(|name| find(name).unwrap());
        parts[..2].iter().for_each(|part| passes.record(part, "any").unwrap());
        fs::File::open(passes.file(parts[1], false)).unwrap().set_modified(UNIX_EPOCH).unwrap();
        passes.sort_stalest_first(&mut parts);
        assert_eq!(parts.map(|part| part.name), ["jieba", "seeds-node", "product", "asan"]);
    }
}
