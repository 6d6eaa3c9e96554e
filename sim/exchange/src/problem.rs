//! What can be wrong with a file of intervals: where, what was found, what was expected, and what to do about it, in English and 中文.
//!
//! Each kind of problem is told in one place, so that a mistake reads alike in a CSV and in a workbook. Every fault is counted,
//! the first so many are kept in words. This file refuses to know how a file is read.

use std::collections::BTreeMap;
use std::fmt;

/// A language in which people read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Language {
    /// English.
    #[default]
    English,
    /// 简体中文.
    Chinese,
}

macro_rules! problems {
    ($($(#[$doc:meta])* $name:ident: $code:literal, $expected:literal, $remedy:literal, $expected_zh:literal, $remedy_zh:literal;)*) => {
        /// A kind of mistake.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[non_exhaustive]
        pub enum Problem {
            $($(#[$doc])* $name,)*
        }

        impl Problem {
            /// All kinds.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// Its name for programs.
            pub fn code(self) -> &'static str {
                match self {
                    $(Self::$name => $code,)*
                }
            }

            /// What was expected, and what to do.
            pub fn told(self, language: Language) -> (&'static str, &'static str) {
                match (self, language) {
                    $((Self::$name, Language::English) => ($expected, $remedy),
                    (Self::$name, Language::Chinese) => ($expected_zh, $remedy_zh),)*
                }
            }
        }
    };
}

problems! {
    /// A field that must be there is empty.
    Missing: "missing", "a value", "fill it in, or delete the row", "非空的内容", "请填写，或删除该行";
    /// Text where a number belongs.
    Number: "not_a_number", "a number such as 1234.5", "correct it, and use one decimal mark throughout the file",
        "数字，如 1234.5", "请更正，并在整个文件中使用同一种小数符号";
    /// Below zero.
    Negative: "negative", "a number of 0 or more", "correct the negative value", "不小于 0 的数字", "请更正：此处不能为负";
    /// Too large to be true.
    Large: "too_large", "a total of at most one trillion, or an average of at most three years", "check the units",
        "不超过一万亿，平均值不超过三年", "请更正；单位是否正确？";
    /// No whole number where contacts are counted whole.
    Fraction: "not_whole", "a whole number of contacts", "round the volumes with --round, which carries the remainder to the next interval",
        "整数的呼入量", "请用 --round 取整，余数会带入下一时段";
    /// Not a moment.
    Moment: "not_a_moment", "a date or timestamp, such as 2026-11-11 09:30", "use that form or a spreadsheet date cell",
        "日期或时间，如 2026-11-11 09:30", "请改写，或使用表格的日期格式";
    /// An interval that begins between two minutes.
    Minute: "between_minutes", "a whole minute", "start every interval on a whole minute", "整分钟", "时段须从整分钟开始";
    /// A local time without a zone.
    Zone: "no_zone", "a UTC offset (2026-11-11T09:30+08:00) or a time zone", "add the offset, or an option such as --zone Asia/Shanghai",
        "带时差的时间（如 2026-11-11T09:30+08:00）或时区名称", "请指明时区，如 --zone Asia/Shanghai";
    /// The clock showed it twice.
    Ambiguous: "ambiguous_hour", "an unambiguous local time (this one occurs twice when daylight saving time ends)",
        "add --hour first or --hour second, or --hour both if the file has both hours in order",
        "无歧义的本地时间（夏令时结束时该时间出现两次）", "请指明：--hour first（第一次）、second（第二次），或 both（文件依次包含两次）";
    /// It came once in a file that was said to hold both.
    Once: "hour_came_once", "two rows for each time in the repeated hour, because of --hour both", "add the missing row, or use --hour first or --hour second",
        "重复的一小时中每个时间应各出现两次（--hour both）", "请补上缺少的行，或改用 --hour first 或 second";
    /// The clock never showed it.
    Skipped: "missing_hour", "a local time that exists (this one is skipped when daylight saving time starts)",
        "correct the time or the time zone", "实际存在的本地时间（夏令时开始时跳过了该时间）", "请更正时间或时区";
    /// How long an interval is.
    Length: "no_length", "an interval length from 1 minute to 1 day", "set it, for example with --interval 15", "1 分钟到 1 天的时段长度", "请指明，如 --interval 15";
    /// An end that is not after its beginning.
    End: "end_not_after_start", "an end that is after the start, by at most a day", "correct the start or the end", "晚于开始时间且不超过一天的结束时间", "请更正其中之一";
    /// Two rows for one time of one queue.
    Overlap: "overlap", "one row per queue and interval", "delete the duplicate, and check whether the export was appended twice",
        "每个队列每个时段只有一行", "请删除其中一行；文件是否重复导出？";
    /// More queues, or more pieces of a queue's time, than are kept apart.
    Pieces: "too_many_pieces", "fewer queues and gaps in one file", "split the file by queue or by year",
        "更少的队列和数据缺口", "请按队列或年份拆分文件";
    /// Bytes that are no text.
    Encoding: "encoding", "text in the file's encoding", "name it, as in --encoding gb18030 or --encoding windows-1252, or save the file as UTF-8",
        "与文件编码一致的文字", "请用 --encoding 指明（如 gb18030 或 windows-1252），或将文件另存为 UTF-8";
    /// A row of another width than the header.
    Columns: "columns", "as many fields as there are columns", "check for an unquoted separator inside a field", "与列数一致的字段数", "请检查文字中是否含有分隔符";
    /// A column that is not there.
    Header: "no_column", "a column with this name", "add the column, or set the file format with --from, or name the column with --map NAME=COLUMN",
        "此内容对应的列", "请补上该列，或用 --from 指明格式，或用 --map NAME=COLUMN 指明列名";
    /// Two columns for one thing.
    Twice: "column_twice", "only one such column", "delete the duplicate", "仅有的一列", "请删除其中一列";
    /// Nothing in the file.
    Empty: "empty", "at least one row", "check that this is the right file", "至少一行数据", "文件是否正确？";
    /// A word that the dialect has no place for.
    Word: "unknown_word", "one of the values allowed in this column", "see docs/guides/planning/files.md", "该列允许的取值", "允许的取值见 docs/guides/planning/files.md";
    /// An interval that the other dialect cannot hold.
    NotHeld: "not_held", "an interval that the output format can represent",
        "choose another format with --to; this one has fixed interval lengths or ambiguous local times", "目标格式能表示的时段",
        "请改用其他格式：该格式只支持固定长度，或本地时间无法还原";
    /// A formula that was never computed.
    Formula: "formula", "a value, but this formula has no saved result", "open the workbook, recalculate it and save it",
        "数值；该公式没有已保存的结果", "请打开工作簿，重新计算后保存";
    /// A cell that holds an error.
    CellError: "cell_error", "a value, not an error", "correct the formula", "数值，而不是错误值", "请更正公式";
    /// A Parquet file, or a part of it, that cannot be what it says.
    Damaged: "damaged", "a complete, unencrypted Parquet file", "export or copy the file again",
        "完整且未加密的 Parquet 文件", "请重新写出或重新复制";
    /// A column whose values are no fields.
    Nested: "not_flat", "one string, number or timestamp per row", "flatten the column, or leave it out", "每行一个文本、数字或时间", "请改写为普通列，或去掉该列";
    /// Pages in a form that is not read.
    Packing: "packing", "Snappy, gzip or zstd compression and standard encodings",
        "export the file again, for example with compression=\"snappy\"", "以 Snappy、gzip 或 zstd 压缩、采用常用编码的数据页", "请重新写出，例如 compression=\"snappy\"";
    /// A dialect whose system reads text only.
    TextOnly: "text_only", "the generic or forecast format for this file type", "write a .csv file instead", "此类文件仅支持 generic 或 forecast", "请使用 .csv";
    /// Merged cells in a table.
    Merged: "merged", "a value in each cell", "unmerge the cells and fill each", "逐格填写的内容", "请取消合并并逐一填写";
    /// A sheet that is not there.
    Sheet: "no_sheet", "a sheet with this name", "add it; `tidegate workbook new` creates an example", "此名称的工作表", "请添加；可用 tidegate workbook new 查看样例";
    /// A name that another sheet does not know.
    Unknown: "unknown_name", "a queue from the Intervals sheet", "correct the name, and check for extra spaces",
        "时段表中存在的队列", "请更正名称；是否多了空格？";
    /// A hole in what must be without.
    Hole: "hole", "consecutive intervals of equal length", "add the missing row, with 0 if there are no contacts",
        "首尾相接且长度一致的时段", "请补上缺少的行，没有呼入则填 0";
    /// A row of a forecast where history is asked for.
    Path: "sample_path", "actual volumes, not a sample path of a forecast", "use a history file", "实际发生的数据，而不是预测的样本路径", "请指明历史数据文件";
    /// An interval of another length, or one that days are not made of.
    Uneven: "uneven", "intervals of one length per queue, aligned to midnight", "convert the file to one interval length, such as 15 or 30 minutes",
        "与该队列首个时段等长、从零点起均分一天的时段", "请将文件统一为同一时段长度，如 15 或 30 分钟";
    /// A name that is too long.
    Name: "name_too_long", "a name of at most 64 bytes (21 Chinese characters)", "shorten it in every sheet", "不超过 64 字节（21 个汉字）的名称", "请在所有工作表中缩短该名称";
    /// Nothing where something must be.
    Zero: "zero", "a number above 0", "correct it, or leave the cell empty for no abandonment", "大于 0 的数字", "请更正；留空表示无人放弃";
    /// Not a time of the day.
    Time: "not_a_time", "a time of day from 00:00 to 24:00", "write it as 08:30", "00:00 到 24:00 之间的时间", "请写成 08:30 的形式";
    /// Not a number of people.
    People: "not_people", "a whole number of agents, at most one million", "round it", "不超过一百万的整数人数", "请取整";
    /// One group with different queues.
    Skills: "queues_differ", "the same queues in each row of a group", "use another group name for agents who serve other queues",
        "与该组其他行相同的队列", "请为负责其他队列的人员另立一组";
    /// Day and month can be swapped.
    DateOrder: "date_order", "a date whose order of day and month is clear from the file",
        "add --dates dmy if the day is first, --dates mdy if the month is, or --dates ymd if the year is",
        "能从文件确定日、月顺序的日期", "请指明：--dates dmy（日在前）、mdy（月在前）或 ymd（年在前）";
    /// The mark may be a decimal mark or group thousands.
    Decimal: "decimal_mark", "a number such as 1234.5, with a decimal point or comma that cannot be a thousands separator",
        "add --decimal point or --decimal comma", "小数符号不会与千位分隔符混淆的数字", "请用 --decimal point（小数点）或 --decimal comma（逗号）指明";
    /// Not a duration.
    Duration: "not_a_duration", "a number of seconds or a duration such as 4:30, 0:04:30 or 4.5 min", "correct it",
        "表示秒数的数字，或 4:30、0:04:30、4.5 min 这样的时长", "请更正";
    /// A handle time so short that it must be a spreadsheet's time without its format.
    DayFraction: "fraction_of_a_day", "seconds, but this looks like a fraction of a day", "format the cells as a time (h:mm:ss), or multiply them by 86400",
        "秒数，但该值像是一天的几分之几", "请将单元格设为时间格式（h:mm:ss），或乘以 86400";
    /// Not yes or no.
    Flag: "not_yes_or_no", "yes or no", "correct it", "“是”或“否”", "请更正";
    /// A column that a table must have.
    Column: "missing_column", "a column with this name", "add the column, or say which one it is", "此内容对应的列", "请补上该列，或指明是哪一列";
    /// A column that a call log must have.
    Mapping: "unmapped_column", "a column with the date and time at which each contact was queued",
        "name it with --map time=COLUMN, or two columns with --map date=COLUMN,time=COLUMN",
        "记录每个会话入队日期和时间的列", "请用 --map time=COLUMN 指明；分为两列时用 --map date=COLUMN,time=COLUMN";
    /// An interval file where a call log is needed.
    NotCalls: "not_a_call_log", "a call log with one row per contact, but these are volumes by interval",
        "use `tidegate staff` or `tidegate forecast`, or name the columns with --map",
        "每行一个会话的话务记录，但这是分时段的会话量", "请使用 `tidegate staff` 或 `tidegate forecast`，或用 --map 指明各列";
    /// Two columns could be the same thing.
    Which: "which_column", "one column for this", "choose one with --map NAME=COLUMN, or delete the other", "唯一对应的列", "请用 --map NAME=COLUMN 选择其一，或删除另一列";
    /// A quoted field that does not end.
    Quote: "open_quote", "a closing quotation mark", "close or remove the quotation mark on this line", "成对的引号", "请补上或删除该行的引号";
    /// A file format that is not read.
    Format: "file_format", "CSV, XLSX or Parquet without a password", "save it as .xlsx or .csv", "未加密的 CSV、XLSX 或 Parquet 文件", "请另存为 .xlsx 或 .csv";
    /// The sheet that an option names is not there.
    NoSuchSheet: "no_such_sheet", "a sheet with this name", "correct --sheet", "此名称的工作表", "请更正 --sheet";
    /// A share that is none.
    Share: "not_a_share", "a share from 0 to 1, such as 0.8 or 80 %", "correct it", "0 到 1 之间的比例，如 0.8 或 80%", "请更正";
    /// A handle time without a unit that is implausible in seconds.
    Unit: "unit", "a handle time of 20 seconds to 3 hours per contact", "name the unit with --unit ms, s, min or h, or in the header, as in “AHT (min)”",
        "每个会话 20 秒到 3 小时的处理时长", "请用 --unit ms、s、min 或 h 指明单位，或写在表头中，如“AHT (min)”";
    /// A queue that adds up the others.
    TotalQueue: "total_queue", "a queue, but its volume is the sum of the other queues", "leave it out with --where COLUMN!=NAME, or rename it",
        "一个队列，但其来量是其他队列之和", "请用 --where COLUMN!=NAME 排除，或将其改名";
    /// A filter that no row meets.
    NoMatch: "no_match", "a row that meets every condition", "correct the values in --where", "符合全部条件的行", "请更正 --where 中的值";
    /// A call log of channels that are staffed in different ways.
    Channels: "several_channels", "one kind of channel, because calls, chats and e-mail are handled differently", "choose one with --where",
        "同一类渠道，因为电话、在线会话和邮件的处理方式不同", "请用 --where 选择其一";
    /// Rows that are a week or more apart.
    Coarse: "weekly_or_monthly", "volumes by day or by a shorter interval, but these rows are a week or more apart", "export the volumes by day",
        "按天或更短时段的来量，但这些行相隔一周以上", "请按天导出来量";
    /// Rows that are regularly further apart than the file's others.
    Steps: "mixed_steps", "one step between the rows, but these have a longer one than the others",
        "export one interval length, add a column of lengths, or give --interval if the rows between had no contacts",
        "各行间隔一致，但这些行的间隔比其他行长", "请按同一时段长度导出、添加时段长度列；若其间的时段没有会话，请给出 --interval";
    /// A break of which only the length is known.
    BreakStart: "no_break_start", "a column with the time at which this break starts", "add it, or delete this column and give --shrinkage",
        "该小休开始时间的列", "请补上该列，或删除此列并给出 --shrinkage";
    /// A break outside its shift.
    Break: "break_outside_shift", "a break within the shift", "correct the break or the shift", "位于班次之内的小休", "请更正小休或班次";
    /// An agent-state log without a state in which agents take contacts.
    NeverAvailable: "never_available", "a state in which agents take contacts, such as Available or Ready", "name those states with --available",
        "坐席可接待的状态，如“空闲”或“就绪”", "请用 --available 指明这些状态";
    /// Values of a direction column that are not known.
    Direction: "unknown_direction", "inbound, outbound or internal, because only inbound contacts are counted", "say what each value means",
        "呼入、呼出或内部通话（只统计呼入）", "请指明每个取值的含义";
    /// Values of an outcome column that are not known.
    Outcome: "unknown_outcome", "served, abandoned, or left before asking for an agent", "say what each value means",
        "已接通、已放弃或未请求人工即离开", "请指明每个取值的含义";
    /// States that are not known, although calls follow them.
    State: "unknown_state", "available or away; contacts follow these states", "say what each value means",
        "可接待或离开；这些状态之后有会话", "请指明每个取值的含义";
    /// Values of a roster's status column that are not known.
    Status: "unknown_status", "working or off", "say what each value means", "上班或休息", "请指明每个取值的含义";
    /// A wide table past its limit.
    Wide: "too_wide", "at most two million cells in a table with a column per day or time", "split the file, or write one row per interval",
        "按天或时间分列的表格不超过两百万个单元格", "请拆分文件，或改为每个时段一行";
    /// An option that does not apply to this format.
    FixedFormat: "fixed_format", "a table with named columns, but this format is fixed", "omit the option", "带有列名的表格，但此格式是固定的", "请去掉该选项";
}

/// Where in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    /// The whole of it.
    File,
    /// A line of text, from 1.
    Line(u64),
    /// A sheet of a workbook.
    Sheet(String),
    /// A cell of a sheet; row and column from 0.
    Cell(String, u32, u32),
    /// A row group of a Parquet file, from 1.
    Group(usize),
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File => Ok(()),
            Self::Line(line) => write!(f, ":{line}"),
            Self::Sheet(sheet) => write!(f, ": {sheet}"),
            Self::Cell(sheet, row, column) => write!(f, ": {sheet}!{}{}", letters(*column), u64::from(*row) + 1),
            Self::Group(group) => write!(f, ": row group {group}"),
        }
    }
}

/// A column's letters: A to Z, AA and on.
pub(crate) fn letters(column: u32) -> String {
    let mut letters = Vec::new();
    let mut rest = column;
    loop {
        letters.push(char::from(b'A' + (rest % 26) as u8));
        if rest < 26 {
            break;
        }
        rest = rest / 26 - 1;
    }
    letters.iter().rev().collect()
}

/// A mistake with its place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The file.
    pub file: String,
    /// Where in it.
    pub place: Place,
    /// The column or field.
    pub field: String,
    /// What stood there.
    pub found: String,
    /// What is wrong with it.
    pub problem: Problem,
}

impl Fault {
    pub(crate) fn new(file: &str, place: Place, field: &str, found: &str, problem: Problem) -> Self {
        Self { file: file.to_owned(), place, field: shown(field), found: shown(found), problem }
    }

    /// The fault as people read it.
    pub fn told(&self, language: Language) -> String {
        let Self { file, place, field, found, problem } = self;
        let (expected, remedy) = problem.told(language);
        let field = if field.is_empty() { String::new() } else { format!(" {field}:") };
        match (language, found.is_empty()) {
            (Language::English, true) => format!("{file}{place}:{field} nothing found, expected {expected}; {remedy}"),
            (Language::English, false) => format!("{file}{place}:{field} found “{found}”, expected {expected}; {remedy}"),
            (Language::Chinese, true) => format!("{file}{place}:{field} 为空，应为{expected}；{remedy}"),
            (Language::Chinese, false) => format!("{file}{place}:{field} 内容为“{found}”，应为{expected}；{remedy}"),
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.told(Language::English))
    }
}

/// A mistake whose file and place the reader of the file adds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Complaint {
    /// What is wrong.
    pub problem: Problem,
    /// The column, from 0, where it is one column's.
    pub column: Option<usize>,
    /// The field's name, where no column has it.
    pub field: &'static str,
    /// What stood there.
    pub found: String,
}

impl Complaint {
    /// A complaint about the row.
    pub fn new(problem: Problem, field: &'static str, found: &str) -> Self {
        Self { problem, column: None, field, found: shown(found) }
    }

    /// About one of its columns.
    #[must_use]
    pub fn at(self, column: usize) -> Self {
        Self { column: Some(column), ..self }
    }
}

/// As much of a text as a message needs, on one line.
pub(crate) fn shown(text: &str) -> String {
    let cut: String = text.trim().chars().take(40).map(|c| if c.is_control() { ' ' } else { c }).collect();
    if text.trim().chars().nth(40).is_some() { cut + "…" } else { cut }
}

/// All faults of a file: counted, the first so many in words.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    /// The first ones.
    pub first: Vec<Fault>,
    /// How many of each kind.
    pub counts: BTreeMap<Problem, u64>,
    kept: usize,
}

impl Faults {
    /// None yet; at most so many will be kept in words.
    pub fn keeping(kept: usize) -> Self {
        Self { kept, ..Self::default() }
    }

    /// Counts one.
    pub fn add(&mut self, fault: Fault) {
        *self.counts.entry(fault.problem).or_default() += 1;
        if self.first.len() < self.kept {
            self.first.push(fault);
        }
    }

    /// How many there are.
    pub fn total(&self) -> u64 {
        self.counts.values().sum()
    }
}
