//! Refusals that are no fault of their rows: excuses their attempts, reopens rows by result, and remembers hard bounces.
//!
//! The throttle finds a run of refusals that come at once. A run of delivery reports is found here, because a probe cannot tell when
//! it is over: the provider accepts every message.

use super::supervisor::Runner;
use crate::address::Channel;
use crate::data::{Campaign, Data, State};
use crate::error::{Error, Result, text};
use crate::operation::{Request, route};
use crate::row::{Attempt, Outcome, Row, Status, word};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tidegate_feature::Route;
use tidegate_services::wall_ms;
use utoipa::ToSchema;

/// So many refusals in a row are taken for a fault of the account.
pub(super) const RUN_LENGTH: usize = 10;
/// How many of a row's failures an outage excuses. The number itself may be what fails.
pub(super) const EXCUSED_MAX: usize = 3;
/// How many rows to each side are searched for a run of delivery reports.
const NEIGHBOURS_MAX: u32 = 200;
/// The statuses by which a mail server says that a mailbox does not exist or is closed (RFC 3463, RFC 7505).
const HARD_BOUNCES: [&str; 6] = ["5.1.1", "5.1.2", "5.1.3", "5.1.6", "5.1.10", "5.2.1"];

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct CampaignReopening {
    /// `invalid`, `rejected`, `failed` or `unknown_zone`.
    result: Outcome,
}

#[derive(Serialize, ToSchema)]
struct CampaignReopened {
    /// How many rows are pending again.
    reopened: usize,
}

pub(super) fn operations() -> [Route<Runner>; 1] {
    const PATH: &str = "/v1/tenants/{tenant}/campaigns/{campaign}/reopen";
    [route("POST", PATH, "reopenCampaignRows", "Make the rows with a result pending again", reopen).audited("campaign.reopen")]
}

const fn is_refusal(result: Outcome) -> bool {
    matches!(result, Outcome::Invalid | Outcome::Rejected | Outcome::Failed)
}

pub(super) fn excused(row: &Row) -> usize {
    row.attempts.iter().filter(|attempt| attempt.result == Outcome::Unavailable).count()
}

fn is_hard_bounce(attempt: &Attempt) -> bool {
    let mut statuses = attempt.detail.iter().flat_map(|detail| detail.split(|c: char| !c.is_ascii_digit() && c != '.'));
    attempt.result == Outcome::Invalid && statuses.any(|status| HARD_BOUNCES.contains(&status.trim_matches('.')))
}

/// Suppresses the address of an attempt that has bounced for good.
pub(super) fn note_bounce(data: &mut Data, row: &Row, attempt: &Attempt) -> Result<()> {
    match row.addresses.get(usize::from(attempt.address)) {
        Some(address) if is_hard_bounce(attempt) && Channel::of_address(address) == Channel::Email => {
            data.suppress(address, wall_ms())
        }
        _ => Ok(()),
    }
}

/// Takes back a row's refusals that are chosen, with all that followed from them. Says whether there were any.
fn take_back(data: &mut Data, id: u32, number: u32, is_chosen: impl Fn(&Attempt) -> bool) -> Result<bool> {
    let campaign = data.campaign(id)?;
    let Some(mut row) = campaign.row(number).filter(|_| campaign.state != State::Stopped).cloned() else { return Ok(false) };
    let mut has_any = false;
    for attempt in row.attempts.iter_mut().filter(|attempt| is_refusal(attempt.result) && is_chosen(attempt)) {
        if let Some(address) = row.addresses.get(usize::from(attempt.address)).filter(|_| is_hard_bounce(attempt)) {
            data.unsuppress(address);
        }
        attempt.detail.get_or_insert_with(|| format!("The attempt ended as {}.", word(attempt.result)));
        attempt.result = Outcome::Unavailable;
        has_any = true;
    }
    let is_last = has_any && row.attempts.last().is_some_and(|last| last.result == Outcome::Unavailable);
    if is_last && row.status == Status::Done && row.result.is_some_and(is_refusal) {
        make_pending(&mut row);
    }
    let campaign = data.campaign_mut(id)?;
    campaign.update(number, |stored| *stored = row);
    campaign.unfinish();
    Ok(has_any)
}

const fn make_pending(row: &mut Row) {
    row.status = Status::Pending;
    row.result = None;
    row.ended_at = None;
}

/// Does not count an attempt of a run against its row, unless that was done too often.
pub(super) fn excuse(data: &mut Data, id: u32, number: u32, attempt: u32) -> Result<bool> {
    let row = data.campaign(id).ok().and_then(|campaign| campaign.row(number));
    Ok(row.is_some_and(|row| excused(row) < EXCUSED_MAX) && take_back(data, id, number, |own| own.number == attempt)?)
}

/// The rows around this one whose last attempts were refused for the same cause, each with that attempt's number.
fn run_around(campaign: &Campaign, number: u32, cause: &str) -> Vec<(u32, u32)> {
    let last = |number| Some((number, campaign.row(number)?.attempts.last().filter(|last| last.result != Outcome::Unavailable)?));
    let is_alike = |(_, last): &(u32, &Attempt)| is_refusal(last.result) && last.detail.as_deref() == Some(cause);
    let was_sent = |(_, last): &(u32, &Attempt)| last.conversation.is_some();
    let before = (number.saturating_sub(NEIGHBOURS_MAX)..number).rev().filter_map(last).filter(was_sent).take_while(is_alike);
    let after = (number..number + NEIGHBOURS_MAX).filter_map(last).filter(was_sent).take_while(is_alike);
    before.chain(after).map(|(number, last)| (number, last.number)).collect()
}

/// After a delivery report has corrected an attempt: suppresses its address, or pauses the campaign if it completes a run.
pub(super) fn note_report(data: &mut Data, id: u32, row: &Row, attempt: &Attempt) -> Result<()> {
    let Some(cause) = attempt.detail.as_ref().filter(|_| !is_hard_bounce(attempt)) else { return note_bounce(data, row, attempt) };
    let campaign = data.campaign(id)?;
    let run = run_around(campaign, row.number, cause);
    let is_known = campaign.state == State::Paused && campaign.paused_for.as_ref() == Some(cause);
    if run.len() < RUN_LENGTH && !is_known {
        return Ok(());
    }
    for (number, attempt) in run {
        if excuse(data, id, number, attempt)? {
            let campaign = data.campaign_mut(id)?;
            campaign.state = State::Paused;
            campaign.paused_for = Some(cause.clone());
        }
    }
    Ok(())
}

async fn reopen(
    runner: Arc<Runner>,
    request: Request,
    CampaignReopening { result }: CampaignReopening,
) -> Result<CampaignReopened> {
    // Any other attempt reached the customer, or may have, and must go on counting towards the limits.
    if !is_refusal(result) && result != Outcome::UnknownZone {
        let message =
            text("Choose invalid, rejected, failed or unknown_zone.", "请选择 invalid、rejected、failed 或 unknown_zone。");
        return Err(Error::invalid("/result", message));
    }
    let id = request.required("campaign")?;
    let change = move |data: &mut Data| {
        let campaign = data.campaign_mut(id)?;
        if campaign.state == State::Stopped {
            return Err(Error::refused(text("A stopped campaign cannot reopen rows.", "已停止的外呼任务不能重新开放名单。")));
        }
        let rows = campaign.rows().filter(|row| row.status == Status::Done && row.result == Some(result));
        let numbers: Vec<_> = rows.map(|row| row.number).collect();
        for number in &numbers {
            data.campaign_mut(id)?.update(*number, make_pending);
            take_back(data, id, *number, |attempt| attempt.result == result)?;
        }
        Ok(CampaignReopened { reopened: numbers.len() })
    };
    let reopened = runner.parts.store.change(request.tenant, change).await?;
    runner.sync(request.tenant).await;
    Ok(reopened)
}
