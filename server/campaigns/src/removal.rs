//! Removes personal data from campaigns: the rows of an erased customer, and rows whose retention has ended.

use super::accounts::Accounts;
use super::address::Channel;
use super::data::{Campaign, Data};
use super::error::{Language, Result};
use super::leader::Calls;
use super::operation::{Request, internal};
use super::routes::Routes;
use super::row::Row;
use super::store::Store;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::ids;
use tidegate_feature::Route;
use tidegate_http::Problem;
use tidegate_model::port::{BoxFuture, Ingress as _};
use tidegate_model::{ConversationId, CustomerId, Millis, TenantId, Timestamp};
use tidegate_people::Removal;
use tidegate_services::{ErasedRecords, no_leader, problem, wall_ms};

const ERASE: &str = "eraseRows";
pub(super) const REMOVE: &str = "removeRows";
const DAY_MS: u64 = 86_400_000;
const RETENTION: Millis = Millis(365 * DAY_MS);
/// How soon a node drops the rows of a tenant that it no longer leads.
const SWEEP: Duration = Duration::from_secs(1);
const EXPIRE_EVERY: Millis = Millis(600_000);

/// Customer ids, and conversations in hexadecimal.
type Whose = (HashSet<u64>, HashSet<String>);

pub(super) fn operations() -> Vec<Route<Routes>> {
    vec![internal(ERASE, erase), internal(REMOVE, remove)]
}

/// Has the leader erase the rows of these customers and conversations.
pub(super) fn erase_rows(
    leader: Calls,
    tenant: TenantId,
    customers: &[CustomerId],
    conversations: &[ConversationId],
) -> BoxFuture<Result<ErasedRecords, Problem>> {
    let whose: Whose =
        (customers.iter().map(|id| id.0).collect(), conversations.iter().map(|id| format!("{:032x}", id.0)).collect());
    Box::pin(async move {
        let rows: Vec<Vec<String>> =
            leader.call(tenant, ERASE, &whose).await.map_err(|error| problem(&error, Language::English))?;
        Ok(rows.iter().map(|row| row.iter().flat_map(|id| u128::from_str_radix(id, 16)).map(ConversationId).collect()).collect())
    })
}

fn conversations(row: &Row) -> impl Iterator<Item = &String> {
    row.attempts.iter().flat_map(|attempt| &attempt.conversation)
}

/// Whom a row's messages went to. A provider's message is copied into the recipient's own thread, not the attempt's conversation.
fn recipients(tenant: TenantId, channel: Channel, row: &Row) -> Vec<CustomerId> {
    let used = row.attempts.iter().filter_map(|attempt| row.addresses.get(usize::from(attempt.address)));
    used.filter(|_| !matches!(channel, Channel::Voice | Channel::Email))
        .map(|address| channel.customer_at(tenant, address))
        .collect()
}

fn is_theirs(tenant: TenantId, channel: Channel, row: &Row, whose: &Whose) -> bool {
    let is_named = |subject: &String| whose.0.contains(&ids::customer(tenant, subject).0);
    row.customer_ids(tenant).any(|id| whose.0.contains(&id.0))
        || row.addresses.iter().any(is_named)
        || row.addresses.iter().any(|address| whose.0.contains(&channel.customer_at(tenant, address).0))
        || !row.addresses.is_empty() && conversations(row).chain(&row.source_conversation).any(|id| whose.1.contains(id))
}

/// Returns the conversations of each erased row.
async fn erase(routes: Arc<Routes>, Request { tenant, .. }: Request, whose: Whose) -> Result<Vec<Vec<String>>> {
    let find = move |data: &Data| {
        let rows = data.campaigns().flat_map(|campaign| campaign.rows().map(move |row| (campaign, row)));
        let theirs = rows.filter(|(campaign, row)| is_theirs(tenant, campaign.settings.channel, row, &whose));
        Ok(theirs
            .map(|(campaign, row)| (campaign.id, row.number, recipients(tenant, campaign.settings.channel, row)))
            .collect::<Vec<_>>())
    };
    let found = routes.store.compute(tenant, find).await?;
    // An attempt is in its row only once it has ended.
    let under_way = routes.cells.of(tenant).query(tenant, |machine| tidegate_core::tenant::campaigns(machine, Timestamp(0))).await;
    let under_way: Vec<_> = under_way.map_err(|_| no_leader())?.into_iter().flat_map(|it| it.attempts).collect();
    let mut rows = Vec::new();
    for (id, number, recipients) in found {
        let own = under_way.iter().filter(|attempt| (attempt.key.campaign.0, attempt.key.row) == (id.into(), number));
        let mut others: Vec<_> = own.map(|attempt| attempt.conversation).collect();
        for customer in recipients {
            others.extend(routes.cells.of(tenant).conversations_of(tenant, customer).await.map_err(|_| no_leader())?);
        }
        rows.push((id, number, others));
    }
    let erase = move |data: &mut Data| {
        let mut erased = Vec::new();
        for (id, number, others) in rows {
            let Ok(campaign) = data.campaign_mut(id) else { continue };
            campaign.update(number, |row| {
                erased.push(conversations(row).cloned().chain(others.iter().map(|id| format!("{:032x}", id.0))).collect());
                row.erase(wall_ms());
            });
        }
        Ok(erased)
    };
    routes.store.change(tenant, erase).await
}

/// Erases the rows that a removal names, and counts them.
async fn remove(routes: Arc<Routes>, Request { tenant, .. }: Request, removal: Removal) -> Result<usize> {
    let is_named = move |campaign: &Campaign, row: &Row| match removal {
        Removal::CampaignRow { campaign: id, row: number } => campaign.id == id && row.number == number,
        Removal::RowsAt { address, from_ms, until_ms } => {
            let is_it = |text: &String| campaign.settings.channel.customer_at(tenant, text).0 == address;
            (from_ms..=until_ms).contains(&row.added_at) && row.addresses.iter().any(is_it)
        }
        _ => false,
    };
    let find = move |data: &Data| {
        let rows = data.campaigns().flat_map(|campaign| campaign.rows().map(move |row| (campaign, row)));
        Ok(rows
            .filter(|(campaign, row)| is_named(campaign, row))
            .map(|(campaign, row)| (campaign.id, row.number))
            .collect::<Vec<_>>())
    };
    let found = routes.store.compute(tenant, find).await?;
    let erase = move |data: &mut Data| {
        for (id, number) in &found {
            data.campaign_mut(*id)?.update(*number, |row| row.erase(wall_ms()));
        }
        Ok(found.len())
    };
    routes.store.change(tenant, erase).await
}

pub(super) fn expire(data: &mut Data, tenants_retention: Option<Millis>, now: Timestamp) -> Result<()> {
    for campaign in data.clone().campaigns() {
        let own = campaign.settings.retention_days.map(|days| Millis(u64::from(days) * DAY_MS));
        let kept = own.or(tenants_retention).unwrap_or(RETENTION);
        let mut old = campaign.rows().filter(|row| row.ended_at.is_some_and(|at| now.since(Timestamp(at)) > kept)).peekable();
        if old.peek().is_some() {
            let changed = data.campaign_mut(campaign.id)?;
            old.for_each(|row| changed.expire(row.number));
        }
    }
    Ok(())
}

/// Runs until it is dropped. `clock` gives the time by which data expires.
pub(super) async fn run(store: Arc<Store>, accounts: Arc<Accounts>, clock: impl Fn() -> Timestamp) {
    let mut expired_at = HashMap::new();
    loop {
        for tenant in store.tenants() {
            let (now, retention) = (clock(), accounts.of(tenant).retention);
            let leads = store.cached(tenant).is_some() || store.deciding_term(tenant).is_ok();
            if leads && expired_at.get(&tenant).is_none_or(|at| now.since(*at) >= EXPIRE_EVERY) {
                expired_at.insert(tenant, now);
                if let Err(error) = store.change(tenant, move |data| expire(data, retention, now)).await {
                    tracing::debug!(%tenant, "old rows of campaigns are removed later: {error}");
                }
            }
        }
        tokio::time::sleep(SWEEP).await;
    }
}
