//! `tidegate simulate`: a scenario in virtual time, decided by the router's own distributor; figures with intervals.
//!
//! Replications are played by as many threads as asked for; the result does not depend on them. Ctrl-C ends the run after the
//! replications that have begun, with a valid result of fewer of them; a second one ends the program. `--verify` plays a result
//! again and compares; `--report` writes it as a page. Figures go to stdout, progress and hints to stderr.

use super::columns::left;
use super::crew::Threads;
use super::{heard, workbook};
use crate::cli::Simulate;
use crate::failure::Failure;
use crate::results;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use sha2::{Digest, Sha256};
use std::io::Write;
use std::ops::Range;
use std::path::Path;
use tidegate_core::policy::WholePolicy;
use tidegate_model::ReasonName;
use tidegate_model::policy::{Closed, Queue};
use tidegate_model::record::Exit;
use tidegate_sim::floor::{DemandOutcome, Replication, Setup};
use tidegate_sim::run::{CampaignReport, Crew, DemandReport, FairnessGoal, Figure, GoalReport, Outcome, RunConfig, Steady};
use tidegate_sim::run::{WaitReport, observations, simulate};
use tidegate_sim::scenario::{Scenario, parse};

pub fn run(args: &Simulate, lang: Lang) -> Result<(), Failure> {
    results::check_place(args.report.as_deref())?;
    let (setup, config_sha256) = read_in(&args.scenario, lang)?;
    let known = args.verify.as_deref().map(results::read).transpose()?;
    let scenario = setup.scenario();
    let mut config = RunConfig {
        seed: args.seed.unwrap_or(scenario.seed),
        replications: u64::from(args.reps.unwrap_or(scenario.replications)),
        antithetic: args.antithetic,
        precision: args.precision,
        shard: args.shard.unwrap_or((1, 1)),
    };
    if let Some(known) = known.as_ref().map(|known| &known.outcome) {
        if known.config_sha256 != config_sha256 {
            let what = "the scenario or its policy does not match the report: config_sha256 is";
            return Err(Failure::check(format!("{what} {config_sha256}, in the report {}", known.config_sha256)));
        }
        let replications = known.replications.last().map_or(0, |row| row.number + 1);
        config = RunConfig { seed: known.seed, replications, antithetic: known.antithetic, precision: None, shard: (1, 1) };
    }
    let rows = known.as_ref().map(|known| known.outcome.replications.as_slice());
    let length = rows.map_or(config.replications.div_ceil(config.shard.1), |rows| rows.len() as u64);
    // The first of each pair stands for both.
    let numbers = rows.map(|rows| observations(rows, config.antithetic).map(|rows| rows[0].number).collect());
    let crew = Threads::new(args.threads, length, numbers);
    let at_most = if config.precision.is_some() { lang.say("at most ", "至多 ") } else { "" };
    crew.announce(format!("{at_most}{length}"), lang);
    let part = simulate(&setup, &config, &crew);
    crew.done();
    if part.rows().is_empty() {
        return Err(Failure::check("nothing was simulated: this shard has no replication"));
    }
    let outcome = &Outcome::new(&setup, config_sha256, config.seed, config.antithetic, part);
    if crew.stopped() {
        let stopped = lang.say("stopped: a valid result of", "已中止，结果有效：共");
        eprintln!("{stopped} {} {}", outcome.replications.len(), lang.say("replications", "次重复"));
    }
    let steady = args.steady.then(|| {
        let same = RunConfig { replications: outcome.replications.len() as u64, precision: None, ..config };
        Steady::of(&setup, outcome, |pools| simulate(pools, &same, &crew))
    });
    let into_book = known.is_none() && args.shard.is_none() && workbook::is_one(&args.scenario);
    if let Some(known) = known {
        known.verify(outcome, setup.scenario())?;
    }
    // A page or a workbook that cannot be written costs no figures: they are printed all the same.
    let in_book = if into_book { workbook::put(&args.scenario, outcome, lang) } else { Ok(()) };
    let page = args.report.as_deref();
    let written = page.map(|page| results::write_page(page, outcome, setup.scenario(), &args.scenario, lang)).transpose();
    print_with(outcome, Some(setup.policy()), steady.as_ref(), args.json, lang)?;
    written?;
    in_book?;
    let missed = outcome.goals.iter().filter(|goal| goal.held == Some(false)).count();
    if args.check && missed > 0 {
        return Err(Failure::check(format!("{missed} {}", lang.say("fairness goal(s) missed", "项公平性目标未达成"))));
    }
    Ok(())
}

/// As [`read`]; a planner's workbook counts as the scenario that it means, its mistakes told in this language.
pub fn read_in(path: &Path, lang: Lang) -> Result<(Setup, String), Failure> {
    texts_in(path, lang).and_then(|texts| setup(path, texts).map_err(Failure::Input))
}

/// As [`read_in`], with the highest phase at so many times the usual rate. The hash is that of the scenario as it then is.
pub fn read_at_peak(path: &Path, times: f64, lang: Lang) -> Result<(Setup, String), Failure> {
    let Texts { scenario, policy_file, policy, .. } = texts_in(path, lang)?;
    let peak = scenario.with_peak(times).with_context(|| format!("{}: --peak", path.display())).map_err(Failure::Input)?;
    let text = peak.to_toml().context("the scenario cannot be written as TOML")?;
    setup(path, Texts { scenario: peak, text, policy_file, policy }).map_err(Failure::Input)
}

/// As [`texts`], of a scenario or a workbook.
pub fn texts_in(path: &Path, lang: Lang) -> Result<Texts, Failure> {
    if workbook::is_one(path) {
        let text = workbook::text(path, lang)?;
        return of_text(path, text, None).map_err(Failure::Input);
    }
    texts(path, None).map_err(Failure::Input)
}

/// The scenario with its policy, and the hash of both texts.
pub fn read(path: &Path) -> anyhow::Result<(Setup, String)> {
    read_with(path, None)
}

/// As [`read`], under another policy than the scenario's own where one is named.
pub fn read_with(path: &Path, policy: Option<&Path>) -> anyhow::Result<(Setup, String)> {
    setup(path, texts(path, policy)?)
}

fn setup(path: &Path, texts: Texts) -> anyhow::Result<(Setup, String)> {
    let file = path.display().to_string();
    let Texts { scenario, text, policy_file, policy } = texts;
    let hash = config_sha256(text.as_bytes(), policy.as_bytes());
    let setup = Setup::new(scenario, &file, &text, &policy_file, &policy).map_err(|error| anyhow!("{error}"))?;
    Ok((setup, hash))
}

/// A scenario and its policy as they were written.
pub struct Texts {
    /// The scenario, read.
    pub scenario: Scenario,
    /// Its text.
    pub text: String,
    /// The policy's file, as errors name it.
    pub policy_file: String,
    /// The policy's text.
    pub policy: String,
}

/// Reads a scenario and its policy, or the one that is named instead.
pub fn texts(path: &Path, policy: Option<&Path>) -> anyhow::Result<Texts> {
    let file = path.display();
    let text = tidegate_server::config::read_utf8(path)
        .with_context(|| format!("{file} cannot be read; name a scenario file (TOML, UTF-8)"))?;
    of_text(path, text, policy)
}

fn of_text(path: &Path, text: String, policy: Option<&Path>) -> anyhow::Result<Texts> {
    let file = path.display().to_string();
    let scenario = parse(&file, &text).map_err(|errors| anyhow!("{errors}"))?;
    let (policy_file, policy) = match (policy, &scenario.policy) {
        (Some(other), _) => policy_text(other)?,
        (None, Some(name)) => {
            let beside = path.parent().unwrap_or(Path::new("")).join(name);
            policy_text(&beside).with_context(|| format!("{file}: policy: the path is relative to the scenario file"))?
        }
        (None, None) => (format!("{file} (policy_text)"), scenario.policy_text.clone().unwrap_or_default()),
    };
    Ok(Texts { scenario, text, policy_file, policy })
}

/// The hash that names a scenario with its policy.
pub fn config_sha256(scenario: &[u8], policy: &[u8]) -> String {
    let mut hasher = Sha256::new();
    hasher.update((scenario.len() as u64).to_be_bytes());
    hasher.update(scenario);
    hasher.update(policy);
    data_encoding::HEXLOWER.encode(&hasher.finalize())
}

/// A policy file's name as errors show it, and its text.
pub fn policy_text(path: &Path) -> anyhow::Result<(String, String)> {
    let shown = path.display().to_string();
    let text = tidegate_server::config::read_utf8(path)
        .with_context(|| format!("{shown} cannot be read; name a policy file (TOML, UTF-8)"))?;
    Ok((shown, text))
}

/// Prints an outcome, for programs or for people.
pub fn print(outcome: &Outcome, json: bool, lang: Lang) -> Result<(), Failure> {
    print_with(outcome, None, None, json, lang)
}

fn print_with(
    outcome: &Outcome,
    policy: Option<&WholePolicy>,
    steady: Option<&Steady>,
    json: bool,
    lang: Lang,
) -> Result<(), Failure> {
    #[derive(serde::Serialize)]
    struct Both<'a> {
        #[serde(flatten)]
        outcome: &'a Outcome,
        #[serde(skip_serializing_if = "Option::is_none")]
        steady: Option<&'a Steady>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        blocking: Vec<tidegate_sim::run::Blocking>,
    }
    let mut out = std::io::BufWriter::new(std::io::stdout().lock());
    if json {
        let both = Both { outcome, steady, blocking: outcome.blocking() };
        let written = serde_json::to_writer_pretty(&mut out, &both).map_err(std::io::Error::from);
        return heard(written.and_then(|()| writeln!(out)).and_then(|()| out.flush()));
    }
    heard(table(outcome, policy, steady, lang, &mut out).and_then(|()| out.flush()))
}

fn table(
    outcome: &Outcome,
    policy: Option<&WholePolicy>,
    steady: Option<&Steady>,
    lang: Lang,
    out: &mut impl Write,
) -> std::io::Result<()> {
    let report = &outcome.report;
    let run = lang.say("replications, seed", "次重复，种子");
    writeln!(out, "{}: {} {run} {}", outcome.scenario, outcome.replications.len(), outcome.seed)?;
    let alone = report.demands.len() == 1;
    let intervals = match outcome.replications.len() {
        1 => lang.say("one replication, so no confidence intervals", "只重复一次，没有置信区间"),
        _ => lang.say("mean and 95 % confidence interval", "均值与 95 % 置信区间"),
    };
    let each = report.demands.iter().enumerate().map(|(at, demand)| (at..at + 1, demand));
    for (demands, demand) in each.chain((report.demands.len() > 1).then_some((0..report.demands.len(), &report.all))) {
        writeln!(out, "\n{} ({intervals})", demand.name)?;
        // Only later turns make more later waits than transfers.
        let mut counts = outcome.replications.iter().flat_map(|row| &row.demands[demands.clone()]);
        let has_turns = counts.any(|demand| demand.waits_again > demand.transfers);
        let unserved = unserved(outcome, demands, policy, lang);
        figures(demand, &unserved, has_turns, alone || demand.name != "all", lang, out)?;
    }
    for (i, row) in outcome.blocking().iter().take(if alone { 1 } else { usize::MAX }).enumerate() {
        if i == 0 {
            writeln!(
                out,
                "\n{}",
                lang.say("blocked: all trunks busy (not counted as offered)", "呼损：中继全忙（不计入人工请求量）")
            )?;
        }
        line(out, &format!("{}: {}", row.name, lang.say("blocked calls", "呼损量")), &row.blocked, 1.0, "")?;
        line(out, &format!("{}: {}", row.name, lang.say("blocking rate", "呼损率")), &row.blocked_share, 100.0, "%")?;
    }
    campaigns(&outcome.campaigns, lang, out)?;
    for group in &report.groups {
        writeln!(out, "\n{}", group.name)?;
        line(out, lang.say("agents staffed", "在岗坐席"), &group.staffed, 1.0, "")?;
        line(out, lang.say("occupancy", "占用率"), &group.occupancy, 100.0, "%")?;
        if group.fairness.jain.mean.is_some() {
            line(out, lang.say("workload balance (Jain's index)", "负荷均衡度（Jain 指数）"), &group.fairness.jain, 1.0, "")?;
            line(out, lang.say("longest idle gap", "最长空闲间隔"), &group.fairness.idle_gap_s, 1.0, "s")?;
        }
    }
    if report.classes.len() > 1 {
        writeln!(out, "\n{}", lang.say("wait by customer class", "各客户等级的等待时长"))?;
        for class in &report.classes {
            percentiles(out, &class.name, &class.wait_s)?;
        }
    }
    if !outcome.goals.is_empty() {
        writeln!(out, "\n{}", lang.say("fairness", "公平性"))?;
        outcome.goals.iter().try_for_each(|goal| held(goal, lang, out))?;
    }
    steady.into_iter().try_for_each(|steady| steady_state(steady, lang, out))?;
    writeln!(out, "\nconfig_sha256 {}\ndigest {}", outcome.config_sha256, outcome.digest)
}

/// Prints each campaign's metrics.
pub fn campaigns(campaigns: &[CampaignReport], lang: Lang, out: &mut impl Write) -> std::io::Result<()> {
    for of in campaigns {
        writeln!(out, "\n{} ({})", of.name, lang.say("outbound campaign", "外呼任务"))?;
        line(out, lang.say("attempts", "拨打次数"), &of.attempts, 1.0, "")?;
        line(out, lang.say("answered by a person", "真人接听"), &of.answered, 1.0, "")?;
        line(out, lang.say("connected to an agent", "接通坐席"), &of.connected, 1.0, "")?;
        line(out, lang.say("abandoned, of answered calls", "放弃率（占真人接听）"), &of.abandonment, 100.0, "%")?;
        let worst = Figure { mean: of.abandonment_max, ..Figure::default() };
        line(out, lang.say("  in the worst run", "  最差的一次"), &worst, 100.0, "%")?;
        line(out, lang.say("occupancy while it runs", "外呼期间的占用率"), &of.occupancy, 100.0, "%")?;
        line(out, lang.say("rows finished", "已完成的名单行"), &of.rows_done, 1.0, "")?;
        line(out, lang.say("runs that finish the list", "打完名单的仿真占比"), &of.finished, 100.0, "%")?;
        line(out, lang.say("  their time to finish", "  其完成用时"), &of.finish_s, 1.0 / 3_600.0, "h")?;
    }
    Ok(())
}

fn steady_state(steady: &Steady, lang: Lang, out: &mut impl Write) -> std::io::Result<()> {
    writeln!(out, "\n{}", lang.say("steady state", "稳态"))?;
    match &steady.settled {
        Ok(settled) => {
            let name = left(lang.say("warm-up (MSER-5)", "预热时长（MSER-5）"), 36);
            writeln!(out, "  {name} {:>12} min", settled.warm_up_s / 60.0)?;
            line(out, lang.say("queue length (batch means)", "排队人数（批均值）"), &settled.waiting, 1.0, "")?;
        }
        Err(why) => writeln!(out, "  {}: {why}", lang.say("no warm-up found", "无法确定预热时长"))?,
    }
    match &steady.controlled {
        Ok(all) => {
            let explained = all.explained * 100.0;
            match lang {
                Lang::En => writeln!(out, "\nwith Erlang control variates ({explained:.0} % of the mean wait's variance removed)")?,
                Lang::Zh => writeln!(out, "\n使用 Erlang 控制变量（消除平均等待 {explained:.0} % 的方差）")?,
            }
            line(out, lang.say("abandonment rate", "放弃率"), &all.abandoned_share, 100.0, "%")?;
            line(out, lang.say("service level", "服务水平"), &all.served_within_of_offered, 100.0, "%")?;
            line(out, lang.say("mean wait", "平均等待"), &all.wait_s, 1.0, "s")
        }
        Err(why) => writeln!(out, "  {}: {why}", lang.say("no Erlang control variates", "无法使用 Erlang 控制变量")),
    }
}

fn held(goal: &GoalReport, lang: Lang, out: &mut impl Write) -> std::io::Result<()> {
    let (at_least, at_most) = (lang.say("at least", "不低于"), lang.say("at most", "不超过"));
    let (what, bound, unit) = match goal.goal {
        FairnessGoal::Jain => (lang.say("workload balance", "负荷均衡度"), at_least, ""),
        FairnessGoal::IdleGap => (lang.say("longest idle gap", "最长空闲间隔"), at_most, " s"),
        FairnessGoal::WaitP95 => (lang.say("wait, 95th percentile", "等待时长 P95"), at_most, " s"),
    };
    let name = left(&format!("{}: {what}", goal.of), 36);
    let held = match goal.held {
        Some(true) => lang.say("met", "达标"),
        Some(false) => lang.say("missed", "未达标"),
        None => lang.say("no data", "无数据"),
    };
    let found = goal.found.map_or_else(|| "-".to_owned(), |found| format!("{found:.4}"));
    writeln!(out, "  {name} {found:>12}{unit}, {bound} {}{unit}: {held}", goal.asked)
}

/// Contacts of some demands that were neither answered nor abandoned, by cause.
fn unserved(outcome: &Outcome, demands: Range<usize>, policy: Option<&WholePolicy>, lang: Lang) -> [(&'static str, Figure); 3] {
    let count = |of: &dyn Fn(&DemandOutcome) -> u64| outcome.ratio(|row| (row.demands[demands.clone()].iter().map(of).sum(), 1));
    let left_by = |demand: &DemandOutcome, exit| demand.counts.exits.of(exit);
    // Refusals are counted without their reason, but the policy shows which reasons are possible.
    let contacts = |row: &Replication| row.demands.iter().map(|demand| demand.counts.contacts + demand.open).sum::<u64>();
    let most = outcome.replications.iter().map(contacts).max().unwrap_or(0);
    let any = |is: &dyn Fn(&Queue) -> bool| policy.is_none_or(|policy| policy.queues.iter().any(is));
    let closes = any(&|queue| queue.hours.is_some() && queue.closed == Closed::Refuse);
    let refused = match (closes, any(&|queue| u64::from(queue.length_max) < most)) {
        (true, false) => lang.say("refused: closed", "被拒绝：非服务时间"),
        (false, _) => lang.say("refused: queue full", "被拒绝：排队已满"),
        (true, true) => lang.say("refused: closed or queue full", "被拒绝：非服务时间或排队已满"),
    };
    [
        (refused, count(&|demand| left_by(demand, Exit::Refused(ReasonName::NONE)) - demand.blocked())),
        (lang.say("timed out in queue", "排队超时"), count(&|demand| left_by(demand, Exit::TimedOut))),
        (lang.say("still open at the end", "结束时仍未完成"), count(&|demand| demand.open)),
    ]
}

fn figures(
    demand: &DemandReport,
    unserved: &[(&str, Figure)],
    has_turns: bool,
    one: bool,
    lang: Lang,
    out: &mut impl Write,
) -> std::io::Result<()> {
    line(out, lang.say("offered", "人工请求量"), &demand.offered, 1.0, "")?;
    line(out, lang.say("answered", "接通量"), &demand.served, 1.0, "")?;
    line(out, lang.say("abandonment rate", "放弃率"), &demand.abandoned_share, 100.0, "%")?;
    let optional = [
        (lang.say("contained by AI", "AI 独立解决"), &demand.contained),
        (lang.say("AI handoffs: low confidence", "AI 置信度低转人工"), &demand.abstained),
        (lang.say("delayed by the AI rate limit", "因 AI 限流而等待"), &demand.stood_in_line),
        (lang.say("AI handoffs: rate limit", "AI 限流转人工"), &demand.over_budget),
        (lang.say("callbacks accepted", "接受回呼"), &demand.callbacks),
    ];
    let optional = unserved.iter().map(|(name, figure)| (*name, figure)).chain(optional);
    for (name, figure) in optional.filter(|(_, figure)| figure.mean.is_some_and(|mean| mean > 0.0)) {
        line(out, name, figure, 1.0, "")?;
    }
    if demand.late_share.mean.is_some_and(|mean| mean > 0.0) {
        line(out, lang.say("waited past the deadline", "等待超过期限"), &demand.late_share, 100.0, "%")?;
    }
    let levels = &demand.service_level;
    // The total mixes demands, each with its own threshold.
    let within = if one { format!(" ({} s)", levels.within_s) } else { String::new() };
    line(out, &format!("{}{within}", lang.say("service level", "服务水平")), &levels.served_within_of_offered, 100.0, "%")?;
    line(out, lang.say("  of answered contacts only", "  仅计已接通"), &levels.served_within_of_served, 100.0, "%")?;
    line(out, lang.say("  counting early abandons as met", "  时限内放弃也算达标"), &levels.left_within_of_offered, 100.0, "%")?;
    line(out, lang.say("mean wait", "平均等待"), &demand.wait_s.mean, 1.0, "s")?;
    percentiles(out, lang.say("wait percentiles", "等待时长百分位"), &demand.wait_s)?;
    line(out, lang.say("average speed of answer (ASA)", "平均应答速度（ASA）"), &demand.answer_s.mean, 1.0, "s")?;
    if has_turns {
        if demand.transfers.mean.is_some_and(|mean| mean > 0.0) {
            line(out, lang.say("transfers", "转接量"), &demand.transfers, 1.0, "")?;
        }
        line(out, lang.say("mean wait after a reply or transfer", "客户回复或转接后平均等待"), &demand.wait_again_s, 1.0, "s")?;
    } else if demand.wait_again_s.mean.is_some() {
        line(out, lang.say("transfers", "转接量"), &demand.transfers, 1.0, "")?;
        line(out, lang.say("mean wait after a transfer", "转接后平均等待"), &demand.wait_again_s, 1.0, "s")?;
        line(out, lang.say("abandonment after a transfer", "转接后放弃率"), &demand.left_again_share, 100.0, "%")?;
    }
    line(out, lang.say("mean queue length", "平均排队人数"), &demand.waiting, 1.0, "")
}

fn percentiles(out: &mut impl Write, name: &str, wait: &WaitReport) -> std::io::Result<()> {
    let ci95 = &wait.ci95;
    let each = [("p50", wait.p50, ci95.p50), ("p95", wait.p95, ci95.p95), ("p99", wait.p99, ci95.p99)];
    let each = each.map(|(name, at, interval)| match interval {
        Some([low, high]) => format!("{name} {at} s ({low}, {high})"),
        None => format!("{name} {at} s"),
    });
    writeln!(out, "  {} {}, n {}", left(name, 36), each.join(", "), wait.n)
}

fn line(out: &mut impl Write, name: &str, figure: &Figure, scale: f64, unit: &str) -> std::io::Result<()> {
    let name = left(name, 36);
    match (figure.mean, figure.ci95) {
        (Some(mean), Some(ends)) => {
            let most = if unit == "%" { mean.max(1.0) } else { f64::INFINITY };
            let [low, high] = ends.map(|end| end.clamp(0.0, most));
            writeln!(out, "  {name} {:>12.4} {unit:2} ({:.4}, {:.4})", mean * scale, low * scale, high * scale)
        }
        (Some(mean), None) => writeln!(out, "  {name} {:>12.4} {unit}", mean * scale),
        _ => writeln!(out, "  {name} {:>12}", "-"),
    }
}
