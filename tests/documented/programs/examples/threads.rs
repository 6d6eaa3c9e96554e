//! Eight threads share one router without a lock. A thread that is stopped, anywhere in a call, stops no other.
use std::collections::BTreeSet;
use tidegate_core::embed::{Agent, Contact, Error, Event, Exit, Router, SharedRouter};

/// Submits 1,000 contacts and plays the agent in every offer that comes back, which may be of another thread's contact.
fn work(mut router: SharedRouter, thread: u128) -> Result<Vec<u128>, Error> {
    let mut served = Vec::new();
    for n in 1..=1_000 {
        router.submit(Contact::new(thread * 1_000 + n))?;
        while let Some(event) = router.next_event() {
            match event {
                Event::Offered { agent, contact, .. } => router.accept(agent, contact)?,
                Event::Assigned { agent, contact, .. } => router.complete(agent, contact)?,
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
    let threads: Vec<_> =
        router.share(8).into_iter().zip(0..).map(|(handle, n)| std::thread::spawn(move || work(handle, n))).collect();
    let served = threads.into_iter().map(|thread| thread.join().expect("no panic")).collect::<Result<Vec<_>, _>>()?.concat();
    println!("{} contacts served, {} distinct", served.len(), BTreeSet::from_iter(&served).len());
    Ok(())
}

#[test]
fn runs() {
    main().expect("it succeeds");
}
