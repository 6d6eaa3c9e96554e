//! A customer and an agent for the tests of tools. Neither keeps a connection, so both go on at any node and after a restart.

use crate::serve::resources::post;
use crate::serve::talk::soon;
use crate::serve::workplace::{get, ok, text};
use crate::support::node::{Answer, Node};
use crate::support::tool_shop::KEY;
use serde_json::{Value, json};
use tidegate_channels::auth::{sign_identity, system_clock};
use tidegate_channels::client::{Begin, NewVisitor, WebClient, open_session};
use tidegate_channels::{Key, KeyRing};

/// The page of a customer whom the site has signed in to `members` or `app`.
pub(crate) async fn signed_in(node: &Node, inbox: &str, user: &str) -> WebClient {
    let keys = KeyRing::new(vec![Key::new("k1", KEY)]).expect("a key");
    let identity = Some(sign_identity(&keys, inbox, user, system_clock()() + 600).expect("signed"));
    let new = NewVisitor { inbox: inbox.into(), identity, ..NewVisitor::default() };
    let session = soon("a session", open_session(&node.base(), &new)).await;
    soon("a page", WebClient::connect(&node.base(), &session.token, 0)).await
}

/// A conversation that an agent of its own holds.
pub(crate) struct Chat {
    pub conversation: String,
    /// The agent's token.
    pub agent: String,
    seat: u64,
    customer: String,
    seen: u32,
}

impl Chat {
    pub(crate) async fn open(node: &Node, admin: &str, seat: u64, mut page: WebClient) -> Self {
        soon("begin", page.begin(&Begin::default())).await;
        ok(node, admin, "PUT", &format!("~/agents/{seat}"), json!({ "name": format!("Agent {seat}"), "skills": { "sales": 9 } }));
        let agent = text(&ok(node, admin, "POST", &format!("~/seats/{seat}/token"), json!({}))["token"]);
        let chat = Self { conversation: page.conversation().to_owned(), agent, seat, customer: page.token().to_owned(), seen: 0 };
        chat.command(node, admin, json!({ "act": "sign_in" }));
        chat.command(node, admin, json!({ "act": "assign", "conversation": chat.conversation }));
        chat
    }

    fn command(&self, node: &Node, admin: &str, body: Value) {
        let answer = post(node, admin, &format!("~/seats/{}/commands", self.seat), body);
        assert_eq!(answer.status, 200, "{}", answer.text);
    }

    pub(crate) fn end(&self, node: &Node, admin: &str) {
        let claim = get(node, admin, &format!("~/conversations/{}", self.conversation))["contact"]["offer"].take();
        self.command(node, admin, json!({ "act": "end", "claim": claim }));
    }

    pub(crate) fn path(&self, tool: &str) -> String {
        format!("~/conversations/{}/tools/{tool}", self.conversation)
    }

    pub(crate) fn run(&self, node: &Node, tool: &str, order: &str) -> Answer {
        post(node, &self.agent, &self.path(tool), json!({ "arguments": { "order": order } }))
    }

    /// Proposes a refund, and answers its question. Returns the call's id.
    pub(crate) async fn refund(&mut self, node: &Node, order: &str, answer: &str) -> String {
        let proposed = self.run(node, "refund", order);
        assert_eq!(proposed.status, 200, "{}", proposed.text);
        self.hears(node, &format!("USD for order {order}?")).await;
        self.says(node, answer).await;
        text(&proposed.json()["call"])
    }

    pub(crate) async fn says(&self, node: &Node, message: &str) {
        let mut page = self.page(node).await;
        soon(message, page.send_text(message)).await;
    }

    /// Asserts what the node tells the customer next.
    pub(crate) async fn hears(&mut self, node: &Node, part: &str) {
        let mut page = self.page(node).await;
        let item = soon(part, page.wait_for("ai")).await;
        assert!(item.text.contains(part), "{part:?} is not in {:?}", item.text);
        self.seen = item.n;
    }

    async fn page(&self, node: &Node) -> WebClient {
        soon("a page", WebClient::connect(&node.base(), &self.customer, self.seen)).await
    }
}
