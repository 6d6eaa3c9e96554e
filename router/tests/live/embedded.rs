//! The durable embedded router on one node. `examples/embed/tests` kills the leader of three.

use crate::live::support::{POLICY, within};
use futures_util::future::join_all;
use tidegate_router::embed::{Agent, Contact, Error, Event, Events, Exit, Item, Member, Router, node_key};

/// The next event about a contact.
async fn next(events: &mut Events) -> Event {
    loop {
        match within("an event", events.next()).await.expect("an event") {
            Event::Presence { .. } => {}
            event => return event,
        }
    }
}

fn agent(id: u64) -> Agent {
    Agent::new(id).skill("sales", 5)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn agents_offers_and_messages_outlast_a_restart() -> Result<(), Error> {
    let directory = tempfile::tempdir().expect("a directory");
    let router = Router::builder(POLICY, directory.path()).open().await?;
    let mut events = router.events().await?;
    router.sign_in(agent(7)).await?;
    router.conversation(4711).send("Where is my parcel?").await?;
    router.submit(Contact::new(4712)).await?;
    assert!(matches!(next(&mut events).await, Event::Offered { agent: 7, contact: 4711, decision: Some(_), .. }));
    router.close().await?;
    assert!(matches!(within("the end", events.next()).await, Err(Error::Node(_))));
    drop((router, events));

    let router = Router::builder(&POLICY.replace("\"60s\"", "\"0s\""), directory.path()).open().await?;
    let mut events = router.events().await?;
    assert!(matches!(next(&mut events).await, Event::Offered { agent: 7, contact: 4711, .. }));
    router.accept(7, 4711).await?;
    router.conversation(4711).reply(7, "On its way.").await?;
    router.complete(7, 4711).await?;
    assert!(matches!(next(&mut events).await, Event::Assigned { contact: 4711, .. }));
    assert!(matches!(next(&mut events).await, Event::Ended { contact: 4711, exit: Exit::Served, .. }));
    assert!(matches!(next(&mut events).await, Event::Offered { contact: 4712, .. }), "the new policy has no wrap-up");

    let mut items = router.conversation(4711).subscribe(0);
    let mut texts = Vec::new();
    while let Some(item) = Some(within("an item", items.next()).await?).filter(|item| !matches!(item.item, Item::Ended { .. })) {
        texts.extend((!item.body.is_empty()).then(|| String::from_utf8_lossy(&item.body).into_owned()));
    }
    assert_eq!(texts, ["Where is my parcel?", "On its way."]);
    router.close().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_table_grows_once_for_all_who_meet_it() -> Result<(), Error> {
    let directory = tempfile::tempdir().expect("a directory");
    let router = Router::builder(POLICY, directory.path()).open().await?;
    for first in (1..1_300).step_by(100) {
        join_all((first..first + 100).map(|id| router.set_agent(agent(id)))).await.into_iter().collect::<Result<(), _>>()?;
    }
    let seats = router.read(|tenant| (tenant.seats().len(), tenant.limits().seats)).await?;
    assert_eq!(seats, (1_300, 2_048));
    router.close().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mistakes_are_named() -> Result<(), Error> {
    let directory = tempfile::tempdir().expect("a directory");
    let unused = directory.path().join("unused");
    let open = async |builder: tidegate_router::embed::Builder| builder.open().await.map(drop);
    let router = Router::builder(POLICY, directory.path()).open().await?;
    let key = node_key(&unused)?;
    let member = |id, key: &str| Member::new(id, ([127, 0, 0, 1], 0).into(), key);
    for (result, expected) in [
        (open(Router::builder("name = 3", &unused)).await, "policy:1:"),
        (open(Router::builder(POLICY, directory.path())).await, "cannot be opened"),
        (open(Router::builder(POLICY, directory.path()).cluster(1, [member(1, &key)])).await, "another kind of node"),
        (open(Router::builder(POLICY, &unused).cluster(1, [member(1, "abc")])).await, "64 hexadecimal digits"),
        (open(Router::builder(POLICY, &unused).cluster(2, [member(1, &key)])).await, "only this node"),
        (router.set_policy("name = 3").await, "policy:1:"),
        (router.submit(Contact::new(1).queue("nowhere")).await, "no such queue"),
        (router.sign_in(Agent::new(8).capacity(0)).await, "capacity of 1 to 64"),
        (router.accept(8, 1).await, "no agent"),
        (router.conversation(1).send("").await, "body: empty"),
    ] {
        let message = result.expect_err(expected).to_string();
        assert!(message.contains(expected), "{message}");
    }
    router.close().await
}
