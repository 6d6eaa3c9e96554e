//! Two behaviours of every conversation on a server: [`Replies`] sends the automatic messages, and [`Alerts`] applies the quality rules.
//!
//! Both act through inputs, so the log holds question and answer and a replay gives both again.

mod alerts;
mod closed;
mod danger;
mod departed;
mod peak;
mod replies;
mod surveys;

use alerts::{Alerts, Reviewers};
use replies::Replies;
use std::collections::BTreeMap;
use std::sync::Arc;
use tidegate_answers::review::Reviewer;
use tidegate_feature::Job;
use tidegate_model::input::InboundAct;
use tidegate_model::{EventId, TenantId};
use tidegate_router::behaviour::{Step, StepError};
use tidegate_router::node::NodeHandle;
use tidegate_services::Context;
use tokio::sync::watch;

/// Rules of the tenants whose conversations are reviewed.
pub(crate) type Reviews = BTreeMap<TenantId, Arc<str>>;

/// The jobs of one cell. When a tenant's rules change, what it said lately is read again by the new ones; nothing is reported twice.
pub(crate) fn jobs(node: &NodeHandle, reviews: watch::Receiver<Reviews>, context: &Context) -> Vec<Job> {
    let cell = node.cluster().map_or(1, |cluster| cluster.cell().0);
    let state = (node.clone(), Replies::new(node, context), reviews.clone());
    let job = Job::new("live-review", state, |(node, replies, reviews)| async move {
        tokio::join!(node.run_behaviour(replies), review(&node, reviews));
    });
    let mut jobs = vec![job.instance(cell).on_leader(node.cluster())];
    if node.cluster().is_some() {
        let job = Job::new("review-rule-names", (node.clone(), reviews), |(node, reviews)| name_rules(node, reviews));
        jobs.push(job.instance(cell));
    }
    jobs
}

/// Runs [`Alerts`] with the newest rules.
async fn review(node: &NodeHandle, mut reviews: watch::Receiver<Reviews>) {
    let mut compiled = BTreeMap::<Arc<str>, Arc<Reviewer>>::new();
    loop {
        let all = reviews.borrow_and_update().clone();
        let before = std::mem::take(&mut compiled);
        let mut reviewers = Reviewers::new();
        for (tenant, rules) in all {
            let known = compiled.get(&rules).or(before.get(&rules)).cloned();
            let Some(reviewer) = known.or_else(|| Reviewer::read(&rules).ok().map(Arc::new)) else { continue };
            node.name_rules(tenant, reviewer.rules().iter().map(|rule| rule.name.clone()));
            compiled.insert(rules, Arc::clone(&reviewer));
            reviewers.insert(tenant, reviewer);
        }
        // Without any rules it would only read the cell's items in vain.
        let is_needed = !reviewers.is_empty() || !before.is_empty();
        tokio::select! {
            () = node.run_behaviour(Alerts::new(node.clone(), Arc::new(reviewers))), if is_needed => return,
            Ok(()) = reviews.changed() => {}
            else => return,
        }
    }
}

/// A node that follows reviews nothing, but shows the leader's findings under their rules' names.
async fn name_rules(node: NodeHandle, mut reviews: watch::Receiver<Reviews>) {
    let mut named = Reviews::new();
    loop {
        let (tenants, mut now) = (node.residents(), reviews.borrow_and_update().clone());
        now.retain(|tenant, _| tenants.binary_search(tenant).is_ok());
        for (tenant, rules) in now.iter().filter(|(tenant, rules)| named.get(tenant) != Some(rules)) {
            if let Ok(reviewer) = Reviewer::read(rules) {
                node.name_rules(*tenant, reviewer.rules().iter().map(|rule| rule.name.clone()));
            }
        }
        named = now;
        tokio::select! {
            _ = node.residents_after(&tenants) => {}
            Ok(()) = reviews.changed() => {}
        }
    }
}

/// Gives an input whose id is the same whoever gives it.
fn submit(step: &mut Step, id: u128, act: InboundAct<'_>) -> Result<(), StepError> {
    step.submit(EventId(step.conversation().0 ^ id), act)
}
