//! New sheets into a planner's workbook, which otherwise stays as it is.
//!
//! A workbook is an archive of parts. The planner's sheets, charts, names, macros and texts are copied packed as they are, byte for
//! byte. New sheets come from a workbook of their own; four small parts that list sheets and formats are changed at the places where
//! that has to stand. A sheet of the same name is replaced, so formulas that point to it still do. Parts: ECMA-376, part 1, 12.3 and
//! 18.8; part 2, 7 to 10. Nothing here knows what the tables say.

use super::writer::{self, Sheet};
use super::xml::{Changes, Element, elements};
use quick_xml::escape::escape;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Seek, Write};
use thiserror::Error;
use zip::write::SimpleFileOptions;
use zip::{ZipArchive, ZipWriter};

const WORKBOOK: &str = "xl/workbook.xml";
const LINKS: &str = "xl/_rels/workbook.xml.rels";
const TYPES: &str = "[Content_Types].xml";
const SHEET_TYPE: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.worksheet+xml";
const DRAWING_TYPE: &str = "application/vnd.openxmlformats-officedocument.drawing+xml";
const CHART_TYPE: &str = "application/vnd.openxmlformats-officedocument.drawingml.chart+xml";
const LINK_KINDS: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
/// Formats of cells, in the order in which their lists stand.
const LISTS: [&str; 3] = ["fonts", "fills", "borders"];

/// Why a sheet could not be added.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum GraftError {
    /// The workbook is put together in a way that is not changed here.
    #[error("cannot add the results to this workbook ({0}); open and save it once in a spreadsheet program")]
    Shape(String),
    /// It could not be written.
    #[error("the workbook cannot be written")]
    Written(#[from] std::io::Error),
}

fn shape(cause: impl ToString) -> GraftError {
    GraftError::Shape(cause.to_string())
}

/// Copies a workbook to `to` with these sheets and their charts, which replace those of the same names.
///
/// # Errors
/// [`GraftError`].
pub fn add_to(from: impl Read + Seek, sheets: &[Sheet], to: impl Write + Seek) -> Result<(), GraftError> {
    let mut archive = ZipArchive::new(from).map_err(shape)?;
    let mut part = |name: &str| -> Result<String, GraftError> {
        let mut text = String::new();
        let part = archive.by_name(name).map_err(|error| shape(format!("{name}: {error}")))?;
        part.take(super::PART_BYTES_MAX).read_to_string(&mut text).map_err(|error| shape(format!("{name}: {error}")))?;
        Ok(text)
    };
    let (workbook, links, types) = (part(WORKBOOK)?, part(LINKS)?, part(TYPES)?);
    let plan = Plan::new(&workbook, &links, &types, sheets)?;
    let styles_at = plan.styles.clone();
    let (styles, new) = (part(&styles_at)?, writer::parts(sheets, plan.counts_from_1904)?);
    let (styles, first) = with_formats(&styles, &new.styles)?;
    let mut written: BTreeMap<String, String> = plan.changed;
    written.insert(styles_at, styles);
    for (path, sheet) in plan.paths.iter().zip(&new.sheets) {
        written.insert(path.clone(), renumbered(&sheet.sheet, first));
        if let Some((drawing, chart)) = &sheet.chart {
            add_chart(&mut written, path, drawing, chart)?;
        }
    }
    let mut writer = ZipWriter::new(to);
    let names = archive.file_names().map(|name| name.map(|name| name.into_owned()));
    let names: Vec<String> = names.collect::<Result<_, _>>().map_err(shape)?;
    for name in &names {
        if !written.contains_key(name) && !plan.dropped.contains(name) {
            let part = archive.by_name(name).map_err(shape)?;
            writer.raw_copy_file(part).map_err(std::io::Error::from)?;
        }
    }
    for (name, text) in &written {
        writer.start_file(name, SimpleFileOptions::default()).map_err(std::io::Error::from)?;
        writer.write_all(text.as_bytes())?;
    }
    writer.finish().map_err(std::io::Error::from)?;
    Ok(())
}

/// Adds a sheet's chart. Its parts are named after the sheet's, so the next run replaces them.
fn add_chart(parts: &mut BTreeMap<String, String>, sheet: &str, drawing: &str, chart: &str) -> Result<(), GraftError> {
    let name: String = sheet.chars().filter(char::is_ascii_alphanumeric).collect();
    let (drawing_at, chart_at) = (format!("xl/drawings/tidegate-{name}.xml"), format!("xl/charts/tidegate-{name}.xml"));
    let mut types = parts.remove(TYPES).unwrap_or_default();
    for (from, kind, path, media_type, text) in
        [(sheet, "drawing", &drawing_at, DRAWING_TYPE, drawing), (drawing_at.as_str(), "chart", &chart_at, CHART_TYPE, chart)]
    {
        let links = format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\" standalone=\"yes\"?>\n\
             <Relationships xmlns=\"http://schemas.openxmlformats.org/package/2006/relationships\">\
             <Relationship Id=\"rId1\" Type=\"{LINK_KINDS}/{kind}\" Target=\"/{path}\"/></Relationships>"
        );
        parts.insert(links_of(from), links);
        parts.insert(path.clone(), text.to_owned());
        let (listed, part) = (read(TYPES, &types)?, format!("/{path}"));
        if let Some(root) = listed.first().filter(|_| listed.iter().all(|one| one.attribute("PartName") != Some(&part))) {
            types.insert_str(root.close, &format!("<Override PartName=\"{part}\" ContentType=\"{media_type}\"/>"));
        }
    }
    parts.insert(TYPES.to_owned(), types);
    Ok(())
}

/// The part that lists what a part links to.
fn links_of(path: &str) -> String {
    let (directory, file) = path.rsplit_once('/').unwrap_or(("", path));
    format!("{directory}/_rels/{file}.rels")
}

/// Which parts change, and where the new sheets go.
struct Plan {
    paths: Vec<String>,
    changed: BTreeMap<String, String>,
    dropped: BTreeSet<String>,
    styles: String,
    counts_from_1904: bool,
}

impl Plan {
    fn new(workbook: &str, links: &str, types: &str, tables: &[Sheet]) -> Result<Self, GraftError> {
        let (own, linked, typed) = (read(WORKBOOK, workbook)?, read(LINKS, links)?, read(TYPES, types)?);
        let list = own.iter().find(|element| element.depth == 1 && element.name == "sheets");
        let list = list.ok_or_else(|| shape(format!("{WORKBOOK} has no list of sheets")))?;
        let sheets: Vec<&Element> = own.iter().filter(|element| element.depth == 2 && element.name == "sheet").collect();
        let first = sheets.first().ok_or_else(|| shape("it has no sheet"))?;
        let link_name = first.attributes.iter().map(|(key, _)| key).find(|key| key.ends_with(":id"));
        let link_name = link_name.ok_or_else(|| shape("its sheets are not linked"))?;
        let target = |wanted: &dyn Fn(&Element) -> bool| {
            let target = linked.iter().find(|link| wanted(link))?.attribute("Target")?;
            Some(target.strip_prefix('/').map_or_else(|| format!("xl/{target}"), str::to_owned))
        };
        let kind = |link: &Element, kind: &str| link.attribute("Type").is_some_and(|link| link.ends_with(kind));
        let styles = target(&|link| kind(link, "/styles")).ok_or_else(|| shape("it has no styles"))?;
        let number = |sheet: &&Element| sheet.attribute("sheetId").and_then(|id| id.parse::<u32>().ok());
        let mut next = sheets.iter().filter_map(number).max().unwrap_or_default();
        let (mut in_book, mut in_links, mut in_types) = (Changes::default(), Changes::default(), Changes::default());
        let close = |elements: &[Element]| elements.first().map_or(0, |root| root.close);
        let (mut paths, mut dropped, mut replaced) = (Vec::new(), BTreeSet::new(), false);
        for table in tables {
            let known =
                sheets.iter().find(|sheet| sheet.attribute("name").is_some_and(|name| name.eq_ignore_ascii_case(&table.name)));
            let path = known.and_then(|sheet| {
                let id = sheet.attribute("id")?;
                target(&|link| link.attribute("Id") == Some(id))
            });
            if let Some(path) = path {
                let own = |sheet: &&&Element| {
                    let id = sheet.attribute("id");
                    target(&|link| link.attribute("Id") == id) == Some(path.clone())
                };
                if sheets.iter().filter(own).count() > 1 {
                    return Err(shape(format!("two sheets share the file {path}")));
                }
                // What hung on the old sheet hangs on it no more.
                dropped.insert(links_of(&path));
                replaced = true;
                paths.push(path);
                continue;
            }
            next += 1;
            let name = escape(table.name.as_str());
            in_book.put(list.close, format!("<sheet name=\"{name}\" sheetId=\"{next}\" {link_name}=\"tidegate{next}\"/>"));
            in_links.put(
                close(&linked),
                format!(
                    "<Relationship Id=\"tidegate{next}\" Type=\"{LINK_KINDS}/worksheet\" Target=\"worksheets/tidegate{next}.xml\"/>"
                ),
            );
            in_types.put(
                close(&typed),
                format!("<Override PartName=\"/xl/worksheets/tidegate{next}.xml\" ContentType=\"{SHEET_TYPE}\"/>"),
            );
            paths.push(format!("xl/worksheets/tidegate{next}.xml"));
        }
        // The order in which formulas were computed may name cells of a sheet that is replaced; programs make it anew.
        if let Some(chain) = linked.iter().find(|link| replaced && kind(link, "/calcChain")) {
            let path = target(&|link| kind(link, "/calcChain")).unwrap_or_default();
            in_links.replace(chain.open.start..end_of(links, chain), String::new());
            let part = format!("/{path}");
            if let Some(listed) = typed.iter().find(|listed| listed.attribute("PartName") == Some(&part)) {
                in_types.replace(listed.open.start..end_of(types, listed), String::new());
            }
            dropped.insert(path);
        }
        // Formulas that read the results are computed again when the workbook is opened.
        if let Some(computing) = own.iter().find(|element| element.name == "calcPr") {
            in_book.attribute(workbook, computing, "fullCalcOnLoad", "1");
        }
        let changed = [(WORKBOOK, in_book.made(workbook)), (LINKS, in_links.made(links)), (TYPES, in_types.made(types))];
        let counts_from_1904 = own.iter().any(|element| matches!(element.attribute("date1904"), Some("1" | "true")));
        Ok(Self { paths, changed: changed.map(|(name, text)| (name.to_owned(), text)).into(), dropped, styles, counts_from_1904 })
    }
}

fn read(part: &str, text: &str) -> Result<Vec<Element>, GraftError> {
    elements(text).map_err(|error| shape(format!("{part}: {error}")))
}

/// Past the whole element.
fn end_of(text: &str, element: &Element) -> usize {
    if element.close == element.open.end && text[element.open.clone()].ends_with("/>") {
        return element.open.end;
    }
    text[element.close..].find('>').map_or(text.len(), |length| element.close + length + 1)
}

/// The formats of the new sheets after the planner's own; and the number of the first.
fn with_formats(own: &str, new: &str) -> Result<(String, usize), GraftError> {
    let (own_lists, new_lists) = (read("styles", own)?, read("styles", new)?);
    let list = |elements: &[Element], name: &str| {
        let at = elements.iter().position(|element| element.depth == 1 && element.name == name)?;
        let count = elements[at + 1..].iter().take_while(|element| element.depth == 2).count();
        Some((elements[at].clone(), count))
    };
    let missing = |name: &str| shape(format!("its styles have no list of {name}"));
    let mut changes = Changes::default();
    let mut offsets = Vec::new();
    let mut append = |name: &str, text: &dyn Fn(&str) -> String| -> Result<usize, GraftError> {
        let (into, count) = list(&own_lists, name).filter(|(list, _)| list.close > list.open.end).ok_or_else(|| missing(name))?;
        let (from, more) = list(&new_lists, name).ok_or_else(|| missing(name))?;
        changes.attribute(own, &into, "count", &(count + more).to_string());
        changes.put(into.close, text(&new[from.open.end..from.close]));
        Ok(count)
    };
    for name in LISTS {
        offsets.push(append(name, &|text| text.to_owned())?);
    }
    let moved = |text: &str| {
        let names = ["fontId", "fillId", "borderId"];
        names.iter().zip(&offsets).fold(text.to_owned(), |text, (name, offset)| shifted(&text, &format!(" {name}=\""), *offset))
    };
    let first = append("cellXfs", &moved)?;
    Ok((changes.made(own), first))
}

/// Adds to each number that follows `before`.
fn shifted(text: &str, before: &str, offset: usize) -> String {
    let mut parts = text.split(before);
    let mut moved = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let digits = part.bytes().take_while(u8::is_ascii_digit).count();
        let number = part[..digits].parse::<usize>().map_or_else(|_| part[..digits].to_owned(), |n| (n + offset).to_string());
        moved.push_str(before);
        moved.push_str(&number);
        moved.push_str(&part[digits..]);
    }
    moved
}

/// A new sheet whose cells' formats have moved. Texts of cells cannot look like a tag: their brackets are escaped.
fn renumbered(sheet: &str, first: usize) -> String {
    let mut parts = sheet.split("<c ");
    // Selected together with the planner's own sheet, it would receive everything that is typed there.
    let mut moved = parts.next().unwrap_or_default().replacen(" tabSelected=\"1\"", "", 1);
    for part in parts {
        let (tag, rest) = part.split_at(part.find('>').unwrap_or(part.len()));
        moved.push_str("<c ");
        moved.push_str(&shifted(tag, " s=\"", first));
        moved.push_str(rest);
    }
    moved
}
