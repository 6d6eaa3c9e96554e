//! Golden messages of the webhook API requests that a follower forwards to the leader.

use super::{forward, webhooks};
use crate::golden_check_tests::{Encoding, check};

#[test]
fn forwarded_webhook_requests() {
    check::<webhooks::Wish>("webhook-request", Encoding::Postcard);
}

#[test]
fn forwarded_webhook_responses() {
    check::<forward::Told>("webhook-response", Encoding::Postcard);
}
