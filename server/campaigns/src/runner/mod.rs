//! Runs campaigns, on the node that holds their store. `docs/internals/campaigns.md` explains why no attempt is made twice.
//!
//! `supervisor` keeps a `dialler` for each tenant, which has a `run` for each running campaign. A run picks rows and makes a `launch`
//! of each; `results` stores what became of them. `preview` and `replies` serve agents, `reports` serves channels, and `follow_ups`
//! carries out triggers. `refusals` keeps rows from a faulty account, `unread` holds messages behind a reply, and `spool` keeps
//! opt-outs while there is no leader.

mod addresses;
mod agenda;
mod dialler;
mod follow_ups;
mod launch;
mod metrics;
mod preview;
mod refusals;
mod replies;
mod reports;
mod results;
#[cfg(test)]
mod rule_tests;
mod run;
mod spool;
mod status;
mod supervisor;
mod tenant;
mod throttle;
mod unread;

pub(crate) use spool::Spool;
pub(crate) use status::Live;
pub(crate) use supervisor::Runner;
pub(crate) use tenant::Parts;

use super::error::Result;
use super::operation::{NoBody, READERS, Request, route};
use super::presets::Preset;
use super::rules::Rules;
use serde::Serialize;
use std::sync::Arc;
use tidegate_feature::Route;
use utoipa::ToSchema;

/// The default rules and each preset, with every key. They are not legal advice.
#[derive(Serialize, ToSchema)]
#[schema(as = CampaignPresets)]
struct Presets {
    default: Rules,
    us: Rules,
    uk: Rules,
    cn: Rules,
}

pub(super) fn operations() -> Vec<Route<Runner>> {
    let presets =
        route("GET", "/v1/tenants/{tenant}/campaign-presets", "listCampaignPresets", "List the presets of rules", presets);
    [presets.access(READERS)]
        .into_iter()
        .chain(preview::operations())
        .chain(refusals::operations())
        .chain(replies::operations())
        .chain(reports::operations())
        .collect()
}

async fn presets(_: Arc<Runner>, _: Request, _: NoBody) -> Result<Presets> {
    let [default, us, uk, cn] = [None, Some(Preset::Us), Some(Preset::Uk), Some(Preset::Cn)].map(Rules::of);
    Ok(Presets { default: default?, us: us?, uk: uk?, cn: cn? })
}
