//! What has gone wrong around a resource since it was saved: the roster and the policy's queues change without it.

use super::Resources;
use super::write::pointer;
use crate::channels::from_json;
use crate::config::ai::hand_over_problems;
use crate::config::file::Ai;
use serde_json::Value;
use tidegate_model::{SeatId, TenantId};
use tidegate_router::http::workplace::resources::Resource;

impl Resources {
    /// Adds errors and warnings to a tenant's resources. None if the tenant cannot be read now.
    pub(super) async fn report_drift(&self, tenant: TenantId, resources: &mut [Resource]) {
        self.check_forms(tenant, resources).await;
        self.check_queues_of_accounts(tenant, resources).await;
        for resource in resources.iter_mut().filter(|resource| resource.kind == "ai") {
            self.check_ai_agent(tenant, resource).await;
        }
    }

    async fn check_queues_of_accounts(&self, tenant: TenantId, resources: &mut [Resource]) {
        let named = |(at, resource): (usize, &Resource)| Some((at, resource.settings.get("queue")?.as_str()?.to_owned()));
        let mut queues: Vec<_> = resources.iter().enumerate().filter_map(named).collect();
        if queues.is_empty() {
            return;
        }
        let missing = self.cells.of(tenant).query(tenant, move |machine| {
            let policy = machine.policy()?;
            queues.retain(|(_, name)| policy.queues.iter().all(|queue| queue.name != *name));
            Some(queues)
        });
        for (at, name) in missing.await.ok().flatten().unwrap_or_default() {
            let warning = format!("/settings/queue: the policy has no queue \"{name}\", so contacts go to the default queue");
            resources[at].warnings.push(warning);
        }
    }

    async fn check_ai_agent(&self, tenant: TenantId, resource: &mut Resource) {
        let Ok(ai) = from_json::<Ai>(&Value::Object(resource.settings.clone())) else { return };
        let refused = self.ai.upgrade().and_then(|agents| agents.embeddings_warning(tenant, SeatId(ai.seat)));
        resource.warnings.extend(refused.map(|warning| format!("/settings/embeddings: {warning}")));
        let found = self.cells.of(tenant).query(tenant, move |machine| {
            Some((machine.is_ai(SeatId(ai.seat)), hand_over_problems(&ai, machine.policy()?.view())))
        });
        let Ok(Some((has_seat, problems))) = found.await else { return };
        if !has_seat && resource.error.is_none() {
            resource.error = Some("the roster has no AI agent on its seat; give it another `seat`".to_owned());
        }
        let warning =
            |(key, problem): (String, String)| format!("{}: hand-overs may go to another queue: {problem}", pointer(&key));
        resource.warnings.extend(problems.into_iter().map(warning));
    }
}
