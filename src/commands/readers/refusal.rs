//! A refused table's error, followed by the columns that it has and by commands that would read it.

use crate::commands::intervals::told;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::anyhow;
use std::collections::BTreeSet;
use tidegate_exchange::intake::{ReadError, Reading};
use tidegate_exchange::problem::{Fault, Problem};
use tidegate_exchange::table::{Options, Source};
use tidegate_exchange::{Remedies, remedies};
use tidegate_report::html::visible;

const COLUMNS_SHOWN: usize = 60;

pub fn refused(error: ReadError, source: &mut Source, reading: &Reading, options: &Options, lang: Lang) -> Failure {
    let ReadError::Fault(fault) = &error else { return told(error, lang) };
    let found = remedies(fault, source, reading, options);
    let mut lines = explained(fault, &found, "value", lang);
    let ways = found.ways;
    lines.extend(match ways.len() {
        0 => None,
        1 => Some(
            lang.say("This reads the file; check that it is what you mean:", "以下命令可读取该文件；请确认其含义正确：").to_owned(),
        ),
        _ => Some(
            lang.say(
                "Each of these reads the file; choose the one that you mean:",
                "以下命令均可读取该文件；请选择含义正确的一条：",
            )
            .to_owned(),
        ),
    });
    lines.extend(ways.iter().map(|way| format!("  {}", command(way))));
    let volumes: BTreeSet<&String> =
        ways.iter().flatten().map(|(_, value)| value).filter(|value| value.starts_with("offered=")).collect();
    if volumes.len() > 1 {
        let advice = lang.say(
            "Each reads one column and leaves out the others. If the columns are queues, write one row for each queue and interval instead. \
             If they are days, head each with only its date or weekday.",
            "每条命令只读取一列，其余各列不予计入。如果各列是不同的技能组，请改为每个技能组、每个时段一行；如果各列是不同的日期，列名请只写日期或星期。",
        );
        lines.push(advice.to_owned());
    }
    failure(&lines)
}

/// The same for a table that is neither volumes nor a call log. `flags` are the options that map its columns and its values.
pub fn refused_table(error: ReadError, source: &mut Source, options: &Options, flags: [&str; 2], lang: Lang) -> Failure {
    let ReadError::Fault(fault) = &error else { return told(error, lang) };
    let mut lines = explained(fault, &remedies(fault, source, &Reading::default(), options), flags[1], lang);
    if fault.problem == Problem::Column {
        let name = if fault.field.is_empty() { "NAME" } else { &fault.field };
        lines.push(lang.say("Replace COLUMN with the file's name for it:", "请把 COLUMN 换成文件中的列名：").to_owned());
        lines.push(format!("  {}", command(&[(flags[0], format!("{name}=COLUMN"))])));
    }
    failure(&lines)
}

/// The error, with the file's columns or with the mapping of its unknown values, which `flag` takes.
fn explained(fault: &Fault, found: &Remedies, flag: &str, lang: Lang) -> Vec<String> {
    let Remedies { columns, values, meanings, .. } = found;
    let mut lines = vec![fault.told(lang.language())];
    if matches!(fault.problem, Problem::Header | Problem::Mapping | Problem::Column | Problem::Which) && !columns.is_empty() {
        let more = if columns.len() > COLUMNS_SHOWN { ", …" } else { "" };
        let shown: Vec<String> = columns.iter().take(COLUMNS_SHOWN).map(|name| name.chars().take(60).collect()).collect();
        lines.push(format!("{}{}{more}", lang.say("The file's columns: ", "文件中的列："), shown.join(", ")));
    }
    if !values.is_empty() {
        let way: Vec<_> = values.iter().map(|value| (flag, format!("{}:{value}=MEANING", fault.field))).collect();
        lines.push(format!(
            "{}{}",
            lang.say("Replace each MEANING with one of: ", "请把每个 MEANING 换成以下之一："),
            meanings.join(", ")
        ));
        lines.push(format!("  {}", command(&way)));
    }
    if fault.problem == Problem::Outcome {
        lines.push(lang.say("Or leave these rows out with --skip-bad.", "或用 --skip-bad 跳过这些行。").to_owned());
    }
    lines
}

fn failure(lines: &[String]) -> Failure {
    Failure::Input(anyhow!(lines.iter().map(|line| visible(line)).collect::<Vec<_>>().join("\n")))
}

/// This command with further options. Some commands take `--map` only once, so mappings are joined.
fn command(way: &[(&str, String)]) -> String {
    let mut words: Vec<String> = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    for (flag, value) in way {
        let at = words
            .iter()
            .enumerate()
            .find_map(|(at, word)| if word == "--map" { Some(at + 1) } else { word.starts_with("--map=").then_some(at) });
        match at.filter(|_| *flag == "map").and_then(|at| words.get_mut(at)) {
            Some(pairs) => *pairs += &format!(",{value}"),
            None => words.extend([format!("--{flag}"), value.clone()]),
        }
    }
    words.iter().fold("tidegate".to_owned(), |line, word| format!("{line} {}", quoted(word)))
}

/// As one word of a POSIX shell.
fn quoted(word: &str) -> String {
    let is_plain = !word.is_empty() && word.chars().all(|letter| letter.is_alphanumeric() || "-_=+./:,%@".contains(letter));
    if is_plain { word.to_owned() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}
