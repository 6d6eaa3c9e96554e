//! `tidegate replay LOG --policy FILE`: a recorded day under other policies, as a forecast with intervals.
//!
//! Not a replay: under another policy other agents would have met other customers. What was observed, what is imputed and what
//! is left out is said first, then whether the recorded policy, simulated, comes out where the record did, and only then what
//! the others give. What is taken from the log and how is `tidegate_plan::day`'s.

use super::compare::{goal, short, shown, table, words};
use super::crew::Threads;
use super::simulate::{config_sha256, policy_text};
use super::{heard, print_json};
use crate::cli::Replay;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use serde_json::json;
use std::io::Write;
use tidegate_core::policy::WholePolicy;
use tidegate_plan::compare::{Contender, Question, compare};
use tidegate_plan::day::{Day, Facts, Held};
use tidegate_sim::floor::Setup;
use tidegate_sim::twin::{Keep, Recorded, Recorder};

pub fn run(args: &Replay, lang: Lang) -> Result<(), Failure> {
    let shown = args.journal.display();
    let day = Day::new(recorded(args, lang)?, args.within)
        .map_err(|error| Failure::Input(anyhow!("{shown} cannot be simulated: {error}")))?;
    let name = lang.say("as recorded", "按记录").to_owned();
    let own = day.policy();
    let mut contenders = vec![contender(&day, name, &shown.to_string(), own, &own.encode(own.required_version()))?];
    for path in &args.policies {
        let (file, text) = policy_text(path).map_err(Failure::Input)?;
        let policy = WholePolicy::parse(&file, &text).map_err(|errors| Failure::Input(anyhow!("{errors}")))?;
        contenders.push(contender(&day, short(path, &args.policies), &file, &policy, text.as_bytes())?);
    }
    let question = Question {
        by: goal(args.goal).into(),
        seed: args.seed,
        replications: u64::from(args.reps),
        most: u64::from(args.reps) * 10,
        indifference: None,
    };
    let expected = question.replications * contenders.len() as u64;
    let crew = Threads::new(args.threads, expected, None);
    crew.announce(expected, lang);
    let compared = compare(&contenders, &question, &crew);
    crew.done();
    let comparison = compared.map_err(|error| Failure::Input(error.into()))?;
    let (facts, envelope) = (day.facts(), day.envelope(&comparison.policies[0].all));
    if args.json {
        return print_json(&json!({
            "observed": facts.observed, "imputed": facts.imputed, "left_out": facts.left_out,
            "envelope": envelope, "comparison": comparison,
        }));
    }
    let mut out = std::io::BufWriter::new(std::io::stdout().lock());
    heard(says(&facts, lang, &mut out).and_then(|()| held(&envelope, lang, &mut out)))?;
    let title = lang.say("the recorded day under other policies", "记录日换用其他策略");
    heard(table(title, &comparison, &[], lang, &mut out).and_then(|()| out.flush()))
}

/// The one tenant that is meant.
fn recorded(args: &Replay, lang: Lang) -> Result<Recorded, Failure> {
    let mut recorder = Recorder::default();
    let (report, _) = super::replay_log(&super::open_log(&args.journal)?, Keep::Contacts, &mut recorder, lang)
        .with_context(|| format!("{} cannot be replayed", args.journal.display()))
        .map_err(Failure::Input)?;
    if report.unreadable_total > 0 {
        let count = report.unreadable_total;
        return Err(Failure::check(format!("{count} part(s) of the log cannot be read; `tidegate journal verify` lists them")));
    }
    let mut tenants = recorder.finish(&report);
    let known: Vec<String> = tenants.keys().map(ToString::to_string).collect();
    let meant = match args.tenant {
        Some(tenant) => tenants.remove(&tidegate_model::TenantId(tenant)),
        None if tenants.len() == 1 => tenants.pop_first().map(|(_, recorded)| recorded),
        None => None,
    };
    meant.ok_or_else(|| Failure::Input(anyhow!("--tenant: the log contains tenants {}; choose one", known.join(", "))))
}

/// The day under a policy. `text` is what its hash is taken of.
fn contender(day: &Day, name: String, file: &str, policy: &WholePolicy, text: &[u8]) -> Result<Contender, Failure> {
    let scenario = day.scenario(policy);
    let written = scenario.to_toml().context("the day cannot be written as a scenario")?;
    let config_sha256 = config_sha256(written.as_bytes(), text);
    let setup = Setup::with_policy(scenario, file, &written, policy.clone()).map_err(|error| {
        Failure::Input(anyhow!("{file} does not fit the log; it needs the recorded queues, classes and skills\n{error}"))
    })?;
    Ok(Contender { name, setup, config_sha256 })
}

fn says(facts: &Facts, lang: Lang, out: &mut impl Write) -> std::io::Result<()> {
    let Facts { observed, imputed, left_out } = facts;
    let lines = match lang {
        Lang::En => [
            format!(
                "observed  {} contacts offered; {} agents in {} ready periods; {} accepted offers, {} wrap-ups",
                observed.arrivals, observed.agents, observed.ready_spells, observed.acceptances, observed.wrap_ups
            ),
            format!(
                "imputed   patience of {} answered contacts (from {} abandoned); all handle times (from {} observed)",
                imputed.patience_of_answered, imputed.hang_ups, imputed.handle_times
            ),
            format!(
                "excluded  {} contacts still open, {} refused by a rule; {} offers declined or missed, {} transfers, {} preferred-agent requests, {} policy changes",
                left_out.open,
                left_out.refused,
                left_out.offers_refused,
                left_out.transfers,
                left_out.preferred,
                left_out.policy_changes
            ),
        ],
        Lang::Zh => [
            format!(
                "实测    {} 个人工请求；{} 名坐席，{} 段就绪时间；{} 次应答，{} 次话后处理",
                observed.arrivals, observed.agents, observed.ready_spells, observed.acceptances, observed.wrap_ups
            ),
            format!(
                "推算    {} 位已接通客户的耐心（依据 {} 位放弃者）；全部处理时长（依据 {} 次服务）",
                imputed.patience_of_answered, imputed.hang_ups, imputed.handle_times
            ),
            format!(
                "未计入  {} 个未结束、{} 个被规则拒绝的会话；{} 次拒接或漏接，{} 次转接，{} 次指定坐席，{} 次策略变更",
                left_out.open,
                left_out.refused,
                left_out.offers_refused,
                left_out.transfers,
                left_out.preferred,
                left_out.policy_changes
            ),
        ],
    };
    lines.iter().try_for_each(|line| writeln!(out, "{line}"))
}

fn held(envelope: &[Held], lang: Lang, out: &mut impl Write) -> std::io::Result<()> {
    let head = lang.say(
        "\nrecorded policy: actual, simulated mean, and the 95 % range of one simulated day",
        "\n记录所用策略：实际值、仿真均值，以及单个仿真日的 95 % 范围",
    );
    writeln!(out, "{head}")?;
    for held in envelope {
        let figure = |x: f64| shown(held.goal, &tidegate_sim::run::Figure { mean: Some(x), ci95: None, n: 1 }, false);
        let [low, high] = held.day95.map(figure);
        let mark = if held.inside { "" } else { lang.say("  OUTSIDE", "  超出范围") };
        let (recorded, simulated) = (figure(held.recorded), figure(held.simulated));
        writeln!(out, "  {recorded} {simulated} ({}, {}){mark}  {}", low.trim(), high.trim(), words(held.goal, lang))?;
    }
    let outside = envelope.iter().filter(|held| !held.inside).count();
    if outside > 0 {
        let what = lang.say(
            "an actual value is outside the simulated range, so the results below are biased too: rely on their differences, not their levels",
            "实际值超出范围时，下列预测有同样偏差：可参考差值，不宜直接采用数值",
        );
        writeln!(out, "{what}")?;
    }
    writeln!(out)
}
