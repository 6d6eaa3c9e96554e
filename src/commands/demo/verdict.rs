//! The verdict: ledger, latencies, parity, one picture, and an exit code that means it.

use super::clock::Scaled;
use super::history::{Findings, Histories};
use super::reports::Reported;
use super::summary::Closing;
use super::{Plan, TENANT, desk};
use crate::cli::Demo;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use hdrhistogram::Histogram;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;
use tidegate_core::Ledger;
use tidegate_model::record::{DecisionRecord, Face};
use tidegate_model::{Millis, TenantId};
use tidegate_router::cell::StageSummary;
use tidegate_server::Server;
use tidegate_sim::bank::{BankDay, Presence};
use tidegate_sim::report::{DayPicture, DaySeries, Origin, Passage, PictureColumn, Summary, figures_table};
use tidegate_sim::twin::bank::{BankRun, Play, WITHIN_MS, passage, play};
use tidegate_sim::twin::{Keep, Parity, TenantReport, journal, parity};

/// What the live node leaves behind.
pub struct Live {
    decisions: Vec<u64>,
    decisions_digest: u64,
    ledger: Ledger,
    sound: Result<(), &'static str>,
    stages: Vec<StageSummary>,
    /// Bare writes with their syncs, on its disk in the same minutes.
    flushes: Vec<Duration>,
    /// What each node reported.
    pub reports: Vec<Reported>,
}

impl Live {
    /// Asks the node before it goes down.
    pub async fn of(floor: &Server, flushes: Vec<Duration>) -> anyhow::Result<Self> {
        let (ledger, sound, digest) = floor
            .cells
            .first()
            .query(TENANT, |machine| (machine.ledger(), machine.check(), machine.digests().decisions))
            .await
            .map_err(|error| anyhow!("the node did not respond: {error:?}"))?;
        Ok(Self {
            decisions: floor.cells.first().cell().decisions(TENANT),
            decisions_digest: digest,
            ledger,
            sound,
            stages: floor.cells.first().cell().stages().summaries(),
            flushes,
            reports: Vec::new(),
        })
    }
}

impl Live {
    /// What the logs of a cluster's nodes say, which must be the same.
    pub fn told_by<'a>(logs: impl Iterator<Item = &'a Path>, tenant: TenantId) -> anyhow::Result<Self> {
        let mut live: Option<Self> = None;
        for log in logs {
            let mut replayed = journal::replay_dir(log, Keep::DecisionDigests).context("cannot replay a node's log")?;
            anyhow::ensure!(
                replayed.unreadable_total == 0,
                "part of a node's log cannot be read: {:?}",
                replayed.unreadable.first()
            );
            let told =
                replayed.tenants.remove(&tenant).ok_or_else(|| anyhow!("a node's log has no entries for the demo tenant"))?;
            let told = Self {
                decisions: told.decision_digests,
                decisions_digest: told.digests.decisions,
                ledger: told.ledger,
                sound: Ok(()),
                stages: Vec::new(),
                flushes: Vec::new(),
                reports: Vec::new(),
            };
            let same = live.as_ref().is_none_or(|other| other.decisions == told.decisions);
            anyhow::ensure!(same, "two nodes made different routing decisions");
            live = Some(told);
        }
        live.ok_or_else(|| anyhow!("there is no log to compare"))
    }
}

/// Judges, prints, and fails when a check fails.
pub fn judge(
    args: &Demo,
    plan: &Plan,
    live: &Live,
    histories: &Histories,
    dir: &Path,
    clock: Scaled,
    lang: Lang,
) -> Result<(), Failure> {
    let found = histories.read(plan.script.visits.iter().map(|v| v.row));
    let replayed = journal::replay_dir(dir, Keep::Everything).context("cannot replay the log")?;
    let tenant = replayed.tenants.get(&TENANT).ok_or_else(|| anyhow!("the log has no entries for the demo tenant"))?;
    let proof = parity(&live.decisions, &tenant.decision_digests);
    let twin =
        play(&plan.script, Play { habits: desk::habits(plan.speed), ..Play::default() }).context("cannot simulate the trace")?;

    let speeds = Latencies::of(histories, tenant, &live.flushes);
    let figures = Figures::of(plan, tenant, &twin, clock);
    std::fs::write(&args.picture, figures.picture(plan, args.trace.is_none())).with_context(|| {
        let what =
            lang.say("cannot write the chart; choose another path with --picture:", "无法写入图表，请用 --picture 另选路径：");
        format!("{what} {}", args.picture.display())
    })?;

    let faults = faults(plan, live, &found, &proof, tenant, replayed.unreadable_total, lang);
    crate::commands::note_development_build(lang);
    if args.json {
        let mut value = report(plan, live, &found, &proof, &speeds, &figures, tenant);
        value["source"] = json!(args.trace.as_ref().map_or("generated".to_owned(), |path| path.display().to_string()));
        println!("{value:#}");
    } else {
        if args.verbose {
            print_details(live, &found, &proof, &speeds, &figures, lang);
        }
        let closing = Closing {
            title: &plan.title,
            generated: args.trace.is_none(),
            totals: &totals(plan, tenant, &twin, clock),
            decisions: proof.decisions,
            offer_ms_p99: (!speeds.offer.is_empty()).then(|| speeds.offer.value_at_quantile(0.99) as f64 / 1_000.0),
            speed: plan.speed,
            passed: faults.is_empty(),
        };
        println!("\n{}", closing.lines(lang).join("\n"));
        println!("{}{}", lang.say("Chart: ", "图表："), args.picture.display());
    }
    if faults.is_empty() { Ok(()) } else { Err(Failure::check(faults.join("; "))) }
}

/// Everything that must hold, and does not.
fn faults(
    plan: &Plan,
    live: &Live,
    found: &Findings,
    proof: &Parity,
    tenant: &TenantReport,
    unreadable: u64,
    lang: Lang,
) -> Vec<String> {
    let (rows, ledger) = (plan.script.visits.len() as u64, &live.ledger);
    let mut faults = Vec::new();
    let mut must = |holds: bool, english, chinese, detail: String| {
        if !holds {
            faults.push(format!("{}: {detail}", lang.say(english, chinese)));
        }
    };
    for (count, english, chinese) in [
        (found.double_assignments, "contacts assigned to two agents at once", "同时分配给两位坐席的会话"),
        (found.over_capacity, "times an agent was over capacity", "坐席超出接待上限的次数"),
        (found.unowned, "contacts with no queue or agent for over 5 s", "超过 5 秒既未排队也无坐席的会话"),
        (found.ended_twice, "contacts that ended twice", "结束了两次的会话"),
        (unreadable, "unreadable parts of the log", "日志中无法读取的部分"),
    ] {
        must(count == 0, english, chinese, count.to_string());
    }
    let lost = format!("{} {:?}", found.lost.len(), first(&found.lost));
    must(found.lost.is_empty(), "lost contacts (count, first trace lines)", "丢失的会话（数量、最先几个行号）", lost);
    must(found.faults.is_empty(), "connections failed", "连接失败", first(&found.faults).join(", "));
    must(
        live.sound.is_ok(),
        "an internal consistency check failed",
        "内部一致性检查失败",
        live.sound.err().unwrap_or_default().to_owned(),
    );
    must(
        ledger.balanced() && ledger.open() == 0,
        "contacts in and out do not balance",
        "进入与结束的会话数不符",
        format!("{ledger:?}"),
    );
    must(
        ledger.offered == rows,
        "contacts received and contacts sent differ",
        "收到与发出的会话数不符",
        format!("{} / {rows}", ledger.offered),
    );
    let replayed = Summary::of(&tenant.contacts.iter().map(Passage::of).collect::<Vec<_>>(), WITHIN_MS);
    let differing: Vec<_> = live.reports.iter().flat_map(|report| report.differences(&found.seen, &replayed)).collect();
    must(
        differing.is_empty(),
        "reported totals that differ from the clients' records",
        "与客户端记录不符的报表总数",
        differing.join(", "),
    );
    let differing = format!("{} / {}", proof.mismatches, proof.decisions);
    must(proof.holds(), "routing decisions that differ on replay", "重放后不一致的路由决策", differing);
    let (replayed, digest) = (tenant.digests.decisions, live.decisions_digest);
    must(
        replayed == digest,
        "the replayed and live digests differ",
        "重放与实时运行的摘要不一致",
        format!("{replayed:016x} / {digest:016x}"),
    );
    faults
}

/// Totals of the trace, the live run and the simulation over all days played; [`Figures`] has the last day only.
fn totals(plan: &Plan, tenant: &TenantReport, twin: &BankRun, clock: Scaled) -> [Summary; 3] {
    let passages: [Vec<Passage>; 3] = [
        plan.days.iter().flat_map(BankDay::recorded_passages).collect(),
        tenant.contacts.iter().map(|contact| passage(contact, clock.midnight)).collect(),
        twin.days.iter().flat_map(|day| day.passages.clone()).collect(),
    ];
    passages.map(|passages| Summary::of(&passages, WITHIN_MS))
}

fn first<T: Clone>(list: &[T]) -> Vec<T> {
    list.iter().take(5).cloned().collect()
}

/// Latencies in wall time.
struct Latencies {
    /// From asking for an agent to the offer on a desk's wire, an idle agent being there.
    offer: Histogram<u64>,
    /// From sending an acceptance to its acknowledgement.
    accept: Histogram<u64>,
    /// From asking to the acknowledgement of it.
    acknowledged: Histogram<u64>,
    /// The limit: a bare write and its sync.
    flush: Histogram<u64>,
}

impl Latencies {
    fn of(histories: &Histories, tenant: &TenantReport, flushes: &[Duration]) -> Self {
        // Microseconds, up to an hour: a histogram that is given its range does not clamp to another.
        let empty = || Histogram::new_with_max(3_600_000_000, 3).unwrap_or_else(|_| unreachable!("the bounds are right"));
        let (mut offer, mut accept, mut acknowledged) = (empty(), empty(), empty());
        // An idle agent was there when the contact's own arrival chose a seat, at the moment of asking.
        let at_once = |d: &&DecisionRecord| d.face == Face::SelectAgent;
        let asked: std::collections::BTreeMap<_, _> = tenant.contacts.iter().map(|c| (c.contact, c.requested_at)).collect();
        let decisions = tenant.decisions.iter().flatten().filter(at_once);
        let idle: BTreeSet<u64> =
            decisions.filter(|d| asked.get(&d.contact).copied().flatten() == Some(d.at)).map(|d| d.contact.0).collect();
        let mut seen = BTreeSet::new();
        for (o, asked) in histories.offers() {
            if let (Some(asked), true) = (asked, idle.contains(&o.contact) && seen.insert(o.contact)) {
                record(&mut offer, o.at.saturating_duration_since(asked));
            }
            if let Some((sent, answered)) = o.accepted {
                record(&mut accept, answered - sent);
            }
        }
        for span in histories.acknowledgements() {
            record(&mut acknowledged, span);
        }
        let mut flush = empty();
        flushes.iter().for_each(|span| record(&mut flush, *span));
        Self { offer, accept, acknowledged, flush }
    }
}

fn record(histogram: &mut Histogram<u64>, span: Duration) {
    histogram.saturating_record(span.as_micros() as u64);
}

fn quantiles(h: &Histogram<u64>) -> Value {
    let ms = |q| h.value_at_quantile(q) as f64 / 1_000.0;
    json!({"p50": ms(0.5), "p95": ms(0.95), "p99": ms(0.99), "max": h.max() as f64 / 1_000.0, "n": h.len()})
}

/// Recorded, live and twin side by side.
struct Figures {
    columns: Vec<(Origin, Vec<Passage>, Vec<Presence>, Summary)>,
}

impl Figures {
    fn of(plan: &Plan, tenant: &TenantReport, twin: &BankRun, clock: Scaled) -> Self {
        // With several days the picture shows the last one: the storm.
        let (day, offset) = plan.script.days.last().copied().unwrap_or((plan.script.origin, 0));
        let recorded = plan.days.last().map(BankDay::recorded_passages).unwrap_or_default();
        let midnight = clock.midnight + Millis(offset);
        let on_day = |at: tidegate_model::Timestamp| at >= midnight && at < midnight + Millis(86_400_000);
        let live: Vec<Passage> = tenant.contacts.iter().filter(|c| on_day(c.began_at)).map(|c| passage(c, midnight)).collect();
        let planned: Vec<Presence> = plan.days.last().iter().flat_map(|d| &d.agents).flat_map(|a| a.presences()).collect();
        let run = twin.days.iter().find(|d| d.day == day);
        let twin = run.map(|d| (d.passages.clone(), d.presences.clone())).unwrap_or_default();
        let column = |origin, passages: Vec<Passage>, presences| {
            let summary = Summary::of(&passages, WITHIN_MS);
            (origin, passages, presences, summary)
        };
        Self {
            columns: vec![
                column(Origin::Recorded, recorded, planned.clone()),
                column(Origin::Live, live, planned),
                column(Origin::Twin, twin.0, twin.1),
            ],
        }
    }

    fn picture(&self, plan: &Plan, generated: bool) -> String {
        let source =
            if generated { "Generated traffic, not real calls · 模拟生成的话务，并非真实来电. " } else { "" };
        let columns = self.columns.iter().map(|(origin, passages, presences, summary)| PictureColumn {
            origin: *origin,
            series: DaySeries::of(passages, presences, DaySeries::QUARTER_MS),
            summary: summary.clone(),
        });
        DayPicture {
            day: plan.days.last().map_or_else(String::new, |d| d.day.to_string()),
            caption: format!(
                "{source}Calls played as web chats at {} times real speed; the grey area is the input trace.",
                plan.speed
            ),
            columns: columns.collect(),
        }
        .to_svg()
    }

    fn table(&self) -> String {
        figures_table(&self.columns.iter().map(|(origin, _, _, summary)| (*origin, summary)).collect::<Vec<_>>())
    }
}

fn report(
    plan: &Plan,
    live: &Live,
    found: &Findings,
    proof: &Parity,
    speeds: &Latencies,
    figures: &Figures,
    tenant: &TenantReport,
) -> Value {
    let stage = |s: &StageSummary| {
        let ms = |us: f64| us / 1_000.0;
        (
            format!("{:?}", s.stage).to_lowercase(),
            json!({"p50": ms(s.p50_us), "p99": ms(s.p99_us), "p999": ms(s.p999_us), "n": s.count}),
        )
    };
    let stages: serde_json::Map<String, Value> = live.stages.iter().map(stage).collect();
    let side = |(origin, _, _, s): &(Origin, Vec<Passage>, Vec<Presence>, Summary)| {
        let value = json!({
            "contacts": s.contacts, "asked": s.offered, "exits": s.exits, "abandoned_of_asked": s.abandoned_of_offered(),
            "wait_s": {"mean": s.wait.mean_ms / 1e3, "p50": s.wait.p50_ms as f64 / 1e3, "p95": s.wait.p95_ms as f64 / 1e3,
                       "p99": s.wait.p99_ms as f64 / 1e3, "n": s.wait.n},
            "service_level_20s": {"of_asked": s.service_level.served_within_of_offered(), "of_served": s.service_level.served_within_of_served()},
        });
        (origin.english().to_lowercase(), value)
    };
    let sides: serde_json::Map<String, Value> = figures.columns.iter().map(side).collect();
    json!({
        "trace": plan.title,
        "speed": plan.speed,
        "rows": plan.script.visits.len(),
        "exits": found.exits,
        "reports_checked": live.reports.len(),
        "lost": found.lost.len(),
        "double_assignments": found.double_assignments,
        "over_capacity": found.over_capacity,
        "unowned": found.unowned,
        "parity": {"decisions": proof.decisions, "mismatches": proof.mismatches},
        "offer_ms": quantiles(&speeds.offer),
        "accept_ms": quantiles(&speeds.accept),
        "acknowledged_ms": quantiles(&speeds.acknowledged),
        "flush_ms": quantiles(&speeds.flush),
        "commit_ms": stages.get("commit").cloned().unwrap_or(Value::Null),
        "stages_ms": stages,
        "figures": sides,
        "inputs": tenant.inputs,
        "digest": format!("{:016x}", live.decisions_digest),
    })
}

/// What `--verbose` adds before the summary.
fn print_details(live: &Live, found: &Findings, proof: &Parity, speeds: &Latencies, figures: &Figures, lang: Lang) {
    println!("{}", lang.say("How contacts ended, as customers saw it", "会话的结束方式（据客户端记录）"));
    for (exit, count) in &found.exits {
        println!("  {exit}: {count}");
    }
    println!("{}", lang.say("The log replayed in the simulator", "在仿真器中重放日志"));
    println!("  {}: {}", lang.say("routing decisions", "路由决策"), proof.decisions);
    println!("  {}: {}", lang.say("mismatches", "不一致"), proof.mismatches);
    println!("  {}: {:016x}", lang.say("digest", "摘要"), live.decisions_digest);
    println!("{}", lang.say("Latency, ms", "延迟（毫秒）"));
    for (name, h) in [
        (lang.say("request to offer, with an agent free", "请求到坐席端可见（有空闲坐席）"), &speeds.offer),
        (lang.say("acceptance to its acknowledgement", "接受到确认"), &speeds.accept),
        (lang.say("request to its acknowledgement", "请求到确认"), &speeds.acknowledged),
        (lang.say("disk baseline: one write and fdatasync", "磁盘基准：一次写入加 fdatasync"), &speeds.flush),
    ] {
        if h.is_empty() {
            continue;
        }
        let ms = |q| h.value_at_quantile(q) as f64 / 1_000.0;
        println!("  {name}: p50 {:.2}  p95 {:.2}  p99 {:.2}  n {}", ms(0.5), ms(0.95), ms(0.99), h.len());
    }
    for s in &live.stages {
        println!("  {:?}: p50 {:.3}  p99 {:.3}  n {}", s.stage, s.p50_us / 1e3, s.p99_us / 1e3, s.count);
    }
    println!("{}", lang.say("Metrics of the last day played", "最后一天的指标"));
    print!("{}", figures.table());
}
