//! A campaign's messages from a profile account, as its `[send.campaign]` describes them.

use super::{Address, Inner, KitAccount, KitConfig};
use crate::campaign_message::content::{MessageContent, MessageKind};
use crate::campaign_message::keyword::Keyword;
use crate::kit::profile::{CampaignRules, Means};
use crate::kit::receipts;
use crate::kit::request::Request;
use crate::kit::send::{Judged, Outcome, Outgoing};
use crate::outbound::{Dispatched, NotStarted, OptOutBy, OutboundAttempt};
use crate::provider::Callback;
use crate::provider::campaign::{CampaignSender, Report, ReportKind, Submitted, keyword_of};
use crate::provider::event::conversation;
use crate::provider::health::Operation;
use crate::provider::http::{Answered, NoAnswer};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::ConversationId;
use tidegate_model::port::BoxFuture;

const THROTTLED_PAUSE_MS: u64 = 1_000;

impl KitAccount {
    /// What campaigns send through it, if they can.
    pub(crate) fn message_kind(&self) -> Option<MessageKind> {
        Some(self.inner.campaign_rules()?.kind)
    }
}

impl KitConfig {
    /// The opt-outs in a callback, if it is authentic. The account need not run.
    pub(crate) fn opt_outs(&self, request: &Request<'_>) -> Vec<(String, OptOutBy)> {
        let rules = self.machine.profile().sending().and_then(|sending| sending.campaign.as_ref());
        let Some((rules, reading)) = rules.zip(self.machine.read(request).ok()) else { return Vec::new() };
        let reported = reading.reports.iter().filter_map(|(customer, kind)| match kind {
            ReportKind::OptedOut(by) => Some((number(customer)?, *by)),
            _ => None,
        });
        let written = reading.entries.iter().filter_map(|entry| match &entry.event.said {
            crate::kit::Said::Text(text) if keyword_of(text, rules.kind)? != Keyword::Start => {
                Some((number(&entry.event.customer)?, OptOutBy::Word))
            }
            _ => None,
        });
        reported.chain(written).collect()
    }
}

impl CampaignSender for KitAccount {
    fn thread(&self, address: &str) -> ConversationId {
        let is_bare = self.message_kind() == Some(MessageKind::WhatsApp);
        conversation(self.inner.account.account, if is_bare { address.trim_start_matches('+') } else { address })
    }

    fn row_address(&self, logged: &str) -> Option<String> {
        number(&serde_json::from_str::<Address>(logged).ok()?.customer)
    }

    fn dispatch(&self, attempt: &OutboundAttempt, content: &MessageContent) -> BoxFuture<Result<Submitted, NotStarted>> {
        let (inner, to, attempt, content) =
            (Arc::clone(&self.inner), attempt.address.clone(), attempt.conversation, content.clone());
        Box::pin(async move { inner.dispatch(&to, attempt, &content).await })
    }

    fn reports(&self, call: &Callback<'_>) -> Vec<Report> {
        let Callback { method, query, headers, body, now_s, .. } = *call;
        let reading = self.inner.machine.read(&Request { method: method.as_str(), query, headers, body, now_s });
        let reports = reading.map(|reading| reading.reports).unwrap_or_default();
        for (_, kind) in &reports {
            if let ReportKind::Undelivered { cause, .. } = kind {
                self.inner.health.note(cause);
            }
        }
        reports.into_iter().filter_map(|(customer, kind)| Some(Report { address: number(&customer)?, kind })).collect()
    }
}

impl Inner {
    fn campaign_rules(&self) -> Option<&CampaignRules> {
        self.sending()?.campaign.as_ref()
    }

    async fn dispatch(&self, to: &str, attempt: ConversationId, content: &MessageContent) -> Result<Submitted, NotStarted> {
        // The provider would guess a country, and a STOP from that number would not match the row.
        if !to.starts_with('+') {
            return Err(NotStarted::Invalid("The number has no country code; set the campaign's country".to_owned()));
        }
        let unavailable = |error: String| {
            self.health.stumbled(Operation::Send, &error);
            NotStarted::Unavailable(error)
        };
        let token = self.token().await.map_err(|error| unavailable(error.to_string()))?;
        let receipt = receipts::campaign_receipt(attempt);
        let message = Outgoing { customer: to, kept: &[], text: &content.text, id: &receipt, token: &token };
        let Some(((mut call, taken), rules)) = self.machine.prepare(&message, Some(&receipt)).zip(self.campaign_rules()) else {
            return Err(unavailable("this profile can only reply".to_owned()));
        };
        if rules.kind == MessageKind::WhatsApp {
            call.body = whatsapp_template(to, content, &receipt).to_string().into_bytes();
        }
        let Answered { status, headers, body } = match self.ask(call).await {
            Ok(answered) => answered,
            Err(error @ NoAnswer::Unknown { .. }) => {
                self.health.stumbled(Operation::Send, error);
                return Ok(Dispatched::Unknown.into());
            }
            Err(error) => return Err(unavailable(error.to_string())),
        };
        let Judged { outcome, code, sent_id } = self.machine.judge_by(taken, status.as_u16(), &headers, &body);
        if outcome == Outcome::Sent {
            self.health.worked(Operation::Send);
            let replies_from =
                rules.replies_from.as_ref().and_then(|from| self.machine.answered(200, &headers, &body, |scope| from.text(scope)));
            return Ok(Submitted { result: Dispatched::Sent, sent_id, replies_from });
        }
        let code = crate::problem::clip(&self.machine.account().redact(code.as_deref().unwrap_or("none")));
        let error = format!("The provider did not accept the message (HTTP {}, code {code})", status.as_u16());
        self.health.note(&error);
        match outcome {
            _ if rules.opted_out.contains(&code) => Err(NotStarted::OptedOut),
            _ if rules.invalid.contains(&code) => Err(NotStarted::Invalid(error)),
            _ if rules.unavailable.contains(&code) => Err(NotStarted::Unavailable(error)),
            Outcome::Not { means: Means::Busy, after_ms } => {
                Err(NotStarted::Limited(Duration::from_millis(after_ms.max(THROTTLED_PAUSE_MS))))
            }
            Outcome::Not { means, .. } if matches!(means, Means::Account | Means::Token) || status.as_u16() == 401 => {
                self.tokens.refused(&token);
                Err(unavailable(error))
            }
            // A success that cannot be read may have been sent, and a failed attempt would be repeated.
            Outcome::Not { .. } if !status.is_success() => Ok(Dispatched::Failed.into()),
            _ => Ok(Dispatched::Unknown.into()),
        }
    }
}

/// The E.164 form of a provider's id, if that is a telephone number.
fn number(customer: &str) -> Option<String> {
    let digits = customer.trim_start_matches('+');
    digits.parse::<u64>().is_ok().then(|| format!("+{digits}"))
}

fn whatsapp_template(to: &str, content: &MessageContent, receipt: &str) -> Value {
    let (mut header, mut body, mut buttons) = (Vec::new(), Vec::new(), Vec::new());
    let text = |name: &str, value: &str| match name.parse::<u32>() {
        Ok(_) => json!({"type": "text", "text": value}),
        Err(_) => json!({"type": "text", "parameter_name": name, "text": value}),
    };
    let mut parameters = Vec::from_iter(&content.parameters);
    // 10 comes after 9.
    parameters.sort_by_key(|(name, _)| name.len());
    for (name, value) in parameters {
        match name.split_once('.') {
            Some(("header", "document")) => {
                let last = value.split(['?', '#']).next().and_then(|path| path.rsplit('/').find(|part| !part.is_empty()));
                let filename = percent_encoding::percent_decode_str(last.unwrap_or_default()).decode_utf8_lossy();
                header.push(json!({"type": "document", "document": {"link": value, "filename": filename}}));
            }
            Some(("header", media @ ("image" | "video"))) => header.push(json!({"type": media, media: {"link": value}})),
            Some(("header", name)) => header.push(text(name, value)),
            Some((_, index)) => {
                buttons.push(json!({"type": "button", "sub_type": "url", "index": index, "parameters": [text(index, value)]}))
            }
            None => body.push(text(name, value)),
        }
    }
    let parts = [("header", header), ("body", body)].into_iter().filter(|(_, parameters)| !parameters.is_empty());
    let components: Vec<_> =
        parts.map(|(part, parameters)| json!({"type": part, "parameters": parameters})).chain(buttons).collect();
    json!({
        "messaging_product": "whatsapp",
        "to": to,
        "type": "template",
        "template": {"name": content.template, "language": {"code": content.language}, "components": components},
        "biz_opaque_callback_data": receipt,
    })
}
