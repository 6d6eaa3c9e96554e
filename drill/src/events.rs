//! The node's ledger, read from the tenant's event stream. A broken stream is resumed at another node after the last event.

use crate::api::{ATTEMPT_MAX, PAUSE};
use crate::ledger::{NodeLedger, Record};
use crate::{Error, Site, Target};
use http_body_util::BodyExt;
use parking_lot::Mutex;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::provider::http::{Caller, get};
use tokio::time::{sleep, timeout};

/// Twice the stream's heartbeat.
const SILENCE_MAX: Duration = Duration::from_secs(30);

async fn open(target: &Target, turn: usize, after: Option<&str>) -> Result<axum::body::Body, String> {
    let (base, tenant) = (&target.node(turn).base, target.site.tenant);
    let url = format!("{base}/v1/tenants/{tenant}/events?types=contact.ended,message.from_customer");
    let mut request = get(&url).map_err(|error| error.to_string())?;
    for (name, value) in [("authorization", target.bearer.as_str())].into_iter().chain(after.map(|id| ("last-event-id", id))) {
        request.headers_mut().insert(name, value.parse().map_err(|_| name)?);
    }
    let response = timeout(ATTEMPT_MAX, Caller::new(ATTEMPT_MAX).open(request)).await.map_err(|error| error.to_string())?;
    let response = response.map_err(|error| error.to_string())?;
    if response.status().is_success() {
        Ok(axum::body::Body::new(response.into_body()))
    } else {
        Err(response.status().to_string())
    }
}

/// Opens the stream at the present. The future that it returns copies events into `ledger` until it is dropped.
pub async fn follow(target: Target, ledger: Arc<Mutex<NodeLedger>>) -> Result<impl Future<Output = ()> + Send, Error> {
    let mut stream = open(&target, 0, None).await;
    if let Err(cause) = &stream {
        return Err(Error::Failed(format!("the event stream cannot be read: {cause}")));
    }
    Ok(async move {
        let mut last = None;
        for turn in 1..=usize::MAX {
            let mut bytes = Vec::new();
            while let Ok(body) = &mut stream
                && let Ok(Some(Ok(frame))) = timeout(SILENCE_MAX, body.frame()).await
            {
                bytes.extend_from_slice(&frame.into_data().unwrap_or_default());
                let whole = bytes.windows(2).rposition(|pair| pair == b"\n\n").map_or(0, |at| at + 2);
                for event in String::from_utf8_lossy(&bytes[..whole]).split("\n\n") {
                    let field = |name: &str| event.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
                    last = field("id:").map(str::to_owned).or(last);
                    if let Some(Ok(data)) = field("data:").map(serde_json::from_str::<Value>) {
                        note(&mut ledger.lock(), field("event:").unwrap_or_default(), &data["data"]);
                    }
                }
                bytes.drain(..whole);
            }
            sleep(PAUSE).await;
            stream = open(&target, turn, last.as_deref()).await;
        }
    })
}

fn note(ledger: &mut NodeLedger, kind: &str, data: &Value) {
    let Some(conversation) = data["conversation"].as_str() else { return };
    // Events leave out an id's leading zeros.
    let entry = ledger.conversations.entry(format!("{conversation:0>32}")).or_default();
    if kind == "contact.ended" {
        let (channel, demand) = Site::of_account(data["account"].as_u64().unwrap_or_default());
        let left_queue_ms = data["assigned_ms"].as_u64().or(data["ended_ms"].as_u64());
        let wait_ms = left_queue_ms.zip(data["requested_ms"].as_u64()).map(|(left, asked)| left.saturating_sub(asked));
        entry.records.push(Record { channel, demand, exit: data["exit"].as_str().unwrap_or_default().to_owned(), wait_ms });
        ledger.ended += 1;
    } else {
        entry.messages += 1;
    }
}
