//! [`Review`]: the feature, which has each tenant's quality rules.

use crate::live_review::{self, Reviews};
use crate::training::Trainer;
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_feature::Job;
use tidegate_model::TenantId;
use tidegate_services::{Context, Feature};
use tokio::sync::watch;

/// A node's part.
pub struct Review {
    rules: watch::Sender<Reviews>,
    trainer: Arc<Trainer>,
}

impl Review {
    /// `rules` hold until [`Self::set_rules`] replaces them.
    pub fn new(context: &Context, rules: &BTreeMap<TenantId, String>) -> anyhow::Result<Arc<Self>> {
        let rules = rules.iter().map(|(tenant, rules)| (*tenant, rules.as_str().into())).collect();
        Ok(Arc::new(Self { rules: watch::Sender::new(rules), trainer: Trainer::start(&context.api)? }))
    }

    /// Replaces a tenant's rules.
    pub fn set_rules(&self, tenant: TenantId, rules: Option<&str>) {
        self.trainer.set_rules(tenant, rules);
        self.rules.send_if_modified(|all| {
            let is_other = all.get(&tenant).map(|known| &**known) != rules;
            if is_other {
                all.remove(&tenant);
                all.extend(rules.map(|rules| (tenant, Arc::from(rules))));
            }
            is_other
        });
    }
}

impl Feature for Review {
    fn jobs(self: Arc<Self>, context: &Context) -> Vec<Job> {
        context.cells.all().iter().flat_map(|cell| live_review::jobs(cell, self.rules.subscribe(), context)).collect()
    }
}
