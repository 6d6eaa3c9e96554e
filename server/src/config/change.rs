//! What a reload would do: the difference of two checked configurations, or why it needs a restart.
//!
//! Tenants, with all that belongs to them, are `crate::server`'s to compare and apply. Of the node's own settings it can take a new
//! log level, other administration tokens, the rules and roles of sign-in, desks' origins, the lists of nodes and shards, the
//! cluster's secrets and the node's key. Any other is named and refuses the reload as a whole, so that nobody believes half of a file.

use super::file::DeskSettings;
use super::{Checked, Layout, Membership, SingleSignOn};
use tidegate_model::TenantId;
use tidegate_router::admission::AdmissionConfig;

/// What a reload does.
#[derive(Debug)]
pub struct Change {
    /// The log level, when it changed.
    pub level: Option<String>,
    /// Whether administration tokens changed.
    pub tokens: bool,
    /// Whether resources from the API may reach other addresses.
    pub egress: bool,
    /// Whether `[sign_in]` or `[[oidc.map]]` changed.
    pub sign_in: bool,
    /// Whether other pages may open desks.
    pub desk_origins: bool,
    /// The cluster, when its nodes, its shards or the file's tenants and their names changed.
    pub nodes: Option<Membership>,
    /// Whether its nodes or shards are among that.
    pub has_other_nodes: bool,
    /// Whether the cluster's secrets changed.
    pub secrets: bool,
    /// Whether this node has another certificate.
    pub node_key: bool,
}

/// The difference from `old` to `new`.
///
/// # Errors
/// What only a restart can change, one line each.
pub fn change(old: &Checked, new: &Checked) -> Result<Change, Vec<String>> {
    let clusters = old.cluster.as_ref().zip(new.cluster.as_ref());
    if let Some(fault) = clusters.and_then(|(old, new)| changed_id(&old.layout, &new.layout)) {
        return Err(vec![fault]);
    }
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
    differs("[storage], or the key that it names,", old.storage != new.storage);
    differs("prefault_mib", old.prefault_bytes != new.prefault_bytes);
    differs("max_downtime_days", old.max_downtime != new.max_downtime);
    differs("[http]", super::http::fixed(&old.http) != super::http::fixed(&new.http));
    let control = |all: &AdmissionConfig| (all.enabled, all.runtime_delay, all.input_delay, all.min_per_second);
    differs("[admission]", control(&old.admission) != control(&new.admission));
    differs("[history]", !tidegate_history::is_same_database(&old.history, &new.history));
    differs("[resources.sip] or [resources.smtp]", old.bounds.listeners != new.bounds.listeners);
    differs("[events]", old.events != new.events);
    differs("[webhooks]", old.webhooks != new.webhooks);
    differs("log.format", old.log.1 != new.log.1);
    differs("[traces], or the headers that it names,", old.traces != new.traces);
    let fixed_part = |cluster: &Option<Membership>| {
        without_keys(cluster.as_ref()).map(|membership| Membership { nodes: Vec::new(), layout: Layout::default(), ..membership })
    };
    differs(
        "[cluster] (other than its list of nodes, its secrets and its key)",
        fixed_part(&old.cluster) != fixed_part(&new.cluster),
    );
    let provider = |oidc: &Option<SingleSignOn>| {
        oidc.clone().map(|mut oidc| {
            oidc.config.logins.clear();
            oidc.config.map.clear();
            oidc
        })
    };
    differs("[oidc] (other than its map)", provider(&old.oidc) != provider(&new.oidc));
    differs("[web]", old.web != new.web);
    let limits = |desk: &DeskSettings| DeskSettings { origins: Vec::new(), ..*desk };
    differs("[desk] (other than its origins)", limits(&old.desk) != limits(&new.desk));
    let shard = |checked: &Checked, tenant: &TenantId| Some(checked.cluster.as_ref()?.layout.tenants.get(tenant)?.shard);
    let mut in_same_shard = old.homes.iter().filter(|(tenant, _)| shard(old, tenant) == shard(new, tenant));
    differs("a tenant's cell", in_same_shard.any(|(tenant, cell)| new.homes.get(tenant).is_some_and(|now| now != cell)));
    let map = |checked: &Checked| checked.oidc.as_ref().map(|oidc| oidc.config.map.clone());
    let lists = |checked: &Checked| checked.cluster.as_ref().map(|own| (own.layout.nodes.clone(), own.layout.shards.clone()));
    let found = Change {
        has_other_nodes: lists(old) != lists(new),
        sign_in: old.sign_in != new.sign_in || map(old) != map(new),
        desk_origins: old.desk.origins != new.desk.origins,
        egress: old.bounds.egress != new.bounds.egress,
        level: (old.log.0 != new.log.0).then(|| new.log.0.clone()),
        tokens: old.tokens != new.tokens,
        nodes: new.cluster.clone().filter(|_| without_keys(old.cluster.as_ref()) != without_keys(new.cluster.as_ref())),
        secrets: clusters.is_some_and(|(old, new)| old.secrets() != new.secrets()),
        node_key: clusters.is_some_and(|(old, new)| old.certificate != new.certificate),
    };
    restart.dedup();
    if restart.is_empty() { Ok(found) } else { Err(restart) }
}

fn without_keys(cluster: Option<&Membership>) -> Option<Membership> {
    let (secret, other_secrets, key_files, certificate) = Default::default();
    Some(Membership { secret, other_secrets, key_files, certificate, ..cluster?.clone() })
}

/// A node that keeps a key and gets another id would be taken for a new node, and lose its vote.
fn changed_id(old: &Layout, new: &Layout) -> Option<String> {
    old.nodes.iter().find_map(|was| {
        let node = new.nodes.iter().find(|node| node.id != was.id && node.keys.iter().any(|key| was.keys.contains(key)))?;
        Some(format!("node {} would get another id; add id = \"{:016x}\" to its [[cluster.node]]", node.name, was.id.0))
    })
}
