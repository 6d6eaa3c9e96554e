//! What channels report from any node: opt-outs, survey answers and bounces. Each is passed to the leader and stored there.

use super::launch::{hex, is_attempt};
use super::refusals::note_report;
use super::results::RowKey;
use super::spool::{LATE, OptOut};
use super::supervisor::Runner;
use super::tenant::{Tenant, busy, number};
use crate::address::{Channel, normalise};
use crate::data::Data;
use crate::do_not_call::Source;
use crate::error::{ErrorKind, Result};
use crate::operation::{Request, internal};
use crate::row::{Outcome, Row};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_channels::{CampaignRecords, OptOutBy};
use tidegate_feature::Route;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::{ConversationId, Millis, TenantId};
use tidegate_services::wall_ms;

const CAUSE: &str = "cause";
const ANSWER_CHARS_MAX: usize = 1_000;
const UNTRANSCRIBED: &str = "Some of the customer's speech could not be transcribed. It may have been an opt-out.";

type Answers = BTreeMap<String, String>;
type Reply<T> = BoxFuture<Result<T, PortError>>;
/// A conversation's id between nodes. JSON numbers are too small for it.
type Id = [u8; 16];

pub(super) fn operations() -> [Route<Runner>; 6] {
    let opted_out = |runner: Arc<Runner>, request: Request, (address, by, attempt): (String, OptOutBy, Option<Id>)| async move {
        let tenant = runner.tenant(request.tenant);
        opt_out(&tenant, address, by, attempt.map(conversation)).await?;
        if request.optional(LATE)? == Some(true) {
            tenant.expect_opt_outs();
        }
        Ok(())
    };
    [
        internal("opt_out", opted_out),
        internal("opt_in", opt_in),
        internal("is_blocked", is_blocked),
        internal("answers", answers),
        internal("undelivered", undelivered),
        internal("untranscribed", untranscribed),
    ]
}

impl Runner {
    fn report<T: DeserializeOwned>(
        &self,
        tenant: TenantId,
        name: &'static str,
        body: impl Serialize + Send + Sync + 'static,
    ) -> Reply<T> {
        let leader = self.parts.leader.clone();
        reply(async move { leader.call(tenant, name, &body).await })
    }
}

fn reply<T>(call: impl Future<Output = Result<T>> + Send + 'static) -> Reply<T> {
    Box::pin(async move {
        call.await.map_err(|error| match error.kind {
            ErrorKind::NotFound => PortError::Unknown,
            _ => PortError::Busy { retry_after: Millis(1_000) },
        })
    })
}

impl CampaignRecords for Runner {
    fn opt_out(&self, tenant: TenantId, address: String, by: OptOutBy, attempt: Option<ConversationId>) -> Reply<()> {
        let opt_out = OptOut { tenant, address: standard(address), by, attempt: attempt.map(|attempt| attempt.0.to_be_bytes()) };
        let spool = Arc::clone(&self.parts.spool);
        // The task goes on if its caller gives up.
        reply(async move { tokio::spawn(spool.store(opt_out)).await.map_err(busy)? })
    }

    fn opt_in(&self, tenant: TenantId, address: String, id: String) -> Reply<()> {
        self.report(tenant, "opt_in", [standard(address), id])
    }

    fn is_blocked(&self, tenant: TenantId, address: String) -> Reply<bool> {
        if !self.parts.store.has_data(tenant) {
            return Box::pin(std::future::ready(Ok(false)));
        }
        self.report(tenant, "is_blocked", [standard(address)])
    }

    fn undelivered(&self, tenant: TenantId, attempt: ConversationId, is_invalid: bool, cause: String) -> Reply<()> {
        let leader = self.parts.leader.clone();
        reply(
            async move { leader.call_with(tenant, "undelivered", &[(CAUSE, &cause)], &(attempt.0.to_be_bytes(), is_invalid)).await },
        )
    }

    fn untranscribed(&self, tenant: TenantId, attempt: ConversationId) -> Reply<()> {
        self.report(tenant, "untranscribed", [attempt.0.to_be_bytes()])
    }

    fn answers(&self, tenant: TenantId, attempt: ConversationId, answers: Answers) -> Reply<()> {
        self.report(tenant, "answers", (attempt.0.to_be_bytes(), answers))
    }
}

const fn conversation(id: Id) -> ConversationId {
    ConversationId(u128::from_be_bytes(id))
}

/// An address as rows have it.
pub(super) fn standard(address: String) -> String {
    normalise(Channel::of_address(&address), &address, None).unwrap_or(address)
}

/// The row of an attempt. Only a late report has to search the lists.
pub(super) async fn locate(tenant: &Tenant, attempt: ConversationId) -> Result<Option<RowKey>> {
    if !is_attempt(attempt) {
        return Ok(None);
    }
    if let Some(unsettled) = tenant.attempt(attempt).await? {
        return Ok(Some((number(unsettled.key.campaign), unsettled.key.row)));
    }
    let (data, wanted) = (tenant.data().await?, Some(hex(attempt)));
    let search = move || {
        let has_it = |row: &&Row| row.attempts.iter().any(|attempt| attempt.conversation == wanted);
        data.campaigns.values().rev().find_map(|campaign| Some((campaign.id, campaign.rows().find(has_it)?.number)))
    };
    tokio::task::spawn_blocking(search).await.map_err(busy)
}

pub(super) fn update(data: &mut Data, row: Option<RowKey>, change: impl FnOnce(&mut Row)) {
    if let Some((id, row)) = row
        && let Ok(campaign) = data.campaign_mut(id)
    {
        campaign.update(row, change);
    }
}

pub(super) async fn opt_out(tenant: &Tenant, address: String, by: OptOutBy, attempt: Option<ConversationId>) -> Result<()> {
    let row = match attempt {
        // The entry matters more than the row's result.
        Some(attempt) => locate(tenant, attempt).await.unwrap_or_default(),
        None => None,
    };
    let change = move |data: &mut Data| {
        let is_call = row.is_some_and(|(id, _)| data.campaign(id).is_ok_and(|own| own.settings.channel == Channel::Voice));
        let source = match by {
            // START by message must not withdraw what was said in a call.
            OptOutBy::Word | OptOutBy::Provider if !is_call => Source::Word,
            OptOutBy::Agent => Source::Agent,
            _ => Source::OptOut,
        };
        update(data, row, |row| row.finish(Outcome::OptedOut, row.ended_at.unwrap_or_else(wall_ms)));
        data.list(&address, source, wall_ms())
    };
    tenant.process.metrics.opt_outs.add(tenant.parts.store.change(tenant.id, change).await?);
    Ok(())
}

async fn opt_in(runner: Arc<Runner>, request: Request, [address, id]: [String; 2]) -> Result<()> {
    let change = move |data: &mut Data| {
        data.do_not_call.opt_in(&address, &id);
        Ok(())
    };
    runner.parts.store.change(request.tenant, change).await
}

async fn is_blocked(runner: Arc<Runner>, request: Request, [address]: [String; 1]) -> Result<bool> {
    Ok(runner.parts.store.read(request.tenant).await?.is_listed(&address))
}

async fn answers(runner: Arc<Runner>, request: Request, (attempt, answers): (Id, Answers)) -> Result<()> {
    let row = locate(&runner.tenant(request.tenant), conversation(attempt)).await?;
    let change = move |data: &mut Data| {
        let short = |(question, answer): (String, String)| (question, answer.chars().take(ANSWER_CHARS_MAX).collect());
        update(data, row, |row| row.answers.extend(answers.into_iter().map(short)));
        Ok(())
    };
    runner.parts.store.change(request.tenant, change).await
}

async fn locate_stored(tenant: &Tenant, attempt: ConversationId) -> Result<Option<RowKey>> {
    if tenant.attempt(attempt).await?.is_some() {
        return Err(busy("the attempt is not stored yet"));
    }
    locate(tenant, attempt).await
}

async fn untranscribed(runner: Arc<Runner>, request: Request, [attempt]: [Id; 1]) -> Result<()> {
    let (tenant, attempt) = (runner.tenant(request.tenant), conversation(attempt));
    let (row, wanted) = (locate_stored(&tenant, attempt).await?, Some(hex(attempt)));
    let change = move |data: &mut Data| {
        update(data, row, |row| {
            for own in row.attempts.iter_mut().filter(|own| own.conversation == wanted) {
                let detail = own.detail.get_or_insert_with(|| UNTRANSCRIBED.to_owned());
                if !detail.ends_with(UNTRANSCRIBED) {
                    detail.extend([" ", UNTRANSCRIBED]);
                }
            }
        });
        Ok(())
    };
    runner.parts.store.change(tenant.id, change).await
}

/// Corrects the result. The row is not tried again, unless the report is one of a run.
async fn undelivered(runner: Arc<Runner>, request: Request, (attempt, is_invalid): (Id, bool)) -> Result<()> {
    let (tenant, attempt) = (runner.tenant(request.tenant), conversation(attempt));
    let Some((id, number)) = locate_stored(&tenant, attempt).await? else { return Ok(()) };
    let wanted = Some(hex(attempt));
    let cause = request.optional::<String>(CAUSE)?;
    let result = if is_invalid { Outcome::Invalid } else { Outcome::Failed };
    let is_sent = |result| matches!(result, Outcome::Sent | Outcome::Lost);
    let change = move |data: &mut Data| {
        let Some(mut row) = data.campaign(id).ok().and_then(|campaign| campaign.row(number)).cloned() else { return Ok(()) };
        let Some(at) = row.attempts.iter().position(|own| own.conversation == wanted && is_sent(own.result)) else { return Ok(()) };
        row.attempts[at].result = result;
        row.attempts[at].detail = cause;
        if at + 1 == row.attempts.len() && row.result.is_some_and(is_sent) {
            row.result = Some(result);
        }
        data.campaign_mut(id)?.update(number, |stored| stored.clone_from(&row));
        note_report(data, id, &row, &row.attempts[at])
    };
    runner.parts.store.change(tenant.id, change).await
}
