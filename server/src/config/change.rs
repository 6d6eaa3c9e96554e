//! What a reload would do: the difference of two checked configurations, or why it needs a restart.
//!
//! What a running node can take is a new log level, other administration tokens, rules of reviews, the list of nodes and what AI
//! agents are trusted with. Policies, accounts, agents and allow-lists are `crate::server`'s to compare and apply. Everything else is
//! named and refused as a whole, so that nobody believes half of a file.

use super::{Checked, Membership, SingleSignOn};
use crate::ai::AiConfig;
use crate::channels::Registry;
use crate::channels::web::{Web, allow_lists};
use std::collections::BTreeMap;
use tidegate_answers::dialogue::Mode;
use tidegate_model::{SeatId, TenantId};
use tidegate_router::node::TenantConfig;

/// What a reload does.
#[derive(Debug)]
pub struct Change {
    /// The log level, when it changed.
    pub level: Option<String>,
    /// Whether administration tokens changed.
    pub tokens: bool,
    /// Whether an inbox's allow-list changed.
    pub allow: bool,
    /// The cluster, when its list of nodes changed.
    pub nodes: Option<Membership>,
    /// Rules of all reviews, when any of them changed.
    pub reviews: Option<BTreeMap<TenantId, String>>,
    /// AI agents that are trusted with other things than before.
    pub trusted: Vec<(TenantId, SeatId, BTreeMap<String, Mode>)>,
}

/// The difference from `old` to `new`.
///
/// # Errors
/// What only a restart can change, one line each.
pub fn change(old: &Checked, new: &Checked, registry: &Registry) -> Result<Change, Vec<String>> {
    let mut restart = Vec::new();
    let mut differs = |what: &str, differs: bool| {
        if differs {
            restart.push(format!("{what} changed: this needs a restart"));
        }
    };
    differs("listen", old.listen != new.listen);
    differs("data_dir", old.data_dir != new.data_dir);
    differs("segment_mib", old.segment_bytes != new.segment_bytes);
    differs("retain_gib", old.retain != new.retain);
    differs("[files]", old.files != new.files);
    differs("prefault_mib", old.prefault_bytes != new.prefault_bytes);
    differs("max_downtime_days", old.max_downtime != new.max_downtime);
    differs("[http]", old.http.fixed() != new.http.fixed());
    // A new tenant is named as such below.
    let has_same_tenants = old.admission.weights.keys().eq(new.admission.weights.keys());
    differs("[admission], admission_weight or priority_accounts", has_same_tenants && old.admission != new.admission);
    differs("[history] or [tenant.retention]", has_same_tenants && old.history != new.history);
    differs("[events]", old.events != new.events);
    differs("[webhooks]", old.webhooks != new.webhooks);
    differs("log.format", old.log.1 != new.log.1);
    differs("[traces], or the headers that it names,", old.traces != new.traces);
    let fixed_part =
        |cluster: &Option<Membership>| cluster.clone().map(|membership| Membership { nodes: Vec::new(), ..membership });
    differs(
        "[cluster] (other than its list of nodes), or a file that it names,",
        fixed_part(&old.cluster) != fixed_part(&new.cluster),
    );
    let without_logins = |oidc: &Option<SingleSignOn>| {
        oidc.clone().map(|mut oidc| {
            oidc.config.logins.clear();
            oidc
        })
    };
    differs("[oidc]", without_logins(&old.oidc) != without_logins(&new.oidc));
    differs("[sign_in]", old.sign_in != new.sign_in);
    differs("[web]", old.web != new.web);
    differs("[desk]", old.desk != new.desk);
    differs("an AI agent, or a FAQ that it names,", fixed(&old.ai) != fixed(&new.ai));
    let (before, after) = (by_id(&old.tenants), by_id(&new.tenants));
    for id in before.keys().chain(after.keys()) {
        differs(&format!("the list of tenants (tenant {id})"), before.contains_key(id) != after.contains_key(id));
    }
    differs("tenant.drills", old.drills != new.drills);
    differs("a tenant's cell", old.homes.iter().any(|(tenant, cell)| new.homes.get(tenant).is_some_and(|now| now != cell)));
    registry.0.iter().flat_map(|kind| kind.needs_restart(&old.accounts, &new.accounts)).for_each(|what| differs(what, true));
    let found = Change {
        allow: allow_lists(&old.accounts.of::<Web>()) != allow_lists(&new.accounts.of::<Web>()),
        level: (old.log.0 != new.log.0).then(|| new.log.0.clone()),
        tokens: old.tokens != new.tokens,
        nodes: new.cluster.clone().filter(|_| old.cluster != new.cluster),
        reviews: (old.reviews != new.reviews).then(|| new.reviews.clone()),
        trusted: new
            .ai
            .iter()
            .filter(|ai| !old.ai.iter().any(|was| (was.tenant, was.seat, &was.trusted) == (ai.tenant, ai.seat, &ai.trusted)))
            .map(|ai| (ai.tenant, ai.seat, ai.trusted.clone()))
            .collect(),
    };
    restart.dedup();
    if restart.is_empty() { Ok(found) } else { Err(restart) }
}

/// All of an AI agent that does not follow from outcomes.
fn fixed(agents: &[AiConfig]) -> Vec<AiConfig> {
    agents.iter().map(|ai| AiConfig { trusted: BTreeMap::new(), ..ai.clone() }).collect()
}

fn by_id(tenants: &[TenantConfig]) -> BTreeMap<TenantId, &TenantConfig> {
    tenants.iter().map(|tenant| (tenant.id, tenant)).collect()
}
