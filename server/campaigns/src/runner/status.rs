//! [`Live`]: what a campaign is doing now, and the [`Reason`] why it starts no attempt.

use crate::error::{Language, text};
use crate::schedule::Wait;
use serde::Serialize;
use utoipa::ToSchema;

/// What a campaign is doing now.
#[derive(Debug, Default, Serialize, ToSchema)]
#[schema(as = CampaignLive)]
pub(crate) struct Live {
    /// Attempts whose result is not stored yet.
    pub(crate) in_progress: u32,
    /// Calls for agents that a person answered.
    pub(super) answered: u64,
    /// Those of them that no agent joined in time.
    pub(super) abandoned: u64,
    pub(super) abandon_cap_percent: f64,
    /// Whether a predictive campaign dials progressively to stay under the cap.
    pub(super) fallback: bool,
    pub(super) idle: Option<Idle>,
}

/// Why no attempt starts now.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = CampaignIdle)]
pub(super) struct Idle {
    pub(super) reason: Reason,
    /// The reason in the language of the request.
    pub(super) text: String,
    /// The cause that a line or a provider gave.
    pub(super) detail: Option<String>,
    /// When it is checked again, in milliseconds since 1970.
    pub(super) until_ms: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CampaignIdleReason)]
pub(super) enum Reason {
    NoAgents,
    NoQueue,
    OutsideHours,
    WaitingForRetry,
    AttemptLimit,
    AddressBusy,
    RateLimit,
    ChannelUnavailable,
    WaitingForRows,
    Finishing,
    Unavailable,
    Restored,
}

impl From<Wait> for Reason {
    fn from(wait: Wait) -> Self {
        match wait {
            Wait::NotDue => Self::WaitingForRetry,
            Wait::Limit => Self::AttemptLimit,
            Wait::Hours => Self::OutsideHours,
        }
    }
}

impl Reason {
    pub(super) const fn idle(self) -> Idle {
        Idle { reason: self, text: String::new(), detail: None, until_ms: None }
    }

    pub(super) fn until(self, at_ms: u64) -> Idle {
        Idle { until_ms: Some(at_ms), ..self.idle() }
    }
}

impl Idle {
    pub(super) fn because(self, detail: impl Into<String>) -> Self {
        Self { detail: Some(detail.into()), ..self }
    }

    pub(super) fn translated(self, language: Language) -> Self {
        let (en, zh) = match self.reason {
            Reason::NoAgents => ("No agent is free for outbound calls.", "没有可用于外呼的空闲坐席。"),
            Reason::NoQueue => ("The campaign's queue is not in the routing policy.", "路由策略中没有此外呼任务的技能组。"),
            Reason::OutsideHours => ("The remaining rows are outside their calling hours.", "剩余名单不在允许的外呼时段内。"),
            Reason::WaitingForRetry => ("The remaining rows are not due yet.", "剩余名单尚未到联系时间。"),
            Reason::AttemptLimit => {
                ("The remaining rows have reached a limit on attempts for now.", "剩余名单暂时达到了联系次数上限。")
            }
            Reason::AddressBusy => (
                "Another call or attempt is using the same address, or a reply from it waits for an agent.",
                "同一号码或地址正在联系中，或其回复尚待坐席处理。",
            ),
            Reason::RateLimit => ("The campaign is running as fast as its limits allow.", "外呼任务已达到速率或并发上限。"),
            Reason::ChannelUnavailable if self.until_ms.is_none() => (
                "Paused because many messages in a row were not delivered. Their rows are pending again. Fix the cause, and then resume.",
                "连续多条消息未能送达，任务已暂停，相应名单已恢复为待处理。请排除原因后继续。",
            ),
            Reason::ChannelUnavailable => (
                "The line or the provider is not working. The campaign keeps checking it.",
                "线路或服务商不可用，外呼任务会持续检查。",
            ),
            Reason::WaitingForRows => ("The campaign is waiting for new rows.", "外呼任务正在等待新名单。"),
            Reason::Finishing => ("The last attempts are in progress.", "最后几次联系正在进行。"),
            Reason::Unavailable => ("The server cannot run campaigns at the moment.", "服务器暂时无法运行外呼任务。"),
            Reason::Restored => (
                "Paused after a restore. Attempts and opt-outs since the backup are missing. Check the list before you start it again.",
                "已因恢复备份而暂停。备份之后的联系记录和退订已丢失，请核对名单后再启动。",
            ),
        };
        Self { text: text(en, zh).get(language).to_owned(), ..self }
    }
}
