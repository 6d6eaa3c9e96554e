//! A campaign's message ([`MessageContent`]): its placeholders, and the limits of each [`MessageKind`].

use crate::outbound::{NotStarted, OutboundAttempt};
use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const PARAMETERS_MAX: usize = 30;
const PARAMETER_CHARS_MAX: usize = 1_024;

/// How a campaign's messages travel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageKind {
    /// From a mailbox.
    Email,
    /// As a text to a telephone number.
    Sms,
    /// As a template of the WhatsApp Cloud API.
    WhatsApp,
    /// As a template message of an official account.
    WeChat,
}

/// What a campaign sends. `{name}` stands for an attribute of the row, and `{name|default}` for one that may be missing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MessageContent {
    /// The subject of an e-mail.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub subject: String,
    /// The text of an e-mail or SMS. For a template: its wording, which only agents see.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// The name of a WhatsApp template, or the id of a WeChat template.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub template: String,
    /// The language of a WhatsApp template, such as `en_US`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub language: String,
    /// The template's values. WhatsApp: `1`, `first_name`, `header.1`, `header.image`, `button.0`. WeChat: `thing1`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub parameters: BTreeMap<String, String>,
    /// The page that a WeChat template message opens.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub link: String,
}

impl MessageKind {
    /// The kind of an account, by its section of the configuration and its profile.
    pub fn of(section: &str, profile: Option<&str>) -> Option<Self> {
        match (section, profile) {
            ("email", _) => Some(Self::Email),
            ("wechat", _) => Some(Self::WeChat),
            ("channel", Some("twilio")) => Some(Self::Sms),
            ("channel", Some("whatsapp")) => Some(Self::WhatsApp),
            _ => None,
        }
    }
}

impl MessageContent {
    /// Each field that the provider would refuse, with the reason in English and in Chinese.
    pub fn faults(&self, kind: MessageKind) -> Vec<(&'static str, String, String)> {
        use MessageKind::{Email, Sms, WeChat, WhatsApp};
        let (has_template, mut faults) = (matches!(kind, WhatsApp | WeChat), Vec::new());
        // Whether the field is used, whether it is then required, and its length.
        let fields = [
            ("subject", &self.subject, kind == Email, true, 160),
            ("text", &self.text, true, !has_template, if kind == Email { 20_000 } else { 1_600 }),
            ("template", &self.template, has_template, true, 512),
            ("language", &self.language, kind == WhatsApp, true, 64),
            ("link", &self.link, kind == WeChat, false, 1_024),
        ];
        let mut fault = |field, en: &str, zh: &str| faults.push((field, en.to_owned(), zh.to_owned()));
        for (field, value, is_used, is_required, most) in fields {
            let length = if kind == Sms { value.encode_utf16().count() } else { value.chars().count() };
            if !is_used && length > 0 {
                fault(field, &format!("This channel has no {field}; leave it out"), "该渠道不使用此项，请留空");
            } else if is_used && is_required && value.trim().is_empty() {
                fault(field, &format!("The message needs a {field}"), "此项为必填项");
            } else if length > most {
                fault(field, &format!("The {field} may have at most {most} characters"), &format!("最多 {most} 个字符"));
            }
        }
        if !self.link.is_empty() && !["https://", "http://"].iter().any(|start| self.link.starts_with(start)) {
            fault("link", "The link must begin with https://", "链接须以 https:// 开头");
        }
        let is_word = |name: &str| (1..=64).contains(&name.len()) && name.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'_');
        let is_name = |name: &String| match name.split_once('.').filter(|_| kind == WhatsApp) {
            Some(("header", name)) => is_word(name),
            Some(("button", index)) => matches!(index.as_bytes(), [b'0'..=b'9']),
            _ => is_word(name),
        };
        let fits = |value: &String| !value.trim().is_empty() && value.chars().count() <= PARAMETER_CHARS_MAX;
        if !has_template && !self.parameters.is_empty() {
            fault("parameters", "Only a template has parameters", "只有模板才有参数");
        } else if !self.parameters.keys().all(is_name) {
            fault(
                "parameters",
                "Name each parameter as the template does, such as 1 or thing1",
                "参数名须与模板一致，例如 1 或 thing1",
            );
        } else if self.parameters.len() > PARAMETERS_MAX || !self.parameters.values().all(fits) {
            let en = format!("Give at most {PARAMETERS_MAX} parameters, each of 1 to {PARAMETER_CHARS_MAX} characters");
            fault("parameters", &en, &format!("最多 {PARAMETERS_MAX} 个参数，每个 1 至 {PARAMETER_CHARS_MAX} 个字符"));
        }
        faults
    }

    /// The message of an attempt, with the row's attributes filled in.
    ///
    /// # Errors
    /// The settings do not fit this kind, or the row lacks a value or makes the message too long.
    pub fn of(attempt: &OutboundAttempt, kind: MessageKind) -> Result<Self, NotStarted> {
        let checked = |content: Self| content.faults(kind).into_iter().next().map_or(Ok(content), |(_, fault, _)| Err(fault));
        let content = Self::deserialize(&attempt.content).map_err(|error| error.to_string()).and_then(checked);
        content.map_err(NotStarted::Unavailable)?.filled(&attempt.attributes).and_then(checked).map_err(NotStarted::Invalid)
    }

    fn filled(self, attributes: &BTreeMap<String, String>) -> Result<Self, String> {
        let plain = |text: &str| fill_placeholders(text, attributes, str::to_owned);
        // Templates take no line breaks, tabs or runs of spaces.
        let line = |text: &str| plain(text).map(|text| text.split_whitespace().collect::<Vec<_>>().join(" "));
        let encode = |value: &str| utf8_percent_encode(value, NON_ALPHANUMERIC).to_string();
        let parameters = self.parameters.into_iter().map(|(name, value)| {
            let is_url = matches!(name.split_once('.'), Some(("button", _) | ("header", "image" | "video" | "document")));
            let filled = if is_url { fill_url(value.trim(), attributes)? } else { line(&value)? };
            Ok((name, filled))
        });
        Ok(Self {
            subject: line(&self.subject)?,
            text: plain(&self.text)?,
            template: self.template,
            language: line(&self.language)?,
            parameters: parameters.collect::<Result<_, String>>()?,
            link: fill_placeholders(&self.link, attributes, encode)?,
        })
    }

    /// What an agent reads.
    pub(crate) fn wording(&self) -> String {
        let mut lines = vec![self.subject.clone(), self.text.clone()];
        if self.text.is_empty() {
            lines.push(self.template.clone());
            lines.extend(self.parameters.iter().map(|(name, value)| format!("{name}: {value}")));
        }
        lines.push(self.link.clone());
        lines.retain(|line| !line.is_empty());
        lines.join("\n")
    }
}

/// A placeholder at the start may hold a URL or a path, and keeps its structure. Any other is one component.
fn fill_url(written: &str, attributes: &BTreeMap<String, String>) -> Result<String, String> {
    const COMPONENT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    const WHOLE: &AsciiSet = &CONTROLS.add(b' ');
    let component = |value: &str| utf8_percent_encode(value, COMPONENT).to_string();
    let whole = |value: &str| utf8_percent_encode(value, if value.contains(['/', '?']) { WHOLE } else { COMPONENT }).to_string();
    let (start, rest) = written.split_at(written.find('}').filter(|_| written.starts_with('{')).map_or(0, |end| end + 1));
    Ok(fill_placeholders(start, attributes, whole)? + fill_placeholders(rest, attributes, component)?.as_str())
}

/// Replaces placeholders in one pass, so that a value is never read as one. `{{` and `}}` are plain braces.
///
/// # Errors
/// An attribute is missing and has no default.
pub fn fill_placeholders(
    mut rest: &str,
    attributes: &BTreeMap<String, String>,
    escape: fn(&str) -> String,
) -> Result<String, String> {
    let mut filled = String::new();
    while let Some(at) = rest.find(['{', '}']) {
        let (brace, after) = (&rest[at..=at], &rest[at + 1..]);
        filled.push_str(&rest[..at]);
        let end = after.find(['{', '}', '\n']).filter(|end| brace == "{" && *end > 0 && after[*end..].starts_with('}'));
        let Some(end) = end else {
            filled.push_str(brace);
            rest = after.strip_prefix(brace).unwrap_or(after);
            continue;
        };
        let mut parts = after[..end].splitn(2, '|');
        let (name, default) = (parts.next().unwrap_or_default().trim(), parts.next());
        let in_other_case = || attributes.iter().find_map(|(key, value)| key.eq_ignore_ascii_case(name).then_some(value));
        let value = attributes.get(name).or_else(in_other_case).map(String::as_str).filter(|value| !value.trim().is_empty());
        filled.push_str(&escape(value.or(default).ok_or_else(|| format!("The row has no value for {{{name}}}"))?));
        rest = &after[end + 1..];
    }
    Ok(filled + rest)
}
