//! The typed front, used through its own module alone.

use std::time::Duration;
use tidegate_core::embed::{Agent, Contact, Error, Event, Limits, Router};

pub(crate) const POLICY: &str = r#"
name = "shop"
default_queue = "help"
default_class = "regular"
preferred_for = "5s"
last_seat_within = "1h"
skills = ["sales", "french"]
class = [{ name = "regular" }, { name = "gold", head_start = "60s" }]
queue = [
  { name = "help" },
  { name = "sales", wrap_up = "10s", step = [{ name = "experts", requires = { sales = 5 }, lasts = "30s" }, { name = "anyone" }] },
  { name = "brief", gives_up_after = "1min" },
]
"#;

/// The unread events about contacts.
fn events(router: &mut Router) -> Vec<String> {
    assert_eq!(router.tenant().check(), Ok(()));
    let describe = |event| match event {
        Event::Offered { agent, contact, expires, .. } => Some(format!("{contact} to {agent} until {}", expires.as_secs())),
        Event::Withdrawn { agent, contact, reason, .. } => Some(format!("{contact} from {agent}: {reason:?}")),
        Event::Assigned { agent, contact, .. } => Some(format!("{contact} with {agent}")),
        Event::Ended { contact, exit, waited, .. } => Some(format!("{contact} {exit:?} after {}", waited.as_secs())),
        _ => None,
    };
    std::iter::from_fn(|| router.next_event()).filter_map(describe).collect()
}

fn events_at(router: &mut Router, seconds: u64) -> Vec<String> {
    router.advance_to(Duration::from_secs(seconds));
    events(router)
}

#[test]
fn steps_offers_and_wrap_ups_end_on_time() -> Result<(), Error> {
    let router = &mut Router::new(POLICY)?;
    router.sign_in(Agent::new(7).skill("sales", 2))?;
    router.submit(Contact::new(1).queue("sales"))?;
    assert_eq!(router.next_deadline(), Some(Duration::from_secs(30)));
    assert!(events_at(router, 29).is_empty());
    assert_eq!(events_at(router, 30), ["1 to 7 until 50"]);
    router.accept(7, 1)?;
    router.submit(Contact::new(2))?;
    router.complete(7, 1)?;
    assert_eq!(events(router), ["1 with 7", "1 Served after 30"]);
    assert_eq!(events_at(router, 99), ["2 to 7 until 60", "2 from 7: Expired"]);
    assert!(events_at(router, 1).is_empty());
    assert_eq!(router.now().as_secs(), 99);
    router.advance_to(Duration::MAX);
    router.abandon(2)
}

#[test]
fn class_skills_and_preferences_decide() -> Result<(), Error> {
    let router = &mut Router::new(POLICY)?;
    router.submit(Contact::new(1).class("gold").skill("french", 3))?;
    router.submit(Contact::new(2))?;
    router.submit(Contact::new(3).class("gold").customer(99))?;
    router.sign_in(Agent::new(7))?;
    assert_eq!(events(router), ["3 to 7 until 20"]);
    router.set_agent(Agent::new(7).skill("french", 3).capacity(5))?;
    router.accept(7, 3)?;
    router.complete(7, 3)?;
    assert_eq!(events(router), ["1 to 7 until 20", "2 to 7 until 20", "3 with 7", "3 Served after 0"]);
    router.sign_in(Agent::new(8))?;
    router.advance_to(Duration::from_secs(1));
    for contact in [Contact::new(4).prefer(7), Contact::new(5).customer(99), Contact::new(6)] {
        router.submit(contact)?;
    }
    assert_eq!(events(router), ["4 to 7 until 21", "5 to 7 until 21", "6 to 8 until 21"]);
    Ok(())
}

#[test]
fn a_contact_survives_a_decline_a_sign_out_and_a_transfer() -> Result<(), Error> {
    let router = &mut Router::new(POLICY)?;
    router.sign_in(Agent::new(7))?;
    router.pause(7)?;
    router.submit(Contact::new(1))?;
    assert!(events(router).is_empty());
    router.ready(7)?;
    router.sign_in(Agent::new(8))?;
    router.decline(7, 1)?;
    router.sign_in(Agent::new(9))?;
    router.sign_out(8)?;
    router.accept(9, 1)?;
    assert_eq!(events(router)[1..4], ["1 from 7: Declined", "1 to 8 until 20", "1 from 8: SeatGone"]);
    router.sign_in(Agent::new(10).skill("sales", 5))?;
    router.transfer(9, 1, "sales")?;
    router.abandon(1)?;
    assert_eq!(events(router), ["1 to 10 until 20", "1 from 10: CustomerLeft", "1 AbandonedWaiting after 0"]);
    Ok(())
}

#[test]
fn a_contact_can_be_changed_or_cancelled_until_it_is_accepted() -> Result<(), Error> {
    let router = &mut Router::new(POLICY)?;
    (1..=2).try_for_each(|id| router.submit(Contact::new(id)))?;
    router.update(Contact::new(2).class("gold"))?;
    router.sign_in(Agent::new(7))?;
    router.accept(7, 2)?;
    assert!(router.cancel(2).is_err() && router.update(Contact::new(2)).is_err());
    router.cancel(1)?;
    assert!(events(router)[2].starts_with("1 Cancelled"));
    Ok(())
}

#[test]
fn an_id_can_be_used_again_during_its_wrap_up() -> Result<(), Error> {
    let router = &mut Router::new(POLICY)?;
    router.sign_in(Agent::new(7).skill("sales", 5).capacity(2))?;
    for _ in 0..2 {
        router.submit(Contact::new(1).queue("sales"))?;
        router.accept(7, 1)?;
        router.complete(7, 1)?;
    }
    router.submit(Contact::new(2))?;
    assert!(router.accept(7, 2).is_err());
    router.end_wrap_up(7, 1)?;
    router.accept(7, 2)
}

#[test]
fn a_restored_router_repeats_its_offers_and_goes_on_alike() -> Result<(), Error> {
    let router = &mut Router::new(POLICY)?;
    router.sign_in(Agent::new(7).capacity(2))?;
    (1..=3).try_for_each(|id| router.submit(Contact::new(id)))?;
    router.accept(7, 1)?;
    events_at(router, 5);
    let restored = &mut Router::restore(&router.snapshot())?;
    assert_eq!(events(restored), ["2 to 7 until 20"]);
    for router in [&mut *router, restored] {
        router.complete(7, 1)?;
        assert_eq!(events_at(router, 20), ["1 Served after 0", "3 to 7 until 25", "2 from 7: Expired"]);
    }
    assert_eq!(restored.snapshot(), router.snapshot());
    Ok(())
}

#[test]
fn one_call_finishes_more_work_than_the_tenant_does_at_once() -> Result<(), Error> {
    let router = &mut Router::with_limits(POLICY, Limits { fuel: 1, ..Limits::SMALL })?;
    (1..=100).try_for_each(|id| router.submit(Contact::new(id).queue("brief")))?;
    router.set_policy(&POLICY.replace("1min", "2min"))?;
    assert!(events_at(router, 119).is_empty());
    assert_eq!(events_at(router, 500).iter().filter(|event| event.ends_with("TimedOut after 120")).count(), 100);
    Ok(())
}

#[test]
fn ended_contacts_and_removed_agents_free_their_places() -> Result<(), Error> {
    let mut router = Router::with_limits(POLICY, Limits { conversations: 8, seats: 2, customers: 4, ..Limits::SMALL })?;
    (1..=100).try_for_each(|id| {
        router.sign_in(Agent::new(id))?;
        router.submit(Contact::new(id.into()).customer(id))?;
        router.accept(id, id.into())?;
        router.complete(id, id.into())?;
        if id % 8 == 0 {
            assert!(router.submit(Contact::new(999)).is_err_and(|error| error.to_string().contains("last ten minutes")));
            router.advance_to(router.now() + Duration::from_secs(601));
        }
        router.remove_agent(id)
    })
}

#[test]
fn mistakes_are_named_and_change_nothing() -> Result<(), Error> {
    let router = &mut Router::new(POLICY)?;
    router.sign_in(Agent::new(7))?;
    router.submit(Contact::new(1))?;
    for (result, expected) in [
        (router.set_policy("name = 3"), "policy:1:"),
        (router.set_policy(&POLICY.replace("help", "other")), "drops a queue"),
        (router.submit(Contact::new(1)), "already open"),
        (router.submit(Contact::new(0)), "id above 0"),
        (router.submit(Contact::new(2).queue("nowhere")), "no such queue"),
        (router.submit(Contact::new(2).class("tin")), "no such class"),
        (router.submit(Contact::new(2).skill("sales", 11)), "level 1 to 10"),
        (router.submit(["a", "b", "c", "d", "e"].into_iter().fold(Contact::new(2), Contact::tag)), "at most 4 tags"),
        (router.sign_in(Agent::new(8).capacity(0)), "capacity of 1 to 64"),
        (router.accept(8, 1), "no agent"),
        (router.accept(7, 2), "no open offer"),
        (router.complete(7, 1), "does not have this contact"),
        (router.abandon(2), "no open contact"),
        (Router::restore(&router.snapshot()[..50]).map(drop), "cut short"),
        (Router::with_limits(POLICY, Limits { seats: 0, ..Limits::SMALL }).map(drop), "`seats`"),
    ] {
        let message = result.expect_err(expected).to_string();
        assert!(message.contains(expected), "{message}");
    }
    assert_eq!(events(router), ["1 to 7 until 20"]);
    Ok(())
}

#[test]
fn tables_grow_unless_the_limits_are_fixed() -> Result<(), Error> {
    let mut router = Router::restore(&Router::new(POLICY)?.snapshot())?;
    (1..=20_000).try_for_each(|id| router.submit(Contact::new(id)))?;
    (1..=1_100).try_for_each(|id| router.sign_in(Agent::new(id).capacity(16)))?;
    assert_eq!(events(&mut router).len(), 1_100 * 16, "an offer for each free place");

    let mut fixed = Router::restore(&Router::with_limits(POLICY, Limits { seats: 1, ..Limits::SMALL })?.snapshot())?;
    fixed.sign_in(Agent::new(1))?;
    assert!(fixed.sign_in(Agent::new(2)).is_err());
    Ok(())
}

#[test]
fn an_offer_names_its_reasons_and_cost_is_one() -> Result<(), Error> {
    let mut router = Router::new(POLICY)?;
    router.sign_in(Agent::new(1).cost(Duration::from_secs(60)))?;
    router.advance_to(Duration::from_secs(10));
    router.sign_in(Agent::new(2).cost(Duration::from_secs(5)))?;
    router.submit(Contact::new(9))?;
    let offer = std::iter::from_fn(|| router.next_event()).last();
    let Some(Event::Offered { agent: 2, decision: Some(decision), .. }) = offer else { panic!("{offer:?}") };
    assert_eq!((decision.terms.cost >> 16, decision.runner_up.map(|other| other.id)), (-5_000, Some(1)));
    assert!(router.set_agent(Agent::new(3).cost(Duration::MAX)).is_err_and(|error| error.to_string().contains("cost")));
    Ok(())
}

#[test]
fn a_step_may_ask_for_preferred_agents_by_their_score() -> Result<(), Error> {
    let step = r#"{ name = "help", step = [{ name = "known", preferred_score = 50, lasts = "30s" }, { name = "anyone" }] }"#;
    let router = &mut Router::new(&POLICY.replace(r#"{ name = "help" }"#, step))?;
    (1..=3).try_for_each(|id| router.sign_in(Agent::new(id)))?;
    router.submit(Contact::new(9).prefer_scored(2, 10).prefer_scored(3, 90))?;
    assert_eq!(events(router), ["9 to 3 until 20"]);
    assert!(router.submit(Contact::new(10).prefer_scored(2, 101)).is_err_and(|error| error.to_string().contains("score")));
    Ok(())
}
