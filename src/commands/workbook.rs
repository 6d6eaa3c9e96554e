//! `tidegate workbook`: a planner's workbook, made new or printed as the scenario that it means; and what `simulate` does with one.
//!
//! Results are written beside the workbook and take its place when they are whole; its other sheets stay the same bytes.

use super::intervals::told;
use crate::beside::Beside;
use crate::cli::Workbook;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use std::fs::File;
use std::io::{BufReader, BufWriter, Write};
use std::path::Path;
use tidegate_exchange::book::Sheet;
use tidegate_exchange::book::graft::add_to;
use tidegate_exchange::book::plan::{Contents, PlanError, contents};
use tidegate_exchange::book::results::results;
use tidegate_exchange::book::template::template;
use tidegate_exchange::intake::Reading;
use tidegate_exchange::moment::Moment;
use tidegate_exchange::sheet::Book;
use tidegate_sim::run::Outcome;

/// Mistakes that are told.
const FAULTS: usize = 20;

pub fn run(command: &Workbook, lang: Lang) -> Result<(), Failure> {
    match command {
        Workbook::New { file } => {
            let shown = file.display();
            let bytes = template(lang.language()).context("the workbook cannot be created")?;
            let made = File::create_new(file).and_then(|mut file| file.write_all(&bytes));
            let made = made.with_context(|| format!("{shown} cannot be created; choose a file name that does not exist yet"));
            made.map_err(Failure::Input)?;
            eprintln!(
                "{shown}: {}",
                lang.say("created with example data; run it with `tidegate simulate`", "已生成，可直接运行：tidegate simulate")
            );
            Ok(())
        }
        Workbook::Scenario { file } => super::heard(write!(std::io::stdout().lock(), "{}", text(file, lang)?)),
    }
}

/// Whether a scenario's name is that of a workbook.
pub fn is_one(path: &Path) -> bool {
    path.extension().is_some_and(|end| end.eq_ignore_ascii_case("xlsx") || end.eq_ignore_ascii_case("xlsm"))
}

/// What the workbook says.
pub fn read(path: &Path, lang: Lang) -> Result<Contents, Failure> {
    let file = path.display().to_string();
    let opened = File::open(path).with_context(|| format!("{file} cannot be read; `tidegate workbook new {file}` creates one"));
    let mut book = Book::open(BufReader::new(opened.map_err(Failure::Input)?), &file).map_err(|error| told(error, lang))?;
    let name = path.file_stem().map_or_else(String::new, |name| name.to_string_lossy().into_owned());
    let reading = Reading { faults: FAULTS, ..Reading::default() };
    contents(&mut book, &name, &reading).map_err(|error| match error {
        PlanError::Read(error) => told(error, lang),
        PlanError::Faults(faults) => {
            let lines: Vec<String> = faults.first.iter().map(|fault| fault.told(lang.language())).collect();
            let all = format!("{} {}", lang.say("total errors:", "错误总数："), faults.total());
            Failure::Input(anyhow!("{}\n{all}", lines.join("\n")))
        }
        error => Failure::Input(error.into()),
    })
}

/// The scenario that a workbook means, as the text of a scenario's file.
pub fn text(path: &Path, lang: Lang) -> Result<String, Failure> {
    let Contents { planned, understood, .. } = read(path, lang)?;
    let notes = understood.iter().filter(|sheet| !sheet.is_plain()).flat_map(|sheet| sheet.lines(lang.language()));
    notes.for_each(|line| eprintln!("{line}"));
    Ok(planned.scenario.to_toml().context("the scenario of a workbook cannot be written")?)
}

/// Puts results into sheets of the workbook.
pub fn put(path: &Path, outcome: &Outcome, lang: Lang) -> Result<(), Failure> {
    put_tables(path, |start| results(outcome, start, lang.language()), lang)
}

/// Puts tables into the workbook; `tables` is told when its first interval begins.
pub fn put_tables(path: &Path, tables: impl FnOnce(Moment) -> Vec<Sheet>, lang: Lang) -> Result<(), Failure> {
    let tables = tables(read(path, lang)?.planned.start);
    let beside = Beside::new(path)?;
    let from = File::open(path).with_context(|| format!("{} cannot be read", path.display()))?;
    let mut to = BufWriter::new(beside.create()?);
    add_to(BufReader::new(from), &tables, &mut to).with_context(|| path.display().to_string())?;
    to.flush().with_context(|| format!("{} cannot be written", path.display()))?;
    beside.take_place()?;
    let names: Vec<&str> = tables.iter().map(|table| table.name.as_str()).collect();
    eprintln!("{}: {} {}", path.display(), lang.say("results written to the sheets", "结果已写入工作表"), names.join(", "));
    Ok(())
}
