//! Guided forms as resources: keeps [`LiveForms`] current, reports what no longer suits them, and serves their routes.

use super::catalogue::{Catalogue, in_force};
use super::{Follower, InForce, Resources};
use crate::forms::{TEMPLATES, preview};
use futures_util::future::BoxFuture;
use std::sync::Arc;
use tidegate_answers::form::{Form, Forms};
use tidegate_core::policy::WholePolicy;
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_router::http::workplace::forms::{FormDefinition, FormPreview, FormService, PreviewRequest};
use tidegate_router::http::workplace::resources::Resource;
use tidegate_services::LiveForms;

impl Follower for LiveForms {
    fn update<'a>(&'a self, tenant: TenantId, now: &'a InForce) -> BoxFuture<'a, ()> {
        self.set(tenant, now.forms.iter().cloned().collect());
        Box::pin(std::future::ready(()))
    }
}

impl Catalogue {
    /// Filled before any AI agent starts, so that none takes a running form for a deleted one.
    pub(crate) fn live_forms(&self) -> Arc<LiveForms> {
        let live = LiveForms::default();
        self.tenants().into_iter().for_each(|tenant| live.set(tenant, self.forms_of(tenant)));
        Arc::new(live)
    }

    fn forms_of(&self, tenant: TenantId) -> Forms {
        in_force(&self.entries(tenant)).forms.into_iter().collect()
    }
}

impl Resources {
    async fn policy_for_forms(&self, tenant: TenantId) -> Result<Option<WholePolicy>, Problem> {
        self.query(tenant, |machine| machine.policy().cloned()).await
    }

    /// Warns of the queues, classes and tools that a tenant's forms name and that are gone.
    pub(super) async fn check_forms(&self, tenant: TenantId, resources: &mut [Resource]) {
        if resources.iter().all(|resource| resource.kind != "form") {
            return;
        }
        let (forms, policy) = (self.catalogue.forms_of(tenant), self.policy_for_forms(tenant).await.ok().flatten());
        let tools: Vec<_> = resources.iter().filter(|one| one.kind == "tool").map(|one| one.name.clone()).collect();
        for resource in resources.iter_mut().filter(|resource| resource.kind == "form") {
            let Some(form) = forms.get(&resource.name) else { continue };
            resource.warnings.extend(
                form.findings(policy.as_ref().map(WholePolicy::view)).iter().map(|finding| format!("/settings/file: {finding}")),
            );
            if let Some(tool) = form.tool().filter(|tool| tools.iter().all(|known| known != tool)) {
                resource
                    .warnings
                    .push(format!("/settings/file: the tenant has no tool \"{tool}\", so a person takes over instead"));
            }
        }
    }
}

fn definition(form: &Form) -> FormDefinition {
    FormDefinition { name: form.name().to_owned(), definition: form.to_json().as_object().cloned().unwrap_or_default() }
}

impl FormService for Resources {
    fn form_templates(&self) -> Vec<FormDefinition> {
        TEMPLATES.iter().filter_map(|(name, text)| Form::read(name, text.as_bytes()).ok()).map(|form| definition(&form)).collect()
    }

    fn form<'a>(&'a self, tenant: TenantId, name: &'a str) -> BoxFuture<'a, Result<Option<FormDefinition>, Problem>> {
        Box::pin(
            async move { self.up_to_date().await.map(|()| self.catalogue.forms_of(tenant).get(name).map(|form| definition(form))) },
        )
    }

    fn preview_form(&self, tenant: TenantId, request: PreviewRequest) -> BoxFuture<'_, Result<FormPreview, Problem>> {
        Box::pin(async move {
            let _turn = super::write::Testing::begin(self, tenant)?;
            let (policy, now_ms) = (self.policy_for_forms(tenant).await?, self.catalogue.documents.now_ms());
            let run = tokio::task::spawn_blocking(move || preview::run(&request, policy.as_ref(), now_ms));
            run.await.map_err(|_| Problem::internal("the preview panicked"))
        })
    }
}
