//! A property of imports: wherever an address stands in a workbook or a text file, it is taken, or the result names it or its line.

use super::{each, settings, upload};
use crate::serve::campaigns::trunk::centre;
use serde_json::{Value, json};

const HEADERS: [&str; 9] = ["phone", "Email", "name", "Contact Number", "notes", "", "customer id", "status", "alt phone"];
const FILLERS: [&str; 9] = ["", "", "Pat", "Total", "# exported", "2027-03-04", "12", "phone", "n/a"];

/// Lines of cells.
type Sheet = Vec<Vec<String>>;

struct Placed {
    sheet: usize,
    line: usize,
    normal: String,
    /// What every way of writing it contains, and no other address does.
    mark: String,
}

struct Generator {
    state: u64,
    count: usize,
    placed: Vec<Placed>,
}

impl Generator {
    fn below(&mut self, end: usize) -> usize {
        self.state = self.state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.state >> 33) as usize % end
    }

    fn address(&mut self, sheet: usize, line: usize) -> String {
        self.count += 1;
        let end = 6_000 + self.count;
        let (normal, written) = match self.below(7) {
            0 => (format!("c{end}@example.com"), format!("c{end}@example.com")),
            1 => (format!("+44207946{end}"), format!("+44 20 7946 {end}")),
            2 => (format!("+1312555{end}"), format!("(312) 555-{end}")),
            3 => (format!("+1312555{end}"), format!("1.312.555.{end}")),
            _ => (format!("+1312555{end}"), format!("312555{end}")),
        };
        self.placed.push(Placed { sheet, line, normal, mark: end.to_string() });
        match self.below(12) {
            0 => format!("# call {written} at 5"),
            1 => format!("flat 7 {written}"),
            2 if self.below(2) == 0 => format!("{written} / {}", self.address(sheet, line)),
            _ => written,
        }
    }

    fn sheet(&mut self, sheet: usize) -> Sheet {
        let width = 1 + self.below(4);
        let header_line = self.below(4);
        let mut lines = Sheet::new();
        for line in 1..=1 + self.below(26) {
            let mut cells = Vec::new();
            for at in 0..if self.below(5) == 0 { self.below(7) } else { width } {
                cells.push(match self.below(if at == 0 { 2 } else { 8 }) {
                    _ if line == header_line => HEADERS[self.below(HEADERS.len())].to_owned(),
                    0 => self.address(sheet, line),
                    _ => FILLERS[self.below(FILLERS.len())].to_owned(),
                });
            }
            lines.push(cells);
        }
        lines
    }

    fn file(&mut self) -> (Vec<Sheet>, Vec<u8>) {
        self.placed.clear();
        if self.below(2) == 0 {
            let sheet = self.sheet(0);
            let separator = [",", ";", "\t"][self.below(3)];
            let text = sheet.iter().map(|cells| cells.join(separator)).collect::<Vec<_>>().join(["\n", "\r\n"][self.below(2)]);
            let wide = || format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
            return (vec![sheet], if self.below(4) == 0 { wide() } else { text.clone().into_bytes() });
        }
        let sheets: Vec<Sheet> = (0..=self.below(3)).map(|sheet| self.sheet(sheet)).collect();
        let mut book = rust_xlsxwriter::Workbook::new();
        for (number, lines) in sheets.iter().enumerate() {
            let margin = [0, 0, 2, 198][self.below(4)];
            let sheet = book.add_worksheet().set_name(number.to_string()).expect("a name");
            for (row, cells) in (0..).zip(lines) {
                for (column, cell) in (margin..).zip(cells) {
                    match cell.parse::<f64>() {
                        Ok(number) => sheet.write_number(row, column, number).expect("a number"),
                        Err(_) => sheet.write_string(row, column, cell).expect("a text"),
                    };
                }
            }
        }
        (sheets, book.save_to_buffer().expect("a workbook"))
    }
}

fn is_named(report: &Value, placed: &Placed, by_line: bool) -> bool {
    let notes = |key: &str| report[key].as_array().expect("a list").iter();
    let is_on_line =
        |note: &Value| note["line"] == placed.line && note["sheet"].as_str().unwrap_or("0") == placed.sheet.to_string();
    notes("errors").any(|note| by_line && is_on_line(note))
        || notes("errors").chain(notes("warnings")).any(|note| note["message"].to_string().contains(&placed.mark))
}

#[test]
fn every_address_is_taken_or_named() {
    let (_trunk, _site, _node, api) = centre();
    let campaign = api.create(settings("May"), json!([]));
    let mut generator = Generator { state: 84, count: 0, placed: Vec::new() };
    let mut checked = 0;
    let mut rows = 0;
    for _ in 0..24 {
        let (sheets, file) = generator.file();
        let body = [b"{}\n", &file[..]].concat();
        let report = upload(&api, "do-not-call/import?mapping=body", &body);
        if generator.placed.is_empty() {
            continue;
        }
        let unnamed = generator.placed.iter().filter(|placed| !is_named(&report, placed, false));
        let addresses: Vec<_> = unnamed.map(|placed| &placed.normal).collect();
        let again = api.ok("POST", "do-not-call?dry_run=true", json!({ "addresses": addresses }));
        assert_eq!(again["duplicates"], addresses.len(), "{sheets:?}: {report}");
        checked += addresses.len();

        let report = upload(&api, &format!("{campaign}/import?mapping=body"), &body);
        // An empty sheet may be the one that is read.
        if report["status"].is_u64() {
            continue;
        }
        let added = api.get(&format!("{campaign}/rows?limit=1000&after={rows}"))["rows"].take();
        rows += report["added"].as_u64().expect("a count");
        let taken = format!("{} {}", each(&added, "addresses"), each(&added, "customer"));
        for placed in generator.placed.iter().filter(|placed| placed.normal.starts_with('+')) {
            assert!(taken.contains(&placed.mark) || is_named(&report, placed, true), "{} in {sheets:?}: {report}", placed.normal);
        }
    }
    assert!(checked > 50 && rows > 1, "{checked} listed and {rows} rows");
}
