//! A tool's **Test**: reaches its back end, and calls its read or its quote with made-up values. It never runs a write.

use super::argument::{ToolArgument, ToolArgumentType};
use super::back_end::{self, Context, Failure, Purpose, fetch, quote_of};
use super::mcp;
use super::text::{Language, placeholders};
use super::tool::Tool;
use hyper::Request;
use serde_json::{Map, Value, json};
use std::sync::Arc;
use tidegate_channels::VerifiedCustomer;
use tidegate_channels::channel::TestStep;

const MEMBERS_SHOWN_MAX: usize = 20;
const ADVICE: &str = "If that is only because the values are made up, answer unknown values with {\"refused\": \"…\"}";

/// Tries a tool. A write's own URL gets only an OPTIONS request.
pub async fn test(tool: &Arc<Tool>) -> Vec<TestStep> {
    if let Some(name) = tool.settings.mcp_tool.as_deref() {
        let names: Vec<&str> = [name].into_iter().chain(quote_of(tool)).collect();
        return vec![TestStep::new("mcp", then_call(tool, mcp::test(tool, &names).await).await)];
    }
    let url = tool.settings.url.as_str();
    let harmless = if tool.is_write() { quote_of(tool) } else { Some(url) };
    let head = fetch(tool, Request::options(url), String::new()).await;
    let is_reached = head.is_ok();
    let reached = head.map(|_| "the server answers".to_owned()).map_err(|failure| failure.to_string());
    let mut steps = vec![TestStep::new("back-end", reached)];
    if let Some(url) = harmless.filter(|_| is_reached) {
        let body = json!({ "purpose": "test", "tool": tool.settings.name }).to_string();
        let result = match fetch(tool, Request::post(url), body).await.map(|response| response.status().as_u16()) {
            Ok(200..=299) => Ok("the signed test request was accepted".to_owned()),
            Ok(status @ (401 | 403)) => Err(format!("HTTP {status}; check the signing key and the token")),
            Ok(status) => Err(format!("HTTP {status}; check the URL, and answer the purpose \"test\" with 200")),
            Err(failure) => Err(failure.to_string()),
        };
        steps.push(TestStep::new("signed-request", then_call(tool, result).await));
    }
    steps
}

/// Adds the outcome of a real call to a step that has passed.
async fn then_call(tool: &Arc<Tool>, step: Result<String, String>) -> Result<String, String> {
    let passed = step?;
    if tool.is_write() && quote_of(tool).is_none() {
        return Ok(passed);
    }
    let arguments: Map<_, _> = tool.settings.argument.iter().map(|one| (one.name.clone(), sample(one))).collect();
    // No real customer has this channel, so nobody's data comes back.
    let customer =
        VerifiedCustomer { channel: "test".into(), account: "test".into(), id: "tidegate-test".into(), ..Default::default() };
    let context = Context {
        purpose: if tool.is_write() { Purpose::Quote } else { Purpose::Read },
        tenant: 0,
        conversation: format!("{:032x}", 0),
        language: Language::En,
        customer: (!tool.settings.public).then_some(&customer),
        amount: None,
        idempotency_key: None,
    };
    let call = format!("a {} of {}", if tool.is_write() { "quote" } else { "read" }, json!(arguments));
    match back_end::call(tool, &context, &arguments).await {
        Ok(result) => match fault(tool, &arguments, &result) {
            None => Ok(format!("{passed}; {call} gave a usable result")),
            Some(fault) => {
                let members = result.as_object().into_iter().flat_map(Map::keys).take(MEMBERS_SHOWN_MAX);
                Err(format!("{call}: {fault}; its members are {}. {ADVICE}", json!(members.collect::<Vec<_>>())))
            }
        },
        Err(Failure::Refused(_)) => Ok(format!("{passed}; {call} was refused, so the fields are not checked")),
        Err(failure) => Err(format!("{call} failed: {failure}. {ADVICE}")),
    }
}

/// Why a customer could not be answered from this result.
fn fault(tool: &Tool, arguments: &Map<String, Value>, result: &Value) -> Option<String> {
    let Some(fields) = tool.fields(result, Language::En) else { return Some("the listed fields are too long".into()) };
    let amount = match tool.quoted_amount(result) {
        Ok(amount) => amount,
        Err(failure) => return Some(failure.to_string()),
    };
    let values = tool.values(arguments, &fields, amount.as_ref(), Language::En);
    let write = tool.settings.write.as_ref();
    let text = write.map_or(&tool.settings.reply, |write| &write.confirm);
    let shown = placeholders(&text.en).chain(placeholders(&text.zh)).flatten();
    let missing = shown.chain(write.and_then(|write| write.once_per.as_deref())).find(|name| !values.contains_key(*name))?;
    Some(format!("the result lacks the field `{missing}`"))
}

fn sample(argument: &ToolArgument) -> Value {
    match argument.kind {
        ToolArgumentType::Code => json!("A0000"),
        ToolArgumentType::Text => json!("test"),
        ToolArgumentType::Integer => json!(1),
        ToolArgumentType::Date => json!(jiff::Timestamp::now().strftime("%Y-%m-%d").to_string()),
        ToolArgumentType::Boolean => json!(false),
        ToolArgumentType::Choice => json!(argument.option.first().map(|option| &option.value)),
    }
}
