//! The Kaplan-Meier estimate against what the description of the trace publishes, over the eight months of the shared data.
//!
//! The months are no part of this repository (no licence text); TIDEGATE_DATA names the directory that holds
//! `anonymous-bank/*.txt.gz`. Without it the test says SKIPPED. Published over ten months: survival at 30/60/120/300 s of
//! 0.90/0.82/0.72/0.53 in all, 0.83/0.72/0.58/0.33 for NW; medians 625 s (PS), 171 s (NW), 593 s (NE), 292 s (IN).

use flate2::read::GzDecoder;
use std::fs::File;
use std::io::Read;
use std::path::Path;
use tidegate_model::Millis;
use tidegate_sim::km::{KaplanMeier, Observation, ObservationEnd};

const MONTHS: [&str; 8] = ["january", "february", "march", "april", "may", "june", "july", "september"];

/// (type, wait in seconds, how it ended) of every caller who reached the queue or an agent.
fn waits(data: &Path) -> Vec<(String, Observation)> {
    let mut waits = Vec::new();
    for month in MONTHS {
        let path = data.join("anonymous-bank").join(format!("{month}.txt.gz"));
        let mut bytes = Vec::new();
        GzDecoder::new(File::open(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display())))
            .read_to_end(&mut bytes)
            .expect("a whole gzip stream");
        for line in String::from_utf8_lossy(&bytes).lines().skip(1) {
            let columns: Vec<&str> = line.split('\t').map(str::trim).collect();
            // Eight damaged lines have merged columns.
            if columns.len() != 17 {
                continue;
            }
            let end = match columns[12] {
                "AGENT" => ObservationEnd::Censored,
                "HANG" if columns[9] != "0:00:00" => ObservationEnd::Happened,
                _ => continue,
            };
            let seconds: u64 = columns[11].parse().expect("seconds");
            waits.push((columns[4].to_owned(), Observation { lasted: Millis(seconds * 1_000), end }));
        }
    }
    waits
}

#[test]
fn survival_and_medians_are_the_published_ones() {
    let Ok(data) = std::env::var("TIDEGATE_DATA") else {
        println!("SKIPPED: TIDEGATE_DATA names no directory with anonymous-bank/");
        return;
    };
    let waits = waits(Path::new(&data));
    // Offered of the eight months, summed from the published table; the merged lines are not among ours.
    assert!((265_990..=265_998).contains(&waits.len()), "{} rows", waits.len());
    let curve = |kind: Option<&str>| {
        KaplanMeier::fit(waits.iter().filter(|(k, _)| kind.is_none_or(|kind| kind == k)).map(|(_, observed)| *observed))
    };
    let check = |kind: Option<&str>, shares: [f64; 4]| {
        let curve = curve(kind);
        for (seconds, share) in [30, 60, 120, 300].into_iter().zip(shares) {
            let found = curve.survival(Millis(seconds * 1_000));
            assert!((found - share).abs() < 0.01, "{kind:?} at {seconds} s: {found}, published {share}");
        }
    };
    check(None, [0.90, 0.82, 0.72, 0.53]);
    check(Some("NW"), [0.83, 0.72, 0.58, 0.33]);
    // Eight of the ten published months: exact where the missing two change nothing, near elsewhere.
    for (kind, published_s, within_s) in [("PS", 625, 0), ("NW", 171, 0), ("NE", 593, 10), ("IN", 292, 35)] {
        let found = curve(Some(kind)).median().map_or(0, |at| at.0 / 1_000);
        assert!(found.abs_diff(published_s) <= within_s, "{kind}: {found} s, published {published_s} s");
    }
}
