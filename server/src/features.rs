//! The list of the server's features, and how those that depend on tenants' resources follow them.

use crate::channels::sip_trace::SipTraces;
use crate::resources::{Follower, InForce};
use futures_util::future::BoxFuture;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use tidegate_ai_agents::{Agents, Cards, FormStarter, NodeServices, Verdicts, VerdictsFeature, VoiceMessages};
use tidegate_campaigns::{Campaigns, LookAhead};
use tidegate_channels::Node;
use tidegate_model::port::PortError;
use tidegate_model::{ConversationId, CustomerId, TenantId};
use tidegate_people::Removal;
use tidegate_planning::{Sources, Workforce, forecaster};
use tidegate_review::Review;
use tidegate_router::http::{Api, FeatureRecords, Forecaster, Problem, attach_feature_records};
use tidegate_services::{Context, ErasedRecords, Feature, Features};
use tidegate_tools::Tools;
use tidegate_voice::{Voice, speech_to_text};
use utoipa::openapi::OpenApi;

/// What single features need beside the [`Context`].
pub(crate) struct Extras<'a> {
    pub(crate) agents: &'a Arc<Agents>,
    pub(crate) verdicts: &'a Arc<Verdicts>,
    /// The quality rules of the configuration file.
    pub(crate) reviews: &'a BTreeMap<TenantId, String>,
    pub(crate) node: Weak<dyn Node>,
}

/// Defines `start`, which runs the statements and adds each feature among them, and `describe`, which needs no node.
macro_rules! features {
    (|$context:ident, $extras:ident| { $($(let $local:ident = $value:expr;)* add $name:ident: $feature:ty = $new:expr;)* => $result:expr }) => {
        /// Creates the features and adds their routes to the API.
        pub(crate) fn start($context: &Context, $extras: Extras<'_>) -> anyhow::Result<(Features, Connections)> {
            let mut features = Features::default();
            $(
                $(let $local = $value;)*
                let $name: Arc<$feature> = $new;
                features.add($context, &$name);
            )*
            Ok((features, $result))
        }

        fn describe(document: &mut OpenApi) {
            $(<$feature>::routes().describe(document);)*
        }
    };
}

/// What the rest of the server takes from single features.
pub(crate) struct Connections {
    pub(crate) followers: Vec<Arc<dyn Follower>>,
    pub(crate) campaigns: Arc<Campaigns>,
    pub(crate) ai_services: NodeServices,
    pub(crate) forecaster: Forecaster,
}

features!(|context, extras| {
    let directory = extras.node.upgrade().and_then(|node| node.directory());
    add tools: Tools = Tools::new(context);
    add voice_messages: VoiceMessages = Arc::default();
    add forms: FormStarter = FormStarter::new(extras.agents, NodeServices::new(context, &tools, &voice_messages));
    add cards: Cards = Cards::new(context, extras.agents, &tools);
    add verdicts: VerdictsFeature = VerdictsFeature::new(context, extras.verdicts);
    add review: Review = Review::new(context, extras.reviews)?;
    add traces: SipTraces = Arc::new(SipTraces(extras.node));
    add workforce: Workforce = Workforce::new(context);
    let sources = Sources::new(context.history.clone(), workforce);
    add campaigns: Campaigns = Campaigns::new(context, look_ahead(&sources), directory);
    => Connections {
        ai_services: NodeServices::new(context, &tools, &voice_messages),
        forecaster: forecaster(sources, campaigns.running()),
        followers: vec![tools, cards, campaigns.clone(), review, voice_messages],
        campaigns,
    }
});

/// The routes that the server adds to the API document: those of the built-in channels, and of the features.
pub fn openapi() -> OpenApi {
    let mut document = crate::channels::openapi();
    describe(&mut document);
    document
}

/// Makes the features part of every erasure.
pub(crate) fn erase_through(api: &Api, features: &Arc<Features>) {
    attach_feature_records(api, Box::new(AllRecords(Arc::downgrade(features))));
}

/// Weak, because features hold the API.
struct AllRecords(Weak<Features>);

impl AllRecords {
    fn features(&self) -> Result<Arc<Features>, Problem> {
        self.0.upgrade().ok_or_else(|| Problem::of_port(&PortError::Closed))
    }
}

impl FeatureRecords for AllRecords {
    fn erase(
        &self,
        tenant: TenantId,
        customers: Vec<CustomerId>,
        conversations: Vec<ConversationId>,
    ) -> BoxFuture<'static, Result<ErasedRecords, Problem>> {
        let features = self.features();
        Box::pin(async move { features?.erase(tenant, &customers, &conversations).await })
    }

    fn remove(&self, tenant: TenantId, removal: Removal) -> BoxFuture<'static, Result<usize, Problem>> {
        let features = self.features();
        Box::pin(async move { features?.remove(tenant, &removal).await })
    }
}

fn look_ahead(sources: &Arc<Sources>) -> LookAhead {
    let sources = Arc::clone(sources);
    Box::new(move |node, tenant, permit, work| Box::pin(Arc::clone(&sources).with_snapshot(node, tenant, permit, work)))
}

impl Follower for Tools {
    fn update<'a>(&'a self, tenant: TenantId, now: &'a InForce) -> BoxFuture<'a, ()> {
        Box::pin(async move { self.set(tenant, &now.tools, now.quotas.as_ref().and_then(|quotas| quotas.tool_writes_max)) })
    }
}

impl Follower for Cards {
    fn update<'a>(&'a self, tenant: TenantId, now: &'a InForce) -> BoxFuture<'a, ()> {
        Box::pin(async move { self.set_rules(tenant, now.cards.clone()) })
    }
}

impl Follower for Review {
    fn update<'a>(&'a self, tenant: TenantId, now: &'a InForce) -> BoxFuture<'a, ()> {
        Box::pin(async move { self.set_rules(tenant, now.review.as_deref()) })
    }
}

impl Follower for VoiceMessages {
    fn update<'a>(&'a self, tenant: TenantId, now: &'a InForce) -> BoxFuture<'a, ()> {
        let mut lines = now.accounts.of::<Voice>();
        lines.sort_by_key(|(account, _)| account.account);
        self.set_service(tenant, lines.iter().find_map(|(_, line)| speech_to_text(line)));
        Box::pin(std::future::ready(()))
    }
}

impl Follower for Campaigns {
    fn update<'a>(&'a self, tenant: TenantId, now: &'a InForce) -> BoxFuture<'a, ()> {
        let accounts = now.accounts.0.iter().map(|one| (one.section, &one.account, &*one.settings));
        let forms = now.forms.iter().map(|form| form.name().to_owned()).collect();
        self.set_resources(tenant, accounts, forms, now.retention.unwrap_or_default().kept(None).messages);
        Box::pin(std::future::ready(()))
    }
}
