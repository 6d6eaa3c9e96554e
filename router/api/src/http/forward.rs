//! What is wanted of webhooks is done where they are delivered: by a node alone itself, by several nodes at the one that leads.
//!
//! ```text
//! request ─ any node: token, reach, size ─┬─ it leads ───────────────┐
//!                                         └─ it does not ─ passed on ─┴─ done once under its key ─ answer
//! ```
//!
//! So a token is known where it was made, and a key where the act is done. Nobody repeats a write whose answer was lost: it may have
//! been done. It refuses to know what is wanted.

use super::idempotency::{Answer, Claim};
use super::webhooks::Wish;
use super::{Api, Inner, request, shown};
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_cluster::Cluster;
use tidegate_http::Problem;
use tidegate_model::port::PortError;
use tidegate_node::node::NodeHandle;
use tidegate_node::webhook::Webhooks;
use tokio::time::{Instant, sleep};

/// How long a leader is looked for.
const PATIENCE: Duration = Duration::from_secs(8);
/// How long he may take: a ping waits for its receiver.
const ANSWER: Duration = Duration::from_secs(15);
/// Between two looks for somebody who leads.
const PAUSE: Duration = Duration::from_millis(20);

/// What the node that leads tells the one that was asked.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Told {
    status: u16,
    is_repeat: bool,
    /// Of an answer or of a problem: JSON.
    body: String,
}

/// Does what is wanted, here or at the node that leads.
pub(super) async fn fulfil(api: &Api, wish: Wish) -> Result<Response, Problem> {
    let node = api.home(wish.tenant);
    if !node.has_webhooks() {
        return Err(Problem::not_found("no-webhooks", "this node delivers no webhooks: configure [webhooks]"));
    }
    let (answer, is_repeat) = match (node.cluster(), node.webhooks()) {
        (None, Some(hooks)) => here(api, &hooks, &wish).await?,
        (None, None) => return Err(Problem::of_port(&PortError::Closed)),
        (Some(cluster), _) => led(api, cluster, &wish).await?,
    };
    Ok(shown(answer, is_repeat))
}

async fn here(api: &Api, hooks: &Webhooks, wish: &Wish) -> Result<(Answer, bool), Problem> {
    let claim = match wish.key {
        Some(key) => {
            api.recall(Some(wish.tenant), key)?;
            api.answers(Some(wish.tenant)).claim_key(key, &HeaderMap::new(), &wish.body)?
        }
        None => Claim::Free,
    };
    request::kept(api, Some(wish.tenant), claim, wish.perform(api.home(wish.tenant), hooks)).await
}

async fn led(api: &Api, cluster: &Cluster, wish: &Wish) -> Result<(Answer, bool), Problem> {
    let began = Instant::now();
    let unreadable = || Problem::internal("the request cannot be forwarded to the leader");
    let packed = postcard::to_vec(wish).map_err(|_| unreadable())?;
    while began.elapsed() < PATIENCE {
        match (cluster.leader_elsewhere(), api.home(wish.tenant).webhooks()) {
            (Some(leader), _) => match cluster.pass_to_webhooks(leader, packed.clone(), Instant::now() + ANSWER).await {
                Ok(Some(told)) => return postcard::from_bytes::<Told>(&told).map_err(|_| unreadable())?.read(),
                Ok(None) => {}
                Err(_) if wish.is_read() => {}
                Err(_) => return Err(Problem::from(tidegate_node::webhook::HookError::NoMajority)),
            },
            (None, Some(hooks)) => return here(api, &hooks, wish).await,
            (None, None) => {}
        }
        sleep(PAUSE).await;
    }
    Err(Problem::of_port(&PortError::AskAgain { leader: None }))
}

impl Told {
    fn of(done: Result<(Answer, bool), Problem>) -> Self {
        match done {
            Ok((answer, is_repeat)) => Self { status: answer.status.as_u16(), is_repeat, body: answer.body.to_string() },
            Err(problem) => Self { status: problem.status.as_u16(), is_repeat: false, body: problem.body().to_string() },
        }
    }

    fn read(self) -> Result<(Answer, bool), Problem> {
        let unreadable = || Problem::internal("the leader's response cannot be read");
        let status = StatusCode::from_u16(self.status).map_err(|_| unreadable())?;
        let body = serde_json::from_str(&self.body).map_err(|_| unreadable())?;
        if status.is_success() { Ok((Answer { status, etag: None, body }, self.is_repeat)) } else { Err(Problem::told(body)) }
    }
}

/// Answers what other nodes pass on, for as long as there is an API here.
pub(super) fn answer_others(inner: &Arc<Inner>) {
    for cluster in inner.cells.all().iter().filter_map(NodeHandle::cluster) {
        let api = Arc::downgrade(inner);
        cluster.answer_webhooks_with(move |wish| Box::pin(answer(Weak::clone(&api), wish)));
        let api = Arc::downgrade(inner);
        cluster.keep_responses_with(move |text| {
            if let Some(inner) = api.upgrade() {
                super::idempotency::keep_shared(text, |tenant| Api { inner }.answers(tenant));
            }
        });
    }
}

async fn answer(api: Weak<Inner>, wish: Vec<u8>) -> Option<Vec<u8>> {
    let api = Api { inner: api.upgrade()? };
    let told = match postcard::from_bytes::<Wish>(&wish) {
        Ok(wish) => {
            let hooks = api.home(wish.tenant).webhooks()?;
            Told::of(here(&api, &hooks, &wish).await)
        }
        Err(_) => Told::of(Err(Problem::internal("another node sent a request that this release does not support"))),
    };
    postcard::to_vec(&told).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tidegate_model::time::Millis;

    #[test]
    fn answers_and_problems_are_the_same_at_the_node_that_was_asked() {
        let answer = Answer { status: StatusCode::CREATED, etag: None, body: json!({ "id": "7", "secret": "whsec_AAAA" }) };
        assert_eq!(Told::of(Ok((answer.clone(), true))).read(), Ok((answer, true)));
        let place = Problem::field("/after", "expected an event id").with("oldest", json!("4-1"));
        for problem in [place, Problem::of("busy", "later").after(Millis(250)), Problem::not_found("unknown-webhook", "none")] {
            assert_eq!(Told::of(Err(problem.clone())).read(), Err(problem));
        }
    }
}
