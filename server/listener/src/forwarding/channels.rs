//! The way to other shards for what is not HTTP: the e-mail and voice channels ask the shard that has an address or a number.

use super::body::Content;
use super::route::Passed;
use super::{Forwarder, Name, TOPIC};
use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::{OtherShards, ShardAnswer};
use tidegate_model::TenantId;
use tidegate_model::port::BoxFuture;
use tokio::time::timeout;

/// As much as all SMTP listeners of a node hold.
const BYTES_MAX: usize = 256 << 20;
/// Storing a message includes checking its signatures over DNS.
const ANSWER_WITHIN: Duration = Duration::from_secs(120);

impl Forwarder {
    fn owner_of(&self, name: &Name) -> Option<TenantId> {
        self.shards.tenant_named(name).filter(|tenant| !self.shards.is_local(*tenant))
    }

    pub(super) async fn answer_channel(&self, topic: &str, body: Body) -> Response {
        let answer = self.topics.read().get(topic).cloned();
        let answered = async { answer?(to_bytes(body, BYTES_MAX).await.ok()?.into()).await };
        answered.await.ok_or(StatusCode::SERVICE_UNAVAILABLE).into_response()
    }

    /// Tries each node of the shard, because one that starts or stops gives no answer.
    async fn ask_channel(&self, tenant: TenantId, topic: &'static str, request: Vec<u8>) -> Option<Vec<u8>> {
        let (head, ()) = Request::post("/").header(TOPIC, topic).body(()).ok()?.into_parts();
        let mut passed = Passed::new(head, Content::Kept(request.into()));
        let spread = getrandom::u64().ok()?;
        for node in self.shards.nodes_for(self.shards.locate(tenant).shard, tenant, spread) {
            if let Ok(response) = self.at_node(node, Some(tenant), &mut passed).await
                && response.status() == StatusCode::OK
            {
                return to_bytes(response.into_body(), BYTES_MAX).await.ok().map(Vec::from);
            }
        }
        None
    }
}

impl OtherShards for Forwarder {
    fn owner_of_address(&self, address: &str) -> Option<TenantId> {
        self.is_needed().then(|| self.owner_of(&Name::Address(address.to_owned())))?
    }

    fn owner_of_number(&self, number: &str) -> Option<TenantId> {
        self.is_needed().then(|| self.owner_of(&Name::Number(number.to_owned())))?
    }

    fn is_in_other_region(&self, tenant: TenantId) -> bool {
        self.shards.wrong_region(tenant).is_some()
    }

    fn ask(self: Arc<Self>, tenant: TenantId, topic: &'static str, request: Vec<u8>) -> BoxFuture<Option<Vec<u8>>> {
        Box::pin(async move { timeout(ANSWER_WITHIN, self.ask_channel(tenant, topic, request)).await.ok()? })
    }

    fn answer_with(&self, topic: &'static str, answer: ShardAnswer) {
        self.topics.write().insert(topic, answer);
    }
}
