//! The bank year: calibrated on January to July 1999, judged on September, which no fit has seen.
//!
//! September's own arrivals and roster as the trace shows them, everything else from the calibration, decided by the router's own
//! distributor. The months are no part of this repository: TIDEGATE_DATA names the directory of `anonymous-bank/*.txt.gz`;
//! without it the tests say SKIPPED.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use tidegate_sim::calibrate::read::{Limits, ReadReport, Sink, read_bank};
use tidegate_sim::calibrate::scenario::{RecordedDay, ordinary_week, policy_text, recorded_day};
use tidegate_sim::calibrate::{Calibration, DayNumber, Ended, Names, Observed, Tally, calibrate};
use tidegate_sim::floor::Setup;
use tidegate_sim::kernel::Streams;
use tidegate_sim::report::Counts;

const MONTHS: [&str; 7] = ["january", "february", "march", "april", "may", "june", "july"];

fn month(name: &str) -> Option<PathBuf> {
    let data = std::env::var("TIDEGATE_DATA").ok()?;
    Some(Path::new(&data).join("anonymous-bank").join(format!("{name}.txt.gz")))
}

fn fit(months: &[&str]) -> Option<Calibration> {
    let mut tally = Tally::new(1_800);
    let mut report = ReadReport::default();
    for name in months {
        let Some(path) = month(name) else {
            println!("SKIPPED: TIDEGATE_DATA names no directory with anonymous-bank/");
            return None;
        };
        report.merge(read_bank(&path, Limits::default(), &mut tally).expect("a month"), Limits::default());
    }
    Some(calibrate(tally, 1_800, report, &Streams::seeded(1)).expect("contacts"))
}

fn fitted() -> Option<&'static Calibration> {
    static FITTED: OnceLock<Option<Calibration>> = OnceLock::new();
    FITTED.get_or_init(|| fit(&MONTHS)).as_ref()
}

/// Contacts as they are, kept.
#[derive(Default)]
struct Kept {
    names: Names,
    contacts: Vec<Observed>,
}

impl Sink for Kept {
    fn names(&mut self) -> &mut Names {
        &mut self.names
    }
    fn take(&mut self, contact: Observed) {
        self.contacts.push(contact);
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct Figures {
    offered: f64,
    abandoned: f64,
    wait_s: f64,
    within: f64,
}

impl Figures {
    fn abandonment(self) -> f64 {
        self.abandoned / self.offered * 100.0
    }
    fn mean_wait_s(self) -> f64 {
        self.wait_s / self.offered
    }
    /// Served within 20 s, of all who asked.
    fn in_time(self) -> f64 {
        self.within / self.offered * 100.0
    }
    fn of(counts: &Counts) -> Self {
        Self {
            offered: counts.offered as f64,
            abandoned: counts.abandoned as f64,
            wait_s: counts.wait_ms as f64 / 1_000.0,
            within: counts.served_within as f64,
        }
    }
    /// One replication's part of a mean of so many.
    fn of_one(self, replications: u64) -> Self {
        let part = 1.0 / replications as f64;
        Self {
            offered: self.offered * part,
            abandoned: self.abandoned * part,
            wait_s: self.wait_s * part,
            within: self.within * part,
        }
    }
    fn beside(truth: Self, twin: Self) -> String {
        format!(
            "{:>6.0} asked  abandoned {:>5.2} % recorded {:>5.2} % twin ({:+.2})  wait {:>5.1} s {:>5.1} s ({:+.0} %)  in 20 s {:>4.1} % {:>4.1} % ({:+.1})",
            truth.offered,
            truth.abandonment(),
            twin.abandonment(),
            twin.abandonment() - truth.abandonment(),
            truth.mean_wait_s(),
            twin.mean_wait_s(),
            (twin.mean_wait_s() / truth.mean_wait_s() - 1.0) * 100.0,
            truth.in_time(),
            twin.in_time(),
            twin.in_time() - truth.in_time()
        )
    }
    fn plus(self, other: Self) -> Self {
        Self {
            offered: self.offered + other.offered,
            abandoned: self.abandoned + other.abandoned,
            wait_s: self.wait_s + other.wait_s,
            within: self.within + other.within,
        }
    }
}

fn recorded(contacts: &[Observed]) -> Figures {
    let mut figures = Figures::default();
    for contact in contacts {
        let Some(waited_ms) = contact.waited_ms() else { continue };
        figures.offered += 1.0;
        figures.wait_s += waited_ms as f64 / 1_000.0;
        match contact.ended {
            Ended::Abandoned { .. } => figures.abandoned += 1.0,
            _ => figures.within += f64::from(u8::from(waited_ms <= 20_000)),
        }
    }
    figures
}

#[test]
fn january_to_july_give_the_known_figures() {
    let Some(fitted) = fitted() else { return };
    println!("unseen {:?}", fitted.unseen);
    println!("handle times by hour {:.2?}", fitted.handle_by_hour);
    println!(
        "hidden idle {:?}",
        fitted.presence.as_ref().and_then(|presence| presence.hidden_idle.as_ref()).map(|idle| (idle.mean_s, idle.median_s))
    );
    let away = fitted.presence.as_ref().and_then(|presence| presence.steps_away.as_ref()).expect("looks enough");
    println!("steps away {:?} {:?}", away.share, away.back_s);
    assert!((0.08..0.16).contains(&away.share.value) && (60.0..110.0).contains(&away.back_s.value));
    assert_eq!(fitted.days, 209);
    assert_eq!((fitted.read.rejected, fitted.read.ignored), (181, 2_346));
    // The rule of the owners' description, found in the order of pairs: the demo's policy took 90 s from eight days of May.
    let head = fitted.head_start.as_ref().expect("priority customers");
    println!("head start {head:?}");
    assert!(head.ci95[0] <= 90.0 && 90.0 <= head.ci95[1] && head.ci95[1] - head.ci95[0] <= 20.0);
    // Prospects have no seniority at all, priority customers twice the ordinary: nobody had looked for this.
    for (class, seconds) in [("NW", -92.0), ("NE", 0.0)] {
        let head = fitted.classes.iter().find(|one| one.name == class).and_then(|one| one.head_start).expect(class);
        println!("{class} {head:?}");
        assert!((head.seconds - seconds).abs() <= 3.0, "{class}: {head:?}");
    }
    let redial = fitted.redial.as_ref().expect("identified customers");
    println!("redial {redial:?}");
    assert!(redial.after_abandoning.value > 0.3 && redial.after_service.value < 0.2);
    for (class, median) in [("PS", 625.0), ("NW", 171.0), ("NE", 593.0)] {
        let patience = fitted.classes.iter().find(|one| one.name == class).and_then(|one| one.patience.as_ref()).expect(class);
        let found = patience.median_s.expect("a median");
        assert!((found / median - 1.0).abs() < 0.05, "{class}: {found}, published over ten months {median}");
    }
    assert!(fitted.slow_down.is_none(), "one call at a time");
}

/// The example is what `calibrate --week` makes of these months; what it should be is left beside the build.
#[test]
fn the_example_of_the_year_is_what_was_fitted() {
    let Some(fitted) = fitted() else { return };
    let made = ordinary_week(fitted).expect("a week").to_toml().expect("TOML");
    let beside = Path::new(env!("CARGO_TARGET_TMPDIR")).join("bank-year.toml");
    std::fs::write(&beside, &made).expect("written");
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/scenarios/bank-year.toml");
    let kept = std::fs::read_to_string(example).expect("the example");
    assert!(kept.ends_with(&made), "another week is fitted now: {}", beside.display());
}

/// A month beside its twin.
struct Judged {
    truth: Figures,
    twin: Figures,
    by_class: BTreeMap<String, [Figures; 2]>,
}

/// A month's own arrivals and roster, everything else from `fitted`; a seed a day.
fn judged(name: &str, fitted: &Calibration, replications: u64, days: bool) -> Judged {
    let mut kept = Kept::default();
    read_bank(&month(name).expect("the directory"), Limits::default(), &mut kept).expect("a month");
    kept.contacts.sort_by_key(|contact| contact.asked);
    let streams = Streams::seeded(1999);
    let policy = policy_text(fitted);
    let mut month = Judged { truth: Figures::default(), twin: Figures::default(), by_class: BTreeMap::new() };
    let mut rest = kept.contacts.as_slice();
    while let Some(first) = rest.first() {
        let day: DayNumber = first.asked.day();
        let (contacts, later) = rest.split_at(rest.partition_point(|contact| contact.asked.day() == day));
        rest = later;
        let scenario = match recorded_day(RecordedDay { day, contacts, names: &kept.names }, fitted, &policy, &streams) {
            Ok(scenario) => scenario,
            Err(error) => {
                println!("{error}: left out ({} rows)", contacts.len());
                continue;
            }
        };
        let setup = Setup::new(scenario, name, "", "calibrated", &policy).unwrap_or_else(|error| panic!("{}: {error}", day.date()));
        let mut tallies = setup.tallies();
        let mut twin = Figures::default();
        for number in 0..replications {
            let outcome = setup.replicate(1999 + day.0 as u64, number, false, &mut tallies);
            for (demand, tabled) in outcome.demands.iter().zip(&setup.scenario().demand) {
                let figures = Figures::of(&demand.counts).of_one(replications);
                twin = twin.plus(figures);
                let class = tabled.queue_name().to_owned();
                let cell = month.by_class.entry(class).or_default();
                cell[1] = cell[1].plus(figures);
            }
        }
        for contact in contacts {
            let cell = month.by_class.entry(kept.names.class_name(contact.class).to_owned()).or_default();
            cell[0] = cell[0].plus(recorded(std::slice::from_ref(contact)));
        }
        let truth = recorded(contacts);
        if days {
            println!("{}  {}", day.date(), Figures::beside(truth, twin));
        }
        month.truth = month.truth.plus(truth);
        month.twin = month.twin.plus(twin);
    }
    month
}

/// What the method does to months that follow those it has seen: choices are made here, September is for the end.
/// The guide's table of errors must be what the method gives.
#[test]
#[ignore = "long tier"]
fn months_are_predicted_from_those_before() {
    if fitted().is_none() {
        return;
    }
    let guide = include_str!("../../docs/guides/planning/calibrate.md").replace('−', "-").to_lowercase();
    let mut missing = Vec::new();
    for until in 3..MONTHS.len() {
        let before = fit(&MONTHS[..until]).expect("months");
        let found = judged(MONTHS[until], &before, 8, false);
        println!("{:<10} {}", MONTHS[until], Figures::beside(found.truth, found.twin));
        let away = before.presence.as_ref().and_then(|presence| presence.steps_away.as_ref()).expect("looks enough");
        println!("{:<10} {:.3?} leave their desk, back after {:.0?} s", "", away.share, away.back_s);
        let (truth, twin) = (found.truth, found.twin);
        let row = format!(
            "| {} | {:.2} %, {:+.1} | {:.1} s, {:+.0} % | {:.1} %, {:+.1} |",
            MONTHS[until],
            truth.abandonment(),
            twin.abandonment() - truth.abandonment(),
            truth.mean_wait_s(),
            (twin.mean_wait_s() / truth.mean_wait_s() - 1.0) * 100.0,
            truth.in_time(),
            twin.in_time() - truth.in_time()
        );
        missing.extend((!guide.contains(&row)).then_some(row));
    }
    assert!(missing.is_empty(), "docs/guides/planning/calibrate.md lacks these rows: {missing:#?}");
}

#[test]
fn september_is_predicted_from_january_to_july() {
    let Some(fitted) = fitted() else { return };
    let nightly = std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|value| value == "1");
    let found = judged("september", fitted, if nightly { 40 } else { 8 }, true);
    for (class, [truth, twin]) in &found.by_class {
        if truth.offered > 0.0 {
            println!("{class:<10} {}", Figures::beside(*truth, *twin));
        }
    }
    println!("{:<10} {}", "september", Figures::beside(found.truth, found.twin));
    let (truth, twin) = (found.truth, found.twin);
    // As asked for.
    assert!((twin.abandonment() - truth.abandonment()).abs() <= 0.9);
    assert!((twin.mean_wait_s() / truth.mean_wait_s() - 1.0).abs() <= 0.10);
    assert!((twin.in_time() - truth.in_time()).abs() <= 3.0);
}

/// September's patience beside what January to July say: where a prediction errs because people have changed.
#[test]
fn september_s_patience_beside_the_months_before() {
    let (Some(fitted), Some(september)) = (fitted(), month("september")) else { return };
    let mut tally = Tally::new(1_800);
    let report = read_bank(&september, Limits::default(), &mut tally).expect("a month");
    let own = calibrate(tally, 1_800, report, &Streams::seeded(1)).expect("contacts");
    for class in &own.classes {
        let before = fitted.classes.iter().find(|one| one.name == class.name);
        for (which, of) in [("September", Some(class)), ("before", before)] {
            let curve = of.and_then(|of| of.patience.as_ref());
            let survival =
                curve.map(|curve| curve.survival.iter().map(|point| (point.seconds, point.survival)).collect::<Vec<_>>());
            println!("patience of {} {which}: {survival:.3?}", class.name);
        }
    }
    assert_eq!(own.days, 29);
}
