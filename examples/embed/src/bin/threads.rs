//! Eight threads share one router through a `MatcherHandle`. Submitting takes no lock: each thread pushes into a ring, and
//! whichever finds the router free runs a batch for all of them.
use std::collections::BTreeSet;
use tidegate_core::embed::{Agent, Contact, Error, Event, Exit, Router};
use tidegate_matcher::front::{FrontLimits, MatcherHandle, Sequential};

enum Command {
    Submit(Contact),
    Accept(u64, u128),
    Complete(u64, u128),
}

struct Shared(Router);

impl Sequential for Shared {
    type Op = Command;
    type Answer = Result<Vec<Event>, Error>;

    fn apply(&mut self, command: Command) -> Self::Answer {
        match command {
            Command::Submit(contact) => self.0.submit(contact)?,
            Command::Accept(agent, contact) => self.0.accept(agent, contact)?,
            Command::Complete(agent, contact) => self.0.complete(agent, contact)?,
        }
        Ok(std::iter::from_fn(|| self.0.next_event()).collect())
    }
}

/// Submits 1,000 contacts and plays the agent in every offer that comes back, which may be of another thread's contact.
fn work(handle: &MatcherHandle<Shared>, thread: u128) -> Result<Vec<u128>, Error> {
    let mut commands: Vec<_> = (1..=1_000).map(|n| Command::Submit(Contact::new(thread * 1_000 + n))).collect();
    let mut served = Vec::new();
    while let Some(command) = commands.pop() {
        for event in handle.call(command).expect("room for 1,024 callers").expect("no command panicked")? {
            match event {
                Event::Offered { agent, contact, .. } => commands.push(Command::Accept(agent, contact)),
                Event::Assigned { agent, contact, .. } => commands.push(Command::Complete(agent, contact)),
                Event::Ended { contact, exit: Exit::Served, .. } => served.push(contact),
                _ => {}
            }
        }
    }
    Ok(served)
}

fn main() -> Result<(), Error> {
    let mut router = Router::new(include_str!("../../policy.toml"))?;
    (1..=5).try_for_each(|id| router.sign_in(Agent::new(id).skill("sales", 8)))?;
    let handle = &MatcherHandle::new(Shared(router), FrontLimits::default());
    let served = std::thread::scope(|scope| {
        let threads: Vec<_> = (0..8).map(|thread| scope.spawn(move || work(handle, thread))).collect();
        threads.into_iter().map(|thread| thread.join().expect("no panic")).collect::<Result<Vec<_>, _>>()
    });
    let served = served?.concat();
    println!("{} contacts served, {} distinct", served.len(), BTreeSet::from_iter(&served).len());
    Ok(())
}
