//! Bands of a calibrated scenario hold as many unseen days as they say, in three centres that no fit knows.
//!
//! A centre's record of ten weeks is calibrated; four weeks that follow are predicted, each weekday once, with the roster as planned
//! and nothing else of them; and every half hour's service level, abandonment and occupancy is looked up in its band. The whole
//! chain stands trial: record, fits, scenario, floor, bands.

mod worlds;

use std::collections::BTreeMap;
use tidegate_sim::calibrate::History;
use tidegate_sim::calibrate::read::Sink;
use tidegate_sim::calibrate::scenario::{planned_day, policy_text};
use tidegate_sim::floor::Setup;
use tidegate_sim::kernel::Streams;
use tidegate_sim::run::{BAND, IntervalShares, Place, Shares};
use tidegate_sim::scenario::Staffing;
use worlds::World;

const HISTORY_DAYS: usize = 50;
const DAYS_AHEAD: usize = 20;

/// How many half hours of days were looked up in a band, how many it held, and how many fell below it.
#[derive(Clone, Copy, Debug, Default)]
struct Held {
    looked_up: f64,
    inside: f64,
    below: f64,
    /// Inside the band as it is printed, whose ends belong to it.
    printed: f64,
}

impl Held {
    /// Among n replications and the day every rank is as likely. A tie stands for the ranks that it may have: the part of them
    /// that lies inside counts as inside.
    fn see(&mut self, place: Place) {
        let ranks = (place.of + 1) as f64;
        let (from, until) = (place.below as f64 / ranks, (place.below + place.equal + 1) as f64 / ranks);
        let outside = (1.0 - BAND) / 2.0;
        let part = |low: f64, high: f64| (until.min(high) - from.max(low)).max(0.0) / (until - from);
        self.looked_up += 1.0;
        self.inside += part(outside, 1.0 - outside);
        self.below += part(0.0, outside);
        self.printed += f64::from(u8::from(until > outside && from < 1.0 - outside));
    }

    fn plus(self, other: Self) -> Self {
        Self {
            looked_up: self.looked_up + other.looked_up,
            inside: self.inside + other.inside,
            below: self.below + other.below,
            printed: self.printed + other.printed,
        }
    }

    fn percent(self) -> f64 {
        100.0 * self.inside / self.looked_up
    }
}

/// Service level, abandonment, occupancy.
type Three = [Held; 3];

/// Calibrates one centre's record and looks the following weeks up in its bands. A single fit is that of the record as it is.
fn judged(world: World, seed: u64, draws: u64, replications: u64) -> Three {
    let mut history = History::default();
    let days = world.days(seed, HISTORY_DAYS + DAYS_AHEAD, history.names());
    let (seen, ahead) = days.split_at(HISTORY_DAYS);
    seen.iter().for_each(|day| day.tell(&mut history));
    let (whole, drawn) = history.drawn(1_800, draws, &Streams::seeded(seed)).expect("contacts");
    let draws = if draws == 1 { vec![whole] } else { drawn };
    let mut bands: BTreeMap<usize, Vec<IntervalShares>> = BTreeMap::new();
    for weekday in 0..5 {
        let shares = bands.entry(weekday).or_insert_with(|| vec![IntervalShares::default(); 48]);
        for (number, fitted) in draws.iter().enumerate() {
            let staffing = Staffing { shift: World::shifts(), ..Staffing::default() };
            let scenario = planned_day(weekday, fitted, staffing).expect("a scenario");
            let policy = policy_text(fitted);
            let setup = Setup::new(scenario, "fitted", "", "fitted", &policy).unwrap_or_else(|error| panic!("{error}"));
            for replication in 0..replications {
                let number = number as u64 * replications + replication;
                let row = setup.replicate(seed, number, false, &mut setup.tallies());
                shares.iter_mut().zip(&row.series).for_each(|(shares, interval)| shares.add(interval));
            }
        }
    }
    let mut held = Three::default();
    for day in ahead {
        for (shares, interval) in bands[&day.day.weekday()].iter().zip(&day.intervals) {
            let places: [(&Shares, u64, u64); 3] = [
                (&shares.served_within, interval.served_within, interval.offered),
                (&shares.abandoned, interval.abandoned, interval.offered),
                (&shares.occupancy, interval.busy_ms, interval.staffed_ms),
            ];
            for (held, (shares, part, whole)) in held.iter_mut().zip(places) {
                shares.place(part, whole).into_iter().for_each(|place| held.see(place));
            }
        }
    }
    held
}

/// Seeds of the records that judge; nothing was chosen by looking at them. Choices were made on seeds from 1 on.
const FIRST_SEED: u64 = 7_001;

#[test]
#[ignore = "long tier"]
fn nine_days_of_ten_lie_within_their_bands() {
    let nightly = std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|value| value == "1");
    let first = std::env::var("TIDEGATE_SEED").ok().and_then(|text| text.parse().ok()).unwrap_or(FIRST_SEED);
    // A thousand days, or a hundred: three standard errors of a hundred, each day one draw, are 2 points more to either side. One
    // agent more than planned falls out of that, and so does busyness that is left out.
    let (records, least, most) = if nightly { ([17, 17, 16], 87.0, 93.0) } else { ([2, 2, 1], 85.0, 95.0) };
    println!("{:<16} {:>5} {:>34} {:>34} {:>34}", "centre", "days", "service level", "abandonment", "occupancy");
    let mut together = Three::default();
    for (world, records) in World::ALL.into_iter().zip(records) {
        let mut all = Three::default();
        for seed in first..first + records {
            let held = judged(world, seed, 40, 5);
            all = std::array::from_fn(|i| all[i].plus(held[i]));
        }
        row(world.name(), records, &all);
        // Each centre by itself, where it has days enough.
        assert!(!nightly || all.iter().all(|held| (least..=most).contains(&held.percent())), "{}", world.name());
        together = std::array::from_fn(|i| together[i].plus(all[i]));
    }
    row("all", records.iter().sum(), &together);
    for (what, held) in ["service level", "abandonment", "occupancy"].into_iter().zip(together) {
        assert!((least..=most).contains(&held.percent()), "{what}: bands hold {:.1} %", held.percent());
    }
}

/// The command line plays one fit, and leaves its error out.
#[test]
fn bands_of_a_single_fit_hold_nearly_as_well() {
    let nightly = std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|value| value == "1");
    let (records, least) = if nightly { (17, 87.0) } else { (1, 83.0) };
    let mut all = Three::default();
    for (world, seed) in World::ALL.into_iter().flat_map(|world| (FIRST_SEED..FIRST_SEED + records).map(move |seed| (world, seed)))
    {
        let held = judged(world, seed, 1, 200);
        all = std::array::from_fn(|i| all[i].plus(held[i]));
    }
    row("one fit", 3 * records, &all);
    assert!(all.iter().all(|held| held.percent() >= least));
}

fn row(name: &str, records: u64, held: &Three) {
    let cell = |held: &Held| {
        let (below, printed) = (100.0 * held.below / held.looked_up, 100.0 * held.printed / held.looked_up);
        format!("{:.1} % (below {below:.1}, with ends {printed:.1})", held.percent())
    };
    let [level, abandoned, occupancy] = held.each_ref().map(cell);
    println!("{name:<16} {:>5} {level:>34} {abandoned:>34} {occupancy:>34}", records * DAYS_AHEAD as u64);
}
