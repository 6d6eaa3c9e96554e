//! E-mail: how long an account's replies are tried, what a message begins, and its transcript items.

use super::Tenant;
use super::dialogue::Start;
use super::follow_up::Opening;
use super::inbound::Asked;
use super::state::Conversation;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use tidegate_model::mail::Origin;
use tidegate_model::output::{Chain, Item, Refusal, Wake};
use tidegate_model::provider::Undelivered;
use tidegate_model::{AccountId, Millis, SeatId};

/// The accounts that have had an e-mail, with the minutes for which their replies are tried.
#[derive(Clone, Debug, Default)]
pub(super) struct Mailboxes(pub(super) BTreeMap<AccountId, u16>);

impl Mailboxes {
    pub(super) fn set(&mut self, account: AccountId, retry_minutes: u16) {
        self.0.insert(account, retry_minutes.max(1));
    }

    pub(super) fn retry_for(&self, account: AccountId) -> Option<Millis> {
        self.0.get(&account).map(|minutes| Millis(u64::from(*minutes) * 60_000))
    }

    pub(super) fn fold(&self, chain: &mut Chain) {
        self.0.iter().for_each(|(account, minutes)| chain.word(u64::from(account.0) << 16 | u64::from(*minutes)));
    }
}

/// The mailboxes that have had an e-mail. A chat's account is none, though it gets the bounces of mailed replies.
pub fn mail_accounts(tenant: &Tenant) -> Vec<AccountId> {
    tenant.mailboxes.0.keys().copied().filter(|account| !tenant.can_be_asked(*account)).collect()
}

/// The contact that an e-mail begins.
#[derive(Clone, Copy, Debug)]
pub(super) enum Begins {
    Inbound(Opening),
    Outbound(Asked),
    Internal(Asked),
}

impl Tenant {
    /// What an e-mail that is not the customer's begins in a conversation without a contact. `usual` is the mailbox's own request.
    pub(super) fn plan_other_mail(
        &self,
        origin: Origin,
        resident: Option<&Conversation>,
        agent: SeatId,
        usual: Result<Asked, Refusal>,
    ) -> Result<Option<Begins>, Refusal> {
        let usual = usual.and_then(|asked| self.check_room(Asked { preferred: agent, refused: None, ..asked }));
        if origin == Origin::Agent {
            // The message is sent even if no contact can wait for its answer.
            return Ok(usual.ok().map(Begins::Outbound));
        }
        let asked = match resident.filter(|c| !c.queue_name.is_none()) {
            Some(c) => self.plan_reopening(c, if agent.is_none() { self.last_agent(c) } else { agent }),
            None => usual,
        };
        asked.map(|asked| Some(Begins::Internal(asked)))
    }

    pub(super) fn commit_mail(&mut self, slot: u32, origin: Origin, agent: SeatId, begins: Option<Begins>) {
        match begins {
            Some(Begins::Inbound(opening)) => self.commit_opening(slot, opening),
            Some(Begins::Outbound(asked)) => self.begin_pending(slot, &asked),
            Some(Begins::Internal(asked)) if origin == Origin::Bounce => self.begin_internal(slot, Start::Bounce, &asked),
            Some(Begins::Internal(asked)) => self.begin_internal(slot, Start::ThirdParty, &asked),
            None => {}
        }
        let n = self.conversations.get(slot).map_or(0, |c| c.n + 1);
        self.mail_items(slot, origin, agent);
        match origin {
            Origin::Person | Origin::Program => {
                self.customer_wrote(slot);
                self.pass_to_ticket(slot, Item::FromCustomer);
            }
            Origin::Agent => {
                self.take_last_word(slot);
                self.customer_answered(slot, n);
            }
            Origin::ThirdParty => {
                self.set_needs_agent(slot, true);
                self.wake_if_pending(slot, Wake::ThirdParty);
            }
            Origin::Bounce => {
                self.bounce_to_ticket(slot, None, Undelivered::Refused);
                self.reply_bounced(slot);
            }
            _ => {}
        }
        self.rearm(slot);
        if begins.is_none() && !matches!(origin, Origin::Agent | Origin::Notice) {
            self.customer_speaks(slot);
        }
    }

    /// Adds an e-mail to the transcript. `agent` counts only for [`Origin::Agent`].
    pub(super) fn mail_items(&mut self, slot: u32, origin: Origin, agent: SeatId) {
        let seat = if origin == Origin::Agent { agent } else { SeatId::NONE };
        self.item(slot, Item::Mail { seat, automatic: matches!(origin, Origin::Program | Origin::Notice | Origin::Bounce) });
        match origin {
            Origin::Notice | Origin::Bounce => {}
            Origin::ThirdParty => self.item(slot, Item::FromThirdParty),
            // The file is what is sent.
            Origin::Agent => self.add_item(slot, Item::FromSeat { seat }, false),
            _ => self.item(slot, Item::FromCustomer),
        }
    }
}
