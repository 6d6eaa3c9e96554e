//! The WebSocket of a desk or of a visitor's page. It only listens: commands go over HTTP.

use super::failure::{Check, Checked, Failure};
use super::secrets;
use super::site::{Site, text, words};
use super::wait::wait_for;
use futures_util::{SinkExt, StreamExt};
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};
use tokio::task::JoinHandle;
use tokio_tungstenite::tungstenite::{Error, Message};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Owner {
    Desk(u32),
    Visitor(u32),
}

#[derive(Default)]
pub(crate) struct Received {
    is_welcome: bool,
    /// The session that its `hello` opened.
    pub session: Value,
    /// The status of the problem with which it was refused.
    refusal: Option<u16>,
    /// Each with the conversation that its frame names.
    pub words: BTreeSet<(String, String)>,
    /// The frames that have a secret.
    pub with_secret: String,
}

/// Dropping it cuts the connection.
pub(crate) struct Socket {
    pub opened_ms: u64,
    received: Arc<Mutex<Received>>,
    reader: JoinHandle<Result<(), Box<Error>>>,
}

impl Socket {
    pub(crate) fn open(site: &Site, path: &str, first: &Value) -> Checked<Self> {
        let (url, first, received) =
            (format!("ws://{}{path}", site.address()), first.to_string(), Arc::<Mutex<Received>>::default());
        let shared = Arc::clone(&received);
        let reader = site.peers.runtime.spawn(async move {
            let (mut stream, _) = tokio_tungstenite::connect_async_with_config(url, None, true).await?;
            stream.send(Message::text(first)).await?;
            while let Some(message) = stream.next().await {
                shared.lock().expect("no panic").add(&message?);
            }
            Ok::<_, Box<Error>>(())
        });
        let socket = Self { opened_ms: site.now_ms(), received, reader };
        wait_for("a welcome", || Ok((socket.is_closed() || socket.received().is_welcome).then_some(())))?;
        if socket.received().is_welcome {
            return Ok(socket);
        }
        let status = socket.received().refusal;
        Err(Failure { status, ..Check::Lifetime.failed(format!("{path} refuses a valid first frame with {status:?}")) })
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.reader.is_finished()
    }

    pub(crate) fn received(&self) -> MutexGuard<'_, Received> {
        self.received.lock().expect("no panic")
    }
}

impl Received {
    fn add(&mut self, message: &Message) {
        let Message::Text(frame) = message else { return };
        if secrets::are_not_in("a frame", frame).is_err() {
            self.with_secret += frame.as_str();
        }
        let frame: Value = serde_json::from_str(frame.as_str()).unwrap_or_default();
        self.is_welcome |= frame["type"] == "welcome";
        if frame["type"] == "session" {
            self.session.clone_from(&frame);
        }
        self.refusal = self.refusal.or_else(|| frame["problem"]["status"].as_u64()?.try_into().ok());
        // Tokens and ids in other fields may look like words.
        let content = format!("{} {}", frame["text"], frame["task"]);
        self.words.extend(words(&content).map(|word| (word.to_owned(), text(&frame["conversation"]))));
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        self.reader.abort();
    }
}
