//! A life of a seed from beginning to end; and when it fails, the shortest list of faults that still does it, and how to see it again.

use crate::core_rig::faults::{self, Fault};
use crate::core_rig::planted::Plant;
use crate::core_rig::setting::Setting;
use crate::core_rig::trace::{Tally, Trace};
use crate::core_rig::world::World;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::Command;

/// Lines of the trace that a failure shows, if `TIDEGATE_LINES` does not say how many.
const LINES: usize = 40;

/// How a run ended.
pub struct Life {
    pub end: Result<(), String>,
    /// Entries on a majority.
    pub entries: u64,
    pub tally: Tally,
    pub trace: Trace,
}

/// Lives a seed under these faults.
pub fn live(seed: u64, faults: Vec<Fault>, plant: Option<Plant>, trace: Trace) -> Life {
    let mut world = World::new(Setting::of(seed), faults, plant, trace);
    let end = catch_unwind(AssertUnwindSafe(|| world.run())).unwrap_or_else(|panic| {
        let said = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
        Err(format!("it panicked: {}", said.unwrap_or("without a text")))
    });
    Life { end, entries: world.log.committed(), tally: world.tally, trace: world.trace }
}

/// Lives a seed under the faults that belong to it.
pub fn live_whole(seed: u64, plant: Option<Plant>) -> Life {
    live(seed, faults::of(&Setting::of(seed)), plant, Trace::default())
}

/// A seed that fails, with as few faults as it takes.
pub struct Failure {
    seed: u64,
    /// By their places in the seed's own list.
    kept: Vec<(usize, Fault)>,
    all: usize,
    life: Life,
}

impl Failure {
    /// Strikes faults off the list for as long as the seed still fails. `None` if it does not fail at all.
    pub fn of(seed: u64, chosen: Option<&[usize]>, plant: Option<Plant>) -> Option<Self> {
        let own = faults::of(&Setting::of(seed));
        let all = own.len();
        let mut kept: Vec<(usize, Fault)> =
            own.into_iter().enumerate().filter(|(place, _)| chosen.is_none_or(|chosen| chosen.contains(place))).collect();
        let lives = |kept: &[(usize, Fault)], trace| live(seed, kept.iter().map(|(_, fault)| *fault).collect(), plant, trace);
        lives(&kept, Trace::default()).end.err()?;
        for at in (0..kept.len()).rev() {
            let fault = kept.remove(at);
            if lives(&kept, Trace::default()).end.is_ok() {
                kept.insert(at, fault);
            }
        }
        let life = lives(&kept, Trace::kept());
        Some(Self { seed, kept, all, life })
    }
}

/// The commit that was built, as git has it: a seed means something at its own alone.
fn commit() -> String {
    let git = Command::new("git")
        .args(["describe", "--always", "--dirty", "--abbrev=12", "--exclude=*"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output();
    let said = git.ok().and_then(|out| String::from_utf8(out.stdout).ok()).map(|text| text.trim().to_owned());
    said.filter(|text| !text.is_empty()).map_or_else(|| "an unknown commit".into(), |text| format!("commit {text}"))
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { seed, kept, all, life } = self;
        let wrong = life.end.as_ref().err().map_or("nothing", String::as_str);
        writeln!(f, "seed {seed} of {}, at entry {}: {wrong}", commit(), life.entries)?;
        writeln!(f, "{} of its {all} faults are needed:", kept.len())?;
        for (place, fault) in kept {
            writeln!(f, "  {place}: {fault:?}")?;
        }
        writeln!(f, "the end of its trace:")?;
        let most = crate::core_rig::variable("TIDEGATE_LINES").and_then(|number| number.parse().ok()).unwrap_or(LINES);
        for line in &life.trace.lines()[life.trace.lines().len().saturating_sub(most)..] {
            writeln!(f, "  {line}")?;
        }
        let places: Vec<String> = kept.iter().map(|(place, _)| place.to_string()).collect();
        write!(
            f,
            "again: TIDEGATE_SEED={seed} TIDEGATE_FAULTS={} cargo xtask test tidegate-sim core_rig::nothing_breaks",
            if places.is_empty() { "none".into() } else { places.join(",") }
        )
    }
}
