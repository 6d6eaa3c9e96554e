//! The guided forms that are in force for each tenant, and their metrics.

use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tidegate_answers::form::{Ending, Forms};
use tidegate_model::TenantId;
use tidegate_router::node::Cells;

/// The forms of this node's tenants. A change shows in the next lookup.
#[derive(Debug, Default)]
pub struct LiveForms {
    tenants: RwLock<BTreeMap<TenantId, Arc<Forms>>>,
    completed: Arc<AtomicU64>,
    danger: Arc<AtomicU64>,
    unfinished: Arc<AtomicU64>,
}

impl LiveForms {
    /// A tenant's forms as they are now.
    pub fn of(&self, tenant: TenantId) -> Arc<Forms> {
        self.tenants.read().get(&tenant).cloned().unwrap_or_default()
    }

    /// Replaces a tenant's forms.
    pub fn set(&self, tenant: TenantId, forms: Forms) {
        if forms == Forms::default() {
            self.tenants.write().remove(&tenant);
        } else {
            self.tenants.write().insert(tenant, Arc::new(forms));
        }
    }

    /// Counts a form that has ended in a customer's conversation.
    pub fn count(&self, ending: Ending) {
        let counter = match ending {
            Ending::Completed => &self.completed,
            Ending::Danger | Ending::SelfHarm => &self.danger,
            _ => &self.unfinished,
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }

    /// Call it once.
    pub fn export_metrics(&self, cells: &Cells) {
        for (name, help, counter) in [
            ("tidegate_forms_completed_total", "Guided forms that a rule ended", &self.completed),
            ("tidegate_forms_danger_total", "Guided forms that danger or self-harm interrupted", &self.danger),
            ("tidegate_forms_unfinished_total", "Guided forms that ended early for another reason", &self.unfinished),
        ] {
            let counter = Arc::clone(counter);
            cells.first().gauges().export(name, help, move || counter.load(Ordering::Relaxed));
        }
    }
}
