//! Parquet files of others and of ours: what they hold is read, what they are damaged by is named, and nothing is believed.
//!
//! The small files in `columns/` are one hour of two queues as Polars 2.2, DuckDB 2.0, fastparquet 2026.11 and pyarrow 26 write it, each
//! with its own packing and its own kind of moment. `columns/foreign.py` has pyarrow itself write one table in every form that it knows, and
//! read a file of ours; `./verify` installs it and names its Python in TIDEGATE_PYARROW.

use std::io::{Cursor, Read};
use std::path::{Path, PathBuf};
use std::process::Command;
use tidegate_exchange::amount::Amount;
use tidegate_exchange::columns::{ColumnWriter, Columns, read_columns, write_table};
use tidegate_exchange::dialect::Dialect;
use tidegate_exchange::intake::{Account, ReadError, Reading, Sink};
use tidegate_exchange::moment::Zone;
use tidegate_exchange::problem::Language;
use tidegate_exchange::row::{IntervalRow, Label, Measure};
use tidegate_exchange::text::{TextWriter, Writing, read_text};

fn file(name: &str) -> Vec<u8> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/columns").join(name);
    std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn read(bytes: Vec<u8>, reading: &Reading) -> Result<(Account, Vec<IntervalRow>), ReadError> {
    let mut rows = Vec::new();
    let reading = Reading { interval_s: Some(900), faults: 9, ..reading.clone() };
    read_columns(Cursor::new(bytes), "file.parquet", &reading, &mut rows).map(|account| (account, rows))
}

fn universal() -> Reading {
    Reading { zone: "+00:00".parse().ok(), ..Reading::default() }
}

#[test]
fn files_of_four_programs_are_the_same_hour() {
    for (name, reading) in [
        ("polars.parquet", Reading::default()),
        ("duckdb.parquet", Reading::default()),
        // These hold what a clock showed, and ask for its zone.
        ("fastparquet.parquet", universal()),
        ("nested.parquet", universal()),
    ] {
        let (account, rows) = read(file(name), &reading).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert_eq!((account.taken, &account.faults.first[..]), (8, &[][..]), "{name}");
        let seen: Vec<String> = rows
            .iter()
            .map(|row| {
                let [offered, handle] = [Measure::Offered, Measure::Handle].map(|measure| row.amount(measure));
                let shown = |amount: Option<Amount>| amount.map_or("none".to_owned(), |amount| amount.to_string());
                format!("{} {} {} {}", row.queue(), row.start, shown(offered), shown(handle))
            })
            .collect();
        let expected = [
            "orders 2026-11-11T09:00:00Z 6 1083",
            "orders 2026-11-11T09:15:00Z 16 2904",
            "orders 2026-11-11T09:30:00Z 26 none",
            "orders 2026-11-11T09:45:00Z 36 6606",
            "退货 2026-11-11T09:00:00Z 2 361",
            "退货 2026-11-11T09:15:00Z 12 2178",
            "退货 2026-11-11T09:30:00Z 22 none",
            "退货 2026-11-11T09:45:00Z 32 5872",
        ];
        assert_eq!(seen, expected, "{name}");
    }
    let (account, _) = read(file("fastparquet.parquet"), &Reading::default()).expect("a file");
    let told = account.faults.first[0].to_string();
    assert!(told.starts_with("file.parquet:2: interval_start: found “2026-11-11T09:00:00”, expected a UTC offset"), "{told}");
}

/// Rows with every field, of several row groups.
fn rows(count: u32) -> Vec<IntervalRow> {
    let zone: Zone = "Europe/Berlin".parse().expect("a zone");
    let row = |n: u32| {
        let mut row = IntervalRow::new("退货, \"B\"", zone.at(1_792_836_000 + i64::from(n) * 900), 900);
        for (at, measure) in (0_u32..).zip(Measure::ALL) {
            let amount = format!("{}.{:06}", n * 7 % 1_000, n.wrapping_mul(7_919 + at) % 1_000_000);
            row.set(*measure, (n >> (at % 8) & 1 == 1).then(|| Amount::parse(&amount).expect("an amount")));
        }
        row.set_label(Label::Channel, if n.is_multiple_of(3) { "" } else { "chat" });
        row.with_label(Label::Path, &(n % 2).to_string())
    };
    (0..count).map(row).collect()
}

fn written(rows: &[IntervalRow], dialect: Dialect, writing: &Writing) -> Vec<u8> {
    let mut writer = ColumnWriter::new(Vec::new(), dialect, writing).expect("a writer");
    for row in rows {
        writer.take(row).expect("taken");
    }
    writer.finish().expect("in memory").0
}

#[test]
fn rows_come_back_unchanged() {
    let rows = rows(50_100);
    let bytes = written(&rows, Dialect::Generic, &Writing::default());
    let (account, back) = read(bytes, &Reading::default()).expect("a file");
    assert_eq!((account.rows, account.faults.total()), (50_100, 0), "{:?}", account.faults.first);
    assert!(back == rows, "{:?}", back.iter().zip(&rows).find(|(a, b)| a != b));
    // Nothing is a file too, and has no row.
    let error = read(written(&[], Dialect::Generic, &Writing::default()), &Reading::default()).expect_err("no row");
    assert!(error.to_string().contains("expected at least one row"), "{error}");
}

/// What forecasting engines take: the clock's time, without a path where there is none.
#[test]
fn a_forecast_is_the_long_table() {
    let writing = Writing { zone: "Europe/Berlin".parse().ok(), ..Writing::default() };
    let rows: Vec<IntervalRow> = rows(8).into_iter().map(|row| row.with_label(Label::Path, "")).collect();
    let rows: Vec<IntervalRow> = rows.into_iter().filter(|row| row.amount(Measure::Offered).is_some()).collect();
    let mut text = String::new();
    let bytes = written(&rows, Dialect::Forecast, &writing);
    Columns::open(Cursor::new(bytes), "y.parquet", &|_| true).expect("a file").read_to_string(&mut text).expect("text");
    let first = text.lines().take(2).collect::<Vec<_>>();
    assert_eq!(first, ["unique_id,ds,y", "\"退货, \"\"B\"\"/chat\",2026-10-24T12:15:00,7.007919"]);
    let refused = ColumnWriter::new(Vec::new(), Dialect::Genesys, &writing).err().expect("no such file");
    assert_eq!(refused.found, "genesys");
}

#[test]
fn a_table_of_text_has_its_moments() {
    let csv = "agent,start\nA,2026-11-11T08:00:00+08:00\n\"B, C\",\n";
    let bytes = write_table(Vec::new(), csv, &["start"]).expect("a table");
    let mut text = String::new();
    Columns::open(Cursor::new(bytes), "r.parquet", &|_| true).expect("a file").read_to_string(&mut text).expect("text");
    assert_eq!(text, "agent,start\nA,2026-11-11T00:00:00Z\n\"B, C\",\n");
}

/// Spreadsheets mark their CSV, and programs that turn it into Parquet may keep the mark.
#[test]
fn a_mark_before_the_first_name_is_none_of_it() {
    let written = |csv: &str| write_table(Vec::new(), csv, &[]).expect("a table");
    // As text the mark is the file's, so two of them leave one in the name.
    let marked = written("\u{feff}\u{feff}queue,offered\na,1\n");
    assert!(marked.windows(8).any(|bytes| bytes == "\u{feff}queue".as_bytes()), "the file holds no mark");
    let mut text = String::new();
    Columns::open(Cursor::new(marked), "m.parquet", &|column| column == "queue")
        .expect("a file")
        .read_to_string(&mut text)
        .expect("text");
    assert_eq!(text, "queue,offered\na,\n");
}

/// Whatever is cut off or flipped: rows or a fault, never a panic, never more rows than there are.
#[test]
fn damage_is_named() {
    let whole = file("polars.parquet");
    let told = |bytes: Vec<u8>| match read(bytes, &Reading::default()) {
        Ok((account, _)) => account.faults.first.first().map_or_else(String::new, ToString::to_string),
        Err(error) => error.to_string(),
    };
    let damaged = "file.parquet: nothing found, expected a complete, unencrypted Parquet file; export or copy the file again";
    for cut in [4, 100, whole.len() / 2, whole.len() - 1] {
        assert_eq!(told(whole[..cut].to_vec()), damaged, "{cut}");
    }
    // The packed values of the first column.
    let mut bytes = whole.clone();
    bytes[40..60].fill(0xff);
    let found = told(bytes);
    assert!(
        found.starts_with("file.parquet: row group 1: queue: found “")
            && found.contains("expected a complete, unencrypted Parquet file"),
        "{found}"
    );
    let mut named = 0;
    for at in 0..whole.len() {
        let mut bytes = whole.clone();
        bytes[at] ^= 0x55;
        named += usize::from(!told(bytes).is_empty());
    }
    assert!(named > whole.len() / 4, "{named} of {}", whole.len());
}

#[test]
fn what_is_no_field_is_refused_by_name() {
    let open = |name: &str, wanted: &str| {
        let opened = Columns::open(Cursor::new(file(name)), name, &|column| column == wanted);
        opened.err().map(|error| error.to_string())
    };
    assert_eq!(open("nested.parquet", "queue"), None);
    let told = "nested.parquet: notes: found “lists or groups”, expected one string, number or timestamp per row; flatten the column, or leave it out";
    assert_eq!(open("nested.parquet", "notes").as_deref(), Some(told));
    let Err(ReadError::Fault(fault)) = Columns::open(Cursor::new(file("nested.parquet")), "n", &|_| true).map(|_| ()) else {
        panic!("it has a column of lists");
    };
    assert!(fault.told(Language::Chinese).contains("请改写为普通列"), "{fault}");
    let error =
        read(write_table(Vec::new(), "queue,offered\na,1\n", &[]).expect("a table"), &Reading::default()).expect_err("no time");
    assert!(error.to_string().contains("found “queue,offered”, expected a column with this name"), "{error}");
}

/// Runs the script with pyarrow; nothing where that is not installed.
fn foreign(arguments: &[&Path]) -> Option<String> {
    let Ok(python) = std::env::var("TIDEGATE_PYARROW") else {
        println!("SKIPPED: TIDEGATE_PYARROW names no Python with pyarrow (./verify installs one)");
        return None;
    };
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/columns/foreign.py");
    let ran = Command::new(python).arg(script).args(arguments).output().expect("it runs");
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    Some(String::from_utf8(ran.stdout).expect("UTF-8"))
}

#[test]
#[ignore = "needs a peer"]
fn every_form_of_pyarrow_is_the_same_text() {
    let dir = tempfile::tempdir().expect("a directory");
    if foreign(&[dir.path()]).is_none() {
        return;
    }
    let expected = std::fs::read_to_string(dir.path().join("expected.csv")).expect("text");
    let listed = std::fs::read_dir(dir.path()).expect("listed").map(|entry| entry.expect("an entry").path());
    let forms: Vec<PathBuf> = listed.filter(|path| path.extension().is_some_and(|end| end == "parquet")).collect();
    assert_eq!(forms.len(), 9);
    for form in forms {
        let name = form.file_name().expect("a name").to_string_lossy().into_owned();
        let mut columns = Columns::open(std::fs::File::open(&form).expect("opened"), &name, &|_| true).expect("a file");
        let mut text = String::new();
        let read = columns.read_to_string(&mut text);
        assert!(read.is_ok(), "{name}: {read:?}");
        // The older kind of moment has no zone, and counts in finer parts.
        let older = || expected.replace("Z,", ",").replace(".000001,", ".000001000,");
        let expected = if name == "int96.parquet" { older() } else { expected.clone() };
        let differs = text.lines().zip(expected.lines()).find(|(a, b)| a != b);
        assert!(text == expected, "{name}: {differs:?}, {} and {} bytes", text.len(), expected.len());
    }
}

#[test]
#[ignore = "needs a peer"]
fn pyarrow_reads_ours() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("ours.parquet");
    std::fs::write(&path, written(&rows(400), Dialect::Generic, &Writing::default())).expect("written");
    let Some(printed) = foreign(&[dir.path(), &path]) else { return };
    for line in [
        "queue|string|退货, \"B\"|0",
        "interval_start|timestamp[ms, tz=UTC]|2026-10-24 10:00:00+00:00|0",
        "interval_s|int32|900|0",
        "utc_offset_s|int32|7200|0",
        "offered|double|None|200",
    ] {
        assert!(printed.lines().any(|own| own == line), "{printed}\nlacks {line}");
    }
}

/// A row reads alike from both kinds of file.
#[test]
fn a_csv_and_its_parquet_are_the_same_rows() {
    let rows = rows(500);
    let mut writer = TextWriter::new(Vec::new(), Dialect::Generic, &Writing::default()).expect("a writer");
    rows.iter().for_each(|row| writer.take(row).expect("taken"));
    let (mut from_text, reading) = (Vec::new(), Reading::default());
    read_text(writer.finish().expect("in memory").0.as_slice(), "file.csv", &reading, &mut from_text).expect("rows");
    let (_, from_columns) = read(written(&rows, Dialect::Generic, &Writing::default()), &reading).expect("rows");
    assert!(from_text == from_columns);
}
