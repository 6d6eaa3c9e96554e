//! The request and the response of a campaign's forecast.

use crate::error::{Error, Result, text};
use serde::{Deserialize, Serialize};
use tidegate_sim::ahead;
use utoipa::ToSchema;

/// Values to assume instead of the measured or guessed ones. One that does not apply to the campaign is ignored.
#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CampaignForecastRequest)]
pub(super) struct Stated {
    /// Share of attempts that a person answers.
    #[schema(minimum = 1, maximum = 100)]
    pub(super) answer_percent: Option<f64>,
    /// Talk and wrap-up time; without agents, the length of the message or the survey.
    #[schema(minimum = 1, maximum = 3600)]
    pub(super) handle_s: Option<f64>,
    /// How long an agent reads a preview.
    #[schema(minimum = 0, maximum = 600)]
    pub(super) preview_s: Option<f64>,
    /// Share of the people who answer an AI or a recorded call and then ask for an agent.
    #[schema(minimum = 0, maximum = 100)]
    pub(super) transfer_percent: Option<f64>,
    /// The highest pace.
    #[schema(minimum = 1, maximum = 60000)]
    pub(super) attempts_per_minute: Option<f64>,
    /// Ready agents of the campaign's queue.
    #[schema(minimum = 1, maximum = 2000)]
    pub(super) agents: Option<u16>,
    /// Agents whom that queue keeps free for inbound contacts.
    #[schema(minimum = 0, maximum = 2000)]
    pub(super) outbound_reserve: Option<u16>,
}

#[derive(Debug, Default, Serialize, ToSchema)]
#[schema(as = CampaignForecast)]
pub(super) struct Answer {
    /// Rows without a final result.
    pub(super) open_rows: u32,
    pub(super) finish: Option<Finish>,
    pub(super) finish_unknown: Option<Unknown>,
    /// Attempts still to make.
    pub(super) attempts: Option<Range>,
    /// The pace while rows are due.
    pub(super) attempts_per_hour: Option<Range>,
    /// In predictive mode, the share of answered calls that are abandoned.
    pub(super) abandonment: Option<Range>,
    pub(super) inbound: Option<Inbound>,
    pub(super) inbound_unknown: Option<Unknown>,
    pub(super) assumptions: Vec<Assumption>,
}

/// When the last row ends if the campaign runs from now on, in milliseconds since 1970. A missing time is over a year away.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CampaignForecastFinish)]
pub(super) struct Finish {
    pub(super) low: u64,
    pub(super) median: Option<u64>,
    pub(super) high: Option<u64>,
}

/// Why a part of the forecast is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CampaignForecastUnknown)]
pub(super) enum Unknown {
    NoRows,
    NoAgents,
    NoFreeAgents,
    TooFar,
    TooLittleHistory,
    NoTraffic,
    UsesNoAgents,
}

#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[schema(as = CampaignForecastAssumption)]
pub(super) struct Assumption {
    /// The request's key that overrides it.
    pub(super) name: &'static str,
    pub(super) value: f64,
    pub(super) source: Source,
}

/// `policy` is a setting of the campaign, its account or its queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CampaignForecastSource)]
pub(super) enum Source {
    Measured,
    Guessed,
    Stated,
    Policy,
}

/// A median with its 90 % prediction interval.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = CampaignForecastRange)]
pub(super) struct Range {
    pub(super) low: f64,
    pub(super) median: f64,
    pub(super) high: f64,
}

/// Inbound contacts in the next hour, if the campaign dials in it. `change` is the difference, run by run.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = CampaignForecastInbound)]
pub(super) struct Inbound {
    without: Outlook,
    with: Outlook,
    change: Outlook,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = CampaignForecastOutlook)]
struct Outlook {
    agents: i64,
    total: Metrics,
    queues: Vec<Queue>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = CampaignForecastQueue)]
struct Queue {
    name: String,
    #[serde(flatten)]
    metrics: Metrics,
}

/// As in a what-if forecast.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = CampaignForecastMetrics)]
struct Metrics {
    contacts: Option<Range>,
    service_level: Option<Range>,
    abandonment: Option<Range>,
    mean_wait_s: Option<Range>,
    waiting_at_end: Option<Range>,
}

impl Stated {
    pub(super) fn check(&self) -> Result<()> {
        for (name, value, least, most) in [
            ("answer_percent", self.answer_percent, 1.0, 100.0),
            ("handle_s", self.handle_s, 1.0, 3_600.0),
            ("preview_s", self.preview_s, 0.0, 600.0),
            ("transfer_percent", self.transfer_percent, 0.0, 100.0),
            ("attempts_per_minute", self.attempts_per_minute, 1.0, 60_000.0),
            ("agents", self.agents.map(f64::from), 1.0, 2_000.0),
            ("outbound_reserve", self.outbound_reserve.map(f64::from), 0.0, 2_000.0),
        ] {
            if value.is_some_and(|value| !(least..=most).contains(&value)) {
                let help = text(format!("Give a number from {least} to {most}."), format!("请填写 {least} 到 {most} 之间的数。"));
                return Err(Error::invalid(format!("/{name}"), help));
            }
        }
        Ok(())
    }
}

impl Assumption {
    /// The stated value, or else the one that was found.
    pub(super) fn new(name: &'static str, stated: Option<impl Into<f64>>, (found, source): (f64, Source)) -> Self {
        let found = Self { name, value: (found * 10.0).round() / 10.0, source };
        stated.map_or(found, |value| Self { name, value: value.into(), source: Source::Stated })
    }
}

impl Range {
    pub(super) fn of(runs: impl Iterator<Item = f64>) -> Option<Self> {
        ahead::Range::of(runs.collect()).map(|ahead::Range { low, median, high }| Self { low, median, high })
    }
}

impl Inbound {
    pub(super) fn of(hour: &ahead::Forecast) -> Result<Self> {
        let sides = serde_json::json!({ "without": hour.current, "with": hour.proposed, "change": hour.change });
        serde_json::from_value(sides).map_err(Error::internal)
    }
}
