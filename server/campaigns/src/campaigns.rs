//! [`Campaigns`]: the feature, with its routes, its jobs and its part in an erasure.

use crate::accounts::{Account, Accounts, Available};
use crate::data::{self, Data};
use crate::error::Language;
use crate::forecast::{self, Forecasts, LookAhead};
use crate::leader::Calls;
use crate::lists::{self, Lists};
use crate::routes::{self, Routes};
use crate::runner::{self, Runner};
use crate::store::Store;
use crate::{do_not_call, removal};
use serde_json::Value;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use tidegate_channels::{CampaignRecords, provider};
use tidegate_feature::{Job, JobRunner, Route, RouteGroup};
use tidegate_http::Problem;
use tidegate_model::port::BoxFuture;
use tidegate_model::{ConversationId, CustomerId, Millis, TenantId, Timestamp};
use tidegate_people::Removal;
use tidegate_router::node::Cells;
use tidegate_services::{Context, ErasedRecords, Feature, problem};
use tidegate_sim::ahead::LiveCampaign;

/// A node's part.
pub struct Campaigns {
    leader: Calls,
    routes: Arc<Routes>,
    lists: Arc<Lists>,
    forecasts: Arc<Forecasts>,
}

impl Campaigns {
    /// Call it within the runtime. `directory` is the data directory of a running node.
    pub fn new(context: &Context, look_ahead: LookAhead, directory: Option<PathBuf>) -> Arc<Self> {
        let store = Store::new(context);
        let leader = Calls(Arc::clone(&context.leader));
        let accounts = Arc::new(Accounts::default());
        let cells = context.cells.clone();
        let epoch = Arc::clone(&context.epoch);
        let runner = Runner::new(runner::Parts {
            store: store.clone(),
            leader: leader.clone(),
            spool: runner::Spool::open(directory, &context.secret, leader.clone()),
            accounts: accounts.clone(),
            cells: cells.clone(),
            senders: Arc::clone(&context.senders),
            forms: Arc::clone(&context.forms),
            public_url: context.public_url.clone(),
            epoch: epoch.clone(),
        });
        measure_limits(&cells, &store);
        Arc::new(Self {
            leader,
            forecasts: Arc::new(Forecasts::new(store.clone(), accounts.clone(), cells.clone(), look_ahead)),
            lists: Arc::new(Lists { store: store.clone(), accounts: accounts.clone(), api: context.api.clone() }),
            routes: Arc::new(Routes { store, accounts, runner, cells, epoch }),
        })
    }

    /// Where channels report opt-outs and answers.
    pub fn records(&self) -> Weak<dyn CampaignRecords> {
        Arc::<Runner>::downgrade(&self.routes.runner)
    }

    /// Gives the look-ahead a tenant's running campaigns at a real time.
    pub fn running(&self) -> impl Fn(TenantId, Timestamp) -> BoxFuture<Vec<LiveCampaign>> + Clone + Send + Sync + use<> {
        let leader = self.leader.clone();
        move |tenant, now| Box::pin(forecast::running_campaigns(leader.clone(), tenant, now))
    }

    /// Replaces what a tenant's campaigns can use. Each account comes with its channel's section and its settings. `retention` is that
    /// of messages.
    pub fn set_resources<'a>(
        &self,
        tenant: TenantId,
        accounts: impl Iterator<Item = (&'a str, &'a provider::Account, &'a Value)>,
        forms: Vec<String>,
        retention: Option<Millis>,
    ) {
        let accounts = accounts.filter_map(|(section, account, settings)| Account::new(section, account, settings)).collect();
        self.lists.accounts.set(tenant, Available { accounts, forms, retention });
    }
}

impl Feature for Campaigns {
    fn routes() -> RouteGroup<Self> {
        fn of<S: Send + Sync + 'static>(routes: Vec<Route<S>>, part: fn(&Campaigns) -> Arc<S>) -> Vec<Route<Campaigns>> {
            routes.into_iter().map(|route| route.within(part)).collect()
        }
        let routes = [
            of(routes::operations(), |all| Arc::clone(&all.routes)),
            of(removal::operations(), |all| Arc::clone(&all.routes)),
            of(lists::operations(), |all| Arc::clone(&all.lists)),
            of(runner::operations(), |all| Arc::clone(&all.routes.runner)),
            of(forecast::operations(), |all| Arc::clone(&all.forecasts)),
        ];
        RouteGroup::new(routes.into_iter().flatten())
            .with_tag("campaigns", "Outbound campaigns, their rows and the do-not-call list. Texts follow `Accept-Language`.")
    }

    fn jobs(self: Arc<Self>, context: &Context) -> Vec<Job> {
        let state = (Arc::clone(&self.routes.runner), context.caught_up.clone(), context.monitor.clone());
        let run = Job::new("campaigns", state, |(runner, mut caught_up, monitor)| async move {
            if caught_up.wait_for(|is_so| *is_so).await.is_ok() {
                tokio::join!(runner.deliver_opt_outs(), Arc::clone(&runner).run(JobRunner::new(&monitor)));
            }
        });
        let state = (Arc::clone(&self.lists), context.caught_up.clone(), Arc::clone(&context.retention_clock));
        let expire = Job::new("campaign-retention", state, |(lists, mut caught_up, clock)| async move {
            if caught_up.wait_for(|is_so| *is_so).await.is_ok() {
                removal::run(lists.store.clone(), lists.accounts.clone(), move || clock()).await;
            }
        });
        vec![run, expire]
    }

    fn erase(
        &self,
        tenant: TenantId,
        customers: &[CustomerId],
        conversations: &[ConversationId],
    ) -> BoxFuture<Result<ErasedRecords, Problem>> {
        if !self.lists.store.has_data(tenant) {
            return Box::pin(std::future::ready(Ok(Vec::new())));
        }
        removal::erase_rows(self.leader.clone(), tenant, customers, conversations)
    }

    fn remove(self: Arc<Self>, tenant: TenantId, removal: &Removal) -> BoxFuture<Result<usize, Problem>> {
        let removal = removal.clone();
        Box::pin(async move {
            if !matches!(removal, Removal::CampaignRow { .. } | Removal::RowsAt { .. }) || !self.lists.store.has_data(tenant) {
                return Ok(0);
            }
            self.leader.call(tenant, removal::REMOVE, &removal).await.map_err(|error| problem(&error, Language::English))
        })
    }

    fn pause(self: Arc<Self>) -> BoxFuture<()> {
        Box::pin(async move { self.routes.runner.finish().await })
    }
}

/// Each metric is that of the fullest tenant.
fn measure_limits(cells: &Cells, store: &Arc<Store>) {
    let measure = |name, limit: usize, used: fn(&Data) -> usize| {
        let store = Arc::downgrade(store);
        cells.first().gauges().register(name, limit as u64, move || {
            let store = store.upgrade()?;
            Some(store.tenants().into_iter().filter_map(|id| store.cached(id)).map(|data| used(&data) as u64).max().unwrap_or(0))
        });
    };
    measure("campaigns", data::CAMPAIGNS_MAX, |data| data.campaigns.len());
    measure("campaign_rows", data::ROWS_MAX, |data| data.held().0);
    measure("campaign_bytes", data::BYTES_MAX, |data| data.held().1);
    measure("do_not_call", do_not_call::ENTRIES_MAX, |data| data.do_not_call.len());
}
