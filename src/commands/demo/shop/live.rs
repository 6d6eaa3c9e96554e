//! Runs the play against the live node: WeChat through its mock, e-mail through the mailbox's endpoint, and calls over SIP.

use super::play::{Action, Play};
use super::team::HOTLINE;
use crate::commands::demo::TENANT;
use anyhow::{Context, anyhow, ensure};
use serde_json::{Value, json};
use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::client::http;
use tidegate_model::output::Output;
use tidegate_model::port::{Egress, Watch};
use tidegate_model::{ConversationId, codec};
use tidegate_router::cell::{Passage, PassageTap};
use tidegate_router::node::NodeHandle;
use tidegate_voice::phone::Phone;
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinSet};

/// Entries whose outputs may wait for the play.
const BACKLOG: usize = 4_096;
const REQUEST_TIME_MAX: Duration = Duration::from_secs(60);

/// Passes the node's outputs to the play.
pub(super) struct Tap(mpsc::Sender<Vec<Output>>);

impl Tap {
    pub(super) fn new() -> (Self, mpsc::Receiver<Vec<Output>>) {
        let (sender, receiver) = mpsc::channel(BACKLOG);
        (Self(sender), receiver)
    }
}

impl PassageTap for Tap {
    fn passed(&self, passage: &Passage<'_>) {
        // The node never waits for the play. A customer whose cue is lost runs out of patience and leaves.
        let _full_or_stopped = self.0.try_send(passage.outputs.to_vec());
    }

    fn flush(&self) {}
}

/// A scripted customer's open page. The play hears the outputs themselves, so it needs no waking.
struct Page;

impl Egress for Page {
    fn wake(&self, _: ConversationId, _: u32) {}
}

/// The scripted customers' open pages and calls.
#[derive(Default)]
struct Connections {
    pages: HashMap<ConversationId, Box<dyn Watch>>,
    calls: HashMap<ConversationId, AbortHandle>,
    tasks: JoinSet<()>,
}

/// The ways into the node.
pub(super) struct Stage {
    pub node: NodeHandle,
    pub base: String,
    pub wechat: String,
    pub mail_token: String,
    pub phone: Arc<Phone>,
    pub sip: SocketAddr,
}

impl Stage {
    /// Plays until it is dropped, which hangs up the calls.
    pub(super) async fn run(self, mut play: Play, mut outputs: mpsc::Receiver<Vec<Output>>) {
        let mut open = Connections::default();
        loop {
            while let Ok(heard) = outputs.try_recv() {
                self.tell(&mut play, &heard);
            }
            let now = self.node.cell().log_time();
            if let Some(action) = play.poll(now) {
                // The viewer may have changed anything, so a refusal ends one customer's story at most.
                if let Err(error) = self.perform(action, &mut open).await {
                    tracing::warn!("a scripted action failed: {error:#}");
                }
                continue;
            }
            tokio::select! {
                Some(heard) = outputs.recv() => self.tell(&mut play, &heard),
                Some(_) = open.tasks.join_next() => open.calls.retain(|_, call| !call.is_finished()),
                () = tokio::time::sleep(Duration::from_millis(play.due().since(now).0)) => {}
            }
        }
    }

    fn tell(&self, play: &mut Play, outputs: &[Output]) {
        let now = self.node.cell().log_time();
        outputs.iter().for_each(|output| play.hear(now, output));
    }

    async fn perform(&self, action: Action, open: &mut Connections) -> anyhow::Result<()> {
        match action {
            Action::Input(entry) => {
                let submitted = self.node.submit(TENANT, &codec::decode(&entry)?.input);
                submitted.await.map_err(|error| anyhow!("{error:?}"))?;
            }
            Action::WeChat { from, text } => {
                drop(request(&self.wechat, "POST /sim/say", "", &json!({"from": from, "text": text})).await?)
            }
            Action::Mail(message) => {
                drop(send(&self.base, "POST /v1/mail/email", &self.mail_token, "message/rfc822", message).await?)
            }
            Action::Dial { conversation, from, call_id } => {
                let mut call = self.phone.dial(&from, HOTLINE, self.sip, call_id).await?;
                let talk = async move {
                    if call.answered().await {
                        call.ended().await;
                    }
                };
                open.calls.insert(conversation, open.tasks.spawn(talk));
            }
            Action::Appear { conversation, name, has_page } => {
                self.node.live().introduce(TENANT, conversation, &name);
                open.pages.extend(has_page.then(|| (conversation, self.node.live().watch(TENANT, conversation, Arc::new(Page)))));
            }
            Action::HangUp(conversation) => {
                open.pages.remove(&conversation);
                open.calls.remove(&conversation).iter().for_each(AbortHandle::abort);
            }
        }
        Ok(())
    }
}

/// Sends JSON to a route such as `POST /v1/users`, and returns the answer if it is a success.
pub(super) async fn request(base: &str, route: &str, token: &str, body: &Value) -> anyhow::Result<Value> {
    send(base, route, token, "application/json", body.to_string()).await
}

async fn send(base: &str, route: &str, token: &str, media_type: &str, body: String) -> anyhow::Result<Value> {
    let (method, path) = route.split_once(' ').context("a route has a method and a path")?;
    let bearer = format!("Bearer {token}");
    let headers = [("content-type", media_type), ("authorization", bearer.as_str())];
    let sent = http::send(base, method, path, &headers[..if token.is_empty() { 1 } else { 2 }], body.into_bytes());
    let (status, answer) = tokio::time::timeout(REQUEST_TIME_MAX, sent).await.context(route.to_owned())??;
    ensure!((200..300).contains(&status), "{route}: {status} {answer}");
    Ok(answer)
}
