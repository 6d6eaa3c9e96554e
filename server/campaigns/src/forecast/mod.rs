//! Forecasts of campaigns: the route that predicts one, and the running ones for the look-ahead.

mod answer;
mod estimate;
mod pace;
mod predict;
mod sample;

use super::accounts::Accounts;
use super::data::{Campaign, Data, State};
use super::error::{Error, Result, text};
use super::leader::Calls;
use super::operation::{READERS, Request, internal, route};
use super::store::Store;
use answer::{Answer, Stated};
use predict::Subject;
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_core::Pacer;
use tidegate_core::tenant::campaign_pacer;
use tidegate_feature::Route;
use tidegate_http::Problem;
use tidegate_model::campaign::CampaignId;
use tidegate_model::port::BoxFuture;
use tidegate_model::{TenantId, Timestamp};
use tidegate_router::node::{Cells, NodeHandle};
use tidegate_sim::ahead::{LiveCampaign, Snapshot};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

const RUNNING: &str = "runningCampaigns";

/// Work on a tenant's snapshot. Its second argument says whether there is still time, and somebody waiting.
pub type Simulation = Box<dyn FnOnce(Snapshot, &dyn Fn() -> bool) + Send>;

/// Runs a [`Simulation`] on a copy of a tenant's live state, and holds the permit meanwhile.
pub type LookAhead =
    Box<dyn Fn(NodeHandle, TenantId, OwnedSemaphorePermit, Simulation) -> BoxFuture<Result<(), Problem>> + Send + Sync>;

pub(super) struct Forecasts {
    store: Arc<Store>,
    accounts: Arc<Accounts>,
    cells: Cells,
    look_ahead: LookAhead,
    turn: Arc<Semaphore>,
}

/// A tenant's campaigns at one instant.
struct Copied {
    tenant: TenantId,
    data: Arc<Data>,
    accounts: Arc<Accounts>,
    pacers: BTreeMap<u32, Pacer>,
}

pub(super) fn operations() -> Vec<Route<Forecasts>> {
    let (path, summary) = (
        "/v1/tenants/{tenant}/campaigns/{campaign}/forecast",
        "Predict a campaign's finish time and its effect on inbound contacts",
    );
    vec![route("POST", path, "forecastCampaign", summary, forecast).access(READERS).optional_body(), internal(RUNNING, running)]
}

/// The running campaigns of a tenant at a real time, from the leader.
pub(super) async fn running_campaigns(leader: Calls, tenant: TenantId, now: Timestamp) -> Vec<LiveCampaign> {
    let running = leader.call(tenant, RUNNING, &now.0).await;
    running.inspect_err(|error| tracing::warn!("the forecast lacks the running campaigns: {error}")).unwrap_or_default()
}

async fn forecast(state: Arc<Forecasts>, request: Request, stated: Stated) -> Result<Answer> {
    let (tenant, id) = (request.tenant, request.required("campaign")?);
    stated.check()?;
    let copied = state.copy(tenant).await?;
    copied.data.campaign(id)?;
    let busy = |_| Error::busy(text("Another forecast is running. Try again in a moment.", "正在进行另一项预测，请稍后重试。"));
    let permit = Arc::clone(&state.turn).try_acquire_owned().map_err(busy)?;
    let (sender, receiver) = oneshot::channel();
    let work: Simulation = Box::new(move |mut snapshot, goes_on| {
        snapshot.campaigns = copied.running(Some(id), snapshot.now.0);
        let others: Vec<_> = copied.subjects(Some(id)).collect();
        let campaign = copied.data.campaign(id);
        let _caller_gone =
            sender.send(campaign.and_then(|campaign| copied.subject(campaign).predict(snapshot, &others, &stated, goes_on)));
    });
    (state.look_ahead)(state.cells.of(tenant).clone(), tenant, permit, work).await.map_err(unavailable)?;
    receiver.await.map_err(unavailable)?
}

async fn running(state: Arc<Forecasts>, request: Request, now_ms: u64) -> Result<Vec<LiveCampaign>> {
    let copied = state.copy(request.tenant).await?;
    tokio::task::spawn_blocking(move || copied.running(None, now_ms)).await.map_err(Error::internal)
}

fn unavailable(cause: impl std::fmt::Debug) -> Error {
    tracing::warn!(?cause, "a campaign cannot be forecast");
    Error::busy(text("The forecast is not available now. Try again later.", "暂时无法预测，请稍后重试。"))
}

impl Forecasts {
    pub(super) fn new(store: Arc<Store>, accounts: Arc<Accounts>, cells: Cells, look_ahead: LookAhead) -> Self {
        Self { store, accounts, cells, look_ahead, turn: Arc::new(Semaphore::new(1)) }
    }

    async fn copy(&self, tenant: TenantId) -> Result<Copied> {
        let data = self.store.read(tenant).await?;
        let ids: Vec<u32> = data.campaigns().map(|campaign| campaign.id).collect();
        let pacers = self.cells.of(tenant).query(tenant, move |tenant| {
            ids.iter().filter_map(|id| Some((*id, campaign_pacer(tenant, CampaignId((*id).into()))?))).collect()
        });
        Ok(Copied { tenant, data, accounts: Arc::clone(&self.accounts), pacers: pacers.await.map_err(unavailable)? })
    }
}

impl Copied {
    fn subject<'a>(&'a self, campaign: &'a Campaign) -> Subject<'a> {
        let account = self.accounts.find(self.tenant, &campaign.settings.account);
        let throughput = account.map(|account| account.throughput).unwrap_or_default();
        Subject { data: &self.data, campaign, pacer: self.pacers.get(&campaign.id).cloned().unwrap_or_default(), throughput }
    }

    /// The running campaigns.
    fn subjects(&self, except: Option<u32>) -> impl Iterator<Item = Subject<'_>> {
        let running = self.data.campaigns().filter(move |campaign| campaign.state == State::Running && Some(campaign.id) != except);
        running.map(|campaign| self.subject(campaign))
    }

    fn running(&self, except: Option<u32>, now_ms: u64) -> Vec<LiveCampaign> {
        self.subjects(except).filter_map(|subject| subject.next_hour(now_ms)).collect()
    }
}
