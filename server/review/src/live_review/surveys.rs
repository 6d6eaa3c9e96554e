//! Asks customers on provider channels and by e-mail to rate a contact that has ended.
//!
//! The deciding code asks only customers who read their transcript, as in web chat. For the others, this applies the same policy
//! rule to each contact that ends and sends the questions through the account. The answers enter the log like any others.

use super::replies::Services;
use std::sync::Arc;
use std::time::Duration;
use tidegate_core::Tenant;
use tidegate_core::tenant::ended_contact;
use tidegate_model::output::{Effect, Item};
use tidegate_model::record::Exit;
use tidegate_model::survey::Questions;
use tidegate_model::{ContactId, ConversationId, QueueName};
use tidegate_router::actors::OutboxKey;
use tidegate_router::behaviour::{Step, StepError};

/// Seconds to wait before each look. The agent's last replies go first; the outbox keeps one for a minute at most.
const LOOKS_AFTER_S: [u64; 6] = [0, 1, 2, 4, 20, 40];

/// A contact that was served.
#[derive(Clone, Copy)]
struct Served {
    conversation: ConversationId,
    contact: ContactId,
}

/// Sends the survey in the background, if the policy wants one and the account has a provider.
pub(super) async fn on_ended(services: &Arc<Services>, step: &Step, exit: Exit) -> Result<(), StepError> {
    let tenant = step.tenant();
    // Nothing records that a survey was sent, so an earlier leader may have sent it.
    if exit != Exit::Served || step.is_replay() || !services.policy(tenant).await?.has_surveys {
        return Ok(());
    }
    let Some(view) = services.view(step).await?.filter(|view| services.is_provider(tenant, view.account)) else { return Ok(()) };
    let outline = services.node.cell().transcripts().outline(tenant, view.conversation);
    let began = outline.iter().rev().find_map(|(n, _, item)| match item {
        Item::Began { contact } if *n < step.cursor() => Some(*contact),
        _ => None,
    });
    let Some(contact) = began else { return Ok(()) };
    let record = Served { conversation: view.conversation, contact };
    let key = OutboxKey { tenant, account: view.account };
    let services = Arc::clone(services);
    drop(tokio::spawn(async move {
        let Services { node, senders, api, .. } = &*services;
        for after_s in LOOKS_AFTER_S {
            tokio::time::sleep(Duration::from_secs(after_s)).await;
            let look =
                node.query(tenant, move |machine| Some((questions(machine, &record)?, has_unsent_replies(machine, &record))));
            match (look.await, senders.get(key)) {
                (Ok(Some((questions, false))), Some((account, channel))) => {
                    let base_url = api.base_url(tenant);
                    channel.survey_with_link(&account, (record.conversation, record.contact), questions, base_url).await;
                    return;
                }
                (Ok(None), _) | (_, None) => return,
                (Ok(Some((_, true))) | Err(_), _) => {}
            }
        }
    }));
    Ok(())
}

/// What to ask, by the first rule that fits the queue; nothing when the customer has already begun another contact.
fn questions(machine: &Tenant, record: &Served) -> Option<Questions> {
    // Only customers who asked for an agent are asked how it went.
    let ended = ended_contact(machine, record.conversation).filter(|ended| ended.was_requested)?;
    let rules = &machine.policy()?.surveys;
    let rule = rules.iter().find(|rule| rule.queue.as_deref().is_none_or(|queue| QueueName::of(queue) == ended.queue))?;
    // The same sample as the deciding code takes for web chat.
    (tidegate_model::name::mix(record.contact.0) % 100 < u64::from(rule.percent)).then_some(rule.questions)
}

fn has_unsent_replies(machine: &Tenant, record: &Served) -> bool {
    let effects = machine.open_effects();
    effects
        .iter()
        .any(|(_, _, effect)| matches!(effect, Effect::Deliver { conversation, .. } if *conversation == record.conversation))
}
