//! What is played: the trace, read and mapped, cut to the hours asked for, with its speed.

use crate::cli::Demo;
use crate::say::Lang;
use anyhow::anyhow;
use std::collections::BTreeSet;
use std::time::Duration;
use tidegate_sim::bank::{BankDay, BankWeek, Between, Script, generated_week};
use tidegate_sim::kernel::Streams;
use tidegate_sim::trace::{self, Limits, Mode, Report, Severity};

/// Findings kept with their text: more than any of the bank's months has.
const FINDINGS_MAX: usize = 50_000;
/// Unreadable parts of a trace that are listed one by one.
const LISTED_MAX: usize = 20;
const HOUR_MS: u64 = 3_600_000;
/// Speeds that bring a day, and the week, to some three minutes and some four.
const DAY_SPEED: u32 = 480;
const WEEK_SPEED: u32 = 2_880;

/// A plan.
#[derive(Debug)]
pub struct Plan {
    /// What is shown as its name.
    pub title: String,
    /// The days, cut to the hours asked for.
    pub days: Vec<BankDay>,
    /// Who does what when.
    pub script: Script,
    /// Log seconds a second.
    pub speed: u32,
    /// What the reader found in the trace, for people.
    pub findings: Vec<String>,
}

impl Plan {
    /// Reads and maps the trace.
    ///
    /// # Errors
    /// A trace that cannot be read, a day that it does not have, hours without a contact.
    pub fn read(args: &Demo, lang: Lang) -> anyhow::Result<Self> {
        let mode = if args.strict { Mode::Strict } else { Mode::Lenient };
        let limits = Limits { findings: FINDINGS_MAX, ..Limits::default() };
        let report = match &args.trace {
            Some(path) => trace::read_file(path, mode, limits),
            None => trace::parse(generated_week()?.as_bytes(), "the built-in week", mode, limits),
        }?;
        if report.rows.is_empty()
            && let Some(first) = report.findings.first()
        {
            return Err(anyhow!("{} {first}", lang.say("the trace has no readable row:", "话务文件中没有可读取的行：")));
        }
        let streams = Streams::seeded(args.seed);
        let week = BankWeek::plan(&report.rows, &streams)?;
        let mut days = if args.week { week.days } else { vec![week.day(&args.day)?.clone()] };
        if let Some((from, to)) = args.hours {
            for day in &mut days {
                cut(day, from * HOUR_MS, to * HOUR_MS);
            }
        }
        if days.iter().all(|day| day.contacts.is_empty()) {
            return Err(anyhow!(lang.say(
                "no contacts arrive in these hours; choose others with --hours",
                "这个时段没有会话；请用 --hours 选择其他时段"
            )));
        }
        let title = match days.as_slice() {
            [first, .., last] => format!("{} … {}", first.day, last.day),
            one => one[0].day.to_string(),
        };
        let speed = args.speed.unwrap_or(if args.week { WEEK_SPEED } else { DAY_SPEED });
        let script = Script::of(&days, &Between::of(&report.rows), &streams);
        Ok(Self { title, days, script, speed, findings: findings(&report, args.verbose, lang) })
    }

    /// When the first act happens, in milliseconds after the script's midnight.
    pub fn first_ms(&self) -> u64 {
        let acts = self.script.visits.iter().map(|v| v.arrive_ms).chain(self.script.shifts.iter().map(|s| s.sign_in_ms));
        acts.min().unwrap_or(0)
    }

    /// Wall time from the first act to the last planned one.
    pub fn span(&self) -> Duration {
        let acts = self.script.visits.iter().map(|v| v.arrive_ms).chain(self.script.shifts.iter().map(|s| s.sign_out_ms));
        Duration::from_millis(acts.max().unwrap_or(0).saturating_sub(self.first_ms())) / self.speed
    }

    /// Distinct agents.
    pub fn seats(&self) -> usize {
        self.script.shifts.iter().map(|s| s.seat).collect::<BTreeSet<_>>().len()
    }
}

/// Keeps who comes and who works between two times of a day.
fn cut(day: &mut BankDay, from_ms: u64, to_ms: u64) {
    day.contacts.retain(|c| (from_ms..to_ms).contains(&c.arrive_ms));
    for agent in &mut day.agents {
        agent.sign_in_ms = agent.sign_in_ms.max(from_ms);
        agent.sign_out_ms = agent.sign_out_ms.min(to_ms);
        let (on, off) = (agent.sign_in_ms, agent.sign_out_ms);
        agent.breaks.retain(|pause| pause.from_ms > on && pause.until_ms < off);
    }
    day.agents.retain(|agent| agent.sign_in_ms < agent.sign_out_ms);
}

/// Everything that could not be read, and a count of the defects that were worked around.
fn findings(report: &Report, verbose: bool, lang: Lang) -> Vec<String> {
    let mut lines = Vec::new();
    let (skipped, all) = (report.rejected, report.lines);
    if skipped > 0 {
        lines.push(match lang {
            Lang::En => format!("Warning: {skipped} of {all} lines in the trace cannot be read and are skipped."),
            Lang::Zh => format!("警告：话务文件的 {all} 行中有 {skipped} 行无法读取，已跳过。"),
        });
    }
    let unread = report.findings.iter().filter(|finding| finding.severity() == Severity::Rejected);
    lines.extend(unread.take(LISTED_MAX).map(|finding| format!("  {finding}")));
    let kept = report.counts.iter().filter(|(problem, _)| problem.severity() == Severity::Kept);
    let defects: u64 = kept.clone().map(|(_, count)| count).sum();
    if defects > 0 {
        lines.push(match lang {
            Lang::En => format!("Minor defects in the trace: {defects}. Those rows are still used; --verbose shows each kind."),
            Lang::Zh => format!("话务文件有 {defects} 处小缺陷，相关的行仍会使用；加 --verbose 可查看各类缺陷。"),
        });
    }
    if verbose {
        for (problem, count) in kept {
            let example = report.findings.iter().find(|finding| finding.problem == *problem);
            lines.extend(example.map(|finding| format!("  {count} × {finding}")));
        }
    }
    lines
}
