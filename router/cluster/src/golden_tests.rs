//! Golden messages of the cluster's services: control, forwarded inputs, placement, the replicated stores and forwarded requests.

use super::{Passed, depot, helm, placement, talk};
use crate::golden_tests::Encoding::{Json, Postcard};
use crate::golden_tests::check;

#[test]
fn control_requests() {
    check::<talk::Question>("control-request", Json);
}

#[test]
fn control_responses() {
    check::<talk::Answer>("control-response", Json);
}

#[test]
fn responses_to_forwarded_inputs() {
    check::<talk::Said>("input-response", Json);
}

#[test]
fn placement_requests() {
    check::<placement::Asked>("placement-request", Json);
}

#[test]
fn placement_responses() {
    check::<placement::Placement>("placement-response", Json);
}

#[test]
fn store_requests() {
    check::<depot::Asked>("store-request", Postcard);
}

#[test]
fn store_responses() {
    check::<depot::Told>("store-response", Postcard);
}

#[test]
fn forwarded_requests() {
    check::<helm::Errand>("forwarded-request", Postcard);
}

#[test]
fn responses_to_forwarded_callbacks() {
    check::<Option<Passed>>("callback-response", Postcard);
}
