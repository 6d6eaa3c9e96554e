//! An agent's routes for a campaign call: read the row, dial or skip a preview, and record an opt-out.

use super::launch::{Launch, end, is_attempt};
use super::run::permits;
use super::supervisor::{Runner, Worker};
use super::tenant::{Tenant, Thread, busy, number};
use super::{replies, reports};
use crate::data::{Campaign, Data};
use crate::error::{Error, ErrorKind, Result, Text, text};
use crate::operation::{NoBody, NoContent, Request, route};
use crate::row::{Outcome, Row};
use crate::schedule::{Next, Wait};
use crate::settings::Mode;
use serde::Serialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::{NotStarted, OptOutBy, fill_placeholders};
use tidegate_feature::{Access, Route};
use tidegate_model::campaign::{Attempt, AttemptAct, AttemptResult, AttemptStage};
use tidegate_model::{ConversationId, SeatId, output};
use tidegate_services::no_leader;
use tokio::time::{Instant, sleep};
use utoipa::ToSchema;

/// How long Dial waits for room on the trunk.
const ROOM_WITHIN: Duration = Duration::from_secs(3);

/// A campaign call as its agent sees it.
#[derive(Serialize, ToSchema)]
#[schema(as = CampaignCall)]
struct Call {
    /// The campaign's name.
    campaign: String,
    mode: Mode,
    row: u32,
    name: Option<String>,
    address: String,
    attributes: BTreeMap<String, String>,
    /// With the attributes filled in.
    script: String,
    /// From 1.
    attempt: u16,
    /// Whether it is a preview that waits for Dial or Skip.
    can_dial: bool,
    /// Whether the address is on the do-not-call list.
    opted_out: bool,
}

pub(super) fn operations() -> [Route<Runner>; 4] {
    [
        route(
            "GET",
            "/v1/tenants/{tenant}/campaign-calls/{conversation}",
            "getCampaignCall",
            "Read the row of your campaign call",
            read,
        ),
        route("POST", "/v1/tenants/{tenant}/campaign-calls/{conversation}/dial", "dialCampaignCall", "Dial your preview", dial)
            .audited("campaign.dial"),
        route("POST", "/v1/tenants/{tenant}/campaign-calls/{conversation}/skip", "skipCampaignCall", "Skip your preview", skip)
            .audited("campaign.skip"),
        route(
            "POST",
            "/v1/tenants/{tenant}/campaign-calls/{conversation}/opt-out",
            "optOutCampaignCall",
            "Put the number of your call on the do-not-call list",
            opt_out,
        )
        .audited("campaign.opt_out"),
    ]
    .map(|operation| operation.access(Access::Seat))
}

fn unknown() -> Error {
    Error::not_found(text("You have no such campaign call.", "您没有这通外呼。"))
}

fn no_preview() -> Error {
    Error::refused(text("This call was already dialled, skipped or withdrawn.", "这通外呼已拨出、已跳过或已撤回。"))
}

/// The attempt, if the agent is offered it, is in the call or is wrapping it up.
async fn own(runner: &Runner, request: &Request) -> Result<(Tenant, Attempt, SeatId)> {
    let (tenant, seat) = (runner.tenant(request.tenant), request.seat.ok_or_else(Error::forbidden)?);
    let id = u128::from_str_radix(&request.required::<String>("conversation")?, 16).ok().map(ConversationId);
    let id = id.filter(|id| is_attempt(*id)).ok_or_else(unknown)?;
    let attempt = tenant.attempt(id).await?.ok_or_else(unknown)?;
    let asked = tenant.node().query(tenant.id, move |machine| (machine.call(id), machine.seat_snapshot(seat)));
    let (call, desk) = asked.await.map_err(busy)?;
    let has_claim = desk.is_some_and(|desk| desk.claims.iter().any(|claim| claim.conversation == id));
    let is_own = attempt.seat == seat || has_claim || call.is_some_and(|call| call.agent(seat).is_some());
    if is_own { Ok((tenant, attempt, seat)) } else { Err(unknown()) }
}

fn row_of<'a>(data: &'a Data, attempt: &Attempt) -> Result<(&'a Campaign, &'a Row, &'a String)> {
    let campaign = data.campaign(number(attempt.key.campaign))?;
    let row = campaign.row(attempt.key.row).ok_or_else(unknown)?;
    Ok((campaign, row, row.addresses.get(usize::from(attempt.key.address)).ok_or_else(unknown)?))
}

async fn read(runner: Arc<Runner>, request: Request, _: NoBody) -> Result<Call> {
    let (tenant, attempt, _) = own(&runner, &request).await?;
    let data = tenant.data().await?;
    let (campaign, row, address) = row_of(&data, &attempt)?;
    Ok(Call {
        campaign: campaign.settings.name.clone(),
        mode: campaign.settings.mode,
        row: row.number,
        name: row.attributes.get("name").cloned(),
        address: address.clone(),
        attributes: row.attributes.clone(),
        script: script(&campaign.settings.script, row),
        attempt: attempt.key.attempt,
        can_dial: attempt.stage == AttemptStage::Preview,
        opted_out: data.is_listed(address),
    })
}

/// A placeholder without a value stays as it is written.
pub(super) fn script(written: &str, row: &Row) -> String {
    let mut values = row.attributes.clone();
    for (name, _) in written.split('{').skip(1).filter_map(|rest| rest.split_once('}')) {
        let placeholder = format!("{{{name}}}");
        if fill_placeholders(&placeholder, &values, str::to_owned).is_err() {
            values.insert(name.trim().to_owned(), placeholder);
        }
    }
    fill_placeholders(written, &values, str::to_owned).unwrap_or_else(|_| written.to_owned())
}

async fn dial(runner: Arc<Runner>, request: Request, _: NoBody) -> Result<NoContent> {
    let (tenant, attempt, seat) = own(&runner, &request).await?;
    let until = Instant::now() + ROOM_WITHIN;
    loop {
        let placed = tokio::spawn(place(runner.worker(tenant.id), attempt.conversation, seat));
        let why = match placed.await.map_err(Error::internal)?? {
            None => return Ok(NoContent),
            Some(NotStarted::Limited(time)) if Instant::now() + time < until => {
                sleep(time).await;
                continue;
            }
            Some(NotStarted::Limited(_)) => text("All lines are busy. Try again in a moment.", "线路全忙，请稍后重试。"),
            Some(NotStarted::AddressBusy) => {
                text("This customer is on another call. Try again later.", "此客户正在另一通电话中，请稍后重试。")
            }
            Some(NotStarted::OptedOut) => forbidden(Some(Next::Finish(Outcome::OptedOut))),
            Some(NotStarted::Unavailable(cause) | NotStarted::Invalid(cause)) => {
                text(format!("The call cannot be placed: {cause}"), format!("无法拨出：{cause}"))
            }
        };
        return Err(Error::refused(why));
    }
}

/// Gives the channel's objection, if it has one. A rule's objection withdraws the preview.
async fn place(worker: Arc<Worker>, conversation: ConversationId, seat: SeatId) -> Result<Option<NotStarted>> {
    let (tenant, dialler) = (&worker.tenant, worker.dialler.lock().await);
    let attempt = tenant.attempt(conversation).await?.filter(|now| now.stage == AttemptStage::Preview).ok_or_else(no_preview)?;
    let (dialler, key) = (dialler.as_ref().ok_or_else(no_leader)?, attempt.key);
    let run = dialler.runs.get(&number(key.campaign)).ok_or_else(no_preview)?;
    let mut next = run.recheck(tenant, &dialler.ledger, key);
    if permits(next, key) {
        let (campaign, row, _) = row_of(&dialler.data, &attempt)?;
        match Launch::prepare(tenant, (&campaign.settings, &run.rules), row, key, conversation).await {
            Err(why) => return Ok(Some(why)),
            Ok(launch) if launch.thread.account != attempt.account || run.pacing.mode != attempt.mode => next = None,
            Ok(launch) => {
                tenant.confirm_lead().await?;
                step(tenant, &attempt, "dial", AttemptAct::Dial { seat, node: tenant.me() }).await?;
                run.start(tenant, &dialler.ledger, launch);
                return Ok(None);
            }
        }
    }
    tokio::spawn(end(tenant.clone(), Thread::of(&attempt), AttemptResult::Cancelled));
    Err(Error::refused(forbidden(next)))
}

fn forbidden(next: Option<Next>) -> Text {
    match next {
        Some(Next::Finish(Outcome::DoNotCall | Outcome::OptedOut)) => {
            text("This number is on the do-not-call list.", "此号码在免打扰名单中。")
        }
        Some(Next::Attempt { wait: Some(Wait::Hours), .. }) => {
            text("It is outside this customer's calling hours.", "当前不在此客户的允许外呼时段内。")
        }
        _ => text("The campaign or the row has changed, so this call was withdrawn.", "外呼任务或名单已更改，这通外呼已撤回。"),
    }
}

async fn step(tenant: &Tenant, attempt: &Attempt, name: &str, act: AttemptAct) -> Result<NoContent> {
    match tenant.step(Thread::of(attempt), name, act, "").await.map_err(busy)? {
        output::Outcome::Done { .. } => Ok(NoContent),
        _ => Err(no_preview()),
    }
}

async fn skip(runner: Arc<Runner>, request: Request, _: NoBody) -> Result<NoContent> {
    let (tenant, attempt, seat) = own(&runner, &request).await?;
    step(&tenant, &attempt, "skip", AttemptAct::Skip { seat }).await
}

async fn opt_out(runner: Arc<Runner>, request: Request, _: NoBody) -> Result<NoContent> {
    let (tenant, attempt, _) = match own(&runner, &request).await {
        // The customer may have called back.
        Err(error) if error.kind == ErrorKind::NotFound => return replies::opt_out(runner, request, NoBody).await,
        own => own?,
    };
    let address = row_of(&*tenant.data().await?, &attempt)?.2.clone();
    reports::opt_out(&tenant, address, OptOutBy::Agent, Some(attempt.conversation)).await.map(|()| NoContent)
}
