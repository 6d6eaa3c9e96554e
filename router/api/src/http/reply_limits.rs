//! How long a customer may wait for a reply before it is overdue.

use super::Api;
use std::collections::{BTreeMap, HashMap};
use tidegate_http::Problem;
use tidegate_model::{AccountId, Millis, QueueName, TenantId};

/// The limits of the active policy, in opening hours.
pub(super) struct ReplyLimits {
    of_queues: HashMap<QueueName, Millis>,
    of_mail: BTreeMap<QueueName, Millis>,
    mailboxes: Vec<AccountId>,
    of_others: Millis,
}

impl ReplyLimits {
    pub(super) async fn read(api: &Api, tenant: TenantId) -> Result<Self, Problem> {
        let node = api.node(tenant);
        let found = node.query(tenant, |machine| {
            let queues = machine.policy().into_iter().flat_map(|policy| &policy.queues);
            let of_queues = queues.filter_map(|queue| Some((QueueName::of(&queue.name), queue.overdue_after?))).collect();
            (of_queues, tidegate_core::tenant::mail_accounts(machine))
        });
        let (of_queues, mailboxes) = found.await.map_err(|error| Problem::of_port(&error))?;
        let of_mail = node.policy_extras(tenant).await.map(|extras| extras.mail.targets.clone()).unwrap_or_default();
        Ok(Self { of_queues, of_mail, mailboxes, of_others: node.desk(tenant).await.unwrap_or_default().breach })
    }

    pub(super) fn of(&self, queue: QueueName, account: AccountId) -> Millis {
        let for_mail = self.of_mail.get(&queue).filter(|_| self.mailboxes.contains(&account));
        *for_mail.or_else(|| self.of_queues.get(&queue)).unwrap_or(&self.of_others)
    }
}
