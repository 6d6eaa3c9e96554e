//! Asks customers on provider channels and by e-mail to rate a contact that has ended.
//!
//! The deciding code asks only customers who read their transcript, as in web chat. For the others, this applies the same policy
//! rule to each `contact.ended` event and sends the questions through the account. The answers enter the log like any others.

use std::time::Duration;
use tidegate_core::Tenant;
use tidegate_model::QueueName;
use tidegate_model::output::Effect;
use tidegate_model::record::{ContactRecord, Exit};
use tidegate_model::survey::Questions;
use tidegate_router::live::OutboxKey;

/// Seconds to wait before each look. The agent's last replies go first; the outbox keeps one for a minute at most.
const LOOKS_AFTER_S: [u64; 6] = [0, 1, 2, 4, 20, 40];

/// Sends the survey for a contact in the background, if the policy wants one and its account has a provider.
pub(super) fn ask(ear: &super::Ear, record: ContactRecord) {
    let super::Ear { node, senders, api, tenant, .. } = ear.clone();
    let key = OutboxKey { tenant, account: record.account };
    // Only customers who asked for an agent are asked how it went.
    if record.exit != Exit::Served || record.requested_at.is_none() || senders.get(key).is_none() {
        return;
    }
    drop(tokio::spawn(async move {
        for after_s in LOOKS_AFTER_S {
            tokio::time::sleep(Duration::from_secs(after_s)).await;
            let look =
                node.query(tenant, move |machine| Some((questions(machine, &record)?, has_unsent_replies(machine, &record))));
            match (look.await, senders.get(key)) {
                (Ok(Some((questions, false))), Some((account, channel))) => {
                    let base_url = tidegate_router::internal::base_url(&api, tenant);
                    channel.survey_with_link(&account, (record.conversation, record.contact), questions, base_url).await;
                    return;
                }
                (Ok(None), _) | (_, None) => return,
                (Ok(Some((_, true))) | Err(_), _) => {}
            }
        }
    }));
}

/// What to ask, by the first rule that fits the queue; nothing when the customer has already begun another contact.
fn questions(machine: &Tenant, record: &ContactRecord) -> Option<Questions> {
    if machine.conversation(record.conversation).is_some_and(|conversation| conversation.contact.is_some()) {
        return None;
    }
    let rules = &machine.base_policy()?.surveys;
    let rule = rules.iter().find(|rule| rule.queue.as_deref().is_none_or(|queue| QueueName::of(queue) == record.queue))?;
    // The same sample as the deciding code takes for web chat.
    (tidegate_model::name::mix(record.contact.0) % 100 < u64::from(rule.percent)).then_some(rule.questions)
}

fn has_unsent_replies(machine: &Tenant, record: &ContactRecord) -> bool {
    let effects = machine.open_effects();
    effects
        .iter()
        .any(|(_, _, effect)| matches!(effect, Effect::Deliver { conversation, .. } if *conversation == record.conversation))
}
