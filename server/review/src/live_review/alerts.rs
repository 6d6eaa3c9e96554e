//! [`Alerts`]: the behaviour that applies a tenant's quality rules, and logs each finding as it comes.
//!
//! It reads the transcript as a review of the log does, so both find the same. A rule's deadline is its timer.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tidegate_ai::ConversationReview;
use tidegate_ai::overseer::Alert;
use tidegate_answers::review::Reviewer;
use tidegate_model::input::InboundAct;
use tidegate_model::name::SkillName;
use tidegate_model::output::Item;
use tidegate_model::policy::AI_SKILL;
use tidegate_model::port::{Ingress as _, PortError, TranscriptItem};
use tidegate_model::{Millis, SeatId, TenantId};
use tidegate_router::behaviour::{Behaviour, Step, StepError};
use tidegate_router::node::NodeHandle;

/// Items of one read.
const PAGE_ITEMS: usize = 400;
/// How long after a deadline it is checked: what came in time may still be on its way.
const GRACE: Millis = Millis(1_000);
const DEADLINE: &str = "deadline";

/// The rules of the tenants whose conversations are reviewed.
pub(super) type Reviewers = BTreeMap<TenantId, Arc<Reviewer>>;

pub(super) struct Alerts {
    node: NodeHandle,
    reviewers: Arc<Reviewers>,
    review: Option<ConversationReview>,
    /// Whether a seat is an AI agent's.
    seats: BTreeMap<SeatId, bool>,
}

/// A clone is for another conversation, and has read nothing.
impl Clone for Alerts {
    fn clone(&self) -> Self {
        Self::new(self.node.clone(), Arc::clone(&self.reviewers))
    }
}

impl Behaviour for Alerts {
    const NAME: &str = "quality-review";
    const MAX_ITEM_AGE: Duration = Duration::from_secs(3_600);

    fn wants(&self, tenant: TenantId, _: &Item) -> bool {
        self.reviewers.contains_key(&tenant)
    }

    async fn on_item(&mut self, step: &mut Step, item: &TranscriptItem) -> Result<(), StepError> {
        let Some(reviewer) = self.reviewers.get(&step.tenant()).cloned() else { return Ok(()) };
        let mut review = self.review_up_to(step, &reviewer, item.n - 1).await?;
        let found = self.read(step.tenant(), &reviewer, &mut review, item).await?;
        self.report(step, &reviewer, review, found)
    }

    async fn on_timer(&mut self, step: &mut Step, _: &str) -> Result<(), StepError> {
        let Some(reviewer) = self.reviewers.get(&step.tenant()).cloned() else { return Ok(()) };
        let mut review = self.review_up_to(step, &reviewer, step.cursor()).await?;
        let found = review.tick(&reviewer, step.at().before(GRACE));
        self.report(step, &reviewer, review, found)
    }
}

impl Alerts {
    pub(super) fn new(node: NodeHandle, reviewers: Arc<Reviewers>) -> Self {
        Self { node, reviewers, review: None, seats: BTreeMap::new() }
    }

    /// The review as of item `n`. What earlier items show was logged in their own steps, or came before the rules.
    async fn review_up_to(&mut self, step: &mut Step, reviewer: &Reviewer, n: u32) -> Result<ConversationReview, PortError> {
        let kept = self.review.take().filter(|review| review.read_up_to() <= n);
        let mut review = kept.unwrap_or_else(|| ConversationReview::new(reviewer));
        while review.read_up_to() < n {
            let after = review.read_up_to();
            let items =
                match self.node.transcript(step.tenant(), step.conversation(), after, PAGE_ITEMS.min((n - after) as usize)).await {
                    Err(PortError::Unknown) => break,
                    read => read?,
                };
            for item in items.iter().filter(|item| item.n <= n) {
                self.read(step.tenant(), reviewer, &mut review, item).await?;
            }
            if review.read_up_to() == after {
                break;
            }
        }
        Ok(review)
    }

    async fn read(
        &mut self,
        tenant: TenantId,
        reviewer: &Reviewer,
        review: &mut ConversationReview,
        item: &TranscriptItem,
    ) -> Result<Vec<Alert>, PortError> {
        // A seat may have passed from an AI agent to a person.
        if let Item::Assigned { seat } = item.item {
            self.seats.remove(&seat);
        }
        if let Item::Assigned { seat } | Item::FromSeat { seat } = item.item
            && !self.seats.contains_key(&seat)
        {
            let ai = SkillName::of(AI_SKILL);
            let agent = self.node.query(tenant, move |machine| machine.agent(seat)).await?;
            self.seats.insert(seat, agent.is_some_and(|agent| agent.skills.iter().any(|(skill, _)| *skill == ai)));
        }
        Ok(review.read(reviewer, item, |seat| self.seats.get(&seat).copied().unwrap_or_default()))
    }

    fn report(
        &mut self,
        step: &mut Step,
        reviewer: &Reviewer,
        review: ConversationReview,
        found: Vec<Alert>,
    ) -> Result<(), StepError> {
        for Alert { rule, gravity, shows } in found.into_iter().filter(|alert| review.is_new(alert)) {
            let shown = u128::from(shows[0]) << 32 | u128::from(shows[1]);
            super::submit(step, u128::from(rule.0) << 64 ^ shown, InboundAct::Flag { rule, gravity, shows })?;
        }
        match review.next_deadline(reviewer) {
            Some(due) => step.set_timer(DEADLINE, Duration::from_millis((due + GRACE).since(step.at()).0))?,
            None => step.cancel_timer(DEADLINE),
        }
        self.review = Some(review);
        Ok(())
    }
}
