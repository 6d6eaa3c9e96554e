//! What a follower of the log is shown.

use crate::cell::support::{Hand, TENANT, bootstrap, config, push};
use crate::support::inbound;
use std::sync::{Arc, Mutex};
use tidegate_journal::FaultyDisk;
use tidegate_model::input::{ContactRequest, FirstOwner, InboundAct, Input};
use tidegate_model::limits::Limits;
use tidegate_model::output::{Item, Output};
use tidegate_model::{AccountId, ConversationId, Seq, Timestamp, codec};
use tidegate_router::cell::{Cell, CellConfig, Follower, NoSink, Step, TenantSeed};

const BATCH: usize = 16;

/// For each contact or message from an earlier batch's entry: that entry's number, and the number of the entry it could read.
#[derive(Default)]
struct Delayed(Mutex<Vec<(Seq, Option<Seq>)>>);

impl Follower for Delayed {
    fn begin(&self, _: Seq) {}

    fn step(&self, step: &Step<'_>) {
        for output in step.outputs {
            if let Output::Transcript { seq, item, .. } = *output
                && step.seq.0 - seq.0 >= BATCH as u64
                && (item.has_body() || matches!(item, Item::Began { .. }))
            {
                let read = (step.entry)(seq).and_then(|bytes| codec::decode(bytes).ok());
                self.0.lock().unwrap().push((seq, read.map(|entry| entry.seq)));
            }
        }
    }

    fn stored(&self) -> Seq {
        Seq(u64::MAX)
    }

    fn stored_before(&self) -> Timestamp {
        Timestamp(0)
    }
}

#[test]
fn an_input_that_waited_for_its_turn_is_shown_with_its_content() {
    let (hand, delayed) = (Arc::new(Hand::default()), Arc::new(Delayed::default()));
    let tenants = vec![TenantSeed { id: TENANT, limits: Limits { fuel: 1, ..Limits::SMALL } }];
    let config = CellConfig { tenants, batch_entries: BATCH, follower: Some(delayed.clone()), ..config(&hand) };
    let (cell, _) = Cell::start(config, FaultyDisk::new(1), Box::new(NoSink)).unwrap();
    bootstrap(&cell, TENANT);
    for id in 1..=200 {
        let begin = InboundAct::Begin { with: FirstOwner::Queue, request: ContactRequest::default() };
        for (event, act) in [(2 * id, begin), (2 * id + 1, InboundAct::Message { body: b"hello" })] {
            let mut entry = Vec::new();
            codec::encode(&mut entry, TENANT, &Input::Inbound(inbound(AccountId(1), ConversationId(id), event, act)));
            push(&cell, &entry, event == 401).unwrap();
        }
    }
    cell.drain().unwrap();

    let delayed = delayed.0.lock().unwrap();
    let unread = delayed.iter().filter(|(seq, read)| Some(*seq) != *read).count();
    assert!(!delayed.is_empty(), "with so little fuel, inputs wait");
    assert_eq!(unread, 0, "of {}", delayed.len());
}
