//! The planner's workbook: it means a scenario, names its mistakes by cell, and keeps every byte of its own when results come in.

use rust_xlsxwriter::{Format, Formula, Workbook, XlsxError};
use std::collections::BTreeMap;
use std::io::{Cursor, Read, Write};
use std::process::Command;
use tidegate_exchange::book::plan::{PlanError, Planned, scenario};
use tidegate_exchange::book::template::template;
use tidegate_exchange::book::{Chart, GridRow, Sheet};
use tidegate_exchange::intake::{ReadError, Reading};
use tidegate_exchange::problem::{Faults, Language};
use tidegate_exchange::sheet::Book;
use tidegate_sim::floor::Setup;
use tidegate_sim::run::{Alone, Outcome, RunConfig, simulate};
use tidegate_sim::scenario::parse;
use zip::write::SimpleFileOptions;
use zip::{ZipArchive, ZipWriter};

fn read(bytes: &[u8]) -> Result<Planned, PlanError> {
    let mut book = Book::open(Cursor::new(bytes), "plan.xlsx")?;
    scenario(&mut book, "plan", &Reading { faults: 50, ..Reading::default() })
}

fn outcome(planned: &Planned) -> Outcome {
    let text = planned.scenario.to_toml().expect("written");
    let policy = planned.scenario.policy_text.clone().expect("a policy");
    let scenario = parse("plan", &text).unwrap_or_else(|errors| panic!("{errors}"));
    let setup = Setup::new(scenario, "plan", &text, "policy", &policy).unwrap_or_else(|error| panic!("{error}"));
    let config = RunConfig { seed: 1, replications: 3, antithetic: false, precision: None, shard: (1, 1) };
    let part = simulate(&setup, &config, &Alone);
    Outcome::new(&setup, "hash".into(), 1, false, part)
}

#[test]
fn the_template_runs_in_both_languages() {
    for (language, queue) in [(Language::English, "orders"), (Language::Chinese, "订单")] {
        let planned = read(&template(language).expect("a workbook")).expect("a scenario");
        let scenario = &planned.scenario;
        assert_eq!((scenario.demand.len(), scenario.group.len(), scenario.length.seconds()), (2, 3, 8.0 * 3_600.0));
        assert_eq!(
            (scenario.demand[0].name.as_str(), scenario.demand[0].within.map(|within| within.seconds())),
            (queue, Some(20.0))
        );
        // The early ones go at 14:00, the late ones come at 10:00.
        let staffing = |group: usize| scenario.group[group].staffing.by_interval.clone().unwrap_or_default();
        assert_eq!(staffing(0)[11..13], [10, 0]);
        assert_eq!(staffing(1)[3..5], [0, 8]);
        assert_eq!(scenario.plan.as_ref().map(|plan| plan.target.len()), Some(4));
        let outcome = outcome(&planned);
        let offered = outcome.report.demands[0].offered.mean.expect("a mean");
        assert!((1_000.0..1_400.0).contains(&offered), "{offered} of 1,186 expected");
    }
}

fn parts(bytes: &[u8]) -> BTreeMap<String, Vec<u8>> {
    let mut archive = ZipArchive::new(Cursor::new(bytes)).expect("an archive");
    let mut parts = BTreeMap::new();
    for at in 0..archive.len() {
        let mut part = archive.by_index(at).expect("a part");
        let mut content = Vec::new();
        part.read_to_end(&mut content).expect("whole");
        parts.insert(part.name().expect("a name").into_owned(), content);
    }
    parts
}

#[test]
fn results_come_in_and_the_planners_own_stays() {
    let before = template(Language::English).expect("a workbook");
    let planned = read(&before).expect("a scenario");
    let results = tidegate_exchange::book::results::results(&outcome(&planned), planned.start, Language::English);
    let after = added(&before, &results);
    let (own, new) = (parts(&before), parts(&after));
    let changed: Vec<&str> =
        own.iter().filter(|(name, part)| new.get(*name) != Some(part)).map(|(name, _)| name.as_str()).collect();
    assert_eq!(changed, ["[Content_Types].xml", "xl/_rels/workbook.xml.rels", "xl/styles.xml", "xl/workbook.xml"]);
    let sheets = Book::open(Cursor::new(&after), "plan.xlsx").expect("a workbook").sheets();
    assert_eq!(
        sheets,
        ["Read me", "Intervals", "Agents", "Targets", "Settings", "People", "Result", "Result by interval", "Result by group"]
    );
    // Run again: the same sheets, no more of them, and the scenario is the same one.
    let again = added(&after, &results);
    assert_eq!(Book::open(Cursor::new(&again), "plan.xlsx").expect("a workbook").sheets(), sheets);
    assert_eq!(parts(&again).keys().collect::<Vec<_>>(), new.keys().collect::<Vec<_>>());
    assert_eq!(read(&again).expect("a scenario").scenario, planned.scenario);
}

fn rows_of(bytes: &[u8], sheet: &str) -> Vec<String> {
    let (mut book, mut rows) = (Book::open(Cursor::new(bytes), "plan.xlsx").expect("a workbook"), Vec::new());
    let read = book.rows(sheet, &mut |row| {
        rows.push(row.join("|"));
        Ok(())
    });
    read.expect("the sheet");
    rows
}

fn added(book: &[u8], sheets: &[Sheet]) -> Vec<u8> {
    let mut to = Cursor::new(Vec::new());
    tidegate_exchange::book::graft::add_to(Cursor::new(book), sheets, &mut to).expect("added");
    to.into_inner()
}

#[test]
fn times_and_charts_come_into_a_workbook_once_whatever_its_epoch() {
    let noon = jiff::civil::date(2026, 3, 2).at(12, 30, 0, 0);
    let row = vec![
        tidegate_exchange::book::Cell::DateTime(noon),
        tidegate_exchange::book::Cell::Count(7.0),
        tidegate_exchange::book::Cell::Share(f64::NAN),
    ];
    let chart = Chart { title: "Volume".into(), x: 0, bars: vec![1], lines: vec![2] };
    let sheets = [Sheet { chart: Some(chart), ..Sheet::new("By interval", &["from", "offered", "service level"], vec![row]) }];
    let own = template(Language::English).expect("a workbook");
    let mut from_1904 = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, part) in parts(&own) {
        let text = String::from_utf8(part).expect("XML").replace("<workbookPr ", "<workbookPr date1904=\"1\" ");
        from_1904.start_file(name, SimpleFileOptions::default()).expect("a part");
        from_1904.write_all(text.as_bytes()).expect("in memory");
    }
    let from_1904 = from_1904.finish().expect("an archive").into_inner();
    let twice = added(&added(&own, &sheets), &sheets);
    for book in [&tidegate_exchange::book::write(&sheets).expect("written"), &twice, &added(&from_1904, &sheets)] {
        assert_eq!(rows_of(book, "By interval")[1], "2026-03-02 12:30:00|7");
        let parts = parts(book);
        let text = |part: &[u8]| String::from_utf8_lossy(part).into_owned();
        let charts: Vec<_> = parts.iter().filter(|(name, _)| name.starts_with("xl/charts/")).collect();
        assert!(charts.len() == 1 && text(charts[0].1).contains("'By interval'!$B$2"), "{:?}", parts.keys());
        assert_eq!(text(&parts["[Content_Types].xml"]).matches(charts[0].0.as_str()).count(), 1);
        assert_eq!(parts.values().filter(|part| text(part).contains("tabSelected")).count(), 1);
    }
}

#[test]
fn a_grid_shows_a_night_under_the_day_that_it_starts() {
    let monday = jiff::civil::date(2026, 3, 2);
    let (tuesday, wednesday) = (jiff::civil::date(2026, 3, 3), jiff::civil::date(2026, 3, 4));
    let shifts = vec![(monday.at(22, 0, 0, 0), tuesday.at(6, 0, 0, 0))];
    let person = GridRow { name: "=1+1".into(), group: "sales".into(), shifts, leave: vec![wednesday], hours: 7.5 };
    let book =
        tidegate_exchange::book::write(&[tidegate_exchange::book::grid("Grid", monday, wednesday, &[person], Language::Chinese)])
            .expect("written");
    let expected = ["坐席|组|周一 2026-03-02|周二 2026-03-03|周三 2026-03-04|计薪工时", "=1+1|sales|22:00–06:00 +1|休假|7.5"];
    assert_eq!(rows_of(&book, "Grid"), expected);
}

#[test]
#[ignore = "needs a peer"]
fn openpyxl_reads_results_that_were_written_twice() {
    let before = template(Language::English).expect("a workbook");
    let planned = read(&before).expect("a scenario");
    let results = tidegate_exchange::book::results::results(&outcome(&planned), planned.start, Language::English);
    let bytes = added(&added(&before, &results), &results);
    let script = "import openpyxl, sys\n\
        book = openpyxl.load_workbook(sys.argv[1])\n\
        sheet = book['Result']\n\
        head = next(row for row in sheet.iter_rows() if row[0].value == 'queue')\n\
        first = sheet[head[0].row + 1]\n\
        print(first[0].value, head[0].font.b, first[5].number_format, 0 < first[5].value < 1, book['Intervals']['B2'].number_format)\n";
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("book.xlsx");
    std::fs::write(&path, bytes).expect("written");
    let there = |python: &str| Command::new(python).args(["-c", "import openpyxl"]).output().is_ok_and(|ran| ran.status.success());
    let python = std::env::var("TIDEGATE_PYTHON").unwrap_or_else(|_| "python3".into());
    if !there(&python) {
        println!("SKIPPED: {python} has no openpyxl");
        return;
    }
    let ran = Command::new(python).arg("-c").arg(script).arg(&path).output().expect("it runs");
    let errors = String::from_utf8_lossy(&ran.stderr);
    assert_eq!(String::from_utf8_lossy(&ran.stdout).trim(), "orders True 0.00% True yyyy-mm-dd hh:mm", "{errors}");
}

#[test]
fn names_need_no_care() {
    let rows = vec![
        vec![tidegate_exchange::book::Cell::text("<c r=\"A1\" s=\"0\">")],
        vec![tidegate_exchange::book::Cell::Share(0.5)],
        vec![tidegate_exchange::book::Cell::Empty],
    ];
    let sheet = Sheet { title: vec!["<c s=\"1\">".into()], ..Sheet::new("R&D <\"1\">", &["a & b"], rows) };
    let bytes = added(&template(Language::Chinese).expect("a workbook"), &[sheet]);
    let mut book = Book::open(Cursor::new(bytes), "plan.xlsx").expect("a workbook");
    assert_eq!(book.sheets().last().map(String::as_str), Some("R&D <\"1\">"));
    let read = book.read_intervals("R&D <\"1\">", &Reading::default(), &Default::default(), &mut Vec::new());
    assert!(matches!(read, Err(ReadError::Fault(_))), "a sheet without intervals");
}

/// What stands in a cell of a workbook with a mistake.
enum Cell {
    Text(&'static str),
    Number(f64),
    Date(f64),
    Formula(&'static str, &'static str),
    Bool(bool),
    Merged(u32),
}
use Cell::{Bool, Date, Merged, Number, Text};

const DAY: f64 = 46_337.375;

/// Three small sheets with one cell changed: sheet, row and column from 0.
fn with(changed: Option<(&str, u32, u16, Cell)>) -> Result<Vec<u8>, XlsxError> {
    let date = Format::new().set_num_format("yyyy-mm-dd hh:mm");
    let mut sheets: Vec<(&str, Vec<Vec<Cell>>)> = vec![
        (
            "Intervals",
            vec![
                ["queue", "interval_start", "interval_min", "offered", "aht_s"].map(Text).into(),
                vec![Text("a"), Date(DAY), Number(30.0), Number(20.0), Number(60.0)],
                vec![Text("a"), Text("2026-11-11 09:30"), Number(30.0), Cell::Formula("=D2+1", "21"), Number(60.0)],
                vec![Text("b"), Date(DAY), Number(30.0), Number(5.0), Text("90")],
            ],
        ),
        (
            "Agents",
            vec![
                ["group", "queues", "from", "until", "agents"].map(Text).into(),
                vec![Text("x"), Text("a, b"), Text("09:00"), Number(10.0 / 24.0), Number(3.0)],
            ],
        ),
        (
            "Targets",
            vec![
                ["queue", "served_share", "within_s", "patience_s", "abandoned_share"].map(Text).into(),
                vec![Text("a"), Text("80%"), Number(20.0), Number(60.0)],
            ],
        ),
    ];
    if let Some((sheet, row, column, cell)) = changed {
        let rows = &mut sheets.iter_mut().find(|(name, _)| *name == sheet).expect("a sheet").1;
        rows[row as usize][usize::from(column)] = cell;
    }
    let mut book = Workbook::new();
    for (name, rows) in sheets {
        let sheet = book.add_worksheet().set_name(name)?;
        for (row, cells) in (0..).zip(rows) {
            for (column, cell) in (0..).zip(cells) {
                match cell {
                    Text(text) => sheet.write_string(row, column, text)?,
                    Number(number) => sheet.write_number(row, column, number)?,
                    Date(days) => sheet.write_number_with_format(row, column, days, &date)?,
                    Cell::Formula(formula, value) => sheet.write_formula(row, column, Formula::new(formula).set_result(value))?,
                    Bool(value) => sheet.write_boolean(row, column, value)?,
                    Merged(rows) => sheet.merge_range(row, column, row + rows, column, "a", &Format::new())?,
                };
            }
        }
    }
    book.save_to_buffer()
}

/// What a program writes that does not compute: formulas without a value. The crate that makes the workbooks here always gives one.
fn uncomputed(bytes: &[u8]) -> Vec<u8> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, mut part) in parts(bytes) {
        if name.contains("worksheets/") {
            let text = String::from_utf8(part).expect("XML");
            part = text.replace(" t=\"str\"><f>D2+1</f><v>none</v>", "><f>D2+1</f><v></v>").into_bytes();
        }
        archive.start_file(name, SimpleFileOptions::default()).expect("a part");
        archive.write_all(&part).expect("in memory");
    }
    archive.finish().expect("an archive").into_inner()
}

fn mistakes(bytes: &[u8]) -> Faults {
    match read(bytes) {
        Err(PlanError::Faults(faults)) => faults,
        Err(PlanError::Read(ReadError::Fault(fault))) => {
            let mut faults = Faults::keeping(1);
            faults.add(fault);
            faults
        }
        other => panic!("no mistake: {other:?}"),
    }
}

#[test]
fn mistakes_are_named_by_sheet_and_cell_in_both_languages() {
    let right = read(&with(None).expect("a workbook")).expect("no mistake");
    let contacts = right.scenario.demand[0].arrivals.as_ref().and_then(|arrivals| arrivals.contacts.clone());
    assert_eq!(contacts, Some(vec![20.0, 21.0]), "a formula counts as its value, a date as text too");
    let (intervals, agents, targets) = ("Intervals", "Agents", "Targets");
    let cases = [
        (intervals, 1, 3, Number(-3.0), "Intervals!D2: offered: found “-3”, expected a number of 0 or more", "应为不小于 0 的数字"),
        (
            intervals,
            2,
            3,
            Cell::Formula("=D2+1", "none"),
            "Intervals!D3: offered: nothing found, expected a value, but this formula has no saved result",
            "重新计算",
        ),
        (
            intervals,
            2,
            3,
            Cell::Formula("=D2/0", "#DIV/0!"),
            "Intervals!D3: offered: nothing found, expected a value, not an error",
            "错误值",
        ),
        (intervals, 1, 1, Text("11/12/2026"), "Intervals!B2: interval_start: found “11/12/2026”", "日、月顺序"),
        (intervals, 1, 1, Bool(true), "Intervals!B2: interval_start: found “TRUE”", "日期或时间"),
        (intervals, 1, 4, Text("long"), "Intervals!E2: aht_s: found “long”, expected a number", "数字"),
        (intervals, 1, 4, Text(""), "Intervals!A2: aht_s: nothing found, expected a value", "非空的内容"),
        (
            intervals,
            2,
            1,
            Date(DAY),
            "Intervals!A3: interval_start: found “a 2026-11-11T09:00:00Z”, expected one row",
            "每个时段只有一行",
        ),
        (intervals, 1, 2, Number(45.0), "Intervals!A3: interval_start:", "长度一致"),
        (intervals, 1, 2, Number(0.0), "expected an interval length", "时段长度"),
        (intervals, 1, 0, Merged(1), "Intervals!A2: found “2 rows, 1 columns”, expected a value in each cell", "取消合并"),
        (intervals, 0, 1, Text("when"), "Intervals: interval_start: nothing found, expected a column with this name", "对应的列"),
        (agents, 1, 1, Text("a, c"), "Agents!B2: queues: found “a, c”, expected a queue from the Intervals sheet", "存在的队列"),
        (agents, 1, 2, Text("9 Uhr"), "Agents!C2: from: found “9 Uhr”, expected a time of day", "00:00 到 24:00"),
        (agents, 1, 3, Number(17.0), "Agents!D2: until: found “17”, expected a time of day", "00:00 到 24:00"),
        (agents, 1, 4, Number(2.5), "Agents!E2: agents: found “2.5”, expected a whole number of agents", "整数人数"),
        (agents, 1, 4, Text(""), "Agents!E2: agents: nothing found", "非空的内容"),
        (agents, 0, 0, Text("who"), "Agents: group: nothing found", "对应的列"),
        (targets, 1, 0, Text("A "), "Targets!A2: queue: found “A”, expected a queue", "存在的队列"),
        (targets, 1, 1, Number(80.0), "Targets!B2: served_share: found “80”, expected a share", "0 到 1 之间的比例"),
        (targets, 1, 2, Text("soon"), "Targets!C2: within_s: found “soon”", "数字"),
        (targets, 1, 3, Number(0.0), "Targets!D2: patience_s: found “0”, expected a number above 0", "大于 0"),
    ];
    for (sheet, row, column, cell, expected, chinese) in cases {
        let faults = mistakes(&uncomputed(&with(Some((sheet, row, column, cell))).expect("a workbook")));
        let told: Vec<String> = faults.first.iter().map(ToString::to_string).collect();
        assert!(told.iter().any(|fault| fault.contains(expected)), "{told:#?}\nlacks {expected}");
        let told: Vec<String> = faults.first.iter().map(|fault| fault.told(Language::Chinese)).collect();
        assert!(told.iter().any(|fault| fault.contains(chinese)), "{told:#?}\nlacks {chinese}");
    }
}

#[test]
fn what_is_no_workbook_is_refused() {
    let mut book = Workbook::new();
    book.add_worksheet().write_string(0, 0, "alone").expect("written");
    let other = book.save_to_buffer().expect("a workbook");
    let told = mistakes(&other).first[0].to_string();
    assert!(told.contains("Intervals / 时段: nothing found, expected a sheet with this name"), "{told}");
    let whole = template(Language::English).expect("a workbook");
    for bytes in [&b""[..], b"PK\x03\x04", &whole[..whole.len() / 2]] {
        assert!(matches!(read(bytes), Err(PlanError::Read(ReadError::Workbook { .. }))));
    }
}
