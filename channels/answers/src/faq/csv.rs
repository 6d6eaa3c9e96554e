//! A FAQ as a spreadsheet writes it: a line of names, then one question a row; commas, semicolons or tabs; UTF-8 or GB18030.
//!
//! Columns are found by name, in English or Chinese, in any order. Several ways to ask stand in `also`, parted by bars, or in rows of one
//! `id`, whose answer need not be repeated. Rows are decoded one by one, which is sound in both encodings, so that a wrong byte costs
//! its row. It refuses to judge entries; the module above does that for both formats.

use super::{Action, Draft, Entry, FaqError, Finding, decoded, is_chinese, shape};
use csv::{ByteRecord, ReaderBuilder};
use std::collections::BTreeMap;

/// What a column can be, and its names.
const NAMES: [(Column, &[&str]); 8] = [
    (Column::Question, &["question", "questions", "ask", "问题", "标准问题", "标准问", "提问"]),
    (Column::Answer, &["answer", "reply", "答案", "回答", "回复", "答复"]),
    (Column::Also, &["also", "variants", "similar", "相似问题", "相似问", "相似问法", "扩展问"]),
    (Column::Id, &["id", "key", "编号", "序号"]),
    (Column::Intent, &["intent", "category", "topic", "意图", "分类", "类别"]),
    (Column::Person, &["person", "human", "人工", "转人工"]),
    (Column::Tool, &["tool", "工具"]),
    (Column::Form, &["form", "表单"]),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Column {
    Question,
    Answer,
    Also,
    Id,
    Intent,
    Person,
    Tool,
    Form,
}

pub(super) fn read(bytes: &[u8]) -> Result<Draft, FaqError> {
    let chinese = is_chinese(bytes);
    let encoding = if chinese { "GB18030" } else { "UTF-8" };
    let first = bytes.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let count = |wanted: u8| first.iter().filter(|byte| **byte == wanted).count();
    // The last of equals wins, so a comma.
    let separator = b"\t;,".iter().copied().max_by_key(|wanted| count(*wanted)).unwrap_or(b',');
    let mut rows = ReaderBuilder::new().delimiter(separator).flexible(true).has_headers(false).from_reader(bytes);
    let mut record = ByteRecord::new();
    let wrong = |error: csv::Error| FaqError::Syntax { line: 1, reason: error.to_string() };
    if !rows.read_byte_record(&mut record).map_err(wrong)? {
        return Err(FaqError::Empty { findings: Vec::new() });
    }
    let names: Vec<String> =
        record.iter().map(|name| decoded(name, chinese).map_or_else(String::new, |name| name.trim().to_lowercase())).collect();
    let place = |(column, known): (Column, &[&str])| Some((column, names.iter().position(|name| known.contains(&name.as_str()))?));
    let columns: BTreeMap<Column, usize> = NAMES.into_iter().filter_map(place).collect();
    if !columns.contains_key(&Column::Question) || !columns.contains_key(&Column::Answer) {
        return Err(FaqError::Columns { found: format!("\"{}\"", names.join(",").chars().take(80).collect::<String>()) });
    }
    let mut draft = Draft::default();
    let last_required = columns[&Column::Question].max(columns[&Column::Answer]);
    draft.findings.extend(shape::check(bytes, separator, names.len(), last_required).err());
    let mut named: BTreeMap<String, usize> = BTreeMap::new();
    while rows.read_byte_record(&mut record).map_err(wrong)? {
        // Some spreadsheets end lines with CR alone, which the reader does not count.
        let line = record.position().map_or(0, |position| position.line().max(position.record() + 1) as usize);
        let text = |column: Column| -> Option<String> {
            let Some(field) = columns.get(&column).and_then(|place| record.get(*place)) else { return Some(String::new()) };
            decoded(field, chinese).map(|text| text.trim().to_owned())
        };
        let texts = NAMES.map(|(column, _)| text(column));
        let [Some(question), Some(answer), Some(also), Some(id), Some(intent), Some(person), Some(tool), Some(form)] = texts else {
            draft.findings.push(Finding::Encoding { line, encoding });
            continue;
        };
        let questions = std::iter::once(question.as_str()).chain(also.split(['|', '｜', '\n'])).map(str::trim);
        let questions: Vec<String> = questions.filter(|question| !question.is_empty()).map(str::to_owned).collect();
        if questions.is_empty() && answer.is_empty() {
            // A blank row of a spreadsheet.
            continue;
        }
        let action = Action::read(&tool, &form, line)?;
        if let Some(known) = named.get(&id).copied().filter(|_| !id.is_empty()) {
            let entry: &mut Entry = &mut draft.entries[known];
            if answer.is_empty() || answer == entry.answer {
                entry.questions.extend(questions);
                draft.actions.extend(action.map(|action| (known, action)));
                continue;
            }
        } else if !id.is_empty() {
            named.insert(id.clone(), draft.entries.len());
        }
        let person = matches!(person.to_lowercase().as_str(), "1" | "yes" | "true" | "y" | "是");
        let id = if id.is_empty() { format!("line-{line}") } else { id };
        let intent = Some(intent).filter(|intent| !intent.is_empty());
        draft.actions.extend(action.map(|action| (draft.entries.len(), action)));
        draft.entries.push(Entry { id, questions, answer, intent, person, line });
        if draft.entries.len() > super::ENTRIES_MAX {
            return Err(FaqError::Large { what: "entries", found: draft.entries.len(), limit: super::ENTRIES_MAX });
        }
    }
    Ok(draft)
}
