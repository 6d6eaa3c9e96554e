//! `tidegate compare`: policies or scenarios before the same customers; differences with intervals, the best for a goal.
//!
//! The first that is named is what the others are compared with. Figures go to stdout, progress to stderr. What is played and
//! selected is
//! `tidegate_plan::compare`'s; here stand names, files and words.

use super::crew::Threads;
use super::simulate::{self, read_with};
use super::{heard, print_json};
use crate::cli::{Compare, Goal as Named};
use crate::failure::Failure;
use crate::results;
use crate::say::Lang;
use std::io::Write;
use std::path::{Path, PathBuf};
use tidegate_plan::compare::{Comparison, Contender, Figures, Question, Selection, compare};
use tidegate_plan::merit::{Goal, Objective};
use tidegate_plan::tune::Change;
use tidegate_report::ComparisonPage;
use tidegate_sim::run::{CampaignReport, Figure};

pub fn run(args: &Compare, lang: Lang) -> Result<(), Failure> {
    results::check_place(args.report.as_deref())?;
    let contenders = contenders(args).map_err(Failure::Input)?;
    let first = contenders[0].setup.scenario();
    let question = Question {
        by: goal(args.goal).into(),
        seed: args.seed.unwrap_or(first.seed),
        replications: u64::from(args.reps.unwrap_or(first.replications)),
        most: u64::from(args.most),
        indifference: args.indifference,
    };
    let title = first.name.clone();
    let expected = question.replications * contenders.len() as u64;
    let crew = Threads::new(args.threads, expected, None);
    crew.announce(expected, lang);
    let compared = compare(&contenders, &question, &crew);
    crew.done();
    let comparison = compared.map_err(|error| Failure::Input(error.into()))?;
    let each = comparison.policies.iter().flat_map(|of| of.campaigns.iter().map(move |campaign| (&of.name, campaign)));
    let named: Vec<_> =
        each.map(|(of, campaign)| CampaignReport { name: format!("{of}: {}", campaign.name), ..campaign.clone() }).collect();
    // A page that cannot be written costs no figures: they are printed all the same.
    let written = args.report.as_deref().map(|page| write_page(page, &title, &comparison, &named, None, lang)).transpose();
    if args.json {
        let mut json = serde_json::to_value(&comparison).map_err(anyhow::Error::from)?;
        for (at, of) in comparison.policies.iter().enumerate().filter(|(_, of)| !of.campaigns.is_empty()) {
            json["policies"][at]["campaigns"] = serde_json::json!(of.campaigns);
        }
        print_json(&json)?;
    } else {
        let mut out = std::io::BufWriter::new(std::io::stdout().lock());
        heard(table(&title, &comparison, &named, lang, &mut out).and_then(|()| out.flush()))?;
    }
    written.map(|_| ())
}

/// Writes the page of a comparison, with what a search has changed where there was one.
pub fn write_page(
    page: &Path,
    title: &str,
    found: &Comparison,
    campaigns: &[CampaignReport],
    changes: Option<&[Change]>,
    lang: Lang,
) -> Result<(), Failure> {
    let content = ComparisonPage { title, comparison: found, campaigns, changes, language: results::language(lang) };
    results::put(page, &content.to_html())
}

/// The goal that an argument names.
pub fn goal(named: Named) -> Goal {
    match named {
        Named::ServiceLevel => Goal::ServiceLevel,
        Named::Abandonment => Goal::Abandonment,
        Named::MeanWait => Goal::MeanWait,
        Named::Fairness => Goal::Fairness,
        Named::Cost => Goal::Cost,
    }
}

/// Every scenario under every policy, or under its own.
fn contenders(args: &Compare) -> anyhow::Result<Vec<Contender>> {
    let mut contenders = Vec::new();
    for scenario in &args.scenarios {
        let policies: Vec<Option<&Path>> =
            if args.policies.is_empty() { vec![None] } else { args.policies.iter().map(|path| Some(path.as_path())).collect() };
        for policy in policies {
            let (setup, config_sha256) = read_with(scenario, policy)?;
            let name = match policy {
                None => short(scenario, &args.scenarios),
                Some(policy) if args.scenarios.len() == 1 => short(policy, &args.policies),
                Some(policy) => format!("{} + {}", short(scenario, &args.scenarios), short(policy, &args.policies)),
            };
            contenders.push(Contender { name, setup, config_sha256 });
        }
    }
    Ok(contenders)
}

/// A file's name without its ending, or the whole path where two have the same.
pub fn short(path: &Path, all: &[PathBuf]) -> String {
    let alone = all.iter().filter(|other| other.file_stem() == path.file_stem()).count() < 2;
    let stem = path.file_stem().filter(|_| alone);
    stem.map_or_else(|| path.display().to_string(), |stem| stem.to_string_lossy().into_owned())
}

/// All figures, and the selection.
pub fn table(
    title: &str,
    comparison: &Comparison,
    campaigns: &[CampaignReport],
    lang: Lang,
    out: &mut impl Write,
) -> std::io::Result<()> {
    let Comparison { policies, replications, seed, .. } = comparison;
    let (n, first) = (policies.len(), &policies[0].name);
    match lang {
        Lang::En => writeln!(out, "{title}: {n} alternatives on identical traffic, {replications} replications, seed {seed}")?,
        Lang::Zh => writeln!(out, "{title}：在相同话务下比较 {n} 个方案，重复 {replications} 次，种子 {seed}")?,
    }
    writeln!(
        out,
        "{} {first}",
        lang.say("mean (95 % confidence interval), and the difference from", "均值（95 % 置信区间），以及与基准的差：")
    )?;
    for goal in Goal::ALL {
        let rows = policies.iter().map(|of| (of.name.as_str(), &of.all, of.less_first.as_ref()));
        part(words(goal, lang), goal, rows, out)?;
    }
    let demands = &policies[0].demands;
    for demand in demands.iter().filter(|_| demands.len() > 1) {
        let rows = policies.iter().filter_map(|of| {
            let same = of.demands.iter().find(|other| other.name == demand.name)?;
            Some((of.name.as_str(), &same.figures, same.less_first.as_ref()))
        });
        let level = words(Goal::ServiceLevel, lang);
        part(&format!("{}: {level}", demand.name), Goal::ServiceLevel, rows, out)?;
    }
    simulate::campaigns(campaigns, lang, out)?;
    match &comparison.selection {
        Some(selection) => ranking(&comparison.by, selection, lang, out)?,
        None if policies.iter().all(|of| of.demands.is_empty()) => {}
        None => writeln!(out, "\n{}", lang.say("stopped before the ranking", "已中止：未完成排名"))?,
    }
    writeln!(out)?;
    policies.iter().try_for_each(|of| writeln!(out, "digest {}  {}", of.digest, of.name))
}

/// One figure of all of them; nothing where nobody has it.
fn part<'a>(
    title: &str,
    goal: Goal,
    rows: impl Iterator<Item = (&'a str, &'a Figures, Option<&'a Figures>)>,
    out: &mut impl Write,
) -> std::io::Result<()> {
    let rows: Vec<_> = rows.filter(|(_, figures, _)| figures.of(goal).mean.is_some()).collect();
    if rows.is_empty() {
        return Ok(());
    }
    writeln!(out, "\n{title}")?;
    for (name, figures, less) in rows {
        let shown = shown(goal, figures.of(goal), false);
        let less = less.map(|less| self::shown(goal, less.of(goal), true)).unwrap_or_default();
        writeln!(out, "{}", format!("  {name:28} {shown:34} {less}").trim_end())?;
    }
    Ok(())
}

/// A figure with its interval, in the unit that people read it in.
pub fn shown(goal: Goal, figure: &Figure, signed: bool) -> String {
    let (scale, digits, _) = unit(goal);
    let number = |x: f64| if signed { format!("{:+.digits$}", x * scale) } else { format!("{:.digits$}", x * scale) };
    let is_share = !signed && matches!(goal, Goal::ServiceLevel | Goal::Abandonment | Goal::Fairness);
    match (figure.mean, figure.ci95.map(|ends| if is_share { ends.map(|end| end.clamp(0.0, 1.0)) } else { ends })) {
        (Some(mean), Some([low, high])) => format!("{:>9} ({}, {})", number(mean), number(low), number(high)),
        (Some(mean), None) => format!("{:>9}", number(mean)),
        _ => format!("{:>9}", "-"),
    }
}

fn unit(goal: Goal) -> (f64, usize, &'static str) {
    match goal {
        Goal::ServiceLevel | Goal::Abandonment | Goal::Fairness => (100.0, 2, "%"),
        Goal::MeanWait => (1.0, 1, "s"),
        Goal::Cost => (1.0, 4, ""),
    }
}

/// What a goal's figure is, with its unit.
pub fn words(goal: Goal, lang: Lang) -> &'static str {
    match goal {
        Goal::ServiceLevel => lang.say("service level, %", "服务水平，%"),
        Goal::Abandonment => lang.say("abandonment rate, %", "放弃率，%"),
        Goal::MeanWait => lang.say("mean wait, s", "平均等待，秒"),
        Goal::Fairness => lang.say("service level gap between best and worst demand, points", "各业务服务水平的最大差距，百分点"),
        Goal::Cost => lang.say("agent cost per answered contact", "每个已接通会话的人力成本"),
    }
}

fn ranking(by: &Objective, selection: &Selection, lang: Lang, out: &mut impl Write) -> std::io::Result<()> {
    let (scale, digits, unit) = by.goal().map_or((100.0, 2, ""), unit);
    let (sure, indifference) = (selection.confidence * 100.0, selection.indifference * scale);
    let what = by.goal().map_or(lang.say("weighted score, points", "加权得分，百分点"), |goal| words(goal, lang));
    match (lang, selection.decided) {
        (Lang::En, true) => writeln!(
            out,
            "\nranking by \"{what}\": with {sure:.0} % confidence, the first is the best or within {indifference:.digits$} of it"
        )?,
        (Lang::En, false) => writeln!(out, "\nranking by \"{what}\" is undecided: those marked ? are too close to separate")?,
        (Lang::Zh, true) => {
            writeln!(out, "\n按“{what}”排名：在 {sure:.0} % 置信度下，第一名为最佳或与最佳相差不到 {indifference:.digits$}")?
        }
        (Lang::Zh, false) => writeln!(out, "\n按“{what}”未分高下：标 ? 者无法区分")?,
    }
    for (place, of) in selection.places.iter().enumerate() {
        let mark = if of.left && !selection.decided { "?" } else { " " };
        let mean = format!("{:.digits$} {unit}", of.figure * scale);
        let replications = lang.say("replications", "次重复");
        writeln!(out, "{mark} {}. {:25} {mean:>11}  {} {replications}", place + 1, of.name, of.replications)?;
    }
    Ok(())
}
