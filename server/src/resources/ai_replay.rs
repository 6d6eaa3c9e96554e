//! Checks the unsaved settings of an AI agent as a PUT would, and starts their comparison with the saved ones.

use super::Resources;
use super::catalogue::in_force;
use super::kinds::{Config, ResourceKind};
use super::write::invalid;
use std::sync::Arc;
use tidegate_ai::Library;
use tidegate_ai_agents::{AiConfig, Comparison, Endpoint, Setup, start_replay};
use tidegate_http::Problem;
use tidegate_router::http::workplace::ai_replay::ReplayJob;
use tidegate_router::http::workplace::resources::{Draft, Target};

impl Resources {
    pub(super) async fn start_replay(&self, target: &Target, draft: Draft, job: ReplayJob) -> Result<(), Problem> {
        self.up_to_date().await?;
        let Some(Config::Ai(changed)) = self.checked_draft(&ResourceKind::Ai, target, &draft).await? else {
            return Err(Problem::internal("the settings are not those of an AI agent"));
        };
        self.check_new_faqs(target.tenant, &changed)?;
        let now = in_force(&self.catalogue.entries(target.tenant));
        let library = Library::new(&now.documents);
        let built_in = self.ai.upgrade().map(|agents| agents.built_in_model().clone()).unwrap_or_default();
        let setup = |config: AiConfig| {
            Setup::of_agent(config, self.catalogue.documents.list(target.tenant), library.clone(), built_in.clone())
                .with_actions(now.forms.iter().cloned().collect(), &now.tools)
        };
        let before = now.ai.into_iter().find(|ai| ai.profile.name == target.name).map(setup).unwrap_or_default();
        let after = setup(Arc::unwrap_or_clone(changed));
        if after.endpoints().any(|endpoint| moves_stored_key(endpoint, &before, &draft)) {
            return Err(invalid(vec![("/secrets".to_owned(), "a model's address has changed; enter its key again".to_owned())]));
        }
        let refused = |cause| Problem::of("contradictory", format!("{cause}; set send_to_models to agree")).at("/send_to_models");
        let comparison = Comparison::new(before, after, job.may_send).map_err(refused)?;
        start_replay(comparison, job).map_err(|_| Problem::of("busy", "the node cannot start another thread"))
    }
}

/// Whether a key that the caller did not send would go to an address that it was not saved with.
fn moves_stored_key(endpoint: &Endpoint, saved: &Setup, draft: &Draft) -> bool {
    let Some(key) = &endpoint.key else { return false };
    let is_key = |secret: &Arc<[u8]>| String::from_utf8_lossy(secret).lines().next().map(str::trim) == Some(key.as_str());
    !draft.secrets.values().flatten().any(is_key)
        && !saved.endpoints().any(|old| old.address == endpoint.address && old.key == endpoint.key)
}
