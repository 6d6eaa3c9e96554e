//! The service targets and assumptions of the Staffing step. The saved ones are the defaults of a new schedule.

use super::describe::{QueueWork, ShownWork};
use super::option;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::operation::{Operation, Request, get, put};
use crate::shrinkage;
use serde::{Deserialize, Serialize};
use tidegate_handler::Stored;
use tidegate_plan::staff::{CONCURRENCY_MAX, Options};
use utoipa::ToSchema;

const KEY: &str = "all";

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("targets", show).named("getWorkforceTargets", "Read the staffing targets").with_revision(),
        put("targets", replace).named("putWorkforceTargets", "Save the staffing targets").audited("workforce.targets.update"),
    ]
}

/// Shares run from 0 to 1.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceTargets)]
pub(crate) struct Targets {
    /// The share of offered contacts to answer within `within_s`.
    pub(crate) service_level: f64,
    pub(crate) within_s: f64,
    pub(crate) max_asa_s: Option<f64>,
    /// It needs a patience.
    pub(crate) max_abandonment: Option<f64>,
    pub(crate) max_occupancy: Option<f64>,
    /// The mean wait until a customer abandons. By default that of the history; without either, nobody does.
    pub(crate) patience_s: Option<f64>,
    /// The share of scheduled time off the queues. By default the measured one, or else 0.
    pub(crate) shrinkage: Option<f64>,
    /// Chats that an agent handles at once.
    pub(crate) concurrency: Option<u16>,
    /// Whether all queues share their agents.
    pub(crate) pool: bool,
    /// Paid hours a week of a full-time agent.
    pub(crate) fte_hours: f64,
    pub(crate) hourly_cost: Option<f64>,
    // The API has the queues' entries beside the targets, whose published fields are fixed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(ignore)]
    pub(crate) queues: Vec<QueueWork>,
}

impl Default for Targets {
    fn default() -> Self {
        Self {
            service_level: 0.8,
            within_s: 20.0,
            max_asa_s: None,
            max_abandonment: None,
            max_occupancy: None,
            patience_s: None,
            shrinkage: None,
            concurrency: None,
            pool: true,
            fte_hours: 40.0,
            hourly_cost: None,
            queues: Vec::new(),
        }
    }
}

impl Stored for Targets {
    const KIND: &'static str = "targets";
    const COUNT_MAX: usize = 1;
}

#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceSavedTargets)]
struct Saved {
    /// 0 before the first change.
    revision: u64,
    targets: Targets,
    /// What differs for single queues.
    queues: Vec<ShownWork>,
    /// The shrinkage that was measured and adopted.
    measured_shrinkage: Option<f64>,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceTargetsChange)]
struct Replacement {
    revision: u64,
    targets: Targets,
    /// What differs for single queues. By default the saved entries stay.
    queues: Option<Vec<QueueWork>>,
}

/// A share as the command line is given it: a percentage with at most two decimals.
fn percent(share: f64) -> f64 {
    (share * 1e4).round() / 100.0
}

impl Targets {
    pub(super) fn check(&self) -> Result<()> {
        // Each with its range, and its factor and unit for people.
        let ranges = [
            ("service_level", text!("The service level", "服务水平"), Some(self.service_level), 0.01, 0.999, 100.0, " %"),
            ("within_s", text!("The answer time", "接通时限"), Some(self.within_s), 1.0, 86_400.0, 1.0, " s"),
            ("max_asa_s", text!("The longest ASA", "ASA 上限"), self.max_asa_s, 1.0, 86_400.0, 1.0, " s"),
            (
                "max_abandonment",
                text!("The highest abandonment rate", "放弃率上限"),
                self.max_abandonment,
                0.001,
                0.99,
                100.0,
                " %",
            ),
            ("max_occupancy", text!("The highest occupancy", "占用率上限"), self.max_occupancy, 0.1, 1.0, 100.0, " %"),
            ("patience_s", text!("Patience", "客户耐心"), self.patience_s, 1.0, 86_400.0, 1.0, " s"),
            ("shrinkage", text!("Shrinkage", "损耗率"), self.shrinkage, 0.0, 0.95, 100.0, " %"),
            (
                "concurrency",
                text!("Concurrency", "并发会话数"),
                self.concurrency.map(f64::from),
                1.0,
                f64::from(CONCURRENCY_MAX),
                1.0,
                "",
            ),
            ("fte_hours", text!("The working week", "每周工时"), Some(self.fte_hours), 1.0, 168.0, 1.0, " h"),
            ("hourly_cost", text!("The hourly cost", "每小时成本"), self.hourly_cost, 0.0, 1e6, 1.0, ""),
        ];
        for (field, mut name, value, least, most, factor, unit) in ranges {
            if value.is_some_and(|value| !(least..=most).contains(&value)) {
                let (least, most) = (super::rounded(least * factor), super::rounded(most * factor));
                name.en += &format!(" must be from {least} to {most}{unit}");
                name.zh += &format!("应在 {least} 到 {most}{unit} 之间");
                return Err(Error::invalid(format!("/targets/{field}"), name));
            }
        }
        if self.max_abandonment.is_some() && self.patience_s.is_none() {
            return Err(Error::invalid(
                "/targets/patience_s",
                text!("An abandonment target needs a patience", "放弃率目标需要填写客户耐心"),
            ));
        }
        QueueWork::check(&self.queues)
    }

    /// The options of the calculation, and those of `tidegate staff` that give them.
    pub(super) fn options(&self) -> (Options, Vec<String>) {
        let mut options = Options::new(percent(self.service_level) / 100.0, self.within_s);
        let mut args = option("target", format!("{}%/{}s", percent(self.service_level), self.within_s));
        let shares = [
            ("max-abandon", self.max_abandonment, &mut options.max_abandonment),
            ("max-occupancy", self.max_occupancy, &mut options.max_occupancy),
            ("shrinkage", self.shrinkage, &mut options.shrinkage),
        ];
        for (flag, share, to) in shares {
            *to = share.map(|share| percent(share) / 100.0);
            args.extend(share.into_iter().flat_map(|share| option(flag, format!("{}%", percent(share)))));
        }
        for (flag, seconds) in [("max-asa", self.max_asa_s), ("patience", self.patience_s)] {
            args.extend(seconds.into_iter().flat_map(|seconds| option(flag, format!("{seconds}s"))));
        }
        (options.max_asa_s, options.patience_s, options.concurrency) = (self.max_asa_s, self.patience_s, self.concurrency);
        (options.pool, options.fte_hours, options.hourly_cost) = (self.pool, self.fte_hours, self.hourly_cost);
        args.extend(self.concurrency.into_iter().flat_map(|chats| option("concurrency", chats)));
        args.extend(self.hourly_cost.into_iter().flat_map(|cost| option("hourly-cost", cost)));
        args.extend(option("fte-hours", self.fte_hours));
        args.extend(self.pool.then(|| "--pool".to_owned()));
        (options, args)
    }
}

/// The saved targets. Without any, the service level is the one that all of the policy's queues have, or else 80/20.
pub(crate) fn targets(cx: &Context) -> Result<Targets> {
    Ok(saved(cx)?.1)
}

fn saved(cx: &Context) -> Result<(u64, Targets)> {
    if let Some(saved) = cx.store.get::<Targets>(KEY)? {
        return Ok((saved.revision, saved.value));
    }
    let queues = cx.centre.as_ref().and_then(|centre| centre.policy().ok()).map(|policy| policy.queues).unwrap_or_default();
    let common = queues
        .first()
        .filter(|first| queues.iter().all(|queue| (queue.percent, queue.within_ms) == (first.percent, first.within_ms)));
    let of_policy = common.map(|queue| Targets {
        service_level: f64::from(queue.percent) / 100.0,
        within_s: queue.within_ms as f64 / 1_000.0,
        ..Targets::default()
    });
    Ok((0, of_policy.filter(|targets| targets.check().is_ok()).unwrap_or_default()))
}

pub(super) fn measured_shrinkage(cx: &Context) -> Result<Option<f64>> {
    Ok(shrinkage::adopted(&cx.store)?.map(|measured| measured.total.clamp(0.0, 0.95)))
}

fn show(cx: &Context, _: &Request) -> Result<Saved> {
    let (revision, targets) = saved(cx)?;
    shown(cx, revision, targets)
}

fn shown(cx: &Context, revision: u64, mut targets: Targets) -> Result<Saved> {
    let queues = std::mem::take(&mut targets.queues).into_iter().map(ShownWork::from).collect();
    Ok(Saved { revision, targets, queues, measured_shrinkage: measured_shrinkage(cx)? })
}

fn replace(cx: &Context, _: &Request, Replacement { revision, mut targets, queues }: Replacement) -> Result<Saved> {
    targets.queues = queues.map_or_else(|| saved(cx).map(|(_, old)| old.queues), Ok)?;
    targets.check()?;
    shown(cx, cx.store.put(KEY, revision, &targets)?, targets)
}
