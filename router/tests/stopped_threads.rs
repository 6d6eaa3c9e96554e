//! A thread that is stopped anywhere in a call stops no other: in the lock-free matcher, and when submitting to a node.

use crate::live::support::{POLICY, TENANT, WEB, config, fresh, node_with, tenant};
use crate::stops::first_blocked;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tidegate_core::embed::{Agent, Call, Contact, Limits, Router, share_with_log};
use tidegate_journal::FaultyDisk;
use tidegate_model::ConversationId;
use tidegate_model::input::InboundAct;
use tidegate_model::output::Outcome;
use tidegate_model::port::{Ingress as _, PortError};
use tidegate_router::keys::Keys;

const STOPS: u32 = 1_000;
const PATIENCE: Duration = Duration::from_secs(60);
/// For the control with a mutex, which never finishes.
const SHORT_PATIENCE: Duration = Duration::from_secs(1);
const LOG_CALLS: usize = 16;

fn router() -> Router {
    let limits =
        Limits { conversations: 64, tickets: 64, seats: 4, classes: 4, lanes: 4, engagements: 8, effects: 8, ..Limits::SMALL };
    let mut router =
        Router::with_limits(POLICY, Limits { customers: 4, dedup_events: 4, pending_inputs: 4, ..limits }).expect("a router");
    router.sign_in(Agent::new(1).skill("sales", 5)).expect("signed in");
    router
}

/// A contact comes and goes, so many times.
fn visits(id: u128, count: usize, mut call: impl FnMut(Call) -> bool) {
    (0..count).for_each(|_| assert!(call(Call::Submit(Contact::new(id))) && call(Call::Abandon(id))));
}

#[test]
fn in_the_lock_free_matcher() {
    let mut handles = share_with_log(router(), 2, LOG_CALLS);
    let [victim, other] = &mut handles[..] else { unreachable!("two handles") };
    // The other thread goes round the log more than once in each stop.
    let blocked = first_blocked(
        STOPS,
        PATIENCE,
        || visits(1, 1, |call| (victim.call(call).is_ok(), std::iter::from_fn(|| victim.next_event()).count()).0),
        || visits(2, LOG_CALLS, |call| (other.call(call).is_ok(), std::iter::from_fn(|| other.next_event()).count()).0),
    );
    assert_eq!(blocked, None);
    let digests = handles.iter_mut().map(|handle| handle.read(|router| (router.tenant().check(), router.tenant().full_digest())));
    assert!(matches!(&digests.collect::<Vec<_>>()[..], [first @ (Ok(()), _), second] if first == second));
}

#[test]
fn but_not_behind_a_mutex() {
    let router = Mutex::new(router());
    let call = |call| router.lock().expect("no panic").call(call).is_ok();
    assert!(first_blocked(STOPS, SHORT_PATIENCE, || visits(1, 1, call), || visits(2, 1, call)).is_some());
}

/// Every message begins a conversation, which needs a new key. With `lock`, submitters take turns.
fn first_blocked_submitter(patience: Duration, lock: Option<&Mutex<()>>) -> Option<u32> {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let mut config = config(vec![tenant(TENANT.0, 0, 1)]);
    config.tenants[0].limits = Limits { conversations: 1 << 18, tickets: 1 << 18, ..Limits::SMALL };
    config.keys = Some(Keys::open(FaultyDisk::new(1), Arc::new(|| 0)).expect("the disk is well").0);
    let node = runtime.block_on(node_with(config));
    let submit = || {
        let _turn = lock.map(|lock| lock.lock().expect("no panic"));
        node.accept(TENANT, crate::support::inbound(WEB, ConversationId(fresh()), fresh(), InboundAct::Message { body: b"Hello" }))
    };
    let other = || {
        let mut answer = runtime.block_on(submit());
        // The victim's own inputs may have filled the tenant's share.
        while matches!(answer, Err(PortError::Busy { .. })) {
            answer = runtime.block_on(submit());
        }
        assert!(matches!(answer, Ok(Outcome::Done { .. })), "{answer:?}");
    };
    let blocked = first_blocked(STOPS, patience, || drop(submit()), other);
    runtime.block_on(node.drain()).expect("drained");
    blocked
}

#[test]
fn when_submitting_to_a_node() {
    assert_eq!(first_blocked_submitter(PATIENCE, None), None);
}

#[test]
fn but_not_when_submitters_share_a_mutex() {
    assert!(first_blocked_submitter(SHORT_PATIENCE, Some(&Mutex::new(()))).is_some());
}
