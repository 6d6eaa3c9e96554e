//! A cell that a tenant leaves acknowledges nothing that it will not decide, and a cell that it comes to replays it from its own log.

use crate::cell::support::{Hand, Kept, TENANT, bootstrap, config, log_of, replay};
use std::sync::{Arc, mpsc};
use tidegate_core::{Abode, Tenant};
use tidegate_journal::FaultyDisk;
use tidegate_model::input::{Inbound, InboundAct, Input, MoveAct};
use tidegate_model::output::{Outcome, Refusal};
use tidegate_model::port::PortError;
use tidegate_model::{AccountId, CellId, ConversationId, CustomerId, EventId};
use tidegate_router::cell::{Cell, CellConfig, CellHandle};

const EXPORT: Input<'static> = Input::Move(MoveAct::Export { number: 1, from: CellId(1), to: CellId(2) });

fn message(event: u128) -> Input<'static> {
    let (account, conversation, act) = (AccountId(1), ConversationId(7), InboundAct::Message { body: b"hello" });
    Input::Inbound(Inbound { account, conversation, event: EventId(event), customer: CustomerId::NONE, known_n: 0, act })
}

fn start(config: CellConfig, disk: &FaultyDisk) -> CellHandle {
    Cell::start(config, disk.clone(), Box::new(Kept::new(0))).expect("it starts").0
}

/// Providers are answered at the commit, before anything is decided.
#[test]
fn what_is_logged_behind_an_export_is_not_answered_by_its_commit() {
    let cell = start(config(&Arc::new(Hand::default())), &FaultyDisk::new(1));
    bootstrap(&cell, TENANT);
    let ((stands, has_stopped), (go_on, may_go_on)) = (mpsc::sync_channel(1), mpsc::sync_channel::<()>(1));
    let stopped = cell.query(TENANT, move |_| stands.send(()).map(|()| may_go_on.recv()));
    has_stopped.recv().expect("the deciding thread stands still");
    assert!(matches!(cell.commit(TENANT, &message(1)).wait(), Ok(Outcome::Done { .. })));
    let logged = cell.status().committed.0;
    cell.submit_nowait(TENANT, &EXPORT).expect("taken");
    let behind = cell.commit(TENANT, &message(2));
    while cell.status().committed.0 < logged + 2 {
        std::thread::yield_now();
    }
    drop((go_on, stopped));
    assert_eq!(behind.wait(), Ok(Outcome::Refused(Refusal::Elsewhere)));
    assert_eq!(cell.commit(TENANT, &message(3)).wait(), Err(PortError::AskAgain { leader: None }));
}

#[test]
fn both_cells_start_again_on_their_own_logs_and_one_of_them_has_the_tenant() {
    let hand = Arc::new(Hand::default());
    let disks = [FaultyDisk::new(1), FaultyDisk::new(2)];
    let both = || [start(config(&hand), &disks[0]), start(CellConfig { tenants: Vec::new(), ..config(&hand) }, &disks[1])];
    let [one, two] = both();
    bootstrap(&one, TENANT);
    let Ok(Outcome::Done { n, .. }) = one.submit(TENANT, &message(1)).wait() else { panic!("not taken") };
    one.submit(TENANT, &EXPORT).wait().expect("taken");
    let state = one.query_wait(TENANT, |machine| {
        let mut bytes = Vec::new();
        machine.snapshot(&mut bytes);
        bytes
    });
    let part = &state.expect("it stands there");
    for (cell, act) in [
        (&two, MoveAct::Import { number: 1, offset: 0, part }),
        (&two, MoveAct::Arrive { number: 1 }),
        (&one, MoveAct::Release { number: 1 }),
    ] {
        assert!(matches!(cell.submit(TENANT, &Input::Move(act)).wait(), Ok(Outcome::Done { .. })));
    }
    for cell in [one, two] {
        cell.drain().expect("cleanly");
    }

    let [one, two] = both();
    assert_eq!((one.tenants(), one.known_tenants(), two.tenants()), (vec![], vec![TENANT], vec![TENANT]));
    assert_eq!(one.query_wait(TENANT, Tenant::abode), Err(PortError::AskAgain { leader: None }), "it is not created anew");
    assert_eq!(two.submit(TENANT, &message(1)).wait(), Ok(Outcome::Duplicate { n }));
    let digests = two.query_wait(TENANT, Tenant::digests).expect("it is there");
    for cell in [one, two] {
        cell.drain().expect("cleanly");
    }
    let [left, came] = disks.map(|disk| replay(&log_of(disk)));
    assert_eq!((left.get(TENANT).map(Tenant::abode), came.get(TENANT).map(Tenant::digests)), (Some(Abode::Away), Some(digests)));
}
