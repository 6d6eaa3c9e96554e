//! Tests an account's settings against its provider, without sending a message.
//!
//! It fetches the profile's `[token]` and makes its `[send.test]` call. A profile with neither is only connected to.

use super::channel::{ANSWER_BYTES_MAX, request};
use super::machine::Machine;
use super::profile::{CallForm, Means};
use super::send::{ApiRequest, Judged, Outcome};
use super::template::Scope;
use crate::channel::TestStep;
use crate::problem::clip;
use crate::provider::PATIENCE;
use crate::provider::http::{Answered, Caller};
use axum::http::Uri;
use tidegate_http::Egress;

pub(crate) async fn test(machine: &Machine, egress: Egress) -> Vec<TestStep> {
    let Some(sending) = machine.profile().sending() else {
        return vec![TestStep::new("profile", Ok("this profile sends no replies, so nothing was called".to_owned()))];
    };
    let (caller, mut steps) = (Caller::within(PATIENCE, egress.clone()), Vec::new());
    if sending.token.is_some() {
        let has_token = |answer: &Answered| machine.token(answer.status.as_u16(), &answer.headers, &answer.body).is_some();
        steps.push(TestStep::new("access token", ask(machine, &caller, machine.token_call(), has_token).await));
    }
    if let Some(test) = &sending.test {
        let is_accepted = |answer: &Answered| matches!(judge(machine, answer), Judged { outcome: Outcome::Sent, code: None, .. });
        let call = test.fill(&Scope::of(machine.account()));
        steps.push(TestStep::new("credentials", ask(machine, &caller, call, is_accepted).await));
    }
    if steps.is_empty() {
        steps.push(TestStep::new("connection", connect(address(machine, &sending.call), &egress).await));
    }
    steps
}

/// The hosts that an account's calls go to, as far as its profile and settings say.
pub(crate) fn hosts(machine: &Machine) -> Vec<String> {
    let (profile, mut calls) = (machine.profile(), Vec::new());
    calls.extend(profile.media.iter().map(|step| &step.call));
    if let Some(sending) = profile.sending() {
        calls.extend(
            [Some(&sending.call), sending.token.as_ref().map(|token| &token.call), sending.test.as_ref()].into_iter().flatten(),
        );
        calls.extend(sending.routes.iter().map(|route| &route.call));
        calls.extend(sending.files.iter().flat_map(|rule| &rule.calls).map(|step| &step.call));
    }
    let host = |call| Some(machine.account().redact(address(machine, call)?.host()?));
    let mut hosts: Vec<_> = calls.into_iter().filter_map(host).collect();
    hosts.sort_unstable();
    hosts.dedup();
    hosts
}

/// Where a call goes, unless a callback or a response decides that.
fn address(machine: &Machine, call: &CallForm) -> Option<Uri> {
    let words =
        ["customer", "text", "id", "receipt", "token", "media", "next", "file_kind", "file_name", "file_type", "file_extension"]
            .map(|word| (word, "0"));
    let url: Uri = call.url.text(&Scope { words: &words, ..Scope::of(machine.account()) })?.parse().ok()?;
    url.scheme().is_some().then_some(url)
}

fn judge(machine: &Machine, answer: &Answered) -> Judged {
    machine.judge_by(&[], answer.status.as_u16(), &answer.headers, &answer.body)
}

async fn ask(
    machine: &Machine,
    caller: &Caller,
    call: Option<ApiRequest>,
    is_accepted: impl Fn(&Answered) -> bool,
) -> Result<String, String> {
    let call = request(call.ok_or("cannot build the request; check the account's settings")?).map_err(|error| error.to_string())?;
    let answer = caller.call(call, ANSWER_BYTES_MAX).await.map_err(|error| machine.account().redact(&error.to_string()))?;
    if is_accepted(&answer) {
        return Ok("the provider accepted the account's credentials".to_owned());
    }
    let Judged { outcome, code, .. } = judge(machine, &answer);
    let cause = match outcome {
        Outcome::Not { means: Means::Busy, .. } | Outcome::Unknown => "the provider is busy or failing; try again later",
        _ if answer.status.is_redirection() => "the provider answered with a redirect, which is not followed; check the address",
        _ => "the provider refused the account; check its ids and secrets, its permissions, and the provider's IP allow-list",
    };
    let code = clip(&machine.account().redact(code.as_deref().unwrap_or("none")));
    Err(format!("{cause} (HTTP {}, code {code})", answer.status.as_u16()))
}

async fn connect(url: Option<Uri>, egress: &Egress) -> Result<String, String> {
    let Some(url) = url else { return Err("the address for replies is not a URL; check the account's settings".to_owned()) };
    let port = url.port_u16().unwrap_or(if url.scheme_str() == Some("https") { 443 } else { 80 });
    match tokio::time::timeout(PATIENCE, tidegate_http::connect(egress, url.host().unwrap_or_default(), port)).await {
        Ok(Ok(_)) => Ok("the provider is reachable; this profile cannot check the secrets without sending a message".to_owned()),
        Ok(Err(error)) => Err(format!("cannot connect to the provider: {error}")),
        Err(_) => Err("cannot connect to the provider: timed out".to_owned()),
    }
}
