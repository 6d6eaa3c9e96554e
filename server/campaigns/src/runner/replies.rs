//! An agent's routes for any customer whom they serve: read what campaigns have for them, close a row, and record an opt-out.

use super::follow_ups::transcript;
use super::preview::script;
use super::reports;
use super::supervisor::Runner;
use super::tenant::{Tenant, busy};
use crate::address::Channel;
use crate::data::{Campaign, Data};
use crate::error::{Error, Result, text};
use crate::operation::{NoBody, NoContent, Request, route};
use crate::row::{Outcome, Row};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use tidegate_channels::{OptOutBy, SentNote, verified_customer};
use tidegate_feature::{Access, Route};
use tidegate_model::call::CallEvent;
use tidegate_model::output::Item;
use tidegate_model::{ConversationId, Millis, Timestamp};
use tidegate_services::wall_ms;
use utoipa::ToSchema;

/// Whom a campaign last wrote to in a conversation.
#[derive(Serialize, ToSchema)]
#[schema(as = CampaignRecipient)]
struct Recipient {
    /// The row's, while it is kept.
    name: Option<String>,
    address: String,
    /// Whether the address is on the do-not-call list.
    opted_out: bool,
}

/// What campaigns have for the customer of a conversation.
#[derive(Serialize, ToSchema)]
struct CampaignCustomer {
    /// What an opt-out would list. Empty if the conversation tells no address.
    addresses: BTreeSet<String>,
    /// Whether there are addresses, and all of them are on the do-not-call list.
    opted_out: bool,
    open_rows: Vec<CampaignOpenRow>,
}

/// A row that may still be called or written to.
#[derive(Serialize, ToSchema)]
struct CampaignOpenRow {
    campaign_id: u32,
    /// The campaign's name.
    campaign: String,
    row: u32,
    name: Option<String>,
    /// With the attributes filled in.
    script: String,
    /// Those that have ended.
    attempts: usize,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct CampaignRowToClose {
    campaign_id: u32,
    row: u32,
}

/// What a conversation tells of its customer.
struct Customer {
    tenant: Tenant,
    /// The last message of a campaign.
    note: Option<SentNote>,
    addresses: BTreeSet<String>,
    /// The id that their site vouches for.
    id: Option<String>,
}

/// A customer may say “never call again” and hang up, in a queue without wrap-up.
const OPT_OUT_AFTER_CALL: Millis = Millis(15 * 60_000);

pub(super) fn operations() -> [Route<Runner>; 4] {
    const RECIPIENT: &str = "/v1/tenants/{tenant}/campaign-replies/{conversation}";
    const CUSTOMER: &str = "/v1/tenants/{tenant}/campaign-replies/{conversation}/customer";
    const CLOSE: &str = "/v1/tenants/{tenant}/campaign-replies/{conversation}/close-row";
    const OPT_OUT: &str = "/v1/tenants/{tenant}/campaign-replies/{conversation}/opt-out";
    [
        route("GET", RECIPIENT, "getCampaignRecipient", "Read whom a campaign wrote to in your conversation", read),
        route("GET", CUSTOMER, "getCampaignCustomer", "Read the addresses and open rows of the customer whom you serve", customer),
        route("POST", CLOSE, "closeCampaignRow", "Close an open row of the customer whom you serve", close)
            .audited("campaign.close_row"),
        route("POST", OPT_OUT, "optOutCampaignRecipient", "Put the customer whom you serve on the do-not-call list", opt_out)
            .audited("campaign.opt_out"),
    ]
    .map(|operation| operation.access(Access::Seat))
}

fn unknown() -> Error {
    Error::not_found(text("You do not serve this conversation.", "您没有在接待此会话。"))
}

impl Customer {
    /// If the agent serves the conversation or is wrapping it up.
    async fn of(runner: &Runner, request: &Request) -> Result<Self> {
        Self::served_within(runner, request, None).await
    }

    /// The same, or if they had a call in it that ended less than `grace` ago.
    async fn served_within(runner: &Runner, request: &Request, grace: Option<Millis>) -> Result<Self> {
        let tenant = runner.tenant(request.tenant);
        let seat = request.seat.ok_or_else(Error::forbidden)?;
        let id =
            u128::from_str_radix(&request.required::<String>("conversation")?, 16).map(ConversationId).map_err(|_| unknown())?;
        tenant.catch_up().await?;
        let asked = tenant.node().query(tenant.id, move |machine| (machine.seat_snapshot(seat), machine.conversation(id)));
        let (desk, conversation) = asked.await.map_err(busy)?;
        let has_claim = desk.is_some_and(|desk| desk.claims.iter().any(|claim| claim.conversation == id));
        if !has_claim && grace.is_none() {
            return Err(unknown());
        }
        let items = transcript(&tenant, id, Timestamp(u64::MAX)).await?;
        let now = tenant.node().cell().log_time();
        let mut since_assigned = items.iter().skip_while(|item| item.item != Item::Assigned { seat });
        let call_end =
            since_assigned.find(|item| matches!(item.item, Item::Call { event: CallEvent::Ended, .. } | Item::Ended { .. }));
        let had_call = items.iter().any(|item| matches!(item.item, Item::Call { .. }));
        let is_recent = had_call && call_end.is_some_and(|end| Some(now.since(end.at)) < grace);
        if !has_claim && !is_recent {
            return Err(unknown());
        }
        // An ended conversation may have left memory. Any line can read the number of its call.
        let line = || {
            tenant.parts.accounts.of(tenant.id).accounts.iter().find(|known| known.channel == Channel::Voice).map(|line| line.id)
        };
        let account = conversation.map(|view| view.account).or_else(|| line().filter(|_| had_call));
        let note = items.iter().rev().find_map(SentNote::read);
        let mut addresses: BTreeSet<_> = note.iter().map(|note| note.to.clone()).collect();
        let can_reach_out = |account: &_| tenant.parts.accounts.of(tenant.id).accounts.iter().any(|known| known.id == *account);
        if let Some(account) = account.filter(can_reach_out) {
            match tenant.route(account).address(id).await {
                Err(cause) if addresses.is_empty() => return Err(busy(cause)),
                address => addresses.extend(address.unwrap_or_default().map(reports::standard)),
            }
        }
        let id = verified_customer(&items).filter(|verified| verified.channel == "web").map(|verified| verified.id);
        Ok(Self { tenant, note, addresses, id })
    }

    fn has_open(&self, row: &Row) -> bool {
        let is_theirs = row.addresses.iter().any(|address| self.addresses.contains(address));
        row.is_pending() && (is_theirs || self.id.is_some() && row.customer == self.id)
    }

    /// Searches the lists, off the serving threads.
    async fn view(self: Arc<Self>) -> Result<CampaignCustomer> {
        let has_data = self.tenant.parts.store.has_data(self.tenant.id);
        let data = if has_data { self.tenant.data().await? } else { Arc::default() };
        let search = move || {
            let mut addresses = self.addresses.clone();
            let mut open_rows = Vec::new();
            for campaign in data.campaigns().filter(|campaign| campaign.counts().pending > 0) {
                for row in campaign.rows().filter(|row| self.has_open(row)) {
                    open_rows.push(CampaignOpenRow::of(campaign, row));
                    // A chat has no address of its own.
                    addresses.extend(row.addresses.iter().filter(|_| self.addresses.is_empty()).cloned());
                }
            }
            let opted_out = !addresses.is_empty() && addresses.iter().all(|address| data.is_listed(address));
            CampaignCustomer { addresses, opted_out, open_rows }
        };
        tokio::task::spawn_blocking(search).await.map_err(Error::internal)
    }
}

impl CampaignOpenRow {
    fn of(campaign: &Campaign, row: &Row) -> Self {
        Self {
            campaign_id: campaign.id,
            campaign: campaign.settings.name.clone(),
            row: row.number,
            name: row.attributes.get("name").cloned(),
            script: script(&campaign.settings.script, row),
            attempts: row.attempts.len(),
        }
    }
}

async fn read(runner: Arc<Runner>, request: Request, _: NoBody) -> Result<Recipient> {
    let Customer { tenant, note, .. } = Customer::of(&runner, &request).await?;
    let note = note.ok_or_else(|| Error::not_found(text("You have no such reply to a campaign.", "您没有这条外呼任务的回复。")))?;
    let row = match note.attempt() {
        Some(attempt) => reports::locate(&tenant, attempt).await?,
        None => None,
    };
    let data = tenant.data().await?;
    let name = row.and_then(|(campaign, row)| data.campaign(campaign).ok()?.row(row)?.attributes.get("name").cloned());
    Ok(Recipient { name, opted_out: data.is_listed(&note.to), address: note.to })
}

async fn customer(runner: Arc<Runner>, request: Request, _: NoBody) -> Result<CampaignCustomer> {
    Arc::new(Customer::of(&runner, &request).await?).view().await
}

async fn close(runner: Arc<Runner>, request: Request, body: CampaignRowToClose) -> Result<NoContent> {
    let customer = Customer::of(&runner, &request).await?;
    let change = move |data: &mut Data| {
        if !data
            .campaign(body.campaign_id)
            .ok()
            .and_then(|campaign| campaign.row(body.row))
            .is_some_and(|row| customer.has_open(row))
        {
            return Err(Error::not_found(text("This customer has no such open row.", "此客户没有这条待处理的名单。")));
        }
        data.campaign_mut(body.campaign_id)?.update(body.row, |row| row.finish(Outcome::Cancelled, wall_ms()));
        Ok(NoContent)
    };
    runner.parts.store.change(request.tenant, change).await
}

pub(super) async fn opt_out(runner: Arc<Runner>, request: Request, _: NoBody) -> Result<NoContent> {
    let customer = Arc::new(Customer::served_within(&runner, &request, Some(OPT_OUT_AFTER_CALL)).await?);
    let CampaignCustomer { addresses, open_rows, .. } = Arc::clone(&customer).view().await?;
    if addresses.is_empty() {
        return Err(Error::refused(text(
            "This conversation has no number or address. Ask a supervisor to add the customer to the do-not-call list.",
            "此会话没有号码或地址，请让主管把客户加入免打扰名单。",
        )));
    }
    for address in addresses {
        let attempt = customer.note.as_ref().filter(|note| note.to == address).and_then(SentNote::attempt);
        reports::opt_out(&customer.tenant, address, OptOutBy::Agent, attempt).await?;
    }
    let change = move |data: &mut Data| {
        for open in open_rows {
            reports::update(data, Some((open.campaign_id, open.row)), |row| {
                if row.is_pending() {
                    row.finish(Outcome::OptedOut, wall_ms());
                }
            });
        }
        Ok(NoContent)
    };
    runner.parts.store.change(request.tenant, change).await
}
