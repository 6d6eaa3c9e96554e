//! Golden messages of the cluster's services: control, forwarded inputs, placement, the replicated stores and forwarded requests.

use super::{Passed, forward, leader_term, messages, placement, stores};
use crate::golden_check_tests::Encoding::{Json, Postcard};
use crate::golden_check_tests::check;

#[test]
fn control_requests() {
    check::<messages::Question>("control-request", Json);
}

#[test]
fn control_responses() {
    check::<messages::Answer>("control-response", Json);
}

#[test]
fn responses_to_forwarded_inputs() {
    check::<messages::Said>("input-response", Json);
}

#[test]
fn batches_of_forwarded_inputs() {
    assert_eq!(forward::MARK, 0xfe);
    check::<forward::Batch>("input-batch-request", Postcard);
}

#[test]
fn responses_to_batches_of_forwarded_inputs() {
    check::<forward::Answers>("input-batch-response", Postcard);
}

#[test]
fn conditions_of_forwarded_inputs() {
    assert_eq!(super::conditional::MARK, 0xff);
    check::<super::Condition>("input-condition", Postcard);
}

#[test]
fn placement_requests() {
    check::<placement::Asked>("placement-request", Json);
}

#[test]
fn placement_responses() {
    check::<placement::Placement>("placement-response", Json);
}

/// No line is retired. `Buckets` of keys, which only the first release sent, still decodes and is refused.
#[test]
fn store_requests() {
    check::<stores::Asked>("store-request", Postcard);
}

#[test]
fn store_responses() {
    check::<stores::Told>("store-response", Postcard);
}

#[test]
fn forwarded_requests() {
    check::<leader_term::Errand>("forwarded-request", Postcard);
}

#[test]
fn responses_to_forwarded_callbacks() {
    check::<Option<Passed>>("callback-response", Postcard);
}
