//! The methods that [`Router`](super::Router) and [`SharedRouter`](super::SharedRouter) have in common.

/// Expands within an `impl` that has the method `call` and the field `events`.
macro_rules! verbs {
    () => {
        /// Replaces the policy. Waiting contacts keep their place.
        pub fn set_policy(&mut self, text: &str) -> Result<(), Error> {
            self.call(Call::SetPolicy(text.into()))
        }

        /// Adds or updates an agent, and makes them ready.
        pub fn sign_in(&mut self, agent: Agent) -> Result<(), Error> {
            self.call(Call::SignIn(agent))
        }

        /// Adds an agent, or replaces their skills and capacity. Their presence stays as it is.
        pub fn set_agent(&mut self, agent: Agent) -> Result<(), Error> {
            self.call(Call::SetAgent(agent))
        }

        /// Offers the agent no more contacts. They keep those that they have.
        pub fn pause(&mut self, agent: u64) -> Result<(), Error> {
            self.call(Call::Pause(agent))
        }

        /// Offers the agent contacts again, after a pause or a missed offer.
        pub fn ready(&mut self, agent: u64) -> Result<(), Error> {
            self.call(Call::Ready(agent))
        }

        /// Returns the agent's offers and contacts to their places in the queue.
        pub fn sign_out(&mut self, agent: u64) -> Result<(), Error> {
            self.call(Call::SignOut(agent))
        }

        /// Signs the agent out, and frees their place under the limit of agents.
        pub fn remove_agent(&mut self, agent: u64) -> Result<(), Error> {
            self.call(Call::RemoveAgent(agent))
        }

        /// Queues a contact.
        pub fn submit(&mut self, contact: Contact) -> Result<(), Error> {
            self.call(Call::Submit(contact))
        }

        /// Replaces the queue, class and skills of a contact that no agent has accepted. It keeps the time that it has waited.
        pub fn update(&mut self, changed: Contact) -> Result<(), Error> {
            self.call(Call::Update(changed))
        }

        /// Ends a contact that no agent has accepted. It does not count as abandoned.
        pub fn cancel(&mut self, contact: u128) -> Result<(), Error> {
            self.call(Call::Cancel(contact))
        }

        /// Ends a contact because its customer left.
        pub fn abandon(&mut self, contact: u128) -> Result<(), Error> {
            self.call(Call::Abandon(contact))
        }

        /// Accepts an offer.
        pub fn accept(&mut self, agent: u64, contact: u128) -> Result<(), Error> {
            self.call(Call::Accept(agent, contact))
        }

        /// Declines an offer. The contact keeps its place.
        pub fn decline(&mut self, agent: u64, contact: u128) -> Result<(), Error> {
            self.call(Call::Decline(agent, contact))
        }

        /// Moves a contact that the agent serves to a queue.
        pub fn transfer(&mut self, agent: u64, contact: u128, queue: &str) -> Result<(), Error> {
            self.call(Call::Transfer(agent, contact, queue.into()))
        }

        /// Ends a contact as served. The agent is free after the queue's `wrap_up`.
        pub fn complete(&mut self, agent: u64, contact: u128) -> Result<(), Error> {
            self.call(Call::Complete(agent, contact))
        }

        /// Ends a wrap-up early.
        pub fn end_wrap_up(&mut self, agent: u64, contact: u128) -> Result<(), Error> {
            self.call(Call::EndWrapUp(agent, contact))
        }

        /// Sets the clock, and fires every timer on the way at its own time. The clock never goes back.
        pub fn advance_to(&mut self, now: Duration) {
            let _never_fails = self.call(Call::AdvanceTo(now));
        }

        /// The oldest unread event.
        pub fn next_event(&mut self) -> Option<Event> {
            self.events.pop_front()
        }
    };
}

pub(super) use verbs;
