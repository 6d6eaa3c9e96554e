//! The lock-free matcher against the sequential router: equal results and events, in the order of its log.

use crate::embed::POLICY;
use proptest::prelude::*;
use std::sync::Barrier;
use std::time::Duration;
use tidegate_core::embed::{Agent, Call, Contact, Event, Limits, Router, SharedRouter, share_with_log};

const QUEUES: [&str; 3] = ["help", "sales", "brief"];

/// A call's position, the call, its error and its events.
type Answered = (u64, Call, Option<String>, Vec<Event>);

/// Small enough that its tables must grow.
fn router() -> Router {
    let limits =
        Limits { conversations: 4, tickets: 2, seats: 2, classes: 2, engagements: 2, effects: 2, customers: 4, ..Limits::SMALL };
    let mut router =
        Router::with_limits(POLICY, Limits { lanes: 16, dedup_events: 16, pending_inputs: 16, ..limits }).expect("a router");
    router.set_growing(true);
    router
}

fn call() -> impl Strategy<Value = Call> {
    (0..16_u8, 1..6_u64, 1..20_u128, 0..3_usize, 0..900_u64).prop_map(|(kind, agent, id, choice, seconds)| match kind {
        0..=2 => Call::SignIn(Agent::new(agent).skill("sales", 1 + 3 * choice as u8).capacity(1 + choice as u16)),
        3..=6 => Call::Submit(Contact::new(id).queue(QUEUES[choice]).customer(agent)),
        7 => Call::Submit(Contact::new(id).class("gold").prefer(agent)),
        8 => Call::Update(Contact::new(id).queue(QUEUES[choice])),
        9 => [Call::Cancel(id), Call::Abandon(id), Call::EndWrapUp(agent, id)][choice].clone(),
        10 => [Call::Pause(agent), Call::SignOut(agent), Call::RemoveAgent(agent)][choice].clone(),
        11 => Call::Ready(agent),
        12 => Call::SetPolicy(POLICY.replace("30s", &format!("{}s", 10 + agent))),
        _ => Call::AdvanceTo(Duration::from_secs(seconds)),
    })
}

/// Makes the calls, and plays the agent in most of the events that come back.
fn play(handle: &mut SharedRouter, calls: &[Call]) -> Vec<Answered> {
    let mut due: Vec<Call> = calls.iter().rev().cloned().collect();
    let mut answered = Vec::new();
    while let Some(call) = due.pop().filter(|_| answered.len() < 4 * calls.len()) {
        let error = handle.call(call.clone()).err().map(|error| error.to_string());
        let events: Vec<_> = std::iter::from_fn(|| handle.next_event()).collect();
        due.extend(events.iter().filter_map(|event| match *event {
            Event::Offered { agent, contact, .. } if contact % 5 == 0 => Some(Call::Decline(agent, contact)),
            Event::Offered { agent, contact, .. } if contact % 5 > 1 => Some(Call::Accept(agent, contact)),
            Event::Assigned { agent, contact, .. } if contact % 4 == 0 => Some(Call::Transfer(agent, contact, "help".into())),
            Event::Assigned { agent, contact, .. } if contact % 4 > 1 => Some(Call::Complete(agent, contact)),
            _ => None,
        }));
        answered.push((handle.last_position().expect("a call"), call, error, events));
    }
    answered
}

fn assert_replays(mut answered: Vec<Answered>, handle: &mut SharedRouter) {
    answered.sort_by_key(|(position, ..)| *position);
    let mut alone = router();
    for (place, (position, call, error, events)) in (0..).zip(answered) {
        let expected = alone.call(call.clone()).err().map(|error| error.to_string());
        let expected_events: Vec<_> = std::iter::from_fn(|| alone.next_event()).collect();
        assert_eq!((position, error, events), (place, expected, expected_events), "{call:?}");
    }
    assert_eq!(alone.tenant().check(), Ok(()));
    assert_eq!(handle.read(|shared| shared.tenant().full_digest()), alone.tenant().full_digest());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(crate::support::nightly(48, 2_000) as u32))]

    #[test]
    fn threads_get_what_the_sequential_router_gives(scripts in prop::collection::vec(prop::collection::vec(call(), 20..120), 2..5)) {
        let mut handles = share_with_log(router(), scripts.len(), 8);
        let start = &Barrier::new(scripts.len());
        let answered = std::thread::scope(|scope| {
            let threads = handles.iter_mut().zip(&scripts).map(|(handle, script)| scope.spawn(move || (start.wait(), play(handle, script)).1));
            threads.collect::<Vec<_>>().into_iter().flat_map(|thread| thread.join().expect("no panic")).collect()
        });
        assert_replays(answered, &mut handles[0]);
    }

    /// Each handle in turn holds a replica while the other overruns the log, so that both replicas come from checkpoints.
    #[test]
    fn a_replica_that_is_overtaken_goes_on_alike(scripts in prop::collection::vec(prop::collection::vec(call(), 10..40), 2..8)) {
        let mut handles = share_with_log(router(), 2, 4);
        let mut answered = Vec::new();
        for script in &scripts {
            handles.reverse();
            let [stopped, running] = &mut handles[..] else { unreachable!("two handles") };
            answered.extend(stopped.read(|_| play(running, script)));
        }
        assert_replays(answered, &mut handles[0]);
    }
}
