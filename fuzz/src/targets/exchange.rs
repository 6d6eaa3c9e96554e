//! Targets of `tidegate-exchange`: interval files, call logs and rosters as text, Parquet files, and planners' workbooks.
//!
//! Properties: reading any bytes is total; a row is taken or is a fault with a place and a remedy; what was taken and can be written in
//! its own dialect is read again as the same row. A workbook is a scenario or has mistakes; results find a place in it or are
//! refused, and what it meant before it means after.

use std::io::{Cursor, Read, Write};
use tidegate_exchange::book::graft::add_to;
use tidegate_exchange::book::plan::{Planned, scenario};
use tidegate_exchange::book::{Cell, Sheet};
use tidegate_exchange::columns::{Columns, MAGIC, write_table};
use tidegate_exchange::dialect::Dialect;
use tidegate_exchange::intake::{Reading, Sink};
use tidegate_exchange::moment::{Hour, Zone};
use tidegate_exchange::problem::Language;
use tidegate_exchange::row::IntervalRow;
use tidegate_exchange::sheet::Book;
use tidegate_exchange::table::{Options, Source};
use tidegate_exchange::text::{TextWriter, Writing, read_text};
use tidegate_exchange::{calls, intervals, roster};
use tidegate_sim::calibrate::Tally;
use tidegate_sim::calibrate::read::{Limits, Mapping};

/// Any bytes as a file of intervals; the first byte chooses what is known beforehand.
///
/// # Panics
/// When a row is dropped in silence, or is another one after it was written and read again.
pub fn interval_text(data: &[u8]) {
    let Some((first, bytes)) = data.split_first() else { return };
    other_tables(bytes);
    let zone: Option<Zone> = if first & 1 == 0 { "Europe/Berlin".parse().ok() } else { None };
    let hour = [Hour::Refuse, Hour::First, Hour::Second, Hour::Both][usize::from(first >> 1 & 3)];
    let columns = if first & 8 == 0 { "" } else { "date,period,TZ,queue,offered,handle_s" };
    let columns: Vec<String> = columns.split(',').filter(|name| !name.is_empty()).map(str::to_owned).collect();
    let reading =
        Reading { zone: zone.clone(), hour, interval_s: Some(900), columns: columns.clone(), faults: 4, ..Reading::default() };
    let mut rows: Vec<IntervalRow> = Vec::new();
    let Ok(account) = read_text(bytes, "input", &reading, &mut rows) else { return };
    // One fault more is the file's own: an hour that came once though both were promised.
    let faults = account.faults.total();
    assert!((0..=1).contains(&(account.taken + faults - account.rows)), "a row is neither taken nor a fault");
    assert_eq!(account.taken, rows.len() as u64, "a row is lost");
    for fault in &account.faults.first {
        assert!(!fault.to_string().is_empty() && !fault.told(Language::Chinese).is_empty(), "a fault without words");
    }
    let writing = Writing { zone, columns: Vec::new(), ..Writing::default() };
    let Ok(mut writer) = TextWriter::new(Vec::new(), Dialect::Generic, &writing) else { return };
    for row in &rows {
        assert!(writer.take(row).is_ok(), "our own columns do not hold {row:?}");
    }
    let (written, _) = writer.finish().expect("memory holds it");
    let mut again = Vec::new();
    let reading = Reading { dialect: Some(Dialect::Generic), ..Reading::default() };
    // A queue may be called “1,5” or “03/04/26”, which says nothing about our own numbers and dates.
    let mut options = Options::default();
    (options.decimal, options.dates, options.encoding) = ("point".parse().ok(), "ymd".parse().ok(), "utf-8".parse().ok());
    let read = intervals::read(&mut Source::new(Cursor::new(written), "written"), &reading, &options, &mut again);
    assert!(rows.is_empty() || read.is_ok(), "what was written is not read");
    assert_eq!(again, rows, "a row changes on its way");
}

/// The same bytes as a call log, a roster and a table with cells of every type.
fn other_tables(bytes: &[u8]) {
    let (mut source, options) = (Source::new(Cursor::new(bytes.to_vec()), "input"), Options::default());
    let _kind = tidegate_exchange::kind(&mut source, &options);
    let _roster = roster::as_csv(&mut source, &options, 3_600, 1 << 16);
    let mut tally = Tally::new(21_600);
    if let Ok((report, _)) =
        calls::read(&mut source, &options, &Mapping::default(), &Default::default(), Limits::default(), &mut tally)
    {
        assert_eq!(report.contacts + report.ignored + report.rejected, report.rows, "a row of a call log is not accounted for");
        assert_eq!(report.contacts, tally.contacts, "a contact is lost");
    }
    let Ok(mut table) = source.table(&options, &[&["queue"], &["time"]]) else { return };
    let Ok(Some(row)) = table.next_row() else { return };
    for column in 0..8 {
        let _read = (row.date(column), row.time_range(column), row.flag(column), row.hours(column), row.number(column));
        assert!(row.share(column).ok().flatten().is_none_or(|share| (0.0..=1.0).contains(&share)), "a share is out of range");
        assert!(row.time(column).ok().flatten().is_none_or(|seconds| seconds <= 86_400), "a time is not of a day");
    }
}

/// Any bytes as a Parquet file: its pages and its description, whose length the first two bytes say. The target writes the tail.
///
/// # Panics
/// When a file that ends well has lost a fault, or a table changes on its way through a file of ours.
pub fn parquet_files(data: &[u8]) {
    let Some((length, body)) = data.split_first_chunk::<2>() else { return };
    let described = u32::from(u16::from_le_bytes(*length)).to_le_bytes();
    let open = |file: Vec<u8>| Columns::open(Cursor::new(file), "input", &|_| true);
    let Ok(mut columns) = open([body, &described, MAGIC].concat()) else { return };
    // A few bytes can stand for a thousand million rows without a value, and reading them takes its time.
    if columns.rows() > 10_000 {
        return;
    }
    let mut text = String::new();
    let read = columns.read_to_string(&mut text);
    if columns.ended().is_err() {
        return assert!(read.is_err(), "a damaged file ends like a whole one");
    }
    // Old files hold text in any encoding.
    if read.is_err() {
        return;
    }
    let written = write_table(Vec::new(), &text, &[]).expect("lines of text are a table");
    let (mut again, mut columns) = (String::new(), open(written).expect("what was written is read"));
    columns.read_to_string(&mut again).expect("what was written is whole");
    assert_eq!(again, text, "a table changes on its way");
}

/// The parts of a small workbook around one that is fuzzed.
const PARTS: [(&str, &str); 6] = [
    (
        "[Content_Types].xml",
        r#"<Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types"><Default Extension="xml" ContentType="application/xml"/><Override PartName="/xl/workbook.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.sheet.main+xml"/></Types>"#,
    ),
    (
        "_rels/.rels",
        r#"<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships"><Relationship Id="rId1" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/officeDocument" Target="xl/workbook.xml"/></Relationships>"#,
    ),
    (
        "xl/workbook.xml",
        r#"<workbook xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main" xmlns:r="http://schemas.openxmlformats.org/officeDocument/2006/relationships"><sheets><sheet name="Intervals" sheetId="1" r:id="rId1"/><sheet name="Agents" sheetId="2" r:id="rId2"/></sheets></workbook>"#,
    ),
    (
        "xl/_rels/workbook.xml.rels",
        r#"<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships"><Relationship Id="rId1" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/worksheet" Target="worksheets/sheet1.xml"/><Relationship Id="rId2" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/worksheet" Target="worksheets/sheet2.xml"/><Relationship Id="rId3" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/styles" Target="styles.xml"/></Relationships>"#,
    ),
    (
        "xl/styles.xml",
        r#"<styleSheet xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"><fonts count="1"><font/></fonts><fills count="1"><fill/></fills><borders count="1"><border/></borders><cellXfs count="2"><xf numFmtId="0"/><xf numFmtId="22"/></cellXfs></styleSheet>"#,
    ),
    (
        "xl/worksheets/sheet2.xml",
        r#"<worksheet xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"><sheetData><row r="1"><c r="A1" t="str"><v>group</v></c><c r="B1" t="str"><v>queues</v></c><c r="C1" t="str"><v>from</v></c><c r="D1" t="str"><v>until</v></c><c r="E1" t="str"><v>agents</v></c></row><row r="2"><c r="A2" t="str"><v>x</v></c><c r="B2" t="str"><v>a</v></c><c r="C2"><v>0</v></c><c r="D2"><v>1</v></c><c r="E2"><v>2</v></c></row></sheetData></worksheet>"#,
    ),
];

/// What a workbook of these bytes means, if it is one.
fn meaning(bytes: &[u8]) -> Option<Planned> {
    let mut book = Book::open(Cursor::new(bytes), "input").ok()?;
    scenario(&mut book, "input", &Reading { faults: 4, ..Reading::default() }).ok()
}

/// Any bytes as a part of a workbook, or as a whole one: the first byte chooses which.
///
/// # Panics
/// When a workbook means something else after results were put into it.
pub fn workbook_parts(data: &[u8]) {
    let Some((first, bytes)) = data.split_first() else { return };
    let parts = ["xl/worksheets/sheet1.xml", "xl/styles.xml", "xl/workbook.xml", "xl/sharedStrings.xml"];
    let archive = match parts.get(usize::from(first % 5)) {
        None => bytes.to_vec(),
        Some(fuzzed) => {
            let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
            let stored = zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
            let others = PARTS.iter().filter(|(name, _)| name != fuzzed).map(|(name, text)| (*name, text.as_bytes()));
            for (name, content) in others.chain([(*fuzzed, bytes)]) {
                archive.start_file(name, stored).expect("a name");
                archive.write_all(content).expect("memory holds it");
            }
            archive.finish().expect("memory holds it").into_inner()
        }
    };
    let before = meaning(&archive);
    let sheet = Sheet::new("Result", &["a"], vec![vec![Cell::text("<&>")], vec![Cell::Share(0.5)]]);
    let mut with = Cursor::new(Vec::new());
    if let (Some(before), Ok(())) = (before, add_to(Cursor::new(&archive), &[sheet], &mut with)) {
        let after = meaning(with.get_ref()).expect("it was a scenario before the results came");
        assert_eq!(before.scenario, after.scenario, "results change what a workbook means");
    }
}
