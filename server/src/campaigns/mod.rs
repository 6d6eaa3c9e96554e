//! Outbound campaigns on a node: their lists, their rules and the runner that works through them.
//!
//! ```text
//! any node:    API ─► leader ─┐
//! the leader:                 └─► routes, lists ─► store ◄─ runner ─► the tenant's attempts, channels
//! ```
//!
//! The leader of the first cell decides on all of it. The tenant's state machine has only the pacer and the attempts under way.

mod accounts;
mod address;
mod calendar;
mod consent_cells;
mod consent_header;
mod data;
mod do_not_call;
mod error;
mod export;
mod forecast;
mod import;
mod keys;
mod leader;
mod lists;
mod openapi;
mod operation;
mod presets;
mod records;
mod removal;
mod routes;
mod row;
mod rules;
mod runner;
mod schedule;
mod settings;
mod sheet;
mod store;
#[cfg(test)]
mod tests;
mod triggers;
mod zones;

pub(crate) use store::Store;

use crate::channels::Channels;
use crate::forms::LiveForms;
use crate::resources::{Follower, InForce};
use accounts::{Account, Accounts, Available};
use data::Data;
use futures_util::future::BoxFuture;
use leader::Leader;
use lists::Lists;
use routes::Routes;
use runner::Runner;
use std::sync::{Arc, Weak};
use tidegate_channels::internal::CampaignRecords;
use tidegate_feature::internal::{Job, JobRunner};
use tidegate_model::{TenantId, Timestamp};
use tidegate_router::http::{Api, Forecaster};
use tidegate_router::node::Cells;
use tokio::sync::watch;
use utoipa::openapi::OpenApi;
use utoipa::openapi::tag::TagBuilder;

/// What campaigns need of their node.
pub(crate) struct Parts<'a> {
    pub(crate) store: Arc<Store>,
    pub(crate) cells: Cells,
    pub(crate) api: &'a Api,
    pub(crate) channels: &'a Channels,
    pub(crate) forms: Arc<LiveForms>,
    pub(crate) public_url: Option<String>,
    pub(crate) look_ahead: Arc<crate::look_ahead::Sources>,
    /// It changes with each restore.
    pub(crate) epoch: Arc<dyn Fn() -> u64 + Send + Sync>,
}

/// A node's part. Its operations are served for as long as it lives.
pub(crate) struct Campaigns {
    routes: Arc<Routes>,
    lists: Arc<Lists>,
}

/// Adds the routes to the API's document.
pub(crate) fn describe(document: &mut OpenApi) {
    let says = "Outbound campaigns, their rows and the do-not-call list. Texts follow `Accept-Language`.";
    document.tags.get_or_insert_default().push(TagBuilder::new().name(openapi::TAG).description(Some(says)).build());
    openapi::describe(document, routes::operations());
    openapi::describe(document, lists::operations());
    openapi::describe(document, runner::operations());
    openapi::describe(document, forecast::operations());
}

impl Campaigns {
    /// Call it before the API's router is made. It also gives the look-ahead, which plays the running campaigns.
    pub(crate) fn mount(
        Parts { store, cells, api, channels, forms, public_url, look_ahead, epoch }: Parts<'_>,
    ) -> (Arc<Self>, Forecaster) {
        let (leader, accounts) = (Leader::new(cells.first().cluster().cloned()), Arc::new(Accounts::default()));
        let runner = Runner::new(runner::Parts {
            store: store.clone(),
            leader: leader.clone(),
            accounts: accounts.clone(),
            cells: cells.clone(),
            senders: channels.senders(),
            forms,
            public_url,
            epoch: epoch.clone(),
        });
        measure_limits(&cells, &store);
        tidegate_router::internal::erase_rows_with(api, removal::eraser(&store, &leader));
        let forecaster = forecast::mount(api, &leader, &store, &accounts, &cells, look_ahead);
        let lists = Arc::new(Lists { store: store.clone(), accounts: accounts.clone() });
        let routes = Arc::new(Routes { store, accounts, runner, cells, epoch });
        leader.mount(api, &routes, routes::operations());
        leader.mount(api, &lists, lists::operations());
        leader.mount(api, &routes, removal::operations());
        leader.mount(api, &routes.runner, runner::operations());
        channels.run_campaigns_with(leader::PASSED, move |passed| Box::pin(Arc::clone(&leader).answer(passed)));
        (Arc::new(Self { routes, lists }), forecaster)
    }

    /// Where channels report opt-outs and answers.
    pub(crate) fn records(&self) -> Weak<dyn CampaignRecords> {
        Arc::<Runner>::downgrade(&self.routes.runner)
    }

    /// Runs the campaigns that this node leads. Start it once the tenants' resources are in force.
    pub(crate) fn start(
        &self,
        caught_up: &watch::Receiver<bool>,
        retention_clock: impl Fn() -> Timestamp + Clone + Send + Sync + 'static,
        jobs: &JobRunner,
    ) {
        let state = (Arc::clone(&self.routes.runner), caught_up.clone(), jobs.monitor().clone());
        jobs.start(Job::new("campaigns", state, |(runner, mut caught_up, monitor)| async move {
            if caught_up.wait_for(|is_so| *is_so).await.is_ok() {
                runner.run(JobRunner::new(&monitor)).await;
            }
        }));
        let state = (Arc::clone(&self.lists), caught_up.clone(), retention_clock);
        jobs.start(Job::new("campaign-retention", state, |(lists, mut caught_up, clock)| async move {
            if caught_up.wait_for(|is_so| *is_so).await.is_ok() {
                removal::run(lists.store.clone(), lists.accounts.clone(), clock).await;
            }
        }));
    }

    /// Begins no more attempts on this node.
    pub(crate) async fn finish(&self) {
        self.routes.runner.finish().await;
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

impl Follower for Campaigns {
    fn update<'a>(&'a self, tenant: TenantId, now: &'a InForce) -> BoxFuture<'a, ()> {
        let available = Available {
            accounts: now.accounts.0.iter().filter_map(|one| Account::new(one.section, &one.account, &one.settings)).collect(),
            forms: now.forms.iter().map(|form| form.name().to_owned()).collect(),
            retention: now.retention.unwrap_or_default().kept(None).messages,
        };
        Box::pin(async move { self.lists.accounts.set(tenant, available) })
    }
}
