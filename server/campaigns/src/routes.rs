//! The routes that create, change, start, pause, stop and delete campaigns.

use super::accounts::{Account, Accounts};
use super::data::{Campaign, Counts, Data, State, unreadable};
use super::error::{Error, Result, shown, text};
use super::operation::{NoBody, NoContent, READERS, Request, route};
use super::rules::Register;
use super::runner::{Live, Runner};
use super::settings::Settings;
use super::store::Store;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::Arc;
use tidegate_feature::Route;
use tidegate_handler::{Body, Shape, read_json};
use tidegate_http::schema::any_text;
use tidegate_model::TenantId;
use tidegate_model::port::Ingress as _;
use tidegate_router::node::Cells;
use tidegate_services::wall_ms;
use utoipa::ToSchema;

pub(super) struct Routes {
    pub(super) store: Arc<Store>,
    pub(super) accounts: Arc<Accounts>,
    pub(super) runner: Arc<Runner>,
    pub(super) cells: Cells,
    pub(super) epoch: Arc<dyn Fn() -> u64 + Send + Sync>,
}

/// A campaign.
#[derive(Serialize, ToSchema)]
#[schema(as = Campaign)]
struct View {
    id: u32,
    /// Grows with each change of the settings.
    revision: u64,
    state: State,
    settings: Settings,
    /// Whether do-not-call entries with the scope `marketing` stop it: `applies`, `unless_consent` or `exempt`.
    #[schema(value_type = String)]
    register: Register,
    /// The number of its account; null if that was deleted.
    account_id: Option<u32>,
    created_at_ms: u64,
    started_at_ms: Option<u64>,
    ended_at_ms: Option<u64>,
    counts: Counts,
    live: Live,
    /// Why it cannot run, such as a deleted line or queue.
    problem: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct CampaignList {
    campaigns: Vec<View>,
}

/// What a campaign's settings can name.
#[derive(Serialize, ToSchema)]
struct CampaignOptions {
    accounts: Vec<Account>,
    queues: Vec<String>,
    forms: Vec<String>,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct CampaignRegisterChange {
    register: Register,
}

/// The body of a `PUT`: the settings, or a whole [`View`] as it was read.
struct Replacement {
    settings: Settings,
    revision: Option<u64>,
}

/// A [`View`] that is sent back. Only its settings can be written.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SentView {
    settings: Settings,
    revision: Option<u64>,
    #[serde(rename = "id")]
    _id: Option<IgnoredAny>,
    #[serde(rename = "register")]
    _register: Option<IgnoredAny>,
    #[serde(rename = "state")]
    _state: Option<IgnoredAny>,
    #[serde(rename = "account_id")]
    _account_id: Option<IgnoredAny>,
    #[serde(rename = "created_at_ms")]
    _created_at_ms: Option<IgnoredAny>,
    #[serde(rename = "started_at_ms")]
    _started_at_ms: Option<IgnoredAny>,
    #[serde(rename = "ended_at_ms")]
    _ended_at_ms: Option<IgnoredAny>,
    #[serde(rename = "counts")]
    _counts: Option<IgnoredAny>,
    #[serde(rename = "live")]
    _live: Option<IgnoredAny>,
    #[serde(rename = "problem")]
    _problem: Option<IgnoredAny>,
}

impl Body for Replacement {
    const IS_JSON: bool = true;

    fn shape() -> Shape {
        Shape::of::<Settings>()
    }

    fn read(bytes: Vec<u8>) -> Result<Self> {
        if !read_json::<HashMap<String, IgnoredAny>>(&bytes)?.contains_key("settings") {
            return Ok(Self { settings: read_json(&bytes)?, revision: None });
        }
        let SentView { settings, revision, .. } = read_json(&bytes)?;
        Ok(Self { settings, revision })
    }
}

pub(super) fn operations() -> Vec<Route<Routes>> {
    const ALL: &str = "/v1/tenants/{tenant}/campaigns";
    const ONE: &str = "/v1/tenants/{tenant}/campaigns/{campaign}";
    vec![
        route("GET", ALL, "listCampaigns", "List campaigns", list).access(READERS).lists("campaigns"),
        route("POST", ALL, "createCampaign", "Create a campaign as a draft", create).creates().audited("campaign.create"),
        route("GET", ONE, "getCampaign", "Read a campaign with its counts", get)
            .access(READERS)
            .tagged(&["id", "revision", "state"]),
        route("PUT", ONE, "changeCampaign", "Replace a campaign's settings", put)
            .query("revision", any_text(), "Refuses the change unless the campaign still has this revision.")
            .changes(ONE)
            .audited("campaign.change"),
        route("DELETE", ONE, "deleteCampaign", "Delete a campaign with its rows and results", delete)
            .changes(ONE)
            .audited("campaign.delete"),
        route(
            "PUT",
            "/v1/tenants/{tenant}/campaigns/{campaign}/register",
            "setCampaignRegister",
            "Say whether a national register stops a campaign",
            set_register,
        )
        .changes(ONE)
        .audited("campaign.change"),
        route("POST", "/v1/tenants/{tenant}/campaigns/{campaign}/start", "startCampaign", "Start or resume a campaign", start)
            .changes(ONE)
            .audited("campaign.start"),
        route("POST", "/v1/tenants/{tenant}/campaigns/{campaign}/pause", "pauseCampaign", "Pause a campaign", pause)
            .changes(ONE)
            .audited("campaign.pause"),
        route("POST", "/v1/tenants/{tenant}/campaigns/{campaign}/stop", "stopCampaign", "Stop a campaign for good", stop)
            .changes(ONE)
            .audited("campaign.stop"),
        route("GET", "/v1/tenants/{tenant}/campaign-options", "getCampaignOptions", "List what campaigns can use", options)
            .access(READERS),
    ]
}

fn refused<T>(en: &str, zh: &str) -> Result<T> {
    Err(Error::refused(text(en, zh)))
}

impl CampaignOptions {
    /// Checks that all that the settings name exists.
    fn check(&self, settings: &Settings) -> Result<()> {
        let missing = |field, (en, zh), name: &str| {
            let name = shown(name);
            Err(Error::invalid(
                field,
                text(format!("There is no {en} “{name}” for this campaign."), format!("没有可用于此任务的{zh}“{name}”。")),
            ))
        };
        if !self.accounts.iter().any(|account| account.name == settings.account && account.channel == settings.channel) {
            return missing("/account", ("line or account", "线路或账号"), &settings.account);
        }
        if let Some(queue) = settings.queue.as_ref().filter(|queue| !self.queues.contains(queue)) {
            return missing("/queue", ("queue", "技能组"), queue);
        }
        let form = settings.call.form.as_ref().filter(|form| !self.forms.contains(form));
        form.map_or(Ok(()), |form| missing("/call/form", ("form", "表单"), form))
    }
}

impl Routes {
    async fn options(&self, tenant: TenantId) -> Result<CampaignOptions> {
        let busy = |_| Error::busy(text("The tenant is not available. Try again in a moment.", "租户暂不可用，请稍后重试。"));
        let (node, available) = (self.cells.of(tenant), self.accounts.of(tenant));
        node.catch_up(tenant).await.map_err(busy)?;
        let queues = node.query(tenant, |machine| {
            machine.policy().iter().flat_map(|policy| &policy.queues).map(|queue| queue.name.clone()).collect()
        });
        Ok(CampaignOptions {
            accounts: available.accounts.clone(),
            queues: queues.await.map_err(busy)?,
            forms: available.forms.clone(),
        })
    }

    /// Completes settings from their account, and checks them.
    async fn checked(&self, tenant: TenantId, mut settings: Settings) -> Result<Settings> {
        let by_number = || self.accounts.of(tenant).accounts.iter().find(|one| one.id.0.to_string() == settings.account).cloned();
        if let Some(account) = self.accounts.find(tenant, &settings.account).or_else(by_number) {
            settings.account = account.name;
            (settings.channel, settings.country) = (account.channel, settings.country.or(account.country));
        }
        settings.name = settings.name.trim().to_owned();
        self.options(tenant).await?.check(&settings)?;
        settings.check().map(|()| settings)
    }

    async fn view(&self, request: &Request, campaign: &Campaign, options: &CampaignOptions) -> View {
        let Campaign { id, revision, state, created_at, started_at, ended_at, .. } = *campaign;
        let missing = options.check(&campaign.settings).err().filter(|_| ended_at.is_none());
        let problem = campaign.is_unreadable.then(unreadable).or(missing).map(|error| error.text.get(request.language).to_owned());
        let account = options.accounts.iter().find(|account| account.name == campaign.settings.account);
        let settings = Settings::clone(&campaign.settings);
        let counts = campaign.counts().clone();
        let live = self.runner.live(request.tenant, campaign, request.language).await;
        View {
            id,
            revision,
            state,
            settings,
            register: campaign.register,
            account_id: account.map(|account| account.id.0),
            created_at_ms: created_at,
            started_at_ms: started_at,
            ended_at_ms: ended_at,
            counts,
            live,
            problem,
        }
    }

    async fn view_of(&self, request: &Request, id: u32) -> Result<View> {
        let (options, data) = (self.options(request.tenant).await?, self.store.read(request.tenant).await?);
        Ok(self.view(request, data.campaign(id)?, &options).await)
    }

    /// Changes the request's campaign, and returns it once the change is in force.
    async fn change(&self, request: &Request, change: impl FnOnce(&mut Campaign) -> Result<()> + Send + 'static) -> Result<View> {
        let id = request.required("campaign")?;
        let change = move |data: &mut Data| change(data.campaign_mut(id)?).and_then(|()| check_name(data, id));
        self.store.change(request.tenant, change).await?;
        self.runner.sync(request.tenant).await;
        self.view_of(request, id).await
    }
}

fn check_name(data: &Data, id: u32) -> Result<()> {
    let name = &data.campaign(id)?.settings.name;
    let Some(other) = data.campaigns().find(|other| other.id != id && other.settings.name == *name) else { return Ok(()) };
    let message = text(format!("Campaign {} has this name already.", other.id), format!("外呼任务 {} 已使用此名称。", other.id));
    Err(Error::refused(message).at("/name"))
}

async fn options(routes: Arc<Routes>, request: Request, _: NoBody) -> Result<CampaignOptions> {
    routes.options(request.tenant).await
}

async fn list(routes: Arc<Routes>, request: Request, _: NoBody) -> Result<CampaignList> {
    let (options, data) = (routes.options(request.tenant).await?, routes.store.read(request.tenant).await?);
    let mut campaigns = Vec::new();
    for campaign in data.campaigns.values() {
        campaigns.push(routes.view(&request, campaign, &options).await);
    }
    Ok(CampaignList { campaigns })
}

async fn get(routes: Arc<Routes>, request: Request, _: NoBody) -> Result<View> {
    routes.view_of(&request, request.required("campaign")?).await
}

async fn create(routes: Arc<Routes>, request: Request, settings: Settings) -> Result<View> {
    let settings = routes.checked(request.tenant, settings).await?;
    let created = routes.store.change(request.tenant, |data| {
        let id = data.create(settings, wall_ms())?.id;
        check_name(data, id).map(|()| id)
    });
    routes.view_of(&request, created.await?).await
}

async fn put(routes: Arc<Routes>, request: Request, Replacement { settings, revision }: Replacement) -> Result<View> {
    let tenant = request.tenant;
    let revision = request.optional("revision")?.or(revision);
    let is_calling = routes.view_of(&request, request.required("campaign")?).await?.live.in_progress > 0;
    let (new, newest_event) = (routes.checked(tenant, settings).await?, routes.cells.of(tenant).newest_event(tenant));
    let change = move |campaign: &mut Campaign| {
        let old = &campaign.settings;
        if revision.is_some_and(|revision| revision != campaign.revision) {
            return Err(Error::stale());
        }
        if new.channel != old.channel && campaign.counts().rows > 0 {
            let message = text("A campaign with rows cannot change its channel.", "已有名单的外呼任务不能更换渠道。");
            return Err(Error::invalid("/account", message));
        }
        if (is_calling || campaign.state == State::Running)
            && (new.mode, &new.queue, &new.account) != (old.mode, &old.queue, &old.account)
        {
            return refused(
                "To change the mode, the queue or the account, pause the campaign and let its calls end.",
                "如需更改模式、技能组或线路，请先暂停任务并等待通话结束。",
            );
        }
        if old.triggers.is_empty() {
            campaign.events_after = newest_event;
        }
        (campaign.settings, campaign.revision) = (new.into(), campaign.revision + 1);
        Ok(())
    };
    routes.change(&request, change).await
}

async fn set_register(routes: Arc<Routes>, request: Request, body: CampaignRegisterChange) -> Result<View> {
    let change = move |campaign: &mut Campaign| {
        campaign.revision += u64::from(campaign.register != body.register);
        campaign.register = body.register;
        Ok(())
    };
    routes.change(&request, change).await
}

async fn start(routes: Arc<Routes>, request: Request, _: NoBody) -> Result<View> {
    let (tenant, epoch) = (request.tenant, (routes.epoch)());
    let settings = Arc::clone(&routes.store.read(tenant).await?.campaign(request.required("campaign")?)?.settings);
    routes.options(tenant).await?.check(&settings)?;
    routes.runner.check(tenant, &settings).await?;
    let newest_event = routes.cells.of(tenant).newest_event(tenant);
    let change = move |campaign: &mut Campaign| {
        match campaign.state {
            State::Stopped => return refused("A stopped campaign cannot start again.", "已停止的外呼任务不能重新开始。"),
            State::Running | State::Paused => {}
            State::Draft | State::Finished if campaign.counts().pending == 0 && !campaign.settings.is_continuous() => {
                return refused("The campaign has no pending rows. Add some first.", "此任务没有待处理的名单，请先添加。");
            }
            State::Draft | State::Finished => campaign.events_after = newest_event,
        }
        (campaign.state, campaign.epoch, campaign.ended_at) = (State::Running, epoch, None);
        campaign.started_at.get_or_insert_with(wall_ms);
        Ok(())
    };
    routes.change(&request, change).await
}

async fn pause(routes: Arc<Routes>, request: Request, _: NoBody) -> Result<View> {
    let change = |campaign: &mut Campaign| {
        if !matches!(campaign.state, State::Running | State::Paused) {
            return refused("The campaign is not running.", "此任务未在运行。");
        }
        campaign.state = State::Paused;
        Ok(())
    };
    routes.change(&request, change).await
}

async fn stop(routes: Arc<Routes>, request: Request, _: NoBody) -> Result<View> {
    let change = |campaign: &mut Campaign| {
        campaign.state = State::Stopped;
        campaign.ended_at.get_or_insert_with(wall_ms);
        Ok(())
    };
    routes.change(&request, change).await
}

async fn delete(routes: Arc<Routes>, request: Request, _: NoBody) -> Result<NoContent> {
    let id = request.required("campaign")?;
    let is_calling = routes.view_of(&request, id).await?.live.in_progress > 0;
    let deleted = routes.store.change(request.tenant, move |data| {
        let campaign = data.campaign(id)?;
        if campaign.state == State::Running || is_calling && !campaign.is_unreadable {
            return refused("Stop the campaign, and let its calls end first.", "请先停止任务，并等待通话结束。");
        }
        data.campaigns.remove(&id);
        Ok(NoContent)
    });
    deleted.await
}
