//! A customer of the AI agent. It keeps no connection, so it goes on at any node and after a restart.

use crate::serve::ai_tools::people::signed_in;
use crate::serve::configured::Site;
use crate::serve::talk::soon;
use crate::serve::workplace::get;
use crate::support::node::Node;
use crate::support::sip::until;
use serde_json::Value;
use tidegate_channels::client::{Begin, WebClient, WebEvent};

pub(crate) struct Customer {
    pub conversation: String,
    pub token: String,
    /// The number of the last message that was heard.
    pub seen: u32,
}

impl Customer {
    pub(crate) async fn at(mut page: WebClient) -> Self {
        soon("begin", page.begin(&Begin::default())).await;
        Self { conversation: page.conversation().to_owned(), token: page.token().to_owned(), seen: 0 }
    }

    pub(crate) async fn visitor(node: &Node) -> Self {
        Self::at(node.customer().await).await
    }

    pub(crate) async fn member(node: &Node, user: &str) -> Self {
        Self::at(signed_in(node, "members", user).await).await
    }

    pub(super) async fn page(&self, node: &Node) -> WebClient {
        soon("a page", WebClient::connect(&node.base(), &self.token, self.seen)).await
    }

    pub(crate) async fn says(&self, node: &Node, text: &str) {
        soon(text, self.page(node).await.send_text(text)).await;
    }

    /// Sends a JPEG file with this text in place of pixels.
    pub(crate) async fn shows(&self, node: &Node, text: &str) {
        let (mut page, bytes) =
            (self.page(node).await, [&b"\xff\xd8\xff\xda\0\x02"[..], text.as_bytes(), &b"\xff\xd9"[..]].concat());
        let file = soon("an upload", page.upload("photo.jpg", "image/jpeg", bytes)).await;
        soon("a picture", page.send_file(&file)).await;
    }

    /// Asserts the very next message, so one that is repeated fails the test.
    pub(crate) async fn hears(&mut self, node: &Node, part: &str) -> String {
        let mut page = self.page(node).await;
        loop {
            if let WebEvent::Item(item) = soon(part, page.next_event()).await
                && (item.kind == "agent" || item.kind == "ai")
            {
                assert!(item.text.contains(part), "{part:?} is not in {:?}", item.text);
                self.seen = item.n;
                return item.text;
            }
        }
    }

    pub(crate) async fn asks(&mut self, node: &Node, text: &str, part: &str) -> String {
        self.says(node, text).await;
        self.hears(node, part).await
    }

    pub(crate) fn transcript(&self, node: &Node) -> Value {
        get(node, Site::ADMIN, &format!("~/conversations/{}/messages?limit=1000", self.conversation))["items"].take()
    }

    /// Waits until the contact waits for a person. Returns the reason, the queue and the class.
    pub(crate) fn handed_over(&self, node: &Node) -> [Value; 3] {
        until("a hand-over", || {
            let why = self.transcript(node).as_array()?.iter().rfind(|row| row["item"] == "handed_over")?["why"].clone();
            let contact = get(node, Site::ADMIN, &format!("~/conversations/{}", self.conversation))["contact"].take();
            (contact["state"] == "waiting").then(|| [why, contact["queue"].clone(), contact["class"].clone()])
        })
    }
}
