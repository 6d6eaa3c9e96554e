//! Mistakes in files of text: each is told with its line, its column, what was found, what was expected and a remedy, in both languages.
//!
//! Limits are tried at, above, and ten times above.

use std::io::Read;
use tidegate_exchange::amount::Amount;
use tidegate_exchange::dialect::Dialect;
use tidegate_exchange::intake::{Encoding, ReadError, Reading, Sink};
use tidegate_exchange::moment::{Hour, Moment};
use tidegate_exchange::order::OrderLimits;
use tidegate_exchange::problem::{Language, Problem};
use tidegate_exchange::row::{IntervalRow, Label, Measure};
use tidegate_exchange::text::{TextWriter, Writing, read_text};

const HEAD: &str = "queue,interval_start,interval_s,offered,handled,aht_s\n";

fn reading() -> Reading {
    Reading { faults: 50, zone: "Europe/Berlin".parse().ok(), ..Reading::default() }
}

fn faults(text: &[u8], reading: &Reading) -> Vec<String> {
    let mut rows = Vec::new();
    match read_text(text, "f.csv", reading, &mut rows) {
        Ok(account) => {
            assert_eq!((account.rows, account.taken), (account.taken + account.faults.total(), rows.len() as u64));
            account.faults.first.iter().map(ToString::to_string).collect()
        }
        Err(error) => vec![error.to_string()],
    }
}

#[test]
fn each_mistake_has_its_place_and_remedy() {
    let rows = [
        ("a,2026-11-11 09:30,900,-3,,", "f.csv:2: offered: found “-3”, expected a number of 0 or more"),
        ("a,2026-11-11 09:30,900,\"1,234\",,", "offered: found “1,234”, expected a number such as 1234.5, with a decimal point"),
        (
            "a,2026-11-11 09:30,900,9999999999999999,,",
            "offered: found “9999999999999999”, expected a total of at most one trillion",
        ),
        (",2026-11-11 09:30,900,1,,", "f.csv:2: queue: nothing found, expected a value; fill it in"),
        ("a,11/12/2026,900,1,,", "f.csv:2: interval_start: found “11/12/2026”, expected a date whose order of day and month"),
        ("a,soon,900,1,,", "interval_start: found “soon”, expected a date or timestamp"),
        ("a,2026-11-11 09:30,900,1,,0.00289", "aht_s: found “0.00289”, expected seconds, but this looks like a fraction of a day"),
        ("a,2026-11-11 09:30:30,900,1,,", "expected a whole minute"),
        (
            "a,2026-03-29 02:30,900,1,,",
            "interval_start: found “2026-03-29T02:30:00”, expected a local time that exists (this one is skipped",
        ),
        ("a,2026-10-25 02:30,900,1,,", "occurs twice when daylight saving time ends); add --hour first"),
        ("a,2026-11-11 09:30,90,1,,", "interval_s: found “90 s”, expected an interval length from 1 minute"),
        ("a,2026-11-11 09:30,,1,,", "set it, for example with --interval 15"),
        ("a,2026-11-11 09:30,900,1", "found “4 fields, 21 bytes”, expected as many fields as there are columns"),
        ("a,2026-11-11 09:30,900,1,,,,", "found “8 for 6 columns”, expected as many fields"),
        ("a,2026-11-11 09:30,900,,,60", "offered: nothing found, expected a value"),
    ];
    for (row, expected) in rows {
        let found = faults(format!("{HEAD}{row}\n").as_bytes(), &reading());
        assert!(found.len() == 1 && found[0].contains(expected), "{row}:\n{found:#?}\nlacks {expected}");
    }
    let zoneless = Reading { zone: None, ..reading() };
    let found = faults(format!("{HEAD}a,2026-11-11 09:30,900,1,,\n").as_bytes(), &zoneless);
    assert!(found[0].contains("add the offset, or an option such as --zone Asia/Shanghai"), "{found:?}");
    let found = faults(format!("{HEAD}a,2026-11-11 09:30,900,1,,\na,2026-11-11 09:40,900,1,,\n").as_bytes(), &reading());
    assert!(
        found[0]
            .starts_with("f.csv:3: interval_start: found “a 2026-11-11T09:40:00+01:00”, expected one row per queue and interval"),
        "{found:?}"
    );
}

#[test]
fn whole_files_are_refused_with_a_remedy() {
    let gb = Reading { encoding: Encoding::Utf8, ..reading() };
    for (text, reading, expected) in [
        (&b""[..], reading(), "nothing found, expected at least one row"),
        (HEAD.as_bytes(), reading(), "f.csv: nothing found, expected at least one row"),
        (b"\xd0\xcf\x11\xe0", reading(), "found “.xls”, expected CSV, XLSX or Parquet"),
        (
            b"a,b\n1,2\n",
            reading(),
            "found “a,b”, expected a column with this name; add the column, or set the file format with --from",
        ),
        (b"Date,Sales\n2026-11-11,1\n", reading(), "offered: found “Date,Sales”, expected a column with this name"),
        (b"queue,Queue,interval_start\n", reading(), "Queue: found “Queue”, expected only one such column"),
        (b"11112026|09:30|x|1\n", Reading { dialect: Some(Dialect::Iex), ..reading() }, "“no header; use --columns”"),
        (b"queue,interval_start,interval_s\n\xcd\xcb,2026-11-11,900\n", gb, "f.csv:2: queue: found"),
    ] {
        let found = faults(text, &reading);
        assert!(found.len() == 1 && found[0].contains(expected), "{found:#?}\nlacks {expected}");
    }
    struct Broken;
    impl Read for Broken {
        fn read(&mut self, _: &mut [u8]) -> std::io::Result<usize> {
            Err(std::io::Error::other("gone"))
        }
    }
    let read = read_text(Broken, "f.csv", &reading(), &mut Vec::new());
    assert!(matches!(read, Err(ReadError::File { .. })));
}

#[test]
fn every_problem_is_told_in_both_languages() {
    let chinese = |text: &str| text.chars().any(|letter| ('\u{4e00}'..='\u{9fff}').contains(&letter));
    for problem in Problem::ALL {
        let ((expected, remedy), (expected_zh, remedy_zh)) = (problem.told(Language::English), problem.told(Language::Chinese));
        assert!(!expected.is_empty() && !remedy.is_empty() && !chinese(expected) && !chinese(remedy), "{problem:?}");
        assert!(chinese(expected_zh) && chinese(remedy_zh), "{problem:?}");
        assert_eq!(Problem::ALL.iter().filter(|other| other.code() == problem.code()).count(), 1, "{problem:?}");
    }
}

/// Faults are counted beyond those that are told; queues beyond the limit are faults, not memory.
#[test]
fn limits_hold_at_above_and_far_above() {
    for (queues, expected) in [(10, 0), (11, 1), (100, 90)] {
        let rows: String = (0..queues).map(|queue| format!("q{queue},2026-11-11 09:30,900,1,,\n")).collect();
        let limits = OrderLimits { pieces: 1_000, queues: 10 };
        let mut taken = Vec::new();
        let read =
            read_text((HEAD.to_owned() + &rows).as_bytes(), "f.csv", &Reading { limits, faults: 1, ..reading() }, &mut taken);
        let account = read.expect("a file");
        assert_eq!((account.faults.total(), account.faults.first.len()), (expected, expected.min(1) as usize));
        assert_eq!(taken.len(), 10);
    }
}

fn refused(dialect: Dialect, row: &IntervalRow) -> Option<Problem> {
    let writing = Writing { zone: "Europe/Berlin".parse().ok(), ..Writing::default() };
    let mut writer = TextWriter::new(Vec::new(), dialect, &writing).expect("a writer");
    match writer.take(row) {
        Err(tidegate_exchange::intake::Refusal::Row(complaint)) => Some(complaint.problem),
        _ => None,
    }
}

#[test]
fn what_a_dialect_cannot_hold_is_refused_and_never_bent() {
    let start = Moment { utc_s: 1_794_360_600, offset_s: 0 };
    let one = Amount::whole(1).expect("one");
    let row_at = |start, interval_s| {
        IntervalRow::new("a", start, interval_s)
            .with_label(Label::Channel, "voice")
            .with(Measure::Offered, one)
            .with(Measure::Handled, one)
            .with(Measure::Handle, one)
    };
    let row = |interval_s| row_at(start, interval_s);
    let half = Amount::parse("0.5").expect("a half");
    for (dialect, row, expected) in [
        (Dialect::Genesys, row(900), None),
        (Dialect::Genesys, row(1_800), Some(Problem::NotHeld)),
        (Dialect::Genesys, row(900).with(Measure::Offered, half), Some(Problem::Fraction)),
        (Dialect::Genesys, row(900).with_label(Label::Channel, "fax"), Some(Problem::Word)),
        (Dialect::Connect, row(1_800), None),
        (Dialect::Connect, row(3_600), Some(Problem::NotHeld)),
        (Dialect::Connect, row(86_400), None),
        (Dialect::Connect, row(900).with_label(Label::Channel, "email"), Some(Problem::Word)),
        (Dialect::Calabrio, row(3_600), None),
        (Dialect::Calabrio, IntervalRow::new("a", start, 900).with(Measure::Offered, one), Some(Problem::Missing)),
        // Two hours over the doubled one look like one on the clock.
        (Dialect::Calabrio, row_at(Moment { utc_s: 1_792_886_400, offset_s: 0 }, 7_200), Some(Problem::NotHeld)),
    ] {
        assert_eq!(refused(dialect, &row), expected, "{dialect} {row:?}");
    }
    let without = TextWriter::new(Vec::new(), Dialect::Calabrio, &Writing::default());
    assert_eq!(without.err().map(|complaint| complaint.problem), Some(Problem::Zone));
}

#[test]
fn a_name_is_never_written_as_a_formula_and_reads_back_unchanged() {
    let row = IntervalRow::new("=1+1", Moment { utc_s: 1_794_360_600, offset_s: 0 }, 900).with_label(Label::Channel, "@chat");
    let row = row.with(Measure::Offered, Amount::parse("3").expect("an amount"));
    let mut writer = TextWriter::new(Vec::new(), Dialect::Generic, &Writing::default()).expect("a writer");
    writer.take(&row).expect("taken");
    let text = String::from_utf8(writer.finish().expect("in memory").0).expect("UTF-8");
    assert!(text.contains("\n'=1+1,'@chat,"), "{text}");
    let mut rows = Vec::new();
    read_text(text.as_bytes(), "f.csv", &Reading::default(), &mut rows).expect("rows");
    assert_eq!(rows, [row]);
}

/// Rounding gives whole contacts, and a day's sum within half a one.
#[test]
fn rounding_carries_the_remainder() {
    let writing = Writing { round: true, ..Writing::default() };
    let mut writer = TextWriter::new(Vec::new(), Dialect::Connect, &writing).expect("a writer");
    for at in 0..10 {
        let offered = Amount::parse("0.33").expect("an amount");
        let row =
            IntervalRow::new("a", Moment { utc_s: 1_794_360_600 + at * 900, offset_s: 0 }, 900).with_label(Label::Channel, "chat");
        writer
            .take(&row.with(Measure::Offered, offered).with(Measure::Handle, Amount::parse("33").expect("an amount")))
            .expect("taken");
    }
    let (bytes, _) = writer.finish().expect("in memory");
    let mut rows = Vec::new();
    read_text(bytes.as_slice(), "f.csv", &Reading { hour: Hour::Refuse, ..Reading::default() }, &mut rows).expect("rows");
    let volumes: Vec<String> =
        rows.iter().filter_map(|row| row.amount(Measure::Offered)).map(|amount| amount.to_string()).collect();
    assert_eq!(volumes, ["0", "1", "0", "0", "1", "0", "0", "1", "0", "0"]);
    assert!(String::from_utf8_lossy(&bytes).contains(",1,100\n"), "the average stays");
}

/// A year of twenty queues as a stream: nothing but the counts remains. Ten million rows with `TIDEGATE_NIGHTLY=1`.
#[test]
fn a_long_file_is_a_stream() {
    tidegate_harness::in_own_process(measure_a_long_file);
}

fn measure_a_long_file() {
    struct Years {
        rows: u64,
        next: u64,
        line: Vec<u8>,
    }
    impl Read for Years {
        fn read(&mut self, into: &mut [u8]) -> std::io::Result<usize> {
            if self.line.is_empty() && self.next < self.rows {
                let (queue, at) = (self.next % 20, self.next / 20);
                let start = Moment { utc_s: 1_700_000_100 + at as i64 * 900, offset_s: 0 };
                self.line = format!("q{queue},{start},900,{},,\n", self.next % 100).into_bytes();
                self.next += 1;
            }
            let length = self.line.len().min(into.len());
            into[..length].copy_from_slice(&self.line[..length]);
            self.line.drain(..length);
            Ok(length)
        }
    }
    struct Count(u64);
    impl Sink for Count {
        fn take(&mut self, _: &IntervalRow) -> Result<(), tidegate_exchange::intake::Refusal> {
            self.0 += 1;
            Ok(())
        }
    }
    let peak = || {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap_or("0");
        line.trim().trim_end_matches(" kB").parse::<u64>().unwrap_or_default()
    };
    let rows = if std::env::var_os("TIDEGATE_NIGHTLY").is_some() { 10_000_000 } else { 100_000 };
    let before = peak();
    let mut count = Count(0);
    let file = Years { rows, next: 0, line: HEAD.as_bytes().to_vec() };
    let account = read_text(file, "f.csv", &Reading { faults: 3, ..Reading::default() }, &mut count).expect("a file");
    assert_eq!((account.faults.first, count.0, account.noticed.queues, account.noticed.holes), (vec![], rows, 20, 0));
    let grown = peak() - before;
    println!("{rows} rows: {grown} kB more memory at the peak");
    assert!(grown < 32_768, "{grown} kB more");
}
