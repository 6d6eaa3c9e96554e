//! `tidegate levels`: learns from a call log which agents are better at which queue, and simulates that on its later weeks.

use super::columns::aligned;
use super::crew::Threads;
use super::{heard, print_json, readers};
use crate::cli::reading::{AgentStates, CallLog};
use crate::cli::{IntervalFile, values};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use clap::Args;
use std::io::Write;
use std::path::{Path, PathBuf};
use tidegate_core::policy::LevelledAgent;
use tidegate_plan::backtest::BacktestError;
use tidegate_plan::levels;
use tidegate_plan::levels::{AiContact, Evaluation, Options, Proposal, Verdict};
use tidegate_sim::calibrate::{History, take_agents};

/// With a smaller share of identified customers, the output warns.
const RESOLUTION_KNOWN_MIN: f64 = 0.2;

/// `tidegate levels`.
#[derive(Debug, Args)]
pub(crate) struct Levels {
    /// Call log with one row per contact, an agent column and if possible a customer column. Several files are read as one log.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Weeks at the start of the log to learn from; the rest only judges the levels [default: two thirds of the days].
    #[arg(long, value_name = "WEEKS", value_parser = clap::value_parser!(u32).range(1..=1_000))]
    learn_weeks: Option<u32>,
    /// The contacts of a log without a channel column are chats, and a log without waits has the times at which agents accepted them.
    #[arg(long)]
    chat: bool,
    /// An agent of the log who is an AI agent. Repeatable.
    #[arg(long, value_name = "NAME")]
    ai: Vec<String>,
    /// Service level threshold, such as 20 (seconds) or 2min.
    #[arg(long, default_value = "20s", value_parser = values::seconds)]
    within: f64,
    /// Percentage points by which the spread of agents' occupancy may grow.
    #[arg(long, value_name = "POINTS", default_value_t = 15, value_parser = clap::value_parser!(u8).range(0..=100))]
    widening_max: u8,
    /// Also show each agent's estimates.
    #[arg(long)]
    estimates: bool,
    /// Policy to put the levels into.
    #[arg(long, value_name = "FILE", requires = "output")]
    policy: Option<PathBuf>,
    /// File to write that policy to, if the levels are recommended.
    #[arg(short, long, value_name = "FILE", requires = "policy")]
    output: Option<PathBuf>,
    /// An agent's seat, where the log has a name and not the seat. Repeatable.
    #[arg(long, value_name = "NAME=SEAT", value_parser = named_seat, requires = "policy")]
    seat: Vec<(String, LevelledAgent)>,
    /// Random seed.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of threads; defaults to the number of CPUs. It does not affect the result.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    threads: Option<u16>,
    /// Print the result as JSON.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    read: IntervalFile,
    #[command(flatten)]
    states: AgentStates,
}

fn named_seat(text: &str) -> Result<(String, LevelledAgent), String> {
    let pair = text.rsplit_once('=').and_then(|(name, seat)| Some((name.to_owned(), LevelledAgent::parse(seat)?)));
    pair.ok_or_else(|| "write an agent's name and seat, such as Lin=7".to_owned())
}

pub(crate) fn run(args: &Levels, lang: Lang) -> Result<(), Failure> {
    let read =
        |file: &PathBuf| tidegate_server::config::read_utf8(file).with_context(|| format!("{} cannot be read", file.display()));
    let policy = args.policy.as_ref().map(read).transpose().map_err(Failure::Input)?;
    let mut log = History::default();
    let (_, input) =
        readers::calls(&args.files, &CallLog { chat: args.chat, ..args.read.call_log()? }, &args.states, &mut log, lang)?;
    let ai = ai_contacts(&mut log, &args.ai, lang)?;
    let widening_max = f64::from(args.widening_max) / 100.0;
    let options =
        Options { within_s: args.within, learn_weeks: args.learn_weeks, widening_max, seed: args.seed, ..Options::default() };
    let crew = Threads::new(args.threads, 0, None);
    let proposal = levels::propose(&log, &ai, &options, &crew);
    crew.done();
    let proposal = proposal.map_err(|error| refused(error, lang))?;
    if args.json {
        print_json(&input.added_to(serde_json::to_value(&proposal).context("the result cannot be written as JSON")?))?;
    } else {
        heard(std::io::stdout().write_all((input.text(lang) + &text(&proposal, args.estimates, lang)).as_bytes()))?;
    }
    policy.zip(args.output.as_ref()).map_or(Ok(()), |(policy, output)| write(args, &proposal, &policy, output, lang))
}

fn refused(error: BacktestError, lang: Lang) -> Failure {
    let problem = match error {
        BacktestError::Cancelled => return Failure::check(lang.say("interrupted", "已中断")),
        BacktestError::TooShort { .. } => lang.say(
            "the log is too short: it needs six days with contacts to learn from, and three more to judge the levels",
            "记录太短：需要六天有会话的记录用于学习，另需三天用于检验",
        ),
        BacktestError::NoAgents => {
            lang.say("the log names no agents; add or map the agent column", "记录中没有坐席；请添加或映射坐席列")
        }
        error => return Failure::Input(error.into()),
    };
    Failure::Input(anyhow!(problem))
}

/// Takes the AI agents' contacts out of the log.
fn ai_contacts(log: &mut History, agents: &[String], lang: Lang) -> Result<Vec<AiContact>, Failure> {
    let taken = take_agents(log, |agent| agents.iter().any(|name| name == agent));
    let names = log.known_names();
    let contacts = Vec::from_iter(taken.iter().filter_map(|contact| {
        let service = contact.service()?;
        Some(AiContact {
            agent: names.agent_name(contact.agent?).to_owned(),
            queue: names.class_name(contact.class).to_owned(),
            asked: service.from,
            handle_ms: service.length_ms(),
            customer: contact.customer,
            is_unresolved: false,
        })
    }));
    match agents.iter().find(|agent| contacts.iter().all(|contact| contact.agent != **agent)) {
        Some(agent) => Err(Failure::Input(anyhow!("--ai {agent}: {}", lang.say("the log has no such agent", "记录中没有该坐席")))),
        None => Ok(contacts),
    }
}

fn write(args: &Levels, proposal: &Proposal, policy: &str, output: &Path, lang: Lang) -> Result<(), Failure> {
    let Some(proposed) = proposal.levels.as_ref().filter(|_| proposal.verdict == Verdict::Recommended) else {
        eprintln!("{}", lang.say("no levels are recommended, so no policy was written", "没有推荐的等级，因此未写入策略"));
        return Ok(());
    };
    let seat_of =
        |agent: &str| args.seat.iter().find(|(name, _)| name == agent).map(|(_, seat)| *seat).or(LevelledAgent::parse(agent));
    if let Some(agent) = proposed.queues.values().flat_map(|own| own.keys()).find(|agent| seat_of(agent).is_none()) {
        let remedy = lang
            .say("this agent's seat is unknown; give it with --seat NAME=SEAT", "该坐席的坐席号未知；请用 --seat NAME=SEAT 指定");
        return Err(Failure::Input(anyhow!("{agent}: {remedy}")));
    }
    let shown = output.display().to_string();
    let written =
        levels::write_into(&shown, policy, &proposed.of_policy(seat_of)).map_err(|faults| Failure::Input(anyhow!("{faults}")))?;
    std::fs::write(output, written).with_context(|| format!("{shown} cannot be written"))?;
    eprintln!("{} {shown}", lang.say("written:", "已写入："));
    Ok(())
}

fn percent(share: f64) -> String {
    format!("{:.1}", share * 100.0)
}

fn table(english: &[&str], chinese: &[&str], rows: impl Iterator<Item = Vec<String>>, names: usize, lang: Lang) -> String {
    let head = if lang == Lang::Zh { chinese } else { english }.iter().map(|word| (*word).to_owned()).collect();
    format!("\n{}", aligned(&Vec::from_iter(std::iter::once(head).chain(rows)), names))
}

fn text(proposal: &Proposal, has_estimates: bool, lang: Lang) -> String {
    let Proposal { learned_days, evaluated_days, .. } = proposal;
    let mut text = match lang {
        Lang::En => format!("learned from {learned_days} days, and judged on the {evaluated_days} after them\n"),
        Lang::Zh => format!("从 {learned_days} 天的记录中学习，并用其后的 {evaluated_days} 天检验\n"),
    };
    if proposal.resolution_known < RESOLUTION_KNOWN_MIN {
        text += lang.say(
            "warning: few contacts name their customer, so an agent who hangs up early may pass for a fast one\n",
            "警告：注明客户的会话很少，提前挂断的坐席可能被当作高效坐席\n",
        );
    }
    text.extend(proposal.evaluation.iter().map(|found| evaluation_text(found, lang)));
    let share = |share: Option<f64>| share.map_or("-".to_owned(), percent);
    if has_estimates {
        let rows = proposal.agents.iter().map(|row| {
            let figures =
                [row.contacts.to_string(), format!("{:.0}", row.handle_s), share(row.resolution), format!("{:+}", row.level)];
            [&[row.queue.clone(), row.agent.clone()][..], &figures].concat()
        });
        let english = ["queue", "agent", "contacts", "AHT, s", "resolved, %", "level"];
        text += &table(&english, &["技能组", "坐席", "会话数", "平均处理（秒）", "解决率 %", "等级"], rows, 2, lang);
    }
    if !proposal.ai.is_empty() {
        let rows = proposal.ai.iter().map(|row| {
            let first = if row.goes_first { lang.say("yes", "是") } else { lang.say("no", "否") };
            let figures =
                [row.contacts.to_string(), format!("{:.0}", row.handle_s), share(row.resolution), percent(row.handed_over)];
            [&[row.queue.clone(), row.agent.clone()][..], &figures, &[first.to_owned()]].concat()
        });
        let english = ["queue", "AI agent", "contacts", "AHT, s", "resolved, %", "handed over, %", "AI first"];
        let chinese = ["技能组", "AI 坐席", "会话数", "平均处理（秒）", "解决率 %", "转人工率 %", "AI 优先"];
        text += &table(&english, &chinese, rows, 2, lang);
    }
    let verdict = match proposal.verdict {
        Verdict::Recommended => lang.say("these levels are recommended", "推荐使用这些等级"),
        Verdict::Unproven => lang.say(
            "no levels are recommended: agents differ, but a gain is not certain",
            "不推荐等级：坐席之间有差异，但收益并不确定",
        ),
        Verdict::TooUneven => {
            lang.say("no levels are recommended: they would share the work too unevenly", "不推荐等级：工作量的分配会过于不均")
        }
        Verdict::NoDifferences => lang
            .say("no levels are recommended: agents differ no more than by chance", "不推荐等级：坐席之间的差异在随机波动范围内"),
    };
    format!("{text}\n{verdict}\n")
}

fn evaluation_text(found: &Evaluation, lang: Lang) -> String {
    let pair = |[before, after]: [f64; 2], unit: f64| format!("{:.1} → {:.1}", before * unit, after * unit);
    let rows = found.queues.iter().chain([&found.total]).map(|row| {
        let name = if row.queue.is_empty() { lang.say("all", "合计") } else { &row.queue };
        vec![name.to_owned(), pair(row.service_level, 100.0), pair(row.abandonment, 100.0), pair(row.mean_wait_s, 1.0)]
    });
    let english = ["queue", "service level, %", "abandonment, %", "mean wait, s"];
    let queues = table(&english, &["技能组", "服务水平 %", "放弃率 %", "平均等待（秒）"], rows, 1, lang);
    let [gain, low, high] = [found.gain, found.gain_ci95[0], found.gain_ci95[1]].map(|share| format!("{:+.1}", share * 100.0));
    let [before, after] = found.occupancy.map(|[low, high]| format!("{:.0}–{:.0} %", low * 100.0, high * 100.0));
    let new = (found.new_agent_share * 100.0).round();
    match lang {
        Lang::En => format!(
            "{queues}\ngain in service level: {gain} points (95 % interval {low} to {high})\n\
             occupancy of the middle 80 % of agents: {before} → {after}\nan agent without levels keeps {new} % of their work\n"
        ),
        Lang::Zh => format!(
            "{queues}\n服务水平提升：{gain} 个百分点（95 % 区间 {low} 至 {high}）\n\
             居中 80 % 坐席的占用率：{before} → {after}\n没有等级的坐席保有原工作量的 {new} %\n"
        ),
    }
}
