//! A refused table's error, followed by the columns that it has and by commands that would read it.

use crate::commands::intervals::told;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::anyhow;
use std::collections::BTreeSet;
use tidegate_exchange::intake::{ReadError, Reading};
use tidegate_exchange::problem::Problem;
use tidegate_exchange::table::{Options, Source};
use tidegate_exchange::{Remedies, remedies};
use tidegate_report::html::visible;

const COLUMNS_SHOWN: usize = 60;

pub fn refused(error: ReadError, source: &mut Source, reading: &Reading, options: &Options, lang: Lang) -> Failure {
    let ReadError::Fault(fault) = &error else { return told(error, lang) };
    let Remedies { columns, ways, .. } = remedies(fault, source, reading, options);
    let mut lines = vec![fault.told(lang.language())];
    if matches!(fault.problem, Problem::Header | Problem::Mapping | Problem::Column | Problem::Which) && !columns.is_empty() {
        let more = if columns.len() > COLUMNS_SHOWN { ", …" } else { "" };
        let shown: Vec<String> = columns.iter().take(COLUMNS_SHOWN).map(|name| name.chars().take(60).collect()).collect();
        lines.push(format!("{}{}{more}", lang.say("The file's columns: ", "文件中的列："), shown.join(", ")));
    }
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
