//! What a dialect can hold comes back unchanged: over both nights on which clocks are moved, with rows missing, totals and averages.
//!
//! Rows are made with every field that the dialect has, written, and read again. Sources of the dialects: `sim/exchange/src/dialect/mod.rs`.

use proptest::prelude::*;
use std::io::Cursor;
use tidegate_exchange::amount::{Amount, Average};
use tidegate_exchange::dialect::Dialect;
use tidegate_exchange::intake::{Encoding, Reading, Sink};
use tidegate_exchange::moment::{Hour, Zone};
use tidegate_exchange::row::{IntervalRow, Label, Measure};
use tidegate_exchange::sheet::{Book, SheetWriter};
use tidegate_exchange::text::{TextWriter, Writing, read_text};

/// Noon before clocks went back and before they went forward, in Berlin, 2026: seconds of universal time.
const NIGHTS: [i64; 2] = [1_792_836_000, 1_774_695_600];

/// The moment at which they went back: the second of the two equal hours begins.
const DOUBLED: i64 = 1_792_890_000;

fn zone() -> Zone {
    "Europe/Berlin".parse().expect("a zone")
}

/// Numbers of one interval.
type Numbers = (bool, u32, u32, u32, u32);

fn whole(number: u32) -> Amount {
    Amount::whole(u64::from(number)).expect("a small number")
}

/// A row with every field that the dialect has.
fn row(dialect: Dialect, queue: &str, utc_s: i64, interval_s: u32, (_, offered, handled, seconds, more): Numbers) -> IntervalRow {
    let moment = zone().at(utc_s);
    let row = |moment| IntervalRow::new(queue, moment, interval_s);
    let (offered, handled) = (offered % 1_000, handled % 1_000);
    // An average of nothing says nothing, so there is no time without contacts.
    let time = |of: u32, seconds: u32| if of == 0 { Amount::ZERO } else { whole(seconds % 100_000) };
    match dialect {
        Dialect::Generic => {
            let mut row = row(moment);
            for (at, measure) in (0..).zip(Measure::ALL) {
                let amount = Amount::parse(&format!("{}.{:06}", seconds % 1_000_000, more % 1_000_000)).expect("an amount");
                row.set(*measure, (more >> at & 1 == 1).then_some(amount));
            }
            for label in Label::ALL.iter().filter(|label| **label != Label::Queue) {
                row.set_label(*label, if *label == Label::Channel { "chat" } else { "中文, \"ü\" | x" });
            }
            row
        }
        Dialect::Genesys => row(moment.universal())
            .with_label(Label::Channel, "email")
            .with_label(Label::Skills, "billing|||德语")
            .with_label(Label::Language, "Deutsch")
            .with(Measure::Offered, whole(offered))
            .with(Measure::Handled, whole(handled))
            .with(Measure::Handle, whole(seconds)),
        Dialect::Calabrio => {
            let volume = Amount::parse(&format!("{offered}.{:02}", more % 100)).expect("an amount");
            let average =
                |s: u32| Average::parse(&format!("{}.{}", s % 3_000, s % 10)).expect("an average").total(volume).expect("small");
            row(moment)
                .with(Measure::Offered, volume)
                .with(Measure::Talk, average(seconds))
                .with(Measure::Wrap, average(more))
                .with(Measure::Agents, Amount::parse(&format!("{handled}.5")).expect("an amount"))
        }
        Dialect::Iex => row(moment)
            .with(Measure::Offered, whole(offered))
            .with(Measure::Handled, whole(handled))
            .with(Measure::Abandoned, whole(more % 50))
            .with(Measure::Handle, whole(seconds)),
        Dialect::Connect => row(moment.universal())
            .with_label(Label::Channel, "voice")
            .with_label(Label::QueueId, "b4f0-7")
            .with(Measure::Offered, whole(offered))
            .with(Measure::Handle, time(offered, seconds)),
        Dialect::ConnectHistory => row(moment.universal())
            .with_label(Label::Channel, "chat")
            .with(Measure::Offered, whole(offered))
            .with(Measure::Handled, whole(handled))
            .with(Measure::Handle, time(handled, seconds)),
        Dialect::Forecast => row(moment)
            .with_label(Label::Path, "7")
            .with(Measure::Offered, Amount::parse(&format!("{offered}.{:06}", more % 1_000_000)).expect("an amount")),
    }
}

fn written(dialect: Dialect, rows: &[IntervalRow], encoding: Encoding) -> Vec<u8> {
    let writing = Writing { zone: Some(zone()), encoding, ..Writing::default() };
    let mut writer = TextWriter::new(Vec::new(), dialect, &writing).expect("a writer");
    for row in rows {
        writer.take(row).unwrap_or_else(|refusal| panic!("{dialect}: {refusal:?} of {row:?}"));
    }
    let (bytes, left_out) = writer.finish().expect("in memory");
    assert!(left_out.keys().all(|field| *field == "second hour"), "{dialect}: {left_out:?}");
    bytes
}

fn check(dialect: Dialect, night: usize, length: usize, numbers: &[Numbers], encoding: Encoding) {
    let interval_s = if dialect == Dialect::Genesys { 900 } else { [900, 1_800][length % 2] };
    let mut rows = Vec::new();
    for queue in ["orders", "退货 & mehr"] {
        for (at, numbers) in (0..).zip(numbers) {
            // Where a clock showed an hour twice, one row alone could be either: no file without an offset can hold that.
            let utc_s = NIGHTS[night] + at * i64::from(interval_s);
            if numbers.0 || (DOUBLED - 3_600..DOUBLED + 3_600).contains(&utc_s) {
                rows.push(row(dialect, queue, utc_s, interval_s, *numbers));
            }
        }
    }
    // Nor one that ends in the middle of the night.
    let last = NIGHTS[night] + numbers.len() as i64 * i64::from(interval_s);
    if rows.is_empty() || (DOUBLED - 3_600..DOUBLED + 3_600).contains(&last) {
        return;
    }
    let bytes = written(dialect, &rows, encoding);
    let hour = if dialect == Dialect::Forecast { Hour::First } else { Hour::Both };
    let reading = Reading { zone: Some(zone()), hour, interval_s: Some(interval_s), faults: 3, ..Reading::default() };
    let mut back = Vec::new();
    let account = read_text(bytes.as_slice(), "file", &reading, &mut back).unwrap_or_else(|error| panic!("{dialect}: {error}"));
    assert_eq!((account.dialect, &account.faults.first[..]), (dialect, &[][..]), "{}", String::from_utf8_lossy(&bytes));
    if dialect == Dialect::Forecast {
        // Engines want each local time once: the second of two equal hours has no row.
        rows.retain(|row| !(row.start.offset_s == 3_600 && (DOUBLED..DOUBLED + 3_600).contains(&row.start.utc_s)));
    }
    assert!(back == rows, "{dialect}: {:?}\n{:?}", back.iter().zip(&rows).find(|(a, b)| a != b), String::from_utf8_lossy(&bytes));
}

fn numbers() -> impl Strategy<Value = Vec<Numbers>> {
    let of_one = (prop::bool::weighted(0.9), any::<u32>(), any::<u32>(), any::<u32>(), any::<u32>());
    prop::collection::vec(of_one, 1..90)
}

fn cases() -> u32 {
    if std::env::var_os("TIDEGATE_NIGHTLY").is_some() { 5_000 } else { 64 }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), failure_persistence: None, rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn every_dialect_gives_back_what_it_holds(night in 0..2_usize, length in 0..2_usize, numbers in numbers(), chinese: bool) {
        for dialect in Dialect::ALL {
            let encoding = if chinese && *dialect != Dialect::Calabrio { Encoding::Utf8Marked } else { Encoding::Utf8 };
            check(*dialect, night, length, &numbers, encoding);
        }
    }
}

#[test]
fn a_sheet_gives_back_what_it_holds() {
    let numbers: Vec<Numbers> =
        (0..200_u32).map(|n| (n % 7 != 3, n * 7, n * 5, n * 7_919, n.wrapping_mul(2_654_435_761))).collect();
    let rows: Vec<IntervalRow> = (0..)
        .zip(&numbers)
        .filter(|(_, n)| n.0)
        .map(|(at, n)| row(Dialect::Generic, "退货", NIGHTS[0] + at * 900, 900, *n))
        .collect();
    let mut writer = SheetWriter::new().expect("a writer");
    for row in &rows {
        writer.take(row).expect("taken");
    }
    let mut bytes = Cursor::new(Vec::new());
    writer.finish(&mut bytes).expect("in memory");
    let mut book = Book::open(bytes, "book.xlsx").expect("a workbook");
    let mut back = Vec::new();
    let (account, _) = book
        .read_intervals("Intervals", &Reading { faults: 3, ..Reading::default() }, &Default::default(), &mut back)
        .expect("rows");
    assert_eq!(account.faults.first, []);
    assert!(back == rows, "{:?}", back.iter().zip(&rows).find(|(a, b)| a != b));
}

/// Chinese spreadsheets write GB18030 without saying so.
#[test]
fn gb18030_is_known_by_its_bytes() {
    let rows = [row(Dialect::Generic, "退货", NIGHTS[0], 900, (true, 1, 1, 1, 1))];
    let bytes = written(Dialect::Generic, &rows, Encoding::Gb18030);
    assert!(std::str::from_utf8(&bytes).is_err(), "written as UTF-8");
    let mut back = Vec::new();
    read_text(bytes.as_slice(), "file", &Reading::default(), &mut back).expect("rows");
    assert_eq!(back, rows);
}

/// What people's own files look like, with averages and Chinese names.
#[test]
fn files_as_they_are_found() {
    let read = |text: &str, reading: Reading| {
        let mut rows = Vec::new();
        let account = read_text(text.as_bytes(), "file", &Reading { faults: 9, ..reading }, &mut rows).expect("a file");
        assert_eq!(account.faults.first, [], "{text}");
        rows
    };
    let berlin = || Reading { zone: Some(zone()), interval_s: Some(900), ..Reading::default() };
    let offered = |text| Amount::parse(text).expect("an amount");
    // A line in the shape of the Calabrio importer's own: whole seconds, agents last.
    let rows = read("Insurance,20120301 12:45,20120301 13:00,17,179,0,4.05\n", berlin());
    assert_eq!((rows[0].start.to_string(), rows[0].interval_s), ("2012-03-01T12:45:00+01:00".into(), 900));
    assert_eq!((rows[0].handle(), rows[0].amount(Measure::Agents)), (Some(offered("3043")), Some(offered("4.05"))));
    let rows = read("队列;开始时间;时段_分钟;呼入量;平均处理时长_秒\n退货;2026/11/11 9:30;30;12;250.5\n", berlin());
    assert_eq!((rows[0].queue(), rows[0].interval_s, rows[0].handle()), ("退货", 1_800, Some(offered("3006"))));
    let iex = "11112026|09:30|America/Chicago|17|sales\n";
    let columns = ["date", "period", "TZ", "offered", "queue"].map(str::to_owned).to_vec();
    let rows = read(iex, Reading { dialect: Some(Dialect::Iex), columns, ..berlin() });
    assert_eq!((rows[0].start.to_string(), rows[0].queue()), ("2026-11-11T09:30:00-06:00".into(), "sales"));
}
