//! A contact waits 30 seconds for an expert. Then a timer fires, and a beginner gets it.
use std::time::Duration;
use tidegate_core::embed::{Agent, Contact, Error, Event, Router};

fn main() -> Result<(), Error> {
    let mut router = Router::new(include_str!("../../policy.toml"))?;
    router.sign_in(Agent::new(7).skill("sales", 2))?;
    router.submit(Contact::new(4711).queue("sales"))?;
    router.advance_to(Duration::from_secs(30));
    while let Some(event) = router.next_event() {
        match event {
            Event::Offered { agent, contact, .. } => router.accept(agent, contact)?,
            Event::Assigned { agent, contact, .. } => router.complete(agent, contact)?,
            Event::Ended { contact, exit, waited, .. } => println!("contact {contact}: {exit:?} after {waited:?}"),
            _ => {}
        }
    }
    Ok(())
}

#[test]
fn runs() {
    main().expect("it succeeds");
}
