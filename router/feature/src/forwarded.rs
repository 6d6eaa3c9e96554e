//! The messages that carry a route's request to the leader, and its reply back.
//!
//! The request is JSON in the first header, beside its body. A reply has its status in place of the method, and a problem as its body.

use crate::routes::{Handler, Reply, Request};
use flate2::Compression;
use flate2::read::{DeflateDecoder, DeflateEncoder};
use parking_lot::RwLock;
use std::collections::HashMap;
use std::io::{self, Read};
use tidegate_cluster::Passed;
use tidegate_http::Problem;

/// The largest body of a request or a reply between two nodes, whose messages hold 8 MiB.
pub const FORWARDED_BYTES_MAX: usize = 7 << 20;

/// Names a feature's messages to the leader. A released one never changes.
#[derive(Clone, Copy, Debug)]
pub struct Topic {
    /// It must have a space.
    pub name: &'static str,
    /// Whether replies are compressed, so that a large export fits.
    pub is_compressed: bool,
}

/// The handlers of the routes that run on the leader, by name.
#[derive(Default)]
pub(crate) struct Operations(RwLock<HashMap<&'static str, (Topic, Handler)>>);

impl Operations {
    pub(crate) fn add(&self, name: &'static str, topic: Topic, handler: Handler) {
        self.0.write().insert(name, (topic, handler));
    }

    pub(crate) fn get(&self, name: &str) -> Option<(Topic, Handler)> {
        self.0.read().get(name).cloned()
    }

    /// Runs a request that another node has admitted.
    pub(crate) async fn receive(&self, message: Passed) -> Option<Passed> {
        let mut request: Request = serde_json::from_slice(&message.headers.first()?.1).ok()?;
        let (topic, handler) = self.get(&request.operation).filter(|(topic, _)| topic.name == message.line.0)?;
        request.body = message.body;
        let too_large = request.problem(
            "too-large",
            "The response is too large to pass between nodes. Ask for less at once, or ask the cluster's leader.",
            "响应过大，无法在节点间传递。请分批获取，或直接访问集群主节点。",
        );
        let reply = topic.recode(passed(handler(request).await), deflate).await?;
        if reply.body.len() <= FORWARDED_BYTES_MAX { Some(reply) } else { topic.recode(passed(Err(too_large)), deflate).await }
    }
}

impl Topic {
    /// It takes the request's body.
    pub(crate) fn message(self, request: &mut Request) -> Result<Passed, Problem> {
        let head = serde_json::to_vec(request).map_err(|_| Problem::internal("the request cannot be passed to the leader"))?;
        let body = std::mem::take(&mut request.body);
        Ok(Passed { line: (self.name.to_owned(), String::new()), headers: vec![("call".to_owned(), head)], body })
    }

    pub(crate) async fn read_reply(self, reply: Passed) -> Result<Reply, Problem> {
        let reply = self.recode(reply, inflate).await.ok_or_else(|| Problem::internal("the leader's response cannot be read"))?;
        let status = reply.line.0.parse().unwrap_or(500);
        if status >= 400 {
            return Err(Problem::told(serde_json::from_slice(&reply.body).unwrap_or_default()));
        }
        Ok(Reply { status, headers: reply.headers, body: reply.body })
    }

    async fn recode(self, reply: Passed, code: fn(&[u8]) -> io::Result<Vec<u8>>) -> Option<Passed> {
        if !self.is_compressed {
            return Some(reply);
        }
        tokio::task::spawn_blocking(move || code(&reply.body).ok().map(|body| Passed { body, ..reply })).await.ok()?
    }
}

fn passed(result: Result<Reply, Problem>) -> Passed {
    let reply = result.unwrap_or_else(|problem| Reply {
        status: problem.status.as_u16(),
        headers: Vec::new(),
        body: problem.body().to_string().into_bytes(),
    });
    Passed { line: (reply.status.to_string(), String::new()), headers: reply.headers, body: reply.body }
}

/// Compresses bytes, quickly.
pub fn deflate(bytes: &[u8]) -> io::Result<Vec<u8>> {
    let mut packed = Vec::new();
    DeflateEncoder::new(bytes, Compression::fast()).read_to_end(&mut packed).map(|_| packed)
}

/// Reverses [`deflate`].
pub fn inflate(packed: &[u8]) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    DeflateDecoder::new(packed).read_to_end(&mut bytes).map(|_| bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};
    use std::sync::Arc;

    const PLAIN: Topic = Topic { name: "CALL WORKFORCE", is_compressed: false };
    const COMPRESSED: Topic = Topic { name: "CALL CAMPAIGNS", is_compressed: true };

    /// What a node of 0.4 sends. It reads `parameters` only from older nodes.
    fn released() -> Value {
        json!({ "operation": "echo", "tenant": 7, "caller_id": "person:3-1", "caller_name": "Agent 3", "role": "agent", "seat": 3,
            "person": "3-1", "accept_language": "zh-CN", "params": [["id", "5"]], "query": [["topic", "week"]],
            "parameters": [["id", "5"], ["topic", "week"]] })
    }

    fn leader(topic: Topic, handler: fn(Request) -> Result<Reply, Problem>) -> Operations {
        let operations = Operations::default();
        operations.add("echo", topic, Arc::new(move |request| Box::pin(std::future::ready(handler(request)))));
        operations
    }

    fn message(name: &str, head: &Value) -> Passed {
        let headers = vec![("call".to_owned(), head.to_string().into_bytes())];
        Passed { line: (name.to_owned(), String::new()), headers, body: b"sent".to_vec() }
    }

    fn echo(request: Request) -> Result<Reply, Problem> {
        let body = String::from_utf8_lossy(&request.body);
        Reply::json(&json!([request.tenant, request.parameter("id"), request.parameter("topic"), body]))
    }

    #[tokio::test]
    async fn a_request_of_the_last_release_is_run() {
        for topic in [PLAIN, COMPRESSED] {
            let reply = leader(topic, echo).receive(message(topic.name, &released())).await.unwrap();
            let body = if topic.is_compressed { inflate(&reply.body).unwrap() } else { reply.body.clone() };
            assert_eq!((reply.line.0.as_str(), body.as_slice()), ("200", br#"[7,"5","week","sent"]"#.as_slice()));
            assert_eq!(topic.read_reply(reply).await.unwrap().body, body);
        }
    }

    #[test]
    fn a_leader_of_the_last_release_finds_its_fields() {
        let mut request: Request = serde_json::from_value(released()).unwrap();
        for topic in [PLAIN, COMPRESSED] {
            let sent: Value = serde_json::from_slice(&topic.message(&mut request).unwrap().headers[0].1).unwrap();
            for (name, value) in released().as_object().unwrap().iter().filter(|(name, _)| *name != "parameters") {
                assert_eq!(&sent[name], value, "{name}");
            }
        }
    }

    #[tokio::test]
    async fn a_callback_cannot_pose_as_a_request() {
        assert_eq!(leader(PLAIN, echo).receive(message("POST", &released())).await, None);
    }

    #[tokio::test]
    async fn a_reply_that_does_not_fit_becomes_a_problem_in_the_callers_language() {
        let large = leader(PLAIN, |_| Ok(Reply::ok("text/csv", vec![0; FORWARDED_BYTES_MAX + 1])));
        let reply = large.receive(message(PLAIN.name, &released())).await.unwrap();
        let problem = PLAIN.read_reply(reply).await.unwrap_err();
        assert_eq!(problem.slug, "too-large");
        assert!(problem.body()["detail"].as_str().unwrap().starts_with("响应过大"));
    }
}
