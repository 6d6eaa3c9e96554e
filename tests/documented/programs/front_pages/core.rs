//! The front page of `tidegate-core`.

#[test]
fn runs() -> Result<(), tidegate_core::embed::Error> {
    use tidegate_core::embed::{Agent, Contact, Event, Router};

    let policy = "
        name = 'shop'
        default_queue = 'help'
        default_class = 'all'
        queue = [{ name = 'help' }]
        class = [{ name = 'all' }]";
    let mut router = Router::new(policy)?;
    router.sign_in(Agent::new(7))?;
    router.submit(Contact::new(4711))?;

    let mut assigned = Vec::new();
    while let Some(event) = router.next_event() {
        match event {
            Event::Offered { agent, contact, .. } => router.accept(agent, contact)?,
            Event::Assigned { agent, contact, .. } => assigned.push((agent, contact)),
            _ => {}
        }
    }
    assert_eq!(assigned, [(7, 4711)]);
    Ok::<(), tidegate_core::embed::Error>(())
}
