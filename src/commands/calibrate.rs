//! `tidegate calibrate`: records of contacts in, fitted figures with intervals out, and what could not be identified.
//!
//! Several files are one record, in the order given. Findings go to stderr, figures to stdout: a text by default, `--json` whole.

use super::columns::{left, right};
use super::history::{Client, Period, replay};
use super::print_json;
use super::readers::{Input, Readers};
use crate::cli::Calibrate;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use std::collections::BTreeMap;
use std::fmt::Write;
use tidegate_ai_agents::AiConfig;
use tidegate_model::QueueName;
use tidegate_model::name::written_symbol;
use tidegate_model::record::Exit;
use tidegate_server::ai::trust;
use tidegate_server::config::{self, Environment};
use tidegate_sim::calibrate::contact::WEEKDAYS;
use tidegate_sim::calibrate::machines::{FittedIntent, FittedMachines, Watch};
use tidegate_sim::calibrate::read::{ReadReport, from_named_records};
use tidegate_sim::calibrate::scenario::{ordinary_day, ordinary_week};
use tidegate_sim::calibrate::{Calibration, DayNumber, Estimate, FittedClass, Tally, calibrate};
use tidegate_sim::kernel::Streams;

pub fn run(args: &Calibrate, environment: &Environment, lang: Lang) -> Result<(), Failure> {
    let configured = args.config.as_ref().map(|path| config::read_with(path, environment)).transpose().map_err(Failure::Input)?;
    let names = configured.as_ref().map(|checked| trust::by_symbol(&checked.ai)).unwrap_or_default();
    let allowed = configured.map_or(0, |checked| requests_per_minute(&checked.ai));
    let mut watch = Watch::default();
    let interval_s = args.interval * 60;
    let mut tally = Tally::new(interval_s);
    let client = Client::of(&args.node, args.tenant, lang)?;
    let of_node = client.map(|client| read_history(&client, args, &mut tally, &mut watch, lang)).transpose()?;
    let readers = Readers::of(&args.records);
    let (report, mut input) = match of_node {
        Some(read) => (readers.merged([Ok(read)], &args.log, lang)?, Input::default()),
        None => readers.calls(&args.records, &args.log, &args.states, &mut tally, &mut watch, lang)?,
    };
    readers.fits();
    let fitted = calibrate(tally, interval_s, report, &Streams::seeded(args.seed)).map_err(|error| Failure::Input(error.into()))?;
    drop(readers);
    note_rare_weekdays(&fitted, &mut input);
    if let Some(path) = &args.output {
        let scenario = match args.weekday {
            None if args.week => ordinary_week(&fitted),
            weekday => ordinary_day(weekday.unwrap_or_else(|| busiest(&fitted)), &fitted),
        };
        let scenario = scenario.map_err(|error| Failure::Input(error.into()))?;
        let text = scenario.to_toml().context("the scenario cannot be written")?;
        std::fs::write(path, text).with_context(|| format!("{} cannot be written", path.display()))?;
        let ready = lang.say("ready for `tidegate simulate`", "可用 `tidegate simulate` 运行");
        eprintln!("{}: {}, {ready}", path.display(), scenario.name);
    }
    let machines = watch.fit(|intent| trust::named(&names, intent)).map(|machines| machines.allowed(allowed));
    if args.json {
        let mut value = serde_json::to_value(&fitted).map_err(|error| Failure::Check(error.into()))?;
        value["ai"] = serde_json::to_value(&machines).map_err(|error| Failure::Check(error.into()))?;
        return print_json(&input.added_to(value));
    }
    print!("{}{}", input.text(lang), text(&fitted, lang));
    if let Some(machines) = machines {
        print!("{}", machines_text(&machines, lang).context("the AI agent metrics cannot be written")?);
    }
    Ok(())
}

/// Reads a running node's contacts, and returns its address with what was read. Only the AI metrics need transcripts.
fn read_history(
    client: &Client,
    args: &Calibrate,
    tally: &mut Tally,
    watch: &mut Watch,
    lang: Lang,
) -> Result<(String, ReadReport), Failure> {
    let (tenant, period) = (client.tenant()?, Period::new(args.from, args.node.to, args.log.zone.as_ref())?);
    let (mut records, mut has_automation, mut report) = (Vec::new(), false, ReadReport::default());
    let mut queues = BTreeMap::new();
    client.contacts(tenant, &period, |contact| {
        has_automation |= contact.automation.is_some();
        records.extend(contact.record());
        queues.extend(contact.queue.filter(|name| written_symbol(name).is_none()).map(|name| (QueueName::of(&name), name)));
    })?;
    if records.iter().all(|record| record.requested_at.is_none() || matches!(record.exit, Exit::Cancelled(_))) {
        return Err(Failure::Input(anyhow!("{}: no contact asked for an agent in this range; check --from and --to", client.at)));
    }
    from_named_records(&records, &queues, &client.at, &args.log.clock(), &mut report, tally)
        .map_err(|error| Failure::Input(error.into()))?;
    if has_automation && client.may_read_transcripts(tenant)? {
        replay(client, tenant, &period, watch)?;
    } else if has_automation {
        let english = "the AI agent metrics are left out, because this token may not read transcripts";
        eprintln!("{}", lang.say(english, "此令牌无权读取会话内容，因此未统计 AI 坐席指标"));
    }
    Ok((client.at.clone(), report))
}

/// Questions a minute that all AI agents together may ask; 0 where one of them has no limit.
fn requests_per_minute(agents: &[AiConfig]) -> u32 {
    let limits = || agents.iter().map(|ai| ai.agent.limits.requests_per_minute);
    if limits().any(|limit| limit == 0) { 0 } else { limits().fold(0, u32::saturating_add) }
}

/// Names the weekdays that had contacts in at most half of the log's weeks, since they are fitted like any other.
pub(super) fn note_rare_weekdays(fitted: &Calibration, input: &mut Input) {
    /// A day with fewer contacts has only stray ones.
    const CONTACTS_MIN: f64 = 20.0;
    let Some((from, until)) = DayNumber::of_date(&fitted.from).zip(DayNumber::of_date(&fitted.until)) else { return };
    let most = fitted.arrivals.rates.iter().map(|rates| rates.days).max().unwrap_or(0);
    for rates in fitted.arrivals.rates.iter().filter(|rates| rates.mean.iter().sum::<f64>() >= CONTACTS_MIN) {
        let (days, weeks) =
            (rates.days, (from.0..=until.0).filter(|day| DayNumber(*day).weekday() == rates.weekday).count() as u64);
        if 2 * days <= weeks.min(most) {
            let (english, chinese) = (WEEKDAYS[rates.weekday], ["一", "二", "三", "四", "五", "六", "日"][rates.weekday]);
            input.assume(
                format!("{english} is a regular working day, although it rests on only {days} of {weeks} weeks; if that was a one-off, remove its rows"),
                format!("周{chinese}按常规营业日处理，但 {weeks} 周中只有 {days} 周可作依据；若属偶发，请删除这些行"),
            );
        }
    }
}

/// The weekday with the most contacts.
fn busiest(fitted: &Calibration) -> usize {
    let total = |mean: &[f64]| mean.iter().sum::<f64>();
    fitted.arrivals.rates.iter().max_by(|a, b| total(&a.mean).total_cmp(&total(&b.mean))).map_or(0, |rates| rates.weekday)
}

/// `format!` with one template for each language.
macro_rules! localized {
    ($lang:expr, $en:literal, $zh:literal $(, $argument:expr)* $(,)?) => {
        match $lang {
            Lang::En => format!($en $(, $argument)*),
            Lang::Zh => format!($zh $(, $argument)*),
        }
    };
}

/// The figures for people. Writing to a string cannot fail.
fn text(of: &Calibration, lang: Lang) -> String {
    let mut page = String::new();
    let mut line = |text: String| {
        page.push_str(text.trim_end());
        page.push('\n');
    };
    line(localized!(
        lang,
        "{} to {}: {}, {} offered, {} left before the queue; {} read, {} rejected, {} ignored",
        "{} 至 {}：{}，{}，{} 个在排队前离开；读取 {}，拒绝 {} 行，忽略 {} 行",
        of.from,
        of.until,
        lang.count(of.days, "day", "天"),
        lang.count(of.asked, "contact", "个人工请求"),
        of.left_early,
        lang.count(of.read.rows, "row", "行"),
        of.read.rejected,
        of.read.ignored
    ));
    line(localized!(
        lang,
        "95 % confidence intervals in brackets; arrivals by weekday and {}-minute interval",
        "方括号内为 95 % 置信区间；来量按星期和 {} 分钟时段统计",
        of.arrivals.interval_s / 60
    ));
    line(String::new());
    line(localized!(
        lang,
        "arrivals     {} on a typical day; {} excluded{}",
        "来量         平常日 {}；已排除 {}{}",
        shown(&of.arrivals.per_day, 1.0, 0),
        lang.count(of.arrivals.special.len(), "outlier day", "个异常日"),
        specials(of, lang)
    ));
    if let Some(busyness) = &of.arrivals.busyness {
        line(localized!(
            lang,
            "busyness     variance {} per day, {} per interval (correlation {}); counts vary {:.2} times as much as Poisson",
            "繁忙因子     每日方差 {}，每时段方差 {}（相关系数 {}）；来量波动是泊松分布的 {:.2} 倍",
            shown(&busyness.day_variance, 1.0, 4),
            shown(&busyness.interval_variance, 1.0, 4),
            shown(&busyness.interval_correlation, 1.0, 2),
            busyness.dispersion
        ));
    }
    if let Some(patience) = of.patience.as_ref().filter(|patience| patience.hang_ups > 0) {
        line(localized!(
            lang,
            "abandonment  {} % of the contacts offered; {} abandoned",
            "放弃率       人工请求的 {} %；共放弃 {} 个",
            shown(&patience.abandoned, 100.0, 1),
            patience.hang_ups
        ));
    }
    if let Some(presence) = &of.presence {
        line(localized!(
            lang,
            "agents       {} seen, {} h per day from first to last contact, {:.1} % of it on breaks, occupancy {:.1} %",
            "坐席         {} 人，每天从首个到末个会话 {} 小时，其中小休 {:.1} %，占用率 {:.1} %",
            presence.agents,
            shown(&presence.span_h, 1.0, 2),
            presence.break_share * 100.0,
            presence.serving_share * 100.0
        ));
        if let Some(idle) = &presence.hidden_idle {
            line(localized!(
                lang,
                "hidden idle  {} s after a contact while customers wait; median {:.0} s, {:.1} % over two minutes",
                "隐性空闲     有人排队时，会话结束后空闲 {} 秒；中位数 {:.0} 秒，{:.1} % 超过两分钟",
                shown(&idle.mean_s, 1.0, 1),
                idle.median_s,
                idle.over_2_min * 100.0
            ));
        }
    }
    if let Some(away) = of.presence.as_ref().and_then(|presence| presence.steps_away.as_ref()) {
        line(localized!(
            lang,
            "steps away   {} % of idle agents leave their desk, and return {} s after a contact is queued",
            "离席         {} % 的空闲坐席会离席，有人排队 {} 秒后返回",
            shown(&away.share, 100.0, 1),
            shown(&away.back_s, 1.0, 0)
        ));
    }
    if let Some(agents) = &of.agents {
        line(localized!(
            lang,
            "agent speed  log AHT has a standard deviation of {} across {} agents",
            "坐席差异     平均处理时长对数的标准差为 {}，共 {} 名坐席",
            shown(&agents.factors.log_deviation, 1.0, 3),
            agents.names.len()
        ));
    }
    if let Some(redial) = &of.redial {
        let time_constant = |time| localized!(lang, "; time constant {} s", "；时间常数 {} 秒", shown(time, 1.0, 0));
        line(localized!(
            lang,
            "redial       {} % within an hour of abandoning, {} % after being answered{}",
            "重拨         放弃后一小时内 {} %，接通后 {} %{}",
            shown(&redial.after_abandoning, 100.0, 1),
            shown(&redial.after_service, 100.0, 1),
            redial.time_constant_s.as_ref().map_or(String::new(), time_constant)
        ));
    }
    if let Some(head) = &of.head_start {
        line(localized!(
            lang,
            "head start   {} s, best from {} to {} [{:.0}, {:.0}]; {} of {} pairs were answered out of that order, {} without it",
            "优先提前量   {} 秒，最优范围 {} 至 {} [{:.0}, {:.0}]；{} 对接通顺序不符（共 {} 对），不设提前量时为 {} 对",
            head.seconds,
            head.best_s[0],
            head.best_s[1],
            head.ci95[0],
            head.ci95[1],
            head.inversions,
            head.pairs,
            head.inversions_without
        ));
    }
    if let Some(curve) = &of.slow_down {
        let levels = curve.levels.iter();
        let levels = levels.map(|of| localized!(lang, "{} at once ×{}", "同时 {} 个 ×{}", of.level, shown(&of.slower, 1.0, 3)));
        line(localized!(lang, "slow-down    {}", "并发减速     {}", levels.collect::<Vec<_>>().join(", ")));
    }
    line(String::new());
    let heads = [
        left(lang.say("class", "业务"), 12),
        right(lang.say("offered", "请求量"), 8),
        right(lang.say("abandonment %", "放弃率 %"), 22),
        right(lang.say("median patience s", "耐心中位数 秒"), 18),
        right(lang.say("if exp. s", "指数均值"), 9),
        right(lang.say("AHT s", "平均处理时长 秒"), 24),
        right("p95 s", 8),
        right("scv", 6),
        left(lang.say(" distribution", " 所用分布"), 19),
        lang.say("KS / A² on held-out days", "留出日的 KS / A²").to_owned(),
    ];
    line(heads.join(" "));
    for class in &of.classes {
        line(row(class));
    }
    line(String::new());
    let starts: Vec<String> = of
        .classes
        .iter()
        .filter_map(|class| {
            class.head_start.map(|head| format!("{} {:+.0} s [{:.0}, {:.0}]", class.name, head.seconds, head.ci95[0], head.ci95[1]))
        })
        .collect();
    if !starts.is_empty() {
        let over = lang.say("head start over regular customers of the largest class", "相对最大业务普通客户的提前量");
        line(format!("{over}: {}", starts.join(", ")));
        line(String::new());
    }
    line(lang.say("not estimated from this data", "无法由这些数据估计").to_owned());
    for unknown in &of.unidentified {
        line(format!("- {}: {}", unknown.what, unknown.why));
    }
    page
}

/// What AI agents did, and the same as a part of a scenario.
fn machines_text(of: &FittedMachines, lang: Lang) -> anyhow::Result<String> {
    let or_dash = |of: &Option<Estimate>, scale, digits| of.as_ref().map_or("-".to_owned(), |of| shown(of, scale, digits));
    let heads = [
        left(lang.say("AI agents, by intent", "AI 坐席（按意图）"), 24),
        right(lang.say("contacts", "会话数"), 8),
        right(lang.say("contained %", "独立解决 %"), 20),
        right(lang.say("unsure %", "置信度低 %"), 20),
        right(lang.say("repeat in 7 d %", "7 天内再来 %"), 20),
        right(lang.say("latency s", "时长 秒"), 24),
        right(lang.say("handoff after s", "转人工前 秒"), 24),
    ];
    let mut page = format!("\n{}\n", heads.join(" "));
    let row = |intent: &FittedIntent| {
        format!(
            "{:<24} {:>8} {:>20} {:>20} {:>20} {:>24} {:>24}\n",
            intent.name,
            intent.contacts,
            shown(&intent.containment, 100.0, 1),
            shown(&intent.unsure, 100.0, 1),
            or_dash(&intent.repeats_7d, 100.0, 1),
            or_dash(&intent.latency_s, 1.0, 1),
            or_dash(&intent.hand_over_after_s, 1.0, 1)
        )
    };
    page.extend(std::iter::once(&of.all).chain(&of.intents).map(row));
    if of.all.over_budget.value > 0.0 {
        page += &localized!(
            lang,
            "{} % were handed off because of the rate limit\n",
            "{} % 因限流而转人工\n",
            shown(&of.all.over_budget, 100.0, 1)
        );
    }
    if let Some(factor) = &of.residual_handle {
        page += &localized!(
            lang,
            "handed-off contacts take agents {} times as long as contacts that never met an AI agent\n",
            "转人工会话的处理时长是未经 AI 坐席会话的 {} 倍\n",
            shown(factor, 1.0, 2)
        );
    }
    page.extend(of.unidentified.iter().map(|unknown| format!("- {}: {}\n", unknown.what, unknown.why)));
    let part = of.to_toml()?;
    if of.pool.is_some() {
        page += &format!("\n# for a scenario whose demands are these intents\n{part}");
    }
    Ok(page)
}

fn row(class: &FittedClass) -> String {
    let mut row = format!("{:<12} {:>8}", class.name, class.asked);
    let patience = class.patience.as_ref();
    let abandoned = patience.map_or("-".to_owned(), |patience| shown(&patience.abandoned, 100.0, 1));
    let median = patience.map_or("-".to_owned(), |patience| {
        patience.median_s.map_or(format!("> {:.0}", patience.known_until_s), |median| format!("{median:.0}"))
    });
    let exponential = patience.map_or("-".to_owned(), |patience| format!("{:.0}", patience.mean_if_exponential_s));
    let _written = write!(row, " {abandoned:>22} {median:>18} {exponential:>9}");
    if let Some(handle) = &class.handle {
        let fits = handle.fit.iter().map(|fit| format!("{} {:.3}/{:.3}", family(fit.family), fit.distance, fit.anderson_darling));
        let _written = write!(
            row,
            " {:>24} {:>8.0} {:>6.2}  {:<18} {}",
            shown(&handle.mean_s, 1.0, 1),
            handle.p95_s,
            handle.scv,
            family(handle.used),
            fits.collect::<Vec<_>>().join(", ")
        );
    }
    row
}

fn family(family: tidegate_sim::calibrate::handle::Family) -> &'static str {
    use tidegate_sim::calibrate::handle::Family;
    match family {
        Family::LogNormal => "log-normal",
        Family::Gamma => "Gamma",
        Family::Empirical => "record",
    }
}

fn specials(of: &Calibration, lang: Lang) -> String {
    const SHOWN: usize = 6;
    let special = &of.arrivals.special;
    if special.is_empty() {
        return String::new();
    }
    let dates: Vec<String> = special.iter().take(SHOWN).map(|day| format!("{} ×{:.2}", day.date, day.of_median)).collect();
    let more = if special.len() > SHOWN {
        localized!(lang, " and {} more", "，另有 {} 天", special.len() - SHOWN)
    } else {
        String::new()
    };
    format!(" ({}{more})", dates.join(", "))
}

/// A figure with its interval, scaled.
fn shown(of: &Estimate, scale: f64, digits: usize) -> String {
    if !of.value.is_finite() {
        return "unknown".to_owned();
    }
    format!("{:.digits$} [{:.digits$}, {:.digits$}]", of.value * scale, of.ci95[0] * scale, of.ci95[1] * scale)
}
