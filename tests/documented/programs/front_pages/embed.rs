//! The front page of `tidegate-embed`.

use std::time::Duration;
use tidegate_embed::{Agent, Behaviour, Contact, Event, Item, Router, Step, StepError, TranscriptItem};

const POLICY: &str = "name = 'shop'\ndefault_queue = 'help'\ndefault_class = 'all'\nqueue = [{ name = 'help' }]\nclass = [{ name = 'all' }]";

#[derive(Clone)]
struct Reminder;

impl Behaviour for Reminder {
    const NAME: &str = "reminder";

    async fn on_item(&mut self, step: &mut Step, item: &TranscriptItem) -> Result<(), StepError> {
        match item.item {
            Item::FromSeat { .. } => step.set_timer("silence", Duration::from_secs(120))?,
            Item::FromCustomer | Item::Ended { .. } => step.cancel_timer("silence"),
            _ => {}
        }
        Ok(())
    }

    async fn on_timer(&mut self, step: &mut Step, _: &str) -> Result<(), StepError> {
        step.say("Are you still there?")
    }
}

#[tokio::main]
async fn main() -> Result<(), tidegate_embed::Error> {
    let router = Router::builder(POLICY, "data").behaviour(Reminder).open().await?;
    let mut events = router.events().await?;
    router.sign_in(Agent::new(7)).await?;
    router.submit(Contact::new(4711)).await?;
    loop {
        match events.next().await? {
            Event::Offered { agent, contact, .. } => router.accept(agent, contact).await?,
            Event::Assigned { agent, contact, .. } => router.conversation(contact).reply(agent, "How can I help?").await?,
            _ => {}
        }
    }
}

// It serves until it is stopped, so it is only compiled.
const _: fn() -> Result<(), tidegate_embed::Error> = main;
