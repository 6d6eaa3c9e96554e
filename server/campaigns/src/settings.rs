//! A campaign's [`Settings`], and the checks that need nothing but them.

use super::address::{Channel, check_country};
use super::error::{Error, Result, text};
use super::rules::Rules;
use super::triggers::Trigger;
use serde::{Deserialize, Serialize};
use tidegate_channels::{CallScript, MessageContent, MessageKind};
use utoipa::ToSchema;

/// How a campaign's calls are made.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CampaignMode)]
pub(crate) enum Mode {
    Preview,
    #[default]
    Progressive,
    Predictive,
    Ai,
    Message,
}

/// What a campaign does.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CampaignSettings)]
pub(crate) struct Settings {
    /// Unlike that of the tenant's other campaigns.
    pub(crate) name: String,
    /// The name of the line, mailbox or provider account. A request may give its number instead, in digits.
    pub(crate) account: String,
    /// It follows from the account.
    #[serde(default)]
    pub(crate) channel: Channel,
    /// For calls only.
    #[serde(default)]
    pub(crate) mode: Mode,
    /// Whose agents take the calls. In the modes `ai` and `message`, where a customer reaches a person.
    pub(crate) queue: Option<String>,
    /// The country of numbers without `+`; defaults to the line's.
    pub(crate) country: Option<String>,
    /// Shown to the agent, with each `{attribute}` filled in.
    #[serde(default)]
    pub(crate) script: String,
    /// Whether it keeps running when no row is left.
    #[serde(default)]
    pub(crate) continuous: bool,
    /// How long a row is kept after its final result; defaults to the tenant's retention of messages, or else 365.
    pub(crate) retention_days: Option<u32>,
    #[serde(default)]
    pub(crate) call: CallScript,
    #[serde(default)]
    pub(crate) message: MessageContent,
    #[serde(default)]
    pub(crate) rules: Rules,
    #[serde(default)]
    pub(crate) triggers: Vec<Trigger>,
}

impl Settings {
    /// Whether every answered call needs an agent.
    pub(crate) fn needs_agents(&self) -> bool {
        self.channel == Channel::Voice && matches!(self.mode, Mode::Preview | Mode::Progressive | Mode::Predictive)
    }

    /// Whether it waits for more rows when none is left.
    pub(crate) fn is_continuous(&self) -> bool {
        self.continuous || !self.triggers.is_empty()
    }

    pub(crate) fn check(&self) -> Result<()> {
        let is_name = (1..=100).contains(&self.name.chars().count()) && !self.name.contains(char::is_control);
        let is_retention = self.retention_days.is_none_or(|days| (1..=3_650).contains(&days));
        let checks = [
            ("/name", is_name, "Enter a name of 1 to 100 characters.", "请输入 1 到 100 个字符的名称。"),
            (
                "/queue",
                self.queue.is_some() || !self.needs_agents(),
                "Choose the queue that takes the calls.",
                "请选择接听的技能组。",
            ),
            ("/script", self.script.chars().count() <= 8_000, "A script has at most 8,000 characters.", "话术最多 8000 个字符。"),
            ("/retention_days", is_retention, "Enter 1 to 3,650 days.", "请输入 1 到 3650 天。"),
            ("/triggers", self.triggers.len() <= 8, "A campaign has at most 8 triggers.", "每个外呼任务最多 8 条触发规则。"),
        ];
        if let Some((field, _, en, zh)) = checks.into_iter().find(|(_, holds, ..)| !holds) {
            return Err(Error::invalid(field, text(en, zh)));
        }
        check_country("/country", self.country.as_deref())?;
        self.check_content()?;
        let within = |part: &str, error: Error| {
            let field = format!("{part}{}", error.field.as_deref().unwrap_or_default());
            error.at(field)
        };
        self.rules.check().map_err(|error| within("/rules", error))?;
        let mut triggers = self.triggers.iter().enumerate();
        triggers.try_for_each(|(at, trigger)| trigger.check().map_err(|error| within(&format!("/triggers/{at}"), error)))
    }

    fn check_content(&self) -> Result<()> {
        let kind = match self.channel {
            Channel::Voice => return self.check_call(),
            Channel::Email => MessageKind::Email,
            Channel::Sms => MessageKind::Sms,
            Channel::Whatsapp => MessageKind::WhatsApp,
            Channel::Wechat => MessageKind::WeChat,
        };
        let fault = self.message.faults(kind).into_iter().next();
        fault.map_or(Ok(()), |(key, en, zh)| Err(Error::invalid(format!("/message/{key}"), text(en, zh))))
    }

    fn check_call(&self) -> Result<()> {
        let (key, message) = match (self.mode, self.call.faults().first()) {
            (_, Some((key, fault))) => (*key, text(format!("call.{key} is invalid: {fault}."), call_fault_zh(key))),
            (Mode::Ai, _) if self.call.form.is_none() => {
                ("form", text("Choose the form with the questions.", "请选择包含问题的表单。"))
            }
            (Mode::Message, _) if self.call.message.is_none() => {
                ("message", text("Enter the message to play.", "请填写要播放的内容。"))
            }
            _ => return Ok(()),
        };
        Err(Error::invalid(format!("/call/{key}"), message))
    }
}

fn call_fault_zh(key: &str) -> &'static str {
    match key {
        "number" => "请输入电话号码。",
        "language" => "语言须为 en 或 zh。",
        "person_key" | "opt_out_key" => "转人工键和退订键须为 0 到 9 或 *，且不能相同。",
        _ => "内容须为 1 到 2000 字节。",
    }
}
