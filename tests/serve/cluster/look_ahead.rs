//! A follower forecasts from its own replica, with contacts that came through other nodes.

use super::stand::Stand;
use crate::serve::look_ahead::{PATH, forecast_with, make_history};
use serde_json::json;

#[tokio::test]
async fn a_follower_forecasts() {
    let stand = Stand::new();
    let leader = stand.leader();
    let mut desk = stand.node((leader + 1) % 3).desk("Lin").await;
    let _served = make_history(stand.node(leader), &mut desk).await;
    let body = json!({ "traffic": { "per_hour": { "sales": 100 } } });
    let forecast = forecast_with(|| stand.ask((leader + 2) % 3, "POST", PATH, &body), 0, 1);
    assert_eq!(forecast["current"]["agents"], 1, "{forecast}");
}
