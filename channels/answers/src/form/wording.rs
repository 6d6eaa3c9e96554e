//! Everything that a form says, in English and Chinese: questions with their hints, last messages and summaries.

use super::condition::{Facts, Value};
use super::definition::{Dates, Definition, Kind, Question, Rule, Text, Unit, fill};
use super::read;
use super::state::{Ending, Prompt, State};

/// In each language.
const SUMMARY_BYTES_MAX: usize = 1_800;
/// A text of the form with its fields filled in, and one of those fields.
const FILLED_BYTES_MAX: usize = 1_200;
const FIELD_BYTES_MAX: usize = 400;

pub(super) struct Wording<'a> {
    pub(super) definition: &'a Definition,
    pub(super) facts: &'a Facts<'a>,
    pub(super) is_chinese: bool,
    pub(super) is_spoken: bool,
}

impl Wording<'_> {
    fn pick<T>(&self, english: T, chinese: T) -> T {
        pick(self.is_chinese, english, chinese)
    }

    pub(super) fn introduction(&self) -> String {
        let help = match (self.is_spoken, self.is_chinese) {
            (false, false) => "Reply \"go back\" to change an answer, \"cancel\" to stop, or \"agent\" for a person.",
            (true, false) => "Say \"go back\" to change an answer, \"cancel\" to stop, or \"agent\" for a person.",
            (false, true) => "回复“上一题”可修改答案，“取消”可退出，“人工”可转人工。",
            (true, true) => "说“上一题”可修改答案，说“取消”可退出，说“人工”可转人工。",
        };
        paragraphs(&[self.definition.notice.get(self.is_chinese), help])
    }

    pub(super) fn prompt(&self, preface: &str, question: &Question) -> Prompt {
        let skip = match (question.optional, self.is_spoken) {
            (false, _) => "",
            (true, false) => self.pick(" (Or reply \"skip\".)", "（也可回复“跳过”）"),
            (true, true) => self.pick(" Or say \"skip\".", "也可以说“跳过”。"),
        };
        let lead = paragraphs(&[preface, &(self.filled(&question.ask) + skip)]);
        let mut choices: Vec<_> = question.choices.iter().map(|choice| choice.label.get(self.is_chinese).to_owned()).collect();
        let numbered = |(label, number): (&String, u32)| match (self.is_spoken, self.is_chinese) {
            (false, _) => format!("{number}. {label}"),
            (true, false) => format!("{label}: say {number}."),
            (true, true) => format!("{label}，请说 {number}。"),
        };
        let text = paragraphs(&[&lead, &choices.iter().zip(1..).map(numbered).collect::<Vec<_>>().join("\n")]);
        if question.kind == Kind::YesNo {
            choices = self.pick(["Yes", "No"], ["是", "否"]).map(str::to_owned).to_vec();
        }
        Prompt { text, lead, choices }
    }

    /// What to answer instead of something unreadable.
    pub(super) fn hint(&self, question: &Question) -> String {
        let (english, chinese) = match (question.kind, question.dates) {
            (Kind::Choice, _) => ("choose one by its number", "选择一项，告诉我它的序号"),
            (Kind::YesNo, _) => ("answer yes or no", "回答“是”或“否”"),
            (Kind::Number, _) if question.unit == Some(Unit::Count) => ("give one whole number", "告诉我一个整数"),
            (Kind::Number, _) if question.unit == Some(Unit::Years) => (
                "give one number with its unit, such as \"6 months\", or in years",
                "告诉我一个带单位的数字，例如“6个月”，不带单位则按年计",
            ),
            (Kind::Number, _) => ("give one number", "告诉我一个数字"),
            (Kind::Date, Some(Dates::Past)) => {
                ("give a date up to today, such as \"3 March\"", "告诉我今天或更早的日期，例如“3月3日”")
            }
            (Kind::Date, Some(Dates::Future)) => {
                ("give a date from today on, such as \"3 March\"", "告诉我今天或以后的日期，例如“3月3日”")
            }
            (Kind::Date, None) => ("give a date, such as \"3 March\"", "告诉我日期，例如“3月3日”"),
            (Kind::Text, _) => ("answer in a few words", "简单说明一下"),
            (Kind::Reference, _) => ("give only the number", "只告诉我编号"),
            (Kind::File, _) => ("attach a file or a picture", "发送文件或图片"),
        };
        let range = match (question.min, question.max) {
            (Some(min), Some(max)) => self.pick(format!(" from {min} to {max}"), format!("（{min} 到 {max}）")),
            (Some(min), None) => self.pick(format!(", at least {min}"), format!("（不小于 {min}）")),
            (None, Some(max)) => self.pick(format!(", at most {max}"), format!("（不大于 {max}）")),
            (None, None) => String::new(),
        };
        self.pick(
            format!("Sorry, I did not understand. Please {english}{range}."),
            format!("抱歉，我没有理解。请{chinese}{range}。"),
        )
    }

    pub(super) fn last_message(&self, ending: Ending, rule: Option<&Rule>) -> String {
        let own = match ending {
            Ending::Danger => Some(&self.definition.danger.say),
            _ => rule.filter(|rule| ending == Ending::Completed || rule.at_once).map(|rule| &rule.say),
        };
        match own.filter(|text| !text.is_empty()) {
            Some(text) => self.filled(text),
            None => standard_last_message(ending, self.is_chinese).to_owned(),
        }
    }

    pub(super) fn summary(&self, ending: Ending, rule: Option<&Rule>, remarks: &[String], last_message: &str) -> String {
        let rows = [self.rows(rule, false), remark_rows(remarks, self.is_chinese)].concat();
        table(self.definition.title.get(self.is_chinese), ending, rows, last_message, self.is_chinese)
    }

    /// The result and the answers. With `is_short`, a question without a label goes by its id.
    pub(super) fn rows(&self, rule: Option<&Rule>, is_short: bool) -> Vec<(String, String)> {
        let mut rows = Vec::new();
        if let Some(rule) = rule.filter(|rule| !rule.summary.is_empty()) {
            rows.push((self.pick("Result", "结论").to_owned(), self.filled(&rule.summary)));
        }
        for question in &self.definition.questions {
            if let Some(value) = self.facts.values.get(question.id.as_str()).filter(|value| **value != Value::Absent) {
                let label = if question.label.is_empty() { &question.ask } else { &question.label };
                let label = if is_short && question.label.is_empty() { question.id.clone() } else { self.filled(label) };
                rows.push((label, shown(Some(question), value, self.is_chinese)));
            }
        }
        rows
    }

    fn filled(&self, text: &Text) -> String {
        let filled = fill(text.get(self.is_chinese), |field| {
            let value = self.facts.values.get(field).unwrap_or(&Value::Absent);
            line(&shown(self.definition.question(field), value, self.is_chinese), FIELD_BYTES_MAX)
        });
        cut(&filled, FILLED_BYTES_MAX)
    }
}

fn pick<T>(is_chinese: bool, english: T, chinese: T) -> T {
    if is_chinese { chinese } else { english }
}

fn paragraphs(texts: &[&str]) -> String {
    texts.iter().copied().filter(|text| !text.is_empty()).collect::<Vec<_>>().join("\n\n")
}

pub(super) fn changed(is_chinese: bool) -> &'static str {
    pick(is_chinese, "Sorry, our questions have just changed.", "抱歉，问题刚刚有更新。")
}

pub(super) fn required(is_chinese: bool) -> &'static str {
    pick(is_chinese, "I need this answer to go on. You can also ask for a person.", "需要这个答案才能继续，您也可以转人工。")
}

pub(super) fn standard_last_message(ending: Ending, is_chinese: bool) -> &'static str {
    let (english, chinese) = match ending {
        Ending::Completed => {
            ("Thank you. A person will take over, and has your answers.", "谢谢。正在为您转接人工，您的回答会一并转交。")
        }
        Ending::Danger => (
            "If anyone is in danger, call your local emergency number now. I am passing you to a person.",
            "如有人身危险，请立即拨打当地急救或报警电话。正在为您转接人工。",
        ),
        Ending::SelfHarm => (
            "I am sorry that you are going through this. I am passing you to a person now. If you might hurt yourself, please call \
             your local emergency number or a crisis line right away.",
            "很抱歉您正在经历这些，正在为您转接人工。如果您有伤害自己的想法，请立即拨打当地急救电话或心理援助热线。",
        ),
        Ending::Cancelled => ("All right, I have stopped. What else can I do for you?", "好的，已取消。请问还有什么可以帮您？"),
        _ => ("I am passing you to a person, who will see your answers so far.", "正在为您转接人工，已回答的内容无需重复。"),
    };
    pick(is_chinese, english, chinese)
}

fn shown(question: Option<&Question>, value: &Value, is_chinese: bool) -> String {
    let text = match value {
        Value::Choice(id) => {
            let choice = question.and_then(|question| question.choices.iter().find(|choice| choice.id == *id));
            choice.map_or(id.as_str(), |choice| choice.label.get(is_chinese))
        }
        Value::Number(number) => return number.to_string(),
        Value::Date(text) | Value::Text(text) | Value::Reference(text) => text.as_str(),
        Value::YesNo(true) => pick(is_chinese, "yes", "是"),
        Value::YesNo(false) => pick(is_chinese, "no", "否"),
        Value::File => pick(is_chinese, "sent in the conversation", "已在会话中发送"),
        Value::Skipped => pick(is_chinese, "skipped", "已跳过"),
        Value::CannotSend => pick(is_chinese, "not asked: this channel carries no files", "未询问：此渠道无法发送文件"),
        Value::Absent => "–",
    };
    text.to_owned()
}

/// The summary of a form whose texts are gone.
pub(super) fn stored_summary(state: &State, ending: Ending, last_message: &str, is_chinese: bool) -> String {
    let mut rows = state.rows[usize::from(is_chinese)].clone();
    if rows.is_empty() {
        rows.extend(state.answers.iter().map(|(id, (_, value))| (id.clone(), shown(None, value, is_chinese))));
    }
    rows.extend(remark_rows(&state.remarks, is_chinese));
    table(&state.form, ending, rows, last_message, is_chinese)
}

fn remark_rows(remarks: &[String], is_chinese: bool) -> Vec<(String, String)> {
    let (edits, others): (Vec<&str>, Vec<&str>) = remarks.iter().map(String::as_str).partition(|text| read::is_edit(text));
    let rows = [
        (pick(is_chinese, "CHANGED MESSAGE, check the answers", "消息有改动，请核对答案"), edits),
        (pick(is_chinese, "Also said", "客户还提到"), others),
    ];
    rows.into_iter().filter(|(_, texts)| !texts.is_empty()).map(|(label, texts)| (label.to_owned(), texts.join(" / "))).collect()
}

/// One line for each row. The longest are shortened until all fit.
fn table(title: &str, ending: Ending, mut rows: Vec<(String, String)>, last_message: &str, is_chinese: bool) -> String {
    let (english, chinese) = match ending {
        Ending::Completed => ("completed", "已完成"),
        Ending::Danger => ("POSSIBLE DANGER", "可能有危险"),
        Ending::SelfHarm => ("POSSIBLE SELF-HARM", "可能有自伤风险"),
        Ending::Person => ("unfinished, asked for a person", "未完成，客户要求转人工"),
        Ending::Unreadable => ("unfinished, two answers were not understood", "未完成，连续两次无法理解回答"),
        Ending::File => ("unfinished, the customer sent a file", "未完成，客户发送了文件"),
        Ending::Silence => ("unfinished, the customer stopped answering", "未完成，客户不再回复"),
        Ending::TooLong => ("unfinished, too many messages", "未完成，消息过多"),
        Ending::ToolFailed => ("the tool gave no result", "工具未返回结果"),
        Ending::NoRule => ("no rule covers these answers", "没有适用的规则"),
        Ending::Changed => ("unfinished, the form was changed or deleted", "未完成，表单已修改或删除"),
        Ending::Cancelled => ("cancelled by the customer", "客户已取消"),
        Ending::Interrupted => ("unfinished, the AI agent had to hand over", "未完成，AI 需要提前转人工"),
    };
    rows.insert(0, (title.to_owned(), pick(is_chinese, english, chinese).to_owned()));
    if !last_message.trim().is_empty() {
        rows.push((pick(is_chinese, "Last message", "最后一条消息").to_owned(), last_message.to_owned()));
    }
    let (colon, mut width) = (pick(is_chinese, ": ", "："), SUMMARY_BYTES_MAX);
    loop {
        let lines: Vec<_> =
            rows.iter().map(|(label, value)| format!("{}{colon}{}", line(label, width), line(value, width))).collect();
        let text = lines.join("\n");
        if width == 0 || json_bytes(&text) <= SUMMARY_BYTES_MAX {
            return text;
        }
        width = width * 3 / 4;
    }
}

fn json_width(letter: char) -> usize {
    letter.len_utf8() + usize::from(matches!(letter, '"' | '\\' | '\n'))
}

/// The size of a text inside a JSON string.
pub(super) fn json_bytes(text: &str) -> usize {
    text.chars().map(json_width).sum()
}

fn cut(text: &str, bytes_max: usize) -> String {
    if json_bytes(text) <= bytes_max {
        return text.to_owned();
    }
    let mut used = '…'.len_utf8();
    let fits = |letter: &char| {
        used += json_width(*letter);
        used <= bytes_max
    };
    text.chars().take_while(fits).chain(['…']).collect()
}

/// A text on one line, so that nobody can write another row of a summary.
pub(super) fn line(text: &str, bytes_max: usize) -> String {
    let words = text.split(|letter: char| letter.is_whitespace() || letter.is_control()).filter(|word| !word.is_empty());
    cut(&words.collect::<Vec<_>>().join(" "), bytes_max)
}
