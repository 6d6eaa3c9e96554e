//! [`Step`]: gathers what a behaviour does about one item or timer, until it is logged.

use super::StepError;
use crate::node::ports::check_inbound;
use std::time::Duration;
use tidegate_model::behaviour::{INPUTS_MAX, TIMER_NAME_BYTES_MAX, TIMERS_MAX, Timers};
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::limits::BODY_BYTES_MAX;
use tidegate_model::output::About;
use tidegate_model::{AccountId, ConversationId, CustomerId, EventId, Millis, TenantId, Timestamp, behaviour};

/// Stands for the conversation's account until the step is logged.
const ANY_ACCOUNT: AccountId = AccountId(u32::MAX);
/// Timers are due in the year 9999 at the latest.
const TIME_MAX: Timestamp = Timestamp(253_370_764_800_000);

/// What a behaviour does about one item or timer. Nothing of it happens before the behaviour returns, and then all of it does.
#[derive(Debug)]
pub struct Step {
    pub(super) behaviour: &'static str,
    pub(super) tenant: TenantId,
    pub(super) conversation: ConversationId,
    pub(super) at: Timestamp,
    pub(super) cursor: u32,
    pub(super) is_replay: bool,
    pub(super) timers: Timers,
    /// Encoded.
    pub(super) inputs: Vec<Vec<u8>>,
}

impl Step {
    /// The conversation's tenant.
    pub fn tenant(&self) -> TenantId {
        self.tenant
    }

    /// The conversation.
    pub fn conversation(&self) -> ConversationId {
        self.conversation
    }

    /// The log time of the item, or the time at which the timer fires.
    pub fn at(&self) -> Timestamp {
        self.at
    }

    /// The number of the newest item that the behaviour has been given.
    pub fn cursor(&self) -> u32 {
        self.cursor
    }

    /// Whether the item is from before the behaviour began to run here, so that an earlier leader may have seen it and done nothing.
    pub fn is_replay(&self) -> bool {
        self.is_replay
    }

    /// Sends an automatic message to the customer. On a provider's channel it goes through the outbox. A second one in the same step
    /// becomes its next paragraph.
    ///
    /// # Errors
    /// The text is empty, or longer than a message may be.
    pub fn say(&mut self, text: &str) -> Result<(), StepError> {
        let parts = [&self.conversation.0.to_le_bytes()[..], &self.at.0.to_le_bytes(), &self.cursor.to_le_bytes()];
        let hash = blake3::hash(&[&parts.concat(), self.behaviour.as_bytes(), text.as_bytes()].concat());
        let event = EventId(u128::from_le_bytes(std::array::from_fn(|place| hash.as_bytes()[place])));
        self.submit(event, InboundAct::Explain { of: self.cursor, about: About::Answer, body: text.as_bytes() })
    }

    /// Gives the conversation an `Explain`, an `Annotate`, a `Flag`, a `CallBack`, or a task's `Update` or `Cancel` without data. If the
    /// tenant refuses it, or has had its `event` lately, the rest of the step still happens.
    ///
    /// # Errors
    /// It is another act, an invalid one, or a second annotation of the same kind; or the step is too large.
    pub fn submit(&mut self, event: EventId, act: InboundAct<'_>) -> Result<(), StepError> {
        let conversation = self.conversation;
        let new = Inbound { account: ANY_ACCOUNT, conversation, event, customer: CustomerId::NONE, known_n: 0, act };
        check_inbound(&new)?;
        if !behaviour::is_allowed(&act) {
            return Err("a behaviour cannot give this kind of input".into());
        }
        let item_of = |act: &InboundAct<'_>| behaviour::text_of(act).map(|(item, _)| item);
        let is_same = |earlier: &Inbound<'_>| item_of(&act).is_some() && item_of(&earlier.act) == item_of(&act);
        let mut inputs = self.inputs.iter().filter_map(|entry| behaviour::input(entry)).enumerate();
        match (inputs.find(|(_, earlier)| is_same(earlier)), act) {
            (None, _) => self.inputs.push(behaviour::encode_input(self.tenant, new)),
            (Some((place, earlier)), InboundAct::Explain { of, about, body }) => {
                let first = behaviour::text_of(&earlier.act).map_or(&[][..], |(_, text)| text);
                let body = &[first, b"\n\n", body].concat();
                let joined =
                    behaviour::encode_input(self.tenant, Inbound { act: InboundAct::Explain { of, about, body }, ..earlier });
                self.inputs[place] = joined;
            }
            (Some(_), _) => return Err("a step can have only one annotation of each kind".into()),
        }
        let texts = self.inputs.iter().filter_map(|entry| behaviour::text_of(&behaviour::input(entry)?.act));
        if self.inputs.len() > INPUTS_MAX || texts.map(|(_, text)| text.len()).sum::<usize>() > BODY_BYTES_MAX {
            return Err(format!("a step can have at most {INPUTS_MAX} inputs and {BODY_BYTES_MAX} bytes of text").into());
        }
        Ok(())
    }

    /// Sets or moves a timer, counting from [`Self::at`]. It fires once, also after the contact has ended, unless it is cancelled.
    ///
    /// # Errors
    /// The name has more than 64 bytes, or the behaviour has 16 other timers in this conversation.
    pub fn set_timer(&mut self, name: &str, after: Duration) -> Result<(), StepError> {
        if name.len() > TIMER_NAME_BYTES_MAX || (self.timers.len() >= TIMERS_MAX && !self.timers.contains_key(name)) {
            return Err(
                format!("a behaviour can have {TIMERS_MAX} timers, with names of up to {TIMER_NAME_BYTES_MAX} bytes").into()
            );
        }
        let after = Millis(after.as_millis().min(TIME_MAX.0.into()) as u64);
        self.timers.insert(name.to_owned(), (self.at + after).min(TIME_MAX));
        Ok(())
    }

    /// Cancels a timer, if it is set.
    pub fn cancel_timer(&mut self, name: &str) {
        self.timers.remove(name);
    }
}
