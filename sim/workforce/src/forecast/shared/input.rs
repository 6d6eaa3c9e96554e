//! What a result rests on: the rows that were read, those that were left out, and what was assumed. Every result opens with it.

use super::Say;
use rust_xlsxwriter::{Workbook, XlsxError};
use serde_json::{Value, json};
use tidegate_exchange::intake::Account;
use tidegate_exchange::problem::Language;
use tidegate_exchange::table::Understood;
use tidegate_report::html::visible;
use tidegate_sim::calibrate::read::ReadReport;

/// The files of one command, and what was assumed about them together, in English and Chinese.
#[derive(Debug, Default)]
pub struct Input(Vec<File>, Vec<[String; 2]>);

#[derive(Debug)]
struct File {
    name: String,
    rows: u64,
    used: u64,
    invalid: u64,
    understood: Understood,
}

impl Input {
    /// Adds an interval file.
    pub fn add_intervals(&mut self, name: String, account: &Account, understood: Understood) {
        let filtered: u64 = understood.left_out(Language::English).iter().map(|(_, rows)| rows).sum();
        self.0.push(File {
            name,
            rows: account.rows + filtered,
            used: account.taken,
            invalid: account.rows - account.taken,
            understood,
        });
    }

    /// Adds a call log.
    pub fn add_calls(&mut self, name: String, report: &ReadReport, understood: Understood) {
        self.0.push(File { name, rows: report.rows, used: report.contacts, invalid: report.rejected, understood });
    }

    /// The queues of the call logs that have one kind of channel.
    pub fn channels(&self) -> std::collections::BTreeMap<String, tidegate_exchange::Channel> {
        self.0.iter().flat_map(|file| &file.understood.channels).cloned().collect()
    }

    /// Adds an assumption about all files together.
    pub fn assume(&mut self, english: String, chinese: String) {
        self.1.push([english, chinese]);
    }

    /// Adds a file of which every row was used.
    pub fn add_whole(&mut self, name: String, rows: u64, understood: Understood) {
        self.0.push(File { name, rows, used: rows, invalid: 0, understood });
    }

    /// Adds the sheet “Input”. A workbook opens there if anything was left out or assumed.
    pub fn add_sheet(&self, book: &mut Workbook, notes: &[String], lang: impl Into<Language>) -> Result<(), XlsxError> {
        let lang: Language = lang.into();
        let lines = self.lines(lang);
        let sheet = book.add_worksheet().set_name(lang.say("Input", "输入"))?.set_active(lines.len() > self.0.len());
        sheet.write_column(0, 0, lines.iter().chain(notes)).map(drop)
    }

    /// A line for each file, followed by what was left out and assumed.
    pub fn lines(&self, lang: impl Into<Language>) -> Vec<String> {
        let lang: Language = lang.into();
        let mut lines = Vec::new();
        for file @ File { name, rows, used, .. } in &self.0 {
            lines.push(match lang {
                Language::English => format!("Read {name}: {used} of {rows} rows used."),
                Language::Chinese => format!("已读取 {name}：共 {rows} 行，使用 {used} 行。"),
            });
            lines.extend(file.left_out(lang).into_iter().map(|(reason, rows)| match lang {
                Language::English => format!("  left out: {rows} ({reason})"),
                Language::Chinese => format!("  未使用：{rows} 行（{reason}）"),
            }));
            let assumed = file.understood.assumed(lang).into_iter();
            lines.extend(assumed.map(|assumption| format!("  {}{assumption}", lang.say("assumed: ", "假定："))));
        }
        lines.extend(
            self.1
                .iter()
                .map(|[en, zh]| if lang == Language::English { format!("  assumed: {en}") } else { format!("  假定：{zh}") }),
        );
        lines.iter().map(|line| visible(line)).collect()
    }

    /// The opening paragraph of a result in the terminal; empty if no file was read.
    pub fn text(&self, lang: impl Into<Language>) -> String {
        self.text_with(&[], lang)
    }

    /// The same, followed by further assumptions.
    pub fn text_with(&self, notes: &[String], lang: impl Into<Language>) -> String {
        let lines = [self.lines(lang), notes.to_vec()].concat();
        if lines.is_empty() { String::new() } else { lines.join("\n") + "\n\n" }
    }

    /// `result` with the key `input`.
    pub fn added_to(&self, mut result: Value) -> Value {
        let file = |file: &File| {
            let left_out: Value =
                file.left_out(Language::English).into_iter().map(|(why, rows)| json!({ "reason": why, "rows": rows })).collect();
            let mut assumed = file.understood.assumed(Language::English);
            assumed.extend(self.1.iter().map(|[english, _]| english.clone()));
            json!({ "file": file.name, "rows": file.rows, "used": file.used, "left_out": left_out, "assumed": assumed })
        };
        result["input"] = self.0.iter().map(file).collect();
        result
    }
}

impl File {
    fn left_out(&self, lang: Language) -> Vec<(String, u64)> {
        let mut reasons = self.understood.left_out(lang);
        reasons.push((lang.say("invalid", "无效").to_owned(), self.invalid));
        let other = self.rows.saturating_sub(self.used + reasons.iter().map(|(_, rows)| rows).sum::<u64>());
        reasons.push((lang.say("not a contact of its own", "不是单独的会话").to_owned(), other));
        reasons.retain(|(_, rows)| *rows > 0);
        reasons
    }
}
