//! Embeddings from an OpenAI-compatible `/embeddings` endpoint, within the same budget and breaker as other requests.

use super::{Attempt, Client, Fault, NoAnswer};
use crate::gate::Went;
use http_body_util::{BodyExt as _, Limited};
use serde::Deserialize;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

const DIMENSIONS_MAX: usize = 8_192;
/// Room for one number in indented JSON.
const NUMBER_BYTES_MAX: usize = 40;

#[derive(Deserialize)]
struct Response {
    data: Vec<Row>,
    #[serde(default)]
    usage: serde_json::Value,
}

#[derive(Deserialize)]
struct Row {
    index: Option<usize>,
    embedding: Vec<f32>,
}

/// One vector for each text, from one request that is not repeated.
///
/// # Errors
/// [`NoAnswer`], after `within` at the latest.
pub async fn embed(client: &Client, texts: &[&str], within: Duration) -> Result<Vec<Vec<f32>>, NoAnswer> {
    let bodies: Vec<_> = client.peers.iter().map(|peer| peer.endpoint.embeddings_body(texts)).collect();
    // Most of the time is left to the provider, because the breaker holds a timeout against it.
    let (enter_by, until, useless) = (Instant::now() + within / 4, Instant::now() + within, vec![false; bodies.len()]);
    let entered = timeout_at(enter_by, client.enter(&bodies, &useless, None, enter_by)).await;
    let mut attempt = entered.unwrap_or(Err(NoAnswer::Busy { again: Duration::ZERO }))?;
    let read = timeout_at(until, read(&attempt, texts.len())).await.unwrap_or(Err(Fault::Stalled));
    match read {
        Ok(response) => {
            attempt.went = Went::Well;
            attempt.tokens = response.usage["total_tokens"].as_u64().filter(|tokens| *tokens > 0);
            drop(attempt);
            Ok(response.data.into_iter().map(|row| row.embedding).collect())
        }
        Err(fault) => Err(attempt.failed(fault).into()),
    }
}

async fn read(attempt: &Attempt<'_>, count: usize) -> Result<Response, Fault> {
    let body = Limited::new(attempt.send().await?, count * DIMENSIONS_MAX * NUMBER_BYTES_MAX);
    let bytes = body.collect().await.map_err(|_| Fault::Cut)?.to_bytes();
    parse(&bytes, count).ok_or(Fault::Malformed)
}

fn parse(bytes: &[u8], count: usize) -> Option<Response> {
    let mut response: Response = serde_json::from_slice(bytes).ok()?;
    response.data.sort_by_key(|row| row.index);
    let dimensions = response.data.first()?.embedding.len();
    let is_usable = |Row { embedding, .. }: &Row| {
        embedding.len() == dimensions && embedding.iter().all(|one| one.is_finite()) && embedding.iter().any(|one| one.is_normal())
    };
    (response.data.len() == count && dimensions <= DIMENSIONS_MAX && response.data.iter().all(is_usable)).then_some(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_put_in_order_and_unusable_ones_are_refused() {
        let with = |row: &str| parse(format!(r#"{{"data":[{{"index":1,"embedding":[0,1]}}{row}]}}"#).as_bytes(), 2);
        assert_eq!(with(r#",{"embedding":[1,0]}"#).expect("usable").data[1].index, Some(1));
        assert!(with("").is_none());
        for numbers in ["[1]", "[0,0]", "[1e300,1]", "[null,1]", "\"AAAA\""] {
            assert!(with(&format!(r#",{{"embedding":{numbers}}}"#)).is_none(), "{numbers}");
        }
    }
}
