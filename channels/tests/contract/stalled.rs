//! A provider whose files stop halfway: nobody waits for them for ever, and their places come back.

use crate::contract::deferred::scripted;
use crate::contract::providers::ports;
use crate::contract::support::Reference;
use std::time::Duration;
use tidegate_channels::provider::serve;

#[tokio::test(start_paused = true)]
async fn a_file_that_stops_halfway_gives_its_place_back() {
    let port = Reference::new();
    let (_routes, handle) = serve(vec![scripted(&[]).0], ports(&port));
    let late = || handle.gauges().into_iter().find(|gauge| gauge.name == "provider_late_copies").map(|gauge| gauge.used);
    tokio::time::sleep(Duration::from_secs(10)).await;
    assert_eq!((late(), handle.count("copies_late"), handle.count("copies_lost")), (Some(1), 1, 0));
    tokio::time::sleep(Duration::from_secs(3_600)).await;
    assert_eq!((late(), handle.count("copies_lost")), (Some(0), 1));
}
