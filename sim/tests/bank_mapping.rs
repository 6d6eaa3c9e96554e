//! Rows to contacts, on the generated week and on the real one: every count again by another route, and the same bytes for the same seed.
//!
//! The other route reads the file with the `csv` crate and judges text columns, never the reader or the plan under test. Published
//! figures come from the description of the trace: 3,064 records on the storm day, 3,043 without phantoms.

use crate::support::data;
use flate2::read::GzDecoder;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::Path;
use tidegate_sim::bank::{BankWeek, CurveUse, HandleSource, Intent, PatienceSource, Recorded, STORM_DAY, STORM_DAY_ASKED};
use tidegate_sim::kernel::Streams;
use tidegate_sim::report::{DayPicture, DaySeries, Origin, PictureColumn, Summary, figures_table};
use tidegate_sim::trace::{HEADER, Problem, ServiceType, parse_bytes};

fn week(path: &Path, seed: u64) -> BankWeek {
    BankWeek::plan(&data::read(path).rows, &Streams::seeded(seed)).expect("the sample has rows")
}

/// The file's rows as text columns, by the csv crate.
fn text_rows(path: &Path) -> Vec<BTreeMap<String, String>> {
    let file = File::open(path).expect("the sample is there");
    let mut reader = csv::Reader::from_reader(GzDecoder::new(file));
    reader.deserialize().collect::<Result<_, _>>().expect("twelve columns a row")
}

#[test]
fn counts_of_all_eight_days_agree_with_another_route() {
    data::on_both_weeks(|path| {
        #[derive(Default, Debug, PartialEq, Eq)]
        struct Count {
            rows: u64,
            phantoms: u64,
            with_bot: u64,
            waiting: u64,
            served: u64,
            imputed: u64,
            agents: BTreeSet<String>,
        }
        let mut expected: BTreeMap<String, Count> = BTreeMap::new();
        for row in text_rows(path) {
            let is = |column: &str, text: &str| row[column] == text;
            let count = expected.entry(row["day"].clone()).or_default();
            count.rows += 1;
            if is("outcome", "PHANTOM") {
                count.phantoms += 1;
            } else if is("outcome", "HANG") && is("q_s", "0") {
                count.with_bot += 1;
            } else if is("outcome", "HANG") {
                count.waiting += 1;
            } else {
                count.served += 1;
                count.imputed += u64::from(is("ser_start_s", "") || is("ser_s", "0"));
                if !is("agent", "") {
                    count.agents.insert(row["agent"].clone());
                }
            }
        }
        let found: BTreeMap<String, Count> = week(path, 1)
            .days
            .iter()
            .map(|day| {
                let c = day.counts;
                let count = Count {
                    rows: c.rows,
                    phantoms: c.phantoms,
                    with_bot: c.left_in_bot,
                    waiting: c.left_waiting,
                    served: c.served,
                    imputed: c.handle_imputed,
                    agents: day.agents.iter().map(|agent| agent.name.to_string()).collect(),
                };
                assert_eq!(c.asked, c.left_waiting + c.served);
                assert_eq!(c.rows, c.asked + c.phantoms + c.left_in_bot);
                (day.day.to_string(), count)
            })
            .collect();
        assert_eq!(found, expected);
        assert_eq!(found.len(), 8);
    });
}

#[test]
fn the_real_week_has_the_published_counts() {
    let Some(path) = &data::real_week() else { return };
    let week = week(path, 1);
    assert_eq!(week.days.iter().map(|day| day.counts.rows).sum::<u64>(), 10_034);
    let storm = week.day(STORM_DAY).expect("the storm day").counts;
    assert_eq!((storm.rows, storm.rows - storm.phantoms), (3_064, 3_043));
    assert_eq!((storm.left_waiting + storm.served, storm.served), (STORM_DAY_ASKED, 1_581));
}

/// Nothing in the sample is rejected, and its known contradictions are counted.
#[test]
fn the_sample_reads_whole() {
    let Some(path) = &data::real_week() else { return };
    let report = data::read(path);
    assert_eq!((report.rows.len(), report.lines, report.rejected), (10_034, 10_034, 0));
    let expected = [
        (Problem::MissingAgent, 113),
        (Problem::ServedWithoutStart, 18),
        (Problem::ServedForZero, 4),
        (Problem::HangUpWithService, 56),
        (Problem::NegativeBotTime, 55),
        (Problem::EndPointsDisagree, 1),
        (Problem::ServiceOverlapsWait, 161),
        (Problem::CrossesMidnight, 1),
    ];
    assert_eq!(report.counts, BTreeMap::from(expected));
    for (problem, count) in expected {
        let carried = report.rows.iter().filter(|row| row.defects.has(problem)).count() as u64;
        assert_eq!(carried, count, "{problem:?}");
    }
    let packed = std::fs::read(path).expect("the sample is there");
    assert_eq!(parse_bytes(&packed).rows, report.rows);
}

#[test]
fn one_seed_one_plan_to_the_byte() {
    data::on_both_weeks(|path| {
        let bytes = |seed| serde_json::to_string(&week(path, seed)).expect("a plan is plain data");
        let first = bytes(7);
        assert_eq!(first, bytes(7));
        assert_ne!(first, bytes(8));
        // FNV-1a of the bytes, written down once: a machine that draws or rounds differently, or an unnoticed change, shows here.
        let digest =
            first.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3));
        assert_eq!(format!("{digest:016x}"), if data::is_real(path) { "194a7e17a2ad64f1" } else { "990efa96b167ae81" });
    });
}

/// What is observed stays observed whatever the seed; what is imputed obeys its rule.
#[test]
fn observed_stays_and_imputed_obeys_its_rule() {
    data::on_both_weeks(|path| {
        let (one, other) = (week(path, 1), week(path, 2));
        let mut moved = 0;
        let mut sources: BTreeMap<String, u64> = BTreeMap::new();
        for (day, again) in one.days.iter().zip(&other.days) {
            for (contact, again) in day.contacts.iter().zip(&again.contacts) {
                assert_eq!((contact.row, contact.arrive_ms, contact.bot_ms), (again.row, again.arrive_ms, again.bot_ms));
                let (Intent::Waits { patience, handle }, Intent::Waits { patience: p2, handle: h2 }) =
                    (contact.intends, again.intends)
                else {
                    assert_eq!(contact.intends, again.intends);
                    continue;
                };
                *sources.entry(format!("{:?}", patience.source)).or_default() += 1;
                *sources.entry(format!("{:?}", handle.source)).or_default() += 1;
                assert!(handle.ms > 0, "row {} would be served for no time", contact.row);
                match contact.recorded {
                    Recorded::LeftWaiting { waited_ms } => {
                        assert_eq!((patience.ms, patience.source), (waited_ms, PatienceSource::Observed));
                        assert_eq!(patience, p2);
                        assert_eq!(handle.source, HandleSource::ImputedDraw);
                    }
                    Recorded::Served { waited_ms, .. } => {
                        assert!(patience.ms > waited_ms, "row {} would have left before it was answered", contact.row);
                        assert_eq!(handle, h2, "row {}", contact.row);
                        moved += u64::from(patience != p2);
                    }
                    other => panic!("row {} waits, but was {other:?}", contact.row),
                }
            }
        }
        assert!(moved > 5_000, "two seeds gave the same patience for all but {moved}");
        assert_eq!(sources["Observed"], sources["ImputedDraw"]);
        if data::is_real(path) {
            assert_eq!((sources["Recorded"], sources["ImputedMedian"]), (6_602, 22));
        }
    });
}

/// Medians by class from the text columns.
#[test]
fn imputed_medians_are_those_of_the_class() {
    data::on_both_weeks(|path| {
        let mut services: BTreeMap<String, Vec<u64>> = BTreeMap::new();
        for row in text_rows(path) {
            if row["outcome"] == "AGENT" && !row["ser_start_s"].is_empty() && row["ser_s"] != "0" {
                let seconds: u64 = row["ser_s"].parse().expect("digits");
                services.entry(row["type"].clone()).or_default().push(seconds * 1_000);
            }
        }
        let week = week(path, 1);
        for figures in &week.imputation.classes {
            let sorted = services.get_mut(figures.kind.code()).expect("a class with services");
            sorted.sort_unstable();
            let n = sorted.len();
            let median = if n % 2 == 1 { sorted[n / 2] } else { (sorted[n / 2 - 1] + sorted[n / 2]) / 2 };
            assert_eq!((figures.median_handle_ms, figures.services), (median, n as u64), "{}", figures.kind);
        }
        let english = week.imputation.classes.iter().find(|figures| figures.kind == ServiceType::PE);
        assert_eq!(english.map(|figures| figures.curve), Some(CurveUse::Pooled), "a few dozen rows carry no curve of their own");
    });
}

/// Every service with a named agent lies within that agent's presence, and no break is shorter than its rule.
#[test]
fn agents_are_there_when_the_record_shows_them_serving() {
    data::on_both_weeks(|path| {
        let week = week(path, 1);
        let mut services = 0;
        for row in text_rows(path) {
            if row["outcome"] != "AGENT" || row["agent"].is_empty() || row["ser_start_s"].is_empty() {
                continue;
            }
            let number = |column: &str| row[column].parse::<u64>().expect("digits");
            let midnight = if number("vru_entry_s") > number("ser_start_s") + 43_200 { 86_400 } else { 0 };
            let from_ms = (number("ser_start_s") + midnight) * 1_000;
            let until_ms = from_ms + number("ser_s") * 1_000;
            let day = week.day(&row["day"]).expect("a day of the trace");
            let agent = day.agents.iter().find(|agent| agent.name.as_str() == row["agent"]).expect("a planned agent");
            let there = agent.presences().iter().any(|p| p.from_ms <= from_ms && until_ms <= p.until_ms);
            assert!(there, "{} {} at {from_ms}", row["day"], agent.name);
            assert!(agent.skills.iter().any(|skill| skill.code() == row["type"]));
            services += 1;
        }
        assert!(services > 6_000);
        let breaks = week.days.iter().flat_map(|day| &day.agents).flat_map(|agent| &agent.breaks);
        assert!(breaks.clone().all(|pause| pause.until_ms - pause.from_ms > 30 * 60_000));
        assert!(breaks.count() > if data::is_real(path) { 50 } else { 0 });
    });
}

/// The storm evening as published: agents on fall to six, four, three; abandonment 47, 58 and 82 % within the half point that a
/// definition of "offered" moves it.
#[test]
fn the_storm_evening_is_the_published_one() {
    let Some(path) = &data::real_week() else { return };
    let week = week(path, 1);
    let day = week.day(STORM_DAY).expect("the storm day");
    for (hour, share, agents) in [(20, 0.47, 6.0), (21, 0.58, 4.0), (22, 0.82, 3.0)] {
        let figures = day.hours[hour];
        let found = figures.abandoned as f64 / figures.offered as f64;
        assert!((found - share).abs() < 0.02, "{hour}:00 abandonment {found}");
        assert!((figures.agents_on - agents).abs() < 1.0, "{hour}:00 agents {}", figures.agents_on);
    }
}

#[test]
fn a_day_that_is_not_there_is_named_with_those_that_are() {
    let path = &data::generated_week();
    let message = week(path, 1).day("1999-06-01").map_err(|error| error.to_string()).map(|_| ());
    let expected = "the trace has no rows of 1999-06-01, expected one of 1999-05-16, 1999-05-17, 1999-05-18, 1999-05-19, \
                    1999-05-20, 1999-05-21, 1999-05-22, 1999-05-23; choose one of these";
    assert_eq!(message, Err(expected.to_owned()));
    assert!(BankWeek::plan(&[], &Streams::seeded(1)).is_err());
}

/// The picture and table of the recorded storm day: the figures are in it, well-formed, and the same bytes again. Set
/// TIDEGATE_PICTURE to a path to keep the picture.
#[test]
fn the_recorded_day_can_be_drawn() {
    data::on_both_weeks(|path| {
        let week = week(path, 1);
        let day = week.day(STORM_DAY).expect("the storm day");
        let passages = day.recorded_passages();
        let presences: Vec<_> = day.agents.iter().flat_map(|agent| agent.presences()).collect();
        let summary = Summary::of(&passages, 20_000);
        let (rows, asked) = (day.counts.rows, day.counts.asked);
        assert_eq!((summary.contacts, summary.offered, summary.exits_of("served")), (rows, asked, day.counts.served));
        assert_eq!(summary.exits.values().sum::<u64>(), rows);
        let series = DaySeries::of(&passages, &presences, DaySeries::QUARTER_MS);
        assert_eq!(series.bins.iter().map(|bin| bin.arrivals).sum::<u64>(), asked);
        let picture = DayPicture {
            day: STORM_DAY.to_owned(),
            caption: "recorded <day> & nothing else".to_owned(),
            columns: [Origin::Recorded, Origin::Live, Origin::Twin]
                .map(|origin| PictureColumn { origin, series: series.clone(), summary: summary.clone() })
                .to_vec(),
        };
        let svg = picture.to_svg();
        assert_eq!(svg, picture.to_svg());
        assert!(
            svg.contains("recorded &lt;day&gt; &amp; nothing else") && svg.contains(&asked.to_string()) && svg.contains("排队人数")
        );
        assert_eq!((svg.matches("<svg").count(), svg.matches("<polyline").count()), (1, 12));
        assert!(!svg.contains("NaN") && !svg.contains("inf"));
        let table = figures_table(&[(Origin::Recorded, &summary)]);
        assert!(table.contains(&asked.to_string()) && table.lines().count() == 15, "{table}");
        if let Ok(path) = std::env::var("TIDEGATE_PICTURE") {
            std::fs::write(&path, svg).expect("TIDEGATE_PICTURE names a writable path");
            println!("{table}");
        }
    });
}

/// The generated week has no defects, so these invented rows stand for those of the real record.
#[test]
fn rows_with_defects_become_contacts() {
    let rows = [
        "1999-05-16,PS,0,0,30000,5,,0,AGENT,30005,100,A01",
        "1999-05-16,PS,0,0,31000,5,,0,AGENT,,0,A01",
        "1999-05-16,PS,0,0,32000,-20,31980,30,AGENT,32010,200,",
        "1999-05-16,PS,0,0,86390,5,86395,25,AGENT,20,300,A02",
    ];
    let report = parse_bytes(format!("{HEADER}\n{}\n", rows.join("\n")).as_bytes());
    let week = BankWeek::plan(&report.rows, &Streams::seeded(1)).expect("four rows");
    let day = &week.days[0];
    assert_eq!(day.contacts.iter().map(|c| c.arrive_ms / 1_000).collect::<Vec<_>>(), [30_000, 31_000, 31_980, 86_390]);
    let Intent::Waits { handle, .. } = day.contacts[1].intends else { panic!("{:?}", day.contacts[1]) };
    assert_eq!((handle.ms, handle.source), (200_000, HandleSource::ImputedMedian));
    let shifts: Vec<_> = day.agents.iter().map(|agent| (agent.sign_in_ms / 1_000, agent.sign_out_ms / 1_000)).collect();
    assert_eq!(shifts, [(30_005, 30_105), (86_420, 86_720)]);
}
