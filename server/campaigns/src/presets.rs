//! The default rules, and how each country's [`Preset`] differs from them. They are starting points, not legal advice.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;

/// Starting values for a country's rules. They are not legal advice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CampaignPreset)]
pub(crate) enum Preset {
    Us,
    Uk,
    Cn,
}

pub(super) fn defaults() -> Value {
    json!({
        "consent_required": false,
        "hours": { "mon-sun": "09:00-20:00" },
        "holidays": [],
        "zones": {},
        "attempts_max": 3,
        "attempts_per_day": 3,
        "address_limits": [],
        "retry_after_s": { "busy": 900, "no_answer": 7_200, "machine": 14_400, "abandoned": 86_400, "failed": 900, "skipped": 3_600 },
        "retry_dispositions_s": {},
        "ring_s": 30,
        "attempts_per_minute": 6_000,
        "abandon_cap_percent": 3,
        "agent_only_after_abandoned_h": 72,
    })
}

impl Preset {
    pub(super) fn values(self) -> Value {
        match self {
            Self::Us => json!({
                "consent_required": true,
                "hours": { "mon-sun": "08:00-21:00" },
                "address_limits": [{ "attempts": 3, "days": 1 }, { "attempts": 7, "days": 7 }],
            }),
            Self::Uk => json!({
                "consent_required": true,
                "hours": { "mon-fri": "09:00-20:00", "sat": "09:00-17:00" },
                "holidays": ["01-01", "12-25", "12-26"],
                "zone": "Europe/London",
                "address_limits": [{ "attempts": 3, "days": 1 }],
                "retry_after_s": { "busy": 900, "no_answer": 7_200, "machine": 86_400, "abandoned": 259_200, "failed": 900, "skipped": 3_600 },
                "abandon_cap_percent": 0,
            }),
            Self::Cn => json!({
                "consent_required": true,
                "hours": { "mon-sun": "09:00-12:00, 14:00-20:00" },
                "holidays": ["01-01", "05-01", "10-01", "10-02", "10-03"],
                "zone": "Asia/Shanghai",
                "attempts_per_day": 2,
                "address_limits": [{ "attempts": 2, "days": 1 }],
            }),
        }
    }
}
