//! A node of a durable cluster, with a behaviour that reminds a silent customer. It prints the messages of one conversation.
//!
//! `reminder DIRECTORY` prints the node's fingerprint. `reminder DIRECTORY ID ADDRESS=FINGERPRINT...` runs it; ids count from 1.
use std::time::Duration;
use tidegate_embed::{Agent, Behaviour, Contact, Item, Member, Router, Step, StepError, TranscriptItem, node_key};

#[derive(Clone)]
struct Reminder;

impl Behaviour for Reminder {
    const NAME: &str = "reminder";

    async fn on_item(&mut self, step: &mut Step, item: &TranscriptItem) -> Result<(), StepError> {
        match item.item {
            Item::FromSeat { .. } => step.set_timer("silence", Duration::from_secs(3))?,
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
async fn main() -> Result<(), StepError> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [directory, me, listed @ ..] = &arguments[..] else {
        println!("{}", node_key(arguments.first().ok_or("name a directory")?)?);
        return Ok(());
    };
    let mut members = Vec::new();
    for (id, member) in (1..).zip(listed) {
        let (address, fingerprint) = member.split_once('=').ok_or("expected ADDRESS=FINGERPRINT")?;
        members.push(Member::new(id, address.parse()?, fingerprint));
    }
    let builder = Router::builder(include_str!("../../policy.toml"), directory).behaviour(Reminder);
    let router = builder.cluster(me.parse()?, members).open().await?;
    let conversation = router.conversation(4711);
    if me == "3" && router.read(|tenant| tenant.ledger().offered).await? == 0 {
        router.sign_in(Agent::new(7).skill("sales", 5)).await?;
        router.submit(Contact::new(4711)).await?;
        router.accept(7, 4711).await?;
        conversation.reply(7, "How can I help?").await?;
    }
    let mut items = conversation.subscribe(0);
    loop {
        let item = items.next().await?;
        if !item.body.is_empty() {
            println!("{}: {}", if router.is_leader() { "leader" } else { "follower" }, String::from_utf8_lossy(&item.body));
        }
    }
}

// It serves until it is stopped, so it is only compiled.
const _: fn() -> Result<(), StepError> = main;
