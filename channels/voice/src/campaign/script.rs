//! One attempt's settings, checked against its line, and the audio that they name.

use crate::config::{is_number, without_separators};
use crate::line::Line;
use crate::settings::Language;
use serde::Deserialize;
use std::sync::Arc;
use tidegate_answers::form::Form;
use tidegate_channels::{Audio, CallScript, NotStarted, OnMachine, OutboundAttempt, fill_placeholders};
use tidegate_media::Clip;

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Mode {
    Preview,
    Progressive,
    Predictive,
    Message,
    Ai,
}

pub(crate) struct Script {
    pub attempt: OutboundAttempt,
    pub mode: Mode,
    /// Without the audio that its mode never plays.
    pub settings: CallScript,
    pub language: Language,
    pub form: Option<Arc<Form>>,
}

pub(crate) struct Clips {
    pub caller: Option<Clip>,
    pub message: Option<Clip>,
    pub machine_message: Option<Clip>,
}

impl Mode {
    pub(crate) const fn is_agentless(self) -> bool {
        matches!(self, Self::Message | Self::Ai)
    }
}

impl Script {
    pub(crate) fn check(line: &Line, attempt: OutboundAttempt) -> Result<Self, NotStarted> {
        let unreadable = |error: serde_json::Error| NotStarted::Unavailable(format!("the call settings cannot be read: {error}"));
        let mode: Mode = serde_json::from_value(attempt.mode.as_str().into()).map_err(unreadable)?;
        let mut settings = Option::<CallScript>::deserialize(&attempt.content).map_err(unreadable)?.unwrap_or_default();
        let language = match settings.language.as_deref() {
            Some("zh") => Language::Zh,
            Some(_) => Language::En,
            None => line.config.settings.language,
        };
        let leaves_message = settings.on_machine == OnMachine::LeaveMessage;
        settings.machine_message = settings.machine_message.or_else(|| settings.message.clone()).filter(|_| leaves_message);
        settings.message.take_if(|_| !mode.is_agentless());
        if mode == Mode::Preview {
            (settings.caller, settings.machine_message) = (None, None);
        }
        let form = attempt.form.clone().filter(|_| mode == Mode::Ai).and_then(|form| form.downcast().ok());
        let script = Self { attempt, mode, settings, language, form };
        if let Some(fault) = script.fault(line) {
            return Err(NotStarted::Unavailable(fault.to_owned()));
        }
        script.settings.audio().try_for_each(|(key, audio)| script.check_audio(line, key, audio))?;
        Ok(script)
    }

    fn fault(&self, line: &Line) -> Option<&'static str> {
        Some(match self.mode {
            _ if line.config.settings.dial.is_empty() => "the line may not dial any number; set its dial list",
            Mode::Ai if line.speech.is_none() => "AI calls need a line with a speech service",
            Mode::Ai if self.form.is_none() => "call.form must name one of the tenant's guided forms",
            Mode::Ai if self.form.as_ref()?.tool().is_some() => "call.form names a form with a tool, which a campaign cannot call",
            Mode::Message if self.settings.message.is_none() => "recorded calls need call.message",
            Mode::Ai | Mode::Predictive if self.settings.caller.is_none() => {
                "these calls must say who is calling; set call.caller to a text or to one of the line's recordings"
            }
            Mode::Predictive if self.digits(line).is_none() => "abandoned calls must give a number to call; set call.number",
            _ => return None,
        })
    }

    fn check_audio(&self, line: &Line, key: &str, audio: &Audio) -> Result<(), NotStarted> {
        let fault = match audio {
            Audio::Recording(name) if line.config.recordings.contains_key(name) => return Ok(()),
            Audio::Recording(name) => format!("call.{key}: the line has no recording named {name:?}"),
            Audio::Text(text) if line.speech.is_some() => return self.filled(text).map(drop),
            Audio::Text(_) => format!("call.{key}: a text needs a line with a speech service; use a recording instead"),
        };
        Err(NotStarted::Unavailable(fault))
    }

    fn filled(&self, text: &str) -> Result<String, NotStarted> {
        fill_placeholders(text, &self.attempt.attributes, str::to_owned).map_err(NotStarted::Invalid)
    }

    /// The prompts for the number to call back, as the customer would dial it.
    pub(crate) fn digits(&self, line: &Line) -> Option<String> {
        let own = without_separators(self.settings.number.as_deref().unwrap_or_else(|| line.config.caller_id()));
        let number = match [&own, &self.attempt.address].map(|number| phonenumber::parse(None, number)) {
            [Ok(ours), Ok(theirs)] if ours.is_valid() && ours.code().value() == theirs.code().value() => {
                ours.format().mode(phonenumber::Mode::National).to_string()
            }
            _ => Some(own).filter(|own| is_number(own))?,
        };
        let prompt = |sign: char| if sign.is_ascii_digit() { sign } else { '.' };
        Some(number.chars().filter(|sign| !"+()".contains(*sign)).flat_map(|sign| [prompt(sign), ' ']).collect())
    }

    pub(crate) async fn clips(&self, line: &Line) -> Result<Clips, NotStarted> {
        // The questions are spoken later, so this shows that the service is up.
        if let Some((form, speech)) = self.form.as_ref().zip(line.speech.as_ref()) {
            speech.synthesise(form.title().get(self.language == Language::Zh)).await.map_err(NotStarted::Unavailable)?;
        }
        let CallScript { caller, message, machine_message, .. } = &self.settings;
        let is_same = machine_message == message;
        let (caller, message) = (self.clip(line, caller.as_ref()).await?, self.clip(line, message.as_ref()).await?);
        let machine_message = if is_same { message.clone() } else { self.clip(line, machine_message.as_ref()).await? };
        Ok(Clips { caller, message, machine_message })
    }

    async fn clip(&self, line: &Line, audio: Option<&Audio>) -> Result<Option<Clip>, NotStarted> {
        match (audio, &line.speech) {
            (Some(Audio::Recording(name)), _) => Ok(line.config.recordings.get(name).cloned()),
            (Some(Audio::Text(template)), Some(speech)) => {
                let text = self.filled(template)?;
                // What quotes a row is personal, and is not kept.
                let clip = if text == *template { speech.prompt(&text).await } else { speech.synthesise(&text).await };
                clip.map(Some).map_err(NotStarted::Unavailable)
            }
            _ => Ok(None),
        }
    }
}
