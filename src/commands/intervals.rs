//! `tidegate intervals convert`: interval files of one system as those of another.
//!
//! The file is read as a stream and written beside its place, which it takes only when every row was taken; with `--skip-bad` the
//! others are left out. What was wrong, what was noticed and what the other dialect has no column for goes to stderr, a summary for
//! programs to stdout with `--json`.

use super::{print_json, readers};
use crate::beside::Beside;
use crate::cli::{Convert, Intervals};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use serde_json::json;
use std::collections::BTreeMap;
use std::io::{BufWriter, Write};
use tidegate_exchange::columns::ColumnWriter;
use tidegate_exchange::dialect::Dialect;
use tidegate_exchange::intake::{Account, Encoding, ReadError, Sink};
use tidegate_exchange::problem::{Complaint, Fault, Language, Place};
use tidegate_exchange::sheet::SheetWriter;
use tidegate_exchange::text::{TextWriter, Writing};

impl Lang {
    /// The language in which an interval file's mistakes are told.
    pub fn language(self) -> Language {
        if self == Self::Zh { Language::Chinese } else { Language::English }
    }
}

impl From<Lang> for Language {
    fn from(lang: Lang) -> Self {
        lang.language()
    }
}

pub fn run(command: &Intervals, lang: Lang) -> Result<(), Failure> {
    let Intervals::Convert(args) = command;
    let (account, left_out) = convert(args, lang)?;
    let language = lang.language();
    for fault in &account.faults.first {
        eprintln!("{}", fault.told(language));
    }
    let (total, noticed) = (account.faults.total(), &account.noticed);
    if total > account.faults.first.len() as u64 {
        eprintln!("{} {}", lang.say("total errors:", "错误总数："), total);
    }
    if let Some((queue, from, until)) = &noticed.first_hole {
        eprintln!("{}: {}, {queue} {from} – {until}", lang.say("gaps (count, first gap)", "缺口数及首个缺口"), noticed.holes);
    }
    if noticed.mixed > 0 {
        eprintln!("{}: {}", lang.say("queues with mixed interval lengths", "时段长度不一的队列数"), noticed.mixed);
    }
    for (field, rows) in &left_out {
        eprintln!(
            "{} {field}: {rows}",
            lang.say("rows with a field that the output format drops,", "目标格式无法保存的字段及行数，")
        );
    }
    if args.json {
        let faults: BTreeMap<&str, u64> = account.faults.counts.iter().map(|(problem, count)| (problem.code(), *count)).collect();
        print_json(&json!({
            "from": account.dialect.name(),
            "rows": account.rows,
            "good": account.taken,
            "faults": faults,
            "first_faults": account.faults.first.iter().map(|fault| fault.told(language)).collect::<Vec<_>>(),
            "queues": noticed.queues,
            "holes": noticed.holes,
            "mixed_lengths": noticed.mixed,
            "left_out": left_out,
        }))?;
    } else {
        eprintln!("{}: {} / {}", lang.say("valid rows / rows read", "有效行数 / 读取行数"), account.taken, account.rows);
    }
    if account.taken == 0 && args.read.skip_bad {
        return Err(readers::no_valid_row(&args.from_file, account.rows, lang));
    }
    if total > 0 && !args.read.skip_bad {
        let words = lang.say(
            "errors, so nothing was written; correct them, or skip these rows with --skip-bad",
            "处错误，因此未写出文件；请更正，或用 --skip-bad 跳过这些行",
        );
        return Err(Failure::Input(anyhow!("{}: {total} {}", args.from_file.display(), words)));
    }
    Ok(())
}

/// Rows that lost a field, by its name.
type LeftOut = BTreeMap<&'static str, u64>;

fn convert(args: &Convert, lang: Lang) -> Result<(Account, LeftOut), Failure> {
    let read = |sink: &mut dyn Sink| {
        readers::interval_file(&args.from_file, &args.read, &args.read.options(), sink, lang).map(|(account, _)| account)
    };
    let writing = Writing {
        zone: args.to_zone.clone().or_else(|| args.read.zone.clone()),
        round: args.round,
        encoding: args.write_encoding.map_or(Encoding::Utf8, Into::into),
        columns: args.to_columns.clone(),
    };
    let shown = args.to_file.display().to_string();
    let refused = |complaint: Complaint| {
        let Complaint { problem, field, found, .. } = complaint;
        let fault = Fault { file: shown.clone(), place: Place::File, field: field.to_owned(), found, problem };
        Failure::Input(anyhow!("{}", fault.told(lang.language())))
    };
    let has_end = |end: &str| args.to_file.extension().is_some_and(|own| own.eq_ignore_ascii_case(end));
    let dialect = args.to.unwrap_or(Dialect::Generic);
    if args.to_file.as_os_str() == "-" {
        let mut writer = TextWriter::new(std::io::stdout().lock(), dialect, &writing).map_err(refused)?;
        let account = read(&mut writer)?;
        let (mut out, left_out) = writer.finish().context("standard output cannot be written")?;
        super::heard(out.flush())?;
        return Ok((account, left_out));
    }
    let beside = Beside::new(&args.to_file)?;
    let mut to = BufWriter::new(beside.create()?);
    let failed = || format!("{shown} cannot be written");
    let (account, left_out) = if has_end("xlsx") {
        if dialect != Dialect::Generic {
            return Err(Failure::Input(anyhow!(
                "{shown}: a workbook can only use the generic format; write a .csv file for --to {dialect}"
            )));
        }
        let mut writer = SheetWriter::new().with_context(failed)?;
        let account = read(&mut writer)?;
        writer.finish(&mut to).with_context(failed)?;
        to.flush().with_context(failed)?;
        (account, LeftOut::new())
    } else if has_end("parquet") {
        let mut writer = ColumnWriter::new(to, dialect, &writing).map_err(refused)?;
        let account = read(&mut writer)?;
        let (mut to, left_out) = writer.finish().with_context(failed)?;
        to.flush().with_context(failed)?;
        (account, left_out)
    } else {
        let mut writer = TextWriter::new(to, dialect, &writing).map_err(refused)?;
        let account = read(&mut writer)?;
        let (mut to, left_out) = writer.finish().with_context(failed)?;
        to.flush().with_context(failed)?;
        (account, left_out)
    };
    if account.faults.total() == 0 || args.read.skip_bad && account.taken > 0 {
        beside.take_place()?;
    }
    Ok((account, left_out))
}

/// A file's failure in the reader's language.
pub fn told(error: ReadError, lang: Lang) -> Failure {
    match error {
        ReadError::Fault(fault) => Failure::Input(anyhow!("{}", fault.told(lang.language()))),
        ReadError::Taken(error) => super::heard(Err(error)).err().unwrap_or_else(|| Failure::check("nothing was written")),
        error => Failure::Input(error.into()),
    }
}
