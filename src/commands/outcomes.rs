//! `tidegate outcomes`: what became of the contacts of a stopped node's log or a running node's history.
//!
//! Either is replayed; each tenant's outputs go into a book, which is judged at the end of the log, or now. Read-only.

use super::history::{Client, Period, replay};
use super::{heard, print_json};
use crate::cli::{DateOrTime, RunningNode};
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use clap::Args;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use tidegate_model::codec::Entry;
use tidegate_model::output::Output;
use tidegate_model::{Millis, ReasonName, TenantId};
use tidegate_outcomes::{Book, EVIDENCE, Figures, Gap, KEPT_MAX, Machines, Measure, Report, Share, WaitFigures};
use tidegate_server::ai::outcomes::{Books, Tenant, WITHIN_S};
use tidegate_server::ai::trust::{self, TrustFile};
use tidegate_server::config::{self, Environment};
use tidegate_sim::twin::{Keep, ReplayReport, Witness};

/// Seconds of the acceptable wait at most: a day.
const WITHIN_MAX_S: u64 = 86_400;

/// `tidegate outcomes`.
#[derive(Debug, Args)]
pub struct Outcomes {
    /// Data directory of a stopped node.
    #[arg(required_unless_present = "at", conflicts_with_all = ["at", "token_file", "from", "to", "zone"])]
    pub dir: Option<PathBuf>,
    #[command(flatten)]
    pub node: RunningNode,
    /// With --at: the first day, such as 2026-11-01, or an RFC 3339 time.
    #[arg(long, value_name = "DATE")]
    pub from: Option<DateOrTime>,
    /// With --at: the time zone of --from and --to, such as Asia/Shanghai; defaults to UTC.
    #[arg(long, allow_hyphen_values = true)]
    pub zone: Option<tidegate_exchange::moment::Zone>,
    /// Tenant id; defaults to all tenants.
    #[arg(long)]
    pub tenant: Option<u32>,
    /// Service level threshold, in seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = WITHIN_S, value_parser = clap::value_parser!(u64).range(0..=WITHIN_MAX_S))]
    pub within: u64,
    /// Update the `trust` files of this configuration's AI agents from the outcomes. Its FAQs supply the intent names.
    #[arg(long, value_name = "CONFIGURATION", conflicts_with = "at")]
    pub learn: Option<PathBuf>,
    /// Exit with code 1 if one customer class is served worse than the others.
    #[arg(long)]
    pub check: bool,
    /// Print the result as JSON.
    #[arg(long)]
    pub json: bool,
}

/// What is reported of one tenant.
struct Counted {
    id: TenantId,
    report: Report,
    machines: Machines,
}

impl Counted {
    fn of(id: TenantId, tenant: &Tenant) -> Self {
        Self { id, report: tenant.report(), machines: tenant.machines() }
    }
}

/// Fills one tenant's book.
struct Filling(Book);

impl Witness for Filling {
    fn entry(&mut self, entry: &Entry<'_>) {
        self.0.entry(&entry.input);
    }

    fn output(&mut self, _: &Entry<'_>, output: &Output) {
        self.0.output(output);
    }
}

pub fn run(args: &Outcomes, environment: &Environment, lang: Lang) -> Result<(), Failure> {
    let period = Period::new(args.from, args.node.to, args.zone.as_ref())?;
    let tenants = match Client::of(&args.node, args.tenant, lang)? {
        Some(client) => of_history(args, &client, &period, lang)?,
        None => of_log(args, environment, lang)?,
    };
    let gaps: usize = tenants.iter().map(|tenant| tenant.report.gaps.len()).sum();
    if args.check && gaps > 0 {
        return Err(Failure::check(format!("{gaps} service gap(s) between customer classes")));
    }
    Ok(())
}

/// Counts and prints the outcomes of a running node.
fn of_history(args: &Outcomes, client: &Client, period: &Period, lang: Lang) -> Result<Vec<Counted>, Failure> {
    let mut tenants = Vec::new();
    for &id in &client.tenants {
        let mut book = Filling(Book::new(Millis::from_secs(args.within), KEPT_MAX));
        let classes = replay(client, id, period, &mut book)?;
        let report = book.0.report(client.now, |class| classes.get(&class).cloned().unwrap_or_default());
        // Without --from, intents cover the same recent weeks as those of a log.
        let since = period.from.unwrap_or_else(|| period.to.unwrap_or(client.now).min(client.now).before(EVIDENCE));
        tenants.push(Counted { id, report, machines: book.0.machines(client.now, since) });
    }
    print(&tenants, &BTreeMap::new(), &[], args.json, lang)?;
    Ok(tenants)
}

/// Counts and prints the outcomes of a stopped node, and learns from them.
fn of_log(args: &Outcomes, environment: &Environment, lang: Lang) -> Result<Vec<Counted>, Failure> {
    let learning = args.learn.as_ref().map(|path| config::read_with(path, environment)).transpose().map_err(Failure::Input)?;
    let agents = learning.map(|checked| checked.ai).unwrap_or_default();
    if args.learn.is_some() && agents.iter().all(|ai| ai.trust.is_none()) {
        return Err(Failure::Input(anyhow!(
            "no AI agent in the configuration has a trust file; add trust = \"trust.toml\" to one"
        )));
    }
    let (books, replay, is_partial) = read(&args.dir.clone().unwrap_or_default(), args.within, args.tenant.map(TenantId), lang)?;
    let unreadable: Vec<String> = replay.unreadable.iter().map(ToString::to_string).collect();
    let tenants: Vec<Counted> = books.tenants.iter().map(|(id, tenant)| Counted::of(*id, tenant)).collect();
    print(&tenants, &trust::by_symbol(&agents), &unreadable, args.json, lang)?;
    if replay.unreadable_total > 0 {
        let parts = replay.unreadable_total;
        return Err(Failure::check(format!("{parts} part(s) of the log cannot be read, and were left out")));
    }
    if args.learn.is_some() && is_partial {
        return Err(Failure::Input(anyhow!("--learn needs the log from its start; raise retain_gib")));
    }
    // What a log with holes says is no reason to trust anybody more, or less.
    for ai in &agents {
        let (Some(path), Some(tenant)) = (&ai.trust, books.tenants.get(&ai.tenant)) else { continue };
        let before = TrustFile::read(path).map_err(Failure::Input)?;
        before.renewed(&trust::names(ai), &tenant.machines(), tenant.last).write(path).map_err(Failure::Input)?;
        eprintln!("{}: {}", path.display(), lang.say("written; reload the node to apply it", "已写入；重载后生效"));
    }
    Ok(tenants)
}

fn print(
    tenants: &[Counted],
    names: &BTreeMap<ReasonName, String>,
    unreadable: &[String],
    as_json: bool,
    lang: Lang,
) -> Result<(), Failure> {
    if as_json {
        let tenants: Vec<Value> = tenants.iter().map(|tenant| json(tenant, names)).collect();
        return print_json(&json!({ "tenants": tenants, "unreadable": unreadable }));
    }
    let told: String = tenants.iter().map(|tenant| told(tenant, names, lang)).collect();
    heard(std::io::stdout().lock().write_all(told.as_bytes()))?;
    unreadable.iter().for_each(|place| eprintln!("unreadable: {place}"));
    Ok(())
}

fn read(dir: &Path, within_s: u64, only: Option<TenantId>, lang: Lang) -> Result<(Books, ReplayReport, bool), Failure> {
    let mut books = Books::new(within_s, only);
    super::replay_log(&super::open_log(dir)?, Keep::DecisionDigests, &mut books, lang)
        .map(|(replay, is_partial)| (books, replay, is_partial))
        .with_context(|| format!("{} cannot be read as a log", dir.display()))
        .map_err(Failure::Input)
}

/// What the command says of a tenant of a whole log, as JSON and in words.
///
/// # Errors
/// The log cannot be read, or does not know the tenant.
pub fn of(dir: &Path, id: TenantId, names: &BTreeMap<ReasonName, String>, lang: Lang) -> Result<(Value, String), Failure> {
    let (books, ..) = read(dir, WITHIN_S, Some(id), lang)?;
    let tenant = books.tenants.get(&id).ok_or_else(|| Failure::Input(anyhow!("the log has no tenant {}", id.0)))?;
    let tenant = Counted::of(id, tenant);
    Ok((json(&tenant, names), told(&tenant, names, lang)))
}

fn json(tenant: &Counted, names: &BTreeMap<ReasonName, String>) -> Value {
    let mut value = serde_json::to_value(&tenant.report).unwrap_or_default();
    value["tenant"] = json!(tenant.id.0);
    value["intents"] = intents_json(&tenant.machines, names);
    value
}

fn told(tenant: &Counted, names: &BTreeMap<ReasonName, String>, lang: Lang) -> String {
    tell(tenant.id, &tenant.report, lang) + &tell_intents(&tenant.machines, names, lang)
}

fn intents_json(machines: &Machines, names: &BTreeMap<ReasonName, String>) -> Value {
    let row = |(intent, work): (&ReasonName, &tidegate_outcomes::Work)| {
        let mut row = serde_json::to_value(work).unwrap_or_default();
        row["intent"] = json!(trust::named(names, *intent));
        row
    };
    machines.intents.iter().map(row).collect()
}

/// A line an intent of AI agents, the most frequent first.
fn tell_intents(machines: &Machines, names: &BTreeMap<ReasonName, String>, lang: Lang) -> String {
    let mut intents: Vec<_> = machines.intents.iter().collect();
    intents.sort_by_key(|(intent, work)| (std::cmp::Reverse(work.containment.had), **intent));
    let line = |(intent, work): (&ReasonName, &tidegate_outcomes::Work)| {
        let (name, had, helped) = (trust::named(names, *intent), work.containment.had, part(work.helped));
        let contained = part(Share { n: work.containment.contained, of: had });
        match lang {
            Lang::En => format!("  {name}: contained {contained}, resolved where known {helped}\n"),
            Lang::Zh => format!("  {name}：机器人独立解决 {contained}，已知有效 {helped}\n"),
        }
    };
    let lines: String = intents.into_iter().map(line).collect();
    if machines.intents.get(&ReasonName::NONE).is_none_or(|work| work.containment.contained == 0) {
        return lines;
    }
    lines
        + lang.say(
            "  An AI agent records the intent during wrap-up, so check that its queue has a `wrap_up`.\n",
            "  AI 坐席在话后处理时记录意图，请检查其队列是否设置了 `wrap_up`。\n",
        )
}

/// A share in words: per cent, and of how many; a dash of nobody.
fn part(share: Share) -> String {
    share.rate().map_or_else(|| "–".into(), |rate| format!("{:.1} % ({}/{})", rate * 100.0, share.n, share.of))
}

fn seconds(ms: u64) -> String {
    format!("{:.1}", ms as f64 / 1_000.0)
}

fn tell(tenant: TenantId, report: &Report, lang: Lang) -> String {
    let mut out = String::new();
    let mut line = |name: &str, text: String| {
        // A Chinese character is as wide as two letters.
        let width: usize = name.chars().map(|c| if c.is_ascii() { 1 } else { 2 }).sum();
        let _ = writeln!(out, "{name}{}{text}", " ".repeat(18_usize.saturating_sub(width)));
    };
    let Figures { summary, judged } = &report.all;
    line(lang.say("tenant", "租户"), tenant.0.to_string());
    let exits: Vec<String> = summary.exits.iter().map(|(slug, n)| format!("{slug} {n}")).collect();
    line(lang.say("contacts", "会话"), format!("{}: {}", summary.contacts, exits.join(", ")));
    let wait = |wait: &WaitFigures| {
        let (n, mean) = (wait.n, wait.mean_ms / 1_000.0);
        format!("n {n}, mean {mean:.1}, p50 {}, p95 {}, p99 {}", seconds(wait.p50_ms), seconds(wait.p95_ms), seconds(wait.p99_ms))
    };
    line(lang.say("wait, s", "等待（秒）"), wait(&summary.wait));
    line(lang.say("  answered", "  已接通"), wait(&summary.wait_of_served));
    line(lang.say("  abandoned", "  放弃"), wait(&summary.wait_of_abandoned));
    let level = &summary.service_level;
    let within = format!("{} {} s", lang.say("SL within", "服务水平"), level.within_ms / 1_000);
    let variants = [
        (lang.say("answered / offered", "接通/请求"), Share { n: level.served_within, of: level.offered }),
        (lang.say("answered / all answered", "接通/已接通"), Share { n: level.served_within, of: level.served }),
        (lang.say("answered or abandoned / offered", "离队/请求"), Share { n: level.left_within, of: level.offered }),
    ];
    line(&within, variants.map(|(name, share)| format!("{name} {}", part(share))).join("; "));
    let meaning = lang.say(
        "These waits end at assignment, not at the reply. For e-mail against its own target, run `tidegate report queues`.",
        "以上等待算到分配为止，而非回复。邮件相对其目标的服务水平请运行 `tidegate report queues`。",
    );
    line("", meaning.to_owned());
    let resolution = [
        (lang.say("confirmed by the customer", "客户确认已解决"), judged.confirmed),
        (lang.say("no repeat in 7 days", "7 天内未再来"), judged.no_repeat_7d),
        (lang.say("repeat contacts", "再次来访"), judged.repeated),
        (lang.say("unknown", "未知"), judged.unconfirmed),
    ];
    let resolution = resolution.map(|(name, n)| format!("{name} {n}")).join(", ");
    line(lang.say("resolution", "解决判定"), format!("{} {}: {resolution}", judged.served, lang.say("served", "已服务")));
    let again =
        |repeats: &tidegate_outcomes::Repeats| format!("24 h {}, 7 d {}", part(repeats.within_24h), part(repeats.within_7d));
    line(lang.say("repeat contacts", "再次来访"), again(&judged.repeats));
    let machines = &judged.containment;
    if machines.had > 0 {
        let (over, contained) = (lang.say("handed over", "转人工"), lang.say("contained", "机器人独立解决"));
        let (had, again) = (machines.had, again(&machines.repeats));
        let text = format!(
            "{had}: {over} {}, {contained} {}, {} {again}",
            machines.handed_over,
            machines.contained,
            lang.say("repeat contacts", "再次来访")
        );
        line(lang.say("bot contacts", "机器人接待"), text);
    }
    let hand_overs: Vec<String> = report.hand_overs.iter().map(|(why, n)| format!("{why} {n}")).collect();
    if !hand_overs.is_empty() {
        line(lang.say("hand-over reasons", "转人工原因"), hand_overs.join(", "));
    }
    if judged.explained.all() > 0 {
        let about: Vec<String> = judged.explained.iter().map(|(about, n)| format!("{about} {n}")).collect();
        line(lang.say("explained", "解释"), about.join(", "));
    }
    let surveys = &judged.surveys;
    if surveys.answered.of > 0 {
        let nps =
            surveys.nps().map_or_else(|| "–".into(), |nps| format!("{nps:+.0} (n {})", surveys.recommends.iter().sum::<u64>()));
        let (answered, solved, csat) = (part(surveys.answered), part(surveys.solved), part(surveys.csat()));
        let text = match lang {
            Lang::En => format!("answered {answered}; solved {solved}; satisfied {csat}; NPS {nps}"),
            Lang::Zh => format!("答复率 {answered}；已解决 {solved}；满意 {csat}；NPS {nps}"),
        };
        line(lang.say("surveys", "满意度调查"), text);
    }
    let orders = &report.orders;
    if orders.made > 0 {
        let (made, again, in_time, solved) = (orders.made, orders.again, part(orders.in_time), part(orders.solved));
        let text = match lang {
            Lang::En => format!("{made} created, {again} reopened; closed on time {in_time}; solved {solved}"),
            Lang::Zh => format!("新建 {made}，重开 {again}；按时完成 {in_time}；已解决 {solved}"),
        };
        line(lang.say("tickets", "工单"), text);
    }
    if report.classes.len() > 1 {
        for of in &report.classes {
            let name = if of.class.is_empty() { lang.say("(never queued)", "（未请求人工）") } else { &of.class };
            let shares = Measure::ALL.map(|measure| format!("{} {}", said(measure, lang), part(measure.of(&of.figures))));
            line(
                name,
                format!(
                    "{}; p95 {} s; {}",
                    of.figures.summary.contacts,
                    seconds(of.figures.summary.wait.p95_ms),
                    shares.join("; ")
                ),
            );
        }
    }
    for Gap { class, measure, here, elsewhere } in &report.gaps {
        let (measure, here, others) = (said(*measure, lang), part(*here), part(*elsewhere));
        let text = match lang {
            Lang::En => format!("{class} does worse on \"{measure}\": {here}, all others {others}"),
            Lang::Zh => format!("{class} 的“{measure}”偏低：{here}，其他客户 {others}"),
        };
        line(lang.say("ALARM", "告警"), text);
    }
    for (n, name) in
        [(report.cut_short, lang.say("assessed early", "提前判定")), (report.late_words, lang.say("late answers", "过期答复"))]
    {
        if n > 0 {
            line(name, n.to_string());
        }
    }
    out
}

const fn said(measure: Measure, lang: Lang) -> &'static str {
    match measure {
        Measure::ServedInTime => lang.say("service level", "服务水平"),
        Measure::Stayed => lang.say("not abandoned", "未放弃"),
        Measure::HandedOver => lang.say("reached an agent from the bot", "转人工成功"),
        Measure::NotRepeated => lang.say("no repeat contact", "未再次来访"),
        Measure::SaidSolved => lang.say("confirmed solved", "确认已解决"),
    }
}
